//! The health of the cluster in steps of time: its partitions and its disks.

use trial_model::{
    time::Instant,
    units::{NodeId, TopicPartition},
};
use trial_trace::{disk_usage::DiskUsage, names::is_internal};

use super::{Past, chronicle::PartitionPast};
use crate::state::Life;

/// The usage of a server's fullest disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskSeries {
    /// The server.
    pub node: String,
    /// The size of the disk in bytes, if it has a limit.
    pub capacity: Option<u64>,
    /// The most bytes in each step.
    pub used: Vec<u64>,
}

impl Past<'_> {
    /// The partitions of the user's topics, each with the name of its topic.
    pub(super) fn user_partitions(&self) -> Vec<(TopicPartition, String, &PartitionPast)> {
        let all = self.chronicle.partitions.iter();
        let named =
            all.filter_map(|(id, past)| Some((*id, self.around.names.topic(id.topic)?.to_string(), past)));
        named.filter(|it| !is_internal(&it.1)).collect()
    }

    /// In each step the most partitions that are: without a full ISR, without a leader, under-replicated, below
    /// `min.insync.replicas`, offline. The first two follow the metadata, which is stale while no controller is active.
    pub(super) fn partition_health(&self) -> [Vec<u64>; 5] {
        let mut changes: Vec<(Instant, [i64; 5])> = Vec::new();
        for (id, topic, past) in self.user_partitions() {
            let min_insync = self.scene.setup.rules(&topic).min_insync;
            let deleted = self.chronicle.deleted_topics.get(&id.topic).copied();
            let mut replicas: Vec<NodeId> =
                past.state.0.iter().flat_map(|it| it.1.replicas.iter().copied()).collect();
            replicas.sort_unstable();
            replicas.dedup();
            let mut moments: Vec<Instant> = past.state.0.iter().map(|it| it.0).chain(deleted).collect();
            for node in replicas.iter().filter_map(|it| self.chronicle.nodes.get(it)) {
                moments.extend(
                    node.life.0.iter().map(|it| it.0).chain(node.is_starting.0.iter().map(|it| it.0)),
                );
            }
            moments.sort_unstable();
            let mut before = [0_i64; 5];
            for at in moments {
                let serves = |node: NodeId| {
                    !matches!(self.chronicle.life(node, at), Some(Life::Down(_)))
                        && !self.chronicle.is_starting(node, at)
                };
                let state = past.state.at(at).filter(|_| deleted.is_none_or(|it| at < it));
                let now = state.map_or([false; 5], |it| {
                    let (all, in_sync) = (it.replicas.len(), it.isr.iter().filter(|it| serves(*it)).count());
                    [
                        it.isr.len() < all,
                        it.leader.is_none(),
                        in_sync < all,
                        in_sync < min_insync.min(all),
                        !it.leader.is_some_and(serves),
                    ]
                });
                let now = now.map(i64::from);
                changes.push((at, std::array::from_fn(|nth| now[nth] - before[nth])));
                before = now;
            }
        }
        changes.sort_by_key(|it| it.0);
        std::array::from_fn(|which| {
            self.steps().maxima(changes.chunk_by(|one, other| one.0 == other.0).scan(0_i64, |sum, same| {
                *sum += same.iter().map(|it| it.1[which]).sum::<i64>();
                Some((same[0].0, sum.unsigned_abs()))
            }))
        })
    }

    pub(super) fn disks(&self) -> Vec<DiskSeries> {
        let series = |(node, usage): &(NodeId, DiskUsage)| DiskSeries {
            node: self.name(*node),
            capacity: usage.capacity,
            used: self
                .steps()
                .maxima(usage.samples.iter().flat_map(|&(at, most, last)| [(at, most), (at, last)])),
        };
        self.around.disk_usage.iter().filter(|it| !it.1.samples.is_empty()).map(series).collect()
    }
}
