//! RemoveRaftVoter, key 81: makes a voter an observer. KIP-853.

use super::{Exchange, Party, RemoveRaftVoter, Route, needs};
use crate::{
    protocol::ErrorCode,
    units::{DirectoryId, NodeId},
};

/// Removes a voter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RemoveRaftVoterRequest {
    /// The controller.
    pub voter: NodeId,
    /// Its disk.
    pub directory: DirectoryId,
}

/// The result.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RemoveRaftVoterResponse {
    /// `RequestTimedOut` also means that another change is under way.
    pub error: Option<ErrorCode>,
}

impl Exchange for RemoveRaftVoter {
    type Request = RemoveRaftVoterRequest;
    type Response = RemoveRaftVoterResponse;

    const ROUTES: &'static [Route] = &[
        (Party::Clients, Party::Brokers),
        (Party::Brokers, Party::Controllers),
        (Party::Controllers, Party::Controllers),
    ];

    fn refused(_: &Self::Request, error: ErrorCode) -> Self::Response {
        Self::Response { error: Some(error) }
    }

    fn refuse(response: &mut Self::Response, error: ErrorCode) {
        response.error = Some(error);
    }

    fn has(response: &Self::Response, error: ErrorCode) -> bool {
        response.error == Some(error)
    }
}

needs! { RemoveRaftVoter: Alter on the cluster }
