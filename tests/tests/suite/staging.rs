//! The scenario that `trial confirm` makes for Kafka from a run of the model.

use serde_json::{Value, json};
use trial::{Options, Scenario, simulate};
use trial_search::confirm::Staged;

fn case(name: &str) -> Scenario {
    trial_tests::load(&trial_tests::root().join(format!("tests/kafka/cases/{name}.scenario.json")))
}

fn with_faults(faults: Value) -> Scenario {
    Scenario { faults: serde_json::from_value(faults).unwrap(), ..case("certificates-expire") }
}

/// The scenario as a replay reads it, and what it leaves out.
fn staged(scenario: &Scenario) -> (Scenario, String) {
    let staged = Staged::of(scenario, 1, "4.3.1");
    let text = serde_json::to_string(staged.scenario.as_ref().unwrap()).unwrap();
    (trial::scenario::load(&text, &[]).unwrap(), staged.left_out.join("\n"))
}

#[test]
fn certificates_that_expire_are_played() {
    let scenario = case("certificates-expire");
    let (for_kafka, _) = staged(&scenario);
    assert_eq!(for_kafka.faults, scenario.faults);
    assert_eq!(for_kafka.topology.security, scenario.topology.security);
}

#[test]
fn a_quorum_timeout_is_raised_only_if_it_relies_on_a_shorter_fetch_wait() {
    const TIMEOUT: &str = "controller.quorum.fetch.timeout.ms";
    let (for_kafka, left_out) =
        staged(&trial_tests::scenario("regressions/second-batch-overtakes-a-split-one"));
    assert_eq!(for_kafka.topology.controller_config[TIMEOUT].0, "700");
    assert_eq!(left_out.matches(&format!("{TIMEOUT}=400")).count(), 1, "{left_out}");
    let (for_kafka, _) =
        staged(&trial_tests::scenario("elections/fetch-timeout-is-shorter-than-an-idle-fetch"));
    assert_eq!(for_kafka.topology.controller_config[TIMEOUT].0, "400");
}

#[test]
fn the_copies_in_a_second_cluster_have_the_replicas_of_the_model() {
    let start = staged(&case("two-clusters")).0.kafka.unwrap().second_cluster_start.unwrap();
    assert!(start.assignments.keys().any(|it| it.ends_with(".orders")), "{start:?}");
}

#[test]
fn a_topic_waits_for_its_first_leaders_in_a_start_under_load() {
    let mut scenario = with_faults(json!([]));
    scenario.phases.start = trial_library::scenario::file::ClusterStart::UnderLoad;
    let topic = &mut scenario.topology.topics[0];
    (topic.assignment, topic.partitions, topic.replication) = (None, 2, 2);
    let for_kafka = staged(&scenario).0;
    let topic = &for_kafka.topology.topics[0];
    let isr = &for_kafka.planned_start().unwrap().first_isr[&topic.name];
    assert!(topic.assignment.as_ref().unwrap().iter().all(|it| isr.contains(&it[0])), "{isr:?}");
}

#[test]
fn the_setup_leaves_a_topic_to_the_admin_that_created_it_in_the_model() {
    let start = staged(&case("admin-creates-the-topic")).0.kafka.unwrap().start.unwrap();
    assert!(start.topics["payments"].0.as_millis() > 800, "{start:?}");
    assert_eq!(start.assignments["payments"].len(), 1);
}

#[test]
fn the_setup_ends_as_late_as_in_the_model() {
    let mut scenario = with_faults(json!([]));
    scenario.phases.start = trial_library::scenario::file::ClusterStart::UnderLoad;
    let start = staged(&scenario).0.kafka.unwrap().start.unwrap();
    assert!(
        start.setup_done.unwrap().0.as_millis() > start.topics["orders"].0.as_millis() + 1_000,
        "{start:?}"
    );
}

#[test]
fn a_topic_is_requested_after_a_call_that_just_missed_it() {
    let mut scenario = case("admin-creates-the-topic");
    let admin =
        json!({ "name": "admin", "every": "1010ms", "ops": [{ "describe_topic": { "topic": "payments" } }] });
    scenario.workload = serde_json::from_value(json!([{ "admin": admin }])).unwrap();
    let start = staged(&scenario).0.kafka.unwrap().start.unwrap();
    assert!(start.topics["payments"].0.as_millis() > 1_010, "{start:?}");
}

#[test]
fn only_a_client_that_waited_for_its_topic_has_its_first_metadata_planned() {
    let mut scenario = case("admin-creates-the-topic");
    let reader = json!({ "consumer": { "name": "reader", "topic": "payments" } });
    let producer =
        |name: &str, topic: &str| json!({ "producer": { "name": name, "topic": topic, "rate": "50/s" } });
    scenario.workload =
        serde_json::from_value(json!([producer("early", "orders"), producer("late", "payments"), reader]))
            .unwrap();
    let start = staged(&scenario).0.kafka.unwrap().start.unwrap();
    assert_eq!(Vec::from_iter(start.first_metadata.keys()), ["late", "reader"]);
    assert!(start.first_metadata["late"].0 > start.head_start.unwrap().0 + start.topics["payments"].0);
}

#[test]
fn two_clusters_get_the_head_start_of_the_slower_one() {
    let mut scenario = case("two-clusters");
    scenario.phases.start = trial_library::scenario::file::ClusterStart::UnderLoad;
    scenario.second_cluster.as_mut().unwrap().topology.disk.flush =
        serde_json::from_value(json!("20ms")).unwrap();
    let kafka = staged(&scenario).0.kafka.unwrap();
    let both =
        [kafka.start, kafka.second_cluster_start].map(|it| it.unwrap().head_start.unwrap().0.as_millis());
    assert_eq!(both, [1_000, 1_000]);
}

#[test]
fn a_fault_without_effect_is_named_and_left_out_unless_another_follows_it() {
    let restart = json!({ "restart": { "node": "broker-1" } });
    let (for_kafka, left_out) = staged(&with_faults(json!([
        { "id": "never", "when": { "event": { "kind": "snapshot.write", "nth": 99 } }, "do": restart },
        { "id": "idle", "when": { "at": "4s" }, "do": restart },
        { "id": "mark", "when": { "at": "5s" }, "do": restart },
        { "id": "kill", "when": { "step": "mark" }, "do": { "crash": { "node": "any:broker" } }, "for": "1s" },
    ])));
    assert_eq!(for_kafka.faults.iter().map(|it| it.id.as_str()).collect::<Vec<_>>(), ["mark", "kill"]);
    assert!(left_out.contains("snapshot.write): it never came"), "{left_out}");
    assert!(left_out.contains("`idle` (at 4s): it hit nothing"), "{left_out}");
    assert!(for_kafka.faults[1].act.clone().nodes()[0].to_string().starts_with("broker-"));
}

#[test]
fn a_trigger_that_kafka_does_not_show_gets_the_times_of_the_model() {
    let scenario = with_faults(json!([{
        "id": "stop", "when": { "event": { "kind": "auth.ok", "every": 2 } },
        "do": { "pause": { "node": "broker-1" } }, "for": "1ms", "times": 2,
    }]));
    let (for_kafka, left_out) = staged(&scenario);
    let began: Vec<u64> =
        simulate(&scenario, 1, Options::default()).faults.iter().map(|it| it.at.0).collect();
    let planned: Vec<_> =
        for_kafka.faults.iter().map(|it| (it.id.as_str(), it.when.at.unwrap().nanos())).collect();
    assert_eq!(planned, [("stop", began[0]), ("stop-2", began[1])]);
    assert!(left_out.contains("the trigger of `stop`"), "{left_out}");
}

#[test]
fn a_fault_of_the_setup_before_its_first_topic_hits_no_other_client() {
    let mut scenario = case("admin-creates-the-topic");
    let faults = json!([
        { "id": "admin", "when": { "at": "2ms" }, "do": { "crash": { "node": "admin" } }, "for": "1s" },
        { "id": "drawn", "when": { "at": "5ms" }, "do": { "crash": { "node": "any:client" } }, "for": "1s" },
    ]);
    scenario.faults = serde_json::from_value(faults).unwrap();
    let (for_kafka, left_out) = staged(&scenario);
    assert!(left_out.contains("`drawn` (at 5ms): it hit only the setup"), "{left_out}");
    assert_eq!(for_kafka.faults, scenario.faults[..1]);
}
