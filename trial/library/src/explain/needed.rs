//! What a failure needs, and what does not matter.
//!
//! To find out, variants run under the same seed: without a fault, or with the fault earlier, later, shorter or longer.
//! The search for a time window goes outwards from the fault's own time. It assumes that the run fails at every time
//! within the window.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant as RealTime},
};

use trial_sim::{Options, Scenario, nth_seed, run::FaultRecord, simulate, world::director::nemesis};

use crate::{
    report::words::{counted, seconds},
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
    /// The condition: `pause broker-3 for 503ms or more`.
    pub what: String,
    /// How much it may vary, or what happens beyond that.
    pub room: String,
}

/// What a failure needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Needed {
    /// The conditions.
    pub needs: Vec<Need>,
    /// How many faults can be left out together.
    pub spare: usize,
    /// With only the needed faults: how many other seeds fail, and how many were tried.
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

/// Runs variants of a failing scenario.
struct Lab<'a> {
    check: &'static str,
    seed: u64,
    limits: Limits,
    began: RealTime,
    runs: u64,
    stopped: bool,
    effort: &'a Effort,
}

impl Lab<'_> {
    fn spent(&mut self) -> bool {
        let late = self.limits.time.is_some_and(|time| self.began.elapsed() >= time);
        self.stopped |= late || self.runs >= self.limits.runs || self.effort.is_stopped();
        self.stopped
    }

    /// Whether a variant fails the same check. `false` if it cannot be loaded or a limit is reached.
    fn fails(&mut self, variant: &Scenario, seed: u64) -> bool {
        let loads = serde_json::to_string(variant).is_ok_and(|text| scenario::load(&text, &[]).is_ok());
        if !loads || self.spent() {
            return false;
        }
        self.runs += 1;
        breaks(variant, seed, self.check, self.effort)
    }

    fn still(&mut self, variant: &Scenario) -> bool {
        self.fails(variant, self.seed)
    }
}

/// Whether a run fails a check. `false` if the search was ended meanwhile.
pub(super) fn breaks(scenario: &Scenario, seed: u64, check: &str, effort: &Effort) -> bool {
    violates(scenario, seed, check, Options::default(), effort)
}

/// Runs a scenario until its first violation, and says whether `check` reported it.
pub(super) fn violates(
    scenario: &Scenario,
    seed: u64,
    check: &str,
    options: Options,
    effort: &Effort,
) -> bool {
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
    let run = simulate(scenario, seed, options);
    !effort.is_stopped() && run.violations.iter().any(|violation| violation.check == check)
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
    let mut lab = Lab { check, seed, limits, began: RealTime::now(), runs: 0, stopped: false, effort };
    let mut bare = nemesis::written_out(scenario, seed);
    let all = bare.faults.len();
    leave_out(&mut lab, &mut bare);
    let mut needs = Vec::new();
    let mut tried = 0;
    while !lab.stopped && tried < bare.faults.len() {
        let found = room(&mut lab, &bare, tried, done);
        // If a limit ended the search, the result for this fault is incomplete.
        if !lab.stopped {
            needs.extend(found);
            tried += 1;
        }
    }
    let untried = bare.faults.len() - tried;
    let others: Vec<u64> = (1..=SEEDS).map(|nth| nth_seed(seed, nth)).collect();
    let mut seeds = (0, 0);
    for other in others {
        let failed = lab.fails(&bare, other);
        if lab.stopped {
            break;
        }
        seeds = (seeds.0 + usize::from(failed), seeds.1 + 1);
    }
    let spare = all - bare.faults.len();
    Needed { needs, spare, seeds, runs: lab.runs, stopped: lab.stopped, untried }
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
fn room(lab: &mut Lab, bare: &Scenario, at: usize, done: &[FaultRecord]) -> Vec<Need> {
    let fault = bare.faults[at].clone();
    let record = done.iter().find(|record| record.id == fault.id);
    let name = record.map_or(fault.id.as_str(), |record| record.what.as_str());
    // The name without the duration, which is searched below.
    let name = name.split(" for ").next().unwrap_or(name).to_string();
    let mut needs = Vec::new();
    let try_with = |lab: &mut Lab, change: &dyn Fn(&mut Fault)| {
        let mut variant = bare.clone();
        change(&mut variant.faults[at]);
        lab.still(&variant)
    };
    if let Some(lasts) = fault.lasts.map(|lasts| lasts.0) {
        let least = bisect(Duration::ZERO, lasts, |span| {
            try_with(lab, &|fault: &mut Fault| fault.lasts = Some(Span(span)))
        });
        let longer = try_with(lab, &|fault: &mut Fault| fault.lasts = Some(Span(lasts * 2)));
        let or_more = if longer { " or more" } else { "" };
        let room = if least <= EXACT {
            "however short".to_string()
        } else {
            format!("it was {}; if shorter, the run passes", millis(lasts))
        };
        let what =
            if least <= EXACT { name.clone() } else { format!("{name} for {}{or_more}", millis(least)) };
        needs.push(Need { what, room });
    }
    // How much earlier or later it may come: its time, or its delay after its trigger.
    let start = fault.when.at.map(|at| at.0);
    let delay = fault.when.delay.map_or(Duration::ZERO, |delay| delay.0);
    let base = start.unwrap_or(delay);
    let moved = |lab: &mut Lab, to: Duration| {
        try_with(lab, &|fault: &mut Fault| {
            if start.is_some() {
                fault.when.at = Some(Span(to));
            } else {
                fault.when.delay = (!to.is_zero()).then_some(Span(to));
            }
        })
    };
    let earliest = outwards(base, false, |to| moved(lab, to));
    let latest = outwards(base, true, |to| moved(lab, to));
    if needs.is_empty() || earliest.is_some() || latest.is_some() {
        let shown = |span: Duration| {
            if start.is_some() { format!("{}s", seconds(nanos(span), 3)) } else { millis(span) }
        };
        let after = if start.is_some() { "" } else { " after its trigger" };
        let (what, room) = match (earliest, latest) {
            (Some(from), Some(to)) if to - from <= EXACT => (
                format!("{name} exactly at {}{after}", shown(base)),
                "1ms earlier or later, the run passes".into(),
            ),
            (Some(from), Some(to)) => (
                format!("{name} between {} and {}{after}", shown(from), shown(to)),
                format!("outside of these {}, the run passes", millis(to - from)),
            ),
            (Some(from), None) => {
                (format!("{name} at {} or later{after}", shown(from)), "if earlier, the run passes".into())
            }
            (None, Some(to)) => {
                (format!("{name} at {} or earlier{after}", shown(to)), "if later, the run passes".into())
            }
            (None, None) => (name, "at any time".into()),
        };
        needs.push(Need { what, room });
    }
    needs
}

/// The lowest value between `passes` and `fails` that still fails. Zero if even the shortest duration fails.
fn bisect(mut passes: Duration, mut fails: Duration, mut still: impl FnMut(Duration) -> bool) -> Duration {
    if still(passes.max(Duration::from_micros(1))) {
        return Duration::ZERO;
    }
    while fails.saturating_sub(passes) > EXACT {
        let middle = round(passes + (fails - passes) / 2);
        if middle <= passes || middle >= fails {
            break;
        }
        if still(middle) {
            fails = middle;
        } else {
            passes = middle;
        }
    }
    fails
}

/// The value furthest from `base` that still fails, searched in growing strides. `None` if no tried value passes.
fn outwards(base: Duration, later: bool, mut still: impl FnMut(Duration) -> bool) -> Option<Duration> {
    let away = |by: Duration| if later { Some(base + by) } else { base.checked_sub(by) };
    let (mut fails, mut stride) = (Duration::ZERO, EXACT);
    let mut passes = loop {
        let to = away(stride)?;
        if stride > FAR {
            return None;
        }
        if !still(to) {
            break stride;
        }
        (fails, stride) = (stride, stride * 4);
    };
    while passes - fails > EXACT {
        let middle = round(fails + (passes - fails) / 2);
        if middle <= fails || middle >= passes {
            break;
        }
        if away(middle).is_some_and(&mut still) {
            fails = middle;
        } else {
            passes = middle;
        }
    }
    away(fails)
}

fn round(span: Duration) -> Duration {
    let micros = u64::try_from(span.as_micros()).unwrap_or(u64::MAX);
    Duration::from_micros(micros / 1_000 * 1_000)
}

fn nanos(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}

fn millis(span: Duration) -> String {
    format!("{}ms", span.as_millis())
}

/// The lines that say what the failure needs: a condition, and a remark about it.
pub fn show(needed: &Needed) -> Vec<(String, String)> {
    let mut lines: Vec<(String, String)> =
        needed.needs.iter().map(|need| (need.what.clone(), need.room.clone())).collect();
    if needed.untried > 0 {
        let what = format!("perhaps {}", counted(needed.untried, "more fault"));
        lines.push((what, "a limit came before all were tried".into()));
    }
    if lines.is_empty() {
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
        lines.push(("this seed".into(), format!("{failed} of {tried} other seeds fail, too")));
    }
    lines
}
