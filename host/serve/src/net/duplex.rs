//! Connections on which either side may send at any time: those of ZooKeeper's clients, and those between the nodes of a
//! cluster on ZooKeeper.

use bytes::Bytes;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::mpsc::UnboundedReceiver,
};
use trial_model::{
    machine::ConnectionId,
    protocol::{Request, Response},
    units::{CorrelationId, NodeId},
    zookeeper::{ZooKeeperRequest, ZooKeeperResponse},
};
use trial_wire::zookeeper::{ClientSession, LARGEST_REQUEST, Received, Word, between_nodes};

use crate::net::{
    connection::{ConnectionCommand, IncomingEvent, Server, client_of},
    frames::{self, FrameReader, StreamError},
    network_threads::ThreadShare,
    stopwatch::Stopwatch,
};

/// The largest frame between two nodes. It may hold a snapshot.
pub(crate) const LARGEST_FRAME: usize = 512 << 20;

/// What is at the other end.
pub(crate) enum Speaker {
    /// A node of this cluster.
    Node(NodeId),
    /// A client of ZooKeeper, whose first frame is not handled yet.
    Client(ClientSession, Option<Bytes>),
    /// A client that has sent a four-letter word.
    Word(Word),
}

impl Speaker {
    /// Who has sent this as the first frame of a connection. `None` if it speaks Kafka's protocol, or nothing known.
    pub(crate) fn of(first: &Result<Bytes, StreamError>, server: &Server) -> Option<Speaker> {
        let is_zookeeper = server.node.is_zookeeper();
        match first {
            Ok(frame) => match between_nodes::greeted_by(frame).filter(|_| server.book.has_zookeeper()) {
                Some(node) => Some(Speaker::Node(node)),
                None => is_zookeeper
                    .then(|| Speaker::Client(ClientSession::new(&server.book.cluster), Some(frame.clone()))),
            },
            Err(StreamError::InvalidSize(size)) if is_zookeeper => Word::of_size(*size).map(Speaker::Word),
            Err(_) => None,
        }
    }
}

/// An incoming connection after its first frame.
pub(crate) struct Duplex<'a, R, W> {
    pub(crate) id: ConnectionId,
    pub(crate) server: &'a Server,
    pub(crate) thread: ThreadShare<'a>,
    pub(crate) reader: R,
    pub(crate) writer: W,
}

impl<R: AsyncRead + Unpin, W: AsyncWrite + Unpin> Duplex<'_, R, W> {
    /// Serves the connection until either side closes it. The error says why.
    pub(crate) async fn serve(
        mut self,
        mut speaker: Speaker,
        mut frames: FrameReader,
        mut commands: UnboundedReceiver<ConnectionCommand>,
    ) -> Result<(), String> {
        self.thread.free();
        frames.limit_to(if matches!(speaker, Speaker::Node(_)) { LARGEST_FRAME } else { LARGEST_REQUEST });
        match &mut speaker {
            Speaker::Node(_) => {}
            Speaker::Client(_, first) => {
                let first = first.take().unwrap_or_default();
                self.receive(&mut speaker, &first).await?;
            }
            Speaker::Word(_) => {
                let status = Request::ZooKeeper(ZooKeeperRequest::Status);
                self.enqueue(client_of(self.id), CorrelationId(0), status).await?;
            }
        }
        loop {
            tokio::select! {
                biased;
                command = commands.recv() => match command.ok_or("the node has stopped")? {
                    ConnectionCommand::Push { correlation, response } => self.push(&mut speaker, correlation, &response).await?,
                    ConnectionCommand::Close => return Err("the node closes it".into()),
                    _ => {}
                },
                frame = frames.next(&mut self.reader), if !matches!(speaker, Speaker::Word(_)) => {
                    self.receive(&mut speaker, &frame.map_err(|broken| broken.to_string())?).await?;
                }
            }
        }
    }

    async fn receive(&mut self, speaker: &mut Speaker, frame: &[u8]) -> Result<(), String> {
        match speaker {
            Speaker::Node(node) => {
                let (correlation, request) =
                    between_nodes::read_request(frame).map_err(|why| why.to_string())?;
                self.enqueue(*node, correlation, request).await
            }
            Speaker::Client(session, _) => match session.read(frame).map_err(|why| why.to_string())? {
                Received::Request(xid, request) => {
                    self.enqueue(client_of(self.id), xid, Request::ZooKeeper(request)).await
                }
                Received::Refused(frame) => {
                    self.send(&frame).await.and(Err("the session has another password".into()))
                }
            },
            Speaker::Word(_) => Ok(()),
        }
    }

    async fn enqueue(
        &mut self,
        from: NodeId,
        correlation: CorrelationId,
        request: Request,
    ) -> Result<(), String> {
        let connection = self.id;
        let event = |stopwatch, place| IncomingEvent::Request {
            connection,
            from,
            correlation,
            request,
            stopwatch,
            place,
        };
        self.server.enqueue(&mut self.thread, Stopwatch::start(), event).await
    }

    async fn push(
        &mut self,
        speaker: &mut Speaker,
        correlation: CorrelationId,
        response: &Response,
    ) -> Result<(), String> {
        let frame = match (speaker, response) {
            (Speaker::Client(session, _), Response::ZooKeeper(response)) => session.write(response),
            (Speaker::Word(word), Response::ZooKeeper(ZooKeeperResponse::Status(status))) => {
                let answer = word.answer(*status, self.server.book.zookeepers().count());
                return self.send(answer.as_bytes()).await.and(Err("its word is answered".into()));
            }
            _ => between_nodes::write_response(correlation, response),
        };
        self.send(&frame.map_err(|why| why.to_string())?).await
    }

    async fn send(&mut self, frame: &[u8]) -> Result<(), String> {
        frames::send(&mut self.writer, frame).await.map_err(|error| error.to_string())
    }
}
