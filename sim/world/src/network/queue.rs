//! The packets and timers that are due next, in an order that is the same in every run.
//!
//! They are ordered by time, then by the machine they happen to, then by the machine that created them, then by that
//! machine's own count. The order in which they were put into the queue does not matter.

use std::{cmp::Reverse, collections::BinaryHeap};

use trial_model::{
    machine::{ConnectionId, DisconnectReason},
    protocol::{Request, Response},
    time::Instant,
    units::{CorrelationId, NodeId, NodeRole},
};

use super::codec::Framed;

/// Something that happens to one machine.
#[derive(Clone, Debug)]
pub(super) enum Occurrence {
    /// A packet arrives from `Due::origin`.
    Packet {
        connection: ConnectionId,
        /// Whether the packet goes to the end that accepted the connection.
        to_server: bool,
        /// How many messages the packet's sender has received on the connection. This acknowledges them.
        received: u64,
        body: Body,
    },
    /// One of the machine's own timers, for a connection with `peer`.
    Timer { peer: NodeId, connection: ConnectionId, is_server: bool, timer: Timer },
}

/// The content of a packet.
#[derive(Clone, Debug)]
pub(super) enum Body {
    /// Asks to open the connection.
    Syn,
    /// Accepts the connection.
    SynAck,
    /// A keepalive probe of a program's socket.
    KeepAlive,
    /// Answers `KeepAlive`.
    Alive,
    /// Carries a message.
    Data(CorrelationId, Message),
    /// Asks for an acknowledgement.
    Probe,
    /// Acknowledges messages, when nothing else goes in that direction.
    Ack,
    /// Ends the connection after all earlier packets have arrived.
    Fin,
    /// Resets the connection: the sender does not have it, or has given it up.
    Rst,
}

/// A message, as a value or encoded.
#[derive(Clone, Debug)]
pub(super) enum Message {
    Request(Box<Request>),
    Response(Box<Response>),
    /// A request or response as a frame.
    #[cfg_attr(not(feature = "wire"), expect(dead_code, reason = "only a codec makes frames"))]
    Framed(Box<Framed>),
    /// A part of a stream between programs.
    Segment(Box<super::Segment>),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Timer {
    /// Send `Syn` again, or give up.
    Connect,
    /// Send unacknowledged messages again, or give up.
    Retransmit,
    /// Tell the process that the kernel has ended the connection.
    Disconnected(DisconnectReason),
    /// End a connection that has lost a message for good.
    Reset,
}

/// The order of the queue as one number: 44 bits for the microsecond, 16 for the machine, 16 for the creator and 52
/// for its count. 44 bits last for half a year of simulated time; later times are treated as the end of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Key(u128);

impl Key {
    const LAST: u64 = (1 << 44) - 1;

    fn new(at: Instant, owner: NodeId, origin: NodeId, nth: u64) -> Key {
        let micros = at.micros_up().min(Key::LAST);
        let who = pack(owner) << 16 | pack(origin);
        Key(u128::from(micros << 20 | who >> 12) << 64 | u128::from(who << 52 | nth))
    }

    fn at(self) -> Instant {
        Instant((self.0 >> 84) as u64 * 1_000)
    }

    fn owner(self) -> NodeId {
        unpack((self.0 >> 68) as u64 & 0xffff)
    }

    fn origin(self) -> NodeId {
        unpack((self.0 >> 52) as u64 & 0xffff)
    }
}

/// A node as 16 bits, which sort like the nodes themselves.
pub(super) fn pack(node: NodeId) -> u64 {
    let nth = if node.is_zookeeper() { node.0 - NodeId::controller(0).0 } else { node.nth() };
    assert!(nth < 1 << 14, "there are fewer than 2^14 nodes of one role");
    (node.role() as u64) << 14 | u64::from(nth)
}

pub(super) fn unpack(packed: u64) -> NodeId {
    const BROKER: u64 = NodeRole::Broker as u64;
    const CONTROLLER: u64 = NodeRole::Controller as u64;
    let nth = (packed & 0x3fff) as u32;
    match packed >> 14 {
        BROKER => NodeId::broker(nth),
        CONTROLLER => NodeId::controller(nth),
        _ => NodeId::client(nth),
    }
}

pub(super) struct Due {
    pub(super) at: Instant,
    pub(super) owner: NodeId,
    pub(super) origin: NodeId,
    pub(super) what: Occurrence,
}

/// All packets that have not arrived, and all timers. The heaps only move small keys; their content stays in `held`.
#[derive(Clone, Debug, Default)]
pub(super) struct Queue {
    packets: BinaryHeap<Reverse<(Key, u32)>>,
    /// Each busy connection has a timer. In one heap, every packet would pass them twice.
    timers: BinaryHeap<Reverse<(Key, u32)>>,
    next_due: Option<Instant>,
    held: Vec<Option<Occurrence>>,
    free: Vec<u32>,
}

impl Queue {
    /// Schedules `what` for `owner` at `at`. `nth` is the count of what `origin` has created.
    #[inline]
    pub(super) fn push(&mut self, at: Instant, owner: NodeId, origin: NodeId, nth: u64, what: Occurrence) {
        let heap =
            if matches!(what, Occurrence::Timer { .. }) { &mut self.timers } else { &mut self.packets };
        let slot = match self.free.pop() {
            Some(slot) => {
                self.held[slot as usize] = Some(what);
                slot
            }
            None => {
                self.held.push(Some(what));
                u32::try_from(self.held.len() - 1).expect("fewer than 2^32 packets are under way")
            }
        };
        let key = Key::new(at, owner, origin, nth);
        heap.push(Reverse((key, slot)));
        self.next_due = trial_model::time::earliest(self.next_due, Some(key.at()));
    }

    #[inline]
    pub(super) fn next_due(&self) -> Option<Instant> {
        self.next_due
    }

    #[inline]
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<Due> {
        if self.next_due()? > now {
            return None;
        }
        let heap =
            if self.timers.peek() > self.packets.peek() { &mut self.timers } else { &mut self.packets };
        let Reverse((key, slot)) = heap.pop()?;
        self.next_due = self.timers.peek().max(self.packets.peek()).map(|Reverse((key, _))| key.at());
        self.free.push(slot);
        let what = self.held[slot as usize].take().expect("every key has its content");
        Some(Due { at: key.at(), owner: key.owner(), origin: key.origin(), what })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_keeps_its_parts_and_sorts_like_them() {
        let nodes = [
            NodeId::broker(1),
            NodeId::broker(9_999),
            NodeId::controller(1),
            NodeId::zookeeper(1),
            NodeId::client(16_383),
        ];
        let mut keys = Vec::new();
        for at in [0, 1_000, 3_600_000_000_000] {
            for owner in nodes {
                for origin in nodes {
                    for nth in [0, 1, (1 << 52) - 1] {
                        let key = Key::new(Instant(at), owner, origin, nth);
                        assert_eq!((key.at(), key.owner(), key.origin()), (Instant(at), owner, origin));
                        keys.push(key);
                    }
                }
            }
        }
        assert!(keys.is_sorted() && keys.windows(2).all(|pair| pair[0] != pair[1]));
        assert!(Key::new(Instant::FOREVER, nodes[0], nodes[0], 0) > keys[keys.len() - 1]);
    }
}
