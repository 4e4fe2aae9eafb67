//! Does the generation of a group only grow? (`WB-GenMono`)

use trial_model::{
    event::{Event, EventKind, GroupState},
    units::{GroupId, MemberId},
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(generations_only_grow, "WB-GenMono").about_groups();
    about "A group's generation never goes back at one coordinator. A new coordinator never goes back behind an assigned generation, and no member gets partitions in an older one.";
    judged_by Check: GenerationsOnlyGrow::default();
    leads_to [];
    finds GroupGenerationGoesBack "{node} has {group} in generation" ["before"];
    finds MemberGenerationGoesBack "{detail} of {group} is given a share in generation" ["before"];
}

#[derive(Default)]
struct GenerationsOnlyGrow {
    members: Lookup<(GroupId, MemberId), Member>,
    /// How often each group was deleted.
    deletions: Lookup<GroupId, u32>,
}

#[derive(Default)]
struct Member {
    /// The latest generation in which it was assigned partitions.
    generation: i32,
    /// How often it has gone on in a new group of the same name.
    new_groups: u32,
}

impl Check for GenerationsOnlyGrow {
    fn hears(&self) -> Hears {
        Hears { before: &[EventKind::GroupStateChanged, EventKind::PartitionsOwned], ..Hears::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            Event::GroupStateChanged { group: id, partition, coordinator, state, generation, .. } => {
                let Some(group) = scene.cluster.groups.group(id) else { return };
                let same_epoch = group.coordinator == (*partition, *coordinator, scene.node);
                // With ZooKeeper a broker may keep its leader epoch over a restart.
                let restarted =
                    same_epoch && scene.cluster.groups.was_restarted(*partition, *coordinator, group.since);
                let same = same_epoch && !restarted;
                // A new coordinator knows only the generations in the log: those that were assigned.
                let least = if same { group.generation } else { group.settled };
                // A coordinator that was replaced and does not know it yet may still report old generations. Only its
                // successor counts.
                let newer =
                    restarted || group.coordinator.0 != *partition || group.coordinator.1 < *coordinator;
                let settles = *state == GroupState::Stable || group.is_modern();
                let counts = same || newer && settles;
                if *state == GroupState::Dead && (same || newer) {
                    *self.deletions.entry(id.clone()).or_default() += 1;
                }
                if counts && *generation < least {
                    let node = scene.node;
                    let excuse = scene.excuse(|scene| match same {
                        true => scene.excuses_group_write(id, *coordinator, scene.at),
                        false => scene.excuses_group(id),
                    });
                    found.report_unless(excuse, INFO.name, |n| {
                        Violation::new(
                            Finding::GroupGenerationGoesBack,
                            format!("{} takes group {id} back to generation {generation}", Name(n, node)),
                        )
                        .in_partition(*partition)
                        .by(node)
                        .of_group(id)
                        .line(
                            Label::Before,
                            format!("generation {least}, whose members may still be running"),
                        )
                    });
                }
            }
            // Only generations with assigned partitions count: they are in the log. A generation that a member has only
            // joined may never reach the log.
            Event::PartitionsOwned { group, member, generation, .. } => {
                let known = self.members.entry((group.clone(), member.clone())).or_default();
                let newest = known.generation;
                let excuse = scene.excuse(|scene| *generation < newest && scene.excuses_group(group));
                if *generation >= newest {
                    known.generation = *generation;
                } else if excuse.is_none()
                    && known.new_groups < self.deletions.get(group).copied().unwrap_or_default()
                {
                    // A later group with this name is a new group, also for a member that keeps its id. The member may
                    // report generations of the deleted group until it hears of that.
                    *known = Member { generation: *generation, new_groups: known.new_groups + 1 };
                } else {
                    if excuse.is_some() {
                        known.generation = *generation;
                    }
                    found.report_unless(excuse, INFO.name, |_| {
                        Violation::new(
                            Finding::MemberGenerationGoesBack,
                            format!(
                                "{member} of group {group} gets partitions in the old generation {generation}"
                            ),
                        )
                        .of_group(group)
                        .detailed(member)
                        .line(Label::Before, format!("generation {newest}"))
                    });
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::GroupState;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn going_back_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]).group(
            1,
            4,
            GroupState::Empty,
            4,
            &[],
        );
        assert_eq!(bench.fired(), 1);
        bench.owns(C1, 5, &[P]).owns(C1, 4, &[P]);
        assert_eq!(bench.fired(), 2);
    }

    #[test]
    fn a_loaded_assignment_may_be_lost_until_a_member_has_it() {
        for is_owned in [false, true] {
            let mut bench = Bench::of(INFO.name);
            bench.coordinates(1, 4).group(1, 4, GroupState::CompletingRebalance, 9, &[C1]);
            bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 9, &[C1]);
            if is_owned {
                bench.owns(C1, 9, &[P]);
            }
            bench.coordinates(3, 6).group(3, 6, GroupState::Stable, 8, &[C1]);
            assert_eq!(bench.fired(), u64::from(is_owned));
        }
    }

    #[test]
    fn a_forgotten_group_starts_from_generation_1() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]);
        bench.group(1, 4, GroupState::Dead, 6, &[]).group(1, 4, GroupState::PreparingRebalance, 0, &[C1]);
        bench.group(1, 4, GroupState::Stable, 1, &[C1]);
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_member_of_a_deleted_group_starts_from_generation_1() {
        for (is_deleted, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of(INFO.name);
            bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]).owns(C1, 5, &[P]);
            if is_deleted {
                bench.group(1, 4, GroupState::Dead, 6, &[]);
            }
            bench.owns(C1, 1, &[P]);
            assert_eq!(bench.fired(), fired);
        }
    }

    #[test]
    fn a_member_may_hear_late_of_the_deletion_and_goes_back_only_once() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]).owns(C1, 5, &[P]);
        bench.group(1, 4, GroupState::Dead, 6, &[]).owns(C1, 5, &[]).owns(C1, 2, &[P]);
        assert_eq!(bench.fired(), 0);
        assert_eq!(bench.owns(C1, 1, &[P]).fired(), 1);
    }

    #[test]
    fn a_replaced_coordinator_may_report_old_generations() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::CompletingRebalance, 5, &[C1, C9]);
        bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 5, &[C1, C9]);
        bench.group(2, 5, GroupState::Stable, 6, &[C1]).group(1, 4, GroupState::Stable, 5, &[C1, C9]);
        assert_eq!(bench.fired(), 0, "the old coordinator learns late that the write succeeded");
        bench.group(1, 4, GroupState::Stable, 5, &[C9]);
        assert_eq!(bench.fired(), 0, "the static member has a new id");
        bench.coordinates(3, 6).group(3, 6, GroupState::Stable, 5, &[C1, C9]);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn the_next_coordinator_knows_the_epochs_of_a_kip_848_group() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).reconciles(1, 4, C1, 5, &[]).group(1, 4, GroupState::Stable, 5, &[C1]);
        bench.joins(C1, 5).reconciles(1, 4, C1, 6, &[]).group(1, 4, GroupState::Stable, 6, &[C1]);
        // No member was told of the sixth generation, and appends of the former coordinator do not count.
        bench.coordinates(2, 5).reconciles(2, 5, C1, 5, &[]).group(2, 5, GroupState::Stable, 5, &[C1]);
        bench.reconciles(2, 5, C1, 7, &[]).group(2, 5, GroupState::Stable, 7, &[C1]).joins(C1, 7);
        bench.group(1, 4, GroupState::Stable, 6, &[C1]);
        assert_eq!(bench.fired(), 0);
        bench.coordinates(3, 6).reconciles(3, 6, C1, 5, &[]).group(3, 6, GroupState::Stable, 5, &[C1]);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn an_unassigned_generation_may_be_lost_with_its_coordinator() {
        let mut bench = Bench::of(INFO.name);
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]);
        bench.group(1, 4, GroupState::CompletingRebalance, 6, &[C1, C9]);
        bench.coordinates(2, 5).group(2, 5, GroupState::Stable, 5, &[C1]);
        bench.group(2, 5, GroupState::Stable, 6, &[C1, C9]);
        assert_eq!(bench.fired(), 0);
        bench.coordinates(3, 6).group(3, 6, GroupState::Stable, 5, &[C1]);
        assert_eq!(bench.fired(), 1);
    }
}
