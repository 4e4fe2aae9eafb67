//! Offset syncs: which offsets of the two clusters belong together, and what a group's offset means in the target.
//!
//! The offsets of a copy differ from those of its original: markers and compacted records are not copied, and some records
//! are copied twice. So the mirror notes pairs of offsets now and then. It translates only by these pairs, and never
//! guesses. A group may then read records again, but it skips none.

use alloc::vec::Vec;

use super::notes::OffsetPair;
use crate::{
    museum::{Bug, Museum},
    units::{Offset, RecordCount},
};

/// Decides which copies of one partition get a sync, as Kafka's `OffsetSyncWriter`.
#[derive(Clone, Debug, Default)]
pub(super) struct SyncWriter {
    pub previous: Option<OffsetPair>,
    /// The offset in the target of the last sync that was due.
    pub synced: Offset,
    /// The sync that is to be written as soon as possible.
    pub due: Option<OffsetPair>,
    /// The newest copy, if it has no sync. It gets one when the mirror stores its offsets.
    pub delayed: Option<OffsetPair>,
}

impl SyncWriter {
    /// A copy was acknowledged. `most` is `offset.lag.max`.
    pub fn copied(&mut self, copy: OffsetPair, most: u64) {
        let follows =
            |it: OffsetPair| copy.upstream == it.upstream.next() && copy.downstream >= it.downstream;
        let is_near = copy.downstream - self.synced <= RecordCount(most) && most > 0;
        if self.previous.replace(copy).is_some_and(follows) && is_near {
            self.delayed = Some(copy);
        } else {
            (self.synced, self.due, self.delayed) = (copy.downstream, Some(copy), None);
        }
    }

    /// Makes the sync of the newest copy due.
    pub fn catch_up(&mut self) {
        self.due = self.delayed.take().or(self.due);
    }
}

/// The syncs of one partition that are remembered, the newest first. Older ones lie further apart: there is one for each
/// doubling of the distance from the newest. So a group that lags far behind reads more records again.
#[derive(Clone, Debug, Default)]
pub(super) struct SyncStore(Vec<OffsetPair>);

impl SyncStore {
    /// Adds the next sync of the topic. If it goes back in the source, the mirror has begun again, and all others are void.
    pub fn add(&mut self, sync: OffsetPair) {
        if self.0.first().is_some_and(|newest| sync.upstream < newest.upstream) {
            self.0.clear();
        }
        self.0.retain(|it| it.upstream != sync.upstream);
        self.0.insert(0, sync);
        let class = |it: &OffsetPair| (sync.upstream - it.upstream).0.leading_zeros();
        self.0.reverse();
        self.0.dedup_by_key(|it| class(it));
        self.0.reverse();
    }

    /// Where a group that has committed `upstream` goes on in the target. `None` if all syncs are later.
    pub fn translate(&self, upstream: Offset, museum: Museum) -> Option<Offset> {
        let sync = self.0.iter().find(|sync| sync.upstream <= upstream)?;
        // BUG(mirror-guesses-offsets, KAFKA-12468): assumes that every offset since the sync has a copy.
        if museum.has(Bug::MirrorGuessesOffsets) {
            return Some(sync.downstream + (upstream - sync.upstream));
        }
        Some(if sync.upstream == upstream { sync.downstream } else { sync.downstream.next() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair(upstream: u64, downstream: u64) -> OffsetPair {
        OffsetPair { upstream: Offset(upstream), downstream: Offset(downstream) }
    }

    /// The offsets in the source that get a sync.
    fn synced(copies: impl IntoIterator<Item = (u64, u64)>, most: u64) -> Vec<u64> {
        let mut writer = SyncWriter::default();
        let due = |(upstream, downstream)| {
            writer.copied(pair(upstream, downstream), most);
            writer.due.take().map(|sync| sync.upstream.0)
        };
        copies.into_iter().filter_map(due).collect()
    }

    #[test]
    fn the_first_copy_a_gap_and_a_long_distance_get_a_sync() {
        assert_eq!(synced((0..250).map(|nth| (nth, nth)), 100), [0, 101, 202]);
        assert_eq!(synced((0..3).map(|nth| (nth, nth)), 0), [0, 1, 2]);
        assert_eq!(synced([(5, 0), (6, 1), (8, 2), (9, 3), (10, 1)], 100), [5, 8, 10]);
    }

    #[test]
    fn the_newest_copy_gets_its_sync_later() {
        let mut writer = SyncWriter::default();
        (0..5).for_each(|nth| writer.copied(pair(nth, nth), 100));
        assert_eq!(writer.due.take(), Some(pair(0, 0)));
        writer.catch_up();
        assert_eq!(writer.due, Some(pair(4, 4)));
    }

    #[test]
    fn a_translation_goes_at_most_one_past_a_sync() {
        let mut store = SyncStore::default();
        [pair(10, 0), pair(110, 90)].into_iter().for_each(|sync| store.add(sync));
        let translated = [9, 10, 109, 110, 500].map(|it| store.translate(Offset(it), Museum::CLOSED));
        assert_eq!(translated, [None, Some(0), Some(1), Some(90), Some(91)].map(|it| it.map(Offset)));
        store.add(pair(50, 120));
        assert_eq!(store.translate(Offset(20), Museum::CLOSED), None, "the mirror has begun again");
    }

    #[test]
    fn a_group_that_lags_further_reads_more_again() {
        let mut store = SyncStore::default();
        (0..10_000).for_each(|nth| store.add(pair(nth, nth)));
        assert!(store.0.len() <= 15, "{store:?}");
        for lag in [1, 10, 100, 1_000] {
            let committed = Offset(10_000 - lag);
            let again = committed - store.translate(committed, Museum::CLOSED).expect("the first sync stays");
            assert!(again.0 <= 3 * lag, "{again} records again at a lag of {lag}");
        }
    }
}
