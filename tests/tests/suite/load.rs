//! Producers send the load that their scenario asks for. A client that cannot work gets a note, and runs.

use serde_json::{Value, json};
use trial::{Options, Run, Scenario};
use trial_library::scenario;

fn scenario(workload: Value, more: Value) -> Scenario {
    let mut it = json!({
        "version": 1, "name": "it", "workload": workload, "phases": { "chaos": "30s", "settle": "20s" },
        "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "exports" }], "broker_config": {
            "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1 } },
    });
    it.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    scenario::load(&it.to_string(), &[]).unwrap_or_else(|problems| panic!("{problems:?}"))
}

fn producer(more: Value) -> Value {
    let mut it = json!({ "name": "nightly", "topic": "exports", "rate": "1/m" });
    it.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    json!({ "producer": it })
}

fn peak(at: &str) -> Value {
    json!([{ "at": at, "for": "2s", "rate": "100/s" }])
}

fn run(scenario: &Scenario, seed: u64) -> Run {
    trial::simulate(scenario, seed, Options::default())
}

fn assert_sends_a_peak(scenario: &Scenario) {
    for seed in 1..=3 {
        let acknowledged = run(scenario, seed).clients.producers[0].acknowledged;
        assert!((195..=205).contains(&acknowledged), "{acknowledged} with seed {seed}");
    }
}

#[test]
fn a_peak_does_not_wait_for_the_next_record_of_a_slow_producer() {
    for (from, at) in [("0s", "15s"), ("0s", "0s"), ("10s", "15s"), ("15s", "15s")] {
        assert_sends_a_peak(&scenario(
            json!([producer(json!({ "from": from, "peaks": peak(at) }))]),
            json!({}),
        ));
    }
}

#[test]
fn neither_does_a_burst() {
    let burst = json!({ "id": "rush", "when": { "at": "15s" }, "for": "12s", "do": { "burst": { "node": "nightly", "factor": 1000 } } });
    assert_sends_a_peak(&scenario(json!([producer(json!({}))]), json!({ "faults": [burst] })));
}

#[test]
fn a_peak_outside_the_time_of_its_producer_has_a_note() {
    for (key, time, why) in
        [("from", "17s", "begins at 17s (`from`)"), ("until", "15s", "stops at 15s (`until`)")]
    {
        let it = scenario(json!([producer(json!({ key: time, "peaks": peak("15s") }))]), json!({}));
        assert_eq!(
            scenario::notes(&it),
            [format!("the peak of `nightly` at 15s sends nothing, because the producer {why}")]
        );
    }
}

#[test]
fn a_mistake_that_is_an_outage_has_a_note_and_is_replayed() {
    let latency = json!({ "produce_latency": { "max": "5s" } });
    let large = producer(json!({ "rate": "12/m", "size": "1500kB" }));
    let slow = producer(
        json!({ "rate": "1/s", "transactions": { "records": 2 }, "config": { "transaction.timeout.ms": 1_000_000 } }),
    );
    let hasty = json!({ "consumer": { "name": "ingest", "topic": "exports", "group": "ingest",
        "config": { "session.timeout.ms": 5_000, "auto.offset.reset": "earliest" } } });
    for (workload, required, error, broken) in [
        (json!([large]), &latency, "MESSAGE_TOO_LARGE", "produce_latency"),
        (json!([slow]), &latency, "INVALID_TRANSACTION_TIMEOUT", "produce_latency"),
        (
            json!([producer(json!({ "rate": "1/s" })), hasty]),
            &json!({ "lag": { "max_records": 0 } }),
            "INVALID_SESSION_TIMEOUT",
            "lag",
        ),
    ] {
        let it = scenario(workload, json!({ "require": [required] }));
        let notes = scenario::notes(&it);
        assert!(matches!(&notes[..], [note] if note.contains(error)), "{notes:?}");
        let checks = Vec::from_iter(run(&it, 1).violations.iter().map(|it| it.check));
        assert!(checks.contains(&broken), "{error}: {checks:?}");
    }
}
