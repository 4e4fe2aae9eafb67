//! Markdown for the summary of a job, or for an issue.

use super::{Outcome, TestCase, TestReport};
use crate::escape::markdown::{block, folded, sentence};

/// How many test cases have passed, and a line for each of the others. Their details are folded.
pub fn markdown(report: &TestReport) -> String {
    let all = report.cases().count();
    let passed = report.cases().filter(|case| case.outcome == Outcome::Passed).count();
    let mark = if report.is_good() { "✅" } else { "❌" };
    let mut out = format!("### {mark} {}: {passed} of {all} passed\n\n", sentence(&report.name));
    let told = |case: &&TestCase| case.outcome != Outcome::Passed || !case.message.is_empty();
    for case in report.cases().filter(told) {
        let word = match case.outcome {
            Outcome::Passed => "",
            Outcome::Failed => "**failed**, ",
            Outcome::Undecided => "**inconclusive**, ",
            Outcome::Skipped => "skipped, ",
        };
        out += &format!("- {}: {word}{}\n", sentence(&case.name), sentence(&case.message));
    }
    if report.cases().any(|case| told(&case)) {
        out.push('\n');
    }
    for case in report.cases().filter(|case| !case.details.is_empty()) {
        out += &match all {
            1 => block(&case.details),
            _ => folded(&case.name, &case.details),
        };
        out.push('\n');
    }
    out
}
