//! ConsumerGroupHeartbeat (API key 68, KIP-848).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    consumer_group_heartbeat_request::{
        ConsumerGroupHeartbeatRequestData, TopicPartitions as OwnedPartitions,
    },
    consumer_group_heartbeat_response::{
        Assignment, ConsumerGroupHeartbeatResponseData, TopicPartitions as AssignedPartitions,
    },
};
use trial_model::{
    protocol::{
        ErrorCode, TopicName,
        api::ConsumerGroupHeartbeat,
        consumer_group::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse},
    },
    security::{Operation, ResourceType},
    units::{GroupId, InstanceId, MemberId, TopicId},
};

use super::{Caller, Codec, Divided, Instead, since};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    frame::{FrameError, impl_messages},
    groups::{indexes, numbers},
    messages::{self, quoted},
    permissions::denial,
    refusal::{InjectedError, NamedParts, RequestParts, inject},
};

impl_messages!(ConsumerGroupHeartbeatRequestData, ConsumerGroupHeartbeatResponseData);

/// Since version 1 members choose their own ids (KIP-1082).
const OWN_IDS: i16 = 1;
/// Since version 1 members may subscribe by a regular expression (KIP-848).
const PATTERNS: i16 = 1;

impl Codec for ConsumerGroupHeartbeat {
    type Node = Self;
    type RequestData = ConsumerGroupHeartbeatRequestData;
    type ResponseData = ConsumerGroupHeartbeatResponseData;

    const KEY: i16 = 68;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=1);
    const NAMES: NamedParts = NamedParts::GROUPS;

    /// `client` is the client id from the request's header.
    ///
    /// Since version 1 a request without a member id is refused.
    fn read_request(
        data: ConsumerGroupHeartbeatRequestData,
        call: &mut Call,
        Caller { client, book, .. }: Caller<'_>,
    ) -> Result<ConsumerGroupHeartbeatRequest, Instead<ConsumerGroupHeartbeatResponseData>> {
        if call.version >= OWN_IDS && data.member_id.as_str().is_empty() {
            let mut topics = data.subscribed_topic_names.iter().flatten();
            let denied = denial(call, Operation::Read, ResourceType::Group, &data.group_id).or_else(|| {
                topics.find_map(|name| denial(call, Operation::Describe, ResourceType::Topic, name))
            });
            let refused =
                ConsumerGroupHeartbeatResponse::refused(denied.unwrap_or(ErrorCode::InvalidRequest));
            let mut message = Self::write_response(&refused, call, book);
            if denied.is_none() {
                message.error_message = Some(string("MemberId can't be empty."));
            }
            return Err(Instead::Answer(message));
        }
        let owned = data.topic_partitions.as_ref().map(|topics| {
            let of =
                |owned: &OwnedPartitions| (call.foreign_ids.id(owned.topic_id), indexes(&owned.partitions));
            topics.iter().map(of).collect()
        });
        let topics = data.subscribed_topic_names.as_ref();
        call.echo = Echo::Member {
            group: GroupId(text(&data.group_id)),
            member: MemberId(text(&data.member_id)),
            epoch: data.member_epoch,
            assignor: data.server_assignor.as_ref().map(|name| name.as_str().to_owned()),
        };
        Ok(ConsumerGroupHeartbeatRequest {
            group: GroupId(text(&data.group_id)),
            member: MemberId(text(&data.member_id)),
            epoch: data.member_epoch,
            client: client.unwrap_or_default().into(),
            host: Default::default(),
            instance: text_or_null(data.instance_id.as_ref()).map(InstanceId),
            rack: text_or_null(data.rack_id.as_ref()),
            rebalance_timeout: (data.rebalance_timeout_ms >= 0).then(|| millis(data.rebalance_timeout_ms)),
            topics: topics.map(|topics| topics.iter().map(|name| TopicName(text(name))).collect()),
            pattern: text_or_null(data.subscribed_topic_regex.as_ref()),
            assignor: text_or_null(data.server_assignor.as_ref()),
            owned,
        })
    }

    fn write_response(
        response: &ConsumerGroupHeartbeatResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> ConsumerGroupHeartbeatResponseData {
        let assignment = response.assignment.as_ref().map(|assignment| {
            let of = |(topic, partitions): &(TopicId, Vec<u32>)| AssignedPartitions {
                topic_id: call.foreign_ids.uuid(*topic),
                partitions: numbers(partitions),
                ..Default::default()
            };
            let topic_partitions = assignment.iter().map(of).collect();
            Box::new(Assignment { topic_partitions, ..Default::default() })
        });
        ConsumerGroupHeartbeatResponseData {
            error_code: code(response.error),
            error_message: response.error.map(|error| string(&message(error, call))),
            member_id: response.member.as_ref().map(|member| string(member.as_str())),
            member_epoch: response.epoch,
            heartbeat_interval_ms: millis_number(response.interval),
            assignment,
            ..Default::default()
        }
    }

    /// The request's client id is left out, because it belongs in the frame's header.
    fn write_request(
        request: &ConsumerGroupHeartbeatRequest,
        call: &mut Call,
        _: &ClusterBook,
    ) -> ConsumerGroupHeartbeatRequestData {
        let owned = request.owned.as_ref().map(|owned| {
            let of = |(topic, partitions): &(TopicId, Vec<u32>)| OwnedPartitions {
                topic_id: call.foreign_ids.uuid(*topic),
                partitions: numbers(partitions),
                ..Default::default()
            };
            owned.iter().map(of).collect()
        });
        let topics = request.topics.as_ref();
        let pattern = request.pattern.as_deref().filter(|_| call.version >= PATTERNS);
        ConsumerGroupHeartbeatRequestData {
            group_id: string(request.group.as_str()),
            member_id: string(request.member.as_str()),
            member_epoch: request.epoch,
            instance_id: request.instance.as_ref().map(|instance| string(instance.as_str())),
            rack_id: request.rack.as_deref().map(string),
            rebalance_timeout_ms: request.rebalance_timeout.map_or(-1, millis_number),
            subscribed_topic_names: topics
                .map(|topics| topics.iter().map(|name| string(name.as_str())).collect()),
            subscribed_topic_regex: pattern.map(string),
            server_assignor: request.assignor.as_deref().map(string),
            topic_partitions: owned,
            ..Default::default()
        }
    }

    fn read_response(
        data: ConsumerGroupHeartbeatResponseData,
        call: &mut Call,
    ) -> Result<ConsumerGroupHeartbeatResponse, FrameError> {
        let assignment = data.assignment.as_ref().map(|assignment| {
            let of = |it: &AssignedPartitions| (call.foreign_ids.id(it.topic_id), indexes(&it.partitions));
            assignment.topic_partitions.iter().map(of).collect()
        });
        if call.has_unread_ids() {
            // The coordinator tells an assignment once. After this error the member asks for it again.
            return Ok(ConsumerGroupHeartbeatResponse::refused(ErrorCode::CoordinatorLoadInProgress));
        }
        Ok(ConsumerGroupHeartbeatResponse {
            error: error(data.error_code),
            member: text_or_null(data.member_id.as_ref()).map(MemberId),
            epoch: data.member_epoch,
            interval: millis(data.heartbeat_interval_ms),
            assignment,
        })
    }

    /// Only version 0 lets the coordinator choose the member id. Subscriptions by regular expression since 1.
    fn carrying(request: &ConsumerGroupHeartbeatRequest) -> RangeInclusive<i16> {
        match (request.member.as_str().is_empty(), &request.pattern) {
            (true, _) => 0..=OWN_IDS - 1,
            (false, Some(_)) => since(PATTERNS),
            (false, None) => since(0),
        }
    }

    /// Descriptions of the group show it to operators.
    fn client_id(request: &ConsumerGroupHeartbeatRequest) -> Option<&str> {
        Some(&request.client)
    }

    fn divide(
        request: &ConsumerGroupHeartbeatRequest,
        chosen: &RequestParts,
    ) -> Option<Divided<ConsumerGroupHeartbeatRequest>> {
        chosen.has_group(&request.group).then(|| (request.clone(), None))
    }

    fn inject(data: &mut ConsumerGroupHeartbeatResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse)> {
        use crate::tests::samples::*;

        let request = ConsumerGroupHeartbeatRequest {
            group: "g".into(),
            member: "m1".into(),
            epoch: 4,
            client: "broker-1".into(),
            host: Default::default(),
            instance: Some("i1".into()),
            rack: Some("r1".into()),
            rebalance_timeout: Some(MS(300_000)),
            topics: Some(vec!["a".into(), "b".into()]),
            pattern: Some("or.*".into()),
            assignor: Some("uniform".into()),
            owned: Some(vec![(TopicId(9), vec![0, 2]), (TopicId(11), vec![1])]),
        };
        let response = ConsumerGroupHeartbeatResponse {
            error: None,
            member: Some("m1".into()),
            epoch: 5,
            interval: MS(5_000),
            assignment: Some(vec![(TopicId(9), vec![0, 2]), (TopicId(11), vec![1])]),
        };
        vec![(request, response)]
    }
}

fn message(error: ErrorCode, call: &Call) -> String {
    let Echo::Member { group, member, epoch, assignor } = &call.echo else { return messages::general(error) };
    let (group, member) = (quoted(group.as_str()), quoted(member.as_str()));
    match error {
        ErrorCode::UnknownMemberId => format!("Group {group} has no member {member}."),
        ErrorCode::GroupIdNotFound => format!("There is no consumer group {group}."),
        ErrorCode::FencedMemberEpoch => {
            format!("Member {member} of group {group} has another epoch than {epoch}. It must join again.")
        }
        ErrorCode::UnsupportedAssignor => format!(
            "The brokers have no assignor {}: use uniform or range.",
            quoted(assignor.as_deref().unwrap_or_default())
        ),
        ErrorCode::GroupMaxSizeReached => {
            format!("Group {group} has as many members as group.consumer.max.size allows.")
        }
        ErrorCode::InvalidRequest => {
            format!("A field of the heartbeat of group {group} is missing or not valid.")
        }
        _ => messages::general(error),
    }
}
