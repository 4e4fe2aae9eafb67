//! The records of the metadata log.
//!
//! These are Kafka's metadata records in the model's own types. They are encoded with postcard, as the values
//! of ordinary records of `__cluster_metadata`. Every node applies every committed record. No node can refuse
//! one.

use alloc::{boxed::Box, string::String, vec::Vec};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{
    config::Release,
    disk::{DiskId, DiskSet},
    protocol::{
        TopicName,
        configs::ConfigOwner,
        producer_ids::ProducerIdBlock,
        quotas::{QuotaEntity, QuotaKind},
    },
    security::{Acl, ScramCredential, ScramMechanism},
    units::{
        BrokerEpoch, Incarnation, LeaderEpoch, NodeId, NodeSet, PartitionEpoch, ProducerId, TopicId,
        TopicPartition, UserName,
    },
};

/// One record of the metadata log.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Record {
    /// A broker process has registered.
    RegisterBroker(RegisterBrokerRecord),
    /// A registered broker was fenced or unfenced, or began a controlled shutdown.
    BrokerRegistrationChange(BrokerRegistrationChangeRecord),
    /// A topic was created. Records for its settings and partitions follow.
    Topic(TopicRecord),
    /// A setting of a topic changed.
    Config(ConfigRecord),
    /// A partition was created.
    Partition(PartitionRecord),
    /// The leader, the ISR or another part of a partition's state changed.
    PartitionChange(PartitionChangeRecord),
    /// A topic was deleted with all its partitions.
    RemoveTopic(RemoveTopicRecord),
    /// A block of producer ids was allocated.
    ProducerIds(ProducerIdsRecord),
    /// Changes nothing. It advances the high watermark of an idle cluster (KIP-835).
    NoOp,
    /// A cluster-wide setting changed. Kafka: a ConfigRecord of the broker with the empty name.
    ClusterConfig(ClusterConfigRecord),
    /// The level of a feature changed.
    FeatureLevel(FeatureLevelRecord),
    /// A broker process with a `broker.rack` has registered. Kafka: a field of RegisterBrokerRecord.
    RegisterBrokerInRack(RegisterBrokerRecord, String),
    /// A quota was set or removed.
    ClientQuota(ClientQuotaRecord),
    /// A change of a partition that also changes its replicas. Kafka: fields of PartitionChangeRecord.
    PartitionMove(PartitionChangeRecord, Assignment),
    /// In a snapshot: the partition before this record is being moved. Kafka: fields of PartitionRecord.
    OngoingMove(TopicPartition, Reassignment),
    /// A registered broker has these details. Kafka: fields of RegisterBrokerRecord and BrokerRegistrationChangeRecord.
    BrokerDetails(NodeId, BrokerDetails),
    /// An operator has removed the registration of a broker.
    UnregisterBroker(NodeId),
    /// A controller runs this version of Kafka (KIP-919).
    RegisterController(NodeId, Release),
    /// A broker has its replica in the log directory on this disk (KIP-858). Kafka: a field of PartitionChangeRecord.
    ReplicaDirectory(NodeId, TopicPartition, DiskId),
    /// A setting of a broker, of all brokers or of a group changed. `None` removes it. Kafka: a ConfigRecord.
    Setting(ConfigOwner, String, Option<String>),
    /// An ACL was added (`true`) or removed. Kafka: AccessControlEntryRecord and RemoveAccessControlEntryRecord.
    Acl(Box<Acl>, bool),
    /// A password of SCRAM was set or removed. Kafka: UserScramCredentialRecord and RemoveUserScramCredentialRecord.
    ScramCredential(UserName, ScramMechanism, Option<Box<ScramCredential>>),
    /// The cluster has got its first ACLs and users. Kafka writes them when it formats the disks.
    FirstAccess,
}

/// What only some brokers have in their registration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BrokerDetails {
    /// Its version of Kafka.
    pub release: Release,
    /// Its log directories that work. Empty if it has only one.
    pub log_dirs: DiskSet,
}

/// A broker process has registered. The record replaces the broker's former registration.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RegisterBrokerRecord {
    /// The broker.
    pub broker: NodeId,
    /// The broker epoch: the offset of the first record that the controller wrote for this registration. If
    /// the same process registers again, it keeps its broker epoch.
    pub epoch: BrokerEpoch,
    /// The broker's process.
    pub incarnation: Incarnation,
    /// True if the former process ended with a clean shutdown, so the logs are complete (KIP-966).
    pub clean: bool,
    /// True if the broker may neither lead nor be in an ISR yet.
    pub fenced: bool,
    /// True once the broker has begun a controlled shutdown.
    pub in_controlled_shutdown: bool,
}

/// A change to a broker's registration. `None` keeps a value.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BrokerRegistrationChangeRecord {
    /// The broker.
    pub broker: NodeId,
    /// The broker epoch of the registration that changes. A registration with another broker epoch stays as
    /// it is.
    pub epoch: BrokerEpoch,
    /// True if the broker may neither lead nor be in an ISR.
    pub fenced: Option<bool>,
    /// Set when a controlled shutdown begins. Only a new registration resets it.
    pub in_controlled_shutdown: Option<bool>,
}

/// A topic was created.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TopicRecord {
    /// The name.
    pub name: TopicName,
    /// The id.
    pub topic: TopicId,
}

/// A setting of a topic.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ConfigRecord {
    /// The topic.
    pub topic: TopicId,
    /// The name of the setting, as Kafka spells it.
    pub key: String,
    /// The value as text. `None` removes the setting.
    pub value: Option<String>,
}

/// A cluster-wide setting.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ClusterConfigRecord {
    /// The name of the setting, as Kafka spells it.
    pub key: String,
    /// The value as text. `None` removes the setting.
    pub value: Option<String>,
}

/// The level of a feature (KIP-584).
///
/// Kafka writes one for each feature when a cluster is created (`kafka-storage format --feature`). Here only a cluster
/// that begins with an older `metadata.version` does. Any other has a record once an operator changes a level. Until then
/// the settings count.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FeatureLevelRecord {
    /// The name of the feature.
    pub feature: String,
    /// The level.
    pub level: u16,
}

/// One limit of an entity (KIP-546).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ClientQuotaRecord {
    /// The user and client id that the quota applies to.
    pub entity: QuotaEntity,
    /// What it limits.
    pub kind: QuotaKind,
    /// The limit, in the unit of its kind. `None` removes it.
    pub limit: Option<u64>,
}

/// Whether a partition has recovered from an unclean election (KIP-704).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum LeaderRecovery {
    /// The leader was elected cleanly, or has proposed an ISR since.
    #[default]
    Recovered,
    /// The leader was elected uncleanly and has not proposed an ISR yet.
    Recovering,
}

/// A partition was created, in this state.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PartitionRecord {
    /// The partition.
    pub partition: TopicPartition,
    /// The assigned replicas, the preferred leader first.
    pub replicas: Vec<NodeId>,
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
    /// Whether the partition has recovered from an unclean election.
    pub recovery: LeaderRecovery,
}

/// The replicas of a partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Assignment {
    /// All replicas, the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// Those that come or go, during a reassignment.
    pub moving: Option<Box<Reassignment>>,
}

/// A move of replicas that has not ended (KIP-455).
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Reassignment {
    /// The replicas that must join the ISR. A cancellation removes them.
    pub adding: NodeSet,
    /// The replicas that go at its end.
    pub removing: NodeSet,
}

/// A new leader epoch of a partition begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct NewEpoch {
    /// The leader of this epoch. It may be the same as before. `None` if no replica can lead.
    pub leader: Option<NodeId>,
}

/// A change to a partition's state. The partition epoch rises by one. `None` keeps a value.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PartitionChangeRecord {
    /// The partition.
    pub partition: TopicPartition,
    /// The new leader. The leader epoch rises by one.
    pub new_epoch: Option<NewEpoch>,
    /// The in-sync replicas.
    pub isr: Option<NodeSet>,
    /// The eligible leader replicas (KIP-966).
    pub elr: Option<NodeSet>,
    /// The last known leader (KIP-966).
    pub last_known_elr: Option<NodeSet>,
    /// Whether the partition has recovered from an unclean election.
    pub recovery: Option<LeaderRecovery>,
}

impl PartitionChangeRecord {
    /// A change that changes nothing yet.
    pub fn unchanged(partition: TopicPartition) -> PartitionChangeRecord {
        PartitionChangeRecord {
            partition,
            new_epoch: None,
            isr: None,
            elr: None,
            last_known_elr: None,
            recovery: None,
        }
    }

    /// True if the record changes nothing, so that it need not be written.
    pub fn changes_nothing(&self) -> bool {
        *self == PartitionChangeRecord::unchanged(self.partition)
    }
}

/// A topic was deleted.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RemoveTopicRecord {
    /// The topic.
    pub topic: TopicId,
}

/// A block of producer ids was allocated to a broker.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ProducerIdsRecord {
    /// The broker.
    pub broker: NodeId,
    /// Its broker epoch.
    pub broker_epoch: BrokerEpoch,
    /// The block.
    pub block: ProducerIdBlock,
    /// The first producer id that has not been allocated.
    pub next: ProducerId,
}

/// The error for bytes that are not a metadata record, or not a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Malformed;

impl Record {
    /// The bytes of the record, as a value in the log.
    pub fn encode(&self) -> Bytes {
        // Cannot fail: the target is memory, and all types can be serialised.
        postcard::to_vec(self).expect("a metadata record always serialises").into()
    }

    /// Reads a record from the value of a log record. Fails if the bytes are not exactly one record.
    pub fn decode(bytes: &[u8]) -> Result<Record, Malformed> {
        match postcard::take_from_bytes(bytes) {
            Ok((record, [])) => Ok(record),
            _ => Err(Malformed),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_survives_encoding_and_decoding() {
        let record = Record::PartitionChange(PartitionChangeRecord {
            new_epoch: Some(NewEpoch { leader: None }),
            isr: Some([NodeId::broker(2)].into_iter().collect()),
            ..PartitionChangeRecord::unchanged(TopicPartition::new(TopicId(70), 3))
        });
        assert_eq!(Record::decode(&record.encode()), Ok(record));
    }

    #[test]
    fn a_truncated_or_padded_record_is_refused() {
        let bytes = Record::RemoveTopic(RemoveTopicRecord { topic: TopicId(300) }).encode();
        assert_eq!(Record::decode(&bytes[..bytes.len() - 1]), Err(Malformed));
        assert_eq!(Record::decode(&[&bytes[..], &[0]].concat()), Err(Malformed));
        assert_eq!(Record::decode(&[]), Err(Malformed));
    }
}
