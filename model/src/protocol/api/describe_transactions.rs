//! DescribeTransactions, key 65: describes transactional ids.

use alloc::vec::Vec;
use core::{hash::Hash, time::Duration};

use super::{DescribeTransactions, Exchange, needs};
use crate::{
    protocol::{ErrorCode, NamedPartition, transactions::TransactionState},
    time::Timestamp,
    units::{ProducerEpoch, ProducerId, TransactionalId},
};

/// Asks for descriptions of transactional ids.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeTransactionsRequest {
    /// The transactional ids.
    pub transactional_ids: Vec<TransactionalId>,
}

/// One result for each transactional id, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeTransactionsResponse {
    /// The results.
    pub transactions: Vec<(TransactionalId, Result<DescribedTransaction, ErrorCode>)>,
}

/// The description of a transactional id.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribedTransaction {
    /// The state.
    pub state: TransactionState,
    /// `transaction.timeout.ms` of the producer.
    pub timeout: Duration,
    /// When the transaction began.
    pub started: Option<Timestamp>,
    /// The producer id.
    pub producer: ProducerId,
    /// The producer epoch; `None` before the first InitProducerId is complete.
    pub epoch: Option<ProducerEpoch>,
    /// The partitions of the open transaction. While it ends, those without a marker.
    pub partitions: Vec<NamedPartition>,
}

impl Exchange for DescribeTransactions {
    type Request = DescribeTransactionsRequest;
    type Response = DescribeTransactionsResponse;

    fn refused(request: &DescribeTransactionsRequest, error: ErrorCode) -> DescribeTransactionsResponse {
        let transactions = request.transactional_ids.iter().map(|id| (id.clone(), Err(error)));
        DescribeTransactionsResponse { transactions: transactions.collect() }
    }
}

needs! {
    DescribeTransactions(request, rights)
    each it in transactional_ids => transactions: rights.transactional_id(Describe, it);
    conceal(response, sees) for described in response.transactions.iter_mut().flat_map(|(_, it)| it) {
        described.partitions.retain(|it| sees(Describe, &Resource::topic(&it.topic)));
    };
}
