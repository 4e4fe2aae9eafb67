//! Which thread waits for the disk because of a request. The same rule holds in a simulation and on real sockets.

use alloc::vec::Vec;

use crate::{
    disk::{DiskDone, DiskOp, DiskReply, DiskRequest, DiskTag, FileName},
    protocol::ApiKey,
};

/// A kind of thread of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ThreadKind {
    /// One of the `num.network.threads`.
    Network,
    /// One of the `num.io.threads`.
    Handler,
}

impl ThreadKind {
    /// The thread that reads or writes the log for a request. `None` if another thread does: the coordinators of groups
    /// have threads of their own, and so have controllers.
    pub fn that_waits_for_disk(api: ApiKey) -> Option<ThreadKind> {
        match api {
            ApiKey::Fetch => Some(ThreadKind::Network),
            ApiKey::Produce
            | ApiKey::ListOffsets
            | ApiKey::DeleteRecords
            | ApiKey::WriteTxnMarkers
            | ApiKey::InitProducerId
            | ApiKey::AddPartitionsToTxn
            | ApiKey::AddOffsetsToTxn
            | ApiKey::EndTxn => Some(ThreadKind::Handler),
            _ => None,
        }
    }
}

/// Those of a step's disk operations that a thread waits for. Logs are flushed, renamed and removed by other threads.
pub fn awaited(operations: &[DiskRequest]) -> Vec<(FileName, DiskTag)> {
    let holds_a_thread = |it: &&DiskRequest| matches!(it.op, DiskOp::Append(_) | DiskOp::Read { .. });
    operations.iter().filter(holds_a_thread).map(|it| (it.file, it.tag)).collect()
}

/// A disk operation that has ended.
#[derive(Clone, Copy, Debug)]
pub struct FinishedOperation {
    operation: (FileName, DiskTag),
    was_read: bool,
}

impl FinishedOperation {
    /// The operation with this result.
    pub fn of(reply: &DiskReply) -> FinishedOperation {
        FinishedOperation {
            operation: (reply.file, reply.tag),
            was_read: matches!(reply.outcome, Ok(DiskDone::Read(_))),
        }
    }

    /// Removes it from the operations that a thread waits for. `next` is what the step with its result asks of the disk.
    /// A thread that has read goes on to wait for further reads of the same log, such as the rest of a large batch.
    pub fn update(self, awaited: &mut Vec<(FileName, DiskTag)>, next: &[DiskRequest]) {
        let before = awaited.len();
        awaited.retain(|it| *it != self.operation);
        if self.was_read && awaited.len() < before {
            let goes_on = |it: &&DiskRequest| {
                matches!(it.op, DiskOp::Read { .. }) && it.file.dir == self.operation.0.dir
            };
            awaited.extend(next.iter().filter(goes_on).map(|it| (it.file, it.tag)));
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use bytes::Bytes;

    use super::*;
    use crate::{
        disk::FileKind,
        units::{Offset, TopicId, TopicPartition},
    };

    #[test]
    fn a_thread_waits_for_further_reads_only_after_a_read_of_its_own() {
        let log = |nth| FileName::of_log(TopicPartition::new(TopicId(5), nth), FileKind::Segment(Offset(0)));
        let next = [0, 1].map(|nth| DiskRequest {
            tag: DiskTag(2),
            file: log(nth),
            op: DiskOp::Read { at: 0, len: 9 },
        });
        let after = |tag, done| {
            let mut awaited = vec![(log(0), DiskTag(1))];
            FinishedOperation::of(&DiskReply { tag: DiskTag(tag), file: log(0), outcome: Ok(done) })
                .update(&mut awaited, &next);
            awaited
        };
        assert_eq!(after(1, DiskDone::Read(Bytes::new().into())), [(log(0), DiskTag(2))]);
        assert_eq!(after(7, DiskDone::Read(Bytes::new().into())), [(log(0), DiskTag(1))]);
        assert_eq!(after(1, DiskDone::Written), []);
    }
}
