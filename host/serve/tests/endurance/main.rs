//! A served cluster stays healthy under the load of applications.
//!
//! ```console
//! $ cargo test -p trial-serve --test endurance                     # half a minute
//! $ TRIAL_MINUTES=10 cargo test -p trial-serve --test endurance    # as long as you like
//! ```
//!
//! Three brokers and a controller run in a separate process, on ports of 127.0.0.1. Clients send small records, read
//! them as members of groups that join and leave, and delete records that they have read. Retention and compaction run,
//! and brokers are killed and restarted one after the other.
//!
//! At the end every acknowledged record must have been read, every replica must be in sync, and the process must not
//! use more memory and files than its settings allow. `TRIAL_SEED` repeats the choice of brokers and members.

#[path = "../served/client.rs"]
mod client;
mod ledger;
mod load;
mod served;

use std::{
    process::ExitCode,
    time::{Duration, Instant},
};

use client::{Tested, number};
use load::Load;
use served::Served;
use trial_model::rng::Rng;

/// The name of this test for `cargo test NAME`.
const NAME: &str = "endurance";
const SHORT: Duration = Duration::from_secs(30);
/// The limit for each wait at the end: for acknowledgements, for readers and for replicas.
pub const PATIENCE: Duration = Duration::from_secs(60);
/// The pause before the memory of the cluster is measured.
const PAUSE: Duration = Duration::from_secs(3);

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if arguments.iter().any(|argument| argument == "--list") {
        println!("{NAME}: test");
        return ExitCode::SUCCESS;
    }
    let mut filters = arguments.iter().filter(|argument| !argument.starts_with('-')).peekable();
    if filters.peek().is_some() && !filters.any(|filter| NAME.contains(filter.as_str())) {
        return ExitCode::SUCCESS;
    }
    match run() {
        Ok(problems) if problems.is_empty() => {
            println!("{NAME}: all is well");
            ExitCode::SUCCESS
        }
        Ok(problems) => {
            problems.iter().for_each(|problem| println!("{NAME}: {problem}"));
            ExitCode::FAILURE
        }
        Err(error) => {
            println!("{NAME}: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs the whole test, and returns the problems that it finds.
#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn run() -> Tested<Vec<String>> {
    let duration = match number("TRIAL_MINUTES", 0)? {
        0 => SHORT,
        minutes => Duration::from_secs(60 * minutes),
    };
    let seed = number("TRIAL_SEED", u64::from(std::process::id()))?;
    println!("{NAME}: {} s, TRIAL_SEED={seed}", duration.as_secs());
    let mut rng = Rng::named(seed, NAME);
    let data = tempfile::tempdir()?;
    let mut served = Served::start(&mut rng, data.path())?;
    let mut load = Load::begin(&served, data.path()).await?;
    let until = Instant::now() + duration;
    let killed = load.run(&mut served, &mut rng, until).await?;

    let mut problems = load.finish().await;
    problems.extend(served.replicas_out_of_sync().await);
    tokio::time::sleep(PAUSE).await;
    println!("{NAME}: {} after {killed} deaths of brokers", load.ledger());
    match served.size()? {
        Some(size) => {
            println!("{NAME}: the cluster holds {size}");
            problems.extend(served.too_large(&size).await?);
        }
        None => println!("{NAME}: memory and files are not looked at, for there is no /proc"),
    }
    load.end().await;
    problems.extend(served.stop()?);
    Ok(problems)
}
