//! Drills of transactions. In each, a message of one transaction arrives after that transaction has ended.

use serde_json::{Value, json};

use super::{
    BROKERS, CONTROLLERS, Dice, Drill, crash, cut, delay_answers, delay_requests, groups, ms, producer,
};

const COORDINATOR: &str = "leader:__transaction_state-0";

/// A message is so late that the producer gives up its batch or its request, and goes on.
pub(super) fn given_up(dice: &mut Dice) -> Drill {
    let mut it = with_writer(&[2, 1], dice);
    it.producer()["config"]["delivery.timeout.ms"] = dice.one(&[400, 700]).into();
    // No later transaction then ends what the late message has begun.
    if dice.one_in(2) {
        it.producer()["until"] = ms(dice.between(1_200, 1_800)).into();
    }
    let by = dice.one(&[900, 1_500, 2_500]);
    let late = match dice.below(4) {
        0 => delay_requests("PRODUCE", "p", BROKERS, by),
        1 => delay_requests("END_TXN", "p", BROKERS, by),
        _ => delay_answers("ADD_PARTITIONS_TO_TXN", BROKERS, BROKERS, by),
    };
    it.fault("late", after_end("p", dice.between(2, 3), 0), late, dice.one(&[150, 300]));
    it
}

/// Markers or their answers are late. Meanwhile another coordinator ends the transaction, and the next one begins.
pub(super) fn replaced_coordinator(dice: &mut Dice) -> Drill {
    let mut it = with_writer(&dice.one(&[[1, 2, 3], [2, 3, 1]]), dice);
    let by = dice.one(&[900, 1_500, 2_200]);
    let late = match dice.one_in(3) {
        true => delay_answers("WRITE_TXN_MARKERS", BROKERS, COORDINATOR, by),
        false => delay_requests("WRITE_TXN_MARKERS", COORDINATOR, BROKERS, by),
    };
    it.fault("late", after_end("p", dice.between(2, 3), 0), late, 100);
    let soon = json!({ "step": "late", "delay": ms(dice.one(&[20, 50])) });
    it.fault("replaced", soon, cut(COORDINATOR, &[CONTROLLERS]), dice.one(&[400, 1_500]));
    it
}

/// A message of a processor's commit is late. Meanwhile the instance stands still or dies, and the other one takes over.
pub(super) fn replaced_instance(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1, 2, 3], 5);
    groups::allow_groups(&mut it);
    // The two coordinators of an instance are then mostly on different brokers.
    allow_transactions(&mut it, 3);
    it.set_partitions(2);
    it.add_topic("totals", 2);
    it.producer()["rate"] = "30/s".into();
    it.producer()["keys"] = json!({ "uniform": { "count": 20 } });
    let mut processor = json!({
        "name": "sums",
        "count": 2,
        "from": ["orders"],
        "to": "totals",
        "guarantee": "exactly_once",
        "commit_every": "300ms",
        "consumer_config": { "session.timeout.ms": 500, "heartbeat.interval.ms": 50, "metadata.max.age.ms": 100 },
    });
    if dice.one_in(3) {
        processor["producer_config"] = json!({ "transaction.version": dice.one(&[0, 1]) });
    }
    it.workload.push(json!({ "processor": processor }));
    let (victim, by) = (dice.one(&["sums-1", "sums-2"]), dice.one(&[1_000, 1_600]));
    let late = match dice.below(5) {
        0 => delay_requests("TXN_OFFSET_COMMIT", victim, BROKERS, by),
        1 => delay_requests("WRITE_TXN_MARKERS", BROKERS, BROKERS, by),
        _ => delay_answers("ADD_PARTITIONS_TO_TXN", BROKERS, BROKERS, by),
    };
    it.fault("late", after_end(victim, dice.between(1, 2), dice.between(200, 280)), late, 200);
    let away = if dice.one_in(4) { crash(victim, false) } else { json!({ "pause": { "node": victim } }) };
    let soon = json!({ "step": "late", "delay": ms(dice.between(120, 200)) });
    it.fault("away", soon, away, dice.one(&[700, 1_200]));
    it
}

/// Gives the cluster of another drill a producer with transactions.
pub(super) fn add_writer(it: &mut Drill) {
    allow_transactions(it, 1);
    let mut writer = producer("t", 10);
    writer["producer"]["transactions"] = json!({ "for": "300ms", "abort": "1/5" });
    writer["producer"]["keys"] = json!({ "uniform": { "count": 3 } });
    it.workload.push(writer);
}

/// The producer `p` writes transactions. Most follow the older rules, under which all transactions have one epoch.
fn with_writer(replicas: &[u32], dice: &mut Dice) -> Drill {
    let mut it = Drill::on(replicas, 4);
    allow_transactions(&mut it, 1);
    it.workload[1]["consumer"]["config"]["isolation.level"] = "read_committed".into();
    let writer = it.producer();
    writer["rate"] = "20/s".into();
    writer["transactions"] = json!({ "records": dice.one(&[3, 10, 20]) });
    if dice.one_in(3) {
        writer["transactions"]["abort"] = "1/3".into();
    }
    if !dice.one_in(3) {
        writer["config"]["transaction.version"] = dice.one(&[0, 1]).into();
    }
    it
}

fn allow_transactions(it: &mut Drill, partitions: u32) {
    it.set_brokers("transaction.state.log.num.partitions", partitions);
    it.set_brokers("transaction.state.log.replication.factor", it.topology["brokers"].clone());
    it.set_brokers("transaction.state.log.min.isr", 1);
}

/// Some milliseconds after a client has asked for the end of its `nth` transaction.
fn after_end(client: &str, nth: u64, millis: u64) -> Value {
    let event = json!({ "kind": "produce.end", "node": client, "nth": nth });
    json!({ "event": event, "delay": format!("{}us", millis * 1_000 + 1) })
}
