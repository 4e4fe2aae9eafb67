//! Starts one node on real sockets and files, and ends it.

use std::{
    net::TcpListener,
    path::Path,
    sync::{Arc, OnceLock, atomic::Ordering},
    time::Duration,
};

use tokio::{sync::mpsc::UnboundedSender, task::JoinHandle};
use trial_model::{
    command::NodeCommand,
    event::HaltReason,
    node::{Node, Role},
    units::{NodeId, NodeSet},
};

use crate::{
    faults::{life::Life, links::Ends},
    files::{
        cluster_id, directory_id,
        disk::{FileDisk, Killed},
        home::{DataDirectory, StartError},
        trouble::DiskTrouble,
    },
    layout::Layout,
    ports::bind,
    watch::{Ended, Watch},
    wiring::{ProcessContext, Wiring, node_setup, role},
    world::NodeMessage,
};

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
        let shared = ProcessContext::new(layout.secured(book), data, watch, None, true);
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
        let (path, cluster) = (shared.data.join(id.to_string()), &shared.book.cluster);
        let directory = DataDirectory::open(path, &layout.owner_of_data(), cluster, id)?;
        let listener = listener.map(|listener| prepare(listener, &role)).transpose();
        let listener = listener.map_err(|source| StartError::bind(&layout.host, layout.port, source))?;
        let path = directory.path.clone();
        let node = new_node(layout, id, role, &path, cluster)?;
        let log_dir =
            std::path::absolute(&path).unwrap_or_else(|_| path.clone()).to_string_lossy().into_owned();
        let trouble = Arc::new(DiskTrouble::new(path.clone()));
        let (heard, told) = (Arc::clone(&trouble), shared.watch.clone());
        let watch = shared.watch.first(move |node, event| heard.hear(event, |text| told.damaged(node, text)));
        let wiring = Wiring::new(id, ProcessContext { watch, ..shared }, together);
        let killed = Killed::default();
        let disk = FileDisk::new(
            directory,
            wiring.names(),
            Arc::clone(&killed),
            Arc::clone(&trouble),
            wiring.replies(),
        )
        .map_err(|source| StartError::Io { path, source })?;
        let (messages, halt, life) =
            (wiring.messages.clone(), Arc::clone(&wiring.halt), Arc::clone(&wiring.life));
        let (accepting, running) = wiring.start(node, limits, disk, log_dir, listener);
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
        Ended::by(outcome.ok().and(self.halt.get()))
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

impl Drop for RunningNode {
    fn drop(&mut self) {
        self.kill();
    }
}
