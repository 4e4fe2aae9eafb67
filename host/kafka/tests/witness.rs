//! The witness on recorded log lines and segments of several Kafka releases. `recorded/record` makes a recording.
//!
//! The expected events follow from `recorded/witness.scenario.json`, and are the same for every release.

#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

use std::{fs, path::Path, process::Command, sync::LazyLock};

use trial_kafka::{PHRASES, Phrase, Witness};
use trial_model::{
    event::{BrokerState, Event},
    units::NodeId,
};

const RELEASES: [&str; 4] = ["3.5.2", "3.9.2", "4.0.0", "4.3.1"];

static EVENTS: LazyLock<Vec<Vec<String>>> = LazyLock::new(|| RELEASES.map(|it| replay(it, None)).into());

/// Gives the witness the lines of all servers in the order of their times. Returns its events as `NODE KIND TEXT`.
/// The lines with the `missing` phrase are left out.
fn replay(release: &str, missing: Option<Phrase>) -> Vec<String> {
    let archive = format!("{}/recorded/{release}.tar.gz", env!("CARGO_MANIFEST_DIR"));
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join("witness")
        .join(format!("{release}-{}", missing.is_some()));
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).unwrap();
    assert!(Command::new("tar").args(["-xmzf", &archive]).current_dir(&dir).status().unwrap().success());
    let mut lines = Vec::new();
    for node in [NodeId::controller(1), NodeId::broker(1), NodeId::broker(2)] {
        for line in fs::read_to_string(dir.join(format!("{node}.log"))).unwrap().lines() {
            let (time, text) = line.trim_start().split_once(' ').unwrap();
            lines.push((time.replace('.', "").parse::<u64>().unwrap(), node, text.to_owned()));
        }
    }
    lines.sort_by_key(|line| line.0);
    let (mut witness, mut all, mut topics) = (Witness::default(), Vec::new(), Vec::new());
    witness.missing.extend(missing);
    for (_, node, text) in lines {
        let files = dir.join(node.to_string());
        if text == format!("(Kafka {release} starts)") {
            witness.started(node, 0, vec![("/tmp/kafka-logs".into(), files)]);
        } else if text.contains("Appended message set") && !files.exists() {
            // The segments are those of the run's end. At its first start a server has none.
            fs::rename(dir.join(node.0.to_string()), files).unwrap();
        }
        let mut events = Vec::new();
        if missing.is_none_or(|it| !it.is_in(&text)) {
            witness.printed(node, &text, &mut events);
        }
        assert!(
            events.is_empty() || missing.is_some() || PHRASES.iter().any(|it| it.is_in(&text)),
            "{release} has a line that is read and has no phrase: {text}"
        );
        for event in events {
            if let Event::TopicCreated { topic, name, .. } = &event {
                topics.push((format!("topic#{}-", topic.0), format!("{}-", name.as_str())));
            }
            let text = format!("{node} {} {event}", event.kind().name());
            all.push(topics.iter().fold(text, |text, (number, name)| text.replace(number, name)));
        }
    }
    all
}

/// Each release has these events in this order. A pattern is the start of an event, and `*` stands for any text.
#[track_caller]
fn assert_events(patterns: &[&str]) {
    let matches = |event: &str, pattern: &str| {
        let mut parts = pattern.split('*');
        let rest = parts.next().and_then(|first| event.strip_prefix(first));
        rest.and_then(|rest| parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1))).is_some()
    };
    let mut missing = Vec::new();
    for (release, events) in RELEASES.iter().zip(&*EVENTS) {
        let mut rest = &events[..];
        for pattern in patterns {
            match rest.iter().position(|event| matches(event, pattern)) {
                Some(at) => rest = &rest[at + 1..],
                None => missing.push(format!("{release}: {pattern}")),
            }
        }
    }
    assert!(missing.is_empty(), "missing events: {missing:#?}");
}

#[test]
fn the_controller_is_elected_and_a_broker_starts() {
    assert_events(&[
        "controller-1 quorum.vote epoch 1 for controller-1",
        "controller-1 quorum.role leader epoch 1",
        "controller-1 quorum.elected epoch 1 with {1}",
        "controller-1 controller.elected epoch 1",
        "controller-1 broker.registered broker-2",
        "broker-2 broker.register epoch",
        "controller-1 broker.unfenced broker-2",
        "broker-2 broker.state running",
    ]);
}

#[test]
fn records_are_replicated() {
    assert_events(&[
        "controller-1 topic.create orders",
        "broker-1 leader.start orders-0 epoch 0 from 0, hw 0, isr {1,2}",
        "broker-1 log.append orders-0 @*..3 epoch 0",
        "broker-2 log.append orders-0 @*..3 epoch 0",
        "broker-1 hw.advance orders-0 * → 3 on {1,2}",
        "broker-2 hw.adopt orders-0 → 3",
    ]);
}

#[test]
fn a_former_leader_truncates_and_rejoins_the_isr() {
    assert_events(&[
        "controller-1 leader.elected orders-0 broker-1 → broker-2 epoch 1 isr {2}",
        "controller-1 broker.fenced broker-1",
        "broker-2 leader.start orders-0 epoch 1 from 3, hw 3, isr {2}",
        "broker-1 log.recover orders-0 0..5",
        "broker-1 hw.restore orders-0 → 3",
        "broker-1 follower.start orders-0 epoch 1 * from 5",
        "broker-1 log.truncate orders-0 5 → 3",
        "controller-1 isr.expand orders-0 {2} → {1,2}",
        "broker-2 isr.adopt orders-0 {1,2}",
    ]);
}

#[test]
fn a_transaction_commits() {
    assert_events(&[
        "* txn.state till Ongoing *: payments-0",
        "broker-2 txn.begin payments-0 * @0",
        "* txn.state till PrepareCommit",
        "broker-2 txn.marker payments-0 * commit @4, began @0",
        "* txn.state till CompleteCommit",
    ]);
}

#[test]
fn one_member_leaves_and_the_session_of_the_next_expires() {
    assert_events(&[
        "* group.rebalance billing after generation 0: a member joined",
        "* group.state billing Stable generation/epoch 1, 1 members",
        "* group.commit billing orders-0 @3",
        "* group.leave billing c-*: left",
        "* group.state billing Empty generation/epoch 2, 0 members",
        "* group.state billing Stable generation/epoch 3, 1 members",
        "broker-2 group.leave billing c-*: session expired",
        "broker-2 group.state billing Empty generation/epoch 4, 0 members",
    ]);
}

#[test]
fn an_acl_denies_a_write() {
    assert_events(&[
        "controller-1 acl.change + deny User:ANONYMOUS Write on topic secrets",
        "broker-2 acl.deny User:ANONYMOUS Write on topic secrets, PRODUCE",
    ]);
}

#[test]
fn records_and_a_topic_are_deleted_and_a_segment_rolls() {
    assert_events(&[
        "broker-2 log.start payments-0 0 → 2 (DeleteRecords)",
        "controller-1 topic.delete secrets",
        "broker-2 replica.stop secrets-0 deleted",
        "broker-2 log.roll payments-0 *5",
        "broker-2 log.append payments-0 @5..6",
    ]);
}

#[test]
fn the_topics_are_known_whichever_line_is_missing() {
    for phrase in PHRASES {
        let events = replay("4.3.1", Some(*phrase));
        assert!(events.iter().any(|it| it.starts_with("controller-1 topic.create orders")), "{phrase:?}");
    }
}

#[test]
fn a_broker_whose_start_fails_does_not_run() {
    let (mut witness, mut events, node) = (Witness::default(), Vec::new(), NodeId::broker(1));
    witness.started(node, 0, Vec::new());
    for line in [
        "INFO BrokerLifecycleManager - [BrokerLifecycleManager id=1] Transitioning from STARTING to SHUTTING_DOWN.",
        "INFO BrokerServer - [BrokerServer id=1] Transition from STARTING to STARTED",
    ] {
        witness.printed(node, line, &mut events);
    }
    assert_eq!(events, [Event::BrokerStateChanged { state: BrokerState::ShuttingDown }]);
}

#[test]
fn a_controller_resigns_when_a_write_fails() {
    let (mut witness, node, mut events) = (Witness::default(), NodeId::controller(1), Vec::new());
    witness.started(node, 0, Vec::new());
    for text in [
        "Becoming the active controller at epoch 1, next write offset 1.",
        "writeNoOpRecord: event failed with NotLeaderException (treated as NotControllerException) at epoch 1 in 2 \
         microseconds. Renouncing leadership and reverting to the last committed offset 138.",
    ] {
        witness.printed(
            node,
            &format!("INFO QuorumController - [QuorumController id=10001] {text}"),
            &mut events,
        );
    }
    assert!(matches!(events.last(), Some(Event::ControllerResigned { .. })), "{events:?}");
}
