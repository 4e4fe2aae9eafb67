//! Changes of the seed during a run: at the branch time of a family, and where the options ask for one.

use std::time::Duration;

use trial_model::time::Instant;

use super::{TICK, World};

#[derive(Default)]
pub(super) struct Reseeds {
    /// See [`World::reseed_at`].
    asked: Option<(Instant, u64)>,
    /// See [`World::branch_at`].
    branch: Option<(Duration, u64)>,
    /// The changes so far.
    pub past: Vec<(Instant, u64)>,
}

impl World {
    /// From `at` on, the network, the disks and newly started processes draw from `seed`.
    pub fn reseed_at(&mut self, at: Instant, seed: u64) {
        self.seeds.asked = Some((at, seed));
    }

    /// The same from a time of the scenario on, and also for the workload and the threads of real processes.
    pub fn branch_at(&mut self, time: Duration, seed: u64) {
        self.seeds.branch = Some((time, seed));
    }

    /// `None` while the stack starts, and once the instant has passed.
    #[inline]
    pub(super) fn branch_instant(&self) -> Option<Instant> {
        let (time, _) = self.seeds.branch?;
        Some(self.director.stack_ready()? + time.max(TICK))
    }

    /// When the seed changes next.
    pub(super) fn next_reseed(&self) -> Option<Instant> {
        self.seeds.asked.map(|it| it.0).into_iter().chain(self.branch_instant()).min()
    }

    #[inline]
    pub(super) fn reseed_if_due(&mut self) {
        if let Some((at, seed)) = self.seeds.asked.take_if(|it| self.now >= it.0) {
            self.reseed(at, seed);
        }
        if let Some(at) = self.branch_instant().filter(|at| self.now >= *at)
            && let Some((_, seed)) = self.seeds.branch.take()
        {
            // An earlier change must not be undone.
            let seed = self.seeds.past.iter().fold(seed, |seed, it| seed ^ it.1);
            self.reseed(at, seed);
            self.director.workload.reseed(seed);
            self.all_guests().for_each(|guests| guests.reseed(seed));
        }
    }

    #[cold]
    fn reseed(&mut self, at: Instant, seed: u64) {
        self.seeds.past.push((at, seed));
        self.network.reseed(seed);
        self.slots.iter_mut().for_each(|slot| slot.reseed(seed));
    }
}
