//! Has each accepted input arrived where `verify.arrives` expects it? (`P-arrives`)

use super::{Check, declare};

declare! {
    safety(inputs_arrive, "P-arrives").only_with_programs();
    about "Each accepted input arrives as `verify.arrives` requires, and none arrives that was refused or never sent.";
    needs [Frames Records WholeRun ProgramWork];
    judged_by Check: InputsArrive;
    leads_to [];
    relies_on Nothing;
    finds NoInputArrives "no input arrives in {detail}";
    finds InputMissing "an input is missing in {detail}";
    finds IdAssignedTwice "two inputs have one id in {detail}";
    finds InputDuplicated "an input arrives twice in {detail}";
    finds InputReordered "an input is overtaken in {detail}";
    finds InputNeverSent "an input that was never sent is in {detail}";
    finds RefusedInputArrives "a refused input is in {detail}";
    finds DestinationUnreadable "cannot read {detail}";
}

/// The guests report the violations, because they read the destinations: see `sim/guests/src/programs/arrivals/`.
struct InputsArrive;

impl Check for InputsArrive {}
