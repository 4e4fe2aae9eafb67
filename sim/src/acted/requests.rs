//! Recognises the acts of settings in requests and responses: timeouts, back-offs, sizes and error codes.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use trial_model::{
    group::OFFSETS_TOPIC,
    machine::{Channel, Input, Outgoing},
    protocol::{
        ApiKey, ErrorCode, PartitionRef, Request, Response, TopicRef,
        fetch::FetchResponse,
        produce::{Acks, PartitionProduced, ProduceRequest, RejectionReason},
        share::SHARE_STATE_TOPIC,
    },
    time::Instant,
    transaction::TRANSACTIONS_TOPIC,
    units::{CorrelationId, NodeId, NodeRole, TopicPartition},
};

use super::{
    rules::Act,
    watch::{ActSubject, NOTABLE, SettingWatch},
};
use crate::{trace::InputKind, world::clock::NodeClock};

/// A slower response is held up by something else than the size or the number of requests.
const ROUND_TRIP: Duration = Duration::from_secs(1);

/// The requests of one process.
#[derive(Default)]
pub(super) struct Requests {
    connections: Vec<WatchedConnection>,
    /// The first failure of each API that is not retried yet.
    failures: BTreeMap<ApiKey, Instant>,
    /// The partitions of which a response on its way has left records out.
    pub behind: BTreeSet<TopicPartition>,
    /// When the request was sent that was answered last, and how many were in flight with it.
    answered: (Instant, usize),
    /// When it last got metadata, as a client or from the quorum's leader.
    pub informed: Instant,
    /// The time of its former metadata, if only its age has made it ask again.
    pub stale_since: Option<Instant>,
    /// Since when `send` blocks.
    pub blocked_since: Option<Instant>,
    /// The session timeout of its last JoinGroup.
    session_timeout: Duration,
    /// When it sent its last heartbeat of KIP-848 or KIP-932 that was answered.
    heartbeat: Option<Instant>,
}

#[derive(Default)]
struct WatchedConnection {
    to: (NodeId, Channel),
    in_flight: VecDeque<(CorrelationId, Instant, ApiKey)>,
    broke: Option<Instant>,
    /// The first partition whose fetch has failed and is not repeated yet.
    refused: Option<(PartitionRef, Instant)>,
    /// When the last fetch was sent, if it came back empty.
    idle_since: Option<Instant>,
}

impl Requests {
    #[inline]
    fn connection(&mut self, to: (NodeId, Channel)) -> &mut WatchedConnection {
        let at = self.connections.iter().position(|it| it.to == to).unwrap_or(self.connections.len());
        if at == self.connections.len() {
            self.connections.push(WatchedConnection { to, ..WatchedConnection::default() });
        }
        &mut self.connections[at]
    }

    /// Returns the oldest request that was in flight.
    fn broken(&mut self, to: (NodeId, Channel), now: Instant) -> Option<(Instant, ApiKey)> {
        let connection = self.connection(to);
        (connection.broke, connection.idle_since) = (Some(now), None);
        let (_, sent, api) = std::mem::take(&mut connection.in_flight).pop_front()?;
        self.failures.entry(api).or_insert(now);
        Some((sent, api))
    }
}

impl SettingWatch {
    /// Takes the input of a step.
    #[inline]
    pub(crate) fn takes(&mut self, at: Instant, index: usize, input: &Input, clock: &NodeClock) {
        self.now = at;
        match input {
            Input::Response { from, channel, correlation, response } => {
                self.answered(index, (*from, *channel), *correlation, response.throttle_and_rest().1, clock);
            }
            Input::Disconnected { peer, channel, .. } => {
                self.processes[index].requests.broken((*peer, *channel), at);
            }
            _ => {}
        }
    }

    #[inline]
    pub(super) fn sends(&mut self, index: usize, input: InputKind, outgoing: &Outgoing) {
        match outgoing {
            Outgoing::Request { to, channel, correlation, request } if !to.is_zookeeper() => {
                self.asks(index, input, (*to, *channel), *correlation, request);
            }
            Outgoing::Disconnect { peer, channel } | Outgoing::Withdraw { peer, channel } => {
                self.gives_up(index, (*peer, *channel));
            }
            _ => {}
        }
    }

    fn asks(
        &mut self,
        index: usize,
        input: InputKind,
        to: (NodeId, Channel),
        correlation: CorrelationId,
        request: &Request,
    ) -> Option<()> {
        let (now, id, api) = (self.now, self.processes[index].id, request.api());
        let connection = self.processes[index].requests.connection(to);
        if !matches!(request, Request::Produce(it) if it.acks == Acks::None) {
            connection.in_flight.push_back((correlation, now, api));
        }
        let broke = connection.broke.take();
        let refused = connection.refused.take_if(|(partition, _)| {
            matches!(request, Request::Fetch(it) if it.partitions.iter().any(|it| it.partition == *partition))
        });
        let (refused, is_timed) = (refused.map(|it| it.1), input == InputKind::Deadline);
        if id.role() != NodeRole::Client {
            if api == ApiKey::ControlledShutdown && is_timed {
                self.note(Act::HandoverRetry, ActSubject::of(id));
            }
            let since =
                refused.or(broke).filter(|_| to.1 == Channel::FETCH && to.0.role() == NodeRole::Broker)?;
            let config = self.configs.broker(id)?;
            let until = since + config.replica_fetch_backoff_ms;
            if (until..=until + config.replica_fetch_wait_max_ms + NOTABLE).contains(&now) {
                self.record(Act::ReplicaBackoff, ActSubject::of(id), since..until);
            }
            return None;
        }
        if let Some(since) = broke.filter(|_| is_timed) {
            self.backed_off(id, to.1, since, true);
        }
        if let Some(since) = refused {
            self.backed_off(id, to.1, since, false);
        }
        match request {
            Request::Produce(it) => return self.produces(index, input, it),
            Request::Fetch(_) => return None,
            Request::JoinGroup(it) => self.processes[index].requests.session_timeout = it.session_timeout,
            Request::ConsumerGroupHeartbeat(_) => self.processes[index].client.is_modern = true,
            Request::Metadata(_) => {
                let age = match self.is_of_producer(id, to.1) {
                    true => self.configs.producer(id)?.metadata_max_age_ms,
                    false => self.configs.consumer(id)?.metadata_max_age_ms,
                };
                let informed = Some(self.processes[index].requests.informed);
                self.processes[index].requests.stale_since =
                    informed.filter(|it| *it > Instant::ZERO && self.is_due(*it, age));
            }
            _ => {}
        }
        self.retries(index, input, to.1, api)
    }

    /// A processor has both clients.
    fn is_of_producer(&self, id: NodeId, channel: Channel) -> bool {
        channel == Channel::OUTPUT || self.configs.consumer(id).is_none()
    }

    pub(super) fn retries(
        &mut self,
        index: usize,
        input: InputKind,
        channel: Channel,
        api: ApiKey,
    ) -> Option<()> {
        let since =
            self.processes[index].requests.failures.remove(&api).filter(|_| input == InputKind::Deadline)?;
        self.backed_off(self.processes[index].id, channel, since, false)
    }

    /// A client tries again after a failure. The pause was its back-off if the length fits, with Kafka's jitter of a fifth.
    fn backed_off(&mut self, id: NodeId, channel: Channel, since: Instant, connects: bool) -> Option<()> {
        let both = if self.is_of_producer(id, channel) {
            let it = self.configs.producer(id)?;
            [
                (it.retry_backoff_ms, it.retry_backoff_max_ms, Act::ProducerRetry, Act::ProducerLongRetry),
                (
                    it.reconnect_backoff_ms,
                    it.reconnect_backoff_max_ms,
                    Act::ProducerReconnect,
                    Act::ProducerLongReconnect,
                ),
            ]
        } else {
            let it = self.configs.consumer(id)?;
            [
                (it.retry_backoff_ms, it.retry_backoff_max_ms, Act::ConsumerRetry, Act::ConsumerLongRetry),
                (
                    it.reconnect_backoff_ms,
                    it.reconnect_backoff_max_ms,
                    Act::ConsumerReconnect,
                    Act::ConsumerLongReconnect,
                ),
            ]
        };
        let ((first, most, short, long), pause) = (both[usize::from(connects)], self.now.since(since));
        if (first.min(most) / 5 * 4..=most + most / 5).contains(&pause) {
            self.held(if pause / 4 < first { short } else { long }, ActSubject::of(id), since);
        }
        None
    }

    fn produces(&mut self, index: usize, input: InputKind, request: &ProduceRequest) -> Option<()> {
        let (id, (sent, in_flight)) = (self.processes[index].id, self.processes[index].requests.answered);
        let (config, subject) = (self.configs.producer(id)?, ActSubject::of(id));
        if !matches!(input, InputKind::Response(..)) {
            let linger = Some(config.linger_ms).filter(|it| *it >= NOTABLE)?;
            let header = request.partitions.first()?.batch.header();
            let filling = Duration::from_millis(header.max_timestamp.0.abs_diff(header.base_timestamp.0));
            let held = if input == InputKind::Deadline { linger } else { filling.min(linger) };
            self.held(Act::Linger, subject, self.ago(held));
        } else if in_flight >= config.max_in_flight_requests_per_connection as usize
            && self.now.since(sent) < ROUND_TRIP
        {
            let is_full = request.partitions.iter().any(|it| {
                let (size, records) = (it.batch.size(), it.batch.header().record_count.max(1) as usize);
                size + size / records > config.batch_size as usize
            });
            self.held(Act::InFlightFull, subject, sent);
            if is_full {
                self.held(Act::BatchFull, subject, sent);
            }
        }
        None
    }

    /// A node closes a connection. If a request has timed out, the timeout was too short for a slow peer, or too long for
    /// a dead one.
    #[cold]
    fn gives_up(&mut self, index: usize, to: (NodeId, Channel)) -> Option<()> {
        let id = self.processes[index].id;
        let (sent, api) = self.processes[index].requests.broken(to, self.now)?;
        let broker = self.configs.broker(id)?;
        let (timeout, expired, awaited) = match id.role() {
            NodeRole::Client if api == ApiKey::JoinGroup => return None,
            NodeRole::Client if self.is_of_producer(id, to.1) => (
                self.configs.producer(id)?.request_timeout_ms,
                Act::ProducerTimeout,
                Some(Act::ProducerUnanswered),
            ),
            NodeRole::Client => (
                self.configs.consumer(id)?.request_timeout_ms,
                Act::ConsumerTimeout,
                Some(Act::ConsumerUnanswered),
            ),
            NodeRole::Controller => {
                (self.configs.controller(id)?.controller_quorum_request_timeout_ms, Act::VoterTimeout, None)
            }
            _ if to.1 == Channel::HEARTBEAT => {
                (broker.broker_heartbeat_interval_ms, Act::HeartbeatTimeout, None)
            }
            _ if to.1 == Channel::CONTROL => (broker.controller_socket_timeout_ms, Act::ControlTimeout, None),
            _ if api == ApiKey::Fetch && to.0.role() == NodeRole::Controller => {
                (broker.controller_quorum_request_timeout_ms, Act::ObserverTimeout, None)
            }
            _ => (broker.request_timeout_ms, Act::BrokerTimeout, Some(Act::BrokerUnanswered)),
        };
        if self.is_due(sent, timeout) {
            if self.lives_since(to.0, sent) {
                self.note(expired, ActSubject::of(id));
            }
            self.held(awaited?, ActSubject::of(id), sent);
        }
        None
    }

    fn answered(
        &mut self,
        index: usize,
        from: (NodeId, Channel),
        correlation: CorrelationId,
        response: &Response,
        clock: &NodeClock,
    ) -> Option<()> {
        let (now, id) = (self.now, self.processes[index].id);
        let requests = &mut self.processes[index].requests;
        let in_flight = &mut requests.connection(from).in_flight;
        let count = in_flight.len();
        let (_, sent, api) = std::iter::from_fn(|| in_flight.pop_front()).find(|it| it.0 == correlation)?;
        requests.answered = (sent, count);
        let subject = ActSubject::of(id).and(from.0);
        let error = match response {
            Response::Fetch(it) if from.0.role() == NodeRole::Broker => {
                return self.fetched(index, from, sent, it, clock);
            }
            Response::Fetch(it) => {
                it.partitions.iter().find(|it| it.error.is_none())?;
                let since = std::mem::replace(&mut requests.informed, now);
                if id.role() == NodeRole::Broker && since > Instant::ZERO && sent > since + ROUND_TRIP {
                    let timeout = self.configs.broker(id)?.controller_quorum_fetch_timeout_ms;
                    self.record(Act::ObserverSearch, subject, since..sent.min(since + timeout));
                }
                return None;
            }
            Response::Produce(it) => {
                let error = it.partitions.iter().find_map(|it| it.result.err())?;
                for partition in &it.partitions {
                    self.batch_rejected(subject, partition);
                }
                error
            }
            Response::Metadata(it) => {
                requests.informed = now;
                // Also a response without news is followed by a back-off.
                requests.failures.insert(api, now);
                it.topics.iter().find_map(|it| it.error)?
            }
            Response::ConsumerGroupHeartbeat(it) | Response::ShareGroupHeartbeat(it) => {
                if let Some(before) = requests.heartbeat.replace(sent).filter(|_| it.assignment.is_some()) {
                    let act = if api == ApiKey::ShareGroupHeartbeat {
                        Act::ShareAssignmentSent
                    } else {
                        Act::AssignmentSent
                    };
                    self.record(act, subject, before..sent.min(before + it.interval));
                }
                it.error?
            }
            Response::CreateTopics(it) if id.role() == NodeRole::Broker => {
                for (name, _) in
                    it.topics.iter().filter(|it| matches!(it.1, Err(ErrorCode::InvalidReplicationFactor)))
                {
                    let act = match name.as_str() {
                        OFFSETS_TOPIC => Act::NoOffsetsTopic,
                        TRANSACTIONS_TOPIC => Act::NoTransactionsTopic,
                        SHARE_STATE_TOPIC => Act::NoSharesTopic,
                        _ => Act::TooFewBrokers,
                    };
                    self.note(act, subject);
                }
                return None;
            }
            Response::WriteShareGroupState(_) => {
                if self.is_due(sent, self.configs.broker(from.0)?.share_coordinator_write_timeout_ms) {
                    self.note(Act::ShareWriteTimeout, ActSubject::of(from.0));
                }
                return None;
            }
            Response::JoinGroup(it) => it.error?,
            Response::SyncGroup(it) => it.error?,
            Response::BrokerHeartbeat(it) if it.result.as_ref().is_ok_and(|it| !it.fenced) => {
                let interval = self.configs.broker(id)?.broker_heartbeat_interval_ms;
                let timeout = self.configs.controller(from.0)?.broker_session_timeout_ms;
                return self.heard(index, Act::BrokerOutlasted, interval, timeout);
            }
            Response::Heartbeat(it) if it.error.is_none() => {
                let config = self.configs.consumer(id)?;
                return self.heard(
                    index,
                    Act::MemberOutlasted,
                    config.heartbeat_interval_ms,
                    config.session_timeout_ms,
                );
            }
            Response::Heartbeat(it) => it.error?,
            Response::ShareFetch(it) => {
                let config = self.configs.consumer(id)?;
                if config.fetch_min_bytes > 1 && it.partitions.iter().any(|it| !it.batches.is_empty()) {
                    self.record(Act::FetchMinimum, subject, sent..now.min(sent + config.fetch_max_wait_ms));
                }
                it.error?
            }
            Response::InitProducerId(it) => it.result.err()?,
            Response::BrokerRegistration(it) => it.result.err()?,
            Response::OffsetCommit(it) => it.partitions.iter().find_map(|it| it.1)?,
            Response::FindCoordinator(it) => it.coordinators.iter().find_map(|it| it.1.err())?,
            Response::AddPartitionsToTxn(_) if id.role() == NodeRole::Broker => {
                self.note(Act::PartitionNotAdded, subject);
                return None;
            }
            _ => return None,
        };
        self.rejected(index, subject, api, error, sent)
    }

    /// A heartbeat is accepted. A session timeout also acts if it outlasts a silence.
    fn heard(&mut self, index: usize, act: Act, interval: Duration, timeout: Duration) -> Option<()> {
        let since = self.processes[index].heard.replace(self.now)?;
        if (interval * 2..timeout).contains(&self.now.since(since)) {
            self.held(act, ActSubject::of(self.processes[index].id), since);
        }
        None
    }

    #[cold]
    fn rejected(
        &mut self,
        index: usize,
        subject: ActSubject,
        api: ApiKey,
        error: ErrorCode,
        sent: Instant,
    ) -> Option<()> {
        self.processes[index].requests.failures.entry(api).or_insert(self.now);
        let (broker, process) = (self.configs.broker(subject.server?)?, &self.processes[index]);
        let act = match (api, error) {
            (ApiKey::Heartbeat, ErrorCode::RebalanceInProgress) => {
                let began = self.coordinated.rebalances.get(process.group.as_ref()?)?.0;
                let interval = self.configs.consumer(process.id)?.heartbeat_interval_ms;
                self.record(Act::RebalanceNoticed, subject, began..sent.min(began + interval));
                return None;
            }
            (_, ErrorCode::DuplicateBrokerRegistration) => {
                self.record(
                    Act::RegistrationRetry,
                    subject,
                    self.now..self.now + broker.broker_heartbeat_interval_ms,
                );
                return None;
            }
            (_, ErrorCode::InvalidSessionTimeout)
                if process.requests.session_timeout < broker.group_min_session_timeout_ms =>
            {
                Act::SessionTooShort
            }
            (_, ErrorCode::InvalidSessionTimeout) => Act::SessionTooLong,
            (ApiKey::JoinGroup, ErrorCode::GroupMaxSizeReached) => Act::GroupFull,
            (ApiKey::ShareGroupHeartbeat, ErrorCode::GroupMaxSizeReached) => Act::ShareGroupFull,
            (_, ErrorCode::GroupMaxSizeReached) => Act::ModernGroupFull,
            (ApiKey::ShareGroupHeartbeat, ErrorCode::UnknownMemberId) => Act::ShareMemberEvicted,
            (ApiKey::ConsumerGroupHeartbeat, ErrorCode::GroupIdNotFound) => Act::NoMigration,
            (_, ErrorCode::InconsistentGroupProtocol) => Act::NoCommonAssignor,
            (_, ErrorCode::UnsupportedAssignor) => Act::UnknownAssignor,
            (_, ErrorCode::ShareSessionLimitReached) => Act::ShareSessionsUsed,
            (_, ErrorCode::OffsetMetadataTooLarge) => Act::CommitTooLarge,
            (_, ErrorCode::InvalidTransactionTimeout) => Act::TransactionTooLong,
            (ApiKey::Produce, ErrorCode::RequestTimedOut) => Act::ProducerTimeout,
            (ApiKey::Metadata, ErrorCode::UnknownTopicOrPartition) => Act::TopicNotCreated,
            (
                ApiKey::OffsetCommit
                | ApiKey::SyncGroup
                | ApiKey::ConsumerGroupHeartbeat
                | ApiKey::ShareGroupHeartbeat,
                ErrorCode::CoordinatorNotAvailable | ErrorCode::RequestTimedOut,
            ) if self.is_due(sent, broker.offsets_commit_timeout_ms) => Act::CoordinatorTimeout,
            _ => return None,
        };
        self.note(act, subject);
        None
    }

    #[cold]
    fn batch_rejected(&mut self, subject: ActSubject, produced: &PartitionProduced) -> Option<()> {
        let act = match (produced.result.err()?, produced.rejected.0.first().map(|it| it.why)) {
            (ErrorCode::MessageTooLarge, _) => Act::BatchTooLarge,
            (ErrorCode::RecordListTooLarge, _) => Act::SegmentTooSmall,
            (ErrorCode::UnknownProducerId | ErrorCode::OutOfOrderSequenceNumber, _) => Act::ProducerForgotten,
            (_, Some(RejectionReason::NoKey)) => Act::KeyMissing,
            (_, Some(RejectionReason::Timestamp { timestamp, allowed })) if timestamp < allowed.0 => {
                Act::TimestampTooOld
            }
            (_, Some(RejectionReason::Timestamp { .. })) => Act::TimestampTooNew,
            _ => return None,
        };
        let topic = match &produced.partition.topic {
            TopicRef::Id(id) => *id,
            TopicRef::Name(name) => *self.configs.topics.iter().rfind(|it| it.1.name == name.as_str())?.0,
        };
        self.note(act, ActSubject { topic: Some(topic), ..subject });
        None
    }

    /// A consumer or a follower gets the response to a fetch.
    fn fetched(
        &mut self,
        index: usize,
        from: (NodeId, Channel),
        sent: Instant,
        response: &FetchResponse,
        clock: &NodeClock,
    ) -> Option<()> {
        let (now, id) = (self.now, self.processes[index].id);
        let has_backlog = !self.processes[index].requests.behind.is_empty();
        let connection = self.processes[index].requests.connection(from);
        if let Some(it) = response.partitions.iter().find(|it| it.error.is_some()) {
            connection.refused = Some((it.partition.clone(), now));
        }
        let first = response.partitions.iter().find_map(|it| it.batches.first());
        let idle_since = std::mem::replace(&mut connection.idle_since, first.is_none().then_some(sent));
        let (first, took) = (first?, now.since(sent));
        if !has_backlog && idle_since.is_none() && took < NOTABLE {
            return None;
        }
        let (max_wait, [least, of_partition, most], [minimum, wait, partition_full, full]) = if id.role()
            == NodeRole::Broker
        {
            let it = self.configs.broker(id)?;
            (
                it.replica_fetch_wait_max_ms,
                [it.replica_fetch_min_bytes, it.replica_fetch_max_bytes, it.replica_fetch_response_max_bytes],
                [Act::ReplicaMinimum, Act::ReplicaWait, Act::ReplicaPartitionFull, Act::ReplicaFetchFull],
            )
        } else {
            let it = self.configs.consumer(id)?;
            (
                it.fetch_max_wait_ms,
                [it.fetch_min_bytes, it.max_partition_fetch_bytes, it.fetch_max_bytes],
                [Act::FetchMinimum, Act::FetchWait, Act::PartitionFetchFull, Act::FetchFull],
            )
        };
        let subject = ActSubject::of(id).and(from.0);
        if first.size() < least as usize {
            self.record(minimum, subject, sent..now.min(sent + max_wait));
        }
        // The fetch before has waited in vain, and this one gets older records at once: that one had left them out.
        if let Some(since) = idle_since.filter(|it| took < max_wait / 20 && self.is_due(*it, max_wait)) {
            let age = clock.now(now).wall.0.saturating_sub(first.header().max_timestamp.0);
            let written = self.ago(Duration::from_millis(age.max(0).unsigned_abs()));
            self.record(wait, subject, since.max(written)..since + max_wait);
        }
        let of_broker = self.configs.broker(from.0).filter(|_| has_backlog)?.fetch_max_bytes;
        let total: usize =
            response.partitions.iter().flat_map(|it| it.batches.iter()).map(|it| it.size()).sum();
        for it in &response.partitions {
            let behind = it.partition.by_id().filter(|it| self.processes[index].requests.behind.remove(it));
            let Some(partition) = behind.filter(|_| took < ROUND_TRIP) else { continue };
            let sizes = || it.batches.iter().map(|it| it.size());
            // The batch that did not fit is unknown, and may be larger than these.
            let (size, next) = (sizes().sum::<usize>(), 2 * sizes().max().unwrap_or(0));
            let limits = [
                (partition_full, size, of_partition),
                (full, total, most),
                (Act::BrokerFetchFull, total, of_broker),
            ];
            for (act, ..) in limits.into_iter().filter(|it| it.1 + next > it.2 as usize) {
                self.held(act, subject.on(partition), sent);
            }
        }
        None
    }
}
