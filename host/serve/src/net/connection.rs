//! Serves one connection that a client or another node has opened to this node.
//!
//! The next request is read only after the response to the previous request was sent, as in Kafka, which mutes a
//! channel during a request. So responses keep their order, and a slow node slows its clients down. After a request
//! without a response, the connection is muted until a request handler is done with it.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use bytes::Bytes;
use tokio::{
    io::AsyncWrite,
    sync::{
        OwnedSemaphorePermit,
        mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    },
    time::Instant,
};
use trial_model::{
    command::NodeCommand,
    config::Release,
    machine::ConnectionId,
    protocol::{Request, Response, produce::Acks},
    units::{CorrelationId, NodeId, NodeRole},
};
use trial_wire::{
    Call, FetchSession, Listener, ReceivedRequest, RequestReceiver, client_id, read_request_at,
    write_response,
};

use crate::{
    faults::{
        interference::{self, Interference, SETUP_CLIENT, is_of_replica},
        life::Life,
        requests::RequestFaults,
    },
    limits::Limits,
    metrics::{Queued, RequestNames, Traffic},
    net::{
        admission::Admission,
        authentication::{Authentication, Checked},
        duplex::{Duplex, Speaker},
        frames::{self, FrameReader, StreamError},
        network_threads::{NetworkThread, ThreadShare},
        quotas::NamedClient,
        refused_clients::{RefusedClient, RefusedClients, reason_of_request, reason_of_size},
        stopwatch::{Stopwatch, TimePart},
        streams::{self, AddressBook, Halves},
        view::MetadataView,
    },
    runtime::TcpStream,
    watch::Watch,
};

/// What all connections to one node share.
pub(crate) struct Server {
    pub(crate) node: NodeId,
    pub(crate) listener: Listener,
    /// The release whose API versions it accepts.
    pub(crate) release: Release,
    pub(crate) book: Arc<AddressBook>,
    pub(crate) limits: Limits,
    pub(crate) life: Arc<Life>,
    pub(crate) traffic: Option<Traffic>,
    pub(crate) view: Arc<MetadataView>,
    pub(crate) request_faults: Arc<RequestFaults>,
    pub(crate) refused_clients: Arc<RefusedClients>,
    pub(crate) admission: Arc<Admission>,
    pub(crate) watch: Watch,
    /// The way to the node. Each request on it has a [`QueuePlace`], so clients wait while the node is behind.
    pub(crate) requests: UnboundedSender<IncomingEvent>,
}

impl Server {
    /// Records a request that is over, and the bytes of its response.
    fn count(&self, names: RequestNames, bytes: usize, stopwatch: Stopwatch) {
        if let Some(traffic) = &self.traffic {
            traffic.request_done(names, bytes, stopwatch.stop());
        }
    }

    /// Puts a request into the queue, when that has room.
    pub(crate) async fn enqueue(
        &self,
        thread: &mut ThreadShare<'_>,
        stopwatch: Stopwatch,
        request: impl FnOnce(Stopwatch, QueuePlace) -> IncomingEvent,
    ) -> Result<(), String> {
        let (permit, worked) = thread.place_in_queue().await;
        let counted = self.traffic.as_ref().map(Traffic::request_queued);
        let request =
            request(stopwatch.with_network_thread(worked), QueuePlace { _counted: counted, _permit: permit });
        self.requests.send(request).map_err(|_| "the node has stopped".to_owned())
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

/// A place in the request queue. It is free again when this is dropped.
#[derive(Debug)]
pub(crate) struct QueuePlace {
    /// Set if metrics are collected.
    _counted: Option<Queued>,
    _permit: OwnedSemaphorePermit,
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
        stopwatch: Stopwatch,
        place: QueuePlace,
    },
    /// A request has arrived that the connection answers itself, such as ApiVersions. It waits for a request handler like
    /// any other.
    OwnRequest { connection: ConnectionId, stopwatch: Stopwatch, place: QueuePlace },
    /// The next requests come from another client id, or from a peer that is authenticated now.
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
        stopwatch: Stopwatch,
        /// Set if metrics are collected.
        queued: Option<Queued>,
    },
    /// Send a message on a [`Duplex`] connection. It need not answer a request.
    Push { correlation: CorrelationId, response: Response },
    /// Go on: a request handler is done with a request that the node does not answer.
    Handled(Stopwatch),
    /// Hold the network thread until the next command: the records of a fetch are read from the disk.
    HoldThread,
    /// The records are read, and the response does not follow at once.
    FreeThread,
    /// Stop reading requests, because the client is throttled, or go on.
    Mute(bool),
    /// Close the connection.
    Close,
}

/// The request that the node is working on.
struct PendingRequest {
    call: Box<Call>,
    correlation: CorrelationId,
    names: RequestNames,
    /// Set if a request fault has hit the request.
    interference: Option<Interference>,
}

/// A response that is ready to be sent.
struct ReadyResponse {
    /// `None` closes the connection instead.
    frame: Option<Bytes>,
    /// How much a request fault delays it.
    delay: Duration,
    names: RequestNames,
}

/// What a connection waits for.
enum ConnectionState {
    /// The next request.
    Reading,
    /// The node's response.
    Pending(PendingRequest),
    /// A request handler, for a request with this response.
    Answered(ReadyResponse),
    /// A request handler, for a request without a response.
    Silent(RequestNames),
    /// The time at which a request fault lets this response go.
    Late(Instant, ReadyResponse, Stopwatch),
}

/// Serves a connection until the client or the node closes it.
pub(crate) async fn serve(
    stream: TcpStream,
    id: ConnectionId,
    address: SocketAddr,
    server: &Server,
    thread: &NetworkThread,
) {
    let (commands, receiver) = unbounded_channel();
    let _open = server.traffic.as_ref().map(Traffic::connection_opened);
    if server.requests.send(IncomingEvent::Opened { connection: id, address, commands }).is_err() {
        return;
    }
    if let Err(why) = serve_requests(stream, Requests::new(id, address, server), thread, receiver).await {
        tracing::debug!(node = %server.node, connection = id.0, why, "closing a connection");
    }
    let _ = server.requests.send(IncomingEvent::Closed { connection: id });
}

async fn serve_requests(
    mut stream: TcpStream,
    mut requests: Requests<'_>,
    thread: &NetworkThread,
    mut commands: UnboundedReceiver<ConnectionCommand>,
) -> Result<(), String> {
    let server = requests.server;
    stream.set_nodelay(true).map_err(|error| error.to_string())?;
    let (mut reader, writer) = requests.open(&mut stream).await?;
    let mut frames = FrameReader::new(server.limits.socket_request_max_bytes);
    let mut responses = Responses { writer, server, thread: ThreadShare::of(thread), is_muted: false };
    let mut state = ConnectionState::Reading;
    let mut is_first = true;
    loop {
        let idle = tokio::time::sleep(server.limits.connections_max_idle);
        if responses.is_muted {
            responses.thread.free();
        }
        let is_free = matches!(state, ConnectionState::Reading) && !responses.is_muted;
        let due = if let ConnectionState::Late(due, ..) = state { Some(due) } else { None };
        frames.limit_to(requests.largest_frame());
        let frame: Bytes = tokio::select! {
            biased;
            command = commands.recv() => {
                state = responses.obey(command.ok_or("the node has stopped")?, state).await?;
                continue;
            }
            () = until(due) => {
                if let ConnectionState::Late(_, response, stopwatch) = state {
                    state = responses.send(ReadyResponse { delay: Duration::ZERO, ..response }, stopwatch).await?;
                }
                continue;
            }
            frame = responses.thread.work(frames.next(&mut reader)), if is_free => {
                if let Some(speaker) = std::mem::take(&mut is_first).then(|| Speaker::of(&frame, server)).flatten() {
                    let Responses { writer, thread, .. } = responses;
                    return Duplex { id: requests.id, server, thread, reader, writer }.serve(speaker, frames, commands).await;
                }
                frame.map_err(|broken| requests.explain(broken))?
            }
            () = idle, if is_free => return Err("it was idle for longer than connections.max.idle.ms".into()),
        };
        // A paused node answers no new requests. That includes requests, such as ApiVersions, which are answered here
        // without asking the node.
        if server.life.is_paused() {
            responses.thread.free();
            server.life.until_resumed().await;
        }
        if requests.authentication.is_some() {
            match requests.may_serve(&frame, &mut responses).await {
                Ok(true) => {}
                Ok(false) => continue,
                Err(why) => {
                    streams::close(reader, responses.writer).await;
                    return Err(why);
                }
            }
        }
        let stopwatch = Stopwatch::start();
        state = match requests.receive(frame, stopwatch, &mut responses.thread).await? {
            Received::Waits(state) => state,
            Received::Ready(response) => responses.send(response, stopwatch).await?,
        };
    }
}

/// What a connection does after it has read a request.
enum Received {
    /// The request is in the queue.
    Waits(ConnectionState),
    /// A request fault has made the response.
    Ready(ReadyResponse),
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
    /// Present in a secure cluster.
    authentication: Option<Box<Authentication>>,
    /// Whether the node knows who is behind the connection.
    is_introduced: bool,
}

impl Requests<'_> {
    fn new(id: ConnectionId, address: SocketAddr, server: &Server) -> Requests<'_> {
        let session = FetchSession::remembering();
        #[cfg(feature = "madsim")]
        let session = session.numbered(1 + madsim::rand::random::<u32>() % (i32::MAX as u32));
        Requests {
            id,
            address,
            server,
            session,
            last: CorrelationId(0),
            client: None,
            named: NamedClient::default(),
            authentication: None,
            is_introduced: false,
        }
    }

    /// Carries out the handshake of TLS, if there is one.
    async fn open<'s>(&mut self, stream: &'s mut TcpStream) -> Result<Halves<'s>, String> {
        let Some(security) = &self.server.book.security else { return Ok(streams::plain(stream)) };
        match tokio::time::timeout(self.server.limits.connections_max_idle, streams::accept(stream, security))
            .await
        {
            Ok(Ok((halves, opener))) => {
                self.authentication =
                    Some(Box::new(Authentication::new(Arc::clone(security), opener, self.address)));
                Ok(halves)
            }
            Ok(Err(Some(why))) => Err(self.refuse(why)),
            _ => Err("it has not finished its handshake".into()),
        }
    }

    fn largest_frame(&self) -> usize {
        let unknown = self.authentication.as_ref().and_then(|it| it.largest_frame());
        unknown.unwrap_or(self.server.limits.socket_request_max_bytes)
    }

    /// Whether a frame is a request for the node. Answers it if it belongs to SASL. Fails if the client is refused.
    async fn may_serve(
        &mut self,
        frame: &Bytes,
        responses: &mut Responses<'_, impl AsyncWrite + Unpin>,
    ) -> Result<bool, String> {
        let Some(authentication) = &mut self.authentication else { return Ok(true) };
        if !self.is_introduced {
            // A stranger's connection must hold no thread while it waits.
            responses.thread.free();
        }
        match authentication.check(frame, self.server).await {
            Checked::Serve => {
                if !self.is_introduced
                    && let Some(peer) = authentication.peer()
                {
                    self.is_introduced = true;
                    let _ = self
                        .server
                        .requests
                        .send(IncomingEvent::Named(NodeCommand::Authenticated(self.id, peer)));
                }
                Ok(true)
            }
            Checked::Answer(answer) => {
                responses.thread.free();
                frames::send(&mut responses.writer, &answer)
                    .await
                    .map(|()| false)
                    .map_err(|error| error.to_string())
            }
            Checked::Refuse(answer, why) => {
                responses.thread.free();
                let _ = frames::send(&mut responses.writer, &answer.unwrap_or_default()).await;
                self.client = self.client.take().or_else(|| client_id(frame));
                Err(self.refuse(why))
            }
        }
    }

    /// Reports the client, and returns the reason.
    fn refuse(&mut self, why: String) -> String {
        self.server.report(self.client.take(), self.address, why.clone());
        why
    }

    /// Whether the client id may name a node. In a secure cluster only a node can claim that.
    fn may_be_node(&self) -> bool {
        self.authentication.as_ref().is_none_or(|it| it.is_of_node())
    }

    async fn receive(
        &mut self,
        frame: Bytes,
        stopwatch: Stopwatch,
        thread: &mut ThreadShare<'_>,
    ) -> Result<Received, String> {
        let server = self.server;
        thread.take().await;
        // Reading the client id costs some time. Request faults need the client id of every request. If there are no
        // request faults, the first client id of the connection is enough: it is used only to report a refused client.
        if self.client.is_none() || !server.request_faults.is_empty() {
            self.client = client_id(&frame);
        }
        let rights = self.authentication.as_ref().and_then(|it| server.view.authorizer().zip(it.peer()));
        let receiver = RequestReceiver { listener: server.listener, release: Some(server.release), rights };
        let mut read = read_request_at(frame.clone(), receiver, &mut self.session, &server.book);
        let request = match &mut read {
            Ok(ReceivedRequest::Node { request, .. }) => {
                frames::detach_batches_of_request(request, frame.len());
                Some(&*request)
            }
            _ => None,
        };
        let names = server.traffic.as_ref().map(|traffic| traffic.request_received(&frame, request));
        let names = names.unwrap_or_default();
        // A request that waits until the node serves its sender must not stop the other connections.
        thread.free();
        match read {
            Ok(ReceivedRequest::Answer(answer)) => {
                self.until_served(None).await;
                let (delay, frame) = interference::of_answer(server, self.client.as_deref(), &frame, answer);
                let connection = self.id;
                server
                    .enqueue(thread, stopwatch, |stopwatch, place| IncomingEvent::OwnRequest {
                        connection,
                        stopwatch,
                        place,
                    })
                    .await?;
                Ok(Received::Waits(ConnectionState::Answered(ReadyResponse { frame, delay, names })))
            }
            Ok(ReceivedRequest::Node { mut call, from, mut request }) => {
                let from = from.filter(|_| self.may_be_node());
                if !is_of_replica(&request) {
                    self.until_served(from).await;
                }
                if from.is_none() {
                    trial_wire::note_member_host(&mut request, self.address.ip());
                    let known = self.authentication.as_deref();
                    // A broker that has just started may have loaded its ACLs during the wait.
                    call.set_rights(|| server.view.authorizer().zip(known?.peer()));
                    // ApiVersions comes before SASL has told the user.
                    if known.is_none_or(|_| self.is_introduced)
                        && let Some(command) =
                            self.named.of(self.id, &frame, known.and_then(Authentication::user))
                    {
                        let _ = server.requests.send(IncomingEvent::Named(command));
                    }
                }
                self.pass_to_node(call, from, request, names, stopwatch, thread).await
            }
            Err(refused) => {
                let reason = reason_of_request(refused, server.listener, server.release, &frame);
                server.report(self.client.take(), self.address, reason);
                Err(refused.to_string())
            }
        }
    }

    /// Waits until the node serves the sender of a request. `from` is the sender, if it is a node of this cluster.
    async fn until_served(&self, from: Option<NodeId>) {
        self.server.view.until_complete().await;
        let is_client = from.is_none_or(|from| from.role() == NodeRole::Client)
            && (self.client.as_deref() != Some(SETUP_CLIENT) || !self.may_be_node());
        if is_client && self.server.listener == Listener::Broker {
            self.server.admission.until_open().await;
        }
    }

    async fn pass_to_node(
        &mut self,
        call: Box<Call>,
        from: Option<NodeId>,
        request: Request,
        names: RequestNames,
        stopwatch: Stopwatch,
        thread: &mut ThreadShare<'_>,
    ) -> Result<Received, String> {
        let server = self.server;
        self.last = self.last.next();
        let correlation = self.last;
        let is_silent = is_silent(&request);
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
        let pending = PendingRequest { call, correlation, names, interference };
        let Some(request) = request else { return Ok(Received::Ready(pending.respond(None, server)?)) };
        let from = from.unwrap_or_else(|| client_of(self.id));
        let connection = self.id;
        server
            .enqueue(thread, stopwatch, |stopwatch, place| IncomingEvent::Request {
                connection,
                from,
                correlation,
                request,
                stopwatch,
                place,
            })
            .await?;
        Ok(match (is_silent, has_fault) {
            (false, _) => Received::Waits(ConnectionState::Pending(pending)),
            // A request without a response can have only one kind of fault: the connection is closed.
            (true, true) => Received::Ready(pending.respond(None, server)?),
            (true, false) => Received::Waits(ConnectionState::Silent(names)),
        })
    }

    /// The reason why no more frames can be read. Reports the client if it has sent an invalid size.
    fn explain(&mut self, broken: StreamError) -> String {
        if let StreamError::InvalidSize(size) = broken {
            let reason = match self.authentication.as_ref().and_then(|it| it.largest_frame()) {
                Some(largest) => format!(
                    "it announces {size} bytes before authentication: sasl.server.max.receive.size is {largest}"
                ),
                None => reason_of_size(size, self.server.limits.socket_request_max_bytes),
            };
            self.server.report(self.client.take(), self.address, reason);
        }
        broken.to_string()
    }
}

/// Clients have no node id. Each client gets one that is valid as long as its connection.
pub(crate) fn client_of(connection: ConnectionId) -> NodeId {
    NodeId::client(u32::try_from(connection.0 % 1_000_000_000).unwrap_or(0))
}

/// Whether a request asks for no response.
pub(crate) fn is_silent(request: &Request) -> bool {
    matches!(request, Request::Produce(request) if request.acks == Acks::None)
}

impl PendingRequest {
    /// Makes the frame for the client from the node's response. There is no response if a request fault has kept the
    /// request from the node, or if the request asks for none.
    fn respond(self, response: Option<Response>, server: &Server) -> Result<ReadyResponse, String> {
        let PendingRequest { mut call, names, interference, .. } = self;
        if matches!(response, Some(Response::DescribeLogDirs(_)))
            && let Some(volume) = crate::files::volume::of(&server.book.log_dir)
        {
            call.set_volume(volume);
        }
        let delay = interference.as_ref().map_or(Duration::ZERO, |interference| interference.delay);
        let book = server.view.book();
        let frame = match (interference, response) {
            (Some(interference), response) => interference.write(&call, response, &book),
            (None, Some(response)) => write_response(&call, &response, &book).map(Some),
            (None, None) => Ok(None),
        };
        Ok(ReadyResponse { frame: frame.map_err(|error| error.to_string())?, delay, names })
    }
}

/// Waits until `due`, or forever.
pub(crate) async fn until(due: Option<Instant>) {
    match due {
        Some(due) => tokio::time::sleep_until(due).await,
        None => std::future::pending().await,
    }
}

/// Sends the responses of one connection.
struct Responses<'a, W> {
    writer: W,
    server: &'a Server,
    thread: ThreadShare<'a>,
    /// Whether the node throttles the client.
    is_muted: bool,
}

impl<W: AsyncWrite + Unpin> Responses<'_, W> {
    /// Carries out a command of the node. Returns what the connection waits for next.
    async fn obey(
        &mut self,
        command: ConnectionCommand,
        state: ConnectionState,
    ) -> Result<ConnectionState, String> {
        match (command, state) {
            (ConnectionCommand::Close, _) => Err("the node closes it".into()),
            (ConnectionCommand::Mute(is_muted), state) => {
                self.is_muted = is_muted;
                Ok(state)
            }
            (ConnectionCommand::HoldThread, state) => {
                self.thread.take().await;
                Ok(state)
            }
            (
                ConnectionCommand::Respond { correlation, response, mut stopwatch, queued },
                ConnectionState::Pending(request),
            ) if request.correlation == correlation => {
                self.thread.take().await;
                drop(queued);
                stopwatch.switch(TimePart::ResponseSend);
                let response = request.respond(Some(response), self.server)?;
                self.send(response, stopwatch).await
            }
            (ConnectionCommand::Handled(stopwatch), ConnectionState::Answered(response)) => {
                self.send(response, stopwatch).await
            }
            (ConnectionCommand::Handled(stopwatch), ConnectionState::Silent(names)) => {
                self.server.count(names, 0, stopwatch);
                Ok(ConnectionState::Reading)
            }
            // `FreeThread`, or a response to another request than the only one that is pending.
            (_, state) => {
                self.thread.free();
                Ok(state)
            }
        }
    }

    /// Sends a response, unless a request fault delays it. Fails if a request fault closes the connection instead.
    ///
    /// After a response the connection still has the thread, to look for its next request.
    async fn send(
        &mut self,
        response: ReadyResponse,
        mut stopwatch: Stopwatch,
    ) -> Result<ConnectionState, String> {
        if !response.delay.is_zero() {
            self.thread.free();
            stopwatch.switch(TimePart::ResponseQueue);
            return Ok(ConnectionState::Late(Instant::now() + response.delay, response, stopwatch));
        }
        let frame = response.frame.ok_or("a request fault closes it")?;
        let sending = async {
            stopwatch.switch(TimePart::ResponseSend);
            frames::send(&mut self.writer, &frame).await
        };
        let sent = self.thread.work(sending).await;
        // As in Kafka, a request also counts if its client gives up during the response.
        self.server.count(response.names, if sent.is_ok() { frame.len() } else { 0 }, stopwatch);
        sent.map(|()| ConnectionState::Reading).map_err(|error| error.to_string())
    }
}
