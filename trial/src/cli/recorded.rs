//! `trial check DIR`: checks the recording of a real cluster and prints the result.

use std::path::Path;

use serde_json::json;
use trial_sim::trace::Reader;

use super::{Common, Exit, Format, Output, check::Checked, output::coloured, rundir::date, verbose::Verbose};
use crate::{
    live::recording::{RecordingResult, Unreadable, judge as judged},
    report::{
        test_report::{Outcome, TestCase},
        words::counted,
    },
    scenario::{self, Scenario, Source},
    shown::ShowPath,
};

/// Checks a recording and prints the result; with `-v` also its events.
pub fn judge(dir: &Path, common: &Common, checked: &mut Checked, output: &mut Output) -> Exit {
    let mut readers: Vec<Box<dyn Reader>> = Vec::new();
    if common.verbose > 0 && common.format == Format::Human {
        readers.push(Box::new(Verbose::new(topology(dir).as_ref(), common.verbose > 1)));
    }
    let (scenario, judged) = match judged(dir, &mut readers) {
        Ok(judged) => judged,
        Err(Unreadable::Damaged(why)) => return output.fail(Exit::Usage, &why),
        Err(Unreadable::OtherFormat(why)) => return output.fail(Exit::OtherFormat, &why),
    };
    if common.format == Format::Human {
        output.say(&result_text(&scenario, &judged, common.quiet));
    }
    checked.documents.push(as_json(dir, &scenario, &judged));
    checked.cases.extend(judged.violations.iter().map(|it| {
        let details = it.lines.iter().map(|(label, line)| format!("{label} {line}\n")).collect();
        let name = format!("{}: {}", dir.shown(), it.check);
        TestCase { details, ..TestCase::of(name, Outcome::Failed, &it.headline) }
    }));
    if judged.violations.is_empty() {
        checked.cases.push(TestCase::passed(dir.shown().to_string()));
    }
    if judged.violations.is_empty() { Exit::Ok } else { Exit::Failed }
}

/// The recorded cluster, if its scenario can be read.
fn topology(dir: &Path) -> Option<scenario::file::Topology> {
    let source = Source::read(&dir.join("scenario.json")).ok()?;
    Some(scenario::load(&source.text, &[]).ok()?.topology)
}

fn result_text(scenario: &Scenario, judged: &RecordingResult, quiet: bool) -> String {
    let mut out = String::new();
    if !quiet {
        let events = counted(usize::try_from(judged.events).unwrap_or(usize::MAX), "event");
        let seconds = judged.lasted.0 as f64 / 1e9;
        out.push_str(&format!(
            "{}   recorded at {} for {seconds:.1} s   {events}\n",
            scenario.name,
            clock(judged.began)
        ));
        for (what, why) in not_judged(judged) {
            out.push_str(&format!("  not checked   {what}: {why}\n"));
        }
    }
    for violation in &judged.violations {
        out.push_str(&coloured(&format!("FAIL  {}: {}\n", violation.check, violation.headline)));
        let after = violation.at.0 as f64 / 1e9;
        out.push_str(&format!(
            "      at {}, {after:.3} s after the start\n",
            clock(judged.began + violation.at.0 / 1_000_000)
        ));
        for (label, line) in &violation.lines {
            out.push_str(&format!("      {label} {line}\n"));
        }
    }
    if judged.violations.is_empty() {
        out.push_str(&coloured(&format!("PASS  {} without a violation\n", counted(judged.checks, "check"))));
    }
    out
}

/// What could not be checked, and the reason.
fn not_judged(judged: &RecordingResult) -> Vec<(String, &'static str)> {
    let mut lines = Vec::new();
    if !judged.blind.is_empty() {
        lines.push((
            judged.blind.join(", "),
            "these checks need the internal state of nodes, which a recording does not contain",
        ));
    }
    if !judged.rested {
        lines.push((
            "whether the cluster recovers".into(),
            "the recording does not end with a long enough time without faults",
        ));
    }
    if !judged.clients {
        lines.push((
            "the responses that clients received".into(),
            "only the scenario's own clients record them (`trial serve --workload`)",
        ));
    }
    if judged.torn {
        lines.push(("the last events".into(), "the recording is incomplete, because its process was killed"));
    }
    lines
}

/// `2026-11-20 10:15:02.125`, in UTC.
fn clock(millis: u64) -> String {
    let (second, milli) = (millis / 1_000, millis % 1_000);
    let (year, month, day) = date(second / 86_400);
    let (hour, minute, second) = (second / 3_600 % 24, second / 60 % 60, second % 60);
    format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}.{milli:03}")
}

fn as_json(dir: &Path, scenario: &Scenario, judged: &RecordingResult) -> serde_json::Value {
    let violations = judged.violations.iter().map(|it| {
        let lines: Vec<_> = it.lines.iter().map(|(label, line)| format!("{label} {line}")).collect();
        json!({ "check": it.check, "at": it.at.0, "headline": it.headline, "lines": lines })
    });
    json!({
        "dir": dir.to_string_lossy(),
        "scenario": scenario.name,
        "began": judged.began,
        "lasted": judged.lasted.0,
        "events": judged.events,
        "checks": judged.checks,
        "violations": violations.collect::<Vec<_>>(),
        "not_judged": not_judged(judged).into_iter().map(|(what, why)| format!("{what}: {why}")).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn times_are_printed_in_utc() {
        assert_eq!(super::clock(1_795_169_702_125), "2026-11-20 10:15:02.125");
    }
}
