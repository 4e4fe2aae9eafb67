//! The groups of one partition of `__consumer_offsets`, while a broker coordinates them.
//!
//! The log has the offsets, all of a modern group, and the assignments of a classic one. Only the broker's lines tell how a
//! classic group rebalances.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use trial_model::{
    event::{Event, ForgetReason, GroupState, RebalanceReason, RemovalReason},
    group::{
        image::Groups,
        modern::record::{CurrentAssignment, MemberState},
        record::{GroupMetadata, GroupRecord},
        share::record::ShareRecord,
    },
    record::batch::Batch,
    replicated::Replicated,
    units::{GroupId, InstanceId, LeaderEpoch, MemberId, NodeId, Offset, ProducerId, TopicPartition},
};

use super::{lines::OfGroup, members::Members, metadata::Metadata, replica::marker_of};

pub struct Coordinator {
    broker: NodeId,
    partition: TopicPartition,
    pub epoch: LeaderEpoch,
    groups: BTreeMap<GroupId, Group>,
    /// The groups as the log has them, without their offsets.
    pub stored: Groups,
    /// The groups with offsets in each producer's open transaction.
    pending: BTreeMap<ProducerId, BTreeSet<GroupId>>,
    /// The partitions whose state each share group is initialising.
    initializing: BTreeMap<GroupId, BTreeSet<TopicPartition>>,
    /// The members that an expired rebalance has removed. Its timer can outlive an unload, which only the next line tells.
    unjoined: BTreeMap<GroupId, Vec<MemberId>>,
}

struct Group {
    state: GroupState,
    generation: i32,
    members: BTreeMap<MemberId, Option<InstanceId>>,
    /// What a modern group has besides: the epoch of its target assignment, and what each member has now.
    modern: Option<(i32, BTreeMap<MemberId, CurrentAssignment>)>,
    reported: Option<(GroupState, i32, Vec<MemberId>)>,
}

/// What a coordinator needs to know, and where its events go.
pub struct Around<'a> {
    pub metadata: &'a Metadata,
    pub members: &'a Members,
    pub events: &'a mut Vec<Event>,
}

/// The records of a batch, with the model's numbers in place of the ids of topics.
fn records(batch: &Batch, metadata: &Metadata) -> Vec<(Offset, GroupRecord)> {
    let numbered = |value: Bytes| Bytes::from(metadata.numbered(&value));
    let stored = batch.decode_records().map_while(Result::ok).filter(|_| !batch.is_control());
    stored
        .filter_map(|it| Some((it.offset, GroupRecord::decode(&it.key?, it.value.map(numbered).as_ref())?)))
        .collect()
}

impl Coordinator {
    /// A broker has loaded these batches.
    pub fn load(
        broker: NodeId,
        partition: TopicPartition,
        epoch: LeaderEpoch,
        log: &[Batch],
        around: &mut Around<'_>,
    ) -> Coordinator {
        let mut it = Coordinator {
            broker,
            partition,
            epoch,
            groups: BTreeMap::new(),
            stored: Groups::default(),
            pending: BTreeMap::new(),
            initializing: BTreeMap::new(),
            unjoined: BTreeMap::new(),
        };
        for batch in log {
            it.replay(batch, &mut Around { events: &mut Vec::new(), ..*around });
        }
        let (end, groups) = (log.last().map_or(Offset::ZERO, Batch::end_offset), it.groups.len() as u32);
        around.events.push(Event::CoordinatorLoaded { partition, epoch, end, groups });
        for id in it.groups.keys().cloned().collect::<Vec<_>>() {
            let standings = it.groups[&id].modern.iter().flat_map(|(_, all)| all);
            around.events.extend(standings.map(|(member, now)| it.reconciled(&id, member, now)));
        }
        it.report(around);
        it
    }

    pub fn count(&self) -> u32 {
        self.groups.len() as u32
    }

    fn group(&mut self, id: &GroupId) -> &mut Group {
        let new = || Group {
            state: GroupState::Empty,
            generation: 0,
            members: BTreeMap::new(),
            modern: None,
            reported: None,
        };
        self.groups.entry(id.clone()).or_insert_with(new)
    }

    /// Reports the groups whose state has changed.
    fn report(&mut self, around: &mut Around<'_>) {
        for (id, group) in &mut self.groups {
            if let Some((target, current)) = &group.modern {
                let has_target = |it: &MemberId| {
                    current.get(it).is_some_and(|it| (it.state, it.epoch) == (MemberState::Stable, *target))
                };
                group.state = match () {
                    () if group.members.is_empty() => GroupState::Empty,
                    () if group.generation > *target => GroupState::Assigning,
                    () if group.members.keys().all(has_target) => GroupState::Stable,
                    () => GroupState::Reconciling,
                };
            }
            let now = (group.state, group.generation, group.members.keys().cloned().collect::<Vec<_>>());
            if group.reported.replace(now.clone()).as_ref() != Some(&now) {
                let ((state, generation, members), partition, coordinator) =
                    (now, self.partition, self.epoch);
                around.events.push(Event::GroupStateChanged {
                    group: id.clone(),
                    partition,
                    coordinator,
                    state,
                    generation,
                    members,
                });
            }
        }
        self.groups.retain(|_, group| group.state != GroupState::Dead);
    }

    fn reconciled(&self, group: &GroupId, member: &MemberId, now: &CurrentAssignment) -> Event {
        let [assigned, revoking] =
            [&now.assigned, &now.revoking].map(|it| it.iter().map(|(at, epoch)| (*at, *epoch)).collect());
        let (group, member, by, coordinator) = (group.clone(), member.clone(), self.partition, self.epoch);
        Event::MemberReconciled { group, member, by, coordinator, epoch: now.epoch, assigned, revoking }
    }

    fn add(
        &mut self,
        id: &GroupId,
        member: &MemberId,
        instance: Option<InstanceId>,
        around: &mut Around<'_>,
    ) {
        let members = &self.group(id).members;
        if members.contains_key(member) {
            return;
        }
        let replaced =
            members.iter().find(|(_, it)| instance.is_some() && **it == instance).map(|it| it.0.clone());
        replaced.iter().for_each(|it| self.remove(id, it, RemovalReason::Replaced, around));
        self.group(id).members.insert(member.clone(), instance.clone());
        let node = around.members.node_of(self.broker, id, member, instance.as_ref());
        around.events.extend(node.map(|node| Event::MemberAdded {
            group: id.clone(),
            member: member.clone(),
            instance,
            node,
        }));
    }

    fn remove(&mut self, id: &GroupId, member: &MemberId, why: RemovalReason, around: &mut Around<'_>) {
        if self.group(id).members.remove(member).is_some() {
            around.events.push(Event::MemberRemoved { group: id.clone(), member: member.clone(), why });
        }
    }

    /// Takes a line about a classic group.
    pub fn hear(&mut self, id: &GroupId, said: OfGroup<'_>, around: &mut Around<'_>) {
        let unjoined = self.unjoined.remove(id).filter(|_| !matches!(said, OfGroup::WasUnloaded));
        unjoined.iter().flatten().for_each(|it| self.remove(id, it, RemovalReason::RebalanceExpired, around));
        let (state, generation) = match said {
            OfGroup::WasUnloaded => return,
            OfGroup::Removes(members, RemovalReason::RebalanceExpired) => {
                return self.unjoined.extend([(id.clone(), members.into_iter().map(Into::into).collect())]);
            }
            OfGroup::Adds(member, instance) => {
                // A classic member replaces an empty modern group, before the log says so.
                if let Some(group) =
                    self.groups.get_mut(id).filter(|it| it.modern.is_some() && it.members.is_empty())
                {
                    (group.state, group.modern) = (GroupState::Dead, None);
                    self.report(around);
                }
                return self.add(id, &member.into(), instance.map(Into::into), around);
            }
            OfGroup::Removes(members, why) => {
                return members.into_iter().for_each(|it| self.remove(id, &it.into(), why, around));
            }
            OfGroup::Rebalances(generation, why, removed) => {
                let reason = match why {
                    RebalanceReason::MemberLeft => RemovalReason::Left,
                    _ => RemovalReason::SyncExpired,
                };
                removed.into_iter().for_each(|it| self.remove(id, &it.into(), reason, around));
                around.events.push(Event::RebalanceStarted { group: id.clone(), generation, why });
                (GroupState::PreparingRebalance, generation)
            }
            OfGroup::Joined(generation) => (GroupState::CompletingRebalance, generation),
            OfGroup::Empty(generation) => (GroupState::Empty, generation),
        };
        let group = self.group(id);
        (group.state, group.generation, group.modern) = (state, generation, None);
        self.report(around);
    }

    /// The broker tells a static member its id. No line has the id of one that replaces another.
    pub fn names_member(
        &mut self,
        id: &GroupId,
        member: &MemberId,
        instance: InstanceId,
        around: &mut Around<'_>,
    ) {
        self.add(id, member, Some(instance), around);
        self.report(around);
    }

    /// The broker has appended a batch.
    pub fn appended(&mut self, batch: &Batch, around: &mut Around<'_>) {
        let records = records(batch, around.metadata);
        let classic: Vec<_> = self
            .groups
            .iter()
            .filter(|it| it.1.modern.is_none())
            .map(|(id, it)| (id.clone(), it.state, it.generation, it.members.clone()))
            .collect();
        self.replay(batch, around);
        // A classic group in memory is ahead of its record. The exception is a downgrade: only its records name the members that have left.
        for (id, state, generation, mut members) in classic {
            if let Some(group) =
                self.groups.get_mut(&id).filter(|it| it.modern.is_none() && it.state != GroupState::Dead)
            {
                for (_, record) in records.iter().filter(|(_, it)| *it.group() == id) {
                    if let GroupRecord::Member { member, value: None, .. } = record
                        && !group.members.contains_key(member)
                    {
                        members.remove(member);
                    }
                }
                (group.state, group.generation, group.members) = (state, generation, members);
            }
        }
        self.report(around);
    }

    /// A batch is committed. The assignment of a classic group counts from now on.
    pub fn committed(&mut self, batch: &Batch, around: &mut Around<'_>) {
        for (_, record) in records(batch, around.metadata) {
            if let GroupRecord::Classic { group: id, value: Some(stored) } = record
                && let Some(group) = self.groups.get_mut(&id)
                && (group.state, group.generation) == (GroupState::CompletingRebalance, stored.generation)
            {
                group.state = GroupState::Stable;
                self.report(around);
            }
        }
    }

    fn replay(&mut self, batch: &Batch, around: &mut Around<'_>) {
        let stamp = batch.header().producer.filter(|_| batch.is_transactional());
        if let Some(((result, _), stamp)) = marker_of(batch).zip(stamp) {
            let groups = self.pending.remove(&stamp.id).into_iter().flatten();
            around.events.extend(groups.map(|group| Event::PendingOffsetsEnded {
                group,
                producer: stamp.id,
                result,
            }));
        }
        for (at, record) in records(batch, around.metadata) {
            let GroupRecord::Offset { group, partition: named, value } = record else {
                self.stored.apply(at, &record);
                self.replay_group(record, around);
                continue;
            };
            let topic = value.as_ref().and_then(|it| it.topic).filter(|it| it.0 != 0);
            let Some(topic) = topic.or(around.metadata.topic_named(named.topic.as_str(), Offset(u64::MAX)))
            else {
                continue;
            };
            let partition = TopicPartition::new(topic, named.partition);
            around.events.push(match (value.map(|it| it.committed.offset), stamp) {
                (Some(offset), Some(stamp)) => {
                    self.pending.entry(stamp.id).or_default().insert(group.clone());
                    Event::OffsetPending { group, partition, offset, producer: stamp.id, epoch: stamp.epoch }
                }
                (Some(offset), None) => {
                    let (member, generation) = around.members.committer(self.broker, &group, &named, offset);
                    Event::OffsetAccepted {
                        group,
                        partition,
                        offset,
                        member,
                        generation,
                        by: self.partition,
                        coordinator: self.epoch,
                        at,
                    }
                }
                (None, _) => {
                    let why = match () {
                        () if around.members.is_deleting(self.broker) => ForgetReason::Deleted,
                        () if around.metadata.image.topic(topic).is_none() => ForgetReason::TopicDeleted,
                        () => ForgetReason::Expired,
                    };
                    Event::OffsetForgotten { group, partition, why }
                }
            });
        }
    }

    fn replay_group(&mut self, record: GroupRecord, around: &mut Around<'_>) {
        let id = record.group().clone();
        let group = self.group(&id);
        match record {
            // The lines have told of the classic group that has replaced this one.
            GroupRecord::Epoch { value: None, .. } if group.modern.is_none() && !group.members.is_empty() => {
            }
            GroupRecord::Classic { value: Some(GroupMetadata { generation, members, .. }), .. } => {
                group.state = if members.is_empty() { GroupState::Empty } else { GroupState::Stable };
                (group.generation, group.modern) = (generation, None);
                group.members = members.into_iter().map(|it| (it.member, it.instance)).collect();
            }
            GroupRecord::Classic { value: None, .. } | GroupRecord::Epoch { value: None, .. } => {
                // During a load, only the records after a tombstone count.
                let Some((.., members)) = &group.reported else { return drop(self.groups.remove(&id)) };
                // A group with members changes its protocol, and keeps its generation. An empty one ends, also if the
                // same batch begins another of its name.
                let ends = members.is_empty();
                (group.state, group.modern) = (GroupState::Dead, None);
                group.members.clear();
                if ends {
                    self.report(around);
                }
            }
            GroupRecord::Epoch { value: Some(it), .. } => {
                (group.generation, _) = (it.epoch, group.modern.get_or_insert_default());
            }
            GroupRecord::TargetEpoch { value: Some(it), .. } => {
                group.modern.get_or_insert_default().0 = it.epoch
            }
            GroupRecord::Member { member, value: Some(it), .. } => {
                group.modern.get_or_insert_default();
                self.add(&id, &member, it.instance, around);
            }
            // The record does not say why.
            GroupRecord::Member { member, value: None, .. } => drop(group.members.remove(&member)),
            GroupRecord::Current { member, value: Some(now), .. } => {
                let (target, current) = group.modern.get_or_insert_default();
                // A new group begins in epoch 1, which has no record.
                if *target == 0 && now.epoch == 1 {
                    (*target, group.generation) = (1, group.generation.max(1));
                }
                current.insert(member.clone(), now.clone());
                around.events.push(self.reconciled(&id, &member, &now));
            }
            // Only a new call adds a partition to this list. A retry writes nothing.
            GroupRecord::Share { record, .. } => {
                let ShareRecord::Partitions(listed) = *record else { return };
                let now: BTreeSet<_> = listed.iter().flat_map(|it| it.initializing.iter().copied()).collect();
                let before = self.initializing.insert(id.clone(), now.clone()).unwrap_or_default();
                let begins =
                    |partition| Event::ShareInitializing { group: id.clone(), partition, attempt: Some(1) };
                around.events.extend(now.difference(&before).copied().map(begins));
            }
            GroupRecord::Current { member, value: None, .. } => {
                drop(group.modern.as_mut().map(|it| it.1.remove(&member)))
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        group::{modern::record::GroupEpoch, share::record::StatePartitions},
        record::codec::BatchBuilder,
        time::Timestamp,
        units::TopicId,
    };

    use super::*;

    #[test]
    fn a_group_is_loaded_after_its_upgrade_and_not_after_its_deletion() {
        let (metadata, members, group) = (Metadata::default(), Members::default(), GroupId::from("billing"));
        let log = [
            GroupRecord::Classic { group: group.clone(), value: None },
            GroupRecord::Epoch {
                group: group.clone(),
                value: Some(GroupEpoch { epoch: 6, metadata_hash: 0 }),
            },
            GroupRecord::Epoch { group: group.clone(), value: None },
        ]
        .map(|record| {
            let mut batch = BatchBuilder::new();
            batch.push(Timestamp(0), Some(&record.key()), record.value().as_deref(), &[]);
            batch.build()
        });
        let generations = [2, 3].map(|end| {
            let mut around = Around { metadata: &metadata, members: &members, events: &mut Vec::new() };
            let partition = TopicPartition::new(TopicId(7), 0);
            let loaded =
                Coordinator::load(NodeId::broker(1), partition, LeaderEpoch(0), &log[..end], &mut around);
            loaded.groups.get(&group).map(|it| it.generation)
        });
        assert_eq!(generations, [Some(6), None]);
    }

    #[test]
    fn the_expired_rebalance_of_an_unloaded_group_removes_no_member() {
        let (metadata, members, group) = (Metadata::default(), Members::default(), GroupId::from("billing"));
        let left = [OfGroup::WasUnloaded, OfGroup::Empty(2)].map(|next| {
            let mut around = Around { metadata: &metadata, members: &members, events: &mut Vec::new() };
            let partition = TopicPartition::new(TopicId(7), 0);
            let mut it = Coordinator::load(NodeId::broker(1), partition, LeaderEpoch(0), &[], &mut around);
            let expires = OfGroup::Removes(vec!["m"], RemovalReason::RebalanceExpired);
            for said in [OfGroup::Adds("m", None), expires, next, OfGroup::Joined(3)] {
                it.hear(&group, said, &mut around);
            }
            it.groups[&group].members.len()
        });
        assert_eq!(left, [1, 0]);
    }

    #[test]
    fn an_initialization_begins_when_the_log_lists_its_partition_anew() {
        let (metadata, members, partition) =
            (Metadata::default(), Members::default(), TopicPartition::new(TopicId(7), 0));
        let mut around = Around { metadata: &metadata, members: &members, events: &mut Vec::new() };
        let mut coordinator =
            Coordinator::load(NodeId::broker(1), partition, LeaderEpoch(0), &[], &mut around);
        let calls = [true, true, false, true].map(|is_listed| {
            let initializing = is_listed.then_some(partition).into_iter().collect();
            let record = Box::new(ShareRecord::Partitions(Some(StatePartitions {
                initializing,
                ..StatePartitions::default()
            })));
            coordinator.replay_group(GroupRecord::Share { group: "workers".into(), record }, &mut around);
            around
                .events
                .drain(..)
                .filter(|it| matches!(it, Event::ShareInitializing { attempt: Some(1), .. }))
                .count()
        });
        assert_eq!(calls, [1, 0, 0, 1]);
    }
}
