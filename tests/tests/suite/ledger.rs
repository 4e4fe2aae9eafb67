//! Every record ends in one state, and requirements judge these states. `tests/verdicts` does the same with programs.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use serde_json::{Value, json};
use trial::{Options, Run, Scenario};
use trial_model::{
    event::Event,
    rng::Rng,
    time::Instant,
    units::{Offset, TopicPartition},
};
use trial_sim::{
    judge::ledger::{ConsumedState as Consumed, ProducedState as Produced},
    names::RunNames,
    require::REQUIREMENTS,
    trace::{Reader, Step},
    world_event::WorldEvent,
};
use trial_tests::searched;

/// A topic with three partitions on three brokers. `more` replaces keys of the scenario.
fn scenario(workload: Value, more: Value) -> Scenario {
    let mut it = json!({
        "version": 1, "name": "it", "workload": workload, "phases": { "chaos": "25s", "settle": "60s" },
        "topology": { "controllers": 1, "brokers": 3, "broker_config": { "offsets.topic.num.partitions": 1 },
            "topics": [{ "name": "events", "partitions": 3, "replication": 3, "config": { "unclean.leader.election.enable": true } }] },
    });
    it.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    serde_json::from_str(&it.to_string()).unwrap()
}

fn producer(acks: &str) -> Value {
    json!({ "producer": { "name": "api", "topic": "events", "rate": "20/s", "keys": { "uniform": { "count": 200 } }, "from": "6s",
        "acks": acks.parse::<u8>().map_or(json!(acks), Value::from), "config": { "metadata.max.age.ms": 1000 } } })
}

fn consumer(from: &str, metadata_age: u32) -> Value {
    json!({ "consumer": { "name": "store", "topic": "events", "group": "store", "from": from, "config": { "metadata.max.age.ms": metadata_age } } })
}

fn more_partitions() -> Value {
    json!({ "admin": { "name": "ops", "steps": [{ "at": "10s", "do": { "create_partitions": { "topic": "events", "total": 6 } } }] } })
}

fn run(scenario: &Scenario) -> Run {
    trial::simulate(scenario, 1, Options { timeline: true, ..Options::default() })
}

fn broken(run: &Run) -> Vec<&str> {
    run.violations.iter().map(|it| it.check).collect()
}

/// The values in the events of clients, collected without the judge.
#[derive(Default)]
struct Values {
    sent: BTreeMap<u64, Vec<u8>>,
    /// With `acks=0`, all that have left the producer.
    acknowledged: BTreeSet<Vec<u8>>,
    polled: BTreeMap<(TopicPartition, Offset), Vec<u8>>,
    processed: BTreeSet<Vec<u8>>,
    /// The logs at the end, read from their start.
    logs: BTreeSet<Vec<u8>>,
}

struct Collector(Arc<Mutex<Values>>);

impl Reader for Collector {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        let (it, name) = (&mut *self.0.lock().unwrap(), names.node_name(step.node));
        for event in step.events {
            match (name.as_str(), event) {
                ("api", Event::RecordSent { tag, value, .. }) => {
                    drop(it.sent.insert(tag.0, value.0.to_vec()))
                }
                ("api", Event::RecordAcked { tag, .. }) => {
                    it.acknowledged.insert(it.sent[&tag.0].clone());
                }
                (_, Event::Delivered { value, .. }) if !value.0.starts_with(b"api") => {}
                ("store", Event::Delivered { partition, offset, value, .. }) => {
                    drop(it.polled.insert((*partition, *offset), value.0.to_vec()))
                }
                ("store", Event::Processed { partition, from, to }) => {
                    it.processed.extend(
                        it.polled.range((*partition, *from)..(*partition, *to)).map(|it| it.1.clone()),
                    );
                }
                (_, Event::Delivered { value, .. }) => drop(it.logs.insert(value.0.to_vec())),
                _ => {}
            }
        }
    }

    fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
}

#[test]
fn the_states_add_up_to_what_was_sent_and_to_the_logs() {
    let (mut produced, mut consumed) = (BTreeSet::new(), BTreeSet::new());
    for seed in 0..searched(30, 600) {
        let mut rng = Rng::named(seed, "ledger");
        let mut pick = |all: &[&'static str]| *rng.pick(all).unwrap();
        let workload = json!([
            producer(pick(&["0", "1", "all"])),
            consumer(pick(&["earliest", "latest"]), 15_000),
            more_partitions()
        ]);
        let nemesis = json!({ "between": ["7s", "24s"], "every": { "min": "200ms", "mean": "1s", "max": "3s" }, "at_most": 3,
            "lasts": { "min": "1s", "mean": "6s", "max": "15s" }, "keep": { "brokers": "nothing" },
            "weights": { "power_loss": 3, "network_partition": 3, "client_restart": 2, "reset": 1 } });
        let values = Arc::new(Mutex::new(Values::default()));
        let options = Options { readers: vec![Box::new(Collector(values.clone()))], ..Options::default() };
        let run = trial::simulate(&scenario(workload, json!({ "nemesis": nemesis })), seed, options);
        let Values { sent, acknowledged, processed, logs, .. } = &*values.lock().unwrap();
        let (api, store) = (&run.clients.producers[0], &run.clients.groups[0]);
        let count =
            |states: &[Consumed]| states.iter().filter_map(|it| store.ledger.get(it)).sum::<u64>() as usize;
        let about = format!("seed {seed}: {:?} {:?}", api.ledger, store.ledger);

        let kept = api.count(&[Produced::Acknowledged, Produced::Unconfirmed]);
        assert_eq!(kept as usize, acknowledged.intersection(logs).count(), "{about}");
        assert_eq!(api.lost as usize, acknowledged.difference(logs).count(), "{about}");
        // A record whose `send` never returned has no event.
        assert!((api.refused + api.unanswered) as usize >= sent.len() - acknowledged.len(), "{about}");
        assert_eq!(
            api.ledger.values().sum::<u64>(),
            api.acknowledged + api.refused + api.unanswered,
            "{about}"
        );

        assert_eq!(store.ledger.values().sum::<u64>() as usize, sent.len(), "{about}");
        assert_eq!(count(&[Consumed::Processed, Consumed::Uncommitted]), processed.len(), "{about}");
        assert_eq!(
            count(&[Consumed::Skipped, Consumed::Pending]),
            logs.difference(processed).count(),
            "{about}"
        );
        assert_eq!(count(&[Consumed::Unreadable]), sent.len() - logs.union(processed).count(), "{about}");
        produced.extend(api.ledger.keys().copied());
        consumed.extend(store.ledger.keys().copied());
    }
    assert!(
        produced.is_superset(&[Produced::Lost, Produced::UnconfirmedLost, Produced::Abandoned].into()),
        "{produced:?}"
    );
    assert!(consumed.is_superset(&[Consumed::Skipped, Consumed::Unreadable].into()), "{consumed:?}");
}

#[test]
fn a_group_with_latest_misses_the_first_records_of_new_partitions() {
    let with = |from, age| {
        let required = json!({ "require": ["no_gaps", { "lag": { "max_records": 0 } }] });
        run(&scenario(json!([producer("all"), consumer(from, age), more_partitions()]), required))
    };
    let late = with("latest", 20_000);
    assert_eq!(broken(&late), ["no_gaps"]);
    let (api, store) = (&late.clients.producers[0], &late.clients.groups[0]);
    assert_eq!(store.processed + store.skipped, api.acknowledged);
    assert_eq!(broken(&with("earliest", 20_000)), [""; 0]);
    assert_eq!(broken(&with("latest", 3_000_000)), ["lag"], "it never finds the partitions");
}

#[test]
fn records_without_a_response_count_with_their_latency_so_far() {
    let topology = json!({ "controllers": 1, "brokers": 1, "topics": [{ "name": "events" }], "disk": { "capacity": "500kB" } });
    let workload =
        json!([{ "producer": { "name": "api", "topic": "events", "rate": "20/s", "size": "4kB" } }]);
    let phases = json!({ "chaos": "20s", "settle": "10s" });
    let run = run(&scenario(
        workload,
        json!({ "topology": topology, "phases": phases, "require": [{ "produce_latency": { "max": "15s" } }] }),
    ));
    let api = &run.clients.producers[0];
    assert!(api.refused == 0 && api.count(&[Produced::Pending]) > 200, "{api:?}");
    assert!(broken(&run).contains(&"produce_latency"), "{:?}", run.violations);
    assert!(
        run.timeline.clients[0].waits.iter().flatten().any(|it| it.longest > 15_000_000_000),
        "plots show them"
    );
}

/// `scenarios/gate/` has a run in which each of them fails.
#[test]
fn every_requirement_holds_in_a_healthy_run() {
    let required = json!(["no_loss", "no_kafka_bugs", "no_duplicate_processing", "no_gaps", "no_failed_steps", "no_refusals", "no_rewinds",
        { "produce_latency": { "max": "2s" } }, { "lag": { "group": "store", "max_records": 0, "max": "10s" } },
        { "controller_gap": { "max": "1s" } }, { "no_excuse": "all" }, "no_client_findings", "no_stalls",
        "no_stale_brokers", "no_skipped_offsets", "no_unfetched_commits", "no_zombie_commits", "no_sequence_reuse",
        "no_busy_retries", "no_missed_heartbeats", "no_crash_loop", { "availability": { "min": 1 } },
        { "time_to_recover": { "max": "1s" } }]);
    let it = scenario(
        json!([producer("all"), consumer("earliest", 1_000), more_partitions()]),
        json!({ "require": required }),
    );
    assert_eq!(it.require.len(), REQUIREMENTS.len());
    let run = run(&it);
    assert_eq!(broken(&run), [""; 0]);
    assert!(run.clients.groups[0].processed > 300);
}

/// Retention deletes records after five seconds, and the reader is down from its first second on.
fn overtaken(reader: Value, required: Value) -> Run {
    let mut reader = json!({ "consumer": reader });
    (reader["consumer"]["name"], reader["consumer"]["topic"]) = (json!("store"), json!("events"));
    let more = json!({
        "topology": { "controllers": 1, "brokers": 1,
            "broker_config": { "log.retention.check.interval.ms": 1000, "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1 },
            "topics": [{ "name": "events", "config": { "retention.ms": 5000, "segment.ms": 1000 } }] },
        "faults": [{ "id": "down", "when": { "at": "1s" }, "do": { "crash": { "node": "store" } }, "for": "20s" }],
        "phases": { "chaos": "30s", "settle": "30s" }, "require": [required],
    });
    run(&scenario(
        json!([{ "producer": { "name": "api", "topic": "events", "rate": "20/s" } }, reader]),
        more,
    ))
}

#[test]
fn a_reader_with_earliest_is_owed_the_records_that_were_deleted_before_its_start() {
    let group = json!({ "group": "billing", "config": { "auto.offset.reset": "earliest" } });
    let run = overtaken(group.clone(), json!("no_gaps"));
    assert_eq!(broken(&run), ["no_gaps"]);
    let total = &run.clients.groups[0];
    assert!(total.deleted > 300 && !total.ledger.contains_key(&Consumed::NotDue), "{total:?}");
    for limits in [json!({ "max": "5s" }), json!({ "p50": "60s" }), json!({ "max_records": 0 })] {
        assert_eq!(broken(&overtaken(group.clone(), json!({ "lag": limits }))), ["lag"], "{limits}");
    }
    assert_eq!(broken(&overtaken(group, json!({ "lag": { "max_records": 1000 } }))), [""; 0]);
    assert_eq!(broken(&overtaken(json!({ "from": "earliest" }), json!("no_gaps"))), ["no_gaps"]);
}

#[test]
fn a_group_with_latest_is_not_owed_them() {
    let run = overtaken(json!({ "group": "billing", "from": "latest" }), json!("no_gaps"));
    assert_eq!(broken(&run), [""; 0]);
    assert!(run.clients.groups[0].ledger[&Consumed::NotDue] > 300);
}
