//! Parses the lines of a trace about phases, faults, and starts and stops of nodes. `trace::world_line` writes them.
//!
//! The traces of simulated runs contain these events only as text.

use trial_model::units::{NodeId, NodeSet};
use trial_sim::trace::names::RunNames;

/// A world event, read from its line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorldLine<'a> {
    /// A phase of the run begins: `── settle`.
    Phase(&'a str),
    /// Something happens to a node: `broker-1       node.crash`.
    Node {
        /// The name of the node.
        name: &'a str,
        /// The kind of event.
        kind: &'a str,
        /// Details; often empty.
        text: &'a str,
    },
    /// A fault begins: `nemesis        fault.begin        cut-off: broker-1 broker-2`.
    FaultBegan {
        /// The fault's id.
        id: &'a str,
        /// The names of the nodes that it hits; empty if they are not known.
        nodes: Vec<&'a str>,
    },
    /// A fault ends.
    FaultEnded {
        /// The fault's id.
        id: &'a str,
    },
}

impl WorldLine<'_> {
    /// Reads a line.
    pub fn of(line: &str) -> WorldLine<'_> {
        if let Some(phase) = line.strip_prefix("── ") {
            return WorldLine::Phase(phase);
        }
        let (name, rest) = line.split_once(' ').unwrap_or((line, ""));
        let rest = rest.trim_start();
        let end = rest.find([' ', ',']).unwrap_or(rest.len());
        let (kind, text) = (&rest[..end], rest[end..].trim_start_matches([' ', ',']));
        match kind {
            "fault.begin" => {
                // Names of nodes contain neither colons nor spaces.
                let no_nodes = text.strip_suffix(':').map(|id| (id, ""));
                let (id, nodes) = no_nodes.or_else(|| text.rsplit_once(": ")).unwrap_or((text, ""));
                WorldLine::FaultBegan { id, nodes: nodes.split_whitespace().collect() }
            }
            "fault.end" => WorldLine::FaultEnded { id: text },
            _ => WorldLine::Node { name, kind, text },
        }
    }
}

/// The node with this name: `broker-1`, or a client by its name in the scenario.
pub fn node_called(name: &str, names: &RunNames) -> Option<NodeId> {
    names.node_named(name).or_else(|| {
        let (role, number) = name.rsplit_once('-')?;
        let number = number.parse().ok()?;
        match role {
            "broker" => Some(NodeId::broker(number)),
            "controller" => Some(NodeId::controller(number)),
            "zookeeper" => Some(NodeId::zookeeper(number)),
            "client" => Some(NodeId::client(number)),
            _ => None,
        }
    })
}

/// The nodes with these names.
pub fn nodes_called<'a>(called: impl IntoIterator<Item = &'a str>, names: &RunNames) -> NodeSet {
    called.into_iter().filter_map(|name| node_called(name, names)).collect()
}

#[cfg(test)]
mod tests {
    use trial_model::event::HaltReason;
    use trial_sim::trace::{
        world_event::{Phase, Stop, WorldEvent},
        world_line,
    };

    use super::*;

    #[test]
    fn every_line_is_read_as_it_was_written() {
        let mut names = RunNames::default();
        names.call(NodeId::client(1), "a-very-long-name-of-a-client");
        let node = NodeId::client(1);
        let name = "a-very-long-name-of-a-client";
        let stopped = |how, lost_disk| WorldEvent::NodeStopped { node, how, lost_disk };
        for (event, kind, text) in [
            (WorldEvent::NodeStarted { node }, "node.start", ""),
            (stopped(Stop::Crash, false), "node.crash", ""),
            (stopped(Stop::Crash, true), "node.crash", "disk lost"),
            (stopped(Stop::PowerLoss, true), "node.crash", "power lost, disk lost"),
            (stopped(Stop::Halted(HaltReason::Shutdown), false), "node.stop", ""),
            (WorldEvent::Paused { node }, "node.pause", ""),
            (WorldEvent::Resumed { node }, "node.resume", ""),
            (WorldEvent::DiskDamaged { node, hit: None, done: None }, "disk.damage", ""),
        ] {
            assert_eq!(WorldLine::of(&world_line(&event, &names)), WorldLine::Node { name, kind, text });
        }
        let nodes = NodeSet::new().with(node).with(NodeId::broker(2));
        let began = |id: &str, nodes| world_line(&WorldEvent::FaultBegan { id: id.into(), nodes }, &names);
        let line = began("cut: all", Some(nodes.clone()));
        let WorldLine::FaultBegan { id, nodes: hit } = WorldLine::of(&line) else { panic!("{line}") };
        assert_eq!((id, nodes_called(hit, &names)), ("cut: all", nodes));
        assert_eq!(
            WorldLine::of(&began("cut: all", None)),
            WorldLine::FaultBegan { id: "cut: all", nodes: Vec::new() }
        );
        let ended = world_line(&WorldEvent::FaultEnded { id: "cut: all".into() }, &names);
        assert_eq!(WorldLine::of(&ended), WorldLine::FaultEnded { id: "cut: all" });
        let phase = world_line(&WorldEvent::PhaseBegan(Phase::Settle), &names);
        assert_eq!(WorldLine::of(&phase), WorldLine::Phase("settle"));
    }
}
