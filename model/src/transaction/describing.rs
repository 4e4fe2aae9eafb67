//! DescribeTransactions and ListTransactions.

use alloc::{sync::Arc, vec::Vec};

use super::TransactionCoordinator;
use crate::{
    protocol::{
        ErrorCode,
        transactions::{DescribedTransaction, ListTransactionsRequest, TransactionState},
    },
    time::Timestamp,
    units::{ProducerId, TransactionalId},
};

impl TransactionCoordinator {
    /// Describes a transactional id. While its transaction ends, the partitions are those without a marker.
    pub fn describe(&self, id: &TransactionalId) -> Result<DescribedTransaction, ErrorCode> {
        if !self.active {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }
        let known = self.shard.committed().get(id).ok_or(ErrorCode::TransactionalIdNotFound)?;
        let ending = self.ending.get(id).or_else(|| self.fenced.get(id));
        let partitions = ending.map_or(&known.partitions, |ending| &ending.missing);
        Ok(DescribedTransaction {
            state: known.state,
            timeout: known.timeout,
            started: known.started,
            producer: known.producer,
            epoch: known.current_epoch(),
            partitions: partitions.iter().cloned().collect(),
        })
    }

    /// The transactional ids that pass the filters of `request`, except for its pattern. Refuses with
    /// `CoordinatorLoadInProgress` while the log is loading.
    pub fn list(
        &self,
        request: &ListTransactionsRequest,
        now: Timestamp,
    ) -> Result<Vec<(TransactionalId, ProducerId, TransactionState)>, ErrorCode> {
        if !self.active {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }
        let state = |state: TransactionState| {
            request.states.is_empty() || request.states.iter().any(|it: &Arc<str>| **it == *state.name())
        };
        let producer = |id| request.producers.is_empty() || request.producers.contains(&id);
        let duration = |started: Option<Timestamp>| {
            // An id without a transaction counts as running since 1970, as in Kafka.
            let age = now.0.saturating_sub(started.map_or(-1, |started| started.0));
            request.longer_than.is_none_or(|least| i128::from(age) > least.as_millis() as i128)
        };
        let ids = self.shard.committed().iter();
        let wanted = ids.filter(|(_, it)| state(it.state) && producer(it.producer) && duration(it.started));
        Ok(wanted.map(|(id, it)| (id.clone(), it.producer, it.state)).collect())
    }
}
