//! Counts the faults of a campaign that have hit a node or a link.

use std::{
    collections::HashSet,
    hash::{DefaultHasher, Hash, Hasher},
};

use trial_sim::{
    Run,
    family::{limb_seed, shared_rounds},
};

use crate::search::fuzz::FinishedRun;

/// A hash for each fault of a run that has hit. Runs have the same hash for the same fault at the same instant.
pub(crate) fn of_run(run: &Run) -> Vec<u64> {
    run.faults.iter().filter(|it| it.hit).map(|it| hash((&it.id, it.at.0, &it.what))).collect()
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// The runs of a limb have the same first rounds. A fault of those counts once, whichever run ends first.
#[derive(Default)]
pub struct FaultHits {
    /// The number of faults.
    pub count: u64,
    /// Those that runs of limbs have had.
    of_limbs: HashSet<u64>,
}

impl FaultHits {
    /// Adds the faults of a run.
    pub fn add(&mut self, run: &FinishedRun) {
        let has_limb = run.scenario.has_families() && shared_rounds(run.seed) > 0;
        let limb = (&run.scenario.name, limb_seed(run.seed));
        let new = run.hits.iter().filter(|hit| !has_limb || self.of_limbs.insert(hash((limb, hit))));
        self.count += new.count() as u64;
    }
}
