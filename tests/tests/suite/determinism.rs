//! The same seed gives the same run: when it is repeated, with any scheduler or none, with an idle node added, with the
//! checks on a second thread, in another process, in debug and release builds.
//!
//! `.ci/digests` compares debug and release builds. The other cases are here.

use std::{
    io::Write,
    process::Command,
    sync::{Arc, Mutex},
    time::Duration,
};

use trial::{Digest, Engine, Options, Scenario, nth_seed, simulate};
use trial_library::explain::CauseRecorder;
use trial_sim::trace::JsonLines;
use trial_tests::{root, scenario, searched, seed_of};

/// How many seeds each test uses.
fn seeds() -> u64 {
    searched(20, 200)
}

fn digest(scenario: &Scenario, seed: u64, engine: Engine) -> Digest {
    simulate(scenario, seed, Options { engine, ..Options::default() }).digest
}

/// A short scenario with all kinds of client and random faults.
fn short() -> Scenario {
    scenario("regressions/short-with-everything")
}

#[test]
fn the_same_seed_gives_the_same_run() {
    let scenario = short();
    for index in 0..seeds() {
        let seed = nth_seed(1, index);
        assert_eq!(
            digest(&scenario, seed, Engine::Direct),
            digest(&scenario, seed, Engine::Direct),
            "seed {seed:#x}: two runs must have the same digest"
        );
    }
}

#[test]
fn another_seed_gives_another_run() {
    let scenario = short();
    let digests: std::collections::BTreeSet<_> =
        (0..20).map(|index| digest(&scenario, nth_seed(2, index), Engine::Direct)).collect();
    assert_eq!(digests.len(), 20);
}

#[test]
fn the_scheduler_changes_nothing() {
    use trial_sim::engine::tasks::Scheduling;

    let scenario = short();
    for index in 0..seeds() {
        let seed = nth_seed(3, index);
        let direct = digest(&scenario, seed, Engine::Direct);
        let noise = [0, 3, 50][index as usize % 3];
        let tasks = Engine::Tasks(Scheduling { seed: index, noise });
        assert_eq!(
            direct,
            digest(&scenario, seed, tasks),
            "seed {seed:#x}, scheduler seed {index}, {noise} noise tasks"
        );
    }
}

/// Adding a node that sends no messages does not change the random numbers of the other nodes, so their digests
/// stay the same.
#[test]
fn an_idle_node_changes_nothing() {
    use trial_library::scenario::file::{Actor, Admin};

    // Random faults choose among all clients and could hit the added one, so there is no nemesis here.
    let quiet = Scenario { nemesis: None, ..short() };
    let mut with_idle_node = quiet.clone();
    with_idle_node.workload.push(Actor::Admin(Admin {
        user: None,
        name: "idle".into(),
        steps: Vec::new(),
        every: None,
        ops: Vec::new(),
    }));
    for index in 0..seeds() {
        let seed = nth_seed(4, index);
        let without = simulate(&quiet, seed, Options { engine: Engine::Direct, ..Options::default() });
        let with = simulate(&with_idle_node, seed, Options { engine: Engine::Direct, ..Options::default() });
        let mut others = with.chains;
        assert!(others.remove("idle").is_some());
        assert_eq!(
            without.chains, others,
            "seed {seed:#x}: the idle node must not change the other nodes' steps"
        );
    }
}

/// A trace in memory.
#[derive(Clone, Default)]
struct Text(Arc<Mutex<Vec<u8>>>);

impl Write for Text {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().expect("no writer panicked while it held the lock").extend_from_slice(bytes);
        Ok(bytes.len())
    }
    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// All results of a run as text, and its trace.
fn observed(scenario: &Scenario, threads: bool, stop_at_first: bool) -> (String, Vec<u8>) {
    let text = Text::default();
    let readers: Vec<Box<dyn trial_sim::trace::Reader>> = vec![Box::new(JsonLines::new(text.clone()))];
    let options = Options { engine: Engine::Direct, threads, stop_at_first, readers, ..Options::default() };
    let mut run = simulate(scenario, seed_of(scenario), options);
    assert!(!run.kept(), "the scenario must violate a check");
    run.cpu = Duration::ZERO;
    let text = std::mem::take(&mut *text.0.lock().expect("no writer panicked while it held the lock"));
    (format!("{run:?}"), text)
}

/// Every run here violates a check. The checks look at the nodes' memory, at events, at panics, and at whether the
/// cluster settles.
#[test]
fn a_second_thread_gives_the_same_run() {
    let checks =
        ["epoch_cache_matches_log", "leaders_step_down", "one_value_per_offset", "no_panics", "isr_is_full"];
    for check in checks {
        let scenario = scenario(&format!("gate/{check}"));
        for stop_at_first in [false, true] {
            let (here, trace) = observed(&scenario, false, stop_at_first);
            let (beside, other_trace) = observed(&scenario, true, stop_at_first);
            assert_eq!(here, beside, "{check}, stop at first: {stop_at_first}");
            assert!(trace == other_trace, "{check}, stop at first: {stop_at_first}: the traces differ");
        }
    }
}

/// The observers build the record of causes from what the simulation notes for them.
#[test]
fn a_second_thread_records_the_same_causes() {
    let causes = |scenario: &Scenario, threads: bool| {
        let recorder = CauseRecorder::new();
        let options = Options { threads, scribe: Some(recorder.clone()), ..Options::default() };
        simulate(scenario, seed_of(scenario), options);
        recorder.take()
    };
    for name in ["regressions/short-with-everything", "gate/no_panics", "lessons/04-a-leader-dies"] {
        let scenario = scenario(name);
        let (here, beside) = (causes(&scenario, false), causes(&scenario, true));
        assert!(!here.steps.is_empty() && !here.entries.is_empty(), "{name}");
        assert!(here.steps.iter().any(|step| !step.got.is_empty() && step.cause.is_some()), "{name}");
        assert!(here == beside, "{name}: the causes differ");
    }
}

#[test]
fn another_process_gives_the_same_run() {
    let scenario = short();
    let path = root().join("scenarios/regressions/short-with-everything.scenario.json");
    for index in 0..seeds() / 20 {
        let seed = nth_seed(5, index);
        let here = digest(&scenario, seed, Engine::Direct);
        let output = Command::new(env!("CARGO_BIN_EXE_trial-under-test"))
            .args(["run", "--engine", "direct", "--no-progress", "--out"])
            .arg(root().join("target/trial/determinism"))
            .arg("--seed")
            .arg(format!("{seed:#x}"))
            .arg(&path)
            .output()
            .expect("the program can be started");
        let said = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(
            said.contains(&here.to_string()),
            "seed {seed:#x}: digest {here} here, but the other process says {said}{}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
}
