//! Does a coordinator remove a member when a timeout is over, and no sooner? (`WB-Expiry`)

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    broker::Broker,
    event::{Event, EventKind, GroupState, RemovalReason},
    group::modern::MemberState,
    machine::{ConnectionId, Input, Outgoing},
    node::{Node, Role},
    protocol::{ErrorCode, Request, Response, configs::ConfigOwner},
    time::Instant,
    units::{CorrelationId, GroupId, MemberId},
};

use super::{Finding, Inspect, Rest, declare};
use crate::monitor::{Breach, InFlight, Process, ROUNDING, Sent, Step};

declare! {
    safety(members_expire_on_time, "WB-Expiry").about_groups().early();
    about "A coordinator removes a member of a consumer group that is silent for its session timeout, or that does not revoke partitions within its rebalance timeout. It removes none before its timeout.";
    needs [TimelyResponses];
    judged_by Inspect: MembersExpireOnTime;
    leads_to [members_leave_for_a_reason];
    relies_on Nothing;
    finds MemberExpiresEarly "{node} removes a member before {detail}";
    finds MemberOutlivesTimeout "{node} keeps a member beyond {detail}";
}

const SESSION: &str = "its session timeout";
const REBALANCE: &str = "its rebalance timeout";

struct MembersExpireOnTime;

impl Inspect for MembersExpireOnTime {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        // A request thread may serve a request whose connection has long been closed.
        let applies =
            matches!(process.role, Role::Broker(_) | Role::BrokerOnZooKeeper(..)) && !process.has_threads;
        if applies { Some(Box::new(Members::default())) } else { None }
    }
}

type MemberKey = (GroupId, MemberId);

#[derive(Default)]
struct Members {
    all: BTreeMap<MemberKey, Expiry>,
    /// The unanswered requests that may renew a session, and when they arrived.
    open: Vec<(ConnectionId, CorrelationId, MemberKey, Instant)>,
    /// The members whose requests have lost their connection in this step.
    disconnected: Vec<MemberKey>,
}

/// When a member may be removed.
#[derive(Default)]
struct Expiry {
    /// The session ends between these times. A request renews it somewhere between its arrival and its response.
    earliest: Instant,
    latest: Instant,
    /// The earliest end of its rebalance timeout.
    rebalance: Instant,
    /// Whether it must have revoked partitions by then.
    is_revoking: bool,
    /// The session timeout for which the times hold.
    session: Duration,
}

/// A member, as its coordinator has it.
struct Stored {
    session: Duration,
    rebalance: Duration,
    /// No session ends while the coordinator holds back a response.
    is_waiting: bool,
    /// `None` with the classic protocol.
    must_revoke: Option<bool>,
}

/// `None` also if the times are in doubt: an operator has set the group's own, or its log has left it with both protocols.
fn stored(broker: &Broker, (group, id): &MemberKey) -> Option<Stored> {
    if broker.image().setting(&ConfigOwner::Group(group.clone()), "consumer.session.timeout.ms").is_some() {
        return None;
    }
    broker.coordinators().find_map(|it| match (it.classic(group), it.state()?.consumer(group)) {
        (Some(classic), None) => classic.members.get(id).map(|it| Stored {
            session: it.session_timeout,
            rebalance: it.rebalance_timeout,
            is_waiting: it.awaiting_join.is_some() || it.awaiting_sync.is_some(),
            must_revoke: None,
        }),
        (None, Some(modern)) => modern.members().get(id).map(|it| Stored {
            session: it
                .classic
                .as_ref()
                .map_or(broker.config().group_consumer_session_timeout_ms, |it| it.session_timeout),
            rebalance: it.rebalance_timeout.unwrap_or(Duration::MAX),
            is_waiting: false,
            must_revoke: it
                .classic
                .is_none()
                .then(|| modern.current(id).state == MemberState::UnrevokedPartitions),
        }),
        _ => None,
    })
}

fn renews_session(response: &Response) -> bool {
    match response {
        Response::Heartbeat(it) => matches!(it.error, None | Some(ErrorCode::RebalanceInProgress)),
        Response::ConsumerGroupHeartbeat(it) => it.error.is_none() && it.epoch > 0,
        Response::JoinGroup(it) => it.error.is_none(),
        Response::SyncGroup(it) => it.error.is_none(),
        _ => false,
    }
}

impl Members {
    fn add(&mut self, broker: &Broker, key: MemberKey, now: Instant) {
        self.all.remove(&key);
        if let Some(Stored { session, .. }) = stored(broker, &key) {
            self.all.insert(
                key,
                Expiry { earliest: now + session, latest: now + session, session, ..Expiry::default() },
            );
        }
    }

    /// The session may have been renewed just now. A member whose timeout has changed is not judged any more.
    fn touch(&mut self, broker: &Broker, key: &MemberKey, now: Instant) -> Option<(&mut Expiry, Stored)> {
        let session = self.all.get(key)?.session;
        let Some(stored) = stored(broker, key).filter(|it| it.session == session) else {
            self.all.remove(key);
            return None;
        };
        let expiry = self.all.get_mut(key)?;
        expiry.latest = now + session;
        Some((expiry, stored))
    }

    fn reports(&mut self, step: &Step<'_>, broker: &Broker, event: &Event) -> Result<(), Breach> {
        let now = step.now;
        match event {
            Event::MemberAdded { group, member, .. } => {
                self.add(broker, (group.clone(), member.clone()), now)
            }
            Event::GroupStateChanged { group, partition, state, members, .. } => {
                let is_load = |it: &Event| {
                    it.kind() == EventKind::CoordinatorLoaded && it.partition() == Some(*partition)
                };
                let is_loaded = step.events.iter().any(is_load);
                for key in members.iter().map(|it| (group.clone(), it.clone())) {
                    if is_loaded {
                        self.add(broker, key, now);
                    } else if let Some((expiry, stored)) = self.touch(broker, &key, now)
                        && stored.must_revoke.is_none()
                    {
                        // A member that has joined may have a new timeout.
                        let waits =
                            matches!(state, GroupState::PreparingRebalance | GroupState::CompletingRebalance);
                        expiry.rebalance =
                            if waits && !stored.is_waiting { now + stored.rebalance } else { now };
                    }
                }
            }
            Event::MemberReconciled { group, member, revoking, .. } => {
                if let Some((expiry, stored)) = self.touch(broker, &(group.clone(), member.clone()), now) {
                    expiry.is_revoking = stored.must_revoke == Some(true) && !revoking.is_empty();
                    expiry.rebalance = match stored.must_revoke {
                        Some(true) => now + stored.rebalance,
                        Some(false) => Instant::FOREVER,
                        None => now,
                    };
                }
            }
            Event::MemberRemoved { group, member, why } => {
                let (timeout, due) = match (why, self.all.remove(&(group.clone(), member.clone()))) {
                    (RemovalReason::SessionExpired, Some(it)) => (SESSION, it.earliest),
                    (RemovalReason::RebalanceExpired | RemovalReason::SyncExpired, Some(it)) => {
                        (REBALANCE, it.rebalance)
                    }
                    _ => return Ok(()),
                };
                if now + ROUNDING < due {
                    let but = format!("{member} of group {group} still had time");
                    return Err(Breach::new(
                        Finding::MemberExpiresEarly,
                        "removes a member before",
                        timeout,
                        but,
                    )
                    .in_group(group));
                }
            }
            _ => {}
        }
        Ok(())
    }
}

impl Inspect for Members {
    fn takes(&mut self, now: Instant, input: &Input, _: Option<Sent>) {
        match input {
            Input::Request { connection, correlation, request, .. } => {
                let (group, member) = match &**request {
                    Request::Heartbeat(it) => (&it.group, &it.member),
                    Request::ConsumerGroupHeartbeat(it) => (&it.group, &it.member),
                    Request::JoinGroup(it) => (&it.group, &it.member),
                    Request::SyncGroup(it) => (&it.group, &it.member),
                    // A commit renews the session in a classic group.
                    Request::OffsetCommit(it) => (&it.group, &it.member),
                    _ => return,
                };
                self.open.push((*connection, *correlation, (group.clone(), member.clone()), now));
            }
            Input::Closed { connection } => {
                self.disconnected.extend(self.open.extract_if(.., |it| it.0 == *connection).map(|it| it.2));
            }
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        let Node::Broker(broker) = step.state else { return Ok(()) };
        step.events.iter().try_for_each(|event| self.reports(step, broker, event))?;
        while let Some(key) = self.disconnected.pop() {
            self.touch(broker, &key, step.now);
        }
        for mail in step.mail {
            if let Outgoing::Reply { connection, correlation, response, .. } = mail
                && let Some(nth) = self.open.iter().position(|it| (it.0, it.1) == (*connection, *correlation))
            {
                let (.., key, arrived) = self.open.remove(nth);
                if let Some((expiry, _)) = self.touch(broker, &key, step.now)
                    && renews_session(response.throttle_and_rest().1)
                {
                    expiry.earliest = expiry.earliest.max(arrived + expiry.session);
                }
            }
        }
        Ok(())
    }

    fn rests(&mut self, step: &Step<'_>, _: &InFlight, rest: Rest<'_>) -> Result<(), Breach> {
        let Node::Broker(broker) = step.state else { return Ok(()) };
        for (key, it) in self.all.iter().filter(|_| broker.is_serving() && rest.are_disks_sound) {
            let (timeout, due) = if it.is_revoking && it.rebalance < it.latest {
                (REBALANCE, it.rebalance)
            } else {
                (SESSION, it.latest)
            };
            if due + ROUNDING < step.now
                && self.open.iter().all(|open| open.2 != *key)
                && stored(broker, key).is_some_and(|it| !it.is_waiting)
            {
                let but = format!(
                    "the timeout of {} in group {} ended {:?} ago",
                    key.1,
                    key.0,
                    step.now.since(due)
                );
                return Err(Breach::new(
                    Finding::MemberOutlivesTimeout,
                    "keeps a member beyond",
                    timeout,
                    but,
                )
                .in_group(&key.0));
            }
        }
        Ok(())
    }
}
