//! A reassignment is cancelled, and takes its new replicas out of the ISR.

use trial_model::event::PartitionState;

use super::{Excuse, OnKafka};
use crate::judge::scene::Scene;
use crate::judge::state::Partition;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "cancelled_moves",
    is_bug: true,
    lasts: false,
    happens: "a reassignment is cancelled, and without its new replicas the ISR is smaller than `min.insync.replicas`",
    then: "the new replicas are deleted at once. Until the ISR has grown again, committed records have fewer than `min.insync.replicas` copies. One failed disk may then be enough to lose them",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/cancelled-move-deletes-the-second-copy"),
};

impl Partition {
    /// How many of the `min.insync.replicas` copies are missing because their replicas were removed. `before` is the
    /// state before the present one. Kafka's `PartitionReassignmentRevert` only keeps the ISR from becoming empty.
    pub(crate) fn copies_dropped_since(&self, before: &PartitionState) -> usize {
        let is_assigned = |node| self.truth.as_ref().is_some_and(|state| state.replicas.contains(&node));
        let removed = before
            .isr
            .iter()
            .chain(before.elr.iter())
            .filter(|node| before.replicas.contains(node) && !is_assigned(*node))
            .count();
        let missing = self.min_insync().saturating_sub(self.candidates().count());
        (self.dropped_copies + removed).min(missing)
    }

    /// How many replicas have to fail before committed records may be lost.
    pub(crate) fn copies(&self) -> usize {
        self.min_insync().saturating_sub(self.dropped_copies).max(1)
    }
}

impl Scene<'_> {
    /// Whether as many replicas have lost records as there were copies.
    pub(crate) fn has_lost_all_copies(&self, partition: &Partition) -> bool {
        let lossy = partition.lossy_restarts as usize;
        self.grants(&super::lost_replicas::EXCUSE, lossy >= partition.min_insync())
            || self.grants(&EXCUSE, lossy >= partition.copies())
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;

    use super::PartitionState;
    use crate::judge::testing::*;
    use crate::trace::world_event::Stop;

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
