//! DescribeLogDirs 35: the logs on a broker's disk and their sizes. KIP-113.

use alloc::{sync::Arc, vec::Vec};

use super::{DescribeLogDirs, Exchange, needs};
use crate::protocol::{ErrorCode, NamedPartition};

/// Asks a broker for its logs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeLogDirsRequest {
    /// The partitions; `None` for all.
    pub partitions: Option<Vec<NamedPartition>>,
}

/// The broker's log directories.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeLogDirsResponse {
    /// The directories, in the order of their disks.
    pub dirs: Vec<DescribedLogDir>,
}

/// One log directory.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribedLogDir {
    /// Its path in `log.dirs`. `None` for the only directory of a broker.
    pub name: Option<Arc<str>>,
    /// Its logs, ordered by partition, or why it cannot be described.
    pub logs: Result<Vec<DescribedLog>, ErrorCode>,
}

/// One log.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribedLog {
    /// The partition.
    pub partition: NamedPartition,
    /// The size in bytes.
    pub size: u64,
    /// How many committed records are missing at its end, as far as the broker knows.
    pub lag: u64,
    /// Whether it is a copy that will replace the log in another directory (KIP-113).
    pub is_future: bool,
}

impl Exchange for DescribeLogDirs {
    type Request = DescribeLogDirsRequest;
    type Response = DescribeLogDirsResponse;

    fn refused(_: &DescribeLogDirsRequest, error: ErrorCode) -> DescribeLogDirsResponse {
        DescribeLogDirsResponse { dirs: [DescribedLogDir { name: None, logs: Err(error) }].into() }
    }
}

needs! { DescribeLogDirs: Describe on the cluster }
