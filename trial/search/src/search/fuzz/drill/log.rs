//! Drills of one broker and its log.

use serde_json::{Value, json};

use super::{Dice, Drill, at, crash, lose_answers, ms, on, producer, shutdown};

/// The broker ends up to three times: as a segment rolls, as it starts, or at any time. One producer has stopped by then.
pub(super) fn restarts(dice: &mut Dice) -> Drill {
    let mut it = with_two_producers(&[1], dice);
    it.set_topic("segment.bytes", dice.one(&[1_500, 3_000, 8_000]));
    it.producer()["size"] = dice.one(&["100B", "400B", "900B"]).into();
    if dice.one_in(2) {
        it.set_topic("flush.messages", 1);
    }
    // A recovery begins at the checkpoint. With Kafka's default it reads the whole log.
    if !dice.one_in(4) {
        it.set_brokers("log.flush.offset.checkpoint.interval.ms", dice.one(&[50, 300, 500]));
    }
    if dice.one_in(4) {
        it.steps.push((dice.between(800, 2_000), json!({ "delete_records": { "partition": "orders-0" } })));
    }
    let mut begins = dice.between(800, 1_500);
    // Without new segments, a later recovery takes the snapshots of the first one.
    if dice.one_in(3) {
        it.producer()["until"] = ms(begins).into();
        it.workload[2]["producer"]["until"] = ms(begins - dice.between(50, 300)).into();
    }
    if dice.one_in(3) {
        it.fault(
            "deaf",
            at(begins),
            lose_answers("PRODUCE", "broker-1", "all:clients"),
            dice.one(&[200, 1_000]),
        );
    }
    for nth in 1..=dice.between(1, 3) {
        let (id, before) = (format!("b{nth}"), format!("b{}", nth - 1));
        let soon = dice.one(&[1, 300, 1_000, 3_000, 20_000, 70_000]);
        let when = match dice.below(3) {
            0 if nth == 1 => {
                json!({ "event": { "kind": "log.roll", "nth": dice.between(1, 4) }, "delay": format!("{soon}us") })
            }
            0 => on("log.roll", &before, soon),
            1 if nth > 1 => on("log.recover", &before, soon * dice.one(&[1, 10])),
            _ => at(begins),
        };
        it.fault(&id, when, end_of_broker(dice), dice.one(&[1, 50]));
        begins += dice.between(100, 700);
    }
    it
}

/// The cleaner removes what newer records with the same keys have replaced. Then a follower copies the log, or the broker ends.
pub(super) fn cleaning(dice: &mut Dice) -> Drill {
    let is_copied = dice.one_in(2);
    let mut it = with_two_producers(if is_copied { &[1, 2] } else { &[1] }, dice);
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
    // A follower that was away copies batches without records, and its segments end elsewhere.
    if is_copied {
        it.producer()["size"] = dice.one(&["100B", "400B", "800B"]).into();
        it.fault("away", at(dice.between(400, 800)), crash("broker-2", false), dice.between(700, 1_500));
    } else if dice.one_in(2) {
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
fn with_two_producers(replicas: &[u32], dice: &mut Dice) -> Drill {
    let mut it = Drill::on(replicas, 3);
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
        0 => shutdown("broker-1"),
        kind => crash("broker-1", kind > 2),
    }
}
