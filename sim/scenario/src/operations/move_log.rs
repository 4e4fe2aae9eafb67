//! `move_log`: moves a replica to another log directory of its broker.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    protocol::{admin::AdminRequest, procedure::Procedure},
    units::NodeId,
};

use super::{ClusterChange, Operation, Part, Parts, kind};
use crate::names::PartitionName;

/// Moves a replica between the directories of a broker, as `kafka-reassign-partitions` does with `log_dirs`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MoveLog {
    /// The partition, such as `"orders-0"`.
    pub partition: PartitionName,
    /// The number of the broker.
    pub broker: u32,
    /// One of the directories in its `log.dirs`.
    pub dir: String,
}

impl Operation for kind::MoveLog {
    type Fields = MoveLog;

    fn request(it: &MoveLog) -> AdminRequest {
        let work =
            Procedure::MoveLog(NodeId::broker(it.broker), it.partition.named(), it.dir.as_str().into());
        AdminRequest::Procedure(Box::new(work))
    }

    fn parts(it: &mut MoveLog) -> Parts<'_> {
        vec![("partition", Part::Partition(&mut it.partition)), ("broker", Part::Broker(&mut it.broker))]
    }

    fn change(it: &MoveLog) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::LogDir(it.broker, &it.dir))
    }
}
