//! Damaged files: which file of a disk is hit, and which records cannot be read any more.
//!
//! A flipped bit is there at once, on the platter and in the page cache: the next read returns it. A running process keeps
//! its files open, so it notices a missing byte or a missing file only after its restart. Such damage waits until the
//! process has ended.

use bytes::Bytes;
use trial_model::{
    disk::{Dir, FileKind, FileName, Suffix},
    log::checkpoints::is_unreadable,
    rng::Rng,
    units::{Offset, TopicId, TopicPartition},
};
use trial_scenario::damage::{Damage, DamagedFile, SegmentPlace};

use super::{Disk, files::Files};
use crate::network::FaultId;
pub use trial_trace::stored::{DamageDone, StoredBatch, whole_batches};

/// Which file to damage, and how. The seed draws what is `None`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileDamage {
    /// What will be wrong with the file.
    pub damage: Option<Damage>,
    /// The kind of file.
    pub file: Option<DamagedFile>,
    /// Which of a log's files.
    pub place: Option<SegmentPlace>,
    /// The logs whose files may be hit.
    pub logs: DamagedLogs,
}

/// The logs whose files may be damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DamagedLogs {
    /// All logs.
    All,
    /// The logs of a topic's partitions.
    OfTopic(TopicId),
    /// The log of one partition.
    One(TopicPartition),
}

/// A damaged file, the position of the damage, and what is wrong.
pub type DamagedAt = (FileName, u64, DamageDone);

/// Where the checksum of a batch begins. It covers all bytes behind it. The bytes before it hold the first offset, the
/// length, the leader epoch and the format, and no checksum covers them.
const CHECKSUM_AT: u64 = 17;

/// The files of a simulated disk, or of a real server.
pub trait Damageable {
    /// All files in the order of their names, with their lengths.
    fn lengths(&self) -> Vec<(FileName, u64)>;
    /// All bytes of a file.
    fn content(&self, name: FileName) -> Bytes;
    /// Removes the file or the byte `at`, or flips a bit of that byte.
    fn spoil(&mut self, name: FileName, damage: Damage, at: u64, bit: u8);
}

impl Damageable for Files {
    fn lengths(&self) -> Vec<(FileName, u64)> {
        self.sorted()
    }

    fn content(&self, name: FileName) -> Bytes {
        self.read_whole(name).to_bytes()
    }

    fn spoil(&mut self, name: FileName, damage: Damage, at: u64, bit: u8) {
        match damage {
            Damage::LastByteMissing | Damage::ByteMissing => self.remove_byte(name, at),
            Damage::ByteFlipped => self.flip(name, at, bit),
            Damage::FileMissing => self.lose(name),
        }
    }
}

impl Disk {
    /// Damages a file. Returns `None` if there is no such file, or if the damage waits for the end of the process.
    pub fn damage(&mut self, id: FaultId, wanted: FileDamage, is_running: bool) -> Option<DamagedAt> {
        let mut rng = Rng::named(self.seed, &format!("fault/{}/{}", id.0, self.node));
        let damage = wanted.damage.or_else(|| rng.pick(&Damage::ALL).copied())?;
        if is_running && damage != Damage::ByteFlipped {
            self.damage_later.push((rng, damage, wanted));
            return None;
        }
        damage_now(&mut self.files, &mut rng, damage, wanted)
    }

    /// The process has ended: carries out the damage that has waited for it.
    pub fn damage_closed_files(&mut self) -> Vec<DamagedAt> {
        let waiting = std::mem::take(&mut self.damage_later).into_iter();
        waiting
            .filter_map(|(mut rng, damage, wanted)| damage_now(&mut self.files, &mut rng, damage, wanted))
            .collect()
    }
}

/// Damages a file at once. Returns `None` if there is no such file.
pub fn damage_now(
    files: &mut impl Damageable,
    rng: &mut Rng,
    damage: Damage,
    wanted: FileDamage,
) -> Option<DamagedAt> {
    let all = files.lengths();
    let name = choose(&all, rng, damage, wanted)?;
    let len = all.iter().find(|(other, _)| *other == name)?.1;
    let (batches, end) = match name.kind {
        FileKind::Segment(base) => batches_of(files, &all, name, base),
        _ => (Vec::new(), Offset::ZERO),
    };
    let hit = match damage {
        // Behind an earlier damage there may be no whole batch. Then no other record is lost.
        Damage::LastByteMissing => batches.last().filter(|last| last.at + last.size == len),
        Damage::ByteMissing | Damage::ByteFlipped => rng.pick(&batches),
        Damage::FileMissing => batches.first(),
    };
    // A byte in the middle is not the last one of the file.
    let within = |rng: &mut Rng, from: u64, to: u64| from + rng.below((to - from).max(1));
    let at = match (damage, hit) {
        (Damage::LastByteMissing, _) => len - 1,
        (Damage::FileMissing, _) => 0,
        (Damage::ByteMissing, Some(it)) => within(rng, it.at, (it.at + it.size).min(len - 1)),
        (Damage::ByteMissing, None) => within(rng, 0, len - 1),
        (Damage::ByteFlipped, Some(it)) => within(rng, it.at + CHECKSUM_AT, it.at + it.size),
        (Damage::ByteFlipped, None) => within(rng, 0, len),
    };
    files.spoil(name, damage, at, if damage == Damage::ByteFlipped { rng.below(8) as u8 } else { 0 });
    let records = match name.kind {
        FileKind::Segment(base) if damage == Damage::FileMissing => Some((base, end)),
        // Suppose a batch ends with the byte 0, and the next one begins with it. Without one of these bytes, the first batch
        // is whole, and the second one is not. A broker finds no batch behind it.
        FileKind::Segment(base) if damage == Damage::ByteMissing => {
            let (left, _) = batches_of(files, &all, name, base);
            let is_lost = |it: &&StoredBatch| left.iter().all(|other| other.base != it.base);
            batches.iter().find(is_lost).map(|it| (it.base, end))
        }
        _ => hit.map(|it| (it.base, it.end)),
    };
    Some((name, at, DamageDone { damage, records }))
}

/// Removes the checkpoints that a broker cannot read, as its operator would.
pub fn remove_unreadable(files: &mut impl Damageable) -> Vec<DamagedAt> {
    let mut removed = Vec::new();
    for (name, _) in files.lengths() {
        let is_checkpoint = is_a(&name, DamagedFile::Checkpoint) || is_a(&name, DamagedFile::LeaderEpochs);
        if is_checkpoint && name.suffix == Suffix::None && is_unreadable(name.kind, &files.content(name)) {
            files.spoil(name, Damage::FileMissing, 0, 0);
            removed.push((name, 0, DamageDone { damage: Damage::FileMissing, records: None }));
        }
    }
    removed
}

/// Draws the kind of file, then the log, and then the file of that log.
fn choose(all: &[(FileName, u64)], rng: &mut Rng, damage: Damage, wanted: FileDamage) -> Option<FileName> {
    let logs = wanted.logs;
    let fits = |file: DamagedFile| {
        let is_hit = move |(name, len): &&(FileName, u64)| {
            (*len > 0 || damage == Damage::FileMissing)
                && name.suffix == Suffix::None
                && logs.include(name.dir)
                && is_a(name, file)
        };
        all.iter().filter(is_hit).map(|(name, _)| *name)
    };
    let kinds = DamagedFile::ALL.into_iter().filter(|kind| wanted.file.is_none_or(|only| only == *kind));
    let kinds: Vec<DamagedFile> = kinds.filter(|kind| fits(*kind).next().is_some()).collect();
    let kind = *rng.pick(&kinds)?;
    let mut dirs: Vec<Dir> = fits(kind).map(|name| name.dir).collect();
    dirs.dedup();
    let dir = *rng.pick(&dirs)?;
    // Files of one kind are in the order of their offsets.
    let files: Vec<FileName> = fits(kind).filter(|name| name.dir == dir).collect();
    match wanted.place.unwrap_or(SegmentPlace::Any) {
        SegmentPlace::Oldest => files.first().copied(),
        SegmentPlace::Newest => files.last().copied(),
        SegmentPlace::Any => rng.pick(&files).copied(),
    }
}

fn is_a(name: &FileName, file: DamagedFile) -> bool {
    let of_metadata = matches!(name.dir, Dir::Log(partition) if partition.is_metadata());
    match file {
        DamagedFile::Segment => !of_metadata && matches!(name.kind, FileKind::Segment(_)),
        DamagedFile::Index => !of_metadata && matches!(name.kind, FileKind::OffsetIndex(_)),
        DamagedFile::TimeIndex => !of_metadata && matches!(name.kind, FileKind::TimeIndex(_)),
        DamagedFile::ProducerSnapshot => matches!(name.kind, FileKind::ProducerSnapshot(_)),
        DamagedFile::LeaderEpochs => !of_metadata && name.kind == FileKind::LeaderEpochs,
        DamagedFile::Checkpoint => matches!(
            name.kind,
            FileKind::RecoveryPoints
                | FileKind::HighWatermarks
                | FileKind::LogStarts
                | FileKind::CleanerOffsets
        ),
        DamagedFile::MetadataLog => of_metadata && matches!(name.kind, FileKind::Segment(_)),
    }
}

impl DamagedLogs {
    fn include(self, dir: Dir) -> bool {
        match (self, dir) {
            (DamagedLogs::All, _) => true,
            (_, Dir::Root) => false,
            (DamagedLogs::OfTopic(topic), Dir::Log(partition)) => partition.topic == topic,
            (DamagedLogs::One(log), Dir::Log(partition)) => partition == log,
        }
    }
}

/// The whole batches of a segment, and its end.
fn batches_of(
    files: &impl Damageable,
    all: &[(FileName, u64)],
    name: FileName,
    base: Offset,
) -> (Vec<StoredBatch>, Offset) {
    let next = all.iter().filter(|(other, _)| other.dir == name.dir && other.suffix == Suffix::None);
    let next = next.filter_map(|(other, _)| match other.kind {
        FileKind::Segment(next) if next > base => Some(next),
        _ => None,
    });
    let (next, segment) = (next.min(), files.content(name));
    let batches = whole_batches(&segment, base, next);
    let end = match batches.last() {
        Some(last) if last.at + last.size == segment.len() as u64 => last.end,
        _ => next.unwrap_or(Offset(u64::MAX)),
    };
    (batches, end)
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{Content, DiskOp, DiskRequest, DiskTag},
        record::codec::BatchBuilder,
        time::{Instant, Timestamp},
        units::{LeaderEpoch, NodeId},
    };

    use super::*;
    use crate::disk::{DiskConfig, DiskFiles};

    const ORDERS: TopicPartition = TopicPartition::new(TopicId(7), 0);
    const OLD: FileName = FileName::of_log(ORDERS, FileKind::Segment(Offset(0)));
    const NEW: FileName = FileName::of_log(ORDERS, FileKind::Segment(Offset(3)));

    /// A disk with two segments of three batches each, and an index.
    fn filled(seed: u64) -> Disk {
        let mut disk = Disk::new(seed, NodeId::broker(1), DiskConfig::default());
        let mut append = |file, content| {
            disk.perform(Instant::ZERO, [DiskRequest { tag: DiskTag(0), file, op: DiskOp::Append(content) }]);
        };
        for offset in 0..6 {
            let mut builder = BatchBuilder::new();
            builder.push(Timestamp(5), None, Some(b"some value"), &[]);
            let mut batch = builder.build();
            batch.assign(Offset(offset), LeaderEpoch(1));
            append(if offset < 3 { OLD } else { NEW }, Content::Batch(batch));
        }
        append(FileName::of_log(ORDERS, FileKind::OffsetIndex(Offset(0))), Content::Bytes("index".into()));
        disk.advance(Instant(u64::MAX / 2), &mut Vec::new());
        disk
    }

    fn wanted(damage: Damage, place: SegmentPlace) -> FileDamage {
        let (damage, file, place) = (Some(damage), Some(DamagedFile::Segment), Some(place));
        FileDamage { damage, file, place, logs: DamagedLogs::One(ORDERS) }
    }

    /// The first offsets of the batches that can be read.
    fn readable(disk: &Disk, file: FileName) -> Vec<u64> {
        let FileKind::Segment(base) = file.kind else { return Vec::new() };
        let all = disk.files.sorted();
        batches_of(&disk.files, &all, file, base).0.iter().map(|batch| batch.base.0).collect()
    }

    #[test]
    fn each_damage_takes_the_records_that_it_names() {
        for seed in 0..500 {
            for damage in Damage::ALL {
                let mut disk = filled(seed);
                let before = disk.read_raw(OLD).expect("the segment is there").len();
                let done = disk.damage(FaultId(1), wanted(damage, SegmentPlace::Oldest), false);
                let (file, at, done) = done.expect("there is such a segment");
                let after = disk.read_raw(OLD).map(|bytes| bytes.len());
                let (from, to) = done.records.expect("a segment has records");
                assert_eq!((file, done.damage), (OLD, damage));
                let (left, size) = match damage {
                    Damage::LastByteMissing => ((2, 3), Some(before - 1)),
                    Damage::FileMissing => ((0, 3), None),
                    Damage::ByteMissing => ((from.0, 3), Some(before - 1)),
                    Damage::ByteFlipped => ((from.0, from.0 + 1), Some(before)),
                };
                assert_eq!(((from.0, to.0), after), (left, size), "{damage:?} at {at}");
                // The batches behind a missing byte still match their checksums.
                let to = if damage == Damage::ByteMissing { from.next() } else { to };
                let whole = |offset: &u64| !(from.0..to.0).contains(offset);
                let expected: Vec<u64> = (0..3).filter(whole).collect();
                assert_eq!(readable(&disk, OLD), expected, "{damage:?} at {at}");
                assert_eq!(readable(&disk, NEW), [3, 4, 5], "the other segment stays as it was");
                // A second damage hits another batch, or none.
                let again =
                    disk.damage(FaultId(2), wanted(Damage::LastByteMissing, SegmentPlace::Oldest), false);
                let more = again.filter(|(hit, ..)| *hit == OLD).and_then(|(.., done)| done.records);
                assert_eq!(more.is_none(), to.0 == 3, "{damage:?} at {at}, then {more:?}");
            }
        }
    }

    #[test]
    fn a_running_process_keeps_its_open_files() {
        for damage in Damage::ALL {
            let mut disk = filled(1);
            let whole = disk.read_raw(NEW);
            let at_once = disk.damage(FaultId(1), wanted(damage, SegmentPlace::Newest), true).is_some();
            assert_eq!((at_once, disk.read_raw(NEW) != whole), (damage == Damage::ByteFlipped, at_once));
            let later = disk.damage_closed_files();
            assert_eq!((later.len(), disk.read_raw(NEW) != whole), (usize::from(!at_once), true));
        }
    }

    #[test]
    fn a_missing_file_does_not_come_back_after_a_power_loss() {
        for seed in 0..50 {
            let mut disk = filled(seed);
            disk.damage(FaultId(1), wanted(Damage::FileMissing, SegmentPlace::Oldest), false);
            disk.power_lost(Instant(u64::MAX / 2));
            assert_eq!(disk.read_raw(OLD), None);
        }
    }

    #[test]
    fn a_disk_without_such_a_file_stays_as_it_is() {
        let mut disk = filled(1);
        let file = Some(DamagedFile::Checkpoint);
        let wanted = FileDamage { damage: None, file, place: None, logs: DamagedLogs::All };
        assert_eq!(disk.damage(FaultId(1), wanted, false), None);
    }
}
