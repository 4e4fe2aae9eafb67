//! DescribeTopicPartitions, key 75: describes topics and their partitions. KIP-966.

use alloc::{format, string::String, vec::Vec};

use super::{DescribeTopicPartitions, Exchange};
use crate::{
    protocol::rights::{NeedsRights, Rights, Sees, Verdict, insert_at, take_refused},
    security::Operation,
};
use crate::{
    protocol::{ErrorCode, TopicName, TopicRef, admin::AdminCall, metadata::TopicMetadata},
    units::NodeSet,
};

/// Asks for descriptions of topics (KIP-966).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeTopicPartitionsRequest {
    /// The topics; `None` for all.
    pub topics: Option<Vec<TopicName>>,
}

/// The topics as the responding broker knows them. They may be outdated.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeTopicPartitionsResponse {
    /// The topics.
    pub topics: Vec<TopicDescription>,
}

/// The description of one topic.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TopicDescription {
    /// The same as in a Metadata response.
    pub metadata: TopicMetadata,
    /// For each partition, in order: the eligible leader replicas, and the last known ones (KIP-966).
    pub eligible: Vec<(NodeSet, NodeSet)>,
}

impl Exchange for DescribeTopicPartitions {
    type Request = DescribeTopicPartitionsRequest;
    type Response = DescribeTopicPartitionsResponse;

    fn refused(
        request: &DescribeTopicPartitionsRequest,
        error: ErrorCode,
    ) -> DescribeTopicPartitionsResponse {
        let refused = |name: &TopicName| TopicDescription {
            metadata: TopicMetadata::refused(TopicRef::Name(name.clone()), error),
            eligible: Vec::new(),
        };
        DescribeTopicPartitionsResponse { topics: request.topics.iter().flatten().map(refused).collect() }
    }
}

impl NeedsRights for DescribeTopicPartitions {
    fn authorize(request: &mut Self::Request, rights: &mut Rights<'_>) -> Verdict<Self::Response> {
        if request.topics.is_none() {
            return Verdict::WHOLE;
        }
        let check = |name: &TopicName| rights.topic(Operation::Describe, name);
        Verdict::Allowed(take_refused::<Self, _>(request, |it| it.topics.get_or_insert_default(), check))
    }

    fn insert(response: &mut Self::Response, at: usize, refused: Self::Response) {
        insert_at(&mut response.topics, at, refused.topics);
    }

    fn conceal(response: &mut Self::Response, sees: Sees<'_>) {
        response.topics.retain(|it| it.metadata.is_seen(sees));
    }
}

impl AdminCall for DescribeTopicPartitions {
    fn in_words(request: &DescribeTopicPartitionsRequest) -> String {
        match request.topics.as_deref() {
            None => "describe all topics".into(),
            Some([name]) => format!("describe topic {name}"),
            Some(topics) => format!("describe {} topics", topics.len()),
        }
    }

    fn result(response: &DescribeTopicPartitionsResponse) -> Result<(), ErrorCode> {
        response.topics.iter().find_map(|topic| topic.metadata.error).map_or(Ok(()), Err)
    }
}
