//! ConsumerGroupHeartbeat, key 68: keeps a member of a KIP-848 group alive, and returns its assignment.
//! KIP-848, KIP-1082 (members choose their ids).

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use super::{ConsumerGroupHeartbeat, Exchange, needs};
use crate::{
    protocol::{ErrorCode, TopicName, Unhashed, consumer_group::TopicPartitions},
    units::{GroupId, InstanceId, MemberId},
};

/// A heartbeat. Optional fields are `None` if they have not changed since the last heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ConsumerGroupHeartbeatRequest {
    /// The group.
    pub group: GroupId,
    /// The member's id. Since version 1 the member chooses it (KIP-1082). In version 0 it is empty at first,
    /// and the coordinator chooses it.
    pub member: MemberId,
    /// The member epoch, or one of the constants above.
    pub epoch: i32,
    /// The `client.id`.
    pub client: Arc<str>,
    /// The address of the client, if it is not a node of the cluster. ConsumerGroupDescribe reports it.
    pub host: Unhashed<Option<Arc<str>>>,
    /// The `group.instance.id`.
    pub instance: Option<InstanceId>,
    /// The `client.rack`.
    pub rack: Option<Arc<str>>,
    /// How long the member may take to give up partitions.
    pub rebalance_timeout: Option<Duration>,
    /// The names of the subscribed topics.
    pub topics: Option<Vec<TopicName>>,
    /// A regular expression for subscribed topics. The coordinator applies it.
    pub pattern: Option<Arc<str>>,
    /// `group.remote.assignor`
    pub assignor: Option<Arc<str>>,
    /// The partitions that the member owns.
    pub owned: Option<TopicPartitions>,
}

/// The response to a heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ConsumerGroupHeartbeatResponse {
    /// The error, if the member was refused.
    pub error: Option<ErrorCode>,
    /// The member's id.
    pub member: Option<MemberId>,
    /// The member's new epoch.
    pub epoch: i32,
    /// The interval until the next heartbeat.
    pub interval: Duration,
    /// The partitions that the member should own, if they have changed.
    pub assignment: Option<TopicPartitions>,
}

impl ConsumerGroupHeartbeatResponse {
    /// A response with an error.
    pub fn refused(error: ErrorCode) -> ConsumerGroupHeartbeatResponse {
        ConsumerGroupHeartbeatResponse {
            error: Some(error),
            member: None,
            epoch: 0,
            interval: Duration::ZERO,
            assignment: None,
        }
    }
}

impl Exchange for ConsumerGroupHeartbeat {
    type Request = ConsumerGroupHeartbeatRequest;
    type Response = ConsumerGroupHeartbeatResponse;

    fn refused(_: &ConsumerGroupHeartbeatRequest, error: ErrorCode) -> ConsumerGroupHeartbeatResponse {
        ConsumerGroupHeartbeatResponse::refused(error)
    }

    fn refuse(response: &mut ConsumerGroupHeartbeatResponse, error: ErrorCode) {
        *response = ConsumerGroupHeartbeatResponse::refused(error);
    }
}

needs! {
    ConsumerGroupHeartbeat(request, rights)
    whole rights.group(Read, &request.group);
    whole request.topics.iter().flatten().try_for_each(|name| rights.topic(Describe, name));
}
