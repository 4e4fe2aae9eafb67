//! ListTransactions, key 66: lists the transactional ids that a broker coordinates. KIP-994, KIP-1152.

use alloc::{sync::Arc, vec::Vec};
use core::{hash::Hash, time::Duration};

use super::{Exchange, ListTransactions, needs};
use crate::{
    protocol::{ErrorCode, transactions::TransactionState},
    units::{ProducerId, TransactionalId},
};

/// Lists the transactional ids that a broker coordinates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ListTransactionsRequest {
    /// Only ids in these states; all if empty. Kafka's names.
    pub states: Vec<Arc<str>>,
    /// Only these producer ids; all if empty.
    pub producers: Vec<ProducerId>,
    /// Only transactions that have run for longer than this (since version 1).
    pub longer_than: Option<Duration>,
    /// Only ids that match this regular expression (since version 2, KIP-1152).
    pub pattern: Option<Arc<str>>,
}

/// The response to ListTransactions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ListTransactionsResponse {
    /// The error, if the list may be incomplete.
    pub error: Option<ErrorCode>,
    /// States of the request that do not exist.
    pub unknown_states: Vec<Arc<str>>,
    /// The transactional ids.
    pub transactions: Vec<(TransactionalId, ProducerId, TransactionState)>,
}

impl Exchange for ListTransactions {
    type Request = ListTransactionsRequest;
    type Response = ListTransactionsResponse;

    fn refused(_: &ListTransactionsRequest, error: ErrorCode) -> ListTransactionsResponse {
        ListTransactionsResponse { error: Some(error), ..Default::default() }
    }
}

needs! {
    ListTransactions(_request, _rights)
    conceal(response, sees) response.transactions.retain(|(id, ..)| sees(Describe, &Resource::transactional_id(id)));
}
