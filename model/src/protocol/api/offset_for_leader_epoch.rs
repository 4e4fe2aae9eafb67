//! OffsetForLeaderEpoch, key 23: returns the end offset of a leader epoch. KIP-101, KIP-279 (the response
//! names the epoch), KIP-320 (fencing; consumers ask, too).

use alloc::vec::Vec;

use super::{Exchange, OffsetForLeaderEpoch, Party, Route, needs};
use crate::{
    protocol::{ErrorCode, PartitionRef, fetch::EpochEnd},
    units::{LeaderEpoch, NodeId},
};

/// Asks for the ends of leader epochs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OffsetForLeaderEpochRequest {
    /// The replica that asks; `None` for a consumer.
    pub replica: Option<NodeId>,
    /// The questions.
    pub partitions: Vec<PartitionEpochQuery>,
}

/// A question about one partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionEpochQuery {
    /// The partition. Every version of the request needs the topic's name, not its id.
    pub partition: PartitionRef,
    /// The leader epoch that the sender knows.
    pub current_leader_epoch: Option<LeaderEpoch>,
    /// The leader epoch whose end is wanted.
    pub leader_epoch: LeaderEpoch,
}

/// One result for each question, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OffsetForLeaderEpochResponse {
    /// The results.
    pub partitions: Vec<PartitionEpochEnd>,
}

/// The result for one partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionEpochEnd {
    /// The partition.
    pub partition: PartitionRef,
    /// The latest known epoch that is not greater than the requested one, and its end. The inner `None` means
    /// that there is no such epoch.
    pub result: Result<Option<EpochEnd>, ErrorCode>,
}

impl Exchange for OffsetForLeaderEpoch {
    type Request = OffsetForLeaderEpochRequest;
    type Response = OffsetForLeaderEpochResponse;

    const ROUTES: &'static [Route] = &[(Party::Brokers, Party::Brokers), (Party::Clients, Party::Brokers)];

    fn refused(request: &OffsetForLeaderEpochRequest, error: ErrorCode) -> OffsetForLeaderEpochResponse {
        let refused = |it: &PartitionEpochQuery| PartitionEpochEnd {
            partition: it.partition.clone(),
            result: Err(error),
        };
        OffsetForLeaderEpochResponse { partitions: request.partitions.iter().map(refused).collect() }
    }

    fn fits_a_frame(request: &OffsetForLeaderEpochRequest) -> bool {
        request.partitions.iter().all(|it| it.partition.is_named())
    }
}

needs! {
    OffsetForLeaderEpoch(request, rights)
    each it in partitions => partitions:
        if rights.has_on_cluster(ClusterAction) { Ok(()) } else { rights.partition(Describe, &it.partition) };
}
