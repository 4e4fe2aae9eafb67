//! EndTxn, key 26: commits or aborts a transaction. KIP-98, KIP-890.

use core::hash::Hash;

use super::{EndTxn, Exchange, needs};
use crate::{
    protocol::{
        ErrorCode,
        transactions::{TransactionResult, TransactionVersion},
    },
    units::{ProducerEpoch, ProducerId, TransactionalId},
};

/// Commits or aborts a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EndTxnRequest {
    /// The transactional id.
    pub transactional_id: TransactionalId,
    /// The producer id.
    pub producer: ProducerId,
    /// The producer epoch.
    pub epoch: ProducerEpoch,
    /// How the transaction should end.
    pub result: TransactionResult,
    /// The rules that the producer follows: `V2` since version 5 of the request.
    pub version: TransactionVersion,
}

/// The response to EndTxn. It comes as soon as the outcome is durable. The markers are written after that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct EndTxnResponse {
    /// For `V2`: the producer id and epoch for the next transaction. `None` for older versions.
    pub result: Result<Option<(ProducerId, ProducerEpoch)>, ErrorCode>,
}

impl Exchange for EndTxn {
    type Request = EndTxnRequest;
    type Response = EndTxnResponse;

    fn refused(_: &EndTxnRequest, error: ErrorCode) -> EndTxnResponse {
        EndTxnResponse { result: Err(error) }
    }
}

needs! {
    EndTxn(request, rights)
    whole rights.transactional_id(Write, &request.transactional_id);
}
