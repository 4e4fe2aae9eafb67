//! AlterShareGroupOffsets (API key 91, KIP-932).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    alter_share_group_offsets_request::{
        AlterShareGroupOffsetsRequestData, AlterShareGroupOffsetsRequestPartition as PartitionAsked,
        AlterShareGroupOffsetsRequestTopic as TopicAsked,
    },
    alter_share_group_offsets_response::{
        AlterShareGroupOffsetsResponseData, AlterShareGroupOffsetsResponsePartition as PartitionData,
        AlterShareGroupOffsetsResponseTopic as TopicData,
    },
};
use trial_model::{
    protocol::{
        TopicName,
        api::AlterShareGroupOffsets,
        share::{AlterShareGroupOffsetsRequest, ShareOffsetsChanged},
    },
    units::GroupId,
};

use super::{Caller, Codec, Divided, Instead, RequestOf, ResponseOf};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, NamedParts, RequestParts, inject},
    shares::{known_topic, message},
};

impl_messages!(AlterShareGroupOffsetsRequestData, AlterShareGroupOffsetsResponseData);

impl Codec for AlterShareGroupOffsets {
    type Node = Self;
    type RequestData = AlterShareGroupOffsetsRequestData;
    type ResponseData = AlterShareGroupOffsetsResponseData;

    const KEY: i16 = 91;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=0);
    const NAMES: NamedParts = NamedParts::GROUPS;

    fn read_request(
        data: Self::RequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<RequestOf<Self>, Instead<Self::ResponseData>> {
        let mut partitions = Vec::new();
        for topic in &data.topics {
            let name = TopicName(text(&topic.topic_name));
            partitions.extend(
                topic
                    .partitions
                    .iter()
                    .map(|it| (named(&name, it.partition_index), some_offset(it.start_offset))),
            );
        }
        Ok(AlterShareGroupOffsetsRequest { group: GroupId(text(&data.group_id)), partitions })
    }

    fn write_response(response: &ResponseOf<Self>, call: &Call, _: &ClusterBook) -> Self::ResponseData {
        let partitions = response.parts.iter().map(|(it, id, error)| {
            let (partition_index, error_code, error_message) =
                (it.partition as i32, code(*error), message(*error));
            (
                (&it.topic, *id),
                PartitionData { partition_index, error_code, error_message, ..Default::default() },
            )
        });
        let topics = by_topic(partitions).into_iter().map(|((name, id), partitions)| TopicData {
            topic_name: string(name.as_str()),
            topic_id: id.map(|id| call.foreign_ids.uuid(id)).unwrap_or_default(),
            partitions,
            ..Default::default()
        });
        AlterShareGroupOffsetsResponseData {
            error_code: code(response.error),
            error_message: message(response.error),
            responses: topics.collect(),
            ..Default::default()
        }
    }

    fn write_request(request: &RequestOf<Self>, _: &mut Call, _: &ClusterBook) -> Self::RequestData {
        let partitions = request.partitions.iter().map(|(it, start)| {
            let (partition_index, start_offset) = (it.partition as i32, offset_number(*start));
            (&it.topic, PartitionAsked { partition_index, start_offset, ..Default::default() })
        });
        let topics = by_topic(partitions).into_iter().map(|(name, partitions)| TopicAsked {
            topic_name: string(name.as_str()),
            partitions,
            ..Default::default()
        });
        AlterShareGroupOffsetsRequestData {
            group_id: string(request.group.as_str()),
            topics: topics.collect(),
            ..Default::default()
        }
    }

    fn read_response(data: Self::ResponseData, call: &mut Call) -> Result<ResponseOf<Self>, FrameError> {
        let all = data.responses.iter().flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
        let parts = all.map(|(topic, it)| {
            let partition = named(&TopicName(text(&topic.topic_name)), it.partition_index);
            (partition, known_topic(topic.topic_id, call), error(it.error_code))
        });
        Ok(ShareOffsetsChanged { error: error(data.error_code), parts: parts.collect() })
    }

    fn divide(request: &RequestOf<Self>, chosen: &RequestParts) -> Option<Divided<RequestOf<Self>>> {
        chosen.has_group(&request.group).then(|| (request.clone(), None))
    }

    fn inject(data: &mut Self::ResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(RequestOf<Self>, ResponseOf<Self>)> {
        use trial_model::{protocol::ErrorCode, units::*};

        let (known, unknown) = (named(&"a".into(), 2), named(&"b".into(), 0));
        let partitions = vec![(known.clone(), Some(Offset(4))), (unknown.clone(), None)];
        let parts =
            vec![(known, Some(TopicId(9)), None), (unknown, None, Some(ErrorCode::UnknownTopicOrPartition))];
        vec![(
            AlterShareGroupOffsetsRequest { group: "g".into(), partitions },
            ShareOffsetsChanged { error: None, parts },
        )]
    }
}
