//! Kubernetes around the servers, and servers that take long to start and stop.
//!
//! - `container`: a server's process as probes see it.
//! - `kubelet`: one pod: its probes, signals, restarts and back-off.
//! - `stateful_set`: when a StatefulSet creates a pod, and when it updates one.
//! - `strimzi`: in which order and under which conditions Strimzi's operator restarts pods.
//! - `rollout`: rolling updates and drains.
//! - `settling`: how long the end of a run waits for servers.
//!
//! Steps and processes only leave notes here. All decisions are taken at the beginning of an instant, so they are the same on
//! every engine.

mod container;
mod kubelet;
mod stateful_set;
mod strimzi;
mod rollout;
mod settling;

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    config::BrokerConfig,
    event::Event,
    machine::Input,
    node::Node,
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_scenario::{
    Scenario,
    broker_configs::controller_config,
    pods::{PodOperator, Pods},
};
use trial_trace::{
    InputKind,
    acted::{ActedSetting, Harm, SettingEffect, SettingScope},
    world_event::{Phase, Stop, WorldEvent},
};

use self::{
    kubelet::Server,
    rollout::{Pace, Rollout},
    strimzi::Roller,
};
use super::{NodeIndex, TICK, World};

/// A fault of pods.
#[derive(Clone, Debug)]
pub struct PodFault {
    /// Its id in the scenario.
    pub id: String,
    /// The nodes that it hits.
    pub nodes: Vec<NodeId>,
    /// What happens to their pods.
    pub order: PodOrder,
}

/// What a fault does to pods. A duration is the time from the end of a pod to the start of its successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodOrder {
    /// A rolling update begins.
    Update(Duration),
    /// A drain begins.
    Drain(Duration),
    /// New pods get no volume.
    HoldVolume,
    /// That ends.
    AttachVolume,
}

/// The servers of a scenario with `pods` or `log_recovery`.
pub(super) struct Kubernetes {
    spec: Pods,
    has_zookeeper: bool,
    /// `controller.quorum.fetch.timeout.ms` of each controller.
    fetch_timeouts: BTreeMap<NodeId, Duration>,
    /// By process: a combined node is here as its broker.
    servers: BTreeMap<NodeId, Server>,
    rollouts: Vec<Rollout>,
    /// When a server without a crash loop was last on its way back. `None` until the faults are over.
    calm_since: Option<Instant>,
}

/// A field of the pod of `node` has acted. `key` is Kubernetes' name for it.
fn acted(node: NodeId, key: &str, field: &str, now: Instant) -> ActedSetting {
    let is_broker = node.role() == NodeRole::Broker;
    ActedSetting {
        key: key.into(),
        owner: format!("topology.pods.{}.{field}", if is_broker { "brokers" } else { "controllers" }),
        harms: if is_broker { vec![Harm::Outage] } else { vec![Harm::Outage, Harm::NoController] },
        nodes: vec![node.to_string()],
        times: 1,
        first: now.0,
        last: now.0,
        ..ActedSetting::default()
    }
}

fn is_voter(process: NodeId, world: &World) -> bool {
    world.combined.roles(process).any(|it| it.role() == NodeRole::Controller)
}

impl World {
    /// Gives the servers their pods and their stated data. Must be called before the first instant.
    pub fn use_pods(&mut self, scenario: &Scenario) {
        let topology = &scenario.topology;
        if topology.pods.is_none() && topology.log_recovery.is_none() {
            return;
        }
        self.slots.iter_mut().for_each(|it| it.stated_data = topology.log_recovery.map(|it| it.in_model()));
        let spec = topology.pods.as_deref().cloned().unwrap_or_default();
        let nodes = self.slots.iter().map(|it| it.id).filter(|it| it.role() != NodeRole::Client);
        let fetch_timeouts = nodes
            .clone()
            .filter(|it| it.role() == NodeRole::Controller)
            .map(|it| (it, controller_config(topology, it).controller_quorum_fetch_timeout_ms))
            .collect();
        let processes = nodes.map(|it| topology.combined_nodes().process_of(it));
        let servers = processes.map(|it| (it, Server::new(it, topology.pod_of(it)))).collect();
        let has_zookeeper = topology.has_zookeeper();
        self.pods = Some(Box::new(Kubernetes {
            spec,
            has_zookeeper,
            fetch_timeouts,
            servers,
            rollouts: Vec::new(),
            calm_since: None,
        }));
    }

    /// The server of a node, for a change that the kubelet has to look at.
    fn changed_server(&mut self, node: NodeId) -> Option<&mut Server> {
        let server = self.pods.as_mut()?.servers.get_mut(&self.combined.process_of(node))?;
        self.director.pods_due = self.director.pods_due.min(self.now + TICK);
        Some(server)
    }

    /// A fault or the settle phase starts a process. Returns whether its pod holds it back, to start it later.
    pub(super) fn pod_holds(&mut self, node: NodeId) -> bool {
        let now = self.now;
        self.changed_server(node).is_some_and(|it| !it.asked_to_start(now))
    }

    /// A process gets SIGTERM. Unless the kubelet has sent it, its pod is being deleted.
    pub(super) fn pod_is_signalled(&mut self, node: NodeId) {
        let now = self.now;
        if let Some(server) = self.changed_server(node) {
            server.signalled(now);
        }
    }

    pub(super) fn pods_hear(&mut self, event: &WorldEvent) {
        let (now, Some(pods)) = (self.now, &mut self.pods) else { return };
        let calm_since = pods.calm_since;
        match *event {
            WorldEvent::NodeStarted { node } if pods.servers.contains_key(&node) => {
                let rng = self.slots[self.index_of(node)].stream("probes");
                if let Some(server) = self.changed_server(node) {
                    server.started(now, calm_since.is_some(), rng);
                }
            }
            WorldEvent::NodeStopped { node, how, lost_disk } => {
                let has_role_left = self.combined.roles(node).any(|it| self.is_alive(self.index_of(it)));
                let Some(server) = self.changed_server(node) else { return };
                // Of the roles of a combined node, the one that has halted ends the process.
                let has_halted = matches!(how, Stop::Halted(_)) && node == server.node;
                let first = server
                    .ended_role
                    .take()
                    .filter(|it| matches!(it, Stop::Halted(_)) && !has_halted && how != Stop::PowerLoss);
                if has_role_left {
                    server.ended_role = Some(first.unwrap_or(how));
                } else {
                    server.stopped(now, first.unwrap_or(how), lost_disk, calm_since);
                }
            }
            WorldEvent::Resumed { node } => {
                self.changed_server(node);
            }
            WorldEvent::PhaseBegan(Phase::Settle) => {
                pods.calm_since = Some(now);
                for rollout in std::mem::take(&mut pods.rollouts) {
                    self.notes.push(format!("`{}` has not finished: {}", rollout.id, rollout.unfinished()));
                    self.add_to_fault(&rollout.id, &rollout.unfinished(), true);
                }
            }
            _ => {}
        }
    }

    /// Notes what probes and operators can learn from a server's step.
    pub(super) fn pod_stepped(&mut self, index: NodeIndex, events: &[Event], node: &Node) {
        let (now, slot, Some(pods)) = (self.now, &self.slots[index], &mut self.pods) else { return };
        let Some(server) = pods.servers.get_mut(&self.combined.process_of(slot.id)) else { return };
        if let Node::Controller(controller) = node {
            let is_asked = controller.quorum().is_leader() && pods.rollouts.iter().any(Rollout::is_strimzis);
            server.quorum = match is_asked {
                true => strimzi::describe(controller.quorum(), slot.clock.now(now)).or(server.quorum.take()),
                false => None,
            };
        }
        let Node::Broker(broker) = node else { return };
        if events.iter().any(|it| {
            matches!(
                it,
                Event::MetadataApplied { .. } | Event::LeaderStarted { .. } | Event::FollowerStarted { .. }
            )
        }) && broker.is_serving()
        {
            server.min_isr = broker.replicas().map(|it| (it.id(), it.min_isr as usize)).collect();
        }
        for event in events {
            server.container.iter_mut().for_each(|it| it.hear(event));
            match *event {
                Event::LogsClosing { .. } => {
                    server.closes_port = true;
                    self.director.pods_due = now + TICK;
                }
                Event::LogsLoading { threads, takes, lacks_threads: true, .. } => {
                    server.acted.push(ActedSetting {
                        scope: SettingScope::Broker,
                        owner: String::new(),
                        value: threads.to_string(),
                        is_default: threads == BrokerConfig::default().num_recovery_threads_per_data_dir,
                        how: SettingEffect::Limited,
                        what: "limited the speed of log recovery".into(),
                        last: (now + takes).0,
                        longest: takes.as_nanos() as u64,
                        ..acted(server.node, "num.recovery.threads.per.data.dir", "", now)
                    })
                }
                _ => {}
            }
        }
    }

    pub(super) fn apply_to_pods(&mut self, PodFault { id, nodes, order }: PodFault) {
        let Some(pods) = &mut self.pods else { return };
        self.director.pods_due = self.now;
        let is_hit = |it: &&mut Server| {
            it.pod.is_some() && nodes.iter().any(|node| self.combined.process_of(*node) == it.node)
        };
        let hit: Vec<&mut Server> = pods.servers.values_mut().filter(is_hit).collect();
        match order {
            PodOrder::AttachVolume if hit.is_empty() => {}
            _ if hit.is_empty() => self.add_to_fault(&id, "no effect, there is no such pod", false),
            PodOrder::HoldVolume => hit.into_iter().for_each(|it| it.volume_faults += 1),
            PodOrder::AttachVolume => {
                let has_held = hit.iter().any(|it| it.awaits_volume);
                hit.into_iter().for_each(|it| it.volume_faults -= 1);
                if !has_held {
                    self.add_to_fault(&id, "no effect, no new pod needed it meanwhile", false);
                }
            }
            PodOrder::Update(down) | PodOrder::Drain(down) => {
                let nodes = hit.iter().map(|it| it.node).collect();
                let pace = match pods.spec.operator {
                    _ if order == PodOrder::Drain(down) => Pace::Drain,
                    PodOperator::StatefulSet => Pace::StatefulSet,
                    PodOperator::Strimzi => Pace::Strimzi(Roller::new(self.slots[0].stream("strimzi"))),
                };
                pods.rollouts.push(Rollout::new(id, nodes, pace, down, self.now));
            }
        }
    }

    fn add_to_fault(&mut self, id: &str, remark: &str, has_hit: bool) {
        if let Some(fault) = self.director.faults_mut().iter_mut().rfind(|it| it.id == id) {
            fault.what += &format!(": {remark}");
            fault.hit = has_hit;
        }
    }

    /// Lets the kubelets and the operators do what is due.
    pub(super) fn run_pods(&mut self) {
        let (now, Some(mut pods)) = (self.now, self.pods.take()) else { return };
        let mut controls = Vec::new();
        for server in pods.servers.values_mut() {
            let (node, slot) = (server.node, &self.slots[self.index_of(server.node)]);
            let is_held = || self.combined.roles(node).any(|it| self.director.will_start(it));
            controls.extend(server.sync(now, slot, self.director.view(), is_held));
            // Kafka stops its socket server before it closes its logs.
            if std::mem::take(&mut server.closes_port) && server.container.is_some() {
                self.network.process_stopped(now, node);
                self.network.process_started_with_closed_port(node);
            }
        }
        let mut rollouts = std::mem::take(&mut pods.rollouts);
        // Strimzi reconciles a cluster only once at a time.
        let mut is_strimzi_busy = false;
        rollouts.retain_mut(|it| {
            let goes_on = it.is_strimzis() && is_strimzi_busy || it.advance(&mut pods, self);
            is_strimzi_busy |= goes_on && it.is_strimzis();
            goes_on
        });
        pods.rollouts = rollouts;
        pods.create_pods(self);
        for server in pods.servers.values_mut() {
            self.report_for_pod(server.node, std::mem::take(&mut server.events));
        }
        let times =
            pods.servers.values().flat_map(Server::times).chain(pods.rollouts.iter().map(|it| it.next_try));
        self.director.pods_due = times.filter(|at| *at > now).min().unwrap_or(Instant::FOREVER);
        self.pods = Some(pods);
        controls.into_iter().for_each(|it| self.apply(it));
    }

    /// Events of a pod stand in the trace as a step of its node, also while that has no process.
    fn report_for_pod(&mut self, node: NodeId, mut events: Vec<Event>) {
        if events.is_empty() {
            return;
        }
        let index = self.index_of(node);
        let slot = &mut self.slots[index];
        slot.nth += 1;
        slot.chain.step(self.now, &events);
        if let Some(scribe) = &self.scribe {
            scribe.given(node, &Input::Deadline);
            scribe.stepped(self.now, node, slot.nth);
        }
        self.batch.add(self.now, node, slot.nth, InputKind::Deadline, &mut events);
    }

    pub(super) fn finish_pods(&mut self) {
        for mut server in self.pods.take().into_iter().flat_map(|it| it.servers.into_values()) {
            server.end_episodes(self.now);
            let is_combined = self.combined.other_role(server.node).is_some();
            for mut it in server.acted {
                it.harms.extend(
                    (is_combined && it.scope == SettingScope::Scenario).then_some(Harm::NoController),
                );
                self.acted.push(it);
            }
        }
    }
}
