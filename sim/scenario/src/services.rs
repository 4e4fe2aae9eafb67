//! What stands around the user's programs: an HTTP client, stubs of outside APIs, a schema registry, and the brokers' own
//! addresses.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    file::{Actor, Client, Program, Scenario},
    input::Input,
    values::{Chance, Rate, Span, Spread},
};

/// Sends HTTP requests with unique ids, and remembers which were accepted, rejected or failed. It never retries. After the
/// faults it sends new requests until the service has recovered, unless `requests` or `until` has ended it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpClient {
    /// Name of the node.
    pub name: String,
    /// Default: `"POST"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Such as `"http://api:8000/orders/{id}"`. The instances of a program get the requests in turn.
    pub url: String,
    /// Requests that it sends, such as `"10/s"`. A request waits while one with the same key is in flight.
    pub rate: Rate,
    /// The body, the key and the headers of each request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub input: Option<Box<Input>>,
    /// How long it waits for a response. Default: `"10s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// Where the response has the id, if the server assigns it: a JSON pointer such as `"/id"`, the whole `"body"`, or the
    /// last segment of its `"location"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id_from: Option<String>,
    /// It stops after this many requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requests: Option<u64>,
    /// When it begins, counted from the stack's readiness. Default: `"0s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Span>,
    /// When it stops for good. Default: its load ends with the chaos phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Span>,
}

/// An HTTP server that stands in for an outside API, and remembers the requests that took effect.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HttpStub {
    /// Name of the node, and its host name.
    pub name: String,
    /// Whether it speaks HTTPS. Programs get its authority as /tmp/stubs/ca.pem, and in variables such as `SSL_CERT_FILE`.
    /// Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub https: bool,
    /// Default: 80, or 443 with `https`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// More host names, such as `["api.pay.example"]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// The status for requests that no route matches. Default: 200, or 404 with `routes` and without `body`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// The body for those requests, as in a route.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<Value>,
    /// Responses by method and path. The first match applies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub routes: Vec<StubRoute>,
    /// Time from a request to its response. Default: `"1ms"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency: Option<Spread>,
    /// Delays some requests during the chaos phase, such as `{ "chance": 0.05, "by": "15s" }`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slow: Option<StubDelay>,
    /// Fails some requests during the chaos phase, such as `{ "chance": 0.05 }`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fails: Option<StubFailure>,
    /// Requests with the same value in this header take effect once. `""` for an API without one. Default:
    /// `"Idempotency-Key"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idempotency_header: Option<String>,
}

/// The response of a stub to some requests.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StubRoute {
    /// Default: every method.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Such as `"/charges/*/capture"`. `*` stands for one segment, and at the end for all further ones.
    pub path: String,
    /// Default: 200.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// Headers of the response.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// JSON or text. `{seq}` stands for the number of the request, and a whole string `"{/amount}"` for that field of it.
    /// Default: `{}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<Value>,
    /// Whether the requests take effect. Default: with 2xx, except for GET, HEAD and OPTIONS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effect: Option<bool>,
}

/// Slow requests of a stub. They take effect even if their client has timed out.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StubDelay {
    /// Share of the requests.
    pub chance: Chance,
    /// How much longer they take.
    pub by: Spread,
    /// Default: either, at random.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<StubMoment>,
}

/// Failing requests of a stub.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StubFailure {
    /// Share of the requests.
    pub chance: Chance,
    /// Default: either, at random.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<StubMoment>,
    /// Default: 500.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
    /// Resets the connection in place of a response. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reset: bool,
}

/// When a fault of a stub hits a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StubMoment {
    /// Before it takes effect.
    Before,
    /// After it has taken effect.
    After,
}

/// A schema registry with Confluent's REST API. Its schemas survive a crash.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SchemaRegistry {
    /// Name of the node, and its host name.
    pub name: String,
    /// Default: 8081.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// More host names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
}

/// A further address at which programs reach a broker. Metadata still names it `broker-1:9092`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BrokerListener {
    /// The number of the broker. Default: all brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broker: Option<u32>,
    /// A host name or an IPv4 address.
    pub host: String,
    /// The port.
    pub port: u16,
    /// Why a client that starts from this address cannot reach the brokers, such as a wrong `advertised.listeners`. A program
    /// that uses no other address fails the run with this text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unusable: Option<String>,
}

impl Actor {
    /// Whether it is a built-in node that speaks HTTP.
    pub fn is_service(&self) -> bool {
        matches!(self, Actor::HttpClient(_) | Actor::HttpStub(_) | Actor::SchemaRegistry(_))
    }

    /// Whether it is a stub that is slow or fails at random.
    pub fn is_faulty_stub(&self) -> bool {
        matches!(self, Actor::HttpStub(it) if it.slow.is_some() || it.fails.is_some())
    }
}

impl Scenario {
    /// The names by which programs reach a client. A built-in Kafka client has none.
    pub fn host_names(&self, client: &Client) -> Vec<String> {
        let actor = &self.workload[client.actor];
        let more: &[String] = match actor {
            Actor::Program(it) if client.nth >= it.count => return vec![client.name.clone()],
            Actor::Program(it) => &it.hosts,
            Actor::HttpStub(it) => &it.hosts,
            Actor::SchemaRegistry(it) => &it.hosts,
            Actor::HttpClient(_) => &[],
            _ => return Vec::new(),
        };
        let shared = (actor.count() > 1).then(|| actor.name().into());
        let mut all: Vec<String> =
            [client.name.clone()].into_iter().chain(shared).chain(more.iter().cloned()).collect();
        if let Actor::Program(it) = actor {
            all.extend(it.hostname.clone().filter(|name| !all.contains(name)));
        }
        all
    }

    /// The entries of the workload that are an `http_client`.
    pub fn http_clients(&self) -> impl Iterator<Item = &HttpClient> {
        self.workload
            .iter()
            .filter_map(|it| if let Actor::HttpClient(client) = it { Some(client) } else { None })
    }

    /// The program that a client's URL names. `None` for a stub.
    pub fn program_behind(&self, client: &HttpClient) -> Option<&Program> {
        let host = client.url.split_once("://")?.1.split([':', '/', '?', '#']).next()?;
        let is_named =
            |node: &Client| self.host_names(node).iter().any(|name| name.eq_ignore_ascii_case(host));
        match &self.workload[self.all_clients().into_iter().find(is_named)?.actor] {
            Actor::Program(program) => Some(program),
            _ => None,
        }
    }

    /// Whether a stub speaks HTTPS.
    pub fn has_https(&self) -> bool {
        self.workload.iter().any(|it| matches!(it, Actor::HttpStub(it) if it.https))
    }

    /// Whether a stub is slow or fails at random.
    pub fn has_stub_faults(&self) -> bool {
        self.workload.iter().any(Actor::is_faulty_stub)
    }

    /// Makes all stubs reliable.
    pub fn remove_stub_faults(&mut self) {
        for actor in &mut self.workload {
            if let Actor::HttpStub(it) = actor {
                (it.slow, it.fails) = (None, None);
            }
        }
    }
}
