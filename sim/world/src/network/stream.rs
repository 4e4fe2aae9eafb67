//! What the network carries for programs besides Kafka's messages: the opening of a connection, and plain bytes.

use bytes::Bytes;
use trial_model::{
    machine::{Channel, ConnectionId, DisconnectReason},
    protocol::ApiKey,
    units::NodeId,
};

use super::MessageSide;

/// One end of a connection with a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum StreamEnd {
    /// The end that has opened it.
    Client(Channel),
    /// The end that has accepted it.
    Server(ConnectionId),
}

/// A part of a stream of bytes between two programs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Segment {
    /// The client wants the server's port `to`. The server answers with `Opened`, or closes the connection.
    Knock {
        /// The client's port.
        from: u16,
        /// The server's port.
        to: u16,
    },
    /// The connection is open. The network itself says so for [`Network::connect`](super::Network::connect).
    Opened,
    /// Bytes of the program.
    Bytes(Bytes),
    /// The sender sends no more, but still reads.
    Finished,
    /// A whole request or response of Kafka's protocol, to or from a real server.
    Frame(Option<(ApiKey, MessageSide)>, Bytes),
    /// The sender has sent so many bytes, and wants an `Ack`. The network answers for a node that is no program.
    WantsAck(u64),
    /// So many bytes have entered the receive buffer.
    Ack(u64),
    /// The peer's machine has answered a keepalive probe.
    Alive,
    /// Why a connection ends that a program has accepted. `Input::Closed` follows.
    Ends(DisconnectReason),
}

/// A segment that has reached a machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Arrival {
    /// The receiver.
    pub to: NodeId,
    /// The sender.
    pub from: NodeId,
    /// The receiver's end of the connection.
    pub end: StreamEnd,
    /// What has arrived.
    pub segment: Segment,
}
