//! Delivery of committed records to the application, in order and each record once.

use alloc::collections::VecDeque;
use core::ops::Range;

use bytes::Bytes;

use super::{Quorum, QuorumContext};
use crate::{
    disk::DiskError,
    event::Event,
    log::{ColdReadResult, LogRead},
    protocol::ErrorCode,
    record::batch::Batch,
    units::{LeaderEpoch, Offset},
};

/// How many bytes are read from the log at once.
const READ_BYTES: u32 = 1 << 20;

/// The number that identifies the application's disk reads to the log. Disk reads for fetches count from one.
pub(super) const READ_NUMBER: u64 = 0;

/// A committed batch or snapshot, as `poll` returns it. The application builds its state from them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Committed {
    /// One batch. `values` is empty for a control record (a leader change, or new voters).
    Records {
        /// The offsets of the batch.
        range: Range<Offset>,
        /// The leader epoch in which it was appended.
        epoch: LeaderEpoch,
        /// The values of the records, one for each offset.
        values: alloc::vec::Vec<Bytes>,
    },
    /// A snapshot. It replaces everything that the application has built so far.
    Snapshot {
        /// One past the last offset that it covers.
        end: Offset,
        /// The leader epoch of the record at that last offset.
        epoch: LeaderEpoch,
        /// The bytes that were given to `take_snapshot`.
        bytes: Bytes,
    },
}

/// How far delivery to the application has come.
#[derive(Clone, Debug, Default)]
pub(super) struct Delivery {
    /// One past the last offset that `poll` has returned.
    pub(super) polled_end: Offset,
    /// One past the last offset in `ready`.
    ready_end: Offset,
    /// True once delivery has begun. It begins with the newest snapshot, if there is one.
    has_begun: bool,
    /// What `poll` returns next.
    ready: VecDeque<Committed>,
    /// True while the disk reads the next records.
    is_reading: bool,
}

impl Quorum {
    /// The next committed batch or snapshot. After every call that takes a `QuorumContext`, call this until it
    /// returns `None`.
    pub fn poll(&mut self) -> Option<Committed> {
        let committed = self.delivery.ready.pop_front()?;
        self.delivery.polled_end = match &committed {
            Committed::Records { range, .. } => range.end,
            Committed::Snapshot { end, .. } => *end,
        };
        Some(committed)
    }

    /// Puts newly committed records into `ready`. As in Kafka, nothing is delivered before the member knows a
    /// high watermark.
    pub(super) fn deliver(&mut self, cx: &mut QuorumContext<'_>) {
        let Some(high_watermark) = self.high_watermark.filter(|to| *to > self.delivery.ready_end) else {
            return;
        };
        let needs_snapshot = !self.delivery.has_begun || self.delivery.ready_end < self.log.start();
        self.delivery.has_begun = true;
        if needs_snapshot
            && let Some((id, bytes)) = self.snapshots.latest()
            && id.end > self.delivery.ready_end
        {
            cx.effects.note(Event::SnapshotLoaded { end: id.end, epoch: id.epoch });
            let (voters, bytes) = super::voters::without_voters(bytes);
            self.delivered_voters = voters;
            self.delivery.ready.push_back(Committed::Snapshot { end: id.end, epoch: id.epoch, bytes });
            self.delivery.ready_end = id.end;
        }
        while self.delivery.ready_end < high_watermark && !self.delivery.is_reading {
            match self.log.read(self.delivery.ready_end, high_watermark, READ_BYTES, true) {
                Ok(LogRead::Batches(batches)) => {
                    let before = self.delivery.ready_end;
                    batches.iter().for_each(|batch| self.make_ready(batch));
                    // No batch fits below the high watermark, or the log has a gap here.
                    if self.delivery.ready_end == before {
                        break;
                    }
                }
                Ok(LogRead::Cold(read)) => {
                    self.delivery.is_reading = true;
                    self.log.begin_cold(read, READ_NUMBER, &mut cx.effects.disk);
                }
                Err(_) => break,
            }
        }
    }

    /// Handles a disk read for the application. A failed read halts the process: the application cannot go on
    /// without these records.
    pub(super) fn on_delivery_read(
        &mut self,
        read: Result<ColdReadResult, ErrorCode>,
    ) -> Result<(), DiskError> {
        self.delivery.is_reading = false;
        match read {
            Ok(ColdReadResult::Batches(batches)) => batches.iter().for_each(|batch| self.make_ready(batch)),
            // The log was replaced by a snapshot during the read.
            Ok(ColdReadResult::Time(_)) | Err(ErrorCode::OffsetOutOfRange) => {}
            Err(_) => return Err(DiskError::Damaged),
        }
        Ok(())
    }

    fn make_ready(&mut self, batch: &Batch) {
        let (next, end) = (self.delivery.ready_end, batch.end_offset());
        // During a disk read, a snapshot may have delivered these records already, or a part of the batch.
        if end <= next || batch.base_offset() > next {
            return;
        }
        if let Some((_, voters)) = super::voters::voters_in(batch) {
            self.delivered_voters = Some(voters);
        }
        let values = match batch.is_control() {
            true => Default::default(),
            false => batch
                .decode_records()
                .flatten()
                .filter(|record| record.offset >= next)
                .map(|record| record.value.unwrap_or_default())
                .collect(),
        };
        self.delivery.ready.push_back(Committed::Records {
            range: next..end,
            epoch: batch.leader_epoch(),
            values,
        });
        self.delivery.ready_end = end;
    }
}
