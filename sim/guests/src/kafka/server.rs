//! One server of Apache Kafka, from its start to its end. Its times are those of the node's own clock.

use std::{
    fs::{self, File},
    io::{self, BufWriter, Write},
    path::{Path, PathBuf},
    time::Duration,
};

use trial_kafka::{PORT, ServerSettings, Witness};
use trial_model::{
    command::NodeCommand,
    config::Release,
    disk::DiskError,
    event::{BrokerState, Event, HaltReason},
    machine::{Effects, Input},
    printable::printable,
    protocol::Request,
    rng::Rng,
    time::{Instant, Now},
    units::{NodeId, NodeRole},
};
use trial_programs::{Exit, Machine, Report, Trouble};
use trial_scenario::kafka::FirstElection;
use trial_trace::world_event::WorldEvent;
use trial_world::{director::Control, network::Arrival};

use super::{
    Shared, Surroundings,
    combined::CombinedController,
    connections::Connections,
    disk::Disks,
    inspection::Inspection,
    new_topics::{POLL_INTERVAL, Readiness},
};
use crate::{programs::address_of, visit::ClockShift};

const SIGTERM: i32 = 15;
/// Controllers start so long before a first election that is planned.
const START: Duration = Duration::from_millis(80);
/// The clocks of its winner are so far behind until then. No timeout of an election is longer.
const HEAD_START: Duration = Duration::from_secs(100);
/// A controller's shutdown first waits for this thread, which sleeps at most so long.
const REAPER: (&str, Duration) = ("[raft-expiration-reaper]: Shutting down", Duration::from_millis(200));

/// What a scenario wants of one server.
pub struct Plan {
    pub settings: ServerSettings,
    pub release: Release,
    /// Its key among the installations.
    pub installed: Option<Release>,
    pub seed: u64,
    pub inspection: Inspection,
    /// The controller that runs in the process of this broker.
    pub controller: Option<CombinedController>,
    pub may_lose_power: bool,
    pub has_disk_faults: bool,
    /// How much longer than usual its writes take, and its syncs.
    pub slower: [Duration; 2],
    /// Whether its machine takes connections before the server does.
    pub listens_at_once: bool,
    pub first_election: Option<FirstElection>,
    /// Whether its monotonic clock jumps over the last sleep of the [`REAPER`].
    pub resigns_at_once: bool,
    /// When its first process starts.
    pub first_start: Option<Duration>,
    /// What it is asked when it first serves.
    pub first_requests: Vec<Request>,
    /// Where its lines are kept.
    pub log: Option<PathBuf>,
    pub warms_up: bool,
}

/// Why a server has ended, in a sentence.
pub enum Failure {
    /// The run cannot go on.
    CannotRun(String),
    /// Kafka has found a fault in itself.
    Fatal(String),
}

pub struct Server {
    node: NodeId,
    plan: Plan,
    pub machine: Machine,
    connections: Connections,
    disks: Disks,
    log: Option<io::Result<BufWriter<File>>>,
    lives: u64,
    /// How many processes in a row have failed before they served.
    failed_starts: u32,
    starts_at: Option<Instant>,
    /// When its clocks jump over its first timeout.
    campaigns_at: Option<Instant>,
    /// How many nanoseconds its machine's clock is ahead of the node's.
    ahead: u64,
    process: Process,
}

/// What is known of the current process.
#[derive(Default)]
struct Process {
    is_listening: bool,
    /// The requests that wait in a planned start, and when to look at them again.
    held: Vec<Arrival>,
    held_inputs: Vec<Input>,
    held_until: Option<Instant>,
    is_asked_to_end: bool,
    /// Whether `initial.broker.registration.timeout.ms` has passed.
    has_given_up: bool,
    /// The first line about trouble with a file.
    disk_error: Option<String>,
    /// The last error, and the last exception that it has printed.
    error: [Option<String>; 2],
}

impl Server {
    pub fn new(plan: Plan, shared: &Shared) -> Result<Server, String> {
        let (node, kafka) = (plan.settings.node, &shared.installations[&plan.installed]);
        let mut machine = Machine::new(
            &shared.stage,
            kafka.server(&node.to_string(), address_of(node), node.role(), false),
        );
        plan.settings.private_directories()?;
        let disks = Disks::new(&plan, kafka, &mut machine)?;
        let log = plan.log.as_ref().map(|path| File::create(path).map(BufWriter::new));
        let (connections, process) = (Connections::new(node, PORT), Process::default());
        Ok(Server {
            node,
            plan,
            machine,
            connections,
            disks,
            log,
            lives: 0,
            failed_starts: 0,
            starts_at: None,
            campaigns_at: None,
            ahead: 0,
            process,
        })
    }

    pub fn reseed(&mut self, seed: u64) {
        (self.plan.seed, self.disks.seed) = (seed, seed);
        self.machine.reseed(Rng::named(seed, &self.node.to_string()).next_u64());
    }

    pub fn inspection(&mut self, role: NodeId) -> &mut Inspection {
        let controller = self.plan.controller.as_mut().filter(|it| it.node == role);
        controller.map_or(&mut self.plan.inspection, |it| &mut it.inspection)
    }

    /// Takes what a combined controller has done in the last step.
    pub(crate) fn take_controller_effects(&mut self) -> Option<(NodeId, Effects)> {
        self.plan.controller.as_mut().map(|it| (it.node, std::mem::take(&mut it.effects)))
    }

    pub fn deadline(&self) -> Option<Instant> {
        // Simulated time has whole microseconds.
        let turn =
            self.machine.due().map(|due| Instant(due.saturating_sub(self.ahead).div_ceil(1_000) * 1_000));
        [turn, self.starts_at, self.campaigns_at, self.process.held_until].into_iter().flatten().min()
    }

    pub fn arrive(&mut self, arrival: Arrival, around: &mut Surroundings<'_>) {
        let Shared { new_logs, new_topics, witness, .. } = &mut *around.shared;
        let readiness = |broker: NodeId| match witness.shown(broker).and_then(|it| it.image.broker(broker)) {
            None => Readiness::Unregistered,
            Some(it) if it.fenced => Readiness::Fenced,
            Some(_) => Readiness::Unfenced,
        };
        if new_logs.holds(around.now, &arrival) || new_topics.holds(around.now, &arrival, readiness) {
            self.process.held_until = Some(Instant::ZERO);
            return self.process.held.push(arrival);
        }
        let controller = self.plan.controller.as_mut().filter(|it| it.node == arrival.to);
        let connections = controller.map_or(&mut self.connections, |it| &mut it.connections);
        connections.arrive(arrival, &mut self.machine.sockets, around);
    }

    fn hear(&mut self, input: Input, around: &Surroundings<'_>) {
        if around.shared.first_metadata.holds(around.now, &input, &self.process.held_inputs) {
            self.process.held_until = Some(Instant::ZERO);
            return self.process.held_inputs.push(input);
        }
        self.connections.hear(input, &mut self.machine.sockets);
    }

    /// Takes an input for one of its roles. `effects` are those of the broker, if it is combined.
    pub fn step(
        &mut self,
        role: NodeId,
        now: Now,
        input: Input,
        effects: &mut Effects,
        around: &mut Surroundings<'_>,
    ) -> Result<(), Failure> {
        match input {
            input if role != self.node => {
                if let Some(controller) = &mut self.plan.controller {
                    controller.connections.hear(input, &mut self.machine.sockets);
                }
            }
            Input::Start => self.plan_start(now.monotonic, around),
            Input::Told(command) if *command == NodeCommand::Shutdown => {
                self.process.is_asked_to_end = true;
                self.machine.signal(SIGTERM);
                effects.halt = (!self.machine.is_running()).then_some(HaltReason::Shutdown);
            }
            Input::Deadline if self.starts_at.take_if(|at| now.monotonic >= *at).is_some() => {
                self.start(effects, around).map_err(Failure::CannotRun)?;
            }
            Input::Deadline if self.process.held_until.take_if(|at| now.monotonic >= *at).is_some() => {
                std::mem::take(&mut self.process.held).into_iter().for_each(|it| self.arrive(it, around));
                std::mem::take(&mut self.process.held_inputs)
                    .into_iter()
                    .for_each(|it| self.hear(it, around));
                let wait = around.shared.new_logs.wait(around.now);
                let wait = if wait.is_zero() { POLL_INTERVAL } else { wait };
                self.process.held_until = self.process.held_until.map(|_| now.monotonic + wait);
            }
            Input::Deadline => self.take_turn(now, around),
            input => self.hear(input, around),
        }
        let mut result = Ok(());
        for (report, call) in self.machine.take_reports_with_calls(|_| true) {
            let first = effects.events.len();
            match report {
                Report::Printed(line) => self.printed(&line, effects, around),
                Report::Synced(file) => {
                    let (witness, file) = (&around.shared.witness, self.machine.real_path(Path::new(&file)));
                    effects.events.extend(witness.synced(self.node, &file));
                    if let Some(it) = &mut self.plan.controller {
                        it.effects.events.extend(witness.synced(it.node, &file));
                    }
                }
                Report::Refused(what) => {
                    self.write(around.now, &format!("(refused by the simulation: {what:?})"))
                }
                Report::Ended(exit) => result = self.ended(exit, effects, around),
                Report::Broken(trouble) => result = Err(Failure::CannotRun(self.advice(trouble))),
                of_socket => {
                    let sockets = &mut self.machine.sockets;
                    match self.plan.controller.as_mut().filter(|it| it.connections.is_subject_of(&of_socket))
                    {
                        Some(it) => it.connections.carry_out(of_socket, sockets, &mut it.effects, around),
                        None => self.connections.carry_out(of_socket, sockets, effects, around),
                    }
                }
            }
            self.machine.note_events(call, first..effects.events.len());
        }
        around.shared.new_logs.hear(around.now, &effects.events);
        if !self.process.is_listening && self.machine.sockets.listens(PORT) {
            (self.process.is_listening, self.failed_starts) = (true, 0);
            around.network.process_started(around.now, self.node);
        }
        if effects.events.contains(&Event::BrokerStateChanged { state: BrokerState::Running }) {
            self.plan.first_requests.drain(..).for_each(|request| self.connections.ask_itself(request));
        }
        let kafka = &around.shared.installations[&self.plan.installed];
        let versions = self.connections.learn_versions(&mut self.machine.sockets, kafka, around.shared);
        if versions {
            self.connections.pass_on(&mut self.machine.sockets, now, effects, around);
        }
        if let Some(it) = &mut self.plan.controller {
            it.end_step(&mut self.machine.sockets, now, self.plan.installed, effects.halt, around);
            result =
                result.and(it.connections.trouble.take().map_or(Ok(()), |why| Err(Failure::CannotRun(why))));
        }
        self.machine.end_step(effects.events.len());
        result.and(self.connections.trouble.take().map_or(Ok(()), |why| Err(Failure::CannotRun(why))))
    }

    fn plan_start(&mut self, now: Instant, around: &mut Surroundings<'_>) {
        self.lives += 1;
        let election =
            self.plan.first_election.filter(|_| self.lives == 1 && self.plan.settings.controller().is_some());
        // Each start costs seconds, so a server that cannot start waits longer each time.
        let wait = Duration::from_millis(250) * ((1 << self.failed_starts.min(6)) - 1);
        let wait = self.plan.first_start.filter(|_| self.lives == 1).unwrap_or(wait);
        self.starts_at =
            Some(election.map_or(now + wait, |it| now.max(Instant::ZERO + it.at.0.saturating_sub(START))));
        self.campaigns_at = election
            .filter(|it| it.controller == self.node.nth())
            .map(|it| Instant::ZERO + it.at.0.max(START));
        // In the model, the first requests of clients wait for a new broker. A closed port would make them back off.
        let is_planned =
            self.lives == 1 && self.plan.first_start.is_some() && self.node.role() == NodeRole::Broker;
        if self.plan.listens_at_once || is_planned {
            around.network.process_started(around.now, self.node);
        }
    }

    fn start(&mut self, effects: &mut Effects, around: &mut Surroundings<'_>) -> Result<(), String> {
        let (node, plan, shared) = (self.node, &self.plan, &mut *around.shared);
        let kafka = &shared.installations[&plan.installed];
        let mut launch =
            kafka.server(&node.to_string(), address_of(node), node.role(), plan.warms_up && node.nth() == 1);
        launch.may_lose_power = plan.may_lose_power;
        if let Some(server) = &mut launch.server {
            server.private.extend(plan.settings.private_directories()?);
            server.has_disk_faults = plan.has_disk_faults || plan.slower != [Duration::ZERO; 2];
        }
        *self.machine.launch_mut() = launch;
        let files =
            [("server.properties", plan.settings.properties(kafka))].into_iter().chain(kafka.logging_file());
        for (name, text) in files {
            let written = fs::create_dir_all(self.machine.real_path(Path::new("")));
            let written = written.and_then(|()| fs::write(self.machine.real_path(Path::new(name)), text));
            written.map_err(|error| format!("{name} of {node} cannot be written: {error}"))?;
        }
        shared.witness.started(node, self.disks.replacements, self.disks.directories.clone());
        self.machine.start(
            &mut shared.stage,
            Rng::named(plan.seed, &format!("{node}/life/{}", self.lives)).next_u64(),
        );
        effects.events.extend(
            (plan.release != Release::NEWEST).then_some(Event::VersionStarted { release: plan.release }),
        );
        let line = format!("(Kafka {} starts)", kafka.version);
        self.plan.inspection.is_older = !kafka.is_at_least(4, 3);
        if let Some(it) = &mut self.plan.controller {
            it.inspection.is_older = self.plan.inspection.is_older;
            it.effects.events.clone_from(&effects.events);
            around.shared.witness.started(
                it.node,
                self.disks.replacements,
                self.disks.directories[..1].to_vec(),
            );
        }
        self.write(around.now, &line);
        Ok(())
    }

    fn take_turn(&mut self, now: Now, around: &mut Surroundings<'_>) {
        if self.campaigns_at.take_if(|at| now.monotonic >= *at).is_some() {
            self.ahead += self.head_start();
        }
        let (clock, wall_offset) = self.clock_shift().clocks(now);
        self.machine.run(&mut around.shared.stage, clock, wall_offset);
    }

    /// In nanoseconds. After all of `HEAD_START`, a combined broker would give up its registration.
    fn head_start(&self) -> u64 {
        self.plan.controller.as_ref().map_or(HEAD_START, |it| it.longest_election_timeout).as_nanos() as u64
    }

    pub(super) fn clock_shift(&self) -> ClockShift {
        let head_start = self.campaigns_at.map_or(0, |_| self.head_start());
        ClockShift { ahead: self.ahead, behind: self.ahead + head_start }
    }

    fn write(&mut self, now: Instant, line: &str) {
        if let Some(Ok(file)) = &mut self.log
            && let Err(error) =
                writeln!(file, "{:>4}.{:06} {line}", now.0 / 1_000_000_000, now.0 % 1_000_000_000 / 1_000)
        {
            self.log = Some(Err(error));
        }
    }

    fn printed(&mut self, line: &str, effects: &mut Effects, around: &mut Surroundings<'_>) {
        around.chain.step(around.now, &line);
        self.write(around.now, line);
        match self.plan.controller.as_mut().filter(|_| Witness::is_of_controller(line)) {
            Some(it) => around.shared.witness.printed(it.node, line, &mut it.effects.events),
            None => around.shared.witness.printed(self.node, line, &mut effects.events),
        }
        if self.plan.resigns_at_once && self.process.is_asked_to_end && line.contains(REAPER.0) {
            self.ahead += REAPER.1.as_nanos() as u64;
        }
        let Process { disk_error, error, has_given_up, .. } = &mut self.process;
        *has_given_up |= line.starts_with("ERROR") && line.contains("unable to register with the controller");
        let said = || printable(line.split_once(" - ").map_or(line, |it| it.1)).to_string();
        if line.starts_with("ERROR LogDirFailureChannel") {
            disk_error.get_or_insert_with(said);
        } else if line.contains("LeaderEpochCheckpointFile$Formatter.fromString") {
            // A word that is no number ends the start, and only the stack names the file.
            disk_error.get_or_insert_with(|| "reading checkpoint file /leader-epoch-checkpoint".into());
        } else if line.starts_with("ERROR") || line.starts_with("FATAL") {
            *error = [Some(said()), None];
        } else if error[0].is_some()
            && error[1].is_none()
            && line.split(':').next().is_some_and(|it| it.ends_with("Exception") || it.ends_with("Error"))
        {
            error[1] = Some(printable(line).to_string());
        }
    }

    /// The process has ended by itself, or after SIGTERM.
    fn ended(
        &mut self,
        exit: Exit,
        effects: &mut Effects,
        around: &mut Surroundings<'_>,
    ) -> Result<(), Failure> {
        let (node, process) = (self.node, std::mem::take(&mut self.process));
        if self.plan.warms_up && node.nth() == 1 {
            around.shared.installations[&self.plan.installed]
                .keep_archive(node.role(), |it| self.machine.real_path(it));
        }
        let error = process.error.into_iter().flatten().collect::<Vec<_>>().join(": ");
        let of_files = process.disk_error.or_else(|| {
            ["IOException", "KafkaStorageException", "CorruptRecord"]
                .iter()
                .any(|it| error.contains(it))
                .then(|| error.clone())
        });
        let is_orderly = process.is_asked_to_end && matches!(exit, Exit::Code(0 | 143) | Exit::Signal(15));
        let failed = of_files.filter(|_| !is_orderly).map(|file| {
            let is_damaged = file.contains("reading checkpoint file");
            Event::DiskFailed { file, error: if is_damaged { DiskError::Damaged } else { DiskError::Io } }
        });
        let why = match failed {
            Some(_) => HaltReason::DiskFailed,
            None if error.contains("for configuration segment.bytes") => HaltReason::SegmentsTooSmall,
            None => HaltReason::Shutdown,
        };
        effects.events.extend(failed.into_iter().chain([Event::Halted { why }]));
        effects.halt = Some(why);
        self.failed_starts +=
            u32::from(!process.is_listening && !process.is_asked_to_end && !process.has_given_up);
        // A broker that finds no controller gives up, and one that is told to end while it starts says so with an error.
        let gives_up =
            process.is_asked_to_end || process.has_given_up || error.contains("CancellationException");
        match why {
            // After its first start, a server has accepted the settings of the scenario.
            _ if (error.contains("ConfigException") || error.contains("requirement failed"))
                && self.lives == 1
                && !process.is_listening =>
            {
                Err(Failure::CannotRun(format!(
                    "Kafka rejects the configs of {node}: {}",
                    error.rsplit("Exception: ").next().unwrap_or(&error)
                )))
            }
            HaltReason::Shutdown if !gives_up => {
                Err(Failure::Fatal(if error.is_empty() { format!("{exit:?}") } else { error }))
            }
            _ => Ok(()),
        }
    }

    fn advice(&self, trouble: Trouble) -> String {
        let node = self.node;
        match trouble {
            Trouble::OldKernel => "Apache Kafka runs in the simulation only on Linux 5.11 or newer".into(),
            Trouble::NeverRests => format!(
                "{node} computes without an end, so simulated time stands still; its log may tell why"
            ),
            Trouble::TooMuchOutput => format!("{node} has printed more than 1 GiB; make the run shorter"),
            other => format!(
                "{node} cannot go on: {other:?}; if the machine is not short of memory or disk, this is a bug of Trial"
            ),
        }
    }

    /// Carries out a control that concerns its machine. Returns what the observers are to be told.
    pub fn apply(&mut self, control: &Control, shared: &Shared) -> Result<Vec<WorldEvent>, String> {
        if let Control::Upgrade { to, .. } = control {
            (self.plan.release, self.plan.installed) = (*to, shared.kafka.installed_by(*to));
        }
        self.plan.inspection.are_disks_sound &= matches!(control, Control::Upgrade { .. });
        if let Some(it) = &mut self.plan.controller {
            it.inspection.are_disks_sound = self.plan.inspection.are_disks_sound;
        }
        self.disks.apply(control, &mut self.machine, &shared.witness)
    }

    /// Kills the process. `power` is the time on its clock, if its machine loses the power.
    pub fn end(
        &mut self,
        power: Option<Instant>,
        lost_disk: bool,
        around: &mut Surroundings<'_>,
    ) -> Result<Vec<WorldEvent>, String> {
        let shared = &mut *around.shared;
        match power {
            Some(local) => self.machine.lose_power(&mut shared.stage, local.0 + self.ahead),
            None => self.machine.stop(&mut shared.stage),
        }
        self.machine.take_reports();
        (self.connections, self.process) = (Connections::new(self.node, PORT), Process::default());
        (self.starts_at, self.campaigns_at) = (None, None);
        self.plan.controller.iter_mut().for_each(CombinedController::end);
        if lost_disk {
            self.disks.replace(&self.plan, &shared.installations[&self.plan.installed], &self.machine)?;
        }
        let told = self.disks.damage_closed_files(&shared.witness);
        self.write(
            around.now,
            if power.is_some() { "(the machine loses its power)" } else { "(the process has ended)" },
        );
        Ok(told)
    }

    /// The run is over. Fails if its log could not be written.
    pub fn finish(&mut self, shared: &mut Shared) -> Result<(), String> {
        self.machine.stop(&mut shared.stage);
        self.log.take().map_or(Ok(()), |file| file?.flush()).map_err(|error| error.to_string())
    }
}
