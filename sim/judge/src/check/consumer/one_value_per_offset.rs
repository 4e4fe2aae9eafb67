//! Do all reads of an offset return the same record? (`BB-inconsistent`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(one_value_per_offset, "BB-inconsistent");
    about "All reads of an offset return the same record, for every reader and at any time.";
    judged_by Check: OneValuePerOffset;
    leads_to [];
    relies_on OwnTopic;
    finds TwoRecordsRead "two records were read at {partition}" ["first" "then" "losses"];
}

struct OneValuePerOffset;

impl Check for OneValuePerOffset {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::Delivered], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::Delivered { partition: id, offset, epoch, .. } = *event else { return };
        let latest = scene.history.latest;
        let (Some(now), Some(before)) = (latest.record, latest.read_before) else { return };
        let record = |at: u32| &scene.history.records[at as usize];
        if now == before || record(now).value == record(before).value {
            return;
        }
        let node = scene.node;
        let excuse = scene.excuse(|scene| {
            scene.cluster.partition(id).is_some_and(|known| {
                // A permitted loss may have removed the older record after it was read.
                let since = record(before).at.min(record(now).at);
                !known.has_lost_records() && scene.may_return_deleted(id, offset)
                    || scene.excuses_loss_at(known, offset, since)
            })
        });
        found.report_unless(excuse, INFO.name, |n| {
            let show = |at: u32| scene.history.show(record(at).value);
            Violation::new(
                Finding::TwoRecordsRead,
                format!("two different records were read at {} @{offset}", Name(n, id)),
            )
            .in_partition(id)
            .of_record(offset)
            .naming([record(before).node, record(now).node])
            .line(Label::First, show(before))
            .line(Label::Then, format!("{} to {} in epoch {epoch}", show(now), Name(n, node)))
            .line(Label::Losses, losses(scene, id, n))
        });
    }
}

/// The committed records that the partition has lost, for a report.
fn losses(
    scene: Scene<'_>,
    id: trial_model::units::TopicPartition,
    n: &dyn trial_model::event::EventNames,
) -> String {
    let known = scene.cluster.partition(id).map_or(&[][..], |partition| &partition.losses);
    let told = known.iter().map(|loss| {
        format!("{}s @{}..{} when {} became leader", loss.by.at, loss.from, loss.to, Name(n, loss.by.node))
    });
    let told: Vec<String> = told.take(2).collect();
    if told.is_empty() { "none known".into() } else { told.join("; ") }
}

#[cfg(test)]
mod tests {

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn two_records_at_one_offset_are_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).send(P1, 1).read(C1, 0, P1, 0).read(C9, 0, P1, 1);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn the_same_record_read_twice_passes() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).send(P1, 1).read(C1, 0, P1, 0).read(C9, 0, P1, 0).read(C9, 1, P1, 1);
        assert_eq!(bench.fired(), 0);
    }
}
