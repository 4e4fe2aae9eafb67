//! `trial story`: tells a run in plain sentences.

use std::path::PathBuf;

use clap::Args;

use serde_json::json;

use super::{
    Common, Exit, Format, Output,
    launch::{EngineName, Launch},
    progress,
    reports::{self, Findings},
    run_options::RunOptions,
    subject,
};
use crate::{
    report::{
        human,
        test_report::{TestCase, TestReport},
    },
    story::{self, Ending, Story},
};

/// Tell a run in plain sentences: the moments that matter, from the first fault on.
#[derive(Args)]
pub struct TellStory {
    /// A run directory, a repro, a scenario, or the directory of a bucket. Default: the latest run.
    pub what: Option<PathBuf>,
    /// Tell at most this many moments.
    #[arg(long, value_name = "N", default_value_t = story::LINES)]
    lines: usize,
    #[command(flatten)]
    pub options: RunOptions,
}

pub fn main(it: &TellStory, common: &Common, output: &mut Output) -> Exit {
    match tell(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

fn tell(it: &TellStory, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let subject = subject::find(it.what.as_deref(), common, output)?;
    let seeded = subject.seeded(&it.options, output)?;
    let (story, reader) = Story::new(&seeded.scenario);
    let launch = Launch {
        scenario: &seeded.scenario,
        seed: seeded.seed,
        engine: EngineName::Direct,
        until: subject.ended_early_at(),
        stop_at_first: false,
        without: Vec::new(),
        bar: progress::shown(common),
    };
    let summary = launch.run(vec![Box::new(reader)]).map_err(|why| output.fail(Exit::Usage, &why))?;
    let (scenario, ending) = (&seeded.scenario, Ending::from(&summary));
    let told = story.text(scenario, &ending, it.lines);
    let mut document = story.document(scenario, &ending, it.lines);
    document["seed"] = json!(seeded.seed);
    match common.format {
        Format::Human => output.say(&format!("{}\n\n{told}", human::head(scenario, seeded.seed))),
        format => output.document(format, &document),
    }
    let case = TestCase { details: told, ..TestCase::passed("story") };
    let tests = TestReport::of("trial story", &scenario.name, vec![case]);
    Ok(Exit::Ok.or(reports::write(common, &Findings { tests, document }, output)))
}
