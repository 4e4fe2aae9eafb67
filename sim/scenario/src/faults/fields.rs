//! Fields that several faults share.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    names::Selector,
    values::{Shift, Spread},
};

/// A node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OnNode {
    /// The node or nodes, such as `"leader:orders-0"`.
    pub node: Selector,
}

/// Slows something down on a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SlowNode {
    /// The node or nodes, such as `"any:broker"`.
    pub node: Selector,
    /// Additional time for each operation, such as `"50ms"`.
    pub by: Spread,
}

/// Moves the wall clock.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShiftClock {
    /// The node or nodes, such as `"any:broker"`.
    pub node: Selector,
    /// How far: `"30s"` forward, `"-30s"` back.
    pub by: Shift,
}
