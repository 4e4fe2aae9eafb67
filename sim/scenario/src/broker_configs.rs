//! The configs that a scenario gives each of its brokers.

use trial_model::{
    config::{BrokerConfig, TextSetting},
    units::NodeId,
};

use super::file::{Topology, apply};

/// The configuration of a broker.
pub fn broker_config(topology: &Topology, node: NodeId) -> BrokerConfig {
    let mut config = BrokerConfig::default();
    let own = topology.node_config.get(&node.to_string());
    apply(&topology.broker_config, own, |key, value| config.set(key, value).is_ok());
    config.broker_rack = TextSetting(topology.broker_rack(node).unwrap_or_default().into());
    if topology.has_zookeeper() {
        config.zookeeper_session_timeout_ms = topology.zookeeper_session(node);
    }
    config
}
