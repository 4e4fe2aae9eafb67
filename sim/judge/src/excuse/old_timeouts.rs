//! With old rules, a transaction times out.

use trial_model::units::NodeId;

use super::{Excuse, OnKafka};
use crate::scene::Scene;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "old_timeouts",
    is_bug: false,
    lasts: false,
    happens: "a transaction times out with `transaction.version` 0 or 1, or after a change from 2 to 1",
    then: "its producer may get `PRODUCER_FENCED`, as if another one had its id, and stays silent",
    ticket: "",
    on_kafka: OnKafka::Seen("regressions/transaction-times-out-after-a-lower-version"),
};

impl Scene<'_> {
    /// Whether the last transaction of a producer may have timed out by the rules before `transaction.version` 2. The
    /// application expects the error only if the producer follows them, too.
    pub(super) fn has_timed_out_by_old_rules(&self, producer: NodeId) -> bool {
        let last = self.history.transactions.all.iter().rev().find(|it| it.node == producer);
        self.grants(
            &EXCUSE,
            self.setup.old_transactions && last.is_some_and(|last| self.may_have_timed_out(last, last.told)),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::ErrorCode::ProducerFenced;
    use trial_model::{
        event::Event,
        protocol::{
            ErrorCode,
            transactions::TransactionState::{self, Ongoing},
        },
        time::Instant,
    };
    use trial_trace::world_event::{Phase, WorldEvent};

    use crate::{check::WorkResult, testing::*};

    /// The coordinator aborts the transaction in the same way as if another producer had come.
    #[test]
    fn a_producer_may_be_fenced_because_its_transaction_timed_out_by_the_old_rules() {
        for (old, seconds, unsettled) in [(true, 61, 0), (true, 1, 1), (false, 61, 1)] {
            let mut bench = at_work_until(P1, WorkResult::Transaction, Instant::FOREVER, old);
            bench.leads_transactions(1, 1).txn_state(1, 1, TransactionState::Empty, 7, 3);
            bench.world(WorldEvent::FaultBegan { id: "cut".into(), nodes: None }).opens(P1, 1).wait(seconds);
            let (transactional_id, error) = (TXN.into(), ErrorCode::ProducerFenced);
            let (nth, fatal, maybe_committed) = (1, true, false);
            bench.say(P1, Event::TransactionFailed { transactional_id, nth, error, fatal, maybe_committed });
            bench.world(WorldEvent::FaultEnded { id: "cut".into() }).phase(Phase::Settle).wait(1);
            assert_eq!(bench.unsettled().len(), unsettled, "old rules: {old}, after {seconds} s");
        }
    }

    /// With the old rules the coordinator may have no record of the producer that has come.
    #[test]
    fn a_fence_without_a_record_needs_another_producer_or_a_timeout() {
        for (old, seconds, fired) in [(true, 61, 0), (true, 1, 1), (false, 61, 1)] {
            let mut bench = Bench::with("producers_fail_for_a_reason", |setup| setup.old_transactions = old);
            bench.txn_state(1, 1, Ongoing, 7, 3);
            holds(&mut bench, 7, 3).opens(P1, 1).wait(seconds);
            assert_eq!(fails_with(&mut bench, ProducerFenced), fired, "{old} {seconds}");
        }
    }
}
