//! Trial writes the standard names of keys and requirements. Stored files with the older names still open and match.

use serde_json::{Value, json};
use trial::{
    Options,
    scenario::{Change, load},
    simulate,
};
use trial_library::{
    report::Summary,
    scenario::{plain, requirement, schema},
};
use trial_tests::{project, project::Project, root};

const STANDARD: &str = r#"{
    "version": 1,
    "name": "aliases",
    "topology": { "controllers": 1, "brokers": 3, "topics": [{ "name": "orders" }] },
    "workload": [
        { "producer": { "name": "p", "topic": "orders", "rate": "1/s" } },
        { "consumer": { "name": "c", "topic": "orders" } }
    ],
    "faults": [{ "id": "split", "when": { "at": "1s" }, "for": "1s",
        "do": { "network_partition": { "sides": [["broker-1"], ["rest"]] } } }],
    "nemesis": { "between": ["2s", "8s"], "every": "2s", "weights": { "network_partition": 1, "one_way_partition": 2 } },
    "phases": { "chaos": "10s", "settle": "30s" },
    "require": [
        { "produce_latency": { "client": "p", "p50": "1s", "max": "7s" } },
        { "lag": { "max_records": 0, "p50": "3s", "max": "4s" } },
        { "controller_gap": { "max": "5s" } },
        "no_duplicate_processing"
    ],
    "expect": { "violates": "produce_latency" }
}"#;

fn older() -> String {
    let names = [
        ("produce_latency", "wait"),
        ("no_duplicate_processing", "no_repeats"),
        ("p50", "median"),
        ("max_records", "at_most"),
        ("max", "longest"),
        ("network_partition", "cut"),
        ("one_way_partition", "one_way_cut"),
    ];
    names.into_iter().fold(STANDARD.to_owned(), |text, (standard, older)| text.replace(standard, older))
}

#[test]
fn both_names_give_the_same_scenario_which_is_written_with_the_standard_names() {
    let scenario = load(STANDARD, &[]).expect("the standard names are valid");
    assert_eq!(scenario, load(&older(), &[]).expect("the older names are valid"));
    let written = serde_json::to_value(&scenario).expect("a scenario is JSON");
    let expected = plain(STANDARD).expect("the text is JSON");
    assert_eq!(written["require"], expected["require"]);
    assert_eq!(written["nemesis"]["weights"], expected["nemesis"]["weights"]);
    assert!(written["faults"][0]["do"]["network_partition"].is_object(), "{written}");
    assert_eq!(written["expect"], expected["expect"]);
    for name in ["no_duplicate_processing", "no_repeats"] {
        assert_eq!(requirement(name, &scenario).as_ref(), Ok(&scenario.require[3]));
    }
}

#[test]
fn the_schema_has_both_names() {
    let schema: Value = serde_json::from_str(&schema()).expect("the schema is JSON");
    let validator = jsonschema::validator_for(&schema).expect("the schema is valid");
    let is_valid = |text: &str| validator.is_valid(&plain(text).expect("the text is JSON"));
    assert!(is_valid(STANDARD) && is_valid(&older()));
    assert!(!is_valid(&STANDARD.replace(r#""max": "5s""#, "")));
}

#[test]
fn a_change_finds_its_key_under_either_name() {
    let expected = load(&STANDARD.replace("7s", "9s"), &[]).expect("the scenario is valid");
    for text in [STANDARD.to_owned(), older()] {
        for path in ["require.0.produce_latency.max", "require.0.wait.longest", "require.0.wait.max"] {
            let change = Change { path: path.split('.').map(String::from).collect(), value: json!("9s") };
            assert_eq!(load(&text, &[change]).expect("the change is valid"), expected, "{path}");
        }
    }
}

#[test]
fn a_mistake_below_either_name_is_marked_in_its_place() {
    for (from, to, marked) in [
        (r#""client": "p""#, r#""client": "q""#, r#""q""#),
        ("broker-1", "broker-9", r#""broker-9""#),
        ("one_way_partition", "cut", r#""cut""#),
    ] {
        for text in [STANDARD.to_owned(), older()]
            .iter()
            .filter(|it| it.contains(from))
            .map(|it| it.replace(from, to))
        {
            let problems = load(&text, &[]).expect_err("the mistake is reported");
            assert!(problems.iter().any(|it| &text[it.at.clone()] == marked), "{problems:?}");
        }
    }
}

const FUZZ: &str = "fuzz slow.scenario.json --seeds 1 --jobs 1 --shrink-time 0s --nemesis none";
const OLDER_REPRO: &str = "campaign/buckets/acknowledgements-too-late-in-slow/repro.json";

/// Adds the files of `older/`. A version that had the older names has written them for `slow.scenario.json`.
fn with_older_files(project: Project) -> Project {
    let of_runs =
        ["run/result.json", "run/scenario.json", "campaign/summary.json", OLDER_REPRO, "sweep/sweep.json"];
    for file in of_runs.into_iter().chain(["slow.scenario.json"]) {
        project.write(file, std::fs::read(root().join("tests/tests/suite/older").join(file)).expect(file));
    }
    project
}

fn expect(project: &Project, command: &str, code: i32, part: &str) {
    let (ended, printed) = project.trial(command);
    assert!(ended == code && printed.contains(part), "trial {command} has ended with {ended}:\n{printed}");
}

fn assert_only_standard_names(file: &str, text: &str) {
    for older in ["wait", "no_repeats", "median", "longest", "cut"] {
        assert!(!text.contains(&format!("\"{older}\"")), "{file} has {older}:\n{text}");
    }
    assert!(text.contains("\"produce_latency\""), "{file}:\n{text}");
}

#[test]
fn results_have_the_standard_names_and_buckets_keep_theirs() {
    let project = with_older_files(project!("names-written"));
    expect(&project, "run slow.scenario.json --report junit:run.xml", 1, "FAIL produce_latency");
    expect(&project, FUZZ, 1, "FAIL produce_latency");
    let repro = "fuzz/latest/buckets/acknowledgements-too-late-in-slow/repro.json";
    for file in ["latest/result.json", "latest/scenario.json", "fuzz/latest/summary.json", repro] {
        assert_only_standard_names(file, &project.read(&format!("target/trial/{file}")));
    }
    assert_only_standard_names("run.xml", &project.read("run.xml"));
    assert!(project.read(&format!("target/trial/{repro}")).contains(r#""bucket": "wait/9f8b""#));
    let (_, faults) = project.trial("list faults");
    assert!(faults.contains(" network_partition ") && !faults.contains("older name"), "{faults}");
}

#[test]
fn stored_runs_campaigns_and_sweeps_open() {
    let project = with_older_files(project!("names-stored"));
    expect(&project, "replay run", 1, "FAIL produce_latency");
    expect(&project, &format!("replay {OLDER_REPRO}"), 1, "FAIL produce_latency");
    expect(&project, "merge sweep -o swept", 1, "1.0 s 3.0 s 3.0 s 0 faults.0.for=2s: produce_latency fails");
    expect(&project, "merge campaign -o merged", 1, "acknowledgements-too-late-in-slow");
    assert_only_standard_names("summary.json", &project.read("merged/summary.json"));

    let summary: Summary = serde_json::from_str(&project.read("run/result.json")).expect("it is a result");
    assert_eq!(summary.broken(), ["produce_latency"]);
    assert_only_standard_names("result.json", &serde_json::to_string(&summary).expect("a result is JSON"));
}

#[test]
fn stored_failures_still_match() {
    let project = with_older_files(project!("names-known"));
    project.write("known.txt", "wait/9f8b\n");
    for known in ["campaign", "known.txt"] {
        expect(&project, &format!("{FUZZ} --new-since {known}"), 0, "no new failures (1 known");
    }
    project.write("regressions/open/slow.repro.json", project.read(OLDER_REPRO));
    expect(&project, FUZZ, 0, "no new failures (1 known");
    expect(&project, "failures check", 0, "open slow fails with seed");
    expect(&project, "run slow.scenario.json --allow-known", 0, "FAIL produce_latency");
}

#[test]
fn a_stored_repro_may_expect_an_older_name_and_report_it_first() {
    let slow = std::fs::read_to_string(root().join("tests/tests/suite/older/slow.scenario.json"));
    let mut file = plain(&slow.expect("it can be read")).expect("it is JSON");
    file["workload"] = json!([file["workload"][0], { "consumer": { "name": "c", "topic": "orders" } }]);
    file["require"] = json!([{ "lag": { "longest": "1s" } }, file["require"][0]]);
    file["expect"] = json!({ "violates": ["lag", "wait"] });
    for (stored, first) in [("wait", "produce_latency"), ("lag", "lag")] {
        file["origin"] = json!({ "report_first": stored });
        let scenario = load(&file.to_string(), &[]).expect("it is valid");
        let run = simulate(&scenario, 1, Options::default());
        assert_eq!((trial_tests::verdict(&scenario, &run), run.violations[0].check), (Ok(()), first));
    }
}
