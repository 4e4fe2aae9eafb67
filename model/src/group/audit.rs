//! The audit of a group coordinator at rest: its timers and its waiting requests fit the states of its groups.

use super::{Coordinator, Timer, classic::ClassicGroup};
use crate::{
    duty::{Audit, duty},
    event::GroupState,
    units::{GroupId, MemberId, Offset},
};

impl Coordinator {
    /// Takes the high watermark and the end of its log.
    pub(crate) fn audit(&self, high_watermark: Offset, end: Offset) -> Audit {
        let Some(state) = self.state() else { return Ok(()) };
        duty!("schedule the expiry of offsets", self.has_timer(Timer::Expiry));
        if high_watermark == end {
            duty!(
                "complete the committed writes of groups",
                self.appended.is_empty() && self.pending_writes.is_empty()
            );
            duty!(
                "apply the committed records of groups",
                self.shard.appended() == Some(self.applied()) && state == self.committed()
            );
        }
        for (id, group) in &self.classic {
            self.audit_classic(id, group)?;
        }
        duty!(
            "coordinate a stored group",
            state.classic_groups().all(|(id, _)| self.classic.contains_key(id))
        );
        for (id, group) in state.consumers() {
            duty!("time the session of a member", group.members().keys().all(|it| self.has_session(id, it)));
            duty!("end the classic state of an upgraded group", !self.classic.contains_key(id));
        }
        for (id, group) in state.share_groups() {
            let has_session = |it: &MemberId| self.has_timer(Timer::ShareSession(id.clone(), it.clone()));
            duty!("time the session of a member", group.members.keys().all(has_session));
        }
        let is_needed = |timer: &Timer| match timer {
            Timer::Join(id) => self.classic(id).is_some_and(|it| it.state == GroupState::PreparingRebalance),
            Timer::Sync(id) => self
                .classic(id)
                .is_some_and(|it| matches!(it.state, GroupState::CompletingRebalance | GroupState::Stable)),
            Timer::Revocation(id, member) => {
                state.consumer(id).is_some_and(|it| it.members().contains_key(member))
            }
            Timer::ShareSession(id, member) => {
                state.share(id).is_some_and(|it| it.members.contains_key(member))
            }
            // The timer of a member id that was never used outlives its group.
            Timer::Session(..) | Timer::Expiry => true,
        };
        duty!("cancel a timer of a group", self.timers.iter().all(|(timer, _)| is_needed(timer)));
        Ok(())
    }

    fn audit_classic(&self, id: &GroupId, group: &ClassicGroup) -> Audit {
        let joins = group.state == GroupState::PreparingRebalance;
        duty!("forget a deleted group", group.state != GroupState::Dead);
        duty!("end the initial delay of a group", joins || group.first_delay.is_none());
        duty!("stop waiting for SyncGroup requests", !joins || group.unsynced.is_empty());
        duty!(
            "forget the protocol of an empty group",
            group.state != GroupState::Empty || group.protocol.is_none()
        );
        for (member, it) in &group.members {
            duty!("time the session of a member", self.has_session(id, member));
            duty!("complete the join of a member", joins || !it.new && it.awaiting_join.is_none());
            duty!(
                "respond to a SyncGroup request",
                it.awaiting_sync.is_none() || group.state == GroupState::CompletingRebalance
            );
        }
        Ok(())
    }

    fn has_timer(&self, timer: Timer) -> bool {
        self.timers.get(&timer).is_some()
    }

    fn has_session(&self, id: &GroupId, member: &MemberId) -> bool {
        self.has_timer(Timer::Session(id.clone(), member.clone()))
    }
}
