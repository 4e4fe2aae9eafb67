//! ShareAcknowledge, key 79: tells a leader what has become of the records that a member has got.

use alloc::vec::Vec;
use core::time::Duration;

use super::{Exchange, PER_PARTITION, ShareAcknowledge, needs};
use crate::{
    protocol::{ErrorCode, LeaderHint, share::StateBatch},
    record::batch::{Batch, Batches},
    units::{GroupId, MemberId, TopicPartition},
};

/// A request in a share session, with acknowledgements. A ShareFetch contains one, too.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ShareAcknowledgeRequest {
    /// The group.
    pub group: GroupId,
    /// The member.
    pub member: MemberId,
    /// The number of the request in its session, or [`OPENS`](Self::OPENS) or [`CLOSES`](Self::CLOSES).
    pub epoch: i32,
    /// Whether acknowledgements may renew locks.
    pub renews: bool,
    /// The partitions, each with its acknowledgements in the order of their offsets.
    pub partitions: Vec<(TopicPartition, Vec<AcknowledgementBatch>)>,
}

impl ShareAcknowledgeRequest {
    /// The epoch of the ShareFetch that opens a session.
    pub const OPENS: i32 = 0;
    /// The epoch of the request that closes a session.
    pub const CLOSES: i32 = -1;
}

/// The acknowledgements of offsets in a row, as the client has sent them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AcknowledgementBatch {
    /// The first offset.
    pub first: i64,
    /// The last offset.
    pub last: i64,
    /// The number of an [`Acknowledgement`](crate::protocol::share::Acknowledgement) for each offset, or one for all.
    pub kinds: Vec<i8>,
}

/// The response to ShareAcknowledge and to ShareFetch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ShareResponse {
    /// An error for the whole request.
    pub error: Option<ErrorCode>,
    /// How long the locks of the group last.
    pub lock: Duration,
    /// The partitions with news.
    pub partitions: Vec<SharedPartition>,
}

/// What a response says of a partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SharedPartition {
    /// The partition.
    pub partition: TopicPartition,
    /// Why it could not be read.
    pub error: Option<ErrorCode>,
    /// Why its acknowledgements have failed.
    pub acknowledge_error: Option<ErrorCode>,
    /// Its leader, if this broker is not.
    pub leader: Option<LeaderHint>,
    /// Whole batches. They may contain records that the member has not acquired.
    pub batches: Batches,
    /// The offsets that the member has acquired.
    pub acquired: Vec<StateBatch>,
}

impl SharedPartition {
    /// A partition without records and errors.
    pub fn empty(partition: TopicPartition) -> SharedPartition {
        let (batches, acquired) = (Batches::new(), Vec::new());
        SharedPartition { partition, error: None, acknowledge_error: None, leader: None, batches, acquired }
    }
}

impl ShareResponse {
    /// A response with an error for the whole request.
    pub fn refused(error: ErrorCode) -> ShareResponse {
        ShareResponse { error: Some(error), ..ShareResponse::default() }
    }

    /// What it says of a partition. The partition is added if it is missing.
    pub fn of(&mut self, partition: TopicPartition) -> &mut SharedPartition {
        let at = self.partitions.partition_point(|it| it.partition < partition);
        if self.partitions.get(at).is_none_or(|it| it.partition != partition) {
            self.partitions.insert(at, SharedPartition::empty(partition));
        }
        &mut self.partitions[at]
    }

    /// The approximate size on the wire, in bytes.
    pub fn size(&self) -> usize {
        let records = self.partitions.iter().flat_map(|it| &it.batches).map(Batch::size);
        PER_PARTITION * self.partitions.len() + records.sum::<usize>()
    }
}

impl Exchange for ShareAcknowledge {
    type Request = ShareAcknowledgeRequest;
    type Response = ShareResponse;

    fn refused(_: &ShareAcknowledgeRequest, error: ErrorCode) -> ShareResponse {
        ShareResponse::refused(error)
    }
}

// The leader also asks for the right to read each topic. It knows those of the session.
needs! {
    ShareAcknowledge(request, rights)
    whole rights.group(Read, &request.group);
}
