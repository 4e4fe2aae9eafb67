//! What programs have printed, and how they have shut down.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{event::Event, time::Instant, units::NodeId};

use crate::trace::names::{RunNames, VERIFY};

/// At least this many lines of a process are kept. Go may print the stacks of all goroutines after its error.
const KEPT: usize = 5_000;
const SIGKILL: i32 = 9;

pub(crate) struct PrintedLine {
    pub at: Instant,
    pub text: String,
}

#[derive(Default)]
pub(crate) struct ProgramOutput {
    /// The last lines of each program's present process, without empty ones.
    lines: BTreeMap<NodeId, Vec<PrintedLine>>,
    /// The statuses with which programs have ended after SIGTERM.
    shutdowns: BTreeSet<(NodeId, i32)>,
}

impl ProgramOutput {
    pub fn event(&mut self, at: Instant, node: NodeId, event: &Event) {
        match event {
            Event::ProgramStarted {} => drop(self.lines.remove(&node)),
            Event::ProgramPrinted { line } if !line.is_empty() => {
                let lines = self.lines.entry(node).or_default();
                if lines.len() == 2 * KEPT {
                    lines.drain(..KEPT);
                }
                lines.push(PrintedLine { at, text: line.clone() });
            }
            Event::ProgramEnded { status, asked: true } if node != VERIFY => {
                self.shutdowns.insert((node, *status));
            }
            _ => {}
        }
    }

    pub fn lines(&self, node: NodeId) -> &[PrintedLine] {
        self.lines.get(&node).map_or(&[], Vec::as_slice)
    }

    pub fn last_error(&self, node: NodeId) -> Option<&str> {
        self.lines(node).iter().map(|it| it.text.as_str()).rfind(|it| super::message::is_error(it))
    }

    /// A sentence for each program that was killed after SIGTERM, or has ended with an error code then.
    pub fn unclean_shutdowns(&self, names: &RunNames) -> Vec<String> {
        let remark = |&(node, status): &(NodeId, i32)| {
            let name = names.node_name(node);
            match signal_of(status) {
                Some(SIGKILL) => Some(format!("{name} did not shut down after SIGTERM, and was killed")),
                None if status != 0 => Some(format!("{name} ended with exit code {status} after SIGTERM")),
                _ => None,
            }
        };
        self.shutdowns.iter().filter_map(remark).collect()
    }
}

/// The signal that ended a process. A shell reports that of its child as 128 plus the signal.
pub(super) fn signal_of(status: i32) -> Option<i32> {
    match status {
        ..0 => Some(-status),
        129..160 => Some(status - 128),
        _ => None,
    }
}

/// What follows the word `FAIL`, `FAILS`, `FAILED`, `FAILURE` or `FAILURES` at the beginning of a line.
pub(crate) fn failure_in(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("FAIL")?;
    let end = rest.find(|it: char| !it.is_alphanumeric() && !"_-=".contains(it)).unwrap_or(rest.len());
    let (ending, text) = (&rest[..end], rest[end..].trim_start_matches([' ', ':', '!', ',']));
    // `FAILED: 0` is a count.
    let fails = ending.is_empty() || ["S", "ED", "URE", "URES"].contains(&ending) && text != "0";
    fails.then_some(if text.is_empty() { line } else { text })
}
