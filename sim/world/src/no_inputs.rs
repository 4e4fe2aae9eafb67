//! Stands in for `inputs.rs` without the feature `wire`, as in browsers.

use super::World;
use crate::scenario::Scenario;

impl World {
    /// Ends the run before it begins, with the reason.
    pub fn add_inputs(&mut self, _: &Scenario, _: u64) {
        self.give_up_programs(None, "this build cannot send `input`: use `trial run`".into());
    }

    pub(super) fn finish_inputs(&mut self) {}
}
