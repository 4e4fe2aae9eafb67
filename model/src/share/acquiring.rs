//! Which records a member gets.
//!
//! Records that have come back go first. They stay together as they were first acquired, until half of their deliveries are
//! used. From then on each delivery has half as many, and the last one has a single record. So a record that always fails
//! takes no others with it.
//!
//! Kafka: `SharePartition.acquire`.

use alloc::vec::Vec;
use core::ops::Range;

use super::{SharePartition, ShareRules, partition::Span};
use crate::{
    museum::Bug,
    protocol::share::{RecordState, ShareLimits, StateBatch},
    record::batch::Batch,
    time::Instant,
    units::{MemberId, Offset},
};

/// A member that asks for records.
#[derive(Clone, Copy, Debug)]
pub struct Wanted<'a> {
    /// The member.
    pub member: &'a MemberId,
    /// What is left of the limits of its request.
    pub limits: ShareLimits,
    /// The settings of its group.
    pub rules: &'a ShareRules,
    /// The time.
    pub now: Instant,
}

/// One call of `acquire`.
struct Acquiring<'a> {
    wanted: Wanted<'a>,
    log: &'a [Batch],
    /// The end of the offsets that it may take.
    end: u64,
    /// How many more records it may take.
    room: u64,
    taken: Vec<StateBatch>,
}

impl Acquiring<'_> {
    fn take(&mut self, span: &mut Span) {
        span.state = RecordState::Acquired;
        span.deliveries = span.deliveries.saturating_add(1);
        span.lock = Some((self.wanted.member.clone(), self.wanted.now + self.wanted.rules.lock));
        self.room = self.room.saturating_sub(span.len());
        match span.offsets.start == span.together.start {
            true => self.taken.push(span.batch()),
            false => span.batch().append_to(&mut self.taken),
        }
    }
}

impl SharePartition {
    /// The offset from which the log is read next. `None` if no record is free, and the window of locks is full.
    pub fn next_offset(&self, rules: &ShareRules) -> Option<Offset> {
        let free = self.spans.iter().find(|it| it.is_free(rules)).map(|it| it.offsets.start);
        free.or((self.end() - self.start < rules.most_locks.into()).then(|| self.end())).map(Offset)
    }

    /// Locks records for a member. `log` has the batches that a read at `from` has returned.
    pub fn acquire(&mut self, wanted: Wanted<'_>, from: Offset, log: &[Batch]) -> Vec<StateBatch> {
        let (Some(first), Some(last)) = (log.first(), log.last()) else { return Vec::new() };
        self.archive_missing(from.0..first.base_offset().0, wanted.rules);
        let most = u64::from(wanted.limits.max_records);
        let (room, end) = match u64::from(wanted.rules.most_locks).saturating_sub(self.end() - self.start) {
            0 => (most, last.end_offset().0.min(self.end())),
            locks => (most.min(locks), last.end_offset().0),
        };
        let mut it = Acquiring { wanted, log, end, room, taken: Vec::new() };
        let mut next = first.base_offset().0.max(self.start);
        while it.room > 0 && next < it.end {
            let at = self.spans.partition_point(|span| span.offsets.end <= next);
            next = match self.spans.range(at..).find(|span| span.is_free(wanted.rules)) {
                Some(span) if span.offsets.start >= it.end => break,
                Some(span) if span.together.is_empty() => self.take_new(span.offsets.clone(), next, &mut it),
                Some(span) => self.take_again(span.together.clone(), next, &mut it),
                None if self.end() < it.end => self.take_new(self.end()..it.end, next, &mut it),
                None => break,
            };
        }
        it.taken
    }

    /// Archives the free offsets among these: compaction has removed their records.
    fn archive_missing(&mut self, offsets: Range<u64>, rules: &ShareRules) {
        // BUG(share-compacted-batch-stays-available, KAFKA-17351): leaves released records as they are.
        if offsets.is_empty()
            || offsets.start < self.end() && rules.museum.has(Bug::ShareCompactedBatchStaysAvailable)
        {
            return;
        }
        self.extend_to(offsets.end);
        self.part(offsets).filter(|it| it.is_free(rules)).for_each(|it| it.state = RecordState::Archived);
        self.advance();
    }

    /// Archives records that were just acquired, because their transaction was aborted. Removes them from `taken`.
    pub fn archive_aborted(&mut self, batch: &Batch, taken: &mut Vec<StateBatch>) {
        for it in core::mem::take(taken) {
            let aborted = it.first.max(batch.base_offset())..it.last.next().min(batch.end_offset());
            if aborted.is_empty() {
                taken.push(it);
                continue;
            }
            for span in self.part(aborted.start.0..aborted.end.0) {
                (span.state, span.lock) = (RecordState::Archived, None);
            }
            taken.extend(
                (it.first < aborted.start).then(|| StateBatch { last: Offset(aborted.start.0 - 1), ..it }),
            );
            taken.extend((aborted.end <= it.last).then_some(StateBatch { first: aborted.end, ..it }));
        }
        self.advance();
    }

    /// Takes records that no member has had, up to the end of a batch of the log. Returns where the search goes on.
    fn take_new(&mut self, free: Range<u64>, next: u64, it: &mut Acquiring<'_>) -> u64 {
        let (mut first, limits) = (free.start.max(next), it.wanted.limits);
        let enough = first.saturating_add(it.room);
        let around = it.log.iter().find(|batch| batch.end_offset().0 >= enough);
        let around = around.filter(|batch| batch.base_offset().0 < enough);
        // BUG(share-new-batch-overlaps-loaded-state, KAFKA-19632): goes on to the end of the batch, past the end of a gap.
        let overlaps = enough < free.end && it.wanted.rules.museum.has(Bug::ShareNewBatchOverlapsLoadedState);
        let bound = if overlaps { it.end } else { free.end.min(it.end) };
        let end = around.map_or(enough, |batch| batch.end_offset().0).min(bound);
        self.extend_to(end);
        let bases =
            it.log.iter().map(|batch| batch.base_offset().0).filter(|base| *base < end && !limits.is_exact);
        for cut in bases.chain([end]) {
            if cut == end || cut >= first + u64::from(limits.batch_size.max(1)) {
                self.part(first..cut).for_each(|span| span.together = first..cut);
                let until = if limits.is_exact { cut.min(enough) } else { cut };
                self.part(first..until).for_each(|span| it.take(span));
                first = cut;
            }
        }
        end
    }

    /// Takes the free ones of records that were acquired together. Returns where the search goes on.
    fn take_again(&mut self, together: Range<u64>, next: u64, it: &mut Acquiring<'_>) -> u64 {
        let rules = it.wanted.rules;
        let offsets = together.start.max(next)..together.end.min(it.end);
        let free: Vec<(Range<u64>, u16)> = self
            .part(offsets.clone())
            .filter(|it| it.is_free(rules))
            .map(|it| (it.offsets.clone(), it.deliveries))
            .collect();
        // BUG(share-poison-takes-its-batch, KAFKA-17541): always delivers them together.
        let is_careful = free.iter().any(|(_, deliveries)| *deliveries >= rules.careful_from())
            && !rules.museum.has(Bug::SharePoisonTakesItsBatch);
        if is_careful && !it.taken.is_empty() {
            return it.end;
        }
        let (mut most, mut count) = (if it.wanted.limits.is_exact { it.room } else { u64::MAX }, 0);
        let mut is_halved = false;
        for (free, deliveries) in free {
            if is_careful && rules.most_deliveries > 2 && deliveries >= rules.most_deliveries - 1 {
                most = most.min(1);
            } else if is_careful
                && deliveries >= rules.careful_from()
                && !core::mem::replace(&mut is_halved, true)
            {
                let half = (together.end - together.start) >> (deliveries - rules.careful_from() + 1).min(63);
                most = if half.max(1) > count { most.min(half.max(1)) } else { most };
            }
            let taken = most.saturating_sub(count).min(free.end - free.start);
            self.part(free.start..free.start + taken).for_each(|span| it.take(span));
            count += taken;
        }
        if is_careful { it.end } else { offsets.end }
    }
}
