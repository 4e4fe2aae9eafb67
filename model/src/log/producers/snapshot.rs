//! Producer snapshots: the state of all producers at an offset of the log, as a file. Byte for byte as in Kafka
//! (`ProducerSnapshot.json`, `ProducerStateManager`), so that `kafka-dump-log` reads them.

use alloc::vec::Vec;

use bytes::Bytes;
use smallvec::SmallVec;

use super::{Producer, ProducerBatch, Producers};
use crate::{
    log::{segment::without_crc, transactions::Transactions},
    record::crc32c::crc32c,
    time::Timestamp,
    units::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, RecordCount, Sequence},
};

/// The version of Kafka's format. A CRC of everything after it follows.
const VERSION: u16 = 1;
const HEADER: usize = 6;
/// The size of a producer's entry.
const ENTRY: usize = 46;
/// Behind the entries, where Kafka does not look: the first and the last offset of a transaction whose marker may not be
/// committed yet.
const ENDED: usize = 16;
/// The size of a batch in the snapshots of older programs: a list of batches, and a CRC behind it.
const OLD_ENTRY: usize = 38;

impl Producers {
    /// The content of a snapshot file. It has only the last batch of each producer, as in Kafka.
    ///
    /// So after a restart, a retry of an older batch is not recognised as a duplicate, unless recovery has read that
    /// batch again. It is refused with `OutOfOrderSequenceNumber`.
    pub fn encode(&self) -> Bytes {
        let mut out = Vec::with_capacity(HEADER + 4 + self.len() * ENTRY);
        out.extend_from_slice(&VERSION.to_be_bytes());
        out.extend_from_slice(&[0; 4]);
        out.extend_from_slice(&(self.len() as u32).to_be_bytes());
        for (id, known) in self.iter() {
            let (last, open) = (known.batches.last(), self.transactions.open(id));
            let sequence = last.and_then(ProducerBatch::last_sequence).unwrap_or(Sequence::NONE);
            let offset = last.map_or(-1, |it| it.end().0.saturating_sub(1) as i64);
            let delta = last.map_or(0, |it| it.count.0.saturating_sub(1) as u32);
            out.extend_from_slice(&id.0.to_be_bytes());
            out.extend_from_slice(&known.epoch.0.to_be_bytes());
            out.extend_from_slice(&sequence.0.to_be_bytes());
            out.extend_from_slice(&offset.to_be_bytes());
            out.extend_from_slice(&delta.to_be_bytes());
            out.extend_from_slice(&known.last_timestamp.0.to_be_bytes());
            out.extend_from_slice(&known.coordinator.map_or(-1, |it| it.0 as i32).to_be_bytes());
            out.extend_from_slice(&open.map_or(-1, |it| it.0 as i64).to_be_bytes());
        }
        for (first, last) in self.transactions.uncommitted_ends() {
            out.extend_from_slice(&first.0.to_be_bytes());
            out.extend_from_slice(&last.0.to_be_bytes());
        }
        let crc = crc32c(&out[HEADER..]);
        out[2..HEADER].copy_from_slice(&crc.to_be_bytes());
        out.into()
    }

    /// Reads a snapshot of a log up to `end`. `None` if it is damaged.
    pub fn decode(bytes: &[u8], end: Offset) -> Option<Producers> {
        decode(bytes, end).or_else(|| decode_old(bytes, end))
    }

    /// The state at `end`. No append before `end` can be undone.
    fn restored(mut self, mut transactions: Transactions, end: Offset) -> Producers {
        transactions.note_any(self.known.values().any(|known| known.coordinator.is_some()));
        self.undo.clear();
        (self.undoable_from, self.transactions) = (end, transactions);
        self
    }
}

/// Takes the first `N` bytes.
fn take<const N: usize>(from: &mut &[u8]) -> Option<[u8; N]> {
    let (first, rest) = from.split_first_chunk::<N>()?;
    *from = rest;
    Some(*first)
}

fn decode(bytes: &[u8], end: Offset) -> Option<Producers> {
    let mut from = bytes;
    let (version, crc) = (u16::from_be_bytes(take(&mut from)?), u32::from_be_bytes(take(&mut from)?));
    if version != VERSION || crc != crc32c(from) {
        return None;
    }
    let count = u32::from_be_bytes(take(&mut from)?) as usize;
    let (entries, ended) = from.split_at_checked(count.checked_mul(ENTRY)?)?;
    if ended.len() % ENDED != 0 {
        return None;
    }
    let mut producers = Producers::new(end);
    let mut transactions = Transactions::ending_at(end);
    for entry in entries.as_chunks::<ENTRY>().0 {
        let from = &mut entry.as_slice();
        let id = ProducerId(u64::from_be_bytes(take(from)?));
        let epoch = ProducerEpoch(u16::from_be_bytes(take(from)?));
        let sequence = Sequence(u32::from_be_bytes(take(from)?));
        let last = i64::from_be_bytes(take(from)?);
        let delta = u32::from_be_bytes(take(from)?);
        let timestamp = Timestamp(i64::from_be_bytes(take(from)?));
        let coordinator = i32::from_be_bytes(take(from)?);
        let open = i64::from_be_bytes(take(from)?);
        let mut batches = SmallVec::new();
        if let Ok(last) = u64::try_from(last) {
            batches.push(ProducerBatch {
                base_sequence: match sequence {
                    Sequence::NONE => Sequence::NONE,
                    _ => Sequence(sequence.since(Sequence(delta)).0 as u32),
                },
                base: Offset(last.checked_sub(delta.into())?),
                count: RecordCount(u64::from(delta) + 1),
                timestamp,
            });
        }
        let coordinator = u32::try_from(coordinator).ok().map(LeaderEpoch);
        producers.known.insert(id, Producer { epoch, batches, last_timestamp: timestamp, coordinator });
        if let Ok(first) = u64::try_from(open) {
            transactions.restore(id, Offset(first));
        }
    }
    for entry in ended.as_chunks::<ENDED>().0 {
        let from = &mut entry.as_slice();
        let (first, last) = (u64::from_be_bytes(take(from)?), u64::from_be_bytes(take(from)?));
        transactions.restore_end(Offset(first), Offset(last));
    }
    Some(producers.restored(transactions, end))
}

/// Reads a snapshot of a data directory before format 5. Producers may have several batches.
fn decode_old(bytes: &[u8], end: Offset) -> Option<Producers> {
    let body = without_crc(bytes)?;
    if body.len() % OLD_ENTRY != 0 {
        return None;
    }
    let mut producers = Producers::new(end);
    for entry in body.as_chunks::<OLD_ENTRY>().0 {
        let from = &mut entry.as_slice();
        let id = ProducerId(u64::from_be_bytes(take(from)?));
        let epoch = ProducerEpoch(u16::from_be_bytes(take(from)?));
        let batch = ProducerBatch {
            base_sequence: Sequence(u32::from_be_bytes(take(from)?)),
            base: Offset(u64::from_be_bytes(take(from)?)),
            count: RecordCount(u64::from_be_bytes(take(from)?)),
            timestamp: Timestamp(i64::from_be_bytes(take(from)?)),
        };
        producers.append(id, epoch, batch);
    }
    Some(producers.restored(Transactions::ending_at(end), end))
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;
    use crate::{
        log::{markers::EndMarker, segment::with_crc, testing::transactional_at},
        protocol::transactions::TransactionResult,
    };

    const ID: ProducerId = ProducerId(7);

    fn batch(base_sequence: u32, base: u64, count: u64) -> ProducerBatch {
        let timestamp = Timestamp(1_000 + base as i64);
        ProducerBatch {
            base_sequence: Sequence(base_sequence),
            base: Offset(base),
            count: RecordCount(count),
            timestamp,
        }
    }

    fn marker(producers: &mut Producers, epoch: u16, at: u64) {
        let marker = EndMarker { result: TransactionResult::Abort, coordinator: Some(LeaderEpoch(3)) };
        let mut batch = marker.batch(ID, ProducerEpoch(epoch), Timestamp(at as i64));
        batch.assign(Offset(at), LeaderEpoch(1));
        producers.remember(&batch);
    }

    #[test]
    fn a_snapshot_has_the_bytes_that_kafka_writes() {
        let mut producers = Producers::new(Offset(0));
        producers.append(ID, ProducerEpoch(2), batch(10, 100, 5));
        let bytes = producers.encode();
        let mut expected = vec![0, 1];
        expected.extend_from_slice(&bytes[2..6]);
        expected.extend([0, 0, 0, 1]);
        expected.extend(7i64.to_be_bytes());
        expected.extend([0, 2]);
        // The last sequence, the last offset, and how far the first record is before it.
        expected.extend(14i32.to_be_bytes());
        expected.extend(104i64.to_be_bytes());
        expected.extend(4i32.to_be_bytes());
        expected.extend(1_100i64.to_be_bytes());
        // No marker, no open transaction.
        expected.extend([0xff; 12]);
        assert_eq!(bytes[..], expected[..]);
        assert_eq!(bytes[2..6], crc32c(&bytes[6..]).to_be_bytes());
    }

    #[test]
    fn a_snapshot_is_read_back_unless_it_is_damaged() {
        let mut producers = Producers::new(Offset(0));
        // The last batch continues at sequence zero after the wrap.
        for (sequence, base) in [(i32::MAX as u32 - 3, 0), (i32::MAX as u32 - 1, 2)] {
            producers.append(ID, ProducerEpoch(2), batch(sequence, base, if base == 0 { 2 } else { 4 }));
        }
        let bytes = producers.encode();
        let read = Producers::decode(&bytes, Offset(6)).expect("the snapshot is intact");
        let known = read.get(ID).map(|producer| (producer.epoch, producer.batches.to_vec()));
        let last = batch(i32::MAX as u32 - 1, 2, 4);
        assert_eq!(known, Some((ProducerEpoch(2), vec![last])), "only the last batch is saved");
        for at in 0..bytes.len() {
            let mut damaged = bytes.to_vec();
            damaged[at] ^= 1;
            assert_eq!(Producers::decode(&damaged, Offset(6)), None, "byte {at}");
            assert_eq!(Producers::decode(&bytes[..at], Offset(6)), None, "{at} bytes");
        }
    }

    #[test]
    fn a_snapshot_keeps_open_transactions_and_markers() {
        let mut producers = Producers::new(Offset(0));
        producers.remember(&transactional_at(ID, 4, 0, 0));
        marker(&mut producers, 5, 1);
        let ended = Producers::decode(&producers.encode(), Offset(2)).expect("the snapshot is whole");
        assert_eq!(ended, producers);
        let known = ended.get(ID).map(|known| (known.epoch, known.batches.len()));
        assert_eq!(known, Some((ProducerEpoch(5), 0)), "batches of an older epoch are of no use");
        assert_eq!(
            ended.transactions.first_unstable(Offset(1)),
            Some(Offset(0)),
            "its marker is not committed"
        );
        producers.remember(&transactional_at(ID, 5, 0, 2));
        let open = Producers::decode(&producers.encode(), Offset(3)).expect("the snapshot is whole");
        assert_eq!(open.describe(), producers.describe());
        assert_eq!(open.transactions.open(ID), producers.transactions.open(ID));
        assert_eq!(open.transactions.first_unstable(Offset(2)), Some(Offset(2)));
    }

    #[test]
    fn a_snapshot_of_an_older_program_has_several_batches_of_a_producer() {
        let (mut producers, mut entries) = (Producers::new(Offset(0)), Vec::new());
        for nth in 0..3u32 {
            let ProducerBatch { base_sequence, base, count, timestamp } = batch(nth, nth.into(), 1);
            entries.extend(ID.0.to_be_bytes());
            entries.extend([0, 2]);
            entries.extend(base_sequence.0.to_be_bytes());
            entries.extend(base.0.to_be_bytes());
            entries.extend(count.0.to_be_bytes());
            entries.extend(timestamp.0.to_be_bytes());
            producers.append(ID, ProducerEpoch(2), batch(nth, nth.into(), 1));
        }
        assert_eq!(Producers::decode(&with_crc(entries), Offset(3)), Some(producers));
        assert_eq!(Producers::decode(&with_crc(Vec::new()), Offset(0)), Some(Producers::new(Offset(0))));
    }
}
