//! `trial replay --show`: prints the state of nodes, a partition, a topic or a group, or what changed between two moments.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use trial_model::{
    event::{Event, EventKind},
    group::{OFFSETS_TOPIC, partition_of},
    units::{GroupId, NodeId, NodeRole, TopicPartition},
};
use trial_sim::{
    Scenario,
    trace::{is_chatter, names::RunNames},
};

use super::program::ShownProgram;
use crate::{
    explain::{
        CausalTrace,
        diff::{Moment, State},
        event_text, recorded, setup_of,
        sheet::{Sheet, Subject, hanging},
    },
    report::words::{grouped, seconds},
    scenario::{
        diagnostic::suggest,
        values::{PartitionName, Selector},
    },
};

/// What to print: `broker-1`, `broker-1/orders-0`, `controller-2/metadata`, `orders-0`, `leader:orders-0`, a topic or a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShowTarget(String);

impl std::str::FromStr for ShowTarget {
    type Err = String;
    fn from_str(text: &str) -> Result<ShowTarget, String> {
        if text.split('/').any(str::is_empty) {
            return Err(
                "expected a node, a partition, NODE/PARTITION, a topic or a consumer group, such as broker-1, \
                        orders-0 or broker-1/orders-0"
                    .into(),
            );
        }
        Ok(ShowTarget(text.into()))
    }
}

/// The width of the output.
const COLUMNS: usize = 100;
/// The maximum number of events that are printed between the two moments.
const EVENTS: usize = 30;

/// The maximum number of partitions that are printed of a topic.
const PARTITIONS: usize = 50;

/// The events of a commit that succeeds.
const COMMITS: [EventKind; 3] = [EventKind::CommitSent, EventKind::OffsetAccepted, EventKind::CommitAcked];

/// Runs the scenario and returns the state of `target` at `at`, or what changed there between `from` and `at`: as text for
/// people, and for programs.
/// Without `at`, the moment is the first violation, or the end of the run if there is none.
///
/// Refuses a target that the run does not have, and moments after its end or in the wrong order.
pub fn look(
    scenario: &Scenario,
    seed: u64,
    target: &ShowTarget,
    from: Option<Moment>,
    at: Option<Moment>,
) -> Result<(String, Value), String> {
    let (run, record) = recorded(scenario, seed, None);
    let (names, setup) = (&run.names, setup_of(scenario));
    let first = run.violations.first().map(|violation| Moment::Time(violation.at));
    let ended = Moment::Time(run.ended);
    for (option, moment) in [("--from", from), ("--at", at)] {
        match moment {
            Some(Moment::Event(number)) if number >= record.entries.len() => {
                let last = record.entries.len().saturating_sub(1);
                return Err(format!("{option}: there is no event #{number}; the last one is #{last}"));
            }
            Some(Moment::Time(time)) if time > run.ended => {
                return Err(format!(
                    "{option}: the run ends at {}s, before {}s",
                    seconds(run.ended.0, 3),
                    seconds(time.0, 3)
                ));
            }
            _ => {}
        }
    }
    let at = at.or(first).unwrap_or(ended);
    if let Some(from) = from.filter(|from| from.entries(&record) > at.entries(&record)) {
        let (from, at) = (moment_text(&record, from), moment_text(&record, at));
        return Err(format!("--from is {from}, which is after {at}: exchange --from and --at"));
    }
    let state = State::at(&record, names, &setup, at);
    let stated = || record.entries.iter().filter_map(|entry| Some(entry.event()?.1));
    let place = Places {
        scenario,
        names,
        state: &state,
        partitions: stated().filter_map(Event::partition).collect(),
        groups: stated().filter_map(Event::group).cloned().collect(),
    };
    let sheet = |subject: &Subject, moment| {
        let mut sheet = Sheet::at(&record, names, &setup, subject, moment);
        sheet.rows.extend(ShownProgram::of(subject, &run, &record).iter().flat_map(|it| it.facts(moment)));
        sheet
    };
    let state_of = |subject: Subject, name: String| match from {
        None => {
            let preposition = if matches!(at, Moment::Event(_)) { "after" } else { "at" };
            let sheet = sheet(&subject, at);
            let text =
                if sheet.rows.is_empty() { "  no state is known yet\n".into() } else { sheet.text(COLUMNS) };
            let at = moment_text(&record, at);
            let document = json!({ "of": name, "at": at, "columns": sheet.columns, "state": facts(&sheet) });
            (format!("{name} {preposition} {at}\n{text}"), document)
        }
        Some(from) => {
            let changes = sheet(&subject, at).since(&sheet(&subject, from));
            let text =
                if changes.rows.is_empty() { "  nothing changed\n".into() } else { changes.text(COLUMNS) };
            let (from, at) = (moment_text(&record, from), moment_text(&record, at));
            let (columns, changes) = (&changes.columns, facts(&changes));
            let document =
                json!({ "of": name, "from": from, "at": at, "columns": columns, "changes": changes });
            (format!("{name} from {from} to {at}\n{text}"), document)
        }
    };
    let show = |(subject, name): (Subject, String)| {
        let (text, mut document) = state_of(subject.clone(), name);
        let Some(program) = ShownProgram::of(&subject, &run, &record) else {
            let events = from.map(|from| events_text(&record, names, &subject, from, at));
            return (text + &events.unwrap_or_default(), document);
        };
        let (rows, conversation) = program.conversation(from, at);
        document["conversation"] = conversation;
        (text + &rows, document)
    };
    let partitions = place.partitions_of(&target.0);
    match place.find(&target.0) {
        Err(_) if !partitions.is_empty() => {}
        found => return found.map(show),
    }
    let subject =
        |id: &TopicPartition| (Subject::Nodes(place.replicas(*id), Some(*id)), names.partition_name(*id));
    let (mut texts, documents): (Vec<_>, Vec<_>) =
        partitions.iter().take(PARTITIONS).map(subject).map(show).unzip();
    let left_out = partitions.len() - documents.len();
    if let Some(next) = partitions.get(PARTITIONS) {
        texts.push(format!(
            "… and {left_out} more; name one of them: --show {}\n",
            names.partition_name(*next)
        ));
    }
    Ok((texts.join("\n"), json!({ "of": target.0, "partitions": documents, "left_out": left_out })))
}

/// The rows of a table: each fact, and its value in each column.
fn facts(sheet: &Sheet) -> Vec<Value> {
    sheet.rows.iter().map(|(fact, values)| json!({ "fact": fact, "values": values })).collect()
}

/// What can be shown, and the state of the cluster at the moment that is shown.
struct Places<'a> {
    scenario: &'a Scenario,
    names: &'a RunNames,
    state: &'a State,
    /// All partitions of the run.
    partitions: BTreeSet<TopicPartition>,
    /// All consumer groups of the run.
    groups: BTreeSet<GroupId>,
}

impl Places<'_> {
    /// The subject that `text` names, and its name for the head of the table.
    fn find(&self, text: &str) -> Result<(Subject, String), String> {
        if let Some(nodes) = self.nodes(text)? {
            let name = self.resolved(text, &nodes);
            return Ok((Subject::Nodes(nodes, None), name));
        }
        if let Some(id) = self.partition(text) {
            return Ok((Subject::Nodes(self.replicas(id), Some(id)), text.into()));
        }
        let group: GroupId = text.into();
        if self.groups.contains(&group) {
            return Ok((Subject::Group(group), format!("group {text}")));
        }
        if let Some((node, partition)) = text.split_once('/') {
            let Some(nodes) = self.nodes(node)? else {
                return Err(format!("there is no node `{node}`: {}", self.nearest(node, &self.node_names())));
            };
            let Some(id) = self.partition(partition) else {
                let all = self.partition_names();
                return Err(format!(
                    "there is no partition `{partition}`: {}",
                    self.nearest(partition, &all)
                ));
            };
            return Ok((
                Subject::Nodes(nodes.clone(), Some(id)),
                format!("{}/{partition}", self.resolved(node, &nodes)),
            ));
        }
        let groups = self.groups.iter().map(ToString::to_string);
        let (nodes, partitions) = (self.node_names(), self.partition_names());
        let topics = partitions.iter().filter_map(|name| name.strip_suffix("-0")).map(String::from);
        let all: Vec<String> = nodes.iter().chain(&partitions).cloned().chain(topics).chain(groups).collect();
        Err(format!("there is no node, partition, topic or group `{text}`: {}", self.nearest(text, &all)))
    }

    /// The nodes that a name or a selector means at this moment. `None` if the text is neither.
    fn nodes(&self, text: &str) -> Result<Option<Vec<NodeId>>, String> {
        let known = self.scenario.nodes();
        let named = known.iter().find(|(_, name)| *name == text).map(|(node, _)| *node);
        if let Some(node) = named.or_else(|| self.names.node_named(text)) {
            return Ok(Some(vec![node]));
        }
        // A text such as `leader:orders-0/orders-0` is a selector and a partition. The caller splits it.
        if !text.contains(':') || text.contains('/') {
            return Ok(None);
        }
        let nodes = match text.parse::<Selector>()? {
            Selector::Leader(partition) => self.leader(self.named(&partition)?).into_iter().collect(),
            Selector::Follower(partition) | Selector::Followers(partition) => {
                let id = self.named(&partition)?;
                let leader = self.leader(id);
                self.replicas(id).into_iter().filter(|node| Some(*node) != leader).collect()
            }
            Selector::Isr(partition) => {
                let known = self.state.cluster.partition(self.named(&partition)?);
                let truth = known.and_then(|known| known.truth.as_ref());
                truth.map_or_else(Vec::new, |truth| truth.isr.iter().collect())
            }
            Selector::Coordinator(group) => self.coordinator(OFFSETS_TOPIC, &group).into_iter().collect(),
            Selector::TransactionCoordinator(id) => {
                self.coordinator(trial_model::transaction::TRANSACTIONS_TOPIC, &id).into_iter().collect()
            }
            Selector::ActiveController => self.active_controllers(),
            Selector::ZooKeeperLeader => self.voters(true),
            Selector::StandbyController | Selector::ZooKeeperFollower => self.voters(false),
            Selector::Any(kind) | Selector::All(kind) => {
                known.iter().map(|(node, _)| *node).filter(|node| kind.has(*node)).collect()
            }
            Selector::Rack(rack) => self.in_racks(&[rack]),
            Selector::Set(kind, name) => self.scenario.node_sets().remove(&(kind, name)).unwrap_or_default(),
            Selector::RackOf(of) => {
                let of = self.nodes(&of.to_string())?.unwrap_or_default();
                let topology = &self.scenario.topology;
                self.in_racks(&of.into_iter().filter_map(|node| topology.rack_of(node)).collect::<Vec<_>>())
            }
            Selector::Victim(_)
            | Selector::Rest
            | Selector::CoordinatorOf(_)
            | Selector::TransactionCoordinatorOf(_) => {
                return Err(format!("`{text}` has a meaning only within a fault"));
            }
            Selector::Broker(_) | Selector::Controller(_) | Selector::ZooKeeper(_) | Selector::Client(_) => {
                return Ok(None);
            }
        };
        if nodes.is_empty() { Err(format!("`{text}` means no node at this moment")) } else { Ok(Some(nodes)) }
    }

    /// The brokers that stand in these racks.
    fn in_racks(&self, racks: &[String]) -> Vec<NodeId> {
        let brokers = self.scenario.topology.racks().filter(|(_, rack)| racks.contains(rack));
        brokers.map(|(node, _)| node).collect()
    }

    /// `leader:orders-0 (broker-1)`, if a selector was resolved to one node.
    fn resolved(&self, text: &str, nodes: &[NodeId]) -> String {
        match nodes {
            [node] if text.contains(':') => format!("{text} ({})", self.names.node_name(*node)),
            _ => text.into(),
        }
    }

    fn partition(&self, name: &str) -> Option<TopicPartition> {
        if name == "metadata" {
            return Some(TopicPartition::METADATA);
        }
        let id = self.names.partition_named(name)?;
        self.partitions.contains(&id).then_some(id)
    }

    /// Empty if there is no such topic.
    fn partitions_of(&self, topic: &str) -> Vec<TopicPartition> {
        let topic = self.names.topic_named(topic);
        self.partitions.iter().copied().filter(|id| Some(id.topic) == topic).collect()
    }

    fn named(&self, partition: &PartitionName) -> Result<TopicPartition, String> {
        let name = partition.to_string();
        self.partition(&name).ok_or_else(|| {
            format!("there is no partition `{name}`: {}", self.nearest(&name, &self.partition_names()))
        })
    }

    fn leader(&self, id: TopicPartition) -> Option<NodeId> {
        self.state.cluster.partition(id)?.truth.as_ref()?.leader
    }

    /// The nodes with a replica, by the committed metadata or by what the nodes report themselves.
    fn replicas(&self, id: TopicPartition) -> Vec<NodeId> {
        let truth = self.state.cluster.partition(id).and_then(|known| known.truth.as_ref());
        let assigned = truth.into_iter().flat_map(|truth| truth.replicas.iter().copied());
        let all: BTreeSet<NodeId> =
            assigned.chain(self.state.replicas(id)).filter(|node| node.role() != NodeRole::Client).collect();
        all.into_iter().collect()
    }

    fn coordinator(&self, topic: &str, key: &str) -> Option<NodeId> {
        let topic = self.names.topic_named(topic)?;
        let count =
            self.state.cluster.partitions.iter().filter(|partition| partition.id.topic == topic).count();
        let at = partition_of(&key.into(), u32::try_from(count).ok().filter(|count| *count > 0)?);
        self.leader(TopicPartition::new(topic, at))
    }

    fn active_controllers(&self) -> Vec<NodeId> {
        let nodes = self.scenario.nodes().into_iter().map(|(node, _)| node);
        nodes.filter(|node| self.state.facts().contains_key(&(*node, None, "controller"))).collect()
    }

    /// The controllers or servers of ZooKeeper that lead, or the others.
    fn voters(&self, lead: bool) -> Vec<NodeId> {
        let (active, leader) = (self.active_controllers(), self.state.cluster.ensemble.leader(1));
        self.scenario
            .topology
            .voters()
            .filter(|node| (active.contains(node) || leader == Some(*node)) == lead)
            .collect()
    }

    fn node_names(&self) -> Vec<String> {
        self.scenario.nodes().into_iter().map(|(_, name)| name).collect()
    }

    fn partition_names(&self) -> Vec<String> {
        let all = self.partitions.iter().filter(|id| !id.is_metadata());
        let mut names: Vec<String> = all.map(|id| self.names.partition_name(*id)).collect();
        names.retain(|name| !name.starts_with("__"));
        names.push("metadata".into());
        names
    }

    /// Suggests the name that is nearest to `wrong`, and lists all names.
    fn nearest(&self, wrong: &str, all: &[String]) -> String {
        let near = suggest(wrong, all.iter().map(String::as_str));
        let there = format!("there are {}", ranges(all));
        near.map_or_else(|| there.clone(), |near| format!("{near} {there}"))
    }
}

/// Lists names, with consecutive numbers as one range: `orders-0 to orders-5, metadata`.
fn ranges(names: &[String]) -> String {
    let split = |name: &str| {
        let (stem, number) = name.rsplit_once('-')?;
        Some((stem.to_string(), number.parse::<u32>().ok()?))
    };
    let mut runs: Vec<(String, String)> = Vec::new();
    for name in names {
        let next = runs.last().is_some_and(|(_, last)| match (split(last), split(name)) {
            (Some((stem, number)), Some((other, next))) => stem == other && next == number + 1,
            _ => false,
        });
        match runs.last_mut().filter(|_| next) {
            Some((_, last)) => last.clone_from(name),
            None => runs.push((name.clone(), name.clone())),
        }
    }
    let text = |(first, last): &(String, String)| {
        if first == last { first.clone() } else { format!("{first} to {last}") }
    };
    runs.iter().map(text).collect::<Vec<_>>().join(", ")
}

/// `4.000 s`, or `event #2430 (4.344 s)`.
fn moment_text(record: &CausalTrace, moment: Moment) -> String {
    match moment {
        Moment::Time(at) => format!("{} s", seconds(at.0, 3)),
        Moment::Event(number) => {
            format!("event #{number} ({} s)", seconds(record.entries[number].at.0, 3))
        }
    }
}

/// The events of the subject between the two moments; the latest if there are many.
fn events_text(
    record: &CausalTrace,
    names: &RunNames,
    subject: &Subject,
    from: Moment,
    at: Moment,
) -> String {
    let (first, last) = (from.entries(record), at.entries(record));
    let stated = (first..last).filter_map(|number| {
        let (by, event) = record.entries[number].event()?;
        let wanted = match subject {
            Subject::Nodes(nodes, Some(id)) => nodes.contains(&by) && event.partition() == Some(*id),
            Subject::Nodes(nodes, None) => nodes.contains(&by) && !is_chatter(event),
            // Commits are frequent, and the table already contains the last one of each partition.
            Subject::Group(group) => {
                event.group() == Some(group) && !is_chatter(event) && !COMMITS.contains(&event.kind())
            }
        };
        wanted.then_some((number, by))
    });
    let stated: Vec<_> = stated.collect();
    let several = !matches!(subject, Subject::Nodes(nodes, _) if nodes.len() == 1);
    let mut out = format!("{} events between the two moments\n", grouped(stated.len() as u64));
    let skipped = stated.len().saturating_sub(EVENTS);
    if skipped > 0 {
        out.push_str(&format!("  … {} earlier events\n", grouped(skipped as u64)));
    }
    for (number, by) in stated.into_iter().skip(skipped) {
        let by = if several { format!("{:<13} ", names.node_name(by)) } else { String::new() };
        let at = seconds(record.entries[number].at.0, 3);
        let head = format!("  {at:>9}  #{number:<7} {by}");
        out.push_str(&hanging(&head, &event_text(record, names, number), COLUMNS));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::ranges;

    #[test]
    fn names_in_a_row_are_one_range() {
        let names = ["orders-0", "orders-1", "orders-2", "prices-0", "metadata"].map(String::from);
        assert_eq!(ranges(&names), "orders-0 to orders-2, prices-0, metadata");
    }
}
