//! UDP and UDP-Lite within the machine. A datagram to another machine is dropped and reported, unless it asks a name server.

use std::net::{IpAddr, SocketAddr};

use rustix::io::{Errno, Result};
use trial_loader::{abi::io::*, line::Control};

use super::{
    Edge, Packet, Protocol, SocketId, Sockets, State,
    addresses::{Inet, family_of, octets},
    field, integers,
    network::as_v4,
    options::{UDPLITE_RECV_CSCOV, UDPLITE_SEND_CSCOV},
    socket::OVERHEAD,
};
use crate::{Refusal, Report};

const DNS_PORT: u16 = 53;

/// What the IP and UDP headers of a datagram say.
#[derive(Clone, Copy)]
struct Header {
    from: SocketAddr,
    to: SocketAddr,
    hop_limit: i32,
    traffic_class: i32,
    /// `UDPLITE_SEND_CSCOV` of the sender.
    coverage: i32,
}

impl Sockets {
    pub(super) fn connect_udp(&mut self, id: SocketId, sockaddr: &[u8]) -> Result<()> {
        let ends = if family_of(sockaddr)? == AF_UNSPEC { None } else { Some(self.route(id, sockaddr)?) };
        let it = self.at(id);
        (it.inet.local, it.inet.peer) = ends.unwrap_or((it.inet.asked, Inet::unbound(it.family).peer));
        it.inet.is_bound = it.inet.local.port() != 0;
        it.state = if ends.is_some() { State::Established } else { State::Closed };
        Ok(())
    }

    pub(super) fn send_udp(
        &mut self,
        id: SocketId,
        bytes: &[u8],
        flags: i32,
        to: &[u8],
        controls: &[Control],
    ) -> Result<()> {
        self.bind_if_unbound(id)?;
        let header @ Header { from, to, .. } = self.header(id, to, controls)?;
        if bytes.len() > if to.is_ipv4() { 65_507 } else { 65_527 } {
            return Err(Errno::MSGSIZE);
        }
        if flags & MSG_MORE != 0 {
            return self.refuse("MSG_MORE on a UDP socket", Errno::OPNOTSUPP);
        }
        self.at(id).take_error()?;
        if self.get(id).is_write_shut {
            return Err(Errno::PIPE);
        }
        let protocol = self.get(id).protocol;
        if let Some(receiver) = self.receiver(protocol, from, to).filter(|_| self.is_own(to.ip())) {
            self.deliver(receiver, header, bytes);
        } else if (protocol, to.port()) == (Protocol::Udp, DNS_PORT)
            && let Some(lookup) = self.name_server.look_up(bytes, self.address)
        {
            if let Some(response) = lookup.response {
                self.deliver(id, Header { from: to, to: from, ..header }, &response);
            }
            self.reports.extend(lookup.unknown.map(|name| Report::Refused(Refusal::Name(name))));
        } else {
            self.reports.push(Report::Refused(Refusal::Datagram(as_v4(to))));
            if self.is_broadcast(to.ip()) {
                self.candidates(protocol, from, to)
                    .into_iter()
                    .for_each(|it| self.deliver(it, header, bytes));
            } else if self.is_own(to.ip()) {
                self.port_unreachable(id, to, bytes);
            }
        }
        Ok(())
    }

    fn header(&mut self, id: SocketId, sockaddr: &[u8], controls: &[Control]) -> Result<Header> {
        let it = self.get(id);
        let (from, to) = match sockaddr {
            [] if it.state == State::Closed => return Err(Errno::DESTADDRREQ),
            [] => (it.inet.local, it.inet.peer),
            _ => Some(self.route(id, sockaddr)?).filter(|it| it.1.port() != 0).ok_or(Errno::INVAL)?,
        };
        let (level, names) = if to.is_ipv4() {
            (IPPROTO_IP, [IP_TTL, IP_TOS])
        } else {
            (IPPROTO_IPV6, [IPV6_UNICAST_HOPS, IPV6_TCLASS])
        };
        let [hop_limit, traffic_class] = names.map(|name| self.get(id).option(level, name));
        let coverage = self.get(id).option(IPPROTO_UDPLITE, UDPLITE_SEND_CSCOV);
        let mut header = Header { from, to, hop_limit, traffic_class, coverage };
        for Control { level, kind, data } in controls {
            let byte = |default| match data[..].try_into().map(i32::from_ne_bytes) {
                Ok(-1) => Ok(default),
                Ok(value @ 0..=255) => Ok(value),
                _ => Err(Errno::INVAL),
            };
            match (*level, *kind) {
                (IPPROTO_IP, IP_TOS) if data.len() == 1 => header.traffic_class = data[0].into(),
                (IPPROTO_IP, IP_TOS) | (IPPROTO_IPV6, IPV6_TCLASS) => {
                    header.traffic_class = byte(traffic_class)?
                }
                (IPPROTO_IP, IP_TTL) | (IPPROTO_IPV6, IPV6_HOPLIMIT) => header.hop_limit = byte(hop_limit)?,
                (IPPROTO_IP, IP_PKTINFO) => header.from.set_ip(field::<4>(data, 4)?.into()),
                (IPPROTO_IPV6, IPV6_PKTINFO) => {
                    header.from.set_ip(IpAddr::from(field::<16>(data, 0)?).to_canonical())
                }
                (IPPROTO_IP | IPPROTO_IPV6 | IPPROTO_UDP, _) => {
                    return self.refuse(format!("control message {kind} of level {level}"), Errno::INVAL);
                }
                _ => {}
            }
        }
        match header.from.ip() {
            ip if ip.is_unspecified() => Ok(Header { from, ..header }),
            ip if self.is_own(ip) && ip.is_ipv4() == to.is_ipv4() => Ok(header),
            _ => Err(Errno::INVAL),
        }
    }

    fn deliver(&mut self, id: SocketId, header: Header, bytes: &[u8]) {
        let (it, ip) = (self.get(id), header.to.ip());
        let is_partial = (1..bytes.len() as i32 + 8).contains(&header.coverage);
        let least = it.options.numbers.get(&(IPPROTO_UDPLITE, UDPLITE_RECV_CSCOV));
        let covers_too_little = is_partial && least.is_some_and(|it| *it == 0 || header.coverage < *it);
        if covers_too_little || it.queued + it.queue.len() * OVERHEAD > it.receive_buffer() {
            return;
        }
        let index = integers(&[self.interfaces()[usize::from(!ip.is_loopback())].index]);
        let mut controls = self.timestamps();
        let mut add = |level, kind, data| controls.push(Control { level, kind, data });
        add(IPPROTO_IPV6, IPV6_PKTINFO, [&octets(AF_INET6, ip)[..], &index].concat());
        if ip.is_ipv4() {
            add(IPPROTO_IP, IP_PKTINFO, [index, octets(AF_INET, ip).repeat(2)].concat());
            add(IPPROTO_IP, IP_TTL, integers(&[header.hop_limit]));
            add(IPPROTO_IP, IP_TOS, vec![header.traffic_class as u8]);
        } else {
            add(IPPROTO_IPV6, IPV6_HOPLIMIT, integers(&[header.hop_limit]));
            add(IPPROTO_IPV6, IPV6_TCLASS, integers(&[header.traffic_class]));
        }
        let from = it.sockaddr(header.from);
        self.enqueue(id, Packet { bytes: bytes.to_vec().into(), from, controls, ..Packet::default() });
    }

    /// The sender receives ICMP's answer.
    fn port_unreachable(&mut self, id: SocketId, to: SocketAddr, bytes: &[u8]) {
        const MOST_ERRORS: usize = 256;
        const MOST_QUOTED: usize = 520;
        let it = self.at(id);
        let (level, kind) =
            if it.family == AF_INET { (IPPROTO_IP, IP_RECVERR) } else { (IPPROTO_IPV6, IPV6_RECVERR) };
        if it.is_on(level, kind) {
            // `struct sock_extended_err`, with the origin, the type and the code of ICMP or ICMPv6.
            let icmp = i32::from_ne_bytes(if to.is_ipv4() { [2, 3, 3, 0] } else { [3, 1, 4, 0] });
            let data = [
                integers(&[Errno::CONNREFUSED.raw_os_error(), icmp, 0, 0]),
                it.sockaddr((to.ip(), 0).into()),
            ]
            .concat();
            let (bytes, controls) =
                (bytes.iter().take(MOST_QUOTED).copied().collect(), vec![Control { level, kind, data }]);
            it.error_queue.push_back(Packet { bytes, from: it.sockaddr(to), controls, ..Packet::default() });
            it.error_queue.truncate(MOST_ERRORS);
        } else if it.inet.peer != to {
            return;
        }
        it.error = Some(Errno::CONNREFUSED);
        self.wake(id, Edge::State);
    }
}
