//! The log of a group coordinator loses committed records.

use trial_model::{
    time::Instant,
    units::{GroupId, LeaderEpoch},
};

use super::{Excuse, OnKafka};
use crate::{findings::Finding, found::Violation, scene::Scene};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "lost_group_state",
    is_bug: false,
    lasts: true,
    happens: "the log of a group coordinator loses committed records",
    then: "its groups go back to old members, generations and committed offsets, and process records again",
    ticket: "",
    on_kafka: OnKafka::Seen("regressions/power-loss-restores-the-previous-generation"),
};

impl Scene<'_> {
    /// Whether a group's committed state may be gone: the log of its coordinator has lost committed records, or may
    /// have.
    pub(crate) fn excuses_group(&self, group: &GroupId) -> bool {
        let Some(group) = self.cluster.groups.group(group) else { return false };
        let log = self.cluster.partition(group.coordinator.0);
        self.grants(&EXCUSE, log.is_some_and(|log| self.may_lack_records(log)))
    }

    /// The same for what the coordinator of `epoch` wrote at `at`. An earlier loss cannot have taken that.
    pub(crate) fn excuses_group_write(&self, group: &GroupId, epoch: LeaderEpoch, at: Instant) -> bool {
        let log = self.cluster.groups.group(group).and_then(|it| self.cluster.partition(it.coordinator.0));
        log.is_some_and(|log| !log.lawful(epoch) || self.may_lack_records_since(log, at))
            && self.excuses_group(group)
    }

    /// Whether a coordinator may have found a group in its log whose epochs contradict each other: compaction removed
    /// an old record in favour of a newer one, and an unclean election lost the newer one. Never if the scenario
    /// expects the check to fail.
    pub(crate) fn excuses_state_of_group(&self, violation: &Violation) -> bool {
        matches!(violation.finding, Finding::AssignedWrongly | Finding::NotReconciled)
            && !self.setup.demands(violation.check)
            && violation.group.as_ref().is_some_and(|group| self.excuses_group(group))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, GroupState},
        units::LeaderEpoch,
    };

    use crate::testing::*;

    #[test]
    fn a_group_whose_log_is_gone_may_go_back_to_an_old_generation() {
        for (lost, fired) in [(true, 0), (false, 1)] {
            let mut bench = Bench::of("generations_only_grow");
            bench.internal(G, "__consumer_offsets", lost).coordinates(1, 4);
            bench.group(1, 4, GroupState::Stable, 5, &[C1]).group(1, 4, GroupState::Empty, 4, &[]);
            assert_eq!(bench.fired(), fired, "the log is gone: {lost}");
        }
    }

    /// The leader of epoch 2 lacks a committed record of the group's log.
    #[test]
    fn a_loss_takes_no_generation_of_a_later_coordinator() {
        let stable = |epoch, generation| Event::GroupStateChanged {
            group: GROUP.into(),
            partition: P,
            coordinator: LeaderEpoch(epoch),
            state: GroupState::Stable,
            generation,
            members: Vec::new(),
        };
        let mut bench = Bench::with("generations_only_grow", |it| it.topic_defaults.unclean = true).begun();
        bench.replicated(0, 1, 7, &[]).hw(1, 1, 1, &[1]).say(b(1), stable(1, 5));
        bench.elected(2, 2, &[2], true).leads(2, 2);
        assert_eq!(bench.say(b(2), stable(2, 4)).fired(), 0);
        assert_eq!(bench.say(b(2), stable(2, 3)).fired(), 1);
    }
}
