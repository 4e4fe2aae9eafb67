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
    protocol::{ErrorCode, Request, Response, configs::ConfigOwner},
    record::batch::ProducerStamp,
    time::{Instant, Now, Timestamp},
    units::{NodeId, NodeSet, Offset, ProducerId, Sequence, TopicPartition},
};
use trial_trace::world_event::WorldEvent;

use super::{
    Callers, Exchange, Finding, Found, Inside, Inspect, Label, Name, Outside, ShownLog, Violation, declare,
};
use crate::state::Lookup;

declare! {
    safety(producers_are_remembered, "WB-ProducerMemory");
    about "After a restart, and after records were deleted, a replica knows the last batch of each producer that has not expired (KIP-360).";
    needs [CompactionLines];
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
    stamp: ProducerStamp,
    /// When it was appended. `None` if an earlier process has done so.
    at: Option<Instant>,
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
    /// Whether Apache Kafka has had another `producer.id.expiration.ms` than a long one.
    may_expire: bool,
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
            judged.extend(self.take(inside.node, inside.now, event));
        }
        if self.damaged.contains(inside.node) || self.spans_long() {
            return;
        }
        for id in judged {
            let log =
                broker.replica(id).map(|it| &it.log).filter(|log| keeps_long(log) && !log.is_truncating());
            let Some(log) = log else { continue };
            let known = |id| log.producers().get(id).and_then(|it| it.batches.last()).map(|it| it.end());
            let forgotten = || forgotten(known, log.end(), self.batches.get(&(inside.node, id))?);
            let Some((producer, wrong)) = impossible(log).or_else(forgotten) else { continue };
            tell(inside.node, id, (log.start(), log.end()), producer, wrong, found);
        }
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, _: Callers<'_>, found: &mut Found) {
        let node = outside.node;
        for event in outside.events {
            self.take(node, outside.now, event);
            if let Event::LogPlaced { partition, from: Some(_), .. } = event {
                self.batches.remove(&(node, *partition));
            }
        }
        let mut wrong = Vec::new();
        for event in outside.events {
            if let Event::Recovered { partition, end, .. } = *event
                && let Some(log) = outside.log(partition)
            {
                wrong.extend(self.not_in_snapshot(node, log, end).map(|it| (log, it)));
            }
        }
        wrong.extend(outside.exchanges.iter().filter_map(|it| self.wrongly_refused(outside, it)));
        let key = "producer.id.expiration.ms";
        self.may_expire |= outside.first_config.producer_id_expiration_ms < LONG
            || [ConfigOwner::AllBrokers, ConfigOwner::Broker(node)]
                .iter()
                .any(|it| outside.image.setting(it, key).is_some());
        if outside.are_disks_sound && !self.may_expire && !self.spans_long() {
            for (log, (producer, wrong)) in wrong {
                tell(node, log.id, (log.start, log.end), producer, wrong, found);
            }
        }
    }
}

impl ProducersAreRemembered {
    fn forget(&mut self, node: NodeId) {
        self.batches.retain(|(whose, _), _| *whose != node);
    }

    /// Whether clocks or timestamps are so far apart that a producer may have expired.
    fn spans_long(&self) -> bool {
        let age = self.span.map_or(0, |(first, last)| last.0.saturating_sub(first.0));
        i128::from(age) >= LONG.as_millis().cast_signed() / 2
    }

    /// Kafka writes a producer snapshot when it has loaded a log. Returns a producer whose last batch is not in it.
    fn not_in_snapshot(&self, node: NodeId, log: &ShownLog<'_>, end: Offset) -> Option<(ProducerId, String)> {
        const HEADER: usize = 10;
        const ENTRY: usize = 46;
        const LAST_OFFSET: usize = 14;
        let file = log.read(&format!("{:020}.snapshot", end.0)).filter(|it| it.starts_with(&[0, 1]))?;
        let known = |id: ProducerId| {
            let entry = file.get(HEADER..)?.chunks(ENTRY).rfind(|it| it.starts_with(&id.0.to_be_bytes()))?;
            u64::from_be_bytes(*entry.get(LAST_OFFSET..)?.first_chunk()?).checked_add(1).map(Offset)
        };
        forgotten(known, end, self.batches.get(&(node, log.id))?)
    }

    /// A batch that Kafka calls out of order, although it repeats one of its producer's last five, or follows them.
    fn wrongly_refused<'a>(
        &self,
        outside: &'a Outside<'a>,
        exchange: &Exchange<'_>,
    ) -> Option<(&'a ShownLog<'a>, (ProducerId, String))> {
        /// A younger batch may have been appended between the refusal and the response.
        const SETTLED: Duration = Duration::from_millis(100);
        let (Request::Produce(request), Response::Produce(response)) = (exchange.request, exchange.response)
        else {
            return None;
        };
        // Otherwise the response may have waited for replicas, while the log has changed.
        if !response.partitions.iter().all(|it| matches!(it.result, Err(ErrorCode::OutOfOrderSequenceNumber)))
        {
            return None;
        }
        request.partitions.iter().find_map(|sent| {
            let (log, header) = (outside.log_named(&sent.partition)?, sent.batch.header());
            let stamp = header.producer?;
            let own =
                self.batches.get(&(outside.node, log.id))?.iter().rev().filter(|it| it.stamp.id == stamp.id);
            let last =
                own.take_while(|it| it.is_numbered && it.stamp.epoch == stamp.epoch && it.base >= log.start);
            let wrong = last.take(5).enumerate().find_map(|(nth, it)| {
                let (count, sequence) = (it.end.0 - it.base.0, stamp.base_sequence.0);
                let repeats = it.stamp == stamp && count == u64::from(header.record_count);
                // The verification of a transaction has a rule of its own for sequences.
                let follows = nth == 0
                    && request.transaction.is_none()
                    && u64::from(it.stamp.base_sequence.0) + count == u64::from(sequence);
                // A snapshot has only the last batch.
                let is_known = it.at.map_or(nth == 0, |at| outside.now.monotonic.since(at) >= SETTLED);
                let how = if repeats { "repeats" } else { "follows" };
                (is_known && (repeats || follows)).then(|| {
                    format!("it calls sequence {sequence} out of order, which {how} the batch @{}", it.base)
                })
            })?;
            Some((log, (stamp.id, wrong)))
        })
    }

    /// Follows an event. Returns the partition if its producers must be judged.
    fn take(&mut self, node: NodeId, now: Now, event: &Event) -> Option<TopicPartition> {
        let mut saw = |time: Timestamp| {
            let (first, last) = self.span.unwrap_or((time, time));
            self.span = Some((first.min(time), last.max(time).max(now.wall)));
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
                let batches = self.batches.entry((node, partition)).or_default();
                // A log that had not reached the disk begins again without a recovery.
                if batches.back().is_some_and(|last| last.end > base) {
                    batches.clear();
                } else if batches.len() == FOLLOWED {
                    batches.pop_front();
                }
                let is_numbered = !control && stamp.base_sequence != Sequence::NONE;
                batches.push_back(AppendedBatch {
                    stamp,
                    at: Some(now.monotonic),
                    base,
                    end,
                    crc,
                    is_numbered,
                });
                None
            }
            Event::Recovered { partition, start, end, last_crc, .. } => {
                saw(now.wall);
                let batches = self.batches.entry((node, partition)).or_default();
                // A recovery cannot rebuild what deleted records said.
                batches.retain(|batch| start <= batch.base && batch.end <= end);
                batches.iter_mut().for_each(|batch| batch.at = None);
                if batches.back().is_some_and(|last| (last.end, Some(last.crc)) != (end, last_crc)) {
                    batches.clear();
                }
                Some(partition)
            }
            Event::LogStartMoved { partition, .. } => {
                saw(now.wall);
                Some(partition)
            }
            Event::Truncated { partition, .. }
            | Event::LogCleaning { partition, .. }
            | Event::ReplicaStopped { partition, .. } => {
                self.batches.remove(&(node, partition));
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
fn forgotten(
    known: impl Fn(ProducerId) -> Option<Offset>,
    end: Offset,
    batches: &VecDeque<AppendedBatch>,
) -> Option<(ProducerId, String)> {
    let mut seen = BTreeSet::new();
    let last_batches = batches.iter().rev().filter(|batch| seen.insert(batch.stamp.id));
    let mut judged = last_batches.filter(|batch| batch.is_numbered && batch.end <= end);
    let last = judged.find(|batch| known(batch.stamp.id) != Some(batch.end))?;
    let knows = known(last.stamp.id).map_or("none".into(), |end| format!("the one before @{end}"));
    Some((last.stamp.id, format!("the last batch is @{}..{}, but it knows {knows}", last.base, last.end)))
}

fn tell(
    node: NodeId,
    id: TopicPartition,
    (start, end): (Offset, Offset),
    producer: ProducerId,
    wrong: String,
    found: &mut Found,
) {
    found.report(INFO.name, |n| {
        let (broker, of) = (Name(n, node), Name(n, id));
        let what = format!("{broker} does not know the last batch of producer {producer} in {of}");
        Violation::new(Finding::MisrememberedProducer, what)
            .in_partition(id)
            .by(node)
            .line(Label::Wrong, wrong)
            .line(Label::Log, format!("{start}..{end}"))
    });
}
