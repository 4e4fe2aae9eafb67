//! Heartbeats, session timeouts and LeaveGroup in classic groups.

use alloc::vec::Vec;

use super::joining::check_classic_member;
use crate::{
    event::{GroupState, RebalanceReason, RemovalReason},
    group::{Coordinator, CoordinatorContext, Timer},
    machine::Caller,
    museum::Bug,
    protocol::{
        ErrorCode, Response,
        groups::{
            HeartbeatRequest, JoinGroupResponse, LeaveGroupRequest, LeaveGroupResponse, LeavingMember,
            SyncGroupResponse,
        },
    },
    time::Now,
    units::{GroupId, MemberId},
};

impl Coordinator {
    /// Serves Heartbeat. `RebalanceInProgress` tells the member to join again.
    pub(in crate::group) fn heartbeat(
        &mut self,
        request: &HeartbeatRequest,
        now: Now,
    ) -> Result<(), ErrorCode> {
        let (group_id, id) = (&request.group, &request.member);
        let group = self.classic.get(group_id).ok_or(ErrorCode::UnknownMemberId)?;
        check_classic_member(group, id, request.instance.as_ref())?;
        if request.generation != group.generation {
            return Err(ErrorCode::IllegalGeneration);
        }
        let state = group.state;
        match state {
            GroupState::Stable | GroupState::CompletingRebalance => {
                self.restart_session(group_id, id, now);
                Ok(())
            }
            GroupState::PreparingRebalance => {
                self.restart_session(group_id, id, now);
                Err(ErrorCode::RebalanceInProgress)
            }
            _ => Err(ErrorCode::UnknownMemberId),
        }
    }

    /// Restarts a member's session timeout.
    pub(in crate::group) fn restart_session(&mut self, group_id: &GroupId, id: &MemberId, now: Now) {
        let Some(group) = self.classic.get_mut(group_id) else { return };
        let Some(member) = group.members.get_mut(id) else { return };
        // BUG(sessions-last-twice, none: a mutant): doubles the timeout.
        let times = 1 + u32::from(self.museum.has(Bug::SessionsLastTwice));
        let due = now.monotonic + member.session_timeout * times;
        self.timers.set(due, Timer::Session(group_id.clone(), id.clone()));
        self.cancel_sync_timeout_if_complete(group_id);
    }

    /// A session timeout has expired: removes the member, unless it waits for a response from the
    /// coordinator.
    pub(in crate::group) fn session_expired(
        &mut self,
        group_id: &GroupId,
        id: &MemberId,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let Some(group) = self.classic.get_mut(group_id) else { return };
        // BUG(pending-member-blocks-rebalance, KAFKA-7909): waits forever for a member id that was handed
        // out and never used.
        if group.pending.contains(id) && self.museum.has(Bug::PendingMemberBlocksRebalance) {
            return;
        }
        if group.pending.remove(id) {
            return self.complete_if_all_joined(group_id, cx);
        }
        let Some(member) = group.members.get(id) else { return };
        // BUG(waiting-member-expires, none: a mutant): expects heartbeats of a member that waits for an answer.
        if member.is_waiting() && !self.museum.has(Bug::WaitingMemberExpires) {
            let due = cx.now.monotonic + member.session_timeout;
            return self.timers.set(due, Timer::Session(group_id.clone(), id.clone()));
        }
        self.remove_member(group_id, id, RemovalReason::SessionExpired, cx);
        self.rebalance_or_complete(group_id, RebalanceReason::SessionExpired, cx);
    }

    /// Removes a member. Its waiting requests fail with `UnknownMemberId`.
    pub(in crate::group) fn remove_member(
        &mut self,
        group_id: &GroupId,
        id: &MemberId,
        why: RemovalReason,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let Some(member) = self.classic.get_mut(group_id).and_then(|group| group.remove(id)) else { return };
        self.timers.cancel(&Timer::Session(group_id.clone(), id.clone()));
        let error = ErrorCode::UnknownMemberId;
        if let Some(waiting) = member.awaiting_join {
            cx.answer(waiting, Response::JoinGroup(JoinGroupResponse::refused(error, MemberId::default())));
        }
        if let Some(caller) = member.awaiting_sync {
            cx.answer(caller, Response::SyncGroup(SyncGroupResponse::refused(error)));
        }
        self.report_removed(group_id, id, why, cx);
    }

    /// Serves LeaveGroup. Each member gets its own error.
    pub(in crate::group) fn leave(
        &mut self,
        caller: Caller,
        request: &LeaveGroupRequest,
        cx: &mut CoordinatorContext<'_>,
    ) {
        let group_id = &request.group;
        let mut members = Vec::with_capacity(request.members.len());
        for leaving in &request.members {
            let left = self.leave_one(group_id, leaving, cx);
            members.push((leaving.clone(), left.err()));
        }
        // An empty group has at most unused member ids, and stays as it is.
        let is_empty = self.classic.get(group_id).is_none_or(|group| group.state == GroupState::Empty);
        if !is_empty && members.iter().any(|(_, error)| error.is_none()) {
            self.rebalance_or_complete(group_id, RebalanceReason::MemberLeft, cx);
        }
        cx.answer(caller, Response::LeaveGroup(LeaveGroupResponse { error: None, members }));
    }

    /// Removes one member, or a member id that was handed out and not used yet. Refuses with `UnknownMemberId` or
    /// `FencedInstanceId`.
    fn leave_one(
        &mut self,
        group_id: &GroupId,
        leaving: &LeavingMember,
        cx: &mut CoordinatorContext<'_>,
    ) -> Result<(), ErrorCode> {
        let group = self.classic.get_mut(group_id).ok_or(ErrorCode::UnknownMemberId)?;
        if group.pending.remove(&leaving.member) {
            self.timers.cancel(&Timer::Session(group_id.clone(), leaving.member.clone()));
            return Ok(());
        }
        let id = match &leaving.instance {
            // An operator names a static member by its `group.instance.id` alone.
            Some(instance) if leaving.member.is_empty() => {
                group.instances.get(instance).cloned().ok_or(ErrorCode::UnknownMemberId)?
            }
            instance => {
                check_classic_member(group, &leaving.member, instance.as_ref())?;
                leaving.member.clone()
            }
        };
        self.remove_member(group_id, &id, RemovalReason::Left, cx);
        Ok(())
    }
}
