//! The start offset of every leader epoch in a log. Leaders and followers compare them to find where their
//! logs diverge (KIP-101, KIP-279).

use alloc::vec::Vec;
use core::fmt::Write as _;

use bytes::Bytes;

use crate::{
    protocol::fetch::EpochEnd,
    units::{LeaderEpoch, Offset},
};

/// The leader epochs of a log and their start offsets, both strictly ascending.
///
/// An entry is added when this replica is elected, before it appends anything, and when a follower appends
/// the first batch of an epoch. Only the newest epoch may be without records, and start at the log's end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EpochHistory(Vec<(LeaderEpoch, Offset)>);

impl EpochHistory {
    /// No epochs.
    pub fn new() -> EpochHistory {
        EpochHistory::default()
    }

    /// Records that `epoch` starts at `start`. Returns whether this changed anything.
    ///
    /// Ignores an epoch that is not newer than the latest one. Removes epochs that start at or after `start`:
    /// they have no records.
    pub fn assign(&mut self, epoch: LeaderEpoch, start: Offset) -> bool {
        if self.0.last().is_some_and(|(last, _)| epoch <= *last) {
            return false;
        }
        while self.0.last().is_some_and(|(_, begun)| *begun >= start) {
            self.0.pop();
        }
        self.0.push((epoch, start));
        true
    }

    /// If `epoch` is older than the latest one, removes it and all later ones, so that it can start anew. Kafka's
    /// `LeaderEpochFileCache.assign` does so.
    pub(super) fn go_back_to(&mut self, epoch: LeaderEpoch) {
        if self.latest() > Some(epoch) {
            self.0.retain(|(known, _)| *known < epoch);
        }
    }

    /// The latest epoch.
    pub fn latest(&self) -> Option<LeaderEpoch> {
        self.0.last().map(|(epoch, _)| *epoch)
    }

    /// The start offset of the latest epoch.
    pub fn latest_start(&self) -> Option<Offset> {
        self.0.last().map(|(_, start)| *start)
    }

    /// The latest epoch before `epoch`.
    pub fn before(&self, epoch: LeaderEpoch) -> Option<LeaderEpoch> {
        let at = self.0.partition_point(|(e, _)| *e < epoch);
        at.checked_sub(1).map(|at| self.0[at].0)
    }

    /// The epoch of the record at `offset`, provided that the log reaches there; `None` before the first
    /// entry.
    pub fn epoch_of(&self, offset: Offset) -> Option<LeaderEpoch> {
        let at = self.0.partition_point(|(_, start)| *start <= offset);
        at.checked_sub(1).map(|at| self.0[at].0)
    }

    /// The start offset of `epoch`.
    pub fn start_of(&self, epoch: LeaderEpoch) -> Option<Offset> {
        self.0.binary_search_by_key(&epoch, |(e, _)| *e).ok().map(|at| self.0[at].1)
    }

    /// Answers OffsetForLeaderEpoch: the latest epoch up to `epoch`, and its end offset (KIP-101, KIP-279).
    ///
    /// The latest epoch ends at `log_end`. For an epoch before the first entry, the answer names the
    /// requested epoch, with the start of the first entry as its end. `None` if `epoch` is newer than all
    /// entries, or if there are no entries.
    pub fn end_for(&self, epoch: LeaderEpoch, log_end: Offset) -> Option<EpochEnd> {
        let (latest, _) = *self.0.last()?;
        if epoch > latest {
            return None;
        }
        if epoch == latest {
            return Some(EpochEnd { epoch, end: log_end });
        }
        // The next greater epoch. It exists, because `epoch` is less than the latest one.
        let at = self.0.partition_point(|(e, _)| *e <= epoch);
        let end = self.0[at].1;
        let epoch = at.checked_sub(1).map_or(epoch, |at| self.0[at].0);
        Some(EpochEnd { epoch, end })
    }

    /// Removes the epochs that start at or after `end`, after the log was truncated there. Returns whether
    /// there were any.
    pub fn truncate_from_end(&mut self, end: Offset) -> bool {
        let before = self.0.len();
        while self.0.last().is_some_and(|(_, start)| *start >= end) {
            self.0.pop();
        }
        self.0.len() != before
    }

    /// Removes the epochs that end at or before `start`, after the log start moved there. The epoch that
    /// contains `start` now begins there. Returns whether anything changed.
    pub fn truncate_from_start(&mut self, start: Offset) -> bool {
        let at = self.0.partition_point(|(_, begun)| *begun <= start);
        let Some(holds) = at.checked_sub(1) else { return false };
        if self.0[holds].1 == start && holds == 0 {
            return false;
        }
        self.0[holds].1 = start;
        self.0.drain(..holds);
        true
    }

    /// Removes all epochs.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Every epoch with its start offset, oldest first.
    pub fn entries(&self) -> &[(LeaderEpoch, Offset)] {
        &self.0
    }

    /// The content of Kafka's `leader-epoch-checkpoint`: a version, the number of entries, and a line for
    /// each.
    pub fn encode(&self) -> Bytes {
        let mut text = alloc::format!("0\n{}\n", self.0.len());
        for (epoch, start) in &self.0 {
            // Writing to a string does not fail.
            let _ = writeln!(text, "{epoch} {start}");
        }
        text.into()
    }

    /// Reads what `encode` wrote; `None` if it is damaged or if the entries do not ascend.
    pub fn decode(bytes: &[u8]) -> Option<EpochHistory> {
        let text = core::str::from_utf8(bytes).ok()?;
        let mut lines = text.lines();
        if lines.next()? != "0" {
            return None;
        }
        let count: usize = lines.next()?.parse().ok()?;
        let mut epochs = EpochHistory::new();
        for line in lines {
            let (epoch, start) = line.split_once(' ')?;
            let (epoch, start) = (LeaderEpoch(epoch.parse().ok()?), Offset(start.parse().ok()?));
            if epochs.0.last().is_some_and(|(e, s)| *e >= epoch || *s >= start) {
                return None;
            }
            epochs.0.push((epoch, start));
        }
        (epochs.0.len() == count).then_some(epochs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(entries: &[(u32, u64)]) -> EpochHistory {
        let mut epochs = EpochHistory::new();
        for (epoch, start) in entries {
            epochs.assign(LeaderEpoch(*epoch), Offset(*start));
        }
        epochs
    }

    fn end(epoch: u32, end: u64) -> Option<EpochEnd> {
        Some(EpochEnd { epoch: LeaderEpoch(epoch), end: Offset(end) })
    }

    #[test]
    fn an_epoch_ends_where_the_next_begins_and_the_newest_at_the_log_end() {
        let epochs = of(&[(2, 0), (4, 10), (7, 25)]);
        assert_eq!(epochs.end_for(LeaderEpoch(2), Offset(30)), end(2, 10));
        assert_eq!(epochs.end_for(LeaderEpoch(5), Offset(30)), end(4, 25), "KIP-279: epoch 4 is the answer");
        assert_eq!(epochs.end_for(LeaderEpoch(7), Offset(30)), end(7, 30));
        assert_eq!(epochs.end_for(LeaderEpoch(8), Offset(30)), None);
        assert_eq!(
            epochs.end_for(LeaderEpoch(1), Offset(30)),
            end(1, 0),
            "an epoch before the first entry ends where that entry begins"
        );
    }

    #[test]
    fn an_epoch_without_records_is_replaced_by_the_next() {
        let epochs = of(&[(1, 0), (2, 5), (3, 5)]);
        assert_eq!(epochs.entries(), &[(LeaderEpoch(1), Offset(0)), (LeaderEpoch(3), Offset(5))]);
        assert_eq!(epochs.epoch_of(Offset(4)), Some(LeaderEpoch(1)));
        assert_eq!(epochs.epoch_of(Offset(5)), Some(LeaderEpoch(3)));
    }

    #[test]
    fn an_older_epoch_that_is_copied_starts_anew() {
        for (copied, left) in [(2, &[(0, 0), (2, 7)][..]), (1, &[(0, 0), (1, 11)]), (0, &[(0, 11)])] {
            let mut epochs = of(&[(0, 0), (2, 7)]);
            epochs.go_back_to(LeaderEpoch(copied));
            epochs.assign(LeaderEpoch(copied), Offset(11));
            assert_eq!(epochs, of(left));
        }
    }

    #[test]
    fn an_older_epoch_is_ignored() {
        let mut epochs = of(&[(3, 0)]);
        assert!(!epochs.assign(LeaderEpoch(2), Offset(9)));
        assert!(!epochs.assign(LeaderEpoch(3), Offset(9)));
    }

    #[test]
    fn truncation_at_either_end_keeps_epochs_with_records() {
        let mut epochs = of(&[(1, 0), (2, 5), (3, 9)]);
        epochs.truncate_from_end(Offset(9));
        assert_eq!(epochs.latest(), Some(LeaderEpoch(2)));
        epochs.truncate_from_start(Offset(7));
        assert_eq!(epochs.entries(), &[(LeaderEpoch(2), Offset(7))]);
    }

    #[test]
    fn a_damaged_checkpoint_is_refused() {
        let epochs = of(&[(1, 0), (2, 5)]);
        assert_eq!(EpochHistory::decode(&epochs.encode()), Some(epochs.clone()));
        assert_eq!(EpochHistory::decode(b"0\n2\n1 0\n"), None, "a checkpoint with a missing line is refused");
        assert_eq!(EpochHistory::decode(b"0\n2\n1 5\n2 5\n"), None, "start offsets must increase");
        assert_eq!(EpochHistory::decode(b""), None);
    }
}
