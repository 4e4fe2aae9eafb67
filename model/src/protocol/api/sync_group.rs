//! SyncGroup, key 14: distributes the assignments in a classic group. KIP-345 (static members), KIP-559 (the
//! protocol type).

use alloc::{sync::Arc, vec::Vec};

use bytes::Bytes;

use super::{Exchange, PER_PARTITION, SyncGroup, needs};
use crate::{
    protocol::ErrorCode,
    units::{GroupId, InstanceId, MemberId},
};

/// Asks for the member's assignment. The leader also sends the assignments of all members.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SyncGroupRequest {
    /// The group.
    pub group: GroupId,
    /// The generation.
    pub generation: i32,
    /// The member's id.
    pub member: MemberId,
    /// The `group.instance.id`.
    pub instance: Option<InstanceId>,
    /// The protocol type that the member expects (since version 5).
    pub protocol_type: Option<Arc<str>>,
    /// The assignor that the member expects (since version 5).
    pub protocol: Option<Arc<str>>,
    /// From the leader: the assignment of each member.
    pub assignments: Vec<(MemberId, Bytes)>,
}

/// The response to SyncGroup.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SyncGroupResponse {
    /// The error, if there is no assignment.
    pub error: Option<ErrorCode>,
    /// The protocol type.
    pub protocol_type: Option<Arc<str>>,
    /// The chosen assignor.
    pub protocol: Option<Arc<str>>,
    /// The member's assignment, encoded by the leader.
    pub assignment: Bytes,
}

impl SyncGroupResponse {
    /// A response with an error.
    pub fn refused(error: ErrorCode) -> SyncGroupResponse {
        SyncGroupResponse {
            error: Some(error),
            protocol_type: None,
            protocol: None,
            assignment: Bytes::new(),
        }
    }
}

impl Exchange for SyncGroup {
    type Request = SyncGroupRequest;
    type Response = SyncGroupResponse;

    fn refused(_: &SyncGroupRequest, error: ErrorCode) -> SyncGroupResponse {
        SyncGroupResponse::refused(error)
    }

    fn refuse(response: &mut SyncGroupResponse, error: ErrorCode) {
        *response = SyncGroupResponse::refused(error);
    }

    fn size_of_request(request: &SyncGroupRequest) -> usize {
        let assignments = request.assignments.iter().map(|(member, it)| member.as_str().len() + it.len());
        2 * PER_PARTITION + assignments.sum::<usize>()
    }

    fn size_of_response(response: &SyncGroupResponse) -> usize {
        PER_PARTITION + response.assignment.len()
    }
}

needs! {
    SyncGroup(request, rights)
    whole rights.group(Read, &request.group);
}
