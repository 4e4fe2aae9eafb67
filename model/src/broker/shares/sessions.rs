//! ShareFetch and ShareAcknowledge: the session of a member, its acknowledgements, and the response.
//!
//! A session numbers the requests of a member, and remembers its partitions. It ends with its connection, and the member's
//! records are then released. The response waits until the acknowledgements are written.
//!
//! Kafka: `SharePartitionManager` and `ShareSessionCache`.

use alloc::vec::Vec;

use super::{Due, is_member_id};
use crate::{
    broker::Broker,
    duty::{Audit, duty},
    flat::{FlatMap, FlatSet},
    machine::{Caller, ConnectionId, Effects},
    protocol::{
        ApiKey, ErrorCode, Response,
        share::{Acknowledgement, AcknowledgementBatch, ShareAcknowledgeRequest, ShareLimits, ShareResponse},
    },
    security::{Asking, Operation},
    time::Now,
    units::{GroupId, MemberId, TopicId, TopicPartition},
};

/// What a broker remembers of a member.
#[derive(Clone, Debug)]
pub(super) struct Session {
    connection: ConnectionId,
    /// The epoch of its next request.
    epoch: i32,
    /// Its partitions. Each says whether the next response names it also without news.
    partitions: FlatMap<TopicPartition, bool>,
}

/// A request that is not answered yet.
#[derive(Clone, Debug)]
pub(super) struct Pending {
    pub(super) caller: Caller,
    pub(super) group: GroupId,
    pub(super) member: MemberId,
    is_fetch: bool,
    opens: bool,
    closes: bool,
    /// Whether it has asked for any records.
    has_read: bool,
    /// How many of its acknowledgements are being written.
    writes: usize,
    /// The partitions that it reads, and its limits. `None` once it has got its records.
    pub(super) reads: Option<(Vec<TopicPartition>, ShareLimits)>,
    pub(super) has_expired: bool,
    pub(super) response: ShareResponse,
}

impl Broker {
    /// Serves a ShareAcknowledge, or a ShareFetch with its limits and the partitions that leave the session.
    pub(super) fn share_request(
        &mut self,
        now: Now,
        caller: Caller,
        request: ShareAcknowledgeRequest,
        fetch: Option<(ShareLimits, &[TopicPartition])>,
        effects: &mut Effects,
    ) {
        let limits = fetch.map(|(limits, _)| limits);
        let mut pending = Pending {
            caller,
            group: request.group.clone(),
            member: request.member.clone(),
            is_fetch: fetch.is_some(),
            opens: request.epoch == ShareAcknowledgeRequest::OPENS,
            closes: false,
            has_read: false,
            writes: 0,
            reads: None,
            has_expired: false,
            response: ShareResponse::default(),
        };
        let mut partitions = match self.continue_share_session(caller, &request, fetch) {
            Ok(partitions) => partitions,
            Err(error) => {
                // The client would ask again at once.
                let waits = limits.filter(|_| error == ErrorCode::ShareSessionLimitReached);
                (pending.response.error, pending.reads) = (Some(error), waits.map(|it| (Vec::new(), it)));
                waits.iter().for_each(|it| {
                    self.shares.due.set(now.monotonic + it.max_wait, Due::Fetch(caller.connection))
                });
                self.shares.pending.insert(caller.connection, pending);
                return self.finish_share_request(now, caller.connection, effects);
            }
        };
        (pending.closes, pending.response.lock) =
            (request.epoch == ShareAcknowledgeRequest::CLOSES, self.share_rules(&request.group).lock);
        let named = request.partitions.iter().map(|(it, _)| it);
        let topics = partitions.iter().chain(named).map(|it| it.topic).collect();
        let api = if pending.is_fetch { ApiKey::ShareFetch } else { ApiKey::ShareAcknowledge };
        let denied = self.denied_topics(caller, (api, Operation::Read), topics, effects);
        let refusal = |broker: &Broker, it: TopicPartition| match broker.metadata.image.topic(it.topic) {
            None => Some(ErrorCode::UnknownTopicId),
            Some(_) if denied.contains(&it.topic) => Some(ErrorCode::TopicAuthorizationFailed),
            Some(topic) => (it.partition as usize >= topic.partitions.len())
                .then_some(ErrorCode::UnknownTopicOrPartition),
        };
        let mut has_any = false;
        for (partition, batches) in
            request.partitions.iter().filter(|(_, it)| !it.is_empty() || fetch.is_none())
        {
            let error = refusal(self, *partition);
            let error = error.or((!are_valid(batches, request.renews)).then_some(ErrorCode::InvalidRequest));
            has_any |= error.is_none() && !batches.is_empty();
            let result = match error {
                Some(error) => Err(error),
                None if batches.is_empty() => Ok(false),
                None => self.acknowledge(now, &pending, *partition, batches, effects),
            };
            // Kafka's handler ends with an exception: it neither reads records nor closes the session.
            if result == Err(ErrorCode::UnknownServerError) {
                (pending.response.error, pending.closes) = (result.err(), false);
                self.shares.pending.insert(caller.connection, pending);
                return self.finish_share_request(now, caller.connection, effects);
            }
            pending.writes += usize::from(result == Ok(true));
            pending.response.of(*partition).acknowledge_error = result.err();
        }
        // Kafka names a partition without acknowledgements only beside one that has some.
        pending.response.partitions.retain(|it| has_any || it.acknowledge_error.is_some());
        if let Some(limits) = limits.filter(|_| !request.renews) {
            let wants_any = wants_any(limits);
            pending.has_read = wants_any;
            partitions.retain(|it| {
                let error = refusal(self, *it);
                let error = error.or_else(|| {
                    wants_any.then(|| self.lead_share(now, (*it, request.group.clone()), effects).err())?
                });
                error.iter().for_each(|_| pending.response.of(*it).error = error);
                error.is_none() && wants_any
            });
            if let Some(turn) = request.epoch.unsigned_abs().checked_rem(partitions.len() as u32) {
                partitions.rotate_left(turn as usize);
                pending.reads = Some((partitions, limits));
                self.shares.due.set(now.monotonic + limits.max_wait, Due::Fetch(caller.connection));
            }
        }
        self.shares.pending.insert(caller.connection, pending);
        self.begin_share_fetch(now, caller.connection, effects);
    }

    /// Opens the session of a request, or counts the request in it. Returns the partitions that a ShareFetch reads.
    fn continue_share_session(
        &mut self,
        caller: Caller,
        request: &ShareAcknowledgeRequest,
        fetch: Option<(ShareLimits, &[TopicPartition])>,
    ) -> Result<Vec<TopicPartition>, ErrorCode> {
        let (sessions, key) = (&mut self.shares.sessions, (request.group.clone(), request.member.clone()));
        let asks =
            |it: ShareLimits| ShareLimits { batch_size: 0, is_exact: false, ..it } != ShareLimits::default();
        if !is_member_id(&request.member) || request.renews && fetch.is_some_and(|(limits, _)| asks(limits)) {
            return Err(ErrorCode::InvalidRequest);
        }
        if request.epoch == ShareAcknowledgeRequest::OPENS {
            fetch.ok_or(ErrorCode::InvalidShareSessionEpoch)?;
            if request.partitions.iter().any(|(_, batches)| !batches.is_empty()) {
                return Err(ErrorCode::InvalidRequest);
            }
            // The member keeps the records that it has acquired in its former session.
            sessions.remove(&key);
            if sessions.len() >= self.config.group_share_max_share_sessions as usize {
                return Err(ErrorCode::ShareSessionLimitReached);
            }
            sessions.insert(
                key.clone(),
                Session { connection: caller.connection, epoch: 0, partitions: FlatMap::new() },
            );
            self.shares.opened.insert(caller.connection, request.group.clone());
        }
        let session = sessions.get_mut(&key).ok_or(ErrorCode::ShareSessionNotFound)?;
        if request.epoch == ShareAcknowledgeRequest::CLOSES {
            return Ok(Vec::new());
        } else if request.epoch != session.epoch {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        session.epoch = session.epoch.checked_add(1).unwrap_or(1);
        let Some((limits, forgotten)) = fetch else { return Ok(Vec::new()) };
        let is_named = request.epoch != ShareAcknowledgeRequest::OPENS || wants_any(limits);
        for (partition, _) in &request.partitions {
            session.partitions.entry(*partition).or_insert(is_named);
        }
        for partition in forgotten {
            session.partitions.remove(partition);
        }
        Ok(session.partitions.keys().copied().collect())
    }

    /// The known ones of these topics on which the sender of a request lacks a right.
    pub(super) fn denied_topics(
        &mut self,
        caller: Caller,
        (api, operation): (ApiKey, Operation),
        topics: FlatSet<TopicId>,
        effects: &mut Effects,
    ) -> FlatSet<TopicId> {
        let image = &self.metadata.image;
        let asking = Asking { caller, on_behalf_of: None, image, creates_topics: false };
        let Some(mut rights) =
            self.access.as_mut().and_then(|it| it.rights(asking, api, &mut effects.events))
        else {
            return FlatSet::new();
        };
        topics
            .into_iter()
            .filter(|id| image.topic(*id).is_some_and(|it| rights.topic(operation, &it.name).is_err()))
            .collect()
    }

    /// The acknowledgements of a request in a partition are written, or cannot be.
    pub(super) fn on_acknowledged(
        &mut self,
        now: Now,
        (caller, partition): (Caller, TopicPartition),
        error: Option<ErrorCode>,
        effects: &mut Effects,
    ) {
        let Some(pending) = self.shares.pending.get_mut(&caller.connection).filter(|it| it.caller == caller)
        else {
            return;
        };
        pending.writes -= 1;
        pending.response.of(partition).acknowledge_error = error;
        self.finish_share_request(now, caller.connection, effects);
    }

    /// Sends the response, unless it waits for records or writes.
    pub(super) fn finish_share_request(&mut self, now: Now, connection: ConnectionId, effects: &mut Effects) {
        if self.shares.pending.get(&connection).is_none_or(|it| it.writes > 0 || it.reads.is_some()) {
            return;
        }
        let Some(Pending { caller, group, member, is_fetch, opens, closes, has_read, mut response, .. }) =
            self.shares.pending.remove(&connection)
        else {
            return;
        };
        if let Some(error) = response.error {
            response = ShareResponse::refused(error);
        }
        let key = (group, member);
        if let Some(session) = self.shares.sessions.get_mut(&key).filter(|_| has_read && !closes) {
            for (partition, is_named) in session.partitions.iter_mut() {
                let has_error =
                    response.partitions.iter().any(|it| it.partition == *partition && it.error.is_some());
                // A session does not remember the errors of its first response.
                if core::mem::replace(is_named, has_error && !opens) {
                    response.of(*partition);
                }
            }
        }
        // A bug of Kafka: its handler ends with an exception at a topic without a name. The session goes on, and the member
        // holds records that it never gets.
        if response.partitions.iter().any(|it| it.error == Some(ErrorCode::UnknownTopicId)) {
            response = ShareResponse::refused(ErrorCode::UnknownServerError);
        }
        for it in &mut response.partitions {
            let error = if is_fetch { it.error } else { it.acknowledge_error };
            it.leader = error.and_then(|error| self.leader_hint(it.partition, error));
        }
        if closes {
            self.end_share_session(now, &key, effects);
        }
        self.answer(
            caller,
            if is_fetch { Response::ShareFetch(response) } else { Response::ShareAcknowledge(response) },
            effects,
        );
    }

    /// A connection has ended, and so have the sessions that it has opened. The broker forgets the share partitions of its
    /// group if that has no session left. Only then does it see offsets that an operator sets.
    pub(super) fn end_share_sessions(&mut self, now: Now, connection: ConnectionId, effects: &mut Effects) {
        self.stop_share_reads(connection);
        self.shares.pending.remove(&connection);
        let ended = self.shares.sessions.iter().filter(|(_, it)| it.connection == connection);
        for key in ended.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
            self.end_share_session(now, &key, effects);
        }
        let Some(left) = self.shares.opened.remove(&connection) else { return };
        if self.shares.sessions.keys().all(|(group, _)| *group != left) {
            self.drop_shares(|(_, group), _| *group == left, ErrorCode::NotLeaderOrFollower);
        }
    }

    fn end_share_session(&mut self, now: Now, key: &(GroupId, MemberId), effects: &mut Effects) {
        for partition in self.shares.sessions.remove(key).into_iter().flat_map(|it| it.partitions.into_keys())
        {
            self.release_records(now, &(partition, key.0.clone()), &key.1, effects);
        }
    }

    pub(super) fn audit_share_sessions(&self) -> Audit {
        let shares = &self.shares;
        duty!(
            "know the connection of a share session",
            shares.sessions.values().all(|it| shares.opened.contains_key(&it.connection))
        );
        duty!(
            "end a share session with its connection",
            shares.opened.keys().chain(shares.pending.keys()).all(|id| self.connections.is_open(*id))
        );
        for it in shares.pending.values() {
            let writes = shares.persister.jobs().filter(
                |job| matches!(job, super::Job::Write { waiting, .. } if *waiting == Some(it.caller)),
            );
            duty!("wait exactly for the writes of acknowledgements", writes.count() == it.writes);
            duty!("respond to a member of a share group", it.writes > 0 || it.reads.is_some());
        }
        Ok(())
    }
}

fn wants_any(limits: ShareLimits) -> bool {
    limits.max_records > 0 && limits.max_bytes > 0
}

/// Whether the batches are in order, and each has one known kind for all its offsets or for each.
fn are_valid(batches: &[AcknowledgementBatch], renews: bool) -> bool {
    let most = if renews { Acknowledgement::Renew } else { Acknowledgement::Reject } as i8;
    let mut before = -1;
    batches.iter().all(|it| {
        let has_kinds =
            it.kinds.len() == 1 || it.last.checked_sub(it.first) == Some(it.kinds.len() as i64 - 1);
        let is_in_order = core::mem::replace(&mut before, it.last) <= it.first && it.first <= it.last;
        is_in_order && has_kinds && it.kinds.iter().all(|kind| (0..=most).contains(kind))
    })
}
