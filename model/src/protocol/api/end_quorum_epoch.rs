//! EndQuorumEpoch, key 54: announces that the quorum leader resigns. KIP-595.

use alloc::vec::Vec;

use super::{EndQuorumEpoch, Exchange, Party, Route, needs};
use crate::{
    protocol::ErrorCode,
    units::{LeaderEpoch, NodeId},
};

/// Announces to a voter that the leader resigns.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EndQuorumEpochRequest {
    /// The quorum epoch that ends.
    pub epoch: LeaderEpoch,
    /// The leader, which sends this request.
    pub leader: NodeId,
    /// The voters that should become candidates, the one with the longest log first.
    pub preferred_successors: Vec<NodeId>,
}

/// The voter's response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EndQuorumEpochResponse {
    /// The error, if the voter ignores the request: `FencedLeaderEpoch`.
    pub error: Option<ErrorCode>,
    /// The voter's epoch.
    pub epoch: LeaderEpoch,
    /// The leader in that epoch, if the voter knows it.
    pub leader: Option<NodeId>,
}

impl Exchange for EndQuorumEpoch {
    type Request = EndQuorumEpochRequest;
    type Response = EndQuorumEpochResponse;

    const ROUTES: &'static [Route] = &[(Party::Controllers, Party::Controllers)];

    fn refused(request: &EndQuorumEpochRequest, error: ErrorCode) -> EndQuorumEpochResponse {
        EndQuorumEpochResponse { error: Some(error), epoch: request.epoch, leader: None }
    }
}

needs! { EndQuorumEpoch: ClusterAction on the cluster }
