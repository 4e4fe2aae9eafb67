//! How many runs of a campaign were branches, and why the others were not.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use trial_model::printable::printable;
use trial_sim::simulate::branches::RunStart;

/// Why a run between two families starts afresh. Every longer campaign has such runs.
pub(crate) const TESTS_THE_START: &str = "some runs test the start itself";

/// How the runs with programs or Apache Kafka began.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunStarts {
    /// How many were forks of a shared start.
    pub branches: u64,
    /// How many had a start of their own, by reason.
    pub fresh: BTreeMap<String, u64>,
}

impl RunStarts {
    /// Whether no run had real processes.
    pub fn is_empty(&self) -> bool {
        self.branches == 0 && self.fresh.is_empty()
    }

    /// Counts a run.
    pub fn count(&mut self, start: &RunStart) {
        match start {
            RunStart::Branch => self.branches += 1,
            RunStart::Fresh(why) => *self.fresh.entry(why.clone()).or_default() += 1,
        }
    }

    /// Adds the runs of another shard.
    pub fn add(&mut self, other: &RunStarts) {
        self.branches += other.branches;
        for (why, runs) in &other.fresh {
            *self.fresh.entry(why.clone()).or_default() += runs;
        }
    }

    /// `15 of 16 runs branched off a shared start; 1 did not: ...`. `None` if all runs have branched that should.
    pub fn sentence(&self) -> Option<String> {
        let all = self.branches + self.fresh.values().sum::<u64>();
        let fresh = self.fresh.iter().map(|(why, runs)| format!("; {runs} did not: {}", printable(why)));
        (all > 1 && self.fresh.keys().any(|why| why != TESTS_THE_START)).then(|| {
            format!("{} of {all} runs branched off a shared start{}", self.branches, String::from_iter(fresh))
        })
    }
}
