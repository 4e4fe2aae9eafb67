//! The members of share groups (KIP-932). Several members may read one partition, so no member waits for another: each gets
//! its new partitions with its next heartbeat.
//!
//! | file | job |
//! |---|---|
//! | `record.rs` | the records of a share group |
//! | `simple.rs` | which member reads which partitions |
//! | `heartbeat.rs` | ShareGroupHeartbeat, and members that leave |
//! | `state.rs` | how a partition gets its state at a share coordinator, and loses it |

pub mod record;
mod simple;
mod heartbeat;
mod state;

use alloc::vec::Vec;

pub(super) use self::heartbeat::ShareSettings;
use self::record::{ShareAssignment, ShareMember, ShareRecord, StatePartitions};
pub use self::state::StateChange;
use super::{
    Coordinator, CoordinatorContext,
    image::{AfterCommit, GroupWrite},
    modern::{
        FIRST_EPOCH,
        record::{GroupEpoch, TargetEpoch},
        undescribed,
    },
    record::GroupRecord,
};
use crate::{
    controller::image::Image,
    flat::{FlatMap, FlatSet},
    machine::Caller,
    protocol::{
        ErrorCode, Request, TopicName,
        consumer_group::{ConsumerGroupDescription, ConsumerGroupMember},
    },
    units::{GroupId, MemberId, TopicPartition},
};

/// A share group as its records tell it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareGroup {
    epoch: Option<GroupEpoch>,
    target_epoch: Option<TargetEpoch>,
    pub(super) members: FlatMap<MemberId, ShareMember>,
    targets: FlatMap<MemberId, FlatSet<TopicPartition>>,
    current: FlatMap<MemberId, ShareAssignment>,
    partitions: Option<StatePartitions>,
}

impl ShareGroup {
    /// Replays a record.
    pub(super) fn apply(&mut self, record: &ShareRecord) {
        fn set<T: Clone>(map: &mut FlatMap<MemberId, T>, member: &MemberId, value: Option<&T>) {
            match value {
                Some(value) => map.insert(member.clone(), value.clone()),
                None => map.remove(member),
            };
        }
        match record {
            ShareRecord::Member(member, value) => set(&mut self.members, member, value.as_ref()),
            ShareRecord::Epoch(value) => self.epoch = *value,
            ShareRecord::TargetEpoch(value) => self.target_epoch = *value,
            ShareRecord::Target(member, value) => set(&mut self.targets, member, value.as_ref()),
            ShareRecord::Current(member, value) => set(&mut self.current, member, value.as_ref()),
            ShareRecord::Partitions(value) => self.partitions = value.clone(),
        }
    }

    /// Its state in Kafka's responses.
    pub fn state(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }

    fn epoch(&self) -> i32 {
        self.epoch.map_or(FIRST_EPOCH, |it| it.epoch)
    }

    fn assignment_epoch(&self) -> i32 {
        self.target_epoch.map_or(FIRST_EPOCH, |it| it.epoch)
    }

    /// The partitions for which share coordinators have its state.
    pub fn initialized(&self) -> impl Iterator<Item = TopicPartition> {
        self.partitions.iter().flat_map(|it| it.initialized.iter().copied())
    }
}

/// The topics that these members subscribe to.
fn topics_of<'a>(members: impl Iterator<Item = &'a ShareMember>) -> FlatSet<TopicName> {
    let mut topics = FlatSet::new();
    for name in members.flat_map(|it| &it.topics) {
        if !topics.contains(name) {
            topics.insert(name.clone());
        }
    }
    topics
}

impl Coordinator {
    /// A share group as of all appended records.
    fn share_group(&self, id: &GroupId) -> Option<&ShareGroup> {
        self.shard.state()?.share(id)
    }

    /// The same, or a new one. Refuses the id of another kind of group with `GroupIdNotFound`.
    fn share_group_or<'a>(&'a self, id: &GroupId, new: &'a ShareGroup) -> Result<&'a ShareGroup, ErrorCode> {
        let is_taken = self.classic.contains_key(id) || self.simple.contains(id) || self.is_modern(id);
        self.share_group(id).or((!is_taken).then_some(new)).ok_or(ErrorCode::GroupIdNotFound)
    }

    fn write_share(
        &mut self,
        caller: Option<Caller>,
        (id, records): (&GroupId, Vec<ShareRecord>),
        then: AfterCommit,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let records =
            records.into_iter().map(|it| GroupRecord::Share { group: id.clone(), record: it.into() });
        self.write(caller, &GroupWrite::Append { records: records.collect(), then }, cx)
    }

    /// The error for a request of consumer groups that names a share group.
    pub(super) fn refusal_by_share_group(&self, request: &Request) -> Option<ErrorCode> {
        let (id, error) = match request {
            Request::JoinGroup(it) => (&it.group, ErrorCode::InconsistentGroupProtocol),
            Request::ConsumerGroupHeartbeat(it) => (&it.group, ErrorCode::GroupIdNotFound),
            Request::OffsetCommit(it) => (&it.group, ErrorCode::GroupIdNotFound),
            _ => return None,
        };
        self.share_group(id).map(|_| error)
    }

    /// Describes a share group as of its committed records. Refuses all other groups with `GroupIdNotFound`.
    pub fn describe_share(&self, id: &GroupId, metadata: &Image) -> ConsumerGroupDescription {
        if !self.active {
            return undescribed(id, ErrorCode::CoordinatorLoadInProgress);
        }
        let Some(group) = self.committed().share(id) else {
            return undescribed(id, ErrorCode::GroupIdNotFound);
        };
        let members = group.members.iter().map(|(member, it)| {
            let current = group.current.get(member).cloned().unwrap_or_default();
            let topics = current.assigned.as_slice().chunk_by(|one, next| one.topic == next.topic);
            let assignment = topics.filter_map(|partitions| {
                let (topic, numbers) = (partitions[0].topic, partitions.iter().map(|it| it.partition));
                Some((topic, metadata.topic(topic)?.name.clone(), numbers.collect()))
            });
            ConsumerGroupMember {
                member: member.clone(),
                instance: None,
                epoch: current.epoch,
                client: it.client.clone(),
                host: it.host.clone(),
                rack: it.rack.clone(),
                topics: it.topics.iter().cloned().collect(),
                pattern: None,
                assignment: assignment.collect(),
                target: Vec::new(),
                classic: false,
            }
        });
        ConsumerGroupDescription {
            group: id.clone(),
            error: None,
            state: group.state(),
            epoch: group.epoch(),
            assignment_epoch: group.assignment_epoch(),
            assignor: "simple".into(),
            members: members.collect(),
        }
    }
}
