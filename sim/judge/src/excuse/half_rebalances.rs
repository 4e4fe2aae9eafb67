//! A static member returns with a new member id between the two halves of a cooperative rebalance.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind, GroupState},
    time::Instant,
    units::{GroupId, MemberId, NodeId, TopicPartition},
};
use trial_trace::world_event::WorldEvent;

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::groups::{Group, OwnedPartitions},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "half_rebalances",
    is_bug: true,
    lasts: false,
    happens: "a static member has to revoke a partition in a cooperative rebalance, and restarts or polls too late before it joins the second one",
    then: "it gets its place in the first assignment back. The partition has no owner until the next rebalance",
    ticket: "KIP-345, KIP-429",
    on_kafka: OnKafka::Seen("regressions/static-member-polls-too-late-between-rebalances"),
};

/// What members have given up, and when static members have returned.
#[derive(Default)]
pub(super) struct HalfRebalances {
    /// Partitions that members gave up because of the current assignment of their group.
    given_up: Vec<GivenUp>,
    /// What members owned when they died, left or lost their partitions, until their next assignment.
    interrupted: Vec<OwnedPartitions>,
    /// When static members last joined a stable group. A member that replaces another one causes no rebalance there.
    returned: BTreeMap<(GroupId, MemberId), Instant>,
}

/// A partition that a member owned until a new assignment.
struct GivenUp {
    group: GroupId,
    /// The generation of the assignment.
    generation: i32,
    partition: TopicPartition,
    by: NodeId,
    /// When it gave the partition up. If it never applied the assignment, when that was computed.
    at: Instant,
}

impl ExcuseState for HalfRebalances {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::PartitionsOwned, EventKind::MemberAdded], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let groups = &scene.cluster.groups;
        match event {
            Event::PartitionsOwned { lost, .. } if *lost || groups.left.contains(&scene.node) => {
                self.interrupt(scene, scene.node)
            }
            Event::PartitionsOwned { group, generation, partitions, .. } => {
                self.gives_up(scene, group, *generation, partitions)
            }
            Event::MemberAdded { group, member, instance: Some(_), .. }
                if groups.group(group).is_some_and(|it| it.state == GroupState::Stable) =>
            {
                self.returned.insert((group.clone(), member.clone()), scene.at);
            }
            _ => {}
        }
    }

    fn before_world(&mut self, scene: Scene<'_>, event: &WorldEvent) {
        if let WorldEvent::NodeStopped { node, .. } = *event {
            self.interrupt(scene, node);
        }
    }
}

impl HalfRebalances {
    /// Remembers what a member had before the assignment of this generation, and does not have after it.
    fn gives_up(&mut self, scene: Scene<'_>, group: &GroupId, generation: i32, has: &[TopicPartition]) {
        let (now, node, groups) = (scene.at, scene.node, &scene.cluster.groups);
        let interrupted = self.interrupted.extract_if(.., |it| it.node == node).last();
        let made = groups.group(group).and_then(|it| it.assigned_in(generation));
        let Some(made) = made else { return };
        let before = interrupted.as_ref().or_else(|| groups.owners.iter().find(|it| it.node == node));
        let Some(before) = before.filter(|it| it.group == *group && it.since < made) else { return };
        self.given_up.retain(|it| it.group != *group || it.generation == generation);
        let gone = before.partitions.iter().filter(|it| !has.contains(it));
        let (group, by, at) = (group.clone(), node, if interrupted.is_some() { made } else { now });
        self.given_up.extend(gone.map(|partition| GivenUp {
            group: group.clone(),
            generation,
            partition: *partition,
            by,
            at,
        }));
    }

    /// A member stops owning its partitions, and no assignment has told it to.
    fn interrupt(&mut self, scene: Scene<'_>, node: NodeId) {
        let owned = scene.cluster.groups.owner(node).filter(|it| !it.partitions.is_empty()).cloned();
        self.interrupted.extend(owned);
    }
}

impl Scene<'_> {
    /// Whether a partition may have no owner: the member that had to give it up in the current generation was to join
    /// again, and was replaced before.
    pub(crate) fn excuses_half_rebalance(&self, group: &Group, partition: TopicPartition) -> bool {
        let state = self.state::<HalfRebalances>();
        self.grants(
            &EXCUSE,
            state.given_up.iter().any(|it| {
                let returned = state.returned.iter().any(|((id, member), at)| {
                    *id == group.id && *at > it.at && group.node_of(member) == Some(it.by)
                });
                it.group == group.id
                    && it.generation == group.generation
                    && it.partition == partition
                    && returned
            }),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, GroupState},
        units::GroupId,
    };
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    #[test]
    fn a_partition_waits_if_its_former_owner_does_not_join_again() {
        for (returns, reported) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of("groups_become_stable").begun();
            bench.phase(Phase::Settle).named("orders").coordinates(1, 4);
            joins_as_leader(&mut bench);
            bench.group(1, 4, GroupState::Stable, 5, &[C1]).owns(C1, 5, &[P]).wait(1);
            bench.group(1, 4, GroupState::CompletingRebalance, 6, &[C1]).wait(1);
            bench.group(1, 4, GroupState::Stable, 6, &[C1]).wait(1).owns(C1, 6, &[]).wait(1);
            if returns {
                let (group, member, instance) = (GROUP.into(), member(C1), Some("m-1".into()));
                bench.say(b(1), Event::MemberAdded { group, member, instance, node: C1 });
            }
            assert_eq!(bench.wait(4).unsettled().len(), reported, "{:?}", bench.unsettled());
        }
    }

    #[test]
    fn it_also_waits_if_the_owner_never_applied_the_assignment_and_returns_to_a_stable_group() {
        for (state, reported) in [(GroupState::Stable, 0), (GroupState::CompletingRebalance, 1)] {
            let mut bench = Bench::of("groups_become_stable").begun();
            bench.phase(Phase::Settle).named("orders").coordinates(1, 4);
            joins_as_leader(&mut bench);
            bench.group(1, 4, GroupState::Stable, 5, &[C1]).owns(C1, 5, &[P]).wait(1);
            bench.group(1, 4, GroupState::CompletingRebalance, 6, &[C1]).wait(1);
            bench.group(1, 4, state, 6, &[C1]).wait(1);
            let (group, member) = (GroupId::from(GROUP), member(C1));
            let lost = Event::PartitionsOwned {
                group: group.clone(),
                member: member.clone(),
                generation: 5,
                partitions: Vec::new(),
                lost: true,
            };
            bench.say(C1, lost).wait(1);
            bench.say(b(1), Event::MemberAdded { group, member, instance: Some("m-1".into()), node: C1 });
            bench.group(1, 4, GroupState::Stable, 6, &[C1]).owns(C1, 6, &[]);
            assert_eq!(bench.wait(4).unsettled().len(), reported, "{:?}", bench.unsettled());
        }
    }
}
