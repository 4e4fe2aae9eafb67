//! The quotas of a cluster, and which of them applies to a client.

use crate::{
    duty::{Audit, duty},
    flat::FlatMap,
    protocol::quotas::{EntityName, QuotaEntity, QuotaKind, QuotaLimits, Requester},
};

/// The limits of all entities.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuotaTable {
    /// By the number of the kind.
    limits: [FlatMap<QuotaEntity, u64>; QuotaKind::ALL.len()],
    /// How many limits there are. Every request asks whether there is any.
    len: usize,
}

/// The quota that applies to a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppliedQuota {
    /// The limit, in the unit of its [`QuotaKind`].
    pub limit: u64,
    /// The clients whose use counts together. It has the client's names where the quota has a default.
    pub shared_by: QuotaEntity,
}

impl QuotaTable {
    /// Whether the cluster has no quota.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Whether any entity has a limit of this kind.
    pub fn has(&self, kind: QuotaKind) -> bool {
        !self.limits[kind as usize].is_empty()
    }

    /// The limit of exactly this entity.
    pub fn get(&self, entity: &QuotaEntity, kind: QuotaKind) -> Option<u64> {
        self.limits[kind as usize].get(entity).copied()
    }

    /// Sets or removes a limit. Returns the former one.
    pub(crate) fn set(&mut self, entity: &QuotaEntity, kind: QuotaKind, limit: Option<u64>) -> Option<u64> {
        let limits = &mut self.limits[kind as usize];
        let before = match limit {
            Some(limit) => limits.insert(entity.clone(), limit),
            None => limits.remove(entity),
        };
        self.len = self.limits.iter().map(FlatMap::len).sum();
        before
    }

    /// All entities with their limits, in order.
    pub fn entities(&self) -> FlatMap<&QuotaEntity, QuotaLimits> {
        let mut entities: FlatMap<_, QuotaLimits> = FlatMap::new();
        for (kind, limits) in QuotaKind::ALL.into_iter().zip(&self.limits) {
            limits
                .iter()
                .for_each(|(entity, limit)| entities.entry(entity).or_default().push((kind, *limit)));
        }
        entities
    }

    /// The first quota of a kind in Kafka's order: the user's own, then those of the default user, then those without a
    /// user. Within each: the client's own id, the default id, no id. A client with an empty id has only its user.
    pub fn applied(&self, client: &Requester, kind: QuotaKind) -> Option<AppliedQuota> {
        if !self.has(kind) {
            return None;
        }
        let (user, id) =
            (EntityName::Named(client.user.clone()), EntityName::Named(client.client_id.clone()));
        let ids = [Some(&id), Some(&EntityName::Default), None];
        let ids = &ids[if client.client_id.is_empty() { 2 } else { 0 }..];
        let users = [Some(&user), Some(&EntityName::Default), None];
        users.iter().flat_map(|user| ids.iter().map(move |id| (*user, *id))).find_map(|(of_user, of_id)| {
            let limit = self.get(&QuotaEntity { user: of_user.cloned(), client_id: of_id.cloned() }, kind)?;
            let (user, client_id) = (of_user.map(|_| user.clone()), of_id.map(|_| id.clone()));
            Some(AppliedQuota { limit, shared_by: QuotaEntity { user, client_id } })
        })
    }

    pub(crate) fn audit(&self, client: &Requester) -> Audit {
        let rank = |name: &Option<EntityName>, own: &str| match name {
            Some(EntityName::Named(name)) => (**name == *own).then_some(0),
            Some(EntityName::Default) => Some(1),
            None => Some(2),
        };
        for kind in QuotaKind::ALL {
            let limits = self.limits[kind as usize]
                .iter()
                .filter(|(it, _)| it.client_id.is_none() || !client.client_id.is_empty());
            let ranked = limits.filter_map(|(it, limit)| {
                Some((rank(&it.user, &client.user)?, rank(&it.client_id, &client.client_id)?, *limit))
            });
            duty!(
                "apply the most specific quota",
                ranked.min().map(|it| it.2) == self.applied(client, kind).map(|it| it.limit)
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;

    use super::*;

    const KIND: QuotaKind = QuotaKind::ProducerByteRate;

    fn entity(user: &str, id: &str) -> QuotaEntity {
        let name = |name: &str| match name {
            "" => None,
            "*" => Some(EntityName::Default),
            name => Some(EntityName::Named(name.into())),
        };
        QuotaEntity { user: name(user), client_id: name(id) }
    }

    #[test]
    fn the_most_specific_quota_applies() {
        let (both, user, id) = ("user ann, client-id app", "user ann", "client-id app");
        let order = [
            ("ann", "app", both),
            ("ann", "*", both),
            ("ann", "", user),
            ("*", "app", both),
            ("*", "*", both),
            ("*", "", user),
            ("", "app", id),
            ("", "*", id),
        ];
        let mut table = QuotaTable::default();
        for (limit, (user, id, _)) in (1..).zip(order) {
            table.set(&entity(user, id), KIND, Some(limit));
        }
        let client = Requester::new("ann", "app");
        assert_eq!(table.applied(&client, QuotaKind::ConsumerByteRate), None);
        assert_eq!(table.applied(&Requester::new("ann", ""), KIND).map(|it| it.limit), Some(3));
        for (limit, (user, id, shared_by)) in (1..).zip(order) {
            let applied = table.applied(&client, KIND).expect("a quota is left");
            assert_eq!((applied.limit, applied.shared_by.to_string().as_str()), (limit, shared_by));
            table.set(&entity(user, id), KIND, None);
        }
        assert!(table.is_empty() && table.applied(&client, KIND).is_none());
    }
}
