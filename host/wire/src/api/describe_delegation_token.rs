//! DescribeDelegationToken (API key 41). There are no such tokens, so it is refused, as by a listener of Kafka without
//! authentication. The node does not see the request.

use std::{convert::Infallible, ops::RangeInclusive};

use kacrab_protocol::generated::{
    describe_delegation_token_request::DescribeDelegationTokenRequestData,
    describe_delegation_token_response::DescribeDelegationTokenResponseData,
};

use super::{Caller, Codec, Instead, Nothing};
use crate::{
    call::Call,
    frame::impl_messages,
    refusal::{InjectedError, inject},
};

impl_messages!(DescribeDelegationTokenRequestData, DescribeDelegationTokenResponseData);

/// `DELEGATION_TOKEN_REQUEST_NOT_ALLOWED`.
const NOT_ALLOWED: i16 = 64;

pub(crate) enum DescribeDelegationToken {}

impl Codec for DescribeDelegationToken {
    type Node = Nothing;
    type RequestData = DescribeDelegationTokenRequestData;
    type ResponseData = DescribeDelegationTokenResponseData;

    const KEY: i16 = 41;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=3);

    fn read_request(
        _: DescribeDelegationTokenRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<Infallible, Instead<DescribeDelegationTokenResponseData>> {
        Err(Instead::Answer(DescribeDelegationTokenResponseData {
            error_code: NOT_ALLOWED,
            ..Default::default()
        }))
    }

    fn inject(data: &mut DescribeDelegationTokenResponseData, error: &InjectedError) {
        inject!(error, data: error_code);
    }
}
