//! `trial shrink`: reduces a failing scenario to the fewest faults, nodes, clients and settings that still fail.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use clap::{Args, ValueEnum};
use serde_json::json;
use trial_sim::Scenario;

use super::{
    Common, Exit, Format, Output,
    findings::write_file,
    input, interrupt, progress,
    reports::{self, Findings},
    require::RequireArgs,
    run_options::RunOptions,
    subject::{self, Subject},
};
use crate::{
    report::{
        commands::{NextSteps, program},
        test_report::{Outcome, TestCase, TestReport},
        words::{counted, grouped, seconds, shortened, trigger},
    },
    scenario::values::{Seed, Span},
    search::shrink::{
        Limits, Progress, Refusal, Rest, ShrinkOptions, Shrunk, put_unexpected_first, shrink, written,
    },
    shown::ShowPath,
};

/// Reduce a failing scenario to the fewest faults, nodes, clients and settings that still fail.
///
/// If your own system fails, its brokers, replicas and settings stay, so that you see what they do not protect from:
/// after a broken requirement, and for a scenario that you wrote yourself. If a check fails in a scenario that
/// `fuzz` found or that has a planted bug, everything is reduced. --system chooses.
#[derive(Args)]
pub struct Shrink {
    /// A run directory, the directory of a bucket or campaign, a repro or a scenario. The run must fail a check.
    /// Default: the latest run.
    pub what: Option<PathBuf>,
    /// Time limit; 0s is no limit and needs --runs.
    #[arg(long, value_name = "T", default_value = "60s")]
    time: Span,
    /// Maximum number of runs. With --time 0s the result is the same on every machine.
    #[arg(long, value_name = "N", value_parser = input::count)]
    runs: Option<u64>,
    /// Keep this part unchanged: faults.0, topology.brokers, workload.p1, faults.n3.for.
    #[arg(long, value_name = "PATH", value_parser = input::path)]
    keep: Vec<Vec<String>>,
    /// Brokers, replicas, topics, and settings of topics, brokers and clients. Default: keep if your own system
    /// fails, reduce if a check fails in a scenario that `fuzz` found or that has a planted bug.
    #[arg(long, value_name = "WHAT")]
    system: Option<System>,
    /// Accept only scenarios with the same kind of failure, not merely a violation of the same check.
    #[arg(long)]
    same_bucket: bool,
    #[command(flatten)]
    require: RequireArgs,
    /// Number of parallel runs. Default: the number of cores.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// File for the reduced scenario. Default: a new file in the current directory, named after the failure.
    #[arg(short, value_name = "FILE")]
    output: Option<PathBuf>,
    #[command(flatten)]
    pub options: RunOptions,
}

/// What becomes of the user's system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum System {
    /// Stays as it is. Only faults, clients, records and time are reduced.
    Keep,
    /// Is reduced, too.
    Reduce,
}

impl From<System> for Rest {
    fn from(it: System) -> Rest {
        match it {
            System::Keep => Rest::Keep,
            System::Reduce => Rest::Reduce,
        }
    }
}

pub fn main(it: &Shrink, common: &Common, output: &mut Output) -> Exit {
    match carry_out(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

fn carry_out(it: &Shrink, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let is_changed = it.options.changes_run() || it.require.words().next().is_some();
    let subject = subject::find_failure(it.what.as_deref(), is_changed, common, output)?;
    let mut seeded = subject.seeded(&it.options, output)?;
    it.require.add_to(&mut seeded.scenario, output)?;
    let mut scenario = Scenario { seed: Some(seeded.seed), ..seeded.scenario };
    if let Some(path) = &it.output {
        writable(path).map_err(|why| output.fail(Exit::Usage, &why))?;
    }
    if it.time.0.is_zero() && it.runs.is_none() {
        return Err(output.fail(Exit::Usage, "--time 0s sets no time limit, so --runs is needed"));
    }
    put_unexpected_first(&mut scenario, seeded.seed);
    interrupt::listen();
    let all = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let limits = Limits {
        runs: it.runs,
        time: (!it.time.0.is_zero()).then_some(it.time.0),
        jobs: it.jobs.map_or(all, usize::from),
    };
    let wishes = ShrinkOptions {
        same_bucket: it.same_bucket,
        keep: it.keep.clone(),
        rest: it.system.map(Rest::from),
        takes_shortcuts: true,
        ends_if_slow: false,
    };
    let mut progress_display = ShrinkProgress::new(common, limits);
    let shrunk = shrink(&scenario, limits, &wishes, &mut |progress| progress_display.update(progress));
    progress_display.bar.finish_and_clear();
    let shrunk =
        shrunk.map_err(|refusal| output.fail(Exit::Usage, &refused(&refusal, &subject, &scenario)))?;
    let text = written(&shrunk.scenario);
    let path = it.output.clone().unwrap_or_else(|| free_path(&shrunk.signature.file_name(), &text));
    let saved = write_file(&path, &text);
    let repro = saved.is_ok().then_some(&*path);
    let (told, document) = (human(&shrunk, repro), document(&shrunk, repro));
    match common.format {
        Format::Human if common.quiet => {
            output.say(&repro.map_or(String::new(), |path| format!("{}\n", path.shown())));
        }
        Format::Human => output.say(&told),
        format => output.document(format, &document),
    }
    let faults = counted(shrunk.scenario.faults.len(), "fault");
    let message = format!("the smallest case has {faults}");
    let case =
        TestCase { details: told, ..TestCase::of(shrunk.signature.to_string(), Outcome::Failed, message) };
    let tests = TestReport::of("trial shrink", &scenario.name, vec![case]);
    let written = reports::write(common, &Findings { tests, document }, output);
    if let Err(why) = saved {
        // The disk may be full. Printing the repro keeps it from being lost.
        output.say(&text);
        return Err(output.fail(Exit::Usage, &format!("{why}; the repro is printed above")));
    }
    Ok(if interrupt::interrupted() { Exit::Interrupted } else { Exit::Ok.or(written) })
}

fn refused(refusal: &Refusal, subject: &Subject, scenario: &Scenario) -> String {
    match refusal {
        Refusal::Passes => {
            let seed = scenario.seed.unwrap_or(Seed(1));
            format!("{} fails no check with seed {seed}, so there is nothing to shrink", subject.path.shown())
        }
        Refusal::Keep(why) => format!("--keep: {why}"),
    }
}

/// A file name for the repro `text` that no other file has: `NAME.repro.json`, `NAME-2.repro.json` and so on. An
/// existing file with the same text may be overwritten.
fn free_path(name: &str, text: &str) -> PathBuf {
    let names = (1..).map(|nth| match nth {
        1 => PathBuf::from(format!("{name}.repro.json")),
        nth => PathBuf::from(format!("{name}-{nth}.repro.json")),
    });
    let is_free = |path: &PathBuf| !path.exists() || fs::read_to_string(path).is_ok_and(|old| old == text);
    names.take(10_000).find(is_free).unwrap_or_else(|| format!("{name}.repro.json").into())
}

/// Checks the output path before the search starts, which may take minutes.
fn writable(path: &Path) -> Result<(), String> {
    if path.is_dir() {
        return Err(format!("{} is a directory", path.shown()));
    }
    match path.parent() {
        Some(dir) if !dir.as_os_str().is_empty() && !dir.is_dir() => {
            Err(format!("{} cannot be written: there is no directory {}", path.shown(), dir.shown()))
        }
        _ => Ok(()),
    }
}

/// Shows the progress: a bar on a terminal, otherwise a line every ten seconds.
struct ShrinkProgress {
    bar: indicatif::ProgressBar,
    limits: Limits,
    lines: bool,
    last_interval: AtomicU64,
}

/// Time between two lines of progress.
const EVERY: Duration = Duration::from_secs(10);

impl ShrinkProgress {
    fn new(common: &Common, limits: Limits) -> ShrinkProgress {
        let total = match (limits.runs, limits.time) {
            (Some(runs), None) => runs,
            (_, time) => time.unwrap_or_default().as_secs(),
        };
        let shown = progress::shown(common);
        let bar = progress::bar(total, shown);
        ShrinkProgress {
            bar,
            limits,
            lines: !shown && !common.quiet && !common.no_progress,
            last_interval: AtomicU64::new(0),
        }
    }

    /// Shows the progress. Returns false to stop the search.
    fn update(&mut self, progress: Progress) -> bool {
        self.bar.set_message(progress.step);
        self.bar.set_position(if self.limits.time.is_some() {
            progress.elapsed.as_secs()
        } else {
            progress.runs
        });
        let nth = progress.elapsed.as_secs() / EVERY.as_secs();
        if self.lines && self.last_interval.swap(nth, Ordering::Relaxed) < nth {
            eprintln!(
                "  {}  {} runs, {} s",
                progress.step,
                grouped(progress.runs),
                progress.elapsed.as_secs()
            );
        }
        !interrupt::interrupted()
    }
}

/// The result for programs. `path` is the file of the repro, or `None` if it could not be written.
fn document(shrunk: &Shrunk, path: Option<&Path>) -> serde_json::Value {
    let figures = |scenario: &Scenario, strength: usize, seeds: usize| {
        json!({
            "faults": scenario.faults.len(),
            "controllers": scenario.topology.voter_count(),
            "brokers": scenario.topology.brokers,
            "clients": scenario.clients().len(),
            "length": Span(scenario.ends().1),
            "strength": strength,
            "seeds": seeds,
        })
    };
    json!({
        "bucket": shrunk.signature,
        "runs": shrunk.runs,
        "seconds": shrunk.took.as_secs_f64(),
        "cut_short": shrunk.cut_short,
        "system": if shrunk.rest == Rest::Keep { "keep" } else { "reduce" },
        "seeds": shrunk.tried_after,
        "before": figures(&shrunk.before, shrunk.strength_before, shrunk.tried_before),
        "after": figures(&shrunk.scenario, shrunk.strength_after, shrunk.tried_after),
        "repro": path,
    })
}

/// Text for people: what was removed, and how many seeds still fail.
fn human(shrunk: &Shrunk, path: Option<&Path>) -> String {
    let (before, after) = (&shrunk.before, &shrunk.scenario);
    let head = format!("shrink  {}", shrunk.signature);
    let cost = format!("{}, {:.1} s", counted(shrunk.runs as usize, "run"), shrunk.took.as_secs_f64());
    let mut out = format!("{head:<70}  {cost}\n");
    let change = |from: String, to: String| if from == to { to } else { format!("{from} → {to}") };
    let nodes = |it: &Scenario| format!("{}+{}", it.topology.voter_count(), it.topology.brokers);
    let length =
        |it: &Scenario| format!("{} s", seconds(Span(it.ends().1).nanos(), 1).trim_end_matches(".0"));
    let figures = [
        ("faults", change(before.faults.len().to_string(), after.faults.len().to_string())),
        ("controllers+brokers", change(nodes(before), nodes(after))),
        ("clients", change(before.clients().len().to_string(), after.clients().len().to_string())),
        ("length", change(length(before), length(after))),
    ];
    let figures = figures.map(|(what, change)| format!("{what}  {change}"));
    out.push_str(&format!("  {}\n", figures.join("     ")));
    let trigger = |it: &crate::scenario::file::Fault| match it.when.at {
        Some(_) if after.waits_for_stack() => format!("{} after readiness", trigger(it)),
        _ => trigger(it),
    };
    for fault in &after.faults {
        let was = before.faults.iter().find(|other| other.id == fault.id);
        let was = was.map(trigger).unwrap_or_default();
        // The fault as the report describes it. The report leaves out faults after the violation.
        let what = shrunk.faults.iter().find(|done| done.id == fault.id);
        let what = what.map_or(String::new(), |done| format!("   {}", done.what));
        let line = format!("  {:<12} {}{what}", fault.id, change(was, trigger(fault)));
        out.push_str(&format!("{}\n", shortened(&line, 100)));
    }
    let strength = |many: usize, of: usize| match of {
        0 => "not measured".into(),
        of => format!("{many} of {of} seeds"),
    };
    let before = strength(shrunk.strength_before, shrunk.tried_before);
    let after = strength(shrunk.strength_after, shrunk.tried_after);
    out.push_str(&format!("  failure rate {}\n", change(before, after)));
    if shrunk.rest == Rest::Keep {
        out.push_str("  kept         the cluster and the settings of its clients (--system reduce shrinks them, too)\n");
    }
    if shrunk.cut_short {
        out.push_str("  stopped early by a limit or ctrl-c; more --time may reduce it further\n");
    }
    let Some(path) = path else { return out };
    out.push_str(&format!("wrote {}\n", path.shown()));
    let next = NextSteps::of_repro(program(), path).after_violation_of(shrunk.signature.check());
    next.lines().iter().for_each(|line| out.push_str(&format!("{line}\n")));
    out
}
