//! Annotations of GitHub Actions.

use super::{Note, Outcome, TestReport};
use crate::escape::github::{message, property};

/// An annotation for each note of a test case that has not passed. A test case without notes has one with its reason.
pub fn annotations(report: &TestReport) -> String {
    let mut out = String::new();
    for case in report.cases() {
        let level = match case.outcome {
            Outcome::Failed => "error",
            Outcome::Undecided => "warning",
            Outcome::Passed | Outcome::Skipped => continue,
        };
        let title = property(&case.name);
        for Note { file, line, text } in &case.notes {
            out +=
                &format!("::{level} file={},line={line},title={title}::{}\n", property(file), message(text));
        }
        if case.notes.is_empty() {
            out += &format!("::{level} title={title}::{}\n", message(&case.message));
        }
    }
    out
}
