//! `upgrade`: restarts nodes with another version of Kafka, one after the other.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::config::{ConfigValue, Release};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::{
    names::{Selector, Setting},
    values::Span,
};

/// The time between two nodes without `every`.
pub const EVERY: Span = Span::millis(5_000);
/// How long a node is down without `for`.
pub const DOWN: Duration = Duration::from_secs(1);

/// Restarts nodes with another version.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Upgrade {
    /// The node or nodes, such as `"all:brokers"`.
    pub node: Selector,
    /// The version, from `"3.9"` to `"4.3"`. It may be an older one.
    pub to: Setting,
    /// The time from one node to the next. Default: `"5s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// Whether the next node also waits until the last one runs again and all replicas are in sync. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub wait_for_isr: bool,
}

impl Upgrade {
    /// The version. `None` if there is no such version; the loader refuses such scenarios.
    pub fn release(&self) -> Option<Release> {
        Release::parse(&self.to.0)
    }
}

impl Disturbance for kind::Upgrade {
    type Fields = Upgrade;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Process,
        length: Length::Returns,
        on_sockets: Err("a node on sockets keeps its version: change `kafka.version`, and start it again"),
    };

    fn parts(it: &mut Upgrade) -> Parts<'_> {
        // The version is installed on the node's disk, which a client does not have.
        vec![("node", Part::Disk(&mut it.node))]
    }
}
