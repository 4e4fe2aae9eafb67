//! Translates the model's file names into paths below a data directory, and back.

use std::path::{Path, PathBuf};

use trial_model::{
    disk::{Dir, DiskId, FileKind, FileName, Suffix},
    units::{LeaderEpoch, Offset, TopicId, TopicPartition},
};

const SUFFIXES: [(Suffix, &str); 4] = [
    (Suffix::Tmp, ".tmp"),
    (Suffix::Cleaned, ".cleaned"),
    (Suffix::Swap, ".swap"),
    (Suffix::Deleted, ".deleted"),
];

const METADATA: &str = "__cluster_metadata-0";

/// The path of a file in the data directory `root`.
pub(crate) fn path_of(root: &Path, file: FileName) -> PathBuf {
    root.join(file.to_string())
}

/// The path of a log directory in the data directory `root`, or `root` itself.
pub(crate) fn dir_path(root: &Path, dir: Dir) -> PathBuf {
    match dir {
        Dir::Root => root.to_owned(),
        Dir::Log(partition) => root.join(partition.to_string()),
    }
}

/// The partition whose log directory has this name. `None` if no log directory can have it.
pub(crate) fn log_named(name: &str) -> Option<TopicPartition> {
    if name == METADATA {
        return Some(TopicPartition::METADATA);
    }
    let (topic, partition) = name.strip_prefix("topic#")?.rsplit_once('-')?;
    Some(TopicPartition::new(TopicId(topic.parse().ok()?), partition.parse().ok()?))
}

/// The file of `dir` that has this name. `None` for files that the model does not know.
pub(crate) fn file_named(dir: Dir, name: &str) -> Option<FileName> {
    let with_suffix = SUFFIXES.iter().find_map(|(suffix, text)| Some((name.strip_suffix(text)?, *suffix)));
    let (stem, suffix) = with_suffix.unwrap_or((name, Suffix::None));
    let kind = match stem {
        "meta.properties" => FileKind::MetaProperties,
        ".kafka_cleanshutdown" => FileKind::CleanShutdown,
        "recovery-point-offset-checkpoint" => FileKind::RecoveryPoints,
        "replication-offset-checkpoint" => FileKind::HighWatermarks,
        "log-start-offset-checkpoint" => FileKind::LogStarts,
        "cleaner-offset-checkpoint" => FileKind::CleanerOffsets,
        "quorum-state" => FileKind::QuorumState,
        "partition.metadata" => FileKind::PartitionMetadata,
        "leader-epoch-checkpoint" => FileKind::LeaderEpochs,
        "acceptedEpoch" => FileKind::AcceptedEpoch,
        "currentEpoch" => FileKind::CurrentEpoch,
        _ => numbered(stem)?,
    };
    let file = FileName { dir, kind, suffix, disk: DiskId::FIRST };
    // Only the exact name is accepted: `1.log` is not `00000000000000000001.log`.
    (file.to_string().rsplit('/').next() == Some(name)).then_some(file)
}

fn numbered(stem: &str) -> Option<FileKind> {
    let (number, kind) = stem.rsplit_once('.')?;
    match (number, u64::from_str_radix(kind, 16)) {
        ("snapshot", Ok(zxid)) => return Some(FileKind::ZooKeeperSnapshot(zxid)),
        ("log", Ok(zxid)) => return Some(FileKind::ZooKeeperLog(zxid)),
        _ => {}
    }
    if kind == "checkpoint" {
        let (end, epoch) = number.split_once('-')?;
        return Some(FileKind::MetadataSnapshot(Offset(end.parse().ok()?), LeaderEpoch(epoch.parse().ok()?)));
    }
    let offset = Offset(number.parse().ok()?);
    match kind {
        "log" => Some(FileKind::Segment(offset)),
        "placed" => Some(FileKind::Placement(offset.0)),
        "index" => Some(FileKind::OffsetIndex(offset)),
        "timeindex" => Some(FileKind::TimeIndex(offset)),
        "txnindex" => Some(FileKind::TransactionIndex(offset)),
        "snapshot" => Some(FileKind::ProducerSnapshot(offset)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_name_is_parsed_back() {
        let kinds = [
            FileKind::MetaProperties,
            FileKind::CleanShutdown,
            FileKind::RecoveryPoints,
            FileKind::HighWatermarks,
            FileKind::LogStarts,
            FileKind::CleanerOffsets,
            FileKind::QuorumState,
            FileKind::PartitionMetadata,
            FileKind::LeaderEpochs,
            FileKind::Segment(Offset(42)),
            FileKind::OffsetIndex(Offset(0)),
            FileKind::TimeIndex(Offset(7)),
            FileKind::TransactionIndex(Offset(7)),
            FileKind::ProducerSnapshot(Offset(9)),
            FileKind::MetadataSnapshot(Offset(42), LeaderEpoch(7)),
            FileKind::AcceptedEpoch,
            FileKind::CurrentEpoch,
            FileKind::ZooKeeperSnapshot(0x2_0000_00af),
            FileKind::ZooKeeperLog(1),
        ];
        let suffixes = [Suffix::None, Suffix::Tmp, Suffix::Cleaned, Suffix::Swap, Suffix::Deleted];
        let orders = TopicPartition::new(TopicId(3), 12);
        for dir in [Dir::Root, Dir::Log(orders), Dir::Log(TopicPartition::METADATA)] {
            for (kind, suffix) in kinds.iter().flat_map(|kind| suffixes.map(|suffix| (*kind, suffix))) {
                let file = FileName { dir, kind, suffix, disk: DiskId::FIRST };
                let path = file.to_string();
                let name = path.rsplit('/').next().unwrap_or(&path);
                assert_eq!(file_named(dir, name), Some(file), "{path}");
            }
        }
        assert_eq!(log_named(&orders.to_string()), Some(orders));
        assert_eq!(log_named("__cluster_metadata-0"), Some(TopicPartition::METADATA));
        for other in ["1.log", "trial.properties", ".lock", "x.index", ".tmp", "é.log"] {
            assert_eq!(file_named(Dir::Root, other), None, "{other}");
        }
    }
}
