//! UnregisterBroker (API key 64, KIP-631).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    unregister_broker_request::UnregisterBrokerRequestData,
    unregister_broker_response::UnregisterBrokerResponseData,
};
use trial_model::protocol::api::{UnregisterBroker, unregister_broker::*};
use trial_model::units::NodeId;

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    messages,
    refusal::{InjectedError, inject},
};

impl_messages!(UnregisterBrokerRequestData, UnregisterBrokerResponseData);

impl Codec for UnregisterBroker {
    type Node = Self;
    type RequestData = UnregisterBrokerRequestData;
    type ResponseData = UnregisterBrokerResponseData;

    const KEY: i16 = 64;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=0);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=0);

    fn read_request(
        data: UnregisterBrokerRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<UnregisterBrokerRequest, Instead<UnregisterBrokerResponseData>> {
        Ok(UnregisterBrokerRequest { broker: NodeId(data.broker_id as u32) })
    }

    fn write_response(
        response: &UnregisterBrokerResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> UnregisterBrokerResponseData {
        UnregisterBrokerResponseData {
            error_code: code(response.error),
            error_message: response.error.map(|error| string(&messages::general(error))),
            ..Default::default()
        }
    }

    fn write_request(
        request: &UnregisterBrokerRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> UnregisterBrokerRequestData {
        UnregisterBrokerRequestData { broker_id: request.broker.0 as i32, ..Default::default() }
    }

    fn read_response(
        data: UnregisterBrokerResponseData,
        _: &mut Call,
    ) -> Result<UnregisterBrokerResponse, FrameError> {
        Ok(UnregisterBrokerResponse { error: error(data.error_code) })
    }

    fn inject(data: &mut UnregisterBrokerResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(UnregisterBrokerRequest, UnregisterBrokerResponse)> {
        use crate::tests::samples::*;
        vec![(UnregisterBrokerRequest { broker: B1 }, UnregisterBrokerResponse { error: None })]
    }
}
