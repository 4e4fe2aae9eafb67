//! A static member returns with a new member id between the two halves of a cooperative rebalance.

use trial_model::units::TopicPartition;

use super::{Excuse, OnKafka};
use crate::judge::{scene::Scene, state::groups::Group};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "half_rebalances",
    is_bug: true,
    lasts: false,
    happens: "a static member has to revoke a partition in a cooperative rebalance, and restarts or polls too late before it joins the second one",
    then: "it gets its place in the first assignment back. The partition has no owner until the next rebalance",
    ticket: "KIP-345, KIP-429",
    on_kafka: OnKafka::Seen("regressions/static-member-polls-too-late-between-rebalances"),
};

impl Scene<'_> {
    /// Whether a partition may have no owner: the member that had to give it up in the current generation was to join
    /// again, and was replaced before.
    pub(crate) fn excuses_half_rebalance(&self, group: &Group, partition: TopicPartition) -> bool {
        self.grants(
            &EXCUSE,
            self.cluster.groups.given_up.iter().any(|it| {
                let returned = group.instances.iter().any(|instance| {
                    instance.met_stable
                        && instance.at > it.at
                        && group.node_of(&instance.member) == Some(it.by)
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

    use crate::{judge::testing::*, trace::world_event::Phase};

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
