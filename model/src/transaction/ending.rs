//! The last part of a transaction: its outcome is certain, and its partitions get their markers. Kafka:
//! `TransactionMarkerChannelManager`.

use alloc::vec::Vec;

use super::{RETRY_BACKOFF, Timer, TransactionContext, TransactionCoordinator, state::TransactionChange};
use crate::{
    flat::FlatSet,
    museum::Bug,
    protocol::{
        ErrorCode, NamedPartition,
        transactions::{TransactionResult, TransactionState, TransactionVersion, TxnMarker},
    },
    units::{ProducerEpoch, ProducerId, TransactionalId},
};

/// A transaction whose markers are being written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ending {
    producer: ProducerId,
    epoch: ProducerEpoch,
    result: TransactionResult,
    version: TransactionVersion,
    /// The partitions without a marker.
    pub missing: FlatSet<NamedPartition>,
    /// Those of them for which no request is in flight.
    unsent: FlatSet<NamedPartition>,
}

/// A marker that has to be sent to the leader of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnsentMarker {
    /// The transactional id.
    pub id: TransactionalId,
    /// The partition.
    pub partition: NamedPartition,
}

impl TransactionCoordinator {
    /// Begins to write the markers of a transaction whose outcome is committed.
    pub(super) fn begin_ending(&mut self, id: &TransactionalId, cx: &mut TransactionContext<'_>) {
        let Some(known) = self.shard.committed().get(id).filter(|known| known.state.is_prepared()) else {
            return;
        };
        // BUG(transaction-abort-marked-as-commit, none: a mutant): takes every prepared state for PrepareCommit.
        let commits = known.state == TransactionState::PrepareCommit
            || cx.museum.has(Bug::TransactionAbortMarkedAsCommit);
        let ending = Ending {
            producer: known.producer,
            epoch: known.epoch.unwrap_or_default(),
            result: if commits { TransactionResult::Commit } else { TransactionResult::Abort },
            version: known.client_version,
            missing: known.partitions.clone(),
            unsent: known.partitions.clone(),
        };
        self.fenced.remove(id);
        self.ending.insert(id.clone(), ending);
        self.complete_ended(cx);
    }

    /// The markers for which no request is in flight, in order.
    pub fn unsent_markers(&self) -> impl Iterator<Item = UnsentMarker> {
        self.ending.iter().flat_map(|(id, ending)| {
            let marker = |it: &NamedPartition| UnsentMarker { id: id.clone(), partition: it.clone() };
            ending.unsent.iter().map(marker)
        })
    }

    /// Takes markers of one transaction that are about to be sent together.
    pub fn send_markers(
        &mut self,
        id: &TransactionalId,
        partitions: Vec<NamedPartition>,
    ) -> Option<TxnMarker> {
        let ending = self.ending.get_mut(id)?;
        for partition in &partitions {
            ending.unsent.remove(partition);
        }
        Some(TxnMarker {
            producer: ending.producer,
            epoch: ending.epoch,
            result: ending.result,
            coordinator_epoch: Some(self.epoch),
            version: ending.version,
            partitions,
        })
    }

    /// Takes the answer to a marker. Without an error, or if the partition does not exist any more, the partition is
    /// done. If the marker was refused because a newer coordinator or producer has written one, this coordinator
    /// leaves the transaction to the newer one. After any other error the marker is sent again.
    pub fn marker_answered(
        &mut self,
        id: &TransactionalId,
        marker: &TxnMarker,
        partition: &NamedPartition,
        error: Option<ErrorCode>,
        cx: &mut TransactionContext<'_>,
    ) {
        // BUG(pending-marker-entry-of-other-epoch-removed, KAFKA-16352): looks for the id only, and may find another
        // transaction than that of the marker.
        let by_id = cx.museum.has(Bug::PendingMarkerEntryOfOtherEpochRemoved);
        let same = |ending: &&mut Ending| {
            by_id || (ending.producer, ending.epoch) == (marker.producer, marker.epoch)
        };
        if let Some(fenced) = self.fenced.get_mut(id).filter(same)
            && matches!(error, None | Some(ErrorCode::UnsupportedVersion))
        {
            fenced.missing.remove(partition);
        }
        let Some(ending) = self.ending.get_mut(id).filter(same) else { return };
        match error {
            None | Some(ErrorCode::UnsupportedVersion) => {
                ending.missing.remove(partition);
                ending.unsent.remove(partition);
                if !ending.missing.is_empty() {
                    return;
                }
                // BUG(txn-completion-never-tried, KAFKA-9777): gives up if another state is just being written.
                if cx.museum.has(Bug::TxnCompletionNeverTried) && !self.appended.is_empty() {
                    return drop(self.ending.remove(id));
                }
                self.complete_ended(cx);
            }
            Some(ErrorCode::InvalidProducerEpoch | ErrorCode::TransactionCoordinatorFenced) => {
                self.fenced.extend(self.ending.remove(id).map(|ending| (id.clone(), ending)));
            }
            // BUG(transaction-marker-not-retried, none: a mutant): waits for the marker, but does not send it again.
            Some(_) if cx.museum.has(Bug::TransactionMarkerNotRetried) => {}
            Some(_) => {
                ending.unsent.insert(partition.clone());
            }
        }
    }

    /// Writes that transactions are complete, once all their markers are written. If that fails, tries again later.
    pub(super) fn complete_ended(&mut self, cx: &mut TransactionContext<'_>) {
        let done = self.ending.iter().filter(|(_, ending)| ending.missing.is_empty());
        for id in done.map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            // BUG(duplicate-completion-record, KAFKA-10080): with two markers, the transaction is completed twice. The
            // second time may come after the next transaction has begun.
            let twice = cx.museum.has(Bug::DuplicateCompletionRecord)
                && self
                    .shard
                    .committed()
                    .get(&id)
                    .is_some_and(|it| it.state.is_prepared() && it.partitions.len() > 1);
            match self.change(None, &id, &TransactionChange::Complete, cx) {
                // It has already ended, or can never end: see `change`.
                Ok(()) | Err(ErrorCode::InvalidTxnState | ErrorCode::UnsupportedVersion) if !twice => {
                    drop(self.ending.remove(&id));
                }
                _ => self.timers.set(cx.now.monotonic + RETRY_BACKOFF, Timer::Retry),
            }
        }
    }
}
