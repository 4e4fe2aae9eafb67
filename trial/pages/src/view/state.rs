//! The state of the nodes as series of values: which values does an event change?
//!
//! The page stores with each event which series the event changes, and their new values. So the page finds the state
//! at any moment without replaying the run. The values come from [`Cluster`], on which the checks rely, too.
//!
//! - `transactions`: what the events of transactions change.

mod transactions;

use std::collections::BTreeMap;

use serde_json::{Value, json};
use trial_model::{
    event::{Event, Exchange, PartitionState},
    protocol::ApiKey,
    time::Instant,
    units::{GroupId, LeaderEpoch, NodeId, NodeRole, NodeSet, Offset, TopicPartition},
};
use trial_sim::{
    check::JudgeSetup,
    judge::state::{Cluster, Lookup},
    trace::{
        causes::{EventSource, TraceEntry},
        names::RunNames,
        world_event::WorldEvent,
    },
};

use self::transactions::Transactions;
use super::{lanes::Lanes, text::visible};
use crate::picture::programs::assignment;

/// A value that changes during a run: a fact about a node, a partition or a group, or a combination of these; or about a
/// transactional id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Series {
    fact: &'static str,
    lane: Option<u32>,
    partition: Option<u32>,
    group: Option<u32>,
    transactional_id: Option<u32>,
}

impl Series {
    fn new(fact: &'static str, lane: Option<u32>, partition: Option<u32>, group: Option<u32>) -> Series {
        Series { fact, lane, partition, group, transactional_id: None }
    }

    /// The series for the page. Most have no transactional id, and need no place for it.
    fn describe(&self) -> Value {
        let Series { fact, lane, partition, group, transactional_id } = self;
        match transactional_id {
            Some(id) => json!([fact, lane, partition, group, id]),
            None => json!([fact, lane, partition, group]),
        }
    }
}

/// The facts whose values are texts. The others are numbers.
const TEXTS: [&str; 22] = [
    "process",
    "broker_state",
    "registration",
    "quorum_role",
    "quorum_leader",
    "role",
    "epochs",
    "isr",
    "proposed",
    "leader",
    "committed_isr",
    "elr",
    "group_state",
    "members",
    "coordinator",
    "member",
    "owns",
    "written_by",
    "transaction_phase",
    "transaction_state",
    "transaction_partitions",
    "transaction_coordinator",
];

/// Each value with a number, in the order of first use.
pub struct Numbered<K>(pub Vec<K>, Lookup<K, u32>);

impl<K> Default for Numbered<K> {
    fn default() -> Numbered<K> {
        Numbered(Vec::new(), Lookup::default())
    }
}

impl<K: Clone + Eq + std::hash::Hash> Numbered<K> {
    /// The number of a value. A new value gets the next number.
    pub fn number<Q>(&mut self, value: &Q) -> u32
    where
        K: std::borrow::Borrow<Q>,
        Q: ?Sized + Eq + std::hash::Hash + ToOwned<Owned = K>,
    {
        if let Some(number) = self.1.get(value) {
            return *number;
        }
        let number = self.0.len() as u32;
        self.0.push(value.to_owned());
        self.1.insert(value.to_owned(), number);
        number
    }
}

/// A series and its new value. The value 0 means that nothing is known. Any other value is the number plus one, or the
/// index of the text plus one.
pub type Change = (u32, u64);

/// Follows the state of the nodes through a run.
pub struct States {
    cluster: Cluster,
    names: RunNames,
    lanes: Lanes,
    series: Numbered<Series>,
    /// The current value of each series.
    values: Vec<u64>,
    texts: Numbered<String>,
    /// The partitions that are mentioned.
    pub partitions: Numbered<TopicPartition>,
    groups: Numbered<GroupId>,
    /// Where each leader epoch begins in each log.
    epochs: BTreeMap<(NodeId, TopicPartition), Vec<(LeaderEpoch, Offset)>>,
    transactions: Transactions,
    changes: Vec<Change>,
}

impl States {
    /// The state before the first event.
    pub fn new(setup: &JudgeSetup, names: RunNames, lanes: Lanes) -> States {
        States {
            cluster: Cluster::new(setup),
            names,
            lanes,
            series: Numbered::default(),
            values: Vec::new(),
            texts: Numbered::default(),
            partitions: Numbered::default(),
            groups: Numbered::default(),
            epochs: BTreeMap::new(),
            transactions: Transactions::default(),
            changes: Vec::new(),
        }
    }

    /// The series, the texts and what the series are about, for the page.
    pub fn describe(&self) -> Value {
        let series = self.series.0.iter().map(Series::describe);
        let partitions = self.partitions.0.iter().map(|id| {
            let name = self.names.partition_name(*id);
            json!({ "name": visible(&name), "internal": id.is_metadata() || name.starts_with("__") })
        });
        let groups = self.groups.0.iter().map(|group| visible(&group.to_string()).into_owned());
        let ids = self.transactions.ids.0.iter().map(|id| visible(&id.to_string()).into_owned());
        json!({
            "series": series.collect::<Vec<_>>(),
            "partitions": partitions.collect::<Vec<_>>(),
            "groups": groups.collect::<Vec<_>>(),
            "transactional_ids": ids.collect::<Vec<_>>(),
            "texts": self.texts.0,
            "textual": TEXTS,
        })
    }

    /// All values that are known now.
    pub fn known(&self) -> Vec<Change> {
        let values = self.values.iter().enumerate();
        values.filter(|(_, value)| **value > 0).map(|(series, value)| (series as u32, *value)).collect()
    }

    /// Learns the names in an event. Only needed if the names of the run were not known from the start.
    pub fn learn(&mut self, entry: &TraceEntry) {
        if let Some((_, event)) = entry.event() {
            self.names.learn(event);
        }
    }

    /// Takes in an event. Returns the number of the partition that it is about, and what it changes.
    pub fn entry(&mut self, entry: &TraceEntry) -> (Option<u32>, &[Change]) {
        match &entry.what {
            EventSource::Stated { node, event, .. } => {
                let partition = event.partition().map(|partition| self.partitions.number(&partition));
                (partition, self.event(entry.at, *node, event))
            }
            EventSource::Done(event) => (None, self.world(entry.at, event)),
        }
    }

    /// Takes in an event of a node. Returns what it changes.
    pub fn event(&mut self, at: Instant, node: NodeId, event: &Event) -> &[Change] {
        self.changes.clear();
        self.cluster.apply(at, node, event);
        match event {
            Event::Appended { partition, base, epoch, .. } => {
                let epochs = self.epochs.entry((node, *partition)).or_default();
                while epochs.last().is_some_and(|(_, start)| start >= base) {
                    epochs.pop();
                }
                if epochs.last().is_none_or(|(last, _)| last != epoch) {
                    epochs.push((*epoch, *base));
                    self.epochs_changed(node, *partition);
                }
                self.replica(node, *partition);
            }
            Event::Truncated { partition, to: end, .. } | Event::Recovered { partition, end, .. } => {
                self.cut(node, *partition, *end);
                self.replica(node, *partition);
            }
            Event::Written { partition, .. }
            | Event::Flushed { partition, .. }
            | Event::LogStartMoved { partition, .. }
            | Event::HighWatermarkAdopted { partition, .. }
            | Event::HighWatermarkRestored { partition, .. } => self.replica(node, *partition),
            Event::HighWatermarkAdvanced { partition, .. } => {
                self.replica(node, *partition);
                let committed = self.cluster.partition(*partition).map(|it| it.high_watermark.0);
                self.number("committed_to", None, Some(*partition), None, committed);
            }
            Event::LeaderStarted { partition, isr, high_watermark, .. } => {
                self.replica(node, *partition);
                self.number("hw", Some(node), Some(*partition), None, Some(high_watermark.0));
                self.leader_isr(node, *partition, Some(isr));
            }
            Event::IsrAdopted { partition, isr, .. } => self.leader_isr(node, *partition, Some(isr)),
            Event::IsrProposed { partition, to, .. } => {
                self.text("proposed", Some(node), Some(*partition), Some(&to.to_string()));
            }
            Event::IsrProposalFailed { partition, .. } | Event::IsrProposalForgotten { partition, .. } => {
                self.text("proposed", Some(node), Some(*partition), None);
            }
            Event::FollowerStarted { partition, .. } | Event::ReplicaStopped { partition, .. } => {
                if matches!(event, Event::ReplicaStopped { deleted: true, .. }) {
                    self.cut(node, *partition, Offset::ZERO);
                }
                self.replica(node, *partition);
                self.leader_isr(node, *partition, None);
            }
            Event::LeaderElected { partition, state, .. }
            | Event::IsrShrunk { partition, state, .. }
            | Event::IsrExpanded { partition, state, .. }
            | Event::PartitionChanged { partition, state, .. } => self.metadata(node, *partition, state),
            Event::BrokerStateChanged { state } => {
                self.text("broker_state", Some(node), None, Some(&state.to_string()));
            }
            Event::BrokerRegistered { broker, .. }
            | Event::BrokerFenced { broker, .. }
            | Event::BrokerUnfenced { broker, .. }
            | Event::BrokerLeaving { broker, .. } => self.registration(*broker),
            Event::ZooKeeperRoleChanged { role, epoch, leader } => {
                let role = ["looking", "follower", "leader"][*role as usize];
                self.vote(node, Some(role), *epoch, *leader);
            }
            Event::ControllerActivated { epoch, .. } if node.role() == NodeRole::Broker => {
                self.vote(node, Some("active"), epoch.0, None)
            }
            Event::ControllerResigned { epoch } if node.role() == NodeRole::Broker => {
                self.vote(node, None, epoch.0, None);
                for partition in self.cluster.partitions.iter().map(|it| it.id).collect::<Vec<_>>() {
                    self.text("committed_isr", Some(node), Some(partition), None);
                }
            }
            Event::QuorumRoleChanged { .. }
            | Event::ControllerActivated { .. }
            | Event::ControllerResigned { .. }
            | Event::QuorumHighWatermarkAdvanced { .. } => self.voter(node),
            Event::Delivered { partition, offset, .. } => {
                self.number("position", Some(node), Some(*partition), None, Some(offset.0 + 1));
            }
            Event::PositionMoved { partition, to, .. } => {
                self.number("position", Some(node), Some(*partition), None, Some(to.0));
            }
            Event::OffsetAccepted { group, partition, offset, .. } => {
                self.number("committed", None, Some(*partition), Some(group), Some(offset.0));
            }
            Event::OffsetForgotten { group, partition, .. } => {
                self.number("committed", None, Some(*partition), Some(group), None);
            }
            Event::GroupStateChanged { group, .. }
            | Event::MemberAdded { group, .. }
            | Event::MemberRemoved { group, .. }
            | Event::MemberReconciled { group, .. } => self.group(group),
            Event::GroupJoined { .. } | Event::MembershipLost { .. } | Event::PartitionsOwned { .. } => {
                self.member(node);
            }
            Event::ProgramRequest { request: message } | Event::ProgramResponse { response: message } => {
                self.program(node, event, message);
            }
            Event::ProgramStarted {} => self.process(node, "up"),
            Event::ProgramEnded { .. } => {
                self.process(node, "down");
                self.stopped(node, false);
            }
            _ => {}
        }
        self.transactional(node, event);
        &self.changes
    }

    /// Takes in an event from outside. Returns what it changes.
    pub fn world(&mut self, at: Instant, event: &WorldEvent) -> &[Change] {
        self.changes.clear();
        self.cluster.world(at, event);
        match event {
            WorldEvent::NodeStarted { node } | WorldEvent::Resumed { node } => self.process(*node, "up"),
            WorldEvent::Paused { node } => self.process(*node, "paused"),
            WorldEvent::NodeStopped { node, lost_disk, .. } => {
                self.process(*node, "down");
                self.stopped(*node, *lost_disk);
            }
            _ => {}
        }
        &self.changes
    }

    fn process(&mut self, node: NodeId, state: &str) {
        self.text("process", Some(node), None, Some(state));
    }

    /// Clears the values of a node whose process has ended, except its logs on disk, its registration and `process`.
    fn stopped(&mut self, node: NodeId, lost_disk: bool) {
        const KEPT: [&str; 7] = ["process", "registration", "start", "end", "written", "flushed", "epochs"];
        let lane = self.lanes.of(node);
        let logs: Vec<TopicPartition> =
            self.epochs.keys().filter(|(of, _)| *of == node).map(|(_, partition)| *partition).collect();
        for partition in logs {
            if lost_disk {
                self.cut(node, partition, Offset::ZERO);
            }
            self.replica(node, partition);
        }
        for at in 0..self.series.0.len() {
            let series = self.series.0[at];
            if series.lane == Some(lane) && !KEPT.contains(&series.fact) {
                self.set(series, 0);
            }
        }
        self.coordinators();
    }

    fn set(&mut self, series: Series, value: u64) {
        let number = self.series.number(&series);
        if self.values.len() <= number as usize {
            self.values.resize(number as usize + 1, 0);
        }
        let before = &mut self.values[number as usize];
        if *before != value {
            *before = value;
            self.changes.push((number, value));
        }
    }

    fn number(
        &mut self,
        fact: &'static str,
        node: Option<NodeId>,
        partition: Option<TopicPartition>,
        group: Option<&GroupId>,
        value: Option<u64>,
    ) {
        let lane = node.map(|node| self.lanes.of(node));
        let partition = partition.map(|partition| self.partitions.number(&partition));
        let group = group.map(|group| self.groups.number(group));
        self.set(Series::new(fact, lane, partition, group), value.map_or(0, |value| value + 1));
    }

    fn text(
        &mut self,
        fact: &'static str,
        node: Option<NodeId>,
        partition: Option<TopicPartition>,
        value: Option<&str>,
    ) {
        let value = value.map(|value| u64::from(self.texts.number(&*visible(value))));
        self.number(fact, node, partition, None, value);
    }

    fn text_of_group(&mut self, fact: &'static str, group: &GroupId, value: &str) {
        let value = u64::from(self.texts.number(value));
        self.number(fact, None, None, Some(group), Some(value));
    }

    fn cut(&mut self, node: NodeId, partition: TopicPartition, end: Offset) {
        let epochs = self.epochs.entry((node, partition)).or_default();
        let before = epochs.len();
        epochs.retain(|(_, start)| *start < end);
        if epochs.len() != before {
            self.epochs_changed(node, partition);
        }
    }

    /// Writes where the leader epochs begin: `0:0 4:1226`.
    fn epochs_changed(&mut self, node: NodeId, partition: TopicPartition) {
        let epochs = self.epochs.get(&(node, partition)).into_iter().flatten();
        let text: Vec<String> = epochs.map(|(epoch, start)| format!("{epoch}:{start}")).collect();
        self.text("epochs", Some(node), Some(partition), Some(&text.join(" ")));
    }

    fn replica(&mut self, node: NodeId, partition: TopicPartition) {
        use trial_model::event::ReplicaRole;
        let Some(replica) = self.cluster.replica(node, partition) else { return };
        let numbers = [
            ("start", Some(replica.start.0)),
            ("end", Some(replica.end.0)),
            ("written", Some(replica.written.0.min(replica.end.0))),
            ("flushed", Some(replica.flushed.0.min(replica.end.0))),
            ("epoch", replica.role.map(|_| u64::from(replica.epoch.0))),
        ];
        let role = replica.role.map(|role| match role {
            ReplicaRole::Leader => "leader",
            ReplicaRole::Follower => "follower",
        });
        let high_watermark = replica.high_watermark.map(|offset| offset.0);
        // A new leader reports its first high watermark in `LeaderStarted`. That value stays until the mirror has a
        // later one.
        let forget = role.is_none();
        for (fact, value) in numbers {
            self.number(fact, Some(node), Some(partition), None, value);
        }
        if high_watermark.is_some() || forget {
            self.number("hw", Some(node), Some(partition), None, high_watermark);
        }
        self.text("role", Some(node), Some(partition), role);
    }

    /// Sets the ISR that a leader works with, and clears the leader's proposal.
    fn leader_isr(&mut self, node: NodeId, partition: TopicPartition, isr: Option<&NodeSet>) {
        let isr = isr.map(ToString::to_string);
        self.text("isr", Some(node), Some(partition), isr.as_deref());
        self.text("proposed", Some(node), Some(partition), None);
    }

    fn metadata(&mut self, node: NodeId, partition: TopicPartition, state: &PartitionState) {
        let leader = state.leader.map_or("none".into(), |leader| self.names.node_name(leader));
        self.text("leader", Some(node), Some(partition), Some(&leader));
        let epoch = u64::from(state.leader_epoch.0);
        self.number("leader_epoch", Some(node), Some(partition), None, Some(epoch));
        self.text("committed_isr", Some(node), Some(partition), Some(&state.isr.to_string()));
        let replicas = state.replicas.len() as u64;
        self.number("replicas", Some(node), Some(partition), None, Some(replicas));
        self.text("elr", Some(node), Some(partition), Some(&state.elr.to_string()));
    }

    fn registration(&mut self, broker: NodeId) {
        let Some(known) = self.cluster.broker(broker) else { return };
        let state = match (known.fenced, known.leaving) {
            (true, _) => "fenced",
            (_, true) => "leaving",
            _ => "unfenced",
        };
        self.text("registration", Some(broker), None, Some(state));
    }

    fn voter(&mut self, node: NodeId) {
        if node.role() == NodeRole::Controller
            && let Some(voter) = self.cluster.quorum.voter(node)
        {
            let role = if voter.active.is_some() { "active".into() } else { voter.role.to_string() };
            self.vote(node, Some(&role), voter.epoch.0, voter.leader);
        }
        self.replica(node, TopicPartition::METADATA);
    }

    /// The role of a controller, of a server of ZooKeeper, or of the broker that is the controller.
    fn vote(&mut self, node: NodeId, role: Option<&str>, epoch: u32, leader: Option<NodeId>) {
        let leader = leader.map(|leader| self.names.node_name(leader));
        self.text("quorum_role", Some(node), None, role);
        self.number("quorum_epoch", Some(node), None, None, Some(epoch.into()));
        self.text("quorum_leader", Some(node), None, leader.as_deref());
    }

    fn group(&mut self, id: &GroupId) {
        let Some(group) = self.cluster.groups.group(id) else { return };
        let (state, generation) = (group.state.to_string(), u64::try_from(group.generation).ok());
        let coordinator = self.names.node_name(group.coordinator.2);
        let members = group.members.iter().map(|member| {
            let client = group.nodes.iter().find(|(known, _)| known == member);
            let client = client.map_or(String::new(), |(_, node)| self.names.node_name(*node));
            format!("{}\t{}", visible(&client), visible(&member.to_string()))
        });
        let members = members.collect::<Vec<_>>().join("\n");
        self.text_of_group("group_state", id, &state);
        self.number("generation", None, None, Some(id), generation);
        self.text_of_group("coordinator", id, &visible(&coordinator));
        self.text_of_group("members", id, &members);
    }

    /// What a consumer knows of its membership: `GROUP GENERATION` by number, and the numbers of its partitions.
    fn member(&mut self, node: NodeId) {
        let owner = self.cluster.groups.owner(node).cloned();
        let member = owner.as_ref().map(|it| format!("{} {}", self.groups.number(&it.group), it.generation));
        let owns = owner.map(|owner| {
            let numbers = owner.partitions.iter().map(|id| self.partitions.number(id).to_string());
            numbers.collect::<Vec<_>>().join(" ")
        });
        self.text("member", Some(node), None, member.as_deref());
        self.text("owns", Some(node), None, owns.as_deref());
    }

    /// The same for a program, from its messages. The members of a share group own nothing.
    fn program(&mut self, node: NodeId, event: &Event, message: &Exchange) {
        if let (ApiKey::SyncGroup | ApiKey::ConsumerGroupHeartbeat, Some(group), Some(generation @ 1..)) =
            (message.api, &message.fields.group, message.fields.generation)
        {
            let member = format!("{} {generation}", self.groups.number(group));
            self.text("member", Some(node), None, Some(&member));
        }
        if let Some((_, owned)) = assignment(event).filter(|_| message.api != ApiKey::ShareGroupHeartbeat) {
            let ids = owned.filter_map(|it| self.names.partition_named(&it.to_string()));
            let numbers: Vec<String> = ids.map(|id| self.partitions.number(&id).to_string()).collect();
            self.text("owns", Some(node), None, Some(&numbers.join(" ")));
        }
    }
}
