//! Fields that several actions share.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    config::{ConfigValue, FirstMetadataVersion, MetadataVersion},
    protocol::{
        admin::{AdminRequest, REQUEST_TIMEOUT},
        configs::{ConfigChange, ConfigOwner, IncrementalAlterConfigsRequest},
        features::{
            FEATURES, Feature, FeatureUpdate, KRAFT_VERSION, METADATA_VERSION, UpdateFeaturesRequest,
            UpgradeType,
        },
    },
};

use super::Mistake;
use crate::names::Setting;

/// A topic, by name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OfTopic {
    /// Name of the topic.
    pub topic: String,
}

/// Keys with their new values. `None` removes a setting.
pub type SettingChanges = BTreeMap<String, Option<Setting>>;

/// The request that changes settings.
pub(super) fn altering(owner: ConfigOwner, config: &SettingChanges) -> AdminRequest {
    let change = |(key, value): (&String, &Option<Setting>)| {
        (key.clone(), value.as_ref().map_or(ConfigChange::Delete, |it| ConfigChange::Set(it.0.clone())))
    };
    AdminRequest::IncrementalAlterConfigs(IncrementalAlterConfigsRequest {
        resources: vec![(owner, config.iter().map(change).collect())],
        validate_only: false,
    })
}

pub(super) fn no_change(config: &SettingChanges) -> Option<Mistake> {
    config.is_empty().then(|| Mistake {
        key: "config",
        title: "it changes no setting".into(),
        label: "expected at least one setting".into(),
        unknown: None,
    })
}

/// The new level of a feature.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FeatureLevel {
    /// Name of the feature, such as `"metadata.version"`.
    pub feature: String,
    /// The level: a number, or for `metadata.version` a version such as `"4.3"` or `"4.0-IV1"`.
    pub level: Setting,
}

impl FeatureLevel {
    /// The level as a number, if the feature has it.
    fn number(&self) -> Option<u16> {
        let feature = Feature::named(&self.feature)?;
        let named = MetadataVersion::named(&self.level.0).filter(|_| feature.name == METADATA_VERSION);
        let level = named.map(|it| it.0).or_else(|| self.level.0.parse().ok());
        level.filter(|level| (feature.lowest..=feature.highest).contains(level))
    }

    /// The request that changes the level in this direction.
    pub(super) fn request(&self, upgrade_type: UpgradeType) -> AdminRequest {
        let level = self.number().map_or(-1, u16::cast_signed);
        AdminRequest::UpdateFeatures(UpdateFeaturesRequest {
            updates: vec![FeatureUpdate { feature: self.feature.clone(), level, upgrade_type }],
            validate_only: false,
            timeout: REQUEST_TIMEOUT,
        })
    }

    /// A feature that no cluster has or that cannot change, or a level that it cannot have.
    pub(super) fn mistake(&self) -> Option<Mistake> {
        let name = &self.feature;
        let Some(feature) = Feature::named(name) else {
            return Some(Mistake {
                key: "feature",
                title: format!("there is no feature `{name}`"),
                label: "unknown feature".into(),
                unknown: Some((name.clone(), FEATURES.iter().map(|known| known.name).collect())),
            });
        };
        let no_level = |label: String| ("level", format!("`{name}` has no level {}", self.level.0), label);
        let (key, title, label) = match feature.name {
            KRAFT_VERSION => {
                let label = "set `controller.quorum.initial.controllers` instead".into();
                ("feature", format!("`{name}` keeps its level while a cluster runs"), label)
            }
            _ if self.number().is_some() => return None,
            METADATA_VERSION => no_level(format!("expected {}", FirstMetadataVersion::expects(0, 0))),
            _ => no_level(format!("expected {} to {}", feature.lowest, feature.highest)),
        };
        Some(Mistake { key, title, label, unknown: None })
    }
}
