//! A classic group is converted to KIP-848 when its coordinator has dropped the assignments.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::{Event, GroupState},
    time::Instant,
    units::GroupId,
};

use super::{Excuse, OnKafka};
use crate::judge::{scene::Scene, state::groups::OwnedPartitions};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "forgotten_owners",
    is_bug: true,
    lasts: false,
    happens: "a rebalance of a classic group is interrupted before its assignment, and the first member of KIP-848 joins before the group is stable",
    then: "the converted group knows no owners. It gives away partitions that a cooperative member still reads, until that member gets its next assignment",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/group-is-upgraded-in-a-rebalance"),
};

/// The groups that have lost their assignments.
#[derive(Default)]
pub(crate) struct ForgottenOwners {
    /// The classic groups that have not been stable since.
    classic: BTreeSet<GroupId>,
    /// When each was last converted so.
    converted: BTreeMap<GroupId, Instant>,
}

impl ForgottenOwners {
    /// Processes an event, before the judge applies it.
    pub(crate) fn hear(&mut self, scene: Scene<'_>, event: &Event) {
        use GroupState::{Assigning, CompletingRebalance, PreparingRebalance, Reconciling};
        let Event::GroupStateChanged { group, state, .. } = event else { return };
        match (scene.cluster.groups.group(group).map(|it| it.state), state) {
            (Some(CompletingRebalance), PreparingRebalance) => drop(self.classic.insert(group.clone())),
            (_, PreparingRebalance | CompletingRebalance) => {}
            _ => {
                if self.classic.remove(group) && matches!(state, Assigning | Reconciling) {
                    self.converted.insert(group.clone(), scene.at);
                }
            }
        }
    }

    /// Whether such a conversion came after one member had got its partitions, and before the other one.
    pub(crate) fn excuses(&self, scene: Scene<'_>, check: &str, owners: [&OwnedPartitions; 2]) -> bool {
        let is_between = |at: &Instant| (owners[0].since < *at) != (owners[1].since < *at);
        let is_forgotten = self.converted.get(&owners[0].group).is_some_and(is_between);
        scene.grants(&EXCUSE, is_forgotten && !scene.setup.demands(check))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::GroupState::*, units::NodeId};

    use crate::judge::testing::*;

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
