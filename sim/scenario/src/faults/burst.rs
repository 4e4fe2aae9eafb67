//! `burst`: lets a producer or an HTTP client send faster.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::Selector;

/// Multiplies the rate of a producer or an HTTP client, from its next record or request on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Burst {
    /// The producer or HTTP client.
    pub node: Selector,
    /// From 2 to 1000.
    pub factor: u32,
}

impl Disturbance for kind::Burst {
    type Fields = Burst;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Process,
        length: Length::Lasts,
        on_sockets: Err("only simulated load can be changed"),
    };

    fn parts(it: &mut Burst) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
