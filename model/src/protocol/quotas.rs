//! What requests, records and events say about quotas: their kinds, their entities, and throttled responses.

use alloc::{format, string::String, sync::Arc};
use core::{
    fmt,
    hash::{Hash, Hasher},
    time::Duration,
};

use serde::{Deserialize, Serialize};

pub use super::api::{alter_client_quotas::*, describe_client_quotas::*};
use super::{Request, Response, arc_str};
use crate::security::Peer;

/// What a quota limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum QuotaKind {
    /// The bytes of Produce requests to one broker (KIP-13). A limit counts bytes a second.
    ProducerByteRate,
    /// The bytes of Fetch responses from one broker (KIP-13). A limit counts bytes a second.
    ConsumerByteRate,
    /// The time of one broker's threads (KIP-124). A limit counts millionths of a percent of one thread.
    RequestPercentage,
    /// The partitions that are created and deleted (KIP-599). A limit counts millionths of a partition a second.
    ControllerMutationRate,
}

/// The parts of one in a limit that may have a fraction.
pub const MILLION: u64 = 1_000_000;

impl QuotaKind {
    /// All kinds.
    pub const ALL: [QuotaKind; 4] = [
        QuotaKind::ProducerByteRate,
        QuotaKind::ConsumerByteRate,
        QuotaKind::RequestPercentage,
        QuotaKind::ControllerMutationRate,
    ];

    /// Kafka's key: `producer_byte_rate`.
    pub const fn key(self) -> &'static str {
        match self {
            QuotaKind::ProducerByteRate => "producer_byte_rate",
            QuotaKind::ConsumerByteRate => "consumer_byte_rate",
            QuotaKind::RequestPercentage => "request_percentage",
            QuotaKind::ControllerMutationRate => "controller_mutation_rate",
        }
    }

    /// The kind with this key.
    pub fn of_key(key: &str) -> Option<QuotaKind> {
        QuotaKind::ALL.into_iter().find(|kind| kind.key() == key)
    }

    /// The limit that stands for the value 1 of Kafka's key.
    pub const fn one(self) -> u64 {
        match self {
            QuotaKind::ProducerByteRate | QuotaKind::ConsumerByteRate => 1,
            QuotaKind::RequestPercentage | QuotaKind::ControllerMutationRate => MILLION,
        }
    }

    /// What a limit allows in a second, in the unit in which use is counted: bytes, nanoseconds, or millionths of a
    /// partition.
    pub fn per_second(self, limit: u64) -> u128 {
        u128::from(limit) * if self == QuotaKind::RequestPercentage { 10 } else { 1 }
    }

    /// A limit as Kafka's tools write it: `request_percentage=0.5`.
    pub fn with(self, limit: u64) -> String {
        let (whole, fraction) = (limit / self.one(), limit % self.one());
        let fraction = format!(".{fraction:06}");
        format!("{}={whole}{}", self.key(), fraction.trim_end_matches(['0', '.']))
    }
}

/// The user or the client id of a [`QuotaEntity`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EntityName {
    /// Each one that has no quota under its own name.
    Default,
    /// This one.
    Named(#[serde(with = "arc_str")] Arc<str>),
}

impl EntityName {
    /// How Kafka writes [`EntityName::Default`].
    pub const DEFAULT: &str = "<default>";
}

impl fmt::Display for EntityName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EntityName::Default => f.write_str(EntityName::DEFAULT),
            EntityName::Named(name) => write!(f, "{}", name.escape_debug()),
        }
    }
}

/// The entity that a quota applies to: a user, a client id, or both.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct QuotaEntity {
    /// The user. `None` if clients of all users count together.
    pub user: Option<EntityName>,
    /// The client id. `None` if all clients of the user count together.
    pub client_id: Option<EntityName>,
}

/// `user alice, client-id <default>`.
impl fmt::Display for QuotaEntity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.user, &self.client_id) {
            (Some(user), Some(id)) => write!(f, "user {user}, client-id {id}"),
            (Some(user), None) => write!(f, "user {user}"),
            (None, Some(id)) => write!(f, "client-id {id}"),
            (None, None) => f.write_str("no client"),
        }
    }
}

/// The sender of a request, as quotas see it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Requester {
    /// The user that the connection is authenticated as.
    pub user: Arc<str>,
    /// The `client.id`.
    pub client_id: Arc<str>,
    /// False if the version of the request is older than `ThrottlingQuotaExceeded`. Partitions are then created and
    /// deleted above the quota, too, and the client only waits.
    pub may_be_refused: bool,
}

impl Requester {
    /// The user of a connection without authentication.
    pub const ANONYMOUS: &str = "ANONYMOUS";

    /// A client of today.
    pub fn new(user: &str, client_id: &str) -> Requester {
        Requester { user: user.into(), client_id: client_id.into(), may_be_refused: true }
    }
}

/// A request that a broker forwards, with what the controller must know of its client. Kafka: an Envelope request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Forwarded {
    /// The client, if it has a `controller_mutation_rate`.
    pub client: Option<Requester>,
    /// Its request.
    pub request: Request,
    /// Its principal, if the cluster has an authorizer.
    pub peer: Option<Peer>,
}

/// Only the fields that are set count, so that a run without an authorizer keeps its digest.
impl Hash for Forwarded {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Forwarded { client, request, peer } = self;
        client.iter().for_each(|it| it.hash(state));
        request.hash(state);
        peer.iter().for_each(|it| it.hash(state));
    }
}

/// A response whose `throttle_time_ms` is not zero (KIP-219).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Throttled {
    /// For how long the client should send nothing on this connection. Whole milliseconds.
    pub time: Duration,
    /// The rest of the response.
    pub response: Response,
}

impl Response {
    /// The response with a throttle time. Zero leaves it as it is.
    #[must_use]
    pub fn throttled(self, time: Duration) -> Response {
        if time.is_zero() { self } else { Response::Throttled(Throttled { time, response: self }.into()) }
    }

    /// The throttle time, and the response without it.
    #[inline]
    pub fn without_throttle(self) -> (Duration, Response) {
        match self {
            Response::Throttled(it) => (it.time, it.response),
            response => (Duration::ZERO, response),
        }
    }

    /// Like [`without_throttle`](Response::without_throttle), by reference.
    #[inline]
    pub fn throttle_and_rest(&self) -> (Duration, &Response) {
        match self {
            Response::Throttled(it) => (it.time, &it.response),
            response => (Duration::ZERO, response),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_is_written_as_in_kafkas_tools() {
        assert_eq!(QuotaKind::ProducerByteRate.with(1_000), "producer_byte_rate=1000");
        assert_eq!(QuotaKind::RequestPercentage.with(500_000), "request_percentage=0.5");
        assert_eq!(QuotaKind::ControllerMutationRate.with(20 * MILLION), "controller_mutation_rate=20");
    }
}
