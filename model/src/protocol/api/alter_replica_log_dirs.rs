//! AlterReplicaLogDirs, key 34: moves replicas to other log directories of their broker. KIP-113.

use alloc::{sync::Arc, vec::Vec};

use super::{AlterReplicaLogDirs, Exchange, needs};
use crate::protocol::{ErrorCode, NamedPartition};

/// Starts moves. The directory in which a replica is cancels its move.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterReplicaLogDirsRequest {
    /// Each partition with the path of its new directory. `None` is the only directory of a broker.
    pub partitions: Vec<(NamedPartition, Option<Arc<str>>)>,
}

/// One result for each partition. A move that was accepted has only begun.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterReplicaLogDirsResponse {
    /// The results. With `ReplicaNotAvailable` the broker remembers the directory for a replica that it gets later.
    pub partitions: Vec<(NamedPartition, Result<(), ErrorCode>)>,
}

impl Exchange for AlterReplicaLogDirs {
    type Request = AlterReplicaLogDirsRequest;
    type Response = AlterReplicaLogDirsResponse;

    fn refused(request: &Self::Request, error: ErrorCode) -> Self::Response {
        Self::Response {
            partitions: request.partitions.iter().map(|it| (it.0.clone(), Err(error))).collect(),
        }
    }
}

needs! { AlterReplicaLogDirs: Alter on the cluster }
