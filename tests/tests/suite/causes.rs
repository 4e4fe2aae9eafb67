//! `explain` tells sufficient faults from necessary ones, and its statements hold for the run that the user has.

use serde_json::{Value, json};
use trial_tests::{project, project::Project};

/// Pauses of the only broker, each with its start and length. Produce latency may be 3 s.
fn paused(pauses: &[(&str, &str)]) -> Value {
    let fault = |(nth, (at, lasts)): (usize, &(&str, &str))| json!({ "id": format!("f{nth}"), "when": { "at": at }, "do": { "pause": { "node": "broker-1" } }, "for": lasts });
    json!({
        "version": 1,
        "name": "it",
        "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "orders" }] },
        "workload": [{ "producer": { "name": "p", "topic": "orders", "rate": "2/s" } }],
        "faults": pauses.iter().enumerate().map(fault).collect::<Vec<_>>(),
        "phases": { "chaos": "25s", "settle": "20s" },
        "require": [{ "produce_latency": { "max": "3s" } }],
    })
}

fn explained(name: &str, scenario: &Value) -> (Project, Value) {
    let project = project!(name);
    project.write("it.scenario.json", scenario.to_string());
    let (_, printed) = project.trial("explain it --forks 0 --time 0s --runs 100 --format json");
    let document: Value = serde_json::from_str(&printed).expect(&printed);
    assert!(type_every_change(&project, "it") > 1);
    (project, document["needed"].clone())
}

/// Types each change that `explain` prints, and compares the result. Returns their number.
fn type_every_change(project: &Project, what: &str) -> usize {
    let (_, printed) = project.trial(&format!("explain {what} --forks 0 --time 0s --runs 60"));
    let words: Vec<&str> = printed.split(' ').filter(|it| *it != "\\").collect();
    let find =
        |word: &str, from: usize| from + words[from..].iter().position(|it| *it == word).expect(&printed);
    let (check, first, last) = (words[find("WHY", 0) + 1], find("CAUSE", 0), find("TRY", 0));
    let command: Vec<&str> =
        words[find("run", last)..].iter().copied().take_while(|it| *it != "WHERE").collect();
    let changes: Vec<&[&str]> = words[first..last].windows(4).filter(|it| it[0].starts_with("--")).collect();
    for change in &changes {
        let typed = format!("{} {} {} --trace none", command.join(" "), change[0], change[1]);
        let (code, said) = project.trial(&typed);
        let result: Value = serde_json::from_str(&project.read("target/trial/latest/result.json")).unwrap();
        let fails = |check: &str| {
            result["violations"].as_array().into_iter().flatten().any(|it| it["check"] == check)
        };
        let is_true = match change[2] {
            "still" => code == 1 && fails(check),
            "no" => code == 0,
            other => code == 1 && fails(other) && !fails(check),
        };
        assert!(is_true, "{typed}: {change:?}: {said}");
    }
    changes.len()
}

fn cause(needed: &Value) -> &Value {
    &needed["statements"][0]["what"]
}

#[test]
fn a_fault_is_needed_together_with_either_of_two() {
    let (_, needed) = explained("either", &paused(&[("4s", "2s"), ("6000010us", "2s"), ("8000020us", "2s")]));
    assert_eq!(cause(&needed), "`f1` is needed, together with `f0` or `f2`");
}

#[test]
fn a_pair_of_faults_is_one_of_two_causes() {
    let (_, needed) = explained("pair", &paused(&[("4s", "2s"), ("6000010us", "2s"), ("15s", "4s")]));
    assert_eq!(cause(&needed), "(`f0` and `f1`) or `f2`: each alone is enough");
    assert!(needed.to_string().contains("--without-fault f1,f2"), "{needed}");
}

#[test]
fn changes_of_random_faults_and_of_the_latest_run_can_be_typed() {
    let mut scenario = paused(&[("2s..3s", "100ms")]);
    let fixed = |time: &str| json!({ "min": time, "mean": time, "max": time });
    scenario["nemesis"] = json!({
        "between": ["1s", "20s"], "every": fixed("5s"), "lasts": fixed("4s"),
        "weights": { "pause": 1 }, "keep": { "brokers": "nothing", "controllers": "majority" },
    });
    let project = project!("random-causes");
    project.write("it.scenario.json", scenario.to_string());
    assert_eq!(project.trial("run it@2").0, 1);
    assert!(type_every_change(&project, "latest") > 2);
}

#[test]
fn a_fault_of_the_second_cluster_is_a_cause() {
    let (project, what) =
        (project!("second-causes"), "regions/mirror-crash --require no_duplicate_processing");
    let (_, printed) = project.trial(&format!("explain {what} --forks 0 --runs 3"));
    assert!(printed.contains("--without-fault second:crash no violation"), "{printed}");
    assert_eq!(project.trial(&format!("run {what} --without-fault second:crash")).0, 0);
}

#[test]
fn a_wrong_change_of_a_fault_is_rejected() {
    let (project, mut scenario) = (project!("wrong-changes"), paused(&[("4s", "4s"), ("5s", "4s")]));
    scenario["faults"][1]["when"] = json!({ "step": "f0", "delay": "6s" });
    project.write("it.scenario.json", scenario.to_string());
    for (change, code, why) in [
        ("--without-fault f00", 2, "no fault `f00`"),
        ("--only-fault f1", 2, "`f1` refers to another fault"),
        ("--set-fault f0.at=1h", 2, "can never fire"),
        ("--set-fault f0.until=1s", 2, "expected ID.at=T"),
        ("--without-fault f0", 0, "PASS"),
        ("--only-fault none", 0, "PASS"),
    ] {
        let said = project.trial(&format!("run it {change}"));
        assert!(said.0 == code && said.1.contains(why), "{change}: {said:?}");
    }
}

#[test]
fn each_sufficient_fault_is_named_and_none_is_needed() {
    let (project, needed) =
        explained("enough", &paused(&[("4s", "4s"), ("10s", "100ms"), ("12s", "4s"), ("18s", "4s")]));
    assert_eq!(cause(&needed), "`f0` or `f2` or `f3`: each alone is enough");
    assert_eq!(needed["enough"], json!([0, 2, 3].map(|nth| [format!("pause broker-1 (`f{nth}`)")])));
    assert_eq!((&needed["needs"], &needed["spare_faults"]), (&json!([]), &json!(1)));
    let (_, printed) = project.trial("explain it --forks 0 --time 0s --runs 20");
    assert!(printed.contains("ENOUGH pause broker-1 (`f0`) --only-fault f0 still fails"), "{printed}");
}

#[test]
fn both_faults_are_needed_and_each_stated_change_has_its_result() {
    let (project, needed) =
        explained("both", &paused(&[("4s", "2s"), ("6000010us", "2s"), ("15s", "100ms")]));
    assert_eq!(cause(&needed), "`f0` and `f1` are both needed: neither alone is enough");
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
