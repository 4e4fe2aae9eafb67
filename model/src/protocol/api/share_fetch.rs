//! ShareFetch, key 78: acquires records for a member of a share group, and acknowledges earlier ones.

use alloc::{boxed::Box, vec::Vec};
use core::time::Duration;

use super::{
    Exchange, ShareFetch, needs,
    share_acknowledge::{ShareAcknowledgeRequest, ShareResponse},
};
use crate::{protocol::ErrorCode, units::TopicPartition};

/// Asks for records of all partitions of a share session.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ShareFetchRequest {
    /// The session and the acknowledgements. The session gets the partitions that this names.
    pub session: ShareAcknowledgeRequest,
    /// The partitions that leave the session.
    pub forgotten: Vec<TopicPartition>,
    /// How much is fetched.
    pub limits: ShareLimits,
}

/// How much a ShareFetch asks for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct ShareLimits {
    /// How long it waits for `min_bytes`.
    pub max_wait: Duration,
    /// For how many bytes it waits.
    pub min_bytes: u32,
    /// How many bytes it returns, but at least one batch.
    pub max_bytes: u32,
    /// How many records it acquires. Without `is_exact`, it gets the rest of the last batch, too.
    pub max_records: u32,
    /// About how many records the leader keeps together for later deliveries.
    pub batch_size: u32,
    /// `share.acquire.mode=record_limit` (KIP-1206).
    pub is_exact: bool,
}

impl Exchange for ShareFetch {
    type Request = Box<ShareFetchRequest>;
    type Response = ShareResponse;

    fn refused(_: &Self::Request, error: ErrorCode) -> ShareResponse {
        ShareResponse::refused(error)
    }

    fn size_of_response(response: &ShareResponse) -> usize {
        response.size()
    }
}

// The leader also asks for the right to read each topic. It knows those of the session.
needs! {
    ShareFetch(request, rights)
    whole rights.group(Read, &request.session.group);
}
