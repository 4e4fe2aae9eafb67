//! Gets each Kafka of a scenario, and runs it once, so that Java can keep the classes that servers load.

use trial_scenario::{Scenario, kafka::Kafka};
use trial_world::engine;

use super::setup;
use crate::{Inputs, WarmUpWorld, finish};

/// Replication, a group of each kind and transactions, then orderly ends: a server's list of classes is kept when it ends.
const SCENARIO: &str = r#"{
  "version": 1, "name": "warm-up",
  "topology": {
    "controllers": 1, "brokers": 2,
    "broker_config": {
      "offsets.topic.num.partitions": 2, "offsets.topic.replication.factor": 2, "group.initial.rebalance.delay.ms": 0,
      "transaction.state.log.num.partitions": 2, "transaction.state.log.replication.factor": 2,
      "transaction.state.log.min.isr": 1, "broker.heartbeat.interval.ms": 200
    },
    "topics": [{ "name": "orders", "assignment": [[1, 2], [2, 1]] }]
  },
  "workload": [
    { "producer": { "name": "plain", "topic": "orders", "rate": "10/s" } },
    { "producer": { "name": "atomic", "topic": "orders", "rate": "10/s", "transactions": {} } },
    { "consumer": { "name": "a", "topic": "orders", "group": "a" } },
    { "consumer": { "name": "b", "topic": "orders", "group": "b" } },
    { "consumer": { "name": "c", "topic": "orders", "group": "c", "config": { "group.protocol": "consumer" } } }
  ],
  "faults": [
    { "id": "other", "when": { "at": "6s" }, "do": { "shutdown": { "node": "broker-2" } } },
    { "id": "broker", "when": { "at": "8s" }, "do": { "shutdown": { "node": "broker-1" } } },
    { "id": "controller", "when": { "at": "13s" }, "do": { "shutdown": { "node": "controller-1" } } }
  ],
  "phases": { "chaos": "60s" }
}"#;

/// Makes ready all that a run of the scenario on Kafka needs, and returns the version of its newest Kafka. `tell` gets a
/// sentence before each long step. An error is a sentence with advice.
pub fn prepare_kafka(
    scenario: &Scenario,
    build: WarmUpWorld,
    tell: &mut dyn FnMut(&str),
) -> Result<String, String> {
    let mut newest = String::new();
    for kafka in setup::installations(scenario, tell)?.into_values() {
        // The warm-up costs as much as twenty starts save. Older versions run too seldom for that.
        kafka.warm_up_once(|| {
            if !kafka.is_at_least(4, 3) {
                return Ok(());
            }
            tell(&format!("Kafka {} runs once, so that it starts faster from now on", kafka.version));
            let scenario = serde_json::from_str(SCENARIO).and_then(|value| Scenario::from_json(&value));
            let mut scenario: Scenario = scenario.expect("it is a scenario");
            scenario.kafka = Some(Kafka::of(&kafka.wanted));
            let mut world =
                build(&scenario, trial_model::time::Instant::ZERO + std::time::Duration::from_secs(40));
            setup::cluster(&scenario, 1, None, true)?.enter(&mut world);
            engine::direct::run(&mut world);
            finish(&mut world, &Inputs::default()).trouble.map_or(Ok(()), |(_, why)| Err(why))
        })?;
        newest = kafka.version;
    }
    Ok(newest)
}
