//! The operations that a client may carry out (KIP-430). Without an authorizer these are all that exist.

use trial_model::security::{Operation, Resource, ResourceType};

use crate::call::Call;

/// The field of a response: one bit for each operation. If the request did not ask for them, it has the protocol's default.
pub(crate) fn field(call: &Call, resource: impl FnOnce() -> Resource, is_requested: bool) -> i32 {
    use Operation::{
        Alter, AlterConfigs, ClusterAction, Create, Delete, Describe, DescribeConfigs, IdempotentWrite, Read,
        Write,
    };
    if !is_requested {
        return i32::MIN;
    }
    let resource = resource();
    let all: &[Operation] = match resource.kind {
        ResourceType::Topic => &[Read, Write, Create, Describe, Delete, Alter, DescribeConfigs, AlterConfigs],
        ResourceType::Group => &[Read, Describe, Delete, DescribeConfigs, AlterConfigs],
        _ => &[Create, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite, Alter, Describe],
    };
    let is_allowed = |operation: Operation| allows(call, operation, &resource);
    if resource.kind == ResourceType::Cluster && !is_allowed(Describe) {
        return 0;
    }
    all.iter().filter(|it| is_allowed(**it)).fold(0, |bits, it| bits | 1 << *it as i8)
}

/// Whether the client of a call has a right. See [`Call::set_rights`].
pub(crate) fn allows(call: &Call, operation: Operation, resource: &Resource) -> bool {
    call.rights.as_deref().is_none_or(|(by, peer)| by.allows(peer, operation, resource))
}
