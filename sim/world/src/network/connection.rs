//! One end of a TCP connection, from opening to its end.
//!
//! A request opens a connection at the client, and the client's `Syn` opens it at the server. Each end sends its
//! messages in order, and sends them again until they are acknowledged. A connection ends when a process closes it,
//! when a machine does not know it (reset), or when TCP gives up. Packets in the other direction acknowledge messages.
//! If no packet comes back, the sender asks with a `Probe`.

use std::{collections::VecDeque, time::Duration};

use trial_model::{
    machine::{Channel, ConnectionId, DisconnectReason, Input},
    protocol::{ApiKey, Request, Response},
    time::Instant,
    units::CorrelationId,
};

use super::{
    channel_of,
    codec::{End, Route},
    connection_id,
    fault::MessageSide,
    link::{BARE, Fate, Link, Wire},
    queue::{Body, Message, Occurrence, Timer},
    stream::{Arrival, Segment, StreamEnd},
};

/// One machine's end of a connection.
#[derive(Clone, Debug)]
pub(super) struct Connection {
    pub(super) id: ConnectionId,
    pub(super) channel: Channel,
    /// Whether this end accepted the connection.
    pub(super) is_server: bool,
    state: State,
    /// How many messages have been sent without being lost.
    sent: u64,
    /// How many of them the peer has acknowledged.
    acknowledged: u64,
    /// How many messages have arrived from the peer.
    pub(super) received: u64,
    /// What still has to be sent.
    waiting: VecDeque<OutgoingData>,
    /// When the last packet arrives. Later packets may not overtake it.
    pub(super) last_arrival: Instant,
    /// When the last message arrives.
    last_message_arrival: Instant,
    /// Since when the peer owes an acknowledgement and none has arrived.
    since: Instant,
    /// How often TCP has sent again after `since`.
    attempts: u32,
    /// When the retransmission timer is due. Earlier and later timers of this connection are outdated.
    rings: Option<Instant>,
    /// Whether a message is lost for good, so that nothing behind it arrives.
    stuck: bool,
    /// Whether the process is told when the connection is open.
    announces: bool,
    /// The state of the codec, if messages travel as frames.
    end: Option<Box<End>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// `Syn` was sent, and there is no answer yet.
    Connecting { since: Instant, syns: u32 },
    /// Both ends may send.
    Open,
    /// The process has closed the connection. The kernel sends what is left.
    Closing,
    /// The connection has ended, and the process is told in the next instant.
    Broken,
}

/// What an end has to send: a message, or the end of the connection.
#[derive(Clone, Debug)]
enum OutgoingData {
    Message(CorrelationId, Message),
    Fin,
}

/// Time until `Syn` is sent again. It doubles with each further attempt, as on Linux.
const SYN_AGAIN: Duration = Duration::from_secs(1);
const NEXT_INSTANT: Duration = Duration::from_micros(1);

impl Connection {
    fn new(id: ConnectionId, channel: Channel, is_server: bool, state: State) -> Connection {
        Connection {
            id,
            channel,
            is_server,
            state,
            sent: 0,
            acknowledged: 0,
            received: 0,
            waiting: VecDeque::new(),
            last_arrival: Instant::ZERO,
            last_message_arrival: Instant::ZERO,
            since: Instant::ZERO,
            attempts: 0,
            rings: None,
            stuck: false,
            announces: false,
            end: None,
        }
    }

    fn pass_on(&self, wire: &mut Wire<'_>, segment: Segment) {
        let end = if self.is_server { StreamEnd::Server(self.id) } else { StreamEnd::Client(self.channel) };
        wire.arrivals.push(Arrival { to: wire.me, from: wire.peer, end, segment });
    }

    fn is_outstanding(&self) -> bool {
        self.acknowledged < self.sent || !self.waiting.is_empty()
    }

    /// Since when an acknowledgement is overdue. Messages that are still travelling are not late.
    fn overdue_since(&self) -> Instant {
        self.since.max(self.last_message_arrival)
    }

    /// The input that tells the process of the connection's end. `None` if the process is not told.
    fn ending(&self, wire: &Wire<'_>, why: DisconnectReason) -> Option<Input> {
        match (self.state, self.is_server) {
            (State::Closing, _) => None,
            (_, false) => Some(Input::Disconnected { peer: wire.peer, channel: self.channel, why }),
            // The process learns of a connection with its first request, so without one it is not told of the end.
            (_, true) => (self.received > 0).then_some(Input::Closed { connection: self.id }),
        }
    }
}

/// What a process asks for.
impl Link {
    /// Sends a request on this machine's connection for `channel`, and opens the connection if there is none. A request
    /// that does not fit into a frame ends the connection, as on real sockets.
    pub(super) fn request(
        &mut self,
        wire: &mut Wire<'_>,
        channel: Channel,
        correlation: CorrelationId,
        request: Box<Request>,
    ) {
        let at = self.ours(channel).unwrap_or_else(|| self.open(wire, channel));
        if !request.fits_a_frame() {
            let ours = &self.connections[at];
            if ours.state == State::Open {
                let id = ours.id;
                self.send_stray(wire, id, true, Body::Rst);
            }
            return self.break_off(wire, at, DisconnectReason::Closed);
        }
        let message = match wire.codec.filter(|_| request.api().has_frames()) {
            None => Message::Request(request),
            Some(codec) => {
                let connection = &mut self.connections[at];
                let route = Route { connection: connection.id, from: wire.me, to: wire.peer };
                connection.end.get_or_insert_default().encode_request(codec, route, correlation, request)
            }
        };
        self.submit(wire, at, OutgoingData::Message(correlation, message));
    }

    /// Sends a response on a connection that the peer opened. Does nothing if the connection has ended.
    pub(super) fn respond(
        &mut self,
        wire: &mut Wire<'_>,
        connection: ConnectionId,
        correlation: CorrelationId,
        response: Box<Response>,
    ) {
        let Some(at) = self.find(connection, true) else { return };
        let message = match wire.codec.filter(|_| response.api().has_frames()) {
            None => Message::Response(response),
            Some(codec) => {
                self.connections[at].end.get_or_insert_default().encode_response(codec, correlation, response)
            }
        };
        self.submit(wire, at, OutgoingData::Message(correlation, message));
    }

    /// Opens a connection for a program.
    pub(super) fn connect(&mut self, wire: &mut Wire<'_>, channel: Channel, first: Option<Segment>) {
        let at = self.open(wire, channel);
        match first {
            Some(segment) => self.send_segment(wire, StreamEnd::Client(channel), segment),
            None => self.connections[at].announces = true,
        }
    }

    pub(super) fn send_segment(&mut self, wire: &mut Wire<'_>, end: StreamEnd, segment: Segment) {
        if let Some(at) = self.find_end(end) {
            self.submit(
                wire,
                at,
                OutgoingData::Message(CorrelationId(0), Message::Segment(Box::new(segment))),
            );
        }
    }

    pub(super) fn keep_alive(&mut self, wire: &mut Wire<'_>, end: StreamEnd) -> bool {
        let idle = self.find_end(end).filter(|at| !self.connections[*at].is_outstanding());
        if let Some(at) = idle {
            self.send_bare(wire, at, Body::KeepAlive);
        }
        idle.is_some()
    }

    pub(super) fn abort(&mut self, wire: &mut Wire<'_>, end: StreamEnd) {
        let Some(at) = self.find_end(end) else { return };
        if self.connections[at].state == State::Open {
            self.send_bare(wire, at, Body::Rst);
        }
        self.connections.remove(at);
    }

    /// Closes this machine's connection for a channel.
    pub(super) fn disconnect(&mut self, wire: &mut Wire<'_>, channel: Channel) {
        if let Some(at) = self.ours(channel) {
            self.close(wire, at);
        }
    }

    /// Drops the requests that wait for a connection attempt, which goes on. Closes any other connection.
    pub(super) fn withdraw(&mut self, wire: &mut Wire<'_>, channel: Channel) {
        let Some(at) = self.ours(channel) else { return };
        let connection = &mut self.connections[at];
        if matches!(connection.state, State::Connecting { .. }) {
            connection.waiting.clear();
            connection.end = None;
        } else {
            self.close(wire, at);
        }
    }

    /// Closes a connection that the peer opened.
    pub(super) fn close_accepted(&mut self, wire: &mut Wire<'_>, connection: ConnectionId) {
        if let Some(at) = self.find(connection, true) {
            self.close(wire, at);
        }
    }

    /// Closes all connections, as the kernel does when a process ends.
    pub(super) fn close_all(&mut self, wire: &mut Wire<'_>) {
        let all: Vec<_> = self.connections.iter().map(|c| (c.id, c.is_server)).collect();
        for (id, is_server) in all {
            if let Some(at) = self.find(id, is_server) {
                self.close(wire, at);
            }
        }
    }

    /// Resets all connections. The process is told in the next instant.
    pub(super) fn reset_all(&mut self, wire: &mut Wire<'_>) {
        let all: Vec<_> = self.connections.iter().map(|c| (c.id, c.is_server)).collect();
        for (id, is_server) in all {
            if let Some(at) = self.find(id, is_server) {
                self.break_off(wire, at, DisconnectReason::Reset);
            }
        }
    }

    /// Drops all connections without a message to the peer.
    pub(super) fn forget_all(&mut self) {
        self.connections.clear();
    }

    fn find_end(&self, end: StreamEnd) -> Option<usize> {
        match end {
            StreamEnd::Client(channel) => self.ours(channel),
            StreamEnd::Server(connection) => self.find(connection, true),
        }
    }

    pub(super) fn ours(&self, channel: Channel) -> Option<usize> {
        self.connections
            .iter()
            .position(|c| c.channel == channel && !c.is_server && c.state != State::Closing)
    }

    pub(super) fn find(&self, id: ConnectionId, is_server: bool) -> Option<usize> {
        self.connections.iter().position(|c| c.id == id && c.is_server == is_server)
    }

    fn open(&mut self, wire: &mut Wire<'_>, channel: Channel) -> usize {
        let opened = match self.opens.iter_mut().find(|(of, _)| *of == channel.0) {
            Some((_, opened)) => opened,
            None => {
                self.opens.push((channel.0, 0));
                &mut self.opens.last_mut().expect("the connection was just added").1
            }
        };
        *opened += 1;
        let id = connection_id(wire.me, wire.peer, channel, *opened);
        let state = State::Connecting { since: wire.now, syns: 0 };
        self.connections.push(Connection::new(id, channel, false, state));
        let at = self.connections.len() - 1;
        self.send_syn(wire, at, wire.now, 0);
        at
    }

    fn close(&mut self, wire: &mut Wire<'_>, at: usize) {
        match self.connections[at].state {
            State::Connecting { .. } | State::Broken => {
                self.connections.remove(at);
            }
            State::Open if self.connections[at].stuck => {
                // A message is lost for good, so a `Fin` behind it would never arrive. Reset the connection.
                let gone = self.connections.remove(at);
                self.send_stray(wire, gone.id, !gone.is_server, Body::Rst);
            }
            State::Open => {
                self.connections[at].state = State::Closing;
                self.submit(wire, at, OutgoingData::Fin);
            }
            State::Closing => {}
        }
    }
}

/// Sending, and sending again.
impl Link {
    fn send_syn(&mut self, wire: &mut Wire<'_>, at: usize, since: Instant, syns: u32) {
        self.send_bare(wire, at, Body::Syn);
        let connection = &mut self.connections[at];
        connection.state = State::Connecting { since, syns: syns + 1 };
        let again = since + backed_off(SYN_AGAIN, syns + 1);
        let rings = again.min(since + wire.config.connect_timeout).max(wire.now + NEXT_INSTANT);
        let (connection, is_server) = (connection.id, connection.is_server);
        let what = Occurrence::Timer { peer: wire.peer, connection, is_server, timer: Timer::Connect };
        wire.remind(rings, what);
    }

    /// Sends `parcel`, or keeps it until everything before it has been sent.
    fn submit(&mut self, wire: &mut Wire<'_>, at: usize, parcel: OutgoingData) {
        let connection = &mut self.connections[at];
        if connection.state == State::Broken {
            return;
        }
        if !connection.is_outstanding() {
            connection.since = wire.now;
            connection.attempts = 0;
        }
        let is_connecting = matches!(connection.state, State::Connecting { .. });
        if is_connecting || connection.stuck || !connection.waiting.is_empty() {
            connection.waiting.push_back(parcel);
        } else if self.send_parcel(wire, at, parcel) {
            self.set_retransmit_timer(wire, at);
        }
    }

    /// Sends what waits, up to the first packet that is lost.
    fn send_waiting(&mut self, wire: &mut Wire<'_>, at: usize) {
        while !self.connections[at].stuck
            && let Some(parcel) = self.connections[at].waiting.pop_front()
        {
            let before = self.connections[at].waiting.len();
            if !self.send_parcel(wire, at, parcel) {
                return;
            }
            if self.connections[at].waiting.len() > before {
                break;
            }
        }
        self.set_retransmit_timer(wire, at);
    }

    /// Sends `parcel`. If it is lost, it becomes the first of those that wait. Returns false if the connection is gone
    /// afterwards: `Fin` was sent, or the connection was reset.
    #[inline]
    fn send_parcel(&mut self, wire: &mut Wire<'_>, at: usize, parcel: OutgoingData) -> bool {
        let (size, about) = parcel.shape();
        match self.carry(wire.now, size, about) {
            Fate::Arrives(arrival) => {
                let OutgoingData::Message(correlation, message) = parcel else {
                    self.put_in_order(wire, at, arrival, Body::Fin);
                    self.connections.remove(at);
                    return false;
                };
                self.connections[at].sent += 1;
                self.put_in_order(wire, at, arrival, Body::Data(correlation, message));
                let connection = &mut self.connections[at];
                connection.last_message_arrival = connection.last_arrival;
            }
            Fate::Resets => {
                let gone = &self.connections[at];
                let (id, to_server) = (gone.id, !gone.is_server);
                self.send_stray(wire, id, to_server, Body::Rst);
                self.break_off(wire, at, DisconnectReason::Reset);
                return false;
            }
            lost => {
                let connection = &mut self.connections[at];
                connection.waiting.push_front(parcel);
                connection.stuck = lost == Fate::LostForGood;
                if connection.stuck {
                    let (id, is_server) = (connection.id, connection.is_server);
                    self.reset_after_loss(wire, id, is_server);
                }
            }
        }
        true
    }

    /// Sets the retransmission timer.
    fn set_retransmit_timer(&mut self, wire: &mut Wire<'_>, at: usize) {
        let connection = &mut self.connections[at];
        let since = connection.overdue_since();
        let again = since + backed_off(wire.config.retransmit_after, connection.attempts + 1);
        let rings = again.min(since + wire.give_up_after()).max(wire.now + NEXT_INSTANT);
        // An earlier timer can stay: when it fires, it sets the next one. A later timer would come too late.
        if connection.rings.is_none_or(|earlier| rings < earlier) {
            connection.rings = Some(rings);
            let (connection, is_server) = (connection.id, connection.is_server);
            let what = Occurrence::Timer { peer: wire.peer, connection, is_server, timer: Timer::Retransmit };
            wire.remind(rings, what);
        }
    }

    /// Ends a connection at once. The process is told in the next instant.
    pub(super) fn break_off(&mut self, wire: &mut Wire<'_>, at: usize, why: DisconnectReason) {
        let connection = &mut self.connections[at];
        match connection.state {
            State::Broken => {}
            State::Closing => drop(self.connections.remove(at)),
            State::Open | State::Connecting { .. } => {
                connection.state = State::Broken;
                connection.waiting.clear();
                let (connection, is_server) = (connection.id, connection.is_server);
                let timer = Timer::Disconnected(why);
                let what = Occurrence::Timer { peer: wire.peer, connection, is_server, timer };
                wire.remind(wire.now + NEXT_INSTANT, what);
            }
        }
    }
}

/// Receiving, and timers.
impl Link {
    /// Processes a packet from the peer. Returns the input for the process, if there is one.
    pub(super) fn receive(
        &mut self,
        wire: &mut Wire<'_>,
        id: ConnectionId,
        to_server: bool,
        received: u64,
        body: Body,
        is_listening: bool,
    ) -> Option<Input> {
        let Some(at) = self.find(id, to_server) else {
            self.receive_stray(wire, id, to_server, &body, is_listening);
            return None;
        };
        if self.connections[at].state == State::Broken {
            return None;
        }
        self.acknowledge(wire, at, received);
        match body {
            Body::Data(correlation, message) => return self.receive_data(wire, at, correlation, message),
            Body::Syn => drop(self.send_bare(wire, at, Body::SynAck)),
            Body::SynAck => self.opened(wire, at),
            Body::Probe => drop(self.send_bare(wire, at, Body::Ack)),
            Body::KeepAlive => drop(self.send_bare(wire, at, Body::Alive)),
            Body::Alive if self.connections[at].state == State::Open => {
                self.connections[at].pass_on(wire, Segment::Alive)
            }
            Body::Ack | Body::Alive => {}
            Body::Fin => return self.end(wire, at, DisconnectReason::Closed),
            Body::Rst => {
                let is_connecting = matches!(self.connections[at].state, State::Connecting { .. });
                return self.end(
                    wire,
                    at,
                    if is_connecting { DisconnectReason::Refused } else { DisconnectReason::Reset },
                );
            }
        }
        None
    }

    /// Processes a timer. Returns the input for the process, if there is one.
    pub(super) fn fire(
        &mut self,
        wire: &mut Wire<'_>,
        id: ConnectionId,
        is_server: bool,
        timer: Timer,
    ) -> Option<Input> {
        let at = self.find(id, is_server)?;
        match (timer, self.connections[at].state) {
            (Timer::Disconnected(why), State::Broken) => self.end(wire, at, why),
            (Timer::Connect, State::Connecting { since, .. })
                if wire.now >= since + wire.config.connect_timeout =>
            {
                self.end(wire, at, DisconnectReason::TimedOut)
            }
            (Timer::Connect, State::Connecting { since, syns }) => {
                self.send_syn(wire, at, since, syns);
                None
            }
            (Timer::Reset, State::Open | State::Closing) => self.end(wire, at, DisconnectReason::Reset),
            (Timer::Retransmit, State::Open | State::Closing) => self.retransmit(wire, at),
            _ => None,
        }
    }

    /// Processes a packet for a connection that this machine does not have.
    fn receive_stray(
        &mut self,
        wire: &mut Wire<'_>,
        id: ConnectionId,
        to_server: bool,
        body: &Body,
        is_listening: bool,
    ) {
        match body {
            Body::Syn if is_listening => {
                self.connections.push(Connection::new(id, channel_of(id), true, State::Open));
                self.send_bare(wire, self.connections.len() - 1, Body::SynAck);
            }
            Body::Data(_, message) if message.is_ack() => {}
            Body::Syn | Body::SynAck | Body::Data(..) | Body::Probe | Body::KeepAlive => {
                self.send_stray(wire, id, !to_server, Body::Rst);
            }
            Body::Ack | Body::Alive | Body::Fin | Body::Rst => {}
        }
    }

    fn receive_data(
        &mut self,
        wire: &mut Wire<'_>,
        at: usize,
        correlation: CorrelationId,
        message: Message,
    ) -> Option<Input> {
        if self.connections[at].state == State::Closing {
            if message.is_ack() {
                self.connections[at].received += 1;
                return None;
            }
            // The process does not read any more. A reset tells the peer.
            let gone = self.connections.remove(at);
            self.send_stray(wire, gone.id, !gone.is_server, Body::Rst);
            return None;
        }
        let connection = &mut self.connections[at];
        connection.received += 1;
        let message = match (message, wire.codec) {
            (Message::Framed(framed), Some(codec)) => {
                let route = Route { connection: connection.id, from: wire.peer, to: wire.me };
                connection.end.get_or_insert_default().decode(codec, route, correlation, *framed)
            }
            (message, _) => message,
        };
        Some(match message {
            Message::Request(request) => {
                Input::Request { from: wire.peer, connection: connection.id, correlation, request }
            }
            Message::Response(response) => {
                Input::Response { from: wire.peer, channel: connection.channel, correlation, response }
            }
            Message::Segment(segment) => {
                match *segment {
                    Segment::WantsAck(sent) if !wire.programs.contains(wire.me) => {
                        let end = StreamEnd::Server(connection.id);
                        self.send_segment(wire, end, Segment::Ack(sent));
                    }
                    segment => connection.pass_on(wire, segment),
                }
                return None;
            }
            Message::Framed(_) => unreachable!("frames only arrive where there is a codec"),
        })
    }

    #[inline]
    fn acknowledge(&mut self, wire: &mut Wire<'_>, at: usize, received: u64) {
        let connection = &mut self.connections[at];
        if received > connection.acknowledged {
            connection.acknowledged = received;
            connection.since = wire.now;
            connection.attempts = 0;
            if !connection.waiting.is_empty() {
                self.set_retransmit_timer(wire, at);
            }
        }
    }

    fn opened(&mut self, wire: &mut Wire<'_>, at: usize) {
        let connection = &mut self.connections[at];
        if matches!(connection.state, State::Connecting { .. }) {
            connection.state = State::Open;
            if connection.announces {
                connection.pass_on(wire, Segment::Opened);
            }
            connection.since = wire.now;
            connection.attempts = 0;
            if !connection.waiting.is_empty() {
                self.send_waiting(wire, at);
            }
        }
    }

    /// The retransmission timer is due while a long message is under way. Its segments are acknowledged one by one, so TCP
    /// neither backs off nor gives up.
    pub(super) fn note_progress(&mut self, wire: &mut Wire<'_>, id: ConnectionId, is_server: bool) {
        let Some(at) = self.find(id, is_server) else { return };
        let connection = &mut self.connections[at];
        if connection.rings == Some(wire.now) && matches!(connection.state, State::Open | State::Closing) {
            (connection.since, connection.attempts) = (wire.now, 0);
            self.send_waiting(wire, at);
        }
    }

    fn retransmit(&mut self, wire: &mut Wire<'_>, at: usize) -> Option<Input> {
        let connection = &mut self.connections[at];
        if connection.rings != Some(wire.now) {
            return None;
        }
        connection.rings = None;
        if !connection.is_outstanding() {
            return None;
        }
        let since = connection.overdue_since();
        if wire.now >= since + wire.give_up_after() {
            return self.end(wire, at, DisconnectReason::TimedOut);
        }
        if wire.now < since + backed_off(wire.config.retransmit_after, connection.attempts + 1) {
            self.set_retransmit_timer(wire, at);
            return None;
        }
        connection.attempts += 1;
        // The probe must come first: sending the last parcel of a closed connection removes the connection.
        if connection.acknowledged < connection.sent {
            self.send_bare(wire, at, Body::Probe);
        }
        self.send_waiting(wire, at);
        None
    }

    fn end(&mut self, wire: &mut Wire<'_>, at: usize, why: DisconnectReason) -> Option<Input> {
        let told = self.connections[at].ending(wire, why);
        if matches!(told, Some(Input::Closed { .. })) && wire.programs.contains(wire.me) {
            self.connections[at].pass_on(wire, Segment::Ends(why));
        }
        self.connections.remove(at);
        told
    }
}

impl OutgoingData {
    /// Size in bytes, and the kind of the message.
    fn shape(&self) -> (usize, Option<(ApiKey, MessageSide)>) {
        match self {
            OutgoingData::Message(_, message) => message.shape(),
            OutgoingData::Fin => (BARE, None),
        }
    }
}

impl Message {
    /// An acknowledgement is no data, so a closed end does not answer it with a reset.
    fn is_ack(&self) -> bool {
        matches!(self, Message::Segment(segment) if matches!(**segment, Segment::Ack(_)))
    }

    /// Size in bytes by the model's estimate, and the kind of the message.
    pub(super) fn shape(&self) -> (usize, Option<(ApiKey, MessageSide)>) {
        match self {
            Message::Request(request) => (request.size(), Some((request.api(), MessageSide::Request))),
            Message::Response(response) => (response.size(), Some((response.api(), MessageSide::Response))),
            Message::Framed(framed) => framed.sent.shape(),
            Message::Segment(segment) => match &**segment {
                Segment::Bytes(bytes) => (BARE + bytes.len(), None),
                Segment::Frame(about, bytes) => (BARE + bytes.len(), *about),
                _ => (BARE, None),
            },
        }
    }
}

/// Time from the first attempt to repetition `nth`, when the pauses double up to `TCP_RTO_MAX`.
fn backed_off(first: Duration, nth: u32) -> Duration {
    const TCP_RTO_MAX: Duration = Duration::from_secs(120);
    (0..nth)
        .map(|it| first.saturating_mul(1 << it.min(20)).min(TCP_RTO_MAX.max(first)))
        .fold(Duration::ZERO, Duration::saturating_add)
}
