//! Measures speed, memory and growth of the simulator, and prints one table: `cargo bench -p trial-tests`.
//!
//! Every row runs in a process of its own, so that memory is measured separately. CPU seconds are user and
//! system time of that process. Compare rows only within one table: other days and machines differ.

mod command;

use std::{
    collections::BTreeMap,
    process::{Command, ExitCode},
    time::Duration,
};

use trial::{Engine, Options, Scenario};
use trial_library::scenario;

/// A row of the table: its name, and what it runs.
struct Row {
    name: &'static str,
    run: fn() -> Measured,
}

/// What a row has run.
struct Measured {
    /// Steps of nodes.
    steps: u64,
    /// Simulated time.
    simulated: Duration,
}

const SMALL_GROUP: &str = "a group of 5, 50 partitions, direct";
const LARGE_GROUP: &str = "a group of 200, 2,000 partitions, direct";
/// The limit for a step in the large group, as a multiple of one in the small group.
const GROUPS_RATIO: f64 = 3.0;
const SMALL_CLUSTER: &str = "3 brokers, 30 partitions, direct";
const LARGE_CLUSTER: &str = "100 brokers, 1,000 partitions, direct";
/// The limit for a step in the large cluster, as a multiple of one in the small cluster.
const CLUSTERS_RATIO: f64 = 3.0;
const FEW_WORKERS: &str = "3 workers share a partition, direct";
const MANY_WORKERS: &str = "100 workers share a partition, direct";
/// The limit for a record with many workers, as a multiple of one with few. Both rows have the same records.
const WORKERS_RATIO: f64 = 3.0;
/// How many seeds run the large group, so that the clock's resolution does not matter.
const LARGE_RUNS: u64 = 5;
/// The limit for the CPU seconds of one run of the large group, in which the group rebalances three times.
const LARGE_CPU_S: f64 = 5.0;

const ROWS: &[Row] = &[
    Row { name: "reference, direct", run: || cluster("reference", Kind::Direct, 1) },
    Row { name: "reference, direct, no checks", run: || cluster("reference", Kind::Unjudged, 1) },
    Row { name: "reference, tasks", run: || cluster("reference", Kind::Tasks, 1) },
    Row { name: "idle, direct", run: || cluster("idle", Kind::Direct, 1) },
    Row { name: "idle, tasks", run: || cluster("idle", Kind::Tasks, 1) },
    Row { name: SMALL_CLUSTER, run: || cluster("brokers-3", Kind::Direct, 3) },
    Row { name: "30 brokers, 300 partitions, direct", run: || cluster("brokers-30", Kind::Direct, 1) },
    Row { name: LARGE_CLUSTER, run: || cluster("brokers-100", Kind::Direct, 1) },
    Row { name: SMALL_GROUP, run: || cluster("group-5", Kind::Direct, 50) },
    Row { name: LARGE_GROUP, run: || cluster("group-200", Kind::Direct, LARGE_RUNS) },
    Row { name: FEW_WORKERS, run: || cluster("shares-3", Kind::Direct, 3) },
    Row { name: MANY_WORKERS, run: || cluster("shares-100", Kind::Direct, 3) },
];

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Direct,
    Unjudged,
    Tasks,
}

/// Runs a scenario once with each of the first `times` seeds.
fn cluster(name: &str, kind: Kind, times: u64) -> Measured {
    let path = format!("{}/../scenarios/bench/{name}.scenario.json", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(&path).expect("the repository has its bench scenarios");
    let scenario: Scenario = scenario::load(&text, &[]).expect("the scenario of the benchmark is valid");
    let engine = match kind {
        Kind::Direct | Kind::Unjudged => Engine::Direct,
        Kind::Tasks => Engine::Tasks(Default::default()),
    };
    let mut all = Measured { steps: 0, simulated: Duration::ZERO };
    for seed in 1..=times {
        let options = Options { engine, unjudged: kind == Kind::Unjudged, ..Options::default() };
        let run = trial::simulate(&scenario, seed, options);
        assert!(run.kept(), "{name}, seed {seed}: the scenario must end as expected: {:?}", run.violations);
        all.steps += run.steps;
        all.simulated += Duration::from_nanos(run.ended.0);
    }
    all
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).filter(|arg| arg != "--bench").collect();
    if let [flag, row] = args.as_slice()
        && flag == "--row"
    {
        let row = row
            .parse::<usize>()
            .ok()
            .and_then(|row| ROWS.get(row))
            .expect("--row must be the number of a row of the table");
        let measured = (row.run)();
        println!("{} {} {} {}", measured.steps, measured.simulated.as_nanos(), cpu_ticks(), peak_kib());
        return ExitCode::SUCCESS;
    }
    println!(
        "{:<38} {:>10} {:>9} {:>13} {:>15} {:>9}",
        "", "steps", "CPU s", "steps/CPU s", "simulated s/CPU s", "peak MiB"
    );
    let mut costs: BTreeMap<&str, Cost> = BTreeMap::new();
    let mut passes = true;
    for (index, row) in ROWS.iter().enumerate() {
        if !args.is_empty() && !args.iter().any(|wanted| row.name.contains(wanted.as_str())) {
            continue;
        }
        costs.extend(print_row(index, row).map(|cost| (row.name, cost)));
        passes &= costs.contains_key(row.name);
    }
    if let Some(large) = costs.get(LARGE_GROUP) {
        let cpu = large.cpu_s / LARGE_RUNS as f64;
        println!("a run of the group of 200, three rebalances, takes {cpu:.2} CPU s: at most {LARGE_CPU_S}");
        passes &= cpu <= LARGE_CPU_S;
    }
    for (what, small, large, most) in [
        ("group of 200 takes {} times one in the group of 5", SMALL_GROUP, LARGE_GROUP, GROUPS_RATIO),
        (
            "cluster of 100 brokers takes {} times one in a cluster of 3",
            SMALL_CLUSTER,
            LARGE_CLUSTER,
            CLUSTERS_RATIO,
        ),
    ] {
        if let (Some(small), Some(large)) = (costs.get(small), costs.get(large)) {
            let ratio = large.per_step() / small.per_step();
            println!("a step in the {}: at most {most}", what.replace("{}", &format!("{ratio:.2}")));
            passes &= ratio <= most;
        }
    }
    if let (Some(few), Some(many)) = (costs.get(FEW_WORKERS), costs.get(MANY_WORKERS)) {
        let ratio = many.cpu_s / few.cpu_s;
        println!("a record with 100 workers takes {ratio:.2} times one with 3: at most {WORKERS_RATIO}");
        passes &= ratio <= WORKERS_RATIO;
    }
    if args.is_empty() || args.iter().any(|wanted| command::NAME.contains(wanted.as_str())) {
        passes &= command::compare();
    }
    if passes {
        return ExitCode::SUCCESS;
    }
    eprintln!("a row has failed, or a figure is above its limit. The limits are for an idle machine");
    ExitCode::FAILURE
}

/// The cost of a row.
struct Cost {
    cpu_s: f64,
    steps: u64,
}

impl Cost {
    /// CPU seconds for one step.
    fn per_step(&self) -> f64 {
        self.cpu_s / self.steps as f64
    }
}

/// Runs and prints a row; returns its cost, or `None` if it failed.
fn print_row(index: usize, row: &Row) -> Option<Cost> {
    let me = std::env::current_exe().expect("the path of the running program is known");
    let output = Command::new(me)
        .args(["--row", &index.to_string()])
        .output()
        .expect("the program can be started again");
    let text = String::from_utf8_lossy(&output.stdout);
    let numbers: Vec<u64> = text.split_whitespace().filter_map(|n| n.parse().ok()).collect();
    let [steps, nanos, ticks, peak] = numbers[..] else {
        println!(
            "{:<38} failed: {}",
            row.name,
            String::from_utf8_lossy(&output.stderr).lines().next().unwrap_or("")
        );
        return None;
    };
    let cpu = ticks as f64 / 100.0;
    println!(
        "{:<38} {:>10} {:>9.2} {:>13.0} {:>15.0} {:>11.1}",
        row.name,
        steps,
        cpu,
        steps as f64 / cpu,
        nanos as f64 / 1e9 / cpu,
        peak as f64 / 1024.0
    );
    Some(Cost { cpu_s: cpu, steps })
}

/// User and system time of this process, in hundredths of a second (Linux: `USER_HZ` is 100 everywhere).
fn cpu_ticks() -> u64 {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap_or_default();
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    // After the process name come the state and then numbers: utime is the twelfth of these fields, stime the
    // next.
    let fields: Vec<&str> = after_name.split_whitespace().collect();
    let ticks = |at: usize| fields.get(at).and_then(|field| field.parse::<u64>().ok()).unwrap_or(0);
    ticks(11) + ticks(12)
}

/// The most memory this process ever had, in KiB.
fn peak_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.and_then(|rest| rest.split_whitespace().next()?.parse().ok()).unwrap_or(0)
}
