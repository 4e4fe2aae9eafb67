//! The versions of Kafka that servers run, and the `metadata.version` with which a cluster begins.

use std::collections::BTreeMap;

use trial_model::{
    config::{ConfigValue, MetadataVersion, Release},
    units::NodeId,
};

use super::{
    file::{Action, Config, Kafka, Scenario, Topology},
    values::Setting,
};

const KAFKA_VERSION: &str = "kafka.version";

impl Topology {
    /// The version of Kafka with which a server starts.
    pub fn release_of(&self, node: NodeId) -> Release {
        let common = if self.voters().any(|voter| voter == node) {
            &self.controller_config
        } else {
            &self.broker_config
        };
        let of = |config: &Config| Release::parse(&config.get(KAFKA_VERSION)?.0);
        self.node_config.get(&node.to_string()).and_then(of).or_else(|| of(common)).unwrap_or_default()
    }

    /// The `metadata.version` in `controller_config`, or else the highest one that all servers know.
    pub fn first_metadata_version(&self) -> MetadataVersion {
        let set = self.controller_config.get("metadata.version").and_then(|it| MetadataVersion::named(&it.0));
        let is_mixed = [&self.broker_config, &self.controller_config]
            .into_iter()
            .chain(self.node_config.values())
            .any(|it| it.contains_key(KAFKA_VERSION));
        let servers = (1..=self.brokers).map(NodeId::broker).chain(self.voters()).take_while(|_| is_mixed);
        set.unwrap_or_else(|| {
            servers.map(|node| self.release_of(node)).min().unwrap_or_default().metadata_version()
        })
    }
}

impl Scenario {
    /// The version or folder of each Apache Kafka that a server runs at some time. Empty for a run of the model.
    /// The release of `upgrade_from` stands under `None`.
    pub fn installed_kafkas(&self) -> BTreeMap<Option<Release>, &str> {
        let Some(kafka) = &self.kafka else { return BTreeMap::new() };
        let first = self.servers().map(|node| self.first_kafka(node));
        let later = self
            .faults
            .iter()
            .filter_map(|fault| if let Action::Upgrade(it) = &fault.act { it.release() } else { None });
        let later = later
            .chain(kafka.upgrade_from.as_ref().map(|_| Release::NEWEST))
            .map(|it| kafka.installed_by(it));
        let version = |it: Option<Release>| match it {
            Some(release) => last_release_of(release),
            None => kafka.upgrade_from.as_deref(),
        };
        first.chain(later).map(|it| (it, version(it).unwrap_or(&kafka.version))).collect()
    }

    /// Which of [`Scenario::installed_kafkas`] a server starts with.
    pub fn first_kafka(&self, node: NodeId) -> Option<Release> {
        self.kafka.as_ref().is_none_or(|it| it.upgrade_from.is_none()).then(|| self.topology.release_of(node))
    }

    /// Tells the checks and the clients that all servers start with the release of `upgrade_from`.
    pub fn start_with_first_release(&mut self) {
        let Some(release) = self.kafka.as_ref().and_then(Kafka::first_release) else { return };
        let Topology { broker_config, controller_config, node_config, .. } = &mut self.topology;
        for config in [broker_config, controller_config].into_iter().chain(node_config.values_mut()) {
            config.insert(KAFKA_VERSION.into(), Setting(release.name().into()));
        }
    }
}

impl Kafka {
    /// The model's version that is nearest to `upgrade_from`.
    fn first_release(&self) -> Option<Release> {
        let numbers = Kafka::numbers_of(self.upgrade_from.as_ref()?);
        Release::all().find(|it| Kafka::numbers_of(&format!("{it}.0")) >= numbers).or(Some(Release::NEWEST))
    }

    /// Which of [`Scenario::installed_kafkas`] an `upgrade` installs. A rollback returns to `upgrade_from`.
    pub fn installed_by(&self, to: Release) -> Option<Release> {
        (to == Release::NEWEST || self.first_release() != Some(to)).then_some(to)
    }
}

/// The release that runs where a scenario has an older `kafka.version` than the newest.
fn last_release_of(release: Release) -> Option<&'static str> {
    let minor = format!("{release}.");
    super::kafka::Kafka::SUPPORTED.into_iter().find(|it| release != Release::NEWEST && it.starts_with(&minor))
}
