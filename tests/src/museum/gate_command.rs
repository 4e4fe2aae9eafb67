//! `cargo museum gate`: shows for each check that it can fail, by running a scenario that must violate it.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

use clap::Args;
use trial_library::{
    exit::Exit,
    names::check_name,
    report::words::{Column, counted, table_row},
    scenario::{
        self, named,
        values::{CheckName, Seed},
    },
    shown::ShowPath,
};
use trial_sim::{Engine, Scenario, check::CheckInfo};

use super::{
    ToolError,
    gate::{self, WitnessProblem, WitnessResult},
};

const COLUMNS: [Column; 5] =
    [Column::Left(36), Column::Left(40), Column::Right(18), Column::Right(10), Column::Left(0)];

#[derive(Args)]
pub struct Gate {
    /// Directory of the witnesses: one scenario per check that must violate it.
    #[arg(default_value = "scenarios/gate")]
    dir: PathBuf,
    /// Switch this check off; the command must then fail (`trial list checks`).
    #[arg(long, value_name = "CHECK", value_parser = check_name)]
    without_check: Vec<CheckName>,
}

pub(super) fn main(it: &Gate) -> Result<(), ToolError> {
    let witnesses = read(it)?;
    let without: BTreeSet<&str> = it.without_check.iter().map(|check| check.0).collect();
    print!("{}", table_row(&COLUMNS, ["check", "bug", "seed", "found at", "ok"]));
    let (mut failed, mut took) = (Vec::new(), Duration::ZERO);
    for (check, scenario) in &witnesses {
        let shown = gate::show(scenario, *check, Engine::Direct, &without);
        took += shown.took;
        if shown.wrong.is_some() {
            failed.push(check.name);
        }
        print!("{}", row(*check, scenario, &shown));
    }
    let seen = witnesses.iter().map(|(check, _)| check.name).collect();
    let missing = gate::without_witness(&seen);
    println!(
        "{} of {} found their violation, in {:.1} s",
        witnesses.len() - failed.len(),
        counted(witnesses.len() + missing.len(), "check"),
        took.as_secs_f64()
    );
    let mut why = Vec::new();
    if !failed.is_empty() {
        why.push(format!("checks that did not find the violation of their witness: {}", failed.join(", ")));
    }
    if !missing.is_empty() {
        why.push(format!("checks without a witness in {}: {}", it.dir.shown(), missing.join(", ")));
    }
    if why.is_empty() { Ok(()) } else { Err(ToolError { exit: Exit::Failed, why: why.join("\n") }) }
}

/// Reads the witnesses, sorted by file name. Refuses a second witness for the same check.
fn read(it: &Gate) -> Result<Vec<(CheckInfo, Scenario)>, String> {
    let files = named::files_below(&it.dir)?;
    if files.is_empty() {
        return Err(format!("{} contains no *.scenario.json files", it.dir.shown()));
    }
    let mut witnesses: Vec<(CheckInfo, Scenario)> = Vec::new();
    for file in files {
        let scenario = scenario::open(&file).map_err(|why| why.to_string())?;
        let check = gate::check_of(&scenario).and_then(|check| {
            let twice = witnesses.iter().any(|(other, _)| other.name == check.name);
            if twice {
                Err(format!("another file is already the witness for {}", check.name))
            } else {
                Ok(check)
            }
        });
        let check = check.map_err(|why| format!("{}: {why}", file.shown()))?;
        witnesses.push((check, scenario));
    }
    Ok(witnesses)
}

fn row(check: CheckInfo, scenario: &Scenario, shown: &WitnessResult) -> String {
    let bugs: Vec<String> = scenario.plant.iter().map(ToString::to_string).collect();
    let bugs = if bugs.is_empty() { "none, only faults".to_string() } else { bugs.join(", ") };
    let at = shown.fired.as_ref().map_or("-".to_string(), |fired| format!("{}s", fired.at));
    let seed = scenario.seed.unwrap_or(Seed(1)).to_string();
    let ok = shown.wrong.as_ref().map_or("ok".into(), |problem| told(problem, shown));
    table_row(&COLUMNS, [check.name, &bugs, &seed, &at, &ok])
}

/// What is wrong with a witness.
fn told(problem: &WitnessProblem, shown: &WitnessResult) -> String {
    match problem {
        WitnessProblem::Silent if shown.others.is_empty() => "MISSING: no check is violated".to_string(),
        WitnessProblem::Silent => {
            let others: Vec<&str> = shown.others.iter().copied().collect();
            format!("MISSING: only {} is violated", others.join(", "))
        }
        WitnessProblem::OtherDecision => {
            "NOT THE CAUSE: the wrong decision is not that of the planted bug".into()
        }
        WitnessProblem::Anyway(other) => {
            format!("NOT THE CAUSE: {} is also violated without the planted bug or faults", other.check)
        }
    }
}
