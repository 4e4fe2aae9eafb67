//! FindCoordinator, key 10: finds the coordinator of a group. KIP-699 (several keys at once).

use alloc::vec::Vec;

use super::{Exchange, FindCoordinator};
use crate::{
    protocol::ErrorCode,
    units::{GroupId, NodeId},
};
use crate::{
    protocol::rights::{NeedsRights, Rights, Verdict, insert_at, take_refused, verdict},
    security::{Operation, Resource, ResourceType},
};

/// The kind of coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CoordinatorKind {
    /// For a group: 0 on the wire.
    Group,
    /// For a transaction: 1 on the wire.
    Transaction,
    /// For the state of a share group in a partition: 2 on the wire. Its key is `GROUP:TOPIC_ID:PARTITION`.
    Share,
}

/// Asks for the coordinators of groups or transactions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FindCoordinatorRequest {
    /// The kind of the keys.
    pub kind: CoordinatorKind,
    /// The group ids or transactional ids.
    pub keys: Vec<GroupId>,
}

/// One result for each key, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct FindCoordinatorResponse {
    /// The coordinator's broker, or the error.
    pub coordinators: Vec<(GroupId, Result<NodeId, ErrorCode>)>,
}

impl Exchange for FindCoordinator {
    type Request = FindCoordinatorRequest;
    type Response = FindCoordinatorResponse;

    fn refused(request: &FindCoordinatorRequest, error: ErrorCode) -> FindCoordinatorResponse {
        let coordinators = request.keys.iter().map(|key| (key.clone(), Err(error)));
        FindCoordinatorResponse { coordinators: coordinators.collect() }
    }
}

impl NeedsRights for FindCoordinator {
    fn authorize(
        request: &mut FindCoordinatorRequest,
        rights: &mut Rights<'_>,
    ) -> Verdict<FindCoordinatorResponse> {
        let kind = match request.kind {
            CoordinatorKind::Group => ResourceType::Group,
            CoordinatorKind::Transaction => ResourceType::TransactionalId,
            CoordinatorKind::Share => {
                let refusal = rights.cluster(Operation::ClusterAction).err();
                return refusal.map_or(Verdict::WHOLE, |it| Verdict::Refused(Self::refused(request, it)));
            }
        };
        let check = |key: &GroupId| rights.needs(Operation::Describe, Resource::new(kind, key.as_str()));
        verdict::<Self>(take_refused::<Self, _>(request, |it| &mut it.keys, check), request.keys.is_empty())
    }

    fn insert(response: &mut FindCoordinatorResponse, at: usize, refused: FindCoordinatorResponse) {
        insert_at(&mut response.coordinators, at, refused.coordinators);
    }
}
