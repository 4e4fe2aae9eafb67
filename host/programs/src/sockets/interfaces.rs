//! The two network interfaces of a machine, and their `ioctl`s.

use std::net::{IpAddr, Ipv4Addr};

use rustix::io::{Errno, Result};
use trial_loader::abi::io::*;

use super::{Sockets, addresses::sockaddr, field, integers};

/// The mask of both networks.
pub const NETMASK: Ipv4Addr = Ipv4Addr::new(255, 0, 0, 0);
pub const QUEUE_LENGTH: i32 = 1000;

pub struct Interface {
    pub index: i32,
    pub name: &'static str,
    pub flags: u16,
    pub mtu: i32,
    pub hardware_type: u16,
    pub hardware_address: [u8; 6],
    pub address: Ipv4Addr,
    pub broadcast: Option<Ipv4Addr>,
}

impl Interface {
    /// A `struct ifreq`.
    fn request(&self, value: &[u8]) -> Vec<u8> {
        let mut request = [format!("{:\0<IFNAMSIZ$}", self.name).as_bytes(), value].concat();
        request.resize(IFREQ_SIZE, 0);
        request
    }
}

impl Sockets {
    pub(super) fn interfaces(&self) -> [Interface; 2] {
        let [a, b, c, d] = self.address.octets();
        [
            Interface {
                index: 1,
                name: "lo",
                flags: IFF_UP | IFF_RUNNING | IFF_LOOPBACK,
                mtu: 65_536,
                hardware_type: ARPHRD_LOOPBACK,
                hardware_address: [0; 6],
                address: Ipv4Addr::LOCALHOST,
                broadcast: None,
            },
            Interface {
                index: 2,
                name: "eth0",
                flags: IFF_UP | IFF_RUNNING | IFF_BROADCAST | IFF_MULTICAST,
                mtu: 1500,
                hardware_type: ARPHRD_ETHER,
                hardware_address: [2, 0, a, b, c, d],
                address: self.address,
                broadcast: Some(self.address | !NETMASK),
            },
        ]
    }

    /// The next hop of the default route: the last host of the network.
    pub(super) fn gateway(&self) -> Ipv4Addr {
        Ipv4Addr::from_bits((self.address | !NETMASK).to_bits() - 1)
    }

    pub(super) fn is_broadcast(&self, ip: IpAddr) -> bool {
        ip == Ipv4Addr::BROADCAST || ip == self.address | !NETMASK
    }

    /// Answers a `struct ifreq`. `SIOCGIFCONF` gets one for each interface.
    pub(super) fn describe_interface(&mut self, request: u32, asked: Vec<u8>) -> Result<Vec<u8>> {
        let address = |ip: Ipv4Addr| sockaddr(AF_INET, (ip, 0).into());
        let mut all = self.interfaces().into_iter();
        let found = match request {
            SIOCGIFCONF => return Ok(all.flat_map(|it| it.request(&address(it.address))).collect()),
            SIOCGIFNAME => all.find(|it| field(&asked, IFNAMSIZ) == Ok(it.index.to_ne_bytes())),
            _ => all.find(|it| asked.split(|it| *it == 0).next() == Some(it.name.as_bytes())),
        };
        let value: &dyn Fn(&Interface) -> Vec<u8> = match request {
            SIOCGIFNAME | SIOCGIFINDEX => &|it| integers(&[it.index]),
            SIOCGIFFLAGS => &|it| it.flags.to_ne_bytes().into(),
            SIOCGIFADDR | SIOCGIFDSTADDR => &|it| address(it.address),
            SIOCGIFBRDADDR => &|it| address(it.broadcast.unwrap_or(Ipv4Addr::UNSPECIFIED)),
            SIOCGIFNETMASK => &|_| address(NETMASK),
            SIOCGIFMETRIC | SIOCGIFMAP => &|_| Vec::new(),
            SIOCGIFMTU => &|it| integers(&[it.mtu]),
            SIOCGIFTXQLEN => &|_| integers(&[QUEUE_LENGTH]),
            SIOCGIFHWADDR => &|it| [&it.hardware_type.to_ne_bytes()[..], &it.hardware_address].concat(),
            // The drivers have no such operations.
            SIOCETHTOOL => return Err(Errno::OPNOTSUPP),
            _ => return self.refuse(format!("ioctl {request:#x} of a socket"), Errno::NOTTY),
        };
        found.map(|it| it.request(&value(&it))).ok_or(Errno::NODEV)
    }
}
