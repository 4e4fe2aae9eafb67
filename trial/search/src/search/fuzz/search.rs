//! The order in which runs are proposed and results are learned, the same on every machine.
//!
//! Parallel runs end in any order. The strategy gets their results in the order of the series, and always the
//! same number of runs later. So what it knows when it proposes a run does not depend on the number of
//! threads.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread::{self, ThreadId},
};

use trial_sim::{family, nth_seed, world::director::nemesis};

use super::{
    Shard,
    strategy::{Proposal, Proposed, RunFeedback, Strategy},
};
use crate::{
    scenario::{Scenario, values::Seed},
    search::{bucket::Signature, explore::feedback::Feedback},
};

/// How many runs later a strategy learns a result: when run `n` is proposed, exactly the results of the runs
/// before `n + 1 - LAG` are known. For example, run 40 is proposed with the results of runs 0 to 8, on one
/// thread or on eight. This also limits how many runs go on at once.
pub const LAG: u64 = 32;

/// How many proposed runs may wait for each thread, so that the runs of a family stay with one trunk.
const UNCLAIMED: usize = 64;

/// The name of a scenario, and a trunk seed.
type TrunkName = (String, u64);

fn trunk_of(run: &Proposal) -> Option<TrunkName> {
    family::branch_time(run.seed).filter(|_| run.scenario.has_real_processes())?;
    Some((run.scenario.name.clone(), family::trunk_seed(run.seed)))
}

/// The runs of one shard of a campaign.
#[derive(Clone, Copy, Debug)]
pub struct Series {
    /// The start of the series of seeds: the run at index `i` has the seed `nth_seed(base, i)`.
    pub base: u64,
    /// The shard.
    pub shard: Shard,
    /// How many runs there are, over all shards.
    pub runs: u64,
}

/// Proposes the runs of one shard, one after the other, and passes their results to the strategy.
pub struct Search {
    series: Series,
    strategy: Box<dyn Strategy>,
    next: u64,
    /// How many results the strategy has got.
    learned: u64,
    /// The results of later runs, by position; `None` for a run without a result.
    waiting: BTreeMap<u64, Option<RunFeedback>>,
    /// Runs that are proposed, and wait for the thread with their trunk.
    unclaimed: Vec<Proposal>,
    /// The trunk that the worker of each thread holds.
    trunks: HashMap<ThreadId, TrunkName>,
}

impl Search {
    /// The runs that `strategy` proposes for `series`.
    pub fn new(series: Series, strategy: Box<dyn Strategy>) -> Search {
        Search {
            series,
            strategy,
            next: 0,
            learned: 0,
            waiting: BTreeMap::new(),
            unclaimed: Vec::new(),
            trunks: HashMap::new(),
        }
    }

    /// See [`Strategy::avoid_start_race`].
    pub(crate) fn avoid_start_race(&mut self, scenario: &str) {
        self.strategy.avoid_start_race(scenario);
    }

    /// The next run. `None` if the series is over, or if the result of an earlier run must come first.
    pub fn propose(&mut self) -> Option<Proposal> {
        if self.must_wait() || self.is_over() {
            return None;
        }
        let nth = self.next;
        if self.strategy.listens() {
            while self.learned + self.strategy.lag(nth) <= nth {
                // The strategy learns nothing from a run without a result.
                if let Some(Some(learned)) = self.waiting.remove(&self.learned) {
                    self.strategy.learn(self.learned, &learned);
                }
                self.learned += 1;
            }
        }
        self.next += 1;
        let index = self.series.shard.index(nth);
        let Proposed { by, seed, scenario, watched } =
            self.strategy.propose(nth, nth_seed(self.series.base, index));
        Some(Proposal { index, nth, by, seed, scenario: Arc::new(scenario), watched })
    }

    /// The next run for this thread: one of its trunk, or else the first whose trunk no thread has, or else the first.
    fn claim(&mut self) -> Option<Proposal> {
        while self.unclaimed.len() <= UNCLAIMED * self.trunks.len()
            && let Some(proposal) = self.propose()
        {
            self.unclaimed.push(proposal);
        }
        let own = self.trunks.get(&thread::current().id());
        let rank = |nth: &usize| match trunk_of(&self.unclaimed[*nth]) {
            Some(trunk) if own == Some(&trunk) => 0,
            Some(trunk) if self.trunks.values().any(|it| *it == trunk) => 2,
            _ => 1,
        };
        let best = (0..self.unclaimed.len()).min_by_key(rank)?;
        let proposal = self.unclaimed.remove(best);
        self.trunks.extend(trunk_of(&proposal).map(|trunk| (thread::current().id(), trunk)));
        Some(proposal)
    }

    /// Takes the result of a proposed run; `None` if the run ended without one.
    pub fn told(&mut self, proposal: &Proposal, learned: Option<RunFeedback>) {
        if self.strategy.listens() {
            self.waiting.insert(proposal.nth, learned);
        }
    }

    fn is_over(&self) -> bool {
        self.series.shard.index(self.next) >= self.series.runs
    }

    fn must_wait(&self) -> bool {
        self.strategy.listens()
            && (self.learned..(self.next + 1).saturating_sub(self.strategy.lag(self.next)))
                .any(|nth| !self.waiting.contains_key(&nth))
    }

    /// Shares the search among several threads.
    pub fn shared(self) -> SharedSearch {
        SharedSearch { search: Mutex::new(self), result_arrived: Condvar::new() }
    }
}

/// A search shared among several threads.
pub struct SharedSearch {
    search: Mutex<Search>,
    result_arrived: Condvar,
}

impl SharedSearch {
    fn lock(&self) -> MutexGuard<'_, Search> {
        self.search.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The next run. Waits for the results that the strategy needs first. `None` if the series is over, or if the
    /// strategy has panicked in another thread.
    pub fn next(&self) -> Option<ClaimedRun<'_>> {
        let _wakes = WakesOnPanic(&self.result_arrived);
        let search = self.search.lock().ok()?;
        let wait =
            |search: &mut Search| search.unclaimed.is_empty() && search.must_wait() && !search.is_over();
        let mut search = self.result_arrived.wait_while(search, wait).ok()?;
        let proposal = search.claim()?;
        Some(ClaimedRun { of: self, proposal, learned: None })
    }
}

/// Wakes the threads that wait for the result of a run which was never proposed.
struct WakesOnPanic<'a>(&'a Condvar);

impl Drop for WakesOnPanic<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.notify_all();
        }
    }
}

/// A run that one thread carries out. Dropping it reports its result, or that it has none, and wakes the
/// waiting threads.
pub struct ClaimedRun<'a> {
    of: &'a SharedSearch,
    /// The proposed run.
    pub proposal: Proposal,
    learned: Option<RunFeedback>,
}

impl ClaimedRun<'_> {
    /// Reports the result.
    pub fn finish(mut self, learned: RunFeedback) {
        self.learned = Some(learned);
    }
}

impl Drop for ClaimedRun<'_> {
    fn drop(&mut self) {
        let learned = self.learned.take();
        self.of.lock().told(&self.proposal, learned);
        self.of.result_arrived.notify_all();
    }
}

/// A strategy that runs given scenarios in turn, each under the faults that its seed draws from its nemesis.
///
/// At first, every second run repeats a run that earlier campaigns have kept, until each was repeated once. Afterwards,
/// every fourth run repeats the faults of a kept run under another seed.
pub struct GivenScenarios {
    /// The scenarios; at least one.
    pub scenarios: Vec<Scenario>,
    /// Runs of these scenarios that earlier campaigns have kept, with their faults and seeds.
    pub kept: Vec<Scenario>,
    /// The series of runs.
    pub series: Series,
    /// What is known of each scenario with `explore`, by its name.
    pub feedback: BTreeMap<String, Feedback>,
    /// The scenarios with a race at their start. Their runs get `retry_start`, except for the first, which shows the race.
    pub raced: BTreeSet<String>,
}

impl Strategy for GivenScenarios {
    fn propose(&mut self, nth: u64, _seed: u64) -> Proposed {
        let index = self.series.shard.index(nth);
        let kept = self.kept.len() as u64;
        // `before` is how many earlier runs drew their own faults. `again` is the kept run to repeat now, if any, and
        // the seed to use instead of its own.
        let (before, again) = match index.checked_sub(2 * kept) {
            None => (index / 2, index.is_multiple_of(2).then_some((index / 2, None))),
            Some(later) if kept > 0 => {
                let other_seed = Some(nth_seed(self.series.base, index));
                (kept + later - later / 4, (later % 4 == 3).then_some((later / 4 % kept, other_seed)))
            }
            Some(_) => (index, None),
        };
        if let Some((nth, seed)) = again {
            let mut scenario = self.kept[nth as usize].clone();
            let seed = seed.or(scenario.seed.map(|seed| seed.0)).unwrap_or(1);
            scenario.seed = Some(Seed(seed));
            return Proposed { by: "corpus", seed, scenario, watched: false };
        }
        let turns = self.scenarios.len() as u64;
        let scenario = &self.scenarios[(before % turns) as usize];
        let seed = family::campaign_seed(scenario, self.series.base, before / turns);
        let (seed, mut scenario) = match scenario.explores() {
            true => self.feedback.entry(scenario.name.clone()).or_default().choose(scenario, seed),
            false => (seed, nemesis::written_out(scenario, seed)),
        };
        if before >= turns && self.raced.contains(&scenario.name) {
            scenario.retry_starts();
        }
        Proposed { by: "given", seed, scenario, watched: false }
    }

    fn avoid_start_race(&mut self, scenario: &str) {
        self.raced.insert(scenario.into());
    }

    fn learn(&mut self, _nth: u64, run: &RunFeedback) {
        // Such a run has met none of its faults.
        if run.failed.as_ref().is_some_and(|kind| *kind == Signature::of_start_race().to_string()) {
            return self.avoid_start_race(&run.scenario.name);
        }
        match (self.feedback.get_mut(&run.scenario.name), &run.met) {
            (Some(feedback), _) if run.failed.is_some() => feedback.avoid(&run.scenario),
            (Some(feedback), Some(met)) => feedback.learn(&run.scenario, met),
            _ => {}
        }
    }

    fn listens(&self) -> bool {
        self.scenarios.iter().any(|it| it.explores() || it.waits_for_stack())
    }

    /// A short campaign must learn early, and a long one may have many jobs.
    fn lag(&self, nth: u64) -> u64 {
        LAG / 2 + nth / 4
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Proposes seeds that name what it has learned so far.
    struct Counting {
        learned: Vec<u64>,
    }

    impl Strategy for Counting {
        fn propose(&mut self, nth: u64, _seed: u64) -> Proposed {
            assert!(self.learned.is_sorted());
            let seed = nth * 1_000 + self.learned.len() as u64;
            Proposed {
                by: "counting",
                seed,
                scenario: super::super::draw::draw(1, super::super::DrawOptions::default()),
                watched: false,
            }
        }
        fn learn(&mut self, nth: u64, learned: &RunFeedback) {
            assert_eq!(learned.steps, nth);
            self.learned.push(nth);
        }
        fn listens(&self) -> bool {
            true
        }
    }

    fn counting(runs: u64) -> Search {
        let series = Series { base: 1, shard: Shard::WHOLE, runs };
        let strategy = Box::new(Counting { learned: Vec::new() });
        Search::new(series, strategy)
    }

    fn result_of(proposal: &Proposal) -> RunFeedback {
        let Proposal { nth, seed, ref scenario, .. } = *proposal;
        RunFeedback { failed: None, steps: nth, scenario: scenario.clone(), seed, coverage: None, met: None }
    }

    #[test]
    fn what_the_strategy_knows_does_not_depend_on_the_number_of_threads() {
        let mut one = counting(100);
        let mut expected = Vec::new();
        while let Some(proposal) = one.propose() {
            one.told(&proposal, Some(result_of(&proposal)));
            expected.push(proposal.seed);
        }
        assert_eq!(expected.len(), 100);
        assert_eq!(expected[99], 99_000 + 100 - LAG);
        let many = counting(100).shared();
        let seeds = Mutex::new(Vec::new());
        std::thread::scope(|scope| {
            for _ in 0..7 {
                scope.spawn(|| {
                    while let Some(claimed) = many.next() {
                        seeds
                            .lock()
                            .expect("no thread panicked while it held the lock")
                            .push(claimed.proposal.seed);
                        let learned = result_of(&claimed.proposal);
                        claimed.finish(learned);
                    }
                });
            }
        });
        let mut seeds = seeds.into_inner().expect("no thread panicked while it held the lock");
        seeds.sort_unstable();
        assert_eq!(seeds, expected);
    }

    #[test]
    fn a_run_waits_for_the_results_of_much_earlier_runs() {
        let mut search = counting(100);
        let first: Vec<Proposal> = std::iter::from_fn(|| search.propose()).collect();
        assert_eq!(first.len() as u64, LAG);
        search.told(&first[1], Some(result_of(&first[1])));
        assert!(search.propose().is_none(), "the very first is still missing");
        search.told(&first[0], None);
        assert!(search.propose().is_some() && search.propose().is_some());
        assert!(search.propose().is_none());
    }

    #[test]
    fn kept_runs_of_given_scenarios_are_repeated_and_return_under_other_seeds() {
        let of = |name: &str, seed| Scenario {
            name: name.into(),
            seed: Some(Seed(seed)),
            ..super::super::draw::draw(1, super::super::DrawOptions::default())
        };
        let series = Series { base: 7, shard: Shard::WHOLE, runs: 100 };
        let proposed = |kept: Vec<Scenario>| {
            let mut given = GivenScenarios {
                scenarios: vec![of("a", 1), of("b", 1)],
                kept,
                series,
                feedback: BTreeMap::new(),
                raced: BTreeSet::new(),
            };
            let all = (0..9).map(|nth| given.propose(nth, 0));
            all.map(|it| (it.scenario.name, it.seed)).collect::<Vec<_>>()
        };
        let drawn = proposed(Vec::new());
        let mut with_kept = proposed(vec![of("k", 50), of("l", 51)]);
        let repeated = [7, 2, 0].map(|nth| with_kept.remove(nth));
        assert_eq!(repeated, [("k".into(), nth_seed(7, 7)), ("l".into(), 51), ("k".into(), 50)]);
        assert_eq!(with_kept, drawn[..6]);
    }
}
