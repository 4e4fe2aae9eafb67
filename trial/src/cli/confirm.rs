//! `trial confirm`: plays a run of the model on Apache Kafka, and compares the two.

use std::path::PathBuf;

use clap::Args;
use trial_sim::scenario::file::Kafka;

use super::{
    Common, Exit, Format, Output, input, interrupt,
    launch::{EngineName, Launch},
    limit, on_kafka, progress,
    run_options::RunOptions,
    rundir::UnfinishedRunDir,
    subject,
};
use crate::{
    confirm::{Answer, Played, Staged, Watched},
    report::{
        commands::{path, program},
        human,
    },
    scenario::{Scenario, values::Seed},
    shown::ShowPath,
};

/// Repeat a run of the model on Apache Kafka, and compare the results.
///
/// Exit codes: 0 if Kafka does this too, 1 if Kafka differs, 3 if the run was not reproduced.
#[derive(Args)]
pub struct Confirm {
    /// A run directory, a repro, a scenario, or a name from `trial list scenarios`. Default: the latest run.
    pub run: Option<PathBuf>,
    /// How often Kafka plays the run, each time with other delays and another order of threads.
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=1000))]
    seeds: u32,
    /// Stop as soon as Kafka agrees.
    #[arg(long)]
    first: bool,
    #[command(flatten)]
    pub options: RunOptions,
}

pub fn main(it: &Confirm, common: &Common, output: &mut Output) -> Exit {
    match confirm(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

fn confirm(it: &Confirm, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    if it.options.on.wants_model() {
        return Err(output.fail(Exit::Usage, "`trial confirm` always runs Kafka; use `trial run --on model`"));
    }
    let kafka = it.options.on.kafka.as_deref().unwrap_or(Kafka::MODELLED);
    let of_model = RunOptions { on: on_kafka::OnArgs::default(), ..it.options.clone() };
    let subject = subject::find(it.run.as_deref(), common, output)?;
    let input::SeededScenario { scenario, seed } = subject.seeded(&of_model, output)?;
    let is_told = common.format == Format::Human && !common.quiet;
    let mut staged = Staged::of(&scenario, seed.0, &on_kafka::anchored(kafka));
    let (mut version, mut runs) = (kafka.to_owned(), Vec::new());
    if let Ok(for_kafka) = &staged.scenario.clone() {
        version = on_kafka::prepare(for_kafka, output)?.unwrap_or(version);
        if is_told {
            output.say(&format!("{}\n", human::head(for_kafka, seed)));
            staged.left_out.iter().for_each(|it| output.say(&format!("  without {it}\n")));
        }
        let again = it.options.command(&format!("{} confirm {}", program(), path(&subject.path)), seed);
        for nth in 1..=it.seeds {
            let mut variant = for_kafka.clone();
            variant.kafka.iter_mut().for_each(|it| it.variant = Some(nth));
            let played = play(&mut staged, &variant, seed, &again, common, output)?;
            if is_told {
                output.say(&played.line(nth));
            }
            runs.push(played);
            if it.first && runs.iter().any(|it: &Played| it.answer == Answer::Agrees) {
                break;
            }
        }
    }
    let confirmation = staged.confirmation(&scenario.name, &version, runs);
    match common.format {
        Format::Human => output.say(&confirmation.text()),
        Format::Json => output.say(&(serde_json::to_string_pretty(&confirmation).unwrap_or_default() + "\n")),
        Format::Jsonl => output.say(&(serde_json::to_string(&confirmation).unwrap_or_default() + "\n")),
    }
    Ok(match confirmation.answer {
        Answer::Agrees => Exit::Ok,
        Answer::Parts => Exit::Failed,
        Answer::NotStaged => Exit::Inconclusive,
    })
}

/// Runs a scenario on Kafka, and saves the run.
fn play(
    staged: &mut Staged,
    scenario: &Scenario,
    seed: Seed,
    again: &str,
    common: &Common,
    output: &mut Output,
) -> Result<Played, Exit> {
    let mut failed = |why: String| output.fail(Exit::Usage, &why);
    interrupt::listen();
    let draft = UnfinishedRunDir::begin(&common.out, scenario, seed).map_err(&mut failed)?;
    let ((writer, trace), (watched, reader)) =
        (draft.trace::<super::trace_file::Zstd>(scenario, seed).map_err(&mut failed)?, Watched::new());
    let bar = progress::shown(common);
    let launch = Launch {
        scenario,
        seed,
        engine: EngineName::Direct,
        until: None,
        stop_at_first: false,
        without: Vec::new(),
        bar,
    };
    let readers = [writer, reader].into_iter().chain(draft.logs(scenario)).collect();
    let (mut summary, run) = launch.run_whole(readers, Some(draft.files()));
    let mut place = None;
    match draft.finish(
        scenario,
        &mut summary,
        again,
        |summary| trial_library::single_run::report(summary, scenario, again),
        Some(trace),
    ) {
        Ok(saved) => {
            limit::hold(common, &saved.place, output);
            place = Some(saved.place.shown().to_string());
        }
        Err(why) => output.note(&format!("the run is not saved: {why}\n")),
    }
    if interrupt::interrupted() {
        return Err(Exit::Interrupted);
    }
    Ok(Played { run: place, ..staged.compare(&run, &watched.facts(&run)) })
}
