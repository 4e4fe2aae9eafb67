//! What the machine's caller does to TCP connections with other machines.

use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};

use rustix::io::Errno;

use super::{Protocol, SocketId, Sockets, State};

/// How the peer or the network ends a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The peer sends no more, but still reads.
    HalfClosed,
    /// The peer has closed it.
    Closed,
    /// Nothing listens there.
    Refused,
    /// The peer's machine does not know it.
    Reset,
    /// The peer does not answer.
    TimedOut,
}

/// The caller sees `::1` as `127.0.0.1`.
pub fn as_v4(address: SocketAddr) -> SocketAddrV4 {
    match address {
        SocketAddr::V4(it) => it,
        SocketAddr::V6(it) => SocketAddrV4::new(Ipv4Addr::LOCALHOST, it.port()),
    }
}

impl Sockets {
    /// The connection of [`Report::Connects`](crate::Report::Connects) is open.
    pub fn opened(&mut self, id: SocketId) {
        if self.is_in(id, State::Connecting) {
            self.establish(id);
        }
    }

    /// Another machine connects to a port. Returns the new socket, unless nothing listens there.
    pub fn incoming(&mut self, port: u16, from: SocketAddrV4) -> Option<SocketId> {
        let to = (self.address, port).into();
        let Some(listener) = self.receiver(Protocol::Tcp, from.into(), to) else {
            return self.incoming_from_self(self.shared_listener(port)?, from.port());
        };
        Some(self.enqueue_connection(listener, to, from.into(), None))
    }

    /// The same from a port of the machine itself. The caller has that end.
    pub fn incoming_from_self(&mut self, to: SocketAddr, port: u16) -> Option<SocketId> {
        let from = (to.ip(), port).into();
        let listener = self.receiver(Protocol::Tcp, from, to)?;
        Some(self.enqueue_connection(listener, to, from, None))
    }

    /// Whether another machine could connect to a port.
    pub fn is_reachable(&self, port: u16) -> bool {
        self.receiver(Protocol::Tcp, (self.address, 0).into(), (self.address, port).into()).is_some()
            || self.shared_listener(port).is_some()
    }

    fn shared_listener(&self, port: u16) -> Option<SocketAddr> {
        self.listeners()
            .into_iter()
            .find(|it| self.shares_loopback && it.port() == port && it.ip().is_loopback())
    }

    /// The addresses at which its TCP sockets listen.
    pub fn listeners(&self) -> std::collections::BTreeSet<SocketAddr> {
        let all = self.all.values().filter(|it| it.protocol == Protocol::Tcp && it.state == State::Listening);
        all.map(|it| it.inet.local).collect()
    }

    /// The address of a socket.
    pub fn address(&self, id: SocketId) -> Option<SocketAddrV4> {
        self.all.get(&id).map(|socket| as_v4(socket.inet.local))
    }

    /// Whether a process of the machine listens at a port.
    pub fn listens(&self, port: u16) -> bool {
        self.all.values().any(|it| it.inet.local.port() == port && it.state == State::Listening)
    }

    /// Whether a process of the machine has ever listened at a port.
    pub fn has_listened(&self, port: u16) -> bool {
        self.listened.contains(&port)
    }

    /// Whether a process of the machine has ever listened at any port.
    pub fn has_served(&self) -> bool {
        !self.listened.is_empty()
    }

    /// Bytes arrive for a socket.
    pub fn receive(&mut self, id: SocketId, bytes: &[u8]) {
        if self.is_in(id, State::Established) {
            self.restart_keepalive(id);
            self.arrive(id, bytes.to_vec(), false);
        }
    }

    /// Ends a connection, after the bytes that have arrived. A reset drops those beyond the receive buffer.
    pub fn end(&mut self, id: SocketId, ending: Ending) {
        if self.is_in(id, State::Established) && !matches!(ending, Ending::HalfClosed | Ending::Closed) {
            self.end_delay(id);
        }
        let Some(it) = self.all.get_mut(&id) else { return };
        let error = match (it.state, ending) {
            (State::Closed | State::Listening, _) => return,
            (_, Ending::TimedOut) => Errno::TIMEDOUT,
            (State::Connecting, _) => Errno::CONNREFUSED,
            (_, Ending::HalfClosed | Ending::Closed) => {
                it.tcp.flow.has_late_fin = !it.tcp.has_received_fin;
                if ending == Ending::Closed {
                    // The peer has read everything, or it had sent a reset.
                    (it.tcp.is_peer_closed, it.tcp.flow.expects_acks) = (true, false);
                    let sent = it.tcp.flow.sent;
                    self.take_ack(id, sent);
                    self.changed(id);
                }
                return self.admit(id, usize::MAX);
            }
            _ if it.tcp.has_received_fin => Errno::PIPE,
            _ => Errno::CONNRESET,
        };
        self.finish(id, Some(error));
    }

    /// From now on the caller answers `WantsAck` and `KeepsAlive` of an open connection. Without this, each byte is
    /// acknowledged when it is sent.
    pub fn expect_acks(&mut self, id: SocketId) {
        if self.is_in(id, State::Established) {
            self.at(id).tcp.flow.expects_acks = true;
            self.rearm(id);
        }
    }

    /// The peer has sent so many bytes, and wants an acknowledgement. Returns how many the socket has taken.
    /// [`Report::Acknowledges`](crate::Report::Acknowledges) follows for the others.
    pub fn acknowledge(&mut self, id: SocketId, sent: u64) -> u64 {
        if self.is_in(id, State::Established) {
            self.end_delay(id);
        }
        if !self.is_in(id, State::Established) {
            return sent;
        }
        self.at(id).tcp.flow.owed = sent;
        self.get(id).tcp.flow.received
    }

    /// The peer has taken so many bytes since the connection began.
    pub fn acknowledged(&mut self, id: SocketId, bytes: u64) {
        if self.is_in(id, State::Established) {
            self.restart_keepalive(id);
            self.take_ack(id, bytes);
            self.timers.insert(id, 0);
        }
    }

    /// The peer has answered, or the connection is not idle.
    pub fn restart_keepalive(&mut self, id: SocketId) {
        if self.is_in(id, State::Established) {
            let flow = &mut self.at(id).tcp.flow;
            (flow.silent_since, flow.keepalives) = Default::default();
            self.rearm(id);
        }
    }

    fn is_in(&self, id: SocketId, state: State) -> bool {
        self.all.get(&id).is_some_and(|it| it.state == state)
    }
}
