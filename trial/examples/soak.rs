//! Runs a scenario with many seeds and prints the checks that fail, each with one of the seeds.
//!
//! `cargo run --release -p trial --example soak -- FILE|drawn|transactions [SEEDS] [BASE] [both] [wire]`
//!
//! With `drawn`, every seed draws a cluster of its own, with `transactions` one that has transactions. The seeds take
//! turns with five of the fuzzer's strategies, which need no results of earlier runs. With `both`, every seed also runs
//! on the other engine and must have the same digest. With `wire`, every seed runs again with its messages encoded as
//! Kafka's frames, and must have the same digest, too. `both` and `wire` come after BASE. The exit code is 1 if anything
//! was found.

use std::{
    borrow::Cow,
    collections::BTreeMap,
    process::ExitCode,
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
};

use trial::{Engine, Options, Scenario, Scheduling, nth_seed, simulate};
use trial_library::scenario;
use trial_search::search::fuzz::{DrawOptions, StrategyKind};

/// How often a check fired, and the first time it did.
struct Finding {
    times: u64,
    seed: u64,
    what: String,
}

/// The additional runs of every seed.
#[derive(Clone, Copy)]
struct Again {
    engine: bool,
    wire: bool,
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let Some(path) = args.first() else {
        eprintln!("usage: soak FILE|drawn|transactions [SEEDS] [BASE] [both] [wire]");
        return ExitCode::from(2);
    };
    let number = |at: usize, default: u64| args.get(at).map_or(Some(default), |text| text.parse().ok());
    let (Some(seeds), Some(base)) = (number(1, 100), number(2, 1)) else {
        eprintln!("SEEDS and BASE are whole numbers");
        return ExitCode::from(2);
    };
    let more = args.get(3..).unwrap_or_default();
    let asked = |word: &str| more.iter().any(|it| it == word);
    let again = Again { engine: asked("both"), wire: asked("wire") };
    let subject = match load(path) {
        Ok(subject) => subject,
        Err(why) => {
            eprintln!("{why}");
            return ExitCode::from(2);
        }
    };
    let began = std::time::Instant::now();
    let found = soak(&subject, seeds, base, again);
    for (check, Finding { times, seed, what }) in &found {
        println!("{times:>6} × {check}, first with seed {seed:#x}: {what}");
    }
    println!(
        "{} of {seeds} seeds, base {base}, in {:.1} s",
        if found.is_empty() { "nothing found in any" } else { "found in some" },
        began.elapsed().as_secs_f64()
    );
    if found.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// What runs with every seed.
enum Subject {
    File(Box<Scenario>),
    Drawn(DrawOptions),
}

fn load(path: &str) -> Result<Subject, String> {
    match path {
        "drawn" => return Ok(Subject::Drawn(DrawOptions::default())),
        "transactions" => {
            return Ok(Subject::Drawn(DrawOptions::default().with_area("transactions")));
        }
        _ => {}
    }
    let text = std::fs::read_to_string(path).map_err(|error| format!("{path}: {error}"))?;
    let file = |scenario| Subject::File(Box::new(scenario));
    scenario::load(&text, &[]).map(file).map_err(|_| format!("{path} has mistakes: trial check {path}"))
}

/// The random cluster of the `index`-th seed.
fn drawn(taste: DrawOptions, index: u64, seed: u64) -> Scenario {
    const MANNERS: [StrategyKind; 5] = [
        StrategyKind::Swarm,
        StrategyKind::Pct,
        StrategyKind::Story,
        StrategyKind::Ambush,
        StrategyKind::Tour,
    ];
    let manner = MANNERS[(index % MANNERS.len() as u64) as usize];
    manner.draws(taste, seed)
}

fn soak(subject: &Subject, seeds: u64, base: u64, again: Again) -> BTreeMap<String, Finding> {
    let next = AtomicU64::new(0);
    let found: Mutex<BTreeMap<String, Finding>> = Mutex::default();
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..workers {
            scope.spawn(|| {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    if index >= seeds {
                        return;
                    }
                    let seed = nth_seed(base, index);
                    let scenario = match subject {
                        Subject::File(scenario) => Cow::Borrowed(&**scenario),
                        Subject::Drawn(taste) => Cow::Owned(drawn(*taste, index, seed)),
                    };
                    for (check, what) in faults_of(&scenario, seed, again) {
                        let mut found = found.lock().expect("no worker panicked while it held the lock");
                        found.entry(check).or_insert(Finding { times: 0, seed, what }).times += 1;
                    }
                }
            });
        }
    });
    found.into_inner().expect("no worker panicked while it held the lock")
}

fn faults_of(scenario: &Scenario, seed: u64, again: Again) -> Vec<(String, String)> {
    let run = simulate(scenario, seed, Options { engine: Engine::Direct, ..Options::default() });
    let told = run.violations.iter().map(|v| {
        let lines: Vec<String> = v.lines.iter().map(|(label, text)| format!("{label}: {text}")).collect();
        (v.check.to_owned(), format!("at {} {}; {}", v.at, v.headline, lines.join("; ")))
    });
    let mut told: Vec<_> = told.collect();
    if again.engine {
        let engine = Engine::Tasks(Scheduling { seed, noise: 0 });
        let other = simulate(scenario, seed, Options { engine, ..Options::default() });
        if other.digest != run.digest {
            told.push(("the engines differ".into(), format!("{} and {}", run.digest, other.digest)));
        }
    }
    if again.wire {
        let framed = Scenario { wire: Some(true), ..scenario.clone() };
        let other = simulate(&framed, seed, Options { engine: Engine::Direct, ..Options::default() });
        let lost = other.violations.iter().find(|it| !run.violations.contains(it));
        if other.digest != run.digest || lost.is_some() {
            let why = lost.map_or(String::new(), |it| format!(": {:?}", it.lines));
            told.push(("the wire changes it".into(), format!("{} and {}{why}", run.digest, other.digest)));
        }
    }
    told
}
