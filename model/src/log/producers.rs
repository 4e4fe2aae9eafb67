//! What a log knows about each producer: its epoch, and its last sequences, by which a leader recognises duplicates and
//! gaps (KIP-98, KIP-360). Kafka: `ProducerStateEntry`.

mod snapshot;

use alloc::{boxed::Box, collections::VecDeque};
use core::time::Duration;

use smallvec::SmallVec;

use super::transactions::Transactions;
use crate::{
    flat::FlatMap,
    protocol::ErrorCode,
    record::batch::{Batch, ProducerStamp},
    time::Timestamp,
    units::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, RecordCount, Sequence},
};

/// How many batches of each producer are remembered. An idempotent producer has at most this many requests in
/// flight.
pub const REMEMBERED: usize = 5;

/// How many appends a truncation can undo from memory at most.
const UNDOABLE: usize = 1024;
/// This many of the newest appends can always be undone, even if the log caches fewer batches. Together with the next
/// append, they fill a buffer of 256 entries.
const ALWAYS_UNDOABLE: usize = 255;

/// One batch of a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ProducerBatch {
    /// The sequence of its first record. [`Sequence::NONE`] for offsets that a group coordinator has written.
    pub base_sequence: Sequence,
    /// The offset of its first record.
    pub base: Offset,
    /// The number of records.
    pub count: RecordCount,
    /// The greatest timestamp.
    pub timestamp: Timestamp,
}

impl ProducerBatch {
    /// Describes `batch`, which bears `stamp`.
    pub fn of(batch: &Batch, stamp: ProducerStamp) -> ProducerBatch {
        ProducerBatch {
            base_sequence: stamp.base_sequence,
            base: batch.base_offset(),
            count: batch.end_offset() - batch.base_offset(),
            timestamp: batch.header().max_timestamp,
        }
    }

    /// The sequence that must follow.
    pub fn next_sequence(&self) -> Sequence {
        match self.base_sequence {
            Sequence::NONE => Sequence(0),
            base => base.plus(self.count),
        }
    }

    /// The sequence of its last record. `None` if its records have no sequences.
    pub fn last_sequence(&self) -> Option<Sequence> {
        let before_last = RecordCount(self.count.0.max(1) - 1);
        (self.base_sequence != Sequence::NONE).then(|| self.base_sequence.plus(before_last))
    }

    /// One past the offset of its last record.
    pub fn end(&self) -> Offset {
        self.base + self.count
    }
}

/// The state of one producer, as its last batch or marker in the log left it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Producer {
    /// Its latest producer epoch.
    pub epoch: ProducerEpoch,
    /// Its last batches in that epoch, oldest first. Empty if a marker has raised the epoch since.
    pub batches: SmallVec<ProducerBatch, REMEMBERED>,
    /// The time of its last use: the greatest timestamp of its last batch, or the timestamp of its last marker, whichever
    /// is later in the log. The producer expires by this time.
    pub last_timestamp: Timestamp,
    /// The coordinator epoch of its latest marker. It fences markers of older coordinators.
    pub coordinator: Option<LeaderEpoch>,
}

/// How a batch relates to the producer's earlier batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SequenceCheck {
    /// It is the next one, and may be appended.
    Next,
    /// It was already appended. This is the first copy.
    Duplicate(ProducerBatch),
}

/// What is needed to undo one append.
#[derive(Clone, Debug)]
struct Undo {
    id: ProducerId,
    base: Offset,
    before: StateBefore,
}

#[derive(Clone, Debug)]
enum StateBefore {
    /// The producer was unknown.
    Unknown,
    /// The producer had this state.
    Known(Box<Producer>),
    /// The append only added a batch. If that pushed out the oldest batch, this is it.
    Forgot(Option<ProducerBatch>),
}

/// The state of all producers in a log.
#[derive(Clone, Debug, Default)]
pub struct Producers {
    known: FlatMap<ProducerId, Producer>,
    undo: VecDeque<Undo>,
    /// A truncation to this offset or a later one needs only the undo information in memory.
    undoable_from: Offset,
    /// The transactions of these producers.
    pub transactions: Transactions,
}

/// Compares the producers, not what can be undone.
impl PartialEq for Producers {
    fn eq(&self, other: &Producers) -> bool {
        (&self.known, &self.transactions) == (&other.known, &other.transactions)
    }
}

impl Eq for Producers {}

impl Producers {
    /// No producers, for a log that ends at `end`.
    pub fn new(end: Offset) -> Producers {
        Producers { undoable_from: end, ..Producers::default() }
    }

    /// Decides whether a leader may append a batch of `count` records.
    ///
    /// An unknown producer may begin with any sequence, because its state may have expired (KIP-360). Refuses
    /// an older producer epoch with `InvalidProducerEpoch`. Refuses with `OutOfOrderSequenceNumber` a
    /// sequence that is not the next one, and a new producer epoch that does not begin at sequence zero.
    pub fn judge(&self, stamp: ProducerStamp, count: RecordCount) -> Result<SequenceCheck, ErrorCode> {
        let Some(known) = self.known.get(&stamp.id) else { return Ok(SequenceCheck::Next) };
        if stamp.epoch < known.epoch {
            return Err(ErrorCode::InvalidProducerEpoch);
        }
        // A new producer epoch begins at sequence zero. So does one that has only a marker here.
        let last = known.batches.last().filter(|_| stamp.epoch == known.epoch);
        let expected = last.map_or(Sequence(0), ProducerBatch::next_sequence);
        let same = |b: &&ProducerBatch| b.base_sequence == stamp.base_sequence && b.count == count;
        if let Some(batch) = known.batches.iter().find(same).filter(|_| stamp.epoch == known.epoch) {
            return Ok(SequenceCheck::Duplicate(*batch));
        }
        if stamp.base_sequence == expected {
            Ok(SequenceCheck::Next)
        } else {
            Err(ErrorCode::OutOfOrderSequenceNumber)
        }
    }

    /// The greatest timestamp of the first copy of a batch that was sent again. `None` if it is not remembered.
    pub fn timestamp_of_duplicate(&self, stamp: ProducerStamp) -> Option<Timestamp> {
        let mut batches = self.known.get(&stamp.id)?.batches.iter();
        batches.find(|batch| batch.base_sequence == stamp.base_sequence).map(|batch| batch.timestamp)
    }

    /// Records an appended batch. The sequence is not checked: a follower accepts whatever is in the leader's
    /// log.
    pub fn append(&mut self, id: ProducerId, epoch: ProducerEpoch, batch: ProducerBatch) {
        let before = match self.known.get_mut(&id) {
            None => {
                let (batches, last_timestamp) = (SmallVec::from([batch]), batch.timestamp);
                self.known.insert(id, Producer { epoch, batches, last_timestamp, coordinator: None });
                StateBefore::Unknown
            }
            Some(known) => {
                let newest = known.batches.last().map(|newest| newest.timestamp);
                let only_adds = known.epoch == epoch && newest == Some(known.last_timestamp);
                let before = (!only_adds).then(|| StateBefore::Known(Box::new(known.clone())));
                if known.epoch != epoch {
                    (known.epoch, known.batches) = (epoch, SmallVec::new());
                }
                let forgot = (known.batches.len() == REMEMBERED).then(|| known.batches.remove(0));
                known.batches.push(batch);
                known.last_timestamp = batch.timestamp;
                before.unwrap_or(StateBefore::Forgot(forgot))
            }
        };
        self.remember_for_undo(id, batch.base, before);
    }

    /// Records a marker at offset `at`. A marker with a new producer epoch ends the sequences of the old one.
    pub(super) fn mark(
        &mut self,
        id: ProducerId,
        epoch: ProducerEpoch,
        coordinator: Option<LeaderEpoch>,
        timestamp: Timestamp,
        at: Offset,
    ) {
        let before = self.known.get(&id).map(|known| Box::new(known.clone()));
        let same = before.as_ref().filter(|known| known.epoch == epoch);
        let batches = same.map(|known| known.batches.clone()).unwrap_or_default();
        self.known.insert(id, Producer { epoch, batches, last_timestamp: timestamp, coordinator });
        self.remember_for_undo(id, at, before.map_or(StateBefore::Unknown, StateBefore::Known));
    }

    fn remember_for_undo(&mut self, id: ProducerId, base: Offset, before: StateBefore) {
        if self.undo.len() == UNDOABLE
            && let Some(oldest) = self.undo.pop_front()
        {
            self.undoable_from = oldest.base.next();
        }
        self.undo.push_back(Undo { id, base, before });
    }

    /// Whether [`truncate`](Producers::truncate) can go back to `end`.
    pub fn can_truncate(&self, end: Offset) -> bool {
        end >= self.undoable_from && self.transactions.can_truncate(end)
    }

    /// Forgets how to undo appends before `start`, except for the newest few. The log passes the start of its oldest
    /// cached batch: a truncation to an earlier offset usually has to read the files anyway.
    pub fn undo_only_from(&mut self, start: Offset) {
        while self.undo.len() > ALWAYS_UNDOABLE
            && let Some(oldest) = self.undo.pop_front_if(|undo| undo.base < start)
        {
            self.undoable_from = oldest.base.next();
        }
        if self.undo.capacity() > 2 * self.undo.len().max(8) {
            self.undo.shrink_to(self.undo.len() + 1);
        }
    }

    /// Undoes the appends at and after `end`.
    ///
    /// Panics unless [`can_truncate`](Producers::can_truncate) allows it.
    pub fn truncate(&mut self, end: Offset) {
        assert!(self.can_truncate(end), "a truncation goes back no further than the remembered appends");
        self.transactions.truncate(end);
        while self.undo.back().is_some_and(|undo| undo.base >= end) {
            let Some(undo) = self.undo.pop_back() else { return };
            match undo.before {
                StateBefore::Unknown => drop(self.known.remove(&undo.id)),
                StateBefore::Known(producer) => drop(self.known.insert(undo.id, *producer)),
                StateBefore::Forgot(forgot) => {
                    // The producer has expired since. It stays forgotten.
                    let Some(producer) = self.known.get_mut(&undo.id) else { continue };
                    producer.batches.pop();
                    if let Some(batch) = forgot {
                        producer.batches.insert(0, batch);
                    }
                    match producer.batches.last() {
                        Some(last) => producer.last_timestamp = last.timestamp,
                        None => drop(self.known.remove(&undo.id)),
                    }
                }
            }
        }
        self.transactions.note_any(self.known.values().any(|known| known.coordinator.is_some()));
    }

    /// Forgets producers that are silent for `expiration` (`producer.id.expiration.ms`), unless they have an open
    /// transaction. Both their batches and the markers of their transactions count as signs of life.
    pub fn expire(&mut self, now: Timestamp, expiration: Duration) {
        let expiration = i64::try_from(expiration.as_millis()).unwrap_or(i64::MAX);
        let recent = |at: Timestamp| now.0.saturating_sub(at.0) < expiration;
        let transactions = &mut self.transactions;
        transactions.expire(recent);
        self.known.retain(|id, known| transactions.open(*id).is_some() || recent(known.last_timestamp));
        transactions.note_any(self.known.values().any(|known| known.coordinator.is_some()));
    }

    /// Only for the planted bug of KAFKA-7190: forgets producers without a record at or after `start`.
    pub fn forget_before(&mut self, start: Offset) {
        let transactions = &self.transactions;
        let ends_after = |known: &Producer| known.batches.last().is_some_and(|last| last.end() > start);
        self.known.retain(|id, known| transactions.open(*id).is_some() || ends_after(known));
    }

    /// The state of one producer.
    pub fn get(&self, id: ProducerId) -> Option<&Producer> {
        self.known.get(&id)
    }

    /// All producers, by id.
    pub fn iter(&self) -> impl Iterator<Item = (ProducerId, &Producer)> {
        self.known.iter().map(|(id, producer)| (*id, producer))
    }

    /// The number of producers.
    pub fn len(&self) -> usize {
        self.known.len()
    }

    /// Whether there are no producers.
    pub fn is_empty(&self) -> bool {
        self.known.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: ProducerId = ProducerId(7);

    fn stamp(epoch: u16, sequence: u32) -> ProducerStamp {
        ProducerStamp { id: ID, epoch: ProducerEpoch(epoch), base_sequence: Sequence(sequence) }
    }

    fn appended(producers: &mut Producers, epoch: u16, sequence: u32, base: u64, count: u64) {
        let batch = ProducerBatch {
            base_sequence: Sequence(sequence),
            base: Offset(base),
            count: RecordCount(count),
            timestamp: Timestamp(base as i64),
        };
        producers.append(ID, ProducerEpoch(epoch), batch);
    }

    fn judge(producers: &Producers, epoch: u16, sequence: u32) -> Result<Option<u64>, ErrorCode> {
        match producers.judge(stamp(epoch, sequence), RecordCount(2))? {
            SequenceCheck::Next => Ok(None),
            SequenceCheck::Duplicate(batch) => Ok(Some(batch.base.0)),
        }
    }

    #[test]
    fn the_next_sequence_is_accepted_a_duplicate_recognised_and_a_gap_refused() {
        let mut producers = Producers::new(Offset(0));
        assert_eq!(
            judge(&producers, 0, 40),
            Ok(None),
            "an unknown producer may begin with any sequence number"
        );
        for nth in 0..7 {
            appended(&mut producers, 0, nth * 2, 100 + u64::from(nth) * 2, 2);
        }
        assert_eq!(judge(&producers, 0, 14), Ok(None));
        assert_eq!(judge(&producers, 0, 16), Err(ErrorCode::OutOfOrderSequenceNumber));
        assert_eq!(judge(&producers, 0, 12), Ok(Some(112)));
        assert_eq!(
            judge(&producers, 0, 4),
            Ok(Some(104)),
            "the fifth last batch is recognized as a duplicate"
        );
        assert_eq!(
            judge(&producers, 0, 2),
            Err(ErrorCode::OutOfOrderSequenceNumber),
            "a batch older than the last five is out of order"
        );
    }

    #[test]
    fn a_new_producer_epoch_begins_at_sequence_zero_and_fences_the_old_one() {
        let mut producers = Producers::new(Offset(0));
        appended(&mut producers, 3, 10, 0, 2);
        assert_eq!(judge(&producers, 4, 12), Err(ErrorCode::OutOfOrderSequenceNumber));
        assert_eq!(judge(&producers, 4, 0), Ok(None));
        appended(&mut producers, 4, 0, 2, 2);
        assert_eq!(judge(&producers, 3, 12), Err(ErrorCode::InvalidProducerEpoch));
    }

    #[test]
    fn a_sequence_continues_at_zero_after_the_wrap() {
        let mut producers = Producers::new(Offset(0));
        appended(&mut producers, 0, i32::MAX as u32, 0, 2);
        assert_eq!(judge(&producers, 0, 1), Ok(None));
        assert_eq!(judge(&producers, 0, 2), Err(ErrorCode::OutOfOrderSequenceNumber));
    }

    #[test]
    fn a_truncation_restores_the_earlier_state() {
        let mut producers = Producers::new(Offset(0));
        let mut states = alloc::vec![producers.clone()];
        for nth in 0..12u64 {
            let epoch = u16::from(nth >= 8);
            appended(&mut producers, epoch, (nth % 8) as u32, nth, 1);
            states.push(producers.clone());
        }
        for end in (0..=12).rev() {
            producers.truncate(Offset(end));
            assert_eq!(
                producers, states[end as usize],
                "a truncation to {end} must restore the producers' earlier state"
            );
        }
    }

    #[test]
    fn a_limited_number_of_appends_can_be_undone() {
        let mut producers = Producers::new(Offset(0));
        for nth in 0..UNDOABLE as u64 + 1 {
            appended(&mut producers, 0, nth as u32, nth, 1);
        }
        assert!(producers.can_truncate(Offset(1)) && !producers.can_truncate(Offset(0)));
    }

    #[test]
    fn appends_before_the_cached_batches_are_forgotten_but_for_a_few() {
        let mut producers = Producers::new(Offset(0));
        for nth in 0..1_000 {
            appended(&mut producers, 0, nth as u32, nth, 1);
        }
        producers.undo_only_from(Offset(500));
        assert!(producers.can_truncate(Offset(500)) && !producers.can_truncate(Offset(499)));
        producers.undo_only_from(Offset(990));
        assert!(producers.can_truncate(Offset(745)) && !producers.can_truncate(Offset(744)));
        assert!(
            producers.undo.capacity() <= 512,
            "old entries must be removed: {} are kept",
            producers.undo.capacity()
        );
        producers.truncate(Offset(998));
        assert_eq!(judge(&producers, 0, 998), Ok(None));
    }

    #[test]
    fn a_silent_producer_is_forgotten() {
        let mut producers = Producers::new(Offset(0));
        appended(&mut producers, 0, 0, 50, 1);
        producers.expire(Timestamp(149), Duration::from_millis(100));
        assert_eq!(producers.len(), 1);
        producers.expire(Timestamp(150), Duration::from_millis(100));
        assert!(producers.is_empty());
    }
}
