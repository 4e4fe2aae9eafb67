//! A small cluster for tests: controllers, brokers, disks, a reliable network, and one test client. A test
//! can cut connections, kill nodes and send requests.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

use crate::{
    command::NodeCommand,
    config::{BrokerConfig, ControllerConfig, MinInsyncReplicas},
    disk::DiskReply,
    event::{Event, HaltReason},
    log::testing::TestDisk,
    machine::{Channel, ConnectionId, DisconnectReason, Effects, Input, Machine, NodeSetup, Outgoing},
    museum::Museum,
    node::{Node, Role},
    partition::Partition,
    protocol::{
        ApiKey, Request, Response,
        fetch::{FetchRequest, PartitionFetch, PartitionFetched},
        produce::{Acks, PartitionProduce, PartitionProduced, ProduceRequest},
        topics::{CreateTopicsRequest, NewTopic},
    },
    record::{
        batch::{Batch, ProducerStamp},
        codec::BatchBuilder,
    },
    time::{Instant, Now, Timestamp},
    units::{
        CorrelationId, LeaderEpoch, NodeId, NodeSet, Offset, ProducerEpoch, ProducerId, Sequence,
        TopicPartition,
    },
};

const MESSAGE: u64 = 200_000;
const DISK: u64 = 50_000;

/// The test client.
pub const CLIENT: NodeId = NodeId::client(1);

/// The cluster.
pub struct Cluster {
    pub now: u64,
    seq: u64,
    agenda: BTreeMap<(u64, u64), (NodeId, u32, Input)>,
    pub nodes: BTreeMap<NodeId, Node>,
    roles: BTreeMap<NodeId, Role>,
    lives: BTreeMap<NodeId, u32>,
    pub disks: BTreeMap<NodeId, TestDisk>,
    connections: BTreeMap<(NodeId, NodeId, Channel), ConnectionId>,
    ends: BTreeMap<ConnectionId, (NodeId, NodeId, Channel)>,
    cut: BTreeSet<(NodeId, NodeId)>,
    pub events: Vec<(u64, NodeId, Event)>,
    replies: BTreeMap<CorrelationId, Response>,
    asked: u32,
    museum: Museum,
    /// The number of partitions in each fetch request of a follower, and in each fetch response.
    pub fetch_sizes: Vec<usize>,
    /// Closes the connection when a broker sends a request of this API.
    pub disconnects_on: Option<ApiKey>,
    /// Changes the responses that brokers get.
    pub rewrites_response: Option<fn(&mut Response)>,
}

impl Cluster {
    /// Starts controllers and brokers.
    pub fn new(controllers: u32, brokers: u32, config: &BrokerConfig, museum: Museum) -> Cluster {
        Cluster::with_min_insync(MinInsyncReplicas(None), controllers, brokers, config, museum)
    }

    /// The same with `min.insync.replicas` on the controllers.
    pub fn with_min_insync(
        min_insync_replicas: MinInsyncReplicas,
        controllers: u32,
        brokers: u32,
        config: &BrokerConfig,
        museum: Museum,
    ) -> Cluster {
        let controller = ControllerConfig {
            broker_session_timeout_ms: config.broker_session_timeout_ms,
            min_insync_replicas,
            ..ControllerConfig::default()
        };
        let mut cluster = Cluster {
            now: 0,
            seq: 0,
            agenda: BTreeMap::new(),
            nodes: BTreeMap::new(),
            roles: BTreeMap::new(),
            lives: BTreeMap::new(),
            disks: BTreeMap::new(),
            connections: BTreeMap::new(),
            ends: BTreeMap::new(),
            cut: BTreeSet::new(),
            events: Vec::new(),
            replies: BTreeMap::new(),
            asked: 0,
            museum,
            fetch_sizes: Vec::new(),
            disconnects_on: None,
            rewrites_response: None,
        };
        for nth in 1..=controllers {
            cluster.roles.insert(NodeId::controller(nth), Role::Controller(controller.clone()));
        }
        for nth in 1..=brokers {
            cluster.roles.insert(NodeId::broker(nth), Role::Broker(config.clone()));
        }
        let ids: Vec<NodeId> = cluster.roles.keys().copied().collect();
        for id in ids {
            cluster.start(id);
        }
        cluster
    }

    /// Starts a node, for the first time or again.
    pub fn start(&mut self, id: NodeId) {
        let life = self.lives.entry(id).or_default();
        *life += 1;
        let voters: NodeSet = self.roles.keys().copied().filter(|id| *id >= NodeId::controller(0)).collect();
        let seed = u64::from(*life) * 7;
        let setup = NodeSetup { id, seed, museum: self.museum, voters, bootstrap: NodeSet::new() };
        self.nodes.insert(id, Node::new(setup, self.roles[&id].clone()));
        self.post(0, id, Input::Start);
    }

    /// Kills a node's process. Everything that it has written stays on its disk.
    pub fn kill(&mut self, id: NodeId) {
        self.nodes.remove(&id);
        *self.lives.entry(id).or_default() += 1;
        let gone: Vec<ConnectionId> = self
            .ends
            .iter()
            .filter(|(_, (from, to, _))| *from == id || *to == id)
            .map(|(connection, _)| *connection)
            .collect();
        for connection in gone {
            self.disconnect(connection, Some(id));
        }
    }

    /// Kills a node's process and drops everything that its disk has not flushed.
    pub fn lose_power(&mut self, id: NodeId) {
        self.kill(id);
        self.disks.entry(id).or_default().lose_power();
    }

    /// Drops all messages between two nodes.
    pub fn cut(&mut self, a: NodeId, b: NodeId) {
        self.cut.extend([(a, b), (b, a)]);
    }

    /// Restores the network and closes all connections.
    pub fn heal(&mut self) {
        self.cut.clear();
        let all: Vec<ConnectionId> = self.ends.keys().copied().collect();
        for connection in all {
            self.disconnect(connection, None);
        }
    }

    /// Restores the network but leaves connections open. Requests whose responses were dropped still wait.
    pub fn heal_keeping_connections(&mut self) {
        self.cut.clear();
    }

    /// Closes a connection. Tells both ends, except the node `but`.
    fn disconnect(&mut self, connection: ConnectionId, but: Option<NodeId>) {
        let Some((from, to, channel)) = self.ends.remove(&connection) else { return };
        self.connections.remove(&(from, to, channel));
        if but != Some(from) {
            self.post(
                MESSAGE,
                from,
                Input::Disconnected { peer: to, channel, why: DisconnectReason::Closed },
            );
        }
        if but != Some(to) {
            self.post(MESSAGE, to, Input::Closed { connection });
        }
    }

    fn post(&mut self, delay: u64, to: NodeId, input: Input) {
        self.seq += 1;
        let life = self.lives.get(&to).copied().unwrap_or_default();
        self.agenda.insert((self.now + delay, self.seq), (to, life, input));
    }

    /// Runs the cluster for some time.
    pub fn run(&mut self, millis: u64) {
        let end = self.now + millis * 1_000_000;
        self.run_until(end, |_| false);
    }

    /// Runs the cluster until `done` holds. Fails after ten seconds.
    pub fn wait(&mut self, done: impl Fn(&Cluster) -> bool) {
        let end = self.now + 10_000_000_000;
        self.run_until(end, &done);
        assert!(done(self), "the expected state was not reached in time");
    }

    fn run_until(&mut self, end: u64, done: impl Fn(&Cluster) -> bool) {
        let mut idle = 0;
        while !done(self) {
            let mail = self.agenda.first_key_value().map(|(key, _)| key.0);
            let wake = self.nodes.iter().filter_map(|(id, node)| Some((node.deadline()?.0, *id))).min();
            let due = match (mail, wake) {
                (Some(mail), Some((wake, _))) => mail.min(wake),
                (Some(mail), None) => mail,
                (None, Some((wake, _))) => wake,
                (None, None) => end + 1,
            };
            if due > end {
                self.now = end;
                return;
            }
            idle = if due > self.now { 0 } else { idle + 1 };
            assert!(
                idle < 100_000,
                "the cluster processes steps without end, but its time does not pass: next is {wake:?}"
            );
            self.now = self.now.max(due);
            match wake {
                Some((at, id)) if mail.is_none_or(|mail| at < mail) => self.step(id, Input::Deadline),
                _ => {
                    if let Some((_, (to, life, input))) = self.agenda.pop_first()
                        && self.lives.get(&to).copied().unwrap_or_default() == life
                    {
                        self.step(to, input);
                    }
                }
            }
        }
    }

    fn step(&mut self, id: NodeId, input: Input) {
        if id == CLIENT {
            if let Input::Response { correlation, response, .. } = input {
                self.replies.insert(correlation, *response);
            }
            return;
        }
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let now = Now { monotonic: Instant(self.now), wall: Timestamp(self.now as i64 / 1_000_000) };
        let mut effects = Effects::new();
        node.step(now, input, &mut effects);
        for request in effects.disk {
            let reply: DiskReply = self.disks.entry(id).or_default().perform(request);
            self.post(DISK, id, Input::Disk(reply));
        }
        for mail in effects.mail {
            self.send(id, mail);
        }
        let time = self.now;
        self.events.extend(effects.events.into_iter().map(|event| (time, id, event)));
        if effects.halt.is_some() {
            self.kill(id);
        }
    }

    fn send(&mut self, from: NodeId, mail: Outgoing) {
        match &mail {
            Outgoing::Request { request, to, .. } if *to < NodeId::controller(0) => {
                if let Request::Fetch(fetch) = &**request {
                    self.fetch_sizes.push(fetch.partitions.len());
                }
            }
            Outgoing::Reply { response, .. } => {
                if let Response::Fetch(fetch) = &**response {
                    self.fetch_sizes.push(fetch.partitions.len());
                }
            }
            _ => {}
        }
        match mail {
            Outgoing::Request { to, channel, correlation, request } => {
                if self.cut.contains(&(from, to)) {
                    return;
                }
                if !self.nodes.contains_key(&to) {
                    let why = DisconnectReason::Refused;
                    return self.post(MESSAGE, from, Input::Disconnected { peer: to, channel, why });
                }
                let next = ConnectionId(self.seq + 1_000);
                let connection = *self.connections.entry((from, to, channel)).or_insert(next);
                self.ends.insert(connection, (from, to, channel));
                if from != CLIENT && (!request.fits_a_frame() || self.disconnects_on == Some(request.api())) {
                    return self.disconnect(connection, None);
                }
                self.post(MESSAGE, to, Input::Request { from, connection, correlation, request });
            }
            Outgoing::Reply { to, connection, correlation, mut response } => {
                let Some((_, _, channel)) = self.ends.get(&connection).copied() else { return };
                if let Some(rewrite) = self.rewrites_response.filter(|_| to != CLIENT) {
                    rewrite(&mut response);
                }
                if !self.cut.contains(&(from, to)) {
                    self.post(MESSAGE, to, Input::Response { from, channel, correlation, response });
                }
            }
            Outgoing::Disconnect { peer, channel } | Outgoing::Withdraw { peer, channel } => {
                if let Some(connection) = self.connections.get(&(from, peer, channel)).copied() {
                    self.disconnect(connection, Some(from));
                }
            }
            Outgoing::Close { connection } => self.disconnect(connection, Some(from)),
            Outgoing::Mute { .. } => {}
        }
    }

    /// Gives a node a command.
    pub fn tell(&mut self, id: NodeId, command: NodeCommand) {
        self.post(0, id, Input::Told(alloc::boxed::Box::new(command)));
    }

    /// Sends a request as the test client. Returns its correlation id.
    pub fn send_request(&mut self, to: NodeId, channel: u8, request: Request) -> CorrelationId {
        self.asked += 1;
        let correlation = CorrelationId(self.asked);
        let (channel, request) = (Channel(channel), request.into());
        self.send(CLIENT, Outgoing::Request { to, channel, correlation, request });
        correlation
    }

    /// The response to a request, if it has arrived.
    pub fn reply(&mut self, id: CorrelationId) -> Option<Response> {
        self.replies.remove(&id)
    }

    /// Sends a request and waits for its response.
    pub fn ask(&mut self, to: NodeId, request: Request) -> Response {
        let id = self.send_request(to, 0, request);
        self.wait(|cluster| cluster.replies.contains_key(&id));
        self.reply(id).expect("the broker has answered the request")
    }

    /// Whether a node has reported an event that matches.
    pub fn has(&self, id: NodeId, what: impl Fn(&Event) -> bool) -> bool {
        self.events.iter().any(|(_, node, event)| *node == id && what(event))
    }

    /// How many matching events a node has reported.
    pub fn count(&self, id: NodeId, what: impl Fn(&Event) -> bool) -> usize {
        self.events.iter().filter(|(_, node, event)| *node == id && what(event)).count()
    }

    /// Waits until a broker runs, that is, until it is unfenced.
    pub fn settle_one(&mut self, id: NodeId) {
        use crate::event::BrokerState;
        let running =
            |event: &Event| matches!(event, Event::BrokerStateChanged { state: BrokerState::Running });
        self.wait(|cluster| cluster.has(id, running));
    }

    /// Waits until all brokers run.
    pub fn settle(&mut self) {
        let brokers: Vec<NodeId> =
            self.nodes.keys().copied().filter(|id| *id < NodeId::controller(0)).collect();
        for id in brokers {
            self.settle_one(id);
        }
    }

    /// Creates a topic with the given replicas, and waits until all partitions have a leader.
    pub fn create(
        &mut self,
        name: &str,
        assignment: &[&[u32]],
        config: &[(&str, &str)],
    ) -> crate::units::TopicId {
        let topic = NewTopic {
            name: name.into(),
            partitions: 0,
            replication_factor: 0,
            assignment: assignment
                .iter()
                .map(|replicas| replicas.iter().copied().map(NodeId::broker).collect())
                .collect(),
            config: config.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect(),
        };
        let timeout = Duration::from_secs(5);
        let request = Request::CreateTopics(CreateTopicsRequest::new(alloc::vec![topic], timeout));
        let Response::CreateTopics(response) = self.ask(NodeId::broker(1), request) else {
            panic!("expected a CreateTopics response")
        };
        let id = response.topics[0].1.as_ref().expect("the controller creates the topic").id;
        let partitions = assignment.len() as u32;
        self.wait(|cluster| {
            (0..partitions).all(|number| cluster.leader(TopicPartition::new(id, number)).is_some())
        });
        id
    }

    /// The leader that started last, and its leader epoch.
    pub fn leader(&self, of: TopicPartition) -> Option<(NodeId, LeaderEpoch)> {
        let led = self.events.iter().filter_map(|(_, node, event)| match event {
            Event::LeaderStarted { partition, epoch, .. } if *partition == of => Some((*epoch, *node)),
            _ => None,
        });
        led.max().map(|(epoch, node)| (node, epoch))
    }

    fn replica(&self, broker: NodeId, of: TopicPartition) -> Option<&Partition> {
        let Some(Node::Broker(broker)) = self.nodes.get(&broker) else { return None };
        let slot = broker.replicas.find(of)?;
        broker.replicas.get(slot).map(|replica| &replica.partition)
    }

    /// The end of a follower's log, as its leader knows it.
    #[cfg(feature = "museum")]
    pub fn follower_end(&self, leader: NodeId, of: TopicPartition, follower: NodeId) -> Option<Offset> {
        self.replica(leader, of)?.leader()?.remote(follower)?.log_end
    }

    /// Whether a follower's fetches contain the epoch of its last record.
    #[cfg(feature = "museum")]
    pub fn sends_last_epoch(&self, follower: NodeId, of: TopicPartition) -> Option<bool> {
        Some(self.replica(follower, of)?.follower()?.sends_last_epoch)
    }

    /// The high watermark of a replica.
    pub fn high_watermark(&self, broker: NodeId, of: TopicPartition) -> Option<Offset> {
        Some(self.replica(broker, of)?.high_watermark())
    }

    /// Sends a batch. Returns the correlation id.
    pub fn produce(
        &mut self,
        to: NodeId,
        partition: TopicPartition,
        acks: Acks,
        batch: Batch,
    ) -> CorrelationId {
        let partitions = alloc::vec![PartitionProduce { partition: partition.into(), batch }];
        let timeout = Duration::from_secs(3);
        self.send_request(
            to,
            1,
            Request::Produce(ProduceRequest { acks, timeout, partitions, transaction: None }),
        )
    }

    /// Sends a batch and waits for the response.
    pub fn produced(
        &mut self,
        to: NodeId,
        partition: TopicPartition,
        acks: Acks,
        batch: Batch,
    ) -> PartitionProduced {
        let id = self.produce(to, partition, acks, batch);
        self.wait(|cluster| cluster.replies.contains_key(&id));
        match self.reply(id) {
            Some(Response::Produce(mut response)) => response.partitions.remove(0),
            other => panic!("expected a Produce response: {other:?}"),
        }
    }

    /// Fetches as a consumer and waits for the response.
    pub fn fetched(
        &mut self,
        from: NodeId,
        partition: TopicPartition,
        offset: u64,
        wait_millis: u64,
    ) -> PartitionFetched {
        self.fetched_together(from, &[(partition, offset)], wait_millis).remove(0)
    }

    /// Fetches several partitions as a consumer, each from its offset, and waits for the response.
    pub fn fetched_together(
        &mut self,
        from: NodeId,
        partitions: &[(TopicPartition, u64)],
        wait_millis: u64,
    ) -> Vec<PartitionFetched> {
        let asked = |(partition, offset): &(TopicPartition, u64)| PartitionFetch {
            partition: (*partition).into(),
            current_leader_epoch: None,
            fetch_offset: Offset(*offset),
            last_fetched_epoch: None,
            log_start: None,
            max_bytes: 1 << 20,
        };
        let request = FetchRequest {
            replica: None,
            max_wait: Duration::from_millis(wait_millis),
            min_bytes: 1,
            max_bytes: 1 << 20,
            partitions: partitions.iter().map(asked).collect(),
            incremental: false,
            forgotten: Vec::new(),
            isolation: Default::default(),
            rack: None,
        };
        match self.ask(from, Request::Fetch(request)) {
            Response::Fetch(response) => response.partitions,
            other => panic!("expected a Fetch response: {other:?}"),
        }
    }

    /// All events of a node as text, for the message of a failed test.
    pub fn event_log(&self, id: NodeId) -> std::string::String {
        let lines = self
            .events
            .iter()
            .filter(|(_, node, _)| *node == id)
            .map(|(at, _, event)| std::format!("{:>9} {} {event}\n", at / 1_000, event.kind().name()));
        lines.collect()
    }

    /// Why a node has ended its process, if it has.
    pub fn halted(&self, id: NodeId) -> Option<HaltReason> {
        self.events.iter().rev().find_map(|(_, node, event)| match event {
            Event::Halted { why } if *node == id => Some(*why),
            _ => None,
        })
    }
}

/// A batch of records, with a producer id and a base sequence if given.
pub fn records(count: u32, producer: Option<(u64, u32)>) -> Batch {
    let mut builder = BatchBuilder::new();
    for nth in 0..count {
        builder.push(
            Timestamp(i64::from(nth)),
            None,
            Some(std::format!("{producer:?}/{nth}").as_bytes()),
            &[],
        );
    }
    if let Some((id, base)) = producer {
        builder.producer(ProducerStamp {
            id: ProducerId(id),
            epoch: ProducerEpoch(0),
            base_sequence: Sequence(base),
        });
    }
    builder.build()
}
