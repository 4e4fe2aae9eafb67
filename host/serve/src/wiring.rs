//! Connects one process of a node with its disk, its listener and the faults of its cluster.

use std::{
    hash::{BuildHasher, Hasher, RandomState},
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use tokio::{
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    task::JoinHandle,
};
use trial_model::{
    disk::DiskReply,
    event::HaltReason,
    machine::NodeSetup,
    museum::Museum,
    node::{Node, Role},
    threads::{ThreadCounts, ThreadKind},
    units::{NodeId, NodeRole, NodeSet},
};
use trial_wire::{ClusterBook, Listener, TopicNames};

use crate::{
    faults::{
        gate::LinkGate,
        life::Life,
        links::LinkFaults,
        requests::{ImpossibleFault, RequestFault, RequestFaults},
        slow_disks::{LateReplies, SlowDisks},
    },
    layout::Layout,
    limits::Limits,
    metrics::{Meter, Metrics, Traffic},
    net::{
        acceptor::accept,
        admission::Admission,
        connection::Server,
        handlers::Handlers,
        network_threads::NetworkThreads,
        refused_clients::RefusedClients,
        streams::AddressBook,
        view::{MetadataView, Registrations},
    },
    runtime::{NodeDisk, TcpListener},
    watch::{Happened, Watch},
    world::{NodeHooks, NodeMessage, TcpWorld},
};

/// The bytes of memory that a batch in a log's cache needs in addition to its own size. For small batches this is the
/// larger part. Used where `log.cache.overhead.bytes` is 0.
const CACHED_BATCH: u32 = 192;

/// How many requests may wait for a server of ZooKeeper: the default of `globalOutstandingLimit`.
const OUTSTANDING: u32 = 1_000;

/// What all nodes of a process share.
#[derive(Clone, Debug)]
pub(crate) struct ProcessContext {
    pub(crate) book: Arc<AddressBook>,
    /// The parent of the nodes' data directories.
    pub(crate) data: PathBuf,
    pub(crate) watch: Watch,
    pub(crate) faults: Arc<LinkFaults>,
    pub(crate) slow_disks: Arc<SlowDisks>,
    pub(crate) request_faults: Arc<RequestFaults>,
    pub(crate) refused_clients: Arc<RefusedClients>,
    pub(crate) admission: Arc<Admission>,
    pub(crate) registrations: Arc<Registrations>,
    pub(crate) metrics: Option<Arc<Metrics>>,
    /// Whether the cluster's other nodes run in other processes.
    pub(crate) alone: bool,
}

impl ProcessContext {
    pub(crate) fn new(
        book: AddressBook,
        data: &Path,
        watch: Watch,
        metrics: Option<Arc<Metrics>>,
        alone: bool,
    ) -> ProcessContext {
        ProcessContext {
            book: Arc::new(book),
            data: data.to_owned(),
            watch,
            faults: Arc::default(),
            slow_disks: Arc::default(),
            request_faults: Arc::default(),
            refused_clients: Arc::default(),
            admission: Arc::new(Admission::new(false)),
            registrations: Arc::default(),
            metrics,
            alone,
        }
    }

    /// The addresses of some nodes, with commas between them.
    pub(crate) fn addresses(&self, is_meant: fn(NodeId) -> bool) -> String {
        let nodes = self.book.endpoints.iter().filter(|(id, _)| is_meant(**id));
        let addresses = nodes.map(|(_, endpoint)| format!("{}:{}", endpoint.host, endpoint.port));
        addresses.collect::<Vec<_>>().join(",")
    }

    /// Adds a request fault, and returns its number. Fails if it could never hit a request.
    pub(crate) fn inject(&self, fault: RequestFault) -> Result<u64, ImpossibleFault> {
        fault.check()?;
        if let Some(broker) = fault.broker.filter(|broker| !self.book.endpoints.contains_key(broker)) {
            return Err(ImpossibleFault::new(format!("there is no {broker}")));
        }
        Ok(self.request_faults.add(fault))
    }
}

/// A process of a node that has not started yet. Messages wait for its start.
pub(crate) struct Wiring {
    id: NodeId,
    shared: ProcessContext,
    view: Arc<MetadataView>,
    pub(crate) messages: UnboundedSender<NodeMessage>,
    receiver: UnboundedReceiver<NodeMessage>,
    /// Why the node has stopped, once it has stopped by itself.
    pub(crate) halt: Arc<OnceLock<HaltReason>>,
    pub(crate) life: Arc<Life>,
}

impl Wiring {
    /// `together` are the brokers that start at the same time. Requests of clients wait until the node's metadata lists
    /// these brokers.
    pub(crate) fn new(id: NodeId, shared: ProcessContext, mut together: NodeSet) -> Wiring {
        if id.role() == NodeRole::Broker {
            together.insert(id);
        }
        let view = MetadataView::new(id, together, Arc::clone(&shared.registrations));
        let view = Arc::new(view.with_access(shared.book.security.is_some()));
        let (messages, receiver) = unbounded_channel();
        let _ = messages.send(NodeMessage::Start);
        Wiring { id, shared, view, messages, receiver, halt: Arc::default(), life: Arc::default() }
    }

    /// Each node knows the topics of its own metadata.
    pub(crate) fn names(&self) -> TopicNames {
        self.view.names()
    }

    /// Hands the replies of the disk to the node.
    pub(crate) fn replies(&self) -> impl FnMut(DiskReply) + Send + use<> {
        let messages = self.messages.clone();
        // Fails if the node has ended. Then the reply is not needed.
        move |reply| drop(messages.send(NodeMessage::Disk(reply)))
    }

    /// Returns the task that accepts connections, and that of the node. A client has no listener.
    pub(crate) fn start(
        self,
        node: Node,
        limits: Limits,
        disk: NodeDisk,
        log_dir: String,
        listener: Option<TcpListener>,
    ) -> (JoinHandle<()>, JoinHandle<Node>) {
        let Wiring { id, shared, view, messages, receiver, halt, life } = self;
        let ProcessContext { book, watch, faults, metrics, alone, .. } = shared;
        let (requests, arriving) = unbounded_channel();
        let (network, handlers) = threads(id, node.thread_counts(), metrics.as_deref());
        let own = ClusterBook { names: view.names(), log_dir, ..book.book.clone() };
        view.set_book(own.clone());
        let book = Arc::new(AddressBook { book: own, security: book.security.clone() });
        let node = book.security.iter().fold(node, |node, it| node.with_access(Arc::clone(&it.access)));
        watch.happened(id, Happened::Started);
        let hooks = NodeHooks {
            handlers,
            gate: LinkGate::new(id, faults),
            late: LateReplies::new(id, shared.slow_disks),
            alone,
            life: Arc::clone(&life),
            meter: metrics.clone().map(|metrics| Meter::new(id, metrics)),
            view: Arc::clone(&view),
            watch: watch.clone(),
        };
        let world = TcpWorld::new(id, Arc::clone(&book), disk, receiver, messages, arriving, hooks, halt);
        let server = Arc::new(Server {
            node: id,
            listener: if id.role() == NodeRole::Controller { Listener::Controller } else { Listener::Broker },
            release: node.release().unwrap_or_default(),
            book,
            limits,
            life,
            traffic: metrics.map(|metrics| Traffic::new(id, metrics)),
            view,
            request_faults: shared.request_faults,
            refused_clients: shared.refused_clients,
            admission: shared.admission,
            watch,
            requests,
        });
        (
            tokio::spawn(accept_connections(listener, server, network)),
            tokio::spawn(trial_host::run(node, world)),
        )
    }
}

pub(crate) fn node_setup(layout: &Layout, id: NodeId) -> NodeSetup {
    NodeSetup {
        id,
        // A new seed for every start.
        seed: RandomState::new().build_hasher().finish(),
        museum: Museum::CLOSED,
        voters: layout.voters(),
        bootstrap: layout.brokers.keys().copied().collect(),
    }
}

/// The threads of a node. A client and a server of ZooKeeper have no `counts`.
fn threads(
    id: NodeId,
    counts: Option<ThreadCounts>,
    metrics: Option<&Metrics>,
) -> (NetworkThreads, Handlers) {
    let metrics = metrics.filter(|_| counts.is_some());
    let counts = counts.unwrap_or(ThreadCounts { network: 1, handlers: 1, queued: OUTSTANDING });
    let usage = |kind, count| metrics.map(|metrics| metrics.threads(id, kind, count));
    (
        NetworkThreads::new(counts, usage(ThreadKind::Network, counts.network)),
        Handlers::new(counts.handlers, usage(ThreadKind::Handler, counts.handlers)),
    )
}

async fn accept_connections(listener: Option<TcpListener>, server: Arc<Server>, threads: NetworkThreads) {
    match listener {
        Some(listener) => accept(listener, server, threads).await,
        // A client has no listener. This task only holds `server`, and with it the sender of the request queue: the node
        // would end if the queue closed.
        None => std::future::pending().await,
    }
}

/// The role of a node, with its settings, and its limits.
pub(crate) fn role(layout: &Layout, id: NodeId) -> Option<(Role, Limits)> {
    let broker = layout.brokers.get(&id).map(|config| {
        let mut config = config.clone();
        if config.log_cache_overhead_bytes == 0 {
            config.log_cache_overhead_bytes = CACHED_BATCH;
        }
        let limits = layout.limits.within(&mut config);
        match &layout.zookeeper {
            Some(it) => (Role::BrokerOnZooKeeper(config, Box::new(it.controller.clone())), limits),
            None => (Role::Broker(config), limits),
        }
    });
    let controller = || {
        let mut config = layout.controllers.get(&id)?.clone();
        let limits = layout.limits.within(&mut config);
        Some((Role::Controller(config), limits))
    };
    let client = || Some((layout.clients.get(&id)?.clone(), layout.limits));
    let zookeeper =
        || Some((Role::ZooKeeper(layout.zookeeper.as_ref()?.servers.get(&id)?.clone()), layout.limits));
    broker.or_else(controller).or_else(zookeeper).or_else(client)
}
