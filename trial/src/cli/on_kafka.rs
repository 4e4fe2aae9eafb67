//! The options `--on` and `--kafka`: whose servers run.

use clap::{Args, ValueEnum};
use trial_sim::{
    scenario::file::{Action, Kafka},
    simulate::prepare_kafka,
};

use super::{Exit, Output, run_options::HEADING};
use crate::{report::commands::quoted, scenario::Scenario};

#[derive(Args, Clone, Default)]
pub struct OnArgs {
    /// Whose brokers and controllers run. Default: the model's, unless the scenario has `kafka`.
    #[arg(long, value_enum, value_name = "SERVERS", help_heading = HEADING)]
    on: Option<Servers>,
    /// Which Apache Kafka runs: a version that Maven gets, or the folder of a release or of a built source tree. Implies
    /// --on kafka. Default: 4.3.1.
    #[arg(long, value_name = "VERSION|DIR", help_heading = HEADING)]
    pub kafka: Option<String>,
    /// Start all servers with this release of Apache Kafka. A rolling upgrade installs that of --kafka. Implies --on kafka.
    #[arg(long, value_name = "VERSION", value_parser = release, help_heading = HEADING)]
    pub upgrade_from: Option<String>,
}

fn release(text: &str) -> Result<String, String> {
    Kafka::numbers_of(text).map(|_| text.into()).ok_or("expected a release of Kafka, such as 3.9.1".into())
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Servers {
    /// Trial's model.
    Model,
    /// Apache Kafka's own servers, under virtual time.
    Kafka,
}

/// A version as it is, and a folder by its whole path, so that a saved run finds it from everywhere.
pub fn anchored(version: &str) -> String {
    let folder =
        std::fs::canonicalize(version).ok().filter(|_| !version.starts_with(|it: char| it.is_ascii_digit()));
    folder.map_or(version.into(), |it| it.to_string_lossy().into_owned())
}

/// Gets the Kafka of a scenario, if it has one. Returns its version.
pub fn prepare(scenario: &Scenario, output: &mut Output) -> Result<Option<String>, Exit> {
    super::container::consider(scenario);
    let prepared = scenario
        .kafka
        .as_ref()
        .map(|_| prepare_kafka(scenario, &mut |step| output.note(&format!("{step}\n"))));
    if let Some(Ok(_)) = prepared {
        let missing =
            trial_sim::guests::missing_lines(scenario).map_err(|why| output.fail(Exit::Usage, &why))?;
        missing.iter().for_each(|gap| output.note(&format!("warning: {}\n", gap.warning())));
    }
    prepared.transpose().map_err(|why| output.fail(Exit::Usage, &why))
}

impl OnArgs {
    /// Whether the options ask for Kafka.
    pub fn wants_kafka(&self) -> bool {
        self.on == Some(Servers::Kafka) || self.kafka.is_some() || self.upgrade_from.is_some()
    }

    /// Whether the options ask for the model.
    pub fn wants_model(&self) -> bool {
        self.on == Some(Servers::Model)
    }

    /// Gives the scenario its servers, and makes them ready. Refuses what they cannot have.
    pub fn apply(&self, scenario: &mut Scenario, output: &mut Output) -> Result<(), Exit> {
        self.choose(scenario, output)?;
        prepare(scenario, output).map(drop)
    }

    /// The same without getting Kafka.
    pub fn choose(&self, scenario: &mut Scenario, output: &mut Output) -> Result<(), Exit> {
        scenario.kafka = self.chosen(scenario.kafka.take()).map_err(|why| output.fail(Exit::Usage, &why))?;
        if self.upgrade_from.is_some()
            && !scenario.faults.iter().any(|it| matches!(it.act, Action::Upgrade(_)))
        {
            let why = format!(
                "--upgrade-from needs a fault `upgrade`, and {} has none: see operators/rolling-upgrade",
                scenario.name
            );
            return Err(output.fail(Exit::Usage, &why));
        }
        let refused = if scenario.kafka.is_some() {
            scenario.refused_by_kafka(trial_sim::check::not_judged_on_kafka)
        } else {
            Vec::new()
        };
        if !refused.is_empty() {
            let lines =
                refused.iter().map(|it| format!("\n  {} ({}): {}", it.what, it.path.join("."), it.why));
            let instead = if scenario.impossible_on_kafka().is_empty() {
                "\n`trial confirm` plays it without these"
            } else {
                ""
            };
            let why = format!(
                "{} has what Apache Kafka's servers cannot have:{}{instead}",
                scenario.name,
                lines.collect::<String>()
            );
            return Err(output.fail(Exit::Usage, &why));
        }
        Ok(())
    }

    /// The Kafka that runs in place of a scenario's own. `None` for the model.
    pub fn chosen(&self, own: Option<Kafka>) -> Result<Option<Kafka>, String> {
        match (self.wants_model(), self.wants_kafka()) {
            (true, true) => Err(format!("{} contradicts --on model", self.arguments()[0].0)),
            (true, false) => Ok(None),
            (false, false) => Ok(own),
            (false, true) => {
                let mut kafka = own.unwrap_or(Kafka::of(Kafka::MODELLED));
                kafka.version = self.kafka.as_deref().map_or(kafka.version, anchored);
                kafka.upgrade_from = self.upgrade_from.clone().or(kafka.upgrade_from);
                Ok(Some(kafka))
            }
        }
    }

    /// The options as the user gave them.
    pub fn words(&self) -> Option<String> {
        let each = self.arguments().into_iter().map(|(option, value)| format!("{option} {}", quoted(value)));
        each.reduce(|all, next| format!("{all} {next}"))
    }

    /// The options that decide, and their values.
    pub fn arguments(&self) -> Vec<(&str, &str)> {
        let on = self
            .on
            .filter(|_| self.kafka.is_none())
            .map(|it| if it == Servers::Kafka { "kafka" } else { "model" });
        let all = [
            ("--kafka", self.kafka.as_deref()),
            ("--upgrade-from", self.upgrade_from.as_deref()),
            ("--on", on),
        ];
        all.into_iter().filter_map(|(option, value)| Some((option, value?))).collect()
    }
}
