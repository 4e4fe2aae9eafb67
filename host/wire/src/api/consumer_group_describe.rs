//! ConsumerGroupDescribe (API key 69, KIP-848).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    consumer_group_describe_request::ConsumerGroupDescribeRequestData,
    consumer_group_describe_response::{
        Assignment as DescribedAssignment, ConsumerGroupDescribeResponseData, DescribedGroup, Member,
        TopicPartitions as DescribedPartitions,
    },
};
use trial_model::security::Resource;
use trial_model::{
    protocol::{
        ErrorCode, TopicName,
        api::ConsumerGroupDescribe,
        consumer_group::{
            ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupDescription,
            ConsumerGroupMember,
        },
    },
    units::{GroupId, InstanceId, MemberId, TopicId},
};

use super::{Caller, Codec, Divided, Instead, since};
use crate::{
    book::ClusterBook,
    call::{Call, ForeignTopicIds},
    convert::*,
    frame::{FrameError, impl_messages},
    groups::{STATE_NAMES, indexes, known, numbers},
    messages, permissions,
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
};

impl_messages!(ConsumerGroupDescribeRequestData, ConsumerGroupDescribeResponseData);

/// Since version 1 a description says whether a member uses the classic or the consumer protocol (KIP-1099).
const CLASSIC_MEMBER: i8 = 0;
const CONSUMER_MEMBER: i8 = 1;

impl Codec for ConsumerGroupDescribe {
    type Node = Self;
    type RequestData = ConsumerGroupDescribeRequestData;
    type ResponseData = ConsumerGroupDescribeResponseData;

    const KEY: i16 = 69;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=1);
    const NAMES: NamedParts = NamedParts::GROUPS;

    fn read_request(
        data: ConsumerGroupDescribeRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<ConsumerGroupDescribeRequest, Instead<ConsumerGroupDescribeResponseData>> {
        call.wants_operations = data.include_authorized_operations;
        Ok(ConsumerGroupDescribeRequest {
            groups: data.group_ids.iter().map(|group| GroupId(text(group))).collect(),
        })
    }

    fn write_response(
        response: &ConsumerGroupDescribeResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> ConsumerGroupDescribeResponseData {
        let group = |group: &ConsumerGroupDescription| {
            // Admin clients then try DescribeGroups. If that does not find the group either, they show this message.
            let message = group.error.map(|error| match error {
                ErrorCode::GroupIdNotFound => format!("Group {} is not a consumer group.", group.group),
                _ => messages::general(error),
            });
            DescribedGroup {
                error_code: code(group.error),
                error_message: message.as_deref().map(string),
                group_id: string(group.group.as_str()),
                group_state: string(group.state),
                group_epoch: group.epoch,
                assignment_epoch: group.assignment_epoch,
                assignor_name: string(&group.assignor),
                members: group.members.iter().map(|member| write_member(member, &call.foreign_ids)).collect(),
                authorized_operations: permissions::field(
                    call,
                    || Resource::group(&group.group),
                    call.wants_operations && group.error.is_none(),
                ),
                ..Default::default()
            }
        };
        ConsumerGroupDescribeResponseData {
            groups: response.groups.iter().map(group).collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &ConsumerGroupDescribeRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> ConsumerGroupDescribeRequestData {
        let groups = request.groups.iter().map(|group| string(group.as_str()));
        ConsumerGroupDescribeRequestData { group_ids: groups.collect(), ..Default::default() }
    }

    fn read_response(
        data: ConsumerGroupDescribeResponseData,
        call: &mut Call,
    ) -> Result<ConsumerGroupDescribeResponse, FrameError> {
        let mut group = |group: &DescribedGroup| ConsumerGroupDescription {
            group: GroupId(text(&group.group_id)),
            error: error(group.error_code),
            state: known(STATE_NAMES, group.group_state.as_str()),
            epoch: group.group_epoch,
            assignment_epoch: group.assignment_epoch,
            assignor: text(&group.assignor_name),
            members: group.members.iter().map(|member| read_member(member, &mut call.foreign_ids)).collect(),
        };
        Ok(ConsumerGroupDescribeResponse { groups: data.groups.iter().map(&mut group).collect() })
    }

    /// The member's type since 1 (KIP-1099).
    fn carrying(_: &ConsumerGroupDescribeRequest) -> RangeInclusive<i16> {
        since(1)
    }

    fn divide(
        request: &ConsumerGroupDescribeRequest,
        chosen: &RequestParts,
    ) -> Option<Divided<ConsumerGroupDescribeRequest>> {
        divide(request, |request| &mut request.groups, |group| chosen.has_group(group))
    }

    fn join(
        answer: &mut ConsumerGroupDescribeResponse,
        refused: ConsumerGroupDescribeResponse,
        _: &RequestParts,
    ) {
        replace(&mut answer.groups, refused.groups, |it| it.group.clone());
    }

    fn inject(data: &mut ConsumerGroupDescribeResponseData, error: &InjectedError) {
        inject!(error, data: groups [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse)> {
        use crate::tests::samples::*;

        let request = ConsumerGroupDescribeRequest { groups: vec!["g".into(), "h".into()] };
        let response = {
            let not_here = ErrorCode::NotCoordinator;
            ConsumerGroupDescribeResponse {
                groups: vec![
                    ConsumerGroupDescription {
                        state: "Reconciling",
                        epoch: 5,
                        assignment_epoch: 4,
                        assignor: "uniform".into(),
                        members: vec![
                            consumer_member(),
                            ConsumerGroupMember {
                                instance: None,
                                rack: None,
                                pattern: None,
                                assignment: Vec::new(),
                                classic: false,
                                ..consumer_member()
                            },
                        ],
                        ..consumer_group("g", None)
                    },
                    consumer_group("h", Some(ErrorCode::GroupIdNotFound)),
                    consumer_group("i", Some(not_here)),
                ],
            }
        };
        vec![(request, response)]
    }
}

fn write_member(member: &ConsumerGroupMember, foreign: &ForeignTopicIds) -> Member {
    let assignment = |of: &[(TopicId, TopicName, Vec<u32>)]| {
        let topic = |(topic, name, partitions): &(TopicId, TopicName, Vec<u32>)| DescribedPartitions {
            topic_id: foreign.uuid(*topic),
            topic_name: string(name.as_str()),
            partitions: numbers(partitions),
            ..Default::default()
        };
        DescribedAssignment { topic_partitions: of.iter().map(topic).collect(), ..Default::default() }
    };
    Member {
        member_id: string(member.member.as_str()),
        instance_id: member.instance.as_ref().map(|instance| string(instance.as_str())),
        rack_id: member.rack.as_deref().map(string),
        member_epoch: member.epoch,
        client_id: string(&member.client),
        client_host: string(&member.host),
        subscribed_topic_names: member.topics.iter().map(|name| string(name.as_str())).collect(),
        subscribed_topic_regex: Some(string(member.pattern.as_deref().unwrap_or_default())),
        assignment: assignment(&member.assignment),
        target_assignment: assignment(&member.target),
        member_type: if member.classic { CLASSIC_MEMBER } else { CONSUMER_MEMBER },
        ..Default::default()
    }
}

fn read_member(member: &Member, foreign: &mut ForeignTopicIds) -> ConsumerGroupMember {
    let mut assignment = |of: &DescribedAssignment| {
        let topic = |it: &DescribedPartitions| {
            (foreign.id(it.topic_id), TopicName(text(&it.topic_name)), indexes(&it.partitions))
        };
        of.topic_partitions.iter().map(topic).collect()
    };
    ConsumerGroupMember {
        member: MemberId(text(&member.member_id)),
        instance: text_or_null(member.instance_id.as_ref()).map(InstanceId),
        epoch: member.member_epoch,
        client: text(&member.client_id),
        host: text(&member.client_host),
        rack: text_or_null(member.rack_id.as_ref()),
        topics: member.subscribed_topic_names.iter().map(|name| TopicName(text(name))).collect(),
        pattern: text_or_null(member.subscribed_topic_regex.as_ref()).filter(|pattern| !pattern.is_empty()),
        assignment: assignment(&member.assignment),
        target: assignment(&member.target_assignment),
        classic: member.member_type == CLASSIC_MEMBER,
    }
}
