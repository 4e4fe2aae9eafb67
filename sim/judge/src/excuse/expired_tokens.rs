//! The wall clock of a server stays so far ahead that valid tokens have expired by it.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    security::{AuthFailure, AuthSetup, ListenerSecurity, Mechanism},
    units::{NodeId, NodeRole},
};
use trial_trace::world_event::WorldEvent;

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    check::CheckInfo,
    scene::{Scene, is_led},
    setup::JudgeSetup,
    state::Partition,
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "expired_tokens",
    is_bug: false,
    lasts: true,
    happens: "the wall clock of a leader or of the active controller jumps ahead by more than tokens of OAUTHBEARER have left when they are refreshed",
    then: "it rejects valid tokens, or ends their sessions at once, and keeps its role. Followers stay outside the ISR, brokers stay fenced, and clients wait",
    ticket: "KIP-368",
    on_kafka: OnKafka::Seen("excuses/wrong-clock-ends-every-session"),
};

/// The clocks by which tokens expire, and what servers have made of them.
#[derive(Default)]
pub(super) struct ExpiredTokens {
    /// How far `clock_jump` has moved each clock, in nanoseconds.
    jumped: BTreeMap<NodeId, i64>,
    /// Whether each server has ended a session or rejected a token as expired. Kafka's servers do not show their
    /// handshakes, and have no entry for an accepted one.
    has_rejected: BTreeMap<NodeId, bool>,
}

impl ExcuseState for ExpiredTokens {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            after: &[EventKind::Authenticated, EventKind::AuthenticationFailed, EventKind::SessionEnded],
            ..Hooks::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        match event {
            Event::Authenticated { .. } => _ = self.has_rejected.entry(scene.node).or_default(),
            Event::AuthenticationFailed { server, why, .. } if matches!(**why, AuthFailure::TokenExpired) => {
                self.has_rejected.insert(*server, true);
            }
            Event::SessionEnded { .. } => _ = self.has_rejected.insert(scene.node, true),
            _ => {}
        }
    }

    fn after_world(&mut self, scene: Scene<'_>, event: &WorldEvent) {
        let WorldEvent::FaultBegan { id, nodes: Some(nodes) } = event else { return };
        let Some((_, by)) = scene.setup.clock_jumps.iter().find(|(fault, _)| fault == id) else { return };
        for node in nodes.iter() {
            let ahead = self.jumped.entry(node).or_default();
            *ahead = ahead.saturating_add(*by);
        }
    }
}

/// The checks of work that brokers do among themselves. Others may need a new topic, producer ids or an operator.
const WITHOUT_CONTROLLER: [&str; 5] = [
    "coordinators_are_there",
    "no_hanging_transactions",
    "share_locks_end",
    "acknowledgements_get_outcomes",
    "share_state_is_pruned",
];

impl Scene<'_> {
    /// Whether a server takes valid tokens for expired on this listener. A token is refreshed when a fifth of its
    /// lifetime is left.
    fn rejects_tokens(&self, server: NodeId, listener: fn(&AuthSetup) -> ListenerSecurity) -> bool {
        let ahead = self.state::<ExpiredTokens>().jumped.get(&server).and_then(|it| u128::try_from(*it).ok());
        self.setup.security.as_deref().is_some_and(|it| {
            listener(it).sasl == Some(Mechanism::OAuthBearer)
                && ahead > Some(it.token_lifetime.as_nanos() / 5)
        })
    }

    /// Whether the followers of this leader may stay outside the ISR. Until the run ends, the judge waits for them.
    pub(crate) fn rejects_followers(&self, leader: NodeId) -> bool {
        self.grants(&EXCUSE, self.is_over() && self.rejects_tokens(leader, |it| it.brokers))
    }

    /// Whether this controller rejects valid tokens, and no other one is active. A wrong clock alone does no harm:
    /// without `connections.max.reauth.ms`, open connections stay.
    fn blocks_metadata(&self, node: NodeId) -> bool {
        node.role() == NodeRole::Controller
            && self.rejects_tokens(node, |it| it.controllers)
            && self.controller().is_none_or(|it| it == node)
            && self.cluster.alive(node)
            && self.state::<ExpiredTokens>().has_rejected.get(&node) != Some(&false)
    }

    /// Whether a broker or a partition waits for the controller.
    fn waits_for_metadata(&self) -> bool {
        let is_whole = |it: &Partition| {
            is_led(*self, it)
                && it.truth.as_ref().is_some_and(|state| state.isr.len() == state.replicas.len())
        };
        self.cluster.brokers().any(|(_, it)| !it.serves() || it.process.applied <= self.cluster.truth.0)
            || self.cluster.partitions.iter().any(|it| !it.deleted && !is_whole(it))
    }

    /// Whether a partition needs such a controller to get a leader.
    pub(crate) fn lacks_leader_for_tokens(&self, partition: &Partition) -> bool {
        let is_blocked = self.state::<ExpiredTokens>().jumped.keys().any(|it| self.blocks_metadata(*it));
        self.grants(&EXCUSE, is_blocked && !is_led(*self, partition))
    }

    /// Whether a liveness check needs a listener that rejects valid tokens.
    pub(crate) fn waits_for_tokens(&self, check: &CheckInfo) -> bool {
        let leads = |node: NodeId| {
            let mut present = self.cluster.partitions.iter().filter(|it| !it.deleted);
            present.any(|it| it.truth.as_ref().is_some_and(|state| state.leader == Some(node)))
        };
        let needs_brokers = check.waits_for_clients || check.name == "reassignments_end";
        let is_needed = |node: NodeId| match node.role() {
            NodeRole::Controller => {
                self.blocks_metadata(node)
                    && (!WITHOUT_CONTROLLER.contains(&check.name) || self.waits_for_metadata())
            }
            _ => {
                (needs_brokers && self.rejects_tokens(node, |it| it.brokers)
                    || check.waits_for_clients && self.rejects_tokens(node, |it| it.clients))
                    && leads(node)
            }
        };
        // No node halts because of a token.
        let waits = check.name != "nodes_stay_up"
            && self.state::<ExpiredTokens>().jumped.keys().copied().any(is_needed);
        self.grants(&EXCUSE, waits && !self.setup.demands(check.name))
    }

    /// The same, once the run has ended.
    pub(crate) fn ends_without_tokens(&self, check: &CheckInfo) -> bool {
        self.is_over() && self.waits_for_tokens(check)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::{
        event::Event,
        units::{LeaderEpoch, Offset},
    };
    use trial_trace::world_event::WorldEvent;

    use super::{AuthSetup, ListenerSecurity, Mechanism};
    use crate::testing::*;

    /// Broker 1 leads. A token has at least 2 s left.
    #[test]
    fn a_write_may_wait_only_for_a_leader_that_takes_tokens_for_expired() {
        use Mechanism::{OAuthBearer, Plain};
        for (mechanism, broker, seconds, fired) in [
            (OAuthBearer, 1, 3, 0),
            (OAuthBearer, 1, 1, 1),
            (OAuthBearer, 1, -3, 1),
            (OAuthBearer, 2, 3, 1),
            (Plain, 1, 3, 1),
        ] {
            let mut bench = Bench::with("writes_are_available", |setup| {
                let brokers = ListenerSecurity { tls: None, sasl: Some(mechanism) };
                let token_lifetime = Duration::from_secs(10);
                setup.security =
                    Some(Box::new(AuthSetup { brokers, token_lifetime, ..AuthSetup::default() }));
                setup.clock_jumps = vec![("jump".into(), seconds * 1_000_000_000)];
            })
            .begun();
            bench.world(WorldEvent::FaultBegan {
                id: "jump".into(),
                nodes: Some([b(broker)].into_iter().collect()),
            });
            bench.world(WorldEvent::FaultEnded { id: "jump".into() }).send(P1, 0).wait(100);
            assert_eq!(bench.fired(), fired, "{mechanism:?}, and broker {broker} is {seconds} s ahead");
        }
    }

    /// The clock of the active controller is 20 s ahead.
    fn with_wrong_controller() -> Bench {
        let mut bench = Bench::with("writes_are_available", |setup| {
            let controllers = ListenerSecurity { tls: None, sasl: Some(Mechanism::OAuthBearer) };
            let token_lifetime = Duration::from_secs(10);
            setup.security =
                Some(Box::new(AuthSetup { controllers, token_lifetime, ..AuthSetup::default() }));
            setup.clock_jumps = vec![("jump".into(), 20_000_000_000)];
        })
        .begun();
        bench.world(WorldEvent::FaultBegan { id: "jump".into(), nodes: Some(voters(&[1])) });
        bench
    }

    fn is_excused(bench: &Bench, check: &str) -> bool {
        bench.judge.scene().waits_for_tokens(&crate::check::info(check).unwrap())
    }

    #[test]
    fn a_controller_that_shows_its_handshakes_must_have_rejected_one() {
        let (mut bench, client, principal) = (with_wrong_controller(), b(1), "User:broker-1");
        assert!(is_excused(&bench, "isr_is_full"));
        bench.say(
            c(1),
            Event::Authenticated {
                client,
                connection: 0,
                principal: principal.into(),
                token_left: None,
                lifetime: None,
            },
        );
        assert!(!is_excused(&bench, "isr_is_full"));
        bench.say(c(1), Event::SessionEnded { client, principal: principal.into(), age: Duration::ZERO });
        assert!(is_excused(&bench, "isr_is_full"));
        assert!(!is_excused(bench.crash(c(1)), "isr_is_full"));
    }

    #[test]
    fn transactions_must_end_while_no_broker_waits_for_the_controller() {
        let mut bench = with_wrong_controller();
        for nth in 1..=3 {
            bench.say(
                b(nth),
                Event::MetadataApplied {
                    end: Offset(1_000),
                    epoch: LeaderEpoch(1),
                    fingerprint: 0,
                    from_snapshot: false,
                },
            );
        }
        assert!(!is_excused(&bench, "no_hanging_transactions"));
        assert!(is_excused(bench.fence(1), "no_hanging_transactions"));
    }
}
