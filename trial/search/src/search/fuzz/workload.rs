//! Draws the clients of a cluster and what they do.

use serde_json::{Value, json};
use trial_model::config::{ConsumerConfig, DrawSet, ProducerConfig};

use super::{
    dice::Dice,
    draw::{DrawOptions, Shape, Topic},
};

/// The clients of a cluster.
pub fn workload(shape: &Shape, options: DrawOptions, dice: &mut Dice) -> Value {
    let mut actors = Vec::new();
    for topic in &shape.topics {
        for nth in 0..dice.between(1, 2) {
            actors.push(json!({ "producer": producer(shape, topic, nth, options, dice) }));
        }
        actors.push(json!({ "consumer": consumer(shape, topic, dice) }));
    }
    let operated = if options.tempo.is_quick() { !dice.one_in(3) } else { dice.one_in(3) };
    if operated || shape.topics.iter().any(|topic| topic.comes_and_goes) {
        actors.push(json!({ "admin": admin(shape, options, dice) }));
    }
    actors.into()
}

fn producer(shape: &Shape, topic: &Topic, nth: u64, options: DrawOptions, dice: &mut Dice) -> Value {
    let acks = match options.tempo.is_quick() {
        true => dice.one(&["all", "all", "1"]),
        false => dice.one(&["all", "all", "all", "all", "all", "all", "1", "0"]),
    };
    let times = options.tempo.times();
    let request = dice.one(times.request);
    let linger = dice.value(ProducerConfig::KEYS, "linger.ms");
    let mut config = dice.settings_of(2, DrawSet::Base, ProducerConfig::KEYS);
    config.extend(dice.settings(2, &[("metadata.max.age.ms", times.metadata_age)]));
    config.insert("request.timeout.ms".into(), request.into());
    config.insert("linger.ms".into(), linger.into());
    let delivery = (request + linger).max(dice.value(ProducerConfig::KEYS, "delivery.timeout.ms"));
    config.insert("delivery.timeout.ms".into(), delivery.into());
    // A batch must fit into a segment: Kafka does not split batches.
    config.extend(dice.setting(ProducerConfig::KEYS, "batch.size"));
    let rate = dice.one(if shape.far { &[5, 10, 20, 30] } else { &[10, 30, 60, 120] });
    let rate = if shape.is_brief { rate.min(10) } else { rate };
    // Each single record must fit below `max.message.bytes`.
    let size =
        if topic.refuses_large { dice.one(&["16B", "100B"]) } else { dice.one(&["16B", "100B", "900B"]) };
    // A fetch may bring only one large record. On a slow network, a follower then copies some 40 a second.
    let rate = if shape.far && size == "900B" { rate.min(15) } else { rate };
    let mut producer = json!({
        "name": format!("p-{}{nth}", topic.name),
        "topic": topic.name,
        "acks": acks,
        "rate": format!("{rate}/s"),
        "size": size,
        "config": config,
    });
    if acks == "all" && dice.one_in(6) {
        producer["idempotent"] = false.into();
        // Without sequence numbers, one request in flight keeps records in order.
        if dice.one_in(2) {
            producer["max_in_flight"] = 1.into();
        }
    } else if dice.one_in(3) {
        producer["max_in_flight"] = dice.between(1, 5).into();
    }
    // Some producers stop early. A replica that returns afterwards finds no new records to fetch.
    if dice.one_in(6) {
        let from = 3_500.min(shape.chaos * 500);
        producer["until"] = format!("{}ms", dice.between(from, shape.chaos * 1_000 - 1_000)).into();
    }
    if dice.one_in(3) {
        producer["keys"] = json!({ "uniform": { "count": 8 } });
    }
    producer
}

fn consumer(shape: &Shape, topic: &Topic, dice: &mut Dice) -> Value {
    let mut config = dice.settings_of(2, DrawSet::Base, ConsumerConfig::KEYS);
    // With several partitions or one batch per fetch, each fetch may wait half a second (the default of
    // `fetch.max.wait.ms`) for more data. Some consumers would not reach the end in time.
    if topic.partitions > 1 || config.contains_key("max.partition.fetch.bytes") {
        config
            .entry("fetch.max.wait.ms")
            .or_insert(dice.value(ConsumerConfig::KEYS, "fetch.max.wait.ms").into());
    }
    let mut consumer = json!({ "name": format!("c-{}", topic.name), "topic": topic.name, "config": config });
    if dice.one_in(6) {
        consumer["from"] = "latest".into();
    }
    // What the application does besides reading. Most steps ask for the end offset, which must never go
    // backwards. The others seek or pause.
    if dice.one_in(2) {
        let mut steps = Vec::new();
        let mut at = dice.between(shape.begins, shape.begins * 2);
        // Some consumers ask continuously. A new leader must not answer with an offset that it does not know
        // to be committed.
        if dice.one_in(3) {
            for _ in 0..250 {
                steps.push(json!({ "at": format!("{at}ms"), "do": { "end_offset": {} } }));
                at += dice.between(5, 40);
            }
        }
        while at < shape.chaos * 1_000 {
            let partition = format!("{}-{}", topic.name, dice.between(0, u64::from(topic.partitions) - 1));
            let act = match dice.between(0, 9) {
                0..=4 => json!({ "end_offset": {} }),
                5 => json!({ "seek": { "partition": partition, "offset": dice.between(0, 60) } }),
                6 => json!({ "seek_to_time": { "time": format!("{}ms", dice.between(1_000.min(at), at)) } }),
                7 => json!({ "seek_to_beginning": {} }),
                8 => json!({ "seek_to_end": {} }),
                _ => json!({ "pause": { "partitions": [partition] } }),
            };
            let paused = act.get("pause").is_some();
            steps.push(json!({ "at": format!("{at}ms"), "do": act }));
            at += dice.between(50, 900);
            if paused {
                steps.push(json!({ "at": format!("{at}ms"), "do": { "resume": {} } }));
            }
        }
        consumer["steps"] = steps.into();
    }
    consumer
}

fn admin(shape: &Shape, options: DrawOptions, dice: &mut Dice) -> Value {
    let topic = &shape.topics[0];
    let partition = shape.partition(dice);
    let mut ops = vec![json!({ "elect_leaders": {} }), json!({ "describe_topic": { "topic": topic.name } })];
    // Deletes a topic that clients use, and creates it again under the same name.
    if let Some(topic) = shape.topics.iter().find(|topic| topic.comes_and_goes) {
        let again = json!({ "name": topic.name, "partitions": topic.partitions, "replication": topic.replication,
            "config": { "min.insync.replicas": topic.min_insync } });
        ops = vec![
            json!({ "delete_topic": { "topic": topic.name } }),
            json!({ "create_topic": again.clone() }),
            json!({ "create_topic": again }),
        ];
    }
    if dice.one_in(6) {
        ops.push(json!({ "elect_leaders": { "kind": "unclean" } }));
    }
    if dice.one_in(2) {
        ops.push(json!({ "delete_records": { "partition": partition } }));
    }
    // Moves the log start offset to arbitrary positions, also into the middle of a batch.
    if dice.one_in(3) {
        for _ in 0..dice.between(1, 3) {
            let before = dice.between(5, 400);
            ops.push(json!({ "delete_records": { "partition": partition, "before": before } }));
        }
    }
    if dice.one_in(2) {
        let scratch = json!({ "name": "scratch", "partitions": 2, "replication": topic.replication });
        ops.push(json!({ "create_topic": scratch }));
        ops.push(json!({ "delete_topic": { "topic": "scratch" } }));
    }
    if dice.one_in(3) {
        let total = topic.partitions + 1;
        ops.push(json!({ "create_partitions": { "topic": topic.name, "total": total } }));
    }
    let slow = shape.topics.iter().any(|topic| topic.comes_and_goes);
    let every = if slow { dice.one(&["1s", "2s", "3s"]) } else { dice.one(options.tempo.times().admin) };
    json!({ "name": "admin", "every": every, "ops": ops })
}
