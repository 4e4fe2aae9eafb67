//! AlterClientQuotas, and the quota for partitions that clients create and delete (KIP-546, KIP-599).

use alloc::vec::Vec;
use core::time::Duration;

use super::{
    image::Image,
    record::{ClientQuotaRecord, Record},
};
use crate::{
    config::ControllerConfig,
    protocol::{
        ErrorCode,
        quotas::{
            AlterClientQuotasRequest, AlterClientQuotasResponse, MILLION, QuotaEntity, QuotaKind,
            QuotaLimits, Requester,
        },
    },
    quota::{self, Measurements, QuotaWindows, TokenBucket},
    time::Instant,
};

/// AlterClientQuotas. Each entity is changed completely or refused: `InvalidRequest` if it names neither a user nor a
/// client id, or if a limit is zero. A limit that stays the same causes no record.
pub(super) fn alter(
    image: &Image,
    request: &AlterClientQuotasRequest,
) -> (Vec<Record>, AlterClientQuotasResponse) {
    let (mut records, mut entries) = (Vec::new(), Vec::new());
    for (entity, changes) in &request.entries {
        let is_empty = entity.user.is_none() && entity.client_id.is_none();
        if is_empty || changes.iter().any(|(_, limit)| *limit == Some(0)) {
            entries.push((entity.clone(), Err(ErrorCode::InvalidRequest)));
            continue;
        }
        let is_new = |(kind, limit): &&(QuotaKind, Option<u64>)| image.quotas().get(entity, *kind) != *limit;
        let changes = changes.iter().filter(is_new).filter(|_| !request.validate_only);
        records.extend(changes.map(|(kind, limit)| record(entity, *kind, *limit)));
        entries.push((entity.clone(), Ok(())));
    }
    (records, AlterClientQuotasResponse { entries })
}

/// The records of the quotas that a cluster has from its start. Empty once a broker has registered: an operator may have
/// changed them since.
pub(super) fn first(image: &Image, quotas: &[(QuotaEntity, QuotaLimits)]) -> Vec<Record> {
    if image.brokers().len() > 0 || !image.quotas().is_empty() {
        return Vec::new();
    }
    quotas.iter().flat_map(|(entity, limits)| records(entity, limits)).collect()
}

/// The records that give an entity these limits.
pub(super) fn records<'a>(
    entity: &'a QuotaEntity,
    limits: &'a QuotaLimits,
) -> impl Iterator<Item = Record> + 'a {
    limits.iter().map(|(kind, limit)| record(entity, *kind, Some(*limit)))
}

fn record(entity: &QuotaEntity, kind: QuotaKind, limit: Option<u64>) -> Record {
    Record::ClientQuota(ClientQuotaRecord { entity: entity.clone(), kind, limit })
}

/// The buckets of all clients. They are in memory only, so each controller has its own.
pub(super) type MutationBuckets = Measurements<QuotaEntity, TokenBucket>;

/// The `controller_mutation_rate` of one request.
#[derive(Debug)]
pub struct MutationQuota<'a> {
    bucket: &'a mut TokenBucket,
    windows: QuotaWindows,
    now: u64,
    limit: u64,
    may_be_refused: bool,
    throttle_millis: u64,
}

impl<'a> MutationQuota<'a> {
    /// The quota of a client, if it has one.
    pub(super) fn of(
        client: &Requester,
        image: &Image,
        config: &ControllerConfig,
        buckets: &'a mut MutationBuckets,
        now: Instant,
    ) -> Option<MutationQuota<'a>> {
        let applied = image.quotas().applied(client, QuotaKind::ControllerMutationRate)?;
        let now = quota::millis(now);
        Some(MutationQuota {
            bucket: buckets.of(applied.shared_by, now),
            windows: QuotaWindows::new(
                config.controller_quota_window_num,
                config.controller_quota_window_size_seconds,
            ),
            now,
            limit: applied.limit,
            may_be_refused: client.may_be_refused,
            throttle_millis: 0,
        })
    }

    /// Counts the partitions of one topic. Fails with `ThrottlingQuotaExceeded` if the bucket is in debt already.
    pub(super) fn take(&mut self, partitions: usize) -> Result<(), ErrorCode> {
        let MutationQuota { windows, now, limit, .. } = *self;
        if let Some(debt) = self.bucket.debt(windows, now, limit).filter(|_| self.may_be_refused) {
            self.throttle_millis = debt;
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        self.bucket.take(windows, now, limit, (partitions as u64).saturating_mul(MILLION));
        if !self.may_be_refused {
            self.throttle_millis = self.bucket.debt(windows, now, limit).unwrap_or(0);
        }
        Ok(())
    }

    /// How long the client must wait after this request.
    pub(super) fn throttle_time(&self) -> Duration {
        Duration::from_millis(self.throttle_millis)
    }
}
