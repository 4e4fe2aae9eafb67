//! Finds the principal of a connection to a secure listener. No request reaches the node before it is known.

use std::{
    net::SocketAddr,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use bytes::Bytes;
use tokio::time::Instant;
use trial_model::{
    security::Peer,
    time::Timestamp,
    units::{Principal, UserName},
};
use trial_secure::{Claim, Decision, Received, SaslServer, Security};

use crate::net::{connection::Server, streams::Opener};

/// The authentication of one connection.
pub(crate) struct Authentication {
    security: Arc<Security>,
    opener: Opener,
    /// Present for a client of a listener with SASL.
    sasl: Option<SaslServer>,
    /// When its session ends (KIP-368).
    ends: Option<Instant>,
    address: SocketAddr,
}

/// What becomes of a frame.
pub(crate) enum Checked {
    /// It is served.
    Serve,
    /// This is its answer.
    Answer(Bytes),
    /// The connection ends for this reason, after this answer if there is one.
    Refuse(Option<Bytes>, String),
}

impl Authentication {
    pub(crate) fn new(security: Arc<Security>, opener: Opener, address: SocketAddr) -> Authentication {
        let sasl = security.sasl().filter(|_| matches!(opener, Opener::Client(_)));
        Authentication { security, opener, sasl, ends: None, address }
    }

    /// Whether the connection is one of this cluster's own.
    pub(crate) fn is_of_node(&self) -> bool {
        matches!(self.opener, Opener::Node)
    }

    /// The user of a client, once it is known.
    pub(crate) fn user(&self) -> Option<&UserName> {
        match (&self.opener, &self.sasl) {
            (Opener::Node, _) => None,
            (_, Some(sasl)) => sasl.user(),
            (Opener::Client(user), None) => Some(user),
        }
    }

    /// The principal of the connection, once it is known.
    pub(crate) fn peer(&self) -> Option<Peer> {
        let principal =
            if self.is_of_node() { Principal::INTERNAL.into() } else { Principal::of(self.user()?) };
        Some(Peer { principal, host: self.address.ip().to_canonical().to_string().as_str().into() })
    }

    /// The largest frame that may come next, if that is less than usual.
    pub(crate) fn largest_frame(&self) -> Option<usize> {
        let is_unknown = self.sasl.as_ref().is_some_and(|it| it.user().is_none());
        is_unknown.then_some(self.security.access.config.sasl_server_max_receive_size as usize)
    }

    /// Takes the next frame. A refusal is returned only after `connection.failed.authentication.delay.ms`.
    pub(crate) async fn check(&mut self, frame: &Bytes, server: &Server) -> Checked {
        let Some(sasl) = &mut self.sasl else { return Checked::Serve };
        let mut received = sasl.receive(frame);
        loop {
            received = match received {
                Received::Serve if self.ends.is_some_and(|end| end <= Instant::now()) => {
                    return Checked::Refuse(
                        None,
                        "its session is over, and it has not authenticated again".into(),
                    );
                }
                Received::Serve => return Checked::Serve,
                Received::Send(frame) => return Checked::Answer(frame),
                Received::Close(frame, why) => {
                    tokio::time::sleep(self.security.failure_delay()).await;
                    return Checked::Refuse(frame, why);
                }
                Received::Claim(claim) => {
                    let credential = match &claim {
                        Claim::ScramUser(user, hash) => server.view.scram_credential(user, *hash).await,
                        _ => None,
                    };
                    let decision = self.security.decide(claim, credential, wall_clock());
                    if let Decision::Accepted(lifetime) = decision {
                        self.ends = lifetime.and_then(|it: Duration| Instant::now().checked_add(it));
                    }
                    sasl.decided(decision)
                }
            };
        }
    }
}

fn wall_clock() -> Timestamp {
    Timestamp(SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |it| it.as_millis() as i64))
}
