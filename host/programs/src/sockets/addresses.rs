//! IP addresses and ports: which socket may have which, and which socket gets a packet.
//!
//! A v4-mapped address is an IPv4 address here. The only IPv6 address of a machine is `::1`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use rustix::io::{Errno, Result};
use trial_loader::abi::io::*;

use super::{Protocol, Socket, SocketId, Sockets, State, field, mix};

/// `ip_local_port_range`.
const FIRST_PORT: u16 = 32_768;
const PORTS: u16 = 28_232;

/// The addresses of a TCP or UDP socket.
#[derive(Clone, Copy)]
pub struct Inet {
    /// What the program has given to `bind`.
    pub asked: SocketAddr,
    pub local: SocketAddr,
    pub peer: SocketAddr,
    /// Whether it has the port of `local`.
    pub is_bound: bool,
}

impl Inet {
    pub fn unbound(family: i32) -> Inet {
        let any = if family == AF_INET6 {
            (Ipv6Addr::UNSPECIFIED, 0).into()
        } else {
            (Ipv4Addr::UNSPECIFIED, 0).into()
        };
        Inet { asked: any, local: any, peer: any, is_bound: false }
    }
}

impl Default for Inet {
    fn default() -> Inet {
        Inet::unbound(AF_INET)
    }
}

/// A claim to a port.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Binding {
    address: SocketAddr,
    is_dual_stack: bool,
    reuses_address: bool,
    reuses_port: bool,
}

impl Binding {
    fn covers(&self, to: SocketAddr) -> bool {
        let own = self.address;
        let is_wildcard = own.ip().is_unspecified() && (own.is_ipv4() == to.is_ipv4() || self.is_dual_stack);
        own == to || own.port() == to.port() && is_wildcard
    }

    fn excludes(&self, other: &Binding) -> bool {
        let is_shared = self.reuses_address && other.reuses_address || self.reuses_port && other.reuses_port;
        !is_shared && (self.covers(other.address) || other.covers(self.address))
    }
}

pub fn family_of(sockaddr: &[u8]) -> Result<i32> {
    Ok(u16::from_ne_bytes(field(sockaddr, 0)?).into())
}

/// The bytes of an address, for a socket of this family.
pub fn octets(family: i32, ip: IpAddr) -> Vec<u8> {
    match ip {
        IpAddr::V4(ip) if family == AF_INET => ip.octets().into(),
        IpAddr::V4(ip) => ip.to_ipv6_mapped().octets().into(),
        IpAddr::V6(ip) => ip.octets().into(),
    }
}

pub fn sockaddr(family: i32, address: SocketAddr) -> Vec<u8> {
    let (before, after): (&[u8], &[u8]) = if family == AF_INET { (&[], &[0; 8]) } else { (&[0; 4], &[0; 4]) };
    [
        &(family as u16).to_ne_bytes(),
        &address.port().to_be_bytes(),
        before,
        &octets(family, address.ip()),
        after,
    ]
    .concat()
}

fn parse(family: i32, sockaddr: &[u8]) -> Result<SocketAddr> {
    let ip = match family {
        AF_INET => IpAddr::from(field::<4>(&field::<16>(sockaddr, 0)?, 4)?),
        _ => IpAddr::from(field::<16>(sockaddr, 8)?).to_canonical(),
    };
    if family_of(sockaddr)? != family && (family_of(sockaddr)? != AF_UNSPEC || ip != Ipv4Addr::UNSPECIFIED) {
        return Err(Errno::AFNOSUPPORT);
    }
    Ok(SocketAddr::new(ip, u16::from_be_bytes(field(sockaddr, 2)?)))
}

impl Socket {
    pub fn sockaddr(&self, address: SocketAddr) -> Vec<u8> {
        sockaddr(self.family, address)
    }

    pub fn binding(&self, address: SocketAddr) -> Binding {
        Binding {
            address,
            is_dual_stack: address.is_ipv6() && !self.is_on(IPPROTO_IPV6, IPV6_V6ONLY),
            reuses_address: self.is_on(SOL_SOCKET, SO_REUSEADDR) && self.state != State::Listening,
            reuses_port: self.is_on(SOL_SOCKET, SO_REUSEPORT),
        }
    }
}

impl Sockets {
    pub(super) fn is_own(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || ip == self.address
    }

    pub(super) fn bind_inet(&mut self, id: SocketId, sockaddr: &[u8]) -> Result<()> {
        let it = self.get(id);
        let address = parse(it.family, sockaddr)?;
        let ip = address.ip();
        if !(ip.is_unspecified()
            || ip.is_multicast()
            || self.is_own(ip)
            || self.is_broadcast(ip)
            || it.is_on(IPPROTO_IP, IP_FREEBIND))
        {
            return Err(Errno::ADDRNOTAVAIL);
        }
        if it.inet.is_bound
            || it.state != State::Closed
            || ip.is_ipv4() && it.is_on(IPPROTO_IPV6, IPV6_V6ONLY)
        {
            return Err(Errno::INVAL);
        }
        self.claim(id, address)?;
        self.at(id).inet.asked = address;
        if ip.is_ipv6() && !ip.is_unspecified() {
            self.at(id).options.numbers.insert((IPPROTO_IPV6, IPV6_V6ONLY), 1);
        }
        Ok(())
    }

    /// Gives a socket an address. Port 0 is any free port.
    pub(super) fn claim(&mut self, id: SocketId, mut address: SocketAddr) -> Result<()> {
        self.time_wait.retain(|_, until| *until > self.now);
        if address.port() == 0 {
            let mut ports = (1..=PORTS).map(|nth| FIRST_PORT + (self.last_port + nth) % PORTS);
            address.set_port(
                ports.find(|port| self.rivals(id, *port).next().is_none()).ok_or(Errno::ADDRINUSE)?,
            );
            self.last_port = address.port() - FIRST_PORT;
        } else if self.rivals(id, address.port()).any(|it| it.excludes(&self.get(id).binding(address))) {
            return Err(Errno::ADDRINUSE);
        }
        (self.at(id).inet.local, self.at(id).inet.is_bound) = (address, true);
        Ok(())
    }

    pub(super) fn bind_if_unbound(&mut self, id: SocketId) -> Result<()> {
        let inet = self.get(id).inet;
        if inet.is_bound { Ok(()) } else { self.claim(id, inet.asked) }
    }

    /// The other claims to a port.
    fn rivals(&self, id: SocketId, port: u16) -> impl Iterator<Item = Binding> {
        let protocol = self.get(id).protocol;
        let others = self.all.iter().filter(move |it| *it.0 != id).map(|it| it.1);
        let open = others
            .filter(move |it| it.protocol == protocol && it.inet.is_bound && it.inet.local.port() == port);
        let closed =
            self.time_wait.keys().filter(move |it| protocol == Protocol::Tcp && it.address.port() == port);
        open.map(|it| it.binding(it.inet.local)).chain(closed.copied())
    }

    /// The source and the destination of a packet to this address. Binds the socket.
    pub(super) fn route(&mut self, id: SocketId, sockaddr: &[u8]) -> Result<(SocketAddr, SocketAddr)> {
        let it = self.get(id);
        let is_plain_v4 = it.kind == SOCK_DGRAM && family_of(sockaddr)? == AF_INET;
        let mut to = parse(if is_plain_v4 { AF_INET } else { it.family }, sockaddr)?;
        let (own, loopback) = (
            it.inet.asked.ip(),
            if to.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() },
        );
        if to.ip().is_unspecified() {
            to.set_ip(if own.is_unspecified() { loopback } else { own });
        }
        let has_route = match to.ip() {
            ip if it.protocol == Protocol::Tcp && (ip.is_multicast() || self.is_broadcast(ip)) => false,
            IpAddr::V4(_) => !it.is_on(IPPROTO_IPV6, IPV6_V6ONLY),
            IpAddr::V6(ip) => ip.is_loopback() && own.is_ipv6(),
        };
        let source = match own {
            _ if !has_route => return Err(Errno::NETUNREACH),
            _ if self.is_broadcast(to.ip()) && !it.is_on(SOL_SOCKET, SO_BROADCAST) => {
                return Err(Errno::ACCESS);
            }
            own if own.is_loopback() && !self.is_own(to.ip()) => return Err(Errno::INVAL),
            own if self.is_own(own) => own,
            _ if to.ip().is_loopback() => loopback,
            _ => self.address.into(),
        };
        self.bind_if_unbound(id)?;
        Ok((SocketAddr::new(source, self.get(id).inet.local.port()), to))
    }

    /// The listeners or UDP sockets that could take a packet.
    pub(super) fn candidates(&self, protocol: Protocol, from: SocketAddr, to: SocketAddr) -> Vec<SocketId> {
        self.find_all(|it| {
            let is_open = match protocol {
                Protocol::Tcp => it.state == State::Listening,
                _ => it.inet.is_bound && (it.state == State::Closed || it.inet.peer == from),
            };
            it.protocol == protocol && is_open && it.binding(it.inet.local).covers(to)
        })
    }

    /// The most specific of them. Among those with `SO_REUSEPORT` the seed chooses, the same for each source.
    pub(super) fn receiver(&self, protocol: Protocol, from: SocketAddr, to: SocketAddr) -> Option<SocketId> {
        self.candidates(protocol, from, to).into_iter().max_by_key(|id| {
            let it = self.get(*id);
            let hash = it
                .is_on(SOL_SOCKET, SO_REUSEPORT)
                .then(|| mix(it.options.port_salt ^ u64::from(from.port())));
            (it.inet.local == to, it.state == State::Established, it.family == AF_INET, hash)
        })
    }
}
