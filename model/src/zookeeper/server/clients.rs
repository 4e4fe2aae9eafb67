//! The clients of one server: their sessions, the order of their requests, and their watches.
//!
//! A write goes to the leader at once, and is answered when this server applies it. A read waits for the earlier writes of
//! its connection, and is answered before the next transaction is applied. Watches belong to a connection and end with it.

use alloc::{collections::VecDeque, string::String, vec::Vec};
use core::time::Duration;

use super::{Role, ZooKeeperServer, watches::Watches};
use crate::{
    flat::FlatMap,
    machine::{Caller, ConnectionId, Effects, Outgoing},
    protocol::{
        Response,
        api::zab::{Action, Submission, ZabRequest},
    },
    time::Now,
    zookeeper::{
        Answer, KeeperError, Operation, Refusal, Returned, ServerStatus, SessionId, WatchKind, ZnodeEvent,
        ZooKeeperRequest, ZooKeeperResponse, Zxid,
    },
};

/// A request that is not answered yet.
#[derive(Clone, Debug)]
enum Waiting {
    /// It is at the leader, with this ticket.
    Submitted(u64),
    /// This server answers it in its turn.
    Local(ZooKeeperRequest),
}

#[derive(Clone, Debug)]
struct Connection {
    /// The request that has opened it.
    opener: Caller,
    /// The session that the client has, or asks for.
    session: Option<SessionId>,
    /// Whether the client was told its session.
    is_open: bool,
    waiting: VecDeque<(Caller, Waiting)>,
    watches: Watches,
}

/// The connections of clients.
#[derive(Clone, Debug)]
pub(super) struct Clients {
    connections: FlatMap<ConnectionId, Connection>,
    /// Begins at a random number, so that tickets of other servers and earlier processes do not match.
    last_ticket: u64,
}

impl Clients {
    pub fn new(random: u64) -> Clients {
        Clients { connections: FlatMap::new(), last_ticket: random >> 1 }
    }

    pub fn forget(&mut self, connection: ConnectionId) {
        self.connections.remove(&connection);
    }

    pub fn disconnect_all(&mut self, effects: &mut Effects) {
        self.disconnect(|_| true, effects);
    }

    fn disconnect(&mut self, is_meant: impl Fn(&Connection) -> bool, effects: &mut Effects) {
        self.connections.retain(|connection, it| {
            effects.mail.extend(is_meant(it).then_some(Outgoing::Close { connection: *connection }));
            !is_meant(it)
        });
    }

    /// Queues a request that goes to the leader, and returns its ticket.
    fn submitted(&mut self, caller: Caller) -> u64 {
        self.last_ticket += 1;
        if let Some(connection) = self.connections.get_mut(&caller.connection) {
            connection.waiting.push_back((caller, Waiting::Submitted(self.last_ticket)));
        }
        self.last_ticket
    }

    /// Takes out the request with this ticket. It is the oldest of its connection.
    fn take(&mut self, ticket: u64) -> Option<(Caller, &mut Connection)> {
        let is_it = |it: &mut (Caller, Waiting)| matches!(it.1, Waiting::Submitted(own) if own == ticket);
        self.connections.values_mut().find_map(|it| Some((it.waiting.pop_front_if(is_it)?.0, it)))
    }
}

fn reply(caller: Caller, response: ZooKeeperResponse, effects: &mut Effects) {
    effects.reply(caller, Response::ZooKeeper(response));
}

impl ZooKeeperServer {
    pub(super) fn on_client(
        &mut self,
        now: Now,
        caller: Caller,
        request: ZooKeeperRequest,
        effects: &mut Effects,
    ) {
        let known = self.clients.connections.get(&caller.connection);
        let session = known.and_then(|it| it.session.filter(|_| it.is_open));
        match (request, session) {
            (ZooKeeperRequest::Status, _) => reply(caller, ZooKeeperResponse::Status(self.status()), effects),
            // A server that is behind the client would show it older data than it has seen.
            (ZooKeeperRequest::Connect { seen, timeout, session }, None)
                if known.is_none() && self.is_serving() && seen <= self.tree.applied() =>
            {
                self.connect(now, caller, timeout, session, effects);
            }
            (ZooKeeperRequest::Connect { .. }, _) | (_, None) => {
                self.clients.forget(caller.connection);
                effects.mail.push(Outgoing::Close { connection: caller.connection });
            }
            (request, Some(session)) => {
                match &mut self.role {
                    Role::Leading(leader) => leader.touch(now.monotonic, session, self.config.tick_time),
                    Role::Following(follower) => drop(follower.touched.insert(session)),
                    Role::Loading | Role::Looking(_) => {}
                }
                match request {
                    ZooKeeperRequest::Call(operation) if !matches!(operation, Operation::Read(..)) => {
                        self.submit(now, caller, session, Action::Call(operation), effects);
                    }
                    request => {
                        if let Some(connection) = self.clients.connections.get_mut(&caller.connection) {
                            connection.waiting.push_back((caller, Waiting::Local(request)));
                        }
                        self.answer_local(caller.connection, effects);
                    }
                }
            }
        }
    }

    fn connect(
        &mut self,
        now: Now,
        caller: Caller,
        wanted: Duration,
        session: Option<SessionId>,
        effects: &mut Effects,
    ) {
        self.clients.disconnect(|it| session.is_some() && it.session == session, effects);
        let (waiting, watches) = Default::default();
        let connection = Connection { opener: caller, session, is_open: false, waiting, watches };
        self.clients.connections.insert(caller.connection, connection);
        let Some(session) = session else {
            let action = Action::OpenSession(self.config.session_timeout(wanted));
            return self.submit(now, caller, SessionId(0), action, effects);
        };
        let ticket = self.clients.submitted(caller);
        if let Role::Leading(leader) = &mut self.role {
            let timeout = leader.revalidate(now.monotonic, session, self.setup.id, self.config.tick_time);
            self.on_revalidated(ticket, timeout, effects);
        } else {
            self.tell_leader(ZabRequest::Revalidate(ticket, session), effects);
        }
    }

    /// The leader has said whether a session lives.
    pub(super) fn on_revalidated(&mut self, ticket: u64, timeout: Option<Duration>, effects: &mut Effects) {
        let Some((caller, connection)) = self.clients.take(ticket) else { return };
        connection.is_open = true;
        reply(caller, ZooKeeperResponse::Connected(connection.session.zip(timeout)), effects);
        self.clients.disconnect(|it| timeout.is_none() && it.opener == caller, effects);
    }

    fn submit(
        &mut self,
        now: Now,
        caller: Caller,
        session: SessionId,
        action: Action,
        effects: &mut Effects,
    ) {
        let ticket = self.clients.submitted(caller);
        let submission =
            Submission { ticket, client: caller.node, session, xid: caller.correlation.0, action };
        match self.role {
            Role::Leading(_) => self.propose(now, self.setup.id, submission, effects),
            _ => self.tell_leader(ZabRequest::Submit(submission), effects),
        }
    }

    /// A transaction is applied. If a client of this server has asked for it, the client gets the result.
    pub(super) fn answer_submission(
        &mut self,
        asked: &Submission,
        result: Result<Returned, Refusal>,
        effects: &mut Effects,
    ) {
        if let Some((caller, connection)) = self.clients.take(asked.ticket) {
            let response = if let Action::OpenSession(timeout) = asked.action {
                (connection.session, connection.is_open) = (Some(asked.session), true);
                ZooKeeperResponse::Connected(Some((asked.session, timeout)))
            } else {
                ZooKeeperResponse::Done(Answer { zxid: self.tree.applied(), result })
            };
            reply(caller, response, effects);
            self.answer_local(caller.connection, effects);
            let has_moved = asked.action == Action::Refuse(KeeperError::SessionMoved);
            self.clients.disconnect(|it| has_moved && it.opener.connection == caller.connection, effects);
        }
        if asked.action == Action::Call(Operation::Close) {
            self.clients.disconnect(|it| it.is_open && it.session == Some(asked.session), effects);
        }
    }

    /// Answers the requests of a connection, up to the next one that is at the leader.
    fn answer_local(&mut self, id: ConnectionId, effects: &mut Effects) {
        let zxid = self.tree.applied();
        while let Some(connection) = self.clients.connections.get_mut(&id)
            && let Some((caller, Waiting::Local(request))) =
                connection.waiting.pop_front_if(|it| matches!(it.1, Waiting::Local(_)))
        {
            let result = match request {
                ZooKeeperRequest::Ping => {
                    reply(caller, ZooKeeperResponse::Pong(zxid), effects);
                    continue;
                }
                ZooKeeperRequest::Call(ref operation @ Operation::Read(what, ref path, _)) => {
                    let result = self.tree.read(what, path, connection.session.unwrap_or_default());
                    if let Some(kind) = operation.watch_after(result.as_ref().err().copied()) {
                        connection.watches.set(kind, path);
                    }
                    result
                }
                ZooKeeperRequest::SetWatches(since, watches) => {
                    self.set_watches(caller, since, watches, effects);
                    Ok(Returned::Nothing)
                }
                ZooKeeperRequest::FindWatches(of_type, path, removes) => {
                    let is_found = connection.watches.find(of_type, &path, removes);
                    if is_found { Ok(Returned::Nothing) } else { Err(KeeperError::NoWatcher) }
                }
                ZooKeeperRequest::Fatal(error) => {
                    reply(
                        caller,
                        ZooKeeperResponse::Done(Answer { zxid, result: Err(error.into()) }),
                        effects,
                    );
                    return self.clients.disconnect(|it| it.opener.connection == id, effects);
                }
                ZooKeeperRequest::Other(Some(error)) => Err(error),
                _ => Ok(Returned::Nothing),
            };
            reply(
                caller,
                ZooKeeperResponse::Done(Answer { zxid, result: result.map_err(Into::into) }),
                effects,
            );
        }
    }

    /// Sets watches, such as those of a client's last connection. Those that have missed a change fire now, unless they are
    /// persistent.
    fn set_watches(
        &mut self,
        caller: Caller,
        since: Zxid,
        watches: Vec<(WatchKind, String)>,
        effects: &mut Effects,
    ) {
        for (kind, path) in watches {
            let missed = match (kind, self.tree.stat(&path)) {
                (WatchKind::Persistent | WatchKind::Recursive, _) => None,
                (WatchKind::Exists, stat) => stat.map(|_| ZnodeEvent::NodeCreated),
                (_, None) => Some(ZnodeEvent::NodeDeleted),
                (WatchKind::Data, Some(stat)) => (stat.mzxid > since).then_some(ZnodeEvent::NodeDataChanged),
                (WatchKind::Children, Some(stat)) => {
                    (stat.pzxid > since).then_some(ZnodeEvent::NodeChildrenChanged)
                }
            };
            if let Some(what) = missed {
                self.push(
                    caller.node,
                    caller.connection,
                    Response::ZooKeeper(ZooKeeperResponse::Fired(what, path)),
                    effects,
                );
            } else if let Some(connection) = self.clients.connections.get_mut(&caller.connection) {
                connection.watches.set(kind, &path);
            }
        }
    }

    /// Tells the clients that watch these znodes.
    pub(super) fn fire_watches(&mut self, changes: &[(ZnodeEvent, String)], effects: &mut Effects) {
        for (what, path) in changes {
            let mut watchers = Vec::new();
            for connection in self.clients.connections.values_mut() {
                if connection.watches.fire(*what, path) {
                    watchers.push(connection.opener);
                }
            }
            for Caller { node, connection, .. } in watchers {
                self.push(
                    node,
                    connection,
                    Response::ZooKeeper(ZooKeeperResponse::Fired(*what, path.clone())),
                    effects,
                );
            }
        }
    }

    fn status(&self) -> Option<ServerStatus> {
        let connections = || self.clients.connections.values();
        self.is_serving().then(|| ServerStatus {
            followers: if let Role::Leading(it) = &self.role {
                Some(it.synced().count() as u32)
            } else {
                None
            },
            zxid: self.tree.applied(),
            znodes: self.tree.znode_count() as u64,
            ephemerals: self.tree.ephemerals().count() as u64,
            sessions: self.tree.sessions().len() as u64,
            watches: connections().map(|it| it.watches.count() as u64).sum(),
            connections: connections().len() as u64,
            outstanding: connections().map(|it| it.waiting.len() as u64).sum(),
        })
    }
}
