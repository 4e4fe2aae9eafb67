//! Lets a running world, the trunk, go on as the run of another scenario that has been the same so far.
//!
//! The trunk records what its plan and its observers are given. Those of the other scenario get the same afterwards. So
//! triggers have their counts, and the judge has the premises of the faults that follow.

use trial_model::time::Instant;
use trial_scenario::Scenario;

use super::{Observing, World};
use crate::Progress;

impl World {
    /// Must be called before the first instant.
    pub fn become_trunk(&mut self) {
        self.observing = Observing::Postponed(Vec::new());
        self.director.record_inputs();
    }

    /// Closes the current instant. Returns whether the trunk must stop: the next one is not before `stop`, or without that
    /// not before the branch time.
    pub fn has_reached(&mut self, stop: Option<Instant>) -> bool {
        self.close_instant();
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

    /// Takes the observers of a new world, and shows them the run so far. Returns false if they would have ended it.
    pub fn take_observers(&mut self, own: &mut World) -> bool {
        std::mem::swap(&mut self.observing, &mut own.observing);
        own.observing.show_to(&mut self.observing);
        self.director.forget_inputs();
        !(self.director.stops_at_first() && self.has_violation())
    }
}
