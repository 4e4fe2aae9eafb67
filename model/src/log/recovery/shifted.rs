//! What Kafka makes of a flushed segment that lacks a byte.
//!
//! Kafka does not recover such a segment. It goes from batch to batch by their lengths, beginning at an entry of the index. So
//! it finds no batch behind the missing byte. These batches are removed here.

use super::{LogLoader, SegmentUse};
use crate::{
    disk::DiskWork,
    event::DamageReason,
    log::Log,
    record::batch::Batch,
    units::{Offset, RecordCount},
};

/// What stays of a full segment that lacks a byte.
#[derive(Clone, Copy, Debug)]
pub(super) struct ShortenedSegment {
    /// The size of its file, which ends with the damaged batch.
    pub size: u32,
    /// Reads from this offset on continue in the next segment. Those between it and the last whole batch fail.
    pub skipped_from: Option<Offset>,
}

/// The index of an active segment that has lost all its records. Kafka keeps the entries.
#[derive(Clone, Copy, Debug)]
pub(in crate::log) struct StaleIndex {
    base: Offset,
    last_entry: Offset,
}

/// The size that the header at the start of `bytes` gives its batch.
pub(super) fn stated_size(bytes: &[u8]) -> u64 {
    let length = bytes.get(8..).and_then(<[u8]>::first_chunk).map_or(u32::MAX, |it| u32::from_be_bytes(*it));
    12 + u64::from(length)
}

impl LogLoader {
    /// Whether the segment that is being read may lack a byte, and is to be treated as in Kafka.
    fn may_lack_byte(&self) -> bool {
        let at = self.segments.len() - 1;
        let (base, length) = self.files[at];
        !self.salvages
            && self.use_of(at) == SegmentUse::Stays
            && self.indexed.get(&base).is_none_or(|it| it.size > length)
    }

    /// Whether the whole batch at `position` follows a damaged one, whose length does not lead to it.
    pub(super) fn is_shifted(&self, position: u64) -> bool {
        self.damaged.is_some() && position != self.damaged_until && self.may_lack_byte()
    }

    /// Gives up the segment from the shifted `batch` on.
    pub(super) fn lose_shifted(&mut self, batch: &Batch, position: u64, disk: &mut DiskWork) {
        let at = self.segments.len() - 1;
        let (base, length) = self.files[at];
        let Some(&(next, _)) = self.files.get(at + 1) else {
            return self.end_before_damage(DamageReason::Corrupt, disk);
        };
        // A length that is read one byte late is 256 times too large. If it reaches past the file, Kafka takes that for the
        // end of the segment. Otherwise it returns bytes that no reader accepts.
        let skipped_from = if self.damaged_until > length {
            Some(self.end())
        } else {
            (position + 256 * (batch.size() as u64 - 12) > length).then(|| batch.base_offset())
        };
        let size = position as u32 + 1;
        self.segments[at].size = size;
        self.shortened.insert(base, ShortenedSegment { size, skipped_from });
        self.tail.clear();
        // The next snapshot also knows the producers of the lost batches. It is of no use if the log ends before it.
        self.producers_are_known &= next <= self.producers_from
            || self.snapshots.binary_search(&next).is_err()
            || !self.keeps_gap_before(next);
        self.next_segment(disk);
    }

    /// Ends the log before the damage in its last segment.
    ///
    /// Kafka looks for the log end from the last entry of the index on. If it finds no batch there, the log ends at the base
    /// of the segment (`LogSegment.readNextOffset`).
    pub(super) fn end_before_damage(&mut self, why: DamageReason, disk: &mut DiskWork) {
        let (base, length) = self.files[self.segments.len() - 1];
        let damaged = self.damaged.take().map_or(length, |(position, _)| position);
        let is_lost = |position| position > damaged || position == damaged && self.damaged_until > length;
        let entry = self.indexed.get(&base).and_then(|it| it.last_entry).filter(|_| self.may_lack_byte());
        let Some((relative, _)) = entry.filter(|(_, position)| is_lost(u64::from(*position))) else {
            return self.repair(Some(why));
        };
        self.stale_index = Some(StaleIndex { base, last_entry: base + RecordCount(u64::from(relative)) });
        // The producers' state has to be found again, as of the base.
        self.segments.pop();
        self.producers_are_known = false;
        self.next_segment(disk);
    }
}

impl Log {
    /// Whether these batches need an index entry that is not above the last stale one. Kafka's append fails then.
    pub(crate) fn meets_stale_index(&mut self, batches: &[Batch]) -> bool {
        let Some((stale, active)) = self.stale_index.zip(self.segments.last()) else { return false };
        if active.base != stale.base || active.end > stale.last_entry {
            self.stale_index = None;
            return false;
        }
        let mut position = active.size;
        batches.iter().take_while(|it| it.base_offset() <= stale.last_entry).any(|batch| {
            let is_indexed = position > self.config.index_interval_bytes;
            position += batch.size() as u32;
            is_indexed
        })
    }
}
