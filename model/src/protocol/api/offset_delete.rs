//! OffsetDelete, key 47: deletes committed offsets of a group.

use alloc::{format, string::String, vec::Vec};

use super::{Exchange, OffsetDelete};
use crate::{
    protocol::rights::{NeedsRights, Rights, Verdict, insert_at},
    security::Operation,
};
use crate::{
    protocol::{
        ErrorCode, NamedPartition,
        admin::{AdminCall, AnsweredBy, first_error},
    },
    units::GroupId,
};

/// Deletes committed offsets of a group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OffsetDeleteRequest {
    /// The group.
    pub group: GroupId,
    /// The partitions.
    pub partitions: Vec<NamedPartition>,
}

/// One result for each partition, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OffsetDeleteResponse {
    /// An error for the whole request.
    pub error: Option<ErrorCode>,
    /// The error for each offset that was not deleted.
    pub partitions: Vec<(NamedPartition, Option<ErrorCode>)>,
}

impl Exchange for OffsetDelete {
    type Request = OffsetDeleteRequest;
    type Response = OffsetDeleteResponse;

    fn refused(_: &OffsetDeleteRequest, error: ErrorCode) -> OffsetDeleteResponse {
        OffsetDeleteResponse { error: Some(error), partitions: Vec::new() }
    }

    fn refuse(response: &mut OffsetDeleteResponse, error: ErrorCode) {
        *response = OffsetDeleteResponse { error: Some(error), partitions: Vec::new() };
    }
}

impl NeedsRights for OffsetDelete {
    fn authorize(
        request: &mut OffsetDeleteRequest,
        rights: &mut Rights<'_>,
    ) -> Verdict<OffsetDeleteResponse> {
        if let Err(error) = rights.group(Operation::Delete, &request.group) {
            return Verdict::Refused(Self::refused(request, error));
        }
        let (mut refused, mut at) = (Vec::new(), 0);
        request.partitions.retain(|it| {
            let error = rights.topic(Operation::Read, &it.topic).err();
            let answer = || OffsetDeleteResponse { error: None, partitions: [(it.clone(), error)].into() };
            refused.extend(error.map(|_| (at, answer())));
            at += 1;
            error.is_none()
        });
        Verdict::Allowed(refused)
    }

    fn insert(response: &mut OffsetDeleteResponse, at: usize, refused: OffsetDeleteResponse) {
        if response.error.is_none() {
            insert_at(&mut response.partitions, at, refused.partitions);
        }
    }
}

impl AdminCall for OffsetDelete {
    fn in_words(request: &OffsetDeleteRequest) -> String {
        let group = &request.group;
        match request.partitions.as_slice() {
            [partition] => format!("delete the offset of group {group} in {partition}"),
            partitions => format!("delete the offsets of group {group} in {} partitions", partitions.len()),
        }
    }

    fn answered_by(request: &OffsetDeleteRequest) -> AnsweredBy {
        AnsweredBy::Coordinator(request.group.clone())
    }

    fn result(response: &OffsetDeleteResponse) -> Result<(), ErrorCode> {
        match response.error {
            Some(error) => Err(error),
            None => first_error(response.partitions.iter().map(|(_, error)| *error)),
        }
    }
}
