//! Stands in for `codec` in builds without the feature `wire`, such as those for browsers. Such builds never
//! encode a message, so the types `Codec` and `Framed` have no values.

use trial_model::{
    machine::ConnectionId,
    protocol::{Request, Response},
    units::{CorrelationId, NodeId},
};

use super::queue::Message;

#[derive(Clone, Copy, Debug)]
pub(super) enum Codec {}

#[derive(Clone, Debug)]
pub(super) struct Framed {
    pub(super) sent: Message,
    never: Codec,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct End;

/// The sender and the receiver of a message, and its connection.
#[derive(Clone, Copy, Debug)]
#[expect(dead_code, reason = "only a codec reads it")]
pub(super) struct Route {
    pub(super) connection: ConnectionId,
    pub(super) from: NodeId,
    pub(super) to: NodeId,
}

impl Codec {
    /// No codec. The run is the same without one.
    pub(super) fn new(_seed: u64, _nodes: &[NodeId]) -> Option<Codec> {
        None
    }
}

impl End {
    pub(super) fn encode_request(
        &mut self,
        codec: &Codec,
        _: Route,
        _: CorrelationId,
        _: Box<Request>,
    ) -> Message {
        match *codec {}
    }

    pub(super) fn encode_response(&mut self, codec: &Codec, _: CorrelationId, _: Box<Response>) -> Message {
        match *codec {}
    }

    pub(super) fn decode(&mut self, _: &Codec, _: Route, _: CorrelationId, framed: Framed) -> Message {
        match framed.never {}
    }
}
