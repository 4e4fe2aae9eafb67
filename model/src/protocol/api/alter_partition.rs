//! AlterPartition, key 56: a leader proposes a new ISR. KIP-497, KIP-841 (fenced brokers), KIP-903 (broker
//! epochs), KIP-966.

use alloc::vec::Vec;

use super::{AlterPartition, Exchange, PER_PARTITION, Party, Route, needs};
use crate::{
    protocol::ErrorCode,
    units::{BrokerEpoch, LeaderEpoch, NodeId, NodeSet, PartitionEpoch, TopicPartition},
};

/// ISR proposals for partitions that a broker leads.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterPartitionRequest {
    /// The leader that sends the request.
    pub broker: NodeId,
    /// Its broker epoch.
    pub broker_epoch: BrokerEpoch,
    /// One proposal for each partition.
    pub partitions: Vec<IsrProposal>,
}

/// A proposed ISR.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct IsrProposal {
    /// The partition.
    pub partition: TopicPartition,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch that the proposal is based on.
    pub partition_epoch: PartitionEpoch,
    /// The proposed ISR, with the broker epoch of each member as the leader knows it (KIP-903).
    pub isr: Vec<(NodeId, Option<BrokerEpoch>)>,
}

/// The controller's response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterPartitionResponse {
    /// An error for the whole request: `NotController`, `StaleBrokerEpoch`.
    pub error: Option<ErrorCode>,
    /// One result for each proposal, in order.
    pub partitions: Vec<(TopicPartition, Result<AlteredPartition, ErrorCode>)>,
}

/// The state of a partition after an accepted proposal.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlteredPartition {
    /// The leader.
    pub leader: Option<NodeId>,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The new ISR.
    pub isr: NodeSet,
    /// The new partition epoch.
    pub partition_epoch: PartitionEpoch,
}

impl Exchange for AlterPartition {
    type Request = AlterPartitionRequest;
    type Response = AlterPartitionResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Controllers)];

    fn refused(_: &AlterPartitionRequest, error: ErrorCode) -> AlterPartitionResponse {
        AlterPartitionResponse { error: Some(error), partitions: Vec::new() }
    }

    fn refuse(response: &mut AlterPartitionResponse, error: ErrorCode) {
        *response = AlterPartitionResponse { error: Some(error), partitions: Vec::new() };
    }

    fn size_of_request(request: &AlterPartitionRequest) -> usize {
        request.partitions.len() * 2 * PER_PARTITION
    }
}

needs! { AlterPartition: ClusterAction on the cluster }
