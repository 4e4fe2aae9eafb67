//! Moves a replica to another log directory of its broker, as `kafka-reassign-partitions` does with `log_dirs`.

use alloc::sync::Arc;

use super::procedures::{Progress, Setback, UNEXPECTED};
use crate::{
    protocol::{
        ErrorCode, NamedPartition, Request, Response,
        api::alter_replica_log_dirs::AlterReplicaLogDirsRequest, log_dirs::DescribeLogDirsRequest,
    },
    units::NodeId,
};

/// A move that has not ended.
#[derive(Clone, Debug)]
pub(crate) struct MovingLog {
    pub(super) broker: NodeId,
    partition: NamedPartition,
    dir: Arc<str>,
    is_accepted: bool,
}

impl MovingLog {
    pub(super) fn new(broker: NodeId, partition: NamedPartition, dir: Arc<str>) -> MovingLog {
        MovingLog { broker, partition, dir, is_accepted: false }
    }

    pub(super) fn request(&self) -> Request {
        let partition = self.partition.clone();
        if self.is_accepted {
            return Request::DescribeLogDirs(DescribeLogDirsRequest { partitions: Some([partition].into()) });
        }
        Request::AlterReplicaLogDirs(AlterReplicaLogDirsRequest {
            partitions: [(partition, Some(self.dir.clone()))].into(),
        })
    }

    /// Fails with `ReplicaNotAvailable` if the broker has no such replica, or has given the move up.
    pub(super) fn take(&mut self, response: Response) -> Result<Progress, Setback> {
        match response {
            Response::AlterReplicaLogDirs(it) => {
                it.partitions.iter().try_for_each(|it| it.1).map_err(Setback::Final)?;
                self.is_accepted = true;
                Ok(Progress::Next)
            }
            Response::DescribeLogDirs(it) => {
                let dir = it.dirs.into_iter().find(|it| it.name.as_ref() == Some(&self.dir));
                let logs =
                    dir.map_or(Err(ErrorCode::LogDirNotFound), |it| it.logs).map_err(Setback::Final)?;
                let log = logs.first().ok_or(Setback::Final(ErrorCode::ReplicaNotAvailable))?;
                Ok(if log.is_future { Progress::Waits } else { Progress::Done })
            }
            _ => Err(UNEXPECTED),
        }
    }
}
