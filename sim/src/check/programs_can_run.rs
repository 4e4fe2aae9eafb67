//! Can the simulation run the user's programs? (`P-run`)

use super::{Check, CheckInfo, Hears, safety};

pub(super) const INFO: CheckInfo = safety(
    "programs_can_run",
    "P-run",
    "Every program starts, and stays within the simulation's limits of memory, output and processor time.",
)
.only_with_programs();

/// The world reports the violation, because it ends the run.
struct ProgramsCanRun;

pub(super) fn check() -> Box<dyn Check> {
    Box::new(ProgramsCanRun)
}

impl Check for ProgramsCanRun {
    fn hears(&self) -> Hears {
        Hears::default()
    }
}
