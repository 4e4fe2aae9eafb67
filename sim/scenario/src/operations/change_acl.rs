//! `add_acl` and `remove_acl`: change the rights of a user.

use trial_model::{
    protocol::{
        admin::AdminRequest,
        security::{CreateAclsRequest, DeleteAclsRequest},
    },
    security::AclFilter,
};

use super::{ClusterChange, Operation, Parts, kind};
use crate::security::Acl;

impl Operation for kind::AddAcl {
    type Fields = Acl;

    fn request(it: &Acl) -> AdminRequest {
        AdminRequest::CreateAcls(CreateAclsRequest { acls: it.in_model() })
    }

    fn parts(_: &mut Acl) -> Parts<'_> {
        Vec::new()
    }

    fn change(it: &Acl) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::Acl(it))
    }
}

impl Operation for kind::RemoveAcl {
    type Fields = Acl;

    fn request(it: &Acl) -> AdminRequest {
        AdminRequest::DeleteAcls(DeleteAclsRequest {
            filters: it.in_model().into_iter().map(AclFilter::exactly).collect(),
        })
    }

    fn parts(_: &mut Acl) -> Parts<'_> {
        Vec::new()
    }

    fn change(it: &Acl) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::Acl(it))
    }
}
