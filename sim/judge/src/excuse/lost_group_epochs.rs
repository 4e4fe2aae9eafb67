//! The log of a group coordinator loses the epoch of a KIP-848 group.

use super::{Excuse, OnKafka};
use crate::{scene::Scene, state::groups::Group};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "lost_group_epochs",
    is_bug: false,
    lasts: false,
    happens: "an unclean election loses the newest epoch of a KIP-848 group, and compaction has removed the one before",
    then: "the group counts from the start again, and assigns nothing until it has passed the epoch of its last assignment",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario was not played there"),
};

impl Scene<'_> {
    /// Whether a group may assign nothing, because a member has a newer epoch than the group. Never if the scenario
    /// expects `check` to fail.
    pub(crate) fn excuses_epoch_of(&self, check: &str, group: &Group) -> bool {
        let is_behind = group.standings.iter().any(|member| member.epoch > group.generation);
        self.grants(&EXCUSE, is_behind && !self.setup.demands(check) && self.excuses_group(&group.id))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::GroupState;
    use trial_trace::world_event::Phase;

    use crate::testing::*;

    /// The member has an assignment of epoch 7.
    #[test]
    fn a_group_that_counts_from_the_start_again_assigns_nothing() {
        for (lost, epoch, unsettled) in [(true, 7, 0), (false, 7, 1), (true, 1, 1)] {
            let mut bench = Bench::of("groups_become_stable").begun();
            bench.internal(G, "__consumer_offsets", lost).named("orders").phase(Phase::Settle);
            bench.coordinates(1, 4).group(1, 4, GroupState::Assigning, 1, &[C1]);
            bench.reconciles(1, 4, C1, epoch, &[]).wait(4);
            let why = format!("the log is gone: {lost}, the member has epoch {epoch}");
            assert_eq!(bench.unsettled().len(), unsettled, "{why}");
        }
    }
}
