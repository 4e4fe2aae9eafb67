//! AlterUserScramCredentials 51: sets and removes the passwords of SCRAM. KIP-554.

use alloc::{collections::BTreeSet, format, string::String, vec::Vec};

use super::{AlterUserScramCredentials, Exchange, Party, Route, needs};
use crate::{
    protocol::{
        ErrorCode,
        admin::{AdminCall, first_error},
    },
    security::{ScramCredential, ScramMechanism},
    units::UserName,
};

/// The change of one user's credential.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ScramChange {
    /// The user.
    pub user: UserName,
    /// The mechanism. `None` if the request has an unknown one.
    pub mechanism: Option<ScramMechanism>,
    /// The new credential. `None` removes the present one.
    pub credential: Option<ScramCredential>,
}

/// Changes credentials. A user may occur only once.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterUserScramCredentialsRequest {
    /// The changes: first the removals.
    pub changes: Vec<ScramChange>,
}

/// The response to [`AlterUserScramCredentialsRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterUserScramCredentialsResponse {
    /// One result for each user, in the order of their names.
    pub results: Vec<(UserName, Result<(), ErrorCode>)>,
}

impl AlterUserScramCredentialsRequest {
    /// The users that it names.
    pub fn users(&self) -> BTreeSet<&UserName> {
        self.changes.iter().map(|it| &it.user).collect()
    }
}

impl Exchange for AlterUserScramCredentials {
    type Request = AlterUserScramCredentialsRequest;
    type Response = AlterUserScramCredentialsResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(
        request: &AlterUserScramCredentialsRequest,
        error: ErrorCode,
    ) -> AlterUserScramCredentialsResponse {
        AlterUserScramCredentialsResponse {
            results: request.users().into_iter().map(|user| (user.clone(), Err(error))).collect(),
        }
    }

    fn refuse(response: &mut AlterUserScramCredentialsResponse, error: ErrorCode) {
        response.results.iter_mut().for_each(|(_, result)| *result = Err(error));
    }

    fn has(response: &AlterUserScramCredentialsResponse, error: ErrorCode) -> bool {
        response.results.iter().any(|(_, result)| *result == Err(error))
    }
}

needs! { AlterUserScramCredentials: Alter on the cluster }

impl AdminCall for AlterUserScramCredentials {
    fn in_words(request: &AlterUserScramCredentialsRequest) -> String {
        let word = |it: &ScramChange| {
            format!("{} the password of {}", if it.credential.is_some() { "set" } else { "remove" }, it.user)
        };
        request.changes.iter().map(word).collect::<Vec<_>>().join("; ")
    }

    fn result(response: &AlterUserScramCredentialsResponse) -> Result<(), ErrorCode> {
        first_error(response.results.iter().map(|(_, result)| result.as_ref().err().copied()))
    }
}
