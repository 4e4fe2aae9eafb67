//! ListPartitionReassignments, key 46: the reassignments that have not ended. KIP-455.

use alloc::vec::Vec;
use core::time::Duration;

use super::{Exchange, ListPartitionReassignments, Party, Route, needs};
use crate::{
    protocol::{ErrorCode, NamedPartition},
    units::{NodeId, NodeSet},
};

/// Asks for reassignments.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ListPartitionReassignmentsRequest {
    /// The partitions; `None` for all.
    pub partitions: Option<Vec<NamedPartition>>,
    /// How long the controller may take.
    pub timeout: Duration,
}

/// A partition whose replicas are being moved.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OngoingReassignment {
    /// The partition.
    pub partition: NamedPartition,
    /// All its replicas: the wanted ones, then those that will go.
    pub replicas: Vec<NodeId>,
    /// The replicas that it did not have before.
    pub adding: NodeSet,
    /// The replicas that will go.
    pub removing: NodeSet,
}

/// The reassignments. Partitions that do not exist or do not move are left out.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ListPartitionReassignmentsResponse {
    /// An error for the whole request.
    pub error: Option<ErrorCode>,
    /// The reassignments.
    pub partitions: Vec<OngoingReassignment>,
}

impl Exchange for ListPartitionReassignments {
    type Request = ListPartitionReassignmentsRequest;
    type Response = ListPartitionReassignmentsResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(_: &Self::Request, error: ErrorCode) -> Self::Response {
        Self::Response { error: Some(error), partitions: Vec::new() }
    }

    fn refuse(response: &mut Self::Response, error: ErrorCode) {
        *response = Self::Response { error: Some(error), partitions: Vec::new() };
    }

    fn has(response: &Self::Response, error: ErrorCode) -> bool {
        response.error == Some(error)
    }
}

needs! { ListPartitionReassignments: Describe on the cluster }
