//! Drills of producers, consumers and their groups.

use serde_json::{Value, json};

use super::{Dice, Drill, at, crash, cut, delay_answers, lose_answers, ms};

/// Some acknowledgements are lost, and meanwhile other batches fail for good: they are too old, or too large.
pub(super) fn failing_batches(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1], 3);
    it.producer()["rate"] = "80/s".into();
    let config = &mut it.producer()["config"];
    config["linger.ms"] = dice.one(&[0, 20]).into();
    if dice.one_in(2) {
        config["request.timeout.ms"] = dice.one(&[100, 300]).into();
        config["delivery.timeout.ms"] = dice.one(&[350, 600, 1_000]).into();
    } else {
        config["request.timeout.ms"] = dice.one(&[300, 3_000]).into();
        it.set_topic("max.message.bytes", dice.one(&[400, 700]));
    }
    let mut lost = lose_answers("PRODUCE", "broker-1", "p");
    lost["drop"]["chance"] = dice.one(&["1/1", "1/2", "1/5"]).into();
    it.fault("lost", at(dice.between(700, 1_000)), lost, dice.one(&[400, 800, 1_500]));
    it
}

/// A topic with a history of elections is deleted, and created again before clients notice that.
pub(super) fn topic_created_again(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1, 2], 3);
    it.producer()["rate"] = "20/s".into();
    it.producer()["config"]["metadata.max.age.ms"] = dice.one(&[100, 5_000]).into();
    it.fault("dies", at(dice.between(600, 900)), crash("broker-1", false), 400);
    let (deleted, mut again) = (dice.between(1_800, 2_400), it.topology["topics"][0].clone());
    again["partitions"] = 1.into();
    again["assignment"] = json!([dice.one(&[[1, 2], [2, 1]])]);
    it.steps.push((deleted, json!({ "delete_topic": { "topic": "orders" } })));
    it.steps.push((deleted + dice.one(&[1, 1, 200]), json!({ "create_topic": again })));
    it
}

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
    it.set_brokers("controller.quorum.fetch.timeout.ms", 400);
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
    it.fault("away", at(600), json!({ "shutdown": { "node": "broker-2" } }), 100);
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

fn allow_groups(it: &mut Drill) {
    it.set_brokers("offsets.topic.num.partitions", 1);
    it.set_brokers("offsets.topic.replication.factor", it.topology["brokers"].clone());
    it.set_brokers("group.initial.rebalance.delay.ms", 0);
    it.set_brokers("group.min.session.timeout.ms", 500);
}

fn step(at: u64, act: &str) -> Value {
    json!({ "at": ms(at), "do": { act: {} } })
}

fn member(name: &str, dice: &mut Dice) -> Value {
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
