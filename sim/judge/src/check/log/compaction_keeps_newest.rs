//! Does compaction keep the newest record of every key? (`WB-Compaction`)
//!
//! The log on disk is compared before and after each compaction. If the broker dies meanwhile, the log is compared
//! after it has been recovered.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use bytes::Bytes;
use trial_model::{
    disk::{FileKind, FileName},
    event::{Event, EventKind},
    log::{Log, batch::Batch, producers::Producers},
    node::Node,
    time::Timestamp,
    units::{LeaderEpoch, NodeId, NodeSet, Offset, ProducerId, TopicPartition},
};
use trial_trace::{stored::DiskFiles, world_event::WorldEvent};

use super::{Callers, Finding, Found, Inside, Inspect, Label, Name, Outside, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(compaction_keeps_newest, "WB-Compaction");
    about "Compaction stays below the high watermark. It keeps the newest record of every key, tombstones for delete.retention.ms, the markers of transactions that have records left, the last batch of each producer, and the log end. It removes all older records, those of aborted transactions, and expired tombstones and markers.";
    needs [CompactionLines];
    judged_by Inspect: CompactionKeepsNewest::default();
    leads_to [];
    relies_on OwnTopic;
    finds CleanedWrongly "{node} cleans {partition} otherwise than it may" ["wrong" "log"];
}

/// The compactions that are running.
#[derive(Default)]
struct CompactionKeepsNewest {
    under_way: BTreeMap<(NodeId, TopicPartition), Compaction>,
    /// The highest start that each log has had. After a crash a log may start earlier again, with records that
    /// compaction had skipped.
    floors: BTreeMap<(NodeId, TopicPartition), Offset>,
    /// Brokers whose disks may return other bytes than were written.
    damaged: NodeSet,
}

/// A running compaction, and the log before it.
struct Compaction {
    /// The end of the part that is compacted.
    to: Offset,
    /// When the compaction began, by the broker's clock.
    began: Timestamp,
    /// `delete.retention.ms` at the beginning, and now. The cleaner reads it for each segment.
    retention: [Duration; 2],
    /// The batches in that part before the compaction.
    before: Vec<StoredBatch>,
}

/// A batch on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
struct StoredBatch {
    base: Offset,
    end: Offset,
    epoch: LeaderEpoch,
    /// How many control records it has.
    marks: u32,
    horizon: Option<Timestamp>,
    /// Whether its records belong to an aborted transaction.
    aborted: bool,
    /// The producer of a transactional batch, and whether it is a control batch.
    transaction: Option<(ProducerId, bool)>,
    /// Whether it only keeps the end of its segment, and names no producer. Kafka has no batch there.
    is_placeholder: bool,
    records: Vec<StoredRecord>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct StoredRecord {
    offset: Offset,
    key: Option<Bytes>,
    value: Option<Bytes>,
}

impl Inspect for CompactionKeepsNewest {
    fn inspects(&self) -> &'static [EventKind] {
        &[
            EventKind::LogStartMoved,
            EventKind::LogCleaning,
            EventKind::LogCleaned,
            EventKind::LogUncleanable,
            EventKind::Truncated,
            EventKind::Recovered,
            EventKind::ReplicaStopped,
        ]
    }

    fn world(&mut self, event: &WorldEvent) {
        match event {
            WorldEvent::DiskDamaged { node, done, .. } if done.is_none_or(|done| done.records.is_some()) => {
                self.damaged.insert(*node);
            }
            WorldEvent::NodeStopped { node, lost_disk: true, .. } => {
                self.under_way.retain(|(whose, _), _| whose != node);
                self.floors.retain(|(whose, _), _| whose != node);
            }
            _ => {}
        }
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let Node::Broker(broker) = inside.state else { return };
        for event in inside.events {
            let Some(id) = event.partition().filter(|id| !id.is_metadata()) else { continue };
            let key = (inside.node, id);
            let (Some(replica), false) = (broker.replica(id), self.damaged.contains(inside.node)) else {
                self.under_way.remove(&key);
                continue;
            };
            let log = &replica.log;
            self.under_way.entry(key).and_modify(|it| it.retention[1] = log.config().delete_retention_ms);
            let wrong = match event {
                Event::LogCleaning { to, .. } => {
                    let retention = [log.config().delete_retention_ms; 2];
                    let before = read(inside.disk_of(id), log, *to);
                    let cleaning = before.map(|before| Compaction {
                        to: *to,
                        began: inside.now.wall,
                        retention,
                        before,
                    });
                    self.under_way.remove(&key);
                    self.under_way.extend(cleaning.map(|it| (key, it)));
                    let bound = replica.high_watermark();
                    (*to > bound)
                        .then(|| (None, format!("it compacts up to {to}, but the high watermark is {bound}")))
                }
                Event::LogCleaned { .. } | Event::Recovered { .. } => {
                    let whole = matches!(event, Event::LogCleaned { .. });
                    let floor = self.floors.get(&key).copied().unwrap_or_default();
                    self.under_way.remove(&key).and_then(|cleaning| {
                        let after = read(inside.disk_of(id), log, cleaning.to)?;
                        let start = log.start().max(floor);
                        cleaning.wrong(&after, start, whole).or_else(|| {
                            cleaning.lost_producer(&after, start, log.producers()).filter(|_| whole)
                        })
                    })
                }
                Event::LogStartMoved { to, .. } => {
                    let floor = self.floors.entry(key).or_default();
                    *floor = (*floor).max(*to);
                    None
                }
                // The comparison ends here: a truncation may remove more than compaction may.
                _ => {
                    self.under_way.remove(&key);
                    if let (Event::Truncated { to, .. }, Some(floor)) = (event, self.floors.get_mut(&key)) {
                        *floor = (*floor).min(*to);
                    }
                    None
                }
            };
            let Some(wrong) = wrong else { continue };
            tell(inside.node, id, (log.start(), log.end()), wrong, found);
        }
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, _: Callers<'_>, found: &mut Found) {
        for event in outside.events.iter().filter(|_| outside.are_disks_sound) {
            let Event::LogCleaned { partition, to, .. } = *event else { continue };
            let Some(log) = outside.log(partition) else { continue };
            let (Some(before), Some(after)) = (with_outcomes(log.uncleaned), with_outcomes(log.batches))
            else {
                continue;
            };
            // Kafka does not show how far its map of keys has reached. So only what must stay is judged.
            let cleaning = Compaction { to, began: outside.now.wall, retention: Default::default(), before };
            let is_cut = outside.events.iter().any(|it| it.kind() == EventKind::Truncated);
            if let Some(wrong) = cleaning.lost(&after, log.start, &cleaning.newest()).filter(|_| !is_cut) {
                tell(outside.node, partition, (log.start, log.end), wrong, found);
            }
        }
    }
}

impl StoredBatch {
    fn record(&self, offset: Offset) -> Option<&StoredRecord> {
        self.records.binary_search_by_key(&offset, |it| it.offset).ok().map(|at| &self.records[at])
    }
}

impl Compaction {
    /// The offset of the newest record of each key before the compaction, in ascending order.
    fn newest(&self) -> Vec<Offset> {
        let records = self.before.iter().filter(|held| !held.aborted).flat_map(|held| &held.records);
        let by_key: Lookup<&Bytes, Offset> =
            records.filter_map(|it| Some((it.key.as_ref()?, it.offset))).collect();
        let mut offsets: Vec<Offset> = by_key.into_values().collect();
        offsets.sort_unstable();
        offsets
    }

    /// The first mistake of the compaction, with the offset of the record if the mistake concerns a single record.
    ///
    /// `after` has the batches that are in the compacted part now. Records before `start` were deleted by retention.
    /// `whole` is false if a crash interrupted the compaction.
    fn wrong(&self, after: &[StoredBatch], start: Offset, whole: bool) -> Option<(Option<Offset>, String)> {
        let newest = self.newest();
        let is_newest = |record: &StoredRecord| newest.binary_search(&record.offset).is_ok();
        self.lost(after, start, &newest)
            .or_else(|| self.wrong_in(after, start, whole, &is_newest))
            .or_else(|| self.wrong_expiry(after).filter(|_| whole))
    }

    /// A marker gets its delete horizon once its transaction has no batch left. Nothing stays beyond its horizon (KIP-534).
    fn wrong_expiry(&self, after: &[StoredBatch]) -> Option<(Option<Offset>, String)> {
        let mut begun = BTreeSet::new();
        self.before.iter().find_map(|was| {
            let is_needless = match was.transaction {
                Some((producer, true)) => !begun.remove(&producer),
                other => {
                    begun.extend(other.map(|it| it.0));
                    false
                }
            };
            let held = &after[after.binary_search_by_key(&was.base, |it| it.base).ok()?];
            let expires = is_needless && held.marks > 0 || held.records.iter().any(|it| it.value.is_none());
            let wrong = match was.horizon {
                Some(horizon) if expires && horizon <= self.began => "was kept beyond its delete horizon",
                None if expires && held.horizon.is_none() => "has got no delete horizon",
                None if !expires && held.horizon.is_some() => "has got a delete horizon, but must stay",
                _ => return None,
            };
            Some((Some(held.base), format!("the batch @{} {wrong}", held.base)))
        })
    }

    /// The first record or marker that had to stay, and is gone.
    fn lost(
        &self,
        after: &[StoredBatch],
        start: Offset,
        newest: &[Offset],
    ) -> Option<(Option<Offset>, String)> {
        let is_newest = |record: &StoredRecord| newest.binary_search(&record.offset).is_ok();
        let there: Lookup<Offset, &StoredBatch> = after.iter().map(|held| (held.base, held)).collect();
        for held in self.before.iter().filter(|held| held.end > start) {
            let now = there.get(&held.base).filter(|now| (now.epoch, now.end) == (held.epoch, held.end));
            let is_over = held.horizon.is_some_and(|horizon| horizon <= self.began);
            // A compaction that finds no record of the transaction sets the horizon of its marker.
            if now.map_or(0, |now| now.marks) != held.marks && !is_over {
                return Some((Some(held.base), format!("the control batch @{} is gone", held.base)));
            }
            for record in held.records.iter().filter(|it| it.offset >= start && is_newest(it)) {
                if now.is_some_and(|now| now.record(record.offset).is_some())
                    || (record.value.is_none() && is_over)
                {
                    continue;
                }
                let key = show(record.key.as_ref());
                let wrong = match record.value {
                    Some(_) => format!("@{} is gone, the newest record of {key}", record.offset),
                    None => format!(
                        "@{} is gone, the tombstone of {key}, {}",
                        record.offset,
                        match held.horizon {
                            Some(horizon) => format!("which must stay until {}", horizon.0),
                            None => "which no compaction had seen before".into(),
                        }
                    ),
                };
                return Some((Some(record.offset), wrong));
            }
        }
        None
    }

    /// The last batch of a producer stays, if need be without records: a new replica learns the sequence from it (KAFKA-5490).
    ///
    /// After a truncation, the state of a producer may name a batch that an earlier compaction has removed.
    fn lost_producer(
        &self,
        after: &[StoredBatch],
        start: Offset,
        producers: &Producers,
    ) -> Option<(Option<Offset>, String)> {
        producers.iter().find_map(|(id, producer)| {
            let last = producer.batches.last().filter(|it| it.base >= start && it.end() <= self.to)?;
            let has =
                |all: &[StoredBatch]| all.iter().any(|held| held.end == last.end() && !held.is_placeholder);
            (has(&self.before) && !has(after)).then(|| {
                (Some(last.base), format!("the batch @{} is gone, the last of producer {id}", last.base))
            })
        })
    }

    /// The first mistake in the batches that are in the log after the compaction.
    fn wrong_in(
        &self,
        after: &[StoredBatch],
        start: Offset,
        whole: bool,
        is_newest: &dyn Fn(&StoredRecord) -> bool,
    ) -> Option<(Option<Offset>, String)> {
        let there: Lookup<Offset, &StoredBatch> = self.before.iter().map(|held| (held.base, held)).collect();
        let retention = self.retention.map(|it| i64::try_from(it.as_millis()).unwrap_or(i64::MAX));
        let from_now = retention.map(|it| Timestamp(self.began.0.saturating_add(it)));
        for held in after.iter().filter(|held| held.end > start && held.base < self.to) {
            let Some(was) = there.get(&held.base).filter(|was| was.epoch == held.epoch) else {
                return Some((Some(held.base), format!("the batch @{} is new", held.base)));
            };
            let due = was.horizon.or(held.horizon.filter(|it| from_now.contains(it))).unwrap_or(from_now[0]);
            // After an interrupted compaction, a batch without a horizon may still be as it was. Then its tombstones
            // need no horizon.
            let is_seen = whole || held.horizon.is_some();
            let tombstone = held.records.iter().find(|record| record.value.is_none() && is_seen);
            if let Some(tombstone) = tombstone.filter(|_| held.horizon != Some(due)) {
                let when = held.horizon.map_or("never".into(), |horizon| format!("at {}", horizon.0));
                let wrong =
                    format!("the tombstone @{} is to be removed {when}, not at {}", tombstone.offset, due.0);
                return Some((Some(tombstone.offset), wrong));
            }
            if let Some(record) = held.records.first().filter(|_| whole && was.aborted) {
                let wrong = format!("@{} was kept, but its transaction was aborted", record.offset);
                return Some((Some(record.offset), wrong));
            }
            for record in &held.records {
                if was.record(record.offset) != Some(record) {
                    return Some((Some(record.offset), format!("the record @{} has changed", record.offset)));
                }
                if whole && record.offset >= start && !is_newest(record) {
                    let key = show(record.key.as_ref());
                    let wrong = format!("@{} was kept, but {key} has a newer record", record.offset);
                    return Some((Some(record.offset), wrong));
                }
            }
        }
        let end =
            |all: &[StoredBatch]| all.iter().filter(|held| held.base < self.to).map(|held| held.end).max();
        (end(after) != end(&self.before) && end(&self.before) > Some(start))
            .then(|| (None, format!("the last batch before {} is gone, and with it the log end", self.to)))
    }
}

fn show(key: Option<&Bytes>) -> String {
    match key.map(|key| std::str::from_utf8(key)) {
        Some(Ok(key)) if !key.chars().any(char::is_control) => format!("\"{key}\""),
        Some(_) => format!("a key of {} bytes", key.map_or(0, Bytes::len)),
        None => "no key".into(),
    }
}

/// The batches on disk in the segments that begin before `to`; `None` if a segment cannot be read.
fn read(disk: &dyn DiskFiles, log: &Log, to: Offset) -> Option<Vec<StoredBatch>> {
    let mut all = Vec::new();
    for base in log.segments().filter(|base| *base < to) {
        let mut bytes = disk.read_raw(FileName::of_log(log.partition(), FileKind::Segment(base)))?;
        while !bytes.is_empty() {
            let batch = Batch::decode(&mut bytes).ok()?;
            all.push(StoredBatch { aborted: is_aborted(&batch, log), ..held(&batch)? });
        }
    }
    Some(all)
}

/// Whether the records of a batch belong to an aborted transaction.
fn is_aborted(batch: &Batch, log: &Log) -> bool {
    let Some(stamp) = batch.header().producer.filter(|_| batch.is_transactional()) else { return false };
    let at = batch.base_offset();
    !batch.is_control() && log.aborted().any(|it| it.producer == stamp.id && it.first <= at && at < it.last)
}

fn held(batch: &Batch) -> Option<StoredBatch> {
    if batch.is_compressed() {
        return None;
    }
    let control = batch.is_control();
    let mut records = Vec::new();
    for record in batch.decode_records().filter(|_| !control) {
        let record = record.ok()?;
        records.push(StoredRecord { offset: record.offset, key: record.key, value: record.value });
    }
    Some(StoredBatch {
        base: batch.base_offset(),
        end: batch.end_offset(),
        epoch: batch.leader_epoch(),
        marks: if control { batch.header().record_count } else { 0 },
        horizon: batch.delete_horizon(),
        aborted: false,
        transaction: batch.header().producer.filter(|_| batch.is_transactional()).map(|it| (it.id, control)),
        is_placeholder: batch.is_placeholder() && batch.header().producer.is_none(),
        records,
    })
}

fn tell(
    node: NodeId,
    id: TopicPartition,
    (start, end): (Offset, Offset),
    (record, wrong): (Option<Offset>, String),
    found: &mut Found,
) {
    found.report(INFO.name, |n| {
        Violation::new(Finding::CleanedWrongly, format!("{} compacts {} wrongly", Name(n, node), Name(n, id)))
            .in_partition(id)
            .by(node)
            .of_record(record)
            .line(Label::Wrong, wrong)
            .line(Label::Log, format!("{start}..{end}"))
    });
}

/// The batches of a whole log. Its markers tell which are aborted.
fn with_outcomes(log: &[Batch]) -> Option<Vec<StoredBatch>> {
    let (mut all, mut aborts) = (Vec::new(), BTreeMap::new());
    for batch in log.iter().rev() {
        let producer = batch.header().producer.filter(|_| batch.is_transactional()).map(|it| it.id);
        if batch.is_control()
            && let Some(marker) = batch.decode_records().next()
        {
            aborts.insert(producer, marker.ok()?.key?.get(3) == Some(&0));
        }
        let aborted = producer.is_some() && !batch.is_control() && aborts.get(&producer) == Some(&true);
        all.push(StoredBatch { aborted, ..held(batch)? });
    }
    all.reverse();
    Some(all)
}

#[cfg(test)]
mod tests {
    use trial_model::{
        log::producers::ProducerBatch,
        units::{ProducerEpoch, RecordCount, Sequence},
    };

    use super::*;

    const BEGAN: Timestamp = Timestamp(1_000);

    /// A batch of records with these keys from `base` on; a tombstone has a `-` before its key.
    fn batch(base: u64, keys: &[&str]) -> StoredBatch {
        let records: Vec<StoredRecord> = (base..)
            .zip(keys)
            .map(|(offset, key)| {
                let value = (!key.starts_with('-')).then(|| format!("{key}@{offset}").into());
                let key = key.trim_start_matches('-').as_bytes();
                StoredRecord { offset: Offset(offset), key: Some(Bytes::copy_from_slice(key)), value }
            })
            .collect();
        let (end, epoch) = (Offset(base + keys.len() as u64), LeaderEpoch(1));
        StoredBatch {
            base: Offset(base),
            end,
            epoch,
            marks: 0,
            horizon: None,
            aborted: false,
            transaction: None,
            is_placeholder: false,
            records,
        }
    }

    fn without(mut held: StoredBatch, offsets: &[u64]) -> StoredBatch {
        held.records.retain(|record| !offsets.contains(&record.offset.0));
        held
    }

    fn until(mut held: StoredBatch, horizon: i64) -> StoredBatch {
        held.horizon = Some(Timestamp(horizon));
        held
    }

    fn wrong(before: Vec<StoredBatch>, after: &[StoredBatch]) -> Option<String> {
        let to = before.last().map_or(Offset::ZERO, |last| last.end);
        let retention = Duration::from_millis(500);
        let cleaning = Compaction { to, began: BEGAN, retention: [retention; 2], before };
        cleaning.wrong(after, Offset::ZERO, true).map(|(_, wrong)| wrong)
    }

    #[test]
    fn the_newest_record_of_each_key_is_kept() {
        let before = || vec![batch(0, &["a", "b"]), batch(2, &["a", "c"])];
        let after = [without(batch(0, &["a", "b"]), &[0]), batch(2, &["a", "c"])];
        assert_eq!(wrong(before(), &after), None);
        let lost = [without(batch(0, &["a", "b"]), &[0, 1]), batch(2, &["a", "c"])];
        assert!(wrong(before(), &lost).is_some_and(|it| it.contains("@1 is gone")));
        assert!(wrong(before(), &before()).is_some_and(|it| it.contains("@0 was kept")));
        let other = [without(batch(0, &["a", "b"]), &[0]), batch(2, &["a", "d"])];
        assert!(wrong(before(), &other).is_some());
    }

    #[test]
    fn an_empty_batch_may_be_removed_except_the_last_one() {
        let before = || vec![batch(0, &["a"]), batch(1, &["b"]), batch(2, &["b"]), batch(3, &["a"])];
        let after = [batch(2, &["b"]), batch(3, &["a"])];
        assert_eq!(wrong(before(), &after), None);
        let before = || vec![batch(0, &["a"]), until(batch(1, &["-b"]), 900)];
        assert_eq!(wrong(before(), &[batch(0, &["a"]), until(without(batch(1, &["-b"]), &[1]), 900)]), None);
        assert!(wrong(before(), &[batch(0, &["a"])]).is_some_and(|it| it.contains("the log end")));
    }

    #[test]
    fn a_tombstone_stays_for_delete_retention_ms() {
        let tombstone = || batch(0, &["-a"]);
        let then = |horizon| [until(tombstone(), horizon), batch(1, &["b"])];
        let before = |first: StoredBatch| vec![first, batch(1, &["b"])];
        let gone = [batch(1, &["b"])];
        assert_eq!(wrong(before(tombstone()), &then(1_500)), None);
        assert!(wrong(before(tombstone()), &then(700)).is_some_and(|it| it.contains("removed at 700")));
        assert!(wrong(before(tombstone()), &gone).is_some_and(|it| it.contains("no compaction had seen")));
        assert!(wrong(before(until(tombstone(), 1_001)), &gone).is_some_and(|it| it.contains("until 1001")));
        assert_eq!(wrong(before(until(tombstone(), 1_000)), &gone), None);
    }

    #[test]
    fn a_placeholder_is_not_the_last_batch_of_a_producer() {
        let mut producers = Producers::new(Offset::ZERO);
        let last = ProducerBatch {
            base_sequence: Sequence(0),
            base: Offset::ZERO,
            count: RecordCount(1),
            timestamp: BEGAN,
        };
        producers.append(ProducerId(1), ProducerEpoch(0), last);
        let full = || batch(0, &["a"]);
        let empty = || without(full(), &[0]);
        let placeholder = || StoredBatch { is_placeholder: true, ..empty() };
        for (before, after, is_lost) in [
            (vec![full()], vec![empty()], false),
            (vec![full()], vec![placeholder()], true),
            (vec![empty()], vec![], true),
            (vec![placeholder()], vec![], false),
        ] {
            let cleaning = Compaction { to: Offset(2), began: BEGAN, retention: Default::default(), before };
            assert_eq!(cleaning.lost_producer(&after, Offset::ZERO, &producers).is_some(), is_lost);
        }
    }

    #[test]
    fn control_batches_are_kept() {
        let mark = || StoredBatch { marks: 1, records: Vec::new(), ..batch(0, &["m"]) };
        let before = || vec![mark(), batch(1, &["b"])];
        assert_eq!(wrong(before(), &before()), None);
        assert!(wrong(before(), &[batch(1, &["b"])]).is_some_and(|it| it.contains("control batch")));
        // A marker without records has a horizon, like a tombstone.
        let expired = vec![until(mark(), 1_000), batch(1, &["b"])];
        assert_eq!(wrong(expired, &[batch(1, &["b"])]), None);
    }

    #[test]
    fn a_marker_expires_once_its_transaction_has_no_batch() {
        let data = || StoredBatch { transaction: Some((ProducerId(1), false)), ..batch(0, &["a"]) };
        let marker = || StoredBatch {
            transaction: Some((ProducerId(1), true)),
            marks: 1,
            records: Vec::new(),
            ..batch(1, &["m"])
        };
        for (before, after, expected) in [
            (vec![data(), marker()], vec![data(), marker()], None),
            (
                vec![data(), marker()],
                vec![data(), until(marker(), 1_500)],
                Some("has got a delete horizon, but must stay"),
            ),
            (vec![marker()], vec![until(marker(), 1_500)], None),
            (vec![marker()], vec![marker()], Some("has got no delete horizon")),
            (vec![until(marker(), 1_001)], vec![until(marker(), 1_001)], None),
            (
                vec![until(marker(), 1_000)],
                vec![until(marker(), 1_000)],
                Some("was kept beyond its delete horizon"),
            ),
        ] {
            assert_eq!(wrong(before, &after), expected.map(|it| format!("the batch @1 {it}")));
        }
    }

    #[test]
    fn records_of_aborted_transactions_are_removed() {
        let aborted = || StoredBatch { aborted: true, ..batch(1, &["a"]) };
        let before = || vec![batch(0, &["a"]), aborted(), batch(2, &["b"])];
        assert_eq!(wrong(before(), &[batch(0, &["a"]), batch(2, &["b"])]), None);
        assert!(wrong(before(), &before()).is_some_and(|it| it.contains("was aborted")));
        let lost = [batch(2, &["b"])];
        assert!(
            wrong(before(), &lost).is_some_and(|it| it.contains("@0 is gone")),
            "it is the newest record"
        );
    }

    #[test]
    fn a_crash_may_leave_the_log_partly_compacted() {
        let before = vec![batch(0, &["a", "b"]), batch(2, &["a", "c"])];
        let (to, retention) = (Offset(4), Duration::ZERO);
        let cleaning = Compaction { to, began: BEGAN, retention: [retention; 2], before: before.clone() };
        assert_eq!(cleaning.wrong(&before, Offset::ZERO, false), None);
        assert!(cleaning.wrong(&before[1..], Offset::ZERO, false).is_some());
        // Retention deleted records meanwhile.
        assert_eq!(cleaning.wrong(&before[1..], Offset(2), false), None);
    }
}
