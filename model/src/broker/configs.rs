//! DescribeConfigs: the settings of topics, brokers and groups, according to the metadata that this broker
//! has applied. And the settings that an operator changes while the broker runs (KIP-226).

use alloc::{
    boxed::Box,
    string::{String, ToString},
    vec::Vec,
};

use super::Broker;
use crate::{
    config::{BrokerConfig, ConfigKey, TopicConfig},
    event::Event,
    machine::{Caller, Effects},
    museum::Bug,
    protocol::{
        ErrorCode, Response, TopicName,
        api::list_config_resources::ListConfigResourcesResponse,
        configs::{
            ConfigEntry, ConfigOrigin, ConfigOwner, ConfigSynonym, DescribeConfigsRequest,
            DescribeConfigsResponse,
        },
    },
};

/// The key whose value for all brokers has a place of its own in the metadata.
const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// What a broker remembers once an operator has changed one of its settings.
#[derive(Clone, Debug)]
pub(super) struct ChangedSettings {
    /// The settings with which it was started.
    first: BrokerConfig,
    /// The keys and values that it has taken from the metadata. A later one counts.
    taken: Vec<(String, String)>,
}

impl Broker {
    /// The settings that count now. For checks and tests.
    pub fn config(&self) -> &BrokerConfig {
        &self.config
    }

    /// The settings with which the broker was started. For checks and tests.
    pub fn first_config(&self) -> &BrokerConfig {
        self.changed_settings.as_ref().map_or(&self.config, |it| &it.first)
    }

    /// Takes the settings from the metadata: those for all brokers, and on top of them its own.
    pub(super) fn take_changed_settings(&mut self, effects: &mut Effects) {
        let (image, museum) = (&self.metadata.image, self.museum());
        let of = |owner| {
            image.settings_of(&owner).into_iter().flatten().map(|(key, value)| (key.clone(), value.clone()))
        };
        let wanted: Vec<(String, String)> =
            of(ConfigOwner::AllBrokers).chain(of(ConfigOwner::Broker(self.setup.id))).collect();
        if self.changed_settings.as_ref().map_or(wanted.is_empty(), |it| it.taken == wanted) {
            return;
        }
        let first = self.first_config().clone();
        // BUG(removed-setting-stays, KAFKA-10268): starts from the present settings, which still have a removed value.
        if !museum.has(Bug::RemovedSettingStays) {
            self.config = first.clone();
        }
        for (key, value) in &wanted {
            // BUG(default-throttle-ignored, KAFKA-10190): looks for a rate only among its own settings.
            let is_missed = museum.has(Bug::DefaultThrottleIgnored)
                && key.ends_with("throttled.rate")
                && image.setting(&ConfigOwner::Broker(self.setup.id), key).is_none();
            if !is_missed {
                // A setting that this version cannot read counts as not set.
                let _ = self.config.set(key, value);
            }
        }
        self.topic_defaults = TopicConfig::of_broker(&self.config);
        self.changed_settings = Some(Box::new(ChangedSettings { first, taken: wanted }));
        effects.note(Event::SettingsApplied {});
    }

    /// Answers ListConfigResources.
    pub(super) fn list_config_resources(&mut self, caller: Caller, effects: &mut Effects) {
        let image = &self.metadata.image;
        let groups = image.setting_owners().filter(|it| matches!(it, ConfigOwner::Group(_))).cloned();
        let brokers = image.live_brokers().map(|(id, _)| ConfigOwner::Broker(id));
        let topics = image.names().map(|(name, _)| ConfigOwner::Topic(name.clone()));
        let resources = Ok(groups.chain(brokers).chain(topics).collect());
        self.answer(
            caller,
            Response::ListConfigResources(ListConfigResourcesResponse { resources }),
            effects,
        );
    }

    /// Answers DescribeConfigs.
    ///
    /// Refuses an unknown topic with `UnknownTopicOrPartition`, and with `InvalidTopic` if no topic can have its
    /// name. Refuses another broker with `InvalidRequest`:
    /// only that broker knows its own configuration.
    pub(super) fn describe_configs(
        &mut self,
        caller: Caller,
        request: DescribeConfigsRequest,
        effects: &mut Effects,
    ) {
        let each = request.resources.into_iter().map(|(resource, keys)| {
            let result = self.settings(&resource).map(|mut settings| {
                settings.retain(|setting| {
                    keys.as_ref().is_none_or(|keys| keys.iter().any(|key| key == setting.key))
                });
                settings
            });
            (resource, result)
        });
        let response = DescribeConfigsResponse { resources: each.collect() };
        self.answer(caller, Response::DescribeConfigs(response), effects);
    }

    fn settings(&self, resource: &ConfigOwner) -> Result<Vec<ConfigEntry>, ErrorCode> {
        match resource {
            ConfigOwner::Topic(name) => self.topic_settings(name),
            ConfigOwner::Broker(id) if *id == self.setup.id => Ok(BrokerConfig::KEYS
                .iter()
                .filter_map(|key| {
                    let mut values = self.broker_values(key.name);
                    // Kafka tells no default of a throttle. Cruise Control waits until a deleted one is absent.
                    if BrokerConfig::is_throttle(key.name) {
                        values.retain(|value| value.by != ConfigOrigin::Default);
                        values.first()?;
                    }
                    Some(setting(key, !BrokerConfig::is_dynamic(key.name), values))
                })
                .collect()),
            ConfigOwner::Broker(_) => Err(ErrorCode::InvalidRequest),
            ConfigOwner::AllBrokers => {
                let each = BrokerConfig::KEYS.iter();
                let set = each.filter_map(|key| Some((key, self.cluster_value(key.name)?)));
                Ok(set.map(|(key, said)| setting(key, false, Vec::from([said]))).collect())
            }
            ConfigOwner::Group(_) => Ok(self.group_settings(resource)),
        }
    }

    /// The settings of a KIP-848 group: its own, or those of the broker. Their keys lack the first word of the broker's.
    fn group_settings(&self, group: &ConfigOwner) -> Vec<ConfigEntry> {
        let settings = BrokerConfig::KEYS.iter().filter_map(|key| {
            let name = BrokerConfig::group_key(key.name)?;
            let value = self.config.get(key.name)?;
            let is_default = BrokerConfig::default().get(key.name).as_ref() == Some(&value);
            let by = if is_default { ConfigOrigin::Default } else { ConfigOrigin::Broker };
            let own = self
                .metadata
                .image
                .setting(group, name)
                .map(|own| value_from(name, own.clone(), ConfigOrigin::Group));
            Some(ConfigEntry {
                key: name,
                ..setting(key, false, own.into_iter().chain([value_from(name, value, by)]).collect())
            })
        });
        settings.collect()
    }

    fn topic_settings(&self, name: &TopicName) -> Result<Vec<ConfigEntry>, ErrorCode> {
        let image = &self.metadata.image;
        let topic = image.topic_id(name).and_then(|id| image.topic(id));
        let unknown =
            if name.is_legal() { ErrorCode::UnknownTopicOrPartition } else { ErrorCode::InvalidTopic };
        let topic = topic.ok_or(unknown)?;
        let each = TopicConfig::KEYS.iter().map(|key| {
            let own = topic
                .config
                .get(key.name)
                .map(|value| value_from(key.name, value.clone(), ConfigOrigin::Topic));
            let mut all: Vec<ConfigSynonym> = own.into_iter().collect();
            match key.broker_key {
                Some(key) => all.extend(self.broker_values(key)),
                None => {
                    let default = TopicConfig::default().get(key.name).unwrap_or_default();
                    all.push(value_from(key.name, default, ConfigOrigin::Default));
                }
            }
            setting(key, false, all)
        });
        Ok(each.collect())
    }

    /// The values of a broker key, the effective value first. The order is: the value set for this broker, that for
    /// all brokers, the value in this broker's configuration, Kafka's default.
    fn broker_values(&self, key: &'static str) -> Vec<ConfigSynonym> {
        let default = BrokerConfig::default().get(key);
        let own = self.first_config().get(key).filter(|own| Some(own) != default.as_ref());
        let own = own.map(|value| value_from(key, value, ConfigOrigin::Broker));
        let default = default.map(|value| value_from(key, value, ConfigOrigin::Default));
        let changed = self.metadata.image.setting(&ConfigOwner::Broker(self.setup.id), key);
        let changed = changed.map(|value| value_from(key, value.clone(), ConfigOrigin::RunningBroker));
        changed.into_iter().chain(self.cluster_value(key)).chain(own).chain(default).collect()
    }

    /// The value that the metadata log holds for all brokers.
    fn cluster_value(&self, key: &'static str) -> Option<ConfigSynonym> {
        let value = match key {
            MIN_INSYNC_REPLICAS => self.metadata.image.cluster_min_insync_replicas()?.to_string(),
            _ => self.metadata.image.setting(&ConfigOwner::AllBrokers, key)?.clone(),
        };
        Some(value_from(key, value, ConfigOrigin::AllBrokers))
    }
}

fn value_from(key: &'static str, value: String, by: ConfigOrigin) -> ConfigSynonym {
    ConfigSynonym { key, value, by }
}

fn setting(key: &ConfigKey, read_only: bool, said: Vec<ConfigSynonym>) -> ConfigEntry {
    ConfigEntry { key: key.name, kind: key.kind, about: key.about, read_only, said }
}
