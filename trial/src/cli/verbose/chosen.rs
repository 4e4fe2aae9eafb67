//! Decides for each event of a run whether it is printed.

use std::collections::BTreeMap;

use trial_model::{
    event::Event,
    time::Instant,
    units::{NodeId, NodeSet},
};
use trial_sim::trace::{is_chatter, is_echo, names::RunNames};

use crate::cli::{
    event_filter::EventFilter,
    world_line::{WorldLine, nodes_called},
};

/// Decides which events are wanted. It must get every event of the run once, in order, because a filter may name events
/// by their numbers.
pub struct ChosenEvents {
    /// Also choose frequent events, as `-vv` does.
    pub everything: bool,
    /// What the command line chooses.
    pub filter: EventFilter,
    /// The nodes that each fault hits, while it lasts.
    faults: BTreeMap<String, NodeSet>,
    /// How many events it has seen.
    seen: usize,
}

impl ChosenEvents {
    /// The events that `filter` fits. With `everything`, frequent events are among them.
    pub fn new(filter: EventFilter, everything: bool) -> ChosenEvents {
        ChosenEvents { everything, filter, faults: BTreeMap::new(), seen: 0 }
    }

    /// How many events it has seen.
    pub fn seen(&self) -> usize {
        self.seen
    }

    /// Whether an event that a node reports is wanted.
    pub fn has_event(&mut self, at: Instant, node: NodeId, event: &Event, names: &RunNames) -> bool {
        let number = self.count();
        let frequent =
            !self.everything && !self.filter.wants_each(event) && (is_chatter(event) || is_echo(event));
        !frequent && self.filter.has_moment(number, at) && self.filter.has_event(node, event, names)
    }

    /// Whether a world event, such as a crash, is wanted.
    pub fn has_world(&mut self, at: Instant, line: &WorldLine<'_>, names: &RunNames) -> bool {
        let number = self.count();
        let (kind, nodes) = match line {
            WorldLine::Phase(_) => {
                return self.filter.is_of_everything() && self.filter.has_moment(number, at);
            }
            WorldLine::Node { name, kind, .. } => (*kind, nodes_called([*name], names)),
            WorldLine::FaultBegan { id, nodes } => {
                let nodes = nodes_called(nodes.iter().copied(), names);
                self.faults.insert((*id).into(), nodes.clone());
                ("fault.begin", nodes)
            }
            WorldLine::FaultEnded { id } => ("fault.end", self.faults.remove(*id).unwrap_or_default()),
        };
        self.filter.has_moment(number, at) && self.filter.has_world(kind, &nodes)
    }

    fn count(&mut self) -> usize {
        self.seen += 1;
        self.seen - 1
    }
}
