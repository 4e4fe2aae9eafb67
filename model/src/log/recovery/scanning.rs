//! Going through the segments: which ones are read, and what damage means for the rest of the log.

use super::{CHUNK, LoadStage, LogLoader, SegmentUse, shifted::stated_size};
use crate::{
    disk::{DiskOp, DiskWork, Extent, FileKind},
    event::{DamageReason, LogDamage},
    log::{
        damage::{NextBatch, next_batch},
        segment::Segment,
    },
    museum::Bug,
    protocol::transactions::TransactionResult,
    record::{batch::Batch, codec::BatchError},
    units::{LeaderEpoch, Offset},
};

impl LogLoader {
    /// Goes on after the last segment: takes over those that need not be read, and reads the next other one. At the end
    /// of the log, goes on to the repair.
    pub(super) fn next_segment(&mut self, disk: &mut DiskWork) {
        loop {
            let at = self.segments.len();
            let Some((base, _)) = self.files.get(at).copied() else { return self.end_log(disk) };
            if at > 0 && !self.goes_on_at(base) {
                return self.end_log(disk);
            }
            let is_read = at >= self.flushed || at < self.read_until || !self.epochs_are_known;
            if let Some(known) = self.known[at].clone().filter(|_| !is_read) {
                self.producers_are_known &= known.end <= self.producers_from;
                self.segments.push(known);
                self.tail.clear();
                continue;
            }
            if !self.producers_are_known {
                return self.find_producers(base, at + 1, disk);
            }
            self.save_producers_at(base);
            self.segments.push(Segment::new(base));
            if self.stale_index.is_some() && at + 1 == self.files.len() {
                return self.repair(Some(DamageReason::Corrupt));
            }
            return self.read_on(0, CHUNK, disk);
        }
    }

    /// Keeps the producers' state for a snapshot at the base offset of a segment that is read.
    fn save_producers_at(&mut self, base: Offset) {
        let is_saved = self.use_of(self.segments.len()) == SegmentUse::Stays
            && self.snapshots.binary_search(&base).is_ok();
        if !self.config.producers || base <= self.producers_from || is_saved {
            return;
        }
        // BUG(producer-snapshot-wrong-offset, KAFKA-5249): saves the producers' state as of the previous
        // segment's base offset under the offset of this segment.
        let before =
            self.rebuilt_snapshots.last().filter(|_| self.museum.has(Bug::ProducerSnapshotWrongOffset));
        let state = before.map_or_else(|| self.producers.encode(), |(_, before)| before.clone());
        self.rebuilt_snapshots.push((base, state));
    }

    /// All segments are known. What is missing is the producers' state at the end, unless the last segments were read.
    fn end_log(&mut self, disk: &mut DiskWork) {
        let end = self.end();
        // The snapshot of a clean shutdown also knows the producers of batches that are damaged now.
        let is_saved =
            self.hints.clean && self.config.producers && self.snapshots.binary_search(&end).is_ok();
        if !self.producers_are_known || is_saved && self.producers_from != end {
            return self.find_producers(end, self.files.len(), disk);
        }
        self.repair(None);
    }

    /// Whether the log goes on with the segment that begins at `next`. If records are missing before it, notes the
    /// damage.
    ///
    /// After a clean shutdown the log goes on. After a crash, missing records need not be damage. Suppose a power
    /// failure took the end of a segment that was not flushed, but not the next segment. Or suppose that the crash
    /// interrupted [`Log::restart_log_at`](crate::log::Log::restart_log_at), which had already created the file of the
    /// new log. Then the log ends here, and a follower copies the rest again. It goes on if all records before `next`
    /// were flushed, as index files and the recovery point show.
    ///
    /// The metadata log never goes on: a node must not apply records without those before them.
    fn goes_on_at(&mut self, next: Offset) -> bool {
        let (at, end) = (self.segments.len() - 1, self.end());
        let (from, why) = self.damaged.take().unwrap_or((self.files[at].1, DamageReason::Missing));
        if end == next {
            return true;
        }
        if !self.keeps_gap_before(next) {
            return false;
        }
        // The index of the segment already ends at `next` if an earlier start has found this damage.
        if self.known[at].as_ref().is_none_or(|known| known.end != next) {
            let bytes = self.files[at].1 - from + self.missing_bytes(self.files[at].0..next);
            self.damage.0.push(LogDamage { from: end, to: Some(next), bytes, why });
        }
        if let Some(segment) = self.segments.last_mut() {
            segment.lose_until(next);
            if let Some(from) = self.shortened.get(&segment.base).and_then(|it| it.skipped_from) {
                segment.skip_reads_from(from);
            }
        }
        true
    }

    /// Whether records are missing before the segment that begins at `next`, and the log goes on behind them.
    pub(super) fn keeps_gap_before(&self, next: Offset) -> bool {
        let is_hole = self.end() < next && !self.partition.is_metadata() && self.limit.is_none();
        is_hole && (self.hints.clean || self.was_flushed_up_to(next))
    }

    /// Whether a crash cannot have caused the gap before the segment that begins at `next`.
    fn was_flushed_up_to(&self, next: Offset) -> bool {
        let at = self.segments.len() - 1;
        // A log is flushed from its beginning, so one flushed segment vouches for all before it.
        let stays = |at| self.use_of(at) == SegmentUse::Stays;
        // An empty file may belong to a new log, unless the index before it leads there.
        let has_rolled = self.indexed.get(&self.files[at].0).is_some_and(|it| it.end == next);
        let is_flushed = (stays(at) || stays(at + 1)) && (self.files[at + 1].1 > 0 || has_rolled);
        let is_old_damage = self.known[at].as_ref().is_some_and(|known| known.end == next);
        // The index files of missing segments may still be there.
        let mut end = self.end();
        while let Some(missing) = self.indexed.get(&end).filter(|it| it.end > end && end < next) {
            end = missing.end;
        }
        is_flushed || is_old_damage || end == next
    }

    fn read_on(&mut self, at: u64, len: u64, disk: &mut DiskWork) {
        let Some(segment) = self.segments.last() else { return };
        self.stage = LoadStage::Scan { at, len };
        self.ask(self.file(FileKind::Segment(segment.base)), DiskOp::Read { at, len }, disk);
    }

    /// Handles what was read of the last segment: `read` begins at `at`, and `len` bytes were requested.
    pub(super) fn scan(&mut self, at: u64, len: u64, mut read: Extent, disk: &mut DiskWork) {
        let got = read.len() as u64;
        // BUG(read-end-taken-for-torn, none: a mutant): a batch that continues after the end of this read
        // counts as incomplete, although the disk has all of it.
        let goes_on = got == len && !self.museum.has(Bug::ReadEndTakenForTorn);
        let file = self.segments.len() - 1;
        let (segment_use, length) = (self.use_of(file), self.files[file].1);
        let next = self.files.get(file + 1).map_or(Offset(u64::MAX), |(next, _)| *next);
        loop {
            let position = at + (got - read.len() as u64);
            let left = length.saturating_sub(position);
            let batch = read.take_batch();
            let why = match &batch {
                Ok(batch) if self.follows(batch, segment_use, next) => {
                    if self.limit.is_some_and(|limit| batch.end_offset() > limit) {
                        return self.repair(Some(DamageReason::OutOfOrder));
                    }
                    if self.is_shifted(position) {
                        return self.lose_shifted(batch, position, disk);
                    }
                    self.accept(batch.clone(), position);
                    continue;
                }
                // The read ended inside a batch, or exactly after one.
                Err(BatchError::Incomplete { needs })
                    if goes_on && (segment_use == SegmentUse::Recovered || *needs as u64 <= left) =>
                {
                    return self.read_on(position, CHUNK.max(*needs as u64), disk);
                }
                Err(BatchError::Incomplete { .. }) if read.is_empty() => return self.segment_is_read(disk),
                Err(BatchError::Incomplete { .. }) => DamageReason::Incomplete,
                Err(_) => DamageReason::Corrupt,
                Ok(_) => DamageReason::OutOfOrder,
            };
            if segment_use == SegmentUse::Recovered {
                return self.repair(Some(why));
            }
            let is_first = self.damaged.is_none();
            self.damaged.get_or_insert((position, why));
            if batch.is_ok() {
                continue;
            }
            let bytes = read.to_bytes();
            if is_first {
                self.damaged_until = position + stated_size(&bytes);
            }
            match next_batch(&bytes, left, self.end()..next) {
                NextBatch::At(skipped) => read = bytes.slice(skipped..).into(),
                NextBatch::Unknown { position: skipped, needs } => {
                    return self.read_on(position + skipped as u64, CHUNK.max(needs), disk);
                }
                NextBatch::Nothing => return self.segment_is_read(disk),
            }
        }
    }

    /// The file of the last segment has no more batches.
    fn segment_is_read(&mut self, disk: &mut DiskWork) {
        let at = self.segments.len() - 1;
        let length = self.files[at].1;
        match self.use_of(at) {
            SegmentUse::Recovered => {}
            SegmentUse::Truncated => return self.repair(Some(DamageReason::Missing)),
            SegmentUse::Stays => {
                let end = self.end();
                match (self.known[at].clone(), self.damaged) {
                    // The index files are in order. The segment was read for the producers' state.
                    (Some(known), damaged) => {
                        if let Some((position, why)) = damaged.filter(|_| end < known.end) {
                            let bytes = length - position;
                            self.damage.0.push(LogDamage { from: end, to: Some(known.end), bytes, why });
                            self.tail.clear();
                        }
                        self.damaged = None;
                        self.segments[at] = known;
                    }
                    // New records are appended to the last segment, so nothing damaged may stay at its end.
                    (None, Some((_, why))) if at + 1 == self.files.len() => {
                        return self.end_before_damage(why, disk);
                    }
                    (None, _) => self.segments[at].size = length as u32,
                }
            }
        }
        self.next_segment(disk);
    }

    /// Whether `batch` may follow what has been read. The next segment begins at `next`.
    fn follows(&self, batch: &Batch, segment_use: SegmentUse, next: Offset) -> bool {
        // Offsets may be missing inside a segment, because the cleaner leaves gaps.
        let in_order = batch.base_offset() >= self.end();
        match segment_use {
            SegmentUse::Recovered => {
                // The epochs file may be damaged, so the batch before counts, too.
                let before = self.segments.iter().rfind(|it| !it.is_empty()).map(|it| it.last_epoch);
                in_order
                    && Some(batch.leader_epoch()) >= self.epochs.latest().min(before.or(self.epochs.latest()))
            }
            SegmentUse::Stays | SegmentUse::Truncated => in_order && batch.end_offset() <= next,
        }
    }

    /// Restores epochs whose records were all removed by the cleaner. Only the epochs file knows them.
    ///
    /// Suppose epochs 1, 2 and 3 began at offsets 0, 10 and 20, and every record from 10 to 19 was cleaned
    /// away. Without epoch 2, epoch 1 would seem to end at 20. A follower whose log diverged at 10 would then
    /// not truncate it.
    fn recall_epochs(&mut self, missing: core::ops::Range<Offset>, newest: LeaderEpoch) {
        let known = self.known_epochs.entries().iter();
        for (epoch, start) in known.filter(|(epoch, start)| *epoch <= newest && missing.contains(start)) {
            self.epochs.assign(*epoch, *start);
        }
    }

    /// Adds a batch that was read at `position`.
    fn accept(&mut self, batch: Batch, position: u64) {
        let (header, end) = (*batch.header(), self.end());
        if let Some((from, why)) = self.damaged.take() {
            if end < header.base_offset && self.limit.is_none() {
                let (to, bytes) = (Some(header.base_offset), position - from);
                self.damage.0.push(LogDamage { from: end, to, bytes, why });
            }
            // A read of the damaged batch must find it in the file.
            self.tail.clear();
            if let Some(segment) = self.segments.last_mut() {
                segment.skip_to(position as u32);
            }
        }
        if self.segments.len() > self.flushed || !self.epochs_are_known {
            self.note_epoch(&batch, end);
        }
        let tracked = self.config.producers && header.base_offset >= self.producers_from;
        let ended = if tracked { self.producers.remember(&batch) } else { None };
        let segment = self.segments.last_mut().expect("a segment is being read");
        segment.aborted.extend(ended.filter(|it| it.result == TransactionResult::Abort));
        let position = segment.append(&batch, self.config.index_interval_bytes);
        self.tail.push(batch, position, &self.config);
        if let Some(oldest) = self.tail.start() {
            self.producers.undo_only_from(oldest);
        }
    }

    /// Notes the leader epoch of a batch that follows the log's `end`.
    fn note_epoch(&mut self, batch: &Batch, end: Offset) {
        let header = batch.header();
        // BUG(epoch-zero-lost-on-recovery, KAFKA-10432): skips batches of epoch zero, which is taken for "no
        // epoch".
        if self.museum.has(Bug::EpochZeroLostOnRecovery) && header.leader_epoch.0 == 0 {
            return;
        }
        let missing = end..header.base_offset;
        if !missing.is_empty() {
            self.recall_epochs(missing, header.leader_epoch);
        }
        self.epochs.assign(header.leader_epoch, header.base_offset);
    }
}
