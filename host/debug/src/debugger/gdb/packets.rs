//! The packets of gdb's remote protocol on one connection at a time.

use crate::{
    Console,
    debugger::port::{Peer, Port},
};

const INTERRUPT: u8 = 3;

pub struct Connection {
    pub port: Port,
    peer: Option<Peer>,
    has_left: bool,
    received: Vec<u8>,
}

pub fn to_hex(bytes: &[u8]) -> Vec<u8> {
    bytes.iter().flat_map(|it| [it >> 4, it & 15]).map(|it| b"0123456789abcdef"[usize::from(it)]).collect()
}

pub fn from_hex(text: &str) -> Option<Vec<u8>> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect()
}

pub fn xml_text(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;").replace(char::is_control, "?")
}

impl Connection {
    pub fn new(port: Port) -> Connection {
        Connection { port, peer: None, has_left: false, received: Vec::new() }
    }

    fn read(&mut self, waits: bool) {
        let Some((peer, bytes)) = self.port.receive(waits) else { return };
        // A web page can send HTTP to this port. A lone `+` may be the last word of an earlier gdb.
        let first = bytes.iter().find(|it| **it != b'+');
        if self.peer.is_none() && first == Some(&b'$') && !peer.is_closed() {
            self.peer = Some(peer.clone());
        }
        if self.peer.as_ref() == Some(&peer) {
            self.has_left |= bytes.is_empty();
            self.received.extend(bytes);
        } else if first.is_some() {
            peer.close();
        }
    }

    /// Whether gdb has interrupted the running program, or has left.
    pub fn wants_halt(&mut self) -> bool {
        self.read(false);
        self.has_left || self.received.contains(&INTERRUPT)
    }

    /// Waits for a packet. `None` if gdb has left, or after ctrl-c.
    pub fn receive(&mut self, console: Console) -> Option<String> {
        while !self.has_left && !(console.is_interrupted)() {
            let start = self.received.iter().position(|it| *it == b'$').unwrap_or(self.received.len());
            self.received.drain(..start);
            // TCP has checked the bytes, so the checksum is skipped.
            if let Some(end) = self.received.windows(3).position(|it| it[0] == b'#') {
                let packet: Vec<u8> = self.received.drain(..end + 3).collect();
                self.peer.as_ref()?.send(b"+");
                return Some(String::from_utf8_lossy(&packet[1..end]).into_owned());
            }
            self.read(true);
        }
        None
    }

    pub fn send(&self, data: &[u8]) {
        let mut escaped = Vec::new();
        for byte in data {
            match byte {
                b'#' | b'$' | b'}' | b'*' => escaped.extend([b'}', byte ^ 0x20]),
                _ => escaped.push(*byte),
            }
        }
        let checksum = to_hex(&[escaped.iter().fold(0_u8, |sum, it| sum.wrapping_add(*it))]);
        self.peer.iter().for_each(|it| it.send(&[b"$", &escaped[..], b"#", &checksum].concat()));
    }

    pub fn forget_peer(&mut self) {
        self.peer.iter().for_each(Peer::close);
        (self.peer, self.has_left, self.received) = Default::default();
    }
}
