//! The configs that a scenario gives each of its brokers and controllers.

use trial_model::{
    config::{BrokerConfig, ControllerConfig, MetadataVersion, TextSetting},
    protocol::features::{Feature, TRANSACTION_VERSION},
    units::NodeId,
};

use super::{
    file::{Config, Topology, apply},
    min_insync,
};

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

/// The configuration of a controller.
pub fn controller_config(topology: &Topology, node: NodeId) -> ControllerConfig {
    let mut config = ControllerConfig::default();
    let own = topology.node_config.get(&node.to_string());
    apply(&topology.controller_config, own, |key, value| config.set(key, value).is_ok());
    // The setting belongs to the cluster, and scenarios give it to the brokers.
    let set = |of: &Config| of.contains_key(TRANSACTION_VERSION);
    if !set(&topology.controller_config) && !own.is_some_and(set) {
        config.transaction_version = level_of_brokers(topology);
    }
    let first = topology.first_metadata_version();
    if config.metadata_version.0.is_none() && first < MetadataVersion::NEWEST {
        config.metadata_version.0 = Some(first);
    }
    if config.min_insync_replicas.0.is_none() {
        config.min_insync_replicas.0 = min_insync::of_silent_controllers(topology);
    }
    config
}

/// The `transaction.version` that the brokers' settings give a new cluster.
pub fn level_of_brokers(topology: &Topology) -> u32 {
    let mut config = BrokerConfig::default();
    apply(&topology.broker_config, None, |key, value| config.set(key, value).is_ok());
    let highest =
        Feature::named(TRANSACTION_VERSION).map(|it| it.first_level(topology.first_metadata_version()));
    config.transaction_version.min(highest.map_or(u32::MAX, u32::from))
}
