//! Two clusters: what a mirror copies, and what a failover loses and repeats.

use serde_json::{Value, json};
use trial::{Options, Run, Scenario, simulate};
use trial_library::scenario;
use trial_sim::judge::totals::MirrorTotal;

fn changed(name: &str, changes: &[(&str, Value)]) -> Result<Scenario, Vec<String>> {
    let text = serde_json::to_string(&trial_tests::scenario(name)).expect("a scenario is JSON");
    let change = |(path, value): &(&str, Value)| scenario::Change {
        path: path.split('/').map(String::from).collect(),
        value: value.clone(),
    };
    let changes: Vec<scenario::Change> = changes.iter().map(change).collect();
    scenario::load(&text, &changes).map_err(|problems| problems.into_iter().map(|it| it.title).collect())
}

/// A run of a scenario in `scenarios/regions/` with other values. No check may fail in it.
fn run(name: &str, changes: &[(&str, Value)]) -> (Run, MirrorTotal) {
    let scenario = changed(&format!("regions/{name}"), changes).expect("the changes are valid");
    let run = simulate(&scenario, 1, Options::default());
    assert!(run.kept() && run.settled.is_some(), "{:?}", run.violations);
    let total = *run.clients.mirror.clone().expect("the run has a mirror");
    (run, total)
}

fn missing(total: &MirrorTotal) -> u64 {
    total.missing.iter().map(|it| it.records).sum()
}

/// The lines of what stands against a pass for one requirement.
fn objection(run: &Run, check: &str) -> String {
    let broken =
        run.against.iter().find(|it| it.check == check).unwrap_or_else(|| panic!("{:?}", run.against));
    broken.lines.iter().map(|(_, text)| text.as_str()).collect::<Vec<_>>().join("\n")
}

const SYNC: &str = "second_cluster/mirror/config/sync.group.offsets.enabled";

#[test]
fn a_failover_loses_what_the_mirror_had_not_copied() {
    let (run, total) = run("failover", &[]);
    // The link is cut a second before the region dies, and the shop sends a hundred records a second.
    assert!((95..=115).contains(&missing(&total)), "{total:?}");
    assert_eq!(total.copied + missing(&total), run.clients.producers[0].acknowledged);
    assert!(objection(&run, "no_loss").contains("had not copied them when it was stopped at 25s"));
    let billing = &total.groups[0];
    assert!(billing.is_synced && billing.again > 0 && billing.again < total.copied / 3, "{billing:?}");
    assert_eq!(billing.skipped, 0);
    assert!(total.clients.producers[0].acknowledged > 950, "the shop goes on in the target: {total:?}");
}

#[test]
fn a_mirror_that_is_kept_copies_the_rest_when_the_source_is_back() {
    let (_, total) = run("failover", &[("second_cluster/failover/keep_mirror", json!(true))]);
    assert_eq!((missing(&total), total.groups[0].missing), (0, 0), "{total:?}");
}

#[test]
fn a_group_without_offsets_in_the_target_begins_by_its_reset_policy() {
    let (again, total) = run("failover", &[(SYNC, json!(false))]);
    assert_eq!(total.groups[0].again, total.copied, "{total:?}");
    assert!(objection(&again, "no_duplicate_processing").contains("sync.group.offsets.enabled is false"));
    let slow = ("workload/1/consumer/per_record", json!("20ms"));
    let (skips, total) =
        run("failover", &[(SYNC, json!(false)), ("workload/1/consumer/from", json!("latest")), slow]);
    assert!(total.groups[0].skipped > 100 && total.groups[0].again == 0, "{total:?}");
    assert!(objection(&skips, "no_gaps").contains("auto.offset.reset"));
}

#[test]
fn a_planned_switch_is_exact_only_with_a_sync_for_every_record() {
    let (_, exact) = run("planned-switch", &[]);
    assert_eq!((exact.groups[0].processed, exact.groups[0].again), (exact.copied, 0));
    let usual = ("second_cluster/mirror/config/offset.lag.max", json!(100));
    let scenario = changed("regions/planned-switch", &[usual]).expect("the change is valid");
    let broken: Vec<&str> =
        simulate(&scenario, 1, Options::default()).violations.iter().map(|it| it.check).collect();
    assert_eq!(broken, ["no_duplicate_processing"]);
}

#[test]
fn a_crash_repeats_the_records_since_the_stored_offsets_and_a_shutdown_none() {
    let (run_with_crash, crashed) = run("mirror-crash", &[]);
    assert!((20..=100).contains(&crashed.again), "{crashed:?}");
    assert_eq!((missing(&crashed), crashed.groups[0].again), (0, crashed.again));
    assert!(objection(&run_with_crash, "no_duplicate_processing").contains("copied twice"));
    changed("regions/mirror-crash", &[("require", json!(["no_duplicate_processing"]))])
        .expect("the second cluster has a reader");
    let shutdown = json!({ "shutdown": { "node": "mirror" } });
    let (_, closed) = run("mirror-crash", &[("second_cluster/faults/0/do", shutdown)]);
    assert_eq!((closed.again, closed.copied), (0, crashed.copied));
}

#[test]
fn aborted_records_are_copied_unless_the_mirror_reads_committed_ones() {
    let calm = ("second_cluster/faults", json!([]));
    let aborts = ("workload/0/producer/transactions", json!({ "records": 10, "abort": 0.3 }));
    let (_, all) = run("mirror-crash", &[calm.clone(), aborts.clone()]);
    assert!(all.aborted >= 30 && all.groups[0].aborted == all.aborted, "{all:?}");
    let isolated = ("second_cluster/mirror/consumer_config", json!({ "isolation.level": "read_committed" }));
    let (_, committed) = run("mirror-crash", &[calm, aborts, isolated]);
    assert_eq!((committed.aborted, missing(&committed), committed.copied), (0, 0, all.copied));
}

#[test]
fn new_topics_and_partitions_are_found_with_the_next_refresh() {
    let steps = json!([
        { "at": "5s", "do": { "create_partitions": { "topic": "orders", "total": 2 } } },
        { "at": "5s", "do": { "create_topic": { "name": "users", "config": { "cleanup.policy": "compact" } } } },
    ]);
    let keys = json!({ "cycle": { "count": 5 } });
    let workload = json!([
        { "admin": { "name": "operator", "steps": steps } },
        { "producer": { "name": "a", "topic": "orders", "partition": 1, "rate": "5/s", "from": "6s" } },
        { "producer": { "name": "b", "topic": "users", "rate": "5/s", "from": "6s", "keys": keys, "tombstones": 0.3 } },
    ]);
    let mut changes = vec![
        ("workload", workload),
        ("second_cluster/faults", json!([])),
        ("second_cluster/workload", json!([])),
    ];
    let (late, total) = run("mirror-crash", &changes);
    assert_eq!((total.copied, total.missing.len()), (0, 2));
    assert!(objection(&late, "no_loss").contains("refresh.topics.interval.seconds"));
    changes.push(("second_cluster/mirror/config/refresh.topics.interval.seconds", json!(2)));
    assert_eq!(run("mirror-crash", &changes).1.copied, missing(&total));
}

#[test]
fn a_refused_copy_fails_the_task() {
    let small = json!([{ "name": "source.orders", "config": { "max.message.bytes": 100 } }]);
    let kept = ("second_cluster/mirror/config/sync.topic.configs.enabled", json!(false));
    let mut changes =
        vec![("second_cluster/topology/topics", small), ("second_cluster/workload", json!([])), kept];
    let (failed, total) = run("mirror-crash", &changes);
    assert_eq!(total.copied, 0);
    assert!(objection(&failed, "no_loss").contains("MESSAGE_TOO_LARGE"));
    // With the settings of the source, the topic takes the copies.
    changes.pop();
    assert_eq!(missing(&run("mirror-crash", &changes).1), 0);
}

#[test]
fn the_run_is_the_same_from_either_cluster() {
    let mut scenario = trial_tests::scenario("regions/failover");
    let nemesis = json!({ "between": ["3s", "30s"], "every": "2s", "weights": { "crash": 1, "network_partition": 1, "pause": 1 } });
    scenario.nemesis = serde_json::from_value(nemesis).expect("it is a nemesis");
    scenario.second_cluster.as_mut().expect("it has one").nemesis = scenario.nemesis.clone();
    let other = scenario.of_other_cluster().expect("it has two clusters");
    scenario::load(&serde_json::to_string(&other).expect("a scenario is JSON"), &[])
        .expect("a run directory can keep it");
    let [one, another] = [&scenario, &other].map(|it| simulate(it, 7, Options::default()));
    assert!(one.kept(), "{:?}", one.violations);
    assert_eq!(one.digest, another.digest);
    assert_eq!(one.clients.mirror.map(|it| it.groups), another.clients.mirror.map(|it| it.groups));
    assert!(another.events.contains_key("mirror.copy") && !one.events.contains_key("mirror.copy"));
}

#[test]
fn mistakes_are_named() {
    let wrong = [
        ("second_cluster/mirror/config/sync.group.offset.enabled", json!(true), "has no configuration key"),
        ("second_cluster/mirror/config/topics", json!("orders, (a"), "`(a` is not a regular expression"),
        ("second_cluster/mirror/config/target.cluster.alias", json!("eu"), "both clusters are called `eu`"),
        ("second_cluster/topology/brokers", json!(2), "cannot create a topic with 3 replicas"),
        ("second_cluster/topology/controllers", json!(0), "controller"),
        ("second_cluster/failover/at", json!("31s"), "would start in the target at 36s"),
        (
            "second_cluster/workload",
            json!([{ "consumer": { "name": "c", "topic": "eu.order" } }]),
            "no topic `eu.order`",
        ),
        ("workload/0/producer/name", json!("mirror"), "`mirror` cannot name a client"),
    ];
    for (path, value, title) in wrong {
        let titles = changed("regions/failover", &[(path, value)]).expect_err(path);
        assert!(titles[0].contains(title), "{path}: {titles:?}");
    }
}

#[test]
fn a_failure_in_the_other_cluster_is_explained_by_earlier_events_only() {
    let target = trial_tests::scenario("gate/mirror_skips_nothing");
    let source = target.of_other_cluster().expect("it has two clusters");
    let case = trial_library::explain::Case::of(&source, 1).expect("the witness fails");
    let times: Vec<_> = case.chain(14).iter().map(|line| line.at).collect();
    assert!(times.len() > 1 && times.is_sorted(), "{times:?}");
}

#[test]
fn the_mirror_does_the_same_through_kafkas_frames() {
    let (plain, _) = run("planned-switch", &[]);
    assert_eq!(run("planned-switch", &[("wire", json!(true))]).0.digest, plain.digest);
}
