//! Are the records of a transaction visible together or not at all? (`BB-torn`)

use super::{Check, Finding, Found, Label, Name, Scene, Violation, declare};
use crate::{
    history::{SendOutcome, SentRecord},
    transactions::{SentTransaction, TransactionOutcome},
};

declare! {
    safety(no_torn_transactions, "BB-torn");
    about "If one record of a transaction is visible to consumers with isolation.level=read_committed, all its records are, in every partition (KIP-98).";
    needs [TransactionLines WholeRun];
    judged_by Check: NoTornTransactions;
    leads_to [no_skipped_records];
    finds TransactionTorn "a part of a transaction of {node} is missing in {partition}";
}

struct NoTornTransactions;

impl Check for NoTornTransactions {
    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        for transaction in &scene.history.transactions.all {
            // `no_aborted_reads` judges aborted transactions.
            if !transaction.outcome.may_be_read() {
                continue;
            }
            let records = || transaction.records.iter().map(|at| &scene.history.records[*at as usize]);
            let is_committed = transaction.outcome == TransactionOutcome::Committed;
            let read = || records().filter(|sent| sent.read_as_committed);
            let proof = read().find(|sent| !may_be_visible(scene, sent));
            let seen = proof.or_else(|| read().find(|_| !is_committed));
            if seen.is_none() && !is_committed {
                continue;
            }
            let missing = records().filter(|sent| is_missing(scene, sent, is_committed));
            let missing = missing.min_by_key(|sent| may_be_missing(scene, sent));
            if let Some(missing) = missing {
                tell(scene, transaction, seen, missing, found);
            }
        }
    }
}

/// Whether a record of a committed transaction was never written, or was skipped by a consumer that reads committed
/// records. `is_told` says that the application was told of the commit.
fn is_missing(scene: Scene<'_>, sent: &SentRecord, is_told: bool) -> bool {
    let partition = &scene.history.partitions[sent.place as usize];
    if sent.read_as_committed {
        return false;
    }
    if is_told && sent.outcome == SendOutcome::Failed {
        return true;
    }
    let Some(offset) = sent.acked_at.or(sent.read_at) else { return false };
    scene.history.was_passed_as_committed(sent.place, offset) && !scene.is_deleted(partition.id, offset)
}

fn may_be_missing(scene: Scene<'_>, sent: &SentRecord) -> bool {
    scene.excuses_loss_of(INFO.name, sent) || scene.excuses_outcome_of(INFO.name, sent)
}

fn may_be_visible(scene: Scene<'_>, sent: &SentRecord) -> bool {
    scene.excuses_outcome_of(INFO.name, sent) || scene.hides_abort_of(INFO.name, sent)
}

fn tell(
    scene: Scene<'_>,
    transaction: &SentTransaction,
    seen: Option<&SentRecord>,
    missing: &SentRecord,
    found: &mut Found,
) {
    let place = |sent: &SentRecord| scene.history.partitions[sent.place as usize].id;
    // Where a log has lost a marker, the next one of the producer may commit records that were aborted before.
    let excuse = scene.excuse(|scene| {
        may_be_missing(scene, missing) || seen.is_some_and(|sent| may_be_visible(scene, sent))
    });
    found.report_unless(excuse, INFO.name, |n| {
        let offset = missing.acked_at.or(missing.read_at);
        let at = offset.map_or("never written".into(), |offset| format!("@{offset}"));
        let missing_text =
            format!("{} {at} = {}", Name(n, place(missing)), scene.history.show(missing.value));
        let seen = seen.map_or("the application's commit succeeded".into(), |sent| {
            let at = sent.read_at.unwrap_or_default();
            format!("{} @{at} = {}", Name(n, place(sent)), scene.history.show(sent.value))
        });
        Violation::new(
            Finding::TransactionTorn,
            format!("only a part of a transaction of {} is visible", Name(n, transaction.node)),
        )
        .in_partition(place(missing))
        .by(transaction.node)
        .of_record(offset)
        .line(Label::Seen, seen)
        .line(Label::Missing, missing_text)
        .line(
            Label::Transaction,
            format!(
                "number {}, begun {}s, {}",
                transaction.nth,
                transaction.began,
                transaction.outcome.name()
            ),
        )
    });
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::TransactionResult::{Abort, Commit};

    use super::INFO;
    use crate::testing::*;

    /// A transaction with two records. The consumer reads the first one, jumps over the second one, and reads a later
    /// record.
    fn torn() -> Bench {
        let mut bench = Bench::with(INFO.name, |setup| setup.clients[1].read_committed = true);
        bench.opens(P1, 1).send(P1, 0).send(P1, 1).ack(P1, 0, 0).ack(P1, 1, 1).ending(P1, 1, Commit);
        bench.send(P9, 0).ack(P9, 0, 3).read(C1, 0, P1, 0).read(C1, 3, P9, 0);
        bench
    }

    #[test]
    fn a_consumer_that_reads_one_record_must_read_the_others() {
        assert_eq!(torn().finish().fired(), 1, "the record that was read proves the commit");
        assert_eq!(torn().ended(P1, 1, Commit).finish().fired(), 1);
        assert_eq!(torn().ended(P1, 1, Abort).finish().fired(), 0, "then another check fails");
    }

    #[test]
    fn a_consumer_may_still_be_before_a_record() {
        let mut bench = Bench::with(INFO.name, |setup| setup.clients[1].read_committed = true);
        bench.opens(P1, 1).send(P1, 0).send(P1, 1).ack(P1, 0, 0).ack(P1, 1, 1).ending(P1, 1, Commit);
        assert_eq!(bench.ended(P1, 1, Commit).read(C1, 0, P1, 0).finish().fired(), 0);
    }

    #[test]
    fn a_committed_transaction_has_all_its_records() {
        let mut bench = Bench::of(INFO.name);
        bench.opens(P1, 1).send(P1, 0).send(P1, 1).ack(P1, 0, 0).fails(P1, 1).ending(P1, 1, Commit);
        assert_eq!(bench.ended(P1, 1, Commit).finish().fired(), 1);
    }
}
