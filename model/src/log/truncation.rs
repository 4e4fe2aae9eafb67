//! Truncating the end of a log, and restarting a log at another offset. Where a follower truncates is decided in
//! `partition/truncation.rs`.

use alloc::{boxed::Box, vec::Vec};

use bytes::Bytes;

use super::{Log, producers::Producers, recovery::LogLoader, segment::Segment};
use crate::{
    disk::{Content, DiskError, DiskOp, DiskReply, DiskWork, FileKind, FileName},
    event::{Event, TruncateReason},
    museum::Bug,
    time::Now,
    units::Offset,
};

impl Log {
    /// Removes all records from `to` on, with their epochs and producer sequences. Returns the new end. It is
    /// less than `to` if `to` lies inside a batch, because batches are removed whole.
    ///
    /// If there are no records at `to`, only an epoch that starts at the log's end is removed. If the log
    /// starts after `to`, it restarts at `to`: the leader has older records than this replica.
    ///
    /// If the position of `to` is not known in memory, the disk has to be read. Until that has ended,
    /// [`Log::is_truncating`] is true, and appends and reads are refused. `high_watermark` is that of this
    /// replica. It is only used for the event.
    pub fn truncate_to(
        &mut self,
        _now: Now,
        to: Offset,
        why: TruncateReason,
        high_watermark: Offset,
        disk: &mut DiskWork,
        events: &mut Vec<Event>,
    ) -> Offset {
        if self.is_truncating() {
            return self.end;
        }
        if to >= self.end {
            // Suppose this replica was elected in epoch 5, appended nothing, and now follows the leader of
            // epoch 6. As long as epoch 5 stays in its list, records of epoch 4 that it fetches would seem to
            // belong to epoch 5.
            if self.epochs.truncate_from_end(self.end) {
                self.save_epochs(disk);
            }
            return self.end;
        }
        let from = self.end;
        self.stop_cleaning(disk);
        let point = self.truncation_point(to);
        match point {
            _ if to < self.start => {
                self.restart_log_at(to, disk);
                self.save_epochs(disk);
            }
            // The log start lies inside a batch that has to be removed.
            Some(TruncationPoint { end, .. }) if end < self.start => self.restart_log_at(self.start, disk),
            Some(TruncationPoint { end, position, .. }) if self.producers.can_truncate(end) => {
                self.cut(end, position, disk);
            }
            _ => self.truncate_by_reading(to, high_watermark, disk),
        }
        let partition = self.partition;
        let cut = point.map_or(self.end, |point| point.base.min(to).max(self.end));
        events.push(Event::Truncated { partition, from, to: cut, why, high_watermark });
        self.emit_gap(cut, high_watermark, events);
        self.end
    }

    /// Emits an event if the log, truncated at `cut`, ends even earlier because of a gap.
    fn emit_gap(&self, cut: Offset, high_watermark: Offset, events: &mut Vec<Event>) {
        if self.end < cut {
            let (partition, why) = (self.partition, TruncateReason::Gap);
            events.push(Event::Truncated { partition, from: cut, to: self.end, why, high_watermark });
        }
    }

    /// Finds the batch that contains `offset`; `None` if the disk has to be read for it.
    ///
    /// Offsets may be missing before that batch. Then the log will end where the batch before it ends,
    /// because recovery would let it end there, too.
    fn truncation_point(&self, offset: Offset) -> Option<TruncationPoint> {
        if let Some(cached) = self.tail.from(offset).and_then(|mut cached| cached.next()) {
            let before = self.tail.end_before(cached.batch.base_offset());
            let base = cached.batch.base_offset();
            let starts_segment = cached.position == 0;
            let position = cached.position;
            return match before {
                Some(end) => Some(TruncationPoint { base, end: end.min(base), position }),
                None if starts_segment => Some(TruncationPoint {
                    base,
                    end: self.segments[self.segment_of(base)].base,
                    position: 0,
                }),
                None if self.segments[self.segment_of(base)].gaps => None,
                None => Some(TruncationPoint { base, end: base, position }),
            };
        }
        let position = self.segments[self.segment_of(offset)].position_of(offset)?;
        Some(TruncationPoint { base: offset, end: offset, position })
    }

    /// Forgets everything in memory from `end` on.
    fn forget_from(&mut self, end: Offset) {
        self.end = end;
        self.compaction.truncate(end);
        self.written = self.written.min(end);
        self.flushed = self.flushed.min(end);
        self.tail.truncate(end);
        self.disk_queue.truncate(end);
        self.invalidate_cold_reads();
        self.epochs.truncate_from_end(end);
    }

    fn cut(&mut self, end: Offset, position: u32, disk: &mut DiskWork) {
        self.forget_from(end);
        // BUG(truncation-keeps-producer-state, none: a mutant): still remembers the batches that it removes.
        if !self.museum.has(Bug::TruncationKeepsProducerState) {
            self.producers.truncate(end);
        }
        let kept = self.segment_of(end);
        let mut removed: Vec<Vec<FileName>> = Vec::new();
        for segment in self.segments.split_off(kept + 1).iter().rev() {
            removed.push(
                self.files_of(segment.base).into_iter().chain(self.transaction_index(segment)).collect(),
            );
        }
        let base = self.segments[kept].base;
        if core::mem::replace(&mut self.segments[kept].sealed, false) {
            let indexes = [self.file(FileKind::OffsetIndex(base)), self.file(FileKind::TimeIndex(base))];
            let indexes = indexes.into_iter().chain(self.transaction_index(&self.segments[kept]));
            match removed.last_mut() {
                Some(files) => files.extend(indexes),
                None => removed.push(indexes.collect()),
            }
        }
        removed.iter().for_each(|files| self.cancel_saves(files));
        let cached = self.tail.iter().map(|cached| &cached.batch);
        self.segments[kept].truncate(end, position, cached);
        self.disk_queue.set_active_for_deletions(self.file(FileKind::Segment(base)));
        self.truncate_on_disk(removed, self.file(FileKind::Segment(base)), u64::from(position), disk);
        self.save_epochs(disk);
    }

    /// Truncates the log on the disk: removes files, syncs the directory, truncates the remaining file, and
    /// flushes it.
    ///
    /// The groups of files in `removed` belong to one segment each, the newest first. Each is gone for good before the
    /// next is removed. Otherwise a crash could leave a later segment without the ones before it, and recovery would
    /// take that for damage.
    fn truncate_on_disk(
        &mut self,
        removed: Vec<Vec<FileName>>,
        file: FileName,
        position: u64,
        disk: &mut DiskWork,
    ) {
        let mut steps = Vec::new();
        for files in removed {
            steps.push(files.into_iter().map(|file| (file, DiskOp::Remove)).collect());
            steps.push(alloc::vec![(file, DiskOp::SyncDir)]);
        }
        steps.extend([
            // An empty append creates the file, which may not have been written yet.
            alloc::vec![(file, DiskOp::Append(Content::Bytes(Bytes::new())))],
            alloc::vec![(file, DiskOp::Truncate(position))],
            alloc::vec![(file, DiskOp::Flush)],
        ]);
        self.disk_queue.operate(steps, disk);
    }

    fn truncate_by_reading(&mut self, to: Offset, high_watermark: Offset, disk: &mut DiskWork) {
        self.forget_from(to);
        self.tail.clear();
        // Forget all running flushes: the loader flushes the rest of the log.
        self.disk_queue.restart_at(to);
        self.disk_queue.hold_deletions();
        self.truncating = Some(Truncating::Waiting(to, high_watermark));
        self.begin_reading_for_truncation(disk);
    }

    /// Begins to read the disk for a truncation, once no other operation is running.
    pub(super) fn begin_reading_for_truncation(&mut self, disk: &mut DiskWork) {
        if let Some(Truncating::Waiting(to, high_watermark)) = self.truncating
            && !self.disk_queue.is_operation_running()
        {
            let loader = Box::new(LogLoader::for_truncation(self, to, disk));
            self.truncating = Some(Truncating::Reading(loader, high_watermark));
        }
    }

    /// Passes a disk reply to a truncation that reads the disk. Returns true if the truncation has ended.
    pub(super) fn truncation_reply(
        &mut self,
        now: Now,
        reply: &DiskReply,
        disk: &mut DiskWork,
        events: &mut Vec<Event>,
    ) -> Result<bool, DiskError> {
        let Some(Truncating::Reading(loader, high_watermark)) = &mut self.truncating else {
            return Ok(false);
        };
        let high_watermark = *high_watermark;
        let Some(loaded) = loader.on_disk(now, reply, disk, events)? else { return Ok(false) };
        let deleted_files = core::mem::take(&mut self.deleted_files);
        let mut before = core::mem::replace(self, loaded.log);
        self.disk_queue.set_counter(before.disk_queue.counter());
        self.disk_queue.take_deletions_from(&mut before.disk_queue);
        if let Some(active) = self.active() {
            self.disk_queue.set_active_for_deletions(self.file(FileKind::Segment(active.base)));
        }
        self.cold_reads = core::mem::take(&mut before.cold_reads);
        self.deleted_files = deleted_files;
        self.producers.transactions.keep_permissions_of(before.producers.transactions);
        self.compaction = before.compaction;
        self.compaction.truncate(self.end);
        // This replica was elected while the truncation was running. The new epoch starts at the log's end.
        if let Some(elected) =
            before.epochs.latest().filter(|_| before.epochs.latest_start() == Some(before.end))
        {
            self.assign_epoch(elected, disk);
        }
        if before.close_after_truncation {
            self.close(disk);
        }
        let (partition, end) = (self.partition, self.end);
        self.emit_gap(before.end, high_watermark, events);
        if before.written < end {
            events.push(Event::Written { partition, end });
        }
        if before.flushed < end {
            events.push(Event::Flushed { partition, end });
        }
        Ok(true)
    }

    /// Removes all records and restarts the log at `start`: the leader's log begins later, or a snapshot
    /// replaces the log.
    pub fn reset_to(
        &mut self,
        _now: Now,
        start: Offset,
        why: TruncateReason,
        high_watermark: Offset,
        disk: &mut DiskWork,
        events: &mut Vec<Event>,
    ) {
        let from = self.end;
        self.restart_log_at(start, disk);
        self.save_epochs(disk);
        events.push(Event::Truncated { partition: self.partition, from, to: start, why, high_watermark });
    }

    /// Removes all records and restarts the log at `start`.
    ///
    /// The new segment is made durable first. Then the old segments are removed one by one, the oldest first.
    /// So recovery always finds the end of the old log, or the new log, and never a log that ends earlier.
    pub(super) fn restart_log_at(&mut self, start: Offset, disk: &mut DiskWork) {
        self.stop_cleaning(disk);
        let fresh = self.file(FileKind::Segment(start));
        let create = DiskOp::Append(Content::Bytes(Bytes::new()));
        let mut steps = alloc::vec![alloc::vec![(fresh, create)], alloc::vec![(fresh, DiskOp::SyncDir)]];
        let mut deleted_files: Vec<Vec<FileName>> =
            self.disk_queue.cancel_deletions().into_iter().map(|f| alloc::vec![f]).collect();
        for segment in core::mem::replace(&mut self.segments, alloc::vec![Segment::new(start)]) {
            deleted_files.push(self.files_of(segment.base).to_vec());
            deleted_files.extend(self.transaction_index(&segment).map(|file| alloc::vec![file]));
        }
        deleted_files.push(alloc::vec![self.file(FileKind::ProducerSnapshot(self.end))]);
        for mut files in deleted_files {
            self.cancel_saves(&files);
            files.retain(|file| *file != fresh);
            steps.push(files.into_iter().map(|file| (file, DiskOp::Remove)).collect());
            steps.push(alloc::vec![(fresh, DiskOp::SyncDir)]);
        }
        // The old log may have had a segment with the same name.
        steps.push(alloc::vec![(fresh, DiskOp::Truncate(0))]);
        steps.push(alloc::vec![(fresh, DiskOp::Flush)]);
        if let Some(Truncating::Reading(loader, _)) = self.truncating.take() {
            // Replies to the loader may still come. Their numbers must not be used again.
            self.disk_queue.set_counter(loader.counter());
        }
        self.forget_from(Offset::ZERO);
        (self.start, self.end, self.written, self.flushed) = (start, start, start, start);
        self.tail.clear();
        self.epochs.clear();
        let before = core::mem::replace(&mut self.producers, Producers::new(start));
        self.producers.transactions.keep_permissions_of(before.transactions);
        self.disk_queue.restart_at(start);
        self.segments[0].in_directory = true;
        self.disk_queue.operate(steps, disk);
    }

    fn cancel_saves(&mut self, files: &[FileName]) {
        for file in files {
            self.disk_queue.cancel_save(*file);
        }
    }
}

/// A truncation that has to read the disk.
#[derive(Clone, Debug)]
pub(super) enum Truncating {
    /// It waits for the operation that is running. The values are where to truncate, and the replica's high
    /// watermark.
    Waiting(Offset, Offset),
    /// It is reading the log. The offset is the replica's high watermark.
    Reading(Box<LogLoader>, Offset),
}

/// The place of a truncation.
#[derive(Clone, Copy, Debug)]
struct TruncationPoint {
    /// The base offset of the first batch that is removed.
    base: Offset,
    /// The end of the log afterwards.
    end: Offset,
    /// The position of that batch in its segment.
    position: u32,
}
