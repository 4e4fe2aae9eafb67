//! DescribeConfigs, key 32: returns the settings of topics and brokers. KIP-226.

use alloc::{string::String, vec::Vec};

use super::{DescribeConfigs, Exchange, needs};
use crate::{
    config::ConfigType,
    protocol::{
        ErrorCode,
        configs::{ConfigOwner, ConfigSynonym},
    },
};

/// Asks for settings.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeConfigsRequest {
    /// The resources, each with the wanted keys; `None` for all keys.
    pub resources: Vec<(ConfigOwner, Option<Vec<String>>)>,
}

/// One result for each resource, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeConfigsResponse {
    /// The settings, in the order of their documentation. Unknown keys are left out.
    pub resources: Vec<(ConfigOwner, Result<Vec<ConfigEntry>, ErrorCode>)>,
}

/// One setting.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ConfigEntry {
    /// Kafka's key.
    pub key: &'static str,
    /// The type of the value.
    pub kind: ConfigType,
    /// The meaning of the key.
    pub about: &'static str,
    /// Whether a change of the setting needs a restart of the broker.
    pub read_only: bool,
    /// Every place that sets this key, the effective one first (Kafka: `synonyms`). Never empty.
    pub said: Vec<ConfigSynonym>,
}

impl Exchange for DescribeConfigs {
    type Request = DescribeConfigsRequest;
    type Response = DescribeConfigsResponse;

    fn refused(request: &DescribeConfigsRequest, error: ErrorCode) -> DescribeConfigsResponse {
        let resources = request.resources.iter().map(|(owner, _)| (owner.clone(), Err(error)));
        DescribeConfigsResponse { resources: resources.collect() }
    }
}

needs! {
    DescribeConfigs(request, rights)
    each (it, _) in resources => resources: rights.owner(DescribeConfigs, it);
}
