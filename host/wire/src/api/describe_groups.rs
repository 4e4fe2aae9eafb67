//! DescribeGroups (API key 15).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    describe_groups_request::DescribeGroupsRequestData,
    describe_groups_response::{
        DescribeGroupsResponseData, DescribedGroup as Description, DescribedGroupMember,
    },
};
use trial_model::security::Resource;
use trial_model::{
    protocol::{
        ErrorCode,
        api::DescribeGroups,
        group_admin::{DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup, DescribedMember},
    },
    units::{GroupId, InstanceId, MemberId},
};

use super::{Caller, Codec, Divided, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    groups::{DEAD, STATE_NAMES, known},
    messages, permissions,
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
};

impl_messages!(DescribeGroupsRequestData, DescribeGroupsResponseData);

/// Since version 4 with the instance ids of static members (KIP-345).
const STATIC: i16 = 4;
/// Since version 6 an unknown group is an error (KIP-1043). Before, it has the state `Dead`.
const NOT_FOUND: i16 = 6;

impl Codec for DescribeGroups {
    type Node = Self;
    type RequestData = DescribeGroupsRequestData;
    type ResponseData = DescribeGroupsResponseData;

    const KEY: i16 = 15;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=6);
    const NAMES: NamedParts = NamedParts::GROUPS;

    fn read_request(
        data: DescribeGroupsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<DescribeGroupsRequest, Instead<DescribeGroupsResponseData>> {
        call.wants_operations = data.include_authorized_operations;
        Ok(DescribeGroupsRequest { groups: data.groups.iter().map(|group| GroupId(text(group))).collect() })
    }

    fn write_response(
        response: &DescribeGroupsResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> DescribeGroupsResponseData {
        let groups = response.groups.iter().map(|group| write_group(group, call));
        DescribeGroupsResponseData { groups: groups.collect(), ..Default::default() }
    }

    fn write_request(
        request: &DescribeGroupsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> DescribeGroupsRequestData {
        let groups = request.groups.iter().map(|group| string(group.as_str()));
        DescribeGroupsRequestData { groups: groups.collect(), ..Default::default() }
    }

    fn read_response(
        data: DescribeGroupsResponseData,
        _: &mut Call,
    ) -> Result<DescribeGroupsResponse, FrameError> {
        let member = |member: DescribedGroupMember| DescribedMember {
            member: MemberId(text(&member.member_id)),
            instance: text_or_null(member.group_instance_id.as_ref()).map(InstanceId),
            client: text(&member.client_id),
            host: text(&member.client_host),
            metadata: member.member_metadata,
            assignment: member.member_assignment,
        };
        let group = |group: Description| {
            let state = known(STATE_NAMES, group.group_state.as_str());
            DescribedGroup {
                group: GroupId(text(&group.group_id)),
                // The model reports an unknown group by the state `Dead` alone.
                error: error(group.error_code)
                    .filter(|error| *error != ErrorCode::GroupIdNotFound || state != DEAD),
                state,
                protocol_type: text(&group.protocol_type),
                protocol: text(&group.protocol_data),
                members: group.members.into_iter().map(member).collect(),
            }
        };
        Ok(DescribeGroupsResponse { groups: data.groups.into_iter().map(group).collect() })
    }

    /// Static members (KIP-345).
    fn carrying(_: &DescribeGroupsRequest) -> RangeInclusive<i16> {
        since(STATIC)
    }

    fn divide(
        request: &DescribeGroupsRequest,
        chosen: &RequestParts,
    ) -> Option<Divided<DescribeGroupsRequest>> {
        divide(request, |request| &mut request.groups, |group| chosen.has_group(group))
    }

    fn join(answer: &mut DescribeGroupsResponse, refused: DescribeGroupsResponse, _: &RequestParts) {
        replace(&mut answer.groups, refused.groups, |it| it.group.clone());
    }

    fn inject(data: &mut DescribeGroupsResponseData, error: &InjectedError) {
        if error.version < NOT_FOUND {
            // There is no field for a message.
            inject!(error, data: groups [error_code]);
        } else {
            inject!(error, data: groups [error_code error_message]);
        }
    }

    #[cfg(test)]
    fn samples() -> Vec<(DescribeGroupsRequest, DescribeGroupsResponse)> {
        use crate::tests::samples::*;

        let request = DescribeGroupsRequest { groups: vec!["g".into(), "h".into()] };
        let response = {
            let not_here = ErrorCode::NotCoordinator;
            DescribeGroupsResponse {
                groups: vec![
                    DescribedGroup {
                        members: vec![DescribedMember {
                            member: "m1".into(),
                            instance: Some("i1".into()),
                            client: "c".into(),
                            host: "/127.0.0.1".into(),
                            metadata: Bytes::from_static(b"orders"),
                            assignment: Bytes::from_static(b"0"),
                        }],
                        ..described("g", "Stable")
                    },
                    described("h", "Dead"),
                    DescribedGroup { error: Some(not_here), ..described("i", "") },
                ],
            }
        };
        vec![(request, response)]
    }
}

fn write_group(group: &DescribedGroup, call: &Call) -> Description {
    let missing = call.version >= NOT_FOUND && group.error.is_none() && group.state == DEAD;
    let member = |member: &DescribedMember| DescribedGroupMember {
        member_id: string(member.member.as_str()),
        group_instance_id: match call.version {
            STATIC.. => member.instance.as_ref().map(|instance| string(instance.as_str())),
            _ => None,
        },
        client_id: string(&member.client),
        client_host: string(&member.host),
        member_metadata: member.metadata.clone(),
        member_assignment: member.assignment.clone(),
        ..Default::default()
    };
    let other = group.error.filter(|_| call.version >= NOT_FOUND).map(messages::general);
    let message = missing.then(|| format!("Group {} not found.", group.group)).or(other);
    Description {
        error_code: code(group.error.or(missing.then_some(ErrorCode::GroupIdNotFound))),
        error_message: message.as_deref().map(string),
        group_id: string(group.group.as_str()),
        group_state: string(group.state),
        protocol_type: string(&group.protocol_type),
        protocol_data: string(&group.protocol),
        members: group.members.iter().map(member).collect(),
        authorized_operations: permissions::field(
            call,
            || Resource::group(&group.group),
            call.wants_operations && group.error.is_none() && !missing,
        ),
        ..Default::default()
    }
}
