//! CreatePartitions (API key 37).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    create_partitions_request::{
        CreatePartitionsAssignment, CreatePartitionsRequestData, CreatePartitionsTopic,
    },
    create_partitions_response::{CreatePartitionsResponseData, CreatePartitionsTopicResult},
};
use trial_model::{
    flat::FlatMap,
    protocol::{
        ErrorCode, Rare, TopicName,
        api::CreatePartitions,
        topics::{CreatePartitionsRequest, CreatePartitionsResponse},
    },
    security::{Operation, ResourceType},
    units::NodeId,
};

use super::{Caller, Codec, Divided, Instead};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    frame::{FrameError, impl_messages},
    permissions::denial,
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
    topics::{message, refuse, refused, replicas},
};

impl_messages!(CreatePartitionsRequestData, CreatePartitionsResponseData);

impl Codec for CreatePartitions {
    type Node = Self;
    type RequestData = CreatePartitionsRequestData;
    type ResponseData = CreatePartitionsResponseData;

    const KEY: i16 = 37;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=3);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=3);
    const NAMES: NamedParts = NamedParts::TOPICS;
    const NEEDS_REQUEST: bool = true;

    fn read_request(
        data: CreatePartitionsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<CreatePartitionsRequest, Instead<CreatePartitionsResponseData>> {
        let mut topics = Vec::new();
        let mut assignments = FlatMap::new();
        let mut refused = Vec::new();
        for topic in data.topics {
            let name = TopicName::from(topic.name.as_str());
            let denied = denial(call, Operation::Alter, ResourceType::Topic, &topic.name);
            let Ok(count) = u32::try_from(topic.count) else {
                let why = format!("A topic cannot have {} partitions.", topic.count);
                refused.push(refuse(&topic.name, denied, ErrorCode::InvalidPartitions, &why));
                continue;
            };
            let assigned = topic.assignments.as_ref().map(|partitions| {
                partitions
                    .iter()
                    .map(|partition| replicas(&partition.broker_ids))
                    .collect::<Result<Vec<_>, _>>()
            });
            match assigned.transpose() {
                Ok(assigned) => {
                    if let Some(assigned) = assigned {
                        assignments.insert(name.clone(), assigned);
                    }
                    topics.push((name, count));
                }
                Err((error, why)) => refused.push(refuse(&topic.name, denied, error, &why)),
            }
        }
        call.echo = Echo::Topics(refused);
        Ok(CreatePartitionsRequest {
            topics,
            assignments: Rare(assignments),
            timeout: millis(data.timeout_ms),
            validate_only: Rare(data.validate_only),
        })
    }

    fn write_response(
        response: &CreatePartitionsResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> CreatePartitionsResponseData {
        let reported = response.topics.iter().map(|(name, result)| CreatePartitionsTopicResult {
            name: string(name.as_str()),
            error_code: error_of(result),
            error_message: message(name, result, call),
            ..Default::default()
        });
        let refused = refused(call).iter().map(|topic| CreatePartitionsTopicResult {
            name: topic.name.clone().unwrap_or_default(),
            error_code: topic.error,
            error_message: Some(string(&topic.why)),
            ..Default::default()
        });
        CreatePartitionsResponseData { results: reported.chain(refused).collect(), ..Default::default() }
    }

    fn write_request(
        request: &CreatePartitionsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> CreatePartitionsRequestData {
        let partition = |replicas: &Vec<NodeId>| CreatePartitionsAssignment {
            broker_ids: replicas.iter().map(|replica| replica.0 as i32).collect(),
            ..Default::default()
        };
        let topics = request.topics.iter().map(|(name, count)| CreatePartitionsTopic {
            name: string(name.as_str()),
            count: bytes_number(*count),
            assignments: request.assignments.get(name).map(|each| each.iter().map(partition).collect()),
            ..Default::default()
        });
        CreatePartitionsRequestData {
            topics: topics.collect(),
            timeout_ms: millis_number(request.timeout),
            validate_only: *request.validate_only,
            ..Default::default()
        }
    }

    fn read_response(
        data: CreatePartitionsResponseData,
        _: &mut Call,
    ) -> Result<CreatePartitionsResponse, FrameError> {
        let topics = data.results.into_iter();
        let topics = topics.map(|topic| (TopicName::from(topic.name.as_str()), result(topic.error_code, ())));
        Ok(CreatePartitionsResponse { topics: topics.collect() })
    }

    fn divide(
        request: &CreatePartitionsRequest,
        chosen: &RequestParts,
    ) -> Option<Divided<CreatePartitionsRequest>> {
        divide(request, |request| &mut request.topics, |(name, _)| chosen.has_name(name))
    }

    fn join(answer: &mut CreatePartitionsResponse, refused: CreatePartitionsResponse, _: &RequestParts) {
        replace(&mut answer.topics, refused.topics, |it| it.0.clone());
    }

    fn inject(data: &mut CreatePartitionsResponseData, error: &InjectedError) {
        inject!(error, data: results [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(CreatePartitionsRequest, CreatePartitionsResponse)> {
        use crate::tests::samples::*;

        let request = CreatePartitionsRequest {
            topics: vec![("a".into(), 9), ("b".into(), 2)],
            assignments: Rare([("b".into(), vec![vec![B1], vec![]])].into_iter().collect()),
            timeout: MS(9),
            validate_only: Rare(true),
        };
        let response = CreatePartitionsResponse {
            topics: vec![("a".into(), Ok(())), ("b".into(), Err(ErrorCode::InvalidPartitions))],
        };
        vec![(request, response)]
    }
}
