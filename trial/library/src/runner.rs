//! Runs variants of scenarios within limits of runs and time: on several cores, and as branches where they begin alike.
//!
//! A branch has the result of a plain run. So the results depend only on the variants and on the limit of runs. A limit
//! of time, or the caller, only ends the work earlier.

use std::{
    borrow::Cow,
    collections::BTreeMap,
    ops::Range,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant as RealTime},
};

use serde::{Serialize, de::DeserializeOwned};
use trial_model::{event::EventKind, time::Instant};
use trial_sim::{
    Options, Run, Scenario,
    family::branch_time,
    simulate::branches::{Branches, Line, fork_depth, fork_worker},
    trace::{Reader, Step, names::RunNames, world_event::WorldEvent},
    trunk_seed,
};

/// A worker takes at most so many runs of one family at once.
const MOST_OF_FAMILY: usize = 8;
/// The model gets to an earlier instant in less time than a fork takes.
const LEAST_SHARED: Duration = Duration::from_secs(5);
/// A variant may move a fault this far ahead, and still be a branch.
const MOVED: Duration = Duration::from_millis(1_100);

/// How far a search has come.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// What it does.
    pub step: &'static str,
    /// How many runs of this step are done.
    pub done: usize,
    /// How many runs this step takes.
    pub of: usize,
    /// How many runs are done in all steps.
    pub runs: u64,
}

/// Takes the progress now and then, and returns whether to go on. Several threads call it.
pub type Tell = Arc<dyn Fn(Progress) -> bool + Send + Sync>;

/// Writes out the faults that the simulator cannot draw for a seed.
pub type Planner = for<'a> fn(&'a Scenario, u64) -> Cow<'a, Scenario>;

/// One run to make.
pub struct Variant<'a> {
    /// Its scenario.
    pub scenario: &'a Scenario,
    /// Its seed.
    pub seed: u64,
    /// Its options. The runner sets `progress`.
    pub options: Options,
}

impl<'a> Variant<'a> {
    /// A run with all its phases.
    pub fn whole(scenario: &'a Scenario, seed: u64) -> Variant<'a> {
        Variant { scenario, seed, options: Options::default() }
    }

    fn shares_start_with(&self, other: &Variant<'_>) -> bool {
        std::ptr::eq(self.scenario, other.scenario)
            && branch_time(self.seed).is_some()
            && trunk_seed(self.seed) == trunk_seed(other.seed)
            && self.scenario.has_families()
    }
}

/// A moment of a run, before which its variants branch off.
#[derive(Clone, Copy, Debug)]
pub enum Moment {
    /// An instant. One after the chaos phase stands for the end of that phase.
    Instant(Instant),
    /// The event of this kind with this count, from 1. It costs a run up to that event.
    Event(EventKind, u64),
    /// The fault that began at this instant, if any did. Variants may remove it, or move it by up to a second.
    Fault(Option<Instant>),
}

/// What a caller keeps of a run. It may have to leave another process.
pub trait Kept: Serialize + DeserializeOwned + Send {}

impl<T: Serialize + DeserializeOwned + Send> Kept for T {}

/// Runs variants. By default it makes one at a time, without limits and without forks.
pub struct Runner {
    jobs: usize,
    may_fork: bool,
    branches: Branches,
    base: Option<Base>,
    watch: Watch,
    most_runs: u64,
    is_spent: bool,
}

/// The run off which variants branch.
#[derive(Clone, Copy)]
struct Base {
    seed: u64,
    /// Their files allow only one branch at a time.
    has_real_processes: bool,
}

impl Default for Runner {
    fn default() -> Runner {
        let watch = Watch {
            tell: Arc::new(|_| true),
            plan: |scenario, _| Cow::Borrowed(scenario),
            progress: Progress { step: "", done: 0, of: 0, runs: 0 },
            done: Arc::default(),
            until: None,
            is_called_off: Arc::default(),
            depth: fork_depth(),
        };
        let branches = Branches::without_forks();
        Runner { jobs: 1, may_fork: false, branches, base: None, watch, most_runs: u64::MAX, is_spent: false }
    }
}

impl Runner {
    /// So many runs go on at once. Default: one for each core.
    #[must_use]
    pub fn with_jobs(self, jobs: Option<usize>) -> Runner {
        let jobs =
            jobs.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, std::num::NonZero::get));
        Runner { jobs: jobs.max(1), ..self }
    }

    /// Forks the process for branches. Its other threads must be idle meanwhile, or hold
    /// [`hold_off_forks`](trial_sim::simulate::branches::hold_off_forks) while they work.
    #[must_use]
    pub fn forking(self) -> Runner {
        Runner { may_fork: true, branches: Branches::of_any_run(), ..self }
    }

    /// Does not replay the first branch that fails. The caller confirms its result with a plain run.
    #[must_use]
    pub fn unconfirmed(mut self) -> Runner {
        self.branches.trust();
        self
    }

    /// Reports the progress to `tell`.
    #[must_use]
    pub fn telling(mut self, tell: Tell) -> Runner {
        self.watch.tell = tell;
        self
    }

    /// Passes each variant through `plan`.
    #[must_use]
    pub fn planning(mut self, plan: Planner) -> Runner {
        self.watch.plan = plan;
        self
    }

    /// Names the current step, for the progress.
    pub fn doing(&mut self, step: &'static str) {
        self.watch.progress.step = step;
    }

    /// Replaces the limits: the number of [`runs`](Runner::runs) in all, and the real time at which runs end.
    pub fn limit(&mut self, runs: Option<u64>, until: Option<RealTime>) {
        (self.most_runs, self.watch.until, self.is_spent) = (runs.unwrap_or(u64::MAX), until, false);
    }

    /// How many runs there were so far.
    pub fn runs(&self) -> u64 {
        self.watch.progress.runs
    }

    /// Whether a limit or the caller has prevented or ended a run.
    pub fn is_stopped(&self) -> bool {
        self.is_spent || self.watch.is_called_off.load(Relaxed)
    }

    /// Whether so many more runs may begin. If not, the runner is stopped.
    pub fn affords(&mut self, more: u64) -> bool {
        self.is_spent |= self.runs().saturating_add(more) > self.most_runs || self.watch.is_late();
        !self.is_stopped()
    }

    /// Whether any run of this process was a branch.
    pub fn has_forked(&self) -> bool {
        self.branches.has_forked()
    }

    /// From now on, a variant that is the same as this run up to `moment` branches off just before it. Other variants start
    /// afresh. Returns the instant of the moment, if the run has it.
    pub fn branch_before(&mut self, scenario: &Scenario, seed: u64, moment: Moment) -> Option<Instant> {
        let at = match moment {
            Moment::Instant(at) => Some(at),
            Moment::Event(kind, nth) => self.instant_of(scenario, seed, kind, nth),
            Moment::Fault(began) => began,
        };
        let lead = |at: Instant| match moment {
            Moment::Fault(_) => (MOVED.as_nanos() as u64).min(at.0 / 4),
            _ => 0,
        };
        let stop = at.map(|at| Instant(at.0 - lead(at)));
        let has_real_processes = scenario.has_real_processes();
        let pays = has_real_processes || stop >= Some(Instant::ZERO + LEAST_SHARED);
        self.base = (self.may_fork && pays).then_some(Base { seed, has_real_processes });
        match self.base {
            Some(_) => self.branches.branch_off(&(self.watch.plan)(scenario, seed), seed, stop),
            None => self.branches.leave(),
        }
        at
    }

    fn instant_of(&mut self, scenario: &Scenario, seed: u64, kind: EventKind, nth: u64) -> Option<Instant> {
        let found = Arc::new(Mutex::new(None));
        let (seen, watch) = (found.clone(), self.watch.clone());
        let options = Options {
            readers: vec![Box::new(EventFinder { kind, left: nth, found: found.clone() })],
            progress: Some(Box::new(move |_| locked(&seen).is_none() && watch.goes_on())),
            ..Options::default()
        };
        trial_sim::simulate(&(self.watch.plan)(scenario, seed), seed, options);
        locked(&found).take()
    }

    /// Makes a run in this process, so its readers can keep what they see. `None` if the runner is stopped.
    pub fn run_here(&mut self, variant: Variant<'_>) -> Option<Run> {
        if !self.affords(1) {
            return None;
        }
        let (scenario, seed, options) = self.watch.prepared(variant);
        let run = trial_sim::simulate(&scenario, seed, options);
        self.watch.progress.runs += 1;
        (run.complete || self.affords(0)).then_some(run)
    }

    /// Makes a run, and returns what `keep` makes of it. `keep` may be called in another process. `None` if the runner is stopped.
    pub fn run<'a, T: Kept>(
        &mut self,
        variant: impl Fn() -> Variant<'a> + Sync,
        keep: impl Fn(Run) -> T + Sync,
    ) -> Option<T> {
        self.run_all(1, |_| variant(), |_, run| keep(run)).pop()?
    }

    /// The same for the variants `0..count`, in that order. Neighbours with one scenario and seeds of one family share their start.
    pub fn run_all<'a, T: Kept>(
        &mut self,
        count: usize,
        variant: impl Fn(usize) -> Variant<'a> + Sync,
        keep: impl Fn(usize, Run) -> T + Sync,
    ) -> Vec<Option<T>> {
        let mut results = self.carry_out(count, &variant, &keep, &|_| false);
        (0..count).map(|nth| results.remove(&nth)).collect()
    }

    /// The first of the variants `0..count` whose run `fits`. If the runner is stopped, an earlier one may not have run.
    pub fn find<'a>(
        &mut self,
        count: usize,
        variant: impl Fn(usize) -> Variant<'a> + Sync,
        fits: impl Fn(usize, Run) -> bool + Sync,
    ) -> Option<usize> {
        self.carry_out(count, &variant, &fits, &|fits| *fits).into_iter().find(|it| it.1).map(|it| it.0)
    }

    fn carry_out<'a, T: Kept>(
        &mut self,
        count: usize,
        variant: &(dyn Fn(usize) -> Variant<'a> + Sync),
        keep: &(dyn Fn(usize, Run) -> T + Sync),
        is_last: &(dyn Fn(&T) -> bool + Sync),
    ) -> BTreeMap<usize, T> {
        if count == 0 || !self.affords(1) {
            return BTreeMap::new();
        }
        let allowed = count.min(usize::try_from(self.most_runs - self.runs()).unwrap_or(usize::MAX));
        let progress = Progress { of: allowed, ..self.watch.progress };
        let watch = Watch { progress, done: Arc::default(), ..self.watch.clone() };
        let (waiting, results) = (Mutex::new(0..allowed), Mutex::default());
        let batch = Batch { variant, keep, is_last, waiting, results, groups_families: self.may_fork };
        let base = self.base.filter(|it| it.seed == variant(0).seed);
        let jobs = if base.is_some_and(|it| it.has_real_processes) { 1 } else { self.jobs.min(allowed) };
        let mut here = |group| batch.run_group(&mut self.branches, self.base.is_some(), &watch, group);
        if jobs == 1 {
            while batch.serve(&watch, &mut here) {}
        } else {
            // Workers then inherit a trunk that has reached its end.
            if base.is_some() {
                batch.serve(&watch, &mut here);
            }
            let forks = base.is_some() || batch.has_family();
            let branches = &mut self.branches;
            let workers: Vec<_> = (0..jobs)
                .map(|_| forks.then(|| batch.fork_worker(base.map(|_| &mut *branches), &watch)).flatten())
                .collect();
            std::thread::scope(|scope| {
                for worker in workers {
                    scope.spawn(|| batch.work(worker, &watch));
                }
            });
        }
        let end = locked(&batch.waiting).end;
        let mut results = batch.results.into_inner().unwrap_or_else(PoisonError::into_inner);
        results.retain(|nth, _| *nth < end);
        self.watch.progress.runs += results.len() as u64;
        self.is_spent |= results.len() < end || allowed < count && !results.values().any(is_last);
        results
    }
}

/// Decides whether runs go on.
#[derive(Clone)]
struct Watch {
    tell: Tell,
    plan: Planner,
    /// At the beginning of the batch.
    progress: Progress,
    done: Arc<AtomicUsize>,
    until: Option<RealTime>,
    is_called_off: Arc<AtomicBool>,
    /// Only this process calls `tell`. A branch is stopped by its trunk.
    depth: u32,
}

impl Watch {
    fn is_late(&self) -> bool {
        self.until.is_some_and(|until| RealTime::now() >= until)
    }

    fn goes_on(&self) -> bool {
        let done = self.done.load(Relaxed);
        let progress = Progress { done, runs: self.progress.runs + done as u64, ..self.progress };
        if self.depth == fork_depth() && !(self.tell)(progress) {
            self.is_called_off.store(true, Relaxed);
        }
        !self.is_called_off.load(Relaxed) && !self.is_late()
    }

    fn prepared<'a>(
        &self,
        Variant { scenario, seed, options }: Variant<'a>,
    ) -> (Cow<'a, Scenario>, u64, Options) {
        let watch = self.clone();
        (
            (self.plan)(scenario, seed),
            seed,
            Options { progress: Some(Box::new(move |_| watch.goes_on())), ..options },
        )
    }
}

/// The variants of one call, and their results so far.
struct Batch<'a, 'b, T> {
    variant: &'b (dyn Fn(usize) -> Variant<'a> + Sync),
    keep: &'b (dyn Fn(usize, Run) -> T + Sync),
    is_last: &'b (dyn Fn(&T) -> bool + Sync),
    waiting: Mutex<Range<usize>>,
    results: Mutex<BTreeMap<usize, T>>,
    groups_families: bool,
}

impl<T: Kept> Batch<'_, '_, T> {
    fn follows_in_family(&self, nth: usize) -> bool {
        self.groups_families && (self.variant)(nth).shares_start_with(&(self.variant)(nth - 1))
    }

    fn has_family(&self) -> bool {
        let waiting = locked(&self.waiting).clone();
        waiting.skip(1).take(1_000).any(|nth| self.follows_in_family(nth))
    }

    /// Lets `run` make the next variant, with its neighbours of the same family. Returns false if there is nothing to do.
    fn serve(&self, watch: &Watch, run: &mut dyn FnMut(Range<usize>) -> Vec<(usize, T)>) -> bool {
        let group = {
            let mut waiting = locked(&self.waiting);
            let Some(first) = waiting.next().filter(|_| watch.goes_on()) else { return false };
            let others =
                waiting.clone().take(MOST_OF_FAMILY - 1).take_while(|nth| self.follows_in_family(*nth));
            waiting.start += others.count();
            first..waiting.start
        };
        for (nth, kept) in run(group) {
            if (self.is_last)(&kept) {
                let mut waiting = locked(&self.waiting);
                waiting.end = waiting.end.min(nth + 1);
            }
            locked(&self.results).insert(nth, kept);
            watch.done.fetch_add(1, Relaxed);
        }
        true
    }

    /// Returns the results of the runs that were not stopped.
    fn run_group(
        &self,
        branches: &mut Branches,
        has_base: bool,
        watch: &Watch,
        group: Range<usize>,
    ) -> Vec<(usize, T)> {
        let mut results = Vec::new();
        for nth in group.clone() {
            let (scenario, seed, options) = watch.prepared((self.variant)(nth));
            match group.len() {
                _ if has_base || nth > group.start => {}
                1 => branches.leave(),
                _ => branches.branch_off(&scenario, seed, None),
            }
            let (is_complete, kept) =
                branches.run_confirmed(&scenario, seed, options, |run| (run.complete, (self.keep)(nth, run)));
            // A violation or a panic ends a run early, too. Such a run counts.
            let goes_on = watch.goes_on();
            results.extend((is_complete || goes_on).then_some((nth, kept)));
            if !goes_on {
                break;
            }
        }
        results
    }

    /// Starts a process that makes groups of runs. It has one thread, so it may fork while other workers run.
    fn fork_worker(&self, inherited: Option<&mut Branches>, watch: &Watch) -> Option<Arc<dyn Line>> {
        fork_worker(|line| {
            let (has_base, mut own, watched) = (inherited.is_some(), Branches::default(), line.clone());
            let branches = inherited.unwrap_or(&mut own);
            let watch =
                Watch { tell: Arc::new(move |_| !watched.is_closed()), depth: fork_depth(), ..watch.clone() };
            while let Some(group) = line.receive(&|| true).and_then(|it| serde_json::from_str(&it).ok()) {
                let results = self.run_group(branches, has_base, &watch, group);
                line.send(&serde_json::to_string(&results).unwrap_or_default());
            }
        })
    }

    /// One job. Without a worker process it makes plain runs. If the process dies, the plain run shows why.
    fn work(&self, worker: Option<Arc<dyn Line>>, watch: &Watch) {
        let mut run = |group: Range<usize>| {
            let answered = worker.as_ref().and_then(|line| {
                line.send(&serde_json::to_string(&group).ok()?);
                serde_json::from_str(&line.receive(&|| watch.goes_on())?).ok()
            });
            answered.unwrap_or_else(|| self.run_group(&mut Branches::without_forks(), false, watch, group))
        };
        while self.serve(watch, &mut run) {}
    }
}

struct EventFinder {
    kind: EventKind,
    left: u64,
    found: Arc<Mutex<Option<Instant>>>,
}

impl Reader for EventFinder {
    fn step(&mut self, step: Step<'_>, _: &RunNames) {
        let count = step.events.iter().filter(|it| it.kind() == self.kind).count() as u64;
        if (1..=count).contains(&self.left) {
            *locked(&self.found) = Some(step.at);
        }
        self.left = self.left.saturating_sub(count);
    }

    fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
}

fn locked<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
