//! Startup of a broker: loads its logs from the disk.
//!
//! The broker lists each log directory and reads the checkpoint files. Then it removes the clean-shutdown
//! marker, and only after that it loads the logs. The broker may crash at every step.

use alloc::{boxed::Box, vec::Vec};

use bytes::Bytes;

use super::{Broker, replicas::Replica, stated_data::StatedLoad};
use crate::{
    disk::{
        Dir, DiskDone, DiskError, DiskId, DiskOp, DiskReply, DiskRequest, DiskTag, FileKind, FileName, Suffix,
    },
    event::{BrokerState, Event},
    flat::FlatMap,
    log::{
        checkpoints::{decode_offsets, is_unreadable},
        config::LogConfig,
        recovery::{ListedFile, LogLoader, RecoveredLog, RecoveryHints, logs_of},
    },
    machine::Effects,
    museum::Bug,
    partition::Partition,
    time::Now,
    units::{BrokerEpoch, Offset, TopicPartition},
};

/// The tag of all disk requests for files in the root directory during startup.
const STARTUP_TAG: DiskTag = DiskTag(1);

/// The files in the root directory that are read at startup.
const ROOT_FILES: [FileKind; 5] = [
    FileKind::CleanShutdown,
    FileKind::RecoveryPoints,
    FileKind::HighWatermarks,
    FileKind::LogStarts,
    FileKind::CleanerOffsets,
];

/// What a startup has found in one log directory.
#[derive(Clone, Debug, Default)]
struct FoundOnDisk {
    /// The files of each log, from the listing.
    logs: FlatMap<TopicPartition, Vec<ListedFile>>,
    /// The contents of the root files read so far.
    root: FlatMap<FileKind, Bytes>,
    /// How many replies the present stage waits for.
    awaited: usize,
}

impl FoundOnDisk {
    /// Whether the previous process closed the directory cleanly.
    fn is_clean(&self) -> bool {
        self.root.contains_key(&FileKind::CleanShutdown)
    }
}

/// The progress of a startup.
#[derive(Clone, Debug, Default)]
pub struct Startup {
    /// The log directories that work.
    disks: FlatMap<DiskId, FoundOnDisk>,
    /// Whether all root files are read.
    has_read_roots: bool,
    /// Whether the logs are being loaded.
    loading: bool,
    /// The logs that are not loaded yet.
    loaders: FlatMap<TopicPartition, LogLoader>,
    /// The high watermarks from the checkpoint.
    high_watermarks: FlatMap<TopicPartition, Offset>,
    /// The recovery points from the checkpoint.
    recovery_points: FlatMap<TopicPartition, Offset>,
    /// The work on the stated data, until it is done.
    pub(super) stated: Option<StatedLoad>,
}

impl Startup {
    /// The first root file that takes its log directory offline.
    fn unreadable_checkpoint(&self) -> Option<FileName> {
        self.disks.iter().find_map(|(disk, found)| {
            let (kind, _) = found.root.iter().find(|(kind, bytes)| is_unreadable(**kind, bytes))?;
            Some(FileName::of_root(*kind).on(*disk))
        })
    }
}

/// The content of the clean-shutdown marker: the broker epoch of the process that ended (KIP-966).
pub(super) fn encode_marker(epoch: Option<BrokerEpoch>) -> Bytes {
    match epoch {
        Some(epoch) => alloc::format!("version: 0\nbroker_epoch: {epoch}\n").into(),
        None => Bytes::from_static(b"version: 0\n"),
    }
}

fn decode_marker(bytes: &[u8]) -> Option<BrokerEpoch> {
    let text = core::str::from_utf8(bytes).ok()?;
    let epoch = text.strip_prefix("version: 0\nbroker_epoch: ")?.strip_suffix('\n')?;
    epoch.parse().ok().map(BrokerEpoch)
}

fn request_root_file(disk: DiskId, kind: FileKind, op: DiskOp, effects: &mut Effects) {
    effects.disk.push(DiskRequest { tag: STARTUP_TAG, file: FileName::of_root(kind).on(disk), op });
}

impl Broker {
    pub(super) fn begin_startup(&mut self, effects: &mut Effects) {
        let mut startup = Box::<Startup>::default();
        for disk in (0..self.disk_count() as u8).map(DiskId) {
            startup.disks.insert(disk, FoundOnDisk { awaited: 1, ..FoundOnDisk::default() });
            request_root_file(disk, FileKind::MetaProperties, DiskOp::List, effects);
        }
        self.startup = Some(startup);
    }

    pub(super) fn on_root_disk(&mut self, now: Now, reply: &DiskReply, effects: &mut Effects) {
        if reply.tag != STARTUP_TAG {
            return self.on_checkpoint_disk(now, reply, effects);
        }
        let disk = reply.file.disk;
        let Some(found) = self.startup.as_mut().and_then(|it| it.disks.get_mut(&disk)) else { return };
        match &reply.outcome {
            Ok(DiskDone::Listed(files)) => read_root_files(disk, found, files, effects),
            Ok(DiskDone::Read(read)) => drop(found.root.insert(reply.file.kind, read.to_bytes())),
            // The marker is durably removed: from here on, a crash counts as an unclean shutdown.
            Ok(DiskDone::Flushed) => {}
            Ok(DiskDone::Written) => return,
            Err(error) => return self.disk_failed(now, reply, *error, effects),
        }
        found.awaited -= 1;
        self.continue_startup(now, effects);
    }

    /// Begins the next stage once no disk works on the present one.
    fn continue_startup(&mut self, now: Now, effects: &mut Effects) {
        match &self.startup {
            Some(it) if it.disks.values().any(|found| found.awaited > 0) => {}
            Some(it) if !it.has_read_roots => self.root_is_read(now, effects),
            Some(it) if !it.loading => match it.unreadable_checkpoint().filter(|_| !self.past.is_lasting) {
                Some(file) => self.directory_refused(now, file, DiskError::Damaged, effects),
                None => self.load_logs(effects),
            },
            _ => self.finish_startup_if_loaded(effects),
        }
    }

    /// A log directory has failed: the startup goes on without it.
    pub(super) fn start_without(&mut self, now: Now, disk: DiskId, effects: &mut Effects) {
        let Some((startup, dirs)) = self.startup.as_mut().zip(self.log_dirs.as_ref()) else { return };
        startup.disks.remove(&disk);
        startup.loaders.retain(|partition, _| !dirs.has_copy(disk, *partition));
        self.continue_startup(now, effects);
    }

    /// Continues after all root files are read: the broker may register now, and starts to load its logs.
    fn root_is_read(&mut self, now: Now, effects: &mut Effects) {
        let (museum, count) = (self.museum(), self.disk_count());
        let Some(startup) = &mut self.startup else { return };
        startup.has_read_roots = true;
        self.past.has_new_disks &= startup.disks.values().all(|found| found.logs.is_empty());
        // The shutdown was clean only if every directory says so (KIP-966).
        let epoch = |found: &FoundOnDisk| decode_marker(found.root.get(&FileKind::CleanShutdown)?);
        let first = startup.disks.values().next().and_then(epoch);
        let agree = startup.disks.values().filter(|found| epoch(found) == first).count() == count;
        self.lifecycle.may_register(first.filter(|_| agree), now.monotonic);
        if count > 1 {
            self.lifecycle.has_directories(startup.disks.keys().copied().collect());
        }
        // The marker must be gone from the disk before the logs change. Otherwise, after a crash, a torn log
        // would count as cleanly closed.
        // BUG(clean-marker-survives-crash-in-load, KAFKA-10471): keeps the clean-shutdown marker on the disk
        // while the logs are loaded.
        let removes = !museum.has(Bug::CleanMarkerSurvivesCrashInLoad);
        for (disk, found) in startup.disks.iter_mut().filter(|(_, found)| removes && found.is_clean()) {
            remove_marker(*disk, effects);
            request_root_file(*disk, FileKind::CleanShutdown, DiskOp::SyncDir, effects);
            found.awaited = 1;
        }
        self.continue_startup(now, effects);
    }

    /// Starts to load every log, with the offsets from the checkpoints.
    fn load_logs(&mut self, effects: &mut Effects) {
        let (museum, disks) = (self.museum(), self.disk_count());
        let config = LogConfig::of_partition(&self.topic_defaults, &self.config);
        let Some(startup) = &mut self.startup else { return };
        startup.loading = true;
        if let Some(dirs) = &mut self.log_dirs {
            dirs.choose_logs(
                startup.disks.iter_mut().map(|(disk, found)| (*disk, &mut found.logs)).collect(),
                effects,
            );
        }
        let found = startup.disks.values().map(|it| (it.logs.len(), it.is_clean()));
        startup.stated = self
            .past
            .stated_data
            .and_then(|it| it.load(disks, self.config.num_recovery_threads_per_data_dir, found));
        let mut cleaned = FlatMap::new();
        for found in startup.disks.values_mut() {
            let offsets =
                |kind| found.root.get(&kind).and_then(|bytes| decode_offsets(bytes)).unwrap_or_default();
            let recovery_points: FlatMap<TopicPartition, Offset> = offsets(FileKind::RecoveryPoints);
            let log_starts: FlatMap<TopicPartition, Offset> = offsets(FileKind::LogStarts);
            let is_here =
                |(partition, _): &(_, _)| self.log_dirs.is_none() || found.logs.contains_key(partition);
            startup.high_watermarks.extend(offsets(FileKind::HighWatermarks).into_iter().filter(is_here));
            cleaned.extend(offsets(FileKind::CleanerOffsets).into_iter().filter(is_here));
            for (partition, mut files) in core::mem::take(&mut found.logs) {
                files.retain(|(file, _)| !matches!(file.kind, FileKind::Placement(_)));
                let hints = RecoveryHints {
                    clean: found.is_clean(),
                    recovery_point: recovery_points.get(&partition).copied().unwrap_or_default(),
                    log_start: log_starts.get(&partition).copied().unwrap_or_default(),
                };
                startup.recovery_points.insert(partition, hints.recovery_point);
                let mut loader =
                    LogLoader::begin(partition, config.clone(), hints, files, museum, &mut effects.disk);
                loader.flushes_all = self.past.is_lasting;
                loader.salvages = self.past.is_lasting;
                startup.loaders.insert(partition, loader);
            }
        }
        self.restore_cleaner(cleaned);
        self.finish_startup_if_loaded(effects);
    }

    /// Handles a disk reply for a log without a replica: the log is still being loaded, or it was deleted.
    pub(super) fn on_loading_disk(
        &mut self,
        now: Now,
        partition: TopicPartition,
        reply: &DiskReply,
        effects: &mut Effects,
    ) {
        let loader = self.startup.as_mut().and_then(|startup| startup.loaders.get_mut(&partition));
        let has_unreadable_epochs = reply.file.kind == FileKind::LeaderEpochs
            && matches!(&reply.outcome, Ok(DiskDone::Read(read)) if is_unreadable(reply.file.kind, &read.to_bytes()));
        let outcome = match loader {
            Some(_) if has_unreadable_epochs && !self.past.is_lasting => Err(DiskError::Damaged),
            Some(loader) => loader.on_disk(now, reply, &mut effects.disk, &mut effects.events),
            None => match &reply.outcome {
                Err(error) if *error != DiskError::NotFound => Err(*error),
                _ => Ok(None),
            },
        };
        match outcome {
            Ok(None) => {}
            Ok(Some(loaded)) => {
                self.on_log_loaded(now, partition, loaded, effects);
                self.finish_startup_if_loaded(effects);
            }
            Err(error) => self.disk_failed(now, reply, error, effects),
        }
    }

    /// Adds the replica of a loaded log. The replica has no role until the metadata gives it one.
    fn on_log_loaded(
        &mut self,
        now: Now,
        partition: TopicPartition,
        mut loaded: RecoveredLog,
        effects: &mut Effects,
    ) {
        loaded.log.restore_cleaned(self.cleaned_offset(partition));
        // The metadata arrives later and corrects this value before the replica becomes leader.
        let min_isr = self.topic_config(partition.topic).min_insync_replicas;
        let Some(startup) = &mut self.startup else { return };
        startup.loaders.remove(&partition);
        let saved = startup.high_watermarks.get(&partition).copied().unwrap_or_default();
        // A recovery may move the recovery point. The next checkpoint must say so, also if no other flush follows.
        let point = startup.recovery_points.get(&partition).copied().unwrap_or_default();
        self.checkpoints.recovery_points_changed |= loaded.log.end() != point;
        let replica = Partition::new(loaded.log, saved, min_isr);
        self.checkpoints.high_watermarks_changed |= replica.high_watermark() != saved;
        if replica.log.end() < saved {
            self.checkpoints.shortened.insert(partition);
        }
        effects.note(Event::HighWatermarkRestored { partition, to: replica.high_watermark() });
        let slot = self.replicas.add(Replica::new(replica));
        self.schedule_producer_expiration(now, slot);
        self.update_log_timer(Some(slot));
    }

    pub(super) fn finish_startup_if_loaded(&mut self, effects: &mut Effects) {
        let Some(startup) = &self.startup else { return };
        if !startup.loading || !startup.loaders.is_empty() || startup.stated.is_some() {
            return;
        }
        // BUG(clean-marker-survives-crash-in-load, KAFKA-10471): removes the clean-shutdown marker only now,
        // after all logs are loaded.
        if self.museum().has(Bug::CleanMarkerSurvivesCrashInLoad) {
            let clean = startup.disks.iter().filter(|(_, found)| found.is_clean());
            clean.for_each(|(disk, _)| remove_marker(*disk, effects));
        }
        self.startup = None;
        self.lifecycle.recovered();
        self.set_state(BrokerState::Starting, effects);
    }
}

/// Starts to read the root files that exist.
fn read_root_files(disk: DiskId, found: &mut FoundOnDisk, files: &[ListedFile], effects: &mut Effects) {
    found.logs = logs_of(files);
    found.logs.remove(&TopicPartition::METADATA);
    for (file, length) in files {
        if file.dir == Dir::Root && file.suffix == Suffix::None && ROOT_FILES.contains(&file.kind) {
            request_root_file(disk, file.kind, DiskOp::Read { at: 0, len: *length }, effects);
            found.awaited += 1;
        }
    }
}

fn remove_marker(disk: DiskId, effects: &mut Effects) {
    request_root_file(disk, FileKind::CleanShutdown, DiskOp::Remove, effects);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mark_of_a_clean_shutdown_contains_the_broker_epoch() {
        assert_eq!(decode_marker(&encode_marker(Some(BrokerEpoch(17)))), Some(BrokerEpoch(17)));
        assert_eq!(decode_marker(&encode_marker(None)), None);
        assert_eq!(decode_marker(b"version: 0\nbroker_epoch: 1"), None, "an incomplete marker is refused");
    }
}
