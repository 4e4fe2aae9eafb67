//! A request of a producer's former process comes late.

use trial_model::units::NodeId;

use super::{Excuse, OnKafka};
use crate::scene::Scene;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "former_processes",
    is_bug: true,
    lasts: false,
    happens: "a producer has restarted, and a request of its former process arrives late",
    then: "that request takes over the `transactional.id`. The present process gets `PRODUCER_FENCED`, and stays silent",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario was not played there"),
};

impl Scene<'_> {
    /// Whether a producer has had another process, whose requests may still come.
    pub(crate) fn has_former_process(&self, producer: NodeId) -> bool {
        self.grants(&EXCUSE, self.cluster.process(producer).is_some_and(|process| process.lives > 1))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::{
        ErrorCode::{OutOfOrderSequenceNumber, ProducerFenced},
        transactions::TransactionState::Empty,
    };
    use trial_trace::world_event::{Phase, Stop};

    use crate::{check::WorkResult, testing::*};

    /// The application takes `PRODUCER_FENCED` for the end of its work. No other client has the transactional id.
    #[test]
    fn a_producer_may_be_fenced_by_its_former_process() {
        for (restarts, unsettled) in [(true, 0), (false, 1)] {
            let mut bench = at_work(P1, WorkResult::Transaction);
            bench.leads_transactions(1, 1).txn_state(1, 1, Empty, 7, 3);
            if restarts {
                bench.stop(P1, Stop::Crash).start(P1);
            }
            fails_with(bench.opens(P1, 1), ProducerFenced);
            bench.phase(Phase::Settle).wait(1);
            assert_eq!(bench.unsettled().len(), unsettled, "its process restarts: {restarts}");
        }
    }

    #[test]
    fn a_former_process_explains_no_other_error() {
        for (error, fired) in [(ProducerFenced, 0), (OutOfOrderSequenceNumber, 1)] {
            let mut bench =
                Bench::with("producers_fail_for_a_reason", |it| it.old_transactions = true).begun();
            bench.stop(P1, Stop::Crash).start(P1).txn_state(1, 1, Empty, 7, 3);
            assert_eq!(fails_with(holds(&mut bench, 7, 3).opens(P1, 1), error), fired, "{error}");
        }
    }
}
