//! A cluster on simulated sockets with a producer and a consumer, whose servers are killed at random.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
    sync::{Arc, Mutex},
    time::Duration,
};

use bytes::Bytes;
use madsim::runtime::{Handle, Runtime};
use tokio::{
    sync::mpsc::{UnboundedSender, unbounded_channel},
    time,
};
use trial::disk::{Disk, DiskConfig};
use trial_model::{
    command::{NewRecord, NodeCommand},
    config::{BrokerConfig, ConsumerConfig, ControllerConfig, ProducerConfig},
    event::{Event, RecordTag},
    machine::NodeSetup,
    museum::Museum,
    node::{Node, Role},
    protocol::{NamedPartition, topics::NewTopic},
    rng::Rng,
    threads::ThreadCounts,
    units::{NodeId, NodeRole, NodeSet, Offset, TopicPartition},
};
use trial_wire::{ClusterBook, Endpoint, LearnedTopicIds, Listener, TopicNames};

use crate::{
    faults::{gate::LinkGate, life::Life, slow_disks::LateReplies},
    files::disk::{FileDisk, Platter},
    limits::Limits,
    net::{
        acceptor::accept, admission::Admission, connection::Server, handlers::Handlers,
        network_threads::NetworkThreads, view::MetadataView,
    },
    runtime::TcpListener,
    watch::Watch,
    world::{NodeHooks, NodeMessage, TcpWorld},
};

/// How many records are sent.
pub(crate) const RECORDS: u64 = 400;
const EVERY: Duration = Duration::from_millis(15);
const PARTITIONS: u32 = 2;
const BROKERS: u32 = 3;
const CONTROLLERS: u32 = 3;
const OPERATOR: NodeId = NodeId::client(1);
const PRODUCER: NodeId = NodeId::client(2);
const CONSUMER: NodeId = NodeId::client(3);
/// How long a run may take until the last record is read.
const PATIENCE: Duration = Duration::from_secs(120);

/// The result of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RunResult {
    /// A hash of every event with its node and time.
    pub(crate) hash: u64,
    /// How many servers were killed.
    pub(crate) kills: u64,
    /// How many leader elections followed the first ones.
    pub(crate) elections: u64,
    acked: BTreeMap<u64, (TopicPartition, Offset)>,
    failed: Vec<u64>,
    read: BTreeMap<u64, Vec<(TopicPartition, Offset)>>,
    topic: bool,
}

impl RunResult {
    fn is_over(&self) -> bool {
        self.acked.len() as u64 == RECORDS && self.read.len() as u64 == RECORDS
    }

    /// What is wrong with the run; `None` if nothing is.
    pub(crate) fn wrong(&self) -> Option<String> {
        if !self.topic {
            return Some("there is no topic".into());
        }
        if let Some(tag) = self.failed.first() {
            return Some(format!("record {tag} was given up"));
        }
        for tag in 0..RECORDS {
            let Some(acked) = self.acked.get(&tag) else {
                return Some(format!("record {tag} was not acknowledged"));
            };
            let read = self.read.get(&tag).map_or(&[][..], Vec::as_slice);
            if read != [*acked] {
                return Some(format!("record {tag} was acknowledged at {acked:?} and read at {read:?}"));
            }
        }
        None
    }

    fn note(&mut self, hasher: &mut DefaultHasher, at: Duration, node: NodeId, event: &Event) {
        (at, node, event).hash(hasher);
        match event {
            Event::TopicCreated { .. } => self.topic = true,
            Event::LeaderElected { from: Some(_), .. } if node.role() == NodeRole::Controller => {
                self.elections += 1;
            }
            Event::RecordAcked { tag, partition, offset: Some(offset) } => {
                self.acked.insert(tag.0, (*partition, *offset));
            }
            Event::RecordFailed { tag, .. } => self.failed.push(tag.0),
            Event::Delivered { partition, offset, value, .. } => {
                let text = std::str::from_utf8(&value.0).ok().and_then(|text| text.parse().ok());
                let tag = text.expect("an event's value begins with its tag");
                self.read.entry(tag).or_default().push((*partition, *offset));
            }
            _ => {}
        }
    }
}

#[derive(Default)]
struct RunLog {
    result: RunResult,
    hasher: DefaultHasher,
}

/// A machine and its current process.
struct Machine {
    host: madsim::task::NodeId,
    platter: Platter,
    lives: u64,
    /// `None` while the process is dead.
    tell: Option<UnboundedSender<NodeMessage>>,
}

struct Lab {
    seed: u64,
    handle: Handle,
    began: time::Instant,
    book: Arc<ClusterBook>,
    machines: BTreeMap<NodeId, Machine>,
    log: Arc<Mutex<RunLog>>,
}

/// Runs the cluster. The seed determines everything.
pub(crate) fn run(seed: u64) -> RunResult {
    let mut runtime = Runtime::with_seed_and_config(seed, Default::default());
    runtime.set_time_limit(PATIENCE * 2);
    runtime.block_on(async move {
        let mut lab = Lab::new(seed);
        lab.live().await;
        lab.bury().await
    })
}

impl Lab {
    fn new(seed: u64) -> Lab {
        let began = time::Instant::now();
        let handle = Handle::current();
        let brokers = (1..=BROKERS).map(NodeId::broker);
        let servers: Vec<NodeId> = brokers.chain((1..=CONTROLLERS).map(NodeId::controller)).collect();
        let address = |nth: usize| format!("10.0.0.{}", nth + 1);
        let endpoint = |(nth, id): (usize, &NodeId)| (*id, Endpoint { host: address(nth), port: 9092 });
        let book = ClusterBook {
            log_dir: String::new(),
            eligible_leader_replicas: true,
            cluster: "lab".into(),
            endpoints: servers.iter().enumerate().map(endpoint).collect(),
            racks: Default::default(),
            names: TopicNames::default(),
            learned: LearnedTopicIds::default(),
        };
        let all_nodes = servers.iter().copied().chain([OPERATOR, PRODUCER, CONSUMER]);
        let machines = all_nodes.enumerate().map(|(nth, id)| {
            let ip = address(nth).parse().expect("the host's address is valid");
            let host = handle.create_node().name(id.to_string()).ip(ip).build().id();
            let platter = Platter::new(Disk::new(seed, id, DiskConfig::default()), began);
            (id, Machine { host, platter, lives: 0, tell: None })
        });
        let machines = machines.collect();
        Lab { seed, handle, began, book: Arc::new(book), machines, log: Arc::default() }
    }

    /// Timeouts are shorter than Kafka's defaults, so that more elections happen.
    fn role(&self, id: NodeId) -> Role {
        match id {
            OPERATOR => Role::Admin,
            PRODUCER => {
                let mut config = ProducerConfig::default();
                config
                    .set("request.timeout.ms", "1000")
                    .expect("the configuration key and its value are valid");
                Role::Producer(config)
            }
            CONSUMER => {
                let mut config = ConsumerConfig::default();
                config
                    .set("auto.offset.reset", "earliest")
                    .expect("the configuration key and its value are valid");
                Role::Consumer(config)
            }
            _ if id.role() == NodeRole::Broker => {
                let mut config = BrokerConfig::default();
                config
                    .set("broker.heartbeat.interval.ms", "200")
                    .expect("the configuration key and its value are valid");
                Role::Broker(config)
            }
            _ => {
                let mut config = ControllerConfig::default();
                config
                    .set("broker.session.timeout.ms", "1000")
                    .expect("the configuration key and its value are valid");
                Role::Controller(config)
            }
        }
    }

    /// Starts a process as `host/serve/src/node.rs` does.
    fn begin(&mut self, id: NodeId) {
        let role = self.role(id);
        let machine = self.machines.get_mut(&id).expect("the node is a member of this cluster");
        machine.lives += 1;
        let mut life = Rng::named(self.seed, &format!("{id}/life/{}", machine.lives));
        let setup = NodeSetup {
            id,
            seed: life.next_u64(),
            museum: Museum::CLOSED,
            voters: (1..=CONTROLLERS).map(NodeId::controller).collect(),
            bootstrap: (1..=BROKERS).map(NodeId::broker).collect(),
        };
        // With few threads and a short queue, connections wait for each other.
        let [network, handlers, queued] = [(); 3].map(|()| 1 + life.below(3) as u32);
        let threads = NetworkThreads::new(ThreadCounts { network, handlers, queued }, None);
        let (tell, happenings) = unbounded_channel();
        machine.tell = Some(tell.clone());
        let (book, platter) = (Arc::clone(&self.book), machine.platter.clone());
        let (log, began) = (Arc::clone(&self.log), self.began);
        let watch = Watch::new(move |node, event| {
            let RunLog { result, hasher } =
                &mut *log.lock().expect("no thread panicked while it held the lock");
            result.note(hasher, began.elapsed(), node, event);
        });
        let host = self.handle.get_node(machine.host).expect("the node's host was created before");
        host.spawn(async move {
            let limits = Limits::default();
            let (requests, arriving) = unbounded_channel();
            let replies = tell.clone();
            let disk = FileDisk::new(platter, move |reply| {
                let _ = replies.send(NodeMessage::Disk(reply));
            });
            let life = Arc::new(Life::default());
            let view = Arc::new(MetadataView::new(id, NodeSet::new(), Arc::default()));
            let around = NodeHooks {
                handlers: Handlers::new(handlers, None),
                gate: LinkGate::new(id, Arc::default()),
                late: LateReplies::new(id, Arc::default()),
                alone: true,
                life: Arc::clone(&life),
                meter: None,
                view: Arc::clone(&view),
                watch: watch.clone(),
            };
            let endpoint = book.endpoints.get(&id).cloned();
            let world = TcpWorld::new(
                id,
                Arc::clone(&book),
                disk,
                happenings,
                tell.clone(),
                arriving,
                around,
                Arc::default(),
            );
            if let Some(Endpoint { host, port }) = endpoint {
                let listener =
                    TcpListener::bind((host.as_str(), port)).await.expect("the node's port is free");
                let listens = match id.role() {
                    NodeRole::Controller => Listener::Controller,
                    _ => Listener::Broker,
                };
                let server = Server {
                    node: id,
                    listener: listens,
                    admission: Arc::new(Admission::new(false)),
                    book,
                    limits,
                    life,
                    traffic: None,
                    view,
                    request_faults: Arc::default(),
                    refused_clients: Arc::default(),
                    watch,
                    requests: requests.clone(),
                };
                tokio::spawn(accept(listener, Arc::new(server), threads));
            }
            let _ = tell.send(NodeMessage::Start);
            let _ = trial_host::run(Node::new(setup, role), world).await;
            // No node connects to a client. Keeping the sender until here keeps the client running.
            drop(requests);
        });
    }

    fn tell(&self, id: NodeId, command: NodeCommand) {
        if let Some(tell) = self.machines.get(&id).and_then(|machine| machine.tell.as_ref()) {
            let _ = tell.send(NodeMessage::Command(command));
        }
    }

    /// `kill -9`.
    fn kill(&mut self, id: NodeId) {
        let machine = self.machines.get_mut(&id).expect("the node is a member of this cluster");
        machine.tell = None;
        self.handle.kill(machine.host);
        machine.platter.process_died();
        self.log.lock().expect("no thread panicked while it held the lock").result.kills += 1;
    }

    fn revive(&mut self, id: NodeId) {
        self.handle.restart(self.machines[&id].host);
        self.begin(id);
    }

    fn servers(&self, alive: bool) -> Vec<NodeId> {
        let servers = self.machines.iter().filter(|(id, _)| id.role() != NodeRole::Client);
        servers.filter(|(_, machine)| machine.tell.is_some() == alive).map(|(id, _)| *id).collect()
    }

    fn look<T>(&self, at: impl FnOnce(&RunResult) -> T) -> T {
        at(&self.log.lock().expect("no thread panicked while it held the lock").result)
    }

    async fn live(&mut self) {
        let all_nodes: Vec<NodeId> = self.machines.keys().copied().filter(|id| *id != CONSUMER).collect();
        all_nodes.into_iter().for_each(|id| self.begin(id));
        let topic = NewTopic {
            name: "orders".into(),
            partitions: PARTITIONS,
            replication_factor: 3,
            assignment: Vec::new(),
            config: vec![("min.insync.replicas".into(), "2".into())],
        };
        while !self.look(|result| result.topic) && self.began.elapsed() < PATIENCE {
            self.tell(OPERATOR, NodeCommand::create_topics(vec![topic.clone()]));
            time::sleep(Duration::from_secs(1)).await;
        }
        self.send_and_kill().await;
        self.begin(CONSUMER);
        let all = (0..PARTITIONS).map(|partition| NamedPartition { topic: "orders".into(), partition });
        self.tell(CONSUMER, NodeCommand::Assign(all.collect()));
        while !self.look(RunResult::is_over) && self.began.elapsed() < PATIENCE {
            time::sleep(Duration::from_millis(100)).await;
        }
        // A duplicate would be read within this time.
        time::sleep(Duration::from_secs(2)).await;
    }

    /// Sends all records. Meanwhile servers are killed and restarted, at most one broker and one controller
    /// at a time.
    async fn send_and_kill(&mut self) {
        let mut dice = Rng::named(self.seed, "adapter/kills");
        let mut between = |least: u64, most: u64| Duration::from_millis(least + dice.below(most - least));
        let mut next_kill = time::Instant::now() + between(100, 800);
        let mut back: Vec<(time::Instant, NodeId)> = Vec::new();
        let mut which = Rng::named(self.seed, "adapter/victims");
        for tag in 0..RECORDS {
            time::sleep(EVERY).await;
            self.tell(PRODUCER, NodeCommand::Send(record(tag)));
            let now = time::Instant::now();
            while let Some(at) = back.iter().position(|(due, _)| *due <= now) {
                let (_, id) = back.remove(at);
                self.revive(id);
            }
            if now < next_kill {
                continue;
            }
            next_kill = now + between(100, 1_200);
            let alive = self.servers(true);
            let victim = alive[which.below(alive.len() as u64) as usize];
            if back.iter().all(|(_, dead)| dead.role() != victim.role()) {
                self.kill(victim);
                back.push((now + between(50, 2_000), victim));
            }
        }
        time::sleep(Duration::from_millis(10)).await;
        self.servers(false).into_iter().for_each(|id| self.revive(id));
    }

    /// Kills all processes, so that their memory is freed.
    async fn bury(self) -> RunResult {
        for machine in self.machines.values() {
            self.handle.kill(machine.host);
        }
        time::sleep(Duration::from_millis(1)).await;
        let RunLog { result, hasher } = &*self.log.lock().expect("no thread panicked while it held the lock");
        RunResult { hash: hasher.finish(), ..result.clone() }
    }
}

fn record(tag: u64) -> NewRecord {
    NewRecord {
        tag: RecordTag(tag),
        topic: "orders".into(),
        partition: Some((tag % u64::from(PARTITIONS)) as u32),
        key: None,
        value: Some(Bytes::from(tag.to_string())),
        headers: Vec::new(),
        timestamp: None,
    }
}
