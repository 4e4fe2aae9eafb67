//! What happens to processes, controllers, groups and transactions, whichever partition the picture shows.

use std::collections::BTreeMap;

use serde::Serialize;
use trial_model::{
    event::{Event, GroupState},
    printable::printable,
    protocol::{ApiKey, transactions::TransactionResult},
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_sim::{
    trace::{
        causes::EventSource,
        names::RunNames,
        world_event::{Stop, WorldEvent},
    },
    world::director::workload::BuiltInClients,
};

use super::{
    FilmedRun,
    excerpt::Excerpt,
    flights::messages,
    rows::{Rows, number, took},
};

/// The film has one sign of life of a broker in this time, in nanoseconds.
const HEARD_EVERY: u64 = 150_000_000;
/// At most this many rows are about signs of life, and as many about groups and transactions.
const MOST_ROWS: usize = 4_000;

#[derive(Clone, Debug, Serialize)]
pub struct FilmNode {
    name: String,
    /// `broker`, `controller`, `zookeeper` or `client`.
    role: &'static str,
}

#[derive(Clone, Debug, Serialize)]
pub struct FilmFault {
    at: u64,
    ended: Option<u64>,
    what: String,
    /// The groups of nodes that a cut parts.
    sides: Vec<Vec<i64>>,
}

/// Gives each node a small number.
#[derive(Default)]
pub struct NodeNumbers {
    numbers: BTreeMap<NodeId, i64>,
    nodes: Vec<NodeId>,
}

impl NodeNumbers {
    pub fn of(&mut self, node: NodeId) -> i64 {
        *self.numbers.entry(node).or_insert_with(|| {
            self.nodes.push(node);
            number(self.nodes.len() - 1)
        })
    }

    pub fn described(&self, names: &RunNames) -> Vec<FilmNode> {
        let describe = |node: &NodeId| FilmNode {
            name: printable(&names.node_name(*node)).into_owned(),
            role: match node.role() {
                NodeRole::Broker => "broker",
                NodeRole::Controller if node.is_zookeeper() => "zookeeper",
                NodeRole::Controller => "controller",
                NodeRole::Client => "client",
            },
        };
        self.nodes.iter().map(describe).collect()
    }
}

pub fn faults(run: &FilmedRun<'_>, nodes: &mut NodeNumbers) -> Vec<FilmFault> {
    let hit = run.faults.iter().filter(|fault| fault.hit);
    hit.map(|fault| {
        let sides = fault.sides.iter().map(|side| {
            side.iter().filter(|node| !BuiltInClients::include(*node)).map(|node| nodes.of(node)).collect()
        });
        FilmFault {
            at: fault.at.0 / 1_000,
            ended: fault.ended.map(|at| at.0 / 1_000),
            what: printable(&fault.what).into_owned(),
            sides: sides.collect(),
        }
    })
    .collect()
}

/// The rows, and the names that they use.
pub fn follow(run: &FilmedRun<'_>, excerpt: &Excerpt, nodes: &mut NodeNumbers) -> (Rows, Vec<String>) {
    let mut it =
        Follower { rows: Rows::default(), names: Vec::new(), nodes, run_names: run.names, details: 0 };
    for (nth, entry) in run.record.entries[..run.range.end].iter().enumerate() {
        match &entry.what {
            EventSource::Done(event) => it.process(entry.at, event),
            EventSource::Stated { node, event, .. } if nth >= run.range.start => {
                it.controller(entry.at, *node, event);
                if entry.at <= excerpt.to && it.details < MOST_ROWS {
                    let before = it.rows.0.len();
                    it.group(entry.at, *node, event);
                    if excerpt.has(entry.at) {
                        it.transaction(entry.at, *node, event);
                    }
                    it.details += it.rows.0.len() - before;
                }
            }
            EventSource::Stated { .. } => {}
        }
    }
    it.signs_of_life(run, excerpt);
    (it.rows, it.names)
}

struct Follower<'a> {
    rows: Rows,
    names: Vec<String>,
    nodes: &'a mut NodeNumbers,
    run_names: &'a RunNames,
    /// The number of rows about groups and transactions.
    details: usize,
}

impl Follower<'_> {
    fn row(&mut self, at: Instant, kind: char, node: NodeId, numbers: impl IntoIterator<Item = i64>) {
        if !BuiltInClients::include(node) {
            self.rows.add(at, kind, [self.nodes.of(node)].into_iter().chain(numbers));
        }
    }

    fn name(&mut self, name: &str) -> i64 {
        let name = printable(name);
        number(self.names.iter().position(|known| *known == name).unwrap_or_else(|| {
            self.names.push(name.into_owned());
            self.names.len() - 1
        }))
    }

    fn process(&mut self, at: Instant, event: &WorldEvent) {
        match event {
            WorldEvent::NodeStarted { node } => self.row(at, 'u', *node, []),
            WorldEvent::Resumed { node } => self.row(at, 'c', *node, []),
            WorldEvent::Paused { node } => self.row(at, 'p', *node, []),
            WorldEvent::NodeStopped { node, how, lost_disk } => {
                let how = match how {
                    _ if *lost_disk => 3,
                    Stop::Crash => 0,
                    Stop::PowerLoss => 1,
                    Stop::Halted(_) => 2,
                };
                self.row(at, 'd', *node, [how]);
            }
            _ => {}
        }
    }

    fn controller(&mut self, at: Instant, node: NodeId, event: &Event) {
        use trial_model::event::ZooKeeperRole::Leading;
        match event {
            Event::ControllerActivated { .. } => self.row(at, 'A', node, []),
            Event::ControllerResigned { .. } => self.row(at, 'R', node, []),
            Event::ZooKeeperRoleChanged { role, .. } => {
                self.row(at, 'Z', node, [i64::from(*role == Leading)])
            }
            Event::BrokerFenced { broker, active: true, .. } => self.row(at, 'F', *broker, []),
            Event::BrokerUnfenced { broker, active: true, .. } => self.row(at, 'U', *broker, []),
            _ => {}
        }
    }

    fn group(&mut self, at: Instant, node: NodeId, event: &Event) {
        match event {
            Event::RebalanceStarted { group, .. } => {
                let group = self.name(group.as_str());
                self.row(at, 'G', node, [group, 1]);
            }
            Event::GroupStateChanged { group, state: GroupState::Stable | GroupState::Empty, .. } => {
                let group = self.name(group.as_str());
                self.row(at, 'G', node, [group, 0]);
            }
            Event::PartitionsOwned { group, partitions, .. } => {
                let mut owned = partitions.clone();
                owned.sort();
                let mut numbers = vec![self.name(group.as_str())];
                numbers.extend(owned.iter().map(|id| self.name(&self.run_names.partition_name(*id))));
                self.row(at, 'O', node, numbers);
            }
            _ => {}
        }
    }

    fn transaction(&mut self, at: Instant, node: NodeId, event: &Event) {
        let aborts = |result: &TransactionResult| i64::from(*result == TransactionResult::Abort);
        let (nth, state) = match event {
            Event::TransactionOpened { nth, .. } => (nth, 0),
            Event::TransactionEnding { nth, result, .. } => (nth, 1 + aborts(result)),
            Event::TransactionEnded { nth, result, .. } => (nth, 3 + aborts(result)),
            Event::TransactionFailed { nth, .. } => (nth, 5),
            _ => return,
        };
        self.row(at, 'T', node, [number(*nth), state]);
    }

    /// Heartbeats, and requests to ZooKeeper, which keep a session alive.
    fn signs_of_life(&mut self, run: &FilmedRun<'_>, excerpt: &Excerpt) {
        let mut last: BTreeMap<NodeId, Instant> = BTreeMap::new();
        let mut heard = Vec::new();
        for message in messages(run.record, excerpt, &[ApiKey::BrokerHeartbeat, ApiKey::ZooKeeper]) {
            let Some(arrived) = message.arrived.filter(|_| message.from.role() == NodeRole::Broker) else {
                continue;
            };
            if last.get(&message.from).is_none_or(|last| arrived.0 >= last.0 + HEARD_EVERY) {
                last.insert(message.from, arrived);
                heard.push((arrived, message.from, message.to, took(message.sent, arrived)));
            }
        }
        // With a part of them, the picture would show silence where there was none.
        if heard.len() <= MOST_ROWS {
            for (at, broker, to, took) in heard {
                let to = self.nodes.of(to);
                self.row(at, 'h', broker, [to, took]);
            }
        }
    }
}
