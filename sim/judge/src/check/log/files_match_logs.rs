//! Does a server at rest have the files that its logs need, and no others? (`WB-Files`)
//!
//! A recovery rebuilds most files that are missing, and removes most that are left over. So no client notices them, until a
//! start takes long or a disk is full.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    client::cluster_view::is_internal,
    disk::{Dir, FileKind, FileName, Suffix},
    event::{Event, EventKind},
    log::{Log, Segment, epochs::EpochHistory, producers::Producers},
    node::Node,
    protocol::TopicName,
    time::Instant,
    units::{NodeId, NodeSet, Offset, TopicPartition},
};
use trial_trace::{
    stored::DiskFiles,
    world_event::{Stop, WorldEvent},
};

use super::{Finding, Found, Inside, Inspect, Label, Name, Rest, Violation, declare};
use crate::layouts::is_well_formed;

declare! {
    safety(files_match_logs, "WB-Files").early();
    about "A server whose disk has nothing to do has a whole file for each segment, an index for each full one, its leader epochs and readable producer snapshots. Indexes fit the batches, and the records of internal topics have Kafka's layout. It has removed the files that it no longer needs. It reports damage only after a crash or a fault of its disk.";
    judged_by Inspect: FilesMatchLogs::default();
    leads_to [];
    relies_on Nothing;
    finds FileMissing "{node} lacks a file: {detail}";
    finds FileLeftOver "{node} leaves a file behind: {detail}";
    finds FileDiffers "a file of {node} is not as its memory says: {detail}";
    finds DamageWithoutCause "{node} reports damage that {partition} does not have";
}

/// A look at a file costs about as much as a step. So a server with many files is looked at less often.
const REST_PER_FILE: Duration = Duration::from_millis(10);

/// How many of the newest batches of a log each look reads.
const NEWEST: usize = 16;

#[derive(Default)]
struct FilesMatchLogs {
    next_look: BTreeMap<NodeId, Instant>,
    /// The servers that have crashed, or whose disks were damaged.
    harmed: NodeSet,
    /// The end of the metadata snapshot that each server has completed last.
    last_snapshot: BTreeMap<NodeId, Offset>,
    late: BTreeMap<NodeId, LateSnapshot>,
}

/// A server's own metadata snapshot, which it completed after one from the leader had replaced its log. As in Kafka, the file
/// stays until the log start moves again.
#[derive(Clone, Copy, PartialEq, Eq)]
struct LateSnapshot {
    end: Offset,
    log_start: Offset,
}

type Files<'a> = &'a [(FileName, u64)];
/// What is wrong, with which file, and why that is wrong.
type Wrong = (Finding, FileName, &'static str);

impl Inspect for FilesMatchLogs {
    fn inspects(&self) -> &'static [EventKind] {
        &[EventKind::Recovered, EventKind::SnapshotWritten]
    }

    fn world(&mut self, event: &WorldEvent) {
        match *event {
            WorldEvent::NodeStarted { node } => drop(self.next_look.remove(&node)),
            WorldEvent::NodeStopped {
                how: Stop::Halted(trial_model::event::HaltReason::Shutdown), ..
            } => {}
            WorldEvent::NodeStopped { node, .. } | WorldEvent::DiskDamaged { node, .. } => {
                self.harmed.insert(node);
            }
            _ => {}
        }
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        for event in inside.events {
            if let Event::SnapshotWritten { end, .. } = *event
                && let Some(log_start) = self.last_snapshot.insert(inside.node, end).filter(|it| end < *it)
            {
                self.late.insert(inside.node, LateSnapshot { end, log_start });
            }
            if let Event::Recovered { partition, damage, clean: true, .. } = event
                && !self.harmed.contains(inside.node)
                && !damage.is_empty()
            {
                found.report(INFO.name, |n| {
                    let what = format!("reports damage in {}", Name(n, *partition));
                    let but = "it has never crashed, and no file was damaged".into();
                    Violation::of(Finding::DamageWithoutCause, n, inside.node, what, but)
                        .in_partition(*partition)
                });
            }
        }
    }

    fn at_rest(&mut self, inside: Inside<'_>, rest: Rest<'_>, found: &mut Found) {
        let next_look = self.next_look.entry(inside.node).or_default();
        if !rest.are_disks_sound || inside.now.monotonic < *next_look {
            return;
        }
        let files: Vec<_> = inside.disks().map(DiskFiles::files).collect();
        let count: usize = files.iter().map(Vec::len).sum();
        *next_look = inside.now.monotonic + REST_PER_FILE * count as u32;
        let late = self.late.get(&inside.node).copied();
        let Some((finding, file, why)) = first_wrong(inside, rest, &files, late) else { return };
        *next_look = Instant::FOREVER;
        let partition = if let Dir::Log(id) = file.dir { Some(id) } else { None };
        let what = match finding {
            Finding::FileMissing => "lacks a file",
            Finding::FileLeftOver => "leaves a file behind",
            _ => "has a file that is not as its memory says",
        };
        found.report(INFO.name, |n| {
            Violation::of(finding, n, inside.node, what.into(), why.into())
                .in_partition(partition)
                .detailed(why)
                .line(Label::File, file.to_string())
        });
    }
}

/// `files` has the sorted files of each disk.
fn first_wrong(
    inside: Inside<'_>,
    rest: Rest<'_>,
    files: &[Vec<(FileName, u64)>],
    late: Option<LateSnapshot>,
) -> Option<Wrong> {
    let of_log = |log: &Log, disk: &dyn DiskFiles, files: Files<'_>| {
        let dir = Dir::Log(log.partition());
        let files =
            &files[files.partition_point(|it| it.0.dir < dir)..files.partition_point(|it| it.0.dir <= dir)];
        missing(log, files)
            .or_else(|| left_over(log, files, rest, late))
            .or_else(|| unreadable(log, files, disk))
            .or_else(|| misindexed(log))
            .or_else(|| stale_index(log, disk))
    };
    match inside.state {
        Node::Controller(controller) if controller.quorum().is_loaded() => {
            of_log(controller.quorum().log(), inside.machine.disk(0)?, &files[0])
        }
        Node::Broker(broker) if broker.is_serving() => {
            let metadata =
                broker.quorum().and_then(|it| of_log(it.log(), inside.machine.disk(0)?, &files[0]));
            let of_replica = |it: &trial_model::partition::Partition| {
                of_log(&it.log, inside.disk_of(it.id()), &files[broker.disk_of(it.id()).index()])
                    .or_else(|| malformed(&it.log, &broker.image().topic(it.id().topic)?.name))
            };
            let is_stray = |id: TopicPartition| !id.is_metadata() && broker.replica(id).is_none();
            let stray = || {
                let mut files = files[0].iter().filter(|_| files.len() == 1 && broker.quorum().is_some());
                let (file, _) = files.find(|(file, _)| matches!(file.dir, Dir::Log(id) if is_stray(id)))?;
                Some((Finding::FileLeftOver, *file, "it has no replica of this partition"))
            };
            metadata.or_else(|| broker.replicas().find_map(of_replica)).or_else(stray)
        }
        // A crash may come between the new snapshot and the removal of the old one.
        Node::ZooKeeper(_) if !rest.has_crashed => {
            let first_two = |is_it: fn(FileKind) -> bool| {
                let mut files =
                    files[0].iter().filter(|(file, _)| is_it(file.kind) && file.suffix == Suffix::None);
                files.next().zip(files.next()).map(|(old, _)| old.0)
            };
            let old = first_two(|it| matches!(it, FileKind::ZooKeeperSnapshot(_)))
                .or_else(|| first_two(|it| matches!(it, FileKind::ZooKeeperLog(_))))?;
            Some((Finding::FileLeftOver, old, "a newer snapshot has replaced it"))
        }
        _ => None,
    }
}

fn missing(log: &Log, files: Files<'_>) -> Option<Wrong> {
    let length = |file| files.binary_search_by_key(&file, |it| it.0).ok().map(|at| files[at].1);
    let name = |kind| FileName::of_log(log.partition(), kind);
    let segments = log.whole_segments();
    segments.iter().enumerate().find_map(|(nth, it)| {
        let file = name(FileKind::Segment(it.base));
        if length(file).unwrap_or(0) != u64::from(it.size) {
            return Some((Finding::FileDiffers, file, "the segment has another size"));
        }
        // The last full segment may get its indexes only with the next flush.
        let is_full = nth + 2 < segments.len() && it.end < log.flushed();
        let aborted = (!it.aborted.is_empty()).then_some(FileKind::TransactionIndex(it.base));
        let indexes =
            [FileKind::OffsetIndex(it.base), FileKind::TimeIndex(it.base)].into_iter().chain(aborted);
        let index = indexes.map(name).find(|file| is_full && length(*file).is_none())?;
        Some((Finding::FileMissing, index, "a full segment that is flushed has its indexes"))
    })
}

fn left_over(log: &Log, files: Files<'_>, rest: Rest<'_>, late: Option<LateSnapshot>) -> Option<Wrong> {
    let is_late = |end| late == Some(LateSnapshot { end, log_start: log.start() });
    let is_gone = |base: Offset| log.whole_segments().binary_search_by_key(&base, |it| it.base).is_err();
    let is_orphan =
        |kind| matches!(kind, FileKind::OffsetIndex(base) | FileKind::TimeIndex(base) if is_gone(base));
    let orphans =
        files.iter().filter(|(file, _)| file.suffix == Suffix::None && is_orphan(file.kind)).count();
    files.iter().find_map(|(file, _)| {
        let why = match (file.suffix, file.kind) {
            (Suffix::Deleted, _) if log.deadline().is_none() => "it does not plan to remove it",
            (Suffix::Cleaned | Suffix::Swap, _) if !log.is_cleaning() => "no cleaning needs it",
            (Suffix::None, FileKind::Segment(base)) if is_gone(base) => "the log has no such segment",
            // A power loss brings small files back, and nothing looks for them.
            _ if rest.has_crashed => return None,
            // The two indexes that a shutdown has written for the active segment may stay until the next start.
            (Suffix::None, kind) if is_orphan(kind) && orphans > 2 => "the segment of this index is gone",
            (Suffix::None, FileKind::MetadataSnapshot(end, _)) if end < log.start() && !is_late(end) => {
                "the log no longer reaches back to this snapshot"
            }
            _ => return None,
        };
        Some((Finding::FileLeftOver, *file, why))
    })
}

/// Reads the leader epochs and the newest producer snapshot, as the next process would.
fn unreadable(log: &Log, files: Files<'_>, disk: &dyn DiskFiles) -> Option<Wrong> {
    let epochs = FileName::of_log(log.partition(), FileKind::LeaderEpochs);
    let stored =
        disk.read_raw(epochs).map_or(Some(EpochHistory::new()), |bytes| EpochHistory::decode(&bytes));
    if stored.is_none_or(|it| it.entries() != log.epochs().entries()) {
        return Some((Finding::FileDiffers, epochs, "the log has other leader epochs"));
    }
    let (file, end) = files.iter().rev().find_map(|(file, _)| match (file.kind, file.suffix) {
        (FileKind::ProducerSnapshot(end), Suffix::None) => Some((*file, end)),
        _ => None,
    })?;
    let is_readable = Producers::decode(&disk.read_raw(file)?, end).is_some();
    (!is_readable).then_some((Finding::FileDiffers, file, "the producer snapshot cannot be read"))
}

/// Compares the newest batches with what their segment says about them.
fn misindexed(log: &Log) -> Option<Wrong> {
    let segment = log.active().filter(|_| !log.is_truncating())?;
    let mut position = segment.size;
    let mut newest = log.cached().rev().take(NEWEST).take_while(|it| it.base_offset() >= segment.base);
    let fits = newest.all(|batch| {
        let (base, time, is_last) =
            (batch.base_offset(), batch.header().max_timestamp, position == segment.size);
        position = position.wrapping_sub(batch.size() as u32);
        position < segment.size
            && (!is_last || (segment.end, segment.last_epoch) == (batch.end_offset(), batch.leader_epoch()))
            && (position > 0 || segment.first_timestamp == Some(time))
            && segment.max_timestamp >= Some(time)
            && segment.offset_before(time) <= base
            && segment.position_before(base) <= position
            && segment.position_of(base).is_none_or(|it| it == position)
    });
    let file = FileName::of_log(log.partition(), FileKind::Segment(segment.base));
    (!fits).then_some((Finding::FileDiffers, file, "the indexes of the segment do not fit its batches"))
}

/// Reads the index files of the newest full segment. A start would silently rebuild wrong ones, or trust them.
fn stale_index(log: &Log, disk: &dyn DiskFiles) -> Option<Wrong> {
    let segment = log.whole_segments().iter().nth_back(1).filter(|it| it.sealed && it.size > 0)?;
    let (base, name) = (segment.base, |kind| FileName::of_log(log.partition(), kind));
    let [index, times, aborted] =
        [FileKind::OffsetIndex(base), FileKind::TimeIndex(base), FileKind::TransactionIndex(base)]
            .map(|kind| disk.read_raw(name(kind)));
    let stored = Segment::decode(base, segment.size.into(), &index?, &times?, aborted.as_deref());
    let summary = |it: &Segment| {
        let searches = (it.position_before(it.end), it.max_timestamp.map(|time| it.offset_before(time)));
        (it.end, it.gaps, it.last_epoch, it.last_crc, it.first_timestamp, it.newest_time(), searches)
    };
    let fits = stored.is_some_and(|it| summary(&it) == summary(segment) && it.aborted == segment.aborted);
    (!fits).then_some((
        Finding::FileDiffers,
        name(FileKind::OffsetIndex(base)),
        "the index files describe another segment",
    ))
}

fn malformed(log: &Log, topic: &TopicName) -> Option<Wrong> {
    let base = log.active().filter(|_| is_internal(topic))?.base;
    let newest = log.cached().rev().take(NEWEST).filter(|it| !it.is_control() && it.base_offset() >= base);
    let mut records = newest.flat_map(|it| it.decode_records().map_while(Result::ok));
    let fits = records.all(|it| {
        it.key.zip(it.value).is_none_or(|(key, value)| is_well_formed(topic.as_str(), &key, &value))
    });
    let file = FileName::of_log(log.partition(), FileKind::Segment(base));
    (!fits).then_some((Finding::FileDiffers, file, "a coordinator's record does not have Kafka's layout"))
}
