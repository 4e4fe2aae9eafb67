//! All commands name a run in the same way, and `cargo first` does what `trial run` does.

use serde_json::Value;
use trial_tests::{project, project::Project};

const SMALL: &str = r#"{ "version": 1, "name": "s", "phases": { "start": "under_load", "chaos": "1s" },
  "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "t", "partitions": 1, "replication": 1 }] },
  "workload": [{ "producer": { "name": "p", "topic": "t", "rate": "50/s", "records": 20 } }] }"#;

const COMMANDS: [&str; 17] = [
    "run",
    "replay",
    "story",
    "explain",
    "shrink",
    "remedy",
    "confirm",
    "sweep",
    "plot",
    "view --no-open",
    "diff s",
    "trace show",
    "trace export --as csv -o -",
    "fuzz",
    "check",
    "check-determinism",
    "studio --no-open",
];

fn with_scenario(project: Project) -> Project {
    project.write("s.scenario.json", SMALL);
    project.write("server.properties", "broker.heartbeat.interval.ms=100\n");
    project
}

fn first(name: &str) -> Project {
    with_scenario(Project::new(env!("CARGO_BIN_EXE_first-under-test"), env!("CARGO_TARGET_TMPDIR"), name))
}

#[track_caller]
fn expect(project: &Project, words: &str, exit: i32, part: &str) {
    let (code, text) = project.trial(words);
    assert!(code == exit && text.contains(part), "{words}: exit code {code}: {text}");
}

fn latest(project: &Project, file: &str) -> Value {
    serde_json::from_str(&project.read(&format!("target/trial/latest/{file}"))).expect("the file is JSON")
}

#[test]
fn every_command_applies_every_option() {
    let project = with_scenario(project!("options-applied"));
    for command in COMMANDS {
        for (options, why) in [
            ("s@x", "is not a seed"),
            ("s@2 --env A=b --set topology.brokerz=1", "brokerz"),
            ("s --seed 2 --properties missing", "--properties missing:"),
            ("s --on model --kafka 4.3.1", "--on model"),
        ] {
            expect(&project, &format!("{command} {options}"), 2, why);
        }
    }
    expect(&project, "fuzz s@1 s@2", 2, "the same @SEED");
}

#[test]
fn a_change_that_a_file_could_not_have_gets_a_note() {
    let project = with_scenario(project!("options-validated"));
    for (change, why) in [
        ("workload.0.producer.config[acks]=1", "with the field `acks`"),
        ("workload.0.producer.config[transactional.id]=a", "and no transactions"),
        (r#"workload.0={"consumer":{"name":"c","topic":"t","per_record":"1ms"}}"#, "only group members"),
        (r#"nemesis={"between":["0s","1s"],"every":"300ms","weights":{"crash":1}}"#, ""),
    ] {
        expect(&project, &format!("check s --set {change}"), 0, why);
    }
}

#[test]
fn options_name_the_same_run_in_all_commands() {
    let project = with_scenario(project!("options-same-run"));
    let export = |run: &str| {
        expect(&project, &format!("trace export {run} --as csv -o events.csv"), 0, "events");
        project.read("events.csv")
    };
    for run in ["s@2", "s --seed 3", "s@1 --set topology.brokers=2", "s@1 --properties server.properties"] {
        let (exit, _) = project.trial(&format!("run {run}"));
        let result = latest(&project, "result.json");
        let digest = result["digest"].as_str().expect("a run has a digest");
        expect(&project, &format!("replay {run} --format json"), exit, digest);
        expect(&project, &format!("diff latest {run}"), 0, "the same run");
        expect(&project, &format!("check-determinism {run} --seeds 1"), 0, "✓");
        expect(&project, &format!("trace show {run}"), 0, &project.trial("trace show latest").1);
        assert!(export(run) == export("latest") && export(run) != export("s"), "{run}");
    }
    // Another seed gives another trace, which is no sign of nondeterminism.
    expect(&project, "run s", 0, "PASS");
    expect(&project, "replay latest@2 --format json", 0, "\"changed\": true");
}

#[test]
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
fn a_variable_reaches_the_programs_and_stays_out_of_the_repro() {
    let project = project!("options-env");
    let verify = r#"{ "verify": { "run": ["sh", "-c", "[ ${#KEY} = 9 ]"] },"#;
    project.write("s.scenario.json", SMALL.replacen('{', verify, 1));
    for command in ["sweep s --seeds 1", "replay s@1", "run s"] {
        expect(&project, &format!("{command} --env KEY=short"), 1, "");
        expect(&project, &format!("{command} --env KEY=swordfish"), 0, "");
    }
    assert!(!latest(&project, "scenario.json").to_string().contains("swordfish"));
    expect(&project, "replay", 0, "identical to the recording");
}

#[test]
fn times_and_seeds_are_spelled_alike_in_all_commands() {
    let project = with_scenario(project!("options-spellings"));
    expect(&project, "diff s s@2 --at #999999", 2, "--at: there is no event");
    expect(&project, "view s --no-open --from 900s --to 901s", 2, "no events in this window");
    expect(&project, "view s --from 2s --to 1s", 2, "is after --to");
    for run in ["s@0xabc", "s --seed 0xabc", "s --base 0xabc"] {
        expect(&project, &format!("fuzz {run} --seeds 1"), 0, "2748");
    }
}

#[test]
fn requirements_are_listed_by_their_standard_names() {
    let project = project!("requirement-names");
    expect(&project, "list requirements", 0, " produce_latency Produce latency ");
    expect(&project, "list requirements --format json", 0, r#""name": "produce_latency""#);
}

#[test]
fn only_json_has_the_codes_of_checks() {
    let project = project!("check-codes");
    let (_, list) = project.trial("list checks");
    assert!(list.contains("leader_has_all_committed") && !list.contains("WB-LC"), "{list}");
    expect(&project, "list checks --format json", 0, "WB-LC");
}

#[test]
fn cargo_first_gives_the_result_of_trial_run() {
    let (small, whole) = (first("first-small"), with_scenario(project!("first-whole")));
    // Times and the names of builds and directories differ.
    let words = |text: &str| {
        let stable = |word: &&str| {
            !word.contains(|c: char| c.is_ascii_digit())
                && !["s", "ms"].contains(&word.trim_end_matches([',', ')']))
        };
        text.split(' ').filter(stable).collect::<Vec<_>>().join(" ")
    };
    for run in [
        "s@2+KIP-101",
        "s --seed=3 --set topology.brokers=2",
        "s --set topology.broker_config[message.max.bytes]=1",
    ] {
        let (one, other) = (small.trial(run), whole.trial(&format!("run {run} --no-ci")));
        assert_eq!((one.0, words(&one.1)), (other.0, words(&other.1)), "{run}");
        let [result, expected] = [&small, &whole].map(|it| {
            let (mut result, mut repro) = (latest(it, "result.json"), latest(it, "scenario.json"));
            for key in ["build", "trace", "took_ms"] {
                result[key].take();
            }
            repro["origin"]["build"]["binary"].take();
            (result, repro)
        });
        assert_eq!(result, expected, "{run}");
        let events = |dir: &str| whole.trial(&format!("trace show {dir}/target/trial/latest -vv"));
        assert!(events("../first-small") == (0, events(".").1), "{run}");
    }
}

#[test]
fn cargo_first_names_the_command_for_what_it_lacks() {
    let small = first("first-lacks");
    expect(&small, "s --on kafka", 2, "cargo trial run s --on kafka");
    expect(&small, "run s --story", 2, "cargo trial run s --story");
    expect(&small, "fuzz s", 2, "cargo trial fuzz s");
    small.write("v.scenario.json", SMALL.replacen('{', r#"{ "verify": { "run": ["true"] },"#, 1));
    expect(&small, "v", 2, "cargo trial run v");
    expect(&small, "leader-crash-mid-produc", 2, "did you mean");
    expect(&small, "s --seed", 2, "needs a value");
}
