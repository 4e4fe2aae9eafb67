//! A leader misses the epoch of another leader, and counts the positions that its followers had before.

use trial_model::{
    event::ReplicaRole,
    units::{LeaderEpoch, NodeId},
};

use super::{Excuse, OnKafka};
use crate::judge::scene::Scene;
use crate::judge::state::{HighWatermarkAdvance, Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "old_positions",
    is_bug: true,
    lasts: false,
    happens: "a leader is replaced and elected again, and learns of both at once",
    then: "it keeps the positions of its followers, although they may have truncated their logs for the other leader. It may commit records that a follower in the ISR lacks. If that follower is elected before it has fetched them, they are lost",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario depends on chance, and did not come about there"),
};

impl Partition {
    /// The epoch in which `node` still believes to lead when it begins to lead in `epoch`, if another broker has led in between.
    pub(crate) fn epoch_before_missed_leader(&self, node: NodeId, epoch: LeaderEpoch) -> Option<LeaderEpoch> {
        let replica = self.replica(node).filter(|it| it.open && it.role == Some(ReplicaRole::Leader))?;
        let mut between = self.leaderships.iter().filter(|it| replica.epoch < it.epoch && it.epoch < epoch);
        between.any(|it| it.node != node).then_some(replica.epoch)
    }

    /// Whether such a leader commits records from before its epoch for a follower that has followed another leader since, and
    /// lacks them. Kafka 4.3.1: `Replica.resetReplicaState` forgets positions only if the broker did not lead before.
    pub(crate) fn is_committed_by_old_positions(&self, moved: &HighWatermarkAdvance) -> bool {
        let Some((by, before)) = self.missed_a_leader else { return false };
        let mut counted = moved.counted.iter().filter_map(|node| self.replica(node));
        (by.node, by.epoch) == (moved.node, moved.epoch)
            && moved.to <= by.log_end
            && counted.any(|it| it.epoch > before && !it.holds(&self.committed_log, moved.to))
    }
}

impl Scene<'_> {
    /// Whether such a leader has committed records that a member of the ISR lacks.
    pub(crate) fn has_old_positions(&self, partition: &Partition) -> bool {
        self.grants(&EXCUSE, partition.has_old_positions)
    }
}

#[cfg(test)]
mod tests {
    use crate::judge::testing::*;

    /// Broker 3 lacks a record of broker 1 while broker 2 leads. Then broker 1 leads again, and commits it.
    #[test]
    fn only_a_leader_that_missed_the_other_leader_may_count_an_old_position() {
        for check in ["isr_members_agree", "candidates_have_all_committed"] {
            for has_followed in [false, true] {
                let mut bench = Bench::of(check).begun();
                bench.replicated(0, 1, 7, &[]).elected(2, 2, &[1, 2, 3], false).leads(2, 2).follows(3, 2, 2);
                if has_followed {
                    bench.follows(1, 2, 2);
                }
                bench.elected(1, 3, &[1, 3], false).leads(1, 3).hw(1, 3, 1, &[1, 3]);
                assert_eq!(bench.fired() > 0, has_followed, "{check}");
            }
        }
    }
}
