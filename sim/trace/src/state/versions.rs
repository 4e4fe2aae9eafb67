//! The version of Kafka that each node runs, and the features of the cluster.

use std::collections::BTreeMap;

use trial_model::{
    config::Release,
    event::Event,
    protocol::features::{FEATURES, FeatureLevels, METADATA_VERSION, NamedLevel},
    units::{NodeId, Offset},
};

/// Versions and features, as events tell them.
#[derive(Clone, Debug, Default)]
pub struct Versions {
    /// The nodes whose newest process runs an older version than the newest.
    older: BTreeMap<NodeId, Release>,
    /// The level of each feature in the newest record about it.
    levels: BTreeMap<String, (Offset, u16)>,
    /// Whether the first records are committed, so that the cluster has its features.
    has_begun: bool,
}

impl Versions {
    /// Processes an event of a node.
    #[inline]
    pub fn apply(&mut self, node: NodeId, event: &Event) {
        match event {
            Event::VersionStarted { release } => drop(self.older.insert(node, *release)),
            Event::BrokerRegistered { .. } => self.has_begun = true,
            Event::FeatureLevelChanged { feature, level, at, .. } => {
                let known = self.levels.entry(feature.clone()).or_default();
                *known = (*known).max((*at, *level));
            }
            _ => {}
        }
    }

    /// A process has started.
    pub fn started(&mut self, node: NodeId) {
        self.older.remove(&node);
    }

    /// Whether a node runs the newest version.
    pub fn is_newest(&self, node: NodeId) -> bool {
        !self.older.contains_key(&node)
    }

    /// A cluster that began with the newest `metadata.version` has no records for its first levels.
    fn levels(&self) -> FeatureLevels {
        let first = (!self.levels.contains_key(METADATA_VERSION)).then(FeatureLevels::default);
        let level = |name| self.levels.get(name).map(|it| it.1).or(first.map(|it| it.of(name)));
        FeatureLevels(FEATURES.map(|feature| level(feature.name).unwrap_or(0)))
    }

    /// The nodes that do not support a feature of the cluster, each with its version and the first such feature.
    pub fn too_old(&self) -> impl Iterator<Item = (NodeId, Release, NamedLevel<'static>)> {
        let older = self.older.iter().filter(|_| self.has_begun);
        older.filter_map(|(node, release)| Some((*node, *release, self.levels().unknown_to(*release)?)))
    }
}
