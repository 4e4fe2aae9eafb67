//! BeginQuorumEpoch, key 53: announces a new quorum leader to a voter. KIP-595.

use super::{BeginQuorumEpoch, Exchange, Party, Route, needs};
use crate::{
    protocol::ErrorCode,
    units::{LeaderEpoch, NodeId},
};

/// Announces a new leader to a voter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct BeginQuorumEpochRequest {
    /// The quorum epoch.
    pub epoch: LeaderEpoch,
    /// The leader, which sends this request.
    pub leader: NodeId,
}

/// The voter's response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct BeginQuorumEpochResponse {
    /// The error, if the voter does not follow this leader: `FencedLeaderEpoch`.
    pub error: Option<ErrorCode>,
    /// The voter's epoch.
    pub epoch: LeaderEpoch,
    /// The leader in that epoch, if the voter knows it.
    pub leader: Option<NodeId>,
}

impl Exchange for BeginQuorumEpoch {
    type Request = BeginQuorumEpochRequest;
    type Response = BeginQuorumEpochResponse;

    const ROUTES: &'static [Route] = &[(Party::Controllers, Party::Controllers)];

    fn refused(request: &BeginQuorumEpochRequest, error: ErrorCode) -> BeginQuorumEpochResponse {
        BeginQuorumEpochResponse { error: Some(error), epoch: request.epoch, leader: None }
    }
}

needs! { BeginQuorumEpoch: ClusterAction on the cluster }
