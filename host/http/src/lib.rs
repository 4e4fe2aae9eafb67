//! HTTP/1.1 without I/O (RFC 9112): messages, their bytes, and URLs.
//!
//! - `coding`: compressed bodies.
//! - `server`: serves requests on real sockets. A simulated server feeds a [`Parser`] itself.

pub mod coding;
pub mod server;

use std::fmt;

/// The longest head of a message, unless [`Limits`] lower it.
pub const MAX_HEAD: usize = 64 << 10;
/// The longest body, unless [`Limits`] lower it.
pub const MAX_BODY: usize = 64 << 20;
const MAX_HEADERS: usize = 128;
const CONTENT_ENCODING: &str = "content-encoding";
/// What a server sends when [`Parser::take_continue`] says so.
pub const CONTINUE: &[u8] = b"HTTP/1.1 100 Continue\r\n\r\n";

/// Names and values, in the order of the message.
pub type Headers = Vec<(String, String)>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    pub method: String,
    /// The path and the query, percent-encoded.
    pub target: String,
    pub headers: Headers,
    pub body: Vec<u8>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Response {
    pub status: u16,
    pub headers: Headers,
    pub body: Vec<u8>,
}

/// Which messages a [`Parser`] accepts.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The longest head, in KiB. A longer one is rejected with 431.
    pub head_kib: usize,
    /// The longest body, in MiB. A longer one is rejected with 413.
    pub body_mib: usize,
    /// Whether bodies may be chunked, and are decompressed. If not, `Transfer-Encoding` is rejected with 411.
    pub decodes: bool,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { head_kib: MAX_HEAD >> 10, body_mib: MAX_BODY >> 20, decodes: true }
    }
}

/// Why bytes are no message. The connection cannot go on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// The status with which a server responds.
    pub status: u16,
    pub why: String,
}

impl Request {
    /// A request without a body.
    pub fn new(method: &str, url: &Url) -> Request {
        let headers = vec![("Host".into(), url.authority())];
        Request { method: method.into(), target: url.target.clone(), headers, body: Vec::new() }
    }

    /// The first header with this name, in any case.
    pub fn header(&self, name: &str) -> Option<&str> {
        values(&self.headers, name).next()
    }

    /// All headers with this name, in any case.
    pub fn headers_named(&self, name: &str) -> impl Iterator<Item = &str> {
        values(&self.headers, name)
    }

    /// The codings of its body, if [`Parser`] could not decode them.
    pub fn unreadable_coding(&self) -> Option<&str> {
        self.header(CONTENT_ENCODING)
    }

    /// The target without its query.
    pub fn path(&self) -> &str {
        self.target.split_once('?').map_or(&self.target, |it| it.0)
    }

    /// The fields of its body, if that is a form.
    pub fn form(&self) -> Option<Vec<(String, String)>> {
        let kind = self.header("content-type")?.split(';').next()?.trim();
        let is_form = kind.eq_ignore_ascii_case("application/x-www-form-urlencoded");
        is_form.then(|| form_fields(&String::from_utf8_lossy(&self.body)))
    }

    /// Whether the server closes the connection after its response.
    pub fn closes(&self) -> bool {
        has_token(&self.headers, "connection", "close")
    }

    /// Adds `Content-Length`.
    pub fn to_bytes(&self) -> Vec<u8> {
        let has_body = !self.body.is_empty() || matches!(&*self.method, "POST" | "PUT" | "PATCH");
        let line = format!("{} {} HTTP/1.1", self.method, self.target);
        let head = head(line, &self.headers, has_body.then_some(self.body.len()));
        [head.as_bytes(), b"\r\n", &self.body].concat()
    }
}

impl Response {
    pub fn new(status: u16, content_type: &str, body: impl Into<Vec<u8>>) -> Response {
        Response { status, headers: vec![("Content-Type".into(), content_type.into())], body: body.into() }
    }

    /// The first header with this name, in any case.
    pub fn header(&self, name: &str) -> Option<&str> {
        values(&self.headers, name).next()
    }

    /// The codings of its body, if [`Parser`] could not decode them.
    pub fn unreadable_coding(&self) -> Option<&str> {
        self.header(CONTENT_ENCODING)
    }

    /// Whether the connection takes no further request.
    pub fn closes(&self) -> bool {
        has_token(&self.headers, "connection", "close")
    }

    /// The response to `request`. Adds `Content-Length` and `Connection`.
    pub fn to_bytes(&self, request: &Request) -> Vec<u8> {
        let length = may_have_body(self.status).then_some(self.body.len());
        let mut head =
            head(format!("HTTP/1.1 {} {}", self.status, reason(self.status)), &self.headers, length);
        if self.header("connection").is_none() {
            head += if request.closes() { "Connection: close\r\n" } else { "Connection: keep-alive\r\n" };
        }
        let body = if length.is_none() || request.method == "HEAD" { &[] } else { &self.body[..] };
        [head.as_bytes(), b"\r\n", body].concat()
    }
}

impl ParseError {
    fn new(status: u16, why: impl Into<String>) -> ParseError {
        ParseError { status, why: why.into() }
    }

    /// The response with which a server closes the connection.
    pub fn response(&self) -> Response {
        let mut response = Response::new(self.status, "text/plain", format!("{self}\n"));
        response.headers.push(("Connection".into(), "close".into()));
        response
    }

    /// The bytes of that response.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.response().to_bytes(&Request::default())
    }
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.why)
    }
}

/// Reads the requests, or the responses, of one connection. A message of HTTP/1.0 without keep-alive gets the header
/// `Connection: close`. A body is decoded, and its message loses `Content-Encoding`. If that fails, both stay as they are.
#[derive(Debug, Default)]
pub struct Parser {
    limits: Limits,
    unread: Vec<u8>,
    /// The message whose head is read.
    message: Option<(Request, u16)>,
    expects: BodyPart,
    owes_continue: bool,
    is_closed: bool,
}

#[derive(Clone, Copy, Debug, Default)]
enum BodyPart {
    Bytes(usize),
    ChunkSize,
    Chunk(usize),
    Trailer,
    #[default]
    UntilClose,
}

impl Parser {
    pub fn new(limits: Limits) -> Parser {
        Parser { limits, ..Parser::default() }
    }

    /// Whether it holds no part of a message.
    pub fn is_idle(&self) -> bool {
        self.unread.is_empty() && self.message.is_none()
    }

    pub fn push(&mut self, bytes: &[u8]) {
        self.unread.extend_from_slice(bytes);
    }

    /// The peer sends no more. That ends a response without a length.
    pub fn close(&mut self) {
        self.is_closed = true;
    }

    /// Whether the client waits for [`CONTINUE`]. Ask when `request` has returned `None`.
    pub fn take_continue(&mut self) -> bool {
        std::mem::take(&mut self.owes_continue)
    }

    /// The next request, if it is complete.
    pub fn request(&mut self) -> Result<Option<Request>, ParseError> {
        if self.message.is_none() {
            let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
            let mut head = httparse::Request::new(&mut headers);
            let Some(length) = self.head_length(head.parse(&self.unread))? else { return Ok(None) };
            let headers = headers_of(head.headers, head.version);
            let [method, target] = [head.method, head.path].map(|it| it.unwrap_or_default().to_owned());
            self.owes_continue = head.version == Some(1) && has_token(&headers, "expect", "100-continue");
            self.expects = framing(&headers, self.limits)?.unwrap_or(BodyPart::Bytes(0));
            self.message = Some((Request { method, target, headers, body: Vec::new() }, 0));
            self.unread.drain(..length);
        }
        Ok(self.read_body()?.map(|it| it.0))
    }

    /// The final response to a request with this method, if it is complete.
    pub fn response(&mut self, method: &str) -> Result<Option<Response>, ParseError> {
        while self.message.is_none() {
            let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
            let mut head = httparse::Response::new(&mut headers);
            let Some(length) = self.head_length(head.parse(&self.unread))? else { return Ok(None) };
            let (status, headers) = (head.code.unwrap_or_default(), headers_of(head.headers, head.version));
            self.unread.drain(..length);
            if status >= 200 {
                let has_body = may_have_body(status) && method != "HEAD";
                self.expects = if has_body {
                    framing(&headers, self.limits)?.unwrap_or_default()
                } else {
                    BodyPart::Bytes(0)
                };
                self.message = Some((Request { headers, ..Request::default() }, status));
            }
        }
        Ok(self.read_body()?.map(|(Request { headers, body, .. }, status)| Response {
            status,
            headers,
            body,
        }))
    }

    fn head_length(&self, parsed: httparse::Result<usize>) -> Result<Option<usize>, ParseError> {
        let kib = self.limits.head_kib;
        match parsed {
            Ok(httparse::Status::Complete(length)) if length <= kib << 10 => Ok(Some(length)),
            Ok(httparse::Status::Partial) if self.unread.len() <= kib << 10 => Ok(None),
            Ok(_) | Err(httparse::Error::TooManyHeaders) => {
                let why = format!("the head has more than {kib} KiB or {MAX_HEADERS} headers");
                Err(ParseError::new(431, why))
            }
            Err(error) => Err(match &self.unread[..] {
                [0x15 | 0x16, ..] => ParseError::new(400, "this is TLS, not plain HTTP"),
                [b'P', b'R', b'I', b' ', ..] => {
                    ParseError::new(505, "this is HTTP/2, and only HTTP/1 is supported")
                }
                _ => ParseError::new(400, format!("this is not HTTP: {error}")),
            }),
        }
    }

    fn read_body(&mut self) -> Result<Option<(Request, u16)>, ParseError> {
        let Some((Request { body, .. }, _)) = &mut self.message else { return Ok(None) };
        let bad_chunk = || ParseError::new(400, "a chunk of the body is malformed");
        let Limits { head_kib, body_mib, decodes } = self.limits;
        let (max_head, max_body) = (head_kib << 10, body_mib << 20);
        let mut rest = &self.unread[..];
        let is_complete = loop {
            match self.expects {
                BodyPart::Bytes(size) | BodyPart::Chunk(size) if size > max_body - body.len() => {
                    return Err(ParseError::new(413, format!("the body has more than {body_mib} MiB")));
                }
                BodyPart::UntilClose if self.is_closed || rest.len() > max_body => {
                    self.expects = BodyPart::Bytes(rest.len());
                }
                BodyPart::Bytes(size) if rest.len() >= size => {
                    body.extend_from_slice(&rest[..size]);
                    rest = &rest[size..];
                    break true;
                }
                BodyPart::Chunk(size) if rest.len() >= size + 2 => {
                    body.extend_from_slice(&rest[..size]);
                    rest = rest[size..].strip_prefix(b"\r\n").ok_or_else(bad_chunk)?;
                    self.expects = BodyPart::ChunkSize;
                }
                BodyPart::ChunkSize => match httparse::parse_chunk_size(rest) {
                    Ok(httparse::Status::Complete((length, size))) => {
                        rest = &rest[length..];
                        let size = usize::try_from(size).unwrap_or(usize::MAX);
                        self.expects = if size == 0 { BodyPart::Trailer } else { BodyPart::Chunk(size) };
                    }
                    Ok(httparse::Status::Partial) if rest.len() <= max_head => break false,
                    _ => return Err(bad_chunk()),
                },
                BodyPart::Trailer => {
                    match httparse::parse_headers(rest, &mut [httparse::EMPTY_HEADER; MAX_HEADERS]) {
                        Ok(httparse::Status::Complete((length, _))) => {
                            rest = &rest[length..];
                            break true;
                        }
                        Ok(httparse::Status::Partial) if rest.len() <= max_head => break false,
                        _ => return Err(bad_chunk()),
                    }
                }
                _ => break false,
            }
        };
        let read = self.unread.len() - rest.len();
        self.unread.drain(..read);
        self.owes_continue &= !is_complete;
        Ok(self
            .message
            .take_if(|_| is_complete)
            .map(|(message, status)| (if decodes { decoded(message) } else { message }, status)))
    }
}

/// An `http://` URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Url {
    pub host: String,
    pub port: u16,
    /// The path and the query, percent-encoded.
    pub target: String,
}

impl Url {
    /// Fails with a sentence.
    pub fn parse(text: &str) -> Result<Url, String> {
        let wrong = || format!("expected a URL such as \"http://api:8000/orders\", not {text:?}");
        let rest = text.strip_prefix("http://").ok_or_else(wrong)?;
        let rest = rest.split_once('#').map_or(rest, |it| it.0);
        let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let (host, port) = authority.split_once(':').unwrap_or((authority, "80"));
        let port = port.parse().ok().filter(|port| *port != 0 && !host.is_empty()).ok_or_else(wrong)?;
        let slash = if path.starts_with('/') { "" } else { "/" };
        let path = percent_encode(path, |it| it.is_ascii_graphic() && !b"\"<>".contains(&it));
        Ok(Url { host: host.into(), port, target: format!("{slash}{path}") })
    }

    /// The value of `Host`.
    pub fn authority(&self) -> String {
        if self.port == 80 { self.host.clone() } else { format!("{}:{}", self.host, self.port) }
    }
}

/// Writes `%XX` for each byte that does not stay.
pub fn percent_encode(text: &str, stays: impl Fn(u8) -> bool) -> String {
    text.bytes().map(|it| if stays(it) { char::from(it).to_string() } else { format!("%{it:02X}") }).collect()
}

/// The reverse of [`percent_encode`]. A `%` without two hexadecimal digits stays.
pub fn percent_decode(text: &str) -> String {
    let mut pieces = text.split('%');
    let mut bytes = Vec::from(pieces.next().unwrap_or_default());
    for piece in pieces {
        let hex = piece.get(..2).filter(|hex| hex.bytes().all(|it| it.is_ascii_hexdigit()));
        match hex.and_then(|hex| u8::from_str_radix(hex, 16).ok()) {
            Some(byte) => bytes.extend([byte].into_iter().chain(piece.bytes().skip(2))),
            None => bytes.extend(b"%".iter().copied().chain(piece.bytes())),
        }
    }
    String::from_utf8_lossy(&bytes).into()
}

/// The names and values of a query, or of a body in `application/x-www-form-urlencoded`.
pub fn form_fields(text: &str) -> Vec<(String, String)> {
    let decode = |part: &str| percent_decode(&part.replace('+', " "));
    let pairs = text.split('&').filter(|it| !it.is_empty()).map(|it| it.split_once('=').unwrap_or((it, "")));
    pairs.map(|(name, value)| (decode(name), decode(value))).collect()
}

fn values<'a>(headers: &'a Headers, name: &str) -> impl Iterator<Item = &'a str> {
    headers.iter().filter(move |it| it.0.eq_ignore_ascii_case(name)).map(|it| it.1.as_str())
}

fn has_token(headers: &Headers, name: &str, token: &str) -> bool {
    values(headers, name).flat_map(|it| it.split(',')).any(|it| it.trim().eq_ignore_ascii_case(token))
}

fn headers_of(parsed: &[httparse::Header<'_>], minor_version: Option<u8>) -> Headers {
    let mut headers: Headers =
        parsed.iter().map(|it| (it.name.into(), String::from_utf8_lossy(it.value).trim().into())).collect();
    if minor_version == Some(0) && !has_token(&headers, "connection", "keep-alive") {
        headers.push(("Connection".into(), "close".into()));
    }
    headers
}

fn decoded(mut message: Request) -> Request {
    let codings = values(&message.headers, CONTENT_ENCODING).flat_map(|it| it.split(',')).map(str::trim);
    let codings: Vec<&str> = codings.collect();
    if !codings.is_empty()
        && let Some(body) = coding::decode(&codings, &message.body)
    {
        message.body = body;
        message.headers.retain(|it| !it.0.eq_ignore_ascii_case(CONTENT_ENCODING));
    }
    message
}

/// How the body begins, if the headers say so.
fn framing(headers: &Headers, limits: Limits) -> Result<Option<BodyPart>, ParseError> {
    match values(headers, "transfer-encoding").last() {
        Some(_) if !limits.decodes => return Err(ParseError::new(411, "the request must state its length")),
        Some(it) if it.eq_ignore_ascii_case("chunked") => return Ok(Some(BodyPart::ChunkSize)),
        Some(it) => return Err(ParseError::new(501, format!("Transfer-Encoding {it:?} is not supported"))),
        None => {}
    }
    let mut lengths = values(headers, "content-length");
    let Some(first) = lengths.next() else { return Ok(None) };
    match first.parse() {
        Ok(length) if !first.starts_with('+') && lengths.all(|it| it == first) => {
            Ok(Some(BodyPart::Bytes(length)))
        }
        _ => Err(ParseError::new(400, "Content-Length is not one number")),
    }
}

fn may_have_body(status: u16) -> bool {
    status >= 200 && status != 204 && status != 304
}

/// A head without its empty line. No value can begin another line.
fn head(first_line: String, headers: &Headers, length: Option<usize>) -> String {
    let frames =
        |name: &str| ["content-length", "transfer-encoding"].iter().any(|it| name.eq_ignore_ascii_case(it));
    let headers = headers.iter().filter(|it| !frames(&it.0)).map(|(name, value)| format!("{name}: {value}"));
    let lines =
        [first_line].into_iter().chain(headers).chain(length.map(|it| format!("Content-Length: {it}")));
    lines.map(|line| line.replace(['\r', '\n', '\0'], " ") + "\r\n").collect()
}

/// The reason phrase is optional, but clients put it into their errors. Stubs send these bytes, so another phrase would
/// change recorded runs.
fn reason(status: u16) -> &'static str {
    match status {
        200 => "OK",
        201 => "Created",
        202 => "Accepted",
        204 => "No Content",
        400 => "Bad Request",
        401 => "Unauthorized",
        402 => "Payment Required",
        403 => "Forbidden",
        404 => "Not Found",
        405 => "Method Not Allowed",
        409 => "Conflict",
        422 => "Unprocessable Content",
        429 => "Too Many Requests",
        500 => "Internal Server Error",
        502 => "Bad Gateway",
        503 => "Service Unavailable",
        504 => "Gateway Timeout",
        _ => "",
    }
}
