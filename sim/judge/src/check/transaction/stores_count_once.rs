//! Does the state store of a processor count each record once? (`BB-store`)

use super::{Check, Finding, Found, Label, Name, Scene, Violation, declare};
use crate::counts::{CountsOfKey, StoredKey, by_key, records_up_to};

declare! {
    safety(stores_count_once, "BB-store");
    about "The store of a processor with exactly once counts each record once: a restored store neither lacks a record nor counts it again.";
    needs [WholeRun];
    judged_by Check: StoresCountOnce;
    leads_to [];
    finds CountTooHigh "a store of {group} counts a record of {partition} again";
    finds CountTooLow "a store of {group} lacks a record of {partition}";
}

struct StoresCountOnce;

impl Check for StoresCountOnce {
    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        for (key, counts) in by_key(scene) {
            judge(scene, key, &counts, found);
        }
    }
}

/// Reports the first wrong count of a key. Only counts in committed transactions are judged.
fn judge(scene: Scene<'_>, key: StoredKey<'_>, counts: &CountsOfKey<'_>, found: &mut Found) {
    let (group, partition, key) = key;
    let history = scene.history;
    let changelog = |place: u32| history.partitions[place as usize].id;
    let demanded = scene.setup.demands(INFO.name);
    let may_repeat = counts.iter().any(|(_, sent)| sent.transaction.is_none()) && !demanded;
    let places = counts.iter().map(|(_, sent)| changelog(sent.place));
    let first = counts.iter().map(|(counted, _)| counted.offset).min().unwrap_or_default();
    if may_repeat {
        return;
    }
    let committed = counts.iter().filter(|(_, sent)| history.counts(sent));
    let wrong = committed.map(|(counted, sent)| {
        let records = records_up_to(scene, counts, counted);
        (*counted, *sent, records)
    });
    let Some((counted, sent, records)) =
        wrong.into_iter().find(|(counted, _, records)| counted.count != *records)
    else {
        return;
    };
    let finding = if counted.count > records { Finding::CountTooHigh } else { Finding::CountTooLow };
    let excuse = scene.excuse(|scene| {
        !demanded && counted.count < records && scene.has_old_changelog_end(partition)
            || scene.excuses_count_of(INFO.name, group, (partition, first), places)
            || counts.iter().filter(|(_, it)| !history.counts(it)).any(|(input, result)| {
                // An attempt of unknown outcome has counted an aborted record, which the next attempt skips.
                let may_lack =
                    counted.count < records && input.offset < counted.offset && history.may_count(result);
                may_lack && scene.hides_abort_at(INFO.name, Some(input.node), partition, input.offset)
                    || scene.restores_aborted(INFO.name, result, sent)
            })
    });
    found.report_unless(excuse, INFO.name, |n| {
        let (count, offset, key) = (counted.count, counted.offset, String::from_utf8_lossy(key));
        let node = Name(n, counted.node);
        let headline = format!(
            "{group} counts {count} records with key {key} in {}: there are {records}",
            Name(n, partition)
        );
        let violation = Violation::new(finding, headline)
            .in_partition(partition)
            .of_group(group)
            .of_record(offset)
            .by(counted.node)
            .line(Label::Counted, format!("@{offset} by {node} at {}s", sent.at))
            .line(Label::Log, format!("{} in {}", history.show(sent.value), Name(n, changelog(sent.place))));
        let before =
            counts.iter().rev().find(|(before, sent)| before.offset < offset && history.counts(sent));
        match before {
            Some((before, sent)) => {
                let text = format!(
                    "{} @{} by {} at {}s",
                    before.count,
                    before.offset,
                    Name(n, before.node),
                    sent.at
                );
                violation.line(Label::Before, text)
            }
            None => violation,
        }
    });
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use trial_model::{
        event::{Event, Payload, RecordTag},
        protocol::transactions::TransactionResult::{self, Abort, Commit},
        units::{NodeId, Offset},
    };

    use super::INFO;
    use crate::testing::*;

    /// `c1` is the processor. It counts the record at `offset` in transaction number `nth`, which ends with `result`.
    fn counts(bench: &mut Bench, nth: u64, offset: u64, count: u64, result: TransactionResult) {
        bench.opens(C1, nth);
        counted(bench, C1, nth, offset, count);
        bench.ending(C1, nth, result).ended(C1, nth, result);
    }

    fn counted(bench: &mut Bench, node: NodeId, tag: u64, offset: u64, count: u64) {
        let key = Payload(Bytes::from_static(b"k1"));
        let event =
            Event::RecordCounted { partition: P, offset: Offset(offset), key, count, tag: RecordTag(tag) };
        bench.say(node, event).send(node, tag).ack(node, tag, tag);
    }

    /// The record at offset 5 is counted twice, first in a transaction that is aborted.
    fn after_an_abort(second: u64) -> u64 {
        let mut bench = Bench::of(INFO.name);
        counts(&mut bench, 1, 3, 1, Commit);
        counts(&mut bench, 2, 5, 2, Abort);
        counts(&mut bench, 3, 5, second, Commit);
        bench.finish().fired()
    }

    #[test]
    fn a_store_must_forget_the_counts_of_an_aborted_transaction() {
        assert_eq!(after_an_abort(2), 0);
        assert_eq!(after_an_abort(3), 1, "the aborted count is still in the store");
        assert_eq!(after_an_abort(1), 1, "the store was restored without the first record");
    }

    #[test]
    fn a_commit_without_an_answer_may_have_succeeded() {
        for (count, fired) in [(2, 0), (1, 1)] {
            let mut bench = Bench::of(INFO.name);
            bench.opens(C1, 1);
            counted(&mut bench, C1, 1, 3, 1);
            bench.ending(C1, 1, Commit).crash(C1).start(C1);
            counts(&mut bench, 2, 5, count, Commit);
            assert_eq!(bench.finish().fired(), fired, "count {count}");
        }
    }

    #[test]
    fn without_transactions_a_store_may_count_too_much() {
        for (demanded, fired) in [(false, 0), (true, 1)] {
            let mut bench = Bench::with(INFO.name, |setup| {
                setup.demanded = demanded.then(|| INFO.name.into()).into_iter().collect();
            });
            counted(&mut bench, C1, 1, 3, 1);
            counted(&mut bench, C1, 2, 3, 2);
            assert_eq!(bench.finish().fired(), fired);
        }
    }
}
