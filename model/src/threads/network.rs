//! The network threads: they read requests and send responses.

use alloc::{collections::VecDeque, vec::Vec};
use core::mem;

use super::{Received, RequestThreads};
use crate::{
    disk::{DiskTag, FileName},
    event::Event,
    machine::{ConnectionId, Effects, Outgoing},
    time::Instant,
};

/// A response on its way to a network thread.
#[derive(Clone, Debug)]
pub(super) struct Response {
    pub connection: ConnectionId,
    pub response: Outgoing,
    pub since: Instant,
}

#[derive(Clone, Debug, Default)]
enum Doing {
    #[default]
    Nothing,
    /// Reads a request until then.
    Reading(Instant, Received),
    /// Waits until the queue has room for a request.
    Blocked(Received),
    /// Sends a response until then.
    Sending(Instant, Response),
}

/// A network thread.
#[derive(Clone, Debug, Default)]
pub(super) struct NetworkThread {
    doing: Doing,
    /// Connections with a request that may be read.
    pub readable: VecDeque<ConnectionId>,
    /// Responses to send. They come before requests.
    pub responses: VecDeque<Response>,
    /// The reads of fetched records that the thread waits for.
    pub copying: Vec<(FileName, DiskTag)>,
}

impl NetworkThread {
    /// When it has read a request or sent a response.
    pub fn until(&self) -> Option<Instant> {
        match self.doing {
            Doing::Reading(until, _) | Doing::Sending(until, _) => Some(until),
            Doing::Nothing | Doing::Blocked(_) => None,
        }
    }
}

impl RequestThreads {
    /// Lets each network thread go on. Returns whether one of them did.
    pub(super) fn run_network(&mut self, now: Instant, effects: &mut Effects) -> bool {
        let mut has_moved = false;
        for nth in 0..self.network.len() {
            loop {
                let has_room = self.queue.len() < self.longest_queue;
                match mem::take(&mut self.network[nth].doing) {
                    Doing::Nothing => match self.next_work(nth, now) {
                        Some(next) => self.network[nth].doing = next,
                        None => break,
                    },
                    Doing::Reading(until, received) if until <= now => {
                        self.network[nth].doing = Doing::Blocked(Received { read: now, ..received });
                    }
                    Doing::Blocked(received) if has_room => self.queue.push_back(received),
                    Doing::Sending(until, response) if until <= now => self.sent(now, response, effects),
                    busy => {
                        self.network[nth].doing = busy;
                        break;
                    }
                }
                has_moved = true;
            }
        }
        has_moved
    }

    /// What an idle network thread does next.
    fn next_work(&mut self, nth: usize, now: Instant) -> Option<Doing> {
        let thread = &mut self.network[nth];
        if !thread.copying.is_empty() {
            return None;
        }
        if let Some(response) = thread.responses.pop_front() {
            let bytes = match &response.response {
                Outgoing::Reply { response, .. } => response.size(),
                _ => 0,
            };
            return Some(Doing::Sending(now + self.costs.network.of(bytes), response));
        }
        while let Some(id) = thread.readable.pop_front() {
            let Some(connection) = self.connections.get_mut(&id) else { continue };
            let Some((caller, request)) = connection.unread.pop_front() else { continue };
            connection.muted = true;
            let until = now + self.costs.network.of(request.size());
            return Some(Doing::Reading(until, Received { caller, request, read: now }));
        }
        None
    }

    /// A response was sent.
    fn sent(&mut self, now: Instant, response: Response, effects: &mut Effects) {
        let Response { connection: id, response, since } = response;
        let Some(connection) = self.connections.get_mut(&id) else { return };
        if let (Some(current), Outgoing::Reply { to, response, .. }) = (connection.current, &response) {
            let (api, of, mut times) = (current.api, *to, current.times);
            times.response_send = self.costs.network.of(response.size());
            times.response_queue = now.since(since).saturating_sub(times.response_send);
            effects.note(Event::RequestDone { api, of, times });
            self.worked.push((id, current.reading + times.local + times.response_send));
        }
        effects.mail.push(response);
        self.unmute(id);
    }
}
