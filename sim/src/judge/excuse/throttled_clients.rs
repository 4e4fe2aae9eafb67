//! A client is above its quota.

use std::time::Duration;

use trial_model::{time::Instant, units::NodeId};

use super::Excuse;
use crate::judge::{mirror::Lookup, promise::Scene};

pub(super) const EXCUSE: Excuse = Excuse {
    happens: "a client is above its quota",
    then: "it waits as long as brokers throttle it, and so does its group. A run goes on meanwhile, up to the longest timeout of its clients",
    ticket: "KIP-219",
};

/// How long a client needs after a throttle time to send its next request, and to be throttled again.
const AFTERWARDS: Duration = Duration::from_secs(2);

/// When the last throttle time of each client ends.
#[derive(Clone, Debug, Default)]
pub struct ThrottledClients {
    until: Lookup<NodeId, Instant>,
    last: Option<Instant>,
}

impl ThrottledClients {
    /// A broker throttles a client until then.
    pub(crate) fn note(&mut self, client: NodeId, until: Instant) {
        let known = self.until.entry(client).or_default();
        *known = until.max(*known);
        self.last = self.last.max(Some(until));
    }

    /// Whether any client is throttled, or has just been.
    pub(crate) fn any_at(&self, at: Instant) -> bool {
        self.last.is_some_and(|until| at < until + AFTERWARDS)
    }
}

impl Scene<'_> {
    /// Whether a client or another member of its group is throttled, or has just been.
    pub(crate) fn is_throttled(&self, client: NodeId) -> bool {
        let throttled = &self.cluster.throttled;
        let waits =
            |node: NodeId| throttled.until.get(&node).is_some_and(|until| self.at < *until + AFTERWARDS);
        let group = |node: NodeId| Some(&self.setup.client(node)?.member.as_ref()?.group);
        let of_group = |other: NodeId| group(client).is_some() && group(other) == group(client);
        throttled.any_at(self.at)
            && self.setup.clients.iter().any(|it| waits(it.node) && (it.node == client || of_group(it.node)))
    }
}
