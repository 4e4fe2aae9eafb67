//! `cargo museum`: see [`trial_tests::museum`].

fn main() -> std::process::ExitCode {
    trial_tests::museum::main()
}
