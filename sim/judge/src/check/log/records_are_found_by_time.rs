//! Does a search by time find the right record? (`WB-Time`)

use std::{collections::BTreeSet, ops::Range};

use trial_model::{
    broker::Broker,
    disk::{Dir, FileKind},
    node::Node,
    partition::Partition,
    protocol::{ApiKey, PartitionRef, Request, Response, TopicRef, list_offsets::OffsetSpec},
    record::batch::Batch,
    time::Timestamp,
    units::{NodeId, Offset, TopicPartition},
};
use trial_trace::world_event::WorldEvent;

use super::{Answer, Callers, Finding, Found, Inside, Inspect, Name, Outside, Rest, Violation, declare};

declare! {
    safety(records_are_found_by_time, "WB-Time").early();
    about "A search by time finds the first record that is not older (KIP-79). A batch states the greatest timestamp of its records, by which brokers search and retain.";
    judged_by Inspect: RecordsAreFoundByTime::default();
    leads_to [];
    relies_on Nothing;
    finds WrongRecordByTime "{node} finds the wrong record of {partition} by time";
    finds WrongTimeOfBatch "a batch of {partition} on {node} states the wrong time";
}

/// The records come from the batches that a log still has in memory.
#[derive(Default)]
struct RecordsAreFoundByTime {
    /// The segments that were damaged, each by its base offset.
    damaged: BTreeSet<(NodeId, TopicPartition, Offset)>,
}

impl Inspect for RecordsAreFoundByTime {
    fn judges(&self) -> &'static [ApiKey] {
        &[ApiKey::ListOffsets]
    }

    fn world(&mut self, event: &WorldEvent) {
        match event {
            WorldEvent::DiskDamaged { node, hit: Some((file, _)), .. } => {
                if let (Dir::Log(id), FileKind::Segment(base)) = (file.dir, file.kind) {
                    self.damaged.insert((*node, id, base));
                }
            }
            WorldEvent::NodeStopped { node, lost_disk: true, .. } => {
                self.damaged.retain(|(it, ..)| it != node)
            }
            _ => {}
        }
    }

    fn answered(&mut self, inside: Inside<'_>, answer: Answer<'_>, found: &mut Found) {
        let (Node::Broker(broker), Request::ListOffsets(request), Response::ListOffsets(response)) =
            (inside.state, answer.request, answer.response)
        else {
            return;
        };
        for (asked, told) in request.partitions.iter().zip(&response.partitions) {
            let (OffsetSpec::Time(time), Ok(told)) = (&asked.spec, &told.result) else { continue };
            let Some(replica) = replica(broker, &asked.partition) else { continue };
            // Kafka searches one segment, and finds nothing if damage has taken its late records.
            let searched = replica.log.whole_segments().iter().find(|it| it.newest_time() >= Some(*time));
            if told.is_none()
                && searched.is_some_and(|it| self.damaged.contains(&(inside.node, replica.id(), it.base)))
            {
                continue;
            }
            let Some(but) = wrong(replica, *time, told.as_ref().map(|it| it.offset)) else { continue };
            tell(inside.node, replica.id(), *time, told.map(|it| it.offset), but, found);
        }
    }

    /// Reads the newest batch of each log that the broker leads.
    fn at_rest(&mut self, inside: Inside<'_>, _: Rest<'_>, found: &mut Found) {
        let Node::Broker(broker) = inside.state else { return };
        for replica in broker.replicas().filter(|it| it.leader().is_some()) {
            let Some(batch) = replica.log.cached().next_back().filter(|it| it.header().record_count > 1)
            else {
                continue;
            };
            let (stated, offset) = (batch.header().max_timestamp, batch.base_offset());
            let Some(newest) = times(batch).map(|(_, time)| time).max().filter(|it| *it != stated) else {
                continue;
            };
            found.report(INFO.name, |n| {
                let what =
                    format!("has a batch @{offset} in {} with the time {}", Name(n, replica.id()), stated.0);
                let but = format!("its newest record has {}", newest.0);
                Violation::of(Finding::WrongTimeOfBatch, n, inside.node, what, but).in_partition(replica.id())
            });
        }
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, _: Callers<'_>, found: &mut Found) {
        for exchange in outside.exchanges.iter().filter(|_| outside.are_disks_sound) {
            let (Request::ListOffsets(request), Response::ListOffsets(response)) =
                (exchange.request, exchange.response)
            else {
                continue;
            };
            for asked in &request.partitions {
                let told = response.partitions.iter().find(|it| it.partition == asked.partition);
                // "No record" depends on the high watermark during the search, which is unknown.
                if let (OffsetSpec::Time(time), Some(Ok(Some(told)))) = (asked.spec, told.map(|it| it.result))
                    && let Some(log) = outside.log_named(&asked.partition).filter(|it| it.leads.is_some())
                    && outside.config_of(log.id).is_some_and(|it| !it.cleanup_policy.compacts())
                    && let Some(but) = contradiction(
                        log.batches.iter(),
                        log.start..told.offset.next(),
                        time,
                        Some(told.offset),
                    )
                {
                    tell(outside.node, log.id, time, Some(told.offset), but, found);
                }
            }
        }
    }
}

fn replica<'a>(broker: &'a Broker, named: &PartitionRef) -> Option<&'a Partition> {
    let topic = match &named.topic {
        TopicRef::Id(id) => *id,
        TopicRef::Name(name) => broker.image().topic_id(name)?,
    };
    broker.replica(TopicPartition::new(topic, named.partition))
}

fn times(batch: &Batch) -> impl Iterator<Item = (Offset, Timestamp)> {
    batch.decode_records().flatten().map(|it| (it.offset, it.timestamp))
}

/// The record that contradicts an answer.
fn wrong(replica: &Partition, time: Timestamp, told: Option<Offset>) -> Option<String> {
    let log = &replica.log;
    // Kafka searches one segment, and finds nothing if its late records were deleted or compacted away.
    if told.is_none() && (log.start() > Offset::ZERO || log.config().cleanup_policy.compacts()) {
        return None;
    }
    let end = told.map_or(log.last_stable_offset(replica.high_watermark()), Offset::next);
    contradiction(log.cached(), log.start()..end, time, told)
}

fn contradiction<'a>(
    batches: impl Iterator<Item = &'a Batch>,
    searched: Range<Offset>,
    time: Timestamp,
    told: Option<Offset>,
) -> Option<String> {
    let records = batches.take_while(|it| it.base_offset() < searched.end).flat_map(times);
    let mut records = records.filter(|(offset, _)| searched.contains(offset));
    let (offset, has) = records.find(|(offset, has)| (*has >= time) != (Some(*offset) == told))?;
    Some(format!("the record @{offset} has the time {}", has.0))
}

fn tell(
    node: NodeId,
    id: TopicPartition,
    time: Timestamp,
    told: Option<Offset>,
    but: String,
    found: &mut Found,
) {
    found.report(INFO.name, |n| {
        let told = told.map_or("no record".into(), |it| format!("@{it}"));
        let what = format!("finds {told} in {} for the time {}", Name(n, id), time.0);
        Violation::of(Finding::WrongRecordByTime, n, node, what, but).in_partition(id)
    });
}
