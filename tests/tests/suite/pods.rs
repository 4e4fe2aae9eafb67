//! Servers in pods, and log recovery of stated data. The times are those of the sources of Kubernetes and Strimzi.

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
    run_seed(name, set, 1, broken)
}

#[track_caller]
fn run_seed(name: &str, set: Value, seed: u64, broken: &[&str]) -> (Run, Events) {
    let events = Events::default();
    let options = Options { readers: vec![Box::new(events.clone())], acted: true, ..Options::default() };
    let run = simulate(&load(name, set).expect("the changes fit"), seed, options);
    assert_eq!(run.violations.iter().map(|it| it.check).collect::<Vec<_>>(), broken, "{:?}", run.violations);
    (run, events)
}

#[test]
fn a_crash_loop_backs_off_and_fails_the_run_although_nothing_is_required() {
    let (run, events) =
        run("liveness-probe", json!({ "require": [], "phases/chaos": "500s" }), &["no_crash_loop"]);
    // A container lives for 30 + 2 × 10 s, and up to one period more. The back-offs are 10, 20, 40, 80, 160 and 300 s. Each
    // ends just after a tick of the pod's ticker.
    let kills = events.seconds("broker-1 pod.unhealthy");
    assert!((61..=71).contains(&kills[0]), "{kills:?}");
    let gaps: Vec<u64> = kills.windows(2).map(|it| it[1] - it[0]).collect();
    assert_eq!(gaps, [70, 80, 100, 140, 220, 360]);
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
    for (check, count) in [("tcp", 0), ("request", 1)] {
        let set = json!({ "topology/pods/brokers/liveness_probe/check": check, "topology/log_recovery/data": "1GB",
            "phases/chaos": "100s", "faults/0/do": { "pause": { "node": "broker-1" } } });
        let kills = run("liveness-probe", set, &[]).1.seconds("pod.kill");
        assert!(kills.len() == count && kills.iter().all(|it| (81..=91).contains(it)), "{kills:?}");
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
fn the_seed_decides_the_phase_of_a_probe() {
    let set = json!({ "workload": [], "topology/brokers": 1, "topology/topics": [{ "name": "orders" }] });
    let first_kill = |seed| {
        run_seed("liveness-probe", set.clone(), seed, &["no_crash_loop"]).1.seconds("pod.unhealthy")[0]
    };
    let kills = [1, 2, 3, 4].map(first_kill);
    assert!(
        kills.iter().all(|it| (61..=71).contains(it)) && kills.iter().any(|it| *it != kills[0]),
        "{kills:?}"
    );
}

#[test]
fn a_probe_has_a_grace_period_of_its_own() {
    // The kubelet grants at least two seconds.
    for (grace, seconds) in [("5s", 5), ("1s", 2)] {
        let set = json!({ "topology/pods/brokers/liveness_probe": { "check": "request", "termination_grace_period": grace },
            "topology/log_recovery/data": "100MB", "faults/0/do": { "pause": { "node": "broker-1" } } });
        let (run, events) = run("liveness-probe", set, &[]);
        assert_eq!(events.seconds("pod.kill"), [events.seconds("pod.unhealthy")[0] + seconds]);
        assert!(run.acted.iter().any(|it| it.key == "livenessProbe.terminationGracePeriodSeconds"));
    }
}

const POLICY: &str = "topology/pods/brokers/pod_management_policy";

fn blames_the_policy(run: &Run) -> bool {
    run.acted.iter().any(|it| it.key == "podManagementPolicy" && it.bears_on == ["no_crash_loop"])
}

#[test]
fn ordered_ready_keeps_combined_nodes_down_and_parallel_does_not() {
    for fault in ["shutdown", "drain"] {
        let all = json!({ fault: { "node": "all:brokers" } });
        let (run, events) = self::run(
            "ordered-ready",
            json!({ "faults/0/do": all, POLICY: null, "require": [] }),
            &["no_crash_loop"],
        );
        assert!(
            run.violations[0].headline.starts_with("broker-1 stays in a crash loop")
                && blames_the_policy(&run)
        );
        assert!(format!("{:?}", run.violations[0]).contains("pod of broker-3 only when broker-1 is ready"));
        assert_eq!(events.with("broker-2 broker.state starting").len(), 1, "it has no second process");
        self::run("ordered-ready", json!({ "faults/0/do": all, POLICY: "Parallel" }), &[]);
    }
}

#[test]
fn ordered_ready_creates_each_pod_when_the_earlier_ones_are_available() {
    let set = json!({ "topology/combined": 0, "topology/pods/brokers/min_ready": "7s" });
    let (_, events) = run("ordered-ready", set, &[]);
    for (earlier, later) in [("broker-1", "broker-2"), ("broker-2", "broker-3")] {
        let ready = events.seconds(&format!("{earlier} pod.ready"))[1];
        assert_eq!(events.seconds(&format!("{later} broker.state starting"))[1], ready + 7 + 1);
    }
}

#[test]
fn the_first_pods_count_as_available_from_the_start() {
    let one = json!({ "shutdown": { "node": "broker-3" } });
    let set =
        json!({ "topology/combined": 0, "topology/pods/brokers/min_ready": "300s", "faults/0/do": one });
    assert!(run("ordered-ready", set, &[]).1.with("pod.spare").is_empty());
}

#[test]
fn pods_outlive_a_short_power_loss_and_need_no_order() {
    let power = json!({ "crash": { "node": "all:brokers", "lose_unsynced": true } });
    let set = |lasts: &str| json!({ "faults/0/do": power, "faults/0/for": lasts, "phases/chaos": "400s", "workload": [] });
    assert!(run("ordered-ready", set("340s"), &[]).1.with("pod.spare").is_empty());
    run("ordered-ready", set("360s"), &["no_crash_loop"]);
}

#[test]
fn a_pod_that_never_gets_ready_ends_the_run_without_a_crash_loop() {
    let set = json!({ "topology/broker_config": { "initial.broker.registration.timeout.ms": 86_400_000 }, "workload": [] });
    let (run, _) = run("ordered-ready", set, &["no_crash_loop"]);
    assert!(run.violations[0].headline.starts_with("broker-1 never gets ready") && blames_the_policy(&run));
}

#[test]
fn a_parallel_update_begins_with_the_unready_pod_and_an_ordered_one_waits() {
    let set = |policy: &str, at: &str| {
        json!({ POLICY: policy, "topology/log_recovery": null, "require": [], "phases/chaos": "100s",
            "topology/pods/brokers/readiness_probe": { "check": "request", "period": "2s", "initial_delay": "4s" },
            "faults": [
                { "id": "hang", "when": { "at": "6s" }, "do": { "pause": { "node": "broker-1" } } },
                { "id": "roll", "when": { "at": at }, "do": { "rolling_update": { "node": "all:brokers" } } } ] })
    };
    assert_eq!(
        run("rolling-update", set("Parallel", "20s"), &[]).1.deleted(),
        ["broker-1", "broker-3", "broker-2"]
    );
    let (run, events) = run("rolling-update", set("OrderedReady", "20s"), &[]);
    assert!(events.deleted().is_empty() && run.faults[1].what.ends_with("because broker-1 is not ready"));
    // The pods of a run's start are not taken for broken.
    assert!(self::run("rolling-update", set("Parallel", "3s"), &[]).1.seconds("pod.delete")[0] >= 4);
}

/// Strimzi begins a rolling update of `nodes` at 30 s, after these faults.
#[track_caller]
fn strimzi(nodes: &str, mut faults: Vec<Value>, chaos: &str, more: Value) -> (Run, Events) {
    faults.push(
        json!({ "id": "roll", "when": { "at": "30s" }, "do": { "rolling_update": { "node": nodes } } }),
    );
    let mut set = json!({ "topology/combined": 0, "faults": faults, "phases/chaos": chaos, "workload": [], "require": [],
        "topology/pods": { "operator": "strimzi", "controllers": { "readiness_probe": { "check": "tcp" } },
            "brokers": { "readiness_probe": { "check": "broker_state" } } } });
    more.as_object().into_iter().flatten().for_each(|(path, value)| set[path] = value.clone());
    run("ordered-ready", set, &[])
}

fn fault(at: &str, act: Value, lasts: &str) -> Value {
    json!({ "id": format!("at-{at}"), "when": { "at": at }, "do": act, "for": lasts })
}

fn cut_off_controller(lasts: &str) -> Vec<Value> {
    let sides = json!([["controller-3"], ["controller-1", "controller-2", "all:brokers"]]);
    vec![fault("5s", json!({ "cut": { "sides": sides } }), lasts)]
}

#[test]
fn strimzi_counts_only_voters_that_have_caught_up_and_rolls_the_active_one_last() {
    let (_, events) = strimzi("all:controllers", cut_off_controller("90s"), "200s", json!({}));
    // The voter that is behind may go. The others wait for the try that follows the network partition.
    assert_eq!(events.deleted().len(), 3);
    assert_eq!(events.deleted()[0], "controller-3");
    assert!(events.seconds("pod.delete")[1] >= 95);
    assert!(!events.with("since controller-3 has not caught up").is_empty());
    assert!(events.with("is the active controller, and goes last")[0].1.starts_with(&events.deleted()[2]));
}

#[test]
fn strimzi_gives_up_after_ten_tries_and_rolls_no_broker_until_its_next_reconciliation() {
    let (_, events) = strimzi("all:servers", cut_off_controller("165s"), "380s", json!({}));
    // The waits between ten tries add up to 127.75 s. The restart of controller-3 delays one of them.
    let gave_up = events.seconds("Strimzi gives up");
    assert!(!gave_up.is_empty() && gave_up.iter().all(|it| (157..170).contains(it)), "{gave_up:?}");
    assert!(events.seconds("pod.delete")[1] >= 170);
    assert_eq!(events.deleted()[3..], ["broker-1", "broker-2", "broker-3"]);
}

#[test]
fn strimzi_waits_five_minutes_for_an_unready_pod_and_longer_for_log_recovery() {
    let crash = vec![fault("10s", json!({ "crash": { "node": "broker-2" } }), "1s")];
    // One thread takes 600 s for these logs.
    let slow = json!({ "topology/log_recovery": { "data": "30GB" }, "topology/broker_config": { "num.recovery.threads.per.data.dir": 1 } });
    let (_, events) = strimzi("broker-2", crash, "700s", slow);
    assert_eq!(events.seconds("broker-2 is in log recovery"), [330]);
    assert!(events.seconds("pod.delete")[0] > 611);
    let never = json!({ "topology/pods/brokers/readiness_probe/initial_delay": "1h" });
    let (_, events) = strimzi("broker-3", Vec::new(), "340s", never);
    assert_eq!(events.seconds("broker-3 pod.delete"), [330]);
}

#[test]
fn strimzi_replaces_a_stuck_pod_at_once_and_stops_at_one_that_is_up_to_date() {
    let down = || vec![fault("10s", json!({ "crash": { "node": "broker-2" } }), "30s")];
    assert_eq!(strimzi("all:brokers", down(), "60s", json!({})).1.seconds("broker-2 pod.delete"), [30]);
    let (_, events) = strimzi("broker-1", down(), "40s", json!({}));
    assert!(events.deleted().is_empty());
    assert_eq!(events.seconds("broker-2 does not start, so Strimzi gives up"), [30]);
}

#[test]
fn strimzi_spares_a_replica_outside_an_isr_that_is_too_small() {
    let sides = json!([["broker-2", "broker-3"], ["broker-1", "all:controllers"]]);
    let (run, events) =
        strimzi("broker-3", vec![fault("5s", json!({ "cut": { "sides": sides } }), "45s")], "50s", json!({}));
    assert!(
        events.deleted().is_empty()
            && run.faults[1].what.contains("needs broker-3 for min.insync.replicas=2")
    );
}

#[test]
fn strimzi_restarts_a_node_that_does_not_respond_at_its_last_try() {
    let hang = vec![fault("10s", json!({ "pause": { "node": "broker-1" } }), "460s")];
    let (_, events) = strimzi("broker-1", hang, "480s", json!({ "topology/pods/brokers": {} }));
    // Ten timeouts of 30 s, and the waits between them.
    assert_eq!(events.seconds("pod.delete"), [457]);
}

#[test]
fn strimzi_rolls_zookeeper_before_the_brokers() {
    let set = json!({ "faults/0/do/rolling_update/node": "all:servers", "workload": [], "require": [], "phases/chaos": "60s",
        "topology": { "coordination": "zookeeper", "zookeepers": 3, "brokers": 3, "topics": [{ "name": "orders" }],
            "pods": { "operator": "strimzi", "controllers": {}, "brokers": { "readiness_probe": { "check": "broker_state" } } } } });
    let (_, events) = run("rolling-update", set, &[]);
    let deleted = events.deleted();
    assert!(deleted.len() == 6 && deleted[3..].iter().all(|it| it.starts_with("broker-")), "{deleted:?}");
}

#[test]
fn impossible_pods_are_refused() {
    for (set, problem) in [
        (json!({ "topology/pods/brokers/liveness_probe/period": "0s" }), "`period` cannot be 0s"),
        (json!({ "topology/pods/brokers/liveness_probe/success_threshold": 2 }), "Kubernetes rejects"),
        (json!({ "topology/pods/brokers/liveness_probe/check": "controller_tcp" }), "no controller port"),
        (json!({ "topology/pods/brokers/liveness_probe/termination_grace_period": "0s" }), "cannot be 0s"),
        (
            json!({ "topology/pods/brokers/readiness_probe": { "check": "tcp", "termination_grace_period": "5s" } }),
            "Kubernetes rejects",
        ),
        (
            json!({ "topology/pods/operator": "strimzi", POLICY: "Parallel" }),
            "Strimzi has no `pod_management_policy`",
        ),
        (json!({ "topology/log_recovery/data": "9000GB" }), "more than 24h"),
        (json!({ "faults/0/do": { "drain": { "node": "controller-1" } } }), "hits no pod"),
    ] {
        let title = load("liveness-probe", set).expect_err(problem);
        assert!(title.contains(problem), "{title}");
    }
    let refused = load("liveness-probe", json!({})).expect("it is valid").impossible_on_kafka();
    assert_eq!(refused.iter().map(|it| it.what.as_str()).collect::<Vec<_>>(), ["pods", "log_recovery"]);
}
