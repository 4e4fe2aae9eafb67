//! Encoding every message in Kafka's wire format does not change a run.
//!
//! Runs every scenario of the repository, those of the museum also with their bug, and random clusters. The
//! digest covers every value that a node receives. Versions of requests are random, so a field that an older
//! version lacks would show.

use libtest_mimic::{Failed, Trial};
use trial::{Engine, Options, Run, Scenario, Scheduling, nth_seed, simulate};
use trial_library::scenario::values::BugName;
use trial_model::museum::Bug;
use trial_search::search::fuzz::{DrawOptions, StrategyKind};
use trial_tests::{load, name_of, scenario_files, searched, seed_of};

/// How many random clusters one test runs.
const AT_ONCE: u64 = 10;

pub fn tests() -> Vec<Trial> {
    let mut trials: Vec<Trial> = Vec::new();
    // In short, every sixth scenario.
    for path in scenario_files("").into_iter().step_by(searched(6, 1) as usize) {
        let name = name_of(&path);
        // The scenarios of the benchmark are too large for this test.
        if name.starts_with("bench/") {
            continue;
        }
        trials.push(Trial::test(format!("wire/{name}"), move || corpus(&load(&path))));
    }
    for part in 0..searched(10, 160) / AT_ONCE {
        trials.push(Trial::test(format!("wire/drawn/{part}"), move || drawn(part)));
    }
    trials.push(Trial::test("wire/engines", engines));
    trials
}

fn run(scenario: &Scenario, seed: u64, engine: Engine) -> Run {
    simulate(scenario, seed, Options { engine, ..Options::default() })
}

fn framed(scenario: &Scenario) -> Scenario {
    Scenario { wire: Some(true), ..scenario.clone() }
}

fn same(scenario: &Scenario, seed: u64) -> Result<(), Failed> {
    let plain = run(&Scenario { wire: None, ..scenario.clone() }, seed, Engine::Direct);
    let wired = run(&framed(scenario), seed, Engine::Direct);
    if plain.violations != wired.violations {
        return Err(format!("{} with seed {seed:#x}: {:#?}", scenario.name, wired.violations).into());
    }
    if plain.digest != wired.digest {
        let differ = plain.chains.iter().filter(|(node, chain)| wired.chains.get(*node) != Some(*chain));
        let nodes: Vec<&String> = differ.map(|(node, _)| node).collect();
        return Err(format!("{} with seed {seed:#x}: other runs of {nodes:?}", scenario.name).into());
    }
    Ok(())
}

fn corpus(scenario: &Scenario) -> Result<(), Failed> {
    let seed = seed_of(scenario);
    same(scenario, seed)?;
    match Bug::from_slug(&scenario.name).filter(|_| scenario.plant.is_empty()) {
        Some(bug) => same(&Scenario { plant: vec![BugName(bug)], ..scenario.clone() }, seed),
        None => Ok(()),
    }
}

fn drawn(part: u64) -> Result<(), Failed> {
    const STRATEGIES: [StrategyKind; 4] =
        [StrategyKind::Swarm, StrategyKind::Pct, StrategyKind::Story, StrategyKind::Uniform];
    for index in part * AT_ONCE..(part + 1) * AT_ONCE {
        let seed = nth_seed(71, index);
        // Half of the clusters have consumer groups, since group members send the most kinds of request.
        let taste = DrawOptions::default().with_area_if("groups", index % 2 == 0);
        let strategy = STRATEGIES[(index / 2 % STRATEGIES.len() as u64) as usize];
        same(&strategy.draws(taste, seed), seed)?;
    }
    Ok(())
}

/// Both engines give the same run.
fn engines() -> Result<(), Failed> {
    let scenario = framed(&trial_tests::scenario("regressions/short-with-everything"));
    for index in 0..searched(5, 20) {
        let seed = nth_seed(72, index);
        let tasks = Engine::Tasks(Scheduling::default());
        let (one, other) = (run(&scenario, seed, Engine::Direct), run(&scenario, seed, tasks));
        if (one.digest, &one.violations) != (other.digest, &other.violations) {
            return Err(format!("seed {seed:#x}: {} and {}", one.digest, other.digest).into());
        }
    }
    Ok(())
}
