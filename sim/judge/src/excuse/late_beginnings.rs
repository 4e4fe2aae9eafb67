//! A producer gives a transaction up before its coordinator has begun it.

use std::ops::Range;

use trial_model::{
    event::{Event, EventKind},
    protocol::transactions::TransactionState,
    time::Instant,
    units::{NodeId, TransactionalId},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::Lookup,
    transactions::{SentTransaction, TransactionOutcome},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "late_beginnings",
    is_bug: true,
    lasts: false,
    happens: "with `transaction.version` 0 or 1, a producer abandons a transaction while its AddPartitionsToTxn is in flight, and asks for a new epoch",
    then: "the late request begins the transaction. To end it, the coordinator raises the epoch. The producer, which asks again with the old one, gets `PRODUCER_FENCED` and stays silent",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario depends on chance, and did not come about there"),
};

/// For each transactional id, when its coordinator had no transaction to decide on, before the last one began.
#[derive(Default)]
pub(super) struct IdleCoordinators(pub(super) Lookup<TransactionalId, Range<Instant>>);

impl ExcuseState for IdleCoordinators {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::TransactionStateChanged], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        if let Event::TransactionStateChanged {
            transactional_id,
            by,
            coordinator,
            state: TransactionState::Ongoing,
            ..
        } = event
            && let Some(known) = scene.cluster.transactions.get(transactional_id)
            && known.state != TransactionState::Ongoing
            && (known.by != *by || known.coordinator <= *coordinator)
        {
            self.0.insert(transactional_id.clone(), known.decided..scene.at);
        }
    }
}

impl Scene<'_> {
    /// Whether the coordinator of a producer began its last transaction only after the producer had given one up, which
    /// the coordinator had not heard of.
    pub(super) fn has_begun_late(&self, producer: NodeId) -> bool {
        let known = self.transactional_id_of(producer);
        let state = self.state::<IdleCoordinators>();
        let Some(idle) = known.and_then(|known| state.0.get(&known.id)) else { return false };
        let mut sent = self.history.transactions.all.iter().rev().filter(|it| it.node == producer);
        let is_given_up = |it: &SentTransaction| {
            let gave_up = it.asked.map_or(it.told, |(_, at)| at.min(it.told));
            it.outcome == TransactionOutcome::Aborted && idle.start < it.told && gave_up < idle.end
        };
        self.grants(&EXCUSE, self.setup.old_transactions && sent.any(is_given_up))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        protocol::{
            ErrorCode::ProducerFenced,
            transactions::{TransactionResult::Abort, TransactionState::*},
        },
    };
    use trial_trace::world_event::Phase;

    use crate::{check::WorkResult, testing::*};

    /// The coordinator still writes the markers of the transaction before.
    #[test]
    fn a_producer_may_give_a_transaction_up_before_its_last_one_is_complete() {
        let mut bench = at_work_until(P1, WorkResult::Transaction, trial_model::time::Instant::FOREVER, true);
        bench.leads_transactions(1, 1).txn_state(1, 1, Ongoing, 7, 3).opens(P1, 1).wait(1);
        bench.txn_state(1, 1, PrepareAbort, 7, 3).wait(1).ending(P1, 1, Abort).ended(P1, 1, Abort);
        bench.opens(P1, 2).wait(1).ending(P1, 2, Abort).ended(P1, 2, Abort).wait(1);
        bench.txn_state(1, 1, CompleteAbort, 7, 3).wait(1).txn_state(1, 1, Ongoing, 7, 3).wait(1);
        bench.txn_state(1, 1, CompleteAbort, 7, 4);
        let (transactional_id, error) = (TXN.into(), ProducerFenced);
        let (nth, fatal, maybe_committed) = (0, true, false);
        bench.say(P1, Event::TransactionFailed { transactional_id, nth, error, fatal, maybe_committed });
        bench.phase(Phase::Settle).wait(1);
        assert_eq!(bench.unsettled(), Vec::<String>::new());
    }

    #[test]
    fn a_producer_may_be_fenced_by_a_transaction_that_it_gave_up() {
        for (late, old, told, unsettled) in
            [(true, true, 1, 0), (true, true, 3, 0), (false, true, 1, 1), (true, false, 1, 1)]
        {
            let mut bench =
                at_work_until(P1, WorkResult::Transaction, trial_model::time::Instant::FOREVER, old);
            bench.leads_transactions(1, 1).txn_state(1, 1, Empty, 7, 3).opens(P1, 1);
            if !late {
                bench.txn_state(1, 1, Ongoing, 7, 3);
            }
            // The application is told so before or after the late request has come.
            bench.wait(1).ending(P1, 1, Abort);
            for second in 1..=3 {
                if second == told {
                    bench.ended(P1, 1, Abort);
                }
                bench.wait(1);
                if late && second == 2 {
                    bench.txn_state(1, 1, Ongoing, 7, 3);
                }
            }
            bench.txn_state(1, 1, CompleteAbort, 7, 4);
            // It has no transaction open when it asks for its new epoch.
            let (transactional_id, error) = (TXN.into(), ProducerFenced);
            let (nth, fatal, maybe_committed) = (0, true, false);
            bench.say(P1, Event::TransactionFailed { transactional_id, nth, error, fatal, maybe_committed });
            bench.phase(Phase::Settle).wait(1);
            assert_eq!(bench.unsettled().len(), unsettled, "late: {late}, old rules: {old}");
        }
    }
}
