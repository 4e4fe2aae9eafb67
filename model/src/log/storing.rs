//! How a log writes to the disk: in which order, and when records count as written or flushed.
//!
//! Appends and flushes are sent at once. There are three rules:
//!
//! - A new segment counts as flushed only after its directory was synced, too.
//! - A truncation is an *operation*: later segments are removed, the directory is synced, the remaining file
//!   is truncated and flushed. Appends made in the meantime are sent only after that. So a crash leaves the
//!   old log or a prefix of it, never new records after old ones that the truncation should have removed.
//! - The index files of a full segment are written after the whole segment has been flushed.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{
    DeletedLog, Log, LogProgress, checkpoints, markers::encode_aborted, segment::Segment,
    underway::DiskPurpose,
};
use crate::{
    disk::{
        Content, DiskDone, DiskError, DiskOp, DiskReply, DiskRequest, DiskTag, DiskWork, FileKind, FileName,
    },
    event::Event,
    museum::Bug,
    record::batch::Batch,
    time::Now,
    units::Offset,
};

impl Log {
    pub(super) fn file(&self, kind: FileKind) -> FileName {
        FileName::of_log(self.partition, kind)
    }

    pub(super) fn save_partition_metadata(&mut self, disk: &mut DiskWork) {
        let content = checkpoints::encode_partition_metadata(self.partition.topic);
        self.disk_queue.save(self.file(FileKind::PartitionMetadata), content, disk);
    }

    pub(super) fn save_epochs(&mut self, disk: &mut DiskWork) {
        let content = self.epochs.encode();
        self.disk_queue.save(self.file(FileKind::LeaderEpochs), content, disk);
    }

    /// Saves the state of the producers at the log's end.
    pub(super) fn save_producers(&mut self, disk: &mut DiskWork) {
        if !self.config.producers {
            return;
        }
        let (file, content) = (self.file(FileKind::ProducerSnapshot(self.end)), self.producers.encode());
        // BUG(producer-snapshot-not-synced, KAFKA-9892): writes the snapshot without a flush. After a power
        // failure it may be empty. Recovery has the other half of this bug: it takes an empty snapshot for
        // "no producers".
        if self.museum.has(Bug::ProducerSnapshotNotSynced) {
            let tag = self.disk_queue.tag(DiskPurpose::Nothing);
            return self.disk_queue.ask(tag, file, DiskOp::Replace(content), disk);
        }
        self.disk_queue.save(file, content, disk);
    }

    /// Creates the file of the last segment. Even an empty file tells recovery where the log begins.
    pub(super) fn create_segment_file(&mut self, disk: &mut DiskWork) {
        let Some(segment) = self.segments.last() else { return };
        let file = FileName::of_log(self.partition, FileKind::Segment(segment.base));
        let tag = self.disk_queue.tag(DiskPurpose::Nothing);
        self.disk_queue.ask(tag, file, DiskOp::Append(Content::Bytes(Bytes::new())), disk);
    }

    pub(super) fn write(&mut self, segment: Offset, batch: Batch, disk: &mut DiskWork) {
        let tag = self.disk_queue.tag(DiskPurpose::Write);
        self.disk_queue.expect_write(tag, batch.end_offset());
        let file = FileName::of_log(self.partition, FileKind::Segment(segment));
        self.disk_queue.ask(tag, file, DiskOp::Append(Content::Batch(batch)), disk);
    }

    /// Flushes everything that has been appended so far. [`Log::flushed`] moves once that is done.
    pub fn flush(&mut self, disk: &mut DiskWork) {
        let asked = self.flush_requested();
        if asked >= self.end || self.is_truncating() {
            return;
        }
        let before = self.disk_queue.counter();
        for at in self.segment_of(asked)..self.segments.len() {
            let segment = &mut self.segments[at];
            let file = FileName::of_log(self.partition, FileKind::Segment(segment.base));
            if segment.end > asked {
                let tag = self.disk_queue.tag(DiskPurpose::Flush);
                self.disk_queue.ask(tag, file, DiskOp::Flush, disk);
                let named = core::mem::replace(&mut segment.in_directory, true);
                // BUG(dir-entry-not-synced, KAFKA-3968): does not sync the directory of a new segment. A
                // power failure removes the file with all its flushed records.
                if !named && !self.museum.has(Bug::DirEntryNotSynced) {
                    let tag = self.disk_queue.tag(DiskPurpose::Flush);
                    self.disk_queue.ask(tag, file, DiskOp::SyncDir, disk);
                }
            }
        }
        self.disk_queue.expect_flush(before, self.end);
    }

    /// Flushes the log if its last flush was `flush.ms` ago.
    pub fn flush_if_due(&mut self, now: Now, disk: &mut DiskWork) {
        if self.config.flush_ms.is_some_and(|wait| now.monotonic.since(self.last_flush) >= wait) {
            self.flush(disk);
        }
    }

    /// The end of what has been sent to be flushed.
    pub(super) fn flush_requested(&self) -> Offset {
        self.disk_queue.flush_requested()
    }

    /// Makes everything durable, so that the next start need not read the segments. Nothing may be appended
    /// afterwards.
    pub fn close(&mut self, disk: &mut DiskWork) {
        if self.is_truncating() {
            self.close_after_truncation = true;
            return;
        }
        self.stop_cleaning(disk);
        self.flush(disk);
        self.save_producers(disk);
        self.save_epochs(disk);
        if let Some(active) = self.segments.len().checked_sub(1) {
            self.seal(active, disk);
        }
    }

    /// Whether [`Log::close`] and all other disk work is complete.
    pub fn is_closed(&self) -> bool {
        self.disk_queue.is_idle() && self.flushed == self.end && !self.is_truncating()
    }

    /// Writes the index files of a segment.
    pub(super) fn seal(&mut self, at: usize, disk: &mut DiskWork) {
        let segment = &mut self.segments[at];
        segment.sealed = true;
        let (base, index, times) = (segment.base, segment.encode_index(), segment.encode_times());
        self.disk_queue.save(self.file(FileKind::OffsetIndex(base)), index, disk);
        self.disk_queue.save(self.file(FileKind::TimeIndex(base)), times, disk);
        if let Some(file) = self.transaction_index(&self.segments[at]) {
            self.disk_queue.save(file, encode_aborted(&self.segments[at].aborted), disk);
        }
    }

    /// Writes the index files of all full segments that are flushed.
    pub(super) fn seal_flushed(&mut self, disk: &mut DiskWork) {
        let full = self.segments.len().saturating_sub(1);
        for at in (0..full).rev() {
            if self.segments[at].sealed {
                break;
            }
            if self.segments[at].end <= self.flushed {
                self.seal(at, disk);
            }
        }
    }

    /// Writes the index files of all full segments that recovery has rebuilt.
    pub(super) fn seal_rebuilt(&mut self, disk: &mut DiskWork) {
        for at in 0..self.segments.len().saturating_sub(1) {
            if !self.segments[at].sealed {
                self.seal(at, disk);
            }
        }
    }

    /// Takes a disk reply for one of the log's files.
    ///
    /// An error means that the disk failed. The log cannot be used any more, and its node halts.
    pub fn on_disk(
        &mut self,
        now: Now,
        reply: &DiskReply,
        disk: &mut DiskWork,
        events: &mut Vec<Event>,
    ) -> Result<LogProgress, DiskError> {
        let mut progress = LogProgress::default();
        if self.disk_queue.is_inherited(reply.tag) {
            return Ok(progress);
        }
        let purpose = DiskPurpose::of(reply.tag);
        match (&reply.outcome, purpose) {
            (_, DiskPurpose::Load) => {
                let ended = self.truncation_reply(now, reply, disk, events)?;
                (progress.written, progress.flushed, progress.truncated) = (ended, ended, ended);
            }
            (Err(DiskError::NotFound), DiskPurpose::Read) => {
                progress.cold = self.cold_read_file_missing(reply.tag)
            }
            (Err(DiskError::NotFound), DiskPurpose::Nothing) => {}
            (Err(DiskError::NotFound), DiskPurpose::Cleaning) => {
                progress.cleaned = self.continue_cleaning(now, reply.tag, None, disk, events);
            }
            // A segment without batches may have no file.
            (Err(DiskError::NotFound), DiskPurpose::Deletion) => self.disk_queue.deletion_done(disk),
            (Err(error), _) => return Err(*error),
            (Ok(_), DiskPurpose::Nothing) => {}
            (Ok(_), DiskPurpose::Write) => progress.written = self.on_written(reply.tag, events),
            (Ok(_), DiskPurpose::Flush) => {
                (progress.written, progress.flushed) = self.on_flushed(reply.tag, disk, events);
                if progress.flushed {
                    self.last_flush = now.monotonic;
                }
            }
            (Ok(DiskDone::Read(read)), DiskPurpose::Read) => {
                progress.cold = self.cold_read(reply.tag, read.clone(), disk);
            }
            (Ok(_), DiskPurpose::Read) => {}
            (Ok(_), DiskPurpose::Operation) => {
                self.disk_queue.operation_step_done(disk);
                self.begin_reading_for_truncation(disk);
                progress.cleaned = self.replacement_done(disk, events);
            }
            (Ok(done), DiskPurpose::Cleaning) => {
                progress.cleaned = self.continue_cleaning(now, reply.tag, Some(done), disk, events);
            }
            (Ok(_), DiskPurpose::Deletion) => self.disk_queue.deletion_done(disk),
            (Ok(_), DiskPurpose::Save) => {
                self.disk_queue.saved(reply, disk)?;
                self.replace_if_ready(now, disk);
            }
        }
        Ok(progress)
    }

    fn on_written(&mut self, tag: DiskTag, events: &mut Vec<Event>) -> bool {
        let end = self.disk_queue.written(tag);
        self.written_up_to(end, events)
    }

    fn written_up_to(&mut self, end: Option<Offset>, events: &mut Vec<Event>) -> bool {
        let before = self.written;
        self.written = end.map_or(before, |end| end.max(before));
        assert!(self.written <= self.end, "only appended records can be written");
        if self.written > before {
            events.push(Event::Written { partition: self.partition, end: self.written });
        }
        self.written > before
    }

    /// Returns whether *written* and whether *flushed* has moved.
    fn on_flushed(&mut self, tag: DiskTag, disk: &mut DiskWork, events: &mut Vec<Event>) -> (bool, bool) {
        let before = self.flushed;
        self.flushed = self.disk_queue.flushed(tag).map_or(before, |end| end.max(before));
        if self.flushed == before {
            return (false, false);
        }
        let end = self.disk_queue.written_after_flush(self.flushed);
        let written = self.written_up_to(end, events);
        assert!(self.flushed <= self.end, "only appended records can be flushed");
        events.push(Event::Flushed { partition: self.partition, end: self.flushed });
        self.seal_flushed(disk);
        (written, true)
    }

    /// Removes the log's directory with all its files. This is durable once the root directory has been
    /// synced. If replies may still come, the next log of the partition needs the result: see [`Log::replace`].
    pub fn delete(self, disk: &mut DiskWork) -> Option<DeletedLog> {
        let file = self.file(FileKind::PartitionMetadata);
        disk.push(DiskRequest { tag: DiskTag(0), file, op: DiskOp::RemoveDir });
        let last_tag = self.disk_queue.counter();
        (!self.disk_queue.is_idle()).then_some(DeletedLog { partition: self.partition, last_tag })
    }

    /// The file with the aborted transactions of a segment. `None` if there are none.
    pub(super) fn transaction_index(&self, segment: &Segment) -> Option<FileName> {
        (!segment.aborted.is_empty()).then(|| self.file(FileKind::TransactionIndex(segment.base)))
    }

    /// All files that a segment may have, except for its [transaction index](Self::transaction_index).
    pub(super) fn files_of(&self, base: Offset) -> [FileName; 4] {
        [
            self.file(FileKind::Segment(base)),
            self.file(FileKind::OffsetIndex(base)),
            self.file(FileKind::TimeIndex(base)),
            self.file(FileKind::ProducerSnapshot(base)),
        ]
    }

    /// Removes a file. Nothing waits for this.
    pub(super) fn remove(&mut self, file: FileName, disk: &mut DiskWork) {
        let tag = self.disk_queue.tag(DiskPurpose::Nothing);
        self.disk_queue.ask(tag, file, DiskOp::Remove, disk);
    }
}
