//! A separate type for every kind of number in the protocol.
//!
//! So an offset can never be compared with an epoch. A name that ends in `end` means one past the last. A
//! range of a log is a `Range<Offset>`.

mod names;

use alloc::sync::Arc;
use core::{
    fmt,
    ops::{Add, AddAssign, Sub},
};

use serde::{Deserialize, Serialize};

use crate::printable::write_printable;

macro_rules! unit {
    ($(#[$doc:meta])* $name:ident($inner:ty)) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&self.0, f)
            }
        }
    };
}

macro_rules! counts_up {
    ($name:ident) => {
        impl $name {
            /// The next value.
            #[must_use]
            pub fn next(self) -> Self {
                Self(self.0 + 1)
            }
        }
    };
}

unit! {
    /// The position of a record in a log, from zero.
    Offset(u64)
}
unit! {
    /// A number of records.
    RecordCount(u64)
}
unit! {
    /// The term of a partition's leader, or of the quorum's leader. Every election raises it.
    LeaderEpoch(u32)
}
unit! {
    /// The version of a partition's leader and ISR. The controller raises it at every change (KIP-497).
    PartitionEpoch(u32)
}
unit! {
    /// The number of a broker's registration with the controller. A restarted broker gets a greater one
    /// (KIP-380, KIP-631).
    BrokerEpoch(u64)
}
unit! {
    /// The id of an idempotent producer, from the controller (KIP-98).
    ProducerId(u64)
}
unit! {
    /// The version of a producer id. A greater one fences the producers with smaller ones (KIP-98, KIP-360).
    ProducerEpoch(u16)
}
unit! {
    /// The id of a topic. A topic that is created again with the same name gets another id (KIP-516).
    ///
    /// This is the lower half of Kafka's UUID. The upper half is fixed.
    TopicId(u64)
}
unit! {
    /// The number that matches a response to its request on one connection.
    CorrelationId(u32)
}
unit! {
    /// The id of a broker process, new at every start (KIP-631, `IncarnationId`).
    Incarnation(u64)
}

counts_up!(Offset);
counts_up!(LeaderEpoch);
counts_up!(PartitionEpoch);
counts_up!(BrokerEpoch);
counts_up!(ProducerEpoch);
counts_up!(CorrelationId);

impl Offset {
    /// The first offset of a new log.
    pub const ZERO: Offset = Offset(0);

    /// The offset before this one, or `None` at zero.
    pub fn before(self) -> Option<Offset> {
        self.0.checked_sub(1).map(Offset)
    }
}

impl Add<RecordCount> for Offset {
    type Output = Offset;
    fn add(self, count: RecordCount) -> Offset {
        Offset(self.0 + count.0)
    }
}

impl AddAssign<RecordCount> for Offset {
    fn add_assign(&mut self, count: RecordCount) {
        self.0 += count.0;
    }
}

impl Sub for Offset {
    type Output = RecordCount;
    /// The number of records from `earlier` up to here; zero if `earlier` is not earlier.
    fn sub(self, earlier: Offset) -> RecordCount {
        RecordCount(self.0.saturating_sub(earlier.0))
    }
}

impl TopicId {
    /// `__cluster_metadata`, the log of the controllers (KIP-595: Kafka's UUID with value 1).
    pub const METADATA: TopicId = TopicId(1);
}

/// The number of a record among all records of one producer in one partition (KIP-98).
///
/// Counts from zero to `i32::MAX`, and then starts again at zero.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Sequence(pub u32);

impl Sequence {
    /// -1 on the wire: the sequence of markers, and of offsets that a group coordinator writes for a transaction.
    pub const NONE: Sequence = Sequence(u32::MAX);

    const WRAP: u64 = i32::MAX as u64 + 1;

    /// The sequence `count` records later, wrapping after `i32::MAX`.
    #[must_use]
    pub fn plus(self, count: RecordCount) -> Sequence {
        Sequence(((u64::from(self.0) + count.0) % Self::WRAP) as u32)
    }

    /// How many records `self` comes after `earlier`, counted forward across the wrap.
    pub fn since(self, earlier: Sequence) -> RecordCount {
        RecordCount((u64::from(self.0) + Self::WRAP - u64::from(earlier.0)) % Self::WRAP)
    }
}

impl fmt::Display for Sequence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

/// A broker, controller or client. This is Kafka's `node.id`. Its range tells the role.
///
/// In text formats it is serialized as its name, `"broker-2"`, in binary formats as its number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u32);

impl Serialize for NodeId {
    fn serialize<S: serde::Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        if s.is_human_readable() { s.serialize_str(self.name().as_str()) } else { s.serialize_u32(self.0) }
    }
}

impl<'de> Deserialize<'de> for NodeId {
    fn deserialize<D: serde::Deserializer<'de>>(d: D) -> Result<NodeId, D::Error> {
        if !d.is_human_readable() {
            return u32::deserialize(d).map(NodeId);
        }
        let name = alloc::string::String::deserialize(d)?;
        let (role, nth) = name.rsplit_once('-').unwrap_or_default();
        match (role, nth.parse()) {
            ("broker", Ok(nth)) => Ok(NodeId::broker(nth)),
            ("controller", Ok(nth)) => Ok(NodeId::controller(nth)),
            ("zookeeper", Ok(nth)) => Ok(NodeId::zookeeper(nth)),
            ("client", Ok(nth)) => Ok(NodeId::client(nth)),
            _ => Err(serde::de::Error::custom("expected a node, such as \"broker-2\"")),
        }
    }
}

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeRole {
    /// It stores and serves partitions.
    Broker,
    /// It is a voter of the metadata quorum, or a server of ZooKeeper.
    Controller,
    /// It is a producer, consumer or admin client.
    Client,
}

impl NodeId {
    const CONTROLLERS: u32 = 10_000;
    const ZOOKEEPERS: u32 = 19_000;
    const CLIENTS: u32 = 20_000;

    /// The `nth` broker, counted from one.
    pub const fn broker(nth: u32) -> NodeId {
        NodeId(nth)
    }

    /// The `nth` controller, counted from one.
    pub const fn controller(nth: u32) -> NodeId {
        NodeId(Self::CONTROLLERS + nth)
    }

    /// The `nth` server of ZooKeeper, counted from one. It has the role of a controller: a cluster has either.
    pub const fn zookeeper(nth: u32) -> NodeId {
        NodeId(Self::ZOOKEEPERS + nth)
    }

    /// Whether this is a server of ZooKeeper.
    #[inline]
    pub const fn is_zookeeper(self) -> bool {
        matches!(self.0, Self::ZOOKEEPERS..Self::CLIENTS)
    }

    /// The `nth` client, counted from one.
    pub const fn client(nth: u32) -> NodeId {
        NodeId(Self::CLIENTS + nth)
    }

    /// The role, from the range of the number.
    #[inline]
    pub const fn role(self) -> NodeRole {
        match self.0 {
            0..Self::CONTROLLERS => NodeRole::Broker,
            Self::CONTROLLERS..Self::CLIENTS => NodeRole::Controller,
            _ => NodeRole::Client,
        }
    }

    /// The number within the role, from one.
    #[inline]
    pub const fn nth(self) -> u32 {
        match self.role() {
            NodeRole::Broker => self.0,
            NodeRole::Controller if self.is_zookeeper() => self.0 - Self::ZOOKEEPERS,
            NodeRole::Controller => self.0 - Self::CONTROLLERS,
            NodeRole::Client => self.0 - Self::CLIENTS,
        }
    }
}

/// The id that a controller's disk gets when it is formatted (KIP-853). A controller that comes back with an empty disk has
/// another one, and so is another voter. Zero is no id: brokers and the voters of a fixed quorum have none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DirectoryId(pub u64);

impl DirectoryId {
    /// The id of a controller's disk after so many replacements. The first voters know each other's first disks.
    pub const fn of(node: NodeId, replacements: u32) -> DirectoryId {
        DirectoryId((replacements as u64) << 32 | node.0 as u64)
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name().as_str())
    }
}

/// One partition of one topic.
///
/// In text formats it is serialized as `"topic#2-0"`, in binary formats as its numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPartition {
    /// The topic.
    pub topic: TopicId,
    /// The partition's number, from zero.
    pub partition: u32,
}

impl TopicPartition {
    /// The only partition of `__cluster_metadata`.
    pub const METADATA: TopicPartition = TopicPartition { topic: TopicId::METADATA, partition: 0 };

    /// The partition `partition` of `topic`.
    pub const fn new(topic: TopicId, partition: u32) -> TopicPartition {
        TopicPartition { topic, partition }
    }

    /// Whether this is `__cluster_metadata`.
    pub fn is_metadata(self) -> bool {
        self.topic == TopicId::METADATA
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name().as_str())
    }
}

impl Serialize for TopicPartition {
    fn serialize<S: serde::Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        if s.is_human_readable() {
            s.serialize_str(self.name().as_str())
        } else {
            (self.topic, self.partition).serialize(s)
        }
    }
}

impl<'de> Deserialize<'de> for TopicPartition {
    fn deserialize<D: serde::Deserializer<'de>>(d: D) -> Result<TopicPartition, D::Error> {
        if !d.is_human_readable() {
            return <(TopicId, u32)>::deserialize(d)
                .map(|(topic, partition)| TopicPartition { topic, partition });
        }
        let name = alloc::string::String::deserialize(d)?;
        if name == "__cluster_metadata-0" {
            return Ok(TopicPartition::METADATA);
        }
        let numbers = name.strip_prefix("topic#").and_then(|rest| rest.rsplit_once('-'));
        match numbers.map(|(topic, partition)| (topic.parse(), partition.parse())) {
            Some((Ok(topic), Ok(partition))) => Ok(TopicPartition::new(TopicId(topic), partition)),
            _ => Err(serde::de::Error::custom("expected a partition, such as \"topic#2-0\"")),
        }
    }
}

/// A fraction `.0 / .1`, such as a probability. The model does not use floats, which may differ between
/// machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ratio(pub u64, pub u64);

impl Ratio {
    /// The probability of something that never happens.
    pub const NEVER: Ratio = Ratio(0, 1);
    /// The probability of something that always happens.
    pub const ALWAYS: Ratio = Ratio(1, 1);
}

/// A set of nodes in ascending order, such as an ISR or the voters of the quorum.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NodeSet(smallvec::SmallVec<NodeId, 6>);

impl NodeSet {
    /// The empty set.
    pub fn new() -> NodeSet {
        NodeSet::default()
    }

    /// Adds `node`. Returns whether it is new.
    pub fn insert(&mut self, node: NodeId) -> bool {
        match self.0.binary_search(&node) {
            Ok(_) => false,
            Err(at) => {
                self.0.insert(at, node);
                true
            }
        }
    }

    /// Removes `node`. Returns whether it was there.
    pub fn remove(&mut self, node: NodeId) -> bool {
        match self.0.binary_search(&node) {
            Ok(at) => {
                self.0.remove(at);
                true
            }
            Err(_) => false,
        }
    }

    /// Whether the set contains `node`.
    pub fn contains(&self, node: NodeId) -> bool {
        self.0.binary_search(&node).is_ok()
    }

    /// The number of nodes.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The nodes, in ascending order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = NodeId> + DoubleEndedIterator + '_ {
        self.0.iter().copied()
    }

    /// The nodes, in ascending order.
    pub fn as_slice(&self) -> &[NodeId] {
        &self.0
    }

    /// The nodes that are in either set.
    #[must_use]
    pub fn union(&self, other: &NodeSet) -> NodeSet {
        self.iter().chain(other.iter()).collect()
    }

    /// The nodes of this set that are not in `other`.
    #[must_use]
    pub fn minus(&self, other: &NodeSet) -> NodeSet {
        self.iter().filter(|n| !other.contains(*n)).collect()
    }

    /// Whether `other` contains all nodes of this set.
    pub fn is_subset(&self, other: &NodeSet) -> bool {
        self.iter().all(|n| other.contains(n))
    }

    /// This set and `node`.
    #[must_use]
    pub fn with(&self, node: NodeId) -> NodeSet {
        let mut set = self.clone();
        set.insert(node);
        set
    }

    /// This set with `node` taken out.
    #[must_use]
    pub fn without(&self, node: NodeId) -> NodeSet {
        let mut set = self.clone();
        set.remove(node);
        set
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(nodes: I) -> NodeSet {
        let mut set = NodeSet::new();
        for node in nodes {
            set.insert(node);
        }
        set
    }
}

/// Shows an ISR as Kafka does: `{1,2,3}` for brokers 1 to 3.
impl fmt::Display for NodeSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("{")?;
        for (i, node) in self.iter().enumerate() {
            if i > 0 {
                f.write_str(",")?;
            }
            write!(f, "{}", node.nth())?;
        }
        f.write_str("}")
    }
}

macro_rules! names {
    ($($(#[$doc:meta])* $name:ident)*) => { $(
        $(#[$doc])*
        /// Cheap to clone.
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub Arc<str>);

        impl $name {
            /// As text.
            pub fn as_str(&self) -> &str {
                &self.0
            }

            /// Whether the name is empty.
            pub fn is_empty(&self) -> bool {
                self.0.is_empty()
            }
        }

        impl Default for $name {
            fn default() -> Self {
                $name("".into())
            }
        }

        impl From<&str> for $name {
            fn from(text: &str) -> Self {
                $name(text.into())
            }
        }

        /// For display: control characters are replaced. [`Self::as_str`] returns the unchanged name.
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write_printable(&self.0, f)
            }
        }

        impl Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
                s.serialize_str(&self.0)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
                Ok($name(alloc::string::String::deserialize(d)?.into()))
            }
        }
    )* };
}

names! {
    /// A consumer group: `group.id`.
    GroupId
    /// A member of a group: the id that the coordinator knows. Empty for a client that is not a member yet.
    MemberId
    /// The permanent name of a static member: `group.instance.id` (KIP-345).
    InstanceId
    /// The permanent name of a transactional producer: `transactional.id` (KIP-98).
    TransactionalId
    /// Who sends a request, as ACLs write it: `User:alice`.
    Principal
    /// The name that a client gives in SASL, or the subject of its certificate: `alice`.
    UserName
    /// The address from which a client connects. In an ACL, `*` stands for all.
    HostName
    /// The name of a topic, a group or another resource, or the beginning of such names.
    ResourceName
    /// A certificate authority.
    AuthorityName
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sequence_wraps_after_i32_max() {
        let last = Sequence(i32::MAX as u32);
        assert_eq!(last.plus(RecordCount(1)), Sequence(0));
        assert_eq!(Sequence(2).since(Sequence(i32::MAX as u32)), RecordCount(3));
    }

    #[test]
    fn a_node_set_is_ordered_and_prints_as_an_isr() {
        let set: NodeSet = [NodeId::broker(3), NodeId::broker(1), NodeId::broker(3)].into_iter().collect();
        assert_eq!(std::format!("{set}"), "{1,3}");
        assert!(set.contains(NodeId::broker(3)) && !set.contains(NodeId::broker(2)));
    }

    #[test]
    fn the_number_of_a_node_gives_its_role() {
        assert_eq!(std::format!("{}", NodeId::controller(2)), "controller-2");
        assert_eq!(NodeId::client(7).role(), NodeRole::Client);
    }
}
