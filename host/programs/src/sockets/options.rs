//! `setsockopt` and `getsockopt`.

use std::collections::BTreeMap;

use rustix::io::{Errno, Result};
use trial_loader::abi::io::*;

use super::{Edge, Protocol, SECOND, Socket, SocketId, Sockets, State, field, integers};

/// `net.core.wmem_default`, `wmem_max`, `rmem_default` and `rmem_max`.
const BUFFER: i32 = 212_992;
/// Linux 5.15 has no option with a higher number, at any level.
const LAST_OPTION: i32 = 104;
/// The options of UDP-Lite. The kernel's headers for programs lack them.
pub const UDPLITE_SEND_CSCOV: i32 = 10;
pub const UDPLITE_RECV_CSCOV: i32 = 11;

#[derive(Clone, Default)]
pub struct Options {
    /// By level and name.
    pub numbers: BTreeMap<(i32, i32), i32>,
    pub receive_timeout: Option<u64>,
    pub send_timeout: Option<u64>,
    /// Decides which sources it gets with `SO_REUSEPORT`.
    pub port_salt: u64,
    /// `struct linger`.
    linger: [i32; 2],
    uses_reno: bool,
}

impl Options {
    /// The seconds of `SO_LINGER`.
    pub fn linger(&self) -> Option<u32> {
        (self.linger[0] != 0).then_some(self.linger[1] as u32)
    }
}

/// Which values an option takes.
enum Values {
    Flag,
    Range(i32, i32),
    /// From this to 255, or -1 for the default.
    Byte(i32),
    /// Linux doubles the value. The result is at least this.
    Buffer(i32),
    /// The bytes that a checksum of UDP-Lite covers, with the header. Zero is all.
    Coverage,
}

/// The default and the values of each option that is one number.
fn number(level: i32, name: i32) -> Option<(i32, Values)> {
    use Values::*;
    const ANY: Values = Range(i32::MIN, i32::MAX);
    Some(match (level, name) {
        (SOL_SOCKET, SO_REUSEADDR | SO_REUSEPORT | SO_KEEPALIVE | SO_BROADCAST | SO_OOBINLINE) => (0, Flag),
        (SOL_SOCKET, SO_PASSCRED | SO_TIMESTAMP_OLD | SO_TIMESTAMPNS_OLD) => (0, Flag),
        (SOL_SOCKET, SO_SNDBUF) => (BUFFER, Buffer(4608)),
        (SOL_SOCKET, SO_RCVBUF) => (BUFFER, Buffer(2304)),
        (SOL_SOCKET, SO_RCVLOWAT) => (1, ANY),
        (IPPROTO_TCP, TCP_KEEPIDLE) => (7200, Range(1, 32_767)),
        (IPPROTO_TCP, TCP_KEEPINTVL) => (75, Range(1, 32_767)),
        (IPPROTO_TCP, TCP_KEEPCNT) => (9, Range(1, 127)),
        (IPPROTO_TCP, TCP_SYNCNT) => (6, Range(1, 127)),
        (IPPROTO_TCP, TCP_USER_TIMEOUT) => (0, Range(0, i32::MAX)),
        (IPPROTO_TCP, TCP_MAXSEG) => (0, Range(88, 32_767)),
        (IPPROTO_IP, IP_PKTINFO | IP_RECVTTL | IP_RECVTOS | IP_RECVERR | IP_FREEBIND) => (0, Flag),
        (IPPROTO_IP, IP_TTL) => (64, Byte(1)),
        (IPPROTO_IP, IP_TOS) | (IPPROTO_IPV6, IPV6_TCLASS) => (0, Byte(0)),
        (
            IPPROTO_IPV6,
            IPV6_V6ONLY | IPV6_RECVPKTINFO | IPV6_RECVHOPLIMIT | IPV6_RECVTCLASS | IPV6_RECVERR,
        ) => (0, Flag),
        (IPPROTO_IPV6, IPV6_UNICAST_HOPS) => (64, Byte(0)),
        (IPPROTO_UDPLITE, UDPLITE_SEND_CSCOV | UDPLITE_RECV_CSCOV) => (0, Coverage),
        // Harmless: these only move a segment, a wake-up or the choice of a port in time.
        (IPPROTO_TCP, TCP_NODELAY | TCP_CORK | TCP_FASTOPEN_CONNECT)
        | (IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT) => (0, Flag),
        (IPPROTO_TCP, TCP_QUICKACK) => (1, Flag),
        (IPPROTO_TCP, TCP_DEFER_ACCEPT | TCP_FASTOPEN | TCP_NOTSENT_LOWAT | TCP_WINDOW_CLAMP) => (0, ANY),
        (IPPROTO_TCP, TCP_LINGER2) => (60, ANY),
        // Harmless: the network has no router, no queueing discipline and no fragments, and one processor serves it.
        (SOL_SOCKET, SO_DONTROUTE) | (IPPROTO_IPV6, IPV6_DONTFRAG) => (0, Flag),
        (SOL_SOCKET, SO_PRIORITY) => (0, ANY),
        (SOL_SOCKET, SO_INCOMING_CPU) => (-1, ANY),
        (IPPROTO_IP, IP_MTU_DISCOVER) | (IPPROTO_IPV6, IPV6_MTU_DISCOVER) => (1, Range(0, 5)),
        // Harmless: joining a multicast group is refused, and a datagram to one is reported.
        (IPPROTO_IP, IP_MULTICAST_LOOP | IP_MULTICAST_ALL)
        | (IPPROTO_IPV6, IPV6_MULTICAST_LOOP | IPV6_MULTICAST_ALL) => (1, Flag),
        (IPPROTO_IP, IP_MULTICAST_TTL) | (IPPROTO_IPV6, IPV6_MULTICAST_HOPS) => (1, Byte(0)),
        // Harmless: Linux need not add a text to an error.
        (SOL_NETLINK, NETLINK_EXT_ACK) => (0, Flag),
        _ => return None,
    })
}

impl Socket {
    pub fn option(&self, level: i32, name: i32) -> i32 {
        self.options.numbers.get(&(level, name)).copied().unwrap_or_else(|| {
            match (self.protocol, level, name) {
                (Protocol::Tcp, SOL_SOCKET, SO_SNDBUF) => self.tcp.flow.tuned_buffer.unwrap_or(16_384) as i32,
                (Protocol::Tcp, SOL_SOCKET, SO_RCVBUF) => 131_072,
                _ => number(level, name).map_or(0, |it| it.0),
            }
        })
    }

    pub fn is_on(&self, level: i32, name: i32) -> bool {
        self.option(level, name) != 0
    }

    pub fn send_buffer(&self) -> usize {
        self.option(SOL_SOCKET, SO_SNDBUF) as usize
    }

    pub fn receive_buffer(&self) -> usize {
        self.option(SOL_SOCKET, SO_RCVBUF) as usize
    }

    fn has_level(&self, level: i32) -> bool {
        match level {
            IPPROTO_IP => matches!(self.family, AF_INET | AF_INET6),
            IPPROTO_IPV6 => self.family == AF_INET6,
            IPPROTO_TCP => self.protocol == Protocol::Tcp,
            IPPROTO_UDP => self.protocol == Protocol::Udp,
            IPPROTO_UDPLITE => self.protocol == Protocol::UdpLite,
            SOL_NETLINK => self.protocol == Protocol::Netlink,
            _ => level == SOL_SOCKET,
        }
    }
}

/// Reads a `struct timeval`. Zero is no timeout.
fn timeout(value: &[u8]) -> Result<Option<u64>> {
    match [field(value, 0)?, field(value, 8)?].map(i64::from_ne_bytes) {
        [_, ..0 | 1_000_000..] => Err(Errno::DOM),
        [0, 0] => Ok(None),
        [..0, _] => Ok(Some(0)),
        [seconds, micros] => {
            Ok((seconds as u64).checked_mul(SECOND).and_then(|it| it.checked_add(micros as u64 * 1000)))
        }
    }
}

fn timeval(timeout: Option<u64>) -> Vec<u8> {
    timeout.map_or([0, 0], |it| [it / SECOND, it % SECOND / 1000]).map(u64::to_ne_bytes).concat()
}

impl Sockets {
    pub(super) fn set_option(&mut self, id: SocketId, level: i32, name: i32, bytes: &[u8]) -> Result<()> {
        let it = self.at(id);
        let value = match bytes {
            _ if !it.has_level(level) => {
                return Err(if it.family == AF_UNIX { Errno::OPNOTSUPP } else { Errno::NOPROTOOPT });
            }
            _ if level == IPPROTO_IP && bytes.len() < 4 => bytes.first().map_or(0, |it| i32::from(*it)),
            _ => i32::from_ne_bytes(field(bytes, 0)?),
        };
        match (level, name) {
            (SOL_SOCKET, SO_RCVTIMEO_OLD | SO_RCVTIMEO_NEW) => it.options.receive_timeout = timeout(bytes)?,
            (SOL_SOCKET, SO_SNDTIMEO_OLD | SO_SNDTIMEO_NEW) => it.options.send_timeout = timeout(bytes)?,
            (SOL_SOCKET, SO_LINGER) => {
                let seconds = i32::from_ne_bytes(field(bytes, 4)?);
                it.options.linger = if value == 0 { [0, it.options.linger[1]] } else { [1, seconds] };
            }
            (SOL_SOCKET, SO_TYPE | SO_ERROR | SO_DOMAIN | SO_PROTOCOL | SO_ACCEPTCONN | SO_SNDLOWAT) => {
                return Err(Errno::NOPROTOOPT);
            }
            (SOL_SOCKET, SO_SNDBUFFORCE | SO_RCVBUFFORCE | SO_MARK) => return Err(Errno::PERM),
            (SOL_SOCKET, SO_DEBUG) if value != 0 => return Err(Errno::ACCESS),
            (SOL_SOCKET, SO_DEBUG) => {}
            (IPPROTO_IP, IP_OPTIONS) if bytes.is_empty() => {}
            (IPPROTO_IPV6, IPV6_V6ONLY) if it.inet.is_bound => return Err(Errno::INVAL),
            // Harmless: the network has no congestion control.
            (IPPROTO_TCP, TCP_CONGESTION) => match bytes.split(|it| *it == 0).next() {
                Some(name @ (b"reno" | b"cubic")) => it.options.uses_reno = name == b"reno",
                _ => return Err(Errno::NOENT),
            },
            _ => self.set_number(id, level, name, value)?,
        }
        if self.get(id).protocol == Protocol::Tcp && self.get(id).state == State::Established {
            self.admit(id, usize::MAX);
            self.check_space(id);
            self.timers.insert(id, 0);
        }
        Ok(())
    }

    fn set_number(&mut self, id: SocketId, level: i32, name: i32, value: i32) -> Result<()> {
        let Some((default, values)) = number(level, name) else { return self.unknown_option(level, name) };
        let mut value = match values {
            Values::Flag => (value != 0).into(),
            Values::Range(least, most) if value == default || (least..=most).contains(&value) => value,
            Values::Byte(least) if (least..=255).contains(&value) => value,
            Values::Byte(_) if value == -1 => default,
            Values::Buffer(least) => least.max(2 * (value as u32).min(BUFFER as u32) as i32),
            Values::Coverage if value == 0 => 0,
            Values::Coverage => value.clamp(8, 65_535),
            _ => return Err(Errno::INVAL),
        };
        match (level, name) {
            (SOL_SOCKET, SO_REUSEPORT) => self.at(id).options.port_salt = self.draw(usize::MAX) as u64,
            (SOL_SOCKET, SO_SNDBUF) if self.get(id).family == AF_UNIX => self.wake(id, Edge::Output),
            (SOL_SOCKET, SO_RCVLOWAT) => {
                /// Half of the last number of `tcp_rmem`.
                const MOST: u32 = 3 << 20;
                value = (value as u32).clamp(1, MOST) as i32;
                self.wake(id, Edge::Input);
            }
            _ => {}
        }
        self.at(id).options.numbers.insert((level, name), value);
        Ok(())
    }

    pub(super) fn get_option(&mut self, id: SocketId, level: i32, name: i32) -> Result<Vec<u8>> {
        let it = self.at(id);
        let value = match (level, name) {
            _ if !it.has_level(level) => {
                return Err(if matches!(it.family, AF_UNIX | AF_INET) {
                    Errno::OPNOTSUPP
                } else {
                    Errno::NOPROTOOPT
                });
            }
            (SOL_SOCKET, SO_TYPE) => it.kind,
            (SOL_SOCKET, SO_DOMAIN) => it.family,
            (SOL_SOCKET, SO_PROTOCOL) => [IPPROTO_TCP, IPPROTO_UDP, IPPROTO_UDPLITE]
                .into_iter()
                .find(|level| it.has_level(*level))
                .unwrap_or(0),
            (SOL_SOCKET, SO_ERROR) => it.error.take().map_or(0, Errno::raw_os_error),
            (SOL_SOCKET, SO_ACCEPTCONN) => (it.state == State::Listening).into(),
            (SOL_SOCKET, SO_SNDLOWAT) => 1,
            (SOL_SOCKET, SO_DEBUG | SO_MARK | SO_INCOMING_NAPI_ID) => 0,
            (SOL_SOCKET, SO_LINGER) => return Ok(integers(&it.options.linger)),
            (SOL_SOCKET, SO_RCVTIMEO_OLD | SO_RCVTIMEO_NEW) => {
                return Ok(timeval(it.options.receive_timeout));
            }
            (SOL_SOCKET, SO_SNDTIMEO_OLD | SO_SNDTIMEO_NEW) => return Ok(timeval(it.options.send_timeout)),
            (SOL_SOCKET, SO_PEERCRED) => {
                return Ok(integers(&it.unix.peer_process.unwrap_or([0, -1, -1])));
            }
            (SOL_SOCKET, SO_COOKIE) => return Ok(id.0.to_ne_bytes().into()),
            (SOL_SOCKET, SO_PEERSEC) => return Err(Errno::NOPROTOOPT),
            (SOL_SOCKET, SO_BINDTODEVICE) | (IPPROTO_IP, IP_OPTIONS) => return Ok(Vec::new()),
            (IPPROTO_IP, IP_MTU) | (IPPROTO_IPV6, IPV6_MTU) if it.state != State::Established => {
                return Err(Errno::NOTCONN);
            }
            (IPPROTO_IP, IP_MTU) | (IPPROTO_IPV6, IPV6_MTU) => self.path_mtu(id),
            (IPPROTO_TCP, TCP_MAXSEG) => it.mss() as i32,
            (IPPROTO_TCP, TCP_CONGESTION) => {
                return Ok(format!("{:\0<16}", if it.options.uses_reno { "reno" } else { "cubic" }).into());
            }
            (IPPROTO_TCP, TCP_INFO) => return Ok(self.tcp_info(id)),
            _ if number(level, name).is_some() => it.option(level, name),
            _ => return self.unknown_option(level, name),
        };
        Ok(integers(&[value]))
    }

    fn unknown_option<T>(&mut self, level: i32, name: i32) -> Result<T> {
        let name = match (level, name) {
            _ if !(1..=LAST_OPTION).contains(&name) => return Err(Errno::NOPROTOOPT),
            (SOL_SOCKET, SO_BINDTODEVICE) => "SO_BINDTODEVICE",
            (SOL_SOCKET, SO_ATTACH_FILTER) => "SO_ATTACH_FILTER",
            (SOL_SOCKET, SO_PEEK_OFF) => "SO_PEEK_OFF",
            (SOL_SOCKET, SO_ZEROCOPY) => "SO_ZEROCOPY",
            (IPPROTO_IP, IP_ADD_MEMBERSHIP) => "IP_ADD_MEMBERSHIP",
            (IPPROTO_IP, IP_MULTICAST_IF) => "IP_MULTICAST_IF",
            (IPPROTO_IPV6, IPV6_ADD_MEMBERSHIP) => "IPV6_ADD_MEMBERSHIP",
            (IPPROTO_TCP, TCP_INQ) => "TCP_INQ",
            (IPPROTO_TCP, TCP_ULP) => "TCP_ULP",
            _ => &format!("{name} of level {level}"),
        };
        self.refuse(format!("socket option {name}"), Errno::NOPROTOOPT)
    }

    fn path_mtu(&self, id: SocketId) -> i32 {
        let peer = self.get(id).inet.peer.ip();
        let mtu = self.interfaces()[usize::from(!self.is_own(peer))].mtu;
        if peer.is_ipv4() { mtu.min(u16::MAX.into()) } else { mtu }
    }

    /// `struct tcp_info`. Nothing measures round trips or congestion, so those fields have Linux's first values.
    fn tcp_info(&mut self, id: SocketId) -> Vec<u8> {
        let (missing, it) = (self.observe_unacknowledged(id), self.get(id));
        let (mss, flow) = (it.mss() as i32, &it.tcp.flow);
        let [unacked, sacked] = match it.state {
            State::Listening => [it.accept_queue.len(), it.backlog],
            _ => [missing.div_ceil(it.mss()), 0],
        };
        let (rto, ato, snd_ssthresh, snd_cwnd, reordering) = (200_000, 40_000, i32::MAX, 10, 3);
        let window = it.receive_buffer() as i32 / 2;
        [
            vec![it.tcp_state(), 0, 0, flow.keepalives.0 as u8, 0, 0, 0, 0],
            integers(&[rto, ato, mss, mss, unacked as i32, sacked as i32, 0, 0, 0, 0, 0, 0, 0]),
            integers(&[
                self.path_mtu(id),
                window,
                0,
                0,
                snd_ssthresh,
                snd_cwnd,
                mss,
                reordering,
                0,
                window,
                0,
            ]),
            [
                u64::MAX,
                u64::MAX,
                flow.acknowledged,
                flow.received,
                0,
                0,
                0,
                0,
                0,
                0,
                0,
                0,
                flow.sent,
                0,
                0,
                0,
            ]
            .map(u64::to_ne_bytes)
            .concat(),
        ]
        .concat()
    }
}
