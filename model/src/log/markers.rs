//! The control batch that ends a transaction, and the index of aborted transactions, byte for byte as in Kafka
//! (`EndTxnMarker`, `AbortedTxn`).

use alloc::vec::Vec;

use bytes::Bytes;

use super::transactions::EndedTransaction;
use crate::{
    protocol::transactions::TransactionResult,
    record::{
        batch::{Batch, ProducerStamp},
        codec::BatchBuilder,
    },
    time::Timestamp,
    units::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence},
};

/// The end of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct EndMarker {
    /// How the transaction ends.
    pub result: TransactionResult,
    /// The leader epoch in which the coordinator led its partition of `__transaction_state`. `None` if an operator ends
    /// the transaction without naming one.
    pub coordinator: Option<LeaderEpoch>,
}

impl EndMarker {
    /// The batch of this marker.
    pub fn batch(self, id: ProducerId, epoch: ProducerEpoch, now: Timestamp) -> Batch {
        let kind: u16 = match self.result {
            TransactionResult::Abort => 0,
            TransactionResult::Commit => 1,
        };
        let mut key = [0; 4];
        key[2..].copy_from_slice(&kind.to_be_bytes());
        let mut value = [0; 6];
        let coordinator = self.coordinator.map_or(-1, |epoch| epoch.0 as i32);
        value[2..].copy_from_slice(&coordinator.to_be_bytes());
        let mut batch = BatchBuilder::new();
        batch.producer(ProducerStamp { id, epoch, base_sequence: Sequence::NONE }).control().transactional();
        batch.push(now, Some(&key), Some(&value), &[]);
        batch.build()
    }

    /// The marker in a control batch. `None` for other control batches, and after the cleaner has removed the
    /// marker from its batch.
    pub fn of(batch: &Batch) -> Option<EndMarker> {
        let record = batch.decode_records().next()?.ok()?;
        let result = match *record.key?.get(..4)? {
            [_, _, 0, 0] => TransactionResult::Abort,
            [_, _, 0, 1] => TransactionResult::Commit,
            _ => return None,
        };
        let coordinator = i32::from_be_bytes(record.value?.get(2..6)?.try_into().ok()?);
        Some(EndMarker { result, coordinator: u32::try_from(coordinator).ok().map(LeaderEpoch) })
    }
}

/// The size of an entry of a `.txnindex` file.
const ENTRY: usize = 34;

/// The content of a `.txnindex` file: the aborted transactions whose markers are in one segment.
pub fn encode_aborted(aborted: &[EndedTransaction]) -> Bytes {
    let mut out = Vec::with_capacity(aborted.len() * ENTRY);
    for it in aborted {
        out.extend_from_slice(&0u16.to_be_bytes());
        for number in [it.producer.0, it.first.0, it.last.0, it.last_stable.0] {
            out.extend_from_slice(&number.to_be_bytes());
        }
    }
    out.into()
}

/// Reads what [`encode_aborted`] wrote; `None` if it is damaged.
pub fn decode_aborted(bytes: &[u8]) -> Option<Vec<EndedTransaction>> {
    if !bytes.len().is_multiple_of(ENTRY) {
        return None;
    }
    let entry = |entry: &[u8; ENTRY]| {
        let long = |nth: usize| Some(u64::from_be_bytes(entry[2 + 8 * nth..][..8].try_into().ok()?));
        let aborted = EndedTransaction {
            producer: ProducerId(long(0)?),
            first: Offset(long(1)?),
            last: Offset(long(2)?),
            last_stable: Offset(long(3)?),
            result: TransactionResult::Abort,
        };
        (entry[..2] == [0, 0] && aborted.first <= aborted.last).then_some(aborted)
    };
    bytes.as_chunks::<ENTRY>().0.iter().map(entry).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marker_has_the_bytes_that_kafka_writes() {
        let marker = EndMarker { result: TransactionResult::Commit, coordinator: Some(LeaderEpoch(9)) };
        let batch = marker.batch(ProducerId(5), ProducerEpoch(2), Timestamp(77));
        assert!(batch.is_control() && batch.is_transactional());
        let bytes = batch.encode();
        // Attributes, and the sequence -1.
        assert_eq!((&bytes[21..23], &bytes[53..57]), (&[0, 0x30][..], &[0xff; 4][..]));
        // Version 0 and type 1 (commit); version 0 and the coordinator epoch.
        let record = batch.decode_records().next().expect("there is one record").expect("it is well-formed");
        assert_eq!(record.key.as_deref(), Some(&[0, 0, 0, 1][..]));
        assert_eq!(record.value.as_deref(), Some(&[0, 0, 0, 0, 0, 9][..]));
        assert_eq!(EndMarker::of(&Batch::decode(&mut bytes.clone()).expect("it is whole")), Some(marker));

        let of_operator = EndMarker { coordinator: None, ..marker };
        let batch = of_operator.batch(ProducerId(5), ProducerEpoch(2), Timestamp(77));
        let record = batch.decode_records().next().expect("there is one record").expect("it is well-formed");
        assert_eq!(record.value.as_deref(), Some(&[0, 0, 0xff, 0xff, 0xff, 0xff][..]));
        assert_eq!(EndMarker::of(&batch), Some(of_operator));
    }

    #[test]
    fn an_index_is_read_back_unless_it_is_damaged() {
        let aborted = EndedTransaction {
            producer: ProducerId(1),
            first: Offset(2),
            last: Offset(5),
            last_stable: Offset(6),
            result: TransactionResult::Abort,
        };
        let bytes = encode_aborted(&[aborted, aborted]);
        assert_eq!(bytes.len(), 68, "Kafka's entries have 34 bytes");
        assert_eq!(decode_aborted(&bytes), Some(alloc::vec![aborted, aborted]));
        assert_eq!(decode_aborted(&bytes[1..]), None);
    }
}
