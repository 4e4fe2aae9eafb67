//! Stands in for `machines.rs` where no real process can run: in browsers, and on other systems than Linux on x86-64 or
//! arm64. A run that needs one ends before it begins, with the reason.

use std::path::Path;

use trial_judge::check::Gap;
use trial_scenario::Scenario;
use trial_world::World;

#[cfg(not(feature = "wire"))]
pub use self::without_wire::{Inputs, add_inputs};
use super::{ProgramOutcome, WarmUpWorld};

const NO_PROGRAMS: &str = "programs need Linux 5.11 or newer on x86-64 or arm64: use such a machine or container, or run them against `trial serve`";
const NO_KAFKA: &str = "Apache Kafka runs in the simulation only on Linux 5.11 or newer, on x86-64 or arm64: use such a machine or container";

/// Ends the run.
pub fn add_programs(
    world: &mut World,
    _: &Scenario,
    _: u64,
    _: &super::Inputs,
    _: Option<&Path>,
    _: WarmUpWorld,
) {
    world.give_up_programs(None, NO_PROGRAMS.into());
}

/// There is nothing to prepare.
pub fn prepare_programs(_: &Scenario, _: WarmUpWorld, _: &mut dyn FnMut(&str)) {}

/// Nothing is kept.
pub fn cached_result(
    _: &str,
    _: &Scenario,
    run: impl FnOnce() -> Option<(Vec<u8>, ProgramOutcome)>,
) -> Option<Vec<u8>> {
    Some(run()?.0)
}

/// There is no input to follow.
pub fn follow_input(_: &mut World, _: String) {}

/// Ends the run.
pub fn add_kafka(world: &mut World, _: &Scenario, _: u64, _: Option<&Path>, _: WarmUpWorld) {
    world.give_up_programs(None, NO_KAFKA.into());
}

/// Fails: no Kafka can run here.
pub fn prepare_kafka(_: &Scenario, _: WarmUpWorld, _: &mut dyn FnMut(&str)) -> Result<String, String> {
    Err(NO_KAFKA.into())
}

/// Fails: no Kafka can run here.
pub fn missing_lines(_: &Scenario) -> Result<Vec<Gap>, String> {
    Err(NO_KAFKA.into())
}

pub(super) fn finish_machines(_: &mut World) -> ProgramOutcome {
    ProgramOutcome::default()
}

/// Stands in for `inputs.rs`.
#[cfg(not(feature = "wire"))]
mod without_wire {
    use std::sync::Arc;

    use super::{ProgramOutcome, Scenario, World};

    /// No client has an input.
    #[derive(Default)]
    pub struct Inputs {}

    impl Inputs {
        pub(crate) fn report(&self, _: &mut ProgramOutcome) {}
    }

    /// Ends the run.
    pub fn add_inputs(world: &mut World, _: &Scenario, _: u64) -> Arc<Inputs> {
        world.give_up_programs(None, "this build cannot send `input`: use `trial run`".into());
        Arc::default()
    }
}
