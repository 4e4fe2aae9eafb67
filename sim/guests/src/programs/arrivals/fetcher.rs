//! GET requests to a program, from its own machine and one after the other.

use std::{
    net::{Ipv4Addr, SocketAddrV4},
    time::Duration,
};

use trial_model::time::Instant;
use trial_programs::{Ending, Machine, Report, SocketId};
use trial_services::http::{Parser, Request, Response, Url};

const TIMEOUT: Duration = Duration::from_secs(30);

pub struct Fetcher {
    address: Ipv4Addr,
    urls: Vec<Url>,
    /// The header with the token of the load.
    authorization: Option<(String, String)>,
    /// One for each URL so far. An error is the last.
    pub(super) results: Vec<Result<Response, String>>,
    open: Option<OpenRequest>,
}

struct OpenRequest {
    socket: SocketId,
    since: Instant,
    parser: Parser,
    is_closed: bool,
}

impl Fetcher {
    pub(super) fn new(address: Ipv4Addr, urls: Vec<Url>, authorization: Option<(String, String)>) -> Fetcher {
        Fetcher { address, urls, authorization, results: Vec::new(), open: None }
    }

    pub(super) fn is_done(&self) -> bool {
        self.results.len() == self.urls.len() || self.results.last().is_some_and(Result::is_err)
    }

    /// Takes what a socket of the machine does.
    pub fn hear(&mut self, report: &Report) {
        let Some(open) = self.open.as_mut().filter(|it| report.socket() == Some(it.socket)) else { return };
        match report {
            Report::Sent(_, bytes) => open.parser.push(bytes),
            Report::StoppedSending(_) | Report::Closed(_) => {
                open.parser.close();
                open.is_closed = true;
            }
            _ => {}
        }
    }

    /// Takes a complete response, and sends the next request.
    pub fn advance(&mut self, now: Instant, machine: &mut Machine) {
        if let Some(open) = &mut self.open {
            self.results.push(match open.parser.response("GET") {
                Ok(Some(response)) => Ok(response),
                Ok(None) if open.is_closed || !machine.is_running() => {
                    Err("closed without a response".into())
                }
                Ok(None) if now.since(open.since) >= TIMEOUT => {
                    Err(format!("no response within {TIMEOUT:?}"))
                }
                Ok(None) => return,
                Err(error) => Err(error.why),
            });
            machine.sockets.end(open.socket, Ending::Closed);
            self.open = None;
        }
        let Some(url) = self.urls.get(self.results.len()).filter(|_| !self.is_done()) else { return };
        // These ports are above those that `connect` chooses.
        let from = 61_000 + (self.results.len() % 4_000) as u16;
        let Some(socket) = machine.sockets.incoming(url.port, SocketAddrV4::new(self.address, from)) else {
            return self.results.push(Err("connection refused".into()));
        };
        let mut request = Request::new("GET", url);
        let headers = [("Accept", "application/json, */*"), ("Connection", "close")];
        request.headers.extend(headers.map(|(name, value)| (name.into(), value.into())));
        request.headers.extend(self.authorization.clone());
        machine.sockets.receive(socket, &request.to_bytes());
        self.open = Some(OpenRequest { socket, since: now, parser: Parser::default(), is_closed: false });
    }
}
