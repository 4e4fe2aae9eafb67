//! `trial trace`: prints the recorded trace of a run, or writes a run in the format of another tool.

mod export;
mod folded;
mod recorded;

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};

use self::recorded::{RecordedTrace, TraceEntry, TraceLine};
use super::{
    Common, Exit, Format, Output,
    event_filter::{EventFilterArgs, KnownNames},
    input::SeededScenario,
    interrupt,
    launch::{EngineName, Launch},
    progress,
    run_options::RunOptions,
    rundir::{UnfinishedRunDir, Unreadable},
    subject,
    trace_file::Zstd,
    variables,
    verbose::{ChosenEvents, Verbose},
    world_line::WorldLine,
};
use crate::{
    live::recording,
    scenario::{self, Scenario, Source},
};

/// Work with the recorded traces of runs.
#[derive(Args)]
pub struct Trace {
    #[command(subcommand)]
    command: TraceCommand,
}

#[derive(Subcommand)]
enum TraceCommand {
    /// Print the events of a run. A recorded run is not run again, unless options change it.
    ///
    /// Prints what `trial run -v` prints; -vv adds frequent events. With --format jsonl, prints the lines of the trace
    /// itself, frequent events included. Programs' requests are folded: without a filter, only those that failed.
    Show(Show),
    /// Write a run in the format of another tool, with its messages.
    Export(export::Export),
}

/// The run and the events to print.
#[derive(Args)]
pub struct Show {
    /// A run directory, a repro, a scenario, or the recording of a real cluster. Default: the latest run.
    run: Option<PathBuf>,
    #[command(flatten)]
    filter: EventFilterArgs,
    #[command(flatten)]
    options: RunOptions,
}

pub fn main(it: &Trace, common: &Common, output: &mut Output) -> Exit {
    match &it.command {
        TraceCommand::Export(it) => export::main(it, common, output),
        TraceCommand::Show(it) => match show(it, common, output) {
            Ok(exit) | Err(exit) => exit,
        },
    }
}

fn failed(why: Unreadable, output: &mut Output) -> Exit {
    match why {
        Unreadable::Damaged(why) => output.fail(Exit::Usage, &why),
        Unreadable::OtherFormat(why) => output.fail(Exit::OtherFormat, &why),
    }
}

fn show(it: &Show, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let (what, options) = it.options.of_side(it.run.as_deref(), true, output)?;
    let path = what.clone().unwrap_or_else(|| common.out.join(subject::LATEST));
    let is_recording = path.is_dir() && recording::is_one(&path) && !path.join("result.json").exists();
    let dir = if is_recording && !options.changes_run() {
        path
    } else {
        let subject = subject::find(what.as_deref(), common, output)?;
        let Some(saved) = subject.saved.as_ref().filter(|_| !options.changes_run()) else {
            let seeded = subject.seeded(&options, output)?;
            variables::require(&seeded.scenario, output)?;
            let run = record(&seeded, common).map_err(|why| output.fail(Exit::Usage, &why))?;
            if interrupt::interrupted() {
                return Err(Exit::Interrupted);
            }
            return show_trace(it, run.path(), &seeded.scenario, common, output);
        };
        if saved.summary.trace.is_none() {
            let dir = crate::report::commands::path(&saved.dir);
            let why =
                format!("{dir} has no trace, because of --trace none: `trial replay {dir} -v` runs it again");
            return Err(output.fail(Exit::Usage, &why));
        }
        saved.dir.clone()
    };
    let scenario = scenario_of(&dir).map_err(|why| output.fail(Exit::Usage, &why))?;
    show_trace(it, &dir, &scenario, common, output)
}

/// Makes a run, and writes its trace to a temporary directory.
fn record(run: &SeededScenario, common: &Common) -> Result<UnfinishedRunDir, String> {
    interrupt::listen();
    let (scenario, seed) = (crate::search::planned(&run.scenario, run.seed.0), run.seed);
    let dir = UnfinishedRunDir::begin(&common.out, &scenario, seed)?;
    let (reader, outcome) = dir.trace::<Zstd>(&scenario, seed)?;
    let launch = Launch {
        scenario: &scenario,
        seed,
        engine: EngineName::Direct,
        until: None,
        stop_at_first: false,
        without: Vec::new(),
        bar: progress::shown(common),
    };
    launch.run(vec![reader])?;
    outcome.take().map_err(|error| format!("the trace cannot be written: {error}"))?;
    Ok(dir)
}

fn show_trace(
    it: &Show,
    dir: &Path,
    scenario: &Scenario,
    common: &Common,
    output: &mut Output,
) -> Result<Exit, Exit> {
    let declared = KnownNames::of(scenario);
    let mut names = declared.clone();
    if it.filter.has_names() && it.filter.filter(&declared).is_err() {
        // Programs and real clients use topics and groups that the scenario does not declare.
        for line in RecordedTrace::open(dir, scenario).map_err(|why| failed(why, output))? {
            if let TraceEntry::Event(_, event) = line.map_err(|why| failed(why, output))?.entry {
                names.learn(&event);
            }
        }
    }
    // Declared names come first: a program's group often has the name of the program.
    let filter = it.filter.filter_by(|name| declared.find(name).or_else(|_| names.find(name)));
    let filter = filter.map_err(|why| output.fail(Exit::Usage, &why))?;
    let mut trace = RecordedTrace::open(dir, scenario).map_err(|why| failed(why, output))?;
    let shown = match common.format {
        Format::Human => {
            let mut verbose = Verbose::new(Some(&scenario.topology), common.verbose > 1);
            if scenario.starts_commands() && common.verbose < 2 {
                let rows = RecordedTrace::open(dir, scenario).and_then(|it| folded::rows(it, &filter));
                verbose.rows = rows.map_err(|why| failed(why, output))?;
            }
            print(&mut trace, verbose.choosing(filter))
        }
        Format::Json | Format::Jsonl => {
            print_json(&mut trace, ChosenEvents::new(filter, true), common.format, output)
        }
    };
    shown.map_err(|why| failed(why, output))?;
    if trace.is_torn() {
        output.note("note: the recording is incomplete, because its process was killed\n");
    }
    Ok(Exit::Ok)
}

fn scenario_of(dir: &Path) -> Result<Scenario, String> {
    let source = Source::read(&dir.join("scenario.json"))?;
    scenario::load(&source.text, &[]).map_err(|problems| {
        let why = problems.first().map_or("it is no scenario", |problem| problem.title.as_str());
        format!("{} is damaged: {why}", source.path)
    })
}

fn print(trace: &mut RecordedTrace, mut verbose: Verbose) -> Result<(), Unreadable> {
    while let Some(line) = trace.next()
        && !verbose.is_closed()
    {
        let TraceLine { at, entry, .. } = line?;
        match entry {
            TraceEntry::Event(node, event) => verbose.event(at, node, &event, trace.names()),
            TraceEntry::World(text) => verbose.world_text(at, &text, trace.names()),
        }
    }
    Ok(())
}

/// Prints the chosen lines of the trace as they are, or as one JSON list.
fn print_json(
    trace: &mut RecordedTrace,
    mut chosen: ChosenEvents,
    format: Format,
    output: &mut Output,
) -> Result<(), Unreadable> {
    let (begin, between, end) =
        if format == Format::Json { ("[\n", ",\n", "\n]\n") } else { ("", "\n", "\n") };
    let mut before = begin;
    while let Some(line) = trace.next() {
        let TraceLine { text, at, entry } = line?;
        let wanted = match entry {
            TraceEntry::Event(node, event) => chosen.has_event(at, node, &event, trace.names()),
            TraceEntry::World(line) => chosen.has_world(at, &WorldLine::of(&line), trace.names()),
        };
        if wanted {
            output.say(&format!("{before}{text}"));
            before = between;
        }
    }
    match (before == begin, format) {
        (false, _) => output.say(end),
        (true, Format::Json) => output.say("[]\n"),
        (true, _) => {}
    }
    Ok(())
}
