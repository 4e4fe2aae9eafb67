//! DeleteShareGroupOffsets (API key 92, KIP-932).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    delete_share_group_offsets_request::{
        DeleteShareGroupOffsetsRequestData, DeleteShareGroupOffsetsRequestTopic as TopicAsked,
    },
    delete_share_group_offsets_response::{
        DeleteShareGroupOffsetsResponseData, DeleteShareGroupOffsetsResponseTopic as TopicData,
    },
};
use trial_model::{
    protocol::{
        TopicName,
        api::DeleteShareGroupOffsets,
        share::{DeleteShareGroupOffsetsRequest, ShareOffsetsChanged},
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

impl_messages!(DeleteShareGroupOffsetsRequestData, DeleteShareGroupOffsetsResponseData);

impl Codec for DeleteShareGroupOffsets {
    type Node = Self;
    type RequestData = DeleteShareGroupOffsetsRequestData;
    type ResponseData = DeleteShareGroupOffsetsResponseData;

    const KEY: i16 = 92;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=0);
    const NAMES: NamedParts = NamedParts::GROUPS;

    fn read_request(
        data: Self::RequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<RequestOf<Self>, Instead<Self::ResponseData>> {
        let topics = data.topics.iter().map(|it| TopicName(text(&it.topic_name)));
        Ok(DeleteShareGroupOffsetsRequest { group: GroupId(text(&data.group_id)), topics: topics.collect() })
    }

    fn write_response(response: &ResponseOf<Self>, call: &Call, _: &ClusterBook) -> Self::ResponseData {
        let topics = response.parts.iter().map(|(name, id, error)| TopicData {
            topic_name: string(name.as_str()),
            topic_id: id.map(|id| call.foreign_ids.uuid(id)).unwrap_or_default(),
            error_code: code(*error),
            error_message: message(*error),
            ..Default::default()
        });
        DeleteShareGroupOffsetsResponseData {
            error_code: code(response.error),
            error_message: message(response.error),
            responses: topics.collect(),
            ..Default::default()
        }
    }

    fn write_request(request: &RequestOf<Self>, _: &mut Call, _: &ClusterBook) -> Self::RequestData {
        let topics = request
            .topics
            .iter()
            .map(|it| TopicAsked { topic_name: string(it.as_str()), ..Default::default() });
        DeleteShareGroupOffsetsRequestData {
            group_id: string(request.group.as_str()),
            topics: topics.collect(),
            ..Default::default()
        }
    }

    fn read_response(data: Self::ResponseData, call: &mut Call) -> Result<ResponseOf<Self>, FrameError> {
        let parts = data.responses.iter().map(|it| {
            (TopicName(text(&it.topic_name)), known_topic(it.topic_id, call), error(it.error_code))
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

        let request =
            DeleteShareGroupOffsetsRequest { group: "g".into(), topics: vec!["a".into(), "b".into()] };
        let parts = vec![
            ("a".into(), Some(TopicId(9)), None),
            ("b".into(), None, Some(ErrorCode::UnknownTopicOrPartition)),
        ];
        vec![(request, ShareOffsetsChanged { error: None, parts })]
    }
}
