//! Connects a node to real sockets and files: turns their events into the node's inputs, and carries out its effects.

use std::{
    collections::{HashMap, VecDeque, hash_map::Entry},
    net::SocketAddr,
    sync::Arc,
};

use tokio::{
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    task::AbortHandle,
};
use trial_host::World;
use trial_model::{
    command::NodeCommand,
    disk::DiskReply,
    event::HaltReason,
    machine::{Caller, Channel, ConnectionId, DisconnectReason, Effects, Input, Outgoing},
    node::Node,
    protocol::{ApiKey, Request},
    time::{Instant, Now},
    units::{CorrelationId, NodeId, NodeRole},
};

use crate::{
    clock::Clock,
    faults::{
        gate::{ConnectionRef, GateMessage, LinkGate, RoutedMessage},
        life::Life,
        links::{Ends, Half, Party},
        slow_disks::LateReplies,
    },
    metrics::Meter,
    net::{
        connection::{ConnectionCommand, IncomingEvent, is_silent, until},
        handlers::{Handlers, Progress},
        peer::{self, OutgoingConnection, OutgoingEvent},
        quotas::needs_thread_time,
        stopwatch::{Stopwatch, TimePart},
        streams::AddressBook,
        view::MetadataView,
    },
    runtime::NodeDisk,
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
    /// The request that has left the queue, until it is answered.
    current: Option<CurrentRequest>,
}

struct CurrentRequest {
    correlation: CorrelationId,
    stopwatch: Stopwatch,
    /// Whether it asks for no response.
    is_silent: bool,
}

impl IncomingConnection {
    fn party(&self) -> Party {
        self.node.map_or(Party::Client(self.address), Party::Node)
    }

    /// The stopwatch of a request, until the request is answered.
    fn stopwatch(&mut self, correlation: CorrelationId) -> Option<&mut Stopwatch> {
        self.current.as_mut().filter(|it| it.correlation == correlation).map(|it| &mut it.stopwatch)
    }

    /// Lets the connection read its next request, if this one asks for no response.
    fn unmute_if_silent(&mut self, correlation: CorrelationId) {
        if let Some(mut done) = self.current.take_if(|it| it.is_silent && it.correlation == correlation) {
            done.stopwatch.switch(TimePart::ResponseQueue);
            let _ = self.commands.send(ConnectionCommand::Handled(done.stopwatch));
        }
    }
}

/// What else a node runs with, besides its sockets and its disk.
pub(crate) struct NodeHooks {
    pub(crate) handlers: Handlers,
    pub(crate) gate: LinkGate,
    pub(crate) late: LateReplies,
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
    pub(crate) book: Arc<AddressBook>,
    pub(crate) disk: NodeDisk,
    pub(crate) messages: UnboundedReceiver<NodeMessage>,
    /// The sender of `messages`, for the tasks of outgoing connections.
    pub(crate) events: UnboundedSender<NodeMessage>,
    pub(crate) requests: UnboundedReceiver<IncomingEvent>,
    /// The connections that clients and other nodes have opened to this node.
    pub(crate) connections: HashMap<ConnectionId, IncomingConnection>,
    handlers: Handlers,
    gate: LinkGate,
    /// Requests that a link fault has let go. They wait for a request handler.
    released: VecDeque<GateMessage>,
    late: LateReplies,
    alone: bool,
    life: Arc<Life>,
    meter: Option<Meter>,
    view: Arc<MetadataView>,
    /// Whether the node has a quota on the time of its threads.
    needs_thread_time: bool,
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
        book: Arc<AddressBook>,
        disk: NodeDisk,
        messages: UnboundedReceiver<NodeMessage>,
        events: UnboundedSender<NodeMessage>,
        requests: UnboundedReceiver<IncomingEvent>,
        hooks: NodeHooks,
        halted: Arc<std::sync::OnceLock<HaltReason>>,
    ) -> TcpWorld {
        let NodeHooks { handlers, gate, late, alone, life, meter, view, watch } = hooks;
        TcpWorld {
            node,
            clock: Clock::new(),
            book,
            disk,
            messages,
            events,
            requests,
            connections: HashMap::new(),
            handlers,
            gate,
            released: VecDeque::new(),
            late,
            alone,
            life,
            meter,
            view,
            needs_thread_time: false,
            peers: HashMap::new(),
            last_generation: 0,
            watch,
            halted,
        }
    }

    /// The input for a message. `None` if there is nothing to tell the node now.
    fn input_of_message(&mut self, message: NodeMessage) -> Option<Input> {
        Some(match message {
            NodeMessage::Start => Input::Start,
            NodeMessage::Disk(reply) => Input::Disk(self.late.pass(reply)?),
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
            GateMessage::SendResponse { connection, correlation, response }
                if response.api().is_of_zookeeper() =>
            {
                let _ = self
                    .connections
                    .get(&connection)?
                    .commands
                    .send(ConnectionCommand::Push { correlation, response });
                None
            }
            GateMessage::SendResponse { connection, correlation, response } => {
                let incoming = self.connections.get_mut(&connection)?;
                let mut stopwatch = incoming.current.take_if(|it| it.correlation == correlation)?.stopwatch;
                stopwatch.skip();
                let queued = self.meter.as_ref().map(|meter| {
                    meter.response_sent(&response, incoming.node.is_some());
                    meter.response_queued()
                });
                let _ = incoming.commands.send(ConnectionCommand::Respond {
                    correlation,
                    response,
                    stopwatch,
                    queued,
                });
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

    /// Handles a message that a link fault has held.
    fn release(&mut self, message: GateMessage) -> Option<Input> {
        let GateMessage::ReceiveRequest { connection, correlation, .. } = &message else {
            return self.deliver(message);
        };
        self.stopwatch(*connection, *correlation).into_iter().for_each(Stopwatch::skip);
        self.released.push_back(message);
        None
    }

    fn stopwatch(&mut self, connection: ConnectionId, correlation: CorrelationId) -> Option<&mut Stopwatch> {
        self.connections.get_mut(&connection)?.stopwatch(correlation)
    }

    /// The node begins a step. If it is about a request, the request's time in the queue ends.
    fn begin_step(&mut self, input: &Input) {
        self.handlers.step_begins(input);
        if let Input::Request { connection, correlation, .. } = input
            && let Some(stopwatch) = self.stopwatch(*connection, *correlation)
        {
            stopwatch.switch(TimePart::Local);
        }
    }

    /// A step has brought a request further.
    fn advance(&mut self, caller: Caller, progress: Progress) {
        let Some(incoming) = self.connections.get_mut(&caller.connection) else { return };
        let Some(stopwatch) = incoming.stopwatch(caller.correlation) else { return };
        stopwatch.switch(if progress == Progress::Copying {
            TimePart::ResponseSend
        } else {
            TimePart::Remote
        });
        if self.needs_thread_time && progress != Progress::Copied {
            let worked = NodeCommand::Worked(caller.connection, stopwatch.thread_time());
            let _ = self.events.send(NodeMessage::Command(worked));
        }
        match progress {
            Progress::Handled => incoming.unmute_if_silent(caller.correlation),
            Progress::Copying => drop(incoming.commands.send(ConnectionCommand::HoldThread)),
            // The response usually follows in the same step, and frees the thread.
            Progress::Copied => {}
        }
    }

    /// Frees the network thread of a fetch whose records are read, unless its response is on the way to that thread.
    fn free_network_thread(&mut self, caller: Caller) {
        if let Some(incoming) = self.connections.get_mut(&caller.connection)
            && incoming.stopwatch(caller.correlation).is_some()
        {
            let _ = incoming.commands.send(ConnectionCommand::FreeThread);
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
                let incoming = IncomingConnection { commands, address, node: None, current: None };
                self.connections.insert(connection, incoming);
                None
            }
            IncomingEvent::Request { connection, from, correlation, request, mut stopwatch, place } => {
                drop(place);
                let incoming = self.connections.get_mut(&connection)?;
                if incoming.node.is_none() && from.role() != NodeRole::Client {
                    incoming.node = Some(from);
                }
                stopwatch.switch(TimePart::RequestQueue);
                incoming.current =
                    Some(CurrentRequest { correlation, stopwatch, is_silent: is_silent(&request) });
                let peer = incoming.party();
                let api = Some(request.api());
                let message = GateMessage::ReceiveRequest { connection, from, correlation, request };
                let Some(message) = self.pass_incoming(connection, Half::Request, peer, api, message) else {
                    // A producer with `acks=0` has many requests on a slow link at once.
                    self.connections.get_mut(&connection)?.unmute_if_silent(correlation);
                    return None;
                };
                self.deliver(message)
            }
            IncomingEvent::OwnRequest { connection, mut stopwatch, place } => {
                drop(place);
                stopwatch.switch(TimePart::ResponseQueue);
                let _ =
                    self.connections.get(&connection)?.commands.send(ConnectionCommand::Handled(stopwatch));
                None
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
                    request.api().is_of_zookeeper(),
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
                if let Some(stopwatch) = incoming.stopwatch(correlation) {
                    stopwatch.switch(TimePart::ResponseQueue);
                }
                let peer = incoming.party();
                let api = Some(response.api());
                let message = GateMessage::SendResponse { connection, correlation, response: *response };
                let message = self.pass_incoming(connection, Half::Response, peer, api, message);
                message.and_then(|message| self.deliver(message));
            }
            Outgoing::Disconnect { peer, channel } | Outgoing::Withdraw { peer, channel } => {
                self.close_outgoing(peer, channel)
            }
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
            let has_handler = self.handlers.has_free();
            let input = if let Some(message) = self.gate.take() {
                self.release(message)
            } else if let Some(reply) = self.late.take() {
                Some(Input::Disk(reply))
            } else if let Some(request) = self.released.pop_front_if(|_| has_handler) {
                self.deliver(request)
            } else {
                tokio::select! {
                    biased;
                    message = self.messages.recv() => self.input_of_message(message?),
                    () = self.gate.ready() => None,
                    () = until(self.late.next_look()) => None,
                    event = self.requests.recv(), if has_handler => self.input_of_incoming(event?),
                    () = until(due) => Some(Input::Deadline),
                }
            };
            if let Some(input) = input {
                self.life.before_step().await;
                self.begin_step(&input);
                self.watch.given(self.node, &input);
                return Some((self.clock.now(), input));
            }
        }
    }

    fn stepped(&mut self, now: Now, effects: &mut Effects, node: &Node) {
        if let Some(meter) = &mut self.meter {
            meter.stepped(now, &effects.events, node);
        }
        self.needs_thread_time = needs_thread_time(node);
        self.view.stepped(&effects.events, node);
        self.watch.stepped(self.node, &effects.events);
        for event in effects.events.drain(..) {
            tracing::debug!(target: "trial::event", node = %self.node, "{event}");
            self.watch.event(self.node, &event);
        }
    }

    fn perform(&mut self, _now: Now, effects: &mut Effects) {
        let progress = self.handlers.step_ended(&effects.disk);
        progress.iter().for_each(|(caller, progress)| self.advance(*caller, *progress));
        if !effects.disk.is_empty() {
            self.disk.ask(std::mem::take(&mut effects.disk));
        }
        for outgoing in effects.mail.drain(..) {
            self.send_outgoing(outgoing);
        }
        for (caller, _) in progress.into_iter().filter(|(_, progress)| *progress == Progress::Copied) {
            self.free_network_thread(caller);
        }
        if let Some(why) = effects.halt {
            let _ = self.halted.set(why);
        }
        effects.clear();
    }
}
