//! Apache Kafka's own servers as the brokers and controllers of the world. The world gives them their steps itself, as it
//! does for programs.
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

use trial_kafka::{Installation, Witness};
use trial_model::{
    config::Release,
    machine::Effects,
    protocol::quotas::Requester,
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_programs::{Machine, Stage, StageMachines};

use self::server::Server;
pub use self::{missing_lines::missing_lines, warm_up::prepare_kafka};
use super::{NodeIndex, World, director::Control, network::Network, visit::ClockShift};
use crate::{
    scenario::Scenario,
    trace::{InputKind, digest::Chain, world_event::Stop},
};

pub(super) struct Cluster {
    /// In the order of their nodes. They must be gone before the stage is.
    servers: Vec<Server>,
    /// The server of each of the world's first slots. A combined server has two slots.
    server_of: Vec<usize>,
    shared: Shared,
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
    kafka: crate::scenario::kafka::Kafka,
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

impl Cluster {
    pub(super) fn stage_machines(&mut self) -> StageMachines<'_> {
        let machines = self.servers.iter_mut().map(|it| &mut it.machine).collect();
        StageMachines { stage: &mut self.shared.stage, machines }
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        self.servers.iter_mut().for_each(|it| it.reseed(seed));
    }

    pub(super) fn machine_of(&mut self, index: NodeIndex) -> Option<(&mut Machine, &mut Stage, ClockShift)> {
        let server = &mut self.servers[*self.server_of.get(index)?];
        let shift = server.clock_shift();
        Some((&mut server.machine, &mut self.shared.stage, shift))
    }
}

impl World {
    /// Makes Kafka's servers the processes of the brokers and controllers. Must be called before the first instant. Their
    /// logs are written to `keep`.
    pub fn add_kafka(&mut self, scenario: &Scenario, seed: u64, keep: Option<&Path>) {
        match prepare_kafka(scenario, &mut |_| ()).and_then(|_| setup::cluster(scenario, seed, keep, false)) {
            Ok(mut cluster) => {
                self.let_interrupt(&mut cluster.shared.stage);
                self.of_programs.missing_lines = missing_lines(scenario).unwrap_or_default();
                self.run_on(cluster);
            }
            Err(why) => self.give_up_programs(None, why),
        }
    }

    fn run_on(&mut self, cluster: Cluster) {
        self.tell_programs_of_kafka(&cluster.shared.witness.book);
        self.kafka = Some(Box::new(cluster));
    }

    pub(super) fn runs_kafka(&self, index: NodeIndex) -> bool {
        self.kafka.as_ref().is_some_and(|cluster| index < cluster.server_of.len())
    }

    fn with_server<T>(
        &mut self,
        index: NodeIndex,
        work: impl FnOnce(&mut Server, &mut Surroundings<'_>) -> T,
    ) -> Option<T> {
        let Cluster { servers, server_of, shared } = self.kafka.as_deref_mut()?;
        let (now, network, chain) = (self.now, &mut self.network, &mut self.slots[index].chain);
        Some(work(&mut servers[*server_of.get(index)?], &mut Surroundings { now, shared, network, chain }))
    }

    /// Takes the servers from the nodes that are ready, and lets them step.
    pub(super) fn step_kafka(&mut self) {
        // A machine's kernel takes what arrives, even while its server is paused.
        for arrival in self.network.take_arrivals(|node| node.role() != NodeRole::Client) {
            let index = self.index_of(arrival.to);
            self.slots[index].chain.step(self.now, &arrival);
            self.with_server(index, |server, around| server.arrive(arrival, around));
            self.instant.ready.push(index);
        }
        let servers = self.kafka.as_ref().map_or(0, |cluster| cluster.server_of.len());
        let mut ready: Vec<NodeIndex> = self.instant.ready.extract_if(.., |index| *index < servers).collect();
        ready.sort_unstable();
        ready.dedup();
        for index in ready {
            self.step_server(index);
            // The slot of the broker has the deadline of a combined server.
            let main = self.main_slot(index);
            if main != index {
                self.step_server(main);
            }
        }
    }

    fn step_server(&mut self, index: NodeIndex) {
        let (mut effects, main) = (Effects::new(), self.main_slot(index));
        while !self.ended
            && let Some(deadline) = self.with_server(index, |server, _| server.deadline())
            && let Some((now, input)) = self.take_input(index, || deadline.filter(|_| main == index))
        {
            let (kind, node) = (InputKind::from(&input), self.slots[index].id);
            self.visit_before_step(index, None);
            self.note_input(index, &input);
            self.track_credentials(index, &input);
            let done =
                self.with_server(index, |server, around| server.step(node, now, input, &mut effects, around));
            self.inspect_server(main, now, &effects);
            match self.with_server(index, |server, _| server.take_controller_effects()).flatten() {
                Some((controller, mut own)) => {
                    let second = self.index_of(controller);
                    self.inspect_server(second, now, &own);
                    self.perform_roles(index, kind, [(main, &mut effects), (second, &mut own)]);
                }
                None => {
                    self.record_step(index, kind, &mut effects, None);
                    self.perform(index, &mut effects);
                }
            }
            match done {
                Some(Err(server::Failure::CannotRun(why))) => self.give_up_programs(Some(node), why),
                Some(Err(server::Failure::Fatal(why))) => self.of_programs.fatal.push((self.now, node, why)),
                _ => {}
            }
        }
    }

    /// Does what a control wants of a real server's machine. Returns whether nothing else is to be done.
    pub(super) fn apply_to_kafka(&mut self, control: &Control) -> bool {
        if let Control::BeginLink(id, fault) = control {
            self.network.begin(*id, combined::with_real_clients(fault, self.combined));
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
        let done =
            self.with_server(self.index_of(node), |server, around| server.apply(control, around.shared));
        match done {
            None => return false,
            Some(Ok(told)) => told.into_iter().for_each(|event| self.say_of_roles(event)),
            Some(Err(why)) => self.give_up_programs(Some(node), why),
        }
        !matches!(control, Control::Upgrade { .. })
    }

    /// The process of a node has ended, or its machine has lost the power.
    pub(super) fn kafka_ended(&mut self, index: NodeIndex, how: Stop, lost_disk: bool) {
        if self.main_slot(index) != index {
            return;
        }
        let local = self.slots[index].clock.now(self.now).monotonic;
        let power = (how == Stop::PowerLoss).then_some(local);
        match self.with_server(index, |server, around| server.end(power, lost_disk, around)) {
            Some(Ok(told)) => told.into_iter().for_each(|event| self.say_of_roles(event)),
            Some(Err(why)) => self.give_up_programs(None, why),
            None => {}
        }
    }

    /// Ends all servers.
    pub(super) fn finish_kafka(&mut self) {
        let Some(mut cluster) = self.kafka.take() else { return };
        let Cluster { servers, shared, .. } = &mut *cluster;
        let unkept = servers.iter_mut().filter_map(|server| server.finish(shared).err()).last();
        self.of_programs.unkept = self.of_programs.unkept.take().or(unkept);
        self.of_programs.cpu += shared.stage.processor_time();
    }
}
