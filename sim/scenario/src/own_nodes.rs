//! The clients that Trial itself adds to a run.

use trial_model::units::NodeId;

use super::file::{Scenario, Verify};

/// The clients that every run has in addition to those of its scenario.
#[derive(Clone, Copy, Debug)]
pub struct BuiltInClients {
    /// Creates the topics.
    pub setup: NodeId,
    /// Reads every partition from its start, in the audit.
    pub auditor: NodeId,
    /// Writes to every partition, in the audit.
    pub prober: NodeId,
}

impl BuiltInClients {
    /// The node ids of these clients, the same in every run. They are far above the ids of the scenario's clients, so
    /// another client in the scenario does not change them.
    pub const NODES: BuiltInClients = BuiltInClients {
        setup: NodeId::client(9_001),
        auditor: NodeId::client(9_002),
        prober: NodeId::client(9_003),
    };

    /// Whether a node is one of these clients.
    pub fn include(node: NodeId) -> bool {
        let BuiltInClients { setup, auditor, prober } = BuiltInClients::NODES;
        [setup, auditor, prober].contains(&node)
    }
}

/// The node of the mirror in a scenario with two clusters, and of its relay in the source cluster.
pub const MIRROR: NodeId = NodeId::client(9_004);

/// The node of the command `verify`.
pub const VERIFY: NodeId = NodeId::client(9_005);

impl Scenario {
    /// The names of all clients of a run, Trial's own among them. Brokers and controllers are called by their role and number.
    pub fn client_names(&self) -> Vec<(NodeId, String)> {
        let clients = self.all_clients().into_iter().map(|client| (client.id, client.name));
        let BuiltInClients { setup, auditor, prober } = BuiltInClients::NODES;
        let built_in = [(setup, "setup".into()), (auditor, "auditor".into()), (prober, "prober".into())];
        let mirror = self.second_cluster.as_ref().map(|_| (MIRROR, trial_model::mirror::NAME.into()));
        let verify = self.verify.as_ref().map(|_| (VERIFY, Verify::NAME.into()));
        clients.chain(built_in).chain(mirror).chain(verify).collect()
    }
}
