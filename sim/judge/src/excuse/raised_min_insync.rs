//! `min.insync.replicas` is raised, and a leader does not know it yet.

use trial_model::units::NodeId;

use super::{Excuse, OnKafka};
use crate::judge::state::{HighWatermarkAdvance, Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "raised_min_insync",
    is_bug: true,
    lasts: false,
    happens: "`min.insync.replicas` is raised, and a leader has not heard of it",
    then: "it goes on committing records with fewer replicas. Another replica that lacks them may be elected",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/leader-misses-a-higher-minimum"),
};

impl Partition {
    /// Whether the leader commits records that members of the ELR lack, because it did not know yet that
    /// `min.insync.replicas` was raised. Brokers learn settings and the ISR on different ways.
    pub(crate) fn is_committed_by_old_minimum(&self, moved: &HighWatermarkAdvance) -> bool {
        let was_raised = self.min_insync() < self.most_insync();
        was_raised && moved.counted.len() < self.most_insync() && self.has_elr()
    }

    /// Whether the members of the ELR still lack those records when `leader` begins an epoch. They do if the same broker
    /// goes on leading, for example after a reassignment was cancelled.
    pub(crate) fn keeps_old_minimum(&self, leader: NodeId) -> bool {
        self.moved.as_ref().is_some_and(|moved| moved.node == leader) && self.has_elr()
    }

    fn has_elr(&self) -> bool {
        self.truth.as_ref().is_some_and(|state| !state.elr.is_subset(&self.removed.eligible))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{event::Event, units::Offset};

    use crate::judge::testing::*;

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
