//! AddRaftVoter, key 80: makes a controller that observes a voter. KIP-853.

use core::time::Duration;

use super::{AddRaftVoter, Exchange, Party, Route, needs};
use crate::{
    protocol::ErrorCode,
    units::{DirectoryId, NodeId},
};

/// Adds a voter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AddRaftVoterRequest {
    /// The controller.
    pub voter: NodeId,
    /// Its disk.
    pub directory: DirectoryId,
    /// How long the caller waits.
    pub timeout: Duration,
    /// Whether the response waits until the new voters have committed the change. A controller that adds itself cannot wait:
    /// it must fetch meanwhile (KIP-1186).
    pub ack_when_committed: bool,
}

/// The result.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AddRaftVoterResponse {
    /// `RequestTimedOut` also means that another change is under way, or that the controller has not caught up.
    pub error: Option<ErrorCode>,
}

impl Exchange for AddRaftVoter {
    type Request = AddRaftVoterRequest;
    type Response = AddRaftVoterResponse;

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

needs! { AddRaftVoter: Alter on the cluster }
