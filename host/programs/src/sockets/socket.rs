//! One socket, and what `poll` says of it.

use std::{
    collections::{BTreeSet, VecDeque},
    os::fd::OwnedFd,
    sync::Arc,
};

use rustix::io::{Errno, Result};
use trial_loader::{
    abi::io::*,
    line::{Control, NEVER, Right, View},
};

use super::{SECOND, SocketId, Sockets, addresses::Inet, options::Options, tcp::Tcp, unix::Unix};

/// A process asks for more unread bytes than these.
const MOST_IN_VIEW: usize = 1 << 15;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Protocol {
    Tcp,
    Udp,
    UdpLite,
    Unix,
    Netlink,
    /// No socket. Only its holders count.
    #[default]
    Epoll,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum State {
    /// Not connected yet, or not any more.
    #[default]
    Closed,
    Listening,
    Connecting,
    Established,
}

/// Which waiters a change wakes: readers, writers or both.
#[derive(Clone, Copy)]
pub enum Edge {
    Input,
    Output,
    State,
}

#[derive(Default)]
pub struct Socket {
    pub protocol: Protocol,
    pub family: i32,
    /// `SOCK_STREAM` or another type.
    pub kind: i32,
    pub state: State,
    pub options: Options,
    /// The processes that have it open.
    pub holders: BTreeSet<i32>,
    /// How often it is in `SCM_RIGHTS` that were not received yet.
    pub in_flight: usize,
    /// The epolls that have ever watched it.
    pub epolls: BTreeSet<SocketId>,
    pub edges: [u64; 3],
    /// Its peer within the machine.
    pub twin: Option<SocketId>,
    /// The connections that wait for `accept`.
    pub accept_queue: VecDeque<SocketId>,
    pub backlog: usize,
    pub queue: VecDeque<Packet>,
    /// The bytes in `queue`.
    pub queued: usize,
    /// What `MSG_ERRQUEUE` reads.
    pub error_queue: VecDeque<Packet>,
    /// What `MSG_OOB` reads.
    pub urgent: Option<u8>,
    pub is_read_shut: bool,
    pub is_write_shut: bool,
    /// The error that the program gets next.
    pub error: Option<Errno>,
    pub inet: Inet,
    pub tcp: Tcp,
    pub unix: Unix,
    /// The address of a netlink socket.
    pub port_id: i32,
}

/// A datagram, or a part of a stream.
#[derive(Clone, Default)]
pub struct Packet {
    pub bytes: VecDeque<u8>,
    /// The sender's `struct sockaddr`.
    pub from: Vec<u8>,
    /// Whether it is the one byte of `MSG_OOB`.
    pub is_urgent: bool,
    /// All that a receiver may have asked for.
    pub controls: Vec<Control>,
    pub rights: Vec<Right>,
    pub parcel: Option<Arc<OwnedFd>>,
    /// The Unix socket whose send buffer it takes, and how much of it.
    pub charge: Option<(SocketId, usize)>,
}

/// What Linux charges a buffer for a packet, besides its bytes.
pub const OVERHEAD: usize = 767;

impl Socket {
    /// A new socket of the same type.
    pub fn sibling(&self) -> Socket {
        Socket { protocol: self.protocol, family: self.family, kind: self.kind, ..Socket::default() }
    }

    pub fn has_connections(&self) -> bool {
        matches!(self.kind, SOCK_STREAM | SOCK_SEQPACKET)
    }

    pub fn take_error(&mut self) -> Result<()> {
        self.error.take().map_or(Ok(()), Err)
    }

    pub fn low_water_mark(&self) -> usize {
        if self.kind == SOCK_STREAM { self.option(SOL_SOCKET, SO_RCVLOWAT) as usize } else { 1 }
    }

    /// Whether the next byte is urgent, and not part of the stream.
    pub fn skips_first(&self) -> bool {
        self.queue.front().is_some_and(|it| it.is_urgent) && !self.is_on(SOL_SOCKET, SO_OOBINLINE)
    }

    fn has_input(&self) -> bool {
        match self.protocol {
            _ if self.state == State::Listening => !self.accept_queue.is_empty(),
            Protocol::Tcp => self.queued >= self.low_water_mark() + usize::from(self.skips_first()),
            _ => !self.queue.is_empty(),
        }
    }
}

impl Sockets {
    pub(super) fn is_writable(&self, id: SocketId) -> bool {
        let it = self.get(id);
        match it.protocol {
            _ if matches!(it.state, State::Listening | State::Connecting) => false,
            Protocol::Tcp => it.is_write_shut || self.unacknowledged(id) <= it.send_buffer() * 2 / 3,
            Protocol::Unix => {
                it.unix.charged <= it.send_buffer() / 4
                    && !self.twin(id).is_some_and(|twin| self.is_crowded(twin, id))
            }
            _ => true,
        }
    }

    /// Whether reading gives only the queued bytes, and changes nothing else that a process could see.
    fn is_plain(&self, id: SocketId) -> bool {
        let it = self.get(id);
        if it.error.is_some() || it.is_read_shut || it.has_connections() && it.state != State::Established {
            return false;
        }
        // Each read is an edge for the sender of a Unix socket.
        let is_unconcerned =
            |twin| it.protocol == Protocol::Tcp || self.is_writable(twin) && self.get(twin).epolls.is_empty();
        it.queue.is_empty()
            || it.kind == SOCK_STREAM
                && it.queued <= MOST_IN_VIEW
                && it.tcp.flow.late.is_empty()
                && it.low_water_mark() == 1
                && !it.is_on(SOL_SOCKET, SO_PASSCRED)
                && it.queue.iter().all(|it| !it.is_urgent && it.rights.is_empty() && it.from.is_empty())
                && self.twin(id).is_none_or(is_unconcerned)
    }

    pub(super) fn view(&self, id: SocketId) -> View {
        let (it, is_whole) = (self.get(id), self.is_plain(id));
        let is_hung_up =
            it.is_read_shut && it.is_write_shut || it.has_connections() && it.state == State::Closed;
        let band = if it.protocol == Protocol::Tcp { 0 } else { POLLWRBAND };
        let events = [
            (it.has_input() && !is_whole, POLLIN | POLLRDNORM),
            (it.is_read_shut, POLLIN | POLLRDNORM | POLLRDHUP),
            (it.urgent.is_some(), POLLPRI),
            (self.is_writable(id), POLLOUT | POLLWRNORM | band),
            (it.error.is_some() || !it.error_queue.is_empty(), POLLERR),
            (is_hung_up, POLLHUP),
        ];
        let mut unread = Vec::new();
        it.queue.iter().take_while(|_| is_whole).for_each(|packet| unread.extend(&packet.bytes));
        let unacknowledged = self.unacknowledged(id);
        let can_send = it.state == State::Established && !it.is_write_shut && it.error.is_none();
        let lingers = unacknowledged > 0 && it.holders.len() == 1 && it.queue.is_empty();
        let [input_edges, output_edges, state_edges] = it.edges;
        View {
            socket: id.0,
            is_gone: false,
            is_stream: it.kind == SOCK_STREAM,
            events: events.iter().filter(|it| it.0).fold(0, |all, it| all | it.1),
            input_edges,
            output_edges,
            state_edges,
            is_whole,
            unread,
            room: if can_send { self.room_without_asking(id) as u64 } else { 0 },
            is_full: can_send
                && it.kind == SOCK_STREAM
                && unacknowledged + it.unix.charged >= it.send_buffer(),
            receive_timeout: it.options.receive_timeout.unwrap_or(NEVER),
            send_timeout: it.options.send_timeout.unwrap_or(NEVER),
            linger: it.options.linger().filter(|_| lingers).map_or(0, |seconds| u64::from(seconds) * SECOND),
        }
    }
}
