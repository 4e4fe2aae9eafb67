//! Updates the metrics of one node from its connections, its steps and its state.

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::Arc,
    time::Duration,
};

use prometheus::IntGauge;
use trial_model::{
    event::{Event, ReplicaRole, RequestTimes},
    node::Node,
    protocol::{Request, Response, TopicRef},
    time::{Instant, Now},
    units::{NodeId, NodeSet, TopicId, TopicPartition},
};
use trial_wire::Api;

use super::{Metrics, Queued, sample::Sample};

/// How often the gauges of a node are updated, as long as it takes steps.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// Counts the connections, requests and bytes of one node.
#[derive(Clone)]
pub(crate) struct Traffic {
    node: String,
    metrics: Arc<Metrics>,
    open: IntGauge,
    requests: IntGauge,
}

impl Traffic {
    pub(crate) fn new(node: NodeId, metrics: Arc<Metrics>) -> Traffic {
        let node = node.to_string();
        let open = metrics.connections.with_label_values(&[&node]);
        let requests = metrics.request_queue.with_label_values(&[&node]);
        Traffic { node, metrics, open, requests }
    }

    /// Counts a new connection as open until the returned value is dropped.
    pub(crate) fn connection_opened(&self) -> OpenConnection {
        self.metrics.connections_created.with_label_values(&[&self.node]).inc();
        self.open.inc();
        OpenConnection(self.clone())
    }

    /// Counts a request. `frame` does not include the size field. `request` is its content, if the node answers it.
    pub(crate) fn request_received(&self, frame: &[u8], request: Option<&Request>) -> RequestNames {
        let number_at = |at| {
            let bytes = frame.get(at..at + 2).and_then(|bytes| bytes.try_into().ok());
            bytes.map_or(-1, i16::from_be_bytes)
        };
        let api = Api::of_key(number_at(0)).map_or("Unknown", Api::name);
        let names = RequestNames(match request {
            Some(Request::Fetch(it)) if it.replica.is_some() => [Some(api), Some("FetchFollower")],
            Some(Request::Fetch(_)) => [Some(api), Some("FetchConsumer")],
            Some(Request::AddPartitionsToTxn(it)) if it.transactions.iter().all(|it| it.verify_only) => {
                [Some("VerifyPartitionsInTxn"), None]
            }
            _ => [Some(api), None],
        });
        self.metrics.socket_in.with_label_values(&[&self.node]).inc_by(frame.len() as u64 + 4);
        let version = number_at(2).to_string();
        for name in names.0.into_iter().flatten() {
            self.metrics.requests.with_label_values(&[self.node.as_str(), name, &version]).inc();
        }
        names
    }

    /// Counts a request as waiting for a request handler until the returned value is dropped.
    pub(crate) fn request_queued(&self) -> Queued {
        Queued::new(&self.requests)
    }

    /// Records how long a request took, and the bytes of its response.
    pub(crate) fn request_done(&self, names: RequestNames, bytes: usize, times: RequestTimes) {
        self.metrics.socket_out.with_label_values(&[&self.node]).inc_by(bytes as u64);
        for name in names.0.into_iter().flatten() {
            self.metrics.parts.observe([self.node.as_str(), name], times);
        }
    }
}

/// The values of the label `request` under which a request counts. As in Kafka, a fetch counts under two.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RequestNames([Option<&'static str>; 2]);

/// An open connection.
pub(crate) struct OpenConnection(Traffic);

impl Drop for OpenConnection {
    fn drop(&mut self) {
        let OpenConnection(traffic) = self;
        traffic.metrics.connections_closed.with_label_values(&[&traffic.node]).inc();
        traffic.open.dec();
    }
}

/// Counts what a node does, and reads its gauges.
pub(crate) struct Meter {
    id: NodeId,
    node: String,
    metrics: Arc<Metrics>,
    responses: IntGauge,
    /// The last known ISR of each partition that the node leads.
    isrs: HashMap<TopicPartition, NodeSet>,
    next_sample: Instant,
    topics: HashMap<TopicId, String>,
}

impl Meter {
    pub(crate) fn new(id: NodeId, metrics: Arc<Metrics>) -> Meter {
        let (isrs, topics) = (HashMap::new(), HashMap::new());
        let node = id.to_string();
        let responses = metrics.response_queue.with_label_values(&[&node]);
        Meter { id, node, metrics, responses, isrs, next_sample: Instant::ZERO, topics }
    }

    /// Counts a request that the node receives.
    pub(crate) fn request_received(&self, request: &Request) {
        match request {
            Request::Produce(request) => {
                for partition in &request.partitions {
                    let labels = [self.node.as_str(), self.topic(&partition.partition.topic)];
                    self.metrics.produce_requests.with_label_values(&labels).inc();
                    self.metrics.bytes_in.with_label_values(&labels).inc_by(partition.batch.size() as u64);
                }
            }
            Request::Fetch(request) if request.replica.is_none() => {
                for partition in &request.partitions {
                    let labels = [self.node.as_str(), self.topic(&partition.partition.topic)];
                    self.metrics.fetch_requests.with_label_values(&labels).inc();
                }
            }
            _ => {}
        }
    }

    /// Counts a response as waiting for its connection until the returned value is dropped.
    pub(crate) fn response_queued(&self) -> Queued {
        Queued::new(&self.responses)
    }

    /// Counts a response that the node sends to a follower or a client.
    pub(crate) fn response_sent(&self, response: &Response, to_replica: bool) {
        let Response::Fetch(response) = response else { return };
        for partition in &response.partitions {
            let bytes = partition.batches.iter().map(|batch| batch.size() as u64).sum();
            match to_replica {
                true => self.metrics.replication_bytes_out.with_label_values(&[&self.node]).inc_by(bytes),
                false => {
                    let labels = [self.node.as_str(), self.topic(&partition.partition.topic)];
                    self.metrics.bytes_out.with_label_values(&labels).inc_by(bytes);
                }
            }
        }
    }

    /// Counts a response that the node receives.
    pub(crate) fn response_received(&self, response: &Response) {
        if let Response::Fetch(response) = response {
            let batches = response.partitions.iter().flat_map(|partition| &partition.batches);
            let bytes = batches.map(|batch| batch.size() as u64).sum();
            self.metrics.replication_bytes_in.with_label_values(&[&self.node]).inc_by(bytes);
        }
    }

    fn topic<'a>(&'a self, topic: &'a TopicRef) -> &'a str {
        match topic {
            TopicRef::Name(name) => name.as_str(),
            TopicRef::Id(id) => self.topics.get(id).map_or("", String::as_str),
        }
    }

    /// Counts the events of a step, and updates the gauges if it is time.
    pub(crate) fn stepped(&mut self, now: Now, events: &[Event], node: &Node) {
        for event in events {
            if matches!(event, Event::MetadataApplied { .. }) {
                self.update_topic_names(node);
            }
            self.count_event(event);
        }
        if now.monotonic >= self.next_sample {
            self.next_sample = now.monotonic + SAMPLE_INTERVAL;
            self.metrics.set_sample(self.id, Sample::of(node));
        }
    }

    /// Takes over the names of topics, if a topic was created or deleted.
    fn update_topic_names(&mut self, node: &Node) {
        let Node::Broker(broker) = node else { return };
        let topics = broker.image().topics();
        // Topic ids only increase. So if the number of topics and the last id are the same, all topics are the same.
        let last = broker.image().topics().last().is_none_or(|(id, _)| self.topics.contains_key(&id));
        if topics.len() != self.topics.len() || !last {
            self.topics = topics.map(|(id, topic)| (id, topic.name.to_string())).collect();
        }
    }

    fn count_event(&mut self, event: &Event) {
        let node = [self.node.as_str()];
        let of = |partition: &TopicPartition| [self.node.as_str(), self.topic_of(*partition)];
        match event {
            Event::Appended { partition, role: ReplicaRole::Leader, base, end, control: false, .. }
                if !partition.is_metadata() =>
            {
                self.metrics
                    .messages_in
                    .with_label_values(&of(partition))
                    .inc_by(end.0.saturating_sub(base.0));
            }
            Event::ProduceAnswered { partition, error: Some(_), .. } => {
                self.metrics.failed_produce.with_label_values(&of(partition)).inc();
            }
            Event::FetchRefused { partition, .. } => {
                self.metrics.failed_fetch.with_label_values(&of(partition)).inc();
            }
            Event::IsrProposalFailed { .. } => self.metrics.failed_isr_updates.with_label_values(&node).inc(),
            Event::LeaderElected { from: Some(_), active: true, unclean, .. } => {
                self.metrics.elections.with_label_values(&node).inc();
                self.metrics.unclean_elections.with_label_values(&node).inc_by(u64::from(*unclean));
            }
            Event::LeaderStarted { partition, isr, .. } => {
                self.isrs.insert(*partition, isr.clone());
            }
            Event::IsrAdopted { partition, isr, .. } => self.isr_changed(*partition, isr),
            Event::FollowerStarted { partition, .. } | Event::ReplicaStopped { partition, .. } => {
                self.isrs.remove(partition);
            }
            _ => {}
        }
    }

    fn isr_changed(&mut self, partition: TopicPartition, isr: &NodeSet) {
        let node = [self.node.as_str()];
        match self.isrs.entry(partition) {
            Entry::Occupied(mut before) => {
                if !before.get().is_subset(isr) {
                    self.metrics.isr_shrinks.with_label_values(&node).inc();
                }
                if !isr.is_subset(before.get()) {
                    self.metrics.isr_expands.with_label_values(&node).inc();
                }
                before.insert(isr.clone());
            }
            Entry::Vacant(vacant) => {
                vacant.insert(isr.clone());
            }
        }
    }

    fn topic_of(&self, partition: TopicPartition) -> &str {
        self.topics.get(&partition.topic).map_or("", String::as_str)
    }
}

/// The gauges of a stopped node disappear.
impl Drop for Meter {
    fn drop(&mut self) {
        self.metrics.node_stopped(self.id);
    }
}
