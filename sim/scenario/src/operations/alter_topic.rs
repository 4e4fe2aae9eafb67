//! `alter_topic`: changes settings of a topic.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::protocol::{admin::AdminRequest, configs::ConfigOwner};

use super::{
    ClusterChange, Mistake, Operation, Part, Parts,
    fields::{SettingChanges, altering, no_change},
    kind,
};

/// Changes settings of a topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AlterTopic {
    /// Name of the topic.
    pub topic: String,
    /// The settings to change. `null` removes a setting, so that the default applies again.
    pub config: SettingChanges,
}

impl Operation for kind::AlterTopic {
    type Fields = AlterTopic;

    fn request(it: &AlterTopic) -> AdminRequest {
        altering(ConfigOwner::Topic(it.topic.as_str().into()), &it.config)
    }

    fn parts(it: &mut AlterTopic) -> Parts<'_> {
        vec![("topic", Part::Topic(&mut it.topic))]
    }

    fn change(it: &AlterTopic) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::TopicSettings(&it.topic, &it.config))
    }

    fn mistake(it: &AlterTopic) -> Option<Mistake> {
        no_change(&it.config)
    }
}
