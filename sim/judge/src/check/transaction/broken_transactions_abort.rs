//! Does a producer abort a transaction of which a part is missing? (`WB-TxnAbort`)

use trial_model::{
    event::{Event, EventKind},
    protocol::{ErrorCode, transactions::TransactionResult},
    units::NodeId,
};
use trial_trace::world_event::WorldEvent;

use super::{Check, Cited, Finding, Found, Hears, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(broken_transactions_abort, "WB-TxnAbort").early();
    about "A producer never commits a transaction of which a record has failed, and never goes on with one in a new producer epoch (KIP-98, KIP-360).";
    judged_by Check: BrokenTransactionsAbort::default();
    leads_to [no_torn_transactions transactions_end_one_way];
    relies_on Nothing;
    finds CommittedIncomplete "{node} commits a transaction with a failed record" as CommittedIncomplete;
    finds RaisedEpochInTransaction "{node} goes on with a transaction in a new epoch"
        as RaisedEpochInTransaction;
}

#[derive(Default)]
struct BrokenTransactionsAbort {
    /// For each open transaction: whether a record has failed, and whether the application has asked for the commit.
    open: Lookup<NodeId, (bool, bool)>,
}

impl Check for BrokenTransactionsAbort {
    fn hears(&self) -> Hears {
        use EventKind::*;
        let after = &[
            TransactionOpened,
            RecordFailed,
            TransactionEnding,
            TransactionFailed,
            TransactionEnded,
            ProducerEpochRaised,
        ];
        Hears { after, ..Hears::default() }
    }

    fn world(&mut self, _: Scene<'_>, event: &WorldEvent, _: &mut Found) {
        if let WorldEvent::NodeStarted { node } = event {
            self.open.remove(node);
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (node, open) = (scene.node, self.open.remove(&scene.node));
        let mut report = |finding, what: &str, but: &str| {
            let failure = Cited::last(&[EventKind::RecordFailed]).by(node);
            found.report(INFO.name, |n| {
                Violation::of(finding, n, node, what.into(), but.into()).against(failure)
            });
        };
        let next = match (event, open) {
            (Event::TransactionOpened { .. }, _) => (false, false),
            // A producer that is closing takes no record into its transaction.
            (Event::RecordFailed { partition: None, error: ErrorCode::InvalidRequest, .. }, Some(open)) => {
                open
            }
            (Event::RecordFailed { .. }, Some((_, is_ending))) => (true, is_ending),
            (Event::TransactionEnding { result: TransactionResult::Commit, .. }, Some((failed, _))) => {
                (failed, true)
            }
            (Event::TransactionEnded { result: TransactionResult::Commit, .. }, Some((true, _))) => {
                return report(
                    Finding::CommittedIncomplete,
                    "committed its transaction",
                    "one of its records had failed",
                );
            }
            (Event::ProducerEpochRaised { .. }, Some((_, false))) => {
                let what = "got a new producer epoch in the middle of a transaction, and went on";
                return report(
                    Finding::RaisedEpochInTransaction,
                    what,
                    "the coordinator has aborted the first part",
                );
            }
            (Event::ProducerEpochRaised { .. }, Some(open)) => open,
            _ => return,
        };
        self.open.insert(node, next);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn a_transaction_with_a_failed_record_may_only_be_aborted() {
        for (result, fired) in [(TransactionResult::Abort, 0), (TransactionResult::Commit, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.opens(P1, 1).send(P1, 1).fails(P1, 1).ending(P1, 1, result).ended(P1, 1, result);
            assert_eq!(bench.fired(), fired);
        }
    }
}
