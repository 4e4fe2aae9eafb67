//! DescribeShareGroupOffsets (API key 90, KIP-932). No node sends it.

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    describe_share_group_offsets_request::{
        DescribeShareGroupOffsetsRequestData, DescribeShareGroupOffsetsRequestTopic as TopicAsked,
    },
    describe_share_group_offsets_response::{
        DescribeShareGroupOffsetsResponseData, DescribeShareGroupOffsetsResponseGroup as GroupData,
        DescribeShareGroupOffsetsResponsePartition as PartitionData,
        DescribeShareGroupOffsetsResponseTopic as TopicData,
    },
};
use trial_model::{
    protocol::{TopicName, api::DescribeShareGroupOffsets, share::DescribeShareGroupOffsetsRequest},
    units::GroupId,
};

use super::{Caller, Codec, Divided, Instead, RequestOf, ResponseOf};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::impl_messages,
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
    shares::message,
};

/// The first version with the lag (KIP-1226).
const LAG: i16 = 1;

impl_messages!(DescribeShareGroupOffsetsRequestData, DescribeShareGroupOffsetsResponseData);

impl Codec for DescribeShareGroupOffsets {
    type Node = Self;
    type RequestData = DescribeShareGroupOffsetsRequestData;
    type ResponseData = DescribeShareGroupOffsetsResponseData;

    const KEY: i16 = 90;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=1);
    const NAMES: NamedParts = NamedParts::GROUPS;

    fn read_request(
        data: Self::RequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<RequestOf<Self>, Instead<Self::ResponseData>> {
        let partitions = |topic: &TopicAsked| {
            let name = TopicName(text(&topic.topic_name));
            topic.partitions.iter().map(|it| named(&name, *it)).collect::<Vec<_>>()
        };
        let groups = data.groups.iter().map(|it| {
            (
                GroupId(text(&it.group_id)),
                it.topics.as_ref().map(|all| all.iter().flat_map(partitions).collect()),
            )
        });
        Ok(DescribeShareGroupOffsetsRequest { groups: groups.collect() })
    }

    fn write_response(response: &ResponseOf<Self>, call: &Call, _: &ClusterBook) -> Self::ResponseData {
        let groups = response.groups.iter().map(|(group, offsets)| {
            let partitions = offsets.iter().flatten().map(|it| {
                let data = PartitionData {
                    partition_index: it.partition.partition as i32,
                    start_offset: match it.error {
                        None | Some(trial_model::protocol::ErrorCode::TopicAuthorizationFailed) => {
                            offset_number(it.start)
                        }
                        Some(_) => 0,
                    },
                    leader_epoch: it.leader_epoch,
                    lag: if call.version >= LAG { it.lag } else { -1 },
                    error_code: code(it.error),
                    error_message: message(it.error),
                    ..Default::default()
                };
                ((&it.partition.topic, it.topic), data)
            });
            let topics = by_topic(partitions).into_iter().map(|((name, id), partitions)| TopicData {
                topic_name: string(name.as_str()),
                topic_id: id.map(|id| call.foreign_ids.uuid(id)).unwrap_or_default(),
                partitions,
                ..Default::default()
            });
            GroupData {
                group_id: string(group.as_str()),
                topics: topics.collect(),
                error_code: error_of(offsets),
                error_message: message(offsets.as_ref().err().copied()),
                ..Default::default()
            }
        });
        DescribeShareGroupOffsetsResponseData { groups: groups.collect(), ..Default::default() }
    }

    fn divide(request: &RequestOf<Self>, chosen: &RequestParts) -> Option<Divided<RequestOf<Self>>> {
        divide(request, |request| &mut request.groups, |it| chosen.has_group(&it.0))
    }

    fn join(answer: &mut ResponseOf<Self>, refused: ResponseOf<Self>, _: &RequestParts) {
        replace(&mut answer.groups, refused.groups, |it| it.0.clone());
    }

    fn inject(data: &mut Self::ResponseData, error: &InjectedError) {
        inject!(error, data: groups [error_code error_message]);
    }
}
