//! Stands in for `trunk.rs` where no real process can run.

use super::branches::Course;
use crate::{Options, Run, Scenario};

#[derive(Default)]
pub(super) struct TrunkSlot {}

impl TrunkSlot {
    pub(super) fn branch(
        &mut self,
        _: &Course,
        _: (&Scenario, u64),
        _: &mut Options,
        _: &mut dyn FnMut(Run) -> Vec<u8>,
    ) -> Result<Vec<u8>, String> {
        Err("branches need Linux on x86-64 or arm64".into())
    }
}

/// There are no programs to share a CPU with.
pub fn on_one_cpu<T>(work: impl FnOnce() -> T) -> T {
    work()
}

/// Runs leave no files here.
pub fn remove_files_of(_: u32) {}
