//! Snapshots of the image, as bytes.
//!
//! A snapshot is the list of records that builds the image from nothing, as in Kafka (KIP-630).

use alloc::{string::String, vec::Vec};

use bytes::Bytes;

use super::{
    group_partitions::GroupPartitions,
    image::Image,
    quotas,
    record::{ConfigRecord, FeatureLevelRecord, Malformed, ProducerIdsRecord, Record, TopicRecord},
};
use crate::{
    museum::{Bug, Museum},
    protocol::producer_ids::ProducerIdBlock,
    record::crc32c::crc32c,
    units::{BrokerEpoch, NodeId, Offset, TopicPartition},
};

/// The length of the checksum in bytes.
const CRC: usize = 4;

impl Image {
    /// The records of the cluster's settings and features.
    fn cluster_records(&self) -> Vec<Record> {
        let rule = self.group_partitions().map(GroupPartitions::record);
        let feature = |(feature, level): (&String, u16)| {
            Record::FeatureLevel(FeatureLevelRecord { feature: feature.clone(), level })
        };
        let features = self.features().map(feature);
        self.min_insync()
            .record()
            .into_iter()
            .chain(rule)
            .chain(features)
            .chain(self.setting_records())
            .collect()
    }

    /// The records of the cluster's settings, features and quotas.
    pub fn settings(&self) -> Vec<Record> {
        let mut records = self.cluster_records();
        for (entity, limits) in self.quotas().entities() {
            records.extend(quotas::records(entity, &limits));
        }
        records
    }

    /// The records that build this image from an empty one, in order.
    pub fn records(&self) -> Vec<Record> {
        let mut records = self.cluster_records();
        records.extend(self.brokers().flat_map(|(broker, image)| image.records(broker)));
        records.extend(
            self.controllers().map(|(controller, release)| Record::RegisterController(controller, release)),
        );
        for (topic, image) in self.topics() {
            records.push(Record::Topic(TopicRecord { name: image.name.clone(), topic }));
            records.extend(image.config.iter().map(|(key, value)| {
                Record::Config(ConfigRecord { topic, key: String::clone(key), value: Some(value.clone()) })
            }));
            for (number, state) in (0u32..).zip(&image.partitions) {
                let partition = TopicPartition::new(topic, number);
                records.push(Record::Partition(state.record(partition)));
                records.extend(state.moving.as_deref().map(|it| Record::OngoingMove(partition, it.clone())));
            }
        }
        for (entity, limits) in self.quotas().entities() {
            records.extend(quotas::records(entity, &limits));
        }
        records.extend(self.directory_records());
        records.extend(self.access_records());
        if self.next_producer_id().0 > 0 {
            records.push(Record::ProducerIds(ProducerIdsRecord {
                broker: NodeId::default(),
                broker_epoch: BrokerEpoch(0),
                block: ProducerIdBlock { first: self.next_producer_id(), len: 0 },
                next: self.next_producer_id(),
            }));
        }
        records
    }

    /// The snapshot of this image: the CRC-32C of the rest, then the records.
    pub fn to_snapshot(&self) -> Bytes {
        self.snapshot_with(Museum::CLOSED)
    }

    /// The snapshot of a node with these planted bugs.
    pub(crate) fn snapshot_with(&self, museum: Museum) -> Bytes {
        let mut records = self.records();
        // BUG(controllers-missing-in-snapshot, KAFKA-15860): leaves out the registrations of the controllers.
        if museum.has(Bug::ControllersMissingInSnapshot) {
            records.retain(|record| !matches!(record, Record::RegisterController(..)));
        }
        let mut bytes = [0; CRC].to_vec();
        // Cannot fail: the target is memory, and all types can be serialised.
        postcard::to_extend(&records, &mut bytes).expect("metadata records always serialise");
        let crc = crc32c(&bytes[CRC..]);
        bytes[..CRC].copy_from_slice(&crc.to_be_bytes());
        bytes.into()
    }

    /// Reads a snapshot. Fails if it is incomplete or damaged.
    pub fn from_snapshot(bytes: &[u8]) -> Result<Image, Malformed> {
        let (crc, bytes) = bytes.split_first_chunk::<CRC>().ok_or(Malformed)?;
        if u32::from_be_bytes(*crc) != crc32c(bytes) {
            return Err(Malformed);
        }
        let (records, rest) = postcard::take_from_bytes::<Vec<Record>>(bytes).map_err(|_| Malformed)?;
        if !rest.is_empty() {
            return Err(Malformed);
        }
        let mut image = Image::new();
        for record in &records {
            image.apply(Offset::ZERO, record);
        }
        Ok(image)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controller::fixture::Cluster;

    #[test]
    fn a_damaged_snapshot_is_refused() {
        let mut cluster = Cluster::of(2);
        cluster.topic("orders", &[1, 2], &[("retention.ms", "5")]);
        let whole = cluster.image.to_snapshot();
        assert_eq!(Image::from_snapshot(&whole).as_ref(), Ok(&cluster.image));
        for at in 0..whole.len() {
            let mut rotten = whole.to_vec();
            rotten[at] ^= 4;
            assert_eq!(Image::from_snapshot(&rotten), Err(Malformed));
            assert_eq!(Image::from_snapshot(&whole[..at]), Err(Malformed));
        }
    }
}
