//! What a command has examined, as test cases: CI systems show these.

mod github;
mod junit;
mod markdown;

pub use github::annotations;
pub use junit::junit;
pub use markdown::markdown;

/// All test cases of a command.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TestReport {
    /// The command: `trial fuzz`.
    pub name: String,
    /// The real time that it took, in milliseconds.
    pub took_ms: u64,
    /// The test cases, by what they are about.
    pub suites: Vec<TestSuite>,
}

/// The test cases about one scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TestSuite {
    /// The name of the scenario.
    pub name: String,
    /// The real time that its runs took, in milliseconds.
    pub took_ms: u64,
    /// Further facts, such as the seed.
    pub properties: Vec<(&'static str, String)>,
    /// The test cases. CI systems tell them apart by their names.
    pub cases: Vec<TestCase>,
    /// Text about the whole suite. May be empty.
    pub output: String,
}

/// One test case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestCase {
    /// Its name: a check, a goal, a kind of failure.
    pub name: String,
    /// How it ended.
    pub outcome: Outcome,
    /// The reason, in one line. May be empty if it passed.
    pub message: String,
    /// The kind of failure, if there is a name for it.
    pub kind: String,
    /// The report. May be empty.
    pub details: String,
    /// What is to be said about lines of files.
    pub notes: Vec<Note>,
}

/// A remark about a line of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// The path of the file from the root of its repository.
    pub file: String,
    /// The number of the line, from 1.
    pub line: usize,
    /// The remark.
    pub text: String,
}

/// How a test case ended. The exit code of a command is 0 if each of its test cases has passed or was skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// As expected.
    Passed,
    /// It failed.
    Failed,
    /// It is not known whether it passes.
    Undecided,
    /// It has no say in the result: a failure that was known before, for example.
    Skipped,
}

impl TestCase {
    /// A test case that has passed.
    pub fn passed(name: impl Into<String>) -> TestCase {
        TestCase::of(name, Outcome::Passed, "")
    }

    /// A test case without a kind and details.
    pub fn of(name: impl Into<String>, outcome: Outcome, message: impl Into<String>) -> TestCase {
        TestCase {
            name: name.into(),
            outcome,
            message: message.into(),
            kind: String::new(),
            details: String::new(),
            notes: Vec::new(),
        }
    }
}

impl TestSuite {
    /// If these `checks` have judged programs: failures come first, and the checks of the cluster that held are one case.
    #[must_use]
    pub(crate) fn with_programs_first(mut self, checks: &[String]) -> TestSuite {
        if checks.iter().any(|it| trial_sim::check::info(it).is_some_and(|it| it.of_programs)) {
            let has_held =
                |it: &mut TestCase| it.outcome == Outcome::Passed && super::programs::is_of_cluster(&it.name);
            let held = super::words::counted(self.cases.extract_if(.., has_held).count(), "check");
            self.cases.sort_by_key(|it| it.outcome != Outcome::Failed);
            self.cases.push(TestCase::of("checks of the cluster", Outcome::Passed, format!("{held} held")));
        }
        self
    }
}

impl TestReport {
    /// The test cases of a command about one thing.
    pub fn of(command: &str, about: &str, cases: Vec<TestCase>) -> TestReport {
        let suite = TestSuite { name: about.into(), cases, ..TestSuite::default() };
        TestReport { name: command.into(), took_ms: 0, suites: vec![suite] }
    }

    /// All test cases.
    pub fn cases(&self) -> impl Iterator<Item = &TestCase> {
        self.suites.iter().flat_map(|suite| &suite.cases)
    }

    /// Whether each test case has passed or was skipped.
    pub(crate) fn is_good(&self) -> bool {
        !self.cases().any(|case| matches!(case.outcome, Outcome::Failed | Outcome::Undecided))
    }
}
