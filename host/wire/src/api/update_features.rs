//! UpdateFeatures (API key 57, KIP-584).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    update_features_request::{FeatureUpdateKey, UpdateFeaturesRequestData},
    update_features_response::{UpdatableFeatureResult, UpdateFeaturesResponseData},
};
use trial_model::protocol::{
    Request,
    api::UpdateFeatures,
    features::{FeatureUpdate, UpdateFeaturesRequest, UpdateFeaturesResponse, UpgradeType},
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, inject},
};

impl_messages!(UpdateFeaturesRequestData, UpdateFeaturesResponseData);

/// The last version whose responses have a result for each feature. Later ones have one for the whole request.
const EACH: i16 = 1;

impl Codec for UpdateFeatures {
    type Node = Self;
    type RequestData = UpdateFeaturesRequestData;
    type ResponseData = UpdateFeaturesResponseData;

    const KEY: i16 = 57;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=2);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=2);
    const NEEDS_REQUEST: bool = true;

    /// Version 0 has a flag for downgrades, which Kafka's controllers ignore.
    fn read_request(
        data: UpdateFeaturesRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<UpdateFeaturesRequest, Instead<UpdateFeaturesResponseData>> {
        let update = |it: &FeatureUpdateKey| FeatureUpdate {
            feature: it.feature.as_str().to_owned(),
            level: it.max_version_level,
            upgrade_type: match it.upgrade_type {
                1 => UpgradeType::Upgrade,
                2 => UpgradeType::SafeDowngrade,
                3 => UpgradeType::UnsafeDowngrade,
                _ => UpgradeType::Unknown,
            },
        };
        Ok(UpdateFeaturesRequest {
            updates: data.feature_updates.iter().map(update).collect(),
            validate_only: data.validate_only,
            timeout: millis(data.timeout_ms),
        })
    }

    fn write_response(
        response: &UpdateFeaturesResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> UpdateFeaturesResponseData {
        let succeeded = match call.administrative.as_deref() {
            Some(Request::UpdateFeatures(it)) if call.version <= EACH && response.error.is_none() => {
                &it.updates[..]
            }
            _ => &[],
        };
        let result = |it: &FeatureUpdate| UpdatableFeatureResult {
            feature: string(&it.feature),
            // Kafka names the error even if there is none.
            error_message: Some(string("NONE")),
            ..Default::default()
        };
        UpdateFeaturesResponseData {
            error_code: code(response.error),
            error_message: match response.error {
                Some(error) if error.is_denial() => Some(string(&crate::messages::general(error))),
                _ => (!response.reason.is_empty()).then(|| string(&response.reason)),
            },
            results: succeeded.iter().map(result).collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &UpdateFeaturesRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> UpdateFeaturesRequestData {
        let update = |it: &FeatureUpdate| FeatureUpdateKey {
            feature: string(&it.feature),
            max_version_level: it.level,
            upgrade_type: match it.upgrade_type {
                UpgradeType::Unknown => 0,
                UpgradeType::Upgrade => 1,
                UpgradeType::SafeDowngrade => 2,
                UpgradeType::UnsafeDowngrade => 3,
            },
            ..Default::default()
        };
        UpdateFeaturesRequestData {
            timeout_ms: millis_number(request.timeout),
            feature_updates: request.updates.iter().map(update).collect(),
            validate_only: request.validate_only,
            ..Default::default()
        }
    }

    fn read_response(
        data: UpdateFeaturesResponseData,
        _: &mut Call,
    ) -> Result<UpdateFeaturesResponse, FrameError> {
        Ok(UpdateFeaturesResponse {
            error: error(data.error_code),
            reason: data.error_message.as_ref().map_or(String::new(), |text| text.as_str().to_owned()),
        })
    }

    /// The type of the upgrade since 1 (KIP-778).
    fn carrying(_: &UpdateFeaturesRequest) -> RangeInclusive<i16> {
        since(1)
    }

    fn inject(data: &mut UpdateFeaturesResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(UpdateFeaturesRequest, UpdateFeaturesResponse)> {
        use crate::tests::samples::*;

        let request = UpdateFeaturesRequest {
            updates: vec![
                update("transaction.version", 2, UpgradeType::Upgrade),
                update("metadata.version", -1, UpgradeType::SafeDowngrade),
                update("group.version", 0, UpgradeType::UnsafeDowngrade),
            ],
            validate_only: true,
            timeout: MS(9_000),
        };
        let response = UpdateFeaturesResponse {
            error: Some(ErrorCode::InvalidUpdateVersion),
            reason: "it has level 2".into(),
        };
        let upgrade = UpdateFeaturesRequest {
            updates: vec![update("transaction.version", 2, UpgradeType::Upgrade)],
            validate_only: false,
            ..request
        };
        vec![(request.clone(), response.clone()), (upgrade, response)]
    }
}
