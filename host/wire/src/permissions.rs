//! The ACL decisions that are made without the node: the operations that a client may carry out (KIP-430), and the
//! permissions for invalid requests. Kafka authorizes most requests before it validates them. Without an authorizer
//! everything is allowed.

use kacrab_protocol::KafkaString;
use trial_model::{
    protocol::ErrorCode,
    security::{Operation, Resource, ResourceType},
};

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

/// Whether the client of a call has a right.
pub(crate) fn allows(call: &Call, operation: Operation, resource: &Resource) -> bool {
    call.rights.as_deref().is_none_or(|(by, peer)| by.allows(peer, operation, resource))
}

/// The authorization error, if the client lacks this permission.
pub(crate) fn denial(
    call: &Call,
    operation: Operation,
    kind: ResourceType,
    name: &KafkaString,
) -> Option<ErrorCode> {
    let resource = Resource::new(kind, name.as_str());
    (!allows(call, operation, &resource)).then(|| resource.refusal())
}

/// The same for a permission on the cluster.
pub(crate) fn cluster_denial(call: &Call, operation: Operation) -> Option<ErrorCode> {
    (!allows(call, operation, &Resource::cluster())).then_some(ErrorCode::ClusterAuthorizationFailed)
}

/// The same for an idempotent producer. It needs `IdempotentWrite`, or `Write` on some topic (KIP-679).
pub(crate) fn idempotence_denial(call: &Call) -> Option<ErrorCode> {
    let (authorizer, peer) = call.rights.as_deref()?;
    cluster_denial(call, Operation::IdempotentWrite)
        .filter(|_| !authorizer.allows_some(peer, Operation::Write, ResourceType::Topic))
}
