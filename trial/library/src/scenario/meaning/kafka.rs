//! Checks a scenario that runs on Apache Kafka's own servers.

use super::Checker;
use crate::scenario::file::{Actor, Kafka, Scenario};

pub fn check(it: &mut Checker<'_>) {
    let (scenario, root) = (it.scenario, it.root);
    let Some(kafka) = &scenario.kafka else { return };
    for refused in scenario.refused_by_kafka(trial_sim::check::not_judged_on_kafka) {
        let at = refused
            .path
            .iter()
            .fold(root, |at, step| step.parse().map_or_else(|_| at.key(step), |nth| at.nth(nth)));
        it.report_at(at, format!("Apache Kafka's servers cannot have {}", refused.what), refused.why);
    }
    if kafka.upgrade_from.as_deref().is_some_and(|it| Kafka::numbers_of(it).is_none()) {
        it.report_at(
            root.key("kafka").key("upgrade_from"),
            "this is no release of Kafka",
            "such as \"3.9.1\"",
        );
    }
    check_start(it, scenario, ["start", "first_election"]);
    // The second cluster gets clients of the first, which must be valid.
    if !it.problems.is_empty() {
        return;
    }
    let of_second = ["second_cluster_start", "second_cluster_election"];
    match scenario.of_other_cluster() {
        Some(other) => check_start(it, &other, of_second),
        None => {
            for at in of_second.map(|key| root.key("kafka").key(key)).into_iter().filter(|at| at.exists()) {
                it.report_at(at, "the scenario has no `second_cluster`", "remove this");
            }
        }
    }
}

/// Checks the planned start of the first cluster of `scenario`.
fn check_start(it: &mut Checker<'_>, scenario: &Scenario, [start_key, election_key]: [&str; 2]) {
    let (root, Some(kafka)) = (it.root, &scenario.kafka) else { return };
    if let Some(start) = kafka.start.as_ref().filter(|_| it.problems.is_empty()) {
        let brokers = (1..=scenario.topology.brokers).map(|nth| format!("broker-{nth}"));
        let servers: Vec<String> =
            brokers.chain(scenario.topology.voters().map(|it| it.to_string())).collect();
        let topics: Vec<String> = scenario.topology.topics.iter().map(|it| it.name.clone()).collect();
        let unplaced = scenario.topics_without_assignment();
        let all_topics = [&topics[..], &unplaced[..]].concat();
        let consumers: Vec<String> = (scenario.clients().into_iter())
            .filter(|it| matches!(scenario.workload[it.actor], Actor::Consumer(_)))
            .map(|it| it.name)
            .collect();
        let clients: Vec<String> = scenario.clients().into_iter().map(|it| it.name).collect();
        for (key, named, known) in [
            ("consumers", Vec::from_iter(start.consumers.keys()), &consumers[..]),
            ("first_metadata", Vec::from_iter(start.first_metadata.keys()), &clients[..]),
            ("brokers", Vec::from_iter(start.brokers.keys()), &servers[..]),
            ("topics", Vec::from_iter(start.topics.keys()), &topics[..]),
            ("assignments", Vec::from_iter(start.assignments.keys()), &unplaced[..]),
            ("first_isr", Vec::from_iter(start.first_isr.keys()), &all_topics[..]),
        ] {
            for name in named.into_iter().filter(|name| !known.contains(name)) {
                let at = root.key("kafka").key(start_key).key(key).key(name);
                it.report_at(at, format!("unknown name {name:?}"), format!("one of {}", known.join(", ")));
            }
        }
        let count = scenario.topology.brokers;
        for (name, isr) in &start.first_isr {
            if let Some(nth) = isr.iter().find(|nth| !(1..=count).contains(*nth)) {
                let at = root.key("kafka").key(start_key).key("first_isr").key(name);
                it.report_at(at, format!("there is no broker-{nth}"), format!("from 1 to {count}"));
            }
        }
    }
    if kafka.start.as_ref().is_some_and(|it| it.head_start.is_some()) && !scenario.allows_head_start() {
        it.report_at(
            root.key("kafka").key(start_key).key("head_start"),
            "this scenario cannot have a head start",
            "a start under load, without programs or `require`; two clusters need the same one",
        );
    }
    let controllers = scenario.topology.controllers;
    if let Some(first) = kafka.first_election.filter(|it| !(1..=controllers).contains(&it.controller)) {
        let at = root.key("kafka").key(election_key).key("controller");
        it.report_at(
            at,
            format!("there is no controller-{}", first.controller),
            format!("from 1 to {controllers}"),
        );
    }
}
