//! AlterShareGroupOffsets, key 91: sets the start offsets of a share group without members.

use alloc::vec::Vec;

use super::{AlterShareGroupOffsets, Exchange};
use crate::{
    protocol::{
        ErrorCode, NamedPartition,
        rights::{NeedsRights, Rights, Verdict, insert_at},
    },
    security::Operation,
    units::{GroupId, Offset, TopicId},
};

/// Sets start offsets. The group forgets what it knows of the records behind them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterShareGroupOffsetsRequest {
    /// The group. It is created if it does not exist.
    pub group: GroupId,
    /// The partitions with their new starts. Without one, `share.auto.offset.reset` decides.
    pub partitions: Vec<(NamedPartition, Option<Offset>)>,
}

/// The response to a change of a share group's offsets. `T` is a partition or a topic.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ShareOffsetsChanged<T> {
    /// An error for the whole request.
    pub error: Option<ErrorCode>,
    /// What the request has named, each with the id of its topic and its error.
    pub parts: Vec<(T, Option<TopicId>, Option<ErrorCode>)>,
}

impl<T> ShareOffsetsChanged<T> {
    /// A response with an error for the whole request.
    pub fn refused(error: ErrorCode) -> Self {
        ShareOffsetsChanged { error: Some(error), parts: Vec::new() }
    }

    /// Takes the parts out of a request that `check` refuses. It returns what the response says of them.
    pub(super) fn take_refused<P>(
        parts: &mut Vec<P>,
        mut check: impl FnMut(&P) -> Option<(T, Option<TopicId>, Option<ErrorCode>)>,
    ) -> Verdict<Self> {
        let (mut refused, mut at) = (Vec::new(), 0);
        parts.retain(|it| {
            let answer = check(it).map(|part| (at, Self { error: None, parts: [part].into() }));
            at += 1;
            answer.map(|it| refused.push(it)).is_none()
        });
        Verdict::Allowed(refused)
    }

    /// Puts refused parts back.
    pub(super) fn insert(&mut self, at: usize, refused: Self) {
        if self.error.is_none() {
            insert_at(&mut self.parts, at, refused.parts);
        }
    }
}

impl Exchange for AlterShareGroupOffsets {
    type Request = AlterShareGroupOffsetsRequest;
    type Response = ShareOffsetsChanged<NamedPartition>;

    fn refused(_: &Self::Request, error: ErrorCode) -> Self::Response {
        ShareOffsetsChanged::refused(error)
    }

    fn refuse(response: &mut Self::Response, error: ErrorCode) {
        *response = ShareOffsetsChanged::refused(error);
    }
}

impl NeedsRights for AlterShareGroupOffsets {
    fn authorize(request: &mut Self::Request, rights: &mut Rights<'_>) -> Verdict<Self::Response> {
        if let Err(error) = rights.group(Operation::Read, &request.group) {
            return Verdict::Refused(Self::refused(request, error));
        }
        ShareOffsetsChanged::take_refused(&mut request.partitions, |(it, _)| {
            let error = rights.topic(Operation::Read, &it.topic).err()?;
            Some((it.clone(), rights.id_of(&it.topic), Some(error)))
        })
    }

    fn insert(response: &mut Self::Response, at: usize, refused: Self::Response) {
        response.insert(at, refused);
    }
}
