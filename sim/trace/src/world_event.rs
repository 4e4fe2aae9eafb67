//! Events that happen to nodes from outside, and phases of the run. The nodes cannot report these themselves.

use serde::{Deserialize, Serialize};
use trial_model::{
    disk::FileName,
    event::HaltReason,
    units::{NodeId, NodeSet},
};

use crate::world::disk::DamageDone;

/// Why a process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stop {
    /// The process was killed. The operating system keeps running.
    Crash,
    /// The machine lost its power. Data that was not flushed may be lost.
    PowerLoss,
    /// The process ended itself.
    Halted(HaltReason),
}

/// A phase of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The programs start, and there is no load yet. Only a scenario that waits for its stack has this phase.
    Startup,
    /// Faults happen.
    Chaos,
    /// All faults have ended and all nodes run. The cluster recovers.
    Settle,
    /// New clients write to every partition and read all records.
    Audit,
}

/// A change of a node's process or disk, or of the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WorldEvent {
    /// A process started.
    NodeStarted {
        /// The node.
        node: NodeId,
    },
    /// A process ended.
    NodeStopped {
        /// The node.
        node: NodeId,
        /// Why it ended.
        how: Stop,
        /// Whether its disk was replaced by an empty one.
        lost_disk: bool,
    },
    /// A process was paused.
    Paused {
        /// The node.
        node: NodeId,
    },
    /// A paused process continues.
    Resumed {
        /// The node.
        node: NodeId,
    },
    /// A disk may return other data than was written: a file is damaged, or flushes are acknowledged without being done.
    DiskDamaged {
        /// The node with the disk.
        node: NodeId,
        /// The file and the position of the byte that changed. `None` if no byte has changed yet.
        hit: Option<(FileName, u64)>,
        /// What is wrong with the file, if that is known exactly. Then all other files are as they were written.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        done: Option<DamageDone>,
    },
    /// A fault began.
    FaultBegan {
        /// The fault's id in the scenario.
        id: String,
        /// The nodes that the fault hits. `None` if they are not known: the fault may hit all nodes.
        nodes: Option<NodeSet>,
    },
    /// A fault ended.
    FaultEnded {
        /// The fault's id in the scenario.
        id: String,
    },
    /// A phase of the run began.
    PhaseBegan(Phase),
}
