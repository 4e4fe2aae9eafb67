//! DescribeClientQuotas, key 48: lists quotas. KIP-546.

use alloc::vec::Vec;

use super::{DescribeClientQuotas, Exchange, needs};
use crate::protocol::{
    ErrorCode,
    quotas::{EntityName, QuotaEntity, QuotaKind},
};

/// What the user or the client id of an entity must be.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum NameFilter {
    /// This name, or the default.
    Exactly(EntityName),
    /// Any name, or the default.
    Present,
}

/// Asks for the quotas of the entities that match.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeClientQuotasRequest {
    /// The filter for the user, if there is one.
    pub user: Option<NameFilter>,
    /// The filter for the client id, if there is one.
    pub client_id: Option<NameFilter>,
    /// Whether an entity must lack a part for which there is no filter.
    pub strict: bool,
}

impl DescribeClientQuotasRequest {
    /// Whether the request asks for this entity.
    pub fn matches(&self, entity: &QuotaEntity) -> bool {
        let matches = |filter: &Option<NameFilter>, name: &Option<EntityName>| match (filter, name) {
            (None, name) => name.is_none() || !self.strict,
            (Some(_), None) => false,
            (Some(NameFilter::Present), Some(_)) => true,
            (Some(NameFilter::Exactly(wanted)), Some(name)) => wanted == name,
        };
        matches(&self.user, &entity.user) && matches(&self.client_id, &entity.client_id)
    }
}

/// The limits of one entity.
pub type QuotaLimits = Vec<(QuotaKind, u64)>;

/// The quotas that a broker knows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeClientQuotasResponse {
    /// The entities that match, with their limits.
    pub entries: Result<Vec<(QuotaEntity, QuotaLimits)>, ErrorCode>,
}

impl Exchange for DescribeClientQuotas {
    type Request = DescribeClientQuotasRequest;
    type Response = DescribeClientQuotasResponse;

    fn refused(_: &DescribeClientQuotasRequest, error: ErrorCode) -> DescribeClientQuotasResponse {
        DescribeClientQuotasResponse { entries: Err(error) }
    }
}

needs! { DescribeClientQuotas: DescribeConfigs on the cluster }
