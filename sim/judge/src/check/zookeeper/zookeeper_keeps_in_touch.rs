//! Do ZooKeeper's servers and clients answer each other, and give up on each other, on time? (`WB-ZkContact`)
//!
//! A new connection, session or election repairs each such mistake, so other checks see only a delay.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem,
    time::Duration,
};

use trial_model::{
    config::{GroupProtocolChoice, ZooKeeperConfig},
    event::{BrokerState, Event, EventKind, ZooKeeperRole},
    machine::{Channel, ConnectionId, Input, Outgoing, command::NodeCommand},
    node::Role,
    protocol::{
        Request, Response,
        api::{
            zab::{ZabRequest, ZabResponse},
            zookeeper::{
                KeeperError, Operation, SessionId, WatchKind, ZooKeeperRequest, ZooKeeperResponse, Zxid,
            },
        },
    },
    time::Instant,
    units::{CorrelationId, NodeId},
};
use trial_scenario::file::Coordination;

use super::{Finding, Inspect, declare};
use crate::monitor::{Breach, InFlight, Process, ROUNDING, Sent, Step};

declare! {
    safety(zookeeper_keeps_in_touch, "WB-ZkContact").only_under(Coordination::ZooKeeper).early();
    about "ZooKeeper's leader, followers and clients ping each other in time. They give up on a silent peer after its timeout, and no sooner. A server answers reads and votes at once, and passes writes and signs of life on to its leader. A client resumes its session at the next server.";
    needs [TimelyResponses];
    judged_by Inspect: ZooKeeperKeepsInTouch;
    leads_to [];
    finds ZooKeeperPeerNeglected "{node} does not keep in touch with {detail}";
}

const LEADER: &str = "its leader";
const FOLLOWER: &str = "a follower";
const CLIENT: &str = "a client";
const SERVER: &str = "ZooKeeper";

fn demand(holds: bool, peer: &'static str, but: &str) -> Result<(), Breach> {
    if holds {
        Ok(())
    } else {
        Err(Breach::new(Finding::ZooKeeperPeerNeglected, "does not keep in touch with", peer, but))
    }
}

struct ZooKeeperKeepsInTouch;

impl Inspect for ZooKeeperKeepsInTouch {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        let is_client = match process.role {
            Role::ZooKeeper(it) => {
                return Some(Box::new((
                    Ensemble { config: it.clone(), ..Ensemble::default() },
                    Sessions::default(),
                )));
            }
            Role::BrokerOnZooKeeper(..) => !process.has_threads,
            Role::Consumer(it) => it.group_protocol == GroupProtocolChoice::ZooKeeper,
            _ => false,
        };
        if is_client { Some(Box::new(Client { servers: process.voters, ..Client::default() })) } else { None }
    }
}

fn sends(step: &Step<'_>, is_it: impl Fn(&ZabRequest) -> bool) -> bool {
    step.requests().any(|(_, request)| matches!(request, Request::Zab(it) if is_it(it)))
}

/// What a server owes to the other servers.
#[derive(Default)]
struct Ensemble {
    config: ZooKeeperConfig,
    is_serving: bool,
    /// The leader to which it has a connection, and when it last heard from it.
    leader: Option<(NodeId, Instant)>,
    has_lost_leader: bool,
    /// When each follower that has the leader's history was last heard, and last pinged.
    followers: BTreeMap<ConnectionId, (Instant, Instant)>,
    /// Whether a follower connects in this step. That ends its former connection.
    has_new_follower: bool,
    owes_vote: bool,
}

impl Inspect for Ensemble {
    fn takes(&mut self, now: Instant, input: &Input, _: Option<Sent>) {
        match input {
            Input::Response { from, .. } => {
                self.leader.iter_mut().filter(|it| it.0 == *from).for_each(|it| it.1 = now)
            }
            Input::Disconnected { peer, channel: Channel::MAIN, .. } => {
                self.has_lost_leader = self.leader.take_if(|it| it.0 == *peer).is_some()
            }
            Input::Closed { connection } => _ = self.followers.remove(connection),
            Input::Request { connection, request, .. } => {
                self.followers.entry(*connection).and_modify(|it| it.0 = now);
                match &**request {
                    Request::Zab(ZabRequest::FollowerInfo(_)) => self.has_new_follower = true,
                    Request::Zab(ZabRequest::Notify(it)) => {
                        self.owes_vote = self.is_serving && it.role == ZooKeeperRole::Looking
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        let (now, limit, interval) = (step.now, self.config.sync_timeout(), self.config.tick_time / 2);
        let is_silent = |heard: Instant| heard + limit <= now + ROUNDING;
        let mut looks = false;
        for event in step.events {
            match event {
                Event::Halted { .. } => return Ok(()),
                Event::ZooKeeperRoleChanged { role: ZooKeeperRole::Looking, .. } => {
                    looks = true;
                    let has_cause =
                        !mem::take(&mut self.is_serving) || self.leader.is_none_or(|it| is_silent(it.1));
                    demand(has_cause, LEADER, "it gives up before syncLimit")?;
                }
                Event::ZooKeeperRoleChanged { .. } => self.is_serving = true,
                _ => {}
            }
        }
        let may_close = mem::take(&mut self.has_new_follower) || looks;
        for mail in step.mail {
            match mail {
                Outgoing::Request { to, request, .. }
                    if matches!(**request, Request::Zab(ZabRequest::FollowerInfo(_))) =>
                {
                    demand(
                        self.leader.replace((*to, now)).is_none(),
                        LEADER,
                        "it connects while it has a connection",
                    )?;
                }
                Outgoing::Disconnect { channel: Channel::MAIN, .. } => self.leader = None,
                Outgoing::Reply { connection, response, .. }
                    if matches!(**response, Response::Zab(ZabResponse::Ping | ZabResponse::UpToDate(_))) =>
                {
                    self.followers.entry(*connection).or_insert((Instant::FOREVER, now)).1 = now;
                }
                Outgoing::Close { connection } => {
                    let heard = self.followers.remove(connection).map(|it| it.0).filter(|it| *it <= now);
                    demand(
                        may_close || heard.is_none_or(is_silent),
                        FOLLOWER,
                        "it gives up before syncLimit",
                    )?;
                }
                _ => {}
            }
        }
        demand(
            !looks || self.followers.is_empty(),
            FOLLOWER,
            "it keeps the connection, and no longer leads",
        )?;
        let has_voted =
            !mem::take(&mut self.owes_vote) || sends(step, |it| matches!(it, ZabRequest::Notify(_)));
        demand(has_voted, "a server without a leader", "it does not answer its vote")?;
        let deadline = (step.deadline)();
        let wakes_by = |due: Instant| deadline <= due + ROUNDING;
        if mem::take(&mut self.has_lost_leader) && !looks {
            let retries = !self.is_serving && wakes_by(now + Duration::from_secs(1));
            demand(
                retries,
                LEADER,
                "it has lost the connection, and neither connects again nor asks for votes",
            )?;
        }
        let patience = if self.is_serving { limit } else { self.config.init_timeout() };
        demand(
            self.leader.is_none_or(|it| wakes_by(it.1 + patience)),
            LEADER,
            "it waits for longer than its limit",
        )?;
        self.followers.values().try_for_each(|(heard, pinged)| {
            demand(wakes_by(*pinged + interval), FOLLOWER, "it does not ping twice in a tick")?;
            demand(wakes_by(*heard + limit + interval), FOLLOWER, "it waits for longer than syncLimit")
        })
    }
}

/// What a server owes to its clients.
#[derive(Default)]
struct Sessions {
    /// The session of each connection, and its unanswered requests: `true` for one that needs the leader.
    connections: BTreeMap<ConnectionId, (SessionId, VecDeque<(CorrelationId, bool)>)>,
    /// When each session was last heard of, in the server's present role.
    heard: BTreeMap<SessionId, Instant>,
    /// The sessions that were heard since the leader's last ping.
    unreported: BTreeSet<SessionId>,
    owes_write: bool,
    owes_report: bool,
}

impl Inspect for Sessions {
    fn takes(&mut self, now: Instant, input: &Input, _: Option<Sent>) {
        match input {
            Input::Request { connection, correlation, request, .. } => {
                if let Request::ZooKeeper(request @ (ZooKeeperRequest::Call(_) | ZooKeeperRequest::Ping)) =
                    &**request
                    && let Some((session, open)) = self.connections.get_mut(connection)
                {
                    self.owes_write =
                        matches!(request, ZooKeeperRequest::Call(it) if !matches!(it, Operation::Read(..)));
                    open.push_back((*correlation, self.owes_write));
                    self.heard.insert(*session, now);
                    self.unreported.insert(*session);
                }
            }
            Input::Response { response, .. } => {
                self.owes_report = matches!(**response, Response::Zab(ZabResponse::Ping))
            }
            Input::Closed { connection } => _ = self.connections.remove(connection),
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        for mail in step.mail {
            match mail {
                Outgoing::Reply { connection, correlation, response, .. } => match &**response {
                    Response::ZooKeeper(ZooKeeperResponse::Connected(Some((session, _)))) => {
                        self.connections.insert(*connection, (*session, VecDeque::new()));
                    }
                    Response::ZooKeeper(ZooKeeperResponse::Done(_) | ZooKeeperResponse::Pong(_)) => {
                        self.connections
                            .entry(*connection)
                            .and_modify(|it| it.1.retain(|open| open.0 != *correlation));
                    }
                    _ => {}
                },
                Outgoing::Close { connection } => _ = self.connections.remove(connection),
                _ => {}
            }
        }
        for event in step.events {
            match event {
                Event::ZooKeeperRoleChanged { .. } => (self.heard, self.unreported) = Default::default(),
                Event::ZooKeeperSessionExpired { session, timeout, .. } => {
                    let is_over = self.heard.remove(session).is_none_or(|at| at + *timeout <= step.now);
                    demand(is_over, CLIENT, "it expires the session before its timeout")?;
                }
                Event::ZooKeeperApplied { transaction } if transaction.call.operation == "closeSession" => {
                    let is_closed = self.connections.values().all(|it| it.0 != transaction.call.session);
                    demand(is_closed, CLIENT, "it keeps the connection of a closed session")?;
                }
                _ => {}
            }
        }
        if mem::take(&mut self.owes_write) {
            let passes_on = step.has(EventKind::ZooKeeperProposed)
                || sends(step, |it| matches!(it, ZabRequest::Submit(_)));
            demand(passes_on, CLIENT, "it neither proposes nor forwards its write")?;
        }
        if mem::take(&mut self.owes_report) && !self.unreported.is_empty() {
            let heard = mem::take(&mut self.unreported);
            let reports = sends(
                step,
                |it| matches!(it, ZabRequest::Touched(all) if heard.iter().all(|it| all.contains(it))),
            );
            demand(reports, LEADER, "it does not answer a ping with the sessions that it has heard")?;
        }
        let has_answered = self.connections.values().all(|it| it.1.front().is_none_or(|open| open.1));
        demand(has_answered, CLIENT, "it does not answer a read or a ping whose turn it is")
    }
}

/// What a client owes to its session.
#[derive(Default)]
struct Client {
    servers: usize,
    /// The server to which it has a connection.
    server: Option<NodeId>,
    /// The server that it has lost last, unless its session has expired there.
    lost: Option<NodeId>,
    session: Option<SessionId>,
    /// The session timeout, while the session works on this connection.
    timeout: Option<Duration>,
    seen: Zxid,
    /// The watches of the session that have not fired.
    watches: BTreeSet<(WatchKind, String)>,
    heard_at: Instant,
    sent_at: Instant,
    is_closing: bool,
}

impl Client {
    fn lose(&mut self, peer: NodeId) {
        if self.server.take_if(|it| *it == peer).is_some() {
            (self.lost, self.timeout) = (self.session.map(|_| peer), None);
        }
    }
}

impl Inspect for Client {
    fn takes(&mut self, now: Instant, input: &Input, _: Option<Sent>) {
        match input {
            Input::Response { from, channel: Channel::ZOOKEEPER, response, .. }
                if self.server == Some(*from) =>
            {
                self.heard_at = now;
                match &**response {
                    Response::ZooKeeper(ZooKeeperResponse::Connected(granted)) => {
                        (self.session, self.timeout) = granted.unzip();
                        self.watches.retain(|_| granted.is_some());
                        (self.sent_at, self.seen) = (now, granted.map_or(Zxid(0), |_| self.seen));
                    }
                    Response::ZooKeeper(ZooKeeperResponse::Done(it))
                        if matches!(
                            it.error(),
                            Some(KeeperError::SessionExpired | KeeperError::SessionMoved)
                        ) =>
                    {
                        self.timeout = None
                    }
                    _ => {}
                }
            }
            Input::Disconnected { peer, channel: Channel::ZOOKEEPER, .. } => self.lose(*peer),
            Input::Told(it) => self.is_closing |= matches!(**it, NodeCommand::Shutdown),
            _ => {}
        }
    }

    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        for event in step.events {
            match event {
                Event::ZooKeeperAnswered { call, watch } => {
                    self.seen = self.seen.max(call.zxid);
                    self.watches.extend(watch.map(|kind| (kind, call.path.clone())));
                }
                Event::ZooKeeperWatchFired { what, path } => {
                    self.watches.retain(|it| it.1 != *path || !what.fires().contains(&it.0))
                }
                Event::Halted { .. } | Event::BrokerStateChanged { state: BrokerState::ShuttingDown } => {
                    self.is_closing = true
                }
                _ => {}
            }
        }
        if self.is_closing {
            return Ok(());
        }
        let silence = step.now.since(self.heard_at);
        for mail in step.mail {
            match mail {
                Outgoing::Request { to, channel: Channel::ZOOKEEPER, request, .. } => {
                    let pause = step.now.since(mem::replace(&mut self.sent_at, step.now));
                    match &**request {
                        Request::ZooKeeper(ZooKeeperRequest::Connect { seen, session, .. }) => {
                            demand(
                                self.server.replace(*to).is_none(),
                                SERVER,
                                "it connects while it has a connection",
                            )?;
                            demand(
                                self.servers == 1 || self.lost != Some(*to),
                                SERVER,
                                "it does not try the next server",
                            )?;
                            demand(
                                (*seen, *session) == (self.seen, self.session),
                                SERVER,
                                "it does not resume its session",
                            )?;
                        }
                        Request::ZooKeeper(ZooKeeperRequest::SetWatches(_, all)) => {
                            demand(
                                all.iter().eq(&self.watches),
                                SERVER,
                                "it sets other watches than it has",
                            )?;
                        }
                        Request::ZooKeeper(ZooKeeperRequest::Ping) => {
                            demand(
                                self.timeout.is_none_or(|it| pause >= it / 6),
                                SERVER,
                                "it pings without need",
                            )?;
                        }
                        _ => {
                            demand(self.server == Some(*to), SERVER, "it sends a request without a session")?
                        }
                    }
                }
                Outgoing::Disconnect { peer, channel: Channel::ZOOKEEPER } => {
                    let is_over = self.timeout.is_none_or(|it| silence + ROUNDING >= it * 2 / 3);
                    demand(is_over, SERVER, "it gives up before two thirds of its session timeout")?;
                    self.lose(*peer);
                }
                _ => {}
            }
        }
        let Some(third) = self.timeout.map(|it| it / 3 + ROUNDING) else { return Ok(()) };
        demand(silence <= third * 2, SERVER, "it waits for longer than two thirds of its session timeout")?;
        demand(
            step.now.since(self.sent_at) <= third,
            SERVER,
            "it is silent for a third of its session timeout",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::monitor::testing::Script;

    fn server() -> Script {
        Script::new(check(), Role::ZooKeeper(ZooKeeperConfig::default()))
    }

    #[test]
    fn a_follower_waits_for_its_leader_for_sync_limit() {
        let becomes = |role| Event::ZooKeeperRoleChanged { role, epoch: 1, leader: None };
        let follower = || {
            server().asks(Request::Zab(ZabRequest::FollowerInfo(0))).says(becomes(ZooKeeperRole::Following))
        };
        let limit = ZooKeeperConfig::default().sync_timeout().as_millis() as u64;
        assert_eq!([limit, limit + 10].map(|it| follower().sleeps(it).breach()), [None, Some(LEADER)]);
        assert_eq!(
            [limit, limit - 10].map(|it| follower().wait(it).says(becomes(ZooKeeperRole::Looking)).breach()),
            [None, Some(LEADER)]
        );
    }

    #[test]
    fn the_ping_of_a_session_is_answered_at_once() {
        let pings = [None, Some((SessionId(1), Duration::from_secs(6)))].map(|granted| {
            let connected = server().answers(Response::ZooKeeper(ZooKeeperResponse::Connected(granted)));
            connected.gets_request(Request::ZooKeeper(ZooKeeperRequest::Ping)).breach()
        });
        assert_eq!(pings, [None, Some(CLIENT)]);
    }
}
