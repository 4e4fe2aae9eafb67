//! ListGroups, key 16: lists the groups that a broker coordinates. KIP-518 and KIP-848 (filters by state and
//! type).

use alloc::{sync::Arc, vec::Vec};

use super::{Exchange, ListGroups, needs};
use crate::{protocol::ErrorCode, units::GroupId};

/// Asks for the groups that a broker coordinates.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ListGroupsRequest {
    /// Returns only groups in these states, in upper or lower case. Empty for all states.
    pub states: Vec<Arc<str>>,
    /// Returns only groups of these types (`classic`, `consumer`). Empty for all types.
    pub types: Vec<Arc<str>>,
}

/// One group of a list.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ListedGroup {
    /// The group.
    pub group: GroupId,
    /// The protocol type: `consumer` for consumer groups.
    pub protocol_type: Arc<str>,
    /// The state.
    pub state: &'static str,
    /// The type: `classic` or `consumer`.
    pub kind: &'static str,
}

/// The groups that a broker coordinates.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ListGroupsResponse {
    /// Set if some groups are not loaded yet.
    pub error: Option<ErrorCode>,
    /// The groups, in the order of their ids.
    pub groups: Vec<ListedGroup>,
}

impl Exchange for ListGroups {
    type Request = ListGroupsRequest;
    type Response = ListGroupsResponse;

    fn refused(_: &ListGroupsRequest, error: ErrorCode) -> ListGroupsResponse {
        ListGroupsResponse { error: Some(error), groups: Vec::new() }
    }
}

needs! {
    ListGroups(_request, _rights)
    conceal(response, sees) if !sees(Describe, &Resource::cluster()) {
        response.groups.retain(|it| sees(Describe, &Resource::group(&it.group)));
    };
}
