//! Does a coordinator end a transaction once, and only for a reason? (`WB-TxnDecision`)

use trial_model::{
    event::{Event, EventKind},
    protocol::transactions::TransactionState::*,
};

use super::{Check, Cited, Finding, Found, Hears, Scene, Violation, declare};
use crate::transactions::{TransactionOutcome, decision};

declare! {
    safety(coordinators_decide_once, "WB-TxnDecision").early();
    about "A coordinator decides once how a transaction ends, and completes it only then. If the application has not asked for the end, the coordinator raises the producer epoch (KIP-98).";
    needs [TransactionLines];
    judged_by Check: CoordinatorsDecideOnce;
    leads_to [transactions_end_one_way producers_fail_for_a_reason no_uncommitted_reads clients_make_progress];
    finds DecidedTwice "{node} changes its decision about a transaction" as DecidedTwice;
    finds CompletedOpenTransaction "{node} completes a transaction without a decision"
        as CompletedOpenTransaction;
    finds EndedOtherTransaction "{node} ends a transaction by a request for another" as EndedOtherTransaction;
    finds AbortedWithoutFencing "{node} aborts a transaction and keeps the producer epoch"
        as AbortedWithoutFencing;
}

struct CoordinatorsDecideOnce;

impl Check for CoordinatorsDecideOnce {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::TransactionStateChanged], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::TransactionStateChanged {
            transactional_id: id,
            by,
            coordinator,
            state,
            producer,
            epoch,
            ..
        } = event
        else {
            return;
        };
        let Some(known) = scene.cluster.transactions.get(id) else { return };
        // Another coordinator may have written states without reporting them.
        if (known.coordinator, known.producer) != (*coordinator, *producer)
            || scene.cluster.groups.was_restarted(*by, *coordinator, known.at)
        {
            return;
        }
        let of_id = || scene.history.transactions.all.iter().rev().filter(|it| it.id == *id);
        let is_unasked = || {
            let mut open = scene.history.transactions.latest_of(id).peekable();
            open.peek().is_some()
                && open.all(|it| it.outcome == TransactionOutcome::Open && it.began <= known.at)
        };
        let was_asked = || of_id().find_map(|it| it.asked).is_some_and(|it| Some(it.0) == decision(*state));
        let (finding, but) = match (known.state, state, known.epoch == *epoch) {
            (PrepareCommit, PrepareAbort, true) | (PrepareAbort, PrepareCommit, true) => {
                (Finding::DecidedTwice, "it had decided otherwise")
            }
            (Ongoing, CompleteCommit | CompleteAbort, _) => {
                (Finding::CompletedOpenTransaction, "no partition had a marker")
            }
            (Ongoing, PrepareCommit | PrepareAbort, true) if is_unasked() => match was_asked() {
                true => (Finding::EndedOtherTransaction, "the request was for an earlier transaction"),
                false => (Finding::AbortedWithoutFencing, "the producer keeps its epoch, and can go on"),
            },
            _ => return,
        };
        let excuse = scene.excuse(|scene| scene.excuses_outcomes(INFO.name, Some(id)));
        found.report_unless(excuse, INFO.name, |n| {
            let what = format!("moved {id} from {} to {state}", known.state);
            let before = Cited::last(&[EventKind::TransactionStateChanged]).of(*by).until(known.at);
            Violation::of(finding, n, scene.node, what, but.into()).against(before)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn only_another_coordinator_may_report_another_decision() {
        for (coordinator, fired) in [(2, 0), (1, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.txn_state(1, 1, PrepareCommit, 5, 0).txn_state(1, coordinator, PrepareAbort, 5, 0);
            assert_eq!(bench.fired(), fired);
        }
    }
}
