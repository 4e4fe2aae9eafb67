//! `trial explain --record` and `--id`: follows one record or input through a run.

use serde_json::json;
use trial_sim::Options;

use super::{Explain, Form};
use crate::{
    cli::{
        Common, Exit, Format, Output, interrupt,
        reports::{self, Reported},
        subject::{self, Subject},
    },
    escape::{markdown, mermaid::SequenceDiagram},
    explain::{RecordEvent, RecordHistory},
    report::{
        Summary, commands,
        test_report::{self, TestCase, TestReport},
        words::seconds,
    },
};

pub fn follow(it: &Explain, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let subject = subject::find(it.what.as_deref(), common, output)?;
    let mut seeded = subject.seeded(&it.options, output)?;
    it.require.add_to(&mut seeded.scenario, output)?;
    let seeded = seeded.planned();
    let recorded = subject.saved.as_ref().map(|saved| &saved.summary).filter(|_| !it.changes_run());
    interrupt::listen();
    let options = Options {
        progress: Some(Box::new(|_| !interrupt::interrupted())),
        ..recorded.map(Summary::same_run).unwrap_or_default()
    };
    let (run, history) = match &it.record {
        Some(name) => RecordHistory::of_run(name.clone(), &seeded.scenario, seeded.seed.0, options),
        None => RecordHistory::of_id(
            it.id.as_deref().unwrap_or_default(),
            &seeded.scenario,
            seeded.seed.0,
            options,
        ),
    };
    if interrupt::interrupted() {
        return Err(Exit::Interrupted);
    }
    if recorded.is_some_and(|it| it.digest != run.digest.hex()) {
        output.note("note: this run differs from the recorded one; `trial replay` shows where\n");
    }
    let history = history.map_err(|why| output.fail(Exit::Usage, &why))?;
    let followed = FollowedRecord { history: &history, scenario: &seeded.scenario.name };
    match (common.format, it.form) {
        (Format::Human, Form::Human) => output.say(&text(it, &subject, &history)),
        (Format::Human, Form::Md) => output.say(&followed.markdown()),
        (Format::Human, Form::Mermaid) => output.say(&diagram(&history)),
        (format, _) => output.document(format, &json!({ "record": history })),
    }
    Ok(Exit::Ok.or(reports::write(common, &followed, output)))
}

/// The history, and the command that shows the program's code at the turning point, or at its last event before.
pub fn text(it: &Explain, subject: &Subject, history: &RecordHistory) -> String {
    // `replay` would repeat the unchanged run, whose events have other numbers.
    let Some(RecordEvent { event, node, .. }) =
        history.summary.last_call.as_ref().filter(|_| !it.changes_run())
    else {
        return history.show();
    };
    let (program, run, node) = (commands::program(), commands::path(&subject.path), commands::quoted(node));
    format!("{}STACK       {program} replay {run} --at '#{event}' --stacks {node}\n", history.show())
}

fn diagram(history: &RecordHistory) -> String {
    let mut nodes: Vec<String> = Vec::new();
    for it in &history.events {
        nodes.extend((!nodes.contains(&it.node)).then(|| it.node.clone()));
    }
    let mut diagram = SequenceDiagram::of(nodes.clone());
    for it in &history.events {
        let column = nodes.iter().position(|node| *node == it.node).unwrap_or_default();
        diagram.note(column, &format!("{}s {}", seconds(it.at, 3), it.what));
    }
    diagram.text(&history.summary.name)
}

/// A record's history, for `--report`.
struct FollowedRecord<'a> {
    history: &'a RecordHistory,
    scenario: &'a str,
}

impl FollowedRecord<'_> {
    fn tests(&self) -> TestReport {
        let case = TestCase { details: self.history.show(), ..TestCase::passed(&self.history.summary.name) };
        TestReport::of("trial explain", self.scenario, vec![case])
    }
}

impl Reported for FollowedRecord<'_> {
    fn junit(&self) -> String {
        test_report::junit(&self.tests())
    }

    fn github(&self) -> String {
        test_report::annotations(&self.tests())
    }

    fn markdown(&self) -> String {
        markdown::block(&self.history.show())
    }

    fn json(&self) -> Result<String, String> {
        Ok(format!("{:#}\n", json!({ "record": self.history })))
    }
}
