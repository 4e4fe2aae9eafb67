//! Kafka's requests and responses, as the model's own types.
//!
//! `api/` has one file for each API, and the list of them all. The simulation passes these types as values. For
//! real connections, `host/wire` converts them to Kafka's frames.

pub mod api;

// Used by all of them.
pub mod error;
pub mod field;
pub mod admin;
pub mod procedure;
pub mod rights;

// What several of them share. These modules also have the types of their APIs.
/// Creating, changing and deleting topics. A broker forwards such requests to the active controller (KIP-590).
pub mod topics {
    pub use super::api::{
        create_partitions::*, create_topics::*, delete_records::*, delete_topics::*,
        describe_topic_partitions::*, elect_leaders::*,
    };
}

pub mod configs;
pub mod groups;
pub mod consumer_group;
pub mod offsets;

/// Finding and managing groups.
pub mod group_admin {
    pub use super::api::{delete_groups::*, describe_groups::*, find_coordinator::*, list_groups::*};
}

pub mod share;
pub mod transactions;
pub mod features;
pub mod quotas;
pub mod control;

/// ACLs, the credentials of SCRAM, and the handshakes of simulated connections.
pub mod security {
    pub use super::api::{
        alter_user_scram_credentials::*, authenticate::*, create_acls::*, delete_acls::*, describe_acls::*,
        describe_user_scram_credentials::*,
    };
}

/// Where producer ids come from.
pub mod producer_ids {
    pub use super::api::{allocate_producer_ids::*, init_producer_id::*};
}

/// The metadata quorum. KIP-595. Voters replicate the log itself by Fetch.
pub mod quorum {
    pub use super::api::{
        add_raft_voter::*, begin_quorum_epoch::*, describe_quorum::*, end_quorum_epoch::*, fetch_snapshot::*,
        remove_raft_voter::*, vote::*,
    };
}

use alloc::sync::Arc;
use core::fmt;

pub use api::{
    ApiKey, Exchange, Request, Response, Variant, alter_partition, broker_heartbeat, broker_registration,
    describe_log_dirs as log_dirs, fetch, list_offsets, metadata, offset_for_leader_epoch, produce,
};
pub use error::ErrorCode;
pub use field::{Rare, Unhashed};
use serde::{Deserialize, Serialize};

use crate::units::{NodeId, TopicId, TopicPartition};

/// A topic's name. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TopicName(#[serde(with = "arc_str")] pub Arc<str>);

impl TopicName {
    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether Kafka allows this name: 1 to 249 ASCII letters, digits, `.`, `_` and `-`, but neither `.` nor
    /// `..` (`Topic.validate`).
    pub fn is_legal(&self) -> bool {
        let legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        let name = self.as_str();
        (1..=249).contains(&name.len()) && name != "." && name != ".." && name.chars().all(legal)
    }
}

impl From<&str> for TopicName {
    fn from(name: &str) -> TopicName {
        TopicName(name.into())
    }
}

impl fmt::Display for TopicName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

mod arc_str {
    use alloc::{string::String, sync::Arc};

    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(name: &Arc<str>, s: S) -> Result<S::Ok, S::Error> {
        s.serialize_str(name)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Arc<str>, D::Error> {
        Ok(String::deserialize(d)?.into())
    }
}

/// A topic in a request: by id since Produce 13 and Fetch 13 (KIP-516), by name in older versions.
///
/// The response names the topic in the same way.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TopicRef {
    /// By id.
    Id(TopicId),
    /// By name.
    Name(TopicName),
}

/// A partition in a request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartitionRef {
    /// The topic.
    pub topic: TopicRef,
    /// The partition's number, from zero.
    pub partition: u32,
}

impl From<TopicPartition> for PartitionRef {
    fn from(of: TopicPartition) -> PartitionRef {
        PartitionRef { topic: TopicRef::Id(of.topic), partition: of.partition }
    }
}

impl PartitionRef {
    /// A partition of a topic that is named, not identified by id.
    pub fn named(topic: TopicName, partition: u32) -> PartitionRef {
        PartitionRef { topic: TopicRef::Name(topic), partition }
    }

    /// Whether the topic is named.
    pub fn is_named(&self) -> bool {
        matches!(self.topic, TopicRef::Name(_))
    }

    /// The partition, if the topic is identified by id.
    pub fn by_id(&self) -> Option<TopicPartition> {
        match self.topic {
            TopicRef::Id(topic) => Some(TopicPartition::new(topic, self.partition)),
            TopicRef::Name(_) => None,
        }
    }
}

impl fmt::Display for PartitionRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.topic {
            TopicRef::Id(topic) => write!(f, "{}", TopicPartition::new(*topic, self.partition)),
            TopicRef::Name(name) => write!(f, "{name}-{}", self.partition),
        }
    }
}

/// A partition and its topic's name, as applications and groups use them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct NamedPartition {
    /// The topic's name.
    pub topic: TopicName,
    /// The partition's number, from zero.
    pub partition: u32,
}

impl fmt::Display for NamedPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

/// The current leader of a partition. An error response contains it, so that the client needs no Metadata
/// request (KIP-951).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LeaderHint {
    /// The leader, if there is one.
    pub leader: Option<NodeId>,
    /// The leader epoch.
    pub epoch: crate::units::LeaderEpoch,
}
