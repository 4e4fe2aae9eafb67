//! Where served clusters have other defaults than Kafka. Keys that the scenario sets stay as they are.

use std::collections::BTreeMap;

use trial_serve::{SERVED, internal_topic_defaults};

use crate::scenario::{file::Topology, values::Setting};

const SESSION: &str = "broker.session.timeout.ms";
const HEARTBEAT: &str = "broker.heartbeat.interval.ms";

fn suggest(config: &mut BTreeMap<String, Setting>, key: &str, value: impl ToString) {
    config.entry(key.into()).or_insert_with(|| Setting(value.to_string()));
}

/// Shortens the wait before the first controller election, and fits the internal topics to one or two brokers.
pub fn of_served(topology: &mut Topology) {
    suggest(&mut topology.controller_config, SERVED.0, SERVED.1);
    for (key, value) in internal_topic_defaults(topology.brokers) {
        suggest(&mut topology.broker_config, key, value);
    }
}

/// Shortens the waits that a test would spend most of its time in.
pub fn of_tests(topology: &mut Topology) {
    // Two voters that stand at once lose a third of a second.
    if !topology.has_zookeeper()
        && topology.controller_config.get(SERVED.0).is_some_and(|it| it.0 == SERVED.1)
    {
        suggest(topology.node_config.entry("controller-1".into()).or_default(), SERVED.0, 5);
    }
    let brokers = &mut topology.broker_config;
    suggest(brokers, "group.initial.rebalance.delay.ms", 0);
    suggest(brokers, "offsets.topic.num.partitions", 3);
    suggest(brokers, "transaction.state.log.num.partitions", 3);
    suggest(brokers, "share.coordinator.state.topic.num.partitions", 3);
    // A session must outlast several heartbeats, so both keys change or neither.
    if !brokers.contains_key(HEARTBEAT) && !topology.controller_config.contains_key(SESSION) {
        suggest(brokers, HEARTBEAT, 200);
        suggest(&mut topology.controller_config, SESSION, 1_500);
    }
}
