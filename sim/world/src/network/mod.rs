//! The simulated network: when each message arrives, and what nodes learn of messages that do not arrive.
//!
//! It behaves like TCP, as seen from a process: messages on a connection arrive in order or the connection ends.
//!
//! - `link`: latency, loss, bandwidth and faults of the path from one machine to another.
//! - `bandwidth`, `saturation`: the bandwidth of machines, and when messages waited for it.
//! - `connection`: one end of a TCP connection.
//! - `queue`: the packets and timers that are due next.
//! - `fault`: the faults of links.
//! - `single`: the faults of single connections.
//! - `stream`: plain bytes between programs.
//! - `codec`: encodes messages as Kafka's frames, for scenarios with `"wire": true`.

mod fault;
mod link;
mod bandwidth;
mod saturation;
mod connection;
#[cfg(feature = "wire")]
mod codec;
#[cfg(not(feature = "wire"))]
#[path = "no_codec.rs"]
mod codec;
mod queue;
mod single;
mod stream;

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    machine::{Channel, ConnectionId, Input, Outgoing},
    time::Instant,
    units::{NodeId, NodeSet, Ratio},
};
use trial_scenario::combined::Combined;

pub use self::fault::{FaultId, LinkFault, LinkFaultKind, MessageFault, MessageSide};
pub use self::stream::{Arrival, Segment, StreamEnd};
use self::{
    codec::Codec,
    link::{Link, Wire},
    queue::{Due, Occurrence, Queue, pack, unpack},
};
use crate::latency::Latency;
pub use trial_trace::{
    channel_of,
    congestion::{FullLink, InterfaceLimit, Saturation},
};

/// Properties of the network without faults, and TCP's timeouts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NetworkConfig {
    /// Time that a message travels, without the time that its bytes take on a link of limited bandwidth.
    pub latency: Latency,
    /// Probability that a packet is lost.
    pub loss: Ratio,
    /// Bytes per second and link. `None` is unlimited.
    pub bandwidth: Option<u64>,
    /// Time after which an attempt to open a connection fails: `socket.connection.setup.timeout.ms`.
    pub connect_timeout: Duration,
    /// Time until TCP sends a lost packet again. It doubles with each further attempt.
    pub retransmit_after: Duration,
    /// Time without an acknowledgement after which TCP closes the connection.
    pub give_up_after: Duration,
}

impl Default for NetworkConfig {
    /// A data centre: half a millisecond, one gigabit per second. Linux gives a connection up after about 15 minutes.
    /// Here TCP gives up after 15 seconds, so that simulations reach that point.
    fn default() -> NetworkConfig {
        NetworkConfig {
            latency: Latency::new(
                Duration::from_micros(100),
                Duration::from_micros(500),
                Duration::from_millis(20),
            ),
            loss: Ratio::NEVER,
            bandwidth: Some(125_000_000),
            connect_timeout: Duration::from_secs(10),
            retransmit_after: Duration::from_millis(200),
            give_up_after: Duration::from_secs(15),
        }
    }
}

/// Properties of a single link. `None` means the same as on all links.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkConfig {
    /// Time that a message travels, without the time that its bytes take.
    pub latency: Option<Latency>,
    /// Probability that a packet is lost.
    pub loss: Option<Ratio>,
    /// Bytes per second.
    pub bandwidth: Option<u64>,
}

/// An input that the network delivers to a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// When it arrives.
    pub at: Instant,
    /// The receiver.
    pub to: NodeId,
    /// The peer that sent it, or whose connection it is about.
    pub from: NodeId,
    /// The order among inputs from the same peer to the same receiver.
    pub nth: u64,
    /// The input.
    pub input: Input,
}

/// The network between all nodes, with the TCP stack of every machine.
///
/// At each instant, call `advance` first, and then `send` for the messages of the nodes' steps. Calls for different
/// nodes may come in any order; the result is the same.
///
/// A node may send to a peer before it has processed a `Disconnected` of the same instant. The message then goes over
/// a new connection.
#[derive(Clone, Debug)]
pub struct Network {
    seed: u64,
    config: NetworkConfig,
    /// Encodes messages as frames. `None` if messages travel as values.
    codec: Option<Codec>,
    queue: Queue,
    /// `None` until the bandwidth of a machine is limited.
    interfaces: Option<Box<bandwidth::Interfaces>>,
    combined: Combined,
    /// In the order in which they were first used. This order has no effect on a run.
    machines: Vec<Machine>,
    /// The index in `machines` of each node, by role and number.
    places: [Vec<Option<u32>>; 3],
    /// Links with properties of their own.
    unlike: BTreeMap<(NodeId, NodeId), LinkConfig>,
    faults: BTreeMap<FaultId, LinkFault>,
    /// Counts the changes of `faults`, so that links notice them.
    faults_version: u64,
    /// The connections whose packets vanish: until the end of a fault, or for good.
    black_holes: BTreeMap<ConnectionId, Option<FaultId>>,
    /// The nodes that run the user's programs.
    pub(super) programs: NodeSet,
    /// The brokers that refuse the connections of programs, even if their port is open to other nodes.
    pub(super) closed_to_programs: NodeSet,
    /// Gets the bytes between programs and brokers.
    pub capture: Option<trial_trace::capture::Capture>,
    /// What has reached the machines of programs, and was not taken yet.
    arrivals: Vec<Arrival>,
}

/// The shortest time until TCP sends a packet again. A shorter time would only slow the simulation down.
const LEAST_RETRANSMIT: Duration = Duration::from_millis(1);

/// The time that a message takes within a machine.
const LOOPBACK: Duration = Duration::from_micros(20);

/// The network stack of one machine.
#[derive(Clone, Debug)]
struct Machine {
    node: NodeId,
    power: Power,
    /// How many packets and timers the machine has created. This number orders those that are due in the same instant.
    caused: u64,
    /// The link to each peer, by the peer's index in `machines`.
    links: Vec<Option<Box<Link>>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Power {
    /// A process runs and accepts connections.
    Running,
    /// A process runs, but has not opened its port yet. Connections are refused.
    Starting,
    /// The machine runs, but no process does. Connections are refused.
    Idle,
    /// The machine has no power. Nothing answers.
    Off,
}

impl Power {
    fn has_process(self) -> bool {
        matches!(self, Power::Running | Power::Starting)
    }
}

impl Network {
    /// A network without running processes. Announce each one with `process_started`.
    pub fn new(seed: u64, config: NetworkConfig) -> Network {
        // Timeouts must be whole microseconds, and at least one.
        let on_grid = |wait: Duration| {
            Duration::from_micros(u64::try_from(wait.as_nanos().div_ceil(1_000)).unwrap_or(u64::MAX).max(1))
        };
        Network {
            seed,
            config: NetworkConfig {
                connect_timeout: on_grid(config.connect_timeout),
                retransmit_after: on_grid(config.retransmit_after).max(LEAST_RETRANSMIT),
                give_up_after: on_grid(config.give_up_after),
                ..config
            },
            codec: None,
            queue: Queue::default(),
            interfaces: None,
            combined: Combined::default(),
            machines: Vec::new(),
            places: Default::default(),
            unlike: BTreeMap::new(),
            faults: BTreeMap::new(),
            faults_version: 0,
            black_holes: BTreeMap::new(),
            programs: NodeSet::new(),
            closed_to_programs: NodeSet::new(),
            capture: None,
            arrivals: Vec::new(),
        }
    }

    /// From now on, encodes every message between `nodes` as a frame of Kafka's protocol and decodes it on arrival.
    /// The versions are drawn for each connection. The run stays the same. Panics if a message changes on the way.
    /// Builds without the feature `wire` encode nothing.
    pub fn use_wire_protocol(&mut self, nodes: &[NodeId]) {
        self.codec = Codec::new(self.seed, nodes);
    }

    /// Sets the properties of every link from a node in `from` to a node in `to`. Must be called before any message
    /// uses them. If several calls name the same link, the last one counts.
    pub fn set_links(&mut self, from: &NodeSet, to: &NodeSet, config: LinkConfig) {
        let ways = from.iter().flat_map(|from| to.iter().map(move |to| (from, to)));
        self.unlike.extend(ways.filter(|(from, to)| from != to).map(|way| (way, config)));
    }

    /// Connects the two roles of each combined node by loopback, which has no limit and no faults. Must be called after
    /// `set_links`.
    pub fn combine(&mut self, combined: Combined) {
        self.combined = combined;
        let latency = Some(Latency::fixed(LOOPBACK));
        let loopback = LinkConfig { latency, loss: Some(Ratio::NEVER), bandwidth: Some(u64::MAX) };
        for (broker, controller) in (1..=combined.0).map(|nth| (NodeId::broker(nth), NodeId::controller(nth)))
        {
            self.unlike.extend([((broker, controller), loopback), ((controller, broker), loopback)]);
        }
    }

    /// Draws random values from another seed from now on. Messages that are already under way arrive as planned.
    pub fn reseed(&mut self, seed: u64) {
        self.seed = seed;
        let nodes: Vec<NodeId> = self.machines.iter().map(|machine| machine.node).collect();
        for machine in &mut self.machines {
            for (peer, link) in machine.links.iter_mut().enumerate() {
                link.iter_mut().for_each(|link| link.reseed(seed, machine.node, nodes[peer]));
            }
        }
    }

    /// Sends a message that a node's step wants to send at `now`. Ignored if no process runs on the node.
    pub fn send(&mut self, now: Instant, from: NodeId, message: Outgoing) {
        let peer = match &message {
            Outgoing::Request { to, .. } | Outgoing::Reply { to, .. } => *to,
            Outgoing::Disconnect { peer, .. } | Outgoing::Withdraw { peer, .. } => *peer,
            Outgoing::Close { connection } => client_of(*connection),
            // Connections have no windows, so requests arrive nevertheless. They wait in the node.
            Outgoing::Mute { .. } => return,
        };
        let (me, peer) = (self.place(from), self.place(peer));
        if !self.machines[me].power.has_process() {
            return;
        }
        let (link, mut wire) = self.link(now, me, peer);
        match message {
            Outgoing::Request { channel, correlation, request, .. } => {
                link.request(&mut wire, channel, correlation, request);
            }
            Outgoing::Reply { connection, correlation, response, .. } => {
                link.respond(&mut wire, connection, correlation, response);
            }
            Outgoing::Withdraw { channel, .. } => link.withdraw(&mut wire, channel),
            Outgoing::Disconnect { channel, .. } => link.disconnect(&mut wire, channel),
            Outgoing::Close { connection } => link.close_accepted(&mut wire, connection),
            Outgoing::Mute { .. } => {}
        }
    }

    /// Opens a connection without a request. `first` is sent as soon as it is open. Without one, [`Segment::Opened`] arrives
    /// then.
    pub fn connect(
        &mut self,
        now: Instant,
        from: NodeId,
        to: NodeId,
        channel: Channel,
        first: Option<Segment>,
    ) {
        let (me, peer) = (self.place(from), self.place(to));
        let (link, mut wire) = self.link(now, me, peer);
        link.connect(&mut wire, channel, first);
    }

    /// Sends a segment. Does nothing if the connection has ended.
    pub fn send_segment(&mut self, now: Instant, from: NodeId, to: NodeId, end: StreamEnd, segment: Segment) {
        let (me, peer) = (self.place(from), self.place(to));
        let (link, mut wire) = self.link(now, me, peer);
        link.send_segment(&mut wire, end, segment);
    }

    /// Sends a keepalive probe, which [`Segment::Alive`] answers. Returns false if TCP still waits for the acknowledgement
    /// of a message: it sends no probe then.
    pub fn keep_alive(&mut self, now: Instant, from: NodeId, to: NodeId, end: StreamEnd) -> bool {
        let (me, peer) = (self.place(from), self.place(to));
        let (link, mut wire) = self.link(now, me, peer);
        link.keep_alive(&mut wire, end)
    }

    /// Ends a connection with a reset. Neither the reset nor a lost message is sent again.
    pub fn abort(&mut self, now: Instant, from: NodeId, to: NodeId, end: StreamEnd) {
        let (me, peer) = (self.place(from), self.place(to));
        let (link, mut wire) = self.link(now, me, peer);
        link.abort(&mut wire, end);
    }

    /// All times in which a link was full.
    pub fn full_links(&self) -> Vec<FullLink> {
        let links = self.machines.iter().flat_map(|it| it.links.iter().flatten());
        let mut all: Vec<FullLink> = links.flat_map(|link| link.full.iter().cloned()).collect();
        all.sort_by_key(|it| (it.during.start, it.from, it.to));
        all
    }

    /// Whether segments have arrived.
    #[inline]
    pub fn has_arrivals(&self) -> bool {
        !self.arrivals.is_empty()
    }

    /// The segments that have arrived at some machines, in their order. They come before the inputs of the same instant.
    pub fn take_arrivals(&mut self, is_meant: impl Fn(NodeId) -> bool) -> Vec<Arrival> {
        self.arrivals.extract_if(.., |arrival| is_meant(arrival.to)).collect()
    }

    /// When `advance` must be called next.
    #[inline]
    pub fn next_due(&self) -> Option<Instant> {
        match &self.interfaces {
            None => self.queue.next_due(),
            Some(interfaces) => interfaces.due.into_iter().chain(self.queue.next_due()).min(),
        }
    }

    /// Processes everything that is due up to `now`, and appends the inputs for nodes to `deliveries`: ordered by
    /// time, then by receiver. Inputs from one peer to one receiver are ordered by `nth`.
    pub fn advance(&mut self, now: Instant, deliveries: &mut Vec<Delivery>) {
        self.deliver(now, |delivery| deliveries.push(delivery));
    }

    /// The same, but passes each input to `take`.
    #[inline]
    pub(super) fn deliver(&mut self, now: Instant, mut take: impl FnMut(Delivery)) {
        if self.interfaces.is_some() {
            return self.deliver_with_limits(now, &mut take);
        }
        while let Some(due) = self.queue.pop_due(now) {
            self.occur(due, &mut take);
        }
    }

    /// A packet arrives, or a timer ends.
    #[inline]
    fn occur(&mut self, Due { at, owner, origin, what }: Due, take: &mut impl FnMut(Delivery)) {
        let me = self.place(owner);
        let power = self.machines[me].power;
        if power == Power::Off {
            return;
        }
        let from = match &what {
            Occurrence::Packet { connection, .. } if self.black_holes.contains_key(connection) => {
                return;
            }
            Occurrence::Packet { .. } => origin,
            Occurrence::Timer { peer, .. } => *peer,
        };
        let peer = self.place(from);
        let is_refused = self.closed_to_programs.contains(owner) && self.programs.contains(from);
        let (link, mut wire) = self.link(at, me, peer);
        let input = match what {
            Occurrence::Packet { connection, to_server, received, body } => {
                let is_listening = power == Power::Running && !is_refused;
                link.receive(&mut wire, connection, to_server, received, body, is_listening)
            }
            Occurrence::Timer { connection, is_server, timer, .. } => {
                link.fire(&mut wire, connection, is_server, timer)
            }
        };
        if let Some(input) = input {
            link.inputs += 1;
            take(Delivery { at, to: owner, from, nth: link.inputs, input });
        }
    }

    /// A process has ended, and its machine runs on. The kernel sends what the process has written, closes its
    /// connections and refuses new ones.
    pub(crate) fn process_stopped(&mut self, now: Instant, node: NodeId) {
        let me = self.place(node);
        if !self.machines[me].power.has_process() {
            return;
        }
        self.machines[me].power = Power::Idle;
        for peer in self.peers(me) {
            let (link, mut wire) = self.link(now, me, peer);
            link.close_all(&mut wire);
        }
    }

    /// A machine has lost its power. Its connections vanish without a message to the peers. It answers again after the
    /// next `process_started`.
    pub fn power_lost(&mut self, now: Instant, node: NodeId) {
        if let Some(interfaces) = &mut self.interfaces {
            interfaces.power_lost(node);
            interfaces.changed(now);
        }
        let me = self.place(node);
        self.machines[me].power = Power::Off;
        self.machines[me].links.iter_mut().flatten().for_each(|link| link.forget_all());
    }

    /// A process has started and accepts connections.
    pub fn process_started(&mut self, _now: Instant, node: NodeId) {
        let me = self.place(node);
        self.machines[me].power = Power::Running;
    }

    /// A process has started. It can connect to others, but refuses connections until `process_started`.
    pub(super) fn process_started_with_closed_port(&mut self, node: NodeId) {
        let me = self.place(node);
        self.machines[me].power = Power::Starting;
    }

    /// Begins a fault at `fault.since`, which must be now. It replaces a fault with the same id.
    pub fn begin(&mut self, id: FaultId, fault: LinkFault) {
        if fault.kind == LinkFaultKind::ResetAll {
            self.reset_all(&fault);
        }
        if self.interfaces.is_some() || matches!(fault.kind, LinkFaultKind::Interface(..)) {
            self.interfaces.get_or_insert_default().changed(fault.since);
        }
        self.faults.insert(id, fault);
        self.faults_version += 1;
    }

    /// Ends a fault. Returns whether it was active.
    pub fn end(&mut self, id: FaultId, now: Instant) -> bool {
        self.interfaces.iter_mut().for_each(|it| it.changed(now));
        self.faults_version += 1;
        self.black_holes.retain(|_, fault| *fault != Some(id));
        self.faults.remove(&id).is_some()
    }

    fn reset_all(&mut self, fault: &LinkFault) {
        let ways = fault.from.iter().flat_map(|from| fault.to.iter().map(move |to| (from, to)));
        let combined = self.combined;
        for (from, to) in ways.filter(|(from, to)| !combined.same_process(*from, *to)) {
            for (me, peer) in [(from, to), (to, from)] {
                let (me, peer) = (self.place(me), self.place(peer));
                let (link, mut wire) = self.link(fault.since, me, peer);
                link.reset_all(&mut wire);
            }
        }
    }

    /// The index of the node's machine, which is created if the node is new.
    #[inline]
    fn place(&mut self, node: NodeId) -> usize {
        let of_role = &mut self.places[node.role() as usize];
        let nth = node.nth() as usize;
        match of_role.get(nth) {
            Some(Some(place)) => *place as usize,
            _ => self.add_node(node),
        }
    }

    #[cold]
    fn add_node(&mut self, node: NodeId) -> usize {
        let place = self.machines.len();
        let of_role = &mut self.places[node.role() as usize];
        let nth = node.nth() as usize;
        if of_role.len() <= nth {
            of_role.resize(nth + 1, None);
        }
        of_role[nth] = Some(place as u32);
        self.machines.push(Machine { node, power: Power::Idle, caused: 0, links: Vec::new() });
        place
    }

    /// The link from one machine to another, with its current faults.
    #[inline]
    fn link(&mut self, now: Instant, me: usize, peer: usize) -> (&mut Link, Wire<'_>) {
        let peer_id = self.machines[peer].node;
        let Machine { node, caused, links, .. } = &mut self.machines[me];
        if links.len() <= peer {
            links.resize_with(peer + 1, || None);
        }
        let link = links[peer].get_or_insert_with(|| {
            let unlike = self.unlike.get(&(*node, peer_id)).copied().unwrap_or_default();
            Box::new(Link::new(self.seed, *node, peer_id, &self.config, unlike))
        });
        if !link.knows_faults(self.faults_version) {
            let is_loopback = self.combined.same_process(*node, peer_id);
            link.learn_faults(
                self.faults_version,
                self.faults.iter().filter(|_| !is_loopback),
                self.seed,
                *node,
                peer_id,
            );
        }
        let wire = Wire {
            now,
            me: *node,
            peer: peer_id,
            config: &self.config,
            programs: &self.programs,
            codec: self.codec.as_ref(),
            queue: &mut self.queue,
            arrivals: &mut self.arrivals,
            caused,
        };
        (link, wire)
    }

    /// The indices of all peers that a machine has a link to, ordered by node id.
    fn peers(&self, me: usize) -> Vec<usize> {
        let links = self.machines[me].links.iter().enumerate();
        let mut peers: Vec<usize> = links.filter(|(_, link)| link.is_some()).map(|(peer, _)| peer).collect();
        peers.sort_by_key(|peer| self.machines[*peer].node);
        peers
    }
}

/// The id of the `nth` connection that `from` opens to `to` on `channel`: 16 bits for each node, 8 for the channel and
/// 24 for the number. The halves of the channel are swapped: only programs have more than 16.
fn connection_id(from: NodeId, to: NodeId, channel: Channel, nth: u64) -> ConnectionId {
    assert!(nth < 1 << 24, "a node opens fewer than 2^24 connections on one channel");
    ConnectionId(pack(from) << 48 | pack(to) << 32 | u64::from(channel.0.rotate_left(4)) << 24 | nth)
}

/// The node that has opened a connection.
pub fn client_of(connection: ConnectionId) -> NodeId {
    unpack(connection.0 >> 48)
}

#[cfg(test)]
mod tests;
