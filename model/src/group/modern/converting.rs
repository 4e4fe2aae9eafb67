//! Converts a classic group to a modern group and back, without stopping its members.
//!
//! Kafka's `convertToConsumerGroup` and `convertToClassicGroup`, as far as `group.consumer.migration.policy`
//! allows. The first member with the modern protocol upgrades the group. When the last such member has left,
//! the group is downgraded, and the remaining members join again. The members keep their partitions in both
//! directions. An empty group is not converted: it is deleted, and a new group takes its name.

use alloc::{borrow::Cow, vec::Vec};

use bytes::Bytes;

use super::{
    ClassicMemberMetadata, CurrentAssignment, GroupEpoch, MemberState, ModernGroup, PartitionEpochs,
    Subscription, TargetEpoch, hash_of_topics, heartbeat::GroupUpdate,
};
use crate::{
    consumer::classic::protocol::{Assignment, Subscription as ClassicSubscription},
    controller::image::Image,
    event::{Event, GroupState, RebalanceReason},
    flat::FlatSet,
    group::{
        Coordinator, CoordinatorContext, Timer,
        classic::{ClassicGroup, ClassicMember},
        image::{AfterCommit, GroupWrite},
        record::GroupRecord,
    },
    protocol::{
        ErrorCode, NamedPartition, Response, TopicName,
        groups::{GroupProtocol, JoinGroupResponse, SyncGroupResponse},
    },
    time::Timestamp,
    units::{GroupId, TopicPartition},
};

/// The protocol type of consumers in classic groups.
pub(super) const PROTOCOL_TYPE: &str = "consumer";

impl Coordinator {
    /// The records that turn a classic group into a modern one. The group epoch continues from the
    /// generation.
    ///
    /// Refuses with `GroupIdNotFound` a group that cannot be upgraded: the policy forbids it, the members are
    /// not consumers or too many, or an assignment contains user data that a modern group could not keep.
    ///
    /// Refuses with `UnknownServerError` a group in its first rebalance: it has agreed on no assignor yet. This is a bug of
    /// Kafka, where `ConsumerGroup.fromClassicGroup` throws an exception.
    pub(super) fn upgrade<'a>(
        &self,
        id: &'a GroupId,
        classic: &ClassicGroup,
        metadata: &Image,
    ) -> Result<GroupUpdate<'a>, ErrorCode> {
        let mut next = GroupUpdate::for_new_group(id);
        if self.shard.state().is_some_and(|state| state.classic(id).is_some()) {
            next.push(GroupRecord::Classic { group: id.clone(), value: None });
        }
        if classic.members.is_empty() {
            return Ok(next);
        }
        let are_consumers = classic.protocol_type.as_deref() == Some(PROTOCOL_TYPE);
        let fits = classic.members.len() < self.settings.modern_max_size as usize;
        if !self.settings.migration.upgrades() || !are_consumers || !fits {
            return Err(ErrorCode::GroupIdNotFound);
        }
        if classic.protocol.is_none() {
            return Err(ErrorCode::UnknownServerError);
        }
        let mut standing = Vec::new();
        for (member, it) in &classic.members {
            let subscription = subscription_of(classic, it).ok_or(ErrorCode::GroupIdNotFound)?;
            let held = assignment_of(it, classic.generation, metadata).ok_or(ErrorCode::GroupIdNotFound)?;
            standing.push((member.clone(), subscription, held));
        }
        let (group, epoch) = (|| id.clone(), classic.generation);
        for (member, subscription, _) in &standing {
            let (member, value) = (member.clone(), Some(subscription.clone()));
            next.push(GroupRecord::Member { group: group(), member, value });
        }
        let metadata_hash = hash_of_topics(&next.after.topics(metadata), metadata);
        next.push(GroupRecord::Epoch { group: group(), value: Some(GroupEpoch { epoch, metadata_hash }) });
        for (member, _, held) in &standing {
            let value = Some(held.keys().copied().collect());
            next.push(GroupRecord::Target { group: group(), member: member.clone(), value });
        }
        // The time of the classic assignment is not known, so the next one can follow at once.
        let value = Some(TargetEpoch { epoch, at: Timestamp(0) });
        next.push(GroupRecord::TargetEpoch { group: group(), value });
        for (member, _, assigned) in standing {
            let (state, revoking) = (MemberState::Stable, PartitionEpochs::new());
            let value = Some(CurrentAssignment { epoch, previous: epoch, state, assigned, revoking });
            next.push(GroupRecord::Current { group: group(), member, value });
        }
        Ok(next)
    }

    /// Ends the classic state of an upgraded group. JoinGroup and SyncGroup requests that still wait fail
    /// with `RebalanceInProgress`, so that these members join the modern group.
    pub(super) fn stop_classic_group(&mut self, id: &GroupId, cx: &mut CoordinatorContext<'_>) {
        let Some(classic) = self.classic.remove(id) else { return };
        self.timers.cancel(&Timer::Join(id.clone()));
        self.timers.cancel(&Timer::Sync(id.clone()));
        if classic.members.is_empty() {
            // The modern group does not continue an empty classic group: its epochs start from the beginning.
            cx.events.push(Event::GroupStateChanged {
                group: id.clone(),
                partition: self.partition,
                coordinator: self.epoch,
                state: GroupState::Dead,
                generation: classic.generation,
                members: Vec::new(),
            });
        }
        let error = ErrorCode::RebalanceInProgress;
        for (member, it) in classic.members {
            let due = cx.now.monotonic + it.session_timeout;
            self.timers.set(due, Timer::Session(id.clone(), member.clone()));
            if let Some(waiting) = it.awaiting_join {
                let response = JoinGroupResponse::refused(error, member);
                cx.answer(waiting, Response::JoinGroup(response));
            }
            if let Some(caller) = it.awaiting_sync {
                cx.answer(caller, Response::SyncGroup(SyncGroupResponse::refused(error)));
            }
        }
    }

    /// Deletes an empty modern group, so that a classic group can take its name.
    pub(in crate::group) fn delete_empty_modern_group(
        &mut self,
        id: &GroupId,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let known = self.shard.state().and_then(|state| state.consumer(id));
        let Some(records) = known.filter(|it| it.members.is_empty()).map(|it| it.tombstones(id)) else {
            return Ok(());
        };
        self.write(None, &GroupWrite::Append { records, then: AfterCommit::Nothing }, cx)?;
        self.report_modern_group_end(id, cx);
        Ok(())
    }

    /// Whether a modern group with these members can become a classic group.
    pub(super) fn can_downgrade(&self, left: &ModernGroup) -> bool {
        let all_classic = left.members.values().all(|member| member.classic.is_some());
        let fits = left.members.len() <= self.settings.max_size as usize;
        !left.members.is_empty() && all_classic && fits && self.settings.migration.downgrades()
    }

    /// Converts a modern group to a classic one, if only members with the classic protocol are left and the
    /// policy allows it. Returns the classic group and its record.
    pub(super) fn downgrade(
        &self,
        id: &GroupId,
        left: &ModernGroup,
        metadata: &Image,
    ) -> Option<(ClassicGroup, Vec<GroupRecord>)> {
        if !self.can_downgrade(left) {
            return None;
        }
        let mut classic = ClassicGroup::new(Timestamp::default());
        classic.generation = left.epoch();
        for (member, subscription) in &left.members {
            let of = subscription.classic.clone().unwrap_or_default();
            let it = ClassicMember {
                instance: subscription.instance.clone(),
                client: subscription.client.clone(),
                host: subscription.host.clone(),
                session_timeout: of.session_timeout,
                rebalance_timeout: subscription.rebalance_timeout.unwrap_or_default(),
                protocols: of.protocols,
                // As in Kafka, also partitions that another member has not released yet.
                assignment: encode_assignment(&left.target(member), metadata),
                awaiting_join: None,
                awaiting_sync: None,
                new: false,
            };
            classic.add(member.clone(), it, &PROTOCOL_TYPE.into());
        }
        classic.protocol = classic.choose_protocol();
        classic.state = GroupState::Stable;
        let image = classic.to_metadata(&classic.assignments());
        Some((classic, [GroupRecord::Classic { group: id.clone(), value: Some(image) }].into()))
    }

    /// Starts to coordinate a downgraded group as a classic one. `rebalances` is the reason for its members
    /// to join again, if there is one.
    pub(super) fn start_classic_group(
        &mut self,
        id: &GroupId,
        mut classic: ClassicGroup,
        rebalances: Option<RebalanceReason>,
        cx: &mut CoordinatorContext<'_>,
    ) {
        self.checked_topics.remove(id);
        self.matched_topics.remove(id);
        self.reported.remove(id);
        classic.since = cx.now.wall;
        for (member, it) in &classic.members {
            self.timers.cancel(&Timer::Revocation(id.clone(), member.clone()));
            let due = cx.now.monotonic + it.session_timeout;
            self.timers.set(due, Timer::Session(id.clone(), member.clone()));
        }
        self.classic.insert(id.clone(), classic);
        match rebalances {
            Some(why) => self.begin_rebalance(id, why, cx),
            None => self.report_state(id, cx),
        }
    }
}

impl<'a> GroupUpdate<'a> {
    /// Starts from a group that does not exist yet.
    fn for_new_group(id: &'a GroupId) -> GroupUpdate<'a> {
        GroupUpdate { id, before: None, after: Cow::Owned(ModernGroup::default()), records: Vec::new() }
    }
}

/// The subscription of a classic member, for the assignor that the group has agreed on. `None` if it is malformed.
fn subscription_of(group: &ClassicGroup, member: &ClassicMember) -> Option<Subscription> {
    let agreed = member.protocols.iter().find(|it| Some(&it.name) == group.protocol.as_ref());
    let classic = ClassicSubscription::decode(&agreed.or(member.protocols.first())?.metadata)?;
    Some(Subscription {
        instance: member.instance.clone(),
        rack: classic.rack,
        client: member.client.clone(),
        host: member.host.clone(),
        topics: sorted(classic.topics),
        pattern: None,
        rebalance_timeout: Some(member.rebalance_timeout),
        assignor: None,
        classic: Some(ClassicMemberMetadata {
            session_timeout: member.session_timeout,
            protocols: member.protocols.clone(),
        }),
    })
}

/// The assignment of a classic member, in the group's generation. `None` if it is malformed or contains user
/// data.
fn assignment_of(member: &ClassicMember, epoch: i32, metadata: &Image) -> Option<PartitionEpochs> {
    if member.assignment.is_empty() {
        return Some(PartitionEpochs::new());
    }
    let assignment = Assignment::decode(&member.assignment)?;
    if assignment.user_data.is_some_and(|data| !data.is_empty()) {
        return None;
    }
    Some(by_id(&assignment.partitions, metadata).into_iter().map(|at| (at, epoch)).collect())
}

/// Sorts topics and removes duplicates.
pub(super) fn sorted(mut topics: Vec<TopicName>) -> Vec<TopicName> {
    topics.sort();
    topics.dedup();
    topics
}

/// The same partitions with topic ids instead of names. Partitions of unknown topics are left out.
pub(super) fn by_id(partitions: &[NamedPartition], metadata: &Image) -> FlatSet<TopicPartition> {
    let id = |it: &NamedPartition| Some(TopicPartition::new(metadata.topic_id(&it.topic)?, it.partition));
    partitions.iter().filter_map(id).collect()
}

/// An assignment in the encoding of the classic protocol.
pub(super) fn encode_assignment(held: &FlatSet<TopicPartition>, metadata: &Image) -> Bytes {
    let named = |at: &TopicPartition| {
        Some(NamedPartition { topic: metadata.topic(at.topic)?.name.clone(), partition: at.partition })
    };
    let mut partitions: Vec<NamedPartition> = held.iter().filter_map(named).collect();
    partitions.sort();
    Assignment { partitions, user_data: None }.encode()
}

/// Whether one of these assignors is supported by all classic members. The sender is one of them, with the assignors that
/// it had so far.
pub(super) fn supports_one_of(group: &ModernGroup, protocols: &[GroupProtocol]) -> bool {
    let knows = |member: &ClassicMemberMetadata, name| member.protocols.iter().any(|it| it.name == name);
    let members = || group.members.values().filter_map(|it| it.classic.as_ref());
    protocols.iter().any(|it| members().all(|member| knows(member, it.name.clone())))
}
