//! Checks what operators change about servers: versions, log directories, voters and dynamic settings.

use trial_model::{
    config::{BrokerConfig, ConfigValue, Release},
    units::NodeId,
};
use trial_sim::scenario::{faults::Upgrade, operations::fields::SettingChanges};

use super::{Checker, Problem, config, topology::SERVERS};
use crate::scenario::{
    file::{Config, Topology},
    text::JsonLocation,
    values::Selector,
};

const FIRST_VOTERS: &str = "controller.quorum.initial.controllers";
/// The keys that mean nothing to a cluster on ZooKeeper.
const OF_KRAFT: [&str; 3] = ["kafka.version", "metadata.version", FIRST_VOTERS];

/// Reports settings of the topology that do not fit together.
pub fn check(it: &mut Checker<'_>) {
    let (topology, at) = (&it.scenario.topology, it.root.key("topology"));
    if topology.brokers > SERVERS || topology.voter_count() > SERVERS {
        return;
    }
    let common = [
        (&topology.broker_config, at.key("broker_config")),
        (&topology.controller_config, at.key("controller_config")),
    ];
    let own =
        topology.node_config.iter().map(|(node, config)| (config, at.key("node_config").key(node), false));
    for (config, here, is_common) in common.into_iter().map(|it| (it.0, it.1, true)).chain(own) {
        for key in OF_KRAFT.into_iter().filter(|key| config.contains_key(*key)) {
            if topology.has_zookeeper() {
                it.report(Problem::new(
                    format!("`{key}` needs KRaft"),
                    here.key(key).name(),
                    "not with ZooKeeper",
                ));
            } else if !is_common && key != "kafka.version" {
                let title = format!("`{key}` is the same for all controllers");
                it.report(Problem::new(title, here.key(key).name(), "set it in `controller_config`"));
            }
        }
    }
    let (first, count) = (first_voters(it), topology.voter_count());
    if first > count {
        let title = format!("{first} of {count} controllers cannot be the first voters");
        it.report_at(at.key("controller_config").key(FIRST_VOTERS), title, format!("expected 1 to {count}"));
    }
    let version = topology.first_metadata_version();
    let mut servers = topology.voters().chain((1..=topology.brokers).map(NodeId::broker));
    if let Some(node) = servers.find(|node| topology.release_of(*node).metadata_version() < version) {
        let release = topology.release_of(node);
        let title = format!("{node} runs Kafka {release}, which does not know metadata.version {version}");
        it.report_at(
            at.key("controller_config").key("metadata.version"),
            title,
            format!("expected at most {release}"),
        );
    }
}

fn first_voters(it: &Checker<'_>) -> u32 {
    it.scenario
        .topology
        .controller_config
        .get(FIRST_VOTERS)
        .and_then(|count| count.0.parse().ok())
        .unwrap_or(0)
}

/// Reports a version that does not exist.
pub fn upgrade(it: &mut Checker<'_>, upgrade: &Upgrade, at: JsonLocation<'_>) {
    if it.scenario.topology.has_zookeeper() {
        it.report_at(at, "`upgrade` needs KRaft", "not with ZooKeeper");
    } else if upgrade.release().is_none() {
        let title = format!("Trial has no Kafka {}", upgrade.to.0);
        it.report_at(at.key("to"), title, format!("expected {}", Release::expects(0, 0)));
    }
}

/// The settings of a broker, without the wrong ones. Those are reported where they stand.
fn settings_of(topology: &Topology, broker: NodeId) -> BrokerConfig {
    let mut config = BrokerConfig::default();
    let own = topology.node_config.get(&broker.to_string());
    topology
        .broker_config
        .iter()
        .chain(own.into_iter().flatten())
        .for_each(|(key, value)| drop(config.set(key, &value.0)));
    config
}

/// Reports a log directory that none of the brokers which a selector may mean has.
pub fn needs_dir(it: &mut Checker<'_>, brokers: &Selector, dir: &str, at: JsonLocation<'_>) {
    let topology = &it.scenario.topology;
    if topology.has_zookeeper() {
        return it.report_at(at, "several log directories need KRaft", "not with ZooKeeper");
    }
    let meant = (1..=topology.brokers.min(SERVERS))
        .filter(|nth| !matches!(brokers, Selector::Broker(one) if one != nth));
    let configs: Vec<BrokerConfig> = meant.map(|nth| settings_of(topology, NodeId::broker(nth))).collect();
    let dirs: Vec<_> = configs.iter().flat_map(BrokerConfig::disks).collect();
    if configs.is_empty() || dirs.iter().any(|known| *known.name == *dir) {
        return;
    }
    let help = match dirs.is_empty() {
        true => Some("write `\"log.dirs\": \"/data/a,/data/b\"` in `broker_config`".to_string()),
        false => it.suggest(dir, dirs.iter().map(|known| &*known.name)),
    };
    let problem = Problem::new(
        format!("there is no log directory `{dir}`"),
        at.bytes(),
        "not one of several in `log.dirs`",
    );
    it.report(problem.with_help(help));
}

/// Reports a controller that does not exist, or whose quorum has fixed voters.
pub fn needs_voter(it: &mut Checker<'_>, controller: u32, at: JsonLocation<'_>) {
    let count = it.scenario.topology.voter_count();
    if !(1..=count).contains(&controller) {
        let title = format!("there is no controller {controller}; there are controllers 1 to {count}");
        it.report_at(at, title, "unknown controller");
    } else if first_voters(it) == 0 {
        let help = format!("write `\"{FIRST_VOTERS}\": {}` in `controller_config`", count.min(3));
        it.report(
            Problem::new("the voters of this cluster are fixed", at.bytes(), "cannot change").with_help(help),
        );
    }
}

/// Reports keys and values that a running broker refuses.
pub fn dynamic_settings(it: &mut Checker<'_>, changes: &SettingChanges, at: JsonLocation<'_>) {
    let defaults = BrokerConfig::default();
    let value = |key: &str| crate::scenario::values::Setting(defaults.get(key).unwrap_or_default());
    let settings: Config =
        changes.iter().map(|(key, set)| (key.clone(), set.clone().unwrap_or_else(|| value(key)))).collect();
    config::check(it, &settings, at, defaults.clone());
    for key in changes.keys().filter(|key| defaults.get(key).is_some() && !BrokerConfig::is_dynamic(key)) {
        let title = format!("`{key}` cannot change while a broker runs");
        it.report(Problem::new(title, at.key(key).name(), "set it in `broker_config`"));
    }
}

/// Reports keys and values that a group cannot have.
pub fn group_settings(it: &mut Checker<'_>, changes: &SettingChanges, at: JsonLocation<'_>) {
    for (key, value) in changes {
        let Some(of_broker) = BrokerConfig::key_for_groups(key) else {
            let help = it.suggest(
                key,
                BrokerConfig::KEYS.iter().filter_map(|known| BrokerConfig::group_key(known.name)),
            );
            it.report(
                Problem::new(format!("a group has no setting `{key}`"), at.key(key).name(), "unknown key")
                    .with_help(help),
            );
            continue;
        };
        if let Some(Err(error)) = value.as_ref().map(|value| BrokerConfig::default().set(of_broker, &value.0))
        {
            it.report_at(at.key(key), error.to_string().replace(of_broker, key), "wrong value");
        }
    }
}
