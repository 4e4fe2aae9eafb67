//! ListConfigResources (API key 74, KIP-714, KIP-1142): what has settings.

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    list_config_resources_request::ListConfigResourcesRequestData,
    list_config_resources_response::{ConfigResource, ListConfigResourcesResponseData},
};
use trial_model::{
    protocol::{
        ErrorCode,
        api::{ListConfigResources, list_config_resources::*},
    },
    security::Operation,
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    configs::{self, BROKER, GROUP, TOPIC},
    convert::*,
    frame::{FrameError, impl_messages},
    permissions::cluster_denial,
    refusal::{InjectedError, inject},
};

impl_messages!(ListConfigResourcesRequestData, ListConfigResourcesResponseData);

/// Kafka's `ConfigResource.Type`.
const LOGGERS: i8 = 8;
const CLIENT_METRICS: i8 = 16;
/// Version 0 lists only subscriptions to clients' metrics.
const ALL_TYPES: i16 = 1;

impl Codec for ListConfigResources {
    type Node = Self;
    type RequestData = ListConfigResourcesRequestData;
    type ResponseData = ListConfigResourcesResponseData;

    const KEY: i16 = 74;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=1);

    /// A request without types means all types. An unknown type is refused with `UnsupportedVersion`.
    fn read_request(
        data: ListConfigResourcesRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<ListConfigResourcesRequest, Instead<ListConfigResourcesResponseData>> {
        let known: &[i8] = match call.version {
            ALL_TYPES.. => &[TOPIC, BROKER, LOGGERS, CLIENT_METRICS, GROUP],
            _ => &[CLIENT_METRICS],
        };
        if data.resource_types.iter().any(|kind| !known.contains(kind)) {
            let error_code = cluster_denial(call, Operation::DescribeConfigs)
                .unwrap_or(ErrorCode::UnsupportedVersion)
                .code();
            return Err(Instead::Answer(ListConfigResourcesResponseData {
                error_code,
                ..Default::default()
            }));
        }
        let kinds = if data.resource_types.is_empty() { known.to_vec() } else { data.resource_types };
        call.echo = Echo::ResourceTypes(kinds);
        Ok(ListConfigResourcesRequest)
    }

    /// Each broker also has loggers. Clients' metrics are never listed, since there are no subscriptions.
    fn write_response(
        response: &ListConfigResourcesResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> ListConfigResourcesResponseData {
        let is_wanted = |kind: &i8| matches!(&call.echo, Echo::ResourceTypes(kinds) if kinds.contains(kind));
        let named = || response.resources.iter().flatten().map(configs::write_resource);
        let resources =
            [GROUP, LOGGERS, BROKER, TOPIC].into_iter().filter(is_wanted).flat_map(|resource_type| {
                let of_kind = named()
                    .filter(move |it| it.0 == if resource_type == LOGGERS { BROKER } else { resource_type });
                of_kind.map(move |(_, resource_name)| ConfigResource {
                    resource_name,
                    resource_type,
                    ..Default::default()
                })
            });
        let error_code = error_of(&response.resources);
        ListConfigResourcesResponseData {
            error_code,
            config_resources: resources.collect(),
            ..Default::default()
        }
    }

    fn read_response(
        data: ListConfigResourcesResponseData,
        _: &mut Call,
    ) -> Result<ListConfigResourcesResponse, FrameError> {
        let owners = data
            .config_resources
            .iter()
            .filter_map(|it| configs::resource(it.resource_type, &it.resource_name).ok());
        Ok(ListConfigResourcesResponse { resources: result(data.error_code, owners.collect()) })
    }

    fn carrying(_: &ListConfigResourcesRequest) -> RangeInclusive<i16> {
        super::since(ALL_TYPES)
    }

    fn inject(data: &mut ListConfigResourcesResponseData, error: &InjectedError) {
        inject!(error, data: error_code);
    }

    #[cfg(test)]
    fn samples() -> Vec<(ListConfigResourcesRequest, ListConfigResourcesResponse)> {
        use trial_model::protocol::configs::ConfigOwner;

        use crate::tests::samples::*;
        let resources = Ok(vec![
            ConfigOwner::Group("billing".into()),
            ConfigOwner::Broker(B1),
            ConfigOwner::Topic("orders".into()),
        ]);
        vec![(ListConfigResourcesRequest, ListConfigResourcesResponse { resources })]
    }
}
