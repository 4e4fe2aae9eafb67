//! Does a damaged file cost a broker no more than its damaged batches? (`WB-Damage`)

use trial_model::{
    disk::{Dir, DiskId, FileKind, FileName, Suffix},
    event::{BrokerState, Event, EventKind},
    log::{Segment, checkpoints::decode_offsets},
    units::{NodeId, NodeSet, Offset, TopicPartition},
};
use trial_scenario::damage::Damage;
use trial_trace::{
    stored::{DiskFiles, whole_batches},
    world_event::WorldEvent,
};

use super::{Finding, Found, Inside, Inspect, Label, Name, Violation, declare};
use crate::state::Lookup;

declare! {
    safety(recovery_keeps_undamaged, "WB-Damage");
    about "After a restart with a damaged file, a log lacks only the damaged batches, and what a missing byte hides of their segment. After a crash it also lacks what follows them, if that is not below the recovery point.";
    judged_by Inspect: RecoveryKeepsUndamaged::default();
    leads_to [log_offsets_increase unclean_replica_is_excluded candidates_have_all_committed];
    relies_on Nothing;
    finds UndamagedRecordsGone "{node} removes undamaged records of {partition} after a restart";
}

/// Compares the disk of a starting broker with the disk after its recovery. Both are read here batch by batch, so the
/// check does not depend on what the broker reports.
#[derive(Default)]
struct RecoveryKeepsUndamaged {
    /// Brokers with damaged files.
    damaged: NodeSet,
    /// Brokers whose disks may return anything.
    unknown: NodeSet,
    /// The damaged files.
    files: Vec<(NodeId, FileName)>,
    /// The position of each missing byte, until its log is recovered.
    missing: Vec<(NodeId, FileName, u64)>,
    /// The batches that the logs of starting brokers must keep.
    must_keep: Lookup<(NodeId, TopicPartition), Vec<StoredBatch>>,
}

/// The offsets of a batch in a file: the first one, and one past the last one.
type StoredBatch = (Offset, Offset);

impl Inspect for RecoveryKeepsUndamaged {
    fn inspects(&self) -> &'static [EventKind] {
        &[EventKind::BrokerStateChanged, EventKind::Recovered]
    }

    fn world(&mut self, event: &WorldEvent) {
        match event {
            WorldEvent::DiskDamaged { node, hit: Some((file, at)), done: Some(done) } => {
                if matches!(done.damage, Damage::ByteMissing | Damage::LastByteMissing) {
                    self.missing.push((*node, file.on(DiskId::FIRST), *at));
                }
                self.damaged.insert(*node);
                self.files.push((*node, *file));
                // The broker may be reading this log, or all logs. What it finds is another one than was noted.
                self.must_keep.retain(|(owner, id), _| {
                    owner != node || matches!(file.dir, Dir::Log(log) if log != *id)
                });
            }
            WorldEvent::DiskDamaged { node, .. } => {
                self.unknown.insert(*node);
            }
            WorldEvent::NodeStopped { node, .. } => self.must_keep.retain(|(owner, _), _| owner != node),
            _ => {}
        }
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let node = inside.node;
        if !self.damaged.contains(node) || self.unknown.contains(node) {
            return;
        }
        for event in inside.events {
            match *event {
                // The first event of a broker. It has read nothing yet.
                Event::BrokerStateChanged { state: BrokerState::Recovery } => {
                    let mut seen = Vec::new();
                    let missing = |file| {
                        self.missing.iter().filter(|it| (it.0, it.1) == (node, file)).map(|it| it.2).min()
                    };
                    for (id, disk) in (0..).map(DiskId).zip(inside.disks()) {
                        let damaged =
                            self.files.iter().filter(|(owner, file)| (*owner, file.disk) == (node, id));
                        let damaged: Vec<FileName> =
                            damaged.map(|(_, file)| file.on(DiskId::FIRST)).collect();
                        for (id, log) in logs_to_keep(disk, &damaged, &missing) {
                            // A move has left two complete copies, and the broker keeps one of them.
                            let log = if seen.contains(&id) { Vec::new() } else { log };
                            self.must_keep.insert((node, id), log);
                            seen.push(id);
                        }
                    }
                }
                Event::Recovered { partition: id, start, end, .. } => {
                    self.missing.retain(|it| (it.0, it.1.dir) != (node, Dir::Log(id)));
                    let Some(before) = self.must_keep.remove(&(node, id)) else { continue };
                    compare(inside, id, start, end, &before, found);
                }
                _ => {}
            }
        }
    }
}

/// Reports undamaged batches that a recovered log lacks.
fn compare(
    inside: Inside<'_>,
    id: TopicPartition,
    start: Offset,
    end: Offset,
    before: &[StoredBatch],
    found: &mut Found,
) {
    // The broker may have given the log up in the same step, and then no longer knows its disk.
    let disks = inside.disks();
    let lost = disks.map(|disk| lost(disk, id, start, end, before)).min_by_key(Vec::len).unwrap_or_default();
    let (Some((from, to)), Some(last)) = (lost.first(), before.last()) else { return };
    let node = inside.node;
    found.report(INFO.name, |n| {
        let all = before.len();
        Violation::new(
            Finding::UndamagedRecordsGone,
            format!("{} removes undamaged records of {} after a restart", Name(n, node), Name(n, id)),
        )
        .in_partition(id)
        .of_record(*from)
        .by(node)
        .line(Label::Lost, format!("{} of {all} undamaged batches, the first one @{from}..{to}", lost.len()))
        .line(Label::Before, format!("the last undamaged batch ended at {}", last.1))
        .line(Label::After, format!("{start}..{end}"))
    });
}

/// Those of the batches `before` that a recovered log from `start` to `end` lacks.
fn lost(
    disk: &dyn DiskFiles,
    id: TopicPartition,
    start: Offset,
    end: Offset,
    before: &[StoredBatch],
) -> Vec<StoredBatch> {
    let kept: Vec<StoredBatch> = segments(&disk.files(), id)
        .flat_map(|(base, next)| batches_of(disk, id, base, next).0)
        .filter(|(_, to)| *to <= end)
        .collect();
    let lacks = |batch: &&StoredBatch| batch.1 > start && kept.binary_search(batch).is_err();
    before.iter().filter(lacks).copied().collect()
}

/// For each log, the batches that the broker must keep, in order.
fn logs_to_keep(
    disk: &dyn DiskFiles,
    damaged: &[FileName],
    missing: &impl Fn(FileName) -> Option<u64>,
) -> impl Iterator<Item = (TopicPartition, Vec<StoredBatch>)> {
    let files = disk.files();
    let root = |kind| disk.read_raw(FileName::of_root(kind));
    let is_clean = root(FileKind::CleanShutdown).is_some();
    let points = root(FileKind::RecoveryPoints).and_then(|bytes| decode_offsets(&bytes)).unwrap_or_default();
    let mut logs: Vec<TopicPartition> = files
        .iter()
        .filter_map(|(file, _)| match file.dir {
            // The metadata log follows other rules: a node must not apply records without those before them.
            Dir::Log(id) if !id.is_metadata() => Some(id),
            _ => None,
        })
        .collect();
    logs.dedup();
    let has = |id: TopicPartition, is_it: fn(&FileName) -> bool| {
        files.iter().any(|(file, _)| file.dir == Dir::Log(id) && is_it(file))
    };
    // A move between directories has left this copy incomplete. It is not the log, and the broker removes it.
    logs.retain(|id| !has(*id, |it| matches!(it.kind, FileKind::Placement(_)) && it.suffix != Suffix::None));
    let to_keep = logs.into_iter().map(|id| {
        // A crash has interrupted the compaction of this log. Recovery first replaces its segments.
        if has(id, |it| it.suffix == Suffix::Swap) {
            return (id, Vec::new());
        }
        let point = points.get(&id).copied().unwrap_or_default();
        let mut all: Vec<StoredBatch> = Vec::new();
        for (base, next) in segments(&files, id) {
            // Kafka notices a truncation below the recovery point by a missing index.
            let index = FileName::of_log(id, FileKind::OffsetIndex(base));
            let has_index = files.iter().any(|(file, _)| *file == index) && !damaged.contains(&index);
            let is_flushed = next.is_some_and(|next| next <= point) && has_index;
            let (batches, before_damage) = batches_of(disk, id, base, next);
            if is_clean || is_flushed {
                let at = missing(FileName::of_log(id, FileKind::Segment(base)));
                let found = at.map_or(batches.len(), |at| batches_found(disk, id, (base, next), at));
                all.extend(batches.iter().take(found));
                continue;
            }
            // Kafka reads this segment, and removes everything from the first damaged batch on.
            let goes_on = all.last().is_none_or(|(_, end)| *end == base);
            if !goes_on {
                break;
            }
            all.extend(batches.iter().take(before_damage.unwrap_or(batches.len())));
            if before_damage.is_some() {
                break;
            }
        }
        (id, all)
    });
    to_keep.collect::<Vec<_>>().into_iter()
}

/// How many whole batches Kafka finds in a segment that lacks the byte `at`: those before it. In the last segment it finds
/// none, unless the last entry of the index leads to one of them.
fn batches_found(
    disk: &dyn DiskFiles,
    id: TopicPartition,
    (base, next): (Offset, Option<Offset>),
    at: u64,
) -> usize {
    let read = |kind| disk.read_raw(FileName::of_log(id, kind)).unwrap_or_default();
    let mut batches = whole_batches(&read(FileKind::Segment(base)), base, next);
    batches.retain(|it| it.at + it.size <= at);
    let entry = Segment::indexed(&read(FileKind::OffsetIndex(base))).and_then(|it| it.last_entry);
    let is_lost = |(_, position): (u32, u32)| batches.iter().all(|it| it.at < u64::from(position));
    if next.is_none() && entry.is_some_and(is_lost) { 0 } else { batches.len() }
}

/// The base offsets of a log's segments, each with that of the next one.
fn segments(
    files: &[(FileName, u64)],
    id: TopicPartition,
) -> impl Iterator<Item = (Offset, Option<Offset>)> + use<> {
    let of_log =
        files.iter().filter(move |(file, _)| file.dir == Dir::Log(id) && file.suffix == Suffix::None);
    let bases = of_log.filter_map(|(file, _)| match file.kind {
        FileKind::Segment(base) => Some(base),
        _ => None,
    });
    let bases: Vec<Offset> = bases.collect();
    let next: Vec<Option<Offset>> = bases.iter().skip(1).copied().map(Some).chain([None]).collect();
    bases.into_iter().zip(next)
}

/// The batches of a segment that match their checksums. If the segment is damaged, also returns how many of them stand
/// before the first damage.
fn batches_of(
    disk: &dyn DiskFiles,
    id: TopicPartition,
    base: Offset,
    next: Option<Offset>,
) -> (Vec<StoredBatch>, Option<usize>) {
    let bytes = disk.read_raw(FileName::of_log(id, FileKind::Segment(base))).unwrap_or_default();
    let batches = whole_batches(&bytes, base, next);
    let (mut at, mut before_damage) = (0, 0);
    for batch in &batches {
        if batch.at != at {
            break;
        }
        at += batch.size;
        before_damage += 1;
    }
    let is_whole = at == bytes.len() as u64;
    (batches.iter().map(|batch| (batch.base, batch.end)).collect(), (!is_whole).then_some(before_damage))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use bytes::Bytes;
    use trial_model::{
        flat::FlatMap,
        log::checkpoints::encode_offsets,
        record::codec::BatchBuilder,
        time::Timestamp,
        units::{LeaderEpoch, TopicId},
    };
    use trial_scenario::damage::Damage;
    use trial_trace::stored::DamageDone;

    use super::*;

    const ID: TopicPartition = TopicPartition::new(TopicId(7), 0);

    #[derive(Default)]
    struct Disk(BTreeMap<FileName, Vec<u8>>);

    impl DiskFiles for Disk {
        fn files(&self) -> Vec<(FileName, u64)> {
            self.0.iter().map(|(name, bytes)| (*name, bytes.len() as u64)).collect()
        }

        fn read_raw(&self, file: FileName) -> Option<Bytes> {
            self.0.get(&file).cloned().map(Bytes::from)
        }
    }

    /// Three segments of two batches each. The oldest one is damaged at its end.
    fn damaged(clean: bool, recovery_point: u64) -> (Disk, Vec<StoredBatch>) {
        let mut disk = Disk::default();
        for offset in 0..6 {
            let mut builder = BatchBuilder::new();
            builder.push(Timestamp(5), None, Some(b"some value"), &[]);
            let mut batch = builder.build();
            batch.assign(Offset(offset), LeaderEpoch(1));
            let base = Offset(offset / 2 * 2);
            let segment = FileName::of_log(ID, FileKind::Segment(base));
            disk.0.entry(segment).or_default().extend(batch.encode());
            let index = FileName::of_log(ID, FileKind::OffsetIndex(base));
            disk.0.insert(index, Bytes::from_static(b"index").to_vec());
        }
        if clean {
            let marker = FileName::of_root(FileKind::CleanShutdown);
            disk.0.insert(marker, Bytes::from_static(b"version: 0").to_vec());
        }
        let mut points = FlatMap::new();
        points.insert(ID, Offset(recovery_point));
        let points = encode_offsets(&points);
        disk.0.insert(FileName::of_root(FileKind::RecoveryPoints), points.to_vec());
        disk.0
            .get_mut(&FileName::of_log(ID, FileKind::Segment(Offset(0))))
            .expect("there is a segment")
            .pop();
        let (_, log) = logs_to_keep(&disk, &[], &|_| None).next().expect("there is a log");
        (disk, log)
    }

    #[test]
    fn only_what_may_not_have_been_flushed_ends_at_the_damage() {
        for (clean, recovery_point, kept) in [(true, 0, 5), (false, 4, 5), (false, 0, 1), (false, 1, 1)] {
            assert_eq!(damaged(clean, recovery_point).1.len(), kept, "{clean} {recovery_point}");
        }
    }

    #[test]
    fn an_incomplete_copy_is_no_log_and_an_interrupted_compaction_is_one() {
        let (placement, segment) = (FileKind::Placement(1), FileKind::Segment(Offset(0)));
        for (kind, suffix, kept) in [
            (placement, Suffix::None, Some(5)),
            (placement, Suffix::Tmp, None),
            (segment, Suffix::Swap, Some(0)),
        ] {
            let (mut disk, _) = damaged(true, 0);
            let file = FileName { suffix, ..FileName::of_log(ID, kind) };
            disk.0.insert(file, Bytes::new().to_vec());
            assert_eq!(
                logs_to_keep(&disk, &[], &|_| None).next().map(|(_, log)| log.len()),
                kept,
                "{file:?}"
            );
        }
    }

    /// What a starting broker finds in a log is compared only if the log was not damaged meanwhile.
    #[test]
    fn a_log_that_is_damaged_while_its_broker_reads_it_is_not_compared() {
        let (node, other) = (NodeId::broker(1), TopicPartition::new(TopicId(8), 0));
        let segment = FileName::of_log(ID, FileKind::Segment(Offset(0)));
        for (file, kept) in [(segment, 1), (FileName::of_root(FileKind::RecoveryPoints), 0)] {
            let mut check = RecoveryKeepsUndamaged::default();
            check.must_keep.extend([ID, other].map(|log| ((node, log), Vec::new())));
            let done = Some(DamageDone { damage: Damage::ByteFlipped, records: None });
            check.world(&WorldEvent::DiskDamaged { node, hit: Some((file, 0)), done });
            assert_eq!(check.must_keep.len(), kept);
            assert!(!check.must_keep.contains_key(&(node, ID)));
        }
    }

    #[test]
    fn later_segments_that_are_removed_are_reported_and_the_damaged_batch_is_not() {
        let (mut disk, before) = damaged(true, 0);
        assert_eq!(lost(&disk, ID, Offset(0), Offset(6), &before), []);
        disk.0.remove(&FileName::of_log(ID, FileKind::Segment(Offset(4))));
        let gone = lost(&disk, ID, Offset(0), Offset(4), &before);
        assert_eq!(gone, [(Offset(4), Offset(5)), (Offset(5), Offset(6))]);
    }
}
