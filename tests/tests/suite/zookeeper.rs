//! Clusters on ZooKeeper: the same scenarios under both ways of coordination, selectors, mistakes, and `trial diff`.

use std::{fs, process::Command};

use trial::{Options, Run, Scenario, simulate};
use trial_library::scenario;
use trial_tests::{root, scenario_files, seed_of, verdict};

/// How the `about` of a scenario begins the reason why it ends otherwise with ZooKeeper.
const OTHERWISE: &str = "With ZooKeeper it ends otherwise: ";

fn load(text: &str, set: &[(&str, &str)]) -> Result<Scenario, String> {
    let change = |(path, value): &(&str, &str)| scenario::Change {
        path: path.split('/').map(Into::into).collect(),
        value: serde_json::from_str(value).unwrap_or_else(|_| (*value).into()),
    };
    scenario::load(text, &set.iter().map(change).collect::<Vec<_>>())
        .map_err(|problems| problems[0].title.clone())
}

fn file(name: &str) -> String {
    fs::read_to_string(root().join(format!("scenarios/{name}.scenario.json"))).expect("the scenario exists")
}

fn run(name: &str, set: &[(&str, &str)]) -> Run {
    simulate(&load(&file(name), set).expect("the changes fit"), 1, Options::default())
}

#[test]
fn scenarios_of_replication_producers_and_consumers_pass_on_zookeeper_or_say_why_not() {
    let mut exceptions = 0;
    for path in ["replication", "producers", "consumers"].into_iter().flat_map(scenario_files) {
        let text = fs::read_to_string(&path).expect("the scenario exists");
        let scenario =
            load(&text, &[("topology/coordination", "zookeeper")]).expect("it is valid under both");
        let run = simulate(&scenario, seed_of(&scenario), Options::default());
        assert!(run.events.contains_key("zk.commit") && !run.events.contains_key("quorum.role"));
        let outcome = verdict(&scenario, &run);
        assert_eq!(outcome.is_err(), text.contains(OTHERWISE), "{}: {outcome:?}", path.display());
        assert!(outcome.is_ok() || run.violations.is_empty(), "{}: {:?}", path.display(), run.violations);
        exceptions += u32::from(outcome.is_err());
    }
    assert!(exceptions <= 3, "{exceptions} scenarios end otherwise");
}

#[test]
fn frames_do_not_change_a_run() {
    let name = "zookeeper/controller-is-deposed";
    let (plain, framed) = (run(name, &[]), run(name, &[("wire", "true")]));
    assert!(framed.kept() && plain.digest == framed.digest, "{:?}", framed.violations);
}

#[test]
fn a_name_of_one_way_means_its_counterpart_under_the_other() {
    for (coordination, node, hit) in [
        ("zookeeper", "zookeeper:leader", "zookeeper-3"),
        ("zookeeper", "controller-2", "zookeeper-2"),
        ("zookeeper", "controller:active", "broker-3"),
        ("kraft", "zookeeper-2", "controller-2"),
    ] {
        let set = [("topology/coordination", coordination), ("faults/0/do/crash/node", node)];
        let what = &run("lessons/21-a-leader-dies-on-zookeeper", &set).faults[0].what;
        assert!(what.starts_with(&format!("crash {hit}")), "{node}: {what}");
    }
}

#[test]
fn a_client_that_is_called_like_a_server_stays_a_client() {
    let set = [("workload/0/producer/name", "zookeeper-1"), ("faults/0/do/crash/node", "zookeeper-1")];
    assert!(run("lessons/04-a-leader-dies", &set).faults[0].what.starts_with("crash zookeeper-1"));
}

#[test]
fn kraft_keeps_the_records_that_zookeeper_loses() {
    let lost = |coordination| {
        run("zookeeper/leader-comes-back-with-less", &[("topology/coordination", coordination)]).lost.len()
    };
    assert_eq!(["zookeeper", "kraft"].map(lost), [1, 0]);
}

#[test]
fn mistakes_are_named() {
    let text = file("zookeeper/two-owners-without-a-coordinator");
    for (path, value, title) in [
        ("topology/zookeepers", "0", "a cluster has 1 to 999 zookeepers"),
        ("topology/coordination", "kraft", "the cluster has no ZooKeeper for this group"),
        (
            "topology/zookeeper_config",
            r#"{"ticktime":9}"#,
            "a server of ZooKeeper has no configuration key `ticktime`",
        ),
        ("faults/0/do/network_partition/sides/1/0", "zookeeper-4", "there are zookeeper-1 to zookeeper-3"),
        ("workload/1/consumer/group", "a/b", "`a/b` cannot name a znode"),
        ("workload/1/consumer/instance", "till", "a group in ZooKeeper has no `instance`"),
    ] {
        let found = load(&text, &[(path, value)]).expect_err(path);
        assert!(found.ends_with(title), "{found}");
    }
}

#[test]
fn diff_shows_who_noticed_who_decided_and_what_it_took() {
    let file = root().join("scenarios/replication/leader-crash-mid-produce.scenario.json");
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.arg("diff").args([&file, &file]).args([
        "--set",
        "topology.coordination=zookeeper",
        "--format",
        "json",
    ]);
    let document: serde_json::Value =
        serde_json::from_slice(&command.output().expect("it runs").stdout).expect("it is JSON");
    for (step, kraft, zookeeper) in [
        ("who noticed", " s controller-", " s zookeeper-"),
        ("who decided", " s controller-", " s broker-"),
        ("what it stored", "in its own log", "1 write to ZooKeeper"),
        ("what it took", "s to notice", "s to notice"),
    ] {
        let rows = document["failover"].as_array().expect("a leader is replaced");
        let row = rows.iter().find(|row| row["step"] == step).expect(step);
        assert!(row["a"].to_string().contains(kraft) && row["b"].to_string().contains(zookeeper), "{row}");
    }
}
