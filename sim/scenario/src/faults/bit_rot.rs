//! `bit_rot`: flips one bit of a stored file.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::{PartitionName, Selector};

/// Flips one bit of a stored file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BitRot {
    /// The node or nodes, such as `"any:broker"`.
    pub node: Selector,
    /// Only in the log of this partition, such as `"orders-0"`. Default: any file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partition: Option<PartitionName>,
}

impl Disturbance for kind::BitRot {
    type Fields = BitRot;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Disk,
        length: Length::AtOnce,
        on_sockets: Err("real files are never damaged"),
    };

    fn parts(it: &mut BitRot) -> Parts<'_> {
        vec![("node", Part::Disk(&mut it.node)), ("partition", Part::Partition(&mut it.partition))]
    }
}
