//! One request at a time for each connection; later ones queue.
//!
//! Kafka mutes a connection's channel until the current request is answered, so responses leave in the order
//! of the requests.

use alloc::{boxed::Box, collections::VecDeque};

use super::purgatory::ParkedId;
use crate::{
    flat::FlatMap,
    machine::{Caller, ConnectionId},
    protocol::Request,
};

#[derive(Clone, Debug, Default)]
struct Connection {
    /// Whether a request is in progress or about to begin.
    busy: bool,
    /// The request in progress, if it waits in the purgatory.
    parked: Option<ParkedId>,
    /// Requests that wait for the one in progress.
    queue: VecDeque<(Caller, Box<Request>)>,
}

/// The connections that peers have opened to this broker.
#[derive(Clone, Debug, Default)]
pub struct Connections {
    /// Whether requests may begin.
    serving: bool,
    open: FlatMap<ConnectionId, Connection>,
    /// Connections whose next queued request may begin.
    free: VecDeque<ConnectionId>,
}

impl Connections {
    /// Starts serving, beginning with the requests that are queued already.
    pub fn serve(&mut self) {
        self.serving = true;
        for (id, connection) in &mut self.open {
            if !connection.busy && !connection.queue.is_empty() {
                connection.busy = true;
                self.free.push_back(*id);
            }
        }
    }

    /// Stops serving: no further request begins.
    pub fn stop(&mut self) {
        self.serving = false;
        self.free.clear();
    }

    /// Whether requests may begin.
    pub fn is_serving(&self) -> bool {
        self.serving
    }

    /// A request has arrived. Returns whether it may begin now; if not, hand it to [`wait`](Self::wait).
    pub fn try_begin(&mut self, id: ConnectionId) -> bool {
        let connection = self.open.get_or_insert_with(id, Connection::default);
        let begins = !connection.busy && self.serving;
        connection.busy |= begins;
        begins
    }

    /// Queues a request that may not begin yet.
    pub fn wait(&mut self, caller: Caller, request: Box<Request>) {
        if let Some(connection) = self.open.get_mut(&caller.connection) {
            connection.queue.push_back((caller, request));
        }
    }

    /// The current request is finished, with or without a response. The next one may begin. Returns whether
    /// the connection is still open.
    pub fn finish(&mut self, id: ConnectionId) -> bool {
        let Some(connection) = self.open.get_mut(&id) else { return false };
        connection.parked = None;
        if connection.queue.is_empty() {
            connection.busy = false;
        } else {
            self.free.push_back(id);
        }
        true
    }

    /// Takes the next queued request whose predecessor is finished.
    #[inline]
    pub fn next(&mut self) -> Option<(Caller, Box<Request>)> {
        if !self.serving || self.free.is_empty() {
            return None;
        }
        while let Some(id) = self.free.pop_front() {
            if let Some(next) = self.open.get_mut(&id).and_then(|connection| connection.queue.pop_front()) {
                return Some(next);
            }
        }
        None
    }

    /// Notes that the current request waits in the purgatory.
    pub fn parked(&mut self, id: ConnectionId, parked: ParkedId) {
        if let Some(connection) = self.open.get_mut(&id) {
            connection.parked = Some(parked);
        }
    }

    /// Forgets a closed connection and its queue. Returns the parked request, if there is one.
    pub fn closed(&mut self, id: ConnectionId) -> Option<ParkedId> {
        self.open.remove(&id)?.parked
    }

    /// Whether a request of the connection is in progress or about to begin.
    pub fn is_busy(&self, id: ConnectionId) -> bool {
        self.open.get(&id).is_some_and(|connection| connection.busy)
    }

    /// Whether the connection is open.
    pub fn is_open(&self, id: ConnectionId) -> bool {
        self.open.contains_key(&id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        protocol::metadata::MetadataRequest,
        units::{CorrelationId, NodeId},
    };

    fn caller(connection: u64, correlation: u32) -> Caller {
        Caller {
            node: NodeId::client(1),
            connection: ConnectionId(connection),
            correlation: CorrelationId(correlation),
        }
    }

    fn request() -> Request {
        Request::Metadata(MetadataRequest { topics: None, allow_auto_topic_creation: false })
    }

    /// A request arrives. Returns whether it begins at once.
    fn arrives(connections: &mut Connections, connection: u64, correlation: u32) -> bool {
        let caller = caller(connection, correlation);
        let begins = connections.try_begin(caller.connection);
        if !begins {
            connections.wait(caller, request().into());
        }
        begins
    }

    #[test]
    fn a_connection_has_one_request_in_progress() {
        let mut connections = Connections::default();
        assert!(
            !arrives(&mut connections, 1, 1),
            "a request waits until the previous one of its connection is answered"
        );
        connections.serve();
        assert_eq!(connections.next().map(|(c, _)| c), Some(caller(1, 1)));
        assert!(!arrives(&mut connections, 1, 2));
        assert!(!arrives(&mut connections, 1, 3));
        assert!(arrives(&mut connections, 2, 1), "a request does not wait for another connection");
        assert!(connections.next().is_none());
        connections.finish(ConnectionId(1));
        assert_eq!(connections.next().map(|(c, _)| c), Some(caller(1, 2)));
        assert!(connections.next().is_none());
        connections.finish(ConnectionId(1));
        assert_eq!(connections.next().map(|(c, _)| c), Some(caller(1, 3)));
        connections.finish(ConnectionId(1));
        assert!(arrives(&mut connections, 1, 4));
    }

    #[test]
    fn a_closed_connection_drops_its_queue() {
        let mut connections = Connections::default();
        connections.serve();
        assert!(arrives(&mut connections, 1, 1));
        assert!(!arrives(&mut connections, 1, 2));
        connections.parked(ConnectionId(1), ParkedId(7));
        assert_eq!(connections.closed(ConnectionId(1)), Some(ParkedId(7)));
        connections.finish(ConnectionId(1));
        assert!(connections.next().is_none());
        assert!(!connections.is_open(ConnectionId(1)));
    }
}
