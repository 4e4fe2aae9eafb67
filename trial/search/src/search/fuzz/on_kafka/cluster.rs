//! Three brokers whose timeouts and periodic tasks take about a second.

use serde_json::{Map, Value, json};

use super::{Dice, Features};

/// Keys, each with the values that it may get.
type Choices = [(&'static str, &'static [u64])];

const BROKERS: &Choices = &[
    ("broker.heartbeat.interval.ms", &[200]),
    ("controller.quorum.fetch.timeout.ms", &[1_000]),
    // With 1, a single power loss may take committed records, and the checks must excuse what follows.
    ("min.insync.replicas", &[2]),
    ("request.timeout.ms", &[1_000, 2_000]),
    ("replica.lag.time.max.ms", &[600, 1_000]),
    ("replica.fetch.backoff.ms", &[100]),
    ("replica.fetch.max.bytes", &[1_000, 1 << 20]),
    ("replica.socket.timeout.ms", &[1_000]),
    ("replica.high.watermark.checkpoint.interval.ms", &[1_000, 5_000]),
    ("log.initial.task.delay.ms", &[500]),
    ("log.flush.offset.checkpoint.interval.ms", &[2_000, 60_000]),
    ("log.retention.check.interval.ms", &[1_000]),
    ("log.cleaner.backoff.ms", &[1_000]),
    ("offsets.topic.num.partitions", &[1, 2]),
    ("group.initial.rebalance.delay.ms", &[0, 200]),
    ("group.min.session.timeout.ms", &[500]),
    ("group.consumer.heartbeat.interval.ms", &[300]),
    ("group.consumer.session.timeout.ms", &[1_500]),
    ("group.consumer.assignment.interval.ms", &[0, 300]),
    ("transaction.state.log.num.partitions", &[1]),
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", &[500]),
];

const SHARES: &Choices = &[
    ("share.coordinator.state.topic.num.partitions", &[1]),
    ("share.coordinator.snapshot.update.records.per.snapshot", &[5, 50]),
    ("group.share.heartbeat.interval.ms", &[300]),
    ("group.share.session.timeout.ms", &[1_500]),
    ("group.share.record.lock.duration.ms", &[1_000]),
    ("group.share.delivery.count.limit", &[2, 5]),
];

const CONTROLLERS: &Choices = &[
    ("min.insync.replicas", &[2]),
    ("broker.session.timeout.ms", &[900]),
    ("controller.quorum.fetch.timeout.ms", &[1_000]),
    ("controller.quorum.election.timeout.ms", &[300]),
    ("controller.quorum.election.backoff.max.ms", &[300]),
    ("leader.imbalance.check.interval.seconds", &[2, 5]),
    ("metadata.log.max.record.bytes.between.snapshots", &[3_000, 20 << 20]),
];

fn chosen(choices: &Choices, dice: &mut Dice) -> Map<String, Value> {
    choices.iter().map(|(key, values)| ((*key).to_owned(), Value::from(dice.one(values)))).collect()
}

pub(super) fn topology(features: &Features, dice: &mut Dice) -> Value {
    let mut brokers = chosen(BROKERS, dice);
    if features.shares {
        brokers.extend(chosen(SHARES, dice));
        brokers.insert("group.share.auto.offset.reset".into(), "earliest".into());
    }
    let mut it = json!({
        "controllers": features.controllers,
        "brokers": 3,
        // Kafka retries a rejected transaction marker without a back-off, so the latency decides what that costs.
        "network": { "latency": { "min": "2ms", "mean": "4ms", "max": "12ms" } },
        "broker_config": brokers,
        "controller_config": chosen(CONTROLLERS, dice),
        "topics": topics(features, dice),
    });
    if features.version >= (4, 0) && dice.one_in(3) {
        it["broker_config"]["transaction.version"] = 1.into();
    }
    if features.racks {
        it["racks"] = 3.into();
        it["broker_config"]["replica.selector.class"] =
            "org.apache.kafka.common.replica.RackAwareReplicaSelector".into();
    }
    if features.quotas {
        it["quotas"] = json!([{ "user": "web", "producer_byte_rate": 700 }]);
    }
    if features.security {
        it["security"] = json!({
            "clients": { "protocol": "SASL_PLAINTEXT", "mechanism": dice.one(&["PLAIN", "SCRAM-SHA-256", "OAUTHBEARER"]) },
            "acls": [{ "user": "*", "allow": ["All"], "topic": "*", "group": "*", "transactional_id": "*", "cluster": true }],
            "config": { "connections.max.reauth.ms": dice.one(&[0, 8_000]) },
        });
    }
    it
}

/// Segments roll by time, because not every release has small ones.
fn topics(features: &Features, dice: &mut Dice) -> Vec<Value> {
    let orders = json!({
        "segment.ms": dice.one(&[2_000, 5_000]),
        "segment.index.bytes": 4_096,
        "index.interval.bytes": dice.one(&[200, 1_000]),
    });
    let prices = json!({
        "cleanup.policy": "compact",
        "segment.ms": 2_000,
        "segment.index.bytes": 4_096,
        "min.cleanable.dirty.ratio": "0",
        "delete.retention.ms": dice.one(&[3_000, 86_400_000]),
    });
    let mut clicks = json!({
        "segment.ms": 2_000,
        "segment.index.bytes": 4_096,
        "file.delete.delay.ms": 500,
        "message.timestamp.type": dice.one(&["CreateTime", "LogAppendTime"]),
    });
    clicks[dice.one(&["retention.ms", "retention.bytes"])] = 6_000.into();
    let mut all = vec![
        json!({ "name": "orders", "partitions": 2, "replication": 3, "config": orders }),
        json!({ "name": "prices", "replication": 2, "config": prices }),
        json!({ "name": "clicks", "replication": 2, "config": clicks }),
    ];
    all.extend(features.processor.then(|| json!({ "name": "totals", "replication": 3 })));
    all
}
