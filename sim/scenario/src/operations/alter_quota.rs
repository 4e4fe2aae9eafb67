//! `alter_quota`: sets and removes quotas.

use trial_model::protocol::{admin::AdminRequest, quotas::AlterClientQuotasRequest};

use super::{ClusterChange, Operation, Parts, kind};
use crate::quotas::Quota;

impl Operation for kind::AlterQuota {
    type Fields = Quota;

    fn request(it: &Quota) -> AdminRequest {
        let entries = vec![(it.entity(), it.changes())];
        AdminRequest::AlterClientQuotas(AlterClientQuotasRequest { entries, validate_only: false })
    }

    fn parts(_: &mut Quota) -> Parts<'_> {
        Vec::new()
    }

    fn change(it: &Quota) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::Quota(it))
    }
}
