//! The cluster's id and the addresses of its nodes, which the model's requests and responses leave out.

use std::{collections::BTreeMap, sync::Arc};

use trial_model::units::NodeId;

use crate::{names::TopicNames, topic_ids::LearnedTopicIds};

/// The address that a node listens on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// A host name or an IP address, as clients see it.
    pub host: String,
    /// The port.
    pub port: u16,
}

/// The cluster's id, addresses and topic names.
#[derive(Clone, Debug, Default)]
pub struct ClusterBook {
    /// Kafka's `cluster.id`. If it is a random UUID, the ids of the topics are, too.
    pub cluster: String,
    /// The address of every broker and controller.
    pub endpoints: BTreeMap<NodeId, Endpoint>,
    /// The `broker.rack` of those brokers that have one, for responses that name a new leader (KIP-951).
    pub racks: BTreeMap<NodeId, Arc<str>>,
    /// The broker's data directory, for DescribeLogDirs.
    pub log_dir: String,
    /// Whether a new cluster keeps eligible leader replicas (KIP-966). Without effect: the nodes tell the levels of features.
    pub eligible_leader_replicas: bool,
    /// The names of topics by id. Clients that address topics by id need them for APIs without a field for ids. Brokers
    /// need them for committed offsets, whose topics clients may name by id.
    pub names: TopicNames,
    /// How the cluster writes the ids of its topics, if Metadata responses of another process have told it.
    pub learned: LearnedTopicIds,
}

impl ClusterBook {
    /// The servers of ZooKeeper. None under KRaft.
    pub fn zookeepers(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.endpoints.range(NodeId::zookeeper(0)..NodeId::client(0)).map(|(node, _)| *node)
    }

    /// Whether ZooKeeper holds the cluster's metadata. One of the brokers is the controller then.
    pub fn has_zookeeper(&self) -> bool {
        self.zookeepers().next().is_some()
    }

    /// The address of a node. An unknown node gets an empty host and port 0, so that no client can connect to it.
    pub(crate) fn endpoint(&self, node: NodeId) -> (&str, u16) {
        self.endpoints.get(&node).map_or(("", 0), |endpoint| (endpoint.host.as_str(), endpoint.port))
    }
}
