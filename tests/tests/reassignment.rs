//! Partitions move to other brokers, whatever dies meanwhile.

use std::sync::{Arc, Mutex};

use trial::{
    Options, Run,
    scenario::{self, Change},
    simulate,
    trace::{Reader, Step, names::RunNames, world_event::WorldEvent},
};
use trial_model::{event::Event, time::Instant};
use trial_tests::root;

/// The second and the text of each step of a move, and of each answer to the operator.
#[derive(Clone, Default)]
struct Moves(Arc<Mutex<Vec<(u64, String)>>>);

impl Reader for Moves {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        let is_told = |it: &&Event| match it {
            Event::AdminDone { what, error } => what.contains("move") && error.is_some(),
            _ => matches!(it, Event::ReplicasMoved { active: true, .. }),
        };
        let told = step
            .events
            .iter()
            .filter(is_told)
            .map(|it| (step.at.0 / 1_000_000_000, it.show(names).to_string()));
        self.0.lock().expect("no test has panicked").extend(told);
    }

    fn world(&mut self, _: Instant, _: &WorldEvent, _: &RunNames) {}
}

fn load(set: &[(&str, &str)]) -> Result<trial::Scenario, String> {
    let file = root().join("scenarios/operators/broker-dies-during-reassignment.scenario.json");
    let change = |(path, value): &(&str, &str)| Change {
        path: path.split('.').map(String::from).collect(),
        value: serde_json::from_str(value).expect("it is JSON"),
    };
    let text = std::fs::read_to_string(file).expect("the scenario exists");
    scenario::load(&text, &set.iter().map(change).collect::<Vec<_>>()).map_err(|all| all[0].title.clone())
}

fn moves(set: &[(&str, &str)]) -> Vec<(u64, String)> {
    let (scenario, moves) = (load(set).expect("the changes fit"), Moves::default());
    let run: Run =
        simulate(&scenario, 2, Options { readers: vec![Box::new(moves.clone())], ..Options::default() });
    assert!(run.violations.is_empty() && run.lost.is_empty(), "{:?}", run.violations);
    moves.0.lock().expect("no test has panicked").clone()
}

const BEGUN: &str = "orders-0 replicas 4 2 3 1, adding {4} removing {1}";
const ENDED: &str = "orders-0 replicas 4 2 3, none moving";
const VICTIM: &str = "faults.0.do.crash.node";

#[test]
fn a_move_waits_only_for_the_broker_that_it_goes_to() {
    // The victim is back at 15.5 s.
    for (victim, ends_before_that) in
        [("broker-1", true), ("broker-2", true), ("controller:active", true), ("broker-4", false)]
    {
        let all = moves(&[(VICTIM, &format!("\"{victim}\""))]);
        assert_eq!(all.iter().map(|it| it.1.as_str()).collect::<Vec<_>>(), [BEGUN, ENDED], "{victim}");
        assert_eq!(all[1].0 < 15, ends_before_that, "{victim}: {all:?}");
    }
}

#[test]
fn a_move_that_waits_can_be_cancelled_once() {
    let cancel = r#"{ "cancel_reassignment": { "partition": "orders-0" } }"#;
    let steps = format!(
        r#"[{{ "at": "8s", "do": {{ "reassign": {{ "partition": "orders-0", "replicas": [4, 2, 3] }} }} }},
            {{ "at": "11s", "do": {cancel} }}, {{ "at": "12s", "do": {cancel} }}]"#
    );
    let all = moves(&[(VICTIM, "\"broker-4\""), ("workload.2.admin.steps", &steps)]);
    assert_eq!(all[1], (11, "orders-0 replicas 2 3 1, none moving".into()));
    assert!(all.len() == 3 && all[2].1.contains("NO_REASSIGNMENT_IN_PROGRESS"), "{all:?}");
}

#[test]
fn replicas_that_cannot_be_are_named() {
    let replicas = "workload.2.admin.steps.0.do.reassign.replicas";
    for (path, value, title) in [
        (replicas, "[4, 9]", "there is no broker 9; there are brokers 1 to 4"),
        (replicas, "[4, 4]", "broker 4 is listed twice"),
        (replicas, "[]", "a partition needs at least one replica"),
        ("topology.coordination", "\"zookeeper\"", "only a znode moves replicas"),
    ] {
        let found = load(&[(path, value)]).expect_err(value);
        assert!(found.ends_with(title), "{found}");
    }
}
