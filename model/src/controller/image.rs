//! The image: the cluster's metadata at one offset of the metadata log.
//!
//! Controllers and brokers build the same image from the same records. The cost to apply a record depends on
//! what the record changes, not on the size of the cluster.

mod access;
mod operated;
mod replacing;

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};
use core::hash::{Hash, Hasher};

use super::{
    fingerprint::stable_hash,
    group_partitions::GroupPartitions,
    min_insync::ClusterMinInsync,
    record::{
        Assignment, BrokerDetails, BrokerRegistrationChangeRecord, ClientQuotaRecord, ClusterConfigRecord,
        ConfigRecord, FeatureLevelRecord, LeaderRecovery, PartitionChangeRecord, PartitionRecord,
        Reassignment, Record, RegisterBrokerRecord,
    },
};
use crate::{
    config::TopicConfig,
    disk::DiskId,
    event::PartitionState,
    flat::{FlatMap, FlatSet},
    protocol::{TopicName, configs::ConfigOwner, producer_ids::ProducerIdBlock},
    quota::QuotaTable,
    security::{Acl, ScramMechanism},
    units::{
        BrokerEpoch, Incarnation, LeaderEpoch, NodeId, NodeSet, Offset, PartitionEpoch, ProducerId, TopicId,
        TopicPartition, UserName,
    },
};

/// A broker's registration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerImage {
    /// The broker epoch: the offset of the first record that the controller wrote for this registration.
    pub epoch: BrokerEpoch,
    /// The broker's process.
    pub incarnation: Incarnation,
    /// True if the former process ended with a clean shutdown.
    pub clean: bool,
    /// True if the broker may neither lead nor be in an ISR.
    pub fenced: bool,
    /// True once the broker has begun a controlled shutdown.
    pub in_controlled_shutdown: bool,
    /// Its `broker.rack`.
    pub rack: Option<Arc<str>>,
    /// Its version and its log directories.
    pub details: BrokerDetails,
}

/// A broker without a rack has the same hash as before there were racks, so that the fingerprints in old traces stay.
impl Hash for BrokerImage {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let BrokerImage { epoch, incarnation, clean, fenced, in_controlled_shutdown, rack, details } = self;
        (epoch, incarnation, clean, fenced, in_controlled_shutdown, crate::protocol::Rare(*details))
            .hash(hasher);
        if let Some(rack) = rack {
            rack.hash(hasher);
        }
    }
}

impl BrokerImage {
    /// The records that register a broker in this state.
    pub fn records(&self, broker: NodeId) -> impl Iterator<Item = Record> + use<> {
        let details =
            (self.details != BrokerDetails::default()).then_some(Record::BrokerDetails(broker, self.details));
        [self.record(broker)].into_iter().chain(details)
    }

    /// The first of them.
    pub fn record(&self, broker: NodeId) -> Record {
        let record = RegisterBrokerRecord {
            broker,
            epoch: self.epoch,
            incarnation: self.incarnation,
            clean: self.clean,
            fenced: self.fenced,
            in_controlled_shutdown: self.in_controlled_shutdown,
        };
        match &self.rack {
            Some(rack) => Record::RegisterBrokerInRack(record, rack.as_ref().into()),
            None => Record::RegisterBroker(record),
        }
    }

    /// True if the broker may lead and join ISRs: neither fenced nor in controlled shutdown (KIP-841).
    pub fn is_active(&self) -> bool {
        !self.fenced && !self.in_controlled_shutdown
    }
}

/// The state of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionImage {
    /// The assigned replicas, the preferred leader first.
    pub replicas: smallvec::SmallVec<NodeId, 4>,
    /// The in-sync replicas.
    pub isr: NodeSet,
    /// The eligible leader replicas: not in sync, but they have every record below the high watermark
    /// (KIP-966).
    pub elr: NodeSet,
    /// The last leader, kept from the time when the ISR becomes empty until there is a leader again
    /// (KIP-966).
    pub last_known_elr: NodeSet,
    /// The leader, if there is one.
    pub leader: Option<NodeId>,
    /// Rises whenever the leader changes, also when the partition loses its leader.
    pub leader_epoch: LeaderEpoch,
    /// Rises with every change of the partition.
    pub partition_epoch: PartitionEpoch,
    /// `Recovering` after an unclean election, until the leader proposes an ISR.
    pub recovery: LeaderRecovery,
    /// The replicas that come or go, during a reassignment.
    pub moving: Option<Box<Reassignment>>,
}

/// A partition that does not move has the hash of its other fields, so that the fingerprints in old traces stay.
impl Hash for PartitionImage {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let PartitionImage {
            replicas,
            isr,
            elr,
            last_known_elr,
            leader,
            leader_epoch,
            partition_epoch,
            recovery,
            moving,
        } = self;
        (replicas, isr, elr, last_known_elr, leader, leader_epoch, partition_epoch, recovery).hash(hasher);
        if let Some(moving) = moving {
            moving.hash(hasher);
        }
    }
}

impl PartitionImage {
    /// The preferred leader: the first assigned replica.
    pub fn preferred(&self) -> Option<NodeId> {
        self.replicas.first().copied()
    }

    /// The state in the form that events contain.
    pub fn state(&self) -> PartitionState {
        PartitionState {
            leader: self.leader,
            leader_epoch: self.leader_epoch,
            partition_epoch: self.partition_epoch,
            replicas: self.replicas.to_vec(),
            isr: self.isr.clone(),
            elr: self.elr.clone(),
        }
    }

    /// The record that creates a partition in this state.
    pub fn record(&self, partition: TopicPartition) -> PartitionRecord {
        PartitionRecord {
            partition,
            replicas: self.replicas.to_vec(),
            isr: self.isr.clone(),
            elr: self.elr.clone(),
            last_known_elr: self.last_known_elr.clone(),
            leader: self.leader,
            leader_epoch: self.leader_epoch,
            partition_epoch: self.partition_epoch,
            recovery: self.recovery,
        }
    }

    fn of(record: &PartitionRecord) -> PartitionImage {
        PartitionImage {
            replicas: record.replicas.iter().copied().collect(),
            isr: record.isr.clone(),
            elr: record.elr.clone(),
            last_known_elr: record.last_known_elr.clone(),
            leader: record.leader,
            leader_epoch: record.leader_epoch,
            partition_epoch: record.partition_epoch,
            recovery: record.recovery,
            moving: None,
        }
    }

    /// The state after `change`. The partition epoch rises by one. If the change has a `new_epoch`, the
    /// leader epoch rises by one, too.
    #[must_use]
    pub fn changed(&self, change: &PartitionChangeRecord) -> PartitionImage {
        let mut after = self.clone();
        after.partition_epoch = self.partition_epoch.next();
        if let Some(new_epoch) = change.new_epoch {
            after.leader = new_epoch.leader;
            after.leader_epoch = self.leader_epoch.next();
        }
        if let Some(isr) = &change.isr {
            after.isr = isr.clone();
        }
        if let Some(elr) = &change.elr {
            after.elr = elr.clone();
        }
        if let Some(last_known_elr) = &change.last_known_elr {
            after.last_known_elr = last_known_elr.clone();
        }
        if let Some(recovery) = change.recovery {
            after.recovery = recovery;
        }
        after
    }
}

/// A topic with its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicImage {
    /// The name.
    pub name: TopicName,
    /// Its partitions, by number.
    pub partitions: Vec<PartitionImage>,
    /// The settings that the topic itself has. All others come from the cluster.
    pub config: FlatMap<String, String>,
}

/// What one record changed, with the state before it. The image contains the state after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The record changed nothing.
    Nothing,
    /// A broker was registered, fenced or unfenced, or began a controlled shutdown.
    Broker {
        /// The broker.
        broker: NodeId,
        /// Its registration before; `None` if it had none.
        before: Option<BrokerImage>,
    },
    /// A topic was created. Its partitions follow in records of their own.
    TopicCreated(TopicId),
    /// A topic was deleted.
    TopicDeleted {
        /// The topic.
        id: TopicId,
        /// The topic before it was deleted.
        before: Box<TopicImage>,
    },
    /// A topic's settings changed.
    Config(TopicId),
    /// A cluster-wide setting changed.
    ClusterConfig,
    /// A partition was created or changed.
    Partition {
        /// The partition.
        partition: TopicPartition,
        /// Its state before; `None` if it is new.
        before: Option<Box<PartitionImage>>,
    },
    /// A block of producer ids was allocated.
    ProducerIds {
        /// The broker that received it.
        broker: NodeId,
        /// The block.
        block: ProducerIdBlock,
    },
    /// An operator has changed the level of a feature.
    FeatureLevel {
        /// The feature.
        feature: String,
        /// The new level. It may be the same as before.
        level: u16,
    },
    /// A quota was set or removed.
    Quota(ClientQuotaRecord),
    /// The registration of a broker was removed.
    BrokerUnregistered(NodeId),
    /// A broker has its replica in the log directory on this disk.
    Directory(NodeId, TopicPartition, DiskId),
    /// A setting of a broker, of all brokers or of a group was set or removed.
    Setting(ConfigOwner, String, Option<String>),
    /// An ACL was added (`true`) or removed.
    Acl(Box<Acl>, bool),
    /// The password of a user was set or removed.
    Password(UserName, ScramMechanism),
}

/// The cluster's metadata at one offset.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Image {
    brokers: FlatMap<NodeId, BrokerImage>,
    topics: FlatMap<TopicId, TopicImage>,
    /// The id of each topic, by its name.
    by_name: FlatMap<TopicName, TopicId>,
    /// The partitions that are assigned to each broker.
    held_by: FlatMap<NodeId, FlatSet<TopicPartition>>,
    next_producer_id: ProducerId,
    min_insync: ClusterMinInsync,
    /// `None` if the metadata log has no record about it.
    group_partitions: Option<GroupPartitions>,
    /// The levels of features that an operator has changed.
    features: FlatMap<String, u16>,
    quotas: QuotaTable,
    operated: operated::Operated,
    access: access::AccessImage,
    /// The sum of the hashes of all parts. So a change updates it without hashing the other parts again.
    fingerprint: u64,
}

impl Image {
    /// The image before the first record.
    pub fn new() -> Image {
        Image::default()
    }

    /// A broker's registration.
    pub fn broker(&self, broker: NodeId) -> Option<&BrokerImage> {
        self.brokers.get(&broker)
    }

    /// Every registered broker, in the order of ids.
    pub fn brokers(&self) -> impl ExactSizeIterator<Item = (NodeId, &BrokerImage)> {
        self.brokers.iter().map(|(id, broker)| (*id, broker))
    }

    /// A topic by its id.
    pub fn topic(&self, topic: TopicId) -> Option<&TopicImage> {
        self.topics.get(&topic)
    }

    /// The id of the topic with this name.
    pub fn topic_id(&self, name: &TopicName) -> Option<TopicId> {
        self.by_name.get(name).copied()
    }

    /// Every topic, in the order of ids.
    pub fn topics(&self) -> impl ExactSizeIterator<Item = (TopicId, &TopicImage)> {
        self.topics.iter().map(|(id, topic)| (*id, topic))
    }

    /// Every topic's name and id, in the order of names.
    pub fn names(&self) -> impl ExactSizeIterator<Item = (&TopicName, TopicId)> {
        self.by_name.iter().map(|(name, id)| (name, *id))
    }

    /// A partition.
    pub fn partition(&self, partition: TopicPartition) -> Option<&PartitionImage> {
        self.topics.get(&partition.topic)?.partitions.get(partition.partition as usize)
    }

    /// The partitions that are assigned to a broker, in order.
    pub fn held_by(&self, broker: NodeId) -> impl Iterator<Item = TopicPartition> {
        self.held_by.get(&broker).into_iter().flatten().copied()
    }

    /// The configuration of a topic: its own settings on top of `base`. A setting that this version cannot
    /// read is ignored. `None` if there is no such topic.
    pub fn topic_config(&self, topic: TopicId, base: &TopicConfig) -> Option<TopicConfig> {
        let mut config = base.clone();
        for (key, value) in &self.topics.get(&topic)?.config {
            let _ = config.set(key, value);
        }
        Some(config)
    }

    /// The first producer id that has not been allocated.
    pub fn next_producer_id(&self) -> ProducerId {
        self.next_producer_id
    }

    /// The state of the cluster-wide `min.insync.replicas` in the metadata log.
    pub(super) fn min_insync(&self) -> ClusterMinInsync {
        self.min_insync
    }

    /// How groups are spread over the partitions of `__consumer_offsets`, if the metadata log tells.
    pub(super) fn group_partitions(&self) -> Option<GroupPartitions> {
        self.group_partitions
    }

    /// The levels of features that an operator has changed, in the order of their names.
    pub(super) fn features(&self) -> impl Iterator<Item = (&String, u16)> {
        self.features.iter().map(|(feature, level)| (feature, *level))
    }

    /// The quotas of clients.
    pub fn quotas(&self) -> &QuotaTable {
        &self.quotas
    }

    /// A hash of the image. Equal images have equal hashes, whatever records they were built from.
    pub fn fingerprint(&self) -> u64 {
        self.fingerprint
    }

    /// Applies the record at offset `at`, and returns what it changed.
    ///
    /// Never fails: a record about a missing broker, topic or partition changes nothing.
    pub fn apply(&mut self, _at: Offset, record: &Record) -> Change {
        match record {
            Record::RegisterBroker(record) => self.register_broker(record, None),
            Record::RegisterBrokerInRack(record, rack) => self.register_broker(record, Some(rack)),
            Record::BrokerRegistrationChange(record) => self.change_broker(record),
            Record::Topic(record) => self.create_topic(record.topic, &record.name),
            Record::Config(record) => self.set_config(record),
            Record::Partition(record) => self.create_partition(record),
            Record::PartitionChange(record) => self.change_partition(record),
            Record::PartitionMove(change, Assignment { replicas, moving }) => {
                self.replace(change.partition, |it| PartitionImage {
                    replicas: replicas[..].into(),
                    moving: moving.clone(),
                    ..it.changed(change)
                })
            }
            Record::OngoingMove(partition, moving) => self.replace(*partition, |it| PartitionImage {
                moving: Some(Box::new(moving.clone())),
                ..it.clone()
            }),
            Record::RemoveTopic(record) => self.remove_topic(record.topic),
            Record::ProducerIds(record) => {
                let before = core::mem::replace(&mut self.next_producer_id, record.next);
                self.mix_producer_id(before, record.next);
                Change::ProducerIds { broker: record.broker, block: record.block }
            }
            Record::NoOp => Change::Nothing,
            Record::ClusterConfig(record) => self.set_cluster_config(record),
            Record::FeatureLevel(record) => self.set_feature(record),
            Record::ClientQuota(record) => self.set_quota(record),
            Record::BrokerDetails(broker, details) => self.set_details(*broker, *details),
            Record::UnregisterBroker(broker) => self.unregister_broker(*broker),
            Record::RegisterController(controller, release) => {
                self.register_controller(*controller, *release)
            }
            Record::ReplicaDirectory(broker, partition, disk) => {
                self.set_directory(*broker, *partition, *disk)
            }
            Record::Setting(owner, key, value) => self.set_setting(owner, key, value.as_ref()),
            Record::Acl(acl, is_added) => self.set_acl(acl, *is_added),
            Record::ScramCredential(user, mechanism, credential) => {
                self.set_scram_credential(user, *mechanism, credential.as_deref())
            }
            Record::FirstAccess => self.mark_first_access(),
        }
    }

    fn register_broker(&mut self, record: &RegisterBrokerRecord, rack: Option<&String>) -> Change {
        let after = BrokerImage {
            epoch: record.epoch,
            incarnation: record.incarnation,
            clean: record.clean,
            fenced: record.fenced,
            in_controlled_shutdown: record.in_controlled_shutdown,
            rack: rack.map(|rack| rack.as_str().into()),
            details: BrokerDetails::default(),
        };
        self.set_broker(record.broker, after)
    }

    fn change_broker(&mut self, record: &BrokerRegistrationChangeRecord) -> Change {
        let Some(before) = self.brokers.get(&record.broker).filter(|broker| broker.epoch == record.epoch)
        else {
            return Change::Nothing;
        };
        let after = BrokerImage {
            fenced: record.fenced.unwrap_or(before.fenced),
            in_controlled_shutdown: record.in_controlled_shutdown.unwrap_or(before.in_controlled_shutdown),
            ..before.clone()
        };
        self.set_broker(record.broker, after)
    }

    fn set_broker(&mut self, broker: NodeId, after: BrokerImage) -> Change {
        let hash = stable_hash(&(1u8, broker, &after));
        let before = self.brokers.insert(broker, after);
        if let Some(before) = &before {
            self.mix_out(stable_hash(&(1u8, broker, before)));
        }
        self.mix_in(hash);
        Change::Broker { broker, before }
    }

    fn create_topic(&mut self, id: TopicId, name: &TopicName) -> Change {
        if self.topics.contains_key(&id) || self.by_name.contains_key(name) {
            return Change::Nothing;
        }
        self.by_name.insert(name.clone(), id);
        self.topics
            .insert(id, TopicImage { name: name.clone(), partitions: Vec::new(), config: FlatMap::new() });
        self.mix_in(stable_hash(&(2u8, id, name)));
        Change::TopicCreated(id)
    }

    fn set_config(&mut self, record: &ConfigRecord) -> Change {
        let Some(topic) = self.topics.get_mut(&record.topic) else { return Change::Nothing };
        let before = match &record.value {
            Some(value) => topic.config.insert(record.key.clone(), value.clone()),
            None => topic.config.remove(&record.key),
        };
        if let Some(before) = before {
            self.mix_out(stable_hash(&(3u8, record.topic, &record.key, &before)));
        }
        if let Some(after) = &record.value {
            self.mix_in(stable_hash(&(3u8, record.topic, &record.key, after)));
        }
        Change::Config(record.topic)
    }

    fn set_cluster_config(&mut self, record: &ClusterConfigRecord) -> Change {
        if let Some(after) = GroupPartitions::of(record) {
            if let Some(before) = self.group_partitions.replace(after) {
                self.mix_out(stable_hash(&(7u8, before)));
            }
            self.mix_in(stable_hash(&(7u8, after)));
            return Change::Nothing;
        }
        let Some(after) = ClusterMinInsync::of(record) else { return Change::Nothing };
        let before = core::mem::replace(&mut self.min_insync, after);
        // The initial state is not part of the fingerprint.
        if before != ClusterMinInsync::Unwritten {
            self.mix_out(stable_hash(&(6u8, before)));
        }
        self.mix_in(stable_hash(&(6u8, after)));
        Change::ClusterConfig
    }

    fn set_feature(&mut self, record: &FeatureLevelRecord) -> Change {
        let FeatureLevelRecord { feature, level } = record;
        if let Some(before) = self.features.insert(feature.clone(), *level) {
            self.mix_out(stable_hash(&(8u8, feature, before)));
        }
        self.mix_in(stable_hash(&(8u8, feature, level)));
        Change::FeatureLevel { feature: feature.clone(), level: *level }
    }

    fn set_quota(&mut self, record: &ClientQuotaRecord) -> Change {
        let ClientQuotaRecord { entity, kind, limit } = record;
        if let Some(before) = self.quotas.set(entity, *kind, *limit) {
            self.mix_out(stable_hash(&(9u8, entity, kind, before)));
        }
        if let Some(after) = limit {
            self.mix_in(stable_hash(&(9u8, entity, kind, after)));
        }
        Change::Quota(record.clone())
    }

    fn create_partition(&mut self, record: &PartitionRecord) -> Change {
        let partition = record.partition;
        let Some(topic) = self.topics.get_mut(&partition.topic) else { return Change::Nothing };
        // Partition numbers have no gaps, and the records come in order.
        if topic.partitions.len() != partition.partition as usize {
            return Change::Nothing;
        }
        let after = PartitionImage::of(record);
        let added = stable_hash(&(4u8, partition, &after));
        for replica in &after.replicas {
            self.held_by.entry(*replica).or_default().insert(partition);
        }
        topic.partitions.push(after);
        self.mix_in(added);
        Change::Partition { partition, before: None }
    }

    fn change_partition(&mut self, record: &PartitionChangeRecord) -> Change {
        let partition = record.partition;
        let Some(state) = self
            .topics
            .get_mut(&partition.topic)
            .and_then(|topic| topic.partitions.get_mut(partition.partition as usize))
        else {
            return Change::Nothing;
        };
        let after = state.changed(record);
        let added = stable_hash(&(4u8, partition, &after));
        let before = core::mem::replace(state, after);
        self.mix_out(stable_hash(&(4u8, partition, &before)));
        self.mix_in(added);
        Change::Partition { partition, before: Some(Box::new(before)) }
    }

    fn remove_topic(&mut self, id: TopicId) -> Change {
        let Some(topic) = self.topics.remove(&id) else { return Change::Nothing };
        self.by_name.remove(&topic.name);
        self.mix_out(stable_hash(&(2u8, id, &topic.name)));
        for (key, value) in &topic.config {
            self.mix_out(stable_hash(&(3u8, id, key, value)));
        }
        for (number, state) in (0u32..).zip(&topic.partitions) {
            let partition = TopicPartition::new(id, number);
            self.mix_out(stable_hash(&(4u8, partition, state)));
            for replica in &state.replicas {
                self.forget_directory(*replica, partition);
                if let Some(held) = self.held_by.get_mut(replica) {
                    held.remove(&partition);
                    if held.is_empty() {
                        self.held_by.remove(replica);
                    }
                }
            }
        }
        Change::TopicDeleted { id, before: Box::new(topic) }
    }

    fn mix_producer_id(&mut self, before: ProducerId, after: ProducerId) {
        // The initial producer id, zero, is not part of the fingerprint.
        for (id, is_new) in [(before, false), (after, true)].into_iter().filter(|(id, _)| id.0 > 0) {
            let hash = stable_hash(&(5u8, id));
            if is_new { self.mix_in(hash) } else { self.mix_out(hash) }
        }
    }

    // The hashes are added, so that the order of changes does not matter.
    fn mix_in(&mut self, hash: u64) {
        self.fingerprint = self.fingerprint.wrapping_add(hash);
    }

    fn mix_out(&mut self, hash: u64) {
        self.fingerprint = self.fingerprint.wrapping_sub(hash);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controller::{
        fixture::{Cluster, broker},
        record::NewEpoch,
    };

    #[test]
    fn a_record_about_something_unknown_changes_nothing() {
        let mut image = Cluster::of(1).image;
        let before = image.clone();
        let nowhere = TopicPartition::new(TopicId(900), 0);
        let stale = BrokerRegistrationChangeRecord {
            broker: broker(1),
            epoch: BrokerEpoch(900),
            fenced: Some(true),
            in_controlled_shutdown: None,
        };
        let change = PartitionChangeRecord {
            new_epoch: Some(NewEpoch { leader: None }),
            ..PartitionChangeRecord::unchanged(nowhere)
        };
        for record in [Record::BrokerRegistrationChange(stale), Record::PartitionChange(change), Record::NoOp]
        {
            assert_eq!(image.apply(Offset(50), &record), Change::Nothing);
        }
        assert_eq!(image, before);
    }

    #[test]
    fn equal_images_have_equal_fingerprints_whatever_their_history() {
        let mut one = Cluster::of(2);
        let partition = one.topic("orders", &[1, 2], &[]);
        let before = one.image.fingerprint();
        let other = one.topic("audit", &[2], &[("retention.ms", "7")]);
        assert_ne!(one.image.fingerprint(), before);
        let remove = crate::controller::record::RemoveTopicRecord { topic: other.topic };
        let change = one.image.apply(Offset(90), &Record::RemoveTopic(remove));
        assert!(matches!(change, Change::TopicDeleted { id, .. } if id == other.topic));
        assert_eq!(one.image.fingerprint(), before);
        assert_eq!(one.image.held_by(broker(2)).collect::<Vec<_>>(), [partition]);
    }

    #[test]
    fn a_change_without_a_new_epoch_keeps_the_leader_epoch() {
        let mut cluster = Cluster::of(1);
        let partition = cluster.topic("orders", &[1], &[]);
        let before = cluster.state(partition).clone();
        let nothing = PartitionChangeRecord::unchanged(partition);
        let same_leader = Some(NewEpoch { leader: before.leader });
        let kept = before.changed(&nothing);
        assert_eq!((kept.leader_epoch.0, kept.partition_epoch.0), (0, 1));
        let raised = before.changed(&PartitionChangeRecord { new_epoch: same_leader, ..nothing });
        assert_eq!((raised.leader, raised.leader_epoch.0, raised.partition_epoch.0), (before.leader, 1, 1));
    }
}
