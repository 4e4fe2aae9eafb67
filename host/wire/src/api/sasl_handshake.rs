//! SaslHandshake (API key 17). It is refused, as by a listener of Kafka without SASL. A listener with SASL
//! reads it by `sasl.rs` instead. The node does not see the request.

use std::{convert::Infallible, ops::RangeInclusive};

use kacrab_protocol::generated::{
    sasl_handshake_request::SaslHandshakeRequestData, sasl_handshake_response::SaslHandshakeResponseData,
};

use super::{Caller, Codec, Instead, Nothing};
use crate::{
    call::Call,
    frame::impl_messages,
    refusal::{InjectedError, inject},
    security::NO_SASL,
};

impl_messages!(SaslHandshakeRequestData, SaslHandshakeResponseData without throttle time);

pub(crate) enum SaslHandshake {}

impl Codec for SaslHandshake {
    type Node = Nothing;
    type RequestData = SaslHandshakeRequestData;
    type ResponseData = SaslHandshakeResponseData;

    const KEY: i16 = 17;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=1);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=1);

    fn read_request(
        _: SaslHandshakeRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<Infallible, Instead<SaslHandshakeResponseData>> {
        Err(Instead::Answer(SaslHandshakeResponseData { error_code: NO_SASL, ..Default::default() }))
    }

    fn inject(data: &mut SaslHandshakeResponseData, error: &InjectedError) {
        inject!(error, data: error_code);
    }
}
