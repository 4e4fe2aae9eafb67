//! The parts of an image that a cluster has only through its operators: versions, log directories, changed settings.

use alloc::string::String;

use super::{BrokerImage, Change, Image};
use crate::{
    config::{MetadataVersion, Release},
    controller::{
        fingerprint::stable_hash,
        min_insync::ClusterMinInsync,
        record::{BrokerDetails, Record},
    },
    disk::DiskId,
    flat::FlatMap,
    protocol::{
        configs::ConfigOwner,
        features::{
            ELIGIBLE_LEADERS, FEATURES, FeatureLevels, GROUP_VERSION, KRAFT_VERSION, METADATA_VERSION,
            SHARE_VERSION, TRANSACTION_VERSION,
        },
        transactions::TransactionVersion,
    },
    units::{NodeId, TopicPartition},
};

/// These parts. In most clusters all are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Operated {
    controllers: FlatMap<NodeId, Release>,
    directories: FlatMap<(TopicPartition, NodeId), DiskId>,
    settings: FlatMap<ConfigOwner, FlatMap<String, String>>,
}

// Features and versions.
impl Image {
    /// Whether the cluster began with an older `metadata.version`. Each feature then has a record, or level 0.
    pub fn has_versions(&self) -> bool {
        self.features.contains_key(METADATA_VERSION)
    }

    /// The level of a feature. `None` if the settings of the nodes decide.
    pub fn feature(&self, name: &str) -> Option<u16> {
        self.features.get(name).copied().or(self.has_versions().then_some(0))
    }

    /// The cluster's `metadata.version`. `None` while the cluster is new.
    pub fn metadata_version(&self) -> Option<MetadataVersion> {
        let without_record = (!self.brokers.is_empty()).then_some(MetadataVersion::NEWEST);
        self.features.get(METADATA_VERSION).copied().map(MetadataVersion).or(without_record)
    }

    /// The cluster's `transaction.version`. `own` is the setting of the node, which counts until the metadata has a level.
    pub fn transaction_version(&self, own: u32) -> TransactionVersion {
        let level = self.feature(TRANSACTION_VERSION).map_or(own, u32::from);
        TransactionVersion::from_level(level.into()).unwrap_or_default()
    }

    /// Whether the cluster has the consumer groups of KIP-848.
    pub fn has_modern_groups(&self) -> bool {
        self.feature(GROUP_VERSION) != Some(0)
    }

    /// Whether the cluster has share groups.
    pub fn has_share_groups(&self) -> bool {
        self.feature(SHARE_VERSION) != Some(0)
    }

    /// The levels of all features but `transaction.version`, which keeps its default. The quorum knows `kraft.version`.
    pub fn feature_levels(&self, voters_can_change: bool) -> FeatureLevels {
        FeatureLevels(FEATURES.map(|feature| match feature.name {
            KRAFT_VERSION => u16::from(voters_can_change),
            TRANSACTION_VERSION => feature.highest,
            // Without eligible leader replicas, the first active controller removes the shared `min.insync.replicas`.
            ELIGIBLE_LEADERS => {
                self.feature(feature.name).unwrap_or((self.min_insync != ClusterMinInsync::Removed).into())
            }
            _ => self.feature(feature.name).unwrap_or(feature.highest),
        }))
    }

    /// The version of Kafka that a controller has registered. Controllers register if the cluster
    /// [has versions](Image::has_versions).
    pub fn controller(&self, controller: NodeId) -> Option<Release> {
        self.operated.controllers.get(&controller).copied()
    }

    /// All controllers that have registered, with their versions.
    pub fn controllers(&self) -> impl Iterator<Item = (NodeId, Release)> {
        self.operated.controllers.iter().map(|(id, release)| (*id, *release))
    }

    pub(super) fn register_controller(&mut self, controller: NodeId, release: Release) -> Change {
        if let Some(before) = self.operated.controllers.insert(controller, release) {
            self.mix_out(stable_hash(&(10u8, controller, before)));
        }
        self.mix_in(stable_hash(&(10u8, controller, release)));
        Change::Nothing
    }

    pub(super) fn set_details(&mut self, broker: NodeId, details: BrokerDetails) -> Change {
        let Some(before) = self.broker(broker).cloned() else { return Change::Nothing };
        self.set_broker(broker, BrokerImage { details, ..before })
    }

    pub(super) fn unregister_broker(&mut self, broker: NodeId) -> Change {
        let Some(before) = self.brokers.remove(&broker) else { return Change::Nothing };
        self.mix_out(stable_hash(&(1u8, broker, &before)));
        Change::BrokerUnregistered(broker)
    }
}

// Log directories (KIP-858).
impl Image {
    /// The disk on which a broker has its replica, if it has told the controller.
    pub fn directory(&self, broker: NodeId, partition: TopicPartition) -> Option<DiskId> {
        self.operated.directories.get(&(partition, broker)).copied()
    }

    /// Whether a replica is in a log directory that has failed, or that its broker no longer has.
    pub fn is_offline(&self, broker: NodeId, partition: TopicPartition) -> bool {
        self.directory(broker, partition).is_some_and(|disk| !self.has_directory(broker, disk))
    }

    /// Whether a log directory of a broker works. The only directory of a broker does.
    pub fn has_directory(&self, broker: NodeId, disk: DiskId) -> bool {
        let online = self.broker(broker).map(|it| it.details.log_dirs).unwrap_or_default();
        online.is_empty() || online.contains(disk)
    }

    pub(super) fn set_directory(
        &mut self,
        broker: NodeId,
        partition: TopicPartition,
        disk: DiskId,
    ) -> Change {
        if !self.partition(partition).is_some_and(|state| state.replicas.contains(&broker)) {
            return Change::Nothing;
        }
        self.forget_directory(broker, partition);
        self.operated.directories.insert((partition, broker), disk);
        self.mix_in(stable_hash(&(11u8, partition, broker, disk.0)));
        Change::Directory(broker, partition, disk)
    }

    pub(super) fn forget_directory(&mut self, broker: NodeId, partition: TopicPartition) {
        if let Some(before) = self.operated.directories.remove(&(partition, broker)) {
            self.mix_out(stable_hash(&(11u8, partition, broker, before.0)));
        }
    }

    /// The records of all directories, for a snapshot.
    pub(in crate::controller) fn directory_records(&self) -> impl Iterator<Item = Record> {
        let all = self.operated.directories.iter();
        all.map(|((partition, broker), disk)| Record::ReplicaDirectory(*broker, *partition, *disk))
    }
}

// Settings that change while the cluster runs (KIP-226).
impl Image {
    /// The settings of a broker, of all brokers or of a group. `None` if there are none. `min.insync.replicas` of all
    /// brokers is not among them: see [`Image::cluster_min_insync_replicas`].
    pub fn settings_of(&self, owner: &ConfigOwner) -> Option<&FlatMap<String, String>> {
        self.operated.settings.get(owner)
    }

    /// One of these settings.
    pub fn setting(&self, owner: &ConfigOwner, key: &str) -> Option<&String> {
        self.settings_of(owner)?.get(key)
    }

    /// The brokers and groups that have settings.
    pub fn setting_owners(&self) -> impl Iterator<Item = &ConfigOwner> {
        self.operated.settings.keys()
    }

    pub(super) fn set_setting(
        &mut self,
        owner: &ConfigOwner,
        key: &String,
        value: Option<&String>,
    ) -> Change {
        let own = self.operated.settings.entry(owner.clone()).or_default();
        let before = match value {
            Some(value) => own.insert(key.clone(), value.clone()),
            None => own.remove(key),
        };
        if own.is_empty() {
            self.operated.settings.remove(owner);
        }
        if let Some(before) = before {
            self.mix_out(stable_hash(&(12u8, owner, key, &before)));
        }
        if let Some(after) = value {
            self.mix_in(stable_hash(&(12u8, owner, key, after)));
        }
        Change::Setting(owner.clone(), key.clone(), value.cloned())
    }

    /// The records of all these settings, for a snapshot.
    pub(in crate::controller) fn setting_records(&self) -> impl Iterator<Item = Record> {
        self.operated.settings.iter().flat_map(|(owner, own)| {
            own.iter().map(|(key, value)| Record::Setting(owner.clone(), key.clone(), Some(value.clone())))
        })
    }
}
