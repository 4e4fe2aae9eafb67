//! Finds the parts of a scenario by their names, so that large files are checked quickly.

use std::collections::{BTreeSet, HashMap};

use super::{topology::SERVERS, workload::PROCESSES};
use crate::scenario::file::{ClusterChange, Scenario, Topic};

/// The names of a scenario. Of several parts with the same name, the first counts.
pub struct Index<'a> {
    /// The position of each topic in `topology.topics`.
    pub declared: HashMap<&'a str, usize>,
    /// The topics that admin clients create, in the order of the file.
    pub created: Vec<&'a str>,
    /// The largest number of partitions that each topic can have, after all actions of admin clients. Contains the
    /// topics that the scenario declares and those that admin clients create.
    pub partitions: HashMap<&'a str, u32>,
    /// The topics that admin clients delete.
    pub deleted: BTreeSet<&'a str>,
    /// All brokers and controllers.
    pub servers: Vec<String>,
    /// Every client process, with the position of its entry in `workload`.
    pub clients: HashMap<String, usize>,
    /// The position of each fault.
    pub faults: HashMap<&'a str, usize>,
    /// The consumer groups.
    pub groups: BTreeSet<&'a str>,
    /// Whether a client may send transactions.
    pub has_transactions: bool,
    /// The topics that processors and the mirror create.
    pub of_clients: Vec<Topic>,
}

impl<'a> Index<'a> {
    /// The names of `scenario`.
    pub fn of(scenario: &'a Scenario) -> Index<'a> {
        let topics = &scenario.topology.topics;
        let mut it = Index {
            declared: firsts(topics.iter().map(|topic| topic.name.as_str())),
            created: scenario.created_topics().map(|topic| topic.name.as_str()).collect(),
            partitions: HashMap::new(),
            deleted: BTreeSet::new(),
            servers: Vec::new(),
            clients: HashMap::new(),
            faults: firsts(scenario.faults.iter().map(|fault| fault.id.as_str())),
            groups: BTreeSet::new(),
            has_transactions: scenario.starts_commands(),
            of_clients: scenario.topics_of_clients(),
        };
        let topology = &scenario.topology;
        for (kind, many) in
            [(topology.coordination.voter_kind(), topology.voter_count()), ("broker", topology.brokers)]
        {
            it.servers.extend((1..=many.min(SERVERS)).map(|nth| format!("{kind}-{nth}")));
        }
        let mut grow = |name: &'a str, total: u32| {
            let most = it.partitions.entry(name).or_default();
            *most = total.max(*most);
        };
        topics
            .iter()
            .chain(scenario.created_topics())
            .for_each(|topic| grow(&topic.name, topic.partition_count()));
        for change in scenario.admin_changes() {
            match change {
                ClusterChange::MorePartitions(topic, total) => {
                    if let Some(most) = it.partitions.get_mut(topic) {
                        *most = total.max(*most);
                    }
                }
                ClusterChange::NoTopic(topic) => drop(it.deleted.insert(topic)),
                _ => {}
            }
        }
        for actor in &scenario.workload {
            it.has_transactions |= actor.has_transactions();
            it.groups.extend(actor.group());
        }
        for (nth, actor) in scenario.workload.iter().enumerate() {
            // By mistake, a file may ask for billions of processes, or for none. That is reported elsewhere.
            for process in (0..actor.count().clamp(1, PROCESSES)).chain(actor.spares()) {
                it.clients.entry(actor.process(process)).or_insert(nth);
            }
        }
        it
    }

    /// The names of all nodes.
    pub fn nodes(&self) -> impl Iterator<Item = &str> {
        self.servers.iter().chain(self.clients.keys()).map(String::as_str)
    }

    /// The names of all topics.
    pub fn topics(&self) -> impl Iterator<Item = &str> {
        self.partitions.keys().copied().chain(self.of_clients.iter().map(|topic| topic.name.as_str()))
    }
}

fn firsts<'a>(names: impl Iterator<Item = &'a str>) -> HashMap<&'a str, usize> {
    let mut firsts = HashMap::new();
    names.enumerate().for_each(|(nth, name)| {
        firsts.entry(name).or_insert(nth);
    });
    firsts
}
