//! `reset`: resets the open connections between nodes.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::Selector;

/// The connections between two nodes or groups of nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BetweenNodes {
    /// The node or nodes at one end.
    pub from: Selector,
    /// The node or nodes at the other end.
    pub to: Selector,
}

impl Disturbance for kind::Reset {
    type Fields = BetweenNodes;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Network, length: Length::AtOnce, on_sockets: Ok(()) };

    fn parts(it: &mut BetweenNodes) -> Parts<'_> {
        vec![("from", Part::Ends(&mut it.from, &mut it.to))]
    }
}
