//! The metadata quorum (KRaft, KIP-595): controllers agree on one log, and brokers follow it.
//!
//! The voters are controllers. They elect a leader, which appends records; every other member fetches them
//! from it. A record is committed once a majority of the voters has flushed it. Brokers run the same code as
//! observers: they fetch, and never vote.
//!
//! | file | job |
//! |---|---|
//! | `step.rs` | one step of a member; which work waits for the disk |
//! | `role.rs` | the roles, and the transitions between them |
//! | `election.rs` | Vote, BeginQuorumEpoch, EndQuorumEpoch and the election timers |
//! | `leader.rs` | the leader's own work: begin its leader epoch, append records, notice a lost majority |
//! | `replication.rs` | Fetch of the metadata log, on the leader's and on the follower's side |
//! | `high_watermark.rs` | which offset a majority has flushed |
//! | `early_commit.rs` | the only voter commits during a slow flush |
//! | `snapshot.rs` | snapshots: writing, downloading, and cutting the log behind them (KIP-630) |
//! | `delivery.rs` | committed records, handed to the application in order |
//! | `voters.rs` | voters that can change: their records in the log and in snapshots (KIP-853) |
//! | `changing.rs` | AddRaftVoter and RemoveRaftVoter, and a controller that joins by itself |
//! | `loading.rs` | reading the disk after a start, and the first role |
//! | `state_file.rs` | the `quorum-state` file: the newest leader epoch, its vote and its leader |
//! | `replacement.rs` | replacing a file atomically |
//! | `peers.rs` | requests under way to the other voters, timeouts and back-off |
//! | `wall_clock.rs` | timeouts follow jumps of the wall clock |
//! | `timer.rs` | the running election timer, for pictures |
//!
//! Kafka's raft client is one thread that waits for its disk. This member does the same without blocking.
//! While a vote, a leader epoch or appended records are being flushed, incoming messages wait in `inbox`, and
//! events and replies wait in `deferred`. One step is [`Quorum::pump`]: handle messages, expired timers and
//! the work of the current role until the disk is busy or nothing is left.

mod step;
mod role;
mod election;
mod leader;
mod replication;
mod high_watermark;
mod early_commit;
mod snapshot;
mod delivery;
mod voters;
mod changing;
mod loading;
mod state_file;
mod replacement;
mod peers;
mod wall_clock;
mod timer;
#[cfg(test)]
mod tests;

use alloc::{boxed::Box, collections::VecDeque, format, vec::Vec};
use core::time::Duration;

pub use self::{delivery::Committed, early_commit::FLUSH_WAIT, timer::ElectionTimer};
use self::{
    delivery::Delivery,
    loading::Loading,
    peers::Peers,
    replication::PendingFetches,
    role::Role,
    snapshot::Snapshots,
    state_file::{ElectionState, StateFile},
    voters::{Membership, VoterSet},
    wall_clock::WallClock,
};
use crate::{
    config::{BrokerConfig, ControllerConfig, Release},
    disk::{Dir, DiskError, DiskReply, DiskWork, FileKind},
    event::Event,
    log::{Log, config::LogConfig},
    machine::{Caller, Channel, ConnectionId, DisconnectReason, Effects, NodeSetup},
    museum::{Bug, Museum},
    protocol::{Request, Response},
    rng::Rng,
    time::{Instant, Now},
    units::{CorrelationId, LeaderEpoch, NodeId, NodeSet, Offset, TopicPartition},
};

/// The least `segment_bytes` of the metadata log: one leader-change record must fit into a segment.
const MIN_SEGMENT: u64 = 1 << 10;

/// The configuration of a quorum member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumConfig {
    /// `controller.quorum.election.timeout.ms`
    pub election_timeout: Duration,
    /// `controller.quorum.first.election.timeout.ms`: replaces `election_timeout` while the voter knows no
    /// leader epoch yet, if it is shorter.
    pub first_election_timeout: Option<Duration>,
    /// `controller.quorum.election.backoff.max.ms`
    pub election_backoff_max: Duration,
    /// `controller.quorum.fetch.timeout.ms`
    pub fetch_timeout: Duration,
    /// `controller.quorum.fetch.max.wait.ms`: Kafka's `MAX_FETCH_WAIT_MS`, which no timeout shortens.
    pub fetch_max_wait: Duration,
    /// `controller.quorum.request.timeout.ms`
    pub request_timeout: Duration,
    /// `controller.quorum.retry.backoff.ms`
    pub retry_backoff: Duration,
    /// `controller.quorum.append.linger.ms`
    pub append_linger: Duration,
    /// `metadata.log.segment.bytes`
    pub segment_bytes: u64,
    /// `metadata.log.cache.bytes`
    pub cache_bytes: usize,
    /// `metadata.max.retention.bytes`
    pub retention_bytes: Option<u64>,
    /// `metadata.max.retention.ms`
    pub retention_ms: Option<Duration>,
    /// The most bytes of one Fetch or FetchSnapshot response: Kafka's `MAX_FETCH_SIZE_BYTES`.
    pub max_fetch_bytes: u32,
    /// `kafka.version`
    pub release: Release,
}

impl From<&ControllerConfig> for QuorumConfig {
    fn from(config: &ControllerConfig) -> QuorumConfig {
        QuorumConfig {
            election_timeout: config.controller_quorum_election_timeout_ms,
            first_election_timeout: config.controller_quorum_first_election_timeout_ms,
            election_backoff_max: config.controller_quorum_election_backoff_max_ms,
            fetch_timeout: config.controller_quorum_fetch_timeout_ms,
            fetch_max_wait: config.controller_quorum_fetch_max_wait_ms,
            request_timeout: config.controller_quorum_request_timeout_ms,
            retry_backoff: config.controller_quorum_retry_backoff_ms,
            append_linger: config.controller_quorum_append_linger_ms,
            segment_bytes: config.metadata_log_segment_bytes,
            cache_bytes: config.metadata_log_cache_bytes as usize,
            retention_bytes: config.metadata_max_retention_bytes,
            retention_ms: config.metadata_max_retention_ms,
            max_fetch_bytes: 8 << 20,
            release: config.kafka_version,
        }
    }
}

impl From<&BrokerConfig> for QuorumConfig {
    fn from(config: &BrokerConfig) -> QuorumConfig {
        let voter = QuorumConfig::from(&ControllerConfig::default());
        QuorumConfig {
            fetch_timeout: config.controller_quorum_fetch_timeout_ms,
            fetch_max_wait: config.controller_quorum_fetch_max_wait_ms,
            request_timeout: config.controller_quorum_request_timeout_ms,
            retry_backoff: config.controller_quorum_retry_backoff_ms,
            segment_bytes: config.metadata_log_segment_bytes,
            cache_bytes: config.metadata_log_cache_bytes as usize,
            retention_bytes: config.metadata_max_retention_bytes,
            retention_ms: config.metadata_max_retention_ms,
            ..voter
        }
    }
}

/// The parts of a node that its quorum member may change during one call.
pub struct QuorumContext<'a> {
    /// Messages, disk operations and events that this call asks for.
    pub effects: &'a mut Effects,
    /// The correlation id that the node used last.
    pub correlation: &'a mut CorrelationId,
}

impl QuorumContext<'_> {
    /// The next unused correlation id.
    pub fn next_correlation(&mut self) -> CorrelationId {
        *self.correlation = self.correlation.next();
        *self.correlation
    }
}

/// How far a member has started.
#[derive(Clone, Debug)]
enum Stage {
    /// Not started.
    New,
    /// Reading its disk. Messages wait in `inbox` meanwhile.
    Loading(Loading),
    /// Started: it takes part in the quorum.
    Running,
    /// Halted by a failed disk operation.
    Failed,
}

/// A message that waits in `inbox`.
#[derive(Clone, Debug)]
enum Inbound {
    Request { caller: Caller, request: Request },
    Response { from: NodeId, correlation: CorrelationId, response: Response },
}

/// Events and replies that leave the member once everything decided so far has been flushed.
#[derive(Clone, Debug, Default)]
struct Deferred {
    events: Vec<Event>,
    replies: Vec<(Caller, Response)>,
}

impl Deferred {
    fn is_empty(&self) -> bool {
        self.events.is_empty() && self.replies.is_empty()
    }
}

/// One member of the metadata quorum: a voter (controller) or an observer (broker).
///
/// The node calls `start` once. Then it passes every request, response, lost connection and disk reply to the
/// matching `on_...` method, and calls `on_deadline` at the time that `deadline` returns. After each of these
/// calls the node calls `poll` until it returns `None`, to take the committed records.
#[derive(Clone, Debug)]
pub struct Quorum {
    id: NodeId,
    /// All controllers: `controller.quorum.bootstrap.servers`.
    controllers: NodeSet,
    /// The voters, by the newest record in this member's log. A broker takes all controllers for voters.
    voters: NodeSet,
    /// Present in a controller whose voters can change.
    membership: Option<Box<Membership>>,
    /// The voters in the last record that was delivered. `None` in a quorum whose voters are fixed.
    delivered_voters: Option<VoterSet>,
    config: QuorumConfig,
    museum: Museum,
    rng: Rng,
    stage: Stage,

    /// The newest leader epoch, the vote given in it and its leader, as last decided. `state_file` knows what
    /// is flushed.
    election: ElectionState,
    role: Role,
    peers: Peers,
    clock: WallClock,
    /// As leader: the Fetch requests without a response.
    pending_fetches: PendingFetches,
    log: Log,
    /// `None` after a start, until the member has computed a high watermark or learned one from its leader.
    high_watermark: Option<Offset>,
    snapshots: Snapshots,
    delivery: Delivery,

    state_file: StateFile,
    /// The end of the log when the flush under way began. `None` if no flush is under way.
    flushing: Option<Offset>,
    /// Whether it commits during a slow flush, if it is the only voter.
    pub(crate) commits_early: bool,
    /// When it stops waiting for its last flush as leader.
    commit_at: Option<Instant>,
    inbox: VecDeque<Inbound>,
    deferred: Deferred,

    /// As leader: the high watermark has advanced since the parked fetches were last checked.
    high_watermark_advanced: bool,
    /// `resign` was called, or an append failed: the leader steps down in its next step.
    resigning: bool,
    /// `shut_down` was called: the member starts no election any more.
    stopping: bool,
    deadline: Option<Instant>,
}

impl Quorum {
    /// A member that has not started. It is a voter if `voters` contains its id, else an observer.
    pub fn new(setup: &NodeSetup, config: QuorumConfig, voters: NodeSet) -> Quorum {
        let log_config = LogConfig::of_metadata(config.segment_bytes.max(MIN_SEGMENT), config.cache_bytes);
        // An empty log stands in until the disk has been read. Its disk operations are discarded.
        let (now, disk) = (Now::default(), &mut DiskWork::new());
        let log = Log::create(TopicPartition::METADATA, log_config, Offset::ZERO, now, setup.museum, disk);
        Quorum {
            id: setup.id,
            peers: Peers::new(&voters, setup.id),
            controllers: voters.clone(),
            voters,
            clock: WallClock::default(),
            membership: None,
            delivered_voters: None,
            config,
            museum: setup.museum,
            rng: Rng::named(setup.seed, &format!("{}/quorum", setup.id)),
            stage: Stage::New,
            election: ElectionState::default(),
            role: Role::Unattached { until: Instant::FOREVER },
            pending_fetches: PendingFetches::default(),
            log,
            high_watermark: None,
            snapshots: Snapshots::default(),
            delivery: Delivery::default(),
            state_file: StateFile::default(),
            flushing: None,
            commits_early: false,
            commit_at: None,
            inbox: VecDeque::new(),
            deferred: Deferred::default(),
            high_watermark_advanced: false,
            resigning: false,
            stopping: false,
            deadline: None,
        }
    }

    /// Begins to read the disk. After that, `poll` returns everything committed, beginning with the newest
    /// snapshot or with the start of the log.
    pub fn start(&mut self, _now: Now, cx: &mut QuorumContext<'_>) {
        self.load(cx);
    }

    /// True once the disk has been read.
    pub fn is_loaded(&self) -> bool {
        matches!(self.stage, Stage::Running)
    }

    /// Handles the requests of the quorum: Vote, BeginQuorumEpoch, EndQuorumEpoch, DescribeQuorum,
    /// AddRaftVoter, RemoveRaftVoter, FetchSnapshot, and Fetch of the metadata log. Returns false for every other request.
    pub fn on_request(
        &mut self,
        now: Now,
        caller: Caller,
        request: &Request,
        cx: &mut QuorumContext<'_>,
    ) -> bool {
        let ours = match request {
            Request::Fetch(fetch) => fetch.is_for_metadata(),
            Request::Vote(_)
            | Request::BeginQuorumEpoch(_)
            | Request::EndQuorumEpoch(_)
            | Request::DescribeQuorum(_)
            | Request::AddRaftVoter(_)
            | Request::RemoveRaftVoter(_)
            | Request::FetchSnapshot(_) => true,
            _ => false,
        };
        if ours {
            self.inbox.push_back(Inbound::Request { caller, request: request.clone() });
            self.pump(now, cx);
        }
        ours
    }

    /// Handles a response from a voter on `Channel::FETCH` or `Channel::QUORUM`. Returns false for every
    /// other response.
    pub fn on_response(
        &mut self,
        now: Now,
        from: NodeId,
        channel: Channel,
        correlation: CorrelationId,
        response: Response,
        cx: &mut QuorumContext<'_>,
    ) -> bool {
        let ours = self.is_own_connection(from, channel);
        if ours {
            self.inbox.push_back(Inbound::Response { from, correlation, response });
            self.pump(now, cx);
        }
        ours
    }

    /// Handles a lost connection to a voter on `Channel::FETCH` or `Channel::QUORUM`. Returns false for every
    /// other connection.
    pub fn on_disconnected(
        &mut self,
        now: Now,
        peer: NodeId,
        channel: Channel,
        _why: DisconnectReason,
        cx: &mut QuorumContext<'_>,
    ) -> bool {
        let ours = self.is_own_connection(peer, channel);
        // BUG(fetch-lost-with-connection, none: a mutant): an observer keeps waiting for the response to a
        // fetch whose connection is gone.
        if ours && !self.is_voter() && self.museum.has(Bug::FetchLostWithConnection) {
            self.peers.drop_timeouts(peer, channel);
        } else if ours {
            self.peers.disconnected(peer, channel, now.monotonic + self.config.retry_backoff);
            self.pump(now, cx);
        }
        ours
    }

    /// Drops the waiting requests of a closed connection. Does nothing if there are none.
    pub fn on_closed(&mut self, connection: ConnectionId) {
        self.pending_fetches.closed(connection);
        self.inbox.retain(|inbound| match inbound {
            Inbound::Request { caller, .. } => caller.connection != connection,
            Inbound::Response { .. } => true,
        });
    }

    /// Handles a disk reply about a file in the metadata log's directory. Returns false for every other file.
    pub fn on_disk(&mut self, now: Now, reply: &DiskReply, cx: &mut QuorumContext<'_>) -> bool {
        if reply.file.dir != Dir::Log(TopicPartition::METADATA) {
            return false;
        }
        let taken = match self.stage {
            Stage::New | Stage::Failed => return true,
            Stage::Loading(_) => self.on_loading_disk(now, reply, cx),
            Stage::Running => self.on_running_disk(now, reply, cx),
        };
        match taken {
            Ok(()) => self.pump(now, cx),
            Err(error) => self.fail(reply.file, error, cx),
        }
        true
    }

    fn on_running_disk(
        &mut self,
        now: Now,
        reply: &DiskReply,
        cx: &mut QuorumContext<'_>,
    ) -> Result<(), DiskError> {
        if self.state_file.is_for_this(reply) {
            return self.state_file.on_disk(reply, &mut cx.effects.disk);
        }
        if self.snapshots.is_for_this(reply) {
            return self.on_snapshot_disk(now, reply, cx);
        }
        if matches!(reply.file.kind, FileKind::QuorumState | FileKind::MetadataSnapshot(..)) {
            return reply.outcome.as_ref().map(|_| ()).map_err(|error| *error);
        }
        let (disk, events) = (&mut cx.effects.disk, &mut cx.effects.events);
        let progress = self.log.on_disk(now, reply, disk, events)?;
        self.flushing = self.flushing.filter(|to| self.log.flushed() < *to);
        match progress.cold {
            Some(done) if done.waiter == voters::READ_NUMBER => self.on_voters_read(now, done.answer, cx)?,
            Some(done) if done.waiter == delivery::READ_NUMBER => self.on_delivery_read(done.answer)?,
            Some(done) => self.on_fetch_read(done.waiter, done.answer, cx),
            None => {}
        }
        Ok(())
    }

    /// Does the work that is due. A call before `deadline` does no harm.
    pub fn on_deadline(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        if self.is_loaded() {
            self.log.tick(now, &mut cx.effects.disk, &mut cx.effects.events);
            if self.has_old_snapshot(now.monotonic) {
                self.apply_retention(now, cx);
            }
        }
        self.pump(now, cx);
    }

    /// When `on_deadline` must be called next.
    pub fn deadline(&self) -> Option<Instant> {
        self.deadline
    }

    /// The newest leader epoch that this member knows.
    pub fn epoch(&self) -> LeaderEpoch {
        self.election.epoch
    }

    /// The leader of `epoch()`, if known. `None` once this member itself has resigned.
    pub fn leader(&self) -> Option<NodeId> {
        self.election.leader.filter(|_| !matches!(self.role, Role::Resigned(_)))
    }

    /// True while this member leads the quorum.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// True if this member leads, and `poll` has returned all records from before its leader epoch and the
    /// first record of that epoch. Until then the application must decide nothing, because its state may be
    /// old.
    pub fn has_committed_own_epoch(&self) -> bool {
        match &self.role {
            Role::Leader(leader) => self.delivery.polled_end > leader.epoch_start,
            _ => false,
        }
    }

    /// One past the last offset known to be committed; zero if none is known.
    pub fn high_watermark(&self) -> Offset {
        self.high_watermark.unwrap_or(Offset::ZERO)
    }

    /// As follower, the high watermark that its leader has last sent.
    pub(crate) fn leader_high_watermark(&self) -> Option<Offset> {
        let Role::Follower(follower) = &self.role else { return None };
        follower.leader_high_watermark
    }

    /// One past the last record, flushed or not.
    pub fn log_end(&self) -> Offset {
        self.log.end()
    }

    /// The metadata log.
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// The end offset of the newest snapshot, and the leader epoch of its last record.
    pub fn latest_snapshot(&self) -> Option<crate::protocol::fetch::EpochEnd> {
        self.snapshots.latest_id()
    }

    /// Steps down if this member leads. EndQuorumEpoch names the most caught up voters first as successors.
    /// The member may campaign again after an election timeout.
    pub fn resign(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        self.resigning = self.is_leader();
        self.pump(now, cx);
    }

    /// Steps down if this member leads, and starts no election any more. Call it before the process ends.
    pub fn shut_down(&mut self, now: Now, cx: &mut QuorumContext<'_>) {
        self.stopping = true;
        self.resign(now, cx);
    }

    /// After `shut_down`: true once the process may end without leaving the quorum leaderless. That is so
    /// when the state file names another leader, and for observers and single voters at once.
    pub fn may_stop(&self) -> bool {
        let other_leads = self.leader().is_some_and(|leader| leader != self.id) && !self.state_file.is_busy();
        !self.is_loaded() || !self.is_voter() || self.voters.len() == 1 || other_leads
    }

    fn is_own_connection(&self, peer: NodeId, channel: Channel) -> bool {
        self.controllers.contains(peer) && matches!(channel, Channel::FETCH | Channel::QUORUM)
    }
}
