//! A group coordinator does not know that it was replaced.

use std::{collections::BTreeSet, time::Duration};

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{GroupId, MemberId, Offset, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::groups::{Group, GroupProgress, Groups, Instance},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "replaced_coordinators",
    is_bug: true,
    lasts: false,
    happens: "a group coordinator is partitioned from the controllers, and does not know that it was replaced",
    then: "a client that still asks it receives an old committed offset, does not wait for one that a transaction has sent, and processes records again, also in exactly-once applications",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/former-coordinator-fences-a-member"),
};

/// The groups to which a coordinator that had not heard of its successor has told an old committed offset.
#[derive(Default)]
pub(super) struct OldOffsets(BTreeSet<GroupId>);

impl ExcuseState for OldOffsets {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::CommittedTold], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let Event::CommittedTold { group, partition, offset } = event else { return };
        let groups = &scene.cluster.groups;
        let Some(known) = groups.group(group) else { return };
        let Some(progress) = known.progress_in(*partition) else { return };
        let newest = progress.commits.iter().rfind(|it| it.told && !it.forgotten);
        if (groups.has_pending(group, *partition) || newest.map(|it| it.offset) != *offset)
            && groups.is_outdated(scene.at, known, progress, *offset)
        {
            self.0.insert(group.clone());
        }
    }
}

/// How long an answer of a coordinator that has stopped may be under way.
const UNDER_WAY: Duration = Duration::from_secs(3);

impl Groups {
    /// Whether a coordinator that has not heard of its successor tells that `offset` is committed.
    fn is_outdated(
        &self,
        now: Instant,
        group: &Group,
        progress: &GroupProgress,
        offset: Option<Offset>,
    ) -> bool {
        let (partition, newest, _) = group.coordinator;
        let serves = |until: Option<Instant>| until.is_none_or(|until| now.since(until) <= UNDER_WAY);
        let mut former = self.hosted.iter().filter(|it| it.partition == partition && it.epoch < newest);
        former.any(|it| serves(it.until) && progress.may_be_told(it.epoch, offset))
    }

    /// Whether a former coordinator confuses two members with the same `group.instance.id`. It did not know that it
    /// had been replaced when `instance` joined, so it still takes another member for the owner of that id.
    pub(crate) fn is_mistaken_for(&self, group: &Group, instance: &Instance) -> bool {
        let other = |member: &MemberId| {
            let known = group.instances.iter().find(|it| it.member == *member);
            known.is_some_and(|it| it.name == instance.name && it.member != instance.member)
        };
        let mut former = self.hosted.iter().filter(|it| {
            it.partition == group.coordinator.0
                && it.epoch < group.coordinator.1
                && it.until.is_none_or(|until| until > instance.at)
        });
        former.any(|it| {
            group.rosters.iter().any(|(by, _, members)| *by == it.epoch && members.iter().any(other))
        })
    }
}

impl Scene<'_> {
    /// Whether a coordinator that has not heard of its successor tells that `offset` is committed.
    pub(crate) fn tells_old_offset(
        &self,
        group: &Group,
        progress: &GroupProgress,
        offset: Option<Offset>,
    ) -> bool {
        self.grants(&EXCUSE, self.cluster.groups.is_outdated(self.at, group, progress, offset))
    }

    /// Whether a coordinator tells `offset` that had not heard of its successor when the client `asked`. It does not know
    /// the offsets that transactions have sent to the successor.
    pub(crate) fn misses_pending_offset(
        &self,
        group: &GroupId,
        (partition, offset): (TopicPartition, Option<Offset>),
        asked: Instant,
    ) -> bool {
        let groups = &self.cluster.groups;
        let Some(group) = groups.group(group) else { return false };
        let Some(progress) = group.progress_in(partition) else { return false };
        let (log, newest, _) = group.coordinator;
        let mut former = groups.hosted.iter().filter(|it| it.partition == log && it.epoch < newest);
        self.grants(
            &EXCUSE,
            former.any(|it| {
                it.until.is_none_or(|until| until > asked) && progress.may_be_told(it.epoch, offset)
            }),
        )
    }

    /// Whether a former coordinator takes another member for the owner of this `group.instance.id`.
    pub(crate) fn mistakes_instance(&self, group: &Group, instance: &Instance) -> bool {
        self.grants(&EXCUSE, self.cluster.groups.is_mistaken_for(group, instance))
    }

    /// Whether a member of the group was told an old committed offset. The records from there on may be processed
    /// again.
    pub(super) fn was_told_old_offset(&self, group: &GroupId) -> bool {
        self.grants(&EXCUSE, self.state::<OldOffsets>().0.contains(group))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, GroupState, MembershipEnd, RecordTag},
        protocol::transactions::TransactionResult::Commit,
        units::{LeaderEpoch, Offset},
    };

    use crate::testing::*;

    fn committed() -> Bench {
        let mut bench = Bench::of("committed_offsets_are_kept");
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]);
        bench.accepts(1, 4, C1, 5, 10).commit_acked(C1, 10);
        bench
    }

    /// Broker 1 accepts the commit although broker 2 has already replaced it. Broker 3 leads next. Broker 3 has the
    /// commit only if it copied the commit from broker 1 before it learned of broker 2.
    #[test]
    fn a_commit_at_a_replaced_coordinator_may_be_returned_or_not() {
        for told in [None, Some(10)] {
            let mut bench = Bench::of("committed_offsets_are_kept");
            bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]).coordinates(2, 5);
            bench.accepts(1, 4, C1, 5, 10).coordinates(3, 6).committed_asked(C9).committed_told(C9, told);
            assert_eq!(bench.fired(), 0);
            bench.committed_asked(C9).committed_told(C9, Some(7));
            assert_eq!(bench.fired(), 1);
        }
        let mut bench = Bench::of("committed_offsets_are_kept");
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]).coordinates(2, 5);
        bench.accepts(1, 4, C1, 5, 10).committed_asked(C9).committed_told(C9, Some(10));
        bench.committed_asked(C9).committed_told(C9, None);
        assert_eq!(bench.fired(), 1, "once a commit was returned, a later fetch must return it, too");
    }

    /// Broker 1 has not heard of broker 2, which has replaced it, and a client still asks it.
    #[test]
    fn a_replaced_coordinator_may_return_the_last_offset_that_it_knows() {
        for (knows, fired) in [(false, 0), (true, 1)] {
            let mut bench = committed();
            bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 5, &[C1]);
            bench.accepts(2, 5, C1, 5, 20).commit_acked(C1, 20);
            if knows {
                bench.uncoordinates(1, 4).wait(10);
            }
            bench.committed_asked(C9).committed_told(C9, Some(10));
            assert_eq!(bench.fired(), fired);
            bench.committed_asked(C9).committed_told(C9, Some(7));
            assert_eq!(bench.fired(), fired + 1);
        }
    }

    fn fenced(bench: &mut Bench) {
        let (group, why) = (GROUP.into(), MembershipEnd::InstanceFenced);
        bench.say(C1, Event::MembershipLost { group, member: member(C1), generation: 1, why });
    }

    fn added(bench: &mut Bench, node: trial_model::units::NodeId) {
        let (group, member, instance) = (GROUP.into(), member(node), Some("till-1".into()));
        bench.say(b(1), Event::MemberAdded { group, member, instance, node });
    }

    /// Broker 1 does not know yet that broker 2 coordinates the group, and knows only the member's former process.
    #[test]
    fn a_coordinator_that_was_replaced_may_know_the_former_process_only() {
        for (unloaded, fired) in [(false, 0), (true, 1)] {
            let mut bench = Bench::of("fenced_members_were_replaced");
            added(&mut bench, C9);
            bench.coordinates(1, 4).group(1, 4, trial_model::event::GroupState::Stable, 1, &[C9]);
            bench.coordinates(2, 5);
            if unloaded {
                bench.say(b(1), Event::CoordinatorUnloaded { partition: G, epoch: LeaderEpoch(4) });
            }
            bench.wait(1);
            added(&mut bench, C1);
            bench.group(2, 5, trial_model::event::GroupState::Stable, 2, &[C1]);
            fenced(&mut bench);
            assert_eq!(bench.fired(), fired);
        }
    }
    /// Broker 2 has replaced broker 1, which a member still asks. The member then processes the record @15 again.
    #[test]
    fn a_group_that_is_told_an_old_offset_may_have_two_results() {
        for (told, fired) in [(10, 0), (20, 1)] {
            let mut bench = Bench::of("results_count_once");
            bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]);
            bench.accepts(1, 4, C1, 5, 10).commit_acked(C1, 10).coordinates(2, 5);
            bench.group(2, 5, GroupState::Stable, 5, &[C1]).accepts(2, 5, C1, 5, 20).commit_acked(C1, 20);
            bench.committed_asked(C1).committed_told(C1, Some(told));
            for nth in 1..=2 {
                let (partition, offset, tag) = (P, Offset(15), RecordTag(nth));
                bench.opens(C1, nth).say(C1, Event::RecordForwarded { partition, offset, tag });
                bench.send(C1, nth).ack(C1, nth, nth).ending(C1, nth, Commit).ended(C1, nth, Commit);
            }
            assert_eq!(bench.finish().fired(), fired, "it is told @{told}");
        }
    }
}
