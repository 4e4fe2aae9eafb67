//! Vote, key 52: asks for a vote in the metadata quorum. KIP-595, KIP-996 (pre-vote).

use super::{Exchange, Party, Route, Vote, needs};
use crate::{
    protocol::{ErrorCode, Rare, fetch::EpochEnd},
    units::{DirectoryId, LeaderEpoch, NodeId},
};

/// Asks for a vote.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct VoteRequest {
    /// The epoch of the election. In a pre-vote it is the candidate's current epoch, not yet raised.
    pub epoch: LeaderEpoch,
    /// The candidate.
    pub candidate: NodeId,
    /// The epoch and the end of the candidate's log.
    pub last: EpochEnd,
    /// Whether this is a pre-vote: it only asks whether the voter would grant its vote (KIP-996).
    pub pre_vote: bool,
    /// The disk that the candidate knows the voter by (KIP-853).
    pub voter_directory: Rare<DirectoryId>,
}

/// The response to a request for a vote.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct VoteResponse {
    /// The error, if the voter did not consider the request: `FencedLeaderEpoch`, `InconsistentVoterSet`.
    pub error: Option<ErrorCode>,
    /// The voter's epoch.
    pub epoch: LeaderEpoch,
    /// The leader in that epoch, if the voter knows it.
    pub leader: Option<NodeId>,
    /// Whether the vote is granted.
    pub granted: bool,
}

impl Exchange for Vote {
    type Request = VoteRequest;
    type Response = VoteResponse;

    const ROUTES: &'static [Route] = &[(Party::Controllers, Party::Controllers)];

    fn refused(request: &VoteRequest, error: ErrorCode) -> VoteResponse {
        VoteResponse { error: Some(error), epoch: request.epoch, leader: None, granted: false }
    }
}

needs! { Vote: ClusterAction on the cluster }
