//! The path from one machine to another: how long a packet takes, and whether it arrives.

use std::time::Duration;

use trial_model::{
    machine::ConnectionId,
    protocol::ApiKey,
    rng::Rng,
    time::Instant,
    units::{NodeId, Ratio},
};

use trial_model::units::NodeSet;

use super::{
    FullLink, LinkConfig, NetworkConfig,
    codec::Codec,
    connection::Connection,
    fault::{FaultId, LinkFault, LinkFaultKind, MessageFault, MessageSide},
    queue::{Body, Occurrence, Queue, Timer},
};
use crate::latency::Latency;

/// What one machine keeps for one peer: the path to the peer, and this machine's ends of their connections.
///
/// Only this machine changes the link, so events at other machines in the same instant cannot interfere.
#[derive(Clone, Debug)]
pub(super) struct Link {
    rng: Rng,
    latency: Latency,
    loss: Ratio,
    /// Bytes per second; zero is unlimited.
    bandwidth: u64,
    /// Until when earlier packets occupy the link, in nanoseconds.
    busy_until: u64,
    /// The sender and the receiver.
    ends: (NodeId, NodeId),
    /// When the link was full.
    pub(super) full: Vec<FullLink>,
    /// The faults that are active on this link.
    faults: Vec<ActiveFault>,
    /// The version of the network's faults that `faults` reflects.
    faults_as_of: u64,
    pub(super) connections: Vec<Connection>,
    /// How many connections the machine has opened on each channel.
    pub(super) opens: Vec<(u8, u64)>,
    /// How many inputs the machine's node has received from the peer, or about it.
    pub(super) inputs: u64,
}

/// A fault on this link, with random numbers of its own.
#[derive(Clone, Debug)]
struct ActiveFault {
    id: FaultId,
    kind: LinkFaultKind,
    rng: Rng,
}

/// What happens to a packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    /// It arrives at this time, or later if an earlier packet of its connection arrives later.
    Arrives(Instant),
    /// It is lost. TCP sends it again.
    Lost,
    /// It is lost, and so is every further attempt.
    LostForGood,
    /// It is lost, and its connection is reset.
    Resets,
}

/// What a machine needs to work on one of its links.
pub(super) struct Wire<'a> {
    pub(super) now: Instant,
    pub(super) me: NodeId,
    pub(super) peer: NodeId,
    pub(super) config: &'a NetworkConfig,
    /// The nodes that run the user's programs.
    pub(super) programs: &'a NodeSet,
    /// Encodes messages as frames. `None` if messages travel as values.
    pub(super) codec: Option<&'a Codec>,
    pub(super) queue: &'a mut Queue,
    pub(super) arrivals: &'a mut Vec<super::Arrival>,
    /// How many packets and timers the machine has created.
    pub(super) caused: &'a mut u64,
}

impl Wire<'_> {
    /// Time without an acknowledgement after which TCP closes the connection. A user's program must not be blamed for a
    /// half-open connection that Linux would not have left.
    pub(super) fn give_up_after(&self) -> Duration {
        const OF_LINUX: Duration = Duration::from_secs(924);
        let is_of_program = self.programs.contains(self.me) || self.programs.contains(self.peer);
        if is_of_program { OF_LINUX } else { self.config.give_up_after }
    }

    /// Schedules something at the peer. `at` must be later than now.
    pub(super) fn put(&mut self, at: Instant, what: Occurrence) {
        assert!(at > self.now, "a message must arrive at least a microsecond after it was sent");
        *self.caused += 1;
        self.queue.push(at, self.peer, self.me, *self.caused, what);
    }

    /// Schedules something at this machine itself. `at` must be later than now.
    pub(super) fn remind(&mut self, at: Instant, what: Occurrence) {
        assert!(at > self.now, "a timer must end in the future");
        *self.caused += 1;
        self.queue.push(at, self.me, self.me, *self.caused, what);
    }
}

/// A link counts as full if a packet is through only after so many nanoseconds.
pub(super) const FULL: u64 = 20_000_000;

/// The size of a packet without a message, in bytes.
pub(super) const BARE: usize = 60;

impl Link {
    pub(super) fn new(
        seed: u64,
        from: NodeId,
        to: NodeId,
        config: &NetworkConfig,
        unlike: LinkConfig,
    ) -> Link {
        Link {
            rng: Rng::named(seed, &format!("link/{from}→{to}")),
            latency: unlike.latency.unwrap_or(config.latency),
            loss: unlike.loss.unwrap_or(config.loss),
            bandwidth: unlike.bandwidth.or(config.bandwidth).unwrap_or(0),
            busy_until: 0,
            ends: (from, to),
            full: Vec::new(),
            faults: Vec::new(),
            faults_as_of: 0,
            connections: Vec::new(),
            opens: Vec::new(),
            inputs: 0,
        }
    }

    /// Draws random values from another seed from now on.
    pub(super) fn reseed(&mut self, seed: u64, from: NodeId, to: NodeId) {
        self.rng = Rng::named(seed, &format!("link/{from}→{to}"));
        for ActiveFault { id, rng, .. } in &mut self.faults {
            *rng = Rng::named(seed, &format!("fault/{}/{from}→{to}", id.0));
        }
    }

    /// Whether the link knows the current faults.
    #[inline]
    pub(super) fn knows_faults(&self, version: u64) -> bool {
        self.faults_as_of == version
    }

    /// Updates the link's faults. A fault that was active before continues its sequence of random numbers.
    pub(super) fn learn_faults<'a>(
        &mut self,
        version: u64,
        all: impl Iterator<Item = (&'a FaultId, &'a LinkFault)>,
        seed: u64,
        from: NodeId,
        to: NodeId,
    ) {
        let mut before = std::mem::take(&mut self.faults);
        for (id, fault) in all.filter(|(_, fault)| fault.is_on(from, to)) {
            let known = before
                .iter()
                .position(|known| (known.id, known.kind) == (*id, fault.kind))
                .map(|at| before.swap_remove(at));
            self.faults.push(known.unwrap_or_else(|| ActiveFault {
                id: *id,
                kind: fault.kind,
                rng: Rng::named(seed, &format!("fault/{}/{from}→{to}", id.0)),
            }));
        }
        self.faults_as_of = version;
    }

    /// Sends one packet and decides what happens to it. `about` is the kind of its message, if it has one.
    pub(super) fn carry(&mut self, now: Instant, size: usize, about: Option<(ApiKey, MessageSide)>) -> Fate {
        let mut travel = self.latency.draw_nanos(&mut self.rng);
        let mut bandwidth = self.bandwidth;
        if self.loss.0 > 0 && self.rng.chance(self.loss) {
            return Fate::Lost;
        }
        if !self.faults.is_empty()
            && let Some(fate) = self.apply_faults(about, &mut travel, &mut bandwidth)
        {
            return fate;
        }
        let sending = match bandwidth {
            0 => 0,
            bandwidth => (size as u64).saturating_mul(1_000_000_000) / bandwidth,
        };
        self.busy_until = self.busy_until.max(now.0).saturating_add(sending);
        if self.busy_until - now.0 >= FULL {
            self.note_full(now, sending, about);
        }
        Fate::Arrives(on_grid(self.busy_until.saturating_add(travel)))
    }

    #[cold]
    fn note_full(&mut self, now: Instant, sending: u64, about: Option<(ApiKey, MessageSide)>) {
        let (until, (from, to)) = (Instant(self.busy_until), self.ends);
        match self.full.last_mut().filter(|it| now.0.saturating_sub(it.during.end.0) <= 5 * FULL) {
            Some(it) if sending <= it.longest => it.during.end = until,
            Some(it) => (it.during.end, it.largest, it.longest) = (until, about, sending),
            None => {
                self.full.push(FullLink { from, to, during: now..until, largest: about, longest: sending })
            }
        }
    }

    fn apply_faults(
        &mut self,
        about: Option<(ApiKey, MessageSide)>,
        travel: &mut u64,
        bandwidth: &mut u64,
    ) -> Option<Fate> {
        let mut fate = None;
        for ActiveFault { kind, rng, .. } in &mut self.faults {
            // Every fault draws its random numbers, even if another fault has already decided what happens to the
            // packet. So removing a fault from the plan does not change the numbers of the others.
            let decided = match *kind {
                LinkFaultKind::Messages(MessageFault::Cut) => Some(Fate::Lost),
                LinkFaultKind::Messages(MessageFault::Slow(by)) => {
                    *travel = travel.saturating_add(nanos(by));
                    None
                }
                LinkFaultKind::Messages(MessageFault::Drop { api, half, chance }) => {
                    let lost = about == Some((api, half)) && rng.chance(chance);
                    lost.then_some(Fate::LostForGood)
                }
                LinkFaultKind::Messages(MessageFault::Delay { api, half, chance, by }) => {
                    if about == Some((api, half)) && rng.chance(chance) {
                        *travel = travel.saturating_add(nanos(by));
                    }
                    None
                }
                LinkFaultKind::Lossy(chance) => rng.chance(chance).then_some(Fate::Lost),
                LinkFaultKind::Reset(chance) => {
                    (about.is_some() && rng.chance(chance)).then_some(Fate::Resets)
                }
                LinkFaultKind::Bandwidth(limit) => {
                    *bandwidth = if *bandwidth == 0 { limit.max(1) } else { limit.max(1).min(*bandwidth) };
                    None
                }
                LinkFaultKind::ResetAll | LinkFaultKind::ResetAfterLoss(_) | LinkFaultKind::Interface(..) => {
                    None
                }
            };
            fate = fate.or(decided);
        }
        fate
    }

    /// Each end gets a timer, because another fault could lose a packet with the reset.
    #[cold]
    pub(super) fn reset_after_loss(&self, wire: &mut Wire<'_>, connection: ConnectionId, is_server: bool) {
        for fault in &self.faults {
            if let LinkFaultKind::ResetAfterLoss(silence) = fault.kind {
                let (at, timer) = (on_grid(wire.now.0.saturating_add(nanos(silence).max(1))), Timer::Reset);
                wire.remind(at, Occurrence::Timer { peer: wire.peer, connection, is_server, timer });
                wire.put(at, Occurrence::Timer { peer: wire.me, connection, is_server: !is_server, timer });
            }
        }
    }

    /// Sends a packet for a connection that this machine does not have. A lost packet is not sent again.
    pub(super) fn send_stray(
        &mut self,
        wire: &mut Wire<'_>,
        connection: ConnectionId,
        to_server: bool,
        body: Body,
    ) {
        if let Fate::Arrives(at) = self.carry(wire.now, BARE, None) {
            wire.put(at, Occurrence::Packet { connection, to_server, received: 0, body });
        }
    }

    /// Sends a packet without a message on a connection. Returns whether it will arrive.
    pub(super) fn send_bare(&mut self, wire: &mut Wire<'_>, at: usize, body: Body) -> bool {
        let Fate::Arrives(arrival) = self.carry(wire.now, BARE, None) else { return false };
        self.put_in_order(wire, at, arrival, body);
        true
    }

    /// Schedules a packet so that it arrives after all earlier ones of its connection.
    pub(super) fn put_in_order(&mut self, wire: &mut Wire<'_>, at: usize, arrival: Instant, body: Body) {
        let connection = &mut self.connections[at];
        connection.last_arrival = connection.last_arrival.max(arrival);
        let what = Occurrence::Packet {
            connection: connection.id,
            to_server: !connection.is_server,
            received: connection.received,
            body,
        };
        wire.put(connection.last_arrival, what);
    }
}

/// Rounds up to whole microseconds.
#[inline]
pub(super) fn on_grid(nanos: u64) -> Instant {
    Instant(nanos.saturating_add(999) / 1_000 * 1_000)
}

pub(super) fn nanos(length: std::time::Duration) -> u64 {
    u64::try_from(length.as_nanos()).unwrap_or(u64::MAX)
}
