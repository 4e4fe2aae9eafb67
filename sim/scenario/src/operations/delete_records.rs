//! `delete_records`: deletes the first records of a partition.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    protocol::{
        admin::{AdminRequest, REQUEST_TIMEOUT},
        topics::DeleteRecordsRequest,
    },
    units::Offset,
};

use super::{Operation, Part, Parts, kind};
use crate::names::PartitionName;

/// Deletes the first records of a partition.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteRecords {
    /// The partition, such as `"orders-0"`.
    pub partition: PartitionName,
    /// The first offset to keep. Default: the high watermark, which deletes all committed records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
}

impl Operation for kind::DeleteRecords {
    type Fields = DeleteRecords;

    fn request(it: &DeleteRecords) -> AdminRequest {
        let (partition, before) = (it.partition.named(), it.before.map(Offset));
        AdminRequest::DeleteRecords(DeleteRecordsRequest::of(partition, before, REQUEST_TIMEOUT))
    }

    fn parts(it: &mut DeleteRecords) -> Parts<'_> {
        vec![("partition", Part::Partition(&mut it.partition))]
    }
}
