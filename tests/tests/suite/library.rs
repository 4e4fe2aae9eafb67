//! Trial as a library: the examples of `docs/guides/library.md`, and what the page promises of its functions.

mod serve;

use std::time::Duration;

use trial::{Action, Options, scenario, simulate};

#[test]
fn a_crash_of_the_leader_loses_no_record() {
    let mut scenario = scenario::open("replication/follower-lags-and-returns").unwrap();
    scenario.add_fault(Duration::from_secs(9), Action::crash("leader:orders-0"), Duration::from_secs(2));
    let run = simulate(&scenario, 1, Options::default());
    assert!(run.kept(), "{:?}", run.violations);
    assert!(run.acknowledged() > 0 && run.lost.is_empty());
}

#[test]
fn every_example_of_the_page_is_a_test() {
    let read = |file: &str| std::fs::read_to_string(trial_tests::root().join(file)).expect(file);
    let unindented =
        |code: &str| code.lines().map(|line| format!("{}\n", line.trim_start())).collect::<String>();
    let files = [
        "tests/tests/suite/library.rs",
        "tests/tests/suite/library/serve.rs",
        "examples/madsim/tests/guide.rs",
    ];
    let tests = unindented(&files.map(read).concat());
    let page = read("docs/guides/library.md");
    let examples: Vec<&str> =
        page.split("```rust\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    assert!(!examples.is_empty());
    for example in examples {
        assert!(tests.contains(&unindented(example)), "none of {files:?} has this example:\n{example}");
    }
}

#[test]
fn the_public_names_suffice_to_plant_a_bug_end_a_run_and_read_its_events() {
    use trial::{Bug, Instant, Museum, Reader, RunNames, Step, Violation, WorldEvent};

    struct Times(std::sync::mpsc::Sender<Instant>);
    impl Reader for Times {
        fn step(&mut self, step: Step<'_>, _: &RunNames) {
            self.0.send(step.at).expect("the test listens");
        }
        fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
    }
    let scenario = scenario::open("museum/truncate-to-local-hw").expect("is valid");
    let (sender, times) = std::sync::mpsc::channel();
    let until = Instant(1_000_000_000);
    simulate(
        &scenario,
        1,
        Options { until: Some(until), readers: vec![Box::new(Times(sender))], ..Options::default() },
    );
    assert!(times.try_iter().max().is_some_and(|last| last <= until));

    let museum = Museum::CLOSED.with(Bug::TruncateToLocalHw);
    let seed = trial_tests::seed_of(&scenario);
    let found: Vec<Violation> =
        simulate(&scenario, seed, Options { museum, ..Options::default() }).violations;
    assert!(!found.is_empty());
}

#[test]
fn an_added_fault_happens_and_can_fail_a_check() {
    let mut scenario = scenario::open("replication/leader-power-loss-with-acks-1").expect("is valid");
    scenario.faults.clear();
    let calm = simulate(&scenario, 1, Options::default());
    assert!(calm.faults.is_empty() && calm.lost.is_empty());
    scenario.add_fault(Duration::from_secs(5), Action::power_loss("all:brokers"), Duration::from_secs(1));
    scenario.add_fault(Duration::from_secs(8), Action::pause("any:broker"), Duration::from_secs(1));
    let run = simulate(&scenario, 1, Options::default());
    assert_eq!(run.faults.iter().map(|fault| fault.id.as_str()).collect::<Vec<_>>(), ["added-1", "added-2"]);
    assert!(!run.lost.is_empty(), "acks=1 waits for no flush");
}

#[test]
fn connections_that_break_again_and_again_cost_retries_but_no_record() {
    let mut scenario = scenario::open("replication/follower-lags-and-returns").expect("is valid");
    scenario.faults.clear();
    let retries = |run: &trial::Run| run.events.get("produce.retry").copied().unwrap_or_default();
    let calm = simulate(&scenario, 1, Options::default());
    let act = r#"{ "flaky_link": { "from": "all:clients", "to": "all:brokers", "chance": 0.05 } }"#;
    let act = serde_json::from_str(act).expect("is a fault");
    scenario.add_fault(Duration::from_secs(3), act, Duration::from_secs(9));
    let run = simulate(&scenario, 1, Options::default());
    assert!(run.faults[0].what.starts_with("flaky link all clients"), "{}", run.faults[0].what);
    assert!(retries(&run) > retries(&calm) + 10, "{} and {}", retries(&run), retries(&calm));
    assert!(run.kept() && run.lost.is_empty(), "{:?}", run.violations);
}

#[test]
fn operators_delete_groups_and_offsets_that_nobody_uses() {
    let file = trial_tests::root().join("scenarios/groups/deleted-group-starts-again.scenario.json");
    let scenario = scenario::open(&file).expect("is valid");
    let run = simulate(&scenario, 1, Options::default());
    let forgotten = |run: &trial::Run| run.events.get("group.forget").copied().unwrap_or_default();
    assert!(run.kept() && forgotten(&run) > 0, "{:?} {:?}", run.violations, run.events);

    let text = serde_json::to_string(&scenario).expect("can be written");
    let offsets = r#"{"delete_offsets":{"group":"billing","partitions":["orders-0"]}}"#;
    let text = text.replace(r#"{"delete_group":{"group":"billing"}}"#, offsets);
    let of_offsets = simulate(&scenario::load(&text, &[]).expect("is valid"), 1, Options::default());
    assert!(of_offsets.kept() && forgotten(&of_offsets) > 0, "{:?}", of_offsets.violations);

    let stays = text.replace("unsubscribe", "commit").replace("subscribe", "commit");
    let in_use = simulate(&scenario::load(&stays, &[]).expect("is valid"), 1, Options::default());
    assert!(in_use.kept() && forgotten(&in_use) == 0, "offsets of a topic that a member reads stay");
}

#[test]
fn a_slow_log_stops_healthy_ones_through_the_request_handlers_that_they_share() {
    let file = trial_tests::root().join("scenarios/disks/slow-log-holds-all-handlers.scenario.json");
    let text = std::fs::read_to_string(file).expect("can be read");
    let limit = r#""require": [{ "produce_latency": { "client": "shop", "max": "1s" } }], "phases""#;
    let text = text.replace(r#""phases""#, limit);
    for (handlers, kept) in [("2", false), ("16", true)] {
        let text = text.replace(r#""num.io.threads": 2"#, &format!(r#""num.io.threads": {handlers}"#));
        let run = simulate(&scenario::load(&text, &[]).expect("is valid"), 1, Options::default());
        assert_eq!(run.kept(), kept, "{handlers} handlers: {:?}", run.violations);
        assert!(run.events["request.done"] > 1_000, "{:?}", run.events);
    }
}

#[test]
fn a_scenario_that_cannot_be_used_says_why() {
    let missing = scenario::open("replication/nowhere").expect_err("is not there");
    assert!(missing.to_string().contains("replication/nowhere cannot be read"), "{missing}");
    let file = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("library.scenario.json");
    std::fs::write(&file, "{\n  \"version\": 1,\n  \"nam\": \"x\"\n}").expect("can be written");
    let wrong = scenario::open(&file).expect_err("has a mistake");
    // `unwrap` prints the lines as they are.
    assert!(format!("{wrong:?}").contains("library.scenario.json:3:3\n"), "{wrong:?}");
}
