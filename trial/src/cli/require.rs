//! `--require` and `--no-excuse`: what the user's system needs, in addition to the scenario's own requirements.

use clap::Args;
use trial_model::printable::printable;

use super::{Exit, Output};
use crate::{
    report::commands::quoted,
    scenario::{Scenario, file::Requirement, requirement, values::ExcuseName},
};

/// The option `--require` of every command that runs a scenario to judge it.
#[derive(Args, Clone, Debug, Default)]
pub struct RequireArgs {
    /// Fail a run that breaks this, whatever Kafka guarantees: no_loss, no_duplicate_processing, no_gaps, no_kafka_bugs, or a limit
    /// as in a scenario, such as '{"produce_latency": {"client": "shop", "p99": "500ms"}}' (`trial list requirements`).
    #[arg(long, value_name = "REQUIREMENT")]
    require: Vec<String>,
    /// Fail a run in which a check needs this excuse, or with `all` any excuse (`trial list excuses`).
    #[arg(long, value_name = "NAME|all", value_parser = trial_library::scenario::rule_names::excuse_name)]
    no_excuse: Vec<ExcuseName>,
}

impl RequireArgs {
    /// Adds the requirements to a scenario. Prints why if one of them does not fit.
    pub fn add_to(&self, scenario: &mut Scenario, output: &mut Output) -> Result<(), Exit> {
        for text in &self.require {
            let read = requirement(text, scenario);
            let added: Requirement = read
                .map_err(|why| output.fail(Exit::Usage, &format!("--require {}: {why}", printable(text))))?;
            scenario.require_once(added);
        }
        self.of_excuses().for_each(|it| scenario.require_once(it));
        Ok(())
    }

    /// The requirements of `--no-excuse`. They fit every scenario, also a drawn one.
    pub fn of_excuses(&self) -> impl Iterator<Item = Requirement> {
        self.no_excuse.iter().copied().map(Requirement::NoExcuse)
    }

    /// Whether `--require` is given.
    pub fn needs_scenario(&self) -> bool {
        !self.require.is_empty()
    }

    /// The options again, for a command that repeats a run.
    pub fn words(&self) -> impl Iterator<Item = String> {
        let required = self.require.iter().map(|text| format!("--require {}", quoted(text)));
        required.chain(self.no_excuse.iter().map(|name| format!("--no-excuse {name}")))
    }
}
