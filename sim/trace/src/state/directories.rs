//! The log directories of brokers that have several: which has each replica, which have failed, and what the controllers
//! know of that.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    disk::{DiskId, DiskSet},
    event::{Event, PartitionState},
    units::{NodeId, Offset, TopicPartition},
};

/// The directories of a broker, according to its present process.
#[derive(Clone, Debug, Default)]
pub struct OwnDirectories {
    /// Those that have failed.
    pub failed: DiskSet,
    /// The disk of each replica.
    pub places: BTreeMap<TopicPartition, DiskId>,
    /// The replicas on disks that have failed.
    pub offline: BTreeSet<TopicPartition>,
    /// The disks to which logs are being copied.
    pub copies: BTreeMap<TopicPartition, DiskId>,
}

/// What is left to do about the directories of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DirectoryTrouble {
    /// The metadata has a directory that has failed.
    Unknown(DiskId),
    /// A replica is offline, but the metadata has it as the leader.
    InService(TopicPartition),
    /// A log is being copied.
    Moving(TopicPartition, DiskId),
    /// The metadata has a replica on another disk than this one.
    Misplaced(TopicPartition, DiskId),
}

/// The directories of all brokers.
#[derive(Clone, Debug, Default)]
pub struct Directories {
    own: BTreeMap<NodeId, OwnDirectories>,
    /// The directories that work, according to the newest record.
    online: BTreeMap<NodeId, (Offset, DiskSet)>,
    /// The disk of each replica, according to the newest record.
    assigned: BTreeMap<(NodeId, TopicPartition), (Offset, DiskId)>,
}

impl Directories {
    /// Processes an event of a node.
    #[inline]
    pub fn apply(&mut self, node: NodeId, event: &Event) {
        match *event {
            Event::LogDirFailed { disk } => {
                let own = self.own.entry(node).or_default();
                own.failed = own.failed.with(disk);
            }
            Event::LogPlaced { partition, disk, .. } => {
                let own = self.own.entry(node).or_default();
                own.places.insert(partition, disk);
                own.copies.remove(&partition);
                own.offline.remove(&partition);
            }
            Event::ReplicaOffline { partition, .. } => {
                self.own.entry(node).or_default().offline.insert(partition);
            }
            Event::LogMoving { partition, to } => {
                let copies = &mut self.own.entry(node).or_default().copies;
                copies.remove(&partition);
                copies.extend(to.map(|to| (partition, to)));
            }
            Event::ReplicaStopped { partition, deleted: true } => {
                if let Some(own) = self.own.get_mut(&node) {
                    own.places.remove(&partition);
                    own.offline.remove(&partition);
                }
            }
            Event::DirectoriesOnline { broker, disks, at, .. }
                if self.online.get(&broker).is_none_or(|it| it.0 < at) =>
            {
                self.online.insert(broker, (at, disks));
            }
            Event::DirectoryAssigned { partition, broker, disk, at, .. } => {
                let known = self.assigned.entry((broker, partition)).or_default();
                *known = (*known).max((at, disk));
            }
            _ => {}
        }
    }

    /// The process of a node has ended.
    pub fn stopped(&mut self, node: NodeId) {
        self.own.remove(&node);
    }

    /// What the present process of a broker has reported.
    pub fn of(&self, broker: NodeId) -> Option<&OwnDirectories> {
        self.own.get(&broker)
    }

    /// Whether a replica is in a directory that has failed.
    pub fn is_offline(&self, broker: NodeId, partition: TopicPartition) -> bool {
        self.of(broker).is_some_and(|own| own.offline.contains(&partition))
    }

    /// The brokers that run without one of their directories.
    pub fn with_failure(&self) -> impl Iterator<Item = NodeId> {
        self.own.iter().filter(|(_, own)| !own.failed.is_empty()).map(|(node, _)| *node)
    }

    /// What is left to do for a broker. `state` gives the newest state of a partition that exists.
    pub fn troubles<'a>(
        &self,
        broker: NodeId,
        state: impl Fn(TopicPartition) -> Option<&'a PartitionState>,
    ) -> Vec<DirectoryTrouble> {
        let Some(own) = self.of(broker) else { return Vec::new() };
        let online = self.online.get(&broker).map(|it| it.1).unwrap_or_default();
        let unknown = own.failed.iter().filter(|disk| online.contains(*disk)).map(DirectoryTrouble::Unknown);
        // It may be in the ISR while the leader has no more records, as in Kafka.
        let serves = |it: &PartitionState| it.leader == Some(broker);
        let in_service = own.offline.iter().copied().filter(|id| state(*id).is_some_and(serves));
        let moving = own.copies.iter().map(|(id, to)| DirectoryTrouble::Moving(*id, *to));
        let misplaced = own.places.iter().filter(|(id, disk)| {
            let is_replica = state(**id).is_some_and(|it| it.replicas.contains(&broker));
            is_replica && self.assigned.get(&(broker, **id)).map(|it| it.1) != Some(**disk)
        });
        let misplaced = misplaced.map(|(id, disk)| DirectoryTrouble::Misplaced(*id, *disk));
        unknown.chain(in_service.map(DirectoryTrouble::InService)).chain(moving).chain(misplaced).collect()
    }
}
