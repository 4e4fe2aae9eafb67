//! What readers got: records that a consumer group has processed, processed again, and will never process.
//!
//! A consumer without a group counts as a reader of its own. Its process begins anew after each start, so only what one
//! process reads again counts. An application that seeks reads again on purpose.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use trial_model::{
    event::{Event, RecordTag, SeekReason},
    protocol::transactions::TransactionResult,
    time::Instant,
    units::{GroupId, NodeId, Offset},
};

use super::{
    producers::is_zero,
    queued::QueuedPart,
    timeline::{ClientRecords, WaitedRecord},
    waits::Waits,
};
use crate::judge::{
    group_lag::commit_time,
    history::{History, SendOutcome, SentRecord},
    scene::Scene,
    setup::{ClientInfo, ClientKind, JudgeSetup},
    state::{Lookup, TransactionalBatch},
    unread::{GroupPosition, positions_of_group},
};
use crate::trace::names::MIRROR;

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
    /// How often a share group was given a record again, whether it has processed it before or not.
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
}

/// Records of the history that show what a group got.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Examples {
    /// The first record that it processed again, or one of an aborted transaction.
    pub(crate) again: Option<Repeated>,
    /// The first record that it will never process.
    pub(crate) missed: Option<u32>,
    /// The record that reached it latest.
    pub(crate) slowest: Option<u32>,
    /// When it processed that record.
    pub(crate) slowest_at: Instant,
}

/// A record that was processed again. Both fields are indexes in the history.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Repeated {
    /// The record that was read.
    pub(crate) read: u32,
    /// The record that it goes back to: for the result of a processor, what the processor has read.
    pub(crate) origin: u32,
}

/// The bit in `Reader::times` that marks a record which the application is about to read again on purpose.
const ON_PURPOSE: u8 = 1 << 7;

/// A consumer group, or a consumer without a group.
#[derive(Debug, Default)]
struct Reader {
    name: String,
    group: Option<GroupId>,
    /// How often it has processed each record, by the record's index in the history.
    times: Vec<u8>,
    /// When it began to read.
    since: Option<Instant>,
    /// From sending each record until it was processed, in nanoseconds.
    waits: Vec<u64>,
    /// The same with the records, if a timeline is kept.
    records: Option<Vec<WaitedRecord>>,
    /// The longest of these times, its record, and when it ended.
    slowest: Option<(u64, u32, Instant)>,
    /// Where it began to read each partition, by the partition's index in the history. `None` if it does not read it.
    began: Vec<Option<Offset>>,
    /// What its application has skipped by a seek.
    jumped: Vec<(u32, Range<Offset>)>,
}

impl Reader {
    fn processes(&mut self, now: Instant, record: u32, sent: &SentRecord) {
        let at = record as usize;
        if self.times.len() <= at {
            self.times.resize((at + 1).next_power_of_two(), 0);
        }
        let times = &mut self.times[at];
        if *times & ON_PURPOSE != 0 {
            *times &= !ON_PURPOSE;
            return;
        }
        if *times == 0 {
            let since = self.since.map_or(sent.at, |since| since.max(sent.at));
            let wait = now.0.saturating_sub(since.0);
            self.waits.push(wait);
            if let Some(records) = &mut self.records {
                records.push(WaitedRecord { record, from: since.min(now), until: now, has_arrived: true });
            }
            if self.slowest.is_none_or(|(longest, ..)| wait > longest) {
                self.slowest = Some((wait, record, now));
            }
        }
        *times = (*times + 1).min(ON_PURPOSE - 1);
    }

    /// It may read these records once more, which then does not count.
    fn may_repeat(&mut self, records: impl Iterator<Item = u32>) {
        for record in records {
            if let Some(times) = self.times.get_mut(record as usize).filter(|times| **times > 0) {
                *times |= ON_PURPOSE;
            }
        }
    }

    fn begins(&mut self, now: Instant, place: u32, offset: Offset) {
        self.since.get_or_insert(now);
        let at = place as usize;
        if self.began.len() <= at {
            self.began.resize(at + 1, None);
        }
        self.began[at].get_or_insert(offset);
    }

    fn times(&self, record: usize) -> u64 {
        self.times.get(record).map_or(0, |times| u64::from(times & !ON_PURPOSE))
    }
}

/// A process that reads.
#[derive(Debug)]
struct Member {
    /// The index of its reader.
    reader: usize,
    /// The records that a poll has returned and the application has not processed yet, by partition.
    given: Vec<Vec<u32>>,
}

/// A result that a processor has sent.
#[derive(Debug)]
struct Forwarded {
    node: NodeId,
    /// The record that it has read, by its index in the history.
    source: u32,
    /// Its number for the result.
    tag: RecordTag,
}

/// What readers report and the history does not keep.
#[derive(Debug, Default)]
pub(super) struct Reading {
    readers: Vec<Reader>,
    /// The reading processes, by the number of the client.
    members: Vec<Option<Member>>,
    forwarded: Vec<Forwarded>,
}

impl Reading {
    pub(super) fn new(setup: &JudgeSetup) -> Reading {
        let mut reading = Reading::default();
        let reads = |client: &&ClientInfo| {
            client.kind == ClientKind::Consumer && !client.auditor && client.node != MIRROR
        };
        for client in setup.clients.iter().filter(reads) {
            let group = client.member.as_ref().map(|member| member.group.clone());
            let name = group.as_ref().map_or_else(|| client.application.clone(), GroupId::to_string);
            let known = reading.readers.iter().position(|it| (&it.name, &it.group) == (&name, &group));
            // Without a group each process reads everything.
            let known = known.filter(|_| group.is_some());
            let reader = known.unwrap_or_else(|| {
                let name = if group.is_some() { name } else { client.name.clone() };
                reading.readers.push(Reader { name, group, ..Reader::default() });
                reading.readers.len() - 1
            });
            let nth = client.node.nth() as usize;
            if reading.members.len() <= nth {
                reading.members.resize_with(nth + 1, || None);
            }
            reading.members[nth] = Some(Member { reader, given: Vec::new() });
        }
        reading
    }

    /// From now on, keeps when each record is processed.
    pub(super) fn keep_times(&mut self) {
        self.readers.iter_mut().for_each(|reader| reader.records = Some(Vec::new()));
    }

    /// Takes an event of a client, after the history.
    pub(super) fn event(&mut self, now: Instant, node: NodeId, event: &Event, history: &History) {
        let Some(Some(member)) = self.members.get_mut(node.nth() as usize) else { return };
        let reader = &mut self.readers[member.reader];
        match event {
            Event::Delivered { offset, .. } => {
                let place = history.latest.place;
                reader.begins(now, place, *offset);
                let Some(record) = history.latest.record.or(history.latest.of_program) else { return };
                let sent = &history.records[record as usize];
                if history.is_auditor(sent.node) {
                    return;
                }
                if reader.group.is_none() {
                    return reader.processes(now, record, sent);
                }
                let place = place as usize;
                if member.given.len() <= place {
                    member.given.resize_with(place + 1, Vec::new);
                }
                member.given[place].push(record);
            }
            Event::Processed { partition, .. } => {
                let place = history.place_of(*partition).map(|place| place as usize);
                let Some(given) = place.and_then(|place| member.given.get_mut(place)) else { return };
                for record in given.drain(..) {
                    reader.processes(now, record, &history.records[record as usize]);
                }
            }
            Event::PositionMoved { from, to, why, .. } => {
                let place = history.latest.place;
                reader.begins(now, place, *to);
                let Some(from) = from.filter(|_| *why == SeekReason::Asked) else { return };
                if *to < from {
                    reader.may_repeat((to.0..from.0).filter_map(|it| history.read(place, Offset(it))));
                } else {
                    reader.jumped.push((place, from..*to));
                }
            }
            Event::RecordForwarded { partition, offset, tag } => {
                let source = history.place_of(*partition).and_then(|place| history.read(place, *offset));
                self.forwarded.extend(source.map(|source| Forwarded { node, source, tag: *tag }));
            }
            _ => {}
        }
    }

    /// A process has ended. What it had not processed yet is read again.
    pub(super) fn stopped(&mut self, node: NodeId) {
        let Some(Some(member)) = self.members.get_mut(node.nth() as usize) else { return };
        member.given.iter_mut().for_each(Vec::clear);
        let reader = &mut self.readers[member.reader];
        if reader.group.is_none() {
            let records = 0..reader.times.len() as u32;
            reader.may_repeat(records);
            reader.began.clear();
        }
    }
}

/// Where records come from: the results of processors have the record that was processed as their origin.
pub(super) struct Origins<'a> {
    history: &'a History,
    /// The record behind each result, by their indexes in the history.
    sources: Lookup<u32, u32>,
}

impl<'a> Origins<'a> {
    pub(super) fn new(history: &'a History, reading: &Reading) -> Origins<'a> {
        let results = reading.forwarded.iter();
        let sources =
            results.filter_map(|it| Some((history.index_of(it.node, it.tag)?, it.source))).collect();
        Origins { history, sources }
    }

    /// The first record that led to this one.
    fn of(&self, record: u32) -> u32 {
        let mut origin = record;
        // A processor may write to a topic that another one reads, or even itself.
        for _ in 0..16 {
            match self.sources.get(&origin) {
                Some(source) => origin = *source,
                None => break,
            }
        }
        origin
    }

    /// Whether the record goes back to one that the audit has sent.
    pub(super) fn is_of_audit(&self, record: u32) -> bool {
        !self.sources.is_empty()
            && self.history.is_auditor(self.history.records[self.of(record) as usize].node)
    }

    /// How many results of a group's processors count for each record that they have read.
    fn results_of(&self, scene: Scene<'_>, reading: &Reading, group: &GroupId) -> Lookup<u32, u64> {
        let mut results: Lookup<u32, u64> = Lookup::default();
        for it in &reading.forwarded {
            let member = scene.setup.client(it.node).and_then(|client| client.member.as_ref());
            if member.is_none_or(|member| member.group != *group) {
                continue;
            }
            let result = self.history.index_of(it.node, it.tag).map(|at| &self.history.records[at as usize]);
            let is_there = |it: &SentRecord| it.outcome == SendOutcome::Acked || it.audited;
            let counts = result.is_some_and(|it| is_there(it) && !was_aborted(scene, it));
            *results.entry(it.source).or_default() += u64::from(counts);
        }
        results
    }
}

/// Whether the log says that the record's transaction was aborted.
pub(super) fn was_aborted(scene: Scene<'_>, sent: &SentRecord) -> bool {
    if sent.transaction.is_none() {
        return false;
    }
    let partition = scene.cluster.partition(scene.history.partitions[sent.place as usize].id);
    let offset = sent.acked_at.or(sent.read_at);
    let batch = offset.and_then(|offset| partition?.transactions.at(offset));
    matches!(batch, Some(TransactionalBatch::Ended { result: TransactionResult::Abort, .. }))
}

/// A partition that a reader reads, at the end of the run.
struct ReadPartition {
    began: Offset,
    /// The next record to read: the group's committed offset, or the consumer's position.
    next: Offset,
    /// Records before this offset were deleted.
    start: Offset,
}

/// The totals of all readers, in the order of the workload, each with examples.
pub(super) fn groups(
    scene: Scene<'_>,
    reading: &Reading,
    origins: &Origins<'_>,
) -> Vec<(GroupTotal, Examples)> {
    (0..reading.readers.len()).map(|nth| total_of(scene, reading, origins, nth)).collect()
}

/// The records of each reader: those that it has processed, and those that it still has to.
pub(super) fn records(scene: Scene<'_>, reading: &Reading) -> Vec<ClientRecords> {
    let of = |(nth, reader): (usize, &Reader)| {
        let partitions = partitions_of(scene, reading, nth);
        let left = scene.history.records.iter().zip(0..).filter_map(|(sent, record)| {
            let partition = partitions.get(sent.place as usize)?.as_ref()?;
            let offset = expected_offset(scene, reader, partition, sent)?;
            let is_left = reader.times(record as usize) == 0 && offset >= partition.next.max(partition.start);
            (is_left && !scene.is_missing(sent)).then_some(WaitedRecord {
                record,
                from: sent.at,
                until: scene.at,
                has_arrived: false,
            })
        });
        let members =
            reading.members.iter().zip(0..).filter(|it| it.0.as_ref().is_some_and(|it| it.reader == nth));
        ClientRecords {
            name: reader.name.clone(),
            readers: Some((members.map(|(_, nth)| NodeId::client(nth)).collect(), reader.group.clone())),
            records: reader.records.iter().flatten().copied().chain(left).collect(),
        }
    };
    reading.readers.iter().enumerate().map(of).collect()
}

/// What one reader has processed.
pub(super) struct Processing {
    pub name: String,
    /// How often it has processed each record, by the record's index in the history.
    pub times: Vec<u64>,
    /// Where it began to read each partition, by the partition's index in the history.
    pub began: Vec<Option<Offset>>,
}

/// What each reader has processed. An attempt of a processor whose results do not count is left out.
pub(super) fn processing(scene: Scene<'_>, reading: &Reading, origins: &Origins<'_>) -> Vec<Processing> {
    let of = |(nth, reader): (usize, &Reader)| {
        let results =
            reader.group.as_ref().map(|group| origins.results_of(scene, reading, group)).unwrap_or_default();
        let times = |at: usize| results.get(&(at as u32)).copied().unwrap_or(reader.times(at));
        Processing {
            name: reader.name.clone(),
            times: (0..scene.history.records.len()).map(times).collect(),
            began: partitions_of(scene, reading, nth)
                .iter()
                .map(|it| it.as_ref().map(|it| it.began))
                .collect(),
        }
    };
    reading.readers.iter().enumerate().map(of).collect()
}

fn total_of(
    scene: Scene<'_>,
    reading: &Reading,
    origins: &Origins<'_>,
    nth: usize,
) -> (GroupTotal, Examples) {
    let reader = &reading.readers[nth];
    let partitions = partitions_of(scene, reading, nth);
    let results = match &reader.group {
        Some(group) if !reading.forwarded.is_empty() => origins.results_of(scene, reading, group),
        _ => Lookup::default(),
    };
    let in_time = reader.group.as_ref().and_then(|group| commit_time(scene, group));
    let mut total = GroupTotal { group: reader.name.clone(), ..GroupTotal::default() };
    let (slowest, at) = reader.slowest.map(|(_, record, at)| (record, at)).unzip();
    let mut examples = Examples { slowest, slowest_at: at.unwrap_or_default(), ..Examples::default() };
    let mut waits = reader.waits.clone();
    // How often each record was processed, by its origin. Without processors a record is its own origin.
    let mut processed: Lookup<u32, u64> = Lookup::default();
    for (at, sent) in scene.history.records.iter().enumerate() {
        let times = reader.times(at);
        // An attempt of a processor whose results do not count has no effect.
        let times = results.get(&(at as u32)).copied().unwrap_or(times);
        if times > 0 {
            let read = at as u32;
            if scene.history.is_auditor(sent.node) || origins.is_of_audit(read) {
                continue;
            }
            let (origin, before) = if origins.sources.is_empty() {
                total.processed += 1;
                total.again += times - 1;
                (read, 0)
            } else {
                let origin = origins.of(read);
                let sum = processed.entry(origin).or_default();
                *sum += times;
                (origin, *sum - times)
            };
            let is_aborted = was_aborted(scene, sent);
            total.aborted += if is_aborted { times } else { 0 };
            if before + times > 1 || is_aborted {
                examples.again.get_or_insert(Repeated { read, origin });
            }
        }
        let Some(partition) = partitions.get(sent.place as usize).and_then(Option::as_ref) else { continue };
        let Some(offset) = expected_offset(scene, reader, partition, sent) else { continue };
        let is_late = || in_time.is_some_and(|in_time| scene.at.since(sent.told) > in_time);
        if times > 0 {
            total.lag += u64::from(reader.group.is_some() && offset >= partition.next && is_late());
        } else if offset < partition.next.max(partition.start) {
            let is_deleted = offset < partition.start && !is_given_up(scene, sent, offset);
            let is_skipped = offset >= partition.start && sent.audited;
            total.deleted += u64::from(is_deleted);
            total.skipped += u64::from(is_skipped);
            if is_deleted || is_skipped {
                examples.missed.get_or_insert(at as u32);
            }
        } else {
            let id = scene.history.partitions[sent.place as usize].id;
            if !scene.is_missing(sent) && !scene.is_deleted(id, offset) {
                total.lag += 1;
                // The record counts with its wait so far.
                waits.push(scene.at.0.saturating_sub(sent.at.0));
            }
        }
    }
    total.processed += processed.len() as u64;
    total.again += processed.values().map(|times| times - 1).sum::<u64>();
    total.waits = Waits::of(waits);
    (total, examples)
}

/// The offset of a record that the reader has to process.
fn expected_offset(
    scene: Scene<'_>,
    reader: &Reader,
    partition: &ReadPartition,
    sent: &SentRecord,
) -> Option<Offset> {
    let offset = sent.acked_at.filter(|offset| *offset >= partition.began)?;
    let is_jumped =
        || reader.jumped.iter().any(|(place, range)| *place == sent.place && range.contains(&offset));
    let is_there = sent.outcome == SendOutcome::Acked
        && !scene.history.is_auditor(sent.node)
        && scene.history.is_for_all(sent)
        && !is_jumped();
    is_there.then_some(offset)
}

/// Whether an election has given up the record before it was deleted.
fn is_given_up(scene: Scene<'_>, sent: &SentRecord, offset: Offset) -> bool {
    let known = scene.cluster.partition(scene.history.partitions[sent.place as usize].id);
    known.is_some_and(|known| {
        known.losses.iter().any(|loss| loss.from <= offset && loss.covers(offset, sent.at))
    })
}

/// The partitions that a reader reads, by their index in the history. Those of deleted topics are left out.
fn partitions_of(scene: Scene<'_>, reading: &Reading, nth: usize) -> Vec<Option<ReadPartition>> {
    let reader = &reading.readers[nth];
    let start = |id| scene.cluster.partition(id).map_or(Offset::ZERO, |known| known.committed_log.start);
    if let Some(group) = &reader.group {
        let positions: Vec<GroupPosition<'_>> = positions_of_group(scene, group).collect();
        let position = |id| positions.iter().find(|position| position.partition.id == id);
        let read =
            |id| position(id).map(|it| ReadPartition { began: it.began, next: it.next, start: start(id) });
        return scene.history.partitions.iter().map(|partition| read(partition.id)).collect();
    }
    // Without a group a reader has a single process.
    let is_its = |member: &Option<Member>| member.as_ref().is_some_and(|member| member.reader == nth);
    let node = reading.members.iter().position(is_its).map(|nth| NodeId::client(nth as u32));
    let partitions = scene.history.partitions.iter().enumerate().map(|(place, partition)| {
        let id = partition.id;
        let began = reader.began.get(place).copied().flatten()?;
        scene.cluster.partition(id).filter(|known| !known.deleted)?;
        let mut positions = node.into_iter().flat_map(|node| scene.history.positions(node));
        let next = positions.find(|(of, _)| of.id == id).and_then(|(_, position)| position.next);
        Some(ReadPartition { began, next: next.unwrap_or(began), start: start(id) })
    });
    partitions.collect()
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, SeekReason},
        protocol::transactions::{
            TransactionResult::{Abort, Commit},
            TransactionState,
        },
    };

    use super::*;
    use crate::judge::testing::*;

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
