//! `--properties`: gives a scenario the settings of an existing cluster.

use std::{collections::BTreeMap, path::Path};

use trial_serve::existing::{ClusterSettings, ExistingCluster};

use super::{Exit, Output};
use crate::{
    scenario::{
        self, Scenario,
        file::{Config, Topology},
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

/// Reads the file and puts its settings in place of the scenario's. Prints what is left out.
pub fn put(scenario: &mut Scenario, file: &Path, output: &mut Output) -> Result<(), Exit> {
    let wrong = |why: &str| format!("--properties {}: {why}", file.shown());
    let read = ExistingCluster::read(file)
        .and_then(|cluster| Ok((cluster.settings().map_err(|error| error.to_string())?, cluster)));
    let (settings, cluster) = read.map_err(|why| output.fail(Exit::Usage, &wrong(&why)))?;
    for note in settings.left_out.notes() {
        output.note(&format!("note: {}\n", wrong(&note)));
    }
    if cluster.is_empty() {
        output.note(&format!("note: {}\n", wrong("this file has no settings")));
    }
    if !cluster.topics.is_empty() {
        let note = "only settings are taken, no topics: `trial new NAME --from` makes a scenario with both";
        output.note(&format!("note: {}\n", wrong(note)));
    }
    take(&mut scenario.topology, &settings);
    // Settings that are fine alone can contradict each other, or the scenario's topics.
    let text = serde_json::to_string(&scenario).expect("a scenario can be written as JSON");
    if let Err(problems) = scenario::load(&text, &[]) {
        let titles: Vec<String> = problems.iter().map(|problem| problem.title.clone()).collect();
        return Err(output.fail(Exit::Usage, &wrong(&titles.join("\n"))));
    }
    Ok(())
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
