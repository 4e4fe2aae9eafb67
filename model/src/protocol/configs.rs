//! The settings of topics, brokers and groups, in requests. KIP-226.
//!
//! Every broker can describe topics, groups, and itself. Changes are forwarded to the active controller (KIP-590).

use alloc::{string::String, vec::Vec};
use core::fmt;

use serde::{Deserialize, Serialize};

use super::{ErrorCode, TopicName};
use crate::units::{GroupId, NodeId};

pub use super::api::{alter_configs::*, describe_configs::*, incremental_alter_configs::*};

/// A topic, broker or group that has settings (Kafka: `ConfigResource`).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum ConfigOwner {
    /// One topic.
    Topic(TopicName),
    /// One broker.
    Broker(NodeId),
    /// The cluster-wide default of all brokers. In Kafka's request, this is a broker with an empty name.
    AllBrokers,
    /// One group (KIP-848).
    Group(GroupId),
}

impl fmt::Display for ConfigOwner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConfigOwner::Topic(name) => write!(f, "topic {name}"),
            ConfigOwner::Broker(node) => write!(f, "{node}"),
            ConfigOwner::AllBrokers => f.write_str("all brokers"),
            ConfigOwner::Group(group) => write!(f, "group {group}"),
        }
    }
}

/// A value and its origin.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ConfigSynonym {
    /// The key in that place. For a topic's `retention.ms`, the broker has `log.retention.ms`.
    pub key: &'static str,
    /// The value as text.
    pub value: String,
    /// The place.
    pub by: ConfigOrigin,
}

/// The origin of a value (Kafka: `ConfigSource`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ConfigOrigin {
    /// The topic's own setting.
    Topic,
    /// The configuration with which the broker was started. A value that equals Kafka's default counts as not
    /// set.
    Broker,
    /// Kafka's default.
    Default,
    /// The cluster-wide default in the metadata log. It takes precedence over [`ConfigOrigin::Broker`].
    AllBrokers,
    /// The value for one broker in the metadata log. It takes precedence over [`ConfigOrigin::AllBrokers`].
    RunningBroker,
    /// The group's own setting.
    Group,
}

/// The response to both requests that change settings: one result for each resource, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterConfigsResponse {
    /// The results.
    pub resources: Vec<(ConfigOwner, Result<(), ErrorCode>)>,
}
