//! The requests that a server has taken and not answered. The messages show them, not the server's own tables.

use std::{collections::VecDeque, time::Duration};

use trial_model::{
    machine::ConnectionId,
    protocol::{ApiKey, Request, produce::Acks},
    units::{CorrelationId, NodeId},
};

use super::state::Lookup;

/// A request without a response.
pub struct OpenRequest {
    /// The node that asks.
    pub from: NodeId,
    /// The id that the response must repeat.
    pub correlation: CorrelationId,
    /// The API.
    pub api: ApiKey,
    /// What is kept of it.
    pub content: Content,
    /// Whether another request that may change something has lost its connection meanwhile. For OffsetDelete, a
    /// JoinGroup that was answered counts, too: that response does not wait for earlier writes.
    pub has_lost_rival: bool,
}

/// What is kept of a request. Most are Produce and Fetch, and a copy of each would slow the simulation down.
pub enum Content {
    /// A Fetch with its `max.wait.ms`.
    Fetch(Duration),
    /// A Produce with its timeout, and whether it belongs to a transaction.
    Produce(Duration, bool),
    /// Any other, without the wrapping of a forwarded one.
    Whole(Box<Request>),
}

impl OpenRequest {
    /// The request, unless it is a Produce or a Fetch.
    pub fn request(&self) -> Option<&Request> {
        if let Content::Whole(request) = &self.content { Some(request) } else { None }
    }
}

#[derive(Default)]
struct Connection {
    open: VecDeque<OpenRequest>,
    is_muted: bool,
}

/// The open requests of one process.
#[derive(Default)]
pub struct OpenRequests(Lookup<ConnectionId, Connection>);

impl OpenRequests {
    #[inline]
    pub(super) fn arrived(
        &mut self,
        from: NodeId,
        connection: ConnectionId,
        correlation: CorrelationId,
        request: &Request,
    ) {
        let content = match request {
            // These need no response, or get it when something happens.
            Request::Produce(it) if it.acks == Acks::None => return,
            Request::ZooKeeper(_) | Request::Zab(_) | Request::Authenticate(_) => return,
            Request::Produce(it) => Content::Produce(it.timeout, it.transaction.is_some()),
            Request::Fetch(it) => Content::Fetch(it.max_wait),
            Request::Forwarded(it) => Content::Whole(Box::new(it.request.clone())),
            other => Content::Whole(Box::new(other.clone())),
        };
        let open = OpenRequest { from, correlation, api: request.api(), content, has_lost_rival: false };
        self.0.entry(connection).or_default().open.push_back(open);
    }

    #[inline]
    pub(super) fn answered(
        &mut self,
        connection: ConnectionId,
        correlation: CorrelationId,
    ) -> Option<OpenRequest> {
        let open = &mut self.0.get_mut(&connection)?.open;
        let done = open.remove(open.iter().position(|it| it.correlation == correlation)?)?;
        if done.api == ApiKey::JoinGroup {
            let waiting = self.0.values_mut().flat_map(|it| &mut it.open);
            waiting.filter(|it| it.api == ApiKey::OffsetDelete).for_each(|it| it.has_lost_rival = true);
        }
        Some(done)
    }

    pub(super) fn closed(&mut self, connection: ConnectionId) {
        if self.0.remove(&connection).is_some_and(|it| it.open.iter().any(|it| it.request().is_some())) {
            self.0.values_mut().flat_map(|it| &mut it.open).for_each(|it| it.has_lost_rival = true);
        }
    }

    pub(super) fn mute(&mut self, connection: ConnectionId, is_muted: bool) {
        self.0.entry(connection).or_default().is_muted = is_muted;
    }

    /// Whether an open request fits.
    pub fn any(&self, fits: impl FnMut(&OpenRequest) -> bool) -> bool {
        self.0.values().flat_map(|it| &it.open).any(fits)
    }

    /// The requests whose turn it is: the first of each connection that is not throttled. Their order is arbitrary.
    pub fn in_turn(&self) -> impl Iterator<Item = (ConnectionId, &OpenRequest)> {
        self.0.iter().filter(|(_, it)| !it.is_muted).filter_map(|(id, it)| Some((*id, it.open.front()?)))
    }
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::metadata::MetadataRequest;

    use super::*;

    #[test]
    fn the_first_request_of_an_open_connection_has_its_turn() {
        let request = Request::Metadata(MetadataRequest { topics: None, allow_auto_topic_creation: false });
        let mut open = OpenRequests::default();
        for (connection, correlation) in [(1, 1), (1, 2), (2, 3), (3, 4)] {
            open.arrived(NodeId::client(1), ConnectionId(connection), CorrelationId(correlation), &request);
        }
        assert!(open.answered(ConnectionId(1), CorrelationId(1)).is_some_and(|it| !it.has_lost_rival));
        open.mute(ConnectionId(2), true);
        open.closed(ConnectionId(3));
        let in_turn: Vec<_> = open.in_turn().map(|(_, it)| (it.correlation.0, it.has_lost_rival)).collect();
        assert_eq!(in_turn, [(2, true)]);
    }
}
