//! Sequence diagrams in Mermaid's language, which GitHub and many editors draw.

use std::fmt::Write as _;

use trial_model::printable::picture;

use crate::report::words::shortened;

/// Diagrams with more lines are not readable.
const LINES: usize = 200;
/// Mermaid refuses longer texts than 50,000 characters.
const LENGTH: usize = 49_000;
/// A longer text is cut. The diagram would be as wide as the text.
const TEXT: usize = 400;

/// A diagram while it is written.
#[derive(Debug, Default)]
pub struct SequenceDiagram {
    /// The names of all nodes, in the order of their columns.
    names: Vec<String>,
    /// Whether a line names the node. The others are not drawn.
    drawn: Vec<bool>,
    lines: Vec<Line>,
    /// The length of the lines and of the nodes in them.
    length: usize,
    left_out: usize,
}

#[derive(Debug)]
enum Line {
    Whole(String),
    /// The text of a note over all nodes.
    OverAll(String),
}

impl SequenceDiagram {
    /// An empty diagram of nodes with these names, from left to right.
    pub fn of(names: Vec<String>) -> SequenceDiagram {
        SequenceDiagram { drawn: vec![false; names.len()], names, ..SequenceDiagram::default() }
    }

    /// An arrow between two nodes, given by their places in the list of names.
    pub(crate) fn arrow(&mut self, from: usize, to: usize, what: &str) {
        self.add(&[from, to], Line::Whole(format!("{}->>{}: {}", id(from), id(to), text(what))));
    }

    /// A note over a node.
    pub fn note(&mut self, node: usize, what: &str) {
        self.add(&[node], Line::Whole(format!("Note over {}: {}", id(node), text(what))));
    }

    /// A note over all nodes that are drawn.
    pub(crate) fn note_over_all(&mut self, what: &str) {
        self.add(&[], Line::OverAll(text(what)));
    }

    fn add(&mut self, nodes: &[usize], line: Line) {
        let (Line::Whole(text) | Line::OverAll(text)) = &line;
        let new = nodes.iter().filter(|node| !self.drawn[**node]);
        let length =
            self.length + text.len() + 24 + new.map(|node| self.participant(*node).len()).sum::<usize>();
        // After the first line without room, later ones would give a wrong picture.
        if self.left_out > 0 || self.lines.len() == LINES || length > LENGTH {
            self.left_out += 1;
            return;
        }
        nodes.iter().for_each(|node| self.drawn[*node] = true);
        self.length = length;
        self.lines.push(line);
    }

    fn participant(&self, node: usize) -> String {
        format!("  participant {} as {}\n", id(node), text(&self.names[node]))
    }

    /// The number of lines without room.
    pub fn left_out(&self) -> usize {
        self.left_out
    }

    /// The diagram, with a remark that is not drawn.
    pub fn text(&self, remark: &str) -> String {
        let nodes: Vec<usize> = (0..self.names.len()).filter(|node| self.drawn[*node]).collect();
        let mut out = String::from("sequenceDiagram\n");
        nodes.iter().for_each(|node| out.push_str(&self.participant(*node)));
        for line in &self.lines {
            let _ = match (line, &nodes[..]) {
                (Line::Whole(line), _) => writeln!(out, "  {line}"),
                (Line::OverAll(_), []) => Ok(()),
                (Line::OverAll(text), [only]) => writeln!(out, "  Note over {}: {text}", id(*only)),
                (Line::OverAll(text), [first, .., last]) => {
                    writeln!(out, "  Note over {},{}: {text}", id(*first), id(*last))
                }
            };
        }
        if !remark.is_empty() {
            let _ = writeln!(out, "  %% {}", text(remark));
        }
        out
    }
}

/// Mermaid has many words that are no names: `end`, `note`, `rect`.
fn id(node: usize) -> String {
    format!("n{}", node + 1)
}

/// Text on one line. Characters with a meaning in Mermaid, HTML or formulas become entity codes.
fn text(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in shortened(text, TEXT).chars() {
        match picture(c).unwrap_or(c) {
            c @ (';' | '#' | '<' | '>' | '%' | '$' | '`' | '&' | '\\' | '"') => {
                let _ = write!(out, "#{};", u32::from(c));
            }
            c => out.push(c),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_names() {
        let names = ["end", "shop-1", "shop.1", "unused"].map(String::from).to_vec();
        let mut diagram = SequenceDiagram::of(names);
        diagram.note_over_all("begins");
        diagram.arrow(2, 0, "a;b #1 <i>");
        diagram.note(1, "%%{x}%% $$y$$\nend");
        let expected = "sequenceDiagram\n  participant n1 as end\n  participant n2 as shop-1\n  participant n3 as shop.1\n\
            \x20 Note over n1,n3: begins\n  n3->>n1: a#59;b #35;1 #60;i#62;\n\
            \x20 Note over n2: #37;#37;{x}#37;#37; #36;#36;y#36;#36;␊end\n  %% why\n";
        assert_eq!(diagram.text("why"), expected);
    }

    #[test]
    fn a_diagram_has_no_more_than_mermaid_takes() {
        let mut diagram = SequenceDiagram::of(vec!["#".repeat(300); 3]);
        (0..100).for_each(|_| diagram.arrow(0, 1, &"#".repeat(300)));
        diagram.note(2, "it would fit");
        let length = diagram.text("").len();
        assert!((40_000..50_000).contains(&length), "{length}");
        assert_eq!(diagram.left_out(), 101 - diagram.lines.len());
    }
}
