//! ListOffsets, key 2: finds offsets by timestamp. KIP-79, KIP-207 (a new leader answers only once its high
//! watermark is certain), KIP-320 (fencing), KIP-734 (the greatest timestamp).

use alloc::vec::Vec;

use super::{Exchange, ListOffsets, needs};
use crate::{
    protocol::{ErrorCode, PartitionRef, transactions::IsolationLevel},
    time::Timestamp,
    units::{LeaderEpoch, NodeId, Offset},
};

/// The wanted offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum OffsetSpec {
    /// `-2`: the log start.
    Earliest,
    /// `-1`: the high watermark for a consumer, the log end for a replica.
    Latest,
    /// `-3`: the record with the greatest timestamp (KIP-734).
    MaxTimestamp,
    /// The first record whose timestamp is this or later.
    Time(Timestamp),
}

/// Asks for offsets.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ListOffsetsRequest {
    /// The replica that asks; `None` for a consumer.
    pub replica: Option<NodeId>,
    /// The searches.
    pub partitions: Vec<PartitionListOffsets>,
    /// With `ReadCommitted`, `-1` and searches by timestamp end at the last stable offset instead of the high
    /// watermark.
    pub isolation: IsolationLevel,
}

/// A search in one partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionListOffsets {
    /// The partition. Every version of the request needs the topic's name, not its id.
    pub partition: PartitionRef,
    /// The leader epoch that the sender knows.
    pub current_leader_epoch: Option<LeaderEpoch>,
    /// The wanted offset.
    pub spec: OffsetSpec,
}

/// One result for each search, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ListOffsetsResponse {
    /// The results.
    pub partitions: Vec<PartitionOffsets>,
}

/// The result of one search.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionOffsets {
    /// The partition.
    pub partition: PartitionRef,
    /// The offset. The inner `None` means that no record is late enough.
    pub result: Result<Option<FoundOffset>, ErrorCode>,
}

/// An offset that was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FoundOffset {
    /// The offset.
    pub offset: Offset,
    /// The record's timestamp, after a search by timestamp.
    pub timestamp: Option<Timestamp>,
    /// The leader epoch of the record at the offset. For [`OffsetSpec::Latest`], the current leader epoch.
    pub leader_epoch: Option<LeaderEpoch>,
}

impl Exchange for ListOffsets {
    type Request = ListOffsetsRequest;
    type Response = ListOffsetsResponse;

    fn refused(request: &ListOffsetsRequest, error: ErrorCode) -> ListOffsetsResponse {
        let refused = |it: &PartitionListOffsets| PartitionOffsets {
            partition: it.partition.clone(),
            result: Err(error),
        };
        ListOffsetsResponse { partitions: request.partitions.iter().map(refused).collect() }
    }

    fn fits_a_frame(request: &ListOffsetsRequest) -> bool {
        request.partitions.iter().all(|it| it.partition.is_named())
    }
}

needs! {
    ListOffsets(request, rights)
    each it in partitions => partitions: rights.partition(Describe, &it.partition);
}
