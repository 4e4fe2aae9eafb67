//! `limit_bandwidth`: limits the network bandwidth of machines.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, kind};
use crate::{names::Selector, values::Bandwidth};

/// The network bandwidth of a machine. All its connections share it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LimitBandwidth {
    /// The node or nodes, such as `"all:brokers"`. Each machine has the whole bandwidth.
    pub node: Selector,
    /// The limit, such as `"1Gbit/s"`.
    pub bandwidth: Bandwidth,
    /// `"in"` or `"out"`. Default: each direction has this limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub direction: Option<Direction>,
}

/// A direction of a machine's traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// What the machine receives.
    In,
    /// What the machine sends.
    Out,
}

impl Direction {
    /// `inbound` or `outbound`.
    pub const fn adjective(self) -> &'static str {
        match self {
            Direction::In => "inbound",
            Direction::Out => "outbound",
        }
    }
}

impl LimitBandwidth {
    /// The directions that have the limit.
    pub fn directions(&self) -> Vec<Direction> {
        self.direction.map_or(vec![Direction::In, Direction::Out], |it| vec![it])
    }
}

impl Disturbance for kind::LimitBandwidth {
    type Fields = LimitBandwidth;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Network,
        length: Length::Lasts,
        on_sockets: Err("the bandwidth of the real network cannot be limited"),
    };

    fn parts(it: &mut LimitBandwidth) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
