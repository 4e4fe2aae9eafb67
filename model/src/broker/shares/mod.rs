//! Share groups on a broker. [`share`](crate::share) has their rules.
//!
//! | file | job |
//! |---|---|
//! | `sessions.rs` | ShareFetch and ShareAcknowledge: sessions, acknowledgements, and the response |
//! | `fetching.rs` | how a ShareFetch reads logs, and waits for records |
//! | `leading.rs` | how a leader loads its share partitions, writes their changes and ends their locks |
//! | `persister.rs` | requests to share coordinators |
//! | `hosting.rs` | the share coordinators that this broker hosts |
//! | `offsets.rs` | DescribeShareGroupOffsets |

mod sessions;
mod fetching;
mod leading;
mod persister;
mod hosting;
mod offsets;

use alloc::{collections::VecDeque, vec::Vec};

pub(super) use self::hosting::is_key;
pub use self::hosting::share_state_topic;
use self::{
    leading::Led,
    persister::{Job, Persister},
    sessions::{Pending, Session},
};
use super::{
    Broker, Timer,
    hosting::{Hosted, HostedCoordinator},
    replicas::Slot,
};
use crate::{
    duty::{Audit, duty},
    flat::{FlatMap, FlatSet},
    group::{Coordinator, share::StateChange},
    machine::{Caller, ConnectionId, Effects},
    protocol::{
        ErrorCode, Request, Response,
        share::{ShareGroupHeartbeatRequest, ShareStateCall, ShareStateResponse},
    },
    share::{ShareCoordinator, ShareRules, StateKey},
    time::{Deadlines, Now},
    units::{GroupId, MemberId, TopicId, TopicPartition},
};

/// What a timer of share groups is for.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Due {
    /// A lock in this share partition ends.
    Lock(StateKey),
    /// The ShareFetch of a connection has waited long enough.
    Fetch(ConnectionId),
    /// The back-off of a call to a share coordinator is over.
    Retry(u64),
}

/// Everything that a broker keeps for share groups.
#[derive(Clone, Debug, Default)]
pub(super) struct Shares {
    /// Whether [`Broker::continue_shares`] may find something to do.
    pub(super) has_work: bool,
    hosted: Hosted<ShareCoordinator>,
    /// The requests to these coordinators. Each partition gets its result when its coordinator answers.
    gathering: FlatMap<Caller, hosting::Gathering>,
    sessions: FlatMap<(GroupId, MemberId), Session>,
    /// The group for which each connection has last opened a session. That session may be closed.
    opened: FlatMap<ConnectionId, GroupId>,
    /// The ShareFetch or ShareAcknowledge of each connection that is not answered yet.
    pending: FlatMap<ConnectionId, Pending>,
    led: FlatMap<StateKey, Led>,
    /// Share partitions that may have records for the requests that wait.
    ready: FlatSet<StateKey>,
    /// Connections with sessions that have ended.
    closed: Vec<ConnectionId>,
    /// What the group coordinators of this broker need of share coordinators.
    changes: VecDeque<StateChange>,
    persister: Persister,
    due: Deadlines<Due>,
    last_number: u64,
}

impl Shares {
    fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    /// Whether a topic is `__share_group_state`, to which clients may not produce.
    pub(super) fn owns(&self, topic: TopicId) -> bool {
        self.hosted.owns(topic)
    }

    /// A high watermark has moved: remembers it if a coordinator or a share partition waits for it.
    #[inline]
    pub(super) fn high_watermark_moved(&mut self, slot: Slot, partition: TopicPartition) {
        if self.hosted.topic.is_none() {
            return;
        }
        if self.hosted.by_slot.contains_key(&slot) {
            self.hosted.advance(slot);
        }
        let waiting = self.led.iter().filter(|(key, it)| key.0 == partition && !it.waiting.is_empty());
        self.ready.extend(waiting.map(|(key, _)| key.clone()));
        self.has_work = true;
    }

    pub(super) fn connection_closed(&mut self, connection: ConnectionId) {
        if !self.opened.is_empty() || !self.pending.is_empty() {
            self.closed.push(connection);
            self.has_work = true;
        }
    }

    #[inline]
    pub(super) fn want_changes(&mut self, changes: Vec<StateChange>) {
        if !changes.is_empty() {
            self.changes.extend(changes);
            self.has_work = true;
        }
    }

    fn wake(&mut self, key: &StateKey) {
        self.ready.insert(key.clone());
        self.has_work = true;
    }
}

impl Broker {
    fn share_rules(&self, group: &GroupId) -> ShareRules {
        ShareRules::of(group, &self.metadata.image, &self.config, self.museum())
    }

    /// Serves a request of any API of share groups.
    pub(super) fn serve_shares(&mut self, now: Now, caller: Caller, request: Request, effects: &mut Effects) {
        self.shares.has_work = true;
        let is_on = self.zookeeper.is_none() && self.metadata.image.has_share_groups();
        let is_internal = request.api().routes().iter().all(|(from, to)| from == to);
        match request {
            _ if !is_on && !is_internal => {
                self.answer(caller, request.refused(ErrorCode::UnsupportedVersion), effects)
            }
            Request::ShareGroupHeartbeat(ref it) if !is_valid(it) => {
                self.answer(caller, request.refused(ErrorCode::InvalidRequest), effects);
            }
            Request::ShareGroupHeartbeat(_)
            | Request::AlterShareGroupOffsets(_)
            | Request::DeleteShareGroupOffsets(_) => {
                self.group_request(now, caller, request, effects);
            }
            Request::ShareGroupDescribe(it) => {
                let response = self.described_by(Coordinator::describe_share, &it.groups);
                self.answer(caller, Response::ShareGroupDescribe(response), effects);
            }
            Request::ShareFetch(it) => {
                self.share_request(now, caller, it.session, Some((it.limits, &it.forgotten)), effects)
            }
            Request::ShareAcknowledge(it) => self.share_request(now, caller, it, None, effects),
            Request::DescribeShareGroupOffsets(it) => self.describe_share_offsets(now, caller, it, effects),
            request => {
                if let Some((call, request)) = ShareStateCall::of_request(request) {
                    self.serve_share_state(now, caller, call, request, effects);
                }
            }
        }
    }

    /// Continues one thing that has become possible. Returns whether there was any.
    pub(super) fn continue_shares(&mut self, now: Now, effects: &mut Effects) -> bool {
        if let Some(slot) = self.shares.hosted.next_advanced() {
            self.continue_hosted::<ShareCoordinator>(now, slot, effects);
        } else if let Some(connection) = self.shares.closed.pop() {
            self.end_share_sessions(now, connection, effects);
        } else if let Some(key) = self.shares.ready.pop_first() {
            self.offer_records(now, &key, effects);
        } else if let Some(change) = self.shares.changes.pop_front() {
            self.ask_state(now, change.call.into(), change.request.clone(), Job::Change(change), effects);
        } else if !self.send_state_requests(now, effects) {
            match self.shares.due.next() {
                Some(at) => self.timers.set(at, Timer::Shares),
                None => drop(self.timers.cancel(&Timer::Shares)),
            }
            self.shares.has_work = false;
        }
        self.shares.has_work
    }

    pub(super) fn on_share_timer(&mut self, now: Now, effects: &mut Effects) {
        self.shares.has_work = true;
        while let Some(due) = self.shares.due.pop_due(now.monotonic) {
            match due {
                Due::Lock(key) => self.expire_locks(now, &key, effects),
                Due::Fetch(connection) => self.expire_share_fetch(now, connection, effects),
                Due::Retry(number) => self.retry_state_call(now, number, effects),
            }
        }
    }

    /// The share coordinators have answered the change of a group coordinator.
    fn on_state_changed(
        &mut self,
        now: Now,
        change: StateChange,
        results: &ShareStateResponse,
        effects: &mut Effects,
    ) {
        let waiting = change.waiting.clone();
        let slot = self.coordinator_of(&change.request.group).ok();
        let done = slot.and_then(|slot| {
            self.with_coordinator(now, slot, effects, |it, cx| it.share_state_changed(change, results, cx))
        });
        if let (None, Some((caller, response))) = (done, waiting) {
            Coordinator::answer(self, caller, response.refused(ErrorCode::NotCoordinator), effects);
        }
        self.continue_group_deletions(now, effects);
    }

    pub(super) fn audit_shares(&self) -> Audit {
        let Shares { has_work: false, pending, led, ready, closed, changes, due, .. } = &*self.shares else {
            return Ok(());
        };
        duty!("go on with share groups", ready.is_empty() && closed.is_empty() && changes.is_empty());
        duty!("keep the timer of share groups", self.timers.get(&Timer::Shares) == due.next());
        let timed = due.iter().map(|it| it.0).filter(|it| matches!(it, Due::Fetch(_))).cloned();
        let reading = pending.iter().filter(|(_, it)| it.reads.is_some());
        duty!(
            "time exactly the ShareFetch requests that wait",
            timed.eq(reading.map(|(id, _)| Due::Fetch(*id)))
        );
        for (key, it) in led {
            let leads = self.replica(key.0).is_some_and(|it| it.leader().is_some());
            duty!("drop a share partition", leads && it.failure.is_none());
            duty!("end its read for a share partition", it.reading.is_none());
            duty!(
                "forget a ShareFetch that has ended",
                it.waiting.iter().all(|id| due.get(&Due::Fetch(*id)).is_some())
            );
            let Some(records) = &it.records else { continue };
            // The timer of records that were deleted may stay.
            let timer = due.get(&Due::Lock(key.clone()));
            duty!("time a lock", records.deadline().is_none_or(|end| timer.is_some_and(|at| at <= end)));
            records.audit(|write| {
                self.shares
                    .persister
                    .jobs()
                    .any(|job| matches!(job, Job::Write { write: its, .. } if *its == write))
            })?;
        }
        self.audit_share_sessions()?;
        self.audit_persister()?;
        self.audit_hosted::<ShareCoordinator>()
    }
}

/// Kafka allows an id as long as a UUID.
fn is_member_id(member: &MemberId) -> bool {
    (1..=36).contains(&member.as_str().encode_utf16().count())
}

fn is_valid(heartbeat: &ShareGroupHeartbeatRequest) -> bool {
    let has_topics = heartbeat.topics.as_ref().is_some_and(|it| !it.is_empty());
    let is_blank = |text: &str| text.trim().is_empty();
    is_member_id(&heartbeat.member)
        && ![Some(heartbeat.member.as_str()), Some(heartbeat.group.as_str()), heartbeat.rack.as_deref()]
            .into_iter()
            .flatten()
            .any(is_blank)
        && heartbeat.epoch >= -1
        && (heartbeat.epoch != 0 || has_topics)
}
