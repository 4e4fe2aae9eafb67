//! How much longer could records have waited on Kafka?

use std::{collections::VecDeque, time::Duration};

use trial_model::{
    event::{Event, ReplicaRole},
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};
use trial_scenario::{Scenario, broker_configs::broker_config};

use crate::{
    require::Delay,
    scene::Scene,
    state::{Cluster, Lookup},
};

/// Records that a leader with followers has appended.
struct LeaderWrite {
    leader: NodeId,
    /// For how long it had led.
    age: Duration,
    records: usize,
    /// When the partition was created, if this is its first leader.
    created: Option<Instant>,
}

/// The work that a broker's disk would have in addition, if each flush that holds an append took three times as long.
#[derive(Clone, Copy, Default)]
struct IndexFlushes {
    backlog: Duration,
    /// When the last such flush ended.
    until: Instant,
}

/// Appends that have just been written.
#[derive(Clone, Copy)]
struct Written {
    log: (NodeId, TopicPartition),
    at: Instant,
    /// When the oldest of them was appended.
    since: Instant,
}

/// What a run with a limit of latency shows of the delays that Kafka adds.
#[derive(Default)]
pub(super) struct Delays {
    writes: Vec<LeaderWrite>,
    /// The end and the time of each append that is not written yet.
    unwritten: Lookup<(NodeId, TopicPartition), VecDeque<(Offset, Instant)>>,
    written: Option<Written>,
    disks: Lookup<NodeId, IndexFlushes>,
    longest_backlog: Duration,
}

impl Delays {
    /// Processes an event, after the judge has applied it.
    pub(super) fn hear(&mut self, cluster: &Cluster, now: Instant, node: NodeId, event: &Event) {
        match *event {
            Event::Appended { partition, role, base, end, .. } if !partition.is_metadata() => {
                self.unwritten.entry((node, partition)).or_default().push_back((end, now));
                if role == ReplicaRole::Leader {
                    self.writes.extend(leader_write(cluster, now, node, partition, end.0 - base.0));
                }
            }
            Event::Truncated { partition, .. } | Event::Recovered { partition, .. } => {
                self.unwritten.remove(&(node, partition));
            }
            Event::Written { partition, end } => {
                let appends = self.unwritten.entry((node, partition)).or_default();
                let done = appends.partition_point(|(append_end, _)| *append_end <= end);
                let since = appends.drain(..done).next().map(|(_, at)| at);
                self.written = since.map(|since| Written { log: (node, partition), at: now, since });
            }
            // With `flush.messages`, an append counts as written when its flush ends.
            Event::Flushed { partition, .. } => {
                let held = self.written.take_if(|it| (it.log, it.at) == ((node, partition), now));
                let Some(Written { since, .. }) = held else { return };
                let disk = self.disks.entry(node).or_default();
                let began = since.max(disk.until);
                disk.backlog = disk.backlog.saturating_sub(began.since(disk.until)) + 2 * now.since(began);
                disk.until = now;
                self.longest_backlog = self.longest_backlog.max(disk.backlog);
            }
            _ => {}
        }
    }

    /// A record waits for the flushes of its leader, and then for those of a follower.
    pub(super) fn by_index_flushes(&self) -> Delay {
        Delay { records: usize::MAX, by: 2 * self.longest_backlog }
    }

    /// The partitions that exist before the first record stand for those of a cluster that has run for a while.
    pub(super) fn by_early_followers(&self, scenario: &Scenario, scene: Scene<'_>) -> Delay {
        let first_record = scene.history.records.first().map(|it| it.at);
        let mut pauses: Lookup<NodeId, Duration> = Lookup::default();
        let mut delay = Delay::default();
        for write in self.writes.iter().filter(|it| it.created.is_none() || it.created > first_record) {
            // After its back-off, a fetcher may be waiting for records of its other partitions.
            let pause = *pauses.entry(write.leader).or_insert_with(|| {
                let config = broker_config(&scenario.topology, write.leader);
                config.replica_fetch_backoff_ms + config.replica_fetch_wait_max_ms
            });
            if write.age < pause {
                delay = Delay { records: delay.records + write.records, by: delay.by.max(pause - write.age) };
            }
        }
        delay
    }
}

fn leader_write(
    cluster: &Cluster,
    now: Instant,
    leader: NodeId,
    id: TopicPartition,
    records: u64,
) -> Option<LeaderWrite> {
    let partition = cluster.partition(id)?;
    partition.truth.as_ref().filter(|state| state.isr.len() > 1)?;
    let is_internal = cluster.topic_name(id.topic)?.starts_with("__");
    let created = if is_internal { Instant::ZERO } else { partition.created_at };
    Some(LeaderWrite {
        leader,
        age: now.since(partition.leaderships.last()?.at),
        records: usize::try_from(records).ok()?,
        created: (partition.leaderships.len() == 1).then_some(created),
    })
}
