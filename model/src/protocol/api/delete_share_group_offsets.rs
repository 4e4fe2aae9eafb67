//! DeleteShareGroupOffsets, key 92: deletes what a share group without members knows of topics.

use alloc::vec::Vec;

use super::{DeleteShareGroupOffsets, Exchange, alter_share_group_offsets::ShareOffsetsChanged};
use crate::{
    protocol::{
        ErrorCode, TopicName,
        rights::{NeedsRights, Rights, Verdict},
    },
    security::Operation,
    units::GroupId,
};

/// Deletes the state of topics in a share group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeleteShareGroupOffsetsRequest {
    /// The group.
    pub group: GroupId,
    /// The topics.
    pub topics: Vec<TopicName>,
}

impl Exchange for DeleteShareGroupOffsets {
    type Request = DeleteShareGroupOffsetsRequest;
    type Response = ShareOffsetsChanged<TopicName>;

    fn refused(_: &Self::Request, error: ErrorCode) -> Self::Response {
        ShareOffsetsChanged::refused(error)
    }

    fn refuse(response: &mut Self::Response, error: ErrorCode) {
        *response = ShareOffsetsChanged::refused(error);
    }
}

impl NeedsRights for DeleteShareGroupOffsets {
    fn authorize(request: &mut Self::Request, rights: &mut Rights<'_>) -> Verdict<Self::Response> {
        if let Err(error) = rights.group(Operation::Delete, &request.group) {
            return Verdict::Refused(Self::refused(request, error));
        }
        ShareOffsetsChanged::take_refused(&mut request.topics, |it| {
            Some((it.clone(), None, Some(rights.topic(Operation::Read, it).err()?)))
        })
    }

    fn insert(response: &mut Self::Response, at: usize, refused: Self::Response) {
        response.insert(at, refused);
    }
}
