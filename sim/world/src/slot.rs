//! What belongs to one node besides the node itself: its process, clocks, disk and inbox.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use trial_model::{
    broker::{BrokerPast, StatedData},
    config::Release,
    disk::{DiskId, DiskReply},
    event::RecordTag,
    machine::{Input, Machine, NodeSetup},
    node::{Node, Role},
    quota::QuotaSetup,
    rng::Rng,
    security::{Authorizer, InnerStep},
    threads::RequestCosts,
    time::{Instant, Now},
    units::{DirectoryId, NodeId},
};
use trial_trace::{
    digest::Chain,
    observer::{NodeMachine, SteppedNode},
    stored::DiskFiles,
};

use super::{NodeSecurity, SimulatedNode};
use crate::{clock::NodeClock, disk::Disks};

/// The state of a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Life {
    /// There is no process.
    Down,
    /// The process runs.
    Up,
    /// The process is paused, as by a long garbage collection. Its inputs wait.
    Paused,
}

/// Everything that the world keeps for one node.
pub struct Slot {
    pub id: NodeId,
    pub clock: NodeClock,
    pub disks: Disks,
    /// How often its disks were replaced by empty ones.
    pub replacements: u32,
    /// Whether the controllers still know only its former disks.
    pub has_new_disks: bool,
    /// The data that a broker has beside its simulated records.
    pub stated_data: Option<StatedData>,
    /// The version of Kafka that its first process ran.
    first_release: Option<Release>,
    /// The hash chain over the node's steps.
    pub chain: Chain,
    pub life: Life,
    /// How many processes the node has had.
    pub incarnation: u64,
    /// Whether its process still refuses connections.
    pub is_port_closed: bool,
    /// How many steps all its processes have taken.
    pub nth: u64,
    /// How long each step keeps the process busy. Zero unless a fault slows it down.
    pub slow: Duration,
    /// The drift of the clocks when no fault changes it.
    pub first_drift: i32,
    /// The record that the application asks to send in the current step.
    pub sends: Option<RecordTag>,
    setup: NodeSetup,
    /// Whether an operator changes the cluster's `transaction.version` during the run.
    level_changes: bool,
    request_costs: Option<RequestCosts>,
    quotas: Option<Arc<QuotaSetup>>,
    pub security: Option<Box<NodeSecurity>>,
    /// The `kafka.version` of its current process.
    pub release: Release,
    /// The ACLs of its current process, for decoding the requests of programs.
    pub authorizer: Option<Authorizer>,
    role: Role,
    seed: u64,
    /// Inputs that wait, in the order in which the process takes them. A new input nearly always belongs at the end.
    inbox: VecDeque<WaitingInput>,
    /// A process that is slow, or held, takes no input before this instant.
    busy_until: Instant,
    /// When the process last got `Input::Deadline`.
    deadline_taken: Option<Instant>,
}

impl NodeMachine for Slot {
    fn disk(&self, index: usize) -> Option<&dyn DiskFiles> {
        Some(index.checked_sub(1).map_or(Some(&self.disks.first), |other| self.disks.others.get(other))?)
    }

    fn is_at_rest(&self, at: Instant, node: &Node) -> bool {
        self.inbox.is_empty()
            && self.disks.next_due().is_none()
            && node.has_idle_threads()
            && self.deadline_due(node.deadline()).is_none_or(|due| due > at + super::TICK)
    }
}

/// The order of inputs that are due in the same instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum InputOrder {
    Start,
    Disk,
    Mail,
    Command,
}

/// A waiting input. The key is `(due, kind, sender, number)`.
struct WaitingInput {
    key: (Instant, InputOrder, NodeId, u64),
    input: Input,
}

impl Slot {
    pub fn new(node: SimulatedNode) -> Slot {
        let SimulatedNode { id, role, clock, disk, setup, level_changes, request_costs, quotas, security } =
            node;
        let first_drift = clock.drift_ppm();
        Slot {
            id,
            clock,
            disks: Disks::like(disk, if let Role::Broker(it) = &role { it.disks().len() } else { 1 }),
            replacements: 0,
            has_new_disks: false,
            stated_data: None,
            first_release: None,
            chain: Chain::default(),
            life: Life::Down,
            incarnation: 0,
            is_port_closed: false,
            nth: 0,
            slow: Duration::ZERO,
            first_drift,
            sends: None,
            seed: setup.seed,
            setup,
            level_changes,
            request_costs,
            quotas,
            security,
            release: Release::NEWEST,
            authorizer: None,
            role,
            inbox: VecDeque::new(),
            busy_until: Instant::ZERO,
            deadline_taken: None,
        }
    }

    /// A new state machine for the current process. It has no memory of earlier ones; only the disk is the same.
    pub(crate) fn new_process(&mut self) -> Node {
        let mut life = self.stream("life");
        let setup = NodeSetup { seed: life.next_u64(), ..self.setup.clone() };
        let node = Node::new(setup.clone(), self.role.clone());
        self.release = node.release().unwrap_or_default();
        let first_release = *self.first_release.get_or_insert(self.release);
        let node = node.with_past(BrokerPast {
            has_new_disks: self.has_new_disks,
            first_release,
            is_lasting: false,
            stated_data: self.stated_data,
        });
        let node = match &self.request_costs {
            Some(costs) => node.with_request_threads(costs.clone()),
            None => node,
        };
        let node = match &self.quotas {
            Some(setup) => node.with_quotas(Arc::clone(setup)),
            None => node,
        };
        let node = match &self.role {
            Role::Controller(it) if it.controller_quorum_initial_controllers > 0 => {
                node.with_directory(DirectoryId::of(self.id, self.replacements))
            }
            _ => node,
        };
        let node = if self.level_changes { node.in_changing_cluster() } else { node };
        let Some(it) = &self.security else { return node };
        node.with_access(Arc::clone(&it.access)).guarded(&setup, Arc::clone(&it.auth), it.credentials.clone())
    }

    /// What watches see of its process after a step.
    #[inline]
    pub fn stepped<'a>(&'a self, state: &'a Node, inner_steps: Option<&'a [InnerStep]>) -> SteppedNode<'a> {
        SteppedNode { id: self.id, role: &self.role, state, inner_steps, clock: &self.clock, machine: self }
    }

    /// The next process runs this version of Kafka.
    pub fn install(&mut self, release: Release) {
        match &mut self.role {
            Role::Broker(it) => it.kafka_version = release,
            Role::Controller(it) => it.kafka_version = release,
            _ => {}
        }
    }

    /// The disk of a broker's log directory.
    pub fn disk_named(&self, dir: &str) -> Option<DiskId> {
        if let Role::Broker(it) = &self.role { it.disk_named(dir) } else { None }
    }

    /// Draws random values from another seed from now on. The current process keeps its seed.
    pub fn reseed(&mut self, seed: u64) {
        self.seed = seed;
        self.disks.reseed(seed);
    }

    /// A stream of random numbers for the current process.
    pub(crate) fn stream(&self, name: &str) -> Rng {
        Rng::named(self.seed, &format!("{}/{name}/{}", self.id, self.incarnation))
    }

    /// Starts a process.
    pub fn start(&mut self, now: Instant) {
        self.life = Life::Up;
        self.incarnation += 1;
        self.enqueue((now, InputOrder::Start, self.id, 0), Input::Start);
    }

    /// Lets the process take no step until it is released. Its inputs wait.
    pub fn hold(&mut self) {
        self.busy_until = Instant::FOREVER;
    }

    /// Lets a process that is held take its steps.
    pub fn release(&mut self) {
        self.busy_until = Instant::ZERO;
    }

    /// Ends the process and drops everything that waited for it.
    pub fn stop(&mut self) {
        self.life = Life::Down;
        self.inbox.clear();
        self.busy_until = Instant::ZERO;
        self.deadline_taken = None;
        self.slow = Duration::ZERO;
    }

    #[inline]
    pub fn receive(&mut self, at: Instant, from: NodeId, nth: u64, input: Input) {
        let kind = if matches!(input, Input::Told(_)) { InputOrder::Command } else { InputOrder::Mail };
        self.enqueue((at, kind, from, nth), input);
    }

    #[inline]
    pub(crate) fn receive_disk(&mut self, at: Instant, nth: u64, reply: DiskReply) {
        if self.life != Life::Down {
            self.enqueue((at, InputOrder::Disk, self.id, nth), Input::Disk(reply));
        }
    }

    /// Puts an input into the inbox, in the order of the keys.
    #[inline]
    fn enqueue(&mut self, key: (Instant, InputOrder, NodeId, u64), input: Input) {
        let waiting = WaitingInput { key, input };
        if self.inbox.back().is_none_or(|last| last.key <= key) {
            return self.inbox.push_back(waiting);
        }
        let at = self.inbox.partition_point(|other| other.key <= key);
        self.inbox.insert(at, waiting);
    }

    /// Whether no input waits, and its monotonic clock shows the next deadline at a whole microsecond.
    pub(crate) fn is_punctual(&self, now: Instant) -> bool {
        let shown = self.clock.now(now).monotonic.0;
        self.inbox.is_empty()
            && self.slow.is_zero()
            && self.clock.drift_ppm() == 0
            && shown.is_multiple_of(super::TICK.as_nanos() as u64)
    }

    /// The next input at `now`. `Err` means that there is none. `Err(Some(at))`: ask again at `at`, or when an input
    /// arrives earlier. `Err(None)`: only an input or the end of a pause can make the process step.
    #[inline]
    pub fn take_input(
        &mut self,
        now: Instant,
        deadline: impl FnOnce() -> Option<Instant>,
    ) -> Result<(Now, Input), Option<Instant>> {
        match self.life {
            Life::Down | Life::Paused => return Err(None),
            Life::Up if now < self.busy_until => return Err(Some(self.busy_until)),
            Life::Up => {}
        }
        let input = match self.inbox.pop_front() {
            Some(waiting) => waiting.input,
            None => match self.deadline_due(deadline()) {
                Some(due) if due <= now => {
                    self.deadline_taken = Some(now);
                    Input::Deadline
                }
                due => return Err(due),
            },
        };
        if !self.slow.is_zero() {
            self.busy_until = now + self.slow;
        }
        Ok((self.clock.now(now), input))
    }

    /// When the node's deadline is due in simulated time. A node gets at most one `Input::Deadline` per instant. If the
    /// node then sets a deadline that has already passed, the next `Input::Deadline` comes a microsecond later.
    #[inline]
    fn deadline_due(&self, deadline: Option<Instant>) -> Option<Instant> {
        let due = self.clock.global_of(deadline?);
        match self.deadline_taken {
            Some(taken) if due <= taken => Some(taken + super::TICK),
            _ => Some(due),
        }
    }
}
