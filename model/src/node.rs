//! A node: one process of the cluster, with its role.

use alloc::{boxed::Box, sync::Arc};

pub use crate::machine::NodeSetup;
use crate::{
    admin::Admin,
    broker::{Broker, BrokerPast},
    config::{BrokerConfig, ConsumerConfig, ControllerConfig, ProducerConfig, Release, ZooKeeperConfig},
    consumer::Consumer,
    controller::{ActiveController, Controller, image::Image},
    machine::{Effects, Input, Machine},
    mirror::{Mirror, MirrorSetup, Relay},
    processor::{Processor, ProcessorConfig},
    producer::Producer,
    quota::QuotaSetup,
    security::{Access, AccessSetup, AuthSetup, Credentials, Guarded},
    share_consumer::{ShareConsumer, ShareConsumerConfig},
    threads::{self, RequestCosts, Server, ThreadCounts},
    time::{Instant, Now},
    units::DirectoryId,
    zookeeper::ZooKeeperServer,
};

/// The role of a process, with its configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::large_enum_variant, reason = "a node has one role, and copies are rare")]
pub enum Role {
    /// A controller: a voter of the metadata quorum.
    Controller(ControllerConfig),
    /// A broker.
    Broker(BrokerConfig),
    /// A producer.
    Producer(ProducerConfig),
    /// A consumer.
    Consumer(ConsumerConfig),
    /// An admin client.
    Admin,
    /// A processor: a consumer and a producer in one application.
    Processor(ProcessorConfig),
    /// MirrorMaker 2, in the cluster that it writes.
    Mirror(Box<MirrorSetup>),
    /// The end of MirrorMaker 2 in the cluster that it reads.
    Relay,
    /// A server of ZooKeeper.
    ZooKeeper(ZooKeeperConfig),
    /// A broker in a cluster on ZooKeeper, with the settings for the time when it is the controller.
    BrokerOnZooKeeper(BrokerConfig, Box<ControllerConfig>),
    /// A member of a share group.
    ShareConsumer(ShareConsumerConfig),
    /// A node that runs something other than the model, such as a user's program or an HTTP stub. The model does nothing there.
    Guest,
}

/// A process of any role.
#[derive(Clone, Debug)]
pub enum Node {
    /// A controller: a voter of the metadata quorum.
    Controller(Box<Controller>),
    /// A broker.
    Broker(Box<Broker>),
    /// A producer.
    Producer(Box<Producer>),
    /// A consumer.
    Consumer(Box<Consumer>),
    /// An admin client.
    Admin(Box<Admin>),
    /// A processor: a consumer and a producer in one application.
    Processor(Box<Processor>),
    /// MirrorMaker 2, in the cluster that it writes.
    Mirror(Box<Mirror>),
    /// The end of MirrorMaker 2 in the cluster that it reads.
    Relay(Relay),
    /// A server of ZooKeeper.
    ZooKeeper(Box<ZooKeeperServer>),
    /// A member of a share group.
    ShareConsumer(Box<ShareConsumer>),
    /// One of these behind simulated TLS and SASL. See [`Node::unguarded`].
    Guarded(Box<Guarded>),
}

impl Node {
    /// A process before `Input::Start`. Its memory is empty. What it knows of earlier runs, it reads from its
    /// disk.
    pub fn new(setup: NodeSetup, role: Role) -> Node {
        match role {
            Role::Controller(config) => Node::Controller(Box::new(Controller::new(setup, config))),
            Role::Broker(config) => Node::Broker(Box::new(Broker::new(setup, config))),
            Role::Producer(config) => Node::Producer(Box::new(Producer::new(setup, config))),
            Role::Consumer(config) => Node::Consumer(Box::new(Consumer::new(setup, config))),
            Role::Admin => Node::Admin(Box::new(Admin::new(setup))),
            Role::Processor(config) => Node::Processor(Box::new(Processor::new(setup, config))),
            Role::Mirror(config) => Node::Mirror(Box::new(Mirror::new(setup, *config))),
            Role::Relay | Role::Guest => Node::Relay(Relay),
            Role::ShareConsumer(config) => Node::ShareConsumer(Box::new(ShareConsumer::new(setup, config))),
            Role::ZooKeeper(config) => Node::ZooKeeper(Box::new(ZooKeeperServer::new(setup, config))),
            Role::BrokerOnZooKeeper(config, controller) => {
                let mut broker = Box::new(Broker::new(setup, config));
                broker.use_zookeeper(*controller);
                Node::Broker(broker)
            }
        }
    }

    /// The same process in a cluster whose data may come from an earlier release. Call it before the first step. In a
    /// simulation every cluster is new.
    #[must_use]
    pub fn in_lasting_cluster(mut self) -> Node {
        if let Node::Controller(controller) = &mut self {
            controller.keep_former_rules();
            controller.commit_only_flushed();
            controller.ignore_clock_jumps();
        }
        self.with_past(BrokerPast { is_lasting: true, ..BrokerPast::default() }).in_changing_cluster()
    }

    /// The same process with this past, if it is a broker. Call it before the first step.
    #[must_use]
    pub fn with_past(mut self, past: BrokerPast) -> Node {
        if let Node::Broker(broker) = &mut self {
            broker.past = past;
        }
        self
    }

    /// The same process with threads and queues for its requests, if it is a server. `costs` says how long they work.
    /// Without this call a server works on every request at once. Call it before the first step.
    #[must_use]
    pub fn with_request_threads(mut self, costs: RequestCosts) -> Node {
        match &mut self {
            Node::Controller(controller) => threads::give(&mut **controller, costs),
            Node::Broker(broker) => threads::give(&mut **broker, costs),
            _ => {}
        }
        self
    }

    /// The same process in a simulated cluster with quotas. Call it before the first step. On real sockets quotas come from
    /// requests, and [`NameClient`](crate::command::NodeCommand::NameClient) names the clients.
    #[must_use]
    pub fn with_quotas(mut self, setup: Arc<QuotaSetup>) -> Node {
        match &mut self {
            Node::Controller(controller) => controller.quota_setup = Some(setup),
            Node::Broker(broker) => broker.know_clients(setup),
            _ => {}
        }
        self
    }

    /// The same process in a cluster with security. Call it before the first step.
    /// [`Authenticated`](crate::command::NodeCommand::Authenticated) tells a server who is behind its connections.
    #[must_use]
    pub fn with_access(mut self, setup: Arc<AccessSetup>) -> Node {
        match &mut self {
            Node::Controller(controller) => controller.use_access(setup),
            Node::Broker(broker) => broker.use_access(&setup.config),
            _ => {}
        }
        self
    }

    /// The same process behind simulated TLS and SASL. Call it before the first step, and after all other calls.
    #[must_use]
    pub fn guarded(self, of: &NodeSetup, setup: Arc<AuthSetup>, credentials: Credentials) -> Node {
        Node::Guarded(Box::new(Guarded::new(self, of, setup, credentials)))
    }

    /// The process without its handshakes. All other methods that look at a process need this one.
    #[inline]
    pub fn unguarded(&self) -> &Node {
        if let Node::Guarded(guarded) = self { guarded.node() } else { self }
    }

    /// The decisions of a server with an authorizer, and the metadata that it has applied.
    pub fn access(&self) -> Option<(&Access, &Image)> {
        match self {
            Node::Controller(controller) => Some((controller.access()?, controller.image().0)),
            Node::Broker(broker) => Some((broker.access()?, broker.image())),
            _ => None,
        }
    }

    /// Its `kafka.version`, if it is a broker or a controller.
    pub fn release(&self) -> Option<Release> {
        match self.unguarded() {
            Node::Controller(controller) => Some(controller.release()),
            Node::Broker(broker) => Some(broker.release()),
            _ => None,
        }
    }

    /// The same process on a disk with this id, if it is a controller. Its voters can then change (KIP-853). Call it before
    /// the first step, for all controllers of a cluster or for none.
    #[must_use]
    pub fn with_directory(mut self, directory: DirectoryId) -> Node {
        if let Node::Controller(controller) = &mut self {
            controller.use_directory(directory);
        }
        self
    }

    /// Whether the process has opened its port.
    pub fn is_listening(&self) -> bool {
        match self {
            Node::Broker(broker) => broker.is_listening(),
            _ => true,
        }
    }

    /// Whether no request waits for a simulated thread, or is worked on by one. For checks.
    pub fn has_idle_threads(&self) -> bool {
        match self {
            Node::Controller(controller) => controller.threads().is_none_or(|it| it.are_idle()),
            Node::Broker(broker) => broker.threads().is_none_or(|it| it.are_idle()),
            _ => true,
        }
    }

    /// The active controller, if this process takes itself for it. For checks.
    pub fn active_controller(&self) -> Option<ActiveController<'_>> {
        match self {
            Node::Controller(controller) => controller.active_controller(),
            Node::Broker(broker) => broker.active_controller(),
            _ => None,
        }
    }

    /// How many threads the configuration asks for. `None` for a client.
    pub fn thread_counts(&self) -> Option<ThreadCounts> {
        match self {
            Node::Controller(controller) => Some(controller.thread_counts()),
            Node::Broker(broker) => Some(broker.thread_counts()),
            _ => None,
        }
    }

    /// The same process in a cluster whose `transaction.version` may change while the process runs. Producers then ask
    /// the brokers for the level, as Kafka's always do. Without this call they need not: their settings have it. Call it
    /// before the first step.
    #[must_use]
    pub fn in_changing_cluster(mut self) -> Node {
        match &mut self {
            Node::Producer(producer) => producer.follow_cluster_level(),
            Node::Processor(processor) => processor.follow_cluster_level(),
            _ => {}
        }
        self
    }
}

impl Machine for Node {
    fn step(&mut self, now: Now, input: Input, effects: &mut Effects) {
        match self {
            Node::Controller(controller) => threads::step(&mut **controller, now, input, effects),
            Node::Broker(broker) => threads::step(&mut **broker, now, input, effects),
            Node::Producer(producer) => producer.step(now, input, effects),
            Node::Consumer(consumer) => consumer.step(now, input, effects),
            Node::Admin(admin) => admin.step(now, input, effects),
            Node::Processor(processor) => processor.step(now, input, effects),
            Node::Mirror(mirror) => mirror.step(now, input, effects),
            Node::Relay(relay) => relay.step(now, input, effects),
            Node::ShareConsumer(consumer) => consumer.step(now, input, effects),
            Node::ZooKeeper(server) => server.step(now, input, effects),
            Node::Guarded(guarded) => guarded.step(now, input, effects),
        }
    }

    fn deadline(&self) -> Option<Instant> {
        match self {
            Node::Controller(controller) => threads::deadline(&**controller),
            Node::Broker(broker) => threads::deadline(&**broker),
            Node::Producer(producer) => producer.deadline(),
            Node::Consumer(consumer) => consumer.deadline(),
            Node::Admin(admin) => admin.deadline(),
            Node::Processor(processor) => processor.deadline(),
            Node::Mirror(mirror) => mirror.deadline(),
            Node::Relay(relay) => relay.deadline(),
            Node::ShareConsumer(consumer) => consumer.deadline(),
            Node::ZooKeeper(server) => server.deadline(),
            Node::Guarded(guarded) => guarded.deadline(),
        }
    }
}
