//! What a run asks of programs and Kafka's servers, where they can run. `unavailable.rs` has the same names elsewhere.

use std::any::Any;

use trial_programs::StageMachines;
use trial_world::World;

use super::{ProgramOutcome, kafka::Cluster, programs::Programs};
pub use super::{
    cache::cached_result,
    kafka::{add_kafka, missing_lines, prepare_kafka},
    programs::{add_programs, follow_input, on_hang, on_stall, prepare_programs},
};

/// The machines of the programs, and then those of the servers.
pub fn stages(world: &mut World) -> Vec<StageMachines<'_>> {
    let all = world.all_guests().rev().filter_map(|guests| {
        let guests: &mut dyn Any = guests;
        match guests.is::<Programs>() {
            true => guests.downcast_mut().map(Programs::stage_machines),
            false => guests.downcast_mut().map(Cluster::stage_machines),
        }
    });
    all.collect()
}

pub(super) fn finish_machines(world: &mut World) -> ProgramOutcome {
    let mut outcome = world.take_guests::<Programs>().map(|mut it| it.finish(world)).unwrap_or_default();
    if let Some(mut cluster) = world.take_guests::<Cluster>() {
        cluster.finish(&mut outcome);
    }
    outcome
}
