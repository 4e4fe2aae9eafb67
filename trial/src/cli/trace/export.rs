//! `trial trace export`: writes a run in the format of another tool.

use std::{
    fs::File,
    io::{BufWriter, Write},
    path::{Path, PathBuf},
};

use clap::{Args, ValueEnum};
use serde_json::json;
use trial_model::time::Instant;

use crate::{
    cli::{Common, Exit, Format, Output, event_filter::KnownNames, run_options::RunOptions, subject},
    escape::csv::BYTE_ORDER_MARK,
    explain::recorded,
    export::{ExportFormat, Exported, ExportedRun, Window, export},
    report::words::{counted, grouped},
    scenario::values::Span,
    shown::ShowPath,
};

/// The run, the format and the part to write.
#[derive(Args)]
pub struct Export {
    /// A run directory, a repro or a scenario. Default: the latest run.
    run: Option<PathBuf>,
    /// The format.
    #[arg(long = "as", value_enum, value_name = "FORMAT")]
    form: FormatName,
    /// The file to write; `-` is standard output.
    #[arg(short, long, value_name = "FILE")]
    output: PathBuf,
    /// Only what happened at these nodes.
    #[arg(long, value_name = "NODE")]
    only: Vec<String>,
    /// Only what happened from this time on.
    #[arg(long, value_name = "T")]
    from: Option<Span>,
    /// Only what happened up to this time.
    #[arg(long, value_name = "T")]
    to: Option<Span>,
    #[command(flatten)]
    options: RunOptions,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum FormatName {
    /// A timeline with messages and counters: open it at ui.perfetto.dev.
    Perfetto,
    /// A table of events, for spreadsheets.
    Csv,
    /// A sequence diagram, which GitHub draws. For a short time and few nodes.
    Mermaid,
    /// Events with vector clocks, for ShiViz.
    Shiviz,
}

pub fn main(it: &Export, common: &Common, output: &mut Output) -> Exit {
    match run(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

fn run(it: &Export, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let (what, options) = it.options.of_side(it.run.as_deref(), true, output)?;
    let subject = subject::find(what.as_deref(), common, output)?;
    let seeded = subject.seeded(&options, output)?;
    if let (Some(from), Some(to)) = (it.from, it.to)
        && from > to
    {
        return Err(output.fail(Exit::Usage, &format!("--from {from} is after --to {to}")));
    }
    // Messages are not in the recorded trace, so the run is repeated.
    let until = it.to.or(subject.ended_early_at()).map(|to| Instant(to.nanos()));
    let (run, record) = recorded(&seeded.scenario, seeded.seed.0, until);
    let known = KnownNames::of(&seeded.scenario);
    let mut nodes = Vec::new();
    for name in &it.only {
        let named = known.nodes(name).map_err(|why| output.fail(Exit::Usage, &format!("--only: {why}")))?;
        nodes.extend(named.iter());
    }
    let from = it.from.map_or(Instant::ZERO, |from| Instant(from.nanos()));
    let window = Window { time: from..=until.unwrap_or(Instant(u64::MAX)), nodes };
    let exported = ExportedRun { record: &record, names: &run.names, faults: &run.faults };
    let format = match it.form {
        FormatName::Perfetto => ExportFormat::Perfetto,
        FormatName::Csv => ExportFormat::Csv,
        FormatName::Mermaid => ExportFormat::Mermaid,
        FormatName::Shiviz => ExportFormat::Shiviz,
    };
    let written = write(&exported, &window, format, &it.output);
    let written = written.map_err(|error| {
        output.fail(Exit::Usage, &format!("{} cannot be written: {error}", it.output.shown()))
    })?;
    // Standard output may have the export itself.
    if common.format == Format::Human || it.output == Path::new("-") {
        output.note(&summary(written, &it.output));
    } else {
        let Exported { events, messages, left_out } = written;
        let document =
            json!({ "file": it.output, "events": events, "messages": messages, "left_out": left_out });
        output.document(common.format, &document);
    }
    Ok(Exit::Ok)
}

fn write(
    run: &ExportedRun<'_>,
    window: &Window,
    format: ExportFormat,
    to: &Path,
) -> std::io::Result<Exported> {
    if to == Path::new("-") {
        return export(run, window, format, &mut std::io::stdout().lock());
    }
    let mut file = BufWriter::new(File::create(to)?);
    if format == ExportFormat::Csv {
        file.write_all(BYTE_ORDER_MARK.as_bytes())?;
    }
    let exported = export(run, window, format, &mut file)?;
    file.flush()?;
    Ok(exported)
}

fn summary(written: Exported, to: &Path) -> String {
    let Exported { events, messages, left_out } = written;
    let events = format!("{} events", grouped(events as u64));
    let left_out = match left_out {
        0 => String::new(),
        more => format!("; {} left out: choose a shorter time with --from and --to", counted(more, "line")),
    };
    format!("{events} and {} messages → {}{left_out}\n", grouped(messages as u64), to.shown())
}
