//! ApiVersions (API key 18, KIP-35, KIP-511): the supported APIs and the levels of features.
//!
//! The node answers with the levels of the features and with its version of Kafka. The APIs follow from that.

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    api_versions_request::ApiVersionsRequestData,
    api_versions_response::{ApiVersion, ApiVersionsResponseData, FinalizedFeatureKey, SupportedFeatureKey},
};
use trial_model::protocol::{
    ErrorCode, Exchange, Unhashed,
    api::ApiVersions,
    features::{ApiVersionsRequest, ApiVersionsResponse, FEATURES, FeatureLevels, TRANSACTION_VERSION},
    transactions::TransactionVersion,
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::{offset_number, some_offset, string},
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, PLACEHOLDER, Refused, Refusing, inject},
    releases,
    versions::{Listener, SupportedApi, supported},
};

impl_messages!(ApiVersionsRequestData, ApiVersionsResponseData);

/// `UNSUPPORTED_VERSION`.
const UNSUPPORTED: i16 = 35;
/// The first version that lists supported features whose lowest level is 0. Some clients that use earlier versions
/// cannot parse them (KAFKA-17492).
const LISTS_LEVEL_ZERO: i16 = 4;
/// Since version 3 a request has the name and version of the client's software (KIP-511).
const SOFTWARE: i16 = 3;

impl Codec for ApiVersions {
    type Node = Self;
    type RequestData = ApiVersionsRequestData;
    type ResponseData = ApiVersionsResponseData;

    const KEY: i16 = 18;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=4);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=4);

    /// Refuses a request with an invalid software name, as Kafka does.
    fn read_request(
        request: ApiVersionsRequestData,
        call: &mut Call,
        Caller { listener, .. }: Caller<'_>,
    ) -> Result<ApiVersionsRequest, Instead<ApiVersionsResponseData>> {
        call.echo = Echo::Listener(listener);
        let software = [&request.client_software_name, &request.client_software_version];
        if call.version >= SOFTWARE && !software.iter().all(|word| is_software(word.as_str())) {
            let error_code = ErrorCode::InvalidRequest.code();
            return Err(Instead::Answer(ApiVersionsResponseData { error_code, ..Default::default() }));
        }
        Ok(ApiVersionsRequest)
    }

    /// Adds the APIs of the listener that was asked.
    fn write_response(
        response: &ApiVersionsResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> ApiVersionsResponseData {
        let listener = match &call.echo {
            Echo::Listener(listener) => *listener,
            _ => Listener::Broker,
        };
        let release = *response.release;
        let listed =
            releases::supported_features(release).filter(|it| it.1 > 0 || call.version >= LISTS_LEVEL_ZERO);
        let supported_feature = |(name, min_version, max_version)| SupportedFeatureKey {
            name: string(name),
            min_version,
            max_version,
            ..Default::default()
        };
        let levels = response.levels.iter().map(|(feature, level)| match feature.name {
            TRANSACTION_VERSION => (feature.name, response.transaction_version.level().into()),
            name => (name, level as i16),
        });
        // Features of level 0 are left out.
        let enabled = levels.filter(|(_, level)| *level > 0);
        let finalized = |(name, level): (&str, i16)| FinalizedFeatureKey {
            name: string(name),
            min_version_level: level,
            max_version_level: level,
            ..Default::default()
        };
        ApiVersionsResponseData {
            api_keys: supported(listener)
                .iter()
                .map(|api| api_version(&api.in_release(release)))
                .filter(|it| it.min_version <= it.max_version)
                .collect(),
            supported_features: listed.map(supported_feature).collect(),
            finalized_features_epoch: offset_number(response.epoch),
            finalized_features: enabled.map(finalized).collect(),
            ..Default::default()
        }
    }

    fn write_request(_: &ApiVersionsRequest, _: &mut Call, _: &ClusterBook) -> ApiVersionsRequestData {
        request()
    }

    fn read_response(data: ApiVersionsResponseData, _: &mut Call) -> Result<ApiVersionsResponse, FrameError> {
        let finalized = |name: &str| data.finalized_features.iter().find(|it| it.name.as_str() == name);
        let level = |name: &str| finalized(name).map_or(0, |it| it.max_version_level);
        let levels = FEATURES
            .map(|it| if it.name == TRANSACTION_VERSION { it.highest } else { level(it.name) as u16 });
        Ok(ApiVersionsResponse {
            epoch: some_offset(data.finalized_features_epoch),
            transaction_version: TransactionVersion::from_level(level(TRANSACTION_VERSION).into())
                .unwrap_or_default(),
            levels: Unhashed(FeatureLevels(levels)),
            release: Unhashed(releases::release(
                data.supported_features.iter().map(|it| (it.name.as_str(), it.max_version)),
            )),
        })
    }

    /// Levels of features since 3 (KIP-584).
    fn carrying(_: &ApiVersionsRequest) -> RangeInclusive<i16> {
        since(3)
    }

    /// The model's response has no error, so Kafka's gets it in every field.
    fn refuse(
        request: &ApiVersionsRequest,
        _: &Refusing<'_>,
    ) -> Option<Refused<ApiVersionsRequest, ApiVersionsResponse>> {
        let response = ApiVersions::refused(request, PLACEHOLDER);
        Some(Refused { response, rest: None, everywhere: true })
    }

    fn inject(data: &mut ApiVersionsResponseData, error: &InjectedError) {
        inject!(error, data: error_code);
    }

    #[cfg(test)]
    fn samples() -> Vec<(ApiVersionsRequest, ApiVersionsResponse)> {
        use crate::tests::samples::*;

        let request = ApiVersionsRequest;
        let response = ApiVersionsResponse {
            epoch: Some(Offset(44)),
            transaction_version: V2,
            levels: Unhashed(FeatureLevels([0, 1, 1, 25, 1, 0, 2])),
            release: Unhashed(trial_model::config::Release::V4_1),
        };
        // Versions without features are tried with the last sample. They cannot tell an older release.
        let newest = ApiVersionsResponse { release: Unhashed::default(), ..response };
        vec![(request, response), (ApiVersionsRequest, newest)]
    }
}

/// The request, with the name and version of this software.
pub(crate) fn request() -> ApiVersionsRequestData {
    ApiVersionsRequestData {
        client_software_name: string("trial"),
        client_software_version: string(env!("CARGO_PKG_VERSION")),
        ..Default::default()
    }
}

/// Whether a word consists of letters, digits, `-` and `.`, and begins and ends with a letter or a digit.
fn is_software(word: &str) -> bool {
    let ends = [word.chars().next(), word.chars().next_back()];
    ends.iter().all(|end| end.is_some_and(|end| end.is_ascii_alphanumeric()))
        && word.chars().all(|it| it.is_ascii_alphanumeric() || matches!(it, '-' | '.'))
}

fn api_version(api: &SupportedApi) -> ApiVersion {
    ApiVersion { api_key: api.key, min_version: api.shown, max_version: api.last_shown, ..Default::default() }
}

/// The response to an unsupported version of ApiVersions. It is written in version 0 and lists the supported versions
/// of this API.
pub(crate) fn unsupported(listener: Listener) -> ApiVersionsResponseData {
    let own = supported(listener).iter().filter(|api| api.key == ApiVersions::KEY);
    ApiVersionsResponseData {
        error_code: UNSUPPORTED,
        api_keys: own.map(api_version).collect(),
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn software_has_a_name_of_letters_and_digits() {
        for word in ["librdkafka", "2.16.1", "a", "apache-kafka-java"] {
            assert!(is_software(word), "{word}");
        }
        for word in ["", "-", "kafka-", ".1", "two words", "caf\u{e9}"] {
            assert!(!is_software(word), "{word}");
        }
    }
}
