//! A digit of a log's `leader-epoch-checkpoint` is damaged, or the file is missing. It has no checksum.

use trial_model::{
    protocol::ErrorCode,
    units::{NodeId, Offset},
};

use super::{Excuse, OnKafka};
use crate::judge::scene::Scene;
use crate::judge::state::Partition;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "misread_epochs",
    is_bug: false,
    lasts: false,
    happens: "a byte of `leader-epoch-checkpoint` is changed or missing, and the file can still be read. Or a leader lacks the file",
    then: "the replica believes in another end of an epoch, and it or its followers may truncate committed records. They copy them again, with small fetches for ever. A follower that believes in a later epoch than its leader's is rejected with `OFFSET_OUT_OF_RANGE`, and stays out of the ISR. Without the file, followers keep records that the leader never had",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("only the truncations and the missing file were seen there"),
};

/// A replica whose `leader-epoch-checkpoint` has a changed or missing byte.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DamagedEpochs {
    pub(crate) node: NodeId,
    /// The epochs that begin behind this offset were noted later, and are right.
    pub(crate) up_to: Offset,
}

impl Partition {
    /// Whether the replica on `node`, or the leader that it asks, may wrongly believe that a leader epoch ends at `offset`.
    fn may_misread_epochs(&self, node: NodeId, offset: Offset) -> bool {
        let leader = self.leaderships.last().map(|it| it.node);
        self.damaged_epochs
            .iter()
            .any(|it| offset <= it.up_to && (it.node == node || Some(it.node) == leader))
    }

    /// The replica on `node` truncates its log, and forgets the epochs from there on.
    pub(crate) fn count_truncation(&mut self, node: NodeId, to: Offset) {
        if self.may_misread_epochs(node, to) {
            let before = self.truncations.extract_if(.., |it| it.0 == node).last();
            self.truncations.push((node, to, before.filter(|it| it.1 == to).map_or(1, |it| it.2 + 1)));
        }
        for damaged in self.damaged_epochs.iter_mut().filter(|it| it.node == node) {
            damaged.up_to = damaged.up_to.min(to);
        }
    }
}

impl Scene<'_> {
    /// Whether the follower on `node` keeps truncating at a wrong end of an epoch, because no fetch reaches the next epoch.
    pub(super) fn keeps_truncating(&self, partition: &Partition, node: NodeId) -> bool {
        let repeats = partition.truncations.iter().any(|&(replica, to, times)| {
            replica == node && times > 2 && partition.may_misread_epochs(node, to)
        });
        self.grants(&EXCUSE, repeats)
    }

    /// Whether the replica on `node` may truncate committed records from `to` on for this reason.
    pub(crate) fn excuses_misread_cut(&self, partition: &Partition, node: NodeId, to: Offset) -> bool {
        self.grants(&EXCUSE, partition.may_misread_epochs(node, to))
    }

    /// Whether the follower on `node` may name an epoch that its leader does not know, given that its fetch was refused with
    /// `error`. It then finds nothing to truncate, and names the same epoch again.
    pub(crate) fn may_name_unknown_epoch(
        &self,
        partition: &Partition,
        node: NodeId,
        error: ErrorCode,
    ) -> bool {
        let is_damaged = partition.damaged_epochs.iter().any(|it| it.node == node);
        self.grants(&EXCUSE, error == ErrorCode::OffsetOutOfRange && is_damaged)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{FileKind, FileName},
        event::Event,
        units::{LeaderEpoch, Offset},
    };

    use super::*;
    use crate::{
        judge::testing::*,
        scenario::damage::Damage,
        trace::stored::DamageDone,
        trace::world_event::{Phase, WorldEvent},
    };

    fn damaged(broker: u32, damage: Damage) -> WorldEvent {
        let hit = Some((FileName::of_log(P, FileKind::LeaderEpochs), 9));
        WorldEvent::DiskDamaged { node: b(broker), hit, done: Some(DamageDone { damage, records: None }) }
    }

    #[test]
    fn only_a_refused_follower_with_a_changed_file_may_stay_out_of_the_isr() {
        use ErrorCode::{FencedLeaderEpoch, OffsetOutOfRange};
        for (broker, error, fired) in
            [(3, OffsetOutOfRange, 0), (3, FencedLeaderEpoch, 1), (2, OffsetOutOfRange, 1)]
        {
            let mut bench = Bench::of("isr_is_full").begun();
            bench.world(damaged(broker, Damage::ByteMissing));
            bench.say(b(1), Event::FetchRefused { partition: P, reader: b(3), error });
            bench.phase(Phase::Settle).shrink(1, 1, &[1, 2]).finish();
            assert_eq!(bench.fired(), fired, "{error:?} after damage on broker-{broker}");
        }
    }

    /// Broker 1 has a record @0 that broker 2, which leads without its file, never had.
    #[test]
    fn records_that_a_follower_has_truncated_unread_excuse_nothing() {
        for (adopts, truncates, may_differ) in
            [(false, false, true), (false, true, false), (true, true, true)]
        {
            let mut bench = Bench::of("replicas_agree").begun();
            bench.append(b(1), Leader, 0, 1, 7).elect(2, 2, &[2]).leads(2, 2);
            bench.append(b(2), Leader, 0, 2, 8).hw(2, 2, 1, &[2]);
            bench.world(damaged(2, Damage::FileMissing)).elect(2, 3, &[2]).leads(2, 3).follows(1, 3, 2);
            if adopts {
                bench.adopt(1, 3, 1);
            }
            if truncates {
                bench.truncate(1, 0, 0);
            }
            let scene = bench.judge.scene();
            let log = scene.cluster.partition(P).unwrap();
            assert!(log.has_needed_lost_epochs());
            assert_eq!(scene.may_differ_at(log, Offset::ZERO), may_differ, "{adopts}, {truncates}");
        }
    }

    #[test]
    fn a_follower_that_is_served_again_must_return_to_the_isr() {
        let mut bench = Bench::of("isr_is_full").begun();
        bench.world(damaged(3, Damage::ByteMissing));
        let (partition, reader, at) = (P, b(3), Offset::ZERO);
        bench.say(b(1), Event::FetchRefused { partition, reader, error: ErrorCode::OffsetOutOfRange });
        let epoch = LeaderEpoch(1);
        bench.say(
            b(1),
            Event::ReadServed { partition, reader, replica: true, epoch, from: at, end: at, bound: at },
        );
        bench.phase(Phase::Settle).shrink(1, 1, &[1, 2]).finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn only_the_replica_with_a_changed_file_and_its_followers_may_truncate_too_much() {
        use Damage::{ByteMissing, FileMissing};
        for (damage, broker, fired) in
            [(ByteMissing, 2, 0), (ByteMissing, 1, 0), (FileMissing, 2, 1), (ByteMissing, 3, 1)]
        {
            let mut bench = Bench::of("no_truncation_below_high_watermark").begun();
            bench.replicated(0, 1, 7, &[2, 3]).hw(1, 1, 1, &[1, 2, 3]);
            bench.world(damaged(broker, damage));
            assert_eq!(bench.truncate(2, 0, 0).fired(), fired, "{damage:?} on broker-{broker}");
        }
    }

    #[test]
    fn a_changed_file_excuses_no_truncation_of_later_records() {
        for (broker, to, fired) in [(1, 1, 0), (1, 2, 1), (2, 1, 0), (2, 2, 1)] {
            let mut bench = Bench::of("no_truncation_below_high_watermark").begun();
            bench.replicated(0, 1, 7, &[2, 3]).world(damaged(broker, Damage::ByteFlipped));
            bench.replicated(1, 1, 8, &[2, 3]).replicated(2, 1, 9, &[2, 3]).hw(1, 1, 3, &[1, 2, 3]);
            assert_eq!(bench.truncate(2, to, 0).fired(), fired, "broker-{broker}, @{to}");
        }
    }
}
