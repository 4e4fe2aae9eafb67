//! DescribeConfigs, for admin clients that ask controllers instead of brokers (KIP-919).
//!
//! Every controller can describe topics, groups, the cluster-wide settings, and itself.

use alloc::{string::ToString, vec::Vec};

use super::{configs, decide::View, min_insync};
use crate::{
    config::{BrokerConfig, ConfigKey, ControllerConfig, TopicConfig},
    protocol::{
        ErrorCode, TopicName,
        configs::{
            ConfigEntry, ConfigOrigin, ConfigOwner, ConfigSynonym, DescribeConfigsRequest,
            DescribeConfigsResponse,
        },
    },
    units::NodeId,
};

/// Answers DescribeConfigs as the controller `own`, according to the metadata that it has applied.
///
/// Refuses an unknown topic with `UnknownTopicOrPartition`, and with `InvalidTopic` if no topic can have its name.
/// Refuses another node with `InvalidRequest`: only that node knows its own configuration.
pub(super) fn describe(
    view: View<'_>,
    own: NodeId,
    request: &DescribeConfigsRequest,
) -> DescribeConfigsResponse {
    let each = request.resources.iter().map(|(resource, keys)| {
        let wanted =
            |entry: &ConfigEntry| keys.as_ref().is_none_or(|keys| keys.iter().any(|it| it == entry.key));
        let settings = match resource {
            ConfigOwner::Topic(name) => of_topic(view, name),
            ConfigOwner::Broker(node) if *node == own => Ok(of_controller(view.config)),
            ConfigOwner::Broker(_) => Err(ErrorCode::InvalidRequest),
            ConfigOwner::AllBrokers => Ok(of_cluster(view)),
            ConfigOwner::Group(_) => Ok(of_group(view, resource)),
        };
        (resource.clone(), settings.map(|all| all.into_iter().filter(wanted).collect()))
    });
    DescribeConfigsResponse { resources: each.collect() }
}

fn of_topic(view: View<'_>, name: &TopicName) -> Result<Vec<ConfigEntry>, ErrorCode> {
    let unknown = if name.is_legal() { ErrorCode::UnknownTopicOrPartition } else { ErrorCode::InvalidTopic };
    let topic = view.image.topic_id(name).and_then(|id| view.image.topic(id)).ok_or(unknown)?;
    let effective = configs::effective(view, &topic.config);
    let entry = |said: ConfigSynonym| {
        let key = TopicConfig::KEYS.iter().find(|key| key.name == said.key)?;
        Some(entry(key, false, [said].into()))
    };
    Ok(effective.into_iter().filter_map(entry).collect())
}

fn of_controller(config: &ControllerConfig) -> Vec<ConfigEntry> {
    let kafka = ControllerConfig::default();
    let describe = |key: &ConfigKey| {
        let default = kafka.get(key.name);
        let own = config.get(key.name).filter(|own| Some(own) != default.as_ref());
        let said = [(own, ConfigOrigin::Broker), (default, ConfigOrigin::Default)];
        let said = said
            .into_iter()
            .filter_map(|(value, by)| Some(ConfigSynonym { key: key.name, value: value?, by }));
        entry(key, true, said.collect())
    };
    ControllerConfig::KEYS.iter().map(describe).collect()
}

/// The settings that the metadata log holds for all brokers.
fn of_cluster(view: View<'_>) -> Vec<ConfigEntry> {
    let set = |key: &ConfigKey| {
        let value = match key.name {
            min_insync::KEY => view.image.cluster_min_insync_replicas()?.to_string(),
            name => view.image.setting(&ConfigOwner::AllBrokers, name)?.clone(),
        };
        Some(entry(key, false, [ConfigSynonym { key: key.name, value, by: ConfigOrigin::AllBrokers }].into()))
    };
    BrokerConfig::KEYS.iter().filter_map(set).collect()
}

/// The group's own settings, and Kafka's defaults: a controller does not know those of the brokers.
fn of_group(view: View<'_>, group: &ConfigOwner) -> Vec<ConfigEntry> {
    let kafka = BrokerConfig::default();
    let describe = |key: &ConfigKey| {
        let name = BrokerConfig::group_key(key.name)?;
        let (value, by) = match view.image.setting(group, name) {
            Some(own) => (own.clone(), ConfigOrigin::Group),
            None => (kafka.get(key.name)?, ConfigOrigin::Default),
        };
        Some(ConfigEntry { key: name, ..entry(key, false, [ConfigSynonym { key: name, value, by }].into()) })
    };
    BrokerConfig::KEYS.iter().filter_map(describe).collect()
}

fn entry(key: &ConfigKey, read_only: bool, said: Vec<ConfigSynonym>) -> ConfigEntry {
    ConfigEntry { key: key.name, kind: key.kind, about: key.about, read_only, said }
}

#[cfg(test)]
mod tests {
    use alloc::{string::String, vec};

    use super::*;
    use crate::{controller::fixture::Cluster, museum::Museum};

    /// The value of a key, and its origin.
    fn described(
        cluster: &Cluster,
        of: ConfigOwner,
        key: &str,
    ) -> Result<Option<(String, ConfigOrigin)>, ErrorCode> {
        let view = View { image: &cluster.image, config: &cluster.config, museum: Museum::CLOSED };
        let request = DescribeConfigsRequest { resources: vec![(of, Some(vec![key.into()]))] };
        let mut response = describe(view, NodeId::controller(1), &request);
        let (_, settings) = response.resources.remove(0);
        Ok(settings?.pop().map(|setting| (setting.said[0].value.clone(), setting.said[0].by)))
    }

    #[test]
    fn a_controller_describes_topics_and_itself() {
        let mut cluster = Cluster::of(1);
        cluster.config.broker_session_timeout_ms = core::time::Duration::from_secs(6);
        cluster.topic("orders", &[1], &[("retention.ms", "7")]);
        let own = ConfigOwner::Broker(NodeId::controller(1));
        let orders = ConfigOwner::Topic("orders".into());
        let value = |value: &str, by| Ok(Some((value.into(), by)));
        for (of, key, expected) in [
            (orders.clone(), "retention.ms", value("7", ConfigOrigin::Topic)),
            (orders, "segment.ms", value("604800000", ConfigOrigin::Default)),
            (own.clone(), "broker.session.timeout.ms", value("6000", ConfigOrigin::Broker)),
            (own, "controller.quorum.fetch.timeout.ms", value("2000", ConfigOrigin::Default)),
            (ConfigOwner::Broker(NodeId::controller(2)), "", Err(ErrorCode::InvalidRequest)),
            (ConfigOwner::Topic("nothing".into()), "", Err(ErrorCode::UnknownTopicOrPartition)),
            (ConfigOwner::AllBrokers, "min.insync.replicas", value("1", ConfigOrigin::AllBrokers)),
            (ConfigOwner::AllBrokers, "log.retention.ms", Ok(None)),
            (
                ConfigOwner::Group("g".into()),
                "consumer.session.timeout.ms",
                value("45000", ConfigOrigin::Default),
            ),
        ] {
            assert_eq!(described(&cluster, of, key), expected, "{key}");
        }
    }
}
