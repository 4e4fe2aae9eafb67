//! A leader misses the epoch of another leader, and counts the positions that its followers had before.

use std::collections::BTreeSet;

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    units::{LeaderEpoch, NodeId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::{CommittedLoss, HighWatermarkAdvance, Leadership, Lookup, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "old_positions",
    is_bug: true,
    lasts: false,
    happens: "a leader is replaced and elected again, and learns of both at once",
    then: "it keeps the positions of its followers, although they may have truncated their logs for the other leader. It may commit records that a follower in the ISR lacks. If that follower is elected before it has fetched them, they are lost",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("its scenario depends on chance, and did not come about there"),
};

/// The leaders that have missed another one, and what has followed.
#[derive(Default)]
pub(super) struct OldPositions {
    /// The last such leader of each partition.
    missed: Lookup<TopicPartition, MissedLeader>,
    /// The partitions whose newest records were committed by positions of followers from an earlier epoch.
    miscounted: BTreeSet<TopicPartition>,
    /// The leaders that have begun while that was so.
    successors: Vec<Successor>,
}

struct Successor {
    partition: TopicPartition,
    by: Leadership,
    /// The leader that had missed another one.
    former: NodeId,
}

/// A leadership whose broker did not know that another one had led.
struct MissedLeader {
    by: Leadership,
    /// The epoch in which it had led before.
    before: LeaderEpoch,
    /// The last advance of the true high watermark.
    moved: Option<HighWatermarkAdvance>,
}

impl ExcuseState for OldPositions {
    fn hears(_: &JudgeSetup) -> Hooks {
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
        if let Some(before) = partition.epoch_before_missed_leader(by.node, epoch) {
            self.missed.insert(id, MissedLeader { by, before, moved: partition.moved.clone() });
        }
        if let Some(missed) = self.missed.get(&id)
            && self.miscounted.contains(&id)
            && partition.begins_in_time(by)
        {
            self.successors.push(Successor { partition: id, by, former: missed.by.node });
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        let (Event::HighWatermarkAdvanced { partition: id, .. } | Event::LeaderStarted { partition: id, .. }) =
            *event
        else {
            return;
        };
        let Some(missed) = self.missed.get_mut(&id) else { return };
        let Some(partition) = scene.cluster.partition(id) else { return };
        let Some(moved) = partition.moved.as_ref().filter(|it| missed.moved.as_ref() != Some(*it)) else {
            return;
        };
        missed.moved = Some(moved.clone());
        if missed.counts_old_positions(partition, moved) {
            self.miscounted.insert(id);
        } else {
            self.miscounted.remove(&id);
        }
    }
}

impl Partition {
    /// The epoch in which `node` still believes to lead when it begins to lead in `epoch`, if another broker has led in between.
    fn epoch_before_missed_leader(&self, node: NodeId, epoch: LeaderEpoch) -> Option<LeaderEpoch> {
        let replica = self.replica(node).filter(|it| it.open && it.role == Some(ReplicaRole::Leader))?;
        let mut between = self.leaderships.iter().filter(|it| replica.epoch < it.epoch && it.epoch < epoch);
        between.any(|it| it.node != node).then_some(replica.epoch)
    }
}

impl MissedLeader {
    /// Whether the leader commits records from before its epoch for a follower that has followed another leader since, and
    /// lacks them. Kafka 4.3.1: `Replica.resetReplicaState` forgets positions only if the broker did not lead before.
    fn counts_old_positions(&self, partition: &Partition, moved: &HighWatermarkAdvance) -> bool {
        let MissedLeader { by, before, .. } = *self;
        let mut counted = moved.counted.iter().filter_map(|node| partition.replica(node));
        (by.node, by.epoch) == (moved.node, moved.epoch)
            && moved.to <= by.log_end
            && counted.any(|it| it.epoch > before && !it.holds(&partition.committed_log, moved.to))
    }
}

impl Scene<'_> {
    /// Whether such a leader has committed records that a member of the ISR lacks.
    pub(crate) fn has_old_positions(&self, partition: &Partition) -> bool {
        self.grants(&EXCUSE, self.state::<OldPositions>().miscounted.contains(&partition.id))
    }

    /// The former leader, if it had committed the lost records by positions of followers from an earlier epoch.
    pub(crate) fn miscounted_by(&self, partition: TopicPartition, loss: &CommittedLoss) -> Option<NodeId> {
        let state = self.state::<OldPositions>();
        state.successors.iter().find(|it| it.partition == partition && it.by == loss.by).map(|it| it.former)
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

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
