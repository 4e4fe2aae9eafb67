//! DescribeUserScramCredentials (API key 50, KIP-554).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    describe_user_scram_credentials_request::{
        DescribeUserScramCredentialsRequestData, UserName as AskedUser,
    },
    describe_user_scram_credentials_response::{
        CredentialInfo, DescribeUserScramCredentialsResponseData, DescribeUserScramCredentialsResult,
    },
};
use trial_model::{
    protocol::{
        api::DescribeUserScramCredentials,
        security::{DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse},
    },
    security::ScramMechanism,
    units::UserName,
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::{code, error, error_of, result, string, text},
    frame::{FrameError, impl_messages},
    messages::general,
    refusal::{InjectedError, inject},
};

impl_messages!(DescribeUserScramCredentialsRequestData, DescribeUserScramCredentialsResponseData);

impl Codec for DescribeUserScramCredentials {
    type Node = Self;
    type RequestData = DescribeUserScramCredentialsRequestData;
    type ResponseData = DescribeUserScramCredentialsResponseData;

    const KEY: i16 = 50;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=0);

    fn read_request(
        data: DescribeUserScramCredentialsRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<DescribeUserScramCredentialsRequest, Instead<DescribeUserScramCredentialsResponseData>> {
        Ok(DescribeUserScramCredentialsRequest {
            users: data.users.iter().flatten().map(|it| UserName(text(&it.name))).collect(),
        })
    }

    fn write_response(
        response: &DescribeUserScramCredentialsResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> DescribeUserScramCredentialsResponseData {
        let info = |(mechanism, iterations): &(ScramMechanism, i32)| CredentialInfo {
            mechanism: *mechanism as i8,
            iterations: *iterations,
            ..Default::default()
        };
        let results = response.users.iter().map(|(user, found)| DescribeUserScramCredentialsResult {
            user: string(user.as_str()),
            error_code: error_of(found),
            error_message: found.as_ref().err().copied().map(|error| string(&general(error))),
            credential_infos: found.iter().flatten().map(info).collect(),
            ..Default::default()
        });
        DescribeUserScramCredentialsResponseData {
            error_code: code(response.error),
            error_message: response.error.map(|error| string(&general(error))),
            results: results.collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &DescribeUserScramCredentialsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> DescribeUserScramCredentialsRequestData {
        let users =
            request.users.iter().map(|it| AskedUser { name: string(it.as_str()), ..Default::default() });
        DescribeUserScramCredentialsRequestData { users: Some(users.collect()), ..Default::default() }
    }

    fn read_response(
        data: DescribeUserScramCredentialsResponseData,
        _: &mut Call,
    ) -> Result<DescribeUserScramCredentialsResponse, FrameError> {
        let info = |it: &CredentialInfo| Some((ScramMechanism::from_code(it.mechanism)?, it.iterations));
        let users = data.results.iter().map(|it| {
            (
                UserName(text(&it.user)),
                result(it.error_code, it.credential_infos.iter().filter_map(info).collect()),
            )
        });
        Ok(DescribeUserScramCredentialsResponse { error: error(data.error_code), users: users.collect() })
    }

    fn inject(data: &mut DescribeUserScramCredentialsResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message results [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse)> {
        let unknown = Err(trial_model::protocol::ErrorCode::ResourceNotFound);
        let users = vec![("ann".into(), Ok(vec![(ScramMechanism::Sha512, 8_192)])), ("bob".into(), unknown)];
        vec![(
            DescribeUserScramCredentialsRequest { users: vec!["ann".into(), "bob".into()] },
            DescribeUserScramCredentialsResponse { error: None, users },
        )]
    }
}
