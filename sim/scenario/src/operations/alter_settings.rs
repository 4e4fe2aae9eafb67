//! `alter_brokers` and `alter_group`: change settings of running brokers (KIP-226) and of a consumer group (KIP-848).

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    protocol::{admin::AdminRequest, configs::ConfigOwner},
    units::NodeId,
};

use super::{
    ClusterChange, Mistake, Operation, Part, Parts,
    fields::{SettingChanges, altering, no_change},
    kind,
};

/// Changes settings of brokers while they run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AlterBrokers {
    /// The number of one broker. Default: all brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broker: Option<u32>,
    /// The settings to change. `null` removes a setting, so that the former value applies again.
    pub config: SettingChanges,
}

/// Changes settings of a consumer group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AlterGroup {
    /// Name of the group.
    pub group: String,
    /// The settings to change. `null` removes a setting, so that the former value applies again.
    pub config: SettingChanges,
}

impl Operation for kind::AlterBrokers {
    type Fields = AlterBrokers;

    fn request(it: &AlterBrokers) -> AdminRequest {
        altering(
            it.broker.map_or(ConfigOwner::AllBrokers, |nth| ConfigOwner::Broker(NodeId::broker(nth))),
            &it.config,
        )
    }

    fn parts(it: &mut AlterBrokers) -> Parts<'_> {
        it.broker.iter_mut().map(|broker| ("broker", Part::Broker(broker))).collect()
    }

    fn change(it: &AlterBrokers) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::BrokerSettings(&it.config))
    }

    fn mistake(it: &AlterBrokers) -> Option<Mistake> {
        no_change(&it.config)
    }
}

impl Operation for kind::AlterGroup {
    type Fields = AlterGroup;

    fn request(it: &AlterGroup) -> AdminRequest {
        altering(ConfigOwner::Group(it.group.as_str().into()), &it.config)
    }

    fn parts(it: &mut AlterGroup) -> Parts<'_> {
        vec![("group", Part::Group(&mut it.group))]
    }

    fn change(it: &AlterGroup) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::GroupSettings(&it.config))
    }

    fn mistake(it: &AlterGroup) -> Option<Mistake> {
        no_change(&it.config)
    }
}
