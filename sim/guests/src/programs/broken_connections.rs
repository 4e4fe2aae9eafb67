//! The broken connections to other programs that a process still holds, or has not replaced. It may exit much later for that.

use std::time::Duration;

use trial_judge::wire::WireFact;
use trial_model::{time::Instant, units::NodeId};
use trial_programs::{SocketId, Sockets};

use super::{guest::Guest, start_races::EXITS_WITHIN};

/// The end of a process reaches its peers within this time.
const REACHES_PEERS: Duration = Duration::from_secs(2);

/// An open connection of the process that has ended at the other side.
pub struct EndedConnection {
    pub socket: SocketId,
    pub peer: NodeId,
    /// Whether the peer has closed it. Otherwise it was reset, or has timed out.
    pub is_closed: bool,
}

#[derive(Default)]
pub struct BrokenConnections {
    /// Each with the last time at which the process had its socket.
    held: Vec<(EndedConnection, Instant)>,
    /// The peers that it has had no new connection to since one broke.
    lost: Vec<NodeId>,
}

impl BrokenConnections {
    /// Called before each step.
    pub fn look(&mut self, sockets: &Sockets, now: Instant) {
        self.held.retain_mut(|(connection, held)| {
            if sockets.has(connection.socket) {
                *held = now;
            }
            now.since(*held) <= EXITS_WITHIN
        });
    }

    /// Takes the facts of a step.
    pub fn note(&mut self, facts: &[WireFact]) {
        self.lost
            .retain(|lost| !facts.iter().any(|it| matches!(it, WireFact::HasPeer(peer) if peer == lost)));
    }

    /// Whether the process has the socket of one, or had it a moment ago.
    pub fn holds_any(&self) -> bool {
        !self.held.is_empty()
    }

    /// The peer of the latest one.
    pub fn peer(&self) -> Option<NodeId> {
        self.held.last().map(|(connection, _)| connection.peer).or(self.lost.last().copied())
    }
}

/// Takes the connections that have ended in the last step. A peer that closes one and lives on has broken nothing.
pub(super) fn take_ended(guests: &mut [Guest], place: usize, now: Instant) {
    for connection in std::mem::take(&mut guests[place].connections.ended) {
        let has_ended = |peer: &Guest| {
            peer.node == connection.peer && peer.last_end.is_some_and(|at| now.since(at) <= REACHES_PEERS)
        };
        if !connection.is_closed || guests.iter().any(has_ended) {
            let broken = &mut guests[place].broken;
            broken.lost.retain(|it| *it != connection.peer);
            broken.lost.push(connection.peer);
            broken.held.push((connection, now));
        }
    }
}
