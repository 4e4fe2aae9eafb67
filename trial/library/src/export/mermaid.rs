//! A sequence diagram in Mermaid's language, which GitHub and many editors draw.

use std::io::{self, Write};

use trial_model::{time::Instant, units::NodeId};

use super::{Exported, ExportedRun, Window};
use crate::{escape::mermaid::SequenceDiagram, report::words::seconds};

/// A line of the diagram: an arrow or a note.
enum DiagramLine {
    Arrow { from: NodeId, to: NodeId },
    Note { node: NodeId },
    Everywhere,
}

pub(super) fn write(run: &ExportedRun<'_>, window: &Window, out: &mut dyn Write) -> io::Result<Exported> {
    let mut lines: Vec<(Instant, DiagramLine, String)> = Vec::new();
    for entry in run.entries(window) {
        let (node, kind, text) = run.shown(entry);
        lines.push(match node {
            Some(node) => (entry.at, DiagramLine::Note { node }, format!("{kind} {text}")),
            None => (entry.at, DiagramLine::Everywhere, text),
        });
    }
    let events = lines.len();
    for (sent, got, text) in run.messages(window) {
        lines.push((got.at, DiagramLine::Arrow { from: sent.node, to: got.node }, text));
    }
    let messages = lines.len() - events;
    lines.sort_by_key(|(at, ..)| *at);
    let mut nodes: Vec<NodeId> = lines.iter().flat_map(|(_, line, _)| nodes_of(line)).collect();
    nodes.sort_unstable();
    nodes.dedup();
    let column = |node: &NodeId| nodes.binary_search(node).unwrap_or_default();
    let mut diagram = SequenceDiagram::of(nodes.iter().map(|node| run.names.node_name(*node)).collect());
    for (at, line, text) in &lines {
        let text = format!("{} {text}", seconds(at.0, 4));
        match line {
            DiagramLine::Arrow { from, to } => diagram.arrow(column(from), column(to), &text),
            DiagramLine::Note { node } => diagram.note(column(node), &text),
            DiagramLine::Everywhere => diagram.note_over_all(&text),
        }
    }
    let left_out = diagram.left_out();
    let remark = match left_out {
        0 => String::new(),
        _ => format!("{left_out} later lines are left out: choose a shorter time or fewer nodes"),
    };
    out.write_all(diagram.text(&remark).as_bytes())?;
    Ok(Exported { events, messages, left_out })
}

fn nodes_of(line: &DiagramLine) -> Vec<NodeId> {
    match line {
        DiagramLine::Arrow { from, to } => vec![*from, *to],
        DiagramLine::Note { node } => vec![*node],
        DiagramLine::Everywhere => Vec::new(),
    }
}
