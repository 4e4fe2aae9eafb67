//! Reading a log back after a restart, and deciding which part of it can be trusted.
//!
//! As in Kafka, recovery removes records only where a crash may have damaged them:
//!
//! - A segment that was flushed *stays*, with all its whole batches. That is every segment after a clean shutdown, and
//!   after a crash those below the recovery point. It is read only if its index files are missing, or do not match
//!   its length. If a batch is damaged, the log has a hole there, and goes on behind it. Consumers and followers skip
//!   records that are missing. A damaged batch that is still there is refused with `CORRUPT_MESSAGE`.
//!   A missing byte costs more: see `shifted.rs`.
//! - From the first segment on that was not flushed before a crash, every batch is read. The log ends before the first
//!   batch that is incomplete, damaged, or does not follow the one before it.
//!
//! Leader epochs, indexes and producer sequences are read from their files where possible, and rebuilt for the rest.
//! Full segments and repairs are flushed before the log is used. As in Kafka, a power loss can still take the records of a
//! partition's active segment.

mod repair;
mod scanning;
pub(super) mod shifted;
mod swapping;

use alloc::{collections::VecDeque, vec::Vec};
use core::ops::RangeBounds;

use bytes::Bytes;

use self::shifted::{ShortenedSegment, StaleIndex};
use super::{
    Log, checkpoints,
    config::LogConfig,
    epochs::EpochHistory,
    producers::Producers,
    segment::{IndexedSegment, Segment},
    tail::Tail,
    underway::DiskPurpose,
};
use crate::{
    disk::{Dir, DiskDone, DiskError, DiskOp, DiskReply, DiskRequest, DiskWork, FileKind, FileName, Suffix},
    event::{DamageReason, Event, LogDamage, LogDamages},
    flat::FlatMap,
    museum::{Bug, Museum},
    time::Now,
    units::{Offset, TopicId, TopicPartition},
};

/// How many bytes of a segment one disk request reads.
const CHUNK: u64 = 256 << 10;

/// A file on the disk and its length.
pub type ListedFile = (FileName, u64);

/// Groups the files that `DiskOp::List` found by partition. Files of the root directory are left out.
pub fn logs_of(listed: &[ListedFile]) -> FlatMap<TopicPartition, Vec<ListedFile>> {
    let mut logs: FlatMap<TopicPartition, Vec<ListedFile>> = FlatMap::new();
    for (file, length) in listed {
        if let Dir::Log(partition) = file.dir {
            logs.entry(partition).or_default().push((*file, *length));
        }
    }
    logs
}

/// What the checkpoints in the root directory say about one log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecoveryHints {
    /// Whether the node shut down cleanly: `.kafka_cleanshutdown` was there. The node removes it before it
    /// reads any log.
    pub clean: bool,
    /// The end of the part that was flushed. Zero if it is not known, as for the metadata log: then every
    /// batch is read after a crash.
    pub recovery_point: Offset,
    /// The log start offset. Zero if it is not known.
    pub log_start: Offset,
}

/// A log that was read back.
#[derive(Clone, Debug)]
pub struct RecoveredLog {
    /// The log.
    pub log: Log,
    /// The topic id in `partition.metadata`; `None` if that file is missing or damaged.
    pub topic: Option<TopicId>,
    /// The number of bytes that were removed from the end, because they were incomplete or damaged.
    pub cut: u64,
}

/// Reads one log back. Pass it every disk reply for the log's directory until it returns the log.
#[derive(Clone, Debug)]
pub struct LogLoader {
    partition: TopicPartition,
    config: LogConfig,
    museum: Museum,
    hints: RecoveryHints,
    /// Whether the active segment is flushed, too.
    pub(crate) flushes_all: bool,
    /// Whether the batches behind a missing byte stay. Kafka loses them.
    pub(crate) salvages: bool,
    /// Set for a truncation that reads the disk: the log ends here at the latest, and no `log.recover` event
    /// is emitted.
    limit: Option<Offset>,
    /// The number of the latest disk tag.
    counter: u64,
    stage: LoadStage,
    /// How many replies the present stage still needs.
    replies_left: usize,
    /// The number of the last request before the present stage. All requests of a stage are answered before
    /// the next stage begins.
    stage_from: u64,
    /// The content of the small files.
    found: FlatMap<FileName, Bytes>,
    /// The small files to read, after interrupted segment replacements are completed.
    small_files: Vec<ListedFile>,
    /// Segments that were rewritten by the cleaner but have not replaced their originals yet, with their
    /// lengths, newest first.
    swaps: Vec<(Offset, u64)>,
    /// The segment files and their lengths, oldest first.
    files: Vec<(Offset, u64)>,
    /// For each of `files`, the segment as its index files describe it; for a truncation, as it was in memory. `None`
    /// if the index files are missing, damaged, or do not match the file's length.
    known: Vec<Option<Segment>>,
    /// The segments according to their offset indexes, also if the segment's file is missing.
    indexed: FlatMap<Offset, IndexedSegment>,
    /// The index files on the disk.
    index_files: Vec<FileName>,
    /// How many of `files`, from the first one on, [stay](SegmentUse::Stays). All later ones are read.
    flushed: usize,
    /// All of `files` before this index are read, because the producers' state has to be rebuilt from them.
    read_until: usize,
    /// The offsets of the producer snapshots on the disk, in order.
    snapshots: Vec<Offset>,
    /// Whether there was a producer snapshot at the start.
    had_snapshots: bool,
    /// Files that are damaged or out of date, and will be removed.
    stale: Vec<FileName>,
    /// The content of `leader-epoch-checkpoint`.
    saved_epochs: Option<EpochHistory>,
    /// The epochs from the file; for a truncation, the epochs in memory before it.
    known_epochs: EpochHistory,
    /// Whether `epochs` has those of all flushed segments. Otherwise they are read from the batches.
    epochs_are_known: bool,
    topic: Option<TopicId>,
    // The log so far.
    segments: Vec<Segment>,
    epochs: EpochHistory,
    producers: Producers,
    /// The offset of the producer snapshot: later batches change `producers`.
    producers_from: Offset,
    /// Whether `producers` is the state at the end of `segments`, or later.
    producers_are_known: bool,
    /// Producer snapshots that have to be written: for each segment that was read, the state at its base
    /// offset.
    rebuilt_snapshots: Vec<(Offset, Bytes)>,
    tail: Tail,
    /// Where damaged bytes begin in the segment that is being read, until the next whole batch is found.
    damaged: Option<(u64, DamageReason)>,
    /// Where that damaged batch ends according to its header.
    damaged_until: u64,
    /// The full segments that lack a byte, by base offset.
    shortened: FlatMap<Offset, ShortenedSegment>,
    /// Set if a missing byte costs the whole last segment.
    stale_index: Option<StaleIndex>,
    /// The damage so far.
    damage: LogDamages,
    /// See [`RecoveredLog::cut`].
    cut: u64,
    /// The steps of a repair or a replacement that still have to be sent.
    steps: VecDeque<Vec<(FileName, DiskOp)>>,
}

/// What recovery does with a segment that has damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SegmentUse {
    /// It was flushed: all its whole batches stay, and later segments, too.
    Stays,
    /// It may not have been flushed: the log ends before the first damaged batch.
    Recovered,
    /// A truncation ends in it.
    Truncated,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LoadStage {
    /// Reading the oldest `.swap` file, to learn where it ends. `at` and `end` are the position and offset
    /// reached so far.
    Swap { at: u64, end: Offset },
    /// Replacing the originals by the `.swap` file.
    Swapping,
    /// Reading the small files.
    Small,
    /// Reading a producer snapshot.
    Snapshot(Offset),
    /// Reading the segment after the known ones.
    Scan { at: u64, len: u64 },
    /// Changing the disk to match the log.
    Repair,
}

impl LogLoader {
    /// Begins to read the log of `partition` from its `files`. At least one disk reply is always needed.
    pub fn begin(
        partition: TopicPartition,
        config: LogConfig,
        hints: RecoveryHints,
        files: Vec<ListedFile>,
        museum: Museum,
        disk: &mut DiskWork,
    ) -> LogLoader {
        let mut loader = LogLoader::new(partition, config, hints, museum);
        loader.small_files.push((FileName::of_log(partition, FileKind::PartitionMetadata), 64));
        for (file, length) in files {
            match (file.kind, file.suffix) {
                // The metadata quorum reads its snapshots itself.
                (FileKind::MetadataSnapshot(..), _) | (FileKind::PartitionMetadata, Suffix::None) => {}
                (FileKind::Segment(base), Suffix::None) => loader.files.push((base, length)),
                (FileKind::Segment(base), Suffix::Swap) => loader.swaps.push((base, length)),
                (FileKind::ProducerSnapshot(end), Suffix::None) => loader.snapshots.push(end),
                (_, Suffix::None) => loader.small_files.push((file, length)),
                _ => loader.stale.push(file),
            }
        }
        loader.files.sort_unstable();
        loader.snapshots.sort_unstable();
        loader.had_snapshots = !loader.snapshots.is_empty();
        loader.swaps.sort_unstable_by(|a, b| b.cmp(a));
        // Older snapshots belong to deleted segments.
        let kept = loader.files.first().into_iter().chain(loader.swaps.last());
        let first = kept.map(|(base, _)| *base).min().unwrap_or(hints.log_start);
        let old = loader.snapshots.partition_point(|snapshot| *snapshot < first);
        let old: Vec<Offset> = loader.snapshots.drain(..old).collect();
        loader
            .stale
            .extend(old.into_iter().map(|s| FileName::of_log(partition, FileKind::ProducerSnapshot(s))));
        loader.next_swap_file(disk);
        loader
    }

    fn read_small(&mut self, disk: &mut DiskWork) {
        self.stage = LoadStage::Small;
        for (file, len) in core::mem::take(&mut self.small_files) {
            self.ask(file, DiskOp::Read { at: 0, len }, disk);
        }
    }

    /// Begins to read `log` again, in order to truncate it at `limit`.
    pub(super) fn for_truncation(log: &Log, limit: Offset, disk: &mut DiskWork) -> LogLoader {
        let hints = RecoveryHints { log_start: log.start, ..RecoveryHints::default() };
        let mut loader = LogLoader::new(log.partition, log.config.clone(), hints, log.museum);
        loader.limit = Some(limit);
        loader.counter = log.disk_queue.counter();
        loader.files = log.segments.iter().map(|s| (s.base, u64::from(s.size))).collect();
        loader.snapshots = log.segments.iter().map(|s| s.base).collect();
        loader.known = log.segments.iter().map(|s| Some(s.clone()).filter(|s| s.end <= limit)).collect();
        loader.flushed = loader.known.iter().take_while(|segment| segment.is_some()).count();
        let read_again = &log.segments[loader.flushed..];
        loader.stale = read_again.iter().filter_map(|segment| log.transaction_index(segment)).collect();
        loader.epochs = log.epochs.clone();
        loader.forget_epochs_to_read();
        loader.known_epochs = log.epochs.clone();
        loader.topic = Some(log.partition.topic);
        // The content of this file is not needed. The reply to this request begins the first stage.
        let file = FileName::of_log(log.partition, FileKind::PartitionMetadata);
        loader.ask(file, DiskOp::Read { at: 0, len: 64 }, disk);
        loader
    }

    fn new(partition: TopicPartition, config: LogConfig, hints: RecoveryHints, museum: Museum) -> LogLoader {
        LogLoader {
            partition,
            config,
            museum,
            hints,
            flushes_all: false,
            salvages: true,
            limit: None,
            counter: 0,
            stage: LoadStage::Small,
            replies_left: 0,
            stage_from: 0,
            found: FlatMap::new(),
            small_files: Vec::new(),
            swaps: Vec::new(),
            files: Vec::new(),
            known: Vec::new(),
            indexed: FlatMap::new(),
            index_files: Vec::new(),
            flushed: 0,
            read_until: 0,
            snapshots: Vec::new(),
            had_snapshots: false,
            stale: Vec::new(),
            saved_epochs: None,
            known_epochs: EpochHistory::new(),
            epochs_are_known: true,
            topic: None,
            segments: Vec::new(),
            epochs: EpochHistory::new(),
            producers: Producers::default(),
            producers_from: Offset::ZERO,
            producers_are_known: false,
            rebuilt_snapshots: Vec::new(),
            tail: Tail::default(),
            damaged: None,
            damaged_until: 0,
            shortened: FlatMap::new(),
            stale_index: None,
            damage: LogDamages::default(),
            cut: 0,
            steps: VecDeque::new(),
        }
    }

    /// The partition that the log belongs to.
    pub fn partition(&self) -> TopicPartition {
        self.partition
    }

    /// The number of the latest disk tag.
    pub(super) fn counter(&self) -> u64 {
        self.counter
    }

    fn file(&self, kind: FileKind) -> FileName {
        FileName::of_log(self.partition, kind)
    }

    fn ask(&mut self, file: FileName, op: DiskOp, disk: &mut DiskWork) {
        if self.replies_left == 0 {
            self.stage_from = self.counter;
        }
        self.counter += 1;
        self.replies_left += 1;
        disk.push(DiskRequest { tag: DiskPurpose::Load.tag(self.counter), file, op });
    }

    /// Takes a disk reply for the log's directory. Returns the log when it is complete.
    ///
    /// An error means that the disk failed, and that there will be no log.
    pub fn on_disk(
        &mut self,
        now: Now,
        reply: &DiskReply,
        disk: &mut DiskWork,
        events: &mut Vec<Event>,
    ) -> Result<Option<RecoveredLog>, DiskError> {
        let number = reply.tag.0 & DiskPurpose::NUMBER;
        if self.replies_left == 0 || number <= self.stage_from || number > self.counter {
            return Ok(None);
        }
        let read = match &reply.outcome {
            Ok(DiskDone::Read(read)) => Some(read.clone()),
            Ok(_) => None,
            Err(DiskError::NotFound) if !matches!(self.stage, LoadStage::Repair | LoadStage::Swapping) => {
                None
            }
            Err(error) => return Err(*error),
        };
        self.replies_left -= 1;
        match self.stage {
            LoadStage::Swap { at, end } => self.measure_swap_file(at, end, read.unwrap_or_default(), disk),
            LoadStage::Swapping => self.continue_swap(disk),
            LoadStage::Small => {
                self.found.extend(read.map(|read| (reply.file, read.to_bytes())));
                if self.replies_left == 0 {
                    self.read_small_files();
                    self.next_segment(disk);
                }
            }
            LoadStage::Snapshot(end) => self.take_snapshot(now, end, read.map(|read| read.to_bytes()), disk),
            LoadStage::Scan { at, len } => self.scan(at, len, read.unwrap_or_default(), disk),
            LoadStage::Repair => {}
        }
        if self.stage == LoadStage::Repair && self.replies_left == 0 && !self.next_step(disk) {
            return Ok(Some(self.finish(now, disk, events)));
        }
        Ok(None)
    }

    /// Takes over the small files as far as they agree with each other.
    fn read_small_files(&mut self) {
        if self.limit.is_some() {
            // The segments before the truncation are known from memory.
            return;
        }
        let found = core::mem::take(&mut self.found);
        let partition = self.partition;
        let get = |kind| found.get(&FileName::of_log(partition, kind)).map(|bytes| &bytes[..]);
        self.topic = get(FileKind::PartitionMetadata).and_then(checkpoints::decode_partition_metadata);
        self.saved_epochs = get(FileKind::LeaderEpochs).and_then(EpochHistory::decode);
        self.known_epochs = self.saved_epochs.clone().unwrap_or_default();
        for (file, content) in &found {
            match file.kind {
                FileKind::OffsetIndex(base) => {
                    self.indexed.extend(Segment::indexed(content).map(|indexed| (base, indexed)));
                }
                FileKind::TimeIndex(_) | FileKind::TransactionIndex(_) => {}
                _ => continue,
            }
            self.index_files.push(*file);
        }
        let known = self.files.iter().map(|(base, length)| {
            let (index, times) = (get(FileKind::OffsetIndex(*base))?, get(FileKind::TimeIndex(*base))?);
            Segment::decode(*base, *length, index, times, get(FileKind::TransactionIndex(*base)))
        });
        self.known = known.collect();
        if let (Some((lost, _)), Some((first, _))) = (self.indexed.first(), self.files.first())
            && self.hints.clean
            && self.hints.log_start.max(*lost) < *first
        {
            let (from, to) = (self.hints.log_start.max(*lost), Some(*first));
            let bytes = self.missing_bytes(..*first);
            self.damage.0.push(LogDamage { from, to, bytes, why: DamageReason::Missing });
        }
        self.flushed = (0..self.files.len()).take_while(|at| self.use_of(*at) == SegmentUse::Stays).count();
        match &self.saved_epochs {
            Some(saved) if self.covers(saved) => self.epochs = saved.clone(),
            // Without their epochs, the flushed segments have to be read after all.
            _ => self.epochs_are_known = false,
        }
        self.forget_epochs_to_read();
    }

    /// What may happen to the segment in the file with this index.
    fn use_of(&self, at: usize) -> SegmentUse {
        if self.limit.is_some() {
            return if at < self.flushed { SegmentUse::Stays } else { SegmentUse::Truncated };
        }
        // BUG(recovery-cuts-at-odd-segment, none: a mutant): trusts no segment from the first one on whose length does not
        // match its index, whatever was flushed. So the log ends at the first damaged batch.
        if self.museum.has(Bug::RecoveryCutsAtOddSegment) && self.known[..=at].contains(&None) {
            return SegmentUse::Recovered;
        }
        let next = self.files.get(at + 1);
        // Suppose the log was truncated below the recovery point and has grown again. The recovery point on the disk may
        // be too great then. But the truncation has removed the index, and a new one is written only after a flush.
        let is_flushed = next.is_some_and(|(next, _)| *next <= self.hints.recovery_point)
            && self.indexed.contains_key(&self.files[at].0);
        if self.hints.clean || is_flushed { SegmentUse::Stays } else { SegmentUse::Recovered }
    }

    /// How many bytes the files of the segments with these base offsets lack, as far as their offset indexes tell.
    fn missing_bytes(&self, bases: impl RangeBounds<Offset>) -> u64 {
        let length = |base: &Offset| {
            let at = self.files.binary_search_by_key(base, |(base, _)| *base);
            at.map_or(0, |at| self.files[at].1)
        };
        let indexed = self.indexed.iter().filter(|(base, _)| bases.contains(*base));
        indexed.map(|(base, indexed)| indexed.size.saturating_sub(length(base))).sum()
    }

    /// Forgets the epochs from the first segment on whose batches will tell them.
    fn forget_epochs_to_read(&mut self) {
        match self.files.get(self.flushed) {
            _ if self.flushed == 0 => self.epochs.clear(),
            Some((base, _)) => drop(self.epochs.truncate_from_end(*base)),
            None => {}
        }
    }

    /// Whether `epochs` fits the flushed segments: it must cover the first record, and agree with the epoch
    /// of the last one.
    fn covers(&self, epochs: &EpochHistory) -> bool {
        let flushed = &self.known[..self.flushed];
        // After a crash the epochs file may be older than a segment that has another length than its index says.
        if !self.hints.clean && flushed.contains(&None) {
            return false;
        }
        let mut filled = flushed.iter().flatten().filter(|segment| !segment.is_empty());
        let Some(first) = filled.next() else {
            return self.files[..self.flushed].iter().all(|(_, length)| *length == 0);
        };
        let last = filled.next_back().unwrap_or(first);
        let start = first.base.max(self.hints.log_start);
        let at_end = last.end.before().and_then(|at| epochs.epoch_of(at));
        let at_start = epochs.epoch_of(start).is_some() || first.gaps;
        // A later epoch may have begun among the records that are missing at the end.
        let fits = at_end == Some(last.last_epoch) || last.gaps && at_end > Some(last.last_epoch);
        start >= last.end || (at_start && fits)
    }

    /// The end of the log so far.
    fn end(&self) -> Offset {
        match (self.segments.last(), self.files.first()) {
            (Some(segment), _) => segment.end,
            (None, Some((base, _))) => *base,
            (None, None) => self.hints.log_start,
        }
    }

    /// Reads the newest producer snapshot that is not past `offset`. All segments from the snapshot up to the file with
    /// the index `until` are then read. Without a snapshot, that is the whole log.
    ///
    /// A log that does not track producers needs no snapshot.
    fn find_producers(&mut self, offset: Offset, until: usize, disk: &mut DiskWork) {
        if !self.config.producers {
            return self.begin_with(Producers::new(offset), offset, disk);
        }
        self.read_until = self.read_until.max(until);
        let at = self.snapshots.partition_point(|snapshot| *snapshot <= offset);
        match at.checked_sub(1) {
            Some(at) => {
                let snapshot = self.snapshots[at];
                self.stage = LoadStage::Snapshot(snapshot);
                let file = self.file(FileKind::ProducerSnapshot(snapshot));
                self.ask(file, DiskOp::Read { at: 0, len: u64::from(u32::MAX) }, disk);
            }
            // As in Kafka, a log that was closed cleanly and has no snapshot counts as one without producers.
            None if self.hints.clean && !self.had_snapshots && until == self.files.len() => {
                self.begin_with(Producers::new(offset), offset, disk);
            }
            None => {
                self.segments.clear();
                let start = self.end();
                self.begin_with(Producers::new(start), start, disk);
            }
        }
    }

    fn take_snapshot(&mut self, now: Now, end: Offset, bytes: Option<Bytes>, disk: &mut DiskWork) {
        let producers = bytes.and_then(|bytes| Producers::decode(&bytes, end));
        match producers {
            Some(mut producers) => {
                // Only producers of later records come back although they are past `producer.id.expiration.ms`.
                producers.expire(now.wall, self.config.producer_id_expiration_ms);
                self.begin_with(producers, end, disk);
            }
            // BUG(producer-snapshot-not-synced, KAFKA-9892): a damaged or empty snapshot counts as "no
            // producers". `Log::save_producers` has the other half of this bug.
            None if self.museum.has(Bug::ProducerSnapshotNotSynced) => {
                self.begin_with(Producers::new(end), end, disk);
            }
            None => {
                self.stale.push(self.file(FileKind::ProducerSnapshot(end)));
                self.snapshots.retain(|snapshot| *snapshot != end);
                self.next_segment(disk);
            }
        }
    }

    /// Goes on with `producers`, the state at the offset `from`. The segments after it have to be read.
    fn begin_with(&mut self, producers: Producers, from: Offset, disk: &mut DiskWork) {
        (self.producers, self.producers_from, self.producers_are_known) = (producers, from, true);
        while self.config.producers && self.segments.last().is_some_and(|segment| segment.end > from) {
            self.segments.pop();
        }
        let end = self.end();
        self.tail.truncate(end);
        self.damage.0.retain(|damage| damage.from < end);
        self.rebuilt_snapshots.retain(|(base, _)| *base < end);
        self.next_segment(disk);
    }
}
