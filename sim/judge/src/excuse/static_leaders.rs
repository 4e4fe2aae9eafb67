//! A static member that leads its group starts again.

use trial_model::{time::Instant, units::NodeId};

use super::{Excuse, OnKafka};
use crate::{scene::Scene, state::groups::Group};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "static_leaders",
    is_bug: true,
    lasts: false,
    happens: "the static member that leads a group starts again, and returns to the same generation",
    then: "it assigns nothing. Partitions that were created since the last assignment wait for the next rebalance",
    ticket: "KIP-814",
    on_kafka: OnKafka::Seen("excuses/static-leader-misses-a-new-partition"),
};

impl Scene<'_> {
    /// Whether a partition that the group's leader has `heard` of may have no owner: it was created between the
    /// assignment and the leader's return. `joined` says when the leader last joined.
    pub(crate) fn excuses_static_leader(
        &self,
        group: &Group,
        leader: NodeId,
        joined: Instant,
        heard: Instant,
    ) -> bool {
        let own = self.cluster.groups.owner(leader).filter(|own| own.generation == group.generation);
        let knew = own.map_or(joined, |own| own.since.max(joined));
        let made = group.assigned();
        self.grants(&EXCUSE, made < heard && heard <= knew && made < joined)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, GroupState},
        units::LeaderEpoch,
    };
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    #[test]
    fn a_partition_created_while_the_static_leader_was_away_waits_for_the_next_rebalance() {
        let mut bench = Bench::of("groups_become_stable").begun();
        bench.phase(Phase::Settle).named("orders").coordinates(1, 4);
        bench.group(1, 4, GroupState::Stable, 5, &[C1]).wait(1);
        joins_as_leader(&mut bench);
        bench.owns(C1, 5, &[]).wait(4);
        assert_eq!(bench.unsettled(), Vec::<String>::new());
        bench.group(1, 4, GroupState::CompletingRebalance, 6, &[C1]).group(
            1,
            4,
            GroupState::Stable,
            6,
            &[C1],
        );
        bench.owns(C1, 6, &[]);
        assert!(bench.unsettled()[0].contains("no member of group billing owns"));
    }

    /// The group leader had to assign partitions before it knew the topic, and learned of the topic before the
    /// assignment was complete. Then the group leader stops, and returns in the same generation.
    #[test]
    fn a_partition_that_the_static_leader_learned_of_too_late_waits_for_the_next_rebalance() {
        for (back, unsettled) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of("groups_become_stable").begun();
            bench.phase(Phase::Settle).named("orders").coordinates(1, 4);
            bench.group(1, 4, GroupState::CompletingRebalance, 5, &[C1]);
            let leads =
                || Event::GroupJoined { group: GROUP.into(), member: member(C1), generation: 5, leads: true };
            bench.say(C1, leads()).wait(1);
            let (leader, epoch) = (Some(b(1)), LeaderEpoch(1));
            bench.say(C1, Event::MetadataLearned { partition: P, leader, epoch }).wait(1);
            bench.group(1, 4, GroupState::Stable, 5, &[C1]).wait(1);
            if back {
                bench.say(C1, leads());
            }
            bench.owns(C1, 5, &[]).wait(4);
            assert_eq!(bench.unsettled().len(), unsettled);
        }
    }

    /// The records of a newer generation are lost in a power loss of the coordinator, so an older assignment is valid
    /// again. That also holds if the lost records had deleted the group.
    #[test]
    fn a_partition_newer_than_a_restored_generation_waits_for_the_next_rebalance() {
        for (lost, deleted, unsettled) in [(true, false, 0), (true, true, 0), (false, false, 1)] {
            let mut bench = Bench::of("groups_become_stable").begun();
            bench.phase(Phase::Settle).named("orders").coordinates(1, 4);
            bench.group(1, 4, GroupState::CompletingRebalance, 5, &[C1]).wait(1);
            bench.group(1, 4, GroupState::Stable, 5, &[C1]).wait(1);
            joins_as_leader(&mut bench);
            bench.group(1, 4, GroupState::CompletingRebalance, 6, &[C1]).wait(1);
            bench.group(1, 4, GroupState::Stable, 6, &[C1]).wait(1);
            if deleted {
                bench.group(1, 4, GroupState::Dead, 7, &[]).wait(1);
            }
            let generation = if lost { 5 } else { 6 };
            bench.coordinates(2, 5).group(2, 5, GroupState::Stable, generation, &[C1]).wait(1);
            let (group, member) = (GROUP.into(), member(C1));
            bench.say(C1, Event::GroupJoined { group, member, generation, leads: true });
            bench.owns(C1, generation, &[]).wait(4);
            assert_eq!(bench.unsettled().len(), unsettled, "{:?}", bench.unsettled());
        }
    }

    /// The leader assigns partitions for the same generation number again, and leaves out one that it already knows.
    #[test]
    fn a_partition_left_out_of_a_repeated_generation_is_reported() {
        let mut bench = Bench::of("groups_become_stable").begun();
        bench.phase(Phase::Settle).named("orders").coordinates(1, 4);
        let leads = |bench: &mut Bench| {
            let (group, member) = (GROUP.into(), member(C1));
            bench.say(C1, Event::GroupJoined { group, member, generation: 6, leads: true }).wait(1);
        };
        bench.group(1, 4, GroupState::Stable, 5, &[C1]).wait(1);
        bench.group(1, 4, GroupState::CompletingRebalance, 6, &[C1]).wait(1);
        leads(&mut bench);
        bench.group(1, 4, GroupState::Stable, 6, &[C1]).wait(1);
        bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 5, &[C1]).wait(1);
        let (leader, epoch) = (Some(b(1)), LeaderEpoch(1));
        bench.say(C1, Event::MetadataLearned { partition: P, leader, epoch }).wait(1);
        bench.group(2, 5, GroupState::CompletingRebalance, 6, &[C1]).wait(1);
        leads(&mut bench);
        bench.group(2, 5, GroupState::Stable, 6, &[C1]).owns(C1, 6, &[]).wait(4);
        assert_eq!(bench.unsettled().len(), 1, "{:?}", bench.unsettled());
    }

    /// The leader learns of the new partition before it gets its own assignment, and wrongly assumes that the partition
    /// is assigned.
    #[test]
    fn a_partition_that_the_static_leader_learns_of_before_its_assignment_waits_for_the_next_rebalance() {
        for (first, unsettled) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of("groups_become_stable").begun();
            bench.phase(Phase::Settle).named("orders").coordinates(1, 4);
            bench.group(1, 4, GroupState::CompletingRebalance, 5, &[C1]);
            bench.group(1, 4, GroupState::Stable, 5, &[C1]).wait(1);
            bench.say(
                C1,
                Event::GroupJoined { group: GROUP.into(), member: member(C1), generation: 5, leads: true },
            );
            let (leader, epoch) = (Some(b(1)), LeaderEpoch(1));
            let heard = Event::MetadataLearned { partition: P, leader, epoch };
            if first {
                bench.wait(1).say(C1, heard).wait(1).owns(C1, 5, &[]);
            } else {
                bench.owns(C1, 5, &[]).wait(1).say(C1, heard);
            }
            bench.wait(4);
            assert_eq!(bench.unsettled().len(), unsettled);
        }
    }
}
