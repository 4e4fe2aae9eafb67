//! A replica is moved away and back while a batch waits there for the coordinator.

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::{NodeId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{found::Found, scene::Scene, setup::JudgeSetup, state::Lookup, transactions::SentTransaction};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "forgotten_verifications",
    is_bug: true,
    lasts: false,
    happens: "a leader asks the coordinator whether its partition belongs to a transaction. Before the response comes, the replica is moved away and back, and leads again",
    then: "the new log has no verification state, so the leader rejects the batch with `INVALID_TXN_STATE`. The transaction fails",
    ticket: "KIP-890",
    on_kafka: OnKafka::Seen("excuses/replica-moves-during-a-verification"),
};

/// When each replica was last deleted.
#[derive(Default)]
pub(super) struct ForgottenVerifications {
    deleted: Lookup<(TopicPartition, NodeId), Instant>,
}

impl ExcuseState for ForgottenVerifications {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::ReplicaStopped], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::ReplicaStopped { partition, deleted: true, .. } = event {
            self.deleted.insert((*partition, scene.node), scene.at);
        }
    }
}

impl Scene<'_> {
    /// Whether the leader of a partition of this transaction has had another log when the transaction began.
    ///
    /// Kafka: `UnifiedLog.batchMissingRequiredVerification` looks for the guard of the request in the present log.
    pub(super) fn has_forgotten_verification(&self, transaction: &SentTransaction, error: ErrorCode) -> bool {
        let state = self.state::<ForgottenVerifications>();
        let has_forgotten = |partition| {
            let leader = self.cluster.partition(partition).and_then(|it| it.truth.as_ref()?.leader);
            let deleted = leader.and_then(|leader| state.deleted.get(&(partition, leader)));
            deleted.is_some_and(|at| *at >= transaction.began)
        };
        self.grants(
            &EXCUSE,
            error == ErrorCode::InvalidTxnState && self.partitions_of(transaction).any(has_forgotten),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::{
            ErrorCode::{InvalidTxnState, ProducerFenced},
            transactions::TransactionState::Ongoing,
        },
    };

    use crate::testing::*;

    #[test]
    fn only_a_leader_with_a_new_log_may_refuse_a_verified_batch() {
        for (moved, error, fired) in
            [(1, InvalidTxnState, 0), (2, InvalidTxnState, 1), (1, ProducerFenced, 1)]
        {
            let mut bench = Bench::of("producers_fail_for_a_reason").begun();
            bench.txn_state(1, 1, Ongoing, 7, 4);
            holds(&mut bench, 7, 4).opens(P1, 1).send(P1, 1).wait(1);
            bench.say(b(moved), Event::ReplicaStopped { partition: P, deleted: true });
            assert_eq!(fails_with(&mut bench, error), fired, "broker-{moved} has a new log, {error}");
        }
    }
}
