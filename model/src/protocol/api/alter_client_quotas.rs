//! AlterClientQuotas, key 49: sets and removes quotas. KIP-546.

use alloc::{format, string::String, vec::Vec};

use super::{AlterClientQuotas, Exchange, Party, Route, needs};
use crate::protocol::{
    ErrorCode,
    admin::{AdminCall, first_error},
    quotas::{QuotaEntity, QuotaKind},
};

/// New limits of an entity. `None` removes a limit.
pub type QuotaChanges = Vec<(QuotaKind, Option<u64>)>;

/// Sets and removes quotas.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterClientQuotasRequest {
    /// The entities, each once, with their changes.
    pub entries: Vec<(QuotaEntity, QuotaChanges)>,
    /// Whether the controller only checks the request, and changes nothing.
    pub validate_only: bool,
}

/// One result for each entity, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AlterClientQuotasResponse {
    /// The results.
    pub entries: Vec<(QuotaEntity, Result<(), ErrorCode>)>,
}

impl Exchange for AlterClientQuotas {
    type Request = AlterClientQuotasRequest;
    type Response = AlterClientQuotasResponse;

    const ROUTES: &'static [Route] =
        &[(Party::Clients, Party::Brokers), (Party::Brokers, Party::Controllers)];

    fn refused(request: &AlterClientQuotasRequest, error: ErrorCode) -> AlterClientQuotasResponse {
        let entries = request.entries.iter().map(|(entity, _)| (entity.clone(), Err(error)));
        AlterClientQuotasResponse { entries: entries.collect() }
    }

    fn refuse(response: &mut AlterClientQuotasResponse, error: ErrorCode) {
        response.entries.iter_mut().for_each(|(_, result)| *result = Err(error));
    }

    fn has(response: &AlterClientQuotasResponse, error: ErrorCode) -> bool {
        response.entries.iter().any(|(_, result)| *result == Err(error))
    }
}

needs! { AlterClientQuotas: AlterConfigs on the cluster }

impl AdminCall for AlterClientQuotas {
    fn in_words(request: &AlterClientQuotasRequest) -> String {
        let change = |(kind, limit): &(QuotaKind, Option<u64>)| match limit {
            Some(limit) => kind.with(*limit),
            None => format!("{} removed", kind.key()),
        };
        let entry = |(entity, changes): &(QuotaEntity, QuotaChanges)| {
            let changes: Vec<String> = changes.iter().map(change).collect();
            format!("alter the quota of {entity}: {}", changes.join(", "))
        };
        request.entries.iter().map(entry).collect::<Vec<_>>().join("; ")
    }

    fn result(response: &AlterClientQuotasResponse) -> Result<(), ErrorCode> {
        first_error(response.entries.iter().map(|(_, result)| result.err()))
    }
}
