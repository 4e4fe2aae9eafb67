//! UpdateFeatures, key 57: changes the levels of features. KIP-584.

use alloc::{format, string::String, vec::Vec};
use core::time::Duration;

use super::{Exchange, Party, Route, UpdateFeatures, needs};
use crate::protocol::{ErrorCode, admin::AdminCall};
use crate::{config::MetadataVersion, protocol::features::METADATA_VERSION};

/// In which direction the level of a feature may change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum UpgradeType {
    /// Up.
    Upgrade,
    /// Down, if no metadata is lost.
    SafeDowngrade,
    /// Down, even if metadata is lost.
    UnsafeDowngrade,
    /// A value that Kafka does not know. It is always refused.
    Unknown,
}

/// The new level of a feature.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FeatureUpdate {
    /// The name.
    pub feature: String,
    /// The level.
    pub level: i16,
    /// Whether it may be lower or higher than the present one.
    pub upgrade_type: UpgradeType,
}

/// Changes the levels of features: of all, or of none.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct UpdateFeaturesRequest {
    /// The new levels. If a feature is named twice, the last one counts.
    pub updates: Vec<FeatureUpdate>,
    /// Whether to check the request only.
    pub validate_only: bool,
    /// How long the client waits.
    pub timeout: Duration,
}

/// The response to UpdateFeatures.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct UpdateFeaturesResponse {
    /// Why nothing was changed: `InvalidUpdateVersion` if a feature cannot get its new level.
    pub error: Option<ErrorCode>,
    /// The same as a sentence for people. May be empty.
    pub reason: String,
}

impl UpdateFeaturesResponse {
    /// Refuses the request without a further reason.
    pub fn refused(error: ErrorCode) -> UpdateFeaturesResponse {
        UpdateFeaturesResponse { error: Some(error), reason: String::new() }
    }
}

impl Exchange for UpdateFeatures {
    type Request = UpdateFeaturesRequest;
    type Response = UpdateFeaturesResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(_: &UpdateFeaturesRequest, error: ErrorCode) -> UpdateFeaturesResponse {
        UpdateFeaturesResponse::refused(error)
    }

    fn refuse(response: &mut UpdateFeaturesResponse, error: ErrorCode) {
        *response = UpdateFeaturesResponse::refused(error);
    }

    fn has(response: &UpdateFeaturesResponse, error: ErrorCode) -> bool {
        response.error == Some(error)
    }
}

needs! { UpdateFeatures: Alter on the cluster }

impl AdminCall for UpdateFeatures {
    fn in_words(request: &UpdateFeaturesRequest) -> String {
        let change = |update: &FeatureUpdate| {
            let verb = if update.upgrade_type == UpgradeType::Upgrade { "upgrade" } else { "downgrade" };
            match (update.feature.as_str(), u16::try_from(update.level)) {
                (METADATA_VERSION, Ok(level)) => {
                    format!("{verb} {METADATA_VERSION} to {}", MetadataVersion(level))
                }
                (feature, _) => format!("{verb} {feature} to {}", update.level),
            }
        };
        request.updates.iter().map(change).collect::<Vec<_>>().join(", ")
    }

    fn result(response: &UpdateFeaturesResponse) -> Result<(), ErrorCode> {
        response.error.map_or(Ok(()), Err)
    }
}
