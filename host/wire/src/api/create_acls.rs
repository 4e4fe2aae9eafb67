//! CreateAcls (API key 30, KIP-140).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    create_acls_request::{AclCreation, CreateAclsRequestData},
    create_acls_response::{AclCreationResult, CreateAclsResponseData},
};
use trial_model::{
    protocol::{ErrorCode, Request},
    protocol::{
        api::CreateAcls,
        security::{CreateAclsRequest, CreateAclsResponse},
    },
    security::Operation,
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::{error_of, result, string},
    frame::{FrameError, impl_messages},
    messages::general,
    permissions::cluster_denial,
    refusal::{InjectedError, inject},
    security::{check_codes, read_acl, write_acl},
};

impl_messages!(CreateAclsRequestData, CreateAclsResponseData);

impl Codec for CreateAcls {
    type Node = Self;
    type RequestData = CreateAclsRequestData;
    type ResponseData = CreateAclsResponseData;

    const KEY: i16 = 30;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=3);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(1..=3);
    const NEEDS_REQUEST: bool = true;

    fn read_request(
        data: CreateAclsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<CreateAclsRequest, Instead<CreateAclsResponseData>> {
        let mut acls = Vec::new();
        for it in &data.creations {
            let codes =
                check_codes([it.resource_type, it.resource_pattern_type, it.operation, it.permission_type])?;
            acls.push(read_acl(codes, [&it.resource_name, &it.principal, &it.host]));
        }
        // Kafka fails on the whole request if one of its ACLs has the value "any".
        let has_any = data.creations.iter().any(|it| {
            [it.resource_type, it.resource_pattern_type, it.operation, it.permission_type].contains(&1)
                || it.resource_pattern_type == 2
        });
        let error = if has_any { ErrorCode::UnknownServerError } else { ErrorCode::InvalidRequest };
        let refused = |_| match cluster_denial(call, Operation::Alter) {
            Some(denied) => write_result(Err(denied), None),
            None => write_result(Err(error), Some("An ACL must name single values.")),
        };
        let refusal = || CreateAclsResponseData {
            results: data.creations.iter().map(refused).collect(),
            ..Default::default()
        };
        Ok(CreateAclsRequest {
            acls: acls.into_iter().collect::<Option<_>>().ok_or_else(|| Instead::Answer(refusal()))?,
        })
    }

    fn write_response(response: &CreateAclsResponse, call: &Call, _: &ClusterBook) -> CreateAclsResponseData {
        let asked = match call.administrative.as_deref() {
            Some(Request::CreateAcls(it)) => &it.acls[..],
            _ => &[],
        };
        let mistake = |nth: usize, result| {
            asked.get(nth)?.mistake().filter(|_| result == Err(ErrorCode::InvalidRequest))
        };
        let results =
            response.results.iter().enumerate().map(|(nth, it)| write_result(*it, mistake(nth, *it)));
        CreateAclsResponseData { results: results.collect(), ..Default::default() }
    }

    fn write_request(request: &CreateAclsRequest, _: &mut Call, _: &ClusterBook) -> CreateAclsRequestData {
        let creations = request.acls.iter().map(|acl| {
            let (
                [resource_type, resource_pattern_type, operation, permission_type],
                [resource_name, principal, host],
            ) = write_acl(acl);
            AclCreation {
                resource_type,
                resource_name,
                resource_pattern_type,
                principal,
                host,
                operation,
                permission_type,
                ..Default::default()
            }
        });
        CreateAclsRequestData { creations: creations.collect(), ..Default::default() }
    }

    fn read_response(data: CreateAclsResponseData, _: &mut Call) -> Result<CreateAclsResponse, FrameError> {
        Ok(CreateAclsResponse { results: data.results.iter().map(|it| result(it.error_code, ())).collect() })
    }

    fn inject(data: &mut CreateAclsResponseData, error: &InjectedError) {
        inject!(error, data: results [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(CreateAclsRequest, CreateAclsResponse)> {
        let results = vec![Ok(()), Err(ErrorCode::NotController)];
        vec![(CreateAclsRequest { acls: crate::security::sample_acls() }, CreateAclsResponse { results })]
    }
}

fn write_result(result: Result<(), ErrorCode>, why: Option<&str>) -> AclCreationResult {
    let error_message = result.err().map(|error| string(why.unwrap_or(&general(error))));
    AclCreationResult { error_code: error_of(&result), error_message, ..Default::default() }
}
