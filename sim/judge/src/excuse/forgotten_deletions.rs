//! Records are deleted, and the next leader does not know it yet.

use trial_model::units::{Offset, TopicPartition};

use super::{Excuse, OnKafka};
use crate::{scene::Scene, state::Partition};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "forgotten_deletions",
    is_bug: false,
    lasts: false,
    happens: "records are deleted, and the next leader has not heard of it",
    then: "it returns them again, or other records that it has kept at their offsets",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/only-one-replica-knows-a-deleted-transaction"),
};

impl Partition {
    /// Whether a leader may return something else at `offset` than the committed record, which was deleted.
    ///
    /// A leader that has deleted records cannot tell where a follower's log differs from them. The follower may keep
    /// other records there, and return them as a leader until it learns of the deletion.
    pub(crate) fn may_return_deleted(&self, offset: Offset) -> bool {
        offset < self.committed_log.start
    }

    /// Whether a leader's last stable offset may be `offset` because of a transaction whose records were deleted.
    ///
    /// A replica that had the records keeps the transaction open, and its stable part ends where its log starts. A replica
    /// that began its log behind them does not know the transaction.
    pub(super) fn may_wait_for_deleted(&self, offset: Offset) -> bool {
        self.may_return_deleted(offset)
            || offset == self.committed_log.start && self.transactions.has_one_across(offset)
    }
}

impl Scene<'_> {
    /// Whether a consumer that looks for the first record may find this one, although it was deleted.
    pub(crate) fn may_return_deleted(&self, partition: TopicPartition, offset: Offset) -> bool {
        self.grants(
            &EXCUSE,
            self.cluster.partition(partition).is_some_and(|known| known.may_return_deleted(offset)),
        )
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::transactions::TransactionState::Ongoing;

    use crate::testing::*;

    /// The first two records are deleted. The first belongs to `producer`, and producer 7 has an open transaction.
    #[test]
    fn a_deleted_transaction_may_end_the_stable_part_at_the_log_start() {
        for (producer, isolated, told, fired) in
            [(7, true, 2, 0), (8, true, 2, 1), (7, false, 2, 1), (7, true, 3, 1)]
        {
            let mut bench =
                Bench::with("end_offsets_never_decrease", |it| it.clients[1].read_committed = isolated)
                    .begun();
            bench.txn_state(1, 1, Ongoing, 7, 3).append_as(b(1), Leader, P, 0, 1, 5, stamp(producer, 3, 0));
            bench.replicated(1, 1, 6, &[]).replicated(2, 1, 7, &[]).hw(1, 1, 3, &[1]).deletes(1, 2);
            bench.say(C1, listed(4, true)).say(C1, listed(told, true));
            assert_eq!(bench.fired(), fired, "producer {producer}, isolated {isolated}, told {told}");
        }
    }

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
