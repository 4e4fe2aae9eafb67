//! AddOffsetsToTxn, key 25: adds the committed offsets of a group to a transaction. KIP-98.

use core::hash::Hash;

use super::{AddOffsetsToTxn, Exchange, needs};
use crate::{
    protocol::ErrorCode,
    units::{GroupId, ProducerEpoch, ProducerId, TransactionalId},
};

/// Adds the committed offsets of a group to a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AddOffsetsToTxnRequest {
    /// The transactional id.
    pub transactional_id: TransactionalId,
    /// The producer id.
    pub producer: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
    /// The group.
    pub group: GroupId,
}

/// The response to AddOffsetsToTxn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct AddOffsetsToTxnResponse {
    /// The error.
    pub error: Option<ErrorCode>,
}

impl Exchange for AddOffsetsToTxn {
    type Request = AddOffsetsToTxnRequest;
    type Response = AddOffsetsToTxnResponse;

    fn refused(_: &AddOffsetsToTxnRequest, error: ErrorCode) -> AddOffsetsToTxnResponse {
        AddOffsetsToTxnResponse { error: Some(error) }
    }
}

needs! {
    AddOffsetsToTxn(request, rights)
    whole rights.transactional_id(Write, &request.transactional_id);
    whole rights.group(Read, &request.group);
}
