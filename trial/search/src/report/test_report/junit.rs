//! JUnit XML. There is no standard. Jenkins' xUnit plugin has the strictest reader: it refuses files with other
//! attributes than its own, and without some of them.

use std::fmt::Write as _;

use super::{Outcome, TestCase, TestReport, TestSuite};
use crate::{escape::xml::text, report::words::seconds};

/// The document.
pub fn junit(report: &TestReport) -> String {
    let all: Vec<&TestCase> = report.cases().collect();
    let mut out = String::from("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
    let _ = writeln!(
        out,
        "<testsuites name=\"{}\" tests=\"{}\" failures=\"{}\" errors=\"{}\" time=\"{}\">",
        text(&report.name),
        all.len(),
        count(&all, Outcome::Failed),
        count(&all, Outcome::Undecided),
        time(report.took_ms),
    );
    report.suites.iter().for_each(|it| suite(it, &mut out));
    out + "</testsuites>\n"
}

fn suite(suite: &TestSuite, out: &mut String) {
    let cases: Vec<&TestCase> = suite.cases.iter().collect();
    let _ = writeln!(
        out,
        "  <testsuite name=\"{}\" tests=\"{}\" failures=\"{}\" errors=\"{}\" skipped=\"{}\" time=\"{}\">",
        text(&suite.name),
        cases.len(),
        count(&cases, Outcome::Failed),
        count(&cases, Outcome::Undecided),
        count(&cases, Outcome::Skipped),
        time(suite.took_ms),
    );
    if !suite.properties.is_empty() {
        out.push_str("    <properties>\n");
        for (name, value) in &suite.properties {
            let _ = writeln!(out, "      <property name=\"{name}\" value=\"{}\"/>", text(value));
        }
        out.push_str("    </properties>\n");
    }
    cases.iter().for_each(|it| case(it, &suite.name, out));
    if !suite.output.is_empty() {
        let _ = writeln!(out, "    <system-out>{}</system-out>", text(&suite.output));
    }
    out.push_str("  </testsuite>\n");
}

fn case(case: &TestCase, suite: &str, out: &mut String) {
    let TestCase { name, outcome, message, kind, details, .. } = case;
    let _ = write!(out, "    <testcase name=\"{}\" classname=\"{}\"", text(name), text(suite));
    let element = match outcome {
        Outcome::Passed if message.is_empty() && details.is_empty() => {
            out.push_str("/>\n");
            return;
        }
        Outcome::Passed => {
            let told = [message.as_str(), details].into_iter().filter(|part| !part.is_empty());
            let told = text(&told.collect::<Vec<_>>().join("\n"));
            let _ = writeln!(out, ">\n      <system-out>{told}</system-out>\n    </testcase>");
            return;
        }
        Outcome::Failed => "failure",
        Outcome::Undecided => "error",
        Outcome::Skipped => "skipped",
    };
    let kind = if kind.is_empty() { String::new() } else { format!(" type=\"{}\"", text(kind)) };
    let _ = write!(out, ">\n      <{element} message=\"{}\"{kind}", text(message));
    let _ = match details.is_empty() {
        true => writeln!(out, "/>\n    </testcase>"),
        false => writeln!(out, ">{}</{element}>\n    </testcase>", text(details)),
    };
}

fn count(cases: &[&TestCase], outcome: Outcome) -> usize {
    cases.iter().filter(|case| case.outcome == outcome).count()
}

/// Milliseconds as seconds.
fn time(millis: u64) -> String {
    seconds(millis.saturating_mul(1_000_000), 3)
}
