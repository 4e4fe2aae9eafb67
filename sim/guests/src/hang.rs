//! A moment at which a program hangs, or may hang. Its stacks then show where.

use serde::{Deserialize, Serialize};
use trial_model::units::NodeId;

/// A program that does not go on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hang {
    /// Its node.
    pub node: NodeId,
    /// The name of that node.
    pub program: String,
    /// The simulated time, in nanoseconds.
    pub at: u64,
    /// What was seen from outside.
    pub symptom: HangSymptom,
    /// Its main frames, as lines of a report. Empty unless they were taken.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stacks: Vec<String>,
}

/// The sign of a hang, from the surest on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HangSymptom {
    /// It computes for longer than `computes`.
    EndlessLoop,
    /// `verify` has not ended in time.
    NeverEnds,
    /// It is killed after SIGTERM.
    IgnoresSigterm,
    /// A finding about its client names this moment.
    Finding,
    /// It still runs at the end, but has long neither produced nor fetched.
    Silent,
}

impl HangSymptom {
    /// Whether it is a hang also in a run that passes.
    pub fn is_sure(self) -> bool {
        self <= HangSymptom::IgnoresSigterm
    }
}
