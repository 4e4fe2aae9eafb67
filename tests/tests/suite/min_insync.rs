//! Acknowledged records survive two shutdowns, even if nodes have different values of `min.insync.replicas`.

use serde_json::{Value, json};
use trial::{Engine, Options, scenario::Change};
use trial_library::scenario;
use trial_model::museum::{Bug, Museum};
use trial_tests::{root, verdict};

/// Runs a scenario in which both brokers of a partition shut down one after the other. `settings` are the
/// places below `topology` where `min.insync.replicas` is set, with the values.
fn two_shutdowns(settings: &[(&str, u32)], elr: bool, museum: Museum) -> Result<(), String> {
    let path = root().join("scenarios/museum/min-isr-per-node.scenario.json");
    let text = std::fs::read_to_string(path).expect("the scenario file can be read");
    let change = |place: &str, key: &str, value: Value| {
        let path = ["topology"].into_iter().chain(place.split('/')).chain([key]);
        Change { path: path.map(str::to_owned).collect(), value }
    };
    let mut changes = vec![
        Change { path: vec!["topology".into(), "controllers".into()], value: json!(2) },
        Change {
            path: vec!["topology".into(), "controller_config".into()],
            value: json!({ "broker.session.timeout.ms": 2000, "eligible.leader.replicas.enable": elr }),
        },
    ];
    changes.extend(settings.iter().map(|(place, value)| change(place, "min.insync.replicas", json!(value))));
    let scenario = scenario::load(&text, &changes).expect("the scenario is valid");
    let options = Options { engine: Engine::Direct, museum, ..Options::default() };
    verdict(&scenario, &trial::simulate(&scenario, 1, options))
}

const CONTROLLERS: &str = "controller_config";
const BROKERS: &str = "broker_config";

#[test]
fn no_acknowledged_record_is_lost_with_any_combination_of_settings() {
    for settings in [
        &[][..],
        &[(CONTROLLERS, 2)],
        &[(BROKERS, 2)],
        &[(CONTROLLERS, 1), (BROKERS, 2)],
        &[(CONTROLLERS, 2), (BROKERS, 1)],
        &[(CONTROLLERS, 2), (BROKERS, 3)],
        &[(CONTROLLERS, 3), (BROKERS, 2)],
        &[("node_config/broker-1", 2)],
        &[(CONTROLLERS, 2), ("node_config/broker-1", 3), ("node_config/broker-2", 1)],
        &[("node_config/controller-1", 2)],
        &[("node_config/controller-2", 2)],
    ] {
        for elr in [true, false] {
            let outcome = two_shutdowns(settings, elr, Museum::CLOSED);
            assert_eq!(outcome, Ok(()), "{settings:?}, eligible leader replicas: {elr}");
        }
    }
}

/// `Partition.effectiveMinIsr`: a topic that asks for more replicas in sync than it has needs all of them.
#[test]
fn a_minimum_above_the_number_of_replicas_counts_as_that_number() {
    let acknowledged = |replication: u32, faults: Value| {
        let text = json!({
            "version": 1, "name": "high-minimum", "phases": { "chaos": "6s", "settle": "4s" },
            "topology": { "controllers": 1, "brokers": 2, "topics": [{
                "name": "orders", "replication": replication, "config": { "min.insync.replicas": 99 } }] },
            "workload": [{ "producer": { "name": "p1", "topic": "orders", "rate": "20/s" } }], "faults": faults
        });
        let scenario = scenario::load(&text.to_string(), &[]).expect("the scenario is valid");
        let notes = scenario::notes(&scenario);
        assert!(notes.iter().any(|note| note.contains(&format!("counts as {replication}"))), "{notes:?}");
        let run = trial::simulate(&scenario, 1, Options::default());
        assert_eq!(verdict(&scenario, &run), Ok(()));
        run.acked
    };
    let all = acknowledged(1, json!([]));
    assert!(all[2..6].iter().all(|records| *records > 10), "{all:?}");
    assert_eq!(acknowledged(2, json!([])), all);
    // A member of the ISR is missing until its former session has ended.
    let stop = json!([{ "id": "stop", "when": { "at": "3s" }, "for": "2s",
                        "do": { "shutdown": { "node": "follower:orders-0" } } }]);
    assert_eq!(acknowledged(2, stop)[4..6], [0, 0]);
}

#[test]
fn records_are_lost_if_each_node_uses_its_own_value() {
    let museum = Museum::CLOSED.with(Bug::MinIsrPerNode);
    let lost = two_shutdowns(&[(CONTROLLERS, 2), (BROKERS, 1)], true, museum)
        .expect_err("the run with the planted bug must fail");
    assert!(lost.contains("acked_records_are_readable"), "unexpected output: {lost}");
}
