//! Which disk operations must wait for a flush. All others go on beside it, as on the simulated disk.
//!
//! An operation waits for the earlier ones on its file, and a rename also for those on its new name. The sync or the removal
//! of a directory waits for the earlier operations in it, and those in a directory wait for its removal.

use std::collections::HashSet;

use trial_model::disk::{Dir, DiskId, DiskOp, DiskRequest, FileName};

/// The flushes in progress, and the operations that wait.
#[derive(Default)]
pub(super) struct Order {
    flushing: HashSet<FileName>,
    waiting: Vec<DiskRequest>,
    /// The files, the directories and the removed directories of the operations that wait.
    files: HashSet<FileName>,
    dirs: HashSet<(DiskId, Dir)>,
    removed: HashSet<(DiskId, Dir)>,
}

/// Whether an operation waits for the device.
pub(super) fn is_flush(op: &DiskOp) -> bool {
    matches!(op, DiskOp::Flush | DiskOp::SyncDir)
}

impl Order {
    /// Returns a request if it may begin, and else keeps it. A flush is in progress from then on.
    pub(super) fn admit(&mut self, request: DiskRequest) -> Option<DiskRequest> {
        let (file, dir) = (request.file, (request.file.disk, request.file.dir));
        let renamed = if let DiskOp::Rename(suffix) = request.op { file.with(suffix) } else { file };
        let waits = !self.is_idle()
            && ([file, renamed].iter().any(|it| self.flushing.contains(it) || self.files.contains(it))
                || self.removed.contains(&dir)
                || match request.op {
                    DiskOp::List => true,
                    DiskOp::SyncDir if file.dir == Dir::Root => !self.waiting.is_empty(),
                    DiskOp::SyncDir | DiskOp::RemoveDir => self.dirs.contains(&dir),
                    _ => false,
                });
        if !waits {
            self.flushing.extend(is_flush(&request.op).then_some(file));
            return Some(request);
        }
        self.files.extend([file, renamed]);
        self.dirs.insert(dir);
        self.removed.extend((request.op == DiskOp::RemoveDir).then_some(dir));
        self.waiting.push(request);
        None
    }

    /// The flush of a file is done. Returns the requests that must be admitted again, in their order.
    pub(super) fn flushed(&mut self, file: FileName) -> Vec<DiskRequest> {
        self.flushing.remove(&file);
        if !self.files.contains(&file) && !self.flushing.is_empty() {
            return Vec::new();
        }
        let flushing = std::mem::take(&mut self.flushing);
        std::mem::replace(self, Order { flushing, ..Order::default() }).waiting
    }

    /// Whether no flush is in progress, and nothing waits.
    pub(super) fn is_idle(&self) -> bool {
        self.flushing.is_empty() && self.waiting.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{DiskTag, FileKind, Suffix},
        units::{Offset, TopicId, TopicPartition},
    };

    use super::*;

    #[test]
    fn only_what_depends_on_a_flush_waits_for_it() {
        let segment = |nth, base| {
            FileName::of_log(TopicPartition::new(TopicId(3), nth), FileKind::Segment(Offset(base)))
        };
        let (flushed, root) = (segment(0, 0), FileName::of_root(FileKind::HighWatermarks));
        let requests = [
            (flushed, DiskOp::Flush),
            (segment(0, 9), DiskOp::Truncate(0)),
            (segment(1, 0), DiskOp::SyncDir),
            (flushed.with(Suffix::Swap), DiskOp::Rename(Suffix::None)),
            (flushed.with(Suffix::Swap), DiskOp::Remove),
            (segment(0, 9), DiskOp::RemoveDir),
            (segment(0, 20), DiskOp::Truncate(0)),
            (root, DiskOp::SyncDir),
            (segment(1, 9), DiskOp::Truncate(0)),
        ];
        let requests =
            (0..).zip(requests).map(|(tag, (file, op))| DiskRequest { tag: DiskTag(tag), file, op });
        let mut order = Order::default();
        let admit = |order: &mut Order, requests: Vec<DiskRequest>| -> Vec<u64> {
            requests.into_iter().filter_map(|it| order.admit(it)).map(|it| it.tag.0).collect()
        };
        assert_eq!(admit(&mut order, requests.collect()), [0, 1, 2, 8]);
        assert!(order.flushed(segment(1, 0)).is_empty());
        let again = order.flushed(flushed);
        assert_eq!(admit(&mut order, again), [3, 4, 5, 6, 7]);
        assert!(!order.is_idle() && order.flushed(root).is_empty() && order.is_idle());
    }
}
