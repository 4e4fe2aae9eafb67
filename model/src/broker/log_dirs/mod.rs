//! Several log directories, each on a disk of its own (KIP-112, KIP-858).
//!
//! A log does not know its disk. At the end of a step, [`LogDirs::route`] gives each of its operations the disk that has the
//! log, and [`Broker::reply_for_log`] takes the disk off the reply again.
//!
//! | file | job |
//! |---|---|
//! | `placing.rs` | which disk has a log, after a start and for a new replica; how the controller learns it |
//! | `failure.rs` | a directory fails, and the others go on |
//! | `moving.rs` | AlterReplicaLogDirs: a log moves to another directory (KIP-113) |
//! | `copy.rs` | the disk operations of such a move |
//! | `describing.rs` | DescribeLogDirs |

mod placing;
mod failure;
mod moving;
mod copy;
mod describing;

use alloc::{boxed::Box, vec::Vec};

use self::copy::LogCopy;
pub(super) use self::placing::ASSIGN_BACKOFF;
use super::Broker;
use crate::{
    config::LogDir,
    disk::{Dir, DiskError, DiskId, DiskOp, DiskReply, DiskRequest, DiskSet, DiskTag, FileKind, FileName},
    flat::FlatMap,
    machine::Effects,
    protocol::NamedPartition,
    time::Now,
    units::{Offset, TopicPartition},
};

/// The tag of the operations here that nothing waits for. Those of a move have the tags below it.
const UNAWAITED: DiskTag = DiskTag(u64::MAX);
/// No log uses a tag from here on.
const FIRST_OWN_TAG: u64 = u64::MAX - u32::MAX as u64;

/// The log directories of a broker that has several.
#[derive(Clone, Debug, Default)]
pub(super) struct LogDirs {
    /// The directories, by disk.
    dirs: Vec<LogDir>,
    /// The disks that have failed. Only a new process uses them again.
    failed: DiskSet,
    /// The disk of each log, also of those that are offline.
    places: FlatMap<TopicPartition, DiskId>,
    /// Where an operator wants a replica that the broker does not have yet, or whose move a restart has interrupted.
    wanted: FlatMap<TopicPartition, DiskId>,
    /// The same for partitions that do not exist yet.
    wanted_by_name: FlatMap<NamedPartition, DiskId>,
    /// The logs that move.
    copies: FlatMap<TopicPartition, LogCopy>,
    /// How many moves this process has begun.
    moves: u32,
    /// The highest number of a [`FileKind::Placement`] so far.
    last_stamp: u64,
    /// Whether the controller may have other directories than `places`.
    may_differ: bool,
    /// The replicas whose directory only a planted bug keeps from the controller.
    untold: Vec<TopicPartition>,
    /// How many disk operations of the present step have their disk.
    routed: usize,
}

impl LogDirs {
    /// `None` for a broker with one disk.
    pub(super) fn of(dirs: Vec<LogDir>) -> Option<Box<LogDirs>> {
        (dirs.len() > 1).then(|| Box::new(LogDirs { dirs, ..LogDirs::default() }))
    }

    /// Operations from before this step have their disks already.
    pub(super) fn begin_step(&mut self, effects: &Effects) {
        self.routed = effects.disk.len();
    }

    /// Whether a disk has the log of a partition, or will have it after a move.
    pub(super) fn has_copy(&self, disk: DiskId, partition: TopicPartition) -> bool {
        self.places.get(&partition) == Some(&disk)
            || self.copies.get(&partition).is_some_and(|it| it.to == disk)
    }

    /// The offsets of the logs that a disk [has or will have](LogDirs::has_copy). Every move saves those of all logs, so
    /// this walks through the sorted maps side by side.
    pub(super) fn on_disk(
        &self,
        disk: DiskId,
        offsets: &FlatMap<TopicPartition, Offset>,
    ) -> FlatMap<TopicPartition, Offset> {
        let mut placed = self.places.iter().filter(|(_, at)| **at == disk).map(|it| *it.0).peekable();
        let mut coming = self.copies.iter().filter(|(_, copy)| copy.to == disk).map(|it| *it.0).peekable();
        let mut here = FlatMap::new();
        for (partition, offset) in offsets {
            while placed
                .next_if(|it| it < partition)
                .or_else(|| coming.next_if(|it| it < partition))
                .is_some()
            {}
            if placed.peek() == Some(partition) || coming.peek() == Some(partition) {
                here.insert(*partition, *offset);
            }
        }
        here
    }

    /// Gives the operations of logs their disks. Call it before a log changes its place.
    fn route(&mut self, effects: &mut Effects) {
        for mut request in effects.disk.split_off(self.routed) {
            if let Dir::Log(partition) = request.file.dir {
                if let Some(copy) = self.copies.get_mut(&partition) {
                    let Some(passed) = copy.pass(request) else { continue };
                    request = passed;
                }
                request.file.disk = self.places.get(&partition).copied().unwrap_or_default();
            }
            effects.disk.push(request);
        }
        self.routed = effects.disk.len();
    }

    /// Asks for an operation whose file has its disk already.
    fn ask(&mut self, request: DiskRequest, effects: &mut Effects) {
        self.route(effects);
        effects.disk.push(request);
        self.routed += 1;
    }

    /// Removes the files of a partition from a disk.
    fn remove(&mut self, disk: DiskId, partition: TopicPartition, effects: &mut Effects) {
        if !self.failed.contains(disk) {
            let file = FileName::of_log(partition, FileKind::PartitionMetadata).on(disk);
            self.ask(DiskRequest { tag: UNAWAITED, file, op: DiskOp::RemoveDir }, effects);
        }
    }
}

impl Broker {
    /// How many disks the broker uses.
    pub(super) fn disk_count(&self) -> usize {
        self.log_dirs.as_ref().map_or(1, |it| it.dirs.len())
    }

    /// The disk that has the log of a partition. For checks, metrics and tests.
    pub fn disk_of(&self, partition: TopicPartition) -> DiskId {
        self.log_dirs.as_ref().and_then(|it| it.places.get(&partition)).copied().unwrap_or_default()
    }

    /// The reply as its log expects it. `None` if it is for no log: it belongs to a move, or comes from a disk that has failed
    /// or no longer has the log.
    pub(super) fn reply_for_log(
        &mut self,
        now: Now,
        mut reply: DiskReply,
        effects: &mut Effects,
    ) -> Option<DiskReply> {
        let Some(dirs) = &self.log_dirs else { return Some(reply) };
        let disk = reply.file.disk;
        let partition = match reply.file.dir {
            _ if dirs.failed.contains(disk) => return None,
            Dir::Log(partition) if !partition.is_metadata() => partition,
            _ => return Some(reply),
        };
        if reply.tag.0 < FIRST_OWN_TAG && dirs.places.get(&partition) == Some(&disk) {
            reply.file.disk = DiskId::FIRST;
            return Some(reply);
        }
        match reply.outcome {
            Err(error) if error != DiskError::NotFound => {
                self.directory_refused(now, reply.file, error, effects)
            }
            _ => self.on_move_disk(now, partition, &reply, effects),
        }
        None
    }

    /// Ends a step: goes on with moves, tells the controller what it does not know, and gives all operations their disks.
    pub(super) fn finish_step_on_disks(&mut self, now: Now, effects: &mut Effects) {
        if self.log_dirs.as_mut().is_some_and(|dirs| core::mem::take(&mut dirs.may_differ))
            && self.shutdown.is_none()
        {
            self.continue_log_moves(effects);
            self.compare_with_controller(now);
        }
        self.log_dirs.iter_mut().for_each(|dirs| dirs.route(effects));
    }
}
