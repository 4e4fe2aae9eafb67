//! Lets a running world, the trunk, go on as the run of another scenario that has been the same so far.
//!
//! The trunk records what its plan is given. The plan of the other scenario gets the same afterwards, so its triggers have
//! their counts. The judge goes on with the trunk. Only readers, or a judge with other premises, must see the past again.

use std::{any::Any, time::Duration};

use trial_model::time::Instant;
use trial_scenario::Scenario;
use trial_trace::observer::Observer;

use super::{Observers, World};
use crate::Progress;

impl World {
    /// Must be called before the first instant, in a world whose observers are on its thread. A trunk with real processes
    /// keeps all that they see. The model is cheaper to run again.
    pub fn become_trunk(&mut self) {
        self.observers().history = (!self.guests.is_empty()).then(Vec::new);
        self.director.record_inputs();
    }

    /// The world will not be forked again.
    pub fn become_leaf(&mut self) {
        // Freeing it would copy the pages that the trunk has, too.
        std::mem::forget(self.observers().history.take());
        self.director.forget_inputs();
        self.stops_before = None;
    }

    /// The instant of a time of the scenario. `None` while the stack starts.
    pub fn instant_of(&self, time: Duration) -> Option<Instant> {
        Some(self.director.stack_ready()? + time)
    }

    /// Whether [`World::take_observers`] can show the past to new observers.
    pub fn has_history(&mut self) -> bool {
        self.observers().history.is_some()
    }

    /// The judge of a trunk, if it has this type.
    pub fn judge<O: Observer>(&mut self) -> Option<&mut O> {
        (self.observers().judge.as_deref_mut()? as &mut dyn Any).downcast_mut()
    }

    fn observers(&mut self) -> &mut Observers {
        self.observing.here().expect("a trunk and its branches observe on their own thread")
    }

    /// Closes the current instant. Returns whether the trunk must stop: the next one is not before `stop`, or without that
    /// not before the branch time.
    pub fn has_reached(&mut self, stop: Option<Instant>) -> bool {
        self.close_instant();
        self.stops_before = stop;
        let Some(next) = self.next_due() else { return true };
        let stop = stop.or(self.branch_instant()).unwrap_or(Instant::ZERO);
        self.director.stack_ready().is_some() && next >= stop.min(self.director.phase().1)
    }

    /// Whether the run has begun, and its chaos phase is not over.
    pub fn can_branch(&self) -> bool {
        !self.ended && self.now > Instant::ZERO && !self.director.is_past_chaos()
    }

    /// How far the run has come.
    pub fn progress_now(&self) -> Progress {
        let (phase, phase_ends) = self.director.phase();
        Progress { at: self.now, phase, phase_ends }
    }

    /// Brings the plan and the seeds of a new world to the trunk's instant. Fails if its run would have differed by then.
    pub fn catch_up_with(&mut self, trunk: &World) -> Result<(), &'static str> {
        self.director.catch_up_with(&trunk.director, trunk.now, &mut self.names)?;
        let ends = [self.director.phase().1, trunk.director.phase().1];
        if ends[0] != ends[1] {
            let load = trunk.guests.iter().filter_map(|it| it.next_request());
            if load.chain(trunk.director.next_load()).any(|next| next >= ends[0].min(ends[1])) {
                return Err("the load depends on the end of the chaos phase");
            }
        }
        self.now = trunk.now;
        self.reseed_if_due();
        if self.seeds.past != trunk.seeds.past {
            return Err("the run has another seed before the branch");
        }
        Ok(())
    }

    /// Takes the faults, phases and seeds of a world that has caught up.
    pub fn take_future(&mut self, own: World, scenario: &Scenario, trunk_seed: u64) {
        self.seeds = own.seeds;
        self.director.take_future(own.director);
        let delay = self.director.stack_ready().unwrap_or_default().since(Instant::ZERO);
        self.all_guests().for_each(|it| it.take_future(scenario, trunk_seed, delay));
    }

    /// Takes the readers of a new world, and its judge if it has one, and shows them the run so far. Returns false if they
    /// would have ended it.
    pub fn take_observers(&mut self, own: &mut World) -> bool {
        let (new, former) = (own.observers(), self.observers());
        if new.judge.is_some() || new.recorder.has_readers() {
            new.catch_up(former.history.as_deref().unwrap_or_default());
            std::mem::swap(&mut former.recorder, &mut new.recorder);
        }
        if new.judge.is_some() {
            // A judge shares the names with its observers.
            std::mem::swap(&mut former.judge, &mut new.judge);
            std::mem::swap(&mut former.names, &mut new.names);
        }
        !(self.director.stops_at_first() && self.has_violation())
    }

    /// Leaves the judge of a new world out of [`World::take_observers`].
    pub fn dismiss_judge(&mut self) {
        self.observers().judge = None;
    }
}
