//! Drills of the controllers.

use serde_json::json;

use super::{Dice, Drill, at, crash, cut, lose_answers, ms, shutdown};

/// The active controller is cut off from the other voters for many timeouts, or restarts at once.
pub(super) fn lonely_leader(dice: &mut Dice) -> Drill {
    let is_cut = dice.one_in(2);
    let mut it = Drill::on(&[1], if is_cut { 6 } else { 2 });
    it.topology["controllers"] = 3.into();
    it.producer()["rate"] = "5/s".into();
    it.set_quorum_fetch("controller_config", 300);
    it.set_controllers("controller.quorum.election.timeout.ms", 150);
    it.set_quorum_fetch("broker_config", 300);
    it.set_brokers("broker.heartbeat.interval.ms", 200);
    it.set_controllers("broker.session.timeout.ms", 1_000);
    let begins = at(dice.between(700, 1_000));
    match is_cut {
        true => it.fault(
            "alone",
            begins,
            cut("controller:active", &[dice.one(&["all:controllers", "rest"])]),
            4_900,
        ),
        false => {
            it.fault("dies", begins, crash("controller:active", dice.one_in(2)), dice.one(&[1, 50, 300]))
        }
    }
    it
}

/// The controller's answers to a broker that restarts are lost. Or one decision is too large for a metadata segment.
pub(super) fn late_answers(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1, 2], 3);
    it.producer()["rate"] = "10/s".into();
    it.set_brokers("request.timeout.ms", dice.one(&[200, 500]));
    it.set_brokers("replica.fetch.wait.max.ms", 100);
    let begins = dice.between(700, 1_000);
    if dice.one_in(4) {
        it.set_controllers("metadata.log.segment.bytes", 3_000);
        let wide = json!({ "name": "wide", "partitions": dice.one(&[10, 60]), "replication": 1 });
        it.steps.push((begins, json!({ "create_topic": wide })));
    }
    let api = dice.one(&[
        "BROKER_REGISTRATION",
        "BROKER_REGISTRATION",
        "BROKER_HEARTBEAT",
        "ALLOCATE_PRODUCER_IDS",
    ]);
    it.fault("lost", at(begins), lose_answers(api, "all:controllers", "broker-1"), dice.one(&[600, 1_200]));
    it.fault("dies", at(begins), crash("broker-1", false), dice.one(&[50, 400]));
    it
}

/// The leader shuts down in a cluster whose brokers are always some metadata records behind.
pub(super) fn distant_shutdown(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1, 2], 4);
    let latency = dice.one(&[20, 60]);
    it.topology["network"] =
        json!({ "latency": { "min": ms(latency), "mean": ms(latency + 5), "max": ms(latency + 10) } });
    it.producer()["rate"] = "5/s".into();
    it.producer()["config"] = json!({ "request.timeout.ms": 2_000 });
    it.set_brokers("broker.heartbeat.interval.ms", 300);
    it.set_controllers("broker.session.timeout.ms", 1_500);
    it.set_controllers("metadata.max.idle.interval.ms", dice.one(&[20, 50]));
    it.fault("leaves", at(dice.between(2_500, 3_500)), shutdown("leader:orders-0"), 300);
    it
}
