//! Modern groups (KIP-848): the coordinator computes the assignment, and heartbeats carry it to the members.
//!
//! The log stores the whole state of a modern group. A change goes through three stages:
//! - The group epoch grows whenever the members, their subscriptions or their topics change.
//! - The target assignment says which partitions each member is to own. It has the group epoch that it was
//!   computed for.
//! - The current assignment says which partitions each member owns, and which it still has to revoke. It has
//!   the member's epoch. A member is reconciled when it owns its target assignment.
//!
//! In reading order:
//! - `record`: the log records of a modern group.
//! - `heartbeat`: ConsumerGroupHeartbeat, from the request to the records.
//! - `assigning`, `uniform`, `range`: the target assignment.
//! - `reconciling`: the next step of a member towards its target assignment.
//! - `patterns`: subscriptions by regular expression.
//! - `leaving`: members that leave or time out.
//! - `classic`: members that use the classic protocol in a modern group.
//! - `converting`: how a classic group becomes a modern one and back.
//! - `describing`: ConsumerGroupDescribe.

pub mod record;
pub mod assigning;
mod range;
mod uniform;
pub mod reconciling;
mod patterns;
mod heartbeat;
mod leaving;
mod converting;
mod classic;
mod describing;
#[cfg(test)]
mod tests;

use alloc::{borrow::Cow, vec::Vec};
use core::time::Duration;

use self::assigning::ServerAssignor;
pub(crate) use self::describing::undescribed;
pub use self::record::{
    ClassicMemberMetadata, CurrentAssignment, GroupEpoch, MatchingTopics, MemberState, PartitionEpochs,
    ResolvedPatterns, Subscription, TargetEpoch,
};
use super::record::GroupRecord;
use crate::{
    controller::image::Image,
    event::GroupState,
    flat::{FlatMap, FlatSet},
    protocol::{ErrorCode, TopicName, consumer_group::LEAVE_FOR_A_WHILE_EPOCH},
    time::Timestamp,
    units::{GroupId, InstanceId, MemberId, TopicId, TopicPartition},
};

/// The group epoch of a new group, and the epoch of its target assignment, which is empty. The first member with a
/// subscription raises it to 2.
pub(super) const FIRST_EPOCH: i32 = 1;

/// The state of a modern group, replayed from its records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ModernGroup {
    /// The group epoch. `None` until it has changed for the first time.
    epoch: Option<GroupEpoch>,
    /// The group epoch that the target assignment was computed for. `None` until there is one.
    target_epoch: Option<TargetEpoch>,
    members: FlatMap<MemberId, Subscription>,
    current: FlatMap<MemberId, CurrentAssignment>,
    target: FlatMap<MemberId, FlatSet<TopicPartition>>,
    resolved: ResolvedPatterns,
}

impl ModernGroup {
    /// Whether the group has an epoch or a member. Otherwise only leftovers of a deleted group are stored.
    pub fn exists(&self) -> bool {
        self.epoch.is_some() || !self.members.is_empty()
    }

    /// Whether nothing at all is stored of the group.
    pub(super) fn is_blank(&self) -> bool {
        *self == ModernGroup::default()
    }

    /// The group epoch.
    pub fn epoch(&self) -> i32 {
        self.epoch.map_or(FIRST_EPOCH, |it| it.epoch)
    }

    /// A hash of the subscribed topics as of this group epoch.
    pub fn metadata_hash(&self) -> i64 {
        self.epoch.unwrap_or_default().metadata_hash
    }

    /// The group epoch that the target assignment was computed for.
    pub fn assignment_epoch(&self) -> i32 {
        self.target_epoch.map_or(FIRST_EPOCH, |it| it.epoch)
    }

    /// Whether the coordinator may compute a new target assignment now: at most one in each `interval` (KIP-1263).
    pub(super) fn may_assign(&self, now: Timestamp, interval: Duration) -> bool {
        let at = self.target_epoch.unwrap_or_default().at;
        let interval = i64::try_from(interval.as_millis()).unwrap_or(i64::MAX);
        // Zero stands for a time that is not known.
        at.0 == 0 || interval == 0 || now.0 >= at.0.saturating_add(interval)
    }

    /// The members with their subscriptions.
    pub fn members(&self) -> &FlatMap<MemberId, Subscription> {
        &self.members
    }

    /// The current assignment of a member.
    pub fn current(&self, member: &MemberId) -> CurrentAssignment {
        self.current.get(member).cloned().unwrap_or_default()
    }

    /// The target assignment of a member.
    pub fn target(&self, member: &MemberId) -> FlatSet<TopicPartition> {
        self.target.get(member).cloned().unwrap_or_default()
    }

    /// Each member with its subscription, its current assignment and its target assignment, in one pass.
    pub fn assignments(
        &self,
    ) -> impl Iterator<
        Item = (&MemberId, &Subscription, Cow<'_, CurrentAssignment>, Cow<'_, FlatSet<TopicPartition>>),
    > {
        let (mut current, mut target) = (in_order(&self.current), in_order(&self.target));
        self.members.iter().map(move |(member, wants)| (member, wants, current(member), target(member)))
    }

    /// The regular expressions of the members, with the topics that matched when they were last resolved.
    pub fn resolved(&self) -> &ResolvedPatterns {
        &self.resolved
    }

    /// The member with this `group.instance.id`.
    pub fn instance(&self, instance: &InstanceId) -> Option<&MemberId> {
        self.members.iter().find(|(_, it)| it.instance.as_ref() == Some(instance)).map(|(id, _)| id)
    }

    /// The state as Kafka derives it: `Empty`, `Assigning`, `Reconciling` or `Stable`.
    pub fn state(&self) -> GroupState {
        if self.members.is_empty() {
            GroupState::Empty
        } else if self.epoch() > self.assignment_epoch() {
            GroupState::Assigning
        } else if !self.are_all_reconciled() {
            GroupState::Reconciling
        } else {
            GroupState::Stable
        }
    }

    /// Whether a member owns its whole target assignment.
    pub fn is_reconciled(&self, member: &MemberId) -> bool {
        self.current.get(member).is_some_and(|current| self.is_on_target(current))
    }

    /// The same for all members. Both maps have the same order, so one pass is enough.
    fn are_all_reconciled(&self) -> bool {
        let mut assignments = self.current.iter();
        self.members.keys().all(|member| {
            assignments.find(|(owner, _)| *owner == member).is_some_and(|(_, it)| self.is_on_target(it))
        })
    }

    fn is_on_target(&self, current: &CurrentAssignment) -> bool {
        current.state == MemberState::Stable && current.epoch == self.assignment_epoch()
    }

    /// The member that owns a partition or has not confirmed its revocation yet.
    pub fn owner(&self, partition: &TopicPartition) -> Option<&MemberId> {
        let owns = |it: &CurrentAssignment| {
            it.assigned.contains_key(partition) || it.revoking.contains_key(partition)
        };
        self.current.iter().find(|(_, current)| owns(current)).map(|(member, _)| member)
    }

    /// All partitions that have an owner, including those that are being revoked.
    pub fn owners(&self) -> FlatMap<TopicPartition, &MemberId> {
        let mut owners = FlatMap::new();
        for (member, current) in &self.current {
            owners.extend(current.assigned.keys().chain(current.revoking.keys()).map(|at| (*at, member)));
        }
        owners
    }

    /// The existing topics that any member is subscribed to.
    pub fn topics<'a>(&'a self, metadata: &Image) -> FlatSet<TopicName> {
        // Most members have the subscription of the member before them.
        let mut last = None;
        let differs = |it: &&'a Subscription| {
            last.replace((&it.topics, &it.pattern)) != Some((&it.topics, &it.pattern))
        };
        self.members.values().filter(differs).flat_map(|it| it.topics_in(&self.resolved, metadata)).collect()
    }

    /// The assignor that most members ask for. `None` if no member asks for one.
    ///
    /// Kafka's hash tables decide ties: `uniform` comes first, but before it comes an assignor that no member of `before`
    /// has asked for. That is the group before the update that this is computed for.
    pub(super) fn assignor(&self, before: &ModernGroup) -> Option<ServerAssignor> {
        let votes = |group: &ModernGroup, assignor: ServerAssignor| {
            group.members.values().filter(|it| it.assignor.as_deref() == Some(assignor.name())).count()
        };
        let [uniform, range] = [ServerAssignor::Uniform, ServerAssignor::Range].map(|it| votes(self, it));
        let uniform_wins = uniform > range || uniform == range && votes(before, ServerAssignor::Range) > 0;
        match uniform.max(range) {
            0 => None,
            _ if uniform_wins => Some(ServerAssignor::Uniform),
            _ => Some(ServerAssignor::Range),
        }
    }

    /// Whether a member may commit an offset.
    ///
    /// Refuses unknown members with `UnknownMemberId`. Refuses a wrong epoch with `StaleMemberEpoch`, or with
    /// `IllegalGeneration` if the member uses the classic protocol. An older epoch or generation is accepted for a
    /// partition that the member has owned since then (KIP-1251). An empty group accepts commits without a
    /// member (`epoch` below zero).
    pub fn may_commit(
        &self,
        member: &MemberId,
        epoch: i32,
        partition: Option<TopicPartition>,
    ) -> Result<(), ErrorCode> {
        if epoch < 0 && self.members.is_empty() {
            return Ok(());
        }
        let subscription = self.members.get(member).ok_or(ErrorCode::UnknownMemberId)?;
        let current = self.current(member);
        if epoch == current.epoch {
            return Ok(());
        }
        let held = |at| current.assigned.get(&at).or_else(|| current.revoking.get(&at)).copied();
        match partition.and_then(held) {
            Some(since) if epoch < current.epoch && since <= epoch => Ok(()),
            _ => Err(subscription.wrong_epoch()),
        }
    }

    /// Whether a client may read committed offsets. A request without a member needs no membership.
    ///
    /// Refuses unknown members with `UnknownMemberId`. Refuses a wrong epoch with `StaleMemberEpoch`, or with
    /// `IllegalGeneration` if the member uses the classic protocol.
    pub fn may_fetch(&self, member: Option<&MemberId>, epoch: i32) -> Result<(), ErrorCode> {
        let Some(member) = member else {
            return if epoch < 0 { Ok(()) } else { Err(ErrorCode::UnknownMemberId) };
        };
        let subscription = self.members.get(member).ok_or(ErrorCode::UnknownMemberId)?;
        if epoch == self.current(member).epoch {
            return Ok(());
        }
        Err(subscription.wrong_epoch())
    }

    /// Replays one record. Each kind replaces one part of the group's state: the group epoch, a member's
    /// subscription, the target assignment's epoch, a member's target or current assignment, or the topics of
    /// a regular expression. A tombstone removes that part.
    pub(super) fn apply(&mut self, record: &GroupRecord) {
        match record {
            GroupRecord::Epoch { value, .. } => self.epoch = *value,
            GroupRecord::TargetEpoch { value, .. } => self.target_epoch = *value,
            GroupRecord::Member { member, value, .. } => put(&mut self.members, member, value),
            GroupRecord::Target { member, value, .. } => put(&mut self.target, member, value),
            GroupRecord::Current { member, value, .. } => {
                // The log may have lost the subscription: compaction removed it in favour of a newer one, which an unclean
                // election lost. The member exists nevertheless, as in Kafka.
                if value.is_some() && !self.members.contains_key(member) {
                    self.members.insert(member.clone(), Subscription::default());
                }
                put(&mut self.current, member, value);
            }
            GroupRecord::Pattern { pattern, value, .. } => put(&mut self.resolved, pattern, value),
            GroupRecord::Offset { .. } | GroupRecord::Classic { .. } | GroupRecord::Share { .. } => {}
        }
    }

    /// Tombstones for everything that is stored of the group.
    pub(super) fn tombstones(&self, group: &GroupId) -> Vec<GroupRecord> {
        let mut records: Vec<GroupRecord> = Vec::new();
        let of = || group.clone();
        records.extend(self.current.keys().map(|it| GroupRecord::Current {
            group: of(),
            member: it.clone(),
            value: None,
        }));
        records.extend(self.target.keys().map(|it| GroupRecord::Target {
            group: of(),
            member: it.clone(),
            value: None,
        }));
        if self.target_epoch.is_some() {
            records.push(GroupRecord::TargetEpoch { group: of(), value: None });
        }
        records.extend(self.members.keys().map(|it| GroupRecord::Member {
            group: of(),
            member: it.clone(),
            value: None,
        }));
        records.extend(self.resolved.keys().map(|it| GroupRecord::Pattern {
            group: of(),
            pattern: it.clone(),
            value: None,
        }));
        if self.epoch.is_some() {
            records.push(GroupRecord::Epoch { group: of(), value: None });
        }
        records
    }
}

/// Looks up members that are asked for in ascending order. A member without an entry gets the default.
fn in_order<'a, T: Clone + Default>(all: &'a FlatMap<MemberId, T>) -> impl FnMut(&MemberId) -> Cow<'a, T> {
    let mut rest = all.iter().peekable();
    move |member| {
        while let Some((next, value)) = rest.peek().copied() {
            let order = next.cmp(member);
            if order.is_gt() {
                break;
            }
            rest.next();
            if order.is_eq() {
                return Cow::Borrowed(value);
            }
        }
        Cow::Owned(T::default())
    }
}

fn put<K: Ord + Clone, T: Clone>(all: &mut FlatMap<K, T>, of: &K, value: &Option<T>) {
    match value {
        Some(value) => {
            all.insert(of.clone(), value.clone());
        }
        None => {
            all.remove(of);
        }
    }
}

impl Subscription {
    /// The error for a commit or a fetch of offsets with a wrong epoch.
    fn wrong_epoch(&self) -> ErrorCode {
        match self.classic {
            Some(_) => ErrorCode::IllegalGeneration,
            None => ErrorCode::StaleMemberEpoch,
        }
    }

    /// The existing topics that the member is subscribed to, by name or by its regular expression.
    pub fn topics_in(&self, resolved: &ResolvedPatterns, metadata: &Image) -> FlatSet<TopicName> {
        let fitting = self.pattern.as_ref().and_then(|pattern| resolved.get(pattern));
        let named = self.topics.iter().chain(fitting.iter().flat_map(|fitting| &fitting.topics));
        named.filter(|it| metadata.topic_id(it).is_some()).cloned().collect()
    }

    /// The same topics by id.
    pub fn ids_in(&self, resolved: &ResolvedPatterns, metadata: &Image) -> FlatSet<TopicId> {
        self.topics_in(resolved, metadata).iter().filter_map(|name| metadata.topic_id(name)).collect()
    }
}

impl CurrentAssignment {
    /// Whether this is a static member that has left temporarily (epoch -2).
    pub fn has_left_temporarily(&self) -> bool {
        self.epoch == LEAVE_FOR_A_WHILE_EPOCH
    }
}

/// A hash of the topics' names, ids and partition counts. It changes when a topic is created, deleted,
/// recreated or gets more partitions.
pub(super) fn hash_of_topics(topics: &FlatSet<TopicName>, metadata: &Image) -> i64 {
    // Kafka uses XXH3. FNV-1a will do, since coordinators of different implementations never compare their
    // hashes.
    let mut hash = 0xcbf2_9ce4_8422_2325_u64;
    let mut feed = |bytes: &[u8]| {
        for byte in bytes {
            hash = (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3);
        }
    };
    let mut any = false;
    for name in topics {
        let Some(id) = metadata.topic_id(name) else { continue };
        let partitions = metadata.topic(id).map_or(0, |topic| topic.partitions.len());
        feed(name.as_str().as_bytes());
        feed(&id.0.to_be_bytes());
        feed(&(partitions as u64).to_be_bytes());
        any = true;
    }
    if any { hash.cast_signed() } else { 0 }
}
