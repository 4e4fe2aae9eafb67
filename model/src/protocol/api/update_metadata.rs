//! UpdateMetadata, key 6, up to Kafka 3.9: the controller tells a broker what to answer to Metadata requests.

use alloc::{string::String, vec::Vec};

use serde::{Deserialize, Serialize};

use super::{Exchange, Party, Route, UpdateMetadata, needs};
use crate::{
    controller::record::Record,
    protocol::{
        ErrorCode,
        control::{ControlHeader, ControlResponse, TopicStates, size_of},
    },
    units::{NodeId, TopicId},
};

/// The live brokers, and the partitions that have changed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct UpdateMetadataRequest {
    /// The sender and the receiver.
    pub header: ControlHeader,
    /// All live brokers, each with its rack.
    pub brokers: Vec<(NodeId, Option<String>)>,
    /// The partitions.
    pub topics: Vec<TopicStates>,
    /// The topics that are being deleted.
    pub deleted: Vec<TopicId>,
    /// All quotas, features and settings of the cluster. Kafka's brokers read them from ZooKeeper.
    pub settings: Vec<Record>,
}

impl Exchange for UpdateMetadata {
    type Request = UpdateMetadataRequest;
    type Response = ControlResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Brokers)];
    const IS_OF_ZOOKEEPER: bool = true;

    fn refused(_: &UpdateMetadataRequest, error: ErrorCode) -> ControlResponse {
        ControlResponse { error: Some(error) }
    }

    fn size_of_request(request: &UpdateMetadataRequest) -> usize {
        size_of(&request.topics)
    }
}

needs! { UpdateMetadata: ClusterAction on the cluster }
