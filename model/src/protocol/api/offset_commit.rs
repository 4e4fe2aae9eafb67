//! OffsetCommit, key 8: commits offsets of a group. KIP-211 (expiry), KIP-320 (leader epochs), KIP-848
//! (member epochs).

use alloc::vec::Vec;
use core::time::Duration;

use super::{Exchange, OffsetCommit, PER_PARTITION, needs};
use crate::{
    protocol::{ErrorCode, NamedPartition, offsets::CommittedOffset},
    units::{GroupId, InstanceId, MemberId},
};

/// Commits offsets of a group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OffsetCommitRequest {
    /// The group.
    pub group: GroupId,
    /// The generation (classic) or member epoch (KIP-848); -1 outside a group.
    pub generation: i32,
    /// The member's id; empty outside a group.
    pub member: MemberId,
    /// The `group.instance.id`.
    pub instance: Option<InstanceId>,
    /// The offsets.
    pub offsets: Vec<(NamedPartition, CommittedOffset)>,
    /// For how long the offsets are kept. Only clients from before KIP-211 say so (versions 2 to 4).
    pub retention: Option<Duration>,
    /// Whether the client knows member epochs (KIP-848, since version 9). Only such a client can commit as a
    /// member of a KIP-848 group, and it gets `GroupIdNotFound` for a missing group.
    pub knows_member_epochs: bool,
}

/// One result for each partition, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OffsetCommitResponse {
    /// The error for each offset that was not committed.
    pub partitions: Vec<(NamedPartition, Option<ErrorCode>)>,
}

impl Exchange for OffsetCommit {
    type Request = OffsetCommitRequest;
    type Response = OffsetCommitResponse;

    fn refused(request: &OffsetCommitRequest, error: ErrorCode) -> OffsetCommitResponse {
        let partitions = request.offsets.iter().map(|(partition, _)| (partition.clone(), Some(error)));
        OffsetCommitResponse { partitions: partitions.collect() }
    }

    /// Partitions that were refused before keep their own error.
    fn refuse(response: &mut OffsetCommitResponse, error: ErrorCode) {
        response.partitions.iter_mut().for_each(|(_, why)| *why = why.or(Some(error)));
    }

    fn size_of_request(request: &OffsetCommitRequest) -> usize {
        let offsets = request.offsets.iter().map(|(_, it)| PER_PARTITION + it.metadata.len());
        PER_PARTITION + offsets.sum::<usize>()
    }
}

needs! {
    OffsetCommit(request, rights)
    whole rights.group(Read, &request.group);
    each (it, _) in offsets => partitions: rights.topic(Read, &it.topic);
}
