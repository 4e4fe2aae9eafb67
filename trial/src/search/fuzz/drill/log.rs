//! Drills of one broker and its log.

use serde_json::{Value, json};

use super::{Dice, Drill, at, crash, lose_answers, ms, on, producer};

/// The broker ends up to three times: as a segment rolls, as it starts, or at any time. One producer has stopped by then.
pub(super) fn restarts(dice: &mut Dice) -> Drill {
    let mut it = with_two_producers(dice);
    it.set_topic("segment.bytes", dice.one(&[1_500, 3_000, 8_000]));
    it.producer()["size"] = dice.one(&["100B", "400B", "900B"]).into();
    if dice.one_in(2) {
        it.set_topic("flush.messages", 1);
    }
    if dice.one_in(4) {
        it.steps.push((dice.between(800, 2_000), json!({ "delete_records": { "partition": "orders-0" } })));
    }
    let mut begins = dice.between(800, 1_500);
    if dice.one_in(3) {
        it.fault("deaf", at(begins), lose_answers("PRODUCE", "broker-1", "all:clients"), dice.one(&[200, 1_000]));
    }
    for nth in 1..=dice.between(1, 3) {
        let (id, before) = (format!("b{nth}"), format!("b{}", nth - 1));
        let soon = dice.one(&[1, 300, 1_000, 3_000, 20_000]);
        let when = match dice.below(3) {
            0 if nth == 1 => json!({ "event": { "kind": "log.roll", "nth": dice.between(1, 4) }, "delay": format!("{soon}us") }),
            0 => on("log.roll", &before, soon),
            1 if nth > 1 => on("log.recover", &before, soon * dice.one(&[1, 10])),
            _ => at(begins),
        };
        it.fault(&id, when, end_of_broker(dice), dice.one(&[1, 50]));
        begins += dice.between(100, 700);
    }
    it
}

/// The cleaner removes what newer records with the same keys have replaced. Then the broker may end.
pub(super) fn cleaning(dice: &mut Dice) -> Drill {
    let mut it = with_two_producers(dice);
    it.set_topic("cleanup.policy", "compact");
    it.set_topic("segment.bytes", dice.one(&[1_000, 3_000]));
    it.set_topic("delete.retention.ms", dice.one(&[0, 200, 86_400_000]));
    it.set_brokers("log.cleaner.backoff.ms", dice.one(&[50, 200]));
    it.set_brokers("log.cleaner.min.cleanable.ratio", "0");
    let (keys, has_tombstones) = (json!({ "uniform": { "count": dice.one(&[1, 3]) } }), dice.one_in(2));
    for writer in it.workload.iter_mut().filter_map(|actor| actor.get_mut("producer")) {
        writer["keys"] = keys.clone();
        if has_tombstones {
            writer["tombstones"] = "1/2".into();
        }
    }
    // The cleaner goes on without new records: it then reaches the tombstones at the end of the cleaned part.
    if dice.one_in(2) {
        it.producer()["until"] = ms(dice.between(1_200, 2_000)).into();
        it.producer()["idempotent"] = dice.one_in(2).into();
    }
    if dice.one_in(2) {
        it.fault("b1", at(dice.between(1_200, 2_800)), end_of_broker(dice), 50);
    }
    it
}

/// A recovery reads a segment in several parts.
pub(super) fn long_log(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1], 2);
    it.producer()["size"] = dice.one(&["9KiB", "15KiB"]).into();
    it.fault("b1", at(dice.between(1_000, 1_800)), end_of_broker(dice), 50);
    it
}

/// The producer `q` stops early, so its last batch gets old.
fn with_two_producers(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1], 3);
    let mut early = producer("q", dice.one(&[5, 20]));
    early["producer"]["until"] = ms(dice.between(600, 1_500)).into();
    it.workload.push(early);
    for writer in it.workload.iter_mut().filter_map(|actor| actor.get_mut("producer")) {
        // A batch must fit into a segment.
        writer["config"]["batch.size"] = 500.into();
    }
    it
}

fn end_of_broker(dice: &mut Dice) -> Value {
    match dice.below(5) {
        0 => json!({ "shutdown": { "node": "broker-1" } }),
        kind => crash("broker-1", kind > 2),
    }
}
