//! DescribeClientQuotas (API key 48, KIP-546).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    describe_client_quotas_request::{ComponentData, DescribeClientQuotasRequestData},
    describe_client_quotas_response::{DescribeClientQuotasResponseData, EntityData, EntryData, ValueData},
};
use trial_model::{
    protocol::{
        ErrorCode,
        api::DescribeClientQuotas,
        quotas::{
            DescribeClientQuotasRequest, DescribeClientQuotasResponse, NameFilter, QuotaEntity, QuotaKind,
            QuotaLimits,
        },
    },
    security::Operation,
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::{error, string},
    frame::{FrameError, impl_messages},
    messages::{general, quoted},
    permissions::cluster_denial,
    quotas::{
        CLIENT_ID, IP, USER, entity_name, read_entity, read_limit, write_entity, write_limit, write_name,
    },
    refusal::{InjectedError, inject},
};

impl_messages!(DescribeClientQuotasRequestData, DescribeClientQuotasResponseData);

/// What can have a quota in Kafka.
const TYPES: [&str; 3] = [USER, CLIENT_ID, IP];
/// How a component of the filter chooses: by name, the default of the type, or everything of the type that has a quota.
const EXACT: i8 = 0;
const DEFAULT: i8 = 1;
const SPECIFIED: i8 = 2;

impl Codec for DescribeClientQuotas {
    type Node = Self;
    type RequestData = DescribeClientQuotasRequestData;
    type ResponseData = DescribeClientQuotasResponseData;

    const KEY: i16 = 48;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=1);

    fn read_request(
        data: DescribeClientQuotasRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<DescribeClientQuotasRequest, Instead<DescribeClientQuotasResponseData>> {
        let answer = |allowed| {
            let denied = cluster_denial(call, Operation::DescribeConfigs);
            Instead::Answer(denied.map_or(allowed, |error| refusal(error, &general(error))))
        };
        check(&data.components).map_err(|(error, why)| answer(refusal(error, &why)))?;
        let filter = |kind: &str| {
            let component = data.components.iter().find(|it| it.entity_type.as_str() == kind)?;
            Some(match component.match_type {
                SPECIFIED => NameFilter::Present,
                _ => NameFilter::Exactly(entity_name(component.r#match.as_ref())),
            })
        };
        if filter(IP).is_some() {
            let entries = Some(Vec::new());
            return Err(answer(DescribeClientQuotasResponseData { entries, ..Default::default() }));
        }
        Ok(DescribeClientQuotasRequest {
            user: filter(USER),
            client_id: filter(CLIENT_ID),
            strict: data.strict,
        })
    }

    fn write_response(
        response: &DescribeClientQuotasResponse,
        _: &Call,
        _: &ClusterBook,
    ) -> DescribeClientQuotasResponseData {
        match &response.entries {
            Ok(entries) => {
                let entries = Some(entries.iter().map(write_entry).collect());
                DescribeClientQuotasResponseData { entries, ..Default::default() }
            }
            Err(error) => refusal(*error, &general(*error)),
        }
    }

    fn write_request(
        request: &DescribeClientQuotasRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> DescribeClientQuotasRequestData {
        let component = |(kind, filter): (&str, &Option<NameFilter>)| {
            let (match_type, name) = match filter.as_ref()? {
                NameFilter::Present => (SPECIFIED, None),
                NameFilter::Exactly(name) => {
                    write_name(name).map_or((DEFAULT, None), |name| (EXACT, Some(name)))
                }
            };
            Some(ComponentData { entity_type: string(kind), match_type, r#match: name, ..Default::default() })
        };
        let components =
            [(USER, &request.user), (CLIENT_ID, &request.client_id)].into_iter().filter_map(component);
        DescribeClientQuotasRequestData {
            components: components.collect(),
            strict: request.strict,
            ..Default::default()
        }
    }

    fn read_response(
        data: DescribeClientQuotasResponseData,
        _: &mut Call,
    ) -> Result<DescribeClientQuotasResponse, FrameError> {
        let entries: Result<_, String> = data.entries.into_iter().flatten().map(read_entry).collect();
        let entries = entries.map_err(|_| FrameError::Malformed)?;
        Ok(DescribeClientQuotasResponse { entries: error(data.error_code).map_or(Ok(entries), Err) })
    }

    fn inject(data: &mut DescribeClientQuotasResponseData, error: &InjectedError) {
        inject!(error, data: error_code error_message);
    }

    #[cfg(test)]
    fn samples() -> Vec<(DescribeClientQuotasRequest, DescribeClientQuotasResponse)> {
        use trial_model::protocol::quotas::EntityName;

        let ann = EntityName::Named("ann".into());
        let (user, client_id) = (Some(NameFilter::Exactly(ann.clone())), Some(NameFilter::Present));
        let entity = QuotaEntity { user: Some(ann), client_id: Some(EntityName::Default) };
        let limits = vec![(QuotaKind::ConsumerByteRate, 1_024), (QuotaKind::ControllerMutationRate, 300_000)];
        let response = DescribeClientQuotasResponse { entries: Ok(vec![(entity, limits)]) };
        vec![(DescribeClientQuotasRequest { user, client_id, strict: true }, response)]
    }
}

fn refusal(error: ErrorCode, why: &str) -> DescribeClientQuotasResponseData {
    DescribeClientQuotasResponseData {
        error_code: error.code(),
        error_message: Some(string(why)),
        ..Default::default()
    }
}

fn write_entry((entity, limits): &(QuotaEntity, QuotaLimits)) -> EntryData {
    let part = |(entity_type, entity_name)| EntityData { entity_type, entity_name, ..Default::default() };
    let value = |(kind, limit): &(QuotaKind, u64)| ValueData {
        key: string(kind.key()),
        value: write_limit(*kind, *limit),
        ..Default::default()
    };
    EntryData {
        entity: write_entity(entity).into_iter().map(part).collect(),
        values: limits.iter().map(value).collect(),
        ..Default::default()
    }
}

fn read_entry(entry: EntryData) -> Result<(QuotaEntity, QuotaLimits), String> {
    let parts = entry.entity.into_iter().map(|it| (it.entity_type, it.entity_name)).collect();
    let limits = entry.values.iter().map(|it| read_limit(it.key.as_str(), it.value));
    Ok((read_entity(&parts)?, limits.collect::<Result<_, _>>()?))
}

/// Refuses the filters that Kafka refuses, with the same errors (`ClientQuotasImage.describe`).
fn check(filter: &[ComponentData]) -> Result<(), (ErrorCode, String)> {
    let invalid = |why: String| Err((ErrorCode::InvalidRequest, why));
    let mut types: Vec<&str> = Vec::new();
    for component in filter {
        let kind = component.entity_type.as_str();
        if kind.is_empty() {
            return invalid("A part of the filter has no entity type.".into());
        }
        if types.contains(&kind) {
            return invalid(format!("The filter has the entity type {} twice.", quoted(kind)));
        }
        if !TYPES.contains(&kind) {
            let why = format!("{} cannot have a quota: use {}.", quoted(kind), TYPES.join(", "));
            return Err((ErrorCode::UnsupportedVersion, why));
        }
        match (component.match_type, &component.r#match) {
            (EXACT, Some(_)) | (DEFAULT | SPECIFIED, None) => types.push(kind),
            (EXACT, None) => return invalid(format!("The filter has no name for the {kind}.")),
            (DEFAULT | SPECIFIED, Some(_)) => {
                return invalid(format!("The {kind} has a name, but its match type is not 0 (exact)."));
            }
            (other, _) => return invalid(format!("There is no match type {other}: use 0, 1 or 2.")),
        }
    }
    if types.contains(&IP) && types.len() > 1 {
        return invalid("A quota for an ip has no user and no client-id.".into());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Listener, tests::read};

    /// The error code and the entries for a filter of types, match types and names.
    fn described(filter: &[(&str, i8, Option<&str>)]) -> (i16, Option<usize>) {
        let component = |(kind, match_type, name): &(&str, i8, Option<&str>)| ComponentData {
            entity_type: string(kind),
            match_type: *match_type,
            r#match: name.map(string),
            ..Default::default()
        };
        let components = filter.iter().map(component).collect();
        let data = DescribeClientQuotasRequestData { components, ..Default::default() };
        let mut call = Call::new(DescribeClientQuotas::KEY, 1, 1);
        let answer = read::<DescribeClientQuotas>(Listener::Broker, data, &mut call);
        let answer = answer.expect_err("no node is asked");
        (answer.error_code, answer.entries.map(|entries| entries.len()))
    }

    #[test]
    fn no_ip_has_a_quota() {
        assert_eq!(described(&[("ip", SPECIFIED, None)]), (0, Some(0)));
    }

    #[test]
    fn filters_that_mean_nothing_are_refused() {
        let invalid = (ErrorCode::InvalidRequest.code(), None);
        assert_eq!(described(&[("", DEFAULT, None)]), invalid);
        assert_eq!(described(&[("user", DEFAULT, None), ("user", SPECIFIED, None)]), invalid);
        assert_eq!(described(&[("user", EXACT, None)]), invalid);
        assert_eq!(described(&[("user", SPECIFIED, Some("ann"))]), invalid);
        assert_eq!(described(&[("user", 3, None)]), invalid);
        assert_eq!(described(&[("ip", DEFAULT, None), ("user", DEFAULT, None)]), invalid);
        assert_eq!(described(&[("group", DEFAULT, None)]), (ErrorCode::UnsupportedVersion.code(), None));
    }
}
