//! How a run begins: with a cluster that runs, or under load.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use serde_json::{Value, json};
use trial::{Options, Run, Scenario, simulate};
use trial_library::scenario::{self, file::ClusterStart};
use trial_model::{event::Event, time::Instant, units::NodeId};
use trial_sim::{
    names::RunNames,
    trace::{Reader, Step},
    world_event::WorldEvent,
};

/// What the start of a run has left.
#[derive(Default)]
struct Seen {
    /// The brokers with replicas of each topic.
    brokers: BTreeMap<String, BTreeSet<NodeId>>,
    /// When each client reported its first event, in milliseconds.
    began: BTreeMap<String, u64>,
}

struct Watcher(Arc<Mutex<Seen>>);

impl Reader for Watcher {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        let mut seen = self.0.lock().expect("no test has panicked");
        seen.began.entry(names.node_name(step.node)).or_insert(step.at.0 / 1_000_000);
        for event in step.events {
            if let Event::LeaderStarted { partition, .. } | Event::FollowerStarted { partition, .. } = event
                && let Some(topic) = names.topic(partition.topic)
            {
                seen.brokers.entry(topic.to_string()).or_default().insert(step.node);
            }
        }
    }

    fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
}

fn load(file: &Value) -> Scenario {
    scenario::load(&file.to_string(), &[]).unwrap_or_else(|problems| panic!("{problems:#?}"))
}

fn run(file: &Value, seed: u64) -> (Run, Seen) {
    let seen = Arc::default();
    let readers: Vec<Box<dyn Reader>> = vec![Box::new(Watcher(Arc::clone(&seen)))];
    let run = simulate(&load(file), seed, Options { readers, ..Options::default() });
    let seen = std::mem::take(&mut *seen.lock().expect("the run has ended"));
    (run, seen)
}

/// Twelve brokers in three zones, without a fault.
fn healthy() -> Value {
    json!({ "version": 1, "name": "healthy",
        "topology": { "controllers": 3, "brokers": 12, "racks": 3, "topics": [
            { "name": "payments", "partitions": 24, "replication": 3, "config": { "min.insync.replicas": 2 } }] },
        "workload": [
            { "producer": { "name": "checkout", "topic": "payments", "rate": "50/s" } },
            { "consumer": { "name": "ledger", "topic": "payments", "group": "ledger", "count": 2 } }],
        "phases": { "chaos": "12s" },
        "require": [{ "produce_latency": { "max": "500ms" } }, { "lag": { "p99": "500ms" } }] })
}

#[test]
fn topics_lie_on_all_brokers_and_the_start_is_no_wait() {
    for coordination in ["kraft", "zookeeper"] {
        let mut file = healthy();
        file["topology"]["coordination"] = coordination.into();
        for seed in 1..=trial_tests::searched(4, 30) {
            let (run, seen) = run(&file, seed);
            assert!(run.kept(), "{coordination}, seed {seed}: {:?}", run.violations);
            for topic in ["payments", "__consumer_offsets"] {
                assert_eq!(seen.brokers[topic].len(), 12, "{coordination}, seed {seed}, {topic}");
            }
        }
    }
}

#[test]
fn a_cluster_that_runs_survives_a_zone_and_one_that_started_under_load_may_not() {
    let mut file = healthy();
    file["workload"] =
        json!([{ "producer": { "name": "checkout", "topic": "payments", "rate": "10/s", "from": "6s" } }]);
    file["faults"] = json!([{ "id": "zone", "when": { "at": "10s" }, "for": "60s",
        "do": { "crash": { "node": "rack:a", "lose_unsynced": true } } }]);
    file["phases"] = json!({ "chaos": "75s", "settle": "30s" });
    file["require"] = json!(["no_loss", { "produce_latency": { "max": "45s" } }]);
    let (running, seen) = run(&file, 12);
    assert!(running.kept(), "{:?}", running.violations);
    assert_eq!(seen.brokers["payments"].len(), 12);
    file["phases"]["start"] = "under_load".into();
    assert!(run(&file, 12).1.brokers["payments"].len() < 12);
}

#[test]
fn the_first_transaction_finds_its_topic() {
    let mut file = healthy();
    file["workload"] = json!([{ "producer": {
        "name": "checkout", "topic": "payments", "rate": "20/s", "from": "6s", "transactions": { "records": 5 } } }]);
    // Under ZooKeeper, a topic that is created now would leave this broker out.
    file["topology"]["coordination"] = "zookeeper".into();
    file["faults"] =
        json!([{ "id": "away", "when": { "at": "4s" }, "do": { "shutdown": { "node": "broker-5" } } }]);
    file["require"] = json!([]);
    let (run, seen) = run(&file, 1);
    assert!(run.kept(), "{:?}", run.violations);
    assert_eq!(seen.brokers["__transaction_state"].len(), 12);
}

#[test]
fn a_broker_that_cannot_come_is_not_waited_for() {
    let faults = [
        (json!({ "crash": { "node": "broker-4" } }), 4_000),
        (json!({ "pause": { "node": "broker-4" } }), 4_000),
        (json!({ "network_partition": { "sides": [["broker-4"], ["rest"]] } }), 9_000),
    ];
    for (act, latest) in faults {
        let mut file = healthy();
        file["faults"] = json!([{ "id": "away", "when": { "at": "0s" }, "do": act, "for": "11s" }]);
        file["require"] = json!([]);
        let (run, seen) = run(&file, 1);
        assert!(run.kept(), "{act}: {:?}", run.violations);
        assert_eq!(seen.brokers["payments"].len(), 11, "{act}");
        assert!(seen.began["checkout"] < latest, "{act}: {}", seen.began["checkout"]);
    }
}

#[test]
fn times_before_the_cluster_runs_keep_their_meaning() {
    let mut file = healthy();
    file["workload"] = json!([
        { "producer": { "name": "early", "topic": "payments", "rate": "50/s", "until": "600ms" } },
        { "producer": { "name": "steady", "topic": "payments", "rate": "50/s", "from": "5s", "until": "7s" } },
        { "consumer": { "name": "late", "topic": "payments" } },
        { "admin": { "name": "op", "steps": [
            { "at": "100ms", "do": { "create_topic": { "name": "more", "partitions": 12 } } }] } }]);
    file["faults"] = json!([{ "id": "absent", "when": { "at": "0s" }, "do": { "crash": { "node": "late" } }, "for": "8s" }]);
    file["require"] = json!([]);
    let (run, seen) = run(&file, 1);
    assert!(run.kept(), "{:?}", run.violations);
    let acknowledged: Vec<u64> = run.clients.producers.iter().map(|it| it.acknowledged).collect();
    assert_eq!(acknowledged, [30, 100]);
    assert_eq!(seen.brokers["more"].len(), 12);
    assert!((8_000..8_100).contains(&seen.began["late"]), "{}", seen.began["late"]);
}

#[test]
fn a_repro_that_does_not_name_its_start_began_under_load() {
    let mut file = healthy();
    file["seed"] = "0xc".into();
    assert_eq!(load(&file).phases.start, ClusterStart::Running);
    file["origin"] = json!({ "found_by": "trial run", "seed": "0xc" });
    let mut repro = load(&file);
    assert_eq!(repro.phases.start, ClusterStart::UnderLoad);
    repro.phases.start = ClusterStart::Running;
    assert_eq!(scenario::load(&trial_search::search::shrink::written(&repro), &[]).ok(), Some(repro));
}

/// A run for each kind of reader.
fn readers_with(faults: Value) -> impl Iterator<Item = (Value, Run)> {
    let readers = [
        json!({ "consumer": { "name": "ledger", "topic": "payments" } }),
        json!({ "consumer": { "name": "ledger", "topic": "payments", "group": "ledger" } }),
        json!({ "consumer": { "name": "ledger", "topic": "payments", "group": "ledger", "count": 2 } }),
        json!({ "consumer": { "name": "ledger", "topic": "payments", "group": "ledger", "config": { "group.protocol": "consumer" } } }),
        json!({ "share_consumer": { "name": "ledger", "topic": "payments", "group": "ledger" } }),
    ];
    readers.into_iter().map(move |reader| {
        let file = json!({ "version": 1, "name": "first-start",
            "topology": { "controllers": 1, "brokers": 3, "topics": [{ "name": "payments", "replication": 3 }],
                "broker_config": { "offsets.topic.num.partitions": 1, "group.share.auto.offset.reset": "earliest" } },
            "workload": [{ "producer": { "name": "checkout", "topic": "payments", "rate": "20/s" } }, reader],
            "faults": faults, "phases": { "chaos": "25s" }, "require": [{ "lag": { "max": "2s" } }] });
        (reader, simulate(&load(&file), 1, Options { timeline: true, ..Options::default() }))
    })
}

#[test]
fn a_fault_that_delays_the_first_start_of_a_reader_is_latency() {
    let cut = json!({ "network_partition": { "sides": [["app:ledger"], ["rest"]] } });
    for (reader, run) in
        readers_with(json!([{ "id": "cut", "when": { "at": "0s" }, "do": cut, "for": "15s" }]))
    {
        let broken: Vec<&str> = run.violations.iter().map(|it| it.check).collect();
        assert_eq!(broken, ["lag"], "{reader}");
        let longest = run.clients.groups[0].waits.expect("it has processed records").longest;
        assert!(longest > 12_000_000_000, "{reader}: {longest}");
        // A share group has no timeline of its waits.
        if reader["consumer"].is_object() {
            let waits = format!("{:?}", run.timeline.waits);
            assert!(waits.contains("(fault `cut`)"), "{reader}: {waits}");
        }
    }
}

#[test]
fn a_fault_that_does_not_delay_the_first_start_is_no_latency() {
    let slow = json!({ "slow_link": { "from": "broker-1", "to": "broker-2", "by": "5ms" } });
    for (reader, run) in
        readers_with(json!([{ "id": "slow", "when": { "at": "0s" }, "do": slow, "for": "15s" }]))
    {
        assert!(run.kept(), "{reader}: {:?}", run.violations);
        assert!(run.clients.groups[0].processed > 400, "{reader}");
    }
}

#[test]
fn a_short_crash_is_not_why_a_group_that_is_cut_off_does_not_begin() {
    let faults = json!([
        { "id": "cut", "when": { "at": "0s" }, "do": { "network_partition": { "sides": [["app:ledger"], ["rest"]] } }, "for": "15s" },
        { "id": "crash", "when": { "at": "2s" }, "do": { "crash": { "node": "app:ledger" } }, "for": "1s" }]);
    for (reader, run) in readers_with(faults).filter(|it| it.0["consumer"]["group"].is_string()) {
        let wait = run.timeline.waits.iter().find(|it| it.is_reader).expect("it has waited");
        let causes = wait.holds[0].causes.join("; ");
        assert!(causes.contains("`cut`") && !causes.contains("`crash`"), "{reader}: {causes}");
    }
}
