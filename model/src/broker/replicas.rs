//! The replicas of this broker, and which requests and fetch sessions wait for each.

use alloc::{collections::VecDeque, vec::Vec};

use super::{purgatory::ParkedId, replication_quotas::Throttled};
use crate::{
    flat::{FlatMap, FlatSet},
    machine::ConnectionId,
    partition::Partition,
    time::Instant,
    units::{Offset, TopicPartition},
};

/// The index of a replica in [`Replicas`]. Looked up by partition once, then used for direct access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slot(u32);

/// One replica, with its readers and the requests that wait for it.
#[derive(Clone, Debug)]
pub struct Replica {
    /// The log and its role.
    pub partition: Partition,
    /// The fetch sessions that read this replica, each with the partition's index in the session.
    pub readers: Vec<(ConnectionId, u32)>,
    /// Produce requests with acks=1 that wait until their batch is written, ordered by offset.
    pub until_written: VecDeque<Waiter>,
    /// Produce requests with acks=all that wait until their batch is committed, ordered by offset.
    pub until_committed: VecDeque<Waiter>,
    /// DeleteRecords requests that wait until all live replicas have moved their log start.
    pub until_deleted: Vec<Waiter>,
    /// The time for which `Timer::Log` is set.
    pub wakes_at: Option<Instant>,
    /// Which quotas of replication apply to it.
    pub throttled: Throttled,
}

/// One partition of a parked request, waiting for an offset to be reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Waiter {
    /// The parked request.
    pub parked: ParkedId,
    /// The index of the partition in the request.
    pub index: u32,
    /// The wait ends when the replica reaches this offset.
    pub until: Offset,
}

impl Replica {
    /// A replica that has no readers and no waiting requests yet.
    pub fn new(partition: Partition) -> Replica {
        Replica {
            partition,
            readers: Vec::new(),
            until_written: VecDeque::new(),
            until_committed: VecDeque::new(),
            until_deleted: Vec::new(),
            wakes_at: None,
            throttled: Throttled::default(),
        }
    }
}

/// Inserts a waiter so that the queue stays ordered by offset.
pub fn insert(queue: &mut VecDeque<Waiter>, waiter: Waiter) {
    let at = queue.iter().rposition(|before| before.until <= waiter.until).map_or(0, |at| at + 1);
    queue.insert(at, waiter);
}

/// The replicas of one broker.
#[derive(Clone, Debug, Default)]
pub struct Replicas {
    index: FlatMap<TopicPartition, Slot>,
    slots: Vec<Option<Replica>>,
    free: Vec<Slot>,
    /// The partitions whose replica is in a log directory that has failed. They have no slot.
    pub offline: FlatSet<TopicPartition>,
    /// The logs that were deleted while their disk requests were running.
    pub deleted: FlatMap<TopicPartition, crate::log::DeletedLog>,
}

impl Replicas {
    /// The slot of a partition's replica.
    pub fn find(&self, partition: TopicPartition) -> Option<Slot> {
        self.index.get(&partition).copied()
    }

    /// The replica in a slot, unless it was removed.
    pub fn get(&self, slot: Slot) -> Option<&Replica> {
        self.slots.get(slot.0 as usize)?.as_ref()
    }

    /// The replica in a slot, unless it was removed.
    pub fn get_mut(&mut self, slot: Slot) -> Option<&mut Replica> {
        self.slots.get_mut(slot.0 as usize)?.as_mut()
    }

    /// Adds a replica. The partition must not have one yet.
    pub fn add(&mut self, replica: Replica) -> Slot {
        let partition = replica.partition.id();
        let slot = match self.free.pop() {
            Some(slot) => {
                self.slots[slot.0 as usize] = Some(replica);
                slot
            }
            None => {
                self.slots.push(Some(replica));
                Slot((self.slots.len() - 1) as u32)
            }
        };
        let before = self.index.insert(partition, slot);
        assert!(before.is_none(), "a partition has one replica on a broker");
        slot
    }

    /// Removes a replica.
    pub fn remove(&mut self, partition: TopicPartition) -> Option<(Slot, Replica)> {
        let slot = self.index.remove(&partition)?;
        let replica = self.slots[slot.0 as usize].take()?;
        self.free.push(slot);
        Some((slot, replica))
    }

    /// All replicas, ordered by partition.
    pub fn iter(&self) -> impl Iterator<Item = (Slot, &Replica)> {
        self.index.values().filter_map(|slot| Some((*slot, self.get(*slot)?)))
    }

    /// All slots, ordered by partition.
    pub fn slots(&self) -> Vec<Slot> {
        self.index.values().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiters_are_ordered_by_offset() {
        let waiter = |parked, until| Waiter { parked: ParkedId(parked), index: 0, until: Offset(until) };
        let mut queue = VecDeque::new();
        for (parked, until) in [(1, 5), (2, 9), (3, 5), (4, 1)] {
            insert(&mut queue, waiter(parked, until));
        }
        assert_eq!(queue, [waiter(4, 1), waiter(1, 5), waiter(3, 5), waiter(2, 9)]);
    }
}
