//! The command `trial`.

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    trial::cli::Build::set_commit(trial_commit::commit!());
    trial::cli::main()
}
