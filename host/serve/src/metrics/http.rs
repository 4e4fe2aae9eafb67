//! The HTTP server for metrics.

use std::{io, net::TcpListener, sync::Arc, time::Duration};

use trial_http::{
    Limits, ParseError, Request, Response,
    server::{Server, ServerSettings},
};

use super::Metrics;

const SETTINGS: ServerSettings = ServerSettings {
    limits: Limits { head_kib: 8, body_mib: 1, decodes: false },
    timeout: Duration::from_secs(5),
    connections: 16,
    keeps_alive: false,
};

/// Answers `GET /metrics` until the server is dropped.
pub(crate) fn serve(listener: TcpListener, metrics: Arc<Metrics>) -> io::Result<Server> {
    Server::start(listener, SETTINGS, move |request| {
        request.map_or_else(ParseError::response, |request| respond(request, &metrics))
    })
}

fn respond(request: &Request, metrics: &Metrics) -> Response {
    match (&*request.method, &*request.target) {
        ("GET", "/metrics") => Response::new(200, prometheus::TEXT_FORMAT, metrics.text()),
        ("GET", _) => Response::new(404, "text/plain", "metrics are at /metrics\n"),
        _ => Response::new(405, "text/plain", "only GET is supported: GET /metrics\n"),
    }
}
