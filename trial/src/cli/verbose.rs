//! Prints the events of a run, one per line, for `-v` and `trial trace show`.

mod chosen;
mod start;

use std::{collections::BTreeMap, io::Write};

use trial_library::conversation::Row;
use trial_model::printable::printable;
use trial_model::{
    event::{Event, EventKind},
    time::Instant,
    units::{NodeId, NodeRole},
};
use trial_sim::trace::{Reader, Step, is_conversation, names::RunNames, world_event::WorldEvent, world_line};

pub use self::chosen::ChosenEvents;
use self::start::{StartOfCluster, is_of_start};
use super::{
    event_filter::EventFilter,
    output::{printed, stream},
    world_line::{WorldLine, node_called},
};
use crate::{
    report::words::{counted, grouped, seconds},
    scenario::file::{Coordination, Topology},
};

/// Explains the short forms in the lines of events.
const TERMS: &str = "terms: hw is the high watermark; 5..8 are offsets 5 to 7; {1,2} are broker ids";
/// Clusters with more servers than this have no columns: each line has the name of its node.
const COLUMNS: u32 = 15;

/// Prints events as they happen.
///
/// Unless everything is wanted, frequent events and the start of the cluster are left out, and commits are counted.
/// With a filter, the start is not left out, and all events of a kind that the filter names are printed.
pub struct Verbose {
    servers: ServerColumns,
    chosen: ChosenEvents,
    /// Which option prints the start of the cluster.
    start_option: &'static str,
    start: StartOfCluster,
    /// Counted events since the last line.
    counted: BTreeMap<EventKind, u64>,
    /// Folded requests, each printed in the place of its first event.
    pub rows: BTreeMap<usize, Row>,
    /// Whether a line was printed.
    has_printed: bool,
    /// Standard output was closed.
    closed: bool,
}

impl Verbose {
    /// For this cluster, if it is known. With `everything`, frequent events are printed, too.
    pub fn new(topology: Option<&Topology>, everything: bool) -> Verbose {
        let columns = |it: &Topology| ServerColumns {
            coordination: it.coordination,
            voters: it.voter_count(),
            brokers: it.brokers,
        };
        Verbose {
            servers: topology.map(columns).unwrap_or_default(),
            chosen: ChosenEvents::new(EventFilter::default(), everything),
            start_option: "-vv",
            start: if everything { StartOfCluster::Over } else { StartOfCluster::default() },
            counted: BTreeMap::new(),
            rows: BTreeMap::new(),
            has_printed: false,
            closed: false,
        }
    }

    /// Prints only the events that `filter` chooses. For commands that have its options.
    pub fn choosing(mut self, filter: EventFilter) -> Verbose {
        if filter.is_given() {
            self.start = StartOfCluster::Over;
        }
        self.start_option = "--from 0s";
        self.chosen.filter = filter;
        self
    }

    /// Whether nothing more can be printed, because the reader of standard output has closed it.
    pub fn is_closed(&self) -> bool {
        self.closed
    }

    /// Takes an event that a node reports, and prints it if it is wanted.
    pub fn event(&mut self, at: Instant, node: NodeId, event: &Event, names: &RunNames) {
        if matches!(event, Event::RecordAcked { .. } | Event::Delivered { .. }) {
            // Clients write or read records, so the cluster has started.
            self.end_start(at);
        }
        let number = self.chosen.seen();
        let row = self.rows.get(&number).map(Row::to_string);
        if !self.chosen.has_event(at, node, event, names) && row.is_none() {
            return;
        }
        let kind = event.kind();
        if self.is_only_counted(kind) {
            self.end_start(at);
            *self.counted.entry(kind).or_default() += 1;
            return;
        }
        let column = self.column(Some(node), &names.node_name(node));
        let text = row.unwrap_or_else(|| event.show(names).to_string());
        let text = if is_conversation(event) { format!("#{number} {text}") } else { text };
        let line = self.line(at, &column, kind.name(), &text);
        self.say(at, line, is_of_start(node, event));
    }

    /// Takes the line of a world event, such as a crash, and prints it if it is wanted.
    pub fn world_text(&mut self, at: Instant, text: &str, names: &RunNames) {
        let line = WorldLine::of(text);
        if !self.chosen.has_world(at, &line, names) {
            return;
        }
        let (line, of_start) = match line {
            WorldLine::Phase(phase) => {
                (format!("{:>8}  ── {phase}", seconds(at.0, 3)), phase == "chaos" && at.0 == 0)
            }
            WorldLine::Node { name, kind, text } => {
                let node = node_called(name, names);
                let in_column =
                    self.has_columns() && node.is_some_and(|node| node.role() != NodeRole::Client);
                let text = if in_column { format!("{name} {text}") } else { text.into() };
                (self.line(at, &self.column(node, name), kind, &text), kind == "node.start")
            }
            WorldLine::FaultBegan { id, nodes } => {
                let text = format!("{id}: {}", nodes.join(" "));
                (self.line(at, &self.column(None, "nemesis"), "fault.begin", &text), false)
            }
            WorldLine::FaultEnded { id } => {
                (self.line(at, &self.column(None, "nemesis"), "fault.end", id), false)
            }
        };
        self.say(at, line, of_start);
    }

    fn has_columns(&self) -> bool {
        self.servers.voters + self.servers.brokers <= COLUMNS
    }

    /// Marks the node's column, as in `c·· ···` for controller 1 of three. Clients, and nodes of large clusters, are
    /// shown by name.
    fn column(&self, node: Option<NodeId>, name: &str) -> String {
        if !self.has_columns() {
            return format!("{name:<14}");
        }
        let width = usize::try_from(self.servers.voters + self.servers.brokers + 1).unwrap_or(usize::MAX);
        match node.filter(|node| node.role() != NodeRole::Client) {
            Some(node) => self.servers.mark(node),
            None => format!("{name:<width$}"),
        }
    }

    fn line(&self, at: Instant, column: &str, kind: &str, text: &str) -> String {
        format!("{:>8}  {column}  {kind:<19} {}", seconds(at.0, 3), printable(text)).trim_end().into()
    }

    /// Whether events of this kind are only counted: a group or a cleaner repeats them all the time.
    fn is_only_counted(&self, kind: EventKind) -> bool {
        let repeated = matches!(
            kind,
            EventKind::CommitSent
                | EventKind::OffsetAccepted
                | EventKind::CommitAcked
                | EventKind::Processed
                | EventKind::LogCleaning
                | EventKind::LogCleaned
        );
        // These would bury the folded requests.
        let is_work =
            matches!(kind, EventKind::ProgramFetched | EventKind::ProgramCommitted | EventKind::ProgramWrote);
        (repeated || is_work && !self.rows.is_empty())
            && !self.chosen.everything
            && !self.chosen.filter.names_kind(kind.name())
    }

    /// Prints a line. Keeps it back if it belongs to the start of the cluster, and the start is not over.
    fn say(&mut self, at: Instant, line: String, of_start: bool) {
        if of_start {
            if let Some(line) = self.start.keep(line) {
                self.print(&line);
            }
        } else {
            self.end_start(at);
            self.print(&line);
        }
    }

    fn end_start(&mut self, at: Instant) {
        let kept = self.start.end();
        if kept.len() > 3 {
            let (at, lines) = (seconds(at.0, 3), counted(kept.len(), "line"));
            let option = self.start_option;
            self.print(&format!(
                "{at:>8}  … the cluster has started: {lines} left out, {option} prints them"
            ));
        } else {
            kept.iter().for_each(|line| self.print(line));
        }
    }

    fn print(&mut self, line: &str) {
        if !std::mem::replace(&mut self.has_printed, true) && self.has_columns() {
            self.write(&self.servers.legend());
            self.write(&format!("{:>8}  {TERMS}", ""));
        }
        self.print_counts();
        self.write(line);
    }

    /// Says how often the counted events happened since the last line.
    fn print_counts(&mut self) {
        let counts = std::mem::take(&mut self.counted);
        if !counts.is_empty() {
            let counts: Vec<String> =
                counts.iter().map(|(kind, many)| format!("{} ×{}", kind.name(), grouped(*many))).collect();
            self.write(&format!("{:>8}  … {}", "", counts.join(", ")));
        }
    }

    fn write(&mut self, line: &str) {
        // `Output` reports write errors of standard output.
        self.closed |= stream().write_all(format!("{}\n", printed(line)).as_bytes()).is_err();
    }
}

impl Reader for Verbose {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        for event in step.events {
            self.event(step.at, step.node, event, names);
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, names: &RunNames) {
        self.world_text(at, &world_line(event, names), names);
    }
}

/// Prints what was kept back. Says if a filter fits no event.
impl Drop for Verbose {
    fn drop(&mut self) {
        // If the run ended during the start of the cluster, there are no other lines to print.
        for line in self.start.end() {
            self.print(&line);
        }
        if !self.has_printed && self.counted.is_empty() && self.chosen.filter.is_given() {
            self.write(&format!(
                "{:>8}  none of the run's {} fits",
                "",
                counted(self.chosen.seen(), "event")
            ));
        }
        self.print_counts();
    }
}

/// A column for each server.
#[derive(Clone, Copy, Default)]
struct ServerColumns {
    coordination: Coordination,
    voters: u32,
    brokers: u32,
}

impl ServerColumns {
    /// `c·· ···` for the first of three controllers, `z·· ···` for a server of ZooKeeper.
    fn mark(self, node: NodeId) -> String {
        let place = |many: u32, role: NodeRole, letter: char| -> String {
            (1..=many)
                .map(|nth| if node.role() == role && node.nth() == nth { letter } else { '·' })
                .collect()
        };
        let voter = if node.is_zookeeper() { 'z' } else { 'c' };
        format!(
            "{} {}",
            place(self.voters, NodeRole::Controller, voter),
            place(self.brokers, NodeRole::Broker, 'b')
        )
    }

    /// Explains the columns.
    fn legend(self) -> String {
        let examples: Vec<String> =
            [(self.voters, self.coordination.voter(self.voters)), (self.brokers, NodeId::broker(1))]
                .into_iter()
                .filter(|(many, _)| *many > 0)
                .map(|(_, node)| format!("{} is {node}", self.mark(node)))
                .collect();
        format!("{:>8}  columns: {}; clients have their names", "", examples.join(", "))
    }
}
