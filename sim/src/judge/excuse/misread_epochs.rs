//! A digit of a log's `leader-epoch-checkpoint` is damaged. The file has no checksum.

use trial_model::units::NodeId;

use super::Excuse;
use crate::judge::mirror::Partition;

pub(super) const EXCUSE: Excuse = Excuse {
    happens: "a byte of `leader-epoch-checkpoint` is changed or missing, and the file can still be read",
    then: "the replica believes in another end of an epoch, and it or its followers may truncate committed records. They copy them again",
    ticket: "",
};

impl Partition {
    /// Whether the replica on `node`, or the leader that it asks, may have wrong offsets for its leader epochs.
    pub fn may_misread_epochs(&self, node: NodeId) -> bool {
        let leads = |it: &NodeId| self.leaderships.last().is_some_and(|last| last.node == *it);
        self.damaged_epochs.iter().any(|it| *it == node || leads(it))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::disk::{FileKind, FileName};

    use crate::{
        judge::testing::*, scenario::damage::Damage, trace::world_event::WorldEvent, world::disk::DamageDone,
    };

    #[test]
    fn only_the_replica_with_a_changed_file_and_its_followers_may_truncate_too_much() {
        use Damage::{ByteMissing, FileMissing};
        for (damage, broker, fired) in
            [(ByteMissing, 2, 0), (ByteMissing, 1, 0), (FileMissing, 2, 1), (ByteMissing, 3, 1)]
        {
            let mut bench = Bench::of("no_truncation_below_high_watermark").begun();
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
            let (hit, done) = (
                Some((FileName::of_log(P, FileKind::LeaderEpochs), 9)),
                Some(DamageDone { damage, records: None }),
            );
            bench.world(WorldEvent::DiskDamaged { node: b(broker), hit, done });
            assert_eq!(bench.truncate(2, 0, 0).fired(), fired, "{damage:?} on broker-{broker}");
        }
    }
}
