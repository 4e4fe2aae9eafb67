//! IncrementalAlterConfigs (API key 44, KIP-339).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    incremental_alter_configs_request::{self as incremental_request, IncrementalAlterConfigsRequestData},
    incremental_alter_configs_response::{self as incremental_response, IncrementalAlterConfigsResponseData},
};
use trial_model::protocol::{
    api::IncrementalAlterConfigs,
    configs::{AlterConfigsResponse, ConfigChange, IncrementalAlterConfigsRequest},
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

impl_messages!(IncrementalAlterConfigsRequestData, IncrementalAlterConfigsResponseData);

/// Kafka's `AlterConfigOp.OpType`.
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

impl Codec for IncrementalAlterConfigs {
    type Node = Self;
    type RequestData = IncrementalAlterConfigsRequestData;
    type ResponseData = IncrementalAlterConfigsResponseData;

    const KEY: i16 = 44;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=1);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=1);
    const NAMES: NamedParts = NamedParts::TOPICS;
    const NEEDS_REQUEST: bool = true;

    fn read_request(
        data: IncrementalAlterConfigsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<IncrementalAlterConfigsRequest, Instead<IncrementalAlterConfigsResponseData>> {
        let operation = |config: &incremental_request::AlterableConfig| {
            let value = config.value.as_ref().map(|value| value.as_str().to_owned());
            let operation = match (config.config_operation, value) {
                (DELETE, _) => ConfigChange::Delete,
                (SET | APPEND | SUBTRACT, None) => return Err(crate::configs::NULL_VALUE),
                (SET, Some(value)) => ConfigChange::Set(value),
                (APPEND, Some(value)) => ConfigChange::Append(value),
                (SUBTRACT, Some(value)) => ConfigChange::Subtract(value),
                _ => return Err("no such operation"),
            };
            Ok((config.name.as_str().to_owned(), operation))
        };
        let checked = check(data.resources.into_iter().map(|it| {
            let operations = it.configs.iter().map(operation).collect();
            (it.resource_type, it.resource_name, operations)
        }));
        call.echo = changing(checked.refused);
        Ok(IncrementalAlterConfigsRequest { resources: checked.accepted, validate_only: data.validate_only })
    }

    fn write_response(
        response: &AlterConfigsResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> IncrementalAlterConfigsResponseData {
        let reported = response.resources.iter().map(|(of, result)| {
            let (resource_type, resource_name) = write_resource(of);
            incremental_response::AlterConfigsResourceResponse {
                error_code: error_of(result),
                error_message: message(of, result, call),
                resource_type,
                resource_name,
                ..Default::default()
            }
        });
        let refused = refused(call).iter().map(|it| {
            let (error_code, error_message) = it.error_of_change(call);
            incremental_response::AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type: it.kind,
                resource_name: it.name.clone(),
                ..Default::default()
            }
        });
        IncrementalAlterConfigsResponseData {
            responses: reported.chain(refused).collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &IncrementalAlterConfigsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> IncrementalAlterConfigsRequestData {
        let config = |(key, operation): &(String, ConfigChange)| {
            let (config_operation, value) = match operation {
                ConfigChange::Set(value) => (SET, Some(string(value))),
                ConfigChange::Delete => (DELETE, None),
                ConfigChange::Append(value) => (APPEND, Some(string(value))),
                ConfigChange::Subtract(value) => (SUBTRACT, Some(string(value))),
            };
            incremental_request::AlterableConfig {
                name: string(key),
                config_operation,
                value,
                ..Default::default()
            }
        };
        let resources = request.resources.iter().map(|(of, operations)| {
            let (resource_type, resource_name) = write_resource(of);
            let configs = operations.iter().map(config).collect();
            incremental_request::AlterConfigsResource {
                resource_type,
                resource_name,
                configs,
                ..Default::default()
            }
        });
        IncrementalAlterConfigsRequestData {
            resources: resources.collect(),
            validate_only: request.validate_only,
            ..Default::default()
        }
    }

    fn read_response(
        data: IncrementalAlterConfigsResponseData,
        _: &mut Call,
    ) -> Result<AlterConfigsResponse, FrameError> {
        let each = data.responses.iter();
        let resources = each.map(|reported| {
            read_resource_result(reported.resource_type, &reported.resource_name, reported.error_code)
        });
        Ok(AlterConfigsResponse { resources: resources.collect::<Result<_, FrameError>>()? })
    }

    fn divide(
        request: &IncrementalAlterConfigsRequest,
        chosen: &RequestParts,
    ) -> Option<Divided<IncrementalAlterConfigsRequest>> {
        divide(request, |request| &mut request.resources, |(owner, _)| chosen.has_settings_of(owner))
    }

    fn join(answer: &mut AlterConfigsResponse, refused: AlterConfigsResponse, _: &RequestParts) {
        replace(&mut answer.resources, refused.resources, |it| it.0.clone());
    }

    fn inject(data: &mut IncrementalAlterConfigsResponseData, error: &InjectedError) {
        inject!(error, data: responses [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(IncrementalAlterConfigsRequest, AlterConfigsResponse)> {
        use crate::tests::samples::*;

        let request = {
            let text = |text: &str| text.to_string();
            IncrementalAlterConfigsRequest {
                resources: vec![(
                    topic_orders(),
                    vec![
                        (text("retention.ms"), ConfigChange::Set(text("7"))),
                        (text("segment.ms"), ConfigChange::Delete),
                        (text("cleanup.policy"), ConfigChange::Append(text("compact"))),
                        (text("cleanup.policy"), ConfigChange::Subtract(text("delete"))),
                    ],
                )],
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
