//! Measures how long a user waits for `trial run`, with and without writing the trace.

use std::{
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

/// The name that selects this comparison on the command line.
pub const NAME: &str = "trial run with and without its trace";
/// How often each variant runs, in turn. The median counts.
const RUNS: usize = 5;
/// The limit for the time with a trace, as a multiple of the time without.
const TRACE_RATIO: f64 = 1.25;

/// Runs the reference scenario with and without its trace, and prints the median times. Returns whether they keep the limit.
pub fn compare() -> bool {
    let mut waits: [Vec<Duration>; 2] = Default::default();
    for _ in 0..RUNS {
        for (waits, trace) in waits.iter_mut().zip(["full", "none"]) {
            waits.push(wait(trace));
        }
    }
    let [with, without] = waits.map(|mut waits| {
        waits.sort_unstable();
        waits[RUNS / 2].as_secs_f64()
    });
    println!(
        "`trial run` of the reference takes {with:.2} s with its trace and {without:.2} s without, {:.2} times as long: at most {TRACE_RATIO}",
        with / without
    );
    with / without <= TRACE_RATIO
}

/// The real time of one run.
fn wait(trace: &str) -> Duration {
    let scenario = concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/bench/reference.scenario.json");
    let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join("bench-runs");
    let began = Instant::now();
    let status = Command::new(env!("CARGO_BIN_EXE_trial-under-test"))
        .args(["run", scenario, "--engine", "direct", "--quiet", "--trace", trace, "--out"])
        .arg(&out)
        .stdout(Stdio::null())
        .status();
    let waited = began.elapsed();
    assert!(
        status.is_ok_and(|status| status.success()),
        "the command that measures the reference must succeed"
    );
    std::fs::remove_dir_all(&out).expect("the test's directory can be removed");
    waited
}
