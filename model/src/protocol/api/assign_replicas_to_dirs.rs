//! AssignReplicasToDirs, key 73: a broker tells the controller which log directories have its replicas. KIP-858.

use alloc::vec::Vec;

use super::{AssignReplicasToDirs, Exchange, Party, Route, needs};
use crate::{
    disk::DiskId,
    protocol::ErrorCode,
    units::{BrokerEpoch, NodeId, TopicPartition},
};

/// The directories of some replicas.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AssignReplicasToDirsRequest {
    /// The broker.
    pub broker: NodeId,
    /// Its broker epoch.
    pub broker_epoch: BrokerEpoch,
    /// Each replica with its directory, in the order of the directories.
    pub replicas: Vec<(DiskId, TopicPartition)>,
}

/// The result. The broker reads in the metadata log what the controller has accepted.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AssignReplicasToDirsResponse {
    /// An error for the whole request.
    pub error: Option<ErrorCode>,
}

impl Exchange for AssignReplicasToDirs {
    type Request = AssignReplicasToDirsRequest;
    type Response = AssignReplicasToDirsResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Controllers)];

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

needs! { AssignReplicasToDirs: ClusterAction on the cluster }
