//! The connections of programs as a pcap file, for Wireshark. The frames are real, and the TCP packets are made around them.

use std::{
    collections::BTreeMap,
    io::{self, Write},
};

use trial_model::time::Instant;
use trial_sim::{
    clock::EPOCH,
    trace::{
        capture::{Captured, Flow, TcpContent},
        world_event::Stop,
    },
};

use super::{Exported, Window};

const MAGIC_OF_NANOSECONDS: u32 = 0xa1b2_3c4d;
const VERSION_2_4: u32 = 0x0004_0002;
const LINKTYPE_RAW: u32 = 101;
const IPPROTO_TCP: u8 = 6;
const FIN: u8 = 1;
const SYN: u8 = 2;
const RST: u8 = 4;
const PSH: u8 = 8;
const ACK: u8 = 16;
/// The most data in a packet.
const MSS: usize = 65_000;
/// The options of a SYN: a no-op, and the largest window scale.
const WINDOW_SCALE: [u8; 4] = [1, 3, 3, 14];

#[derive(Clone, Copy)]
enum Sender {
    Program,
    Broker,
}

struct OpenFlow {
    /// The next sequence number of each [`Sender`].
    next: [u32; 2],
    is_established: bool,
}

struct PcapFile<'a> {
    out: &'a mut dyn Write,
    window: &'a Window,
    open: BTreeMap<Flow, OpenFlow>,
    frames: usize,
}

/// Writes the connections that have an end at a node of the window. Time 0 is 2026-01-01T00:00:00Z, as on the nodes' clocks.
pub fn write_pcap(
    captured: &[(Instant, Captured)],
    window: &Window,
    out: &mut dyn Write,
) -> io::Result<Exported> {
    let header = [MAGIC_OF_NANOSECONDS, VERSION_2_4, 0, 0, u16::MAX.into(), LINKTYPE_RAW];
    out.write_all(header.map(u32::to_le_bytes).as_flattened())?;
    let mut file = PcapFile { out, window, open: BTreeMap::new(), frames: 0 };
    for (at, what) in captured {
        match what {
            Captured::Sent(flow, content) => file.add(*at, flow, Sender::Program, content)?,
            Captured::Received(flow, content) => file.add(*at, flow, Sender::Broker, content)?,
            Captured::Forgotten(flow) => drop(file.open.remove(flow)),
            Captured::Stopped(node, Stop::PowerLoss) => file.open.retain(|flow, _| flow.program != *node),
            Captured::Stopped(node, _) => {
                for flow in file.open.keys().filter(|it| it.program == *node).copied().collect::<Vec<_>>() {
                    file.add(*at, &flow, Sender::Program, &TcpContent::Fin)?;
                }
            }
        }
    }
    Ok(Exported { messages: file.frames, ..Exported::default() })
}

impl PcapFile<'_> {
    fn has(&self, at: Instant, flow: &Flow) -> bool {
        [flow.program, flow.broker].into_iter().any(|node| self.window.has(at, Some(node)))
    }

    fn add(&mut self, at: Instant, flow: &Flow, sender: Sender, content: &TcpContent) -> io::Result<()> {
        match (content, sender) {
            (TcpContent::Syn, Sender::Program) => {
                // A new process may use a port again. Wireshark tells the connections apart by their first numbers.
                let first = flow.connection.wrapping_mul(0x9e37_79b9);
                self.open.insert(*flow, OpenFlow { next: [first, !first], is_established: false });
                self.packet(at, flow, sender, SYN, &[])
            }
            (TcpContent::Syn, Sender::Broker) => {
                self.open.entry(*flow).and_modify(|it| it.is_established = true);
                self.packet(at, flow, sender, SYN | ACK, &[])?;
                self.packet(at, flow, Sender::Program, ACK, &[])
            }
            (TcpContent::Frame(bytes), _) => {
                self.frames += usize::from(self.has(at, flow));
                bytes.chunks(MSS).try_for_each(|data| self.packet(at, flow, sender, PSH | ACK, data))
            }
            (TcpContent::Fin | TcpContent::Reset, _) => {
                // A socket that gives up connecting sends nothing.
                if matches!(sender, Sender::Broker) || self.open.get(flow).is_some_and(|it| it.is_established)
                {
                    self.packet(
                        at,
                        flow,
                        sender,
                        ACK | if *content == TcpContent::Fin { FIN } else { RST },
                        &[],
                    )?;
                }
                self.open.remove(flow);
                Ok(())
            }
        }
    }

    fn packet(&mut self, at: Instant, flow: &Flow, sender: Sender, flags: u8, data: &[u8]) -> io::Result<()> {
        let Some(OpenFlow { next, .. }) = self.open.get_mut(flow) else { return Ok(()) };
        let (own, other) = (sender as usize, 1 - sender as usize);
        let (sequence, acknowledged) = (next[own], if flags & ACK == 0 { 0 } else { next[other] });
        next[own] = sequence.wrapping_add(data.len() as u32 + u32::from(flags & (SYN | FIN) != 0));
        if !self.has(at, flow) {
            return Ok(());
        }
        let ends = [own, other].map(|it| [flow.local, flow.remote][it]);
        let addresses = ends.map(|it| it.ip().octets()).concat();
        let options = if flags & SYN == 0 { &[][..] } else { &WINDOW_SCALE };

        let mut tcp = ends.map(|it| it.port().to_be_bytes()).concat();
        tcp.extend([sequence, acknowledged].map(u32::to_be_bytes).concat());
        // The header's length in words, the flags, the window, the checksum and the urgent pointer.
        tcp.extend([(5 + options.len() as u8 / 4) << 4, flags, 0xff, 0xff, 0, 0, 0, 0]);
        tcp.extend([options, data].concat());
        let sum =
            checksum(&[&addresses[..], &[0, IPPROTO_TCP], &(tcp.len() as u16).to_be_bytes(), &tcp].concat());
        tcp[16..18].copy_from_slice(&sum);

        let length = 20 + tcp.len() as u16;
        // IPv4 without options, with "don't fragment" and a TTL of 64.
        let mut ip =
            [&[0x45, 0][..], &length.to_be_bytes(), &[0, 0, 0x40, 0, 64, IPPROTO_TCP, 0, 0], &addresses]
                .concat();
        let sum = checksum(&ip);
        ip[10..12].copy_from_slice(&sum);

        let seconds = (EPOCH.0 as u64 / 1_000 + at.0 / 1_000_000_000) as u32;
        let record = [seconds, (at.0 % 1_000_000_000) as u32, length.into(), length.into()];
        self.out.write_all(&[record.map(u32::to_le_bytes).concat(), ip, tcp].concat())
    }
}

/// The Internet checksum (RFC 1071).
fn checksum(bytes: &[u8]) -> [u8; 2] {
    let words = bytes.chunks(2).map(|it| u16::from_be_bytes([it[0], it.get(1).copied().unwrap_or(0)]));
    let sum = words.fold(0u16, |sum, word| {
        let (sum, carry) = sum.overflowing_add(word);
        sum + u16::from(carry)
    });
    (!sum).to_be_bytes()
}
