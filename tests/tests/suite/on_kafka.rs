//! What `--on kafka` and `trial confirm` answer before a server starts. `tests/kafka/run` has the runs that need Java.

#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

use std::{path::Path, process::Command};

use trial::{Options, simulate};

/// The exit code and all output, on a machine without Java.
fn trial(words: &str) -> (i32, String) {
    let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join("on-kafka");
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.args(words.split(' ')).arg("--out").arg(&out).current_dir(trial_tests::root());
    let done =
        command.env("PATH", "").env_remove("JAVA_HOME").env("TRIAL_KAFKA_CACHE", &out).output().unwrap();
    (done.status.code().unwrap(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
}

#[test]
fn without_java_one_sentence_says_what_to_install() {
    for words in
        ["run kafka/failover --on kafka", "run kafka/failover --kafka 3.9.1", "confirm kafka/failover"]
    {
        let (code, text) = trial(words);
        assert_eq!((code, text.lines().count()), (2, 1), "{text}");
        assert!(text.contains("install Java 17 or newer"), "{text}");
    }
}

#[test]
fn what_real_servers_cannot_have_is_refused_by_name() {
    for (more, named) in [
        ("--set topology.coordination=zookeeper", "ZooKeeper (topology.coordination)"),
        ("--set topology.disk.capacity=1GB", "a disk's capacity"),
        ("--plant truncate-to-local-hw", "the planted bug truncate-to-local-hw"),
        ("--set topology.broker_config[log.cache.bytes]=0", "the key log.cache.bytes"),
        (
            "--set topology.broker_config[replica.lag.time.max.ms]=300",
            "a replica.fetch.wait.max.ms above 300",
        ),
    ] {
        let (code, text) = trial(&format!("run kafka/failover --on kafka {more}"));
        assert!(code == 2 && text.contains(named), "{text}");
    }
}

#[test]
fn a_run_that_cannot_be_played_is_not_staged() {
    let (code, text) = trial("confirm kafka/failover --set topology.coordination=zookeeper");
    assert_eq!(
        (code, text.trim()),
        (3, "not reproduced: Kafka's servers cannot have ZooKeeper: Trial runs Kafka with KRaft")
    );
}

#[test]
fn a_report_says_whether_kafka_was_seen_to_need_an_excuse() {
    let (_, seen) = trial("run excuses/restart-forgets-all-but-one-batch");
    assert!(
        seen.contains(
            "violation expected in Kafka (forgotten_batches): producers_fail_for_a_reason (seen on Kafka\n       4.3.1)"
        ),
        "{seen}"
    );
    let (_, other) = trial("run regressions/follower-names-an-unknown-epoch");
    assert!(
        other.contains("violation expected in Kafka (misread_epochs): isr_is_full (not confirmed)"),
        "{other}"
    );
}

#[test]
fn clients_that_wait_longer_send_less() {
    let scenario = trial_tests::load(&trial_tests::root().join("scenarios/kafka/failover.scenario.json"));
    let sent = |seconds| {
        let clients_wait = std::time::Duration::from_secs(seconds);
        simulate(&scenario, 1, Options { clients_wait, ..Options::default() }).acknowledged()
    };
    assert_eq!(sent(0) - sent(2), 100);
}

#[test]
fn the_header_names_the_versions_that_the_servers_run() {
    let mut scenario = trial_tests::scenario("kafka/failover");
    scenario.kafka = Some(trial_library::scenario::file::Kafka::of("4.3.0"));
    let versions = |scenario: &trial::Scenario| {
        let header = trial_library::report::human::head(scenario, trial_library::scenario::values::Seed(1));
        header.split_once("on Apache Kafka ").unwrap().1.to_owned()
    };
    let old = || trial_library::scenario::values::Setting("3.9".into());
    assert_eq!(versions(&scenario), "4.3.0");
    scenario.topology.broker_config.insert("kafka.version".into(), old());
    assert_eq!(versions(&scenario), "3.9.2 and 4.3.0");
    scenario.topology.controller_config.insert("kafka.version".into(), old());
    assert_eq!(versions(&scenario), "3.9.2");
}

#[test]
fn a_campaign_on_kafka_names_what_it_needs() {
    for (words, named) in [
        ("fuzz --on kafka", "install Java 17"),
        ("fuzz --on kafka --unlimited", "cannot have --unlimited"),
        ("fuzz --baseline 4.3.1", "name the other one with --kafka"),
        ("fuzz --upgrade-from 3.9", "such as 3.9.1"),
        ("fuzz --upgrade-from 3.9.2 --on model", "--upgrade-from contradicts --on model"),
        ("run kafka/failover --upgrade-from 3.9.2", "needs a fault `upgrade`"),
    ] {
        let (code, text) = trial(words);
        assert!(code == 2 && text.contains(named), "{words}: {text}");
    }
}

#[test]
fn kafka_plays_sasl_without_its_tls_beside_a_program() {
    let plain = trial_tests::load(&trial_tests::root().join("tests/kafka/sasl.scenario.json"));
    assert_eq!(plain.refused_by_kafka(trial_sim::check::not_judged_on_kafka), []);
    let text = serde_json::to_string(&plain).unwrap().replace("SASL_PLAINTEXT", "SASL_SSL");
    let mut secured = trial::scenario::load(&text, &[]).unwrap();
    assert_eq!(secured.refused_by_kafka(trial_sim::check::not_judged_on_kafka), []);
    let program = serde_json::json!({ "program": { "name": "app", "run": ["true"] } });
    secured.workload.push(serde_json::from_value(program).unwrap());
    let left_out: Vec<String> =
        secured.fit_to_kafka(trial_sim::check::not_judged_on_kafka).into_iter().map(|it| it.what).collect();
    assert_eq!(left_out, ["TLS for clients", "TLS for brokers"]);
    assert_eq!(secured.topology, plain.topology);
}
