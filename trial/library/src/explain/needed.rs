//! What a failure needs, and what does not matter.
//!
//! To find out, variants run under the same seed: without a fault, or with the fault earlier, later, shorter or longer.
//! Each statement is about a variant that was run: the whole scenario with the one change that it names. Nothing is
//! claimed about the times between two tried ones.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant as RealTime},
};

use trial_sim::{
    Options, Scenario, nth_seed, run::FaultRecord, simulate::branches::Branches, world::director::nemesis,
};

use crate::{
    report::words::counted,
    scenario::{self, file::Fault, values::Span},
};

/// The limits of the search.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// How many runs at most. With this limit alone the answer is the same on every machine.
    pub runs: u64,
    /// For how long at most; `None` for no limit.
    pub time: Option<Duration>,
}

/// A search as another thread sees it: how many runs it took so far. The other thread can end it early.
#[derive(Debug, Default)]
pub struct Effort {
    runs: AtomicU64,
    stopped: Arc<AtomicBool>,
}

impl Effort {
    /// How many runs were started.
    pub fn runs(&self) -> u64 {
        self.runs.load(Ordering::Relaxed)
    }

    /// Ends the search, and the run that is under way.
    pub fn stop(&self) {
        self.stopped.store(true, Ordering::Relaxed);
    }

    /// Whether the search was ended.
    pub fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Relaxed)
    }

    fn flag(&self) -> Arc<AtomicBool> {
        self.stopped.clone()
    }

    fn count(&self) {
        self.runs.fetch_add(1, Ordering::Relaxed);
    }
}

/// One condition of the failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Need {
    /// The condition: `pause broker-3 for 503ms`.
    pub what: String,
    /// How much it may vary, or what happens beyond that.
    pub room: String,
}

/// What a failure needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Needed {
    /// The conditions.
    pub needs: Vec<Need>,
    /// If the failure has several sufficient causes: the faults of each. The run fails with only those faults.
    pub enough: Vec<Vec<String>>,
    /// How many faults can be left out together.
    pub spare: usize,
    /// With the same faults: how many other seeds fail, and how many were tried.
    pub seeds: (usize, usize),
    /// How many runs the search took.
    pub runs: u64,
    /// Whether a limit ended the search.
    pub stopped: bool,
    /// How many faults were not tried because of the limit. The failure may need them.
    pub untried: usize,
}

/// How many other seeds are tried.
const SEEDS: u64 = 50;
/// How far a fault is moved at most.
const FAR: Duration = Duration::from_secs(4);
/// How exactly the ends of a time window are searched.
const EXACT: Duration = Duration::from_millis(1);

/// How a variant ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    /// It fails the same check.
    Fails,
    /// This other check fails first.
    FailsOther(&'static str),
    NoViolation,
    /// It is no valid scenario, or a limit was reached.
    NotRun,
}

impl Outcome {
    fn text(self) -> String {
        match self {
            Outcome::Fails => "still fails".into(),
            Outcome::FailsOther(check) => format!("{check} fails"),
            Outcome::NoViolation => "no violation".into(),
            Outcome::NotRun => "invalid scenario".into(),
        }
    }
}

/// Runs variants of a failing scenario.
struct Lab<'a> {
    check: &'static str,
    seed: u64,
    limits: Limits,
    began: RealTime,
    runs: u64,
    stopped: bool,
    effort: &'a Effort,
    branches: Branches,
}

impl Lab<'_> {
    fn spent(&mut self) -> bool {
        let late = self.limits.time.is_some_and(|time| self.began.elapsed() >= time);
        self.stopped |= late || self.runs >= self.limits.runs || self.effort.is_stopped();
        self.stopped
    }

    fn outcome(&mut self, variant: &Scenario, seed: u64) -> Outcome {
        if !loads(variant) || self.spent() {
            return Outcome::NotRun;
        }
        self.runs += 1;
        let violations = until_violation(&mut self.branches, variant, seed, Options::default(), self.effort);
        self.stopped |= self.effort.is_stopped();
        match violations.first() {
            _ if self.stopped => Outcome::NotRun,
            _ if violations.contains(&self.check) => Outcome::Fails,
            Some(other) => Outcome::FailsOther(other),
            None => Outcome::NoViolation,
        }
    }

    fn still(&mut self, variant: &Scenario) -> bool {
        self.outcome(variant, self.seed) == Outcome::Fails
    }
}

fn loads(variant: &Scenario) -> bool {
    serde_json::to_string(variant).is_ok_and(|text| scenario::load(&text, &[]).is_ok())
}

/// Whether a run fails a check. `false` if the search was ended meanwhile.
pub(super) fn breaks(scenario: &Scenario, seed: u64, check: &str, effort: &Effort) -> bool {
    violates(&mut Branches::default(), scenario, seed, check, Options::default(), effort)
}

/// Runs a scenario until its first violation, and says whether `check` reported it.
pub(super) fn violates(
    branches: &mut Branches,
    scenario: &Scenario,
    seed: u64,
    check: &str,
    options: Options,
    effort: &Effort,
) -> bool {
    until_violation(branches, scenario, seed, options, effort).contains(&check) && !effort.is_stopped()
}

/// The checks that have failed when the run stops.
fn until_violation(
    branches: &mut Branches,
    scenario: &Scenario,
    seed: u64,
    options: Options,
    effort: &Effort,
) -> Vec<&'static str> {
    effort.count();
    // The callback borrows nothing, because the run may use a thread of its own.
    let stopped = effort.flag();
    let progress = Box::new(move |_| !stopped.load(Ordering::Relaxed));
    let options = Options {
        engine: trial_sim::Engine::Direct,
        stop_at_first: true,
        progress: Some(progress),
        ..options
    };
    let failed: Vec<String> = branches.run_confirmed(scenario, seed, options, |run| {
        run.violations.iter().map(|it| it.check.into()).collect()
    });
    failed.iter().filter_map(|it| Some(trial_sim::check::info(it)?.name)).collect()
}

/// What the failure of `check` needs.
pub fn needed(
    scenario: &Scenario,
    seed: u64,
    check: &'static str,
    done: &[FaultRecord],
    limits: Limits,
) -> Needed {
    needed_with(scenario, seed, check, done, limits, &Effort::default())
}

/// [`needed`], watched by another thread.
pub fn needed_with(
    scenario: &Scenario,
    seed: u64,
    check: &'static str,
    done: &[FaultRecord],
    limits: Limits,
    effort: &Effort,
) -> Needed {
    let branches = Branches::default();
    let mut lab =
        Lab { branches, check, seed, limits, began: RealTime::now(), runs: 0, stopped: false, effort };
    let whole = nemesis::written_out(scenario, seed);
    lab.branches.branch_before_fault(&whole, seed, done.first().map(|it| it.at));
    let name = |id: &str| {
        let what = done.iter().find(|record| record.id == id).map_or(id, |record| record.what.as_str());
        // The duration is searched.
        what.split(" for ").next().unwrap_or(what).to_string()
    };
    let mut found = Needed::default();
    let Causes { necessary, sufficient } = causes(&mut lab, &whole);
    if sufficient.len() > 1 {
        let named = |ids: &Vec<String>| ids.iter().map(|id| format!("{} (`{id}`)", name(id))).collect();
        found.enough = sufficient.iter().map(named).collect();
    }
    let involved = without(&whole, |id| !sufficient.iter().flatten().any(|it| it == id));
    // After a limit, any of the other faults may be one more cause.
    if lab.stopped {
        found.untried = whole.faults.len() - if found.enough.is_empty() { 0 } else { involved.faults.len() };
    } else {
        found.untried = necessary.len();
        if sufficient.len() == 1 || lab.still(&involved) {
            found.spare = whole.faults.len() - involved.faults.len();
        }
    }
    for (id, removed) in necessary {
        lab.branches.branch_before_fault(&whole, seed, done.iter().find(|it| it.id == id).map(|it| it.at));
        let times = room(&mut lab, &whole, &id, &name(&id));
        if lab.stopped {
            break;
        }
        found.needs.push(Need { what: name(&id), room: removed });
        found.needs.extend(times);
        found.untried -= 1;
    }
    if whole.has_stub_faults() {
        let mut reliable = whole.clone();
        reliable.remove_stub_faults();
        match lab.outcome(&reliable, seed) {
            Outcome::Fails => {}
            Outcome::NotRun => found.untried += 1,
            other => found.needs.push(Need {
                what: "`slow` or `fails` of a stub".into(),
                room: format!("without them: {}", other.text()),
            }),
        }
    }
    for nth in 1..=SEEDS {
        let failed = lab.outcome(&whole, nth_seed(seed, nth)) == Outcome::Fails;
        if lab.stopped {
            break;
        }
        found.seeds = (found.seeds.0 + usize::from(failed), found.seeds.1 + 1);
    }
    Needed { runs: lab.runs, stopped: lab.stopped, ..found }
}

/// The faults that cause a failure, by their ids.
#[derive(Default)]
struct Causes {
    /// The faults whose removal ends the failure, each with the result of that run.
    necessary: Vec<(String, String)>,
    /// Minimal sets of faults with which the run fails.
    sufficient: Vec<Vec<String>>,
}

/// A minimal set shows only that its faults are enough. If the run also fails without one of them, it has another cause.
fn causes(lab: &mut Lab, whole: &Scenario) -> Causes {
    let minimal = |lab: &mut Lab, mut failing: Scenario| {
        leave_out(lab, &mut failing);
        (!lab.stopped).then(|| failing.faults.into_iter().map(|it| it.id).collect::<Vec<_>>())
    };
    let Some(first) = minimal(lab, whole.clone()) else { return Causes::default() };
    let (mut necessary, mut sufficient) = (Vec::new(), vec![first.clone()]);
    for id in first {
        let rest = without(whole, |it| it == id);
        let outcome = lab.outcome(&rest, lab.seed);
        if outcome != Outcome::Fails {
            let more = if rest.faults.len() + 1 < whole.faults.len() { " and what it triggers" } else { "" };
            necessary.push((id, format!("without it{more}: {}", outcome.text())));
        } else if sufficient.iter().all(|set| set.contains(&id)) {
            sufficient.extend(minimal(lab, rest));
        }
    }
    while sufficient.len() > 1 {
        let is_known = |id: &str| sufficient.iter().flatten().any(|it| it == id);
        let rest = without(whole, |id| is_known(id) && necessary.iter().all(|it| it.0 != id));
        let next = if lab.still(&rest) { minimal(lab, rest) } else { None };
        let Some(next) = next.filter(|set| !set.iter().all(|id| is_known(id))) else { break };
        sufficient.push(next);
    }
    sufficient.sort_by_key(|set| whole.faults.iter().map(|it| !set.contains(&it.id)).collect::<Vec<_>>());
    Causes { necessary, sufficient }
}

/// The scenario without some faults, and without those that they trigger.
fn without(whole: &Scenario, is_removed: impl Fn(&str) -> bool) -> Scenario {
    let mut rest = whole.clone();
    let mut removed: Vec<Fault> = rest.faults.extract_if(.., |it| is_removed(&it.id)).collect();
    while let Some(Fault { id, .. }) = removed.pop() {
        removed.extend(rest.faults.extract_if(.., |it| {
            let after = it.when.event.as_ref().and_then(|event| event.after.as_ref());
            [it.when.step.as_ref(), after].contains(&Some(&id))
        }));
    }
    rest
}

/// Removes every fault that the failure does not need: first all at once, then ever smaller groups.
fn leave_out(lab: &mut Lab, bare: &mut Scenario) {
    let none = Scenario { faults: Vec::new(), ..bare.clone() };
    if !bare.faults.is_empty() && lab.still(&none) {
        *bare = none;
        return;
    }
    let mut stretch = bare.faults.len() / 2;
    while stretch > 0 {
        let mut at = 0;
        while at < bare.faults.len() {
            let mut fewer = bare.clone();
            fewer.faults.drain(at..(at + stretch).min(fewer.faults.len()));
            if lab.still(&fewer) {
                *bare = fewer;
            } else {
                at += stretch;
            }
        }
        stretch /= 2;
    }
}

/// How short, how early and how late a needed fault may be.
fn room(lab: &mut Lab, whole: &Scenario, id: &str, name: &str) -> Vec<Need> {
    let Some(at) = whole.faults.iter().position(|it| it.id == id) else { return Vec::new() };
    let Fault { lasts, when, .. } = &whole.faults[at];
    let mut changed = |change: &dyn Fn(&mut Fault)| {
        let mut variant = whole.clone();
        change(&mut variant.faults[at]);
        lab.outcome(&variant, lab.seed)
    };
    let mut needs = Vec::new();
    if let Some(Span(lasts)) = *lasts {
        let shorter = (lasts > EXACT).then_some(EXACT);
        let shortest = Boundary::find(lasts, shorter, |to| changed(&|it| it.lasts = Some(Span(to))));
        needs.push(Boundary::need(name, "for", &[shortest]));
    }
    let base = when.at.or(when.delay).map_or(Duration::ZERO, |it| it.0);
    let mut moved = |to: Duration| {
        changed(&|it| match when.at {
            Some(_) => it.when.at = Some(Span(to)),
            None => it.when.delay = (!to.is_zero()).then_some(Span(to)),
        })
    };
    let strides = || std::iter::successors(Some(EXACT), |it| Some(*it * 4)).take_while(|it| *it <= FAR);
    let earliest = Boundary::find(base, strides().map_while(|by| round(base).checked_sub(by)), &mut moved);
    let latest = Boundary::find(base, strides().map(|by| round(base) + by), &mut moved);
    let at = if whole.waits_for_stack() { "at readiness +" } else { "at" };
    needs.push(Boundary::need(name, if when.at.is_some() { at } else { "delay" }, &[earliest, latest]));
    needs
}

/// How far one time of a fault was changed in one direction.
struct Boundary {
    /// The last value with which the run fails.
    fails: Duration,
    /// The next value, with its result. `None` if all tried values fail.
    beyond: Option<(Duration, Outcome)>,
}

impl Boundary {
    /// Tries `values` until one does not fail, and then bisects. The run fails with `fails`.
    fn find(
        fails: Duration,
        values: impl IntoIterator<Item = Duration>,
        mut run: impl FnMut(Duration) -> Outcome,
    ) -> Boundary {
        let (mut found, mut values) = (Boundary { fails, beyond: None }, values.into_iter());
        loop {
            let next = match found.beyond {
                Some((beyond, _)) => {
                    Some(round((found.fails + beyond) / 2)).filter(|it| *it > found.fails.min(beyond))
                }
                None => values.next(),
            };
            let Some(value) = next else { return found };
            match run(value) {
                Outcome::Fails => found.fails = value,
                other => found.beyond = Some((value, other)),
            }
        }
    }

    /// `pause broker-3 for 503ms`, and `still fails; for 502ms: no violation`. `key` is that of the scenario file.
    fn need(name: &str, key: &str, ends: &[Boundary]) -> Need {
        let mut failing: Vec<String> = ends.iter().map(|it| Span(it.fails).to_string()).collect();
        failing.dedup();
        let beyond = ends.iter().filter_map(|it| it.beyond).filter(|it| it.1 != Outcome::NotRun);
        let beyond = beyond.map(|(value, outcome)| format!("{key} {}: {}", Span(value), outcome.text()));
        let room: Vec<String> = [Outcome::Fails.text()].into_iter().chain(beyond).collect();
        Need { what: format!("{name} {key} {}", failing.join(" or ")), room: room.join("; ") }
    }
}

fn round(span: Duration) -> Duration {
    let micros = u64::try_from(span.as_micros()).unwrap_or(u64::MAX);
    Duration::from_micros(micros / 1_000 * 1_000)
}

/// The lines that name the causes of a failure that has several.
pub fn enough(needed: &Needed) -> Vec<(String, String)> {
    let line = |faults: &Vec<String>| {
        let alone =
            if faults.len() == 1 { "this fault alone is enough" } else { "these together are enough" };
        (faults.join(" and "), alone.to_string())
    };
    needed.enough.iter().map(line).collect()
}

/// The lines that say what the failure needs: a condition, and a remark about it.
pub fn show(needed: &Needed) -> Vec<(String, String)> {
    let mut lines: Vec<(String, String)> =
        needed.needs.iter().map(|need| (need.what.clone(), need.room.clone())).collect();
    if needed.untried > 0 {
        let what = format!("perhaps {}", counted(needed.untried, "more fault"));
        lines.push((what, "a limit came before all were tried".into()));
    }
    if lines.is_empty() && needed.enough.is_empty() {
        lines.push(("no fault".into(), String::new()));
    }
    lines
}

/// The lines that say what the failure does not need.
pub fn not_needed(needed: &Needed) -> Vec<(String, String)> {
    let mut lines = Vec::new();
    if needed.spare > 0 {
        let what = format!("the other {}", counted(needed.spare, "fault"));
        lines.push((what, "without them, the run still fails".to_string()));
    }
    let (failed, tried) = needed.seeds;
    if failed > 0 {
        lines.push(("this seed".into(), format!("{failed} of {tried} seeds fail with these faults")));
    }
    lines
}
