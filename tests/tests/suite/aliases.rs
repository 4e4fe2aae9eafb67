//! The standard names of scenario keys mean the same as the stored ones.

use serde_json::{Value, json};
use trial::scenario::{Change, load};
use trial_library::scenario::{plain, requirement, schema};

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

fn stored() -> String {
    let names = [
        ("produce_latency", "wait"),
        ("no_duplicate_processing", "no_repeats"),
        ("p50", "median"),
        ("max_records", "at_most"),
        ("max", "longest"),
        ("network_partition", "cut"),
        ("one_way_partition", "one_way_cut"),
    ];
    names.into_iter().fold(STANDARD.to_owned(), |text, (standard, stored)| text.replace(standard, stored))
}

#[test]
fn both_names_give_the_same_scenario_which_is_written_with_the_stored_names() {
    let scenario = load(STANDARD, &[]).expect("the standard names are valid");
    assert_eq!(scenario, load(&stored(), &[]).expect("the stored names are valid"));
    let written = serde_json::to_value(&scenario).expect("a scenario is JSON");
    let expected = plain(&stored()).expect("the text is JSON");
    assert_eq!(written["require"], expected["require"]);
    assert_eq!(written["nemesis"]["weights"], expected["nemesis"]["weights"]);
    assert!(written["faults"][0]["do"]["cut"].is_object(), "{written}");
    assert_eq!(requirement("no_duplicate_processing", &scenario).as_ref(), Ok(&scenario.require[3]));
}

#[test]
fn the_schema_has_both_names() {
    let schema: Value = serde_json::from_str(&schema()).expect("the schema is JSON");
    let validator = jsonschema::validator_for(&schema).expect("the schema is valid");
    let is_valid = |text: &str| validator.is_valid(&plain(text).expect("the text is JSON"));
    assert!(is_valid(STANDARD) && is_valid(&stored()));
    assert!(!is_valid(&STANDARD.replace(r#""max": "5s""#, "")));
}

#[test]
fn a_change_finds_its_key_under_either_name() {
    let expected = load(&STANDARD.replace("7s", "9s"), &[]).expect("the scenario is valid");
    for text in [STANDARD.to_owned(), stored()] {
        for path in ["require.0.produce_latency.max", "require.0.wait.longest", "require.0.wait.max"] {
            let change = Change { path: path.split('.').map(String::from).collect(), value: json!("9s") };
            assert_eq!(load(&text, &[change]).expect("the change is valid"), expected, "{path}");
        }
    }
}

#[test]
fn a_mistake_below_a_standard_name_is_marked_in_its_place() {
    for (from, to, marked) in [
        (r#""client": "p""#, r#""client": "q""#, r#""q""#),
        ("broker-1", "broker-9", r#""broker-9""#),
        ("one_way_partition", "cut", r#""cut""#),
    ] {
        let text = STANDARD.replace(from, to);
        let problems = load(&text, &[]).expect_err("the mistake is reported");
        assert!(problems.iter().any(|it| &text[it.at.clone()] == marked), "{problems:?}");
    }
}
