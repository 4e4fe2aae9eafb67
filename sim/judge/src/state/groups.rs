//! The consumer groups, as the events of coordinators and members describe them.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashSet;
use trial_model::{
    event::{Event, GroupState, MembershipEnd},
    time::Instant,
    units::{GroupId, InstanceId, LeaderEpoch, MemberId, NodeId, Offset, ProducerId, TopicPartition},
};

use super::{Lookup, PerNodePartition};

mod progress;

pub use progress::{Commit, GroupProgress, SentCommit};

/// How many generations of a group are remembered with their members.
const ROSTERS: usize = 8;

/// The state of a member of a modern group (KIP-848).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ModernMember {
    /// The member.
    pub member: MemberId,
    /// The member epoch.
    pub epoch: i32,
    /// The partitions that it owns, is assigned, or has to revoke, each with the member epoch in which it was
    /// assigned.
    pub held: Vec<(TopicPartition, i32)>,
}

/// A group, according to its newest coordinator.
#[derive(Clone, Debug)]
pub struct Group {
    /// The group id.
    pub id: GroupId,
    /// The partition of the offsets topic that the group belongs to, with the coordinator's leader epoch and broker.
    pub coordinator: (TopicPartition, LeaderEpoch, NodeId),
    /// The group's state.
    pub state: GroupState,
    /// A later state that a coordinator has reported before its registration.
    pub(crate) unseen_state: Option<(NodeId, GroupState)>,
    /// Its generation, or the group epoch of a modern group.
    pub generation: i32,
    /// When a coordinator last changed the generation, other than by loading the group.
    pub(crate) rebalanced_at: Instant,
    /// The current members.
    pub members: Vec<MemberId>,
    /// The client of each member, as far as it is known.
    pub nodes: Vec<(MemberId, NodeId)>,
    /// The member for each `group.instance.id`, in the order of joining.
    pub instances: Vec<Instance>,
    /// All members of stable generations. Their membership is in the coordinator's log.
    pub written: Vec<MemberId>,
    /// The members of the newest generations, by coordinator. Two coordinators that do not know of each other may use
    /// the same generation for different members.
    pub(crate) rosters: Vec<(LeaderEpoch, i32, Vec<MemberId>)>,
    /// When the group entered its state.
    pub since: Instant,
    /// When the assignment of each generation was computed. After a coordinator has lost records, a generation number
    /// can be used again.
    assigned_at: BTreeMap<i32, Instant>,
    /// The same for the generations before the group was deleted. They return if the record of the deletion is lost.
    assigned_before_deletion: BTreeMap<i32, Instant>,
    /// The last generation whose leader was asked for an assignment, and when.
    led: (i32, Instant),
    /// The newest generation that was ever stable.
    pub settled: i32,
    /// The states of the members, if it is a modern group. Empty for a classic one.
    pub standings: Vec<ModernMember>,
    /// The generation in which it last became a classic group that had to rebalance.
    pub(crate) downgraded_in: Option<i32>,
    /// The progress in each partition.
    pub progress: Vec<GroupProgress>,
    /// The index in `progress` for each partition.
    places: Lookup<TopicPartition, u32>,
}

/// A static member, with its `group.instance.id`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instance {
    /// The `group.instance.id`.
    pub name: InstanceId,
    /// The member id.
    pub member: MemberId,
    /// When it joined.
    pub at: Instant,
}

/// The partitions that a client owns as a member.
#[derive(Clone, Debug)]
pub struct OwnedPartitions {
    /// The client.
    pub node: NodeId,
    /// The group.
    pub group: GroupId,
    /// The member id.
    pub member: MemberId,
    /// The generation or member epoch.
    pub generation: i32,
    /// The partitions.
    pub partitions: Vec<TopicPartition>,
    /// Since when it owns them.
    pub since: Instant,
    /// Whether a classic group has had a generation without this member since it got the partitions.
    pub missed_generation: bool,
}

/// A coordinator: a broker that leads a partition of `__consumer_offsets` or `__transaction_state`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CoordinatorState {
    /// The partition.
    pub partition: TopicPartition,
    /// The leader epoch.
    pub epoch: LeaderEpoch,
    /// The broker.
    pub node: NodeId,
    /// When it stopped being the coordinator. `None` if it still is.
    pub until: Option<Instant>,
}

/// The state of all groups.
#[derive(Clone, Debug, Default)]
pub struct Groups {
    /// All groups, in the order in which they were first mentioned.
    pub all: Vec<Group>,
    /// The index of each group in `all`.
    index: Lookup<GroupId, usize>,
    /// The partitions that each client owns.
    pub owners: Vec<OwnedPartitions>,
    /// The index of each client in `owners`.
    owner_index: Lookup<NodeId, usize>,
    /// The clients that own each partition, in any group.
    holders: Lookup<TopicPartition, Vec<NodeId>>,
    /// All coordinators of groups and transactions, current and former.
    pub hosted: Vec<CoordinatorState>,
    /// For each group, the member that was last made leader and computes assignments, and when.
    pub leaders: Vec<(GroupId, NodeId, Instant)>,
    /// When each client first learned of a partition, and the leader epoch that it knows.
    pub heard: PerNodePartition<(Instant, LeaderEpoch)>,
    /// Whether any client's position was ever moved elsewhere than to the committed offset.
    moves: bool,
    /// Clients that have left their group on their own, or were refused for good.
    pub left: Vec<NodeId>,
    /// Offsets that count once the transaction of their producer is committed.
    pending: Vec<PendingOffset>,
    /// The offsets that a mirror has translated, by group and number of the partition.
    translated: BTreeSet<(GroupId, u32, Offset)>,
}

#[derive(Clone, Debug)]
struct PendingOffset {
    producer: ProducerId,
    group: GroupId,
    partition: TopicPartition,
    offset: Offset,
    /// The index of the first commit whose record is later in the log.
    later: Option<usize>,
}

impl Groups {
    /// The group with this id.
    pub fn group(&self, id: &GroupId) -> Option<&Group> {
        self.all.get(*self.index.get(id)?)
    }

    fn group_mut(&mut self, id: &GroupId) -> Option<&mut Group> {
        self.all.get_mut(*self.index.get(id)?)
    }

    /// The group with this id. It is new if no event has mentioned it before.
    fn mentioned(&mut self, id: &GroupId, now: Instant) -> &mut Group {
        let at = self.index.get(id).copied().unwrap_or_else(|| {
            self.index.insert(id.clone(), self.all.len());
            self.all.push(new_group(id.clone(), now));
            self.all.len() - 1
        });
        &mut self.all[at]
    }

    /// Whether another coordinator has taken over a partition of the offsets topic since `epoch`.
    pub fn is_former(&self, by: TopicPartition, epoch: LeaderEpoch) -> bool {
        self.hosted.iter().any(|it| it.partition == by && it.epoch > epoch)
    }

    /// Whether a coordinator of this epoch has ended since `since`.
    pub(crate) fn was_restarted(&self, by: TopicPartition, epoch: LeaderEpoch, since: Instant) -> bool {
        self.hosted.iter().any(|it| (it.partition, it.epoch) == (by, epoch) && it.until >= Some(since))
    }

    /// The partitions that a client owns.
    pub fn owner(&self, node: NodeId) -> Option<&OwnedPartitions> {
        self.owners.get(*self.owner_index.get(&node)?)
    }

    /// The clients that own a partition as members of a group, in the order in which they reported it.
    pub fn holders<'a>(
        &'a self,
        group: &'a GroupId,
        of: TopicPartition,
    ) -> impl Iterator<Item = &'a OwnedPartitions> {
        let all = self.holders.get(&of).into_iter().flatten();
        all.filter_map(|node| self.owner(*node)).filter(move |owner| owner.group == *group)
    }

    /// The partition of a coordinator on `node` has a marker of this producer, and had no offsets of its transaction.
    pub(super) fn nothing_pending(&mut self, node: NodeId, by: TopicPartition, producer: ProducerId) {
        // A former coordinator that takes a marker late lacks the offsets that its successor has.
        let own = self.hosted.iter().rfind(|it| it.node == node && it.partition == by);
        if own.is_some_and(|own| self.is_former(by, own.epoch)) {
            return;
        }
        let groups = &self.all;
        let is_here = |id: &GroupId| groups.iter().any(|group| group.id == *id && group.coordinator.0 == by);
        self.pending.retain(|pending| pending.producer != producer || !is_here(&pending.group));
    }

    /// A client owns nothing any more.
    fn disown(&mut self, node: NodeId) {
        let Some(at) = self.owner_index.remove(&node) else { return };
        self.owner_index.values_mut().filter(|later| **later > at).for_each(|later| *later -= 1);
        for partition in self.owners.remove(at).partitions {
            if let Some(holders) = self.holders.get_mut(&partition) {
                holders.retain(|holder| *holder != node);
            }
        }
    }

    /// A process has ended. It owns nothing and coordinates nothing any more.
    pub fn stopped(&mut self, now: Instant, node: NodeId) {
        self.disown(node);
        self.left.retain(|it| *it != node);
        for hosted in self.hosted.iter_mut().filter(|it| it.node == node && it.until.is_none()) {
            hosted.until = Some(now);
        }
        for progress in self.all.iter_mut().flat_map(|group| &mut group.progress) {
            progress.asked.retain(|(asker, _)| *asker != node);
        }
    }

    /// Takes an event of an unregistered coordinator, which is not applied.
    pub(super) fn note_unseen(&mut self, node: NodeId, event: &Event) {
        if let Event::GroupStateChanged { group, state, .. } = event
            && let Some(group) = self.group_mut(group)
        {
            group.unseen_state = Some((node, *state));
        }
    }

    /// Processes an event about groups.
    pub fn apply(&mut self, now: Instant, node: NodeId, event: &Event) {
        match event {
            Event::CoordinatorLoaded { partition, epoch, .. }
            | Event::ShareCoordinatorLoaded { partition, epoch, .. }
            | Event::TransactionsLoaded { partition, epoch, .. } => {
                self.hosted.push(CoordinatorState {
                    partition: *partition,
                    epoch: *epoch,
                    node,
                    until: None,
                });
            }
            Event::CoordinatorUnloaded { partition, epoch }
            | Event::ShareCoordinatorUnloaded { partition, epoch }
            | Event::TransactionsUnloaded { partition, epoch } => {
                let this = |it: &&mut CoordinatorState| {
                    it.partition == *partition && it.epoch == *epoch && it.node == node && it.until.is_none()
                };
                self.hosted.iter_mut().filter(this).for_each(|it| it.until = Some(now));
            }
            Event::GroupStateChanged { .. } => self.state_changed(now, node, event),
            Event::MemberReconciled { .. } => self.reconciled(now, event),
            Event::MemberAdded { group, member, node, instance } => {
                let group = self.mentioned(group, now);
                group.nodes.push((member.clone(), *node));
                if let Some(instance) = instance {
                    group.instances.push(Instance {
                        name: instance.clone(),
                        member: member.clone(),
                        at: now,
                    });
                }
            }
            Event::PartitionsOwned { group, member, generation, partitions, .. } => {
                self.disown(node);
                if let Some(known) =
                    self.group_mut(group).filter(|it| !it.is_modern() && !partitions.is_empty())
                    && (known.state, known.generation) == (GroupState::Stable, *generation)
                {
                    known.settled = known.settled.max(*generation);
                }
                for partition in partitions {
                    self.holders.entry(*partition).or_default().push(node);
                }
                self.owner_index.insert(node, self.owners.len());
                self.owners.push(OwnedPartitions {
                    node,
                    group: group.clone(),
                    member: member.clone(),
                    generation: *generation,
                    partitions: partitions.clone(),
                    since: now,
                    missed_generation: false,
                });
            }
            Event::MembershipLost {
                why: MembershipEnd::Left | MembershipEnd::InstanceFenced | MembershipEnd::Refused,
                ..
            } => self.left.push(node),
            Event::MetadataLearned { partition, epoch, .. } => {
                self.heard.entry(node, *partition).get_or_insert((now, *epoch)).1 = *epoch;
            }
            Event::GroupJoined { group, member, generation, leads } => {
                if *leads {
                    self.leaders.retain(|(known, ..)| known != group);
                    self.leaders.push((group.clone(), node, now));
                    if let Some(known) = self.group_mut(group).filter(|known| known.led.0 < *generation) {
                        known.led = (*generation, now);
                    }
                }
                self.left.retain(|it| *it != node);
                // In a modern group, members learn only what the coordinator has committed to its log.
                if let Some(known) = self.group_mut(group).filter(|known| known.is_modern()) {
                    // A late response may still name an epoch of a deleted group with this name. And a replaced
                    // coordinator may have made it a classic group, whose generations begin before they are written.
                    let is_of_former =
                        known.rosters.iter().any(|it| it.0 < known.coordinator.1 && it.1 == *generation);
                    if *generation <= known.generation
                        || known.assigned_before_deletion.is_empty() && !is_of_former
                    {
                        known.settled = known.settled.max(*generation);
                    }
                    if !known.written.contains(member) {
                        known.written.push(member.clone());
                    }
                }
                let is_classic = self.group(group).is_some_and(|known| !known.is_modern());
                // The member keeps its partitions in the new generation unless it is told otherwise.
                if let Some(owner) = self.owners.iter_mut().find(|it| it.node == node && it.group == *group) {
                    owner.missed_generation |= is_classic && *generation > owner.generation + 1;
                    (owner.member, owner.generation) = (member.clone(), *generation);
                }
            }
            _ => self.progress(now, node, event),
        }
    }

    fn state_changed(&mut self, now: Instant, node: NodeId, event: &Event) {
        let Event::GroupStateChanged { group, partition, coordinator, state, generation, members } = event
        else {
            return;
        };
        let group = self.mentioned(group, now);
        if !matches!(state, GroupState::Empty | GroupState::PreparingRebalance | GroupState::Dead) {
            group.rosters.retain(|(by, number, _)| (by, number) != (coordinator, generation));
            group.rosters.truncate(ROSTERS - 1);
            group.rosters.insert(0, (*coordinator, *generation, members.clone()));
        }
        if group.coordinator.1 > *coordinator && group.coordinator.0 == *partition {
            return;
        }
        let by = (*partition, *coordinator, node);
        let makes = group.coordinator == by
            && (group.state, group.generation) == (GroupState::CompletingRebalance, *generation);
        // Kafka also loads an assignment that is not committed. It counts once a member has it.
        let is_only_loaded = group.coordinator != by
            && matches!(group.state, GroupState::PreparingRebalance | GroupState::CompletingRebalance);
        if std::mem::replace(&mut group.coordinator, by) == by && group.generation != *generation {
            group.rebalanced_at = now;
        }
        match state {
            GroupState::Stable => group.became_stable(now, *generation, makes),
            // The coordinator asks for this generation's assignment again, because it has lost the earlier one.
            GroupState::CompletingRebalance if group.led.0 >= *generation && !makes => group.led = (0, now),
            _ => {}
        }
        group.state = *state;
        group.unseen_state = None;
        group.generation = *generation;
        group.members.clone_from(members);
        group.since = now;
        let present: FxHashSet<&MemberId> = members.iter().collect();
        group.standings.retain(|it| present.contains(&it.member));
        match state {
            GroupState::PreparingRebalance | GroupState::CompletingRebalance => group.standings.clear(),
            GroupState::Stable if group.is_modern() => {}
            GroupState::Stable => {
                if !is_only_loaded {
                    group.settled = group.settled.max(*generation);
                }
                let new: Vec<MemberId> =
                    members.iter().filter(|it| !group.written.contains(it)).cloned().collect();
                group.written.extend(new);
            }
            // A later group with the same id is a new group.
            GroupState::Dead => {
                (group.settled, group.generation) = (0, 0);
                group.assigned_before_deletion.append(&mut group.assigned_at);
            }
            GroupState::Empty | GroupState::Assigning | GroupState::Reconciling => {}
        }
    }

    /// The state of a member of a modern group has changed.
    fn reconciled(&mut self, now: Instant, event: &Event) {
        let Event::MemberReconciled { group, member, by, coordinator, epoch, assigned, revoking } = event
        else {
            return;
        };
        let group = self.mentioned(group, now);
        if group.coordinator.1 > *coordinator && group.coordinator.0 == *by {
            return;
        }
        let held = assigned.iter().chain(revoking).copied().collect();
        group.standings.retain(|it| it.member != *member);
        group.standings.push(ModernMember { member: member.clone(), epoch: *epoch, held });
    }

    /// Takes an event before the judge applies it, also one of an unregistered coordinator.
    #[inline]
    pub(super) fn note_downgrade(&mut self, event: &Event) {
        let Event::GroupStateChanged { group, state, generation, coordinator, .. } = event else { return };
        let Some(group) = self.group_mut(group) else { return };
        match state {
            GroupState::PreparingRebalance if group.is_modern() && *coordinator >= group.coordinator.1 => {
                group.downgraded_in = Some(*generation);
                // If the downgrade does not last, the next coordinator reports the members again.
                group.standings.clear();
            }
            GroupState::Dead => group.downgraded_in = None,
            _ => {}
        }
    }
}

impl Group {
    /// Whether two members that report this generation number are in the same generation.
    ///
    /// Two coordinators that do not know of each other may both use the number, and events do not tell which of them a
    /// member belongs to. So each generation with this number must have both members or neither of them.
    pub fn had(&self, generation: i32, one: &MemberId, other: &MemberId) -> bool {
        let mut together = false;
        for (_, _, members) in self.rosters.iter().filter(|(_, number, _)| *number == generation) {
            match (members.contains(one), members.contains(other)) {
                (true, true) => together = true,
                (false, false) => {}
                _ => return false,
            }
        }
        together
    }

    /// The client that a member belongs to.
    pub fn node_of(&self, member: &MemberId) -> Option<NodeId> {
        self.nodes.iter().rev().find(|(known, _)| known == member).map(|(_, node)| *node)
    }

    /// Whether it is a modern group with members.
    pub fn is_modern(&self) -> bool {
        !self.standings.is_empty()
    }

    /// The state of a member of a modern group.
    pub fn standing(&self, member: &MemberId) -> Option<&ModernMember> {
        self.standings.iter().find(|it| it.member == *member)
    }

    /// When the assignment of a generation was computed.
    pub(crate) fn assigned_in(&self, generation: i32) -> Option<Instant> {
        self.assigned_at.get(&generation).copied()
    }

    /// When the assignment of the current generation was computed. Later changes are not part of it.
    pub fn assigned(&self) -> Instant {
        self.assigned_at.get(&self.generation).copied().unwrap_or(self.since)
    }

    /// The group becomes stable. If `makes` is false, the coordinator only repeats what had been settled before.
    fn became_stable(&mut self, now: Instant, generation: i32, makes: bool) {
        let led = if self.led.0 == generation { self.led.1 } else { now };
        let restored = self.assigned_before_deletion.get(&generation).filter(|_| !self.is_modern());
        let assigned_at = self.assigned_at.entry(generation).or_insert(restored.copied().unwrap_or(led));
        if makes {
            *assigned_at = led;
        }
    }

    /// Whether the group has now committed more of a partition than before.
    pub(crate) fn advances_in(&self, partition: TopicPartition, now: Instant) -> bool {
        self.progress_in(partition).is_some_and(|it| it.advances(now))
    }

    /// The progress in a partition.
    pub fn progress_in(&self, partition: TopicPartition) -> Option<&GroupProgress> {
        self.places.get(&partition).map(|place| &self.progress[*place as usize])
    }

    /// Whether no rebalance has ended since its downgrade.
    pub(crate) fn is_as_downgraded(&self) -> bool {
        self.downgraded_in == Some(self.generation) && !self.is_modern()
    }
}

/// A group without any events.
fn new_group(id: GroupId, now: Instant) -> Group {
    Group {
        id,
        unseen_state: None,
        coordinator: (TopicPartition::default(), LeaderEpoch(0), NodeId::default()),
        state: GroupState::Empty,
        generation: 0,
        rebalanced_at: Instant::ZERO,
        members: Vec::new(),
        nodes: Vec::new(),
        instances: Vec::new(),
        written: Vec::new(),
        rosters: Vec::new(),
        since: now,
        assigned_at: BTreeMap::new(),
        assigned_before_deletion: BTreeMap::new(),
        led: (0, now),
        settled: 0,
        standings: Vec::new(),
        downgraded_in: None,
        progress: Vec::new(),
        places: Lookup::default(),
    }
}
