//! Which disk has a log, and how the controller learns it (KIP-858).
//!
//! A move that a crash has interrupted, or a directory that was offline, can leave two copies of a log. Each copy has a
//! [`FileKind::Placement`], and that with the higher number counts. Kafka does not start with two.

use alloc::vec::Vec;
use core::{cmp::Reverse, time::Duration};

use bytes::Bytes;

use super::{LogDirs, UNAWAITED};
use crate::{
    broker::{Broker, Timer},
    disk::{DiskId, DiskOp, DiskRequest, FileKind, FileName, Suffix},
    duty::{Audit, duty},
    event::Event,
    flat::{FlatMap, FlatSet},
    java,
    log::recovery::ListedFile,
    machine::Effects,
    museum::Bug,
    protocol::{ApiKey, NamedPartition, Request, api::assign_replicas_to_dirs::AssignReplicasToDirsRequest},
    time::Now,
    units::{Offset, TopicPartition},
};

/// How long new directories are collected for one request, and how long the broker waits before it repeats one.
pub(in crate::broker) const ASSIGN_BACKOFF: Duration = Duration::from_millis(100);

/// The files of each log on a disk.
type Logs = FlatMap<TopicPartition, Vec<ListedFile>>;

/// The highest number among the placements of a copy, zero if it has none. `None` if the copy is not complete.
fn stamp_of(files: &[ListedFile]) -> Option<u64> {
    files.iter().try_fold(0, |highest, (file, _)| match (file.kind, file.suffix) {
        (FileKind::Placement(stamp), Suffix::None) => Some(stamp.max(highest)),
        (FileKind::Placement(_), _) => None,
        _ => Some(highest),
    })
}

impl LogDirs {
    /// After a start: keeps one copy of each log in `found`, and removes the others.
    pub(in crate::broker) fn choose_logs(
        &mut self,
        mut found: Vec<(DiskId, &mut Logs)>,
        effects: &mut Effects,
    ) {
        let mut best: FlatMap<TopicPartition, (u64, Reverse<DiskId>)> = FlatMap::new();
        for (disk, logs) in &found {
            for (partition, files) in logs.iter() {
                match stamp_of(files).map(|stamp| (stamp, Reverse(*disk))) {
                    Some(rank) if best.get(partition) < Some(&rank) => drop(best.insert(*partition, rank)),
                    Some(_) => {}
                    None => drop(self.wanted.insert(*partition, *disk)),
                }
            }
        }
        self.last_stamp = best.values().map(|it| it.0).max().unwrap_or(0);
        self.places = best.into_iter().map(|(partition, (_, Reverse(disk)))| (partition, disk)).collect();
        for (disk, logs) in &mut found {
            for (partition, files) in core::mem::take(*logs) {
                if self.places.get(&partition) == Some(disk) {
                    effects.note(Event::LogPlaced { partition, disk: *disk, from: None });
                    logs.insert(partition, files);
                } else {
                    self.remove(*disk, partition, effects);
                }
            }
        }
    }

    /// A number above those of all copies so far. Each process has applied more metadata than the one before.
    pub(super) fn next_stamp(&mut self, metadata_end: Offset) -> u64 {
        self.last_stamp = (self.last_stamp + 1).max(metadata_end.0.saturating_mul(1_000));
        self.last_stamp
    }

    /// The disks that can take a replica.
    pub(super) fn usable(&self) -> impl Iterator<Item = DiskId> {
        let all = (0..).map(DiskId).zip(&self.dirs);
        all.filter(|(disk, dir)| dir.is_for_replicas && !self.failed.contains(*disk)).map(|(disk, _)| disk)
    }

    /// The broker no longer has a replica of the partition.
    pub(in crate::broker) fn forget(&mut self, partition: TopicPartition, effects: &mut Effects) {
        self.route(effects);
        if self.places.remove(&partition).is_some() {
            self.wanted.remove(&partition);
        }
    }

    /// The broker has applied more metadata.
    pub(in crate::broker) fn metadata_changed(&mut self) {
        self.may_differ = true;
    }
}

impl Broker {
    /// The order in which Kafka creates logs, which decides their directories: leaders before followers, each in the order
    /// of a hash table. Partitions that need no new log come first.
    pub(in crate::broker) fn in_creation_order(
        &self,
        partitions: FlatSet<TopicPartition>,
    ) -> Vec<TopicPartition> {
        let mut ordered: Vec<TopicPartition> = partitions.into_iter().collect();
        let Some(dirs) = &self.log_dirs else { return ordered };
        let follows = |partition: TopicPartition| {
            let state = self.assigned_state(partition).filter(|it| it.replicas.contains(&self.setup.id))?;
            Some(state.leader != Some(self.setup.id))
        };
        let counts =
            [false, true].map(|role| ordered.iter().filter(|it| follows(**it) == Some(role)).count());
        ordered.sort_by_cached_key(|it| {
            let is_follower = follows(*it).filter(|_| !dirs.places.contains_key(it))?;
            let topic = self.metadata.image.topic(it.topic)?.name.as_str();
            Some((
                is_follower,
                java::bucket_of_partition(topic, it.partition, counts[usize::from(is_follower)]),
            ))
        });
        ordered
    }

    /// Chooses the directory for a log that the broker does not have: the one that the controller knows, or that an operator
    /// wants, or that with the fewest logs. Returns false if the log is, or may be, in a directory that has failed.
    pub(in crate::broker) fn place_new_log(
        &mut self,
        partition: TopicPartition,
        effects: &mut Effects,
    ) -> bool {
        let Some(dirs) = &mut self.log_dirs else { return true };
        let known =
            dirs.places.get(&partition).copied().or(self.metadata.image.directory(self.setup.id, partition));
        // BUG(offline-replica-created-again, KAFKA-16234): takes a replica without a log for a new one.
        let forgets = self.setup.museum.has(Bug::OfflineReplicaCreatedAgain)
            && self.replicas.offline.remove(&partition);
        dirs.route(effects);
        if let Some(disk) = known.filter(|disk| dirs.failed.contains(*disk) && !forgets) {
            dirs.places.insert(partition, disk);
            if self.replicas.offline.insert(partition) {
                effects.note(Event::ReplicaOffline { partition, disk });
            }
            return false;
        }
        let by_name = self.metadata.image.topic(partition.topic).and_then(|topic| {
            dirs.wanted_by_name
                .remove(&NamedPartition { topic: topic.name.clone(), partition: partition.partition })
        });
        let mut chosen = [known, dirs.wanted.remove(&partition), by_name].into_iter().flatten();
        let emptiest =
            || dirs.usable().min_by_key(|disk| dirs.places.values().filter(|it| *it == disk).count());
        let disk =
            chosen.find(|disk| dirs.usable().any(|it| it == *disk)).or_else(emptiest).unwrap_or_default();
        dirs.places.insert(partition, disk);
        let file =
            FileName::of_log(partition, FileKind::Placement(dirs.next_stamp(self.metadata.end))).on(disk);
        for op in [DiskOp::Replace(Bytes::new()), DiskOp::SyncDir] {
            dirs.ask(DiskRequest { tag: UNAWAITED, file, op }, effects);
        }
        effects.note(Event::LogPlaced { partition, disk, from: None });
        true
    }

    /// The replicas whose directory the controller must learn, ordered by directory. A copy that has caught up counts already.
    fn unassigned(&self) -> Vec<(DiskId, TopicPartition)> {
        let Some(dirs) = self.log_dirs.as_ref().filter(|_| self.metadata.has_own_registration) else {
            return Vec::new();
        };
        let all = dirs.places.iter().filter(|(partition, _)| !dirs.untold.contains(partition)).map(
            |(partition, disk)| {
                let copy = dirs.copies.get(partition).filter(|copy| copy.has_caught_up());
                (copy.map_or(*disk, |copy| copy.to), *partition)
            },
        );
        let mut differing: Vec<_> = all
            .filter(|(disk, partition)| {
                self.metadata.image.directory(self.setup.id, *partition) != Some(*disk)
            })
            .collect();
        differing.sort_unstable();
        differing
    }

    /// Schedules what the controller still has to learn, and stops waiting for what it knows.
    pub(super) fn compare_with_controller(&mut self, now: Now) {
        if self.timers.get(&Timer::AssignDirectories).is_none() && !self.unassigned().is_empty() {
            self.set_timer(now, ASSIGN_BACKOFF, Timer::AssignDirectories);
        }
        let mut failed = self.log_dirs.iter().flat_map(|dirs| dirs.failed.iter());
        if self.metadata.has_own_registration
            && !failed.any(|disk| self.metadata.image.has_directory(self.setup.id, disk))
        {
            self.timers.cancel(&Timer::DirectoryFailure);
        }
    }

    /// Sends AssignReplicasToDirs, again and again until the metadata has these directories.
    pub(in crate::broker) fn assign_directories(&mut self, now: Now) {
        let replicas = self.unassigned();
        let Some(broker_epoch) = self.lifecycle.epoch().filter(|_| !replicas.is_empty()) else { return };
        if !self.forwarding.awaits(ApiKey::AssignReplicasToDirs) {
            let request = AssignReplicasToDirsRequest { broker: self.setup.id, broker_epoch, replicas };
            self.forward_own(now, Request::AssignReplicasToDirs(request));
        }
        self.set_timer(now, ASSIGN_BACKOFF, Timer::AssignDirectories);
    }

    pub(in crate::broker) fn audit_log_dirs(&self) -> Audit {
        let Some(dirs) = self.log_dirs.as_ref().filter(|it| !it.may_differ) else { return Ok(()) };
        duty!(
            "know the directories of exactly its logs",
            dirs.places.len() == self.replicas().count() + self.replicas.offline.len()
        );
        duty!(
            "stop exactly the replicas of a failed directory",
            dirs.places.iter().all(|(id, disk)| dirs.failed.contains(*disk) == self.replica(*id).is_none())
        );
        duty!("begin to move a log", dirs.wanted.keys().all(|id| self.replica(*id).is_none()));
        duty!(
            "tell the controller its directories",
            self.has_timer(Timer::AssignDirectories) || self.unassigned().is_empty()
        );
        for (id, copy) in dirs.copies.iter().filter(|(_, it)| !it.is_fenced) {
            duty!("end the move of a log", self.replica(*id).is_some() && !dirs.failed.contains(copy.to));
            let is_throttled = self.has_timer(Timer::LogMove(*id));
            let is_assigning = copy.stage == super::copy::Stage::Assigning
                && self.metadata.image.directory(self.setup.id, *id) != Some(copy.to);
            duty!("go on moving a log", copy.waits == is_throttled && (is_throttled || is_assigning));
        }
        Ok(())
    }
}
