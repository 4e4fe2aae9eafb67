//! The features of a cluster and their levels. KIP-584, KIP-1022.

pub use super::api::{api_versions::*, update_features::*};
use crate::config::{MetadataVersion, Release};

/// The feature that decides on the rules of transactions (KIP-890).
pub const TRANSACTION_VERSION: &str = "transaction.version";
/// The feature that decides on the format of the metadata (KIP-778).
pub const METADATA_VERSION: &str = "metadata.version";
/// The feature of eligible leader replicas (KIP-966).
pub const ELIGIBLE_LEADERS: &str = "eligible.leader.replicas.version";
/// The feature of the consumer groups of KIP-848.
pub const GROUP_VERSION: &str = "group.version";
/// The feature of share groups (KIP-932).
pub const SHARE_VERSION: &str = "share.version";
/// The feature of streams groups (KIP-1071). Its level changes nothing: brokers have no such groups.
pub const STREAMS_VERSION: &str = "streams.version";
/// The feature of a quorum whose voters can change (KIP-853).
pub const KRAFT_VERSION: &str = "kraft.version";

/// A feature with the levels that the newest version of Kafka supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Feature {
    /// Kafka's name.
    pub name: &'static str,
    /// The lowest level.
    pub lowest: u16,
    /// The highest level.
    pub highest: u16,
}

const fn feature(name: &'static str, lowest: u16, highest: u16) -> Feature {
    Feature { name, lowest, highest }
}

/// The features of a cluster, in the order of their names.
pub const FEATURES: [Feature; 7] = [
    feature(ELIGIBLE_LEADERS, 0, 1),
    feature(GROUP_VERSION, 0, 1),
    feature(KRAFT_VERSION, 0, 1),
    feature(METADATA_VERSION, 7, MetadataVersion::NEWEST.0),
    feature(SHARE_VERSION, 0, 1),
    feature(STREAMS_VERSION, 0, 1),
    feature(TRANSACTION_VERSION, 0, 2),
];

impl Feature {
    /// The feature with this name.
    pub fn named(name: &str) -> Option<&'static Feature> {
        FEATURES.iter().find(|feature| feature.name == name)
    }

    /// The highest level that a version of Kafka supports. Zero if it does not know the feature.
    pub fn highest_in(&self, release: Release) -> u16 {
        match self.name {
            METADATA_VERSION => release.metadata_version().0,
            KRAFT_VERSION => self.highest,
            SHARE_VERSION if release < Release::V4_1 => 0,
            STREAMS_VERSION if release < Release::V4_2 => 0,
            _ if release == Release::V3_9 => 0,
            _ => self.highest,
        }
    }

    /// The level that a new cluster with this `metadata.version` gets (KIP-1022).
    pub fn first_level(&self, metadata: MetadataVersion) -> u16 {
        let since = |name| if Some(metadata) >= MetadataVersion::named(name) { self.highest } else { 0 };
        match self.name {
            METADATA_VERSION => metadata.0,
            GROUP_VERSION => since("4.0-IV0"),
            TRANSACTION_VERSION => since("4.0-IV2"),
            ELIGIBLE_LEADERS => since("4.1-IV0"),
            SHARE_VERSION => since("4.2-IV0"),
            STREAMS_VERSION => since("4.2-IV1"),
            _ => 0,
        }
    }
}

/// A level as people write it: `metadata.version 4.0-IV3`, `group.version 1`.
#[derive(Clone, Copy, Debug)]
pub struct NamedLevel<'a>(pub &'a str, pub u16);

impl core::fmt::Display for NamedLevel<'_> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match *self {
            NamedLevel(METADATA_VERSION, level) => write!(f, "{METADATA_VERSION} {}", MetadataVersion(level)),
            NamedLevel(feature, level) => write!(f, "{feature} {level}"),
        }
    }
}

/// The level of each of [`FEATURES`] in a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeatureLevels(pub [u16; FEATURES.len()]);

/// Those of a new cluster with fixed voters.
impl Default for FeatureLevels {
    fn default() -> FeatureLevels {
        FeatureLevels(FEATURES.map(|feature| feature.first_level(MetadataVersion::NEWEST)))
    }
}

impl FeatureLevels {
    /// Each feature with its level.
    pub fn iter(self) -> impl Iterator<Item = (&'static Feature, u16)> {
        FEATURES.iter().zip(self.0)
    }

    /// The level of a feature. Zero for an unknown one.
    pub fn of(self, name: &str) -> u16 {
        self.iter().find(|(feature, _)| feature.name == name).map_or(0, |(_, level)| level)
    }

    /// The first feature whose level a version of Kafka does not support.
    pub fn unknown_to(self, release: Release) -> Option<NamedLevel<'static>> {
        let unknown = self.iter().find(|(feature, level)| *level > feature.highest_in(release));
        unknown.map(|(feature, level)| NamedLevel(feature.name, level))
    }
}
