//! The partitioner: chooses a partition for records whose application names none.
//!
//! A record with a key goes to the murmur2 hash of the key modulo the number of partitions, like in all Kafka
//! clients. Records without a key stay on one partition until `batch.size` bytes have gone there. Then the
//! partitioner chooses another partition at random (KIP-794). It prefers partitions with few waiting batches: those of
//! a slow broker get fewer records.

use smallvec::SmallVec;

use crate::{client::cluster_view::PartitionLeader, config::Partitioner, rng::Rng};

/// Kafka's `Utils.murmur2`.
pub fn murmur2(data: &[u8]) -> u32 {
    const M: u32 = 0x5bd1_e995;
    let mut hash = 0x9747_b28c ^ data.len() as u32;
    let (words, rest) = data.as_chunks();
    for word in words {
        let mut k = u32::from_le_bytes(*word).wrapping_mul(M);
        k = (k ^ (k >> 24)).wrapping_mul(M);
        hash = hash.wrapping_mul(M) ^ k;
    }
    if !rest.is_empty() {
        let tail = rest.iter().rev().fold(0, |tail, byte| tail << 8 | u32::from(*byte));
        hash = (hash ^ tail).wrapping_mul(M);
    }
    hash = (hash ^ (hash >> 13)).wrapping_mul(M);
    hash ^ (hash >> 15)
}

/// The partition of a key: `toPositive(murmur2(key)) % partitions`.
pub fn partition_of_key(key: &[u8], partitions: u32) -> u32 {
    (murmur2(key) & 0x7fff_ffff) % partitions.max(1)
}

/// The state of the partitioner for one topic.
#[derive(Clone, Debug, Default)]
pub struct TopicPartitioner {
    sticky: Option<u32>,
    pub(super) bytes: u64,
    turn: u32,
}

/// The number of waiting batches of each partition, in order. `None` if the choice does not depend on them: the producer
/// has not sent to all partitions yet, or `partitioner.adaptive.partitioning.enable` is off.
pub type QueueLengths = Option<SmallVec<u32, 8>>;

impl TopicPartitioner {
    /// Chooses the partition of a record. `None` while no partitions are known. `queues` is called if the partitioner
    /// switches to another partition.
    pub fn choose(
        &mut self,
        by: Partitioner,
        key: Option<&[u8]>,
        partitions: &[PartitionLeader],
        queues: impl FnOnce() -> QueueLengths,
        rng: &mut Rng,
    ) -> Option<u32> {
        match (by, key) {
            _ if partitions.is_empty() => None,
            (Partitioner::RoundRobin, _) => {
                let turn = u64::from(self.turn & 0x7fff_ffff);
                self.turn = self.turn.wrapping_add(1);
                Some(nth_available(turn, partitions))
            }
            (Partitioner::Default, Some(key)) => Some(partition_of_key(key, partitions.len() as u32)),
            (Partitioner::Default, None) => {
                let stale = self.sticky.is_none_or(|sticky| sticky as usize >= partitions.len());
                if stale {
                    self.switch(partitions, queues(), rng);
                }
                self.sticky
            }
        }
    }

    /// Counts the bytes sent to the current partition. Returns whether it is time to [`switch`](Self::switch): after
    /// `batch_size` bytes if all batches are `full`, and after twice as many bytes in any case.
    pub fn sent(&mut self, bytes: usize, batch_size: u32, full: bool) -> bool {
        self.bytes += bytes as u64;
        let enough = u64::from(batch_size);
        (self.bytes >= enough && full) || self.bytes >= 2 * enough
    }

    /// Switches to another partition, or by chance to the same one.
    pub fn switch(&mut self, partitions: &[PartitionLeader], queues: QueueLengths, rng: &mut Rng) {
        let drawn = rng.next_u64() & 0x7fff_ffff;
        let weighed = queues.and_then(|queues| nth_by_weight(drawn, partitions, &queues));
        self.sticky = Some(weighed.unwrap_or_else(|| nth_available(drawn, partitions)));
        self.bytes = 0;
    }
}

/// Chooses a partition with a leader. With queues of 0, 3 and 1 batches, the chances are as 4 to 1 to 3. `None` if all
/// queues have the same length, or if there are fewer than two partitions. Kafka: `updatePartitionLoadStats`.
fn nth_by_weight(nth: u64, partitions: &[PartitionLeader], queues: &[u32]) -> Option<u32> {
    let led = || (0..).zip(partitions).zip(queues).filter(|((_, known), _)| known.leader.is_some());
    let longest = led().map(|(_, length)| *length).max()?;
    if partitions.len() < 2 || led().all(|(_, length)| *length == longest) {
        return None;
    }
    let weight = |length: u32| u64::from(longest - length) + 1;
    let mut left = nth % led().map(|(_, length)| weight(*length)).sum::<u64>();
    led().find_map(|((at, _), length)| match left.checked_sub(weight(*length)) {
        Some(rest) => {
            left = rest;
            None
        }
        None => Some(at),
    })
}

/// The `nth` partition with a leader, counted in a circle. If no partition has a leader, all partitions are
/// counted.
fn nth_available(nth: u64, partitions: &[PartitionLeader]) -> u32 {
    let led = || (0..).zip(partitions).filter(|(_, known)| known.leader.is_some());
    match led().count() as u64 {
        0 => (nth % (partitions.len() as u64).max(1)) as u32,
        count => led().nth((nth % count) as usize).map_or(0, |(at, _)| at),
    }
}

#[cfg(test)]
mod tests {
    use alloc::{vec, vec::Vec};

    use super::*;
    use crate::units::NodeId;

    fn led(by: &[Option<u32>]) -> Vec<PartitionLeader> {
        by.iter().map(|leader| PartitionLeader { leader: leader.map(NodeId::broker), epoch: None }).collect()
    }

    #[test]
    fn murmur2_is_kafkas() {
        // The vectors of Kafka's own UtilsTest.
        for (data, hash) in [
            ("21", -973_932_308),
            ("foobar", -790_332_482),
            ("a-little-bit-long-string", -985_981_536),
            ("a-little-bit-longer-string", -1_486_304_829),
            ("lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58_897_971),
            ("abc", 479_470_107),
        ] {
            assert_eq!(murmur2(data.as_bytes()).cast_signed(), hash, "{data}");
        }
    }

    #[test]
    fn a_key_goes_where_kafka_sends_it() {
        // The hash of "21" is negative. Kafka clears the sign bit; it does not negate.
        assert_eq!(partition_of_key(b"21", 6), ((-973_932_308_i32 & 0x7fff_ffff) % 6) as u32);
        let partitions = led(&[None; 6]);
        let mut rng = Rng::named(1, "p");
        let mut choice = TopicPartitioner::default();
        let there = choice.choose(Partitioner::Default, Some(b"21"), &partitions, || None, &mut rng);
        assert_eq!(
            there,
            Some(partition_of_key(b"21", 6)),
            "a record with a key goes to its partition even if that has no leader"
        );
    }

    #[test]
    fn round_robin_skips_partitions_without_a_leader() {
        let partitions = led(&[Some(1), None, Some(2)]);
        let (mut choice, mut rng) = (TopicPartitioner::default(), Rng::named(1, "p"));
        let turns: Vec<_> = (0..4)
            .map(|_| choice.choose(Partitioner::RoundRobin, Some(b"k"), &partitions, || None, &mut rng))
            .collect();
        assert_eq!(turns, vec![Some(0), Some(2), Some(0), Some(2)]);
    }

    #[test]
    fn records_without_a_key_stay_on_a_partition_until_its_batch_is_full() {
        let partitions = led(&[Some(1); 50]);
        let (mut choice, mut rng) = (TopicPartitioner::default(), Rng::named(1, "p"));
        let mut next = |choice: &mut TopicPartitioner| {
            choice.choose(Partitioner::Default, None, &partitions, || None, &mut rng)
        };
        let first = next(&mut choice);
        assert_eq!(next(&mut choice), first);
        assert!(!choice.sent(150, 100, false), "enough bytes, but the batch has room");
        assert!(choice.sent(50, 100, false), "twice as many are enough in any case");
        choice.switch(&partitions, None, &mut Rng::named(1, "q"));
        assert_ne!(next(&mut choice), first);
    }

    /// > For example suppose there are 3 partitions with the corresponding queue sizes: 0 3 1. Then inverted, they are
    /// > 4 1 3.
    ///
    /// `BuiltInPartitioner.java`, `updatePartitionLoadStats`, shortened.
    #[test]
    fn partitions_with_short_queues_get_more_records() {
        let partitions = led(&[Some(1), Some(2), Some(3)]);
        let chosen = |partitions: &[PartitionLeader], queues: &[u32]| -> Vec<Option<u32>> {
            (0..8).map(|nth| nth_by_weight(nth, partitions, queues)).collect()
        };
        let expected = [0, 0, 0, 0, 1, 2, 2, 2].map(Some);
        assert_eq!(chosen(&partitions, &[0, 3, 1]), expected);
        assert_eq!(chosen(&partitions, &[2, 2, 2]), [None; 8], "without a difference the chances are equal");
        let partitions = led(&[Some(1), None, Some(3)]);
        let expected = [0, 0, 2, 0, 0, 2, 0, 0].map(Some);
        assert_eq!(chosen(&partitions, &[0, 9, 1]), expected, "a partition without a leader does not count");
    }
}
