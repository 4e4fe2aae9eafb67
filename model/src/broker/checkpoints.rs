//! The checkpoint files of a broker: high watermarks, recovery points, log starts and cleaner offsets.
//!
//! Each file covers all partitions of a log directory. High watermarks, recovery points and log starts are written at an
//! interval, if one of them has changed. Cleaner offsets are written as soon as one of them changes.

use core::time::Duration;

use bytes::Bytes;

use super::{Broker, Timer};
use crate::{
    disk::{DiskId, DiskReply, DiskTag, FileKind, FileName},
    flat::{FlatMap, FlatSet},
    log::checkpoints::{AtomicFile, encode_offsets},
    machine::Effects,
    museum::Bug,
    partition::Partition,
    time::Now,
    units::{Offset, TopicPartition},
};

/// The checkpoint files of one log directory.
#[derive(Clone, Debug)]
struct Files {
    high_watermarks: AtomicFile,
    recovery_points: AtomicFile,
    log_starts: AtomicFile,
    /// How far each log has been cleaned.
    cleaner: AtomicFile,
    /// The mark of a clean shutdown (`.kafka_cleanshutdown`), written last.
    marker: AtomicFile,
}

impl Files {
    fn all(&mut self) -> [&mut AtomicFile; 5] {
        [
            &mut self.high_watermarks,
            &mut self.recovery_points,
            &mut self.log_starts,
            &mut self.cleaner,
            &mut self.marker,
        ]
    }
}

/// The checkpoint files, and which of them are out of date.
#[derive(Clone, Debug)]
pub struct Checkpoints {
    /// The files of each log directory that works.
    files: FlatMap<DiskId, Files>,
    /// A high watermark has changed since the last save.
    pub high_watermarks_changed: bool,
    /// The recovered logs that end below their saved high watermark.
    pub shortened: FlatSet<TopicPartition>,
    /// A log has been flushed since the last save.
    pub recovery_points_changed: bool,
    /// A log start has changed since the last save.
    pub log_starts_changed: bool,
}

impl Checkpoints {
    /// The files on so many disks, and at least on one.
    pub fn on(disks: usize) -> Checkpoints {
        let files = (0..disks.max(1) as u8).map(DiskId).map(|disk| {
            let file = |kind, tag| AtomicFile::new(FileName::of_root(kind).on(disk), DiskTag(tag));
            let files = Files {
                high_watermarks: file(FileKind::HighWatermarks, 2),
                recovery_points: file(FileKind::RecoveryPoints, 3),
                log_starts: file(FileKind::LogStarts, 4),
                cleaner: file(FileKind::CleanerOffsets, 6),
                marker: file(FileKind::CleanShutdown, 5),
            };
            (disk, files)
        });
        Checkpoints {
            files: files.collect(),
            high_watermarks_changed: false,
            shortened: FlatSet::new(),
            recovery_points_changed: false,
            log_starts_changed: false,
        }
    }

    /// Whether no file is being written.
    pub fn are_idle(&mut self) -> bool {
        self.files.values_mut().flat_map(Files::all).all(|file| file.is_idle())
    }

    /// Writes nothing to a disk any more.
    pub fn give_up(&mut self, disk: DiskId) {
        self.files.remove(&disk);
    }

    /// Writes the mark of a clean shutdown to each directory.
    pub fn save_marker(&mut self, content: &Bytes, effects: &mut Effects) {
        self.files.values_mut().for_each(|files| files.marker.save(content.clone(), &mut effects.disk));
    }
}

impl Broker {
    pub(super) fn start_timers(&mut self, now: Now) {
        self.set_isr_timer(now);
        self.set_timer(now, self.config.replica_high_watermark_checkpoint_interval_ms, Timer::HighWatermarks);
        self.start_log_task(now, self.config.log_flush_offset_checkpoint_interval_ms, Timer::RecoveryPoints);
        self.start_log_task(now, self.config.log_flush_start_offset_checkpoint_interval_ms, Timer::LogStarts);
        self.start_log_task(now, self.config.log_retention_check_interval_ms, Timer::Retention);
        self.start_flusher(now);
    }

    pub(super) fn set_timer(&mut self, now: Now, interval: Duration, timer: Timer) {
        // An interval of zero would fire again and again at the same instant.
        self.timers.set(now.monotonic + interval.max(Duration::from_millis(1)), timer);
    }

    /// Saves one kind of file in each directory, with the offsets of the logs that are there or move there.
    fn save_offsets(
        &mut self,
        offsets: &FlatMap<TopicPartition, Offset>,
        file: fn(&mut Files) -> &mut AtomicFile,
        effects: &mut Effects,
    ) {
        for (disk, files) in &mut self.checkpoints.files {
            let content = match &self.log_dirs {
                None => encode_offsets(offsets),
                Some(dirs) => encode_offsets(&dirs.on_disk(*disk, offsets)),
            };
            file(files).save(content, &mut effects.disk);
        }
    }

    fn save_each(
        &mut self,
        of: fn(&Partition) -> Offset,
        file: fn(&mut Files) -> &mut AtomicFile,
        effects: &mut Effects,
    ) {
        let offsets = self
            .replicas
            .iter()
            .map(|(_, replica)| (replica.partition.id(), of(&replica.partition)))
            .collect();
        self.save_offsets(&offsets, file, effects);
    }

    /// Leaves out a log that starts at 0. Kafka leaves out each log that starts with its first segment. Here recovery needs
    /// such a row to tell a deleted segment from a missing one.
    fn write_log_starts(&mut self, effects: &mut Effects) {
        let partitions = self.replicas.iter().map(|(_, replica)| &replica.partition);
        let moved = partitions.filter(|it| it.log.start() > Offset::ZERO);
        let offsets = moved.map(|it| (it.id(), it.log.start())).collect();
        self.save_offsets(&offsets, |files| &mut files.log_starts, effects);
    }

    /// Saves how far each log has been cleaned.
    pub(super) fn save_cleaned(&mut self, offsets: &FlatMap<TopicPartition, Offset>, effects: &mut Effects) {
        self.save_offsets(offsets, |files| &mut files.cleaner, effects);
    }

    pub(super) fn write_high_watermarks(&mut self, effects: &mut Effects) {
        self.checkpoints.shortened.clear();
        self.save_each(Partition::high_watermark, |files| &mut files.high_watermarks, effects);
    }

    pub(super) fn save_high_watermarks(&mut self, now: Now, effects: &mut Effects) {
        if core::mem::take(&mut self.checkpoints.high_watermarks_changed) {
            self.write_high_watermarks(effects);
        }
        // BUG(high-watermarks-saved-once, none: a mutant): sets no new timer.
        if self.museum().has(Bug::HighWatermarksSavedOnce) {
            return;
        }
        self.set_timer(now, self.config.replica_high_watermark_checkpoint_interval_ms, Timer::HighWatermarks);
    }

    pub(super) fn save_recovery_points(&mut self, now: Now, effects: &mut Effects) {
        if core::mem::take(&mut self.checkpoints.recovery_points_changed) {
            self.save_each(|partition| partition.log.flushed(), |files| &mut files.recovery_points, effects);
        }
        self.set_timer(now, self.config.log_flush_offset_checkpoint_interval_ms, Timer::RecoveryPoints);
    }

    pub(super) fn save_log_starts(&mut self, now: Now, effects: &mut Effects) {
        if core::mem::take(&mut self.checkpoints.log_starts_changed) {
            self.write_log_starts(effects);
        }
        self.set_timer(now, self.config.log_flush_start_offset_checkpoint_interval_ms, Timer::LogStarts);
    }

    /// Saves high watermarks, recovery points and log starts, for a shutdown or after a log has moved.
    pub(super) fn save_all(&mut self, effects: &mut Effects) {
        self.write_high_watermarks(effects);
        self.save_each(|partition| partition.log.flushed(), |files| &mut files.recovery_points, effects);
        // BUG(log-start-not-saved-at-shutdown, none: a mutant): leaves the log starts to the next periodic checkpoint.
        if !self.museum().has(Bug::LogStartNotSavedAtShutdown) {
            self.write_log_starts(effects);
        }
    }

    pub(super) fn on_checkpoint_disk(&mut self, now: Now, reply: &DiskReply, effects: &mut Effects) {
        let files = self.checkpoints.files.get_mut(&reply.file.disk);
        let owner = files.into_iter().flat_map(Files::all).find(|file| file.owns(reply));
        if let Some(Err(error)) = owner.map(|file| file.on_disk(reply, &mut effects.disk)) {
            self.disk_failed(now, reply, error, effects);
        }
    }
}
