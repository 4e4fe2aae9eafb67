//! Was every record that is read really sent to that partition? (`BB-phantom`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::history::SendOutcome;

declare! {
    safety(no_phantom_records, "BB-phantom").without_log_lines();
    about "Every record that is read was sent to this partition, and its send did not definitely fail.";
    judged_by Check: NoPhantomRecords;
    leads_to [acked_records_are_readable];
    finds ReadsRecordNeverSent "{node} reads a record of {partition} that nobody sent" ["read" "wrong"];
    finds ReadsRecordOfOtherPartition
        "{node} reads a record of {partition} that was sent to another partition" ["read" "wrong"];
    finds ReadsFailedRecord "{node} reads a record of {partition} that was reported not to be written"
        ["read" "wrong"];
}

struct NoPhantomRecords;

impl Check for NoPhantomRecords {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::Delivered], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::Delivered { partition: id, offset, value, .. } = event else { return };
        if value.0.is_empty() || scene.history.latest.of_program.is_some() {
            return;
        }
        let latest = scene.history.latest;
        // A record of a deleted topic may have been sent again to a new topic of the same name.
        let former = |new: u32, old: u32| {
            let id = |place: u32| scene.history.partitions[place as usize].id;
            scene.history.are_namesakes(id(new), id(old))
        };
        let sent = latest.record.map(|at| &scene.history.records[at as usize]);
        let (finding, wrong) = match sent {
            None => (Finding::ReadsRecordNeverSent, "no producer sent"),
            Some(sent) if sent.place != latest.place && !former(sent.place, latest.place) => {
                (Finding::ReadsRecordOfOtherPartition, "was sent to another partition")
            }
            Some(sent) if sent.outcome == SendOutcome::Failed => {
                (Finding::ReadsFailedRecord, "was reported as failed")
            }
            Some(_) => return,
        };
        let node = scene.node;
        found.report(INFO.name, |n| {
            Violation::new(
                finding,
                format!("{} reads a record of {} that {wrong}", Name(n, node), Name(n, *id)),
            )
            .in_partition(*id)
            .by(node)
            .of_record(*offset)
            .naming(sent.map(|sent| sent.node))
            .line(Label::Read, format!("@{offset} = {value}"))
            .line(Label::Wrong, wrong.into())
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, RecordTag},
        protocol::ErrorCode,
    };

    use super::INFO;
    use crate::testing::*;

    fn failed(tag: u64, maybe_written: bool) -> Event {
        let (tag, error) = (RecordTag(tag), ErrorCode::RequestTimedOut);
        Event::RecordFailed { tag, partition: Some(P), error, maybe_written }
    }

    #[test]
    fn a_record_that_no_producer_sent_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.read(C1, 0, P1, 0);
        assert_eq!(bench.fired(), 1);
        bench.send(P1, 1).say(P1, failed(1, false)).read(C1, 1, P1, 1);
        assert_eq!(bench.fired(), 2);
    }

    #[test]
    fn a_record_with_an_unknown_outcome_may_be_read() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).say(P1, failed(0, true)).read(C1, 0, P1, 0).send(P1, 1).read(C1, 1, P1, 1);
        assert_eq!(bench.fired(), 0);
    }
}
