//! Folds the requests and failed connections in a recorded trace.

use std::collections::BTreeMap;

use trial_library::conversation::{Conversation, EventMark, Row};
use trial_sim::trace::is_conversation;

use super::recorded::{RecordedTrace, TraceEntry, TraceLine};
use crate::cli::{
    event_filter::EventFilter,
    rundir::Unreadable,
    world_line::{WorldLine, node_called},
};

/// The rows that the filter chooses, by the numbers of their first events. Without a filter, those with trouble.
pub fn rows(mut trace: RecordedTrace, filter: &EventFilter) -> Result<BTreeMap<usize, Row>, Unreadable> {
    let (mut conversation, mut number) = (Conversation::default(), 0);
    while let Some(line) = trace.next() {
        let (TraceLine { at, entry, .. }, names) = (line?, trace.names());
        match entry {
            TraceEntry::Event(node, event) => {
                let is_wanted = is_conversation(&event)
                    && !filter.wants_each(&event)
                    && filter.has_moment(number, at)
                    && filter.has_event(node, &event, names);
                conversation.event(EventMark { number, at }, node, &event, is_wanted, names);
            }
            TraceEntry::World(text) => {
                if let WorldLine::Node { name, kind: "node.crash" | "node.stop", .. } = WorldLine::of(&text) {
                    node_called(name, names)
                        .into_iter()
                        .for_each(|node| conversation.process_ended(at, node));
                }
            }
        }
        number += 1;
    }
    let chosen = conversation.rows().into_iter().filter(|it| it.is_trouble || filter.is_given());
    Ok(chosen.map(|it| (it.first.number, it)).collect())
}
