//! `disk_error`: lets operations of a disk fail.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, always, kind};
use crate::{names::Selector, values::Chance};

/// Lets operations of a disk fail.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FailDisk {
    /// The node or nodes, such as `"any:broker"`.
    pub node: Selector,
    /// The operations that fail: `"read"`, `"write"` or `"flush"`.
    pub kind: DiskErrorKind,
    /// Probability for each operation. Default: 1.
    #[serde(default = "always")]
    pub chance: Chance,
}

/// The disk operations that fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DiskErrorKind {
    /// Reads.
    Read,
    /// Writes, truncations, renames and deletions.
    Write,
    /// Flushes (fsync) of files and directories.
    Flush,
}

impl Disturbance for kind::DiskError {
    type Fields = FailDisk;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Disk,
        length: Length::Lasts,
        on_sockets: Err("real disks cannot be made faulty"),
    };

    fn parts(it: &mut FailDisk) -> Parts<'_> {
        vec![("node", Part::Disk(&mut it.node)), ("chance", Part::Chance(&mut it.chance))]
    }
}
