//! The last step of recovery: changing the disk so that it matches the log that was read.

use alloc::{collections::VecDeque, vec::Vec};

use bytes::Bytes;

use super::{LoadStage, LogLoader, RecoveredLog};
use crate::{
    disk::{Content, DiskOp, DiskWork, FileKind, FileName},
    event::{DamageReason, Event, LogDamage},
    log::{Log, segment::Segment},
    museum::Bug,
    time::{Now, Timestamp},
    units::Offset,
};

impl LogLoader {
    /// Plans the repair: with a reason to truncate, removes what follows the last whole batch of the last known segment.
    /// Removes all later segments.
    pub(super) fn repair(&mut self, truncated: Option<DamageReason>) {
        self.stage = LoadStage::Repair;
        let known = self.segments.len();
        let end = self.end();
        let cut = self.segments.last().filter(|_| truncated.is_some()).map(|segment| segment.size);
        if let (Some(size), Some(at)) = (cut, known.checked_sub(1)) {
            self.cut += self.files[at].1 - u64::from(size);
        }
        self.cut += self.files[known..].iter().map(|(_, length)| length).sum::<u64>();
        // After a crash, index files of a truncated part may still be there.
        let is_short = self.hints.clean && self.indexed.values().any(|indexed| indexed.end > end);
        let last = self.segments.last().map_or(Offset::ZERO, |segment| segment.base);
        let missing = if is_short { self.missing_bytes(last..) } else { 0 };
        if (self.cut > 0 || is_short) && self.limit.is_none() {
            let why = truncated.unwrap_or(DamageReason::Missing);
            self.damage.0.push(LogDamage { from: end, to: None, bytes: self.cut + missing, why });
        }
        if self.segments.is_empty() {
            self.segments.push(Segment::new(self.hints.log_start));
        }
        // For the active segment Kafka flushes only a producer snapshot. Another small file takes that time here.
        let to_flush = |segment: &Segment| match self.unflushed_from() {
            Some(from) if from < segment.end => FileKind::PartitionMetadata,
            _ => FileKind::Segment(segment.base),
        };
        let rebuilt: Vec<FileName> = self.rebuilt().map(|segment| self.file(to_flush(segment))).collect();
        let removed: Vec<_> =
            self.obsolete_files(known).into_iter().map(|file| (file, DiskOp::Remove)).collect();
        // An empty append creates a missing file.
        let touched: Vec<_> = self
            .rebuilt()
            .filter(|segment| segment.is_empty())
            .map(|segment| self.file(FileKind::Segment(segment.base)))
            .map(|file| (file, DiskOp::Append(Content::Bytes(Bytes::new()))))
            .collect();
        let cut = cut.zip(self.segments.last()).map(|(size, segment)| {
            (self.file(FileKind::Segment(segment.base)), DiskOp::Truncate(u64::from(size)))
        });
        let shortened = self
            .shortened
            .iter()
            .map(|(base, it)| (self.file(FileKind::Segment(*base)), DiskOp::Truncate(u64::from(it.size))));
        let cuts = shortened.chain(cut).collect();
        // BUG(recovery-point-advanced-unflushed, KAFKA-10101): does not flush what recovery has read. The
        // recovery point still moves to its end, so the next start trusts records that a power failure has
        // removed.
        let flushes = !self.museum.has(Bug::RecoveryPointAdvancedUnflushed);
        let flushed: Vec<_> =
            rebuilt.into_iter().filter(|_| flushes).map(|file| (file, DiskOp::Flush)).collect();
        let sync = |needed: bool| {
            let file = self.file(FileKind::LeaderEpochs);
            if needed { alloc::vec![(file, DiskOp::SyncDir)] } else { Vec::new() }
        };
        // Removed files must be gone for good before new records are written in their place.
        let (gone, kept) = (sync(!removed.is_empty()), sync(!flushed.is_empty()));
        self.steps = VecDeque::from([removed, gone, touched, cuts, flushed, kept]);
    }

    /// Where the records of the active segment begin that may be only in the page cache, after a crash of the process.
    fn unflushed_from(&self) -> Option<Offset> {
        let active = self.segments.last().filter(|segment| !segment.sealed && !self.flushes_all)?;
        let follows_crash = self.limit.is_none() && !self.hints.clean && !self.partition.is_metadata();
        let is_intact = self.cut == 0 && self.topic.is_some();
        let from = self.hints.recovery_point.max(active.base);
        (follows_crash && is_intact && from < active.end).then_some(from)
    }

    /// The segments that were read, or have lost records since their index files were written.
    fn rebuilt(&self) -> impl Iterator<Item = &Segment> {
        // A truncation knows the segments before it from memory.
        let known = if self.limit.is_some() { self.flushed } else { 0 };
        self.segments.iter().skip(known).filter(|segment| !segment.sealed)
    }

    /// The files that do not belong to the log. Its segments are the first `known` ones.
    fn obsolete_files(&self, known: usize) -> Vec<FileName> {
        let end = self.end();
        let mut obsolete_files = self.stale.clone();
        let sealed = |base: &Offset| {
            let at = self.segments.binary_search_by_key(base, |segment| segment.base).ok()?;
            Some(&self.segments[at]).filter(|segment| segment.sealed)
        };
        let is_old = |file: &&FileName| match &file.kind {
            FileKind::OffsetIndex(base) | FileKind::TimeIndex(base) => sealed(base).is_none(),
            FileKind::TransactionIndex(base) => sealed(base).is_none_or(|segment| segment.aborted.is_empty()),
            _ => false,
        };
        obsolete_files.extend(self.index_files.iter().filter(is_old));
        for (base, _) in &self.files[known..] {
            obsolete_files
                .extend([FileKind::Segment(*base), FileKind::ProducerSnapshot(*base)].map(|k| self.file(k)));
        }
        // The index files of segments that a truncation has read again are out of date.
        let bases = self.files.iter().map(|(base, _)| *base).filter(|_| self.limit.is_some());
        for base in bases.skip(self.flushed) {
            obsolete_files
                .extend([FileKind::OffsetIndex(base), FileKind::TimeIndex(base)].map(|k| self.file(k)));
        }
        // A snapshot inside a segment was made by a clean shutdown, for one start only. The log may later be
        // truncated below it and grow again with other records.
        let at_start = |snapshot: &Offset| self.segments.iter().any(|segment| segment.base == *snapshot);
        let later = self.snapshots.iter().filter(|snapshot| **snapshot > end || !at_start(snapshot));
        obsolete_files.extend(later.map(|snapshot| self.file(FileKind::ProducerSnapshot(*snapshot))));
        obsolete_files
    }

    /// Sends the requests of the next step; returns false if there is none.
    pub(super) fn next_step(&mut self, disk: &mut DiskWork) -> bool {
        while let Some(step) = self.steps.pop_front() {
            for (file, op) in step {
                self.ask(file, op, disk);
            }
            if self.replies_left > 0 {
                return true;
            }
        }
        false
    }

    pub(super) fn finish(&mut self, now: Now, disk: &mut DiskWork, events: &mut Vec<Event>) -> RecoveredLog {
        let unflushed = self.unflushed_from();
        let mut segments = core::mem::take(&mut self.segments);
        for segment in &mut segments {
            segment.in_directory = true;
            segment.created = now.wall;
            // Only index files know when their segments last changed.
            if segment.modified == Timestamp(0) {
                segment.modified = now.wall;
            }
        }
        let mut log = Log::of_segments(self.partition, self.config.clone(), self.museum, segments);
        // BUG(recovery-point-advanced-unflushed, KAFKA-10101): reports the active segment as flushed.
        let claims_flush = self.museum.has(Bug::RecoveryPointAdvancedUnflushed);
        if let Some(from) = unflushed.filter(|_| !claims_flush) {
            log.flushed = from;
            log.disk_queue.restart_at(from);
        }
        log.last_flush = now.monotonic;
        log.stale_index = self.stale_index;
        log.disk_queue.set_counter(self.counter);
        log.epochs = core::mem::take(&mut self.epochs);
        log.producers = core::mem::take(&mut self.producers);
        // BUG(open-txn-not-rebuilt-from-log, KIP-98): knows only the open transactions of the producer snapshot, not
        // those that began after it.
        if self.museum.has(Bug::OpenTxnNotRebuiltFromLog) {
            log.producers.transactions.forget_open_from(self.producers_from);
        }
        log.tail = core::mem::take(&mut self.tail);
        log.tail.detach();
        if self.hints.log_start > log.end {
            // Everything up to the log start was lost. The log begins there, empty.
            log.restart_log_at(self.hints.log_start, disk);
        }
        log.start = log.start.max(self.hints.log_start);
        // An epoch that starts at the log's end has no records. It is added again if this replica still leads
        // in it.
        log.epochs.truncate_from_end(log.end);
        log.epochs.truncate_from_start(log.start);
        if self.saved_epochs.as_ref() != Some(&log.epochs) {
            log.save_epochs(disk);
        }
        if self.topic.is_none() {
            log.save_partition_metadata(disk);
        }
        // These producer states can be rebuilt only from their segments, so they are saved before retention
        // can delete those.
        for (base, producers) in core::mem::take(&mut self.rebuilt_snapshots) {
            log.disk_queue.save(self.file(FileKind::ProducerSnapshot(base)), producers, disk);
        }
        log.seal_flushed(disk);
        if self.limit.is_none() {
            log.seal_rebuilt(disk);
            let last = log.last_batch();
            events.push(Event::Recovered {
                partition: self.partition,
                start: log.start,
                end: log.end,
                clean: self.hints.clean,
                cut: self.cut,
                damage: core::mem::take(&mut self.damage),
                last_epoch: last.map(|(epoch, _)| epoch),
                last_crc: last.map(|(_, crc)| crc),
            });
            if claims_flush && unflushed.is_some() {
                events.push(Event::Flushed { partition: self.partition, end: log.end });
            }
        }
        RecoveredLog { log, topic: self.topic, cut: self.cut }
    }
}
