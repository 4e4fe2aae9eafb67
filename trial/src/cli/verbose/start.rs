//! Keeps back the lines about the start of a cluster, which are much the same in every run.

use trial_model::{event::Event, units::NodeId};
use trial_sim::world::director::workload::BuiltInClients;

/// The lines about the start of the cluster.
#[derive(Clone, Debug)]
pub enum StartOfCluster {
    /// The cluster starts. These lines were not printed.
    Kept(Vec<String>),
    /// The cluster has started, or its start is to be printed.
    Over,
}

impl Default for StartOfCluster {
    fn default() -> StartOfCluster {
        StartOfCluster::Kept(Vec::new())
    }
}

impl StartOfCluster {
    /// Keeps a line back, or returns it if the start is over.
    pub fn keep(&mut self, line: String) -> Option<String> {
        match self {
            StartOfCluster::Kept(lines) => {
                lines.push(line);
                None
            }
            StartOfCluster::Over => Some(line),
        }
    }

    /// Ends the start and returns the lines that were kept back.
    pub fn end(&mut self) -> Vec<String> {
        match std::mem::replace(self, StartOfCluster::Over) {
            StartOfCluster::Kept(lines) => lines,
            StartOfCluster::Over => Vec::new(),
        }
    }
}

/// Whether an event belongs to an ordinary start: controllers elect a leader, brokers register, topics are created, and
/// their replicas begin to work. Anything else ends the start.
pub fn is_of_start(node: NodeId, event: &Event) -> bool {
    match event {
        Event::Recovered { .. }
        | Event::BrokerStateChanged { .. }
        | Event::BrokerEpochReceived { .. }
        | Event::BrokerRegistered { .. }
        | Event::BrokerUnfenced { .. }
        | Event::QuorumRoleChanged { .. }
        | Event::QuorumVoted { .. }
        | Event::QuorumLeaderElected { .. }
        | Event::ControllerActivated { .. }
        | Event::ZooKeeperRoleChanged { .. }
        | Event::ZooKeeperSynced { .. }
        | Event::ZooKeeperSessionChanged { .. }
        | Event::ZooKeeperWatchFired { .. }
        | Event::ControlRequestHandled { .. }
        | Event::TopicCreated { .. }
        | Event::PartitionChanged { .. }
        | Event::LeaderStarted { .. }
        | Event::FollowerStarted { .. }
        | Event::CoordinatorLoaded { .. }
        | Event::IsrProposed { .. }
        | Event::IsrExpanded { .. }
        | Event::IsrAdopted { .. }
        | Event::ProducerIdsAllocated { .. }
        | Event::ProducerIdGiven { .. }
        | Event::ProducerEpochRaised { .. } => true,
        // The setup client creates the topics that the scenario declares.
        Event::AdminDone { error, .. } => node == BuiltInClients::NODES.setup && error.is_none(),
        _ => false,
    }
}
