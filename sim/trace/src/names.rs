//! The names of a run's nodes and topics, for people to read. The model itself only has numbers.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::{self, Formatter},
};

use trial_model::{
    event::{Event, EventNames},
    group::OFFSETS_TOPIC,
    protocol::TopicName,
    protocol::share::SHARE_STATE_TOPIC,
    transaction::TRANSACTIONS_TOPIC,
    units::{NodeId, TopicId, TopicPartition},
};

pub use trial_scenario::own_nodes::{MIRROR, VERIFY};

/// Whether only brokers write to the topic: it stores the state of groups or of transactions.
pub fn is_internal(topic: &str) -> bool {
    [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC].contains(&topic)
}

/// The names of one run: clients as the scenario names them, topics as they were created.
#[derive(Clone, Debug, Default)]
pub struct RunNames {
    nodes: BTreeMap<NodeId, String>,
    topics: BTreeMap<TopicId, TopicName>,
    /// The newest topic that has each name. A topic may be deleted and created again with another id.
    latest: BTreeMap<TopicName, TopicId>,
    /// The brokers and controllers that are one process.
    pub combined: trial_scenario::combined::Combined,
}

impl RunNames {
    /// Gives a node a name. Without one it is called by its role and number, such as `broker-1`.
    pub fn call(&mut self, node: NodeId, name: &str) {
        self.nodes.insert(node, name.into());
    }

    /// Learns the names of topics from the events that create them.
    pub fn learn(&mut self, event: &Event) {
        if let Event::TopicCreated { topic, name, .. } = event {
            self.topics.insert(*topic, name.clone());
            self.latest.insert(name.clone(), *topic);
        }
    }

    /// The name of a node.
    pub fn node_name(&self, node: NodeId) -> String {
        self.nodes.get(&node).cloned().unwrap_or_else(|| node.to_string())
    }

    /// The node that was given this name by [`call`](RunNames::call). Default names such as `broker-1` are not found.
    pub fn node_named(&self, name: &str) -> Option<NodeId> {
        self.nodes.iter().find(|(_, called)| *called == name).map(|(node, _)| *node)
    }

    /// All names of nodes and topics that were ever given.
    pub fn all(&self) -> BTreeSet<&str> {
        self.nodes.values().map(String::as_str).chain(self.topics.values().map(TopicName::as_str)).collect()
    }

    /// The name of a partition: `orders-0`.
    pub fn partition_name(&self, partition: TopicPartition) -> String {
        match self.topics.get(&partition.topic) {
            Some(topic) => format!("{topic}-{}", partition.partition),
            None => partition.to_string(),
        }
    }

    /// The name of a topic.
    pub fn topic(&self, topic: TopicId) -> Option<TopicName> {
        self.topics.get(&topic).cloned()
    }

    /// Every topic that was ever created.
    pub fn topics(&self) -> impl ExactSizeIterator<Item = (TopicId, TopicName)> {
        self.topics.iter().map(|(id, name)| (*id, name.clone()))
    }

    /// The newest topic with this name.
    pub fn topic_named(&self, name: &str) -> Option<TopicId> {
        self.latest.get(&TopicName::from(name)).copied()
    }

    /// The partition with a name such as `orders-0`.
    pub fn partition_named(&self, name: &str) -> Option<TopicPartition> {
        let (topic, partition) = name.rsplit_once('-')?;
        Some(TopicPartition::new(self.topic_named(topic)?, partition.parse().ok()?))
    }
}

impl EventNames for RunNames {
    fn partition(&self, partition: TopicPartition, f: &mut Formatter<'_>) -> fmt::Result {
        match self.topics.get(&partition.topic) {
            Some(topic) => write!(f, "{topic}-{}", partition.partition),
            None => write!(f, "{partition}"),
        }
    }

    fn node(&self, node: NodeId, f: &mut Formatter<'_>) -> fmt::Result {
        match self.nodes.get(&node) {
            Some(name) => f.write_str(name),
            None => write!(f, "{node}"),
        }
    }
}

/// A shared copy of the names. The world keeps it up to date.
#[derive(Clone, Default)]
pub struct SharedNames(pub std::sync::Arc<std::sync::Mutex<RunNames>>);

impl SharedNames {
    /// Locks the names for reading or changing.
    pub fn get(&self) -> std::sync::MutexGuard<'_, RunNames> {
        self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

impl EventNames for SharedNames {
    fn partition(&self, partition: TopicPartition, f: &mut Formatter<'_>) -> fmt::Result {
        self.get().partition(partition, f)
    }

    fn node(&self, node: NodeId, f: &mut Formatter<'_>) -> fmt::Result {
        self.get().node(node, f)
    }
}
