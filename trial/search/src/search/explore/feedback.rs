//! Chooses the most promising of several seeds for each run.
//!
//! Planning a seed costs next to nothing, and running it costs seconds. A plan is promising if its kinds of faults are untried,
//! or if they have made a program do something rare. Only seeds are chosen, so `trial run --seed` gives the same run.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use trial_sim::family::sibling;

use super::{
    learn,
    met::{Met, theme_of},
    planner::plan,
};
use crate::scenario::{Scenario, file::Fault};

/// So many seeds compete for a run. A family has eight times as many seeds as runs.
const CANDIDATES: u64 = 7;
/// The worth of an untried kind of fault, and of something that only one run has met.
const WHOLE: u64 = 1_000;

/// What the choice goes by. `TRIAL_FEEDBACK` sets it, so that the benchmark can compare them.
#[derive(Clone, Copy, PartialEq)]
enum Guide {
    /// `off`: the seeds of the series.
    Nothing,
    /// `plans`: what was tried.
    Plans,
    /// Also what the programs have met.
    Results,
}

/// What a campaign knows about the runs of one scenario.
pub struct Feedback {
    guide: Guide,
    seeds: BTreeSet<u64>,
    /// How many runs had each kind of fault.
    tried: BTreeMap<String, u64>,
    /// How many of them have passed, and how many have failed.
    results: BTreeMap<String, (u64, u64)>,
    /// How many runs have met each error or line, and the kinds of faults that all of them had.
    met: BTreeMap<String, (u64, BTreeSet<String>)>,
}

impl Default for Feedback {
    fn default() -> Feedback {
        let guide = match std::env::var("TRIAL_FEEDBACK").as_deref() {
            Ok("off") => Guide::Nothing,
            Ok("plans") => Guide::Plans,
            _ => Guide::Results,
        };
        Feedback {
            guide,
            seeds: BTreeSet::new(),
            tried: BTreeMap::new(),
            results: BTreeMap::new(),
            met: BTreeMap::new(),
        }
    }
}

impl Feedback {
    /// The seed to run in place of `seed`, from its family, and its scenario.
    pub fn choose(&mut self, scenario: &Scenario, seed: u64) -> (u64, Scenario) {
        let (usage, credits) = (learn::usage(scenario), self.credits());
        // Every fifth run is left to chance. It may be a costly one, or repeat a fault that needs luck.
        let is_free = self.guide == Guide::Nothing || self.seeds.len().is_multiple_of(5);
        let seeds = [seed].into_iter().chain((1..CANDIDATES).map(|nth| sibling(seed, nth)));
        let seeds = seeds.filter(|it| !self.seeds.contains(it)).take(if is_free { 1 } else { usize::MAX });
        let worth = |kind: &String| {
            (WHOLE + credits.get(kind).copied().unwrap_or(0))
                / (1 + self.tried.get(kind).copied().unwrap_or(0))
        };
        // The start and the end of a run cost about as much as a minute of it.
        let score = |it: &Scenario| {
            let kinds = kinds(it);
            kinds.iter().map(worth).sum::<u64>() * self.percent_to_pass(&kinds)
                / (it.phases.chaos.0.as_secs() + 60)
        };
        let best = seeds.map(|it| (it, plan(scenario, &usage, it))).max_by_key(|it| score(&it.1));
        let (seed, written) = best.unwrap_or_else(|| (seed, plan(scenario, &usage, seed)));
        self.seeds.insert(seed);
        kinds(&written).into_iter().for_each(|kind| *self.tried.entry(kind).or_default() += 1);
        (seed, written)
    }

    /// Takes the result of a run.
    pub fn learn(&mut self, written: &Scenario, met: &Met) {
        let kinds = kinds(written);
        for kind in &kinds {
            self.results.entry(kind.clone()).or_default().0 += 1;
        }
        for (name, it) in met.programs.iter().filter(|_| self.guide == Guide::Results) {
            let errors = it.errors.iter().map(|it| format!("{name} {it:?}"));
            for what in errors.chain(it.output.iter().map(|it| format!("{name} {it}"))) {
                let (runs, causes) = self.met.entry(what).or_insert_with(|| (0, kinds.clone()));
                *runs += 1;
                causes.retain(|it| kinds.contains(it));
            }
        }
    }

    /// Takes a run that has failed. A failure is found once, and hides what would follow it. So its faults count as well tried.
    pub(crate) fn avoid(&mut self, written: &Scenario) {
        for kind in kinds(written).into_iter().filter(|_| self.guide == Guide::Results) {
            self.results.entry(kind.clone()).or_default().1 += 1;
            *self.tried.entry(kind).or_default() += 2;
        }
    }

    /// How likely a run gets past the known failures, judged by its worst kind of fault. One failure may be chance.
    fn percent_to_pass(&self, kinds: &BTreeSet<String>) -> u64 {
        let known = kinds.iter().filter_map(|it| self.results.get(it)).filter(|it| it.1 > 1);
        known.map(|&(passed, failed)| 1 + 99 * (passed + 1) / (passed + 1 + failed)).min().unwrap_or(100)
    }

    /// The worth of what is rare, shared among its possible causes. It is limited, because a stack trace has many lines.
    fn credits(&self) -> BTreeMap<&String, u64> {
        let mut credits = BTreeMap::new();
        for (runs, causes) in self.met.values() {
            for cause in causes {
                let credit: &mut u64 = credits.entry(cause).or_default();
                *credit = (*credit + WHOLE / runs / causes.len() as u64).min(3 * WHOLE);
            }
        }
        credits
    }
}

fn kinds(scenario: &Scenario) -> BTreeSet<String> {
    // A theme with few kinds must not lose to one with many.
    let themes = scenario.faults.iter().filter_map(|it| theme_of(&it.id)).map(|it| it.name().into());
    scenario.faults.iter().map(kind).chain(themes).collect()
}

/// A fault without its numbers: its theme, its trigger, its action with roles, API and error, and whether it is long.
fn kind(fault: &Fault) -> String {
    fn add_words(value: &Value, out: &mut String) {
        match value {
            Value::Object(fields) => fields.values().for_each(|it| add_words(it, out)),
            Value::Array(items) => items.iter().for_each(|it| add_words(it, out)),
            Value::String(text) if text.starts_with(char::is_alphabetic) => {
                out.extend(text.chars().filter(|it| it.is_alphabetic()));
            }
            Value::Bool(true) => out.push('+'),
            _ => {}
        }
    }
    let is_long = fault.lasts.is_some_and(|it| it.0.as_secs() >= 30);
    let mut kind = format!("{} {is_long} ", fault.act.name());
    add_words(&serde_json::to_value(fault).unwrap_or_default(), &mut kind);
    kind
}
