//! DeleteGroups, key 42: deletes groups.

use alloc::{format, string::String, vec::Vec};

use super::{DeleteGroups, Exchange, needs};
use crate::{
    protocol::{
        ErrorCode,
        admin::{AdminCall, AnsweredBy, first_error},
    },
    units::GroupId,
};

/// Deletes groups.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeleteGroupsRequest {
    /// The groups.
    pub groups: Vec<GroupId>,
}

/// One result for each group, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeleteGroupsResponse {
    /// The error for each group that was not deleted.
    pub groups: Vec<(GroupId, Option<ErrorCode>)>,
}

impl Exchange for DeleteGroups {
    type Request = DeleteGroupsRequest;
    type Response = DeleteGroupsResponse;

    fn refused(request: &DeleteGroupsRequest, error: ErrorCode) -> DeleteGroupsResponse {
        let groups = request.groups.iter().map(|group| (group.clone(), Some(error)));
        DeleteGroupsResponse { groups: groups.collect() }
    }

    /// Groups that were refused before keep their own error.
    fn refuse(response: &mut DeleteGroupsResponse, error: ErrorCode) {
        response.groups.iter_mut().for_each(|(_, why)| *why = why.or(Some(error)));
    }
}

needs! {
    DeleteGroups(request, rights)
    each it in groups => groups: rights.group(Delete, it);
}

impl AdminCall for DeleteGroups {
    fn in_words(request: &DeleteGroupsRequest) -> String {
        match request.groups.as_slice() {
            [group] => format!("delete group {group}"),
            groups => format!("delete {} groups", groups.len()),
        }
    }

    /// A request names groups of one coordinator.
    fn answered_by(request: &DeleteGroupsRequest) -> AnsweredBy {
        request.groups.first().cloned().map_or(AnsweredBy::AnyBroker, AnsweredBy::Coordinator)
    }

    fn result(response: &DeleteGroupsResponse) -> Result<(), ErrorCode> {
        first_error(response.groups.iter().map(|(_, error)| *error))
    }
}
