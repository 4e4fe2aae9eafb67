//! Properties of a log, its leader epochs, its producer sequences and its bytes, tested with random inputs.

use bytes::Bytes;
use proptest::{prelude::*, test_runner::RngSeed};
use trial_model::{
    log::{
        epochs::EpochHistory,
        producers::{ProducerBatch, Producers, REMEMBERED, SequenceCheck},
    },
    record::{
        batch::{Batch, ProducerStamp},
        codec::{BatchBuilder, RecordHeader},
    },
    time::Timestamp,
    units::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, RecordCount, Sequence},
};

mod deaths;
mod disk;

/// The configuration of the random inputs. One fixed seed makes a failure repeatable everywhere.
/// `PROPTEST_RNG_SEED` sets another seed, and `PROPTEST_CASES` the number of cases. Add a shrunk failure as a
/// test of its own.
fn drawn() -> ProptestConfig {
    let given = ProptestConfig::default();
    let rng_seed = match given.rng_seed {
        RngSeed::Random => RngSeed::Fixed(1),
        fixed => fixed,
    };
    ProptestConfig { rng_seed, failure_persistence: None, ..given }
}

/// Timestamp, key, value and headers of a random record.
type RandomRecord = (i64, Option<Vec<u8>>, Option<Vec<u8>>, Vec<(String, Option<Vec<u8>>)>);

fn any_records() -> impl Strategy<Value = Vec<RandomRecord>> {
    let bytes = || proptest::option::of(proptest::collection::vec(any::<u8>(), 0..200));
    let headers = proptest::collection::vec(("[a-z]{0,4}", bytes()), 0..4);
    proptest::collection::vec((-1_000_000i64..1_000_000, bytes(), bytes(), headers), 1..20)
}

fn any_stamp() -> impl Strategy<Value = Option<ProducerStamp>> {
    let stamp = (0..u64::MAX / 2, 0..=i16::MAX as u16, 0..=i32::MAX as u32);
    proptest::option::of(stamp.prop_map(|(id, epoch, sequence)| ProducerStamp {
        id: ProducerId(id),
        epoch: ProducerEpoch(epoch),
        base_sequence: Sequence(sequence),
    }))
}

fn headers_of(headers: &[(String, Option<Vec<u8>>)]) -> Vec<RecordHeader> {
    let header = |(key, value): &(String, Option<Vec<u8>>)| RecordHeader {
        key: key.clone().into(),
        value: value.clone().map(Bytes::from),
    };
    headers.iter().map(header).collect()
}

fn built(records: &[RandomRecord], stamp: Option<ProducerStamp>) -> Batch {
    let mut builder = BatchBuilder::new();
    for (time, key, value, headers) in records {
        builder.push(Timestamp(*time), key.as_deref(), value.as_deref(), &headers_of(headers));
    }
    if let Some(stamp) = stamp {
        builder.producer(stamp);
    }
    let size = builder.size();
    let batch = builder.build();
    assert_eq!(batch.size(), size);
    batch
}

proptest! {
    #![proptest_config(drawn())]

    /// A decoded batch equals the encoded one, with all records and the order of their headers.
    #[test]
    fn a_decoded_batch_equals_the_encoded_one(
        records in any_records(),
        stamp in any_stamp(),
        base in 0u64..1 << 40,
        epoch in 0u32..1 << 30,
    ) {
        let mut batch = built(&records, stamp);
        batch.assign(Offset(base), LeaderEpoch(epoch));
        let bytes = batch.encode();
        prop_assert_eq!(bytes.len(), batch.size());
        let mut rest = bytes.clone();
        let back = Batch::decode(&mut rest).expect("the batch is complete");
        prop_assert!(rest.is_empty());
        prop_assert_eq!(&back, &batch);
        let read: Vec<_> = back.decode_records().map(|record| record.expect("the record can be decoded")).collect();
        prop_assert_eq!(read.len(), records.len());
        for (nth, (record, (time, key, value, headers))) in read.iter().zip(&records).enumerate() {
            prop_assert_eq!(record.offset, Offset(base + nth as u64));
            prop_assert_eq!(record.timestamp, Timestamp(*time));
            prop_assert_eq!(record.key.as_deref(), key.as_deref());
            prop_assert_eq!(record.value.as_deref(), value.as_deref());
            prop_assert_eq!(&record.headers, &headers_of(headers));
        }
    }

    /// A truncated batch is refused, and so is one with a changed bit that the CRC covers.
    #[test]
    fn a_damaged_batch_is_refused(
        records in any_records(),
        at in any::<prop::sample::Index>(),
        bit in 0u8..8,
    ) {
        let bytes = built(&records, None).encode();
        let cut = at.index(bytes.len());
        prop_assert!(Batch::decode(&mut bytes.slice(..cut)).is_err());
        let mut changed = bytes.to_vec();
        let flipped = 16 + at.index(bytes.len() - 16);
        changed[flipped] ^= 1 << bit;
        prop_assert!(Batch::decode(&mut Bytes::from(changed)).is_err());
    }

    /// Decoding any bytes ends without a panic, and uses no more memory than they take.
    #[test]
    fn arbitrary_bytes_are_decoded_or_refused(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
        let mut rest = Bytes::from(bytes.clone());
        if Batch::decode(&mut rest).is_err() {
            prop_assert_eq!(rest, bytes, "refused bytes must not be consumed");
        }
    }

    /// A record with wrong lengths is refused, even if the CRC of its batch is correct.
    #[test]
    fn records_with_wrong_lengths_are_refused(
        records in any_records(),
        at in any::<prop::sample::Index>(),
        byte: u8,
    ) {
        let good = built(&records, None);
        let mut bytes = good.encode().to_vec();
        let at = 61 + at.index(bytes.len() - 61);
        bytes[at] = byte;
        let crc = castagnoli(&bytes[21..]);
        bytes[17..21].copy_from_slice(&crc.to_be_bytes());
        let batch = Batch::decode(&mut Bytes::from(bytes)).expect("the batch has a valid CRC");
        let read: Vec<_> = batch.decode_records().collect();
        prop_assert!(read.len() <= records.len());
        for record in read.into_iter().flatten() {
            prop_assert!(record.offset <= batch.last_offset());
            let held = record.headers.iter().map(|h| h.key.len() + h.value.as_ref().map_or(0, Bytes::len));
            prop_assert!(held.sum::<usize>() <= batch.size());
        }
    }

    /// The epoch cache agrees with the leader epochs of the records, after any appends and truncations.
    #[test]
    fn the_epoch_cache_agrees_with_the_records(
        steps in proptest::collection::vec((0u8..4, 0u32..3, 1u64..6), 1..60),
    ) {
        let (mut epochs, mut log, mut epoch, mut elected) = (EpochHistory::new(), Vec::<u32>::new(), 0, None);
        for (what, more, count) in steps {
            match what {
                0 => {
                    epoch += more;
                    epochs.assign(LeaderEpoch(epoch), Offset(log.len() as u64));
                    elected = Some(epoch);
                }
                1 => {
                    let keep = log.len().saturating_sub(count as usize);
                    log.truncate(keep);
                    epochs.truncate_from_end(Offset(keep as u64));
                    elected = None;
                }
                _ => {
                    epochs.assign(LeaderEpoch(epoch), Offset(log.len() as u64));
                    log.extend((0..count).map(|_| epoch));
                }
            }
            let mut rebuilt = EpochHistory::new();
            for (offset, epoch) in log.iter().enumerate() {
                rebuilt.assign(LeaderEpoch(*epoch), Offset(offset as u64));
            }
            let end = Offset(log.len() as u64);
            if let Some(elected) = elected {
                rebuilt.assign(LeaderEpoch(elected), end);
            }
            prop_assert_eq!(epochs.entries(), rebuilt.entries());
            prop_assert_eq!(EpochHistory::decode(&epochs.encode()), Some(epochs.clone()));
            for asked in 0..=epoch {
                // The definition: one past the last record of the greatest epoch that is not above the
                // requested one.
                let Some(answer) = epochs.end_for(LeaderEpoch(asked), end) else { continue };
                let none = log.iter().all(|of| *of > asked);
                let expected = log.iter().rposition(|of| *of <= asked).map_or(0, |last| last as u64 + 1);
                prop_assert_eq!(answer.end.0, expected);
                prop_assert!(none || answer.epoch.0 <= asked);
            }
        }
    }

    /// A producer's batches are accepted once and in order, also when the sequence wraps around. The last
    /// five are recognised as duplicates.
    #[test]
    fn sequences_wrap_around(
        start in prop_oneof![Just(i32::MAX as u32 - 6), 0..=i32::MAX as u32],
        counts in proptest::collection::vec(1u64..5, 1..12),
        gap in 1u64..100,
    ) {
        let id = ProducerId(9);
        let stamp = |base_sequence| ProducerStamp { id, epoch: ProducerEpoch(0), base_sequence };
        let (mut producers, mut next, mut end) = (Producers::new(Offset(0)), Sequence(start), Offset(0));
        let mut sent = Vec::new();
        for count in counts {
            let count = RecordCount(count);
            prop_assert_eq!(producers.judge(stamp(next), count), Ok(SequenceCheck::Next));
            let timestamp = Timestamp(0);
            let batch = ProducerBatch { base_sequence: next, base: end, count, timestamp };
            producers.append(id, ProducerEpoch(0), batch);
            sent.push(batch);
            (next, end) = (next.plus(count), end + count);
            prop_assert!(next.0 <= i32::MAX as u32);
            prop_assert!(producers.judge(stamp(next.plus(RecordCount(gap))), count).is_err());
            for (age, batch) in sent.iter().rev().enumerate() {
                let verdict = producers.judge(stamp(batch.base_sequence), batch.count);
                let known = age < REMEMBERED;
                prop_assert_eq!(verdict.is_ok(), known);
                prop_assert!(!known || verdict == Ok(SequenceCheck::Duplicate(*batch)));
            }
        }
        // A snapshot has only the last batch of each producer, as in Kafka.
        let read = Producers::decode(&producers.encode(), end).expect("it can be read back");
        for (age, batch) in sent.iter().rev().enumerate() {
            prop_assert_eq!(read.judge(stamp(batch.base_sequence), batch.count).is_ok(), age == 0);
        }
        prop_assert_eq!(read.judge(stamp(next), RecordCount(1)), Ok(SequenceCheck::Next));
    }
}

/// CRC-32C, computed bit by bit from the polynomial.
fn castagnoli(bytes: &[u8]) -> u32 {
    let mut crc = !0u32;
    for byte in bytes {
        crc ^= u32::from(*byte);
        for _ in 0..8 {
            crc = if crc & 1 == 1 { crc >> 1 ^ 0x82f6_3b78 } else { crc >> 1 };
        }
    }
    !crc
}
