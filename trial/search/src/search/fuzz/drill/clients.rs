//! Drills of producers and of consumers without a group.

use serde_json::json;

use super::{Dice, Drill, at, crash, delay_requests, lose_answers, shutdown};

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

/// Requests to the leader are slow while the leadership moves. The producer hears of that before it gets their answers.
pub(super) fn slow_requests(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[2, 1, 3], 3);
    let producer = it.producer();
    producer["rate"] = "100/s".into();
    producer["config"] = json!({ "request.timeout.ms": 3_000, "metadata.max.age.ms": 50, "linger.ms": 0 });
    if !dice.one_in(3) {
        (producer["idempotent"], producer["max_in_flight"]) = (false.into(), 1.into());
    }
    it.fault("away", at(600), shutdown("broker-2"), 100);
    let moves = dice.between(1_700, 1_800);
    it.steps.push((moves, json!({ "elect_leaders": {} })));
    let slow = delay_requests("PRODUCE", "p", "broker-1", dice.one(&[300, 600]));
    it.fault("slow", at(moves - dice.between(50, 200)), slow, 600);
    it
}
