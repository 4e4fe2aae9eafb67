//! The addresses around the user's programs: the host names of the workload, and the brokers' own listeners.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    file::{Actor, Client, Program, Scenario},
    workload::{RunsAs, http_client::HttpClient},
};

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

impl Scenario {
    /// The names by which programs reach a client. A built-in Kafka client has none.
    pub fn host_names(&self, client: &Client) -> Vec<String> {
        let actor = &self.workload[client.actor];
        if actor.about().runs_as == RunsAs::Model {
            return Vec::new();
        }
        if actor.spares().contains(&client.nth) {
            return vec![client.name.clone()];
        }
        let shared = (actor.count() > 1).then(|| actor.name().into());
        let mut all: Vec<String> =
            [client.name.clone()].into_iter().chain(shared).chain(actor.hosts().iter().cloned()).collect();
        if let Actor::Program(it) = actor {
            all.extend(it.hostname.clone().filter(|name| !all.contains(name)));
        }
        all
    }

    /// The host names of the entries of the workload whose index `is_meant` chooses. Empty if a count is too large, which the
    /// loader reports by itself.
    pub fn host_names_of(&self, is_meant: impl Fn(usize) -> bool) -> Vec<String> {
        let is_sound = self.workload.iter().all(|it| it.count() <= Actor::MAX_COUNT);
        let clients = if is_sound { self.clients() } else { Vec::new() };
        clients.iter().filter(|it| is_meant(it.actor)).flat_map(|client| self.host_names(client)).collect()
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
        self.workload.iter().filter_map(|it| it.endpoint()).any(|it| it.https)
    }

    /// Whether a stub is slow or fails at random.
    pub fn has_stub_faults(&self) -> bool {
        self.workload.iter().any(Actor::is_faulty_stub)
    }

    /// Makes all stubs reliable.
    pub fn remove_stub_faults(&mut self) {
        self.workload.iter_mut().for_each(|it| it.remove_own_faults());
    }
}
