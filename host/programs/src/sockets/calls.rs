//! Which function carries out which call on a socket.

use std::{os::fd::OwnedFd, sync::Arc};

use rustix::io::{Errno, Result};
use trial_loader::{
    abi::io::*,
    line::{Outcome, SocketCall, SocketMessage, Turn},
};

use super::{
    Edge, Packet, Protocol, Socket, SocketId, Sockets, State, addresses::Inet, integers, netlink, unix,
};

impl Sockets {
    /// Returns the reply, if the message has one.
    pub(crate) fn handle(
        &mut self,
        turn: &Turn,
        message: SocketMessage,
        descriptor: Option<OwnedFd>,
    ) -> Option<Outcome> {
        (self.caller, self.wall_offset) = (turn.process, turn.wall_offset);
        if self.all.is_empty() {
            self.chance = self.chance.wrapping_add(turn.seed);
        }
        let (socket, call, has_reply) = match message {
            SocketMessage::Call { socket, call } => (socket, call, true),
            SocketMessage::Consumed { socket, length } => {
                (socket, SocketCall::Receive { room: length, flags: MSG_DONTWAIT, continues: true }, false)
            }
            SocketMessage::Sent { socket, bytes } => {
                // An earlier write of this turn may have caused a reset. Its error is left for the program.
                self.all.get(&SocketId(socket)).filter(|it| it.error.is_none())?;
                let (flags, to, controls, rights) = Default::default();
                (socket, SocketCall::Send { bytes, flags, to, controls, rights }, false)
            }
            SocketMessage::Watches { interest } => {
                self.watch(interest);
                return None;
            }
        };
        let mut outcome = Outcome::default();
        if let Err(error) = self.call(SocketId(socket), call, descriptor, &mut outcome) {
            outcome.result = -i64::from(error.raw_os_error());
        }
        self.changed(SocketId(socket));
        has_reply.then(|| Outcome { news: self.news_for(turn.process), ..outcome })
    }

    fn call(
        &mut self,
        id: SocketId,
        call: SocketCall,
        descriptor: Option<OwnedFd>,
        out: &mut Outcome,
    ) -> Result<()> {
        use {Protocol::*, SocketCall::*};
        let mut new = None;
        match (call, self.all.get(&id).map(|it| it.protocol)) {
            (Refresh, _) => {}
            (Parcel, _) => unix::hand_over(self.parcel.take(), descriptor)?,
            (Create { family, kind, protocol }, _) => new = Some(self.create(family, kind, protocol)?),
            (CreateEpoll, _) => new = Some(self.add(Socket::default())),
            (Table { name }, _) => out.bytes = self.table(&name).ok_or(Errno::NOENT)?.into(),
            (_, None) => return Err(Errno::BADF),
            (Release, _) => self.release(id, self.caller),
            (_, Some(Epoll)) => return Err(Errno::NOTSOCK),
            (Pair, Some(Unix)) => new = Some(self.pair(id)),
            (Bind { name }, Some(Unix)) => self.bind_unix(id, &name)?,
            (Bind { name }, Some(Netlink)) => self.bind_netlink(id, &name.bytes)?,
            (Bind { name }, _) => self.bind_inet(id, &name.bytes)?,
            (Listen { .. } | Accept, _) if !self.get(id).has_connections() => return Err(Errno::OPNOTSUPP),
            (Pair, _) | (Shutdown { .. }, Some(Netlink)) => return Err(Errno::OPNOTSUPP),
            (Listen { backlog }, protocol) => {
                if protocol == Some(Tcp) {
                    self.listen_tcp(id)?
                } else {
                    self.listen_unix(id)?
                }
                (self.at(id).state, self.at(id).backlog) =
                    (State::Listening, backlog.min(SOMAXCONN) as usize);
            }
            (Accept, _) => out.name = self.accept(id).map(|it| self.peer_name(*new.insert(it)))?,
            (Connect { name }, Some(Tcp)) => self.connect_tcp(id, &name.bytes)?,
            (Connect { name }, Some(Udp | UdpLite)) => self.connect_udp(id, &name.bytes)?,
            (Connect { name }, Some(Unix)) => self.connect_unix(id, &name)?,
            (Connect { name }, Some(Netlink)) => self.address_kernel(id, &name.bytes)?,
            (Shutdown { how }, _) => self.shutdown(id, how)?,
            (Name { of_peer: false }, _) => out.name = self.own_name(id),
            (Name { .. }, protocol)
                if protocol == Some(Netlink) || self.get(id).state == State::Established =>
            {
                out.name = self.peer_name(id)
            }
            (Name { .. }, _) => return Err(Errno::NOTCONN),
            (Send { flags, .. }, _) if flags & MSG_OOB != 0 && self.get(id).kind != SOCK_STREAM => {
                return Err(Errno::OPNOTSUPP);
            }
            (Send { bytes, flags, .. }, Some(Tcp)) => out.result = self.send_tcp(id, bytes, flags)? as i64,
            (Send { bytes, flags, to, controls, .. }, Some(Udp | UdpLite)) => {
                self.send_udp(id, &bytes, flags, &to.bytes, &controls)?;
                out.result = bytes.len() as i64;
            }
            (Send { bytes, flags, to, controls, rights }, Some(Unix)) => {
                let (parcel, is_urgent) = (descriptor.map(Arc::new), flags & MSG_OOB != 0);
                let packet =
                    Packet { bytes: bytes.into(), is_urgent, controls, rights, parcel, ..Packet::default() };
                out.result = self.send_unix(id, packet, &to)? as i64;
            }
            (Send { bytes, to, .. }, Some(Netlink)) => {
                self.address_kernel(id, &to.bytes)?;
                self.send_netlink(id, &bytes);
                out.result = bytes.len() as i64;
            }
            (Receive { room, flags, continues }, _) => {
                *out = self.receive_message(id, room as usize, flags, continues)?
            }
            (SetOption { level, name, value }, _) => self.set_option(id, level, name, &value)?,
            (GetOption { level, name }, _) => out.bytes = self.get_option(id, level, name)?,
            (Ioctl { request, value }, _) => out.bytes = self.ioctl(id, request, value)?,
        }
        if let Some(new) = new {
            self.hold(new);
            out.result = new.0 as i64;
        }
        Ok(())
    }

    fn create(&mut self, family: i32, kind: i32, number: i32) -> Result<SocketId> {
        const SOCK_PACKET: i32 = 10;
        let name = || format!("socket of family {family}, type {kind} and protocol {number}");
        let protocol = match (family, kind, number) {
            (..=AF_UNSPEC | AF_MAX.., ..) => return Err(Errno::AFNOSUPPORT),
            _ if kind > SOCK_PACKET => return Err(Errno::INVAL),
            (AF_UNIX, SOCK_RAW, _) => return self.create(family, SOCK_DGRAM, number),
            (AF_UNIX, SOCK_STREAM | SOCK_DGRAM | SOCK_SEQPACKET, 0 | AF_UNIX) => Protocol::Unix,
            (AF_INET | AF_INET6, SOCK_STREAM, 0 | IPPROTO_TCP) => Protocol::Tcp,
            (AF_INET | AF_INET6, SOCK_DGRAM, 0 | IPPROTO_UDP) => Protocol::Udp,
            (AF_INET | AF_INET6, SOCK_DGRAM, IPPROTO_UDPLITE) => Protocol::UdpLite,
            (AF_NETLINK, SOCK_RAW | SOCK_DGRAM, NETLINK_ROUTE) => Protocol::Netlink,
            (AF_INET | AF_INET6, SOCK_RAW, 1..) | (AF_PACKET, ..) => return Err(Errno::PERM),
            (AF_INET | AF_INET6, SOCK_RAW, _) => return Err(Errno::PROTONOSUPPORT),
            (AF_UNIX | AF_INET | AF_INET6 | AF_NETLINK, _, 0) => return Err(Errno::SOCKTNOSUPPORT),
            // Go tries MPTCP for each listener. Many kernels are built without it.
            (AF_UNIX, ..) | (AF_INET | AF_INET6, _, IPPROTO_TCP | IPPROTO_UDP | IPPROTO_MPTCP) => {
                return Err(Errno::PROTONOSUPPORT);
            }
            (AF_INET | AF_INET6 | AF_NETLINK, ..) => return self.refuse(name(), Errno::PROTONOSUPPORT),
            _ => return self.refuse(name(), Errno::AFNOSUPPORT),
        };
        Ok(self.add(Socket { protocol, family, kind, inet: Inet::unbound(family), ..Socket::default() }))
    }

    fn accept(&mut self, id: SocketId) -> Result<SocketId> {
        let it = self.at(id);
        let error = if it.state != State::Listening || it.is_read_shut { Errno::INVAL } else { Errno::AGAIN };
        let accepted = it.accept_queue.pop_front().ok_or(error)?;
        self.wake_blocked(id);
        Ok(accepted)
    }

    fn shutdown(&mut self, id: SocketId, how: i32) -> Result<()> {
        if !(SHUT_RD..=SHUT_RDWR).contains(&how) {
            return Err(Errno::INVAL);
        }
        let (reads, writes, it) = (how != SHUT_WR, how != SHUT_RD, self.get(id));
        let result = if it.protocol != Protocol::Unix && it.state == State::Closed {
            Err(Errno::NOTCONN)
        } else {
            Ok(())
        };
        if it.protocol == Protocol::Tcp {
            self.shutdown_tcp(id, reads, writes);
            return result;
        }
        if let Some(twin) = self.twin(id).filter(|_| it.has_connections()) {
            self.shut(twin, writes, reads);
        }
        self.shut(id, reads, writes);
        result
    }

    pub(super) fn shut(&mut self, id: SocketId, reads: bool, writes: bool) {
        self.at(id).is_read_shut |= reads;
        self.at(id).is_write_shut |= writes;
        self.wake(id, Edge::State);
    }

    fn own_name(&self, id: SocketId) -> Vec<u8> {
        let it = self.get(id);
        match it.protocol {
            Protocol::Unix => unix::sockaddr(&it.unix.name),
            Protocol::Netlink => netlink::sockaddr(it.port_id),
            _ => it.sockaddr(it.inet.local),
        }
    }

    fn peer_name(&self, id: SocketId) -> Vec<u8> {
        let it = self.get(id);
        match it.protocol {
            Protocol::Unix => {
                unix::sockaddr(self.twin(id).map_or(&it.unix.peer_name, |twin| &self.get(twin).unix.name))
            }
            Protocol::Netlink => netlink::sockaddr(0),
            _ => it.sockaddr(it.inet.peer),
        }
    }

    fn ioctl(&mut self, id: SocketId, request: u32, value: Vec<u8>) -> Result<Vec<u8>> {
        let it = self.get(id);
        let is_inline = |packet: &&Packet| !packet.is_urgent || it.is_on(SOL_SOCKET, SO_OOBINLINE);
        let number = match request {
            FIONREAD | TIOCOUTQ | SIOCOUTQNSD if it.state == State::Listening => return Err(Errno::INVAL),
            FIONREAD if it.has_connections() => {
                it.queue.iter().take_while(is_inline).map(|it| it.bytes.len()).sum()
            }
            FIONREAD => it.queue.front().map_or(0, |it| it.bytes.len()),
            TIOCOUTQ | SIOCOUTQNSD if it.protocol == Protocol::Tcp => self.observe_unacknowledged(id),
            TIOCOUTQ => it.unix.charged,
            SIOCATMARK if it.kind == SOCK_STREAM => it.queue.front().is_some_and(|it| it.is_urgent).into(),
            SIOCATMARK | SIOCOUTQNSD => return Err(Errno::NOTTY),
            _ => return self.describe_interface(request, value),
        };
        Ok(integers(&[number as i32]))
    }
}
