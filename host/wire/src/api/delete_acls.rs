//! DeleteAcls (API key 31, KIP-140).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    delete_acls_request::{DeleteAclsFilter, DeleteAclsRequestData},
    delete_acls_response::{DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsResponseData},
};
use trial_model::{
    protocol::ErrorCode,
    protocol::{
        api::DeleteAcls,
        security::{DeleteAclsRequest, DeleteAclsResponse},
    },
    security::Acl,
    security::Operation,
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::{error_of, result, string},
    frame::{FrameError, impl_messages},
    messages::general,
    permissions::cluster_denial,
    refusal::{InjectedError, inject},
    security::{check_codes, read_acl, read_filter, write_acl, write_filter},
};

impl_messages!(DeleteAclsRequestData, DeleteAclsResponseData);

impl Codec for DeleteAcls {
    type Node = Self;
    type RequestData = DeleteAclsRequestData;
    type ResponseData = DeleteAclsResponseData;

    const KEY: i16 = 31;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=3);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(1..=3);

    fn read_request(
        data: DeleteAclsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<DeleteAclsRequest, Instead<DeleteAclsResponseData>> {
        let mut filters = Vec::new();
        for it in &data.filters {
            let codes = check_codes([
                it.resource_type_filter,
                it.pattern_type_filter,
                it.operation,
                it.permission_type,
            ])?;
            filters
                .push(read_filter(codes, [&it.resource_name_filter, &it.principal_filter, &it.host_filter]));
        }
        call.echo = Echo::InvalidFilters((0..filters.len()).filter(|at| filters[*at].is_none()).collect());
        Ok(DeleteAclsRequest { filters: filters.into_iter().flatten().collect() })
    }

    fn write_response(response: &DeleteAclsResponse, call: &Call, _: &ClusterBook) -> DeleteAclsResponseData {
        let mut filter_results: Vec<_> = response.results.iter().map(write_result).collect();
        if let Echo::InvalidFilters(places) = &call.echo {
            let error = cluster_denial(call, Operation::Alter).unwrap_or(ErrorCode::InvalidRequest);
            for at in places {
                filter_results.insert(filter_results.len().min(*at), write_result(&Err(error)));
            }
        }
        DeleteAclsResponseData { filter_results, ..Default::default() }
    }

    fn write_request(request: &DeleteAclsRequest, _: &mut Call, _: &ClusterBook) -> DeleteAclsRequestData {
        let filters = request.filters.iter().map(|filter| {
            let (
                [resource_type_filter, pattern_type_filter, operation, permission_type],
                [resource_name_filter, principal_filter, host_filter],
            ) = write_filter(filter);
            DeleteAclsFilter {
                resource_type_filter,
                resource_name_filter,
                pattern_type_filter,
                principal_filter,
                host_filter,
                operation,
                permission_type,
                ..Default::default()
            }
        });
        DeleteAclsRequestData { filters: filters.collect(), ..Default::default() }
    }

    fn read_response(data: DeleteAclsResponseData, _: &mut Call) -> Result<DeleteAclsResponse, FrameError> {
        let acl = |it: &DeleteAclsMatchingAcl| {
            read_acl(
                [it.resource_type, it.pattern_type, it.operation, it.permission_type],
                [&it.resource_name, &it.principal, &it.host],
            )
        };
        let results = data
            .filter_results
            .iter()
            .map(|it| Some(result(it.error_code, it.matching_acls.iter().map(acl).collect::<Option<_>>()?)));
        Ok(DeleteAclsResponse { results: results.collect::<Option<_>>().ok_or(FrameError::Malformed)? })
    }

    fn inject(data: &mut DeleteAclsResponseData, error: &InjectedError) {
        inject!(error, data: filter_results [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(DeleteAclsRequest, DeleteAclsResponse)> {
        use trial_model::security::{AclFilter, PatternFilter};

        let acls = crate::security::sample_acls();
        let matching = AclFilter { pattern: PatternFilter::Match, ..AclFilter::default() };
        let filters = vec![AclFilter::exactly(acls[0].clone()), matching];
        vec![(
            DeleteAclsRequest { filters },
            DeleteAclsResponse { results: vec![Err(ErrorCode::NotController), Ok(acls)] },
        )]
    }
}

fn write_result(found: &Result<Vec<Acl>, ErrorCode>) -> DeleteAclsFilterResult {
    let acls = found.iter().flatten().map(|acl| {
        let ([resource_type, pattern_type, operation, permission_type], [resource_name, principal, host]) =
            write_acl(acl);
        DeleteAclsMatchingAcl {
            resource_type,
            resource_name,
            pattern_type,
            principal,
            host,
            operation,
            permission_type,
            ..Default::default()
        }
    });
    let error_message = found.as_ref().err().copied().map(|error| string(&general(error)));
    DeleteAclsFilterResult {
        error_code: error_of(found),
        error_message,
        matching_acls: acls.collect(),
        ..Default::default()
    }
}
