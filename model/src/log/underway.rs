//! The disk requests of a log that are still running, and the order between them.

use alloc::{collections::VecDeque, vec::Vec};
use core::ops::Range;

use bytes::Bytes;

use super::checkpoints::AtomicFile;
use crate::{
    disk::{DiskError, DiskOp, DiskReply, DiskRequest, DiskTag, DiskWork, FileName},
    units::Offset,
};

/// What a disk request is for. The highest bits of its tag tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u64)]
pub(super) enum DiskPurpose {
    /// Nothing waits for it.
    Nothing = 0,
    /// An append.
    Write = 1,
    /// A flush, or the directory sync that belongs to it.
    Flush = 2,
    /// A cold read.
    Read = 3,
    /// A step of an operation, such as a truncation.
    Operation = 4,
    /// Saving a small file atomically.
    Save = 5,
    /// A request of the [`LogLoader`](super::recovery::LogLoader).
    Load = 6,
    /// Deleting old segments.
    Deletion = 7,
    /// Reading or writing for the cleaner.
    Cleaning = 8,
}

const PURPOSE_SHIFT: u32 = 60;

impl DiskPurpose {
    /// The bits of a tag that hold its number.
    pub(super) const NUMBER: u64 = (1 << PURPOSE_SHIFT) - 1;

    /// The purpose of the request with this tag.
    pub(super) fn of(tag: DiskTag) -> DiskPurpose {
        match tag.0 >> PURPOSE_SHIFT {
            1 => DiskPurpose::Write,
            2 => DiskPurpose::Flush,
            3 => DiskPurpose::Read,
            4 => DiskPurpose::Operation,
            5 => DiskPurpose::Save,
            6 => DiskPurpose::Load,
            7 => DiskPurpose::Deletion,
            8 => DiskPurpose::Cleaning,
            _ => DiskPurpose::Nothing,
        }
    }

    /// The tag with this purpose and `number`.
    pub(super) fn tag(self, number: u64) -> DiskTag {
        DiskTag((self as u64) << PURPOSE_SHIFT | number)
    }
}

#[derive(Clone, Debug)]
struct PendingWrite {
    tag: DiskTag,
    /// The log's end after this append.
    end: Offset,
    /// The reply has come.
    done: bool,
    /// The append counts as written only after it was flushed, too.
    until_flushed: bool,
}

#[derive(Clone, Debug)]
struct PendingFlush {
    /// The log is flushed up to here after this flush.
    end: Offset,
    /// The numbers of its disk requests, one for each file or directory.
    tags: Range<u64>,
    /// How many replies are missing.
    left: u32,
}

/// The disk requests of a log that are still running.
#[derive(Clone, Debug)]
pub(super) struct DiskQueue {
    /// The number of the latest tag.
    counter: u64,
    /// The tags up to this number are those of a deleted log in the same directory.
    inherited: u64,
    writes: VecDeque<PendingWrite>,
    flushes: VecDeque<PendingFlush>,
    /// The end of what has been sent to be flushed.
    flush_requested: Offset,
    saves: Vec<AtomicFile>,
    /// The steps that still have to be sent.
    steps: VecDeque<Step>,
    /// The number of replies that the running step still needs. Zero if no operation is running.
    step_left: usize,
    deletions: Deletions,
    /// No deletion may begin: a truncation is still looking for its place.
    deletions_held: bool,
}

/// Deletions of whole segments, oldest first. Each is durable before the next begins: if a segment in the
/// middle disappeared first, recovery would end the log there. Nothing else waits for deletions.
#[derive(Clone, Debug, Default)]
pub(super) struct Deletions {
    /// The steps that still have to be sent.
    steps: VecDeque<Vec<(FileName, DiskOp)>>,
    /// The number of replies that the running step still needs.
    left: usize,
}

/// Requests that may be carried out in any order.
#[derive(Clone, Debug)]
enum Step {
    /// Part of an operation: all replies must come before the next step.
    Operation(Vec<(FileName, DiskOp)>),
    /// An independent request that had to wait for an operation. The next step need not wait for it.
    Free(DiskRequest),
}

impl DiskQueue {
    pub(super) fn new(end: Offset) -> DiskQueue {
        DiskQueue {
            counter: 0,
            inherited: 0,
            writes: VecDeque::new(),
            flushes: VecDeque::new(),
            flush_requested: end,
            saves: Vec::new(),
            steps: VecDeque::new(),
            step_left: 0,
            deletions: Deletions::default(),
            deletions_held: false,
        }
    }

    pub(super) fn tag(&mut self, purpose: DiskPurpose) -> DiskTag {
        self.counter += 1;
        purpose.tag(self.counter)
    }

    /// Goes on behind the tags of a deleted log.
    pub(super) fn continue_after(&mut self, number: u64) {
        (self.counter, self.inherited) = (number, number);
    }

    /// Whether a reply is for a request of the deleted log.
    pub(super) fn is_inherited(&self, tag: DiskTag) -> bool {
        (1..=self.inherited).contains(&(tag.0 & DiskPurpose::NUMBER))
    }

    /// The number of the latest tag.
    pub(super) fn counter(&self) -> u64 {
        self.counter
    }

    /// Continues with the numbers after `counter`.
    pub(super) fn set_counter(&mut self, counter: u64) {
        self.counter = self.counter.max(counter);
    }

    /// Whether an operation is running.
    pub(super) fn is_operation_running(&self) -> bool {
        self.step_left > 0 || !self.steps.is_empty()
    }

    /// Whether `file` is being saved.
    pub(super) fn is_saving(&self, file: FileName) -> bool {
        self.saves.iter().any(|save| save.file() == file)
    }

    /// Stops saving a file that is about to be removed.
    pub(super) fn cancel_save(&mut self, file: FileName) {
        self.saves.retain(|save| save.file() != file);
    }

    /// Sends a request, after any operation that is running.
    pub(super) fn ask(&mut self, tag: DiskTag, file: FileName, op: DiskOp, disk: &mut DiskWork) {
        let request = DiskRequest { tag, file, op };
        if self.step_left == 0 {
            disk.push(request);
        } else {
            self.steps.push_back(Step::Free(request));
        }
    }

    /// Begins an operation. Each of its steps waits for the one before. All later requests wait for the whole
    /// operation.
    pub(super) fn operate(&mut self, steps: Vec<Vec<(FileName, DiskOp)>>, disk: &mut DiskWork) {
        let steps = steps.into_iter().filter(|step| !step.is_empty()).map(Step::Operation);
        self.steps.extend(steps);
        if self.step_left == 0 {
            self.continue_operation(disk);
        }
    }

    fn continue_operation(&mut self, disk: &mut DiskWork) {
        while let Some(step) = self.steps.pop_front() {
            match step {
                Step::Free(request) => disk.push(request),
                Step::Operation(requests) => {
                    self.step_left = requests.len();
                    for (file, op) in requests {
                        let tag = self.tag(DiskPurpose::Operation);
                        disk.push(DiskRequest { tag, file, op });
                    }
                    return;
                }
            }
        }
        self.continue_deletions(disk);
    }

    /// Notes a reply to a request of the running step.
    pub(super) fn operation_step_done(&mut self, disk: &mut DiskWork) {
        self.step_left = self.step_left.saturating_sub(1);
        if self.step_left == 0 {
            self.continue_operation(disk);
        }
    }

    /// Begins to delete, step by step. Nothing else waits for this.
    pub(super) fn delete(&mut self, steps: Vec<Vec<(FileName, DiskOp)>>, disk: &mut DiskWork) {
        self.deletions.steps.extend(steps.into_iter().filter(|step| !step.is_empty()));
        self.continue_deletions(disk);
    }

    /// Sends the next step of the deletions, unless something else has to come first: an operation on the
    /// same files, or the save of a producer snapshot that replaces one of them.
    fn continue_deletions(&mut self, disk: &mut DiskWork) {
        let busy = self.deletions.left > 0 || self.is_operation_running() || !self.saves.is_empty();
        if busy || self.deletions_held {
            return;
        }
        let Some(step) = self.deletions.steps.pop_front() else { return };
        self.deletions.left = step.len();
        for (file, op) in step {
            let tag = self.tag(DiskPurpose::Deletion);
            disk.push(DiskRequest { tag, file, op });
        }
    }

    pub(super) fn deletion_done(&mut self, disk: &mut DiskWork) {
        self.deletions.left = self.deletions.left.saturating_sub(1);
        self.continue_deletions(disk);
    }

    /// Whether segments still have to be renamed to `.deleted`.
    pub(super) fn is_deleting(&self) -> bool {
        self.deletions.left > 0 || !self.deletions.steps.is_empty()
    }

    /// Tells the waiting deletions which segment is active after a truncation. Before anything is deleted, they
    /// may create the file of the active segment. The file of the former active segment must not come back.
    pub(super) fn set_active_for_deletions(&mut self, active: FileName) {
        for (file, op) in self.deletions.steps.iter_mut().flatten() {
            if matches!(op, DiskOp::Append(_)) {
                *file = active;
            }
        }
    }

    /// Holds all deletions back until [`DiskQueue::restart_at`].
    pub(super) fn hold_deletions(&mut self) {
        self.deletions_held = true;
    }

    /// Cancels the deletions that have not begun. Returns the files that they would have deleted.
    pub(super) fn cancel_deletions(&mut self) -> Vec<FileName> {
        let steps = core::mem::take(&mut self.deletions.steps);
        let renamed = steps.into_iter().flatten().filter(|(_, op)| matches!(op, DiskOp::Rename(_)));
        renamed.map(|(file, _)| file).collect()
    }

    /// Takes over the deletions from `other`, the queue that the log had before a truncation.
    pub(super) fn take_deletions_from(&mut self, other: &mut DiskQueue) {
        self.deletions = core::mem::take(&mut other.deletions);
    }

    /// Forgets writes and flushes past `end`, after a truncation.
    pub(super) fn truncate(&mut self, end: Offset) {
        self.writes.retain(|write| write.end <= end);
        for flush in &mut self.flushes {
            flush.end = flush.end.min(end);
        }
        self.flush_requested = self.flush_requested.min(end);
    }

    /// Forgets all running writes and flushes: the log continues at `start`.
    pub(super) fn restart_at(&mut self, start: Offset) {
        self.writes.clear();
        self.flushes.clear();
        self.flush_requested = start;
        self.deletions_held = false;
    }

    /// Notes an append that brings the log's end to `end`.
    pub(super) fn expect_write(&mut self, tag: DiskTag, end: Offset) {
        self.writes.push_back(PendingWrite { tag, end, done: false, until_flushed: false });
    }

    /// Notes a finished append. Returns the offset up to which all appends are written, if it has moved.
    /// Segments are separate files, so replies may come in any order.
    pub(super) fn written(&mut self, tag: DiskTag) -> Option<Offset> {
        self.writes.iter_mut().find(|write| write.tag == tag)?.done = true;
        self.written_by_now()
    }

    fn written_by_now(&mut self) -> Option<Offset> {
        let mut end = None;
        while let Some(write) = self.writes.front().filter(|write| write.done && !write.until_flushed) {
            end = Some(write.end);
            self.writes.pop_front();
        }
        end
    }

    /// The last append counts as written only after it was flushed.
    pub(super) fn last_write_awaits_flush(&mut self) {
        if let Some(write) = self.writes.back_mut() {
            write.until_flushed = true;
        }
    }

    /// Notes that the log is flushed up to `end`. Returns the offset up to which it is written, if it has
    /// moved.
    pub(super) fn written_after_flush(&mut self, end: Offset) -> Option<Offset> {
        for write in self.writes.iter_mut().filter(|write| write.until_flushed && write.end <= end) {
            write.until_flushed = false;
        }
        self.written_by_now()
    }

    /// Notes the flush requests after number `before`. Together they flush everything up to `end`.
    pub(super) fn expect_flush(&mut self, before: u64, end: Offset) {
        let tags = before + 1..self.counter + 1;
        let left = (tags.end - tags.start) as u32;
        self.flushes.push_back(PendingFlush { end, tags, left });
        self.flush_requested = end;
    }

    /// The end of what has been sent to be flushed.
    pub(super) fn flush_requested(&self) -> Offset {
        self.flush_requested
    }

    /// Notes a finished flush or directory sync. Returns the offset up to which the log is flushed, if it has
    /// moved.
    pub(super) fn flushed(&mut self, tag: DiskTag) -> Option<Offset> {
        let number = tag.0 & DiskPurpose::NUMBER;
        let flush = self.flushes.iter_mut().find(|flush| flush.tags.contains(&number))?;
        flush.left -= 1;
        let mut end = None;
        while let Some(flush) = self.flushes.front().filter(|flush| flush.left == 0) {
            end = end.max(Some(flush.end));
            self.flushes.pop_front();
        }
        end
    }

    /// Continues to save a small file after a disk reply.
    pub(super) fn saved(&mut self, reply: &DiskReply, disk: &mut DiskWork) -> Result<(), DiskError> {
        if let Some(at) = self.saves.iter().position(|save| save.owns(reply)) {
            self.saves[at].on_disk(reply, disk)?;
            if self.saves[at].is_idle() {
                self.saves.remove(at);
                self.continue_deletions(disk);
            }
        }
        Ok(())
    }

    /// Saves a small file atomically.
    pub(super) fn save(&mut self, file: FileName, content: Bytes, disk: &mut DiskWork) {
        if let Some(save) = self.saves.iter_mut().find(|save| save.file() == file) {
            return save.save(content, disk);
        }
        let mut save = AtomicFile::new(file, self.tag(DiskPurpose::Save));
        save.save(content, disk);
        self.saves.push(save);
    }

    /// Whether all writes, flushes, saves, operations and deletions are complete. Reads, the cleaner's
    /// requests, and requests that nothing waits for are not counted.
    pub(super) fn is_idle(&self) -> bool {
        self.writes.is_empty()
            && self.flushes.is_empty()
            && self.saves.is_empty()
            && !self.is_operation_running()
            && !self.is_deleting()
    }
}
