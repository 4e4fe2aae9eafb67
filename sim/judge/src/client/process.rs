//! What the wire shows of one process: its open requests, its members of groups, and its positions.
//!
//! A process may have several clients. Only member ids and connections tell them apart.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use trial_model::{
    event::{ConnectionFailure, Exchange},
    protocol::{ApiKey, ErrorCode, NamedPartition},
    time::Instant,
    units::{GroupId, Offset},
};

use super::rule::{Observation, RequestRef, Setback, Streak, is_commit};
use crate::scene::Scene;

#[derive(Default)]
pub(super) struct ClientProcess {
    /// The requests without a response, by their numbers.
    pub(super) pending: BTreeMap<u64, (Instant, Exchange)>,
    /// The number in the trace of each request.
    pub(super) events: BTreeMap<u64, usize>,
    pub(super) members: Vec<Membership>,
    pub(super) reads: BTreeMap<NamedPartition, PartitionRead>,
    /// The connections that were open and have failed.
    lost: BTreeSet<u32>,
}

/// A member of a group, from its first accepted join until it leaves.
pub(super) struct Membership {
    pub(super) group: GroupId,
    pub(super) id: String,
    /// Only a member of a classic group names it.
    pub(super) session_timeout: Option<Duration>,
    /// Only other members are given it.
    pub(super) heartbeat_interval: Duration,
    /// Empty in a share group, whose members own nothing.
    pub(super) assigned: Vec<NamedPartition>,
    pub(super) assigned_at: Instant,
    /// The last request or response that keeps its session alive.
    pub(super) contact: RequestRef,
    /// The error of the last response, or the later end of its connection.
    pub(super) setback: Option<Setback>,
}

impl Membership {
    /// Whether it knows that it has to join again.
    pub(super) fn is_fenced(&self) -> bool {
        use ErrorCode::{FencedInstanceId, FencedMemberEpoch, IllegalGeneration, UnknownMemberId};
        matches!(
            self.setback,
            Some(Setback::Error(
                _,
                FencedInstanceId | FencedMemberEpoch | IllegalGeneration | UnknownMemberId
            ))
        )
    }
}

#[derive(Default)]
pub(super) struct PartitionRead {
    /// The last fetch since the partition was assigned, and its offset.
    pub(super) fetch: Option<(RequestRef, Offset)>,
    pub(super) read_committed: bool,
    /// The last response with other records than the one before, and their end.
    pub(super) received: Option<(RequestRef, Offset)>,
    /// The fetch offset of that response.
    received_from: Option<Offset>,
    /// How many responses have repeated it.
    pub(super) repeats: u64,
    /// The offsets that it has fetched from, has got records up to, or was given as committed.
    pub(super) reached: BTreeSet<Offset>,
    /// The offsets that ListOffsets has returned.
    pub(super) listed: BTreeSet<Offset>,
    /// The setbacks since the last fetch without an error, unless a retry of the first has succeeded.
    pub(super) setbacks: Option<Streak>,
}

impl PartitionRead {
    /// Where its next fetch should begin.
    pub(super) fn position(&self) -> Option<Offset> {
        let (request, offset) = self.fetch?;
        Some(self.received.filter(|it| it.0.nth == request.nth).map_or(offset, |it| it.1))
    }
}

fn is_heartbeat(api: ApiKey) -> bool {
    matches!(api, ApiKey::Heartbeat | ApiKey::ConsumerGroupHeartbeat | ApiKey::ShareGroupHeartbeat)
}

pub(super) fn is_rebalance(api: ApiKey) -> bool {
    matches!(api, ApiKey::JoinGroup | ApiKey::SyncGroup)
}

/// Whether the scene's program has itself closed this connection.
pub(super) fn has_closed(scene: Scene<'_>, connection: u32) -> bool {
    let traffic = scene.history.wire.nodes.get(&scene.node);
    traffic.and_then(|it| it.closed.get(&connection)).is_some_and(|at| *at <= scene.at)
}

impl ClientProcess {
    pub(super) fn cite(&self, at: Instant, it: &Exchange) -> RequestRef {
        let event = self.events.get(&it.nth).copied().unwrap_or_default();
        RequestRef { at, nth: it.nth, event, api: it.api, broker: it.broker, connection: it.connection }
    }

    pub(super) fn is_open(&self, scene: Scene<'_>, connection: u32) -> bool {
        !self.lost.contains(&connection) && !has_closed(scene, connection)
    }

    /// The last fetch of each partition of a member.
    pub(super) fn fetches_of(&self, member: &Membership) -> impl Iterator<Item = RequestRef> {
        member.assigned.iter().filter_map(|it| Some(self.reads.get(it)?.fetch?.0))
    }

    /// Whether its consumer was closed without LeaveGroup, as a static member is, or one without a coordinator.
    pub(super) fn is_closed(&self, scene: Scene<'_>, member: &Membership) -> bool {
        let connections = || self.fetches_of(member).chain([member.contact]).map(|it| it.connection);
        connections().all(|it| !self.is_open(scene, it)) && connections().any(|it| has_closed(scene, it))
    }

    pub(super) fn apply(&mut self, scene: Scene<'_>, observation: Observation<'_>) {
        match observation {
            Observation::Request(request) => self.request(scene.at, request),
            Observation::Response { request, response } => {
                self.group_response(scene, request, response);
                self.read_response(scene.at, request, response);
            }
            Observation::Disconnect(it) if it.was_open => {
                let setback = Setback::Connection(scene.at, it);
                self.lost.insert(it.connection);
                for member in self.members.iter_mut().filter(|of| of.contact.connection == it.connection) {
                    member.setback.get_or_insert(setback);
                }
                for (_, (sent, request)) in
                    self.pending.extract_if(.., |_, of| of.1.connection == it.connection)
                {
                    // A consumer that is closed abandons its fetch before that is overdue.
                    let wait = Duration::from_millis(request.fields.max_wait_ms.unwrap_or(0).into());
                    if it.why == ConnectionFailure::Abandoned
                        && scene.at.since(sent) < wait + Duration::from_secs(1)
                    {
                        continue;
                    }
                    for (partition, _) in
                        request.partitions.into_iter().filter(|_| request.api == ApiKey::Fetch)
                    {
                        let read = self.reads.entry(partition).or_default();
                        read.setbacks = Some(Streak::extended(read.setbacks, setback));
                    }
                }
            }
            _ => {}
        }
    }

    /// The member whose session this request keeps alive. In a classic group a commit does so, too.
    fn sender(&mut self, request: &Exchange, id: Option<&String>) -> Option<&mut Membership> {
        let is_it =
            |it: &&mut Membership| request.fields.group.as_ref() == Some(&it.group) && id == Some(&it.id);
        self.members.iter_mut().find(is_it).filter(|it| {
            is_heartbeat(request.api)
                || is_rebalance(request.api)
                || (request.api == ApiKey::OffsetCommit && it.session_timeout.is_some())
        })
    }

    fn request(&mut self, at: Instant, request: &Exchange) {
        let (cited, fields) = (self.cite(at, request), &request.fields);
        if fields.acks != Some(0) {
            self.pending.insert(request.nth, (at, request.clone()));
        }
        if request.api == ApiKey::LeaveGroup || (is_heartbeat(request.api) && fields.generation < Some(0)) {
            let is_named =
                |id: &str| fields.member.as_ref().is_none_or(|all| all.is_empty() || all.contains(id));
            self.members.retain(|it| fields.group.as_ref() != Some(&it.group) || !is_named(&it.id));
        } else if let Some(member) = self.sender(request, fields.member.as_ref()) {
            member.contact = cited;
        }
        for (partition, asked) in request.partitions.iter().filter(|_| request.api == ApiKey::Fetch) {
            let read = self.reads.entry(partition.clone()).or_default();
            read.fetch = asked.offset.map(|offset| (cited, offset));
            read.read_committed = fields.read_committed == Some(true);
            read.reached.extend(asked.offset);
        }
    }

    fn group_response(&mut self, scene: Scene<'_>, request: &Exchange, response: &Exchange) {
        let (cited, fields) = (self.cite(scene.at, response), &response.fields);
        let (Some(group), Some(id)) =
            (&fields.group, fields.member.as_ref().or(request.fields.member.as_ref()))
        else {
            return;
        };
        let millis = |it: u32| Duration::from_millis(it.into());
        let joins = request.api == ApiKey::JoinGroup
            || (is_heartbeat(request.api) && request.fields.generation == Some(0));
        // A consumer that is closed during its join sends LeaveGroup before it has the response.
        let leaves = |it: &Exchange| {
            it.connection == request.connection
                && (it.api == ApiKey::LeaveGroup
                    || (!is_commit(it) && it.fields.generation.is_some_and(|it| it < 0)))
        };
        if joins
            && fields.error.is_none()
            && self.sender(request, Some(id)).is_none()
            && !self.pending.values().any(|it| leaves(&it.1))
        {
            // A consumer that has lost its session joins with a new id.
            let mut members = std::mem::take(&mut self.members);
            members.retain(|it| {
                let connection = it.contact.connection;
                it.group != *group
                    || (connection != cited.connection && self.is_open(scene, connection) && !it.is_fenced())
            });
            members.push(Membership {
                group: group.clone(),
                id: id.clone(),
                session_timeout: request.fields.session_timeout_ms.map(millis),
                heartbeat_interval: fields.heartbeat_interval_ms.map(millis).unwrap_or_default(),
                assigned: Vec::new(),
                assigned_at: scene.at,
                contact: cited,
                setback: None,
            });
            self.members = members;
        }
        let Some(member) = self.sender(request, Some(id)) else { return };
        (member.contact, member.setback) = (cited, response.error().map(|it| Setback::Error(cited, it)));
        if fields.assigned.is_some() && request.api != ApiKey::ShareGroupHeartbeat {
            let assigned = response.partitions.iter().map(|it| it.0.clone()).collect();
            let former = std::mem::replace(&mut member.assigned, assigned);
            member.assigned_at = scene.at;
            for (partition, _) in response.partitions.iter().filter(|it| !former.contains(&it.0)) {
                let read = self.reads.entry(partition.clone()).or_default();
                (read.fetch, read.received, read.repeats, read.setbacks) = (None, None, 0, None);
            }
        }
    }

    fn read_response(&mut self, at: Instant, request: &Exchange, response: &Exchange) {
        use ApiKey::{Fetch, ListOffsets, OffsetFetch, OffsetForLeaderEpoch};
        if !matches!(request.api, Fetch | ListOffsets | OffsetFetch | OffsetForLeaderEpoch) {
            return;
        }
        let cited = self.cite(at, response);
        // An incremental fetch response leaves out the partitions without news.
        let failed: Vec<_> =
            response.partitions.iter().filter(|it| it.1.error.is_some()).map(|it| &it.0).collect();
        if request.api == Fetch && response.fields.error.is_none() {
            for (partition, _) in request.partitions.iter().filter(|it| !failed.contains(&&it.0)) {
                self.reads.entry(partition.clone()).or_default().setbacks = None;
            }
        }
        // An error of the whole group names no partition.
        if let Some(error) =
            response.fields.error.filter(|_| request.api == OffsetFetch && response.partitions.is_empty())
        {
            for (partition, _) in &request.partitions {
                let read = self.reads.entry(partition.clone()).or_default();
                if read.fetch.is_none() {
                    read.setbacks = Some(Streak::extended(read.setbacks, Setback::Error(cited, error)));
                }
            }
        }
        for (partition, fields) in &response.partitions {
            let read = self.reads.entry(partition.clone()).or_default();
            if fields.error.is_none() {
                read.setbacks
                    .take_if(|it| matches!(it.first, Setback::Error(of, _) if of.api == request.api));
            }
            let from = read.fetch.map(|it| it.1);
            match (fields.error, request.api, fields.end) {
                (Some(error), ..) => {
                    read.setbacks = Some(Streak::extended(read.setbacks, Setback::Error(cited, error)));
                }
                (_, Fetch, Some(end))
                    if read.received.is_some_and(|it| it.1 == end) && read.received_from == from =>
                {
                    read.repeats += 1
                }
                (_, Fetch, Some(end)) => {
                    (read.received, read.received_from, read.repeats) = (Some((cited, end)), from, 0);
                    read.reached.insert(end);
                }
                (_, ListOffsets, _) => read.listed.extend(fields.offset),
                (_, OffsetFetch, _) => read.reached.extend(fields.offset),
                _ => {}
            }
        }
    }
}
