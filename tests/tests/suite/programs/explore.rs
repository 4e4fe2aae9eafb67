//! The faults of `explore` are drawn before the simulator gets a scenario, whoever starts the run.

use std::process::Command;

use serde_json::json;
use trial::{Options, Scenario, simulate};
use trial_library::scenario;
use trial_search::search::planned;

use super::{Folder, TRIAL, folder, script};

const SEED: u64 = 1;

/// A program that writes a file. It fails once if it starts again and finds that file.
fn writer(name: &str) -> (Folder, Scenario) {
    let program = script(
        "[ -e count ] && [ ! -e seen ] && { : >seen; exit 3; }; while :; do echo 1 >count; sleep 1; done",
    );
    let more = json!({
        "nemesis": { "explore": ["kills"], "between": ["2s", "4s"], "longest": "1s" },
        "phases": { "chaos": "5s", "settle": "5s" },
    });
    let folder = folder(name, json!([program]), more);
    let scenario = scenario::open(folder.0.join("it.scenario.json")).expect("the scenario is valid");
    (folder, scenario)
}

#[test]
fn the_library_draws_the_faults_without_any_setup() {
    let (_folder, scenario) = writer("explore-library");
    let run = simulate(&scenario, SEED, Options::default());
    assert!(!run.faults.is_empty(), "{:?}", run.violations);
    let drawn = planned(&scenario, SEED);
    assert!(drawn.nemesis.is_none());
    assert_eq!(trial_sim::simulate(&drawn, SEED, Options::default()).digest, run.digest);
}

#[test]
fn the_simulator_rejects_faults_that_are_not_drawn() {
    let (_folder, scenario) = writer("explore-unplanned");
    for scenario in [trial_sim::world::director::nemesis::written_out(&scenario, SEED), scenario] {
        let run = trial_sim::simulate(&scenario, SEED, Options::default());
        assert!(!run.kept());
        assert_eq!(run.violations[0].check, "programs_can_run");
        assert!(
            format!("{:?}", run.violations[0]).contains("call `trial::simulate`"),
            "{:?}",
            run.violations
        );
    }
}

#[test]
fn each_command_that_takes_a_scenario_draws_the_faults() {
    let (folder, _) = writer("explore-commands");
    let commands = [
        ("run it", "programs_do_not_fail"),
        ("replay it --seed 1", "programs_do_not_fail"),
        ("explain it", "programs_do_not_fail"),
        ("story it", "crash app for 1s"),
        ("diff it it", "are the same run"),
        ("check-determinism it --seeds 1", "1 seed × 4"),
        ("sweep it --seeds 1", "0 of 1"),
        ("shrink it --runs 2", "programs_do_not_fail"),
        ("trace export it --as csv -o events.csv", "events.csv"),
        ("view it --no-open -o page.html", "page.html"),
    ];
    let mut wrong = Vec::new();
    for (words, expected) in commands {
        let mut command = Command::new(TRIAL);
        let ended =
            command.args(words.split(' ')).current_dir(&folder.0).output().expect("the program starts");
        let text = String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned();
        if !text.contains(expected) || text.contains("programs_can_run") {
            wrong.push(format!("trial {words}\n{text}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
