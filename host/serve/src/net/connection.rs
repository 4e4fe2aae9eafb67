//! Serves one connection that a client or another node has opened to this node.
//!
//! The next request is read only after the response to the previous request was sent, as in Kafka, which mutes a
//! channel during a request. So responses keep their order, and a slow node slows its clients down.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use bytes::Bytes;
use tokio::{
    io::AsyncWrite,
    sync::mpsc::{Sender, UnboundedReceiver, UnboundedSender, unbounded_channel},
    time::Instant,
};
use trial_model::{
    command::NodeCommand,
    machine::ConnectionId,
    protocol::{Request, Response, produce::Acks},
    units::{CorrelationId, NodeId, NodeRole},
};
use trial_wire::{
    Call, ClusterBook, FetchSession, Listener, ReceivedRequest, client_id, read_request, write_response,
};

use crate::{
    faults::{
        interference::{self, Interference, SETUP_CLIENT, is_of_replica},
        life::Life,
        requests::RequestFaults,
    },
    limits::Limits,
    metrics::{Queued, RequestTimes, TimedRequest, Traffic},
    net::{
        admission::Admission,
        frames::{self, FrameReader, StreamError},
        member_host,
        quotas::NamedClient,
        refused_clients::{RefusedClient, RefusedClients, reason_of_request, reason_of_size},
        view::MetadataView,
    },
    runtime::{TcpStream, split},
    watch::Watch,
};

/// What all connections to one node share.
pub(crate) struct Server {
    pub(crate) node: NodeId,
    pub(crate) listener: Listener,
    pub(crate) book: Arc<ClusterBook>,
    pub(crate) limits: Limits,
    pub(crate) life: Arc<Life>,
    pub(crate) traffic: Option<Traffic>,
    pub(crate) view: Arc<MetadataView>,
    pub(crate) request_faults: Arc<RequestFaults>,
    pub(crate) refused_clients: Arc<RefusedClients>,
    pub(crate) admission: Arc<Admission>,
    pub(crate) watch: Watch,
    /// The queue to the node. It is bounded: clients wait while the node is behind.
    pub(crate) requests: Sender<IncomingEvent>,
}

impl Server {
    /// Counts a response. Sending it began at `sending`.
    fn count_response(&self, request: Option<&TimedRequest>, bytes: usize, sending: Instant) {
        if let (Some(traffic), Some(request)) = (&self.traffic, request) {
            traffic.response_sent(request, bytes, sending);
        }
    }

    /// Reports a client that is disconnected because of what it sent.
    fn report(&self, client: Option<String>, address: SocketAddr, reason: String) {
        let refused = RefusedClient { client, address, reason };
        if self.refused_clients.is_new(&refused) {
            tracing::warn!(node = %self.node, "{refused}");
            self.watch.refused(self.node, &refused);
        }
    }
}

/// What an incoming connection reports to its node.
#[derive(Debug)]
pub(crate) enum IncomingEvent {
    /// The connection is open. `commands` reaches its task.
    Opened { connection: ConnectionId, address: SocketAddr, commands: UnboundedSender<ConnectionCommand> },
    /// A request has arrived.
    Request {
        connection: ConnectionId,
        from: NodeId,
        correlation: CorrelationId,
        request: Request,
        /// Set if metrics are collected.
        queued: Option<Queued>,
    },
    /// The next requests come from another client id.
    Named(NodeCommand),
    /// The connection is closed.
    Closed { connection: ConnectionId },
}

/// What a node tells an incoming connection to do.
#[derive(Debug)]
pub(crate) enum ConnectionCommand {
    /// Send the response to a request.
    Respond {
        correlation: CorrelationId,
        response: Response,
        /// Set if metrics are collected.
        measured: Option<(RequestTimes, Queued)>,
    },
    /// Stop reading requests, because the client is throttled, or go on.
    Mute(bool),
    /// Close the connection.
    Close,
}

/// The request that the node is working on.
struct PendingRequest {
    call: Box<Call>,
    correlation: CorrelationId,
    /// Set if metrics are collected.
    timed: Option<TimedRequest>,
    /// Set if a request fault has hit the request.
    interference: Option<Interference>,
}

/// A response that is ready to be sent.
struct ReadyResponse {
    /// `None` closes the connection instead.
    frame: Option<Bytes>,
    /// When it is sent, if a request fault delays it.
    due: Option<Instant>,
    timed: Option<TimedRequest>,
}

/// Serves a connection until the client or the node closes it.
pub(crate) async fn serve(stream: TcpStream, id: ConnectionId, address: SocketAddr, server: &Server) {
    let (commands, receiver) = unbounded_channel();
    let _open = server.traffic.as_ref().map(Traffic::connection_opened);
    if server.requests.send(IncomingEvent::Opened { connection: id, address, commands }).await.is_err() {
        return;
    }
    if let Err(why) = serve_requests(stream, id, address, server, receiver).await {
        tracing::debug!(node = %server.node, connection = id.0, why, "closing a connection");
    }
    let _ = server.requests.send(IncomingEvent::Closed { connection: id }).await;
}

async fn serve_requests(
    mut stream: TcpStream,
    id: ConnectionId,
    address: SocketAddr,
    server: &Server,
    mut commands: UnboundedReceiver<ConnectionCommand>,
) -> Result<(), String> {
    stream.set_nodelay(true).map_err(|error| error.to_string())?;
    let (mut reader, mut writer) = split(&mut stream);
    let mut frames = FrameReader::new(server.limits.socket_request_max_bytes);
    let mut requests = Requests::new(id, address, server);
    let mut pending: Option<PendingRequest> = None;
    let mut late: Option<ReadyResponse> = None;
    let mut is_muted = false;
    loop {
        let idle = tokio::time::sleep(server.limits.connections_max_idle);
        let is_free = pending.is_none() && late.is_none() && !is_muted;
        let frame: Bytes = tokio::select! {
            biased;
            command = commands.recv() => match command {
                None => return Err("the node has stopped".into()),
                Some(ConnectionCommand::Close) => return Err("the node closes it".into()),
                Some(ConnectionCommand::Mute(muted)) => {
                    is_muted = muted;
                    continue;
                }
                Some(ConnectionCommand::Respond { correlation, response, measured }) => {
                    // Only one request is pending, so a response to any other is dropped.
                    if let Some(mut request) = pending.take_if(|pending| pending.correlation == correlation) {
                        if let Some(timed) = &mut request.timed {
                            timed.times = measured.map(|(times, _)| times);
                        }
                        late = send(&mut writer, server, request.respond(Some(response), server)?).await?;
                    }
                    continue;
                }
            },
            () = until_due(late.as_ref()) => {
                if let Some(response) = late.take() {
                    send(&mut writer, server, ReadyResponse { due: None, ..response }).await?;
                }
                continue;
            }
            frame = frames.next(&mut reader), if is_free => {
                frame.map_err(|broken| requests.explain(broken))?
            }
            () = idle, if is_free => return Err("it was idle for longer than connections.max.idle.ms".into()),
        };
        // A paused node answers no new requests. That includes requests, such as ApiVersions, which are answered here
        // without asking the node.
        server.life.until_resumed().await;
        match requests.receive(frame).await? {
            Received::Pending(request) => pending = Some(request),
            Received::Ready(response) => late = send(&mut writer, server, response).await?,
            Received::Silent => {}
        }
    }
}

/// What a connection does after it has read a request.
enum Received {
    /// The node will respond.
    Pending(PendingRequest),
    /// The response is ready.
    Ready(ReadyResponse),
    /// There will be no response.
    Silent,
}

/// Reads the requests of one connection, and passes them to the node.
struct Requests<'a> {
    id: ConnectionId,
    address: SocketAddr,
    server: &'a Server,
    session: FetchSession,
    last: CorrelationId,
    /// The last client id that was read. Not every request's client id is read.
    client: Option<String>,
    named: NamedClient,
}

impl Requests<'_> {
    fn new(id: ConnectionId, address: SocketAddr, server: &Server) -> Requests<'_> {
        let session = FetchSession::remembering();
        Requests {
            id,
            address,
            server,
            session,
            last: CorrelationId(0),
            client: None,
            named: NamedClient::default(),
        }
    }

    async fn receive(&mut self, frame: Bytes) -> Result<Received, String> {
        let server = self.server;
        let mut timed = server.traffic.as_ref().map(|traffic| traffic.request_received(&frame));
        // Reading the client id costs some time. Request faults need the client id of every request. If there are no
        // request faults, the first client id of the connection is enough: it is used only to report a refused client.
        if self.client.is_none() || !server.request_faults.is_empty() {
            self.client = client_id(&frame);
        }
        match read_request(frame.clone(), server.listener, &mut self.session, &server.book) {
            Ok(ReceivedRequest::Answer(answer)) => {
                self.until_served(None).await;
                if let Some(timed) = &mut timed {
                    timed.times = Some(RequestTimes::begin());
                }
                let (delay, answer) = interference::of_answer(server, self.client.as_deref(), &frame, answer);
                Ok(Received::Ready(ReadyResponse::new(answer, delay, timed)))
            }
            Ok(ReceivedRequest::Node { call, from, mut request }) => {
                if !is_of_replica(&request) {
                    self.until_served(from).await;
                }
                frames::detach_batches_of_request(&mut request, frame.len());
                if from.is_none() {
                    member_host::note(&mut request, self.address.ip());
                    if let Some(command) = self.named.of(self.id, &frame) {
                        let _ = server.requests.send(IncomingEvent::Named(command)).await;
                    }
                }
                self.pass_to_node(call, from, request, timed).await
            }
            Err(refused) => {
                let reason = reason_of_request(refused, server.listener, &frame);
                server.report(self.client.take(), self.address, reason);
                Err(refused.to_string())
            }
        }
    }

    /// Waits until the node serves the sender of a request. `from` is the sender, if it is a node of this cluster.
    async fn until_served(&self, from: Option<NodeId>) {
        self.server.view.until_complete().await;
        let is_client = from.is_none_or(|from| from.role() == NodeRole::Client)
            && self.client.as_deref() != Some(SETUP_CLIENT);
        if is_client && self.server.listener == Listener::Broker {
            self.server.admission.until_open().await;
        }
    }

    async fn pass_to_node(
        &mut self,
        call: Box<Call>,
        from: Option<NodeId>,
        request: Request,
        timed: Option<TimedRequest>,
    ) -> Result<Received, String> {
        let server = self.server;
        self.last = self.last.next();
        let correlation = self.last;
        let is_silent = matches!(&request, Request::Produce(request) if request.acks == Acks::None);
        let client = self.client.as_deref();
        let mut interference = Interference::with(server, client, &call, &request, &self.session);
        if matches!(&request, Request::Fetch(_)) && interference.as_ref().is_some_and(Interference::refuses) {
            self.session.end();
        }
        let request = match &mut interference {
            Some(interference) => interference.for_node(request),
            None => Some(request),
        };
        let has_fault = interference.is_some();
        let pending = PendingRequest { call, correlation, timed, interference };
        let Some(request) = request else { return Ok(Received::Ready(pending.respond(None, server)?)) };
        // Clients have no node id. Each client gets one that is valid as long as its connection.
        let client = || NodeId::client(u32::try_from(self.id.0 % 1_000_000_000).unwrap_or(0));
        let from = from.unwrap_or_else(client);
        let queued = server.traffic.as_ref().map(Traffic::request_queued);
        let request = IncomingEvent::Request { connection: self.id, from, correlation, request, queued };
        server.requests.send(request).await.map_err(|_| "the node has stopped".to_owned())?;
        Ok(match (is_silent, has_fault) {
            (false, _) => Received::Pending(pending),
            // A request without a response can have only one kind of fault: the connection is closed.
            (true, true) => Received::Ready(pending.respond(None, server)?),
            (true, false) => Received::Silent,
        })
    }

    /// The reason why no more frames can be read. Reports the client if it has sent an invalid size.
    fn explain(&mut self, broken: StreamError) -> String {
        if let StreamError::InvalidSize(size) = broken {
            let reason = reason_of_size(size, self.server.limits.socket_request_max_bytes);
            self.server.report(self.client.take(), self.address, reason);
        }
        broken.to_string()
    }
}

impl ReadyResponse {
    fn new(frame: Option<Bytes>, delay: Duration, timed: Option<TimedRequest>) -> ReadyResponse {
        let due = (!delay.is_zero()).then(|| Instant::now() + delay);
        ReadyResponse { frame, due, timed }
    }
}

impl PendingRequest {
    /// Makes the frame for the client from the node's response. There is no response if a request fault has kept the
    /// request from the node, or if the request asks for none.
    fn respond(self, response: Option<Response>, server: &Server) -> Result<ReadyResponse, String> {
        let PendingRequest { call, timed, interference, .. } = self;
        let delay = interference.as_ref().map_or(Duration::ZERO, |interference| interference.delay);
        let frame = match (interference, response) {
            (Some(interference), response) => interference.write(&call, response, &server.book),
            (None, Some(response)) => write_response(&call, &response, &server.book).map(Some),
            (None, None) => Ok(None),
        };
        Ok(ReadyResponse::new(frame.map_err(|error| error.to_string())?, delay, timed))
    }
}

async fn until_due(late: Option<&ReadyResponse>) {
    match late.and_then(|response| response.due) {
        Some(due) => tokio::time::sleep_until(due).await,
        None => std::future::pending().await,
    }
}

/// Sends a response, or returns it if it is not due yet. Fails if a request fault closes the connection instead.
async fn send(
    writer: &mut (impl AsyncWrite + Unpin),
    server: &Server,
    response: ReadyResponse,
) -> Result<Option<ReadyResponse>, String> {
    if response.due.is_some() {
        return Ok(Some(response));
    }
    let frame = response.frame.ok_or("a request fault closes it")?;
    let sending = Instant::now();
    frames::send(writer, &frame).await.map_err(|error| error.to_string())?;
    server.count_response(response.timed.as_ref(), frame.len(), sending);
    Ok(None)
}
