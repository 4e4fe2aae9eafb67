//! The receive queue of a socket, and `recvmsg`.

use rustix::io::{Errno, Result};
use trial_loader::{
    abi::io::*,
    line::{Control, Outcome},
};

use super::{Edge, Packet, Protocol, SECOND, Socket, SocketId, Sockets, State};

impl Packet {
    fn peek(&self, most: usize) -> Vec<u8> {
        let (first, second) = self.bytes.as_slices();
        let first = &first[..most.min(first.len())];
        [first, &second[..(most - first.len()).min(second.len())]].concat()
    }

    pub fn take(&mut self, most: usize) -> Vec<u8> {
        let taken = self.peek(most);
        self.bytes.drain(..taken.len());
        taken
    }
}

impl Socket {
    /// The control messages of a packet that the program has asked for.
    fn controls_of(&self, packet: &Packet) -> Vec<Control> {
        let option = |it: &Control| match (it.level, it.kind) {
            (SOL_SOCKET, SCM_CREDENTIALS) => SO_PASSCRED,
            (IPPROTO_IP, IP_TTL) => IP_RECVTTL,
            (IPPROTO_IP, IP_TOS) => IP_RECVTOS,
            (IPPROTO_IPV6, IPV6_PKTINFO) => IPV6_RECVPKTINFO,
            (IPPROTO_IPV6, IPV6_HOPLIMIT) => IPV6_RECVHOPLIMIT,
            (IPPROTO_IPV6, IPV6_TCLASS) => IPV6_RECVTCLASS,
            (_, same) => same,
        };
        packet.controls.iter().filter(|it| self.is_on(it.level, option(it))).cloned().collect()
    }

    fn datagram(&self, packet: &Packet, room: usize, flags: i32) -> Outcome {
        let length = packet.bytes.len();
        Outcome {
            result: if flags & MSG_TRUNC != 0 { length } else { length.min(room) } as i64,
            bytes: packet.peek(room),
            name: packet.from.clone(),
            flags: if length > room { MSG_TRUNC } else { 0 } | flags & MSG_ERRQUEUE,
            controls: self.controls_of(packet),
            ..Outcome::default()
        }
    }

    /// The result of reading a stream that has no bytes. `Ok` is its end.
    fn read_nothing(&mut self, continues: bool) -> Result<()> {
        if self.tcp.has_received_fin || continues && self.error.is_some() {
            return Ok(());
        }
        self.take_error()?;
        match self.state {
            _ if self.is_read_shut => Ok(()),
            State::Closed | State::Listening => Err(Errno::NOTCONN),
            _ => Err(Errno::AGAIN),
        }
    }
}

impl Sockets {
    pub(super) fn timestamps(&self) -> Vec<Control> {
        let wall = self.now.wrapping_add(self.wall_offset);
        let stamp = |kind, unit: u64| Control {
            level: SOL_SOCKET,
            kind,
            data: [wall / SECOND, wall % SECOND / unit].map(u64::to_ne_bytes).concat(),
        };
        vec![stamp(SO_TIMESTAMP_OLD, 1000), stamp(SO_TIMESTAMPNS_OLD, 1)]
    }

    pub(super) fn enqueue(&mut self, id: SocketId, packet: Packet) {
        let it = self.at(id);
        if packet.is_urgent {
            if it.skips_first() {
                self.consume(id, 1);
            }
            self.at(id).queue.iter_mut().for_each(|former| former.is_urgent = false);
            self.at(id).urgent = packet.bytes.front().copied();
        }
        let it = self.at(id);
        it.queued += packet.bytes.len();
        match it
            .queue
            .back_mut()
            .filter(|last| it.protocol == Protocol::Tcp && !last.is_urgent && !packet.is_urgent)
        {
            Some(last) => last.bytes.append(&mut { packet.bytes }),
            None => it.queue.push_back(packet),
        }
        self.wake(id, Edge::Input);
    }

    pub(super) fn receive_message(
        &mut self,
        id: SocketId,
        room: usize,
        flags: i32,
        continues: bool,
    ) -> Result<Outcome> {
        let it = self.at(id);
        let is_unix = it.protocol == Protocol::Unix;
        match it.kind {
            _ if flags & MSG_ERRQUEUE != 0 && !is_unix => {
                let packet = it.error_queue.pop_front().ok_or(Errno::AGAIN)?;
                it.error = it.error_queue.front().map(|_| Errno::CONNREFUSED);
                Ok(it.datagram(&packet, room, flags))
            }
            SOCK_STREAM if is_unix && it.state != State::Established => Err(Errno::INVAL),
            SOCK_SEQPACKET if it.state != State::Established => Err(Errno::NOTCONN),
            SOCK_STREAM if flags & MSG_OOB != 0 => {
                let byte = it.urgent.filter(|_| !it.is_on(SOL_SOCKET, SO_OOBINLINE)).ok_or(Errno::INVAL)?;
                it.urgent.take_if(|_| flags & MSG_PEEK == 0);
                Ok(Outcome {
                    result: room.min(1) as i64,
                    bytes: vec![byte],
                    flags: MSG_OOB,
                    ..Outcome::default()
                })
            }
            SOCK_STREAM => self.read_stream(id, room, flags, continues),
            _ if flags & MSG_OOB != 0 && is_unix => Err(Errno::OPNOTSUPP),
            _ => self.read_datagram(id, room, flags),
        }
    }

    fn read_datagram(&mut self, id: SocketId, room: usize, flags: i32) -> Result<Outcome> {
        let it = self.at(id);
        it.take_error()?;
        let Some(packet) = it.queue.front() else {
            let has_ended = it.is_read_shut && (it.kind == SOCK_SEQPACKET || flags & MSG_DONTWAIT == 0);
            return if has_ended { Ok(Outcome::default()) } else { Err(Errno::AGAIN) };
        };
        let (length, mut outcome) = (packet.bytes.len(), it.datagram(packet, room, flags));
        self.take_rights(id, 0, flags, &mut outcome);
        if flags & MSG_PEEK == 0 {
            self.consume(id, length);
            self.wake_blocked(id);
        }
        Ok(outcome)
    }

    fn read_stream(&mut self, id: SocketId, room: usize, flags: i32, continues: bool) -> Result<Outcome> {
        let (peeks, mut outcome) = (flags & MSG_PEEK != 0, Outcome::default());
        if self.get(id).skips_first() && !peeks {
            self.consume(id, 1);
        }
        let it = self.at(id);
        let (is_tcp, mut next) = (it.protocol == Protocol::Tcp, usize::from(it.skips_first()));
        let Some(first) = it.queue.get(next) else { return it.read_nothing(continues).map(|()| outcome) };
        let least =
            if peeks && is_tcp && flags & MSG_WAITALL != 0 { room } else { it.low_water_mark().min(room) };
        if it.queued < least && flags & MSG_DONTWAIT == 0 && !it.is_read_shut {
            return Err(Errno::AGAIN);
        }
        (outcome.name, outcome.controls) = (first.from.clone(), it.controls_of(first));
        while outcome.bytes.len() < room
            && outcome.rights.is_empty()
            && let Some(packet) = self.get(id).queue.get(next)
        {
            if !outcome.bytes.is_empty()
                && (packet.is_urgent || self.get(id).controls_of(packet) != outcome.controls)
            {
                break;
            }
            let mut part = packet.peek(room - outcome.bytes.len());
            self.take_rights(id, next, flags, &mut outcome);
            if peeks {
                next += 1
            } else {
                self.consume(id, part.len())
            }
            outcome.bytes.append(&mut part);
        }
        outcome.result = outcome.bytes.len() as i64;
        if is_tcp {
            self.admit(id, usize::MAX);
            if flags & MSG_TRUNC != 0 {
                outcome.bytes.clear();
            }
        }
        Ok(outcome)
    }

    /// Removes bytes of the first packet, and the packet with its last one.
    fn consume(&mut self, id: SocketId, length: usize) {
        let it = self.at(id);
        it.queued -= length;
        it.queue[0].bytes.drain(..length);
        if let Some(packet) = it.queue.pop_front_if(|first| first.bytes.is_empty()) {
            it.urgent.take_if(|_| packet.is_urgent);
            self.free(packet);
        }
    }

    /// Gives the caller the descriptors of the `nth` packet.
    fn take_rights(&mut self, id: SocketId, nth: usize, flags: i32, outcome: &mut Outcome) {
        let (peeks, packet) = (flags & MSG_PEEK != 0, &mut self.at(id).queue[nth]);
        (outcome.rights, self.parcel) = match peeks {
            true => (packet.rights.clone(), packet.parcel.clone()),
            false => (std::mem::take(&mut packet.rights), packet.parcel.take()),
        };
        for socket in self.sockets_among(&outcome.rights) {
            self.at(socket).in_flight -= usize::from(!peeks);
            self.hold(socket);
        }
    }
}
