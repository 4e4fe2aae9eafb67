//! The files of a server, as checks may read them.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use trial_model::{disk::FileName, record::batch::Batch, units::Offset};
use trial_scenario::damage::Damage;

/// A disk with its page cache.
pub trait DiskFiles {
    /// All files with their lengths, in order.
    fn files(&self) -> Vec<(FileName, u64)>;
    /// The whole content of a file. `None` if there is no such file.
    fn read_raw(&self, file: FileName) -> Option<Bytes>;
}

/// A file that was damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DamageDone {
    /// What is wrong with it.
    pub damage: Damage,
    /// For a segment: the first offset of the damaged batch or file, and one past the last one.
    pub records: Option<(Offset, Offset)>,
}

/// A batch in a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoredBatch {
    /// Its position in the file.
    pub at: u64,
    /// Its size in bytes.
    pub size: u64,
    /// Its first offset.
    pub base: Offset,
    /// One past its last offset.
    pub end: Offset,
}

/// The batches of a segment that match their checksums, also those behind damaged bytes. The next segment begins at `next`.
pub fn whole_batches(segment: &Bytes, base: Offset, next: Option<Offset>) -> Vec<StoredBatch> {
    let (mut batches, mut at, mut end) = (Vec::new(), 0, base);
    while at < segment.len() {
        let mut rest = segment.slice(at..);
        match Batch::decode(&mut rest) {
            Ok(batch) if batch.base_offset() >= end && next.is_none_or(|next| batch.end_offset() <= next) => {
                end = batch.end_offset();
                let size = (segment.len() - rest.len() - at) as u64;
                batches.push(StoredBatch { at: at as u64, size, base: batch.base_offset(), end });
                at += size as usize;
            }
            // The next batch may begin at any byte behind the damage.
            _ => at += 1,
        }
    }
    batches
}
