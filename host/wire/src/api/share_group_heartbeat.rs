//! ShareGroupHeartbeat (API key 76, KIP-932).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    share_group_heartbeat_request::ShareGroupHeartbeatRequestData,
    share_group_heartbeat_response::{Assignment, ShareGroupHeartbeatResponseData, TopicPartitions},
};
use trial_model::{
    protocol::{
        TopicName, api::ShareGroupHeartbeat, consumer_group::ConsumerGroupHeartbeatResponse,
        share::ShareGroupHeartbeatRequest,
    },
    units::{GroupId, MemberId, TopicId},
};

use super::{Caller, Codec, Divided, Instead, RequestOf, ResponseOf};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    groups::{indexes, numbers},
    refusal::{InjectedError, NamedParts, RequestParts, inject},
    shares::message,
};

impl_messages!(ShareGroupHeartbeatRequestData, ShareGroupHeartbeatResponseData);

impl Codec for ShareGroupHeartbeat {
    type Node = Self;
    type RequestData = ShareGroupHeartbeatRequestData;
    type ResponseData = ShareGroupHeartbeatResponseData;

    const KEY: i16 = 76;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=1);
    const NAMES: NamedParts = NamedParts::GROUPS;

    fn read_request(
        data: Self::RequestData,
        _: &mut Call,
        Caller { client, .. }: Caller<'_>,
    ) -> Result<RequestOf<Self>, Instead<Self::ResponseData>> {
        Ok(ShareGroupHeartbeatRequest {
            group: GroupId(text(&data.group_id)),
            member: MemberId(text(&data.member_id)),
            epoch: data.member_epoch,
            client: client.unwrap_or_default().into(),
            host: Default::default(),
            rack: text_or_null(data.rack_id.as_ref()),
            topics: data.subscribed_topic_names.map(|all| all.iter().map(|it| TopicName(text(it))).collect()),
        })
    }

    fn write_response(response: &ResponseOf<Self>, call: &Call, _: &ClusterBook) -> Self::ResponseData {
        let topic = |(id, partitions): &(TopicId, Vec<u32>)| TopicPartitions {
            topic_id: call.foreign_ids.uuid(*id),
            partitions: numbers(partitions),
            ..Default::default()
        };
        let assignment = response.assignment.as_ref().map(|it| it.iter().map(topic).collect());
        ShareGroupHeartbeatResponseData {
            error_code: code(response.error),
            error_message: message(response.error),
            member_id: response.member.as_ref().map(|member| string(member.as_str())),
            member_epoch: response.epoch,
            heartbeat_interval_ms: millis_number(response.interval),
            assignment: assignment
                .map(|topic_partitions| Box::new(Assignment { topic_partitions, ..Default::default() })),
            ..Default::default()
        }
    }

    fn write_request(request: &RequestOf<Self>, _: &mut Call, _: &ClusterBook) -> Self::RequestData {
        ShareGroupHeartbeatRequestData {
            group_id: string(request.group.as_str()),
            member_id: string(request.member.as_str()),
            member_epoch: request.epoch,
            rack_id: request.rack.as_deref().map(string),
            subscribed_topic_names: request
                .topics
                .as_ref()
                .map(|all| all.iter().map(|it| string(it.as_str())).collect()),
            ..Default::default()
        }
    }

    fn read_response(data: Self::ResponseData, call: &mut Call) -> Result<ResponseOf<Self>, FrameError> {
        let mut topic = |it: &TopicPartitions| (call.foreign_ids.id(it.topic_id), indexes(&it.partitions));
        let assignment = data.assignment.map(|it| it.topic_partitions.iter().map(&mut topic).collect());
        if call.has_unread_ids() {
            // The coordinator tells an assignment once. After this error the member asks for it again.
            return Ok(ConsumerGroupHeartbeatResponse::refused(
                trial_model::protocol::ErrorCode::CoordinatorLoadInProgress,
            ));
        }
        Ok(ConsumerGroupHeartbeatResponse {
            error: error(data.error_code),
            member: text_or_null(data.member_id.as_ref()).map(MemberId),
            epoch: data.member_epoch,
            interval: millis(data.heartbeat_interval_ms),
            assignment,
        })
    }

    fn client_id(request: &RequestOf<Self>) -> Option<&str> {
        Some(&request.client)
    }

    fn divide(request: &RequestOf<Self>, chosen: &RequestParts) -> Option<Divided<RequestOf<Self>>> {
        chosen.has_group(&request.group).then(|| (request.clone(), None))
    }

    fn inject(data: &mut Self::ResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(RequestOf<Self>, ResponseOf<Self>)> {
        let request = ShareGroupHeartbeatRequest {
            group: "g".into(),
            member: "m".into(),
            epoch: 4,
            client: "broker-1".into(),
            host: Default::default(),
            rack: Some("r1".into()),
            topics: Some(vec!["a".into(), "b".into()]),
        };
        let (member, assignment) = (Some("m".into()), Some(vec![(TopicId(9), vec![0, 2])]));
        vec![(
            request,
            ConsumerGroupHeartbeatResponse {
                error: None,
                member,
                epoch: 5,
                interval: millis(5_000),
                assignment,
            },
        )]
    }
}
