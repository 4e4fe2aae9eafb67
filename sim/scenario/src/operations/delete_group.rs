//! `delete_group`: deletes a consumer group with its committed offsets.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::protocol::{admin::AdminRequest, group_admin::DeleteGroupsRequest};

use super::{Operation, Part, Parts, kind};

/// Deletes a consumer group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteGroup {
    /// Name of the group (`group.id`). A group that has members is not deleted.
    pub group: String,
}

impl Operation for kind::DeleteGroup {
    type Fields = DeleteGroup;

    fn request(it: &DeleteGroup) -> AdminRequest {
        AdminRequest::DeleteGroups(DeleteGroupsRequest { groups: vec![it.group.as_str().into()] })
    }

    fn parts(it: &mut DeleteGroup) -> Parts<'_> {
        vec![("group", Part::Group(&mut it.group))]
    }
}
