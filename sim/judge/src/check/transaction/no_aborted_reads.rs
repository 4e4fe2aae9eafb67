//! Does a consumer read records of aborted transactions? (`BB-G1a`)

use trial_model::{
    event::{Event, EventKind, EventNames},
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::{excuse::HIDDEN_ABORTS, state::Lookup, transactions::TransactionOutcome};

declare! {
    safety(no_aborted_reads, "BB-G1a");
    about "A consumer with isolation.level=read_committed never reads a record of a transaction that was aborted (KIP-98).";
    needs [TransactionLines WholeRun];
    judged_by Check: NoAbortedReads::default();
    leads_to [];
    finds ReadsAbortedRecord "{node} reads a record of {partition} whose transaction was aborted";
}

/// The first read of each transaction whose outcome is not known yet.
#[derive(Default)]
struct NoAbortedReads {
    reads: Lookup<u32, Read>,
}

#[derive(Clone, Copy)]
struct Read {
    at: Instant,
    node: NodeId,
    partition: TopicPartition,
    offset: Offset,
    record: u32,
}

impl Check for NoAbortedReads {
    fn hears(&self) -> Hears {
        let after = &[EventKind::Delivered, EventKind::TransactionEnded, EventKind::TransactionFailed];
        Hears { after, ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let transactions = &scene.history.transactions;
        let Event::Delivered { partition, offset, .. } = *event else {
            if let Some(read) = transactions.decided.and_then(|nth| self.reads.remove(&nth)) {
                judge(scene, read, found);
            }
            return;
        };
        let Some(record) = scene.history.latest.record else { return };
        let Some(nth) = scene.history.records[record as usize].transaction else { return };
        if !scene.promises_committed_reads(INFO.name) {
            return;
        }
        let read = Read { at: scene.at, node: scene.node, partition, offset, record };
        match transactions.all[nth as usize].outcome {
            TransactionOutcome::Aborted => judge(scene, read, found),
            TransactionOutcome::Committed => {}
            _ => drop(self.reads.entry(nth).or_insert(read)),
        }
    }

    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        // The order of the map is arbitrary.
        let mut reads: Vec<Read> = std::mem::take(&mut self.reads).into_values().collect();
        reads.sort_by_key(|read| (read.at, read.record));
        reads.into_iter().for_each(|read| judge(scene, read, found));
        for (nth, (at, node, partition, offset)) in scene.hidden_abort_reads().into_iter().enumerate() {
            let tell = |n: &dyn EventNames| {
                violation(n, node, partition, offset).line(Label::Read, format!("{at}s  @{offset}"))
            };
            if nth == 0 {
                found.note_for_programs(at, tell);
            }
            let excuse = scene.excuse(|it| it.grants(&HIDDEN_ABORTS, !it.setup.demands(INFO.name)));
            found.report_unless(excuse, INFO.name, tell);
        }
    }
}

fn violation(n: &dyn EventNames, node: NodeId, partition: TopicPartition, offset: Offset) -> Violation {
    let headline =
        format!("{} reads a record of {} whose transaction was aborted", Name(n, node), Name(n, partition));
    Violation::new(Finding::ReadsAbortedRecord, headline).in_partition(partition).by(node).of_record(offset)
}

/// Reports the read if its transaction was aborted.
fn judge(scene: Scene<'_>, read: Read, found: &mut Found) {
    let sent = &scene.history.records[read.record as usize];
    let Some(transaction) = scene.history.transaction_of(sent) else { return };
    if transaction.outcome != TransactionOutcome::Aborted {
        return;
    }
    let excuse = scene.excuse(|scene| {
        scene.excuses_outcome_in(INFO.name, Some(&transaction.id), read.partition)
            || scene.hides_abort_at(INFO.name, Some(read.node), read.partition, read.offset)
    });
    found.report_unless(excuse, INFO.name, |n| {
        let value = scene.history.show(sent.value);
        violation(n, read.node, read.partition, read.offset)
            .line(Label::Read, format!("{}s  @{} = {value}", read.at, read.offset))
            .line(
                Label::Transaction,
                format!(
                    "number {} of {}, begun {}s, aborted {}s",
                    transaction.nth,
                    Name(n, transaction.node),
                    transaction.began,
                    transaction.told
                ),
            )
    });
}

#[cfg(test)]
mod tests {

    use trial_model::protocol::transactions::TransactionResult::{Abort, Commit};

    use super::INFO;
    use crate::testing::*;

    fn isolated() -> Bench {
        Bench::with(INFO.name, |setup| setup.clients[1].read_committed = true)
    }

    #[test]
    fn a_record_of_an_aborted_transaction_must_not_be_read() {
        for (result, fired) in [(Abort, 1), (Commit, 0)] {
            let mut bench = isolated();
            bench.opens(P1, 1).send(P1, 0).ending(P1, 1, result).ended(P1, 1, result).read(C1, 0, P1, 0);
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn the_outcome_may_be_known_after_the_read() {
        let mut bench = isolated();
        bench.opens(P1, 1).send(P1, 0).ending(P1, 1, Commit).read(C1, 0, P1, 0);
        assert_eq!(bench.fired(), 0);
        assert_eq!(bench.ended(P1, 1, Abort).fired(), 1);
    }

    #[test]
    fn a_transaction_is_aborted_if_its_producer_dies_before_the_commit() {
        let mut bench = isolated();
        bench.opens(P1, 1).send(P1, 0).read(C1, 0, P1, 0).crash(P1).finish();
        assert_eq!(bench.fired(), 1);
        let mut bench = isolated();
        bench.opens(P1, 1).send(P1, 0).ending(P1, 1, Commit).read(C1, 0, P1, 0).crash(P1).finish();
        assert_eq!(bench.fired(), 0, "the commit may have succeeded");
    }

    #[test]
    fn other_consumers_may_read_everything() {
        let mut bench = Bench::of(INFO.name);
        bench.opens(P1, 1).send(P1, 0).ending(P1, 1, Abort).ended(P1, 1, Abort).read(C1, 0, P1, 0).finish();
        assert_eq!(bench.fired(), 0);
    }
}
