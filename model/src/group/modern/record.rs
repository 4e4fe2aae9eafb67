//! The log records of a modern group, in Kafka's encoding.
//!
//! `ConsumerGroupMetadataValue`, `ConsumerGroupMemberMetadataValue`,
//! `ConsumerGroupTargetAssignmentMetadataValue`, `ConsumerGroupTargetAssignmentMemberValue`,
//! `ConsumerGroupCurrentMemberAssignmentValue` and `ConsumerGroupRegularExpressionValue`, each in version 0.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use bytes::Bytes;

use crate::{
    flat::{FlatMap, FlatSet},
    group::spelling::{Reader, Writer},
    protocol::{TopicName, groups::GroupProtocol},
    time::Timestamp,
    units::{InstanceId, Offset, TopicId, TopicPartition},
};

/// A member's subscription and client details.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subscription {
    /// Its `group.instance.id`.
    pub instance: Option<InstanceId>,
    /// Its `client.rack`.
    pub rack: Option<Arc<str>>,
    /// Its `client.id`.
    pub client: Arc<str>,
    /// The address it connects from.
    pub host: Arc<str>,
    /// The subscribed topics, sorted.
    pub topics: Vec<TopicName>,
    /// The subscribed regular expression.
    pub pattern: Option<Arc<str>>,
    /// How long the member may take to revoke partitions. `None`: without a limit.
    pub rebalance_timeout: Option<Duration>,
    /// The server-side assignor that the member asks for.
    pub assignor: Option<Arc<str>>,
    /// Set while the member uses the classic protocol.
    pub classic: Option<ClassicMemberMetadata>,
}

/// What a member that uses the classic protocol adds to its subscription.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClassicMemberMetadata {
    /// How long it may be silent before it is removed.
    pub session_timeout: Duration,
    /// The client-side assignors it supports, by preference, each with its subscription.
    pub protocols: Vec<GroupProtocol>,
}

/// The group epoch with the topics that it was computed for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GroupEpoch {
    /// Incremented when the members, their subscriptions or their topics change.
    pub epoch: i32,
    /// A hash of the subscribed topics. Zero if there are none.
    pub metadata_hash: i64,
}

/// The group epoch that the target assignment was computed for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TargetEpoch {
    /// The group epoch.
    pub epoch: i32,
    /// The time when the target assignment was computed (KIP-1263). Zero if it is unknown.
    pub at: Timestamp,
}

/// The progress of a member towards its target assignment. Kafka's `MemberState`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MemberState {
    /// It owns its whole target assignment.
    #[default]
    Stable,
    /// It has to revoke partitions before it moves to the next epoch.
    UnrevokedPartitions,
    /// It waits for partitions that other members have not revoked yet.
    UnreleasedPartitions,
}

/// Partitions, each with the member epoch in which the member got it (KIP-1251).
pub type PartitionEpochs = FlatMap<TopicPartition, i32>;

/// The current assignment of a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CurrentAssignment {
    /// The member epoch.
    pub epoch: i32,
    /// The previous member epoch. The member may not know the new one yet.
    pub previous: i32,
    /// The progress towards the target assignment.
    pub state: MemberState,
    /// The partitions that the member owns or was told to own.
    pub assigned: PartitionEpochs,
    /// The partitions that the member was told to revoke.
    pub revoking: PartitionEpochs,
}

/// The topics that match a regular expression.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MatchingTopics {
    /// The matching topics.
    pub topics: FlatSet<TopicName>,
    /// The end offset of the metadata that they were matched with.
    pub version: Offset,
    /// The time of the match.
    pub at: Timestamp,
}

/// Regular expressions with their matching topics.
pub type ResolvedPatterns = FlatMap<Arc<str>, MatchingTopics>;

impl MemberState {
    /// The number that stands for the state in a record.
    fn code(self) -> i8 {
        match self {
            MemberState::Stable => 0,
            MemberState::UnrevokedPartitions => 1,
            MemberState::UnreleasedPartitions => 2,
        }
    }

    fn of(code: i8) -> Option<MemberState> {
        match code {
            0 => Some(MemberState::Stable),
            1 => Some(MemberState::UnrevokedPartitions),
            2 => Some(MemberState::UnreleasedPartitions),
            _ => None,
        }
    }
}

impl GroupEpoch {
    pub(in crate::group) fn spell(self, out: &mut Writer) {
        out.i16(0);
        out.i32(self.epoch);
        let mut hash = Writer::default();
        hash.i64(self.metadata_hash);
        // Tagged fields with the default value are not written.
        let tags = [(0, hash.done())];
        out.tags(if self.metadata_hash == 0 { &[] } else { &tags });
    }

    pub(in crate::group) fn read(bytes: &[u8]) -> Option<GroupEpoch> {
        let mut from = versioned(bytes)?;
        let epoch = from.i32()?;
        let metadata_hash = match from.tagged(0)? {
            Some(mut hash) => hash.i64()?,
            None => 0,
        };
        Some(GroupEpoch { epoch, metadata_hash })
    }
}

impl Subscription {
    pub(in crate::group) fn spell(&self, out: &mut Writer) {
        out.i16(0);
        out.compact(self.instance.as_ref().map(InstanceId::as_str));
        out.compact(self.rack.as_deref());
        out.compact(Some(&self.client));
        out.compact(Some(&self.host));
        out.count(Some(self.topics.len()));
        for topic in &self.topics {
            out.compact(Some(topic.as_str()));
        }
        out.compact(self.pattern.as_deref());
        out.i32(self.rebalance_timeout.map_or(-1, millis));
        out.compact(self.assignor.as_deref());
        match &self.classic {
            Some(classic) => out.tags(&[(0, classic.spell())]),
            None => out.tags(&[]),
        }
    }

    pub(in crate::group) fn read(bytes: &Bytes) -> Option<Subscription> {
        let mut from = versioned(bytes)?;
        let instance = from.compact()?.map(InstanceId);
        let rack = from.compact()?;
        let (client, host) = (from.compact()??, from.compact()??);
        let mut topics = Vec::new();
        for _ in 0..from.count()?? {
            topics.push(TopicName(from.compact()??));
        }
        let pattern = from.compact()?;
        let rebalance_timeout = u64::try_from(from.i32()?).ok().map(Duration::from_millis);
        let assignor = from.compact()?;
        let classic = match from.tagged(0)? {
            // Kafka writes the field also if it is null.
            Some(mut of) => {
                if of.i8()? <= 0 {
                    None
                } else {
                    Some(ClassicMemberMetadata::read(of)?)
                }
            }
            None => None,
        };
        Some(Subscription {
            instance,
            rack,
            client,
            host,
            topics,
            pattern,
            rebalance_timeout,
            assignor,
            classic,
        })
    }
}

impl ClassicMemberMetadata {
    fn spell(&self) -> Vec<u8> {
        let mut out = Writer::default();
        // The field is not null.
        out.i8(1);
        out.i32(millis(self.session_timeout));
        out.count(Some(self.protocols.len()));
        for protocol in &self.protocols {
            out.compact(Some(&protocol.name));
            out.compact_bytes(&protocol.metadata);
            out.tags(&[]);
        }
        out.tags(&[]);
        out.done()
    }

    fn read(mut from: Reader<'_>) -> Option<ClassicMemberMetadata> {
        let session_timeout = Duration::from_millis(u64::try_from(from.i32()?).unwrap_or(0));
        let mut protocols = Vec::new();
        for _ in 0..from.count()?? {
            let (name, metadata) = (from.compact()??, from.compact_bytes()?);
            protocols.push(GroupProtocol { name, metadata });
            from.tagged(u32::MAX)?;
        }
        from.tagged(u32::MAX)?;
        Some(ClassicMemberMetadata { session_timeout, protocols })
    }
}

impl TargetEpoch {
    pub(in crate::group) fn spell(self, out: &mut Writer) {
        out.i16(0);
        out.i32(self.epoch);
        let mut at = Writer::default();
        at.i64(self.at.0);
        // Tagged fields with the default value are not written.
        let tags = [(0, at.done())];
        out.tags(if self.at.0 == 0 { &[] } else { &tags });
    }

    pub(in crate::group) fn read(bytes: &[u8]) -> Option<TargetEpoch> {
        let mut from = versioned(bytes)?;
        let epoch = from.i32()?;
        let at = match from.tagged(0)? {
            Some(mut at) => Timestamp(at.i64()?),
            None => Timestamp(0),
        };
        Some(TargetEpoch { epoch, at })
    }
}

/// Encodes `ConsumerGroupTargetAssignmentMemberValue`.
pub(in crate::group) fn spell_target(partitions: &FlatSet<TopicPartition>, out: &mut Writer) {
    out.i16(0);
    let held: PartitionEpochs = partitions.iter().map(|it| (*it, 0)).collect();
    spell_held(&held, false, out);
    out.tags(&[]);
}

pub(in crate::group) fn read_target(bytes: &[u8]) -> Option<FlatSet<TopicPartition>> {
    let mut from = versioned(bytes)?;
    let held = read_held(&mut from, 0)?;
    from.tagged(u32::MAX)?;
    Some(held.into_keys().collect())
}

impl CurrentAssignment {
    pub(in crate::group) fn spell(&self, out: &mut Writer) {
        out.i16(0);
        out.i32(self.epoch);
        out.i32(self.previous);
        out.i8(self.state.code());
        spell_held(&self.assigned, true, out);
        spell_held(&self.revoking, true, out);
        out.tags(&[]);
    }

    pub(in crate::group) fn read(bytes: &[u8]) -> Option<CurrentAssignment> {
        let mut from = versioned(bytes)?;
        let (epoch, previous) = (from.i32()?, from.i32()?);
        let state = MemberState::of(from.i8()?)?;
        // Records from before KIP-1251 have no epoch per partition. The member epoch takes its place.
        let assigned = read_held(&mut from, epoch)?;
        let revoking = read_held(&mut from, epoch)?;
        from.tagged(u32::MAX)?;
        Some(CurrentAssignment { epoch, previous, state, assigned, revoking })
    }
}

impl MatchingTopics {
    pub(in crate::group) fn spell(&self, out: &mut Writer) {
        out.i16(0);
        out.count(Some(self.topics.len()));
        for topic in &self.topics {
            out.compact(Some(topic.as_str()));
        }
        // Kafka stores the offset of the last metadata record. The model's `version` is one past it.
        out.i64(self.version.0.cast_signed() - 1);
        out.i64(self.at.0);
        out.tags(&[]);
    }

    pub(in crate::group) fn read(bytes: &[u8]) -> Option<MatchingTopics> {
        let mut from = versioned(bytes)?;
        let mut topics = FlatSet::new();
        for _ in 0..from.count()?? {
            topics.insert(TopicName(from.compact()??));
        }
        let version = Offset(u64::try_from(from.i64()?.checked_add(1)?).ok()?);
        let at = Timestamp(from.i64()?);
        from.tagged(u32::MAX)?;
        Some(MatchingTopics { topics, version, at })
    }
}

/// Starts to read a record of version 0. `None` for any other version.
pub(in crate::group) fn versioned(bytes: &[u8]) -> Option<Reader<'_>> {
    let mut from = Reader::new(bytes);
    (from.i16()? == 0).then_some(from)
}

/// Encodes partitions by topic, if `with_epochs` with the member epochs in which they were assigned.
pub(in crate::group) fn spell_held(held: &PartitionEpochs, with_epochs: bool, out: &mut Writer) {
    let mut topics: FlatMap<TopicId, Vec<(u32, i32)>> = FlatMap::new();
    for (at, epoch) in held {
        topics.entry(at.topic).or_default().push((at.partition, *epoch));
    }
    out.count(Some(topics.len()));
    for (topic, partitions) in topics {
        out.topic(topic);
        out.count(Some(partitions.len()));
        let mut epochs = Writer::default();
        epochs.count(Some(partitions.len()));
        for (partition, epoch) in partitions {
            out.i32(partition.cast_signed());
            epochs.i32(epoch);
        }
        let tags = [(0, epochs.done())];
        out.tags(if with_epochs { &tags } else { &[] });
    }
}

/// Decodes partitions by topic. Those without an epoch get `unknown`.
pub(in crate::group) fn read_held(from: &mut Reader<'_>, unknown: i32) -> Option<PartitionEpochs> {
    let mut held = PartitionEpochs::new();
    for _ in 0..from.count()?? {
        let topic = from.topic()?;
        let mut partitions = Vec::new();
        for _ in 0..from.count()?? {
            partitions.push(u32::try_from(from.i32()?).ok()?);
        }
        let mut epochs = from.tagged(0)?;
        if let Some(epochs) = &mut epochs {
            epochs.count()?;
        }
        for partition in partitions {
            let epoch = match &mut epochs {
                Some(epochs) => epochs.i32()?,
                None => unknown,
            };
            held.insert(TopicPartition::new(topic, partition), epoch);
        }
    }
    Some(held)
}

fn millis(of: Duration) -> i32 {
    i32::try_from(of.as_millis()).unwrap_or(i32::MAX)
}
