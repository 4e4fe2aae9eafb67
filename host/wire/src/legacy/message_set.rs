//! Message sets: the record formats v0 and v1. Logs have only format v2, so Produce converts up and Fetch converts down.

use bytes::{BufMut, Bytes};
use trial_model::{
    protocol::ErrorCode,
    record::{
        batch::{Batch, Batches},
        codec::BatchBuilder,
        compression::{compress, decompress},
    },
    time::Timestamp,
    units::Offset,
};

use super::take;

const LZ4: u16 = 3;

/// A message. If it is compressed, its value is another message set.
#[derive(Clone, Copy)]
struct LegacyMessage<'a> {
    offset: i64,
    magic: u8,
    /// The compression and the timestamp type have the same bits as in a batch.
    attributes: u16,
    /// -1 in format v0.
    timestamp: Timestamp,
    key: Option<&'a [u8]>,
    value: Option<&'a [u8]>,
}

/// The batch with the messages of a Produce request. They must be uncompressed, or be in a single compressed message.
pub(crate) fn up_convert(set: &[u8]) -> Result<Batch, ErrorCode> {
    match read_all(set)?.as_slice() {
        [wrapper] if wrapper.codec() != 0 => {
            Ok(batch_of(&read_all(&wrapper.decompress()?)?, wrapper.magic)?.compressed(wrapper.codec()))
        }
        messages => batch_of(messages, messages.first().map_or(0, |first| first.magic)),
    }
}

/// The messages of a Fetch response, as one batch each.
pub(crate) fn read_fetched(set: &[u8]) -> Result<Batches, ErrorCode> {
    let mut batches = Batches::new();
    for outer in read_all(set)? {
        let inner = (outer.codec() != 0).then(|| outer.decompress()).transpose()?;
        let messages = inner.as_deref().map_or(Ok(vec![outer]), read_all)?;
        // A compressed message has the offset of its last inner message.
        let base = outer.offset.wrapping_sub(messages.last().map_or(0, |last| last.offset));
        for message in messages {
            let offset =
                u64::try_from(base.wrapping_add(message.offset)).or(Err(ErrorCode::CorruptMessage))?;
            let mut batch = batch_of(&[message], outer.magic)?;
            batch.assign(Offset(offset), Batch::NO_LEADER_EPOCH);
            batches.push(batch);
        }
    }
    Ok(batches)
}

/// The message set for a fetch at the offset `from`. Record headers and control batches are dropped.
///
/// These formats have no Zstandard. The set ends before such a batch, and is `None` if that is the first one.
pub(crate) fn down_convert(batches: &[Batch], magic: u8, from: Offset) -> Option<Bytes> {
    let mut out = Vec::new();
    for batch in batches.iter().filter(|batch| !batch.is_control()) {
        let header = batch.header();
        let codec = header.attributes & Batch::COMPRESSION;
        if codec > LZ4 {
            return (!out.is_empty()).then(|| out.into());
        }
        let attributes = if magic == 0 { 0 } else { header.attributes & Batch::LOG_APPEND_TIME };
        let records: Vec<_> = batch
            .decode_records()
            .map_while(Result::ok)
            .filter(|it| codec != 0 || it.offset >= from)
            .collect();
        let Some((first, last)) = records.first().zip(records.last()) else { continue };
        // Inner offsets are relative in format v1 (KIP-31).
        let base = if codec != 0 && magic == 1 { first.offset.0 as i64 } else { 0 };
        let start = out.len();
        for record in &records {
            let (offset, timestamp) = (record.offset.0 as i64 - base, record.timestamp);
            let (key, value) = (record.key.as_deref(), record.value.as_deref());
            LegacyMessage { offset, magic, attributes, timestamp, key, value }.write(&mut out);
        }
        if codec != 0 {
            let mut value = compress(codec, &out.split_off(start))?.to_vec();
            if (magic, codec) == (0, LZ4) {
                set_lz4_header_checksum(&mut value, 0)?;
            }
            let (offset, timestamp) = (last.offset.0 as i64, header.max_timestamp);
            let attributes = attributes | codec;
            LegacyMessage { offset, magic, attributes, timestamp, key: None, value: Some(&value) }
                .write(&mut out);
        }
    }
    Some(out.into())
}

fn batch_of(messages: &[LegacyMessage<'_>], magic: u8) -> Result<Batch, ErrorCode> {
    if messages.is_empty() || messages.iter().any(|it| it.magic != magic || it.codec() != 0) {
        return Err(ErrorCode::InvalidRecord);
    }
    let mut builder = BatchBuilder::new();
    for message in messages {
        builder.push(message.timestamp, message.key, message.value, &[]);
    }
    Ok(builder.build())
}

/// The messages of a set. An incomplete one at its end is ignored.
fn read_all(mut set: &[u8]) -> Result<Vec<LegacyMessage<'_>>, ErrorCode> {
    let mut messages = Vec::new();
    while let Some(offset) = take(&mut set).map(i64::from_be_bytes)
        && let Some(body) = take_bytes(&mut set)
    {
        messages
            .push(body.and_then(|body| LegacyMessage::read(offset, body)).ok_or(ErrorCode::CorruptMessage)?);
    }
    Ok(messages)
}

impl<'a> LegacyMessage<'a> {
    /// `body` begins with the CRC.
    fn read(offset: i64, mut body: &'a [u8]) -> Option<LegacyMessage<'a>> {
        if u32::from_be_bytes(take(&mut body)?) != crc32fast::hash(body) {
            return None;
        }
        let [magic @ (0 | 1), attributes] = take(&mut body)? else { return None };
        let timestamp = Timestamp(if magic == 0 { -1 } else { i64::from_be_bytes(take(&mut body)?) });
        let (key, value) = (take_bytes(&mut body)?, take_bytes(&mut body)?);
        Some(LegacyMessage { offset, magic, attributes: attributes.into(), timestamp, key, value })
    }

    fn write(&self, out: &mut Vec<u8>) {
        let mut body = vec![self.magic, self.attributes as u8];
        if self.magic > 0 {
            body.put_i64(self.timestamp.0);
        }
        for bytes in [self.key, self.value] {
            body.put_i32(bytes.map_or(-1, |it| it.len() as i32));
            body.put_slice(bytes.unwrap_or_default());
        }
        out.put_i64(self.offset);
        out.put_i32(4 + body.len() as i32);
        out.put_u32(crc32fast::hash(&body));
        out.put_slice(&body);
    }

    fn codec(&self) -> u16 {
        self.attributes & Batch::COMPRESSION
    }

    fn decompress(&self) -> Result<Bytes, ErrorCode> {
        let mut value = self.value.filter(|_| self.codec() <= LZ4).ok_or(ErrorCode::InvalidRecord)?.to_vec();
        if (self.magic, self.codec()) == (0, LZ4) {
            set_lz4_header_checksum(&mut value, LZ4_DESCRIPTOR).ok_or(ErrorCode::UnknownServerError)?;
        }
        decompress(self.codec(), &value.into()).ok_or(ErrorCode::UnknownServerError)
    }
}

/// Takes a length and that many bytes. The inner `None` is null.
fn take_bytes<'a>(input: &mut &'a [u8]) -> Option<Option<&'a [u8]>> {
    match usize::try_from(i32::from_be_bytes(take(input)?)) {
        Ok(length) => input.split_off(..length).map(Some),
        Err(_) => Some(None),
    }
}

/// The position of an LZ4 frame's descriptor, after the magic number.
const LZ4_DESCRIPTOR: usize = 4;

/// Computes the header checksum of an LZ4 frame from the position `start`. LZ4 covers only the descriptor, but format
/// v0 includes the magic number (KIP-57).
fn set_lz4_header_checksum(frame: &mut [u8], start: usize) -> Option<()> {
    const HAS_CONTENT_SIZE: u8 = 0b1000;
    let end = LZ4_DESCRIPTOR + if frame.get(LZ4_DESCRIPTOR)? & HAS_CONTENT_SIZE == 0 { 2 } else { 10 };
    let hash = twox_hash::XxHash32::oneshot(0, frame.get(start..end)?);
    *frame.get_mut(end)? = (hash >> 8) as u8;
    Some(())
}
