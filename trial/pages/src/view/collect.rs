//! Collects the events of a recording, so that it can be shown like a simulated run. A recording has no messages,
//! so no event has a known cause.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use trial_model::time::Instant;
use trial_sim::trace::{
    Reader, Step,
    causes::{CausalTrace, EventSource, TraceEntry, TracedStep},
    names::RunNames,
    world_event::WorldEvent,
};

/// Collects the events that it reads. Clones share one collection.
#[derive(Clone, Default)]
pub struct EventCollector(Arc<Mutex<CausalTrace>>);

impl EventCollector {
    fn record(&self) -> MutexGuard<'_, CausalTrace> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes out what was collected.
    pub fn take(&self) -> CausalTrace {
        std::mem::take(&mut self.record())
    }
}

impl Reader for EventCollector {
    fn step(&mut self, step: Step<'_>, _: &RunNames) {
        let mut record = self.record();
        let id = record.steps.push(TracedStep {
            at: step.at,
            node: step.node,
            nth: step.nth,
            input: step.input,
            cause: None,
            before: None,
            sent: Vec::new(),
            got: Vec::new(),
        });
        for event in step.events {
            add(
                &mut record,
                step.at,
                EventSource::Stated { node: step.node, step: id, event: event.clone() },
            );
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, _: &RunNames) {
        add(&mut self.record(), at, EventSource::Done(event.clone()));
    }
}

fn add(record: &mut CausalTrace, at: Instant, what: EventSource) {
    let number = record.entries.len();
    record.entries.push(TraceEntry { number, at, what });
    record.events += 1;
}
