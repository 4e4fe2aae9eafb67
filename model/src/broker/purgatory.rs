//! Requests that wait for replicas or for the disk: Produce, DeleteRecords, ListOffsets.
//!
//! A parked request collects its results partition by partition. It is answered when the last one is known,
//! or when it times out. `replicas.rs` knows which request waits for which offset. Fetches wait in
//! `sessions.rs` instead.

use alloc::vec::Vec;

use smallvec::SmallVec;

use super::replicas::Slot;
use crate::{
    flat::{FlatMap, FlatSet},
    machine::Caller,
    protocol::{
        ErrorCode, LeaderHint, PartitionRef, Rare,
        list_offsets::PartitionOffsets,
        produce::{Acks, PartitionProduced, Produced, RejectedRecord},
    },
    time::Instant,
    units::{LeaderEpoch, NodeSet, Offset, TopicPartition},
};

/// The id of a parked request. Later requests have higher ids.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ParkedId(pub u64);

/// A parked request.
#[derive(Clone, Debug)]
pub enum Parked {
    /// Waits for `acks`.
    Produce(ParkedProduce),
    /// Waits until all live replicas have moved their log start.
    DeleteRecords(ParkedDeleteRecords),
    /// Waits for the disk.
    ListOffsets(ParkedListOffsets),
}

/// A Produce request that waits for `acks`.
#[derive(Clone, Debug)]
pub struct ParkedProduce {
    /// Where to send the response.
    pub caller: Caller,
    /// `acks` of the request.
    pub acks: Acks,
    /// The results so far, in the order of the request.
    pub answers: SmallVec<ProduceAnswer, 1>,
    /// How many results are missing.
    pub left: usize,
}

/// The result for one batch of a Produce request.
#[derive(Clone, Debug)]
pub struct ProduceAnswer {
    /// The partition as the request names it.
    pub named: PartitionRef,
    /// The slot of its replica, if this broker has one.
    pub slot: Option<Slot>,
    /// The partition, if the metadata knows it.
    pub partition: Option<TopicPartition>,
    /// The result. Final once `pending` is false.
    pub result: Result<Produced, ErrorCode>,
    /// The offset after the batch.
    pub end: Option<Offset>,
    /// The current leader, if this broker does not lead (KIP-951).
    pub leader: Option<LeaderHint>,
    /// The records that are the reason of the error, if it concerns single records.
    pub rejected: Vec<RejectedRecord>,
    /// The start of the log, if the log has refused the batch.
    pub log_start: Option<Offset>,
    /// Whether the batch still waits for `acks`.
    pub pending: bool,
    /// The leader epoch and the ISR at the moment of the decision, for the event that reports it.
    pub decided: (LeaderEpoch, NodeSet),
}

impl ProduceAnswer {
    /// The result as the response has it.
    pub fn into_response(self) -> PartitionProduced {
        let ProduceAnswer { named: partition, result, leader, rejected, log_start, .. } = self;
        PartitionProduced { partition, result, leader, rejected: Rare(rejected), log_start: Rare(log_start) }
    }
}

/// A DeleteRecords request that waits for the log starts of the replicas.
#[derive(Clone, Debug)]
pub struct ParkedDeleteRecords {
    /// Where to send the response.
    pub caller: Caller,
    /// The results in the order of the request. `RequestTimedOut` stands for those that are missing.
    pub answers: Vec<(PartitionRef, Result<Offset, ErrorCode>)>,
    /// How many results are missing.
    pub left: usize,
}

/// A ListOffsets request that waits for the disk.
#[derive(Clone, Debug)]
pub struct ParkedListOffsets {
    /// Where to send the response.
    pub caller: Caller,
    /// The results in the order of the request. `RequestTimedOut` stands for those that are missing.
    pub answers: Vec<PartitionOffsets>,
    /// How many results are missing.
    pub left: usize,
}

/// All parked requests.
#[derive(Clone, Debug, Default)]
pub struct Purgatory {
    last: ParkedId,
    parked: FlatMap<ParkedId, (Instant, Parked)>,
    by_expiry: FlatSet<(Instant, ParkedId)>,
}

impl Purgatory {
    /// The id that the next parked request will get.
    pub fn next_id(&self) -> ParkedId {
        ParkedId(self.last.0 + 1)
    }

    /// Parks a request until it is taken out, or until `expires` at the latest.
    pub fn park(&mut self, parked: Parked, expires: Instant) -> ParkedId {
        self.last = self.next_id();
        self.parked.insert(self.last, (expires, parked));
        self.by_expiry.insert((expires, self.last));
        self.last
    }

    /// A request that is still parked.
    pub fn get_mut(&mut self, id: ParkedId) -> Option<&mut Parked> {
        self.parked.get_mut(&id).map(|(_, parked)| parked)
    }

    /// Takes a request out, to answer it or because its connection is closed.
    pub fn take(&mut self, id: ParkedId) -> Option<Parked> {
        let (expires, parked) = self.parked.remove(&id)?;
        self.by_expiry.remove(&(expires, id));
        Some(parked)
    }

    /// When the first request times out.
    pub fn deadline(&self) -> Option<Instant> {
        self.by_expiry.first().map(|(expires, _)| *expires)
    }

    /// The first request that has timed out at `now`. It stays parked until it is taken.
    pub fn expired(&self, now: Instant) -> Option<ParkedId> {
        self.by_expiry.first().filter(|(expires, _)| *expires <= now).map(|(_, id)| *id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        machine::ConnectionId,
        units::{CorrelationId, NodeId},
    };

    #[test]
    fn requests_expire_in_order_of_their_time() {
        let caller =
            Caller { node: NodeId::client(1), connection: ConnectionId(1), correlation: CorrelationId(1) };
        let parked = || Parked::DeleteRecords(ParkedDeleteRecords { caller, answers: Vec::new(), left: 1 });
        let mut purgatory = Purgatory::default();
        let late = purgatory.park(parked(), Instant(9));
        let early = purgatory.park(parked(), Instant(5));
        assert_eq!(purgatory.deadline(), Some(Instant(5)));
        assert_eq!(purgatory.expired(Instant(9)), Some(early));
        assert!(purgatory.take(early).is_some() && purgatory.take(early).is_none());
        assert_eq!(purgatory.expired(Instant(8)), None);
        assert_eq!(purgatory.expired(Instant(9)), Some(late));
    }
}
