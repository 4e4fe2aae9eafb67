//! Servers in pods, and log recovery of stated data. The times are those of Kubernetes' documentation.

use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use trial::{Options, Run, Scenario, scenario::Change, simulate};
use trial_library::scenario;
use trial_model::time::Instant;
use trial_sim::trace::{Reader, Step, names::RunNames, world_event::WorldEvent};

/// The events of pods and of brokers' states: the second, and `node kind text`.
#[derive(Clone, Default)]
struct Events(Arc<Mutex<Vec<(u64, String)>>>);

impl Reader for Events {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        for event in step.events {
            let kind = event.kind().name();
            if ["pod.", "logs.", "broker."].iter().any(|it| kind.starts_with(it)) {
                let text = format!("{} {kind} {}", names.node_name(step.node), event.show(names));
                self.0.lock().expect("no test has panicked").push((step.at.0 / 1_000_000_000, text));
            }
        }
    }

    fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
}

impl Events {
    fn with(&self, words: &str) -> Vec<(u64, String)> {
        self.0
            .lock()
            .expect("no test has panicked")
            .iter()
            .filter(|it| it.1.contains(words))
            .cloned()
            .collect()
    }

    fn seconds(&self, words: &str) -> Vec<u64> {
        self.with(words).into_iter().map(|it| it.0).collect()
    }

    fn deleted(&self) -> Vec<String> {
        self.with("pod.delete").iter().filter_map(|it| Some(it.1.split_once(' ')?.0.into())).collect()
    }
}

/// An outage with other values at these paths, or its first problem.
fn load(name: &str, set: Value) -> Result<Scenario, String> {
    let change = |(path, value): (&String, &Value)| Change {
        path: path.split('/').map(String::from).collect(),
        value: value.clone(),
    };
    let changes: Vec<Change> = set.as_object().into_iter().flatten().map(change).collect();
    let text =
        std::fs::read_to_string(trial_tests::root().join(format!("scenarios/outages/{name}.scenario.json")));
    scenario::load(&text.expect("the scenario exists"), &changes).map_err(|it| it[0].title.clone())
}

/// Runs it, and asserts that exactly these checks fail.
#[track_caller]
fn run(name: &str, set: Value, broken: &[&str]) -> (Run, Events) {
    let events = Events::default();
    let options = Options { readers: vec![Box::new(events.clone())], acted: true, ..Options::default() };
    let run = simulate(&load(name, set).expect("the changes fit"), 1, options);
    assert_eq!(run.violations.iter().map(|it| it.check).collect::<Vec<_>>(), broken, "{:?}", run.violations);
    (run, events)
}

#[test]
fn a_crash_loop_backs_off_and_fails_the_run_although_nothing_is_required() {
    let (run, events) =
        run("liveness-probe", json!({ "require": [], "phases/chaos": "500s" }), &["no_crash_loop"]);
    // Each container lives for 30 + 2 × 10 s. The back-offs are 10, 20, 40, 80, 160 and 300 s.
    assert_eq!(events.seconds("broker-1 pod.unhealthy"), [61, 121, 191, 281, 411, 621, 971]);
    assert_eq!(events.with("logs.load 12000000000 bytes").len(), 7, "each recovery begins anew");
    assert!(run.acted.iter().any(|it| it.key == "livenessProbe.failureThreshold" && it.times == 7));
}

#[test]
fn the_run_waits_for_a_recovery_that_no_probe_kills() {
    for cure in [
        json!({ "topology/pods/brokers/startup_probe": { "check": "tcp", "failure_threshold": 30 } }),
        json!({ "topology/pods/brokers/liveness_probe/check": "process" }),
        json!({ "topology/pods/brokers/liveness_probe/check": "controller_tcp", "topology/combined": 1 }),
    ] {
        let (run, _) = run("liveness-probe", cure, &[]);
        assert!(run.settled > Some(Instant(131_000_000_000)));
    }
}

#[test]
fn threads_recover_whole_logs_as_fast_as_the_disk_allows() {
    // Six logs of 2 GB take 40 s each.
    for (threads, disk, seconds) in
        [(1, "1GB/s", 240), (4, "1GB/s", 80), (16, "1GB/s", 40), (16, "125MB/s", 96)]
    {
        let set = json!({ "topology/pods/brokers": {}, "topology/log_recovery/disk_rate": disk,
            "topology/broker_config": { "num.recovery.threads.per.data.dir": threads } });
        let (_, events) = run("liveness-probe", set, &[]);
        assert_eq!(events.seconds("broker-1 broker.state running").last(), Some(&(11 + seconds)));
    }
}

#[test]
fn a_paused_broker_passes_a_tcp_probe_and_fails_a_request() {
    for (check, kills) in [("tcp", &[][..]), ("request", &[81])] {
        let set = json!({ "topology/pods/brokers/liveness_probe/check": check, "topology/log_recovery/data": "1GB",
            "phases/chaos": "100s", "faults/0/do": { "pause": { "node": "broker-1" } } });
        assert_eq!(run("liveness-probe", set, &[]).1.seconds("pod.kill"), kills);
    }
}

#[test]
fn sigkill_after_the_grace_period_costs_a_recovery() {
    let (_, events) = run("grace-period", json!({}), &["produce_latency"]);
    assert_eq!((events.seconds("pod.kill"), events.seconds("logs.load")), (vec![40, 120], vec![41, 121]));
    let (_, events) =
        run("grace-period", json!({ "topology/pods/brokers/termination_grace_period": "60s" }), &[]);
    assert!(events.with("pod.kill").is_empty() && events.with("logs.load").is_empty());
}

#[test]
fn a_late_volume_holds_a_new_pod_but_no_restarted_container() {
    let (_, events) = run("late-volume", json!({}), &["produce_latency"]);
    assert_eq!(events.seconds("broker-1 broker.state recovery"), [0, 104]);
    let (run, _) = run("late-volume", json!({ "faults/1/do": { "crash": { "node": "broker-1" } } }), &[]);
    assert!(!run.faults[0].hit);
}

#[test]
fn a_drain_keeps_the_disruption_budget() {
    assert_eq!(run("node-drain", json!({}), &["produce_latency"]).1.seconds("pod.delete"), [15, 15, 15]);
    assert_eq!(run("node-drain", json!({ "topology/pods/max_unavailable": 1 }), &[]).1.deleted().len(), 3);
    let (run, _) = run("node-drain", json!({ "topology/pods/max_unavailable": 0 }), &[]);
    assert!(run.faults[0].what.ends_with("because the PodDisruptionBudget has maxUnavailable 0"));
}

#[test]
fn a_stateful_set_waits_for_readiness_and_strimzi_for_the_isr() {
    run("rolling-update", json!({}), &["produce_latency"]);
    let (_, events) = run(
        "rolling-update",
        json!({ "topology/pods/brokers/readiness_probe": { "check": "in_sync" } }),
        &[],
    );
    assert_eq!(events.deleted(), ["broker-3", "broker-2", "broker-1"]);
    let set = json!({ "topology/pods/operator": "strimzi", "topology/pods/controllers": {}, "topology/controllers": 3,
        "faults/0/do/rolling_update/node": "all:servers" });
    let (_, events) = run("rolling-update", set, &[]);
    assert_eq!(events.deleted()[3..], ["broker-1", "broker-2", "broker-3"]);
    assert!(!events.with("needs broker-2 for min.insync.replicas=2").is_empty());
}

#[test]
fn impossible_pods_are_refused() {
    for (set, problem) in [
        (json!({ "topology/pods/brokers/liveness_probe/period": "0s" }), "`period` cannot be 0s"),
        (json!({ "topology/pods/brokers/liveness_probe/success_threshold": 2 }), "Kubernetes rejects"),
        (json!({ "topology/pods/brokers/liveness_probe/check": "controller_tcp" }), "no controller port"),
        (json!({ "topology/log_recovery/data": "9000GB" }), "more than 24h"),
        (json!({ "faults/0/do": { "drain": { "node": "controller-1" } } }), "hits no pod"),
    ] {
        let title = load("liveness-probe", set).expect_err(problem);
        assert!(title.contains(problem), "{title}");
    }
    let refused = load("liveness-probe", json!({})).expect("it is valid").impossible_on_kafka();
    assert_eq!(refused.iter().map(|it| it.what.as_str()).collect::<Vec<_>>(), ["pods", "log_recovery"]);
}
