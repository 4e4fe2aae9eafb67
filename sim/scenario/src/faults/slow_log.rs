//! `slow_log`: slows down the disk operations of one partition's log.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::{
    names::{PartitionName, Selector},
    values::Spread,
};

/// Slows down all disk operations of one log, as if it were on a slow disk of its own.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SlowLog {
    /// The node or nodes, such as `"leader:orders-0"`.
    pub node: Selector,
    /// The partition, such as `"orders-0"`.
    pub partition: Option<PartitionName>,
    /// Additional time for each operation, such as `"50ms"`.
    pub by: Spread,
}

impl Disturbance for kind::SlowLog {
    type Fields = SlowLog;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Disk, length: Length::Lasts, on_sockets: Ok(()) };

    fn parts(it: &mut SlowLog) -> Parts<'_> {
        vec![
            ("node", Part::Disk(&mut it.node)),
            ("partition", Part::Partition(&mut it.partition)),
            ("by", Part::Delay(&mut it.by)),
        ]
    }
}
