//! The state of a node, a partition or a consumer group at one moment of a run, as a table.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::GroupState,
    time::Instant,
    units::{GroupId, NodeId, TopicPartition},
};
use trial_sim::{check::JudgeSetup, judge::state::Cluster, trace::names::RunNames};

use super::{
    CausalTrace,
    diff::{Key, Moment, State, title},
};
use crate::report::words::wrapped;

/// What a table shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// Nodes, side by side: everything that is known of them, or only of one partition.
    Nodes(Vec<NodeId>, Option<TopicPartition>),
    /// A consumer group.
    Group(GroupId),
}

/// A table: a column for each node, and a row for each fact.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sheet {
    /// The heads of the columns. Empty if there is only one column, without a head.
    pub columns: Vec<String>,
    /// The name of each fact, and its value in each column. `None` if the fact does not hold there.
    pub rows: Vec<(String, Vec<Option<String>>)>,
}

impl Sheet {
    /// The state of `subject` at a moment. The record must have all events of the run.
    pub fn at(
        record: &CausalTrace,
        names: &RunNames,
        setup: &JudgeSetup,
        subject: &Subject,
        moment: Moment,
    ) -> Sheet {
        let state = State::at(record, names, setup, moment);
        match subject {
            Subject::Nodes(nodes, partition) => of_nodes(&state, names, nodes, *partition),
            Subject::Group(group) => of_group(&state.cluster, names, group),
        }
    }

    /// The facts that differ from those of an `earlier` moment: `before → now`.
    pub fn since(&self, earlier: &Sheet) -> Sheet {
        let titles = || earlier.rows.iter().chain(&self.rows).map(|(title, _)| title);
        let mut seen = BTreeSet::new();
        let none = vec![None; self.columns.len().max(1)];
        let values = |sheet: &Sheet, title: &String| {
            let row = sheet.rows.iter().find(|(other, _)| other == title);
            row.map_or_else(|| none.clone(), |(_, values)| values.clone())
        };
        let rows = titles().filter(|title| seen.insert(*title)).filter_map(|title| {
            let (before, now) = (values(earlier, title), values(self, title));
            let or_dash = |value: &Option<String>| value.clone().unwrap_or_else(|| "–".into());
            let change = |(before, now): (&Option<String>, &Option<String>)| {
                let changed = || format!("{} → {}", or_dash(before), or_dash(now));
                Some(if before == now { "unchanged".into() } else { changed() })
            };
            let changes = before.iter().zip(&now).map(change).collect();
            (before != now).then(|| (title.clone(), changes))
        });
        Sheet { columns: self.columns.clone(), rows: rows.collect() }
    }

    /// The table as text of at most `columns` columns. Long values are broken, not cut.
    pub fn text(&self, columns: usize) -> String {
        let count = self.columns.len().max(1);
        let wide = |texts: &mut dyn Iterator<Item = usize>| texts.max().unwrap_or(0);
        let title = wide(&mut self.rows.iter().map(|(title, _)| title.chars().count())).min(columns * 2 / 5);
        let room = (columns.saturating_sub(title + 2) / count).saturating_sub(2).max(12);
        let widths: Vec<usize> = (0..count)
            .map(|nth| {
                let values = self.rows.iter().filter_map(|(_, values)| values[nth].as_ref());
                let head = self.columns.get(nth).map_or(0, |head| head.chars().count());
                wide(&mut values.map(|value| value.chars().count()).chain([head])).min(room)
            })
            .collect();
        let heads = (!self.columns.is_empty())
            .then(|| (String::new(), self.columns.iter().cloned().map(Some).collect::<Vec<_>>()));
        let mut out = String::new();
        for (name, values) in heads.iter().chain(&self.rows) {
            let cells: Vec<Vec<String>> = [wrapped(name, title, usize::MAX)]
                .into_iter()
                .chain(
                    values
                        .iter()
                        .zip(&widths)
                        .map(|(value, width)| wrapped(value.as_deref().unwrap_or("–"), *width, usize::MAX)),
                )
                .collect();
            for line in 0..cells.iter().map(Vec::len).max().unwrap_or(1) {
                let mut text = String::new();
                for (cell, width) in cells.iter().zip([title].iter().chain(&widths)) {
                    let part = cell.get(line).map_or("", String::as_str);
                    text.push_str(&format!("  {part:<width$}"));
                }
                out.push_str(text.trim_end());
                out.push('\n');
            }
        }
        out
    }
}

/// `head` and `text` on one line of at most `columns` columns. A longer text goes on below its beginning.
pub fn hanging(head: &str, text: &str, columns: usize) -> String {
    let indent = head.chars().count();
    let room = columns.saturating_sub(indent).max(20);
    let lines =
        if text.chars().count() <= room { vec![text.to_string()] } else { wrapped(text, room, usize::MAX) };
    let mut out = String::new();
    for (nth, line) in lines.iter().enumerate() {
        let head = if nth == 0 { head.to_string() } else { " ".repeat(indent) };
        out.push_str(format!("{head}{line}").trim_end());
        out.push('\n');
    }
    out
}

fn of_nodes(state: &State, names: &RunNames, nodes: &[NodeId], partition: Option<TopicPartition>) -> Sheet {
    let facts = state.facts();
    let wanted = |key: &&Key| {
        nodes.contains(&key.0)
            // The state of the process matters for every partition on the node.
            && (partition.is_none() || key.1 == partition || (key.1.is_none() && key.2 == "process"))
    };
    let mut rows: BTreeMap<(Option<TopicPartition>, &'static str), Vec<Option<String>>> = BTreeMap::new();
    for key in facts.keys().filter(wanted) {
        let nth = nodes.iter().position(|node| *node == key.0).unwrap_or_default();
        let row = rows.entry((key.1, key.2)).or_insert_with(|| vec![None; nodes.len()]);
        row[nth] = facts.get(key).cloned();
    }
    let named = |(id, what): (Option<TopicPartition>, &'static str)| match partition {
        // The head names the partition already.
        Some(_) => what.to_string(),
        None => title(&(nodes[0], id, what), names),
    };
    let columns =
        if nodes.len() > 1 { nodes.iter().map(|node| names.node_name(*node)).collect() } else { Vec::new() };
    Sheet { columns, rows: rows.into_iter().map(|(key, values)| (named(key), values)).collect() }
}

fn of_group(cluster: &Cluster, names: &RunNames, id: &GroupId) -> Sheet {
    let Some(group) = cluster.groups.group(id) else { return Sheet::default() };
    let mut rows: Vec<(String, Vec<Option<String>>)> = Vec::new();
    let mut add = |title: String, value: String| rows.push((title, vec![Some(value)]));
    let (home, _, coordinator) = group.coordinator;
    add(
        "coordinator".into(),
        format!("{}, leader of {}", names.node_name(coordinator), names.partition_name(home)),
    );
    add("state".into(), group.state.to_string());
    let counted = if group.is_modern() { "epoch" } else { "generation" };
    add(counted.into(), group.generation.to_string());
    let owned = |node: Option<NodeId>| {
        let owned = node.and_then(|node| cluster.groups.owner(node)).filter(|owned| owned.group == *id);
        owned.map_or_else(Vec::new, |owned| owned.partitions.clone())
    };
    let list = |partitions: &[TopicPartition]| {
        let partitions: BTreeSet<&TopicPartition> = partitions.iter().collect();
        let names: Vec<String> = partitions.into_iter().map(|id| names.partition_name(*id)).collect();
        if names.is_empty() { "owns no partition".into() } else { format!("owns {}", names.join(", ")) }
    };
    let mut all = BTreeSet::new();
    for member in &group.members {
        let node = group.node_of(member);
        let partitions = owned(node);
        all.extend(partitions.iter().copied());
        let name = node.map_or_else(|| member.to_string(), |node| names.node_name(node));
        add(format!("member {name}"), list(&partitions));
    }
    if group.members.is_empty() && group.state != GroupState::Empty {
        add("members".into(), "none".into());
    }
    for progress in &group.progress {
        let Some(commit) = progress.commits.last().filter(|commit| !commit.forgotten) else { continue };
        let owner = if all.contains(&progress.partition) { "" } else { ", no owner" };
        add(
            format!("committed in {}", names.partition_name(progress.partition)),
            format!("@{} at {}{owner}", commit.offset, at(commit.at)),
        );
    }
    Sheet { columns: Vec::new(), rows }
}

fn at(at: Instant) -> String {
    format!("{}s", crate::report::words::seconds(at.0, 3))
}
