//! A log is left without a producer snapshot after a clean shutdown.

use super::{Excuse, OnKafka};

pub(super) const EXCUSE: Excuse = Excuse {
    name: "missing_snapshots",
    is_bug: false,
    lasts: false,
    happens: "the only producer snapshot of a log is removed after a clean shutdown, and the broker leads next",
    then: "it takes the log for one without producers: a retry is a duplicate or out of order, and consumers with `isolation.level=read_committed` read the records of an open transaction",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/snapshot-is-removed-in-a-transaction"),
};

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{FileKind, FileName},
        event::Event,
        units::Offset,
    };

    use crate::{
        judge::testing::*, scenario::damage::Damage, trace::stored::DamageDone,
        trace::world_event::WorldEvent,
    };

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
