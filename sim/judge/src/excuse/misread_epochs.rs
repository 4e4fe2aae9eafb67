//! A digit of a log's `leader-epoch-checkpoint` is damaged, or the file is missing. It has no checksum.

use trial_model::{
    disk::{Dir, FileKind},
    event::{Event, EventKind},
    protocol::ErrorCode,
    units::{NodeId, Offset, TopicPartition},
};
use trial_scenario::damage::Damage;
use trial_trace::world_event::WorldEvent;

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "misread_epochs",
    is_bug: false,
    lasts: false,
    happens: "a byte of `leader-epoch-checkpoint` is changed or missing, and the file can still be read. Or a leader lacks the file",
    then: "the replica believes in another end of an epoch, and it or its followers may truncate committed records. They copy them again, with small fetches for ever. A follower that believes in a later epoch than its leader's is rejected with `OFFSET_OUT_OF_RANGE`, and stays out of the ISR. Without the file, followers keep records that the leader never had",
    ticket: "",
    on_kafka: OnKafka::NotConfirmed("only the truncations and the missing file were seen there"),
};

/// What faults have done to the `leader-epoch-checkpoint` files of each partition.
#[derive(Default)]
pub(super) struct MisreadEpochs {
    /// The replicas in whose file a byte was changed.
    damaged: Lookup<TopicPartition, Vec<DamagedEpochs>>,
    /// The replicas that have lost the file, each with its log end then.
    pub(super) lost: Lookup<(TopicPartition, NodeId), Offset>,
    /// The last truncation of each replica that may follow from a changed byte.
    truncations: Lookup<(TopicPartition, NodeId), Truncation>,
}

/// A replica whose `leader-epoch-checkpoint` has a changed or missing byte.
struct DamagedEpochs {
    node: NodeId,
    /// The epochs that begin behind this offset were noted later, and are right.
    up_to: Offset,
}

struct Truncation {
    to: Offset,
    /// How often in a row the replica has truncated to that offset.
    times: u32,
}

impl ExcuseState for MisreadEpochs {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { after: &[EventKind::Truncated], ..Hooks::default() }
    }

    /// A replica that truncates its log forgets the epochs from there on.
    fn after(&mut self, scene: Scene<'_>, event: &Event) {
        let Event::Truncated { partition: id, to, .. } = *event else { return };
        if scene.cluster.partition(id).is_some_and(|it| self.may_misread(it, scene.node, to)) {
            let before = self.truncations.get(&(id, scene.node)).filter(|it| it.to == to);
            let times = before.map_or(1, |it| it.times + 1);
            self.truncations.insert((id, scene.node), Truncation { to, times });
        }
        for damaged in self.damaged.get_mut(&id).into_iter().flatten().filter(|it| it.node == scene.node) {
            damaged.up_to = damaged.up_to.min(to);
        }
    }

    fn after_world(&mut self, scene: Scene<'_>, event: &WorldEvent) {
        let WorldEvent::DiskDamaged { node, hit: Some((file, _)), done: Some(done) } = event else { return };
        let (Dir::Log(id), FileKind::LeaderEpochs) = (file.dir, file.kind) else { return };
        let Some(replica) = scene.cluster.partition(id).and_then(|it| it.replica(*node)) else { return };
        match done.damage {
            Damage::ByteFlipped | Damage::ByteMissing => {
                self.damaged.entry(id).or_default().push(DamagedEpochs { node: *node, up_to: replica.end });
            }
            Damage::FileMissing => _ = self.lost.insert((id, *node), replica.end),
            _ => {}
        }
    }
}

impl MisreadEpochs {
    /// Whether the replica on `node`, or the leader that it asks, may wrongly believe that a leader epoch ends at `offset`.
    fn may_misread(&self, partition: &Partition, node: NodeId, offset: Offset) -> bool {
        let leader = partition.leaderships.last().map(|it| it.node);
        let mut damaged = self.damaged.get(&partition.id).into_iter().flatten();
        damaged.any(|it| offset <= it.up_to && (it.node == node || Some(it.node) == leader))
    }
}

impl Scene<'_> {
    /// Whether the follower on `node` keeps truncating at a wrong end of an epoch, because no fetch reaches the next epoch.
    pub(super) fn keeps_truncating(&self, partition: &Partition, node: NodeId) -> bool {
        let state = self.state::<MisreadEpochs>();
        let last = state.truncations.get(&(partition.id, node));
        let repeats = last.is_some_and(|it| it.times > 2 && state.may_misread(partition, node, it.to));
        self.grants(&EXCUSE, repeats)
    }

    /// Whether the replica on `node` may truncate committed records from `to` on for this reason.
    pub(crate) fn excuses_misread_cut(&self, partition: &Partition, node: NodeId, to: Offset) -> bool {
        self.grants(&EXCUSE, self.state::<MisreadEpochs>().may_misread(partition, node, to))
    }

    /// Whether the follower on `node` may name an epoch that its leader does not know, given that its fetch was refused with
    /// `error`. It then finds nothing to truncate, and names the same epoch again.
    pub(crate) fn may_name_unknown_epoch(
        &self,
        partition: &Partition,
        node: NodeId,
        error: ErrorCode,
    ) -> bool {
        let state = self.state::<MisreadEpochs>();
        let is_damaged = state.damaged.get(&partition.id).into_iter().flatten().any(|it| it.node == node);
        self.grants(&EXCUSE, error == ErrorCode::OffsetOutOfRange && is_damaged)
    }

    /// Whether a byte was changed in the `leader-epoch-checkpoint` of any replica.
    pub(crate) fn has_damaged_epochs(&self, partition: &Partition) -> bool {
        self.state::<MisreadEpochs>().damaged.contains_key(&partition.id)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{FileKind, FileName},
        event::Event,
        units::{LeaderEpoch, Offset},
    };
    use trial_scenario::damage::Damage;
    use trial_trace::{
        stored::DamageDone,
        world_event::{Phase, WorldEvent},
    };

    use super::*;
    use crate::testing::*;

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
            assert!(scene.has_needed_lost_epochs());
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
