//! Does a run report records that were lost or given up although no check fails?

use trial::{Options, Run, simulate};
use trial_model::protocol::ErrorCode;

fn run(text: &str) -> Run {
    let scenario = trial::scenario::load(text, &[]).expect("the scenario is valid");
    simulate(&scenario, 1, Options::default())
}

/// Kafka promises nothing when all replicas lose their disks. What was on them is counted all the same.
#[test]
fn records_that_are_lost_with_all_disks_are_counted() {
    let run = run(r#"{ "version": 1, "name": "all-disks-lost",
        "topology": { "controllers": 1, "brokers": 3,
          "topics": [{ "name": "t", "replication": 3, "config": { "min.insync.replicas": 2 } }] },
        "workload": [{ "producer": { "name": "p", "topic": "t", "rate": "100/s" } }],
        "faults": [{ "id": "gone", "when": { "at": "5s" }, "do": { "lose_disk": { "node": "all:brokers" } }, "for": "1s" }],
        "phases": { "chaos": "15s", "settle": "30s" }, "expect": "pass" }"#);
    assert!(run.violations.is_empty(), "the checks found violations: {:?}", run.violations);
    let [lost] = &run.lost[..] else {
        panic!("exactly one partition must have lost records: {:?}", run.lost)
    };
    assert!(
        lost.partition == "t-0" && lost.first.0 == 0 && lost.records == lost.end.0,
        "unexpected loss: {lost:?}"
    );
    assert!((450..=500).contains(&lost.records), "5 s of 100 records a second: {lost:?}");
}

/// A broker refuses records that are stamped more than an hour in its future (KIP-937).
#[test]
fn records_that_are_refused_are_counted_by_their_error() {
    let run = run(r#"{ "version": 1, "name": "future",
        "topology": { "controllers": 1, "brokers": 1, "clocks": [{ "node": "p", "offset": "2h" }],
          "topics": [{ "name": "t", "replication": 1, "config": { "min.insync.replicas": 1 } }] },
        "workload": [{ "producer": { "name": "p", "topic": "t", "rate": "10/s", "until": "5s" } }],
        "phases": { "chaos": "10s", "settle": "10s" }, "expect": "pass" }"#);
    let [(ErrorCode::InvalidTimestamp, records)] = run.given_up.iter().collect::<Vec<_>>()[..] else {
        panic!("all are refused for one reason: {:?}", run.given_up)
    };
    assert!((25..=51).contains(records), "25 to 51 records must be refused: {records}");
    assert!(run.lost.is_empty(), "no record may be lost: {:?}", run.lost);
}
