//! A whole cluster inside a simulation of [madsim](https://docs.rs/madsim), beside the user's own nodes.
//!
//! Each broker and controller is a node of madsim with an address of its own. It runs the socket code of `trial serve` on
//! madsim's TCP, and has a simulated disk. So madsim's own faults hit it: `Handle::kill`, `restart` and `pause`, and the
//! clogged links of `NetSim`. The seed of madsim decides everything.

mod disk;
pub(crate) mod runtime;

use std::{
    collections::BTreeMap,
    net::Ipv4Addr,
    path::Path,
    sync::{Arc, Mutex, PoisonError},
};

use madsim::runtime::{Handle, NodeHandle};
use tokio::{sync::mpsc::UnboundedSender, time::Instant};
use trial_model::{
    command::NodeCommand,
    node::Node,
    units::{NodeId, NodeRole, NodeSet},
};
use trial_wire::Endpoint;
use trial_world::disk::{Disk, DiskConfig};

use self::{
    disk::{Platter, SimulatedDisk},
    runtime::TcpListener,
};
use crate::{
    Ended, Happened, ImpossibleFault, Layout, RequestFault, RequestFaultStatus, StartError, Watch, setup,
    wiring::{ProcessContext, Wiring, node_setup, role},
    world::NodeMessage,
};

/// The port of every node, unless the layout has one.
const PORT: u16 = 9092;

/// A cluster in the present simulation. Its nodes run on when this value is dropped.
///
/// A method that takes a node panics if the layout does not have it.
pub struct Cluster {
    layout: Arc<Layout>,
    shared: ProcessContext,
    machines: BTreeMap<NodeId, Arc<Machine>>,
    hosts: BTreeMap<NodeId, madsim::task::NodeId>,
    /// The node that creates topics and asks for leaders.
    operator: NodeHandle,
}

/// What outlives the processes of a node.
struct Machine {
    platter: Platter,
    /// The way to its last process.
    messages: Mutex<Option<UnboundedSender<NodeMessage>>>,
}

impl Cluster {
    /// Starts all nodes of the layout, also its clients. They get the addresses from `first` on, in place of
    /// [`Layout::host`], and one more address is taken after them. Must be called within madsim.
    pub fn start(layout: Layout, first: Ipv4Addr, watch: Watch) -> Cluster {
        let handle = Handle::current();
        let address = |nth: usize| Ipv4Addr::from_bits(first.to_bits().wrapping_add(nth as u32));
        let port = if layout.port == 0 { PORT } else { layout.port };
        let endpoint = |(nth, id)| (id, Endpoint { host: address(nth).to_string(), port });
        let book = layout.book_of(layout.nodes().enumerate().map(endpoint).collect());
        let shared = ProcessContext::new(layout.secured(book), Path::new(""), watch, None, true);
        let layout = Arc::new(layout);
        let (mut machines, mut hosts) = (BTreeMap::new(), BTreeMap::new());
        for (nth, id) in layout.nodes().chain(layout.clients.keys().copied()).enumerate() {
            let disk = Disk::new(madsim::rand::random(), id, DiskConfig::default());
            let platter = Platter::new(disk, Instant::now());
            let machine = Arc::new(Machine { platter, messages: Mutex::default() });
            machines.insert(id, Arc::clone(&machine));
            let (layout, shared) = (Arc::clone(&layout), shared.clone());
            let host = handle.create_node().name(id.to_string()).ip(address(nth).into());
            hosts.insert(id, host.init(move || machine.process(id, &layout, &shared)).build().id());
        }
        let operator = handle.create_node().name("operator").ip(address(hosts.len()).into()).build();
        Cluster { layout, shared, machines, hosts, operator }
    }

    /// The addresses of all brokers, for a client's `bootstrap.servers`.
    pub fn bootstrap(&self) -> String {
        self.shared.addresses(|id| id.role() == NodeRole::Broker)
    }

    /// Waits until every broker serves requests, and creates the layout's topics. Without all brokers this waits forever.
    ///
    /// Fails if a topic is refused, for example because of an unknown setting.
    pub async fn ready(&self) -> Result<(), StartError> {
        self.operate(setup::until_ready(Arc::clone(&self.shared.book), self.layout.topics.clone())).await
    }

    /// The leader of a partition, as the first broker that answers knows it. It asks as a producer does, so the brokers
    /// create an unknown topic unless `auto.create.topics.enable` is off.
    pub async fn leader(&self, topic: &str, partition: u32) -> Option<NodeId> {
        let book = Arc::clone(&self.shared.book);
        let brokers: Vec<NodeId> = self.layout.brokers.keys().copied().collect();
        let name = topic.into();
        let topic = self.operate(async move { setup::topic(&book, &brokers, name).await }).await?;
        topic.partitions.iter().find(|it| it.partition == partition)?.leader
    }

    /// The node of madsim on which a node runs, for madsim's own faults.
    pub fn host(&self, id: NodeId) -> madsim::task::NodeId {
        *self.hosts.get(&id).unwrap_or_else(|| panic!("{}", StartError::NoSuchNode(id.to_string())))
    }

    /// Kills a node like `kill -9`. It keeps what it has written, flushed or not.
    pub fn kill(&self, id: NodeId) {
        Handle::current().kill(self.host(id));
        self.shared.watch.happened(id, Happened::Crashed);
    }

    /// Kills a node, and takes a random part of what it has not flushed.
    pub fn lose_power(&self, id: NodeId) {
        self.kill(id);
        self.machines[&id].platter.power_lost();
    }

    /// Starts a node that is down. Does nothing if it is running.
    pub fn restart(&self, id: NodeId) {
        if !self.is_running(id) {
            Handle::current().restart(self.host(id));
        }
    }

    /// Whether a node has a process.
    pub fn is_running(&self, id: NodeId) -> bool {
        !Handle::current().is_exit(self.host(id))
    }

    /// Holds all messages between two nodes of madsim, in both directions.
    pub fn cut(&self, one: madsim::task::NodeId, other: madsim::task::NodeId) {
        let network = madsim::net::NetSim::current();
        network.clog_link(one, other);
        network.clog_link(other, one);
    }

    /// Ends a [`cut`](Cluster::cut).
    pub fn heal(&self, one: madsim::task::NodeId, other: madsim::task::NodeId) {
        let network = madsim::net::NetSim::current();
        network.unclog_link(one, other);
        network.unclog_link(other, one);
    }

    /// Gives a command to a node: [`NodeCommand::Shutdown`] to a server, or work to a client of the layout.
    pub fn tell(&self, id: NodeId, command: NodeCommand) {
        if self.is_running(id)
            && let Some(messages) =
                &*self.machines[&id].messages.lock().unwrap_or_else(PoisonError::into_inner)
        {
            let _ = messages.send(NodeMessage::Command(command));
        }
    }

    /// Changes the responses to the next requests of clients. Each request takes the first pending fault that fits it.
    ///
    /// Returns the fault's number. Fails if the fault could never hit a request.
    pub fn inject(&self, fault: RequestFault) -> Result<u64, ImpossibleFault> {
        self.shared.inject(fault)
    }

    /// The request faults with their hits.
    pub fn request_faults(&self) -> Vec<RequestFaultStatus> {
        self.shared.request_faults.list()
    }

    /// A task that opens connections needs a node with an address.
    async fn operate<T: Send + 'static>(&self, work: impl Future<Output = T> + Send + 'static) -> T {
        self.operator.spawn(work).await.expect("nothing kills the operator")
    }
}

impl Machine {
    /// The next process of the node. madsim ends all its tasks when this one ends.
    fn process(
        &self,
        id: NodeId,
        layout: &Arc<Layout>,
        shared: &ProcessContext,
    ) -> impl Future<Output = ()> + use<> {
        let wiring = Wiring::new(id, shared.clone(), NodeSet::new());
        *self.messages.lock().unwrap_or_else(PoisonError::into_inner) = Some(wiring.messages.clone());
        let (platter, layout, shared) = (self.platter.clone(), Arc::clone(layout), shared.clone());
        async move {
            // madsim does not tell when it kills a node, so the disk learns of it now.
            platter.process_died();
            close_ports();
            let (role, limits) = role(&layout, id).expect("the node is one of the layout");
            let listener = match shared.book.endpoints.get(&id) {
                Some(it) => Some(
                    TcpListener::bind((it.host.as_str(), it.port))
                        .await
                        .expect("the node has its address alone"),
                ),
                None => None,
            };
            let node = Node::new(node_setup(&layout, id), role).in_lasting_cluster();
            let (disk, halt) = (SimulatedDisk::new(platter, wiring.replies()), Arc::clone(&wiring.halt));
            let (_accepting, running) = wiring.start(node, limits, disk, String::new(), listener);
            let ended = Ended::by(running.await.ok().and(halt.get()));
            shared.watch.happened(id, Happened::Ended(ended));
            close_ports();
        }
    }
}

/// madsim closes the ports of a node that is killed, but not of one that ends or is restarted.
fn close_ports() {
    madsim::net::NetSim::current().reset_node(madsim::plugin::node());
}
