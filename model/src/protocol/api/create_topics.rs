//! CreateTopics, key 19: creates topics.

use alloc::{format, string::String, vec, vec::Vec};
use core::time::Duration;

use super::{CreateTopics, Exchange, PER_PARTITION, Party, Route};
use crate::{
    flat::FlatMap,
    protocol::rights::{NeedsRights, Rights, Sees, Verdict, insert_at, take_refused, verdict},
    security::{Operation, Resource},
};
use crate::{
    protocol::{
        ErrorCode, Rare, TopicName, Unhashed,
        admin::{AdminCall, first_error},
        configs::ConfigSynonym,
    },
    units::{NodeId, TopicId},
};

/// Creates topics.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CreateTopicsRequest {
    /// The topics.
    pub topics: Vec<NewTopic>,
    /// How long the controller may take.
    pub timeout: Duration,
    /// Whether the controller only checks the request, and creates nothing.
    pub validate_only: Rare<bool>,
}

impl CreateTopicsRequest {
    /// A request that creates `topics`.
    pub fn new(topics: Vec<NewTopic>, timeout: Duration) -> CreateTopicsRequest {
        CreateTopicsRequest { topics, timeout, validate_only: Rare(false) }
    }
}

/// A topic that should be created.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NewTopic {
    /// The name.
    pub name: TopicName,
    /// The number of partitions. `u32::MAX` (-1 in Kafka) means `num.partitions`. Ignored if there is an
    /// assignment.
    pub partitions: u32,
    /// The number of replicas. `u16::MAX` (-1 in Kafka) means `default.replication.factor`. Ignored if there
    /// is an assignment.
    pub replication_factor: u16,
    /// The replicas of each partition, the preferred leader first. If empty, the controller chooses them.
    pub assignment: Vec<Vec<NodeId>>,
    /// The topic's settings: Kafka's keys and their values.
    pub config: Vec<(String, String)>,
}

/// One result for each topic, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CreateTopicsResponse {
    /// Each new topic, or the error.
    pub topics: Vec<(TopicName, Result<CreatedTopic, ErrorCode>)>,
}

/// A topic that was created.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CreatedTopic {
    /// The id.
    pub id: TopicId,
    /// The rest.
    pub details: Unhashed<TopicDetails>,
}

impl From<TopicId> for CreatedTopic {
    /// Only the id is known.
    fn from(id: TopicId) -> CreatedTopic {
        CreatedTopic { id, details: Unhashed::default() }
    }
}

/// The size and the settings of a new topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicDetails {
    /// The number of partitions.
    pub partitions: u32,
    /// The number of replicas of each partition.
    pub replication_factor: u16,
    /// The effective value of each setting, in the order of the keys' names.
    pub config: Vec<ConfigSynonym>,
}

impl Exchange for CreateTopics {
    type Request = CreateTopicsRequest;
    type Response = CreateTopicsResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(request: &CreateTopicsRequest, error: ErrorCode) -> CreateTopicsResponse {
        let refused = |topic: &NewTopic| (topic.name.clone(), Err(error));
        CreateTopicsResponse { topics: request.topics.iter().map(refused).collect() }
    }

    fn refuse(response: &mut CreateTopicsResponse, error: ErrorCode) {
        response.topics.iter_mut().for_each(|(_, result)| *result = Err(error));
    }

    fn has(response: &CreateTopicsResponse, error: ErrorCode) -> bool {
        response.topics.iter().any(|(_, result)| result.as_ref().err() == Some(&error))
    }

    fn size_of_request(request: &CreateTopicsRequest) -> usize {
        request.topics.len() * 2 * PER_PARTITION
    }
}

impl NeedsRights for CreateTopics {
    /// The controller refuses some names as invalid, whoever asks.
    fn authorize(
        request: &mut CreateTopicsRequest,
        rights: &mut Rights<'_>,
    ) -> Verdict<CreateTopicsResponse> {
        if rights.has_on_cluster(Operation::Create) {
            return Verdict::WHOLE;
        }
        let mut times: FlatMap<TopicName, u32> = FlatMap::new();
        request.topics.iter().for_each(|it| *times.entry(it.name.clone()).or_default() += 1);
        let is_invalid =
            |name: &TopicName| name.as_str() == "__cluster_metadata" || times.get(name) > Some(&1);
        let check = |it: &NewTopic| {
            if is_invalid(&it.name) { Ok(()) } else { rights.topic(Operation::Create, &it.name) }
        };
        let refused = take_refused::<Self, _>(request, |it| &mut it.topics, check);
        verdict::<Self>(refused, request.topics.is_empty())
    }

    fn insert(response: &mut CreateTopicsResponse, at: usize, refused: CreateTopicsResponse) {
        insert_at(&mut response.topics, at, refused.topics);
    }

    fn conceal(response: &mut CreateTopicsResponse, sees: Sees<'_>) {
        for (name, result) in &mut response.topics {
            if let Ok(created) = result
                && !sees(Operation::DescribeConfigs, &Resource::topic(name))
            {
                created.details = Unhashed::default();
            }
        }
    }
}

impl AdminCall for CreateTopics {
    fn in_words(request: &CreateTopicsRequest) -> String {
        match request.topics.as_slice() {
            [topic] => format!("create topic {}", topic.name),
            topics => format!("create {} topics", topics.len()),
        }
    }

    fn result(response: &CreateTopicsResponse) -> Result<(), ErrorCode> {
        first_error(response.topics.iter().map(|(_, result)| result.as_ref().err().copied()))
    }

    /// Each topic has its own result.
    fn results(
        request: CreateTopicsRequest,
        response: &CreateTopicsResponse,
    ) -> Vec<(CreateTopicsRequest, Result<(), ErrorCode>)> {
        let CreateTopicsRequest { topics, timeout, validate_only } = request;
        let results =
            response.topics.iter().map(|(_, result)| result.as_ref().map(|_| ()).map_err(|error| *error));
        let results = results.chain(core::iter::repeat(Err(ErrorCode::UnknownServerError)));
        let alone = |topic| CreateTopicsRequest { topics: vec![topic], timeout, validate_only };
        topics.into_iter().map(alone).zip(results).collect()
    }

    fn add(request: &mut CreateTopicsRequest, other: CreateTopicsRequest) {
        request.topics.extend(other.topics);
    }
}
