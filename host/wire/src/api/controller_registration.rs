//! ControllerRegistration (API key 70, KIP-919).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    controller_registration_request::{ControllerRegistrationRequestData, Feature},
    controller_registration_response::ControllerRegistrationResponseData,
};
use trial_model::protocol::api::{ControllerRegistration, controller_registration::*};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    releases,
};

impl_messages!(ControllerRegistrationRequestData, ControllerRegistrationResponseData);

impl Codec for ControllerRegistration {
    type Node = Self;
    type RequestData = ControllerRegistrationRequestData;
    type ResponseData = ControllerRegistrationResponseData;

    const KEY: i16 = 70;
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=0);

    fn read_request(
        data: ControllerRegistrationRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<ControllerRegistrationRequest, Instead<ControllerRegistrationResponseData>> {
        let release =
            releases::release(data.features.iter().map(|it| (it.name.as_str(), it.max_supported_version)));
        Ok(ControllerRegistrationRequest { controller: some_node(data.controller_id)?, release })
    }

    fn write_response(
        response: &ControllerRegistrationResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> ControllerRegistrationResponseData {
        ControllerRegistrationResponseData { error_code: code(response.error), ..Default::default() }
    }

    fn write_request(
        request: &ControllerRegistrationRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> ControllerRegistrationRequestData {
        let feature = |(name, min_supported_version, max_supported_version)| Feature {
            name: string(name),
            min_supported_version,
            max_supported_version,
            ..Default::default()
        };
        let features = releases::supported_features(request.release).map(feature).collect();
        ControllerRegistrationRequestData {
            controller_id: request.controller.0 as i32,
            features,
            ..Default::default()
        }
    }

    fn read_response(
        data: ControllerRegistrationResponseData,
        _: &mut Call,
    ) -> Result<ControllerRegistrationResponse, FrameError> {
        Ok(ControllerRegistrationResponse { error: error(data.error_code) })
    }

    #[cfg(test)]
    fn samples() -> Vec<(ControllerRegistrationRequest, ControllerRegistrationResponse)> {
        use crate::tests::samples::*;
        vec![(
            ControllerRegistrationRequest { controller: C1, release: trial_model::config::Release::V4_0 },
            ControllerRegistrationResponse { error: None },
        )]
    }
}
