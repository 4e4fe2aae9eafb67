//! One client of each kind, with few records: real servers are slow.

use serde_json::{Value, json};

use super::{BRANCH, Dice, END, Features, ms};

pub(super) fn workload(features: &Features, dice: &mut Dice) -> Vec<Value> {
    let mut all = producers(features, dice);
    all.extend(consumers(features, dice));
    if features.processor {
        all.push(json!({ "processor": {
            "name": "sums", "count": 2, "from": ["orders"], "to": "totals", "guarantee": "exactly_once", "commit_every": "1s",
            "consumer_config": member_config(true), "producer_config": producer_config(true),
        } }));
    }
    if features.shares {
        all.push(json!({ "share_consumer": {
            "name": "worker", "count": 2, "group": "workers", "topic": "orders", "acknowledges": "explicit",
            "fails": { "every": 23, "then": dice.one(&["release", "reject"]) }, "config": { "request.timeout.ms": 2_000 },
        } }));
    }
    all.push(json!({ "admin": { "name": "operator", "steps": operations(features, dice) } }));
    all
}

fn producer_config(has_transactions: bool) -> Value {
    let mut config =
        json!({ "request.timeout.ms": 700, "retry.backoff.max.ms": 200, "reconnect.backoff.max.ms": 200 });
    if has_transactions {
        config["transaction.timeout.ms"] = 2_500.into();
    }
    config
}

fn producers(features: &Features, dice: &mut Dice) -> Vec<Value> {
    let producer = |name: &str, topic: &str, rate: &str| json!({ "name": name, "topic": topic, "rate": rate, "size": "100B", "keys": { "uniform": { "count": 8 } }, "config": producer_config(false) });
    let mut atomic = producer("atomic", "orders", "4/s");
    atomic["transactions"] = json!({ "records": dice.one(&[2, 4]), "abort": "1/3" });
    atomic["config"] = producer_config(true);
    // Its transactions overlap several of the other's, and need verification.
    let mut ledger = producer("ledger", "orders", "3/s");
    ledger["transactions"] = json!({ "for": "1500ms", "abort": "1/2" });
    ledger["config"] = producer_config(true);
    ledger["config"]["transaction.version"] = 1.into();
    let mut pricing = producer("pricing", "prices", "3/s");
    pricing["tombstones"] = "1/5".into();
    if !features.processor {
        pricing["transactions"] = json!({ "records": 3, "abort": "1/3" });
        pricing["config"] = producer_config(true);
    }
    let mut web = producer("web", "clicks", "5/s");
    (web["idempotent"], web["acks"]) = (false.into(), dice.one(&["1", "all"]).into());
    if features.quotas {
        web["user"] = "web".into();
    }
    [producer("shop", "orders", "10/s"), atomic, ledger, pricing, web]
        .map(|it| json!({ "producer": it }))
        .into()
}

fn member_config(is_classic: bool) -> Value {
    let mut config =
        json!({ "request.timeout.ms": 1_500, "max.poll.interval.ms": 2_500, "metadata.max.age.ms": 3_000 });
    match is_classic {
        true => (config["session.timeout.ms"], config["heartbeat.interval.ms"]) = (1_500.into(), 400.into()),
        false => config["group.protocol"] = "consumer".into(),
    }
    config
}

fn consumers(features: &Features, dice: &mut Dice) -> Vec<Value> {
    let mut group = |name: &str, is_classic: bool| {
        let mut it =
            json!({ "name": name, "group": name, "topic": "orders", "config": member_config(is_classic) });
        let (key, assignors) = match is_classic {
            true => ("partition.assignment.strategy", ["range", "cooperative-sticky"]),
            false => ("group.remote.assignor", ["range", "uniform"]),
        };
        it["config"][key] = dice.one(&assignors).into();
        it["config"]["auto.commit.interval.ms"] = 700.into();
        if dice.one_in(3) {
            it["instance"] = name.into();
        }
        it
    };
    let (mut billing, mut shipping) = (group("billing", true), group("shipping", features.version < (4, 0)));
    billing["config"]["isolation.level"] = "read_committed".into();
    if features.racks {
        shipping["config"]["client.rack"] = "b".into();
    }
    let members = [two_members(&billing, dice), two_members(&shipping, dice)].concat();
    // It reads the old records again from each new leader, in small parts.
    let mut reader = |topic: &str| {
        let mut steps = Vec::new();
        for at in (BRANCH + dice.between(3_000, 5_000)..END - 2_000).step_by(4_000) {
            let seek = json!({ "partition": format!("{topic}-0"), "offset": dice.below(20) });
            steps.push(step(at, json!({ "seek_to_time": { "time": ms(dice.between(BRANCH, at)) } })));
            steps.push(step(at + 1_500, json!({ "seek": seek })));
        }
        let config = json!({ "request.timeout.ms": 1_500, "fetch.min.bytes": 700, "max.partition.fetch.bytes": 1_000, "isolation.level": "read_committed" });
        json!({ "name": format!("{topic}-reader"), "topic": topic, "steps": steps, "config": config })
    };
    let readers = ["orders", "prices", "clicks"].map(&mut reader);
    let asks: Vec<Value> =
        (BRANCH..END).step_by(200).map(|at| step(at, json!({ "end_offset": {} }))).collect();
    let config = json!({ "request.timeout.ms": 700, "fetch.max.wait.ms": 200, "fetch.min.bytes": 100_000 });
    let monitor = json!({ "name": "monitor", "topic": "orders", "steps": asks, "config": config });
    members.into_iter().chain(readers).chain([monitor]).map(|it| json!({ "consumer": it })).collect()
}

/// Twice, the second leaves, and returns while the first is too busy to give up partitions.
fn two_members(group: &Value, dice: &mut Dice) -> [Value; 2] {
    let (mut busy, mut restless) = (Vec::new(), Vec::new());
    for at in [dice.between(BRANCH, END / 2), dice.between(END / 2 + 3_000, END - 3_000)] {
        busy.push(step(at + 1_000, json!({ "stall": { "for": "1500ms" } })));
        restless
            .extend([step(at, json!({ "unsubscribe": {} })), step(at + 1_100, json!({ "subscribe": {} }))]);
    }
    [(1, busy), (2, restless)].map(|(nth, steps)| {
        let mut it = group.clone();
        for key in ["name", "instance"] {
            if let Some(name) = group[key].as_str() {
                it[key] = format!("{name}-{nth}").into();
            }
        }
        it["steps"] = steps.into();
        it
    })
}

fn step(at: u64, act: Value) -> Value {
    json!({ "at": ms(at), "do": act })
}

fn operations(features: &Features, dice: &mut Dice) -> Vec<Value> {
    let mut reassign = |partition: &str| json!({ "reassign": { "partition": partition, "replicas": dice.one(&[[1, 2], [2, 3], [3, 1]]) } });
    let create = json!({ "create_topic": { "name": "drafts", "replication": 2 } });
    let mut sequences = vec![
        vec![reassign("prices-0")],
        vec![reassign("clicks-0"), reassign("clicks-0")],
        vec![json!({ "elect_leaders": {} })],
        vec![json!({ "delete_records": { "partition": "clicks-0" } })],
        vec![json!({ "create_partitions": { "topic": "orders", "total": 3 } })],
        vec![json!({ "alter_topic": { "topic": "clicks", "config": { "retention.ms": 4_000 } } })],
        vec![create.clone(), json!({ "delete_topic": { "topic": "drafts" } }), create],
    ];
    if features.security {
        let acl = json!({ "user": "web", "deny": ["Write"], "topic": "clicks" });
        sequences.push(vec![json!({ "add_acl": acl }), json!({ "remove_acl": acl })]);
    }
    let mut steps: Vec<(u64, Value)> = Vec::new();
    for sequence in sequences {
        let times = (dice.between(BRANCH + 500, END - 4_000)..).step_by(1_500);
        steps.extend(times.zip(sequence));
    }
    if features.upgrade && features.version < (4, 3) {
        steps.push((
            END - 2_000,
            json!({ "upgrade_feature": { "feature": "metadata.version", "level": "4.3" } }),
        ));
    }
    steps.sort_by_key(|it| it.0);
    steps.into_iter().map(|(at, act)| step(at, act)).collect()
}
