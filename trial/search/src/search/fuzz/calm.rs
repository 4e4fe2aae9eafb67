//! The `calm` strategy: minutes of a cluster as it runs in production, with one thing at a time.
//!
//! The other strategies have short timeouts and many faults. There, a wait for a timeout passes unnoticed, every error has a
//! fault that excuses it, and nothing gets old. Here the timeouts are Kafka's defaults, and few records are sent. Planned
//! operations come first, so that the checks can demand more. Half of the runs go on with single faults.

use serde_json::{Value, json};
use trial_model::config::{BrokerConfig, ControllerConfig, DrawSet};

use super::{
    area,
    dice::Dice,
    draw::{DrawOptions, Shape, with_asked_areas},
};
use crate::scenario::Scenario;

/// Draws the scenario of `seed`.
pub fn draw(seed: u64, options: DrawOptions) -> Scenario {
    let dice = |part: &str| Dice::new(seed, &format!("calm/{part}"));
    let shape = Shape::calm(&mut dice("shape"));
    let mut actors = writers(&shape, options, &mut dice("writers"));
    actors.push(reader(&shape, options, &mut dice("reader")));
    let mut clients = vec!["c"];
    if options.has(&area::groups::AREA) || !dice("groups").one_in(3) {
        actors.extend(members(&shape, &mut dice("members")));
        clients.push("m");
    }
    let (mut faults, mut steps) = schedule(&shape, &clients, &mut dice("schedule"));
    faults.extend(super::stalling::hiccups(&mut dice("threads")));
    // ZooKeeper has no such nodes, and an operator may change the voters.
    if options.has(&area::zookeeper::AREA) || options.has(&area::operators::AREA) {
        faults.retain(|fault| !fault["do"].to_string().contains("controller"));
    }
    steps.retain(|step| !options.has(&area::zookeeper::AREA) || step["do"].get("alter_brokers").is_none());
    if !steps.is_empty() {
        actors.push(json!({ "admin": { "name": "admin", "steps": steps } }));
    }
    let scenario = json!({
        "version": 1,
        "name": "drawn",
        "seed": format!("{seed:#x}"),
        "topology": topology(&shape, &mut dice("topology")),
        "workload": actors,
        "faults": faults,
        "phases": { "start": "under_load", "chaos": format!("{}s", shape.chaos), "settle": "120s" },
    });
    with_asked_areas(&scenario, &shape, seed, options)
}

fn step(at: u64, act: Value) -> Value {
    json!({ "at": format!("{at}ms"), "do": act })
}

/// Kafka's timeouts, with clocks of hours and days shortened to seconds.
fn topology(shape: &Shape, dice: &mut Dice) -> Value {
    let mut brokers = dice.settings_of(3, DrawSet::Calm, BrokerConfig::KEYS);
    for check in [
        "offsets.retention.check.interval.ms",
        "log.retention.check.interval.ms",
        "producer.id.expiration.check.interval.ms",
        "transaction.remove.expired.transaction.cleanup.interval.ms",
    ] {
        brokers.insert(check.into(), dice.one(&[1_000, 5_000]).into());
    }
    for key in ["offsets.topic.num.partitions", "transaction.state.log.num.partitions"] {
        brokers.insert(key.into(), 1.into());
    }
    let controllers = dice.settings_of(2, DrawSet::Calm, ControllerConfig::KEYS);
    let topic = &shape.topics[0];
    json!({
        "controllers": shape.controllers(),
        "brokers": shape.brokers(),
        "broker_config": brokers,
        "controller_config": controllers,
        "topics": [{
            "name": topic.name,
            "partitions": topic.partitions,
            "replication": topic.replication,
            "config": { "min.insync.replicas": topic.min_insync },
        }],
    })
}

fn writers(shape: &Shape, options: DrawOptions, dice: &mut Dice) -> Vec<Value> {
    let writer = |name: &str, rate: &str| json!({ "name": name, "topic": shape.topics[0].name, "rate": rate, "config": { "delivery.timeout.ms": 30_005 } });
    let mut plain = writer("p", dice.one(&["2/s", "5/s", "10/s"]));
    // Its partitions then get old.
    if dice.one_in(3) {
        plain["until"] = format!("{}s", dice.between(15, shape.chaos / 2)).into();
    }
    let mut all = vec![json!({ "producer": plain })];
    if options.has(&area::transactions::AREA) {
        let mut slow = writer("t", "2/s");
        slow["transactions"] = json!({ "for": dice.one(&["1s", "4s", "10s"]), "abort": "1/5" });
        all.push(json!({ "producer": slow }));
    }
    all
}

/// A consumer without a group. It may rest until retention has overtaken it.
fn reader(shape: &Shape, options: DrawOptions, dice: &mut Dice) -> Value {
    let mut reader =
        json!({ "name": "c", "topic": shape.topics[0].name, "from": dice.one(&["earliest", "latest"]) });
    if options.has(&area::transactions::AREA) {
        reader["config"] = json!({ "isolation.level": "read_committed" });
    }
    if dice.one_in(2) {
        let at = dice.between(shape.begins, shape.chaos * 1_000 - 45_000);
        reader["steps"] =
            json!([step(at, json!({ "pause": {} })), step(at + 40_000, json!({ "resume": {} }))]);
    }
    json!({ "consumer": reader })
}

/// A steady member. Beside it, one may stall while another one joins. Or a second group leaves for a while.
fn members(shape: &Shape, dice: &mut Dice) -> Vec<Value> {
    let mut config = match dice.one_in(3) {
        true => json!({ "group.protocol": "consumer" }),
        false => json!({
            "session.timeout.ms": dice.one(&[12_000, 12_000, 45_000]),
            "partition.assignment.strategy": dice.one(&["range", "cooperative-sticky"]),
        }),
    };
    config["max.poll.records"] = 10.into();
    let (commits, per_record) = (dice.one(&["auto", "after"]), dice.one(&["1ms", "70ms", "70ms"]));
    let member = |name: &str, group: &str, steps: Vec<Value>| {
        json!({ "consumer": {
            "name": name, "group": group, "topic": shape.topics[0].name,
            "commits": commits, "per_record": per_record, "config": config, "steps": steps,
        } })
    };
    let away = |from: u64, to: u64| {
        vec![step(from, json!({ "unsubscribe": {} })), step(to, json!({ "subscribe": {} }))]
    };
    let mut all = vec![member("m", "group", Vec::new())];
    let at = dice.between(shape.begins, shape.chaos * 1_000 - 30_000);
    match dice.below(3) {
        0 => {
            all.push(member("slow", "group", vec![step(at, json!({ "stall": { "for": "20s" } }))]));
            all.push(member("new", "group", away(at - 5_000, at + 500)));
        }
        1 => all.push(member("away", "others", away(shape.begins + 5_000, shape.chaos * 1_000 - 10_000))),
        _ => {}
    }
    all
}

/// The faults and the steps of the operator. Each begins when the cluster has got over the one before.
fn schedule(shape: &Shape, clients: &[&str], dice: &mut Dice) -> (Vec<Value>, Vec<Value>) {
    let (mut faults, mut steps) = (Vec::new(), Vec::new());
    let ends = shape.chaos * 1_000;
    let planned_until = if dice.one_in(2) { ends } else { dice.between(0, ends / 2) };
    let mut at = shape.begins + dice.below(2_000);
    while at < ends - 10_000 {
        let broker = format!("broker-{}", dice.between(1, shape.brokers().into()));
        let controller = format!("controller-{}", dice.between(1, shape.controllers().into()));
        let down = dice.one(&[1_000, 10_000]);
        let (act, down, over) = match dice.below(if at < planned_until { 8 } else { 13 }) {
            0..=2 => (json!({ "shutdown": { "node": broker } }), down, 17_000),
            3 => (json!({ "shutdown": { "node": controller } }), 1_000, 5_000),
            4 | 5 => (json!({ "shutdown": { "node": dice.one(clients) } }), 500, 2_000),
            6 | 7 => {
                steps.push(step(at, operation(shape, dice)));
                at += dice.between(500, 3_000);
                continue;
            }
            // The other two must have elected a leader before the empty one can vote. One with a full disk has halted for good.
            8 | 9 if shape.controllers() > 1 && !faults.iter().any(halts_controller) => {
                (json!({ "lose_disk": { "node": controller } }), 8_000, 12_000)
            }
            10 => (json!({ "full_disk": { "node": dice.one(&[&broker, &controller]) } }), down, 20_000),
            _ => (
                json!({ "crash": { "node": dice.one(&[&broker, &controller]), "lose_unsynced": dice.one_in(2) } }),
                down,
                20_000,
            ),
        };
        let id = format!("f{}", faults.len() + 1);
        faults.push(
            json!({ "id": id, "when": { "at": format!("{at}ms") }, "do": act, "for": format!("{down}ms") }),
        );
        at += over + dice.below(3_000);
    }
    (faults, steps)
}

fn halts_controller(fault: &Value) -> bool {
    fault["do"]["full_disk"]["node"].as_str().is_some_and(|node| node.starts_with("controller"))
}

fn operation(shape: &Shape, dice: &mut Dice) -> Value {
    match dice.below(4) {
        0 => json!({ "elect_leaders": {} }),
        1 => {
            json!({ "alter_brokers": { "config": { "message.max.bytes": dice.one(&[500_000, 2_000_000]) } } })
        }
        _ => json!({ "delete_records": { "partition": shape.partition(dice) } }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{scenario::file::Action, search::fuzz::searched};

    #[test]
    fn every_seed_draws_a_valid_cluster_and_many_have_only_planned_operations() {
        let seeds = searched(60, 2_000);
        let is_planned = |seed: &u64| {
            let (transactions, zookeeper, operators) =
                (seed.is_multiple_of(2), seed % 10 == 1, seed % 10 == 2);
            let options = DrawOptions::default()
                .with_area_if("transactions", transactions)
                .with_area_if("zookeeper", zookeeper)
                .with_area_if("operators", operators);
            draw(*seed, options)
                .faults
                .iter()
                .all(|fault| matches!(fault.act, Action::Shutdown(_) | Action::StallThread(_)))
        };
        let planned = (0..seeds).filter(is_planned).count() as u64;
        assert!(planned > seeds / 4 && planned < seeds * 3 / 4, "{planned} of {seeds}");
    }
}
