//! When does a new cluster run, so that its topics are placed and its clients begin?
//!
//! All processes start at time zero, but those of clients take no step yet. The topics are created when all brokers serve.
//! The clients begin when the replicas of these topics follow their leaders.
//!
//! A broker that is down or paused is not waited for. One that runs and does not come, for example because it is cut off,
//! is waited for during [`PATIENCE`].

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use trial_model::{
    config::BrokerConfig,
    event::{BrokerState, Event},
    machine::Outgoing,
    protocol::{Response, TopicName, topics::NewTopic},
    time::Instant,
    units::{NodeId, NodeRole, NodeSet, TopicPartition},
};
use trial_trace::names::{MIRROR, RunNames};

use super::{view::ClusterView, workload::BuiltInClients};

/// How long the start goes on after its last progress.
const PATIENCE: Duration = Duration::from_secs(5);
/// How often the start is looked at.
const LOOK_EVERY: Duration = Duration::from_millis(10);

/// How far a new cluster is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// Brokers register.
    Brokers,
    /// The topics are created.
    Topics,
    /// Clients work.
    Running,
}

/// The start of a cluster whose clients wait for it.
pub struct Startup {
    stage: Stage,
    next_look: Instant,
    /// When the stage ends at the latest. The first election may take any time, unless a fault has begun.
    gives_up: Instant,
    /// The topics that are requested, with their numbers of partitions.
    topics: Vec<(TopicName, usize)>,
    /// How many of these requests have their result.
    answered: usize,
    unfenced: NodeSet,
    running: NodeSet,
    paused: NodeSet,
    /// The replicas that lead or follow.
    replicas: BTreeSet<(TopicPartition, NodeId)>,
    /// When each follower began to fetch from each leader.
    fetchers: BTreeMap<(NodeId, NodeId), Instant>,
    /// From when on all followers fetch.
    pub(super) all_fetch: Instant,
    /// `replica.fetch.backoff.ms` and `replica.fetch.wait.max.ms`
    fetch_pauses: (Duration, Duration),
    /// How much longer the clients wait when the cluster runs.
    pub(super) wait: Duration,
}

impl Startup {
    /// The start of a cluster with these topics, whose brokers have this configuration.
    pub fn new(topics: &[NewTopic], config: &BrokerConfig) -> Startup {
        Startup {
            stage: Stage::Brokers,
            next_look: Instant::ZERO + LOOK_EVERY,
            gives_up: Instant::FOREVER,
            topics: topics.iter().map(|it| (it.name.clone(), partitions_of(it))).collect(),
            answered: 0,
            unfenced: NodeSet::new(),
            running: NodeSet::new(),
            paused: NodeSet::new(),
            replicas: BTreeSet::new(),
            fetchers: BTreeMap::new(),
            all_fetch: Instant::ZERO,
            fetch_pauses: (config.replica_fetch_backoff_ms, config.replica_fetch_wait_max_ms),
            wait: Duration::ZERO,
        }
    }

    /// When [`Startup::advance`] has to be called next.
    pub(super) fn next_due(&self) -> Instant {
        self.next_look
    }

    /// Whether a node's process takes no step yet.
    pub(super) fn holds(&self, node: NodeId) -> bool {
        let begins = if node == BuiltInClients::NODES.setup { Stage::Topics } else { Stage::Running };
        node.role() == NodeRole::Client && node != MIRROR && self.stage < begins
    }

    /// The stage that begins at `now`, if one does. With `at_once`, the cluster is not waited for any longer.
    pub(super) fn advance(
        &mut self,
        now: Instant,
        at_once: bool,
        view: &ClusterView,
        names: &RunNames,
    ) -> Option<Stage> {
        if now < self.next_look && !at_once {
            return None;
        }
        self.next_look = now + LOOK_EVERY;
        let is_late = now >= self.gives_up;
        self.stage = match self.stage {
            _ if at_once => Stage::Running,
            Stage::Brokers if is_late && self.running.is_empty() => Stage::Running,
            Stage::Brokers if is_late || self.has_all_brokers(view) => Stage::Topics,
            Stage::Topics if is_late || (now >= self.all_fetch && self.has_all_replicas(view, names)) => {
                if !is_late && !self.wait.is_zero() {
                    self.all_fetch = now + std::mem::take(&mut self.wait);
                    return None;
                }
                Stage::Running
            }
            _ => return None,
        };
        self.gives_up = now + PATIENCE;
        Some(self.stage)
    }

    fn is_awaited(&self, broker: NodeId, view: &ClusterView) -> bool {
        view.is_alive(broker) && !self.paused.contains(broker)
    }

    fn serves(&self, broker: NodeId) -> bool {
        self.running.contains(broker) && self.unfenced.contains(broker)
    }

    fn has_all_brokers(&self, view: &ClusterView) -> bool {
        let mut awaited = view.of_role(NodeRole::Broker).filter(|it| self.is_awaited(*it, view)).peekable();
        awaited.peek().is_some() && awaited.all(|it| self.serves(it))
    }

    /// Whether each topic is refused, or has all its replicas on the brokers that serve.
    fn has_all_replicas(&self, view: &ClusterView, names: &RunNames) -> bool {
        let created = self.topics.iter().filter(|(name, _)| names.topic_named(name.as_str()).is_some());
        let is_missing = |partition, broker| {
            self.is_awaited(broker, view)
                && self.serves(broker)
                && !self.replicas.contains(&(partition, broker))
        };
        self.answered >= self.topics.len()
            && view.partitions().count() >= created.map(|(_, partitions)| partitions).sum()
            && view.partitions().all(|(id, state)| !state.replicas.iter().any(|it| is_missing(id, *it)))
    }

    /// Processes an event of a node.
    pub(super) fn observe(&mut self, now: Instant, node: NodeId, event: &Event) {
        let (_, fetch_wait) = self.fetch_pauses;
        let has_progressed = match event {
            Event::BrokerUnfenced { broker, .. } => {
                self.unfenced.insert(*broker);
                false
            }
            Event::BrokerStateChanged { state: BrokerState::Running } => {
                self.running.insert(node);
                self.stage == Stage::Brokers
            }
            Event::AdminDone { .. } => {
                self.answered += 1;
                false
            }
            Event::LeaderStarted { partition, .. } => self.replicas.insert((*partition, node)),
            Event::FollowerStarted { partition, leader, .. } => {
                // A fetch that is under way does not name the new partition, and waits at the leader.
                if leader.is_some_and(|leader| *self.fetchers.entry((node, leader)).or_insert(now) < now) {
                    self.all_fetch = self.all_fetch.max(now + fetch_wait);
                }
                self.replicas.insert((*partition, node))
            }
            _ => false,
        };
        if has_progressed {
            self.gives_up = now + PATIENCE;
        }
    }

    /// A broker sends this. A follower that has heard of a partition before its leader is refused, and backs off. No event
    /// tells that.
    pub(super) fn sent(&mut self, now: Instant, mail: &[Outgoing]) {
        let is_refusal = |it: &Outgoing| match it {
            Outgoing::Reply { response, .. } => {
                matches!(&**response, Response::Fetch(it) if it.partitions.iter().any(|it| it.error.is_some()))
            }
            _ => false,
        };
        if mail.iter().any(is_refusal) {
            let (backoff, fetch_wait) = self.fetch_pauses;
            self.all_fetch = self.all_fetch.max(now + backoff + fetch_wait);
        }
    }

    /// A process has ended.
    pub(super) fn stopped(&mut self, node: NodeId) {
        self.running.remove(node);
        self.paused.remove(node);
    }

    /// A process was paused, or continues.
    pub(super) fn paused(&mut self, node: NodeId, paused: bool) {
        if paused {
            self.paused.insert(node);
        } else {
            self.paused.remove(node);
        }
    }

    /// A fault begins. Once the topics are there, it is to meet clients that work.
    pub(super) fn disturbed(&mut self, now: Instant) {
        let has_topics = self.stage == Stage::Topics && self.answered >= self.topics.len();
        self.gives_up = self.gives_up.min(if has_topics { now } else { now + PATIENCE });
    }
}

/// The number of partitions that a topic is created with.
pub(super) fn partitions_of(topic: &NewTopic) -> usize {
    if topic.assignment.is_empty() { topic.partitions as usize } else { topic.assignment.len() }
}
