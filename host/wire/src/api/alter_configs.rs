//! AlterConfigs (API key 33).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    alter_configs_request::{self as alter_request, AlterConfigsRequestData},
    alter_configs_response::{self as alter_response, AlterConfigsResponseData},
};
use trial_model::protocol::{
    api::AlterConfigs,
    configs::{AlterConfigsRequest, AlterConfigsResponse},
};

use super::{Caller, Codec, Divided, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    configs::{changing, check, message, read_resource_result, refused, write_resource},
    convert::*,
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
};

impl_messages!(AlterConfigsRequestData, AlterConfigsResponseData);

impl Codec for AlterConfigs {
    type Node = Self;
    type RequestData = AlterConfigsRequestData;
    type ResponseData = AlterConfigsResponseData;

    const KEY: i16 = 33;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=2);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=2);
    const NAMES: NamedParts = NamedParts::TOPICS;
    const NEEDS_REQUEST: bool = true;

    fn read_request(
        data: AlterConfigsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<AlterConfigsRequest, Instead<AlterConfigsResponseData>> {
        let setting = |config: &alter_request::AlterableConfig| {
            let value = config.value.as_ref().ok_or(crate::configs::NULL_VALUE)?;
            Ok((config.name.as_str().to_owned(), value.as_str().to_owned()))
        };
        let checked = check(data.resources.into_iter().map(|it| {
            let settings = it.configs.iter().map(setting).collect();
            (it.resource_type, it.resource_name, settings)
        }));
        call.echo = changing(checked.refused);
        Ok(AlterConfigsRequest { resources: checked.accepted, validate_only: data.validate_only })
    }

    fn write_response(
        response: &AlterConfigsResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> AlterConfigsResponseData {
        let reported = response.resources.iter().map(|(of, result)| {
            let (resource_type, resource_name) = write_resource(of);
            alter_response::AlterConfigsResourceResponse {
                error_code: error_of(result),
                error_message: message(of, result, call),
                resource_type,
                resource_name,
                ..Default::default()
            }
        });
        let refused = refused(call).iter().map(|it| {
            let (error_code, error_message) = it.error_of_change(call);
            alter_response::AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type: it.kind,
                resource_name: it.name.clone(),
                ..Default::default()
            }
        });
        AlterConfigsResponseData { responses: reported.chain(refused).collect(), ..Default::default() }
    }

    fn write_request(
        request: &AlterConfigsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> AlterConfigsRequestData {
        let config = |(key, value): &(String, String)| alter_request::AlterableConfig {
            name: string(key),
            value: Some(string(value)),
            ..Default::default()
        };
        let resources = request.resources.iter().map(|(of, settings)| {
            let (resource_type, resource_name) = write_resource(of);
            let configs = settings.iter().map(config).collect();
            alter_request::AlterConfigsResource {
                resource_type,
                resource_name,
                configs,
                ..Default::default()
            }
        });
        AlterConfigsRequestData {
            resources: resources.collect(),
            validate_only: request.validate_only,
            ..Default::default()
        }
    }

    fn read_response(
        data: AlterConfigsResponseData,
        _: &mut Call,
    ) -> Result<AlterConfigsResponse, FrameError> {
        let each = data.responses.iter();
        let resources = each.map(|reported| {
            read_resource_result(reported.resource_type, &reported.resource_name, reported.error_code)
        });
        Ok(AlterConfigsResponse { resources: resources.collect::<Result<_, FrameError>>()? })
    }

    fn divide(request: &AlterConfigsRequest, chosen: &RequestParts) -> Option<Divided<AlterConfigsRequest>> {
        divide(request, |request| &mut request.resources, |(owner, _)| chosen.has_settings_of(owner))
    }

    fn join(answer: &mut AlterConfigsResponse, refused: AlterConfigsResponse, _: &RequestParts) {
        replace(&mut answer.resources, refused.resources, |it| it.0.clone());
    }

    fn inject(data: &mut AlterConfigsResponseData, error: &InjectedError) {
        inject!(error, data: responses [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(AlterConfigsRequest, AlterConfigsResponse)> {
        use crate::tests::samples::*;

        let request = {
            let text = |text: &str| text.to_string();
            AlterConfigsRequest {
                resources: vec![
                    (
                        topic_orders(),
                        vec![(text("retention.ms"), text("7")), (text("cleanup.policy"), text("compact"))],
                    ),
                    (ConfigOwner::Broker(B1), Vec::new()),
                ],
                validate_only: true,
            }
        };
        let response = AlterConfigsResponse {
            resources: vec![
                (topic_orders(), Ok(())),
                (ConfigOwner::AllBrokers, Err(ErrorCode::InvalidRequest)),
            ],
        };
        vec![(request, response)]
    }
}
