//! Follows a loop of a client from one failed attempt to the next, to see whether it ever pauses.
//!
//! Suppose JoinGroup fails, and a framework closes its consumer and makes a new one. That connects, asks for metadata, finds
//! the coordinator and joins. Each request follows the last response at once, so the round trips are no backoff.

use std::time::Duration;

use trial_model::{
    event::Exchange,
    protocol::{ApiKey, ErrorCode, NamedPartition},
    time::Instant,
    units::{NodeId, Offset},
};

use super::rule::Streak;

/// Kafka's shortest backoff is 20 ms.
pub(super) const AT_ONCE: Duration = Duration::from_millis(5);
/// The start of a connection is no event, so its round trip is part of the pause before its first request.
const AT_ONCE_WITH_CONNECT: Duration = Duration::from_millis(10);

/// What a client tries again and again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Target {
    /// To connect to a broker.
    Connect(NodeId),
    /// A request on one connection.
    Request { connection: u32, api: ApiKey },
    /// A request that gets this error, each time on a new connection to any broker.
    OnNewConnections { api: ApiKey, error: ErrorCode },
    /// To get a new connection that the broker does not end.
    StayConnected,
}

impl Target {
    pub(super) fn of(exchange: &Exchange) -> Target {
        Target::Request { connection: exchange.connection, api: exchange.api }
    }

    pub(super) fn api(self) -> Option<ApiKey> {
        match self {
            Target::Request { api, .. } | Target::OnNewConnections { api, .. } => Some(api),
            Target::Connect(_) | Target::StayConnected => None,
        }
    }

    pub(super) fn reconnects(self) -> bool {
        matches!(self, Target::OnNewConnections { .. } | Target::StayConnected)
    }
}

/// What a failed request was about. Requests with other subjects are no retries of each other.
#[derive(Clone, PartialEq)]
pub(super) struct Subject {
    pub(super) error: ErrorCode,
    pub(super) topics: Option<String>,
    pub(super) partition: Option<NamedPartition>,
    offset: Option<Offset>,
}

impl Subject {
    /// `None` if the response has no error, or has records.
    pub(super) fn of(request: &Exchange, response: &Exchange) -> Option<Subject> {
        let error = response.error()?;
        // Libraries give the partitions of a fetch turns at the first place.
        let failed = response.partitions.iter().filter(|it| it.1.error.is_some()).map(|it| &it.0).min();
        let offset = request.partitions.iter().find(|it| Some(&it.0) == failed).and_then(|it| it.1.offset);
        let has_records = response.partitions.iter().any(|it| it.1.error.is_none() && it.1.records.is_some());
        (!has_records).then(|| Subject {
            error,
            topics: request.fields.topics.clone(),
            partition: failed.cloned(),
            offset,
        })
    }
}

/// Failed attempts without a pause between them, and the next attempt so far.
pub(super) struct Retries {
    target: Target,
    pub(super) subject: Option<Subject>,
    pub(super) streak: Streak,
    /// The newest connection with a request at the last failure.
    pub(super) newest_connection: u32,
    /// The last request or response of the next attempt, or else the last failure.
    active_at: Instant,
    /// The requests of the next attempt that wait for a response.
    pub(super) in_flight: Vec<u64>,
}

impl Retries {
    /// `streak` has just got its last failure.
    pub(super) fn new(
        target: Target,
        subject: Option<Subject>,
        streak: Streak,
        newest_connection: u32,
    ) -> Retries {
        Retries {
            target,
            subject,
            streak,
            newest_connection,
            active_at: streak.last.at(),
            in_flight: Vec::new(),
        }
    }

    /// Whether something that happens now follows the last step at once.
    pub(super) fn goes_on(&self, now: Instant) -> bool {
        now.since(self.active_at) <= if self.target.reconnects() { AT_ONCE_WITH_CONNECT } else { AT_ONCE }
    }

    /// The other traffic of the process does not count: it would hide the pauses of a client with a backoff.
    pub(super) fn request(&mut self, now: Instant, request: &Exchange) {
        let is_lookup = matches!(request.api, ApiKey::Metadata | ApiKey::FindCoordinator);
        let is_step = match self.target {
            Target::Connect(_) => false,
            Target::Request { .. } => is_lookup || Target::of(request) == self.target,
            _ => is_lookup || request.connection > self.newest_connection,
        };
        if is_step && self.goes_on(now) {
            self.active_at = now;
            self.in_flight.push(request.nth);
        }
    }

    /// A request has got its response, or has lost its connection.
    pub(super) fn answered(&mut self, now: Instant, request: u64) {
        if self.in_flight.extract_if(.., |nth| *nth == request).count() > 0 {
            self.active_at = now;
        }
    }
}
