//! DescribeAcls 29: the ACLs by which a server decides. KIP-140.

use alloc::vec::Vec;

use super::{DescribeAcls, Exchange, needs};
use crate::{
    protocol::ErrorCode,
    security::{Acl, AclFilter},
};

/// Asks for ACLs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeAclsRequest {
    /// Which ones.
    pub filter: AclFilter,
}

/// The response to [`DescribeAclsRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeAclsResponse {
    /// The ACLs, in order. `SecurityDisabled` if the server has no authorizer.
    pub acls: Result<Vec<Acl>, ErrorCode>,
}

impl Exchange for DescribeAcls {
    type Request = DescribeAclsRequest;
    type Response = DescribeAclsResponse;

    fn refused(_: &DescribeAclsRequest, error: ErrorCode) -> DescribeAclsResponse {
        DescribeAclsResponse { acls: Err(error) }
    }
}

needs! { DescribeAcls: Describe on the cluster }
