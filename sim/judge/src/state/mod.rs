//! The state of the cluster, as its nodes' events describe it. Checks compare their rules with it.
//!
//! Only the judge changes this state, once for every event. The state contains no rules. If two nodes contradict each
//! other, it keeps what a check needs to notice the contradiction.
//!
//! - `nodes`: processes, and the registrations of brokers.
//! - `partition`: one partition, by the controller's metadata and by its replicas' events.
//! - `proposals`: the proposals for the ISR that leaders have forgotten.
//! - `log`: the logs of the replicas, and the committed log.
//! - `damage`: the records that damaged files have taken from replicas.
//! - `quorum`: the controllers and their metadata log.
//! - `ensemble`: ZooKeeper, and the controller on it.
//! - `groups`: the consumer groups.
//! - `transactions`: the transactions in the logs and at their coordinators.
//! - `unregistered`: what a restarted coordinator does before its registration.
//! - `topic_names`: the names of all topics, also of deleted ones.
//! - `directories`: the log directories of brokers that have several.
//! - `versions`: the versions of the nodes, and the features of the cluster.
//! - `access`: the ACLs, and who was refused.
//! - `shares`: the records of share groups.
//! - `pods`: what Kubernetes has done to the servers.
//! - `calm`: whether only planned operations have happened.
//! - `clocks`: the jumps of wall clocks.
//! - `per_node`: a table for checks.

mod access;
pub mod shares;
mod calm;
mod clocks;
mod damage;
mod per_node;
mod ensemble;
pub mod groups;
mod log;
mod nodes;
mod partition;
mod pods;
mod proposals;
mod quorum;
mod topic_names;
mod transactions;
mod unregistered;

use trial_model::{
    disk::Dir,
    event::{BrokerState, Event, HaltReason, PartitionState, ReplicaRole, TruncateReason},
    protocol::produce::Acks,
    time::Instant,
    units::{LeaderEpoch, NodeId, NodeRole, Offset, TopicId, TopicPartition},
};
use trial_trace::{
    names::is_internal,
    world_event::{Phase, Stop, WorldEvent},
};

pub use self::{
    access::{Access, allows},
    calm::Calm,
    damage::DamagedRecords,
    directories::{Directories, DirectoryTrouble, OwnDirectories},
    ensemble::{Ensemble, EnsembleServer},
    groups::Groups,
    log::{CommittedLog, Compared, DiskLoss, LoggedBatch, Replica},
    nodes::{Broker, Life, Process},
    partition::{CommittedLoss, HighWatermarkAdvance, LeaderElection, Leadership, LossyReplicas, Partition},
    per_node::PerNodePartition,
    quorum::{Quorum, Voter},
    transactions::{CoordinatedTransaction, CoordinatedTransactions, LoggedTransactions, TransactionalBatch},
    versions::Versions,
};
use self::{nodes::LIVES, partition::ProcessEnd, topic_names::TopicNames};
use crate::setup::{JudgeSetup, TopicRules};
pub use trial_trace::state::{Lookup, directories, versions};

/// The state of the whole cluster.
pub struct Cluster {
    setup: JudgeSetup,
    brokers: Vec<Broker>,
    clients: Vec<Process>,
    /// The partitions, in the order in which they were first mentioned. Without the metadata log.
    pub partitions: Vec<Partition>,
    index: Lookup<TopicPartition, u32>,
    names: TopicNames,
    /// The controllers and their log.
    pub quorum: Quorum,
    /// ZooKeeper. The processes of its servers are in `quorum`.
    pub ensemble: Ensemble,
    /// The consumer groups.
    pub groups: Groups,
    /// The log directories.
    pub directories: Directories,
    /// The versions and the features.
    pub versions: Versions,
    /// The transactional ids, according to their coordinators.
    pub transactions: CoordinatedTransactions,
    /// The newest metadata record that a controller has reported: its offset, and the controller that reported it
    /// first.
    pub truth: (Offset, NodeId),
    /// When it was reported.
    pub truth_at: Instant,
    /// The current phase of the run, and when it began.
    pub phase: (Phase, Instant),
    /// When the stack was ready, if the scenario waits for it.
    pub stack_ready: Option<Instant>,
    /// When a process last started, ended, was paused or continued, or a fault began or ended.
    pub disturbed: Instant,
    /// The ids of the active faults. One that ends a process is over at once.
    pub faults: Vec<String>,
    /// Whether only planned operations have happened.
    pub calm: Calm,
    pub pods: pods::PodHistory,
    /// The ACLs, and who was refused.
    pub access: Access,
    pub clocks: clocks::Clocks,
    /// The records of share groups.
    pub shares: shares::Shares,
}

impl Cluster {
    /// A cluster without running processes.
    pub fn new(setup: &JudgeSetup) -> Cluster {
        let most = |nodes: &mut dyn Iterator<Item = NodeId>| {
            nodes.map(|node| node.nth() as usize).max().unwrap_or(0)
        };
        Cluster {
            brokers: vec![Broker::default(); most(&mut setup.brokers.iter().copied())],
            clients: vec![Process::default(); most(&mut setup.clients.iter().map(|client| client.node))],
            partitions: Vec::new(),
            index: Lookup::default(),
            names: TopicNames::default(),
            quorum: Quorum::new(&setup.controllers),
            ensemble: Ensemble::default(),
            groups: Groups::default(),
            directories: Directories::default(),
            versions: Versions::default(),
            transactions: CoordinatedTransactions::default(),
            truth: (Offset::ZERO, NodeId(0)),
            truth_at: Instant::ZERO,
            phase: (Phase::Chaos, Instant::ZERO),
            stack_ready: None,
            disturbed: Instant::ZERO,
            faults: Vec::new(),
            calm: Calm::default(),
            pods: Default::default(),
            access: Access::default(),
            clocks: clocks::Clocks::default(),
            shares: shares::Shares::default(),
            setup: setup.clone(),
        }
    }

    /// See [`Judge::take_future`](crate::Judge::take_future).
    pub(crate) fn take_future(&mut self, setup: &JudgeSetup) {
        self.setup.clone_from(setup);
    }

    /// All brokers, by id.
    pub fn brokers(&self) -> impl Iterator<Item = (NodeId, &Broker)> {
        self.setup.brokers.iter().filter_map(|id| Some((*id, self.broker(*id)?)))
    }

    /// One broker.
    pub fn broker(&self, node: NodeId) -> Option<&Broker> {
        if node.role() != NodeRole::Broker {
            return None;
        }
        self.brokers.get((node.nth() as usize).checked_sub(1)?)
    }

    fn broker_mut(&mut self, node: NodeId) -> Option<&mut Broker> {
        if node.role() != NodeRole::Broker {
            return None;
        }
        let at = (node.nth() as usize).checked_sub(1)?;
        if at >= self.brokers.len() && at < 10_000 {
            self.brokers.resize(at + 1, Broker::default());
        }
        self.brokers.get_mut(at)
    }

    /// A partition by the name of its topic, unless a topic with that name was deleted.
    pub fn partition_named(&self, topic: &str, partition: u32) -> Option<&Partition> {
        self.partition(TopicPartition::new(self.names.only(topic)?, partition)).filter(|it| !it.deleted)
    }

    /// The process of a node with any role.
    pub fn process(&self, node: NodeId) -> Option<&Process> {
        match node.role() {
            NodeRole::Broker => self.broker(node).map(|broker| &broker.process),
            NodeRole::Controller => self.quorum.voter(node).map(|voter| &voter.process),
            NodeRole::Client => self.clients.get((node.nth() as usize).checked_sub(1)?),
        }
    }

    fn process_mut(&mut self, node: NodeId) -> Option<&mut Process> {
        match node.role() {
            NodeRole::Broker => self.broker_mut(node).map(|broker| &mut broker.process),
            NodeRole::Controller => self.quorum.voter_mut(node).map(|voter| &mut voter.process),
            NodeRole::Client => {
                let at = (node.nth() as usize).checked_sub(1)?;
                if at >= self.clients.len() && at < 100_000 {
                    self.clients.resize(at + 1, Process::default());
                }
                self.clients.get_mut(at)
            }
        }
    }

    /// Whether a node's process exists.
    pub fn alive(&self, node: NodeId) -> bool {
        self.process(node).is_some_and(|process| process.alive)
    }

    /// Since when a node is down or paused. `None` if it runs, or has never started.
    pub fn silent_since(&self, node: NodeId) -> Option<Instant> {
        self.process(node)?.silent_since
    }

    /// The replica of a partition on a node, if it has reported an event.
    pub fn replica(&self, node: NodeId, partition: TopicPartition) -> Option<&Replica> {
        self.partition(partition)?.replica(node)
    }

    /// Whether a broker's current process is the registered one and is not fenced.
    pub fn serves(&self, node: NodeId) -> bool {
        self.broker(node).is_some_and(Broker::serves)
    }

    /// Whether a broker serves, and its replica of a partition is not in a directory that has failed.
    pub(crate) fn serves_replica(&self, node: NodeId, partition: TopicPartition) -> bool {
        self.serves(node) && !self.directories.is_offline(node, partition)
    }

    /// What is left to do about the directories of the brokers that serve.
    pub(crate) fn directory_troubles(&self) -> impl Iterator<Item = (NodeId, DirectoryTrouble)> {
        let state = |id| self.partition(id).filter(|it| !it.deleted)?.truth.as_ref();
        let serving = self.brokers().filter(|(_, broker)| broker.serves());
        serving.flat_map(move |(node, _)| {
            self.directories.troubles(node, state).into_iter().map(move |it| (node, it))
        })
    }

    /// A partition or the metadata log. `None` if no event has mentioned it.
    pub fn partition(&self, id: TopicPartition) -> Option<&Partition> {
        if id.is_metadata() {
            return Some(&self.quorum.log);
        }
        self.index.get(&id).and_then(|at| self.partitions.get(*at as usize))
    }

    /// The index of a partition in `partitions`.
    pub fn place(&self, id: TopicPartition) -> Option<usize> {
        self.index.get(&id).map(|at| *at as usize)
    }

    fn partition_mut(&mut self, id: TopicPartition) -> &mut Partition {
        if id.is_metadata() {
            return &mut self.quorum.log;
        }
        let at = match self.index.get(&id) {
            Some(at) => *at as usize,
            None => {
                let rules = self.rules_of(id.topic);
                let at = self.partitions.len();
                let mut partition = Partition::new(id, rules.clone());
                partition.belongs_to(rules, self.is_internal(id.topic));
                partition.deleted = self.names.is_deleted(id.topic);
                self.partitions.push(partition);
                self.index.insert(id, at as u32);
                at
            }
        };
        &mut self.partitions[at]
    }

    fn rules_of(&self, topic: TopicId) -> TopicRules {
        let name = self.names.name(topic);
        name.map_or(&self.setup.topic_defaults, |name| self.setup.rules(name)).clone()
    }

    /// Whether another topic has or had the same name.
    pub fn has_namesake(&self, topic: TopicId) -> bool {
        self.names.namesakes(topic).len() > 1
    }

    /// Whether only brokers write to the topic, as to `__consumer_offsets`.
    pub fn is_internal(&self, topic: TopicId) -> bool {
        self.topic_name(topic).is_some_and(is_internal)
    }

    /// The name of a topic.
    pub fn topic_name(&self, topic: TopicId) -> Option<&str> {
        self.names.name(topic)
    }

    /// The name of a partition: `orders-0`, or its topic's id if the name is not known yet.
    pub fn called(&self, partition: TopicPartition) -> String {
        match self.topic_name(partition.topic) {
            Some(topic) => format!("{topic}-{}", partition.partition),
            None => partition.to_string(),
        }
    }

    /// Whether a topic was deleted.
    pub fn is_deleted(&self, topic: TopicId) -> bool {
        self.names.is_deleted(topic)
    }

    /// The first topic that had the name of this one. Topics that replace each other have this id in common.
    pub(crate) fn first_namesake(&self, topic: TopicId) -> TopicId {
        self.names.namesakes(topic).first().copied().unwrap_or(topic)
    }

    /// Whether a topic was deleted and no other topic has its name. Producers can then only wait.
    pub(crate) fn is_name_deleted(&self, topic: TopicId) -> bool {
        let namesakes = self.names.namesakes(topic);
        !namesakes.is_empty() && namesakes.iter().all(|topic| self.names.is_deleted(*topic))
    }

    /// The partition and its new state, if the event is the first report of a change. Ask before the event is applied.
    pub(crate) fn new_state<'e>(
        &self,
        node: NodeId,
        event: &'e Event,
    ) -> Option<(TopicPartition, &'e PartitionState)> {
        match event {
            Event::LeaderElected { partition, state, at, .. }
            | Event::IsrShrunk { partition, state, at, .. }
            | Event::IsrExpanded { partition, state, at, .. }
            | Event::PartitionChanged { partition, state, at, .. }
                if self.is_news(node, *at) =>
            {
                Some((*partition, state))
            }
            _ => None,
        }
    }

    /// Whether a controller is the first to report the committed metadata record at `at`.
    pub fn is_news(&self, node: NodeId, at: Offset) -> bool {
        (node.role() == NodeRole::Controller || self.setup.has_zookeeper())
            && (at > self.truth.0
                || (self.truth.1 == node && at == self.truth.0)
                || self.truth.1 == NodeId(0))
    }

    fn news(&mut self, now: Instant, node: NodeId, at: Offset) -> bool {
        let news = self.is_news(node, at);
        if news {
            self.truth = (at, node);
            self.truth_at = now;
        }
        news
    }

    /// Notes what an event shows of the time before it. The judge calls this right before [`Cluster::apply`].
    #[inline]
    pub(crate) fn prepare(&mut self, node: NodeId, event: &Event) {
        match *event {
            // No event has shown that it leads.
            Event::Appended { partition, role: ReplicaRole::Leader, base, .. }
                if self.writes_unregistered(node, partition) =>
            {
                self.partition_mut(partition).begins(node, base);
            }
            // Other records will take these offsets. The first is the new leader's control record.
            Event::QuorumLeaderElected { log_end, .. } if self.quorum.lacks_early_commits(log_end) => {
                self.truth.0 = self.truth.0.min(log_end);
            }
            _ => {}
        }
    }

    /// Processes an event of a node.
    pub fn apply(&mut self, now: Instant, node: NodeId, event: &Event) {
        self.directories.apply(node, event);
        self.versions.apply(node, event);
        self.follow(now, node, event);
        self.calm_after(now, node, event);
        if self.setup.security.is_some() && self.access.apply(now, node, event) {
            self.calm.end();
        }
    }

    /// One arm for each kind of event.
    fn follow(&mut self, now: Instant, node: NodeId, event: &Event) {
        match event {
            Event::SharePartitionLoaded { .. }
            | Event::SharePartitionDropped { .. }
            | Event::ShareAcquired { .. }
            | Event::ShareRenewed { .. }
            | Event::ShareChanged { .. }
            | Event::ShareWritten { .. }
            | Event::ShareLockExpired { .. }
            | Event::ShareSnapshotKept { .. }
            | Event::ShareStartRewound { .. }
            | Event::ShareInitializing { .. }
            | Event::ShareAcknowledged { .. }
            | Event::ShareProcessed { .. } => self.shares.apply(now, node, event),
            Event::Truncated { partition, to, why, .. } => {
                // A starting node may find a snapshot that became durable right before it crashed. No event has
                // announced that snapshot.
                if partition.is_metadata() && *why == TruncateReason::Snapshot {
                    self.quorum.has_snapshot(node, *to);
                }
                self.partition_mut(*partition).log_event(now, node, event);
            }
            Event::Recovered { partition, start, .. } => {
                let partition = self.partition_mut(*partition);
                partition.opens_at(now, node, *start);
                partition.log_event(now, node, event);
            }
            Event::Appended { partition, .. }
            | Event::Written { partition, .. }
            | Event::Flushed { partition, .. }
            | Event::HighWatermarkAdopted { partition, .. }
            | Event::HighWatermarkRestored { partition, .. }
            | Event::ReplicaStopped { partition, .. } => {
                self.partition_mut(*partition).log_event(now, node, event)
            }
            Event::LogStartMoved { partition, to, why, .. } => {
                use trial_model::event::LogStartReason::{DeleteRecords, Retention};
                let partition = self.partition_mut(*partition);
                partition.log_event(now, node, event);
                if matches!(why, Retention | DeleteRecords) {
                    partition.committed_log.start = partition.committed_log.start.max(*to);
                }
            }
            Event::ReadReplicaChanged { partition, replica: Some(replica) } => {
                self.partition_mut(*partition).is_read_on(*replica);
            }
            Event::LogCleaning { partition, to, .. } => {
                let partition = self.partition_mut(*partition);
                partition.committed_log.cleaned = partition.committed_log.cleaned.max(*to);
                let replica = partition.replica_mut(node);
                replica.cleaned = replica.cleaned.max(*to);
            }
            Event::HighWatermarkAdvanced { partition: id, epoch, from, to, isr, .. } => {
                let partition = self.partition_mut(*id);
                partition.log_event(now, node, event);
                partition.advance_high_watermark(HighWatermarkAdvance {
                    at: now,
                    node,
                    epoch: *epoch,
                    from: *from,
                    to: *to,
                    counted: isr.clone(),
                });
                self.note_transactions(now, *id);
            }
            Event::LeaderStarted { partition: id, epoch, log_end, high_watermark, .. } => {
                let by = Leadership { at: now, node, epoch: *epoch, log_end: *log_end };
                let partition = self.partition_mut(*id);
                partition.begins(node, *log_end);
                partition.leader_started(by, *high_watermark);
                partition.transactions.cut(partition.committed_log.end);
                // The new leader's high watermark may commit markers again that an unclean election had lost.
                self.note_transactions(now, *id);
            }
            Event::ProduceAnswered { partition, acks: Acks::All, error, isr, .. } => {
                if let Some(place) = self.place(*partition) {
                    self.partitions[place].answers_write(isr.len(), *error);
                }
            }
            Event::IsrProposalForgotten { partition, partition_epoch, from, to } => {
                self.partition_mut(*partition).forgets_proposal(node, *partition_epoch, &to.minus(from));
            }
            Event::IsrAdopted { partition, .. } => self.partition_mut(*partition).adopts_isr(node),
            Event::FollowerStarted { partition, epoch, log_end, .. } => {
                let partition = self.partition_mut(*partition);
                partition.begins(node, *log_end);
                partition.follows(node, *epoch);
            }
            Event::LeaderElected { partition, state, unclean, at, .. } => {
                self.state(now, node, *at, *partition, state, *unclean);
            }
            Event::IsrShrunk { partition, state, at, .. }
            | Event::IsrExpanded { partition, state, at, .. }
            | Event::PartitionChanged { partition, state, at, .. } => {
                self.state(now, node, *at, *partition, state, false);
            }
            Event::TopicCreated { topic, name, at, .. }
                if self.news(now, node, *at) && self.names.created(*topic, name.as_str()) =>
            {
                let (rules, is_internal) = (self.rules_of(*topic), self.is_internal(*topic));
                for partition in self.partitions.iter_mut().filter(|partition| partition.id.topic == *topic) {
                    partition.belongs_to(rules.clone(), is_internal);
                }
            }
            Event::TopicDeleted { topic, at, .. } if self.news(now, node, *at) => {
                self.names.deleted(*topic);
                for partition in self.partitions.iter_mut().filter(|partition| partition.id.topic == *topic) {
                    partition.deleted = true;
                }
            }
            Event::BrokerRegistered { .. }
            | Event::BrokerFenced { .. }
            | Event::BrokerUnfenced { .. }
            | Event::BrokerUnregistered { .. }
            | Event::BrokerLeaving { .. } => self.registration(now, node, event),
            Event::ProducerIdsAllocated { at, .. }
            | Event::QuotaChanged { at, .. }
            | Event::FeatureLevelChanged { at, .. }
            | Event::SettingChanged { at, .. }
            | Event::DirectoryAssigned { at, .. }
            | Event::DirectoriesOnline { at, .. } => {
                self.news(now, node, *at);
            }
            Event::ReplicasMoved { partition, moved, at, .. } if self.news(now, node, *at) => {
                let is_over = moved.adding.is_empty() && moved.removing.is_empty();
                self.partition_mut(*partition).moving = (!is_over).then(|| moved.clone());
            }
            Event::MoveReplaced { partition, .. } => _ = self.partition_mut(*partition),
            Event::LogsLoading { .. }
            | Event::PodUnhealthy { .. }
            | Event::PodKilled { .. }
            | Event::PodBackOff { .. }
            | Event::PodPending {}
            | Event::PodCrashLoop { .. } => {
                self.pods.apply(now, node, event);
                if matches!(event, Event::PodUnhealthy { .. }) {
                    self.calm.end();
                }
            }
            // Rollouts spare only running pods.
            Event::PodSpared { .. } if !self.alive(node) => self.pods.apply(now, node, event),
            Event::PodReady {} if node.role() == NodeRole::Controller => self.pods.came_back(now, node),
            Event::BrokerStateChanged { state } => {
                // For clients, a long start ends only now.
                if matches!(state, BrokerState::Starting | BrokerState::Running)
                    && self.pods.has_setback(node)
                {
                    (self.disturbed, self.pods.returned) = (now, Some(now));
                }
                if *state == BrokerState::Running {
                    self.pods.came_back(now, node);
                }
                if let Some(broker) = self.broker_mut(node) {
                    broker.state = Some(*state);
                }
                // The broker registers while it still recovers its logs.
                if matches!(state, BrokerState::Recovery | BrokerState::Starting) {
                    self.partitions.iter_mut().for_each(|partition| partition.registers(node));
                }
            }
            // A broker that cannot read the note of its shutdown in every directory registers as after a crash.
            Event::LogDirFailed { .. } if self.broker(node).is_some_and(|it| it.epoch.is_none()) => {
                self.counts_as_crashed(node);
            }
            Event::BrokerEpochReceived { epoch } => {
                if let Some(broker) = self.broker_mut(node) {
                    broker.epoch = Some(*epoch);
                }
            }
            Event::MetadataApplied { end, .. } => {
                if let Some(process) = self.process_mut(node) {
                    process.applied = *end;
                }
            }
            Event::ZooKeeperRoleChanged { .. }
            | Event::ZooKeeperFlushed { .. }
            | Event::ZooKeeperApplied { .. }
            | Event::ZooKeeperSessionChanged { .. }
            | Event::ControllerActivated { .. }
            | Event::ControllerResigned { .. }
                if self.setup.has_zookeeper() =>
            {
                if let Some((by, (group, partition, offset))) = self.ensemble.apply(node, event) {
                    self.groups.stored_in_zookeeper(now, by, &group, partition, offset);
                }
            }
            Event::CommitSent { group, partition, offset, .. } if self.setup.is_member_in_zookeeper(node) => {
                let topic = self.names.name(partition.topic).unwrap_or_default();
                self.ensemble.commits(node, topic, (group.clone(), *partition, *offset));
                self.groups.apply(now, node, event);
            }
            Event::ControllerActivated { .. }
            | Event::ControllerResigned { .. }
            | Event::QuorumRoleChanged { .. }
            | Event::QuorumLeaderElected { .. }
            | Event::QuorumHighWatermarkAdvanced { .. }
            | Event::VotersChanged { .. }
            | Event::SnapshotWritten { .. }
            | Event::SnapshotLoaded { .. } => self.quorum.apply(now, node, event),
            Event::Halted { .. } => self.quorum.forget_role(node),
            Event::TransactionsLoaded { .. }
            | Event::TransactionsUnloaded { .. }
            | Event::CoordinatorLoaded { .. }
            | Event::CoordinatorUnloaded { .. }
            | Event::ShareCoordinatorLoaded { .. }
            | Event::ShareCoordinatorUnloaded { .. }
            | Event::GroupStateChanged { .. }
            | Event::MemberReconciled { .. }
            | Event::MemberAdded { .. }
            | Event::OffsetAccepted { .. }
            | Event::OffsetTranslated { .. }
            | Event::OffsetForgotten { .. }
            | Event::OffsetPending { .. }
            | Event::PendingOffsetsEnded { .. }
            | Event::GroupJoined { .. }
            | Event::MembershipLost { .. }
            | Event::PartitionsOwned { .. }
            | Event::Processed { .. }
            | Event::PositionMoved { .. }
            | Event::Delivered { .. }
            | Event::CommitSent { .. }
            | Event::CommitFailed { .. }
            | Event::CommitAcked { .. }
            | Event::MetadataLearned { .. }
            | Event::CommittedAsked { .. }
            | Event::CommittedTold { .. } => self.groups.apply(now, node, event),
            Event::TransactionStateChanged { .. } => self.transactions.apply(now, node, event),
            Event::MarkerAppended { partition, producer, result, first, at, .. } => {
                self.partition_mut(*partition).transactions.marked(*at, *result);
                if first.is_none() {
                    self.groups.nothing_pending(node, *partition, *producer);
                }
            }
            _ => {}
        }
    }

    /// The high watermark of a partition has moved. Most clusters have no transactions.
    fn note_transactions(&mut self, now: Instant, id: TopicPartition) {
        if self.transactions.producers.is_empty() {
            return;
        }
        let Some(partition) = self.index.get(&id).map(|at| &mut self.partitions[*at as usize]) else {
            return;
        };
        partition.transactions.committed(now, &partition.grown, &self.transactions.producers);
        partition.transactions.reached(partition.high_watermark);
    }

    fn state(
        &mut self,
        now: Instant,
        node: NodeId,
        at: Offset,
        id: TopicPartition,
        state: &PartitionState,
        unclean: bool,
    ) {
        if self.news(now, node, at) {
            let serving = state.isr.iter().filter(|node| self.serves(*node)).collect();
            self.partition_mut(id).apply_metadata(now, state, unclean, &serving);
        }
    }

    fn counts_as_crashed(&mut self, broker: NodeId) {
        let replicas = self.partitions.iter_mut().flat_map(|it| &mut it.replicas);
        replicas.filter(|it| it.node == broker).for_each(|it| (it.unclean, it.returned) = (true, true));
    }

    fn registration(&mut self, now: Instant, node: NodeId, event: &Event) {
        let (id, at) = match event {
            Event::BrokerRegistered { broker, at, .. }
            | Event::BrokerFenced { broker, at, .. }
            | Event::BrokerUnfenced { broker, at, .. }
            | Event::BrokerUnregistered { broker, at, .. }
            | Event::BrokerLeaving { broker, at, .. } => (*broker, *at),
            _ => return,
        };
        if !self.news(now, node, at) {
            return;
        }
        // Without the former registration, the controllers cannot tell that a shutdown was clean.
        if matches!(event, Event::BrokerUnregistered { .. }) {
            self.counts_as_crashed(id);
        }
        let Some(broker) = self.broker_mut(id) else { return };
        match event {
            Event::BrokerRegistered { epoch, incarnation, .. } => {
                if broker.lives.len() == LIVES {
                    broker.lives.remove(0);
                }
                broker.lives.push((*epoch, *incarnation));
                (broker.registered, broker.fenced, broker.leaving) = (Some(*epoch), true, false);
                // Only now do the controllers learn of the crash. It counts for replicas that are newer than it, too.
                if std::mem::take(&mut broker.has_crashed) {
                    self.counts_as_crashed(id);
                }
            }
            Event::BrokerFenced { .. } => broker.fenced = true,
            Event::BrokerUnregistered { .. } => (broker.registered, broker.fenced) = (None, true),
            Event::BrokerUnfenced { .. } => (broker.fenced, broker.leaving) = (false, false),
            Event::BrokerLeaving { .. } => broker.leaving = true,
            _ => {}
        }
    }

    /// Processes an event of the simulated world.
    pub fn world(&mut self, now: Instant, event: &WorldEvent) {
        self.calm_before(now, event);
        self.clocks.world(now, &self.setup, event);
        match event {
            WorldEvent::PhaseBegan(phase) => {
                self.stack_ready = self.stack_ready.or((self.phase.0 == Phase::Startup).then_some(now));
                self.phase = (*phase, now);
            }
            WorldEvent::DiskDamaged { .. } => {}
            _ => self.disturbed = now,
        }
        match event {
            WorldEvent::NodeStarted { node } => {
                self.versions.started(*node);
                self.access.refused.remove(node);
                self.shares.stopped(*node);
                // The last step of a process comes after its end.
                self.directories.stopped(*node);
                if let Some(process) = self.process_mut(*node) {
                    let lives = process.lives + 1;
                    *process = Process {
                        alive: true,
                        since: now,
                        lives,
                        ended: process.ended,
                        ..Process::default()
                    };
                }
                if let Some(broker) = self.broker_mut(*node) {
                    (broker.state, broker.epoch) = (None, None);
                }
            }
            WorldEvent::NodeStopped { node, how, lost_disk } => {
                self.stopped(now, *node, *how, *lost_disk);
            }
            WorldEvent::Paused { node } | WorldEvent::Resumed { node } => {
                let paused = matches!(event, WorldEvent::Paused { .. });
                if let Some(process) = self.process_mut(*node) {
                    (process.paused, process.since) = (paused, now);
                    process.silent_since = paused.then_some(now);
                }
            }
            WorldEvent::FaultBegan { id, .. } if self.setup.stops.contains(id) => {}
            WorldEvent::FaultBegan { id, .. } => self.faults.push(id.clone()),
            WorldEvent::FaultEnded { id } => self.faults.retain(|fault| fault != id),
            WorldEvent::DiskDamaged { node, hit: Some((file, _)), done: Some(done) } => {
                if let Dir::Log(id) = file.dir {
                    self.partition_mut(id).file_damaged(now, *node, file.kind, done);
                } else {
                    self.partitions.iter_mut().for_each(|it| it.file_damaged(now, *node, file.kind, done));
                }
            }
            WorldEvent::DiskDamaged { node, .. } => {
                self.ensemble.damaged(*node);
                let logs = self.partitions.iter_mut().chain([&mut self.quorum.log]);
                logs.filter(|log| log.replica(*node).is_some()).for_each(|log| log.deceived(*node));
            }
            WorldEvent::PhaseBegan(_) => {}
        }
    }

    fn stopped(&mut self, now: Instant, node: NodeId, how: Stop, lost_disk: bool) {
        if let Some(process) = self.process_mut(node) {
            (process.alive, process.paused, process.since, process.ended) = (false, false, now, Some(how));
            process.silent_since.get_or_insert(now);
        }
        // A broker without an epoch cannot note it when it shuts down. The controllers then take the end for a crash.
        let (mut is_noted, has_setback) = (true, self.pods.has_setback(node));
        if let Some(broker) = self.broker_mut(node) {
            // Nor can one that is stopped during a long recovery, or before it is unfenced.
            is_noted = broker.epoch.is_some()
                && broker.state != Some(BrokerState::Starting)
                && !(has_setback && broker.state == Some(BrokerState::Recovery));
            (broker.state, broker.epoch) = (None, None);
        }
        // Nor can it note that in a directory that has failed.
        is_noted &= self.directories.of(node).is_none_or(|own| own.failed.is_empty());
        let (unclean, lost_power) =
            (how != Stop::Halted(HaltReason::Shutdown) || !is_noted, how == Stop::PowerLoss);
        if let Some(broker) = self.broker_mut(node) {
            broker.has_crashed |= unclean;
        }
        let end = ProcessEnd { unclean, lost_power, lost_disk };
        for partition in &mut self.partitions {
            partition.stopped(node, end);
        }
        self.quorum.stopped(node, end);
        // The world reports a halt before the events of the step that halts. So the role ends at `Event::Halted`.
        if !matches!(how, Stop::Halted(_)) || node.role() != NodeRole::Controller {
            self.quorum.forget_role(node);
        }
        self.ensemble.stopped(node, lost_disk);
        self.groups.stopped(now, node);
        self.directories.stopped(node);
    }
}

/// The epoch of the controllers' quorum. It has the same type as a partition's leader epoch.
pub type QuorumEpoch = LeaderEpoch;
