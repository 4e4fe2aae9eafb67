//! DescribeLogDirs: the log directories of this broker, and the sizes of their logs.

use alloc::vec::Vec;

use crate::{
    broker::Broker,
    disk::DiskId,
    machine::{Caller, Effects},
    protocol::{
        ErrorCode, NamedPartition, Response,
        log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResponse, DescribedLog, DescribedLogDir},
    },
};

impl Broker {
    /// Answers with the logs that the request names and this broker has. A directory that has failed has
    /// `KafkaStorageError`.
    pub(in crate::broker) fn describe_log_dirs(
        &mut self,
        caller: Caller,
        request: DescribeLogDirsRequest,
        effects: &mut Effects,
    ) {
        let logs = |disk| self.logs_on(disk, request.partitions.as_deref());
        let dirs = match &self.log_dirs {
            None => [DescribedLogDir { name: None, logs: Ok(logs(DiskId::FIRST)) }].into(),
            Some(own) => {
                let all = (0..).map(DiskId).zip(&own.dirs);
                let shown =
                    all.filter(|(disk, dir)| dir.is_for_replicas || own.places.values().any(|it| it == disk));
                let describe = |disk| {
                    if own.failed.contains(disk) { Err(ErrorCode::KafkaStorageError) } else { Ok(logs(disk)) }
                };
                shown
                    .map(|(disk, dir)| DescribedLogDir { name: Some(dir.name.clone()), logs: describe(disk) })
                    .collect()
            }
        };
        self.answer(caller, Response::DescribeLogDirs(DescribeLogDirsResponse { dirs }), effects);
    }

    /// Topics that the metadata no longer has are left out, although their files may still be there.
    fn logs_on(&self, disk: DiskId, wanted: Option<&[NamedPartition]>) -> Vec<DescribedLog> {
        let logs = self.replicas.iter().filter_map(|(_, replica)| {
            let (id, log) = (replica.partition.id(), &replica.partition.log);
            // An operator who waits for one move asks often, and the broker may have thousands of logs.
            if wanted.is_some_and(|all| all.iter().all(|it| it.partition != id.partition)) {
                return None;
            }
            let topic = self.metadata.image.topic(id.topic)?.name.clone();
            let partition = Some(NamedPartition { topic, partition: id.partition });
            let partition = partition.filter(|named| wanted.is_none_or(|all| all.contains(named)))?;
            if self.disk_of(id) == disk {
                let lag = replica.partition.high_watermark().0.saturating_sub(log.end().0);
                return Some(DescribedLog { partition, size: log.size(), lag, is_future: false });
            }
            let size = self.log_dirs.as_ref()?.copies.get(&id).filter(|copy| copy.to == disk)?.size();
            // A copy has bytes, not records: its lag is the share of the records that these bytes are.
            let missing =
                u128::from(log.end().0 - log.start().0) * u128::from(log.size().saturating_sub(size));
            let lag = missing.div_ceil(log.size().max(1).into()) as u64;
            Some(DescribedLog { partition, size, lag, is_future: true })
        });
        logs.collect()
    }
}
