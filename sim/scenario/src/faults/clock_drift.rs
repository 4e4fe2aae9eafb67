//! `clock_drift`: lets the clocks run too fast or too slow.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::names::Selector;

/// Lets the clocks run too fast or too slow.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DriftClock {
    /// The node or nodes, such as `"any:broker"`.
    pub node: Selector,
    /// Drift in parts per million: 200 gains 200 microseconds a second, -200 loses them.
    pub ppm: i32,
}

impl Disturbance for kind::ClockDrift {
    type Fields = DriftClock;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Clock,
        length: Length::Lasts,
        on_sockets: Err("the machine's clock cannot be changed"),
    };

    fn parts(it: &mut DriftClock) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node)), ("ppm", Part::Drift(&mut it.ppm))]
    }
}
