//! Is every record read at the offset that was acknowledged to its producer? (`BB-offset-dup`)

use trial_model::{
    event::{Event, EventKind},
    units::{Offset, TopicPartition},
};

use super::{
    Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation,
    acked_records_are_readable::is_binding, declare,
};
use crate::history::SentRecord;

declare! {
    safety(acked_offset_holds_the_record, "BB-offset-dup");
    about "A record acknowledged with acks=all is read at the offset that its producer received, and no two records get the same offset.";
    needs [WholeRun];
    judged_by Check: AckedOffsetHoldsTheRecord;
    leads_to [];
    relies_on OwnTopic;
    finds TwoRecordsAcked "two records were acknowledged at {partition}" ["one" "another"];
    finds AckedElsewhere "{detail} was acknowledged at {partition} and stands at" ["record" "acked" "read"]
        as AnsweredWrongOffset;
}

struct AckedOffsetHoldsTheRecord;

impl Check for AckedOffsetHoldsTheRecord {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::Delivered, EventKind::RecordAcked], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let latest = scene.history.latest;
        let Some(sent) = latest.record.map(|at| &scene.history.records[at as usize]) else { return };
        // Without idempotence, a retried record may be in the log twice, and the producer may be told either offset.
        let once = scene.setup.client(sent.node).is_some_and(|client| client.idempotent);
        let (Some(acked), true) = (sent.acked_at, once && is_binding(scene, sent)) else { return };
        // The producer sends a record again if its topic was deleted and created again. A broker that does not know of
        // this may still return the first copy.
        let former = |id: TopicPartition| {
            let place = scene.history.partitions[sent.place as usize].id;
            scene.history.are_namesakes(id, place)
        };
        match *event {
            Event::Delivered { partition, offset, .. } if offset != acked && !former(partition) => {
                tell(scene, partition, sent, acked, offset, found);
            }
            Event::RecordAcked { partition, .. } => {
                if let Some(read) = sent.read_at.filter(|read| *read != acked) {
                    tell(scene, partition, sent, acked, read, found);
                }
            }
            _ => {}
        }
    }

    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        let history = scene.history;
        let binding = history.records.iter().filter(|sent| is_binding(scene, sent));
        let mut acked: Vec<(Offset, &SentRecord)> =
            binding.filter_map(|sent| Some((sent.acked_at?, sent))).collect();
        acked.sort_by_key(|(offset, sent)| (sent.place, *offset, sent.told));
        let same =
            |pair: &&[(Offset, &SentRecord)]| (pair[0].0, pair[0].1.place) == (pair[1].0, pair[1].1.place);
        for pair in acked.windows(2).filter(same) {
            let (offset, one, another) = (pair[0].0, pair[0].1, pair[1].1);
            let Some(partition) = history.partitions.get(one.place as usize) else { continue };

            let excuse = scene.excuse(|scene| {
                scene.cluster.partition(partition.id).is_some_and(|known| scene.has_replaced(known, offset))
                    || scene.excuses_mix_up(INFO.name, one, another)
                    || scene.excuses_offset_in_namesake(partition.id.topic, another)
            });
            found.report_unless(excuse, INFO.name, |n| {
                Violation::new(
                    Finding::TwoRecordsAcked,
                    format!(
                        "two records were acknowledged with the same offset, {} @{offset}",
                        Name(n, partition.id)
                    ),
                )
                .in_partition(partition.id)
                .of_record(offset)
                .naming([one.node, another.node])
                .line(Label::One, format!("{} at {}s", history.show(one.value), one.told))
                .line(Label::Another, format!("{} at {}s", history.show(another.value), another.told))
            });
        }
    }
}

fn tell(
    scene: Scene<'_>,
    id: TopicPartition,
    sent: &SentRecord,
    acked: Offset,
    read: Offset,
    found: &mut Found,
) {
    // A permitted loss may have removed the acknowledged copy. The producer's retry, or an old copy on another leader, is
    // then read at another offset.
    let excuse = scene.excuse(|scene| {
        scene.cluster.partition(id).is_some_and(|known| {
            scene.excuses_loss_at(known, acked, sent.at)
                || scene.excuses_loss_at(known, read, sent.at)
                || scene.excuses_repeat_of(known, sent)
                || scene.excuses_return_to(known, read, sent.at)
        }) || scene.excuses_copy_behind(INFO.name, sent, read.min(acked))
    });
    found.report_unless(excuse, INFO.name, |n| {
        let value = scene.history.show(sent.value);
        Violation::new(
            Finding::AckedElsewhere,
            format!("{value} was acknowledged at {} @{acked} but read at @{read}", Name(n, id)),
        )
        .in_partition(id)
        .of_record(acked)
        .detailed(&value)
        .decided(Cited::last(&[EventKind::RecordAcked]).by(sent.node).of(id).at(acked).until(sent.told))
        .answered()
        .told(
            format!("acknowledged {value} to {} at @{acked}", Name(n, sent.node)),
            format!("the record is at @{read}"),
        )
        .line(Label::Record, format!("{value} of {}, sent {}s", Name(n, sent.node), sent.at))
        .line(Label::Acked, format!("@{acked} at {}s", sent.told))
        .line(Label::Read, format!("@{read}"))
    });
}

#[cfg(test)]
mod tests {

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_record_read_at_another_offset_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).ack(P1, 0, 0).read(C1, 4, P1, 0);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn one_offset_for_two_records_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).send(P1, 1).ack(P1, 0, 0).ack(P1, 1, 0).finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_record_at_its_offset_or_deleted_passes() {
        let mut bench = Bench::of(INFO.name);
        bench
            .send(P1, 0)
            .send(P1, 1)
            .ack(P1, 0, 0)
            .read(C1, 0, P1, 0)
            .read(C1, 1, P1, 1)
            .ack(P1, 1, 1)
            .finish();
        assert_eq!(bench.fired(), 0);
    }
}
