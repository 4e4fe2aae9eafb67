//! `explain` blames no node that keeps Kafka's rules. A false blame would give a failure another name, and with it a
//! second bucket.

use trial::{Scenario, nth_seed};
use trial_library::explain::{Case, recorded, setup_of, suspects};
use trial_model::time::Instant;
use trial_search::search::fuzz::{DrawOptions, StrategyKind};
use trial_tests::{load, root, searched, seed_of};

fn kept(name: &str) -> Scenario {
    load(&root().join(format!("tests/blame/{name}.scenario.json")))
}

/// The first wrong decision that is found in a run. The run must fail no check.
fn blame(scenario: &Scenario, seed: u64, until: Option<Instant>) -> Option<String> {
    let (run, record) = recorded(scenario, seed, until);
    let broken: Vec<&str> = run.violations.iter().map(|it| it.check).collect();
    assert_eq!(broken, [""; 0], "{} with seed {seed:#x}", scenario.name);
    let found = suspects(&record, &setup_of(scenario), &run.names);
    found.first().map(|it| format!("{} with seed {seed:#x}: {} ({})", scenario.name, it.what, it.but))
}

#[test]
fn no_node_is_blamed_for_what_the_rules_permit() {
    let files = std::fs::read_dir(root().join("tests/blame")).expect("the directory can be read");
    let all = files.map(|file| load(&file.expect("the directory can be read").path()));
    let sound: Vec<Scenario> = all.filter(|it| it.plant.is_empty()).collect();
    assert!(!sound.is_empty());
    let blamed: Vec<String> = sound.iter().filter_map(|it| blame(it, seed_of(it), None)).collect();
    assert_eq!(blamed, [""; 0]);
}

#[test]
fn a_coordinator_is_not_blamed_for_a_pending_offset_that_it_never_had() {
    let scenario = kept("pending-offset-is-lost");
    // The scenario's bug shows after this time.
    assert_eq!(blame(&scenario, seed_of(&scenario), Some(Instant(8_850_000_000))), None);
}

#[test]
fn drawn_runs_have_no_wrong_decision() {
    const STRATEGIES: [StrategyKind; 4] =
        [StrategyKind::Swarm, StrategyKind::Pct, StrategyKind::Story, StrategyKind::Uniform];
    let blamed = |index: u64| {
        let seed = nth_seed(37, index);
        let options = DrawOptions::default().with_area_if("transactions", index.is_multiple_of(3));
        blame(&STRATEGIES[index as usize % STRATEGIES.len()].draws(options, seed), seed, None)
    };
    assert_eq!((0..searched(8, 300)).filter_map(blamed).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn a_failure_is_named_after_the_decision_that_caused_it() {
    for (name, check, cause) in [
        ("misled-controller", "brokers_are_unfenced", "active-before-replay"),
        ("moved-leader-appends", "leaders_step_down", "kept-moved-replica"),
        ("snapshot-survives-restart", "snapshot_covers_log_start", "deleted-metadata-without-snapshot"),
    ] {
        let scenario = kept(name);
        let case = Case::of(&scenario, seed_of(&scenario)).expect("the run fails a check");
        assert_eq!((case.violation.check, case.cause().as_str()), (check, cause));
    }
}

/// The later failures of a run that no earlier one explains. A campaign may take each for another bug.
fn own_failures(name: &str) -> Vec<String> {
    let scenario = kept(name);
    let (_, later) = Case::with_later(&scenario, seed_of(&scenario)).expect("the run fails a check");
    later.iter().filter(|it| !it.follows).map(|it| it.signature.check().into()).collect()
}

#[test]
fn a_run_that_has_failed_fails_no_check_for_lack_of_time() {
    assert_eq!(own_failures("failed-run-has-overtime"), [""; 0]);
}

#[test]
fn an_unread_record_follows_from_a_cluster_that_does_not_recover() {
    assert_eq!(own_failures("audit-of-a-fenced-cluster"), ["brokers_are_unfenced"]);
}
