//! The logs of a partition's replicas, as their events describe them, and the committed log.
//!
//! The committed log is kept once, as the partition's `CommittedLog`. A `Replica` stores up to which offset it agrees
//! with the committed log, and only the batches after that. So a committed batch takes memory once, not once per
//! replica.

use std::collections::VecDeque;

use trial_model::{
    event::ReplicaRole,
    near_end,
    record::batch::ProducerStamp,
    units::{LeaderEpoch, NodeId, Offset},
};

use super::transactions::LoggedTransactions;

/// A batch in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LoggedBatch {
    /// The offset of its first record.
    pub base: Offset,
    /// One past its last record.
    pub end: Offset,
    /// Its leader epoch.
    pub epoch: LeaderEpoch,
    /// Its CRC, which identifies its content.
    pub crc: u32,
    /// Producer id, epoch and sequence, if the producer is idempotent.
    pub producer: Option<ProducerStamp>,
    /// Whether it is a control batch, such as the marker that ends a transaction.
    pub control: bool,
}

/// A batch of the committed log, with as little memory as possible.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CommittedBatch {
    base: Offset,
    len: u32,
    epoch: LeaderEpoch,
    crc: u32,
}

impl CommittedBatch {
    fn end(&self) -> Offset {
        Offset(self.base.0 + u64::from(self.len))
    }

    /// Whether it is the same batch as `entry`. Below `cleaned` the CRC may differ, because compaction rewrites
    /// batches.
    fn is(&self, entry: &LoggedBatch, cleaned: Offset) -> bool {
        self.base == entry.base
            && self.end() == entry.end
            && self.epoch == entry.epoch
            && (self.crc == entry.crc || self.base < cleaned)
    }
}

/// The committed log: the batches below the true high watermark.
#[derive(Clone, Debug, Default)]
pub struct CommittedLog {
    batches: Vec<CommittedBatch>,
    /// The end of the last committed batch that is completely known.
    pub end: Offset,
    /// Records before this offset were deleted by retention or on request.
    pub start: Offset,
    /// Records before this offset may have been compacted on some replicas. There a batch may have lost records or be
    /// gone, and still counts as the same batch.
    pub cleaned: Offset,
    /// Records before this offset may have been copied to a replica after compaction had left gaps. Such a replica
    /// does not know where the epochs of the missing batches began. As a leader, it cannot tell a follower where their
    /// logs diverge. Kafka has the same limit.
    pub copied: Offset,
}

/// The result of comparing a batch with the committed log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compared {
    /// The same batch is committed at this offset.
    Same,
    /// Another batch is committed at this offset.
    Other,
    /// It is not known what is committed at this offset.
    Unknown,
}

impl CommittedLog {
    /// Compares a batch with the committed log.
    pub fn compare(&self, entry: &LoggedBatch) -> Compared {
        let at = near_end::partition_point(self.batches.len(), |at| self.batches[at].base < entry.base);
        match self.batches.get(at) {
            Some(batch) if batch.is(entry, self.cleaned) => Compared::Same,
            Some(batch) if batch.base < entry.end => Compared::Other,
            _ => match at.checked_sub(1).and_then(|before| self.batches.get(before)) {
                Some(before) if before.end() > entry.base => Compared::Other,
                _ => Compared::Unknown,
            },
        }
    }

    /// Epoch and CRC of the committed batch that contains `offset`.
    pub fn at(&self, offset: Offset) -> Option<(LeaderEpoch, u32)> {
        let at = near_end::partition_point(self.batches.len(), |at| self.batches[at].base <= offset)
            .checked_sub(1)?;
        let batch = self.batches.get(at)?;
        (offset < batch.end()).then_some((batch.epoch, batch.crc))
    }

    /// Whether a batch with this epoch and CRC can be the committed one at `offset`. `None` if that is not known.
    pub fn may_be(&self, offset: Offset, (epoch, crc): (LeaderEpoch, u32)) -> Option<bool> {
        let (known, content) = self.at(offset)?;
        Some(known == epoch && (content == crc || offset < self.cleaned))
    }

    /// Below this offset, replicas may differ from the committed log: the records were deleted, or no leader could
    /// detect the difference.
    pub(crate) fn need_agree_from(&self) -> Offset {
        self.start.max(self.copied)
    }

    fn push(&mut self, entry: &LoggedBatch) {
        let len = (entry.end - entry.base).0 as u32;
        self.batches.push(CommittedBatch { base: entry.base, len, epoch: entry.epoch, crc: entry.crc });
        self.end = entry.end;
    }

    /// Removes all batches that reach beyond `to`, and returns them.
    fn cut(&mut self, to: Offset) -> Vec<LoggedBatch> {
        let at = self.batches.partition_point(|batch| batch.end() <= to);
        let gone = self.batches.split_off(at);
        self.end = self.end.min(to);
        gone.iter()
            .map(|batch| LoggedBatch {
                base: batch.base,
                end: batch.end(),
                epoch: batch.epoch,
                crc: batch.crc,
                producer: None,
                control: false,
            })
            .collect()
    }
}

/// How a broker lost committed records that it had.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskLoss {
    /// Its power failed before it had flushed them.
    Unflushed,
    /// Its disk was replaced by an empty one.
    Replaced,
    /// Its disk has returned wrong data, or ignored flushes.
    Deceived,
}

/// The log of one replica, as its events describe it.
#[derive(Clone, Debug)]
pub struct Replica {
    /// The broker or controller.
    pub node: NodeId,
    /// The log start offset.
    pub start: Offset,
    /// The log end offset in memory. Keeps its last value after the process has ended.
    pub end: Offset,
    /// The end of what survives a crash of the process.
    pub written: Offset,
    /// The end of what survives a power loss.
    pub flushed: Offset,
    /// Below this offset, the log is equal to the committed log.
    pub agreed: Offset,
    /// The batches from `agreed` on.
    pub tail: VecDeque<LoggedBatch>,
    /// Whether the content from `agreed` on is not known. `tail` is empty then.
    pub opaque: bool,
    /// The high watermark that the current process has reported.
    pub high_watermark: Option<Offset>,
    /// Leader or follower. `None` if the replica does not run.
    pub role: Option<ReplicaRole>,
    /// The leader epoch of its role.
    pub epoch: LeaderEpoch,
    /// Whether it lost committed records by a power loss or a new disk, and has not caught up since.
    pub lossy: bool,
    /// How it lost them, if that is known.
    pub lost_by: Option<DiskLoss>,
    /// Whether its process ended uncleanly and the replica has neither joined the ISR nor led since.
    pub unclean: bool,
    /// Whether its broker has begun to register after the unclean end, so that the controller can learn of it.
    pub returned: bool,
    /// Whether its disk has returned wrong data or ignored flushes. No protocol can detect the records lost this way.
    pub deceived: bool,
    /// Whether the machine has lost its power since the log was last recovered.
    pub lost_power: bool,
    /// Whether damage has shortened the log after an orderly shutdown, and it has not caught up since.
    pub cut_by_damage: bool,
    /// The log end before it lost records, until the log is that long again. A leader may still count the replica for
    /// the lost records.
    pub lost_to: Option<Offset>,
    /// Whether the current process has opened the log.
    pub open: bool,
    /// The replica has compacted its log up to here, or has begun to, or has copied compacted batches. Batches before this
    /// offset may have another CRC than when the leader appended them.
    pub cleaned: Offset,
    /// Batches that were truncated since the last flush. The platter may still have them.
    pub cut_off: Vec<LoggedBatch>,
    /// Whether the log was truncated and has not been flushed up to its end since.
    pub cut_since_flush: bool,
    /// The offset of the last truncation.
    cut_at: Offset,
    /// The end of the last batch below `agreed` that differs from the committed log, because its records were deleted
    /// there.
    excused: Offset,
}

impl Replica {
    /// An empty log.
    pub fn new(node: NodeId) -> Replica {
        Replica {
            node,
            start: Offset::ZERO,
            end: Offset::ZERO,
            written: Offset::ZERO,
            flushed: Offset::ZERO,
            agreed: Offset::ZERO,
            tail: VecDeque::new(),
            opaque: false,
            high_watermark: None,
            role: None,
            epoch: LeaderEpoch(0),
            lossy: false,
            lost_by: None,
            unclean: false,
            returned: false,
            deceived: false,
            lost_power: false,
            cut_by_damage: false,
            lost_to: None,
            open: false,
            cleaned: Offset::ZERO,
            cut_off: Vec::new(),
            cut_since_flush: false,
            cut_at: Offset::ZERO,
            excused: Offset::ZERO,
        }
    }

    /// Whether the log diverges from the committed log.
    pub fn parts(&self, committed_log: &CommittedLog) -> bool {
        self.departs(committed_log).is_some()
    }

    /// The first batch that differs from the committed log. `None` if there is none, or if it is not known.
    ///
    /// Batches below `CommittedLog::need_agree_from` may differ: no client can read deleted records, and a leader that
    /// has lost their epochs cannot detect the difference.
    pub(crate) fn departs(&self, committed_log: &CommittedLog) -> Option<&LoggedBatch> {
        let first = self.tail.iter().find(|entry| entry.end > committed_log.need_agree_from());
        first.filter(|first| !self.opaque && first.base < committed_log.end)
    }

    /// Whether the log contains all committed records up to `to`. Also true if the log's content is not known.
    pub fn holds(&self, committed_log: &CommittedLog, to: Offset) -> bool {
        self.opaque
            || (self.end >= to && (self.agreed >= to.min(committed_log.end) || !self.parts(committed_log)))
    }

    /// Whether it may be elected although damage has shortened its log. After an orderly shutdown it is still in sync, and
    /// nothing tells the controller of the damage. That holds also if the machine has lost its power since.
    pub(crate) fn may_lead_damaged(&self) -> bool {
        self.cut_by_damage
    }

    /// The last batch that is known.
    pub fn last(&self) -> Option<&LoggedBatch> {
        self.tail.back()
    }

    /// The batch that begins at `base`, if it lies beyond `agreed`.
    pub fn entry(&self, base: Offset) -> Option<&LoggedBatch> {
        let at = near_end::partition_point(self.tail.len(), |at| self.tail[at].base < base);
        self.tail.get(at).filter(|entry| entry.base == base)
    }

    /// Moves batches that the committed log contains from `tail` below `agreed`. A batch before the log's start may differ,
    /// because the replica no longer has it.
    pub(super) fn settle(&mut self, committed_log: &CommittedLog) {
        while let Some(first) = self.tail.front() {
            let differs = committed_log.compare(first) == Compared::Other;
            let counts = first.end > committed_log.need_agree_from().max(self.start);
            // The committed log ends inside a batch if a leader has lost all but its log start. The rest is open.
            if first.end > committed_log.end || (differs && counts) {
                return;
            }
            if differs {
                self.excused = first.end;
            } else if first.base < committed_log.cleaned
                && committed_log.at(first.base).is_some_and(|(_, crc)| crc != first.crc)
            {
                self.cleaned = self.cleaned.max(first.end);
            }
            self.agreed = first.end;
            self.tail.pop_front();
        }
    }

    pub(super) fn append(&mut self, entry: LoggedBatch, committed_log: &CommittedLog) {
        if self.opaque && entry.base < committed_log.end && committed_log.compare(&entry) == Compared::Same {
            // A follower and its leader first find the last record that they share. The leader sends what follows. So
            // the logs agree up to here again.
            self.opaque = false;
            self.tail.clear();
            self.agreed = entry.end;
        } else if !self.opaque {
            if entry.base < self.end {
                self.cut(entry.base);
            }
            self.tail.push_back(entry);
            if entry.base < committed_log.end {
                self.settle(committed_log);
            }
        }
        self.end = entry.end;
        self.in_step(committed_log);
    }

    fn in_step(&mut self, committed_log: &CommittedLog) {
        if self.lossy && !self.opaque && self.agreed >= committed_log.end {
            self.lossy = false;
            self.cut_by_damage = false;
        }
        if self.lost_to.is_some_and(|to| self.end >= to) {
            self.lost_to = None;
        }
    }

    /// Truncates the log to `to`. If that lies outside the log, the log becomes empty and starts there.
    pub(super) fn truncate(&mut self, to: Offset) {
        self.cut_since_flush = true;
        self.cut_at = to;
        if to > self.end || to < self.start {
            self.wipe(to);
            return;
        }
        self.cut(to);
        self.end = to;
        self.cleaned = self.cleaned.min(to);
        if self.agreed >= to {
            self.agreed = to;
            self.opaque = false;
        }
        self.written = self.written.min(to);
        self.flushed = self.flushed.min(to);
        self.high_watermark = self.high_watermark.map(|hw| hw.min(to));
    }

    /// Empties the log, which then starts at `start`.
    pub(super) fn wipe(&mut self, start: Offset) {
        let node = self.node;
        let (role, epoch, open) = (self.role, self.epoch, self.open);
        let (lossy, lost_by, unclean, lost_to) = (self.lossy, self.lost_by, self.unclean, self.lost_to);
        let (deceived, lost_power, returned) = (self.deceived, self.lost_power, self.returned);
        let empty = Replica { deceived, lost_power, returned, ..Replica::new(node) };
        *self = Replica {
            role,
            epoch,
            open,
            lossy,
            lost_by,
            unclean,
            lost_to,
            cut_since_flush: true,
            cut_at: start,
            ..empty
        };
        (self.start, self.end, self.agreed) = (start, start, start);
    }

    fn cut(&mut self, to: Offset) {
        while let Some(last) = self.tail.back().filter(|last| last.end > to).copied() {
            self.tail.pop_back();
            if self.cut_off.len() < 4_096 {
                self.cut_off.push(last);
            }
        }
        self.agreed = self.agreed.min(to);
    }

    /// Takes back batches that the committed log has given up and this replica still has.
    pub(super) fn keep(&mut self, given_up: &[LoggedBatch], to: Offset) {
        if self.agreed > to && self.excused > to {
            // The committed log does not tell which batches this replica has.
            self.tail.clear();
            (self.opaque, self.agreed) = (true, to);
        } else if self.agreed > to {
            for entry in given_up.iter().rev().filter(|entry| entry.end <= self.agreed) {
                self.tail.push_front(*entry);
            }
            self.agreed = to;
        }
    }

    pub(super) fn flushed_to(&mut self, end: Offset) {
        self.flushed = end;
        self.written = self.written.max(end);
        // Suppose the log had ten records and was truncated to six. A flush that ends at six may have been requested
        // before the truncation. The platter may then still have the other four.
        if end >= self.end && (end > self.cut_at || !self.cut_since_flush) {
            self.cut_off.clear();
            self.cut_since_flush = false;
        }
    }

    /// The log was recovered after a start. It contains the offsets from `start` to `end`, and `last` is the epoch and
    /// CRC of its last batch.
    pub(super) fn recovered(
        &mut self,
        start: Offset,
        end: Offset,
        last: Option<(LeaderEpoch, u32)>,
        committed_log: &CommittedLog,
    ) {
        let before = self.end;
        let truncation_was_undone = self.truncation_was_undone(end, last, committed_log);
        if end < self.end {
            self.cut(end);
            self.lossy |= self.agreed < committed_log.end;
            self.lost_to = self.lost_to.max(Some(before));
            self.lost_by = match (self.deceived, self.lost_power) {
                (true, _) => Some(DiskLoss::Deceived),
                (false, true) => Some(DiskLoss::Unflushed),
                (false, false) => None,
            };
        }
        if end > before || truncation_was_undone {
            self.revive(end);
        }
        self.start = start;
        self.end = end;
        self.written = end;
        let flushed_before = std::mem::replace(&mut self.flushed, end);
        self.open = true;
        self.lost_power = false;
        self.high_watermark = None;
        self.settle(committed_log);
        let known = self.tail.back().map_or(self.agreed, |last| last.end);
        let named = match self.tail.back() {
            Some(known) => last.is_none_or(|last| last == (known.epoch, known.crc)),
            None => {
                end == start
                    || last.is_none_or(|last| {
                        end.before().and_then(|at| committed_log.may_be(at, last)).unwrap_or(true)
                    })
            }
        };
        if known != end || !named {
            self.opaque = true;
            self.tail.clear();
            if self.deceived {
                // The disk may have returned anything that it ever had.
                self.agreed = start;
            } else if end <= before {
                self.agreed = self.agreed.min(flushed_before).min(end);
            }
        }
    }

    /// Whether the last batch of a recovered log is one that had been truncated: the truncation did not reach the
    /// platter.
    fn truncation_was_undone(
        &self,
        end: Offset,
        last: Option<(LeaderEpoch, u32)>,
        committed_log: &CommittedLog,
    ) -> bool {
        let (Some(last), Some(at)) = (last, end.before()) else { return false };
        let own = self.tail.iter().find(|entry| entry.end > at).map(|entry| (entry.epoch, entry.crc));
        let stands = match end <= self.agreed {
            true => committed_log.may_be(at, last) == Some(true),
            false => own == Some(last),
        };
        !stands && self.cut_off.iter().any(|it| it.end == end && (it.epoch, it.crc) == last)
    }

    /// Restores truncated batches that the platter still had, as far as they are remembered. Batches that were
    /// appended in their place are gone, because a file is truncated before it is written to again.
    fn revive(&mut self, end: Offset) {
        let cut_at = self.cut_off.iter().map(|batch| batch.base).min().unwrap_or(self.end);
        while self.tail.back().is_some_and(|last| last.end > cut_at) {
            self.tail.pop_back();
        }
        self.agreed = self.agreed.min(cut_at);
        let mut at = self.tail.back().map_or(self.agreed, |last| last.end);
        while at < end {
            let Some(batch) = self.cut_off.iter().find(|batch| batch.base == at && batch.end <= end).copied()
            else {
                return;
            };
            self.tail.push_back(batch);
            at = batch.end;
        }
    }
}

/// Extends the committed log to `to` with the batches of `leader`, and compares every replica with it. Calls `grown`
/// for each new committed batch.
///
/// Does nothing if the leader's own log diverges from the committed log. A check reports that.
pub(super) fn commit(
    committed_log: &mut CommittedLog,
    replicas: &mut [Replica],
    leader: NodeId,
    to: Offset,
    mut grown: impl FnMut(&LoggedBatch),
) {
    if let Some(source) = replicas.iter().find(|replica| replica.node == leader) {
        if source.parts(committed_log) {
            return;
        }
        let first = source.tail.partition_point(|entry| entry.base < committed_log.end);
        for entry in source.tail.range(first..) {
            if entry.end > to {
                break;
            }
            grown(entry);
            committed_log.push(entry);
        }
    }
    for replica in replicas {
        replica.settle(committed_log);
        replica.in_step(committed_log);
    }
}

/// Shortens the committed log to what `leader` has, because the leader's log now counts, whether its election was
/// lawful or not. Returns the new end, or `None` if nothing was given up.
///
/// If the leader's content is not known, only its end counts, and only if `conceded` is true, which means that the
/// election was unclean. After a lying disk the content is uncertain as well; then only the part that is known to
/// agree remains.
///
/// Other replicas may still have the batches that are given up, and may commit them again. `transactions` are those of
/// the committed log.
pub(super) fn give_up(
    committed_log: &mut CommittedLog,
    transactions: &LoggedTransactions,
    replicas: &mut [Replica],
    leader: NodeId,
    conceded: bool,
) -> Option<Offset> {
    let source = replicas.iter_mut().find(|replica| replica.node == leader)?;
    source.settle(committed_log);
    let unknown = source.opaque && !source.deceived;
    let to = if unknown { source.end } else { source.agreed };
    if to >= committed_log.end || (unknown && !conceded) {
        return None;
    }
    let mut gone = committed_log.cut(to);
    gone.iter_mut().for_each(|batch| transactions.describe(batch));
    for replica in replicas {
        replica.keep(&gone, to);
        replica.lossy = replica.lossy && replica.agreed < to;
    }
    Some(to)
}

#[cfg(test)]
mod tests;
