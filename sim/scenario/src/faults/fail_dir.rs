//! `fail_dir`: lets one log directory of a broker fail.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::Selector;

/// Lets one log directory fail.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FailDir {
    /// The broker or brokers, such as `"leader:orders-0"`.
    pub node: Selector,
    /// One of the directories in `log.dirs`, such as `"/data/b"`.
    pub dir: String,
    /// Whether its disk is full, so that only writes fail. Default: all operations fail.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub full: bool,
}

impl Disturbance for kind::FailDir {
    type Fields = FailDir;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Disk,
        length: Length::Lasts,
        on_sockets: Err("real disks cannot be made faulty"),
    };

    fn parts(it: &mut FailDir) -> Parts<'_> {
        vec![("node", Part::Disk(&mut it.node)), ("full", Part::Harder(&mut it.full))]
    }
}
