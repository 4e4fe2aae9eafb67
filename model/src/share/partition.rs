//! What the leader of a partition knows of its records for one share group, and how they are acknowledged.
//!
//! An acknowledgement changes the state at once, but counts only when the share coordinator has written it. Until then no
//! member gets these records. If the write fails, the member has them again. The end of a lock does not wait for its write.
//!
//! Kafka: `SharePartition` and `InFlightState`.

use alloc::{collections::VecDeque, vec::Vec};
use core::ops::Range;

use super::ShareRules;
use crate::{
    duty::{Audit, duty},
    museum::Bug,
    protocol::{
        ErrorCode,
        share::{Acknowledgement, AcknowledgementBatch, RecordState, ShareState, StateBatch},
    },
    time::Instant,
    units::{MemberId, Offset},
};

/// The number of a write to the share coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WriteId(pub u64);

/// Offsets in a row that are alike in everything.
#[derive(Clone, Debug)]
pub(super) struct Span {
    pub(super) offsets: Range<u64>,
    /// The offsets that were first acquired together with these. Empty if they never were.
    pub(super) together: Range<u64>,
    pub(super) state: RecordState,
    pub(super) deliveries: u16,
    /// The member that has them, and the end of its lock. Both stay while `write` is under way.
    pub(super) lock: Option<(MemberId, Instant)>,
    /// The write that `state` waits for.
    pub(super) write: Option<WriteId>,
}

impl Span {
    /// Offsets that no member has had.
    pub(super) fn new(offsets: Range<u64>) -> Span {
        Span {
            offsets,
            together: 0..0,
            state: RecordState::Available,
            deliveries: 0,
            lock: None,
            write: None,
        }
    }

    pub(super) fn len(&self) -> u64 {
        self.offsets.end - self.offsets.start
    }

    /// Whether a member may get them now.
    pub(super) fn is_free(&self, rules: &ShareRules) -> bool {
        match self.state {
            // BUG(share-acquire-during-state-write, KAFKA-18084): does not wait for the write of a release. Its end then
            // takes the lock of the next member away.
            RecordState::Available => {
                self.write.is_none() || rules.museum.has(Bug::ShareAcquireDuringStateWrite)
            }
            // BUG(share-lock-ignored, none: a mutant): gives a record away that another member holds.
            RecordState::Acquired => rules.museum.has(Bug::ShareLockIgnored),
            _ => false,
        }
    }

    /// Whether they were acquired or loaded. The others are a gap.
    fn is_in_flight(&self) -> bool {
        !self.together.is_empty()
    }

    fn is_held_by(&self, member: &MemberId) -> bool {
        self.state == RecordState::Acquired && self.lock.as_ref().is_some_and(|(owner, _)| owner == member)
    }

    pub(super) fn batch(&self) -> StateBatch {
        let (first, last) = (Offset(self.offsets.start), Offset(self.offsets.end - 1));
        StateBatch { first, last, state: self.state, deliveries: self.deliveries }
    }

    /// Makes them available again, or gives them up if that was their last delivery.
    fn give_back(&mut self, rules: &ShareRules) {
        let is_last = self.deliveries >= rules.most_deliveries;
        self.state = if is_last { RecordState::Archived } else { RecordState::Available };
    }
}

/// The records of a partition from the first one that is not done, up to the last one that was acquired.
#[derive(Clone, Debug)]
pub struct SharePartition {
    pub(super) start: u64,
    /// They follow each other from `start` on, without gaps.
    pub(super) spans: VecDeque<Span>,
    /// Whether the log has deleted records in flight. Kafka remembers them until done records move the start.
    has_deleted: bool,
}

impl SharePartition {
    /// The records as a share coordinator has them. No member holds any.
    pub fn load(start: Offset, batches: &[StateBatch], rules: &ShareRules) -> SharePartition {
        let mut loaded = SharePartition { start: start.0, spans: VecDeque::new(), has_deleted: false };
        for batch in batches {
            let offsets = batch.first.0.max(loaded.end())..batch.last.0 + 1;
            if offsets.is_empty() {
                continue;
            }
            let gap = loaded.end()..offsets.start;
            loaded.extend_to(offsets.start);
            // BUG(share-load-skips-gaps, none: a mutant): takes the records between two written batches for done.
            if rules.museum.has(Bug::ShareLoadSkipsGaps) {
                loaded.part(gap).for_each(|it| it.state = RecordState::Archived);
            }
            let (together, state, deliveries) = (offsets.clone(), batch.state, batch.deliveries);
            loaded.spans.push_back(Span { together, state, deliveries, ..Span::new(offsets) });
        }
        loaded.advance();
        loaded
    }

    /// The first offset that is not done.
    pub fn start(&self) -> Offset {
        Offset(self.start)
    }

    /// The offset after the last one that it has a state for.
    pub fn end(&self) -> u64 {
        self.spans.back().map_or(self.start, |it| it.offsets.end)
    }

    /// When the next lock ends.
    pub fn deadline(&self) -> Option<Instant> {
        let held = self.spans.iter().filter(|it| it.state == RecordState::Acquired);
        held.filter_map(|it| Some(it.lock.as_ref()?.1)).min()
    }

    /// The content of a write with these batches. Its epochs are left to the caller.
    pub fn to_write(&self, batches: Vec<StateBatch>) -> ShareState {
        let done: u64 = self.spans.iter().filter(|it| it.state.is_final()).map(Span::len).sum();
        let done = i32::try_from(done).unwrap_or(i32::MAX);
        ShareState { start: Some(self.start()), done, batches, ..ShareState::default() }
    }

    pub(super) fn extend_to(&mut self, end: u64) {
        if self.end() < end {
            self.spans.push_back(Span::new(self.end()..end));
        }
    }

    /// Lets a span begin at this offset. Returns its index.
    pub(super) fn split_at(&mut self, offset: u64) -> usize {
        let at = self.spans.partition_point(|it| it.offsets.end <= offset);
        let Some(span) = self.spans.get_mut(at).filter(|it| it.offsets.start < offset) else { return at };
        let rest = Span { offsets: offset..span.offsets.end, ..span.clone() };
        span.offsets.end = offset;
        self.spans.insert(at + 1, rest);
        at + 1
    }

    /// The spans that consist of exactly these offsets, as far as it has them.
    pub(super) fn part(&mut self, offsets: Range<u64>) -> impl Iterator<Item = &mut Span> {
        let first = self.split_at(offsets.start);
        let end = self.split_at(offsets.end).max(first);
        self.spans.range_mut(first..end)
    }

    /// Moves the start past the records that are done.
    pub fn advance(&mut self) {
        while let Some(done) = self.spans.pop_front_if(|it| it.state.is_final() && it.write.is_none()) {
            (self.start, self.has_deleted) = (done.offsets.end, false);
        }
    }

    /// The log begins at this offset: forgets the records before it.
    pub fn skip_to(&mut self, log_start: Offset) {
        let before = self.split_at(log_start.0);
        let has_deleted = self.has_deleted || self.spans.range(..before).any(Span::is_in_flight);
        self.spans.drain(..before);
        self.start = self.start.max(log_start.0);
        self.advance();
        self.has_deleted = has_deleted;
    }

    /// The offsets of a batch from the start on. A record at or before the first one must be in flight, and so must the last.
    ///
    /// `UnknownServerError` is a bug of Kafka: a `NullPointerException` in `fetchSubMapForAcknowledgementBatch`.
    fn find(&self, batch: &AcknowledgementBatch) -> Result<Range<u64>, ErrorCode> {
        let start = self.start.cast_signed();
        let (first, last) = (batch.first.max(start).cast_unsigned(), batch.last.cast_unsigned());
        let oldest = self.spans.iter().find(|it| it.is_in_flight());
        if !self.has_deleted && oldest.is_none_or(|it| it.offsets.start > first) {
            let is_across = batch.first < start;
            return Err(if is_across {
                ErrorCode::UnknownServerError
            } else {
                ErrorCode::InvalidRecordState
            });
        }
        match self.spans.get(self.spans.partition_point(|it| it.offsets.end <= last)) {
            Some(span) if span.is_in_flight() => Ok(first..last + 1),
            _ => Err(ErrorCode::InvalidRequest),
        }
    }

    /// Takes all acknowledgements of a member, or none. Returns the records: `write` must contain those that are no
    /// longer acquired.
    ///
    /// Refuses records that the member does not hold with `InvalidRecordState`. `find` has the other errors.
    pub fn acknowledge(
        &mut self,
        member: &MemberId,
        batches: &[AcknowledgementBatch],
        write: WriteId,
        (now, rules): (Instant, &ShareRules),
    ) -> Result<Vec<StateBatch>, ErrorCode> {
        let mut runs: Vec<(Range<u64>, Acknowledgement)> = Vec::new();
        for batch in batches.iter().filter(|it| it.last >= self.start.cast_signed()) {
            let offsets = self.find(batch)?;
            let from = self.spans.partition_point(|it| it.offsets.end <= offsets.start);
            let mut spans = self.spans.range(from..).take_while(|it| it.offsets.start < offsets.end);
            let is_twice = runs.last().is_some_and(|(before, _)| before.end > offsets.start);
            let is_refused = !rules.renews && batch.kinds.contains(&(Acknowledgement::Renew as i8));
            if is_twice || is_refused || !spans.all(|it| it.is_held_by(member)) {
                return Err(ErrorCode::InvalidRecordState);
            }
            add_runs(batch, offsets, &mut runs);
        }
        let mut written = Vec::new();
        for (offsets, kind) in runs {
            for span in self.part(offsets) {
                match kind {
                    Acknowledgement::Accept => span.state = RecordState::Acknowledged,
                    Acknowledgement::Gap | Acknowledgement::Reject => span.state = RecordState::Archived,
                    Acknowledgement::Release => span.give_back(rules),
                    Acknowledgement::Renew => span.lock = Some((member.clone(), now + rules.lock)),
                }
                span.write = (kind != Acknowledgement::Renew).then_some(write);
                span.batch().append_to(&mut written);
            }
        }
        Ok(written)
    }

    /// The session of a member has ended: releases all its records. Returns what `write` must contain.
    pub fn release(&mut self, member: &MemberId, write: WriteId, rules: &ShareRules) -> Vec<StateBatch> {
        let mut written = Vec::new();
        for span in self.spans.iter_mut().filter(|it| it.is_held_by(member)) {
            // BUG(share-session-end-refunds-delivery, KAFKA-19972): takes the last delivery off the count.
            span.deliveries -= u16::from(rules.museum.has(Bug::ShareSessionEndRefundsDelivery));
            span.give_back(rules);
            span.write = Some(write);
            span.batch().append_to(&mut written);
        }
        written
    }

    /// Ends the locks whose time is over. Returns what a write should contain. The records do not wait for it.
    pub fn expire(&mut self, now: Instant, rules: &ShareRules) -> Vec<StateBatch> {
        let mut written = Vec::new();
        for span in self.spans.iter_mut().filter(|it| it.state == RecordState::Acquired) {
            if span.lock.take_if(|(_, end)| *end <= now).is_some() {
                span.give_back(rules);
                span.batch().append_to(&mut written);
            }
        }
        written
    }

    /// A write has ended. If it has failed, the member has its records again for the rest of its lock. Returns the records
    /// whose lock has ended meanwhile.
    pub fn written(
        &mut self,
        write: WriteId,
        has_failed: bool,
        now: Instant,
        rules: &ShareRules,
    ) -> Vec<StateBatch> {
        let mut expired = Vec::new();
        for span in self.spans.iter_mut().filter(|it| it.write == Some(write)) {
            span.write = None;
            if has_failed && span.lock.as_ref().is_some_and(|(_, end)| now < *end) {
                span.state = RecordState::Acquired;
                continue;
            }
            span.lock = None;
            // BUG(share-lock-expires-during-failed-write, KAFKA-19476): goes back to acquired, although the timer of the
            // lock is used up.
            if has_failed && rules.museum.has(Bug::ShareLockExpiresDuringFailedWrite) {
                span.state = RecordState::Acquired;
            } else if has_failed {
                span.give_back(rules);
                span.batch().append_to(&mut expired);
            }
        }
        self.advance();
        expired
    }

    pub(crate) fn audit(&self, is_running: impl Fn(WriteId) -> bool) -> Audit {
        let mut next = self.start;
        for it in &self.spans {
            duty!(
                "keep one state for each shared record",
                it.offsets.start == next && !it.offsets.is_empty()
            );
            duty!("end a write of shared records", it.write.is_none_or(&is_running));
            duty!(
                "remove a lock",
                it.lock.is_none() || it.state == RecordState::Acquired || it.write.is_some()
            );
            next = it.offsets.end;
        }
        Ok(())
    }
}

/// Adds these offsets of a batch, as runs with one kind each.
fn add_runs(
    batch: &AcknowledgementBatch,
    offsets: Range<u64>,
    runs: &mut Vec<(Range<u64>, Acknowledgement)>,
) {
    let kind = |code: i8| Acknowledgement::from_code(code).unwrap_or(Acknowledgement::Gap);
    if let [code] = batch.kinds[..] {
        return runs.push((offsets, kind(code)));
    }
    for (offset, code) in offsets.rev().zip(batch.kinds.iter().rev()).collect::<Vec<_>>().into_iter().rev() {
        match runs.last_mut() {
            Some((run, same)) if run.end == offset && *same == kind(*code) => run.end += 1,
            _ => runs.push((offset..offset + 1, kind(*code))),
        }
    }
}
