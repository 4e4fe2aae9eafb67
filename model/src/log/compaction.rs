//! Log compaction: the newest record of each key stays, older ones are removed.
//!
//! This follows Kafka's `LogCleaner`. The *dirty* part of a log is what was appended since the last cleaning,
//! in segments that are full, flushed, below the high watermark and old enough. A cleaning
//!
//! 1. reads the dirty part into a map from each key to its newest offset;
//! 2. rewrites every segment from the log's start to the end of the dirty part, without the records that the
//!    map supersedes. Small segments are merged. Records keep their offsets, so gaps remain.
//!
//! A rewritten segment is written to a `.cleaned` file and flushed, while the log is used as before. Then it
//! replaces its originals by three renames, each made durable before the next: `.cleaned` to `.swap`, the
//! originals to `.deleted`, and `.swap` to the segment's own name. After a crash, recovery removes a `.cleaned` file,
//! and completes the replacement by a `.swap` file. Segments are replaced from the oldest on: a tombstone
//! never disappears before the records it deletes.
//!
//! Unlike Kafka, every rewritten segment keeps its last batch, without records if need be. Kafka does so only
//! for the last segment. So each segment ends where the next one begins, and recovery can tell lost records
//! from cleaned ones.

mod rewriting;
mod transactions;
#[cfg(test)]
mod tests;

use alloc::{boxed::Box, collections::BTreeMap, collections::VecDeque, vec::Vec};

use bytes::Bytes;

use self::{rewriting::RecordFilter, transactions::CleanedTransactions};
use super::{Log, segment::Segment, underway::DiskPurpose};
use crate::{
    disk::{Content, DiskDone, DiskOp, DiskTag, DiskWork, Extent, FileKind, FileName, Suffix},
    event::{Event, Uncleanable},
    museum::Bug,
    record::{batch::Batch, codec::BatchError},
    time::{Now, Timestamp},
    units::{Offset, Ratio},
};

/// How many bytes of a segment one disk request reads.
const CHUNK: u64 = 256 << 10;

/// The part of a log that can be cleaned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cleanable {
    /// Where the dirty part begins.
    pub from: Offset,
    /// Where the part that can be cleaned ends.
    pub to: Offset,
    /// The size of the dirty segments, in bytes.
    dirty: u64,
    /// The size of the clean and the dirty segments, in bytes.
    total: u64,
}

impl Cleanable {
    /// Whether this log has a greater dirty ratio than the other. The cleaner takes the dirtiest log first.
    pub fn is_dirtier_than(&self, other: &Cleanable) -> bool {
        u128::from(self.dirty) * u128::from(other.total) > u128::from(other.dirty) * u128::from(self.total)
    }

    fn exceeds(&self, ratio: Ratio) -> bool {
        u128::from(self.dirty) * u128::from(ratio.1) > u128::from(ratio.0) * u128::from(self.total)
    }
}

/// The state of a log's cleaning.
#[derive(Clone, Debug, Default)]
pub(super) struct Compaction {
    /// The end of the last cleaning.
    cleaned: Offset,
    /// Damage was found. The log is not cleaned again until a restart.
    uncleanable: bool,
    job: Option<Box<Cleaning>>,
}

impl Compaction {
    /// Notes that the log was truncated at `end`: everything that is appended there is dirty again.
    pub(super) fn truncate(&mut self, end: Offset) {
        self.cleaned = self.cleaned.min(end);
    }
}

/// A cleaning that is running.
#[derive(Clone, Debug)]
struct Cleaning {
    /// Where the dirty part begins.
    from: Offset,
    /// Where the dirty part ends.
    to: Offset,
    /// When the cleaning began.
    now: Timestamp,
    /// The newest offset of each key in the dirty part.
    newest: BTreeMap<Bytes, Offset>,
    /// The segments that are still to be rewritten. Each group becomes one segment.
    groups: VecDeque<Vec<Offset>>,
    stage: CleaningStage,
    /// The tag of the disk request that the cleaning waits for. Not used in [`CleaningStage::Replacing`].
    tag: DiskTag,
    /// The number of records that stayed so far.
    kept: u64,
    /// The number of records that were removed so far.
    dropped: u64,
    /// The transactions in the cleaned part.
    transactions: CleanedTransactions,
}

#[derive(Clone, Debug)]
enum CleaningStage {
    /// Reading the keys of the dirty part.
    ReadingKeys(ReadPosition),
    /// Rewriting a group of segments.
    Rewriting(SegmentRewrite),
    /// Flushing the rewritten segment.
    Flushing(SegmentRewrite),
    /// The rewritten segment is ready, but index files of its originals are still being written.
    Ready(SegmentRewrite),
    /// The rewritten segment with this base offset is replacing its originals. `goes_on` is false if the
    /// cleaning was given up in the meantime.
    Replacing { base: Offset, goes_on: bool },
}

/// The next read of a segment.
#[derive(Clone, Copy, Debug)]
struct ReadPosition {
    /// The base offset of the segment.
    segment: Offset,
    /// The position in its file.
    at: u64,
    /// How many bytes to read.
    len: u64,
}

/// A group of segments that are rewritten into one.
#[derive(Clone, Debug)]
struct SegmentRewrite {
    /// The base offsets of the originals.
    bases: Vec<Offset>,
    /// The end of the last original.
    end: Offset,
    position: ReadPosition,
    /// The new segment.
    out: Segment,
}

/// Why a batch with an unreadable record keeps its log from being cleaned.
fn unreadable(batch: &Batch) -> Uncleanable {
    if batch.is_compressed() { Uncleanable::Compressed } else { Uncleanable::Corrupt }
}

impl Log {
    /// The end of the last cleaning, for the cleaner's checkpoint.
    pub fn cleaned(&self) -> Offset {
        self.compaction.cleaned
    }

    /// Sets the end of the last cleaning, from the cleaner's checkpoint after a restart.
    pub fn restore_cleaned(&mut self, to: Offset) {
        self.compaction.cleaned = to;
    }

    /// Whether a cleaning is running.
    pub fn is_cleaning(&self) -> bool {
        self.compaction.job.is_some()
    }

    /// Whether the cleaner has found damage in the log and leaves it alone until a restart.
    pub fn is_uncleanable(&self) -> bool {
        self.compaction.uncleanable
    }

    /// The part that can be cleaned; `None` if the log is not compacted or not worth cleaning yet. A log is
    /// worth cleaning when its dirty ratio exceeds `min.cleanable.dirty.ratio`, or when its oldest dirty
    /// record is older than `max.compaction.lag.ms` (KIP-354).
    ///
    /// The part ends with a full segment that is flushed and below the high watermark, and before the first
    /// dirty segment with a record that is younger than `min.compaction.lag.ms` (KIP-58).
    ///
    /// `None` also while the log is being cleaned or truncated, while old segments are being deleted, and after
    /// the log was found [uncleanable](Event::LogUncleanable).
    pub fn cleanable(&self, now: Now, high_watermark: Offset) -> Option<Cleanable> {
        let config = &self.config;
        if !config.cleanup_policy.compacts() || self.compaction.uncleanable || self.is_cleaning() {
            return None;
        }
        if self.is_truncating() || self.disk_queue.is_operation_running() || self.disk_queue.is_deleting() {
            return None;
        }
        // The checkpoint may name an offset past the log's end, after the log lost records. Then everything
        // counts as dirty.
        let cleaned = self.compaction.cleaned;
        let from = if cleaned > self.end { self.start } else { cleaned.max(self.start) };
        // BUG(compaction-past-hw, KAFKA-13194): cleans up to the flushed offset, past the high watermark. A
        // committed record can then be removed in favour of a newer one that is later truncated.
        let bound = match self.museum.has(Bug::CompactionPastHw) {
            true => self.flushed,
            false => high_watermark.min(self.flushed),
        };
        // The outcome of an open transaction is not known, so its records stay as they are.
        let bound = self.last_stable_offset(bound);
        let ago = |lag: core::time::Duration| {
            now.wall.0.saturating_sub(i64::try_from(lag.as_millis()).unwrap_or(i64::MAX))
        };
        let lag = config.min_compaction_lag_ms;
        let young = |s: &Segment| !lag.is_zero() && s.newest_time().is_some_and(|newest| newest.0 > ago(lag));
        let full = &self.segments[..self.segments.len().saturating_sub(1)];
        let may = |s: &&Segment| s.end <= bound && s.end > s.base && !(s.end > from && young(s));
        let count = full.iter().take_while(may).count();
        let to = full[..count].last()?.end;
        if to <= from {
            return None;
        }
        let size = |segments: &mut dyn Iterator<Item = &Segment>| segments.map(|s| u64::from(s.size)).sum();
        let dirty: u64 = size(&mut full[..count].iter().filter(|s| s.end > from));
        let clean: u64 = size(&mut full[..count].iter().filter(|s| s.base < from));
        let cleanable = Cleanable { from, to, dirty, total: dirty + clean };
        let first = full.iter().filter(|s| s.end > from).filter_map(|s| s.first_timestamp);
        let oldest = first.filter(|first| first.0 > 0).min();
        let overdue = oldest.is_some_and(|oldest| oldest.0 < ago(config.max_compaction_lag_ms));
        (overdue || cleanable.exceeds(config.min_cleanable_dirty_ratio)).then_some(cleanable)
    }

    /// Begins to clean a part that [`Log::cleanable`] has returned.
    /// [`LogProgress::cleaned`](super::LogProgress::cleaned) announces the end.
    ///
    /// A cleaning is given up when the log is truncated, loses its first segments, or is closed. If the
    /// cleaner finds damage, the log stays as it is and is not cleaned again until a restart.
    pub fn clean(&mut self, now: Now, cleanable: Cleanable, disk: &mut DiskWork) {
        let Cleanable { from, to, .. } = cleanable;
        let segment = &self.segments[self.segment_of(from)];
        let position =
            ReadPosition { segment: segment.base, at: segment.position_before(from).into(), len: CHUNK };
        let mut job = Cleaning {
            from,
            to,
            now: now.wall,
            newest: BTreeMap::new(),
            groups: self.groups(to),
            stage: CleaningStage::ReadingKeys(position),
            tag: DiskTag(0),
            kept: 0,
            dropped: 0,
            transactions: CleanedTransactions::new(self.aborted().copied()),
        };
        self.send_read(&mut job, position, disk);
        self.compaction.job = Some(Box::new(job));
    }

    /// Groups the segments below `to`, as many together as fit into one segment (`segment.bytes`).
    fn groups(&self, to: Offset) -> VecDeque<Vec<Offset>> {
        let mut groups: VecDeque<Vec<Offset>> = VecDeque::new();
        let mut size = 0;
        // A segment that begins at `to` may be the empty active one.
        for segment in self.segments.iter().filter(|segment| segment.base < to) {
            size += u64::from(segment.size);
            let fits = |group: &&mut Vec<Offset>| {
                size <= self.config.segment_bytes && (segment.end - group[0]).0 <= i32::MAX as u64
            };
            match groups.back_mut().filter(fits) {
                Some(group) => group.push(segment.base),
                None => {
                    size = u64::from(segment.size);
                    groups.push_back(alloc::vec![segment.base]);
                }
            }
        }
        groups
    }

    /// Gives up a running cleaning. If a rewritten segment is already replacing its originals, that
    /// replacement is still completed.
    pub(super) fn stop_cleaning(&mut self, disk: &mut DiskWork) {
        let written = match self.compaction.job.as_mut().map(|job| &mut job.stage) {
            None => return,
            Some(CleaningStage::Replacing { goes_on, .. }) => return *goes_on = false,
            Some(CleaningStage::ReadingKeys(_)) => None,
            Some(
                CleaningStage::Rewriting(rewrite)
                | CleaningStage::Flushing(rewrite)
                | CleaningStage::Ready(rewrite),
            ) => Some(rewrite.out.base),
        };
        self.compaction.job = None;
        if let Some(base) = written {
            self.remove(self.file(FileKind::Segment(base)).with(Suffix::Cleaned), disk);
        }
    }

    fn send_request(&mut self, job: &mut Cleaning, file: FileName, op: DiskOp, disk: &mut DiskWork) {
        job.tag = self.disk_queue.tag(DiskPurpose::Cleaning);
        self.disk_queue.ask(job.tag, file, op, disk);
    }

    fn send_read(&mut self, job: &mut Cleaning, position: ReadPosition, disk: &mut DiskWork) {
        let file = self.file(FileKind::Segment(position.segment));
        self.send_request(job, file, DiskOp::Read { at: position.at, len: position.len }, disk);
    }

    /// Continues a cleaning after a disk reply. `done` is `None` if the file was not found. Returns true if
    /// the cleaning has ended.
    pub(super) fn continue_cleaning(
        &mut self,
        now: Now,
        tag: DiskTag,
        done: Option<&DiskDone>,
        disk: &mut DiskWork,
        events: &mut Vec<Event>,
    ) -> bool {
        let Some(mut job) = self.compaction.job.take_if(|job| job.tag == tag) else { return false };
        match self.continue_after_reply(now, &mut job, done, disk) {
            Ok(()) => {
                self.compaction.job = Some(job);
                false
            }
            Err(why) => {
                // `stop_cleaning` removes the `.cleaned` file.
                self.compaction.job = Some(job);
                self.stop_cleaning(disk);
                self.compaction.uncleanable = true;
                events.push(Event::LogUncleanable { partition: self.partition, why });
                true
            }
        }
    }

    fn continue_after_reply(
        &mut self,
        now: Now,
        job: &mut Cleaning,
        done: Option<&DiskDone>,
        disk: &mut DiskWork,
    ) -> Result<(), Uncleanable> {
        let read = match done {
            Some(DiskDone::Read(read)) => Some(read.clone()),
            Some(_) => None,
            None => return Err(Uncleanable::Corrupt),
        };
        match (&mut job.stage, read) {
            (CleaningStage::ReadingKeys(_), Some(read)) => self.read_keys(job, read, disk),
            (CleaningStage::Rewriting(_), Some(read)) => self.copy(job, read, disk),
            (CleaningStage::Rewriting(_), None) => self.continue_rewriting(job, disk),
            (CleaningStage::Flushing(rewrite), None) => {
                job.stage = CleaningStage::Ready(rewrite.clone());
                self.swap(now, job, disk);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Adds the keys of the batches in `read` to the map.
    fn read_keys(
        &mut self,
        job: &mut Cleaning,
        read: Extent,
        disk: &mut DiskWork,
    ) -> Result<(), Uncleanable> {
        let CleaningStage::ReadingKeys(position) = &mut job.stage else { return Ok(()) };
        for batch in self.batches_in(position, read)? {
            let has_keys = match batch.is_control() {
                // BUG(abort-marker-deduplicated, Redpanda 1a3deaf): compares markers by their keys, too.
                true => self.museum.has(Bug::AbortMarkerDeduplicated),
                false => !job.transactions.is_aborted(&batch),
            };
            if !has_keys {
                continue;
            }
            for record in batch.decode_records() {
                let record = record.map_err(|_| unreadable(&batch))?;
                if let Some(key) = record.key.filter(|_| (job.from..job.to).contains(&record.offset)) {
                    // A copy, because the key would keep the whole read buffer in memory.
                    job.newest.insert(Bytes::copy_from_slice(&key), record.offset);
                }
            }
        }
        let next = self.next_position(position).filter(|next| next.segment < job.to);
        match next {
            Some(next) => {
                *position = next;
                self.send_read(job, next, disk);
            }
            None => self.next_group(job, disk),
        }
        Ok(())
    }

    /// The next read: further on in this segment, or in the next one.
    fn next_position(&self, position: &ReadPosition) -> Option<ReadPosition> {
        let segment = self.segments.iter().find(|segment| segment.base == position.segment)?;
        if position.at < u64::from(segment.size) {
            return Some(*position);
        }
        let next = self.segments.iter().find(|next| next.base > position.segment)?;
        Some(ReadPosition { segment: next.base, at: 0, len: CHUNK })
    }

    /// Takes the whole batches out of what was `read` at `position`, and moves `position` behind them.
    fn batches_in(&self, position: &mut ReadPosition, mut read: Extent) -> Result<Vec<Batch>, Uncleanable> {
        let segment = self.segments.iter().find(|segment| segment.base == position.segment);
        let size = segment.map_or(0, |segment| u64::from(segment.size));
        let got = read.len() as u64;
        if got != position.len.min(size.saturating_sub(position.at)) {
            return Err(Uncleanable::Corrupt);
        }
        let mut batches = Vec::new();
        let mut needs = 0;
        while !read.is_empty() {
            match read.take_batch() {
                Ok(batch) => batches.push(batch),
                Err(BatchError::Incomplete { needs: all }) => {
                    needs = all as u64;
                    break;
                }
                Err(_) => return Err(Uncleanable::Corrupt),
            }
        }
        position.at += got - read.len() as u64;
        position.len = CHUNK.max(needs);
        // If an incomplete batch needs more bytes than the segment has left, it is damaged.
        if position.at + needs > size { Err(Uncleanable::Corrupt) } else { Ok(batches) }
    }

    /// Begins to rewrite the next group. The caller makes sure that there is one.
    fn next_group(&mut self, job: &mut Cleaning, disk: &mut DiskWork) {
        let Some(bases) = job.groups.pop_front() else { return };
        let base = bases[0];
        let last = bases.last().copied().unwrap_or(base);
        let last = self.segments.iter().find(|segment| segment.base == last);
        let end = last.map_or(base, |segment| segment.end);
        // BUG(txn-index-partial-clean, KAFKA-8351): knows only the transactions that lie completely in this group.
        if self.museum.has(Bug::TxnIndexPartialClean) {
            let among = self.aborted().filter(|it| it.first >= base && it.last < end);
            job.transactions = CleanedTransactions::new(among.copied());
        }
        let mut out = Segment::new(base);
        // As in Kafka, the new file is as old as the last original.
        out.modified = last.map_or(job.now, |segment| segment.modified);
        let position = ReadPosition { segment: base, at: 0, len: CHUNK };
        job.stage = CleaningStage::Rewriting(SegmentRewrite { bases, end, position, out });
        // A cleaning that was given up may have left a file of this name.
        let file = self.file(FileKind::Segment(base)).with(Suffix::Cleaned);
        self.send_request(job, file, DiskOp::Replace(Bytes::new()), disk);
    }

    /// Copies the records that stay from `read` to the new segment.
    fn copy(&mut self, job: &mut Cleaning, read: Extent, disk: &mut DiskWork) -> Result<(), Uncleanable> {
        let CleaningStage::Rewriting(rewrite) = &mut job.stage else { return Ok(()) };
        let mut filter = RecordFilter {
            newest: &job.newest,
            end: job.to,
            now: job.now,
            delete_retention: self.config.delete_retention_ms,
            producers: &self.producers,
            last: rewrite.end,
            kept: 0,
            dropped: 0,
            transactions: &mut job.transactions,
            museum: self.museum,
        };
        let mut written = Vec::new();
        for batch in self.batches_in(&mut rewrite.position, read)? {
            if let Some(batch) = filter.rewrite(batch)? {
                rewrite.out.append(&batch, self.config.index_interval_bytes);
                if batch.is_control() && batch.header().record_count > 0 {
                    let ended = filter.transactions.aborted_by(batch.base_offset());
                    rewrite.out.aborted.extend(ended);
                }
                written.extend_from_slice(&batch.encode());
            }
        }
        (job.kept, job.dropped) = (job.kept + filter.kept, job.dropped + filter.dropped);
        if written.is_empty() {
            return self.continue_rewriting(job, disk);
        }
        let file = self.file(FileKind::Segment(rewrite.out.base)).with(Suffix::Cleaned);
        self.send_request(job, file, DiskOp::Append(Content::Bytes(written.into())), disk);
        Ok(())
    }

    /// Reads the next part of the group. If all of the group has been read, flushes the rewritten segment.
    fn continue_rewriting(&mut self, job: &mut Cleaning, disk: &mut DiskWork) -> Result<(), Uncleanable> {
        let CleaningStage::Rewriting(rewrite) = &mut job.stage else { return Ok(()) };
        if let Some(next) = self.next_position(&rewrite.position).filter(|next| next.segment < rewrite.end) {
            rewrite.position = next;
            self.send_read(job, next, disk);
            return Ok(());
        }
        // BUG(leo-lost-by-compaction, KAFKA-17076): accepts a rewritten segment that ends too early.
        if rewrite.out.end != rewrite.end && !self.museum.has(Bug::LeoLostByCompaction) {
            let last = self.segments.iter().rfind(|segment| segment.base < rewrite.end);
            if !last.is_some_and(|segment| segment.gaps) {
                // The last batch on the disk does not end where it should.
                return Err(Uncleanable::Corrupt);
            }
            // Damage had taken the records at the end of the last original.
            rewrite.out.lose_until(rewrite.end);
        }
        let file = self.file(FileKind::Segment(rewrite.out.base)).with(Suffix::Cleaned);
        job.stage = CleaningStage::Flushing(rewrite.clone());
        self.send_request(job, file, DiskOp::Flush, disk);
        Ok(())
    }

    /// Continues a cleaning that waited for an index file, now that one has been saved.
    pub(super) fn replace_if_ready(&mut self, now: Now, disk: &mut DiskWork) {
        if let Some(mut job) = self.compaction.job.take_if(|job| matches!(job.stage, CleaningStage::Ready(_)))
        {
            self.swap(now, &mut job, disk);
            self.compaction.job = Some(job);
        }
    }

    /// Replaces the originals by the rewritten segment: in memory at once, on the disk by an operation. Later
    /// disk requests wait for that operation.
    fn swap(&mut self, now: Now, job: &mut Cleaning, disk: &mut DiskWork) {
        let CleaningStage::Ready(SegmentRewrite { bases, out, .. }) = &mut job.stage else { return };
        let files = || bases.iter().flat_map(|base| self.files_of(*base));
        if files().any(|file| self.disk_queue.is_saving(file)) {
            return;
        }
        let base = out.base;
        let at = self.segment_of(base);
        let (mut out, end) = (out.clone(), out.end);
        out.in_directory = true;
        let replaced = &self.segments[at..at + bases.len()];
        let aborted: Vec<FileName> =
            replaced.iter().filter_map(|segment| self.transaction_index(segment)).collect();
        self.segments.splice(at..at + bases.len(), [out]);
        self.restart_cold_reads(bases);
        self.tail.advance(end);
        let originals: Vec<FileName> = bases.iter().map(|base| self.file(FileKind::Segment(*base))).collect();
        let indexes =
            bases.iter().flat_map(|base| [FileKind::OffsetIndex(*base), FileKind::TimeIndex(*base)]);
        let indexes = indexes.map(|kind| self.file(kind)).chain(aborted).map(|file| (file, DiskOp::Remove));
        let cleaned = originals[0].with(Suffix::Cleaned);
        let sync = || alloc::vec![(originals[0], DiskOp::SyncDir)];
        let steps = alloc::vec![
            alloc::vec![(cleaned, DiskOp::Rename(Suffix::Swap))],
            sync(),
            originals.iter().map(|file| (*file, DiskOp::Rename(Suffix::Deleted))).chain(indexes).collect(),
            sync(),
            alloc::vec![(originals[0].with(Suffix::Swap), DiskOp::Rename(Suffix::None))],
            sync(),
        ];
        self.disk_queue.operate(steps, disk);
        for merged in bases.iter().skip(1).filter(|_| self.config.producers) {
            let snapshot = FileName::of_log(self.partition, FileKind::ProducerSnapshot(*merged));
            let tag = self.disk_queue.tag(DiskPurpose::Nothing);
            self.disk_queue.ask(tag, snapshot, DiskOp::Remove, disk);
        }
        let deleted = originals.iter().map(|file| file.with(Suffix::Deleted)).collect();
        // BUG(cleaned-segments-stay, none: a mutant): does not plan their removal.
        if !self.museum.has(Bug::CleanedSegmentsStay) {
            self.deleted_files.push_back((now.monotonic + self.config.file_delete_delay_ms, deleted));
        }
        job.stage = CleaningStage::Replacing { base, goes_on: true };
    }

    /// Continues the cleaning after the rewritten segment has replaced its originals. Returns true if the
    /// cleaning has ended.
    pub(super) fn replacement_done(&mut self, disk: &mut DiskWork, events: &mut Vec<Event>) -> bool {
        if self.disk_queue.is_operation_running() {
            return false;
        }
        let swapping = |job: &mut Box<Cleaning>| matches!(job.stage, CleaningStage::Replacing { .. });
        let Some(mut job) = self.compaction.job.take_if(swapping) else { return false };
        let CleaningStage::Replacing { base, goes_on } = job.stage else { return false };
        let full = self.segments.len() - 1;
        if let Some(at) = self.segments[..full].iter().position(|segment| segment.base == base)
            && !self.is_truncating()
        {
            self.seal(at, disk);
        }
        if !goes_on {
            return true;
        }
        if !job.groups.is_empty() {
            self.next_group(&mut job, disk);
            self.compaction.job = Some(job);
            return false;
        }
        self.compaction.cleaned = job.to;
        let Cleaning { from, to, kept, dropped, .. } = *job;
        events.push(Event::LogCleaned { partition: self.partition, from, to, kept, dropped });
        true
    }
}
