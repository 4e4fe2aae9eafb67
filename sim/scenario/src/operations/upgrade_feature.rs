//! `upgrade_feature`: raises the level of a feature.

use trial_model::protocol::{admin::AdminRequest, features::UpgradeType};

use super::{ClusterChange, FeatureLevel, Mistake, Operation, Parts, kind};

impl Operation for kind::UpgradeFeature {
    type Fields = FeatureLevel;

    fn request(it: &FeatureLevel) -> AdminRequest {
        it.request(UpgradeType::Upgrade)
    }

    fn parts(_: &mut FeatureLevel) -> Parts<'_> {
        Vec::new()
    }

    fn change(it: &FeatureLevel) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::Feature(&it.feature))
    }

    fn mistake(it: &FeatureLevel) -> Option<Mistake> {
        it.mistake()
    }
}
