//! Has some consumer read every acknowledged record by the end of the run? (`BB-unseen`)

use trial_trace::world_event::Phase;

use super::{
    Check, Finding, Found, Label, Name, Scene, Violation,
    acked_records_are_readable::{is_binding, is_lost},
    declare,
};
use crate::history::SentRecord;

declare! {
    safety(acked_records_are_read, "BB-unseen");
    about "When the final audit is over, some consumer has read every record that was acknowledged with acks=all.";
    needs [WholeRun Audit];
    judged_by Check: AckedRecordsAreRead;
    leads_to [];
    finds AckedRecordUnread "nobody has read an acknowledged record of {partition}" ["unseen" "acked" "read"];
}

/// Whether an acknowledged record still has to be read. It is not proven lost, and nothing excuses its loss.
pub(super) fn is_due(scene: Scene<'_>, sent: &SentRecord) -> bool {
    is_unread(scene, sent) && !may_stay_unread(scene, sent)
}

fn is_unread(scene: Scene<'_>, sent: &SentRecord) -> bool {
    let partition = scene.history.partitions[sent.place as usize].id;
    is_binding(scene, sent)
        && sent.read_at.is_none()
        && !is_lost(scene, sent)
        && !scene.is_deleted(partition, sent.acked_at.unwrap_or_default())
}

fn may_stay_unread(scene: Scene<'_>, sent: &SentRecord) -> bool {
    let place = &scene.history.partitions[sent.place as usize];
    scene.excuses_loss_of(INFO.name, sent)
        || scene.is_hidden_by_damage(place.id, place.audited_to)
        || scene.cluster.partition(place.id).is_some_and(|it| scene.is_stranded(it))
}

struct AckedRecordsAreRead;

impl Check for AckedRecordsAreRead {
    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        let (phase, since) = scene.cluster.phase;
        if phase != Phase::Audit {
            return;
        }
        // `acked_records_are_readable` reports records that are proven lost. Records acknowledged during the audit may
        // be unread.
        let unseen = scene.history.records.iter().filter(|sent| sent.told < since && is_unread(scene, sent));
        for sent in unseen {
            let partition = &scene.history.partitions[sent.place as usize];
            let offset = sent.acked_at.unwrap_or_default();
            let excuse = scene.excuse(|scene| {
                may_stay_unread(scene, sent)
                    || !scene.setup.demands(INFO.name)
                        && (scene.has_late_metadata_for(sent)
                            || scene
                                .cluster
                                .partition(partition.id)
                                .is_some_and(|it| scene.lacks_leader_for_tokens(it)))
            });
            found.report_unless(excuse, INFO.name, |n| {
                Violation::new(
                    Finding::AckedRecordUnread,
                    format!("no consumer has read an acknowledged record of {}", Name(n, partition.id)),
                )
                .in_partition(partition.id)
                .of_record(offset)
                .line(
                    Label::Unseen,
                    format!("{} @{offset}  value {}", Name(n, partition.id), scene.history.show(sent.value)),
                )
                .line(Label::Acked, format!("{}s → {}", sent.told, Name(n, sent.node)))
                .line(
                    Label::Read,
                    format!(
                        "up to {}, by the audit up to {}",
                        scene.history.read_end(sent.place),
                        partition.audited_to
                    ),
                )
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_trace::world_event::Phase;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn an_unread_acknowledged_record_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench
            .send(P1, 0)
            .send(P1, 1)
            .ack(P1, 0, 0)
            .ack(P1, 1, 1)
            .read(C1, 0, P1, 0)
            .phase(Phase::Audit)
            .finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn records_that_were_read_or_have_an_unknown_outcome_pass() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).send(P1, 1).ack(P1, 0, 0).read(C1, 0, P1, 0).phase(Phase::Audit).finish();
        assert_eq!(bench.fired(), 0);
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).ack(P1, 0, 0).finish();
        assert_eq!(bench.fired(), 0, "without an audit nothing can be reported as unread");
    }
}
