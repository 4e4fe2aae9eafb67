//! Metadata (API key 3).

use std::ops::RangeInclusive;

use kacrab_protocol::{
    KafkaUuid,
    generated::{
        metadata_request::{MetadataRequestData, MetadataRequestTopic},
        metadata_response::{
            MetadataResponseBroker, MetadataResponseData, MetadataResponsePartition, MetadataResponseTopic,
        },
    },
};
use trial_model::security::{Resource, ResourceType};
use trial_model::{
    group::OFFSETS_TOPIC,
    protocol::{
        ErrorCode, TopicName, TopicRef,
        api::Metadata,
        metadata::{MetadataRequest, MetadataResponse, PartitionMetadata, TopicMetadata},
    },
    units::{NodeId, NodeRole},
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    permissions,
    refusal::{InjectedError, NamedParts, Refused, Refusing, RequestParts, inject, spoil},
};

impl_messages!(MetadataRequestData, MetadataResponseData);

/// Since version 12 a request may address topics by id, and a response may leave a topic's name out (KIP-516).
const BY_ID: i16 = 12;
/// Since version 4 a request says whether missing topics may be created.
const AUTO_CREATION: i16 = 4;
/// `REBOOTSTRAP_REQUIRED`: an error of a whole request since version 13 (KIP-1102).
const REBOOTSTRAP: i16 = 129;
const REBOOTSTRAPS: i16 = 13;

impl Codec for Metadata {
    type Node = Self;
    type RequestData = MetadataRequestData;
    type ResponseData = MetadataResponseData;

    const KEY: i16 = 3;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=13);
    const NAMES: NamedParts = NamedParts::PARTITIONS;

    fn read_request(
        data: MetadataRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<MetadataRequest, Instead<MetadataResponseData>> {
        if let Some(topics) = &data.topics
            && call.version < BY_ID
            && topics.iter().any(|topic| topic.name.is_none() || has_id(topic))
        {
            return Err(Instead::Answer(refuse_ids(topics)));
        }
        call.wants_operations = data.include_topic_authorized_operations;
        call.wants_cluster_operations = data.include_cluster_authorized_operations;
        // Older versions have no field for this, and always allow it.
        let allow_auto_topic_creation = call.version < AUTO_CREATION || data.allow_auto_topic_creation;
        let topics = match data.topics {
            // In version 0 an empty list means all topics.
            Some(topics) if topics.is_empty() && call.version == 0 => None,
            // If any topic has an id, only ids are used. Clients that send ids leave the names empty or null.
            Some(topics) if call.version >= BY_ID && topics.iter().any(has_id) => {
                let requested = topics.into_iter().filter(has_id);
                Some(requested.map(|topic| TopicRef::Id(call.foreign_ids.id(topic.topic_id))).collect())
            }
            Some(topics) => {
                let requested = topics.into_iter().map(|topic| match topic.name {
                    Some(name) => TopicRef::Name(name.as_str().into()),
                    None => TopicRef::Id(call.foreign_ids.id(topic.topic_id)),
                });
                Some(requested.collect())
            }
            None => None,
        };
        Ok(MetadataRequest { topics, allow_auto_topic_creation })
    }

    fn write_response(response: &MetadataResponse, call: &Call, book: &ClusterBook) -> MetadataResponseData {
        let broker = |node: NodeId| {
            let (host, port) = book.endpoint(node);
            MetadataResponseBroker {
                node_id: node.0 as i32,
                host: string(host),
                port: port.into(),
                rack: response.rack_of(node).map(|rack| string(rack)),
                ..Default::default()
            }
        };
        MetadataResponseData {
            brokers: response.brokers.iter().map(broker).collect(),
            cluster_id: Some(string(&book.cluster)),
            controller_id: controller_stand_in(response, call),
            topics: response.topics.iter().map(|topic| write_topic(topic, call)).collect(),
            cluster_authorized_operations: permissions::field(
                call,
                Resource::cluster,
                call.wants_cluster_operations,
            ),
            ..Default::default()
        }
    }

    fn write_request(request: &MetadataRequest, call: &mut Call, _: &ClusterBook) -> MetadataRequestData {
        let topic = |topic: &TopicRef| match topic {
            TopicRef::Name(name) => {
                MetadataRequestTopic { name: Some(string(name.as_str())), ..Default::default() }
            }
            TopicRef::Id(id) => MetadataRequestTopic {
                topic_id: call.foreign_ids.uuid(*id),
                name: None,
                ..Default::default()
            },
        };
        let topics = request.topics.as_ref().map(|topics| topics.iter().map(topic).collect());
        MetadataRequestData {
            topics: if call.version == 0 { topics.or_else(|| Some(Vec::new())) } else { topics },
            // Older versions have no field for this. For them, the protocol library accepts only the default, `true`.
            allow_auto_topic_creation: call.version < AUTO_CREATION || request.allow_auto_topic_creation,
            ..Default::default()
        }
    }

    fn read_response(data: MetadataResponseData, call: &mut Call) -> Result<MetadataResponse, FrameError> {
        if let Some(cluster) = &data.cluster_id {
            call.learn(cluster.as_str());
        }
        let mut topics = Vec::new();
        for topic in data.topics {
            let name = topic.name.map(|name| TopicName::from(name.as_str()));
            let id = (!topic.topic_id.is_nil()).then(|| call.foreign_ids.id(topic.topic_id));
            let requested = match (&name, id) {
                (Some(name), _) => TopicRef::Name(name.clone()),
                (None, Some(id)) => TopicRef::Id(id),
                (None, None) => return Err(FrameError::Malformed),
            };
            let known = topic.error_code == 0;
            topics.push(TopicMetadata {
                topic: requested,
                error: error(topic.error_code),
                name: name.filter(|_| known),
                id: id.filter(|_| known),
                partitions: topic.partitions.into_iter().map(read_partition).collect::<Result<_, _>>()?,
            });
        }
        let brokers = data.brokers.iter().filter_map(|broker| Some((node(broker.node_id)?, &broker.rack)));
        let brokers = brokers.filter(|(broker, _)| broker.role() == NodeRole::Broker);
        Ok(MetadataResponse {
            fenced: Default::default(),
            brokers: brokers.clone().map(|(broker, _)| broker).collect(),
            racks: brokers
                .filter_map(|(broker, rack)| Some((broker, text_or_null(rack.as_ref())?)))
                .collect(),
            topics,
        })
    }

    /// Topic ids in responses since 10, in requests since 12 (KIP-516). `allow_auto_topic_creation` since 4.
    fn carrying(request: &MetadataRequest) -> RangeInclusive<i16> {
        let has_ids = request.topics.iter().flatten().any(|topic| matches!(topic, TopicRef::Id(_)));
        since(if has_ids { BY_ID } else { 10 })
    }

    /// The node describes all topics. Then `join` puts the error into the chosen ones.
    fn refuse(
        request: &MetadataRequest,
        Refusing { call, chosen, error, .. }: &Refusing<'_>,
    ) -> Option<Refused<MetadataRequest, MetadataResponse>> {
        let response = MetadataResponse::empty();
        if error.code() == REBOOTSTRAP && call.version >= REBOOTSTRAPS {
            return Some(Refused { response, rest: None, everywhere: true });
        }
        if request.topics.as_ref().is_some_and(|topics| !topics.iter().any(|it| chosen.has_topic(it))) {
            return None;
        }
        let rest = MetadataRequest { allow_auto_topic_creation: false, ..request.clone() };
        Some(Refused { response, rest: Some(rest), everywhere: false })
    }

    fn join(answer: &mut MetadataResponse, _: MetadataResponse, chosen: &RequestParts) {
        answer.topics.iter_mut().for_each(|topic| spoil(topic, chosen));
    }

    fn inject(data: &mut MetadataResponseData, error: &InjectedError) {
        inject!(error, data: error_code topics [error_code partitions [error_code]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(MetadataRequest, MetadataResponse)> {
        use crate::tests::samples::*;

        let request = MetadataRequest {
            topics: Some(vec![TopicRef::Name("a".into()), TopicRef::Name("b".into())]),
            allow_auto_topic_creation: true,
        };
        let response = MetadataResponse {
            fenced: Default::default(),
            brokers: set(&[1, 2]),
            racks: vec![(B1, "r1".into())],
            topics: vec![
                topic_metadata(),
                TopicMetadata {
                    topic: TopicRef::Name("b".into()),
                    error: Some(ErrorCode::UnknownTopicOrPartition),
                    name: None,
                    id: None,
                    partitions: [].into(),
                },
            ],
        };
        vec![(request, response)]
    }
}

fn has_id(topic: &MetadataRequestTopic) -> bool {
    topic.topic_id != KafkaUuid::ZERO
}

/// Versions 10 and 11 have a field for topic ids, but refuse them.
fn refuse_ids(topics: &[MetadataRequestTopic]) -> MetadataResponseData {
    let refuse = |topic: &MetadataRequestTopic| MetadataResponseTopic {
        error_code: ErrorCode::InvalidRequest.code(),
        name: Some(topic.name.clone().unwrap_or_default()),
        topic_id: topic.topic_id,
        ..Default::default()
    };
    MetadataResponseData { topics: topics.iter().map(refuse).collect(), ..Default::default() }
}

/// The broker that is reported as the controller. Clients cannot reach the real controller, and any live broker
/// forwards requests to it (KIP-590). Kafka picks one at random for every response; here the correlation id decides,
/// so that the brokers take turns.
pub(crate) fn controller_stand_in(response: &MetadataResponse, call: &Call) -> i32 {
    let nth = (call.correlation as u32 as usize).checked_rem(response.brokers.len());
    number(nth.and_then(|nth| response.brokers.iter().nth(nth)))
}

/// The name and id of a topic. If the node's response lacks one of them, it is taken from the request.
pub(crate) fn identify(topic: &TopicMetadata, call: &Call) -> (Option<TopicName>, KafkaUuid) {
    let (mut name, mut id) = (topic.name.clone(), topic.id.map(|id| call.foreign_ids.uuid(id)));
    match &topic.topic {
        TopicRef::Name(requested) => name = name.or_else(|| Some(requested.clone())),
        TopicRef::Id(requested) => id = id.or_else(|| Some(call.foreign_ids.uuid(*requested))),
    }
    (name, id.unwrap_or(KafkaUuid::ZERO))
}

/// Whether a topic is internal. Clients that subscribe to all topics leave internal ones out.
pub(crate) fn is_internal(name: &TopicName) -> bool {
    matches!(name.as_str(), OFFSETS_TOPIC | "__transaction_state" | "__share_group_state")
}

fn write_topic(topic: &TopicMetadata, call: &Call) -> MetadataResponseTopic {
    let (name, topic_id) = identify(topic, call);
    let is_seen = name.is_some() && topic.error != Some(ErrorCode::TopicAuthorizationFailed);
    let resource = || Resource::new(ResourceType::Topic, name.as_ref().map_or("", |it| it.as_str()));
    let topic_authorized_operations = permissions::field(call, resource, call.wants_operations && is_seen);
    let name = name.map(|name| string(name.as_str()));
    MetadataResponseTopic {
        error_code: code(topic.error),
        name: if call.version < BY_ID { Some(name.unwrap_or_default()) } else { name },
        topic_id,
        is_internal: topic.name.as_ref().is_some_and(is_internal),
        partitions: topic.partitions.iter().map(write_partition).collect(),
        topic_authorized_operations,
        ..Default::default()
    }
}

fn write_partition(partition: &PartitionMetadata) -> MetadataResponsePartition {
    MetadataResponsePartition {
        error_code: code(partition.error),
        partition_index: partition.partition as i32,
        leader_id: number(partition.leader),
        leader_epoch: partition.leader_epoch.0 as i32,
        replica_nodes: partition.replicas.iter().map(|node| node.0 as i32).collect(),
        isr_nodes: numbers(&partition.isr),
        offline_replicas: numbers(&partition.offline),
        ..Default::default()
    }
}

fn read_partition(data: MetadataResponsePartition) -> Result<PartitionMetadata, FrameError> {
    Ok(PartitionMetadata {
        partition: data.partition_index as u32,
        error: error(data.error_code),
        leader: node(data.leader_id),
        leader_epoch: epoch(data.leader_epoch).unwrap_or_default(),
        replicas: data.replica_nodes.iter().filter_map(|number| node(*number)).collect(),
        isr: nodes(&data.isr_nodes),
        offline: nodes(&data.offline_replicas),
    })
}
