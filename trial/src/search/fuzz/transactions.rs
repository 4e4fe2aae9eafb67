//! Adds transactions to drawn clusters, and faults that hit their coordinator between the decision and the markers.
//!
//! Only campaigns that ask for transactions draw them. All other clusters are drawn exactly as if this file did not
//! exist.

use serde_json::{Value, json};
use trial_model::{protocol::ApiKey, transaction::TRANSACTIONS_TOPIC};

use super::{
    dice::Dice,
    draw::Shape,
    story::{LateMessage, Place},
};
use crate::scenario::values::NodeKind;

/// Messages of transactions that a story may delay. The leader is the transaction coordinator if the story is about
/// `__transaction_state`.
pub const TRANSACTION_MESSAGES: [LateMessage; 10] = [
    LateMessage::response(ApiKey::InitProducerId),
    LateMessage::request(ApiKey::AddPartitionsToTxn)
        .between(Place::All(NodeKind::Brokers), Place::All(NodeKind::Brokers)),
    LateMessage::response(ApiKey::AddPartitionsToTxn)
        .between(Place::All(NodeKind::Brokers), Place::All(NodeKind::Brokers)),
    LateMessage::request(ApiKey::EndTxn),
    LateMessage::response(ApiKey::EndTxn),
    LateMessage::request(ApiKey::WriteTxnMarkers),
    LateMessage::response(ApiKey::WriteTxnMarkers),
    LateMessage::request(ApiKey::Produce),
    LateMessage::request(ApiKey::Fetch).between(Place::Follower, Place::Leader),
    LateMessage::response(ApiKey::Fetch).between(Place::Leader, Place::Follower),
];

/// Makes producers of a drawn scenario write transactions, at least the first one, and consumers read only committed
/// records. One in three clusters has two producers with the same `transactional.id`.
pub fn add_transactions(scenario: &mut Value, shape: &Shape, dice: &mut Dice) {
    configure_brokers(scenario, shape, dice);
    let is_slow = ["disk", "network"]
        .iter()
        .any(|of| scenario["topology"][of].as_object().is_some_and(|it| !it.is_empty()));
    let Some(actors) = scenario["workload"].as_array_mut() else { return };
    let mut first = None;
    for actor in actors.iter_mut() {
        if let Some(producer) = actor.get_mut("producer")
            && (first.is_none() || !dice.one_in(3))
        {
            write_transactions(producer, is_slow, dice);
            first.get_or_insert_with(|| producer.clone());
        }
    }
    let consumers = actors.iter_mut().filter_map(|actor| actor.get_mut("consumer"));
    for (nth, consumer) in consumers.enumerate() {
        if nth == 0 || !dice.one_in(3) {
            consumer["config"]["isolation.level"] = "read_committed".into();
        }
    }
    let writer = first.as_ref().and_then(|it| it["name"].as_str()).map(str::to_owned);
    let has_rival = first.is_some() && dice.one_in(3);
    if let Some(first) = first.filter(|_| has_rival) {
        actors.push(json!({ "producer": rival(first, shape, dice) }));
    } else if dice.one_in(3) {
        // An id has 32,766 epochs, more than a run has transactions. Not with a rival: once its producer id is
        // replaced, it gets INVALID_PRODUCER_ID_MAPPING, begins again and fences the other one, without end.
        let first = dice.one(&[32_755, 32_760, 32_763, 32_765]);
        scenario["topology"]["broker_config"]["transaction.first.producer.epoch"] = first.into();
    }
    let session = scenario["topology"]["controller_config"]["broker.session.timeout.ms"].as_u64();
    let many = dice.one(&[0, 1, 2, 3]);
    let faults = (1..=many).flat_map(|nth| match dice.below(6) {
        0 | 1 => vec![late_message(nth, dice)],
        2 if shape.brokers() > 1 => match session {
            Some(session) if session <= 1_000 && dice.one_in(2) => {
                returned_coordinator(nth, session, dice).into()
            }
            _ => replaced_coordinator(nth, writer.as_deref(), dice),
        },
        _ => vec![coordinator_fault(nth, shape, dice)],
    });
    let faults: Vec<Value> = faults.collect();
    // The coordinator aborts the transaction of a producer that starts again, and raises its epoch for that. The last
    // epoch is a special case.
    let restarts = faults.iter().any(|it| it["id"].as_str().is_some_and(|id| id.ends_with("-restarted")));
    if restarts && !has_rival && dice.one_in(2) {
        scenario["topology"]["broker_config"]["transaction.first.producer.epoch"] = 32_765.into();
    }
    scenario["faults"] = faults.into();
}

fn configure_brokers(scenario: &mut Value, shape: &Shape, dice: &mut Dice) {
    let Some(config) = scenario["topology"]["broker_config"].as_object_mut() else { return };
    let replicas = shape.brokers().min(3);
    config.extend(dice.settings(
        3,
        &[
            ("transaction.state.log.load.buffer.size", &[1, 500, 5_000]),
            ("transaction.state.log.segment.bytes", &[4_000, 20_000]),
        ],
    ));
    // A replica that copies one batch per fetch would never catch up with the coordinator's log.
    if config.get("replica.fetch.max.bytes").is_some_and(|it| *it == 1) {
        config.remove("replica.fetch.max.bytes");
    }
    config.insert("transaction.state.log.num.partitions".into(), dice.one(&[1, 1, 2]).into());
    config.insert("transaction.state.log.replication.factor".into(), replicas.into());
    // In one cluster of three, every broker that is down stops the coordinators.
    let spare = dice.one(&[0, 1, 1]);
    config.insert("transaction.state.log.min.isr".into(), (replicas - spare).max(1).into());
    let every = dice.one(&[200, 1_000]);
    config.insert("transaction.abort.timed.out.transaction.cleanup.interval.ms".into(), every.into());
}

/// Makes a producer write transactions. A transaction takes several round trips, so the producer does not end one after
/// every record, unless it sends few records.
fn write_transactions(producer: &mut Value, is_slow: bool, dice: &mut Dice) {
    producer["acks"] = "all".into();
    if let Some(producer) = producer.as_object_mut() {
        producer.remove("idempotent");
    }
    let mut transactions = match dice.below(if is_slow { 3 } else { 5 }) {
        0 => json!({ "for": "1s" }),
        1 => json!({ "records": 50 }),
        2 => {
            producer["rate"] = "2/s".into();
            json!({ "records": 1 })
        }
        3 => json!({ "for": "300ms" }),
        _ => json!({ "records": 20, "for": "500ms" }),
    };
    if !dice.one_in(3) {
        transactions["abort"] = dice.one(&["1/10", "1/2"]).into();
    }
    producer["transactions"] = transactions;
    let timeout = dice.one(&[1_000, 3_000, 10_000]);
    producer["config"]["transaction.timeout.ms"] = timeout.into();
}

/// Another producer with the `transactional.id` of `producer`. Whichever of them begins later fences the other.
fn rival(producer: Value, shape: &Shape, dice: &mut Dice) -> Value {
    let mut rival = producer;
    rival["config"]["transactional.id"] = rival["name"].clone();
    rival["name"] = "rival".into();
    rival["from"] = format!("{}ms", dice.between(shape.begins, shape.chaos * 1_000 - 1_000)).into();
    if let Some(rival) = rival.as_object_mut() {
        rival.remove("until");
    }
    rival
}

/// A fault that hits the coordinator right after it has written a state, mostly before all markers are written. Or it
/// hits a follower of the coordinator's log, so that the next state is not committed for a while.
fn coordinator_fault(nth: u64, shape: &Shape, dice: &mut Dice) -> Value {
    let role = if dice.one_in(3) && shape.brokers() > 1 { "follower" } else { "leader" };
    let node = format!("{role}:{TRANSACTIONS_TOPIC}-0");
    let act = match dice.below(6) {
        0..=2 => json!({ "crash": { "node": node } }),
        3 => json!({ "crash": { "node": node, "lose_unsynced": true } }),
        4 => json!({ "pause": { "node": node } }),
        _ => json!({ "cut": { "sides": [[node], ["all:brokers"]] } }),
    };
    // The first states are written when the producers begin.
    let event = json!({ "kind": "txn.state", "nth": dice.between(2, 60) });
    let delay = dice.one(&["1us", "300us", "1ms", "3ms", "10ms"]);
    let lasts = dice.one(&["50ms", "300ms", "1s", "3s"]);
    json!({ "id": format!("txn{nth}"), "when": { "event": event, "delay": delay }, "do": act, "for": lasts })
}

/// A message that arrives after its sender has given it up, and has sent it again or gone on.
fn late_message(nth: u64, dice: &mut Dice) -> Value {
    let (api, from) = dice.one(&[
        ("END_TXN", "all:clients"),
        ("END_TXN", "all:clients"),
        ("INIT_PRODUCER_ID", "all:clients"),
        ("PRODUCE", "all:clients"),
        ("WRITE_TXN_MARKERS", "all:brokers"),
        ("WRITE_TXN_MARKERS", "all:brokers"),
    ]);
    let response = dice.one_in(3);
    let (from, to) = if response { ("all:brokers", from) } else { (from, "all:brokers") };
    let by = dice.one(&["800ms", "1200ms", "3500ms"]);
    let event = json!({ "kind": "txn.state", "nth": dice.between(2, 60) });
    json!({
        "id": format!("txn{nth}"),
        "when": { "event": event, "delay": dice.one(&["1us", "20ms", "300ms"]) },
        "do": { "delay": { "from": from, "to": to, "api": api, "response": response, "by": by } },
        // The message that is sent next must not be late, too.
        "for": dice.one(&["50ms", "300ms", "600ms"]),
    })
}

/// Markers or their answers are late, and meanwhile the controller replaces the coordinator. It may get its partition
/// back before they arrive. Sometimes the producer `writer` starts again just before, so that its transaction is aborted.
fn replaced_coordinator(nth: u64, writer: Option<&str>, dice: &mut Dice) -> Vec<Value> {
    let node = format!("leader:{TRANSACTIONS_TOPIC}-0");
    let response = dice.one_in(3);
    let (from, to) = if response { ("all:brokers", &*node) } else { (&*node, "all:brokers") };
    let by = dice.one(&["1200ms", "3500ms", "6s"]);
    let event = json!({ "kind": "txn.state", "nth": dice.between(2, 60) });
    let late = json!({
        "id": format!("txn{nth}"),
        "when": { "event": event },
        "do": { "delay": { "from": from, "to": to, "api": "WRITE_TXN_MARKERS", "response": response, "by": by } },
        "for": dice.one(&["100ms", "300ms", "700ms"]),
    });
    let act = match dice.one_in(3) {
        true => json!({ "crash": { "node": node } }),
        false => json!({ "cut": { "sides": [[node], ["all:controllers"]] } }),
    };
    let replaced = json!({
        "id": format!("txn{nth}-replaced"),
        "when": { "step": format!("txn{nth}"), "delay": dice.one(&["1ms", "50ms", "300ms"]) },
        "do": act,
        "for": dice.one(&["700ms", "1500ms", "3s"]),
    });
    let restarted = writer.filter(|_| dice.one_in(2)).map(|node| {
        json!({
            "id": format!("txn{nth}-restarted"),
            "when": { "step": format!("txn{nth}") },
            "do": { "crash": { "node": node } },
            "for": "20ms",
        })
    });
    [late, replaced].into_iter().chain(restarted).collect()
}

/// An answer about markers is late. Meanwhile the coordinator loses its partition to another broker and gets it back, so
/// the answer is about a transaction that has ended since. `session` is the controllers' `broker.session.timeout.ms`.
fn returned_coordinator(nth: u64, session: u64, dice: &mut Dice) -> [Value; 3] {
    let node = format!("leader:{TRANSACTIONS_TOPIC}-0");
    let event = json!({ "kind": "txn.marker", "nth": dice.between(1, 20) });
    // The first coordinator must be in sync again before the second one goes.
    let back = session + 1_000;
    let by = back + session + dice.one(&[500, 1_000, 2_000]);
    let late = json!({
        "id": format!("txn{nth}"),
        "when": { "event": event },
        "do": {
            "delay": {
                "from": "all:brokers", "to": node, "api": "WRITE_TXN_MARKERS", "response": true,
                "by": format!("{by}ms")
            }
        },
        "for": dice.one(&["50ms", "300ms"]),
    });
    let away = |id: String, after: u64| {
        json!({
            "id": id,
            "when": { "step": format!("txn{nth}"), "delay": format!("{after}ms") },
            "do": { "cut": { "sides": [[node], ["all:controllers"]] } },
            "for": format!("{}ms", session + 100),
        })
    };
    [late, away(format!("txn{nth}-away"), 50), away(format!("txn{nth}-back"), back)]
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::{
        scenario::file::Actor,
        search::fuzz::{
            StrategyKind,
            draw::{DrawOptions, draw, is_sound},
        },
    };

    #[test]
    fn every_cluster_has_transactions_if_the_campaign_asks_for_them() {
        let options = DrawOptions { transactions: true, ..DrawOptions::default() };
        let (mut rivals, mut hits) = (0, 0);
        for index in 0..300 {
            let kind = [StrategyKind::Swarm, StrategyKind::Story, StrategyKind::Pct, StrategyKind::Sprint];
            let scenario = kind[index as usize % 4].draws(options, nth_seed(1, index));
            assert!(is_sound(&scenario), "{scenario:?}");
            let (mut writes, mut reads) = (false, false);
            for actor in &scenario.workload {
                match actor {
                    Actor::Producer(it) => writes |= it.transactions.is_some(),
                    Actor::Consumer(it) => reads |= it.config.contains_key("isolation.level"),
                    Actor::Admin(_) | Actor::Processor(_) | Actor::Program(_) => {}
                }
            }
            assert!(writes && reads, "{scenario:?}");
            rivals += u32::from(scenario.workload.iter().any(|actor| actor.name() == "rival"));
            hits += u32::from(scenario.faults.iter().any(|fault| fault.id.starts_with("txn")));
        }
        assert!((50..150).contains(&rivals) && (150..280).contains(&hits), "{rivals} and {hits} of 300");
    }

    #[test]
    fn other_campaigns_draw_no_transactions() {
        let drawn = (0..100).map(|index| draw(nth_seed(1, index), DrawOptions::default()));
        let writes = |actor: &Actor| matches!(actor, Actor::Producer(it) if it.transactions.is_some());
        assert!(drawn.flat_map(|it| it.workload).all(|actor| !writes(&actor)));
    }
}
