//! SaslAuthenticate (API key 36). It is refused, as by Kafka outside of an authentication. During one, a listener
//! reads it by `sasl.rs` instead. The node does not see the request.

use std::{convert::Infallible, ops::RangeInclusive};

use kacrab_protocol::generated::{
    sasl_authenticate_request::SaslAuthenticateRequestData,
    sasl_authenticate_response::SaslAuthenticateResponseData,
};

use super::{Caller, Codec, Instead, Nothing};
use crate::{
    call::Call,
    convert::string,
    frame::impl_messages,
    refusal::{InjectedError, inject},
    security::NO_SASL,
};

impl_messages!(SaslAuthenticateRequestData, SaslAuthenticateResponseData without throttle time);

pub(crate) enum SaslAuthenticate {}

impl Codec for SaslAuthenticate {
    type Node = Nothing;
    type RequestData = SaslAuthenticateRequestData;
    type ResponseData = SaslAuthenticateResponseData;

    const KEY: i16 = 36;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=2);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=2);

    fn read_request(
        _: SaslAuthenticateRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<Infallible, Instead<SaslAuthenticateResponseData>> {
        let why = "The listener has no SASL, or the client is authenticated already.";
        Err(Instead::Answer(SaslAuthenticateResponseData {
            error_code: NO_SASL,
            error_message: Some(string(why)),
            ..Default::default()
        }))
    }

    fn inject(data: &mut SaslAuthenticateResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }
}
