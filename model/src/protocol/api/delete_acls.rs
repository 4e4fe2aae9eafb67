//! DeleteAcls 31: removes ACLs. KIP-140.

use alloc::{format, string::String, vec::Vec};

use super::{DeleteAcls, Exchange, Party, Route, needs};
use crate::{
    protocol::{
        ErrorCode,
        admin::{AdminCall, first_error},
    },
    security::{Acl, AclFilter},
};

/// Removes ACLs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeleteAclsRequest {
    /// Which ones.
    pub filters: Vec<AclFilter>,
}

/// The response to [`DeleteAclsRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeleteAclsResponse {
    /// What each filter has found, in the order of the request.
    pub results: Vec<Result<Vec<Acl>, ErrorCode>>,
}

impl Exchange for DeleteAcls {
    type Request = DeleteAclsRequest;
    type Response = DeleteAclsResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(request: &DeleteAclsRequest, error: ErrorCode) -> DeleteAclsResponse {
        DeleteAclsResponse { results: request.filters.iter().map(|_| Err(error)).collect() }
    }

    fn refuse(response: &mut DeleteAclsResponse, error: ErrorCode) {
        response.results.iter_mut().for_each(|result| *result = Err(error));
    }

    fn has(response: &DeleteAclsResponse, error: ErrorCode) -> bool {
        response.results.contains(&Err(error))
    }
}

needs! { DeleteAcls: Alter on the cluster }

impl AdminCall for DeleteAcls {
    fn in_words(request: &DeleteAclsRequest) -> String {
        let word = |filter: &AclFilter| {
            filter.only().map_or("all that a filter finds".into(), |acl| format!("{acl}"))
        };
        format!("remove the ACL: {}", request.filters.iter().map(word).collect::<Vec<_>>().join("; "))
    }

    fn result(response: &DeleteAclsResponse) -> Result<(), ErrorCode> {
        first_error(response.results.iter().map(|result| result.as_ref().err().copied()))
    }
}
