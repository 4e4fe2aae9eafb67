//! A coordinator loads a downgraded group before its members have joined again.

use super::{Excuse, OnKafka};
use crate::{scene::Scene, state::groups::Group};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "forgotten_rebalances",
    is_bug: true,
    lasts: false,
    happens: "a group is downgraded to a classic one, and is loaded again before its members rejoin",
    then: "it is stable. Partitions of departed members have no owner until the next rebalance",
    ticket: "KIP-848",
    on_kafka: OnKafka::Seen("excuses/coordinator-forgets-the-rebalance-of-a-downgrade"),
};

impl Scene<'_> {
    /// Whether a partition of this stable group may have no owner.
    pub(crate) fn has_forgotten_rebalance(&self, group: &Group) -> bool {
        self.grants(&EXCUSE, group.is_as_downgraded())
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::GroupState::{PreparingRebalance, Stable};
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    #[test]
    fn only_the_generation_of_a_downgrade_may_leave_a_partition_out() {
        for (was_modern, generation, reported) in [(true, 5, 0), (true, 6, 1), (false, 5, 1)] {
            let mut bench = Bench::of("groups_become_stable").begun();
            joins_as_leader(&mut bench);
            bench.phase(Phase::Settle).wait(4).named("orders").coordinates(1, 4);
            if was_modern {
                bench.reconciles(1, 4, C1, 5, &[]);
            }
            bench.group(1, 4, Stable, 5, &[C1]).group(1, 4, PreparingRebalance, 5, &[C1]);
            bench.coordinates(2, 5).group(2, 5, Stable, generation, &[C1]).owns(C1, generation, &[]);
            assert_eq!(bench.unsettled().len(), reported, "{was_modern}, generation {generation}");
        }
    }
}
