//! An excuse is told, can be refused, and hides nothing beside its cause.

use std::{fs, path::Path, process::Command};

use serde_json::{Value, json};
use trial::{Options, Run, simulate};
use trial_library::scenario::{self, values::BugName};
use trial_model::museum::{Bug, Museum};
use trial_sim::check::Kind;
use trial_tests::{load, root, searched, seed_of};

fn planted(scenario: &trial::Scenario, bug: Bug) -> Run {
    simulate(scenario, seed_of(scenario), Options { museum: Museum::CLOSED.with(bug), ..Options::default() })
}

#[test]
fn a_bug_fails_beside_the_cause_of_an_excuse() {
    for (name, bug, check) in [
        ("retries-beside-a-forgetful-follower", "buffered-messages-unsequenced", "no_duplicates"),
        (
            "transactions-beside-a-throttled-move",
            "prepare-not-resumed-on-failover",
            "no_hanging_transactions",
        ),
        ("transactions-after-version-1-to-0", "lso-off-by-one", "no_uncommitted_reads"),
        ("transactions-beside-a-stranded-topic", "txn-completion-never-tried", "no_hanging_transactions"),
    ] {
        let scenario = load(&root().join(format!("scenarios/regressions/{name}.scenario.json")));
        let run = planted(&scenario, bug.parse::<BugName>().unwrap().0);
        assert!(run.violations.iter().any(|it| it.check == check), "{name}: {:?}", run.violations);
    }
}

/// The scenario with a move of a topic of its own.
fn beside_a_move(scenario: &trial::Scenario, throttle: Option<&str>) -> Option<trial::Scenario> {
    let mut it = serde_json::to_value(scenario).unwrap();
    let reassign = json!({ "partition": "archive-0", "replicas": [1, 2], "throttle": throttle });
    it["topology"]["topics"].as_array_mut()?.push(json!({ "name": "archive", "assignment": [[1]] }));
    it["workload"].as_array_mut()?.extend([
        json!({ "producer": { "name": "archiver", "topic": "archive", "rate": "40/s", "size": "900kB", "records": 45 } }),
        json!({ "admin": { "name": "mover", "steps": [{ "at": "2500ms", "do": { "reassign": reassign } }] } }),
    ]);
    scenario::load(&it.to_string(), &[]).ok()
}

#[test]
fn a_throttled_move_hides_no_bug_that_keeps_another_topic_from_recovering() {
    let is_liveness =
        |bug: &&Bug| trial_sim::check::info(bug.caught_by()).is_some_and(|it| it.kind == Kind::Liveness);
    let mut caught = 0;
    for bug in Bug::ALL.iter().filter(is_liveness).step_by(searched(9, 1) as usize) {
        let file = root().join(format!("scenarios/museum/{}.scenario.json", BugName(*bug)));
        let fails = |throttle| {
            let run = planted(&beside_a_move(&load(&file), throttle)?, *bug);
            Some(run.violations.iter().any(|it| !it.is_early()))
        };
        if file.is_file() && fails(None) == Some(true) {
            assert_eq!(fails(Some("1kB/s")), Some(true), "{}", BugName(*bug));
            caught += 1;
        }
    }
    assert!(caught > 0);
}

#[test]
fn reports_name_the_excuse_and_an_option_refuses_it() {
    let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join("excuses");
    fs::create_dir_all(&out).unwrap();
    let trial = |words: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
        let output = command.current_dir(&out).args(words.split(' ')).output().unwrap();
        (
            output.status.code().unwrap(),
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        )
    };
    let run = |more: &str| trial(&format!("run operators/second-move-goes-back {more}"));
    let (code, text) = run("--report junit:junit.xml");
    assert!(
        code == 0
            && text.contains(", 1 excused")
            && text.contains("violation expected in Kafka (replaced_moves): reassignments_end"),
        "{text}"
    );
    let junit = fs::read_to_string(out.join("junit.xml")).unwrap();
    assert!(
        junit.contains("<skipped message=\"violation expected in Kafka (replaced_moves): the reassignment"),
        "{junit}"
    );
    let result: Value = serde_json::from_str(&run("--format json").1).unwrap();
    let [excuse, check, outcome] = ["excuse", "check", "outcome"].map(|key| &result["excused"][0][key]);
    assert_eq!([excuse, check, outcome], ["replaced_moves", "reassignments_end", "excused"]);
    assert_eq!(
        ["replaced_moves", "all", "lost_markers"].map(|name| run(&format!("--no-excuse {name}")).0),
        [1, 1, 0]
    );
    assert_eq!(run(r#"--set expect={"excused":"lost_markers"}"#).0, 1);
    let (code, text) = run("--no-excuse lost_marker");
    assert!(code == 2 && text.contains("lost_markers"), "{text}");
    let fuzz = |more: &str| {
        trial(&format!("fuzz operators/second-move-goes-back --seeds 2 --shrink-time 0s {more}"))
    };
    assert!(fuzz("--no-progress").1.contains("`--no-excuse replaced_moves`"));
    assert!(fuzz("--no-excuse all").1.contains("needs-excuse-replaced-moves-in-second-move-goes-back"));
}

#[test]
fn each_check_is_not_judged_from_its_own_time() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.current_dir(env!("CARGO_TARGET_TMPDIR")).args(["run", "excuses/expired-tokens-stop-the-audit"]);
    let text = String::from_utf8(command.output().unwrap().stdout).unwrap();
    for line in [
        "from 10.0 s on, by expired_tokens: brokers_are_unfenced,",
        "s on, by expired_tokens: acked_records_are_read (",
    ] {
        assert!(text.contains(line), "{text}");
    }
}
