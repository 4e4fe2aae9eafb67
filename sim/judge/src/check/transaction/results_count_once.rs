//! Does each record have one result? (`BB-eos`)

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind, RecordTag},
    units::{GroupId, NodeId, Offset, TopicPartition},
};

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::history::SentRecord;

declare! {
    safety(results_count_once, "BB-eos");
    about "A processor with exactly once writes one result for each record that its group has committed: the results of all attempts but one are aborted.";
    needs [GroupLines WholeRun];
    judged_by Check: ResultsCountOnce::default();
    leads_to [stores_count_once];
    finds NoResult "a record of {partition} has no result of {group}";
    finds TwoResults "a record of {partition} has several results of {group}" as ProcessedAgain;
}

/// A record that the processors of a group read.
type ReadRecord = (GroupId, TopicPartition, Offset);

/// The attempts to write a result for each record: the processor and its number for the result.
#[derive(Default)]
struct ResultsCountOnce {
    attempts: BTreeMap<ReadRecord, Vec<(NodeId, RecordTag)>>,
}

impl Check for ResultsCountOnce {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::RecordForwarded], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _found: &mut Found) {
        let Event::RecordForwarded { partition, offset, tag } = event else { return };
        let member = scene.setup.client(scene.node).and_then(|client| client.member.as_ref());
        let Some(group) = member.map(|member| member.group.clone()) else { return };
        self.attempts.entry((group, *partition, *offset)).or_default().push((scene.node, *tag));
    }

    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        for ((group, partition, offset), attempts) in std::mem::take(&mut self.attempts) {
            let sent = |(node, tag): &(NodeId, RecordTag)| scene.history.record_of(*node, *tag);
            let results: Vec<&SentRecord> = attempts.iter().filter_map(sent).collect();
            let demanded = scene.setup.demands(INFO.name);
            let may_repeat = results.iter().any(|sent| sent.transaction.is_none()) && !demanded;
            let places = results.iter().map(|sent| scene.history.partitions[sent.place as usize].id);
            if may_repeat {
                continue;
            }
            let counted: Vec<&&SentRecord> =
                results.iter().filter(|sent| scene.history.counts(sent)).collect();
            let is_committed = committed(scene, &group, partition).is_some_and(|next| offset < next);
            let may_count = results.iter().any(|sent| scene.history.may_count(sent));
            let finding = match counted.len() {
                // Compaction or retention may have removed the record before an attempt succeeded.
                0 if is_committed && !may_count && !scene.is_deleted(partition, offset) => Finding::NoResult,
                0 | 1 => continue,
                _ => Finding::TwoResults,
            };
            let excuse = scene.excuse(|scene| {
                scene.excuses_count_of(INFO.name, &group, (partition, offset), places)
                    || finding == Finding::NoResult
                        && attempts
                            .iter()
                            .all(|it| scene.hides_abort_at(INFO.name, Some(it.0), partition, offset))
            });
            found.report_unless(excuse, INFO.name, |n| {
                let many = if finding == Finding::NoResult { "no result" } else { "several results" };
                let headline = format!("{} @{offset} has {many} of {group}", Name(n, partition));
                let attempt = |sent: &&&SentRecord| {
                    format!("{} by {} at {}s", scene.history.show(sent.value), Name(n, sent.node), sent.at)
                };
                let shown = counted.iter().map(attempt).collect::<Vec<_>>();
                let violation = Violation::new(finding, headline)
                    .in_partition(partition)
                    .of_group(&group)
                    .of_record(offset)
                    .naming(results.iter().map(|sent| sent.node));
                match shown.as_slice() {
                    [one, .., another] => {
                        let forwarded = Cited::last(&[EventKind::RecordForwarded]).of(partition).at(offset);
                        let what = format!("processed {} @{offset} again", Name(n, partition));
                        violation
                            .decided(forwarded.until(counted[1].at))
                            .against(forwarded)
                            .told(what, format!("it has had a result since {}s", counted[0].at))
                            .line(Label::One, one.clone())
                            .line(Label::Another, another.clone())
                    }
                    _ => violation.line(Label::Missing, format!("{} attempts were aborted", results.len())),
                }
            });
        }
    }
}

/// The offset that the group has committed for a partition.
fn committed(scene: Scene<'_>, group: &GroupId, partition: TopicPartition) -> Option<Offset> {
    let progress = &scene.cluster.groups.group(group)?.progress;
    let of_partition = progress.iter().find(|progress| progress.partition == partition)?;
    of_partition.commits.iter().rev().find(|commit| !commit.forgotten).map(|commit| commit.offset)
}
