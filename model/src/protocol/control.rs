//! What the requests of a controller on ZooKeeper share: LeaderAndIsr, StopReplica and UpdateMetadata of Kafka 3.9.

use alloc::{string::String, vec::Vec};

use serde::{Deserialize, Serialize};

pub use super::api::{controlled_shutdown::*, leader_and_isr::*, stop_replica::*, update_metadata::*};
use super::{ErrorCode, TopicName};
use crate::{
    controller::record::PartitionRecord,
    units::{BrokerEpoch, LeaderEpoch, NodeId, TopicId},
};

/// The sender of a request, and the registration that it is meant for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ControlHeader {
    /// The broker that is the controller.
    pub controller: NodeId,
    /// Its controller epoch. A broker refuses requests with an older one than it has seen.
    pub controller_epoch: LeaderEpoch,
    /// The receiver's broker epoch. A broker refuses requests that are meant for an earlier registration (KIP-380).
    pub broker_epoch: BrokerEpoch,
}

/// Some partitions of a topic.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TopicStates {
    /// The topic's id.
    pub id: TopicId,
    /// Its name.
    pub name: TopicName,
    /// Its own settings. Kafka's brokers read them from ZooKeeper.
    pub config: Vec<(String, String)>,
    /// How many partitions it has.
    pub count: u32,
    /// The states of the partitions that the request is about.
    pub partitions: Vec<PartitionRecord>,
}

/// A broker's response to its controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ControlResponse {
    /// `StaleControllerEpoch` or `StaleBrokerEpoch`, if the broker has refused the request.
    pub error: Option<ErrorCode>,
}

/// The approximate size of these states on the wire, in bytes.
pub(super) fn size_of(topics: &[TopicStates]) -> usize {
    topics.iter().map(|topic| 64 * (1 + topic.partitions.len())).sum()
}
