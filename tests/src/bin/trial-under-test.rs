//! The command `trial`, built for the tests.

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    trial_library::report::Build::set_commit(trial_commit::commit!());
    trial::cli::main()
}
