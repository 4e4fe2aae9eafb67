//! Measures how soon a strategy finds a planted bug, and how well the failing run can be shrunk.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant as RealTime},
};

use cpu_time::ThreadTime;
use trial_library::scenario::values::{BugName, Seed};
use trial_model::museum::{Bug, Museum};
use trial_search::search::{
    fuzz::{Area, Campaign, Corpus, Failure, Limits, RunFeedback, Shard, StrategyKind},
    shrink::{self, SEEDS, ShrinkOptions, shrink},
    simulate,
};
use trial_sim::{Engine, Options, Scenario, nth_seed};

use crate::museum;

/// The search for one planted bug from one base of seeds.
#[derive(Clone, Debug)]
pub struct Hunt {
    /// How many runs were tried, up to the one that found the bug.
    pub runs: u64,
    /// The processor time of these runs, including drawing and learning.
    pub cpu: Duration,
    /// The run that found the bug; `None` if the budget ran out first.
    pub found: Option<FailingRun>,
    /// Runs that fail with and without the planted bug: each shows another bug.
    pub others: Vec<FailingRun>,
    /// How many runs failed only with the bug, but in a way that is not the bug's. It may only have shifted their timing.
    pub foreign: u64,
}

/// What a search is told about the bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hint {
    /// Nothing: it draws the runs of plain `trial fuzz`.
    None,
    /// Every cluster has the areas that the bug needs, such as transactions.
    Area,
    /// Every cluster has consumer groups, too.
    AreaAndGroups,
}

/// A failing run.
#[derive(Clone, Debug)]
pub struct FailingRun {
    /// The kind of failure.
    pub kind: String,
    /// Its seed.
    pub seed: u64,
    /// Its scenario, with every fault written out.
    pub scenario: Arc<Scenario>,
}

/// Searches for a planted bug with one run after another. The bug is found when a run fails in the bug's way, and passes
/// without it. Ends early once `budget` of processor time is spent or `going_on` returns false. The strategies
/// `corpus` and `portfolio` start from `corpus`.
pub fn hunt(
    bug: Bug,
    hint: Hint,
    manner: StrategyKind,
    corpus: &Corpus,
    base: u64,
    budget: Duration,
    going_on: impl Fn() -> bool,
) -> Hunt {
    let limits = Limits { runs: u64::MAX, time: None, kinds: None, run: Duration::from_secs(60) };
    let campaign = |museum| Campaign {
        base,
        scenarios: Vec::new(),
        corpus: corpus.clone(),
        strategy: manner,
        unlimited: false,
        areas: Area::named("groups").filter(|_| hint == Hint::AreaAndGroups).into_iter().collect(),
        wire: false,
        museum,
        without: BTreeSet::new(),
        shard: Shard::WHOLE,
        jobs: 1,
        limits,
    };
    let (planted, plain) = (campaign(Museum::CLOSED.with(bug)), campaign(Museum::CLOSED));
    let mut search = if hint == Hint::None { plain.search() } else { planted.search() };
    let mut it = Hunt { runs: 0, cpu: Duration::ZERO, found: None, others: Vec::new(), foreign: 0 };
    while it.cpu < budget && going_on() {
        let here = ThreadTime::now();
        let Some(proposal) = search.propose() else { break };
        let tried = planted.try_one(&proposal);
        search.told(&proposal, Some(RunFeedback::of(&tried)));
        it.runs += 1;
        it.cpu += tried.cpu + here.elapsed();
        if let Some(Failure::Broken { signature, .. }) = tried.failure {
            let healthy = plain.try_one(&proposal);
            let Some(failure) = healthy.failure else {
                if !museum::owns::is_failure_of(bug, &tried.scenario, tried.seed) {
                    it.foreign += 1;
                    continue;
                }
                let (kind, scenario) = (signature.to_string(), tried.scenario);
                it.found = Some(FailingRun { kind, seed: tried.seed, scenario });
                break;
            };
            it.others.push(FailingRun {
                kind: failure.kind(),
                seed: healthy.seed,
                scenario: healthy.scenario,
            });
        }
    }
    it
}

/// A failing run after shrinking.
#[derive(Clone, Debug)]
pub struct ShrunkRun {
    /// The shrunk scenario.
    pub scenario: Scenario,
    /// How many of 50 other seeds fail with the bug.
    pub strength: usize,
    /// How many of these seeds pass without the bug.
    pub passes: usize,
    /// Whether the time limit ended the shrinking early.
    pub cut_short: bool,
}

/// Shrinks a failing run for at most `time`. `None` if the run does not fail again.
pub fn essence(
    bug: Bug,
    find: &FailingRun,
    time: Duration,
    jobs: usize,
    going_on: impl Fn() -> bool,
) -> Option<ShrunkRun> {
    let mut scenario = Scenario::clone(&find.scenario);
    scenario.seed = Some(Seed(find.seed));
    scenario.plant = vec![BugName(bug)];
    let limits = shrink::Limits { runs: None, time: Some(time), jobs };
    let began = RealTime::now();
    let shrunk = shrink(&scenario, limits, &ShrinkOptions::default(), &mut |_| {
        going_on() && began.elapsed() < time * 4
    });
    let shrunk = shrunk.ok()?;
    let healthy = Scenario { plant: Vec::new(), ..shrunk.scenario.clone() };
    // The same seeds as those that measure the strength.
    let passes = (1..=SEEDS as u64).filter(|nth| {
        let options = Options { engine: Engine::Direct, ..Options::default() };
        simulate(&healthy, nth_seed(find.seed, *nth), options).kept()
    });
    let passes = passes.count();
    Some(ShrunkRun {
        strength: shrunk.strength_after,
        passes,
        cut_short: shrunk.cut_short,
        scenario: shrunk.scenario,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_easy_bug_is_found_by_a_run_that_passes_without_it() {
        let hunt = hunt(
            Bug::TruncateToLocalHw,
            Hint::Area,
            StrategyKind::Swarm,
            &Corpus::default(),
            nth_seed(1, 0),
            Duration::from_secs(60),
            || true,
        );
        assert!(hunt.found.is_some() && hunt.others.is_empty(), "{hunt:?}");
        assert!(hunt.runs > 0 && hunt.cpu > Duration::ZERO);
    }

    #[test]
    fn without_the_hint_a_bug_of_zookeeper_needs_more_runs() {
        let runs = |hint, most: u64| {
            let (corpus, budget, runs) =
                (Corpus::default(), Duration::from_secs(120), std::cell::Cell::new(0));
            let going_on = || runs.replace(runs.get() + 1) < most;
            let hunt =
                hunt(Bug::BouncedBrokerUnnoticed, hint, StrategyKind::Swarm, &corpus, 2, budget, going_on);
            hunt.found.map(|_| runs.get())
        };
        let with_hint = runs(Hint::Area, u64::MAX).expect("the bug is found");
        assert_eq!(runs(Hint::None, with_hint), None);
    }

    #[test]
    fn a_search_without_time_finds_nothing() {
        let hunt = hunt(
            Bug::TruncateToLocalHw,
            Hint::AreaAndGroups,
            StrategyKind::Portfolio,
            &Corpus::default(),
            1,
            Duration::ZERO,
            || true,
        );
        assert!(hunt.found.is_none() && hunt.runs == 0);
    }
}
