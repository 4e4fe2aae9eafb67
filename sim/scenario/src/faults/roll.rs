//! `roll`: restarts nodes one after the other, as a rolling deployment does.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::{names::Selector, values::Span};

/// Restarts nodes one after the other.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Roll {
    /// The nodes, such as `"group:billing"`, `"app:ledger"` or `"all:brokers"`.
    pub node: Selector,
    /// The time from one node to the next. Default: `"5s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// Whether the next node also waits until the last one runs again and all replicas are in sync. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub wait_for_isr: bool,
}

impl Disturbance for kind::Roll {
    type Fields = Roll;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Process, length: Length::Returns, on_sockets: Ok(()) };

    fn parts(it: &mut Roll) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
