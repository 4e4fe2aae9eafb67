//! DescribeShareGroupOffsets (API key 90, KIP-932).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    describe_share_group_offsets_request::{
        DescribeShareGroupOffsetsRequestData, DescribeShareGroupOffsetsRequestGroup as GroupAsked,
        DescribeShareGroupOffsetsRequestTopic as TopicAsked,
    },
    describe_share_group_offsets_response::{
        DescribeShareGroupOffsetsResponseData, DescribeShareGroupOffsetsResponseGroup as GroupData,
        DescribeShareGroupOffsetsResponsePartition as PartitionData,
        DescribeShareGroupOffsetsResponseTopic as TopicData,
    },
};
use trial_model::{
    protocol::{
        ErrorCode, NamedPartition, TopicName,
        api::DescribeShareGroupOffsets,
        share::{DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, ShareOffset},
    },
    units::GroupId,
};

use super::{Caller, Codec, Divided, Instead, RequestOf, ResponseOf, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
    shares::{known_topic, message},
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
                        None | Some(ErrorCode::TopicAuthorizationFailed) => offset_number(it.start),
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

    fn write_request(request: &RequestOf<Self>, _: &mut Call, _: &ClusterBook) -> Self::RequestData {
        let topics = |all: &Vec<NamedPartition>| {
            let topics = by_topic(all.iter().map(|it| (&it.topic, it.partition as i32))).into_iter();
            topics
                .map(|(name, partitions)| TopicAsked {
                    topic_name: string(name.as_str()),
                    partitions,
                    ..Default::default()
                })
                .collect()
        };
        let groups = request.groups.iter().map(|(group, named)| GroupAsked {
            group_id: string(group.as_str()),
            topics: named.as_ref().map(topics),
            ..Default::default()
        });
        DescribeShareGroupOffsetsRequestData { groups: groups.collect(), ..Default::default() }
    }

    fn read_response(data: Self::ResponseData, call: &mut Call) -> Result<ResponseOf<Self>, FrameError> {
        let groups = data.groups.iter().map(|group| {
            let all =
                group.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
            let offsets = all.map(|(topic, it)| ShareOffset {
                partition: named(&TopicName(text(&topic.topic_name)), it.partition_index),
                topic: known_topic(topic.topic_id, call),
                start: some_offset(it.start_offset).filter(|_| it.error_code == 0),
                leader_epoch: it.leader_epoch,
                lag: it.lag,
                error: error(it.error_code),
            });
            (GroupId(text(&group.group_id)), result(group.error_code, offsets.collect()))
        });
        Ok(DescribeShareGroupOffsetsResponse { groups: groups.collect() })
    }

    fn carrying(_: &RequestOf<Self>) -> RangeInclusive<i16> {
        since(LAG)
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

    #[cfg(test)]
    fn samples() -> Vec<(RequestOf<Self>, ResponseOf<Self>)> {
        use trial_model::units::*;

        let partition = named(&"a".into(), 2);
        let request = vec![("g".into(), Some(vec![partition.clone()])), ("h".into(), None)];
        let offset = ShareOffset {
            partition,
            topic: Some(TopicId(9)),
            start: Some(Offset(4)),
            leader_epoch: 3,
            lag: 5,
            error: None,
        };
        let groups = vec![("g".into(), Ok(vec![offset])), ("h".into(), Err(ErrorCode::NotCoordinator))];
        vec![(
            DescribeShareGroupOffsetsRequest { groups: request },
            DescribeShareGroupOffsetsResponse { groups },
        )]
    }
}
