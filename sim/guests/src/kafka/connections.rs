//! The sockets of one server on the simulated network.
//!
//! Frames of other servers and of programs travel as they are. The requests of built-in clients travel as values, and
//! become frames here.

use std::{
    collections::{BTreeMap, VecDeque},
    net::SocketAddrV4,
    time::Duration,
};

use bytes::Bytes;
use trial_kafka::{ClientLink, Conversation, Frame, Installation, Overheard, PORT, Versions, Witness};
use trial_model::{
    event::Event,
    machine::{Channel, ConnectionId, Effects, Input, Outgoing},
    protocol::{
        ApiKey, ErrorCode, Request, Response,
        quotas::Requester,
        security::{AuthenticateRequest, AuthenticateResponse},
    },
    security::{AuthFailure, ListenerSecurity},
    time::Now,
    units::{CorrelationId, NodeId, NodeRole, UserName},
};
use trial_programs::{Ending, Report, SocketId, Sockets};
use trial_wire::Listener;
use trial_world::network::{Arrival, MessageSide, Segment, StreamEnd, client_of};

use super::{
    Shared, Surroundings,
    listeners::INTERNAL,
    login::{Login, with_real_credentials},
    tls::{Decrypted, HELLO, TlsSockets},
};
use crate::programs::{address_of, ending_of, server_at};

type Key = (NodeId, StreamEnd);

pub struct Connections {
    node: NodeId,
    /// The real port behind the node's `PORT`.
    port: u16,
    all: BTreeMap<Key, Connection>,
    tls: TlsSockets,
    last_port: u16,
    /// What built-in clients have sent, until the server listens and its versions are known.
    waiting: VecDeque<Input>,
    /// The connection on which the server is asked for its versions, and what it has answered.
    asking: Option<(SocketId, Vec<u8>)>,
    versions: Option<Versions>,
    /// Milliseconds on the server's clock.
    clock_ms: u64,
    /// Why the run cannot go on.
    pub trouble: Option<String>,
}

struct Connection {
    socket: SocketId,
    content: Content,
}

enum Content {
    Values(ClientLink, Login),
    Frames(Conversation, Overheard<Request>),
}

/// The user and the client id with which a built-in client calls an API.
fn requester(shared: &Shared, client: NodeId, api: ApiKey) -> Option<&Requester> {
    use ApiKey::*;
    let writes = matches!(
        api,
        Produce | InitProducerId | AddPartitionsToTxn | AddOffsetsToTxn | TxnOffsetCommit | EndTxn
    );
    Some(&shared.clients.get(&client)?[usize::from(!writes)])
}

/// The port that takes a connection, and the user that must be logged in first.
fn route(shared: &Shared, from: NodeId, to: NodeId) -> (u16, Option<UserName>) {
    shared.listeners.as_ref().map_or((PORT, None), |it| it.route(from, to))
}

fn security(shared: &Shared, server: NodeId, port: u16) -> ListenerSecurity {
    shared.listeners.as_ref().map(|it| it.security(server, port)).unwrap_or_default()
}

fn handshake_reply(
    to: NodeId,
    connection: ConnectionId,
    correlation: CorrelationId,
    answer: AuthenticateResponse,
) -> Outgoing {
    Outgoing::Reply { to, connection, correlation, response: Box::new(Response::Authenticate(answer)) }
}

/// Gives new topics their planned replicas, unless the controller would reject these.
fn with_planned_replicas(mut request: Request, server: NodeId, shared: &Shared) -> Request {
    let Request::CreateTopics(create) = &mut request else { return request };
    let Some(image) = shared.witness.shown(server).map(|it| it.image) else { return request };
    let is_valid = |replicas: &Vec<NodeId>| {
        let known: Vec<_> = replicas.iter().filter_map(|it| image.broker(*it)).collect();
        known.len() == replicas.len() && known.iter().any(|it| !it.fenced)
    };
    for topic in create.topics.iter_mut().filter(|it| it.assignment.is_empty()) {
        let planned = shared.assignments.get(topic.name.as_str()).into_iter().flatten();
        let planned: Vec<Vec<NodeId>> =
            planned.map(|it| it.iter().copied().map(NodeId::broker).collect()).collect();
        if planned.len() == topic.partitions as usize && planned.iter().all(is_valid) {
            topic.assignment = planned;
        }
    }
    request
}

impl Connections {
    pub fn new(node: NodeId, port: u16) -> Connections {
        let (all, tls, waiting, asking, versions, trouble) = Default::default();
        Connections { node, port, all, tls, last_port: 0, waiting, asking, versions, clock_ms: 0, trouble }
    }

    /// A new connection from a machine, unless nothing listens.
    fn accept(&mut self, peer: NodeId, port: u16, sockets: &mut Sockets) -> Option<SocketId> {
        self.last_port = (self.last_port + 1) % 28_000;
        let port = if port == PORT { self.port } else { port };
        sockets.incoming(port, SocketAddrV4::new(address_of(peer), 32_768 + self.last_port))
    }

    /// The same for a built-in client. On the listener for servers, it has no handshake of its own.
    fn accept_client(
        &mut self,
        peer: NodeId,
        port: u16,
        sockets: &mut Sockets,
        shared: &Shared,
    ) -> Option<SocketId> {
        let socket = self.accept(peer, port, sockets)?;
        if port == PORT
            && security(shared, self.node, port).tls.is_some()
            && let Err(why) = self.tls.begin(socket, INTERNAL, None)
        {
            self.trouble = Some(why);
        }
        Some(socket)
    }

    /// Sends the server a request, and ignores the response.
    pub(crate) fn ask_itself(&mut self, request: Request) {
        let (from, connection, correlation) = (self.node, ConnectionId(0), CorrelationId(0));
        self.waiting.push_back(Input::Request { from, connection, correlation, request: Box::new(request) });
    }

    /// Takes a request of a built-in client, or the end of a connection.
    pub fn hear(&mut self, input: Input, sockets: &mut Sockets) {
        let (key, ending) = match input {
            Input::Request { .. } => return self.waiting.push_back(input),
            Input::Closed { .. } if !self.waiting.is_empty() => return self.waiting.push_back(input),
            Input::Closed { connection } => {
                ((client_of(connection), StreamEnd::Server(connection)), Ending::Closed)
            }
            Input::Disconnected { peer, channel, why } => {
                ((peer, StreamEnd::Client(channel)), ending_of(why))
            }
            _ => return,
        };
        if let Some(it) = self.all.remove(&key) {
            self.tls.forget(it.socket);
            sockets.end(it.socket, ending);
        }
    }

    /// Asks for the server's versions, if a request needs them. Returns whether they are known.
    pub(crate) fn learn_versions(
        &mut self,
        sockets: &mut Sockets,
        kafka: &Installation,
        shared: &Shared,
    ) -> bool {
        match &self.asking {
            _ if self.versions.is_some() || self.waiting.is_empty() => {}
            None => {
                self.asking =
                    self.accept_client(self.node, PORT, sockets, shared).map(|socket| (socket, Vec::new()));
                self.asking
                    .iter()
                    .for_each(|(socket, _)| self.tls.write(*socket, Versions::REQUEST, sockets));
            }
            Some((socket, answer)) => {
                self.versions = Versions::read(answer, kafka);
                self.versions.iter().for_each(|_| sockets.end(*socket, Ending::Closed));
            }
        }
        self.versions.is_some()
    }

    /// Writes the requests that wait to the server's sockets.
    pub fn pass_on(
        &mut self,
        sockets: &mut Sockets,
        now: Now,
        effects: &mut Effects,
        around: &mut Surroundings<'_>,
    ) {
        self.clock_ms = now.monotonic.0 / 1_000_000;
        for input in std::mem::take(&mut self.waiting) {
            let Input::Request { from, connection, correlation, request } = input else {
                self.hear(input, sockets);
                continue;
            };
            let key = (from, StreamEnd::Server(connection));
            if !self.all.contains_key(&key) {
                let (port, user) = route(around.shared, from, self.node);
                let Some(socket) = self.accept_client(from, port, sockets, around.shared) else {
                    effects.mail.extend((from != self.node).then_some(Outgoing::Close { connection }));
                    continue;
                };
                let mut login = Login::default();
                user.into_iter().for_each(|user| sockets.receive(socket, &login.plain(user)));
                self.all.insert(
                    key,
                    Connection { socket, content: Content::Values(ClientLink::default(), login) },
                );
            }
            let (Some(Connection { socket, content: Content::Values(link, login) }), Some(versions)) =
                (self.all.get_mut(&key), &self.versions)
            else {
                continue;
            };
            if let Request::Authenticate(step) = &*request {
                let (node, shared, now) = (self.node, &*around.shared, around.now);
                match step {
                    AuthenticateRequest::Hello => {
                        effects.mail.extend(shared.credentials.certificate(node).map(|own| {
                            let answer = AuthenticateResponse::Certificate(Box::new(own.clone()));
                            handshake_reply(from, connection, correlation, answer)
                        }))
                    }
                    AuthenticateRequest::Certificate(shown) => {
                        let shown = shown.as_deref();
                        let failure = shown.and_then(|it| shared.credentials.rejection(node, it, false, now));
                        let user = shown.map_or(Requester::ANONYMOUS, |it| it.subject.as_str());
                        if let Err(why) = self.tls.begin(*socket, user, failure) {
                            self.trouble = Some(why);
                        }
                        let has_sasl = security(shared, node, route(shared, from, node).0).sasl.is_some();
                        self.tls.write(*socket, login.after_tls(correlation, has_sasl), sockets);
                    }
                    _ => self.tls.write(*socket, &login.write(Some(correlation), step.clone()), sockets),
                }
                continue;
            }
            around.shared.witness.asked(self.node, from, &request);
            let client_id = requester(around.shared, from, request.api()).map_or("trial", |it| &it.client_id);
            match link.write(
                client_id,
                correlation,
                with_planned_replicas(
                    with_real_credentials(Request::clone(&request)),
                    self.node,
                    around.shared,
                ),
                versions,
                &around.shared.witness.book,
            ) {
                Ok(frame) => self.tls.write(*socket, &frame, sockets),
                // So does Kafka's client, if the broker is too old.
                Err(_) if from != self.node => {
                    let response = Box::new(request.refused(ErrorCode::UnsupportedVersion));
                    effects.mail.push(Outgoing::Reply { to: from, connection, correlation, response });
                }
                Err(error) => {
                    self.trouble =
                        Some(format!("{} cannot be asked for {}: {error}", self.node, request.api().name()))
                }
            }
        }
    }

    pub fn arrive(&mut self, arrival: Arrival, sockets: &mut Sockets, around: &mut Surroundings<'_>) {
        let Arrival { from: peer, end, segment, .. } = arrival;
        if let (StreamEnd::Server(connection), false) = (end, self.all.contains_key(&(peer, end))) {
            let port = route(around.shared, peer, self.node).0;
            let Some(socket) = self.accept(peer, port, sockets) else {
                return around.network.send(around.now, self.node, Outgoing::Close { connection });
            };
            self.tls.await_hello(socket, security(around.shared, self.node, port).tls);
            self.all.insert(
                (peer, end),
                Connection { socket, content: Content::Frames(Default::default(), Default::default()) },
            );
        }
        let Some(Connection { socket, content: Content::Frames(conversation, overheard) }) =
            self.all.get_mut(&(peer, end))
        else {
            return;
        };
        match segment {
            Segment::Opened => sockets.opened(*socket),
            Segment::Frame(..) if self.tls.awaits_hello(*socket) => {
                let (own, credentials) = (self.node, &around.shared.credentials);
                let ends = if let StreamEnd::Server(_) = end { [peer, own] } else { [own, peer] };
                if let Err(why) = self.tls.take_hello(*socket, own, ends, credentials, around.now, sockets) {
                    self.trouble = Some(why);
                }
            }
            Segment::Frame(about, bytes) => {
                let creates = matches!(about, Some((ApiKey::CreateTopics, MessageSide::Request)));
                let placed = creates
                    .then(|| trial_kafka::with_assignment(&bytes, &around.shared.assignments))
                    .flatten();
                self.tls.write(*socket, placed.as_deref().unwrap_or(&bytes[..]), sockets);
                let requests =
                    if let StreamEnd::Server(_) = end { conversation.requests(&bytes) } else { Vec::new() };
                let is_wanted =
                    about.is_some_and(|(api, _)| Witness::wants(api)) && self.node.role() == NodeRole::Broker;
                for frame in requests.iter().filter(|_| is_wanted) {
                    let (witness, mut heard) = (&mut around.shared.witness, None);
                    overheard.request(frame, Listener::Broker, &witness.book, |it| heard.insert(it).clone());
                    heard.iter().for_each(|request| witness.asked(self.node, peer, request));
                }
            }
            _ => {}
        }
    }

    /// Whether a report is about one of these connections.
    pub(crate) fn is_subject_of(&self, report: &Report) -> bool {
        let (Report::Sent(socket, _) | Report::StoppedSending(socket) | Report::Closed(socket)) = report
        else {
            return false;
        };
        self.all.values().any(|it| it.socket == *socket)
            || self.asking.as_ref().is_some_and(|it| it.0 == *socket)
    }

    /// Does what a socket of the server wants.
    pub fn carry_out(
        &mut self,
        report: Report,
        sockets: &mut Sockets,
        effects: &mut Effects,
        around: &mut Surroundings<'_>,
    ) {
        let socket = match report {
            Report::Connects(socket, to) => return self.connect(socket, to, sockets, around),
            Report::Sent(socket, _) | Report::StoppedSending(socket) | Report::Closed(socket) => socket,
            _ => return,
        };
        let key = self.all.iter().find(|(_, it)| it.socket == socket).map(|(key, _)| *key);
        match (report, key) {
            (Report::Sent(_, bytes), _) => match (self.tls.read(socket, bytes, sockets), key) {
                (Decrypted::Plain(bytes), Some(key)) => self.send(key, &bytes, effects, around),
                (Decrypted::Plain(bytes), None) => {
                    self.asking.iter_mut().filter(|it| it.0 == socket).for_each(|it| it.1.extend(&bytes))
                }
                (Decrypted::Hello, Some((peer, end))) => {
                    let hello = Segment::Frame(None, Bytes::from_static(HELLO));
                    around.network.send_segment(around.now, self.node, peer, end, hello);
                }
                (Decrypted::Failed(why), Some(key)) => self.fail_handshake(key, Box::new(why), effects),
                (_, None) => {}
            },
            (_, None) => drop(self.asking.take_if(|it| it.0 == socket)),
            (_, Some(key @ (peer, end))) => {
                sockets.end(socket, Ending::Closed);
                self.all.remove(&key);
                self.tls.forget(socket);
                match end {
                    _ if peer == self.node => {}
                    // The responses of this step go first.
                    StreamEnd::Server(connection) => effects.mail.push(Outgoing::Close { connection }),
                    StreamEnd::Client(channel) => {
                        around.network.send(around.now, self.node, Outgoing::Disconnect { peer, channel })
                    }
                }
            }
        }
    }

    /// The node that has opened the connection reports the failure.
    fn fail_handshake(&mut self, key @ (peer, end): Key, why: Box<AuthFailure>, effects: &mut Effects) {
        match (self.all.get_mut(&key).map(|it| &mut it.content), end) {
            (Some(Content::Values(_, login)), StreamEnd::Server(connection)) => {
                let answer = AuthenticateResponse::Refused(why);
                effects
                    .mail
                    .extend(login.take_unanswered().map(|it| handshake_reply(peer, connection, it, answer)));
            }
            (_, StreamEnd::Client(_)) => {
                let user = UserName::from(self.node.to_string().as_str());
                effects.events.push(Event::AuthenticationFailed {
                    server: peer,
                    user,
                    why,
                    took: Duration::ZERO,
                });
            }
            _ => {}
        }
    }

    fn connect(
        &mut self,
        socket: SocketId,
        to: SocketAddrV4,
        sockets: &mut Sockets,
        around: &mut Surroundings<'_>,
    ) {
        let peer = server_at(*to.ip()).filter(|peer| *peer != self.node && to.port() == PORT);
        let is_free = |peer, channel| !self.all.contains_key(&(peer, StreamEnd::Client(channel)));
        let Some((peer, channel)) =
            peer.and_then(|peer| Some((peer, (0..=u8::MAX).map(Channel).find(|it| is_free(peer, *it))?)))
        else {
            return sockets.end(socket, Ending::Refused);
        };
        around.network.connect(around.now, self.node, peer, channel, None);
        self.tls.await_hello(socket, security(around.shared, peer, PORT).tls);
        let content = Content::Frames(Default::default(), Default::default());
        self.all.insert((peer, StreamEnd::Client(channel)), Connection { socket, content });
    }

    fn send(
        &mut self,
        key @ (peer, end): Key,
        bytes: &[u8],
        effects: &mut Effects,
        around: &mut Surroundings<'_>,
    ) {
        let (node, Some(connection)) = (self.node, self.all.get_mut(&key)) else { return };
        let mut send = |Frame { api, bytes }, side| {
            around.network.send_segment(
                around.now,
                node,
                peer,
                end,
                Segment::Frame(api.map(|api| (api, side)), bytes),
            );
        };
        let shared = &mut *around.shared;
        match (&mut connection.content, end) {
            (Content::Frames(conversation, _), StreamEnd::Client(_)) => {
                for frame in conversation.requests(bytes) {
                    let mut heard = None;
                    let listener = match frame.api {
                        Some(ApiKey::AlterPartition) => Some(Listener::Controller),
                        Some(ApiKey::InitializeShareGroupState) => Some(Listener::Broker),
                        _ => None,
                    };
                    if let Some(listener) = listener {
                        Overheard::default()
                            .request(&frame, listener, &shared.witness.book, |it| heard = Some(it));
                    }
                    heard.iter().for_each(|request| shared.witness.sends(node, request, &mut effects.events));
                    send(frame, MessageSide::Request);
                }
            }
            (Content::Frames(conversation, overheard), StreamEnd::Server(_)) => {
                for frame in conversation.responses(bytes) {
                    if let Some((request, response)) = overheard.response(&frame) {
                        shared.witness.answered(node, peer, &request, &response, &mut effects.events);
                    }
                    send(frame, MessageSide::Response);
                }
            }
            (Content::Values(link, login), StreamEnd::Server(connection)) if peer != node => {
                let (steps, bytes) = login.read(bytes);
                for (correlation, answer) in steps {
                    effects.mail.push(handshake_reply(peer, connection, correlation, answer));
                }
                match link.read(&bytes) {
                    Ok(answers) => {
                        for (correlation, request, response) in answers {
                            shared.witness.answered(node, peer, &request, &response, &mut effects.events);
                            let (api, (time, _)) = (request.api(), response.throttle_and_rest());
                            let named = requester(shared, peer, api).filter(|_| !time.is_zero());
                            effects.events.extend(named.and_then(|it| {
                                shared.witness.throttled((peer, it), connection.0, api, time, self.clock_ms)
                            }));
                            effects.mail.push(Outgoing::Reply {
                                to: peer,
                                connection,
                                correlation,
                                response: Box::new(response),
                            });
                        }
                    }
                    Err(what) => {
                        self.trouble = Some(format!(
                            "the built-in clients cannot read what {node} sends: {what}; this is a bug of Trial"
                        ))
                    }
                }
            }
            (Content::Values(..), _) => {}
        }
    }
}
