//! `delete_offsets`: deletes committed offsets of a consumer group.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::protocol::{admin::AdminRequest, offsets::OffsetDeleteRequest};

use super::{Mistake, Operation, Part, Parts, kind};
use crate::names::PartitionName;

/// Deletes committed offsets of a consumer group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteOffsets {
    /// Name of the group (`group.id`).
    pub group: String,
    /// The partitions, such as `["orders-0"]`. Offsets of a topic that the members read are not deleted.
    pub partitions: Vec<PartitionName>,
}

impl Operation for kind::DeleteOffsets {
    type Fields = DeleteOffsets;

    fn request(it: &DeleteOffsets) -> AdminRequest {
        AdminRequest::OffsetDelete(OffsetDeleteRequest {
            group: it.group.as_str().into(),
            partitions: it.partitions.iter().map(PartitionName::named).collect(),
        })
    }

    fn parts(it: &mut DeleteOffsets) -> Parts<'_> {
        vec![("group", Part::Group(&mut it.group)), ("partitions", Part::Partitions(&mut it.partitions))]
    }

    fn mistake(it: &DeleteOffsets) -> Option<Mistake> {
        it.partitions.is_empty().then(|| Mistake {
            key: "partitions",
            title: "it names no partition".into(),
            label: "expected at least one, such as \"orders-0\"".into(),
            unknown: None,
        })
    }
}
