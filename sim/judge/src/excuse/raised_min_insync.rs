//! `min.insync.replicas` is raised, and a leader does not know it yet.

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::{CommittedLoss, HighWatermarkAdvance, Leadership, Lookup, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "raised_min_insync",
    is_bug: true,
    lasts: false,
    happens: "`min.insync.replicas` is raised, and a leader has not heard of it",
    then: "it goes on committing records with fewer replicas. Another replica that lacks them may be elected",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/leader-misses-a-higher-minimum"),
};

/// The partitions whose `min.insync.replicas` may be raised.
#[derive(Default)]
pub(super) struct OldMinimums(Lookup<TopicPartition, OldMinimum>);

#[derive(Default)]
struct OldMinimum {
    /// The last advance of the true high watermark.
    moved: Option<HighWatermarkAdvance>,
    /// Whether it has committed records that members of the ELR lack.
    holds: bool,
    /// The leaders that have begun while that was so.
    leaders: Vec<Leadership>,
}

impl ExcuseState for OldMinimums {
    fn hears(setup: &JudgeSetup) -> Hooks {
        let mut rules = setup.topics.iter().map(|(_, rules)| rules).chain([&setup.topic_defaults]);
        if !rules.any(|it| it.min_insync < it.most_insync) {
            return Hooks::default();
        }
        Hooks {
            applying: &[EventKind::LeaderStarted],
            after: &[EventKind::HighWatermarkAdvanced, EventKind::LeaderStarted],
            ..Hooks::default()
        }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let Event::LeaderStarted { partition: id, epoch, log_end, .. } = *event else { return };
        let Some(partition) = scene.cluster.partition(id) else { return };
        let by = Leadership { at: scene.at, node: scene.node, epoch, log_end };
        if let Some(own) = self.0.get_mut(&id).filter(|it| it.holds && partition.begins_in_time(by)) {
            own.leaders.push(by);
            own.holds = partition.keeps_old_minimum(by.node);
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        let (Event::HighWatermarkAdvanced { partition: id, .. } | Event::LeaderStarted { partition: id, .. }) =
            *event
        else {
            return;
        };
        let Some(partition) = scene.cluster.partition(id) else { return };
        let own = self.0.entry(id).or_default();
        if let Some(moved) = partition.moved.as_ref().filter(|it| own.moved.as_ref() != Some(*it)) {
            own.holds = partition.is_committed_by_old_minimum(moved);
            own.moved = Some(moved.clone());
        }
    }
}

impl Partition {
    /// Whether the leader commits records that members of the ELR lack, because it did not know yet that
    /// `min.insync.replicas` was raised. Brokers learn settings and the ISR on different ways.
    fn is_committed_by_old_minimum(&self, moved: &HighWatermarkAdvance) -> bool {
        let was_raised = self.min_insync() < self.most_insync();
        was_raised && moved.counted.len() < self.most_insync() && self.has_elr()
    }

    /// Whether the members of the ELR still lack those records when `leader` begins an epoch. They do if the same broker
    /// goes on leading, for example after a reassignment was cancelled.
    fn keeps_old_minimum(&self, leader: NodeId) -> bool {
        self.moved.as_ref().is_some_and(|moved| moved.node == leader) && self.has_elr()
    }

    fn has_elr(&self) -> bool {
        self.truth.as_ref().is_some_and(|state| !state.elr.is_subset(&self.removed.eligible))
    }
}

impl Scene<'_> {
    /// Whether the leader has just committed records that members of the ELR lack.
    pub(super) fn has_old_minimum(&self, partition: &Partition) -> bool {
        self.grants(&EXCUSE, self.state::<OldMinimums>().0.get(&partition.id).is_some_and(|it| it.holds))
    }

    /// Whether that was so when the leader began that has lost records.
    pub(super) fn follows_old_minimum(&self, partition: &Partition, loss: &CommittedLoss) -> bool {
        self.state::<OldMinimums>().0.get(&partition.id).is_some_and(|it| it.leaders.contains(&loss.by))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::Event, units::Offset};

    use crate::testing::*;

    /// The leader learns of the smaller ISR before it learns that `min.insync.replicas` is 2 now.
    #[test]
    fn a_leader_that_does_not_know_the_raised_minimum_commits_alone() {
        for (least, fired) in [(1, 0), (2, 2)] {
            let mut bench =
                Bench::with("candidates_have_all_committed", |setup| setup.topic_defaults.min_insync = least)
                    .begun();
            let mut state = Box::new(bench.state(Some(1), 1, &[1]));
            state.elr = set(&[2, 3]);
            let (from, at) = (set(&[1, 2, 3]), Offset(90));
            bench.say(c(1), Event::IsrShrunk { partition: P, from, state, at, active: true });
            bench.replicated(0, 1, 7, &[]).hw(1, 1, 1, &[1]);
            assert_eq!(bench.fired(), fired);
        }
    }
}
