//! DescribeGroups, key 15: describes classic groups. KIP-345 (static members).

use alloc::{sync::Arc, vec::Vec};

use bytes::Bytes;

use super::{DescribeGroups, Exchange, needs};
use crate::{
    protocol::ErrorCode,
    units::{GroupId, InstanceId, MemberId},
};

/// Asks for descriptions of classic groups.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeGroupsRequest {
    /// The groups.
    pub groups: Vec<GroupId>,
}

/// A member in a description.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribedMember {
    /// The member's id.
    pub member: MemberId,
    /// The `group.instance.id`.
    pub instance: Option<InstanceId>,
    /// The `client.id`.
    pub client: Arc<str>,
    /// The address of the client.
    pub host: Arc<str>,
    /// The member's subscription for the chosen assignor, as the client encoded it.
    pub metadata: Bytes,
    /// The member's assignment, as the group's leader encoded it.
    pub assignment: Bytes,
}

/// The description of a group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribedGroup {
    /// The group.
    pub group: GroupId,
    /// The error, if the group cannot be described.
    pub error: Option<ErrorCode>,
    /// The state, with Kafka's name: `Stable`; `Dead` for an unknown group.
    pub state: &'static str,
    /// The protocol type: `consumer` for consumer groups.
    pub protocol_type: Arc<str>,
    /// The chosen assignor.
    pub protocol: Arc<str>,
    /// The members.
    pub members: Vec<DescribedMember>,
}

/// One description for each group, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeGroupsResponse {
    /// The descriptions.
    pub groups: Vec<DescribedGroup>,
}

impl Exchange for DescribeGroups {
    type Request = DescribeGroupsRequest;
    type Response = DescribeGroupsResponse;

    fn refused(request: &DescribeGroupsRequest, error: ErrorCode) -> DescribeGroupsResponse {
        let refused = |group: &GroupId| DescribedGroup {
            group: group.clone(),
            error: Some(error),
            state: "",
            protocol_type: "".into(),
            protocol: "".into(),
            members: Vec::new(),
        };
        DescribeGroupsResponse { groups: request.groups.iter().map(refused).collect() }
    }
}

needs! {
    DescribeGroups(request, rights)
    each it in groups => groups: rights.group(Describe, it);
}
