//! `NETLINK_ROUTE`: the lists of interfaces, addresses and routes.

use std::net::Ipv6Addr;

use rustix::io::{Errno, Result};
use trial_loader::abi::io::*;

use super::{
    Packet, SocketId, Sockets,
    addresses::family_of,
    field, integers,
    interfaces::{Interface, NETMASK, QUEUE_LENGTH},
};

/// The size of `struct nlmsghdr`.
const HEADER: usize = 16;
const PREFIX: u8 = NETMASK.to_bits().count_ones() as u8;

pub fn sockaddr(port_id: i32) -> Vec<u8> {
    integers(&[AF_NETLINK, port_id, 0])
}

fn parse(sockaddr: &[u8]) -> Result<i32> {
    if family_of(&field::<12>(sockaddr, 0)?)? == AF_NETLINK {
        field(sockaddr, 4).map(i32::from_ne_bytes)
    } else {
        Err(Errno::INVAL)
    }
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = [&(4 + value.len() as u16).to_ne_bytes(), &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

impl Interface {
    fn label(&self, kind: u16) -> Vec<u8> {
        attribute(kind, &[self.name.as_bytes(), &[0]].concat())
    }

    /// `struct ifinfomsg` with its attributes.
    fn link(&self) -> Vec<u8> {
        let (broadcast, state) =
            if self.broadcast.is_some() { (0xff, IF_OPER_UP) } else { (0, IF_OPER_UNKNOWN) };
        [
            [0, self.hardware_type].map(u16::to_ne_bytes).concat(),
            integers(&[self.index, i32::from(self.flags) | IFF_LOWER_UP, 0]),
            self.label(IFLA_IFNAME),
            attribute(IFLA_TXQLEN, &QUEUE_LENGTH.to_ne_bytes()),
            attribute(IFLA_OPERSTATE, &[state]),
            attribute(IFLA_MTU, &self.mtu.to_ne_bytes()),
            attribute(IFLA_ADDRESS, &self.hardware_address),
            attribute(IFLA_BROADCAST, &[broadcast; 6]),
            attribute(IFLA_STATS, &integers(&[0; 24])),
        ]
        .concat()
    }

    /// `struct ifaddrmsg` with its attributes.
    fn ipv4_address(&self) -> Vec<u8> {
        let scope = if self.address.is_loopback() { RT_SCOPE_HOST } else { RT_SCOPE_UNIVERSE };
        [
            vec![AF_INET as u8, PREFIX, IFA_F_PERMANENT, scope],
            integers(&[self.index]),
            attribute(IFA_ADDRESS, &self.address.octets()),
            attribute(IFA_LOCAL, &self.address.octets()),
            self.broadcast.map(|it| attribute(IFA_BROADCAST, &it.octets())).unwrap_or_default(),
            self.label(IFA_LABEL),
        ]
        .concat()
    }

    /// `struct rtmsg` with its attributes.
    fn route(&self, prefix: u8, scope: u8, target: Vec<u8>) -> Vec<u8> {
        [
            vec![AF_INET as u8, prefix, 0, 0, RT_TABLE_MAIN, RTPROT_BOOT, scope, RTN_UNICAST, 0, 0, 0, 0],
            target,
            attribute(RTA_PREFSRC, &self.address.octets()),
            attribute(RTA_OIF, &self.index.to_ne_bytes()),
        ]
        .concat()
    }
}

impl Sockets {
    // Harmless: the groups are ignored, because the interfaces never change.
    pub(super) fn bind_netlink(&mut self, id: SocketId, sockaddr: &[u8]) -> Result<()> {
        let is_free = |port_id: i32| self.all.values().all(|it| it.port_id != port_id);
        self.at(id).port_id = match (self.get(id).port_id, parse(sockaddr)?) {
            (0, 0) if is_free(self.caller) => self.caller,
            (0, 0) => i32::MIN | id.0 as i32,
            (0, asked) if !is_free(asked) => return Err(Errno::ADDRINUSE),
            (bound, asked) if bound == 0 || bound == asked => asked,
            _ => return Err(Errno::INVAL),
        };
        Ok(())
    }

    /// Only root may send to another socket than the kernel's.
    pub(super) fn address_kernel(&mut self, id: SocketId, to: &[u8]) -> Result<()> {
        if !to.is_empty() && parse(to)? != 0 {
            return Err(Errno::PERM);
        }
        self.bind_netlink(id, &sockaddr(self.get(id).port_id))
    }

    pub(super) fn send_netlink(&mut self, id: SocketId, mut bytes: &[u8]) {
        while let Ok([a, b, c, d, e, f, g, h, sequence @ ..]) = field::<12>(bytes, 0)
            && let Some(request) =
                bytes.get(..u32::from_ne_bytes([a, b, c, d]) as usize).filter(|it| it.len() >= HEADER)
        {
            let (kind, flags, port_id) =
                (u16::from_ne_bytes([e, f]), u16::from_ne_bytes([g, h]), self.get(id).port_id);
            let message = |kind: u16, flags: u16, body: &[u8]| {
                let length = ((HEADER + body.len()) as u32).to_ne_bytes();
                [
                    &length[..],
                    &kind.to_ne_bytes(),
                    &flags.to_ne_bytes(),
                    &sequence,
                    &port_id.to_ne_bytes(),
                    body,
                ]
                .concat()
            };
            let status = |error: i32, quoted: &[u8]| {
                message(NLMSG_ERROR, 0, &[&(-error).to_ne_bytes(), quoted].concat())
            };
            let is_dump = flags & NLM_F_DUMP != 0;
            let datagrams = match self.answer(kind, is_dump, &request[HEADER..]) {
                Ok((kind, all)) if is_dump => [
                    all.iter().flat_map(|it| message(kind, NLM_F_MULTI, it)).collect(),
                    message(NLMSG_DONE, NLM_F_MULTI, &[0; 4]),
                ],
                Ok((kind, one)) if flags & NLM_F_ACK != 0 => {
                    [message(kind, 0, &one[0]), status(0, &request[..HEADER])]
                }
                Ok((kind, one)) => [message(kind, 0, &one[0]), Vec::new()],
                Err(error) => [status(error.raw_os_error(), request), Vec::new()],
            };
            for datagram in datagrams.into_iter().filter(|it| !it.is_empty()) {
                if self.get(id).queued > self.get(id).receive_buffer() {
                    self.at(id).error = Some(Errno::NOBUFS);
                    return;
                }
                self.enqueue(id, Packet { bytes: datagram.into(), from: sockaddr(0), ..Packet::default() });
            }
            bytes = bytes.get(request.len().next_multiple_of(4)..).unwrap_or_default();
        }
    }

    /// The type and the bodies of the messages that answer a request.
    fn answer(&mut self, kind: u16, is_dump: bool, body: &[u8]) -> Result<(u16, Vec<Vec<u8>>)> {
        let [lo, eth0] = &self.interfaces();
        let family = body.first().filter(|it| matches!(i32::from(**it), AF_INET | AF_INET6));
        let of_family = |all: &[Vec<u8>]| {
            all.iter().filter(|it| family.is_none_or(|family| it[0] == *family)).cloned().collect()
        };
        match (kind, is_dump) {
            (RTM_GETLINK, true) => Ok((RTM_NEWLINK, vec![lo.link(), eth0.link()])),
            (RTM_GETLINK, false) => {
                let has = |part: Vec<u8>| body.windows(part.len()).any(|it| it == part);
                let is_meant = |it: &&Interface| {
                    field(body, 4) == Ok(it.index.to_ne_bytes()) || has(it.label(IFLA_IFNAME))
                };
                Ok((RTM_NEWLINK, vec![[lo, eth0].into_iter().find(is_meant).ok_or(Errno::NODEV)?.link()]))
            }
            (RTM_GETADDR, true) => {
                let header = vec![AF_INET6 as u8, Ipv6Addr::BITS as u8, IFA_F_PERMANENT, RT_SCOPE_HOST];
                let ipv6 =
                    [header, integers(&[lo.index]), attribute(IFA_ADDRESS, &Ipv6Addr::LOCALHOST.octets())];
                Ok((RTM_NEWADDR, of_family(&[lo.ipv4_address(), eth0.ipv4_address(), ipv6.concat()])))
            }
            (RTM_GETROUTE, true) => {
                let default =
                    eth0.route(0, RT_SCOPE_UNIVERSE, attribute(RTA_GATEWAY, &self.gateway().octets()));
                let own =
                    eth0.route(PREFIX, RT_SCOPE_LINK, attribute(RTA_DST, &(self.address & NETMASK).octets()));
                Ok((RTM_NEWROUTE, of_family(&[default, own])))
            }
            // The types come in fours: new, delete, get and set.
            _ if kind % 4 != RTM_GETLINK % 4 => Err(Errno::PERM),
            _ => self.refuse(format!("netlink request {kind}"), Errno::OPNOTSUPP),
        }
    }
}
