//! ElectLeaders (API key 43, KIP-183, KIP-460).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    elect_leaders_request::{ElectLeadersRequestData, TopicPartitions},
    elect_leaders_response::{ElectLeadersResponseData, PartitionResult, ReplicaElectionResult},
};
use trial_model::{
    protocol::{
        ErrorCode, Exchange, TopicName,
        api::ElectLeaders,
        topics::{ElectLeadersRequest, ElectLeadersResponse, ElectionKind},
    },
    security::Operation,
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    frame::{FrameError, impl_messages},
    messages,
    permissions::cluster_denial,
    refusal::{InjectedError, NamedParts, PLACEHOLDER, Refused, Refusing, RequestParts, inject, replace},
};

impl_messages!(ElectLeadersRequestData, ElectLeadersResponseData);

/// Since version 1 a request has an election type, and a response an error for the whole request (KIP-460).
const KINDS: i16 = 1;
const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;

impl Codec for ElectLeaders {
    type Node = Self;
    type RequestData = ElectLeadersRequestData;
    type ResponseData = ElectLeadersResponseData;

    const KEY: i16 = 43;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=2);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=2);
    const NAMES: NamedParts = NamedParts::PARTITIONS;

    fn read_request(
        data: ElectLeadersRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<ElectLeadersRequest, Instead<ElectLeadersResponseData>> {
        let partitions = data.topic_partitions.map(|topics| {
            let mut all = Vec::new();
            for topic in topics {
                let name = TopicName(text(&topic.topic));
                all.extend(topic.partitions.into_iter().map(|index| named(&name, index)));
            }
            all
        });
        call.echo = Echo::ElectLeaders(partitions.clone());
        let kind = match data.election_type {
            PREFERRED => ElectionKind::Preferred,
            UNCLEAN => ElectionKind::Unclean,
            _ => {
                let error = cluster_denial(call, Operation::Alter).or(Some(ErrorCode::InvalidRequest));
                return Err(Instead::Answer(Self::write_response(
                    &ElectLeadersResponse { error, partitions: Vec::new() },
                    call,
                    &ClusterBook::default(),
                )));
            }
        };
        Ok(ElectLeadersRequest { kind, partitions, timeout: millis(data.timeout_ms) })
    }

    /// An error for the whole request is repeated for each requested partition, as in Kafka. In version 0 only the
    /// partitions have a field for errors. The response to a request for all partitions names every topic, even one
    /// without an election.
    fn write_response(
        response: &ElectLeadersResponse,
        call: &Call,
        book: &ClusterBook,
    ) -> ElectLeadersResponseData {
        let refused = match (&response.error, &call.echo) {
            (Some(error), Echo::ElectLeaders(Some(named))) => {
                named.iter().map(|it| (it, Err(*error))).collect()
            }
            _ => Vec::new(),
        };
        let all_topics = match (&response.error, &call.echo) {
            (None, Echo::ElectLeaders(None)) => book.names.all(),
            _ => Vec::new(),
        };
        let each = response.partitions.iter().map(|(partition, result)| (partition, *result)).chain(refused);
        let results = each.map(|(partition, result)| {
            let data = PartitionResult {
                partition_id: partition.partition as i32,
                error_code: error_of(&result),
                error_message: result.err().map(|error| string(&messages::general(error))),
                ..Default::default()
            };
            (&partition.topic, data)
        });
        let topic = |(name, partition_result): (&TopicName, Vec<PartitionResult>)| ReplicaElectionResult {
            topic: string(name.as_str()),
            partition_result,
            ..Default::default()
        };
        let mut results = by_topic(results);
        for name in &all_topics {
            if !results.iter().any(|(known, _)| *known == name) {
                results.push((name, Vec::new()));
            }
        }
        ElectLeadersResponseData {
            error_code: if call.version >= KINDS { code(response.error) } else { 0 },
            replica_election_results: results.into_iter().map(topic).collect(),
            ..Default::default()
        }
    }

    /// Version 0 has no election type and always means the preferred leader, so it cannot ask for an unclean election.
    fn write_request(
        request: &ElectLeadersRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> ElectLeadersRequestData {
        let topics = request.partitions.as_ref().map(|partitions| {
            let all = by_topic(partitions.iter().map(|it| (&it.topic, it.partition as i32)));
            let topic = |(name, partitions): (&TopicName, Vec<i32>)| TopicPartitions {
                topic: string(name.as_str()),
                partitions,
                ..Default::default()
            };
            all.into_iter().map(topic).collect()
        });
        ElectLeadersRequestData {
            election_type: match request.kind {
                ElectionKind::Preferred => PREFERRED,
                ElectionKind::Unclean => UNCLEAN,
            },
            topic_partitions: topics,
            timeout_ms: millis_number(request.timeout),
            ..Default::default()
        }
    }

    fn read_response(
        data: ElectLeadersResponseData,
        _: &mut Call,
    ) -> Result<ElectLeadersResponse, FrameError> {
        let error = error(data.error_code);
        let mut partitions = Vec::new();
        // If there is an error for the whole request, the partitions only repeat that error.
        for topic in data.replica_election_results.iter().filter(|_| error.is_none()) {
            let name = TopicName(text(&topic.topic));
            let reported = topic.partition_result.iter();
            partitions.extend(reported.map(|it| (named(&name, it.partition_id), result(it.error_code, ()))));
        }
        Ok(ElectLeadersResponse { error, partitions })
    }

    /// The type of the election since 1 (KIP-460).
    fn carrying(_: &ElectLeadersRequest) -> RangeInclusive<i16> {
        since(KINDS)
    }

    /// Refuses the whole request, or those chosen partitions that it names.
    fn refuse(
        request: &ElectLeadersRequest,
        Refusing { chosen, .. }: &Refusing<'_>,
    ) -> Option<Refused<ElectLeadersRequest, ElectLeadersResponse>> {
        if chosen.is_of_groups() {
            let response = ElectLeaders::refused(request, PLACEHOLDER);
            return Some(Refused { response, rest: None, everywhere: false });
        }
        let named = request.partitions.iter().flatten().cloned();
        let (refused, others): (Vec<_>, Vec<_>) = named.partition(|it| chosen.has_named(it));
        let has_others = !others.is_empty();
        let rest = has_others.then(|| ElectLeadersRequest { partitions: Some(others), ..request.clone() });
        let partitions = refused.into_iter().map(|it| (it, Err(PLACEHOLDER))).collect();
        let response = ElectLeadersResponse { error: None, partitions };
        (!response.partitions.is_empty()).then_some(Refused { response, rest, everywhere: false })
    }

    fn join(answer: &mut ElectLeadersResponse, refused: ElectLeadersResponse, _: &RequestParts) {
        match refused.error {
            Some(_) => *answer = refused,
            None => replace(&mut answer.partitions, refused.partitions, |it| it.0.clone()),
        }
    }

    fn inject(data: &mut ElectLeadersResponseData, error: &InjectedError) {
        inject!(error, data: error_code replica_election_results [partition_result [error_code error_message]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(ElectLeadersRequest, ElectLeadersResponse)> {
        use crate::tests::samples::*;

        let request = ElectLeadersRequest {
            kind: ElectionKind::Unclean,
            partitions: Some(vec![orders(0), orders(2)]),
            timeout: MS(9),
        };
        let response = ElectLeadersResponse {
            error: None,
            partitions: vec![(orders(0), Ok(())), (orders(2), Err(ErrorCode::ElectionNotNeeded))],
        };
        let preferred = ElectLeadersRequest { kind: ElectionKind::Preferred, ..request.clone() };
        vec![(request, response.clone()), (preferred, response)]
    }
}
