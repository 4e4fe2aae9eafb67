//! Racks: where replicas are placed, what a fault of a rack hits, which replica a consumer reads from.

use std::collections::BTreeSet;

use trial::{Options, Run, Scenario, simulate};
use trial_library::scenario;

fn load(text: &str) -> Scenario {
    scenario::load(text, &[]).unwrap_or_else(|problems| panic!("{problems:#?}"))
}

fn count(run: &Run, event: &str) -> u64 {
    run.events.get(event).copied().unwrap_or_default()
}

/// Six brokers in two racks, and a fault.
fn two_racks(settings: &str, act: &str) -> Scenario {
    load(&format!(
        r#"{{ "version": 1, "name": "racks",
          "topology": {{ "controllers": 1, "brokers": 6, "racks": 2, "broker_config": {{ {settings} }},
            "topics": [{{ "name": "orders", "partitions": 12, "replication": 3 }}] }},
          "workload": [{{ "producer": {{ "name": "shop", "topic": "orders", "rate": "60/s", "keys": {{ "cycle": {{ "count": 60 }} }} }} }}],
          "faults": [{{ "id": "rack", "when": {{ "at": "6s" }}, "do": {act}, "for": "3s" }}],
          "phases": {{ "chaos": "12s", "settle": "30s" }} }}"#
    ))
}

#[test]
fn a_fault_takes_a_whole_rack() {
    let faults = [
        (
            r#"{ "crash": { "node": "rack:a", "lose_unsynced": true } }"#,
            "power loss of rack a (broker-1, broker-3, broker-5)",
        ),
        (r#"{ "pause": { "node": "all:rack-of:broker-2" } }"#, "pause broker-2, broker-4, broker-6"),
        (
            r#"{ "network_partition": { "sides": [["rack:b"], ["rest"]] } }"#,
            "network partition between broker-2 broker-4 broker-6 and all others",
        ),
        (
            r#"{ "slow_node": { "node": "rack:b", "by": "5ms" } }"#,
            "slow rack b (broker-2, broker-4, broker-6)",
        ),
    ];
    for (act, what) in faults {
        let run = simulate(&two_racks("", act), 1, Options::default());
        assert!(run.kept(), "{act}: {:?}", run.violations);
        assert_eq!(run.faults[0].what, format!("{what} for 3s"));
    }
}

/// The disks of a whole rack are gone. Only with `broker.rack` is there a copy of every record elsewhere.
#[test]
fn brokers_that_know_their_racks_survive_the_loss_of_one() {
    let fire = r#"{ "lose_disk": { "node": "rack:a" } }"#;
    let mut lost = [0, 0];
    for seed in 1..=3 {
        for (nth, settings) in [r#""broker.rack": """#, ""].into_iter().enumerate() {
            let mut scenario = two_racks(settings, fire);
            // A partition gets brokers with neighbouring numbers.
            scenario.topology.racks =
                serde_json::from_str(r#"["a", "a", "a", "b", "b", "b"]"#).expect("they are racks");
            let run = simulate(&scenario, seed, Options::default());
            lost[nth] += run.lost.len();
        }
    }
    assert!(lost[0] > 0 && lost[1] == 0, "{lost:?}");
}

#[test]
fn a_consumer_reads_from_its_rack_and_returns_to_the_leader() {
    let mut scenario = trial_tests::scenario("consumers/nearest-replica");
    // A follower that is named only in the values of the model would get lost in Kafka's frames.
    scenario.wire = Some(true);
    let run = simulate(&scenario, 1, Options::default());
    assert!(run.kept(), "{:?}", run.violations);
    assert!(count(&run, "consume.replica") >= 4, "{:?}", run.events);
    let mut text = serde_json::to_value(&scenario).expect("can be written");
    text["workload"][1]["consumer"]["config"]["client.rack"] = "".into();
    text["properties"] = serde_json::json!([]);
    let run = simulate(&load(&text.to_string()), 1, Options::default());
    assert_eq!(count(&run, "consume.replica"), 0, "a consumer without a rack reads from leaders");
}

/// The consumer starts late. By then the followers have the first records only on their disks.
#[test]
fn a_follower_returns_records_that_are_no_longer_in_memory() {
    let scenario = load(
        r#"{ "version": 1, "name": "cold",
          "topology": { "controllers": 1, "brokers": 3, "racks": 3,
            "broker_config": { "log.cache.bytes": 0,
              "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector" },
            "topics": [{ "name": "orders", "partitions": 3, "replication": 3 }] },
          "workload": [
            { "producer": { "name": "shop", "topic": "orders", "rate": "100/s", "until": "3s" } },
            { "consumer": { "name": "late", "topic": "orders", "from": "earliest", "config": { "client.rack": "b" },
                            "steps": [{ "at": "100ms", "do": { "pause": {} } }, { "at": "4s", "do": { "resume": {} } }] } }],
          "phases": { "chaos": "8s", "settle": "20s" } }"#,
    );
    let run = simulate(&scenario, 1, Options::default());
    assert!(run.kept(), "{:?}", run.violations);
    assert!(count(&run, "consume.replica") > 0 && count(&run, "consume.read") > 250, "{:?}", run.events);
}

#[test]
fn mistakes_about_racks_are_explained() {
    let problems = |topology: &str, node: &str| {
        let text = format!(
            r#"{{ "version": 1, "name": "wrong", "topology": {{ "controllers": 1, "brokers": 3 {topology} }},
              "faults": [{{ "id": "it", "when": {{ "at": "1s" }}, "do": {{ "crash": {{ "node": "{node}" }} }} }}],
              "phases": {{ "chaos": "3s" }} }}"#
        );
        let found = scenario::load(&text, &[]).expect_err("the scenario is wrong");
        found.iter().map(|problem| problem.title.clone()).collect::<BTreeSet<String>>()
    };
    let only = |title: &str| BTreeSet::from([title.to_owned()]);
    assert_eq!(problems("", "rack:a"), only("`it` hits no node: the brokers are in no racks"));
    assert_eq!(
        problems(r#", "racks": 2"#, "rack:c"),
        only("`it` hits no node: no broker is in rack `c`; there are racks a, b")
    );
    assert_eq!(problems(r#", "racks": 4"#, "broker-1"), only("3 brokers cannot be in 4 racks"));
    assert_eq!(
        problems(r#", "racks": ["a", "b"]"#, "broker-1"),
        only("`racks` names 2 racks, but there are 3 brokers")
    );
}

#[test]
fn the_report_of_a_loss_says_that_the_replicas_shared_a_rack() {
    let mut scenario = trial_tests::scenario("outages/rack-loss");
    let replicas = |scenario: &Scenario| {
        let run = simulate(scenario, 1, Options::default());
        let line = run.violations[0].lines.iter().find(|(label, _)| *label == "replicas");
        line.map(|(_, text)| text.clone()).unwrap_or_default()
    };
    assert!(
        replicas(&scenario).ends_with("all in rack a. broker.rack does not say so"),
        "{}",
        replicas(&scenario)
    );
    scenario.topology.racks = None;
    let faults = serde_json::to_string(&scenario.faults).expect("can be written");
    scenario.faults = serde_json::from_str(&faults.replace("rack:a", "isr:orders-4")).expect("can be read");
    assert!(replicas(&scenario).ends_with("No broker.rack keeps them apart"), "{}", replicas(&scenario));
}
