//! Apache Kafka's own servers as the brokers and controllers of the world.
//!
//! - `setup`: which Kafka each node runs, and with which settings.
//! - `warm_up`: a short run that makes later starts cheaper.
//! - `server`: one server, from its start to its end.
//! - `combined`: its controller, if it is a broker, too.
//! - `connections`: its sockets on the simulated network.
//! - `listeners`, `login`: SASL, for servers and for built-in clients.
//! - `tls`: the other end of its TLS sessions.
//! - `new_logs`, `new_topics`, `first_metadata`: the requests that wait in a planned start.
//! - `disk`: the faults of its disks.
//! - `inspection`: what checks see of it.
//! - `missing_lines`: the evidence that a Kafka with other log lines does not give.

mod setup;
mod warm_up;
mod server;
mod combined;
mod connections;
mod listeners;
mod login;
mod tls;
mod new_logs;
mod new_topics;
mod first_metadata;
mod disk;
mod inspection;
mod missing_lines;

use std::{collections::BTreeMap, path::Path};

use trial_judge::check::Gap;
use trial_kafka::{Installation, Witness};
use trial_model::{
    config::Release,
    machine::Effects,
    protocol::quotas::Requester,
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_programs::{Machine, Stage, StageMachines};
use trial_scenario::Scenario;
use trial_trace::{InputKind, digest::Chain, world_event::Stop};
use trial_world::{Guests, NodeIndex, World, director::Control, network::Network};

use self::{
    combined::{main_slot, perform_roles, say_of_roles},
    server::Server,
};
pub use self::{missing_lines::missing_lines, warm_up::prepare_kafka};
use super::{
    ProgramOutcome, WarmUpWorld,
    programs::Programs,
    visit::{ClockShift, Visited, Visitor},
};

pub(super) struct Cluster {
    /// In the order of their nodes. They must be gone before the stage is.
    servers: Vec<Server>,
    /// The server of each of the world's first slots. A combined server has two slots.
    server_of: Vec<usize>,
    shared: Shared,
    visitor: Option<Visitor>,
    /// A gap for each line that this Kafka does not print.
    missing_lines: Vec<Gap>,
    /// The servers that have ended themselves with an error, when, and with which.
    fatal: Vec<(Instant, NodeId, String)>,
}

/// What all servers have together.
struct Shared {
    stage: Stage,
    witness: Witness,
    new_logs: new_logs::NewLogs,
    new_topics: new_topics::NewTopics,
    first_metadata: first_metadata::FirstMetadata,
    /// The planned replicas of the topics that are created without an assignment.
    assignments: BTreeMap<String, Vec<Vec<u32>>>,
    installations: BTreeMap<Option<Release>, Installation>,
    kafka: trial_scenario::kafka::Kafka,
    listeners: Option<listeners::Listeners>,
    credentials: tls::ServerCredentials,
    /// The names of each built-in client: when it writes records or transactions, and otherwise.
    clients: BTreeMap<NodeId, [Requester; 2]>,
}

/// What a server needs of the world during a step.
struct Surroundings<'a> {
    now: Instant,
    shared: &'a mut Shared,
    network: &'a mut Network,
    /// The digest of the server's steps.
    chain: &'a mut Chain,
}

/// Makes Kafka's servers the processes of the brokers and controllers. Must be called before the first instant, and after
/// the programs are added. Their logs are written to `keep`.
pub fn add_kafka(world: &mut World, scenario: &Scenario, seed: u64, keep: Option<&Path>, build: WarmUpWorld) {
    match prepare_kafka(scenario, build, &mut |_| ())
        .and_then(|_| setup::cluster(scenario, seed, keep, false))
    {
        Ok(mut cluster) => {
            cluster.shared.stage.keeps_waiting = world.share_progress();
            cluster.missing_lines = missing_lines(scenario).unwrap_or_default();
            cluster.enter(world);
        }
        Err(why) => world.give_up_programs(None, why),
    }
}

impl Guests for Cluster {
    fn between_instants(&mut self, world: &mut World) {
        self.visit_between_instants(world);
    }

    fn step(&mut self, world: &mut World) {
        let now = world.now();
        // A machine's kernel takes what arrives, even while its server is paused.
        for arrival in world.network.take_arrivals(|node| node.role() != NodeRole::Client) {
            let index = world.index_of(arrival.to);
            world.slots[index].chain.step(now, &arrival);
            self.with_server(world, index, |server, around| server.arrive(arrival, around));
            world.wake(index);
        }
        for index in world.take_ready_servers() {
            self.step_server(world, index);
            // The slot of the broker has the deadline of a combined server.
            let main = main_slot(world, index);
            if main != index {
                self.step_server(world, main);
            }
        }
    }

    fn apply(&mut self, world: &mut World, control: &Control) -> bool {
        if let Control::BeginLink(id, fault) = control {
            world.network.begin(*id, combined::with_real_clients(fault, world.combined));
            return true;
        }
        let (Control::Upgrade { node, .. }
        | Control::BeginDisk(node, ..)
        | Control::BeginDir(node, ..)
        | Control::EndDisk(node, _)
        | Control::RemoveUnreadable(node)
        | Control::DamageFile(node, ..)) = *control
        else {
            return false;
        };
        let index = world.index_of(node);
        let done = self.with_server(world, index, |server, around| server.apply(control, around.shared));
        match done {
            None => return false,
            Some(Ok(told)) => told.into_iter().for_each(|event| say_of_roles(world, event)),
            Some(Err(why)) => world.give_up_programs(Some(node), why),
        }
        !matches!(control, Control::Upgrade { .. })
    }

    fn process_ended(&mut self, world: &mut World, index: NodeIndex, how: Stop, lost_disk: bool) {
        if main_slot(world, index) != index {
            return;
        }
        let local = world.slots[index].clock.now(world.now()).monotonic;
        let power = (how == Stop::PowerLoss).then_some(local);
        match self.with_server(world, index, |server, around| server.end(power, lost_disk, around)) {
            Some(Ok(told)) => told.into_iter().for_each(|event| say_of_roles(world, event)),
            Some(Err(why)) => world.give_up_programs(None, why),
            None => {}
        }
    }

    fn reseed(&mut self, seed: u64) {
        self.servers.iter_mut().for_each(|it| it.reseed(seed));
    }
}

impl Visited for Cluster {
    fn visitor(&mut self) -> &mut Option<Visitor> {
        &mut self.visitor
    }

    fn machine_of(&mut self, _: &World, index: NodeIndex) -> Option<(&mut Machine, &mut Stage, ClockShift)> {
        let server = &mut self.servers[*self.server_of.get(index)?];
        let shift = server.clock_shift();
        Some((&mut server.machine, &mut self.shared.stage, shift))
    }
}

impl Cluster {
    pub(super) fn stage_machines(&mut self) -> StageMachines<'_> {
        let machines = self.servers.iter_mut().map(|it| &mut it.machine).collect();
        StageMachines { stage: &mut self.shared.stage, machines }
    }

    /// Ends all servers.
    pub(super) fn finish(&mut self, outcome: &mut ProgramOutcome) {
        let Cluster { servers, shared, .. } = self;
        let unkept = servers.iter_mut().filter_map(|server| server.finish(shared).err()).last();
        outcome.unkept = outcome.unkept.take().or(unkept);
        outcome.cpu += shared.stage.cpu().all;
        outcome.start_cpu += shared.stage.cpu().starts;
        outcome.missing_lines.append(&mut self.missing_lines);
        outcome.fatal.append(&mut self.fatal);
    }

    fn enter(self, world: &mut World) {
        if let Some(programs) = world.guests::<Programs>() {
            programs.use_kafka(&self.shared.witness.book);
        }
        let slots = self.server_of.len();
        world.add_servers(Box::new(self), slots);
    }

    fn with_server<T>(
        &mut self,
        world: &mut World,
        index: NodeIndex,
        work: impl FnOnce(&mut Server, &mut Surroundings<'_>) -> T,
    ) -> Option<T> {
        let Cluster { servers, server_of, shared, .. } = self;
        let (now, network, chain) = (world.now(), &mut world.network, &mut world.slots[index].chain);
        Some(work(&mut servers[*server_of.get(index)?], &mut Surroundings { now, shared, network, chain }))
    }

    fn step_server(&mut self, world: &mut World, index: NodeIndex) {
        let (mut effects, main) = (Effects::new(), main_slot(world, index));
        while !world.has_ended()
            && let Some(deadline) = self.with_server(world, index, |server, _| server.deadline())
            && let Some((now, input)) = world.take_input(index, || deadline.filter(|_| main == index))
        {
            let (kind, node) = (InputKind::from(&input), world.slots[index].id);
            self.visit_before_step(world, index);
            world.note_input(index, &input);
            self.track_credentials(world, index, &input);
            let done = self.with_server(world, index, |server, around| {
                server.step(node, now, input, &mut effects, around)
            });
            self.inspect_server(world, main, now, &effects);
            match self.with_server(world, index, |server, _| server.take_controller_effects()).flatten() {
                Some((controller, mut own)) => {
                    let second = world.index_of(controller);
                    self.inspect_server(world, second, now, &own);
                    perform_roles(world, self, index, kind, [(main, &mut effects), (second, &mut own)]);
                }
                None => {
                    world.guest_stepped(index, kind, &mut effects);
                    world.perform_for(self, index, &mut effects);
                }
            }
            match done {
                Some(Err(server::Failure::CannotRun(why))) => world.give_up_programs(Some(node), why),
                Some(Err(server::Failure::Fatal(why))) => self.fatal.push((world.now(), node, why)),
                _ => {}
            }
        }
    }
}
