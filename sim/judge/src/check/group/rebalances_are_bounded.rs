//! Is a member that sends no SyncGroup request removed in time? (`WB-SyncTime`)

use std::time::Duration;

use trial_model::{
    event::{Event, EventKind, GroupState, RemovalReason},
    group::Coordinator,
    node::Node,
    time::Instant,
    units::{GroupId, MemberId, NodeId, TopicPartition},
};

use super::{Finding, Found, Inside, Inspect, Label, Name, Violation, declare};

declare! {
    safety(rebalances_are_bounded, "WB-SyncTime").about_groups();
    about "Once all members of a classic group have joined, the coordinator waits for SyncGroup requests no longer than the group's rebalance timeout, whatever the session timeout is (KAFKA-12890).";
    judged_by Inspect: RebalancesAreBounded::default();
    leads_to [];
    relies_on Nothing;
    finds RebalanceTooLong "{node} waited too long for a member of {group}" ["waited" "allowed"]
        as WaitedTooLong;
}

/// How late a coordinator's timer may fire.
const SLACK: Duration = Duration::from_millis(500);

#[derive(Default)]
struct RebalancesAreBounded {
    waits: Vec<SyncWait>,
}

/// A coordinator that waits for the SyncGroup requests of a generation.
struct SyncWait {
    node: NodeId,
    by: TopicPartition,
    group: GroupId,
    /// Since when, by the coordinator's clock.
    since: Instant,
    /// The group's rebalance timeout: that of its slowest member.
    timeout: Duration,
    /// The session timeout of each member.
    sessions: Vec<(MemberId, Duration)>,
}

impl Inspect for RebalancesAreBounded {
    fn inspects(&self) -> &'static [EventKind] {
        &[
            EventKind::CoordinatorLoaded,
            EventKind::CoordinatorUnloaded,
            EventKind::GroupStateChanged,
            EventKind::MemberRemoved,
        ]
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let Node::Broker(broker) = inside.state else { return };
        let group_of = |by: TopicPartition, group: &GroupId| {
            let coordinator = broker.coordinators().find(|it: &&Coordinator| it.partition() == by)?;
            let group = coordinator.classic(group)?;
            let sessions = group.members.iter().map(|(id, member)| (id.clone(), member.session_timeout));
            Some((group.rebalance_timeout(), sessions.collect()))
        };
        for event in inside.events {
            let Some((group, waited, timeout)) =
                self.heard(inside.node, inside.now.monotonic, event, group_of)
            else {
                continue;
            };
            found.report(INFO.name, |n| {
                let waited = waited.as_secs_f64();
                Violation::new(
                    Finding::RebalanceTooLong,
                    format!("{} waited too long for a member of group {group}", Name(n, inside.node)),
                )
                .by(inside.node)
                .of_group(&group)
                .line(
                    Label::Waited,
                    format!("{waited:.3}s for its SyncGroup request, until its session expired"),
                )
                .line(Label::Allowed, format!("{:.3}s, the group's rebalance timeout", timeout.as_secs_f64()))
            });
        }
    }
}

impl RebalancesAreBounded {
    /// Handles an event of a coordinator. If the coordinator waited too long, gives the group, how long it waited, and
    /// how long it may.
    fn heard(
        &mut self,
        node: NodeId,
        now: Instant,
        event: &Event,
        group_of: impl Fn(TopicPartition, &GroupId) -> Option<(Duration, Vec<(MemberId, Duration)>)>,
    ) -> Option<(GroupId, Duration, Duration)> {
        match event {
            Event::CoordinatorLoaded { partition, .. } | Event::CoordinatorUnloaded { partition, .. } => {
                self.waits.retain(|wait| wait.node != node || wait.by != *partition);
            }
            Event::GroupStateChanged { group, partition: by, state, .. } => {
                self.waits.retain(|wait| wait.node != node || wait.group != *group);
                if *state == GroupState::CompletingRebalance
                    && let Some((timeout, sessions)) = group_of(*by, group)
                {
                    self.waits.push(SyncWait {
                        node,
                        by: *by,
                        group: group.clone(),
                        since: now,
                        timeout,
                        sessions,
                    });
                }
            }
            // The session of a member that waits for its SyncGroup response does not expire. So this member has sent no
            // SyncGroup request.
            Event::MemberRemoved { group, member, why: RemovalReason::SessionExpired } => {
                let wait = self.waits.iter().find(|wait| wait.node == node && wait.group == *group)?;
                // After a pause of the coordinator all its timers are late, and the one with the shorter timeout fires
                // first. If that is the session timeout, the expired session proves nothing.
                let (_, session) = wait.sessions.iter().find(|(id, _)| id == member)?;
                if *session <= wait.timeout {
                    return None;
                }
                let waited = now.since(wait.since);
                return (waited > wait.timeout + SLACK).then(|| (group.clone(), waited, wait.timeout));
            }
            _ => {}
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use trial_model::units::{LeaderEpoch, Offset, TopicId};

    use super::*;

    const BY: TopicPartition = TopicPartition { topic: TopicId(7), partition: 0 };

    fn at(ms: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(ms)
    }

    fn state(state: GroupState) -> Event {
        let (group, coordinator) = ("billing".into(), LeaderEpoch(1));
        Event::GroupStateChanged {
            group,
            partition: BY,
            coordinator,
            state,
            generation: 1,
            members: Vec::new(),
        }
    }

    fn removed(why: RemovalReason) -> Event {
        Event::MemberRemoved { group: "billing".into(), member: MemberId("m".into()), why }
    }

    /// Whether a coordinator is reported for events at these times, in milliseconds, with a rebalance timeout of a
    /// second.
    fn noticed(said: &[(u64, Event)]) -> bool {
        noticed_of(3, said)
    }

    /// The same for a member with this session timeout, in seconds.
    fn noticed_of(session: u64, said: &[(u64, Event)]) -> bool {
        let mut check = RebalancesAreBounded::default();
        let sessions = || vec![(MemberId("m".into()), Duration::from_secs(session))];
        let group_of = |_, _: &GroupId| Some((Duration::from_secs(1), sessions()));
        let mut all = said.iter().map(|(ms, event)| check.heard(NodeId(1), at(*ms), event, group_of));
        all.any(|late| late.is_some())
    }

    #[test]
    fn waiting_until_the_session_timeout_is_reported() {
        let begins = (100, state(GroupState::CompletingRebalance));
        let late = (2_000, removed(RemovalReason::SessionExpired));
        assert!(noticed(&[begins.clone(), late.clone()]));
        assert!(!noticed(&[begins.clone(), (900, removed(RemovalReason::SessionExpired))]));
        assert!(!noticed(&[begins.clone(), (2_000, removed(RemovalReason::SyncExpired))]));
        assert!(!noticed(&[begins.clone(), (300, state(GroupState::Stable)), late.clone()]));
        assert!(!noticed(&[begins, (1_200, state(GroupState::PreparingRebalance)), late]));
    }

    #[test]
    fn a_paused_coordinator_may_notice_a_shorter_session_late() {
        let begins = (100, state(GroupState::CompletingRebalance));
        let late = (8_000, removed(RemovalReason::SessionExpired));
        assert!(!noticed_of(1, &[begins.clone(), late.clone()]));
        assert!(noticed_of(2, &[begins, late]));
    }

    #[test]
    fn a_coordinator_that_reloads_its_groups_waits_for_no_member() {
        let begins = (100, state(GroupState::CompletingRebalance));
        let unloaded = Event::CoordinatorUnloaded { partition: BY, epoch: LeaderEpoch(1) };
        let (end, groups) = (Offset::ZERO, 1);
        let loaded = Event::CoordinatorLoaded { partition: BY, epoch: LeaderEpoch(2), end, groups };
        for again in [unloaded, loaded] {
            let late = (2_000, removed(RemovalReason::SessionExpired));
            assert!(!noticed(&[begins.clone(), (300, again), late]));
        }
    }
}
