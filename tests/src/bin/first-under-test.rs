//! The command `cargo first`, built for the tests.

use std::process::ExitCode;

fn main() -> ExitCode {
    trial_first::main(trial_commit::commit!())
}
