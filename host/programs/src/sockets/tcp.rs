//! The states of a TCP socket: how a connection begins and ends.

use std::net::SocketAddr;

use rustix::io::{Errno, Result};
use trial_loader::abi::io::*;

use super::{
    Edge, Ending, Protocol, SECOND, Socket, SocketId, Sockets, State,
    addresses::{Inet, family_of},
    flow::Flow,
    network::as_v4,
};
use crate::Report;

const TIME_WAIT: u64 = 60 * SECOND;

#[derive(Default)]
pub struct Tcp {
    /// The state as the results of `connect` have told it.
    told: State,
    /// Whether the machine's caller knows the connection.
    pub is_remote: bool,
    pub has_received_fin: bool,
    /// Whether the peer answers data with a reset.
    pub is_peer_closed: bool,
    /// How many SYNs a listener with a full queue has dropped.
    dropped_syns: i32,
    pub flow: Flow,
}

impl Socket {
    /// The number of its state in `TCP_INFO` and `/proc/net`.
    pub fn tcp_state(&self) -> u8 {
        match self.state {
            State::Closed => TCP_CLOSE,
            State::Listening => TCP_LISTEN,
            State::Connecting => TCP_SYN_SENT,
            State::Established if self.tcp.has_received_fin => TCP_CLOSE_WAIT,
            State::Established if self.is_write_shut => TCP_FIN_WAIT2,
            State::Established => TCP_ESTABLISHED,
        }
    }
}

impl Sockets {
    pub(super) fn listen_tcp(&mut self, id: SocketId) -> Result<()> {
        let it = self.at(id);
        if it.tcp.told != State::Closed {
            return Err(Errno::INVAL);
        }
        if it.state == State::Closed {
            (it.is_read_shut, it.is_write_shut) = (false, false);
            let address = if it.inet.is_bound { it.inet.local } else { it.inet.asked };
            self.claim(id, address)?;
            self.listened.insert(self.get(id).inet.local.port());
        }
        Ok(())
    }

    pub(super) fn connect_tcp(&mut self, id: SocketId, sockaddr: &[u8]) -> Result<()> {
        if family_of(sockaddr)? == AF_UNSPEC {
            self.disconnect(id);
            return Ok(());
        }
        let it = self.at(id);
        match (it.tcp.told, it.state) {
            (State::Closed, State::Closed) => {}
            (State::Connecting, State::Connecting) => return Err(Errno::ALREADY),
            (State::Connecting, State::Closed) => {
                let error = it.error.take().unwrap_or(Errno::CONNABORTED);
                self.disconnect(id);
                return Err(error);
            }
            (State::Connecting, _) => {
                it.tcp.told = State::Established;
                return Ok(());
            }
            _ => return Err(Errno::ISCONN),
        }
        let ends = self.route(id, sockaddr)?;
        let is_same = |it: &Socket| {
            it.protocol == Protocol::Tcp && it.state != State::Closed && (it.inet.local, it.inet.peer) == ends
        };
        if !self.find_all(is_same).is_empty() {
            return Err(Errno::ADDRNOTAVAIL);
        }
        let it = self.at(id);
        (it.inet.local, it.inet.peer) = ends;
        (it.state, it.tcp.told) = (State::Connecting, State::Connecting);
        (it.error, it.is_read_shut, it.is_write_shut) = (None, false, false);
        self.send_syn(id);
        Err(Errno::INPROGRESS)
    }

    /// An own port without a listener is the caller's business, too: `localhost:9092` is a broker.
    pub(super) fn send_syn(&mut self, id: SocketId) {
        let Inet { local, peer, .. } = self.get(id).inet;
        let Some(listener) = self.receiver(Protocol::Tcp, local, peer).filter(|_| self.is_own(peer.ip()))
        else {
            self.at(id).tcp.is_remote = true;
            return self.reports.push(Report::Connects(id, as_v4(peer)));
        };
        let dropped = self.get(id).tcp.dropped_syns;
        if dropped > self.get(id).option(IPPROTO_TCP, TCP_SYNCNT) {
            self.finish(id, Some(Errno::TIMEDOUT));
        } else if self.get(listener).accept_queue.len() > self.get(listener).backlog {
            self.at(id).tcp.dropped_syns += 1;
            self.timers.insert(id, self.now + (SECOND << dropped.min(7)));
        } else {
            self.at(id).twin = Some(self.enqueue_connection(listener, peer, local, Some(id)));
            self.establish(id);
        }
    }

    pub(super) fn enqueue_connection(
        &mut self,
        listener: SocketId,
        local: SocketAddr,
        peer: SocketAddr,
        twin: Option<SocketId>,
    ) -> SocketId {
        let it = self.get(listener);
        let id = self.add(Socket {
            options: it.options.clone(),
            twin,
            inet: Inet { local, peer, is_bound: true, ..Inet::unbound(it.family) },
            tcp: Tcp { told: State::Established, is_remote: twin.is_none(), ..Tcp::default() },
            ..it.sibling()
        });
        self.establish(id);
        self.at(listener).accept_queue.push_back(id);
        self.wake(listener, Edge::Input);
        id
    }

    pub(super) fn establish(&mut self, id: SocketId) {
        let it = self.at(id);
        (it.state, it.tcp.flow) = (State::Established, Flow::new(it.tcp.is_remote));
        self.wake(id, Edge::State);
    }

    pub(super) fn shutdown_tcp(&mut self, id: SocketId, reads: bool, writes: bool) {
        let it = self.at(id);
        if it.tcp.told == State::Connecting && it.state == State::Established {
            it.tcp.told = State::Established;
        }
        match it.state {
            State::Listening if !reads => {}
            State::Listening | State::Connecting => self.disconnect(id),
            State::Established if writes && !it.is_write_shut => {
                self.shut(id, reads, writes);
                self.reports.extend(self.get(id).tcp.is_remote.then_some(Report::StoppedSending(id)));
                self.send_fin(id, Ending::HalfClosed);
            }
            _ => self.shut(id, reads, writes),
        }
    }

    fn send_fin(&mut self, id: SocketId, ending: Ending) {
        self.twin(id).into_iter().for_each(|twin| self.end(twin, ending));
        let it = self.get(id);
        if it.tcp.has_received_fin {
            self.finish(id, None);
        } else if self.listened.contains(&it.inet.local.port()) || it.inet.asked.port() != 0 {
            // Other ports come from `connect`, which uses them again.
            self.time_wait.insert(it.binding(it.inet.local), self.now + TIME_WAIT);
        }
    }

    pub(super) fn receive_fin(&mut self, id: SocketId) {
        self.at(id).tcp.has_received_fin = true;
        if self.get(id).is_write_shut { self.finish(id, None) } else { self.shut(id, true, false) }
    }

    /// Ends a connection with a reset to the peer.
    pub(super) fn abort(&mut self, id: SocketId, error: Errno) {
        self.twin(id).into_iter().for_each(|twin| self.end(twin, Ending::Reset));
        if std::mem::take(&mut self.at(id).tcp.is_remote) {
            self.reports.extend([Report::Resets(id), Report::Closed(id)]);
            self.timers.insert(id, 0);
        }
        self.finish(id, Some(error));
    }

    /// The connection is over. What is in the receive buffer can still be read.
    pub(super) fn finish(&mut self, id: SocketId, error: Option<Errno>) {
        let it = self.at(id);
        (it.state, it.error, it.twin, it.tcp.flow) = (State::Closed, error, None, Flow::default());
        it.inet.is_bound = it.inet.asked.port() != 0;
        self.shut(id, true, true);
    }

    /// Makes a socket like a new one.
    fn disconnect(&mut self, id: SocketId) {
        if matches!(self.get(id).state, State::Connecting | State::Established) {
            self.abort(id, Errno::CONNRESET);
        }
        while let Some(waiting) = self.at(id).accept_queue.pop_front() {
            self.disconnect(waiting);
            self.close_if_unused(waiting);
        }
        self.reports.extend(self.get(id).tcp.is_remote.then_some(Report::Closed(id)));
        let it = self.at(id);
        (it.state, it.tcp, it.queue, it.queued, it.urgent, it.is_read_shut, it.is_write_shut) =
            Default::default();
        it.inet.is_bound = it.inet.asked.port() != 0;
        it.inet.local.set_ip(it.inet.asked.ip());
        self.wake(id, Edge::State);
    }

    pub(super) fn close_tcp(&mut self, id: SocketId) {
        let it = self.get(id);
        let has_unread = !it.queue.is_empty() || !it.tcp.flow.late.is_empty();
        if it.state != State::Established || has_unread || it.options.linger() == Some(0) {
            return self.disconnect(id);
        }
        self.reports.extend(it.tcp.is_remote.then_some(Report::Closed(id)));
        self.send_fin(id, Ending::Closed);
    }
}
