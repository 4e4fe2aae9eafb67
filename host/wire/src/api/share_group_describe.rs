//! ShareGroupDescribe (API key 77, KIP-932).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    share_group_describe_request::ShareGroupDescribeRequestData,
    share_group_describe_response::{
        Assignment, DescribedGroup, Member, ShareGroupDescribeResponseData, TopicPartitions,
    },
};
use trial_model::{
    protocol::{
        TopicName,
        api::{ConsumerGroupDescribe, ShareGroupDescribe},
        consumer_group::{
            ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupDescription,
            ConsumerGroupMember,
        },
    },
    security::Resource,
    units::{GroupId, MemberId},
};

use super::{Caller, Codec, Divided, Instead, RequestOf, ResponseOf};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    groups::{STATE_NAMES, indexes, known, numbers},
    permissions,
    refusal::{InjectedError, NamedParts, RequestParts, inject},
    shares::message,
};

impl_messages!(ShareGroupDescribeRequestData, ShareGroupDescribeResponseData);

impl Codec for ShareGroupDescribe {
    type Node = Self;
    type RequestData = ShareGroupDescribeRequestData;
    type ResponseData = ShareGroupDescribeResponseData;

    const KEY: i16 = 77;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=1);
    const NAMES: NamedParts = NamedParts::GROUPS;

    fn read_request(
        data: Self::RequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<RequestOf<Self>, Instead<Self::ResponseData>> {
        call.wants_operations = data.include_authorized_operations;
        Ok(ConsumerGroupDescribeRequest {
            groups: data.group_ids.iter().map(|it| GroupId(text(it))).collect(),
        })
    }

    fn write_response(response: &ResponseOf<Self>, call: &Call, _: &ClusterBook) -> Self::ResponseData {
        let member = |it: &ConsumerGroupMember| {
            let topics = it.assignment.iter().map(|(id, name, partitions)| TopicPartitions {
                topic_id: call.foreign_ids.uuid(*id),
                topic_name: string(name.as_str()),
                partitions: numbers(partitions),
                ..Default::default()
            });
            Member {
                member_id: string(it.member.as_str()),
                rack_id: it.rack.as_deref().map(string),
                member_epoch: it.epoch,
                client_id: string(&it.client),
                client_host: string(&it.host),
                subscribed_topic_names: it.topics.iter().map(|name| string(name.as_str())).collect(),
                assignment: Assignment { topic_partitions: topics.collect(), ..Default::default() },
                ..Default::default()
            }
        };
        let group = |it: &ConsumerGroupDescription| DescribedGroup {
            error_code: code(it.error),
            error_message: message(it.error),
            group_id: string(it.group.as_str()),
            group_state: string(it.state),
            group_epoch: it.epoch,
            assignment_epoch: it.assignment_epoch,
            assignor_name: string(&it.assignor),
            members: it.members.iter().map(member).collect(),
            authorized_operations: permissions::field(
                call,
                || Resource::group(&it.group),
                call.wants_operations && it.error.is_none(),
            ),
            ..Default::default()
        };
        ShareGroupDescribeResponseData {
            groups: response.groups.iter().map(group).collect(),
            ..Default::default()
        }
    }

    fn write_request(request: &RequestOf<Self>, _: &mut Call, _: &ClusterBook) -> Self::RequestData {
        let group_ids = request.groups.iter().map(|it| string(it.as_str())).collect();
        ShareGroupDescribeRequestData { group_ids, ..Default::default() }
    }

    fn read_response(data: Self::ResponseData, call: &mut Call) -> Result<ResponseOf<Self>, FrameError> {
        let mut member = |it: &Member| ConsumerGroupMember {
            member: MemberId(text(&it.member_id)),
            instance: None,
            epoch: it.member_epoch,
            client: text(&it.client_id),
            host: text(&it.client_host),
            rack: text_or_null(it.rack_id.as_ref()),
            topics: it.subscribed_topic_names.iter().map(|name| TopicName(text(name))).collect(),
            pattern: None,
            assignment: (it.assignment.topic_partitions.iter())
                .map(|it| {
                    (
                        call.foreign_ids.id(it.topic_id),
                        TopicName(text(&it.topic_name)),
                        indexes(&it.partitions),
                    )
                })
                .collect(),
            target: Vec::new(),
            classic: false,
        };
        let group = |it: &DescribedGroup| ConsumerGroupDescription {
            group: GroupId(text(&it.group_id)),
            error: error(it.error_code),
            state: known(STATE_NAMES, it.group_state.as_str()),
            epoch: it.group_epoch,
            assignment_epoch: it.assignment_epoch,
            assignor: text(&it.assignor_name),
            members: it.members.iter().map(&mut member).collect(),
        };
        Ok(ConsumerGroupDescribeResponse { groups: data.groups.iter().map(group).collect() })
    }

    fn divide(request: &RequestOf<Self>, chosen: &RequestParts) -> Option<Divided<RequestOf<Self>>> {
        <ConsumerGroupDescribe as Codec>::divide(request, chosen)
    }

    fn join(answer: &mut ResponseOf<Self>, refused: ResponseOf<Self>, chosen: &RequestParts) {
        <ConsumerGroupDescribe as Codec>::join(answer, refused, chosen);
    }

    fn inject(data: &mut Self::ResponseData, error: &InjectedError) {
        inject!(error, data: groups [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(RequestOf<Self>, ResponseOf<Self>)> {
        use crate::tests::samples::*;

        let member = ConsumerGroupMember {
            instance: None,
            pattern: None,
            target: Vec::new(),
            classic: false,
            ..consumer_member()
        };
        let known = ConsumerGroupDescription {
            state: "Stable",
            epoch: 5,
            assignment_epoch: 4,
            assignor: "simple".into(),
            members: vec![member],
            ..consumer_group("g", None)
        };
        let groups =
            vec![known, consumer_group("h", Some(trial_model::protocol::ErrorCode::GroupIdNotFound))];
        vec![(
            ConsumerGroupDescribeRequest { groups: vec!["g".into(), "h".into()] },
            ConsumerGroupDescribeResponse { groups },
        )]
    }
}
