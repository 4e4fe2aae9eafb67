//! Sockets. The simulator has the other end of each TCP and UDP socket, and knows their addresses.
//!
//! A Unix socket is real, and can only have a name among the files of the run. So nothing reaches the real machine.

use alloc::{format, vec::Vec};

use super::reading::Transfer;
use crate::line::{Address, Change, FILLING, Message, NEVER, Reply, USER};
use crate::program::{
    Process,
    descriptors::{GET_FLAGS, Kind, NON_BLOCKING, SET_FLAGS, fix_send_buffer, is_blocking, socket_pair},
    kernel::{
        Answer, EAFNOSUPPORT, EAGAIN, EALREADY, ECONNREFUSED, EINPROGRESS, EINVAL, ENOPROTOOPT, ENOTCONN,
        EOPNOTSUPP, EPROTONOSUPPORT, HUNG_UP, READABLE, Stop, WRITABLE, bytes, copy_out, events_of, get,
        pass, put, real, status, with_zero,
    },
    paths::HERE,
    x86_64::nr,
};

const UNIX: u16 = 1;
const INTERNET: u16 = 2;
const SOCKET_LEVEL: u64 = 1;
const NO_WAITING: u64 = 0x40;

fn address_at(place: u64) -> Result<Address, Stop> {
    match get::<[u16; 2]>(place) {
        [INTERNET, port] => Ok(Address { host: u32::from_be(get(place + 4)), port: u16::from_be(port) }),
        // AF_UNSPEC takes the peer from a UDP socket.
        [0, _] => Ok(Address::default()),
        _ => Err(EAFNOSUPPORT),
    }
}

/// Writes a `struct sockaddr`, and its length. The place may be null.
fn put_name(name: &[u8], [place, length]: [u64; 2]) -> Answer {
    if place != 0 {
        copy_out(name, place, get::<u32>(length).into());
        put(length, name.len() as u32);
    }
    Ok(0)
}

fn put_address(it: &Address, to: [u64; 2]) -> Answer {
    put_name(
        &[&INTERNET.to_ne_bytes()[..], &it.port.to_be_bytes(), &it.host.to_be_bytes(), &[0; 8]].concat(),
        to,
    )
}

impl Process {
    pub fn socket(&mut self, family: u64, kind: u64) -> Answer {
        match (family as u16, kind & 0xf) {
            (UNIX, _) => real!(socket, UNIX, kind, 0).map(|socket| self.adopt_local(socket)),
            (INTERNET, 1) => self.new_socket(false, kind, |socket| crate::line::SocketMessage::Socket {
                socket,
                is_datagram: false,
            }),
            (INTERNET, 2) => self.new_socket(true, kind, |socket| crate::line::SocketMessage::Socket {
                socket,
                is_datagram: true,
            }),
            (INTERNET, _) => Err(EPROTONOSUPPORT),
            _ => Err(EAFNOSUPPORT),
        }
    }

    fn adopt_local(&mut self, socket: u64) -> u64 {
        fix_send_buffer(socket as i32);
        self.descriptors.set(socket, Kind::Local)
    }

    /// Makes a socket, and gives the simulator its other end with a message.
    fn new_socket(
        &mut self,
        is_datagram: bool,
        flags: u64,
        message: impl Fn(u64) -> crate::line::SocketMessage,
    ) -> Answer {
        let [ours, theirs] = socket_pair(is_datagram, flags)?;
        let socket = status(ours)?.inode;
        let reply = self.line.reply_to(message(socket), Some(theirs));
        let _ = real!(close, theirs);
        reply.inspect_err(|_| real!(close, ours).map(drop).unwrap_or_default())?;
        Ok(self
            .descriptors
            .set(ours as u64, if is_datagram { Kind::Datagrams(socket) } else { Kind::Stream(socket) }))
    }

    pub fn socketpair(&mut self, family: u64, kind: u64, to: u64) -> Answer {
        let mut pair = [0_i32; 2];
        real!(socketpair, family, kind, 0, &raw mut pair)?;
        put(to, pair.map(|end| self.adopt_local(end as u64) as i32));
        Ok(0)
    }

    /// The inode of a TCP or UDP socket.
    fn simulated(&self, descriptor: i32) -> Option<u64> {
        match self.descriptors.kind(descriptor) {
            Kind::Stream(socket) | Kind::Datagrams(socket) => Some(socket),
            _ => None,
        }
    }

    fn describe(&mut self, socket: u64, takes_error: bool) -> Result<Reply, Stop> {
        self.line.reply_to(crate::line::SocketMessage::Describe { socket, takes_error }, None)
    }

    /// Fails with the error that has ended a connection, once.
    pub fn error_of(&mut self, socket: u64) -> Result<(), Stop> {
        match self.describe(socket, true)?.status {
            0 => Ok(()),
            error => Err(Stop::Error(error)),
        }
    }

    pub fn bind(&mut self, descriptor: i32, name: u64, length: u64) -> Answer {
        match self.simulated(descriptor) {
            Some(socket) => {
                self.line.ask(crate::line::SocketMessage::Bind { socket, address: address_at(name)? })
            }
            None => {
                self.name_local(nr::bind, descriptor, bytes(name, length))?;
                self.files.socket_names.insert(descriptor, bytes(name, length).to_vec());
                Ok(0)
            }
        }
    }

    /// `bind` or `connect` of a Unix socket. An abstract name becomes a file in the machine's `/run`.
    fn name_local(&mut self, call: u64, descriptor: i32, name: &[u8]) -> Answer {
        const ONLY_PATH: u64 = 0o10000000;
        let seen: Vec<u8> = match name.get(2..).ok_or(EINVAL)? {
            [] => return Err(EINVAL),
            [0, name @ ..] => {
                let hash = name
                    .iter()
                    .fold(0_u64, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3));
                format!("/run/abstract-{hash:x}").into_bytes()
            }
            path => path.iter().copied().take_while(|byte| *byte != 0).collect(),
        };
        let path = self.real_path(&self.seen_path(HERE, &seen)?);
        if call == nr::bind {
            self.change(Change::Create, &path)?;
        }
        // A real path may be too long for a socket. One through a descriptor of its directory is not.
        let (directory, file) = path.split_at(path.iter().rposition(|byte| *byte == b'/').unwrap_or(0) + 1);
        let directory = real!(openat, 0, with_zero(directory).as_ptr(), ONLY_PATH)?;
        let short = [format!("/proc/self/fd/{directory}/").as_bytes(), file].concat();
        let result = match call == nr::bind || self.is_own_file(&short) {
            true => {
                let name = [&UNIX.to_ne_bytes()[..], &short, &[0]].concat();
                pass(call, &[descriptor as u64, name.as_ptr() as u64, name.len() as u64])
            }
            false => real!(faccessat, 0, with_zero(&path).as_ptr(), 0).and(Err(ECONNREFUSED)),
        };
        let _ = real!(close, directory);
        result
    }

    pub fn listen(&mut self, descriptor: i32) -> Answer {
        match self.simulated(descriptor) {
            Some(socket) => self.line.ask(crate::line::SocketMessage::Listen { socket }),
            None => real!(listen, descriptor, 128),
        }
    }

    pub fn connect(&mut self, descriptor: i32, name: u64, length: u64) -> Answer {
        static ZEROS: [u8; FILLING] = [0; FILLING];
        let Some(socket) = self.simulated(descriptor) else {
            return self.connect_local(descriptor, name, length);
        };
        let asked = match self.call().is_repeated {
            true => Err(EALREADY),
            false => {
                self.line.ask(crate::line::SocketMessage::Connect { socket, address: address_at(name)? })
            }
        };
        match asked {
            Err(EINPROGRESS) => {
                real!(sendto, descriptor, ZEROS.as_ptr(), FILLING, NO_WAITING, 0, 0)?;
                self.touch(descriptor);
            }
            Err(EALREADY) => {}
            _ => return asked,
        }
        match events_of(descriptor, WRITABLE) {
            0 if is_blocking(descriptor) => self.wait_for_news(NEVER, Ok(0)),
            0 => asked,
            events if events & HUNG_UP != 0 => self.error_of(socket).and(Ok(0)),
            _ => Ok(0),
        }
    }

    fn connect_local(&mut self, descriptor: i32, name: u64, length: u64) -> Answer {
        let flags = real!(fcntl, descriptor, GET_FLAGS)?;
        real!(fcntl, descriptor, SET_FLAGS, flags | NON_BLOCKING)?;
        let connected = self.name_local(nr::connect, descriptor, bytes(name, length));
        real!(fcntl, descriptor, SET_FLAGS, flags)?;
        match connected {
            Err(EAGAIN) => self.would_wait(descriptor, 0, NEVER),
            _ => connected.inspect(|_| self.touch(descriptor)),
        }
    }

    pub fn accept(&mut self, descriptor: i32, name: [u64; 2], flags: u64) -> Answer {
        match events_of(descriptor, READABLE) {
            0 => return self.would_wait_to_read(descriptor, 0),
            events if events & HUNG_UP != 0 => return Err(EINVAL),
            _ => {}
        }
        let Some(listener) = self.simulated(descriptor) else {
            let socket = real!(accept4, descriptor, 0, 0, flags)?;
            self.touch(descriptor);
            return put_name(&UNIX.to_ne_bytes(), name).map(|_| self.adopt_local(socket));
        };
        let socket =
            self.new_socket(false, flags, |socket| crate::line::SocketMessage::Accept { listener, socket })?;
        let mut knock = 0_u8;
        real!(recvfrom, descriptor, &raw mut knock, 1, NO_WAITING, 0, 0)?;
        let peer = self.describe(status(socket as i32)?.inode, false)?.peer;
        put_address(&peer, name).and(Ok(socket))
    }

    pub fn shutdown(&mut self, descriptor: i32, how: u64) -> Answer {
        real!(shutdown, descriptor, how)?;
        self.scheduler.news += 1;
        self.touch(descriptor);
        Ok(0)
    }

    pub fn send_datagram(&mut self, socket: u64, it: &Transfer) -> Result<(), Stop> {
        let to = if it.name[0] == 0 { Address::default() } else { address_at(it.name[0])? };
        // The answer of a name server is there at once.
        self.scheduler.news += 1;
        self.line.ask(crate::line::SocketMessage::Datagram { socket, to, bytes: it.gathered() }).map(drop)
    }

    pub fn peer_name(&mut self, socket: u64, to: [u64; 2]) -> Answer {
        match self.describe(socket, false)?.peer {
            Address { port: 0, .. } => Err(ENOTCONN),
            peer => put_address(&peer, to),
        }
    }

    /// `getpeername` or `getsockname`.
    pub fn name_of(&mut self, call: u64, descriptor: i32, to: [u64; 2]) -> Answer {
        match self.simulated(descriptor) {
            Some(socket) if call == nr::getpeername => self.peer_name(socket, to),
            Some(socket) => put_address(&self.describe(socket, false)?.local, to),
            None => {
                let (mut real_name, mut length) = ([0_u8; 128], 128_u32);
                pass(call, &[descriptor as u64, real_name.as_mut_ptr() as u64, &raw mut length as u64])?;
                let bound = self.files.socket_names.get(&descriptor).filter(|_| call == nr::getsockname);
                put_name(bound.map_or(&real_name[..2], Vec::as_slice), to)
            }
        }
    }

    /// Only timeouts have an effect.
    pub fn setsockopt(&mut self, arguments: [u64; 6]) -> Answer {
        match arguments {
            [_, SOCKET_LEVEL, 20 | 21, ..] => pass(nr::setsockopt, &arguments),
            [descriptor, ..] => status(descriptor as i32).and(Ok(0)),
        }
    }

    pub fn getsockopt(&mut self, arguments: [u64; 6]) -> Answer {
        const ERROR: u64 = 4;
        const RECEIVE_BUFFER: u64 = 8;
        const PEER_CREDENTIALS: u64 = 17;
        const PROTOCOL: u64 = 38;
        const FAMILY: u64 = 39;
        const TCP: u64 = 6;
        const TCP_INFO: u64 = 11;
        let [descriptor, level, option, to, length, _] = arguments;
        let number = |value: i32| put_name(&value.to_ne_bytes(), [to, length]);
        match (self.simulated(descriptor as i32), level & 0xffff, option & 0xffff) {
            (_, SOCKET_LEVEL, RECEIVE_BUFFER) => number(2 * crate::line::SOCKET_BUFFER as i32),
            (None, SOCKET_LEVEL, PEER_CREDENTIALS) => {
                put_name(&[1, USER, USER].map(u32::to_ne_bytes).concat(), [to, length])
            }
            (None, SOCKET_LEVEL, _) => pass(nr::getsockopt, &arguments),
            (None, ..) => Err(EOPNOTSUPP),
            (Some(socket), SOCKET_LEVEL, ERROR) => number(self.describe(socket, true)?.status),
            (Some(_), SOCKET_LEVEL, FAMILY) => number(INTERNET.into()),
            (Some(_), SOCKET_LEVEL, PROTOCOL) => number(0),
            (Some(_), SOCKET_LEVEL, _) => pass(nr::getsockopt, &arguments),
            (Some(_), TCP, TCP_INFO) => Err(ENOPROTOOPT),
            (Some(_), TCP, _) => number(0),
            // A server refuses a connection that has IP options.
            (Some(_), ..) if option == 4 => put_name(&[], [to, length]),
            (Some(_), ..) => number(0),
        }
    }
}
