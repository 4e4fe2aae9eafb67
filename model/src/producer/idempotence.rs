//! Sequence numbers: how brokers recognise a batch that is sent again (KIP-98).
//!
//! Every record of a partition gets the next sequence number, and a batch keeps its numbers through all
//! retries until its outcome is known. If a batch is lost for good, its numbers are a gap that brokers do not
//! accept. The numbering then restarts at zero in the next producer epoch (KIP-360). As in Kafka, all
//! batches without an outcome get new numbers at once. A batch that is in the log already is then appended again
//! (KAFKA-14034).
//!
//! Kafka: `TransactionManager` and `TxnPartitionEntry`.

use alloc::collections::VecDeque;

use super::accumulator::BatchId;
use crate::{
    protocol::ErrorCode,
    record::batch::ProducerStamp,
    units::{ProducerEpoch, ProducerId, RecordCount, Sequence},
};

/// How many numbered batches of a partition may lack an outcome. Brokers recognise repetitions of the last
/// five batches only.
const MAX_TRACKED: usize = 5;

/// A producer id with its producer epoch. Kafka: `ProducerIdAndEpoch`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerIdAndEpoch {
    /// The producer id that a broker has assigned.
    pub id: ProducerId,
    /// The producer epoch, which the producer raises itself.
    pub epoch: ProducerEpoch,
}

impl ProducerIdAndEpoch {
    /// The same producer id in the next producer epoch. `None` after the last epoch: then the producer needs
    /// a new id.
    pub fn raised(self) -> Option<ProducerIdAndEpoch> {
        let last = i16::MAX as u16;
        (self.epoch.0 < last).then(|| ProducerIdAndEpoch { id: self.id, epoch: self.epoch.next() })
    }

    /// The stamp of a batch whose first record has this sequence number.
    pub fn stamp(self, base_sequence: Sequence) -> ProducerStamp {
        ProducerStamp { id: self.id, epoch: self.epoch, base_sequence }
    }

    /// The producer id and producer epoch in a stamp.
    pub fn of(stamp: ProducerStamp) -> ProducerIdAndEpoch {
        ProducerIdAndEpoch { id: stamp.id, epoch: stamp.epoch }
    }
}

/// The sequence numbers of one partition.
#[derive(Clone, Debug, Default)]
pub struct Sequences {
    /// The producer id and producer epoch of the present numbers. `None` before the first batch.
    identity: Option<ProducerIdAndEpoch>,
    /// The sequence number of the next record.
    pub(super) next: Sequence,
    /// The highest sequence number that was acknowledged.
    last_acked: Option<Sequence>,
    /// The numbered batches without an outcome, in the order of their numbers.
    tracked: VecDeque<BatchId>,
    /// A batch was given up with its outcome unknown. No new batch is numbered until `resolve` has decided.
    unresolved: bool,
    /// The end of the last batch that was given up with its outcome unknown.
    pub(super) given_up: Option<Sequence>,
    /// The error because of which the numbering must restart.
    restarting: Option<ErrorCode>,
}

impl Sequences {
    /// The producer id and producer epoch of the present numbers.
    pub fn identity(&self) -> Option<ProducerIdAndEpoch> {
        self.identity
    }

    /// The numbered batches without an outcome, in the order of their numbers.
    pub fn tracked(&self) -> &VecDeque<BatchId> {
        &self.tracked
    }

    /// The place of a batch among them.
    pub fn position(&self, batch: BatchId) -> Option<usize> {
        self.tracked.iter().position(|tracked| *tracked == batch)
    }

    /// The error because of which the numbering must restart. `None` if it goes on.
    pub fn restarts_after(&self) -> Option<ErrorCode> {
        self.restarting
    }

    /// True if a batch was given up with its outcome unknown, and others still lack an outcome.
    pub fn is_unresolved(&self) -> bool {
        self.unresolved
    }

    /// True if another batch may be numbered under `identity` now.
    pub fn may_number(&self, identity: ProducerIdAndEpoch) -> bool {
        self.restarting.is_none()
            && !self.unresolved
            && self.tracked.len() < MAX_TRACKED
            // Batches of a new producer epoch must not overtake those of the old one.
            && (self.tracked.is_empty() || self.identity == Some(identity))
    }

    /// Gives sequence numbers to a batch of `count` records.
    pub fn number(
        &mut self,
        identity: ProducerIdAndEpoch,
        batch: BatchId,
        count: RecordCount,
    ) -> ProducerStamp {
        assert!(self.may_number(identity), "the batch may not be numbered now");
        if self.identity != Some(identity) {
            self.identity = Some(identity);
            self.next = Sequence(0);
            self.last_acked = None;
            self.given_up = None;
        }
        let stamp = identity.stamp(self.next);
        self.next = self.next.plus(count);
        self.tracked.push_back(batch);
        stamp
    }

    /// A broker has acknowledged the records up to `last`, which were numbered under `identity`.
    pub fn acked(&mut self, identity: ProducerIdAndEpoch, last: Sequence) {
        if self.identity == Some(identity) && self.last_acked.is_none_or(|acked| is_after(last, acked)) {
            self.last_acked = Some(last);
        }
    }

    /// True if all records before this number were acknowledged, and no later ones.
    pub fn is_next(&self, sequence: Sequence) -> bool {
        sequence == self.last_acked.map_or(Sequence(0), |acked| acked.plus(RecordCount(1)))
    }

    /// True if the leader's refusal of this number shows a gap: it follows the last batch that was given up, or else the
    /// last one that was acknowledged. Any other batch waits for an earlier one, or was overtaken by a later one.
    pub fn shows_gap(&self, refused: Sequence) -> bool {
        if self.unresolved { self.given_up == Some(refused) } else { self.is_next(refused) }
    }

    /// Removes a batch that has an outcome or was given up.
    pub fn remove(&mut self, batch: BatchId) {
        self.tracked.retain(|tracked| *tracked != batch);
    }

    /// Replaces a batch by its parts.
    pub fn split(&mut self, batch: BatchId, pieces: impl DoubleEndedIterator<Item = BatchId>) {
        if let Some(at) = self.position(batch) {
            self.tracked.remove(at);
            for piece in pieces.rev() {
                self.tracked.insert(at, piece);
            }
        }
    }

    /// Gives up a batch that was sent and may be in the log. `end` is the sequence number after its last record.
    /// No new batch is numbered until all numbered batches have an outcome, because their outcomes show whether
    /// there is a gap (KAFKA-5494).
    pub fn leave_unresolved(&mut self, end: Sequence) {
        self.unresolved = true;
        if self.given_up.is_none_or(|before| is_after(end, before)) {
            self.given_up = Some(end);
        }
    }

    /// The numbering must restart because of this error.
    pub fn request_restart(&mut self, error: ErrorCode) {
        self.restarting = Some(error);
    }

    /// Decides about batches that were given up, once all others have an outcome. If the last sequence number
    /// was acknowledged, there is no gap. Otherwise the numbering must restart.
    pub fn resolve(&mut self) {
        if self.unresolved && self.tracked.is_empty() {
            self.unresolved = false;
            self.given_up = None;
            if !self.is_next(self.next) {
                self.restarting.get_or_insert(ErrorCode::RequestTimedOut);
            }
        }
    }

    /// Restarts at zero under `identity`. Calls `renumber` for each numbered batch without an outcome.
    pub fn restart(
        &mut self,
        identity: ProducerIdAndEpoch,
        mut renumber: impl FnMut(BatchId, ProducerStamp) -> RecordCount,
    ) {
        self.identity = Some(identity);
        self.next = Sequence(0);
        self.last_acked = None;
        self.unresolved = false;
        self.given_up = None;
        self.restarting = None;
        for batch in &self.tracked {
            self.next = self.next.plus(renumber(*batch, identity.stamp(self.next)));
        }
    }

    /// Uses the numbers from `base` on again, as if their batch had never been sent. This is right for a batch that a
    /// leader has refused. The planted bug `sequence-reset-on-delivery-timeout` does so with others.
    pub fn reuse_from(
        &mut self,
        base: Sequence,
        mut renumber: impl FnMut(BatchId, Sequence) -> Option<RecordCount>,
    ) {
        self.next = base;
        for batch in &self.tracked {
            if let Some(count) = renumber(*batch, self.next) {
                self.next = self.next.plus(count);
            }
        }
    }

    /// For the planted bug `sequence-reassigned-in-heap-order`: visits the batches in the order of a binary
    /// heap whose first element was removed, where the second may follow the third.
    pub fn order_like_a_heap(&mut self) {
        if self.tracked.len() > 2 {
            self.tracked.swap(1, 2);
        }
    }

    /// For the planted bug `sequence-state-dropped-with-topic`: forgets all numbers, but not the producer id.
    pub fn forget(&mut self) {
        self.next = Sequence(0);
        self.last_acked = None;
    }
}

/// True if `a` comes after `b`. Sequence numbers wrap around, so `a` counts as later if it is less than half of
/// their range ahead of `b`.
fn is_after(a: Sequence, b: Sequence) -> bool {
    a != b && a.since(b).0 < 1 << 30
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;
    use crate::time::Instant;

    const ME: ProducerIdAndEpoch = ProducerIdAndEpoch { id: ProducerId(7), epoch: ProducerEpoch(0) };

    fn batch(nth: u64) -> BatchId {
        BatchId { created: Instant(0), nth }
    }

    fn number(sequences: &mut Sequences, nth: u64, count: u64) -> u32 {
        sequences.number(ME, batch(nth), RecordCount(count)).base_sequence.0
    }

    #[test]
    fn at_most_five_numbered_batches_lack_an_outcome() {
        let mut sequences = Sequences::default();
        for nth in 0..5 {
            assert_eq!(number(&mut sequences, nth, 2), nth as u32 * 2);
        }
        assert!(!sequences.may_number(ME));
        sequences.remove(batch(3));
        assert!(sequences.may_number(ME));
    }

    #[test]
    fn a_new_epoch_starts_at_zero_once_the_old_one_has_no_open_batches() {
        let mut sequences = Sequences::default();
        number(&mut sequences, 0, 3);
        let raised = ME.raised().expect("the producer epoch can be raised");
        assert!(!sequences.may_number(raised));
        sequences.remove(batch(0));
        assert_eq!(sequences.number(raised, batch(1), RecordCount(1)), raised.stamp(Sequence(0)));
    }

    #[test]
    fn later_batches_decide_whether_a_lost_batch_left_a_gap() {
        for (acked, restarts) in [(Some(4), false), (Some(1), true), (None, true)] {
            let mut sequences = Sequences::default();
            number(&mut sequences, 0, 2);
            number(&mut sequences, 1, 3);
            sequences.leave_unresolved(Sequence(2));
            sequences.remove(batch(0));
            sequences.resolve();
            assert!(
                !sequences.may_number(ME) && sequences.restarts_after().is_none(),
                "the sequence numbers wait for the batch that is still in flight"
            );
            if let Some(acked) = acked {
                sequences.acked(ME, Sequence(acked));
            }
            sequences.remove(batch(1));
            sequences.resolve();
            assert_eq!(sequences.restarts_after().is_some(), restarts, "{acked:?}");
        }
    }

    #[test]
    fn sequence_numbers_keep_their_order_when_they_wrap_around() {
        let mut sequences = Sequences { next: Sequence(i32::MAX as u32 - 1), ..Sequences::default() };
        sequences.identity = Some(ME);
        assert_eq!(number(&mut sequences, 0, 3), i32::MAX as u32 - 1);
        assert_eq!(number(&mut sequences, 1, 1), 1);
        sequences.acked(ME, Sequence(i32::MAX as u32));
        sequences.acked(ME, Sequence(1));
        sequences.acked(ME, Sequence(i32::MAX as u32));
        assert!(sequences.is_next(Sequence(2)));
    }

    #[test]
    fn a_restart_renumbers_in_order() {
        let mut sequences = Sequences::default();
        number(&mut sequences, 0, 2);
        number(&mut sequences, 1, 3);
        sequences.request_restart(ErrorCode::OutOfOrderSequenceNumber);
        let raised = ME.raised().expect("the producer epoch can be raised");
        let mut given = Vec::new();
        sequences.restart(raised, |batch, stamp| {
            given.push((batch.nth, stamp.base_sequence.0));
            RecordCount(if batch.nth == 0 { 2 } else { 3 })
        });
        assert_eq!(given, [(0, 0), (1, 2)]);
        assert_eq!(sequences.number(raised, batch(2), RecordCount(1)).base_sequence, Sequence(5));
    }

    #[test]
    fn the_last_epoch_has_no_next() {
        assert_eq!(ProducerIdAndEpoch { epoch: ProducerEpoch(i16::MAX as u16), ..ME }.raised(), None);
    }
}
