//! The lanes of a page: one for each node, and one for what happens from outside.

use serde_json::{Value, json};
use trial_model::units::{NodeId, NodeRole};
use trial_sim::{
    check::JudgeSetup,
    trace::{
        causes::{CausalTrace, EventSource},
        names::RunNames,
    },
    world::director::workload::BuiltInClients,
};

use super::text::visible;

/// The nodes of a run in the order of their lanes: controllers, brokers, clients.
#[derive(Clone)]
pub struct Lanes {
    nodes: Vec<NodeId>,
    /// The lane of each node, in the order of the nodes' numbers.
    by_node: Vec<(NodeId, u32)>,
}

/// The lane of faults and phases. The nodes follow.
pub const OUTSIDE: u32 = 0;

impl Lanes {
    /// The lanes of all nodes that took part in a run.
    pub fn of_run(record: &CausalTrace) -> Lanes {
        let reported = record.entries.iter().filter_map(|entry| match &entry.what {
            EventSource::Stated { node, .. } => Some(*node),
            EventSource::Done(event) => event.node(),
        });
        // There are a million steps, but few nodes.
        let mut nodes: Vec<NodeId> = Vec::new();
        for node in reported.chain(record.steps.iter().map(|step| step.node)) {
            if !nodes.contains(&node) {
                nodes.push(node);
            }
        }
        Lanes::of_nodes(nodes)
    }

    /// The lanes of these nodes.
    pub fn of_nodes(mut nodes: Vec<NodeId>) -> Lanes {
        nodes.sort_by_key(|node| (rank(*node), *node));
        let mut by_node: Vec<_> = nodes.iter().zip(OUTSIDE + 1..).map(|(node, lane)| (*node, lane)).collect();
        by_node.sort_unstable();
        Lanes { nodes, by_node }
    }

    /// The number of a node's lane.
    pub fn of(&self, node: NodeId) -> u32 {
        let at = self.by_node.binary_search_by_key(&node, |(node, _)| *node);
        at.map_or(OUTSIDE, |at| self.by_node[at].1)
    }

    /// Name and role of each lane, and the rack and the threads of a server that has any, for the page.
    pub fn describe(&self, names: &RunNames, setup: &JudgeSetup) -> Value {
        let outside = json!({ "name": "faults", "role": "outside", "id": null });
        let nodes = self.nodes.iter().map(|node| {
            let role = ["controller", "broker", "client", "staff"][usize::from(rank(*node))];
            let mut lane =
                json!({ "name": visible(&names.node_name(*node)), "role": role, "id": node.nth() });
            if let Some(rack) = setup.rack(*node) {
                lane["rack"] = json!({ "name": visible(&rack.name), "known": rack.is_known });
            }
            if let Some((_, threads)) = setup.threads.iter().find(|(server, _)| server == node) {
                lane["threads"] = json!({ "handlers": threads.handlers, "queued": threads.queued });
            }
            lane
        });
        std::iter::once(outside).chain(nodes).collect()
    }
}

fn rank(node: NodeId) -> u8 {
    let BuiltInClients { setup, auditor, prober } = BuiltInClients::NODES;
    match node.role() {
        NodeRole::Controller => 0,
        NodeRole::Broker => 1,
        // Trial's own clients come last.
        NodeRole::Client if [setup, auditor, prober].contains(&node) => 3,
        NodeRole::Client => 2,
    }
}
