//! A client is above its quota.

use std::time::Duration;

use trial_model::{
    event::{Event, EventKind},
    protocol::{ApiKey, quotas::QuotaKind},
    time::Instant,
    units::NodeId,
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    scene::Scene,
    setup::{ClientInfo, JudgeSetup},
    state::Lookup,
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "throttled_clients",
    is_bug: false,
    lasts: true,
    happens: "a client is above its quota",
    then: "it waits as long as brokers throttle it, and so does its group. A run goes on while they have work, up to the longest timeout of its clients",
    ticket: "KIP-219",
    on_kafka: OnKafka::Seen("excuses/consumer-stays-above-its-quota"),
};

/// How long a client needs after a throttle time to send its next request, and to be throttled again.
const AFTERWARDS: Duration = Duration::from_secs(2);

/// The checks that look whether clients have finished their work. A run goes on until they are content, so they excuse a
/// throttled client only when its time is up.
pub(super) const WAITED_FOR: [&str; 5] = [
    "clients_recover",
    "consumers_reach_the_end",
    "groups_become_stable",
    "no_hanging_transactions",
    "writes_complete",
];

/// When the last throttle time of each client ends.
#[derive(Default)]
pub(super) struct ThrottledClients {
    until: Lookup<NodeId, Instant>,
    /// The same for all clients that were throttled while they wrote or read records.
    records_until: Option<Instant>,
}

impl ExcuseState for ThrottledClients {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { after: &[EventKind::ClientThrottled], ..Hooks::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        let Event::ClientThrottled { of, time } = event else { return };
        let until = scene.at + *time;
        let known = self.until.entry(of.client).or_default();
        *known = until.max(*known);
        if of.api == ApiKey::Produce || of.quota == QuotaKind::ConsumerByteRate {
            self.records_until = self.records_until.max(Some(until));
        }
    }
}

impl Scene<'_> {
    /// Whether `check` excuses a transaction that is still ongoing, because a client with transactions is throttled.
    pub(crate) fn excuses_throttled_transaction(&self, check: &str) -> bool {
        let mut clients = self.setup.clients.iter().map(|client| client.node);
        clients.any(|node| self.history.transactions.has_any(node) && self.excuses_throttled(check, node))
    }

    /// Whether `check` excuses a client because it or another member of its group is throttled, or has just been.
    pub(crate) fn excuses_throttled(&self, check: &str, client: NodeId) -> bool {
        let throttled = self.state::<ThrottledClients>();
        if throttled.until.is_empty()
            || self.setup.demands(check)
            || WAITED_FOR.contains(&check) && !self.is_over()
        {
            return false;
        }
        let waits =
            |node: NodeId| throttled.until.get(&node).is_some_and(|until| self.at < *until + AFTERWARDS);
        let group = |node: NodeId| Some(&self.setup.client(node)?.member.as_ref()?.group);
        let of_group = |other: NodeId| group(client).is_some() && group(other) == group(client);
        let waits = |it: &ClientInfo| waits(it.node) && (it.node == client || of_group(it.node));
        self.grants(&EXCUSE, self.setup.clients.iter().any(waits))
    }

    /// Whether any client is throttled, or has just been.
    pub(crate) fn has_throttled_clients(&self) -> bool {
        self.state::<ThrottledClients>().until.values().any(|until| self.at < *until + AFTERWARDS)
    }

    /// Whether records were held back until just now. No check waits for those with `acks=0`, or for the commit of the last
    /// ones that were read.
    pub(crate) fn may_hold_records(&self) -> bool {
        self.state::<ThrottledClients>().records_until.is_some_and(|until| self.at < until + AFTERWARDS)
    }
}
