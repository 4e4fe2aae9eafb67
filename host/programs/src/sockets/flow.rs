//! The bytes of a TCP connection: buffers, acknowledgements, keepalive and `TCP_USER_TIMEOUT`.
//!
//! Bytes go to the peer at once. Those beyond its receive buffer wait there unseen, and count against the sender's buffer.
//! A sender asks another machine for an acknowledgement only when it needs one.

use std::collections::VecDeque;

use rustix::io::{Errno, Result};
use trial_loader::abi::io::*;

use super::{Edge, Ending, Packet, Protocol, SECOND, Socket, SocketId, Sockets, State};
use crate::Report;

/// Linux takes so many bytes as one packet. It may end a non-blocking write after each.
const LARGEST_PACKET: usize = 1 << 16;
/// The last number of `tcp_wmem`.
const LARGEST_SEND_BUFFER: usize = 4 << 20;
/// One of so many reads and writes is short, of those that can be.
const SHORT_ONE_IN: usize = 8;
/// The time between two segments that do not arrive together.
const SEGMENT_GAP: u64 = 50_000;

#[derive(Default)]
pub struct Flow {
    /// The send buffer without `SO_SNDBUF`. It grows with use.
    pub tuned_buffer: Option<usize>,
    pub sent: u64,
    pub acknowledged: u64,
    /// Whether acknowledgements come from the machine's caller.
    pub expects_acks: bool,
    /// `sent` at the last request for an acknowledgement.
    probed: u64,
    /// Whether the program has looked at the unacknowledged bytes.
    is_observed: bool,
    /// Whether the socket gets an edge when it is writable again.
    lacked_space: bool,
    /// Since when an acknowledgement is missing.
    pub stalled_since: Option<u64>,
    /// Since when the peer is silent.
    pub silent_since: Option<u64>,
    /// How many keepalive probes have no answer, and when the last one was sent.
    pub keepalives: (u64, u64),

    /// How many bytes have entered the receive buffer.
    pub received: u64,
    /// What has not.
    pub late: VecDeque<Packet>,
    late_bytes: usize,
    /// Whether a FIN follows `late`.
    pub has_late_fin: bool,
    /// When `late` arrives, if the seed has delayed it. 0 until the time is known.
    pub delayed_until: Option<u64>,
    /// The peer waits for acknowledgements up to here.
    pub owed: u64,
}

impl Flow {
    /// With the send buffers that Linux gives a new connection.
    pub fn new(is_remote: bool) -> Flow {
        Flow { tuned_buffer: Some(if is_remote { 87_040 } else { 2_626_560 }), ..Flow::default() }
    }
}

impl Socket {
    /// The maximum segment size.
    pub fn mss(&self) -> usize {
        let of_path = if self.tcp.is_remote { 1448 } else { 32_768 };
        match self.option(IPPROTO_TCP, TCP_MAXSEG) as usize {
            0 if self.state != State::Established => 536,
            0 => of_path,
            asked => asked.min(of_path),
        }
    }

    fn user_timeout(&self) -> Option<u64> {
        Some(self.option(IPPROTO_TCP, TCP_USER_TIMEOUT) as u64 * 1_000_000).filter(|it| *it > 0)
    }

    fn keeps_alive(&self) -> bool {
        self.tcp.flow.expects_acks && self.is_on(SOL_SOCKET, SO_KEEPALIVE)
    }
}

/// Sending.
impl Sockets {
    pub(super) fn unacknowledged(&self, id: SocketId) -> usize {
        let flow = &self.get(id).tcp.flow;
        (flow.sent - flow.acknowledged) as usize
    }

    pub(super) fn observe_unacknowledged(&mut self, id: SocketId) -> usize {
        self.at(id).tcp.flow.is_observed = true;
        self.probe(id);
        self.unacknowledged(id)
    }

    /// How much can be sent without a change that a process could see.
    pub(super) fn room_without_asking(&self, id: SocketId) -> usize {
        let it = self.get(id);
        let is_unseen = |twin| {
            let is_elsewhere = self.viewers(twin).iter().all(|process| !it.holders.contains(process));
            it.protocol == Protocol::Tcp && (is_elsewhere || !self.get(twin).tcp.flow.late.is_empty())
        };
        if !self.twin(id).map_or(it.tcp.is_remote, is_unseen)
            || it.tcp.is_peer_closed
            || it.options.linger().is_some()
        {
            return 0;
        }
        (it.send_buffer() * 2 / 3).saturating_sub(self.unacknowledged(id)).min(LARGEST_PACKET)
    }

    pub(super) fn send_tcp(&mut self, id: SocketId, mut bytes: Vec<u8>, flags: i32) -> Result<usize> {
        self.at(id).take_error()?;
        let it = self.get(id);
        let room = it.send_buffer().saturating_sub(self.unacknowledged(id));
        match it.state {
            _ if flags & MSG_FASTOPEN != 0 => return self.refuse("MSG_FASTOPEN", Errno::OPNOTSUPP),
            State::Connecting => return Err(Errno::AGAIN),
            State::Closed | State::Listening => return Err(Errno::PIPE),
            _ if it.is_write_shut => return Err(Errno::PIPE),
            _ if flags & MSG_OOB != 0 && it.tcp.is_remote => {
                return self.refuse("MSG_OOB to another machine", Errno::OPNOTSUPP);
            }
            _ if bytes.is_empty() => return Ok(0),
            _ if room == 0 => return Err(Errno::AGAIN),
            State::Established => {}
        }
        let mut length = bytes.len().min(room.next_multiple_of(it.mss()));
        if flags & MSG_DONTWAIT != 0 && length > LARGEST_PACKET && self.draw(SHORT_ONE_IN) == 0 {
            length = LARGEST_PACKET + self.draw(length - LARGEST_PACKET);
        }
        let flow = &mut self.at(id).tcp.flow;
        flow.lacked_space |= length < bytes.len();
        flow.sent += length as u64;
        bytes.truncate(length);
        match self.twin(id) {
            _ if self.get(id).tcp.is_peer_closed => self.end(id, Ending::Reset),
            Some(twin) => {
                let urgent = bytes.pop_if(|_| flags & MSG_OOB != 0);
                self.arrive(twin, bytes, false);
                self.arrive(twin, urgent.into_iter().collect(), true);
            }
            None => self.transmit(id, bytes),
        }
        self.check_space(id);
        self.rearm(id);
        Ok(length)
    }

    fn transmit(&mut self, id: SocketId, mut bytes: Vec<u8>) {
        let is_apart = self.draw(SHORT_ONE_IN) == 0;
        match self.reports.last_mut() {
            Some(Report::Sent(last, before)) if *last == id && !is_apart => before.append(&mut bytes),
            _ => self.reports.push(Report::Sent(id, bytes)),
        }
        let flow = &mut self.at(id).tcp.flow;
        if !flow.expects_acks {
            flow.acknowledged = flow.sent;
        }
        self.probe(id);
    }

    /// Asks for an acknowledgement, if one is needed and none is under way.
    fn probe(&mut self, id: SocketId) {
        let (missing, it) = (self.unacknowledged(id), self.at(id));
        let needs_each =
            it.tcp.flow.is_observed || it.user_timeout().is_some() || it.options.linger().is_some();
        let is_needed = missing > if needs_each { 0 } else { it.send_buffer() / 3 };
        let Flow { expects_acks, probed, acknowledged, sent, .. } = it.tcp.flow;
        if is_needed && expects_acks && probed <= acknowledged {
            it.tcp.flow.probed = sent;
            self.reports.push(Report::WantsAck(id, sent));
        }
    }

    pub(super) fn take_ack(&mut self, id: SocketId, up_to: u64) {
        let it = self.at(id);
        let (lingers, flow) = (it.options.linger().is_some(), &mut it.tcp.flow);
        if up_to <= flow.acknowledged || up_to > flow.sent {
            return;
        }
        if flow.lacked_space && flow.expects_acks && up_to >= flow.probed {
            flow.tuned_buffer = flow.tuned_buffer.map(|size| (2 * size).min(LARGEST_SEND_BUFFER));
        }
        (flow.acknowledged, flow.stalled_since) = (up_to, None);
        flow.lacked_space |= lingers && up_to == flow.sent;
        self.check_space(id);
        self.rearm(id);
    }

    pub(super) fn check_space(&mut self, id: SocketId) {
        let is_writable = self.is_writable(id);
        if std::mem::replace(&mut self.at(id).tcp.flow.lacked_space, !is_writable) && is_writable {
            self.wake(id, Edge::Output);
        } else {
            self.changed(id);
        }
    }
}

/// Receiving.
impl Sockets {
    pub(super) fn arrive(&mut self, id: SocketId, bytes: Vec<u8>, is_urgent: bool) {
        let it = self.at(id);
        if bytes.is_empty() || it.state != State::Established {
            return;
        }
        if it.is_read_shut && it.is_write_shut {
            return self.abort(id, Errno::CONNRESET);
        }
        let (mss, flow) = (it.mss(), &mut it.tcp.flow);
        let gaps = if flow.late.is_empty() { (bytes.len() - 1) / mss } else { 0 };
        flow.late_bytes += bytes.len();
        match flow.late.back_mut().filter(|last| !last.is_urgent && !is_urgent) {
            Some(last) => last.bytes.extend(bytes),
            None => flow.late.push_back(Packet { bytes: bytes.into(), is_urgent, ..Packet::default() }),
        }
        if gaps == 0 || self.draw(SHORT_ONE_IN) != 0 {
            return self.admit(id, usize::MAX);
        }
        let first = mss * (1 + self.draw(gaps));
        self.admit(id, first);
        self.at(id).tcp.flow.delayed_until = Some(0);
        self.timers.insert(id, 0);
    }

    /// Moves at most `most` late bytes into the receive buffer, and then the FIN.
    pub(super) fn admit(&mut self, id: SocketId, most: usize) {
        let it = self.get(id);
        if it.tcp.flow.delayed_until.is_some() {
            return;
        }
        let (before, window) = (it.tcp.flow.received, it.receive_buffer().max(it.low_water_mark()));
        let mut left = window.saturating_sub(it.queued).min(most);
        // A window opens in large steps.
        if left < (window / 2).min(it.tcp.flow.late_bytes).min(most)
            && it.queued >= it.low_water_mark()
            && it.tcp.flow.owed > before
        {
            return;
        }
        while left > 0
            && let Some(mut packet) = self.at(id).tcp.flow.late.pop_front()
        {
            let flow = &mut self.at(id).tcp.flow;
            if packet.bytes.len() > left {
                let first = Packet { bytes: packet.take(left).into(), ..Packet::default() };
                flow.late.push_front(std::mem::replace(&mut packet, first));
            }
            left -= packet.bytes.len();
            flow.late_bytes -= packet.bytes.len();
            flow.received += packet.bytes.len() as u64;
            self.enqueue(id, packet);
        }
        let Flow { received, owed, .. } = self.get(id).tcp.flow;
        match self.twin(id) {
            Some(twin) => self.take_ack(twin, received),
            None if before < received.min(owed) => self.reports.push(Report::Acknowledges(id, received)),
            None => {}
        }
        self.changed(id);
        let flow = &mut self.at(id).tcp.flow;
        if flow.late.is_empty() && std::mem::take(&mut flow.has_late_fin) {
            self.receive_fin(id);
        }
    }

    pub(super) fn end_delay(&mut self, id: SocketId) {
        self.at(id).tcp.flow.delayed_until = None;
        self.admit(id, usize::MAX);
    }
}

/// Timers.
impl Sockets {
    /// When `advance` must be called next.
    pub(crate) fn due(&self) -> Option<u64> {
        self.timers.values().min().copied()
    }

    pub(crate) fn advance(&mut self, now: u64) {
        self.now = now;
        let due: Vec<_> = self.timers.extract_if(.., |_, due| *due <= now).collect();
        for (id, _) in due {
            match self.get(id).state {
                State::Connecting if !self.get(id).tcp.is_remote => self.send_syn(id),
                State::Established => {
                    self.probe(id);
                    let next = [self.check_delay(id), self.check_user_timeout(id), self.check_keepalive(id)];
                    self.timers.extend(next.into_iter().flatten().min().map(|due| (id, due)));
                }
                _ => {}
            }
        }
    }

    /// Sets the timers of a socket anew, as soon as the time is known.
    pub(super) fn rearm(&mut self, id: SocketId) {
        let it = self.get(id);
        let is_stalled =
            it.user_timeout().is_some() && it.tcp.flow.stalled_since.is_none() && self.unacknowledged(id) > 0;
        if is_stalled || it.keeps_alive() && it.tcp.flow.silent_since.is_none() {
            self.timers.insert(id, 0);
        }
    }

    fn check_delay(&mut self, id: SocketId) -> Option<u64> {
        match self.get(id).tcp.flow.delayed_until? {
            0 => self.at(id).tcp.flow.delayed_until = Some(self.now + SEGMENT_GAP),
            until if until <= self.now => self.end_delay(id),
            _ => {}
        }
        self.get(id).tcp.flow.delayed_until
    }

    fn check_user_timeout(&mut self, id: SocketId) -> Option<u64> {
        let (now, timeout) = (self.now, self.get(id).user_timeout().filter(|_| self.unacknowledged(id) > 0)?);
        let deadline = *self.at(id).tcp.flow.stalled_since.get_or_insert(now) + timeout;
        if deadline <= now {
            self.abort(id, Errno::TIMEDOUT);
        }
        Some(deadline)
    }

    fn check_keepalive(&mut self, id: SocketId) -> Option<u64> {
        let (now, it) = (self.now, Some(self.at(id)).filter(|it| it.keeps_alive())?);
        let [idle, interval, count] =
            [TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT].map(|name| it.option(IPPROTO_TCP, name) as u64);
        let (since, (probes, last)) = (*it.tcp.flow.silent_since.get_or_insert(now), it.tcp.flow.keepalives);
        let due = if probes == 0 { since + idle * SECOND } else { last + interval * SECOND };
        if now < due {
            return Some(due);
        }
        if it.user_timeout().map_or(probes >= count, |timeout| probes > 0 && now >= since + timeout) {
            self.abort(id, Errno::TIMEDOUT);
            return None;
        }
        it.tcp.flow.keepalives = (probes + 1, now);
        self.reports.push(Report::KeepsAlive(id));
        Some(now + interval * SECOND)
    }
}
