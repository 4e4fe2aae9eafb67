//! The names and services that a program has used. A search aims its faults at them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The verbs of SQL, HTTP, Redis and MongoDB. They name the kinds of requests.
const VERBS: [&str; 24] = [
    "COMMIT", "ROLLBACK", "BEGIN", "INSERT", "UPDATE", "DELETE", "MERGE", "COPY", "SELECT", "POST", "PUT",
    "PATCH", "GET", "SET", "INCR", "DECR", "PUSH", "SADD", "ZADD", "XADD", "EVAL", "EXEC", "PUBLISH", "FIND",
];
/// A verb is within so many bytes of the beginning of its request.
const HEAD: usize = 96;

/// What one instance has done on the network, apart from Kafka's protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contacts {
    /// The host names of other nodes that it has looked up.
    pub names: BTreeSet<String>,
    /// Its requests to each service, by their verb. The verb is empty if it is not known, as under TLS.
    pub requests: BTreeMap<String, BTreeMap<String, RequestTimes>>,
    /// Whether it has listened on a TCP port.
    pub is_server: bool,
}

/// When requests of a kind were sent, in nanoseconds of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestTimes {
    /// How many there were.
    pub count: u64,
    /// The first.
    pub first: u64,
    /// The last.
    pub last: u64,
}

impl Contacts {
    /// Counts a request that begins with these bytes.
    pub fn note_request(&mut self, service: String, bytes: &[u8], now: u64) {
        let head = &bytes[..bytes.len().min(HEAD)];
        let verb =
            VERBS.iter().filter_map(|it| Some((find_text(head, it)?, *it))).min().map_or("", |it| it.1);
        let kinds = self.requests.entry(service).or_default();
        let times = kinds.entry(verb.into()).or_insert(RequestTimes { count: 0, first: now, last: now });
        (times.count, times.last) = (times.count + 1, now);
    }
}

/// Where a text begins, in upper or lower case.
pub fn find_text(bytes: &[u8], text: &str) -> Option<usize> {
    bytes.windows(text.len().max(1)).position(|it| it.eq_ignore_ascii_case(text.as_bytes()))
}
