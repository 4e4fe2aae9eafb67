//! What readers got: records that a consumer group has processed, processed again, and will never process.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use trial_model::{time::Instant, units::Offset};

use super::{
    producers::{counted, is_zero},
    queued::QueuedPart,
    timeline::{ClientRecords, WaitedRecord},
    waits::Waits,
};
use crate::{
    ledger::{ConsumedState, Ledger, Reader, ReaderKind, was_aborted},
    state::Lookup,
};

/// What a consumer group has processed, or a consumer without a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupTotal {
    /// The group, or the consumer's entry in the workload.
    pub group: String,
    /// How many records it has processed. Results of the same input count as one record.
    pub processed: u64,
    /// How often it has processed a record again.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub again: u64,
    /// How often it has processed a record of a transaction that was aborted.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub aborted: u64,
    /// Records that it will never process, because they were deleted first.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub deleted: u64,
    /// Records that it will never process, although they are there: its position is behind them.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub skipped: u64,
    /// How often a share group or a program was given a record again, whether it has processed it before or not.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub redelivered: u64,
    /// Records that a share group has given up without processing them: rejected, or at the limit of deliveries.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub given_up: u64,
    /// Records that it has not processed yet, or should have committed long ago.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub lag: u64,
    /// How long it took from sending a record until the group had processed it for the first time. Counts from the time at
    /// which the group began to read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits: Option<Waits>,
    /// The part of the longest of these times that was spent in a request queue, if it is a notable one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queued: Option<QueuedPart>,
    /// How many records of its partitions have ended in each state.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ledger: BTreeMap<ConsumedState, u64>,
}

/// Records of the history that show what a group got.
#[derive(Clone, Copy, Debug, Default)]
pub struct Examples {
    /// The first record that it processed again, or one of an aborted transaction.
    pub(crate) again: Option<Repeated>,
    /// The first record that it will never process.
    pub(crate) missed: Option<u32>,
    /// The record that reached it latest.
    pub(crate) slowest: Option<u32>,
    /// When it processed that record.
    pub(crate) slowest_at: Instant,
    /// Whether it has begun to read.
    pub(crate) has_begun: bool,
    /// Whether all its members are programs that have exited for good.
    pub has_exited: bool,
    /// How many pending records a program has fetched and not committed.
    pub(crate) fetched: u64,
    /// How many skipped records lie before its first position in their partition.
    pub(crate) before_first_position: u64,
}

/// A record that was processed again. Both fields are indexes in the history.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Repeated {
    /// The record that was read.
    pub(crate) read: u32,
    /// The record that it goes back to: for the result of a processor, what the processor has read.
    pub(crate) origin: u32,
}

/// The records of a reader: those that it has processed, and those that it still has to.
pub(super) fn records(ledger: &Ledger<'_>, reader: Reader) -> ClientRecords {
    let records = ledger.consumed(&reader).filter_map(|it| {
        let (from, until) = it.latency?;
        Some(WaitedRecord { record: it.record, from, until, has_arrived: it.handling.times > 0 })
    });
    let records = records.collect();
    let is_shared = reader.kind == ReaderKind::ShareGroup;
    ClientRecords { name: reader.name, readers: Some((reader.nodes, reader.group)), is_shared, records }
}

/// What one reader has processed.
pub(super) struct Processing {
    pub name: String,
    /// How often it has processed each record, by the record's index in the history.
    pub times: Vec<u64>,
    /// Where it began to read each partition, by the partition's index in the history.
    pub began: Vec<Option<Offset>>,
}

impl From<Reader> for Processing {
    fn from(reader: Reader) -> Processing {
        Processing {
            name: reader.name,
            times: reader.handled.iter().map(|it| it.times.into()).collect(),
            began: reader.positions.iter().map(|it| it.map(|it| it.began)).collect(),
        }
    }
}

/// The total of a reader, with examples.
pub(super) fn total_of(ledger: &Ledger<'_>, reader: &Reader) -> (GroupTotal, Examples) {
    let mut total = GroupTotal { group: reader.name.clone(), ..GroupTotal::default() };
    let exited_at = |node| ledger.scene.history.wire.nodes.get(node)?.exited_at();
    let has_exited = reader.nodes.iter().all(|node| exited_at(node).is_some());
    let mut examples = Examples { has_exited, has_begun: reader.since.is_some(), ..Examples::default() };
    let (mut waits, mut longest, mut states) = (Vec::new(), None, Vec::new());
    // How often each record was processed, by its origin. Without processors a record is its own origin.
    let mut processed: Lookup<u32, u64> = Lookup::default();
    for it in ledger.consumed(reader) {
        let (read, times) = (it.record, u64::from(it.handling.times));
        let (sent, offset) =
            (&ledger.scene.history.records[read as usize], ledger.produced[read as usize].offset);
        states.push(it.state);
        total.redelivered += u64::from(it.handling.deliveries.saturating_sub(1));
        if let Some((from, until)) = it.latency {
            let wait = until.0.saturating_sub(from.0);
            waits.push(wait);
            if Some(wait) > longest {
                (longest, examples.slowest, examples.slowest_at) =
                    (Some(wait), (times > 0).then_some(read), until);
            }
        }
        match it.state {
            ConsumedState::Processed | ConsumedState::Uncommitted => {
                let origin = ledger.origins.of(read);
                let sum = match ledger.origins.is_empty() {
                    true => times,
                    false => *processed.entry(origin).and_modify(|sum| *sum += times).or_insert(times),
                };
                let is_aborted = was_aborted(ledger.scene, sent, offset);
                total.processed += u64::from(sum == times);
                total.again += times - u64::from(sum == times);
                total.aborted += if is_aborted { times } else { 0 };
                if sum > 1 || is_aborted {
                    examples.again.get_or_insert(Repeated { read, origin });
                }
            }
            ConsumedState::Skipped | ConsumedState::Deleted => {
                let began = reader.positions[sent.place as usize].map(|it| it.began);
                examples.before_first_position +=
                    u64::from(it.state == ConsumedState::Skipped && offset < began);
                examples.missed.get_or_insert(read);
            }
            ConsumedState::Pending => {
                examples.fetched +=
                    u64::from(reader.kind == ReaderKind::ProgramGroup && it.handling.deliveries > 0);
            }
            ConsumedState::Archived | ConsumedState::NotDue | ConsumedState::Unreadable => {}
        }
    }
    let states = counted(&states);
    let count = |state| states.get(&state).copied().unwrap_or(0);
    let total = GroupTotal {
        deleted: count(ConsumedState::Deleted),
        skipped: count(ConsumedState::Skipped),
        given_up: count(ConsumedState::Archived),
        lag: count(ConsumedState::Pending) + count(ConsumedState::Uncommitted),
        waits: Waits::of(waits),
        ledger: states,
        ..total
    };
    (total, examples)
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, RecordTag, SeekReason},
        protocol::transactions::{
            TransactionResult::{Abort, Commit},
            TransactionState,
        },
    };

    use super::*;
    use crate::{ClientKind, testing::*};

    /// Three records that the audit finds, and a group whose member owns the partition.
    fn begun() -> Bench {
        let mut bench = Bench::of("no_panics").begun();
        bench.named("orders").coordinates(1, 4).owns(C1, 1, &[P]);
        for nth in 0..3 {
            bench.send(P1, nth).ack(P1, nth, nth).read(C9, nth, P1, nth);
        }
        bench
    }

    fn total(bench: &mut Bench) -> GroupTotal {
        bench.finish().judge.clients().groups[0].clone()
    }

    #[test]
    fn only_what_was_processed_counts() {
        let mut bench = begun();
        // The process dies before it has processed the second record.
        bench.read(C1, 0, P1, 0).processed(C1, 0, 1).read(C1, 1, P1, 1).crash(C1).start(C1);
        bench.owns(C1, 2, &[P]).read(C1, 0, P1, 0).read(C1, 1, P1, 1).processed(C1, 0, 2);
        let total = total(&mut bench);
        assert_eq!((total.processed, total.again, total.lag), (2, 1, 1));
        assert_eq!(total.waits.map(|waits| waits.records), Some(3), "the record that is left waits, too");
    }

    #[test]
    fn a_record_that_the_application_seeks_is_not_processed_again() {
        for (why, again) in [(SeekReason::Asked, 0), (SeekReason::OutOfRange, 1)] {
            let mut bench = begun();
            bench.read(C1, 0, P1, 0).processed(C1, 0, 1);
            bench.say(C1, Event::PositionMoved { partition: P, from: Some(Offset(1)), to: Offset(0), why });
            bench.read(C1, 0, P1, 0).processed(C1, 0, 1);
            assert_eq!(total(&mut bench).again, again);
        }
    }

    #[test]
    fn records_that_are_deleted_unread_are_not_skipped() {
        let mut bench = begun();
        bench.read(C1, 0, P1, 0).processed(C1, 0, 1).deletes(1, 2);
        bench.read(C1, 2, P1, 2).processed(C1, 2, 3).accepts(1, 4, C1, 1, 3);
        let one = total(&mut bench);
        assert_eq!((one.processed, one.deleted, one.skipped, one.lag), (2, 1, 0, 0));
        // The group commits a record that it has not processed.
        let mut bench = begun();
        bench.read(C1, 0, P1, 0).processed(C1, 0, 1).accepts(1, 4, C1, 1, 3);
        let one = total(&mut bench);
        assert_eq!((one.processed, one.deleted, one.skipped, one.lag), (1, 0, 2, 0));
    }

    /// A processor has two attempts for one record. A reader without `read_committed` gets both results.
    #[test]
    fn results_of_one_record_are_one_record_read_twice() {
        for (first, aborted) in [(Abort, 1), (Commit, 0)] {
            let mut bench = Bench::with("no_panics", |setup| setup.clients[0].kind = ClientKind::Consumer);
            bench = bench.begun();
            bench.txn_state(1, 1, TransactionState::Ongoing, 7, 0).send(P1, 7).read(C9, 9, P1, 7);
            for (nth, result) in [(0, first), (1, Commit)] {
                let (partition, offset, tag, at) = (P, Offset(9), RecordTag(nth), nth * 2);
                bench.opens(P1, nth + 1).say(P1, Event::RecordForwarded { partition, offset, tag });
                bench.append_as(b(1), Leader, P, at, 1, 70 + nth as u32, stamp(7, 0, nth as u32));
                bench.marker(1, 1, 7, 0, result, Some(at), at + 1).append_marker(1, at + 1, 7, 0);
                bench.hw(1, 1, at + 2, &[1, 2, 3]).send(P1, nth).ack(P1, nth, at).ended(P1, nth + 1, result);
            }
            bench.read(C1, 0, P1, 0).read(C1, 2, P1, 1).processed(C1, 0, 3).finish();
            let groups = bench.judge.clients().groups;
            let total = groups.iter().find(|total| total.group == GROUP).expect("it is a reader");
            assert_eq!((total.processed, total.again, total.aborted), (1, 1, aborted));
        }
    }
}
