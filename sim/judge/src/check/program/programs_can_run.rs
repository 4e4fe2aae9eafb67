//! Can the simulation run the user's programs? (`P-run`)

use super::{Check, declare};

declare! {
    safety(programs_can_run, "P-run").only_with_programs();
    about "Every program starts, and stays within the simulation's limits of memory, output and CPU time.";
    judged_by Check: ProgramsCanRun;
    leads_to [];
    relies_on Nothing;
    finds ProgramCannotRun "a program cannot run";
    finds ProgramNeverReady "the program {detail} never gets ready";
    finds ProgramLosesStartRace "dies while another is starting";
}

/// The world reports the violation, because it ends the run.
struct ProgramsCanRun;

impl Check for ProgramsCanRun {}
