//! Counts the real CPU time of a machine's processes. No run depends on it.

use std::time::Duration;

use super::Machine;
use crate::Stage;

/// The CPU time of the programs of a stage. A branch has what its trunk has used since the previous fork, so the sum over
/// all branches has each second once.
#[derive(Clone, Copy, Debug, Default)]
pub struct ProgramCpu {
    /// That of all processes that have ended, or were counted while they lived.
    pub all: Duration,
    /// The part of it that went into starts.
    pub starts: Duration,
}

impl Machine {
    /// Counts what the command has used since it began as its start.
    pub fn count_start(&mut self, stage: &mut Stage) {
        let start = self.take_cpu(stage);
        stage.cpu.starts += start;
    }

    /// Adds the time of the living processes to the stage. Returns the machine's time since its start or the last call.
    pub(crate) fn take_cpu(&mut self, stage: &mut Stage) -> Duration {
        let living = self.living_processes().map(|(_, process)| process.take_cpu()).sum();
        self.count_cpu(stage, living);
        std::mem::take(&mut self.life_cpu)
    }

    pub(super) fn count_cpu(&mut self, stage: &mut Stage, time: Duration) {
        self.life_cpu += time;
        stage.cpu.all += time;
    }
}
