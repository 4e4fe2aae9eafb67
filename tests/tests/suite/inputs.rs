//! Files and values in the forms in which people, editors and other programs write them.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use trial::{
    Scenario,
    scenario::{Change, load},
};
use trial_library::scenario::notes;

const BASE: &str = include_str!("scenario_errors/base.scenario.json");
const SMALL: &str = include_str!("cli/small.scenario.json");

/// An empty directory for one test.
fn scratch(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("inputs").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("can be made");
    dir
}

fn trial(dir: &Path, args: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    for name in ["RUST_LOG", "NO_COLOR", "CLICOLOR_FORCE", "CLICOLOR", "GITHUB_ACTIONS"] {
        command.env_remove(name);
    }
    command.args(args).current_dir(dir).output().expect("can be started")
}

/// Standard output and standard error, one after the other.
fn both(output: &Output) -> String {
    [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text).into_owned()).concat()
}

fn loaded(text: &str) -> Scenario {
    load(text, &[]).unwrap_or_else(|problems| panic!("{problems:#?}"))
}

#[test]
fn another_spelling_of_a_value_means_the_same() {
    let base = loaded(BASE);
    for (written, others) in [
        (r#""for": "900ms""#, &[r#""for": "900 ms""#, r#""for": ".9 sec""#][..]),
        (r#""chaos": "15s""#, &[r#""chaos": "15 Seconds""#, r#""chaos": "0.25min""#]),
        (r#""by": "-30s""#, &[r#""by": "- 30 s""#, r#""by": "-0.5 min""#]),
        (
            r#""rate": "400/s""#,
            &[r#""rate": "400 / s""#, r#""rate": "0.4k/sec""#, r#""rate": "400 per second""#],
        ),
        (r#""size": "1KiB""#, &[r#""size": "1 KiB""#, r#""size": "1kib""#, r#""size": "1024 bytes""#]),
        (r#""loss": 0.001"#, &[r#""loss": "0.1 %""#, r#""loss": "1 / 1000""#, r#""loss": 1e-3"#]),
        (r#""acks": "all""#, &[r#""acks": "-1""#, r#""acks": -1"#, r#""acks": -1.0"#]),
        (r#""version": 1,"#, &[r#""version": 1.0,"#]),
        (r#""partitions": 2,"#, &[r#""partitions": 2.0,"#, r#""partitions": 2e0,"#]),
        (r#""linger.ms": 5"#, &[r#""linger.ms": 5.0"#, r#""linger.ms": "5""#]),
    ] {
        assert_eq!(BASE.matches(written).count(), 1, "{written}");
        for other in others {
            assert_eq!(loaded(&BASE.replace(written, other)), base, "{other}");
        }
    }
    let one = load(&BASE.replace(r#""acks": "all", "idempotent": true"#, r#""acks": 1"#), &[]);
    let one = serde_json::to_string(&one.expect("the leader alone may acknowledge")).expect("is written");
    assert!(one.contains(r#""acks":"1""#), "{one}");
}

#[test]
fn retention_in_hours_gives_way_to_smaller_units_as_in_kafka() {
    let retention = |all: &str, own: &str| {
        let config =
            format!(r#""broker_config": {{ {all} }}, "node_config": {{ "broker-2": {{ {own} }} }},"#);
        let text = BASE.replace(r#""broker_config": { "replica.lag.time.max.ms": 500 },"#, &config);
        let broker = trial_model::units::NodeId::broker(2);
        trial_sim::simulate::broker_config(&loaded(&text).topology, broker).get("log.retention.ms")
    };
    let (hours, minutes) = (r#""log.retention.hours": 168"#, r#""log.retention.minutes": 5"#);
    assert_eq!(retention(hours, "").as_deref(), Some("604800000"));
    assert_eq!(retention(hours, minutes).as_deref(), Some("300000"));
    assert_eq!(retention(minutes, hours).as_deref(), Some("300000"));
    assert_eq!(retention(r#""log.retention.ms": 7"#, hours).as_deref(), Some("7"));
    assert_eq!(retention(hours, r#""log.retention.hours": 1"#).as_deref(), Some("3600000"));
}

/// `text` as Windows programs save it.
fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn every_file_may_have_a_byte_order_mark_and_comments() {
    let dir = scratch("marks");
    fs::write(dir.join("it.scenario.json"), utf16(SMALL)).expect("is written");
    let output = trial(&dir, &["check", "it.scenario.json"]);
    assert!(output.status.success(), "{}", both(&output));

    let nemesis = r#"{ // as in a scenario
        "between": ["1s", "4s"], "every": "1s", "weights": { "crash": 1 }, }"#;
    let whole = format!(r#"{{ "name": "other", "nemesis": {nemesis} }}"#);
    let run = ["run", "it.scenario.json", "--nemesis", "nemesis.json", "--no-progress"];
    let mut digests = Vec::new();
    for bytes in
        [nemesis.as_bytes().to_vec(), format!("\u{feff}{nemesis}").into(), utf16(nemesis), whole.into()]
    {
        fs::write(dir.join("nemesis.json"), bytes).expect("is written");
        let output = trial(&dir, &run);
        let text = both(&output);
        let digest = text.split("trace ").nth(1).unwrap_or_else(|| panic!("{text}"));
        digests.push(digest[..8].to_string());
    }
    digests.dedup();
    assert_eq!(digests.len(), 1, "{digests:?}");

    // The run's own files, saved again by an editor.
    let latest = dir.join("target/trial/latest");
    for name in ["result.json", "scenario.json"] {
        let text = fs::read_to_string(latest.join(name)).expect("was written");
        fs::write(latest.join(name), utf16(&text)).expect("is written");
    }
    let output = trial(&dir, &["replay", "target/trial/latest"]);
    let text = both(&output);
    assert!(text.contains("identical") && !text.contains("NOT identical"), "{text}");

    let fuzz = ["fuzz", "--seeds", "1", "--no-regressions", "--no-progress", "--out", "out"];
    fs::write(dir.join("known.txt"), utf16("# known\r\nno_panics/3f7a\r\n")).expect("is written");
    let output = trial(&dir, &[&fuzz[..], &["--new-since", "known.txt"]].concat());
    assert!(both(&output).contains("new since known.txt (1 known)"), "{}", both(&output));
    let summary = dir.join("out/fuzz/latest/summary.json");
    let text = fs::read_to_string(&summary).expect("was written");
    fs::write(&summary, format!("\u{feff}// saved again\r\n{text}")).expect("is written");
    let output = trial(&dir, &["merge", "out/fuzz/latest"]);
    assert!(output.status.success(), "{}", both(&output));
}

#[test]
fn a_mistake_in_any_file_has_its_line() {
    let dir = scratch("lines");
    fs::write(dir.join("it.scenario.json"), SMALL).expect("is written");
    fs::write(dir.join("latin.scenario.json"), b"{\n  // gr\xf6\xdfe\n}").expect("is written");
    fs::write(
        dir.join("typo.json"),
        "{ \"between\": [\"1s\", \"4s\"], \"every\": \"1s\",\n\"weights\": { \"carsh\": 1 } }",
    )
    .expect("is written");
    fs::write(
        dir.join("idle.json"),
        "{ \"between\": [\"1s\", \"4s\"], \"every\": \"1s\",\n\"weights\": {} }",
    )
    .expect("is written");
    fs::create_dir(dir.join("unpacked")).expect("can be made");
    for name in ["scenario.json", "trace.jsonl"] {
        fs::write(dir.join("unpacked").join(name), SMALL).expect("is written");
    }
    for (args, sentence) in [
        (
            &["check", "latin.scenario.json"][..],
            "latin.scenario.json: line 2 is not UTF-8: it has the byte 0xf6",
        ),
        (
            &["run", "it.scenario.json", "--nemesis", "typo.json"],
            "line 2: unknown name `carsh` (at weights): did you mean `crash`?",
        ),
        (
            &["run", "it.scenario.json", "--nemesis", "idle.json"],
            "line 2: the nemesis has no kind of fault to choose from",
        ),
        (&["run", "it.scenario.json", "--nemesis", "havy"], "unknown nemesis `havy`"),
        (&["check", "unpacked"], "trace.jsonl.zst is missing: pack trace.jsonl again"),
        (&["run", "it.scenario.json", "--seed", "\u{1b}[31m7\n::error::x"], "␛[31m7␊::error::x"),
    ] {
        let output = trial(&dir, args);
        assert_eq!(output.status.code(), Some(2), "{args:?}: {}", both(&output));
        assert!(both(&output).contains(sentence), "{args:?}: {}", both(&output));
    }
}

#[test]
fn no_control_character_of_a_name_is_printed() {
    let dir = scratch("control");
    let group = r#""group": "\u001b[31mred\u0007\n::error::x\u009b1m\u202e""#;
    let coordinator =
        r#""do": { "crash": { "node": "coordinator:\u001b[31mred\u0007\n::error::x\u009b1m\u202e" } }"#;
    let text = SMALL
        .replace(r#""name": "c1""#, &format!(r#""name": "c1", {group}"#))
        .replace(r#""do": { "crash": { "node": "leader:orders-0" } }"#, coordinator);
    fs::write(dir.join("it.scenario.json"), text).expect("is written");
    let reports = ["--report", "github:github.txt", "--report", "md:it.md", "--report", "junit:it.xml"];
    for more in
        [&["-vv"][..], &["--format", "json"], &["-v", "--plant", "offset-commit-generation-unchecked"]]
    {
        let output = trial(&dir, &[&["run", "it.scenario.json"], more, &reports].concat());
        let mut texts = vec![both(&output)];
        assert!(texts[0].contains("␛[31mred␇␊::error::x") || more[0] != "-vv", "{}", texts[0]);
        texts.extend(
            ["github.txt", "it.md", "it.xml"].map(|name| fs::read_to_string(dir.join(name)).expect(name)),
        );
        for text in texts {
            let wrong = text.lines().find(|line| {
                line.starts_with("::error::x") || line.chars().any(|c| c.is_control() || c == '\u{202e}')
            });
            assert_eq!(wrong, None, "{more:?}");
        }
    }
}

#[test]
fn a_changed_value_may_have_any_spelling() {
    let change = Change { path: vec!["phases".into(), "chaos".into()], value: "1 min".into() };
    assert_eq!(load(SMALL, &[change]).expect("is a duration").phases.chaos.to_string(), "1m");
    let change = Change { path: vec!["topology".into(), "brokers".into()], value: 4.0.into() };
    assert_eq!(load(SMALL, &[change]).expect("is a whole number").topology.brokers, 4);
}

#[test]
fn a_note_says_that_groups_need_more_brokers() {
    let noted = |brokers: u32, settings: &str, group: &str| {
        let text = format!(
            r#"{{ "version": 1, "name": "few",
                "topology": {{ "controllers": 1, "brokers": {brokers}, "broker_config": {{ {settings} }},
                    "topics": [{{ "name": "t", "partitions": 1, "replication": 1 }}] }},
                "workload": [{{ "consumer": {{ "name": "c", {group} "topic": "t" }} }}],
                "phases": {{ "chaos": "1s", "settle": "1s" }} }}"#
        );
        notes(&loaded(&text)).concat()
    };
    let group = r#""group": "shop","#;
    assert!(
        noted(1, "", group).starts_with("`offsets.topic.replication.factor` is 3, but there is 1 broker. ")
    );
    let four = noted(3, r#""offsets.topic.replication.factor": 4"#, group);
    assert!(four.starts_with("`offsets.topic.replication.factor` is 4, but there are 3 brokers. "), "{four}");
    assert_eq!(noted(3, "", group), "");
    assert_eq!(noted(1, r#""offsets.topic.replication.factor": 1"#, group), "");
    assert_eq!(noted(1, "", ""), "", "without a group, no coordinator is needed");
}

#[test]
fn a_note_says_that_a_registration_takes_too_long() {
    let noted = |interval: u32| {
        let text = format!(
            r#"{{ "version": 1, "name": "far",
                "topology": {{ "controllers": 1, "brokers": 1, "network": {{ "latency": "70ms" }},
                    "broker_config": {{ "broker.heartbeat.interval.ms": {interval} }} }},
                "phases": {{ "chaos": "1s", "settle": "1s" }} }}"#
        );
        notes(&loaded(&text)).concat()
    };
    assert!(noted(140).starts_with("broker-1 cannot register in the simulated network: it waits 140 ms"));
    assert_eq!(noted(141), "");
}

#[test]
fn notes_name_settings_that_do_not_help() {
    let noted = |settings: &str, producer: &str| {
        let text = format!(
            r#"{{ "version": 1, "name": "late",
                "topology": {{ "controllers": 1, "brokers": 3, "broker_config": {{ {settings} }},
                    "topics": [{{ "name": "t", "partitions": 1, "replication": 3 }}] }},
                "workload": [{{ "producer": {{ "name": "p", "topic": "t", "rate": "1/s", "transactions": {{ "records": 2 }},
                    {producer} "count": 2 }} }}],
                "faults": [{{ "id": "off", "when": {{ "at": "20s" }},
                    "do": {{ "crash": {{ "node": "broker-1", "lose_unsynced": true }} }}, "for": "1s" }}],
                "phases": {{ "chaos": "40s", "settle": "9s" }} }}"#
        );
        notes(&loaded(&text)).concat()
    };
    let flusher = r#""log.flush.interval.ms": 1000, "log.flush.scheduler.interval.ms": 1000"#;
    assert_eq!(
        noted(flusher, ""),
        "the log flusher begins 30s after its broker (`log.initial.task.delay.ms`), and the first power loss comes at 20s"
    );
    assert_eq!(noted(&format!(r#"{flusher}, "log.initial.task.delay.ms": 1000"#), ""), "");
    let shared = noted("", r#""config": { "transactional.id": "tx" },"#);
    assert!(shared.starts_with("the 2 clients of `p` share the `transactional.id` `tx`: "), "{shared}");
}

/// Without `--data`, a cluster has a new temporary directory. One that never starts leaves none behind.
#[test]
fn a_cluster_that_does_not_start_leaves_no_files() {
    let dir = scratch("no-cluster");
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("there is a free port");
    let address = taken.local_addr().expect("it has an address").to_string();
    for (args, says) in [
        (&["serve", "--listen", "127.0.0.1:0", "--do", "nonsense"][..], "--do: "),
        (&["node", "broker-1", "--do", "nonsense"], "--do: "),
        (&["serve", "--listen", &address], "in use"),
        (&["node", "broker-1", "--listen", &address], "in use"),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
        let output = command.args(args).env("TMPDIR", &dir).output().expect("can be started");
        let said = both(&output);
        assert!(output.status.code() == Some(2) && said.contains(says), "{args:?}: {said}");
        let left: Vec<_> = fs::read_dir(&dir).expect("can be read").flatten().collect();
        assert!(left.is_empty(), "{args:?}: {left:?}");
    }
}

/// Otherwise the run's own `scenario.json` could not be loaded.
#[test]
fn an_option_may_not_contradict_another_timeout() {
    let text = r#"{ "version": 1, "name": "it", "topology": { "controllers": 1, "brokers": 1, "broker_config": {} },
      "workload": [], "phases": { "chaos": "5s", "settle": "10s" } }"#;
    let loads = |millis: u32| {
        let path = ["topology", "broker_config", "replica.fetch.wait.max.ms"].map(String::from).into();
        trial::scenario::load(text, &[Change { path, value: millis.into() }]).is_ok()
    };
    assert_eq!([loads(30_000), loads(30_001)], [true, false]);
}

#[test]
fn a_wrong_broker_setting_beside_a_share_consumer_is_an_error() {
    let file = trial_tests::root().join("scenarios/shares/work-outlasts-its-lock.scenario.json");
    let path = ["topology", "broker_config", "num.io.threads"].map(String::from).into();
    let text = std::fs::read_to_string(file).expect("the scenario exists");
    assert!(trial::scenario::load(&text, &[Change { path, value: "many".into() }]).is_err());
}
