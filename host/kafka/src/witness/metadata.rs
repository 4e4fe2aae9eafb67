//! The committed metadata of the cluster. Kafka's records become the model's, so both give the same events.

use std::collections::BTreeMap;

use trial_model::{
    config::MetadataVersion,
    controller::{
        announce::announce,
        image::Image,
        record::{
            Assignment, BrokerDetails, BrokerRegistrationChangeRecord, ClientQuotaRecord, ConfigRecord,
            FeatureLevelRecord, LeaderRecovery, NewEpoch, PartitionChangeRecord, PartitionRecord,
            ProducerIdsRecord, Reassignment, Record, RegisterBrokerRecord, RemoveTopicRecord, TopicRecord,
        },
    },
    disk::{DiskId, DiskSet},
    event::{Event, ReplicaRole},
    protocol::{
        TopicName,
        configs::ConfigOwner,
        features::METADATA_VERSION,
        producer_ids::ProducerIdBlock,
        quotas::{EntityName, QuotaEntity, QuotaKind},
    },
    record::batch::Batch,
    security::{Acl, Operation, PatternType, Permission, Resource, ResourceType},
    units::{
        BrokerEpoch, Incarnation, LeaderEpoch, NodeId, NodeSet, Offset, PartitionEpoch, ProducerId, TopicId,
        TopicPartition,
    },
};
use trial_wire::ListedTopicIds;

use super::{fields::Fields, operations::Operations};

#[derive(Default)]
pub struct Metadata {
    pub image: Image,
    /// The offset of the last record that has changed the image.
    pub last_change: Offset,
    /// The offset of the last record that has changed a setting.
    pub last_setting: Offset,
    pub operations: Operations,
    pub ids: ListedTopicIds,
    /// Every topic, also the deleted ones, with the offset of its record.
    pub topics: Vec<(Offset, TopicName, TopicId)>,
    /// The brokers whose processes have started after a clean shutdown. Kafka's record does not say so.
    pub clean: NodeSet,
    /// The replicas that operators have asked for, while their requests wait.
    pub moves: BTreeMap<TopicPartition, NodeSet>,
    /// Every ACL, also the removed ones, by its id.
    acls: BTreeMap<[u8; 16], Acl>,
    /// By the offset of their batch.
    committed: BTreeMap<Offset, Committed>,
}

struct Committed {
    crc: u32,
    records: Vec<Record>,
    /// The events of a standby controller, and of the active one.
    events: [Vec<Event>; 2],
}

impl Metadata {
    /// The key or the value of a record, with the model's numbers in place of the ids of topics.
    pub fn numbered(&self, bytes: &[u8]) -> Vec<u8> {
        let (ids, mut bytes) = (self.ids.all(), bytes.to_vec());
        for at in 0..bytes.len().saturating_sub(15) {
            if let Some(topic) =
                ids.iter().find(|id| bytes[at..].starts_with(*id)).and_then(|id| self.ids.find(*id))
            {
                bytes[at..at + 16].copy_from_slice(&u128::from(topic.0).to_be_bytes());
            }
        }
        bytes
    }

    /// The topic that has this name for a broker which has applied the records before `end`.
    pub fn topic_named(&self, name: &str, end: Offset) -> Option<TopicId> {
        let named = || self.topics.iter().rev().filter(|it| it.1.as_str() == name);
        named().find(|it| it.0 < end).or_else(|| named().next()).map(|it| it.2)
    }

    /// The replicas that wait when a broker's quota of replication is used up: those outside the ISR, if their topic has
    /// throttled replicas.
    pub fn throttled(&self, broker: NodeId, role: ReplicaRole, partition: TopicPartition) -> Vec<Event> {
        let leads = role == ReplicaRole::Leader;
        let key = format!("{}.replication.throttled.replicas", if leads { "leader" } else { "follower" });
        let list = self.image.topic(partition.topic).and_then(|it| it.config.get(&key));
        let own = format!("{}:{}", partition.partition, broker.0);
        let is_listed =
            list.is_some_and(|list| list.split(',').any(|it| it.trim() == "*" || it.trim() == own));
        let Some(state) = self.image.partition(partition).filter(|_| is_listed) else { return Vec::new() };
        let readers =
            state.replicas.iter().filter(|it| !state.isr.contains(**it) && (leads || **it == broker));
        readers.map(|reader| Event::ReplicaThrottled { partition, reader: *reader }).collect()
    }

    /// The events of a controller that learns that a batch is committed.
    pub fn commit(&mut self, batch: &Batch, is_active: bool) -> &[Event] {
        let (base, crc) = (batch.base_offset(), batch.header().crc);
        // Controllers that have lost their disks write another history.
        if self.committed.get(&base).is_none_or(|known| known.crc != crc) {
            if !self.committed.split_off(&base).is_empty() {
                self.image = Image::new();
                self.committed
                    .values()
                    .flat_map(|it| &it.records)
                    .for_each(|it| drop(self.image.apply(base, it)));
            }
            let committed = self.apply(batch);
            self.committed.insert(base, committed);
        }
        &self.committed[&base].events[usize::from(is_active)]
    }

    fn apply(&mut self, batch: &Batch) -> Committed {
        let mut committed =
            Committed { crc: batch.header().crc, records: Vec::new(), events: Default::default() };
        for stored in batch.decode_records().map_while(Result::ok).filter(|_| !batch.is_control()) {
            let at = stored.offset;
            for record in stored.value.and_then(|value| self.read(at, Fields(&value))).unwrap_or_default() {
                committed.events[1].extend(self.replaced_move(&record));
                let change = self.image.apply(at, &record);
                self.operations.changed(&self.image);
                self.last_change = at;
                if matches!(record, Record::Config(_) | Record::Setting(..)) {
                    self.last_setting = at;
                }
                if self.is_announced(&record) {
                    for (events, is_active) in committed.events.iter_mut().zip([false, true]) {
                        announce(&self.image, &change, at, is_active, events);
                    }
                }
                committed.records.push(record);
            }
        }
        committed
    }

    /// The feature levels with which a cluster begins have no events, as in the model. The exception is an older
    /// `metadata.version`: without its event, the judge assumes the newest.
    fn is_announced(&self, record: &Record) -> bool {
        let Record::FeatureLevel(it) = record else { return true };
        self.image.brokers().len() > 0
            || (it.feature == METADATA_VERSION && it.level < MetadataVersion::NEWEST.0)
    }

    /// Whether a record changes a move that has not ended, because an operator has asked for another.
    fn replaced_move(&mut self, record: &Record) -> Option<Event> {
        let Record::PartitionMove(PartitionChangeRecord { partition, .. }, now) = record else { return None };
        let before = self.image.partition(*partition)?;
        let asked = (before.moving != now.moving || before.replicas[..] != now.replicas)
            .then(|| self.moves.remove(partition))??;
        before.moving.as_ref().map(|_| Event::MoveReplaced { partition: *partition, asked })
    }

    fn read(&mut self, at: Offset, mut it: Fields<'_>) -> Option<Vec<Record>> {
        let (_, kind, version) = (it.varint()?, it.varint()?, it.varint()?);
        let change = |broker, epoch, fenced, in_controlled_shutdown| {
            Record::BrokerRegistrationChange(BrokerRegistrationChangeRecord {
                broker,
                epoch,
                fenced,
                in_controlled_shutdown,
            })
        };
        Some(match kind {
            0 => self.registration(version, it)?,
            18 => {
                let id = it.bytes()?;
                let resource = Resource::new(ResourceType::from_code(it.byte()?.cast_signed())?, it.text()??);
                let pattern = PatternType::from_code(it.byte()?.cast_signed())?;
                let (principal, host) = (it.text()??.into(), it.text()??.into());
                let operation = Operation::from_code(it.byte()?.cast_signed())?;
                let permission = Permission::from_code(it.byte()?.cast_signed())?;
                let acl = Acl { resource, pattern, principal, host, operation, permission };
                self.acls.insert(id, acl.clone());
                vec![Record::Acl(acl.into(), true)]
            }
            19 => vec![Record::Acl(self.acls.get(&it.bytes()?)?.clone().into(), false)],
            1 => vec![Record::UnregisterBroker(it.node()??)],
            2 => {
                let (name, topic) = (TopicName::from(it.text()??), self.ids.add(it.bytes()?));
                self.topics.push((at, name.clone(), topic));
                vec![Record::Topic(TopicRecord { name, topic })]
            }
            3 => self.partition(version, it)?,
            4 => vec![self.setting(it)?],
            5 => self.partition_change(it)?,
            7 | 8 => vec![change(it.node()??, BrokerEpoch(it.u64()?), Some(kind == 7), None)],
            9 => vec![Record::RemoveTopic(RemoveTopicRecord { topic: self.ids.find(it.bytes()?)? })],
            12 => {
                let (feature, level) = (it.text()??.into(), u16::from_be_bytes(it.bytes()?));
                vec![Record::FeatureLevel(FeatureLevelRecord { feature, level })]
            }
            14 => vec![quota(it)?],
            15 => {
                let (broker, broker_epoch, next) =
                    (it.node()??, BrokerEpoch(it.u64()?), ProducerId(it.u64()?));
                // Kafka's blocks have 1,000 ids.
                let block = ProducerIdBlock { first: ProducerId(next.0.saturating_sub(1_000)), len: 1_000 };
                vec![Record::ProducerIds(ProducerIdsRecord { broker, broker_epoch, block, next })]
            }
            17 => {
                let (broker, epoch, mut tags) = (it.node()??, BrokerEpoch(it.u64()?), it.tags()?);
                let mut flag = |tag| tags.remove(&tag)?.byte().filter(|it| *it != 0).map(|it| it == 1);
                let changed = change(broker, epoch, flag(0), flag(1));
                let log_dirs = tags.remove(&2).and_then(|mut it| disks(&mut it)).filter(|it| !it.is_empty());
                [changed].into_iter().chain(log_dirs.map(|it| details(broker, it))).collect()
            }
            28 => self.without_eligible_leaders(it.text()??),
            _ => Vec::new(),
        })
    }

    fn registration(&self, version: u32, mut it: Fields<'_>) -> Option<Vec<Record>> {
        let broker = it.node()??;
        it.skip(usize::from(version >= 2))?;
        let (incarnation, epoch) =
            (Incarnation(u128::from_be_bytes(it.bytes()?) as u64), BrokerEpoch(it.u64()?));
        // Its endpoints, and its features.
        it.list(|it| it.text().and(it.text()).and(it.skip(4)).and(it.tags().map(drop)))?;
        it.list(|it| it.text().and(it.skip(4)).and(it.tags().map(drop)))?;
        let (rack, fenced, in_controlled_shutdown) =
            (it.text()?, it.byte()? != 0, version >= 1 && it.byte()? != 0);
        let clean = self.clean.contains(broker);
        let record =
            RegisterBrokerRecord { broker, epoch, incarnation, clean, fenced, in_controlled_shutdown };
        let record = match rack {
            Some(rack) => Record::RegisterBrokerInRack(record, rack.into()),
            None => Record::RegisterBroker(record),
        };
        let log_dirs = it.tags()?.remove(&0).and_then(|mut it| disks(&mut it));
        let log_dirs = log_dirs.filter(|it| it.iter().any(|disk| !disk.is_first()));
        Some([record].into_iter().chain(log_dirs.map(|it| details(broker, it))).collect())
    }

    fn partition_id(&self, it: &mut Fields<'_>) -> Option<TopicPartition> {
        let nth = it.u32()?;
        Some(TopicPartition::new(self.ids.find(it.bytes()?)?, nth))
    }

    fn partition(&self, version: u32, mut it: Fields<'_>) -> Option<Vec<Record>> {
        let partition = self.partition_id(&mut it)?;
        let (replicas, isr, _, _) = (it.nodes()?, it.nodes()?, it.nodes()?, it.nodes()?);
        let (leader, leader_epoch, partition_epoch) =
            (it.node()?, LeaderEpoch(it.u32()?), PartitionEpoch(it.u32()?));
        let directories = if version >= 1 { it.list(Fields::bytes)? } else { Vec::new() };
        let placed = self.placed(partition, &replicas, &directories);
        let created = Record::Partition(PartitionRecord {
            partition,
            replicas,
            isr: isr.into_iter().collect(),
            elr: NodeSet::new(),
            last_known_elr: NodeSet::new(),
            leader,
            leader_epoch,
            partition_epoch,
            recovery: LeaderRecovery::Recovered,
        });
        Some([created].into_iter().chain(placed).collect())
    }

    /// The directories of the replicas on brokers that have several. Kafka's record repeats those that stay.
    fn placed(
        &self,
        partition: TopicPartition,
        replicas: &[NodeId],
        directories: &[[u8; 16]],
    ) -> Vec<Record> {
        let has_several =
            |broker: NodeId| self.image.broker(broker).is_some_and(|it| !it.details.log_dirs.is_empty());
        let known = replicas.iter().zip(directories).filter(|(broker, _)| has_several(**broker));
        known
            .filter_map(|(broker, id)| Some((*broker, disk_of(*id)?)))
            .filter(|(broker, disk)| self.image.directory(*broker, partition) != Some(*disk))
            .map(|(broker, disk)| Record::ReplicaDirectory(broker, partition, disk))
            .collect()
    }

    fn partition_change(&self, mut it: Fields<'_>) -> Option<Vec<Record>> {
        const SAME_LEADER: u32 = -2_i32 as u32;
        let partition = self.partition_id(&mut it)?;
        let (before, mut tags) = (self.image.partition(partition)?, it.tags()?);
        let leader = tags.remove(&1).and_then(|mut it| it.u32()).filter(|it| *it != SAME_LEADER);
        let recovery = match tags.remove(&5).and_then(|mut it| it.byte()) {
            Some(0) => Some(LeaderRecovery::Recovered),
            Some(1) => Some(LeaderRecovery::Recovering),
            _ => None,
        };
        let directories = tags.remove(&8).and_then(|mut it| it.list(Fields::bytes)).unwrap_or_default();
        let replicas = tags.remove(&2).and_then(|mut it| it.nodes());
        let mut set = |tag| Some(tags.remove(&tag)?.nodes()?.into_iter().collect::<NodeSet>());
        let new_epoch = leader.map(|id| NewEpoch { leader: (id != u32::MAX).then_some(NodeId(id)) });
        let change = PartitionChangeRecord {
            partition,
            new_epoch,
            isr: set(0),
            elr: set(6),
            last_known_elr: set(7),
            recovery,
        };
        let moving = before.moving.as_deref().cloned().unwrap_or_default();
        let moving = Reassignment {
            adding: set(4).unwrap_or(moving.adding),
            removing: set(3).unwrap_or(moving.removing),
        };
        let replicas = replicas.unwrap_or_else(|| before.replicas.to_vec());
        let placed = self.placed(partition, &replicas, &directories);
        let moving = (moving != Reassignment::default()).then(|| Box::new(moving));
        Some(
            [Record::PartitionMove(change, Assignment { replicas, moving })]
                .into_iter()
                .chain(placed)
                .collect(),
        )
    }

    /// `ClearElrRecord`. An empty name means all topics.
    fn without_eligible_leaders(&self, name: &str) -> Vec<Record> {
        let topics = self.image.names().filter(|(it, _)| name.is_empty() || it.as_str() == name);
        let partitions = topics.flat_map(|(_, topic)| {
            (0..)
                .map(move |nth| TopicPartition::new(topic, nth))
                .map_while(|id| Some((id, self.image.partition(id)?)))
        });
        let cleared = |(id, _)| {
            let (elr, last_known_elr) = (Some(NodeSet::new()), Some(NodeSet::new()));
            Record::PartitionChange(PartitionChangeRecord {
                elr,
                last_known_elr,
                ..PartitionChangeRecord::unchanged(id)
            })
        };
        partitions
            .filter(|(_, it)| !it.elr.is_empty() || !it.last_known_elr.is_empty())
            .map(cleared)
            .collect()
    }

    fn setting(&self, mut it: Fields<'_>) -> Option<Record> {
        let (kind, name, key, value) =
            (it.byte()?, it.text()??, it.text()??.to_owned(), it.text()?.map(String::from));
        Some(match kind {
            2 => Record::Config(ConfigRecord { topic: self.image.topic_id(&name.into())?, key, value }),
            // The controller writes this one by itself, and the model has no event for it.
            4 if name.is_empty() && key == "min.insync.replicas" => Record::NoOp,
            4 => Record::Setting(
                name.parse().map_or(ConfigOwner::AllBrokers, |id| ConfigOwner::Broker(NodeId(id))),
                key,
                value,
            ),
            32 => Record::Setting(ConfigOwner::Group(name.into()), key, value),
            _ => return None,
        })
    }
}

/// The disk of a directory that `format` has named. Kafka's own ids for "unknown" and "lost" are small numbers.
fn disk_of(id: [u8; 16]) -> Option<DiskId> {
    let id = u128::from_be_bytes(id);
    (id >> 64 != 0).then_some(DiskId((id >> 32) as u8))
}

fn disks(it: &mut Fields<'_>) -> Option<DiskSet> {
    Some(it.list(Fields::bytes)?.into_iter().filter_map(disk_of).collect())
}

fn details(broker: NodeId, log_dirs: DiskSet) -> Record {
    Record::BrokerDetails(broker, BrokerDetails { log_dirs, ..BrokerDetails::default() })
}

fn quota(mut it: Fields<'_>) -> Option<Record> {
    let parts = it.list(|it| Some((it.text()??, it.text()?, it.tags()?)))?;
    let part = |wanted: &str| {
        let (_, name, _) = parts.iter().find(|(kind, ..)| *kind == wanted)?;
        Some(name.map_or(EntityName::Default, |name| EntityName::Named(name.into())))
    };
    let (entity, kind) =
        (QuotaEntity { user: part("user"), client_id: part("client-id") }, QuotaKind::of_key(it.text()??)?);
    let limit = (f64::from_be_bytes(it.bytes()?) * kind.one() as f64).round() as u64;
    Some(Record::ClientQuota(ClientQuotaRecord { entity, kind, limit: (it.byte()? == 0).then_some(limit) }))
}

#[cfg(test)]
mod tests {
    use trial_model::{record::codec::BatchBuilder, time::Timestamp};

    use super::*;

    #[test]
    fn the_first_metadata_version_has_an_event_unless_it_is_the_newest() {
        for (level, events) in [(21, 1), (MetadataVersion::NEWEST.0, 0)] {
            let record = [&b"\x01\x0c\0\x11metadata.version"[..], &level.to_be_bytes(), &[0]].concat();
            let mut batch = BatchBuilder::new();
            batch.push(Timestamp(0), None, Some(&record), &[]);
            assert_eq!(Metadata::default().commit(&batch.build(), true).len(), events);
        }
    }
}
