//! Runs candidates, and decides whether they still fail for the same reason.

use std::{
    collections::HashMap,
    time::{Duration, Instant as RealTime},
};

use serde::{Deserialize, Serialize};
use trial_model::time::Instant;
use trial_sim::{Engine, Options, Run, Scenario, nth_seed, simulate, simulate::branches::Branches};

use super::{Limits, Progress, kept::KeptParts, mend, system::System};
use crate::{
    Signature,
    scenario::{
        self,
        values::{Seed, Span},
    },
};

/// How many other seeds measure the strength of a scenario. The strength is how many of them make the scenario fail.
pub const SEEDS: usize = 50;
/// How many of these seeds check that a candidate is not much weaker.
const GUARDS: usize = 20;
/// How many runs start together. Results are read after all of them, so the number of threads changes
/// nothing.
const TOGETHER: usize = 5;

type Hash = [u8; 32];

/// Which failures count as the original one.
#[derive(Clone)]
pub struct WantedFailure {
    /// The check, or which failure of a program it is.
    pub identity: String,
    /// The original kind of failure.
    pub signature: Signature,
    /// Whether only this kind counts; otherwise any violation of the same check does.
    pub same_bucket: bool,
    /// Whether the violation must come in the chaos phase. Runs then end with that phase.
    pub in_chaos: bool,
}

impl WantedFailure {
    fn is_first_in(&self, run: &Run) -> bool {
        run.violations.first().is_some_and(|first| first.identity() == self.identity)
    }
}

/// What the lab needs of a run.
#[derive(Serialize, Deserialize)]
struct CandidateResult {
    /// The kind of its first violation, if that has the wanted identity.
    wanted: Option<Signature>,
    /// The identity of its first violation.
    failure: Option<String>,
    /// When its first fault began, in nanoseconds.
    first_fault: Option<u64>,
}

/// Runs candidates within the limits, and remembers the results.
pub struct Lab<'a> {
    wanted: WantedFailure,
    kept: KeptParts,
    /// The cluster and the clients that must stay as they are.
    system: Option<System>,
    limits: Limits,
    began: RealTime,
    runs: u64,
    /// The share of the limits at which the current part of the shrinking ends, in hundredths.
    share: u32,
    stopped: bool,
    /// Whether the caller has stopped the shrinking.
    called_off: bool,
    /// The other seeds that measure the strength.
    seeds: Vec<u64>,
    /// Whether the original failure needs faults. A candidate that fails without them then shows another bug.
    needs_faults: bool,
    /// The same for planted bugs.
    needs_plant: bool,
    /// The length of the original chaos phase.
    chaos: Span,
    /// How many of the first `GUARDS` seeds must make a candidate fail.
    floor: usize,
    /// Whether a candidate fails for the original reason.
    failing: HashMap<Hash, bool>,
    /// The first failure of a candidate's twin: the same without its faults, or without its planted bugs.
    twins: HashMap<Hash, Option<String>>,
    /// The failures of the original's twins, apart from the wanted one.
    tolerated: Vec<String>,
    /// Which of the other seeds make a candidate fail, as far as they were tried.
    others: HashMap<Hash, Vec<bool>>,
    /// Whether the candidates of `adopt` have their second cluster in the place of the first.
    is_swapped: bool,
    /// Candidates branch off the last adopted scenario, before its first fault.
    branches: Branches,
    /// When the first fault of each failing candidate began.
    first_faults: HashMap<Hash, Option<Instant>>,
    step: &'static str,
    tell: &'a mut dyn FnMut(Progress) -> bool,
}

impl<'a> Lab<'a> {
    /// A lab for a scenario whose run under its seed fails as `wanted`.
    pub fn new(
        scenario: &Scenario,
        wanted: WantedFailure,
        (kept, system): (KeptParts, Option<System>),
        limits: Limits,
        began: RealTime,
        branches: Branches,
        tell: &'a mut dyn FnMut(Progress) -> bool,
    ) -> Lab<'a> {
        let base = scenario.seed.unwrap_or(Seed(1)).0;
        let mut lab = Lab {
            wanted,
            kept,
            system,
            limits,
            began,
            runs: 1,
            share: 100,
            stopped: false,
            called_off: false,
            seeds: (1..=SEEDS as u64).map(|nth| nth_seed(base, nth)).collect(),
            needs_faults: false,
            needs_plant: false,
            chaos: scenario.phases.chaos,
            floor: 0,
            failing: HashMap::new(),
            twins: HashMap::new(),
            tolerated: Vec::new(),
            others: HashMap::new(),
            is_swapped: false,
            branches,
            first_faults: HashMap::new(),
            step: "",
            tell,
        };
        lab.needs_faults = mend::count_faults(scenario) > 0 && lab.tolerate(&without_faults(scenario));
        lab.needs_plant = !scenario.plant.is_empty() && lab.tolerate(&without_plant(scenario));
        lab
    }

    /// Whether the original failure disappears without the planted bugs.
    pub(crate) fn needs_plant(&self) -> bool {
        self.needs_plant
    }

    /// Whether the chaos phase is no longer than the original one.
    pub fn in_time(&self, scenario: &Scenario) -> bool {
        scenario.phases.chaos <= self.chaos
    }

    /// Names the current pass, for progress reports.
    pub(crate) fn doing(&mut self, step: &'static str) {
        self.step = step;
    }

    /// Sets whether the candidates of [`Lab::adopt`] have their second cluster in the place of the first.
    pub fn swap_clusters(&mut self, is_swapped: bool) {
        self.is_swapped = is_swapped;
    }

    /// Goes on until `share` hundredths of the limits are used.
    pub(crate) fn go_on_until(&mut self, share: u32) {
        self.share = share;
        self.stopped = self.called_off;
    }

    /// How many runs there were so far.
    pub fn runs(&self) -> u64 {
        self.runs
    }

    /// Whether a limit was reached or the caller has stopped the shrinking.
    pub fn stopped(&self) -> bool {
        self.stopped
    }

    /// Replaces `now` by `candidate` if the candidate is valid, keeps what must be kept, still fails for the same
    /// reason, and is as strong as [`Lab::guard`] demands.
    pub fn adopt(&mut self, now: &mut Scenario, candidate: Scenario) -> bool {
        let swapped = self.is_swapped.then(|| mend::swapped(&candidate));
        let tried = swapped.as_ref().unwrap_or(&candidate);
        if candidate == *now || !self.fails(tried) || !self.guarded(tried) {
            return false;
        }
        if tried.has_real_processes()
            && let Some(began) = self.admitted(tried).and_then(|hash| self.first_faults.get(&hash).copied())
        {
            self.branches.branch_before_fault(tried, seed_of(tried), began);
        }
        *now = candidate;
        true
    }

    /// Whether a candidate is valid, keeps what must be kept, and fails for the same reason.
    pub fn fails(&mut self, candidate: &Scenario) -> bool {
        // A pass may still have thousands of candidates, and it takes longer to load one than to run it.
        if self.stopped {
            return false;
        }
        let Some(hash) = self.admitted(candidate) else { return false };
        if let Some(known) = self.failing.get(&hash) {
            return *known;
        }
        let Some(run) = self.run(candidate, seed_of(candidate)) else { return false };
        let same = run.wanted.is_some_and(|found| self.is_wanted(found));
        self.first_faults.extend(same.then_some((hash, run.first_fault.map(Instant))));
        let fails = same && self.innocent_without(candidate);
        if !self.stopped {
            self.failing.insert(hash, fails);
        }
        fails
    }

    /// From now on, refuses candidates that fail with fewer of the first `GUARDS` seeds than `scenario` does.
    pub fn guard(&mut self, scenario: &Scenario) {
        self.floor = self.count(scenario, GUARDS, 0).unwrap_or(0);
    }

    /// Accepts weaker candidates again.
    pub(crate) fn unguard(&mut self) {
        self.floor = 0;
    }

    /// How many of the first `of` other seeds make a scenario fail. `None` if they are fewer than `need`, or
    /// if a limit was reached first.
    pub fn count(&mut self, scenario: &Scenario, of: usize, need: usize) -> Option<usize> {
        let hash = self.admitted(scenario)?;
        let mut known = self.others.remove(&hash).unwrap_or_default();
        let failed = |known: &[bool]| known.iter().take(of).filter(|fails| **fails).count();
        while known.len() < of && failed(&known) + of - known.len() >= need && !self.spent(TOGETHER as u64) {
            let next = self.seeds[known.len()..(known.len() + TOGETHER).min(SEEDS)].to_vec();
            known.extend(self.together(scenario, &next));
        }
        let (known_of, count) = (known.len(), failed(&known));
        self.others.insert(hash, known);
        (known_of >= of && count >= need).then_some(count)
    }

    /// How many of the other seeds make a scenario fail, and how many of them could be tried within the limits.
    pub fn strength(&mut self, scenario: &Scenario) -> (usize, usize) {
        self.count(scenario, SEEDS, 0);
        let tried = self.admitted(scenario).and_then(|hash| self.others.get(&hash));
        tried.map_or((0, 0), |tried| (tried.iter().filter(|fails| **fails).count(), tried.len()))
    }

    /// Runs a failing scenario, with readers of its trace.
    pub fn watch(
        &mut self,
        scenario: &Scenario,
        readers: Vec<Box<dyn trial_sim::trace::Reader>>,
    ) -> Option<Run> {
        if self.spent(1) {
            return None;
        }
        self.runs += 1;
        Some(simulate(scenario, seed_of(scenario), Options { readers, ..self.options(scenario).begin() }))
    }

    /// The hash of a candidate; `None` if it is invalid or changes what must be kept.
    fn admitted(&self, candidate: &Scenario) -> Option<Hash> {
        if self.system.as_ref().is_some_and(|system| !system.is_in(candidate)) {
            return None;
        }
        let text = serde_json::to_string(candidate).ok()?;
        // Loads the written text, because the result is written to a file and must load from there.
        scenario::load(&text, &[]).ok()?;
        let value = serde_json::to_value(candidate).ok()?;
        self.kept.is_unchanged_in(&value).then(|| *blake3::hash(text.as_bytes()).as_bytes())
    }

    fn guarded(&mut self, candidate: &Scenario) -> bool {
        // One or two failing seeds could be chance.
        self.floor <= 2 || self.count(candidate, GUARDS, self.floor).is_some()
    }

    /// Whether a candidate passes without its faults and without its planted bugs, as far as the original
    /// failure needed them. If not, the candidate fails for another reason.
    ///
    /// Suppose a record is lost because a planted bug acts while broker 2 crashes. A candidate with a disk so
    /// slow that the same check fails without any crash is simpler, but no longer shows the bug.
    fn innocent_without(&mut self, candidate: &Scenario) -> bool {
        let mut twins = Vec::new();
        if self.needs_faults && mend::count_faults(candidate) > 0 {
            twins.push(without_faults(candidate));
        }
        if self.needs_plant {
            twins.push(without_plant(candidate));
        }
        if self.needs_faults && mend::count_faults(candidate) == 0 {
            return false;
        }
        // A run ends at its first violation, so any new failure may hide the wanted one.
        twins.iter().all(|twin| self.failure_of(twin).is_none_or(|it| self.tolerated.contains(&it)))
    }

    /// Whether a twin of the original lacks the wanted failure. If it has another, the twins of candidates may, too.
    fn tolerate(&mut self, twin: &Scenario) -> bool {
        let failure = self.failure_of(twin);
        let lacks_it = failure.as_ref() != Some(&self.wanted.identity);
        self.tolerated.extend(failure.filter(|_| lacks_it));
        lacks_it
    }

    /// The identity of a twin's first violation. A twin that cannot be run counts as having the wanted one.
    fn failure_of(&mut self, twin: &Scenario) -> Option<String> {
        let unknown = Some(self.wanted.identity.clone());
        let Ok(text) = serde_json::to_string(twin) else { return unknown };
        let hash = *blake3::hash(text.as_bytes()).as_bytes();
        if let Some(known) = self.twins.get(&hash) {
            return known.clone();
        }
        let Some(run) = self.run(twin, seed_of(twin)) else { return unknown };
        self.twins.insert(hash, run.failure.clone());
        run.failure
    }

    fn is_wanted(&self, found: Signature) -> bool {
        let wanted = self.wanted.signature;
        if self.wanted.same_bucket { found == wanted } else { found.check() == wanted.check() }
    }

    /// Whether `more` runs would exceed a limit, or the caller has stopped the shrinking.
    fn spent(&mut self, more: u64) -> bool {
        let most = self.limits.runs.map(|most| most.saturating_mul(self.share.into()) / 100);
        let runs = most.is_some_and(|most| self.runs + more > most);
        self.stopped |= runs || self.late();
        if !self.stopped {
            let progress = Progress { step: self.step, runs: self.runs, elapsed: self.began.elapsed() };
            self.called_off = !(self.tell)(progress);
            self.stopped = self.called_off;
        }
        self.stopped
    }

    fn late(&self) -> bool {
        self.deadline().is_some_and(|deadline| RealTime::now() >= deadline)
    }

    fn deadline(&self) -> Option<RealTime> {
        self.limits.time.map(|most| self.began + most * self.share / 100)
    }

    fn options(&self, scenario: &Scenario) -> RunLimits {
        let chaos = u64::try_from(scenario.phases.chaos.0.as_nanos()).unwrap_or(u64::MAX);
        RunLimits { late: self.deadline(), until: self.wanted.in_chaos.then_some(Instant(chaos)) }
    }

    fn run(&mut self, scenario: &Scenario, seed: u64) -> Option<CandidateResult> {
        if self.spent(1) {
            return None;
        }
        self.runs += 1;
        let options = self.options(scenario).begin();
        let run = self.branches.run_confirmed(scenario, seed, options, |run| CandidateResult {
            wanted: Signature::of(run).filter(|_| self.wanted.is_first_in(run)),
            failure: run.violations.first().map(|it| it.identity()),
            first_fault: run.faults.first().map(|it| it.at.0),
        });
        // The time limit may have ended the run early. Its result then means nothing.
        self.stopped |= self.late();
        (!self.stopped).then_some(run)
    }

    /// For each seed, whether it makes the scenario fail. Empty if the time limit was reached.
    fn together(&mut self, scenario: &Scenario, seeds: &[u64]) -> Vec<bool> {
        self.runs += seeds.len() as u64;
        let (wanted, options) = (&self.wanted, self.options(scenario));
        let fails = move |seed: &u64| wanted.is_first_in(&simulate(scenario, *seed, options.begin()));
        let share = seeds.len().div_ceil(self.limits.jobs.max(1)).max(1);
        let found = std::thread::scope(|scope| {
            let begun: Vec<_> = seeds
                .chunks(share)
                .map(|seeds| scope.spawn(move || seeds.iter().map(fails).collect::<Vec<bool>>()))
                .collect();
            let ended =
                begun.into_iter().map(|it| it.join().unwrap_or_else(|e| std::panic::resume_unwind(e)));
            ended.flatten().collect()
        });
        // The time limit may have ended some of the runs early.
        self.stopped |= self.late();
        if self.stopped { Vec::new() } else { found }
    }

    /// Whether a plain run of the result passes or fails otherwise, although a branch may have chosen it.
    pub(crate) fn was_misled(&self, last: &Run) -> bool {
        self.branches.has_forked() && last.violations.iter().all(|it| it.identity() != self.wanted.identity)
    }

    /// How long it has taken so far.
    pub fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }
}

/// When a run ends, if no violation ends it first.
#[derive(Clone, Copy)]
struct RunLimits {
    /// Ends the run at this real time, even if it is not finished.
    late: Option<RealTime>,
    /// Ends the run at this simulated time.
    until: Option<Instant>,
}

impl RunLimits {
    fn begin(self) -> Options {
        let progress = self.late.map(|late| -> Box<dyn FnMut(trial_sim::run::Progress) -> bool + Send> {
            Box::new(move |_| RealTime::now() < late)
        });
        Options {
            engine: Engine::Direct,
            stop_at_first: true,
            until: self.until,
            progress,
            ..Options::default()
        }
    }
}

fn seed_of(scenario: &Scenario) -> u64 {
    scenario.seed.unwrap_or(Seed(1)).0
}

fn without_faults(scenario: &Scenario) -> Scenario {
    let mut calm = Scenario { faults: Vec::new(), ..scenario.clone() };
    calm.second_cluster.iter_mut().for_each(|second| second.faults.clear());
    calm
}

fn without_plant(scenario: &Scenario) -> Scenario {
    Scenario { plant: Vec::new(), ..scenario.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_candidate_that_fails_another_check_without_faults_is_refused() {
        let with_brokers = |brokers: u32| -> Scenario {
            let text = format!(
                r#"{{ "version": 1, "name": "it", "phases": {{ "chaos": "2s" }},
                  "topology": {{ "controllers": 1, "brokers": {brokers}, "topics": [{{ "name": "t", "replication": 1 }}] }},
                  "workload": [{{ "producer": {{ "name": "p", "topic": "t", "rate": "5/s" }} }},
                    {{ "consumer": {{ "name": "c", "topic": "t", "group": "g" }} }}],
                  "faults": [{{ "id": "a", "when": {{ "at": "1s" }}, "do": {{ "pause": {{ "node": "broker-1" }} }}, "for": "10ms" }}] }}"#
            );
            serde_json::from_str(&text).unwrap()
        };
        // One broker is too few for `__consumer_offsets`.
        let broken = simulate(&without_faults(&with_brokers(1)), 1, Options::default());
        assert_eq!(broken.violations[0].identity(), "clients_make_progress");
        let wanted = WantedFailure {
            identity: "groups_become_stable".into(),
            signature: Signature::of(&broken).unwrap(),
            same_bucket: false,
            in_chaos: false,
        };
        let limits = Limits { time: None, ..Limits::default() };
        for (original, candidate, is_innocent) in [(4, 3, true), (4, 1, false), (2, 1, true)] {
            let (kept, mut tell) = ((KeptParts::default(), None), |_| true);
            let original = with_brokers(original);
            let mut lab = Lab::new(
                &original,
                wanted.clone(),
                kept,
                limits,
                RealTime::now(),
                Branches::default(),
                &mut tell,
            );
            assert_eq!(lab.innocent_without(&with_brokers(candidate)), is_innocent);
        }
    }
}
