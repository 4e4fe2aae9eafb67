//! Runs the director of a scenario in real time, and carries out its decisions on a live cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        mpsc::{Receiver, RecvTimeoutError, Sender, channel},
    },
    thread::JoinHandle,
    time::{Duration, Instant as RealTime},
};

use trial_model::{
    command::NodeCommand,
    event::{Event, EventKind},
    node::Role,
    time::Instant,
    units::{NodeId, NodeRole, NodeSet},
};
use trial_serve::{Act, Ended, Ends, Happened, LinkFault, SlowDisk, command::OrderSender, console::Order};
use trial_sim::{
    simulate::AllNodes,
    trace::{
        names::RunNames,
        world_event::{Phase, Stop, WorldEvent},
    },
    world::{
        director::{Control, Director, PhaseEnds, Recovery, plan::Plan, workload::Workload},
        disk::DiskFault,
        network::LinkFaultKind,
    },
};

use crate::{
    live::recording::Recording,
    scenario::{
        Scenario,
        file::{Fault, Trigger},
        values::TriggerKind,
    },
};

/// Stands for all clients that a user connects: they have no node ids of their own.
const CLIENTS: NodeId = NodeId::client(1);

/// A message to the thread of a course.
enum CourseMessage {
    Event(NodeId, Box<Event>),
    Happened(NodeId, Happened),
    Ready,
    Over,
}

/// A scenario that runs beside a live cluster.
pub struct Course {
    messages: Sender<CourseMessage>,
    thread: JoinHandle<()>,
    /// The scenario's clients, if they run: id, name and role.
    pub clients: Vec<(NodeId, String, Role)>,
}

/// Passes events of the cluster to a course. Clone it for every thread that needs one.
#[derive(Clone)]
pub struct CourseObserver {
    messages: Sender<CourseMessage>,
    kinds: BTreeSet<EventKind>,
}

impl CourseObserver {
    /// Passes on an event, if the course needs events of its kind.
    pub fn event(&self, node: NodeId, event: &Event) {
        if self.kinds.contains(&event.kind()) {
            let _ = self.messages.send(CourseMessage::Event(node, Box::new(event.clone())));
        }
    }

    /// Passes on what happened to a process.
    pub fn happened(&self, node: NodeId, what: Happened) {
        let _ = self.messages.send(CourseMessage::Happened(node, what));
    }
}

impl Course {
    /// Starts the course, which carries out `faults` and, if `with_clients`, the steps of the scenario's
    /// clients. The scenario's time begins once the cluster is [`ready`](Course::ready). Everything done to
    /// the cluster is written to `record`, too.
    pub fn begin(
        scenario: &Scenario,
        faults: Vec<Fault>,
        with_clients: bool,
        hand: OrderSender,
        record: Option<Arc<Recording>>,
    ) -> (Course, CourseObserver) {
        let kinds = interesting(&faults);
        let mut scenario = scenario.clone();
        scenario.faults = faults;
        if !with_clients {
            scenario.workload.clear();
        }
        let all_nodes = AllNodes::of(&scenario);
        let mut names = RunNames::default();
        let clients: Vec<(NodeId, String, Role)> = match with_clients {
            true => scenario
                .client_names()
                .into_iter()
                .map(|(id, name)| (id, name, all_nodes.role(&scenario, id)))
                .collect(),
            false => Vec::new(),
        };
        clients.iter().for_each(|(id, name, _)| names.call(*id, name));
        if !with_clients {
            names.call(CLIENTS, "clients");
        }
        let (messages, received) = channel();
        let observer = CourseObserver { messages: messages.clone(), kinds };
        let thread = std::thread::spawn(move || {
            CourseThread { record, ..CourseThread::new(&scenario, &all_nodes, names, with_clients, hand) }
                .run(&received);
        });
        (Course { messages, thread, clients }, observer)
    }

    /// Says that the cluster is ready: the scenario's time begins.
    pub fn ready(&self) {
        let _ = self.messages.send(CourseMessage::Ready);
    }

    /// Ends the course. No more faults or client steps follow.
    pub fn end(self) {
        let _ = self.messages.send(CourseMessage::Over);
        let _ = self.thread.join();
    }
}

/// The events that tell a course the current roles of nodes, and those that faults wait for.
fn interesting(faults: &[Fault]) -> BTreeSet<EventKind> {
    use EventKind as K;
    let known = [
        K::TopicCreated,
        K::TopicDeleted,
        K::LeaderElected,
        K::IsrShrunk,
        K::IsrExpanded,
        K::PartitionChanged,
        K::ControllerActivated,
        K::ZooKeeperRoleChanged,
    ];
    let awaited = faults.iter().filter_map(|fault| match fault.when.trigger() {
        Some(Trigger::Event(pattern)) => match pattern.kind {
            TriggerKind::Node(kind) => Some(kind),
            TriggerKind::World(_) => None,
        },
        _ => None,
    });
    known.into_iter().chain(awaited).collect()
}

struct CourseThread {
    director: Director,
    names: RunNames,
    with_clients: bool,
    /// The action of each fault, by the fault's id.
    acts: BTreeMap<String, String>,
    /// Whether the scenario has any faults or client steps.
    has_steps: bool,
    servers: Vec<NodeId>,
    alive: NodeSet,
    hand: OrderSender,
    record: Option<Arc<Recording>>,
    /// When the scenario's time began; `None` before the cluster is ready and after the scenario.
    began: Option<RealTime>,
    /// Whether the cluster serves clients. While it starts, leaders change with each broker that arrives.
    is_ready: bool,
    over: bool,
}

impl CourseThread {
    fn new(
        scenario: &Scenario,
        all_nodes: &AllNodes,
        names: RunNames,
        with_clients: bool,
        hand: OrderSender,
    ) -> CourseThread {
        let seed = scenario.seed.map_or(1, |seed| seed.0);
        let chaos_ends = Instant::ZERO + scenario.phases.chaos.0;
        let settle = chaos_ends + scenario.phases.settle.0;
        let ends =
            PhaseEnds { chaos: chaos_ends, settle, overtime: Duration::ZERO, sessions: Duration::ZERO };
        let plan = Plan::new(scenario.faults.clone(), seed, chaos_ends)
            .in_racks(scenario.topology.racks())
            .with_sets(scenario.node_sets());
        let workload = Workload::new(scenario, &all_nodes.clients, all_nodes.built_in, seed);
        let servers = all_nodes.servers.clone();
        let nodes =
            if with_clients { all_nodes.nodes() } else { servers.iter().copied().chain([CLIENTS]).collect() };
        CourseThread {
            director: Director::new(plan, workload, all_nodes.built_in, &nodes, ends, None, false),
            names,
            with_clients,
            acts: scenario
                .faults
                .iter()
                .map(|fault| (fault.id.clone(), fault.act.name().replace('_', " ")))
                .collect(),
            has_steps: with_clients || !scenario.faults.is_empty(),
            servers,
            alive: NodeSet::new(),
            hand,
            record: None,
            began: None,
            is_ready: false,
            over: false,
        }
    }

    fn run(mut self, messages: &Receiver<CourseMessage>) {
        while !self.over {
            let received = match self.next_due() {
                None => messages.recv().map_err(|_| RecvTimeoutError::Disconnected),
                Some(wait) => messages.recv_timeout(wait),
            };
            match received {
                Ok(message) => self.receive(message),
                Err(RecvTimeoutError::Disconnected) => return,
                Err(RecvTimeoutError::Timeout) => {}
            }
            if let Some(now) = self.now()
                && self.director.next_due().is_some_and(|due| due <= now)
            {
                self.act(now);
            }
        }
    }

    fn now(&self) -> Option<Instant> {
        let began = self.began?;
        Some(Instant(u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX)))
    }

    fn next_due(&self) -> Option<Duration> {
        let (now, due) = (self.now()?, self.director.next_due()?);
        Some(if due > now { due.since(now) } else { Duration::ZERO })
    }

    fn receive(&mut self, message: CourseMessage) {
        let now = self.now().unwrap_or(Instant::ZERO);
        match message {
            CourseMessage::Event(node, event) => {
                self.names.learn(&event);
                self.director.observe(now, node, std::slice::from_ref(&*event), &self.names);
                if self.is_ready {
                    self.report_new_leader(&event);
                }
            }
            CourseMessage::Happened(node, what) => self.happened(now, node, what),
            CourseMessage::Ready => {
                self.is_ready = true;
                self.began = self.has_steps.then(RealTime::now);
            }
            CourseMessage::Over => self.over = true,
        }
    }

    fn happened(&mut self, now: Instant, node: NodeId, what: Happened) {
        match what {
            Happened::Started => {
                self.alive.insert(node);
                self.director.started(now, node, &self.names);
            }
            Happened::Crashed | Happened::Ended(_) => {
                self.alive.remove(node);
                self.director.stopped(now, node, stop(what), &self.names);
            }
            Happened::Paused => self.director.paused(now, node, true, &self.names),
            Happened::Resumed => self.director.paused(now, node, false, &self.names),
        }
    }

    /// Reports a change of leader.
    fn report_new_leader(&self, event: &Event) {
        if let Event::LeaderElected { partition, from: Some(from), state, active: true, unclean, .. } = event
            && state.leader != Some(*from)
        {
            let name = |node: NodeId| self.names.node_name(node);
            let (to, epoch) = (state.leader.map_or("no leader".into(), name), state.leader_epoch);
            let unclean = if *unclean { ", unclean" } else { "" };
            let partition = self.names.partition_name(*partition);
            self.say(format!("{partition}: {} → {to} (epoch {epoch}{unclean})", name(*from)));
        }
    }

    fn say(&self, text: String) {
        self.hand.order(Order::Say(text));
    }

    fn act(&mut self, now: Instant) {
        let controls = self.director.controls(now, &self.names);
        self.carry_out(now, controls);
        while self.with_clients
            && let Some(step) = self.director.next_told(now, &self.names)
        {
            self.quietly(vec![Act::Tell(step.node, Box::new(step.command))]);
        }
    }

    fn carry_out(&mut self, now: Instant, controls: Vec<Control>) {
        let mut acts = Vec::new();
        for control in controls {
            match control {
                Control::LookWhetherSettled => {
                    // No checks run beside a live cluster. The audit begins after half of the settle phase.
                    let more = self.director.looked(now, Recovery::Unsettled, &self.names);
                    self.carry_out(now, more);
                }
                Control::Say(event) => {
                    self.report_world_event(&event);
                    self.record.iter().for_each(|record| record.world(event.clone()));
                }
                Control::End if self.with_clients => self.hand.order(Order::Quit),
                Control::ReviveServersAndClients => acts.extend(self.revive()),
                other => acts.extend(self.act_of(other)),
            }
        }
        if !acts.is_empty() {
            self.quietly(acts);
        }
    }

    fn quietly(&self, acts: Vec<Act>) {
        self.hand.order(Order::Quietly(acts));
    }

    fn revive(&mut self) -> Vec<Act> {
        let mut acts = vec![Act::Heal];
        for node in &self.servers {
            match self.alive.contains(*node) {
                true => acts.push(Act::Slow(*node, Duration::ZERO)),
                false => acts.push(Act::Restart(*node)),
            }
        }
        if !self.with_clients {
            // The scenario is over; the cluster goes on for its real clients.
            self.began = None;
        }
        acts
    }

    fn report_world_event(&self, event: &WorldEvent) {
        match event {
            WorldEvent::FaultBegan { id, nodes } => {
                let hit = nodes.iter().flat_map(|nodes| nodes.iter()).map(|node| self.names.node_name(node));
                let act = self.acts.get(id).map_or("", String::as_str);
                self.say(format!("{id}: {act} {}", hit.collect::<Vec<_>>().join(" ")));
            }
            WorldEvent::FaultEnded { id } => self.say(format!("{id} has ended")),
            WorldEvent::PhaseBegan(Phase::Chaos) => {}
            WorldEvent::PhaseBegan(Phase::Settle) => {
                self.say("the faults are over: all links are healed and all servers run".into())
            }
            WorldEvent::PhaseBegan(Phase::Audit) => {
                self.say("the audit writes to and reads every partition".into())
            }
            _ => {}
        }
    }

    fn act_of(&self, control: Control) -> Option<Act> {
        Some(match control {
            // Users start real clients themselves.
            Control::Start(node) if node.role() == NodeRole::Client && !self.with_clients => return None,
            Control::Start(node) if self.alive.contains(node) => return None,
            Control::Start(node) => Act::Restart(node),
            Control::Crash { node, .. } => Act::Crash(node),
            Control::Pause(node) => Act::Pause(node),
            Control::Resume(node) => Act::Resume(node),
            Control::Slow(node, by) => Act::Slow(node, by),
            Control::Tell(node, NodeCommand::Shutdown) => Act::ShutDown(node),
            Control::Tell(node, command) => Act::Tell(node, Box::new(command)),
            Control::BeginLink(id, fault) => {
                let (from, to) = (self.ends(&fault.from), self.ends(&fault.to));
                match fault.kind {
                    LinkFaultKind::Messages(kind) => {
                        Act::Begin(u64::from(id.0), LinkFault { from, to, kind })
                    }
                    LinkFaultKind::ResetAll => Act::Reset(from, to),
                    // Not possible on real sockets. `possible` has reported these faults.
                    LinkFaultKind::Lossy(_)
                    | LinkFaultKind::Bandwidth(_)
                    | LinkFaultKind::Interface(..)
                    | LinkFaultKind::ResetAfterLoss(_)
                    | LinkFaultKind::Reset(_) => {
                        return None;
                    }
                }
            }
            Control::BeginDisk(node, id, DiskFault::Slow { log, add, .. }) => {
                Act::SlowDisk(u64::from(id.0), SlowDisk { node, log, by: add })
            }
            Control::EndLink(id) | Control::EndDisk(_, id) => Act::End(u64::from(id.0)),
            // Not possible on a real machine. `possible` has reported these faults.
            Control::JumpClock(..)
            | Control::DriftClock(..)
            | Control::Preempt(..)
            | Control::BeginDisk(..)
            | Control::BeginDir(..)
            | Control::BeginRequests(..)
            | Control::EndRequests(..)
            | Control::Stack(..)
            | Control::Pods(_)
            | Control::Upgrade { .. }
            | Control::ChangeCredentials { .. }
            | Control::MendCredentials(_)
            | Control::RemoveUnreadable(_)
            | Control::DamageFile(..) => return None,
            // The caller has handled these.
            Control::Say(_)
            | Control::Release(_)
            | Control::LookWhetherSettled
            | Control::LookAtStack
            | Control::ReviveServersAndClients
            | Control::End => return None,
        })
    }

    fn ends(&self, nodes: &NodeSet) -> Ends {
        if self.with_clients {
            return Ends::nodes(nodes.iter());
        }
        let servers = nodes.iter().filter(|node| node.role() != NodeRole::Client);
        Ends { clients: nodes.contains(CLIENTS), ..Ends::nodes(servers) }
    }
}

/// The world event for what happened to a process.
pub fn told(node: NodeId, happened: Happened) -> WorldEvent {
    match happened {
        Happened::Started => WorldEvent::NodeStarted { node },
        Happened::Paused => WorldEvent::Paused { node },
        Happened::Resumed => WorldEvent::Resumed { node },
        ended => WorldEvent::NodeStopped { node, how: stop(ended), lost_disk: false },
    }
}

fn stop(happened: Happened) -> Stop {
    use trial_model::event::HaltReason;
    match happened {
        Happened::Ended(Ended::Shutdown) => Stop::Halted(HaltReason::Shutdown),
        Happened::Ended(Ended::DiskFailed) => Stop::Halted(HaltReason::DiskFailed),
        _ => Stop::Crash,
    }
}
