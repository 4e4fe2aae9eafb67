//! Whether nothing but planned operations has happened to the cluster so far.
//!
//! A planned operation is the orderly shutdown of one server while all others are up, an election on request, or a change of
//! settings. A client's thread may stand still for a moment. After any other trouble a client may wait for one of its timeouts, so the calm never returns.

use trial_model::{
    event::{Event, HaltReason},
    time::Instant,
    units::{NodeId, NodeRole, NodeSet},
};
use trial_trace::world_event::{Stop, WorldEvent};

use super::Cluster;

/// What has disturbed the cluster so far.
#[derive(Clone, Debug, Default)]
pub struct Calm {
    is_over: bool,
    /// The clients that a fault has hit.
    hit: NodeSet,
    /// The server that shuts down, or is not back yet.
    pub leaving: Option<NodeId>,
    /// When a planned operation was last seen.
    pub planned: Option<Instant>,
}

impl Calm {
    /// Trouble has begun that no fault announces.
    pub(super) fn end(&mut self) {
        self.is_over = true;
    }

    /// Whether no unplanned trouble has hit a server or this client.
    pub(crate) fn holds_for(&self, client: NodeId) -> bool {
        !self.is_over && !self.hit.contains(client)
    }
}

impl Cluster {
    /// Processes an event that the rest of the state has seen.
    pub(super) fn calm_after(&mut self, now: Instant, node: NodeId, event: &Event) {
        if self.calm.is_over {
            return;
        }
        match event {
            Event::LeaderElected { partition, at, .. }
            | Event::IsrShrunk { partition, at, .. }
            | Event::PartitionChanged { partition, at, .. }
                if self.truth == (*at, node) =>
            {
                let is_writable = self.partition(*partition).is_some_and(|it| {
                    it.truth
                        .as_ref()
                        .is_some_and(|state| state.leader.is_some() && state.isr.len() >= it.most_insync())
                });
                self.calm.is_over |= !is_writable;
                if matches!(event, Event::LeaderElected { .. }) {
                    self.calm.planned = Some(now);
                }
            }
            Event::SettingChanged { .. } => self.calm.planned = Some(now),
            Event::BrokerFenced { broker, at, .. } if self.truth == (*at, node) => {
                self.calm.is_over |= self.calm.leaving != Some(*broker);
            }
            Event::BrokerUnfenced { broker, at, .. } if self.truth == (*at, node) => {
                self.is_back(now, *broker)
            }
            Event::BrokerUnregistered { .. }
            | Event::LogDirFailed { .. }
            | Event::TopicDeleted { .. }
            | Event::ReplicasMoved { .. }
            | Event::ClientThrottled { .. } => self.calm.is_over = true,
            _ => {}
        }
    }

    /// Processes an event of the world that the rest of the state has not seen yet.
    pub(super) fn calm_before(&mut self, now: Instant, event: &WorldEvent) {
        let is_client = |node: NodeId| node.role() == NodeRole::Client;
        let combined = self.setup.combined;
        let processes = |nodes: &NodeSet| nodes.iter().filter(|it| combined.process_of(*it) == *it).count();
        match event {
            WorldEvent::FaultBegan { id, .. } if self.setup.hiccups.contains(id) => {}
            WorldEvent::FaultBegan { nodes: Some(nodes), .. } if nodes.iter().all(is_client) => {
                for node in nodes.iter() {
                    self.calm.hit.insert(node);
                }
            }
            WorldEvent::FaultBegan { id, nodes: Some(nodes) }
                if self.setup.shutdowns.contains(id)
                    && processes(nodes) == 1
                    && self.calm.leaving.is_none() =>
            {
                let are_up = self.brokers().all(|(_, broker)| broker.serves());
                self.calm.is_over |= !are_up;
                (self.calm.leaving, self.calm.planned) = (nodes.iter().next(), Some(now));
            }
            WorldEvent::FaultBegan { .. } => self.calm.is_over = true,
            WorldEvent::NodeStopped { node, how, .. } if !is_client(*node) => {
                self.calm.is_over |= self.calm.leaving != Some(combined.process_of(*node))
                    || *how != Stop::Halted(HaltReason::Shutdown);
            }
            WorldEvent::NodeStarted { node } if node.role() == NodeRole::Controller => {
                self.is_back(now, *node)
            }
            _ => {}
        }
    }

    fn is_back(&mut self, now: Instant, node: NodeId) {
        if self.calm.leaving.take_if(|leaving| *leaving == node).is_some() {
            self.calm.planned = Some(now);
        }
    }
}
