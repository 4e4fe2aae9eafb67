//! Runs the checks that look into a node's memory, right after its steps.

use std::time::Duration;

use trial_model::{
    disk::DiskError,
    event::{EventKind, EventNames, HaltReason},
    machine::{Effects, Input, Machine, Outgoing},
    node::Node,
    protocol::ApiKey,
    time::{Instant, Now},
    units::{NodeId, NodeRole, NodeSet},
};
use trial_trace::{
    observer::SteppedNode,
    world_event::{Stop, WorldEvent},
};

use super::{
    found::{EarlyViolation, Found},
    monitor::{Monitor, Monitors, Process, Step},
    needs::{Gap, Need},
    outside::{Callers, Outside},
    requests::OpenRequests,
    scene::{Answer, CheckInfo, Inside, Inspect, Rest, Watch},
    setup::JudgeSetup,
};

/// The least time between two looks at a server at rest.
pub const BETWEEN_LOOKS: Duration = Duration::from_millis(250);
/// A node spins if it is woken in every microsecond for so long.
pub(crate) const SPIN: Duration = Duration::from_millis(20);

/// Runs the enabled checks that look into a node's memory.
///
/// An inspector sees one node at a time and nothing of the cluster, so it need not wait for the judge. The judge takes
/// over its violations. The nodes of one instant may be inspected in any order.
pub struct Inspector {
    found: Found,
    checks: Vec<Box<dyn Inspect>>,
    /// The name of each check.
    names: Vec<&'static str>,
    gaps: Vec<Gap>,
    /// For each kind of event, the checks that it concerns: a bit for each.
    of_kind: Vec<u64>,
    /// The checks that judge the responses of an API, by their indexes.
    of_api: Vec<(ApiKey, usize)>,
    /// By the index of the node in its world.
    nodes: Vec<Watched>,
    programs: Vec<NodeId>,
    with_threads: NodeSet,
    voters: usize,
    damaged: NodeSet,
    crashed: NodeSet,
}

/// What is followed of a node's process.
#[derive(Default)]
struct Watched {
    requests: OpenRequests,
    monitors: Monitors,
    /// Set if it is behind TLS or SASL: its clocks at the last input. Its monitors then follow its inner steps.
    guarded: Option<Now>,
    next_look: Instant,
    /// From when until when it was woken in every microsecond.
    woken: (Instant, Instant),
    /// Whether an operation of its disks has failed, also for an earlier process.
    has_disk_failed: bool,
}

impl Inspector {
    /// An inspector for a cluster that has not started yet. Of the checks in `all`, it runs those that `setup` enables.
    pub fn by(all: Vec<(CheckInfo, Watch)>, setup: &JudgeSetup, names: Box<dyn EventNames>) -> Inspector {
        let (mut checks, mut of_checks, mut of_api) = (Vec::new(), Vec::new(), Vec::new());
        let mut of_kind = vec![0; EventKind::ALL.len()];
        for (info, watch) in all {
            let Watch::Inside(check) = watch else { continue };
            if setup.enables(info.name) && info.applies_under(setup.coordination) {
                check.inspects().iter().for_each(|kind| of_kind[*kind as usize] |= 1 << checks.len());
                let apis = check.judges().iter().filter(|_| setup.threads.is_empty());
                of_api.extend(apis.map(|api| (*api, checks.len())));
                checks.push(check);
                of_checks.push(info.name);
                assert!(checks.len() <= 64, "the set of checks of a step has 64 bits");
            }
        }
        Inspector {
            found: Found::new(names, setup.keep),
            checks,
            names: of_checks,
            gaps: Vec::new(),
            of_kind,
            of_api,
            nodes: Vec::new(),
            programs: setup.programs.clone(),
            with_threads: setup.threads.iter().map(|it| it.0).collect(),
            voters: setup.controllers.len(),
            damaged: NodeSet::new(),
            crashed: NodeSet::new(),
        }
    }

    /// Takes the input of a node, before its step. `local` has its own clocks.
    #[inline]
    pub fn takes(&mut self, at: Instant, local: Now, index: usize, input: &Input) {
        if self.nodes.len() <= index {
            self.nodes.resize_with(index + 1, Watched::default);
        }
        let node = &mut self.nodes[index];
        match input {
            Input::Start => *node = Watched { has_disk_failed: node.has_disk_failed, ..Watched::default() },
            Input::Request { from, connection, correlation, request } => {
                node.requests.arrived(*from, *connection, *correlation, request);
            }
            Input::Closed { connection } => node.requests.closed(*connection),
            Input::Disk(reply) => {
                node.has_disk_failed |= reply.outcome.as_ref().is_err_and(|it| *it != DiskError::NotFound);
            }
            Input::Deadline => {
                let goes_on = at <= node.woken.1 + Duration::from_micros(1);
                node.woken = (if goes_on { node.woken.0 } else { at }, at);
            }
            _ => {}
        }
        match &mut node.guarded {
            Some(clocks) => *clocks = local,
            None => {
                node.monitors.takes(local.monotonic, input);
                node.monitors.reads(local);
            }
        }
    }

    /// Runs the checks that a step concerns, before its effects are carried out. Returns whether the run must end.
    #[inline]
    pub fn stepped(&mut self, at: Instant, index: usize, effects: &Effects, node: &SteppedNode<'_>) -> bool {
        let &SteppedNode { id, role, state, inner_steps, clock, machine } = node;
        let inside = || Inside { node: id, state, machine, now: clock.now(at), events: &effects.events };
        let concerned = effects.events.iter().fold(0, |all, event| all | self.of_kind[event.kind() as usize]);
        if concerned != 0 {
            self.inspect(at, concerned, inside());
        }
        for mail in &effects.mail {
            self.sends(at, index, mail, &inside);
        }
        let watched = &mut self.nodes[index];
        if effects.halt.is_some() && matches!(state, Node::Broker(it) if it.is_starting()) {
            self.crashed.insert(id);
        }
        let deadline = &|| state.deadline().unwrap_or(Instant::FOREVER);
        let step =
            Step { now: watched.monitors.now, state, deadline, mail: &effects.mail, events: &effects.events };
        let process = Process { role, has_threads: self.with_threads.contains(id), voters: self.voters };
        let new = || {
            let all = self.names.iter().zip(&self.checks);
            all.filter_map(|(check, it)| Some(Monitor { check, rule: it.monitor(process)? })).collect()
        };
        let has_stepped = match inner_steps {
            None => {
                watched.monitors.stepped(&step, new);
                true
            }
            Some(inner) => {
                let local = *watched.guarded.get_or_insert_with(|| inside().now);
                watched.monitors.follow(local, inner, &step, new);
                !inner.is_empty()
            }
        };
        let step = Step { now: watched.monitors.now, ..step };
        if at >= watched.next_look
            && has_stepped
            && effects.disk.is_empty()
            && effects.halt.is_none()
            && machine.is_at_rest(at, state)
        {
            self.look(at, index, inside(), &step);
        }
        while let Some(breach) = self.nodes[index].monitors.breaches.pop() {
            self.found.aside(at, id);
            breach.report(id, process.group(), &mut self.found);
        }
        while let Some(check) = self.nodes[index].monitors.stalled.pop() {
            if self.gaps.iter().all(|gap| gap.monitored_by != Some(check)) {
                let gap = Gap::new(Need::TimelyInputs, "`stall_thread` made a client read its inputs late");
                self.gaps.push(Gap { monitored_by: Some(check), ..gap });
            }
        }
        let woken = &mut self.nodes[index].woken;
        if woken.1 < woken.0 + SPIN {
            return false;
        }
        woken.0 = at;
        self.found.aside(at, inside().node);
        self.checks.iter_mut().any(|check| check.spins(inside(), &mut self.found))
    }

    /// Runs the checks of a step of Apache Kafka, in which it has sent `mail`.
    pub fn observe(&mut self, at: Instant, index: usize, mail: &[Outgoing], outside: &Outside<'_>) {
        let Some(Watched { requests, .. }) = self.nodes.get_mut(index) else { return };
        for it in mail {
            match it {
                Outgoing::Reply { connection, correlation, .. } => {
                    drop(requests.answered(*connection, *correlation))
                }
                Outgoing::Close { connection } => requests.closed(*connection),
                _ => {}
            }
        }
        self.found.aside(at, outside.node);
        let callers = Callers { requests, programs: &self.programs };
        self.checks.iter_mut().for_each(|check| check.observe(outside, callers, &mut self.found));
    }

    fn inspect(&mut self, at: Instant, concerned: u64, inside: Inside<'_>) {
        self.found.aside(at, inside.node);
        let mut asked = concerned;
        while asked != 0 {
            self.checks[asked.trailing_zeros() as usize].inspect(inside, &mut self.found);
            asked &= asked - 1;
        }
    }

    #[inline]
    fn sends<'a>(&mut self, at: Instant, index: usize, mail: &Outgoing, inside: &impl Fn() -> Inside<'a>) {
        let requests = &mut self.nodes[index].requests;
        let (open, response) = match mail {
            Outgoing::Reply { connection, correlation, response, .. } => {
                (requests.answered(*connection, *correlation), response.throttle_and_rest().1)
            }
            Outgoing::Close { connection } => return requests.closed(*connection),
            Outgoing::Mute { connection, muted } => return requests.mute(*connection, *muted),
            _ => return,
        };
        let Some(open) = open else { return };
        let Some(request) = open.request() else { return };
        for (_, check) in self.of_api.iter().filter(|(api, _)| *api == open.api) {
            let (to, has_lost_rival) = (open.from, open.has_lost_rival);
            let is_for_program = self.programs.contains(&to);
            let inside = inside();
            let (by, others) = (inside.node, &*requests);
            let answer = Answer { by, to, is_for_program, request, response, others, has_lost_rival };
            self.found.aside(at, inside.node);
            self.checks[*check].answered(inside, answer, &mut self.found);
        }
    }

    fn look(&mut self, at: Instant, index: usize, inside: Inside<'_>, step: &Step<'_>) {
        let watched = &mut self.nodes[index];
        if inside.node.role() == NodeRole::Client {
            return watched.next_look = Instant::FOREVER;
        }
        // Some checks need an idle controller. In a quiet cluster, each look would meet the start of a no-op record.
        if inside.node.role() == NodeRole::Controller
            && at < watched.next_look + BETWEEN_LOOKS * 2
            && inside.state.active_controller().is_some_and(|it| !it.is_idle)
        {
            return;
        }
        watched.next_look = at + BETWEEN_LOOKS;
        let rest = Rest {
            requests: &watched.requests,
            are_disks_sound: !watched.has_disk_failed && !self.damaged.contains(inside.node),
            has_crashed: self.crashed.contains(inside.node),
        };
        self.found.aside(at, inside.node);
        self.checks.iter_mut().for_each(|check| check.at_rest(inside, rest, &mut self.found));
        watched.monitors.at_rest(step, rest);
    }

    /// Takes an event of the simulated world.
    pub fn world(&mut self, event: &WorldEvent) {
        match *event {
            WorldEvent::DiskDamaged { node, .. } => drop(self.damaged.insert(node)),
            WorldEvent::NodeStopped { node, how, .. } if how != Stop::Halted(HaltReason::Shutdown) => {
                self.crashed.insert(node);
            }
            _ => {}
        }
        self.checks.iter_mut().for_each(|check| check.world(event));
    }

    /// The evidence that monitors have lacked.
    pub fn into_gaps(self) -> Vec<Gap> {
        self.gaps
    }

    /// Takes the violations found since the last call.
    pub(crate) fn take_asides(&mut self) -> Vec<EarlyViolation> {
        self.found.take_asides()
    }
}
