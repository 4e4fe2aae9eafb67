//! A client of ZooKeeper: it keeps a session alive, moves it between servers, and repeats requests without an answer.
//!
//! This is ZooKeeper's Java client together with the layer that Kafka has around it. A repeated write may have been carried
//! out the first time, so its caller must expect `NodeExists` and `BadVersion`. The client learns that its session has
//! expired only from a server. Until then its owner goes on as if nothing had happened.

use alloc::{
    boxed::Box,
    collections::{BTreeSet, VecDeque},
    format,
    string::String,
    vec::Vec,
};
use core::time::Duration;

use super::{
    Answer, KeeperError, Operation, SessionId, WatchKind, ZooKeeperCall, ZooKeeperRequest, ZooKeeperResponse,
    Zxid,
};
use crate::{
    event::{Event, SessionState},
    machine::{Channel, Effects, NodeSetup, Outgoing},
    protocol::Request,
    rng::Rng,
    time::Instant,
    units::{CorrelationId, NodeId},
};

/// The longest random pause before the next server is tried. After a whole round in vain the client waits as long again.
const PAUSE: Duration = Duration::from_secs(1);

/// What the owner of a client has to know besides the answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// The client has a new session, without znodes and watches.
    NewSession,
    /// The session has expired. Operations without an answer are repeated in the next session, unless they are
    /// [dropped](ZooKeeperClient::drop_call).
    Expired,
    /// The watch on this znode has fired.
    Fired(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Link {
    /// The client connects to the next server at this time.
    Resting(Instant),
    /// It waits for its session until this time.
    Connecting(Instant),
    /// When it has last heard the server, and last sent something.
    Connected {
        heard: Instant,
        sent: Instant,
    },
    Closed,
}

/// A client with one session at a time, and one call of several operations at a time.
#[derive(Clone, Debug)]
pub struct ZooKeeperClient {
    /// The servers in the order in which they are tried. The first is the present one.
    servers: VecDeque<NodeId>,
    rng: Rng,
    link: Link,
    /// How many attempts to connect have failed in a row.
    failures: usize,
    /// The timeout that the client asks for, and the one that the session has.
    wanted_timeout: Duration,
    timeout: Duration,
    session: Option<SessionId>,
    seen: Zxid,
    last_xid: u32,
    watches: BTreeSet<(WatchKind, String)>,
    /// The operations of the call, the answers so far, and the ids of the requests in flight.
    operations: Vec<Operation>,
    answers: Vec<Answer>,
    in_flight: VecDeque<CorrelationId>,
    is_closing: bool,
    notices: VecDeque<Notice>,
}

impl ZooKeeperClient {
    /// A client of the ensemble `setup.voters`. It connects at its first [`step`](Self::step).
    pub fn new(setup: &NodeSetup, timeout: Duration) -> ZooKeeperClient {
        let mut rng = Rng::named(setup.seed, &format!("{}/zookeeper-client", setup.id));
        let mut servers: Vec<NodeId> = setup.voters.iter().collect();
        servers.sort_by_cached_key(|_| rng.next_u64());
        ZooKeeperClient {
            servers: servers.into(),
            rng,
            link: Link::Resting(Instant::ZERO),
            failures: 0,
            wanted_timeout: timeout,
            timeout,
            session: None,
            seen: Zxid(0),
            last_xid: 0,
            watches: BTreeSet::new(),
            operations: Vec::new(),
            answers: Vec::new(),
            in_flight: VecDeque::new(),
            is_closing: false,
            notices: VecDeque::new(),
        }
    }

    /// The session, as far as the client knows.
    pub fn session(&self) -> Option<SessionId> {
        self.session
    }

    /// Begins a call. The next [`step`](Self::step) sends its operations, all at once.
    pub fn call(&mut self, operations: Vec<Operation>) {
        self.drop_call();
        self.operations = operations;
    }

    /// Forgets the call. Operations in flight may still be carried out.
    pub fn drop_call(&mut self) {
        self.operations.clear();
        self.answers.clear();
        self.in_flight.clear();
    }

    /// The answers of the call in the order of its operations, once all have arrived.
    pub fn take_answers(&mut self) -> Option<Vec<Answer>> {
        (self.answers.len() == self.operations.len()).then(|| {
            self.operations.clear();
            core::mem::take(&mut self.answers)
        })
    }

    /// The next thing that has happened to the session.
    pub fn take_notice(&mut self) -> Option<Notice> {
        self.notices.pop_front()
    }

    /// Ends the session, so that its ephemeral znodes go at once. Without a connection it is left to expire.
    pub fn close(&mut self) {
        if core::mem::replace(&mut self.is_closing, true) {
            return;
        }
        match self.link {
            Link::Connected { .. } => self.call([Operation::Close].into()),
            _ => self.link = Link::Closed,
        }
    }

    /// Whether [`close`](Self::close) has come to its end.
    pub fn is_closed(&self) -> bool {
        self.link == Link::Closed
    }

    /// A server is given up after two thirds of the timeout. That leaves one third to find another.
    fn read_timeout(&self) -> Duration {
        self.timeout * 2 / 3
    }

    /// When the client needs its next step.
    pub fn deadline(&self) -> Option<Instant> {
        match self.link {
            Link::Resting(at) | Link::Connecting(at) => Some(at),
            Link::Connected { heard, sent } => {
                Some((heard + self.read_timeout()).min(sent + self.read_timeout() / 2))
            }
            Link::Closed => None,
        }
    }

    /// Connects, gives up a silent server, and sends what waits.
    pub fn step(&mut self, now: Instant, effects: &mut Effects) {
        match self.link {
            Link::Resting(at) if at <= now => {
                self.link = Link::Connecting(now + self.timeout / self.servers.len().max(1) as u32);
                let (seen, timeout, session) = (self.seen, self.wanted_timeout, self.session);
                self.send(now, ZooKeeperRequest::Connect { seen, timeout, session }, effects);
            }
            Link::Connecting(until) if until <= now => self.disconnect(now, effects),
            Link::Connected { heard, .. } if heard + self.read_timeout() <= now => {
                self.disconnect(now, effects)
            }
            Link::Connected { sent, .. } => {
                if sent + self.read_timeout() / 2 <= now {
                    self.send(now, ZooKeeperRequest::Ping, effects);
                }
                while let Some(next) = self.operations.get(self.answers.len() + self.in_flight.len()) {
                    let xid = self.send(now, ZooKeeperRequest::Call(next.clone()), effects);
                    self.in_flight.push_back(xid);
                }
            }
            Link::Resting(_) | Link::Connecting(_) | Link::Closed => {}
        }
    }

    fn send(&mut self, now: Instant, request: ZooKeeperRequest, effects: &mut Effects) -> CorrelationId {
        if let Link::Connected { sent, .. } = &mut self.link {
            *sent = now;
        }
        self.last_xid = self.last_xid % (1 << 30) + 1;
        let xid = CorrelationId(self.last_xid);
        if let Some(server) = self.servers.front() {
            effects.request(*server, Channel::ZOOKEEPER, xid, Request::ZooKeeper(request));
        }
        xid
    }

    fn disconnect(&mut self, now: Instant, effects: &mut Effects) {
        let Some(peer) = self.servers.front().copied() else { return self.link = Link::Closed };
        effects.mail.push(Outgoing::Disconnect { peer, channel: Channel::ZOOKEEPER });
        self.on_disconnected(now, peer, effects);
    }

    /// The connection to a server is gone.
    pub fn on_disconnected(&mut self, now: Instant, server: NodeId, effects: &mut Effects) {
        if self.servers.front() != Some(&server) || matches!(self.link, Link::Resting(_) | Link::Closed) {
            return;
        }
        match (self.link, self.session) {
            (Link::Connected { .. }, Some(session)) if !self.is_closing => {
                effects.note(Event::ZooKeeperSessionChanged {
                    session,
                    state: SessionState::Disconnected,
                    server,
                });
            }
            _ => self.failures += 1,
        }
        self.in_flight.clear();
        self.servers.rotate_left(1);
        let is_round_over = self.failures > 0 && self.failures.is_multiple_of(self.servers.len());
        let pause = Duration::from_millis(self.rng.below(PAUSE.as_millis() as u64))
            + PAUSE * u32::from(is_round_over);
        self.link = if self.is_closing { Link::Closed } else { Link::Resting(now + pause) };
    }

    /// Takes a message of a server.
    pub fn on_response(
        &mut self,
        now: Instant,
        server: NodeId,
        xid: CorrelationId,
        response: ZooKeeperResponse,
        effects: &mut Effects,
    ) {
        match &mut self.link {
            _ if self.servers.front() != Some(&server) => return,
            Link::Connected { heard, .. } => *heard = now,
            Link::Connecting(_) => {}
            Link::Resting(_) | Link::Closed => return,
        }
        match response {
            ZooKeeperResponse::Connected(Some(granted)) => self.on_connected(now, server, granted, effects),
            ZooKeeperResponse::Connected(None) => self.on_expired(now, server, effects),
            ZooKeeperResponse::Done(answer) if self.in_flight.front() == Some(&xid) => {
                self.on_answer(now, xid, answer, effects);
            }
            ZooKeeperResponse::Fired(what, path) => {
                for kind in what.fires() {
                    self.watches.remove(&(*kind, path.clone()));
                }
                effects.note(Event::ZooKeeperWatchFired { what, path: path.clone() });
                self.notices.push_back(Notice::Fired(path));
            }
            ZooKeeperResponse::Done(_) | ZooKeeperResponse::Pong(_) | ZooKeeperResponse::Status(_) => {}
        }
    }

    fn on_connected(
        &mut self,
        now: Instant,
        server: NodeId,
        granted: (SessionId, Duration),
        effects: &mut Effects,
    ) {
        let (session, timeout) = granted;
        (self.link, self.failures, self.timeout) = (Link::Connected { heard: now, sent: now }, 0, timeout);
        effects.note(Event::ZooKeeperSessionChanged { session, state: SessionState::Connected, server });
        if self.session.replace(session).is_none() {
            self.notices.push_back(Notice::NewSession);
        } else if !self.watches.is_empty() {
            self.send(
                now,
                ZooKeeperRequest::SetWatches(self.seen, self.watches.iter().cloned().collect()),
                effects,
            );
        }
    }

    /// Begins a new session at once, as Kafka does. The new client has seen nothing, and watches nothing.
    fn on_expired(&mut self, now: Instant, server: NodeId, effects: &mut Effects) {
        if let Some(session) = self.session.take() {
            effects.note(Event::ZooKeeperSessionChanged { session, state: SessionState::Expired, server });
        }
        effects.mail.push(Outgoing::Disconnect { peer: server, channel: Channel::ZOOKEEPER });
        // The server closes the connection, too. That must not be taken for the end of the next one.
        let link = Link::Resting(now + Duration::from_millis(1));
        (self.link, self.seen, self.timeout) = (link, Zxid(0), self.wanted_timeout);
        self.watches.clear();
        self.notices.push_back(Notice::Expired);
    }

    fn on_answer(&mut self, now: Instant, xid: CorrelationId, answer: Answer, effects: &mut Effects) {
        self.in_flight.pop_front();
        let error = answer.error();
        // The next server says what has become of the session.
        if matches!(error, Some(KeeperError::SessionExpired | KeeperError::SessionMoved)) {
            return self.disconnect(now, effects);
        }
        let Some(operation) = self.operations.get(self.answers.len()) else { return };
        let ((name, path), watch) = (operation.describe(), operation.watch_after(error));
        self.watches.extend(watch.map(|kind| (kind, path.into())));
        let (session, zxid) = (self.session.unwrap_or_default(), answer.zxid);
        let call =
            ZooKeeperCall { session, xid: xid.0, zxid, operation: name.into(), path: path.into(), error };
        effects.note(Event::ZooKeeperAnswered { call: Box::new(call), watch });
        self.seen = self.seen.max(zxid);
        self.answers.push(answer);
        if self.is_closing {
            self.link = Link::Closed;
        }
    }
}
