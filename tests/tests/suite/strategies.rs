//! Strategies propose the same runs on every machine, and what they find can be shrunk.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Mutex,
    time::Duration,
};

use trial::{Engine, Options, Scenario, simulate};
use trial_library::scenario;
use trial_model::museum::{Bug, Museum};
use trial_search::search::{
    fuzz::{
        Areas, Campaign, Corpus, DrawOptions, LAG, Limits, Proposal, RunFeedback, Search, Series, Shard,
        StrategyKind,
    },
    shrink::{self, ShrinkOptions, shrink},
};
use trial_tests::{load, scenario_files, searched};

/// A corpus of a few regression scenarios.
fn kept() -> Corpus {
    Corpus::of(scenario_files("regressions").iter().take(4).map(|path| load(path)))
}

fn campaign(strategy: StrategyKind, runs: u64, jobs: usize) -> Campaign {
    Campaign {
        base: 7,
        scenarios: Vec::new(),
        corpus: kept(),
        strategy,
        unlimited: false,
        areas: Areas::default(),
        wire: false,
        museum: Museum::CLOSED,
        without: BTreeSet::new(),
        shard: Shard::WHOLE,
        jobs,
        limits: Limits { runs, time: None, kinds: None, run: Duration::from_secs(60) },
    }
}

/// Whether what a strategy proposes depends on the runs before.
fn learns(strategy: StrategyKind) -> bool {
    matches!(strategy, StrategyKind::Guided | StrategyKind::Portfolio)
}

/// The strategies to try. In short not the guided one, which is a part of the portfolio.
fn strategies() -> impl Iterator<Item = StrategyKind> {
    let short = searched(0, 1) == 0;
    StrategyKind::ALL.iter().copied().filter(move |it| !short || *it != StrategyKind::Guided)
}

fn text(scenario: &Scenario) -> String {
    serde_json::to_string(scenario).expect("the scenario can be written as JSON")
}

/// The seed and the scenario of every run of a campaign, by index.
fn tried(campaign: &Campaign) -> BTreeMap<u64, (u64, String)> {
    let tried = Mutex::new(BTreeMap::new());
    campaign.run(
        || true,
        |run, _| {
            tried
                .lock()
                .expect("no thread panicked while it held the lock")
                .insert(run.index, (run.seed, text(&run.scenario)));
        },
    );
    tried.into_inner().expect("no thread panicked while it held the lock")
}

fn proposals(strategy: StrategyKind, shard: Shard, runs: u64) -> Vec<Proposal> {
    let series = Series { base: 7, shard, runs };
    let mut search = Search::new(series, strategy.begin(DrawOptions::default(), &kept(), series));
    std::iter::from_fn(|| search.propose()).collect()
}

#[test]
fn the_same_runs_are_tried_whatever_the_number_of_threads() {
    for strategy in strategies() {
        // Learning strategies get their first results only after `LAG` runs.
        let runs = if learns(strategy) { LAG + searched(3, 12) } else { searched(3, 5) };
        let one = tried(&campaign(strategy, runs, 1));
        assert_eq!(one.len() as u64, runs);
        assert!(
            one == tried(&campaign(strategy, runs, 3)),
            "{strategy}: one worker and three workers must try the same runs"
        );
    }
}

#[test]
fn the_shards_together_try_the_runs_of_the_whole_campaign() {
    for strategy in [StrategyKind::Uniform, StrategyKind::Swarm, StrategyKind::Pct, StrategyKind::Tour] {
        let whole = proposals(strategy, Shard::WHOLE, 31);
        let parts = (1..=4).flat_map(|nth| proposals(strategy, Shard { nth, of: 4 }, 31));
        let parts: BTreeMap<u64, Proposal> = parts.map(|it| (it.index, it)).collect();
        assert_eq!(parts.len(), whole.len());
        for it in whole {
            let same = &parts[&it.index];
            assert!(
                (same.seed, &same.scenario) == (it.seed, &it.scenario),
                "the shards must try the same runs as the whole campaign: {strategy} {}",
                it.index
            );
        }
    }
    // The proposals of learning strategies depend on the shard, but every index still has exactly one run.
    for strategy in [StrategyKind::Guided, StrategyKind::Portfolio] {
        let parts = (1..=3).flat_map(|nth| proposals(strategy, Shard { nth, of: 3 }, 31));
        let places: BTreeSet<u64> = parts.map(|it| it.index).collect();
        assert_eq!(places, (0..31).collect());
    }
}

#[test]
fn a_run_of_any_strategy_is_the_same_from_a_file() {
    for strategy in strategies() {
        let campaign =
            campaign(strategy, if learns(strategy) { LAG + searched(1, 4) } else { searched(2, 40) }, 1);
        let mut search = campaign.search();
        let mut last = None;
        while let Some(proposal) = search.propose() {
            let learned = learns(strategy).then(|| RunFeedback::of(&campaign.try_one(&proposal)));
            search.told(&proposal, learned);
            last = Some(proposal);
        }
        let last = last.expect("the campaign has tried a run");
        let read = scenario::load(&text(&last.scenario), &[]).expect("a proposed scenario can be loaded");
        assert_eq!(read.seed.map(|seed| seed.0), Some(last.seed), "{strategy}: the file pins the seed");
        let digest = |it: &Scenario| {
            simulate(it, last.seed, Options { engine: Engine::Direct, ..Options::default() }).digest
        };
        assert_eq!(digest(&read), digest(&last.scenario), "{strategy}");
    }
}

#[test]
fn the_guided_strategy_reaches_features_that_uniform_does_not() {
    let reached = |strategy: StrategyKind| {
        let campaign = campaign(strategy, searched(40, 60), 1);
        let mut search = campaign.search();
        let mut reached = BTreeSet::new();
        while let Some(proposal) = search.propose() {
            let tried = campaign.try_one(&Proposal { watched: true, ..proposal.clone() });
            let coverage = tried.coverage.as_ref().expect("the run was watched");
            reached.extend(coverage.moments.iter().map(|moment| moment.feature));
            search.told(&proposal, Some(RunFeedback::of(&tried)));
        }
        reached
    };
    let (uniform, guided) = (reached(StrategyKind::Uniform), reached(StrategyKind::Guided));
    let only = guided.difference(&uniform).count();
    assert!(
        only > 50,
        "the guided strategy must reach more than 50 features that the uniform one does not: {only}, {} and {}",
        guided.len(),
        uniform.len()
    );
}

#[test]
#[ignore = "takes minutes; .ci/nightly runs it"]
fn a_failure_found_by_any_strategy_can_be_shrunk() {
    for strategy in [StrategyKind::Pct, StrategyKind::Portfolio] {
        let campaign = Campaign {
            museum: Museum::CLOSED.with(Bug::TruncateToLocalHw),
            limits: Limits { kinds: Some(1), ..campaign(strategy, 400, 1).limits },
            ..campaign(strategy, 400, 1)
        };
        let found = campaign.run(|| true, |_, _| {});
        let found = found.values().next().unwrap_or_else(|| panic!("{strategy} must find a failure"));
        let mut scenario = Scenario::clone(&found.best.scenario);
        scenario.plant = campaign.museum.bugs().map(scenario::values::BugName).collect();
        let limits = shrink::Limits { runs: Some(250), time: None, jobs: 1 };
        let shrunk =
            shrink(&scenario, limits, &ShrinkOptions::default(), &mut |_| true).expect("the scenario fails");
        assert!(
            shrunk.scenario.faults.len() <= scenario.faults.len().min(4),
            "the shrunk scenario must have few faults: {:?}",
            shrunk.scenario.faults
        );
    }
}
