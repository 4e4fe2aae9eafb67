//! `trial check`: validates scenario files, and checks recordings of real clusters.

use std::path::PathBuf;

use clap::Args;
use serde_json::{Value, json};

use trial_sim::scenario::file::{Program, Verify};

use super::{
    Common, Exit, Format, Output, input, named, recorded,
    reports::{self, Findings},
    run_options::RunOptions,
};
use crate::starter::shell_line::{continued, shell_line};
use crate::{
    live::recording,
    report::{
        repository::path_in_repository,
        test_report::{Note, Outcome, TestCase, TestReport},
        words::counted,
    },
    scenario::{
        Scenario, Source,
        diagnostic::{self, Problem},
    },
    shown::ShowPath,
};

/// Validate scenario files without running them, or check recordings of real clusters.
///
/// `trial serve --record DIR` writes recordings. Only the checks that need no internal state of the nodes apply to
/// them. With -v the state changes of a recording are printed, with -vv every event.
#[derive(Args)]
pub struct Check {
    /// Scenarios (files, names from `trial list scenarios`, or directories), or directories of recordings.
    #[arg(required = true)]
    pub files: Vec<PathBuf>,
    #[command(flatten)]
    pub options: RunOptions,
}

/// After this many problems, only their number is printed for each further file.
const SHOWN: usize = 200;

/// What was found in all files and recordings.
#[derive(Default)]
pub struct Checked {
    /// A document for each.
    pub documents: Vec<Value>,
    /// A test case for each file, and for each check of a recording.
    pub cases: Vec<TestCase>,
}

pub fn main(it: &Check, common: &Common, output: &mut Output) -> Exit {
    let (recordings, files): (Vec<PathBuf>, Vec<PathBuf>) =
        it.files.iter().cloned().partition(|path| recording::is_one(path));
    if !recordings.is_empty() && it.options.changes_run() {
        return output.fail(Exit::Usage, "options cannot change the recording of a real cluster");
    }
    let (mut worst, mut checked) = (Exit::Ok, Checked::default());
    for dir in &recordings {
        let exit = recorded::judge(dir, common, &mut checked, output);
        worst = if worst == Exit::Ok { exit } else { worst };
    }
    if !files.is_empty() {
        match check_files(&it.options, &files, worst, common, &mut checked, output) {
            Ok(exit) => worst = exit,
            Err(exit) => return exit,
        }
    }
    match (common.format, &checked.documents[..]) {
        (Format::Human, _) => {}
        (format, [only]) if files.is_empty() => output.document(format, only),
        (format, documents) => output.documents(format, documents),
    }
    let tests = TestReport::of("trial check", "trial check", checked.cases);
    let found = Findings { tests, document: checked.documents.into() };
    worst.or(reports::write_verdict(common, &found, output))
}

/// Checks scenario files. Returns the exit code, which is `worst` or another one.
fn check_files(
    options: &RunOptions,
    files: &[PathBuf],
    mut worst: Exit,
    common: &Common,
    checked: &mut Checked,
    output: &mut Output,
) -> Result<Exit, Exit> {
    if let Some(why) = files.iter().find_map(|dir| recording::repacking(dir)) {
        return Err(output.fail(Exit::Usage, &why));
    }
    for dir in files.iter().filter(|dir| recording::has_no_trace(dir)) {
        output.note(&format!("{} has no trace, so only its scenario is checked\n", dir.shown()));
    }
    let files = input::scenarios(files).map_err(|why| output.fail(Exit::Usage, &why))?;
    let mut shown = 0;
    for file in files {
        let source = match named::read(&file) {
            Ok(source) => source,
            Err(why) => {
                checked.cases.push(TestCase::of(file.shown().to_string(), Outcome::Failed, &why));
                worst = output.fail(Exit::Usage, &why);
                continue;
            }
        };
        match super::samples::load(&source, &options.set) {
            Ok((mut scenario, inputs)) => {
                let changed = options.configure(&mut scenario, output);
                if let Err(exit) = changed.and_then(|()| options.on.choose(&mut scenario, output)) {
                    checked.documents.push(json!({ "file": source.path, "ok": false, "problems": [] }));
                    checked.cases.push(TestCase::of(&source.path, Outcome::Failed, "the options do not fit"));
                    worst = exit;
                    continue;
                }
                if common.format == Format::Human && !common.quiet {
                    output.say(&(valid(&scenario) + &inputs));
                    output.note(&input::notes(&source, &options.set, &scenario));
                }
                checked.documents.push(json!({ "file": source.path, "name": scenario.name, "ok": true }));
                checked.cases.push(TestCase::passed(&source.path));
            }
            Err(problems) => {
                if worst != Exit::Usage {
                    let other = problems.iter().all(|problem| problem.other_version);
                    worst = if other { Exit::OtherFormat } else { Exit::Usage };
                }
                if common.format == Format::Human && shown < SHOWN {
                    output.note(&diagnostic::render(&source.path, &source.text, &problems, true));
                } else if common.format == Format::Human {
                    output.note(&format!("{}: {}\n", source.path, counted(problems.len(), "problem")));
                }
                shown += problems.len();
                checked.cases.push(invalid(&source, &problems));
                let problems = diagnostic::as_json(&problems, &source.text);
                checked.documents.push(json!({ "file": source.path, "ok": false, "problems": problems }));
            }
        }
    }
    Ok(worst)
}

/// The line about a valid scenario.
fn valid(scenario: &Scenario) -> String {
    let checks = match scenario.properties.len() {
        0 => "all checks".into(),
        1 => "1 entry in `properties`".into(),
        many => format!("{many} entries in `properties`"),
    };
    let verify = scenario.verify.as_ref().map(Verify::program);
    let command = |it: &Program| {
        let variables = it.env.iter().map(|(name, value)| format!("{name}={value}"));
        let variables = it.pass_env.iter().map(|name| format!("{name}=${name}")).chain(variables);
        let line = continued(&shell_line(&Vec::from_iter(variables.chain(it.words().cloned()))), 8);
        let image = it.image.iter().map(|image| match (&it.entrypoint, &it.run[..]) {
            (None, []) => format!("(the command of the image {image})"),
            (None, _) => format!("(by the entry point of the image {image})"),
            _ => format!("(in the image {image})"),
        });
        let volumes = (!it.volumes.is_empty()).then(|| format!("(volumes: {})", it.volumes.join(", ")));
        let file = it.env_file.as_ref().map(|file| format!("(variables of {file})"));
        let further =
            image.chain(volumes).chain(file).map(|it| trial_model::printable::printable(&it).into_owned());
        let parts = Vec::from_iter(Some(line).filter(|it| !it.is_empty()).into_iter().chain(further));
        format!("      {} runs: {}\n", it.name, parts.join(" "))
    };
    let probe = |it: &Program| {
        let run = it.ready.as_ref()?.run.clone()?;
        Some(Program {
            name: format!("the probe of {}", it.name),
            run,
            env: [].into(),
            pass_env: Vec::new(),
            entrypoint: Some(Vec::new()),
            volumes: Vec::new(),
            ..it.clone()
        })
    };
    let probes: Vec<Program> = scenario.programs().filter_map(probe).collect();
    let preparation = |it: &Program| Program {
        name: format!("`prepare` of {}", it.name),
        run: it.prepare.clone(),
        env: [].into(),
        pass_env: Vec::new(),
        env_file: None,
        entrypoint: None,
        volumes: Vec::new(),
        ..it.clone()
    };
    let preparations: Vec<Program> =
        scenario.programs().filter(|it| !it.prepare.is_empty()).map(preparation).collect();
    let reader = |it: &trial_sim::scenario::arrival::Arrives| {
        let own = Program { name: "arrives".into(), run: it.command()?, ..verify.clone()? };
        let Some(on) = &it.on else { return Some(own) };
        it.run.as_ref()?;
        Some(Program { name: format!("arrives on {on}"), env: [].into(), pass_env: Vec::new(), ..own })
    };
    let judges: Vec<Program> = scenario
        .arrives()
        .iter()
        .flat_map(|it| it.endings())
        .filter_map(|it| reader(&it))
        .chain(verify.clone().filter(|it| !it.run.is_empty()))
        .collect();
    let commands: String =
        scenario.programs().chain(&preparations).chain(&probes).chain(&judges).map(command).collect();
    format!("ok    {:<40} {}, {checks}\n{commands}", scenario.name, counted(scenario.faults.len(), "fault"))
}

/// The test case of an invalid scenario, with a note at the line of each mistake.
fn invalid(source: &Source, problems: &[Problem]) -> TestCase {
    let file = source.file.as_deref().and_then(path_in_repository);
    let note = |problem: &Problem| {
        let more = problem.help.as_ref().map_or(String::new(), |help| format!(": {help}"));
        let before = source.text.get(..problem.at.start).unwrap_or(&source.text);
        let line = before.matches('\n').count() + 1;
        Some(Note { file: file.clone()?, line, text: format!("{}{more}", problem.title) })
    };
    let first = problems.first().map_or("", |problem| &problem.title);
    let more = match problems.len() {
        0 | 1 => String::new(),
        many => format!(", and {} more", counted(many - 1, "problem")),
    };
    TestCase {
        details: diagnostic::render(&source.path, &source.text, problems, false),
        notes: problems.iter().take(diagnostic::SHOWN).filter_map(note).collect(),
        ..TestCase::of(&source.path, Outcome::Failed, format!("{first}{more}"))
    }
}
