//! A classic group is converted to KIP-848 when its coordinator has dropped the assignments, or has stored
//! the target assignments of a downgrade.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::{Event, EventKind, GroupState},
    time::Instant,
    units::GroupId,
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{scene::Scene, setup::JudgeSetup, state::groups::OwnedPartitions};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "forgotten_owners",
    is_bug: true,
    lasts: false,
    happens: "a classic group is upgraded to KIP-848 after an interrupted rebalance or a downgrade, before its next assignment",
    then: "the converted group forgets owners. It gives away partitions that a cooperative member still reads, until that member gets its next assignment",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/group-is-upgraded-in-a-rebalance"),
};

/// The groups that have lost their assignments.
#[derive(Default)]
pub(super) struct ForgottenOwners {
    /// The classic groups that have not been stable since.
    classic: BTreeSet<GroupId>,
    /// When each was last converted so.
    converted: BTreeMap<GroupId, Instant>,
}

impl ExcuseState for ForgottenOwners {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { before: &[EventKind::GroupStateChanged], ..Hooks::default() }
    }

    fn before(&mut self, scene: Scene<'_>, event: &Event) {
        use GroupState::{Assigning, CompletingRebalance, PreparingRebalance, Reconciling, Stable};
        let Event::GroupStateChanged { group, state, .. } = event else { return };
        let groups = &scene.cluster.groups;
        let known = groups.group(group);
        // A member that had not reached the epoch of the downgrade may own more than its target.
        let has_targets = || {
            known.is_some_and(|known| {
                let assigned_in = match known.state {
                    Stable | PreparingRebalance => known.generation,
                    CompletingRebalance => known.generation - 1,
                    _ => return false,
                };
                let is_behind = |it: &OwnedPartitions| it.generation < assigned_in || it.missed_generation;
                known.downgraded_in == Some(assigned_in)
                    && groups.owners.iter().any(|it| it.group == *group && is_behind(it))
            })
        };
        match (known.map(|it| it.state), state) {
            (Some(CompletingRebalance), PreparingRebalance) => drop(self.classic.insert(group.clone())),
            (_, PreparingRebalance | CompletingRebalance) => {}
            _ => {
                if (self.classic.remove(group) || has_targets()) && matches!(state, Assigning | Reconciling) {
                    self.converted.insert(group.clone(), scene.at);
                }
            }
        }
    }
}

impl Scene<'_> {
    /// Whether such a conversion came after one member had got its partitions, and before the other one.
    pub(crate) fn has_forgotten_owner(&self, check: &str, owners: [&OwnedPartitions; 2]) -> bool {
        let state = self.state::<ForgottenOwners>();
        let is_between = |at: &Instant| (owners[0].since < *at) != (owners[1].since < *at);
        let is_forgotten = state.converted.get(&owners[0].group).is_some_and(is_between);
        self.grants(&EXCUSE, is_forgotten && !self.setup.demands(check))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::GroupState::*, units::NodeId};

    use crate::testing::*;

    #[test]
    fn a_downgrade_forgets_only_what_a_member_has_not_reconciled() {
        for (was_modern, reached, fired) in [(true, 1, 0), (true, 2, 1), (false, 1, 1)] {
            let mut bench = Bench::of("one_owner_per_partition").begun();
            bench.coordinates(1, 4).group(1, 4, Stable, 1, &[C1]).owns(C1, reached, &[P]);
            if was_modern {
                bench.reconciles(1, 4, C1, reached, &[(P, 1)]);
            }
            bench.group(1, 4, PreparingRebalance, 2, &[C1]).reconciles(1, 4, C9, 3, &[(P, 3)]);
            bench.group(1, 4, Reconciling, 3, &[C1, C9]).owns(C9, 3, &[P]);
            assert_eq!(bench.joins(C1, 3).fired(), fired, "{was_modern}, {reached}");
        }
    }

    #[test]
    fn only_a_conversion_without_assignments_gives_a_partition_away() {
        let members = [NodeId::client(1), NodeId::client(2)];
        for (states, fired) in [
            (&[CompletingRebalance, PreparingRebalance][..], 0),
            (&[CompletingRebalance, PreparingRebalance, CompletingRebalance], 0),
            (&[CompletingRebalance, PreparingRebalance, CompletingRebalance, Stable], 1),
            (&[PreparingRebalance, CompletingRebalance], 1),
        ] {
            let mut bench = Bench::of("one_owner_per_partition").begun();
            bench.coordinates(1, 4).group(1, 4, Stable, 1, &members[..1]).owns(members[0], 1, &[P]).wait(1);
            states.iter().for_each(|state| _ = bench.group(1, 4, *state, 2, &members[..1]));
            bench.joins(members[0], 2).group(1, 4, Reconciling, 3, &members).wait(1).owns(
                members[1],
                3,
                &[P],
            );
            assert_eq!(bench.joins(members[0], 3).fired(), fired, "{states:?}");
        }
    }
}
