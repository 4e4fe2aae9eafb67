//! `--properties`: gives a scenario the settings of an existing cluster and of its clients. The numbers of nodes, the
//! topics and the faults stay those of the scenario.

use std::{collections::BTreeMap, path::Path};

use trial_model::printable::printable;
use trial_serve::existing::{ClusterSettings, ExistingCluster};

use super::{Exit, Output};
use crate::starter::{
    clients,
    plan::{self, FIRST_VOTERS, RACK},
};
use crate::{
    scenario::{
        self, Scenario,
        file::{Config, Coordination, Quota, Racks, Topology},
        values::Setting,
    },
    shown::ShowPath,
};

/// Keys that set the same in different units. The smallest unit wins, so a new value must replace the old ones.
const UNITS: [[&str; 3]; 3] = [
    ["log.retention.hours", "log.retention.minutes", "log.retention.ms"],
    ["log.roll.hours", "", "log.roll.ms"],
    ["log.roll.jitter.hours", "", "log.roll.jitter.ms"],
];

/// The keys that mean nothing to a cluster on ZooKeeper.
const OF_KRAFT: [&str; 3] = ["kafka.version", "metadata.version", FIRST_VOTERS];

/// Reads the file and puts its settings in place of the scenario's. Prints what is left out.
pub fn put(scenario: &mut Scenario, file: &Path, output: &mut Output) -> Result<(), Exit> {
    let wrong = |why: &str| format!("--properties {}: {why}", file.shown());
    let mut notes = Vec::new();
    let changed = ExistingCluster::read(file).and_then(|cluster| change(scenario, &cluster, &mut notes));
    notes.iter().for_each(|note| output.note(&crate::starter::existing::note_lines(&wrong(note))));
    changed.map_err(|why| output.fail(Exit::Usage, &wrong(&why)))
}

fn change(scenario: &mut Scenario, cluster: &ExistingCluster, notes: &mut Vec<String>) -> Result<(), String> {
    let mut settings = cluster.settings().map_err(|error| error.to_string())?;
    notes.extend([cluster.notes.clone(), settings.notes.clone(), settings.left_out.notes()].concat());
    notes.extend(settings.security_left_out());
    notes.extend((!cluster.pods.is_empty()).then(|| {
        "probes and the sizes of volumes are left out: `trial new NAME --from` imports them".into()
    }));
    if cluster.is_empty() {
        notes.push("this file has no settings".into());
    }
    if !cluster.topics.is_empty() {
        notes.push(
            "only settings are taken, no topics: `trial new NAME --from` makes a scenario with both".into(),
        );
    }
    let topology = &mut scenario.topology;
    let brokers: u32 = cluster.nodes.iter().filter(|node| node.is_broker).map(|node| node.count).sum();
    if cluster.has_all_brokers && brokers != topology.brokers {
        notes.push(format!("the number of brokers stays {}. This file has {brokers}", topology.brokers));
    }
    if !cluster.nodes.is_empty() && !cluster.is_empty() {
        notes.extend(
            plan::unknown_version(cluster).map(|what| format!("{what}. It stays that of the scenario")),
        );
    }
    if !cluster.has_all_brokers || cluster.has_unnamed_racks {
        // The rack in the file of one broker is not that of all.
        let named = settings.brokers.remove(RACK);
        if topology.racks().next().is_none() {
            let racks = plan::racks(cluster, topology.brokers, notes);
            topology.racks = (!racks.is_empty()).then_some(Racks::Names(racks)).or(topology.racks.take());
        } else if named.is_some() || cluster.has_unnamed_racks {
            notes.push(
                "the brokers have racks, but it is not known which. They stay those of the scenario".into(),
            );
        }
    }
    take(topology, &settings);
    take_coordination(topology, cluster, &settings, notes);
    for quota in &cluster.quotas {
        let names = [("user", &quota.user), ("client_id", &quota.client_id)];
        let names = names.into_iter().filter_map(|(key, name)| Some((key.to_owned(), name.clone()?.into())));
        let limits = quota.limits.iter().map(|(key, limit)| (key.clone(), clients::setting(limit)));
        let new: Quota = crate::scenario::part_from_json(&names.chain(limits).collect())
            .map_err(|error| error.to_string())?;
        topology.quotas.retain(|old| (&old.user, &old.client_id) != (&new.user, &new.client_id));
        topology.quotas.push(new);
    }
    let mut whole = serde_json::to_value(&scenario).expect("a scenario can be written as JSON");
    clients::change_workload(&mut whole["workload"], &settings, notes);
    // Settings that are fine alone can contradict each other, or the scenario's topics.
    let loaded = scenario::load(&whole.to_string(), &[]).map_err(|problems| {
        problems.iter().map(|problem| printable(&problem.title)).collect::<Vec<_>>().join("\n")
    })?;
    if settings.producer.is_some() || settings.consumer.is_some() {
        scenario.workload = loaded.workload;
    }
    Ok(())
}

/// Puts the scenario on ZooKeeper if the cluster has one, or lets its voters change.
fn take_coordination(
    topology: &mut Topology,
    cluster: &ExistingCluster,
    settings: &ClusterSettings,
    notes: &mut Vec<String>,
) {
    if cluster.zookeeper.is_some() {
        if !topology.has_zookeeper() {
            notes.push("this cluster has ZooKeeper, and so has the scenario now".into());
        }
        topology.coordination = Coordination::ZooKeeper;
        replace(&mut topology.zookeeper_config, &settings.zookeeper);
    } else if topology.has_zookeeper() && !cluster.nodes.is_empty() {
        notes.push("the scenario stays on ZooKeeper, although this file names none".into());
    } else if cluster.voters_can_change {
        let voters = Setting(topology.voter_count().to_string());
        topology.controller_config.entry(FIRST_VOTERS.into()).or_insert(voters);
    }
    if topology.has_zookeeper() {
        let common = [&mut topology.broker_config, &mut topology.controller_config];
        for config in common.into_iter().chain(topology.node_config.values_mut()) {
            config.retain(|key, _| !OF_KRAFT.contains(&key.as_str()));
        }
    }
}

/// Replaces the settings of all nodes.
fn take(topology: &mut Topology, settings: &ClusterSettings) {
    let controllers = topology.voter_count();
    let kinds = [
        ("broker", topology.brokers, &mut topology.broker_config, &settings.brokers, &settings.each_broker),
        (
            "controller",
            controllers,
            &mut topology.controller_config,
            &settings.controllers,
            &settings.each_controller,
        ),
    ];
    for (kind, count, common, new, each) in kinds {
        replace(common, new);
        for nth in 1..=count {
            let name = format!("{kind}-{nth}");
            let none = BTreeMap::new();
            let own = each.get(nth as usize - 1).unwrap_or(&none);
            let before = topology.node_config.remove(&name);
            let mut config = before.unwrap_or_default();
            new.keys().for_each(|key| remove(&mut config, key));
            replace(&mut config, own);
            if !config.is_empty() {
                topology.node_config.insert(name, config);
            }
        }
    }
}

fn replace(config: &mut Config, new: &BTreeMap<String, String>) {
    new.keys().for_each(|key| remove(config, key));
    config.extend(new.iter().map(|(key, value)| (key.clone(), Setting(value.clone()))));
}

/// Removes a setting, whatever its unit.
fn remove(config: &mut Config, key: &str) {
    let same = UNITS.iter().find(|units| units.contains(&key));
    config.retain(|known, _| known != key && !same.is_some_and(|units| units.contains(&known.as_str())));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_settings_win_whatever_their_unit() {
        let text = r#"{ "version": 1, "name": "a", "phases": { "chaos": "1s" }, "topology": {
            "controllers": 1, "brokers": 3, "broker_config": { "log.retention.ms": 5, "num.partitions": 2 },
            "node_config": { "broker-1": { "log.retention.minutes": 7, "log.segment.bytes": 1000 } } } }"#;
        let mut topology = scenario::load(text, &[]).expect("the scenario is valid").topology;
        let file = "services:\n  a: { environment: { KAFKA_NODE_ID: 1, KAFKA_LOG_RETENTION_HOURS: 1 } }\n  \
                    b: { environment: { KAFKA_NODE_ID: 2, KAFKA_LOG_RETENTION_HOURS: 1, KAFKA_LOG_ROLL_MS: 9 } }";
        let cluster = ExistingCluster::of_text(file, None).expect("the file is fine");
        take(&mut topology, &cluster.settings().expect("the settings are fine"));
        let shown =
            |config: &Config| config.iter().map(|(key, it)| format!("{key}={}", it.0)).collect::<Vec<_>>();
        assert_eq!(shown(&topology.broker_config), ["log.retention.hours=1", "num.partitions=2"]);
        let nodes: Vec<_> =
            topology.node_config.iter().map(|(name, config)| (name.as_str(), shown(config))).collect();
        assert_eq!(
            nodes,
            [
                ("broker-1", vec!["log.segment.bytes=1000".to_owned()]),
                ("broker-2", vec!["log.roll.ms=9".to_owned()])
            ]
        );
    }
}
