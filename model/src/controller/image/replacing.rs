//! Changes of an image that come as whole states and not as records. A cluster on ZooKeeper has no metadata log.

use alloc::{boxed::Box, string::String, sync::Arc, vec::Vec};

use super::{BrokerImage, Change, Image, PartitionImage};
use crate::{
    controller::{
        fingerprint::stable_hash,
        min_insync::ClusterMinInsync,
        record::{ClientQuotaRecord, ConfigRecord, PartitionRecord, Record},
    },
    protocol::{TopicName, control::TopicStates},
    units::{BrokerEpoch, Incarnation, NodeId, NodeSet, Offset, TopicId, TopicPartition},
};

impl PartitionImage {
    /// A partition that has never had a leader. On ZooKeeper no other partition has an empty ISR.
    pub(crate) fn unborn(replicas: &[NodeId]) -> PartitionImage {
        PartitionImage {
            replicas: replicas.into(),
            isr: NodeSet::new(),
            elr: NodeSet::new(),
            last_known_elr: NodeSet::new(),
            leader: None,
            leader_epoch: Default::default(),
            partition_epoch: Default::default(),
            recovery: Default::default(),
            moving: None,
        }
    }

    pub(crate) fn is_unborn(&self) -> bool {
        self.isr.is_empty()
    }
}

impl From<&PartitionRecord> for PartitionImage {
    fn from(record: &PartitionRecord) -> PartitionImage {
        PartitionImage::of(record)
    }
}

impl Image {
    /// The image of a cluster on ZooKeeper that knows nothing yet. Each broker uses its own `min.insync.replicas`.
    pub(crate) fn on_zookeeper() -> Image {
        let mut image = Image::new();
        if let Some(record) = ClusterMinInsync::Removed.record() {
            image.apply(Offset::ZERO, &record);
        }
        image
    }

    /// The brokers that are registered, also those that shut down.
    pub(crate) fn live_brokers(&self) -> impl Iterator<Item = (NodeId, &BrokerImage)> {
        self.brokers().filter(|(_, broker)| !broker.fenced)
    }

    pub(crate) fn is_live(&self, broker: NodeId) -> bool {
        self.broker(broker).is_some_and(|it| !it.fenced)
    }

    pub(crate) fn put_live_broker(&mut self, broker: NodeId, epoch: BrokerEpoch, rack: Option<Arc<str>>) {
        let (incarnation, clean) = (Incarnation(epoch.0), true);
        self.set_broker(
            broker,
            BrokerImage {
                epoch,
                incarnation,
                clean,
                fenced: false,
                in_controlled_shutdown: false,
                rack,
                details: Default::default(),
            },
        );
    }

    /// A dead broker has no broker epoch, and gets no new replicas.
    pub(crate) fn put_dead_broker(&mut self, broker: NodeId) {
        let Some(before) = self.broker(broker).cloned() else { return };
        let epoch = BrokerEpoch(0);
        self.set_broker(broker, BrokerImage { epoch, fenced: true, in_controlled_shutdown: true, ..before });
    }

    pub(crate) fn put_leaving_broker(&mut self, broker: NodeId) {
        let Some(before) = self.broker(broker).cloned() else { return };
        self.set_broker(broker, BrokerImage { in_controlled_shutdown: true, ..before });
    }

    /// Adds a topic if it is new, and gives it exactly these settings. Returns whether they have changed. Another topic of
    /// this name must have been removed.
    pub(crate) fn put_topic(
        &mut self,
        topic: TopicId,
        name: &TopicName,
        config: &[(String, String)],
    ) -> bool {
        self.create_topic(topic, name);
        let Some(own) = self.topic(topic).map(|it| &it.config) else { return false };
        let gone =
            own.keys().filter(|key| config.iter().all(|it| it.0 != **key)).map(|key| (key.clone(), None));
        let new = config.iter().filter(|(key, value)| own.get(key) != Some(value));
        let changes: Vec<_> =
            gone.chain(new.map(|(key, value)| (key.clone(), Some(value.clone())))).collect();
        let has_changed = !changes.is_empty();
        for (key, value) in changes {
            self.set_config(&ConfigRecord { topic, key, value });
        }
        has_changed
    }

    /// Removes a topic.
    pub(crate) fn drop_topic(&mut self, topic: TopicId) -> Change {
        self.remove_topic(topic)
    }

    /// Replaces the state of a partition, or adds the partition as the next of its topic.
    pub(crate) fn put_partition(&mut self, partition: TopicPartition, state: PartitionImage) -> Change {
        let topic = self.topics.get_mut(&partition.topic);
        let Some(place) = topic.and_then(|it| it.partitions.get_mut(partition.partition as usize)) else {
            return self.create_partition(&state.record(partition));
        };
        let (added, replicas) = (stable_hash(&(4u8, partition, &state)), state.replicas.clone());
        let before = core::mem::replace(place, state);
        for gone in before.replicas.iter().filter(|it| !replicas.contains(it)) {
            self.forget_directory(*gone, partition);
            let held = self.held_by.entry(*gone).or_default();
            if held.remove(&partition) && held.is_empty() {
                self.held_by.remove(gone);
            }
        }
        for replica in replicas {
            self.held_by.entry(replica).or_default().insert(partition);
        }
        self.mix_out(stable_hash(&(4u8, partition, &before)));
        self.mix_in(added);
        Change::Partition { partition, before: (!before.is_unborn()).then(|| Box::new(before)) }
    }

    /// Gives a partition the state that `after` makes of its own. Its replicas may change.
    pub(super) fn replace(
        &mut self,
        partition: TopicPartition,
        after: impl FnOnce(&PartitionImage) -> PartitionImage,
    ) -> Change {
        let Some(before) = self.partition(partition).cloned() else { return Change::Nothing };
        self.put_partition(partition, after(&before));
        Change::Partition { partition, before: Some(Box::new(before)) }
    }

    /// All partitions, in order.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = (TopicPartition, &PartitionImage)> {
        self.topics()
            .flat_map(|(topic, it)| (0..).map(move |nth| TopicPartition::new(topic, nth)).zip(&it.partitions))
    }

    /// The states of these partitions, which must be in order, as a controller sends them.
    pub(crate) fn states_of(&self, partitions: impl Iterator<Item = TopicPartition>) -> Vec<TopicStates> {
        let mut topics: Vec<TopicStates> = Vec::new();
        for partition in partitions {
            let Some((topic, state)) = self.topic(partition.topic).zip(self.partition(partition)) else {
                continue;
            };
            if topics.last().is_none_or(|last| last.id != partition.topic) {
                topics.push(TopicStates {
                    id: partition.topic,
                    name: topic.name.clone(),
                    config: topic.config.iter().map(|(key, value)| (key.clone(), value.clone())).collect(),
                    count: topic.partitions.len() as u32,
                    partitions: Vec::new(),
                });
            }
            if let Some(last) = topics.last_mut() {
                last.partitions.push(state.record(partition));
            }
        }
        topics
    }

    /// Takes exactly these quotas, features and settings of the cluster.
    pub(crate) fn put_settings(&mut self, settings: &[Record]) {
        for former in self.settings() {
            match &former {
                _ if settings.contains(&former) => {}
                Record::ClientQuota(quota) => {
                    drop(self.set_quota(&ClientQuotaRecord { limit: None, ..quota.clone() }))
                }
                Record::Setting(owner, key, _) => drop(self.set_setting(owner, key, None)),
                _ => {}
            }
        }
        for record in settings {
            self.apply(Offset::ZERO, record);
        }
    }
}
