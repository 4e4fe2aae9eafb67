//! The state of every node at one moment of a run, according to its own events.
//!
//! Processes and logs are read from [`Cluster`]. Each of the other facts is what the node has last said about it.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::{Event, ReplicaRole},
    time::Instant,
    units::{NodeId, Offset, ProducerId, TopicPartition},
};
use trial_sim::{
    check::JudgeSetup,
    judge::state::{Cluster, Life, Process, Replica},
    trace::{names::RunNames, world_event::WorldEvent},
};

use crate::explain::{CausalTrace, EventSource};

/// A moment of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Moment {
    /// After everything that happened up to this time.
    Time(Instant),
    /// After the event of this number.
    Event(usize),
}

/// `3.066s`, `66ms`: a time. `#21338`: an event by its number in the trace.
impl std::str::FromStr for Moment {
    type Err = String;
    fn from_str(text: &str) -> Result<Moment, String> {
        match text.strip_prefix('#') {
            Some(number) => number
                .replace(',', "")
                .parse()
                .map(Moment::Event)
                .map_err(|_| format!("`{text}` is no event: write #21338")),
            None => text
                .parse::<crate::scenario::values::Span>()
                .map(|span| Moment::Time(Instant(span.nanos())))
                .map_err(|why| format!("{why}; an event is written #21338")),
        }
    }
}

impl Moment {
    /// The number of events in a record up to this moment.
    pub fn entries(self, record: &CausalTrace) -> usize {
        match self {
            Moment::Time(at) => record.entries.partition_point(|entry| entry.at <= at),
            Moment::Event(number) => number.saturating_add(1).min(record.entries.len()),
        }
    }
}

/// Identifies a fact: the node that reported it, the partition if it is about one, and the name of the fact.
pub type Key = (NodeId, Option<TopicPartition>, &'static str);

/// All facts that nodes have reported about themselves and that still hold.
pub struct State {
    /// The cluster at that moment.
    pub cluster: Cluster,
    /// The facts in the memory of processes.
    facts: BTreeMap<Key, String>,
    /// The offsets that nodes have reported of the logs on their disks.
    logs: BTreeSet<(NodeId, TopicPartition, LogOffset)>,
    producers: BTreeMap<(NodeId, TopicPartition), BTreeMap<ProducerId, String>>,
}

/// An offset of a replica's log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum LogOffset {
    Start,
    End,
    Written,
    Flushed,
}

impl LogOffset {
    fn name(self) -> &'static str {
        match self {
            LogOffset::Start => "log start",
            LogOffset::End => "log end",
            LogOffset::Written => "written",
            LogOffset::Flushed => "flushed",
        }
    }

    fn of(self, replica: &Replica) -> Offset {
        match self {
            LogOffset::Start => replica.start,
            LogOffset::End => replica.end,
            LogOffset::Written => replica.written,
            LogOffset::Flushed => replica.flushed,
        }
    }
}

impl State {
    /// The state at a moment of a record.
    pub fn at(record: &CausalTrace, names: &RunNames, setup: &JudgeSetup, moment: Moment) -> State {
        let (facts, logs, producers) = Default::default();
        let mut state = State { cluster: Cluster::new(setup), facts, logs, producers };
        for entry in &record.entries[..moment.entries(record)] {
            match &entry.what {
                EventSource::Done(event) => {
                    state.cluster.world(entry.at, event);
                    state.world(event);
                }
                EventSource::Stated { node, event, .. } => {
                    state.cluster.apply(entry.at, *node, event);
                    state.stated(names, *node, event);
                }
            }
        }
        state
    }

    /// The nodes that have a log of a partition.
    pub fn replicas(&self, partition: TopicPartition) -> impl Iterator<Item = NodeId> {
        let logs =
            self.logs.iter().filter(move |(_, id, offset)| (*id, *offset) == (partition, LogOffset::End));
        logs.map(|(node, ..)| *node)
    }

    /// The facts, in order: by node, then partition, then fact.
    pub fn facts(&self) -> BTreeMap<Key, String> {
        let mut facts = self.facts.clone();
        for &(node, partition, offset) in &self.logs {
            if let Some(replica) = self.cluster.replica(node, partition) {
                facts.insert((node, Some(partition), offset.name()), offset.of(replica).to_string());
            }
        }
        for ((node, partition), producers) in &self.producers {
            let all: Vec<String> = producers.iter().map(|(id, last)| format!("{id}: {last}")).collect();
            if !all.is_empty() {
                facts.insert((*node, Some(*partition), "producers"), all.join(", "));
            }
        }
        facts
    }

    fn set(&mut self, node: NodeId, partition: Option<TopicPartition>, what: &'static str, value: String) {
        self.facts.insert((node, partition, what), value);
    }

    /// From now on, this offset of a log is among the facts.
    fn show(&mut self, node: NodeId, partition: TopicPartition, offset: LogOffset) {
        self.logs.insert((node, partition, offset));
    }

    fn drop(&mut self, node: NodeId, partition: Option<TopicPartition>, what: &'static str) {
        self.facts.remove(&(node, partition, what));
    }

    fn world(&mut self, event: &WorldEvent) {
        let node = match *event {
            WorldEvent::NodeStarted { node } | WorldEvent::Paused { node } | WorldEvent::Resumed { node } => {
                node
            }
            WorldEvent::NodeStopped { node, lost_disk, .. } => {
                self.facts.retain(|(of, ..), _| *of != node);
                self.producers.retain(|(of, _), _| *of != node);
                self.logs.retain(|(of, ..)| *of != node || !lost_disk);
                node
            }
            _ => return,
        };
        let process = match self.cluster.process(node).and_then(Process::life) {
            Some(Life::Runs) => "up",
            Some(Life::Paused) => "stands still",
            Some(Life::Down(_)) | None => "down",
        };
        self.set(node, None, "process", process.into());
    }

    fn stated(&mut self, names: &RunNames, node: NodeId, event: &Event) {
        let name = |node: &Option<NodeId>| node.map_or("nobody".into(), |node| names.node_name(node));
        match event {
            Event::LeaderStarted { partition, epoch, high_watermark, isr, .. } => {
                let id = Some(*partition);
                self.set(node, id, "role", format!("leader, epoch {epoch}"));
                self.show(node, *partition, LogOffset::End);
                self.set(node, id, "high watermark", high_watermark.to_string());
                self.set(node, id, "in-sync set", isr.to_string());
                self.drop(node, id, "ISR proposed");
            }
            Event::FollowerStarted { partition, epoch, leader, .. } => {
                let id = Some(*partition);
                self.set(node, id, "role", format!("follower of {}, epoch {epoch}", name(leader)));
                self.show(node, *partition, LogOffset::End);
                self.drop(node, id, "in-sync set");
                self.drop(node, id, "ISR proposed");
            }
            Event::ReplicaStopped { partition, deleted } => {
                self.facts.retain(|(of, id, _), _| (*of, *id) != (node, Some(*partition)));
                self.logs.retain(|(of, id, _)| (*of, *id) != (node, *partition) || !deleted);
            }
            Event::Appended { partition, role, producer, .. } => {
                self.show(node, *partition, LogOffset::End);
                if let (Some(stamp), ReplicaRole::Leader | ReplicaRole::Follower) = (producer, role) {
                    let last = format!("epoch {} sequence {}", stamp.epoch, stamp.base_sequence);
                    self.producers.entry((node, *partition)).or_default().insert(stamp.id, last);
                }
            }
            Event::Written { partition, .. } => self.show(node, *partition, LogOffset::Written),
            Event::Flushed { partition, .. } => self.show(node, *partition, LogOffset::Flushed),
            Event::Truncated { partition, .. } => self.show(node, *partition, LogOffset::End),
            Event::Recovered { partition, .. } => {
                self.show(node, *partition, LogOffset::Start);
                self.show(node, *partition, LogOffset::End);
            }
            Event::LogStartMoved { partition, .. } => self.show(node, *partition, LogOffset::Start),
            Event::HighWatermarkAdvanced { partition, to, .. }
            | Event::HighWatermarkAdopted { partition, to, .. }
            | Event::HighWatermarkRestored { partition, to } => {
                self.set(node, Some(*partition), "high watermark", to.to_string());
            }
            Event::IsrProposed { partition, from, to, .. } => {
                self.set(node, Some(*partition), "ISR proposed", format!("{from} → {to}"));
            }
            Event::IsrAdopted { partition, isr, .. } => {
                self.set(node, Some(*partition), "in-sync set", isr.to_string());
                self.drop(node, Some(*partition), "ISR proposed");
            }
            Event::IsrProposalFailed { partition, .. } | Event::IsrProposalForgotten { partition, .. } => {
                self.drop(node, Some(*partition), "ISR proposed")
            }
            Event::BrokerStateChanged { state } => self.set(node, None, "broker state", state.to_string()),
            Event::BrokerEpochReceived { epoch } => self.set(node, None, "broker epoch", epoch.to_string()),
            Event::MetadataApplied { end, .. } => {
                self.set(node, None, "metadata applied", format!("to {end}"));
            }
            Event::ControllerActivated { epoch, .. } => {
                self.set(node, None, "controller", format!("active, epoch {epoch}"));
            }
            Event::ZooKeeperRoleChanged { role, epoch, .. } => {
                self.set(node, None, "ZooKeeper role", format!("{role}, epoch {epoch}"))
            }
            Event::ZooKeeperFlushed { last, .. } => self.set(node, None, "zxid flushed", last.to_string()),
            Event::ZooKeeperApplied { transaction } => {
                self.set(node, None, "zxid applied", transaction.call.zxid.to_string())
            }
            Event::ZooKeeperSessionChanged { .. } => {
                self.set(node, None, "ZooKeeper session", event.show(names).to_string())
            }
            Event::ControllerResigned { .. } => self.drop(node, None, "controller"),
            Event::LeaderElected { partition, state, .. }
            | Event::IsrShrunk { partition, state, .. }
            | Event::IsrExpanded { partition, state, .. }
            | Event::PartitionChanged { partition, state, .. } => {
                let told = format!(
                    "leader {} epoch {}, isr {}, elr {}",
                    name(&state.leader),
                    state.leader_epoch,
                    state.isr,
                    state.elr
                );
                self.set(node, Some(*partition), "committed state", told);
            }
            Event::QuorumRoleChanged { role, epoch, leader } => {
                self.set(
                    node,
                    None,
                    "quorum role",
                    format!("{role}, epoch {epoch}, leader {}", name(leader)),
                );
            }
            Event::QuorumVoted { epoch, candidate } => {
                let whom = names.node_name(*candidate);
                self.set(node, None, "quorum vote", format!("for {whom} in epoch {epoch}"));
            }
            Event::QuorumHighWatermarkAdvanced { to, .. } => {
                self.set(node, None, "quorum high watermark", to.to_string());
            }
            Event::SnapshotWritten { end, .. } | Event::SnapshotLoaded { end, .. } => {
                self.set(node, None, "metadata snapshot", format!("@{end}"));
            }
            Event::ProducerEpochRaised { id, epoch } => {
                self.set(node, None, "producer identity", format!("{id}, epoch {epoch}"));
            }
            Event::MetadataLearned { partition, leader, epoch } => {
                self.set(node, Some(*partition), "leader known", format!("{}, epoch {epoch}", name(leader)));
            }
            Event::Delivered { partition, offset, .. } => {
                self.set(node, Some(*partition), "position", offset.next().to_string());
            }
            Event::PositionMoved { partition, to, .. } => {
                self.set(node, Some(*partition), "position", to.to_string());
            }
            Event::RecordAcked { partition, offset: Some(offset), .. } => {
                self.set(node, Some(*partition), "last acknowledged", format!("@{offset}"));
            }
            Event::Halted { why } => self.set(node, None, "process", format!("halts: {why}")),
            _ => {}
        }
    }
}

/// A fact's name with its partition: `in-sync set of orders-0`.
pub fn title((_, partition, what): &Key, names: &RunNames) -> String {
    match partition {
        Some(id) if id.is_metadata() => format!("{what} of the metadata log"),
        Some(id) => format!("{what} of {}", names.partition_name(*id)),
        None => (*what).into(),
    }
}
