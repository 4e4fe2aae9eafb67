//! A client lacks a right or valid credentials.

use std::time::Duration;

use trial_model::{
    event::{Event, EventKind},
    protocol::ApiKey,
    time::Instant,
    units::NodeId,
};
use trial_trace::world_event::WorldEvent;

use super::{Excuse, ExcuseState, Hooks, OnKafka, throttled_clients::WAITED_FOR};
use crate::{scene::Scene, setup::JudgeSetup, state::Lookup};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "refused_clients",
    is_bug: false,
    lasts: true,
    happens: "a client lacks an ACL or valid credentials",
    then: "the client does no work for so long, and its group may wait with it. A consumer of KIP-848 that may not read its group gives up. By the source of Kafka's client, a member that is denied the metadata of a topic asks again only after metadata.max.age.ms",
    ticket: "KIP-11",
    on_kafka: OnKafka::Seen("excuses/member-loses-its-right"),
};

/// When each process was last refused the metadata of a topic, if it has got none since.
#[derive(Default)]
pub(super) struct BlindClients(Lookup<NodeId, Instant>);

impl ExcuseState for BlindClients {
    fn hears(setup: &JudgeSetup) -> Hooks {
        if setup.security.is_none() {
            return Hooks::default();
        }
        Hooks { after: &[EventKind::AccessDenied, EventKind::MetadataLearned], ..Hooks::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        match event {
            Event::AccessDenied { decision } if decision.api == ApiKey::Metadata => {
                self.0.extend(decision.client.map(|client| (client, scene.at)));
            }
            Event::MetadataLearned { .. } => _ = self.0.remove(&scene.node),
            _ => {}
        }
    }

    fn after_world(&mut self, _: Scene<'_>, event: &WorldEvent) {
        if let WorldEvent::NodeStarted { node } = event {
            self.0.remove(node);
        }
    }
}

/// How long a client needs after a refusal to try again, and to be refused again. Its back-offs grow to a second each.
const AFTERWARDS: Duration = Duration::from_secs(3);

/// A run waits at least so long for its clients.
const WAITED: Duration = Duration::from_secs(120);

impl Scene<'_> {
    /// Whether `check` excuses a client because it or another member of its group is refused. The checks that a run waits
    /// for excuse only what lasts: an ACL that is still missing, a consumer that has given up, or a member that will not ask
    /// for the refused metadata again before the run ends.
    pub(crate) fn excuses_refused(&self, check: &str, client: NodeId) -> bool {
        let access = &self.cluster.access;
        let Some(security) = self.setup.security.as_ref().filter(|_| !access.refused.is_empty()) else {
            return false;
        };
        let is_recent = |at: Instant| self.at < at + AFTERWARDS && !WAITED_FOR.contains(&check);
        let group = |node: NodeId| Some(&self.setup.client(node)?.member.as_ref()?.group);
        let is_blind = |node: NodeId| {
            let since = self.state::<BlindClients>().0.get(&node).copied();
            let age = self
                .setup
                .client(node)
                .and_then(|it| it.member.as_ref())
                .filter(|it| !it.modern)
                .map(|it| it.metadata_age);
            since.zip(age).is_some_and(|(since, age)| {
                self.at < since + age && (age > WAITED || !WAITED_FOR.contains(&check))
            })
        };
        let is_refused = access.refused.iter().any(|(node, it)| {
            let is_near = *node == client || group(client).is_some() && group(*node) == group(client);
            is_near
                && (is_recent(it.at)
                    || it.has_given_up
                    || is_blind(*node)
                    || access.still_lacks(&security.config, *node))
        });
        !self.setup.demands(check) && self.grants(&EXCUSE, is_refused)
    }
}
