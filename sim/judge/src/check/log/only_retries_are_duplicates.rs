//! Does a leader answer only retries as duplicates? (`WB-Dedup`)
//!
//! The records of such a batch are acknowledged, and never appended.

use std::{
    collections::{BTreeSet, VecDeque},
    ops::Range,
};

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    record::batch::ProducerStamp,
    units::{Offset, ProducerId, TopicPartition},
};

use super::{Check, Cited, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(only_retries_are_duplicates, "WB-Dedup").early();
    about "A leader acknowledges a batch as a duplicate only if it has appended these records in the same producer epoch. An idempotent producer numbers every batch, and never uses a number for other records (KIP-98).";
    needs [DuplicateLines WholeRun];
    judged_by Check: OnlyRetriesAreDuplicates::default();
    leads_to [acked_records_are_readable producers_fail_for_a_reason no_torn_transactions transactions_end_one_way
        no_duplicates clients_make_progress];
    relies_on OwnTopic;
    finds AnsweredNewAsDuplicate "{node} answers a new batch of {partition} as a duplicate"
        as AnsweredNewAsDuplicate;
    finds ReusedSequence "{node} sends new records to {partition} under a used sequence" as ReusedSequence;
    finds SentWithoutSequence "{node} sends records to {partition} without a sequence" as SentWithoutSequence;
}

/// A broker remembers five batches of a producer. A former leader may have appended some more.
const REMEMBERED: usize = 16;

#[derive(Default)]
struct OnlyRetriesAreDuplicates {
    appended: Lookup<(TopicPartition, ProducerId), VecDeque<(Offset, ProducerStamp)>>,
    /// The offsets of committed records without sequence numbers.
    unnumbered: Lookup<TopicPartition, Vec<Range<Offset>>>,
    /// The batches that were answered as duplicates.
    repeated: BTreeSet<(TopicPartition, Offset)>,
}

impl Check for OnlyRetriesAreDuplicates {
    fn hears(&self) -> Hears {
        use EventKind::*;
        Hears {
            after: &[HighWatermarkAdvanced, LeaderStarted, Appended, DuplicateAnswered, RecordAcked],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let excuse = |id| scene.excuse(|scene| scene.excuses_unknown_producer(INFO.name, id));
        match *event {
            Event::HighWatermarkAdvanced { partition: id, .. }
            | Event::LeaderStarted { partition: id, .. } => {
                let ranges = self.unnumbered.entry(id).or_default();
                for batch in scene.cluster.partition(id).into_iter().flat_map(|it| &it.grown) {
                    // After a loss, other records take the offsets.
                    while ranges.pop_if(|last| last.end > batch.base).is_some() {}
                    if batch.producer.is_none() {
                        let from =
                            ranges.pop_if(|last| last.end == batch.base).map_or(batch.base, |it| it.start);
                        ranges.push(from..batch.end);
                    }
                }
            }
            Event::Appended {
                partition: id, role: ReplicaRole::Leader, base, producer: Some(stamp), ..
            } => {
                let batches = self.appended.entry((id, stamp.id)).or_default();
                batches.truncate(REMEMBERED - 1);
                batches.push_front((base, stamp));
            }
            Event::DuplicateAnswered { partition: id, producer, base } => {
                self.repeated.insert((id, base));
                let mut there =
                    self.appended.get(&(id, producer.id)).into_iter().flatten().filter(|it| it.0 == base);
                let is_retry = there.clone().any(|it| it.1.epoch == producer.epoch);
                let Some((_, first)) = there.next().filter(|_| !is_retry) else { return };
                found.report_unless(excuse(id), INFO.name, |n| {
                    let what = format!(
                        "acknowledged a batch of producer epoch {} as a duplicate of {} @{base}",
                        producer.epoch,
                        Name(n, id)
                    );
                    let but = format!("@{base} is of producer epoch {}", first.epoch);
                    let violation = Violation::of(Finding::AnsweredNewAsDuplicate, n, scene.node, what, but);
                    violation.in_partition(id).of_record(base).against(Cited::append_of(id, base))
                });
            }
            Event::RecordAcked { partition: id, offset: Some(offset), tag } => {
                let last =
                    self.unnumbered.get(&id).and_then(|all| all.iter().rev().find(|it| it.start <= offset));
                let is_idempotent = || scene.setup.client(scene.node).is_some_and(|it| it.idempotent);
                if last.is_none_or(|it| it.end <= offset) || !is_idempotent() {
                    return;
                }
                let sent = scene.history.record_of(scene.node, tag);
                let excuse = excuse(id).or_else(|| {
                    scene.excuse(|it| sent.is_some_and(|sent| it.excuses_loss_of(INFO.name, sent)))
                });
                let sent = sent.map(|it| Cited::sending_of(it, id));
                found.report_unless(excuse, INFO.name, |n| {
                    let what = format!("sent records to {} without sequence numbers", Name(n, id));
                    let but = "the producer is idempotent, and the leader cannot recognise a retry".into();
                    Violation::of(Finding::SentWithoutSequence, n, scene.node, what, but)
                        .in_partition(id)
                        .decided(sent)
                });
            }
            _ => {}
        }
    }

    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        // The next transaction may get the numbers of a batch that has failed.
        for sent in
            scene.history.records.iter().filter(|it| !self.repeated.is_empty() && it.transaction.is_none())
        {
            let id = scene.history.partitions[sent.place as usize].id;
            let Some(offset) = sent.acked_at.filter(|it| self.repeated.contains(&(id, *it))) else {
                continue;
            };
            let read = scene.history.read(sent.place, offset).map(|at| &scene.history.records[at as usize]);
            let Some(other) = read.filter(|it| it.node == sent.node && it.nth != sent.nth) else { continue };
            let excuse = scene.excuse(|it| {
                it.excuses_unknown_producer(INFO.name, id) || it.excuses_loss_of(INFO.name, sent)
            });
            found.report_unless(excuse, INFO.name, |n| {
                let what = format!("sent {} under a used sequence number", scene.history.show(sent.value));
                let but = format!("{} has that number, @{offset}", scene.history.show(other.value));
                let violation =
                    Violation::of(Finding::ReusedSequence, n, sent.node, what, but).in_partition(id);
                violation
                    .of_record(offset)
                    .decided(Cited::sending_of(sent, id))
                    .against(Cited::append_of(id, offset))
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn a_batch_of_another_producer_epoch_is_no_retry() {
        for (epoch, fired) in [(0, 0), (1, 1)] {
            let mut bench = Bench::of(INFO.name).begun();
            bench.append_as(b(1), Leader, P, 0, 1, 7, stamp(5, 0, 0));
            let producer = stamp(5, epoch, 0).unwrap();
            bench.say(b(1), Event::DuplicateAnswered { partition: P, producer, base: Offset(0) });
            assert_eq!(bench.fired(), fired);
        }
    }
}
