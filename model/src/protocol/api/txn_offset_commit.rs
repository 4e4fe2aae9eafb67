//! TxnOffsetCommit, key 28: commits offsets of a group as part of a transaction. KIP-447, KIP-890.

use alloc::vec::Vec;
use core::hash::Hash;

use super::{Exchange, PER_PARTITION, TxnOffsetCommit, needs};
use crate::{
    protocol::{ErrorCode, NamedPartition, offsets::CommittedOffset, transactions::TransactionVersion},
    units::{GroupId, InstanceId, MemberId, ProducerEpoch, ProducerId, TransactionalId},
};

/// Commits offsets of a group as part of a transaction. They count once the transaction is committed (KIP-447).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TxnOffsetCommitRequest {
    /// The transactional id.
    pub transactional_id: TransactionalId,
    /// The group.
    pub group: GroupId,
    /// The producer id.
    pub producer: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
    /// The consumer's generation (classic) or member epoch (KIP-848); -1 if it should not be checked.
    pub generation: i32,
    /// The consumer's member id; empty if it should not be checked.
    pub member: MemberId,
    /// The consumer's `group.instance.id`.
    pub instance: Option<InstanceId>,
    /// The offsets.
    pub offsets: Vec<(NamedPartition, CommittedOffset)>,
    /// The rules that the producer follows. With `V2` the group coordinator adds its partition of
    /// `__consumer_offsets` to the transaction; with an older version it verifies that AddOffsetsToTxn has done
    /// so.
    pub version: TransactionVersion,
}

/// One result for each partition, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TxnOffsetCommitResponse {
    /// The error for each offset that was not accepted.
    pub partitions: Vec<(NamedPartition, Option<ErrorCode>)>,
}

impl Exchange for TxnOffsetCommit {
    type Request = TxnOffsetCommitRequest;
    type Response = TxnOffsetCommitResponse;

    fn refused(request: &TxnOffsetCommitRequest, error: ErrorCode) -> TxnOffsetCommitResponse {
        let partitions = request.offsets.iter().map(|(partition, _)| (partition.clone(), Some(error)));
        TxnOffsetCommitResponse { partitions: partitions.collect() }
    }

    /// Partitions that were refused before keep their own error.
    fn refuse(response: &mut TxnOffsetCommitResponse, error: ErrorCode) {
        response.partitions.iter_mut().for_each(|(_, why)| *why = why.or(Some(error)));
    }

    fn size_of_request(request: &TxnOffsetCommitRequest) -> usize {
        let offsets = request.offsets.iter().map(|(_, it)| PER_PARTITION + it.metadata.len());
        PER_PARTITION + offsets.sum::<usize>()
    }
}

needs! {
    TxnOffsetCommit(request, rights)
    whole rights.transactional_id(Write, &request.transactional_id);
    whole rights.group(Read, &request.group);
    each (it, _) in offsets => partitions: rights.topic(Read, &it.topic);
}
