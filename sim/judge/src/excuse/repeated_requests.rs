//! A producer asks again for a new epoch, and another broker answers.

use trial_model::{time::Instant, units::NodeId};

use super::{Excuse, OnKafka};
use crate::{scene::Scene, transactions::TransactionOutcome};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "repeated_requests",
    is_bug: true,
    lasts: false,
    happens: "a producer raises its epoch, loses the response, and asks again when another broker coordinates it",
    then: "the new coordinator takes it for replaced. It gets `PRODUCER_FENCED`, although no other producer has its id, and stays silent",
    ticket: "KAFKA-20357",
    on_kafka: OnKafka::Seen("excuses/next-coordinator-gets-a-repeated-request"),
};

impl Scene<'_> {
    /// Whether the coordinator of a producer has changed since its last commit. The new one does not know the former epoch of a producer that
    /// has raised its epoch itself.
    pub(super) fn has_new_coordinator(&self, producer: NodeId) -> bool {
        let known = self.transactional_id_of(producer);
        let log = known.and_then(|known| self.cluster.partition(known.by));
        let mut sent = self.history.transactions.all.iter().rev().filter(|it| it.node == producer);
        let worked =
            sent.find(|it| it.outcome == TransactionOutcome::Committed).map_or(Instant::ZERO, |it| it.began);
        self.grants(
            &EXCUSE,
            log.is_some_and(|log| log.leaderships.iter().skip(1).any(|led| led.at >= worked)),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::{ErrorCode::ProducerFenced, transactions::TransactionState::Empty};
    use trial_trace::world_event::Phase;

    use crate::{check::WorkResult, testing::*};

    /// The application takes `PRODUCER_FENCED` for the end of its work. No other client has the transactional id.
    #[test]
    fn a_producer_may_be_fenced_by_a_new_coordinator() {
        for (moves, unsettled) in [(true, 0), (false, 1)] {
            let mut bench = at_work(P1, WorkResult::Transaction);
            bench.leads_transactions(1, 1).txn_state(1, 1, Empty, 7, 3);
            if moves {
                bench.leads_transactions(2, 2);
            }
            fails_with(bench.opens(P1, 1), ProducerFenced);
            bench.phase(Phase::Settle).wait(1);
            assert_eq!(bench.unsettled().len(), unsettled, "its coordinator moves: {moves}");
        }
    }
}
