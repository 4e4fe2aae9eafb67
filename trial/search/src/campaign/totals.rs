//! Adds up the runs of a campaign.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use trial_sim::{
    check::Finding,
    judge::{client::is_client_requirement, served::RequestCounts},
};

use super::{hits::FaultHits, regressions::PastResults};
use crate::{
    report::campaign::{
        INCONCLUSIVE, NOT_CHECKED, NotHeld, Objection, ScenarioRuns, messages::BucketMessages,
        met::Encounters, starts::RunStarts,
    },
    scenario::values::Seed,
    search::{
        fuzz::{FinishedRun, InterestingRuns, Landmarks},
        hidden::HiddenKinds,
        one_bug::KindsSeen,
    },
};

/// Totals over all runs so far.
#[derive(Default)]
pub struct CampaignTotals {
    /// What running the past failures has shown.
    pub past: PastResults,
    /// The number of runs.
    pub runs: u64,
    /// The runs beside those of the baseline.
    pub comparison: super::baseline::Comparison,
    /// How many were branches.
    pub starts: RunStarts,
    /// How many faults have hit.
    pub hits: FaultHits,
    /// The scenarios whose programs do not work, and that were not tested further.
    pub broken: BTreeSet<String>,
    /// The simulated time of all runs.
    pub simulated: Duration,
    /// How often each kind of event occurred. Kinds that never occurred are missing.
    pub events: BTreeMap<&'static str, u64>,
    /// How many runs have reached each goal of the programs' assertions.
    pub assertions: BTreeMap<String, u64>,
    /// The situations that runs reached. `None` if no run recorded them.
    pub landmarks: Option<Landmarks>,
    /// The number of runs and their real time, by scenario.
    pub scenarios: BTreeMap<String, (u64, Duration)>,
    /// What stands against the passes of each scenario, by requirement. Each has the index of the run that shows it.
    pub against: BTreeMap<String, BTreeMap<String, (u64, Objection)>>,
    /// The HTTP requests of each scenario.
    pub requests: BTreeMap<String, RequestCounts>,
    /// The rules that have not held in every run, by scenario.
    pub not_held: BTreeMap<String, BTreeMap<String, NotHeld>>,
    /// What the programs of each scenario have met.
    pub met: BTreeMap<String, Encounters>,
    /// The number of failing runs, by kind of failure and scenario.
    pub times: BTreeMap<String, BTreeMap<String, u64>>,
    /// What checks have reported in the runs of each kind of failure, as [`Failure::kind`] names it.
    pub noticed: BTreeMap<String, BTreeSet<String>>,
    /// The messages of each failure that a program has reported.
    pub messages: BTreeMap<String, BucketMessages>,
    /// Which kinds of failure belong together.
    pub kinds: KindsSeen,
    /// What the runs show beside their first violation.
    pub hidden: HiddenKinds,
    /// The runs that the next campaign should begin with. `None` if none are kept.
    pub interesting: Option<InterestingRuns>,
}

impl CampaignTotals {
    /// Adds a run.
    pub fn add(&mut self, tried: &FinishedRun) {
        self.runs += 1;
        tried.start.iter().for_each(|it| self.starts.count(it));
        self.kinds.add(tried);
        self.hidden.add(tried);
        self.simulated += tried.simulated;
        if let Some(coverage) = &tried.coverage {
            self.landmarks.get_or_insert_default().reach_all(coverage.landmarks);
        }
        if let Some(interesting) = &mut self.interesting {
            interesting.note(tried);
        }
        for (kind, count) in &tried.events {
            *self.events.entry(kind).or_default() += count;
        }
        for (goal, times) in &tried.assertions {
            *self.assertions.entry(goal.clone()).or_default() += u64::from(*times > 0);
        }
        let (runs, took) = self.scenarios.entry(tried.scenario.name.clone()).or_default();
        *runs += 1;
        *took += tried.took;
        if !tried.requests.is_empty() {
            let requests = self.requests.entry(tried.scenario.name.clone()).or_default();
            *requests = requests.plus(tried.requests);
        }
        if let Some(met) = &tried.met {
            self.met.entry(tried.scenario.name.clone()).or_default().add(&Encounters::of(met));
        }
        let not_held = self.not_held.entry(tried.scenario.name.clone()).or_default();
        for (rule, why) in &tried.not_held {
            NotHeld { runs: 1, why: why.clone() }.add_to(not_held, rule);
        }
        if !tried.against.is_empty() {
            self.add_objections(tried);
        }
        if let (Some(failure), Some(kind)) = (&tried.failure, tried.kind()) {
            self.noticed.entry(kind.clone()).or_default().insert(failure.kind());
            if [Finding::ProgramEndsWithError, Finding::VerifyFails]
                .iter()
                .any(|it| it.check() == failure.check())
            {
                self.messages.entry(kind.clone()).or_default().add(failure.headline(), tried.index);
            }
            let of_kind = self.times.entry(kind).or_default();
            *of_kind.entry(tried.scenario.name.clone()).or_default() += 1;
        }
    }

    /// Of the runs that show the same, the first of the series is kept. The order in which runs end is random.
    fn add_objections(&mut self, tried: &FinishedRun) {
        let of_scenario = self.against.entry(tried.scenario.name.clone()).or_default();
        let counts = |name: &str| tried.failure.is_none() || is_client_requirement(name);
        for (requirement, headline) in tried.against.iter().filter(|it| counts(&it.0)) {
            let shown = || Objection {
                requirement: requirement.clone(),
                runs: 0,
                seed: Seed(tried.seed),
                headline: headline.clone(),
            };
            let (index, known) =
                of_scenario.entry(requirement.clone()).or_insert_with(|| (tried.index, shown()));
            let runs = known.runs + 1;
            if tried.index < *index {
                (*index, *known) = (tried.index, shown());
            }
            known.runs = runs;
        }
    }

    /// The summary's entry for a scenario.
    pub fn ran(&self, name: &str, file: Option<String>, checks: Vec<String>) -> ScenarioRuns {
        let (runs, took) = self.scenarios.get(name).copied().unwrap_or_default();
        let took_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        let against = self.against.get(name).into_iter().flat_map(BTreeMap::values);
        let mut against: Vec<Objection> = against.map(|(_, objection)| objection.clone()).collect();
        let [inconclusive, unchecked] = [INCONCLUSIVE, NOT_CHECKED]
            .map(|name| against.extract_if(.., |it| it.requirement == name).next());
        let mut not_held = self.not_held.get(name).cloned().unwrap_or_default();
        not_held.retain(|rule, _| checks.contains(rule));
        ScenarioRuns {
            not_held,
            name: name.into(),
            file,
            runs,
            took_ms,
            checks,
            client_findings: against.extract_if(.., |it| is_client_requirement(&it.requirement)).collect(),
            against,
            inconclusive,
            met: self.met.get(name).cloned(),
            requests: self.requests.get(name).copied().unwrap_or_default(),
            unchecked: unchecked.map_or(0, |it| it.runs),
        }
    }
}
