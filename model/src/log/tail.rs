//! The newest batches of a log, which stay in memory.

use alloc::collections::VecDeque;

use super::config::LogConfig;
use crate::{
    duty::{Audit, duty},
    record::batch::Batch,
    units::Offset,
};

/// A batch in memory, and its position in the segment's file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CachedBatch {
    /// The batch.
    pub batch: Batch,
    /// Its position in bytes.
    pub position: u32,
}

/// The newest batches of a log, without gaps between them, limited by their size in bytes. The last batch
/// always stays.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tail {
    batches: VecDeque<CachedBatch>,
    /// The size of the batches, with `overhead` for each.
    bytes: usize,
    overhead: usize,
}

impl Tail {
    /// Adds a batch. Then drops the oldest ones until the rest fits into `config.cache_bytes`.
    pub fn push(&mut self, batch: Batch, position: u32, config: &LogConfig) {
        if self.overhead != config.cache_overhead {
            self.overhead = config.cache_overhead;
            self.bytes = self.batches.iter().map(|cached| cached.batch.size() + self.overhead).sum();
        }
        self.bytes += batch.size() + self.overhead;
        self.batches.push_back(CachedBatch { batch, position });
        while self.bytes > config.cache_bytes && self.batches.len() > 1 {
            if let Some(oldest) = self.batches.pop_front() {
                self.bytes -= oldest.batch.size() + self.overhead;
            }
        }
    }

    /// The first offset in memory.
    pub fn start(&self) -> Option<Offset> {
        self.batches.front().map(|cached| cached.batch.base_offset())
    }

    /// The newest batch.
    pub fn last(&self) -> Option<&Batch> {
        self.batches.back().map(|cached| &cached.batch)
    }

    /// The batches from the one that contains `offset`; `None` if that batch may no longer be in memory.
    pub fn from(&self, offset: Offset) -> Option<impl DoubleEndedIterator<Item = &CachedBatch> + Clone> {
        if self.start()? > offset {
            return None;
        }
        let first = crate::near_end::partition_point(self.batches.len(), |at| {
            self.batches[at].batch.end_offset() <= offset
        });
        Some(self.batches.range(first..))
    }

    /// The end of the batch before the one that begins at `base`, if both are in memory.
    pub fn end_before(&self, base: Offset) -> Option<Offset> {
        let at = crate::near_end::partition_point(self.batches.len(), |at| {
            self.batches[at].batch.base_offset() < base
        });
        self.batches.get(at)?;
        at.checked_sub(1).map(|before| self.batches[before].batch.end_offset())
    }

    /// All batches, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &CachedBatch> + Clone {
        self.batches.iter()
    }

    /// Drops every batch that reaches past `end`.
    pub fn truncate(&mut self, end: Offset) {
        while self.batches.back().is_some_and(|cached| cached.batch.end_offset() > end) {
            if let Some(newest) = self.batches.pop_back() {
                self.bytes -= newest.batch.size() + self.overhead;
            }
        }
    }

    /// Drops every batch that ends at or before `start`.
    pub fn advance(&mut self, start: Offset) {
        while self.batches.front().is_some_and(|cached| cached.batch.end_offset() <= start) {
            if let Some(oldest) = self.batches.pop_front() {
                self.bytes -= oldest.batch.size() + self.overhead;
            }
        }
    }

    /// Gives every batch memory of its own. Batches that were read from a file are slices of a large buffer,
    /// which would otherwise stay in memory.
    pub fn detach(&mut self) {
        self.batches.iter_mut().for_each(|cached| cached.batch.detach());
    }

    /// Drops all batches.
    pub fn clear(&mut self) {
        self.batches.clear();
        self.bytes = 0;
    }

    pub(super) fn audit(&self, end: Offset) -> Audit {
        /// It would take too long to add up more batches.
        const FEW: usize = 32;
        duty!("drop truncated batches from memory", self.last().is_none_or(|it| it.end_offset() <= end));
        let sizes = self.iter().map(|it| it.batch.size() + self.overhead);
        duty!("count the batches in memory", self.batches.len() > FEW || self.bytes == sizes.sum::<usize>());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::testing::{batch_at, tiny};

    fn holds(cache_bytes: usize) -> LogConfig {
        LogConfig { cache_bytes, ..tiny() }
    }

    #[test]
    fn the_cache_holds_the_newest_batches_up_to_its_size() {
        let size = batch_at(0, 1, 0).size();
        let mut tail = Tail::default();
        for offset in 0..10 {
            tail.push(batch_at(offset, 1, 0), offset as u32 * size as u32, &holds(3 * size));
        }
        assert_eq!(tail.start(), Some(Offset(7)));
        assert!(tail.from(Offset(6)).is_none());
        assert_eq!(tail.from(Offset(8)).map(Iterator::count), Some(2));
        assert_eq!(tail.from(Offset(10)).map(Iterator::count), Some(0));
        tail.truncate(Offset(8));
        assert_eq!(tail.last().map(Batch::end_offset), Some(Offset(8)));
    }

    #[test]
    fn the_overhead_of_each_batch_counts() {
        let size = batch_at(0, 1, 0).size();
        let config = LogConfig { cache_overhead: size, ..holds(4 * size) };
        let mut tail = Tail::default();
        (0..10).for_each(|offset| tail.push(batch_at(offset, 1, 0), 0, &config));
        assert_eq!(tail.iter().count(), 2);
    }

    #[test]
    fn a_batch_larger_than_the_cache_is_kept_alone() {
        let mut tail = Tail::default();
        tail.push(batch_at(0, 1, 0), 0, &holds(1));
        tail.push(batch_at(1, 1, 0), 80, &holds(1));
        assert_eq!(tail.iter().count(), 1);
        assert_eq!(tail.start(), Some(Offset(1)));
    }
}
