//! CreateAcls 30: adds ACLs. KIP-140.

use alloc::{format, string::String, vec::Vec};

use super::{CreateAcls, Exchange, Party, Route, needs};
use crate::{
    protocol::{
        ErrorCode,
        admin::{AdminCall, first_error},
    },
    security::Acl,
};

/// Adds ACLs. One that exists already counts as added.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CreateAclsRequest {
    /// The ACLs.
    pub acls: Vec<Acl>,
}

/// The response to [`CreateAclsRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CreateAclsResponse {
    /// One result for each ACL, in the order of the request.
    pub results: Vec<Result<(), ErrorCode>>,
}

impl Exchange for CreateAcls {
    type Request = CreateAclsRequest;
    type Response = CreateAclsResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(request: &CreateAclsRequest, error: ErrorCode) -> CreateAclsResponse {
        CreateAclsResponse { results: request.acls.iter().map(|_| Err(error)).collect() }
    }

    fn refuse(response: &mut CreateAclsResponse, error: ErrorCode) {
        response.results.iter_mut().for_each(|result| *result = Err(error));
    }

    fn has(response: &CreateAclsResponse, error: ErrorCode) -> bool {
        response.results.contains(&Err(error))
    }
}

needs! { CreateAcls: Alter on the cluster }

impl AdminCall for CreateAcls {
    fn in_words(request: &CreateAclsRequest) -> String {
        let each: Vec<String> = request.acls.iter().map(|acl| format!("{acl}")).collect();
        format!("add the ACL: {}", each.join("; "))
    }

    fn result(response: &CreateAclsResponse) -> Result<(), ErrorCode> {
        first_error(response.results.iter().map(|result| result.as_ref().err().copied()))
    }
}
