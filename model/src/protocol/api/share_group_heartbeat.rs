//! ShareGroupHeartbeat, key 76: joins or leaves a share group, keeps the member alive, and tells it its partitions.

use alloc::{sync::Arc, vec::Vec};

use super::{Exchange, ShareGroupHeartbeat, consumer_group_heartbeat::ConsumerGroupHeartbeatResponse, needs};
use crate::{
    protocol::{ErrorCode, TopicName, Unhashed},
    units::{GroupId, MemberId},
};

/// The heartbeat of a member. A field that has not changed may be `None`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ShareGroupHeartbeatRequest {
    /// The group.
    pub group: GroupId,
    /// The id that the member has chosen.
    pub member: MemberId,
    /// The member epoch: 0 to join, -1 to leave.
    pub epoch: i32,
    /// The `client.id`.
    pub client: Arc<str>,
    /// The address of the client, if it is not a node of the cluster.
    pub host: Unhashed<Option<Arc<str>>>,
    /// The `client.rack`.
    pub rack: Option<Arc<str>>,
    /// The subscribed topics.
    pub topics: Option<Vec<TopicName>>,
}

impl Exchange for ShareGroupHeartbeat {
    type Request = ShareGroupHeartbeatRequest;
    type Response = ConsumerGroupHeartbeatResponse;

    fn refused(_: &Self::Request, error: ErrorCode) -> Self::Response {
        ConsumerGroupHeartbeatResponse::refused(error)
    }

    fn refuse(response: &mut Self::Response, error: ErrorCode) {
        *response = ConsumerGroupHeartbeatResponse::refused(error);
    }
}

needs! {
    ShareGroupHeartbeat(request, rights)
    whole rights.group(Read, &request.group);
    whole request.topics.iter().flatten().try_for_each(|name| rights.topic(Describe, name));
}
