//! The simulator's ends of a machine's TCP and UDP sockets: their addresses, their states, and the bytes that wait.
//!
//! A connection within the machine never leaves this file.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::{Ipv4Addr, SocketAddrV4},
    os::fd::OwnedFd,
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
    net::{RecvFlags, SendFlags, Shutdown, recv, send, shutdown},
};
use trial_loader::line::{Address, FILLING, Reply};

use crate::{Refusal, Report, name_server};

/// A socket of a machine. The numbers count the sockets of all its processes, and are the same in every run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SocketId(u64);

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

/// The sockets of a machine.
pub struct Sockets {
    address: Ipv4Addr,
    all: BTreeMap<SocketId, Socket>,
    /// The loader names a socket by an inode.
    by_inode: BTreeMap<u64, SocketId>,
    created: u64,
    last_port: u16,
    /// The ports at which a process has ever listened.
    listened: BTreeSet<u16>,
    /// The sockets to look at when the process has stopped, each with the number of its writes.
    sent: BTreeMap<SocketId, usize>,
    /// The processes with news.
    pub(crate) woken: BTreeSet<i32>,
    pub(crate) reports: Vec<Report>,
}

#[derive(Default)]
struct Socket {
    /// `None` until the connection is accepted.
    end: Option<OwnedFd>,
    inode: u64,
    state: State,
    local: Address,
    peer: Address,
    /// The processes that have it open.
    holders: BTreeSet<i32>,
    /// The other end of a connection within the machine.
    twin: Option<SocketId>,
    /// What has arrived, and has no room in the real socket yet.
    arrived: VecDeque<u8>,
    /// What follows `arrived`.
    ending: Option<Ending>,
    /// The error that the program gets next.
    error: i32,
    has_stopped_sending: bool,
}

#[derive(Default, PartialEq)]
enum State {
    #[default]
    New,
    Datagrams,
    /// With the connections that wait for `accept`.
    Listening(VecDeque<SocketId>),
    Connecting,
    Open,
    Broken,
}

fn address_of(it: SocketAddrV4) -> Address {
    Address { host: it.ip().to_bits(), port: it.port() }
}

fn socket_address(it: &Address) -> SocketAddrV4 {
    SocketAddrV4::new(Ipv4Addr::from_bits(it.host), it.port)
}

/// Reads what is there. Returns whether more can come.
fn drain(end: &OwnedFd, into: &mut Vec<u8>, most: usize) -> bool {
    while into.len() < most {
        let mut part = [0; 1 << 13];
        let room = part.len().min(most - into.len());
        match recv(end, &mut part[..room], RecvFlags::DONTWAIT) {
            Ok((length @ 1.., _)) => into.extend_from_slice(&part[..length]),
            Err(Errno::INTR) => {}
            result => return result == Err(Errno::AGAIN),
        }
    }
    true
}

/// Whether no process has the other end any more.
fn is_deserted(end: &OwnedFd) -> bool {
    let mut polled = [PollFd::new(end, PollFlags::empty())];
    let _ = rustix::io::retry_on_intr(|| poll(&mut polled, Some(&Timespec::default())));
    polled[0].revents().contains(PollFlags::HUP)
}

/// What the network does.
impl Sockets {
    /// The connection of [`Report::Connects`] is open.
    pub fn opened(&mut self, id: SocketId) {
        if let Some(Socket { end: Some(end), state: state @ State::Connecting, holders, .. }) =
            self.all.get_mut(&id)
        {
            drain(end, &mut Vec::new(), FILLING);
            *state = State::Open;
            self.woken.extend(&*holders);
            self.sent.entry(id).or_default();
        }
    }

    /// Another machine connects to a port. Returns the new socket, unless nothing listens there.
    pub fn incoming(&mut self, port: u16, from: SocketAddrV4) -> Option<SocketId> {
        self.knock(Address { host: self.address.to_bits(), port }, address_of(from))
    }

    /// The address of a socket.
    pub fn address(&self, id: SocketId) -> Option<SocketAddrV4> {
        self.all.get(&id).map(|socket| socket_address(&socket.local))
    }

    /// Whether a process of the machine listens at a port.
    pub fn listens(&self, port: u16) -> bool {
        self.all.values().any(|it| it.local.port == port && matches!(it.state, State::Listening(_)))
    }

    /// Whether a process of the machine has ever listened at a port.
    pub fn has_listened(&self, port: u16) -> bool {
        self.listened.contains(&port)
    }

    /// Bytes arrive for a socket.
    pub fn receive(&mut self, id: SocketId, bytes: &[u8]) {
        if let Some(socket) = self.all.get_mut(&id) {
            socket.arrived.extend(bytes);
            self.deliver(id);
        }
    }

    /// Ends a connection, after the bytes that have arrived.
    pub fn end(&mut self, id: SocketId, ending: Ending) {
        if let Some(socket) = self.all.get_mut(&id) {
            socket.ending = Some(ending);
            self.deliver(id);
        }
    }

    fn deliver(&mut self, id: SocketId) {
        let Some(socket) = self.all.get_mut(&id) else { return };
        let Some(end) = socket.end.as_ref().filter(|_| socket.state != State::Broken) else { return };
        while !socket.arrived.is_empty() {
            match send(end, socket.arrived.make_contiguous(), SendFlags::DONTWAIT | SendFlags::NOSIGNAL) {
                Ok(length) => drop(socket.arrived.drain(..length)),
                Err(Errno::AGAIN) => return,
                Err(Errno::INTR) => {}
                Err(_) => socket.arrived.clear(),
            }
            self.woken.extend(&socket.holders);
        }
        let error = match socket.ending {
            None => return,
            Some(Ending::HalfClosed | Ending::Closed) if socket.state == State::Open => None,
            Some(Ending::TimedOut) => Some(Errno::TIMEDOUT),
            Some(_) if socket.state == State::Connecting => Some(Errno::CONNREFUSED),
            Some(_) => Some(Errno::CONNRESET),
        };
        // The real socket is shut down, and not just closed: a process that another thread of Trial starts has a copy of it
        // for a moment.
        let _ = shutdown(end, if error.is_some() { Shutdown::Both } else { Shutdown::Write });
        if let Some(error) = error {
            drain(end, &mut Vec::new(), usize::MAX);
            (socket.state, socket.error, socket.end) = (State::Broken, error.raw_os_error(), None);
        }
        self.woken.extend(&socket.holders);
    }

    fn knock(&mut self, local: Address, peer: Address) -> Option<SocketId> {
        let id = self.next_id();
        let is_meant =
            |it: &&mut Socket| it.local.port == local.port && [0, local.host].contains(&it.local.host);
        let mut bound = self.all.values_mut().filter(is_meant);
        let Socket { end: Some(end), state: State::Listening(waiting), holders, .. } =
            bound.find(|it| matches!(it.state, State::Listening(_)))?
        else {
            return None;
        };
        // The real socket has room for more bytes than this.
        if waiting.len() >= 128 || send(end, &[0], SendFlags::DONTWAIT | SendFlags::NOSIGNAL).is_err() {
            return None;
        }
        waiting.push_back(id);
        self.woken.extend(&*holders);
        self.all.insert(id, Socket { state: State::Open, local, peer, ..Socket::default() });
        Some(id)
    }
}

/// What processes do.
impl Sockets {
    pub(crate) fn new(address: Ipv4Addr) -> Sockets {
        let (all, by_inode, listened, sent, woken, reports) = Default::default();
        Sockets { address, all, by_inode, created: 0, last_port: 0, listened, sent, woken, reports }
    }

    pub(crate) fn forget_all(&mut self) {
        (self.all, self.by_inode, self.sent, self.woken) = Default::default();
    }

    fn next_id(&mut self) -> SocketId {
        self.created += 1;
        SocketId(self.created)
    }

    fn named(&mut self, inode: u64) -> Result<(SocketId, &mut Socket), Errno> {
        let id = *self.by_inode.get(&inode).ok_or(Errno::NOTSOCK)?;
        Ok((id, self.all.get_mut(&id).ok_or(Errno::NOTSOCK)?))
    }

    pub(crate) fn create(&mut self, inode: u64, end: OwnedFd, is_datagram: bool, process: i32) {
        let (id, state) = (self.next_id(), if is_datagram { State::Datagrams } else { State::New });
        self.by_inode.insert(inode, id);
        self.all.insert(
            id,
            Socket { end: Some(end), inode, state, holders: [process].into(), ..Socket::default() },
        );
    }

    fn is_taken(&self, port: u16, is_datagram: bool) -> bool {
        let holds = |it: &Socket| {
            matches!(it.state, State::New | State::Listening(_)) != is_datagram && it.peer.port == 0
        };
        self.all.values().any(|it| it.local.port == port && holds(it))
    }

    fn free_port(&mut self) -> u16 {
        const FIRST: u16 = 32_768;
        loop {
            self.last_port = (self.last_port + 1) % 28_000;
            if !self.is_taken(FIRST + self.last_port, false) {
                return FIRST + self.last_port;
            }
        }
    }

    fn is_local(&self, host: u32) -> bool {
        host == 0 || Ipv4Addr::from_bits(host).is_loopback() || host == self.address.to_bits()
    }

    pub(crate) fn bind(&mut self, inode: u64, address: &Address) -> Result<(), Errno> {
        self.collect();
        let is_datagram = self.named(inode)?.1.state == State::Datagrams;
        if !self.is_local(address.host) {
            return Err(Errno::ADDRNOTAVAIL);
        }
        if address.port != 0 && self.is_taken(address.port, is_datagram) {
            return Err(Errno::ADDRINUSE);
        }
        let port = if address.port == 0 { self.free_port() } else { address.port };
        self.named(inode)?.1.local = Address { port, ..*address };
        Ok(())
    }

    pub(crate) fn listen(&mut self, inode: u64) -> Result<(), Errno> {
        if self.named(inode)?.1.local.port == 0 {
            self.bind(inode, &Address::default())?;
        }
        let socket = self.named(inode)?.1;
        match socket.state {
            State::New => socket.state = State::Listening(VecDeque::new()),
            State::Listening(_) => {}
            _ => return Err(Errno::INVAL),
        }
        let port = socket.local.port;
        self.listened.insert(port);
        Ok(())
    }

    pub(crate) fn accept(
        &mut self,
        listener: u64,
        inode: u64,
        end: OwnedFd,
        process: i32,
    ) -> Result<(), Errno> {
        let State::Listening(waiting) = &mut self.named(listener)?.1.state else { return Err(Errno::INVAL) };
        let id = waiting.pop_front().ok_or(Errno::AGAIN)?;
        let socket = self.all.get_mut(&id).ok_or(Errno::CONNABORTED)?;
        (socket.end, socket.inode, socket.holders) = (Some(end), inode, [process].into());
        self.by_inode.insert(inode, id);
        self.deliver(id);
        Ok(())
    }

    pub(crate) fn connect(&mut self, inode: u64, to: &Address) -> Result<(), Errno> {
        self.collect();
        let (is_local, port, own) = (self.is_local(to.host), self.free_port(), self.address.to_bits());
        let peer = Address {
            host: if to.host == 0 { Ipv4Addr::LOCALHOST.to_bits() } else { to.host },
            port: to.port,
        };
        let (id, socket) = self.named(inode)?;
        match socket.state {
            State::New | State::Datagrams => {}
            State::Connecting => return Err(Errno::ALREADY),
            State::Broken if socket.error != 0 => {
                return Err(Errno::from_raw_os_error(std::mem::take(&mut socket.error)));
            }
            State::Broken => return Err(Errno::CONNABORTED),
            State::Open | State::Listening(_) => return Err(Errno::ISCONN),
        }
        let port = if socket.local.port == 0 { port } else { socket.local.port };
        let local = Address { host: if is_local { peer.host } else { own }, port };
        (socket.local, socket.peer) = (local.clone(), peer.clone());
        if socket.state == State::Datagrams {
            return Ok(());
        }
        let twin = if is_local { self.knock(peer.clone(), local) } else { None };
        let socket = self.named(inode)?.1;
        (socket.twin, socket.state) = (twin, if twin.is_some() { State::Open } else { State::Connecting });
        let Some(twin) = twin.and_then(|twin| self.all.get_mut(&twin)) else {
            self.reports.push(Report::Connects(id, socket_address(&peer)));
            return Err(Errno::INPROGRESS);
        };
        twin.twin = Some(id);
        Ok(())
    }

    pub(crate) fn describe(&mut self, inode: u64, takes_error: bool, process: i32) -> Result<Reply, Errno> {
        let socket = self.named(inode)?.1;
        socket.holders.insert(process);
        let status = if takes_error { std::mem::take(&mut socket.error) } else { socket.error };
        let has_peer = matches!(socket.state, State::Open | State::Datagrams);
        let peer = if has_peer { socket.peer.clone() } else { Address::default() };
        Ok(Reply {
            result: (socket.state == State::Datagrams).into(),
            status,
            local: socket.local.clone(),
            peer,
            ..Reply::default()
        })
    }

    /// Only the name server answers. Every other datagram is dropped.
    pub(crate) fn send_datagram(&mut self, inode: u64, to: &Address, bytes: &[u8]) -> Result<(), Errno> {
        let socket = self.named(inode)?.1;
        let to = if to.port == 0 { socket.peer.clone() } else { to.clone() };
        let refusal = match (name_server::deny(bytes).filter(|_| to.port == 53), &socket.end) {
            (Some((name, answer)), Some(end)) => {
                let _ = send(end, &answer, SendFlags::DONTWAIT | SendFlags::NOSIGNAL);
                socket.peer = to;
                // The C library asks for the names of addresses by itself.
                Some(name).filter(|name| !name.ends_with(".arpa")).map(Refusal::Name)
            }
            _ if to.port == 0 => return Err(Errno::DESTADDRREQ),
            _ => Some(Refusal::Datagram(socket_address(&to))),
        };
        self.reports.extend(refusal.map(Report::Refused));
        Ok(())
    }

    pub(crate) fn inherit(&mut self, parent: i32, child: i32) {
        self.all
            .values_mut()
            .filter(|it| it.holders.contains(&parent))
            .for_each(|it| it.holders.extend([child]));
    }

    pub(crate) fn note_sent(&mut self, inode: u64) {
        if let Some(id) = self.by_inode.get(&inode) {
            *self.sent.entry(*id).or_default() += 1;
        }
    }

    pub(crate) fn release(&mut self, inode: u64, process: i32) {
        if let Ok((_, socket)) = self.named(inode) {
            socket.holders.remove(&process);
        }
    }

    /// A process is gone.
    pub(crate) fn release_all(&mut self, process: i32) {
        for (id, socket) in &mut self.all {
            if socket.holders.remove(&process) {
                self.sent.entry(*id).or_default();
            }
        }
        self.woken.remove(&process);
        self.collect();
    }

    /// Takes what was sent, and passes on what had no room. No process may run meanwhile.
    pub(crate) fn collect(&mut self) {
        while let Some((id, writes)) = self.sent.pop_first() {
            self.collect_from(id, writes);
        }
        let waiting = self.all.iter().filter(|(_, socket)| !socket.arrived.is_empty());
        waiting.map(|(id, _)| *id).collect::<Vec<_>>().into_iter().for_each(|id| self.deliver(id));
    }

    fn collect_from(&mut self, id: SocketId, writes: usize) {
        /// The real kernel counts at most this for a write besides twice its bytes. With `FULL` a socket is not writable.
        const OVERHEAD: usize = 1_500;
        const FULL: usize = 45_000;
        let Some(socket) = self.all.get_mut(&id) else { return };
        let mut bytes = Vec::new();
        let (is_sending, is_closed) = match (&socket.end, &socket.state) {
            (Some(end), State::Open) if drain(end, &mut bytes, usize::MAX) => (true, false),
            (Some(end), State::Open) if socket.ending.is_some() => {
                (false, socket.holders.is_empty() && is_deserted(end))
            }
            (Some(end), State::Open) => (false, is_deserted(end)),
            (Some(end), State::New | State::Connecting | State::Listening(_)) => (true, is_deserted(end)),
            _ => (true, socket.holders.is_empty()),
        };
        if 2 * bytes.len() + OVERHEAD * writes >= FULL {
            self.woken.extend(&socket.holders);
        }
        let (twin, is_peer_gone) = (socket.twin, socket.ending == Some(Ending::Closed));
        let stops_sending =
            !is_sending && !is_closed && !std::mem::replace(&mut socket.has_stopped_sending, true);
        match twin {
            _ if bytes.is_empty() => {}
            _ if is_peer_gone => self.end(id, Ending::Reset),
            Some(twin) => self.receive(twin, &bytes),
            None => self.reports.push(Report::Sent(id, bytes)),
        }
        match twin {
            _ if is_closed => self.close(id, Ending::Closed),
            Some(twin) if stops_sending => self.end(twin, Ending::HalfClosed),
            None if stops_sending => self.reports.push(Report::StoppedSending(id)),
            _ => {}
        }
    }

    fn close(&mut self, id: SocketId, ending: Ending) {
        let Some(socket) = self.all.remove(&id) else { return };
        self.by_inode.remove(&socket.inode);
        match (socket.state, socket.twin) {
            (State::Listening(waiting), _) => {
                waiting.into_iter().for_each(|id| self.close(id, Ending::Reset))
            }
            (_, Some(twin)) => self.end(twin, ending),
            (State::Connecting | State::Open | State::Broken, None) => self.reports.push(Report::Closed(id)),
            _ => {}
        }
    }
}
