//! AlterClientQuotas (API key 49, KIP-546).

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use kacrab_protocol::generated::{
    alter_client_quotas_request::{self as asked, AlterClientQuotasRequestData},
    alter_client_quotas_response::{self as told, AlterClientQuotasResponseData},
};
use trial_model::{
    protocol::{
        ErrorCode,
        api::AlterClientQuotas,
        quotas::{AlterClientQuotasRequest, AlterClientQuotasResponse, QuotaChanges, QuotaEntity, QuotaKind},
    },
    security::Operation,
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::{error_of, result, string},
    frame::{FrameError, impl_messages},
    messages::{general, quoted},
    permissions::cluster_denial,
    quotas::{EntityParts, read_entity, read_limit, write_entity, write_limit},
    refusal::{InjectedError, inject},
};

impl_messages!(AlterClientQuotasRequestData, AlterClientQuotasResponseData);

impl Codec for AlterClientQuotas {
    type Node = Self;
    type RequestData = AlterClientQuotasRequestData;
    type ResponseData = AlterClientQuotasResponseData;

    const KEY: i16 = 49;
    const BROKERS: Option<RangeInclusive<i16>> = Some(0..=1);
    const CONTROLLERS: Option<RangeInclusive<i16>> = Some(0..=1);

    /// As in Kafka, an entity that is named twice gets an error, although its first changes are made.
    fn read_request(
        data: AlterClientQuotasRequestData,
        call: &mut Call,
        _: Caller<'_>,
    ) -> Result<AlterClientQuotasRequest, Instead<AlterClientQuotasResponseData>> {
        let (mut entries, mut seen, mut refused) = (Vec::new(), BTreeSet::new(), BTreeMap::new());
        for entry in &data.entries {
            // Of a type that is named twice, the last name counts.
            let names = entry
                .entity
                .iter()
                .map(|it| (it.entity_type.as_str(), it.entity_name.as_ref().map(|it| it.as_str())));
            let names: BTreeMap<&str, Option<&str>> = names.collect();
            let parts: EntityParts =
                names.iter().map(|(kind, name)| (string(kind), name.map(string))).collect();
            let read = match seen.insert(names.clone()) {
                true => read_entity(&parts).and_then(|entity| Ok((entity, read_changes(&entry.ops)?))),
                false => Err("The request names this entity twice.".into()),
            };
            match read {
                Ok(entry) => entries.push(entry),
                Err(why) => drop(refused.insert(names, (parts, why))),
            }
        }
        call.echo = Echo::RefusedEntities(refused.into_values().collect());
        Ok(AlterClientQuotasRequest { entries, validate_only: data.validate_only })
    }

    fn write_response(
        response: &AlterClientQuotasResponse,
        call: &Call,
        _: &ClusterBook,
    ) -> AlterClientQuotasResponseData {
        let refused = match &call.echo {
            Echo::RefusedEntities(refused) => refused.as_slice(),
            _ => &[],
        };
        let entry = |parts: EntityParts, error_code, why: Option<&str>| {
            let part = |(entity_type, entity_name)| told::EntityData {
                entity_type,
                entity_name,
                ..Default::default()
            };
            let entity = parts.into_iter().map(part).collect();
            told::EntryData { error_code, error_message: why.map(string), entity, ..Default::default() }
        };
        let repeated: BTreeSet<QuotaEntity> =
            refused.iter().filter_map(|(parts, _)| read_entity(parts).ok()).collect();
        let decided = response.entries.iter().filter(|(entity, _)| !repeated.contains(entity));
        let decided = decided.map(|(entity, result)| {
            entry(write_entity(entity), error_of(result), result.err().map(general).as_deref())
        });
        let refused =
            refused.iter().map(|(parts, why)| match cluster_denial(call, Operation::AlterConfigs) {
                Some(error) => entry(parts.clone(), error.code(), Some(&general(error))),
                None => entry(parts.clone(), ErrorCode::InvalidRequest.code(), Some(why)),
            });
        AlterClientQuotasResponseData { entries: decided.chain(refused).collect(), ..Default::default() }
    }

    fn write_request(
        request: &AlterClientQuotasRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> AlterClientQuotasRequestData {
        let part =
            |(entity_type, entity_name)| asked::EntityData { entity_type, entity_name, ..Default::default() };
        let change = |(kind, limit): &(QuotaKind, Option<u64>)| asked::OpData {
            key: string(kind.key()),
            value: write_limit(*kind, limit.unwrap_or(0)),
            remove: limit.is_none(),
            ..Default::default()
        };
        let entries = request.entries.iter().map(|(entity, changes)| asked::EntryData {
            entity: write_entity(entity).into_iter().map(part).collect(),
            ops: changes.iter().map(change).collect(),
            ..Default::default()
        });
        AlterClientQuotasRequestData {
            entries: entries.collect(),
            validate_only: request.validate_only,
            ..Default::default()
        }
    }

    fn read_response(
        data: AlterClientQuotasResponseData,
        _: &mut Call,
    ) -> Result<AlterClientQuotasResponse, FrameError> {
        let entries = data.entries.into_iter().map(|entry| {
            let parts = entry.entity.into_iter().map(|it| (it.entity_type, it.entity_name)).collect();
            Ok((read_entity(&parts).map_err(|_| FrameError::Malformed)?, result(entry.error_code, ())))
        });
        Ok(AlterClientQuotasResponse { entries: entries.collect::<Result<_, FrameError>>()? })
    }

    fn inject(data: &mut AlterClientQuotasResponseData, error: &InjectedError) {
        inject!(error, data: entries [error_code error_message]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(AlterClientQuotasRequest, AlterClientQuotasResponse)> {
        use trial_model::protocol::quotas::EntityName;

        let both =
            QuotaEntity { user: Some(EntityName::Named("ann".into())), client_id: Some(EntityName::Default) };
        let id = QuotaEntity { user: None, client_id: Some(EntityName::Named("shop".into())) };
        let changes =
            vec![(QuotaKind::RequestPercentage, Some(100_001)), (QuotaKind::ConsumerByteRate, None)];
        let entries =
            vec![(both.clone(), changes), (id.clone(), vec![(QuotaKind::ProducerByteRate, Some(1 << 40))])];
        let response =
            AlterClientQuotasResponse { entries: vec![(both, Ok(())), (id, Err(ErrorCode::NotController))] };
        vec![(AlterClientQuotasRequest { entries, validate_only: true }, response)]
    }
}

/// Fails with the reason if a key is given twice, or a value is wrong. Kafka accepts the removal of an unknown key.
fn read_changes(operations: &[asked::OpData]) -> Result<QuotaChanges, String> {
    let (mut changes, mut keys) = (Vec::new(), BTreeSet::new());
    for operation in operations {
        let key = operation.key.as_str();
        if !keys.insert(key) {
            return Err(format!("The request has {} twice for this entity.", quoted(key)));
        }
        match operation.remove {
            true => changes.extend(QuotaKind::of_key(key).map(|kind| (kind, None))),
            false => changes.push(read_limit(key, operation.value).map(|(kind, limit)| (kind, Some(limit)))?),
        }
    }
    Ok(changes)
}
