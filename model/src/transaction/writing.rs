//! Decides on a change of a transactional id, and writes it to the log of the coordinator.

use super::{
    TransactionContext, TransactionCoordinator, TransactionRequest,
    record::TransactionRecord,
    state::{self, ChangeReply, DecisionContext, TransactionChange, TransactionalIds},
};
use crate::{
    machine::Caller,
    museum::Bug,
    protocol::{ErrorCode, transactions::TransactionState},
    replicated::{Decision, Replicated},
    time::Instant,
    units::{Offset, TransactionalId},
};

/// A write whose record is not committed yet.
#[derive(Clone, Debug)]
pub(super) struct PendingWrite {
    pub(super) due: Instant,
    pub(super) id: TransactionalId,
    /// The request that waits for the write. `None` if it has timed out, and for writes of the coordinator itself.
    pub(super) asked: Option<(Caller, TransactionRequest)>,
    /// The offset of its record, if the coordinator forgets the change at `due`.
    pub(super) forgets: Option<Offset>,
}

impl TransactionCoordinator {
    /// Whether a record of this id is appended and not committed yet.
    pub(super) fn is_changing(&self, id: &TransactionalId) -> bool {
        self.pending_writes.values().any(|write| write.id == *id)
    }

    /// Remembers that the state of an id is changing until the record is committed.
    fn begin_write(&mut self, write: PendingWrite) {
        self.writes += 1;
        self.pending_writes.insert(self.writes, write);
    }

    /// Leaves an id marked as changing, without a record that could end that.
    fn block(&mut self, id: &TransactionalId) {
        self.begin_write(PendingWrite { due: Instant::FOREVER, id: id.clone(), asked: None, forgets: None });
    }

    /// Decides on a change and appends its record. The request is answered once the record is committed, or at
    /// once if there is none. On an error the log has not changed, and the caller answers.
    ///
    /// Refuses with `UnsupportedVersion` a change that the cluster cannot write: see
    /// [`is_writable`](TransactionRecord::is_writable). As in Kafka, the id then counts as changing until another
    /// coordinator loads it.
    pub(super) fn change(
        &mut self,
        asked: Option<(Caller, TransactionRequest)>,
        id: &TransactionalId,
        change: &TransactionChange,
        cx: &mut TransactionContext<'_>,
    ) -> Result<(), ErrorCode> {
        if self.shard.state().is_none() {
            return Err(ErrorCode::NotCoordinator);
        }
        let mut changing = self.is_changing(id);
        // BUG(expiry-abort-races-commit, Redpanda #9571): aborts although a commit may be appended already.
        if *change == TransactionChange::TimeOut && cx.museum.has(Bug::ExpiryAbortRacesCommit) {
            changing = false;
        }
        // Up to version 4, EndTxn looks at the producer before it looks at unfinished changes. A producer is current until
        // the record about its successor is committed.
        let old_end = matches!(change, TransactionChange::End { version, .. } if !version.bumps_epoch());
        if changing && !old_end {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        let mut context = DecisionContext {
            now: cx.now.wall,
            version: cx.version,
            first_epoch: self.settings.first_epoch,
            producer_ids: &mut *cx.producer_ids,
            museum: cx.museum,
        };
        let decision = self.shard.committed().decide(&mut context, &(id.clone(), change.clone()));
        if decision.records.is_empty() {
            return answer_at_once(asked, id, decision.reply, changing, cx);
        }
        if changing {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        if !decision.records.iter().all(|record| record.is_writable(cx.version)) {
            self.block(id);
            return Err(ErrorCode::UnsupportedVersion);
        }
        // BUG(timestamp-monotonicity-check, KAFKA-5415): refuses a state that is older than the one before, and
        // leaves the id marked as changing.
        if cx.museum.has(Bug::TimestampMonotonicityCheck)
            && self.shard.committed().get(id).is_some_and(|known| cx.now.wall < known.updated)
        {
            self.block(id);
            return Err(ErrorCode::UnknownServerError);
        }
        if matches!(change, TransactionChange::Initialize { .. } | TransactionChange::TimeOut)
            && !cx.version.bumps_epoch()
        {
            self.fence_at_once(id, &decision.records);
        }
        self.write(asked, id, decision, cx)
    }

    /// Appends the records of a decision to the log. Its reply is sent once they are committed.
    fn write(
        &mut self,
        asked: Option<(Caller, TransactionRequest)>,
        id: &TransactionalId,
        decision: Decision<TransactionalIds>,
        cx: &mut TransactionContext<'_>,
    ) -> Result<(), ErrorCode> {
        let base = match cx.journal.append(&decision.records) {
            Ok(base) => base,
            Err(error) => {
                self.append_failed(id, &decision.records, cx);
                return Err(append_error(error));
            }
        };
        self.shard.append(base, &decision.records);
        let written = decision.records.first().and_then(|record| record.value.as_ref());
        let timeout = written.map_or(self.settings.write_timeout, |value| value.timeout);
        // Kafka never gives up a completion.
        let completes = written.is_some_and(|it| {
            matches!(it.state, TransactionState::CompleteCommit | TransactionState::CompleteAbort)
        });
        let forgets = (self.forgets_late_writes && !completes).then_some(base);
        for (at, record) in (base.0..).map(Offset).zip(decision.records) {
            self.appended.push_back((at, record));
        }
        self.begin_write(PendingWrite { due: cx.now.monotonic + timeout, id: id.clone(), asked, forgets });
        if let Some((write, reply)) = self.shard.park(self.writes, decision.reply) {
            self.written(write, reply, cx);
        }
        Ok(())
    }

    /// With `transaction.version` 0 and 1, a record that aborts a transaction to fence its producer does so before it is
    /// written, and also if that fails. Kafka: `TransactionMetadata.hasFailedEpochFence`.
    fn fence_at_once(&mut self, id: &TransactionalId, records: &[TransactionRecord]) {
        let next = records.iter().find_map(|record| record.value.as_ref());
        if let (Some(known), Some(next)) = (self.shard.committed().get(id), next)
            && next.state == TransactionState::PrepareAbort
            && next.epoch != known.epoch
        {
            let value = Some(state::TransactionMetadata { fenced: true, ..known.clone() });
            self.shard.apply_unlogged(&TransactionRecord { id: id.clone(), value });
        }
    }

    /// A record could not be written. The state of the id is as before, except that its producer may be fenced.
    fn append_failed(
        &mut self,
        id: &TransactionalId,
        records: &[TransactionRecord],
        cx: &mut TransactionContext<'_>,
    ) {
        // BUG(pending-state-not-cleared, KAFKA-5351): leaves the id marked as changing.
        if cx.museum.has(Bug::PendingStateNotCleared) {
            self.block(id);
        }
        // BUG(epoch-bumped-although-fence-failed, KAFKA-9666): the raised epoch stays in memory.
        if cx.museum.has(Bug::EpochBumpedAlthoughFenceFailed)
            && let Some(known) = self.shard.committed().get(id)
            && let Some(TransactionRecord { value: Some(next), .. }) = records.first()
            && next.state == TransactionState::PrepareAbort
        {
            let value = Some(state::TransactionMetadata { epoch: next.epoch, ..known.clone() });
            self.shard.apply_unlogged(&TransactionRecord { id: id.clone(), value });
        }
    }

    /// A write is committed: answers the request that waits for it.
    pub(super) fn written(&mut self, write: u64, reply: ChangeReply, cx: &mut TransactionContext<'_>) {
        let Some(PendingWrite { id, asked, .. }) = self.pending_writes.remove(&write) else { return };
        if let Some((caller, request)) = asked {
            cx.answers.push((caller, request.response(&id, reply)));
        }
    }
}

/// Answers a request that changes nothing, or refuses it. `changing` says that an earlier change is not complete.
fn answer_at_once(
    asked: Option<(Caller, TransactionRequest)>,
    id: &TransactionalId,
    reply: ChangeReply,
    changing: bool,
    cx: &mut TransactionContext<'_>,
) -> Result<(), ErrorCode> {
    match (reply, asked) {
        (
            ChangeReply::Refused(error @ (ErrorCode::InvalidProducerIdMapping | ErrorCode::ProducerFenced)),
            _,
        ) => Err(error),
        _ if changing => Err(ErrorCode::ConcurrentTransactions),
        (ChangeReply::Refused(error), _) => Err(error),
        (reply, Some((caller, request))) => {
            cx.answers.push((caller, request.response(id, reply)));
            Ok(())
        }
        (_, None) => Ok(()),
    }
}

/// The error for a client if the coordinator's partition refuses a record.
fn append_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::UnknownTopicOrPartition
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::NotEnoughReplicasAfterAppend
        | ErrorCode::RequestTimedOut
        | ErrorCode::ReplicaNotAvailable => ErrorCode::CoordinatorNotAvailable,
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => ErrorCode::UnknownServerError,
        other => other,
    }
}
