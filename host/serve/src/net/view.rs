//! The part of a broker's metadata that its connections use: topic ids, and whether all expected brokers are listed.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use tokio::sync::Semaphore;
use trial_model::{
    event::Event,
    node::Node,
    protocol::TopicName,
    units::{BrokerEpoch, NodeId, NodeSet, TopicId},
};
use trial_wire::TopicNames;

/// How long a starting broker lets its clients wait for complete metadata.
const OPENING_TIMEOUT: Duration = Duration::from_secs(10);

/// The broker epoch that each broker of this process received at its last registration.
pub(crate) type Registrations = Mutex<BTreeMap<NodeId, BrokerEpoch>>;

/// The topics in a broker's metadata, and whether the metadata is complete: it then lists all expected brokers.
///
/// Kafka opens a broker's port once the broker is unfenced. Here the port is open from the start, but the first
/// requests of clients wait for complete metadata. So the first Metadata response names all expected brokers.
#[derive(Debug)]
pub(crate) struct MetadataView {
    node: NodeId,
    /// The brokers that the metadata must list as unfenced.
    expected: NodeSet,
    registrations: Arc<Registrations>,
    /// Closed once the metadata is complete. A `watch` would wake its clients in an order that madsim's seed does not decide.
    complete: Semaphore,
    topics: Mutex<KnownTopics>,
    /// The same topics by id, for frames and for the names of directories.
    names: TopicNames,
}

#[derive(Debug, Default)]
struct KnownTopics {
    /// The greatest topic id. New topics get greater ids, so the topics have changed only if this id or the number of
    /// topics has.
    last: Option<TopicId>,
    by_name: Vec<(TopicName, TopicId)>,
}

impl MetadataView {
    /// The view of a node that starts. Clients wait until its metadata lists the brokers `expected`, which must all run
    /// in this process.
    pub(crate) fn new(node: NodeId, expected: NodeSet, registrations: Arc<Registrations>) -> MetadataView {
        let complete = Semaphore::new(0);
        if expected.is_empty() {
            complete.close();
        }
        // The broker epoch from before the restart no longer counts.
        registrations.lock().unwrap_or_else(PoisonError::into_inner).remove(&node);
        let (topics, names) = Default::default();
        MetadataView { node, expected, registrations, complete, topics, names }
    }

    /// The topics by id. They follow the metadata.
    pub(crate) fn names(&self) -> TopicNames {
        self.names.clone()
    }

    /// Updates the view after a step of the node with these events.
    pub(crate) fn stepped(&self, events: &[Event], node: &Node) {
        for event in events {
            match event {
                Event::BrokerEpochReceived { epoch } => {
                    let mut registrations = self.registrations.lock().unwrap_or_else(PoisonError::into_inner);
                    registrations.insert(self.node, *epoch);
                }
                Event::MetadataApplied { .. } => self.update(node, true),
                // UpdateMetadata does not name the epochs of brokers.
                Event::ControlRequestHandled { .. } => self.update(node, false),
                _ => {}
            }
        }
    }

    fn update(&self, node: &Node, has_epochs: bool) {
        let Node::Broker(broker) = node else { return };
        let image = broker.image();
        if !self.complete.is_closed() {
            let registrations = self.registrations.lock().unwrap_or_else(PoisonError::into_inner);
            // The metadata may still list a restarted broker with its previous epoch.
            let listed = |id| {
                let listed = image.broker(id).filter(|listed| !listed.fenced);
                listed.is_some_and(|listed| !has_epochs || registrations.get(&id) == Some(&listed.epoch))
            };
            if self.expected.iter().all(listed) {
                self.complete.close();
            }
        }
        let mut topics = self.topics.lock().unwrap_or_else(PoisonError::into_inner);
        let last = image.topics().last().map(|(id, _)| id);
        if topics.by_name.len() != image.topics().len() || topics.last != last {
            let by_name: Vec<_> = image.names().map(|(name, id)| (name.clone(), id)).collect();
            self.names.set(by_name.iter().map(|(name, id)| (*id, name.clone())));
            *topics = KnownTopics { last, by_name };
        }
    }

    /// The id of the topic with this name.
    pub(crate) fn topic_id(&self, name: &TopicName) -> Option<TopicId> {
        let topics = self.topics.lock().unwrap_or_else(PoisonError::into_inner);
        let found = topics.by_name.binary_search_by(|(known, _)| known.cmp(name)).ok()?;
        Some(topics.by_name[found].1)
    }

    /// Waits until the metadata is complete. After `OPENING_TIMEOUT` it counts as complete for all clients.
    pub(crate) async fn until_complete(&self) {
        if self.complete.is_closed() {
            return;
        }
        let complete = tokio::time::timeout(OPENING_TIMEOUT, self.complete.acquire()).await;
        if complete.is_err() {
            self.complete.close();
        }
    }
}
