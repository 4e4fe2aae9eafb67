//! What a rule about clients hears and sees.

use std::{collections::BTreeMap, fmt, ops::Range, time::Duration};

use trial_model::{
    event::{ConnectionFailure, Event, Exchange},
    protocol::{ApiKey, ErrorCode, NamedPartition},
    time::Instant,
    units::{NodeId, Offset},
};
use trial_scenario::words::{brief, moment};

use super::{ClientFinding, obstacles::Obstacles, process::ClientProcess};
pub(super) use crate::scene::Check;
use crate::{
    scene::{CheckInfo, Scene},
    state::Partition,
};

#[derive(Clone, Copy)]
pub enum Observation<'a> {
    Request(&'a Exchange),
    Response {
        request: &'a Exchange,
        response: &'a Exchange,
    },
    Disconnect(Disconnect),
    /// The process sends a new record, or a leader appends a batch of any idempotent producer.
    Other(&'a Event),
    /// Time has passed. `is_last` if the programs' time for their work is over.
    Tick {
        is_last: bool,
    },
}

/// A failed connection to a broker.
#[derive(Clone, Copy)]
pub struct Disconnect {
    pub(super) broker: NodeId,
    pub(super) connection: u32,
    pub(super) why: ConnectionFailure,
    pub(super) was_open: bool,
    pub(super) in_flight: u32,
}

/// A request or its response, as evidence names it: `FETCH #12 to broker-1 at 3.2 s`.
#[derive(Clone, Copy)]
pub(super) struct RequestRef {
    pub(super) at: Instant,
    pub(super) nth: u64,
    /// The number of the request's event in the trace.
    pub(super) event: usize,
    pub(super) api: ApiKey,
    pub(super) broker: NodeId,
    pub(super) connection: u32,
}

impl fmt::Display for RequestRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} #{} to {} at {}", self.api.name(), self.event, self.broker, moment(self.at.0))
    }
}

/// An attempt that has failed.
#[derive(Clone, Copy)]
pub(super) enum Setback {
    Error(RequestRef, ErrorCode),
    Connection(Instant, Disconnect),
}

impl Setback {
    pub(super) fn at(self) -> Instant {
        match self {
            Setback::Error(RequestRef { at, .. }, _) | Setback::Connection(at, _) => at,
        }
    }

    pub(super) fn request(self) -> Option<u64> {
        if let Setback::Error(request, _) = self { Some(request.nth) } else { None }
    }
}

impl fmt::Display for Setback {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Setback::Error(request, error) => write!(f, "{request} got {error}"),
            Setback::Connection(at, it) => {
                let how = match it.why {
                    ConnectionFailure::Refused => "was refused",
                    ConnectionFailure::TimedOut => "timed out",
                    ConnectionFailure::Reset => "was reset",
                    ConnectionFailure::Closed => "was closed by the broker",
                    ConnectionFailure::Abandoned => "was closed without a response",
                };
                write!(f, "connection {} to {} {how} at {}", it.connection, it.broker, moment(at.0))
            }
        }
    }
}

/// Setbacks without a success between them.
#[derive(Clone, Copy)]
pub(super) struct Streak {
    pub(super) first: Setback,
    pub(super) last: Setback,
    pub(super) count: u64,
}

impl Streak {
    pub(super) fn extended(streak: Option<Streak>, last: Setback) -> Streak {
        streak.map_or(Streak { first: last, last, count: 1 }, |it| Streak { last, count: it.count + 1, ..it })
    }

    pub(super) fn length(self) -> Duration {
        self.last.at().since(self.first.at())
    }
}

/// What a rule sees. The scene's node is that of its process.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    pub(super) scene: Scene<'a>,
    pub(super) process: &'a ClientProcess,
    /// All that run.
    pub(super) processes: &'a BTreeMap<NodeId, ClientProcess>,
    pub(super) obstacles: &'a Obstacles,
}

impl Context<'_> {
    /// A finding whose headline is the program's name and `what`.
    pub(super) fn finding(
        self,
        of: CheckInfo,
        at: Instant,
        request: Option<u64>,
        what: &str,
    ) -> ClientFinding {
        let program = name_of(self.scene, self.scene.node);
        ClientFinding {
            requirement: of.name.into(),
            node: self.scene.node,
            headline: format!("{program} {what}"),
            program,
            at: at.0,
            stuck_at: None,
            uncertain: false,
            request,
            event: request.and_then(|nth| self.process.events.get(&nth).copied()),
            partition: None,
            offset: None,
            evidence: Vec::new(),
        }
    }

    pub(super) fn cite(self, exchange: &Exchange) -> RequestRef {
        self.process.cite(self.scene.at, exchange)
    }
}

pub(super) fn name_of(scene: Scene<'_>, node: NodeId) -> String {
    scene.setup.client(node).map_or_else(|| node.to_string(), |it| it.name.clone())
}

pub(super) fn span(time: Duration) -> String {
    brief(time.as_nanos() as u64)
}

pub(super) fn is_commit(exchange: &Exchange) -> bool {
    matches!(exchange.api, ApiKey::OffsetCommit | ApiKey::TxnOffsetCommit)
}

/// `None` if its topic was ever deleted: an offset may then belong to either topic.
pub(super) fn partition_named<'a>(scene: Scene<'a>, name: &NamedPartition) -> Option<&'a Partition> {
    scene.cluster.partition_named(name.topic.as_str(), name.partition)
}

/// Its leader, if that runs and is not fenced.
pub(super) fn live_leader(scene: Scene<'_>, partition: &Partition) -> Option<NodeId> {
    let runs = |node: NodeId| scene.cluster.process(node).is_some_and(|it| it.is_running());
    partition.truth.as_ref()?.leader.filter(|it| runs(*it) && scene.cluster.serves_replica(*it, partition.id))
}

/// The first of these offsets that surely has a record for a consumer. It is no marker, and is not deleted or compacted.
pub(super) fn first_record(
    partition: &Partition,
    offsets: Range<Offset>,
    read_committed: bool,
) -> Option<Offset> {
    let from = offsets.start.max(partition.committed_log.start).max(partition.committed_log.cleaned);
    partition.transactions.next_readable(from, offsets.end.min(partition.high_watermark), read_committed)
}

/// The first offset that `next` yields and that no instance of the scene's program has fetched so far. `next` is given the
/// offset from which to search.
pub(super) fn first_unfetched(
    scene: Scene<'_>,
    partition: &Partition,
    mut from: Offset,
    next: impl Fn(Offset) -> Option<Offset>,
) -> Option<Offset> {
    let application = |node| scene.setup.client(node).map(|it| &it.application);
    let instances =
        scene.history.wire.nodes.iter().filter(|it| application(*it.0) == application(scene.node));
    let fetches = instances.filter_map(|it| it.1.fetches.get(&partition.id)).flatten();
    let mut fetched: Vec<_> = fetches.filter(|it| it.at <= scene.at).map(|it| &it.offsets).collect();
    fetched.sort_by_key(|it| it.start);
    from = next(from)?;
    for offsets in fetched {
        if offsets.contains(&from) {
            from = next(offsets.end)?;
        }
    }
    Some(from)
}
