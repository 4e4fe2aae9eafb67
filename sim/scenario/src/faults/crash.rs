//! `crash`: kills a process, or cuts the power of its machine.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::Selector;

/// Kills a process.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Crash {
    /// The node or nodes, such as `"leader:orders-0"`.
    pub node: Selector,
    /// If true, the machine loses its power, and data that was not flushed may be lost. Default: false.
    #[serde(default)]
    pub lose_unsynced: bool,
}

impl Disturbance for kind::Crash {
    type Fields = Crash;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Process, length: Length::Returns, on_sockets: Ok(()) };

    fn parts(it: &mut Crash) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node)), ("lose_unsynced", Part::Harder(&mut it.lose_unsynced))]
    }
}
