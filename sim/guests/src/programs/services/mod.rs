//! The built-in nodes that speak HTTP. They are state machines without a process, and use the programs' network.
//!
//! - `client`: the load of an `http_client`.
//! - `server`: the connections of an HTTP server.
//! - `https`: its TLS.
//! - `handler`: what it does with a request. `stub` and `registry` are handlers.

mod client;
mod server;
pub mod https;
mod handler;
mod stub;
mod registry;

use std::{ops::Range, path::PathBuf};

use trial_model::{
    command::NodeCommand,
    event::HaltReason,
    machine::{DisconnectReason, Effects, Input, Outgoing},
    printable::printable,
    time::{Instant, Now, Timestamp},
    units::NodeId,
};
use trial_scenario::{Scenario, file::Actor, values::Span};
use trial_services::{client::SentRequest, registry::Registry};
use trial_trace::InputKind;
use trial_world::{
    NodeIndex, World,
    network::{Arrival, Network, Segment, StreamEnd},
};

pub use self::client::LoadClient;
use self::{
    handler::{Handler, ServedRequest},
    server::HttpServer,
};
use super::addresses::Addresses;
use crate::{
    ProgramOutcome,
    inputs::Inputs,
    logins::{self, TokenSource},
};

pub struct Services {
    all: Vec<Service>,
    pub chaos: Span,
    /// The realm files of the stubs.
    files: Vec<PathBuf>,
}

struct Service {
    node: NodeId,
    name: String,
    role: ServiceRole,
    /// What its machine has received, and it has not read yet.
    unread: Vec<Arrival>,
}

enum ServiceRole {
    Client(Box<LoadClient>),
    Server(Box<HttpServer>),
}

/// What a service needs of the world during a step. Its timers use the world's time.
struct ServiceStep<'a> {
    node: NodeId,
    now: Instant,
    clock: Now,
    /// Empty while the stack starts.
    chaos: Range<Instant>,
    /// The factor of a client's rate. 0 is a silence.
    pace: u32,
    network: &'a mut Network,
    effects: &'a mut Effects,
}

impl Services {
    pub fn new(
        scenario: &Scenario,
        seed: u64,
        addresses: &Addresses,
        inputs: &Inputs,
    ) -> Result<Services, String> {
        let mut all = Vec::new();
        for client in scenario.clients() {
            let actor = &scenario.workload[client.actor];
            let server = |handler: Box<dyn Handler>| {
                let endpoint = actor.endpoint().expect("an HTTP server has an endpoint");
                let tls = endpoint.https.then(|| https::TlsSession::config(scenario.host_names(&client)));
                tls.transpose()
                    .map(|tls| ServiceRole::Server(Box::new(HttpServer::new(endpoint, tls, handler))))
            };
            let role = match actor {
                Actor::HttpClient(it) => {
                    let load = TokenSource::of(scenario, it, seed).and_then(|tokens| {
                        LoadClient::new(it, seed, addresses, inputs.of(client.actor), tokens)
                    });
                    ServiceRole::Client(Box::new(
                        load.map_err(|why| format!("{} cannot send: {why}", it.name))?,
                    ))
                }
                Actor::HttpStub(it) => {
                    let provider = logins::provider(scenario, it, seed, &it.name)?;
                    server(Box::new(stub::FaultyStub::new(it, seed, provider)))?
                }
                Actor::SchemaRegistry(_) => server(Box::new(inputs.registry.clone()))?,
                other => {
                    assert!(!other.is_service(), "`{}` needs a state machine", other.key());
                    continue;
                }
            };
            all.push(Service { node: client.id, name: client.name, role, unread: Vec::new() });
        }
        let files = scenario.oidc_providers().flat_map(|(_, it)| &it.realms).map(PathBuf::from).collect();
        Ok(Services { all, chaos: scenario.phases.chaos, files })
    }

    pub fn reseed(&mut self, seed: u64) {
        for service in &mut self.all {
            if let ServiceRole::Server(server) = &mut service.role {
                server.handler.reseed(seed);
            }
        }
    }

    pub fn next_request(&self) -> Option<Instant> {
        let next = |it: &Service| if let ServiceRole::Client(client) = &it.role { client.next } else { None };
        self.all.iter().filter_map(next).max()
    }

    pub fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.all.iter().map(|it| it.node)
    }

    /// The requests of an `http_client`.
    pub fn sent_by(&self, name: &str) -> Option<(NodeId, &[SentRequest])> {
        let it = self.all.iter().find(|it| it.name == name)?;
        if let ServiceRole::Client(load) = &it.role { Some((it.node, &load.client.sent)) } else { None }
    }

    /// The `http_client` on this node.
    pub fn load(&mut self, node: NodeId) -> Option<&mut LoadClient> {
        if let ServiceRole::Client(load) = &mut self.of(node)?.role { Some(load) } else { None }
    }

    /// The header with the token of the `http_client` with this name, or of the first that has a login.
    pub fn authorization(&mut self, name: Option<&str>, now: Timestamp) -> Option<(String, String)> {
        let mut named = self.all.iter_mut().filter(|it| name.is_none_or(|name| it.name == name));
        named.find_map(|it| match &mut it.role {
            ServiceRole::Client(load) => load.tokens.as_mut()?.header(now).ok(),
            ServiceRole::Server(_) => None,
        })
    }

    /// The requests that took effect at a server.
    pub(crate) fn served_by(&self, name: &str) -> Option<(NodeId, &[ServedRequest])> {
        let it = self.all.iter().find(|it| it.name == name)?;
        Some((it.node, it.handler()?.served()))
    }

    /// When a stub was first slow or failed.
    pub(crate) fn first_stub_fault(&self) -> Option<Instant> {
        self.all.iter().filter_map(|it| it.handler()?.first_fault()).min()
    }

    pub fn registry(&self) -> Option<&Registry> {
        self.all.iter().find_map(|it| it.handler()?.registry())
    }

    /// Until when requests are in flight. A request that only repeats an earlier one, as a health check does, is left out.
    pub fn busy_until(&self) -> Instant {
        let all = self.all.iter().map(|it| match &it.role {
            ServiceRole::Client(it) => it.busy_until(),
            ServiceRole::Server(it) => it.busy_until,
        });
        all.max().unwrap_or(Instant::ZERO)
    }

    /// Returns when the next request is due, if the node is an `http_client`.
    pub(crate) fn begin_burst(&mut self, now: Instant, node: NodeId, factor: u32) -> Option<Instant> {
        let ServiceRole::Client(load) = &mut self.of(node)?.role else { return None };
        load.begin_burst(now, factor)
    }

    pub(super) fn step(&mut self, world: &mut World, index: NodeIndex) {
        let (node, now, mut effects) = (world.slots[index].id, world.now(), Effects::new());
        let chaos = world.director.stack_ready().map_or(now..now, |ready| ready..ready + self.chaos.0);
        let pace = world.director.workload.pace_of(node);
        let Some(service) = self.of(node) else { return };
        let local = world.slots[index].clock.now(now).monotonic;
        let on_own_clock = |due: Instant| local + due.max(now).since(now);
        while !world.has_ended()
            && let Some((clock, input)) = world.take_input(index, || service.deadline().map(on_own_clock))
        {
            let kind = InputKind::from(&input);
            world.note_input(index, &input);
            let (chaos, network) = (chaos.clone(), &mut world.network);
            let result = service.step(
                input,
                &mut ServiceStep { node, now, clock, chaos, pace, network, effects: &mut effects },
            );
            let halts = effects.halt.is_some();
            world.guest_stepped(index, kind, &mut effects);
            world.perform(index, &mut effects);
            result.err().into_iter().for_each(|why| world.give_up_programs(None, why));
            if halts {
                return self.crash(now, node);
            }
        }
    }

    /// Does the work of the kernel, which goes on while the service is paused.
    pub fn arrive(&mut self, now: Instant, arrival: Arrival, network: &mut Network) {
        let Arrival { to: node, from: peer, end, .. } = arrival;
        let Some(service) = self.of(node) else { return };
        match (&arrival.segment, end) {
            (Segment::WantsAck(sent), _) => network.send_segment(now, node, peer, end, Segment::Ack(*sent)),
            (Segment::Knock { to, .. }, StreamEnd::Server(connection)) => {
                if let ServiceRole::Server(server) = &mut service.role
                    && server.accept(now, connection, *to)
                {
                    network.send_segment(now, node, peer, end, Segment::Opened);
                } else {
                    network.send(now, node, Outgoing::Close { connection });
                }
            }
            _ => service.unread.push(arrival),
        }
    }

    /// A fault has ended a node. It keeps its records and schemas.
    pub fn crash(&mut self, now: Instant, node: NodeId) {
        let Some(service) = self.of(node) else { return };
        service.unread.clear();
        match &mut service.role {
            ServiceRole::Client(it) => it.client.crash(now.0),
            ServiceRole::Server(it) => it.crash(),
        }
    }

    /// Adds a line for each service to the report, and what went wrong.
    pub fn report(&self, outcome: &mut ProgramOutcome) {
        outcome.files_read.extend(self.files.iter().cloned());
        for Service { name, role, .. } in &self.all {
            let lines = match role {
                ServiceRole::Client(it) => {
                    outcome.without_load = outcome.without_load.take().or_else(|| it.why_untested());
                    outcome.requests.push(it.totals());
                    it.lines()
                }
                ServiceRole::Server(it) => it.lines(),
            };
            outcome.notes.extend(lines.iter().map(|line| format!("{name}: {}", printable(line))));
        }
    }

    fn of(&mut self, node: NodeId) -> Option<&mut Service> {
        self.all.iter_mut().find(|it| it.node == node)
    }
}

impl Service {
    fn handler(&self) -> Option<&dyn Handler> {
        if let ServiceRole::Server(it) = &self.role { Some(&*it.handler) } else { None }
    }

    fn deadline(&self) -> Option<Instant> {
        match &self.role {
            _ if !self.unread.is_empty() => Some(Instant::ZERO),
            ServiceRole::Client(it) => it.deadline(),
            ServiceRole::Server(it) => it.deadline(),
        }
    }

    fn step(&mut self, input: Input, step: &mut ServiceStep<'_>) -> Result<(), String> {
        match input {
            Input::Told(command) if *command == NodeCommand::Shutdown => {
                step.effects.halt = Some(HaltReason::Shutdown)
            }
            // A deadline follows all other inputs. So no channel is used again before the end of its connection is read.
            Input::Disconnected { peer, channel, why } => self.lose(peer, StreamEnd::Client(channel), why),
            Input::Start | Input::Deadline => match (&mut self.role, std::mem::take(&mut self.unread)) {
                (ServiceRole::Client(it), unread) => {
                    it.step(unread, step).map_err(|why| format!("{} cannot send: {why}", self.name))?
                }
                (ServiceRole::Server(it), unread) => it.step(unread, step),
            },
            _ => {}
        }
        Ok(())
    }

    fn lose(&mut self, from: NodeId, end: StreamEnd, why: DisconnectReason) {
        self.unread.push(Arrival { to: self.node, from, end, segment: Segment::Ends(why) });
    }
}
