//! LeaderAndIsr, key 4, up to Kafka 3.9: the controller tells a broker which of its replicas lead, and which follow.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{Exchange, LeaderAndIsr, Party, Route, needs};
use crate::protocol::{
    ErrorCode,
    control::{ControlHeader, ControlResponse, TopicStates, size_of},
};

/// New states of partitions that the broker has a replica of.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LeaderAndIsrRequest {
    /// The sender and the receiver.
    pub header: ControlHeader,
    /// The partitions.
    pub topics: Vec<TopicStates>,
}

impl Exchange for LeaderAndIsr {
    type Request = LeaderAndIsrRequest;
    type Response = ControlResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Brokers)];
    const IS_OF_ZOOKEEPER: bool = true;

    fn refused(_: &LeaderAndIsrRequest, error: ErrorCode) -> ControlResponse {
        ControlResponse { error: Some(error) }
    }

    fn size_of_request(request: &LeaderAndIsrRequest) -> usize {
        size_of(&request.topics)
    }
}

needs! { LeaderAndIsr: ClusterAction on the cluster }
