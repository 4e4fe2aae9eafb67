//! The files of `/proc/net`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use trial_loader::{abi::io::*, line::USER};

use super::{Protocol, SocketId, Sockets, State, addresses::octets, interfaces::NETMASK};

const DEVICES: &str = "Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed\n";

/// An address as words in the processor's byte order.
fn hexadecimal(family: i32, ip: IpAddr) -> String {
    octets(family, ip).as_chunks().0.iter().map(|word| format!("{:08X}", u32::from_ne_bytes(*word))).collect()
}

impl Sockets {
    /// The empty name lists the others.
    pub(super) fn table(&self, name: &[u8]) -> Option<String> {
        Some(match name {
            b"" => "dev\nif_inet6\nipv6_route\nroute\ntcp\ntcp6\nudp\nudp6\nunix".into(),
            // The interfaces count no packets.
            b"dev" => {
                DEVICES.to_owned()
                    + &self
                        .interfaces()
                        .map(|it| format!("{:>6}:{}\n", it.name, "       0".repeat(16)))
                        .concat()
            }
            b"if_inet6" => format!("{:032x} 01 80 10 80       lo\n", 1),
            b"ipv6_route" => format!(
                "{:032x} 80 {1:032x} 00 {1:032x} 00000000 00000002 00000000 80200001       lo\n",
                1, 0
            ),
            b"route" => {
                let row = |flags: u8, addresses: [Ipv4Addr; 3]| {
                    let [to, gateway, mask] = addresses.map(|it| hexadecimal(AF_INET, it.into()));
                    format!("eth0\t{to}\t{gateway}\t{flags:04X}\t0\t0\t0\t{mask}\t0\t0\t0")
                };
                let header =
                    "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT";
                let any = Ipv4Addr::UNSPECIFIED;
                let rows = [
                    header.into(),
                    row(3, [any, self.gateway(), any]),
                    row(1, [self.address & NETMASK, any, NETMASK]),
                ];
                rows.map(|it| format!("{it:127}\n")).concat()
            }
            b"tcp" => self.inet_table(Protocol::Tcp, AF_INET),
            b"tcp6" => self.inet_table(Protocol::Tcp, AF_INET6),
            b"udp" => self.inet_table(Protocol::Udp, AF_INET),
            b"udp6" => self.inet_table(Protocol::Udp, AF_INET6),
            b"unix" => {
                let rows =
                    self.find_all(|it| it.protocol == Protocol::Unix).into_iter().map(|id| self.unix_row(id));
                format!(
                    "Num       RefCount Protocol Flags    Type St Inode Path\n{}",
                    rows.collect::<String>()
                )
            }
            _ => return None,
        })
    }

    fn inet_table(&self, protocol: Protocol, family: i32) -> String {
        let is_udp = protocol == Protocol::Udp;
        let remote = if family == AF_INET { "rem_address" } else { "remote_address" };
        let (more, rest) = if is_udp { (" ref pointer drops", "0") } else { ("", "100 0 0 10 0") };
        let mut text = format!(
            "  sl  local_address {remote}   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode{more}\n"
        );
        let listed = self.find_all(|it| {
            (it.protocol, it.family) == (protocol, family)
                && it.inet.is_bound
                && (is_udp || it.state != State::Closed)
        });
        for (nth, id) in listed.into_iter().enumerate() {
            let it = self.get(id);
            let [local, peer] = [it.inet.local, it.inet.peer]
                .map(|it: SocketAddr| format!("{}:{:04X}", hexadecimal(family, it.ip()), it.port()));
            let (state, sent, received) =
                (it.tcp_state(), self.unacknowledged(id), it.queued + it.accept_queue.len());
            text += &format!(
                "{nth:4}: {local} {peer} {state:02X} {sent:08X}:{received:08X} 00:00000000 00000000 "
            );
            text += &format!("{USER:5}        0 {} 1 0000000000000000 {rest}\n", id.0);
        }
        text
    }

    fn unix_row(&self, id: SocketId) -> String {
        let it = self.get(id);
        let name = match String::from_utf8_lossy(&it.unix.name) {
            name if name.starts_with('\0') => name.replace('\0', "@"),
            path => path.replace('\0', ""),
        };
        let (flags, state) = (
            u32::from(it.state == State::Listening) << 16,
            if it.state == State::Established { 3 } else { 1 },
        );
        let row = format!(
            "0000000000000000: 00000002 00000000 {flags:08X} {:04X} {state:02X} {:5} {name}",
            it.kind, id.0
        );
        format!("{}\n", row.trim_end())
    }
}
