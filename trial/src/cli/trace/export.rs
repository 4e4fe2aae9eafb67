//! `trial trace export`: writes a run in the format of another tool.

use std::{
    fs::File,
    io::{BufWriter, Write},
    path::{Path, PathBuf},
};

use clap::{Args, ValueEnum};
use serde_json::json;
use trial_model::time::Instant;
use trial_sim::{Options, simulate, trace::capture::Capture};

use crate::{
    cli::{Common, Exit, Format, Output, event_filter::KnownNames, run_options::RunOptions, subject},
    escape::csv::BYTE_ORDER_MARK,
    explain::recorded,
    export::{ExportFormat, Exported, ExportedRun, Window, export, write_pcap},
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
    /// The bytes between programs and brokers, for Wireshark. In plain text, without credentials.
    Pcap,
}

pub fn main(it: &Export, common: &Common, output: &mut Output) -> Exit {
    match run(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

fn run(it: &Export, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let (what, options) = it.options.of_side(it.run.as_deref(), true, output)?;
    let subject = subject::find(what.as_deref(), common, output)?;
    let seeded = subject.seeded(&options, output)?.planned();
    if let (Some(from), Some(to)) = (it.from, it.to)
        && from > to
    {
        return Err(output.fail(Exit::Usage, &format!("--from {from} is after --to {to}")));
    }
    // Messages are not in the recorded trace, so the run is repeated.
    let until = it.to.or(subject.ended_early_at()).map(|to| Instant(to.nanos()));
    let known = KnownNames::of(&seeded.scenario);
    let mut nodes = Vec::new();
    for name in &it.only {
        let named = known.nodes(name).map_err(|why| output.fail(Exit::Usage, &format!("--only: {why}")))?;
        nodes.extend(named.iter());
    }
    let from = it.from.map_or(Instant::ZERO, |from| Instant(from.nanos()));
    let window = Window { time: from..=until.unwrap_or(Instant(u64::MAX)), nodes };
    let (scenario, seed) = (&seeded.scenario, seeded.seed.0);
    let of_events = |format| {
        let (run, record) = recorded(scenario, seed, until);
        let run = ExportedRun { record: &record, names: &run.names, faults: &run.faults };
        write(it, &|out| export(&run, &window, format, out))
    };
    let written = match it.form {
        FormatName::Perfetto => of_events(ExportFormat::Perfetto),
        FormatName::Csv => of_events(ExportFormat::Csv),
        FormatName::Mermaid => of_events(ExportFormat::Mermaid),
        FormatName::Shiviz => of_events(ExportFormat::Shiviz),
        FormatName::Pcap if !scenario.starts_commands() => {
            let why = "--as pcap writes the connections of programs, and this scenario has no program: try --as perfetto";
            return Err(output.fail(Exit::Usage, why));
        }
        FormatName::Pcap => {
            let capture = Capture::default();
            let run = simulate(
                scenario,
                seed,
                Options { until, readers: vec![Box::new(capture.clone())], ..Options::default() },
            );
            if let Some(it) = run.violations.iter().find(|it| it.check == "programs_can_run") {
                output.note(&format!("note: the run ended early: {}\n", it.headline));
            }
            write(it, &|out| write_pcap(&capture.take(), &window, out))
        }
    };
    let written = written.map_err(|error| {
        output.fail(Exit::Usage, &format!("{} cannot be written: {error}", it.output.shown()))
    })?;
    // Standard output may have the export itself.
    if common.format == Format::Human || it.output == Path::new("-") {
        output.note(&summary(written, it));
    } else {
        let Exported { events, messages, left_out } = written;
        let document =
            json!({ "file": it.output, "events": events, "messages": messages, "left_out": left_out });
        output.document(common.format, &document);
    }
    Ok(Exit::Ok)
}

fn write(
    it: &Export,
    export: &dyn Fn(&mut dyn Write) -> std::io::Result<Exported>,
) -> std::io::Result<Exported> {
    let to = &it.output;
    if to == Path::new("-") {
        return export(&mut std::io::stdout().lock());
    }
    let mut file = BufWriter::new(File::create(to)?);
    if it.form == FormatName::Csv {
        file.write_all(BYTE_ORDER_MARK.as_bytes())?;
    }
    let exported = export(&mut file)?;
    file.flush()?;
    Ok(exported)
}

fn summary(written: Exported, it: &Export) -> String {
    let Exported { events, messages, left_out } = written;
    let events = if it.form == FormatName::Pcap {
        String::new()
    } else {
        format!("{} events and ", grouped(events as u64))
    };
    let left_out = match left_out {
        0 => String::new(),
        more => format!("; {} left out: choose a shorter time with --from and --to", counted(more, "line")),
    };
    format!("{events}{} messages → {}{left_out}\n", grouped(messages as u64), it.output.shown())
}
