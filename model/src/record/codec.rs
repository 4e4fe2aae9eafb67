//! Encoding and decoding record batches, byte for byte as Kafka does.
//!
//! Format v2 (KIP-98): a big-endian header, records with zigzag varints, and a CRC-32C over everything after
//! the CRC field. Bytes from outside are never trusted: decoding checks every length.

use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;

use super::{
    batch::{Batch, BatchHeader, HEADER_SIZE, ProducerStamp},
    compression,
    crc32c::{crc32c, crc32c_of},
    varint,
};
use crate::{
    time::Timestamp,
    units::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, RecordCount, Sequence},
};

/// The position of the length field, which counts the bytes after itself.
const LENGTH_AT: usize = 8;
/// The size of the base offset and the length field. The length does not include them.
const BEFORE_LENGTH: usize = 12;
/// The CRC covers everything from here on.
const CRC_COVERS_FROM: usize = 21;
/// The producer id, the producer epoch and the base sequence.
const PRODUCER_FIELDS: core::ops::Range<usize> = 43..57;
const MAGIC: u8 = 2;

/// The reason why bytes are not a valid batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum BatchError {
    /// The bytes end before the batch does.
    Incomplete {
        /// The size of the whole batch, or of the header if even the header is incomplete.
        needs: usize,
    },
    /// Not format v2, or an impossible length, offset or count.
    Header,
    /// The CRC does not match the bytes.
    Crc,
    /// A record is malformed, or does not fit into its batch.
    Record,
}

impl fmt::Display for BatchError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BatchError::Incomplete { needs } => write!(f, "cut short: {needs} bytes needed"),
            BatchError::Header => f.write_str("not a batch header"),
            BatchError::Crc => f.write_str("CRC mismatch"),
            BatchError::Record => f.write_str("malformed record"),
        }
    }
}

/// A header of a record. Several headers may have the same key. Their order is kept.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RecordHeader {
    /// UTF-8.
    pub key: Bytes,
    /// `None` is null.
    pub value: Option<Bytes>,
}

/// One record. Its bytes are shared with its batch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct BatchRecord {
    /// The record's offset.
    pub offset: Offset,
    /// The producer's time; under `LogAppendTime` the leader's.
    pub timestamp: Timestamp,
    /// `None` is null.
    pub key: Option<Bytes>,
    /// `None` is null: the record is a tombstone.
    pub value: Option<Bytes>,
    /// The headers, in order.
    pub headers: Vec<RecordHeader>,
}

/// Builds a batch from records.
#[derive(Clone, Debug, Default)]
pub struct BatchBuilder {
    records: Vec<u8>,
    count: u32,
    base_timestamp: Timestamp,
    max_timestamp: Timestamp,
    attributes: u16,
    producer: Option<ProducerStamp>,
}

impl BatchBuilder {
    /// A batch without records so far.
    pub fn new() -> BatchBuilder {
        BatchBuilder::default()
    }

    /// Adds a record.
    pub fn push(
        &mut self,
        timestamp: Timestamp,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[RecordHeader],
    ) -> &mut BatchBuilder {
        if self.count == 0 {
            (self.base_timestamp, self.max_timestamp) = (timestamp, timestamp);
        }
        self.max_timestamp = self.max_timestamp.max(timestamp);
        let delta = timestamp.0.wrapping_sub(self.base_timestamp.0);
        put_record(&mut self.records, delta, self.count, key, value, headers);
        self.count += 1;
        self
    }

    /// Sets the idempotent producer.
    pub fn producer(&mut self, stamp: ProducerStamp) -> &mut BatchBuilder {
        self.producer = Some(stamp);
        self
    }

    /// Makes it a control batch.
    pub fn control(&mut self) -> &mut BatchBuilder {
        self.attributes |= Batch::CONTROL;
        self
    }

    /// Makes it part of a transaction.
    pub fn transactional(&mut self) -> &mut BatchBuilder {
        self.attributes |= Batch::TRANSACTIONAL;
        self
    }

    /// The number of records so far.
    pub fn len(&self) -> usize {
        self.count as usize
    }

    /// Whether there are no records yet.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The size of the batch so far, in bytes.
    pub fn size(&self) -> usize {
        HEADER_SIZE + self.records.len()
    }

    /// The size of a record in bytes, with its headers. A producer compares this with `batch.size` before it
    /// adds the record.
    pub fn size_of(
        timestamp_delta: i64,
        nth: u32,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: &[RecordHeader],
    ) -> usize {
        let size = body_size(timestamp_delta, nth, key, value, headers);
        size + varint::size(size as i64)
    }

    /// Builds the batch. It has offset zero and no leader epoch until a leader assigns both.
    ///
    /// Panics if there are no records.
    pub fn build(self) -> Batch {
        assert!(self.count > 0, "a batch has at least one record");
        let header = BatchHeader {
            base_offset: Offset::ZERO,
            leader_epoch: Batch::NO_LEADER_EPOCH,
            crc: 0,
            attributes: self.attributes,
            last_offset_delta: self.count - 1,
            base_timestamp: self.base_timestamp,
            max_timestamp: self.max_timestamp,
            producer: self.producer,
            record_count: self.count,
        };
        sealed(header, self.records.into())
    }
}

/// Computes the CRC and completes the batch.
pub(crate) fn sealed(mut header: BatchHeader, records: Bytes) -> Batch {
    header.crc = crc_of(&header, &records);
    Batch::checked(header, records)
}

fn crc_of(header: &BatchHeader, records: &[u8]) -> u32 {
    let spelled = spell_header(header, records.len());
    crc32c_of(&[&spelled[CRC_COVERS_FROM..], records])
}

fn body_size(
    delta: i64,
    nth: u32,
    key: Option<&[u8]>,
    value: Option<&[u8]>,
    headers: &[RecordHeader],
) -> usize {
    let of = |bytes: Option<&[u8]>| match bytes {
        Some(bytes) => varint::size(bytes.len() as i64) + bytes.len(),
        None => varint::size(-1),
    };
    let headers_size: usize = headers.iter().map(|h| of(Some(&h.key)) + of(h.value.as_deref())).sum();
    1 + varint::size(delta)
        + varint::size(i64::from(nth))
        + of(key)
        + of(value)
        + varint::size(headers.len() as i64)
        + headers_size
}

fn put_record(
    out: &mut Vec<u8>,
    delta: i64,
    nth: u32,
    key: Option<&[u8]>,
    value: Option<&[u8]>,
    headers: &[RecordHeader],
) {
    let size = body_size(delta, nth, key, value, headers);
    out.reserve(size + varint::size(size as i64));
    varint::put(out, size as i64);
    out.push(0);
    varint::put(out, delta);
    varint::put(out, i64::from(nth));
    put_bytes(out, key);
    put_bytes(out, value);
    varint::put(out, headers.len() as i64);
    for header in headers {
        put_bytes(out, Some(&header.key));
        put_bytes(out, header.value.as_deref());
    }
}

fn put_bytes(out: &mut Vec<u8>, bytes: Option<&[u8]>) {
    match bytes {
        Some(bytes) => {
            varint::put(out, bytes.len() as i64);
            out.extend_from_slice(bytes);
        }
        None => varint::put(out, -1),
    }
}

fn spell_header(header: &BatchHeader, records: usize) -> [u8; HEADER_SIZE] {
    let mut out = [0; HEADER_SIZE];
    let length = (HEADER_SIZE - BEFORE_LENGTH + records) as u32;
    // A batch without an idempotent producer has -1 in all three fields.
    let (id, epoch, sequence) =
        header.producer.map_or((-1, -1, -1), |p| (p.id.0 as i64, p.epoch.0 as i16, p.base_sequence.0 as i32));
    out[0..8].copy_from_slice(&header.base_offset.0.to_be_bytes());
    out[8..12].copy_from_slice(&length.to_be_bytes());
    out[12..16].copy_from_slice(&header.leader_epoch.0.to_be_bytes());
    out[16] = MAGIC;
    out[17..21].copy_from_slice(&header.crc.to_be_bytes());
    out[21..23].copy_from_slice(&header.attributes.to_be_bytes());
    out[23..27].copy_from_slice(&header.last_offset_delta.to_be_bytes());
    out[27..35].copy_from_slice(&header.base_timestamp.0.to_be_bytes());
    out[35..43].copy_from_slice(&header.max_timestamp.0.to_be_bytes());
    out[43..51].copy_from_slice(&id.to_be_bytes());
    out[51..53].copy_from_slice(&epoch.to_be_bytes());
    out[53..57].copy_from_slice(&sequence.to_be_bytes());
    out[57..61].copy_from_slice(&header.record_count.to_be_bytes());
    out
}

/// Reads `N` bytes of a header at `at`.
fn field<const N: usize>(header: &[u8; HEADER_SIZE], at: usize) -> [u8; N] {
    header[at..at + N].try_into().expect("the header has all fields")
}

/// Decodes the header at the beginning of `bytes`. Returns it with the size of the whole batch. The records
/// are not read.
pub(super) fn read_header(bytes: &[u8]) -> Result<(BatchHeader, usize), BatchError> {
    let Some(bytes) = bytes.first_chunk::<HEADER_SIZE>() else {
        return Err(BatchError::Incomplete { needs: HEADER_SIZE });
    };
    let length = i32::from_be_bytes(field(bytes, LENGTH_AT));
    let size = usize::try_from(length).map_err(|_| BatchError::Header)? + BEFORE_LENGTH;
    if size < HEADER_SIZE || bytes[16] != MAGIC {
        return Err(BatchError::Header);
    }
    let base_offset = i64::from_be_bytes(field(bytes, 0));
    let last_offset_delta = i32::from_be_bytes(field(bytes, 23));
    let record_count = i32::from_be_bytes(field(bytes, 57));
    let id = i64::from_be_bytes(field(bytes, 43));
    let epoch = i16::from_be_bytes(field(bytes, 51));
    let sequence = i32::from_be_bytes(field(bytes, 53));
    let sensible = base_offset >= 0
        && base_offset.checked_add(i64::from(last_offset_delta)).is_some_and(|last| last < i64::MAX)
        && last_offset_delta >= 0
        && record_count >= 0
        && i64::from(record_count) <= i64::from(last_offset_delta) + 1;
    if !sensible {
        return Err(BatchError::Header);
    }
    let producer = (id >= 0 && epoch >= 0 && sequence >= -1).then_some(ProducerStamp {
        id: ProducerId(id as u64),
        epoch: ProducerEpoch(epoch as u16),
        base_sequence: Sequence(sequence as u32),
    });
    if producer.is_none() && (id, epoch, sequence) != (-1, -1, -1) {
        return Err(BatchError::Header);
    }
    let header = BatchHeader {
        base_offset: Offset(base_offset as u64),
        leader_epoch: LeaderEpoch(u32::from_be_bytes(field(bytes, 12))),
        crc: u32::from_be_bytes(field(bytes, 17)),
        attributes: u16::from_be_bytes(field(bytes, 21)),
        last_offset_delta: last_offset_delta as u32,
        base_timestamp: Timestamp(i64::from_be_bytes(field(bytes, 27))),
        max_timestamp: Timestamp(i64::from_be_bytes(field(bytes, 35))),
        producer,
        record_count: record_count as u32,
    };
    Ok((header, size))
}

/// Takes a batch of `size` bytes off the front of `bytes` if it is complete and has the right CRC. Returns its records.
fn take_records(bytes: &mut Bytes, header: &BatchHeader, size: usize) -> Result<Bytes, BatchError> {
    if bytes.len() < size {
        return Err(BatchError::Incomplete { needs: size });
    }
    if crc32c(&bytes[CRC_COVERS_FROM..size]) != header.crc {
        return Err(BatchError::Crc);
    }
    Ok(bytes.split_to(size).slice(HEADER_SIZE..))
}

impl Batch {
    /// The leader epoch of a batch before a leader has appended it: -1 on the wire.
    pub const NO_LEADER_EPOCH: LeaderEpoch = LeaderEpoch(u32::MAX);

    /// The batch as on the wire and on disk.
    pub fn encode(&self) -> Bytes {
        let mut out = Vec::with_capacity(self.size());
        self.encode_into(&mut out);
        out.into()
    }

    /// The header as on the wire and on disk.
    pub(crate) fn spelled_header(&self) -> [u8; HEADER_SIZE] {
        spell_header(self.header(), self.records().len())
    }

    /// Appends the batch to `out`, as on the wire and on disk.
    pub fn encode_into(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.spelled_header());
        out.extend_from_slice(self.records());
    }

    /// Takes one batch off the front of `bytes`. Its records share the memory of `bytes`.
    ///
    /// Refuses incomplete batches, other formats and wrong CRCs, and then leaves `bytes` unchanged. Never
    /// allocates and never panics, for any input.
    pub fn decode(bytes: &mut Bytes) -> Result<Batch, BatchError> {
        let (header, size) = read_header(bytes)?;
        Ok(Batch::checked(header, take_records(bytes, &header, size)?))
    }

    /// Like [`decode`](Batch::decode), for a batch that a real client or Apache Kafka has written.
    ///
    /// Without a producer id, Kafka ignores the producer epoch and the base sequence, and stores what the client has
    /// sent. sarama, kafkajs and aiokafka send zeros. Such a batch gets -1 in these fields, and a new CRC.
    pub fn decode_external(bytes: &mut Bytes) -> Result<Batch, BatchError> {
        let Some(mut cleared) = bytes.first_chunk::<HEADER_SIZE>().copied() else {
            return Batch::decode(bytes);
        };
        let has_producer_id = i64::from_be_bytes(field(&cleared, PRODUCER_FIELDS.start)) >= 0;
        cleared[PRODUCER_FIELDS].fill(0xff);
        if has_producer_id || bytes.starts_with(&cleared) {
            return Batch::decode(bytes);
        }
        let (header, size) = read_header(&cleared)?;
        Ok(sealed(header, take_records(bytes, &header, size)?))
    }

    /// Decodes the records one by one. They share the batch's memory, or that of the decompressed records. Ends after
    /// the first malformed record. If the records cannot be decompressed, the first item is an error.
    pub fn decode_records(&self) -> Records {
        let mut header = *self.header();
        let mut bytes = self.records().clone();
        if let codec @ 1.. = header.attributes & Batch::COMPRESSION
            && let Some(decompressed) = compression::decompress(codec, &bytes)
        {
            bytes = decompressed;
            header.attributes &= !Batch::COMPRESSION;
        }
        Records { header, bytes, at: 0, left: header.record_count }
    }

    /// The same records, compressed. `codec` is the value of the attribute bits. With an unknown codec the batch stays
    /// uncompressed.
    #[must_use]
    pub fn compressed(&self, codec: u16) -> Batch {
        let Some(records) = compression::compress(codec, self.records()) else { return self.clone() };
        let attributes = self.header().attributes | codec;
        sealed(BatchHeader { attributes, ..*self.header() }, records)
    }

    /// The same records with another producer epoch or sequence (KIP-360).
    #[must_use]
    pub fn with_producer(&self, producer: Option<ProducerStamp>) -> Batch {
        sealed(BatchHeader { producer, ..*self.header() }, self.records().clone())
    }

    /// The same records under `LogAppendTime`, with `now` as their timestamp.
    #[must_use]
    pub fn with_append_time(&self, now: Timestamp) -> Batch {
        let attributes = self.header().attributes | Batch::LOG_APPEND_TIME;
        sealed(BatchHeader { attributes, max_timestamp: now, ..*self.header() }, self.records().clone())
    }

    /// The batch without records and without a timestamp: only the range of its offsets is left. Kafka has no such batch, so
    /// it tells a follower nothing about a producer, unless it was a marker.
    #[must_use]
    pub fn placeholder(&self) -> Batch {
        let mut header =
            BatchHeader { max_timestamp: Timestamp(-1), ..*self.with_records(&[], None).header() };
        if !self.is_control() {
            (header.producer, header.attributes) = (None, header.attributes & !Batch::TRANSACTIONAL);
        }
        sealed(header, Bytes::new())
    }

    /// Whether it is a [`placeholder`](Batch::placeholder).
    pub fn is_placeholder(&self) -> bool {
        self.header().record_count == 0 && self.header().max_timestamp == Timestamp(-1)
    }

    /// The batch that the cleaner leaves: only the records in `kept`, which keep their offsets. The batch
    /// still covers the same range of offsets and sequences. Stores the `delete_horizon`, if there is one
    /// (KIP-534).
    ///
    /// `kept` must be records of this batch. If they were compressed, they are compressed again.
    #[must_use]
    pub fn with_records(&self, kept: &[BatchRecord], delete_horizon: Option<Timestamp>) -> Batch {
        let mut header = *self.header();
        header.record_count = kept.len() as u32;
        let codec = header.attributes & Batch::COMPRESSION;
        header.attributes &= !(Batch::COMPRESSION | Batch::DELETE_HORIZON);
        let Some(first) = kept.first() else {
            // Kafka also writes -1 here for a batch that has lost all its records.
            header.base_timestamp = Timestamp(-1);
            return sealed(header, Bytes::new());
        };
        let fits = |base: Timestamp| kept.iter().all(|r| r.timestamp.0.checked_sub(base.0).is_some());
        match delete_horizon.filter(|horizon| fits(*horizon)) {
            Some(horizon) => {
                header.attributes |= Batch::DELETE_HORIZON;
                header.base_timestamp = horizon;
            }
            None if fits(first.timestamp) => header.base_timestamp = first.timestamp,
            None => {}
        }
        if header.attributes & Batch::LOG_APPEND_TIME == 0 {
            header.max_timestamp =
                kept.iter().map(|record| record.timestamp).max().unwrap_or(header.max_timestamp);
        }
        let mut records = Vec::with_capacity(self.records().len());
        for record in kept {
            let delta = record.timestamp.0.wrapping_sub(header.base_timestamp.0);
            let nth = (record.offset - header.base_offset).0 as u32;
            put_record(
                &mut records,
                delta,
                nth,
                record.key.as_deref(),
                record.value.as_deref(),
                &record.headers,
            );
        }
        if codec != 0
            && let Some(compressed) = compression::compress(codec, &records)
        {
            header.attributes |= codec;
            return sealed(header, compressed);
        }
        sealed(header, records.into())
    }
}

/// Iterates over the records of a batch.
#[derive(Clone, Debug)]
pub struct Records {
    header: BatchHeader,
    bytes: Bytes,
    /// The position of the next record.
    at: usize,
    left: u32,
}

impl Iterator for Records {
    type Item = Result<BatchRecord, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.left == 0 {
            return None;
        }
        self.left -= 1;
        let record = self.take_record().ok_or(BatchError::Record);
        if record.is_err() {
            self.left = 0;
        }
        Some(record)
    }
}

impl Records {
    fn take_record(&mut self) -> Option<BatchRecord> {
        if self.header.attributes & Batch::COMPRESSION != 0 {
            return None;
        }
        let mut rest = Cursor { bytes: &self.bytes, at: self.at, end: self.bytes.len() };
        let length = usize::try_from(rest.number()?).ok()?;
        let mut body = Cursor { end: rest.skip(length)?, ..rest };
        body.at = body.end - length;
        self.at = body.end;
        body.skip(1)?;
        let timestamp_delta = body.number()?;
        let offset_delta = u32::try_from(body.number()?).ok()?;
        if offset_delta > self.header.last_offset_delta {
            return None;
        }
        let key = body.bytes()?;
        let value = body.bytes()?;
        let count = usize::try_from(body.number()?).ok()?;
        // Every header takes at least two bytes. A greater count is wrong, and no memory must be allocated
        // for it.
        if count > (body.end - body.at) / 2 {
            return None;
        }
        let mut headers = Vec::with_capacity(count);
        for _ in 0..count {
            let key = body.bytes()??;
            core::str::from_utf8(&key).ok()?;
            headers.push(RecordHeader { key, value: body.bytes()? });
        }
        if body.at != body.end {
            return None;
        }
        let append_time = self.header.attributes & Batch::LOG_APPEND_TIME != 0;
        let timestamp = match append_time {
            true => self.header.max_timestamp,
            false => Timestamp(self.header.base_timestamp.0.checked_add(timestamp_delta)?),
        };
        let offset = self.header.base_offset + RecordCount(u64::from(offset_delta));
        Some(BatchRecord { offset, timestamp, key, value, headers })
    }
}

/// A position in shared bytes. Only keys and values become separate `Bytes`, because each new `Bytes` changes
/// a reference count.
#[derive(Clone, Copy)]
struct Cursor<'a> {
    bytes: &'a Bytes,
    at: usize,
    end: usize,
}

impl Cursor<'_> {
    fn number(&mut self) -> Option<i64> {
        let (number, size) = varint::read(&self.bytes[self.at..self.end])?;
        self.at += size;
        Some(number)
    }

    /// Skips `many` bytes and returns the position after them.
    fn skip(&mut self, many: usize) -> Option<usize> {
        let to = self.at.checked_add(many).filter(|to| *to <= self.end)?;
        self.at = to;
        Some(to)
    }

    /// Reads a length and that many bytes. The inner `None` is null.
    fn bytes(&mut self) -> Option<Option<Bytes>> {
        let length = self.number()?;
        if length == -1 {
            return Some(None);
        }
        let length = usize::try_from(length).ok()?;
        let end = self.skip(length)?;
        Some(Some(self.bytes.slice(end - length..end)))
    }
}
