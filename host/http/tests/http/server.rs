//! The server's connections: their limits, their timeouts and their end.

use std::{
    io::{ErrorKind, Read, Write},
    net::{TcpListener, TcpStream},
    time::Duration,
};

use trial_http::{
    CONTINUE, Limits, ParseError, Response,
    server::{Server, ServerSettings},
};

const SETTINGS: ServerSettings = ServerSettings {
    limits: Limits { head_kib: 1, body_mib: 1, decodes: false },
    timeout: Duration::from_secs(60),
    connections: 1,
    keeps_alive: true,
};
const LAST: &str = "GET /last HTTP/1.1\r\nConnection: close\r\n\r\n";

/// A server that responds with the target and the body of the request.
fn echo(settings: ServerSettings) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let started = Server::start(listener, settings, |request| {
        request.map_or_else(ParseError::response, |request| {
            assert_ne!(request.target, "/panic");
            Response::new(200, "text/plain", [request.target.as_bytes(), &request.body].concat())
        })
    });
    started.expect("a thread can start")
}

fn send(server: &Server, text: &str) -> TcpStream {
    let mut stream = TcpStream::connect(server.address()).expect("the server listens");
    stream.set_read_timeout(Some(Duration::from_secs(30))).expect("the time is not zero");
    stream.write_all(text.as_bytes()).expect("the server reads");
    stream
}

fn until_closed(mut stream: TcpStream) -> String {
    let mut text = String::new();
    stream.read_to_string(&mut text).expect("the server closes the connection");
    text
}

#[test]
fn a_connection_carries_several_requests_only_with_keep_alive() {
    let two = format!("GET /first HTTP/1.1\r\n\r\n{LAST}");
    let (lasting, closing) = (echo(SETTINGS), echo(ServerSettings { keeps_alive: false, ..SETTINGS }));
    let both = until_closed(send(&lasting, &two));
    assert!(both.contains("keep-alive\r\n\r\n/first") && both.ends_with("close\r\n\r\n/last"), "{both}");
    let one = until_closed(send(&closing, &two));
    assert!(one.contains("Connection: close") && one.ends_with("/first"), "{one}");
}

#[test]
fn a_client_that_expects_100_continue_gets_it() {
    let server = echo(SETTINGS);
    let head = "POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 2\r\nConnection: close\r\n\r\n";
    let (mut stream, mut interim) = (send(&server, head), [0; CONTINUE.len()]);
    stream.read_exact(&mut interim).expect("the server responds before the body");
    assert_eq!(interim, CONTINUE);
    stream.write_all(b"ab").expect("the server reads");
    assert!(until_closed(stream).ends_with("\r\n\r\n/ab"));
}

#[test]
fn a_request_beyond_the_limits_is_rejected_and_ends_its_connection() {
    let server = echo(SETTINGS);
    for (status, header) in [
        (431, format!("X: {}", "x".repeat(1 << 10))),
        (413, format!("Content-Length: {}", (1 << 20) + 1)),
        (411, "Transfer-Encoding: chunked".into()),
    ] {
        let response = until_closed(send(&server, &format!("POST / HTTP/1.1\r\n{header}\r\n\r\n")));
        assert!(response.starts_with(&format!("HTTP/1.1 {status} ")), "{response}");
    }
}

#[test]
fn a_body_stays_as_it_is_without_decoding() {
    let head = "POST / HTTP/1.0\r\nContent-Encoding: aws-chunked\r\nContent-Length: 9\r\n\r\n";
    let body = "1\r\nx\r\n0\r\n";
    assert!(until_closed(send(&echo(SETTINGS), &format!("{head}{body}"))).ends_with(body));
}

#[test]
fn a_timeout_rejects_an_incomplete_request_and_silently_closes_an_idle_connection() {
    let server = echo(ServerSettings { timeout: Duration::from_secs(1), ..SETTINGS });
    assert!(until_closed(send(&server, "GET / HT")).starts_with("HTTP/1.1 408 "));
    assert_eq!(until_closed(send(&server, "")), "");
}

#[test]
fn a_connection_beyond_the_limit_waits_for_another_to_end() {
    let server = echo(SETTINGS);
    let (mut first, mut second) = (send(&server, ""), send(&server, LAST));
    second.set_read_timeout(Some(Duration::from_millis(200))).expect("the time is not zero");
    let early = second.read(&mut [0]).expect_err("the first connection is still open");
    assert!(matches!(early.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut), "{early}");
    // A handler that panics frees its place, too.
    first.write_all(b"GET /panic HTTP/1.1\r\n\r\n").expect("the server reads");
    second.set_read_timeout(Some(Duration::from_secs(30))).expect("the time is not zero");
    assert!(until_closed(second).ends_with("/last"));
}

#[test]
fn a_dropped_server_frees_its_port() {
    let server = echo(SETTINGS);
    let address = server.address();
    drop(server);
    TcpListener::bind(address).expect("the port is free");
}
