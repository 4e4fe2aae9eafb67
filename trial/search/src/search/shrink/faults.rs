//! Shrinking pass: removes faults.

use trial_sim::{Scenario, nth_seed};

use super::{ddmin::ddmin, mend, shrinker::Shrinker};
use crate::scenario::{file::Fault, values::Seed};

/// With more faults than this, a scenario is hard to read, and more seeds are tried to remove some.
pub const MANY: usize = 4;

/// How many runs the search under other seeds may take.
const RESEEDED: u64 = 400;

/// Removes every fault that the failure does not need under the scenario's seed.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    let base = now.clone();
    ddmin(&base.faults, |part| shrinker.adopt(now, with(&base, part)));
}

/// Removes faults with the help of other seeds. Under one seed a rare timing may need seven faults, under
/// another only two.
pub fn with_other_seeds(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    let base = now.clone();
    let tried: u64 = if base.faults.len() > MANY { 24 } else { 8 };
    if base.faults.len() < 2 {
        return;
    }
    let seeds = other_seeds(&base, tried);
    let enough = shrinker.runs() + RESEEDED;
    ddmin(&base.faults, |part| {
        // An empty list was already tried under the scenario's own seed.
        let fewer = with(&base, part);
        !part.is_empty()
            && shrinker.runs() < enough
            && seeds.iter().any(|seed| shrinker.adopt(now, Scenario { seed: Some(*seed), ..fewer.clone() }))
    });
}

/// Seeds for candidates. They are different from those that measure the strength.
pub fn other_seeds(scenario: &Scenario, count: u64) -> Vec<Seed> {
    (1..=count).map(|nth| Seed(nth_seed(scenario.seed.unwrap_or(Seed(1)).0, 1_000 + nth))).collect()
}

fn with(scenario: &Scenario, faults: &[Fault]) -> Scenario {
    let mut candidate = Scenario { faults: faults.to_vec(), ..scenario.clone() };
    mend::drop_dangling(&mut candidate);
    candidate
}
