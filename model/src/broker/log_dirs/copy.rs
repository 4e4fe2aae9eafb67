//! The copy of a log on another disk, while the log is in use.
//!
//! The copy is made in rounds. Each lists the log's files, and copies what is new or has changed. After a small round the
//! controller learns the new directory. In the last round the log's own operations wait, and then go to the new disk.
//!
//! Kafka copies records as a follower does, and does not flush the copy before it takes over. This one is flushed.

use alloc::collections::VecDeque;

use bytes::Bytes;

use crate::{
    disk::{
        Content, Dir, DiskDone, DiskId, DiskOp, DiskReply, DiskRequest, DiskTag, DiskWork, FileKind,
        FileName, Suffix,
    },
    flat::{FlatMap, FlatSet},
    log::recovery::ListedFile,
    units::{LeaderEpoch, TopicPartition},
};

/// How far a copy is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// Rounds, until one is small.
    Copying,
    /// Waits until the metadata has the new directory.
    Assigning,
    /// The last round.
    Finishing,
    /// The copy is complete, and is being marked as the one that counts.
    Promoting,
    /// The copy counts. The former files are being removed.
    Promoted,
    /// The new disk has failed during the promotion. The former files are being marked as those that count.
    Returning,
}

/// One step of a copy.
#[derive(Clone, Debug)]
enum Step {
    /// An operation on a file, which has its disk.
    Do(FileName, DiskOp),
    /// Copies a file up to this length.
    Copy(FileName, u64),
}

/// A log that moves.
#[derive(Clone, Debug)]
pub(super) struct LogCopy {
    pub(super) from: DiskId,
    pub(super) to: DiskId,
    pub(super) stage: Stage,
    /// Whether an operation or a throttle is under way.
    pub(super) waits: bool,
    /// The leader epoch in which the move began. Only a planted bug looks at it.
    pub(super) epoch: Option<LeaderEpoch>,
    /// Whether that bug has stopped it.
    pub(super) is_fenced: bool,
    /// The log's own operations, from the last round on.
    pub(super) held: DiskWork,
    pub(super) tag: DiskTag,
    /// The copy's [`FileKind::Placement`], on the new disk.
    placement: FileName,
    steps: VecDeque<Step>,
    /// The length of each file on the new disk.
    copied: FlatMap<FileName, u64>,
    /// The files that have changed other than at their end since the last listing.
    changed: FlatSet<FileName>,
    /// The bytes of this round. `None` before the first one.
    round: Option<u64>,
}

impl LogCopy {
    pub(super) fn new(
        partition: TopicPartition,
        (from, to): (DiskId, DiskId),
        stamp: u64,
        tag: DiskTag,
    ) -> LogCopy {
        let placement = FileName::of_log(partition, FileKind::Placement(stamp)).with(Suffix::Tmp).on(to);
        let first = [DiskOp::RemoveDir, DiskOp::Replace(Bytes::new()), DiskOp::SyncDir];
        LogCopy {
            from,
            to,
            stage: Stage::Copying,
            waits: false,
            epoch: None,
            is_fenced: false,
            held: DiskWork::new(),
            tag,
            placement,
            steps: first.into_iter().map(|op| Step::Do(placement, op)).collect(),
            copied: FlatMap::new(),
            changed: FlatSet::new(),
            round: None,
        }
    }

    /// Whether the controller is to have the new directory.
    pub(super) fn has_caught_up(&self) -> bool {
        (Stage::Assigning..=Stage::Promoted).contains(&self.stage)
    }

    /// The bytes of records on the new disk.
    pub(super) fn size(&self) -> u64 {
        let is_segment =
            |file: &FileName| matches!(file.kind, FileKind::Segment(_)) && file.suffix == Suffix::None;
        self.copied.iter().filter(|(file, _)| is_segment(file)).map(|(_, len)| len).sum()
    }

    /// Looks at an operation of the log. Returns it, unless it has to wait.
    pub(super) fn pass(&mut self, request: DiskRequest) -> Option<DiskRequest> {
        if self.stage >= Stage::Finishing {
            self.held.push(request);
            return None;
        }
        match request.op {
            DiskOp::Rename(suffix) => self.changed.extend([request.file, request.file.with(suffix)]),
            DiskOp::Replace(_) | DiskOp::Truncate(_) | DiskOp::Remove => {
                self.changed.insert(request.file);
            }
            _ => {}
        }
        Some(request)
    }

    fn begin_round(&mut self) {
        self.round = Some(0);
        self.steps.push_back(Step::Do(self.placement.on(self.from), DiskOp::List));
    }

    /// The metadata has the new directory: the last round begins.
    pub(super) fn finish(&mut self) {
        self.stage = Stage::Finishing;
        self.begin_round();
    }

    /// The new disk has failed, perhaps with the copy marked as complete: marks the former files with a higher number.
    pub(super) fn return_with(&mut self, stamp: u64, tag: DiskTag) {
        let file =
            FileName { kind: FileKind::Placement(stamp), ..self.placement }.with(Suffix::None).on(self.from);
        self.steps = [DiskOp::Replace(Bytes::new()), DiskOp::SyncDir].map(|op| Step::Do(file, op)).into();
        (self.stage, self.waits, self.tag) = (Stage::Returning, false, tag);
    }

    /// The operations that the promotion still needs. They are on one file, so they need not wait for each other.
    pub(super) fn rest_of_promotion(&mut self) -> DiskWork {
        let request = |step| match step {
            Step::Do(file, op) => Some(DiskRequest { tag: self.tag, file, op }),
            Step::Copy(..) => None,
        };
        self.steps.drain(..).filter_map(request).collect()
    }

    /// Begins what follows when all steps are done. A round of at most `chunk` bytes is small.
    fn next_stage(&mut self, chunk: u64) {
        match self.stage {
            Stage::Copying if self.round.is_some_and(|bytes| bytes <= chunk) => self.stage = Stage::Assigning,
            Stage::Copying => self.begin_round(),
            Stage::Finishing => {
                self.stage = Stage::Promoting;
                let ops = [DiskOp::SyncDir, DiskOp::Rename(Suffix::None), DiskOp::SyncDir];
                self.steps.extend(ops.map(|op| Step::Do(self.placement, op)));
            }
            Stage::Promoting => {
                self.stage = Stage::Promoted;
                self.steps.extend(
                    [DiskOp::RemoveDir, DiskOp::SyncDir].map(|op| Step::Do(self.placement.on(self.from), op)),
                );
            }
            Stage::Assigning | Stage::Promoted | Stage::Returning => {}
        }
    }

    /// The next operation, which reads at most `chunk` bytes. `None` if the stage has no more.
    pub(super) fn next_request(&mut self, chunk: u64) -> Option<DiskRequest> {
        if self.steps.is_empty() {
            self.next_stage(chunk);
        }
        let (file, op) = match self.steps.pop_front()? {
            Step::Do(file, op) => (file, op),
            Step::Copy(file, len) => {
                let at = self.copied.get(&file).copied().unwrap_or(0);
                self.steps.push_front(Step::Copy(file, len));
                (file.on(self.from), DiskOp::Read { at, len: (len - at).min(chunk) })
            }
        };
        self.waits = true;
        Some(DiskRequest { tag: self.tag, file, op })
    }

    /// Takes the reply to that operation. Returns how many bytes it has read.
    pub(super) fn on_reply(&mut self, reply: &DiskReply) -> u64 {
        self.waits = false;
        let read = match &reply.outcome {
            Ok(DiskDone::Listed(files)) => {
                self.plan(files);
                return 0;
            }
            Ok(DiskDone::Written | DiskDone::Flushed) => return 0,
            Ok(DiskDone::Read(read)) => read.to_bytes(),
            // The log has removed the file meanwhile.
            Err(_) => Bytes::new(),
        };
        let Some(&Step::Copy(file, len)) = self.steps.front() else { return 0 };
        let (bytes, copied) = (read.len() as u64, self.copied.entry(file).or_default());
        *copied += bytes;
        if *copied >= len || bytes == 0 {
            self.steps[0] = Step::Do(file.on(self.to), DiskOp::Flush);
        }
        self.steps.push_front(Step::Do(file.on(self.to), DiskOp::Append(Content::Bytes(read))));
        self.round = self.round.map(|sum| sum + bytes);
        bytes
    }

    /// Plans a round from the files that the log has now.
    fn plan(&mut self, listed: &[ListedFile]) {
        let dir: Dir = self.placement.dir;
        let of_log =
            listed.iter().filter(|(file, _)| file.dir == dir && !matches!(file.kind, FileKind::Placement(_)));
        let files: FlatMap<FileName, u64> = of_log.copied().collect();
        let (changed, to, steps) = (core::mem::take(&mut self.changed), self.to, &mut self.steps);
        self.copied.retain(|file, len| {
            let is_valid = !changed.contains(file) && files.get(file).is_some_and(|now| now >= len);
            steps.extend((!is_valid).then(|| Step::Do(file.on(to), DiskOp::Remove)));
            is_valid
        });
        let behind = files.into_iter().filter(|(file, len)| self.copied.get(file) != Some(len));
        self.steps.extend(behind.map(|(file, len)| Step::Copy(file, len)));
    }
}
