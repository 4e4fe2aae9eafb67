//! The comparison, with facts that are written by hand.

use super::{facts::Severity, victims::Hit, *};

const SECOND: u64 = 1_000_000_000;

/// A run that passes, with one fault.
fn passing() -> Facts {
    hitting("a leader of orders", "the leader of orders-0")
}

fn hitting(role: &str, exactly: &str) -> Facts {
    let [roles, exact_roles] =
        [role, exactly].map(|it| vec![std::collections::BTreeSet::from([it.to_string()])]);
    let hit = Hit { id: "kill".into(), trigger: "at 5s".into(), roles, exact_roles };
    Facts { verdict: "PASS".into(), hits: vec![hit], ..Facts::default() }
}

fn with(mut facts: Facts, severity: Severity) -> Facts {
    facts.finding("the check no_loss", "fails", severity);
    facts
}

fn failing() -> Facts {
    with(passing(), Severity::Failure)
}

fn leaderless(seconds: u64) -> Facts {
    Facts { figures: [(Figure::WithoutLeader, seconds * SECOND)].into(), ..passing() }
}

/// The first run of the model is the one in question.
fn confirm(model: &[Facts], kafka: &[Facts]) -> Confirmation {
    let mut more = Box::new(Vec::from(model).into_iter());
    let model = ModelRuns {
        first: more.next().unwrap(),
        unjudged: Default::default(),
        others: Vec::new(),
        more,
        with_settings_of_kafka: None,
    };
    let mut staged =
        Staged { scenario: Err(String::new()), left_out: Vec::new(), known_differences: Vec::new(), model };
    let runs = kafka.iter().map(|it| staged.compare(it)).collect();
    staged.confirmation("test", "4.3.1", runs)
}

#[test]
fn a_failure_of_kafka_alone_differs_although_other_seeds_have_it_and_other_runs_agree() {
    let it = confirm(&[passing(), failing()], &[passing(), failing(), passing()]);
    assert_eq!(it.answer, Answer::Parts);
    assert!(it.text().contains("model   no (it has this with 1 of 2 seeds)"), "{}", it.text());
}

#[test]
fn other_seeds_run_until_one_has_the_state_of_kafka() {
    let model = ["1", "2", "3", "none"].map(|leader| {
        let mut facts = passing();
        facts.state("the leader", leader);
        facts
    });
    for (nth, answer, seeds) in [(0, Answer::Agrees, 1), (1, Answer::Agrees, 2), (3, Answer::Parts, 3)] {
        let it = confirm(&model[..3], &model[nth..=nth]);
        assert_eq!((it.answer, it.model_seeds), (answer, seeds));
    }
}

#[test]
fn a_figure_differs_beyond_a_factor_of_two_from_all_seeds() {
    let answer = |seconds| confirm(&[leaderless(8), leaderless(10)], &[leaderless(seconds)]).answer;
    assert_eq!([3, 4, 20, 21].map(answer), [Answer::Parts, Answer::Agrees, Answer::Agrees, Answer::Parts]);
    assert_eq!(confirm(&[leaderless(0)], &[leaderless(1)]).answer, Answer::Agrees);
    assert_eq!(confirm(&[leaderless(0)], &[leaderless(0), leaderless(2)]).answer, Answer::Parts);
}

#[test]
fn text_and_json_have_the_model_beside_kafka() {
    let it = confirm(&[leaderless(8)], &[leaderless(9)]);
    assert!(it.text().contains("\n  max time without a leader   8.0 s   9.0 s\n"), "{}", it.text());
    let json = serde_json::to_value(&it).unwrap();
    assert_eq!(json["figures"]["without_leader"], 8 * SECOND);
    assert_eq!(json["runs"][0]["figures"]["without_leader"], 9 * SECOND);
}

#[test]
fn a_failure_of_the_model_must_come_about_in_one_run() {
    assert_eq!(confirm(&[failing(), failing()], &[passing()]).answer, Answer::Parts);
    assert_eq!(confirm(&[failing(), passing()], &[passing()]).answer, Answer::NotStaged);
    assert_eq!(confirm(&[failing(), failing()], &[passing(), failing()]).answer, Answer::Agrees);
}

#[test]
fn an_incidental_finding_may_be_missing_by_chance_but_not_be_new() {
    let incidental = || with(passing(), Severity::Incidental);
    let it = confirm(&[incidental(), passing()], &[passing()]);
    assert!(it.answer == Answer::Agrees && it.text().contains("only in the model, "));
    assert_eq!(confirm(&[incidental(), incidental()], &[passing()]).answer, Answer::Parts);
    assert_eq!(confirm(&[passing(), incidental()], &[incidental()]).answer, Answer::NotStaged);
}

#[test]
fn a_fault_that_hits_another_role_is_not_reproduced() {
    let other = || hitting("a standby controller", "a standby controller");
    let because = confirm(&[passing()], &[other()]).because.unwrap();
    assert_eq!(because, "the fault `kill` (at 5s) hit a leader of orders only in the model");
    assert!(confirm(&[passing()], &[Facts::default()]).because.unwrap().ends_with("never came"));
    assert_eq!(confirm(&[passing()], &[passing(), other()]).answer, Answer::Agrees);
    assert_eq!(
        confirm(&[passing()], &[passing(), with(other(), Severity::Failure)]).answer,
        Answer::NotStaged
    );
}

#[test]
fn another_partition_matters_only_if_the_results_differ() {
    let other = || hitting("a leader of orders", "the leader of orders-2");
    assert_eq!(confirm(&[passing()], &[other()]).answer, Answer::Agrees);
    assert_eq!(confirm(&[failing()], &[other()]).answer, Answer::NotStaged);
}

#[test]
fn a_server_that_dies_differs_also_if_a_fault_never_came() {
    assert_eq!(confirm(&[passing()], &[with(Facts::default(), Severity::Fatal)]).answer, Answer::Parts);
}

#[test]
fn a_cure_needs_the_outage_on_kafka_and_the_same_faults() {
    let answer = |before: Facts, after: Option<Facts>| {
        let after = after.map(|it| confirm(&[passing()], &[it]));
        Cure::of("no_loss", "acks=all", confirm(&[failing()], &[before]), after).answer
    };
    assert_eq!(answer(failing(), Some(passing())), Answer::Agrees);
    assert_eq!(answer(failing(), Some(failing())), Answer::Parts);
    assert_eq!(answer(failing(), Some(Facts::default())), Answer::NotStaged);
    assert_eq!(answer(passing(), None), Answer::NotStaged);
}

#[test]
fn a_fault_hits_the_leader_of_a_topic_that_is_created_again_later() {
    let text = r#"{ "version": 1, "name": "it", "phases": { "chaos": "3s", "start": "under_load" },
        "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "orders" }] },
        "workload": [{ "admin": { "name": "admin", "steps": [
            { "at": "2s", "do": { "delete_topic": { "topic": "orders" } } },
            { "at": "2500ms", "do": { "create_topic": { "name": "orders" } } }] } }],
        "faults": [{ "id": "nap", "when": { "at": "1500ms" }, "do": { "pause": { "node": "broker-1" } }, "for": "1ms" }] }"#;
    let facts = watched(&serde_json::from_str(text).unwrap(), 1, None, &[]).0;
    assert!(facts.hits[0].roles[0].contains("a leader of orders"), "{:?}", facts.hits);
}

#[test]
fn a_difference_that_comes_from_a_key_of_the_model_is_not_held_against_kafka() {
    let text = include_str!(
        "../../../../scenarios/regressions/transaction-times-out-while-the-application-aborts.scenario.json"
    );
    let scenario: Scenario = serde_json::from_str(text).unwrap();
    let mut staged = Staged::of(&scenario, 1, "4.3.1");
    // Kafka's first epoch is 0. Its producer gets INVALID_PRODUCER_EPOCH then, and no other producer id.
    let on_kafka = serde_json::from_str(&text.replace("32765", "0")).unwrap();
    let kafka = Facts { hits: staged.model.first.hits.clone(), ..watched(&on_kafka, 1, None, &[]).0 };
    let played = staged.compare(&kafka);
    assert_eq!(played.answer, Answer::NotStaged, "{played:?}");
    assert!(played.because.unwrap().contains("with the settings that Kafka can have"));

    let mut slower = kafka.clone();
    slower.figures.insert(Figure::WithoutLeader, 60 * SECOND);
    assert_eq!(staged.compare(&slower).answer, Answer::Parts);
    staged.model.with_settings_of_kafka = None;
    assert_eq!(staged.compare(&kafka).answer, Answer::Parts);
}

#[test]
fn the_settings_of_kafka_get_as_many_seeds_as_those_of_the_scenario() {
    let text = include_str!(
        "../../../../scenarios/regressions/static-leader-learns-of-a-partition-before-its-assignment.scenario.json"
    );
    let mut staged = Staged::of(&serde_json::from_str(text).unwrap(), 0x9ca9_95f7_d6ad_9610, "4.3.1");
    // Small segments make commits slower, and a group falls behind. Kafka has larger ones, and this latency.
    let mut kafka = staged.model.first.clone();
    kafka.figures.insert(Figure::EndToEndP50, 128_000_000);
    staged.model.more = Box::new(std::iter::empty());
    let because = staged.compare(&kafka).because.unwrap();
    assert_eq!(because, "p50 end-to-end latency: with the settings that Kafka can have, the model agrees");
}
