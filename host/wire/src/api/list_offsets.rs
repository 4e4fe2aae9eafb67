//! ListOffsets (API key 2).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    list_offsets_request::{ListOffsetsPartition, ListOffsetsRequestData, ListOffsetsTopic},
    list_offsets_response::{
        ListOffsetsPartitionResponse, ListOffsetsResponseData, ListOffsetsTopicResponse,
    },
};
use trial_model::{
    protocol::{
        ErrorCode, PartitionRef, TopicRef,
        api::ListOffsets,
        list_offsets::{
            FoundOffset, ListOffsetsRequest, ListOffsetsResponse, OffsetSpec, PartitionListOffsets,
            PartitionOffsets,
        },
    },
    security::{Operation, ResourceType},
    time::Timestamp,
};

use super::{Caller, Codec, Divided, Instead, since};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    frame::{FrameError, impl_messages},
    permissions::denial,
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
};

impl_messages!(ListOffsetsRequestData, ListOffsetsResponseData);

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
/// The earliest offset in local storage (KIP-405). There is no tiered storage, so it is the log start.
const EARLIEST_LOCAL: i64 = -4;
/// The latest offset in tiered storage (KIP-1005). There is no tiered storage, so no offset is found.
const LATEST_TIERED: i64 = -5;
/// The earliest offset that tiered storage does not have yet (KIP-1023). Without tiered storage no offset is found.
const EARLIEST_PENDING_UPLOAD: i64 = -6;

impl Codec for ListOffsets {
    type Node = Self;
    type RequestData = ListOffsetsRequestData;
    type ResponseData = ListOffsetsResponseData;

    const KEY: i16 = 2;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=11);
    const NAMES: NamedParts = NamedParts::PARTITIONS;

    fn read_request(
        data: ListOffsetsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<ListOffsetsRequest, Instead<ListOffsetsResponseData>> {
        let mut partitions = Vec::new();
        let mut refused = Vec::new();
        for topic in data.topics {
            let topic_ref = TopicRef::Name(topic.name.as_str().into());
            let asked: Vec<i32> = topic.partitions.iter().map(|it| it.partition_index).collect();
            for (nth, requested) in topic.partitions.into_iter().enumerate() {
                let index = requested.partition_index;
                let wrong = match asked.iter().filter(|it| **it == index).count() {
                    1 => (!is_supported(requested.timestamp, call.version))
                        .then_some(ErrorCode::UnsupportedVersion),
                    _ => Some(ErrorCode::InvalidRequest),
                };
                if let Some(error) = wrong {
                    let denied = denial(call, Operation::Describe, ResourceType::Topic, &topic.name);
                    // A partition that is asked for twice gets one result, unless it is denied.
                    if denied.is_some() || !asked[..nth].contains(&index) {
                        refused.push((partition(topic_ref.clone(), index), denied.unwrap_or(error).code()));
                    }
                    continue;
                }
                partitions.push(PartitionListOffsets {
                    partition: partition(topic_ref.clone(), requested.partition_index),
                    current_leader_epoch: epoch(requested.current_leader_epoch),
                    spec: match requested.timestamp {
                        LATEST => OffsetSpec::Latest,
                        EARLIEST | EARLIEST_LOCAL => OffsetSpec::Earliest,
                        MAX_TIMESTAMP => OffsetSpec::MaxTimestamp,
                        LATEST_TIERED | EARLIEST_PENDING_UPLOAD => OffsetSpec::Time(Timestamp(i64::MAX)),
                        time => OffsetSpec::Time(Timestamp(time)),
                    },
                });
            }
        }
        call.echo = Echo::RefusedPartitions(refused);
        Ok(ListOffsetsRequest {
            replica: node(data.replica_id),
            partitions,
            isolation: isolation(data.isolation_level),
        })
    }

    fn write_response(
        response: &ListOffsetsResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> ListOffsetsResponseData {
        let answers = response.partitions.iter().map(|reported| {
            let found = reported.result.as_ref().ok().copied().flatten();
            let data = ListOffsetsPartitionResponse {
                partition_index: reported.partition.partition as i32,
                error_code: error_of(&reported.result),
                timestamp: timestamp_number(found.and_then(|found| found.timestamp)),
                offset: offset_number(found.map(|found| found.offset)),
                leader_epoch: match call.version {
                    4.. => epoch_number(found.and_then(|found| found.leader_epoch)),
                    _ => -1,
                },
                ..Default::default()
            };
            (reported.partition.topic.clone(), data)
        });
        let refused = match &call.echo {
            Echo::RefusedPartitions(refused) => refused.as_slice(),
            _ => &[],
        };
        let refused = refused.iter().map(|(of, error_code)| {
            let partition_index = of.partition as i32;
            let data = ListOffsetsPartitionResponse {
                partition_index,
                error_code: *error_code,
                ..Default::default()
            };
            (of.topic.clone(), data)
        });
        let topics = by_topic(answers.chain(refused)).into_iter().map(|(topic, partitions)| {
            let (name, _) = call.foreign_ids.name_and_id(&topic);
            ListOffsetsTopicResponse { name, partitions, ..Default::default() }
        });
        ListOffsetsResponseData { topics: topics.collect(), ..Default::default() }
    }

    fn write_request(
        request: &ListOffsetsRequest,
        call: &mut Call,
        _: &ClusterBook,
    ) -> ListOffsetsRequestData {
        let partitions = request.partitions.iter().map(|requested| {
            let data = ListOffsetsPartition {
                partition_index: requested.partition.partition as i32,
                current_leader_epoch: epoch_number(requested.current_leader_epoch),
                timestamp: match requested.spec {
                    OffsetSpec::Latest => LATEST,
                    OffsetSpec::Earliest => EARLIEST,
                    OffsetSpec::MaxTimestamp => MAX_TIMESTAMP,
                    OffsetSpec::Time(time) => time.0,
                },
                ..Default::default()
            };
            (requested.partition.topic.clone(), data)
        });
        let topics = by_topic(partitions).into_iter().map(|(topic, partitions)| {
            let (name, _) = call.foreign_ids.name_and_id(&topic);
            ListOffsetsTopic { name, partitions, ..Default::default() }
        });
        ListOffsetsRequestData {
            replica_id: number(request.replica),
            isolation_level: if call.version >= 2 { isolation_number(request.isolation) } else { 0 },
            topics: topics.collect(),
            ..Default::default()
        }
    }

    fn read_response(data: ListOffsetsResponseData, _: &mut Call) -> Result<ListOffsetsResponse, FrameError> {
        let mut partitions = Vec::new();
        for topic in data.topics {
            let topic_ref = TopicRef::Name(topic.name.as_str().into());
            for reported in topic.partitions {
                let found = some_offset(reported.offset).map(|offset| FoundOffset {
                    offset,
                    timestamp: timestamp(reported.timestamp),
                    leader_epoch: epoch(reported.leader_epoch),
                });
                partitions.push(PartitionOffsets {
                    partition: partition(topic_ref.clone(), reported.partition_index),
                    result: result(reported.error_code, found),
                });
            }
        }
        Ok(ListOffsetsResponse { partitions })
    }

    /// Leader epochs since 4 (KIP-320), the offset of the greatest timestamp since 7 (KIP-734).
    fn carrying(request: &ListOffsetsRequest) -> RangeInclusive<i16> {
        let greatest = request.partitions.iter().any(|it| it.spec == OffsetSpec::MaxTimestamp);
        since(if greatest { 7 } else { 4 })
    }

    fn partitions_with_names(request: &mut ListOffsetsRequest) -> Vec<&mut PartitionRef> {
        request.partitions.iter_mut().map(|it| &mut it.partition).collect()
    }

    fn answered_partitions_with_names(response: &mut ListOffsetsResponse) -> Vec<&mut PartitionRef> {
        response.partitions.iter_mut().map(|it| &mut it.partition).collect()
    }

    fn divide(request: &ListOffsetsRequest, chosen: &RequestParts) -> Option<Divided<ListOffsetsRequest>> {
        divide(request, |request| &mut request.partitions, |it| chosen.has(&it.partition))
    }

    fn join(answer: &mut ListOffsetsResponse, refused: ListOffsetsResponse, _: &RequestParts) {
        replace(&mut answer.partitions, refused.partitions, |it| it.partition.clone());
    }

    fn inject(data: &mut ListOffsetsResponseData, error: &InjectedError) {
        inject!(error, data: topics [partitions [error_code]]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(ListOffsetsRequest, ListOffsetsResponse)> {
        use crate::tests::samples::*;

        let request = ListOffsetsRequest {
            replica: Some(B1),
            partitions: [
                OffsetSpec::Earliest,
                OffsetSpec::Latest,
                OffsetSpec::MaxTimestamp,
                OffsetSpec::Time(Timestamp(77)),
            ]
            .into_iter()
            .zip(0..)
            .map(|(spec, partition)| PartitionListOffsets {
                partition: named("a", partition),
                current_leader_epoch: Some(E3),
                spec,
            })
            .collect(),
            isolation: Default::default(),
        };
        let response = {
            let refused = ErrorCode::NotLeaderOrFollower;
            ListOffsetsResponse {
                partitions: vec![
                    PartitionOffsets {
                        partition: named("a", 0),
                        result: Ok(Some(FoundOffset {
                            offset: Offset(4),
                            timestamp: Some(Timestamp(77)),
                            leader_epoch: Some(E3),
                        })),
                    },
                    PartitionOffsets { partition: named("a", 1), result: Ok(None) },
                    PartitionOffsets { partition: named("a", 2), result: Err(refused) },
                ],
            }
        };
        let mut without_greatest = request.clone();
        without_greatest.partitions.retain(|it| it.spec != OffsetSpec::MaxTimestamp);
        vec![(request, response.clone()), (without_greatest, response)]
    }
}

/// Whether a version of the API has this timestamp. All times since 1970 are valid.
fn is_supported(timestamp: i64, version: i16) -> bool {
    match timestamp {
        0.. | LATEST | EARLIEST => true,
        MAX_TIMESTAMP => version >= 7,
        EARLIEST_LOCAL => version >= 8,
        LATEST_TIERED => version >= 9,
        EARLIEST_PENDING_UPLOAD => version >= 11,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Listener,
        tests::{book, read},
    };

    /// What becomes of a partition that is asked for with these timestamps.
    fn asked(version: i16, timestamps: &[i64]) -> (usize, Vec<i16>) {
        let partition =
            |timestamp: &i64| ListOffsetsPartition { timestamp: *timestamp, ..Default::default() };
        let partitions = timestamps.iter().map(partition).collect();
        let topics = vec![ListOffsetsTopic { partitions, ..Default::default() }];
        let mut call = Call::new(ListOffsets::KEY, version, 1);
        let data = ListOffsetsRequestData { topics, ..Default::default() };
        let request = read::<ListOffsets>(Listener::Broker, data, &mut call);
        let accepted = request.expect("the request can be decoded").partitions.len();
        let response = ListOffsetsResponse { partitions: Vec::new() };
        let response = ListOffsets::write_response(&response, &call, &book());
        let refused = response.topics.iter().flat_map(|topic| &topic.partitions);
        (accepted, refused.map(|it| it.error_code).collect())
    }

    #[test]
    fn special_timestamps_need_a_version_that_has_them() {
        let unsupported = ErrorCode::UnsupportedVersion.code();
        for (timestamp, since) in [(LATEST, 1), (MAX_TIMESTAMP, 7), (EARLIEST_LOCAL, 8), (LATEST_TIERED, 9)] {
            assert_eq!(asked(since, &[timestamp]), (1, vec![]));
            if since > 1 {
                assert_eq!(asked(since - 1, &[timestamp]), (0, vec![unsupported]));
            }
        }
        assert_eq!(asked(11, &[-7]), (0, vec![unsupported]));
    }

    #[test]
    fn a_partition_that_is_asked_for_twice_is_refused_once() {
        assert_eq!(asked(11, &[LATEST, EARLIEST]), (0, vec![ErrorCode::InvalidRequest.code()]));
    }
}
