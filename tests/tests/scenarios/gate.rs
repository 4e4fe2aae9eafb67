//! Every check and requirement can fail, and the gate notices one that no longer works.
//!
//! Each has a witness in `scenarios/gate/`, a scenario in which it fails. Both engines must
//! report the same violation. With that one check switched off, the gate must fail. With SASL_SSL, the witness
//! must still fail its check.

use std::{collections::BTreeSet, fs, path::Path, process::Command};

use libtest_mimic::{Failed, Trial};
use serde_json::json;
use trial::{Engine, Options, Scenario, Scheduling, scenario::Change};
use trial_sim::{
    check::{self, CATALOGUE, Need},
    require::REQUIREMENTS,
};
use trial_tests::{
    has_second_engine, load,
    museum::gate::{self, WitnessProblem},
    root, scenario_files, searched, seed_of,
};

const OTHER_SEEDS: u64 = 3;

pub fn tests() -> Vec<Trial> {
    let mut trials: Vec<Trial> = CATALOGUE
        .iter()
        .chain(REQUIREMENTS)
        .map(|info| {
            Trial::test(format!("gate/{}", info.name), || witness(info.name))
                .with_ignored_flag(lacks_programs(info.name))
        })
        .collect();
    for info in CATALOGUE.iter().chain(REQUIREMENTS).filter(|info| !lacks_programs(info.name)) {
        // Checks of a process are the ones that handshakes could blind.
        let is_sampled = has_second_engine(info.name) && check::needs(info.name).has(Need::Processes);
        if (is_sampled || info.name == "sends_get_outcomes" || searched(0, 1) == 1)
            && let Some(scenario) = with_security(info.name)
        {
            trials.push(Trial::test(format!("gate/sasl_ssl/{}", info.name), move || still_fails(&scenario)));
        }
    }
    trials.push(Trial::test("gate/every_file_is_a_witness", every_file_is_a_witness));
    trials.push(Trial::test("gate/the_command_names_missing_checks", the_command_names_missing_checks));
    trials.push(Trial::test(
        "gate/the_command_refuses_invalid_witnesses",
        the_command_refuses_invalid_witnesses,
    ));
    trials
}

/// Whether the witness has a program, and this system cannot run it.
fn lacks_programs(check: &str) -> bool {
    let path = root().join(format!("scenarios/gate/{check}.scenario.json"));
    !cfg!(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))
        && path.is_file()
        && load(&path).starts_commands()
}

fn witness(check: &'static str) -> Result<(), Failed> {
    let path = root().join(format!("scenarios/gate/{check}.scenario.json"));
    if !path.is_file() {
        return Err(format!("nothing shows that {check} can fail: there is no {}", path.display()).into());
    }
    let mut scenario = load(&path);
    scenario.anchor_folder(&path);
    let info = gate::check_of(&scenario)?;
    let shown = gate::show(&scenario, info, Engine::Direct, &BTreeSet::new());
    match shown.wrong {
        None => {}
        Some(WitnessProblem::Silent) => {
            return Err(format!("{check} says nothing; {:?}", shown.others).into());
        }
        Some(WitnessProblem::OtherDecision) => return Err("the wrong decision is not that of the bug".into()),
        Some(WitnessProblem::Anyway(other)) => {
            return Err(format!("violated also without the bug: {}: {}", other.check, other.headline).into());
        }
    }
    if has_second_engine(check) {
        let options = Options { engine: Engine::Tasks(Scheduling::default()), ..Options::default() };
        let other = trial::simulate(&scenario, seed_of(&scenario), options);
        let first = other.violations.iter().find(|violation| violation.check == check);
        if first.map(|it| &it.headline) != shown.fired.as_ref().map(|it| &it.headline) {
            return Err(format!("the engines differ: {first:?} and {:?}", shown.fired).into());
        }
    }
    // The gate must notice the missing check.
    let blind = gate::show(&scenario, info, Engine::Direct, &BTreeSet::from([check]));
    match blind.wrong {
        Some(WitnessProblem::Silent) => Ok(()),
        _ => Err(format!("{check} is switched off and speaks").into()),
    }
}

/// The witness with SASL_SSL. `None` if its cluster cannot have that, or has security of its own. Also if its program speaks to
/// the brokers, which it does in plain text.
fn with_security(check: &str) -> Option<Scenario> {
    let path = root().join(format!("scenarios/gate/{check}.scenario.json"));
    let text = fs::read_to_string(&path).ok()?;
    let security = Change {
        path: vec!["topology".into(), "security".into()],
        value: json!({ "clients": { "protocol": "SASL_SSL", "mechanism": "SCRAM-SHA-512" } }),
    };
    let mut scenario = trial::scenario::load(&text, &[security]).ok()?;
    scenario.anchor_folder(&path);
    let is_plain =
        scenario.starts_commands() && check::needs(check).has(Need::Frames) && !scenario.has_input();
    (load(&path).topology.security.is_none() && !is_plain).then_some(scenario)
}

/// Handshakes shift the times of a run, so a race may need another seed.
fn still_fails(scenario: &Scenario) -> Result<(), Failed> {
    let own = seed_of(scenario);
    let mut seeds = [own].into_iter().chain((0..OTHER_SEEDS).map(|nth| trial::nth_seed(own, nth)));
    let fails = |seed| {
        trial::simulate(scenario, seed, Options::default())
            .violations
            .iter()
            .any(|it| it.check == scenario.name)
    };
    if seeds.any(fails) {
        Ok(())
    } else {
        Err(format!("{} says nothing with SASL_SSL", scenario.name).into())
    }
}

fn every_file_is_a_witness() -> Result<(), Failed> {
    for path in scenario_files("gate") {
        let scenario = load(&path);
        let info = gate::check_of(&scenario).map_err(|why| format!("{}: {why}", path.display()))?;
        let file = format!("{}.scenario.json", info.name);
        if path.file_name().is_none_or(|name| name.to_string_lossy() != file) {
            return Err(format!("{} is not called {file}", path.display()).into());
        }
        if scenario.about.as_ref().is_none_or(|about| about.len() < 60) {
            return Err(format!("{} does not say what it shows", path.display()).into());
        }
        let (_, end) = scenario.ends();
        if end.as_secs() > 75 {
            return Err(format!("{} takes {} s", path.display(), end.as_secs()).into());
        }
    }
    Ok(())
}

/// Runs `cargo museum gate` on a directory with copies of some witnesses; returns exit code, stdout and
/// stderr.
fn command(name: &str, checks: &[&str], more: &[&str]) -> Result<(Option<i32>, String, String), Failed> {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("gate").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir)?;
    for check in checks {
        let file = format!("{check}.scenario.json");
        fs::copy(root().join("scenarios/gate").join(&file), dir.join(&file))?;
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_museum"));
    let output = command.arg("gate").arg(&dir).args(more).output()?;
    let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
    Ok((output.status.code(), text(output.stdout), text(output.stderr)))
}

fn the_command_names_missing_checks() -> Result<(), Failed> {
    let off = ["--without-check", "no_duplicates"];
    let (code, stdout, stderr) = command("missed", &["no_duplicates", "writes_complete"], &off)?;
    let row = |check: &str| stdout.lines().find(|line| line.starts_with(check)).unwrap_or_default();
    assert_eq!(code, Some(1), "{stdout}{stderr}");
    assert!(row("no_duplicates ").contains("MISSING"), "unexpected output:\n{stdout}");
    assert!(row("writes_complete ").ends_with("  ok"), "unexpected output:\n{stdout}");
    assert!(
        stderr.contains("checks that did not find the violation of their witness: no_duplicates\n"),
        "unexpected output: {stderr}"
    );
    assert!(
        stderr.contains("without a witness in ") && stderr.contains("no_panics"),
        "unexpected output: {stderr}"
    );
    Ok(())
}

fn the_command_refuses_invalid_witnesses() -> Result<(), Failed> {
    let (code, _, stderr) = command("goal", &["writes_complete"], &["--without-check", "sometimes"])?;
    assert!(code == Some(2) && stderr.contains("is a goal, not a check"), "unexpected output: {stderr}");
    let (code, _, stderr) = command("typo", &["writes_complete"], &["--without-check", "no_panik"])?;
    assert!(
        code == Some(2) && stderr.contains("there is no check `no_panik`: did you mean `no_panics`?"),
        "unexpected output: {stderr}"
    );
    let (code, _, stderr) = command("empty", &[], &[])?;
    assert!(code == Some(2) && stderr.contains("contains no *.scenario.json"), "unexpected output: {stderr}");
    Ok(())
}
