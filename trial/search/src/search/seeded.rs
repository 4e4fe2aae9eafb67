//! Runs any scenario with a seed.
//!
//! The faults of `explore` depend on a run that learns what the programs do. The simulator and `trial_library` cannot draw
//! them, so they get a scenario that is [`planned`].

use std::borrow::Cow;

use trial_sim::{Options, Run, Scenario, world::director::nemesis};

use super::explore::planner;

/// Runs a scenario with a seed, as [`trial_sim::simulate()`] does, but also one with `explore`.
///
/// The first call for a scenario with `explore` costs one more run, which learns what its programs do.
pub fn simulate(scenario: &Scenario, seed: u64, options: Options) -> Run {
    trial_sim::simulate(&planned(scenario, seed), seed, options)
}

/// The scenario with the faults that `explore` draws for `seed`. Any other scenario stays as it is.
pub fn planned(scenario: &Scenario, seed: u64) -> Cow<'_, Scenario> {
    match scenario.explores() {
        true => Cow::Owned(planner::written_out(scenario, seed)),
        false => Cow::Borrowed(scenario),
    }
}

/// The scenario with the times and the faults that `seed` draws, and without `nemesis`.
pub fn written_out(scenario: &Scenario, seed: u64) -> Scenario {
    nemesis::written_out(&planned(scenario, seed), seed)
}
