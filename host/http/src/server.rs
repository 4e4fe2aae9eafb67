//! The HTTP server on real sockets: one thread accepts, and each connection has a thread of its own.

use std::{
    io::{self, ErrorKind, Read, Write},
    net::{IpAddr, Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use crate::{CONTINUE, Limits, ParseError, Parser, Request, Response};

/// Handlers parse nested JSON and schemas by recursion.
const STACK_BYTES: usize = 16 << 20;
/// How long a server reads on after its last response.
const LINGER: Duration = Duration::from_millis(200);

/// How a server treats its connections.
#[derive(Clone, Copy, Debug)]
pub struct ServerSettings {
    pub limits: Limits,
    /// How long a request may take to arrive, and how long a write may block. An incomplete request then gets 408.
    pub timeout: Duration,
    /// How many connections are served at the same time. Further ones wait.
    pub connections: usize,
    /// Whether a connection may carry several requests.
    pub keeps_alive: bool,
}

/// A running server. Dropping it closes its port, and leaves open connections to end by themselves.
#[derive(Debug)]
#[must_use = "the server stops when it is dropped"]
pub struct Server {
    address: SocketAddr,
    gauge: Arc<ConnectionGauge>,
    acceptor: Option<JoinHandle<()>>,
}

impl Server {
    /// `respond` gets each request, or the reason why none could be read. After such an error the connection is closed.
    pub fn start(
        listener: TcpListener,
        settings: ServerSettings,
        respond: impl Fn(Result<&Request, &ParseError>) -> Response + Send + Sync + 'static,
    ) -> io::Result<Server> {
        listener.set_nonblocking(false)?;
        let (address, gauge) = (listener.local_addr()?, Arc::<ConnectionGauge>::default());
        let (shared, respond) = (Arc::clone(&gauge), Arc::new(respond) as Arc<Respond>);
        let acceptor =
            thread::Builder::new().spawn(move || accept(&listener, settings, &shared, &respond))?;
        Ok(Server { address, gauge, acceptor: Some(acceptor) })
    }

    /// The address at which it listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Lets it serve until the process ends.
    pub fn detach(mut self) {
        self.acceptor = None;
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let Some(acceptor) = self.acceptor.take() else { return };
        self.gauge.change(|it| it.is_stopped = true);
        // Only a connection wakes a thread that waits in `accept`.
        let own = match self.address.ip() {
            IpAddr::V4(ip) if ip.is_unspecified() => (Ipv4Addr::LOCALHOST, self.address.port()).into(),
            IpAddr::V6(ip) if ip.is_unspecified() => (Ipv6Addr::LOCALHOST, self.address.port()).into(),
            _ => self.address,
        };
        if TcpStream::connect_timeout(&own, Duration::from_secs(1)).is_ok() {
            acceptor.join().ok();
        }
    }
}

type Respond = dyn Fn(Result<&Request, &ParseError>) -> Response + Send + Sync;

/// Tells the accepting thread when it may go on.
#[derive(Debug, Default)]
struct ConnectionGauge {
    state: Mutex<GaugeState>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct GaugeState {
    open: usize,
    is_stopped: bool,
}

/// Counts a connection as open until it is dropped, also by a handler that panics.
struct ConnectionPermit(Arc<ConnectionGauge>);

impl ConnectionGauge {
    fn lock(&self) -> MutexGuard<'_, GaugeState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut GaugeState)) {
        change(&mut self.lock());
        self.changed.notify_one();
    }

    /// Waits until fewer than `max` connections are open. `None` once the server is stopped.
    fn permit(self: &Arc<Self>, max: usize) -> Option<ConnectionPermit> {
        let waited = self.changed.wait_while(self.lock(), |it| it.open >= max && !it.is_stopped);
        let mut state = waited.unwrap_or_else(PoisonError::into_inner);
        if state.is_stopped {
            return None;
        }
        state.open += 1;
        Some(ConnectionPermit(Arc::clone(self)))
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.0.change(|it| it.open -= 1);
    }
}

fn accept(
    listener: &TcpListener,
    settings: ServerSettings,
    gauge: &Arc<ConnectionGauge>,
    respond: &Arc<Respond>,
) {
    for stream in listener.incoming() {
        let Some(permit) = gauge.permit(settings.connections) else { return };
        let respond = Arc::clone(respond);
        let spawned = stream.and_then(|stream| {
            thread::Builder::new().stack_size(STACK_BYTES).spawn(move || {
                let _permit = permit;
                // The client may have gone away. That concerns only this connection.
                converse(&stream, settings, &*respond).ok();
            })
        });
        if spawned.is_err() {
            // Out of file descriptors or threads, until a connection closes.
            thread::sleep(Duration::from_millis(50));
        }
    }
}

fn converse(mut stream: &TcpStream, settings: ServerSettings, respond: &Respond) -> io::Result<()> {
    stream.set_nodelay(true)?;
    stream.set_write_timeout(Some(settings.timeout))?;
    let mut parser = Parser::new(settings.limits);
    loop {
        let request = next_request(stream, &mut parser, Instant::now() + settings.timeout)?;
        let mut response = respond(request.as_ref());
        if (request.is_err() || !settings.keeps_alive) && !response.closes() {
            response.headers.push(("Connection".into(), "close".into()));
        }
        let request = request.unwrap_or_default();
        stream.write_all(&response.to_bytes(&request))?;
        if request.closes() || response.closes() {
            break;
        }
    }
    // Closing a socket with unread bytes resets the connection, and the client could lose the response.
    stream.shutdown(Shutdown::Write)?;
    let (until, mut buffer) = (Instant::now() + LINGER, [0; 16 << 10]);
    loop {
        read_before(stream, &mut buffer, until)?;
    }
}

/// The outer error ends the connection without a response.
fn next_request(
    mut stream: &TcpStream,
    parser: &mut Parser,
    until: Instant,
) -> io::Result<Result<Request, ParseError>> {
    let mut buffer = [0; 16 << 10];
    loop {
        if let Some(request) = parser.request().transpose() {
            return Ok(request);
        }
        if parser.take_continue() {
            stream.write_all(CONTINUE)?;
        }
        match read_before(stream, &mut buffer, until) {
            Err(error) if error.kind() == ErrorKind::TimedOut && !parser.is_idle() => {
                return Ok(Err(ParseError::new(408, "the request took too long")));
            }
            length => parser.push(&buffer[..length?]),
        }
    }
}

/// Reads at least one byte. Fails with `TimedOut` at `until`, and with `UnexpectedEof` at the end of the stream.
fn read_before(mut stream: &TcpStream, buffer: &mut [u8], until: Instant) -> io::Result<usize> {
    loop {
        let left = until.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(ErrorKind::TimedOut.into());
        }
        stream.set_read_timeout(Some(left))?;
        match stream.read(buffer) {
            Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
            Err(error) if matches!(error.kind(), ErrorKind::Interrupted | ErrorKind::WouldBlock) => {}
            read => return read,
        }
    }
}
