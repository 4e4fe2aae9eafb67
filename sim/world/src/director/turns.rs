//! A roll: nodes that are restarted one after the other.

use std::time::Duration;

use trial_model::{command::NodeCommand, config::Release, units::NodeId};

use super::{Control, view::ClusterView};

/// How often a roll that waits looks at the cluster.
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(100);

pub(super) struct Turns {
    pub(super) nodes: Vec<NodeId>,
    /// How many have had their turn.
    pub(super) done: usize,
    pub(super) every: Duration,
    /// How long each stays down.
    pub(super) down: Duration,
    pub(super) waits_for_isr: bool,
    /// The version that each gets.
    pub(super) version: Option<Release>,
}

impl Turns {
    /// The next node and what shuts it down. `None` while the roll has to wait.
    pub(super) fn take(
        &mut self,
        view: &ClusterView,
        is_leaving: impl Fn(NodeId) -> bool,
    ) -> Option<(NodeId, Control)> {
        let is_back = |node: &NodeId| view.is_alive(*node) && !is_leaving(*node);
        let is_whole = || {
            self.nodes[..self.done].last().is_none_or(is_back)
                && view.partitions().all(|(_, it)| it.isr.len() == it.replicas.len())
        };
        let node = *self.nodes.get(self.done).filter(|_| !self.waits_for_isr || is_whole())?;
        self.done += 1;
        let upgrade = |to| Control::Upgrade { node, to, down: self.down };
        Some((node, self.version.map_or(Control::Tell(node, NodeCommand::Shutdown), upgrade)))
    }
}
