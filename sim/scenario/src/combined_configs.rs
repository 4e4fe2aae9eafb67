//! The combined nodes of a topology, and the configs that their roles share.

use trial_model::{
    config::{BrokerConfig, ConfigKey, ControllerConfig},
    protocol::features::TRANSACTION_VERSION,
    units::NodeId,
};

use super::{
    combined::Combined,
    file::{Config, Topology},
};

/// The part of a configuration that a role with these keys reads.
fn read_by(keys: &[ConfigKey], config: &Config) -> Config {
    let is_read = |key: &str| key != TRANSACTION_VERSION && keys.iter().any(|it| it.name == key);
    config.clone().into_iter().filter(|(key, _)| is_read(key)).collect()
}

impl Topology {
    /// The nodes that are broker and controller in one process.
    pub fn combined_nodes(&self) -> Combined {
        Combined(if self.has_zookeeper() {
            0
        } else {
            self.combined.min(self.brokers).min(self.voter_count())
        })
    }

    /// Gives each role of a combined node the keys that are set for its other role: both read one `server.properties`.
    pub fn share_combined_configs(&mut self) {
        let Combined(count @ 1..) = self.combined_nodes() else { return };
        let mut for_all = self.controller_config.clone();
        for_all.extend(self.broker_config.clone());
        if count == self.brokers {
            self.broker_config.extend(read_by(BrokerConfig::KEYS, &for_all));
        }
        if count == self.voter_count() {
            self.controller_config.extend(read_by(ControllerConfig::KEYS, &for_all));
        }
        for nth in 1..=count {
            let roles = [
                (NodeId::controller(nth).to_string(), ControllerConfig::KEYS, &self.controller_config),
                (NodeId::broker(nth).to_string(), BrokerConfig::KEYS, &self.broker_config),
            ];
            let mut file = for_all.clone();
            file.extend(roles.iter().filter_map(|it| self.node_config.get(&it.0).cloned()).flatten());
            for (name, keys, of_role) in roles {
                for (key, value) in read_by(keys, &file) {
                    if of_role.get(&key) != Some(&value) {
                        self.node_config.entry(name.clone()).or_default().insert(key, value);
                    }
                }
            }
        }
    }
}
