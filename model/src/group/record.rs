//! The records of `__consumer_offsets`, in Kafka's encoding.
//!
//! The key names the kind of record and what it is about. A record without a value is a tombstone: it deletes
//! what earlier records with the same key have stored. Other tools and real brokers can read the topic. Records
//! of an unknown kind or version are skipped, as in Kafka. The newest version of each kind is the one that Kafka
//! 4.3 knows; older ones are read, too.

use alloc::{boxed::Box, sync::Arc, vec::Vec};
use core::time::Duration;

use bytes::Bytes;

use super::{
    modern::record::{
        CurrentAssignment, GroupEpoch, MatchingTopics, Subscription, TargetEpoch, read_target, spell_target,
    },
    share::record::ShareRecord,
    spelling::{Reader, Writer},
};
use crate::{
    flat::FlatSet,
    protocol::{NamedPartition, TopicName, offsets::CommittedOffset},
    time::Timestamp,
    units::{GroupId, InstanceId, LeaderEpoch, MemberId, Offset, TopicId, TopicPartition},
};

/// A record of `__consumer_offsets`. `value: None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupRecord {
    /// `OffsetCommitValue`: a group's committed offset in a partition.
    Offset {
        /// The group.
        group: GroupId,
        /// The partition.
        partition: NamedPartition,
        /// The committed offset.
        value: Option<StoredOffset>,
    },
    /// `GroupMetadataValue`: the generation, members and assignments of a classic group.
    Classic {
        /// The group.
        group: GroupId,
        /// Its state after the last assignment.
        value: Option<GroupMetadata>,
    },
    /// `ConsumerGroupMetadataValue`: the group epoch of a modern group.
    Epoch {
        /// The group.
        group: GroupId,
        /// Its epoch.
        value: Option<GroupEpoch>,
    },
    /// `ConsumerGroupMemberMetadataValue`: a member of a modern group and its subscription.
    Member {
        /// The group.
        group: GroupId,
        /// The member.
        member: MemberId,
        /// Its subscription and client details.
        value: Option<Subscription>,
    },
    /// `ConsumerGroupTargetAssignmentMetadataValue`: the epoch of a modern group's target assignment.
    TargetEpoch {
        /// The group.
        group: GroupId,
        /// The group epoch that the target assignment was computed for, and when.
        value: Option<TargetEpoch>,
    },
    /// `ConsumerGroupTargetAssignmentMemberValue`: the partitions that a member of a modern group is to own.
    Target {
        /// The group.
        group: GroupId,
        /// The member.
        member: MemberId,
        /// Its target assignment.
        value: Option<FlatSet<TopicPartition>>,
    },
    /// `ConsumerGroupCurrentMemberAssignmentValue`: the partitions that a member of a modern group owns now.
    Current {
        /// The group.
        group: GroupId,
        /// The member.
        member: MemberId,
        /// Its member epoch, and the partitions that it owns or has to revoke.
        value: Option<CurrentAssignment>,
    },
    /// `ConsumerGroupRegularExpressionValue`: the topics that match a regular expression in a modern group.
    Pattern {
        /// The group.
        group: GroupId,
        /// The regular expression.
        pattern: Arc<str>,
        /// The matching topics.
        value: Option<MatchingTopics>,
    },
    /// One of the records of a share group.
    Share {
        /// The group.
        group: GroupId,
        /// The record.
        record: Box<ShareRecord>,
    },
}

/// A committed offset as stored in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredOffset {
    /// The offset, its leader epoch and the client's metadata.
    pub committed: CommittedOffset,
    /// The time of the commit.
    pub at: Timestamp,
    /// The expiry time that an old client asked for (before KIP-211). `None`: `offsets.retention.minutes`
    /// applies.
    pub expires: Option<Timestamp>,
    /// The topic's id at the time of the commit. `None` in records from before Kafka 4.1, and in those with an
    /// expiry time. A topic that is deleted and created again has another id.
    pub topic: Option<TopicId>,
}

impl StoredOffset {
    /// False if the client has committed a negative number, which stands for no offset.
    pub fn has_offset(&self) -> bool {
        self.committed.offset.0.cast_signed() >= 0
    }
}

/// A classic group as stored in the log, as of its last assignment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupMetadata {
    /// The kind of group, `consumer` for consumers.
    pub protocol_type: Arc<str>,
    /// The generation.
    pub generation: i32,
    /// The agreed assignor. `None` for an empty group.
    pub protocol: Option<Arc<str>>,
    /// The member that computed the assignment.
    pub leader: Option<MemberId>,
    /// The time of the last change of state. -1 if unknown.
    pub since: Timestamp,
    /// The members with their assignments.
    pub members: Vec<MemberMetadata>,
}

/// A member of a classic group as stored in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberMetadata {
    /// The member id.
    pub member: MemberId,
    /// Its `group.instance.id`.
    pub instance: Option<InstanceId>,
    /// Its `client.id`.
    pub client: Arc<str>,
    /// The address it connects from.
    pub host: Arc<str>,
    /// How long a rebalance waits for it to join again.
    pub rebalance_timeout: Duration,
    /// How long it may be silent before it is removed.
    pub session_timeout: Duration,
    /// Its subscription for the agreed assignor.
    pub subscription: Bytes,
    /// Its assignment, as the leader encoded it.
    pub assignment: Bytes,
}

const OFFSET_KEY: i16 = 1;
const OFFSET_VALUE: i16 = 4;
/// The only version of `OffsetCommitValue` with a field for the expiry time.
const EXPIRING_OFFSET_VALUE: i16 = 1;
const GROUP_KEY: i16 = 2;
const GROUP_VALUE: i16 = 3;
/// `OffsetCommitValue` and `GroupMetadataValue` are flexible since this version (KIP-482).
const FLEXIBLE: i16 = 4;
const EPOCH_KEY: i16 = 3;
const MEMBER_KEY: i16 = 5;
const TARGET_EPOCH_KEY: i16 = 6;
const TARGET_KEY: i16 = 7;
const CURRENT_KEY: i16 = 8;
const PATTERN_KEY: i16 = 16;

impl GroupRecord {
    /// The group that the record is about.
    pub fn group(&self) -> &GroupId {
        match self {
            GroupRecord::Offset { group, .. }
            | GroupRecord::Classic { group, .. }
            | GroupRecord::Epoch { group, .. }
            | GroupRecord::Member { group, .. }
            | GroupRecord::TargetEpoch { group, .. }
            | GroupRecord::Target { group, .. }
            | GroupRecord::Current { group, .. }
            | GroupRecord::Pattern { group, .. }
            | GroupRecord::Share { group, .. } => group,
        }
    }

    /// The encoded key.
    pub fn key(&self) -> Vec<u8> {
        let mut out = Writer::default();
        match self {
            GroupRecord::Offset { group, partition, .. } => {
                out.i16(OFFSET_KEY);
                out.string(group.as_str());
                out.string(partition.topic.as_str());
                out.i32(partition.partition.cast_signed());
            }
            GroupRecord::Classic { group, .. } => {
                out.i16(GROUP_KEY);
                out.string(group.as_str());
            }
            GroupRecord::Epoch { group, .. } => {
                out.i16(EPOCH_KEY);
                out.string(group.as_str());
            }
            GroupRecord::TargetEpoch { group, .. } => {
                out.i16(TARGET_EPOCH_KEY);
                out.string(group.as_str());
            }
            GroupRecord::Member { group, member, .. } => {
                spell_member_key(MEMBER_KEY, group, member, &mut out)
            }
            GroupRecord::Target { group, member, .. } => {
                spell_member_key(TARGET_KEY, group, member, &mut out)
            }
            GroupRecord::Current { group, member, .. } => {
                spell_member_key(CURRENT_KEY, group, member, &mut out);
            }
            GroupRecord::Pattern { group, pattern, .. } => {
                out.i16(PATTERN_KEY);
                out.string(group.as_str());
                out.string(pattern);
            }
            GroupRecord::Share { group, record } => record.spell_key(group, &mut out),
        }
        out.done()
    }

    /// The encoded value. `None` for a tombstone.
    pub fn value(&self) -> Option<Vec<u8>> {
        let mut out = Writer::default();
        match self {
            GroupRecord::Offset { value, .. } => spell_offset(value.as_ref()?, &mut out),
            GroupRecord::Classic { value, .. } => spell_classic(value.as_ref()?, &mut out),
            GroupRecord::Epoch { value, .. } => (*value)?.spell(&mut out),
            GroupRecord::Member { value, .. } => value.as_ref()?.spell(&mut out),
            GroupRecord::TargetEpoch { value, .. } => (*value)?.spell(&mut out),
            GroupRecord::Target { value, .. } => spell_target(value.as_ref()?, &mut out),
            GroupRecord::Current { value, .. } => value.as_ref()?.spell(&mut out),
            GroupRecord::Pattern { value, .. } => value.as_ref()?.spell(&mut out),
            GroupRecord::Share { record, .. } => record.spell_value(&mut out)?,
        }
        Some(out.done())
    }

    /// Decodes a record. `None` if its kind or version is unknown, or if it is malformed.
    pub fn decode(key: &[u8], value: Option<&Bytes>) -> Option<GroupRecord> {
        let mut key = Reader::new(key);
        match key.i16()? {
            0 | OFFSET_KEY => {
                let group = GroupId(key.string()?);
                let topic = TopicName(key.string()?);
                let partition = NamedPartition { topic, partition: u32::try_from(key.i32()?).ok()? };
                Some(GroupRecord::Offset { group, partition, value: read(value, |it| read_offset(it))? })
            }
            GROUP_KEY => {
                let group = GroupId(key.string()?);
                Some(GroupRecord::Classic { group, value: read(value, read_classic)? })
            }
            EPOCH_KEY => {
                let group = GroupId(key.string()?);
                Some(GroupRecord::Epoch { group, value: read(value, |it| GroupEpoch::read(it))? })
            }
            TARGET_EPOCH_KEY => {
                let group = GroupId(key.string()?);
                Some(GroupRecord::TargetEpoch { group, value: read(value, |it| TargetEpoch::read(it))? })
            }
            MEMBER_KEY => {
                let (group, member) = (GroupId(key.string()?), MemberId(key.string()?));
                Some(GroupRecord::Member { group, member, value: read(value, Subscription::read)? })
            }
            TARGET_KEY => {
                let (group, member) = (GroupId(key.string()?), MemberId(key.string()?));
                Some(GroupRecord::Target { group, member, value: read(value, |it| read_target(it))? })
            }
            CURRENT_KEY => {
                let (group, member) = (GroupId(key.string()?), MemberId(key.string()?));
                Some(GroupRecord::Current {
                    group,
                    member,
                    value: read(value, |it| CurrentAssignment::read(it))?,
                })
            }
            PATTERN_KEY => {
                let (group, pattern) = (GroupId(key.string()?), key.string()?);
                Some(GroupRecord::Pattern {
                    group,
                    pattern,
                    value: read(value, |it| MatchingTopics::read(it))?,
                })
            }
            kind => {
                let (group, record) = ShareRecord::decode(kind, &mut key, value.map(|it| &it[..]))?;
                Some(GroupRecord::Share { group, record: Box::new(record) })
            }
        }
    }
}

/// Decodes a value with `read`. `Some(None)` for a tombstone, `None` for a malformed value.
fn read<T>(value: Option<&Bytes>, read: impl Fn(&Bytes) -> Option<T>) -> Option<Option<T>> {
    match value {
        Some(value) => Some(Some(read(value)?)),
        None => Some(None),
    }
}

fn spell_member_key(kind: i16, group: &GroupId, member: &MemberId, out: &mut Writer) {
    out.i16(kind);
    out.string(group.as_str());
    out.string(member.as_str());
}

fn spell_offset(value: &StoredOffset, out: &mut Writer) {
    let offset = value.committed.offset.0.cast_signed();
    if let Some(expires) = value.expires {
        out.i16(EXPIRING_OFFSET_VALUE);
        out.i64(offset);
        out.string(&value.committed.metadata);
        out.i64(value.at.0);
        return out.i64(expires.0);
    }
    out.i16(OFFSET_VALUE);
    out.i64(offset);
    out.i32(value.committed.epoch.map_or(-1, |epoch| epoch.0.cast_signed()));
    out.compact(Some(&value.committed.metadata));
    out.i64(value.at.0);
    match value.topic {
        Some(topic) => {
            let mut id = Writer::default();
            id.topic(topic);
            out.tags(&[(0, id.done())]);
        }
        None => out.tags(&[]),
    }
}

fn read_offset(bytes: &[u8]) -> Option<StoredOffset> {
    let mut from = Reader::new(bytes);
    let version = from.i16()?;
    if !(0..=OFFSET_VALUE).contains(&version) {
        return None;
    }
    let flexible = version >= FLEXIBLE;
    let offset = Offset(from.i64()?.cast_unsigned());
    let epoch = if version >= 3 { from.i32()? } else { -1 };
    let metadata = if flexible { from.compact()?? } else { from.string()? };
    let at = Timestamp(from.i64()?);
    // Clients that leave the expiry to the broker send -1 (KAFKA-4682).
    let expires = match version {
        EXPIRING_OFFSET_VALUE => Some(Timestamp(from.i64()?)).filter(|at| at.0 >= 0),
        _ => None,
    };
    let topic = if flexible { from.tagged(0)?.and_then(|mut id| id.topic()) } else { None };
    let epoch = u32::try_from(epoch).ok().map(LeaderEpoch);
    Some(StoredOffset { committed: CommittedOffset { offset, epoch, metadata }, at, expires, topic })
}

fn spell_classic(value: &GroupMetadata, out: &mut Writer) {
    out.i16(GROUP_VALUE);
    out.string(&value.protocol_type);
    out.i32(value.generation);
    out.nullable(value.protocol.as_deref());
    out.nullable(value.leader.as_ref().map(MemberId::as_str));
    out.i64(value.since.0);
    out.i32(value.members.len() as i32);
    for member in &value.members {
        out.string(member.member.as_str());
        out.nullable(member.instance.as_ref().map(InstanceId::as_str));
        out.string(&member.client);
        out.string(&member.host);
        out.i32(millis(member.rebalance_timeout));
        out.i32(millis(member.session_timeout));
        out.bytes(&member.subscription);
        out.bytes(&member.assignment);
    }
}

fn read_classic(bytes: &Bytes) -> Option<GroupMetadata> {
    let mut from = Reader::new(bytes);
    let version = from.i16()?;
    if !(0..=FLEXIBLE).contains(&version) {
        return None;
    }
    let flexible = version >= FLEXIBLE;
    let nullable = |from: &mut Reader<'_>| if flexible { from.compact() } else { from.nullable() };
    let bytes = |from: &mut Reader<'_>| if flexible { from.compact_bytes() } else { from.bytes() };
    let protocol_type = nullable(&mut from)??;
    let generation = from.i32()?;
    let protocol = nullable(&mut from)?;
    let leader = nullable(&mut from)?.map(MemberId);
    let since = Timestamp(if version >= 2 { from.i64()? } else { -1 });
    let count = if flexible { from.count()?? } else { usize::try_from(from.i32()?).unwrap_or(0) };
    let mut members = Vec::new();
    for _ in 0..count {
        let member = MemberId(nullable(&mut from)??);
        let instance = if version >= 3 { nullable(&mut from)?.map(InstanceId) } else { None };
        let (client, host) = (nullable(&mut from)??, nullable(&mut from)??);
        let rebalance = if version >= 1 { Some(from.i32()?) } else { None };
        let session_timeout = duration(from.i32()?);
        members.push(MemberMetadata {
            member,
            instance,
            client,
            host,
            rebalance_timeout: rebalance.map_or(session_timeout, duration),
            session_timeout,
            subscription: bytes(&mut from)?,
            assignment: bytes(&mut from)?,
        });
        if flexible {
            from.tagged(u32::MAX)?;
        }
    }
    if flexible {
        from.tagged(u32::MAX)?;
    }
    Some(GroupMetadata { protocol_type, generation, protocol, leader, since, members })
}

fn millis(of: Duration) -> i32 {
    i32::try_from(of.as_millis()).unwrap_or(i32::MAX)
}

fn duration(millis: i32) -> Duration {
    Duration::from_millis(u64::try_from(millis).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    fn offset(expires: Option<i64>) -> GroupRecord {
        GroupRecord::Offset {
            group: "billing".into(),
            partition: NamedPartition { topic: "orders".into(), partition: 3 },
            value: Some(StoredOffset {
                committed: CommittedOffset {
                    offset: Offset(1226),
                    epoch: expires.is_none().then_some(LeaderEpoch(4)),
                    metadata: "noted".into(),
                },
                at: Timestamp(1_000),
                expires: expires.map(Timestamp),
                topic: expires.is_none().then_some(TopicId(7)),
            }),
        }
    }

    fn classic() -> GroupRecord {
        let member = MemberMetadata {
            member: "c1-0001".into(),
            instance: Some("till-1".into()),
            client: "c1".into(),
            host: "/10.0.0.1".into(),
            rebalance_timeout: Duration::from_millis(300_000),
            session_timeout: Duration::from_millis(45_000),
            subscription: Bytes::from_static(b"what it reads"),
            assignment: Bytes::from_static(b"what it got"),
        };
        GroupRecord::Classic {
            group: "billing".into(),
            value: Some(GroupMetadata {
                protocol_type: "consumer".into(),
                generation: 7,
                protocol: Some("range".into()),
                leader: Some("c1-0001".into()),
                since: Timestamp(99),
                members: vec![member],
            }),
        }
    }

    /// One record of each kind for modern groups.
    fn consumer() -> Vec<GroupRecord> {
        use crate::{
            group::modern::{ClassicMemberMetadata, MemberState},
            protocol::groups::GroupProtocol,
            units::TopicId,
        };
        let (group, member): (GroupId, MemberId) = ("billing".into(), "m1".into());
        let at = |topic, partition| TopicPartition::new(TopicId(topic), partition);
        let subscription = Subscription {
            instance: Some("till-1".into()),
            rack: None,
            client: "c1".into(),
            host: "/c1".into(),
            topics: vec!["orders".into()],
            pattern: Some("aud.*".into()),
            rebalance_timeout: Some(Duration::from_millis(300_000)),
            assignor: Some("uniform".into()),
            classic: Some(ClassicMemberMetadata {
                session_timeout: Duration::from_millis(45_000),
                protocols: vec![GroupProtocol {
                    name: "range".into(),
                    metadata: Bytes::from_static(b"what"),
                }],
            }),
        };
        let current = CurrentAssignment {
            epoch: 7,
            previous: 6,
            state: MemberState::UnreleasedPartitions,
            assigned: [(at(7, 0), 5), (at(7, 3), 7), (at(9, 1), 2)].into(),
            revoking: [(at(7, 4), 6)].into(),
        };
        let target = [at(7, 0), at(7, 3)].into();
        let topics = ["audit".into(), "audits".into()].into();
        let fits = MatchingTopics { topics, version: Offset(44), at: Timestamp(1_000) };
        vec![
            GroupRecord::Epoch {
                group: group.clone(),
                value: Some(GroupEpoch { epoch: 7, metadata_hash: -5 }),
            },
            GroupRecord::Member { group: group.clone(), member: member.clone(), value: Some(subscription) },
            GroupRecord::TargetEpoch {
                group: group.clone(),
                value: Some(TargetEpoch { epoch: 7, at: Timestamp(1_000) }),
            },
            GroupRecord::Target { group: group.clone(), member: member.clone(), value: Some(target) },
            GroupRecord::Current { group: group.clone(), member, value: Some(current) },
            GroupRecord::Pattern { group, pattern: "aud.*".into(), value: Some(fits) },
        ]
    }

    #[test]
    fn records_of_modern_groups_have_kafkas_encoding() {
        let records = consumer();
        assert_eq!(records[0].key(), b"\x00\x03\x00\x07billing");
        let epoch = records[0].value().expect("the record has a value");
        assert_eq!(epoch, b"\x00\x00\x00\x00\x00\x07\x01\x00\x08\xff\xff\xff\xff\xff\xff\xff\xfb");
        assert_eq!(records[4].key(), b"\x00\x08\x00\x07billing\x00\x02m1");
        let target = records[3].value().expect("the record has a value");
        // One topic by its UUID, with two partitions.
        let expected = b"\x00\x00\x02\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x07\x03\0\0\0\0\0\0\0\x03\x00\x00";
        assert_eq!(target, expected);
        assert_eq!(records[5].key(), b"\x00\x10\x00\x07billing\x00\x05aud.*");
        let fits = records[5].value().expect("the record has a value");
        // Two topics, then the offset of the last metadata record, then the time of the match.
        assert_eq!(fits[..16], *b"\x00\x00\x03\x06audit\x07audits");
        assert_eq!(fits[16..], *b"\0\0\0\0\0\0\0\x2b\0\0\0\0\0\0\x03\xe8\x00");
    }

    fn again(record: &GroupRecord) -> Option<GroupRecord> {
        GroupRecord::decode(&record.key(), record.value().map(Bytes::from).as_ref())
    }

    #[test]
    fn every_record_survives_encoding_and_decoding() {
        let forgotten = GroupRecord::Classic { group: "billing".into(), value: None };
        let known = [offset(None), offset(Some(5_000)), classic(), forgotten];
        for record in known.into_iter().chain(consumer()) {
            assert_eq!(again(&record).as_ref(), Some(&record));
        }
    }

    #[test]
    fn an_offset_record_has_kafkas_encoding() {
        let record = offset(None);
        assert_eq!(record.key(), b"\x00\x01\x00\x07billing\x00\x06orders\x00\x00\x00\x03");
        let value = record.value().expect("the record has a value");
        assert_eq!(value[..14], *b"\x00\x04\x00\x00\x00\x00\x00\x00\x04\xca\x00\x00\x00\x04");
        assert_eq!(value[14..28], *b"\x06noted\x00\x00\x00\x00\x00\x00\x03\xe8");
        // One tagged field: tag 0 with the 16 bytes of the topic's id.
        assert_eq!(value[28..], *b"\x01\x00\x10\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x07");
    }

    #[test]
    fn records_of_earlier_and_later_versions_are_read() {
        // Version 3 of `OffsetCommitValue`, which Kafka wrote before 4.1, has no topic id.
        let key = offset(None).key();
        let value =
            Bytes::from_static(b"\0\x03\0\0\0\0\0\0\x04\xca\0\0\0\x04\0\x05noted\0\0\0\0\0\0\x03\xe8");
        let Some(GroupRecord::Offset { value: Some(read), .. }) = GroupRecord::decode(&key, Some(&value))
        else {
            panic!("version 3 can be read")
        };
        assert_eq!((read.committed.offset, read.committed.epoch), (Offset(1226), Some(LeaderEpoch(4))));
        assert_eq!((&*read.committed.metadata, read.topic, read.expires), ("noted", None, None));
        // Version 4 of `GroupMetadataValue` is flexible. Kafka 4.3 reads it and writes version 3.
        let mut out = Writer::default();
        out.i16(4);
        out.compact(Some("consumer"));
        out.i32(7);
        out.compact(Some("range"));
        out.compact(Some("c1-0001"));
        out.i64(99);
        out.count(Some(1));
        for text in ["c1-0001", "till-1", "c1", "/10.0.0.1"] {
            out.compact(Some(text));
        }
        out.i32(300_000);
        out.i32(45_000);
        out.compact_bytes(b"what it reads");
        out.compact_bytes(b"what it got");
        out.tags(&[]);
        out.tags(&[]);
        let value = Bytes::from(out.done());
        assert_eq!(GroupRecord::decode(&classic().key(), Some(&value)), Some(classic()));
    }

    #[test]
    fn truncated_records_are_not_decoded() {
        for record in [offset(None), classic()].into_iter().chain(consumer()) {
            let (key, value) = (record.key(), Bytes::from(record.value().expect("the record has a value")));
            for end in 0..key.len() {
                assert_eq!(GroupRecord::decode(&key[..end], Some(&value)), None);
            }
            for end in 0..value.len() {
                assert_eq!(GroupRecord::decode(&key, Some(&value.slice(..end))), None);
            }
        }
        assert_eq!(GroupRecord::decode(b"\x00\x63what a later version wrote", None), None);
    }
}
