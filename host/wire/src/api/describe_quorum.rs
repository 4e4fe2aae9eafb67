//! DescribeQuorum (API key 55): describes the metadata quorum.

use std::ops::RangeInclusive;

use kacrab_protocol::{
    KafkaString,
    generated::{
        describe_quorum_request::{self as describe_request, DescribeQuorumRequestData},
        describe_quorum_response::{self as describe_response, DescribeQuorumResponseData},
    },
};
use trial_model::{
    protocol::{
        ErrorCode, Unhashed,
        api::DescribeQuorum,
        quorum::{DescribeQuorumRequest, DescribeQuorumResponse, ReplicaFetches},
    },
    time::Timestamp,
    units::{NodeId, Offset},
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    directories,
    frame::{FrameError, impl_messages},
    messages,
    quorum::{TOPIC, only_partition, topics},
    refusal::{InjectedError, inject},
};

impl_messages!(DescribeQuorumRequestData, DescribeQuorumResponseData without throttle time);

impl Codec for DescribeQuorum {
    type Node = Self;
    type RequestData = DescribeQuorumRequestData;
    type ResponseData = DescribeQuorumResponseData;

    const KEY: i16 = 55;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=2);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=2);

    /// A request that is not about exactly the metadata log gets an error for each of its partitions.
    fn read_request(
        data: DescribeQuorumRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<DescribeQuorumRequest, Instead<DescribeQuorumResponseData>> {
        if let [topic] = data.topics.as_slice()
            && topic.topic_name == TOPIC
            && let [partition] = topic.partitions.as_slice()
            && partition.partition_index == 0
        {
            return Ok(DescribeQuorumRequest {});
        }
        let unknown = ErrorCode::UnknownTopicOrPartition;
        let refuse = |partition: describe_request::PartitionData| describe_response::PartitionData {
            partition_index: partition.partition_index,
            error_code: unknown.code(),
            error_message: Some(string(&messages::general(unknown))),
            ..Default::default()
        };
        let topics = data.topics.into_iter().map(|topic| describe_response::TopicData {
            topic_name: topic.topic_name,
            partitions: topic.partitions.into_iter().map(refuse).collect(),
            ..Default::default()
        });
        call.echo = Echo::UnknownQuorum(Box::new(DescribeQuorumResponseData {
            topics: topics.collect(),
            ..Default::default()
        }));
        Ok(DescribeQuorumRequest {})
    }

    fn write_response(
        response: &DescribeQuorumResponse,
        call: &Call,
        book: &ClusterBook,
    ) -> DescribeQuorumResponseData {
        if let Some(error @ ErrorCode::ClusterAuthorizationFailed) = response.error {
            let error_message = Some(string(&messages::general(error)));
            return DescribeQuorumResponseData {
                error_code: error.code(),
                error_message,
                ..Default::default()
            };
        }
        if let Echo::UnknownQuorum(answer) = &call.echo {
            return (**answer).clone();
        }
        let replica = |node: NodeId, end: Option<Offset>| {
            let directories =
                if end.is_some() { &response.voter_directories } else { &response.observer_directories };
            // The fetches of a controller that has a new disk are those of the observer.
            let fetches =
                response.fetches.get(&node).filter(|_| end.is_none() || !response.observers.contains(node));
            let directory = directories.get(&node).copied().filter(|_| call.version >= 2);
            describe_response::ReplicaState {
                replica_directory_id: directories::uuid(directory.unwrap_or_default()),
                replica_id: node.0 as i32,
                log_end_offset: offset_number(end.or(fetches.map(|fetches| fetches.end))),
                last_fetch_timestamp: timestamp_number(fetches.map(|fetches| fetches.last)),
                last_caught_up_timestamp: timestamp_number(fetches.and_then(|fetches| fetches.caught_up)),
                ..Default::default()
            }
        };
        let partition = describe_response::PartitionData {
            error_code: code(response.error),
            error_message: response.error.map(|error| string(&messages::general(error))),
            leader_id: number(response.leader),
            leader_epoch: response.epoch.0 as i32,
            high_watermark: response.high_watermark.0 as i64,
            current_voters: response.voters.iter().map(|(voter, end)| replica(*voter, Some(*end))).collect(),
            observers: response.observers.iter().map(|observer| replica(observer, None)).collect(),
            ..Default::default()
        };
        let listening = response.voters.iter().filter(|_| call.version >= 2).map(|(node, _)| {
            let (host, port) = book.endpoint(*node);
            let name = KafkaString::from_static("CONTROLLER");
            let listener =
                describe_response::Listener { name, host: string(host), port, ..Default::default() };
            describe_response::Node {
                node_id: node.0 as i32,
                listeners: vec![listener],
                ..Default::default()
            }
        });
        DescribeQuorumResponseData {
            nodes: listening.collect(),
            topics: topics!(describe_response, partition),
            ..Default::default()
        }
    }

    fn write_request(_: &DescribeQuorumRequest, _: &mut Call, _: &ClusterBook) -> DescribeQuorumRequestData {
        let topics = topics!(describe_request, describe_request::PartitionData::default());
        DescribeQuorumRequestData { topics, ..Default::default() }
    }

    fn read_response(
        data: DescribeQuorumResponseData,
        _: &mut Call,
    ) -> Result<DescribeQuorumResponse, FrameError> {
        let top = error(data.error_code);
        if let Some(error) = top.filter(|_| data.topics.is_empty()) {
            return Ok(<Self as trial_model::protocol::Exchange>::refused(&DescribeQuorumRequest {}, error));
        }
        let reported = only_partition!(data)?;
        let replicas = reported.current_voters.iter().chain(&reported.observers);
        let fetches = replicas.filter_map(|replica| {
            let fetches = ReplicaFetches {
                end: some_offset(replica.log_end_offset)?,
                last: Timestamp(replica.last_fetch_timestamp),
                caught_up: timestamp(replica.last_caught_up_timestamp),
            };
            Some((node(replica.replica_id)?, fetches))
        });
        let fetches = Unhashed(fetches.collect());
        let directories = |replicas: &[describe_response::ReplicaState]| {
            let each = replicas.iter().filter_map(|it| {
                Some((node(it.replica_id)?, directories::directory(it.replica_directory_id)))
            });
            Unhashed(each.filter(|(_, directory)| *directory != Default::default()).collect())
        };
        let voters = reported.current_voters.iter();
        let voters =
            voters.filter_map(|voter| Some((node(voter.replica_id)?, some_offset(voter.log_end_offset)?)));
        Ok(DescribeQuorumResponse {
            error: top.or(error(reported.error_code)),
            epoch: epoch(reported.leader_epoch).unwrap_or_default(),
            leader: node(reported.leader_id),
            high_watermark: offset(reported.high_watermark.max(0)),
            voters: voters.collect(),
            observers: reported.observers.iter().filter_map(|observer| node(observer.replica_id)).collect(),
            fetches,
            voter_directories: directories(&reported.current_voters),
            observer_directories: directories(&reported.observers),
        })
    }

    /// The times of the replicas' fetches since 1 (KIP-836), their disks since 2 (KIP-853).
    fn carrying(_: &DescribeQuorumRequest) -> RangeInclusive<i16> {
        since(2)
    }

    fn inject(data: &mut DescribeQuorumResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message topics [partitions [error_code error_message]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(DescribeQuorumRequest, DescribeQuorumResponse)> {
        use crate::tests::samples::*;

        let request = DescribeQuorumRequest {};
        let response = DescribeQuorumResponse {
            error: None,
            epoch: E3,
            leader: Some(C1),
            high_watermark: Offset(44),
            voters: vec![(C1, Offset(45))],
            observers: set(&[1, 2]),
            fetches: Unhashed([(C1, fetches(45, Some(7))), (B1, fetches(44, None))].into_iter().collect()),
            voter_directories: Unhashed([(C1, trial_model::units::DirectoryId::of(C1, 0))].into()),
            observer_directories: Unhashed::default(),
        };
        vec![(request, response)]
    }
}
