//! Drills of one partition and its replicas.

use serde_json::json;

use super::{
    CONTROLLERS, Dice, Drill, at, crash, cut, delay_answers, delay_requests, lose_answers, lose_requests, ms,
    on, shutdown,
};

/// Broker 1 leads, then broker 2 for a moment, and then broker 1 again. Fetches or metadata are late meanwhile.
pub(super) fn there_and_back(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[2, 1, 3], 4);
    it.producer()["rate"] = "60/s".into();
    it.producer()["acks"] = dice.one(&["1", "1", "all"]).into();
    it.fault("away", at(600), shutdown("broker-2"), 100);
    let moves = dice.between(1_700, 1_800);
    it.steps.push((moves, json!({ "elect_leaders": {} })));
    // Broker 2 then lacks records that the others have.
    let slow =
        delay_answers("FETCH", "broker-1", dice.one(&["broker-2", "all:brokers"]), dice.one(&[100, 200]));
    it.fault("behind", at(moves - dice.between(100, 250)), slow, 400);
    let kind = dice.below(3);
    if kind != 0 {
        // A broker that gets a snapshot skips the epochs in between.
        if dice.one_in(2) {
            it.set_controllers("metadata.log.max.record.bytes.between.snapshots", 20);
            it.set_controllers("metadata.max.retention.bytes", 200);
            it.set_controllers("metadata.max.idle.interval.ms", 50);
        }
        let mut deaf = lose_answers("FETCH", CONTROLLERS, "broker-3");
        if dice.one_in(2) {
            deaf = lose_requests("FETCH", "broker-3", CONTROLLERS);
        }
        it.set_quorum_fetch("broker_config", dice.one(&[400, 1_000]));
        it.fault("deaf", at(moves - dice.one(&[100, 300])), deaf, dice.one(&[900, 1_500]));
    }
    if kind != 1 {
        let when = json!({ "event": { "kind": "leader.start", "node": "broker-2", "after": "behind" }, "delay": "1us" });
        it.fault(
            "late",
            when,
            delay_answers("FETCH", "broker-2", "broker-1", dice.one(&[700, 1_200])),
            1_500,
        );
    }
    it.fault("unheard", at(moves + dice.between(20, 200)), cut("broker-2", &[CONTROLLERS]), 1_800);
    it
}

/// A follower returns, and its leader proposes it for the ISR. The proposal or its answer is late, and the follower fails again.
pub(super) fn late_proposal(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1, 2, 3], 4);
    it.set_brokers("replica.lag.time.max.ms", dice.one(&[150, 500]));
    it.set_brokers("replica.fetch.wait.max.ms", 100);
    it.fault("away", at(700), shutdown("broker-3"), 200);
    let proposes = |micros| on("isr.propose", "away", micros);
    if dice.one_in(2) {
        let late = delay_requests("ALTER_PARTITION", "broker-1", CONTROLLERS, dice.one(&[600, 900, 1_400]));
        it.fault("late", at(800), late, 1_000);
    } else {
        it.set_brokers("request.timeout.ms", dice.one(&[400, 600]));
        it.fault("lost", at(800), lose_answers("ALTER_PARTITION", CONTROLLERS, "broker-1"), 1_200);
        it.fault("deaf", proposes(1), lose_answers("FETCH", CONTROLLERS, "broker-1"), 1_000);
    }
    let soon = proposes(dice.one(&[1, 5_000, 50_000]));
    match dice.below(4) {
        0 => it.fault("again", soon, crash("broker-3", true), 50),
        1 => it.fault("again", soon, cut("broker-3", &["broker-1"]), 1_000),
        _ => it.fault("again", soon, json!({ "lose_disk": { "node": "broker-3" } }), 50),
    }
    if !dice.one_in(4) {
        it.fault("slow", proposes(1), delay_answers("FETCH", "broker-1", "broker-3", 1_500), 1_500);
    }
    it
}

/// A follower returns and copies slowly. Meanwhile records were deleted, or the leader changes, or the producer has stopped.
pub(super) fn slow_return(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1, 2, 3], 4);
    it.producer()["rate"] = "100/s".into();
    it.producer()["config"]["linger.ms"] = dice.one(&[5, 50]).into();
    let leaves = dice.between(900, 1_100);
    match dice.below(3) {
        0 => {
            it.fault("away", at(leaves), crash("broker-3", dice.one_in(2)), 1_000);
            let before = dice.between(100, 140);
            it.steps
                .push((1_850, json!({ "delete_records": { "partition": "orders-0", "before": before } })));
        }
        1 => {
            // The follower that stays does not hear the last high watermark.
            it.producer()["acks"] = "1".into();
            it.set_brokers("replica.fetch.max.bytes", 1);
            it.fault("away", at(leaves), crash("broker-3", false), dice.one(&[700, 1_000]));
            it.fault("slow", at(leaves + 300), delay_answers("FETCH", "broker-1", "broker-2", 100), 500);
            it.fault("dies", at(leaves + dice.between(500, 700)), crash("broker-1", false), 1_500);
        }
        _ => {
            it.producer()["until"] = ms(leaves - dice.one(&[0, 200])).into();
            it.fault("away", at(leaves), json!({ "lose_disk": { "node": "broker-3" } }), 100);
            let apart = dice.one(&[700, 1_000]);
            it.fault("apart", at(leaves + 50), cut("broker-3", &["broker-1"]), apart);
            it.fault("slow", at(leaves + apart), delay_answers("FETCH", "broker-1", "broker-3", 700), 1_500);
        }
    }
    it
}

/// The leader commits alone and dies. A follower without these records takes over while the consumer is paused or cut off.
pub(super) fn unclean_election(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1, 2], 4);
    it.set_topic("unclean.leader.election.enable", true);
    let (leaves, alone) = (dice.between(700, 900), dice.between(500, 800));
    it.fault("away", at(leaves), crash("broker-2", false), alone + 50);
    it.fault("dies", at(leaves + alone), crash("broker-1", dice.one_in(2)), dice.one(&[1_000, 2_000]));
    let blind = if dice.one_in(2) { json!({ "pause": { "node": "c" } }) } else { cut("c", &["all:brokers"]) };
    it.fault("blind", at(leaves + alone), blind, dice.one(&[300, 1_200, 2_000]));
    it
}

/// Both replicas go, one after the other, and the first returns alone. The topic has no `min.insync.replicas` of its own, and
/// the controller and the brokers may differ in theirs.
pub(super) fn last_replicas(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1, 2], 3);
    it.topology["topics"][0]["config"] = json!({});
    it.set_controllers("min.insync.replicas", dice.one(&[1, 2]));
    it.set_brokers("min.insync.replicas", dice.one(&[1, 2]));
    let leaves = dice.between(700, 1_000);
    let mut end = |node| if dice.one_in(3) { crash(node, dice.one_in(2)) } else { shutdown(node) };
    let (first, second) = (end("broker-2"), end("broker-1"));
    it.fault("first", at(leaves), first, dice.one(&[600, 1_000]));
    it.fault("second", at(leaves + 500), second, 1_000);
    it
}
