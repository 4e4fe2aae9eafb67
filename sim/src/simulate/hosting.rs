//! Puts the guests of a scenario into its world, and joins their results with those of the world and the judge.

use std::{any::Any, sync::Arc};

use trial_model::time::Instant;

use super::{build, variant_seed};
use crate::{
    acted::SettingWatch,
    guests::{self, Inputs, ProgramOutcome},
    judge::{Inspector, Judge},
    run::Options,
    scenario::Scenario,
    trace::names::SharedNames,
    world::{Outcome, World},
};

/// The results of one cluster.
pub(super) struct Results {
    pub world: Outcome,
    pub judge: Option<Judge>,
    pub setting_watch: Option<SettingWatch>,
    pub programs: ProgramOutcome,
}

/// Makes ready all that a run of the scenario on Kafka needs, and returns the version of its newest Kafka. `tell` gets a
/// sentence before each long step. An error is a sentence with advice.
pub fn prepare_kafka(scenario: &Scenario, tell: &mut dyn FnMut(&str)) -> Result<String, String> {
    guests::prepare_kafka(scenario, warm_up_world, tell)
}

/// Makes the class archives of a scenario, so that no run of a campaign spends its time limit on them. `tell` gets a
/// sentence before each long step. Errors are left to the runs.
pub fn prepare_programs(scenario: &Scenario, tell: &mut dyn FnMut(&str)) {
    guests::prepare_programs(scenario, warm_up_world, tell);
}

fn warm_up_world(scenario: &Scenario, until: Instant) -> World {
    let options = &mut Options { until: Some(until), unjudged: true, ..Options::default() };
    build(scenario, 1, options, &SharedNames::default())
}

/// Gives a new world its inputs, programs and real servers.
pub(super) fn populate(world: &mut World, scenario: &Scenario, seed: u64, options: &Options) -> Arc<Inputs> {
    let first = scenario.first_seed(seed);
    let inputs =
        if scenario.has_input() { guests::add_inputs(world, scenario, first) } else { Arc::default() };
    if scenario.starts_commands() {
        guests::add_programs(world, scenario, first, &inputs, options.keep_files.as_deref(), warm_up_world);
    }
    add_real_servers(world, scenario, seed, options);
    inputs
}

pub(super) fn add_real_servers(world: &mut World, scenario: &Scenario, seed: u64, options: &Options) {
    if scenario.kafka.is_some() {
        let seed = scenario.cluster_seed(variant_seed(scenario, seed).unwrap_or(scenario.first_seed(seed)));
        guests::add_kafka(world, scenario, seed, options.keep_files.as_deref(), warm_up_world);
    }
}

/// Ends a run. If `orderly` is false, a node has panicked. Then the checks that need a complete run are skipped.
pub(super) fn finish(mut world: World, inputs: &Inputs, orderly: bool) -> Results {
    let programs = guests::finish(&mut world, inputs);
    let mut world = world.finish(orderly);
    let judge = world.judge.take().and_then(|judge| (judge as Box<dyn Any>).downcast::<Judge>().ok());
    let mut judge = judge.map(|judge| *judge);
    if let Some((judge, inspector)) = judge.as_mut().zip(world.take_watch::<Inspector>()) {
        judge.take_gaps(inspector.into_gaps());
    }
    if let Some(judge) = judge.as_mut().filter(|_| world.complete) {
        judge.take_served(programs.requests.clone());
        judge.finish(world.ended);
    }
    Results { setting_watch: world.take_watch(), world, judge, programs }
}
