//! Who holds a cluster's metadata: a quorum of controllers, or ZooKeeper.
//!
//! One file runs under both. The nodes that vote are then the controllers or the servers of ZooKeeper, and each name of
//! one kind means the node with the same number of the other.

use std::{fmt, time::Duration};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    config::{BrokerConfig, ControllerConfig, ZooKeeperConfig},
    units::NodeId,
};

use super::file::{Topology, apply};

const SESSION_TIMEOUT: &str = "zookeeper.session.timeout.ms";
const SESSION_TIMEOUT_OF_KRAFT: &str = "broker.session.timeout.ms";
/// The size of an ensemble if the file has neither `zookeepers` nor `controllers`.
const ZOOKEEPERS: u32 = 3;

/// Who holds the cluster's metadata.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Coordination {
    /// A quorum of controllers, as in Kafka 4.
    #[default]
    KRaft,
    /// ZooKeeper, and one of the brokers is the controller, as up to Kafka 3.9.
    ZooKeeper,
}

impl Coordination {
    pub(super) fn is_default(&self) -> bool {
        *self == Coordination::KRaft
    }

    /// The `nth` node that votes, counted from one.
    pub fn voter(self, nth: u32) -> NodeId {
        match self {
            Coordination::KRaft => NodeId::controller(nth),
            Coordination::ZooKeeper => NodeId::zookeeper(nth),
        }
    }

    /// What the names of the nodes that vote begin with.
    pub fn voter_kind(self) -> &'static str {
        match self {
            Coordination::KRaft => "controller",
            Coordination::ZooKeeper => "zookeeper",
        }
    }
}

impl fmt::Display for Coordination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_default() { "KRaft" } else { "ZooKeeper" })
    }
}

impl Topology {
    /// Whether ZooKeeper holds the metadata.
    pub fn has_zookeeper(&self) -> bool {
        self.coordination == Coordination::ZooKeeper
    }

    /// The number of controllers, or of ZooKeeper's servers. Each number stands in for the other if that is left out.
    pub fn voter_count(&self) -> u32 {
        let controllers = Some(self.controllers).filter(|count| *count > 0);
        match self.coordination {
            Coordination::KRaft => controllers.or(self.zookeepers).unwrap_or(0),
            Coordination::ZooKeeper => self.zookeepers.or(controllers).unwrap_or(ZOOKEEPERS),
        }
    }

    /// Sets the number of controllers, or of ZooKeeper's servers.
    pub fn set_voter_count(&mut self, count: u32) {
        self.zookeepers = (self.has_zookeeper() || self.zookeepers.is_some()).then_some(count);
        if self.controllers > 0 {
            self.controllers = count;
        }
    }

    /// The controllers, or ZooKeeper's servers.
    pub fn voters(&self) -> impl Iterator<Item = NodeId> + Clone + use<> {
        let coordination = self.coordination;
        (1..=self.voter_count()).map(move |nth| coordination.voter(nth))
    }

    /// The `zookeeper.session.timeout.ms` of a broker. If the file sets only the `broker.session.timeout.ms` of
    /// controllers, that counts: a dead broker is then noticed after the same time under both.
    pub fn zookeeper_session(&self, broker: NodeId) -> Duration {
        let own = self.node_config.get(&broker.to_string());
        let is_set = own.into_iter().chain([&self.broker_config]).any(|it| it.contains_key(SESSION_TIMEOUT));
        if !is_set && self.controller_config.contains_key(SESSION_TIMEOUT_OF_KRAFT) {
            let mut config = ControllerConfig::default();
            apply(&self.controller_config, None, |key, value| config.set(key, value).is_ok());
            return config.broker_session_timeout_ms;
        }
        let mut config = BrokerConfig::default();
        apply(&self.broker_config, own, |key, value| config.set(key, value).is_ok());
        config.zookeeper_session_timeout_ms
    }

    /// The configuration of a server of ZooKeeper. Its times that the file leaves out shrink with the brokers' session
    /// timeout, so that they have the same ratio to it as by default.
    pub fn zookeeper_settings(&self, server: NodeId) -> ZooKeeperConfig {
        let mut config = ZooKeeperConfig::default();
        let tick = Duration::from_millis(self.zookeeper_session(NodeId::broker(1)).as_millis() as u64 / 9);
        config.tick_time = tick.clamp(Duration::from_millis(10), config.tick_time);
        config.max_notification_interval = config.max_notification_interval.min(config.tick_time * 30);
        let own = self.node_config.get(&server.to_string());
        apply(&self.zookeeper_config, own, |key, value| config.set(key, value).is_ok());
        config
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn topology(mut keys: Value) -> Topology {
        keys["brokers"] = json!(3);
        serde_json::from_value(keys).expect("the topology is valid")
    }

    #[test]
    fn each_number_of_voters_stands_in_for_the_other() {
        let last = |keys| topology(keys).voters().last().map(|node| node.to_string()).unwrap_or_default();
        assert_eq!(last(json!({ "coordination": "zookeeper" })), "zookeeper-3");
        assert_eq!(last(json!({ "coordination": "zookeeper", "controllers": 5 })), "zookeeper-5");
        assert_eq!(
            last(json!({ "coordination": "zookeeper", "controllers": 5, "zookeepers": 1 })),
            "zookeeper-1"
        );
        assert_eq!(last(json!({ "controllers": 5, "zookeepers": 1 })), "controller-5");
        assert_eq!(last(json!({ "zookeepers": 1 })), "controller-1");
    }

    #[test]
    fn the_session_timeout_of_controllers_sets_the_pace_unless_the_file_sets_it() {
        let times = |keys| {
            let it = topology(keys);
            let tick = it.zookeeper_settings(NodeId::zookeeper(1)).tick_time;
            (it.zookeeper_session(NodeId::broker(1)).as_millis(), tick.as_millis())
        };
        assert_eq!(times(json!({})), (18_000, 2_000));
        let kraft = json!({ SESSION_TIMEOUT_OF_KRAFT: 900 });
        assert_eq!(times(json!({ "controller_config": kraft })), (900, 100));
        assert_eq!(
            times(json!({ "controller_config": kraft, "broker_config": { SESSION_TIMEOUT: 4500 } })),
            (4_500, 500)
        );
        assert_eq!(
            times(json!({ "controller_config": kraft, "zookeeper_config": { "tickTime": 50 } })),
            (900, 50)
        );
    }
}
