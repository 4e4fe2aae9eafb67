//! Request faults: clients get an error, a late response or a closed connection for their next requests of one API.
//!
//! Only requests of clients are hit. Requests between brokers and controllers are not affected.
//! [`RequestFault::after`] decides whether the broker still carries out a request that gets an error or loses its
//! connection.

use std::{
    fmt,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use trial_model::{
    protocol::TopicName,
    units::{GroupId, NodeId, NodeRole},
};
use trial_wire::{Api, KafkaError, Listener, named_parts, supported};

/// How many finished faults are kept, so that users can still read how many requests they hit.
const FINISHED: usize = 100;

/// What a client gets for a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultyResponse {
    /// The broker's own response.
    Ordinary,
    /// A response with this error for each partition, topic or group that the fault chooses, or else for the whole
    /// request. The error is left out where this version of the API has no field for it.
    Error(KafkaError),
    /// No response. The connection is closed.
    Closed,
}

/// A fault that hits the next requests of one API.
///
/// ```
/// use std::time::Duration;
/// use trial_model::protocol::{ApiKey, ErrorCode};
/// use trial_serve::RequestFault;
///
/// // The next three Produce requests to `orders` are refused.
/// RequestFault::new(ApiKey::Produce).error(ErrorCode::NotLeaderOrFollower).times(3).topic("orders");
/// // The next Fetch response is late.
/// RequestFault::new(ApiKey::Fetch).delay(Duration::from_secs(2));
/// // The broker appends the records, but the producer does not learn of it.
/// RequestFault::new(ApiKey::Produce).close().after();
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestFault {
    /// The API.
    pub api: Api,
    /// How many requests are hit. `None` means all, until the fault is cleared.
    pub times: Option<u32>,
    /// Only requests that name this topic. An error is for this topic alone.
    pub topic: Option<TopicName>,
    /// Only requests that name a partition with this number. An error is for this partition alone.
    pub partition: Option<u32>,
    /// Only requests that name this group. An error is for this group alone.
    pub group: Option<GroupId>,
    /// Only requests with this client id.
    pub client: Option<String>,
    /// Only requests to this broker.
    pub broker: Option<NodeId>,
    /// How much later the client gets its response, or sees the connection closed. The broker does not wait.
    pub delay: Duration,
    /// What the client gets.
    pub response: FaultyResponse,
    /// Whether the broker carries the request out before the client gets an error or loses its connection.
    pub after: bool,
}

impl RequestFault {
    /// A fault that hits the next request of an API. The client gets the ordinary response until another method, such
    /// as [`error`](RequestFault::error), changes that.
    pub fn new(api: impl Into<Api>) -> RequestFault {
        RequestFault {
            api: api.into(),
            times: Some(1),
            topic: None,
            partition: None,
            group: None,
            client: None,
            broker: None,
            delay: Duration::ZERO,
            response: FaultyResponse::Ordinary,
            after: false,
        }
    }

    /// Responds with this error.
    #[must_use]
    pub fn error(self, error: impl Into<KafkaError>) -> RequestFault {
        RequestFault { response: FaultyResponse::Error(error.into()), ..self }
    }

    /// Closes the connection instead of responding.
    #[must_use]
    pub fn close(self) -> RequestFault {
        RequestFault { response: FaultyResponse::Closed, ..self }
    }

    /// Lets the broker carry the request out first.
    #[must_use]
    pub fn after(self) -> RequestFault {
        RequestFault { after: true, ..self }
    }

    /// Responds this much later.
    #[must_use]
    pub fn delay(self, delay: Duration) -> RequestFault {
        RequestFault { delay, ..self }
    }

    /// Hits this many requests.
    #[must_use]
    pub fn times(self, times: u32) -> RequestFault {
        RequestFault { times: Some(times), ..self }
    }

    /// Hits all requests until the fault is cleared.
    #[must_use]
    pub fn always(self) -> RequestFault {
        RequestFault { times: None, ..self }
    }

    /// Hits only this topic.
    #[must_use]
    pub fn topic(self, topic: &str) -> RequestFault {
        RequestFault { topic: Some(topic.into()), ..self }
    }

    /// Hits only partitions with this number.
    #[must_use]
    pub fn partition(self, partition: u32) -> RequestFault {
        RequestFault { partition: Some(partition), ..self }
    }

    /// Hits only this group.
    #[must_use]
    pub fn group(self, group: &str) -> RequestFault {
        RequestFault { group: Some(GroupId(group.into())), ..self }
    }

    /// Hits only clients with this `client.id`.
    #[must_use]
    pub fn client(self, client: &str) -> RequestFault {
        RequestFault { client: Some(client.to_owned()), ..self }
    }

    /// Hits only requests to this broker.
    #[must_use]
    pub fn broker(self, broker: NodeId) -> RequestFault {
        RequestFault { broker: Some(broker), ..self }
    }

    /// Whether the fault is limited to a topic, a partition number or a group.
    pub(crate) fn is_partial(&self) -> bool {
        self.topic.is_some() || self.partition.is_some() || self.group.is_some()
    }

    /// Refuses a fault that could never hit a request.
    pub(crate) fn check(&self) -> Result<(), ImpossibleFault> {
        let api = self.api;
        let impossible = |why| Err(ImpossibleFault::new(why));
        if !supported(Listener::Broker).iter().any(|supported| supported.key == api.key()) {
            return impossible(format!("brokers here do not support {api}, so no client sends it"));
        }
        let named = named_parts(api);
        let missing = [
            ("topic", self.topic.is_some() && !named.topics),
            ("partition", self.partition.is_some() && !named.partitions),
            ("group", self.group.is_some() && !named.groups),
        ];
        if let Some((what, _)) = missing.iter().find(|(_, missing)| *missing) {
            return impossible(format!("a {api} request names no {what}"));
        }
        if self.broker.is_some_and(|broker| broker.role() != NodeRole::Broker) {
            return impossible("only brokers serve clients".to_owned());
        }
        if self.times == Some(0) {
            return impossible("it must hit at least one request".to_owned());
        }
        Ok(())
    }
}

/// Why a request fault cannot hit any request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImpossibleFault(String);

impl ImpossibleFault {
    pub(crate) fn new(why: String) -> ImpossibleFault {
        ImpossibleFault(why)
    }
}

impl fmt::Display for ImpossibleFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for ImpossibleFault {}

/// A request fault of a running cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestFaultStatus {
    /// Identifies the fault, from 1 on.
    pub number: u64,
    /// The fault.
    pub fault: RequestFault,
    /// How many requests it has hit.
    pub hits: u32,
}

impl RequestFaultStatus {
    /// Whether the fault can still hit requests.
    pub fn is_pending(&self) -> bool {
        self.fault.times.is_none_or(|times| self.hits < times)
    }
}

/// The request faults of a cluster, in the order in which they were added. Shared by all nodes of a process.
#[derive(Debug, Default)]
pub(crate) struct RequestFaults {
    /// How many are pending. Requests take the lock only if there are any.
    pending: AtomicUsize,
    all: Mutex<(u64, Vec<RequestFaultStatus>)>,
    /// The faults that were removed without a hit, and are not reported yet.
    unused: Mutex<Vec<RequestFault>>,
}

impl RequestFaults {
    fn lock(&self) -> MutexGuard<'_, (u64, Vec<RequestFaultStatus>)> {
        self.all.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn count(&self, all: &[RequestFaultStatus]) {
        self.pending.store(all.iter().filter(|it| it.is_pending()).count(), Ordering::Release);
    }

    /// Adds a fault after the others. Returns its number.
    pub(crate) fn add(&self, fault: RequestFault) -> u64 {
        let mut locked = self.lock();
        let (last, all) = &mut *locked;
        *last += 1;
        all.push(RequestFaultStatus { number: *last, fault, hits: 0 });
        let finished = all.iter().filter(|it| !it.is_pending()).count();
        let mut forgotten = finished.saturating_sub(FINISHED);
        all.retain(|it| {
            let forget = forgotten > 0 && !it.is_pending();
            forgotten -= usize::from(forget);
            !forget
        });
        self.count(all);
        *last
    }

    /// Removes one fault, or all. Returns how many of them were pending.
    pub(crate) fn clear(&self, number: Option<u64>) -> usize {
        let (_, all) = &mut *self.lock();
        let (removed, kept): (Vec<_>, Vec<_>) =
            std::mem::take(all).into_iter().partition(|it| number.is_none_or(|number| number == it.number));
        *all = kept;
        self.count(all);
        let unused = removed.iter().filter(|it| it.hits == 0).map(|it| it.fault.clone());
        self.unused.lock().unwrap_or_else(PoisonError::into_inner).extend(unused);
        removed.iter().filter(|it| it.is_pending()).count()
    }

    /// The faults that were removed without a hit since the last call.
    pub(crate) fn take_unused(&self) -> Vec<RequestFault> {
        std::mem::take(&mut self.unused.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn list(&self) -> Vec<RequestFaultStatus> {
        self.lock().1.clone()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.pending.load(Ordering::Acquire) == 0
    }

    /// Calls `hit` with each pending fault until it returns `Some`. Counts a hit of that fault and returns the value.
    pub(crate) fn hit<T>(&self, hit: impl Fn(&RequestFault) -> Option<T>) -> Option<T> {
        if self.is_empty() {
            return None;
        }
        let (_, all) = &mut *self.lock();
        let found = all.iter_mut().filter(|it| it.is_pending()).find_map(|it| {
            let found = hit(&it.fault)?;
            it.hits = it.hits.saturating_add(1);
            Some(found)
        });
        self.count(all);
        found
    }
}
