//! ConsumerGroupDescribe, key 69: describes KIP-848 groups. KIP-848.

use alloc::{sync::Arc, vec::Vec};

use super::{ConsumerGroupDescribe, Exchange, needs};
use crate::{
    protocol::{ErrorCode, TopicName},
    units::{GroupId, InstanceId, MemberId, TopicId},
};

/// Asks for descriptions of groups.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ConsumerGroupDescribeRequest {
    /// The groups.
    pub groups: Vec<GroupId>,
}

/// A member in a description.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ConsumerGroupMember {
    /// The member's id.
    pub member: MemberId,
    /// The `group.instance.id`.
    pub instance: Option<InstanceId>,
    /// The member epoch.
    pub epoch: i32,
    /// The `client.id`.
    pub client: Arc<str>,
    /// The address of the client.
    pub host: Arc<str>,
    /// The `client.rack`.
    pub rack: Option<Arc<str>>,
    /// The names of the subscribed topics.
    pub topics: Vec<TopicName>,
    /// The regular expression for subscribed topics.
    pub pattern: Option<Arc<str>>,
    /// The partitions that the member owns, including those that it must still give up.
    pub assignment: Vec<(TopicId, TopicName, Vec<u32>)>,
    /// The partitions that the member should own: its part of the target assignment.
    pub target: Vec<(TopicId, TopicName, Vec<u32>)>,
    /// Whether the member uses the classic protocol.
    pub classic: bool,
}

/// The description of a group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ConsumerGroupDescription {
    /// The group.
    pub group: GroupId,
    /// The error, if the group cannot be described.
    pub error: Option<ErrorCode>,
    /// The state, with Kafka's name.
    pub state: &'static str,
    /// The group epoch.
    pub epoch: i32,
    /// The epoch of the target assignment.
    pub assignment_epoch: i32,
    /// The assignor.
    pub assignor: Arc<str>,
    /// The members.
    pub members: Vec<ConsumerGroupMember>,
}

/// One description for each group, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ConsumerGroupDescribeResponse {
    /// The descriptions.
    pub groups: Vec<ConsumerGroupDescription>,
}

impl Exchange for ConsumerGroupDescribe {
    type Request = ConsumerGroupDescribeRequest;
    type Response = ConsumerGroupDescribeResponse;

    fn refused(request: &ConsumerGroupDescribeRequest, error: ErrorCode) -> ConsumerGroupDescribeResponse {
        let refused = |group: &GroupId| ConsumerGroupDescription {
            group: group.clone(),
            error: Some(error),
            state: "",
            epoch: 0,
            assignment_epoch: 0,
            assignor: "".into(),
            members: Vec::new(),
        };
        ConsumerGroupDescribeResponse { groups: request.groups.iter().map(refused).collect() }
    }
}

needs! {
    ConsumerGroupDescribe(request, rights)
    each it in groups => groups: rights.group(Describe, it);
    conceal(response, sees) for described in &mut response.groups {
        let mut topics = described.members.iter().flat_map(|it| it.assignment.iter().chain(&it.target));
        if topics.any(|(_, name, _)| !sees(Describe, &Resource::topic(name))) {
            let alone = ConsumerGroupDescribeRequest { groups: [described.group.clone()].into() };
            *described = Self::refused(&alone, ErrorCode::TopicAuthorizationFailed).groups.remove(0);
        }
    };
}
