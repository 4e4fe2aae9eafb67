//! The part of a broker's metadata that its connections use: topic ids, racks, whether all expected brokers are listed,
//! passwords and ACLs.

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
    security::{Authorizer, ScramCredential, ScramMechanism},
    units::{BrokerEpoch, NodeId, NodeSet, TopicId, UserName},
};
use trial_wire::{ClusterBook, TopicNames};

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
    /// What responses are written with. Its racks follow the metadata: a process lacks the settings of the others.
    book: Mutex<Arc<ClusterBook>>,
    /// `None` in a cluster without security.
    access: Option<Mutex<KnownAccess>>,
}

#[derive(Debug, Default)]
struct KnownAccess {
    /// Whether the node has loaded its metadata.
    is_loaded: bool,
    /// The fingerprint of the image that the rest is from.
    fingerprint: u64,
    credentials: BTreeMap<(UserName, ScramMechanism), ScramCredential>,
    authorizer: Option<Authorizer>,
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
        let (topics, names, book) = Default::default();
        MetadataView { node, expected, registrations, complete, topics, names, book, access: None }
    }

    /// The same view with passwords and ACLs, if the cluster `is_secure`.
    pub(crate) fn with_access(self, is_secure: bool) -> MetadataView {
        MetadataView { access: is_secure.then(Mutex::default), ..self }
    }

    /// The credential of a user, once the node has loaded its metadata. Until then Kafka's port would be closed.
    pub(crate) async fn scram_credential(
        &self,
        user: &UserName,
        hash: ScramMechanism,
    ) -> Option<ScramCredential> {
        let known = || self.access.as_ref().map(|it| it.lock().unwrap_or_else(PoisonError::into_inner));
        while !known()?.is_loaded {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        known()?.credentials.get(&(user.clone(), hash)).cloned()
    }

    /// The node's ACLs, if it has an authorizer.
    pub(crate) fn authorizer(&self) -> Option<Authorizer> {
        self.access.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner).authorizer.clone()
    }

    fn update_access(&self, node: &Node) {
        let Some(mut known) =
            self.access.as_ref().map(|it| it.lock().unwrap_or_else(PoisonError::into_inner))
        else {
            return;
        };
        let (image, is_loaded) = match node {
            Node::Broker(broker) => (broker.image(), broker.is_serving()),
            Node::Controller(controller) => (controller.image().0, controller.image().0.brokers().len() > 0),
            _ => return,
        };
        known.is_loaded |= is_loaded;
        known.authorizer = node.access().map(|(access, _)| access.authorizer().clone());
        if std::mem::replace(&mut known.fingerprint, image.fingerprint()) != image.fingerprint() {
            known.credentials = image
                .scram_credentials()
                .map(|(user, hash, it)| ((user.clone(), hash), it.clone()))
                .collect();
        }
    }

    /// The topics by id. They follow the metadata.
    pub(crate) fn names(&self) -> TopicNames {
        self.names.clone()
    }

    /// Sets the book of the node, before its first step.
    pub(crate) fn set_book(&self, book: ClusterBook) {
        *self.book.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(book);
    }

    /// That book, with the racks that the brokers have registered.
    pub(crate) fn book(&self) -> Arc<ClusterBook> {
        Arc::clone(&self.book.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Updates the view after a step of the node with these events.
    pub(crate) fn stepped(&self, events: &[Event], node: &Node) {
        for event in events {
            match event {
                Event::BrokerEpochReceived { epoch } => {
                    let mut registrations = self.registrations.lock().unwrap_or_else(PoisonError::into_inner);
                    registrations.insert(self.node, *epoch);
                }
                Event::MetadataApplied { .. } => {
                    self.update_access(node);
                    self.update(node, true);
                }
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
        let racks = image.brokers().filter_map(|(id, it)| Some((id, it.rack.clone()?))).collect();
        let mut book = self.book.lock().unwrap_or_else(PoisonError::into_inner);
        if book.racks != racks {
            Arc::make_mut(&mut book).racks = racks;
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
