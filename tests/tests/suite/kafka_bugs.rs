//! Where Kafka 4.3.1 breaks a promise or gives up, Trial does so too, and says it.

use std::sync::{Arc, Mutex};

use trial::{Options, Run, scenario::Change, simulate};
use trial_library::scenario;
use trial_model::{
    event::{Event, EventKind},
    time::Instant,
};
use trial_sim::trace::{Reader, Step, names::RunNames, world_event::WorldEvent};
use trial_tests::root;

/// All events of a run: the kind, the node and the text.
#[derive(Clone, Default)]
struct Events(Arc<Mutex<Vec<(EventKind, String)>>>);

impl Reader for Events {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        let told = |it: &Event| (it.kind(), format!("{}: {}", names.node_name(step.node), it.show(names)));
        self.0.lock().expect("no test has panicked").extend(step.events.iter().map(told));
    }

    fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
}

impl Events {
    /// The events of a kind whose text has these words.
    fn with(&self, kind: EventKind, words: &str) -> Vec<String> {
        let all = self.0.lock().expect("no test has panicked");
        all.iter().filter(|it| it.0 == kind && it.1.contains(words)).map(|it| it.1.clone()).collect()
    }
}

fn run(name: &str, set: &[(&str, &str)]) -> (Run, Events) {
    let change = |(path, value): &(&str, &str)| Change {
        path: path.split('.').map(String::from).collect(),
        value: serde_json::from_str(value).expect("it is JSON"),
    };
    let text = std::fs::read_to_string(root().join(format!("scenarios/{name}.scenario.json")));
    let changes: Vec<Change> = set.iter().map(change).collect();
    let scenario = scenario::load(&text.expect("the scenario exists"), &changes).expect("the changes fit");
    let events = Events::default();
    (
        simulate(&scenario, 1, Options { readers: vec![Box::new(events.clone())], ..Options::default() }),
        events,
    )
}

/// What the report of a passing run says about Kafka's bugs, in one text. Empty if it says nothing.
fn broken_by_kafka(run: &Run) -> String {
    assert!(run.violations.is_empty() && run.settled.is_some(), "{:?}", run.violations);
    let told = run.against.iter().filter(|it| it.check == "no_kafka_bugs");
    let texts = told.flat_map(|it| [&it.headline].into_iter().chain(it.lines.iter().map(|line| &line.1)));
    texts.cloned().collect::<Vec<_>>().join("\n")
}

#[track_caller]
fn assert_has(text: &str, words: &[&str]) {
    assert!(words.iter().all(|it| text.contains(it)), "{words:?} in {text:?}");
}

const SEEN: &str = "seen on Kafka 4.3.1";

#[test]
fn a_retry_that_meets_a_restart_is_written_twice() {
    const NAME: &str = "producers/idempotent-retry-meets-a-restart";
    let (restarted, events) = run(NAME, &[]);
    assert_has(&broken_by_kafka(&restarted), &["orders-0 has 3 records of p twice", SEEN]);
    let read = events.with(EventKind::Delivered, "c: ");
    let log: String = read.iter().filter_map(|it| it.split("p/00000").nth(1)?.chars().next()).collect();
    assert_eq!((log.as_str(), restarted.clients.producers[0].acknowledged), ("01234564567", 8));

    let (paused, _) = run(NAME, &[("faults.1.do", r#"{ "pause": { "node": "broker-1" } }"#)]);
    let read = &paused.clients.groups[0];
    assert_eq!((broken_by_kafka(&paused).as_str(), read.processed, read.again), ("", 8, 0));
    let (demanded, _) = run(NAME, &[("expect", r#"{ "violates": "no_duplicates" }"#)]);
    assert_eq!(demanded.violations[0].check, "no_duplicates");
}

const CANCELLED: &str = "operators/cancelled-move-then-a-crash";

#[test]
fn a_removed_replica_in_the_elr_keeps_the_last_leader_from_leading() {
    let (run, events) = run(CANCELLED, &[]);
    assert_has(&broken_by_kafka(&run), &["orders-0 has no leader", "cancelled move", "broker-3", SEEN]);
    let last = events.with(EventKind::PartitionChanged, "orders-0").pop().expect("the ELR has changed");
    assert_has(&last, &["isr {} elr {3}"]);
}

#[test]
fn a_crash_of_the_removed_replica_ends_the_wait() {
    let crash = [("faults.1.do", r#"{ "crash": { "node": "broker-4" } }"#)];
    assert_has(&broken_by_kafka(&run(CANCELLED, &crash).0), &["orders-0 has no leader"]);
    let faults = r#"[
        { "id": "follower", "when": { "at": "5s" }, "do": { "crash": { "node": "broker-2" } }, "for": "33s" },
        { "id": "new", "when": { "at": "5s" }, "do": { "shutdown": { "node": "broker-4" } } },
        { "id": "leader", "when": { "at": "26s" }, "do": { "crash": { "node": "broker-1" } }, "for": "12s" },
        { "id": "removed", "when": { "at": "42s" }, "do": { "crash": { "node": "broker-3" } }, "for": "1s" }]"#;
    let (run, _) = run(CANCELLED, &[("faults", faults)]);
    assert_eq!((broken_by_kafka(&run).as_str(), run.clients.producers[0].acknowledged), ("", 121));
}

#[test]
fn other_ways_to_lose_the_leader_are_told_with_their_evidence() {
    for (name, words) in [
        ("move-to-one-replica-then-a-crash", ["orders-0 has no leader", "not confirmed"]),
        (
            "removed-replica-is-elected",
            ["broker-3 leads orders-0 without its committed records", "not confirmed"],
        ),
        ("elr-on-while-the-only-replica-is-dead", ["no last known leader", SEEN]),
    ] {
        assert_has(&broken_by_kafka(&run(&format!("regressions/{name}"), &[]).0), &words);
    }
}

#[test]
fn a_second_move_that_does_not_give_what_it_asks_for_is_told() {
    const BOTH: &str = "operators/second-move-keeps-both";
    const REPLICAS: &str = "workload.1.admin.steps.1.do.reassign.replicas";
    let told = |name, set: &[(&str, &str)]| broken_by_kafka(&run(name, set).0);
    assert_has(&told(BOTH, &[]), &["brokers {1,2}, and has ended on {2}", SEEN]);
    // This request changes no metadata.
    assert_has(&told(BOTH, &[(REPLICAS, "[2, 1]")]), &["has ended on {2}"]);
    assert_eq!(told(BOTH, &[(REPLICAS, "[2]")]), "");
    assert_eq!(told(BOTH, &[("workload.1.admin.steps.1.at", r#""22s""#)]), "", "the first move has ended");
    assert_has(&told("operators/second-move-goes-back", &[]), &["the move of orders-0 never ends", SEEN]);
}

#[test]
fn brokers_end_themselves_when_the_controllers_forget_committed_metadata() {
    let (run, events) = run("operators/controllers-forget-a-topic", &[]);
    let headline = "the controllers have forgotten committed metadata: the creation of topic late";
    assert_eq!(run.violations[0].headline, headline);
    assert_eq!(events.with(EventKind::Halted, "quorum lacks committed metadata").len(), 3);
}

const THROTTLED: &str = "operators/throttled-move-off-a-dead-broker";

#[test]
fn a_throttled_move_needs_all_its_brokers() {
    const STEP: &str = "workload.1.admin.steps.0.do.reassign";
    let end = |set: &[(&str, &str)]| {
        let (run, events) = run(THROTTLED, set);
        assert_eq!(broken_by_kafka(&run), "");
        (
            events.with(EventKind::AdminDone, "op: ").concat(),
            !events.with(EventKind::ReplicasMoved, "").is_empty(),
        )
    };
    let (told, is_moved) = end(&[]);
    assert!(told.contains("REQUEST_TIMED_OUT") && !is_moved, "{told}");
    let (told, is_moved) =
        end(&[(STEP, r#"{ "partition": "orders-0", "replicas": [4, 2, 3], "throttle": "1MB/s" }"#)]);
    assert!(told.contains("BROKER_NOT_AVAILABLE") && !is_moved, "{told}");
    assert!(end(&[(STEP, r#"{ "partition": "orders-0", "replicas": [1, 2, 4] }"#)]).1, "without a throttle");
    assert!(end(&[("faults.0.for", r#""30s""#)]).1, "the broker is back in time");
}

#[test]
fn a_dead_broker_cannot_take_a_setting_of_its_own() {
    for (broker, is_taken) in [(2, true), (3, false)] {
        let step = format!(
            r#"{{ "alter_brokers": {{ "broker": {broker}, "config": {{ "log.retention.ms": 900000 }} }} }}"#
        );
        let (_, events) = run(THROTTLED, &[("workload.1.admin.steps.0.do", &step)]);
        assert_eq!(!events.with(EventKind::SettingChanged, "log.retention.ms").is_empty(), is_taken);
    }
}

#[test]
fn a_high_latency_does_not_hide_a_torn_transaction() {
    let (run, _) = run("excuses/second-failover-tears-a-transaction", &[]);
    let told: Vec<&str> = run.against.iter().map(|it| it.headline.as_str()).collect();
    for words in ["latency", "Kafka breaks a promise here: only a part of a transaction"] {
        assert!(told.iter().any(|it| it.contains(words)), "{told:?}");
    }
}
