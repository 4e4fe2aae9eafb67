//! The runner gives the results of plain runs, with any number of jobs and with branches of the model.

use std::process::Command;

use serde_json::{Value, json};
use trial::Scenario;
use trial_library::runner::{Moment, Runner, Variant};
use trial_model::event::EventKind;
use trial_tests::project::Project;

/// Pauses that do no harm, and then a network partition that loses records.
fn late_loss(at: u64) -> Value {
    let pause = |at: u64| json!({ "id": format!("pause-{at}"), "when": { "at": format!("{at}s") }, "do": { "pause": { "node": "broker-2" } }, "for": "300ms" });
    let isolate = json!({ "id": "isolate", "when": { "at": format!("{at}s") }, "for": "12s",
        "do": { "network_partition": { "sides": [["leader:orders-0", "p"], ["rest"]] } } });
    json!({ "version": 1, "name": "it", "seed": "0x1", "require": ["no_loss"],
        "topology": { "controllers": 1, "brokers": 3, "topics": [{ "name": "orders", "replication": 3 }] },
        "workload": [{ "producer": { "name": "p", "topic": "orders", "rate": "5/s", "acks": 1 } }],
        "faults": (7..at).step_by(3).map(pause).chain([isolate]).collect::<Vec<_>>(),
        "phases": { "chaos": format!("{}s", at + 14) } })
}

fn calm() -> Scenario {
    let mut it = late_loss(1);
    (it["faults"], it["phases"]["chaos"]) = (json!([]), json!("2s"));
    trial::scenario::load(&it.to_string(), &[]).expect("the scenario is valid")
}

/// Standard output and standard error.
fn trial(project: &Project, words: &str, branches: &str) -> [String; 2] {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.current_dir(&project.dir).args(words.split(' ')).env("TRIAL_BRANCHES", branches);
    let output = command.output().expect("the program can be started");
    let texts = [output.stdout, output.stderr].map(|it| String::from_utf8_lossy(&it).into_owned());
    assert!(output.status.success(), "{texts:?}");
    texts
}

#[test]
fn limits_and_searches_do_not_depend_on_the_jobs() {
    let scenario = calm();
    let variant = |nth: usize| Variant::whole(&scenario, nth as u64);
    let results = [1, 3].map(|jobs| {
        let mut runner = Runner::default().with_jobs(Some(jobs));
        assert_eq!(runner.find(usize::MAX, variant, |_, run| run.seed >= 2), Some(2));
        assert_eq!((runner.runs(), runner.is_stopped()), (3, false));
        runner.limit(Some(5), None);
        let digests = runner.run_all(4, variant, |_, run| run.digest.hex());
        assert_eq!((runner.runs(), runner.is_stopped(), runner.has_forked()), (5, true, false));
        digests
    });
    assert_eq!(results[0], results[1]);
    assert_eq!(results[0].iter().map(Option::is_some).collect::<Vec<_>>(), [true, true, false, false]);
}

#[test]
fn an_event_names_the_moment_of_a_branch() {
    let scenario = calm();
    let at = |nth| Runner::default().branch_before(&scenario, 1, Moment::Event(EventKind::RecordSent, nth));
    let [second, third] = [2, 3].map(|nth| at(nth).expect("the producer sends so many records"));
    assert_eq!(third.since(second).as_millis(), 200);
    assert_eq!(at(1_000), None);
}

#[test]
#[cfg(target_os = "linux")]
fn branches_of_the_model_have_the_events_and_violations_of_plain_runs() {
    let project = trial_tests::project!("runner-explain");
    project.write("it.json", late_loss(9).to_string());
    let explain = "explain it.json --time 0s --runs 9 --forks 1 --no-progress";
    let [_, checks] = trial(&project, explain, "check");
    let branches: Vec<&str> = checks.lines().filter(|it| it.starts_with("branch ")).collect();
    assert!(branches.len() >= 9 && branches.iter().all(|it| it.ends_with(" same")), "{checks}");
    let explain = "explain it.json --time 0s --runs 0 --forks 3 --no-progress --jobs";
    let [forked, _] = trial(&project, &format!("{explain} 2"), "on");
    assert!(forked.contains("CHANCE"), "{forked}");
    assert_eq!(forked, trial(&project, &format!("{explain} 1"), "off")[0]);
}

#[test]
fn the_fault_that_lost_the_records_is_found_at_once_and_moves_forward() {
    let project = trial_tests::project!("runner-shrink");
    project.write("it.json", late_loss(47).to_string());
    trial(&project, "shrink it.json --time 0s --runs 8 -o small.json", "on");
    let small: Value = serde_json::from_str(&project.read("small.json")).expect("the repro is JSON");
    let [fault] = &small["faults"].as_array().expect("it has faults")[..] else { panic!("{small}") };
    assert_eq!((&fault["id"], &fault["when"]["at"]), (&json!("isolate"), &json!("7s")));
    assert_eq!(small["phases"]["chaos"], "21s");
}
