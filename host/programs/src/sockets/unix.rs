//! Unix sockets. A name leads only to a socket of this machine.

use std::{
    collections::BTreeSet,
    io::IoSlice,
    mem::MaybeUninit,
    os::fd::{AsFd, OwnedFd},
    sync::Arc,
};

use rustix::{
    io::{Errno, Result},
    net::{RecvFlags, SendAncillaryBuffer, SendAncillaryMessage, SendFlags, recv, sendmsg},
};
use trial_loader::{
    abi::io::*,
    line::{Control, Right, SocketName},
};

use super::{
    Edge, Packet, Protocol, Socket, SocketId, Sockets, State, addresses::family_of, integers,
    socket::OVERHEAD,
};

/// `net.unix.max_dgram_qlen`.
const MAX_DGRAM_QLEN: usize = 10;
/// A stream is sent in packets of at most this size.
const LARGEST_PACKET: usize = 36_544;

#[derive(Default)]
pub struct Unix {
    /// `sun_path`. A path has its final zero.
    pub name: Vec<u8>,
    pub peer_name: Vec<u8>,
    key: Option<Key>,
    /// The process in `SO_PEERCRED`.
    pub peer_process: Option<[i32; 3]>,
    /// How much of the send buffer is in use.
    pub charged: usize,
    /// The sockets that wait for room in its queue.
    blocked: BTreeSet<SocketId>,
}

/// What a bound socket is found by.
#[derive(PartialEq, Eq)]
enum Key {
    Inode(u64),
    /// Each type of socket has its own abstract names.
    Abstract(i32, Vec<u8>),
}

pub fn sockaddr(name: &[u8]) -> Vec<u8> {
    [&(AF_UNIX as u16).to_ne_bytes(), name].concat()
}

fn parse(name: &SocketName, kind: i32) -> Result<(Key, Vec<u8>)> {
    if family_of(&name.bytes)? != AF_UNIX || name.bytes.len() > 2 + UNIX_PATH_MAX {
        return Err(Errno::INVAL);
    }
    match &name.bytes[2..] {
        [] => Err(Errno::INVAL),
        all @ [0, ..] => Ok((Key::Abstract(kind, all.into()), all.into())),
        path => {
            Ok((Key::Inode(name.inode), path.iter().copied().take_while(|it| *it != 0).chain([0]).collect()))
        }
    }
}

/// Sends a parcel of descriptors into a real socket of the receiver.
pub fn hand_over(parcel: Option<Arc<OwnedFd>>, to: Option<OwnedFd>) -> Result<()> {
    let (parcel, to) = parcel.zip(to).ok_or(Errno::INVAL)?;
    let (rights, mut space) = ([parcel.as_fd()], [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))]);
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&rights));
    sendmsg(to, &[IoSlice::new(&[0])], &mut control, SendFlags::NOSIGNAL).map(drop)
}

impl Sockets {
    pub(crate) fn has_rights_in_flight(&self) -> bool {
        self.all.values().flat_map(|it| &it.queue).any(|it| it.parcel.is_some())
    }

    /// The caller's `struct ucred`.
    fn ucred(&self) -> [i32; 3] {
        [self.caller, self.caller_ids[0] as i32, self.caller_ids[1] as i32]
    }

    fn bound_to(&self, key: &Key) -> Option<SocketId> {
        self.find_all(|it| it.unix.key.as_ref() == Some(key)).pop()
    }

    fn look_up(&self, id: SocketId, name: &SocketName) -> Result<SocketId> {
        let kind = self.get(id).kind;
        let found = self.bound_to(&parse(name, kind)?.0).ok_or(Errno::CONNREFUSED)?;
        if self.get(found).kind == kind { Ok(found) } else { Err(Errno::PROTOTYPE) }
    }

    pub(super) fn bind_unix(&mut self, id: SocketId, name: &SocketName) -> Result<()> {
        if name.bytes == sockaddr(&[]) {
            self.autobind(id);
            return Ok(());
        }
        let (key, name) = parse(name, self.get(id).kind)?;
        match self.bound_to(&key) {
            _ if !self.get(id).unix.name.is_empty() => return Err(Errno::INVAL),
            // The new file has the number of a deleted one.
            Some(former) if matches!(key, Key::Inode(_)) => self.at(former).unix.key = None,
            Some(_) => return Err(Errno::ADDRINUSE),
            None => {}
        }
        (self.at(id).unix.key, self.at(id).unix.name) = (Some(key), name);
        Ok(())
    }

    fn autobind(&mut self, id: SocketId) {
        while self.get(id).unix.name.is_empty() {
            let bytes = sockaddr(format!("\0{:05x}", self.draw(1 << 20)).as_bytes());
            let _ = self.bind_unix(id, &SocketName { bytes, inode: 0 });
        }
    }

    pub(super) fn listen_unix(&mut self, id: SocketId) -> Result<()> {
        if self.get(id).unix.name.is_empty() || self.get(id).state == State::Established {
            return Err(Errno::INVAL);
        }
        self.at(id).unix.peer_process = Some(self.ucred());
        self.wake_blocked(id);
        Ok(())
    }

    /// Connects a socket to a new one.
    pub(super) fn pair(&mut self, id: SocketId) -> SocketId {
        let twin = self.add(self.get(id).sibling());
        for (one, other) in [(id, twin), (twin, id)] {
            let (caller, it) = (self.ucred(), self.at(one));
            (it.state, it.twin, it.unix.peer_process) = (State::Established, Some(other), Some(caller));
        }
        twin
    }

    pub(super) fn connect_unix(&mut self, id: SocketId, name: &SocketName) -> Result<()> {
        if self.get(id).is_on(SOL_SOCKET, SO_PASSCRED) {
            self.autobind(id);
        }
        if self.get(id).kind == SOCK_DGRAM {
            let twin =
                if family_of(&name.bytes)? == AF_UNSPEC { None } else { Some(self.look_up(id, name)?) };
            twin.map_or(Ok(()), |twin| self.may_send(id, twin))?;
            self.redirect(id, twin);
            return Ok(());
        }
        let listener = self.look_up(id, name)?;
        let (state, it) = (self.get(id).state, self.at(listener));
        match state {
            _ if it.state != State::Listening || it.is_read_shut => return Err(Errno::CONNREFUSED),
            _ if it.accept_queue.len() > it.backlog => {
                it.unix.blocked.insert(id);
                return Err(Errno::AGAIN);
            }
            State::Closed => {}
            State::Established => return Err(Errno::ISCONN),
            _ => return Err(Errno::INVAL),
        }
        let (name, server, passes) =
            (it.unix.name.clone(), it.unix.peer_process, it.option(SOL_SOCKET, SO_PASSCRED));
        let twin = self.pair(id);
        (self.at(twin).unix.name, self.at(id).unix.peer_process) = (name, server);
        self.at(twin).options.numbers.insert((SOL_SOCKET, SO_PASSCRED), passes);
        self.at(listener).accept_queue.push_back(twin);
        self.wake(listener, Edge::Input);
        Ok(())
    }

    /// Gives a datagram socket another peer. It loses what the former one has sent.
    fn redirect(&mut self, id: SocketId, twin: Option<SocketId>) {
        self.at(id).state = if twin.is_some() { State::Established } else { State::Closed };
        if std::mem::replace(&mut self.at(id).twin, twin).is_some_and(|former| Some(former) != twin) {
            self.purge(id);
        }
        if let Some(twin) = twin {
            self.note_crowding(twin);
        }
    }

    fn may_send(&self, from: SocketId, to: SocketId) -> Result<()> {
        if self.get(to).twin.is_none_or(|it| it == from) { Ok(()) } else { Err(Errno::PERM) }
    }

    /// Whether a socket takes no more datagrams from this sender.
    pub(super) fn is_crowded(&self, id: SocketId, sender: SocketId) -> bool {
        id != sender && self.get(id).twin != Some(sender) && self.get(id).queue.len() > MAX_DGRAM_QLEN
    }

    /// The sockets that are connected to a full one are not writable.
    fn note_crowding(&mut self, id: SocketId) {
        if self.get(id).twin.is_none() && self.get(id).queue.len() > MAX_DGRAM_QLEN {
            for sender in self.find_all(|it| it.twin == Some(id)) {
                self.at(id).unix.blocked.insert(sender);
                self.changed(sender);
            }
        }
    }

    pub(super) fn wake_blocked(&mut self, id: SocketId) {
        std::mem::take(&mut self.at(id).unix.blocked).into_iter().for_each(|it| self.wake(it, Edge::Output));
    }

    pub(super) fn send_unix(&mut self, id: SocketId, mut packet: Packet, to: &SocketName) -> Result<usize> {
        let own = Control { level: SOL_SOCKET, kind: SCM_CREDENTIALS, data: integers(&self.ucred()) };
        if let Some(claimed) = packet.controls.iter().find(|it| it.level == SOL_SOCKET && **it != own) {
            return Err(if claimed.data.len() == own.data.len() { Errno::PERM } else { Errno::INVAL });
        }
        let it = self.get(id);
        packet.controls = if it.kind == SOCK_STREAM { Vec::new() } else { self.timestamps() };
        packet.controls.push(own);
        match (it.kind, it.state == State::Established, to.bytes.is_empty()) {
            (SOCK_STREAM, true, true) => self.send_stream(id, packet),
            (SOCK_STREAM, true, false) => Err(Errno::ISCONN),
            (SOCK_STREAM, false, false) => Err(Errno::OPNOTSUPP),
            (SOCK_DGRAM, _, false) => self.send_datagram(id, packet, Some(self.look_up(id, to)?)),
            (_, true, _) => self.send_datagram(id, packet, self.twin(id)),
            _ => Err(Errno::NOTCONN),
        }
    }

    fn send_stream(&mut self, id: SocketId, mut rest: Packet) -> Result<usize> {
        let twin = self.twin(id).filter(|_| !self.get(id).is_write_shut).ok_or(Errno::PIPE)?;
        let (length, buffer) = (rest.bytes.len(), self.get(id).send_buffer());
        while !rest.bytes.is_empty() && self.get(id).unix.charged < buffer {
            let ordinary = rest.bytes.len() - usize::from(rest.is_urgent);
            let packet = Packet {
                bytes: rest.take(ordinary.clamp(1, LARGEST_PACKET.min(buffer / 2))).into(),
                is_urgent: ordinary == 0,
                controls: rest.controls.clone(),
                rights: std::mem::take(&mut rest.rights),
                parcel: rest.parcel.take(),
                ..Packet::default()
            };
            self.post(id, twin, packet);
        }
        if length > 0 && rest.bytes.len() == length {
            Err(Errno::AGAIN)
        } else {
            Ok(length - rest.bytes.len())
        }
    }

    fn send_datagram(&mut self, id: SocketId, packet: Packet, to: Option<SocketId>) -> Result<usize> {
        /// So much of the send buffer no datagram can have.
        const RESERVED: usize = 32;
        if self.get(id).is_on(SOL_SOCKET, SO_PASSCRED) {
            self.autobind(id);
        }
        self.at(id).take_error()?;
        let (it, length) = (self.get(id), packet.bytes.len());
        let to = match to {
            _ if length + RESERVED > it.send_buffer() => return Err(Errno::MSGSIZE),
            _ if it.is_write_shut => return Err(Errno::PIPE),
            _ if it.unix.charged >= it.send_buffer() => return Err(Errno::AGAIN),
            Some(to) => to,
            None => {
                self.redirect(id, None);
                return Err(Errno::CONNREFUSED);
            }
        };
        self.may_send(id, to)?;
        if self.get(to).is_read_shut {
            // Linux has made the packet already. Freeing it wakes writers.
            self.wake(id, Edge::Output);
            return Err(Errno::PIPE);
        }
        if self.is_crowded(to, id) {
            self.at(to).unix.blocked.insert(id);
            return Err(Errno::AGAIN);
        }
        self.post(id, to, packet);
        self.note_crowding(to);
        Ok(length)
    }

    fn post(&mut self, from: SocketId, to: SocketId, mut packet: Packet) {
        self.sockets_among(&packet.rights).into_iter().for_each(|it| self.at(it).in_flight += 1);
        let (sender, charge) = (&mut self.at(from).unix, packet.bytes.len() + OVERHEAD);
        sender.charged += charge;
        packet.charge = Some((from, charge));
        if !sender.name.is_empty() {
            packet.from = sockaddr(&sender.name);
        }
        self.enqueue(to, packet);
    }

    pub(super) fn sockets_among(&self, rights: &[Right]) -> Vec<SocketId> {
        rights.iter().map(|it| SocketId(it.socket)).filter(|it| self.all.contains_key(it)).collect()
    }

    /// A packet has left its queue. Descriptors that are still in it are closed.
    pub(super) fn free(&mut self, packet: Packet) {
        if let Some((sender, charge)) = packet.charge.filter(|it| self.all.contains_key(&it.0)) {
            let is_awaited = !self.is_writable(sender) || !self.get(sender).epolls.is_empty();
            self.at(sender).unix.charged -= charge;
            if is_awaited && self.is_writable(sender) {
                self.wake(sender, Edge::Output)
            } else {
                self.changed(sender)
            }
        }
        if let Some(parcel) = packet.parcel {
            // Closing it is not enough: a process that another thread of Trial starts has a copy for a moment.
            let _ = recv(parcel, &mut [0], RecvFlags::DONTWAIT);
            self.has_dropped_rights = true;
        }
        for id in self.sockets_among(&packet.rights) {
            self.at(id).in_flight -= 1;
            self.close_if_unused(id);
        }
    }

    fn purge(&mut self, id: SocketId) {
        self.at(id).queued = 0;
        std::mem::take(&mut self.at(id).queue).into_iter().for_each(|packet| self.free(packet));
        self.wake_blocked(id);
    }

    pub(super) fn close_unix(&mut self, id: SocketId) {
        let is_peer = |it: &Socket| it.protocol == Protocol::Unix && it.twin == Some(id);
        for peer in self.find_all(is_peer) {
            self.at(peer).unix.peer_name = self.get(id).unix.name.clone();
            if self.get(id).has_connections() {
                if !self.get(id).queue.is_empty() {
                    self.at(peer).error = Some(Errno::CONNRESET);
                }
                self.shut(peer, true, true);
            }
        }
        while let Some(waiting) = self.at(id).accept_queue.pop_front() {
            self.twin(waiting).into_iter().for_each(|client| self.at(client).error = Some(Errno::CONNRESET));
            self.close_if_unused(waiting);
        }
        self.purge(id);
    }
}
