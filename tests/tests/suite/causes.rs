//! `explain` tells sufficient faults from necessary ones, and its statements hold for the run that the user has.

use serde_json::{Value, json};
use trial_tests::{project, project::Project};

/// Pauses of the only broker, each with its start and length. Produce latency may be 3 s.
fn explained(name: &str, pauses: &[(&str, &str)]) -> (Project, Value) {
    let fault = |(nth, (at, lasts)): (usize, &(&str, &str))| json!({ "id": format!("f{nth}"), "when": { "at": at }, "do": { "pause": { "node": "broker-1" } }, "for": lasts });
    let scenario = json!({
        "version": 1,
        "name": "it",
        "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "orders" }] },
        "workload": [{ "producer": { "name": "p", "topic": "orders", "rate": "2/s" } }],
        "faults": pauses.iter().enumerate().map(fault).collect::<Vec<_>>(),
        "phases": { "chaos": "25s", "settle": "20s" },
        "require": [{ "wait": { "longest": "3s" } }],
    });
    let project = project!(name);
    project.write("it.scenario.json", scenario.to_string());
    let (_, printed) = project.trial("explain it --forks 0 --time 0s --runs 100 --format json");
    let document: Value = serde_json::from_str(&printed).expect(&printed);
    (project, document["needed"].clone())
}

#[test]
fn each_sufficient_fault_is_named_and_none_is_needed() {
    let (project, needed) =
        explained("enough", &[("4s", "4s"), ("10s", "100ms"), ("12s", "4s"), ("18s", "4s")]);
    assert_eq!(needed["enough"], json!([0, 2, 3].map(|nth| [format!("pause broker-1 (`f{nth}`)")])));
    assert_eq!((&needed["needs"], &needed["spare_faults"]), (&json!([]), &json!(1)));
    let (_, printed) = project.trial("explain it --forks 0 --time 0s --runs 20");
    assert!(printed.contains("ENOUGH pause broker-1 (`f0`) this fault alone is enough"), "{printed}");
}

#[test]
fn both_faults_are_needed_and_each_stated_change_has_its_result() {
    let (project, needed) = explained("both", &[("4s", "2s"), ("6000010us", "2s"), ("15s", "100ms")]);
    assert_eq!((&needed["enough"], &needed["spare_faults"]), (&json!([]), &json!(1)));
    let needs = needed["needs"].as_array().unwrap();
    assert_eq!(needs.len(), 6, "{needed}");
    for (nth, lines) in needs.chunks(3).enumerate() {
        assert_eq!(lines[0]["room"], "without it: no violation");
        for (line, key) in lines[1..].iter().zip(["for", "when.at"]) {
            for (field, code) in [("what", 1), ("room", 0)] {
                let words = line[field].as_str().unwrap().split([' ', ':']);
                let times: Vec<&str> = words.filter(|it| it.starts_with(char::is_numeric)).collect();
                assert!(!times.is_empty(), "{line}");
                for time in times {
                    let command = format!("run it --trace none --set faults.{nth}.{key}={time}");
                    assert_eq!(project.trial(&command).0, code, "{command}: {line}");
                }
            }
        }
    }
}
