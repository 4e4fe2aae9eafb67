//! Chooses the events that `trial run` and `trial trace show` print: by node, topic, group, kind and time.

mod known;

use clap::Args;
use trial_model::{
    event::{Event, Exchange},
    time::Instant,
    units::{GroupId, NodeId, NodeSet, TopicPartition},
};
use trial_sim::trace::{is_conversation, names::RunNames};

pub use self::known::KnownNames;
use crate::{explain::diff::Moment, report::words::seconds};

/// The options that choose events.
#[derive(Args, Clone, Debug, Default)]
pub struct EventFilterArgs {
    /// Print only the events of a node, topic, partition, group or kind: broker-1, orders, orders-0, billing,
    /// leader.elected, isr.*. If it is given several times, names of one sort add up, and names of different sorts
    /// must all fit.
    #[arg(long, value_name = "NAME")]
    only: Vec<String>,
    /// Print the events from this moment on: a time such as 6s, or an event such as #2431.
    #[arg(long, value_name = "T|#E")]
    from: Option<Moment>,
    /// Print the events up to this moment.
    #[arg(long, value_name = "T|#E")]
    to: Option<Moment>,
}

impl EventFilterArgs {
    /// Whether any of the options is given.
    pub fn given(&self) -> bool {
        !self.only.is_empty() || self.from.is_some() || self.to.is_some()
    }

    /// Whether `--only` is given.
    pub fn has_names(&self) -> bool {
        !self.only.is_empty()
    }

    /// The filter for a run with these names. Refuses a name that the run does not have, and suggests the nearest right
    /// one. Refuses `--from` after `--to`.
    pub fn filter(&self, names: &KnownNames) -> Result<EventFilter, String> {
        self.filter_by(|name| names.find(name))
    }

    /// The same, where `find` says what a name means.
    pub fn filter_by(&self, find: impl Fn(&str) -> Result<Choice, String>) -> Result<EventFilter, String> {
        let backwards = match (self.from, self.to) {
            (Some(Moment::Time(from)), Some(Moment::Time(to))) => from > to,
            (Some(Moment::Event(from)), Some(Moment::Event(to))) => from > to,
            _ => false,
        };
        if let (true, Some(from), Some(to)) = (backwards, self.from, self.to) {
            return Err(format!("--from {} is after --to {}", moment(from), moment(to)));
        }
        let mut filter = EventFilter { from: self.from, to: self.to, ..EventFilter::default() };
        for name in &self.only {
            match find(name).map_err(|why| format!("--only: {why}"))? {
                Choice::Nodes(nodes) => filter.nodes = filter.nodes.union(&nodes),
                Choice::Partitions(partitions) => filter.partitions.push(partitions),
                Choice::Replicas(nodes, partitions) => filter.replicas.push((nodes, partitions)),
                Choice::Group(group, members) => filter.groups.push((group, members)),
                Choice::Kinds(kinds) => filter.kinds.push(kinds),
            }
        }
        Ok(filter)
    }
}

/// A moment as it is written on the command line.
fn moment(moment: Moment) -> String {
    match moment {
        Moment::Time(at) => {
            let text = seconds(at.0, 9);
            format!("{}s", text.trim_end_matches('0').trim_end_matches('.'))
        }
        Moment::Event(number) => format!("#{number}"),
    }
}

/// What one `--only` names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Choice {
    /// One or more nodes.
    Nodes(NodeSet),
    /// A topic or one of its partitions.
    Partitions(PartitionChoice),
    /// Partitions on a node.
    Replicas(NodeSet, PartitionChoice),
    /// A consumer group and the clients that are its members.
    Group(String, NodeSet),
    /// One or more kinds of events.
    Kinds(KindChoice),
}

/// A topic, or one of its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionChoice {
    /// The name of the topic.
    pub topic: String,
    /// The partition; `None` for all.
    pub partition: Option<u32>,
}

impl PartitionChoice {
    fn is_named_by(&self, message: &Exchange) -> bool {
        let mut of_topic = message.partitions.iter().filter(|it| it.0.topic.as_str() == self.topic);
        of_topic.any(|it| self.partition.is_none_or(|wanted| wanted == it.0.partition))
            || message.fields.topics.as_ref().is_some_and(|all| all.split(',').any(|it| it == self.topic))
    }

    fn has(&self, partition: TopicPartition, names: &RunNames) -> bool {
        let name = names.topic(partition.topic);
        let name = match &name {
            Some(name) => name.as_str(),
            None if partition == TopicPartition::METADATA => known::METADATA_TOPIC,
            None => return false,
        };
        name == self.topic && self.partition.is_none_or(|wanted| wanted == partition.partition)
    }
}

/// A kind of event, or all kinds that begin with a word: `isr.*`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KindChoice {
    /// `leader.elected`.
    One(String),
    /// `isr.`: all kinds that begin with this text.
    Family(String),
}

impl KindChoice {
    fn has(&self, kind: &str) -> bool {
        match self {
            KindChoice::One(name) => name == kind,
            KindChoice::Family(start) => kind.starts_with(start.as_str()),
        }
    }
}

/// The events to print. Lists that are empty choose everything.
#[derive(Clone, Debug, Default)]
pub struct EventFilter {
    nodes: NodeSet,
    partitions: Vec<PartitionChoice>,
    replicas: Vec<(NodeSet, PartitionChoice)>,
    groups: Vec<(String, NodeSet)>,
    kinds: Vec<KindChoice>,
    from: Option<Moment>,
    to: Option<Moment>,
}

impl EventFilter {
    /// Whether any option limits the events.
    pub fn is_given(&self) -> bool {
        self.from.is_some() || self.to.is_some() || !self.is_of_everything()
    }

    /// Whether a kind of event is chosen by its name. Such events are all printed, however frequent they are.
    pub fn names_kind(&self, kind: &str) -> bool {
        self.kinds.iter().any(|choice| choice.has(kind))
    }

    /// The same for an event. `program.*` does not ask for each request: they would hide what programs print.
    pub fn wants_each(&self, event: &Event) -> bool {
        let is_enough = |choice: &KindChoice| !is_conversation(event) || matches!(choice, KindChoice::One(_));
        self.kinds.iter().any(|choice| choice.has(event.kind().name()) && is_enough(choice))
    }

    /// Whether the event with this number and time is between `--from` and `--to`.
    pub fn has_moment(&self, number: usize, at: Instant) -> bool {
        let begun = match self.from {
            None => true,
            Some(Moment::Time(from)) => at >= from,
            Some(Moment::Event(from)) => number >= from,
        };
        let over = match self.to {
            None => false,
            Some(Moment::Time(to)) => at > to,
            Some(Moment::Event(to)) => number > to,
        };
        begun && !over
    }

    /// Whether an event that `node` reports is chosen.
    pub fn has_event(&self, node: NodeId, event: &Event, names: &RunNames) -> bool {
        if self.is_of_everything() {
            return true;
        }
        let nodes = NodeSet::new().with(node).union(&subjects(event));
        let partitions = partitions(event);
        let of_topic = |choice: &PartitionChoice| match event {
            Event::TopicCreated { name, .. } | Event::TopicDeleted { name, .. } => {
                choice.partition.is_none() && name.as_str() == choice.topic
            }
            Event::ProgramRequest { request: it } | Event::ProgramResponse { response: it } => {
                choice.is_named_by(it)
            }
            _ => partitions.iter().any(|partition| choice.has(*partition, names)),
        };
        let group = group_of(event);
        fits(&self.kinds, |kind| kind.has(event.kind().name()))
            && (self.nodes.is_empty() || nodes.iter().any(|node| self.nodes.contains(node)))
            && fits(&self.partitions, of_topic)
            && fits(&self.replicas, |(nodes, choice)| nodes.contains(node) && of_topic(choice))
            && fits(&self.groups, |(name, members)| {
                members.contains(node) || group.is_some_and(|group| group.as_str() == name)
            })
    }

    /// Whether an event that happened to `nodes` from outside is chosen. It belongs to no topic.
    pub fn has_world(&self, kind: &str, nodes: &NodeSet) -> bool {
        let hits = |wanted: &NodeSet| nodes.iter().any(|node| wanted.contains(node));
        fits(&self.kinds, |choice| choice.has(kind))
            && (self.nodes.is_empty() || hits(&self.nodes))
            && fits(&self.groups, |(_, members)| hits(members))
            && self.partitions.is_empty()
            && self.replicas.is_empty()
    }

    /// Whether no `--only` is given, so that only `--from` and `--to` limit the events.
    pub fn is_of_everything(&self) -> bool {
        self.nodes.is_empty()
            && self.partitions.is_empty()
            && self.replicas.is_empty()
            && self.groups.is_empty()
            && self.kinds.is_empty()
    }
}

/// Whether one of the choices fits, or nothing is chosen.
fn fits<T>(choices: &[T], fits: impl FnMut(&T) -> bool) -> bool {
    choices.is_empty() || choices.iter().any(fits)
}

/// The nodes that an event is about, other than the node that reports it: a controller fences a broker.
fn subjects(event: &Event) -> NodeSet {
    let one = match event {
        Event::BrokerRegistered { broker, .. }
        | Event::BrokerFenced { broker, .. }
        | Event::BrokerUnfenced { broker, .. }
        | Event::BrokerLeaving { broker, .. } => Some(*broker),
        Event::MemberAdded { node, .. } => Some(*node),
        Event::ProgramRequest { request: it } | Event::ProgramResponse { response: it } => Some(it.broker),
        Event::ProgramDisconnected { peer, .. } | Event::HttpServed { peer, .. } => Some(*peer),
        Event::HttpResponse { peer, .. } => *peer,
        Event::ProducerIdGiven { to, .. } => Some(*to),
        Event::LeaderElected { from, state, .. } => {
            return from.iter().chain(&state.leader).copied().collect();
        }
        _ => None,
    };
    one.into_iter().collect()
}

/// The consumer group that an event names.
fn group_of(event: &Event) -> Option<&GroupId> {
    match event {
        Event::MemberReconciled { group, .. } => Some(group),
        Event::ProgramRequest { request: it } | Event::ProgramResponse { response: it } => {
            it.fields.group.as_ref()
        }
        _ => event.group(),
    }
}

/// The partitions that an event names.
fn partitions(event: &Event) -> Vec<TopicPartition> {
    match event {
        Event::Assigned { partitions }
        | Event::PartitionsOwned { partitions, .. }
        | Event::CommittedAsked { partitions, .. } => partitions.clone(),
        Event::MemberReconciled { assigned, revoking, .. } => {
            assigned.iter().chain(revoking).map(|(partition, _)| *partition).collect()
        }
        _ => event.partition().into_iter().collect(),
    }
}
