//! Combined nodes: a broker and a controller in one process (`process.roles=broker,controller`).

use trial_model::units::{NodeId, NodeRole};

/// The number of combined nodes. Up to this number, `broker-N` and `controller-N` are the two roles of one process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Combined(pub u32);

impl Combined {
    /// The other role of a combined node. `None` for all other nodes.
    #[inline]
    pub fn other_role(self, node: NodeId) -> Option<NodeId> {
        if self.0 == 0 || node.nth() > self.0 {
            return None;
        }
        match node.role() {
            NodeRole::Broker => Some(NodeId::controller(node.nth())),
            NodeRole::Controller => Some(NodeId::broker(node.nth())),
            NodeRole::Client => None,
        }
    }

    /// The node that stands for a process and its machine: the broker of a combined node, else the node itself.
    pub fn process_of(self, node: NodeId) -> NodeId {
        self.other_role(node).map_or(node, |other| other.min(node))
    }

    /// All roles of a node's process, the broker first.
    pub fn roles(self, node: NodeId) -> impl Iterator<Item = NodeId> {
        let process = self.process_of(node);
        std::iter::once(process).chain(self.other_role(process))
    }

    /// Whether two nodes run in one process.
    pub fn same_process(self, one: NodeId, other: NodeId) -> bool {
        self.process_of(one) == self.process_of(other)
    }

    /// The processes of these nodes, each once.
    pub fn processes(self, nodes: &[NodeId]) -> Vec<NodeId> {
        let is_first = |nth: usize| self.other_role(nodes[nth]).is_none_or(|it| !nodes[..nth].contains(&it));
        (0..nodes.len()).filter(|nth| is_first(*nth)).map(|nth| self.process_of(nodes[nth])).collect()
    }

    /// These nodes with the other roles of their processes.
    pub fn all_roles(self, nodes: &[NodeId]) -> Vec<NodeId> {
        self.processes(nodes).into_iter().flat_map(|it| self.roles(it)).collect()
    }
}
