//! Quotas of clients: what a request counts, and how a client above its quota is throttled (KIP-13, KIP-124, KIP-219).
//!
//! A request counts when it is answered. If its client is then above a quota, the response leaves at once with the time
//! to wait, and the broker reads nothing from the connection for that long. The records of a Produce are appended
//! nevertheless. A Fetch comes back empty, and its bytes do not count.
//!
//! Kafka: `ClientQuotaManager`, `ClientRequestQuotaManager`, `ThrottledChannel` and `RequestHandlerHelper`.

use alloc::{boxed::Box, string::ToString, sync::Arc, vec::Vec};
use core::{mem, time::Duration};

use super::{Broker, Timer};
use crate::{
    duty::{Audit, duty},
    event::{Event, QuotaUse},
    flat::FlatMap,
    machine::{Caller, ConnectionId, Effects, Outgoing},
    museum::Bug,
    protocol::{
        ApiKey, Request, Response,
        fetch::FetchResponse,
        produce::Acks,
        quotas::{
            DescribeClientQuotasRequest, DescribeClientQuotasResponse, Forwarded, QuotaEntity, QuotaKind,
            Requester,
        },
    },
    quota::{self, AppliedQuota, Measurements, QuotaSetup, QuotaWindows, Rate},
    record::batch::Batch,
    time::Instant,
};

/// The bytes of a Fetch response without partitions, and of a partition without records.
const FETCH_BYTES: (usize, usize) = (20, 56);

/// What a broker keeps to apply quotas.
#[derive(Clone, Debug, Default)]
pub struct Throttling {
    /// The time of the current step.
    pub now: Instant,
    /// The names of simulated clients.
    pub setup: Option<Arc<QuotaSetup>>,
    /// The names of clients on real connections.
    pub named: FlatMap<ConnectionId, Requester>,
    /// The connections of clients that have sent a request while the cluster had quotas.
    connections: FlatMap<ConnectionId, MeteredConnection>,
    rates: Measurements<(QuotaKind, QuotaEntity), Rate>,
}

#[derive(Clone, Debug)]
struct MeteredConnection {
    /// The sender of the last request.
    client: Requester,
    caller: Caller,
    api: ApiKey,
    /// The bytes of that request, until it is answered.
    bytes: Option<usize>,
    /// Whether the time of threads counts for that request. It does not for `acks=0`.
    is_timed: bool,
    /// Time that threads have worked for this connection, and that is not counted yet.
    worked: Duration,
    /// Whether the world was told not to read from the connection.
    is_muted: bool,
}

/// A quota that a client is above.
struct Excess {
    kind: QuotaKind,
    quota: AppliedQuota,
    time: Duration,
}

impl Throttling {
    /// Whether no connection is measured or muted.
    #[inline]
    pub fn is_idle(&self) -> bool {
        self.connections.is_empty()
    }

    /// The threads have worked so long on the last request of a connection. The time counts with its next response.
    pub fn worked(&mut self, connection: ConnectionId, time: Duration) {
        if let Some(metered) = self.connections.get_mut(&connection).filter(|it| it.is_timed) {
            metered.worked += time;
        }
    }

    fn requester(&self, caller: Caller, api: ApiKey) -> Option<&Requester> {
        self.named.get(&caller.connection).or_else(|| {
            let names = self.setup.as_ref()?.clients.get(&caller.node)?;
            Some(if is_of_producers(api) { &names.producing } else { &names.otherwise })
        })
    }
}

impl Broker {
    /// DescribeClientQuotas: the quotas in the metadata that this broker has applied.
    pub(super) fn describe_quotas(
        &mut self,
        caller: Caller,
        request: &DescribeClientQuotasRequest,
        effects: &mut Effects,
    ) {
        let wanted = self.metadata.image.quotas().entities().into_iter().filter(|it| request.matches(it.0));
        let entries = Ok(wanted.map(|(entity, limits)| (entity.clone(), limits)).collect());
        self.answer(
            caller,
            Response::DescribeClientQuotas(DescribeClientQuotasResponse { entries }),
            effects,
        );
    }

    /// A request begins while the cluster has quotas. A consumer's Fetch gets a size limit: a response that is larger
    /// than the quota of all windows would be throttled every time.
    pub(super) fn begin_metering(&mut self, caller: Caller, request: &mut Request) {
        let (api, bytes) = (request.api(), Some(request.size()));
        let Some(client) = self.throttling.requester(caller, api).cloned() else { return };
        let max_bytes = match request {
            Request::Fetch(fetch) if fetch.replica.is_some() => return,
            Request::Fetch(fetch) => Some(&mut fetch.max_bytes),
            Request::ShareFetch(fetch) => Some(&mut fetch.limits.max_bytes),
            _ => None,
        };
        if let Some(max_bytes) = max_bytes
            && let Some(quota) = self.metadata.image.quotas().applied(&client, QuotaKind::ConsumerByteRate)
        {
            let windows = self.quota_windows();
            let most = quota.limit.saturating_mul(windows.of(windows.count - 1) / 1_000);
            *max_bytes = u32::try_from(most).unwrap_or(u32::MAX).min(*max_bytes);
        }
        let is_timed = !matches!(request, Request::Produce(it) if it.acks == Acks::None);
        let before = self.throttling.connections.get(&caller.connection);
        let (worked, is_muted) = before.map_or((Duration::ZERO, false), |it| (it.worked, it.is_muted));
        let metered = MeteredConnection { client, caller, api, bytes, is_timed, worked, is_muted };
        self.throttling.connections.insert(caller.connection, metered);
    }

    /// A client's request as the controller gets it: with the client's names if it has a quota there, and its principal.
    pub(super) fn for_controller(&self, caller: Caller, request: Request) -> Request {
        let quotas = self.metadata.image.quotas();
        let mutates =
            matches!(request.api(), ApiKey::CreateTopics | ApiKey::DeleteTopics | ApiKey::CreatePartitions);
        let client = self.throttling.requester(caller, request.api());
        let client =
            client.filter(|it| mutates && quotas.applied(it, QuotaKind::ControllerMutationRate).is_some());
        match (client.cloned(), self.access.as_ref().map(|access| access.peer(caller.connection))) {
            (None, None) => request,
            (client, peer) => Request::Forwarded(Box::new(Forwarded { client, request, peer })),
        }
    }

    /// Ends a request, and throttles its client if that is above a quota. There is no response with `acks=0`.
    pub(super) fn finish_metered(
        &mut self,
        caller: Caller,
        response: Option<Response>,
        effects: &mut Effects,
    ) {
        let id = caller.connection;
        let (of_controller, mut response) = response.map(Response::without_throttle).unzip();
        let excess = self.measure(id, response.as_ref(), of_controller.unwrap_or_default(), effects);
        let time = excess.as_ref().map_or(of_controller.unwrap_or_default(), |it| it.time);
        let is_open = self.connections.is_open(id);
        match excess {
            Some(excess) => {
                if let Some(Response::Fetch(fetched)) = &mut response {
                    fetched.partitions = Vec::new();
                    self.sessions.take_back_response(id);
                } else if let Some(Response::ShareFetch(fetched)) = &mut response {
                    // As in Kafka, the member has acquired records that it never gets. They wait for the end of their lock.
                    for it in &mut fetched.partitions {
                        (it.error, it.leader, it.batches, it.acquired) = Default::default();
                    }
                }
                self.mute(id, excess, effects);
            }
            None => self.unmute(id, effects),
        }
        if let Some(response) = response.filter(|_| is_open) {
            effects.reply(caller, response.throttled(time));
        }
    }

    /// The next request of a connection may begin. The world reads more only when none is waiting here.
    pub(super) fn unmute(&mut self, connection: ConnectionId, effects: &mut Effects) {
        self.connections.finish(connection);
        if let Some(metered) = self.throttling.connections.get_mut(&connection)
            && metered.is_muted
            && !self.connections.is_busy(connection)
        {
            metered.is_muted = false;
            effects.mail.push(Outgoing::Mute { connection, muted: false });
        }
    }

    /// A connection has ended. Its last request counts although it has no response: a client must not escape its quota
    /// by a new connection.
    pub(super) fn end_metering(&mut self, connection: ConnectionId, effects: &mut Effects) {
        self.throttling.named.remove(&connection);
        let Some(metered) = self.throttling.connections.remove(&connection) else { return };
        self.timers.cancel(&Timer::Unmute(connection));
        let produced = metered.bytes.filter(|_| metered.api == ApiKey::Produce).unwrap_or(0) as u64;
        for (kind, amount) in
            [(QuotaKind::ProducerByteRate, produced), (QuotaKind::RequestPercentage, nanos(metered.worked))]
        {
            if amount > 0 {
                self.count(&metered, kind, amount, Outcome::Closed, effects);
            }
        }
    }

    fn quota_windows(&self) -> QuotaWindows {
        QuotaWindows::new(self.config.quota_window_num, self.config.quota_window_size_seconds)
    }

    /// Counts the request of a connection. Returns the quota that asks for the longest wait.
    fn measure(
        &mut self,
        id: ConnectionId,
        response: Option<&Response>,
        of_controller: Duration,
        effects: &mut Effects,
    ) -> Option<Excess> {
        let known = self.throttling.connections.get_mut(&id)?;
        let bytes = known.bytes.take()?;
        let worked = known.is_timed.then(|| mem::take(&mut known.worked));
        let metered = known.clone();
        let of_time = worked.and_then(|worked| {
            self.count(&metered, QuotaKind::RequestPercentage, nanos(worked), Outcome::Answered, effects)
        });
        let fetched = match response {
            Some(Response::Fetch(response)) => Some(fetched_bytes(response)),
            Some(Response::ShareFetch(response)) => Some((FETCH_BYTES.0 + response.size()) as u64),
            _ => None,
        };
        let other = match fetched {
            Some(fetched) => {
                let outcome = if of_time.is_some() { Outcome::Emptied } else { Outcome::EmptiedIfAbove };
                self.count(&metered, QuotaKind::ConsumerByteRate, fetched, outcome, effects)
            }
            _ if metered.api == ApiKey::Produce => {
                self.count(&metered, QuotaKind::ProducerByteRate, bytes as u64, Outcome::Answered, effects)
            }
            _ if of_controller.is_zero() => None,
            _ => {
                let kind = QuotaKind::ControllerMutationRate;
                let quota = self.metadata.image.quotas().applied(&metered.client, kind);
                quota.map(|quota| Excess { kind, quota, time: of_controller })
            }
        };
        other.into_iter().chain(of_time).max_by_key(|excess| excess.time)
    }

    /// Adds use to the rate of a client, if it has a quota of this kind.
    fn count(
        &mut self,
        metered: &MeteredConnection,
        kind: QuotaKind,
        amount: u64,
        outcome: Outcome,
        effects: &mut Effects,
    ) -> Option<Excess> {
        let quota = self.metadata.image.quotas().applied(&metered.client, kind)?;
        let (windows, now) = (self.quota_windows(), quota::millis(self.throttling.now));
        let rate = self.throttling.rates.of((kind, quota.shared_by.clone()), now);
        rate.add(windows, now, amount);
        let mut millis = rate.throttle_time(windows, now, kind.per_second(quota.limit));
        if kind == QuotaKind::RequestPercentage {
            // One slow request, for example during a pause of the broker, must not stop its client for long.
            millis = millis.min(windows.millis);
        }
        let counts = match outcome {
            Outcome::Emptied => false,
            Outcome::EmptiedIfAbove => millis == 0,
            Outcome::Answered | Outcome::Closed => true,
        };
        if !counts {
            rate.take_back(amount);
        }
        let time = Duration::from_millis(millis);
        let is_answered = outcome != Outcome::Closed;
        effects.note(Event::QuotaUsed {
            of: self.quota_use(metered, kind, &quota),
            amount,
            counts,
            is_answered,
            wait: time,
        });
        (millis > 0).then_some(Excess { kind, quota, time })
    }

    fn quota_use(
        &self,
        metered: &MeteredConnection,
        quota: QuotaKind,
        applied: &AppliedQuota,
    ) -> Box<QuotaUse> {
        Box::new(QuotaUse {
            client: metered.caller.node,
            connection: metered.caller.connection.0,
            api: metered.api,
            quota,
            limit: applied.limit,
            shared_by: applied.shared_by.to_string(),
            clock_ms: quota::millis(self.throttling.now),
        })
    }

    fn mute(
        &mut self,
        connection: ConnectionId,
        Excess { kind, quota, time }: Excess,
        effects: &mut Effects,
    ) {
        let Some(metered) = self.throttling.connections.get(&connection) else { return };
        effects.note(Event::ClientThrottled { of: self.quota_use(metered, kind, &quota), time });
        // BUG(throttled-channel-not-muted, none: a mutant): only tells the client to wait, and goes on reading its
        // requests.
        if self.museum().has(Bug::ThrottledChannelNotMuted) {
            return self.unmute(connection, effects);
        }
        self.timers.set(self.throttling.now + time, Timer::Unmute(connection));
        if let Some(metered) = self.throttling.connections.get_mut(&connection)
            && !mem::replace(&mut metered.is_muted, true)
        {
            effects.mail.push(Outgoing::Mute { connection, muted: true });
        }
    }

    pub(super) fn audit_throttling(&self) -> Audit {
        for (id, it) in &self.throttling.connections {
            duty!("stop measuring a closed connection", self.connections.is_open(*id));
            duty!("count a request for its quotas", it.bytes.is_none() || self.connections.is_busy(*id));
            duty!("unmute a connection", !it.is_muted || self.connections.is_busy(*id));
            self.metadata.image.quotas().audit(&it.client)?;
        }
        for (timer, _) in self.timers.iter() {
            if let Timer::Unmute(id) = timer {
                duty!(
                    "cancel the throttle of a closed connection",
                    self.throttling.connections.contains_key(id)
                );
            }
        }
        Ok(())
    }
}

/// What becomes of a request that is counted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Answered,
    /// Its connection has ended before the response.
    Closed,
    /// The response loses its records because of another quota.
    Emptied,
    /// The response loses its records if the client is above this quota with them.
    EmptiedIfAbove,
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

/// The size of a response in a fetch session of Kafka, which leaves out partitions without news.
fn fetched_bytes(response: &FetchResponse) -> u64 {
    let with_news = response.partitions.iter().filter(|it| it.error.is_some() || !it.batches.is_empty());
    let partitions = with_news.map(|it| FETCH_BYTES.1 + it.batches.iter().map(Batch::size).sum::<usize>());
    (FETCH_BYTES.0 + partitions.sum::<usize>()) as u64
}

/// Whether only producers send this request.
fn is_of_producers(api: ApiKey) -> bool {
    matches!(
        api,
        ApiKey::Produce
            | ApiKey::InitProducerId
            | ApiKey::AddPartitionsToTxn
            | ApiKey::AddOffsetsToTxn
            | ApiKey::EndTxn
            | ApiKey::TxnOffsetCommit
    )
}
