//! The small simulated world in which the nodes of a test run.
//!
//! A message takes one millisecond, a disk request 0.1 milliseconds. A test can hold either, cut links, and start and
//! crash nodes.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use trial_model::{
    command::NodeCommand,
    disk::{DiskOp, DiskRequest},
    event::Event,
    machine::{Channel, ConnectionId, DisconnectReason, Effects, Input, Machine, NodeSetup, Outgoing},
    museum::Museum,
    node::{Node, Role},
    protocol::{ApiKey, Request, Response},
    time::{Instant, Now, Timestamp},
    units::{CorrelationId, NodeId, NodeRole, NodeSet, TopicPartition},
};

use super::{disk::Disk, names::Book};

/// The latency of a message in nanoseconds.
const MESSAGE: u64 = 1_000_000;
/// The duration of a disk request in nanoseconds.
const DISK: u64 = 100_000;
/// The wall clock at the start of a test, in milliseconds.
const WALL: i64 = 1_000_000;

/// The sender of the requests that a test sends itself.
pub const TEST_CLIENT: NodeId = NodeId::client(1);

/// A connection: the node that opened it, its peer, and the channel.
type Link = (NodeId, NodeId, Channel);

/// A message between two nodes.
#[derive(Clone, Debug)]
pub struct SentMessage {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The kind of the request or response.
    pub api: ApiKey,
    /// Whether this is a response.
    pub answer: bool,
    connection: ConnectionId,
    input: Input,
}

impl SentMessage {
    /// The request, unless this is a response.
    pub fn request(&self) -> Option<&Request> {
        match &self.input {
            Input::Request { request, .. } => Some(request),
            _ => None,
        }
    }

    /// The response, unless this is a request.
    pub fn response(&self) -> Option<&Response> {
        match &self.input {
            Input::Response { response, .. } => Some(response),
            _ => None,
        }
    }
}

/// Which disk requests are held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskHold {
    /// All requests.
    All,
    /// Flushes of files and syncs of directories.
    Flush,
}

impl DiskHold {
    fn holds(self, op: &DiskOp) -> bool {
        self == DiskHold::All || matches!(op, DiskOp::Flush | DiskOp::SyncDir)
    }
}

/// Something that a test can observe.
#[derive(Clone, Debug)]
pub enum Observation {
    /// A node emitted an event.
    Event(NodeId, Event),
    /// A node responded to a request of the test.
    Answer(NodeId, Response),
    /// The test's connection to a node broke.
    Broken(NodeId),
    /// A message was held.
    Held(SentMessage),
}

/// A simulated network with its nodes and disks.
pub struct World {
    /// The names of nodes and topics.
    pub names: Book,
    /// The observations that the test has not taken yet.
    pub observations: Vec<Observation>,
    /// All events since the start: time, node and event.
    pub events: Vec<(Instant, NodeId, Event)>,
    /// All messages since the start, with the time at which each was sent.
    pub mail: Vec<(Instant, SentMessage)>,
    /// The planted bugs of nodes that start from now on.
    pub museum: Museum,
    now: u64,
    seq: u64,
    agenda: BTreeMap<(u64, u64), (NodeId, u32, Input)>,
    nodes: BTreeMap<NodeId, Node>,
    roles: BTreeMap<NodeId, Role>,
    incarnations: BTreeMap<NodeId, u32>,
    disks: BTreeMap<NodeId, Disk>,
    links: BTreeMap<Link, ConnectionId>,
    ends: BTreeMap<ConnectionId, Link>,
    open_requests: BTreeMap<(ConnectionId, CorrelationId), ApiKey>,
    cut: BTreeSet<(NodeId, NodeId)>,
    holds: Vec<(NodeId, NodeId, Option<ApiKey>)>,
    held: VecDeque<SentMessage>,
    disk_holds: BTreeMap<NodeId, DiskHold>,
    held_disk: BTreeMap<NodeId, VecDeque<DiskRequest>>,
    questions: u32,
}

impl Default for World {
    fn default() -> World {
        World {
            names: Book::default(),
            observations: Vec::new(),
            events: Vec::new(),
            mail: Vec::new(),
            museum: Museum::CLOSED,
            now: 1_000_000,
            seq: 0,
            agenda: BTreeMap::new(),
            nodes: BTreeMap::new(),
            roles: BTreeMap::new(),
            incarnations: BTreeMap::new(),
            disks: BTreeMap::new(),
            links: BTreeMap::new(),
            ends: BTreeMap::new(),
            open_requests: BTreeMap::new(),
            cut: BTreeSet::new(),
            holds: Vec::new(),
            held: VecDeque::new(),
            disk_holds: BTreeMap::new(),
            held_disk: BTreeMap::new(),
            questions: 0,
        }
    }
}

impl World {
    /// Adds a node, but does not start it.
    pub fn add(&mut self, id: NodeId, role: Role) {
        self.roles.insert(id, role);
    }

    /// All nodes that were added, running or not.
    pub fn residents(&self) -> Vec<NodeId> {
        self.roles.keys().copied().collect()
    }

    /// The simulated time.
    pub fn now(&self) -> Instant {
        Instant(self.now)
    }

    /// A node, if it runs.
    pub fn node(&self, id: NodeId) -> Option<&Node> {
        self.nodes.get(&id)
    }

    /// All nodes that run.
    pub fn living(&self) -> impl Iterator<Item = (NodeId, &Node)> {
        self.nodes.iter().map(|(id, node)| (*id, node))
    }

    /// The active controller. `None` if no controller considers itself active, or more than one does.
    pub fn active(&self) -> Option<NodeId> {
        let mut active = self.living().filter_map(|(id, node)| match node {
            Node::Controller(controller) if controller.is_active() => Some(id),
            _ => None,
        });
        active.next().filter(|_| active.next().is_none())
    }

    /// Starts a node's process. The files of former processes are still on its disk.
    pub fn start(&mut self, id: NodeId) {
        let role = self.roles.get(&id).unwrap_or_else(|| panic!("there is no node {id}")).clone();
        assert!(!self.nodes.contains_key(&id), "{id} is already running");
        let life = self.incarnations.entry(id).or_default();
        *life += 1;
        let of = |role: NodeRole| -> NodeSet {
            self.roles.keys().copied().filter(|id| id.role() == role).collect()
        };
        let setup = NodeSetup {
            id,
            seed: u64::from(*life) * 7,
            museum: self.museum,
            voters: of(NodeRole::Controller),
            bootstrap: of(NodeRole::Broker),
        };
        self.nodes.insert(id, Node::new(setup, role));
        self.post(0, id, Input::Start);
    }

    /// Crashes a node's process. All its writes survive, flushed or not.
    pub fn crash(&mut self, id: NodeId) {
        if self.nodes.remove(&id).is_none() {
            return;
        }
        *self.incarnations.entry(id).or_default() += 1;
        // The operating system still carries out the requests that the process had made.
        for request in self.held_disk.remove(&id).unwrap_or_default() {
            self.disks.entry(id).or_default().perform(&request);
        }
        self.end_process(id);
    }

    /// Cuts the power of a node. Its process ends, and writes that were not flushed are lost. For `torn` see
    /// [`Disk::lose_power`].
    pub fn lose_power(&mut self, id: NodeId, torn: Option<usize>) {
        self.held_disk.remove(&id);
        self.crash(id);
        self.disks.entry(id).or_default().lose_power(torn);
    }

    fn end_process(&mut self, id: NodeId) {
        self.disk_holds.remove(&id);
        self.holds.retain(|(from, to, _)| *from != id && *to != id);
        self.held.retain(|letter| letter.from != id && letter.to != id);
        let gone: Vec<ConnectionId> =
            self.ends.iter().filter(|(_, (a, b, _))| *a == id || *b == id).map(|(c, _)| *c).collect();
        for connection in gone {
            self.disconnect(connection, Some(id));
        }
    }

    /// Cuts the link in one direction. Messages are lost without an error.
    pub fn cut(&mut self, from: NodeId, to: NodeId) {
        self.cut.insert((from, to));
    }

    /// Restores all links. Connections over a link that was cut are reset.
    pub fn heal(&mut self) {
        let cut = std::mem::take(&mut self.cut);
        let broken: Vec<ConnectionId> = self
            .ends
            .iter()
            .filter(|(_, (a, b, _))| cut.contains(&(*a, *b)) || cut.contains(&(*b, *a)))
            .map(|(connection, _)| *connection)
            .collect();
        for connection in broken {
            self.disconnect(connection, None);
        }
    }

    /// Holds messages from one node to another from now on: all of them, or requests and responses of one kind.
    pub fn hold(&mut self, from: NodeId, to: NodeId, api: Option<ApiKey>) {
        self.holds.push((from, to, api));
    }

    /// Ends all holds from one node to another and delivers the held messages.
    pub fn release(&mut self, from: NodeId, to: NodeId) {
        self.holds.retain(|(a, b, _)| (*a, *b) != (from, to));
        let (go, stay) = std::mem::take(&mut self.held)
            .into_iter()
            .partition::<VecDeque<_>, _>(|letter| (letter.from, letter.to) == (from, to));
        self.held = stay;
        for letter in go {
            self.post(MESSAGE, letter.to, letter.input);
        }
    }

    /// Takes the first held message from one node to another, of any kind or of one. Pass it to `deliver` or `lose`.
    pub fn take_held(&mut self, from: NodeId, to: NodeId, api: Option<ApiKey>) -> Option<SentMessage> {
        let at = self.held.iter().position(|letter| {
            (letter.from, letter.to) == (from, to) && api.is_none_or(|api| api == letter.api)
        })?;
        self.held.remove(at)
    }

    /// Delivers a message at once.
    pub fn deliver(&mut self, letter: SentMessage) {
        self.post(0, letter.to, letter.input);
    }

    /// Loses a message and breaks its connection.
    pub fn lose(&mut self, letter: &SentMessage) {
        self.disconnect(letter.connection, None);
    }

    /// Holds the requests to a node's disk from now on.
    pub fn hold_disk(&mut self, id: NodeId, what: DiskHold) {
        self.disk_holds.insert(id, what);
    }

    /// Carries out the held requests of a disk. Returns their number.
    pub fn work_disk(&mut self, id: NodeId) -> usize {
        let requests = self.held_disk.remove(&id).unwrap_or_default();
        let count = requests.len();
        for request in requests {
            self.perform(id, &request);
        }
        count
    }

    /// Ends the hold on a disk and carries out the held requests.
    pub fn release_disk(&mut self, id: NodeId) {
        self.disk_holds.remove(&id);
        self.work_disk(id);
    }

    /// The segment files of a log with their sizes in bytes, including files marked for deletion.
    pub fn files(&self, id: NodeId, partition: TopicPartition) -> Vec<(String, u64)> {
        self.disks.get(&id).map(|disk| disk.segments(partition)).unwrap_or_default()
    }

    fn disconnect(&mut self, connection: ConnectionId, but: Option<NodeId>) {
        let Some((from, to, channel)) = self.ends.remove(&connection) else { return };
        self.links.remove(&(from, to, channel));
        self.held.retain(|letter| letter.connection != connection);
        // Messages in flight on this connection are lost.
        self.agenda.retain(|_, (at, _, input)| match input {
            Input::Request { connection: by, .. } => *by != connection,
            Input::Response { from: by, channel: on, .. } => (*at, *by, *on) != (from, to, channel),
            _ => true,
        });
        let waits = self.open_requests.keys().any(|(by, _)| *by == connection);
        self.open_requests.retain(|(by, _), _| *by != connection);
        // The test observes a broken connection only if it still waits for a response on it.
        if but != Some(from) && (from != TEST_CLIENT || waits) {
            self.post(MESSAGE, from, Input::Disconnected { peer: to, channel, why: DisconnectReason::Reset });
        }
        if but != Some(to) {
            self.post(MESSAGE, to, Input::Closed { connection });
        }
    }

    fn post(&mut self, delay: u64, to: NodeId, input: Input) {
        self.seq += 1;
        let life = self.incarnations.get(&to).copied().unwrap_or_default();
        self.agenda.insert((self.now + delay, self.seq), (to, life, input));
    }

    /// Runs the nodes for a time.
    pub fn run(&mut self, time: Duration) {
        let end = self.now + time.as_nanos() as u64;
        self.run_until(end, |_| false);
    }

    /// Runs the nodes until a condition holds, for 30 seconds at most. Returns whether it holds.
    pub fn wait(&mut self, done: impl Fn(&World) -> bool) -> bool {
        let end = self.now + 30_000_000_000;
        self.run_until(end, &done);
        done(self)
    }

    fn run_until(&mut self, end: u64, done: impl Fn(&World) -> bool) {
        let mut idle = 0;
        while !done(self) {
            let mail = self.agenda.first_key_value().map(|(key, _)| key.0);
            let wake = self.nodes.iter().filter_map(|(id, node)| Some((node.deadline()?.0, *id))).min();
            let due = mail.into_iter().chain(wake.map(|(at, _)| at)).min().unwrap_or(u64::MAX);
            if due > end {
                self.now = end;
                return;
            }
            idle = if due > self.now { 0 } else { idle + 1 };
            assert!(idle < 100_000, "100,000 steps without progress of time; next deadline: {wake:?}");
            self.now = self.now.max(due);
            match wake {
                Some((at, id)) if mail.is_none_or(|mail| at < mail) => self.step(id, Input::Deadline),
                _ => self.next_mail(),
            }
        }
    }

    fn next_mail(&mut self) {
        if let Some((_, (to, life, input))) = self.agenda.pop_first()
            && self.incarnations.get(&to).copied().unwrap_or_default() == life
        {
            self.step(to, input);
        }
    }

    fn step(&mut self, id: NodeId, input: Input) {
        if id == TEST_CLIENT {
            match input {
                Input::Response { from, response, .. } => {
                    self.observations.push(Observation::Answer(from, *response))
                }
                Input::Disconnected { peer, .. } => self.observations.push(Observation::Broken(peer)),
                _ => {}
            }
            return;
        }
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let wall = Timestamp(WALL + (self.now / 1_000_000) as i64);
        let mut effects = Effects::new();
        node.step(Now { monotonic: Instant(self.now), wall }, input, &mut effects);
        for event in effects.events {
            self.names.learn(&event);
            self.events.push((Instant(self.now), id, event.clone()));
            self.observations.push(Observation::Event(id, event));
        }
        for request in effects.disk {
            self.ask_disk(id, request);
        }
        for mail in effects.mail {
            self.send(id, mail);
        }
        if effects.halt.is_some() {
            self.crash(id);
        }
    }

    fn ask_disk(&mut self, id: NodeId, request: DiskRequest) {
        let held = self.held_disk.get(&id);
        let behind = held.is_some_and(|held| held.iter().any(|other| other.file == request.file));
        if behind || self.disk_holds.get(&id).is_some_and(|hold| hold.holds(&request.op)) {
            self.held_disk.entry(id).or_default().push_back(request);
        } else {
            self.perform(id, &request);
        }
    }

    fn perform(&mut self, id: NodeId, request: &DiskRequest) {
        let reply = self.disks.entry(id).or_default().perform(request);
        self.post(DISK, id, Input::Disk(reply));
    }

    fn send(&mut self, from: NodeId, mail: Outgoing) {
        match mail {
            Outgoing::Request { to, channel, correlation, request } => {
                if !self.nodes.contains_key(&to) {
                    let why = DisconnectReason::Refused;
                    return self.post(MESSAGE, from, Input::Disconnected { peer: to, channel, why });
                }
                // Two connections never get one id, also if no message was delivered in between.
                self.seq += 1;
                let next = ConnectionId(self.seq + 1_000);
                let connection = *self.links.entry((from, to, channel)).or_insert(next);
                self.ends.insert(connection, (from, to, channel));
                if from != TEST_CLIENT && !request.fits_a_frame() {
                    return self.disconnect(connection, None);
                }
                let api = request.api();
                self.open_requests.insert((connection, correlation), api);
                let input = Input::Request { from, connection, correlation, request };
                self.carry(SentMessage { from, to, api, answer: false, connection, input });
            }
            Outgoing::Reply { to, connection, correlation, response } => {
                let Some((_, _, channel)) = self.ends.get(&connection).copied() else { return };
                let api =
                    self.open_requests.remove(&(connection, correlation)).unwrap_or_else(|| response.api());
                let input = Input::Response { from, channel, correlation, response };
                self.carry(SentMessage { from, to, api, answer: true, connection, input });
            }
            Outgoing::Disconnect { peer, channel } | Outgoing::Withdraw { peer, channel } => {
                if let Some(connection) = self.links.get(&(from, peer, channel)).copied() {
                    self.disconnect(connection, Some(from));
                }
            }
            Outgoing::Close { connection } => self.disconnect(connection, Some(from)),
            Outgoing::Mute { .. } => {}
        }
    }

    fn carry(&mut self, letter: SentMessage) {
        self.mail.push((Instant(self.now), letter.clone()));
        if self.cut.contains(&(letter.from, letter.to)) {
            return;
        }
        let (from, to) = (letter.from, letter.to);
        let named = |(a, b, api): &(NodeId, NodeId, Option<ApiKey>)| {
            (*a, *b) == (from, to) && api.is_none_or(|api| api == letter.api)
        };
        let behind = |other: &SentMessage| other.to == to && other.connection == letter.connection;
        if self.holds.iter().any(named) || self.held.iter().any(behind) {
            self.observations.push(Observation::Held(letter.clone()));
            self.held.push_back(letter);
        } else {
            self.post(MESSAGE, to, letter.input);
        }
    }

    /// Gives a node a command.
    pub fn tell(&mut self, id: NodeId, command: NodeCommand) {
        self.post(0, id, Input::Told(Box::new(command)));
    }

    /// Sends a request from the test to a node. The response appears in `heard`.
    pub fn ask(&mut self, to: NodeId, request: Request) {
        self.questions += 1;
        let correlation = CorrelationId(self.questions);
        // Each request has a connection of its own, so that it does not wait for the response to another.
        let channel = Channel((self.questions % 250) as u8);
        self.send(TEST_CLIENT, Outgoing::Request { to, channel, correlation, request: request.into() });
    }
}
