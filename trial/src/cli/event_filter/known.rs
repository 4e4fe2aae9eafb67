//! The names that `--only` accepts for a run: its nodes, topics and groups, and the kinds of events.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    group::OFFSETS_TOPIC,
    printable::printable,
    protocol::share::SHARE_STATE_TOPIC,
    transaction::TRANSACTIONS_TOPIC,
    units::{NodeId, NodeSet},
};
use trial_sim::trace::world_event::WorldEvent;

use super::{Choice, KindChoice, PartitionChoice, group_of};
use crate::{
    cli::names::{nearest, one_of},
    scenario::{
        Scenario,
        file::{Actor, ClusterChange},
    },
};

/// The topic of the controllers' decisions. On the command line it is also called `metadata`.
pub const METADATA_TOPIC: &str = "__cluster_metadata";

/// The names of one run.
#[derive(Clone, Debug, Default)]
pub struct KnownNames {
    /// Nodes by name. A client `app` with two processes has three entries: `app-1`, `app-2`, and `app` for both.
    nodes: BTreeMap<String, NodeSet>,
    /// Topics with the largest number of partitions that they can have; `None` if it is not known.
    topics: BTreeMap<String, Option<u32>>,
    /// Consumer groups with their members.
    groups: BTreeMap<String, NodeSet>,
}

impl KnownNames {
    /// The names that a scenario gives, and those that every run has.
    pub fn of(scenario: &Scenario) -> KnownNames {
        let mut names = KnownNames::default();
        for (node, name) in scenario.nodes().into_iter().chain(scenario.client_names()) {
            names.nodes.entry(name).or_default().insert(node);
        }
        for client in scenario.all_clients() {
            let actor = &scenario.workload[client.actor];
            names.nodes.entry(actor.name().into()).or_default().insert(client.id);
            if let Actor::Consumer(consumer) = actor
                && let Some(group) = &consumer.group
            {
                names.groups.entry(group.clone()).or_default().insert(client.id);
            }
        }
        let mut has = |topic: &str, partitions: u32| {
            let most = names.topics.entry(topic.into()).or_insert(Some(0));
            *most = (*most).max(Some(partitions));
        };
        for topic in scenario.topology.topics.iter().chain(scenario.created_topics()) {
            has(&topic.name, topic.partition_count());
        }
        for change in scenario.admin_changes() {
            if let ClusterChange::MorePartitions(topic, total) = change {
                has(topic, total);
            }
        }
        names.topics.insert(METADATA_TOPIC.into(), Some(1));
        names.topics.insert(OFFSETS_TOPIC.into(), None);
        names.topics.insert(TRANSACTIONS_TOPIC.into(), None);
        names.topics.insert(SHARE_STATE_TOPIC.into(), None);
        names
    }

    /// Learns the topic or the group that an event names. Real clients may use topics and groups that the scenario does
    /// not declare.
    pub fn learn(&mut self, event: &Event) {
        if let Event::TopicCreated { name, .. } = event {
            self.topics.entry(name.as_str().into()).or_insert(None);
        }
        if let Some(group) = group_of(event) {
            self.groups.entry(group.as_str().into()).or_default();
        }
    }

    /// What a name means. Refuses an unknown name and a name with several meanings.
    ///
    /// `node:`, `topic:`, `group:` and `event:` before a name say which sort is meant.
    pub fn find(&self, text: &str) -> Result<Choice, String> {
        let sorts = ["node", "topic", "group", "event"];
        if let Some((sort, name)) = text.split_once(':')
            && let Some(nth) = sorts.iter().position(|known| *known == sort)
        {
            let found = self.of_each_sort(name)[nth].clone();
            return found.ok_or_else(|| self.unknown(name, &[sort]));
        }
        if let Some((node, partition)) = text.split_once('/')
            && !self.groups.contains_key(text)
        {
            let nodes = self.nodes.get(node).ok_or_else(|| self.unknown(node, &["node"]))?;
            let partitions = self.partition(partition).ok_or_else(|| self.unknown(partition, &["topic"]))?;
            return Ok(Choice::Replicas(nodes.clone(), partitions));
        }
        let each = self.of_each_sort(text);
        let found: Vec<(&str, &Choice)> =
            sorts.iter().zip(&each).filter_map(|(sort, found)| Some((*sort, found.as_ref()?))).collect();
        match found[..] {
            [] => Err(self.unknown(text, &sorts)),
            [(_, choice)] => Ok(choice.clone()),
            _ => {
                let written: Vec<String> = found.iter().map(|(sort, _)| format!("{sort}:{text}")).collect();
                let written: Vec<&str> = written.iter().map(String::as_str).collect();
                Err(format!("`{text}` has several meanings: write {}", one_of(&written)))
            }
        }
    }

    /// The nodes with this name: several for a client with several processes.
    pub fn nodes(&self, name: &str) -> Result<&NodeSet, String> {
        self.nodes.get(name).ok_or_else(|| self.unknown(name, &["node"]))
    }

    /// What a name means as a node, as a topic or partition, as a group, and as a kind of event.
    fn of_each_sort(&self, text: &str) -> [Option<Choice>; 4] {
        let kind = if let Some(start) = text.strip_suffix('*').filter(|start| start.ends_with('.')) {
            kinds().any(|kind| kind.starts_with(start)).then(|| KindChoice::Family(start.into()))
        } else {
            kinds().any(|kind| kind == text).then(|| KindChoice::One(text.into()))
        };
        [
            self.nodes.get(text).cloned().map(Choice::Nodes),
            self.partition(text).map(Choice::Partitions),
            self.groups.get(text).map(|members| Choice::Group(text.into(), members.clone())),
            kind.map(Choice::Kinds),
        ]
    }

    /// The topic or partition with this name.
    fn partition(&self, text: &str) -> Option<PartitionChoice> {
        let text = if text == "metadata" { METADATA_TOPIC } else { text };
        if self.topics.contains_key(text) {
            return Some(PartitionChoice { topic: text.into(), partition: None });
        }
        let (topic, number) = text.rsplit_once('-')?;
        let number: u32 = number.parse().ok()?;
        let most = self.topics.get(topic)?;
        most.is_none_or(|most| number < most)
            .then(|| PartitionChoice { topic: topic.into(), partition: Some(number) })
    }

    /// The error for a name that the run does not have among these sorts, with the nearest right name.
    fn unknown(&self, text: &str, sorts: &[&str]) -> String {
        let (has, text) = (|sort: &str| sorts.contains(&sort), &*printable(text));
        if let Some((topic, number)) = text.rsplit_once('-')
            && has("topic")
            && number.parse::<u32>().is_ok()
            && let Some(Some(most)) = self.topics.get(topic)
        {
            let range =
                if *most == 1 { "only partition 0".into() } else { format!("partitions 0 to {}", most - 1) };
            return format!("there is no partition `{text}`; `{topic}` has {range}");
        }
        for (role, of_role) in [
            ("broker", NodeId::broker as fn(u32) -> NodeId),
            ("controller", NodeId::controller),
            ("zookeeper", NodeId::zookeeper),
        ] {
            let numbered = text.strip_prefix(role).and_then(|rest| rest.strip_prefix('-'));
            if has("node") && numbered.is_some_and(|number| number.parse::<u32>().is_ok()) {
                let there = self.nodes.values().flat_map(NodeSet::iter);
                let most =
                    there.filter(|node| *node == of_role(node.nth())).map(NodeId::nth).max().unwrap_or(0);
                let there = match most {
                    0 => format!("there are no {role}s"),
                    1 => format!("there is only {role}-1"),
                    _ => format!("there are {role}-1 to {role}-{most}"),
                };
                return format!("there is no node `{text}`; {there}");
            }
        }
        if text.contains(':') {
            return format!("`{text}` may name another node at each moment: write the name of a node");
        }
        let mut names: Vec<&str> = Vec::new();
        if has("node") {
            names.extend(self.nodes.keys().map(String::as_str));
        }
        if has("topic") {
            names.extend(self.topics.keys().map(String::as_str));
        }
        if has("group") {
            names.extend(self.groups.keys().map(String::as_str));
        }
        if has("event") {
            kinds().for_each(|kind| names.push(kind));
        }
        let near = nearest(text, names.iter().copied());
        let help = near.unwrap_or_else(|| match sorts {
            ["event"] => "`trial list events` prints all".into(),
            [_, _, ..] => {
                format!("expected {}, or a kind of event (`trial list events`)", one_of(&self.examples()))
            }
            _ if names.is_empty() => "this run has none".into(),
            _ => format!("expected {}", one_of(&names[..names.len().min(8)])),
        });
        format!("there is no {} `{text}`; {help}", alternatives(sorts))
    }

    /// A node, the topics and the groups of this run.
    fn examples(&self) -> Vec<&str> {
        let servers = self.nodes.keys().map(String::as_str).find(|name| name.starts_with("broker-"));
        let topics = self.topics.keys().map(String::as_str).filter(|name| !name.starts_with("__")).take(3);
        servers.into_iter().chain(topics).chain(self.groups.keys().map(String::as_str).take(3)).collect()
    }
}

/// `node, topic or group`.
fn alternatives(sorts: &[&str]) -> String {
    match sorts {
        [first @ .., last] if !first.is_empty() => format!("{} or {last}", first.join(", ")),
        _ => sorts.concat(),
    }
}

fn kinds() -> impl Iterator<Item = &'static str> + Clone {
    let world = WorldEvent::KINDS.iter().map(|kind| kind.name).filter(|name| *name != WorldEvent::PHASE);
    EventKind::ALL.iter().map(|kind| kind.name()).chain(world)
}
