//! Does a consumer read records of a transaction before its commit? (`BB-precommitted`)

use trial_model::event::{Event, EventKind};

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::transactions::TransactionOutcome;

declare! {
    safety(no_uncommitted_reads, "BB-precommitted");
    about "A consumer with isolation.level=read_committed never reads a record of an open transaction: the application has asked for the commit before (KIP-98).";
    needs [TransactionLines];
    judged_by Check: NoUncommittedReads;
    leads_to [no_aborted_reads no_torn_transactions];
    finds ReadsUncommittedRecord "{node} reads a record of {partition} before its commit"
        as ServedOpenTransaction;
}

struct NoUncommittedReads;

impl Check for NoUncommittedReads {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::Delivered], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::Delivered { partition, offset, .. } = *event else { return };
        let Some(record) = scene.history.latest.record else { return };
        let sent = &scene.history.records[record as usize];
        let Some(transaction) = scene.history.transaction_of(sent) else { return };
        if transaction.outcome != TransactionOutcome::Open || !scene.promises_committed_reads(INFO.name) {
            return;
        }
        let node = scene.node;
        let excuse = scene.excuse(|scene| {
            scene.excuses_outcome_in(INFO.name, Some(&transaction.id), partition)
                || scene.hides_abort_at(INFO.name, Some(node), partition, offset)
        });
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                Finding::ReadsUncommittedRecord,
                format!("{} reads a record of {} before its commit", Name(n, node), Name(n, partition)),
            )
            .in_partition(partition)
            .by(node)
            .of_record(offset)
            .decided(Cited::last(&[EventKind::ReadServed]).of(partition).at(offset))
            .told(
                format!(
                    "returned @{offset} of {} to {}, which reads committed records only",
                    Name(n, partition),
                    Name(n, node)
                ),
                format!("its transaction was open since {}s", transaction.began),
            )
            .line(Label::Read, format!("@{offset} = {}", scene.history.show(sent.value)))
            .line(
                Label::Transaction,
                format!(
                    "number {} of {}, open since {}s",
                    transaction.nth,
                    Name(n, transaction.node),
                    transaction.began
                ),
            )
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::TransactionResult::Commit;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_record_is_read_only_after_the_application_has_asked_for_the_commit() {
        for (asks_first, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| setup.clients[1].read_committed = true);
            bench.opens(P1, 1).send(P1, 0);
            if asks_first {
                bench.ending(P1, 1, Commit);
            }
            assert_eq!(bench.read(C1, 0, P1, 0).fired(), fired);
        }
    }

    #[test]
    fn other_consumers_may_read_it_unless_the_scenario_demands_the_check() {
        for (demanded, fired) in [(None, 0), (Some(INFO.name), 1)] {
            let mut bench = Bench::with(INFO.name, |setup| {
                setup.demanded = demanded.map(Into::into).into_iter().collect();
            });
            assert_eq!(bench.opens(P1, 1).send(P1, 0).read(C1, 0, P1, 0).fired(), fired);
        }
    }
}
