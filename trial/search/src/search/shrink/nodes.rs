//! Shrinking pass: removes brokers and controllers.

use trial_sim::Scenario;

use super::{mend, shrinker::Shrinker};
use crate::scenario::{
    file::{Config, Racks, SecondCluster, Topic, Topology},
    values::{Selector, Setting},
};

/// Removes brokers and controllers. Later nodes move up by one number, and faults that name a removed node
/// are removed.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    if now.topology.combined > 0 {
        let mut dedicated = now.clone();
        dedicated.topology.combined = 0;
        shrinker.adopt(now, dedicated);
        fewer(shrinker, now, |it| it.topology.combined, without_combined);
    }
    // Tries a single controller first, since it is by far the simplest quorum. Removing one controller at a time would
    // pass through a quorum of two, which has no majority once one of them fails.
    let mut alone = now.clone();
    while alone.topology.voter_count() > 1 {
        alone = without_controller(&alone, alone.topology.voter_count());
    }
    shrinker.adopt(now, alone);
    fewer(shrinker, now, |it| it.topology.voter_count(), without_controller);
    fewer(shrinker, now, |it| it.topology.brokers, without_broker);
}

fn fewer(
    shrinker: &mut Shrinker<'_>,
    now: &mut Scenario,
    count: impl Fn(&Scenario) -> u32,
    without: impl Fn(&Scenario, u32) -> Scenario,
) {
    while count(now) > 1 {
        let found = (1..=count(now)).rev().any(|nth| {
            let candidate = without(now, nth);
            shrinker.adopt(now, candidate)
        });
        if !found {
            return;
        }
    }
}

/// The new number of node `nth` once node `gone` is removed.
fn renumbered(nth: u32, gone: u32) -> Option<u32> {
    match nth.cmp(&gone) {
        std::cmp::Ordering::Less => Some(nth),
        std::cmp::Ordering::Equal => None,
        std::cmp::Ordering::Greater => Some(nth - 1),
    }
}

fn without_combined(scenario: &Scenario, gone: u32) -> Scenario {
    let mut candidate = without_broker(&without_controller(scenario, gone), gone);
    candidate.topology.combined = scenario.topology.combined - 1;
    candidate
}

fn without_controller(scenario: &Scenario, gone: u32) -> Scenario {
    let mut candidate = scenario.clone();
    candidate.topology.set_voter_count(scenario.topology.voter_count() - 1);
    candidate.topology.combined = candidate.topology.combined_nodes().0;
    mend::rename_nodes(&mut candidate, |selector| match selector {
        Selector::Controller(nth) => renumbered(*nth, gone).map(Selector::Controller),
        Selector::ZooKeeper(nth) => renumbered(*nth, gone).map(Selector::ZooKeeper),
        other => Some(other.clone()),
    });
    candidate
}

fn without_broker(scenario: &Scenario, gone: u32) -> Scenario {
    let mut candidate = scenario.clone();
    candidate.topology.racks = racks_without(&scenario.topology, gone);
    candidate.topology.brokers -= 1;
    candidate.topology.combined = candidate.topology.combined_nodes().0;
    mend::rename_nodes(&mut candidate, |selector| match selector {
        Selector::Broker(nth) => renumbered(*nth, gone).map(Selector::Broker),
        other => Some(other.clone()),
    });
    let most = candidate.topology.brokers;
    let mut least_replicas = most;
    for topic in &mut candidate.topology.topics {
        leave_broker(topic, gone, most);
        least_replicas = least_replicas.min(topic.replication);
    }
    mend::created_topics(&mut candidate).for_each(|topic| leave_broker(topic, gone, most));
    limit_min_insync(&mut candidate.topology.broker_config, least_replicas);
    limit_min_insync(&mut candidate.topology.controller_config, least_replicas);
    candidate.second_cluster.iter_mut().for_each(|second| limit_mirror_replicas(second, most));
    candidate
}

/// Leaves the topics that the mirror creates in the first cluster at `most` replicas.
fn limit_mirror_replicas(second: &mut SecondCluster, most: u32) {
    let it = second.mirror.settings();
    let factors = match second.is_source {
        true => vec![
            ("replication.factor", it.replication_factor),
            ("checkpoints.topic.replication.factor", it.checkpoints_topic_replication_factor),
            ("offset.storage.replication.factor", it.offset_storage_replication_factor),
        ],
        false => vec![("offset-syncs.topic.replication.factor", it.offset_syncs_topic_replication_factor)],
    };
    for (key, _) in factors.into_iter().filter(|(_, replicas)| u32::from(*replicas) > most) {
        second.mirror.config.insert(key.into(), Setting(most.to_string()));
    }
}

/// The racks of the brokers that stay.
fn racks_without(topology: &Topology, gone: u32) -> Option<Racks> {
    let racks = topology.racks.as_ref()?;
    let stay = (1..=topology.brokers).filter(|nth| *nth != gone);
    Some(Racks::Names(stay.filter_map(|nth| racks.of(nth)).collect()))
}

/// Takes the replicas of a topic from broker `gone`, and leaves it at `most` replicas.
fn leave_broker(topic: &mut Topic, gone: u32, most: u32) {
    topic.replication = topic.replication.min(most);
    for replicas in topic.assignment.iter_mut().flatten() {
        *replicas = replicas.iter().filter_map(|nth| renumbered(*nth, gone)).collect();
    }
    limit_min_insync(&mut topic.config, topic.replication);
}

/// Lowers `min.insync.replicas` to the number of replicas.
fn limit_min_insync(config: &mut Config, replicas: u32) {
    if let Some(setting) = config.get_mut("min.insync.replicas")
        && setting.0.parse::<u32>().is_ok_and(|min| min > replicas)
    {
        *setting = Setting(replicas.to_string());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_after_a_removed_one_move_up_by_one_number() {
        let text = r#"{ "version": 1, "name": "it", "phases": { "chaos": "9s" },
            "topology": { "controllers": 1, "brokers": 3, "racks": 3,
              "node_config": { "broker-2": {}, "broker-3": {} },
              "topics": [{ "name": "t", "replication": 3, "assignment": [[3, 1, 2]],
                           "config": { "min.insync.replicas": 3 } }] },
            "workload": [{ "admin": { "name": "ops", "steps": [
              { "at": "1s", "do": { "create_topic": { "name": "u", "replication": 3 } } } ] } }],
            "faults": [
              { "id": "a", "when": { "at": "1s" }, "do": { "pause": { "node": "broker-2" } } },
              { "id": "b", "when": { "step": "a" }, "do": { "pause": { "node": "broker-3" } } },
              { "id": "c", "when": { "at": "1s" }, "do": { "pause": { "node": "broker-3" } } },
              { "id": "d", "when": { "at": "1s" }, "do": { "network_partition": { "sides": [["broker-1", "broker-2"], ["broker-3"]] } } }
            ] }"#;
        let scenario: Scenario = serde_json::from_str(text).expect("the scenario is valid");
        let less = without_broker(&scenario, 2);
        let topic = &less.topology.topics[0];
        assert_eq!((less.topology.brokers, topic.replication), (2, 2));
        assert_eq!(topic.assignment, Some(vec![vec![2, 1]]));
        assert_eq!(topic.config["min.insync.replicas"].0, "2");
        assert_eq!(less.topology.racks, Some(Racks::Names(vec!["a".into(), "c".into()])));
        assert_eq!(less.created_topics().next().map(|topic| topic.replication), Some(2));
        assert_eq!(less.topology.node_config.keys().collect::<Vec<_>>(), ["broker-2"]);
        // `a` named the removed broker, and `b` waited for `a`.
        let ids: Vec<&str> = less.faults.iter().map(|fault| fault.id.as_str()).collect();
        assert_eq!(ids, ["c", "d"]);
        let written = serde_json::to_string(&less.faults[1].act).expect("the value can be written as JSON");
        assert_eq!(written, r#"{"network_partition":{"sides":[["broker-1"],["broker-2"]],"one_way":false}}"#);
    }
}
