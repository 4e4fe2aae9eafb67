//! Heartbeat, key 12: keeps a member of a classic group alive. KIP-345 (static members).

use super::{Exchange, Heartbeat, needs};
use crate::{
    protocol::ErrorCode,
    units::{GroupId, InstanceId, MemberId},
};

/// A heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HeartbeatRequest {
    /// The group.
    pub group: GroupId,
    /// The generation.
    pub generation: i32,
    /// The member's id.
    pub member: MemberId,
    /// The `group.instance.id`.
    pub instance: Option<InstanceId>,
}

/// The response to a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct HeartbeatResponse {
    /// `RebalanceInProgress` if the member must join again. Other errors mean that it is no longer a member.
    pub error: Option<ErrorCode>,
}

impl Exchange for Heartbeat {
    type Request = HeartbeatRequest;
    type Response = HeartbeatResponse;

    fn refused(_: &HeartbeatRequest, error: ErrorCode) -> HeartbeatResponse {
        HeartbeatResponse { error: Some(error) }
    }
}

needs! {
    Heartbeat(request, rights)
    whole rights.group(Read, &request.group);
}
