//! A broker and a controller in one process: what they share, and in which order they start and end.

use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use trial::{Engine, Options, Run, Scenario, Scheduling, simulate};
use trial_library::scenario;
use trial_model::{event::Event, time::Instant, units::NodeId};
use trial_sim::{
    director::nemesis,
    names::RunNames,
    trace::{Reader, Step},
    world_event::WorldEvent,
};

/// What has happened to broker-1 and controller-1 from the fault on.
#[derive(Clone, Default)]
struct Lines(Arc<Mutex<Vec<String>>>);

impl Lines {
    fn add(&self, at: Instant, node: NodeId, what: &str) {
        let (mut all, line) = (self.0.lock().expect("no panic"), format!("{node} {what}"));
        let is_watched = [NodeId::broker(1), NodeId::controller(1)].contains(&node);
        if is_watched && at.0 >= 6_000_000_000 && !all.contains(&line) {
            all.push(line);
        }
    }
}

impl Reader for Lines {
    fn step(&mut self, step: Step<'_>, _: &RunNames) {
        if step.events.iter().any(|it| matches!(it, Event::Recovered { .. })) {
            self.add(step.at, step.node, "loads");
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, _: &RunNames) {
        match *event {
            WorldEvent::NodeStopped { node, how, .. } => self.add(at, node, &format!("{how:?}")),
            WorldEvent::Paused { node } => self.add(at, node, "pauses"),
            _ => {}
        }
    }
}

/// Two combined nodes beside a dedicated broker and a dedicated controller.
fn mixed(act: &Value) -> Value {
    json!({
        "version": 1, "name": "combined",
        "topology": { "controllers": 3, "brokers": 3, "combined": 2, "topics": [{ "name": "orders", "assignment": [[1, 2, 3]] }] },
        "workload": [{ "producer": { "name": "shop", "topic": "orders", "rate": "10/s" } }],
        "faults": [{ "id": "it", "when": { "at": "6s" }, "do": act, "for": "2s" }],
        "phases": { "chaos": "16s", "settle": "60s" }
    })
}

fn load(file: &Value) -> Scenario {
    scenario::load(&file.to_string(), &[]).unwrap_or_else(|problems| panic!("{problems:#?}"))
}

/// A run that passes, and is the same on both engines.
fn watch(file: &Value) -> (Run, String) {
    let (it, lines) = (load(file), Lines::default());
    let run = simulate(&it, 1, Options { readers: vec![Box::new(lines.clone())], ..Options::default() });
    assert!(run.kept(), "{file}: {:?}", run.violations);
    let engine = Engine::Tasks(Scheduling { seed: 5, noise: 1 });
    assert_eq!(simulate(&it, 1, Options { engine, ..Options::default() }).digest, run.digest, "{file}");
    let text = lines.0.lock().expect("no panic").join(", ");
    (run, text)
}

#[test]
fn a_fault_of_either_role_hits_the_process() {
    let cases = [
        ("crash", "broker-1 Crash, controller-1 Crash, controller-1 loads, broker-1 loads"),
        (
            "shutdown",
            "broker-1 Halted(Shutdown), controller-1 Halted(Shutdown), controller-1 loads, broker-1 loads",
        ),
        ("pause", "broker-1 pauses, controller-1 pauses"),
    ];
    for (fault, expected) in cases {
        for node in ["broker-1", "controller-1"] {
            let (run, lines) = watch(&mixed(&json!({ fault: { "node": node } })));
            assert_eq!(lines, expected);
            assert!(run.faults[0].what.ends_with(" broker-1+controller-1 for 2s"), "{}", run.faults[0].what);
        }
    }
}

#[test]
fn only_the_directory_of_the_metadata_log_takes_both_roles_down() {
    for (dir, halts) in [("/a", true), ("/b", false)] {
        let mut file = mixed(&json!({ "fail_dir": { "node": "broker-1", "dir": dir } }));
        file["topology"]["broker_config"] = json!({ "log.dirs": "/a,/b" });
        let (_, lines) = watch(&file);
        assert_eq!([lines.contains("Halted(DiskFailed)"), lines.contains("Crash")], [halts; 2], "{lines}");
    }
}

#[test]
fn faults_name_whole_machines() {
    let cases = [
        (
            json!({ "network_partition": { "sides": [["broker-1"], ["rest"]] } }),
            "between broker-1 controller-1 and all others",
        ),
        (
            json!({ "network_partition": { "sides": [["broker-1"], ["controller-1"]] } }),
            "no effect, broker-1 and controller-1 are one process",
        ),
        (
            json!({ "roll": { "node": "all:controllers", "every": "4s" } }),
            "restart broker-1+controller-1, broker-2+controller-2, controller-3,",
        ),
    ];
    for (act, words) in cases {
        let (run, _) = watch(&mixed(&act));
        assert!(run.faults[0].what.contains(words), "{}", run.faults[0].what);
        assert_eq!(run.faults[0].hit, !words.contains("no effect"));
    }
}

#[test]
fn random_faults_of_brokers_keep_the_majority_of_controllers() {
    let mut file = mixed(&json!({ "pause": { "node": "shop" } }));
    file["topology"]["combined"] = json!(3);
    file["nemesis"] = json!({
        "between": ["1s", "5s"], "every": "100ms", "lasts": "10s", "at_most": 3, "weights": { "crash": 1 },
        "keep": { "controllers": "majority", "brokers": "nothing" }
    });
    assert!((1..20).all(|seed| nemesis::draw(&load(&file), seed).len() == 1));
}

#[test]
fn the_outage_needs_combined_nodes() {
    let mut it = trial_tests::scenario("outages/combined-nodes");
    assert!(simulate(&it, 1, Options::default()).violations.iter().any(|it| it.check == "produce_latency"));
    it.topology.combined = 0;
    assert!(simulate(&it, 1, Options::default()).kept());
}

#[test]
fn impossible_processes_are_rejected() {
    let cases = [
        ("combined", json!(4), "cannot have 4 combined nodes"),
        ("coordination", json!("zookeeper"), "ZooKeeper has no combined nodes"),
        (
            "node_config",
            json!({ "broker-2": { "num.io.threads": 2 }, "controller-2": { "num.io.threads": 3 } }),
            "`num.io.threads` has two values",
        ),
        ("zones", json!({ "b": ["controller-1"] }), "which stands in another rack"),
    ];
    for (key, value, words) in cases {
        let mut file = mixed(&json!({ "pause": { "node": "shop" } }));
        file["topology"]["racks"] = json!(3);
        file["topology"][key] = value;
        let problems = format!("{:?}", scenario::load(&file.to_string(), &[]).err());
        assert!(problems.contains(words), "{problems}");
    }
}
