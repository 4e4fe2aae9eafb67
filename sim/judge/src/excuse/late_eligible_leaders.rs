//! The ISR of a partition becomes empty after the partition has lost its leader.

use std::collections::BTreeSet;

use trial_model::{
    event::{Event, EventKind},
    units::TopicPartition,
};

use super::{Excuse, ExcuseState, Hooks, KafkaBug, OnKafka};
use crate::{findings::Finding, found::Found, scene::Scene, setup::JudgeSetup, state::Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "late_eligible_leaders",
    is_bug: true,
    lasts: true,
    happens: "the last member of the ISR leaves a partition that has no leader: eligible leader replicas were turned on meanwhile, or a reassignment has left only an offline replica",
    then: "the partition has no last known leader among its replicas. If that replica has crashed, only an unclean election gives it a leader again",
    ticket: "KIP-966",
    on_kafka: OnKafka::Seen("regressions/elr-on-while-the-only-replica-is-dead"),
};

/// The partitions whose ISR has become empty without a last known leader.
#[derive(Default)]
pub(super) struct WithoutLastLeader(pub(super) BTreeSet<TopicPartition>);

impl ExcuseState for WithoutLastLeader {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::IsrShrunk], ..Hooks::default() }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let Event::IsrShrunk { partition, state, .. } = event else { return };
        let before = scene.cluster.partition(*partition).and_then(|it| it.truth.as_ref());
        // Usually the leader is the last to leave the ISR.
        if before.is_some_and(|it| it.leader.is_none() && !it.isr.is_empty()) && state.isr.is_empty() {
            self.0.insert(*partition);
        }
    }
}

impl Scene<'_> {
    /// Whether only an unclean election can give the partition a leader, for this reason.
    pub(super) fn has_lost_last_candidate(&self, partition: &Partition) -> bool {
        self.state::<WithoutLastLeader>().0.contains(&partition.id)
            && partition.candidates().next().is_none()
            && !partition.rules.unclean
    }

    pub(super) fn lost_leader_of(&self, partition: &Partition) -> Option<KafkaBug> {
        let is_lost = self.has_lost_last_candidate(partition);
        Some(KafkaBug {
            finding: Finding::KafkaElectsNoLeader,
            partition: partition.id,
            offset: None,
            what: self.without_leader(partition).filter(|_| is_lost)?,
            why: "its last replica left the ISR when it had no leader, so it has no last known leader. An unclean election ends the wait".into(),
            is_seen: self.setup.elr_changes,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn only_a_partition_that_had_no_leader_before_is_given_up() {
        let given_up = |leader| {
            let mut bench = Bench::of("writes_complete").begun();
            let (state, at) = (Box::new(bench.state(leader, 2, &[1])), bench.next_record());
            bench.say(c(1), Event::PartitionChanged { partition: P, state, at, active: true });
            let state = Box::new(bench.state(None, 3, &[]));
            bench.say(c(1), Event::IsrShrunk { partition: P, from: set(&[1]), state, at, active: true });
            bench.judge.scene().state::<WithoutLastLeader>().0.first().copied()
        };
        assert_eq!((given_up(None), given_up(Some(1))), (Some(P), None));
    }
}
