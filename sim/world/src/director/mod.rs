//! Decides what happens in a run: its phases, its faults and the commands for clients.
//!
//! - `workload`, `producer`, `setup`: the commands for clients.
//! - `startup`: when a new cluster runs, so that the clients begin.
//! - `stack`: the phase in which the programs start.
//! - `plan`: the faults, and when they begin and end.
//! - `prefix`: whether another plan would have done the same so far.
//! - `presence`: the clients that a failover moves, and the mirror.
//! - `triggers`: counts the events that faults wait for.
//! - `turns`: nodes that are restarted one after the other.
//! - `repairs`: what an operator mends once faults are over.
//! - `faults`: what the world does for each kind of fault.
//! - `stack_faults`: the same for the instances, the load, the names and the connections of programs.
//! - `links`: which links a fault of the network hits, in words.
//! - `nemesis`: faults that the seed draws.
//! - `ambush`: how it aims at the user's programs.
//! - `select`: which nodes a selector such as `leader:orders-0` means.
//! - `view`: the state of the cluster that selectors look at.

mod ambush;
mod faults;
mod links;
mod prefix;
mod producer;
mod repairs;
pub mod nemesis;
pub mod plan;
pub(crate) mod presence;
pub mod select;
mod setup;
mod stack;
pub mod stack_faults;
mod startup;
mod triggers;
mod turns;
pub mod view;
pub mod workload;

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    command::NodeCommand,
    config::{BrokerConfig, Release},
    event::Event,
    machine::Outgoing,
    protocol::topics::NewTopic,
    security::{CredentialChange, PasswordVersion},
    time::Instant,
    units::{NodeId, NodeRole, UserName},
};
use trial_scenario::{Scenario, values::WorldKind};
use trial_trace::{
    fault_record::FaultRecord,
    names::{RunNames, VERIFY},
    observer::SHORTEST_AUDIT,
    world_event::{Phase, Stop, WorldEvent},
};

use self::{
    plan::Plan,
    prefix::PlanInput,
    presence::Presence,
    repairs::Repairs,
    startup::{Stage, Startup},
    view::ClusterView,
    workload::{BuiltInClients, ClientTask, Workload},
};
use crate::{
    disk::{DiskFault, FileDamage},
    network::{FaultId, LinkFault},
};
pub use trial_trace::observer::Recovery;

/// Something that the world has to do now.
#[derive(Clone, Debug)]
pub enum Control {
    /// Starts a node's process, if there is none.
    Start(NodeId),
    /// Lets a process that [was held](Director::holds) take its steps.
    Release(NodeId),
    /// Kills a process.
    Crash {
        /// The node.
        node: NodeId,
        /// Whether its machine loses the power.
        power: bool,
        /// Whether its disk is replaced by an empty one.
        lose_disk: bool,
    },
    /// Pauses a process.
    Pause(NodeId),
    /// Lets a paused process continue.
    Resume(NodeId),
    /// Makes each step of a process take this long.
    Slow(NodeId, Duration),
    /// Begins stalls of a program's threads, with their seed. `None` ends them.
    Preempt(NodeId, FaultId, Option<Box<(trial_scenario::faults::preempt::Preempt, u64)>>),
    /// Moves a wall clock by this many milliseconds.
    JumpClock(NodeId, i64),
    /// Lets clocks gain this many microseconds a second. `None` restores the initial drift.
    DriftClock(NodeId, Option<i32>),
    /// Begins a fault of a disk.
    BeginDisk(NodeId, FaultId, DiskFault),
    /// Begins a fault of the disk with this log directory, if the broker has it.
    BeginDir(NodeId, String, FaultId, DiskFault),
    /// Installs a version of Kafka, and shuts the process down.
    Upgrade {
        /// The node.
        node: NodeId,
        /// The version of its next process.
        to: Release,
        /// How long after its end it starts again.
        down: Duration,
    },
    /// Ends a fault of a disk.
    EndDisk(NodeId, FaultId),
    /// Changes the instances, the load, the names or the connections of programs.
    Stack(NodeId, Box<stack_faults::StackControl>),
    /// Begins or ends a fault of pods.
    Pods(Box<super::pods::PodFault>),
    /// Damages a file.
    DamageFile(NodeId, FaultId, FileDamage),
    /// Removes the checkpoints that a broker cannot read.
    RemoveUnreadable(NodeId),
    /// Begins a fault of links.
    BeginLink(FaultId, LinkFault),
    /// Ends a fault of links.
    EndLink(FaultId),
    /// Lets requests of a program fail.
    BeginRequests(NodeId, Box<RequestFault>),
    /// Ends that.
    EndRequests(NodeId, Box<RequestFault>),
    /// Gives a node a command.
    Tell(NodeId, NodeCommand),
    /// Changes the credentials on a machine.
    ChangeCredentials {
        /// The node.
        node: NodeId,
        /// The change.
        change: CredentialChange,
        /// Whether only the next process gets it.
        on_restart: bool,
    },
    /// Gives every node valid credentials. These users have other passwords than at the start.
    MendCredentials(BTreeMap<UserName, PasswordVersion>),
    /// Reports an event from outside to all observers.
    Say(WorldEvent),
    /// Lets all paused processes continue and starts all that are down, except those that [stay
    /// down](Director::stays_down).
    ReviveServersAndClients,
    /// Asks the checks whether the cluster has recovered, and calls `Director::looked`.
    LookWhetherSettled,
    /// Starts the programs whose turn it is, and calls `Director::begin_chaos` if all are ready.
    LookAtStack,
    /// Ends the run.
    End,
}

/// A `fail_request` that has begun.
#[derive(Clone, Debug, PartialEq)]
pub struct RequestFault {
    /// Its id in the scenario.
    pub id: String,
    /// When it began.
    pub since: Instant,
    /// What the scenario says about it.
    pub fields: trial_scenario::faults::FailRequest,
}

/// How often the start of a stack and the recovery are checked.
pub const LOOK_EVERY: Duration = Duration::from_millis(100);
/// How often the recovery is checked in the overtime: see [`PhaseEnds::overtime`].
const LOOK_IN_OVERTIME_EVERY: Duration = Duration::from_secs(1);
/// How often producers without a result send again while the cluster has not settled.
const PROBE_EVERY: Duration = Duration::from_secs(10);

/// The ends of a run's phases.
#[derive(Clone, Copy, Debug)]
pub struct PhaseEnds {
    /// The end of the chaos phase.
    pub chaos: Instant,
    /// The end of the settle phase, if the cluster has not settled before.
    pub settle: Instant,
    /// How much longer than `settle` an unsettled cluster may wait for Kafka's timeouts. Suppose a broker loses its
    /// power while a group member waits for its JoinGroup response. No packet tells the member that the connection
    /// is dead, so the member waits for `max.poll.interval.ms` and 5 s.
    pub overtime: Duration,
    /// How much of the overtime a cluster may use whose brokers wait for a session. Suppose all brokers lose their power
    /// shortly before the settle phase: the controller registers them again only when their old sessions have expired.
    pub sessions: Duration,
}

/// Runs a scenario: decides what has to happen, and when.
pub struct Director {
    plan: Plan,
    /// The commands for clients.
    pub workload: Workload,
    view: ClusterView,
    built_in: BuiltInClients,
    phase: Phase,
    /// How long the stack took to get ready. The workload's clock is so far behind.
    delay: Duration,
    /// Whether the first phase is a head start of Kafka's servers. It ends with the first look.
    has_head_start: bool,
    ends: PhaseEnds,
    in_overtime: bool,
    /// When the kubelets or the operators of pods have work.
    pub(super) pods_due: Instant,
    /// How long after the chaos phase the run has waited for servers that recover or restart.
    pub postponed: Duration,
    audit_began: Option<Instant>,
    next_look: Option<Instant>,
    /// When producers without a result send again, if the cluster has not settled.
    next_probe: Instant,
    until: Option<Instant>,
    started: bool,
    settled: Option<Instant>,
    /// The phases have ended by themselves.
    complete: bool,
    /// In overtime, the cluster waited for brokers whose old sessions had not expired.
    waited: bool,
    /// When the overtime has last waited only for clients.
    awaited_clients: Option<Instant>,
    stop_at_first: bool,
    /// The start of the cluster, while clients wait for it.
    startup: Option<Box<Startup>>,
    /// When they began.
    pub(super) clients_began: Option<Instant>,
    presence: Presence,
    repairs: Repairs,
    /// While the audit waits for a mirror or for programs: how much of the settle phase it is to have.
    audit_waits: Option<Duration>,
    /// Whether the cluster was at rest at the last look.
    at_rest: bool,
    /// In a trunk: what the plan was given.
    inputs: Option<Vec<(Instant, PlanInput)>>,
}

impl Director {
    /// A run that has not begun. `until` ends it early.
    pub fn new(
        plan: Plan,
        workload: Workload,
        built_in: BuiltInClients,
        nodes: &[NodeId],
        ends: PhaseEnds,
        until: Option<Instant>,
        stop_at_first: bool,
    ) -> Director {
        Director {
            plan,
            workload,
            view: ClusterView::of(nodes.iter().copied()),
            built_in,
            phase: Phase::Chaos,
            ends,
            delay: Duration::ZERO,
            has_head_start: false,
            in_overtime: false,
            pods_due: Instant::FOREVER,
            postponed: Duration::ZERO,
            audit_began: None,
            next_look: None,
            next_probe: Instant::FOREVER,
            until,
            started: false,
            settled: None,
            complete: false,
            waited: false,
            awaited_clients: None,
            stop_at_first,
            startup: None,
            clients_began: None,
            presence: Presence::default(),
            repairs: Repairs::default(),
            audit_waits: None,
            at_rest: false,
            inputs: None,
        }
    }

    /// The same run for a cluster that has a mirror to or from another one.
    #[must_use]
    pub fn with_mirror(mut self, scenario: &Scenario) -> Director {
        self.presence = Presence::of(scenario);
        self.view.visitor = (!scenario.is_target()).then_some(workload::MIRROR);
        self.audit_waits = Some(scenario.phases.settle.0 / 2).filter(|half| !half.is_zero());
        self
    }

    /// The same run with clients that wait until the cluster runs. The `internal` topics are created with the scenario's.
    #[must_use]
    pub fn waiting_for_cluster(mut self, internal: Vec<NewTopic>, config: &BrokerConfig) -> Director {
        self.startup = Some(Box::new(Startup::new(self.workload.hold(internal), config)));
        self
    }

    /// Whether a client's process takes no step yet, because the cluster still starts.
    pub(super) fn holds(&self, node: NodeId) -> bool {
        self.startup.as_ref().is_some_and(|startup| startup.holds(node))
    }

    /// The same run with clients that wait so much longer for the cluster.
    #[must_use]
    pub fn with_clients_later(mut self, wait: Duration) -> Director {
        self.startup.iter_mut().for_each(|it| it.wait = wait);
        self
    }

    /// The same run with clients that wait for the cluster at least until `earliest`.
    #[must_use]
    pub fn with_clients_from(mut self, earliest: Option<Instant>) -> Director {
        self.startup.iter_mut().zip(earliest).for_each(|(it, at)| it.all_fetch = at);
        self
    }

    /// The same run with programs. The audit waits for them, and has half of the `settle` phase then.
    #[must_use]
    pub fn with_programs(mut self, settle: Duration) -> Director {
        self.audit_waits = Some(settle / 2);
        self
    }

    /// The programs have ended for good.
    pub fn let_audit_begin(&mut self) {
        self.audit_waits = None;
    }

    pub(super) fn combine(&mut self, combined: trial_scenario::combined::Combined) {
        self.view.combined = combined;
    }

    /// The mirror may run from now on.
    pub(super) fn admit_mirror(&mut self) {
        self.presence.has_mirror = true;
    }

    /// The mirror has ended for good, so the audit may begin.
    pub(super) fn retire_mirror(&mut self) {
        (self.presence.has_mirror, self.audit_waits) = (false, None);
    }

    /// Whether a client does not belong to this cluster at `now`: no process of it starts.
    pub(super) fn is_away(&self, node: NodeId, now: Instant) -> bool {
        self.presence.is_away(node, now) || self.view.absent.contains(node)
    }

    /// Whether the chaos phase is over.
    pub(super) fn is_past_chaos(&self) -> bool {
        self.phase > Phase::Chaos
    }

    /// Whether the cluster was at rest when the checks were last asked.
    pub fn was_at_rest(&self) -> bool {
        self.at_rest
    }

    /// When something has to happen next.
    pub fn next_due(&self) -> Option<Instant> {
        Some(self.due())
    }

    /// The same. There is always such a time, because every phase ends.
    #[inline]
    pub(super) fn due(&self) -> Instant {
        if !self.started {
            return Instant::ZERO;
        }
        let plan = self.plan.next_due().filter(|_| self.phase != Phase::Startup);
        let (workload, presence) =
            (self.workload.next_due().map(|it| it + self.delay), self.presence.next_due());
        let startup = self.startup.as_ref().map(|startup| startup.next_due());
        let at = |due: Option<Instant>| due.unwrap_or(Instant::FOREVER);
        let own = self.phase().1.min(self.pods_due).min(at(self.until)).min(at(self.next_look));
        own.min(at(startup)).min(at(plan)).min(at(presence)).min(at(workload))
    }

    /// What the world has to do at `now`, in order.
    pub fn controls(&mut self, now: Instant, names: &RunNames) -> Vec<Control> {
        let mut out = Vec::new();
        if !self.started {
            self.started = true;
            out.push(Control::Say(WorldEvent::PhaseBegan(self.phase)));
            let built_in = self.audit_clients();
            let late: Vec<NodeId> = self.workload.late().collect();
            let now = |node: &NodeId| !built_in.contains(node) && !late.contains(node) && *node != VERIFY;
            out.extend(self.view.all().iter().copied().filter(now).map(Control::Start));
        }
        let of_workload = self.time_of_workload(now);
        while let Some(node) = self.workload.starts_late(of_workload) {
            out.push(Control::Start(node));
        }
        if self.until.is_some_and(|until| now >= until) {
            out.push(Control::End);
            return out;
        }
        if self.phase == Phase::Startup {
            self.await_stack(now, names, &mut out);
            return out;
        }
        self.presence.due(now, &mut out);
        self.follow_plan(now, names, &mut out);
        self.advance_startup(now, self.ends.chaos, names, &mut out);
        if self.phase == Phase::Chaos && now >= self.ends.chaos {
            self.begin_settling(now, &mut out);
            out.extend((now >= self.ends.settle).then(|| self.end()));
        } else if self.phase != Phase::Chaos && now >= self.phase().1 {
            if self.in_overtime || self.ends.overtime.is_zero() {
                out.push(self.end());
            } else {
                self.in_overtime = true;
                self.next_look = Some(now + LOOK_IN_OVERTIME_EVERY);
                out.push(Control::LookWhetherSettled);
            }
        } else if self.next_look.is_some_and(|look| now >= look) {
            self.next_look = Some(now + if self.in_overtime { LOOK_IN_OVERTIME_EVERY } else { LOOK_EVERY });
            out.push(Control::LookWhetherSettled);
        }
        out
    }

    /// Lets the topics be created, or the clients begin, if it is time. They begin at `latest` in any case.
    fn advance_startup(&mut self, now: Instant, latest: Instant, names: &RunNames, out: &mut Vec<Control>) {
        let Some(startup) = &mut self.startup else { return };
        if out.iter().any(|it| matches!(it, Control::Say(WorldEvent::FaultBegan { .. }))) {
            startup.disturbed(now);
        }
        let held: Vec<NodeId> = self.view.all().iter().copied().filter(|it| startup.holds(*it)).collect();
        let Some(stage) = startup.advance(now, now >= latest, &self.view, names) else { return };
        out.extend(held.into_iter().filter(|it| !startup.holds(*it)).map(Control::Release));
        self.workload.create_topics(now);
        if stage == Stage::Running {
            self.workload.release(now);
            (self.startup, self.clients_began) = (None, Some(now));
        }
    }

    fn begin_settling(&mut self, now: Instant, out: &mut Vec<Control>) {
        self.phase = Phase::Settle;
        out.push(Control::Say(WorldEvent::PhaseBegan(Phase::Settle)));
        self.plan.heal(now, out);
        out.push(self.repairs.mend_credentials());
        out.extend(self.repairs.mend_checkpoints());
        out.push(Control::ReviveServersAndClients);
        self.workload.probe_producers(self.time_of_workload(now) + LOOK_EVERY);
        self.next_probe = now + LOOK_EVERY * 10;
        self.next_look = Some(now + LOOK_EVERY * 2);
    }

    /// Continues after a check of the recovery. The audit begins when the cluster has settled, or after half of the
    /// settle phase. The run ends when the cluster has settled again after an audit of at least a second. In the
    /// overtime, the run also ends when more time cannot help.
    pub fn looked(&mut self, now: Instant, recovery: Recovery, names: &RunNames) -> Vec<Control> {
        let mut controls = self.repairs.due(&self.view);
        // A cluster whose topics were never created also looks settled, but is not.
        let at_rest =
            recovery == Recovery::Settled && self.workload.has_its_topics(names) && !self.repairs.are_open();
        controls.extend(self.go_on(now, recovery, at_rest));
        controls
    }

    fn go_on(&mut self, now: Instant, recovery: Recovery, at_rest: bool) -> Vec<Control> {
        if !at_rest && now >= self.next_probe {
            self.workload.probe_again(self.time_of_workload(now) + LOOK_EVERY);
            self.next_probe = now + PROBE_EVERY;
        }
        self.at_rest = at_rest;
        if let Some(rest) = self.audit_waits {
            self.ends.settle = self.ends.settle.max(now + rest.max(LOOK_EVERY * 2));
            return Vec::new();
        }
        let may_settle_later = match recovery {
            Recovery::WaitsForClients => true,
            Recovery::WaitsForSessions => now < self.ends.settle + self.ends.sessions,
            // A preferred leader election may interrupt the wait for a moment.
            Recovery::Unsettled
                if self.awaited_clients.is_some_and(|at| now <= at + LOOK_IN_OVERTIME_EVERY * 2) =>
            {
                true
            }
            // Once the brokers are back, the cluster has the rest of the same time.
            Recovery::Unsettled => self.waited && now < self.ends.settle + self.ends.sessions,
            Recovery::Settled => false,
        };
        if self.in_overtime && recovery == Recovery::WaitsForClients {
            self.awaited_clients = Some(now);
        }
        self.waited |= self.in_overtime && recovery == Recovery::WaitsForSessions;
        if self.in_overtime && !at_rest && !may_settle_later {
            return vec![self.end()];
        }
        match self.audit_began {
            None => {
                let half = self.settles_from() + self.ends.settle.since(self.settles_from()) / 2;
                if !at_rest && now < half {
                    return Vec::new();
                }
                self.phase = Phase::Audit;
                self.audit_began = Some(now);
                let BuiltInClients { auditor, prober, .. } = self.built_in;
                vec![
                    Control::Say(WorldEvent::PhaseBegan(Phase::Audit)),
                    Control::Start(prober),
                    Control::Start(auditor),
                ]
            }
            // Liveness checks skip a server that is down, so the audit waits until the server runs again.
            Some(began) if at_rest && now >= began + SHORTEST_AUDIT && !self.plan.starts_a_server() => {
                self.settled = Some(now);
                vec![self.end()]
            }
            Some(_) => Vec::new(),
        }
    }

    /// A server's clock was set back, so its timeouts end that much later. The cluster may use as much of the overtime.
    pub(super) fn wait_for_clock(&mut self, back: Duration) {
        (self.waited, self.ends.sessions) = (true, self.ends.sessions.saturating_add(back));
    }

    /// From when the settle phase counts.
    pub fn settles_from(&self) -> Instant {
        self.ends.chaos + self.postponed
    }

    /// A server is still on its way back, so the settle phase begins anew. Returns the repairs that are due meanwhile.
    pub(super) fn postpone_settling(&mut self, now: Instant) -> Vec<Control> {
        let delay = now.since(self.settles_from());
        self.ends.settle = (self.ends.settle + delay).max(now + LOOK_EVERY * 2);
        self.next_look = Some(now + LOOK_EVERY);
        (self.postponed, self.in_overtime, self.at_rest) = (self.postponed + delay, false, false);
        self.repairs.due(&self.view)
    }

    pub(super) fn view(&self) -> &ClusterView {
        &self.view
    }

    /// Whether the end of a fault will start a node's process.
    pub(super) fn will_start(&self, node: NodeId) -> bool {
        self.plan.will_start(node)
    }

    pub(super) fn end(&mut self) -> Control {
        self.complete = true;
        Control::End
    }

    /// The faults that have begun.
    pub fn faults(&self) -> &[FaultRecord] {
        &self.plan.records
    }

    /// The same, to add what only the end of the run shows.
    pub fn faults_mut(&mut self) -> &mut [FaultRecord] {
        &mut self.plan.records
    }

    /// The clients that start with the audit.
    pub(crate) fn audit_clients(&self) -> [NodeId; 2] {
        [self.built_in.auditor, self.built_in.prober]
    }

    /// Whether a client's process is not started with the settle phase: those of the audit start later, and those that
    /// the scenario has ended stay away.
    pub(crate) fn stays_down(&self, node: NodeId, now: Instant) -> bool {
        self.audit_clients().contains(&node)
            || node == VERIFY
            || self.workload.has_finished(node, self.time_of_workload(now))
    }

    /// Whether all topics of the scenario exist, as far as the client that creates them has seen. Until then, no other
    /// client can create topics by asking for them: they would get default settings.
    pub(crate) fn has_set_up_topics(&self) -> bool {
        self.startup.is_none() && self.workload.has_set_up_topics()
    }

    /// When the setup noticed that all topics exist, on the workload's clock.
    pub(super) fn setup_done(&self) -> Option<Instant> {
        self.workload.setup_done
    }

    /// Whether all topics of the scenario exist, and the clients have begun.
    pub(super) fn has_its_topics(&self, names: &RunNames) -> bool {
        self.startup.is_none() && self.workload.has_its_topics(names)
    }

    /// The next command for a client that is due at `now`.
    pub fn next_told(&mut self, now: Instant, names: &RunNames) -> Option<ClientTask> {
        let of_workload = self.time_of_workload(now);
        let mut tasks = std::iter::from_fn(|| self.workload.next_told(of_workload, &self.view, names));
        tasks.find(|task| !self.presence.is_away(task.node, now))
    }

    /// Processes the events of a node's step. Called at the end of an instant.
    pub fn observe(&mut self, now: Instant, node: NodeId, events: &[Event], names: &RunNames) {
        self.record(now, || PlanInput::Events(node, events.to_vec()));
        for event in events {
            self.view.observe(node, event);
            self.repairs.observe(node, event);
            if let Some(startup) = &mut self.startup {
                startup.observe(now, node, event);
            }
            if self.phase > Phase::Chaos {
                self.workload.observe(node, event);
            }
        }
        self.plan.observe(now, node, events, &self.view, names);
    }

    /// A node sends these messages.
    #[inline]
    pub(super) fn sent(&mut self, now: Instant, node: NodeId, mail: &[Outgoing]) {
        if let Some(startup) = &mut self.startup
            && node.role() == NodeRole::Broker
        {
            startup.sent(now, mail);
        }
    }

    /// A process has started.
    pub fn started(&mut self, now: Instant, node: NodeId, names: &RunNames) {
        self.record(now, || PlanInput::Started(node));
        self.view.started(node);
        self.repairs.started(node);
        self.workload.started(node, self.time_of_workload(now));
        self.plan.observe_world(now, WorldKind::Start, node, &self.view, names);
    }

    /// A process has ended.
    pub fn stopped(&mut self, now: Instant, node: NodeId, how: Stop, names: &RunNames) {
        self.record(now, || PlanInput::Stopped(node, how));
        self.view.stopped(node);
        self.startup.iter_mut().for_each(|startup| startup.stopped(node));
        self.plan.stopped(node, now);
        if !matches!(how, Stop::Halted(_)) {
            self.plan.observe_world(now, WorldKind::Crash, node, &self.view, names);
        }
    }

    /// The disks of a node were replaced by empty ones.
    pub(super) fn replaced_disks(&mut self, node: NodeId) {
        self.repairs.new_disks.replaced(node);
    }

    /// Whether a broker has yet to be unfenced with such disks.
    pub(super) fn has_new_disks(&self, node: NodeId) -> bool {
        self.repairs.new_disks.are_unused(node)
    }

    /// A process was paused, or continues.
    pub fn paused(&mut self, now: Instant, node: NodeId, paused: bool, names: &RunNames) {
        self.record(now, || PlanInput::Paused(node, paused));
        self.startup.iter_mut().for_each(|startup| startup.paused(node, paused));
        let kind = if paused { WorldKind::Pause } else { WorldKind::Resume };
        self.plan.observe_world(now, kind, node, &self.view, names);
    }

    /// Whether the run ends at the first violation.
    pub(crate) fn stops_at_first(&self) -> bool {
        self.stop_at_first
    }

    /// The current phase, and when it ends at the latest.
    pub fn phase(&self) -> (Phase, Instant) {
        let ends = match self.phase {
            Phase::Startup => Instant::FOREVER,
            Phase::Chaos => self.ends.chaos,
            _ if self.in_overtime => self.ends.settle + self.ends.overtime,
            _ => self.ends.settle,
        };
        (self.phase, ends)
    }

    /// Whether the run had all its phases. A run that was ended earlier gave the cluster too little time to recover, so
    /// it cannot be judged as a whole.
    pub fn is_complete(&self) -> bool {
        self.complete
    }

    /// The faults that happened, and when the cluster had recovered.
    pub fn finish(self) -> (Vec<FaultRecord>, Option<Instant>) {
        (self.plan.into_records(), self.settled)
    }
}
