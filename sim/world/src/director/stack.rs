//! The phase in which the programs start, or Kafka's servers. Load, faults and the other phases count from its end.

use trial_model::time::Instant;
use trial_scenario::{Scenario, readiness::Ready};
use trial_trace::{
    names::RunNames,
    world_event::{Phase, WorldEvent},
};

use super::{Control, Director, LOOK_EVERY, PlanInput};

impl Director {
    /// The same run with this phase, if the scenario waits for its stack or plans a head start.
    #[must_use]
    pub fn waiting_for_stack(mut self, scenario: &Scenario) -> Director {
        if scenario.waits_for_stack() {
            let load = scenario.clients().into_iter().filter(|it| scenario.workload[it.actor].is_load());
            self.workload.suspend(load.map(|it| it.id));
            self.plan.suspend();
            (self.phase, self.next_look) = (Phase::Startup, Some(Instant::ZERO + LOOK_EVERY));
        } else if let Some(head_start) = scenario.head_start() {
            self.workload
                .suspend_all(scenario.clients().into_iter().map(|it| it.id).chain([self.built_in.setup]));
            // Triggers count the events of the servers' start, too.
            self.plan.suspend();
            self.plan.resume(head_start);
            (self.phase, self.next_look) = (Phase::Startup, Some(Instant::ZERO + head_start));
            self.has_head_start = true;
        }
        self
    }

    /// The moment from which the scenario's times count. `None` while the stack starts.
    pub fn stack_ready(&self) -> Option<Instant> {
        (self.phase != Phase::Startup).then_some(Instant::ZERO + self.delay)
    }

    /// The stack is ready. Returns what the world has to do now.
    pub(crate) fn begin_chaos(&mut self, now: Instant, names: &RunNames) -> Vec<Control> {
        self.count_from(now);
        let mut out = vec![Control::Say(WorldEvent::PhaseBegan(Phase::Chaos))];
        // The first faults come a moment later, so that they find the clients running.
        out.extend(self.controls(now, names));
        out
    }

    /// The scenario's times count from `now`.
    pub(super) fn count_from(&mut self, now: Instant) {
        self.record(now, || PlanInput::StackReady);
        (self.phase, self.next_look, self.delay) = (Phase::Chaos, None, now.since(Instant::ZERO));
        (self.ends.chaos, self.ends.settle) = (self.ends.chaos + self.delay, self.ends.settle + self.delay);
        if !self.has_head_start {
            self.plan.resume(self.delay);
        }
        self.workload.resume(now);
    }

    /// Lets the producers with `input` go on with their records after the faults, before the next look.
    /// Returns whether any has more.
    pub fn send_new_input(&mut self, now: Instant, names: &RunNames) -> bool {
        let soon = self.time_of_workload(now) + LOOK_EVERY / 2;
        self.workload.send_new_input(soon, &self.view, names)
    }

    #[inline]
    pub(super) fn time_of_workload(&self, now: Instant) -> Instant {
        Instant(now.0 - (Instant::ZERO + self.delay).0)
    }

    pub(super) fn await_stack(&mut self, now: Instant, names: &RunNames, out: &mut Vec<Control>) {
        self.advance_startup(now, Instant::ZERO + Ready::WITHIN, names, out);
        if self.next_look.is_some_and(|look| now >= look) {
            if self.has_head_start {
                return out.extend(self.begin_chaos(now, names));
            }
            self.next_look = Some(now + LOOK_EVERY);
            out.extend(self.startup.is_none().then_some(Control::LookAtStack));
        }
    }
}
