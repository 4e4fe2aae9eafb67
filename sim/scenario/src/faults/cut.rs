//! `network_partition`: cuts the network.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::Selector;

/// A network partition between groups of nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Cut {
    /// The groups, such as `[["broker-1"], ["rest"]]`. Nodes of different groups cannot reach each other. A node that
    /// is in no group still reaches all others.
    pub sides: Vec<Vec<Selector>>,
    /// If true, only messages from the first group to the second are lost. Default: false.
    #[serde(default)]
    pub one_way: bool,
}

impl Disturbance for kind::Cut {
    type Fields = Cut;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Network, length: Length::Lasts, on_sockets: Ok(()) };

    fn parts(it: &mut Cut) -> Parts<'_> {
        vec![("sides", Part::Sides(&mut it.sides, &mut it.one_way))]
    }
}
