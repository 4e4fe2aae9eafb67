//! What AlterClientQuotas and DescribeClientQuotas share: entities, and limits as floating-point numbers.

use kacrab_protocol::KafkaString;
use trial_model::protocol::quotas::{EntityName, QuotaEntity, QuotaKind};

use crate::{
    convert::{string, text},
    messages::quoted,
};

pub(crate) const USER: &str = "user";
pub(crate) const CLIENT_ID: &str = "client-id";
pub(crate) const IP: &str = "ip";

/// An entity as frames have it: types, each with a name or with none for the default.
pub(crate) type EntityParts = Vec<(KafkaString, Option<KafkaString>)>;

/// The name of a part of an entity.
pub(crate) fn entity_name(name: Option<&KafkaString>) -> EntityName {
    name.map_or(EntityName::Default, |name| EntityName::Named(text(name)))
}

/// The reverse of [`entity_name`].
pub(crate) fn write_name(name: &EntityName) -> Option<KafkaString> {
    match name {
        EntityName::Default => None,
        EntityName::Named(name) => Some(string(name)),
    }
}

pub(crate) fn write_entity(entity: &QuotaEntity) -> EntityParts {
    let parts = [(USER, &entity.user), (CLIENT_ID, &entity.client_id)];
    parts.into_iter().filter_map(|(kind, name)| Some((string(kind), write_name(name.as_ref()?)))).collect()
}

/// Fails with the reason if the entity cannot have a quota.
pub(crate) fn read_entity(parts: &EntityParts) -> Result<QuotaEntity, String> {
    let mut entity = QuotaEntity { user: None, client_id: None };
    for (kind, name) in parts {
        let part = match kind.as_str() {
            USER => &mut entity.user,
            CLIENT_ID => &mut entity.client_id,
            IP => return Err("Trial has no quotas for an ip: use user and client-id.".into()),
            other => return Err(format!("{} cannot have a quota: use user and client-id.", quoted(other))),
        };
        if name.as_ref().is_some_and(|name| name.as_str().is_empty()) {
            return Err(format!("The name of the {} is empty.", kind.as_str()));
        }
        *part = Some(entity_name(name.as_ref()));
    }
    if parts.is_empty() { Err("The entity has neither a user nor a client-id.".into()) } else { Ok(entity) }
}

pub(crate) fn write_limit(kind: QuotaKind, limit: u64) -> f64 {
    limit as f64 / kind.one() as f64
}

/// Fails with the reason if the key is unknown or does not take the value. Fractions are rounded to a millionth.
pub(crate) fn read_limit(key: &str, value: f64) -> Result<(QuotaKind, u64), String> {
    let Some(kind) = QuotaKind::of_key(key) else {
        let keys = QuotaKind::ALL.map(QuotaKind::key).join(", ");
        return Err(format!("There is no quota {}: use {keys}.", quoted(key)));
    };
    if value.is_nan() || value <= 0.0 {
        return Err(format!("{key} must be above 0."));
    }
    if kind.one() == 1 && (value > i64::MAX as f64 || value.fract() > 1e-6) {
        return Err(format!("{key} must be a whole number up to {}.", i64::MAX));
    }
    Ok((kind, ((value * kind.one() as f64).round() as u64).max(1)))
}
