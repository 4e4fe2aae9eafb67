//! Produce, key 0: appends records. KIP-98 (idempotence), KIP-516 (topic ids), KIP-951 (leader hints).

use alloc::vec::Vec;
use core::{
    hash::{Hash, Hasher},
    time::Duration,
};

use serde::{Deserialize, Serialize};

use super::{Exchange, PER_PARTITION, Produce, needs};
use crate::{
    config::AcksSetting,
    protocol::{ErrorCode, LeaderHint, PartitionRef, Rare, transactions::ProduceTransaction},
    record::batch::Batch,
    time::Timestamp,
    units::Offset,
};

/// Which replicas must have a record before the producer gets an acknowledgement: Kafka's `acks`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Acks {
    /// `0`: none. There is no response at all.
    None,
    /// `1`: the leader.
    Leader,
    /// `all` or `-1`: all in-sync replicas, which must be at least `min.insync.replicas`.
    All,
}

impl Acks {
    /// Whether all in-sync replicas must have the records.
    pub fn all(self) -> bool {
        self == Acks::All
    }
}

impl From<AcksSetting> for Acks {
    fn from(setting: AcksSetting) -> Self {
        match setting {
            AcksSetting::None => Self::None,
            AcksSetting::Leader => Self::Leader,
            AcksSetting::All => Self::All,
        }
    }
}

/// Appends one batch to each of several partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProduceRequest {
    /// Which replicas must have the records.
    pub acks: Acks,
    /// How long the leader may wait for replicas (`request.timeout.ms`).
    pub timeout: Duration,
    /// The batches.
    pub partitions: Vec<PartitionProduce>,
    /// The transaction that the transactional batches belong to.
    pub transaction: Option<ProduceTransaction>,
}

/// Without a transaction, only the other fields are hashed: a run without transactions keeps its digest.
impl Hash for ProduceRequest {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let ProduceRequest { acks, timeout, partitions, transaction } = self;
        (acks, timeout, partitions).hash(state);
        if let Some(transaction) = transaction {
            transaction.hash(state);
        }
    }
}

/// The batch for one partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionProduce {
    /// The partition.
    pub partition: PartitionRef,
    /// The batch.
    pub batch: Batch,
}

/// One result for each partition, in the order of the request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ProduceResponse {
    /// The results.
    pub partitions: Vec<PartitionProduced>,
}

/// The result for one batch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionProduced {
    /// The partition.
    pub partition: PartitionRef,
    /// The offset of the batch, or the error.
    pub result: Result<Produced, ErrorCode>,
    /// The current leader, if the error is that this broker is not the leader.
    pub leader: Option<LeaderHint>,
    /// The records that are the reason of the error, if it is `InvalidRecord` or `InvalidTimestamp` (KIP-467).
    pub rejected: Rare<Vec<RejectedRecord>>,
    /// The start of the log, if the log has refused the batch.
    pub log_start: Rare<Option<Offset>>,
}

/// A record that is the reason why its batch was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RejectedRecord {
    /// Its place in the batch, from zero.
    pub index: u32,
    /// What is wrong.
    pub why: RejectionReason,
}

/// What is wrong with a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RejectionReason {
    /// It has no key, and the topic is compacted.
    NoKey,
    /// `message.timestamp.before.max.ms` or `message.timestamp.after.max.ms` does not allow its timestamp.
    Timestamp {
        /// The record's timestamp.
        timestamp: Timestamp,
        /// The earliest and the latest permitted one.
        allowed: (Timestamp, Timestamp),
    },
    /// Its batch has the timestamp type `LogAppendTime`, which only the leader may set.
    TimestampType,
}

/// The place of an appended batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Produced {
    /// The offset of its first record.
    pub base_offset: Offset,
    /// The time of the append, if the topic uses `LogAppendTime`. For a batch that was sent again, the greatest timestamp
    /// of the first copy.
    pub log_append_time: Option<Timestamp>,
    /// The log start offset.
    pub log_start: Offset,
}

impl Exchange for Produce {
    type Request = ProduceRequest;
    type Response = ProduceResponse;

    fn refused(request: &ProduceRequest, error: ErrorCode) -> ProduceResponse {
        let refused = |it: &PartitionProduce| PartitionProduced {
            partition: it.partition.clone(),
            result: Err(error),
            leader: None,
            rejected: Rare::default(),
            log_start: Rare::default(),
        };
        ProduceResponse { partitions: request.partitions.iter().map(refused).collect() }
    }

    /// The versions that follow the old rules of transactions have topics with names.
    fn fits_a_frame(request: &ProduceRequest) -> bool {
        let has_old_rules = request.transaction.as_ref().is_some_and(|it| !it.version.bumps_epoch());
        !has_old_rules || request.partitions.iter().all(|it| it.partition.is_named())
    }

    fn size_of_request(request: &ProduceRequest) -> usize {
        request.partitions.iter().map(|it| PER_PARTITION + it.batch.size()).sum()
    }

    fn size_of_response(response: &ProduceResponse) -> usize {
        response.partitions.len() * PER_PARTITION
    }
}

needs! {
    Produce(request, rights)
    whole match &request.transaction {
        _ if !request.partitions.iter().any(|it| it.batch.is_transactional()) => Ok(()),
        Some(it) => rights.transactional_id(Write, &it.transactional_id),
        None => Err(ErrorCode::TransactionalIdAuthorizationFailed),
    };
    each it in partitions => partitions: rights.partition(Write, &it.partition);
}
