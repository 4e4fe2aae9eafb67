//! The state of all groups of one partition of `__consumer_offsets`, replayed from its records.

use alloc::{boxed::Box, vec::Vec};

use super::{
    modern::ModernGroup,
    record::{GroupMetadata, GroupRecord, StoredOffset},
    share::{ShareGroup, StateChange},
};
use crate::{
    flat::FlatMap,
    protocol::{ErrorCode, NamedPartition, Response},
    replicated::{Decision, Replicated},
    units::{GroupId, Offset},
};

/// The groups and committed offsets of one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Groups {
    offsets: FlatMap<GroupId, FlatMap<NamedPartition, StoredOffset>>,
    classic: FlatMap<GroupId, GroupMetadata>,
    modern: FlatMap<GroupId, ModernGroup>,
    share: FlatMap<GroupId, ShareGroup>,
}

/// A change to write to the log. The coordinator has already checked that it is allowed.
#[derive(Clone, Debug)]
pub enum GroupWrite {
    /// Stores committed offsets: one offset record per partition.
    CommitOffsets {
        /// The group that commits.
        group: GroupId,
        /// The offsets by partition.
        offsets: Vec<(NamedPartition, StoredOffset)>,
        /// What happens once the records are committed.
        then: AfterCommit,
    },
    /// Deletes committed offsets: one tombstone per partition that has an offset.
    DeleteOffsets {
        /// The group that the offsets belong to.
        group: GroupId,
        /// The partitions.
        partitions: Vec<NamedPartition>,
        /// What happens once the records are committed.
        then: AfterCommit,
    },
    /// Stores the members and assignments of a classic group.
    StoreClassicGroup {
        /// The group.
        group: GroupId,
        /// Its new record.
        image: GroupMetadata,
        /// What happens once the record is committed.
        then: AfterCommit,
    },
    /// Writes records that were already computed for a modern group. Without records, only waits for the
    /// earlier ones.
    Append {
        /// The records, in order.
        records: Vec<GroupRecord>,
        /// What happens once the records are committed.
        then: AfterCommit,
    },
    /// Deletes a group and its offsets: tombstones for everything that is stored of it.
    DeleteGroup {
        /// The group.
        group: GroupId,
        /// What happens once the records are committed.
        then: AfterCommit,
    },
}

/// What the coordinator does once the records of a write are committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AfterCommit {
    /// Sends this response to the caller.
    Respond(Response),
    /// Sends the assignments to the members of a classic group that wait for them.
    SendAssignments {
        /// The group.
        group: GroupId,
        /// The generation that the assignments belong to.
        generation: i32,
    },
    /// Asks share coordinators to change the state of a share group.
    ChangeShareState(Box<StateChange>),
    /// Nothing: no request waits for this write.
    Nothing,
}

impl AfterCommit {
    /// The response that a caller waits for.
    pub(super) fn into_response(self) -> Option<Response> {
        match self {
            AfterCommit::Respond(response) => Some(response),
            AfterCommit::ChangeShareState(change) => change.waiting.map(|(_, response)| response),
            AfterCommit::SendAssignments { .. } | AfterCommit::Nothing => None,
        }
    }
}

impl Groups {
    /// The committed offset of a group in a partition.
    pub fn offset(&self, group: &GroupId, partition: &NamedPartition) -> Option<&StoredOffset> {
        self.offsets.get(group)?.get(partition)
    }

    /// All committed offsets of a group, in order of the partitions.
    pub fn offsets(&self, group: &GroupId) -> impl Iterator<Item = (&NamedPartition, &StoredOffset)> {
        self.offsets.get(group).into_iter().flatten()
    }

    /// The stored state of a classic group.
    pub fn classic(&self, group: &GroupId) -> Option<&GroupMetadata> {
        self.classic.get(group)
    }

    /// All classic groups, in order.
    pub fn classic_groups(&self) -> impl Iterator<Item = (&GroupId, &GroupMetadata)> {
        self.classic.iter()
    }

    /// The state of a modern group.
    pub fn consumer(&self, group: &GroupId) -> Option<&ModernGroup> {
        self.modern.get(group).filter(|group| group.exists())
    }

    /// All modern groups, in order.
    pub fn consumers(&self) -> impl Iterator<Item = (&GroupId, &ModernGroup)> {
        self.modern.iter().filter(|(_, group)| group.exists())
    }

    /// The state of a share group.
    pub fn share(&self, group: &GroupId) -> Option<&ShareGroup> {
        self.share.get(group)
    }

    /// All share groups, in order.
    pub fn share_groups(&self) -> impl Iterator<Item = (&GroupId, &ShareGroup)> {
        self.share.iter()
    }

    /// The ids of all consumer groups of which anything is stored, in order. Some have only committed offsets.
    pub fn names(&self) -> Vec<GroupId> {
        let groups = self.classic.keys().chain(self.modern.keys());
        let mut names: Vec<GroupId> = self.offsets.keys().chain(groups).cloned().collect();
        names.sort();
        names.dedup();
        names
    }
}

impl Replicated for Groups {
    type Request = GroupWrite;
    type Reply = AfterCommit;
    type Record = GroupRecord;
    type Change = ();
    type Context<'a> = ();

    /// The records for a change, given the current state.
    fn decide(&self, _: &mut (), change: &GroupWrite) -> Decision<Groups> {
        match change.clone() {
            GroupWrite::CommitOffsets { group, offsets, then } => {
                let record = |(partition, value)| GroupRecord::Offset {
                    group: group.clone(),
                    partition,
                    value: Some(value),
                };
                Decision { records: offsets.into_iter().map(record).collect(), reply: then }
            }
            GroupWrite::DeleteOffsets { group, partitions, then } => {
                let known = partitions.into_iter().filter(|it| self.offset(&group, it).is_some());
                let record = |partition| GroupRecord::Offset { group: group.clone(), partition, value: None };
                Decision { records: known.map(record).collect(), reply: then }
            }
            GroupWrite::StoreClassicGroup { group, image, then } => {
                Decision { records: [GroupRecord::Classic { group, value: Some(image) }].into(), reply: then }
            }
            GroupWrite::DeleteGroup { group, then } => {
                let offsets = self.offsets(&group).map(|(partition, _)| GroupRecord::Offset {
                    group: group.clone(),
                    partition: partition.clone(),
                    value: None,
                });
                let mut records: Vec<GroupRecord> = offsets.collect();
                let modern = self.modern.get(&group);
                // Also for a group that has never had a member: it is known by its offsets, and the log may keep those.
                if self.classic.contains_key(&group) || modern.is_none() {
                    records.push(GroupRecord::Classic { group: group.clone(), value: None });
                }
                records.extend(modern.into_iter().flat_map(|modern| modern.tombstones(&group)));
                Decision { records, reply: then }
            }
            GroupWrite::Append { records, then } => Decision { records, reply: then },
        }
    }

    /// Replays one record. An offset record sets a committed offset, and its tombstone deletes the offset. A
    /// `GroupMetadata` record replaces a classic group, and its tombstone deletes the group. All other
    /// records change one part of a share group or of a modern group.
    fn apply(&mut self, _: Offset, record: &GroupRecord) {
        match record {
            GroupRecord::Offset { group, partition, value: Some(value) } => {
                self.offsets.entry(group.clone()).or_default().insert(partition.clone(), value.clone());
            }
            GroupRecord::Offset { group, partition, value: None } => {
                if let Some(of) = self.offsets.get_mut(group) {
                    of.remove(partition);
                    if of.is_empty() {
                        self.offsets.remove(group);
                    }
                }
            }
            GroupRecord::Classic { group, value: Some(value) } => {
                // A name has one group, also if a diverged log lacks the tombstones of a conversion.
                self.modern.remove(group);
                self.classic.insert(group.clone(), value.clone());
            }
            GroupRecord::Classic { group, value: None } => {
                self.classic.remove(group);
            }
            GroupRecord::Share { group, record } => {
                let share = self.share.entry(group.clone()).or_default();
                share.apply(record);
                if *share == ShareGroup::default() {
                    self.share.remove(group);
                }
            }
            _ => {
                let group = record.group();
                let modern = self.modern.entry(group.clone()).or_default();
                modern.apply(record);
                if modern.is_blank() {
                    self.modern.remove(group);
                } else {
                    self.classic.remove(group);
                }
            }
        }
    }
}

/// Maps the error of a failed append to the one that Kafka's coordinator returns to clients.
pub fn append_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::UnknownTopicOrPartition
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::NotEnoughReplicasAfterAppend
        | ErrorCode::ReplicaNotAvailable
        | ErrorCode::RequestTimedOut => ErrorCode::CoordinatorNotAvailable,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => ErrorCode::UnknownServerError,
        other => other,
    }
}
