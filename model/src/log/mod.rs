//! The log of one replica: its segments, where it starts, and how far it is appended, written and flushed.
//!
//! A [`Log`] has a start and three ends:
//!
//! - *Appended* ([`Log::end`]): records in memory.
//! - *Written* ([`Log::written`]): records in the page cache. They survive a crash of the process.
//! - *Flushed* ([`Log::flushed`]): records on the disk after an `fsync`. They survive a power failure.
//!
//! `start <= flushed <= written <= end` always holds. A partition acknowledges and replicates only what is
//! *written*, the metadata quorum only what is *flushed*.
//!
//! The owner of a log is a partition or the metadata quorum. It
//!
//! 1. creates the log with [`Log::create`], or reads it back with [`recovery::LogLoader`];
//! 2. appends with [`Log::append_leader`] or [`Log::append_follower`]. A batch is in memory at once, and a
//!    disk request writes it. A new leader calls [`Log::assign_epoch`] at its election;
//! 3. passes every disk reply for the log's directory to [`Log::on_disk`]. The returned [`LogProgress`] says
//!    whether *written* or *flushed* moved, and brings the result of a cold read;
//! 4. reads with [`Log::read`]. Batches that are no longer in memory need [`Log::begin_cold`], whose answer
//!    comes in a later [`LogProgress`];
//! 5. calls [`Log::tick`] at [`Log::deadline`], [`Log::retain`] from its retention timer,
//!    [`Log::flush_if_due`] from its log flusher, and [`Log::clean`] from its cleaner when [`Log::cleanable`]
//!    finds work;
//! 6. ends with [`Log::close`], and writes the clean-shutdown marker once [`Log::is_closed`].
//!
//! An error from `on_disk` means that the disk failed. The log cannot be used any more, and its node halts.

pub use crate::record::{batch, codec};

// Its state.
pub mod config;
mod segment;
mod tail;
pub mod epochs;
pub mod producers;
pub mod transactions;
pub mod markers;

// The operations on it.
mod appending;
mod reading;
mod truncation;
mod retention;
mod compaction;
mod storing;
mod underway;
mod damage;
mod hidden_aborts;
pub mod recovery;
pub mod checkpoints;

#[cfg(test)]
pub mod testing;
#[cfg(test)]
mod tests;

use alloc::{collections::VecDeque, vec::Vec};
use core::ops::Range;

pub use self::{compaction::Cleanable, segment::Segment};
use self::{
    config::LogConfig, epochs::EpochHistory, producers::Producers, tail::Tail,
    transactions::EndedTransaction, underway::DiskQueue,
};
use crate::{
    disk::{DiskWork, FileName},
    duty::{Audit, duty},
    museum::{Bug, Museum},
    protocol::{ErrorCode, transactions::AbortedTransaction},
    record::batch::{Batch, Batches},
    time::{Instant, Now, Timestamp},
    units::{LeaderEpoch, Offset, TopicPartition},
};

/// The result of an append by a leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AppendResult {
    /// The batch was appended at these offsets.
    New(Range<Offset>),
    /// An idempotent producer sent the batch again: it already has these offsets (KIP-98). The log is
    /// unchanged.
    Duplicate(Range<Offset>),
}

/// The result of [`Log::read`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogRead {
    /// Whole batches. The first one may begin before the offset asked for. Empty if nothing lies below the
    /// bound.
    Batches(Batches),
    /// The records are on the disk only: pass this to [`Log::begin_cold`].
    Cold(ColdRead),
}

/// A read that needs the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ColdRead(reading::ReadRequest);

/// A record that was found by its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundRecord {
    /// The record's offset.
    pub offset: Offset,
    /// The record's timestamp.
    pub timestamp: Timestamp,
    /// The leader epoch of its batch.
    pub epoch: LeaderEpoch,
}

/// The result of a search by timestamp.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TimeLookup {
    /// The first record that is late enough; `None` if there is none.
    Found(Option<FoundRecord>),
    /// The search needs the disk: pass this to [`Log::begin_cold`].
    Cold(ColdRead),
}

/// The result of a cold read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ColdReadResult {
    /// The answer to a [`Log::read`].
    Batches(Batches),
    /// The answer to a [`Log::find_time`].
    Time(Option<FoundRecord>),
}

/// A cold read that has ended. Every cold read that was begun ends in one of these.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FinishedColdRead {
    /// The `waiter` that was passed to [`Log::begin_cold`].
    pub waiter: u64,
    /// The result. `CorruptMessage` if the disk lost bits; `OffsetOutOfRange` if the log was truncated or the
    /// records were deleted in the meantime.
    pub answer: Result<ColdReadResult, ErrorCode>,
}

/// The changes that a disk reply has brought about.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogProgress {
    /// [`Log::written`] has moved.
    pub written: bool,
    /// [`Log::flushed`] has moved.
    pub flushed: bool,
    /// The result of a cold read, if one has ended.
    pub cold: Option<FinishedColdRead>,
    /// A truncation that had to read the disk has ended, so [`Log::is_truncating`] is false again. All
    /// remaining records are written and flushed.
    pub truncated: bool,
    /// A cleaning has finished or was given up, so [`Log::is_cleaning`] is false again.
    pub cleaned: bool,
}

/// One replica's log.
#[derive(Clone, Debug)]
pub struct Log {
    partition: TopicPartition,
    config: LogConfig,
    museum: Museum,
    start: Offset,
    end: Offset,
    written: Offset,
    flushed: Offset,
    epochs: EpochHistory,
    producers: Producers,
    /// Oldest first, each beginning at the end of the one before. New batches go into the last. Never empty.
    segments: Vec<Segment>,
    tail: Tail,
    disk_queue: DiskQueue,
    /// When the log was last flushed, or was opened; `flush.ms` counts from it.
    last_flush: Instant,
    /// Deleted files, each with the time at which it is removed (`file.delete.delay.ms`).
    deleted_files: VecDeque<(Instant, Vec<FileName>)>,
    cold_reads: Vec<reading::PendingRead>,
    /// A truncation to an offset before the batches in memory. It reads the disk to find the position.
    truncating: Option<truncation::Truncating>,
    compaction: compaction::Compaction,
    /// [`Log::close`] was called while a truncation was reading the disk. The log closes after the truncation.
    close_after_truncation: bool,
    stale_index: Option<recovery::shifted::StaleIndex>,
    /// Only for `lso-before-apply`: the last two high watermarks. The older one tells how far transactions are known.
    processed: (Offset, Offset),
}

/// A log that was deleted while its disk requests were running.
#[derive(Clone, Copy, Debug)]
pub struct DeletedLog {
    partition: TopicPartition,
    last_tag: u64,
}

impl Log {
    /// An empty log that begins at `start`. Asks the disk to create its files.
    pub fn create(
        partition: TopicPartition,
        config: LogConfig,
        start: Offset,
        now: Now,
        museum: Museum,
        disk: &mut DiskWork,
    ) -> Log {
        Log::of_segments(partition, config, museum, alloc::vec![Segment::new(start)]).created(now, disk)
    }

    /// An empty log in the place of a deleted one. It does not take the replies to that one's requests for its own.
    pub fn replace(
        deleted: DeletedLog,
        config: LogConfig,
        now: Now,
        museum: Museum,
        disk: &mut DiskWork,
    ) -> Log {
        let mut log =
            Log::of_segments(deleted.partition, config, museum, alloc::vec![Segment::new(Offset::ZERO)]);
        log.disk_queue.continue_after(deleted.last_tag);
        log.created(now, disk)
    }

    fn created(mut self, now: Now, disk: &mut DiskWork) -> Log {
        self.last_flush = now.monotonic;
        self.save_partition_metadata(disk);
        self.create_segment_file(disk);
        self
    }

    /// A log of `segments` that are completely on the disk.
    fn of_segments(
        partition: TopicPartition,
        config: LogConfig,
        museum: Museum,
        segments: Vec<Segment>,
    ) -> Log {
        let start = segments.first().expect("a log always has a segment").base;
        let end = segments.last().expect("a log always has a segment").end;
        Log {
            partition,
            config,
            museum,
            start,
            end,
            written: end,
            flushed: end,
            epochs: EpochHistory::new(),
            producers: Producers::new(end),
            segments,
            tail: Tail::default(),
            disk_queue: DiskQueue::new(end),
            last_flush: Instant::ZERO,
            deleted_files: VecDeque::new(),
            cold_reads: Vec::new(),
            truncating: None,
            compaction: compaction::Compaction::default(),
            close_after_truncation: false,
            stale_index: None,
            processed: (end, end),
        }
    }

    /// The partition that the log belongs to.
    pub fn partition(&self) -> TopicPartition {
        self.partition
    }

    /// The first offset that may be read (`logStartOffset`).
    pub fn start(&self) -> Offset {
        self.start
    }

    /// One past the last appended record (`logEndOffset`).
    pub fn end(&self) -> Offset {
        self.end
    }

    /// One past the last record in the page cache.
    pub fn written(&self) -> Offset {
        self.written
    }

    /// One past the last record that survives a power failure.
    pub fn flushed(&self) -> Offset {
        self.flushed
    }

    /// The latest leader epoch: that of the last record, or of an election after it.
    pub fn last_epoch(&self) -> Option<LeaderEpoch> {
        self.epochs.latest()
    }

    /// The start offset of each leader epoch.
    pub fn epochs(&self) -> &EpochHistory {
        &self.epochs
    }

    /// The sequences of idempotent producers.
    pub fn producers(&self) -> &Producers {
        &self.producers
    }

    /// The last stable offset below `high_watermark`: all transactions that began before it have ended, and their
    /// markers are committed. A `read_committed` consumer reads up to here.
    pub fn last_stable_offset(&self, high_watermark: Offset) -> Offset {
        let mut unstable = self.producers.transactions.first_unstable(high_watermark);
        // BUG(lso-before-apply, Redpanda #10097): does not know yet which transactions the newest committed records
        // belong to.
        if self.museum.has(Bug::LsoBeforeApply) {
            unstable.take_if(|first| *first >= self.processed.0);
        }
        let stable = unstable.map(|first| if first < self.start { self.first_batch() } else { first });
        stable.map_or(high_watermark, |offset| offset.min(high_watermark))
    }

    /// The offset of the first batch that is not deleted completely. DeleteRecords can move the log start into the middle
    /// of a batch. If that batch is no longer in memory, this is the log start.
    fn first_batch(&self) -> Offset {
        let mut kept = self.tail.from(self.start).into_iter().flatten();
        kept.next().map_or(self.start, |first| first.batch.base_offset().min(self.start))
    }

    /// All aborted transactions, ordered by their markers.
    pub fn aborted(&self) -> impl Iterator<Item = &EndedTransaction> {
        self.segments.iter().flat_map(|segment| &segment.aborted)
    }

    /// The aborted transactions that may have records from `from` up to `to`, ordered by their first offset.
    pub fn aborted_between(&self, from: Offset, to: Offset) -> Vec<AbortedTransaction> {
        let among = self.aborted().filter(|it| it.last >= from && it.first < to);
        let mut aborted: Vec<_> =
            among.map(|it| AbortedTransaction { producer: it.producer, first_offset: it.first }).collect();
        aborted.sort_by_key(|it| it.first_offset);
        aborted
    }

    /// The high watermark has moved. Returns the last stable offset if it has moved, too. `None` for a log without
    /// transactions.
    pub fn committed_to(&mut self, high_watermark: Offset) -> Option<Offset> {
        self.processed = (self.processed.1, high_watermark);
        self.producers.transactions.committed_to(high_watermark)
    }

    /// The sequences of idempotent producers, to verify their transactions.
    pub fn producers_mut(&mut self) -> &mut Producers {
        &mut self.producers
    }

    /// The settings.
    pub fn config(&self) -> &LogConfig {
        &self.config
    }

    /// Changes the settings. Decisions already made, such as the deletion of a segment, stand.
    pub fn reconfigure(&mut self, config: LogConfig) {
        self.config = config;
    }

    /// The size of all segments on disk, in bytes.
    pub fn size(&self) -> u64 {
        self.segments.iter().map(|segment| u64::from(segment.size)).sum()
    }

    /// The base offset of each segment, oldest first.
    pub fn segments(&self) -> impl Iterator<Item = Offset> {
        self.segments.iter().map(|segment| segment.base)
    }

    /// The segments, the oldest first. For checks.
    pub fn whole_segments(&self) -> &[Segment] {
        &self.segments
    }

    /// The leader epoch and the CRC of the last batch; `None` for an empty log, and while they are not known
    /// after a truncation.
    pub fn last_batch(&self) -> Option<(LeaderEpoch, u32)> {
        let cached = self.tail.last().map(|batch| (batch.header().leader_epoch, batch.header().crc));
        let known = || self.active().filter(|s| !s.is_empty() && s.last_crc != 0);
        cached.or_else(|| known().map(|s| (s.last_epoch, s.last_crc)))
    }

    /// The newest batches, as far as they are in memory, oldest first.
    pub fn cached(&self) -> impl DoubleEndedIterator<Item = &Batch> {
        self.tail.iter().map(|cached| &cached.batch)
    }

    /// Whether a truncation is still reading the disk to find its place. Until it ends, appends and reads are
    /// refused.
    pub fn is_truncating(&self) -> bool {
        self.truncating.is_some()
    }

    /// The active segment, which new batches go into.
    pub fn active(&self) -> Option<&Segment> {
        self.segments.last()
    }

    /// The index of the segment that holds `offset`, or of the last segment before it.
    fn segment_of(&self, offset: Offset) -> usize {
        self.segments.partition_point(|segment| segment.base <= offset).saturating_sub(1)
    }

    pub(crate) fn audit(&self) -> Audit {
        duty!(
            "end the disk operations of a log",
            self.cold_reads.is_empty() && (self.disk_queue.is_idle() || self.disk_queue.is_deleting())
        );
        duty!(
            "keep the ends of a log in order",
            self.flushed <= self.written && self.flush_requested() <= self.end
        );
        self.tail.audit(self.end)
    }
}
