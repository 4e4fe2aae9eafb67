//! `trial museum gate`: shows for each check that it can fail, by running a scenario that must violate it.

use std::{collections::BTreeSet, fs, path::PathBuf, time::Duration};

use clap::Args;
use serde_json::{Value, json};
use trial_sim::{Engine, Scenario, check::CheckInfo};

use super::{
    Common, Exit, Format, Output, input, interrupt,
    reports::{self, Findings},
};
use crate::{
    museum::gate::{self, WitnessProblem, WitnessResult},
    report::{
        test_report::{Outcome, TestCase, TestReport},
        words::{Column, counted, table_row},
    },
    scenario::values::{CheckName, Seed},
    shown::ShowPath,
};

const COLUMNS: [Column; 5] =
    [Column::Left(36), Column::Left(40), Column::Right(18), Column::Right(10), Column::Left(0)];

#[derive(Args)]
pub struct Gate {
    /// Directory of the witnesses: one scenario per check that must violate it.
    #[arg(default_value = "scenarios/gate")]
    dir: PathBuf,
    /// Switch this check off; the command must then fail (`trial list checks`).
    #[arg(long, value_name = "CHECK", value_parser = input::check_name)]
    without_check: Vec<CheckName>,
}

pub fn main(it: &Gate, common: &Common, output: &mut Output) -> Exit {
    match run(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

fn run(it: &Gate, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let witnesses = read(it, common, output)?;
    let without: BTreeSet<&str> = it.without_check.iter().map(|check| check.0).collect();
    interrupt::listen();
    if common.format == Format::Human && !common.quiet {
        output.say(&table_row(&COLUMNS, ["check", "bug", "seed", "found at", "ok"]));
    }
    let (mut failed, mut took) = (Vec::new(), Duration::ZERO);
    let (mut documents, mut cases) = (Vec::new(), Vec::new());
    for (check, scenario) in &witnesses {
        let shown = gate::show(scenario, *check, Engine::Direct, &without);
        took += shown.took;
        if shown.wrong.is_some() {
            failed.push(check.name);
        }
        let document = document(*check, scenario, &shown);
        match common.format {
            Format::Human if !common.quiet => output.say(&row(*check, scenario, &shown)),
            Format::Jsonl => output.document(Format::Jsonl, &document),
            _ => {}
        }
        documents.push(document);
        cases.push(match &shown.wrong {
            None => TestCase::passed(check.name),
            Some(problem) => TestCase::of(check.name, Outcome::Failed, told(problem, &shown)),
        });
        if interrupt::interrupted() {
            return Ok(Exit::Interrupted);
        }
    }
    let seen = witnesses.iter().map(|(check, _)| check.name).collect();
    let missing = gate::without_witness(&seen);
    if common.format == Format::Json {
        output.documents(Format::Json, &documents);
    }
    cases.extend(missing.iter().map(|name| TestCase::of(*name, Outcome::Failed, "it has no witness")));
    let tests = TestReport::of("trial museum gate", "checks", cases);
    let written = reports::write_verdict(common, &Findings { tests, document: documents.into() }, output);
    if common.format == Format::Human {
        output.say(&format!(
            "{} of {} found their violation, in {}.{} s\n",
            witnesses.len() - failed.len(),
            counted(witnesses.len() + missing.len(), "check"),
            took.as_secs(),
            took.subsec_millis() / 100
        ));
    }
    let mut why = Vec::new();
    if !failed.is_empty() {
        why.push(format!("checks that did not find the violation of their witness: {}", failed.join(", ")));
    }
    if !missing.is_empty() {
        why.push(format!("checks without a witness in {}: {}", it.dir.shown(), missing.join(", ")));
    }
    Ok(if why.is_empty() { Exit::Ok.or(written) } else { output.fail(Exit::Failed, &why.join("\n")) })
}

/// Reads the witnesses, sorted by file name. Refuses a second witness for the same check.
fn read(it: &Gate, common: &Common, output: &mut Output) -> Result<Vec<(CheckInfo, Scenario)>, Exit> {
    let files = input::scenarios(std::slice::from_ref(&it.dir));
    let files = files.map_err(|why| output.fail(Exit::Usage, &why))?;
    let mut witnesses: Vec<(CheckInfo, Scenario)> = Vec::new();
    for file in files {
        let input::LoadedScenario { source, mut scenario } = input::load(&file, &[], output)?;
        // Without a checkout, the witnesses' program has to be unpacked.
        if source.file.is_none() && scenario.starts_commands() {
            let folder = common.out.join("gate");
            let client = folder.join("client.py");
            let written = fs::create_dir_all(&folder)
                .and_then(|()| fs::write(&client, trial_library::scenario::GATE_CLIENT));
            written.map_err(|error| {
                output.fail(Exit::Usage, &format!("{} cannot be written: {error}", client.shown()))
            })?;
            scenario.anchor_folder(&client);
        }
        let check = gate::check_of(&scenario).and_then(|check| {
            let twice = witnesses.iter().any(|(other, _)| other.name == check.name);
            if twice {
                Err(format!("another file is already the witness for {}", check.name))
            } else {
                Ok(check)
            }
        });
        let check = check.map_err(|why| output.fail(Exit::Usage, &format!("{}: {why}", file.shown())))?;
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

fn document(check: CheckInfo, scenario: &Scenario, shown: &WitnessResult) -> Value {
    let wrong = shown.wrong.as_ref().map(|wrong| match wrong {
        WitnessProblem::Silent => "silent".to_string(),
        WitnessProblem::OtherDecision => "other decision".to_string(),
        WitnessProblem::Anyway(other) => format!("anyway: {}", other.check),
    });
    json!({
        "check": check.name,
        "plant": scenario.plant,
        "seed": scenario.seed.unwrap_or(Seed(1)),
        "at": shown.fired.as_ref().map(|fired| fired.at.0),
        "headline": shown.fired.as_ref().map(|fired| &fired.headline),
        "others": shown.others,
        "wrong": wrong,
        "ok": shown.wrong.is_none(),
        "took_ms": u64::try_from(shown.took.as_millis()).unwrap_or(u64::MAX),
    })
}
