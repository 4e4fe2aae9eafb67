//! DescribeTopicPartitions (API key 75, KIP-966): the metadata of topics, page by page.

use std::ops::RangeInclusive;

use kacrab_protocol::{
    KafkaString,
    generated::{
        describe_topic_partitions_request::{
            Cursor as RequestCursor, DescribeTopicPartitionsRequestData, TopicRequest,
        },
        describe_topic_partitions_response::{
            Cursor, DescribeTopicPartitionsResponseData, DescribeTopicPartitionsResponsePartition,
            DescribeTopicPartitionsResponseTopic,
        },
    },
};
use trial_model::security::{Resource, ResourceType};
use trial_model::{
    protocol::{
        ErrorCode, TopicName, TopicRef,
        api::DescribeTopicPartitions,
        metadata::{PartitionMetadata, TopicMetadata},
        topics::{DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, TopicDescription},
    },
    units::NodeSet,
};

use super::{
    Caller, Codec, Instead,
    metadata::{identify, is_internal},
};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    frame::{FrameError, impl_messages},
    permissions,
    refusal::{InjectedError, NamedParts, Refused, Refusing, RequestParts, inject, spoil},
};

impl_messages!(DescribeTopicPartitionsRequestData, DescribeTopicPartitionsResponseData);

/// The most partitions in one response: the default of Kafka's `max.request.partition.size.limit`.
const MAX_PARTITIONS: i32 = 2000;

impl Codec for DescribeTopicPartitions {
    type Node = Self;
    type RequestData = DescribeTopicPartitionsRequestData;
    type ResponseData = DescribeTopicPartitionsResponseData;

    const KEY: i16 = 75;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=0);
    const NAMES: NamedParts = NamedParts::PARTITIONS;

    fn read_request(
        data: DescribeTopicPartitionsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<DescribeTopicPartitionsRequest, Instead<DescribeTopicPartitionsResponseData>> {
        let from = data.cursor.map(|cursor| (cursor.topic_name, cursor.partition_index));
        if from.as_ref().is_some_and(|(_, partition)| *partition < 0) {
            let refuse = |topic: TopicRequest| DescribeTopicPartitionsResponseTopic {
                error_code: ErrorCode::InvalidRequest.code(),
                name: Some(topic.name),
                ..Default::default()
            };
            let topics = data.topics.into_iter().map(refuse).collect();
            return Err(Instead::Answer(DescribeTopicPartitionsResponseData {
                topics,
                ..Default::default()
            }));
        }
        let mut names: Vec<TopicName> = data.topics.iter().map(|topic| topic.name.as_str().into()).collect();
        names.sort_unstable();
        names.dedup();
        if let Some((first, _)) = &from {
            names.retain(|name| name.as_str() >= first.as_str());
        }
        call.echo = Echo::Page { limit: data.response_partition_limit.clamp(1, MAX_PARTITIONS), from };
        let topics = (!data.topics.is_empty()).then_some(names);
        Ok(DescribeTopicPartitionsRequest { topics })
    }

    fn write_response(
        response: &DescribeTopicPartitionsResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> DescribeTopicPartitionsResponseData {
        let (limit, from) = match &call.echo {
            Echo::Page { limit, from } => (*limit, from.clone()),
            _ => (MAX_PARTITIONS, None),
        };
        let mut left = usize::try_from(limit).unwrap_or(1);
        let mut data = DescribeTopicPartitionsResponseData::default();
        for topic in &response.topics {
            let (name, topic_id) = identify(&topic.metadata, call);
            let name = name.map(|name| string(name.as_str()));
            let skip = match &from {
                Some((first, _)) if name.as_ref().is_some_and(|name| name.as_bytes() < first.as_bytes()) => {
                    continue;
                }
                Some((first, partition)) if name.as_ref() == Some(first) => {
                    usize::try_from(*partition).unwrap_or(0)
                }
                _ => 0,
            };
            if left == 0 {
                data.next_cursor = Some(Box::new(cursor(name.unwrap_or_default(), 0)));
                break;
            }
            let all = topic.metadata.partitions.iter().zip(&topic.eligible).skip(skip);
            let partitions: Vec<_> =
                all.take(left).map(|(partition, elr)| write_partition(partition, elr)).collect();
            left -= partitions.len();
            let next = skip + partitions.len();
            data.topics.push(DescribeTopicPartitionsResponseTopic {
                error_code: code(topic.metadata.error),
                name: name.clone(),
                topic_id,
                is_internal: topic.metadata.name.as_ref().is_some_and(is_internal),
                partitions,
                // This API always has them, without being asked, even for missing topics.
                topic_authorized_operations: permissions::field(
                    call,
                    || Resource::new(ResourceType::Topic, name.as_ref().map_or("", |it| it.as_str())),
                    !topic.metadata.error.is_some_and(|it| it.is_denial()),
                ),
                ..Default::default()
            });
            if next < topic.metadata.partitions.len() {
                data.next_cursor = Some(Box::new(cursor(name.unwrap_or_default(), next as i32)));
                break;
            }
        }
        data
    }

    fn write_request(
        request: &DescribeTopicPartitionsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> DescribeTopicPartitionsRequestData {
        let topics = request.topics.iter().flatten();
        DescribeTopicPartitionsRequestData {
            topics: topics
                .map(|name| TopicRequest { name: string(name.as_str()), ..Default::default() })
                .collect(),
            response_partition_limit: MAX_PARTITIONS,
            cursor: None::<Box<RequestCursor>>,
            ..Default::default()
        }
    }

    fn read_response(
        data: DescribeTopicPartitionsResponseData,
        call: &mut Call,
    ) -> Result<DescribeTopicPartitionsResponse, FrameError> {
        let mut topics = Vec::new();
        for topic in data.topics {
            let name = TopicName::from(topic.name.ok_or(FrameError::Malformed)?.as_str());
            let known = topic.error_code == 0;
            let eligible = topic.partitions.iter().map(|partition| {
                let set = |numbers: &Option<Vec<i32>>| nodes(numbers.as_deref().unwrap_or_default());
                (set(&partition.eligible_leader_replicas), set(&partition.last_known_elr))
            });
            topics.push(TopicDescription {
                eligible: eligible.collect(),
                metadata: TopicMetadata {
                    topic: TopicRef::Name(name.clone()),
                    error: error(topic.error_code),
                    id: known.then(|| call.foreign_ids.id(topic.topic_id)),
                    name: known.then_some(name),
                    partitions: topic.partitions.iter().map(read_partition).collect(),
                },
            });
        }
        Ok(DescribeTopicPartitionsResponse { topics })
    }

    /// The node describes all topics. Then `join` puts the error into the chosen ones.
    fn refuse(
        request: &DescribeTopicPartitionsRequest,
        Refusing { chosen, .. }: &Refusing<'_>,
    ) -> Option<Refused<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse>> {
        if request.topics.as_ref().is_some_and(|topics| !topics.iter().any(|it| chosen.has_name(it))) {
            return None;
        }
        let response = DescribeTopicPartitionsResponse { topics: Vec::new() };
        Some(Refused { response, rest: Some(request.clone()), everywhere: false })
    }

    fn join(
        answer: &mut DescribeTopicPartitionsResponse,
        _: DescribeTopicPartitionsResponse,
        chosen: &RequestParts,
    ) {
        answer.topics.iter_mut().for_each(|topic| spoil(&mut topic.metadata, chosen));
    }

    fn inject(data: &mut DescribeTopicPartitionsResponseData, error: &InjectedError) {
        inject!(error, data: topics [error_code partitions [error_code]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse)> {
        use crate::tests::samples::*;

        let request = DescribeTopicPartitionsRequest { topics: Some(vec!["a".into(), "b".into()]) };
        let response = DescribeTopicPartitionsResponse {
            topics: vec![TopicDescription {
                metadata: topic_metadata(),
                eligible: vec![(set(&[1]), set(&[3]))],
            }],
        };
        vec![(request, response)]
    }
}

fn cursor(topic_name: KafkaString, partition_index: i32) -> Cursor {
    Cursor { topic_name, partition_index, ..Default::default() }
}

fn write_partition(
    partition: &PartitionMetadata,
    (elr, last_known): &(NodeSet, NodeSet),
) -> DescribeTopicPartitionsResponsePartition {
    DescribeTopicPartitionsResponsePartition {
        error_code: code(partition.error),
        partition_index: partition.partition as i32,
        leader_id: number(partition.leader),
        leader_epoch: partition.leader_epoch.0 as i32,
        replica_nodes: partition.replicas.iter().map(|node| node.0 as i32).collect(),
        isr_nodes: numbers(&partition.isr),
        eligible_leader_replicas: Some(numbers(elr)),
        last_known_elr: Some(numbers(last_known)),
        offline_replicas: numbers(&partition.offline),
        ..Default::default()
    }
}

fn read_partition(data: &DescribeTopicPartitionsResponsePartition) -> PartitionMetadata {
    PartitionMetadata {
        partition: data.partition_index as u32,
        error: error(data.error_code),
        leader: node(data.leader_id),
        leader_epoch: epoch(data.leader_epoch).unwrap_or_default(),
        replicas: data.replica_nodes.iter().filter_map(|number| node(*number)).collect(),
        isr: nodes(&data.isr_nodes),
        offline: nodes(&data.offline_replicas),
    }
}
