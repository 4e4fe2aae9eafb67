//! A transaction coordinator does not know that it was replaced.

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{LeaderEpoch, NodeId, TopicPartition},
};
use trial_trace::world_event::WorldEvent;

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{found::Found, scene::Scene, setup::JudgeSetup, state::CoordinatedTransaction};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "replaced_transaction_coordinators",
    is_bug: true,
    lasts: false,
    happens: "a transaction coordinator does not know that it was replaced",
    then: "it responds from its last state of the producer, which may get a fatal error",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/former-coordinator-refuses-a-producer"),
};

/// A coordinator of a partition of `__transaction_state`.
#[derive(Clone, Copy, Debug)]
struct Host {
    node: NodeId,
    partition: TopicPartition,
    epoch: LeaderEpoch,
    /// When it had loaded the partition.
    since: Instant,
    /// When it stopped to coordinate.
    until: Option<Instant>,
}

/// All transaction coordinators, present and former.
#[derive(Default)]
pub(super) struct TransactionCoordinators {
    hosts: Vec<Host>,
}

impl ExcuseState for TransactionCoordinators {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            applying: &[EventKind::TransactionsLoaded, EventKind::TransactionsUnloaded],
            ..Hooks::default()
        }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        match event {
            Event::TransactionsLoaded { partition, epoch, .. } => {
                let (node, partition, epoch) = (scene.node, *partition, *epoch);
                self.hosts.push(Host { node, partition, epoch, since: scene.at, until: None });
            }
            Event::TransactionsUnloaded { partition, .. } => {
                self.ended(scene.at, scene.node, Some(*partition));
            }
            _ => {}
        }
    }

    fn after_world(&mut self, scene: Scene<'_>, event: &WorldEvent) {
        if let WorldEvent::NodeStopped { node, .. } = event {
            self.ended(scene.at, *node, None);
        }
    }
}

impl TransactionCoordinators {
    /// A broker no longer coordinates a partition, or none at all.
    fn ended(&mut self, at: Instant, node: NodeId, partition: Option<TopicPartition>) {
        let its = |host: &&mut Host| host.node == node && partition.is_none_or(|it| it == host.partition);
        self.hosts.iter_mut().filter(its).for_each(|host| _ = host.until.get_or_insert(at));
    }
}

impl Scene<'_> {
    /// Whether a coordinator has loaded the partition of this state since it was reported. It loads uncommitted states, too.
    pub(crate) fn has_loaded_since(&self, known: &CoordinatedTransaction) -> bool {
        let state = self.state::<TransactionCoordinators>();
        state.hosts.iter().any(|host| host.partition == known.by && host.since > known.at)
    }

    /// Whether a former coordinator may have answered a producer that has its epoch since `since`. Its successor is the
    /// coordinator in epoch `present`.
    pub(crate) fn has_replaced_coordinator(
        &self,
        known: &CoordinatedTransaction,
        present: Option<LeaderEpoch>,
        since: Instant,
    ) -> bool {
        let state = self.state::<TransactionCoordinators>();
        self.grants(
            &EXCUSE,
            state.hosts.iter().any(|host| {
                host.partition == known.by
                    && present.is_some_and(|present| host.epoch < present)
                    && host.until.is_none_or(|until| until >= since)
            }),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::{ErrorCode::ProducerFenced, transactions::TransactionState::Ongoing},
        units::{LeaderEpoch, Offset},
    };

    use crate::testing::*;

    /// Broker 2 leads the log now. Broker 1 may have answered the producer, if it has not stopped to coordinate before.
    #[test]
    fn a_former_coordinator_may_fence_a_producer() {
        for (knows, fired) in [(false, 0), (true, 1)] {
            let mut bench = Bench::of("producers_fail_for_a_reason");
            let (partition, epoch, end, transactions) = (T, LeaderEpoch(1), Offset(0), 0);
            bench.leads_transactions(1, 1);
            bench.say(b(1), Event::TransactionsLoaded { partition, epoch, end, transactions });
            bench.txn_state(1, 1, Ongoing, 7, 3);
            if knows {
                bench.say(b(1), Event::TransactionsUnloaded { partition, epoch });
            }
            holds(bench.leads_transactions(2, 2), 7, 3).opens(P1, 1);
            assert_eq!(fails_with(&mut bench, ProducerFenced), fired, "broker 1 knows it: {knows}");
        }
    }
}
