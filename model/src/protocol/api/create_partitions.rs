//! CreatePartitions, key 37: adds partitions to topics.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use super::{CreatePartitions, Exchange, Party, Route, needs};
use crate::{
    flat::FlatMap,
    protocol::{
        ErrorCode, Rare, TopicName,
        admin::{AdminCall, first_error},
    },
    units::NodeId,
};

/// Adds partitions to topics.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CreatePartitionsRequest {
    /// The topics, each with its new total number of partitions.
    pub topics: Vec<(TopicName, u32)>,
    /// The replicas of each new partition, for topics whose partitions the controller should not place itself.
    pub assignments: Rare<FlatMap<TopicName, Vec<Vec<NodeId>>>>,
    /// How long the controller may take.
    pub timeout: Duration,
    /// Whether the controller only checks the request, and creates nothing.
    pub validate_only: Rare<bool>,
}

impl CreatePartitionsRequest {
    /// A request that raises the topics to these numbers of partitions. The controller chooses the replicas.
    pub fn new(topics: Vec<(TopicName, u32)>, timeout: Duration) -> CreatePartitionsRequest {
        let (assignments, validate_only) = Default::default();
        CreatePartitionsRequest { topics, assignments, timeout, validate_only }
    }
}

/// One result for each topic, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CreatePartitionsResponse {
    /// The results.
    pub topics: Vec<(TopicName, Result<(), ErrorCode>)>,
}

impl Exchange for CreatePartitions {
    type Request = CreatePartitionsRequest;
    type Response = CreatePartitionsResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(request: &CreatePartitionsRequest, error: ErrorCode) -> CreatePartitionsResponse {
        let topics = request.topics.iter().map(|(name, _)| (name.clone(), Err(error)));
        CreatePartitionsResponse { topics: topics.collect() }
    }

    fn refuse(response: &mut CreatePartitionsResponse, error: ErrorCode) {
        response.topics.iter_mut().for_each(|(_, result)| *result = Err(error));
    }

    fn has(response: &CreatePartitionsResponse, error: ErrorCode) -> bool {
        response.topics.iter().any(|(_, result)| *result == Err(error))
    }
}

needs! {
    CreatePartitions(request, rights)
    each (name, _) in topics => topics: rights.topic(Alter, name);
}

impl AdminCall for CreatePartitions {
    fn in_words(request: &CreatePartitionsRequest) -> String {
        match request.topics.as_slice() {
            [(name, count)] => format!("give topic {name} {count} partitions"),
            topics => format!("give {} topics more partitions", topics.len()),
        }
    }

    fn result(response: &CreatePartitionsResponse) -> Result<(), ErrorCode> {
        first_error(response.topics.iter().map(|(_, result)| result.err()))
    }
}
