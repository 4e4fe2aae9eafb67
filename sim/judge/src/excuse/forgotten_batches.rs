//! A broker knows only the last batch of each producer after a start.

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::{NodeId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka, late_batches::LateBatches};
use crate::{found::Found, scene::Scene, setup::JudgeSetup, state::Lookup, transactions::SentTransaction};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "forgotten_batches",
    is_bug: true,
    lasts: false,
    happens: "a broker restarts while a producer waits for the responses to several batches",
    then: "the broker's producer snapshot has only the last batch. The retry of an earlier one is rejected \
           with `OUT_OF_ORDER_SEQUENCE_NUMBER`, and a transaction fails. A producer without transactions \
           writes duplicates: see `new_numbers`",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/restart-forgets-all-but-one-batch"),
};

/// When replicas were loaded from their disks.
#[derive(Default)]
pub(super) struct ForgottenBatches {
    loaded: Lookup<(TopicPartition, NodeId), Instant>,
}

impl ExcuseState for ForgottenBatches {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::Recovered], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::Recovered { partition, .. } = event {
            self.loaded.insert((*partition, scene.node), scene.at);
        }
    }
}

impl Scene<'_> {
    /// Whether a leader may have forgotten a batch of this transaction that the producer has sent again.
    ///
    /// Kafka: `ProducerStateManager.writeSnapshot` saves one batch of the five that a leader remembers.
    pub(super) fn has_forgotten_batch(&self, transaction: &SentTransaction, error: ErrorCode) -> bool {
        let (state, retries) = (self.state::<ForgottenBatches>(), self.state::<LateBatches>());
        let is_during = |at: Option<&Instant>| at.is_some_and(|at| *at >= transaction.began);
        let has_forgotten = |partition| {
            let leader = self.cluster.partition(partition).and_then(|it| it.truth.as_ref()?.leader);
            is_during(retries.last_repeated(partition, self.node))
                && leader.is_some_and(|leader| is_during(state.loaded.get(&(partition, leader))))
        };
        self.grants(
            &EXCUSE,
            error == ErrorCode::OutOfOrderSequenceNumber
                && self.partitions_of(transaction).any(has_forgotten),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::{
            ErrorCode::{OutOfOrderSequenceNumber, RequestTimedOut},
            transactions::TransactionState::Ongoing,
        },
    };

    use crate::testing::*;

    #[test]
    fn a_retry_may_be_out_of_order_only_at_a_leader_that_has_started_again() {
        for (started, retries, fired) in [(1, true, 0), (2, true, 1), (1, false, 1)] {
            let mut bench = Bench::of("producers_fail_for_a_reason").begun();
            bench.txn_state(1, 1, Ongoing, 7, 4);
            holds(&mut bench, 7, 4).opens(P1, 1).send(P1, 1).wait(1).recovered(started, 0, None);
            if retries {
                let (attempt, error, base_sequence) = (1, RequestTimedOut, None);
                bench.say(P1, Event::BatchRetried { partition: P, attempt, error, base_sequence });
            }
            let why = format!("broker {started} has started, the batch was sent again: {retries}");
            assert_eq!(fails_with(&mut bench, OutOfOrderSequenceNumber), fired, "{why}");
        }
    }
}
