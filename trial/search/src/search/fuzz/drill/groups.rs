//! Drills of consumer groups.

use serde_json::{Value, json};

use super::{
    BROKERS, CLIENTS, CONTROLLERS, Dice, Drill, at, crash, cut, delay_answers, delay_requests, lose_requests,
    ms, on, producer, shutdown,
};
use crate::search::fuzz::area::groups::CLASSIC_SETTINGS;

/// The member that joins a group later.
const GUEST: &str = "guest";

/// The coordinator of a group is cut off from the servers while members commit. It returns after another one has taken over.
pub(super) fn deposed_coordinator(dice: &mut Dice) -> Drill {
    let mut it = with_groups(&[1, 2, 3]);
    let (steady, mut late) = (member("m", dice), member("late", dice));
    // This member begins at the new coordinator, whose log then grows.
    late["consumer"]["group"] = "others".into();
    late["consumer"]["steps"] =
        json!([step(1, "unsubscribe"), step(dice.between(1_300, 1_700), "subscribe")]);
    late["consumer"]["config"]["request.timeout.ms"] = 200.into();
    late["consumer"]["config"]["fetch.max.wait.ms"] = 100.into();
    it.workload.extend([steady, late]);
    it.set_quorum_fetch("broker_config", 400);
    let alone = cut("coordinator:group", &["all:brokers", "all:controllers", "late"]);
    let commits = json!({ "event": { "kind": "commit.send", "node": "m", "nth": dice.between(10, 20) }, "delay": "1us" });
    it.fault("alone", commits, alone, dice.one(&[1_200, 2_000]));
    // The member restarts and fetches its committed offset, so a lost commit shows.
    if !dice.one_in(3) {
        let acknowledged = json!({ "event": { "kind": "commit.ack", "node": "m", "after": "alone" } });
        it.fault("dies", acknowledged, crash("m", false), 50);
    }
    it
}

/// A member loses a partition and gets it back while the responses to its fetches are late.
pub(super) fn late_fetches(dice: &mut Dice) -> Drill {
    let mut it = with_groups(&[2, 1]);
    it.fault("away", at(600), shutdown("broker-2"), 100);
    let (steady, mut visitor) = (member("m2", dice), member("m1", dice));
    visitor["consumer"]["config"] = steady["consumer"]["config"].clone();
    let (joins, stays) = (dice.between(1_500, 1_800), dice.one(&[300, 600, 900]));
    visitor["consumer"]["steps"] =
        json!([step(1, "unsubscribe"), step(joins, "subscribe"), step(joins + stays, "unsubscribe")]);
    it.workload.extend([steady, visitor]);
    // The member checks its position with the new leader, so that it need not wait behind the late response.
    it.steps.push((joins + dice.below(stays), json!({ "elect_leaders": {} })));
    let late = delay_answers("FETCH", "broker-1", "m2", stays + dice.one(&[200, 500, 900]));
    it.fault("late", at(joins - dice.between(0, 200)), late, dice.one(&[200, 1_500]));
    it
}

/// A member dies between the JoinGroup responses and the assignment of the leader. It returns at once, or too late.
pub(super) fn death_in_rebalance(dice: &mut Dice) -> Drill {
    let (mut it, joins) = with_rebalance(dice);
    let mut late = delay_requests("SYNC_GROUP", CLIENTS, BROKERS, dice.one(&[200, 500]));
    let mut victim = dice.one(&["m1", "m2"]);
    // No other member then begins a new rebalance, so only a timeout ends this one.
    if dice.one_in(2) {
        it.workload.retain(|actor| !["m1", "m2"].iter().any(|name| actor["consumer"]["name"] == *name));
        (late, victim, it.chaos) = (lose_requests("SYNC_GROUP", GUEST, BROKERS), GUEST, 5);
    }
    it.fault("late", at(joins), late, 300);
    let mut joined = on("member.join", "late", dice.one(&[1, 20_000]));
    joined["event"]["node"] = victim.into();
    it.fault("dies", joined, crash(victim, false), dice.one(&[20, 2_500]));
    it
}

/// The application of a member stops polling in a rebalance, while an answer of the coordinator is on its way.
pub(super) fn stall_in_rebalance(dice: &mut Dice) -> Drill {
    let (mut it, joins) = with_rebalance(dice);
    let victim = dice.one(&["m1", "m2"]);
    let api = dice.one(&["JOIN_GROUP", "SYNC_GROUP", "SYNC_GROUP"]);
    it.fault("late", at(joins), delay_answers(api, BROKERS, victim, dice.one(&[200, 500])), 400);
    let stalls = stall(joins + dice.between(60, 200), dice.one(&[700, 1_200, 2_000]));
    if let Some(actor) = it.workload.iter_mut().find(|actor| actor["consumer"]["name"] == victim) {
        actor["consumer"]["steps"] = json!([stalls]);
    }
    it
}

/// Another broker becomes the coordinator in a rebalance. Requests of the members still reach the former one.
pub(super) fn move_in_rebalance(dice: &mut Dice) -> Drill {
    let (mut it, joins) = with_rebalance(dice);
    let api = dice.one(&["JOIN_GROUP", "SYNC_GROUP", "OFFSET_FETCH", "OFFSET_FETCH"]);
    it.fault("late", at(joins), delay_requests(api, CLIENTS, BROKERS, dice.one(&[600, 900])), 400);
    let unheard = cut("coordinator:group", &[CONTROLLERS]);
    it.fault("moves", at(joins + dice.between(50, 200)), unheard, dice.one(&[350, 450, 1_200]));
    it
}

/// A member comes and goes while another one is too busy to give up partitions.
pub(super) fn busy_owner(dice: &mut Dice) -> Drill {
    let mut it = with_groups(&[1]);
    it.set_partitions(dice.one(&[2, 4]));
    let mut owner = member("m", dice);
    if !dice.one_in(3) {
        use_modern_protocol(&mut it, &mut owner);
    }
    let (mut guest, mut now) = (twin(&owner, GUEST), dice.between(900, 1_100));
    owner["consumer"]["steps"] = json!([stall(now, dice.one(&[600, 1_200]))]);
    let mut steps = vec![step(1, "unsubscribe")];
    for _ in 0..dice.between(2, 3) {
        let comes = now + dice.one(&[20, 150, 400]);
        now = comes + dice.one(&[150, 300, 500]);
        steps.extend([step(comes, "subscribe"), step(now, "unsubscribe")]);
    }
    if dice.one_in(2) {
        steps.pop();
    }
    guest["consumer"]["steps"] = steps.into();
    it.workload.extend([owner, guest]);
    it
}

/// A member reads two topics, and one of them is deleted. The coordinator then refuses a part of each commit.
pub(super) fn deleted_topic(dice: &mut Dice) -> Drill {
    let mut it = with_groups(&[1]);
    it.add_topic("clicks", 1);
    let (mut reader, mut writer) = (member("m", dice), producer("q", 20));
    if let Some(reader) = reader["consumer"].as_object_mut() {
        reader.remove("topic");
        reader.insert("topics".into(), json!(["orders", "clicks"]));
    }
    if dice.one_in(3) {
        use_modern_protocol(&mut it, &mut reader);
    }
    let deleted = dice.between(1_000, 1_400);
    writer["producer"]["topic"] = "clicks".into();
    writer["producer"]["until"] = ms(deleted - 100).into();
    it.workload.extend([reader, writer]);
    it.steps.push((deleted, json!({ "delete_topic": { "topic": "clicks" } })));
    if dice.one_in(2) {
        it.fault("dies", at(deleted + dice.between(50, 800)), crash("m", false), 50);
    }
    it
}

/// The members `m1` and `m2` are stable until the guest joins. Also returns that time, in milliseconds.
fn with_rebalance(dice: &mut Dice) -> (Drill, u64) {
    let mut it = with_groups(&[1, 2]);
    it.set_partitions(3);
    it.producer()["rate"] = "20/s".into();
    let mut first = member("m1", dice);
    let config = &mut first["consumer"]["config"];
    config["max.poll.interval.ms"] = dice.one(&[600, 1_000]).into();
    config["session.timeout.ms"] = dice.one(&[3_000, 6_000]).into();
    if dice.one_in(2) {
        first["consumer"]["instance"] = "m1".into();
    }
    let (second, mut guest, joins) = (twin(&first, "m2"), twin(&first, GUEST), dice.between(1_200, 1_400));
    guest["consumer"]["steps"] = json!([step(1, "unsubscribe"), step(joins, "subscribe")]);
    it.workload.extend([first, second, guest]);
    (it, joins)
}

/// Gives the cluster of another drill a group with one member.
pub(super) fn add_group(it: &mut Drill, dice: &mut Dice) {
    allow_groups(it);
    it.workload.push(member("m", dice));
}

fn with_groups(replicas: &[u32]) -> Drill {
    let mut it = Drill::on(replicas, 4);
    allow_groups(&mut it);
    it
}

pub(super) fn allow_groups(it: &mut Drill) {
    it.set_brokers("offsets.topic.num.partitions", 1);
    it.set_brokers("offsets.topic.replication.factor", it.topology["brokers"].clone());
    it.set_brokers("group.initial.rebalance.delay.ms", 0);
    it.set_brokers("group.min.session.timeout.ms", 500);
}

fn step(at: u64, act: &str) -> Value {
    json!({ "at": ms(at), "do": { act: {} } })
}

fn stall(at: u64, lasts: u64) -> Value {
    json!({ "at": ms(at), "do": { "stall": { "for": ms(lasts) } } })
}

/// Another member with the same settings.
fn twin(of: &Value, name: &str) -> Value {
    let mut twin = of.clone();
    for key in ["name", "instance"] {
        if let Some(value) = twin["consumer"].get_mut(key) {
            *value = name.into();
        }
    }
    twin
}

/// Under KIP-848 the coordinator has the timeouts, and computes the assignment.
fn use_modern_protocol(it: &mut Drill, member: &mut Value) {
    if let Some(config) = member["consumer"]["config"].as_object_mut() {
        config.retain(|key, _| !CLASSIC_SETTINGS.contains(&key.as_str()));
        config.insert("group.protocol".into(), "consumer".into());
    }
    it.set_brokers("group.consumer.assignment.interval.ms", 0);
    it.set_brokers("group.consumer.heartbeat.interval.ms", 100);
    it.set_brokers("group.consumer.session.timeout.ms", 1_500);
}

pub(super) fn member(name: &str, dice: &mut Dice) -> Value {
    let config = json!({
        "session.timeout.ms": 3_000,
        "heartbeat.interval.ms": 50,
        "max.poll.interval.ms": 5_000,
        "auto.commit.interval.ms": 50,
        "request.timeout.ms": 3_000,
        "metadata.max.age.ms": 300,
        "partition.assignment.strategy": dice.one(&["range", "range", "cooperative-sticky"]),
    });
    let commits = dice.one(&["auto", "after"]);
    json!({ "consumer": { "name": name, "group": "group", "topic": "orders", "commits": commits, "config": config } })
}
