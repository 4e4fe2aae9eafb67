//! CreateTopics (API key 19).
//!
//! Topics that the model's request cannot express, such as one with a negative number of partitions, are refused here.

use std::ops::RangeInclusive;

use kacrab_protocol::{
    KafkaString,
    generated::{
        create_topics_request::{
            CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreateTopicsRequestData,
        },
        create_topics_response::{CreatableTopicConfigs, CreatableTopicResult, CreateTopicsResponseData},
    },
};
use trial_model::{
    protocol::{
        ErrorCode, Rare, TopicName, Unhashed,
        api::CreateTopics,
        configs::ConfigSynonym,
        topics::{CreateTopicsRequest, CreateTopicsResponse, CreatedTopic, NewTopic, TopicDetails},
    },
    security::{Operation, ResourceType},
};

use super::{Caller, Codec, Divided, Instead, since};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    configs,
    convert::*,
    frame::{FrameError, impl_messages},
    messages::quoted,
    permissions::{cluster_denial, denial},
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
    topics::{message, refuse, refused, replicas},
};

impl_messages!(CreateTopicsRequestData, CreateTopicsResponseData);

/// Since version 5 the response has the size and the settings of a new topic (KIP-525).
const DETAILS: i16 = 5;

impl Codec for CreateTopics {
    type Node = Self;
    type RequestData = CreateTopicsRequestData;
    type ResponseData = CreateTopicsResponseData;

    const KEY: i16 = 19;
    const BROKERS: Option<RangeInclusive<i16>> = Some(2..=7);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(2..=7);
    const NAMES: NamedParts = NamedParts::TOPICS;
    const NEEDS_REQUEST: bool = true;

    fn read_request(
        data: CreateTopicsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<CreateTopicsRequest, Instead<CreateTopicsResponseData>> {
        let mut topics = Vec::new();
        let mut refused = Vec::new();
        for topic in data.topics {
            match new_topic(&topic) {
                Ok(new) => topics.push(new),
                Err((error, why)) => {
                    let denied = cluster_denial(call, Operation::Create)
                        .and_then(|_| denial(call, Operation::Create, ResourceType::Topic, &topic.name));
                    refused.push(refuse(&topic.name, denied, error, &why));
                }
            }
        }
        call.echo = Echo::Topics(refused);
        let validate_only = Rare(data.validate_only);
        Ok(CreateTopicsRequest { topics, timeout: millis(data.timeout_ms), validate_only })
    }

    fn write_response(
        response: &CreateTopicsResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> CreateTopicsResponseData {
        let setting = |setting: &ConfigSynonym| CreatableTopicConfigs {
            name: KafkaString::from_static(setting.key),
            value: Some(string(&setting.value)),
            config_source: configs::source_number(setting.by),
            ..Default::default()
        };
        let reported = response.topics.iter().map(|(name, result)| {
            let mut reported = CreatableTopicResult {
                name: string(name.as_str()),
                error_code: error_of(result),
                error_message: message(name, result, call),
                configs: Some(Vec::new()),
                ..Default::default()
            };
            if let Ok(created) = result {
                reported.topic_id = call.foreign_ids.uuid(created.id);
                // Older versions have no fields for these.
                if call.version >= DETAILS && created.details.partitions == 0 {
                    reported.topic_config_error_code = ErrorCode::TopicAuthorizationFailed.code();
                } else if call.version >= DETAILS {
                    reported.num_partitions = bytes_number(created.details.partitions);
                    reported.replication_factor =
                        i16::try_from(created.details.replication_factor).unwrap_or(-1);
                    reported.configs = Some(created.details.config.iter().map(setting).collect());
                }
            }
            reported
        });
        let refused = refused(call).iter().map(|topic| CreatableTopicResult {
            name: topic.name.clone().unwrap_or_default(),
            error_code: topic.error,
            error_message: Some(string(&topic.why)),
            configs: Some(Vec::new()),
            ..Default::default()
        });
        CreateTopicsResponseData { topics: reported.chain(refused).collect(), ..Default::default() }
    }

    fn write_request(
        request: &CreateTopicsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> CreateTopicsRequestData {
        let topic = |topic: &NewTopic| {
            let assignments = topic.assignment.iter().zip(0..).map(|(brokers, partition_index)| {
                CreatableReplicaAssignment {
                    partition_index,
                    broker_ids: brokers.iter().map(|node| node.0 as i32).collect(),
                    ..Default::default()
                }
            });
            let configs = topic.config.iter().map(|(name, value)| CreatableTopicConfig {
                name: string(name),
                value: Some(string(value)),
                ..Default::default()
            });
            // With given replicas, Kafka accepts only -1 for both numbers.
            let placed = topic.assignment.is_empty();
            CreatableTopic {
                name: string(topic.name.as_str()),
                num_partitions: i32::try_from(topic.partitions).ok().filter(|_| placed).unwrap_or(-1),
                replication_factor: i16::try_from(topic.replication_factor)
                    .ok()
                    .filter(|_| placed)
                    .unwrap_or(-1),
                assignments: assignments.collect(),
                configs: configs.collect(),
                ..Default::default()
            }
        };
        CreateTopicsRequestData {
            topics: request.topics.iter().map(topic).collect(),
            timeout_ms: millis_number(request.timeout),
            validate_only: *request.validate_only,
            ..Default::default()
        }
    }

    fn read_response(
        data: CreateTopicsResponseData,
        call: &mut Call,
    ) -> Result<CreateTopicsResponse, FrameError> {
        let topics = data.topics.into_iter().map(|topic| {
            let setting = |setting: &CreatableTopicConfigs| {
                let value = setting.value.as_ref().map_or("", KafkaString::as_str).to_owned();
                let key = configs::known(&setting.name).ok()?.0;
                Some(ConfigSynonym { key, value, by: configs::source(setting.config_source).ok()? })
            };
            let details = TopicDetails {
                partitions: u32::try_from(topic.num_partitions).unwrap_or(0),
                replication_factor: u16::try_from(topic.replication_factor).unwrap_or(0),
                config: topic.configs.iter().flatten().filter_map(setting).collect(),
            };
            let created =
                CreatedTopic { id: call.foreign_ids.id(topic.topic_id), details: Unhashed(details) };
            (TopicName::from(topic.name.as_str()), result(topic.error_code, created))
        });
        Ok(CreateTopicsResponse { topics: topics.collect() })
    }

    /// The new topic's id since 7.
    fn carrying(_: &CreateTopicsRequest) -> RangeInclusive<i16> {
        since(7)
    }

    fn divide(request: &CreateTopicsRequest, chosen: &RequestParts) -> Option<Divided<CreateTopicsRequest>> {
        divide(request, |request| &mut request.topics, |topic| chosen.has_name(&topic.name))
    }

    fn join(answer: &mut CreateTopicsResponse, refused: CreateTopicsResponse, _: &RequestParts) {
        replace(&mut answer.topics, refused.topics, |it| it.0.clone());
    }

    fn inject(data: &mut CreateTopicsResponseData, error: &InjectedError) {
        inject!(error, data: topics [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(CreateTopicsRequest, CreateTopicsResponse)> {
        use crate::tests::samples::*;

        let request = CreateTopicsRequest {
            topics: vec![
                NewTopic {
                    name: "a".into(),
                    partitions: 4,
                    replication_factor: 3,
                    assignment: Vec::new(),
                    config: vec![("min.insync.replicas".into(), "2".into())],
                },
                NewTopic {
                    name: "b".into(),
                    partitions: u32::MAX,
                    replication_factor: u16::MAX,
                    assignment: vec![vec![B1, NodeId::broker(2)], vec![NodeId::broker(2), B1]],
                    config: Vec::new(),
                },
            ],
            timeout: MS(30_000),
            validate_only: Rare(true),
        };
        let response = CreateTopicsResponse {
            topics: vec![("a".into(), Ok(created_topic())), ("b".into(), Err(ErrorCode::TopicAlreadyExists))],
        };
        vec![(request, response)]
    }
}

fn new_topic(topic: &CreatableTopic) -> Result<NewTopic, (ErrorCode, String)> {
    const DEFAULT: i32 = -1;
    let partitions = match topic.num_partitions {
        DEFAULT => u32::MAX,
        count => u32::try_from(count).map_err(|_| {
            (ErrorCode::InvalidPartitions, format!("A topic cannot have {count} partitions."))
        })?,
    };
    let replication_factor = match i32::from(topic.replication_factor) {
        DEFAULT => u16::MAX,
        factor => u16::try_from(factor).map_err(|_| {
            (ErrorCode::InvalidReplicationFactor, format!("The replication factor cannot be {factor}."))
        })?,
    };
    if !topic.assignments.is_empty() && (partitions != u32::MAX || replication_factor != u16::MAX) {
        let why =
            "If the replicas are given, the number of partitions and the replication factor must be -1.";
        return Err((ErrorCode::InvalidRequest, why.to_owned()));
    }
    let mut assignments: Vec<&CreatableReplicaAssignment> = topic.assignments.iter().collect();
    assignments.sort_by_key(|assignment| assignment.partition_index);
    let mut assignment = Vec::new();
    for (assigned, nth) in assignments.into_iter().zip(0..) {
        if assigned.partition_index != nth {
            let why = format!("The replicas of partition {nth} are missing, or given twice.");
            return Err((ErrorCode::InvalidReplicaAssignment, why));
        }
        assignment.push(replicas(&assigned.broker_ids)?);
    }
    let config = topic.configs.iter().map(|config| {
        let missing = || {
            (ErrorCode::InvalidConfig, format!("The setting {} has no value.", quoted(config.name.as_str())))
        };
        let value = config.value.as_ref().ok_or_else(missing)?;
        Ok((config.name.as_str().to_owned(), value.as_str().to_owned()))
    });
    Ok(NewTopic {
        name: topic.name.as_str().into(),
        partitions,
        replication_factor,
        assignment,
        config: config.collect::<Result<_, _>>()?,
    })
}
