//! What is known of a fault once it has happened.

use trial_model::{time::Instant, units::NodeSet};

/// A fault that happened in a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultRecord {
    /// The fault's id in the scenario.
    pub id: String,
    /// When it began.
    pub at: Instant,
    /// When it ended. `None` if it was still active at the end of the run, and for faults that happen at once, such as
    /// a crash. The restart after a crash is not its end.
    pub ended: Option<Instant>,
    /// The fault and the nodes that it hit, in words: `pause broker-3`.
    pub what: String,
    /// Whether it hit a node or a link. A fault on `leader:orders-0` hits nothing while the partition has no leader.
    pub hit: bool,
    /// The groups of nodes that a cut parts. Empty for other faults.
    pub sides: Vec<NodeSet>,
    /// The two ends of the links that another fault of the network hits, such as `slow_link`.
    pub ends: Vec<NodeSet>,
}
