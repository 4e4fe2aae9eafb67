//! Shortens the clocks of minutes, hours and days in some drawn clusters, so that they strike while faults are active.
//!
//! Other clusters are drawn exactly as if this file did not exist.

use serde_json::Value;
use trial_model::config::{BrokerConfig, ControllerConfig, DrawSet};

use super::dice::Dice;

/// One in this many clusters has short clocks.
const ONE_IN: u64 = 4;

/// Sets two in three of the keys of [`DrawSet::Hurried`], if the seed says so. A key that the scenario has stays as it is.
pub fn shorten_clocks(scenario: &mut Value, dice: &mut Dice) {
    if !dice.one_in(ONE_IN) {
        return;
    }
    for (of, keys) in [("broker_config", BrokerConfig::KEYS), ("controller_config", ControllerConfig::KEYS)] {
        let Some(config) = scenario["topology"][of].as_object_mut() else { continue };
        for (key, value) in dice.settings_of(3, DrawSet::Hurried, keys) {
            config.entry(key).or_insert(value);
        }
    }
    for actor in scenario["workload"].as_array_mut().into_iter().flatten() {
        if let Some(producer) = actor.get_mut("producer") {
            producer["config"]["metadata.max.idle.ms"] = 5_000.into();
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::config::{
        BrokerConfig, ConfigKey, ConsumerConfig, ControllerConfig, ProducerConfig, TopicConfig,
    };

    use crate::search::fuzz::{DrawOptions, calm, cluster};

    /// Settings of a minute or more at which nothing happens in a simulation: limits, and settings of real sockets.
    const NO_CLOCKS: &[&str] = &[
        "connections.max.idle.ms",
        "group.max.session.timeout.ms",
        "group.consumer.max.session.timeout.ms",
        "group.share.max.session.timeout.ms",
        "group.share.max.record.lock.duration.ms",
        "transaction.max.timeout.ms",
        "message.timestamp.before.max.ms",
        "message.timestamp.after.max.ms",
    ];

    /// The keys whose default is a minute or more.
    fn long(keys: &[ConfigKey], get: impl Fn(&str) -> Option<String>) -> Vec<&'static str> {
        let is_long = |key: &&str| {
            let least = [(".ms", 60_000), (".seconds", 60), (".minutes", 1)]
                .into_iter()
                .find(|(unit, _)| key.ends_with(unit));
            least
                .zip(get(key).and_then(|it| it.parse::<i64>().ok()))
                .is_some_and(|((_, least), it)| it >= least)
        };
        keys.iter().map(|key| key.name).filter(is_long).collect()
    }

    #[test]
    fn every_clock_of_a_minute_or_more_is_drawn() {
        let mut keys = [
            long(BrokerConfig::KEYS, |key| BrokerConfig::default().get(key)),
            long(ControllerConfig::KEYS, |key| ControllerConfig::default().get(key)),
            long(TopicConfig::KEYS, |key| TopicConfig::default().get(key)),
            long(ProducerConfig::KEYS, |key| ProducerConfig::default().get(key)),
            long(ConsumerConfig::KEYS, |key| ConsumerConfig::default().get(key)),
        ]
        .concat();
        assert!(keys.contains(&"offsets.retention.minutes") && keys.contains(&"retention.ms"), "{keys:?}");
        // A topic's key and the broker's default for it are one clock.
        let of_broker = |key: &'static str| TopicConfig::broker_key(key).unwrap_or(key);
        let names = |key: &'static str| {
            TopicConfig::KEYS
                .iter()
                .map(|it| it.name)
                .filter(move |it| of_broker(it) == of_broker(key))
                .chain([of_broker(key)])
        };
        keys.retain(|key| *key != "log.retention.minutes" && !names(key).any(|it| NO_CLOCKS.contains(&it)));
        for seed in 0..400 {
            let options = DrawOptions::default()
                .with_area("transactions")
                .with_area("groups")
                .with_area_if("operators", seed % 4 == 0);
            let scenario = if seed % 4 == 1 { calm::draw(seed, options) } else { cluster(seed, options).0 };
            let text = serde_json::to_string(&scenario).expect("the scenario can be written as JSON");
            keys.retain(|key| !names(key).any(|it| text.contains(&format!("\"{it}\""))));
            if keys.is_empty() {
                return;
            }
        }
        panic!("no drawn cluster sets {keys:?}");
    }
}
