//! The queue of ISR proposals for the controller (AlterPartition, KIP-497).
//!
//! A broker has one AlterPartition request in flight. Proposals made meanwhile go with the next request. A
//! partition has at most one valid proposal. It ends when the controller answers it, or when the metadata log
//! brings a newer state of the partition.

use alloc::vec::Vec;

use crate::{
    duty::{Audit, duty},
    flat::FlatMap,
    museum::{Bug, Museum},
    protocol::alter_partition::IsrProposal,
    units::{CorrelationId, TopicPartition},
};

/// The ISR proposals of one broker: those that wait, and the request in flight.
#[derive(Clone, Debug, Default)]
pub struct IsrProposals {
    waiting: FlatMap<TopicPartition, IsrProposal>,
    in_flight: Option<InFlight>,
}

#[derive(Clone, Debug)]
struct InFlight {
    correlation: CorrelationId,
    partitions: Vec<IsrProposal>,
}

impl IsrProposals {
    /// Queues a proposal for the next request. It replaces an earlier proposal of the same partition that was
    /// not sent yet.
    pub fn add(&mut self, proposal: IsrProposal) {
        self.waiting.insert(proposal.partition, proposal);
    }

    /// Drops the queued proposal of a partition whose leader or state has changed.
    pub fn forget(&mut self, partition: TopicPartition) {
        self.waiting.remove(&partition);
    }

    /// Whether a proposal of this partition is queued or in flight.
    pub fn has(&self, partition: TopicPartition) -> bool {
        let mut sent = self.in_flight.iter().flat_map(|sent| &sent.partitions);
        self.waiting.contains_key(&partition) || sent.any(|it| it.partition == partition)
    }

    /// Whether a request should be sent now.
    pub fn is_due(&self) -> bool {
        self.in_flight.is_none() && !self.waiting.is_empty()
    }

    /// Takes all queued proposals for a request, which is in flight from now on.
    pub fn send(&mut self, correlation: CorrelationId) -> Vec<IsrProposal> {
        let partitions: Vec<IsrProposal> = core::mem::take(&mut self.waiting).into_values().collect();
        self.in_flight = Some(InFlight { correlation, partitions: partitions.clone() });
        partitions
    }

    /// Whether the request in flight has this correlation id.
    pub fn awaits(&self, correlation: CorrelationId) -> bool {
        self.in_flight.as_ref().is_some_and(|sent| sent.correlation == correlation)
    }

    /// Ends the request in flight, with or without a response. Returns its proposals.
    pub fn answered(&mut self) -> Vec<IsrProposal> {
        self.in_flight.take().map(|sent| sent.partitions).unwrap_or_default()
    }

    /// Queues a failed proposal again, unless the partition has a newer one. Returns false if the proposal
    /// was lost to a planted bug.
    pub fn retry(&mut self, proposal: IsrProposal, museum: Museum) -> bool {
        // BUG(alterpartition-retry-lost, KAFKA-14010): drops the proposal instead of sending it again, and
        // the leader waits for an answer forever.
        if museum.has(Bug::AlterpartitionRetryLost) {
            return false;
        }
        self.waiting.entry(proposal.partition).or_insert(proposal);
        true
    }

    pub(super) fn audit(
        &self,
        timed: Option<CorrelationId>,
        is_wanted: impl Fn(&IsrProposal) -> bool,
    ) -> Audit {
        duty!("time its AlterPartition request", timed == self.in_flight.as_ref().map(|it| it.correlation));
        duty!("drop an outdated ISR proposal", self.waiting.values().all(is_wanted));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::units::{LeaderEpoch, PartitionEpoch, TopicId};

    fn proposal(partition: u32) -> IsrProposal {
        IsrProposal {
            partition: TopicPartition::new(TopicId(2), partition),
            leader_epoch: LeaderEpoch(1),
            partition_epoch: PartitionEpoch(1),
            isr: Vec::new(),
        }
    }

    #[test]
    fn proposals_made_during_a_request_go_with_the_next_one() {
        let mut proposals = IsrProposals::default();
        proposals.add(proposal(0));
        assert_eq!(proposals.send(CorrelationId(1)).len(), 1);
        proposals.add(proposal(1));
        proposals.add(proposal(2));
        assert!(!proposals.is_due());
        assert!(proposals.awaits(CorrelationId(1)) && !proposals.awaits(CorrelationId(2)));
        assert_eq!(proposals.answered(), [proposal(0)]);
        assert_eq!(proposals.send(CorrelationId(2)), [proposal(1), proposal(2)]);
    }

    #[test]
    fn a_retry_is_sent_again() {
        let mut proposals = IsrProposals::default();
        proposals.add(proposal(0));
        proposals.send(CorrelationId(1));
        let asked = proposals.answered().remove(0);
        assert!(proposals.retry(asked, Museum::CLOSED));
        assert!(proposals.is_due());
    }
}
