//! Records are deleted, and the next leader does not know it yet.

use trial_model::units::{Offset, TopicPartition};

use super::Excuse;
use crate::judge::{mirror::Partition, promise::Scene};

pub(super) const EXCUSE: Excuse = Excuse {
    happens: "records are deleted, and the next leader has not heard of it",
    then: "it returns them again, or other records that it has kept at their offsets",
    ticket: "",
};

impl Partition {
    /// Whether a leader may return something else at `offset` than the committed record, which was deleted.
    ///
    /// A leader that has deleted records cannot tell where a follower's log differs from them. The follower may keep
    /// other records there, and return them as a leader until it learns of the deletion.
    pub fn may_return_deleted(&self, offset: Offset) -> bool {
        offset < self.committed_log.start
    }
}

impl Scene<'_> {
    /// Whether a consumer that looks for the first record may find this one, although it was deleted.
    pub(super) fn may_return_deleted(&self, partition: TopicPartition, offset: Offset) -> bool {
        self.cluster.partition(partition).is_some_and(|known| known.may_return_deleted(offset))
    }
}

#[cfg(test)]
mod tests {
    use crate::judge::testing::*;

    #[test]
    fn a_deleted_record_may_be_another_one_on_a_later_leader() {
        for (deleted, fired) in [(0, 1), (1, 0)] {
            let mut bench = Bench::of("one_value_per_offset").begun();
            bench.replicated(0, 1, 7, &[2]).hw(1, 1, 1, &[1, 2]).send(P1, 0).send(P1, 1);
            bench.read(C1, 0, P1, 0).deletes(1, deleted).read(C9, 0, P1, 1);
            assert_eq!(bench.fired(), fired);
        }
    }
}
