//! The faults of single connections. Other connections between the same machines go on.

use trial_model::{
    machine::{Channel, ConnectionId, DisconnectReason},
    time::Instant,
    units::NodeId,
};

use super::{
    FaultId, Network, client_of,
    link::{Link, Wire},
    queue::unpack,
};

impl Network {
    /// The connection that `from` has opened on a channel.
    pub fn connection(
        &mut self,
        now: Instant,
        from: NodeId,
        to: NodeId,
        channel: Channel,
    ) -> Option<ConnectionId> {
        let (me, peer) = (self.place(from), self.place(to));
        let (link, _) = self.link(now, me, peer);
        link.ours(channel).map(|at| link.connections[at].id)
    }

    /// The server's end is reset, and the client hears nothing: all packets vanish, until the end of a fault or for good.
    pub fn sever(&mut self, now: Instant, id: ConnectionId, fault: Option<FaultId>) {
        self.black_holes.entry(id).or_insert(fault);
        self.at_end(now, id, true, |link, wire, at| link.break_off(wire, at, DisconnectReason::Reset));
    }

    /// Resets both ends.
    pub fn reset(&mut self, now: Instant, id: ConnectionId) {
        for is_server in [false, true] {
            self.at_end(now, id, is_server, |link, wire, at| {
                link.break_off(wire, at, DisconnectReason::Reset)
            });
        }
    }

    /// What one end sends from now on arrives no earlier than `until`.
    pub fn hold(&mut self, now: Instant, id: ConnectionId, is_server: bool, until: Instant) {
        self.at_end(now, id, is_server, |link, _, at| {
            let last = &mut link.connections[at].last_arrival;
            *last = until.max(*last);
        });
    }

    fn at_end(
        &mut self,
        now: Instant,
        id: ConnectionId,
        is_server: bool,
        work: impl FnOnce(&mut Link, &mut Wire<'_>, usize),
    ) {
        let (client, server) = (self.place(client_of(id)), self.place(unpack((id.0 >> 32) & 0xffff)));
        let (me, peer) = if is_server { (server, client) } else { (client, server) };
        let (link, mut wire) = self.link(now, me, peer);
        if let Some(at) = link.find(id, is_server) {
            work(link, &mut wire, at);
        }
    }
}
