//! The transactions in the committed log of a partition, and the states of transactional ids at their coordinators.

use std::{collections::BTreeMap, ops::Range};

use rustc_hash::FxHashSet;
use trial_model::{
    event::Event,
    protocol::transactions::{TransactionResult, TransactionState},
    record::batch::ProducerStamp,
    time::Instant,
    units::{
        LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId, Sequence, TopicPartition, TransactionalId,
    },
};

use super::log::LoggedBatch;

/// What a batch in the committed log of a partition means for a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionalBatch {
    /// It has records of a transaction that has no marker yet.
    Open,
    /// It has records of a transaction that has ended.
    Ended {
        /// How the transaction has ended.
        result: TransactionResult,
        /// The offset of its marker.
        marker: Offset,
    },
    /// It is a marker, or another control batch.
    Control,
}

#[derive(Clone, Copy, Debug)]
struct LoggedEntry {
    base: Offset,
    end: Offset,
    producer: Option<ProducerId>,
    is: TransactionalBatch,
    /// When it was committed.
    at: Instant,
}

/// The transactional batches and markers in the committed log of one partition.
#[derive(Clone, Debug, Default)]
pub struct LoggedTransactions {
    /// In the order of their offsets.
    entries: Vec<LoggedEntry>,
    /// For each producer with an open transaction, the index of the first entry of that transaction.
    open: BTreeMap<ProducerId, usize>,
    /// The results of the markers that leaders have appended, by offset. They may not be committed yet.
    appended: BTreeMap<Offset, TransactionResult>,
    /// The end of the last batch that was looked at.
    end: Option<Offset>,
    /// From the first to the last committed batch that is unknown, such as those of a leader whose log could not be followed.
    gaps: Option<Range<Offset>>,
}

impl LoggedTransactions {
    /// What the batch at an offset means for a transaction. `None` if it belongs to no transaction.
    pub fn at(&self, offset: Offset) -> Option<TransactionalBatch> {
        let at = self.entries.partition_point(|entry| entry.end <= offset);
        self.entries.get(at).filter(|entry| entry.base <= offset).map(|entry| entry.is)
    }

    /// The open transaction with the first record: its producer, the offset of that record, and when it was committed.
    /// `None` also if a marker may be unknown.
    pub fn first_open(&self) -> Option<(ProducerId, Offset, Instant)> {
        let first = self.open.iter().min_by_key(|(_, at)| **at).filter(|_| !self.has_gaps());
        first.map(|(producer, at)| (*producer, self.entries[*at].base, self.entries[*at].at))
    }

    /// Whether the last batch of a producer is a marker that was committed at `since` or later.
    pub(crate) fn has_ended_since(&self, producer: ProducerId, since: Instant) -> bool {
        let last = self.entries.iter().rfind(|entry| entry.producer == Some(producer));
        last.is_some_and(|entry| entry.is == TransactionalBatch::Control && entry.at >= since)
    }

    /// The markers between `from` and `to` of transactions that began before `from`: when each was committed.
    pub(crate) fn ends_within(&self, from: Offset, to: Offset) -> impl Iterator<Item = Instant> {
        let (before, after) = self.entries.split_at(self.entries.partition_point(|entry| entry.base < from));
        let markers = after.iter().take_while(move |entry| entry.base < to);
        markers.filter_map(|entry| {
            let is_its = |it: &LoggedEntry| {
                matches!(it.is, TransactionalBatch::Ended { marker, .. } if marker == entry.base)
            };
            before.iter().any(is_its).then_some(entry.at)
        })
    }

    /// Whether a transaction that began before `offset` is open, or has its marker at `offset` or later.
    pub fn has_one_across(&self, offset: Offset) -> bool {
        self.entries.iter().take_while(|entry| entry.base < offset).any(|entry| match entry.is {
            TransactionalBatch::Open => true,
            TransactionalBatch::Ended { marker, .. } => marker >= offset,
            TransactionalBatch::Control => false,
        })
    }

    /// Whether some committed batches are unknown. What a consumer can read there is unknown, too.
    pub fn has_gaps(&self) -> bool {
        self.gaps.is_some()
    }

    /// Whether a transaction of a producer may be open that began before `end`. In a gap, its records may be unknown.
    pub(crate) fn may_be_open(&self, producer: ProducerId, end: Offset) -> bool {
        let is_marker =
            |it: &&LoggedEntry| it.producer == Some(producer) && it.is == TransactionalBatch::Control;
        let may_hide_it = |gaps: &Range<Offset>| {
            gaps.start < end && self.entries.iter().rfind(is_marker).is_none_or(|it| it.base < gaps.end)
        };
        self.open.get(&producer).is_some_and(|at| self.entries[*at].base < end)
            || self.gaps.as_ref().is_some_and(may_hide_it)
    }

    /// The first offset from `from` on and before `to` that a consumer can read. Markers are never read. With
    /// `committed`, neither are records of aborted transactions, and nothing after the first record of an open one.
    pub fn next_readable(&self, from: Offset, to: Offset, committed: bool) -> Option<Offset> {
        let to = self.first_open().filter(|_| committed).map_or(to, |(_, first, _)| first.min(to));
        if self.has_gaps() && !self.entries.is_empty() {
            return None;
        }
        let mut next = from;
        for entry in &self.entries[self.entries.partition_point(|entry| entry.end <= from)..] {
            let is_hidden = match entry.is {
                TransactionalBatch::Control => true,
                TransactionalBatch::Ended { result, .. } => committed && result == TransactionResult::Abort,
                TransactionalBatch::Open => false,
            };
            if !is_hidden || entry.base > next {
                break;
            }
            next = entry.end;
        }
        (next < to).then_some(next)
    }

    /// Since when consumers with `isolation.level=read_committed` can read up to `offset`: when the last transaction ended
    /// that had begun before. `None` if none was open there.
    pub fn shown_since(&self, offset: Offset) -> Option<Instant> {
        let began = self.entries.iter().take_while(|entry| entry.base <= offset);
        let markers = began.filter_map(|entry| match entry.is {
            TransactionalBatch::Ended { marker, .. } if marker > offset => Some(marker),
            _ => None,
        });
        let marker = markers.max()?;
        let at = self.entries.partition_point(|entry| entry.end <= marker);
        self.entries.get(at).map(|entry| entry.at)
    }

    /// Adds to a batch what the committed log does not store: whether it is a marker, and the producer of its
    /// transaction.
    pub(super) fn describe(&self, batch: &mut LoggedBatch) {
        let at = self.entries.partition_point(|entry| entry.end <= batch.base);
        let Some(entry) = self.entries.get(at).filter(|entry| entry.base == batch.base) else { return };
        let stamp = |id| ProducerStamp { id, epoch: ProducerEpoch(0), base_sequence: Sequence::NONE };
        batch.control = entry.is == TransactionalBatch::Control;
        batch.producer = entry.producer.map(stamp);
    }

    /// A leader has appended a marker.
    pub(super) fn marked(&mut self, at: Offset, result: TransactionResult) {
        self.appended.insert(at, result);
    }

    /// Batches were committed. `transactional` are the ids of producers that write transactions.
    pub(super) fn committed(
        &mut self,
        now: Instant,
        grown: &[LoggedBatch],
        transactional: &FxHashSet<ProducerId>,
    ) {
        for batch in grown {
            self.cut(batch.base);
            self.reached(batch.base);
            self.end = Some(batch.end);
            let producer = batch.producer.map(|stamp| stamp.id).filter(|id| transactional.contains(id));
            let mut entry = LoggedEntry {
                base: batch.base,
                end: batch.end,
                producer,
                is: TransactionalBatch::Open,
                at: now,
            };
            if batch.control {
                entry.is = TransactionalBatch::Control;
                if let (Some(producer), Some(result)) = (producer, self.appended.remove(&batch.base)) {
                    self.end_transaction(producer, result, batch.base);
                }
                self.appended.retain(|at, _| *at >= batch.base);
            } else if let Some(producer) = producer {
                self.open.entry(producer).or_insert(self.entries.len());
            } else {
                continue;
            }
            self.entries.push(entry);
        }
    }

    /// Everything before the high watermark is committed. If the leader's log could not be followed, some of its batches
    /// are unknown.
    pub(super) fn reached(&mut self, high_watermark: Offset) {
        if let Some(end) = self.end.filter(|end| *end < high_watermark) {
            let gaps = self.gaps.get_or_insert(end..high_watermark);
            *gaps = gaps.start.min(end)..gaps.end.max(high_watermark);
        }
    }

    fn end_transaction(&mut self, producer: ProducerId, result: TransactionResult, marker: Offset) {
        let Some(first) = self.open.remove(&producer) else { return };
        let its = |entry: &&mut LoggedEntry| {
            entry.producer == Some(producer) && entry.is == TransactionalBatch::Open
        };
        let ended = TransactionalBatch::Ended { result, marker };
        self.entries[first..].iter_mut().filter(its).for_each(|entry| entry.is = ended);
    }

    /// The committed log was cut to `to`: a new leader lacks what followed. Transactions whose markers are gone are
    /// open again, but another leader may still have the markers.
    pub(super) fn cut(&mut self, to: Offset) {
        if self.end.is_none_or(|end| end <= to) {
            return;
        }
        self.end = Some(to);
        for entry in &self.entries {
            if let TransactionalBatch::Ended { marker, result } = entry.is
                && marker >= to
            {
                self.appended.insert(marker, result);
            }
        }
        self.entries.truncate(self.entries.partition_point(|entry| entry.end <= to));
        self.open.clear();
        for (at, entry) in self.entries.iter_mut().enumerate() {
            if matches!(entry.is, TransactionalBatch::Ended { marker, .. } if marker >= to) {
                entry.is = TransactionalBatch::Open;
            }
            if let (Some(producer), TransactionalBatch::Open) = (entry.producer, entry.is) {
                self.open.entry(producer).or_insert(at);
            }
        }
    }
}

/// The newest state of a transactional id, according to its coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CoordinatedTransaction {
    /// The transactional id.
    pub id: TransactionalId,
    /// The partition of `__transaction_state` that the id belongs to.
    pub by: TopicPartition,
    /// The leader epoch of the coordinator.
    pub coordinator: LeaderEpoch,
    /// The broker of the coordinator.
    pub node: NodeId,
    /// The state.
    pub state: TransactionState,
    /// The producer id.
    pub producer: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
    /// The partitions of the transaction.
    pub partitions: Vec<TopicPartition>,
    /// When the state was committed.
    pub at: Instant,
    /// When the coordinator decided how the last transaction ends.
    pub decided: Instant,
}

/// All transactional ids that coordinators have mentioned.
#[derive(Clone, Debug, Default)]
pub struct CoordinatedTransactions {
    /// In the order in which they were first mentioned.
    pub all: Vec<CoordinatedTransaction>,
    /// The ids of all producers that write transactions.
    pub(super) producers: FxHashSet<ProducerId>,
}

impl CoordinatedTransactions {
    /// The newest state of a transactional id.
    pub fn get(&self, id: &TransactionalId) -> Option<&CoordinatedTransaction> {
        self.all.iter().find(|known| known.id == *id)
    }

    /// The newest state of the transactional id that a producer has.
    pub fn of_producer(&self, producer: ProducerId) -> Option<&CoordinatedTransaction> {
        self.all.iter().find(|known| known.producer == producer)
    }

    pub(super) fn apply(&mut self, now: Instant, node: NodeId, event: &Event) {
        let Event::TransactionStateChanged {
            transactional_id,
            by,
            coordinator,
            state,
            producer,
            epoch,
            partitions,
        } = event
        else {
            return;
        };
        self.producers.insert(*producer);
        let new = CoordinatedTransaction {
            id: transactional_id.clone(),
            by: *by,
            coordinator: *coordinator,
            node,
            state: *state,
            producer: *producer,
            epoch: *epoch,
            partitions: partitions.clone(),
            at: now,
            decided: now,
        };
        match self.all.iter_mut().find(|known| known.id == *transactional_id) {
            // A former coordinator may report late what the next one has found in the log.
            Some(known) if known.by == *by && known.coordinator > *coordinator => {}
            Some(known) => {
                let decided = if known.state.is_prepared() { known.decided } else { now };
                *known = CoordinatedTransaction { decided, ..new };
            }
            None => self.all.push(new),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: ProducerId = ProducerId(1);
    const TWO: ProducerId = ProducerId(2);

    fn batch(base: u64, end: u64, producer: ProducerId, control: bool) -> LoggedBatch {
        let stamp = ProducerStamp { id: producer, epoch: ProducerEpoch(0), base_sequence: Sequence(0) };
        LoggedBatch {
            base: Offset(base),
            end: Offset(end),
            epoch: LeaderEpoch(1),
            crc: base as u32,
            producer: Some(stamp),
            control,
        }
    }

    /// @0..2 of transaction one, @2 of two, @3 an ordinary record, @4 aborts one, @5 commits two.
    fn log() -> LoggedTransactions {
        let mut log = LoggedTransactions::default();
        log.marked(Offset(4), TransactionResult::Abort);
        log.marked(Offset(5), TransactionResult::Commit);
        let grown = [
            batch(0, 2, ONE, false),
            batch(2, 3, TWO, false),
            batch(3, 4, ProducerId(9), false),
            batch(4, 5, ONE, true),
            batch(5, 6, TWO, true),
        ];
        log.committed(Instant(7), &grown, &[ONE, TWO].into_iter().collect());
        log
    }

    #[test]
    fn a_marker_ends_the_transaction_of_its_producer() {
        let log = log();
        let aborted = TransactionalBatch::Ended { result: TransactionResult::Abort, marker: Offset(4) };
        assert_eq!((log.at(Offset(1)), log.at(Offset(3))), (Some(aborted), None));
        assert_eq!(log.at(Offset(5)), Some(TransactionalBatch::Control));
        assert_eq!(log.first_open(), None);
    }

    #[test]
    fn consumers_read_neither_markers_nor_what_their_isolation_level_hides() {
        let log = log();
        let next = |from, committed| log.next_readable(Offset(from), Offset(6), committed).map(|it| it.0);
        assert_eq!((next(0, false), next(0, true)), (Some(0), Some(2)));
        assert_eq!((next(3, true), next(4, true), next(4, false)), (Some(3), None, None));
    }

    #[test]
    fn a_record_is_shown_when_all_transactions_before_it_have_ended() {
        let mut log = log();
        log.marked(Offset(7), TransactionResult::Commit);
        let producers = [ONE, TWO].into_iter().collect();
        log.committed(Instant(8), &[batch(6, 7, ONE, false)], &producers);
        log.committed(Instant(9), &[batch(7, 8, ONE, true)], &producers);
        let since = [0, 3, 5, 6, 7].map(|offset| log.shown_since(Offset(offset)));
        assert_eq!(since, [Some(Instant(7)), Some(Instant(7)), None, Some(Instant(9)), None]);
    }

    #[test]
    fn nobody_knows_what_can_be_read_in_a_log_that_could_not_be_followed() {
        for (high_watermark, readable) in [(6, Some(Offset(3))), (7, None)] {
            let mut log = log();
            log.reached(Offset(high_watermark));
            assert_eq!(log.next_readable(Offset(3), Offset(6), true), readable);
        }
    }

    #[test]
    fn a_gap_hides_only_transactions_that_have_no_marker_after_it() {
        let mut log = log();
        log.reached(Offset(8));
        assert!(log.may_be_open(TWO, Offset(7)));
        assert!(!log.may_be_open(TWO, Offset(6)), "the gap begins later");
        log.marked(Offset(8), TransactionResult::Commit);
        log.committed(Instant(8), &[batch(8, 9, TWO, true)], &[TWO].into_iter().collect());
        assert!(!log.may_be_open(TWO, Offset(9)));
    }

    /// An unclean leader lacks the log, and the next one has it.
    #[test]
    fn a_marker_that_is_lost_and_committed_again_ends_its_transaction() {
        let mut log = log();
        let mut again = [batch(2, 3, ProducerId(9), false), batch(5, 6, ProducerId(9), false)];
        again.iter_mut().for_each(|batch| log.describe(batch));
        assert!(again[1].control && !again[0].control);
        log.cut(Offset(2));
        log.committed(Instant(8), &again, &[TWO].into_iter().collect());
        let committed = TransactionalBatch::Ended { result: TransactionResult::Commit, marker: Offset(5) };
        assert_eq!(log.at(Offset(2)), Some(committed));
    }

    #[test]
    fn a_transaction_whose_marker_is_lost_is_open_again() {
        let mut log = log();
        log.cut(Offset(5));
        assert_eq!(log.first_open(), Some((TWO, Offset(2), Instant(7))));
        assert_eq!(log.next_readable(Offset(0), Offset(5), true), None);
        assert_eq!(log.next_readable(Offset(2), Offset(5), false), Some(Offset(2)));
    }
}
