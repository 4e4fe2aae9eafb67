//! LeaveGroup, key 13: removes members from a classic group. KIP-345 (static members).

use alloc::vec::Vec;

use super::{Exchange, LeaveGroup, needs};
use crate::{
    protocol::ErrorCode,
    units::{GroupId, InstanceId, MemberId},
};

/// A member that should leave. A static member can be named by its `group.instance.id` alone (KIP-345).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LeavingMember {
    /// The member's id; empty to name a static member by its instance.
    pub member: MemberId,
    /// The `group.instance.id`.
    pub instance: Option<InstanceId>,
}

/// Removes members from a group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LeaveGroupRequest {
    /// The group.
    pub group: GroupId,
    /// The members.
    pub members: Vec<LeavingMember>,
}

/// The response to LeaveGroup.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LeaveGroupResponse {
    /// An error for the whole request.
    pub error: Option<ErrorCode>,
    /// One result for each member, in order.
    pub members: Vec<(LeavingMember, Option<ErrorCode>)>,
}

impl Exchange for LeaveGroup {
    type Request = LeaveGroupRequest;
    type Response = LeaveGroupResponse;

    fn refused(_: &LeaveGroupRequest, error: ErrorCode) -> LeaveGroupResponse {
        LeaveGroupResponse { error: Some(error), members: Vec::new() }
    }

    fn refuse(response: &mut LeaveGroupResponse, error: ErrorCode) {
        *response = LeaveGroupResponse { error: Some(error), members: Vec::new() };
    }
}

needs! {
    LeaveGroup(request, rights)
    whole rights.group(Read, &request.group);
}
