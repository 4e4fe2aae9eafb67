//! DescribeAcls (API key 29, KIP-140).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    describe_acls_request::DescribeAclsRequestData,
    describe_acls_response::{AclDescription, DescribeAclsResource, DescribeAclsResponseData},
};
use trial_model::{
    protocol::{
        api::DescribeAcls,
        security::{DescribeAclsRequest, DescribeAclsResponse},
    },
    security::Operation,
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::{by_topic, error_of, result, string},
    frame::{FrameError, impl_messages},
    messages::general,
    permissions::cluster_denial,
    refusal::{InjectedError, inject},
    security::{check_codes, read_acl, read_filter, write_acl, write_filter},
};

impl_messages!(DescribeAclsRequestData, DescribeAclsResponseData);

impl Codec for DescribeAcls {
    type Node = Self;
    type RequestData = DescribeAclsRequestData;
    type ResponseData = DescribeAclsResponseData;

    const KEY: i16 = 29;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=3);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(1..=3);

    fn read_request(
        data: DescribeAclsRequestData,
        call: &mut Call,
        Caller { book, .. }: Caller<'_>,
    ) -> Result<DescribeAclsRequest, Instead<DescribeAclsResponseData>> {
        let codes =
            [data.resource_type_filter, data.pattern_type_filter, data.operation, data.permission_type];
        let texts = [&data.resource_name_filter, &data.principal_filter, &data.host_filter];
        let Some(filter) = read_filter(check_codes(codes)?, texts) else {
            let acls = cluster_denial(call, Operation::Describe).map_or(Ok(Vec::new()), Err);
            return Err(Instead::Answer(Self::write_response(&DescribeAclsResponse { acls }, call, book)));
        };
        Ok(DescribeAclsRequest { filter })
    }

    fn write_response(
        response: &DescribeAclsResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> DescribeAclsResponseData {
        let each = response.acls.iter().flatten().map(|acl| {
            let ([kind, pattern, operation, permission_type], [name, principal, host]) = write_acl(acl);
            (
                (kind, name, pattern),
                AclDescription { principal, host, operation, permission_type, ..Default::default() },
            )
        });
        let resources =
            by_topic(each).into_iter().map(|((resource_type, resource_name, pattern_type), acls)| {
                DescribeAclsResource {
                    resource_type,
                    resource_name,
                    pattern_type,
                    acls,
                    ..Default::default()
                }
            });
        DescribeAclsResponseData {
            error_code: error_of(&response.acls),
            error_message: response.acls.as_ref().err().copied().map(|error| string(&general(error))),
            resources: resources.collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &DescribeAclsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> DescribeAclsRequestData {
        let (
            [resource_type_filter, pattern_type_filter, operation, permission_type],
            [resource_name_filter, principal_filter, host_filter],
        ) = write_filter(&request.filter);
        DescribeAclsRequestData {
            resource_type_filter,
            resource_name_filter,
            pattern_type_filter,
            principal_filter,
            host_filter,
            operation,
            permission_type,
            ..Default::default()
        }
    }

    fn read_response(
        data: DescribeAclsResponseData,
        _: &mut Call,
    ) -> Result<DescribeAclsResponse, FrameError> {
        let each = data.resources.iter().flat_map(|of| {
            of.acls.iter().map(move |it| {
                read_acl(
                    [of.resource_type, of.pattern_type, it.operation, it.permission_type],
                    [&of.resource_name, &it.principal, &it.host],
                )
            })
        });
        Ok(DescribeAclsResponse {
            acls: result(data.error_code, each.collect::<Option<_>>().ok_or(FrameError::Malformed)?),
        })
    }

    fn inject(data: &mut DescribeAclsResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(DescribeAclsRequest, DescribeAclsResponse)> {
        use trial_model::security::AclFilter;

        let acls = crate::security::sample_acls();
        let asking = |filter| DescribeAclsRequest { filter };
        vec![
            (asking(AclFilter::exactly(acls[1].clone())), DescribeAclsResponse { acls: Ok(acls) }),
            (asking(AclFilter::default()), DescribeAclsResponse { acls: Ok(Vec::new()) }),
        ]
    }
}
