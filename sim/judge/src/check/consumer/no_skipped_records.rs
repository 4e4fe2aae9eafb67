//! Does a consumer read every record in turn? (`BB-poll-skip`)

use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{NodeId, Offset},
};

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::history::SentRecord;

declare! {
    safety(no_skipped_records, "BB-poll-skip");
    about "A consumer never skips a record that is in the log, unless its position was moved. With isolation.level=read_committed it skips only records of transactions that were not committed.";
    needs [WholeRun];
    judged_by Check: NoSkippedRecords::default();
    leads_to [acked_records_are_read groups_process_every_record];
    finds ConsumerSkipsRecord "{node} jumps over a record of {partition}" ["jumped" "over"] as SkippedRecords;
}

struct Gap {
    node: NodeId,
    place: u32,
    from: Offset,
    to: Offset,
    at: Instant,
    /// The record that the consumer read before the gap, and its offset.
    before: Option<(u32, Offset)>,
    /// The record behind the gap.
    behind: Option<u32>,
}

/// The gaps in what consumers read. Whether there was a record in a gap is known only at the end of the run.
#[derive(Default)]
struct NoSkippedRecords {
    gaps: Vec<Gap>,
}

impl Check for NoSkippedRecords {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::Delivered], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _found: &mut Found) {
        let Event::Delivered { offset: to, .. } = *event else { return };
        let latest = scene.history.latest;
        let Some(from) = latest.expected.filter(|from| *from < to) else { return };
        if self.gaps.len() < 4_096 {
            let (place, before, behind) = (latest.place, latest.previous, latest.record);
            self.gaps.push(Gap { node: scene.node, place, from, to, at: scene.at, before, behind });
        }
    }

    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        for gap in std::mem::take(&mut self.gaps) {
            let partition = &scene.history.partitions[gap.place as usize];
            let isolated = scene.setup.client(gap.node).is_some_and(|client| client.read_committed);
            let mut skipped = (gap.from.0..gap.to.0).map(Offset).filter_map(|offset| {
                let at = scene
                    .history
                    .read(gap.place, offset)
                    .filter(|_| !scene.is_deleted(partition.id, offset))?;
                let sent = &scene.history.records[at as usize];
                let was_there = sent.at <= gap.at && !scene.was_lost(partition.id, offset, sent);
                (was_there && (!isolated || scene.history.is_for_all(sent))).then_some((offset, sent))
            });
            let excuse_of = |(offset, sent): (Offset, &SentRecord)| {
                scene.excuse(|scene| {
                    scene.excuses_skip_of(partition.id, offset)
                        || scene.excuses_gap_behind(partition.id, gap.before)
                        || scene.excuses_gap_before(partition.id, gap.from, gap.behind.zip(Some(gap.to)))
                        || scene.was_damaged(partition.id, offset, sent)
                        || isolated && !scene.is_shown_to_all(INFO.name, sent)
                })
            };
            let Some((offset, sent)) =
                skipped.clone().find(|it| excuse_of(*it).is_none()).or_else(|| skipped.next())
            else {
                continue;
            };
            found.report_unless(excuse_of((offset, sent)), INFO.name, |n| {
                Violation::new(
                    Finding::ConsumerSkipsRecord,
                    format!("{} skips a record of {}", Name(n, gap.node), Name(n, partition.id)),
                )
                .in_partition(partition.id)
                .by(gap.node)
                .of_record(gap.from)
                .naming([sent.node])
                .decided(
                    Cited::last(&[EventKind::Delivered])
                        .by(gap.node)
                        .of(partition.id)
                        .at(gap.to)
                        .until(gap.at),
                )
                .told(
                    format!("read @{} of {}", gap.to, Name(n, partition.id)),
                    format!("its next offset was @{}", gap.from),
                )
                .line(
                    Label::Jumped,
                    format!("{}s  {} from @{} to @{}", gap.at, Name(n, gap.node), gap.from, gap.to),
                )
                .line(
                    Label::Over,
                    format!(
                        "@{offset} = {}, which another read has returned",
                        scene.history.show(sent.value)
                    ),
                )
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::{Event, SeekReason},
        units::Offset,
    };

    use super::INFO;
    use crate::testing::*;

    fn three_read() -> Bench {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).send(P1, 1).send(P1, 2);
        bench.read(C9, 0, P1, 0).read(C9, 1, P1, 1).read(C9, 2, P1, 2);
        bench
    }

    #[test]
    fn a_skipped_record_is_reported() {
        let mut bench = three_read();
        bench.read(C1, 0, P1, 0).read(C1, 2, P1, 2).finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_seek_or_an_empty_gap_passes() {
        let mut bench = three_read();
        let why = SeekReason::Asked;
        bench.read(C1, 0, P1, 0);
        bench.say(C1, Event::PositionMoved { partition: P, from: Some(Offset(1)), to: Offset(2), why });
        bench.read(C1, 2, P1, 2).send(P1, 3).read(C1, 7, P1, 3).finish();
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_record_that_was_sent_later_was_not_skipped() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).send(P1, 1).read(C1, 0, P1, 0).read(C1, 2, P1, 1).wait(1);
        bench.send(P1, 2).read(C9, 1, P1, 2).finish();
        assert_eq!(bench.fired(), 0);
    }
}
