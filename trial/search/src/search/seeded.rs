//! Runs any scenario with a seed.
//!
//! The faults of `explore` depend on a run that learns what the programs do. The simulator and `trial_library` cannot draw
//! them, so they get a scenario that is [`planned`].

use std::{borrow::Cow, time::Duration};

use trial_sim::{
    Options, Run, Scenario,
    family::{self, SMALL_FAMILY},
    nth_seed,
    world::director::nemesis,
};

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

/// A seed and the others with which scenarios are compared. With real processes, all but the first few come in families that
/// share their start.
#[derive(Clone, Copy, Debug)]
pub struct OtherSeeds {
    first: u64,
    shared: Option<Duration>,
}

impl OtherSeeds {
    /// The same seeds serve all of `scenarios`.
    pub fn of(scenarios: &[Scenario], first: u64) -> OtherSeeds {
        OtherSeeds { first, shared: scenarios.iter().map(|it| family::shared_start(it).ok()).min().flatten() }
    }

    /// Whether there are families. Each begins at a multiple of [`SMALL_FAMILY`].
    pub fn share_starts(self) -> bool {
        self.shared.is_some()
    }

    /// The seed with this number, from 0.
    pub fn get(self, nth: u64) -> u64 {
        match self.shared {
            _ if nth == 0 => self.first,
            Some(time) if nth >= SMALL_FAMILY => family::seed_in_small_families(self.first, nth, time),
            _ => nth_seed(self.first, nth),
        }
    }
}
