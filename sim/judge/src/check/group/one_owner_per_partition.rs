//! Does a partition have one owner in a group at a time? (`WB-TwoOwners`)

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, TopicPartition},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::groups::OwnedPartitions;

declare! {
    safety(one_owner_per_partition, "WB-TwoOwners").about_groups();
    about "No two members of one generation of a group own a partition at the same time. In a group in ZooKeeper, no two members whose sessions live.";
    judged_by Check: OneOwnerPerPartition::default();
    leads_to [];
    finds TwoOwners "{partition} has two owners in {group}" ["first" "second"];
}

#[derive(Default)]
struct OneOwnerPerPartition {
    /// The cooperative members that a KIP-848 group has removed and taken back since their last assignment. Such a group
    /// accepts a JoinGroup with any member id, so only the next assignment tells the member what it has lost.
    readmitted: BTreeSet<NodeId>,
}

impl OneOwnerPerPartition {
    fn hear_readmissions(&mut self, scene: Scene<'_>, event: &Event) {
        let Event::GroupStateChanged { group, members, .. } = event else { return };
        let groups = &scene.cluster.groups;
        let Some(known) = groups.group(group).filter(|it| it.is_modern()) else { return };
        for owner in groups.owners.iter().filter(|it| it.group == *group) {
            let settings = scene.setup.client(owner.node).and_then(|it| it.member.as_ref());
            if settings.is_some_and(|it| !it.modern && !it.eager)
                && !known.members.contains(&owner.member)
                && members.contains(&owner.member)
            {
                self.readmitted.insert(owner.node);
            }
        }
    }
}

impl Check for OneOwnerPerPartition {
    fn hears(&self) -> Hears {
        Hears {
            before: &[EventKind::GroupStateChanged],
            after: &[EventKind::PartitionsOwned, EventKind::GroupJoined],
            ..Hears::default()
        }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        self.hear_readmissions(scene, event);
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (Event::PartitionsOwned { group, .. } | Event::GroupJoined { group, .. }) = event else { return };
        if matches!(event, Event::PartitionsOwned { .. }) {
            self.readmitted.remove(&scene.node);
        }
        let groups = &scene.cluster.groups;
        let Some(mine) = groups.owner(scene.node) else { return };
        // Other members that own one of this member's partitions. Mostly there are none.
        let mut others: BTreeMap<NodeId, Vec<TopicPartition>> = BTreeMap::new();
        for partition in &mine.partitions {
            for other in groups.holders(group, *partition).filter(|it| it.node != mine.node) {
                others.entry(other.node).or_default().push(*partition);
            }
        }
        if others.is_empty() {
            return;
        }
        for (other, shared) in groups.owners.iter().filter_map(|it| Some((it, others.get(&it.node)?))) {
            let is_stale = self.readmitted.contains(&mine.node) || self.readmitted.contains(&other.node);
            if is_stale || !must_differ(scene, mine, other) {
                continue;
            }
            let has_lost_znode = |scene: Scene<'_>, of| {
                [mine.node, other.node].into_iter().any(|member| scene.has_lost_znode(group, of, member))
            };
            let Some(&both) = shared.iter().min_by_key(|it| has_lost_znode(scene, **it)) else { continue };
            // After its log was lost, a group counts its generations from the start.
            let excuse = scene.excuse(|scene| {
                has_lost_znode(scene, both)
                    || scene.excuses_group(group)
                    || scene.has_forgotten_owner(INFO.name, [mine, other])
            });
            found.report_unless(excuse, INFO.name, |n| {
                let owner = |it: &OwnedPartitions| {
                    format!(
                        "{} since {}s, in generation {}, as {}",
                        Name(n, it.node),
                        it.since,
                        it.generation,
                        it.member
                    )
                };
                Violation::new(
                    Finding::TwoOwners,
                    format!("{} has two owners in group {group}", Name(n, both)),
                )
                .in_partition(both)
                .of_group(group)
                .line(Label::First, owner(other))
                .line(Label::Second, owner(mine))
            });
        }
    }
}

/// Whether two members of a group are promised different partitions.
fn must_differ(scene: Scene<'_>, mine: &OwnedPartitions, other: &OwnedPartitions) -> bool {
    if scene.setup.is_member_in_zookeeper(mine.node) {
        // Nothing tells a member that its session has expired, until it reaches ZooKeeper again.
        let lives = |it: &OwnedPartitions| scene.cluster.ensemble.has_session(it.node);
        return scene.setup.demands(INFO.name) || (lives(mine) && lives(other));
    }
    // A static member stays in the group while it misses a rebalance, with its last subscription. So the leader may
    // give away what the member still has. The member learns that from its next assignment.
    if mine.missed_generation || other.missed_generation {
        return false;
    }
    // Until a former coordinator learns that it was replaced, it starts generations of its own. Its successor may use the
    // same numbers. So equal numbers prove nothing: one generation must have had both members.
    let known = scene.cluster.groups.group(&mine.group);
    other.generation == mine.generation
        && known.is_some_and(|it| it.had(mine.generation, &mine.member, &other.member))
}

#[cfg(test)]
mod tests {
    use trial_model::event::GroupState;
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    fn both(generation: i32) -> Bench {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, generation, &[C1, C9]);
        bench
    }

    #[test]
    fn two_owners_in_one_generation_are_reported() {
        let mut bench = both(3);
        bench.owns(C1, 3, &[P]).owns(C9, 3, &[P]);
        assert_eq!(bench.fired(), 1);
    }

    /// In a KIP-848 group, two owners are most likely during reconciliation.
    #[test]
    fn two_owners_during_reconciliation_are_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::Reconciling, 3, &[C1, C9]);
        bench.owns(C1, 3, &[P]).owns(C9, 3, &[P]);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_partition_kept_in_the_next_generation_keeps_its_owner() {
        let mut bench = both(3);
        bench.owns(C1, 3, &[P]).group(1, 4, GroupState::CompletingRebalance, 4, &[C1, C9]);
        bench.joins(C1, 4).owns(C9, 4, &[P]);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_member_that_missed_a_generation_counts_again_with_its_next_assignment() {
        let mut bench = both(3);
        bench.owns(C1, 3, &[P]).group(1, 4, GroupState::Stable, 4, &[C1, C9]).owns(C9, 4, &[P]);
        bench.group(1, 4, GroupState::CompletingRebalance, 5, &[C1, C9]).joins(C1, 5).joins(C9, 5);
        assert_eq!(bench.fired(), 0);
        assert_eq!(bench.owns(C1, 5, &[P]).fired(), 1);
    }

    #[test]
    fn a_readmitted_cooperative_member_counts_again_with_its_next_assignment() {
        for (modern, between, fired) in
            [(false, &[C9][..], 0), (true, &[C9][..], 1), (false, &[C1, C9][..], 1)]
        {
            let mut bench = Bench::with(INFO.name, |setup| {
                for it in setup.clients.iter_mut().filter_map(|it| it.member.as_mut()) {
                    (it.eager, it.modern) = (false, modern);
                }
            });
            bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 3, &[C1, C9]).owns(C1, 3, &[P]);
            bench.reconciles(1, 4, C9, 4, &[(P, 4)]).group(1, 4, GroupState::Stable, 4, between);
            bench.group(1, 4, GroupState::Reconciling, 5, &[C1, C9]).owns(C9, 5, &[P]);
            assert_eq!(bench.joins(C1, 5).fired(), fired);
            assert_ne!(bench.owns(C1, 5, &[P]).fired(), 0);
        }
    }

    #[test]
    fn an_owner_of_an_older_generation_does_not_count() {
        let mut bench = both(4);
        bench.owns(C1, 3, &[P]).owns(C9, 4, &[P]);
        bench.owns(C9, 4, &[]).owns(C1, 4, &[P]).stop(C1, Stop::Crash).owns(C9, 4, &[P]);
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn generations_of_two_coordinators_are_separate() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 3, &[C1]).owns(C1, 3, &[P]);
        bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 3, &[C9]).owns(C9, 3, &[P]);
        assert_eq!(bench.fired(), 0);
    }

    /// The next coordinator reuses a generation number that the former one could not write to the log.
    #[test]
    fn a_generation_number_reused_by_the_next_coordinator_is_another_generation() {
        let mut bench = both(3);
        bench.owns(C1, 3, &[P]).group(1, 4, GroupState::CompletingRebalance, 4, &[C1, C9]).joins(C1, 4);
        bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 4, &[C9]).joins(C9, 4).owns(C9, 4, &[P]);
        // The first member gets its JoinGroup response late.
        bench.joins(C1, 4);
        assert_eq!(bench.fired(), 0);
        bench.group(2, 5, GroupState::Stable, 5, &[C1, C9]).owns(C1, 5, &[P]).owns(C9, 5, &[P]);
        assert_eq!(bench.fired(), 1);
    }
}
