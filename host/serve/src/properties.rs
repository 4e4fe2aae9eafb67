//! Changes the settings of a layout: one by one, or to those of an existing cluster.

use std::collections::BTreeMap;

use trial_model::config::{BrokerConfig, ConfigError, ControllerConfig, KeyOwner, KeySupport};

use crate::{
    existing::{ClusterSettings, ExistingCluster, PropertiesError},
    layout::Layout,
    spelling,
};

impl Layout {
    /// Changes a setting of all brokers and controllers that have it.
    ///
    /// Fails with a sentence if no node has it, or if the value is not permitted. Then some nodes may have the new
    /// value.
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), String> {
        let brokers = self.brokers.values_mut().map(|config| config.set(key, value));
        let controllers = self.controllers.values_mut().map(|config| config.set(key, value));
        let on_zookeeper = self.zookeeper.iter_mut().flat_map(|it| {
            it.servers
                .values_mut()
                .map(|config| config.set(key, value))
                .chain([it.controller.set(key, value)])
        });
        let mut known = false;
        for outcome in brokers.chain(controllers).chain(on_zookeeper) {
            match outcome {
                Ok(()) => known = true,
                Err(ConfigError::UnknownKey) => {}
                Err(error) => return Err(format!("{key}={}: {error}", value.escape_debug())),
            }
        }
        if known {
            return Ok(());
        }
        if KeyOwner::Server.support(key) == KeySupport::NotSimulated {
            return Err(format!(
                "Kafka has the setting `{}`, but Trial does not simulate it",
                key.escape_debug()
            ));
        }
        let near = spelling::nearest(key, KeyOwner::Server.simulated_keys())
            .map_or(String::new(), |near| format!(": did you mean `{near}`?"));
        Err(format!("no broker or controller has the setting `{}`{near}", key.escape_debug()))
    }

    /// Changes the settings of all brokers and controllers to those of a file, which [`ExistingCluster::of_text`] reads.
    /// If a setting has several keys with different units, the smallest unit wins, as in Kafka.
    ///
    /// Returns the keys that are left out. Changes nothing if the file has a mistake.
    pub fn set_properties(&mut self, text: &str) -> Result<Vec<String>, PropertiesError> {
        let settings = ExistingCluster::of_text(text, None)?.settings()?;
        self.take_settings(&settings);
        let left_out = &settings.left_out;
        let all = [&left_out.not_simulated, &left_out.former, &left_out.unknown].into_iter().flatten();
        Ok(all.map(|setting| setting.name.clone()).collect())
    }

    /// Changes the settings of all brokers and controllers. What the first broker of `settings` has alone goes to the
    /// first broker here, and so on.
    pub fn take_settings(&mut self, settings: &ClusterSettings) {
        let none = BTreeMap::new();
        let permitted = "the settings of an existing cluster are checked when they are read";
        for (nth, config) in self.brokers.values_mut().enumerate() {
            let own: &BTreeMap<String, String> = settings.each_broker.get(nth).unwrap_or(&none);
            for (key, value) in merged(&settings.brokers, own) {
                BrokerConfig::set(config, key, value).expect(permitted);
            }
        }
        let on_zookeeper = self.zookeeper.iter_mut().map(|it| &mut it.controller);
        for (nth, config) in self.controllers.values_mut().chain(on_zookeeper).enumerate() {
            let own = settings.each_controller.get(nth).unwrap_or(&none);
            for (key, value) in merged(&settings.controllers, own) {
                ControllerConfig::set(config, key, value).expect(permitted);
            }
        }
    }
}

/// Both in the order of their keys.
fn merged<'a>(
    common: &'a BTreeMap<String, String>,
    own: &'a BTreeMap<String, String>,
) -> BTreeMap<&'a str, &'a str> {
    common.iter().chain(own).map(|(key, value)| (key.as_str(), value.as_str())).collect()
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use trial_model::units::NodeId;

    use super::*;

    /// The settings of Kafka's own `config/server.properties`.
    const SAMPLE: &str = "\
# Comment
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/tmp/kraft-combined-logs
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
";

    #[test]
    fn kafkas_own_file_is_taken() {
        let mut layout = Layout::of(2, 1);
        let left_out = layout.set_properties(SAMPLE).expect("every line is fine");
        let config = &layout.brokers[&NodeId::broker(2)];
        assert_eq!(config.offsets_topic_replication_factor, 1);
        assert_eq!(config.transaction_state_log_replication_factor, 1);
        assert_eq!(config.log_retention_ms, Some(Duration::from_secs(168 * 3_600)));
        assert!(
            left_out.iter().any(|key| key == "listeners")
                && !left_out.iter().any(|key| key == "num.partitions")
        );
    }

    #[test]
    fn a_mistake_changes_nothing() {
        let mut layout = Layout::of(1, 1);
        let error = layout.set_properties("num.partitions=4\nlog.roll.ms=0").expect_err("0 ms are too few");
        assert_eq!((error.line, &layout.brokers), (2, &Layout::of(1, 1).brokers));
    }

    #[test]
    fn the_smallest_unit_counts_and_each_broker_has_its_own() {
        let mut layout = Layout::of(3, 1);
        let text = "services:\n  a: { environment: { KAFKA_NODE_ID: 1, KAFKA_LOG_ROLL_MS: 7, KAFKA_LOG_ROLL_HOURS: 9 } }\n  \
                    b: { environment: { KAFKA_NODE_ID: 2, KAFKA_LOG_ROLL_HOURS: 9 } }\n";
        layout.set_properties(text).expect("every line is fine");
        let roll: Vec<Duration> = layout.brokers.values().map(|config| config.log_roll_ms).collect();
        let hours = Duration::from_secs(9 * 3_600);
        assert_eq!(roll, [Duration::from_millis(7), hours, hours]);
    }

    #[test]
    fn a_setting_that_only_kafka_has_is_not_called_unknown() {
        let refused = Layout::of(1, 1).set("background.threads", "8").expect_err("Trial has no such threads");
        assert_eq!(refused, "Kafka has the setting `background.threads`, but Trial does not simulate it");
    }
}
