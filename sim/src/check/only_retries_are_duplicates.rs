//! Does a leader answer only retries as duplicates? (`WB-Dedup`)
//!
//! The records of such a batch are acknowledged, and never appended.

use std::collections::VecDeque;

use trial_model::{
    event::{Event, EventKind, ReplicaRole},
    record::batch::ProducerStamp,
    time::Instant,
    units::{NodeId, Offset, ProducerId, TopicPartition},
};

use super::{Check, Cited, Finding, Found, Hears, Name, Scene, Violation, declare};
use crate::judge::state::Lookup;

declare! {
    safety(only_retries_are_duplicates, "WB-Dedup").early();
    about "A leader answers a batch as a duplicate only if it has appended these records in the same producer epoch. A producer never uses a sequence number for other records (KIP-98).";
    leads_to [acked_records_are_readable producers_fail_for_a_reason no_torn_transactions transactions_end_one_way
        clients_make_progress];
    finds AnsweredNewAsDuplicate "{node} answers a new batch of {partition} as a duplicate" as AnsweredNewAsDuplicate;
    finds ReusedSequence "{node} sends new records to {partition} under a used sequence" as ReusedSequence;
}

/// A broker remembers five batches of a producer. A former leader may have appended some more.
const REMEMBERED: usize = 16;

#[derive(Default)]
struct OnlyRetriesAreDuplicates {
    appended: Lookup<(TopicPartition, ProducerId), VecDeque<(Offset, ProducerStamp, Instant)>>,
    /// The batches that were answered as duplicates, and when they were appended.
    repeated: Lookup<(TopicPartition, Offset), (ProducerId, Instant)>,
    ids: Lookup<NodeId, ProducerId>,
}

pub(super) fn check() -> Box<dyn Check> {
    Box::<OnlyRetriesAreDuplicates>::default()
}

impl Check for OnlyRetriesAreDuplicates {
    fn hears(&self) -> Hears {
        use EventKind::*;
        Hears { after: &[Appended, DuplicateAnswered, RecordAcked, ProducerEpochRaised], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let excuse = |id| scene.excuse(|scene| scene.excuses_unknown_producer(INFO.name, id));
        match *event {
            Event::ProducerEpochRaised { id, .. } => drop(self.ids.insert(scene.node, id)),
            Event::Appended { partition, role: ReplicaRole::Leader, base, producer: Some(stamp), .. } => {
                let batches = self.appended.entry((partition, stamp.id)).or_default();
                batches.truncate(REMEMBERED - 1);
                batches.push_front((base, stamp, scene.at));
            }
            Event::DuplicateAnswered { partition: id, producer, base } => {
                let mut there =
                    self.appended.get(&(id, producer.id)).into_iter().flatten().filter(|it| it.0 == base);
                let Some((_, first, at)) = there.clone().find(|it| it.1 == producer).or_else(|| there.next())
                else {
                    return;
                };
                if first.epoch == producer.epoch {
                    self.repeated.insert((id, base), (producer.id, *at));
                    return;
                }
                found.report_unless(excuse(id), INFO.name, |n| {
                    let what = format!(
                        "answered a batch of producer epoch {} as a duplicate of {} @{base}",
                        producer.epoch,
                        Name(n, id)
                    );
                    let but = format!("@{base} is of producer epoch {}", first.epoch);
                    let violation = Violation::of(Finding::AnsweredNewAsDuplicate, n, scene.node, what, but);
                    violation.in_partition(id).of_record(base).against(Cited::append_of(id, base))
                });
            }
            Event::RecordAcked { partition: id, offset: Some(offset), tag } if !self.repeated.is_empty() => {
                let Some((producer, at)) = self.repeated.get(&(id, offset)) else { return };
                // The next transaction may get the numbers of a batch that has failed.
                let sent = scene
                    .history
                    .record_of(scene.node, tag)
                    .filter(|it| it.at > *at && it.transaction.is_none());
                let Some(sent) = sent.filter(|_| self.ids.get(&scene.node) == Some(producer)) else { return };
                found.report_unless(excuse(id), INFO.name, |n| {
                    let what = format!("sent new records to {} under a used sequence number", Name(n, id));
                    let but = format!("other records have had that number since {at}s, @{offset}");
                    let violation = Violation::of(Finding::ReusedSequence, n, scene.node, what, but);
                    violation
                        .in_partition(id)
                        .of_record(offset)
                        .decided(Cited::sending_of(sent, id))
                        .against(Cited::append_of(id, offset))
                });
            }
            _ => {}
        }
    }
}
