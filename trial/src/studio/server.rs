//! A web server for one page on this machine.
//!
//! Every program on the machine, and every page in its browser, can reach a port on loopback. So the server answers
//! only requests that
//!
//! - have the secret token in their path, which only the printed address contains;
//! - name this machine as their host. A foreign page whose host name was redirected to loopback (DNS rebinding) names
//!   its own host;
//! - do not come from a page of another origin.

use std::{
    io,
    net::{Ipv4Addr, TcpListener},
    time::Duration,
};

use trial_http::{
    Limits, Request, Response,
    server::{self, ServerSettings},
};

use super::page::StudioPage;

const SETTINGS: ServerSettings = ServerSettings {
    // Scenarios are far smaller.
    limits: Limits { head_kib: 16, body_mib: 2, decodes: false },
    timeout: Duration::from_secs(10),
    connections: 32,
    keeps_alive: false,
};

/// What the page asks, by the last part of the path: a request and its answer in JSON, or why there is none.
pub type Answer = dyn Fn(&str, &str) -> Option<Result<String, String>> + Send + Sync;

/// A server that listens on loopback.
pub struct Server {
    listener: TcpListener,
    token: String,
}

/// The page and the answers to its requests.
pub struct Content {
    /// Makes the page, for each request anew.
    pub page: Box<dyn Fn() -> StudioPage + Send + Sync>,
    /// Answers a request. `None` if there is no such path.
    pub answer: Box<Answer>,
}

impl Server {
    /// Listens on a port of 127.0.0.1; 0 takes a free one.
    pub fn bind(port: u16) -> io::Result<Server> {
        let mut secret = [0; 16];
        getrandom::fill(&mut secret).map_err(|error| io::Error::other(error.to_string()))?;
        let token = secret.iter().map(|byte| format!("{byte:02x}")).collect();
        Ok(Server { listener: TcpListener::bind((Ipv4Addr::LOCALHOST, port))?, token })
    }

    /// The address of the page, with the token.
    pub fn address(&self) -> io::Result<String> {
        Ok(format!("http://{}/{}/", self.listener.local_addr()?, self.token))
    }

    /// Serves the page on threads of its own, until the program ends.
    pub fn start(self, content: Content) -> io::Result<()> {
        let gate = Gate { port: self.listener.local_addr()?.port(), token: self.token };
        let started = server::Server::start(self.listener, SETTINGS, move |request| match request {
            Ok(request) => match gate.admit(request) {
                Ok(rest) => respond(request, rest, &content),
                Err(refusal) => refusal,
            },
            Err(error) => text(error.status, &error.why),
        });
        started.map(server::Server::detach)
    }
}

/// What a request must know and say to be answered.
struct Gate {
    port: u16,
    token: String,
}

impl Gate {
    /// The path behind the token, or the response that refuses the request.
    fn admit<'a>(&self, request: &'a Request) -> Result<&'a str, Response> {
        let count = |name| request.headers_named(name).count();
        if count("host") != 1 || count("content-length") > 1 {
            return Err(text(400, "the request must name its host and its length once"));
        }
        let hosts = ["127.0.0.1", "localhost"].map(|name| match self.port {
            80 => name.to_string(),
            port => format!("{name}:{port}"),
        });
        let named = request.header("host").unwrap_or_default();
        if !hosts.iter().any(|host| host.eq_ignore_ascii_case(named)) {
            return Err(text(403, "this server answers only under its own address"));
        }
        let is_own =
            |origin: &str| hosts.iter().any(|host| origin.eq_ignore_ascii_case(&format!("http://{host}")));
        if !request.headers_named("origin").all(is_own)
            || !request.headers_named("sec-fetch-site").all(|site| ["same-origin", "none"].contains(&site))
        {
            return Err(text(
                403,
                "requests from other pages are refused; paste the address into the browser",
            ));
        }
        let path = request.target.split(['?', '#']).next().unwrap_or_default();
        let (token, rest) = path.trim_start_matches('/').split_once('/').unwrap_or_default();
        // All bytes are compared, so that the time tells nothing about the token.
        let differs =
            token.bytes().zip(self.token.bytes()).fold(0, |differs, (one, other)| differs | (one ^ other));
        if differs != 0 || token.len() != self.token.len() {
            return Err(text(404, "the whole address stands where the studio was started"));
        }
        let kind = request.header("content-type").and_then(|it| it.split(';').next());
        if request.method == "POST" && kind.map(str::trim) != Some("application/json") {
            return Err(text(415, "expected application/json"));
        }
        Ok(rest)
    }
}

fn respond(request: &Request, rest: &str, content: &Content) -> Response {
    let Ok(body) = str::from_utf8(&request.body) else { return text(400, "the request is not UTF-8") };
    match (request.method.as_str(), rest) {
        ("GET" | "HEAD", "") => {
            let StudioPage { html, policy } = (content.page)();
            response(200, "text/html", html, Some(&policy))
        }
        ("POST", path) => match (content.answer)(path, body) {
            Some(answer) => {
                let json = answer.unwrap_or_else(|why| serde_json::json!({ "error": why }).to_string());
                response(200, "application/json", json, None)
            }
            None => text(404, "there is nothing here"),
        },
        ("GET" | "HEAD", _) => text(404, "there is nothing here"),
        _ => text(405, "only GET and POST are supported"),
    }
}

fn text(status: u16, sentence: &str) -> Response {
    response(status, "text/plain", sentence.into(), None)
}

/// A response that no other page may embed or read. Only a page has a `policy`, which says what it may load.
fn response(status: u16, kind: &str, body: String, policy: Option<&str>) -> Response {
    let policy = format!("{}; frame-ancestors 'none'", policy.unwrap_or("default-src 'none'"));
    let headers = [
        ("Content-Security-Policy", policy.as_str()),
        ("X-Content-Type-Options", "nosniff"),
        ("X-Frame-Options", "DENY"),
        ("Referrer-Policy", "no-referrer"),
        ("Cross-Origin-Resource-Policy", "same-origin"),
        ("Cache-Control", "no-store"),
    ];
    let mut response = Response::new(status, &format!("{kind}; charset=utf-8"), body);
    response.headers.extend(headers.map(|(name, value)| (name.into(), value.into())));
    response
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Read, Write},
        net::{SocketAddr, TcpStream},
    };

    use super::*;

    fn started() -> (SocketAddr, String) {
        let server = Server::bind(0).expect("a port is free");
        let (address, token) = (server.listener.local_addr().expect("it is bound"), server.token.clone());
        let answer = |path: &str, body: &str| match path {
            "echo" => Some(Ok(format!("[{body}]"))),
            "fail" => Some(Err("no".into())),
            _ => None,
        };
        let page = || StudioPage { html: "<p>".into(), policy: "p".into() };
        let content = Content { page: Box::new(page), answer: Box::new(answer) };
        server.start(content).expect("a thread can start");
        (address, token)
    }

    /// Sends a request as it is, and returns the whole response.
    fn ask(address: SocketAddr, request: &str) -> String {
        let mut stream = TcpStream::connect(address).expect("the server listens");
        stream.write_all(request.as_bytes()).expect("the server reads");
        let mut response = String::new();
        stream.read_to_string(&mut response).expect("the server answers");
        response
    }

    #[test]
    fn the_server_listens_on_loopback_only_and_gives_each_start_another_address() {
        let servers = [Server::bind(0).expect("a port is free"), Server::bind(0).expect("a port is free")];
        assert!(servers.iter().all(|it| it.listener.local_addr().expect("it is bound").ip().is_loopback()));
        assert_ne!(servers[0].token, servers[1].token);
        assert_eq!(servers[0].token.len(), 32);
    }

    #[test]
    fn the_page_and_its_requests_are_answered() {
        let (address, token) = started();
        let page = ask(address, &format!("GET /{token}/ HTTP/1.1\r\nHost: {address}\r\n\r\n"));
        assert!(page.starts_with("HTTP/1.1 200 OK") && page.ends_with("\r\n\r\n<p>"), "{page}");
        assert!(page.contains("Content-Security-Policy: p; frame-ancestors 'none'"), "{page}");
        let head = ask(address, &format!("HEAD /{token}/ HTTP/1.1\r\nHost: {address}\r\n\r\n"));
        assert!(head.contains("Content-Length: 3") && head.ends_with("\r\n\r\n"), "{head}");
        let post = |path: &str, more: &str| {
            let head =
                format!("POST /{token}/{path} HTTP/1.1\r\nHost: localhost:{}\r\n{more}", address.port());
            ask(address, &format!("{head}Content-Type: application/json\r\nContent-Length: 3\r\n\r\n123"))
        };
        let same = format!("Origin: http://localhost:{}\r\nSec-Fetch-Site: same-origin\r\n", address.port());
        assert!(post("echo", &same).ends_with("\r\n\r\n[123]"));
        assert!(post("fail", "").ends_with("{\"error\":\"no\"}"));
        assert!(post("other", "").starts_with("HTTP/1.1 404"));
    }

    #[test]
    fn foreign_requests_are_refused() {
        let (address, token) = started();
        let port = address.port();
        let own = format!("Host: 127.0.0.1:{port}\r\n");
        for (status, path, headers) in [
            (403, format!("/{token}/"), format!("Host: rebound.example:{port}\r\n")),
            (403, format!("/{token}/"), "Host: 127.0.0.1\r\n".into()),
            (403, format!("/{token}/"), format!("{own}Origin: http://other.example\r\n")),
            (403, format!("/{token}/"), format!("{own}Origin: http://127.0.0.1:1\r\n")),
            (403, format!("/{token}/"), format!("{own}Origin: null\r\n")),
            (403, format!("/{token}/"), format!("{own}Sec-Fetch-Site: cross-site\r\n")),
            (403, format!("/{token}/"), format!("{own}Sec-Fetch-Site: same-site\r\n")),
            (404, "/".into(), own.clone()),
            (404, format!("/{}/", "0".repeat(32)), own.clone()),
            (404, format!("/{}/", &token[..31]), own.clone()),
            (400, format!("/{token}/"), String::new()),
            (400, format!("/{token}/"), format!("{own}{own}")),
        ] {
            let response = ask(address, &format!("GET {path} HTTP/1.1\r\n{headers}\r\n"));
            assert!(response.starts_with(&format!("HTTP/1.1 {status} ")), "{path} {headers}: {response}");
        }
    }

    #[test]
    fn requests_have_limits() {
        let (address, token) = started();
        let post = |more: &str| {
            ask(address, &format!("POST /{token}/echo HTTP/1.1\r\nHost: {address}\r\n{more}\r\n"))
        };
        assert!(post("Content-Length: 3\r\nContent-Type: text/plain\r\n").starts_with("HTTP/1.1 4"));
        let json = "Content-Type: application/json\r\n";
        assert!(post(&format!("{json}Content-Length: 99999999\r\n")).starts_with("HTTP/1.1 413"));
        assert!(post(&format!("{json}Content-Length: -1\r\n")).starts_with("HTTP/1.1 400"));
        assert!(post(&format!("{json}Transfer-Encoding: chunked\r\n")).starts_with("HTTP/1.1 411"));
        let long = format!("X: {}\r\n", "x".repeat(SETTINGS.limits.head_kib << 10));
        assert!(post(&long).starts_with("HTTP/1.1 431"));
        assert!(ask(address, "nonsense\r\n\r\n").starts_with("HTTP/1.1 400"));
        assert!(
            ask(address, &format!("PUT /{token}/ HTTP/1.1\r\nHost: {address}\r\n\r\n"))
                .starts_with("HTTP/1.1 405")
        );
    }
}
