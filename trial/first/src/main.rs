//! The command `cargo first`.

use std::process::ExitCode;

fn main() -> ExitCode {
    trial_first::main(trial_commit::commit!())
}
