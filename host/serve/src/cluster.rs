//! A running cluster: starts, kills, restarts and shuts down its nodes.

use std::{collections::BTreeMap, net::SocketAddr, path::Path, sync::Arc, time::Duration};

use tokio::net::TcpSocket;
use trial_http::server::Server;
use trial_model::units::{NodeId, NodeRole, NodeSet};
use trial_wire::Endpoint;

use crate::{
    faults::requests::{ImpossibleFault, RequestFault, RequestFaultStatus},
    files::{
        cluster_id,
        home::{self, StartError},
    },
    layout::Layout,
    metrics::{self, Metrics},
    net::admission::Admission,
    node::RunningNode,
    ports::{self, bind},
    setup,
    watch::{Ended, Happened, Watch},
    wiring::ProcessContext,
};

/// Brokers that have not shut down after this time are killed.
const BROKER_TIMEOUT: Duration = Duration::from_secs(30);
/// Controllers that have not shut down after this time are killed. The time is short: the last controllers wait for a
/// successor that does not come, and everything they have acknowledged is already flushed.
const CONTROLLER_TIMEOUT: Duration = Duration::from_millis(300);

/// A running cluster, or those of its nodes that belong to this process.
#[derive(Debug)]
pub struct Cluster {
    layout: Layout,
    pub(crate) shared: ProcessContext,
    nodes: BTreeMap<NodeId, RunningNode>,
    /// The ports of nodes that are down: bound, so that no other process takes them, but not listening.
    reserved_ports: BTreeMap<NodeId, TcpSocket>,
    /// Set if this process runs only this one node of the cluster.
    only: Option<NodeId>,
    /// Nodes that were asked to shut down and have not ended yet.
    pub(crate) leaving: NodeSet,
    /// A node that has ended by itself, and how. Its port is still being closed.
    closing: Option<(RunningNode, Ended)>,
    /// Nodes that are down because their disks have failed, each with the reason.
    failed_disks: BTreeMap<NodeId, String>,
    /// When each node that is down has ended.
    ended: BTreeMap<NodeId, tokio::time::Instant>,
    metrics_server: Option<Server>,
}

/// Starts listening on the layout's metrics address, if there is one. The server stops when it is dropped.
fn serve_metrics(layout: &Layout) -> Result<Option<(Server, Arc<Metrics>)>, StartError> {
    let Some(address) = layout.metrics else { return Ok(None) };
    let refused = |error| StartError::bind(&address.ip().to_string(), address.port(), error);
    let listener = bind(&address.ip().to_string(), address.port())?;
    let metrics = Arc::new(Metrics::default());
    Ok(Some((metrics::serve(listener, Arc::clone(&metrics)).map_err(refused)?, metrics)))
}

impl Cluster {
    /// Starts all brokers and controllers, each with its own directory below `data`. Must be called within a tokio
    /// runtime.
    ///
    /// Fails if a port is in use, or if a directory is in use or belongs to another node or cluster. Then no node keeps
    /// running.
    pub fn start(layout: Layout, data: &Path, watch: Watch) -> Result<Cluster, StartError> {
        Cluster::start_all(layout, data, watch, Admission::new(false))
    }

    /// Starts all brokers and controllers. `admission` says when the brokers serve clients.
    pub(crate) fn start_all(
        layout: Layout,
        data: &Path,
        watch: Watch,
        admission: Admission,
    ) -> Result<Cluster, StartError> {
        let (listeners, mut book) = layout.bind()?;
        book.cluster = cluster_id::find(&layout, data, None);
        let without_data = home::without_data(data, listeners.keys().copied());
        let (metrics_server, metrics) = serve_metrics(&layout)?.unzip();
        let shared = ProcessContext {
            admission: Arc::new(admission),
            ..ProcessContext::new(layout.secured(book), data, watch, metrics, false)
        };
        let brokers: NodeSet = layout.brokers.keys().copied().collect();
        let mut nodes = BTreeMap::new();
        for (id, listener) in listeners {
            let together = if id.role() == NodeRole::Broker { brokers.clone() } else { NodeSet::new() };
            let node = RunningNode::start_with(&layout, id, Some(listener), shared.clone(), together)?;
            nodes.insert(id, node);
        }
        for id in without_data {
            let directory = data.join(id.to_string());
            shared.watch.damaged(id, &format!("starts without data in {}", crate::files::shown(&directory)));
        }
        let reserved_ports = BTreeMap::new();
        Ok(Cluster {
            layout,
            shared,
            nodes,
            reserved_ports,
            only: None,
            leaving: NodeSet::new(),
            closing: None,
            failed_disks: BTreeMap::new(),
            ended: BTreeMap::new(),
            metrics_server,
        })
    }

    /// Starts one node of a cluster whose other nodes run in other processes. The layout must have a fixed first port,
    /// so that every process knows the ports of all nodes.
    ///
    /// Fails as [`start`](Cluster::start) does.
    pub fn start_one(layout: Layout, id: NodeId, data: &Path, watch: Watch) -> Result<Cluster, StartError> {
        Cluster::start_alone(layout, id, data, watch, Admission::new(false))
    }

    /// Starts one node, as [`start_one`](Cluster::start_one) does. `admission` says when it serves clients.
    pub(crate) fn start_alone(
        layout: Layout,
        id: NodeId,
        data: &Path,
        watch: Watch,
        admission: Admission,
    ) -> Result<Cluster, StartError> {
        let mut book = layout.book()?;
        book.cluster = cluster_id::find(&layout, data, Some(id));
        let (metrics_server, metrics) = serve_metrics(&layout)?.unzip();
        let shared = ProcessContext {
            admission: Arc::new(admission),
            ..ProcessContext::new(layout.secured(book), data, watch, metrics, true)
        };
        let mut cluster = Cluster {
            layout,
            shared,
            nodes: BTreeMap::new(),
            reserved_ports: BTreeMap::new(),
            only: Some(id),
            leaving: NodeSet::new(),
            closing: None,
            failed_disks: BTreeMap::new(),
            ended: BTreeMap::new(),
            metrics_server,
        };
        cluster.restart(id)?;
        Ok(cluster)
    }

    /// The addresses of all brokers, for a client's `bootstrap.servers`.
    pub fn bootstrap(&self) -> String {
        self.shared.addresses(|id| id.role() == NodeRole::Broker)
    }

    /// The addresses of ZooKeeper's servers, for `zookeeper.connect`. Empty under KRaft.
    pub fn zookeeper_connect(&self) -> String {
        self.shared.addresses(NodeId::is_zookeeper)
    }

    /// The address of the metrics server, if there is one.
    pub fn metrics(&self) -> Option<SocketAddr> {
        self.metrics_server.as_ref().map(Server::address)
    }

    /// Waits until every broker serves requests, and creates the layout's topics. Existing topics stay as they are.
    /// There is no time limit: without all brokers this waits forever.
    ///
    /// Fails if a topic is refused, for example because of an unknown setting.
    pub async fn ready(&self) -> Result<(), StartError> {
        self.until_ready().await
    }

    /// Does the work of [`ready`](Cluster::ready), and lets the cluster be used meanwhile.
    pub(crate) fn until_ready(&self) -> impl Future<Output = Result<(), StartError>> + Send + use<> {
        setup::until_ready(Arc::clone(&self.shared.book), self.layout.topics.clone())
    }

    /// Lets the brokers serve clients, if they were started so that clients have to wait.
    pub(crate) fn admit_clients(&self) {
        self.shared.admission.open();
    }

    /// The nodes that are running.
    pub fn running(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.nodes.iter().filter(|(_, node)| !node.is_over()).map(|(id, _)| *id)
    }

    /// The brokers that may answer a request: those of this process that run and are not paused. If this process runs
    /// only one node, then all others, too.
    pub(crate) fn awake_brokers(&self) -> Vec<NodeId> {
        let elsewhere =
            self.shared.book.endpoints.keys().filter(|id| self.only.is_some_and(|only| only != **id));
        let here = self.running().filter(|id| !self.stands_still(*id));
        here.chain(elsewhere.copied()).filter(|id| id.role() == NodeRole::Broker).collect()
    }

    /// The nodes that belong to this process, including clients, whether they are running or not.
    pub fn here(&self) -> impl Iterator<Item = NodeId> + '_ {
        let all = self.shared.book.endpoints.keys().chain(self.layout.clients.keys());
        all.copied().filter(|id| self.only.is_none_or(|only| only == *id))
    }

    /// Whether this process runs only one node of the cluster.
    pub(crate) fn is_single_node(&self) -> bool {
        self.only.is_some()
    }

    /// Whether a node is running but paused.
    pub fn stands_still(&self, id: NodeId) -> bool {
        self.node(id).is_some_and(RunningNode::is_paused)
    }

    /// The node, if it is running.
    pub(crate) fn node(&self, id: NodeId) -> Option<&RunningNode> {
        self.nodes.get(&id).filter(|node| !node.is_over())
    }

    /// Kills a node, and waits until its data directory is free. Returns whether it was running.
    pub async fn kill(&mut self, id: NodeId) -> bool {
        let Some(mut node) = self.nodes.remove(&id) else { return false };
        let alive = !node.is_over();
        node.kill();
        node.ended().await;
        node.port_closed().await;
        self.prepare_restart(id);
        self.leaving.remove(id);
        if alive {
            self.shared.watch.happened(id, Happened::Crashed);
        }
        alive
    }

    /// Prepares the restart of a node that has ended: notes the time, and reserves its closed port. If that fails, another
    /// process may take the port, and the restart then fails.
    fn prepare_restart(&mut self, id: NodeId) {
        self.ended.insert(id, tokio::time::Instant::now());
        let Some(Endpoint { host, port }) = self.shared.book.endpoints.get(&id) else { return };
        if let Ok(port) = ports::reserve(host, *port) {
            self.reserved_ports.insert(id, port);
        }
    }

    /// The longest time that a broker which starts now waits until the controller registers it. The session of its former
    /// process must end first, also after an orderly shutdown. `None` if it has ended.
    pub(crate) fn wait_for_registration(&self, broker: NodeId) -> Option<Duration> {
        let session = self.layout.controllers.values().next()?.broker_session_timeout_ms;
        let retries_every = self.layout.brokers.get(&broker)?.broker_heartbeat_interval_ms;
        let rest = session.checked_sub(self.ended.get(&broker)?.elapsed())?;
        Some(rest + retries_every)
    }

    /// Starts a node that is down, or a client of the layout. Does nothing if it is already running.
    ///
    /// Fails as [`start`](Cluster::start) does.
    pub fn restart(&mut self, id: NodeId) -> Result<(), StartError> {
        if self.nodes.get(&id).is_some_and(|node| !node.is_over()) {
            return Ok(());
        }
        // Its end need not be reported any more.
        drop(self.closing.take_if(|(node, _)| node.id() == id));
        let listener = match self.shared.book.endpoints.get(&id) {
            Some(Endpoint { host, port }) => Some(match self.reserved_ports.remove(&id) {
                Some(reserved) => {
                    ports::listen(reserved).map_err(|error| StartError::bind(host, *port, error))?
                }
                None => ports::bind_again(host, *port)?,
            }),
            None => None,
        };
        let node = RunningNode::start_with(&self.layout, id, listener, self.shared.clone(), NodeSet::new())?;
        self.nodes.insert(id, node);
        self.failed_disks.remove(&id);
        Ok(())
    }

    /// Changes the responses to the next requests of clients. Each request takes the first pending fault that fits it.
    ///
    /// Returns the fault's number. Fails if the fault could never hit a request.
    pub fn inject(&self, fault: RequestFault) -> Result<u64, ImpossibleFault> {
        self.shared.inject(fault)
    }

    /// The request faults with their hits: all that are pending, and the last hundred that are done.
    pub fn request_faults(&self) -> Vec<RequestFaultStatus> {
        self.shared.request_faults.list()
    }

    /// Ends all request faults and forgets their hits. Returns how many were pending.
    pub fn clear_request_faults(&self) -> usize {
        self.shared.request_faults.clear(None)
    }

    /// Waits until a node ends without [`kill`](Cluster::kill), and returns the node and how it ended. Waits forever if
    /// all nodes keep running. If this is cancelled, the next call returns the node.
    pub async fn somebody_ends(&mut self) -> (NodeId, Ended) {
        loop {
            if let Some((node, _)) = &mut self.closing {
                node.port_closed().await;
            }
            if let Some((node, how)) = self.closing.take() {
                self.prepare_restart(node.id());
                self.shared.watch.happened(node.id(), Happened::Ended(how));
                return (node.id(), how);
            }
            if let Some((id, node)) = self.nodes.iter_mut().find(|(_, node)| node.is_over()) {
                let (id, how) = (*id, node.ended().await);
                if let Some(why) = node.disk_failure() {
                    self.failed_disks.insert(id, why.to_owned());
                }
                self.closing = self.nodes.remove(&id).map(|node| (node, how));
                continue;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// The nodes that are down because their disks have failed, each with the reason and the file.
    pub fn failed_disks(&self) -> &BTreeMap<NodeId, String> {
        &self.failed_disks
    }

    /// Whether the disks of all brokers or of all controllers in this process have failed. The rest of the cluster
    /// cannot do anything then.
    pub(crate) fn is_lost(&self) -> bool {
        [NodeRole::Broker, NodeRole::Controller].into_iter().any(|role| {
            let mut nodes = self.here().filter(|id| id.role() == role).peekable();
            nodes.peek().is_some() && nodes.all(|id| self.failed_disks.contains_key(&id))
        })
    }

    /// Whether a node that has ended was asked to shut down, and did so cleanly. Forgets the request, so a second call
    /// returns `false`.
    pub(crate) fn shut_down_as_asked(&mut self, id: NodeId, how: Ended) -> bool {
        self.leaving.remove(id) && how == Ended::Shutdown
    }

    /// Shuts down the brokers, which need the controllers to move their leaderships, and then the controllers. Nodes
    /// that take too long are killed. The layout's clients are killed first.
    ///
    /// Returns whether the shutdown was clean. Controllers that had to be killed do not count against it.
    pub async fn shut_down(self) -> bool {
        self.end(BROKER_TIMEOUT, CONTROLLER_TIMEOUT).await.is_empty()
    }

    /// Shuts all nodes down, as [`shut_down`](Cluster::shut_down) does, or without a time limit. Returns the nodes that
    /// did not shut down cleanly, each with what happened to it.
    pub(crate) async fn shut_down_each(self, has_limit: bool) -> Vec<(NodeId, String)> {
        const FOREVER: Duration = Duration::from_secs(365 * 86_400);
        let (brokers, controllers) =
            if has_limit { (BROKER_TIMEOUT, CONTROLLER_TIMEOUT) } else { (FOREVER, FOREVER) };
        self.end(brokers, controllers).await
    }

    async fn end(mut self, brokers: Duration, controllers: Duration) -> Vec<(NodeId, String)> {
        // Ends network faults first: a broker that is cut off could not hand over its leaderships.
        self.shared.faults.end_all();
        self.nodes.retain(|id, _| id.role() != NodeRole::Client);
        let mut unclean = Vec::new();
        for (role, timeout) in [(NodeRole::Broker, brokers), (NodeRole::Controller, controllers)] {
            let ids: Vec<NodeId> = self.nodes.keys().copied().filter(|id| id.role() == role).collect();
            let mut leaving: Vec<RunningNode> = ids.iter().filter_map(|id| self.nodes.remove(id)).collect();
            for node in &leaving {
                node.pause(false);
                node.shut_down();
            }
            let until = tokio::time::Instant::now() + timeout;
            for node in &mut leaving {
                let what = match tokio::time::timeout_at(until, node.ended()).await {
                    Ok(Ended::Shutdown) => continue,
                    Ok(how) => how.in_words(node.disk_failure()),
                    Err(_) => {
                        node.kill();
                        node.ended().await;
                        if role == NodeRole::Controller {
                            continue;
                        }
                        format!("was killed, because it had not shut down after {} s", timeout.as_secs())
                    }
                };
                unclean.push((node.id(), what));
            }
        }
        unclean
    }
}
