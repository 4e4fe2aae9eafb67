//! A log is left without a producer snapshot after a clean shutdown.

use std::collections::BTreeMap;

use trial_model::{
    disk::{Dir, FileKind},
    event::{Event, EventKind},
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};
use trial_scenario::damage::Damage;
use trial_trace::world_event::WorldEvent;

use super::{Excuse, ExcuseState, Hooks, OnKafka};
use crate::{
    found::Found,
    scene::Scene,
    setup::JudgeSetup,
    state::{Lookup, Partition},
};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "missing_snapshots",
    is_bug: false,
    lasts: false,
    happens: "the only producer snapshot of a log is removed after a clean shutdown, and the broker leads next",
    then: "it takes the log for one without producers: a retry is a duplicate or out of order, and consumers with `isolation.level=read_committed` read the records of an open transaction",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/snapshot-is-removed-in-a-transaction"),
};

/// The producer snapshots that faults have removed.
#[derive(Default)]
pub(super) struct MissingSnapshots {
    /// The offsets of those that were removed since the broker last opened the log.
    removed: Lookup<(TopicPartition, NodeId), Vec<Offset>>,
    /// When each replica first opened its log without a snapshot, after a clean shutdown.
    pub(super) forgetful: Lookup<TopicPartition, BTreeMap<NodeId, Instant>>,
}

impl ExcuseState for MissingSnapshots {
    fn hears(_: &JudgeSetup) -> Hooks {
        Hooks { applying: &[EventKind::Recovered], ..Hooks::default() }
    }

    /// After a clean shutdown, a broker reads no segment if it finds no producer snapshot.
    fn applying(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        let Event::Recovered { partition, end, clean, .. } = *event else { return };
        let Some(removed) = self.removed.remove(&(partition, scene.node)) else { return };
        // A clean shutdown leaves a snapshot at the log end. Only damage makes the log end before that one.
        let mut damaged = scene.cluster.partition(partition).into_iter().flat_map(|it| &it.damaged);
        let is_cut = damaged.any(|it| it.node == scene.node && it.to > end);
        if clean && (is_cut || removed.iter().any(|offset| *offset >= end)) {
            self.forgetful.entry(partition).or_default().entry(scene.node).or_insert(scene.at);
        }
    }

    fn after_world(&mut self, _: Scene<'_>, event: &WorldEvent) {
        if let WorldEvent::DiskDamaged { node, hit: Some((file, _)), done: Some(done) } = event
            && let (Dir::Log(partition), FileKind::ProducerSnapshot(offset)) = (file.dir, file.kind)
            && done.damage == Damage::FileMissing
        {
            self.removed.entry((partition, *node)).or_default().push(offset);
        }
    }
}

impl Scene<'_> {
    /// Whether a replica may take its log for one without producers and transactions.
    pub(crate) fn may_forget_transactions(&self, partition: &Partition) -> bool {
        self.state::<MissingSnapshots>().forgetful.contains_key(&partition.id)
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{FileKind, FileName},
        event::Event,
        units::Offset,
    };
    use trial_scenario::damage::Damage;
    use trial_trace::{stored::DamageDone, world_event::WorldEvent};

    use crate::testing::*;

    /// A broker that finds a damaged snapshot, or that has crashed, reads its segments. Nor does it miss an old snapshot.
    #[test]
    fn a_broker_without_a_snapshot_does_not_know_the_open_transaction() {
        use Damage::{ByteFlipped, FileMissing};
        for (damage, clean, end, fired) in [
            (FileMissing, true, 0, 0),
            (FileMissing, false, 0, 1),
            (ByteFlipped, true, 0, 1),
            (FileMissing, true, 1, 1),
        ] {
            let mut bench =
                Bench::with("no_uncommitted_reads", |setup| setup.clients[1].read_committed = true).begun();
            let hit = Some((FileName::of_log(P, FileKind::ProducerSnapshot(Offset(0))), 0));
            bench.world(WorldEvent::DiskDamaged {
                node: b(3),
                hit,
                done: Some(DamageDone { damage, records: None }),
            });
            let (start, end, last_epoch, last_crc) = (Offset::ZERO, Offset(end), None, None);
            bench.say(
                b(3),
                Event::Recovered {
                    partition: P,
                    start,
                    end,
                    clean,
                    cut: 0,
                    damage: Default::default(),
                    last_epoch,
                    last_crc,
                },
            );
            bench.opens(P1, 1).send(P1, 0).read(C1, 0, P1, 0);
            assert_eq!(bench.fired(), fired, "{damage:?}, clean: {clean}, the log ends at {end}");
        }
    }
}
