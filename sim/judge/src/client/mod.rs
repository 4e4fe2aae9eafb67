//! What the Kafka clients of programs do wrong, as far as the wire shows it. No rule knows a library.
//!
//! - `finding`: what a rule finds. `rule`: what a rule hears and sees.
//! - `process`: the requests, groups and positions of one process. `obstacles`: what excuses its silence.
//! - `retries`: a loop from one failed attempt to the next.
//! - `no_…`: one rule each, named after the requirement that makes its finding a failure.
//! - `settings`: the configs that requests show. `commits`: when members commit.
//!
//! To add a rule, write its file, and add a row to the list in [`require`](super::require).

mod finding;
pub(super) mod rule;
mod process;
mod obstacles;
mod retries;
pub(super) mod no_stalls;
pub(super) mod no_stale_brokers;
pub(super) mod no_skipped_offsets;
pub(super) mod no_unfetched_commits;
pub(super) mod no_zombie_commits;
pub(super) mod no_sequence_reuse;
pub(super) mod no_busy_retries;
pub(super) mod no_missed_heartbeats;
mod settings;
pub(super) mod commits;

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    event::{Event, ReplicaRole},
    time::Instant,
    units::{GroupId, NodeId, NodeRole, TopicPartition},
};
use trial_trace::{names::VERIFY, world_event::WorldEvent};

use self::{
    commits::Commits,
    obstacles::Obstacles,
    process::ClientProcess,
    rule::{Check, Context, Disconnect, Observation},
    settings::SeenSettings,
};
pub use self::{finding::ClientFinding, settings::ClientSettings};
use super::{require::CLIENT_RULES, scene::Scene};

const TICK: Duration = Duration::from_millis(500);

/// Whether this is the name of a requirement that a finding breaks.
pub fn is_client_requirement(name: &str) -> bool {
    name == super::require::no_client_findings::INFO.name
        || CLIENT_RULES.iter().any(|it| it.0.info.name == name)
}

/// Passes the events of all programs but `verify` to the rules. Each process has rules of its own.
#[derive(Default)]
pub struct ClientWatch {
    processes: BTreeMap<NodeId, ClientProcess>,
    rules: BTreeMap<NodeId, Vec<Box<dyn Check>>>,
    /// The rules of the processes that have ended.
    former_rules: Vec<Box<dyn Check>>,
    obstacles: Obstacles,
    next_tick: Instant,
    /// The start of `verify` that the rules have heard of.
    verified_at: Option<Instant>,
    pub settings: SeenSettings,
    pub(crate) commits: Commits,
}

impl ClientWatch {
    /// `number` is that of the event in the trace.
    pub(super) fn event(&mut self, scene: Scene<'_>, number: usize, event: &Event) {
        let node = scene.node;
        self.tick(scene);
        match event {
            Event::Appended { role: ReplicaRole::Leader, producer: Some(_), control: false, .. } => {
                self.tell(scene, None, Observation::Other(event));
            }
            Event::ProgramStarted {} if node != VERIFY && scene.history.programs.has(node) => {
                self.ends(node);
                self.processes.insert(node, ClientProcess::default());
                self.rules.insert(node, CLIENT_RULES.iter().map(|it| it.1()).collect());
            }
            _ if !self.processes.contains_key(&node) => {}
            Event::ProgramEnded { .. } => {
                self.obstacles.disturb(scene.at);
                self.ends(node);
            }
            Event::ProgramRequest { request } => {
                if let Some(process) = self.processes.get_mut(&node) {
                    process.events.insert(request.nth, number);
                }
                self.settings.request(node, request);
                self.commits.request(scene.at, request);
                self.observe(scene, Observation::Request(request));
            }
            Event::ProgramResponse { response } => {
                self.settings.response(node, response);
                self.obstacles.response(scene.at, node, response);
                let pending = self.processes.get_mut(&node).and_then(|it| it.pending.remove(&response.nth));
                if let Some((_, request)) = &pending {
                    self.observe(scene, Observation::Response { request, response });
                }
            }
            &Event::ProgramDisconnected { peer, connection, why, was_open, in_flight }
                if peer.role() == NodeRole::Broker =>
            {
                let it = Disconnect { broker: peer, connection, why, was_open, in_flight };
                self.observe(scene, Observation::Disconnect(it));
            }
            Event::AuthenticationFailed { .. } => self.obstacles.hinder(node, scene.at),
            Event::RecordSent { .. } => self.observe(scene, Observation::Other(event)),
            _ => {}
        }
    }

    pub(super) fn world(&mut self, scene: Scene<'_>, event: &WorldEvent) {
        self.obstacles.world(scene, event);
        if let WorldEvent::NodeStopped { node, .. } = event {
            self.ends(*node);
        }
    }

    pub(super) fn tick(&mut self, scene: Scene<'_>) {
        let verified_at = scene.history.wire.verified_at.filter(|at| *at <= scene.at);
        let is_last = verified_at > self.verified_at;
        if !self.processes.is_empty() && (is_last || scene.at >= self.next_tick) {
            (self.next_tick, self.verified_at) = (scene.at + TICK, verified_at.max(self.verified_at));
            self.obstacles.tick(scene, &self.processes);
            self.tell(scene, None, Observation::Tick { is_last });
        }
    }

    fn ends(&mut self, node: NodeId) {
        self.processes.remove(&node);
        self.former_rules.extend(self.rules.remove(&node).unwrap_or_default());
    }

    fn observe(&mut self, scene: Scene<'_>, observation: Observation<'_>) {
        self.tell(scene, Some(scene.node), observation);
        if let Some(process) = self.processes.get_mut(&scene.node) {
            process.apply(scene, observation);
        }
    }

    /// Tells the rules of one process, or of all.
    fn tell(&mut self, scene: Scene<'_>, only: Option<NodeId>, observation: Observation<'_>) {
        let (processes, obstacles) = (&self.processes, &self.obstacles);
        for (&node, rules) in self.rules.iter_mut().filter(|it| only.is_none_or(|node| node == *it.0)) {
            let cx =
                Context { scene: Scene { node, ..scene }, process: &processes[&node], processes, obstacles };
            rules.iter_mut().for_each(|rule| rule.observe(cx, observation));
        }
    }

    /// A program whose member of a group keeps its session alive, and is assigned `partition` if there is one.
    #[allow(dead_code, reason = "only programs need it, and not every system has them")]
    pub fn live_member(
        &self,
        scene: Scene<'_>,
        group: &GroupId,
        partition: Option<TopicPartition>,
    ) -> Option<NodeId> {
        let is_live = |member: &process::Membership| {
            // Only a classic group's member names its timeout. This is the brokers' default for all others.
            let timeout = member.session_timeout.unwrap_or(Duration::from_secs(45));
            let mut assigned = member.assigned.iter().filter_map(|name| rule::partition_named(scene, name));
            member.group == *group
                && !member.is_fenced()
                && scene.at.since(member.contact.at) < timeout
                && partition.is_none_or(|id| assigned.any(|known| known.id == id))
        };
        self.processes.iter().find(|it| it.1.members.iter().any(is_live)).map(|it| *it.0)
    }

    /// The first finding of each rule about each node, the earliest first.
    pub fn findings(&self, scene: Scene<'_>) -> Vec<ClientFinding> {
        let mut all: Vec<ClientFinding> = Vec::new();
        let rules = self.former_rules.iter().chain(self.rules.values().flatten());
        for new in rules.filter_map(|rule| rule.finding(scene)) {
            let is_known = all.iter().any(|it| {
                (it.node, &it.requirement, it.uncertain) == (new.node, &new.requirement, new.uncertain)
            });
            let is_misled = scene.history.wire.gaps.iter().any(|gap| gap.misleads(&new.requirement));
            if !is_known && !is_misled && !scene.setup.except.contains(new.requirement.as_str()) {
                all.push(new);
            }
        }
        all.sort_by_key(|it| it.at);
        all
    }
}
