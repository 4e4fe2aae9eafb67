//! The limits of a scenario file: what is above one is refused at once, and the message names the limit.

use serde_json::{Value, json};
use trial::scenario::load;

/// The messages about a small scenario with these changes.
fn refusals(changes: &[(&str, Value)]) -> String {
    let text = r#"{ "version": 1, "name": "small",
        "topology": { "controllers": 1, "brokers": 3, "topics": [{ "name": "o", "replication": 3 }] },
        "workload": [
          { "producer": { "name": "p", "topic": "o", "rate": "5/s", "transactions": { "records": 2 } } },
          { "consumer": { "name": "c", "topic": "o", "group": "g" } } ],
        "phases": { "chaos": "5s" } }"#;
    let mut file: Value = serde_json::from_str(text).expect("it is JSON");
    for (path, value) in changes {
        *path.split('/').fold(&mut file, |at, key| &mut at[key]) = value.clone();
    }
    let problems = load(&file.to_string(), &[]).err().unwrap_or_default();
    problems.iter().map(|it| format!("{}: {}\n", it.title, it.label)).collect()
}

fn step(act: Value) -> Value {
    json!([{ "admin": { "name": "op", "steps": [{ "at": "2s", "do": act }] } }])
}

#[test]
fn what_is_above_a_limit_is_refused() {
    let dirs =
        |count: u32| Value::from((0..count).map(|nth| format!("/d{nth}")).collect::<Vec<_>>().join(","));
    let readers =
        (0..10).map(|nth| json!({ "consumer": { "name": format!("c{nth}x"), "topic": "o", "count": 1000 } }));
    let waits = (0..20_001).map(|nth| json!({ "produce_latency": { "max": format!("{nth}ms") } }));
    let cases = [
        ("topology/broker_config/offsets.topic.num.partitions", json!(2_000_000_000), "at most 9996"),
        ("topology/broker_config/transaction.state.log.num.partitions", json!(9_995), "at most 9994"),
        ("topology/node_config/broker-2/offsets.topic.num.partitions", json!(9_997), "at most 9996"),
        ("topology/broker_config/log.dirs", dirs(100_000), "at most 32767 bytes"),
        ("topology/broker_config/log.dirs", dirs(1_000), "up to 31 different directories"),
        (
            "topology/topics",
            json!([{ "name": "o", "assignment": [vec![1; 1_001]] }]),
            "at most 1000 replicas",
        ),
        (
            "workload",
            step(json!({ "reassign": { "partition": "o-0", "replicas": vec![1; 1_001] } })),
            "at most 1000 replicas",
        ),
        (
            "workload",
            step(json!({ "create_partitions": { "topic": "o", "total": 100_001 } })),
            "at most 100000 partitions",
        ),
        ("workload", readers.collect(), "at most 9000 processes"),
        ("require", waits.collect(), "at most 20000 requirements"),
    ];
    for (path, value, limit) in cases {
        let said = refusals(&[(path, value)]);
        assert!(said.contains(limit) && said.len() < 300, "{path}: {said:.400}");
    }
}

#[test]
fn no_server_of_zookeeper_has_the_id_of_a_client() {
    for key in ["topology/zookeepers", "topology/controllers"] {
        let with =
            |count: u32| refusals(&[("topology/coordination", json!("zookeeper")), (key, json!(count))]);
        assert_eq!(with(999), "");
        assert!(with(1_000).contains("1 to 999"), "{key}: {}", with(1_000));
    }
}
