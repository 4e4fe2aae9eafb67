//! Chooses the runs with which the next campaign begins: a few passing runs that together reach what all passing runs
//! of this campaign reached.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{FinishedRun, corpus::prepared};
use crate::scenario::{Scenario, values::Seed};

/// How many runs are kept at most. The next campaign begins with all of them.
const MOST_KEPT: usize = 500;

/// Passing runs that reached something new.
#[derive(Clone, Debug, Default)]
pub struct InterestingRuns {
    reached: BTreeSet<u64>,
    /// By name, so that a run that is repeated counts once.
    runs: BTreeMap<String, InterestingRun>,
    /// The names of the passing runs that came from the corpus.
    repeated: BTreeSet<String>,
}

#[derive(Clone, Debug)]
struct InterestingRun {
    scenario: Arc<Scenario>,
    seed: u64,
    steps: u64,
    features: Vec<u64>,
}

impl InterestingRuns {
    /// Takes a finished run. Its coverage must have been measured.
    pub fn note(&mut self, tried: &FinishedRun) {
        // A failing run is reported and not kept here. If it came from the corpus, it stays in the corpus, so that it
        // is reported until it passes.
        if tried.failure.is_some() {
            return;
        }
        let from_corpus = tried.by == "corpus";
        let features: Vec<u64> =
            tried.coverage.iter().flat_map(|seen| &seen.moments).map(|moment| moment.feature).collect();
        let new = features.iter().filter(|feature| self.reached.insert(**feature)).count() > 0;
        if !new && !from_corpus {
            return;
        }
        let name = name(&whole(&tried.scenario, tried.seed));
        if from_corpus {
            self.repeated.insert(name.clone());
        }
        if new {
            let (scenario, seed, steps) = (tried.scenario.clone(), tried.seed, tried.steps);
            self.runs.insert(name, InterestingRun { scenario, seed, steps, features });
        }
    }

    /// Whether this campaign repeated the corpus scenario of this name and the scenario passed. If so, its features are
    /// known.
    pub fn repeated(&self, name: &str) -> bool {
        self.repeated.contains(name)
    }

    /// The runs to keep, with their names. Goes from short runs to long ones and leaves out each run that adds no
    /// feature. If too many runs remain, keeps those that add the most features.
    pub fn kept(&self) -> BTreeMap<String, Scenario> {
        let mut runs: Vec<_> = self.runs.iter().collect();
        runs.sort_by_key(|(name, run)| (run.steps, *name));
        let mut reached = BTreeSet::new();
        let added = |(_, run): &(&String, &InterestingRun)| {
            run.features.iter().filter(|it| reached.insert(**it)).count()
        };
        let counts: Vec<usize> = runs.iter().map(added).collect();
        let mut kept: Vec<_> = counts.into_iter().zip(runs).filter(|(added, _)| *added > 0).collect();
        kept.sort_by_key(|(added, _)| std::cmp::Reverse(*added));
        kept.truncate(MOST_KEPT);
        kept.into_iter().map(|(_, (name, run))| (name.clone(), whole(&run.scenario, run.seed))).collect()
    }
}

fn whole(scenario: &Scenario, seed: u64) -> Scenario {
    Scenario { seed: Some(Seed(seed)), ..prepared(scenario.clone()) }
}

/// A name made of the scenario's content.
fn name(scenario: &Scenario) -> String {
    let text = serde_json::to_string(scenario).expect("a scenario is JSON");
    blake3::hash(text.as_bytes()).to_hex()[..16].to_string()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::time::Instant;

    use super::*;
    use crate::search::fuzz::{Coverage, DrawOptions, Failure, Moment, draw};

    fn run(seed: u64, steps: u64, features: &[u64]) -> FinishedRun {
        let moment = |feature: &u64| Moment { feature: *feature, at: Instant::ZERO, event: None };
        FinishedRun {
            index: 0,
            seed,
            by: "swarm",
            scenario: Arc::new(draw(seed, DrawOptions::default())),
            steps,
            simulated: Duration::ZERO,
            took: Duration::ZERO,
            cpu: Duration::ZERO,
            hits: Vec::new(),
            start: None,
            digest: String::new(),
            events: BTreeMap::new(),
            coverage: Some(Coverage {
                moments: features.iter().map(moment).collect(),
                ..Coverage::default()
            }),
            met: None,
            against: Vec::new(),
            not_held: Default::default(),
            assertions: Default::default(),
            requests: Default::default(),
            failure: None,
            cause: None,
            later: None,
        }
    }

    #[test]
    fn the_kept_runs_reach_everything_without_a_superfluous_one() {
        let mut all = InterestingRuns::default();
        // What only a failing run reached counts as not reached.
        all.note(&FinishedRun { failure: Some(Failure::TooLong), ..run(5, 1, &[1, 4, 9]) });
        for run in [run(1, 50, &[1, 2]), run(2, 10, &[2, 3]), run(3, 1, &[3]), run(4, 20, &[1, 4])] {
            all.note(&run);
        }
        let seeds: BTreeSet<u64> = all.kept().values().map(|it| it.seed.map_or(0, |seed| seed.0)).collect();
        // Run 3 reached nothing new, and 2 and 4 reach all that 1 does.
        assert_eq!(seeds, BTreeSet::from([2, 4]));
    }
}
