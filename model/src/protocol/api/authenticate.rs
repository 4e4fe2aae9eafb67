//! The steps of TLS and SASL on a simulated connection. Each takes one round trip. They have no frames.

use alloc::boxed::Box;
use core::time::Duration;

use super::{Authenticate, Exchange, Party, Route, needs};
use crate::{
    protocol::ErrorCode,
    security::{AuthFailure, Certificate, Mechanism, PasswordVersion, ScramCredential},
    time::Timestamp,
    units::UserName,
};

/// A step of the client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AuthenticateRequest {
    /// TLS begins.
    Hello,
    /// The client has accepted the server's certificate, and shows its own.
    Certificate(Option<Box<Certificate>>),
    /// SASL begins, or begins again (KIP-368). Kafka: SaslHandshake.
    Mechanism(Mechanism),
    /// The first message of SCRAM.
    ScramUser(UserName),
    /// The last message of SCRAM: whether the client knows the password of the credential.
    ScramProof(bool),
    /// PLAIN.
    Password(UserName, PasswordVersion),
    /// OAUTHBEARER: a token with its end.
    Token(UserName, Timestamp),
}

/// The answer of the server.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AuthenticateResponse {
    /// The server's certificate.
    Certificate(Box<Certificate>),
    /// The next step may follow.
    Continue,
    /// The credential that the server has for the user of SCRAM.
    Challenge(ScramCredential),
    /// The client is authenticated, for so long or for ever.
    Accepted(Option<Duration>),
    /// The client is refused, and the connection ends.
    Refused(Box<AuthFailure>),
}

impl Exchange for Authenticate {
    type Request = AuthenticateRequest;
    type Response = AuthenticateResponse;

    const ROUTES: &'static [Route] = &[(Party::Clients, Party::Brokers), (Party::Servers, Party::Servers)];
    const HAS_FRAMES: bool = false;

    fn refused(_: &AuthenticateRequest, _: ErrorCode) -> AuthenticateResponse {
        AuthenticateResponse::Refused(Box::new(AuthFailure::WrongProtocol))
    }
}

needs! { Authenticate: nothing }
