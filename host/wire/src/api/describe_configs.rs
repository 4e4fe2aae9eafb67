//! DescribeConfigs (API key 32).

use std::ops::RangeInclusive;

use kacrab_protocol::{
    KafkaString,
    generated::{
        describe_configs_request::{DescribeConfigsRequestData, DescribeConfigsResource},
        describe_configs_response::{
            DescribeConfigsResourceResult, DescribeConfigsResponseData, DescribeConfigsResult,
            DescribeConfigsSynonym,
        },
    },
};
use trial_model::{
    config::BrokerConfig,
    protocol::{
        ErrorCode,
        api::DescribeConfigs,
        configs::{
            ConfigEntry, ConfigOrigin, ConfigOwner, ConfigSynonym, DescribeConfigsRequest,
            DescribeConfigsResponse,
        },
    },
    security::Operation,
};

use super::{Caller, Codec, Divided, Instead};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    configs::{
        check, constant, kind_number, known, message, refused, resource, served, source, source_number,
        write_resource,
    },
    convert::*,
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, NamedParts, RequestParts, divide, inject, replace},
};

impl_messages!(DescribeConfigsRequestData, DescribeConfigsResponseData);

/// Broker keys without a default. Their value follows from other keys, such as `log.retention.hours`.
const WITHOUT_DEFAULT: [&str; 5] = [
    "log.retention.ms",
    "log.retention.minutes",
    "log.roll.ms",
    "log.roll.jitter.ms",
    "log.flush.interval.ms",
];

impl Codec for DescribeConfigs {
    type Node = Self;
    type RequestData = DescribeConfigsRequestData;
    type ResponseData = DescribeConfigsResponseData;

    const KEY: i16 = 32;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=4);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(1..=4);
    const NAMES: NamedParts = NamedParts::TOPICS;
    const NEEDS_REQUEST: bool = true;

    fn read_request(
        data: DescribeConfigsRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<DescribeConfigsRequest, Instead<DescribeConfigsResponseData>> {
        let (synonyms, documentation) = (data.include_synonyms, data.include_documentation);
        let (constant, of_nodes): (Vec<_>, Vec<_>) =
            data.resources.into_iter().partition(constant::is_constant);
        let keys = |keys: Vec<KafkaString>| keys.iter().map(|key| key.as_str().to_owned()).collect();
        let checked = check(of_nodes.into_iter().map(|it| {
            // As in Kafka, no key means all keys.
            let chosen = it.configuration_keys.filter(|keys| !keys.is_empty());
            (it.resource_type, it.resource_name, Ok(chosen.map(keys)))
        }));
        let constant = constant.iter().map(constant::describe).collect();
        call.echo = Echo::Configs { synonyms, documentation, refused: checked.refused, constant };
        Ok(DescribeConfigsRequest { resources: checked.accepted })
    }

    fn write_response(
        response: &DescribeConfigsResponse,
        call: &Call,
        book: &ClusterBook,
    ) -> DescribeConfigsResponseData {
        let (with_synonyms, documentation) = match &call.echo {
            Echo::Configs { synonyms, documentation, .. } => (*synonyms, *documentation),
            _ => (false, false),
        };
        let synonym = |said: &ConfigSynonym| DescribeConfigsSynonym {
            name: KafkaString::from_static(said.key),
            value: Some(string(&said.value)),
            source: source_number(said.by),
            ..Default::default()
        };
        let setting = |owner: &ConfigOwner, setting: &ConfigEntry| {
            let first = setting.said.first();
            // As in Kafka, a broker has no value for a key that is not set and has no default.
            let is_set = |said: &&ConfigSynonym| {
                matches!(owner, ConfigOwner::Topic(_) | ConfigOwner::Group(_)) || is_synonym(owner, said)
            };
            let synonyms = setting.said.iter().filter(|said| with_synonyms && is_synonym(owner, said));
            DescribeConfigsResourceResult {
                name: KafkaString::from_static(setting.key),
                value: first.filter(is_set).map(|said| match (setting.key, said.value.as_str()) {
                    // The broker's log.flush.interval.ms is not set: the log is never flushed for its age.
                    ("flush.ms", "-1") => string(&i64::MAX.to_string()),
                    (_, value) => string(value),
                }),
                read_only: setting.read_only,
                config_source: first.map_or(0, |said| source_number(said.by)),
                synonyms: synonyms.map(synonym).collect(),
                config_type: kind_number(setting.kind),
                documentation: documentation.then(|| KafkaString::from_static(setting.about)),
                ..Default::default()
            }
        };
        let reported = response.resources.iter().map(|(resource, result)| {
            let (resource_type, resource_name) = write_resource(resource);
            let entries = result.iter().flat_map(|entries| served::complete(resource, entries, call, book));
            DescribeConfigsResult {
                error_code: error_of(result),
                error_message: message(resource, result, call),
                resource_type,
                resource_name,
                configs: entries.map(|it| setting(resource, &it)).collect(),
                ..Default::default()
            }
        });
        let refused = refused(call).iter().map(|it| DescribeConfigsResult {
            error_code: ErrorCode::InvalidRequest.code(),
            error_message: Some(string(&it.why)),
            resource_type: it.kind,
            resource_name: it.name.clone(),
            ..Default::default()
        });
        let constant = match &call.echo {
            Echo::Configs { constant, .. } => constant.as_slice(),
            _ => &[],
        };
        let mut results: Vec<_> = reported.chain(constant.iter().cloned()).chain(refused).collect();
        for it in &mut results[response.resources.len()..] {
            if let Some(denial) =
                crate::configs::denial(it.resource_type, &it.resource_name, Operation::DescribeConfigs, call)
            {
                ((it.error_code, it.error_message), it.configs) = (denial, Vec::new());
            }
        }
        DescribeConfigsResponseData { results, ..Default::default() }
    }

    fn write_request(
        request: &DescribeConfigsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> DescribeConfigsRequestData {
        let resources = request.resources.iter().map(|(resource, keys)| {
            let (resource_type, resource_name) = write_resource(resource);
            let keys = keys.as_ref().map(|keys| keys.iter().map(|key| string(key)).collect());
            DescribeConfigsResource {
                resource_type,
                resource_name,
                configuration_keys: keys,
                ..Default::default()
            }
        });
        DescribeConfigsRequestData {
            resources: resources.collect(),
            include_synonyms: true,
            ..Default::default()
        }
    }

    fn read_response(
        data: DescribeConfigsResponseData,
        _: &mut Call,
    ) -> Result<DescribeConfigsResponse, FrameError> {
        // Apache Kafka has more keys than the model, and one of its own for small segments.
        let known = |name: &KafkaString| match name.as_str() {
            "internal.segment.bytes" => known(&string("segment.bytes")),
            _ => known(name),
        };
        let said = |reported: &DescribeConfigsSynonym| {
            let value = reported.value.as_ref().map_or("", KafkaString::as_str).to_owned();
            Ok(ConfigSynonym { key: known(&reported.name)?.0, value, by: source(reported.source)? })
        };
        let setting = |reported: &DescribeConfigsResourceResult| {
            let (name, key) = known(&reported.name)?;
            let mut said: Vec<ConfigSynonym> = reported
                .synonyms
                .iter()
                .filter(|it| known(&it.name).is_ok())
                .map(said)
                .collect::<Result<_, FrameError>>()?;
            if let (true, Some(value)) = (said.is_empty(), &reported.value) {
                let value = value.as_str().to_owned();
                said.push(ConfigSynonym { key: name, value, by: source(reported.config_source)? });
            }
            Ok(ConfigEntry {
                key: name,
                kind: key.kind,
                about: key.about,
                read_only: reported.read_only,
                said,
            })
        };
        let resources = data.results.iter().map(|reported| {
            let of_nodes = reported.configs.iter().filter(|it| !served::is_added(it.name.as_str()));
            let settings = of_nodes
                .filter(|it| known(&it.name).is_ok())
                .map(setting)
                .collect::<Result<_, FrameError>>()?;
            let of = resource(reported.resource_type, &reported.resource_name)
                .map_err(|_| FrameError::Malformed)?;
            Ok((of, result(reported.error_code, settings)))
        });
        Ok(DescribeConfigsResponse { resources: resources.collect::<Result<_, FrameError>>()? })
    }

    fn divide(
        request: &DescribeConfigsRequest,
        chosen: &RequestParts,
    ) -> Option<Divided<DescribeConfigsRequest>> {
        divide(request, |request| &mut request.resources, |(owner, _)| chosen.has_settings_of(owner))
    }

    fn join(answer: &mut DescribeConfigsResponse, refused: DescribeConfigsResponse, _: &RequestParts) {
        replace(&mut answer.resources, refused.resources, |it| it.0.clone());
    }

    fn inject(data: &mut DescribeConfigsResponseData, error: &InjectedError) {
        inject!(error, data: results [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(DescribeConfigsRequest, DescribeConfigsResponse)> {
        use crate::tests::samples::*;

        let request = {
            let text = |text: &str| text.to_string();
            DescribeConfigsRequest {
                resources: vec![
                    (topic_orders(), Some(vec![text("retention.ms")])),
                    (ConfigOwner::Broker(B1), None),
                    (ConfigOwner::AllBrokers, None),
                ],
            }
        };
        let response = {
            let said = |key, value: &str, by| ConfigSynonym { key, value: value.into(), by };
            let find = |keys: &'static [trial_model::config::ConfigKey], name: &str| {
                *keys.iter().find(|key| key.name == name).expect("the response has the requested key")
            };
            let setting = |key: trial_model::config::ConfigKey, read_only, said| ConfigEntry {
                key: key.name,
                kind: key.kind,
                about: key.about,
                read_only,
                said,
            };
            let retention = vec![
                said("retention.ms", "7", ConfigOrigin::Topic),
                said("log.retention.ms", "8", ConfigOrigin::Broker),
            ];
            let backoff = vec![said("log.cleaner.backoff.ms", "15000", ConfigOrigin::Default)];
            let min_insync = vec![said("min.insync.replicas", "2", ConfigOrigin::AllBrokers)];
            DescribeConfigsResponse {
                resources: vec![
                    (
                        topic_orders(),
                        Ok(vec![setting(find(TopicConfig::KEYS, "retention.ms"), false, retention)]),
                    ),
                    (
                        ConfigOwner::Broker(B1),
                        Ok(vec![setting(find(BrokerConfig::KEYS, "log.cleaner.backoff.ms"), true, backoff)]),
                    ),
                    (
                        ConfigOwner::AllBrokers,
                        Ok(vec![setting(find(BrokerConfig::KEYS, "min.insync.replicas"), false, min_insync)]),
                    ),
                    (ConfigOwner::Topic("nowhere".into()), Err(ErrorCode::UnknownTopicOrPartition)),
                ],
            }
        };
        vec![(request, response)]
    }
}

/// Whether Kafka lists this value among the synonyms of a setting. A default is one only if the broker key has it: the
/// default of a topic's `retention.ms` has none.
fn is_synonym(owner: &ConfigOwner, said: &ConfigSynonym) -> bool {
    let has_broker_key = match owner {
        ConfigOwner::Topic(_) => {
            BrokerConfig::KEYS.iter().any(|key| key.name == said.key) && !WITHOUT_DEFAULT.contains(&said.key)
        }
        ConfigOwner::Group(_) => false,
        ConfigOwner::Broker(_) | ConfigOwner::AllBrokers => !WITHOUT_DEFAULT.contains(&said.key),
    };
    said.by != ConfigOrigin::Default || has_broker_key
}
