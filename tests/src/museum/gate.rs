//! The gate: shows that every check and every requirement can fail.
//!
//! Each has a witness: a scenario in which it fails, by a planted bug or by more faults than Kafka tolerates.
//! A check that reports nothing for its witness no longer works.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant as RealTime},
};

use trial_library::{
    museum::story,
    scenario::{
        file::Expect,
        values::{CheckName, Seed},
    },
};
use trial_search::search::simulate;
use trial_sim::{
    Engine, Options, Run, Scenario,
    check::{self, CATALOGUE, CheckInfo, Violation},
    judge::require::REQUIREMENTS,
};

/// The result of running a witness.
#[derive(Clone, Debug)]
pub struct WitnessResult {
    /// The first violation that its check reported.
    pub fired: Option<Violation>,
    /// The other checks that reported a violation.
    pub others: BTreeSet<&'static str>,
    /// Why the witness proves nothing; `None` if the witness is valid.
    pub wrong: Option<WitnessProblem>,
    /// How long the two runs took.
    pub took: Duration,
}

/// Why a witness proves nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WitnessProblem {
    /// Its check reports no violation.
    Silent,
    /// It fails for another reason: the violation remains without the planted bugs, or without the faults if
    /// no bug is planted.
    Anyway(Violation),
    /// It fails after another wrong decision than that of its planted bug.
    OtherDecision,
}

/// The check that a scenario is a witness for, from `"expect": { "violates": CHECK }`.
///
/// Fails if the scenario's name differs from the check's, if it lists `properties`, which would switch other
/// checks off, or if it has neither a planted bug nor a fault.
pub fn check_of(scenario: &Scenario) -> Result<CheckInfo, String> {
    let [first, ..] = scenario.expect.violated() else {
        return Err("a witness must name its check: \"expect\": { \"violates\": CHECK }".into());
    };
    if !scenario.expect.violates(&scenario.name) {
        return Err(format!(
            "it is called `{}`, but is a witness for `{first}`: both names must be equal",
            scenario.name
        ));
    }
    let info = check::info(&scenario.name).ok_or_else(|| format!("`{first}` is a goal, not a check"))?;
    if scenario.properties.iter().any(|it| it.check != CheckName::SOMETIMES) {
        return Err("it names `properties`, but a witness must run all checks".into());
    }
    if scenario.plant.is_empty() && scenario.faults.is_empty() {
        return Err("it has neither a planted bug nor a fault, so it cannot fail".into());
    }
    Ok(info)
}

/// Runs a witness for `check`, and runs it again without its planted bugs. If the witness plants no bug, the second
/// run is without its faults. All checks run except those in `without`.
pub fn show(
    scenario: &Scenario,
    check: CheckInfo,
    engine: Engine,
    without: &BTreeSet<&'static str>,
) -> WitnessResult {
    let began = RealTime::now();
    let run = run(scenario, engine, without);
    let others = run.violations.iter().map(|it| it.check).filter(|it| *it != check.name).collect();
    let fired = run.violations.into_iter().find(|violation| violation.check == check.name);
    let anyway = || self::run(&innocent(scenario), engine, without).violations.into_iter().next();
    // Both engines make the same run, so one explanation is enough.
    let is_foreign = || match scenario.plant[..] {
        [bug] if engine == Engine::Direct && story(bug).is_some_and(|it| it.decision.is_some()) => {
            !super::owns::is_failure_of(bug.0, scenario, scenario.seed.unwrap_or(Seed(1)).0)
        }
        _ => false,
    };
    let wrong = match fired {
        None => Some(WitnessProblem::Silent),
        Some(_) => anyway()
            .map(WitnessProblem::Anyway)
            .or_else(|| is_foreign().then_some(WitnessProblem::OtherDecision)),
    };
    WitnessResult { fired, others, wrong, took: began.elapsed() }
}

fn run(scenario: &Scenario, engine: Engine, without: &BTreeSet<&'static str>) -> Run {
    let options = Options { engine, without: without.clone(), ..Options::default() };
    simulate(scenario, scenario.seed.unwrap_or(Seed(1)).0, options)
}

/// The witness without its planted bugs. If the witness plants no bug, the witness without its faults.
fn innocent(scenario: &Scenario) -> Scenario {
    let mut innocent = Scenario { expect: Expect::Pass, plant: Vec::new(), ..scenario.clone() };
    if scenario.plant.is_empty() {
        innocent.faults.clear();
    }
    innocent
}

/// The checks and requirements that are not in `seen`.
pub fn without_witness(seen: &BTreeSet<&'static str>) -> Vec<&'static str> {
    CATALOGUE.iter().chain(REQUIREMENTS).map(|info| info.name).filter(|name| !seen.contains(name)).collect()
}

#[cfg(test)]
mod tests {
    use trial_library::museum::witness_of;
    use trial_model::museum::Bug;

    #[test]
    fn a_bug_names_the_witness_that_plants_it() {
        let witness = "scenarios/gate/high_watermark_in_bounds.scenario.json";
        assert_eq!(witness_of(Bug::HwGoesBack).as_deref(), Some(witness));
        assert_eq!(witness_of(Bug::MinIsrPerNode), None, "the witness of its check plants another bug");
    }
}
