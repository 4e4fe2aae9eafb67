//! JoinGroup, key 11: joins a classic group, or a rebalance of it. KIP-345 (static members), KIP-394 (member
//! ids first), KIP-814 (a static leader may skip the assignment).

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use bytes::Bytes;

use super::{Exchange, JoinGroup, PER_PARTITION, needs};
use crate::{
    protocol::{ErrorCode, Unhashed, groups::NO_GENERATION},
    units::{GroupId, InstanceId, MemberId},
};

/// An assignor that a member supports, with the member's subscription for it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct GroupProtocol {
    /// The assignor's name: `range`.
    pub name: Arc<str>,
    /// The member's subscription, encoded by the client.
    pub metadata: Bytes,
}

/// Joins a group, or a rebalance of it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct JoinGroupRequest {
    /// The group.
    pub group: GroupId,
    /// `session.timeout.ms`: the member is removed if it sends no heartbeat for this long.
    pub session_timeout: Duration,
    /// `max.poll.interval.ms`: how long a rebalance waits for this member to join again.
    pub rebalance_timeout: Duration,
    /// The member's id; empty if it has none yet.
    pub member: MemberId,
    /// The `group.instance.id` of a static member.
    pub instance: Option<InstanceId>,
    /// The protocol type: `consumer` for consumer groups.
    pub protocol_type: Arc<str>,
    /// The assignors that the member supports, the preferred one first.
    pub protocols: Vec<GroupProtocol>,
    /// The `client.id`. The coordinator makes the member's id from it.
    pub client: Arc<str>,
    /// The address of the client, if it is not a node of the cluster. DescribeGroups reports it.
    pub host: Unhashed<Option<Arc<str>>>,
    /// Whether a new member must first get an id and join again with it (since version 4, KIP-394).
    pub id_first: bool,
    /// Whether the member, as leader, understands that it should keep the old assignment (since version 9,
    /// KIP-814).
    pub may_skip_assignment: bool,
}

/// A member in the response to the group's leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct JoinedMember {
    /// The member's id.
    pub member: MemberId,
    /// The `group.instance.id`.
    pub instance: Option<InstanceId>,
    /// The member's subscription.
    pub metadata: Bytes,
}

/// The response to JoinGroup.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct JoinGroupResponse {
    /// The error, if the member was refused. `MemberIdRequired` comes with the id to join with.
    pub error: Option<ErrorCode>,
    /// The new generation.
    pub generation: i32,
    /// The protocol type.
    pub protocol_type: Option<Arc<str>>,
    /// The chosen assignor, which all members support.
    pub protocol: Option<Arc<str>>,
    /// The id of the group's leader, which assigns the partitions.
    pub leader: MemberId,
    /// Whether the leader should keep the old assignment.
    pub skip_assignment: bool,
    /// The id of the member that gets this response.
    pub member: MemberId,
    /// For the leader: all members. Empty for others.
    pub members: Vec<JoinedMember>,
}

impl JoinGroupResponse {
    /// A response with an error.
    pub fn refused(error: ErrorCode, member: MemberId) -> JoinGroupResponse {
        JoinGroupResponse {
            error: Some(error),
            generation: NO_GENERATION,
            protocol_type: None,
            protocol: None,
            leader: MemberId::default(),
            skip_assignment: false,
            member,
            members: Vec::new(),
        }
    }
}

impl Exchange for JoinGroup {
    type Request = JoinGroupRequest;
    type Response = JoinGroupResponse;

    fn refused(request: &JoinGroupRequest, error: ErrorCode) -> JoinGroupResponse {
        JoinGroupResponse::refused(
            error,
            if error.is_denial() { MemberId::default() } else { request.member.clone() },
        )
    }

    fn refuse(response: &mut JoinGroupResponse, error: ErrorCode) {
        *response = JoinGroupResponse::refused(error, core::mem::take(&mut response.member));
    }

    fn size_of_request(request: &JoinGroupRequest) -> usize {
        let protocols = request.protocols.iter().map(|it| it.name.len() + it.metadata.len());
        2 * PER_PARTITION + protocols.sum::<usize>()
    }

    fn size_of_response(response: &JoinGroupResponse) -> usize {
        let members = response.members.iter().map(|it| PER_PARTITION + it.metadata.len());
        2 * PER_PARTITION + members.sum::<usize>()
    }
}

needs! {
    JoinGroup(request, rights)
    whole rights.group(Read, &request.group);
}
