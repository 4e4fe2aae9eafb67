//! AlterUserScramCredentials (API key 51, KIP-554).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    alter_user_scram_credentials_request::{
        AlterUserScramCredentialsRequestData, ScramCredentialDeletion, ScramCredentialUpsertion,
    },
    alter_user_scram_credentials_response::{
        AlterUserScramCredentialsResponseData, AlterUserScramCredentialsResult,
    },
};
use trial_model::{
    protocol::security::ScramChange,
    protocol::{
        api::AlterUserScramCredentials,
        security::{AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse},
    },
    security::{ScramCredential, ScramMechanism},
    units::UserName,
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::{error_of, result, string, text},
    frame::{FrameError, impl_messages},
    messages::general,
    refusal::{InjectedError, inject},
};

impl_messages!(AlterUserScramCredentialsRequestData, AlterUserScramCredentialsResponseData);

impl Codec for AlterUserScramCredentials {
    type Node = Self;
    type RequestData = AlterUserScramCredentialsRequestData;
    type ResponseData = AlterUserScramCredentialsResponseData;

    const KEY: i16 = 51;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=0);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=0);

    fn read_request(
        data: AlterUserScramCredentialsRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<AlterUserScramCredentialsRequest, Instead<AlterUserScramCredentialsResponseData>> {
        let change = |name, mechanism, credential| ScramChange {
            user: UserName(text(name)),
            mechanism: ScramMechanism::from_code(mechanism),
            credential,
        };
        let removed = data.deletions.iter().map(|it| change(&it.name, it.mechanism, None));
        let set = data.upsertions.iter().map(|it| {
            let (salt, salted_password) = (it.salt.to_vec(), it.salted_password.to_vec());
            change(
                &it.name,
                it.mechanism,
                Some(ScramCredential { salt, salted_password, iterations: it.iterations }),
            )
        });
        Ok(AlterUserScramCredentialsRequest { changes: removed.chain(set).collect() })
    }

    fn write_response(
        response: &AlterUserScramCredentialsResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> AlterUserScramCredentialsResponseData {
        let results = response.results.iter().map(|(user, result)| AlterUserScramCredentialsResult {
            user: string(user.as_str()),
            error_code: error_of(result),
            error_message: result.err().map(|error| string(&general(error))),
            ..Default::default()
        });
        AlterUserScramCredentialsResponseData { results: results.collect(), ..Default::default() }
    }

    fn write_request(
        request: &AlterUserScramCredentialsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> AlterUserScramCredentialsRequestData {
        let mut data = AlterUserScramCredentialsRequestData::default();
        for change in &request.changes {
            let (name, mechanism) = (string(change.user.as_str()), change.mechanism.map_or(0, |it| it as i8));
            match change.credential.clone() {
                None => {
                    data.deletions.push(ScramCredentialDeletion { name, mechanism, ..Default::default() })
                }
                Some(it) => data.upsertions.push(ScramCredentialUpsertion {
                    name,
                    mechanism,
                    iterations: it.iterations,
                    salt: it.salt.into(),
                    salted_password: it.salted_password.into(),
                    ..Default::default()
                }),
            }
        }
        data
    }

    fn read_response(
        data: AlterUserScramCredentialsResponseData,
        _: &mut Call,
    ) -> Result<AlterUserScramCredentialsResponse, FrameError> {
        let results = data.results.iter().map(|it| (UserName(text(&it.user)), result(it.error_code, ())));
        Ok(AlterUserScramCredentialsResponse { results: results.collect() })
    }

    fn inject(data: &mut AlterUserScramCredentialsResponseData, error: &InjectedError) {
        inject!(error, data: results [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse)> {
        let removed = ScramChange { user: "ann".into(), mechanism: None, credential: None };
        let (mechanism, credential) = (Some(ScramMechanism::Sha256), Some(ScramCredential::of(2)));
        let changes = vec![removed, ScramChange { user: "bob".into(), mechanism, credential }];
        let results = vec![
            ("ann".into(), Err(trial_model::protocol::ErrorCode::UnsupportedSaslMechanism)),
            ("bob".into(), Ok(())),
        ];
        vec![(AlterUserScramCredentialsRequest { changes }, AlterUserScramCredentialsResponse { results })]
    }
}
