//! Shrinks a failing scenario: removes and simplifies everything that the failure does not need.
//!
//! Each pass has a file of its own, which simplifies one aspect.

// What the passes use.
mod about;
mod lab;
mod ddmin;
mod kept;
pub mod mend;
mod reading;
mod system;
mod written;

// The passes, in the order in which they run.
mod stalls;
pub(crate) mod idle;
mod second_cluster;
mod faults;
mod length;
mod nodes;
mod load;
mod roles;
mod triggers;
mod stronger;
mod spans;
mod defaults;
mod round;

use std::time::{Duration, Instant as RealTime};

use trial_sim::{
    Engine, Options, Run, Scenario,
    check::{CATALOGUE, CheckInfo, Kind},
    run::FaultRecord,
    simulate::branches::Branches,
};

pub use lab::SEEDS;
pub use system::Rest;
pub use written::written;

use crate::{
    Signature,
    report::{Build, origin},
    scenario::values::Seed,
};
use kept::KeptParts;
use lab::{Lab, WantedFailure};
use second_cluster::on_both;
use system::System;
use trial_sim::judge::expectation::Expectation;

use crate::search::{simulate, written_out};

/// The measurement of the original strength may use the limits up to this share, in hundredths.
const MEASURED: u32 = 15;
/// The search for a smaller scenario may use the limits up to this share. The rest is for the strength of the result.
const SEARCHED: u32 = 85;
/// How many rounds of all passes there are at most.
const ROUNDS: usize = 4;
/// With more faults than this, the search for events that could trigger them would take too many runs.
const FEW: usize = 6;

/// The limits of a shrinking.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// How many runs it may take. The same limit gives the same result on every machine. A first and a last run always
    /// happen.
    pub runs: Option<u64>,
    /// How long it may take, apart from these two runs.
    pub time: Option<Duration>,
    /// How many runs go on at once where several are needed. This does not change the result.
    pub jobs: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { runs: None, time: Some(Duration::from_secs(60)), jobs: 1 }
    }
}

/// The progress of a shrinking.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// The name of the current pass.
    pub step: &'static str,
    /// How many runs there were so far.
    pub runs: u64,
    /// How long it has taken so far.
    pub elapsed: Duration,
}

/// Options of a shrinking.
#[derive(Clone, Debug, Default)]
pub struct ShrinkOptions {
    /// Whether only the same kind of failure counts; otherwise any violation of the same check does.
    pub same_bucket: bool,
    /// Parts of the scenario that must not change, each a path from the root: keys, positions and names.
    pub keep: Vec<Vec<String>>,
    /// What becomes of the cluster and of the clients' settings. `None`: what the failure asks for.
    pub rest: Option<Rest>,
}

/// The result of a shrinking.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The shrunk scenario, with its seed and its origin.
    pub scenario: Scenario,
    /// The original scenario, with every fault written out.
    pub before: Scenario,
    /// The kind of failure of the original scenario.
    pub signature: Signature,
    /// What became of the cluster and of the clients' settings.
    pub rest: Rest,
    /// How many runs it took.
    pub runs: u64,
    /// How long it took.
    pub took: Duration,
    /// How many other seeds make the original scenario fail.
    pub strength_before: usize,
    /// How many other seeds were tried with the original scenario: `SEEDS`, or fewer if a limit was reached.
    pub tried_before: usize,
    /// How many other seeds make the shrunk scenario fail.
    pub strength_after: usize,
    /// How many other seeds were tried with the shrunk scenario.
    pub tried_after: usize,
    /// Whether a limit ended the shrinking early.
    pub cut_short: bool,
    /// The faults of the shrunk scenario's run, in words.
    pub faults: Vec<FaultRecord>,
}

/// Why a scenario cannot be shrunk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The scenario passes under its seed.
    Passes,
    /// A path in `ShrinkOptions::keep` leads nowhere; the sentence names it.
    Keep(String),
}

/// Removes everything from a scenario that its failure does not need. The seed is the scenario's own, or 1.
///
/// The result can be loaded and fails under its own seed with a violation of the same check, or of the same
/// kind if `wishes` says so. If the original failure needed faults or planted bugs, so does the new one: this
/// keeps another bug from taking its place. The same scenario, wishes and limit of runs give the same result.
/// A limit of time only ends the shrinking earlier.
///
/// `tell` gets the progress now and then, and returns whether to go on.
pub fn shrink(
    scenario: &Scenario,
    limits: Limits,
    wishes: &ShrinkOptions,
    tell: &mut dyn FnMut(Progress) -> bool,
) -> Result<Shrunk, Refusal> {
    shrink_with(Branches::default(), scenario, limits, wishes, tell)
}

fn shrink_with(
    mut branches: Branches,
    scenario: &Scenario,
    limits: Limits,
    wishes: &ShrinkOptions,
    tell: &mut dyn FnMut(Progress) -> bool,
) -> Result<Shrunk, Refusal> {
    let began = RealTime::now();
    let seed = scenario.seed.unwrap_or(Seed(1));
    let mut before = written_out(scenario, seed.0);
    before.seed = Some(seed);
    before.schema = None;
    let written = serde_json::to_value(&before).unwrap_or_default();
    let kept = KeptParts::new(&written, &wishes.keep).map_err(Refusal::Keep)?;
    let first = simulate(&before, seed.0, options(true));
    let signature = Signature::of(&first).ok_or(Refusal::Passes)?;
    let rest = wishes.rest.unwrap_or_else(|| Rest::by_default(&before, signature.check()));
    let wanted = WantedFailure {
        identity: first.violations[0].identity(),
        signature,
        same_bucket: wishes.same_bucket,
        in_chaos: in_chaos(&before, &first),
    };
    let system = (rest == Rest::Keep).then(|| System::of(&before));
    branches.branch_before_fault(&before, seed.0, first.faults.first().map(|it| it.at));
    let mut lab = Lab::new(&before, wanted, (kept, system), limits, began, branches, tell);
    let mut now = before.clone();
    stalls::pass(&mut lab, &mut now, Some(&first));
    lab.doing("faults");
    let without_idle = idle::without(&now, &first);
    lab.adopt(&mut now, without_idle);
    lab.doing("strength");
    lab.go_on_until(MEASURED);
    let (strength_before, tried_before) = lab.strength(&before);
    lab.go_on_until(SEARCHED);
    rounds(&mut lab, &mut now, strength_before);
    idle::pass(&mut lab, &mut now);
    let cut_short = lab.stopped();
    lab.doing("strength");
    lab.go_on_until(100);
    let (strength_after, tried_after) = lab.strength(&now);
    let last = simulate(&now, now.seed.unwrap_or(seed).0, options(false));
    if lab.was_misled(&last) {
        drop(lab);
        let limits = Limits { time: limits.time.map(|it| it.saturating_sub(began.elapsed())), ..limits };
        return shrink_with(Branches::without_forks(), scenario, limits, wishes, tell);
    }
    now.about = about::shown(&last, now.has_stub_faults()).or(now.about);
    tell_origin(&mut now, seed, &last);
    if let Some(origin) = now.origin.as_mut().filter(|_| tried_after > 0) {
        origin.strength = Some([strength_after as u64, tried_after as u64]);
    }
    Ok(Shrunk {
        scenario: now,
        before,
        signature,
        rest,
        runs: lab.runs() + 1,
        took: lab.elapsed(),
        strength_before,
        tried_before,
        strength_after,
        tried_after,
        cut_short,
        faults: last.faults,
    })
}

/// Makes [`shrink`] keep the violation that fails a scenario, if one that the scenario expects comes before it.
pub fn put_unexpected_first(scenario: &mut Scenario, seed: Seed) {
    if scenario.expect.violated().is_empty() {
        return;
    }
    let violations = simulate(scenario, seed.0, options(false)).violations;
    let failed: Vec<&str> = violations.iter().map(|it| it.check).collect();
    let unexpected = scenario.expect.first_unexpected(scenario.expect.reported(&failed));
    if let Some(nth @ 1..) = failed.iter().position(|it| Some(*it) == unexpected) {
        scenario.origin.get_or_insert_default().report_first = Some(violations[nth].identity());
    }
}

/// Whether a safety check failed during the chaos phase. Candidates then need not run beyond that phase, if its
/// end is known in advance.
fn in_chaos(scenario: &Scenario, run: &Run) -> bool {
    run.violations.first().filter(|_| !scenario.waits_for_stack()).is_some_and(|first| {
        let safety = |info: &CheckInfo| info.name == first.check && info.kind == Kind::Safety;
        Duration::from_nanos(first.at.0) < scenario.phases.chaos.0 && CATALOGUE.iter().any(safety)
    })
}

fn options(stop_at_first: bool) -> Options {
    Options { engine: Engine::Direct, stop_at_first, ..Options::default() }
}

fn rounds(lab: &mut Lab<'_>, now: &mut Scenario, strength_before: usize) {
    let mut strength = strength_before;
    if !lab.needs_plant() {
        lab.adopt(now, Scenario { plant: Vec::new(), ..now.clone() });
    }
    if now.wire.is_some() {
        lab.adopt(now, Scenario { wire: None, ..now.clone() });
    }
    for round in 0..ROUNDS {
        let before = now.clone();
        second_cluster::pass(lab, now);
        lab.doing("faults");
        on_both(lab, now, faults::pass);
        stalls::pass(lab, now, None);
        lab.doing("length");
        length::pass(lab, now, round == 0);
        if round == 0 {
            // Fewer nodes and clients make all further runs cheaper, so the first round removes them early.
            size(lab, now);
            on_both(lab, now, faults::pass);
        }
        if round == 0 || now.faults.len() > faults::MANY {
            lab.doing("faults");
            lab.unguard();
            faults::with_other_seeds(lab, now);
        }
        if now.faults.len() <= FEW && strength_of(lab, now, &mut strength) < SEEDS {
            lab.doing("roles of nodes");
            strength = roles::pass(lab, now, strength);
            lab.doing("triggers");
            strength = triggers::pass(lab, now, strength);
            lab.doing("stronger failure");
            strength = stronger::pass(lab, now, strength);
        }
        lab.guard(now);
        size(lab, now);
        on_both(lab, now, load::pass);
        lab.doing("shorter faults");
        on_both(lab, now, spans::pass);
        lab.doing("settings");
        on_both(lab, now, defaults::pass);
        lab.doing("round numbers");
        on_both(lab, now, round::pass);
        if *now == before || lab.stopped() {
            return;
        }
    }
}

fn size(lab: &mut Lab<'_>, now: &mut Scenario) {
    lab.doing("nodes");
    on_both(lab, now, nodes::pass);
    lab.doing("workload");
    on_both(lab, now, load::fewer);
}

fn strength_of(lab: &mut Lab<'_>, now: &Scenario, strength: &mut usize) -> usize {
    if !lab.stopped() {
        *strength = lab.count(now, SEEDS, 0).unwrap_or(0);
    }
    *strength
}

/// Records the origin of the shrunk scenario. An earlier origin keeps its finder and its seed.
fn tell_origin(scenario: &mut Scenario, seed: Seed, run: &Run) {
    let mut origin = scenario.origin.take().unwrap_or_default();
    origin.found_by.get_or_insert_with(|| "trial shrink".into());
    origin.seed.get_or_insert(seed);
    origin.build = origin::build_entries(&Build::this(), scenario);
    origin.trace_hash = Some(format!("blake3:{}", run.digest.hex()));
    origin.bucket = Signature::of(run).map(|kind| kind.to_string());
    if let Some(first) = run.violations.first().filter(|it| it.evidence.failure.is_some()) {
        origin.cause = Some(crate::explain::name_of_violation(first));
    }
    origin.focus = trial_library::report::processes::ProgramsSummary::of(scenario, run)
        .focus
        .and_then(|it| it.for_origin());
    origin.failures = trial_library::report::processes::failure_names(scenario, run);
    origin.files = crate::report::files::hashes(scenario, &run.programs.files_read);
    scenario.origin = Some(origin);
}
