//! Puts some drawn clusters on ZooKeeper. Some of their groups then live there, too.
//!
//! The strategies draw their faults as for KRaft, and [`adapt`] gives each the meaning that it has here. Clusters without
//! ZooKeeper are drawn exactly as if this file did not exist.

use serde_json::{Value, json};
use trial_model::{event::EventKind, protocol::ApiKey};

use super::dice::Dice;
use crate::scenario::{
    Scenario,
    file::{Action, DelayMessages, DropMessages, Fault, Part},
    values::{Api, Selector, TriggerKind},
};

/// One in this many clusters has ZooKeeper.
const ZOOKEEPER_ONE_IN: u64 = 8;
/// The shortest session timeout. A client waits up to a second before it tries the next server, so a shorter session
/// seldom outlives its connection.
const SHORTEST_SESSION: u64 = 600;

/// The events of KRaft, each with those that mark a like moment with ZooKeeper.
const EVENTS: [(EventKind, &[EventKind]); 5] = [
    (EventKind::QuorumVoted, &[EventKind::ZooKeeperSynced, EventKind::ZooKeeperProposed]),
    (EventKind::QuorumLeaderElected, &[EventKind::ZooKeeperRoleChanged, EventKind::ZooKeeperSynced]),
    (EventKind::QuorumRoleChanged, &[EventKind::ZooKeeperSessionChanged, EventKind::ZooKeeperRoleChanged]),
    (EventKind::SnapshotWritten, &[EventKind::ZooKeeperWatchFired, EventKind::ZooKeeperProposed]),
    (EventKind::SnapshotLoaded, &[EventKind::ZooKeeperSessionExpired]),
];

/// Puts the cluster on ZooKeeper, if `always` or the seed says so. Its own faults begin between `times`, in milliseconds.
pub fn add_zookeeper(scenario: &mut Value, always: bool, times: (u64, u64), dice: &mut Dice) {
    if !dice.one_in(ZOOKEEPER_ONE_IN) && !always {
        return;
    }
    let topology = &mut scenario["topology"];
    let voters = topology.as_object_mut().and_then(|it| it.remove("controllers"));
    topology["coordination"] = "zookeeper".into();
    topology["zookeepers"] = if dice.one_in(2) { 3.into() } else { voters.unwrap_or_default() };
    // A lost packet is sent again after 200 ms. A third of the session must be enough for that.
    let least = if topology["network"]["loss"].is_null() { SHORTEST_SESSION } else { 2_400 };
    let session = topology["controller_config"]["broker.session.timeout.ms"].as_u64().unwrap_or(0).max(least);
    topology["broker_config"]["zookeeper.session.timeout.ms"] = session.into();
    topology["broker_config"]["controller.socket.timeout.ms"] = dice.one(&[700, 3_000]).into();
    topology["broker_config"]["controlled.shutdown.retry.backoff.ms"] = dice.one(&[100, 1_000]).into();
    topology["zookeeper_config"] =
        dice.settings(3, &[("snapCount", &[4, 10, 40]), ("commitLogCount", &[0, 0, 5])]).into();
    let stay = !scenario["workload"].to_string().contains("delete_topic");
    if stay && dice.one_in(3) {
        move_groups(scenario, session, dice);
    }
    if !dice.one_in(3) {
        let mut faults = scenario["faults"].as_array().cloned().unwrap_or_default();
        faults.extend(incident(dice.between(times.0, times.1), session, dice));
        scenario["faults"] = faults.into();
    }
}

/// The members of all groups become high-level consumers of Kafka 0.8.
fn move_groups(scenario: &mut Value, session: u64, dice: &mut Dice) {
    let backoff = dice.one(&[20, 200]);
    for actor in scenario["workload"].as_array_mut().into_iter().flatten() {
        let member =
            actor.get_mut("consumer").and_then(Value::as_object_mut).filter(|it| it.contains_key("group"));
        let Some(member) = member else { continue };
        member.remove("instance");
        let Some(config) = member.get_mut("config").and_then(Value::as_object_mut) else { continue };
        for key in [
            "session.timeout.ms",
            "heartbeat.interval.ms",
            "partition.assignment.strategy",
            "group.remote.assignor",
        ] {
            config.remove(key);
        }
        config.insert("group.protocol".into(), "zookeeper".into());
        config.insert("zookeeper.session.timeout.ms".into(), session.into());
        config.insert("rebalance.backoff.ms".into(), backoff.into());
        // A member that gives up leaves its partitions without an owner for good.
        config.insert("rebalance.max.retries".into(), 100_000.into());
    }
}

/// One of the troubles that clusters on ZooKeeper were known for. It begins at `at`; times are in milliseconds.
fn incident(at: u64, session: u64, dice: &mut Dice) -> Vec<Value> {
    let ms = |time: u64| format!("{time}ms");
    let first = |act: Value, lasts: u64| json!({ "id": "zk1", "when": { "at": ms(at) }, "do": act, "for": ms(lasts) });
    let second = |when: Value, act: Value, lasts: u64| json!({ "id": "zk2", "when": when, "do": act, "for": ms(lasts) });
    let on = |kind: &str| json!({ "event": { "kind": kind, "after": "zk1" } });
    let (broker, server) = (
        dice.one(&["controller:active", "controller:active", "any:broker"]),
        dice.one(&["zookeeper:leader", "any:zookeeper"]),
    );
    let (long, short) = (session * dice.one(&[3, 4, 6]) / 2, dice.one(&[20, 100, 400]));
    let crash = |node: &str, power: bool| json!({ "crash": { "node": node, "lose_unsynced": power } });
    let cut = |one: &str, other: &str| json!({ "cut": { "sides": [[one], [other]] } });
    let late = |from: &str, to: &str, api: &str, response: bool, by: u64| json!({ "delay": { "from": from, "to": to, "api": api, "response": response, "by": ms(by) } });
    let soon = json!({ "step": "zk1", "delay": ms(dice.one(&[1, 50, session / 2, session])) });
    match dice.below(10) {
        // A live broker loses its session, perhaps while it is the controller and has work.
        0 => {
            vec![first(cut(broker, "all:zookeepers"), long), second(soon, crash("any:broker", false), short)]
        }
        1 => vec![first(json!({ "pause": { "node": broker } }), long)],
        // Requests arrive when their session or their controller is gone.
        2 => vec![
            first(late(broker, "all:brokers", "UPDATE_METADATA", false, long), long),
            second(soon, cut("victim:zk1", "all:zookeepers"), long),
        ],
        3 => vec![
            first(late(server, "all:zookeepers", "ZAB", dice.one_in(2), dice.one(&[short, session])), long),
            second(soon, crash("any:broker", false), short),
        ],
        // The answer to a write is lost.
        4 => vec![
            first(crash("any:broker", false), long),
            second(on("zk.propose"), crash(server, false), short),
        ],
        // A leader has proposals that no other server has.
        5 => vec![
            first(cut("zookeeper:leader", "all:zookeepers"), long),
            second(soon, crash("any:broker", false), short),
        ],
        // A server fails while it catches up.
        6 => vec![
            first(crash(server, false), long),
            second(
                json!({ "event": { "kind": "zk.sync", "after": "zk1" }, "delay": ms(dice.one(&[1, 10, 40])) }),
                crash("all:zookeepers", true),
                short,
            ),
        ],
        // The claims for a vacant /controller arrive while their sessions are being closed.
        7 => {
            let slow = json!({ "slow_disk": { "node": "all:zookeepers", "by": ms(session / 10) } });
            vec![
                first(json!({ "shutdown": { "node": "controller:active" } }), long),
                second(
                    on("zk.watch"),
                    late("all:brokers", "all:zookeepers", "ZOOKEEPER", false, session * 9 / 8),
                    50,
                ),
                json!({ "id": "zk3", "when": on("zk.watch"), "do": slow, "for": ms(long) }),
            ]
        }
        // A write arrives when its client has moved to another server.
        8 => vec![
            first(json!({ "shutdown": { "node": "any:broker" } }), short),
            second(on("isr.propose"), late("all:brokers", "all:zookeepers", "ZOOKEEPER", false, long), 50),
        ],
        // The controller hears of a broker late.
        _ => vec![
            first(late("all:zookeepers", broker, "ZOOKEEPER", true, dice.one(&[short, session / 2])), long),
            second(soon, json!({ "shutdown": { "node": "any:broker" } }), 20),
        ],
    }
}

/// Gives a fault that was drawn for KRaft its meaning with ZooKeeper. Does nothing under KRaft.
pub fn adapt(fault: &mut Fault, scenario: &Scenario) {
    if !scenario.topology.has_zookeeper() {
        return;
    }
    let dice = &mut Dice::new(scenario.seed.map_or(0, |seed| seed.0), &format!("zookeeper/{}", fault.id));
    if let Some(event) = &mut fault.when.event
        && let Some((_, like)) = EVENTS.iter().find(|(kind, _)| event.kind == TriggerKind::Node(*kind))
    {
        event.kind = dice.one(like).into();
    }
    fault.act.adapt_to_zookeeper();
    if let Action::Drop(DropMessages { api, .. }) | Action::Delay(DelayMessages { api, .. }) = &mut fault.act
    {
        if *api == Some(Api(ApiKey::LeaderAndIsr)) && dice.one_in(2) {
            *api = Some(Api(ApiKey::UpdateMetadata));
        }
        return;
    }
    for (_, part) in fault.act.parts() {
        if let Part::Node(node @ Selector::ActiveController) = part
            && dice.one_in(2)
        {
            *node = Selector::ZooKeeperLeader;
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::search::fuzz::draw::{DrawOptions, draw, is_sound};

    #[test]
    fn one_cluster_in_eight_has_zookeeper_and_waits_for_no_event_of_kraft() {
        let (mut on_zookeeper, mut with_groups) = (0, 0);
        for index in 0..400 {
            let scenario = draw(nth_seed(3, index), DrawOptions::default());
            if !scenario.topology.has_zookeeper() {
                continue;
            }
            let text = serde_json::to_string(&scenario).expect("the scenario can be written as JSON");
            assert!(
                is_sound(&scenario) && !text.contains("\"kind\":\"quorum.") && !text.contains("VOTE"),
                "{text}"
            );
            on_zookeeper += 1;
            with_groups += u32::from(text.contains("rebalance.max.retries"));
        }
        assert!(
            (30..=70).contains(&on_zookeeper) && with_groups > 0,
            "{on_zookeeper} of 400, {with_groups} with groups"
        );
    }

    #[test]
    fn every_cluster_has_zookeeper_on_request() {
        let options = DrawOptions { zookeeper: true, ..DrawOptions::default() };
        assert!((0..100).all(|index| draw(nth_seed(3, index), options).topology.has_zookeeper()));
    }
}
