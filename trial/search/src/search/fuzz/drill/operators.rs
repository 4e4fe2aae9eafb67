//! Drills in which the steps of operators race with each other and with a fault.

use serde_json::{Value, json};

use super::{CONTROLLERS, Dice, Drill, at, crash, cut, on, shutdown};

/// Several steps for one topic follow each other within milliseconds. A node fails as the first takes effect.
pub(super) fn steps_meet(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1, 2], 4);
    it.topology["brokers"] = 3.into();
    it.topology["controllers"] = dice.one(&[1, 3]).into();
    it.set_quorum_fetch("controller_config", 400);
    it.set_controllers("leader.imbalance.check.interval.seconds", 1);
    let mut time = 1_500;
    for _ in 0..dice.between(2, 5) {
        for step in steps(dice) {
            it.steps.push((time, step));
            time += dice.one(&[1, 3, 10, 40, 200]);
        }
    }
    let node = dice.one(&["controller:active", "broker-1", "broker-2", "broker-3"]);
    let event =
        dice.one(&["partition.reassign", "leader.elected", "isr.expand", "follower.start", "admin.done"]);
    let act = if dice.one_in(3) { shutdown(node) } else { crash(node, dice.one_in(2)) };
    it.fault("begins", at(1_490), cut("c", &[CONTROLLERS]), 1);
    it.fault("fails", on(event, "begins", dice.one(&[1, 2_000, 30_000])), act, dice.one(&[20, 500]));
    it
}

fn steps(dice: &mut Dice) -> Vec<Value> {
    let partition = "orders-0";
    let replicas = dice.one(&[&[3, 2][..], &[2, 3], &[3, 1], &[2, 1], &[1, 2, 3], &[3, 2, 1]]);
    let reassign = json!({ "reassign": { "partition": partition, "replicas": replicas } });
    let alter =
        |value: Value| json!({ "alter_topic": { "topic": "orders", "config": { "segment.bytes": value } } });
    match dice.below(10) {
        0..=2 => vec![reassign],
        3 => vec![reassign, json!({ "cancel_reassignment": { "partition": partition } })],
        4 => vec![json!({ "elect_leaders": {} })],
        5 => vec![json!({ "create_partitions": { "topic": "orders", "total": dice.between(2, 3) } })],
        6 => vec![json!({ "delete_records": { "partition": partition } })],
        7 => vec![alter(20_000.into()), alter(Value::Null)],
        8 => vec![json!({ "spread": {} })],
        _ => vec![
            json!({ "delete_topic": { "topic": "orders" } }),
            json!({ "create_topic": { "name": "orders", "partitions": 1, "replication": 2 } }),
        ],
    }
}

/// A log moves between the directories of its broker again and again, while it rolls, loses its start or is reassigned.
pub(super) fn logs_move(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1, 2], 4);
    let dirs = ["/data/a", "/data/b"];
    it.set_brokers("log.dirs", dirs.join(","));
    it.set_brokers("metadata.log.dir", "/metadata");
    it.set_topic("segment.bytes", 1_500);
    if dice.one_in(2) {
        it.set_brokers("replica.alter.log.dirs.io.max.bytes.per.second", 20_000);
    }
    let (broker, partition, mut time) = (dice.between(1, 2), "orders-0", 1_500);
    for nth in 0..dice.between(2, 4) as usize {
        it.steps.push((
            time,
            json!({ "move_log": { "partition": partition, "broker": broker, "dir": dirs[nth % 2] } }),
        ));
        let beside = match dice.below(3) {
            0 => json!({ "delete_records": { "partition": partition } }),
            1 => json!({ "reassign": { "partition": partition, "replicas": dice.one(&[[2, 1], [1, 2]]) } }),
            _ => json!({ "elect_leaders": {} }),
        };
        it.steps.push((time + dice.one(&[1, 20, 120]), beside));
        time += dice.one(&[30, 150, 600]);
    }
    let node = format!("broker-{}", dice.between(1, 2));
    let act = if dice.one_in(3) { shutdown(&node) } else { crash(&node, dice.one_in(2)) };
    let moves = json!({ "event": { "kind": "log.move" }, "delay": format!("{}ms", dice.between(1, 160)) });
    it.fault("fails", moves, act, dice.one(&[20, 500]));
    it
}
