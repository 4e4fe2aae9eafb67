//! Does a failure still occur?
//!
//! A change of the code changes the trace of a run, so the seed of a repro may miss the failure by chance. Other seeds then
//! decide.

use trial_model::{museum::Museum, printable::printable};
use trial_sim::nth_seed;

use super::list::{FailureList, State, kind_in};
use crate::search::planned;
use crate::{
    explain::Case,
    scenario::{
        self, Scenario,
        file::{Expect, Requirement},
        values::{BugName, Seed},
    },
};
use trial_sim::judge::require::Required;

/// At least this many seeds are tried.
const FEWEST: u64 = 20;
/// With how many seeds a failure is looked for whose strength is not known.
const UNKNOWN: u64 = 200;
/// At most this many seeds are tried.
const MOST: u64 = 5_000;

/// The number of seeds that miss a failure only once in a hundred times. `strength` says with how many other seeds it has
/// failed, and how many were tried.
pub fn enough_seeds(strength: Option<(u64, u64)>) -> u64 {
    let Some((fails, of)) = strength.filter(|(_, of)| *of > 0) else { return UNKNOWN };
    // A failure that no other seed has shown is rarer than one in that many.
    let share = fails.max(1) as f64 / (of + 1) as f64;
    let enough = (0.01_f64.ln() / (1.0 - share).ln()).ceil();
    (enough as u64).clamp(FEWEST, MOST)
}

/// An estimate of the strength if shrinking has not measured it: `times` of a scenario's `runs` have shown the failure.
/// `None` for a rare failure, whose repro is much stronger than its scenario.
pub(crate) fn strength_in_campaign(times: u64, runs: u64) -> Option<[u64; 2]> {
    // The run of the repro itself does not count.
    let (fails, of) = (times.checked_sub(1)?, runs.checked_sub(1)?);
    ((1..=of).contains(&fails) && enough_seeds(Some((fails, of))) < UNKNOWN).then_some([fails, of])
}

/// The strength that a repro names.
pub fn strength_of(scenario: &Scenario) -> Option<(u64, u64)> {
    let [fails, of] = scenario.origin.as_ref()?.strength?;
    Some((fails, of))
}

/// The repro as the present program has to pass it: without the bugs that were planted when it was found, and without goals
/// and excuses that only the whole scenario reaches. That of a broken requirement gets the present settings of its scenario.
pub fn as_regression(scenario: &Scenario) -> Scenario {
    let mut regression = on_present_scenario(scenario).unwrap_or_else(|why| {
        eprintln!("note: the repro of {} runs with its own settings: {}", scenario.name, printable(&why));
        scenario.clone()
    });
    regression.plant.clear();
    if regression.expect.violated().is_empty() {
        regression.expect = Expect::Pass;
    }
    regression.properties.retain(|property| property.event.is_none());
    regression
}

/// The faults and the seed of a repro, on top of the scenario in which it has broken a requirement.
fn on_present_scenario(repro: &Scenario) -> Result<Scenario, String> {
    let Some(file) = repro.origin.as_ref().and_then(|it| it.of.as_ref()) else { return Ok(repro.clone()) };
    let here = std::env::current_dir().unwrap_or_default();
    let found = here.ancestors().map(|dir| dir.join(file)).find(|it| it.is_file());
    let present = scenario::open(found.ok_or_else(|| format!("there is no {file}"))?);
    let mut present = present.map_err(|_| format!("{file} has a mistake; `trial check` shows it"))?;
    // One of the command line is only in the repro. The scenario's own limit goes first.
    let is_new = |it: &&Requirement| present.require.iter().all(|own| own.info().name != it.info().name);
    let more: Vec<Requirement> = repro.require.iter().filter(is_new).cloned().collect();
    present.require.extend(more);
    if present.explores() {
        crate::search::explore::planner::adopt_workload(&mut present, repro);
    }
    present.phases.chaos = present.phases.chaos.max(repro.phases.chaos);
    let Scenario { name, seed, faults, origin, expect, .. } = repro.clone();
    let joined = Scenario { name, seed, faults, origin, expect, nemesis: None, ..present };
    // The scenario may have lost a node that a fault names.
    let fits = scenario::load(&serde_json::to_string(&joined).unwrap_or_default(), &[]).is_ok();
    fits.then_some(joined).ok_or_else(|| format!("its faults do not fit {file} any more"))
}

/// A past failure, and the program that runs it.
#[derive(Clone, Copy)]
pub struct Rerun<'a> {
    /// The name of the failure.
    pub name: &'a str,
    /// Its repro: see [`as_regression`].
    pub regression: &'a Scenario,
    /// The bugs that stand for those of the program.
    pub planted: Museum,
    /// All failures of the repository.
    pub kept: &'a FailureList,
}

impl Rerun<'_> {
    /// Whether a run that has failed shows only other failures, which are open. `noticed` is its first violation.
    pub fn shows_only_others(self, seed: Seed, noticed: Option<String>) -> bool {
        if self.kept.in_state(State::Open).all(|it| it.name == self.name) {
            return false;
        }
        let scenario =
            Scenario { plant: self.planted.bugs().map(BugName).collect(), ..self.regression.clone() };
        let Some((_, cause, later)) = Case::with_causes(&planned(&scenario, seed.0), seed.0) else {
            return false;
        };
        let own =
            later.into_iter().filter(|it| !it.follows).map(|it| (it.cause, Some(it.signature.to_string())));
        let mut all = own.chain([(cause, noticed)]);
        all.all(|(cause, noticed)| {
            let check = noticed.as_deref().map(trial_library::bucket::check_of).unwrap_or_default();
            let (kind, noticed) = (kind_in(check, &cause, &scenario), noticed.into_iter().collect());
            [cause, kind].iter().any(|it| self.kept.is_open_beside(self.name, it, &noticed))
        })
    }
}

/// The seeds with which a repro is tried. The first is its own.
pub fn seed_at(scenario: &Scenario, index: u64) -> Seed {
    let own = scenario.seed.unwrap_or(Seed(1));
    if index == 0 { own } else { Seed(nth_seed(own.0, index)) }
}

/// The first seed with which a failure still occurs, and how many were tried. `fails` runs the scenario with a seed.
pub fn find(
    scenario: &Scenario,
    seeds: u64,
    mut fails: impl FnMut(Seed) -> Option<bool>,
) -> Option<(Option<Seed>, u64)> {
    for index in 0..seeds {
        let seed = seed_at(scenario, index);
        if fails(seed)? {
            return Some((Some(seed), index + 1));
        }
    }
    Some((None, seeds))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rare_failure_needs_more_seeds() {
        assert_eq!(enough_seeds(Some((50, 50))), 20);
        assert_eq!(enough_seeds(Some((12, 50))), 20);
        assert_eq!(enough_seeds(Some((1, 50))), 233);
        assert_eq!(enough_seeds(Some((0, 1_000))), 4_608);
        assert_eq!(enough_seeds(None), UNKNOWN);
    }
}
