//! Gives the fault `preempt` to a program's machine, and records its stalls.

use std::time::Duration;

use trial_model::units::NodeId;
use trial_programs::{SnapshotSink, StallFault, Stalls};
use trial_scenario::faults::preempt::{Preempt, StallPoint};
use trial_trace::names::RunNames;
use trial_world::{World, network::FaultId};

use super::{Programs, guest::Guest};
use crate::{
    ProgramOutcome,
    stall::{Stall, ThreadUsage},
};

impl Guest {
    fn thread_usage(&self) -> ThreadUsage {
        let Stalls { has_threads, has_workers, has_socket_workers, has_goroutines, .. } = self.machine.stalls;
        ThreadUsage { has_several: has_threads, has_workers, has_socket_workers, has_goroutines }
    }

    /// A note for the report, if a fault has ended without its only stall.
    pub(super) fn missed_stall(&self, names: &RunNames) -> Option<String> {
        self.machine.stalls.has_missed.then(|| {
            let name = names.node_name(self.node);
            format!(
                "no thread of {name} got to `preempt.only`; after a change of the program, remove that key"
            )
        })
    }

    pub(super) fn record_stalls(&mut self, world: &World, outcome: &mut ProgramOutcome) {
        let (now, usage) = (world.now(), self.thread_usage());
        if !outcome.threads.iter().any(|it| (it.0, it.1) == (self.node, usage)) {
            outcome.threads.push((self.node, usage, now));
        }
        for it in std::mem::take(&mut self.machine.stalls.begun) {
            self.excuse_delay(now, Duration::from_nanos(it.longest_delay()));
            outcome.stalls.push(Stall {
                program: world.names.node_name(self.node),
                at: now.0,
                length: it.length,
                point: StallPoint { site: it.site, instructions: it.steps },
                is_only: it.is_only,
                stack: Vec::new(),
            });
        }
    }
}

impl Programs {
    /// Begins a fault with its seed, or ends it.
    pub(super) fn preempt(&mut self, node: NodeId, id: FaultId, fault: Option<&(Preempt, u64)>) {
        let Some(Guest { machine, .. }) = self.guest(node) else { return };
        let Some(&(ref it, seed)) = fault else { return machine.stalls.end(id.0.into()) };
        let only = it.only.as_ref().map(|it| (it.site, it.instructions));
        machine
            .stalls
            .begin(id.0.into(), StallFault { seed, length: it.by.nanos(), steps: it.steps().into(), only });
    }
}

/// Gives `sink` a snapshot at each [`Stall`] that is the only one of its fault.
pub fn on_stall(world: &mut World, sink: &SnapshotSink) {
    for guest in world.guests::<Programs>().into_iter().flat_map(|it| &mut it.guests) {
        guest.machine.stalls.sink = Some(sink.clone());
    }
}
