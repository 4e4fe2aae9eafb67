//! A record batch of format v2 (KIP-98): its header, and its records as opaque bytes.
//!
//! A `Batch` in memory is always valid: it was built here, or decoded from bytes with the right CRC. So a
//! broker never computes the CRC of a batch twice. The leader can set base offset and leader epoch in place,
//! because the CRC does not cover them.

use core::hash::{Hash, Hasher};

use alloc::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::{
    time::Timestamp,
    units::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, RecordCount, Sequence},
};

/// The size of a batch header of format v2, in bytes.
pub const HEADER_SIZE: usize = 61;

/// The identity of the idempotent producer of a batch, and the batch's sequence (KIP-98).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ProducerStamp {
    /// The producer id.
    pub id: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
    /// The sequence of the batch's first record.
    pub base_sequence: Sequence,
}

/// The header of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct BatchHeader {
    /// The offset of the first record; assigned by the leader.
    pub base_offset: Offset,
    /// The epoch of the leader that appended it (KIP-101).
    pub leader_epoch: LeaderEpoch,
    /// CRC-32C of everything after the CRC field.
    pub crc: u32,
    /// The attribute bits as on the wire: 0 to 2 compression, 3 timestamp type, 4 transactional, 5 control, 6
    /// delete horizon.
    pub attributes: u16,
    /// The offset of the last record minus `base_offset`. Compaction removes records but keeps this, so it
    /// may be greater than the number of records.
    pub last_offset_delta: u32,
    /// The timestamp of the first record. With the attribute [`Batch::DELETE_HORIZON`], the delete horizon
    /// (KIP-534).
    pub base_timestamp: Timestamp,
    /// The greatest timestamp; under `LogAppendTime`, the time when the leader appended the batch.
    pub max_timestamp: Timestamp,
    /// The idempotent producer, if there is one.
    pub producer: Option<ProducerStamp>,
    /// The number of records.
    pub record_count: u32,
}

/// A record batch whose CRC has been checked. Its clones share their memory: a simulated cluster keeps one for each replica.
#[derive(Clone, PartialEq, Eq)]
pub struct Batch(Arc<Shared>);

impl core::fmt::Debug for Batch {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Batch").field("header", self.header()).field("records", self.records()).finish()
    }
}

#[derive(Clone, PartialEq, Eq)]
struct Shared {
    header: BatchHeader,
    records: Bytes,
}

/// Consecutive batches. Most reads and answers have exactly one, which then needs no allocation.
pub type Batches = SmallVec<Batch, 1>;

/// Hashes the offset, the epoch, the size and the CRC. The CRC covers everything else.
impl Hash for Batch {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.0.header.base_offset.0);
        state.write_u64(u64::from(self.0.header.crc) << 32 | u64::from(self.0.header.leader_epoch.0));
        state.write_u64(self.0.records.len() as u64);
    }
}

impl Batch {
    /// The attribute bits that hold the compression; all zero for an uncompressed batch.
    pub const COMPRESSION: u16 = 0b111;
    /// The attribute bit of `LogAppendTime`.
    pub const LOG_APPEND_TIME: u16 = 1 << 3;
    /// The attribute bit of a transactional batch.
    pub const TRANSACTIONAL: u16 = 1 << 4;
    /// The attribute bit of a control batch: the records are leader changes, snapshot markers or transaction
    /// markers.
    pub const CONTROL: u16 = 1 << 5;

    /// The attribute bit that says that the base timestamp is the delete horizon (KIP-534).
    pub const DELETE_HORIZON: u16 = 1 << 6;

    /// Puts a header and its records together without a check. Only the codec calls this, with the right CRC.
    pub(super) fn checked(header: BatchHeader, records: Bytes) -> Batch {
        Batch(Arc::new(Shared { header, records }))
    }

    /// The header.
    pub fn header(&self) -> &BatchHeader {
        &self.0.header
    }

    /// The records as on the wire, compressed if the attributes say so.
    pub fn records(&self) -> &Bytes {
        &self.0.records
    }

    /// The size on the wire and on disk, in bytes.
    pub fn size(&self) -> usize {
        HEADER_SIZE + self.0.records.len()
    }

    /// The offset of the first record.
    pub fn base_offset(&self) -> Offset {
        self.0.header.base_offset
    }

    /// The offset of the last record.
    pub fn last_offset(&self) -> Offset {
        self.0.header.base_offset + RecordCount(u64::from(self.0.header.last_offset_delta))
    }

    /// One past the last record.
    pub fn end_offset(&self) -> Offset {
        self.last_offset().next()
    }

    /// The epoch of the leader that appended it.
    pub fn leader_epoch(&self) -> LeaderEpoch {
        self.0.header.leader_epoch
    }

    /// Whether this is a control batch, which holds no records of clients.
    pub fn is_control(&self) -> bool {
        self.0.header.attributes & Self::CONTROL != 0
    }

    /// Whether the batch belongs to a transaction: it has records or the marker of one.
    pub fn is_transactional(&self) -> bool {
        self.0.header.attributes & Self::TRANSACTIONAL != 0
    }

    /// Whether the records are compressed.
    pub fn is_compressed(&self) -> bool {
        self.0.header.attributes & Self::COMPRESSION != 0
    }

    /// When its tombstones may be removed; `None` until the cleaner has seen them (KIP-534).
    pub fn delete_horizon(&self) -> Option<Timestamp> {
        (self.0.header.attributes & Self::DELETE_HORIZON != 0).then_some(self.0.header.base_timestamp)
    }

    /// Copies the records into memory of their own. They may be a slice of a larger buffer, which would
    /// otherwise stay in memory as long as the batch.
    pub fn detach(&mut self) {
        Arc::make_mut(&mut self.0).records = Bytes::copy_from_slice(self.records());
    }

    /// Sets what a leader assigns. The CRC covers neither field.
    pub fn assign(&mut self, base_offset: Offset, leader_epoch: LeaderEpoch) {
        if (self.base_offset(), self.leader_epoch()) != (base_offset, leader_epoch) {
            let header = &mut Arc::make_mut(&mut self.0).header;
            (header.base_offset, header.leader_epoch) = (base_offset, leader_epoch);
        }
    }
}
