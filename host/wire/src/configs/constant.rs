//! Settings that are always the same, so that no node is asked for them.
//!
//! The loggers of a broker cannot be set here. There is no client telemetry, so a subscription to clients' metrics
//! (KIP-714) has Kafka's defaults.

use kacrab_protocol::{
    KafkaString,
    generated::{
        describe_configs_request::DescribeConfigsResource,
        describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult},
    },
};
use trial_model::{config::ConfigType, protocol::configs::ConfigOrigin};

use super::{kind_number, source_number};
use crate::convert::node;

/// Kafka's `ConfigResource.Type`.
pub(crate) const LOGGERS: i8 = 8;
pub(crate) const CLIENT_METRICS: i8 = 16;

/// Whether the resource is one of these.
pub(crate) fn is_constant(resource: &DescribeConfigsResource) -> bool {
    match resource.resource_type {
        LOGGERS => resource.resource_name.as_str().parse().ok().and_then(node).is_some(),
        CLIENT_METRICS => !resource.resource_name.as_str().is_empty(),
        _ => false,
    }
}

/// The settings that the request asks for.
pub(crate) fn describe(resource: &DescribeConfigsResource) -> DescribeConfigsResult {
    let of_metrics = [
        ("interval.ms", "300000", ConfigType::Int),
        ("match", "", ConfigType::List),
        ("metrics", "", ConfigType::List),
    ];
    let chosen = resource.configuration_keys.as_ref().filter(|keys| !keys.is_empty());
    let settings = of_metrics.into_iter().filter(|(name, ..)| {
        resource.resource_type == CLIENT_METRICS
            && chosen.is_none_or(|keys| keys.iter().any(|key| key.as_str() == *name))
    });
    let setting = |(name, value, kind)| DescribeConfigsResourceResult {
        name: KafkaString::from_static(name),
        value: Some(KafkaString::from_static(value)),
        read_only: true,
        config_source: source_number(ConfigOrigin::Default),
        config_type: kind_number(kind),
        ..Default::default()
    };
    DescribeConfigsResult {
        resource_type: resource.resource_type,
        resource_name: resource.resource_name.clone(),
        configs: settings.map(setting).collect(),
        ..Default::default()
    }
}
