//! What a leader checks and recomputes in a client's batch before it appends it. Kafka: `LogValidator`.

use alloc::vec::Vec;
use core::time::Duration;

use crate::{
    config::TimestampType,
    log::config::LogConfig,
    protocol::{
        ErrorCode,
        produce::{RejectedRecord, RejectionReason},
    },
    record::{
        batch::{Batch, BatchHeader},
        codec::sealed,
        compression,
        scan::ScannedRecord,
    },
    time::Timestamp,
    units::{Offset, Sequence},
};

/// The timestamp of a record without one.
const NO_TIMESTAMP: Timestamp = Timestamp(-1);

/// Why a batch is rejected.
pub(super) struct InvalidBatch {
    pub(super) error: ErrorCode,
    /// The records that cause the error, if single ones do (KIP-467).
    pub(super) records: Vec<RejectedRecord>,
}

impl From<ErrorCode> for InvalidBatch {
    fn from(error: ErrorCode) -> InvalidBatch {
        InvalidBatch { error, records: Vec::new() }
    }
}

/// Returns the batch to append. Its max timestamp is computed from the records, and its timestamp type is `CreateTime`.
pub(super) fn validate(batch: Batch, config: &LogConfig, now: Timestamp) -> Result<Batch, InvalidBatch> {
    check_header(&batch, config)?;
    let header = batch.header();
    let codec = header.attributes & Batch::COMPRESSION;
    let decompressed = match codec {
        0 => None,
        _ if !cfg!(feature = "compression") => return Ok(batch),
        // Kafka has no error code for the exceptions of its codecs.
        _ => Some(compression::decompress(codec, batch.records()).ok_or(ErrorCode::UnknownServerError)?),
    };
    let RecordSummary { max_timestamp, has_consecutive_offsets } =
        check_records(header, decompressed.as_ref().unwrap_or(batch.records()), config, now)?;
    // Kafka stores wrong offset deltas in an uncompressed batch. It tries to rebuild a compressed one, and fails because
    // it has skipped the keys and values.
    if decompressed.is_some() && !has_consecutive_offsets {
        return Err(ErrorCode::UnknownServerError.into());
    }
    let attributes = header.attributes & !Batch::LOG_APPEND_TIME;
    if (max_timestamp, attributes) == (header.max_timestamp, header.attributes) {
        return Ok(batch);
    }
    Ok(sealed(BatchHeader { max_timestamp, attributes, ..*header }, batch.records().clone()))
}

fn check_header(batch: &Batch, config: &LogConfig) -> Result<(), ErrorCode> {
    // A producer does not know the offsets: its batches begin at zero.
    if batch.base_offset() != Offset::ZERO {
        return Err(ErrorCode::InvalidRecord);
    }
    if batch.size() > config.max_message_bytes as usize {
        return Err(ErrorCode::MessageTooLarge);
    }
    let header = batch.header();
    let has_gaps = u64::from(header.last_offset_delta) + 1 != u64::from(header.record_count);
    // Only brokers write control batches, and batches with a producer id but without a sequence.
    let lacks_sequence = header.producer.is_some_and(|stamp| stamp.base_sequence == Sequence::NONE);
    if has_gaps || batch.is_control() || lacks_sequence {
        return Err(ErrorCode::InvalidRecord);
    }
    Ok(())
}

struct RecordSummary {
    max_timestamp: Timestamp,
    has_consecutive_offsets: bool,
}

/// `records` must be exactly as many uncompressed records as the header says.
fn check_records(
    header: &BatchHeader,
    mut records: &[u8],
    config: &LogConfig,
    now: Timestamp,
) -> Result<RecordSummary, InvalidBatch> {
    let millis = |time: Duration| i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
    let earliest = Timestamp(now.0.saturating_sub(millis(config.timestamp_before_max_ms)));
    let latest = Timestamp(now.0.saturating_add(millis(config.timestamp_after_max_ms)));
    let claims_append_time = header.attributes & Batch::LOG_APPEND_TIME != 0;
    let mut summary = RecordSummary { max_timestamp: NO_TIMESTAMP, has_consecutive_offsets: true };
    let mut rejected = Vec::new();
    for index in 0..header.record_count {
        let record = ScannedRecord::take(&mut records).ok_or(ErrorCode::InvalidRecord)?;
        let timestamp = match claims_append_time {
            true => header.max_timestamp,
            false => Timestamp(header.base_timestamp.0.wrapping_add(record.timestamp_delta)),
        };
        let reason = if !record.has_key && config.cleanup_policy.compacts() {
            Some(RejectionReason::NoKey)
        } else if config.timestamp_type == TimestampType::CreateTime && timestamp != NO_TIMESTAMP {
            (timestamp < earliest || timestamp > latest)
                .then_some(RejectionReason::Timestamp { timestamp, allowed: (earliest, latest) })
        } else {
            claims_append_time.then_some(RejectionReason::TimestampType)
        };
        if let Some(why) = reason {
            rejected.push(RejectedRecord { index, why });
        }
        summary.max_timestamp = summary.max_timestamp.max(timestamp);
        summary.has_consecutive_offsets &= record.offset_delta == i64::from(index);
    }
    if !records.is_empty() {
        return Err(ErrorCode::InvalidRecord.into());
    }
    if rejected.is_empty() {
        return Ok(summary);
    }
    let lacks_only_keys = rejected.iter().all(|it| it.why == RejectionReason::NoKey);
    let error = if lacks_only_keys { ErrorCode::InvalidRecord } else { ErrorCode::InvalidTimestamp };
    Err(InvalidBatch { error, records: rejected })
}
