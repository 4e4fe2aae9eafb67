//! Does a replica know the last batch of each producer in its log? (`WB-ProducerMemory`)
//!
//! A leader recognises a retry by this batch (KIP-98). Kafka's `ProducerStateManager` rebuilds it after a restart, from a
//! snapshot and the log behind it. It keeps it when records are deleted, until `producer.id.expiration.ms` is over (KIP-360).
//! Other checks see a wrong state only if a retry arrives just then.

use std::{
    collections::{BTreeSet, VecDeque},
    time::Duration,
};

use trial_model::{
    event::{Event, EventKind},
    log::Log,
    node::Node,
    time::Timestamp,
    units::{NodeId, NodeSet, Offset, ProducerId, Sequence, TopicPartition},
};

use super::{Finding, Found, Inside, Inspect, Label, Name, Violation, declare};
use crate::{judge::state::Lookup, trace::world_event::WorldEvent};

declare! {
    safety(producers_are_remembered, "WB-ProducerMemory");
    about "After a restart, and after records were deleted, a replica knows the last batch of each producer that has not expired (KIP-360).";
    judged_by Inspect: ProducersAreRemembered::default();
    leads_to [producer_state_matches_log no_duplicates];
    finds MisrememberedProducer "{node} does not know the last batch of a producer in {partition}"
        as MisrememberedProducer at [Recovered LogStartMoved] but "it must keep what it knew of its producers";
}

/// How many batches of each log are followed.
const FOLLOWED: usize = 256;
/// A shorter `producer.id.expiration.ms` could pass by a jump of the clock.
const LONG: Duration = Duration::from_secs(86_400);

/// A batch of a producer with an id.
struct AppendedBatch {
    producer: ProducerId,
    base: Offset,
    end: Offset,
    crc: u32,
    /// Whether it has sequence numbers. Markers have none, nor have the offsets of a transaction.
    is_numbered: bool,
}

#[derive(Default)]
struct ProducersAreRemembered {
    /// The newest batches of each log. A truncation or a compaction clears them: a crash may leave either half done.
    batches: Lookup<(NodeId, TopicPartition), VecDeque<AppendedBatch>>,
    /// The earliest timestamp of a batch, and the latest time on any broker's clock.
    span: Option<(Timestamp, Timestamp)>,
    damaged: NodeSet,
}

impl Inspect for ProducersAreRemembered {
    fn inspects(&self) -> &'static [EventKind] {
        &[
            EventKind::Appended,
            EventKind::Truncated,
            EventKind::LogCleaning,
            EventKind::LogStartMoved,
            EventKind::Recovered,
            EventKind::ReplicaStopped,
            EventKind::SettingsApplied,
        ]
    }

    fn world(&mut self, event: &WorldEvent) {
        match event {
            WorldEvent::DiskDamaged { node, .. } => drop(self.damaged.insert(*node)),
            WorldEvent::NodeStopped { node, lost_disk: true, .. } => self.forget(*node),
            _ => {}
        }
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let Node::Broker(broker) = inside.state else { return };
        let mut judged = Vec::new();
        for event in inside.events {
            if matches!(event, Event::SettingsApplied {}) {
                // Producers may expire sooner for a while.
                let is_short = |id| broker.replica(id).is_some_and(|it| !keeps_long(&it.log));
                self.batches.retain(|(node, id), _| *node != inside.node || !is_short(*id));
            }
            judged.extend(self.take(inside, event));
        }
        let age = self.span.map_or(0, |(first, last)| last.0.saturating_sub(first.0));
        if self.damaged.contains(inside.node) || i128::from(age) >= LONG.as_millis().cast_signed() / 2 {
            return;
        }
        for id in judged {
            let log =
                broker.replica(id).map(|it| &it.log).filter(|log| keeps_long(log) && !log.is_truncating());
            let Some(log) = log else { continue };
            let forgotten = || forgotten(log, self.batches.get(&(inside.node, id))?);
            let Some((producer, wrong)) = impossible(log).or_else(forgotten) else { continue };
            found.report(INFO.name, |n| {
                let (broker, of) = (Name(n, inside.node), Name(n, id));
                let what = format!("{broker} does not know the last batch of producer {producer} in {of}");
                Violation::new(Finding::MisrememberedProducer, what)
                    .in_partition(id)
                    .by(inside.node)
                    .line(Label::Wrong, wrong)
                    .line(Label::Log, format!("{}..{}", log.start(), log.end()))
            });
        }
    }
}

impl ProducersAreRemembered {
    fn forget(&mut self, node: NodeId) {
        self.batches.retain(|(whose, _), _| *whose != node);
    }

    /// Follows an event. Returns the partition if its producers must be judged.
    fn take(&mut self, inside: Inside<'_>, event: &Event) -> Option<TopicPartition> {
        let mut saw = |time: Timestamp| {
            let (first, last) = self.span.unwrap_or((time, time));
            self.span = Some((first.min(time), last.max(time).max(inside.now.wall)));
        };
        match *event {
            Event::Appended {
                partition,
                producer: Some(stamp),
                base,
                end,
                crc,
                control,
                max_timestamp,
                ..
            } => {
                saw(max_timestamp);
                let batches = self.batches.entry((inside.node, partition)).or_default();
                // A log that had not reached the disk begins again without a recovery.
                if batches.back().is_some_and(|last| last.end > base) {
                    batches.clear();
                } else if batches.len() == FOLLOWED {
                    batches.pop_front();
                }
                let is_numbered = !control && stamp.base_sequence != Sequence::NONE;
                batches.push_back(AppendedBatch { producer: stamp.id, base, end, crc, is_numbered });
                None
            }
            Event::Recovered { partition, start, end, last_crc, .. } => {
                saw(inside.now.wall);
                let batches = self.batches.entry((inside.node, partition)).or_default();
                // A recovery cannot rebuild what deleted records said.
                batches.retain(|batch| start <= batch.base && batch.end <= end);
                if batches.back().is_some_and(|last| (last.end, Some(last.crc)) != (end, last_crc)) {
                    batches.clear();
                }
                Some(partition)
            }
            Event::LogStartMoved { partition, .. } => {
                saw(inside.now.wall);
                Some(partition)
            }
            Event::Truncated { partition, .. }
            | Event::LogCleaning { partition, .. }
            | Event::ReplicaStopped { partition, .. } => {
                self.batches.remove(&(inside.node, partition));
                None
            }
            _ => None,
        }
    }
}

fn keeps_long(log: &Log) -> bool {
    log.config().producers && log.config().producer_id_expiration_ms >= LONG
}

/// A producer whose known batches cannot be in the log, and why not.
fn impossible(log: &Log) -> Option<(ProducerId, String)> {
    log.producers().iter().find_map(|(id, producer)| {
        let twice = producer.batches.windows(2).find(|pair| pair[0].end() > pair[1].base);
        let twice = twice.map(|pair| format!("it knows two batches @{}", pair[1].base));
        let beyond = producer.batches.last().filter(|last| last.end() > log.end());
        Some((
            id,
            twice.or(beyond.map(|last| format!("it knows a batch @{} behind the log end", last.base)))?,
        ))
    })
}

/// A producer whose state is not that of its last batch, and what the replica knows instead.
fn forgotten(log: &Log, batches: &VecDeque<AppendedBatch>) -> Option<(ProducerId, String)> {
    let known = |id| log.producers().get(id).and_then(|it| it.batches.last()).map(|it| it.end());
    let mut seen = BTreeSet::new();
    let last_batches = batches.iter().rev().filter(|batch| seen.insert(batch.producer));
    let mut judged = last_batches.filter(|batch| batch.is_numbered && batch.end <= log.end());
    let last = judged.find(|batch| known(batch.producer) != Some(batch.end))?;
    let knows = known(last.producer).map_or("none".into(), |end| format!("the one before @{end}"));
    Some((last.producer, format!("the last batch is @{}..{}, but it knows {knows}", last.base, last.end)))
}
