//! DescribeUserScramCredentials 50: which users have passwords for SCRAM. KIP-554.

use alloc::vec::Vec;

use super::{DescribeUserScramCredentials, Exchange, needs};
use crate::{protocol::ErrorCode, security::ScramMechanism, units::UserName};

/// Asks about users.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeUserScramCredentialsRequest {
    /// The users. Empty for all.
    pub users: Vec<UserName>,
}

/// The mechanisms of a user, each with its iterations.
pub type ScramMechanisms = Vec<(ScramMechanism, i32)>;

/// The response to [`DescribeUserScramCredentialsRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeUserScramCredentialsResponse {
    /// The error of the whole request.
    pub error: Option<ErrorCode>,
    /// One result for each user.
    pub users: Vec<(UserName, Result<ScramMechanisms, ErrorCode>)>,
}

impl Exchange for DescribeUserScramCredentials {
    type Request = DescribeUserScramCredentialsRequest;
    type Response = DescribeUserScramCredentialsResponse;

    fn refused(request: &Self::Request, error: ErrorCode) -> Self::Response {
        // Kafka has a result without a name for each user.
        let users = request.users.iter().map(|_| ("".into(), Err(error))).collect();
        DescribeUserScramCredentialsResponse { error: Some(error), users }
    }
}

needs! { DescribeUserScramCredentials: Describe on the cluster }
