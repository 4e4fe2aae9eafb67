//! The exit codes of the program.

use std::process::ExitCode;

use crate::report::Verdict;

/// How the program ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// The result is what the scenario expects.
    Ok,
    /// A check failed, or an expected violation did not happen.
    Failed,
    /// Invalid arguments or an invalid scenario. `clap` exits with the same code.
    Usage,
    /// No check failed, but the run did not reach its goals or was cut short.
    Inconclusive,
    /// The same seed produced a different trace.
    NotDeterministic,
    /// A file was written by another format version.
    OtherFormat,
    /// A bug in trial itself.
    Internal,
    /// Ended by ctrl-c or SIGTERM. Results up to then are saved.
    Interrupted,
    /// For `git bisect run`: this commit cannot be tested.
    Skip,
    /// For `git bisect run`: stop the bisection.
    Abort,
}

/// What the exit codes mean, for the help and the manual pages.
pub const MEANINGS: [(Exit, &str); 8] = [
    (Exit::Ok, "result as expected"),
    (Exit::Failed, "a check failed"),
    (Exit::Usage, "invalid arguments or scenario"),
    (Exit::Inconclusive, "inconclusive"),
    (Exit::NotDeterministic, "not deterministic: same seed, different trace"),
    (Exit::OtherFormat, "file written by another format version"),
    (Exit::Internal, "bug in trial itself"),
    (Exit::Interrupted, "interrupted"),
];

/// The table of exit codes below the help.
pub fn meanings() -> String {
    MEANINGS
        .iter()
        .fold("Exit codes:".into(), |text, (exit, meaning)| format!("{text}\n{:>5}  {meaning}", exit.code()))
}

impl Exit {
    /// The numeric exit code.
    pub const fn code(self) -> u8 {
        match self {
            Exit::Ok => 0,
            Exit::Failed => 1,
            Exit::Usage => 2,
            Exit::Inconclusive => 3,
            Exit::NotDeterministic => 4,
            Exit::OtherFormat => 5,
            Exit::Internal => 70,
            Exit::Interrupted => 130,
            Exit::Skip => 125,
            Exit::Abort => 129,
        }
    }

    /// The exit code for `git bisect run`, which skips the commit at 125 and stops above 127.
    #[must_use]
    pub const fn for_bisect(self) -> Exit {
        match self {
            Exit::Usage | Exit::Inconclusive | Exit::OtherFormat => Exit::Skip,
            Exit::NotDeterministic | Exit::Internal => Exit::Abort,
            exit => exit,
        }
    }

    /// This code. If it is `Ok` but a requested report could not be written, the code of that error.
    #[must_use]
    pub fn or(self, written: Result<(), Exit>) -> Exit {
        match written {
            Err(exit) if self == Exit::Ok => exit,
            _ => self,
        }
    }

    /// The inverse of [`code`](Exit::code) for the codes of a campaign; any other number is `Internal`.
    pub fn of_code(code: u8) -> Exit {
        use Exit as E;
        let all = [
            E::Ok,
            E::Failed,
            E::Usage,
            E::Inconclusive,
            E::NotDeterministic,
            E::OtherFormat,
            E::Interrupted,
        ];
        all.into_iter().find(|exit| exit.code() == code).unwrap_or(Exit::Internal)
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit.code())
    }
}

impl From<Verdict> for Exit {
    fn from(verdict: Verdict) -> Exit {
        match verdict {
            Verdict::Pass => Exit::Ok,
            Verdict::Fail => Exit::Failed,
            Verdict::Inconclusive => Exit::Inconclusive,
        }
    }
}
