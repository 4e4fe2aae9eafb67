//! How the world shows a run to the judge and to the inspector.

use std::sync::Arc;

use trial_model::{
    machine::{Effects, Input},
    time::Instant,
    units::NodeId,
};
use trial_trace::{
    InputKind,
    batch::{Aside, Batch},
    clock::NodeClock,
    observer::{Observer, Recovery, StepWatch, SteppedNode},
    world_event::WorldEvent,
};

use crate::{Inspector, Judge, found::EarlyViolation, wire::WireFact};

/// What reaches the judge beside the events, as an [`Aside`] of a batch.
#[derive(Clone)]
pub enum JudgeAside {
    /// What the inspector has found in the nodes' memory.
    Violations(Vec<EarlyViolation>),
    /// What the wire shows of programs.
    Wire(Vec<(Instant, NodeId, WireFact)>),
}

impl Observer for Judge {
    fn see(&mut self, batch: &mut Batch) {
        self.take_blocked(std::mem::take(&mut batch.blocked));
        for aside in batch.asides.drain(..) {
            match Arc::unwrap_or_clone(aside.downcast().expect("all asides are for the judge")) {
                JudgeAside::Violations(found) => self.take_asides(found),
                JudgeAside::Wire(facts) => self.take_wire(facts),
            }
        }
        for (step, ends) in batch.instants() {
            self.step(step.at, step.node, step.events);
            if ends {
                self.end_of_instant(step.at);
            }
        }
    }

    fn hear(&mut self, at: Instant, event: &WorldEvent) {
        self.world(at, event);
    }

    fn has_violation(&self) -> bool {
        self.violations().iter().any(|it| !it.is_early())
    }

    fn recovery_at(&self, now: Instant) -> Recovery {
        self.recovery(now)
    }
}

impl StepWatch for Inspector {
    fn before_step(&mut self, at: Instant, index: usize, input: &Input, clock: &NodeClock) {
        self.takes(at, clock.now(at), index, input);
    }

    fn after_step(
        &mut self,
        at: Instant,
        index: usize,
        _: InputKind,
        effects: &Effects,
        node: Option<&SteppedNode<'_>>,
    ) -> bool {
        node.is_some_and(|node| self.stepped(at, index, effects, node))
    }

    fn hear(&mut self, _: Instant, event: &WorldEvent) {
        self.world(event);
    }

    fn take_aside(&mut self) -> Option<Aside> {
        let found = self.take_asides();
        (!found.is_empty()).then(|| Arc::new(JudgeAside::Violations(found)) as Aside)
    }
}
