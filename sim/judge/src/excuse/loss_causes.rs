//! Which excuse covers a loss of committed records, and what follows from it.

use super::{
    Excuse, OnKafka, damaged_files, forgotten_proposals, lost_replicas, old_positions, raised_min_insync,
    removed_replicas, unclean_elections,
};
use crate::{
    scene::Scene,
    state::{CommittedLoss, Partition},
};

/// Takes the place of an excuse if a violation follows from a loss that has none. No report names it: the violation is
/// left out if the run has failed for a loss already, and fails the run otherwise.
pub(crate) const UNEXCUSED_LOSS: Excuse = Excuse {
    name: "unexcused_loss",
    is_bug: true,
    lasts: false,
    happens: "",
    then: "",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed(""),
};

impl Scene<'_> {
    fn excuse_of(&self, partition: &Partition, loss: &CommittedLoss) -> Option<&'static Excuse> {
        let is_by_old_minimum = !loss.excused && self.follows_old_minimum(partition, loss);
        let has_cause = loss.excused || is_by_old_minimum || loss.by_damage || loss.forgotten_by.is_some();
        Some(match has_cause {
            _ if partition.permits(loss) => &unclean_elections::EXCUSE,
            _ if self.miscounted_by(partition.id, loss).is_some() => &old_positions::EXCUSE,
            true if partition.removed.elected == Some(loss.by.node) => &removed_replicas::EXCUSE,
            true if is_by_old_minimum => &raised_min_insync::EXCUSE,
            true if loss.by_damage => &damaged_files::EXCUSE,
            true if loss.forgotten_by.is_some() => &forgotten_proposals::EXCUSE,
            true => &lost_replicas::EXCUSE,
            false if !self.setup.excuses(loss.lossy, partition.min_insync()) => {
                self.restart_behind(partition, loss)?
            }
            false if loss.lossy.all_in_sync => &lost_replicas::EXCUSE,
            false => self.restart_behind(partition, loss).unwrap_or(&lost_replicas::EXCUSE),
        })
    }

    /// Whether the loss itself is excused.
    pub(super) fn excuses(&self, partition: &Partition, loss: &CommittedLoss) -> bool {
        self.excuse_of(partition, loss).is_some_and(|it| self.grants(it, true))
    }

    /// Whether a partition has had a loss that `fits`. The caller names the excuse, unless no such loss has one.
    pub(super) fn has_loss(&self, partition: &Partition, fits: impl Fn(&CommittedLoss) -> bool) -> bool {
        let losses = || partition.losses.iter().filter(|it| fits(it));
        losses().any(|it| self.excuse_of(partition, it).is_some())
            || self.grants(&UNEXCUSED_LOSS, losses().next().is_some())
    }

    /// The same, with the excuse of that loss.
    pub(super) fn follows_loss(&self, partition: &Partition, fits: impl Fn(&CommittedLoss) -> bool) -> bool {
        let excuses =
            || partition.losses.iter().filter(|it| fits(it)).map(|it| self.excuse_of(partition, it));
        excuses().flatten().any(|it| self.grants(it, true))
            || self.grants(&UNEXCUSED_LOSS, excuses().any(|it| it.is_none()))
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    /// The leader of epoch 2 lacks a committed record, and its producer sends it again.
    #[test]
    fn the_consequence_of_a_loss_has_an_excuse_only_if_the_loss_has() {
        for (is_allowed, judges_loss, excuses, failed) in [
            (true, false, &["unclean_elections"][..], &[][..]),
            (false, true, &[], &[("leader_has_all_committed", 1)]),
            (false, false, &[], &[("no_duplicates", 1)]),
        ] {
            let mut bench = Bench::with("no_duplicates", |setup| {
                (setup.topic_defaults.unclean, setup.clients[0].idempotent) = (is_allowed, true);
                let loss = judges_loss.then(|| "leader_has_all_committed".to_string());
                setup.only.get_or_insert_default().extend(loss);
            })
            .begun();
            bench.send(P1, 0).replicated(0, 1, 7, &[]).hw(1, 1, 1, &[1]).read(C1, 0, P1, 0);
            bench.elected(2, 2, &[2], true).leads(2, 2).read(C1, 1, P1, 0);
            assert_eq!((&bench.excuses()[..], bench.judge.counts()), (excuses, failed));
            assert_eq!(bench.judge.after_loss() == ["no_duplicates"], judges_loss);
        }
    }
}
