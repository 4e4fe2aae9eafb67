//! Lets an operator alter topics of some drawn clusters, and has some brokers flush their logs by time.
//!
//! Clusters without either are drawn exactly as if this file did not exist.

use serde_json::{Value, json};
use trial_model::config::{BrokerConfig, ControllerConfig, DrawSet, TopicConfig};

use super::{dice::Dice, draw::Shape};

/// The name of the operator that alters a topic.
pub const OPERATOR: &str = "operator";
/// One in this many clusters has an operator that alters a topic.
const ALTERED_ONE_IN: u64 = 10;
/// One in this many clusters flushes its logs by time.
const FLUSHED_ONE_IN: u64 = 10;
/// One in this many compacted topics must be cleaned within a short time.
const OVERDUE_ONE_IN: u64 = 3;

/// Adds what the seed says to a drawn scenario.
pub fn add_altering(scenario: &mut Value, shape: &Shape, dice: &mut Dice) {
    if dice.one_in(ALTERED_ONE_IN) {
        alter(scenario, shape, dice);
    }
    if dice.one_in(FLUSHED_ONE_IN) {
        let brokers = &mut scenario["topology"]["broker_config"];
        const SCHEDULER: &str = "log.flush.scheduler.interval.ms";
        brokers[SCHEDULER] = dice.value(BrokerConfig::KEYS, SCHEDULER).into();
        brokers["log.initial.task.delay.ms"] = 100.into();
    }
    let topics = scenario["topology"]["topics"].as_array_mut().into_iter().flatten();
    for topic in topics.filter(|topic| topic["config"].get("cleanup.policy").is_some()) {
        if dice.one_in(OVERDUE_ONE_IN) {
            for key in DrawSet::Overdue.keys(TopicConfig::KEYS) {
                topic["config"][key.name] = dice.one(key.values).into();
            }
        }
    }
}

/// Adds an operator that changes the settings that decide about leaders and acknowledgements, and changes them back.
fn alter(scenario: &mut Value, shape: &Shape, dice: &mut Dice) {
    const MIN_INSYNC: &str = "min.insync.replicas";
    const UNCLEAN: &str = "unclean.leader.election.enable";
    let topic = &shape.topics[0];
    let mut ops = Vec::new();
    let mut change = |config: Value| {
        ops.push(json!({ "alter_topic": { "topic": topic.name, "config": config } }));
    };
    if dice.one_in(2) {
        change(json!({ UNCLEAN: true }));
        change(json!({ UNCLEAN: null }));
    } else {
        // A change of `min.insync.replicas` clears the eligible leader replicas. A partition without a leader then needs
        // an unclean election.
        (1..=topic.replication.min(2)).for_each(|min| change(json!({ MIN_INSYNC: min, UNCLEAN: true })));
    }
    // With the default, 5 minutes, a partition could stay without a leader until the run ends.
    let interval = dice.value(ControllerConfig::KEYS, "unclean.leader.election.interval.ms");
    scenario["topology"]["controller_config"]["unclean.leader.election.interval.ms"] = interval.into();
    let every = dice.one(&["300ms", "900ms", "2s"]);
    if let Some(workload) = scenario["workload"].as_array_mut() {
        workload.push(json!({ "admin": { "name": OPERATOR, "every": every, "ops": ops } }));
    }
}
