//! Removes members from modern groups: they leave, time out, or take too long to revoke partitions.

use alloc::{borrow::ToOwned, vec::Vec};
use core::time::Duration;

use super::{CurrentAssignment, heartbeat::GroupUpdate};
use crate::{
    event::{Event, GroupState, RebalanceReason, RemovalReason},
    group::{
        Coordinator, CoordinatorContext, Timer,
        image::{AfterCommit, GroupWrite},
        record::GroupRecord,
    },
    machine::Caller,
    museum::Bug,
    protocol::{
        ErrorCode, Response,
        consumer_group::{
            ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, LEAVE_FOR_A_WHILE_EPOCH,
        },
    },
    units::{GroupId, MemberId},
};

/// If the removal of a member could not be written: how long to wait before the next attempt.
const REMOVAL_RETRY: Duration = Duration::from_millis(500);

impl Coordinator {
    /// Serves a heartbeat with which a member leaves. A static member may leave temporarily (epoch -2): it
    /// keeps its assignment until its session times out.
    ///
    /// Refuses with `GroupIdNotFound`, `UnknownMemberId` and `FencedInstanceId`.
    pub(super) fn consumer_group_leave(
        &mut self,
        caller: Caller,
        request: &ConsumerGroupHeartbeatRequest,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let id = &request.group;
        let state = self.shard.state().ok_or(ErrorCode::NotCoordinator)?;
        let group = state.consumer(id).ok_or(ErrorCode::GroupIdNotFound)?;
        match &request.instance {
            Some(instance) => match group.instance(instance) {
                None => return Err(ErrorCode::UnknownMemberId),
                Some(known) if *known != request.member => return Err(ErrorCode::FencedInstanceId),
                Some(_) => {}
            },
            None if !group.members.contains_key(&request.member) => return Err(ErrorCode::UnknownMemberId),
            None => {}
        }
        let answer = AfterCommit::Respond(Response::ConsumerGroupHeartbeat(ConsumerGroupHeartbeatResponse {
            error: None,
            member: Some(request.member.clone()),
            epoch: request.epoch,
            interval: Duration::ZERO,
            assignment: None,
        }));
        if request.epoch == LEAVE_FOR_A_WHILE_EPOCH {
            let mut current = group.current(&request.member);
            current.epoch = LEAVE_FOR_A_WHILE_EPOCH;
            current.revoking.clear();
            return self.leave_for_a_while(caller, id, &request.member, current, answer, cx);
        }
        let removal = (RemovalReason::Left, RebalanceReason::MemberLeft);
        let leaver = core::slice::from_ref(&request.member);
        self.remove_modern_members(Some(caller), id, leaver, removal, answer, cx)
    }

    /// Stores that a static member has left temporarily.
    fn leave_for_a_while(
        &mut self,
        caller: Caller,
        id: &GroupId,
        member: &MemberId,
        current: CurrentAssignment,
        answer: AfterCommit,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let record = GroupRecord::Current { group: id.clone(), member: member.clone(), value: Some(current) };
        let records = [record].to_vec();
        self.write(Some(caller), &GroupWrite::Append { records: records.clone(), then: answer }, cx)?;
        self.timers.cancel(&Timer::Revocation(id.clone(), member.clone()));
        self.report_assignments(id, &records, cx);
        Ok(())
    }

    /// Removes members. Then either increments the group epoch, or downgrades the group to a classic one.
    pub(in crate::group) fn remove_modern_members(
        &mut self,
        caller: Option<Caller>,
        id: &GroupId,
        members: &[MemberId],
        (why, rebalances): (RemovalReason, RebalanceReason),
        answer: AfterCommit,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let state = self.shard.state().ok_or(ErrorCode::NotCoordinator)?;
        let group = state.consumer(id).ok_or(ErrorCode::GroupIdNotFound)?;
        let mut next = GroupUpdate::of(id, group);
        members.iter().for_each(|member| next.remove(member));
        if let Some((classic, classic_groups)) = self.downgrade(id, &next.after, cx.metadata) {
            let mut records = group.tombstones(id);
            records.extend(classic_groups);
            self.write(caller, &GroupWrite::Append { records, then: answer }, cx)?;
            self.report_removed_members(id, members, why, cx);
            self.start_classic_group(id, classic, Some(RebalanceReason::MemberLeft), cx);
            return Ok(());
        }
        next.increment_epoch_after_removal(cx.metadata);
        let records = next.records();
        self.write(caller, &GroupWrite::Append { records: records.clone(), then: answer }, cx)?;
        self.report_removed_members(id, members, why, cx);
        self.report_new_epoch(id, rebalances, cx);
        self.report_assignments(id, &records, cx);
        Ok(())
    }

    fn report_removed_members(
        &mut self,
        id: &GroupId,
        members: &[MemberId],
        why: RemovalReason,
        cx: &mut CoordinatorContext<'_>,
    ) {
        for member in members {
            self.cancel_timers(id, member);
            self.report_removed(id, member, why, cx);
        }
    }

    /// A session timeout has expired: removes the member. Returns whether the group is a modern one with such
    /// a member.
    pub(in crate::group) fn modern_session_expired(
        &mut self,
        id: &GroupId,
        member: &MemberId,
        cx: &mut CoordinatorContext<'_>,
    ) -> bool {
        let known = self.shard.state().and_then(|state| state.consumer(id));
        if !known.is_some_and(|group| group.members.contains_key(member)) {
            return false;
        }
        let removal = (RemovalReason::SessionExpired, RebalanceReason::SessionExpired);
        let gone = [member.clone()];
        if self.remove_modern_members(None, id, &gone, removal, AfterCommit::Nothing, cx).is_err() {
            let timer = Timer::Session(id.clone(), member.clone());
            self.timers.set(cx.now.monotonic + REMOVAL_RETRY, timer);
        }
        true
    }

    /// A rebalance timeout has expired: removes the member. It has not revoked its partitions in time, or has
    /// not sent JoinGroup or SyncGroup again in time.
    pub(in crate::group) fn modern_rebalance_timed_out(
        &mut self,
        id: &GroupId,
        member: &MemberId,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let known = self.shard.state().and_then(|state| state.consumer(id));
        if !known.is_some_and(|group| group.members.contains_key(member)) {
            return;
        }
        let removal = (RemovalReason::RebalanceExpired, RebalanceReason::MemberLeft);
        let gone = [member.clone()];
        if self.remove_modern_members(None, id, &gone, removal, AfterCommit::Nothing, cx).is_err() {
            let timer = Timer::Revocation(id.clone(), member.clone());
            self.timers.set(cx.now.monotonic + REMOVAL_RETRY, timer);
        }
    }

    /// Cancels the session timeout and the rebalance timeout of a member.
    pub(super) fn cancel_timers(&mut self, id: &GroupId, member: &MemberId) {
        self.timers.cancel(&Timer::Session(id.clone(), member.clone()));
        self.timers.cancel(&Timer::Revocation(id.clone(), member.clone()));
    }

    /// Starts to coordinate the modern groups that were loaded. All members get a full session timeout, and a
    /// full rebalance timeout if they have partitions to revoke.
    pub(in crate::group) fn start_modern_groups(&mut self, cx: &mut CoordinatorContext<'_>) {
        let groups: Vec<(GroupId, super::ModernGroup)> =
            self.shard.committed().consumers().map(|(id, group)| (id.clone(), group.to_owned())).collect();
        for (id, group) in groups {
            let mut records = Vec::new();
            for (member, subscription) in &group.members {
                let classic = subscription.classic.as_ref().map(|it| it.session_timeout);
                let modern =
                    cx.time_of(&id, "consumer.session.timeout.ms", self.settings.modern_session_timeout);
                // BUG(loaded-members-expire, none: a mutant): the session of a loaded member expires at once.
                let modern =
                    if self.museum.has(Bug::LoadedMembersExpire) { Duration::from_millis(1) } else { modern };
                let due = cx.now.monotonic + classic.unwrap_or(modern);
                self.timers.set(due, Timer::Session(id.clone(), member.clone()));
                let current = group.current(member);
                if current.state == super::MemberState::UnrevokedPartitions
                    && let Some(timeout) = subscription.rebalance_timeout
                {
                    let timer = Timer::Revocation(id.clone(), member.clone());
                    self.timers.set(cx.now.monotonic + timeout, timer);
                }
                records.push(GroupRecord::Current {
                    group: id.clone(),
                    member: member.clone(),
                    value: Some(current),
                });
            }
            self.report_assignments(&id, &records, cx);
        }
    }

    /// Reports why the group epoch has changed.
    pub(super) fn report_new_epoch(
        &self,
        id: &GroupId,
        why: RebalanceReason,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let epoch = self.shard.state().and_then(|state| state.consumer(id)).map_or(0, |group| group.epoch());
        cx.events.push(Event::RebalanceStarted { group: id.clone(), generation: epoch - 1, why });
    }

    /// Reports the new current assignments, and the state of the group if it has changed.
    pub(super) fn report_assignments(
        &mut self,
        id: &GroupId,
        records: &[GroupRecord],
        cx: &mut CoordinatorContext<'_>,
    ) {
        for record in records {
            if let GroupRecord::Current { member, value: Some(current), .. } = record {
                cx.events.push(Event::MemberReconciled {
                    group: id.clone(),
                    member: member.clone(),
                    by: self.partition,
                    coordinator: self.epoch,
                    epoch: current.epoch,
                    assigned: current.assigned.iter().map(|(at, epoch)| (*at, *epoch)).collect(),
                    revoking: current.revoking.iter().map(|(at, epoch)| (*at, *epoch)).collect(),
                });
            }
        }
        let Some(group) = self.shard.state().and_then(|state| state.consumer(id)) else { return };
        let (state, generation, members) = (group.state(), group.epoch(), group.members.keys());
        let reported = self.reported.get(id).filter(|it| (it.0, it.1) == (state, generation));
        if reported.is_some_and(|it| members.eq(&it.2)) {
            return;
        }
        let members: Vec<MemberId> = group.members.keys().cloned().collect();
        self.reported.insert(id.clone(), (state, generation, members.clone()));
        cx.events.push(Event::GroupStateChanged {
            group: id.clone(),
            partition: self.partition,
            coordinator: self.epoch,
            state,
            generation,
            members,
        });
    }

    /// Reports that a modern group was deleted or converted.
    pub(in crate::group) fn report_modern_group_end(
        &mut self,
        id: &GroupId,
        cx: &mut CoordinatorContext<'_>,
    ) {
        self.checked_topics.remove(id);
        self.matched_topics.remove(id);
        let Some((_, generation, _)) = self.reported.remove(id) else { return };
        cx.events.push(Event::GroupStateChanged {
            group: id.clone(),
            partition: self.partition,
            coordinator: self.epoch,
            state: GroupState::Dead,
            generation,
            members: Vec::new(),
        });
    }
}
