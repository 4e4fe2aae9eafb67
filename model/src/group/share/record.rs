//! The six records of a share group in `__consumer_offsets`, in Kafka's encoding.

use alloc::{sync::Arc, vec::Vec};

use crate::{
    flat::{FlatMap, FlatSet},
    group::{
        modern::record::{
            GroupEpoch, TargetEpoch, read_held, read_target, spell_held, spell_target, versioned,
        },
        spelling::{Reader, Writer},
    },
    protocol::TopicName,
    units::{GroupId, MemberId, TopicId, TopicPartition},
};

/// A record of a share group. A value of `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShareRecord {
    /// `ShareGroupMemberMetadataValue`: a member and its subscription.
    Member(MemberId, Option<ShareMember>),
    /// `ShareGroupMetadataValue`: the group epoch.
    Epoch(Option<GroupEpoch>),
    /// `ShareGroupTargetAssignmentMetadataValue`: the epoch of the target assignment.
    TargetEpoch(Option<TargetEpoch>),
    /// `ShareGroupTargetAssignmentMemberValue`: the partitions that a member is to read.
    Target(MemberId, Option<FlatSet<TopicPartition>>),
    /// `ShareGroupCurrentMemberAssignmentValue`: the partitions that a member was told.
    Current(MemberId, Option<ShareAssignment>),
    /// `ShareGroupStatePartitionMetadataValue`: the partitions for which share coordinators have state.
    Partitions(Option<StatePartitions>),
}

/// A member of a share group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareMember {
    /// Its `client.rack`.
    pub rack: Option<Arc<str>>,
    /// Its `client.id`.
    pub client: Arc<str>,
    /// The address it connects from.
    pub host: Arc<str>,
    /// The subscribed topics.
    pub topics: FlatSet<TopicName>,
}

/// What a member was told last.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareAssignment {
    /// The member epoch.
    pub epoch: i32,
    /// The one before. The member may have missed a response.
    pub previous: i32,
    /// Its partitions.
    pub assigned: FlatSet<TopicPartition>,
}

/// The partitions of a group by what share coordinators have of them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StatePartitions {
    /// The names of the topics.
    pub names: FlatMap<TopicId, TopicName>,
    /// Their first state is being written.
    pub initializing: FlatSet<TopicPartition>,
    /// They have a state. Only these are assigned.
    pub initialized: FlatSet<TopicPartition>,
    /// The topics whose state is being deleted.
    pub deleting: FlatSet<TopicId>,
}

const MEMBER_KEY: i16 = 10;
const EPOCH_KEY: i16 = 11;
const TARGET_EPOCH_KEY: i16 = 12;
const TARGET_KEY: i16 = 13;
const CURRENT_KEY: i16 = 14;
const PARTITIONS_KEY: i16 = 15;

impl ShareRecord {
    pub(in crate::group) fn spell_key(&self, group: &GroupId, out: &mut Writer) {
        let (kind, member) = match self {
            ShareRecord::Member(member, _) => (MEMBER_KEY, Some(member)),
            ShareRecord::Epoch(_) => (EPOCH_KEY, None),
            ShareRecord::TargetEpoch(_) => (TARGET_EPOCH_KEY, None),
            ShareRecord::Target(member, _) => (TARGET_KEY, Some(member)),
            ShareRecord::Current(member, _) => (CURRENT_KEY, Some(member)),
            ShareRecord::Partitions(_) => (PARTITIONS_KEY, None),
        };
        out.i16(kind);
        out.string(group.as_str());
        member.into_iter().for_each(|it| out.string(it.as_str()));
    }

    /// `None` for a tombstone.
    pub(in crate::group) fn spell_value(&self, out: &mut Writer) -> Option<()> {
        match self {
            ShareRecord::TargetEpoch(value) => return value.map(|it| it.spell(out)),
            ShareRecord::Target(_, value) => return value.as_ref().map(|it| spell_target(it, out)),
            _ => out.i16(0),
        }
        match self {
            ShareRecord::Member(_, Some(it)) => {
                [it.rack.as_deref(), Some(&it.client), Some(&it.host)]
                    .into_iter()
                    .for_each(|it| out.compact(it));
                out.count(Some(it.topics.len()));
                it.topics.iter().for_each(|name| out.compact(Some(name.as_str())));
            }
            ShareRecord::Epoch(Some(it)) => {
                out.i32(it.epoch);
                out.i64(it.metadata_hash);
            }
            ShareRecord::Current(_, Some(it)) => {
                out.i32(it.epoch);
                out.i32(it.previous);
                // A member of a share group is always stable.
                out.i8(0);
                spell_held(&it.assigned.iter().map(|it| (*it, 0)).collect(), false, out);
            }
            ShareRecord::Partitions(Some(it)) => it.spell(out),
            _ => return None,
        }
        out.tags(&[]);
        Some(())
    }

    /// Decodes a record whose key has been read up to its kind. `None` if it is no such record.
    pub(in crate::group) fn decode(
        kind: i16,
        key: &mut Reader<'_>,
        value: Option<&[u8]>,
    ) -> Option<(GroupId, ShareRecord)> {
        fn read<T>(value: Option<&[u8]>, read: impl Fn(&[u8]) -> Option<T>) -> Option<Option<T>> {
            value.map_or(Some(None), |it| read(it).map(Some))
        }
        let group = GroupId(key.string()?);
        let record = match kind {
            MEMBER_KEY => ShareRecord::Member(MemberId(key.string()?), read(value, read_member)?),
            EPOCH_KEY => ShareRecord::Epoch(read(value, read_epoch)?),
            TARGET_EPOCH_KEY => ShareRecord::TargetEpoch(read(value, TargetEpoch::read)?),
            TARGET_KEY => ShareRecord::Target(MemberId(key.string()?), read(value, read_target)?),
            CURRENT_KEY => ShareRecord::Current(MemberId(key.string()?), read(value, read_assignment)?),
            PARTITIONS_KEY => ShareRecord::Partitions(read(value, StatePartitions::read)?),
            _ => return None,
        };
        Some((group, record))
    }
}

fn read_member(bytes: &[u8]) -> Option<ShareMember> {
    let mut from = versioned(bytes)?;
    let (rack, client, host) = (from.compact()?, from.compact()??, from.compact()??);
    let topics = (0..from.count()??).map(|_| Some(TopicName(from.compact()??))).collect::<Option<_>>()?;
    Some(ShareMember { rack, client, host, topics })
}

fn read_epoch(bytes: &[u8]) -> Option<GroupEpoch> {
    let mut from = versioned(bytes)?;
    Some(GroupEpoch { epoch: from.i32()?, metadata_hash: from.i64()? })
}

fn read_assignment(bytes: &[u8]) -> Option<ShareAssignment> {
    let mut from = versioned(bytes)?;
    let (epoch, previous, _state) = (from.i32()?, from.i32()?, from.i8()?);
    Some(ShareAssignment { epoch, previous, assigned: read_held(&mut from, 0)?.into_keys().collect() })
}

impl StatePartitions {
    fn spell(&self, out: &mut Writer) {
        let spell_topic = |topic: TopicId, out: &mut Writer| {
            out.topic(topic);
            out.compact(Some(self.names.get(&topic).map_or("", TopicName::as_str)));
        };
        for partitions in [&self.initializing, &self.initialized] {
            let topics: Vec<_> =
                partitions.as_slice().chunk_by(|one, next| one.topic == next.topic).collect();
            out.count(Some(topics.len()));
            for partitions in topics {
                spell_topic(partitions[0].topic, out);
                out.count(Some(partitions.len()));
                partitions.iter().for_each(|it| out.i32(it.partition.cast_signed()));
                out.tags(&[]);
            }
        }
        out.count(Some(self.deleting.len()));
        for topic in &self.deleting {
            spell_topic(*topic, out);
            out.tags(&[]);
        }
    }

    fn read(bytes: &[u8]) -> Option<StatePartitions> {
        let (mut from, mut read) = (versioned(bytes)?, StatePartitions::default());
        for mut partitions in [Some(&mut read.initializing), Some(&mut read.initialized), None] {
            for _ in 0..from.count()?? {
                let topic = from.topic()?;
                read.names.insert(topic, TopicName(from.compact()??));
                match &mut partitions {
                    Some(partitions) => {
                        for _ in 0..from.count()?? {
                            partitions.insert(TopicPartition::new(topic, u32::try_from(from.i32()?).ok()?));
                        }
                    }
                    None => drop(read.deleting.insert(topic)),
                }
                from.tagged(u32::MAX)?;
            }
        }
        Some(read)
    }

    /// The record of these partitions. It has no names of other topics.
    pub(super) fn record(mut self) -> ShareRecord {
        let partitions = self.initializing.iter().chain(&self.initialized);
        let topics: FlatSet<TopicId> =
            partitions.map(|it| it.topic).chain(self.deleting.iter().copied()).collect();
        self.names.retain(|topic, _| topics.contains(topic));
        ShareRecord::Partitions(Some(self))
    }

    /// Forgets the partitions of a topic, and returns them.
    pub(super) fn take_topic(&mut self, topic: TopicId) -> FlatSet<TopicPartition> {
        let all = self.initializing.iter().chain(&self.initialized);
        let taken: FlatSet<TopicPartition> = all.filter(|it| it.topic == topic).copied().collect();
        for partition in &taken {
            self.initializing.remove(partition);
            self.initialized.remove(partition);
        }
        taken
    }
}
