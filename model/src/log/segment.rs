//! One segment of a log, with its offset index and its time index.
//!
//! Both indexes have at most one entry for every `index.interval.bytes`. They are kept in memory. When a full
//! segment has been flushed, they are written to their files. Entries have Kafka's format. After them comes a
//! *seal* of Trial's own: the length and the end of the segment at that time. If the length matches the
//! segment's file, recovery does not need to read the segment. The seal of the time index has the first and the
//! greatest timestamp. If no record has a timestamp, the greatest one is the time of the last change with all bits
//! inverted, which is negative.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{markers::decode_aborted, transactions::EndedTransaction};
use crate::{
    record::{batch::Batch, crc32c::crc32c},
    time::Timestamp,
    units::{LeaderEpoch, Offset, RecordCount},
};

/// One segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Segment {
    /// Its first possible offset, which is also its file name.
    pub base: Offset,
    /// One past its last record.
    pub end: Offset,
    /// The size of its file in bytes.
    pub size: u32,
    /// The greatest timestamp of its first batch; `segment.ms` counts from it. Negative if those records have no
    /// timestamp.
    pub first_timestamp: Option<Timestamp>,
    /// Its greatest timestamp. Negative if no record has a timestamp.
    pub max_timestamp: Option<Timestamp>,
    /// When the segment got its first batch, or was opened after a restart. Only used for records without a timestamp.
    pub created: Timestamp,
    /// When the segment last changed. Only used for records without a timestamp.
    pub modified: Timestamp,
    /// The leader epoch of its last batch.
    pub last_epoch: LeaderEpoch,
    /// The CRC of its last batch; 0 while it is not known after a truncation.
    pub last_crc: u32,
    /// Whether its file name is durable, or the directory sync for it has been requested.
    pub in_directory: bool,
    /// Whether its index files are on the disk, or are being written.
    pub sealed: bool,
    /// Whether offsets are missing between its batches, because the cleaner removed records here or on the
    /// leader. None are missing at its end: a segment ends where the next one begins.
    pub gaps: bool,
    /// The aborted transactions whose markers are here, in the order of the markers.
    pub aborted: Vec<EndedTransaction>,
    index: Vec<(u32, u32)>,
    times: Vec<(Timestamp, u32)>,
    since_entry: u32,
}

/// What an offset index says about its segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndexedSegment {
    /// One past its last record.
    pub end: Offset,
    /// The size of its file in bytes.
    pub size: u64,
    /// The relative offset and the position in its last entry.
    pub last_entry: Option<(u32, u32)>,
}

impl Segment {
    /// An empty segment.
    pub fn new(base: Offset) -> Segment {
        Segment {
            base,
            end: base,
            size: 0,
            first_timestamp: None,
            max_timestamp: None,
            created: Timestamp(0),
            modified: Timestamp(0),
            last_epoch: LeaderEpoch(0),
            last_crc: 0,
            in_directory: false,
            sealed: false,
            gaps: false,
            aborted: Vec::new(),
            index: Vec::new(),
            times: Vec::new(),
            since_entry: 0,
        }
    }

    /// Adds a batch to the indexes. Returns its position in the file.
    pub fn append(&mut self, batch: &Batch, index_interval: u32) -> u32 {
        let (at, header) = (self.size, batch.header());
        if self.since_entry > index_interval {
            self.index.push((self.relative(header.base_offset), at));
            if let Some(max) = self.max_timestamp.filter(|max| self.times.last().is_none_or(|t| t.0 < *max)) {
                self.times.push((max, self.relative(header.base_offset)));
            }
            self.since_entry = 0;
        }
        self.gaps |= header.base_offset != self.end;
        self.since_entry += batch.size() as u32;
        self.size += batch.size() as u32;
        self.end = batch.end_offset();
        self.first_timestamp.get_or_insert(header.max_timestamp);
        self.max_timestamp = self.max_timestamp.max(Some(header.max_timestamp));
        self.last_epoch = header.leader_epoch;
        self.last_crc = header.crc;
        // Index files that were written before are out of date now.
        self.sealed = false;
        at
    }

    /// Leaves out damaged bytes: the next batch begins at `position`.
    pub fn skip_to(&mut self, position: u32) {
        self.since_entry += position - self.size;
        self.size = position;
    }

    /// Notes that records are missing at its end, up to the next segment at `next`. Its index files are out of date.
    pub fn lose_until(&mut self, next: Offset) {
        (self.end, self.gaps, self.sealed) = (next, true, false);
        // If it has lost all its records, it ages by the time of its last change.
        self.max_timestamp.get_or_insert(Timestamp(NO_TIMESTAMP));
    }

    /// Lets reads from `offset` on begin at the end of the file, behind a damaged batch.
    pub(super) fn skip_reads_from(&mut self, offset: Offset) {
        self.index.push((self.relative(offset), self.size));
    }

    fn relative(&self, offset: Offset) -> u32 {
        (offset - self.base).0 as u32
    }

    /// Whether it has no batches.
    pub fn is_empty(&self) -> bool {
        self.size == 0
    }

    /// The time by which the segment ages: its greatest timestamp. If no record has a timestamp, it is the time of the
    /// last change. `None` for an empty segment.
    pub fn newest_time(&self) -> Option<Timestamp> {
        self.max_timestamp.map(|max| if max.0 < 0 { self.modified } else { max })
    }

    /// How many milliseconds of `segment.ms` are over when a batch with this greatest timestamp arrives.
    ///
    /// The timestamps of the records count. So a log that is copied or read again rolls at the same places. The
    /// broker's clock counts only if the first batch has no timestamp.
    pub fn age(&self, now: Timestamp, batch: Timestamp) -> i64 {
        match self.first_timestamp {
            Some(first) if first.0 >= 0 => batch.0.saturating_sub(first.0),
            _ => now.0.saturating_sub(self.created.0),
        }
    }

    /// The position of a batch at or before the one that contains `offset`.
    pub fn position_before(&self, offset: Offset) -> u32 {
        let relative = self.relative(offset);
        let at = self.index.partition_point(|(entry, _)| *entry <= relative);
        at.checked_sub(1).map_or(0, |at| self.index[at].1)
    }

    /// The first offset from `offset` on that has an index entry, or else the end.
    pub(super) fn indexed_from(&self, offset: Offset) -> Offset {
        let absolute = |entry: &(u32, u32)| self.base + RecordCount(u64::from(entry.0));
        self.index.get(self.index.partition_point(|it| absolute(it) < offset)).map_or(self.end, absolute)
    }

    /// The position of the batch that begins at `offset`, or the size of the file if the segment ends there.
    /// `None` if the index has no entry for `offset`, or if offsets may be missing before that batch.
    pub fn position_of(&self, offset: Offset) -> Option<u32> {
        if offset == self.base {
            return Some(0);
        }
        if offset == self.end {
            return Some(self.size);
        }
        if self.gaps {
            return None;
        }
        let relative = self.relative(offset);
        self.index.binary_search_by_key(&relative, |(entry, _)| *entry).ok().map(|at| self.index[at].1)
    }

    /// An offset such that every record before it is older than `time`.
    pub fn offset_before(&self, time: Timestamp) -> Offset {
        // An entry holds the greatest timestamp of all records before its offset.
        let at = self.times.partition_point(|(entry, _)| *entry < time);
        at.checked_sub(1).map_or(self.base, |at| self.base + RecordCount(u64::from(self.times[at].1)))
    }

    /// Truncates the segment at offset `end`, where a batch begins at `position`. `kept` are the newest batches that
    /// stay, as far as they are in memory.
    pub fn truncate<'a>(
        &mut self,
        end: Offset,
        position: u32,
        mut kept: impl DoubleEndedIterator<Item = &'a Batch> + Clone,
    ) {
        let relative = self.relative(end);
        self.max_timestamp = self.max_timestamp_before(end, kept.clone()).or(self.max_timestamp);
        let kept = kept.next_back();
        self.index.truncate(self.index.partition_point(|(entry, _)| *entry < relative));
        self.times.truncate(self.times.partition_point(|(_, entry)| *entry < relative));
        self.since_entry = position - self.index.last().map_or(0, |(_, at)| *at).min(position);
        (self.end, self.size, self.sealed) = (end, position, false);
        self.aborted.retain(|aborted| aborted.last < end);
        self.last_crc = kept.map_or(0, |batch| batch.header().crc);
        if let Some(batch) = kept {
            self.last_epoch = batch.leader_epoch();
        }
        if position == 0 {
            (self.first_timestamp, self.max_timestamp) = (None, None);
            self.gaps = false;
        }
    }

    /// The greatest timestamp of the batches before `end`. `None` if it is not known, because neither the indexes nor
    /// `cached` cover all of these batches.
    fn max_timestamp_before<'a>(
        &self,
        end: Offset,
        cached: impl Iterator<Item = &'a Batch> + Clone,
    ) -> Option<Timestamp> {
        let relative = self.relative(end);
        // The last entry of the time index covers all batches before the last entry of the offset index.
        let times = self.times.partition_point(|(_, entry)| *entry <= relative);
        let indexed = times.checked_sub(1).map(|last| self.times[last].0);
        let entries = self.index.partition_point(|(entry, _)| *entry <= relative);
        let offset = |last: usize| self.base + RecordCount(u64::from(self.index[last].0));
        let from = entries.checked_sub(1).map_or(self.base, offset);
        let complete = from == end || cached.clone().next().is_some_and(|first| first.base_offset() <= from);
        let later = cached.filter(|batch| batch.base_offset() >= from);
        indexed.max(later.map(|batch| batch.header().max_timestamp).max()).filter(|_| complete)
    }

    /// The content of its offset index file.
    pub fn encode_index(&self) -> Bytes {
        let mut out = Vec::with_capacity(self.index.len() * 8 + 32);
        for (relative, position) in &self.index {
            out.extend_from_slice(&relative.to_be_bytes());
            out.extend_from_slice(&position.to_be_bytes());
        }
        let gaps = if self.gaps { GAPS } else { 0 };
        out.extend_from_slice(&(self.size | gaps).to_be_bytes());
        out.extend_from_slice(&self.end.0.to_be_bytes());
        out.extend_from_slice(&self.last_epoch.0.to_be_bytes());
        out.extend_from_slice(&self.last_crc.to_be_bytes());
        with_crc(out)
    }

    /// The content of its time index file.
    pub fn encode_times(&self) -> Bytes {
        let mut out = Vec::with_capacity(self.times.len() * 12 + 32);
        for (time, relative) in &self.times {
            out.extend_from_slice(&time.0.to_be_bytes());
            out.extend_from_slice(&relative.to_be_bytes());
        }
        // The timestamps of an empty segment are written as zero. `decode` ignores them.
        let max = self.max_timestamp.unwrap_or_default().0;
        out.extend_from_slice(&self.first_timestamp.unwrap_or_default().0.to_be_bytes());
        out.extend_from_slice(&(if max < 0 { !self.modified.0 } else { max }).to_be_bytes());
        if !self.aborted.is_empty() {
            out.extend_from_slice(&(self.aborted.len() as u32).to_be_bytes());
        }
        with_crc(out)
    }

    /// The end and the length of the segment according to its offset index, whatever length its file has now. `None` if
    /// the index is damaged.
    pub fn indexed(index: &[u8]) -> Option<IndexedSegment> {
        let (entries, seal) = split_seal::<20>(index)?;
        let size = u32::from_be_bytes(seal[..4].try_into().ok()?) & !GAPS;
        let end = Offset(u64::from_be_bytes(seal[4..12].try_into().ok()?));
        let last = entries.last_chunk().map(|it| u64::from_be_bytes(*it));
        let last_entry = last.map(|it| ((it >> 32) as u32, it as u32));
        Some(IndexedSegment { end, size: u64::from(size), last_entry })
    }

    /// Reads the index files of the segment `base`, whose file now has `size` bytes. `None` if they are
    /// damaged, or were written for another length. `aborted` is the index of aborted transactions, if there is one.
    pub fn decode(
        base: Offset,
        size: u64,
        index: &[u8],
        times: &[u8],
        aborted: Option<&[u8]>,
    ) -> Option<Segment> {
        let (entries, seal) = split_seal::<20>(index)?;
        let word = |bytes: &[u8]| Some(u32::from_be_bytes(bytes.try_into().ok()?));
        let long = |bytes: &[u8]| Some(u64::from_be_bytes(bytes.try_into().ok()?));
        let mut segment = Segment::new(base);
        // The number of aborted transactions stands at the end, unless it is zero.
        let mut times = without_crc(times)?;
        if times.len() % 12 == 8 {
            let (rest, count) = times.split_last_chunk::<4>()?;
            segment.aborted = decode_aborted(aborted?)?;
            if segment.aborted.len() != u32::from_be_bytes(*count) as usize {
                return None;
            }
            times = rest;
        }
        let (time_entries, time_seal) = times.split_at(times.len().checked_sub(16)?);
        let size_and_gaps = word(&seal[..4])?;
        (segment.size, segment.gaps) = (size_and_gaps & !GAPS, size_and_gaps & GAPS != 0);
        segment.end = Offset(long(&seal[4..12])?);
        segment.last_epoch = LeaderEpoch(word(&seal[12..16])?);
        segment.last_crc = word(&seal[16..20])?;
        if u64::from(segment.size) != size || segment.end < base {
            return None;
        }
        for entry in entries.as_chunks::<8>().0 {
            segment.index.push((word(&entry[..4])?, word(&entry[4..])?));
        }
        for entry in time_entries.as_chunks::<12>().0 {
            segment.times.push((Timestamp(long(&entry[..8])? as i64), word(&entry[8..])?));
        }
        if size > 0 || segment.end > base {
            segment.first_timestamp = Some(Timestamp(long(&time_seal[..8])? as i64));
            let max = long(&time_seal[8..])? as i64;
            segment.max_timestamp = Some(Timestamp(max.max(NO_TIMESTAMP)));
            segment.modified = Timestamp(if max < 0 { !max } else { 0 });
        }
        segment.since_entry = segment.size - segment.index.last().map_or(0, |(_, at)| *at).min(segment.size);
        (segment.in_directory, segment.sealed) = (true, true);
        Some(segment)
    }
}

/// Appends the CRC of `out`.
pub fn with_crc(mut out: Vec<u8>) -> Bytes {
    let crc = crc32c(&out);
    out.extend_from_slice(&crc.to_be_bytes());
    out.into()
}

/// Checks the CRC at the end, and returns the bytes before it; `None` if it does not match.
pub fn without_crc(bytes: &[u8]) -> Option<&[u8]> {
    let (body, crc) = bytes.split_at(bytes.len().checked_sub(4)?);
    (crc == crc32c(body).to_be_bytes()).then_some(body)
}

/// The timestamp of a record without one.
const NO_TIMESTAMP: i64 = -1;

/// The flag for [`Segment::gaps`], in the seal's length. `segment.bytes` never needs this highest bit.
const GAPS: u32 = 1 << 31;

fn split_seal<const N: usize>(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let body = without_crc(bytes)?;
    Some(body.split_at(body.len().checked_sub(N)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::testing::batch_at;

    fn filled() -> Segment {
        let mut segment = Segment::new(Offset(40));
        for nth in 0..20 {
            segment.append(&batch_at(40 + nth, 1, 1_000 + nth as i64 * 10), 100);
        }
        segment
    }

    #[test]
    fn an_index_leads_to_a_batch_at_or_before_the_offset() {
        let segment = filled();
        let size = segment.size / 20;
        for nth in 0..20u32 {
            let position = segment.position_before(Offset(40 + u64::from(nth)));
            assert!(position <= nth * size && position.is_multiple_of(size));
            assert!(nth * size - position <= 100 + size, "entries are no further apart than the interval");
        }
    }

    #[test]
    fn the_time_index_never_skips_the_first_record_that_is_late_enough() {
        let segment = filled();
        for time in 990..1_200 {
            let first = (0..20).find(|nth| 1_000 + nth * 10 >= time).unwrap_or(20);
            assert!(segment.offset_before(Timestamp(time)) <= Offset(40 + first as u64));
        }
    }

    #[test]
    fn index_files_are_accepted_only_for_an_unchanged_segment() {
        let mut segment = filled();
        let (index, times) = (segment.encode_index(), segment.encode_times());
        let size = u64::from(segment.size);
        let back =
            Segment::decode(Offset(40), size, &index, &times, None).expect("the index files are intact");
        (segment.in_directory, segment.sealed) = (true, true);
        assert_eq!(back, segment);
        assert_eq!(
            Segment::decode(Offset(40), size - 1, &index, &times, None),
            None,
            "index files of a segment with another size are refused"
        );
        assert_eq!(Segment::decode(Offset(40), size, &index[1..], &times, None), None);
        assert_eq!(Segment::decode(Offset(40), size, &index, &[], None), None);
    }

    #[test]
    fn a_segment_with_gaps_is_marked_and_gives_no_exact_positions() {
        let mut segment = filled();
        assert!(!segment.gaps);
        let known =
            |segment: &Segment| (41..60).filter(|o| segment.position_of(Offset(*o)).is_some()).count();
        assert!(known(&segment) > 0);
        segment.append(&batch_at(70, 1, 2_000), 100);
        assert!(segment.gaps && known(&segment) == 0 && segment.position_of(Offset(71)).is_some());
        let (index, times) = (segment.encode_index(), segment.encode_times());
        let back = Segment::decode(Offset(40), segment.size.into(), &index, &times, None)
            .expect("the index files are intact");
        assert!(back.gaps);
    }

    #[test]
    fn a_truncated_segment_forgets_later_batches() {
        let mut segment = filled();
        let position = segment.size / 20 * 7;
        segment.truncate(Offset(47), position, core::iter::empty());
        assert_eq!((segment.end, segment.size), (Offset(47), position));
        assert!(segment.position_before(Offset(60)) < position);
        assert_eq!(segment.last_crc, 0, "the batch that is the last one now was not looked at");
    }

    #[test]
    fn a_truncated_segment_has_the_greatest_timestamp_that_is_left() {
        let batches: Vec<Batch> = (0..20).map(|nth| batch_at(40 + nth, 1, 1_000 + nth as i64 * 10)).collect();
        let segment = filled();
        let size = segment.size / 20;
        for left in 1..20 {
            let mut cut = segment.clone();
            let kept = batches[..left].iter();
            cut.truncate(Offset(40 + left as u64), size * left as u32, kept);
            assert_eq!(cut.max_timestamp, Some(Timestamp(990 + left as i64 * 10)), "{left} are left");
        }
        let mut unknown = Segment::new(Offset(40));
        for batch in &batches {
            unknown.append(batch, u32::MAX);
        }
        unknown.truncate(Offset(41), size, core::iter::empty());
        assert_eq!(unknown.max_timestamp, segment.max_timestamp, "nothing tells the timestamp of the first");
    }

    #[test]
    fn a_segment_without_timestamps_is_as_old_as_its_last_change() {
        let mut segment = Segment::new(Offset(0));
        assert_eq!(segment.newest_time(), None);
        segment.append(&batch_at(0, 1, -1), 100);
        (segment.created, segment.modified) = (Timestamp(500), Timestamp(900));
        assert_eq!(segment.newest_time(), Some(Timestamp(900)));
        assert_eq!(segment.age(Timestamp(2_500), Timestamp(7_000)), 2_000);
        let (index, times) = (segment.encode_index(), segment.encode_times());
        let back = Segment::decode(Offset(0), segment.size.into(), &index, &times, None);
        let back = back.expect("the index files are intact");
        assert_eq!((back.newest_time(), back.max_timestamp), (Some(Timestamp(900)), Some(Timestamp(-1))));
        // Trial f28eb1f wrote -1 for both timestamps: the time of the last change is not known.
        segment.modified = Timestamp(0);
        let times = segment.encode_times();
        assert!(without_crc(&times).is_some_and(|times| times.ends_with(&[0xff; 16])));
        let back = Segment::decode(Offset(0), segment.size.into(), &index, &times, None);
        assert_eq!(
            back.map(|old| (old.modified, old.max_timestamp)),
            Some((Timestamp(0), Some(Timestamp(-1))))
        );
        segment.append(&batch_at(1, 1, 800), 100);
        assert_eq!(segment.newest_time(), Some(Timestamp(800)));
    }
}
