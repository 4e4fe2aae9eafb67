//! Where the model follows Kafka against expectation, and the known differences that a run tells.

use std::sync::mpsc;

use serde_json::{Value, json};
use trial::{Options, Run, Scenario, simulate};
use trial_library::scenario;
use trial_model::{
    event::{Event, EventKind},
    protocol::ApiKey,
    time::Instant,
    units::NodeId,
};
use trial_sim::{
    judge::differences::DIFFERENCES,
    trace::{InputKind, Reader, Step, names::RunNames, world_event::WorldEvent},
};
use trial_tests::root;

/// Two brokers with these settings, and one fault at 3 s.
fn cluster(config: Value, act: Value) -> Scenario {
    let text = json!({
        "version": 1, "name": "differences",
        "topology": { "controllers": 1, "brokers": 2, "broker_config": config, "topics": [{ "name": "orders", "assignment": [[1, 2]] }] },
        "workload": [{ "producer": { "name": "p", "topic": "orders", "rate": "2/s" } }],
        "faults": [{ "id": "f", "when": { "at": "3s" }, "do": act, "for": "700ms" }],
        "phases": { "chaos": "9s", "settle": "80s" }
    });
    scenario::load(&text.to_string(), &[]).expect("the scenario is valid")
}

/// A scenario of `scenarios/kafka`, with one text replaced.
fn changed(name: &str, from: &str, to: &str) -> Scenario {
    let text = std::fs::read_to_string(root().join(format!("scenarios/kafka/{name}.scenario.json")))
        .expect("the file exists");
    assert!(text.contains(from), "{from}");
    scenario::load(&text.replace(from, to), &[]).expect("the scenario is valid")
}

fn run(scenario: &Scenario) -> Run {
    simulate(scenario, 1, Options::default())
}

fn lost_fetch() -> Value {
    json!({ "drop": { "from": "broker-2", "to": "broker-1", "api": "FETCH" } })
}

#[test]
fn a_follower_waits_for_the_request_timeout() {
    for (key, recovers) in [("request.timeout.ms", true), ("replica.socket.timeout.ms", false)] {
        let run = run(&cluster(json!({ key: 1_000 }), lost_fetch()));
        assert_eq!(run.acked.get(7).is_some_and(|it| *it > 0), recovers, "{key}");
    }
}

/// Sends all events of nodes, with their times.
struct Timed(mpsc::Sender<(Instant, Event)>);

impl Reader for Timed {
    fn step(&mut self, step: Step<'_>, _: &RunNames) {
        for event in step.events {
            self.0.send((step.at, event.clone())).expect("the test still listens");
        }
    }

    fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
}

/// The events of a run, which must pass.
fn timed_events(text: &Value) -> Vec<(Instant, Event)> {
    let (sender, events) = mpsc::channel();
    let scenario = scenario::load(&text.to_string(), &[]).expect("the scenario is valid");
    let run =
        simulate(&scenario, 1, Options { readers: vec![Box::new(Timed(sender))], ..Options::default() });
    assert!(run.kept(), "{:?}", run.violations);
    events.try_iter().collect()
}

#[test]
fn a_coordinator_forgets_a_commit_whose_write_times_out() {
    for (delay, outcome) in [("2s", "commit"), ("5s", "abort")] {
        let events = timed_events(&json!({
            "version": 1, "name": "late",
            "topology": {
                "controllers": 1, "brokers": 2,
                "broker_config": {
                    "transaction.state.log.num.partitions": 1,
                    "transaction.state.log.replication.factor": 2,
                    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 1000
                },
                "topics": [{ "name": "orders", "assignment": [[1]] }]
            },
            "workload": [{ "producer": {
                "name": "p", "topic": "orders", "rate": "2/s", "from": "3s", "until": "6s",
                "transactions": { "for": "1s" }, "config": { "transaction.timeout.ms": 3000 }
            } }],
            "faults": [
                { "id": "slow", "when": { "event": { "kind": "produce.end" } }, "do": { "delay": { "from": "all:brokers", "to": "all:brokers", "api": "FETCH", "by": delay } }, "for": "1s" },
                { "id": "gone", "when": { "event": { "kind": "produce.end" }, "delay": "500ms" }, "do": { "crash": { "node": "p" } }, "for": "7s" }
            ],
            "phases": { "chaos": "14s", "settle": "30s" }
        }));
        let marker = events.iter().find_map(|(_, event)| match event {
            Event::MarkerAppended { result, .. } => Some(result.to_string()),
            _ => None,
        });
        assert_eq!(marker.as_deref(), Some(outcome), "{delay}");
    }
}

#[test]
fn a_coordinator_before_4_3_skips_no_marker() {
    let older = r#"_config": { "kafka.version": "4.2","#;
    let run = run(&changed("marker-for-a-partition-without-a-leader", r#"_config": {"#, older));
    assert!(run.kept() && run.excused.is_empty(), "{:?} {:?}", run.violations, run.excused);
}

#[test]
fn the_timeouts_of_servers_follow_the_wall_clock() {
    let cut = json!({ "network_partition": { "sides": [["controller:active"], ["rest"]] } });
    let pause = json!({ "pause": { "node": "broker-2" } });
    // Without the jumps, these events come at 6.8, 7.8, 7.8, 8.2 and 6.1 s.
    for (controllers, (node, at, by), (act, lasts), kind, seconds) in [
        (3, ("all:controllers", "4s", "-5s"), (&cut, "10s"), EventKind::QuorumLeaderElected, 10..14),
        (3, ("all:controllers", "4s", "-5s"), (&cut, "10s"), EventKind::QuorumResigned, 11..13),
        (3, ("all:controllers", "5200ms", "5s"), (&cut, "10s"), EventKind::QuorumResigned, 5..6),
        (1, ("broker-2", "6s", "-5s"), (&lost_fetch(), "700ms"), EventKind::IsrExpanded, 13..14),
        (1, ("broker-1", "4s", "-5s"), (&pause, "7s"), EventKind::IsrProposed, 9..11),
    ] {
        let events = timed_events(&json!({
            "version": 1, "name": "jump",
            "topology": {
                "controllers": controllers, "brokers": 2,
                "broker_config": { "replica.lag.time.max.ms": 1000, "request.timeout.ms": 2000 },
                "topics": [{ "name": "orders", "assignment": [[1, 2]] }]
            },
            "workload": [{ "producer": { "name": "p", "topic": "orders", "rate": "5/s" } }],
            "faults": [
                { "id": "jump", "when": { "at": at }, "do": { "clock_jump": { "node": node, "by": by } } },
                { "id": "f", "when": { "at": "5s" }, "do": act, "for": lasts }
            ],
            "phases": { "chaos": "16s", "settle": "30s" }
        }));
        let mut times = events.iter().filter(|it| it.1.kind() == kind).map(|it| it.0.0 / 1_000_000_000);
        let first = times.find(|it| *it >= 5);
        assert!(first.is_some_and(|it| seconds.contains(&it)), "{kind:?} {by}: {first:?}");
    }
}

#[test]
fn an_upgrade_needs_segments_of_one_mebibyte() {
    for (bytes, fails) in [("1048575", true), ("1048576", false)] {
        let scenario = changed("small-segments-meet-an-upgrade", "500000", bytes);
        assert_eq!(scenario::notes(&scenario).iter().any(|it| it.contains("KAFKA-19080")), fails);
        assert_eq!(run(&scenario).violations.iter().any(|it| it.check == "nodes_stay_up"), fails);
    }
}

#[test]
fn a_delivery_limit_that_kafka_rejects_is_noted() {
    for (limit, is_noted) in [(10, false), (11, true)] {
        let config =
            json!({ "group.share.delivery.count.limit": limit, "group.share.max.delivery.count.limit": 25 });
        let notes = scenario::notes(&cluster(config, lost_fetch()));
        assert_eq!(notes.iter().any(|it| it.ends_with("must be from 2 to 10")), is_noted);
    }
}

#[test]
fn a_run_tells_only_the_differences_that_it_touches() {
    for (node, told) in [("controller-1", &["early_commits"][..]), ("broker-1", &[])] {
        let mut scenario = cluster(json!({}), json!({ "crash": { "node": node, "lose_unsynced": true } }));
        let when = json!({ "event": { "kind": "log.write", "node": "controller-1", "nth": 15 } });
        scenario.faults[0].when = serde_json::from_value(when).expect("the trigger is valid");
        let run = run(&scenario);
        assert_eq!(Vec::from_iter(run.differences.iter().map(|it| it.name)), told);
    }
}

/// A scenario of `scenarios/`.
fn named(name: &str) -> Scenario {
    let text = std::fs::read_to_string(root().join(format!("scenarios/{name}.scenario.json")));
    scenario::load(&text.expect("the file exists"), &[]).expect("the scenario is valid")
}

#[test]
fn a_leader_forgets_its_proposal_only_if_older_metadata_arrives() {
    for (by, loses) in [(r#""by": "1500ms""#, true), (r#""by": "1ms""#, false)] {
        let run = run(&changed("leader-forgets-its-proposal", r#""by": "1500ms""#, by));
        assert!(run.violations.is_empty(), "{:?}", run.violations);
        assert_eq!(run.excused.iter().any(|it| it.excuse.name == "forgotten_proposals"), loses);
        assert_eq!(run.against.iter().any(|it| it.check == "no_kafka_bugs"), loses);
    }
}

/// The session of its former process lasts until after the faults.
#[test]
fn a_restarted_follower_fetches_before_it_is_registered() {
    let run = run(&cluster(json!({}), json!({ "crash": { "node": "broker-2" } })));
    assert_eq!(run.acked[5..8], [2, 2, 2]);
}

/// Kafka 4.3.1 has the same elections. At 8 s TCP repeats a heartbeat of the closed connection, and at 9 s the SYN.
#[test]
fn a_fenced_broker_returns_with_the_next_syn() {
    let run = run(&named("kafka/heartbeat-waits-for-the-next-syn"));
    let seconds = Vec::from_iter(run.elections.iter().map(|(at, _)| at.0 / 1_000_000_000));
    assert_eq!(seconds, [2, 8, 8, 9]);
}

/// Later transactions do not begin at the coordinator meanwhile, so only the first one times out.
#[test]
fn an_unanswered_verification_holds_later_ones_back() {
    let run = run(&named("regressions/lost-permission-outlasts-an-application"));
    assert_eq!(run.clients.producers[0].refused, 1);
    // It has timed out after 32 s. The broker notices that with the next verification, which fails, too.
    assert_eq!(run.acked.iter().skip(5).position(|it| *it > 0).map(|it| it + 5), Some(35));
}

#[test]
fn only_a_classic_group_is_compared_by_the_names_of_its_owners() {
    let options = Options { end_state: true, ..Options::default() };
    let state = simulate(&named("groups/kip-848-beside-classic"), 1, options).end_state;
    assert!(state["the owner of orders-0 in group billing"].starts_with("c-"));
    assert_eq!(state["the owner of orders-0 in group auditing"], "a member");
    assert_eq!(state["the number of partitions per member of group auditing"], "[2, 2, 2]");
}

#[test]
fn the_manual_has_every_known_difference() {
    let page =
        std::fs::read_to_string(root().join("docs/reference/differences.md")).expect("the page exists");
    for difference in DIFFERENCES {
        assert!(page.contains(&format!("| {} |", difference.case)), "{}", difference.name);
    }
}

/// Whether a known difference keeps the run from passing.
fn is_in_doubt(scenario: &Scenario, run: &Run) -> bool {
    trial_library::report::summary::untested(scenario, run)
        .is_some_and(|why| why.contains("Kafka could break it"))
}

fn announced(scenario: &Scenario) -> String {
    Vec::from_iter(run(scenario).differences.iter().map(|it| it.name)).join(" ")
}

#[test]
fn only_a_short_read_from_the_former_follower_returns_aborted_records() {
    let reader = r#""consumer": { "name": "c""#;
    for (from, to, is_hidden) in [
        (reader, reader, true),
        ("read_committed", "read_uncommitted", false),
        (r#"fetch.bytes": 200"#, r#"fetch.bytes": 200000"#, false),
        (r#""node": "broker-1""#, r#""node": "broker-2""#, false),
    ] {
        let run = run(&changed("follower-hides-an-abort", from, to));
        assert!(run.violations.is_empty(), "{to}: {:?}", run.violations);
        assert_eq!(run.excused.iter().any(|it| it.excuse.name == "hidden_aborts"), is_hidden, "{to}");
    }
}

#[test]
fn a_difference_is_announced_only_with_its_fault() {
    let cases = [
        (
            "",
            1,
            json!({ "id": "f", "when": { "at": "1500ms" }, "do": { "slow_disk": { "node": "controller-1", "by": "200ms" } }, "for": "2s" }),
        ),
        (
            "",
            3,
            json!({ "id": "f", "when": { "at": "3s" }, "do": { "shutdown": { "node": "controller:active" } }, "for": "1s" }),
        ),
        (
            "late_resignations",
            3,
            json!({ "id": "f", "when": { "at": "2010ms" }, "do": { "shutdown": { "node": "controller:active" } }, "for": "1s" }),
        ),
        (
            "early_commits",
            1,
            json!({ "id": "f", "when": { "event": { "kind": "topic.create", "nth": 3 }, "delay": "1us" }, "do": { "crash": { "node": "controller-1", "lose_unsynced": true } }, "for": "1s" }),
        ),
        (
            "fencing_order",
            1,
            json!({ "id": "f", "when": { "at": "3s" }, "do": { "crash": { "node": "all:brokers" } }, "for": "5s" }),
        ),
    ];
    for (name, controllers, fault) in cases {
        let text = json!({
            "version": 1, "name": "differences",
            "topology": {
                "controllers": controllers, "brokers": 3,
                "controller_config": { "broker.session.timeout.ms": 3000 },
                "topics": [{ "name": "orders", "assignment": [[1, 2]] }]
            },
            "workload": [
                { "producer": { "name": "p", "topic": "orders", "rate": "10/s", "transactions": { "records": 5 }, "config": { "transaction.timeout.ms": 2000 } } },
                { "producer": { "name": "q", "topic": "orders", "rate": "50/s" } },
                { "admin": { "name": "op", "steps": [{ "at": "2s", "do": { "create_topic": { "name": "late" } } }] } }
            ],
            "faults": [fault],
            "phases": { "chaos": "9s", "settle": "80s" }
        });
        let scenario = scenario::load(&text.to_string(), &[]).expect("the scenario is valid");
        assert_eq!(announced(&scenario), name, "{fault}");
    }
    assert_eq!(announced(&named("regressions/lost-permission-outlasts-an-application")), "late_completions");
    for (at, name) in [("800ms", "new_logs"), ("3s", "")] {
        let mut scenario = cluster(json!({}), json!({ "pause": { "node": "broker-1" } }));
        scenario.faults[0].when = serde_json::from_value(json!({ "at": at })).expect("the trigger is valid");
        assert_eq!(announced(&scenario), name);
    }
}

/// Kafka 4.3.1 breaks the first limit in 4 of 4 seeds, and the model in 6 of 24.
#[test]
fn an_early_follower_is_a_doubt_only_if_its_back_off_can_break_a_limit() {
    for (required, backoff, replicas, is_told) in [
        (json!({ "produce_latency": { "max": "900ms" } }), 1000, 3, true),
        (json!({ "produce_latency": { "p99": "900ms", "max": "9s" } }), 1000, 3, true),
        (json!({ "lag": { "max": "900ms" } }), 1000, 3, true),
        (json!({ "produce_latency": { "max": "9s" } }), 1000, 3, false),
        (json!({ "produce_latency": { "p50": "900ms" } }), 1000, 3, false),
        (json!({ "produce_latency": { "max": "900ms" } }), 10, 3, false),
        (json!({ "produce_latency": { "max": "900ms" } }), 1000, 2, false),
        (json!({ "lag": { "max_records": 0 } }), 1000, 3, false),
    ] {
        let text = json!({
            "version": 1, "name": "handover",
            "topology": {
                "controllers": 1, "brokers": 3,
                "broker_config": { "replica.fetch.backoff.ms": backoff },
                "topics": [{ "name": "orders", "replication": replicas, "config": { "min.insync.replicas": 1 } }]
            },
            "workload": [
                { "producer": { "name": "p", "topic": "orders", "rate": "20/s", "from": "4s", "until": "8s" } },
                { "consumer": { "name": "c", "topic": "orders" } }
            ],
            "faults": [{ "id": "f", "when": { "at": "5s" }, "do": { "shutdown": { "node": "leader:orders-0" } }, "for": "5s" }],
            "phases": { "chaos": "11s", "settle": "30s" },
            "require": [required]
        });
        let scenario = scenario::load(&text.to_string(), &[]).expect("the scenario is valid");
        let run = simulate(&scenario, 2, Options::default());
        assert!(run.kept(), "{required}: {:?}", run.violations);
        let told = run.differences.iter().any(|it| it.name == "early_followers");
        assert_eq!(
            (told, is_in_doubt(&scenario, &run)),
            (is_told, is_told),
            "{required} {backoff} {replicas}"
        );
    }
}

/// In the first case, Kafka 4.3.1 breaks the limit.
#[test]
fn index_flushes_are_a_doubt_only_if_they_can_break_a_limit() {
    let file = root().join("tests/kafka/cases/flush-every-record.scenario.json");
    let text = std::fs::read_to_string(file).expect("the scenario exists");
    let without = text.replace(r#""flush.messages": 1"#, "");
    let by_operator = |act: Value| {
        let admin = json!({ "admin": { "name": "op", "steps": [{ "at": "3s", "do": act }] } });
        without.replace(r#""workload": ["#, &format!(r#""workload": [{admin}, "#))
    };
    let (of_topic, of_brokers) =
        (json!({ "flush.messages": 1 }), json!({ "log.flush.interval.messages": 1 }));
    for (text, name) in [
        (text.clone(), "index_flushes"),
        (text.replace(r#"{"produce_latency": {"p50": "25ms"}}"#, ""), ""),
        (without.clone(), ""),
        (text.replace("25ms", "100ms"), ""),
        // Three flushes take longer than the time between two records, so a backlog grows.
        (text.replace("25ms", "100ms").replace("5/s", "50/s"), "index_flushes"),
        (without.replace(r#""disk""#, &format!(r#""broker_config": {of_brokers}, "disk""#)), "index_flushes"),
        (by_operator(json!({ "alter_topic": { "topic": "orders", "config": of_topic } })), "index_flushes"),
        (by_operator(json!({ "alter_brokers": { "config": of_brokers } })), "index_flushes"),
    ] {
        let scenario = scenario::load(&text, &[]).expect("the scenario is valid");
        assert_eq!(announced(&scenario), name, "{text}");
        assert_eq!(is_in_doubt(&scenario, &run(&scenario)), !name.is_empty(), "{text}");
    }
}

#[test]
fn a_difference_is_a_doubt_only_about_a_rule_that_is_on() {
    let mut scenario = cluster(json!({}), json!({ "clock_offset": { "node": "p", "by": "1s" } }));
    assert!(!is_in_doubt(&scenario, &run(&scenario)));
    scenario.require =
        serde_json::from_value(json!([{ "produce_latency": { "max": "9s" } }])).expect("it is valid");
    assert!(is_in_doubt(&scenario, &run(&scenario)));
    let scenario = named("kafka/added-replica-has-no-directory");
    assert!(is_in_doubt(&scenario, &run(&scenario)));
}

#[test]
fn a_report_names_a_difference_only_if_it_could_turn_the_verdict() {
    let project = trial_tests::project!("differences-in-reports");
    let text = std::fs::read_to_string(root().join("tests/kafka/cases/flush-every-record.scenario.json"));
    project.write("flush.scenario.json", text.expect("the scenario exists"));
    let (code, report) = project.trial("run flush.scenario.json");
    assert!(code == 3 && report.contains("indexes"), "{report}");
    let (code, report) = project.trial("run shares/leader-forgets-its-locks");
    assert!(code == 0 && !report.contains("on Kafka another"), "{report}");
    let (_, json) = project.trial("run shares/leader-forgets-its-locks --format json");
    assert!(json.contains("waiting_members"), "{json}");
}

#[test]
fn a_jump_is_announced_only_for_the_clock_of_a_client() {
    for (node, name) in [("p", "client_clocks"), ("broker-1", "")] {
        let scenario = cluster(json!({}), json!({ "clock_offset": { "node": node, "by": "1s" } }));
        assert_eq!(announced(&scenario), name);
    }
}

/// Kafka 4.3.1 has both results.
#[test]
fn a_replica_on_a_new_disk_is_elected_if_it_returns_within_its_session() {
    let file = root().join("scenarios/excuses/transaction-coordinator-loses-its-disk.scenario.json");
    let text = std::fs::read_to_string(file).expect("the scenario exists");
    for (away, waits) in [("500ms", false), ("2s", true)] {
        let scenario = scenario::load(&text.replace("500ms", away), &[]).expect("the scenario is valid");
        assert_eq!(run(&scenario).excused.iter().any(|it| it.excuse.name == "new_disks"), waits, "{away}");
    }
}

/// Kafka 4.3.1 fails `log_moves_end` only in the first case.
#[test]
fn an_unreported_directory_is_announced_only_if_no_replica_goes() {
    let (replicas, dirs) = (r#""replicas": [1, 2]"#, "/data/a,/data/b");
    for (from, to, name) in
        [(dirs, dirs, "unreported_directories"), (replicas, r#""replicas": [2]"#, ""), (dirs, "/data/a", "")]
    {
        assert_eq!(announced(&changed("added-replica-has-no-directory", from, to)), name, "{to}");
    }
}

#[test]
fn a_stale_index_is_announced_only_at_a_clean_restart() {
    for (kind, is_told) in [("shutdown", true), ("crash", false)] {
        let mut scenario = named("regressions/failed-follower-holds-the-high-watermark");
        let again = json!({ "id": "again", "when": { "at": "9s" }, "do": { kind: { "node": "broker-2" } }, "for": "50ms" });
        scenario.faults.push(serde_json::from_value(again).expect("the fault is valid"));
        assert_eq!(announced(&scenario).contains("stale_indexes"), is_told, "{kind}");
    }
}

#[test]
fn a_lost_epoch_file_is_announced_only_with_a_diverged_follower() {
    for (left_out, is_told) in [("", true), ("behind", false), ("damage", false)] {
        let mut scenario = named("regressions/leader-lacks-its-epoch-file");
        scenario.faults.retain(|it| it.id != left_out);
        assert_eq!(announced(&scenario).contains("lost_epochs"), is_told, "without `{left_out}`");
    }
}

/// Sends the inputs on which leaders propose an ISR.
struct Proposals(mpsc::Sender<InputKind>);

impl Reader for Proposals {
    fn step(&mut self, step: Step<'_>, _: &RunNames) {
        if step.events.iter().any(|it| it.kind() == EventKind::IsrProposed) {
            self.0.send(step.input).expect("the test still listens");
        }
    }

    fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
}

#[test]
fn an_unfenced_follower_joins_the_isr_with_its_next_fetch() {
    let (sender, inputs) = mpsc::channel();
    let options = Options { readers: vec![Box::new(Proposals(sender))], ..Options::default() };
    assert!(simulate(&cluster(json!({}), json!({ "crash": { "node": "broker-2" } })), 1, options).kept());
    assert_eq!(Vec::from_iter(inputs.try_iter()), [InputKind::Request(ApiKey::Fetch, NodeId::broker(2))]);
}
