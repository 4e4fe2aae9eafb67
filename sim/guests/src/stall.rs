//! A stall of a program's thread, which the fault `preempt` has caused.

use serde::{Deserialize, Serialize};
use trial_scenario::faults::preempt::StallPoint;

/// One thread stands while the others go on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stall {
    /// The name of its node.
    pub program: String,
    /// The simulated time, in nanoseconds.
    pub at: u64,
    /// In nanoseconds.
    pub length: u64,
    /// Where the thread stands.
    pub point: StallPoint,
    /// Whether its fault names that point. Otherwise it is one of many random stalls.
    pub is_only: bool,
    /// The thread's frames, as lines of a report. Empty unless they were taken.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stack: Vec<String>,
}

/// How a program uses threads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadUsage {
    /// Whether it has started a thread.
    pub has_several: bool,
    /// Whether several threads take turns at the same output.
    pub has_workers: bool,
    /// Whether several threads take turns at the same socket call. Those of a Kafka client do so, too.
    pub has_socket_workers: bool,
    /// Whether it has Go's runtime.
    pub has_goroutines: bool,
}
