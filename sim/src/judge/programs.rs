//! What is known of the user's programs: what they have printed, were refused and have committed.

use std::collections::{BTreeMap, VecDeque};

use trial_model::{
    event::Event,
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicPartition},
};

use super::found::{Label, Violation};

/// A report shows so many of a program's last lines, and of its refusals.
const SHOWN: usize = 3;

/// What the programs of a run have done.
#[derive(Default)]
pub struct ProgramHistory {
    /// The nodes that run programs.
    nodes: Vec<NodeId>,
    /// The last lines of each program's present process.
    last_lines: BTreeMap<NodeId, VecDeque<String>>,
    /// What programs were refused, each as the end of a sentence.
    pub refusals: Vec<(NodeId, String)>,
    /// Whether a program has reached an assertion that can fail a run.
    pub(crate) has_assertions: bool,
    /// The groups that programs have joined or have committed to.
    pub(crate) groups: BTreeMap<GroupId, ProgramGroup>,
    /// The commits that have moved a committed offset back.
    pub(crate) rewinds: Vec<Rewind>,
    /// The goals of assertions, and how often each was reached.
    pub goals: BTreeMap<String, u64>,
}

#[derive(Default)]
pub(crate) struct ProgramGroup {
    pub(crate) members: Vec<NodeId>,
    pub(crate) committed: BTreeMap<TopicPartition, Offset>,
}

pub(crate) struct Rewind {
    pub(crate) at: Instant,
    pub(crate) node: NodeId,
    pub(crate) group: GroupId,
    pub(crate) partition: TopicPartition,
    pub(crate) from: Offset,
    pub(crate) to: Offset,
}

impl ProgramHistory {
    pub(super) fn of(nodes: Vec<NodeId>) -> ProgramHistory {
        ProgramHistory { nodes, ..ProgramHistory::default() }
    }

    /// Whether a node runs a program.
    #[inline]
    pub fn has(&self, node: NodeId) -> bool {
        self.nodes.contains(&node)
    }

    pub(super) fn event(&mut self, at: Instant, node: NodeId, event: &Event) {
        match event {
            Event::ProgramStarted {} => drop(self.last_lines.remove(&node)),
            Event::ProgramPrinted { line } if !line.is_empty() => {
                let lines = self.last_lines.entry(node).or_default();
                lines.push_back(line.clone());
                lines.drain(..lines.len().saturating_sub(SHOWN));
            }
            Event::ProgramRefused { what } => self.refusals.push((node, what.clone())),
            Event::ProgramAsserted { message, is_goal: true, holds, .. } => {
                *self.goals.entry(message.clone()).or_default() += u64::from(*holds);
            }
            Event::ProgramAsserted { .. } => self.has_assertions = true,
            Event::ProgramRebalances { group } => drop(self.group_of(group, node)),
            Event::ProgramCommitted { group, partition, offset } => {
                let former = self.group_of(group, node).committed.insert(*partition, *offset);
                let rewind = |from| Rewind {
                    at,
                    node,
                    group: group.clone(),
                    partition: *partition,
                    from,
                    to: *offset,
                };
                self.rewinds.extend(former.filter(|former| former > offset).map(rewind));
            }
            _ => {}
        }
    }

    fn group_of(&mut self, id: &GroupId, member: NodeId) -> &mut ProgramGroup {
        let group = self.groups.entry(id.clone()).or_default();
        if !group.members.contains(&member) {
            group.members.push(member);
        }
        group
    }

    pub(crate) fn last_line(&self, node: NodeId) -> Option<&str> {
        self.last_lines.get(&node)?.back().map(String::as_str)
    }

    /// Adds what a program has printed last.
    pub(crate) fn with_last_words(&self, violation: Violation, node: NodeId) -> Violation {
        let lines = self.last_lines.get(&node).into_iter().flatten();
        lines.fold(violation, |it, line| it.line(Label::Printed, line.clone()))
    }

    /// Adds what a program was refused.
    pub(crate) fn with_refusals(&self, violation: Violation, node: NodeId) -> Violation {
        let refusals = self.refusals.iter().filter(|(refused, _)| *refused == node).take(SHOWN);
        refusals.fold(violation, |it, (_, what)| it.line(Label::Refused, format!("it {what}")))
    }
}

/// What follows the word `FAIL` at the beginning of a line.
pub(crate) fn failure_in(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("FAIL").filter(|rest| rest.is_empty() || rest.starts_with([' ', ':']))?;
    Some(Some(rest.trim_start_matches([' ', ':'])).filter(|rest| !rest.is_empty()).unwrap_or(line))
}

/// The words that tell one kind of failure from another: those before the first colon, unless they have digits.
pub(crate) fn gist(failure: &str) -> String {
    let words = failure.split(':').next().unwrap_or_default().split_whitespace();
    words.filter(|word| !word.contains(|it: char| it.is_ascii_digit())).take(8).collect::<Vec<_>>().join(" ")
}

/// The end of a sentence about a program with this status.
pub fn how_it_ends(status: i32) -> String {
    if status < 0 {
        format!("is ended by signal {}", -status)
    } else {
        format!("ends with exit code {status}")
    }
}

/// Whether a refusal is that of a system call.
pub(crate) fn is_of_system_call(refusal: &str) -> bool {
    refusal.starts_with("makes system call")
}
