//! A drill of MirrorMaker 2.

use serde_json::json;

use super::{Dice, Drill, groups};

/// Two clusters without a fault, for long enough that every chore of the mirror is due.
pub(super) fn quiet_clusters(dice: &mut Dice) -> Drill {
    let mut it = Drill::on(&[1], 11);
    it.set_partitions(dice.between(1, 2) as usize);
    it.set_brokers("broker.heartbeat.interval.ms", 500);
    it.set_controllers("broker.session.timeout.ms", 3_000);
    groups::allow_groups(&mut it);
    it.producer()["rate"] = "10/s".into();
    let mut member = groups::member("reader", dice);
    member["consumer"]["config"]["heartbeat.interval.ms"] = 500.into();
    member["consumer"]["config"]["auto.commit.interval.ms"] = 300.into();
    it.workload.push(member);
    let mut config = json!({
        "sync.group.offsets.enabled": true,
        "offset.flush.interval.ms": 500,
        "offset.lag.max": dice.one(&[0, 5, 100]),
    });
    for chore in ["refresh.topics", "refresh.groups", "emit.checkpoints", "sync.group.offsets"] {
        config[format!("{chore}.interval.seconds")] = 1.into();
    }
    for topic in ["", "offset-syncs.topic.", "checkpoints.topic.", "offset.storage."] {
        config[format!("{topic}replication.factor")] = 1.into();
    }
    let mut topology = it.topology.clone();
    topology["topics"] = json!([]);
    it.second_cluster = Some(json!({ "topology": topology, "mirror": { "config": config } }));
    it
}
