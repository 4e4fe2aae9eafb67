//! AlterPartitionReassignments, key 45: moves the replicas of partitions to other brokers, or cancels that. KIP-455.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use super::{AlterPartitionReassignments, Exchange, Party, Route, needs};
use crate::{
    protocol::{
        ErrorCode, NamedPartition,
        admin::{AdminCall, first_error},
    },
    units::NodeId,
};

/// Starts or cancels reassignments.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterPartitionReassignmentsRequest {
    /// For each partition the wanted replicas, the preferred leader first. `None` cancels its reassignment.
    pub partitions: Vec<(NamedPartition, Option<Vec<NodeId>>)>,
    /// Whether a partition may get more or fewer replicas than it has (KIP-860).
    pub may_change_replication_factor: bool,
    /// How long the controller may take to accept the request. The move itself has no limit.
    pub timeout: Duration,
}

/// One result for each partition. A move that was accepted has only begun.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterPartitionReassignmentsResponse {
    /// An error for the whole request.
    pub error: Option<ErrorCode>,
    /// As in the request.
    pub may_change_replication_factor: bool,
    /// The results.
    pub partitions: Vec<(NamedPartition, Result<(), ErrorCode>)>,
}

impl Exchange for AlterPartitionReassignments {
    type Request = AlterPartitionReassignmentsRequest;
    type Response = AlterPartitionReassignmentsResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(request: &Self::Request, error: ErrorCode) -> Self::Response {
        let partitions = request
            .partitions
            .iter()
            .filter(|_| error.is_denial())
            .map(|it| (it.0.clone(), Err(error)))
            .collect();
        Self::Response { error: Some(error), may_change_replication_factor: true, partitions }
    }

    fn refuse(response: &mut Self::Response, error: ErrorCode) {
        (response.error, response.partitions) = (Some(error), Vec::new());
    }

    fn has(response: &Self::Response, error: ErrorCode) -> bool {
        response.error == Some(error)
    }
}

needs! { AlterPartitionReassignments: Alter on the cluster }

impl AdminCall for AlterPartitionReassignments {
    fn in_words(request: &AlterPartitionReassignmentsRequest) -> String {
        match &request.partitions[..] {
            [(NamedPartition { topic, partition }, None)] => {
                format!("cancel the move of {topic}-{partition}")
            }
            [(NamedPartition { topic, partition }, Some(replicas))] => {
                let brokers: Vec<String> = replicas.iter().map(|it| format!("{}", it.nth())).collect();
                format!("move {topic}-{partition} to brokers {}", brokers.join(", "))
            }
            all => format!("reassign {} partitions", all.len()),
        }
    }

    fn result(response: &AlterPartitionReassignmentsResponse) -> Result<(), ErrorCode> {
        response.error.map_or_else(|| first_error(response.partitions.iter().map(|it| it.1.err())), Err)
    }
}
