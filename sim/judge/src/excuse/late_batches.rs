//! A batch of an earlier transaction comes late.

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::{NodeId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{found::Found, scene::Scene, setup::JudgeSetup, state::Lookup, transactions::SentTransaction};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "late_batches",
    is_bug: true,
    lasts: false,
    happens: "with `transaction.version` 0 or 1, a batch was sent twice, and the first one comes after its transaction",
    then: "batches of the next transaction are rejected with `OUT_OF_ORDER_SEQUENCE_NUMBER`, and the producer aborts",
    ticket: "",
    on_kafka: OnKafka::Seen("regressions/batch-arrives-again-before-the-next-transaction"),
};

/// When each producer sent a batch to a partition again, without an answer to the first one.
#[derive(Default)]
pub(super) struct LateBatches {
    repeated: Lookup<(TopicPartition, NodeId), Vec<Instant>>,
}

impl ExcuseState for LateBatches {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::BatchRetried], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::BatchRetried {
            partition,
            error: ErrorCode::RequestTimedOut | ErrorCode::NetworkException,
            ..
        } = event
        {
            self.repeated.entry((*partition, scene.node)).or_default().push(scene.at);
        }
    }
}

impl LateBatches {
    /// When the producer last sent an unanswered batch to the partition again.
    pub(super) fn last_repeated(&self, partition: TopicPartition, producer: NodeId) -> Option<&Instant> {
        self.repeated.get(&(partition, producer))?.last()
    }
}

impl Scene<'_> {
    /// Whether a batch of an earlier transaction may have come to a partition. The producer has its epoch since
    /// `since`.
    ///
    /// The leader takes the sequence of such a batch for the lowest one of the next transaction with this epoch, and
    /// refuses higher ones. Kafka: `VerificationStateEntry.lowestSequence`.
    pub(super) fn has_late_batch(
        &self,
        since: Instant,
        transaction: &SentTransaction,
        error: ErrorCode,
    ) -> bool {
        let state = self.state::<LateBatches>();
        let may_come = |partition| {
            let mut repeated = state.repeated.get(&(partition, self.node)).into_iter().flatten();
            repeated.any(|at| (since..transaction.began).contains(at))
        };
        self.grants(
            &EXCUSE,
            error == ErrorCode::OutOfOrderSequenceNumber && self.partitions_of(transaction).any(may_come),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::ErrorCode::{OutOfOrderSequenceNumber, RequestTimedOut};
    use trial_model::{
        event::Event,
        protocol::transactions::{TransactionResult::Commit, TransactionState::Ongoing},
    };

    use crate::testing::*;

    /// Its sequence then counts as the lowest one of the present transaction, if both have the same epoch.
    #[test]
    fn a_batch_of_an_earlier_transaction_may_come_late() {
        for (retries, raises, fired) in [(true, false, 0), (false, false, 1), (true, true, 1)] {
            let mut bench = Bench::of("producers_fail_for_a_reason").begun();
            bench.txn_state(1, 1, Ongoing, 7, 4);
            holds(&mut bench, 7, 4).opens(P1, 1).send(P1, 1);
            let retry =
                Event::BatchRetried { partition: P, attempt: 1, error: RequestTimedOut, base_sequence: None };
            if retries {
                bench.say(P1, retry.clone());
            }
            bench.wait(1).ending(P1, 1, Commit).ended(P1, 1, Commit);
            if raises {
                holds(bench.txn_state(1, 1, Ongoing, 7, 5), 7, 5);
            }
            // A retry within the present transaction changes nothing.
            bench.opens(P1, 2).send(P1, 2).say(P1, retry);
            let why = format!("it was sent again: {retries}, the epoch was raised: {raises}");
            assert_eq!(fails_with(&mut bench, OutOfOrderSequenceNumber), fired, "{why}");
        }
    }
}
