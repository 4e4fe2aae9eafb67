//! Would another plan have done the same so far? It gets the recorded inputs of a trunk's plan, and must agree with it.

use trial_model::{event::Event, time::Instant, units::NodeId};
use trial_trace::{
    names::RunNames,
    world_event::{Phase, Stop},
};

use super::{Control, Director};

/// A call that has changed the plan or its view of the cluster.
pub(super) enum PlanInput {
    Events(NodeId, Vec<Event>),
    Started(NodeId),
    Stopped(NodeId, Stop),
    Paused(NodeId, bool),
    Spare(NodeId, bool),
    StackReady,
    /// Something was due at `at`, and the plan has ordered `controls`.
    Due {
        at: Instant,
        finished: Vec<NodeId>,
        controls: String,
    },
}

impl Director {
    pub(crate) fn record_inputs(&mut self) {
        self.inputs = Some(Vec::new());
    }

    pub(crate) fn forget_inputs(&mut self) {
        self.inputs = None;
    }

    #[inline]
    pub(super) fn record(&mut self, now: Instant, input: impl FnOnce() -> PlanInput) {
        if let Some(inputs) = &mut self.inputs {
            inputs.push((now, input()));
        }
    }

    /// Appends the controls of the faults that begin or end now.
    pub(super) fn follow_plan(&mut self, now: Instant, names: &RunNames, out: &mut Vec<Control>) {
        let Some(at) = self.plan.next_due().filter(|due| *due <= now) else { return };
        let (first, of_workload) = (out.len(), self.time_of_workload(now));
        let stays_away = |node| self.workload.has_finished(node, of_workload);
        self.plan.due(now, &self.view, names, stays_away, out);
        if let Some(inputs) = &mut self.inputs {
            let finished = self.view.all().iter().copied().filter(|it| stays_away(*it)).collect();
            inputs.push((now, PlanInput::Due { at, finished, controls: format!("{:?}", &out[first..]) }));
        }
    }

    /// Gives a new director the inputs that `trunk` has had until `now`.
    pub fn catch_up_with(
        &mut self,
        trunk: &Director,
        now: Instant,
        names: &mut RunNames,
    ) -> Result<(), &'static str> {
        let agrees = trunk.inputs.iter().flatten().all(|(at, input)| self.repeat(*at, input, names));
        // The views differ if a call that changes them is not recorded.
        if agrees && self.view != trunk.view {
            return Err("the trunk's record is incomplete");
        }
        // What only this plan wanted is still due.
        if !agrees || self.plan.next_due().is_some_and(|due| due <= now) {
            return Err("a fault begins before the branch");
        }
        if self.phase != Phase::Chaos || self.until.unwrap_or(Instant::FOREVER).min(self.ends.chaos) <= now {
            return Err("the chaos phase ends before the branch");
        }
        Ok(())
    }

    /// Returns whether the plan does what the recorded one did.
    fn repeat(&mut self, now: Instant, input: &PlanInput, names: &mut RunNames) -> bool {
        match input {
            PlanInput::Events(node, events) => {
                let topics = events.iter().filter(|it| matches!(it, Event::TopicCreated { .. }));
                topics.for_each(|it| names.learn(it));
                self.observe(now, *node, events, names);
            }
            PlanInput::Started(node) => self.started(now, *node, names),
            PlanInput::Stopped(node, how) => self.stopped(now, *node, *how, names),
            PlanInput::Paused(node, paused) => self.paused(now, *node, *paused, names),
            PlanInput::Spare(node, may_run) => self.admit_spare(now, *node, *may_run),
            PlanInput::StackReady => self.count_from(now),
            PlanInput::Due { at, finished, controls } => {
                let (due, mut own) = (self.plan.next_due(), Vec::new());
                self.plan.due(now, &self.view, names, |node| finished.contains(&node), &mut own);
                return due == Some(*at) && format!("{own:?}") == *controls;
            }
        }
        true
    }

    /// The latest instant that a client has compared with the end of the chaos phase.
    pub(crate) fn next_load(&self) -> Option<Instant> {
        self.workload.next_load().map(|it| it + self.delay)
    }

    /// Takes the plan and the phases of a director that has caught up.
    pub fn take_future(&mut self, own: Director) {
        self.workload.take_end(&own.workload);
        (self.plan, self.ends, self.until, self.audit_waits) =
            (own.plan, own.ends, own.until, own.audit_waits);
    }
}
