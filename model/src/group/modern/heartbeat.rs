//! ConsumerGroupHeartbeat: how a member joins, stays alive and learns its assignment. KIP-848, KIP-1082.
//!
//! Kafka's `GroupMetadataManager.consumerGroupHeartbeat`. Every heartbeat goes through the same steps:
//! - Find the member or add it, and update its subscription.
//! - If a subscription or a topic has changed, increment the group epoch.
//! - If the group epoch is newer than the target assignment, compute a new target assignment, but not more often
//!   than `group.consumer.assignment.interval.ms` allows.
//! - Move the member one step towards its target assignment.
//!
//! All resulting records are appended together. The response is sent when they are committed.

use alloc::{borrow::Cow, format, vec::Vec};
use core::time::Duration;

use super::{
    CurrentAssignment, GroupEpoch, MemberState, ModernGroup, PartitionEpochs, Subscription, TargetEpoch,
    assigning::{MemberSpec, ServerAssignor},
    hash_of_topics,
    reconciling::ReconcileContext,
};
use crate::{
    controller::image::Image,
    event::{Event, RebalanceReason, RemovalReason},
    flat::{FlatMap, FlatSet},
    group::{
        Coordinator, CoordinatorContext, Timer,
        image::{AfterCommit, GroupWrite},
        record::GroupRecord,
    },
    machine::Caller,
    museum::{Bug, Museum},
    protocol::{
        ErrorCode, Response,
        consumer_group::{
            ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, JOIN_EPOCH,
            LEAVE_FOR_A_WHILE_EPOCH, TopicPartitions,
        },
    },
    time::Timestamp,
    units::{GroupId, InstanceId, MemberId, NodeId, TopicId, TopicPartition},
};

/// The records that a request adds to a modern group, and the group with these records applied.
pub(super) struct GroupUpdate<'a> {
    pub(super) id: &'a GroupId,
    /// The group before the update, if it existed.
    pub(super) before: Option<&'a ModernGroup>,
    /// The group after the update.
    pub(super) after: Cow<'a, ModernGroup>,
    pub(super) records: Vec<GroupRecord>,
}

/// Planted bugs that change how a member is reconciled, with the state that they need.
pub(super) struct PlantedBugs<'a> {
    pub(super) museum: Museum,
    pub(super) ownerless: &'a FlatSet<(GroupId, TopicPartition)>,
}

/// The result of a member's request, computed before anything is written.
pub(super) struct PlannedUpdate {
    pub(super) member: MemberId,
    pub(super) records: Vec<GroupRecord>,
    pub(super) answer: Response,
    /// Whether the member is new to the group, or replaces its former process.
    pub(super) joins: bool,
    /// The former member id of a restarted static member.
    pub(super) replaces: Option<MemberId>,
    /// Why the group epoch has grown, if it has.
    pub(super) rebalances: Option<RebalanceReason>,
    /// The member's `group.instance.id`.
    pub(super) instance: Option<InstanceId>,
    /// The member's session timeout.
    pub(super) session: Duration,
}

impl Coordinator {
    /// Serves ConsumerGroupHeartbeat: a member joins, stays or leaves.
    pub(in crate::group) fn consumer_group_heartbeat(
        &mut self,
        caller: Caller,
        node: NodeId,
        mut request: ConsumerGroupHeartbeatRequest,
        cx: &mut CoordinatorContext<'_>,
    ) {
        if request.member.is_empty() && request.epoch == JOIN_EPOCH {
            // Since KIP-1082 members choose their own ids.
            request.member = MemberId(format!("{:016x}", self.new_number()).into());
        }
        let done = match is_valid(&request) {
            Err(error) => Err(error),
            Ok(()) if request.epoch < JOIN_EPOCH => self.consumer_group_leave(caller, &request, cx),
            Ok(()) => self.join_or_stay(caller, node, &request, cx),
        };
        if let Err(error) = done {
            let response = ConsumerGroupHeartbeatResponse::refused(error);
            cx.answer(caller, Response::ConsumerGroupHeartbeat(response));
        }
    }

    /// Serves the heartbeat of a member that joins or stays.
    fn join_or_stay(
        &mut self,
        caller: Caller,
        node: NodeId,
        request: &ConsumerGroupHeartbeatRequest,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let id = &request.group;
        let plan = self.plan_heartbeat(node, request, cx)?;
        let (member, records) = (plan.member.clone(), plan.records.clone());
        self.write_update(caller, node, id, plan, cx)?;
        self.set_revocation_timeout(id, &member, &records, cx);
        self.resolve_patterns(caller, id, cx);
        Ok(())
    }

    /// Writes the result of a member's request, and parks the request until the records are committed.
    pub(super) fn write_update(
        &mut self,
        caller: Caller,
        node: NodeId,
        id: &GroupId,
        plan: PlannedUpdate,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        self.note_lost_owners(id, &plan.records);
        let answer = AfterCommit::Respond(plan.answer);
        self.write(Some(caller), &GroupWrite::Append { records: plan.records.clone(), then: answer }, cx)?;
        self.stop_classic_group(id, cx);
        self.checked_topics.insert(id.clone(), cx.metadata.fingerprint());
        if let Some(former) = &plan.replaces {
            self.cancel_timers(id, former);
            self.report_removed(id, former, RemovalReason::Replaced, cx);
        }
        if plan.joins {
            let (group, member, instance) = (id.clone(), plan.member.clone(), plan.instance);
            cx.events.push(Event::MemberAdded { group, member, instance, node });
        }
        if let Some(why) = plan.rebalances {
            self.report_new_epoch(id, why, cx);
        }
        self.timers.set(cx.now.monotonic + plan.session, Timer::Session(id.clone(), plan.member.clone()));
        self.report_assignments(id, &plan.records, cx);
        Ok(())
    }

    /// The planted bugs that `reconcile` has to know.
    pub(super) fn planted_bugs(&self) -> PlantedBugs<'_> {
        PlantedBugs { museum: self.museum, ownerless: &self.ownerless }
    }

    /// Notes for `partition-epoch-lost` which partitions seem to have no owner.
    fn note_lost_owners(&mut self, id: &GroupId, records: &[GroupRecord]) {
        // BUG(partition-epoch-lost, KAFKA-16147): a member that was asked to revoke a partition may keep it
        // after all. Until its next record, the coordinator treats this partition as free.
        if !self.museum.has(Bug::PartitionEpochLost) {
            return;
        }
        let Some(group) = self.shard.state().and_then(|state| state.consumer(id)) else { return };
        for record in records {
            let GroupRecord::Current { member, value, .. } = record else { continue };
            let before = group.current(member);
            let now = value.clone().unwrap_or_default();
            for at in before.assigned.keys().chain(now.assigned.keys()).chain(now.revoking.keys()) {
                self.ownerless.remove(&(id.clone(), *at));
            }
            let again = before.revoking.keys().filter(|at| now.assigned.contains_key(at));
            self.ownerless.extend(again.map(|at| (id.clone(), *at)));
        }
    }

    /// Answers a request that changes nothing, once the records that the response is based on are committed.
    pub(super) fn respond_when_committed(
        &mut self,
        caller: Caller,
        answer: AfterCommit,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        self.write(Some(caller), &GroupWrite::Append { records: Vec::new(), then: answer }, cx)
    }

    /// The common part of every heartbeat and JoinGroup, after the member's subscription is updated. If there is
    /// a reason, the group gets a new epoch. It gets a new target assignment if the present one is outdated and old
    /// enough. Then the member takes its next step. Returns the reason for the new epoch.
    pub(super) fn advance(
        &self,
        next: &mut GroupUpdate<'_>,
        rebalances: Option<RebalanceReason>,
        member: &MemberId,
        owned: Option<&FlatSet<TopicPartition>>,
        cx: &CoordinatorContext<'_>,
    ) -> Option<RebalanceReason> {
        let rebalances = self.update_epoch(next, rebalances, cx.metadata);
        let interval =
            cx.time_of(next.id, "consumer.assignment.interval.ms", self.settings.modern_assignment_interval);
        if next.after.may_assign(cx.now.wall, interval) {
            next.compute_target_if_outdated(cx.metadata, cx.now.wall);
        }
        next.reconcile(member, owned, cx.metadata, &self.planted_bugs());
        rebalances
    }

    /// Increments the group epoch if there is a reason, which may be a change of the subscribed topics.
    /// Returns the reason.
    pub(super) fn update_epoch(
        &self,
        next: &mut GroupUpdate<'_>,
        mut rebalances: Option<RebalanceReason>,
        metadata: &Image,
    ) -> Option<RebalanceReason> {
        next.delete_unused_patterns();
        if rebalances.is_some() || self.checked_topics.get(next.id) != Some(&metadata.fingerprint()) {
            let hash = hash_of_topics(&next.after.topics(metadata), metadata);
            if rebalances.is_none() && hash != next.after.metadata_hash() {
                rebalances = Some(RebalanceReason::TopicsChanged);
            }
            if rebalances.is_some() {
                next.increment_epoch(hash);
            }
        }
        rebalances
    }

    /// Starts the rebalance timeout of a member that has partitions to revoke, and cancels it for others.
    fn set_revocation_timeout(
        &mut self,
        id: &GroupId,
        member: &MemberId,
        records: &[GroupRecord],
        cx: &CoordinatorContext<'_>,
    ) {
        let new_state = records.iter().rev().find_map(|record| match record {
            GroupRecord::Current { member: of, value: Some(value), .. } if of == member => Some(value.state),
            _ => None,
        });
        let Some(state) = new_state else { return };
        let timer = Timer::Revocation(id.clone(), member.clone());
        let group = self.shard.state().and_then(|state| state.consumer(id));
        let timeout = group.and_then(|group| group.members.get(member)?.rebalance_timeout);
        match timeout.filter(|_| state == MemberState::UnrevokedPartitions) {
            Some(timeout) => self.timers.set(cx.now.monotonic + timeout, timer),
            None => {
                self.timers.cancel(&timer);
            }
        }
    }

    /// Computes the result of a heartbeat, without changing anything.
    ///
    /// Refuses with
    /// - `GroupIdNotFound`: the group does not exist, or is a classic group that cannot be upgraded.
    /// - `GroupMaxSizeReached`: the group is full.
    /// - `InvalidRegularExpression`: the subscribed pattern is invalid.
    /// - `UnknownMemberId`: the member is not in the group.
    /// - `FencedMemberEpoch`: the member's epoch is wrong.
    /// - `UnreleasedInstanceId`: the former process of this static member has not left yet.
    /// - `FencedInstanceId`: another process has taken over the `group.instance.id`.
    fn plan_heartbeat(
        &self,
        node: NodeId,
        request: &ConsumerGroupHeartbeatRequest,
        cx: &CoordinatorContext<'_>,
    ) -> Result<PlannedUpdate, ErrorCode> {
        let (id, joins) = (&request.group, request.epoch == JOIN_EPOCH);
        let state = self.shard.state().ok_or(ErrorCode::NotCoordinator)?;
        let no_group = ModernGroup::default();
        let mut next = match (state.consumer(id), self.classic.get(id)) {
            (Some(group), _) => GroupUpdate::of(id, group),
            (None, Some(classic)) if joins => self.upgrade(id, classic, cx.metadata)?,
            (None, None) if joins => GroupUpdate::of(id, &no_group),
            (None, _) => return Err(ErrorCode::GroupIdNotFound),
        };
        let is_full = next.after.members.len() >= self.settings.modern_max_size as usize;
        if is_full && !next.after.members.contains_key(&request.member) {
            return Err(ErrorCode::GroupMaxSizeReached);
        }
        let owned = request.owned.as_ref().map(partition_set);
        let former = find_member(&next.after, request, owned.as_ref())?;
        next.after.check_pattern(request)?;
        // A static member that joins again replaces its former process, even under the same id.
        let replaces = former.filter(|_| joins && request.instance.is_some());
        if let Some(former) = &replaces {
            next.replace(former, &request.member);
        }
        let is_new = !next.after.members.contains_key(&request.member);
        let was = next.after.current(&request.member);
        let rebalances = next.subscribe(node, request);
        let rebalances = self.advance(&mut next, rebalances, &request.member, owned.as_ref(), cx);
        let current = next.after.current(&request.member);
        let asks_all = request.rebalance_timeout.is_some()
            && (request.topics.is_some() || request.pattern.is_some())
            && owned.is_some();
        let includes_assignment =
            joins || asks_all || !have_same_partitions(&was.assigned, &current.assigned);
        let answer = ConsumerGroupHeartbeatResponse {
            error: None,
            member: Some(request.member.clone()),
            epoch: current.epoch,
            interval: cx.time_of(
                id,
                "consumer.heartbeat.interval.ms",
                self.settings.modern_heartbeat_interval,
            ),
            assignment: includes_assignment.then(|| by_topic(current.assigned.keys().copied())),
        };
        Ok(PlannedUpdate {
            member: request.member.clone(),
            records: next.records,
            answer: Response::ConsumerGroupHeartbeat(answer),
            instance: request.instance.clone(),
            session: cx.time_of(id, "consumer.session.timeout.ms", self.settings.modern_session_timeout),
            joins: is_new || replaces.is_some(),
            replaces,
            rebalances,
        })
    }
}

impl<'a> GroupUpdate<'a> {
    /// Starts from the current state of a group.
    pub(super) fn of(id: &'a GroupId, before: &'a ModernGroup) -> GroupUpdate<'a> {
        GroupUpdate { id, before: Some(before), after: Cow::Borrowed(before), records: Vec::new() }
    }

    /// The records to append.
    pub(super) fn records(self) -> Vec<GroupRecord> {
        self.records
    }

    /// Adds a record and applies it to the group.
    pub(super) fn push(&mut self, record: GroupRecord) {
        self.after.to_mut().apply(&record);
        self.records.push(record);
    }

    /// Removes a member.
    pub(super) fn remove(&mut self, member: &MemberId) {
        let (group, member) = (self.id.clone(), member.clone());
        if self.after.current.contains_key(&member) {
            self.push(GroupRecord::Current { group: group.clone(), member: member.clone(), value: None });
        }
        if self.after.target.contains_key(&member) {
            self.push(GroupRecord::Target { group: group.clone(), member: member.clone(), value: None });
        }
        self.push(GroupRecord::Member { group, member, value: None });
    }

    /// Replaces a static member by its restarted process, which keeps the subscription and the assignments.
    pub(super) fn replace(&mut self, former: &MemberId, member: &MemberId) {
        let subscription = self.after.members.get(former).cloned().unwrap_or_default();
        let target = self.after.target(former);
        let current =
            CurrentAssignment { epoch: JOIN_EPOCH, previous: JOIN_EPOCH, ..self.after.current(former) };
        self.remove(former);
        let (group, member) = (self.id.clone(), member.clone());
        self.push(GroupRecord::Member {
            group: group.clone(),
            member: member.clone(),
            value: Some(subscription),
        });
        self.push(GroupRecord::Target { group: group.clone(), member: member.clone(), value: Some(target) });
        self.push(GroupRecord::Current { group, member, value: Some(current) });
    }

    /// Updates the member's subscription from its heartbeat. Returns why the group needs a new epoch, if it
    /// does.
    fn subscribe(
        &mut self,
        node: NodeId,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> Option<RebalanceReason> {
        let former = self.after.members.get(&request.member);
        let mut now = former.cloned().unwrap_or_default();
        now.client = request.client.clone();
        now.host = request.host.0.clone().unwrap_or_else(|| format!("/{node}").into());
        // A member that sends this request no longer uses the classic protocol.
        now.classic = None;
        if request.instance.is_some() {
            now.instance.clone_from(&request.instance);
        }
        if request.rack.is_some() {
            now.rack.clone_from(&request.rack);
        }
        if request.rebalance_timeout.is_some() {
            now.rebalance_timeout = request.rebalance_timeout;
        }
        if request.assignor.is_some() {
            now.assignor.clone_from(&request.assignor);
        }
        if let Some(topics) = &request.topics {
            now.topics.clone_from(topics);
            now.topics.sort();
            now.topics.dedup();
        }
        if request.pattern.is_some() {
            now.pattern = request.pattern.clone().filter(|it| !it.is_empty());
        }
        self.update(&request.member, now)
    }

    /// Stores a member's subscription. Returns why the group needs a new epoch, if it does.
    pub(super) fn update(&mut self, member: &MemberId, now: Subscription) -> Option<RebalanceReason> {
        let nothing = Subscription::default();
        let known = self.after.members.get(member);
        let former = known.unwrap_or(&nothing);
        // A new regular expression is resolved after this update. If it matches any topic, the group epoch is
        // incremented then.
        let pattern_counts = former.pattern != now.pattern && !self.after.needs_resolving(&now);
        let why = match known {
            Some(former) if *former == now => return None,
            _ if former.topics == now.topics && !pattern_counts => None,
            None => Some(RebalanceReason::MemberJoined),
            Some(_) => Some(RebalanceReason::MemberRejoined),
        };
        let (group, member) = (self.id.clone(), member.clone());
        self.push(GroupRecord::Member { group, member, value: Some(now) });
        why
    }

    /// Increments the group epoch.
    pub(super) fn increment_epoch(&mut self, metadata_hash: i64) {
        let value = GroupEpoch { epoch: self.after.epoch() + 1, metadata_hash };
        self.push(GroupRecord::Epoch { group: self.id.clone(), value: Some(value) });
    }

    /// Increments the group epoch after members were removed. An empty group has nothing to assign, so its target
    /// assignment counts as up to date. In Kafka 4.3 it stays behind (KAFKA-20442).
    pub(super) fn increment_epoch_after_removal(&mut self, metadata: &Image) {
        self.delete_unused_patterns();
        self.increment_epoch(hash_of_topics(&self.after.topics(metadata), metadata));
        if self.after.members.is_empty() {
            let former = self.after.target_epoch.unwrap_or_default();
            let value = Some(TargetEpoch { epoch: self.after.epoch(), ..former });
            self.push(GroupRecord::TargetEpoch { group: self.id.clone(), value });
        }
    }

    /// Computes a new target assignment, if the present one was computed for an older group epoch.
    fn compute_target_if_outdated(&mut self, metadata: &Image, now: Timestamp) {
        if self.after.epoch() <= self.after.assignment_epoch() {
            return;
        }
        let specs: Vec<MemberSpec> = (self.after.members.iter())
            .map(|(member, subscription)| MemberSpec {
                member: member.clone(),
                instance: subscription.instance.clone(),
                topics: subscription.ids_in(&self.after.resolved, metadata),
                before: self.after.target(member),
            })
            .collect();
        let topics: FlatSet<TopicId> = specs.iter().flat_map(|it| it.topics.iter().copied()).collect();
        let counts: FlatMap<TopicId, u32> = (topics.into_iter())
            .filter_map(|topic| Some((topic, metadata.topic(topic)?.partitions.len() as u32)))
            .collect();
        let assignor = self.after.assignor(self.before.unwrap_or(&self.after));
        let shares = assignor.unwrap_or(ServerAssignor::DEFAULT).assign(&specs, &counts);
        let group = self.id;
        for (spec, share) in specs.into_iter().zip(shares) {
            if spec.before != share || !self.after.target.contains_key(&spec.member) {
                let (group, member) = (group.clone(), spec.member);
                self.push(GroupRecord::Target { group, member, value: Some(share) });
            }
        }
        let value = Some(TargetEpoch { epoch: self.after.epoch(), at: now });
        self.push(GroupRecord::TargetEpoch { group: group.clone(), value });
    }

    /// Moves a member one step towards its target assignment. `owned` is what the member reports to own.
    pub(super) fn reconcile(
        &mut self,
        member: &MemberId,
        owned: Option<&FlatSet<TopicPartition>>,
        metadata: &Image,
        planted_bugs: &PlantedBugs<'_>,
    ) {
        let Some(subscription) = self.after.members.get(member) else { return };
        let subscribed = subscription.ids_in(&self.after.resolved, metadata);
        let current = self.after.current(member);
        let mut owners = if self.after.is_reconciled(member) { FlatMap::new() } else { self.after.owners() };
        // BUG(partition-epoch-lost, KAFKA-16147): treats partitions as free although a member still owns
        // them.
        if planted_bugs.museum.has(Bug::PartitionEpochLost) {
            owners.retain(|at, _| !planted_bugs.ownerless.contains(&(self.id.clone(), *at)));
        }
        let context = ReconcileContext {
            member,
            target_epoch: self.after.assignment_epoch(),
            target: &self.after.target(member),
            subscribed: &subscribed,
            owners: &owners,
            owned,
            museum: planted_bugs.museum,
        };
        let next = current.next(&context);
        if next != current || current.is_ignored(&context) {
            let (group, member) = (self.id.clone(), member.clone());
            self.push(GroupRecord::Current { group, member, value: Some(next) });
        }
    }
}

/// The member that sends a heartbeat: `None` for a new member, and the former member id for a restarted
/// static member.
fn find_member(
    group: &ModernGroup,
    request: &ConsumerGroupHeartbeatRequest,
    owned: Option<&FlatSet<TopicPartition>>,
) -> Result<Option<MemberId>, ErrorCode> {
    let joins = request.epoch == JOIN_EPOCH;
    let Some(instance) = &request.instance else {
        if !group.members.contains_key(&request.member) {
            return if joins { Ok(None) } else { Err(ErrorCode::UnknownMemberId) };
        }
        check_epoch(&group.current(&request.member), request.epoch, owned)?;
        return Ok(Some(request.member.clone()));
    };
    match group.instance(instance) {
        None if joins => Ok(None),
        None => Err(ErrorCode::UnknownMemberId),
        // Also the same process must leave before it can join again.
        Some(known) if joins => {
            let classic = group.members.get(known).is_some_and(|it| it.classic.is_some());
            if classic || group.current(known).has_left_temporarily() {
                Ok(Some(known.clone()))
            } else {
                Err(ErrorCode::UnreleasedInstanceId)
            }
        }
        Some(known) if *known != request.member => Err(ErrorCode::FencedInstanceId),
        Some(known) => {
            check_epoch(&group.current(known), request.epoch, owned)?;
            Ok(Some(known.clone()))
        }
    }
}

/// Checks a member's epoch. Refuses a wrong one with `FencedMemberEpoch`.
///
/// The previous epoch is also accepted if the member owns nothing outside its assignment. Suppose the
/// response that carried the new epoch was lost: the member then repeats the previous one. Epoch 0 is always
/// accepted, since a joining member owns nothing (KAFKA-19233).
fn check_epoch(
    current: &CurrentAssignment,
    epoch: i32,
    owned: Option<&FlatSet<TopicPartition>>,
) -> Result<(), ErrorCode> {
    let owns_its_own = || owned.is_some_and(|it| it.iter().all(|at| current.assigned.contains_key(at)));
    let is_former = epoch < current.epoch && epoch == current.previous && owns_its_own();
    if epoch == JOIN_EPOCH || epoch == current.epoch || is_former {
        Ok(())
    } else {
        Err(ErrorCode::FencedMemberEpoch)
    }
}

/// Checks the fields of a heartbeat.
///
/// Refuses with `InvalidRequest`, and unknown assignors with `UnsupportedAssignor`.
fn is_valid(request: &ConsumerGroupHeartbeatRequest) -> Result<(), ErrorCode> {
    let is_empty = |text: Option<&str>| text.is_some_and(str::is_empty);
    let instance = request.instance.as_ref().map(|it| it.as_str());
    if request.member.is_empty() || is_empty(instance) || is_empty(request.rack.as_deref()) {
        return Err(ErrorCode::InvalidRequest);
    }
    let makes_sense = match request.epoch {
        JOIN_EPOCH => {
            request.rebalance_timeout.is_some()
                && request.owned.as_ref().is_some_and(Vec::is_empty)
                && (request.topics.is_some() || request.pattern.is_some())
        }
        LEAVE_FOR_A_WHILE_EPOCH => request.instance.is_some(),
        epoch => epoch > LEAVE_FOR_A_WHILE_EPOCH,
    };
    if !makes_sense {
        return Err(ErrorCode::InvalidRequest);
    }
    match request.assignor.as_deref() {
        Some(name) if ServerAssignor::named(name).is_none() => Err(ErrorCode::UnsupportedAssignor),
        _ => Ok(()),
    }
}

fn have_same_partitions(a: &PartitionEpochs, b: &PartitionEpochs) -> bool {
    a.keys().eq(b.keys())
}

fn partition_set(by_topic: &TopicPartitions) -> FlatSet<TopicPartition> {
    let of = |(topic, partitions): &(TopicId, Vec<u32>)| -> Vec<_> {
        partitions.iter().map(|partition| TopicPartition::new(*topic, *partition)).collect()
    };
    by_topic.iter().flat_map(of).collect()
}

/// Groups partitions by topic.
pub(super) fn by_topic(partitions: impl Iterator<Item = TopicPartition>) -> TopicPartitions {
    let mut topics: FlatMap<TopicId, Vec<u32>> = FlatMap::new();
    for at in partitions {
        topics.entry(at.topic).or_default().push(at.partition);
    }
    topics.into_iter().collect()
}
