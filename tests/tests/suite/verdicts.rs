//! What does the program say of a run that shows less than its scenario wants to show?

use std::{fs, path::Path, process::Command};

use trial_tests::root;

/// Runs `trial run` on a scenario in a folder of its own. Returns the exit code and the output.
fn run(name: &str, scenario: &str, options: &[&str]) -> (i32, String) {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("verdicts").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("the folder can be created");
    let file = dir.join(format!("{name}.scenario.json"));
    fs::write(&file, scenario).expect("the scenario can be written");
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.current_dir(&dir).arg("run").arg(&file).args(options).env_remove("GITHUB_ACTIONS");
    let output = command.output().expect("the program starts");
    (output.status.code().unwrap_or(-1), String::from_utf8_lossy(&output.stdout).into_owned())
}

/// A process may end in the instant in which it starts.
#[test]
fn a_crash_at_the_very_start_is_a_crash_like_any_other() {
    for engine in ["direct", "tasks"] {
        let (code, said) = run(
            &format!("at-once-{engine}"),
            r#"{ "version": 1, "name": "at-once",
              "topology": { "controllers": 1, "brokers": 3, "topics": [{ "name": "orders", "replication": 3 }] },
              "workload": [{ "producer": { "name": "p", "topic": "orders", "rate": "10/s" } }],
              "faults": [{ "id": "f", "when": { "at": "0s" }, "do": { "crash": { "node": "all:brokers" } }, "for": "2s" }],
              "phases": { "chaos": "5s" } }"#,
            &["--engine", engine],
        );
        assert_eq!(code, 0, "{said}");
    }
}

/// The consumer starts before its topic. A pattern looks for new topics every `metadata.max.age.ms`, which is longer than this run.
#[test]
fn a_consumer_that_reads_nothing_makes_the_run_inconclusive() {
    let scenario = |properties: &str| {
        format!(
            r#"{{ "version": 1, "name": "pattern",
              "topology": {{ "controllers": 3, "brokers": 3, "topics": [{{ "name": "orders", "replication": 3 }}] }},
              "workload": [
                {{ "producer": {{ "name": "p1", "topic": "orders", "rate": "50/s" }} }},
                {{ "consumer": {{ "name": "c1", "group": "g", "pattern": "ord.*" }} }}],
              "phases": {{ "start": "under_load", "chaos": "5s", "settle": "20s" }}, "properties": [{properties}] }}"#
        )
    };
    let (code, said) = run("idle", &scenario(""), &[]);
    assert!(code == 3 && said.contains("group g has read none of"), "{code} {said}");
    // A scenario that is not about reading.
    let (code, said) = run("other", &scenario(r#"{ "check": "replicas_agree" }"#), &[]);
    assert_eq!(code, 0, "{said}");
}

/// Every broker loses its disk. Then a producer whose clock is wrong fails the run.
#[test]
fn a_failing_run_tells_the_lost_records_and_those_that_were_given_up() {
    let scenario = |expect: &str| {
        format!(
            r#"{{ "version": 1, "name": "lost",
              "topology": {{ "controllers": 1, "brokers": 3, "clocks": [{{ "node": "late", "offset": "2h" }}],
                "topics": [{{ "name": "t", "replication": 3, "config": {{ "min.insync.replicas": 2 }} }}] }},
              "workload": [
                {{ "producer": {{ "name": "p", "topic": "t", "rate": "100/s" }} }},
                {{ "producer": {{ "name": "late", "topic": "t", "rate": "1/s", "from": "15s" }} }}],
              "faults": [
                {{ "id": "gone", "when": {{ "at": "10s" }}, "do": {{ "lose_disk": {{ "node": "all:brokers" }} }}, "for": "1s" }},
                {{ "id": "idle", "when": {{ "event": {{ "kind": "group.rebalance" }} }}, "do": {{ "crash": {{ "node": "broker-1" }} }} }}],
              "phases": {{ "chaos": "20s", "settle": "30s" }}, "expect": {expect} }}"#
        )
    };
    let (code, said) = run("lost", &scenario(r#""pass""#), &[]);
    assert_eq!(code, 1, "{said}");
    assert!(said.contains("FAIL  clients_recover"), "{said}");
    assert!(said.contains("acknowledged records lost: t-0 @0.."), "{said}");
    assert!(said.contains("records failed in producers: ") && said.contains(" INVALID_TIMESTAMP"), "{said}");
    let (code, said) = run("lost-expected", &scenario(r#"{ "violates": "clients_recover" }"#), &[]);
    assert_eq!(code, 0, "{said}");
    assert!(said.contains("the fault `idle` (at group.rebalance) never began"), "{said}");
}

/// Broker-2 has the only replica, and its disk is full: it ends itself after each start.
#[test]
fn the_dead_broker_is_named_before_its_consequences_and_each_can_be_expected() {
    let scenario = |expect: &str| {
        format!(
            r#"{{ "version": 1, "name": "full",
              "topology": {{ "controllers": 1, "brokers": 3, "disk": {{ "capacity": "300kB" }},
                "topics": [{{ "name": "t", "replication": 1, "assignment": [[2]] }}] }},
              "workload": [
                {{ "producer": {{ "name": "p", "topic": "t", "rate": "500/s", "size": "500B" }} }},
                {{ "consumer": {{ "name": "c", "topic": "t" }} }}],
              "phases": {{ "chaos": "20s", "settle": "30s" }}, "expect": {expect} }}"#
        )
    };
    let (code, said) = run("full", &scenario(r#""pass""#), &[]);
    assert_eq!(code, 1, "{said}");
    assert!(said.contains("FAIL  nodes_stay_up") && said.contains("no space left"), "{said}");
    assert!(said.contains("leads to  clients_recover"), "{said}");
    let both = r#"{ "violates": ["nodes_stay_up", "clients_recover"] }"#;
    let (code, said) = run("full-expected", &scenario(both), &[]);
    assert_eq!(code, 0, "{said}");
}

/// All brokers come back when the settle phase begins. Their old sessions expire only after it, since it takes 5 s.
#[test]
fn a_run_that_is_ended_while_the_cluster_recovers_is_inconclusive() {
    let scenario = r#"{ "version": 1, "name": "recovers",
      "topology": { "controllers": 1, "brokers": 3, "topics": [{ "name": "orders", "replication": 3 }] },
      "workload": [{ "producer": { "name": "p", "topic": "orders", "rate": "10/s" } }],
      "faults": [{ "id": "f", "when": { "at": "4s" }, "do": { "crash": { "node": "all:brokers" } }, "for": "9s" }],
      "phases": { "chaos": "5s", "settle": "5s" } }"#;
    for until in ["5s", "5100ms"] {
        let (code, said) = run("recovers", scenario, &["--until", until]);
        assert!(code == 3 && said.contains("because of --until"), "{until}: {code} {said}");
    }
    let (code, said) = run("recovers", scenario, &[]);
    assert_eq!(code, 0, "{said}");
}

#[test]
fn a_planted_bug_that_changes_nothing_is_named() {
    let file = root().join("scenarios/replication/leader-crash-mid-produce.scenario.json");
    let scenario = fs::read_to_string(file).expect("the scenario can be read");
    let bug = "stale-broker-epoch-joins-isr";
    let (code, said) = run("harmless", &scenario, &["--plant", bug]);
    assert!(code == 0 && said.contains("the planted bug changed nothing"), "{code} {said}");
    assert!(said.contains(&format!("trial fuzz --plant {bug}")), "a command shows the bug: {said}");
    let (_, said) = run("sound", &scenario, &[]);
    assert!(!said.contains("changed nothing"), "{said}");
}

/// The scenario expects a violation, and has it with and without the planted bug.
#[test]
fn a_planted_bug_that_changes_nothing_is_named_beside_an_expected_violation() {
    let file = root().join("scenarios/elections/unclean-election-loses-what-it-must.scenario.json");
    let scenario = fs::read_to_string(file).expect("the scenario can be read");
    let (code, said) = run("harmless-violation", &scenario, &["--plant", "poll-drops-the-rest"]);
    assert!(code == 0 && said.contains("the planted bug changed nothing"), "{code} {said}");
}

/// With `acks=0` the producer is not told that its records were refused.
#[test]
fn records_that_nobody_was_told_of_are_counted() {
    let scenario = r#"{ "version": 1, "name": "silent",
      "topology": { "controllers": 1, "brokers": 1,
        "topics": [{ "name": "t", "config": { "max.message.bytes": 500 } }] },
      "workload": [
        { "producer": { "name": "p", "topic": "t", "rate": "10/s", "size": "2KB", "acks": 0 } },
        { "consumer": { "name": "c", "topic": "t" } }
      ],
      "phases": { "chaos": "5s", "settle": "10s" } }"#;
    let (_, said) = run("silent", scenario, &[]);
    assert!(said.contains("records sent with acks=0 missing in t-0"), "{said}");
    assert!(said.contains("MESSAGE_TOO_LARGE"), "{said}");
}

/// The coordinator commits a transaction, and an old marker aborts it in one partition.
#[test]
fn records_of_a_transaction_that_was_aborted_after_all_are_lost() {
    let file = root().join("scenarios/gate/no_torn_transactions.scenario.json");
    let scenario = fs::read_to_string(file).expect("the scenario can be read");
    let scenario = scenario
        .replace(r#"{ "violates": ["no_torn_transactions", "transactions_end_one_way"] }"#, r#""pass""#);
    assert!(scenario.contains(r#""expect": "pass""#), "{scenario}");
    let (_, said) = run("torn", &scenario, &[]);
    assert!(
        said.contains("acknowledged records are lost") && said.contains("cause     an abort of"),
        "{said}"
    );
}

#[test]
fn a_pattern_that_matches_no_topic_is_named() {
    let scenario = r#"{ "version": 1, "name": "typo",
      "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "orders" }] },
      "workload": [
        { "producer": { "name": "p", "topic": "orders", "rate": "10/s" } },
        { "consumer": { "name": "c", "pattern": "orderz.*", "group": "g" } }
      ],
      "phases": { "chaos": "2s", "settle": "20s" } }"#;
    let (code, said) = run("typo", scenario, &[]);
    assert!(code == 3 && said.contains("no topic matches its pattern orderz.*"), "{code} {said}");
}

/// A member waits longer for a lost JoinGroup response than the settle phase lasts.
#[test]
fn a_cluster_may_wait_for_kafkas_timeouts() {
    let file = root().join("scenarios/regressions/join-response-lost-with-the-power.scenario.json");
    let scenario = fs::read_to_string(file).expect("the scenario can be read");
    let (code, said) = run("waits", &scenario, &[]);
    assert!(code == 0 && said.contains("the cluster has settled"), "{code} {said}");
}

#[test]
fn an_internal_topic_may_allow_unclean_elections_by_its_own_config() {
    let text = std::fs::read_to_string(
        trial_tests::root().join("scenarios/excuses/group-loses-its-epoch.scenario.json"),
    );
    let unclean = |place: &[&str], value: bool| trial::scenario::Change {
        path: [&["topology"], place, &["unclean.leader.election.enable"]]
            .concat()
            .into_iter()
            .map(Into::into)
            .collect(),
        value: value.into(),
    };
    let changes = [
        unclean(&["controller_config"], false),
        unclean(&["topics", "0", "config"], true),
        unclean(&["topics", "1", "config"], true),
    ];
    let scenario = trial::scenario::load(&text.unwrap(), &changes).unwrap();
    let run = trial::simulate(&scenario, 1, trial::Options::default());
    assert!(run.kept(), "{:?}", run.violations);
}
