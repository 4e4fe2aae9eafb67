//! A campaign: runs what a strategy proposes, on several threads, and keeps the best run of every kind of
//! failure.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
        mpsc,
    },
    time::{Duration, Instant as RealTime},
};

use trial_model::{museum::Museum, time::Instant};
use trial_sim::{
    check::{Finding, Label},
    run::{Engine, Options, Run},
};

use super::{
    Areas, Shard,
    corpus::Corpus,
    coverage::{Coverage, Watcher},
    draw::DrawOptions,
    search::{GivenScenarios, Search, Series},
    strategy::{Proposal, RunFeedback, Strategy, StrategyKind},
    turns::Turns,
};
use trial_sim::{check::Violation, judge::excuse::Excused};

use crate::search::simulate;
use crate::{
    campaign::{hits, wire::RunCpu},
    explain::LaterFailure,
    report::campaign::{RUN_CRASH, RUN_DIFFERS, RUN_MEMORY, RUN_TIMEOUT},
    scenario::Scenario,
    search::{
        bucket::Signature,
        explore::met::{Met, MetWatcher},
        shrink::mend::count_faults,
    },
};
use crate::{
    explain::is_requirement,
    report::{
        campaign::{INCONCLUSIVE, NOT_CHECKED, OF_EXCUSE},
        summary::{UNCHECKED, untested},
    },
};

/// How often the simulated time of a run has advanced by a tenth of a second in this process.
pub(crate) static ADVANCES: AtomicU64 = AtomicU64::new(0);

/// Stands before each check that a run on Kafka fails, in [`FinishedRun::against`].
pub(crate) const FAILS: &str = "fails ";

/// The settings of a campaign.
#[derive(Clone, Debug)]
pub struct Campaign {
    /// The start of the series of seeds: the run at index `i` has the seed `nth_seed(base, i)`.
    pub base: u64,
    /// The scenarios to run in turn; if empty, the strategy draws whole clusters.
    pub scenarios: Vec<Scenario>,
    /// The strategy that draws clusters and faults.
    pub strategy: StrategyKind,
    /// Scenarios that once found a bug or reached something new. The strategies `corpus` and `portfolio` use them, and
    /// so do campaigns of given scenarios.
    pub corpus: Corpus,
    /// Whether drawn clusters may have any number of faults at once. The cluster need not recover then, so
    /// only safety is checked.
    pub unlimited: bool,
    /// The areas that every drawn cluster has; otherwise some have each.
    pub areas: Areas,
    /// Whether drawn clusters encode every message in Kafka's wire format.
    pub wire: bool,
    /// Planted bugs, in addition to those that the scenarios plant.
    pub museum: Museum,
    /// Checks that are switched off.
    pub without: BTreeSet<&'static str>,
    /// The part of the campaign that runs here.
    pub shard: Shard,
    /// How many runs go on at once.
    pub jobs: usize,
    /// When the campaign ends.
    pub limits: Limits,
}

/// The limits of a campaign and of each of its runs.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Ends the campaign after this many runs, counted over all shards.
    pub runs: u64,
    /// Ends the campaign after this time.
    pub time: Option<Duration>,
    /// Ends the campaign after this many kinds of failure.
    pub kinds: Option<usize>,
    /// A run that takes longer than this has failed, as in TigerBeetle's simulator VOPR.
    pub run: Duration,
}

impl Limits {
    /// The limit of a run with this seed. Each of its rounds may take `run`.
    pub fn of_run(&self, seed: u64) -> Duration {
        self.run.saturating_mul(trial_sim::family::shared_rounds(seed) + 1)
    }
}

/// A finished run.
#[derive(Clone, Debug)]
pub struct FinishedRun {
    /// Its position in the whole series, over all shards.
    pub index: u64,
    /// Its seed.
    pub seed: u64,
    /// Which strategy proposed it.
    pub by: &'static str,
    /// Its scenario, with every fault written out.
    pub scenario: Arc<Scenario>,
    /// How many steps the simulation took.
    pub steps: u64,
    /// How much time was simulated.
    pub simulated: Duration,
    /// How long it took in real time.
    pub took: Duration,
    /// How much processor time it took.
    pub cpu: Duration,
    /// When each fault began that has hit a node or a link, in the scenario's time.
    pub hits: Vec<Duration>,
    /// Whether it was a branch. `None` without real processes.
    pub start: Option<trial_sim::simulate::branches::RunStart>,
    /// Its trace digest; empty if the run ended its process.
    pub digest: String,
    /// How often each kind of event occurred; kinds that never occurred are left out.
    pub events: BTreeMap<&'static str, u64>,
    /// Its coverage, if the strategy asked for it.
    pub coverage: Option<Coverage>,
    /// What its programs have met.
    pub met: Option<Met>,
    /// What stands against a pass: the names of requirements that it breaks and does not have, each with a headline.
    /// The names `inconclusive` and `unchecked` say that it has tested nothing, or not the results of its programs.
    pub against: Vec<(String, String)>,
    /// The checks and requirements that have not held in it, each with the reason.
    pub not_held: BTreeMap<String, String>,
    /// The goals of the programs' assertions, and how often each was reached.
    pub assertions: BTreeMap<String, u64>,
    /// The requests of its HTTP clients.
    pub requests: trial_sim::judge::served::RequestCounts,
    /// How it failed; `None` if it passed.
    pub failure: Option<Failure>,
    /// The name of the failure's cause, such as `truncated-committed`. `None` if the failure was not explained.
    pub cause: Option<String>,
    /// What else went wrong in the run. `None` if the failure was not explained.
    pub later: Option<Vec<LaterFailure>>,
}

impl FinishedRun {
    /// The kind of its failure: the cause, or the kind of violation if the cause is not known. `None` if it passed.
    pub fn kind(&self) -> Option<String> {
        let failure = self.failure.as_ref()?;
        Some(self.cause.clone().unwrap_or_else(|| failure.kind()))
    }
}

/// What the checks have found in a run.
pub struct Findings {
    /// In the order in which they first found it. A broken requirement comes with its cause, a program's failure with its
    /// identity.
    pub all: Vec<(Finding, String)>,
    /// Whether the first violation is in the second cluster.
    pub is_in_second_cluster: bool,
    /// See [`obvious_cause`].
    pub cause: Option<String>,
    /// Where the CPU time of the run went.
    pub cpu: RunCpu,
}

/// The cause, if a program's failure is all that went wrong. An explanation would repeat the run, and give this name.
fn obvious_cause(violations: &[Violation]) -> Option<String> {
    let first = violations.first().filter(|it| it.evidence.failure.is_some())?;
    violations
        .iter()
        .all(|it| it.identity() == first.identity())
        .then(|| crate::explain::name_of_violation(first))
}

/// How a run failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// A check reported a violation.
    Broken {
        /// The kind of violation.
        signature: Signature,
        /// The violation in one line.
        headline: String,
    },
    /// It took longer than a run may.
    TooLong,
    /// It used more memory than a run may. Only a separate worker process can report this.
    Memory(String),
    /// It ended its worker process.
    Crashed(String),
    /// It gave this other digest the second time.
    Differs(String),
}

impl Failure {
    /// The name of the kind of failure: `CHECK/HASH` for a violation, otherwise `run_timeout`, `run_memory`
    /// or `run_crash`.
    pub fn kind(&self) -> String {
        match self {
            Failure::Broken { signature, .. } => signature.to_string(),
            Failure::TooLong => RUN_TIMEOUT.into(),
            Failure::Memory(_) => RUN_MEMORY.into(),
            Failure::Crashed(_) => RUN_CRASH.into(),
            Failure::Differs(_) => RUN_DIFFERS.into(),
        }
    }

    /// The name of the check that reported it, or `run_timeout`, `run_memory` or `run_crash`.
    pub fn check(&self) -> &'static str {
        match self {
            Failure::Broken { signature, .. } => signature.check(),
            Failure::TooLong => RUN_TIMEOUT,
            Failure::Memory(_) => RUN_MEMORY,
            Failure::Crashed(_) => RUN_CRASH,
            Failure::Differs(_) => RUN_DIFFERS,
        }
    }

    /// The failure in one line.
    pub fn headline(&self) -> &str {
        match self {
            Failure::Broken { headline, .. } | Failure::Memory(headline) | Failure::Crashed(headline) => {
                headline
            }
            Failure::TooLong => "the run did not end in time",
            Failure::Differs(_) => "the same seed gave two traces, so a failure may not replay",
        }
    }
}

/// The rules that have not held in a run, each with the reason.
fn not_held(run: &Run) -> BTreeMap<String, String> {
    use trial_sim::check::{CATALOGUE, RuleOutcome};
    let outcomes = run.outcomes();
    let absent = CATALOGUE.iter().filter(|it| !outcomes.contains_key(it.name));
    let mut all: BTreeMap<String, String> =
        absent.map(|it| (it.name.into(), "off in this cluster".into())).collect();
    for (rule, outcome) in outcomes {
        let why = match outcome {
            RuleOutcome::Held => continue,
            RuleOutcome::Violated => "violated".into(),
            RuleOutcome::Excused => "excused".into(),
            RuleOutcome::NotJudged(it) => format!("not judged: {}", it.why),
        };
        all.insert(rule.into(), why);
    }
    all
}

/// What stands against a pass, each with a headline: requirements by their names, and every excuse as `no_excuse NAME`.
fn objections(against: &[Violation], excused: &[Excused]) -> Vec<(String, String)> {
    let required = against.iter().filter(|it| it.finding != Finding::NeedsExcuse);
    let mut seen = BTreeSet::new();
    let excused = excused.iter().filter(|it| seen.insert(it.excuse.name));
    let excused = excused.map(|it| (format!("{OF_EXCUSE}{}", it.excuse.name), it.first.headline.clone()));
    required.map(|it| (it.check.to_string(), it.headline.clone())).chain(excused).collect()
}

/// A kind of failure, and the runs in which it was seen.
#[derive(Clone, Debug)]
pub struct FoundFailure {
    /// How the best run failed.
    pub failure: Failure,
    /// The run that shows it with the fewest faults.
    pub best: BestRun,
    /// How many runs failed in this way.
    pub times: u64,
    /// How many runs had ended when it was first seen.
    pub after: u64,
    /// How long the campaign had taken when it was first seen.
    pub found_in: Duration,
    /// If its runs fail in another way first: the kinds of these failures.
    pub behind: BTreeSet<String>,
}

/// The run with the fewest faults that shows a kind of failure. It is kept whole, because the scenarios of
/// learning strategies depend on earlier runs and cannot be drawn again from the seed.
#[derive(Clone, Debug)]
pub struct BestRun {
    /// Its position in the whole series, over all shards.
    pub index: u64,
    /// Its seed.
    pub seed: u64,
    /// Its scenario, with every fault written out.
    pub scenario: Arc<Scenario>,
    /// Its trace digest; empty if the run ended its process.
    pub digest: String,
}

impl BestRun {
    /// A run as it may be kept.
    pub fn of(run: &FinishedRun) -> BestRun {
        BestRun {
            index: run.index,
            seed: run.seed,
            scenario: run.scenario.clone(),
            digest: run.digest.clone(),
        }
    }

    /// How many faults it has.
    pub fn faults(&self) -> usize {
        count_faults(&self.scenario)
    }
}

impl Campaign {
    /// The proposals for this shard, from the first run on.
    pub fn search(&self) -> Search {
        let series = Series { base: self.base, shard: self.shard, runs: self.limits.runs };
        let wanted = DrawOptions { unlimited: self.unlimited, wire: self.wire, ..DrawOptions::default() };
        let strategy: Box<dyn Strategy> = match &self.scenarios[..] {
            [] => {
                let begin =
                    |areas| self.strategy.begin(DrawOptions { areas, ..wanted }, &self.corpus, series);
                Box::new(Turns(self.areas.for_each_need(self.museum).into_iter().map(begin).collect()))
            }
            scenarios => {
                let kept = self.corpus.scenarios().cloned().collect();
                Box::new(GivenScenarios {
                    scenarios: scenarios.to_vec(),
                    kept,
                    series,
                    feedback: BTreeMap::new(),
                    raced: BTreeSet::new(),
                })
            }
        };
        Search::new(series, strategy)
    }

    /// Carries out one proposed run in this process.
    pub fn try_one(&self, proposal: &Proposal) -> FinishedRun {
        self.try_with_findings(proposal).0
    }

    /// Like `try_one`, and also returns what the checks have found.
    pub fn try_with_findings(&self, proposal: &Proposal) -> (FinishedRun, Findings) {
        let (options, finish) = self.prepare_run(proposal);
        finish(simulate(&proposal.scenario, proposal.seed, options))
    }

    /// The options of a proposed run, and the function that makes its result.
    pub fn prepare_run(&self, proposal: &Proposal) -> (Options, impl FnOnce(Run) -> (FinishedRun, Findings)) {
        let (seed, scenario) = (proposal.seed, &proposal.scenario);
        let watcher = proposal.watched.then(|| Watcher::of(scenario));
        let began = RealTime::now();
        let met = MetWatcher::of(scenario);
        let options = Options { readers: met.iter().map(MetWatcher::reader).collect(), ..Options::default() };
        let (options, too_long) = self.limited(options, seed, watcher.as_ref());
        let finish = move |run: Run| {
            let broken = Signature::of(&run).map(|signature| Failure::Broken {
                signature,
                headline: run
                    .violations
                    .first()
                    .map(|violation| violation.headline.clone())
                    .unwrap_or_default(),
            });
            // The signature of a broken requirement does not have its cause.
            let cause =
                |it: &Violation| if is_requirement(it.check) { it.detail.clone() } else { it.identity() };
            let mut findings: Vec<_> = run.violations.iter().map(|it| (it.finding, cause(it))).collect();
            let mut seen = BTreeSet::new();
            findings.retain(|finding| seen.insert(finding.clone()));
            let mut against = objections(&run.against, &run.excused);
            if scenario.kafka.is_some() && broken.is_some() {
                against.extend(
                    run.violations.iter().map(|it| (format!("{FAILS}{}", it.check), it.headline.clone())),
                );
            }
            // A finding is counted whether or not it is required.
            for it in &run.programs.findings {
                if against.iter().all(|known| known.0 != it.requirement) {
                    against.push((it.requirement.clone(), it.headline.clone()));
                }
            }
            match untested(scenario, &run) {
                Some(why) => against.push((INCONCLUSIVE.into(), why)),
                None => {
                    against.extend(run.programs.is_unchecked.then(|| (NOT_CHECKED.into(), UNCHECKED.into())))
                }
            }
            let cpu = RunCpu::of(&run);
            let finished = FinishedRun {
                index: proposal.index,
                seed,
                by: proposal.by,
                scenario: scenario.clone(),
                steps: run.steps,
                simulated: run.ended.since(Instant::ZERO),
                took: began.elapsed(),
                cpu: run.cpu,
                hits: hits::of_run(&run),
                start: None,
                digest: run.digest.hex(),
                met: met.map(|it| it.seen(&run)),
                not_held: not_held(&run),
                events: run.events,
                assertions: run.assertions,
                requests: trial_sim::judge::served::RequestCounts::of_all(&run.programs.requests),
                against,
                coverage: watcher.map(Watcher::seen),
                failure: broken.or(too_long.load(Ordering::Relaxed).then_some(Failure::TooLong)),
                cause: None,
                later: None,
            };
            let is_in_second_cluster =
                run.violations.first().is_some_and(|it| it.said(Label::Cluster).is_some());
            let cause = obvious_cause(&run.violations).filter(|_| scenario.expect.violated().is_empty());
            (finished, Findings { all: findings, is_in_second_cluster, cause, cpu })
        };
        (options, finish)
    }

    /// Runs a scenario with the campaign's bugs and checks. The flag says whether it took too long.
    pub fn carry_out(&self, scenario: &Scenario, seed: u64, engine: Engine) -> (Run, bool) {
        let (options, too_long) =
            self.limited(Options { engine, timeline: true, acted: true, ..Options::default() }, seed, None);
        (simulate(scenario, seed, options), too_long.load(Ordering::Relaxed))
    }

    /// The options with the campaign's bugs, checks and time limit, and a flag that is set at that limit.
    fn limited(&self, options: Options, seed: u64, watcher: Option<&Watcher>) -> (Options, Arc<AtomicBool>) {
        let (began, limit) = (RealTime::now(), self.limits.of_run(seed));
        let too_long = Arc::new(AtomicBool::new(false));
        let timed_out = too_long.clone();
        let options = Options {
            museum: self.museum,
            without: self.without.clone(),
            readers: watcher.map(Watcher::reader).into_iter().chain(options.readers).collect(),
            progress: Some(Box::new(move |_| {
                ADVANCES.fetch_add(1, Ordering::Relaxed);
                let over = began.elapsed() > limit;
                timed_out.fetch_or(over, Ordering::Relaxed);
                !over
            })),
            ..options
        };
        (options, too_long)
    }

    /// Runs the campaign in this process. Calls `tried` with every run as it ends, in any order, and with all
    /// failures so far. Starts no more runs once `going_on` returns false. Returns the failures by kind.
    pub fn run(
        &self,
        going_on: impl Fn() -> bool + Sync,
        tried: impl FnMut(&FinishedRun, &BTreeMap<String, FoundFailure>),
    ) -> BTreeMap<String, FoundFailure> {
        self.run_by(|| |proposal: &Proposal| Some(self.try_one(proposal)), going_on, tried)
    }

    /// Like `run`, but lets the caller carry out the runs, for example in worker processes. `hands` makes one
    /// function for each job. That function carries out a run, or returns `None` to end its job.
    pub(crate) fn run_by<H: FnMut(&Proposal) -> Option<FinishedRun>>(
        &self,
        hands: impl Fn() -> H + Sync,
        going_on: impl Fn() -> bool + Sync,
        tried: impl FnMut(&FinishedRun, &BTreeMap<String, FoundFailure>),
    ) -> BTreeMap<String, FoundFailure> {
        self.run_search(self.search(), BTreeMap::new(), hands, going_on, tried)
    }

    /// Like `run_by`, with the proposals of `search`, and the failures that are `found` already.
    pub(crate) fn run_search<H: FnMut(&Proposal) -> Option<FinishedRun>>(
        &self,
        search: Search,
        mut found: BTreeMap<String, FoundFailure>,
        hands: impl Fn() -> H + Sync,
        going_on: impl Fn() -> bool + Sync,
        mut tried: impl FnMut(&FinishedRun, &BTreeMap<String, FoundFailure>),
    ) -> BTreeMap<String, FoundFailure> {
        let began = RealTime::now();
        let search = search.shared();
        let enough = AtomicBool::new(false);
        let (sender, receiver) = mpsc::channel::<(FinishedRun, mpsc::Sender<()>)>();
        std::thread::scope(|scope| {
            for _ in 0..self.jobs.max(1) {
                let sender = sender.clone();
                let (search, enough, going_on, hands) = (&search, &enough, &going_on, &hands);
                scope.spawn(move || {
                    let mut hand = hands();
                    let over = || {
                        self.limits.time.is_some_and(|time| began.elapsed() >= time)
                            || enough.load(Ordering::Relaxed)
                            || !going_on()
                    };
                    while !over()
                        && let Some(claimed) = search.next()
                    {
                        let Some(tried) = hand(&claimed.proposal) else { return };
                        claimed.finish(RunFeedback::of(&tried));
                        let (has_failed, (receipt, counted)) = (tried.failure.is_some(), mpsc::channel());
                        // The receiver is gone once the campaign has ended.
                        if sender.send((tried, receipt)).is_err() {
                            return;
                        }
                        // The failure may end the campaign.
                        if has_failed {
                            let _ = counted.recv();
                        }
                    }
                });
            }
            drop(sender);
            let mut runs = 0;
            for (run, _receipt) in receiver {
                runs += 1;
                record_failure(&run, runs, began.elapsed(), &mut found);
                if self.limits.kinds.is_some_and(|most| found.len() >= most) {
                    enough.store(true, Ordering::Relaxed);
                }
                tried(&run, &found);
            }
        });
        found
    }
}

pub(crate) fn record_failure(
    run: &FinishedRun,
    runs: u64,
    elapsed: Duration,
    found: &mut BTreeMap<String, FoundFailure>,
) {
    let (Some(failure), Some(kind)) = (&run.failure, run.kind()) else { return };
    let here = BestRun::of(run);
    let of_kind = found.entry(kind).or_insert_with(|| FoundFailure {
        failure: failure.clone(),
        best: here.clone(),
        times: 0,
        after: runs,
        found_in: elapsed,
        behind: BTreeSet::new(),
    });
    of_kind.times += 1;
    // Among runs with equally many faults, the first of the series is kept. The order in which runs end is
    // random.
    if rank(&here, failure) < rank(&of_kind.best, &of_kind.failure) {
        of_kind.best = here;
        of_kind.failure = failure.clone();
    }
}

/// Orders the runs of a bucket. Any bug can leave records unread, so such a run may show another one besides.
fn rank(run: &BestRun, failure: &Failure) -> (bool, usize, u64) {
    let is_vague = matches!(failure, Failure::Broken { signature, .. } if signature.check() == Finding::AckedRecordUnread.check());
    (is_vague, run.faults(), run.index)
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use trial_model::museum::Bug;
    use trial_sim::nth_seed;

    use super::*;

    fn campaign(runs: u64) -> Campaign {
        Campaign {
            base: 1,
            scenarios: Vec::new(),
            corpus: Corpus::default(),
            strategy: StrategyKind::Swarm,
            unlimited: false,
            areas: Areas::default(),
            wire: false,
            museum: Museum::default(),
            without: BTreeSet::new(),
            shard: Shard::WHOLE,
            jobs: 2,
            limits: Limits { runs, time: None, kinds: None, run: Duration::from_secs(60) },
        }
    }

    #[test]
    fn every_run_of_every_shard_is_tried_once() {
        let tried = Mutex::new(Vec::new());
        for nth in 1..=3 {
            let part = Campaign { shard: Shard { nth, of: 3 }, ..campaign(7) };
            part.run(
                || true,
                |run, _| {
                    tried
                        .lock()
                        .expect("no thread panicked while it held the lock")
                        .push((run.index, run.seed))
                },
            );
        }
        let mut tried = tried.into_inner().expect("no thread panicked while it held the lock");
        tried.sort_unstable();
        let whole = campaign(7);
        let expected: Vec<(u64, u64)> = (0..7).map(|index| (index, nth_seed(whole.base, index))).collect();
        assert_eq!(tried, expected);
    }

    #[test]
    fn a_planted_bug_is_found_and_the_campaign_ends_with_it() {
        let planted = Campaign {
            museum: Museum::default().with(Bug::TruncateToLocalHw),
            limits: Limits { kinds: Some(1), ..campaign(400).limits },
            ..campaign(400)
        };
        let mut runs = 0;
        let found = planted.run(|| true, |_, _| runs += 1);
        assert!(
            !found.is_empty() && runs < 400,
            "a failure must be found within 400 runs: {runs} runs, {found:?}"
        );
        let first = found.values().next().expect("the campaign has found a failure");
        let signature =
            Signature::of(&planted.carry_out(&first.best.scenario, first.best.seed, Engine::Direct).0);
        assert_eq!(
            signature.map(|it| it.to_string()),
            Some(first.failure.kind()),
            "the failing run must fail in the same way again"
        );
    }

    #[test]
    fn no_run_starts_after_the_failure_that_ends_the_campaign() {
        let limits = Limits { kinds: Some(1), run: Duration::ZERO, ..campaign(10).limits };
        let (hasty, started) = (Campaign { jobs: 1, limits, ..campaign(10) }, AtomicU64::new(0));
        let hand = |proposal: &Proposal| {
            started.fetch_add(1, Ordering::Relaxed);
            Some(hasty.try_one(proposal))
        };
        hasty.run_by(|| hand, || true, |_, _| ());
        assert_eq!(started.into_inner(), 1);
    }

    #[test]
    fn the_repro_of_a_bucket_has_few_faults_and_no_vague_violation() {
        let base = campaign(1);
        let passed = base.try_one(&base.search().propose().expect("the campaign has a first run"));
        let mut found = BTreeMap::new();
        let runs = [(3, "isr_is_full/5532"), (0, "acked_records_are_read/0000"), (2, "isr_is_full/5532")];
        for (index, (faults, signature)) in (0..).zip(runs) {
            let mut scenario = Scenario::clone(&passed.scenario);
            scenario.faults = vec![scenario.faults[0].clone(); faults];
            let signature = signature.parse().expect("it is a kind of violation");
            let failure = Some(Failure::Broken { signature, headline: String::new() });
            let (scenario, cause) = (Arc::new(scenario), Some("one-bug".into()));
            let run = FinishedRun { index, scenario, failure, cause, ..passed.clone() };
            record_failure(&run, index, Duration::ZERO, &mut found);
        }
        assert_eq!((found["one-bug"].best.index, found["one-bug"].times), (2, 3));
    }

    #[test]
    fn a_run_that_takes_too_long_has_failed() {
        let hasty = Campaign { limits: Limits { run: Duration::ZERO, ..campaign(1).limits }, ..campaign(1) };
        let first = hasty.search().propose().expect("the campaign has a first run");
        assert_eq!(hasty.try_one(&first).failure, Some(Failure::TooLong));
    }

    #[test]
    fn no_run_starts_once_the_campaign_is_stopped() {
        let mut runs = 0;
        campaign(1_000).run(|| false, |_, _| runs += 1);
        assert_eq!(runs, 0);
    }
}
