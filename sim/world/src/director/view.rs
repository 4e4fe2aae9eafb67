//! The state of the cluster that selectors and triggers look at: partitions, the active controller, running processes.
//!
//! It is built from the events of the nodes at the end of each instant, so it is the same on every engine.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, PartitionState, ZooKeeperRole},
    units::{GroupId, LeaderEpoch, NodeId, NodeRole, NodeSet, Offset, TopicPartition, TransactionalId},
};

/// The cluster according to the committed metadata and the controllers' events.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClusterView {
    partitions: BTreeMap<TopicPartition, (Offset, PartitionState)>,
    controller: Option<(LeaderEpoch, NodeId)>,
    zookeeper_leader: Option<(u32, NodeId)>,
    alive: NodeSet,
    /// The spare instances of programs, except those that a fault has added.
    pub(super) absent: NodeSet,
    all: Vec<NodeId>,
    /// The brokers and controllers that are one process.
    pub combined: trial_scenario::combined::Combined,
    /// The nodes on which a program has started.
    pub(super) programs: NodeSet,
    /// The group that each program named last.
    pub(super) groups: BTreeMap<NodeId, GroupId>,
    /// The transactional id that each program named last.
    pub(super) transactional_ids: BTreeMap<NodeId, TransactionalId>,
    /// A node of another cluster that reaches into this one. `all:` and `any:` do not mean it.
    pub(super) visitor: Option<NodeId>,
}

impl ClusterView {
    /// A view in which no process runs.
    pub fn of(nodes: impl IntoIterator<Item = NodeId>) -> ClusterView {
        ClusterView { all: nodes.into_iter().collect(), ..ClusterView::default() }
    }

    /// Processes an event of a node.
    pub fn observe(&mut self, node: NodeId, event: &Event) {
        match event {
            Event::LeaderElected { partition, state, at, .. }
            | Event::IsrShrunk { partition, state, at, .. }
            | Event::IsrExpanded { partition, state, at, .. }
            | Event::PartitionChanged { partition, state, at, .. } => {
                let known = self.partitions.get(partition).map(|(known, _)| *known);
                // Every controller reports every record. Only the first report counts.
                if known.is_none_or(|known| *at > known) {
                    self.partitions.insert(*partition, (*at, (**state).clone()));
                }
            }
            Event::TopicDeleted { topic, .. } => self.partitions.retain(|p, _| p.topic != *topic),
            Event::ControllerActivated { epoch, .. }
                if self.controller.is_none_or(|(known, _)| known < *epoch) =>
            {
                self.controller = Some((*epoch, node));
            }
            Event::ZooKeeperRoleChanged { role: ZooKeeperRole::Leading, epoch, .. } => {
                self.zookeeper_leader = self.zookeeper_leader.max(Some((*epoch, node)));
            }
            Event::ProgramStarted {} => {
                self.programs.insert(node);
            }
            Event::ProgramRequest { request } => {
                self.groups.extend(request.fields.group.clone().map(|it| (node, it)));
                self.transactional_ids.extend(request.fields.transactional_id.clone().map(|it| (node, it)));
            }
            _ => {}
        }
    }

    /// A process has started.
    pub fn started(&mut self, node: NodeId) {
        self.alive.insert(node);
    }

    /// A process has ended.
    pub fn stopped(&mut self, node: NodeId) {
        self.alive.remove(node);
    }

    /// Whether a node's process exists. It may be paused.
    pub fn is_alive(&self, node: NodeId) -> bool {
        self.alive.contains(node)
    }

    /// The state of a partition.
    pub fn partition(&self, partition: TopicPartition) -> Option<&PartitionState> {
        self.partitions.get(&partition).map(|(_, state)| state)
    }

    /// All partitions with their states, in order.
    pub fn partitions(&self) -> impl Iterator<Item = (TopicPartition, &PartitionState)> {
        self.partitions.iter().map(|(partition, (_, state))| (*partition, state))
    }

    /// The controller that became active last.
    pub fn controller(&self) -> Option<NodeId> {
        self.controller.map(|(_, node)| node)
    }

    /// The server that became ZooKeeper's leader last. Under KRaft, the controller that became active last.
    pub fn leading_voter(&self) -> Option<NodeId> {
        self.zookeeper_leader.map(|(_, node)| node).or(self.controller())
    }

    /// All nodes with this role, in order.
    pub fn of_role(&self, role: NodeRole) -> impl Iterator<Item = NodeId> + '_ {
        self.all.iter().copied().filter(move |node| node.role() == role)
    }

    /// All nodes, in order.
    pub fn all(&self) -> &[NodeId] {
        &self.all
    }
}
