//! Gives the fault `preempt` to a program's machine, and records its stalls.

use std::time::Duration;

use trial_model::units::NodeId;
use trial_programs::{SnapshotSink, StallFault, Stalls};

use super::guest::Guest;
use crate::{
    scenario::faults::preempt::{Preempt, StallPoint},
    trace::names::RunNames,
    world::{
        World,
        network::FaultId,
        stall::{Stall, ThreadUsage},
    },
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
}

impl World {
    /// Begins a fault with its seed, or ends it.
    pub(in crate::world) fn preempt(
        &mut self,
        node: NodeId,
        id: FaultId,
        fault: Option<Box<(Preempt, u64)>>,
    ) {
        let Some((machine, ..)) = self.programs.as_mut().and_then(|it| it.machine_of(node)) else { return };
        let Some((it, seed)) = fault.map(|it| *it) else { return machine.stalls.end(id.0.into()) };
        let only = it.only.map(|it| (it.site, it.instructions));
        machine
            .stalls
            .begin(id.0.into(), StallFault { seed, length: it.by.nanos(), steps: it.steps().into(), only });
    }

    pub(super) fn record_stalls(&mut self, guest: &mut Guest) {
        let (usage, seen) = (guest.thread_usage(), &mut self.of_programs.threads);
        if !seen.iter().any(|it| (it.0, it.1) == (guest.node, usage)) {
            seen.push((guest.node, usage, self.now));
        }
        for it in std::mem::take(&mut guest.machine.stalls.begun) {
            guest.excuse_delay(self.now, Duration::from_nanos(it.longest_delay()));
            self.of_programs.stalls.push(Stall {
                program: self.names.node_name(guest.node),
                at: self.now.0,
                length: it.length,
                point: StallPoint { site: it.site, instructions: it.steps },
                is_only: it.is_only,
                stack: Vec::new(),
            });
        }
    }

    /// Gives `sink` a snapshot at each [`Stall`] that is the only one of its fault.
    pub fn on_stall(&mut self, sink: &SnapshotSink) {
        for guest in self.programs.iter_mut().flat_map(|it| &mut it.guests) {
            guest.machine.stalls.sink = Some(sink.clone());
        }
    }
}
