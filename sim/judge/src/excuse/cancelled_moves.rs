//! A reassignment is cancelled, and takes its new replicas out of the ISR.

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, TopicPartition},
};

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "cancelled_moves",
    is_bug: true,
    lasts: false,
    happens: "a reassignment is cancelled, and without its new replicas the ISR is smaller than `min.insync.replicas`",
    then: "the new replicas are deleted at once. Until the ISR has grown again, committed records have fewer than `min.insync.replicas` copies. One failed disk may then be enough to lose them",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/cancelled-move-deletes-the-second-copy"),
};

/// How many of the `min.insync.replicas` copies of each partition are missing because their replicas were removed.
///
/// Kafka's `PartitionReassignmentRevert` only keeps the ISR from becoming empty.
#[derive(Default)]
pub(super) struct DroppedCopies(Lookup<TopicPartition, usize>);

impl ExcuseState for DroppedCopies {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks {
            applying: &[
                EventKind::LeaderElected,
                EventKind::IsrShrunk,
                EventKind::IsrExpanded,
                EventKind::PartitionChanged,
            ],
            after: &[
                EventKind::LeaderElected,
                EventKind::IsrShrunk,
                EventKind::IsrExpanded,
                EventKind::PartitionChanged,
            ],
            ..Hooks::default()
        }
    }

    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let Some((id, state)) = scene.cluster.new_state(scene.node, event) else { return };
        let Some(before) = scene.cluster.partition(id).and_then(|it| it.truth.as_ref()) else { return };
        let is_removed = |node: &NodeId| before.replicas.contains(node) && !state.replicas.contains(node);
        let removed = before.isr.iter().chain(before.elr.iter()).filter(is_removed).count();
        if removed > 0 {
            *self.0.entry(id).or_default() += removed;
        }
    }

    /// No more copies are dropped than the ISR and the ELR lack.
    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        if let Some(id) = event.partition()
            && let Some(dropped) = self.0.get_mut(&id)
            && let Some(partition) = scene.cluster.partition(id)
        {
            let missing = partition.min_insync().saturating_sub(partition.candidates().count());
            *dropped = missing.min(*dropped);
        }
    }
}

impl Scene<'_> {
    /// Whether as many replicas have lost records as there were copies.
    pub(crate) fn has_lost_all_copies(&self, partition: &Partition) -> bool {
        let lossy = partition.lossy_restarts as usize;
        let dropped = self.state::<DroppedCopies>().0.get(&partition.id).copied().unwrap_or(0);
        self.grants(&super::lost_replicas::EXCUSE, lossy >= partition.min_insync())
            || self.grants(&EXCUSE, lossy >= partition.min_insync().saturating_sub(dropped).max(1))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::{Event, PartitionState};
    use trial_trace::world_event::Stop;

    use crate::testing::*;

    /// Brokers 1 and 3 commit a record. Then broker 3 is removed, and broker 1 loses the record.
    #[test]
    fn one_disk_may_lose_records_only_while_a_removed_replica_is_missing_in_the_isr() {
        let cases: [(&[&[u32]], u64); 3] = [(&[&[1]], 0), (&[&[1, 2]], 1), (&[&[1], &[1, 2]], 1)];
        for (isrs, fired) in cases {
            let mut bench = Bench::of("committed_records_exist").begun();
            bench.replicated(0, 1, 7, &[3]).hw(1, 1, 1, &[1, 3]);
            for isr in isrs {
                let state = PartitionState { replicas: vec![b(1), b(2)], ..bench.state(Some(1), 1, isr) };
                let (state, at) = (Box::new(state), bench.next_record());
                bench.say(c(1), Event::PartitionChanged { partition: P, state, at, active: true });
            }
            bench.say(b(3), Event::ReplicaStopped { partition: P, deleted: true });
            bench.stop(b(1), Stop::PowerLoss).start(b(1)).recovered(1, 0, None);
            assert_eq!(bench.fired(), fired, "the ISR was {isrs:?}");
        }
    }
}
