//! Heartbeats in a classic group, and how a member leaves it.
//!
//! Kafka's `Heartbeat` and `HeartbeatThread`. A member sends a heartbeat every `heartbeat.interval.ms`, also
//! while its application processes records. If the application has not polled for `max.poll.interval.ms`, the
//! member leaves, so that others can take over its partitions.

use crate::{
    consumer::{
        Consumer,
        group::{Group, Membership, MembershipStage, SentGroupRequest},
    },
    event::MembershipEnd,
    machine::Effects,
    museum::Bug,
    protocol::{
        ErrorCode, Request,
        groups::{HeartbeatRequest, LeaveGroupRequest, LeavingMember, NO_GENERATION},
    },
    time::Now,
    units::MemberId,
};

impl Consumer {
    /// Sends the next heartbeat, if it is due.
    pub(in crate::consumer) fn send_heartbeat(&mut self, now: Now, effects: &mut Effects) {
        if self.background.is_stalled() || self.background.oversleeps {
            return;
        }
        if self.is_modern() {
            return self.send_modern_heartbeat(now, effects);
        }
        let Some(group) = &mut self.group else { return };
        let Some(classic) = group.classic() else { return };
        if !group.is_member() || group.dead || group.coordinator.is_none() {
            return;
        }
        let expires = classic.last_response_at + self.config.session_timeout_ms;
        if expires <= now.monotonic {
            // No response within the session timeout. The group may have another coordinator by now, so the
            // member searches for it and stays a member.
            return self.forget_coordinator(now, effects);
        }
        group.wait(expires);
        if !group.poll_loop.is_polling() && group.closing.is_none() {
            let late = group.poll_loop.polled_at + self.config.max_poll_interval_ms;
            if late <= now.monotonic {
                return self.leave(now, MembershipEnd::PollTooLate, false, effects);
            }
            group.wait(late);
        }
        if group.heartbeat_in_flight {
            return;
        }
        if group.heartbeat_at > now.monotonic {
            return group.wait(group.heartbeat_at);
        }
        let Some(coordinator) = group.ready(now.monotonic) else { return };
        group.heartbeat_in_flight = true;
        group.heartbeat_at = now.monotonic + self.config.heartbeat_interval_ms;
        // BUG(heartbeat-interval-ignored, none: a mutant): takes the wrong setting.
        if self.museum.has(Bug::HeartbeatIntervalIgnored) {
            group.heartbeat_at = now.monotonic + self.config.retry_backoff_ms;
        }
        let (member, generation) = (group.member.clone(), group.generation);
        let request = Request::Heartbeat(HeartbeatRequest {
            group: group.id.clone(),
            generation,
            member: member.clone(),
            instance: group.instance.clone(),
        });
        group.net.send(
            now.monotonic,
            coordinator,
            request,
            SentGroupRequest::Heartbeat(member, generation),
            effects,
        );
    }

    /// Handles the response to a heartbeat that was sent by `member` in `generation`.
    pub(in crate::consumer) fn heartbeat_answered(
        &mut self,
        now: Now,
        member: &MemberId,
        generation: i32,
        error: Option<ErrorCode>,
        effects: &mut Effects,
    ) {
        let Some(group) = &mut self.group else { return };
        let current = group.is_current(member, generation);
        match error {
            None => group.note_response(now),
            Some(ErrorCode::RebalanceInProgress) => {
                group.note_response(now);
                if matches!(group.stage, MembershipStage::Stable) {
                    self.want_rejoin(effects);
                }
            }
            Some(ErrorCode::IllegalGeneration | ErrorCode::UnknownMemberId | ErrorCode::FencedInstanceId)
                if !current =>
            {
                group.note_response(now);
            }
            Some(ErrorCode::FencedInstanceId) => self.stop_fenced(now, effects),
            Some(error @ (ErrorCode::IllegalGeneration | ErrorCode::UnknownMemberId)) => {
                group.heartbeat_in_flight = false;
                let keeps_id = error == ErrorCode::IllegalGeneration;
                self.reset_generation(keeps_id, MembershipEnd::Fenced, effects);
            }
            Some(error) => {
                self.heartbeat_lost(now);
                if Group::needs_coordinator_search(error) {
                    self.forget_coordinator(now, effects);
                }
            }
        }
    }

    /// A heartbeat has failed: tries again after a pause.
    pub(in crate::consumer) fn heartbeat_lost(&mut self, now: Now) {
        let Some(group) = &mut self.group else { return };
        group.heartbeat_in_flight = false;
        group.heartbeat_at = now.monotonic + group.backoff.rest(group.heartbeat_failures);
        group.heartbeat_failures = group.heartbeat_failures.saturating_add(1);
    }

    /// Leaves the group. Static members do not send LeaveGroup, because they are expected back (KIP-345).
    ///
    /// With `gives_up` the partitions are revoked now. Otherwise they are revoked at the application's next
    /// poll.
    pub(in crate::consumer) fn leave(
        &mut self,
        now: Now,
        why: MembershipEnd,
        gives_up: bool,
        effects: &mut Effects,
    ) {
        if self.is_modern() {
            return self.leave_modern(now, why, gives_up, effects);
        }
        let Some(group) = &mut self.group else { return };
        if group.is_in_zookeeper() {
            return self.leave_zookeeper(now, why, effects);
        }
        if gives_up {
            let lost = group.generation == NO_GENERATION || group.member.is_empty() || group.is_rebalancing();
            self.revoke_all(now, lost, effects);
        }
        let Some(group) = &mut self.group else { return };
        let is_known = !matches!(group.stage, MembershipStage::Unjoined) && !group.member.is_empty();
        if group.instance.is_none()
            && is_known
            // BUG(member-leaves-silently, none: a mutant): does as a static member does.
            && !self.museum.has(Bug::MemberLeavesSilently)
            && let Some(coordinator) = group.ready(now.monotonic)
        {
            let leaving = LeavingMember { member: group.member.clone(), instance: None };
            let members = alloc::vec![leaving];
            let request = Request::LeaveGroup(LeaveGroupRequest { group: group.id.clone(), members });
            group.net.send(now.monotonic, coordinator, request, SentGroupRequest::LeaveGroup, effects);
        }
        self.reset_generation(false, why, effects);
    }
}

impl Group {
    /// The coordinator has answered, so the session timeout starts again.
    fn note_response(&mut self, now: Now) {
        self.heartbeat_in_flight = false;
        self.heartbeat_failures = 0;
        if let Membership::Classic(classic) = &mut self.membership {
            classic.last_response_at = now.monotonic;
        }
    }
}
