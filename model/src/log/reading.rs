//! Reading a log from an offset, and searching it by timestamp.
//!
//! The newest batches are in memory. Older ones need a *cold* read: a disk request of limited size, whose
//! answer comes later. The CRC of each batch is checked then, because a disk may lose bits.
//!
//! As in Kafka, damage affects only those who ask for the damaged records. A read that begins in a damaged batch is
//! refused with `CorruptMessage`, and one that begins behind it succeeds. Records that are not in the file at all are
//! skipped, like those that the cleaner has removed.

use super::{
    ColdRead, ColdReadResult, FinishedColdRead, FoundRecord, Log, LogRead, TimeLookup,
    damage::{NextBatch, next_batch},
    segment::Segment,
    underway::DiskPurpose,
};
use crate::{
    disk::{DiskOp, DiskTag, DiskWork, Extent, FileKind},
    museum::Bug,
    protocol::ErrorCode,
    record::{
        batch::{Batch, Batches},
        codec::BatchError,
    },
    time::Timestamp,
    units::Offset,
};

/// How many bytes one step of a search by timestamp reads.
const SEARCH_BYTES: u64 = 64 << 10;

/// The purpose of a cold read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReadRequest {
    Batches {
        from: Offset,
        bound: Offset,
        max_bytes: u32,
        min_one: bool,
        for_consumer: bool,
    },
    /// Finds the first record in a segment whose offset is at least `lowest` and whose timestamp is `time` or later.
    Time {
        from: Offset,
        lowest: Offset,
        bound: Offset,
        time: Timestamp,
    },
}

impl ReadRequest {
    fn from(&self) -> Offset {
        match self {
            ReadRequest::Batches { from, .. } | ReadRequest::Time { from, .. } => *from,
        }
    }

    /// How many bytes the first read of a segment asks for.
    fn len(&self, index_interval: u32) -> u64 {
        match self {
            // The index finds a position at most one index interval before the batch.
            ReadRequest::Batches { max_bytes, .. } => u64::from(*max_bytes) + 2 * u64::from(index_interval),
            ReadRequest::Time { .. } => SEARCH_BYTES,
        }
    }
}

/// A cold read that is running.
#[derive(Clone, Debug)]
pub(super) struct PendingRead {
    tag: DiskTag,
    waiter: u64,
    request: ReadRequest,
    segment: Offset,
    at: u64,
    len: u64,
    /// The log was truncated in the meantime, so the bytes may not belong to it any more.
    truncated: bool,
    /// The segment was cleaned in the meantime, so its batches are at other positions.
    cleaned: bool,
    /// What is wrong with the batch right before `at`, if it is damaged.
    damaged: Option<BatchDamage>,
}

/// Why a batch in a file cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BatchDamage {
    /// The file ends too early.
    Incomplete,
    /// It does not match its checksum, or its header is impossible.
    Corrupt,
}

/// The next step of a cold read, after some bytes have been read.
enum ReadStep {
    Answer(ColdReadResult),
    /// A batch that is needed is incomplete: read `len` bytes at `at`.
    Read {
        at: u64,
        len: u64,
        damaged: Option<BatchDamage>,
    },
    /// The segment has ended. A read of batches continues in the next one.
    NextSegment,
}

impl Log {
    /// Reads whole batches, from the one that contains `from` up to `bound`, and no more than `max_bytes`.
    /// With `min_one` the first batch is returned whatever its size.
    ///
    /// A batch that reaches past `bound` is not returned. Refuses an offset outside the log with
    /// `OffsetOutOfRange`, and every read while [a truncation is reading the disk](Log::is_truncating) with
    /// `ReplicaNotAvailable`.
    pub fn read(
        &self,
        from: Offset,
        bound: Offset,
        max_bytes: u32,
        min_one: bool,
    ) -> Result<LogRead, ErrorCode> {
        self.read_for(false, from, bound, max_bytes, min_one)
    }

    /// As [`read`](Log::read). With `for_consumer`, the batches do not begin with a placeholder of the cleaner.
    ///
    /// Kafka has no batch there, and goes on to the next segment. librdkafka takes a response without any record for a
    /// batch that is too large. Followers need the placeholders: a segment ends with its last batch.
    pub fn read_for(
        &self,
        for_consumer: bool,
        from: Offset,
        bound: Offset,
        max_bytes: u32,
        min_one: bool,
    ) -> Result<LogRead, ErrorCode> {
        if from < self.start || from > self.end {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        if self.is_truncating() {
            return Err(ErrorCode::ReplicaNotAvailable);
        }
        if from >= bound || from == self.end {
            return Ok(LogRead::Batches(Batches::new()));
        }
        let Some(cached) = self.tail.from(from) else {
            return Ok(LogRead::Cold(ColdRead(ReadRequest::Batches {
                from,
                bound,
                max_bytes,
                min_one,
                for_consumer,
            })));
        };
        let (mut batches, mut size) = (Batches::new(), 0);
        let cached = cached.map(|cached| &cached.batch);
        for batch in cached.skip_while(|batch| for_consumer && is_passed_over(batch, bound)) {
            size += batch.size();
            let fits = size <= max_bytes as usize || (min_one && batches.is_empty());
            if batch.end_offset() > bound || !fits {
                break;
            }
            batches.push(batch.clone());
        }
        Ok(LogRead::Batches(batches))
    }

    /// How many bytes lie between `from` and a greater `bound`. `None` if `from` is in an earlier segment than the last
    /// record before `bound`.
    ///
    /// The positions of batches that are not in memory come from the index. Each may add up to `index.interval.bytes`.
    pub fn bytes_between(&self, from: Offset, bound: Offset) -> Option<u32> {
        let segment = &self.segments[self.segment_of(from)];
        if bound > segment.end {
            return None;
        }
        let cached = |offset| Some(self.tail.from(offset)?.next()?.position);
        let start = cached(from).unwrap_or_else(|| segment.position_before(from));
        let end = segment.position_of(bound).or_else(|| cached(bound)).unwrap_or_else(|| {
            segment.position_before(bound).saturating_add(self.config.index_interval_bytes).min(segment.size)
        });
        Some(end.saturating_sub(start))
    }

    /// Finds the first record whose timestamp is `time` or later (KIP-79). The result is `None` if that
    /// record is not below `bound`.
    ///
    /// As in Kafka, only the first segment that may have such a record is searched (`UnifiedLog.searchOffsetInLocalLog`).
    /// Suppose its late records are all before the log start, or the cleaner has removed them and left an empty batch:
    /// then the result is `None`, even if a later segment has such a record.
    pub fn find_time(&self, time: Timestamp, bound: Offset) -> TimeLookup {
        // BUG(time-search-skips-exact-time, none: a mutant): looks for a later time.
        let time = if self.museum.has(Bug::TimeSearchSkipsExactTime) { Timestamp(time.0 + 1) } else { time };
        let is_late = |segment: &&Segment| segment.newest_time().is_some_and(|newest| newest >= time);
        match self.segments.iter().find(is_late) {
            Some(segment) => self.search_segment(segment, self.start, time, bound),
            None => TimeLookup::Found(None),
        }
    }

    /// Finds the first record with the greatest timestamp (KIP-734). The result is `None` if that record is
    /// not below `bound`.
    ///
    /// As in Kafka, the record may be before the log start: DeleteRecords does not change the greatest timestamp of a
    /// segment that stays.
    pub fn find_max_timestamp(&self, bound: Offset) -> TimeLookup {
        let greatest = self.segments.iter().filter_map(|segment| segment.max_timestamp).max();
        match self.segments.iter().find(|segment| greatest.is_some() && segment.max_timestamp == greatest) {
            Some(segment) => self.search_segment(segment, segment.base, greatest.unwrap_or_default(), bound),
            None => TimeLookup::Found(None),
        }
    }

    /// Finds the first record of `segment` whose offset is at least `lowest` and whose timestamp is `time` or later.
    fn search_segment(
        &self,
        segment: &Segment,
        lowest: Offset,
        time: Timestamp,
        bound: Offset,
    ) -> TimeLookup {
        let from = segment.offset_before(time).max(lowest);
        if from >= segment.end {
            return TimeLookup::Found(None);
        }
        let Some(cached) = self.tail.from(from) else {
            return TimeLookup::Cold(ColdRead(ReadRequest::Time { from, lowest, bound, time }));
        };
        let batches = cached.map(|cached| &cached.batch).take_while(|it| it.base_offset() < segment.end);
        let mut found = batches.filter_map(|batch| record_at(time, lowest, batch));
        TimeLookup::Found(found.next().filter(|found| found.offset < bound))
    }

    /// Begins a read from the disk. A later [`LogProgress`](super::LogProgress) has the result, with `waiter`.
    pub fn begin_cold(&mut self, read: ColdRead, waiter: u64, disk: &mut DiskWork) {
        let ColdRead(request) = read;
        let segment = &self.segments[self.segment_of(request.from())];
        let at = u64::from(segment.position_before(request.from()));
        let len = request.len(self.config.index_interval_bytes);
        let segment = segment.base;
        let (tag, truncated, cleaned, damaged) = (DiskTag(0), false, false, None);
        let pending = PendingRead { tag, waiter, request, segment, at, len, truncated, cleaned, damaged };
        self.send_cold_read(pending, disk);
    }

    fn send_cold_read(&mut self, pending: PendingRead, disk: &mut DiskWork) {
        let pending = PendingRead { tag: self.disk_queue.tag(DiskPurpose::Read), ..pending };
        let file = self.file(FileKind::Segment(pending.segment));
        let op = DiskOp::Read { at: pending.at, len: pending.len };
        self.disk_queue.ask(pending.tag, file, op, disk);
        self.cold_reads.push(pending);
    }

    fn take_pending(&mut self, tag: DiskTag) -> Option<PendingRead> {
        let at = self.cold_reads.iter().position(|pending| pending.tag == tag)?;
        Some(self.cold_reads.swap_remove(at))
    }

    /// The log is truncated: running cold reads end with an error, and the reader asks again.
    pub(super) fn invalidate_cold_reads(&mut self) {
        self.cold_reads.iter_mut().for_each(|pending| pending.truncated = true);
    }

    /// The segments with these base offsets were rewritten into one: cold reads of them start over.
    pub(super) fn restart_cold_reads(&mut self, bases: &[Offset]) {
        let cleaned = |pending: &&mut PendingRead| bases.contains(&pending.segment);
        self.cold_reads.iter_mut().filter(cleaned).for_each(|pending| pending.cleaned = true);
    }

    /// The file of a cold read was deleted before it was read.
    pub(super) fn cold_read_file_missing(&mut self, tag: DiskTag) -> Option<FinishedColdRead> {
        let pending = self.take_pending(tag)?;
        Some(FinishedColdRead { waiter: pending.waiter, answer: Err(ErrorCode::OffsetOutOfRange) })
    }

    /// Continues a cold read after a disk reply. Returns the answer once it is complete.
    pub(super) fn cold_read(
        &mut self,
        tag: DiskTag,
        read: Extent,
        disk: &mut DiskWork,
    ) -> Option<FinishedColdRead> {
        let pending = self.take_pending(tag)?;
        let waiter = pending.waiter;
        if pending.truncated {
            return Some(FinishedColdRead { waiter, answer: Err(ErrorCode::OffsetOutOfRange) });
        }
        if pending.cleaned {
            self.begin_cold(ColdRead(pending.request), waiter, disk);
            return None;
        }
        let next = match pending.request {
            ReadRequest::Batches { .. } => self.collect(&pending, read),
            ReadRequest::Time { .. } => self.search(&pending, read),
        };
        let answer = match next {
            Ok(ReadStep::Answer(answer)) => Ok(answer),
            Err(error) => Err(error),
            Ok(ReadStep::Read { at, len, damaged }) => {
                self.send_cold_read(PendingRead { at, len, damaged, ..pending }, disk);
                return None;
            }
            Ok(ReadStep::NextSegment) => match pending.request {
                ReadRequest::Time { .. } => Ok(ColdReadResult::Time(None)),
                ReadRequest::Batches { .. } => {
                    let mut later = self.segments.iter().filter(|segment| segment.base > pending.segment);
                    if let Some(segment) = later.find(|segment| !segment.is_empty()) {
                        let (segment, at) = (segment.base, 0);
                        let len = pending.request.len(self.config.index_interval_bytes);
                        let next = PendingRead { segment, at, len, damaged: None, ..pending };
                        self.send_cold_read(next, disk);
                        return None;
                    }
                    Ok(ColdReadResult::Batches(Batches::new()))
                }
            },
        };
        Some(FinishedColdRead { waiter, answer })
    }

    fn collect(&self, pending: &PendingRead, mut read: Extent) -> Result<ReadStep, ErrorCode> {
        let ReadRequest::Batches { from, bound, max_bytes, min_one, for_consumer } = pending.request else {
            return Err(ErrorCode::UnknownServerError);
        };
        let (total, mut damaged) = (read.len() as u64, pending.damaged);
        let (mut batches, mut size) = (Batches::new(), 0);
        loop {
            let at = pending.at + (total - read.len() as u64);
            let batch = match read.take_batch() {
                Ok(batch) => batch,
                // Only the first batch must be complete. The next fetch reads the rest.
                Err(_) if !batches.is_empty() => break,
                Err(error) => match self.skip_damage(pending, at, error, &mut read, &mut damaged)? {
                    Some(step) => return Ok(step),
                    None => continue,
                },
            };
            let is_behind_damage = damaged.take().is_some();
            if batch.end_offset() <= from {
                continue;
            }
            if is_behind_damage && batch.base_offset() > from {
                return Err(ErrorCode::CorruptMessage);
            }
            if for_consumer && batches.is_empty() && is_passed_over(&batch, bound) {
                continue;
            }
            size += batch.size();
            let fits = size <= max_bytes as usize || (min_one && batches.is_empty());
            if batch.end_offset() > bound || !fits {
                break;
            }
            batches.push(batch);
        }
        Ok(ReadStep::Answer(ColdReadResult::Batches(batches)))
    }

    fn search(&self, pending: &PendingRead, mut read: Extent) -> Result<ReadStep, ErrorCode> {
        let ReadRequest::Time { lowest, bound, time, .. } = pending.request else {
            return Err(ErrorCode::UnknownServerError);
        };
        let (total, mut damaged) = (read.len() as u64, pending.damaged);
        loop {
            let at = pending.at + (total - read.len() as u64);
            let batch = match read.take_batch() {
                Ok(batch) => batch,
                Err(error) => match self.skip_damage(pending, at, error, &mut read, &mut damaged)? {
                    Some(step) => return Ok(step),
                    None => continue,
                },
            };
            damaged = None;
            if let Some(found) = record_at(time, lowest, &batch) {
                return Ok(ReadStep::Answer(ColdReadResult::Time(
                    Some(found).filter(|found| found.offset < bound),
                )));
            }
        }
    }

    /// Continues where no whole batch begins at the position `at`. Either the read has ended there, or the segment, or a
    /// batch is damaged: then notes in `damaged` what is wrong. Moves `read` to the next whole batch, and returns `None`. If
    /// `read` has none, returns what to do next.
    fn skip_damage(
        &self,
        pending: &PendingRead,
        at: u64,
        error: BatchError,
        read: &mut Extent,
        damaged: &mut Option<BatchDamage>,
    ) -> Result<Option<ReadStep>, ErrorCode> {
        let segment = &self.segments[self.segment_of(pending.segment)];
        // If fewer bytes came than were asked for, the file has no more.
        let is_full = at + read.len() as u64 == pending.at + pending.len;
        let left = if is_full { u64::from(segment.size).saturating_sub(at) } else { read.len() as u64 };
        if left == 0 {
            return Ok(Some(ReadStep::NextSegment));
        }
        if let BatchError::Incomplete { needs } = error
            && needs as u64 <= left
            && is_full
        {
            let len = (needs as u64).max(pending.request.len(self.config.index_interval_bytes));
            return Ok(Some(ReadStep::Read { at, len, damaged: *damaged }));
        }
        let is_incomplete = matches!(error, BatchError::Incomplete { .. });
        let damage = if is_incomplete { BatchDamage::Incomplete } else { BatchDamage::Corrupt };
        // Behind a damaged batch, most positions are inside it.
        let damage = *damaged.get_or_insert(damage);
        let bytes = read.to_bytes();
        match next_batch(&bytes, left, segment.base..segment.end) {
            NextBatch::At(position) => {
                *read = bytes.slice(position..).into();
                Ok(None)
            }
            NextBatch::Unknown { position, needs } => {
                let len = needs.max(pending.request.len(self.config.index_interval_bytes));
                Ok(Some(ReadStep::Read { at: at + position as u64, len, damaged: Some(damage) }))
            }
            // As in Kafka, the segment ends before an incomplete batch, and the log goes on in the next one.
            NextBatch::Nothing if damage == BatchDamage::Incomplete => Ok(Some(ReadStep::NextSegment)),
            NextBatch::Nothing => match pending.request {
                ReadRequest::Batches { .. } => Err(ErrorCode::CorruptMessage),
                ReadRequest::Time { .. } => Ok(Some(ReadStep::NextSegment)),
            },
        }
    }
}

/// Whether a consumer gets the next batch in place of this one.
fn is_passed_over(batch: &Batch, bound: Offset) -> bool {
    batch.is_placeholder() && batch.end_offset() < bound
}

/// The first record of `batch` whose offset is at least `lowest` and whose timestamp is `time` or later.
///
/// If the records cannot be decompressed, this is the batch's first record: a consumer that starts there misses
/// nothing.
fn record_at(time: Timestamp, lowest: Offset, batch: &Batch) -> Option<FoundRecord> {
    if batch.header().max_timestamp < time || batch.end_offset() <= lowest {
        return None;
    }
    let mut records = batch.decode_records().peekable();
    if batch.is_compressed() && records.peek().is_some_and(Result::is_err) {
        let offset = batch.base_offset().max(lowest);
        let timestamp = batch.header().max_timestamp;
        return Some(FoundRecord { offset, timestamp, epoch: batch.leader_epoch() });
    }
    let mut records = records.map_while(Result::ok);
    let record = records.find(|record| record.timestamp >= time && record.offset >= lowest)?;
    Some(FoundRecord { offset: record.offset, timestamp: record.timestamp, epoch: batch.leader_epoch() })
}
