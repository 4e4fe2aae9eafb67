//! Starts one node on real sockets and files, and ends it.

use std::{
    hash::{BuildHasher, Hasher, RandomState},
    net::TcpListener,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock, atomic::Ordering},
    time::Duration,
};

use tokio::{
    sync::mpsc::{UnboundedSender, unbounded_channel},
    task::JoinHandle,
};
use trial_model::{
    command::NodeCommand,
    event::HaltReason,
    machine::NodeSetup,
    museum::Museum,
    node::{Node, Role},
    threads::{ThreadCounts, ThreadKind},
    units::{NodeId, NodeRole, NodeSet},
};
use trial_wire::ClusterBook;

use crate::{
    faults::{
        gate::LinkGate,
        life::Life,
        links::{Ends, LinkFaults},
        requests::RequestFaults,
        slow_disks::{LateReplies, SlowDisks},
    },
    files::{
        cluster_id, directory_id,
        disk::{FileDisk, Killed},
        home::{DataDirectory, StartError},
        trouble::DiskTrouble,
    },
    layout::{Layout, bind, listener_of},
    limits::Limits,
    metrics::{Meter, Metrics, Traffic},
    net::{
        acceptor::accept,
        admission::Admission,
        connection::Server,
        handlers::Handlers,
        network_threads::NetworkThreads,
        refused_clients::RefusedClients,
        view::{MetadataView, Registrations},
    },
    watch::{Ended, Happened, Watch},
    world::{NodeHooks, NodeMessage, TcpWorld},
};

/// What all nodes of a process share.
#[derive(Clone, Debug)]
pub(crate) struct ProcessContext {
    pub(crate) book: Arc<ClusterBook>,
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
        book: ClusterBook,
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
}

/// A running node. Dropping it kills the node.
#[derive(Debug)]
pub struct RunningNode {
    id: NodeId,
    messages: UnboundedSender<NodeMessage>,
    accepting: JoinHandle<()>,
    running: JoinHandle<Node>,
    /// Why the node has stopped, once it has stopped by itself.
    halt: Arc<OnceLock<HaltReason>>,
    trouble: Arc<DiskTrouble>,
    life: Arc<Life>,
    killed: Killed,
}

impl RunningNode {
    /// Starts the node `id` of a cluster whose other nodes run in other processes. Its data directory is below `data`.
    /// The layout must have a fixed port.
    ///
    /// Fails if the port is in use, or if the data directory is in use or belongs to another node or cluster.
    pub fn start(layout: &Layout, id: NodeId, data: &Path, watch: Watch) -> Result<RunningNode, StartError> {
        let mut book = layout.book()?;
        book.cluster = cluster_id::find(layout, data, Some(id));
        let endpoint = book.endpoints.get(&id).ok_or_else(|| StartError::NoSuchNode(id.to_string()))?;
        let listener = bind(&endpoint.host, endpoint.port)?;
        let shared = ProcessContext::new(book, data, watch, None, true);
        RunningNode::start_with(layout, id, Some(listener), shared, NodeSet::new())
    }

    /// Starts the node on an open listener, or a client without a listener. `together` are the brokers that this
    /// process starts at the same time. Requests of clients wait until the node's metadata lists these brokers.
    pub(crate) fn start_with(
        layout: &Layout,
        id: NodeId,
        listener: Option<TcpListener>,
        shared: ProcessContext,
        together: NodeSet,
    ) -> Result<RunningNode, StartError> {
        let (role, limits) = role(layout, id).ok_or_else(|| StartError::NoSuchNode(id.to_string()))?;
        let ProcessContext { book, data, watch, faults, metrics, alone, .. } = shared;
        let directory =
            DataDirectory::open(data.join(id.to_string()), &layout.owner_of_data(), &book.cluster, id)?;
        let listener = listener.map(|listener| prepare(listener, &role)).transpose();
        let listener = listener.map_err(|source| StartError::bind(&layout.host, layout.port, source))?;
        let (messages, receiver) = unbounded_channel();
        let (requests, arriving) = unbounded_channel();
        let node = new_node(layout, id, role, &directory.path, &book.cluster)?;
        let (network, handlers) = threads(id, node.thread_counts(), metrics.as_deref());
        let replies = messages.clone();
        let path = directory.path.clone();
        let killed = Killed::default();
        let mut expected = together;
        if id.role() == NodeRole::Broker {
            expected.insert(id);
        }
        let view = Arc::new(MetadataView::new(id, expected, shared.registrations));
        // Each node knows the topics of its own metadata.
        let log_dir =
            std::path::absolute(&path).unwrap_or_else(|_| path.clone()).to_string_lossy().into_owned();
        let book = Arc::new(ClusterBook { names: view.names(), log_dir, ..(*book).clone() });
        let trouble = Arc::new(DiskTrouble::new(path.clone()));
        let reply = move |reply| {
            // Fails if the node has ended. Then the reply is not needed.
            let _ = replies.send(NodeMessage::Disk(reply));
        };
        let disk = FileDisk::new(directory, view.names(), Arc::clone(&killed), Arc::clone(&trouble), reply)
            .map_err(|source| StartError::Io { path, source })?;
        let (heard, told) = (Arc::clone(&trouble), watch.clone());
        let watch = watch.first(move |node, event| heard.hear(event, |text| told.damaged(node, text)));
        let halt = Arc::new(OnceLock::new());
        let life = Arc::new(Life::default());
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
        let world = TcpWorld::new(
            id,
            Arc::clone(&book),
            disk,
            receiver,
            messages.clone(),
            arriving,
            hooks,
            Arc::clone(&halt),
        );
        let server = Arc::new(Server {
            node: id,
            listener: listener_of(id),
            book,
            limits,
            life: Arc::clone(&life),
            traffic: metrics.map(|metrics| Traffic::new(id, metrics)),
            view,
            request_faults: shared.request_faults,
            refused_clients: shared.refused_clients,
            admission: shared.admission,
            watch,
            requests,
        });
        let accepting = tokio::spawn(accept_connections(listener, server, network));
        let _ = messages.send(NodeMessage::Start);
        let running = tokio::spawn(trial_host::run(node, world));
        Ok(RunningNode { id, messages, accepting, running, halt, trouble, life, killed })
    }

    /// The node's id.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Asks the node to shut down cleanly. A broker first hands over its leaderships.
    pub fn shut_down(&self) {
        self.tell(NodeCommand::Shutdown);
    }

    /// Gives a command to the node, as an application does to a Kafka client.
    pub fn tell(&self, command: NodeCommand) {
        let _ = self.messages.send(NodeMessage::Command(command));
    }

    /// Kills the node like `kill -9`, as far as that is possible for a node that shares its process with others. The
    /// node sends nothing more. It loses its memory and the data that it has not yet handed to the operating system.
    /// Data that the operating system has taken stays, flushed or not.
    pub fn kill(&self) {
        self.killed.store(true, Ordering::Release);
        self.accepting.abort();
        self.running.abort();
    }

    /// Pauses or resumes the node.
    pub(crate) fn pause(&self, paused: bool) {
        self.life.pause(paused);
    }

    /// Whether the node is paused.
    pub fn is_paused(&self) -> bool {
        self.life.is_paused()
    }

    /// Adds this delay to every step from now on.
    pub(crate) fn slow(&self, by: Duration) {
        self.life.slow(by);
    }

    /// Closes the node's connections with these nodes and clients.
    pub(crate) fn close_connections(&self, with: Ends) {
        let _ = self.messages.send(NodeMessage::CloseConnections(with));
    }

    /// Whether the node has ended.
    pub fn is_over(&self) -> bool {
        self.running.is_finished()
    }

    /// Waits until the node has ended and its disk operations are done.
    pub async fn ended(&mut self) -> Ended {
        let outcome = (&mut self.running).await;
        self.accepting.abort();
        match (outcome, self.halt.get()) {
            (Ok(_), Some(HaltReason::Shutdown)) => Ended::Shutdown,
            (Ok(_), Some(HaltReason::DiskFailed)) => Ended::DiskFailed,
            (Ok(_), Some(HaltReason::UnknownMetadataVersion)) => Ended::TooOld,
            (Ok(_), Some(HaltReason::MetadataForgotten)) => Ended::MetadataForgotten,
            _ => Ended::Broken,
        }
    }

    /// Why the node's disk has failed, with the file. `None` if it has not.
    pub fn disk_failure(&self) -> Option<&str> {
        self.trouble.failure()
    }

    /// Waits until the port of an ended node is closed.
    pub(crate) async fn port_closed(&mut self) {
        let _ = (&mut self.accepting).await;
    }
}

/// The bytes of memory that a batch in a log's cache needs in addition to its own size. For small batches this is the
/// larger part. Used where `log.cache.overhead.bytes` is 0.
const CACHED_BATCH: u32 = 192;

/// How many requests may wait for a server of ZooKeeper: the default of `globalOutstandingLimit`.
const OUTSTANDING: u32 = 1_000;

/// The node before its first step. `path` is its data directory.
fn new_node(
    layout: &Layout,
    id: NodeId,
    role: Role,
    path: &Path,
    cluster_id: &str,
) -> Result<Node, StartError> {
    let directory = match &role {
        Role::Controller(config) => {
            directory_id::find(path, cluster_id, id, config.controller_quorum_initial_controllers > 0)?
        }
        _ => None,
    };
    let node = Node::new(node_setup(layout, id), role).in_lasting_cluster();
    Ok(directory.into_iter().fold(node, Node::with_directory))
}

fn node_setup(layout: &Layout, id: NodeId) -> NodeSetup {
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

/// Gives `socket.send.buffer.bytes` to a listener. Its connections inherit the size.
fn prepare(listener: TcpListener, role: &Role) -> std::io::Result<tokio::net::TcpListener> {
    let bytes = match role {
        Role::Broker(config) | Role::BrokerOnZooKeeper(config, _) => config.socket_send_buffer_bytes,
        Role::Controller(config) => config.socket_send_buffer_bytes,
        _ => None,
    };
    if let Some(bytes) = bytes {
        socket2::SockRef::from(&listener).set_send_buffer_size(bytes as usize)?;
    }
    tokio::net::TcpListener::from_std(listener)
}

async fn accept_connections(
    listener: Option<tokio::net::TcpListener>,
    server: Arc<Server>,
    threads: NetworkThreads,
) {
    match listener {
        Some(listener) => accept(listener, server, threads).await,
        // A client has no listener. This task only holds `server`, and with it the sender of the request queue: the node
        // would end if the queue closed.
        None => std::future::pending().await,
    }
}

/// The role of a node, with its settings, and its limits.
fn role(layout: &Layout, id: NodeId) -> Option<(Role, Limits)> {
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

impl Drop for RunningNode {
    fn drop(&mut self) {
        self.kill();
    }
}
