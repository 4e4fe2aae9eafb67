//! The events that explain the failure of a user's program.
//!
//! Its decisions lie in its own code, so no event is the wrong one. The list has the faults, what the program had just done
//! when one hit it, and its own word of the failure.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{event::Event, protocol::ApiKey, units::NodeId};
use trial_sim::trace::world_event::WorldEvent;

use super::{Case, EventSource};

/// At most `room` entries of the trace, the most telling ones.
pub(super) fn entries(case: &Case, room: usize) -> Vec<usize> {
    // The last entry of each kind of work, and the last commit of each partition, by program.
    let mut last: BTreeMap<NodeId, BTreeMap<_, usize>> = BTreeMap::new();
    let mut weighed: BTreeSet<(u8, usize)> = BTreeSet::new();
    let entries =
        case.record.entries.iter().enumerate().take_while(|(_, entry)| entry.at <= case.violation.at);
    for (nth, entry) in entries {
        match &entry.what {
            EventSource::Stated { node, event, .. } => match event {
                Event::ProgramStarted {} => {
                    weighed.extend(last.insert(*node, BTreeMap::new()).map(|_| (1, nth)));
                }
                Event::ProgramPrinted { line } if line.starts_with("FAIL") => drop(weighed.insert((5, nth))),
                Event::ProgramRefused { .. } | Event::ProgramEnded { asked: false, .. } => {
                    weighed.insert((4, nth));
                }
                // Every JVM writes its counters there.
                Event::ProgramWrote { file } if file.starts_with("/tmp/hsperfdata_") => {}
                Event::ProgramRequest { request } if request.api == ApiKey::DeleteRecords => {
                    last.entry(*node).or_default().insert((event.kind(), None), nth);
                }
                Event::ProgramCommitted { .. }
                | Event::ProgramSynced { .. }
                | Event::ProgramWrote { .. }
                | Event::ProgramPrinted { .. }
                | Event::RecordAcked { .. } => {
                    let committed = event.group().and(event.partition());
                    last.get_mut(node)
                        .into_iter()
                        .for_each(|work| work.extend([((event.kind(), committed), nth)]));
                }
                _ => {}
            },
            EventSource::Done(WorldEvent::FaultBegan { .. }) => drop(weighed.insert((3, nth))),
            EventSource::Done(WorldEvent::NodeStopped { node, .. } | WorldEvent::Paused { node }) => {
                weighed
                    .extend(last.get(node).into_iter().flat_map(|work| work.values()).map(|nth| (2, *nth)));
            }
            EventSource::Done(_) => {}
        }
    }
    weighed.into_iter().rev().take(room).map(|(_, nth)| nth).collect()
}
