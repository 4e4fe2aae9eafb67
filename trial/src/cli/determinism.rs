//! `trial check-determinism`: checks that the same seed always gives the same trace.
//!
//! Each seed runs on a fresh thread, in a process that is busy with other runs, in a fresh process, and on the other
//! engine. If two traces differ, the first event that differs is printed.

use std::{
    ffi::OsString,
    io::{self, BufRead, BufReader, Write},
    path::PathBuf,
    process::{Command, Stdio},
    thread,
};

use clap::Args;
use serde_json::{Value, json};
use trial_sim::{
    nth_seed,
    run::{Engine, Options},
    trace::{JsonLines, Reader},
};

use super::{
    Common, Exit, Format, Output,
    compare::{self, FirstDifference, InMemoryTrace},
    input, interrupt,
    launch::EngineName,
    progress,
    reports::{self, Findings},
    run_options::RunOptions,
};
use crate::search::simulate;
use crate::{
    report::test_report::{Outcome, TestCase, TestReport},
    scenario::{
        Scenario,
        values::{CheckName, Seed},
    },
};

/// Run each seed several times in different ways, and show the first event that differs.
#[derive(Args)]
pub struct CheckDeterminism {
    /// Scenario files, or directories that contain them.
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    /// Number of seeds for each scenario.
    #[arg(long, default_value_t = 20, value_parser = input::count)]
    seeds: u64,
    /// Number of runs for each seed, in addition to one on the other engine.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(2..))]
    runs: u64,
    #[command(flatten)]
    pub options: RunOptions,
}

/// Print the digest of one run, or its events.
#[derive(Args)]
pub struct DigestOf {
    file: PathBuf,
    #[arg(long, value_enum, default_value_t = EngineName::Tasks)]
    engine: EngineName,
    #[arg(long, value_parser = input::check_name)]
    without_check: Vec<CheckName>,
    /// Print the events instead, one JSON document per line.
    #[arg(long)]
    lines: bool,
    #[command(flatten)]
    options: RunOptions,
}

/// One way to run a seed. The trace must not depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RunVariant {
    FreshThread,
    BusyProcess,
    FreshProcess,
    OtherEngine,
}

impl RunVariant {
    const fn name(self) -> &'static str {
        match self {
            RunVariant::FreshThread => "fresh thread",
            RunVariant::BusyProcess => "busy process",
            RunVariant::FreshProcess => "fresh process",
            RunVariant::OtherEngine => "other engine",
        }
    }
}

/// The variants for `runs` runs: the first three in turn, and finally the other engine.
fn variants(runs: u64) -> Vec<RunVariant> {
    let turn =
        [RunVariant::FreshThread, RunVariant::BusyProcess, RunVariant::FreshProcess].into_iter().cycle();
    let runs = usize::try_from(runs).unwrap_or(usize::MAX);
    turn.take(runs).chain([RunVariant::OtherEngine]).collect()
}

pub fn main(it: &CheckDeterminism, common: &Common, output: &mut Output) -> Exit {
    match check(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

fn check(it: &CheckDeterminism, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    interrupt::listen();
    let files = input::scenarios(&it.files).map_err(|why| output.fail(Exit::Usage, &why))?;
    let variants = variants(it.runs);
    let (mut worst, mut documents, mut cases) = (Exit::Ok, Vec::new(), Vec::new());
    for file in files {
        let mut scenario = input::load(&file, &it.options.set, output)?.scenario;
        it.options.apply(&mut scenario, output)?;
        let arguments = [vec![file.into_os_string()], it.options.arguments()].concat();
        let base = it.options.seed.map_or(Seed(1), |seed| seed.0);
        let bar = progress::bar(it.seeds, progress::shown(common));
        bar.set_message(scenario.name.clone());
        let mut difference = None;
        let mut done = 0;
        for index in 0..it.seeds {
            let seed = it
                .options
                .seed()
                .or(scenario.seed)
                .filter(|_| index == 0)
                .unwrap_or(Seed(nth_seed(base.0, index)));
            difference = one_seed(&arguments, &scenario, seed, &variants)
                .map_err(|why| output.fail(Exit::Internal, &why))?;
            if difference.is_some() || interrupt::interrupted() {
                break;
            }
            done += 1;
            bar.inc(1);
        }
        bar.finish_and_clear();
        let text = result_text(&scenario, done, &variants, difference.as_ref());
        let document = as_json(&scenario, done, &variants, difference.as_ref());
        match common.format {
            Format::Human => output.say(&text),
            Format::Jsonl => output.document(Format::Jsonl, &document),
            Format::Json => {}
        }
        documents.push(document);
        cases.push(tested(&scenario, difference.as_ref(), text));
        if difference.is_some() {
            worst = Exit::NotDeterministic;
        }
        if interrupt::interrupted() {
            worst = Exit::Interrupted;
            break;
        }
    }
    match (common.format, &documents[..]) {
        (Format::Json, [only]) => output.document(Format::Json, only),
        (Format::Json, all) => output.documents(Format::Json, all),
        _ => {}
    }
    let tests = TestReport::of("trial check-determinism", "determinism", cases);
    let found = Findings { tests, document: documents.into() };
    Ok(worst.or(reports::write_verdict(common, &found, output)))
}

/// A seed for which two runs have different traces.
struct Nondeterminism {
    seed: Seed,
    variants: (RunVariant, RunVariant),
    /// The first event that differs; `None` if the traces were equal when both runs were repeated to find it.
    difference: Option<FirstDifference>,
}

fn as_json(scenario: &Scenario, done: u64, variants: &[RunVariant], found: Option<&Nondeterminism>) -> Value {
    let found = found.map(|found| {
        json!({
            "seed": found.seed, "runs": [found.variants.0.name(), found.variants.1.name()],
            "event": found.difference.as_ref().map(|difference| difference.nth),
        })
    });
    json!({ "scenario": scenario.name, "seeds": done, "runs": variants.len(), "parts": found })
}

/// The scenario as a test case. `text` is what people read.
fn tested(scenario: &Scenario, found: Option<&Nondeterminism>, text: String) -> TestCase {
    let name = &scenario.name;
    match found {
        Some(found) => {
            let message = format!("seed {} does not always give the same trace", found.seed);
            TestCase { details: text, ..TestCase::of(name, Outcome::Failed, message) }
        }
        None if interrupt::interrupted() => TestCase::of(name, Outcome::Undecided, "interrupted"),
        None => TestCase::passed(name),
    }
}

fn result_text(
    scenario: &Scenario,
    done: u64,
    variants: &[RunVariant],
    found: Option<&Nondeterminism>,
) -> String {
    let Some(Nondeterminism { seed, variants: (first, second), difference }) = found else {
        let mut names: Vec<&str> = Vec::new();
        variants.iter().map(|variant| variant.name()).for_each(|name| {
            if !names.contains(&name) {
                names.push(name)
            }
        });
        let seeds = if done == 1 { "seed" } else { "seeds" };
        return format!(
            " ✓ {:<36} {done} {seeds} × {} ({})\n",
            scenario.name,
            variants.len(),
            names.join(", ")
        );
    };
    let head =
        format!(" ✗ {}  seed {seed}  {} differs from {}\n", scenario.name, second.name(), first.name());
    match difference {
        Some(difference) if scenario.starts_commands() => {
            let events = difference.show_with((first.name(), second.name()), false);
            format!("{head}{events}     likely cause: {}\n", crate::report::machine::likely_cause())
        }
        Some(difference) => head + &difference.show((first.name(), second.name())),
        None => {
            head + "     both runs were repeated, and the traces were equal: the difference does not occur every time\n"
        }
    }
}

fn one_seed(
    arguments: &[OsString],
    scenario: &Scenario,
    seed: Seed,
    variants: &[RunVariant],
) -> Result<Option<Nondeterminism>, String> {
    let mut first: Option<(RunVariant, String)> = None;
    for variant in variants {
        let digest = digest_of(arguments, scenario, seed, *variant)?;
        match &first {
            None => first = Some((*variant, digest)),
            Some((_, expected)) if *expected == digest => {}
            Some((before, _)) => {
                let difference = first_difference_of(arguments, scenario, seed, *before, *variant)?;
                return Ok(Some(Nondeterminism { seed, variants: (*before, *variant), difference }));
            }
        }
    }
    Ok(None)
}

/// Runs the seed in this process and returns the digest. `variant` must not be `FreshProcess`.
fn run_here(
    scenario: &Scenario,
    seed: Seed,
    variant: RunVariant,
    readers: Vec<Box<dyn Reader>>,
) -> Result<String, String> {
    let engine = match variant {
        RunVariant::OtherEngine => Engine::Direct,
        // The order in which the scheduler runs ready tasks must not matter either.
        RunVariant::BusyProcess => EngineName::Tasks.engine(Seed(!seed.0)),
        _ => EngineName::Tasks.engine(seed),
    };
    let run = |engine, seed: Seed, readers| {
        simulate(scenario, seed.0, Options { engine, readers, ..Options::default() })
    };
    if variant != RunVariant::BusyProcess {
        return Ok(run(engine, seed, readers).digest.hex());
    }
    // One run before and one at the same time: state that they leave in the process must not change the trace.
    run(Engine::Direct, Seed(seed.0.wrapping_add(1)), Vec::new());
    thread::scope(|scope| {
        let busy = scope.spawn(|| run(Engine::Direct, Seed(seed.0.wrapping_add(2)), Vec::new()).steps);
        let digest = run(engine, seed, readers).digest.hex();
        let _ = busy.join();
        Ok(digest)
    })
}

/// The command that runs the seed in a fresh process and prints the digest, or with `lines` the events.
fn fresh_process(arguments: &[OsString], seed: Seed, lines: bool) -> Result<Command, String> {
    let program =
        std::env::current_exe().map_err(|error| format!("the path of this program is unknown: {error}"))?;
    let mut command = Command::new(program);
    command
        .arg("digest")
        .args(arguments)
        .envs(trial_sim::scenario::variables::for_child_process())
        .arg("--seed")
        .arg(seed.to_string())
        .stdout(Stdio::piped())
        .stderr(Stdio::inherit());
    command.env_remove("RUST_LOG");
    if lines {
        command.arg("--lines");
    }
    Ok(command)
}

fn digest_of(
    arguments: &[OsString],
    scenario: &Scenario,
    seed: Seed,
    variant: RunVariant,
) -> Result<String, String> {
    if variant != RunVariant::FreshProcess {
        return run_here(scenario, seed, variant, Vec::new());
    }
    let failed = |error: io::Error| format!("cannot start another process: {error}");
    let output = fresh_process(arguments, seed, false)?.output().map_err(failed)?;
    if !output.status.success() {
        return Err(format!("another process failed: {}", output.status));
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_string())
}

/// Repeats two runs and returns the first event that differs between them.
fn first_difference_of(
    arguments: &[OsString],
    scenario: &Scenario,
    seed: Seed,
    first: RunVariant,
    second: RunVariant,
) -> Result<Option<FirstDifference>, String> {
    let failed = |error: io::Error| format!("cannot compare the runs: {error}");
    let kept = InMemoryTrace::default();
    run_here(scenario, seed, first, vec![kept.reader().map_err(failed)?])?;
    let lines = kept.lines().map_err(failed)?;
    if second != RunVariant::FreshProcess {
        let (reader, comparison) = compare::compare_with(lines);
        run_here(scenario, seed, second, vec![reader])?;
        return comparison.first_difference().map_err(failed);
    }
    let mut child = fresh_process(arguments, seed, true)?.spawn().map_err(failed)?;
    let events = child.stdout.take().ok_or("another process has no standard output")?;
    let difference = first_difference(lines, BufReader::new(events)).map_err(failed)?;
    // The process may still be writing events. They are no longer needed, so it is killed.
    let _ = child.kill();
    let _ = child.wait();
    Ok(difference)
}

fn first_difference(first: impl BufRead, second: impl BufRead) -> io::Result<Option<FirstDifference>> {
    let (mut first, mut second) = (first.lines(), second.lines());
    for nth in 0.. {
        match (first.next().transpose()?, second.next().transpose()?) {
            (None, None) => break,
            (one, other) if one == other => {}
            (first, second) => return Ok(Some(FirstDifference { nth, first, second })),
        }
    }
    Ok(None)
}

/// `trial digest`: prints the digest of one run, or its events.
pub fn digest(it: &DigestOf, output: &mut Output) -> Exit {
    let mut scenario = match input::load(&it.file, &it.options.set, output) {
        Ok(loaded) => loaded.scenario,
        Err(exit) => return exit,
    };
    if let Err(exit) = it.options.apply(&mut scenario, output) {
        return exit;
    }
    let seed = it.options.seed().or(scenario.seed).unwrap_or(Seed(1));
    let engine = it.engine.engine(seed);
    let readers: Vec<Box<dyn Reader>> =
        if it.lines { vec![Box::new(JsonLines::new(io::BufWriter::new(io::stdout())))] } else { Vec::new() };
    let without = it.without_check.iter().map(|check| check.0).collect();
    let run = simulate(&scenario, seed.0, Options { engine, readers, without, ..Options::default() });
    if !it.lines {
        output.say(&format!("{}\n", run.digest.hex()));
    }
    // Buffered output must be written before the process ends.
    if io::stdout().flush().is_err() {
        return Exit::Usage;
    }
    Exit::Ok
}
