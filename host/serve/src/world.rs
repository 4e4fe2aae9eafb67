//! Connects a node to real sockets and files: turns their events into the node's inputs, and carries out its effects.

use std::{
    collections::{HashMap, hash_map::Entry},
    net::SocketAddr,
    sync::Arc,
};

use tokio::{
    sync::mpsc::{Receiver, UnboundedReceiver, UnboundedSender, unbounded_channel},
    task::AbortHandle,
};
use trial_host::World;
use trial_model::{
    command::NodeCommand,
    disk::DiskReply,
    event::HaltReason,
    machine::{Channel, ConnectionId, DisconnectReason, Effects, Input, Outgoing},
    node::Node,
    protocol::{ApiKey, Request},
    time::{Instant, Now},
    units::{CorrelationId, NodeId, NodeRole},
};
use trial_wire::ClusterBook;

use crate::{
    clock::Clock,
    faults::{
        gate::{ConnectionRef, GateMessage, LinkGate, RoutedMessage},
        life::Life,
        links::{Ends, Half, Party},
    },
    files::disk::FileDisk,
    metrics::{Meter, RequestTimes},
    net::{
        connection::{ConnectionCommand, IncomingEvent},
        peer::{self, OutgoingConnection, OutgoingEvent},
        quotas::HandlerTime,
        view::MetadataView,
    },
    watch::Watch,
};

/// A message to the task that runs a node.
///
/// Requests have a bounded queue of their own. These messages need no limit, because each is the result of something
/// that the node or its operator asked for.
pub(crate) enum NodeMessage {
    Start,
    Disk(DiskReply),
    Outgoing(OutgoingEvent),
    Command(NodeCommand),
    /// Close the connections with these nodes and clients.
    CloseConnections(Ends),
}

impl From<OutgoingEvent> for NodeMessage {
    fn from(event: OutgoingEvent) -> NodeMessage {
        NodeMessage::Outgoing(event)
    }
}

/// A connection that this node has opened.
struct OpenConnection {
    generation: u64,
    requests: UnboundedSender<(CorrelationId, Request)>,
    task: AbortHandle,
}

/// A connection that a client or another node has opened to this node.
pub(crate) struct IncomingConnection {
    commands: UnboundedSender<ConnectionCommand>,
    address: SocketAddr,
    /// The node at the other end. `None` for a client, and until the first request arrives.
    node: Option<NodeId>,
    /// The times of the request that this node is working on, if metrics are collected.
    times: Option<RequestTimes>,
}

impl IncomingConnection {
    fn party(&self) -> Party {
        self.node.map_or(Party::Client(self.address), Party::Node)
    }
}

/// What else a node runs with, besides its sockets and its disk.
pub(crate) struct NodeHooks {
    pub(crate) gate: LinkGate,
    /// Whether the cluster's other nodes run in other processes. If so, `gate` must also apply link faults to the
    /// connections that those nodes have opened.
    pub(crate) alone: bool,
    pub(crate) life: Arc<Life>,
    pub(crate) meter: Option<Meter>,
    pub(crate) view: Arc<MetadataView>,
    pub(crate) watch: Watch,
}

/// The [`World`] of one node: its sockets, disk, clocks and hooks.
pub(crate) struct TcpWorld {
    pub(crate) node: NodeId,
    pub(crate) clock: Clock,
    pub(crate) book: Arc<ClusterBook>,
    pub(crate) disk: FileDisk,
    pub(crate) messages: UnboundedReceiver<NodeMessage>,
    /// The sender of `messages`, for the tasks of outgoing connections.
    pub(crate) events: UnboundedSender<NodeMessage>,
    pub(crate) requests: Receiver<IncomingEvent>,
    /// The connections that clients and other nodes have opened to this node.
    pub(crate) connections: HashMap<ConnectionId, IncomingConnection>,
    gate: LinkGate,
    alone: bool,
    life: Arc<Life>,
    meter: Option<Meter>,
    /// The connection whose request the node's current step is about, if metrics are collected.
    handling: Option<ConnectionId>,
    view: Arc<MetadataView>,
    handler_time: HandlerTime,
    /// The connections that this node has opened.
    peers: HashMap<(NodeId, Channel), OpenConnection>,
    last_generation: u64,
    watch: Watch,
    /// Why the node has halted. Empty while it runs, and if it is killed.
    halted: Arc<std::sync::OnceLock<HaltReason>>,
}

impl TcpWorld {
    pub(crate) fn new(
        node: NodeId,
        book: Arc<ClusterBook>,
        disk: FileDisk,
        messages: UnboundedReceiver<NodeMessage>,
        events: UnboundedSender<NodeMessage>,
        requests: Receiver<IncomingEvent>,
        hooks: NodeHooks,
        halted: Arc<std::sync::OnceLock<HaltReason>>,
    ) -> TcpWorld {
        let NodeHooks { gate, alone, life, meter, view, watch } = hooks;
        TcpWorld {
            node,
            clock: Clock::new(),
            book,
            disk,
            messages,
            events,
            requests,
            connections: HashMap::new(),
            gate,
            alone,
            life,
            meter,
            handling: None,
            view,
            peers: HashMap::new(),
            handler_time: HandlerTime::default(),
            last_generation: 0,
            watch,
            halted,
        }
    }

    /// The input for a message. `None` if there is nothing to tell the node now.
    fn input_of_message(&mut self, message: NodeMessage) -> Option<Input> {
        Some(match message {
            NodeMessage::Start => Input::Start,
            NodeMessage::Disk(reply) => Input::Disk(reply),
            NodeMessage::Command(command) => Input::Told(Box::new(command)),
            NodeMessage::Outgoing(event) => return self.receive(event),
            NodeMessage::CloseConnections(with) => {
                self.close_connections(&with);
                return None;
            }
        })
    }

    fn receive(&mut self, event: OutgoingEvent) -> Option<Input> {
        let (connection, api) = match &event {
            OutgoingEvent::Response { connection, response, .. } => (*connection, Some(response.api())),
            OutgoingEvent::Disconnected { connection, .. } => (*connection, None),
        };
        let message = self.gate.pass(RoutedMessage {
            connection: ConnectionRef::Outgoing(connection.peer, connection.channel),
            half: Half::Response,
            peer: Party::Node(connection.peer),
            api,
            open: true,
            message: GateMessage::ReceiveResponse(event),
        });
        message.and_then(|message| self.deliver(message))
    }

    /// Handles a message that has passed the gate: sends it, or returns it as an input for the node.
    fn deliver(&mut self, message: GateMessage) -> Option<Input> {
        match message {
            GateMessage::SendRequest { to, channel, correlation, request } => {
                self.send(to, channel, correlation, request);
                None
            }
            GateMessage::SendResponse { connection, correlation, response } => {
                if let Some(incoming) = self.connections.get(&connection) {
                    let mut measured = None;
                    if let Some(meter) = &self.meter {
                        meter.response_sent(&response, incoming.node.is_some());
                        measured = incoming.times.map(|times| (times, meter.response_queued()));
                    }
                    let command = ConnectionCommand::Respond { correlation, response, measured };
                    let _ = incoming.commands.send(command);
                }
                None
            }
            GateMessage::ReceiveRequest { connection, from, correlation, request } => {
                // Requests from connections that the node has closed are dropped.
                self.connections.contains_key(&connection).then_some(())?;
                if let Some(meter) = &self.meter {
                    meter.request_received(&request);
                }
                Some(Input::Request { from, connection, correlation, request: request.into() })
            }
            GateMessage::ReceiveResponse(OutgoingEvent::Response { connection, correlation, response }) => {
                let (from, channel) = (connection.peer, connection.channel);
                self.is_current(connection).then_some(())?;
                if let Some(meter) = &self.meter {
                    meter.response_received(&response);
                }
                Some(Input::Response { from, channel, correlation, response: response.into() })
            }
            GateMessage::ReceiveResponse(OutgoingEvent::Disconnected { connection, why }) => {
                self.is_current(connection).then_some(())?;
                self.close_outgoing(connection.peer, connection.channel);
                Some(Input::Disconnected { peer: connection.peer, channel: connection.channel, why })
            }
            GateMessage::ConnectFailed { peer, channel } => {
                self.close_outgoing(peer, channel);
                Some(Input::Disconnected { peer, channel, why: DisconnectReason::TimedOut })
            }
        }
    }

    /// The node begins a step. If it is about a request, the request's time in the queue ends.
    fn time_request(&mut self, input: &Input) {
        let Input::Request { connection, .. } = input else { return };
        if self.meter.is_some()
            && let Some(incoming) = self.connections.get_mut(connection)
        {
            incoming.times = Some(RequestTimes::begin());
            self.handling = Some(*connection);
        }
    }

    fn close_outgoing(&mut self, peer: NodeId, channel: Channel) {
        if let Some(connection) = self.peers.remove(&(peer, channel)) {
            connection.task.abort();
        }
        self.gate.close(ConnectionRef::Outgoing(peer, channel));
    }

    fn close_connections(&mut self, with: &Ends) {
        for ((peer, channel), connection) in &self.peers {
            if with.has(Party::Node(*peer)) {
                let connection =
                    OutgoingConnection { peer: *peer, channel: *channel, generation: connection.generation };
                let _ = self
                    .events
                    .send(OutgoingEvent::Disconnected { connection, why: DisconnectReason::Reset }.into());
            }
        }
        for incoming in self.connections.values().filter(|incoming| with.has(incoming.party())) {
            let _ = incoming.commands.send(ConnectionCommand::Close);
        }
    }

    fn is_current(&self, connection: OutgoingConnection) -> bool {
        self.peers
            .get(&(connection.peer, connection.channel))
            .is_some_and(|peer| peer.generation == connection.generation)
    }

    /// The input for an event of an incoming connection. `None` if there is nothing to tell the node now.
    fn input_of_incoming(&mut self, event: IncomingEvent) -> Option<Input> {
        match event {
            IncomingEvent::Opened { connection, address, commands } => {
                let incoming = IncomingConnection { commands, address, node: None, times: None };
                self.connections.insert(connection, incoming);
                None
            }
            IncomingEvent::Request { connection, from, correlation, request, queued } => {
                drop(queued);
                let incoming = self.connections.get_mut(&connection)?;
                if incoming.node.is_none() && from.role() != NodeRole::Client {
                    incoming.node = Some(from);
                }
                let peer = incoming.party();
                let api = Some(request.api());
                let message = GateMessage::ReceiveRequest { connection, from, correlation, request };
                let message = self.pass_incoming(connection, Half::Request, peer, api, message)?;
                self.deliver(message)
            }
            IncomingEvent::Named(command) => Some(Input::Told(Box::new(command))),
            IncomingEvent::Closed { connection } => {
                self.gate.close(ConnectionRef::Incoming(connection));
                self.connections.remove(&connection)?;
                Some(Input::Closed { connection })
            }
        }
    }

    /// Passes a message of an incoming connection through the gate.
    ///
    /// Between two nodes of the same process only the node that opened the connection applies link faults. Otherwise
    /// they would count twice.
    fn pass_incoming(
        &mut self,
        connection: ConnectionId,
        half: Half,
        peer: Party,
        api: Option<ApiKey>,
        message: GateMessage,
    ) -> Option<GateMessage> {
        if !self.alone && matches!(peer, Party::Node(_)) {
            return Some(message);
        }
        self.gate.pass(RoutedMessage {
            connection: ConnectionRef::Incoming(connection),
            half,
            peer,
            api,
            open: true,
            message,
        })
    }

    fn send(&mut self, to: NodeId, channel: Channel, correlation: CorrelationId, request: Request) {
        let peer = match self.peers.entry((to, channel)) {
            Entry::Occupied(peer) => peer.into_mut(),
            Entry::Vacant(vacant) => {
                self.last_generation += 1;
                let connection = OutgoingConnection { peer: to, channel, generation: self.last_generation };
                let (requests, queue) = unbounded_channel();
                let task = tokio::spawn(peer::run(
                    self.node,
                    connection,
                    Arc::clone(&self.book),
                    queue,
                    self.events.clone(),
                ));
                let task = task.abort_handle();
                vacant.insert(OpenConnection { generation: connection.generation, requests, task })
            }
        };
        // If the task has ended, it has reported the end of the connection, and the node will learn of it.
        let _ = peer.requests.send((correlation, request));
    }

    fn send_outgoing(&mut self, outgoing: Outgoing) {
        match outgoing {
            Outgoing::Request { to, channel, correlation, request } => {
                let message = self.gate.pass(RoutedMessage {
                    connection: ConnectionRef::Outgoing(to, channel),
                    half: Half::Request,
                    peer: Party::Node(to),
                    api: Some(request.api()),
                    open: self.peers.contains_key(&(to, channel)),
                    message: GateMessage::SendRequest { to, channel, correlation, request: *request },
                });
                message.and_then(|message| self.deliver(message));
            }
            Outgoing::Reply { connection, correlation, response, .. } => {
                let Some(incoming) = self.connections.get_mut(&connection) else { return };
                incoming.times.iter_mut().for_each(RequestTimes::answered);
                let peer = incoming.party();
                let api = Some(response.api());
                let message = GateMessage::SendResponse { connection, correlation, response: *response };
                let message = self.pass_incoming(connection, Half::Response, peer, api, message);
                message.and_then(|message| self.deliver(message));
            }
            Outgoing::Disconnect { peer, channel } => self.close_outgoing(peer, channel),
            Outgoing::Mute { connection, muted } => {
                if let Some(incoming) = self.connections.get(&connection) {
                    let _ = incoming.commands.send(ConnectionCommand::Mute(muted));
                }
            }
            Outgoing::Close { connection } => {
                self.gate.close(ConnectionRef::Incoming(connection));
                if let Some(incoming) = self.connections.remove(&connection) {
                    let _ = incoming.commands.send(ConnectionCommand::Close);
                }
            }
        }
    }
}

/// A killed node sends nothing more. A node that has halted, after a shutdown or a disk failure, may still send its
/// last messages.
impl Drop for TcpWorld {
    fn drop(&mut self) {
        if self.halted.get().is_none() {
            self.peers.values().for_each(|peer| peer.task.abort());
        }
    }
}

impl World for TcpWorld {
    async fn next_input(&mut self, deadline: Option<Instant>) -> Option<(Now, Input)> {
        if self.halted.get().is_some() {
            return None;
        }
        let due = deadline.and_then(|deadline| self.clock.at(deadline));
        loop {
            let input = match self.gate.take() {
                Some(message) => self.deliver(message),
                None => tokio::select! {
                    biased;
                    message = self.messages.recv() => self.input_of_message(message?),
                    () = self.gate.ready() => None,
                    event = self.requests.recv() => self.input_of_incoming(event?),
                    () = wait_until(due) => Some(Input::Deadline),
                },
            };
            if let Some(input) = input {
                self.life.before_step().await;
                self.time_request(&input);
                self.watch.given(self.node, &input);
                self.handler_time.step_begins(&input);
                return Some((self.clock.now(), input));
            }
        }
    }

    fn stepped(&mut self, now: Now, effects: &mut Effects, node: &Node) {
        if let Some(meter) = &mut self.meter {
            let handled = self.handling.take().and_then(|connection| self.connections.get_mut(&connection));
            handled
                .and_then(|connection| connection.times.as_mut())
                .into_iter()
                .for_each(RequestTimes::handled);
            meter.stepped(now, &effects.events, node);
        }
        if let Some(command) = self.handler_time.step_ended(node) {
            let _ = self.events.send(NodeMessage::Command(command));
        }
        self.view.stepped(&effects.events, node);
        self.watch.stepped(self.node, &effects.events);
        for event in effects.events.drain(..) {
            tracing::debug!(target: "trial::event", node = %self.node, "{event}");
            self.watch.event(self.node, &event);
        }
    }

    fn perform(&mut self, _now: Now, effects: &mut Effects) {
        if !effects.disk.is_empty() {
            self.disk.ask(std::mem::take(&mut effects.disk));
        }
        for outgoing in effects.mail.drain(..) {
            self.send_outgoing(outgoing);
        }
        if let Some(why) = effects.halt {
            let _ = self.halted.set(why);
        }
        effects.clear();
    }
}

async fn wait_until(due: Option<tokio::time::Instant>) {
    match due {
        Some(due) => tokio::time::sleep_until(due).await,
        None => std::future::pending().await,
    }
}
