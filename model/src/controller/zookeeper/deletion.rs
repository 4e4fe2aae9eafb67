//! The deletion of a topic, which a znode below `/admin/delete_topics` orders.
//!
//! The topic leaves the metadata at once. Its znodes stay until every replica has confirmed that its log is gone. So a
//! deletion waits for brokers that are down, and the name cannot be used again until then.

use alloc::{vec, vec::Vec};

use super::{Active, Task, Then, ZooKeeperController, znodes};
use crate::{
    controller::image::Change,
    flat::FlatMap,
    machine::Effects,
    protocol::{TopicName, control::StopReplicaRequest},
    units::{NodeId, TopicId, TopicPartition},
    zookeeper::{ZnodeWrite, Zxid},
};

/// A topic that is being deleted.
#[derive(Clone, Debug)]
pub(super) struct Deletion {
    pub id: TopicId,
    partitions: u32,
    /// The replicas that may still exist, by broker.
    replicas: FlatMap<NodeId, Vec<TopicPartition>>,
}

impl Active {
    /// `change` has taken the topic out of the image.
    pub(super) fn begin_deletion(&mut self, change: &Change, zxid: Zxid, effects: &mut Effects) {
        let Change::TopicDeleted { id, before } = change else { return };
        self.report(change, zxid, effects);
        let mut replicas: FlatMap<NodeId, Vec<TopicPartition>> = FlatMap::new();
        for (nth, state) in (0..).zip(&before.partitions) {
            state
                .replicas
                .iter()
                .for_each(|it| replicas.entry(*it).or_default().push(TopicPartition::new(*id, nth)));
        }
        let deletion = Deletion { id: *id, partitions: before.partitions.len() as u32, replicas };
        self.deletions.insert(before.name.clone(), deletion.clone());
        self.update_metadata(&[], None);
        for (broker, partitions) in deletion.replicas {
            self.channels.stop_replicas(broker, true, partitions.into_iter().map(|it| (it, None)).collect());
        }
    }

    /// Tells a broker that has come back which replicas to delete.
    pub(super) fn repeat_deletions(&mut self, broker: NodeId) {
        let partitions = self.deletions.values().filter_map(|it| it.replicas.get(&broker)).flatten();
        self.channels.stop_replicas(broker, true, partitions.map(|it| (*it, None)).collect());
    }
}

impl ZooKeeperController {
    /// A broker has carried out a StopReplica.
    pub(super) fn on_replicas_stopped(&mut self, broker: NodeId, request: &StopReplicaRequest) {
        let Some(active) = self.active.as_mut().filter(|_| request.deletes) else { return };
        for deletion in active.deletions.values_mut() {
            if request.partitions.iter().any(|(it, epoch)| it.topic == deletion.id && epoch.is_none()) {
                deletion.replicas.remove(&broker);
            }
        }
        self.enqueue(Task::ContinueDeletions);
    }

    /// Removes the znodes of a topic without replicas. The mark goes last, so that the next controller would go on.
    pub(super) fn continue_deletions(&mut self) {
        let Some(active) = &self.active else { return };
        let Some((name, deletion)) = active.deletions.iter().find(|(_, it)| it.replicas.is_empty()) else {
            return;
        };
        let states =
            (0..deletion.partitions).flat_map(|nth| [znodes::state(name, nth), znodes::partition(name, nth)]);
        let paths =
            [znodes::partitions(name), znodes::topic(name), znodes::config(name), znodes::deletion(name)];
        let writes: Vec<_> = states.chain(paths).map(|path| vec![ZnodeWrite::delete(path)]).collect();
        self.write(writes, Then::RemovedTopic(name.clone()));
    }

    pub(super) fn on_topic_removed(&mut self, name: &TopicName) {
        if let Some(active) = &mut self.active {
            active.deletions.remove(name);
        }
        self.enqueue(Task::ContinueDeletions);
    }
}
