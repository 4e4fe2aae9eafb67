//! Changes to the settings of topics, brokers and groups (KIP-226, KIP-339).
//!
//! The settings of one of them change completely or not at all. A key of brokers that is not
//! [dynamic](BrokerConfig::is_dynamic) is refused with `InvalidRequest`, like a change of Kafka's read-only settings.

use alloc::{
    string::{String, ToString},
    vec::Vec,
};

use super::{
    decide::View,
    features,
    min_insync::{self, ClusterMinInsync},
    record::{ConfigRecord, Record},
    topics::check_config,
};
use crate::{
    config::{BrokerConfig, ConfigKey, ConfigType, TopicConfig},
    flat::{FlatMap, FlatSet},
    museum::Bug,
    protocol::{
        ErrorCode, TopicName,
        configs::{
            AlterConfigsRequest, AlterConfigsResponse, ConfigChange, ConfigOrigin, ConfigOwner,
            ConfigSynonym, IncrementalAlterConfigsRequest,
        },
        features::ELIGIBLE_LEADERS,
    },
};

type Settings = FlatMap<String, String>;

/// AlterConfigs: replaces all settings of a resource.
pub(super) fn alter(view: View<'_>, request: &AlterConfigsRequest) -> (Vec<Record>, AlterConfigsResponse) {
    alter_each(view, &request.resources, request.validate_only, |_, settings| {
        let after: Settings = settings.iter().cloned().collect();
        // If a key is given twice, it is unclear which value is meant.
        if after.len() == settings.len() { Ok(after) } else { Err(ErrorCode::InvalidRequest) }
    })
}

/// IncrementalAlterConfigs: changes single settings of a resource.
pub(super) fn alter_incrementally(
    view: View<'_>,
    request: &IncrementalAlterConfigsRequest,
) -> (Vec<Record>, AlterConfigsResponse) {
    alter_each(view, &request.resources, request.validate_only, |before, operations| {
        let keys: FlatSet<&String> = operations.iter().map(|(key, _)| key).collect();
        if keys.len() != operations.len() {
            return Err(ErrorCode::InvalidRequest);
        }
        let mut after = before.clone();
        for (key, operation) in operations {
            match operation {
                ConfigChange::Set(value) => {
                    after.insert(key.clone(), value.clone());
                }
                ConfigChange::Delete => {
                    after.remove(key);
                }
                ConfigChange::Append(words) => {
                    let mut list = list_of(before, key)?;
                    for word in split(words) {
                        if !list.contains(&word) {
                            list.push(word);
                        }
                    }
                    after.insert(key.clone(), list.join(","));
                }
                ConfigChange::Subtract(words) => {
                    let gone = split(words);
                    let list: Vec<String> =
                        list_of(before, key)?.into_iter().filter(|word| !gone.contains(word)).collect();
                    after.insert(key.clone(), list.join(","));
                }
            }
        }
        Ok(after)
    })
}

/// Handles each resource of a request. `new_settings` computes its new settings from the current ones.
fn alter_each<T>(
    view: View<'_>,
    resources: &[(ConfigOwner, Vec<(String, T)>)],
    validate_only: bool,
    new_settings: impl Fn(&Settings, &[(String, T)]) -> Result<Settings, ErrorCode>,
) -> (Vec<Record>, AlterConfigsResponse) {
    let mut records = Vec::new();
    let mut answers = Vec::with_capacity(resources.len());
    for (resource, change) in resources {
        let once = resources.iter().filter(|(other, _)| other == resource).count() == 1;
        let keys = || change.iter().map(|(key, _)| key.as_str());
        let result = match resource {
            _ if !once => Err(ErrorCode::InvalidRequest),
            ConfigOwner::Topic(name) => alter_topic(view, name, |before| new_settings(before, change)),
            ConfigOwner::Broker(_) | ConfigOwner::AllBrokers if !keys().all(BrokerConfig::is_dynamic) => {
                Err(ErrorCode::InvalidRequest)
            }
            ConfigOwner::AllBrokers => {
                alter_cluster(view, keys().any(|key| key == min_insync::KEY), |before| {
                    new_settings(before, change)
                })
            }
            // With eligible leader replicas, all brokers must share one value.
            ConfigOwner::Broker(_) if view.keeps_eligible() && keys().any(|key| key == min_insync::KEY) => {
                Err(ErrorCode::InvalidConfig)
            }
            ConfigOwner::Broker(broker) if view.image.broker(*broker).is_none() => {
                Err(ErrorCode::BrokerIdNotRegistered)
            }
            ConfigOwner::Broker(_) | ConfigOwner::Group(_) => {
                let before = view.image.settings_of(resource).cloned().unwrap_or_default();
                new_settings(&before, change).and_then(|after| records_of(resource, &before, &after))
            }
        };
        answers.push((resource.clone(), result.map(|made| records.extend(made))));
    }
    if validate_only {
        records.clear();
    }
    (records, AlterConfigsResponse { resources: answers })
}

/// The records that give brokers or a group the settings `after`. As in Kafka, a value that is not valid is an
/// `InvalidRequest` for brokers, and an `InvalidConfig` for a group.
fn records_of(owner: &ConfigOwner, before: &Settings, after: &Settings) -> Result<Vec<Record>, ErrorCode> {
    let mut config = BrokerConfig::default();
    for (key, value) in after {
        let (of_broker, error) = match owner {
            ConfigOwner::Group(_) => (BrokerConfig::key_for_groups(key), ErrorCode::InvalidConfig),
            _ => (Some(key.as_str()), ErrorCode::InvalidRequest),
        };
        config.set(of_broker.ok_or(error)?, value).map_err(|_| error)?;
    }
    if !config.broken_orders().is_empty() || !config.keeps_share_limits() {
        return Err(ErrorCode::InvalidConfig);
    }
    let changed = after.keys().filter(|key| before.get(*key) != after.get(*key));
    let keys = changed.chain(before.keys().filter(|key| !after.contains_key(*key)));
    Ok(keys.map(|key| Record::Setting(owner.clone(), key.clone(), after.get(key).cloned())).collect())
}

/// Changes the settings of all brokers. `mentioned` is true if the request names `min.insync.replicas`.
///
/// Fails with `InvalidConfig` if the value is out of range, or if the request removes the value while
/// eligible leader replicas are enabled. These depend on a shared value.
fn alter_cluster(
    view: View<'_>,
    mentioned: bool,
    new_settings: impl FnOnce(&Settings) -> Result<Settings, ErrorCode>,
) -> Result<Vec<Record>, ErrorCode> {
    let now = view.image.cluster_min_insync_replicas().map(|value| value.to_string());
    let others = view.image.settings_of(&ConfigOwner::AllBrokers).cloned().unwrap_or_default();
    let mut before = others.clone();
    before.extend(now.clone().map(|value| (min_insync::KEY.into(), value)));
    let mut after = new_settings(&before)?;
    let minimum = after.remove(min_insync::KEY);
    check_config(&minimum.iter().map(|value| (min_insync::KEY.into(), value.clone())).collect::<Settings>())?;
    let mut records = records_of(&ConfigOwner::AllBrokers, &others, &after)?;
    // Kafka writes a record even if the value stays the same (KAFKA-14136).
    if !mentioned && minimum == now {
        return Ok(records);
    }
    // Brokers take a shared value for the sign of eligible leader replicas, unless the feature has a record.
    if !view.keeps_eligible() && view.image.feature(ELIGIBLE_LEADERS).is_none() {
        records.push(features::record(ELIGIBLE_LEADERS, 0));
    }
    let value = match minimum.and_then(|value| value.parse().ok()) {
        Some(value) => ClusterMinInsync::Value(value),
        None if view.keeps_eligible() => return Err(ErrorCode::InvalidConfig),
        None => ClusterMinInsync::Removed,
    };
    let topics = view.image.topics().map(|(id, _)| id);
    let forgotten = topics.flat_map(|topic| min_insync::forget_eligible(view, topic));
    records.extend(value.record().into_iter().chain(forgotten));
    Ok(records)
}

/// Changes the settings of a topic.
///
/// As in Kafka, wrong settings are noticed first, with `InvalidConfig`. Then it fails with `UnknownTopicOrPartition` if
/// there is no such topic. No topic can have the name if it fails with `InvalidTopic`, or with `InvalidRequest` for an
/// empty one.
fn alter_topic(
    view: View<'_>,
    name: &TopicName,
    new_settings: impl FnOnce(&Settings) -> Result<Settings, ErrorCode>,
) -> Result<Vec<Record>, ErrorCode> {
    let topic = view.image.topic_id(name).and_then(|id| Some((id, &view.image.topic(id)?.config)));
    let none = Settings::new();
    let after = new_settings(topic.map_or(&none, |(_, before)| before))?;
    if name.as_str().is_empty() {
        return Err(ErrorCode::InvalidRequest);
    }
    if !name.is_legal() {
        return Err(ErrorCode::InvalidTopic);
    }
    check_config(&after)?;
    let (id, before) = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let mut records = Vec::new();
    let mut state = |key: &String, value: Option<&String>| {
        records.push(Record::Config(ConfigRecord { topic: id, key: key.clone(), value: value.cloned() }));
    };
    for (key, value) in after.iter().filter(|(key, value)| before.get(*key) != Some(*value)) {
        state(key, Some(value));
    }
    // BUG(removed-topic-setting-stays, none: a mutant): writes only the settings that have a value.
    let removes = !view.museum.has(Bug::RemovedTopicSettingStays);
    for key in before.keys().filter(|key| removes && !after.contains_key(*key)) {
        state(key, None);
    }
    if before.get(min_insync::KEY) != after.get(min_insync::KEY) {
        records.extend(min_insync::forget_eligible(view, id));
    }
    Ok(records)
}

/// The effective settings of a topic whose own settings are `own`, in the order of their names. The defaults are those
/// that this controller knows: Kafka's, the cluster's, and its own.
pub(super) fn effective(view: View<'_>, own: &Settings) -> Vec<ConfigSynonym> {
    let cluster = view.image.cluster_min_insync_replicas();
    let defaults = TopicConfig {
        unclean_leader_election_enable: view.config.unclean_leader_election_enable,
        min_insync_replicas: cluster.unwrap_or(view.config.min_insync_replicas.get()),
        ..TopicConfig::default()
    };
    let setting = |key: &ConfigKey| {
        let (key, kafka) = (key.name, TopicConfig::default().get(key.name));
        let of_all =
            TopicConfig::broker_key(key).and_then(|key| view.image.setting(&ConfigOwner::AllBrokers, key));
        let (value, by) = match (own.get(key), defaults.get(key)) {
            (Some(value), _) => (Some(value.clone()), ConfigOrigin::Topic),
            (None, _) if of_all.is_some() => (of_all.cloned(), ConfigOrigin::AllBrokers),
            (None, value) if key == min_insync::KEY && cluster.is_some() => (value, ConfigOrigin::AllBrokers),
            (None, value) if value != kafka => (value, ConfigOrigin::Broker),
            (None, value) => (value, ConfigOrigin::Default),
        };
        ConfigSynonym { key, value: value.unwrap_or_default(), by }
    };
    let mut all: Vec<ConfigSynonym> = TopicConfig::KEYS.iter().map(setting).collect();
    all.sort_unstable_by_key(|it| it.key);
    all
}

/// The current words of a list setting. If it is not set, the words of its default. Fails with
/// `InvalidConfig` if the setting is not a list.
fn list_of(settings: &Settings, key: &str) -> Result<Vec<String>, ErrorCode> {
    let known = TopicConfig::KEYS.iter().find(|known| known.name == key || known.broker_key == Some(key));
    if known.is_none_or(|known| known.kind != ConfigType::List) {
        return Err(ErrorCode::InvalidConfig);
    }
    Ok(match settings.get(key) {
        Some(value) => split(value),
        None => split(&known.and_then(|it| TopicConfig::default().get(it.name)).unwrap_or_default()),
    })
}

fn split(words: &str) -> Vec<String> {
    words.split(',').map(|word| word.trim().to_string()).filter(|word| !word.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;
    use crate::{
        controller::{
            decide::ControllerTask,
            fixture::{Cluster, broker, set as nodes},
        },
        protocol::{Request, Response},
    };

    fn orders() -> ConfigOwner {
        ConfigOwner::Topic("orders".into())
    }

    fn answered(cluster: &mut Cluster, request: Request) -> Result<(), ErrorCode> {
        match cluster.ask(ControllerTask::Request(request)) {
            Some(Response::AlterConfigs(response) | Response::IncrementalAlterConfigs(response)) => {
                response.resources[0].1
            }
            other => panic!("expected a response about one configuration: {other:?}"),
        }
    }

    fn change(cluster: &mut Cluster, key: &str, operation: ConfigChange) -> Result<(), ErrorCode> {
        change_of(cluster, orders(), key, operation)
    }

    fn change_of(
        cluster: &mut Cluster,
        resource: ConfigOwner,
        key: &str,
        operation: ConfigChange,
    ) -> Result<(), ErrorCode> {
        let resources = vec![(resource, vec![(key.into(), operation)])];
        let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
        answered(cluster, Request::IncrementalAlterConfigs(request))
    }

    fn replace(cluster: &mut Cluster, settings: &[(&str, &str)]) -> Result<(), ErrorCode> {
        let settings = settings.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
        let request = AlterConfigsRequest { resources: vec![(orders(), settings)], validate_only: false };
        answered(cluster, Request::AlterConfigs(request))
    }

    fn settings(cluster: &Cluster) -> Vec<(&str, &str)> {
        let id = cluster.image.topic_id(&"orders".into()).expect("the topic exists");
        let config = &cluster.image.topic(id).expect("the topic exists").config;
        config.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect()
    }

    #[test]
    fn an_incremental_change_keeps_the_other_settings() {
        let mut cluster = Cluster::of(1);
        cluster.topic("orders", &[1], &[("retention.ms", "7")]);
        let to = |value: &str| ConfigChange::Set(value.into());
        assert_eq!(change(&mut cluster, "segment.bytes", to("4096")), Ok(()));
        assert_eq!(settings(&cluster), [("retention.ms", "7"), ("segment.bytes", "4096")]);
        // The same value again writes no record.
        assert_eq!(change(&mut cluster, "segment.bytes", to("4096")), Ok(()));
        assert!(cluster.records.is_empty());
        assert_eq!(change(&mut cluster, "retention.ms", ConfigChange::Delete), Ok(()));
        assert_eq!(settings(&cluster), [("segment.bytes", "4096")]);
    }

    #[test]
    fn append_and_subtract_start_from_the_default_list() {
        let mut cluster = Cluster::of(1);
        cluster.topic("orders", &[1], &[]);
        assert_eq!(
            change(&mut cluster, "cleanup.policy", ConfigChange::Append("compact,delete".into())),
            Ok(())
        );
        assert_eq!(settings(&cluster), [("cleanup.policy", "delete,compact")]);
        assert_eq!(change(&mut cluster, "cleanup.policy", ConfigChange::Subtract("delete".into())), Ok(()));
        assert_eq!(settings(&cluster), [("cleanup.policy", "compact")]);
        // Without any word the log keeps all records.
        assert_eq!(change(&mut cluster, "cleanup.policy", ConfigChange::Subtract("compact".into())), Ok(()));
        assert_eq!(settings(&cluster), [("cleanup.policy", "")]);
        let number = change(&mut cluster, "retention.ms", ConfigChange::Append("7".into()));
        assert_eq!(number, Err(ErrorCode::InvalidConfig));
    }

    #[test]
    fn alter_configs_removes_the_settings_that_it_does_not_name() {
        let mut cluster = Cluster::of(1);
        cluster.topic("orders", &[1], &[("retention.ms", "7"), ("segment.bytes", "4096")]);
        assert_eq!(replace(&mut cluster, &[("retention.ms", "8")]), Ok(()));
        assert_eq!(settings(&cluster), [("retention.ms", "8")]);
    }

    #[test]
    fn an_invalid_change_is_refused_and_changes_nothing() {
        let mut cluster = Cluster::of(1);
        cluster.topic("orders", &[1], &[("retention.ms", "7")]);
        for (key, value) in
            [("retention.ms", "soon"), ("retention.millis", "8"), ("min.insync.replicas", "0")]
        {
            let refused = change(&mut cluster, key, ConfigChange::Set(value.into()));
            assert_eq!(refused, Err(ErrorCode::InvalidConfig), "{key}");
        }
        let twice = replace(&mut cluster, &[("retention.ms", "8"), ("retention.ms", "9")]);
        assert_eq!(twice, Err(ErrorCode::InvalidRequest));
        let fixed = vec![("broker.rack".into(), "a".into())];
        let resources = vec![(ConfigOwner::Broker(broker(1)), fixed)];
        let request = AlterConfigsRequest { resources, validate_only: false };
        let own = answered(&mut cluster, Request::AlterConfigs(request));
        assert_eq!(own, Err(ErrorCode::InvalidRequest));
        for (topic, value, error) in [
            ("nowhere", "8", ErrorCode::UnknownTopicOrPartition),
            ("nowhere", "soon", ErrorCode::InvalidConfig),
            ("two words", "soon", ErrorCode::InvalidTopic),
            ("", "soon", ErrorCode::InvalidRequest),
        ] {
            let resources =
                vec![(ConfigOwner::Topic(topic.into()), vec![("retention.ms".into(), value.into())])];
            let request = AlterConfigsRequest { resources, validate_only: false };
            let refused = answered(&mut cluster, Request::AlterConfigs(request));
            assert_eq!(refused, Err(error), "{topic:?} {value}");
        }
        let dry = vec![(orders(), vec![("retention.ms".into(), "8".into())])];
        let request = AlterConfigsRequest { resources: dry, validate_only: true };
        assert_eq!(answered(&mut cluster, Request::AlterConfigs(request)), Ok(()));
        assert_eq!(settings(&cluster), [("retention.ms", "7")]);
    }

    /// KAFKA-16540: the eligible leader replicas were chosen by the old value.
    #[test]
    fn any_change_of_min_insync_replicas_forgets_the_eligible_replicas() {
        let set = |value: &str| ConfigChange::Set(value.into());
        for (operation, forgotten) in [
            (set("1"), true),
            (set("3"), true),
            (ConfigChange::Delete, true),
            // The value stays the same.
            (set("2"), false),
        ] {
            let mut cluster = Cluster::of(3);
            let partition = cluster.topic("orders", &[1, 2, 3], &[("min.insync.replicas", "2")]);
            cluster.expire(2);
            cluster.expire(3);
            assert_eq!(cluster.state(partition).elr, nodes(&[3]));
            assert_eq!(change(&mut cluster, "min.insync.replicas", operation.clone()), Ok(()));
            let state = cluster.state(partition);
            assert_eq!((&state.isr, state.elr.is_empty()), (&nodes(&[1]), forgotten), "{operation:?}");
            assert_eq!(change(&mut cluster, "retention.ms", set("7")), Ok(()));
            assert_eq!(cluster.state(partition).elr.is_empty(), forgotten);
        }
    }

    #[test]
    fn the_cluster_value_applies_to_topics_without_their_own() {
        let mut cluster = Cluster::of(3).set_min_isr(2);
        let partition = cluster.topic("orders", &[1, 2, 3], &[]);
        let own = cluster.topic("audit", &[1, 2, 3], &[("min.insync.replicas", "2")]);
        cluster.expire(2);
        cluster.expire(3);
        assert_eq!(cluster.state(partition).elr, nodes(&[3]));
        let set = ConfigChange::Set("1".into());
        assert_eq!(change_of(&mut cluster, ConfigOwner::AllBrokers, "min.insync.replicas", set), Ok(()));
        assert_eq!(cluster.image.cluster_min_insync_replicas(), Some(1));
        // As in Kafka, a change clears the eligible leader replicas of all topics.
        assert!(cluster.state(partition).elr.is_empty() && cluster.state(own).elr.is_empty());
        cluster.expire(1);
        assert_eq!(
            cluster.state(partition).elr,
            nodes(&[1]),
            "the last replica in sync always becomes eligible"
        );
    }

    #[test]
    fn the_cluster_value_stays_while_eligible_leader_replicas_are_enabled() {
        let key = "min.insync.replicas";
        let mut cluster = Cluster::of(1);
        let all = ConfigOwner::AllBrokers;
        for (resource, key, operation, refusal) in [
            (all.clone(), key, ConfigChange::Delete, ErrorCode::InvalidConfig),
            (all.clone(), key, ConfigChange::Set("0".into()), ErrorCode::InvalidConfig),
            (all.clone(), key, ConfigChange::Append("2".into()), ErrorCode::InvalidConfig),
            (all.clone(), "broker.rack", ConfigChange::Set("2".into()), ErrorCode::InvalidRequest),
            (ConfigOwner::Broker(broker(1)), key, ConfigChange::Set("2".into()), ErrorCode::InvalidConfig),
        ] {
            let refused = change_of(&mut cluster, resource.clone(), key, operation.clone());
            assert_eq!(refused, Err(refusal), "{resource:?} {key} {operation:?}");
            assert!(cluster.records.is_empty());
        }
        // AlterConfigs without the key would remove the value.
        let request =
            AlterConfigsRequest { resources: vec![(all.clone(), Vec::new())], validate_only: false };
        let refused = answered(&mut cluster, Request::AlterConfigs(request));
        assert_eq!(refused, Err(ErrorCode::InvalidConfig));

        cluster.config.eligible_leader_replicas_enable = false;
        assert_eq!(change_of(&mut cluster, all, key, ConfigChange::Delete), Ok(()));
        assert_eq!(cluster.image.cluster_min_insync_replicas(), None);
    }
}
