//! The operations that a node can request from its disk, and their results.
//!
//! A write is *done* when it is in the page cache: it survives a crash of the process. It is *flushed* after
//! an `fsync`: it survives a power failure. New, renamed and removed files survive a power failure only after
//! their directory has been synced.
//!
//! There are no paths here: a [`FileName`] says what a file is. On a real disk the file has Kafka's name.

mod extent;
mod ids;

use alloc::vec::Vec;
use core::{
    fmt,
    hash::{Hash, Hasher},
};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub use self::{
    extent::Extent,
    ids::{DiskId, DiskSet},
};
use crate::{
    record::batch::Batch,
    units::{LeaderEpoch, Offset, TopicPartition},
};

/// A directory on a node's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Dir {
    /// The `log.dir` itself.
    Root,
    /// The directory of one log inside the `log.dir`: `orders-0`.
    Log(TopicPartition),
}

/// The kinds of files, with Kafka's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileKind {
    /// `meta.properties`
    MetaProperties,
    /// `.kafka_cleanshutdown`
    CleanShutdown,
    /// `recovery-point-offset-checkpoint`
    RecoveryPoints,
    /// `replication-offset-checkpoint`
    HighWatermarks,
    /// `log-start-offset-checkpoint`
    LogStarts,
    /// `quorum-state`
    QuorumState,
    /// `partition.metadata`
    PartitionMetadata,
    /// `leader-epoch-checkpoint`
    LeaderEpochs,
    /// `00000000000000000042.log`, named after its base offset
    Segment(Offset),
    /// `00000000000000000042.index`
    OffsetIndex(Offset),
    /// `00000000000000000042.timeindex`
    TimeIndex(Offset),
    /// `00000000000000000042.snapshot`: the state of the producers at this offset
    ProducerSnapshot(Offset),
    /// `00000000000000000042-0000000007.checkpoint`: the metadata up to this end offset and epoch
    MetadataSnapshot(Offset, LeaderEpoch),
    /// `cleaner-offset-checkpoint`
    CleanerOffsets,
    /// `00000000000000000042.txnindex`: the aborted transactions whose markers are in this segment
    TransactionIndex(Offset),
    /// ZooKeeper's `acceptedEpoch`
    AcceptedEpoch,
    /// ZooKeeper's `currentEpoch`
    CurrentEpoch,
    /// `snapshot.10000002a`: ZooKeeper's znodes after this transaction
    ZooKeeperSnapshot(u64),
    /// `log.10000002b`: ZooKeeper's transactions from this one on
    ZooKeeperLog(u64),
    /// `00000000000000000042.placed`: of two copies of a log on the disks of a broker, the one with the higher number counts.
    /// With `.tmp` the copy is not complete: Kafka's `-future` directory
    Placement(u64),
}

/// The suffix of a file name. It shows the state of the file, for example that it is still being written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Suffix {
    /// The file is in use.
    #[default]
    None,
    /// `.tmp`: the file is being written, and will be renamed.
    Tmp,
    /// `.cleaned`: the cleaner is writing the file.
    Cleaned,
    /// `.swap`: the file is about to replace the segments that it was cleaned from.
    Swap,
    /// `.deleted`: the file will be removed after a delay.
    Deleted,
}

/// One file on a node's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FileName {
    /// The directory.
    pub dir: Dir,
    /// The kind of file.
    pub kind: FileKind,
    /// The suffix.
    pub suffix: Suffix,
    /// The disk. Only a broker with several `log.dirs` has more than one.
    #[serde(default, skip_serializing_if = "DiskId::is_first")]
    pub disk: DiskId,
}

impl FileName {
    /// The file `kind` of the log of `partition`.
    pub const fn of_log(partition: TopicPartition, kind: FileKind) -> FileName {
        FileName { dir: Dir::Log(partition), kind, suffix: Suffix::None, disk: DiskId::FIRST }
    }

    /// The file `kind` of the root directory.
    pub const fn of_root(kind: FileKind) -> FileName {
        FileName { dir: Dir::Root, kind, suffix: Suffix::None, disk: DiskId::FIRST }
    }

    /// The same file with another suffix.
    #[must_use]
    pub const fn with(self, suffix: Suffix) -> FileName {
        FileName { suffix, ..self }
    }

    /// The file of the same name on another disk.
    #[must_use]
    pub const fn on(self, disk: DiskId) -> FileName {
        FileName { disk, ..self }
    }
}

/// Kafka's path, relative to the log directory.
impl fmt::Display for FileName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.disk.is_first() {
            write!(f, "{}/", self.disk)?;
        }
        if let Dir::Log(partition) = self.dir {
            write!(f, "{partition}/")?;
        }
        match self.kind {
            FileKind::MetaProperties => f.write_str("meta.properties"),
            FileKind::CleanShutdown => f.write_str(".kafka_cleanshutdown"),
            FileKind::RecoveryPoints => f.write_str("recovery-point-offset-checkpoint"),
            FileKind::HighWatermarks => f.write_str("replication-offset-checkpoint"),
            FileKind::LogStarts => f.write_str("log-start-offset-checkpoint"),
            FileKind::CleanerOffsets => f.write_str("cleaner-offset-checkpoint"),
            FileKind::QuorumState => f.write_str("quorum-state"),
            FileKind::PartitionMetadata => f.write_str("partition.metadata"),
            FileKind::LeaderEpochs => f.write_str("leader-epoch-checkpoint"),
            FileKind::AcceptedEpoch => f.write_str("acceptedEpoch"),
            FileKind::CurrentEpoch => f.write_str("currentEpoch"),
            FileKind::ZooKeeperSnapshot(zxid) => write!(f, "snapshot.{zxid:x}"),
            FileKind::ZooKeeperLog(zxid) => write!(f, "log.{zxid:x}"),
            FileKind::Placement(stamp) => write!(f, "{stamp:020}.placed"),
            FileKind::Segment(base) => write!(f, "{:020}.log", base.0),
            FileKind::OffsetIndex(base) => write!(f, "{:020}.index", base.0),
            FileKind::TimeIndex(base) => write!(f, "{:020}.timeindex", base.0),
            FileKind::TransactionIndex(base) => write!(f, "{:020}.txnindex", base.0),
            FileKind::ProducerSnapshot(end) => write!(f, "{:020}.snapshot", end.0),
            FileKind::MetadataSnapshot(end, epoch) => write!(f, "{:020}-{:010}.checkpoint", end.0, epoch.0),
        }?;
        f.write_str(match self.suffix {
            Suffix::None => "",
            Suffix::Tmp => ".tmp",
            Suffix::Cleaned => ".cleaned",
            Suffix::Swap => ".swap",
            Suffix::Deleted => ".deleted",
        })
    }
}

/// Data to write: bytes, or a record batch.
///
/// A batch takes exactly `batch.size()` bytes, the same as `Batch::encode` returns. The simulated disk stores
/// the batch itself, and shares its memory. The real disk writes the bytes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Content {
    /// Plain bytes.
    Bytes(Bytes),
    /// One batch.
    Batch(Batch),
}

impl Content {
    /// The size on disk, in bytes.
    pub fn len(&self) -> u64 {
        match self {
            Content::Bytes(bytes) => bytes.len() as u64,
            Content::Batch(batch) => batch.size() as u64,
        }
    }

    /// Whether there are no bytes.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The number of an operation, chosen by the node. The reply contains it, so that the node can match the
/// reply with its request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DiskTag(pub u64);

/// An operation on one file.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum DiskOp {
    /// Appends to the file. Creates it if it does not exist.
    Append(Content),
    /// Replaces the content of the file. Creates it if it does not exist. This is not atomic. For an atomic
    /// change, write a `.tmp` file, flush it and rename it.
    Replace(Bytes),
    /// Truncates the file to this length. Fails with `NotFound` if it does not exist.
    Truncate(u64),
    /// Flushes everything written to the file (`fsync`), but not its directory entry.
    Flush,
    /// Reads up to `len` bytes at `at`; fewer at the end of the file.
    Read {
        /// The position in bytes.
        at: u64,
        /// The greatest number of bytes.
        len: u64,
    },
    /// Changes the suffix of the file. Replaces a file of that name.
    Rename(Suffix),
    /// Removes the file. Succeeds even if it does not exist.
    Remove,
    /// Lists all files on a disk with their lengths, in order. Only the disk of the request's file name counts.
    ///
    /// It first syncs the root directory. The former process may have removed a file there, such as the marker of a clean
    /// shutdown, and ended before its own sync. A power loss must not bring back what the listing did not show.
    List,
    /// Flushes the creations, renames and removals in the file's directory.
    SyncDir,
    /// Removes the file's directory with everything in it. Durable after a sync of the root directory.
    RemoveDir,
}

/// An operation on one file. Operations on the same file are carried out in the order of their requests.
/// Operations on different files are carried out in any order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DiskRequest {
    /// The tag, which the reply repeats.
    pub tag: DiskTag,
    /// The file.
    pub file: FileName,
    /// The operation.
    pub op: DiskOp,
}

/// All disk requests of one step.
pub type DiskWork = Vec<DiskRequest>;

/// The reply to a disk request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DiskReply {
    /// The tag of the request.
    pub tag: DiskTag,
    /// The file of the request.
    pub file: FileName,
    /// The result.
    pub outcome: Result<DiskDone, DiskError>,
}

/// The result of an operation that succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskDone {
    /// An append, replacement, truncation, rename or removal is in the page cache.
    Written,
    /// A file or directory is flushed, with everything that was requested for it before.
    Flushed,
    /// The data that was read. It is shorter than requested at the end of the file.
    Read(Extent),
    /// All files with their lengths, in order.
    Listed(Vec<(FileName, u64)>),
}

/// Hashes each variant with a fixed number.
impl Hash for DiskDone {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self {
            DiskDone::Written => state.write_u8(0),
            DiskDone::Flushed => state.write_u8(1),
            DiskDone::Read(extent) => {
                state.write_u8(2);
                extent.hash(state);
            }
            DiskDone::Listed(files) => {
                state.write_u8(3);
                files.hash(state);
            }
        }
    }
}

/// The reason why an operation failed. The operation may have been carried out in part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskError {
    /// The device failed (`EIO`).
    Io,
    /// No space is left (`ENOSPC`).
    Full,
    /// The file does not exist.
    NotFound,
    /// The file was read, but its content is damaged.
    Damaged,
}
