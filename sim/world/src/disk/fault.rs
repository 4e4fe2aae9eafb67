//! Faults of disks.

use std::time::Duration;

use trial_model::{
    disk::{Dir, FileKind, FileName},
    units::{Ratio, TopicPartition},
};

/// A fault of a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskFault {
    /// Operations of a kind fail with this probability (`EIO`). A part of a failed write may have been carried out.
    Errors {
        /// The kind of operation.
        on: OpKind,
        /// The probability for each operation.
        chance: Ratio,
    },
    /// No space is left, so writes fail.
    Full,
    /// Every operation takes `factor` times as long, plus `add`.
    Slow {
        /// Only the operations of this log.
        log: Option<TopicPartition>,
        /// Additional time.
        add: Duration,
        /// Factor; 1 changes nothing.
        factor: u32,
    },
    /// The disk acknowledges flushes without doing them, as with a volatile write cache.
    LyingFlush,
    /// Flips one random bit of one random file, once, when the fault begins.
    BitRot(RotIn),
    /// Flips one random bit in the result of the next read of such a file. The file itself stays intact.
    BitRotOfRead(RotIn),
}

/// Kinds of operations, as faults distinguish them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum OpKind {
    /// Changes the content or name of a file.
    Write,
    /// Flushes a file or syncs a directory.
    Flush,
    /// Reads a file or lists all files.
    Read,
}

/// The files that `BitRot` and `BitRotOfRead` can hit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RotIn {
    /// Segments of partitions, without the controllers' metadata log.
    #[default]
    Segments,
    /// Segments of the controllers' metadata log.
    MetadataSegments,
    /// Segments of this partition.
    Log(TopicPartition),
    /// Any file.
    Anything,
    /// Only this file.
    File(FileName),
}

impl RotIn {
    /// Whether bit rot can hit `file`.
    pub fn includes(self, file: &FileName) -> bool {
        let of_metadata = matches!(file.dir, Dir::Log(partition) if partition.is_metadata());
        match self {
            RotIn::Segments => matches!(file.kind, FileKind::Segment(_)) && !of_metadata,
            RotIn::MetadataSegments => matches!(file.kind, FileKind::Segment(_)) && of_metadata,
            RotIn::Log(log) => matches!(file.kind, FileKind::Segment(_)) && file.dir == Dir::Log(log),
            RotIn::Anything => true,
            RotIn::File(wanted) => wanted == *file,
        }
    }
}
