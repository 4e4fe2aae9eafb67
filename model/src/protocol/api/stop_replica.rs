//! StopReplica, key 5, up to Kafka 3.9: the controller tells a broker to stop following, or to delete replicas.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{Exchange, PER_PARTITION, Party, Route, StopReplica, needs};
use crate::{
    protocol::{
        ErrorCode,
        control::{ControlHeader, ControlResponse},
    },
    units::{LeaderEpoch, TopicPartition},
};

/// Replicas to stop.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StopReplicaRequest {
    /// The sender and the receiver.
    pub header: ControlHeader,
    /// Whether the logs are deleted, too.
    pub deletes: bool,
    /// Each partition with its leader epoch. A replica with a newer one goes on (KIP-570). `None` if the topic is deleted.
    pub partitions: Vec<(TopicPartition, Option<LeaderEpoch>)>,
}

impl Exchange for StopReplica {
    type Request = StopReplicaRequest;
    type Response = ControlResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Brokers)];
    const IS_OF_ZOOKEEPER: bool = true;

    fn refused(_: &StopReplicaRequest, error: ErrorCode) -> ControlResponse {
        ControlResponse { error: Some(error) }
    }

    fn size_of_request(request: &StopReplicaRequest) -> usize {
        request.partitions.len() * PER_PARTITION
    }
}

needs! { StopReplica: ClusterAction on the cluster }
