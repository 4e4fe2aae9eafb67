//! Does Apache Kafka do what a run of the model did?
//!
//! Two runs never have the same times, so they are compared by facts and figures. Where they differ, the model runs with
//! more seeds. These show what depends on chance.
//!
//! - `staging`: the scenario that plays the run on Kafka.
//! - `head_start`: its start under load.
//! - `faults`: the faults of that scenario.
//! - `facts`: the findings and the final state of a run.
//! - `figures`: its counts and times.
//! - `victims`: the roles that its faults hit.
//! - `compare`: the answer of one run on Kafka.
//! - `answer`: the answer of all runs, and its text.
//! - `cure`: whether a remedy works on Kafka.

mod staging;
mod head_start;
mod faults;
mod facts;
mod figures;
mod victims;
mod compare;
mod answer;
mod cure;
#[cfg(test)]
mod tests;

use std::time::Duration;

use trial_model::time::Instant;
use trial_sim::{Options, Run, Scenario, check::not_judged_on_kafka, nth_seed, simulate};

use self::compare::ModelRuns;
pub use self::{
    answer::Confirmation,
    compare::{Answer, Difference, Played},
    cure::Cure,
    facts::{Facts, Watched},
    figures::{Figure, Figures},
};
use crate::search::written_out;

/// The model runs with at most so many other seeds.
const OTHER_SEEDS: u64 = 24;
/// With each of them the clients begin so much later. This moves all their records against the faults.
const LATER: Duration = Duration::from_millis(10);

/// A run of the model, ready to be played on Kafka.
pub struct Staged {
    /// The scenario for Kafka. `Err` says why there is none.
    pub scenario: Result<Scenario, String>,
    /// What it leaves out, each with the reason.
    pub left_out: Vec<String>,
    /// The known differences that the run touches.
    known_differences: Vec<String>,
    model: ModelRuns,
}

/// Runs the model without some checks. `variant` draws other delays.
fn watched(
    scenario: &Scenario,
    seed: u64,
    variant: Option<u64>,
    without: &[&'static str],
) -> (Facts, Watched, Run) {
    let (watched, reader) = Watched::new();
    let options = Options {
        without: without.iter().copied().collect(),
        reseed: variant.map(|nth| (Instant::ZERO, nth_seed(seed, nth))),
        clients_wait: LATER * variant.map_or(0, |nth| nth as u32),
        end_state: true,
        readers: vec![reader],
        ..Options::default()
    };
    let run = simulate(scenario, seed, options);
    (watched.facts(scenario, &run), watched, run)
}

/// Gives the second cluster the start and the faults of the model's run. Both need the same head start, so this may
/// change that of the first. Returns what is left out.
fn stage_second_cluster(
    scenario: &Scenario,
    seed: u64,
    for_kafka: &mut Scenario,
    lead: &mut Option<Duration>,
) -> Option<Vec<String>> {
    let mut other = written_out(&scenario.of_other_cluster()?, seed);
    let (_, heard, run) = watched(&other, seed, None, &[]);
    let mut left_out = heard.faults(&run).stage(&mut other, &mut []);
    left_out.extend(staging::advance_retention(&mut other));
    let (kafka, second) = (for_kafka.kafka.as_mut()?, for_kafka.second_cluster.as_deref_mut()?);
    let start = heard.start();
    let mut other = start.on_kafka(other, &run, &kafka.version);
    *lead = lead.zip(head_start::needed(&other, &start, &run)).map(|(first, second)| first.max(second));
    head_start::plan(&mut other, &start, &run, *lead);
    let planned = other.kafka?;
    (kafka.second_cluster_election, kafka.second_cluster_start) = (planned.first_election, planned.start);
    (second.faults, second.nemesis) = (other.faults, None);
    second.topology.broker_config = other.topology.broker_config;
    Some(left_out.into_iter().map(|it| format!("{it} (second cluster)")).collect())
}

impl Staged {
    /// Runs the model, and makes the scenario for `version` of Kafka.
    pub fn of(scenario: &Scenario, seed: u64, version: &str) -> Staged {
        let scenario = Scenario { kafka: None, ..written_out(scenario, seed) };
        let blind = not_judged_on_kafka(&scenario.topology);
        let (whole, heard, run) = watched(&scenario, seed, None, &[]);
        let mut violations = run.violations.iter().chain(run.excused.iter().map(|it| &it.first));
        let mut facts = match violations.any(|it| blind.contains(&it.check)) {
            true => Facts { verdict: whole.verdict.clone(), ..watched(&scenario, seed, None, &blind).0 },
            false => whole.clone(),
        };
        let start = heard.start();
        let mut placed = start.placed(&scenario);
        let mut left_out = heard.faults(&run).stage(&mut placed, &mut facts.hits);
        let mut for_kafka = start.on_kafka(placed.clone(), &run, version);
        let mut lead = head_start::needed(&for_kafka, &start, &run);
        left_out.extend(stage_second_cluster(&scenario, seed, &mut for_kafka, &mut lead).unwrap_or_default());
        head_start::plan(&mut for_kafka, &start, &run, lead);
        // Brokers and controllers may have the same key.
        for it in for_kafka
            .fit_to_kafka(trial_sim::check::not_judged_on_kafka)
            .into_iter()
            .map(|it| format!("{}: {}", it.what, it.why))
        {
            if !left_out.contains(&it) {
                left_out.push(it);
            }
        }
        facts.hits.retain(|hit| for_kafka.faults.iter().any(|it| it.id == hit.id));
        left_out.extend(staging::advance_retention(&mut for_kafka));
        let impossible = for_kafka.impossible_on_kafka().first().map(|it| format!("{}: {}", it.what, it.why));
        let impossible = impossible.or_else(|| {
            (heard.has_tls_failure() && !for_kafka.has_tls_on_kafka())
                .then(|| "a rejected certificate: this run has no TLS on Kafka".into())
        });
        let with_settings_of_kafka = staging::with_settings_of_kafka(&placed).map(|scenario| {
            let blind = blind.clone();
            Box::new(move |nth| watched(&scenario, seed, (nth > 0).then_some(nth), &blind).0)
                as Box<dyn Fn(u64) -> Facts>
        });
        let more = (1..=OTHER_SEEDS).map(move |nth| watched(&placed, seed, Some(nth), &blind).0);
        Staged {
            scenario: impossible.map_or(Ok(for_kafka), |it| Err(format!("Kafka's servers cannot have {it}"))),
            left_out,
            known_differences: run.differences.iter().map(ToString::to_string).collect(),
            model: ModelRuns {
                unjudged: whole.findings.into_iter().filter(|it| facts.get(&it.0).is_none()).collect(),
                first: facts,
                others: Vec::new(),
                more: Box::new(more),
                with_settings_of_kafka,
            },
        }
    }

    /// What one run on Kafka says.
    pub fn compare(&mut self, kafka: &Facts) -> Played {
        self.model.compare(kafka)
    }
}
