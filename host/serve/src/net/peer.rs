//! Runs one connection that this node has opened to another node.

use std::{collections::VecDeque, io, sync::Arc, time::Duration};

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use trial_model::{
    machine::{Channel, DisconnectReason},
    protocol::{Request, Response},
    units::{CorrelationId, NodeId},
};
use trial_wire::{Call, ClusterBook, FetchSession, read_response, write_request, zookeeper::between_nodes};

use crate::{
    net::{
        duplex::LARGEST_FRAME,
        frames::{self, FrameReader, StreamError},
        streams::{self, AddressBook},
    },
    runtime::{TcpStream, split},
};

/// Kafka's `socket.connection.setup.timeout.ms`.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The largest accepted response. Kafka accepts anything up to 2 GiB.
const MAX_RESPONSE: usize = 512 << 20;

/// Identifies a connection that this node has opened. Each new connection to the same node has a new generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OutgoingConnection {
    pub(crate) peer: NodeId,
    pub(crate) channel: Channel,
    pub(crate) generation: u64,
}

/// What an outgoing connection reports to its node.
#[derive(Debug)]
pub(crate) enum OutgoingEvent {
    Response { connection: OutgoingConnection, correlation: CorrelationId, response: Response },
    Disconnected { connection: OutgoingConnection, why: DisconnectReason },
}

/// Connects, sends the requests from `outgoing`, and reports the responses to `events`, until either side closes the
/// connection. Reports the end of the connection, too, unless this node ended it by closing `outgoing`.
///
/// A connection that `is_duplex` carries only messages that Kafka 4 does not have.
pub(crate) async fn run<T>(
    own: NodeId,
    connection: OutgoingConnection,
    is_duplex: bool,
    book: Arc<AddressBook>,
    outgoing: UnboundedReceiver<(CorrelationId, Request)>,
    events: UnboundedSender<T>,
) where
    T: From<OutgoingEvent>,
{
    let ended = match connect(connection.peer, &book).await {
        Ok(stream) if is_duplex => exchange_duplex(own, connection, stream, outgoing, &events).await,
        Ok(stream) => exchange(own, connection, stream, &book, outgoing, &events).await,
        Err(why) => Err(why),
    };
    if let Err(why) = ended {
        let _ = events.send(OutgoingEvent::Disconnected { connection, why }.into());
    }
}

async fn connect(peer: NodeId, book: &ClusterBook) -> Result<TcpStream, DisconnectReason> {
    let endpoint = book.endpoints.get(&peer).ok_or(DisconnectReason::Refused)?;
    let connect = TcpStream::connect((endpoint.host.as_str(), endpoint.port));
    let stream = match tokio::time::timeout(CONNECT_TIMEOUT, connect).await {
        Ok(connected) => connected.map_err(|error| disconnect_of(&error))?,
        Err(_) => return Err(DisconnectReason::TimedOut),
    };
    stream.set_nodelay(true).map_err(|error| disconnect_of(&error))?;
    Ok(stream)
}

async fn exchange_duplex<T: From<OutgoingEvent>>(
    own: NodeId,
    connection: OutgoingConnection,
    mut stream: TcpStream,
    mut outgoing: UnboundedReceiver<(CorrelationId, Request)>,
    events: &UnboundedSender<T>,
) -> Result<(), DisconnectReason> {
    let (mut reader, mut writer) = split(&mut stream);
    let receiving = async {
        let mut frames = FrameReader::new(LARGEST_FRAME);
        loop {
            let frame = frames.next(&mut reader).await.map_err(disconnect_of_stream)?;
            let (correlation, response) =
                between_nodes::read_response(&frame).map_err(|_| DisconnectReason::Closed)?;
            if events.send(OutgoingEvent::Response { connection, correlation, response }.into()).is_err() {
                return Ok(());
            }
        }
    };
    let sending = async {
        let mut frame = between_nodes::greeting(own);
        loop {
            frames::send(&mut writer, &frame).await.map_err(|error| disconnect_of(&error))?;
            let Some((correlation, request)) = outgoing.recv().await else { return Ok(()) };
            frame =
                between_nodes::write_request(correlation, &request).map_err(|_| DisconnectReason::Closed)?;
        }
    };
    // Both at once. Otherwise two nodes that write much could each wait for the other to read.
    tokio::select! {
        biased;
        ended = receiving => ended,
        ended = sending => ended,
    }
}

async fn exchange<T: From<OutgoingEvent>>(
    own: NodeId,
    connection: OutgoingConnection,
    mut stream: TcpStream,
    book: &AddressBook,
    mut outgoing: UnboundedReceiver<(CorrelationId, Request)>,
    events: &UnboundedSender<T>,
) -> Result<(), DisconnectReason> {
    let opened = tokio::time::timeout(CONNECT_TIMEOUT, streams::to_node(&mut stream, book)).await;
    let (mut reader, mut writer) =
        opened.map_err(|_| DisconnectReason::TimedOut)?.map_err(|error| disconnect_of(&error))?;
    let mut frames = FrameReader::new(MAX_RESPONSE);
    let mut session = FetchSession::default();
    let mut unanswered: VecDeque<(Call, CorrelationId)> = VecDeque::new();
    let mut correlation_id: i32 = 0;
    loop {
        tokio::select! {
            biased;
            frame = frames.next(&mut reader) => {
                let frame = frame.map_err(disconnect_of_stream)?;
                let (mut call, correlation) = unanswered.pop_front().ok_or(DisconnectReason::Closed)?;
                let size = frame.len();
                let mut response = read_response(&mut call, frame, &mut session).map_err(|refused| {
                    tracing::warn!(node = %own, peer = %connection.peer, api = call.key(), %refused, "a response cannot be read");
                    DisconnectReason::Closed
                })?;
                frames::detach_batches_of_response(&mut response, size);
                let response = OutgoingEvent::Response { connection, correlation, response };
                if events.send(response.into()).is_err() {
                    return Ok(());
                }
            }
            next = outgoing.recv() => {
                let Some((correlation, request)) = next else { return Ok(()) };
                correlation_id = correlation_id.wrapping_add(1);
                let written = write_request(own, correlation_id, &request, None, &mut session, book);
                let (frame, call) = written.map_err(|refused| {
                    tracing::error!(node = %own, peer = %connection.peer, %refused, "a request cannot be written");
                    DisconnectReason::Closed
                })?;
                unanswered.push_back((call, correlation));
                frames::send(&mut writer, &frame).await.map_err(|error| disconnect_of(&error))?;
            }
        }
    }
}

fn disconnect_of_stream(broken: StreamError) -> DisconnectReason {
    match broken {
        StreamError::Closed | StreamError::InvalidSize(_) => DisconnectReason::Closed,
        StreamError::Io(error) => disconnect_of(&error),
    }
}

fn disconnect_of(error: &io::Error) -> DisconnectReason {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => DisconnectReason::Refused,
        io::ErrorKind::TimedOut => DisconnectReason::TimedOut,
        io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => DisconnectReason::Reset,
        _ => DisconnectReason::Closed,
    }
}
