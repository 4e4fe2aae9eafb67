//! What DescribeConfigs, AlterConfigs and IncrementalAlterConfigs share.
//!
//! Nodes have the settings of topics, brokers and groups. Invalid resources are refused before the request reaches the
//! node.

pub(crate) mod constant;
pub(crate) mod served;

use kacrab_protocol::KafkaString;
use trial_model::{
    config::{BrokerConfig, ConfigKey, ConfigType, TopicConfig},
    protocol::{
        ErrorCode, TopicName,
        configs::{ConfigOrigin, ConfigOwner},
    },
    security::{Operation, ResourceType},
    units::GroupId,
};

use crate::{
    call::{Call, Echo, RefusedResource},
    convert::*,
    frame::FrameError,
    messages, permissions,
};

/// Kafka's `ConfigResource.Type`.
pub(crate) const TOPIC: i8 = 2;

pub(crate) const BROKER: i8 = 4;

pub(crate) const GROUP: i8 = 32;

/// Why a resource is refused.
pub(crate) type Reason = &'static str;

pub(crate) const NULL_VALUE: Reason = "a setting without a value";
const INVALID_BROKER: Reason = "a broker's name is its number";

pub(crate) fn resource(kind: i8, name: &KafkaString) -> Result<ConfigOwner, Reason> {
    match kind {
        TOPIC => Ok(ConfigOwner::Topic(TopicName(text(name)))),
        BROKER if name.as_str().is_empty() => Ok(ConfigOwner::AllBrokers),
        BROKER => {
            let number = name.as_str().parse().ok().and_then(node);
            number.map(ConfigOwner::Broker).ok_or(INVALID_BROKER)
        }
        GROUP if name.as_str().is_empty() => Err("a group's name cannot be empty"),
        GROUP => Ok(ConfigOwner::Group(GroupId(text(name)))),
        _ => Err("only topics, brokers and groups have settings here"),
    }
}

pub(crate) fn write_resource(resource: &ConfigOwner) -> (i8, KafkaString) {
    match resource {
        ConfigOwner::Topic(name) => (TOPIC, string(name.as_str())),
        ConfigOwner::Broker(id) => (BROKER, string(&id.0.to_string())),
        ConfigOwner::AllBrokers => (BROKER, KafkaString::default()),
        ConfigOwner::Group(id) => (GROUP, string(id.as_str())),
    }
}

/// The valid resources of a request, and those that are refused with a reason.
pub(crate) struct CheckedResources<T> {
    pub(crate) accepted: Vec<(ConfigOwner, T)>,
    pub(crate) refused: Vec<RefusedResource>,
}

pub(crate) fn check<T>(
    each: impl Iterator<Item = (i8, KafkaString, Result<T, Reason>)>,
) -> CheckedResources<T> {
    let mut checked = CheckedResources { accepted: Vec::new(), refused: Vec::new() };
    for (kind, name, what) in each {
        match resource(kind, &name).and_then(|resource| Ok((resource, what?))) {
            Ok(resource) => checked.accepted.push(resource),
            Err(why) => checked.refused.push(RefusedResource { kind, name, why: why.into() }),
        }
    }
    checked
}

pub(crate) fn refused(call: &Call) -> &[RefusedResource] {
    match &call.echo {
        Echo::Configs { refused, .. } => refused,
        _ => &[],
    }
}

/// The error code and the message if the client lacks a permission on a resource that the node is not asked about.
pub(crate) fn denial(
    kind: i8,
    name: &KafkaString,
    operation: Operation,
    call: &Call,
) -> Option<(i16, Option<KafkaString>)> {
    let error = match kind {
        TOPIC => permissions::denial(call, operation, ResourceType::Topic, name),
        GROUP => permissions::denial(call, operation, ResourceType::Group, name),
        BROKER | constant::LOGGERS | constant::CLIENT_METRICS => permissions::cluster_denial(call, operation),
        _ => None,
    }?;
    Some((error.code(), Some(string(&messages::general(error)))))
}

impl RefusedResource {
    /// The error code and the message for an invalid change. Kafka's broker finds some mistakes before it forwards the
    /// request to the controller, which authorizes it.
    pub(crate) fn error_of_change(&self, call: &Call) -> (i16, Option<KafkaString>) {
        let is_forwarded = ![NULL_VALUE, INVALID_BROKER].contains(&self.why.as_str());
        let denied = denial(self.kind, &self.name, Operation::AlterConfigs, call).filter(|_| is_forwarded);
        denied.unwrap_or_else(|| (ErrorCode::InvalidRequest.code(), Some(string(&self.why))))
    }
}

pub(crate) fn message<T>(
    owner: &ConfigOwner,
    result: &Result<T, ErrorCode>,
    call: &Call,
) -> Option<KafkaString> {
    let error = *result.as_ref().err()?;
    Some(string(&messages::of_settings(owner, error, call.administrative.as_deref())))
}

pub(crate) fn source_number(source: ConfigOrigin) -> i8 {
    match source {
        ConfigOrigin::Topic => 1,
        ConfigOrigin::RunningBroker => 2,
        ConfigOrigin::AllBrokers => 3,
        ConfigOrigin::Broker => 4,
        ConfigOrigin::Default => 5,
        ConfigOrigin::Group => 8,
    }
}

pub(crate) fn source(number: i8) -> Result<ConfigOrigin, FrameError> {
    match number {
        1 => Ok(ConfigOrigin::Topic),
        2 => Ok(ConfigOrigin::RunningBroker),
        3 => Ok(ConfigOrigin::AllBrokers),
        4 => Ok(ConfigOrigin::Broker),
        5 => Ok(ConfigOrigin::Default),
        8 => Ok(ConfigOrigin::Group),
        _ => Err(FrameError::Malformed),
    }
}

pub(crate) fn kind_number(kind: ConfigType) -> i8 {
    match kind {
        ConfigType::Boolean => 1,
        ConfigType::String => 2,
        ConfigType::Int => 3,
        ConfigType::Short => 4,
        ConfigType::Long => 5,
        ConfigType::Double => 6,
        ConfigType::List => 7,
    }
}

/// The setting of this name. Nodes report only settings that they know.
pub(crate) fn known(name: &KafkaString) -> Result<(&'static str, &'static ConfigKey), FrameError> {
    let keys = TopicConfig::KEYS.iter().chain(BrokerConfig::KEYS).map(|key| (key.name, key));
    let of_groups =
        BrokerConfig::KEYS.iter().filter_map(|key| Some((BrokerConfig::group_key(key.name)?, key)));
    keys.chain(of_groups).find(|(known, _)| *known == name.as_str()).ok_or(FrameError::Malformed)
}

/// The part of a request for changes that the response repeats.
pub(crate) fn changing(refused: Vec<RefusedResource>) -> Echo {
    Echo::Configs { synonyms: false, documentation: false, refused, constant: Vec::new() }
}

pub(crate) fn read_resource_result(
    kind: i8,
    name: &KafkaString,
    error: i16,
) -> Result<(ConfigOwner, Result<(), ErrorCode>), FrameError> {
    Ok((resource(kind, name).map_err(|_| FrameError::Malformed)?, result(error, ())))
}
