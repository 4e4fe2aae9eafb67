//! FetchSnapshot, key 59: reads a metadata snapshot. KIP-630.

use bytes::Bytes;

use super::{Exchange, FetchSnapshot, PER_PARTITION, Party, Route, needs};
use crate::{
    protocol::{ErrorCode, fetch::EpochEnd},
    units::{LeaderEpoch, NodeId},
};

/// Reads a part of a metadata snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FetchSnapshotRequest {
    /// The node that reads.
    pub replica: NodeId,
    /// Its disk, in a quorum that can change (KIP-853).
    pub directory: crate::protocol::Rare<crate::units::DirectoryId>,
    /// The quorum epoch that the node knows.
    pub current_leader_epoch: LeaderEpoch,
    /// The snapshot: its end offset, and the epoch of its last record.
    pub snapshot: EpochEnd,
    /// The position in bytes.
    pub position: u64,
    /// The size limit of the part.
    pub max_bytes: u32,
}

/// A part of a metadata snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FetchSnapshotResponse {
    /// The error, if there is no data: `SnapshotNotFound`, `PositionOutOfRange`, `FencedLeaderEpoch`,
    /// `UnknownLeaderEpoch`, `NotLeaderOrFollower`.
    pub error: Option<ErrorCode>,
    /// The quorum epoch of the responding node.
    pub epoch: LeaderEpoch,
    /// The leader in that epoch, if the node knows it.
    pub leader: Option<NodeId>,
    /// The snapshot.
    pub snapshot: EpochEnd,
    /// The size of the whole snapshot in bytes.
    pub size: u64,
    /// The position of this part in bytes.
    pub position: u64,
    /// The data.
    pub bytes: Bytes,
}

impl Exchange for FetchSnapshot {
    type Request = FetchSnapshotRequest;
    type Response = FetchSnapshotResponse;

    const ROUTES: &'static [Route] = &[(Party::Servers, Party::Controllers)];

    fn refused(request: &FetchSnapshotRequest, error: ErrorCode) -> FetchSnapshotResponse {
        FetchSnapshotResponse {
            error: Some(error),
            epoch: request.current_leader_epoch,
            leader: None,
            snapshot: request.snapshot,
            size: 0,
            position: request.position,
            bytes: Bytes::new(),
        }
    }

    fn size_of_response(response: &FetchSnapshotResponse) -> usize {
        PER_PARTITION + response.bytes.len()
    }
}

needs! { FetchSnapshot: ClusterAction on the cluster }
