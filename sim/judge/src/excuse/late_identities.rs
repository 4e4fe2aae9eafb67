//! A producer's own request for an epoch comes late.

use trial_model::{
    protocol::transactions::{TransactionResult, TransactionState},
    units::NodeId,
};

use super::{Excuse, OnKafka};
use crate::{
    scene::Scene,
    state::{CoordinatedTransaction, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "late_identities",
    is_bug: true,
    lasts: false,
    happens: "a producer asks twice for an epoch, and the first request comes when it already writes with the second response",
    then: "the coordinator takes it for another producer and aborts the transaction, if it knows of one. The producer gets `PRODUCER_FENCED`, and stays silent",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario depends on chance, and did not come about there"),
};

impl Scene<'_> {
    /// Whether the coordinator of a producer has aborted its last transaction before the producer asked for that.
    pub(super) fn was_aborted_unasked(&self, producer: NodeId) -> bool {
        let Some(known) = self.transactional_id_of(producer) else { return false };
        let last = self.history.transactions.all.iter().rev().find(|it| it.node == producer);
        self.grants(
            &EXCUSE,
            matches!(known.state, TransactionState::PrepareAbort | TransactionState::CompleteAbort)
                && last.is_some_and(|last| {
                    let has_asked = |(asked, at)| asked == TransactionResult::Abort && at <= known.decided;
                    last.began < known.decided && !last.asked.is_some_and(has_asked)
                }),
        )
    }

    /// Whether the coordinator has given out another epoch after a slow producer had begun to work with its own.
    pub(super) fn was_renewed_unasked(&self, producer: NodeId) -> bool {
        let Some(known) = self.transactional_id_of(producer) else { return false };
        let sent = &self.history.transactions;
        self.grants(
            &EXCUSE,
            known.state == TransactionState::Empty
                && sent.has_started_slowly(producer)
                && sent.all.iter().any(|it| it.node == producer && it.began < known.at),
        )
    }

    /// Whether a coordinator may be aborting an open transaction for such a request. By the old rules it raises the epoch
    /// in its memory at once, and reports the abort only when the record is committed.
    pub(crate) fn may_abort_unreported(&self, known: &CoordinatedTransaction) -> bool {
        let is_writing =
            |log: &Partition| log.replica(known.node).is_some_and(|it| it.end > log.high_watermark);
        self.grants(
            &EXCUSE,
            self.setup.old_transactions
                && known.state == TransactionState::Ongoing
                && self.cluster.partition(known.by).is_some_and(is_writing),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::{Event, ReplicaRole::Leader, TransactionCall::InitTransactions};
    use trial_model::protocol::{
        ErrorCode::ProducerFenced,
        transactions::{
            TransactionResult::Abort,
            TransactionState::{Empty, Ongoing, PrepareAbort},
        },
    };
    use trial_trace::world_event::Phase;

    use crate::{check::WorkResult, testing::*};

    #[test]
    fn a_producer_may_be_fenced_by_its_own_late_request() {
        for (asks_first, unsettled) in [(false, 0), (true, 1)] {
            let mut bench = at_work(P1, WorkResult::Transaction);
            bench.leads_transactions(1, 1).txn_state(1, 1, Ongoing, 7, 3).opens(P1, 1);
            if asks_first {
                bench.ending(P1, 1, Abort);
            }
            bench.wait(1).txn_state(1, 1, PrepareAbort, 7, 4);
            fails_with(&mut bench, ProducerFenced);
            bench.phase(Phase::Settle).wait(1);
            assert_eq!(bench.unsettled().len(), unsettled, "it has asked first: {asks_first}");
        }
    }

    #[test]
    fn a_late_request_also_fences_it_before_its_coordinator_knows_of_a_transaction() {
        for (is_slow, is_renewed, unsettled) in [(true, true, 0), (false, true, 1), (true, false, 1)] {
            let mut bench = at_work(P1, WorkResult::Transaction);
            if is_slow {
                let (transactional_id, call) = (TXN.into(), InitTransactions);
                bench.say(
                    P1,
                    Event::TransactionCallTimedOut { transactional_id, nth: 0, call, repeats: true },
                );
            }
            bench.leads_transactions(1, 1).txn_state(1, 1, Empty, 7, 3).opens(P1, 1).wait(1);
            if is_renewed {
                bench.txn_state(1, 1, Empty, 7, 4);
            }
            fails_with(&mut bench, ProducerFenced);
            bench.phase(Phase::Settle).wait(1);
            assert_eq!(bench.unsettled().len(), unsettled, "slow: {is_slow}, renewed: {is_renewed}");
        }
    }

    #[test]
    fn by_the_old_rules_it_is_fenced_before_the_abort_is_committed() {
        for (old, writes, fired) in [(true, true, 0), (true, false, 1), (false, true, 1)] {
            let mut bench =
                Bench::with("producers_fail_for_a_reason", |setup| setup.old_transactions = old).begun();
            bench.leads_transactions(1, 1).txn_state(1, 1, Ongoing, 7, 3);
            holds(&mut bench, 7, 3).opens(P1, 1);
            if writes {
                bench.append_as(b(1), Leader, T, 0, 1, 5, None);
            }
            assert_eq!(fails_with(&mut bench, ProducerFenced), fired, "old: {old}, it writes: {writes}");
        }
    }
}
