//! DescribeShareGroupOffsets, key 90: returns how far share groups have come in their partitions (KIP-932, KIP-1226).

use alloc::vec::Vec;

use super::{DescribeShareGroupOffsets, Exchange, needs};
use crate::{
    protocol::{ErrorCode, NamedPartition},
    units::{GroupId, Offset, TopicId},
};

/// Asks for the start offsets of groups.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeShareGroupOffsetsRequest {
    /// The groups, each with its partitions. `None` stands for all that it has state for.
    pub groups: Vec<(GroupId, Option<Vec<NamedPartition>>)>,
}

/// One result for each group, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct DescribeShareGroupOffsetsResponse {
    /// The groups.
    pub groups: Vec<(GroupId, Result<Vec<ShareOffset>, ErrorCode>)>,
}

/// How far a group has come in a partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ShareOffset {
    /// The partition.
    pub partition: NamedPartition,
    /// The id of its topic, if that exists.
    pub topic: Option<TopicId>,
    /// The first offset that is not done, as far as the share coordinator knows.
    pub start: Option<Offset>,
    /// The epoch of the last leader that has read the state.
    pub leader_epoch: i32,
    /// How many offsets are not done. -1 if that is not known.
    pub lag: i64,
    /// Why nothing is known.
    pub error: Option<ErrorCode>,
}

impl Exchange for DescribeShareGroupOffsets {
    type Request = DescribeShareGroupOffsetsRequest;
    type Response = DescribeShareGroupOffsetsResponse;

    fn refused(request: &Self::Request, error: ErrorCode) -> Self::Response {
        let groups = request.groups.iter().map(|(group, _)| (group.clone(), Err(error)));
        DescribeShareGroupOffsetsResponse { groups: groups.collect() }
    }
}

// The broker also asks for the right to describe each topic, once it knows them.
needs! {
    DescribeShareGroupOffsets(request, rights)
    each it in groups => groups: rights.group(Describe, &it.0);
}
