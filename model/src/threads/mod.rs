//! How a server works through requests: network threads, a queue, and request handlers.
//!
//! As in Kafka (`SocketServer`, `RequestChannel`, `KafkaRequestHandlerPool`), the connections share the
//! `num.network.threads` in turn. A network thread reads one request of a connection, puts it into the queue, and reads
//! the next one only when it has sent the response. While the queue has `queued.max.requests`, the thread waits, and
//! neither reads nor sends. Each of the `num.io.threads` takes requests from the queue. It is free again when its work is
//! done and its data is in the page cache. A request that then waits for other brokers holds no thread.
//!
//! Records that a fetch reads from the disk are copied by the network thread, so that thread waits for the disk.

mod costs;
mod network;
mod waiting;

use alloc::{boxed::Box, collections::VecDeque, vec::Vec};
use core::{mem, time::Duration};

use self::network::{NetworkThread, Response};
pub use self::{
    costs::{Cost, RequestCosts},
    waiting::{FinishedOperation, ThreadKind, awaited},
};
use crate::{
    disk::{DiskRequest, DiskTag, FileName},
    event::RequestTimes,
    flat::FlatMap,
    machine::{Caller, ConnectionId, Effects, Input, Machine, Outgoing},
    protocol::{ApiKey, Request, produce::Acks},
    time::{Instant, Now, earliest},
};

/// More threads of one kind are not simulated. Each connection uses one at most.
const MOST_THREADS: u32 = 4_096;

/// How many threads a server has, and how long its queue may become.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ThreadCounts {
    /// `num.network.threads`.
    pub network: u32,
    /// `num.io.threads`.
    pub handlers: u32,
    /// `queued.max.requests`.
    pub queued: u32,
}

/// A server that can have threads for its requests.
pub(crate) trait Server: Machine {
    /// What its configuration says.
    fn thread_counts(&self) -> ThreadCounts;
    /// Its threads, if it has any.
    fn threads(&self) -> Option<&RequestThreads>;
    /// The place of its threads.
    fn threads_mut(&mut self) -> &mut Option<Box<RequestThreads>>;
    /// Its threads have worked so long on the last request of a connection.
    fn worked(&mut self, connection: ConnectionId, time: Duration);
}

/// Implements [`Server`] for a type with the fields `config` and `threads`. `$worked` takes the time of each request.
macro_rules! has_threads {
    ($server:ty) => {
        has_threads!($server, |_, _, _| {});
    };
    ($server:ty, $worked:expr) => {
        impl $crate::threads::Server for $server {
            fn worked(&mut self, connection: $crate::machine::ConnectionId, time: core::time::Duration) {
                $worked(self, connection, time);
            }

            fn thread_counts(&self) -> $crate::threads::ThreadCounts {
                $crate::threads::ThreadCounts {
                    network: self.config.num_network_threads,
                    handlers: self.config.num_io_threads,
                    queued: self.config.queued_max_requests,
                }
            }

            fn threads(&self) -> Option<&RequestThreads> {
                self.threads.as_deref()
            }

            fn threads_mut(&mut self) -> &mut Option<Box<RequestThreads>> {
                &mut self.threads
            }
        }
    };
}

pub(crate) use has_threads;

/// Gives threads to a server.
pub(crate) fn give(server: &mut impl Server, costs: RequestCosts) {
    let threads = RequestThreads::new(server.thread_counts(), costs);
    *server.threads_mut() = Some(Box::new(threads));
}

/// A step of a server, with its threads.
#[inline]
pub(crate) fn step<S: Server>(server: &mut S, now: Now, input: Input, effects: &mut Effects) {
    let Some(mut threads) = server.threads_mut().take() else { return server.step(now, input, effects) };
    threads.step(now, input, effects, &mut |input, effects| server.step(now, input, effects));
    threads.worked.drain(..).for_each(|(connection, time)| server.worked(connection, time));
    *server.threads_mut() = Some(threads);
}

/// When a server or one of its threads has something to do.
#[inline]
pub(crate) fn deadline<S: Server>(server: &S) -> Option<Instant> {
    earliest(server.deadline(), server.threads().and_then(RequestThreads::deadline))
}

/// A request on its way through the server.
#[derive(Clone, Debug)]
struct Received {
    caller: Caller,
    request: Box<Request>,
    /// When it was read.
    read: Instant,
}

/// The request of a connection that is being worked on.
#[derive(Clone, Copy, Debug)]
struct Current {
    api: ApiKey,
    times: RequestTimes,
    /// When a request handler was done with it. Until then, when the last part of the work began.
    handled: Instant,
    /// How long a network thread has read it.
    reading: Duration,
}

#[derive(Clone, Debug, Default)]
struct Connection {
    /// The index of its network thread.
    thread: usize,
    /// The requests that are not read yet.
    unread: VecDeque<(Caller, Box<Request>)>,
    /// Whether a request is between the network thread and its response. Until then no other is read.
    muted: bool,
    /// Whether the server throttles the connection. No request is read then, either.
    throttled: bool,
    /// The request, once a handler has begun with it.
    current: Option<Current>,
    /// Whether the peer has closed the connection while its request waited.
    closed: bool,
}

/// What a request handler does.
#[derive(Clone, Debug, Default)]
enum Handler {
    #[default]
    Idle,
    /// Works on a request until then.
    Working(Instant, Received),
    /// Waits until these operations are done. If the request gets no response, its connection is muted until then.
    Writing { connection: ConnectionId, files: Vec<(FileName, DiskTag)>, is_answered: bool },
}

/// The threads of a server, and the requests and responses that wait for them.
#[derive(Clone, Debug)]
pub(crate) struct RequestThreads {
    costs: RequestCosts,
    longest_queue: usize,
    network: Vec<NetworkThread>,
    handlers: Vec<Handler>,
    queue: VecDeque<Received>,
    connections: FlatMap<ConnectionId, Connection>,
    /// How many connections there have been.
    accepted: usize,
    /// The time of all threads for each request that was answered in this step.
    worked: Vec<(ConnectionId, Duration)>,
}

impl RequestThreads {
    pub fn new(counts: ThreadCounts, costs: RequestCosts) -> RequestThreads {
        RequestThreads {
            costs,
            longest_queue: counts.queued.max(1) as usize,
            network: (0..counts.network.clamp(1, MOST_THREADS)).map(|_| NetworkThread::default()).collect(),
            handlers: (0..counts.handlers.clamp(1, MOST_THREADS)).map(|_| Handler::Idle).collect(),
            queue: VecDeque::new(),
            connections: FlatMap::new(),
            accepted: 0,
            worked: Vec::new(),
        }
    }

    /// When a thread has finished what it does.
    pub fn deadline(&self) -> Option<Instant> {
        let network = self.network.iter().filter_map(NetworkThread::until).min();
        let working = self.handlers.iter().filter_map(|handler| match handler {
            Handler::Working(until, _) => Some(*until),
            _ => None,
        });
        earliest(network, working.min())
    }

    /// Whether the server has got every request that may begin, and every response is sent.
    pub fn are_idle(&self) -> bool {
        let are_free = self.handlers.iter().all(|handler| matches!(handler, Handler::Idle));
        let are_read = self.connections.values().all(|it| it.muted || it.unread.is_empty());
        are_free && are_read && self.queue.is_empty() && self.deadline().is_none()
    }

    /// Takes an input of the server. `work` is the server without threads: it gets a request when a handler has worked on
    /// it, and everything else at once.
    pub fn step(
        &mut self,
        now: Now,
        input: Input,
        effects: &mut Effects,
        work: &mut dyn FnMut(Input, &mut Effects),
    ) {
        match input {
            Input::Request { from, connection, correlation, request } => {
                self.arrives(Caller { node: from, connection, correlation }, request);
            }
            Input::Closed { connection } => {
                self.closes(connection);
                self.pass(now.monotonic, input, effects, work);
            }
            Input::Disk(ref reply) => {
                let (finished, asked) = (FinishedOperation::of(reply), effects.disk.len());
                self.pass(now.monotonic, input, effects, work);
                self.disk_is_done(now.monotonic, finished, &effects.disk[asked..]);
            }
            other => drop(self.pass(now.monotonic, other, effects, work)),
        }
        while self.run_network(now.monotonic, effects) | self.run_handlers(now.monotonic, effects, work) {}
    }

    fn arrives(&mut self, caller: Caller, request: Box<Request>) {
        let (accepted, threads) = (&mut self.accepted, self.network.len());
        let connection = self.connections.get_or_insert_with(caller.connection, || {
            *accepted += 1;
            Connection { thread: (*accepted - 1) % threads, ..Connection::default() }
        });
        connection.unread.push_back((caller, request));
        if !connection.muted && !connection.throttled && connection.unread.len() == 1 {
            self.network[connection.thread].readable.push_back(caller.connection);
        }
    }

    /// The peer has closed a connection. A request that was read is carried out nevertheless.
    fn closes(&mut self, id: ConnectionId) {
        match self.connections.get_mut(&id) {
            Some(connection) if connection.muted && connection.current.is_none() => {
                connection.closed = true;
                connection.unread.clear();
            }
            _ => {
                self.connections.remove(&id);
            }
        }
    }

    /// The server has got the result of an operation, and asks for `next`.
    fn disk_is_done(&mut self, now: Instant, finished: FinishedOperation, next: &[DiskRequest]) {
        self.network.iter_mut().for_each(|thread| finished.update(&mut thread.copying, next));
        for nth in 0..self.handlers.len() {
            let Handler::Writing { connection, files, is_answered } = &mut self.handlers[nth] else {
                continue;
            };
            finished.update(files, next);
            if !files.is_empty() {
                continue;
            }
            if let Some(current) = self.connections.get_mut(connection).and_then(|it| it.current.as_mut()) {
                current.times.local += now.since(current.handled);
                (current.handled, current.times.remote) = (now, core::time::Duration::ZERO);
            }
            let unanswered = (!*is_answered).then_some(*connection);
            self.handlers[nth] = Handler::Idle;
            unanswered.into_iter().for_each(|id| self.unmute(id));
        }
    }

    /// Lets the server work, and keeps its responses for the network threads. Returns what it asks of the disk.
    fn pass(
        &mut self,
        now: Instant,
        input: Input,
        effects: &mut Effects,
        work: &mut dyn FnMut(Input, &mut Effects),
    ) -> Vec<(FileName, DiskTag)> {
        let (mail, disk) = (effects.mail.len(), effects.disk.len());
        work(input, effects);
        for outgoing in effects.mail.split_off(mail) {
            match outgoing {
                Outgoing::Reply { connection, .. } => self.answers(now, connection, outgoing),
                Outgoing::Close { connection } => {
                    self.connections.remove(&connection);
                    effects.mail.push(outgoing);
                }
                Outgoing::Mute { connection, muted } => self.throttle(connection, muted),
                other => effects.mail.push(other),
            }
        }
        awaited(&effects.disk[disk..])
    }

    /// The server has answered the request of a connection.
    fn answers(&mut self, now: Instant, id: ConnectionId, response: Outgoing) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        if let Some(current) = &mut connection.current {
            current.times.remote = now.since(current.handled);
        }
        self.network[connection.thread].responses.push_back(Response {
            connection: id,
            response,
            since: now,
        });
    }

    /// Lets each request handler go on. Returns whether one of them did.
    fn run_handlers(
        &mut self,
        now: Instant,
        effects: &mut Effects,
        work: &mut dyn FnMut(Input, &mut Effects),
    ) -> bool {
        let mut has_moved = false;
        for nth in 0..self.handlers.len() {
            loop {
                self.handlers[nth] = match &self.handlers[nth] {
                    Handler::Idle => {
                        let Some(next) = self.queue.pop_front() else { break };
                        let cost = self.costs.handling(next.request.api(), next.request.size());
                        if let Some(connection) = self.connections.get_mut(&next.caller.connection) {
                            let times = RequestTimes {
                                request_queue: now.since(next.read),
                                local: cost,
                                ..RequestTimes::default()
                            };
                            let handled = now + cost;
                            let (api, reading) =
                                (next.request.api(), self.costs.network.of(next.request.size()));
                            connection.current = Some(Current { api, times, handled, reading });
                        }
                        Handler::Working(now + cost, next)
                    }
                    Handler::Working(until, _) if *until <= now => {
                        let Handler::Working(_, request) = mem::take(&mut self.handlers[nth]) else { break };
                        self.serve(now, request, effects, work)
                    }
                    Handler::Working(..) | Handler::Writing { .. } => break,
                };
                has_moved = true;
            }
        }
        has_moved
    }

    /// A handler has worked on a request: the server carries it out. Returns what the handler does next.
    fn serve(
        &mut self,
        now: Instant,
        received: Received,
        effects: &mut Effects,
        work: &mut dyn FnMut(Input, &mut Effects),
    ) -> Handler {
        let Received { caller: Caller { node: from, connection: id, correlation }, request, .. } = received;
        let api = request.api();
        let is_answered = !matches!(&*request, Request::Produce(it) if it.acks == Acks::None);
        let is_closed = self.connections.get(&id).is_none_or(|connection| connection.closed);
        let input = Input::Request { from, connection: id, correlation, request };
        let files = self.pass(now, input, effects, work);
        let waits = ThreadKind::that_waits_for_disk(api).filter(|_| !files.is_empty());
        if is_closed {
            self.pass(now, Input::Closed { connection: id }, effects, work);
            self.connections.remove(&id);
        } else if !is_answered && waits.is_none() {
            self.unmute(id);
        }
        match waits {
            None => Handler::Idle,
            Some(ThreadKind::Network) => {
                if let Some(connection) = self.connections.get(&id) {
                    self.network[connection.thread].copying.extend(files);
                }
                Handler::Idle
            }
            Some(ThreadKind::Handler) => Handler::Writing { connection: id, files, is_answered },
        }
    }

    /// The request of a connection is answered. The next one may be read.
    fn unmute(&mut self, id: ConnectionId) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        (connection.muted, connection.current) = (false, None);
        if !connection.throttled && !connection.unread.is_empty() {
            self.network[connection.thread].readable.push_back(id);
        }
    }

    /// The server begins or ends to throttle a connection.
    fn throttle(&mut self, id: ConnectionId, throttled: bool) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.throttled = throttled;
        let readable = &mut self.network[connection.thread].readable;
        readable.retain(|other| *other != id);
        if !throttled && !connection.muted && !connection.unread.is_empty() {
            readable.push_back(id);
        }
    }
}

#[cfg(test)]
mod tests;
