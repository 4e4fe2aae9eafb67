//! When messages waited for the bandwidth of a machine.

use std::{collections::BTreeMap, ops::Range};

use trial_model::{time::Instant, units::NodeId};
use trial_trace::congestion::{InterfaceLimit, Saturation};

use super::{Network, link::FULL};

#[derive(Clone, Debug, Default)]
pub(super) struct Saturations(BTreeMap<(InterfaceLimit, NodeId, NodeId), Vec<Saturation>>);

impl Saturations {
    /// A message has waited `during` this time for an interface with so many connections.
    pub(super) fn note(
        &mut self,
        ends: (NodeId, NodeId),
        (limit, connections): (InterfaceLimit, usize),
        during: Range<Instant>,
    ) {
        let (known, longest) =
            (self.0.entry((limit, ends.0, ends.1)).or_default(), during.end.0 - during.start.0);
        match known.last_mut().filter(|it| during.start.0 <= it.during.end.0 + FULL) {
            Some(it) => {
                it.during.end = during.end;
                (it.connections, it.longest) = (it.connections.max(connections), it.longest.max(longest));
            }
            None => known.push(Saturation { ends, limit, during, connections, longest }),
        }
    }
}

impl Network {
    /// All times in which messages waited for the bandwidth of a machine.
    pub fn saturations(&self) -> Vec<Saturation> {
        self.interfaces.iter().flat_map(|it| it.saturations.0.values().flatten().cloned()).collect()
    }
}
