//! Helpers of the tests: find, load and run the repository's scenarios.

pub mod junit;
pub mod museum;
pub mod project;

use std::path::{Path, PathBuf};

use trial::{Engine, Options, Run, Scenario};
use trial_sim::{judge::expectation::Expectation, trace::Golden};

// Tests simulate with the program's allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The root of the repository.
pub fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
}

/// Whether tests replace the texts that they expect by the actual ones. insta's golden traces obey the same variable, so
/// `INSTA_UPDATE=always cargo test --workspace` accepts every change at once.
pub fn accepts_new_texts() -> bool {
    std::env::var("INSTA_UPDATE").is_ok_and(|update| update == "always")
}

/// Compares a committed file with the text that it should have, or writes it if new texts are accepted.
pub fn assert_committed(path: &Path, actual: &str) {
    if accepts_new_texts() {
        std::fs::write(path, actual).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    }
    let committed =
        std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    assert!(
        committed == actual,
        "{} is out of date: INSTA_UPDATE=always cargo test --workspace writes it",
        path.display()
    );
}

/// The amount of random search in a test: `short` by default, `long` if `TRIAL_LONG` is set, as in
/// `.ci/nightly`.
pub fn searched(short: u64, long: u64) -> u64 {
    if std::env::var_os("TRIAL_LONG").is_some() { long } else { short }
}

/// Whether the second engine runs this scenario, too: one in six, and all at night.
pub fn has_second_engine(name: &str) -> bool {
    name.bytes().map(u64::from).sum::<u64>().is_multiple_of(searched(6, 1))
}

/// All scenario files below a folder of `scenarios/`, sorted by path; `""` means all folders.
pub fn scenario_files(folder: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![root().join("scenarios").join(folder)];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder)
            .unwrap_or_else(|e| panic!("the directory cannot be read: {}: {e}", folder.display()))
        {
            let path = entry.expect("the directory entry can be read").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.to_string_lossy().ends_with(".scenario.json")
                || path.to_string_lossy().ends_with(".repro.json")
            {
                found.push(path);
            }
        }
    }
    found.sort();
    found
}

/// The path of a scenario file below `scenarios/`, without the file ending.
pub fn name_of(path: &Path) -> String {
    let name = path.strip_prefix(root().join("scenarios")).expect("the file is below scenarios/");
    name.to_string_lossy().replace(".scenario.json", "").replace(".repro.json", "")
}

/// Loads a scenario file of the repository. Panics if it is invalid.
pub fn load(path: &Path) -> Scenario {
    let text = std::fs::read_to_string(path)
        .unwrap_or_else(|e| panic!("the scenario cannot be read: {}: {e}", path.display()));
    trial::scenario::load(&text, &[])
        .unwrap_or_else(|problems| panic!("the scenario is invalid: {}: {problems:?}", path.display()))
}

/// Loads a scenario by its path below `scenarios/`, without the file ending.
pub fn scenario(name: &str) -> Scenario {
    load(&root().join(format!("scenarios/{name}.scenario.json")))
}

/// The seed of a scenario: its own, or 1.
pub fn seed_of(scenario: &Scenario) -> u64 {
    scenario.seed.map_or(1, |seed| seed.0)
}

/// Runs a scenario; returns the run and its golden trace.
pub fn run_with_golden(scenario: &Scenario, seed: u64, engine: Engine) -> (Run, String) {
    let (golden, text) = Golden::new();
    let run = trial::simulate(
        scenario,
        seed,
        Options { engine, readers: vec![Box::new(golden)], ..Options::default() },
    );
    let text = text.lock().expect("the run has ended and the text is complete").clone();
    (run, text)
}

/// Checks that a run ended as its scenario expects. The error says what differs.
pub fn verdict(scenario: &Scenario, run: &Run) -> Result<(), String> {
    if let Some(goal) = run.goals.iter().find(|goal| !goal.reached()) {
        return Err(format!("{} occurred {} times, not {}", goal.event, goal.seen, goal.at_least));
    }
    if let Some(name) = scenario.expect.missing_excuse(&run.excused) {
        return Err(format!("no check has needed the excuse {name}; {:?}", run.excused));
    }
    let failed = || run.violations.iter().map(|violation| violation.check);
    if let Some(check) =
        scenario.expect.violated().iter().find(|check| !failed().any(|failed| failed == check.0))
    {
        return Err(format!("{check} was not violated; {:?}", run.violations));
    }
    match scenario.expect.first_unexpected(failed()) {
        None => Ok(()),
        Some(_) => Err(run
            .violations
            .iter()
            .map(|v| format!("{}: {}\n  {:?}\n", v.check, v.headline, v.lines))
            .collect()),
    }
}
