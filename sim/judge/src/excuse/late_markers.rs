//! The marker of an earlier transaction comes late.

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::{ProducerEpoch, ProducerId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{found::Found, scene::Scene, setup::JudgeSetup, state::Lookup, transactions::SentTransaction};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "late_markers",
    is_bug: true,
    lasts: false,
    happens: "the marker of a transaction is written twice, and the second one comes when the producer begins its next transaction in that partition",
    then: "the first batch is rejected with `INVALID_TXN_STATE`, and the producer aborts",
    ticket: "",
    on_kafka: OnKafka::Seen("regressions/marker-arrives-again-before-the-next-transaction"),
};

/// The last marker of each producer that has found no records in a partition, and when it came.
#[derive(Default)]
pub(super) struct LateMarkers {
    markers: Lookup<(TopicPartition, ProducerId), (ProducerEpoch, Instant)>,
}

impl ExcuseState for LateMarkers {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::MarkerAppended], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::MarkerAppended { partition, producer, epoch, first: None, .. } = event {
            self.markers.insert((*partition, *producer), (*epoch, scene.at));
        }
    }
}

impl Scene<'_> {
    /// Whether the marker of an earlier transaction came to a partition after the present transaction had begun.
    ///
    /// The leader asks the coordinator about the first batch of a transaction. Suppose the marker of an earlier one was
    /// sent twice, and the second one arrives before the answer. It ends the permission, and the batch is refused.
    /// Kafka: `UnifiedLog.updateProducers`.
    pub(super) fn has_late_marker(
        &self,
        (id, epoch): (ProducerId, ProducerEpoch),
        transaction: &SentTransaction,
        error: ErrorCode,
    ) -> bool {
        let state = self.state::<LateMarkers>();
        let is_late = |partition| {
            state.markers.get(&(partition, id)).is_some_and(|(earlier, at)| {
                // With the old rules all transactions of a producer have one epoch.
                let is_earlier = *earlier < epoch || self.setup.old_transactions && *earlier == epoch;
                is_earlier && *at >= transaction.began
            })
        };
        self.grants(
            &EXCUSE,
            error == ErrorCode::InvalidTxnState && self.partitions_of(transaction).any(is_late),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::ErrorCode::{InvalidTxnState, ProducerFenced};
    use trial_model::protocol::transactions::{TransactionResult::Abort, TransactionState::Ongoing};

    use crate::testing::*;

    /// The marker ends the leader's permission for the first batch. One with the present epoch belongs to the
    /// transaction before, whose end the leader expects.
    #[test]
    fn a_marker_that_comes_late_is_a_reason_to_refuse_the_next_transaction() {
        for (epoch, first, error, fired) in [
            (3, None, InvalidTxnState, 0),
            (4, None, InvalidTxnState, 1),
            (3, Some(0), InvalidTxnState, 1),
            (3, None, ProducerFenced, 1),
        ] {
            let mut bench = Bench::of("producers_fail_for_a_reason");
            bench.txn_state(1, 1, Ongoing, 7, 4);
            holds(&mut bench, 7, 4).opens(P1, 1).send(P1, 1).marker(1, 1, 7, epoch, Abort, first, 5);
            assert_eq!(
                fails_with(&mut bench, error),
                fired,
                "epoch {epoch}, records from {first:?}, {error}"
            );
        }
    }
}
