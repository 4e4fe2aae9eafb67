//! The user's own programs as nodes of the world. The world gives them their steps itself, so both engines run them alike.
//!
//! - `addresses`: the addresses and host names of the nodes.
//! - `bootstrap`: whether a program could use its address of the brokers outside the simulation.
//! - `guest`, `restarts`: one program under its supervisor, and its restart policy.
//! - `broken_connections`: those that may explain its exit.
//! - `exec`, `probe`, `readiness`: a command beside it, its readiness probe, and how far its start is.
//! - `stack`, `start_races`, `diagnosis`: the order in which programs start, their races, and why one never gets ready.
//! - `root`: its image and its volumes.
//! - `classes`: the class archive of its JVM.
//! - `disk`: the faults of its disk.
//! - `stalls`: the stalls of its threads.
//! - `connections`, `connection`: its sockets on the simulated network.
//! - `peer_faults`, `service_requests`: the faults of its lookups and connections, and of its requests to services.
//! - `broker_link`: Kafka's frames on one connection, as the model's requests and responses.
//! - `request_faults`: errors and closed connections that a fault injects there.
//! - `handshakes`, `keys`: TLS and SASL on that connection, and the files that the program needs for them.
//! - `kafka_link`: the same frames on their way to a real server.
//! - `observer`: what the requests and responses tell about the program.
//! - `exchanges`: each of them as an event.
//! - `services`: the built-in nodes that speak HTTP with the programs.
//! - `assertions`: the lines that Antithesis' SDKs write.
//! - `recovery`: the new input after the faults, and whether the services accept it.
//! - `activity`, `ending`: whether the programs are idle, and what follows then.
//! - `arrivals`: whether each input has arrived.
//! - `hangs`: whether a program hangs.
//! - `interruption`: ctrl-c while a program computes.

mod addresses;
mod bootstrap;
mod guest;
mod restarts;
mod broken_connections;
mod exec;
mod probe;
mod readiness;
mod stack;
mod start_races;
mod diagnosis;
mod root;
mod classes;
mod disk;
mod stalls;
mod connections;
mod connection;
mod peer_faults;
mod service_requests;
mod broker_link;
mod request_faults;
mod handshakes;
mod keys;
mod kafka_link;
mod observer;
mod exchanges;
mod services;
mod assertions;
mod recovery;
mod activity;
mod ending;
mod arrivals;
mod hangs;
mod interruption;

use std::path::{Path, PathBuf};

use trial_model::{
    machine::Effects,
    time::{Instant, Now},
    units::NodeId,
};
use trial_programs::{Machine, Stage, StageMachines};
use trial_wire::ClusterBook;

pub use self::classes::prepare_programs;
use self::{addresses::Addresses, ending::Ending, guest::Guest, services::Services};
pub(super) use self::{
    addresses::{address_of, server_at},
    connections::ending_of,
    disk::machine_fault,
};
use super::{NodeIndex, NodeSecurity, World, network::Network, visit::ClockShift};
use crate::{
    scenario::{
        Scenario,
        file::{Actor, Verify},
    },
    trace::{
        InputKind,
        names::{RunNames, VERIFY},
        world_event::Stop,
    },
};

pub(super) struct Programs {
    /// In the order of their nodes. They must be gone before the stage is.
    guests: Vec<Guest>,
    stage: Stage,
    services: Services,
    addresses: Addresses,
    book: ClusterBook,
    /// Whether the brokers are Apache Kafka's.
    on_kafka: bool,
    /// While the stack starts: since when all programs have been ready.
    ready_since: Option<Instant>,
    new_input: recovery::NewInput,
    ending: Ending,
    /// Where the files that the programs have written are kept.
    keep: Option<PathBuf>,
}

/// What a guest needs of the world during a step.
struct Surroundings<'a> {
    now: Instant,
    stage: &'a mut Stage,
    network: &'a mut Network,
    addresses: &'a Addresses,
    book: &'a ClusterBook,
    on_kafka: bool,
    names: &'a RunNames,
    /// The guest's clocks.
    clock: Now,
    /// What its machine has, if the cluster has security.
    security: Option<&'a NodeSecurity>,
    slots: &'a [super::slot::Slot],
}

impl Programs {
    fn place_of(&self, node: NodeId) -> Option<usize> {
        self.guests.binary_search_by_key(&node, |guest| guest.node).ok()
    }

    /// Whether a node is a program or a service.
    fn has(&self, node: NodeId) -> bool {
        self.place_of(node).is_some() || self.services.nodes().any(|it| it == node)
    }

    pub(super) fn stage_machines(&mut self) -> StageMachines<'_> {
        StageMachines {
            stage: &mut self.stage,
            machines: self.guests.iter_mut().map(|it| &mut it.machine).collect(),
        }
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        self.guests.iter_mut().for_each(|it| it.reseed(seed));
        self.services.reseed(seed);
    }

    /// The latest instant at which an HTTP client plans its next request.
    pub(super) fn next_request(&self) -> Option<Instant> {
        self.services.next_request()
    }

    /// Goes on with the faults and phases of `scenario`. The chaos phase has begun after `delay`, and is not over.
    pub(super) fn take_future(&mut self, scenario: &Scenario, seed: u64, delay: std::time::Duration) {
        let former = std::mem::replace(&mut self.ending, Ending::of(scenario, seed));
        self.ending.inherit(former);
        self.ending.postpone(delay);
        self.new_input = recovery::NewInput::of(scenario);
        self.services.chaos = scenario.phases.chaos;
    }

    pub(super) fn machine_of(&mut self, node: NodeId) -> Option<(&mut Machine, &mut Stage, ClockShift)> {
        let place = self.place_of(node)?;
        Some((&mut self.guests[place].machine, &mut self.stage, ClockShift::default()))
    }
}

impl World {
    /// Makes the programs of a scenario the processes of their nodes. Must be called before the first instant. Their
    /// files are copied to `keep` at the end.
    pub fn add_programs(&mut self, scenario: &Scenario, seed: u64, keep: Option<&Path>) {
        if let Err(why) = scenario.check_variables().and_then(|()| scenario.check_containers()) {
            return self.give_up_programs(None, why);
        }
        let addresses = Addresses::of(scenario);
        let services = match Services::new(scenario, seed, &addresses, &self.inputs) {
            Ok(services) => services,
            Err(why) => return self.give_up_programs(None, why),
        };
        let folder = scenario.real_folder();
        let mut stage = match Stage::new(&folder, &[]) {
            Ok(stage) => stage,
            Err(error) => {
                let why = format!(
                    "the folder {} or the temporary directory cannot be used: {error}",
                    folder.to_string_lossy()
                );
                return self.give_up_programs(None, why);
            }
        };
        self.let_interrupt(&mut stage);
        stage.set_seed(seed);
        crate::scenario::results::paths().for_each(|it| stage.hide(&it));
        let of_workload =
            scenario.all_clients().into_iter().filter_map(|client| match &scenario.workload[client.actor] {
                Actor::Program(it) => Some((client.id, client.name, client.nth, it.clone())),
                _ => None,
            });
        let of_verify = scenario.verify.iter().map(|it| (VERIFY, Verify::NAME.into(), 0, it.program()));
        let guests = of_workload.chain(of_verify).map(|(node, name, nth, mut program)| {
            // A fault decides when a spare instance runs.
            if nth >= program.count {
                (program.from, program.until) = Default::default();
            }
            if crate::family::branch_time(seed).is_some() {
                classes::share_classes(&mut program, scenario, &mut stage)?;
            }
            if scenario.has_https() {
                services::https::trust_stubs(&mut program);
            }
            let mut guest = Guest::new(node, (name, nth), &program, scenario, seed, &stage, &addresses);
            if node != VERIFY {
                guest.connections.bootstrap =
                    bootstrap::BootstrapWatch::of(&program, &scenario.topology.listeners);
            }
            Ok(guest)
        });
        let guests = match guests.collect::<Result<Vec<Guest>, String>>() {
            Ok(guests) => guests,
            Err(why) => return self.give_up_programs(None, why),
        };
        self.network.programs = guests.iter().map(|guest| guest.node).chain(services.nodes()).collect();
        self.programs = Some(Box::new(Programs {
            guests,
            stage,
            services,
            book: addresses.book(scenario),
            on_kafka: false,
            addresses,
            ready_since: None,
            new_input: recovery::NewInput::of(scenario),
            ending: Ending::of(scenario, seed),
            keep: keep.map(Path::to_owned),
        }));
    }

    /// The brokers are Apache Kafka's, and `book` has the ids of their topics.
    pub(super) fn tell_programs_of_kafka(&mut self, book: &ClusterBook) {
        if let Some(programs) = &mut self.programs {
            (programs.on_kafka, programs.book.learned) = (true, book.learned.clone());
        }
    }

    pub(super) fn runs_program(&self, index: NodeIndex) -> bool {
        self.programs.as_ref().is_some_and(|programs| programs.has(self.slots[index].id))
    }

    /// Takes the nodes with programs from those that are ready, and lets them step.
    pub(super) fn step_programs(&mut self) {
        if !self.network.has_arrivals() && !self.instant.ready.iter().any(|index| self.runs_program(*index)) {
            return;
        }
        let Some(mut programs) = self.programs.take() else { return };
        if programs.book.names.count() != self.names.topics().len() {
            programs.book.names.set(self.names.topics());
        }
        // A machine's kernel takes what arrives, even while its program is paused.
        for arrival in self.network.take_arrivals(|_| true) {
            if !programs.has(arrival.to) {
                continue;
            }
            let index = self.index_of(arrival.to);
            self.slots[index].chain.step(self.now, &arrival);
            if let Some(place) = programs.place_of(arrival.to) {
                let (guest, mut around) = self.surroundings(&mut programs, place);
                guest.arrive(arrival, &mut around);
            } else {
                programs.services.arrive(self.now, arrival, &mut self.network);
            }
            self.instant.ready.push(index);
        }
        self.instant.ready.sort_unstable();
        self.instant.ready.dedup();
        let slots = &self.slots;
        let ready = self.instant.ready.extract_if(.., |index| programs.has(slots[*index].id));
        for index in ready.collect::<Vec<_>>() {
            self.step_program(&mut programs, index);
        }
        self.programs = Some(programs);
        self.pass_on_file_news();
    }

    /// A program may wait for a lock or a file of another one.
    fn pass_on_file_news(&mut self) {
        let woken = self.programs.iter().flat_map(|it| &it.guests).filter(|it| it.machine.has_file_news());
        for node in woken.map(|it| it.node).collect::<Vec<_>>() {
            self.look_at(self.index_of(node), self.now + super::TICK);
        }
    }

    fn surroundings<'a>(
        &'a mut self,
        programs: &'a mut Programs,
        place: usize,
    ) -> (&'a mut Guest, Surroundings<'a>) {
        let Programs { guests, stage, addresses, book, on_kafka, .. } = programs;
        let slot = &self.slots[self.index_of(guests[place].node)];
        let (clock, security) = (slot.clock.now(self.now), slot.security.as_deref());
        let (now, network, names) = (self.now, &mut self.network, &self.names);
        (
            &mut guests[place],
            Surroundings {
                now,
                stage,
                network,
                addresses,
                book,
                on_kafka: *on_kafka,
                names,
                clock,
                security,
                slots: &self.slots,
            },
        )
    }

    fn step_program(&mut self, programs: &mut Programs, index: NodeIndex) {
        let (node, mut effects) = (self.slots[index].id, Effects::new());
        let Some(place) = programs.place_of(node) else {
            return self.step_service(&mut programs.services, index);
        };
        while !self.ended
            && let Some((now, input)) = self.take_input(index, || programs.guests[place].deadline())
        {
            let kind = InputKind::from(&input);
            self.visit_before_step(index, Some(programs));
            self.note_input(index, &input);
            let (guest, mut around) = self.surroundings(programs, place);
            let trouble = guest.step(now, input, &mut effects, &mut around).err();
            let misled = guest.connections.bootstrap.misleads(&effects.events);
            let trouble = trouble.or(misled.map(|it| bootstrap::trouble(&around.names.node_name(node), it)));
            let mut facts = guest.take_facts();
            guest.topics.note(&facts, around.names);
            guest.broken.note(&facts);
            let has_exited = std::mem::take(&mut guest.has_exited);
            broken_connections::take_ended(&mut programs.guests, place, self.now);
            if has_exited {
                facts.push(start_races::note_exit(&mut programs.guests, place, self.now));
            }
            facts.extend(programs.guests[place].hindrance(self.now));
            self.record_stalls(&mut programs.guests[place]);
            if node != VERIFY {
                programs.ending.activity.step(self.now, node, &facts, &effects.events, &self.names);
            }
            self.batch.wire.extend(facts.into_iter().map(|fact| (self.now, node, fact)));
            self.record_step(index, kind, &mut effects, None);
            self.perform(index, &mut effects);
            trouble.into_iter().for_each(|why| self.give_up_programs(Some(node), why));
        }
    }

    /// A fault has ended the process of a node, or has taken its power.
    pub(super) fn program_ended(&mut self, index: NodeIndex, how: Stop) {
        let slot = &self.slots[index];
        self.programs.iter_mut().for_each(|it| it.services.crash(self.now, slot.id));
        if let Some(programs) = &mut self.programs
            && let Some(place) = programs.place_of(slot.id)
        {
            let local = slot.clock.now(self.now).monotonic;
            programs.guests[place].kill(
                &mut programs.stage,
                self.now,
                (how == Stop::PowerLoss).then_some(local),
            );
            self.pass_on_file_news();
        }
    }

    /// Ends all processes, and keeps what they have read and written.
    pub(super) fn finish_programs(&mut self) {
        let Some(mut programs) = self.programs.take() else { return };
        programs.services.report(&mut self.of_programs);
        programs.new_input.report(&mut self.of_programs);
        self.report_peers(&mut programs);
        let Programs { guests, stage, keep, .. } = &mut *programs;
        guests.iter_mut().for_each(|guest| guest.machine.stop(stage));
        self.of_programs.notes.extend(guests.iter().filter_map(|it| it.missed_stall(&self.names)));
        self.of_programs.hangs = guests.iter_mut().filter_map(|it| it.hangs.surest.take()).collect();
        request_faults::report(guests, &mut self.director);
        for guest in guests.iter().filter(|it| it.node != VERIFY) {
            let errors = guest.connections.observer.exchanges.possible_errors();
            self.of_programs.possible_errors.extend(errors.map(|it| (guest.node, it.api, it.error)));
        }
        self.of_programs.files_read = stage.files_read();
        self.of_programs.never_connected =
            guests.iter().all(|it| it.node == VERIFY || !it.has_reached_a_broker());
        self.of_programs.cpu += stage.processor_time();
        self.of_programs.unkept =
            keep.as_ref().and_then(|to| stage.keep_written(to).err()).map(|it| it.to_string());
    }
}
