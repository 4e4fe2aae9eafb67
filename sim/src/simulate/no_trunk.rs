//! Stands in for `trunk.rs` where no real process can run.

use std::{io, sync::Arc, time::Duration};

use trial_model::time::Instant;

use super::branches::{Course, Line};
use crate::{Options, Run, Scenario};

const NEEDS_LINUX: &str = "branches need Linux on x86-64 or arm64";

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
        Err(NEEDS_LINUX.into())
    }

    pub(super) fn fork_limb(&mut self, _: &Course, _: &mut Options) -> Result<LimbFork, String> {
        Err(NEEDS_LINUX.into())
    }

    pub(super) fn limb(&self) -> Option<io::Empty> {
        None
    }

    pub(super) fn instant_of(&self, _: Duration) -> Option<Instant> {
        None
    }
}

pub(super) enum LimbFork {}

impl LimbFork {
    pub(super) fn line(&self) -> Option<io::Empty> {
        match *self {}
    }
}

/// There are no programs to share a CPU with.
pub fn on_one_cpu<T>(work: impl FnOnce() -> T) -> T {
    work()
}

/// Runs leave no files here.
pub fn remove_files_of(_: u32) {}

/// No process is forked here.
pub fn fork_depth() -> u32 {
    0
}

/// No process is forked here.
pub fn fork_worker(_: impl FnOnce(Arc<dyn Line>)) -> Option<Arc<dyn Line>> {
    None
}
